/* step.h: proofs and steps as peers exchange them.
 *
 * A step is one encoded light block: header, commit and validator set (dsdn_light_block_encode).  Between peers it travels beside
 * the proof of its own height, and the proof itself has no steps. */
#ifndef DSDN_ADAPTERS_CELESTIA_VERIFY_STEP_H
#define DSDN_ADAPTERS_CELESTIA_VERIFY_STEP_H

#include "adapters/celestia/verify/proof.h"

enum {
    DSDN_STEP_MAX = 60 << 10,
    DSDN_PROOF_PREFIX = 1040, /* so many bytes of a proof contain its header */
};

/* A header's place in the chain. */
struct dsdn_header_link {
    uint64_t height, time_ms;
    uint8_t hash[32], previous[32]; /* previous: zero in the first block */
};

/* These only parse and hash.  False: the bytes are malformed. */
bool dsdn_header_link_read(struct dsdn_view header, struct dsdn_header_link *out);
/* Also false for a proof that has steps.  A prefix of the proof is enough. */
bool dsdn_proof_header_of(struct dsdn_view proof, struct dsdn_view *header);
bool dsdn_proof_link_read(struct dsdn_view proof, struct dsdn_header_link *out); /* of a whole proof, which may have steps */
bool dsdn_checked_link(const struct dsdn_proof_check *check, struct dsdn_header_link *out); /* without hashing again */
bool dsdn_step_link_read(struct dsdn_view step, struct dsdn_header_link *out);

/* As dsdn_light_anchor and dsdn_light_upward, with the default trusting period.  chain_id and keys may be NULL. */
enum dsdn_light_verdict dsdn_step_anchor(struct dsdn_view step, const uint8_t hash[32], const char *chain_id,
                                         struct dsdn_key_cache *keys, struct dsdn_light_trusted *trusted, struct dsdn_error *error);
enum dsdn_light_verdict dsdn_step_upward(struct dsdn_view step, uint64_t now_ms, struct dsdn_key_cache *keys,
                                         struct dsdn_light_trusted *trusted, struct dsdn_error *error);

/* dsdn_steps_are_close: less than a sixteenth of the voting power has moved between the two validator sets.  The share that has
 * moved obeys the triangle inequality, and while it is below a third, any valid commit of one set verifies from the other. */
bool dsdn_steps_are_close(struct dsdn_view a, struct dsdn_view b);

#endif
