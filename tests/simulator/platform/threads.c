/* threads.c: POSIX threads as coroutines. */
#include "tests/simulator/platform/private.h"

#include <errno.h>
#include <pthread.h>

enum { EXCLUSIVE = -1 };

WRAP(int, pthread_create, (pthread_t *thread, const pthread_attr_t *attributes, void *(*entry)(void *), void *argument))
{
    (void)attributes;
    if (!current) return EAGAIN;
    *thread = (pthread_t)(uintptr_t)thread_new(current, entry, argument);
    return 0;
}

WRAP(int, pthread_join, (pthread_t thread, void **result))
{
    struct thread *t = (struct thread *)(uintptr_t)thread;
    while (!t->ended) thread_wait(t, NEVER);
    if (result) *result = t->result;
    thread_free(t);
    process_notify(current);
    return 0;
}

WRAP(int, pthread_detach, (pthread_t thread))
{
    (void)thread; /* it is freed with its process */
    return 0;
}

/* The first word of a lock, which its initializer zeroes, is the number of readers or EXCLUSIVE. */
static int acquire(void *lock, bool exclusive)
{
    int *holders = lock;
    while (exclusive ? *holders != 0 : *holders == EXCLUSIVE) {
        current->lock_waiters++;
        thread_wait(lock, NEVER);
        current->lock_waiters--;
    }
    *holders = exclusive ? EXCLUSIVE : *holders + 1;
    return 0;
}

static int release(void *lock)
{
    int *holders = lock;
    *holders = *holders == EXCLUSIVE ? 0 : *holders - 1;
    if (current && current->lock_waiters) thread_wake(current, lock, true, 0);
    return 0;
}

WRAP(int, pthread_mutex_lock, (pthread_mutex_t *mutex))
{
    return acquire(mutex, true);
}

WRAP(int, pthread_mutex_unlock, (pthread_mutex_t *mutex))
{
    return release(mutex);
}

WRAP(int, pthread_rwlock_rdlock, (pthread_rwlock_t *lock))
{
    return acquire(lock, false);
}

WRAP(int, pthread_rwlock_wrlock, (pthread_rwlock_t *lock))
{
    return acquire(lock, true);
}

WRAP(int, pthread_rwlock_unlock, (pthread_rwlock_t *lock))
{
    return release(lock);
}

static void await_signal(pthread_cond_t *condition, pthread_mutex_t *mutex, uint64_t until_ms)
{
    release(mutex);
    thread_wait(condition, until_ms);
    acquire(mutex, true);
}

WRAP(int, pthread_cond_wait, (pthread_cond_t *condition, pthread_mutex_t *mutex))
{
    await_signal(condition, mutex, NEVER);
    return 0;
}

WRAP(int, pthread_cond_timedwait, (pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *until))
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    int64_t ms = (until->tv_sec - now.tv_sec) * 1000 + (until->tv_nsec - now.tv_nsec) / 1000000;
    uint64_t until_ms = sim.now_ms + (ms > 0 ? (uint64_t)ms : 1);
    await_signal(condition, mutex, until_ms);
    return sim.now_ms >= until_ms ? ETIMEDOUT : 0;
}

/* This is how the job pool hands a job to a worker. */
WRAP(int, pthread_cond_signal, (pthread_cond_t *condition))
{
    if (current) thread_wake(current, condition, false, current->machine->job_ms ? sim_between(0, current->machine->job_ms) : 0);
    return 0;
}

WRAP(int, pthread_cond_broadcast, (pthread_cond_t *condition))
{
    if (current) thread_wake(current, condition, true, 0);
    return 0;
}
