/* hooks.h: what the catalogue, the ledger and the links call in the rules of the seats. */
#ifndef PHANTOM_RULES_SEATS_HOOKS_H
#define PHANTOM_RULES_SEATS_HOOKS_H

#include "products/phantom/rules/seats/queries.h"

static inline bool phantom_seats_event(uint16_t type)
{
    return type >= 0x0F10 && type <= 0x0F1F;
}

/* phantom_check and phantom_preview for the events of the seats.  The payload is canonical. */
int phantom_seats_check(const uint8_t genesis[32], uint16_t type, const uint8_t *payload, uint32_t len, struct dsdn_error *error);
dsdn_outcome phantom_seats_preview(const struct dsdn_state *s, uint16_t type, const uint8_t *payload, uint32_t len);

/* True for the events that take milliseconds to verify.  A vertex has at most one of them. */
static inline bool phantom_seats_costly(uint16_t type)
{
    return type == PHANTOM_TYPE_attestor_aggregate_posted || type == PHANTOM_TYPE_conflicting_da_evidence ||
           type == PHANTOM_TYPE_invalid_vote_evidence;
}

/* The catalogue's deadlines. */
extern const struct dsdn_deadline_kind phantom_seats_deadlines[];

/* Genesis, once the rows of `profile`, `ledger` and the quorum set exist. */
void phantom_seats_genesis_rows(uint32_t *rows);
void phantom_seats_genesis(struct dsdn_context *c);

/* VertexOrdered.  `position` is below the size of the committee. */
void phantom_seats_vertex(struct dsdn_context *c, uint32_t position);
/* AnchorFinalized, whose mask and distances the caller has validated.  Distributes ledger.fees and sets it to zero.  Returns true
 * if the epoch ended: the quorum set is then the next committee, and in the hub phantom_seating(s)->seed is the new seed.
 * An epoch ends when ledger.index, which the caller has advanced, reaches the start of the next committee.
 * The hub calls phantom_shard_open and phantom_mint_on_epoch itself. */
bool phantom_seats_anchor(struct dsdn_context *c, const struct phantom_ev_anchor_finalized *e);

/* In a shard other than the hub: records a committee of this shard that the hub has drawn, with INSERTS(shard_committee, 1) and
 * INSERTS(shard_member, 64).  The genesis has no payout keys, so the committee of epoch 0 is paid only if it is installed, too. */
void phantom_committee_install(struct dsdn_context *c, const struct phantom_roster *roster);
/* In a shard other than the hub: empties the pot, for a link to carry.  In the hub: adds what a link carried. */
uint64_t phantom_pot_take(struct dsdn_state *s);
void phantom_pot_add(struct dsdn_state *s, uint64_t units);

/* In the hub, for every accepted link: the shard's committees before `epoch` have ended.  `absent` is the column of that name of
 * committee epoch - 1 in the shard. */
void phantom_committees_ended(struct dsdn_context *c, uint32_t shard, uint64_t epoch, uint64_t absent);
/* In the hub, for every attest_links-th link, which the committee `epoch` signed.  Needs INSERTS(attested_link, 1). */
void phantom_attest_request(struct dsdn_context *c, uint32_t shard, uint64_t epoch, uint64_t sequence, const uint8_t data_root[32]);

#endif
