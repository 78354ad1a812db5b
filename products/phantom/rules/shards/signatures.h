/* signatures.h: how a committee signs its links (docs/formats/phantom-shards.md).
 *
 * The signatures are collected in the shard's own state, so that anybody who follows the shard can relay a link.  Sequence 0
 * stands for the hub's announcement of its next committee. */
#ifndef PHANTOM_RULES_SHARDS_SIGNATURES_H
#define PHANTOM_RULES_SHARDS_SIGNATURES_H

#include "products/phantom/rules/committee.h"

#define PHANTOM_LINKS_OPEN  32u /* a link can be signed for this many link periods */
#define PHANTOM_SIGNERS_MAX (32u + 4u + 8u + 1u + PHANTOM_SEATS_MAX * 97u)

struct phantom_link_name {
    uint64_t sequence;
    uint32_t epoch;
};

/* What a seat signs for a link.  Two hashes for one epoch and sequence are an equivocation. */
void phantom_link_message(const uint8_t genesis[32], uint32_t epoch, uint64_t sequence, const uint8_t hash[32], uint8_t out[32]);
/* The same, or for sequence 0 the message of an announcement. */
void phantom_signers_message(const uint8_t genesis[32], struct phantom_link_name name, const uint8_t hash[32], uint8_t out[32]);

/* Asks the current committee to sign.  `hash` is NULL for a link, whose hash depends on the state root. */
void phantom_signatures_request(struct dsdn_state *s, uint64_t sequence, const uint8_t *hash);
/* Erases the rows of links below `sequence`, and of announcements below `epoch`. */
void phantom_signatures_prune(struct dsdn_state *s, uint64_t sequence, uint64_t epoch);

/* The row of a member, or of any member if `seat` is NULL.  NULL if there is none. */
const struct phantom_row_link_signature *phantom_signature_row(const struct dsdn_state *s, struct phantom_link_name name,
                                                               const uint8_t *seat);
/* True if more than two thirds of the committee have signed this hash. */
bool phantom_signatures_complete(const struct dsdn_state *s, struct phantom_link_name name, const uint8_t hash[32]);
/* Writes the last fields of a relayed event, from `genesis` on, and returns the end. */
uint8_t *phantom_signers_put(const struct dsdn_state *s, struct phantom_link_name name, const uint8_t hash[32], uint8_t *out);

/* The stateless check of the field `signers`: ascending keys, a supermajority, and no wrong signature. */
int phantom_signers_check(struct dsdn_list signers, const uint8_t genesis[32], struct phantom_link_name name, const uint8_t hash[32],
                          struct dsdn_error *error);
/* The phantom_members_hash of its keys. */
void phantom_signers_hash(struct dsdn_list signers, uint8_t out[32]);

int phantom_link_signed_check(const struct phantom_ev_link_signed *e, const uint8_t genesis[32], struct dsdn_error *error);
dsdn_outcome phantom_link_signed_judge(const struct dsdn_state *s, const struct phantom_ev_link_signed *e);

#endif
