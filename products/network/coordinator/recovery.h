/* recovery.h: the proof that an outage is over, for whoever has the genesis and a header of the primary: an
 * archive with the batches that the primary got with a certificate, the one before and the one behind them,
 * which it got without, and the proofs of all heights from the first to the last (docs/explanation/fallback.md, "The
 * proof of an outage").  `dsdn-replay outage` checks it.
 *
 * Which batches these are is seen as the primary is read; what was seen is kept in DATA/outages/seen, so a
 * restart forgets nothing.  The file is made by a job, which reads the heights once more, with
 * their proofs. */
#ifndef DSDN_NETWORK_COORDINATOR_RECOVERY_H
#define DSDN_NETWORK_COORDINATOR_RECOVERY_H

#include "log/error.h"

#include <stdbool.h>
#include <stdint.h>

struct coordinator;

struct recovery_span {
    uint64_t first, end; /* batches, with those before and behind the outage; end 0: none */
    uint64_t from, to;   /* heights that have them */
    uint8_t hash[32];    /* header of `to` */
};

struct recovery {
    char dir[4096];
    uint64_t looked;            /* batches below were looked at */
    uint64_t bare, height; /* the newest of them that came without a certificate, and where; height 0: none */
    struct recovery_span now;   /* an outage whose last batch was not seen yet */
    struct recovery_span due;   /* one that is over: its file is to be made */
    struct recovery_span made;  /* the newest one that has its file */
    struct recovery_work *work; /* who makes it; NULL: nobody */
    uint64_t again_ms, pause_ms;
    struct dsdn_error trouble; /* why the newest attempt failed; code 0: it did not */
};

int recovery_open(struct coordinator *c, struct dsdn_error *error);
void recovery_close(struct recovery *r);

/* recovery_look is called behind every height that was read, recovery_turn now and then: it has the file
 * made.  What fails here is told and tried again, and keeps nobody from anything else. */
void recovery_look(struct coordinator *c);
void recovery_turn(struct coordinator *c);

/* recovery_file names the newest file; false: there is none. */
bool recovery_file(const struct recovery *r, char *path, size_t cap);

/* ---- recovery_make.c ---- */

/* recovery_begin starts the job, and recovery_done reports its end.  recovery_cancel makes it end soon.  recovery_end frees a job
 * that has ended.  The last two accept NULL. */
int recovery_begin(const struct coordinator *c, const struct recovery_span *span, const char *path,
                   struct recovery_work **work, struct dsdn_error *error);
bool recovery_done(const struct recovery_work *work, struct dsdn_error *why);
void recovery_cancel(struct recovery_work *work);
void recovery_end(struct recovery_work *work);

#endif
