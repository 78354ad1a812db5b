/* fork_join.h: runs the parts of one computation on threads of their own. */
#ifndef DSDN_STATEMACHINE_STATE_FORK_JOIN_H
#define DSDN_STATEMACHINE_STATE_FORK_JOIN_H

#include "log/base.h"

#include <pthread.h>

enum { FORK_MAX = 64 };

/* How many parts are worth their threads, if each should get at least `least` units of the work. */
static inline unsigned fork_parts(unsigned threads, uint64_t work, uint32_t least)
{
    uint64_t parts = work / least < threads ? work / least : threads;
    return parts < 1 ? 1 : parts > FORK_MAX ? FORK_MAX : (unsigned)parts;
}

/* Calls `run` for each of cnt parts of `size` bytes (1 to FORK_MAX), and returns when all are done.  The caller takes the first
 * part, and those whose thread cannot be started. */
static inline void fork_join(void *(*run)(void *), void *parts, size_t size, unsigned cnt)
{
    pthread_t threads[FORK_MAX] = {0};
    unsigned started = 1;
    while (started < cnt && pthread_create(&threads[started], NULL, run, (uint8_t *)parts + started * size) == 0) started++;
    run(parts);
    for (unsigned i = started; i < cnt; i++) run((uint8_t *)parts + i * size);
    for (unsigned i = 1; i < started; i++) pthread_join(threads[i], NULL);
}

struct fork_queue {
    void *(*run)(void *);
    uint8_t *parts;
    size_t size;
    unsigned cnt, next; /* `next` is atomic */
};

static inline void *fork_take(void *queue)
{
    struct fork_queue *q = queue;
    for (unsigned i; (i = __atomic_fetch_add(&q->next, 1, __ATOMIC_RELAXED)) < q->cnt;) q->run(q->parts + i * q->size);
    return NULL;
}

/* The same on at most `threads` threads, each of which takes the next part.  So one that starts late does fewer. */
static inline void fork_share(void *(*run)(void *), void *parts, size_t size, unsigned cnt, unsigned threads)
{
    fork_join(fork_take, &(struct fork_queue){run, parts, size, cnt, 0}, 0, fork_parts(threads, cnt, 1));
}

#endif
