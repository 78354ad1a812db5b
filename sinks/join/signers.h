/* signers.h: whose declarations make a checkpoint trustworthy, and the check of those declarations.
 *
 * The signers of a state are its active validators, weighted by stake (equally if none has any).  A state
 * without validators uses its quorum set, and one without either has only the sequencer.  A root is accepted
 * when more than two thirds of the weight declared it, or exactly two thirds and the sequencer.
 *
 * Declarations travel as the signed bytes that carried CheckpointDeclared in the log, one record after another:
 *     kind u8 (1 a batch of the sequencer, 2 a bundle of a validator)    length u32    bytes
 * No I/O and no clock. */
#ifndef DSDN_SINKS_JOIN_SIGNERS_H
#define DSDN_SINKS_JOIN_SIGNERS_H

#include "log/batch.h"
#include "log/source.h"
#include "roles/tables.h"

#define DSDN_DECLARATIONS_MAX (16u << 20) /* bytes for one checkpoint */

enum dsdn_declaration_kind { DSDN_DECLARATION_BATCH = 1, DSDN_DECLARATION_BUNDLE = 2 };

/* The state after batch `sequence` has this root. */
struct dsdn_declared {
    uint64_t sequence;
    uint8_t root[32];
};

struct dsdn_weighted_key {
    uint8_t key[32];
    uint64_t weight;
};

struct dsdn_signers {
    uint8_t genesis[32];
    uint8_t sequencer[32], next_sequencer[32]; /* the second is zero outside a hand-off */
    struct dsdn_weighted_key *validators;      /* sorted by key */
    uint32_t cnt;
};

/* dsdn_signers_of copies the signers of a state.  NO_MEMORY. */
int dsdn_signers_of(const struct dsdn_state *s, struct dsdn_signers *signers, struct dsdn_error *error);
void dsdn_signers_free(struct dsdn_signers *signers);

/* dsdn_signers_signed: the sequencer signed this batch header (DSDN_BATCH_FIXED_LEN bytes) for this network. */
bool dsdn_signers_signed(const struct dsdn_signers *signers, const uint8_t *bytes, struct dsdn_header *header);

/* dsdn_signers_check returns 0 if the declarations are enough for `declared`, and how many validators signed.
 * UNVERIFIED: too few.  SIGNATURE, ROOT or MALFORMED: a record is forged or is about something else. */
int dsdn_signers_check(const struct dsdn_signers *signers, const struct dsdn_declared *declared,
                       struct dsdn_view declarations, uint32_t *signed_cnt, struct dsdn_error *error);

/* dsdn_declarations_add appends a record unless there is one by the same signer.  *added says which. */
int dsdn_declarations_add(struct dsdn_buffer *declarations, enum dsdn_declaration_kind kind,
                          struct dsdn_view bytes, bool *added, struct dsdn_error *error);

#endif
