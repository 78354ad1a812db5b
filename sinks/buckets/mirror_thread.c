#include "sinks/buckets/mirror_thread.h"

#include <time.h>

enum { END_WAIT_S = 2 };

static struct timespec after(clockid_t clock, unsigned seconds)
{
    struct timespec time = {0};
    (void)clock_gettime(clock, &time);
    time.tv_sec += seconds;
    return time;
}

static void *serve(void *self)
{
    struct mirror_thread *t = self;
    pthread_mutex_lock(&t->lock);
    for (;;) {
        while (!t->busy && !t->ending) pthread_cond_wait(&t->changed, &t->lock);
        if (t->ending) break;
        pthread_mutex_unlock(&t->lock);
        t->run(t->self);
        pthread_mutex_lock(&t->lock);
        t->busy = false;
        pthread_cond_signal(&t->changed);
        if (!t->ending) t->wake(t->waker);
    }
    pthread_mutex_unlock(&t->lock);
    pthread_cond_destroy(&t->changed);
    pthread_mutex_destroy(&t->lock);
    t->release(t->self);
    return NULL;
}

int mirror_thread_start(struct mirror_thread *t, struct dsdn_error *error)
{
    if (!t->wake) return DSDN_OK;
    pthread_mutex_init(&t->lock, NULL);
    pthread_cond_init(&t->changed, NULL);
    int failure = pthread_create(&t->thread, NULL, serve, t);
    t->started = !failure;
    return failure ? dsdn_fail_errno(error, failure, "cannot start a thread") : DSDN_OK;
}

static void raise_flag(struct mirror_thread *t, bool *flag)
{
    pthread_mutex_lock(&t->lock);
    *flag = true;
    pthread_cond_signal(&t->changed);
    pthread_mutex_unlock(&t->lock);
}

void mirror_thread_run(struct mirror_thread *t)
{
    if (t->started)
        raise_flag(t, &t->busy);
    else
        t->run(t->self);
}

bool mirror_thread_wait(struct mirror_thread *t, unsigned seconds)
{
    if (!t->started) return true;
    const struct timespec deadline = after(CLOCK_MONOTONIC, seconds);
    pthread_mutex_lock(&t->lock);
    for (bool waits = seconds > 0; waits && t->busy;)
        waits = pthread_cond_clockwait(&t->changed, &t->lock, CLOCK_MONOTONIC, &deadline) == 0;
    bool ended = !t->busy;
    pthread_mutex_unlock(&t->lock);
    return ended;
}

void mirror_thread_end(struct mirror_thread *t)
{
    if (!t->started) {
        t->release(t->self);
        return;
    }
    const struct timespec deadline = after(CLOCK_REALTIME, END_WAIT_S);
    pthread_t thread = t->thread;
    raise_flag(t, &t->ending);
    if (pthread_timedjoin_np(thread, NULL, &deadline) != 0) (void)pthread_detach(thread);
}
