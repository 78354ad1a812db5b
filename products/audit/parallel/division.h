/* division.h: a source, and the checkpoints at which ranges of it may start.  Nothing about a checkpoint is
 * trusted. */
#ifndef DSDN_AUDIT_PARALLEL_DIVISION_H
#define DSDN_AUDIT_PARALLEL_DIVISION_H

#include "adapters/days/checkpoints.h"
#include "products/audit/heights/source.h"
#include "products/audit/heights/stream.h"
#include "products/audit/check/verify_range.h"

enum division_kind {
    DIVISION_BATCHES, /* an archive or a log directory without proofs */
    DIVISION_STORED,  /* the same with proofs */
    DIVISION_DAYS,
    DIVISION_PEERS, /* only for a head start */
};

struct point {
    struct days_checkpoint claimed;
    char *path; /* NULL: it is published with the days */
};

struct points {
    struct point *list; /* by rising batch */
    size_t cnt, cap;
};

struct division {
    struct audit_options options; /* its `err` collects `warnings` */
    char *warnings;
    size_t warnings_len;

    enum division_kind kind;
    struct input input;   /* unless stored, its source has the genesis and no batches */
    struct points points; /* the first is the start of the log, and has no file */

    /* Not for DIVISION_BATCHES. */
    struct proof_stream *days; /* nothing has been read from it */
    struct dsdn_origin pin;    /* the trusted header */
    uint64_t first_height, last_height, fork_window;

    /* For a head start; both are the caller's. */
    const char *log_dir;
    struct height_source *peers;
};

static inline bool division_is_stored(const struct division *d)
{
    return d->kind == DIVISION_BATCHES || d->kind == DIVISION_STORED;
}

/* NOT_FOUND: there is no checkpoint inside the log, or this kind of source cannot be divided.  *d must not
 * move, and is closed in any case. */
int division_open(struct division *d, const char *source, const struct audit_options *options,
                  struct dsdn_error *error);
/* The same for days or peers that are about to be followed into in->dir.  It ends near the end of --to. */
int division_open_followed(struct division *d, const struct input *in, const struct dsdn_genesis *genesis,
                           struct height_source *source, const struct dsdn_origin *trusted,
                           struct dsdn_error *error);
void division_close(struct division *d);

/* Estimates the work before a state, in events, and that before a point; points.cnt is the end of the log. */
double division_work(const struct division *d, const struct days_checkpoint *state);
double division_work_before(const struct division *d, size_t point);

/* The point before this batch; points.cnt: none. */
size_t division_find(const struct division *d, uint64_t next);

/* Prints each different line of `warnings` once. */
void division_tell(struct division *d, FILE *err);

/* ---- points.c ---- */

int points_add(struct points *points, const struct days_checkpoint *claimed, const char *path,
               struct dsdn_error *error);
void points_free(struct points *points);

/* Fills an empty list with this network's checkpoints in a directory, one for each batch.  Damaged ones are
 * named on `err`. */
int points_scan(struct points *points, const char *dir, const uint8_t genesis[32], FILE *err,
                struct dsdn_error *error);

/* Reads the list of the first copy of the days that has one. */
bool points_load_list(const char *source, const struct audit_options *options, struct dsdn_buffer *text);

/* Finds a point's file, or downloads it into `dir`.  Its header is the claimed one. */
int point_fetch(const struct division *d, const struct point *point, const char *dir,
                char path[DSDN_CHECKPOINT_PATH], struct dsdn_error *error);

#endif
