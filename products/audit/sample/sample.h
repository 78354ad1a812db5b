/* sample.h: `--verify --sample`: verifies some of the ranges between declared roots (docs/reference/sampled-audits.md).
 *
 * The order matters.  The tail is verified first, which fixes the list of declared roots, and the seed is chosen only
 * then.  A range that is drawn is never replaced by another one. */
#ifndef DSDN_AUDIT_SAMPLE_H
#define DSDN_AUDIT_SAMPLE_H

#include "products/audit/sample/draw.h"
#include "products/audit/check/verify_range.h"

enum sample_result { SAMPLE_NOT_REACHED, SAMPLE_PASSED, SAMPLE_FAILED, SAMPLE_NO_CHECKPOINT, SAMPLE_INCOMPLETE };
enum seed_source { SEED_FROM_SYSTEM, SEED_FROM_OPTION, SEED_FROM_CELESTIA };

struct sampled {
    uint64_t first, last;
    enum sample_result result;
};

struct sample {
    const struct audit_options *options;
    struct input input;
    char dir[INPUT_DIR_MAX + 16]; /* of the checkpoints */
    uint64_t from, end;           /* batches [from, end) are in scope */
    uint32_t of, confidence;      /* in millionths; confidence is 0 with --sample */
    uint64_t begun_ms;

    /* Range i ends with the batch of roots[i] and starts after that of roots[i - 1].  The tail follows the last. */
    struct claim *roots; /* the sequencer's */
    size_t root_cnt;
    size_t skipped; /* ranges that start before `from` */
    struct range tail;
    uint64_t log_events; /* from the genesis to `end` */

    uint64_t seed, seed_height;
    uint8_t seed_header[32];
    enum seed_source seed_source;

    uint64_t total, wrong, drawn; /* ranges: in scope; the least that the bound is about; chosen */
    struct sampled *ranges;       /* NULL until they are drawn */
    uint64_t batches, events;     /* verified, including the tail */
    struct subject subject;       /* empty if no ranges were drawn */

    struct acknowledged acknowledged;
    struct changes changes;          /* up to the state after the tail */
    struct ledger_checks migrations; /* their notes from the drawn ranges */
    struct known known;
    struct conduct conduct;
    struct conduct disputes;  /* what validators did wrong if the sequencer is right */
    struct conduct unlisted;  /* signed roots of earlier batches for which `roots` has none */
    struct sampled *disputed; /* replayed to decide those; not counted above */
    size_t disputed_cnt, disputed_cap;
};

/* Returns whether any option of sampling is given. */
bool sample_asked(const struct audit_options *options);
int sample_audit(const struct audit_options *options, struct dsdn_error *error);
/* The batches of the ranges `first` to `last`.  Range root_cnt is the tail. */
struct sampled sample_span(const struct sample *s, size_t first, size_t last);
/* Verifies such a span, and sets its result. */
int sample_verify(struct sample *s, struct sampled *span, bool is_drawn, struct dsdn_error *error);

/* ---- sample_roots.c ---- */

void sample_checkpoint(const struct sample *s, uint64_t sequence, char path[DSDN_CHECKPOINT_PATH + 64]);
/* Verifies the tail, and fills in `roots`, `tail` and `log_events`. */
int sample_roots(struct sample *s, struct dsdn_error *error);
size_t sample_range_of(const struct sample *s, uint64_t sequence);
/* The sequencer's root for a batch, or NULL. */
const struct claim *sample_listed(const struct sample *s, uint64_t sequence);
/* ROOT unless a verified range leads to the listed roots, and the list has all that the sequencer declares in it. */
int sample_compare(struct sample *s, const struct range *range, struct dsdn_error *error);

/* ---- sample_dissent.c ---- */

/* Compares a validator's claim, which has been weighed, with the sequencer's. */
int sample_hear(struct sample *s, const struct claim *claim, struct dsdn_error *error);
/* Takes the claims of a range that starts at a listed root.  Returns `replayed`, its outcome, unless memory runs out. */
int sample_collect(struct sample *s, const struct range *range, int replayed, struct dsdn_error *error);
/* Decides all disputes, or fails. */
int sample_settle(struct sample *s, struct dsdn_error *error);

/* ---- sample_seed.c, sample_report.c ---- */

int sample_seed(struct sample *s, struct dsdn_error *error);
/* `log` is the result for the log, apart from misconduct. */
int sample_report(const struct sample *s, const struct dsdn_error *log, struct dsdn_error *error);

#endif
