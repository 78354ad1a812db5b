/* audited.h: all that an audit knows about the batches that it has applied, besides the state.
 *
 * It is a fold over the batches, and its lists only grow.  So it can be saved with a checkpoint, taken back
 * after a rollback, and joined with that of the next range; each way gives what one pass would have given.
 * Zero it first. */
#ifndef DSDN_AUDIT_VERDICT_AUDITED_H
#define DSDN_AUDIT_VERDICT_AUDITED_H

#include "products/audit/decide/claims.h"
#include "views/ledger_checks.h"

struct rooted {
    uint64_t sequence;
    uint8_t root[32];
};

/* A part of the log that was not checked, and why. */
struct gap {
    uint64_t from, to; /* inclusive */
    char why[160];
};

#define GAPS_MAX 16u /* further ones are dropped: one is enough for the verdict */
struct gaps {
    struct gap list[GAPS_MAX];
    uint32_t cnt;
};
void gaps_add(struct gaps *gaps, uint64_t from, uint64_t to, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

int claims_add(struct claims *claims, const struct claim *claim, struct dsdn_error *error);

struct audited {
    uint64_t begin;         /* the first batch that was applied */
    uint8_t begin_root[32]; /* of the checkpoint before it; zero without one */
    bool
        defers; /* claims about batches before `begin` are kept in `earlier`, for whoever knows their roots */

    uint64_t first, next; /* the batches [first, next) are counted; --from may leave out some after `begin` */
    uint64_t first_ms;    /* the time of batch `first`; 0 if a file of an earlier release has not kept it */
    uint64_t events, bytes, signatures;
    uint64_t attestations; /* accepted declarations that are compared */
    uint64_t sound_next;   /* the invariants held before this batch */
    uint8_t event_id_sum[32];
    struct rooted *rooted; /* the roots that were computed, by rising sequence */
    size_t rooted_cnt, rooted_cap;
    struct claims wrong;      /* audited_root has the true root of each */
    struct claims unexpected; /* about batches whose roots were not computed on the way */
    struct claims earlier;
    struct gaps gaps;
    struct ledger_checks ledger; /* zero for other logs */
};

void audited_free(struct audited *a); /* leaves it zeroed */

static inline uint64_t audited_batches(const struct audited *a)
{
    return a->next - a->first;
}

/* Counts the next batch.  `signed_too`: its signatures were checked. */
void audited_count(struct audited *a, const struct dsdn_prepared *batch, bool signed_too);

void audited_add_ids(struct audited *a, const uint8_t sum[32]); /* of events that are counted elsewhere */

/* Keeps the root after a batch.  Sequences must not fall. */
int audited_add_root(struct audited *a, uint64_t sequence, const uint8_t root[32], struct dsdn_error *error);
/* NULL if the root after that batch is not known. */
const uint8_t *audited_root(const struct audited *a, uint64_t sequence);

/* Compares a claim of the batch that the engine has just applied with the true root.  It fails only for lack
 * of memory. */
int audited_compare(struct audited *a, const struct dsdn_engine *engine, struct claim claim,
                    struct dsdn_error *error);

/* An unexpected claim is open until a second pass has set its `computed`, and has weighed it if it is wrong.
 * This is the open claim about the earliest batch; NULL: all claims are compared. */
const struct claim *audited_first_open(const struct audited *a);

/* Finds the next wrong claim of either list, and its true root.  *cursor starts zeroed, and can be used again
 * when more has been audited. */
struct wrong_cursor {
    size_t wrong, unexpected;
};
const struct claim *audited_next_wrong(const struct audited *a, struct wrong_cursor *cursor,
                                       const uint8_t **truth);

/* ---- rollbacks ---- */

struct audited_mark {
    uint64_t next, events, bytes, signatures, attestations, sound_next;
    size_t rooted_cnt, wrong_cnt, unexpected_cnt, earlier_cnt;
    struct ledger_position ledger;
    uint32_t gap_cnt;
    uint8_t event_id_sum[32];
};
struct audited_mark audited_mark(const struct audited *a);
/* Takes back all that came after the mark.  It frees nothing, so it also works on a shallow copy. */
void audited_rewind(struct audited *a, const struct audited_mark *mark);

/* ---- ranges ---- */

/* Appends a range that defers, and starts at a->next.  The caller has checked that it started from the true
 * state. If *joined is false, *a is unchanged: a claim may be decisive, or a ledger's invariant changed
 * near the range's start, and only a replay of the range can tell. */
int audited_join(struct audited *a, const struct audited *range, bool *joined, struct dsdn_error *error);

#endif
