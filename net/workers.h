/* workers.h: threads for what waits for the disk or hashes.  A loop hands work over and gets it back.
 *
 *     loop     workers_add(w, WORK_USER, &item)
 *     worker   item.run(&item)
 *     loop     workers_done(w) in the callback of `wake`: calls item.done(&item) for all that ended
 *
 * What users wait for goes first, then healing, then what is done now and then.  That never takes the last
 * free thread, so nobody waits for a scrub. */
#ifndef DSDN_NET_WORKERS_H
#define DSDN_NET_WORKERS_H

#include "log/error.h"

enum work_kind { WORK_USER, WORK_HEAL, WORK_SCRUB, WORK_KINDS };

struct work_item {
    struct work_item *next;
    enum work_kind kind;
    void (*run)(struct work_item *item);
    void (*done)(struct work_item *item); /* may free it */
};

struct workers;

/* `wake` is called on a worker's thread after something ended.  cnt: 2 to 16 threads. */
int workers_new(uint32_t cnt, void (*wake)(void *self), void *self, struct workers **workers,
                struct dsdn_error *error);
/* workers_free waits for all that was added, and calls its `done`. */
void workers_free(struct workers *w);
void workers_add(struct workers *w, enum work_kind kind, struct work_item *item);
/* workers_post may be called on any thread: item->done runs on the loop, and item->run not at all. */
void workers_post(struct workers *w, struct work_item *item);
void workers_done(struct workers *w);

#endif
