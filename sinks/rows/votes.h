/* votes.h: the validators' signatures on a recent state root.  They are made outside the log
 * (docs/formats/rows.md). */
#ifndef DSDN_SINKS_ROWS_VOTES_H
#define DSDN_SINKS_ROWS_VOTES_H

#include "sinks/join/signers.h"
#include "sinks/rows/wire.h"

struct rows_statement {
    uint8_t genesis[32];
    uint64_t sequence; /* batches applied */
    uint8_t batch_hash[32], root[32];
};

/* What the state cannot say: batches below `included` are on the primary, and those below `settled` are
 * final. */
struct rows_finality {
    uint64_t included, settled;
    uint64_t settled_ms; /* time of the newest final batch, or an earlier one */
};

struct rows_vote {
    uint8_t key[32];
    struct rows_finality finality;
    uint8_t signature[64];
};

_Static_assert(sizeof(struct rows_statement) == 104 && sizeof(struct rows_vote) == 120,
               "both travel as they are");

/* The votes for one statement. */
struct rows_tally {
    struct rows_statement statement;
    struct dsdn_signers signers;
    struct rows_vote *votes; /* by signer; a key of zero: none */
    uint32_t cnt;
};

struct rows_statement rows_statement_of(const struct dsdn_sys_row_head *head, const uint8_t root[32]);
struct rows_vote rows_vote_make(const struct rows_statement *statement, struct rows_finality finality,
                                const struct dsdn_sign_key *key);
bool rows_vote_is_signed(const struct rows_statement *statement, const struct rows_vote *vote);

/* rows_tally_open copies the signers.  Close it after a failure too. */
int rows_tally_open(struct rows_tally *t, const struct rows_statement *statement,
                    const struct dsdn_signers *signers, struct dsdn_error *error);
void rows_tally_close(struct rows_tally *t);

/* rows_tally_lacks: the key is a signer's that has not voted. */
bool rows_tally_lacks(const struct rows_tally *t, const uint8_t key[32]);
/* rows_tally_add counts the votes that it lacks.  False: one of them is forged. */
bool rows_tally_add(struct rows_tally *t, struct dsdn_view votes);
/* rows_tally_put writes the votes, except those whose bit is set in `known`; rows_tally_put_known writes such
 * a bitmap. */
void rows_tally_put(const struct rows_tally *t, struct dsdn_view known, struct rows_out *out);
void rows_tally_put_known(const struct rows_tally *t, struct rows_out *out);

/* More than two thirds of the weight have voted. */
bool rows_tally_suffices(const struct rows_tally *t);
/* The highest figures that more than a third of the weight vouch for, so that a faulty third can neither
 * raise nor lower them. */
struct rows_finality rows_tally_finality(const struct rows_tally *t);

/* rows_offered: the network has validators, and its protocol has the counts that prove lists complete. */
bool rows_offered(const struct dsdn_state *s);

#endif
