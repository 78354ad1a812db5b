/* mirror_thread.h: a thread that runs one job at a time.  Unlike a worker, it is left behind if the job
 * hangs. */
#ifndef DSDN_SINKS_BUCKETS_MIRROR_THREAD_H
#define DSDN_SINKS_BUCKETS_MIRROR_THREAD_H

#include "log/base.h"
#include "log/error.h"

#include <pthread.h>

/* Set the first group and zero the rest. */
struct mirror_thread {
    void (*run)(void *self);
    void (*release)(void *self); /* the thread's last call; it may free this struct */
    void *self;
    void (*wake)(void *waker); /* after each job.  NULL: there is no thread, and jobs run at once */
    void *waker;

    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    bool started, busy, ending;
};

int mirror_thread_start(struct mirror_thread *thread, struct dsdn_error *error);
void mirror_thread_run(struct mirror_thread *thread);
/* False: the job still runs after so many seconds. */
bool mirror_thread_wait(struct mirror_thread *thread, unsigned seconds);
/* Afterwards `wake` is not called, but `release` may still be to come. */
void mirror_thread_end(struct mirror_thread *thread);

#endif
