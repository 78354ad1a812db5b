/* optimistic.h: the receipt of a workload with one coordinator's signature (docs/formats/optimistic-receipt.md).
 *
 * It is a signed copy of a row of table `receipt`, and is never submitted.  The threshold signature later changes that same row, so
 * there is one reward however many copies exist. */
#ifndef DSDN_SINKS_COMMITTEE_OPTIMISTIC_H
#define DSDN_SINKS_COMMITTEE_OPTIMISTIC_H

#include "log/json.h"
#include "log/sign.h"
#include "statemachine/state.h"

enum { DSDN_OPTIMISTIC_TEXT_MAX = 4096 };

struct dsdn_optimistic {
    uint8_t genesis[32], receipt[32], workload[32], node[32], payer[32], commitment[32], coordinator[32];
    uint64_t reward, made_ms, epoch;
    uint64_t challenge_until_ms; /* 0: the result cannot be challenged, or no longer */
    uint8_t signature[64];
};

/* dsdn_optimistic_issue signs what the state says about a receipt.  `id` is its key, or that of its workload.
 * AUTHORITY: `key` is neither the sequencer's nor a current member's.  NOT_FOUND: there is no such receipt for a workload. */
int dsdn_optimistic_issue(const struct dsdn_state *s, const uint8_t id[32], const struct dsdn_sign_key *key, struct dsdn_optimistic *out,
                          struct dsdn_error *error);

/* dsdn_optimistic_write writes members of an open object. */
void dsdn_optimistic_write(const struct dsdn_optimistic *o, struct dsdn_text *t);

/* dsdn_optimistic_read parses a JSON document, and verifies that the coordinator which it names has signed it.  MALFORMED, SIGNATURE. */
int dsdn_optimistic_read(struct dsdn_view text, struct dsdn_optimistic *out, struct dsdn_error *error);

/* What has become of it. */
struct dsdn_optimistic_status {
    enum { DSDN_OPTIMISTIC_PENDING, DSDN_OPTIMISTIC_UPGRADED, DSDN_OPTIMISTIC_PAID } stage;
    uint32_t signers;            /* members behind the threshold signature; 0 without one */
    bool challenged;             /* a dispute about the result is open */
    uint64_t challenge_until_ms; /* as the log has it now; an outage moves it */
};

/* dsdn_optimistic_check compares a receipt that was read with the state.  WRONG_GENESIS; AUTHORITY: its signer had no seat, as far
 * as the state knows; INCOMPLETE: the receipt is void or has expired; PROOF: the state says something else. */
int dsdn_optimistic_check(const struct dsdn_state *s, const struct dsdn_optimistic *o, struct dsdn_optimistic_status *status,
                          struct dsdn_error *error);

#endif
