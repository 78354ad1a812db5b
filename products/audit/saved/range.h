/* range.h: earlier work, and the one rule by which it counts.
 *
 * Whatever spares a run the replay of some batches is a struct range: the result of a parallel worker or of a
 * shard's task, a snapshot, and the progress of an interrupted run.  A range says: IF `first_root` is the
 * true state root before it, THEN its batches are valid, had these findings, and lead to `last_root`.
 *
 * range_join supplies the condition from the range before.  A range that begins at the audit's base has none
 * left, and does not defer.  range_restore then gives it a state whose rows have its last root.  The rows
 * determine everything else in a checkpoint, so nobody has to trust that file.  run_continue (check/run.h)
 * takes only such a range. */
#ifndef DSDN_AUDIT_SAVED_RANGE_H
#define DSDN_AUDIT_SAVED_RANGE_H

#include "products/audit/decide/audited.h"
#include "products/audit/heights/signed_headers.h"
#include "products/audit/saved/files/members.h"
#include "statemachine/checkpoint.h"

/* How often one outcome occurred. */
struct tally {
    uint8_t outcome;
    uint16_t code;
    uint64_t count;
};
#define TALLY_MAX 4096u

struct range {
    struct audited done;
    bool started;                          /* false: it has no first state, and nothing else is valid */
    uint8_t first_root[32], last_root[32]; /* before done.first and before done.next */
    uint8_t digest[32];                    /* range_digest of the batches, in a shard's result */
    struct dsdn_engine *state;             /* after it, from range_restore; or NULL */

    /* Only of a range that followed Celestia's heights (parallel/worker_heights.c). */
    uint8_t first_joint[32],
        last_joint[32];           /* hashes of its follower and light client; zero at the genesis */
    struct conduct evidence;      /* that it found between the two */
    struct range_headers headers; /* what it has assumed there */
    uint64_t anchor_time_ms;      /* of the trusted header, if it came by */
    bool has_failover;

    /* Only of a range from the base. */
    bool unverified;       /* the base is a checkpoint that nothing vouches for */
    uint64_t milliseconds; /* that an interrupted run had taken */
    struct tally *before;  /* the outcomes before done.first */
    size_t before_cnt;
};

/* What a range depends on besides its batches, and how its state is made. */
struct rules {
    const struct dsdn_genesis *genesis;
    const struct dsdn_catalogue *catalogue;
    uint32_t checks;
    uint64_t root_every;
    unsigned jobs;
    struct dsdn_engine_options engine;
};

struct audited range_nothing_done(uint64_t first);
void range_free(struct range *range);

/* Whether `next` started from all that `range` led to. */
bool range_meets(const struct range *range, const struct range *next);

/* Appends a copy of `next`, which defers, to a range or to a zeroed one.  *range is unchanged after CHAIN
 * (they do not meet), and after ROOT or INVARIANT (only a replay can judge `next`). */
int range_join(struct range *range, const struct range *next, struct dsdn_error *error);

/* Sets range->state.  ROOT: the checkpoint has another one.  INCOMPLETE: `log` lacks the range's last batch,
 * because it was replaced or rolled back.  The log may be NULL, and stands anywhere afterwards. */
int range_restore(struct range *range, const struct rules *rules, const char *checkpoint,
                  struct dsdn_source *log, struct dsdn_error *error);

/* Adds a batch and its certificates to a digest, which starts as 32 zero bytes. */
void range_digest(uint8_t digest[32], const struct dsdn_record *record);

/* ---- range_json.c: the members that every stored range has (docs/formats/shard.md) ---- */

void range_write(struct dsdn_text *text, const struct range *range);
/* Fills a zeroed range, which then defers.  The caller frees it in any case.  False: the members are missing
 * or contradict each other, or memory ran out.  The next two differ: the first reads only what every release
 * has written, and no findings.  The second is for a range that begins at done.begin, which the caller has
 * set. */
bool range_read(struct range *range, const json_t *object);
bool range_read_extent(struct range *range, const json_t *object);
bool range_read_from_base(struct range *range, const json_t *object);

#endif
