/* schedule.h: runs workers until their ranges join.
 *
 * The chain is the range from the first point, the one that meets its end, and so on.  Only the chain counts,
 * and its last worker, the front, is always running.  A worker stops at a point only if the range from there
 * meets it.  So a checkpoint that is missing or false is simply passed.  A free processor takes half of the
 * longest stretch that is left. */
#ifndef DSDN_AUDIT_PARALLEL_SCHEDULE_H
#define DSDN_AUDIT_PARALLEL_SCHEDULE_H

#include "products/audit/parallel/worker.h"

/* What is known about the range from one point. */
struct slot {
    struct worker_process worker;
    bool tried;   /* no worker is started here on speculation */
    bool awaited; /* the worker before it may wait a little for its first joint */
    bool entered; /* `range` is valid, and ends at the point `end` */
    struct range range;
    struct stop stop;   /* at `end` */
    size_t end, passed; /* its worker has gone on from `passed` */
    bool waiting;       /* at `end`, since `waiting_ms` */
    uint64_t waiting_ms;
    struct days_checkpoint at;
    size_t refuted,
        refuted_cnt; /* the first point that claims another root than its worker has found; their number */
    struct news *outcome; /* NULL: it has neither finished nor failed */
};

static inline bool slot_has_finished(const struct slot *slot)
{
    return slot->outcome && slot->outcome->kind == NEWS_FINISHED;
}

struct schedule {
    struct division *division;
    const struct audit_options *options;
    size_t first, last; /* points; division->points.cnt is the end of the log */
    /* May be NULL.  It is called ten times a second or more, while the workers go on. */
    int (*after_news)(void *self, struct dsdn_error *error);
    void *self;

    struct slot *slots;
    size_t front, chain_cnt; /* chain_cnt: its ranges, after schedule_gather_warnings */
    size_t running[JOBS_MAX + 1];
    unsigned running_cnt, at_once, wasted; /* wasted: workers that led to nothing */
    uint64_t memory;
    char home[INPUT_DIR_MAX];
    struct worker_process container;
    bool container_intact;
};

/* schedule_end may follow in any case. */
int schedule_begin(struct schedule *s, struct division *d, const struct audit_options *options, size_t first,
                   size_t last, struct dsdn_error *error);
void schedule_end(struct schedule *s);

/* Copies a range that was verified earlier, if it leads from one point to another. */
void schedule_add_range(struct schedule *s, const struct range *range);

/* Returns when the chain has reached or passed the last point, or with the front's failure.  No worker runs
 * afterwards. */
int schedule_run(struct schedule *s, struct dsdn_error *error);

/* Joins the chain into a zeroed range, as far as it goes.  The workers' warnings go to the division. */
int schedule_join(struct schedule *s, struct range *whole, struct dsdn_error *error);

/* Only passes the warnings on. */
void schedule_gather_warnings(struct schedule *s);

/* Says how many ranges were joined, or why the audit is `doing` its work in one pass.  `failure` may be NULL.
 */
void schedule_tell(struct schedule *s, const char *doing, const struct dsdn_error *failure);

/* reposts.c: fails unless each repost of a range is the batch that the chain has there. */
int schedule_confirm_reposts(const struct schedule *s, const struct range *range, struct dsdn_error *error);

/* ---- choose.c: where workers start ---- */

struct choice {
    size_t point;
    unsigned jobs;
};

/* Divides all the work evenly, and returns the number of parts. */
unsigned choose_evenly(struct schedule *s, struct choice parts[JOBS_MAX]);
/* False: no further worker would save time, or fit into the memory. */
bool choose_another(struct schedule *s, struct choice *choice);
/* Warns, and never tries the point again. */
void choose_never(struct schedule *s, size_t point, const char *why);

/* ---- unfinished.c: the ranges in a file ---- */

bool schedule_save(const struct schedule *s, const char *path);
/* False: there is no file, or it belongs to another audit. */
bool schedule_load(struct schedule *s, const char *path);

#endif
