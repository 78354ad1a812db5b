/* queries.h: what evidence about a member of a committee would come to: a pure function of the state
 * (docs/rules/disputes.md). */
#ifndef DSDN_ROLES_DISPUTES_QUERIES_H
#define DSDN_ROLES_DISPUTES_QUERIES_H

#include "statemachine/catalogue.h"

/* Kinds of DisputeOpened. */
enum dsdn_dispute_kind {
    DSDN_DISPUTE_BATCHES = 1, /* two for one place */
    DSDN_DISPUTE_PARTIAL = 2, /* a wrong partial signature */
    DSDN_DISPUTE_MISSING = 3, /* a receipt that nobody signed */
    DSDN_DISPUTE_SIGNERS = 4, /* a receipt with signers who have no right to it */
};

/* Who is convicted, of what, and the key of the row that will say so. */
struct dsdn_conviction {
    uint8_t member[32], dispute[32];
    uint64_t epoch, sequence; /* sequence: of the batches, with kind BATCHES */
};

/* dsdn_dispute_proves: would this evidence, of another kind than MISSING, convict somebody who was not
 * convicted of it yet? Whether he signed it is not looked at. */
bool dsdn_dispute_proves(const struct dsdn_state *s, const uint8_t genesis[32], enum dsdn_dispute_kind kind,
                         struct dsdn_view evidence, struct dsdn_conviction *out);

/* dsdn_dispute_waiting_since is the reading of the fair clock from which the committee's time to sign a receipt counts. */
struct dsdn_row_receipt;
uint64_t dsdn_dispute_waiting_since(const struct dsdn_state *s, const struct dsdn_row_receipt *r);

/* dsdn_dispute_upheld says whether a dispute about this receipt's missing signature was upheld. */
bool dsdn_dispute_upheld(const struct dsdn_state *s, const uint8_t receipt[32]);

/* dsdn_dispute_losses: how often a key was convicted, or paid for who was, and the base units that it took.
 * Looks at every row. */
struct dsdn_dispute_losses {
    uint32_t cnt;
    uint64_t units;
};
struct dsdn_dispute_losses dsdn_dispute_losses(const struct dsdn_state *s, const uint8_t key[32]);

#endif
