/* threads.c: POSIX threads as coroutines.  Locks are the real ones, but nobody blocks on them. */
#include "tests/simulator/platform/private.h"

#include <errno.h>
#include <pthread.h>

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

static void await_unlock(const void *lock)
{
    current->lock_waiters++;
    thread_wait(lock, NEVER);
    current->lock_waiters--;
}

static int unlocked(const void *lock, int rc)
{
    if (current && current->lock_waiters) thread_wake(current, lock, true, 0);
    return rc;
}

WRAP(int, pthread_mutex_lock, (pthread_mutex_t *mutex))
{
    while (pthread_mutex_trylock(mutex)) await_unlock(mutex);
    return 0;
}

WRAP(int, pthread_mutex_unlock, (pthread_mutex_t *mutex))
{
    return unlocked(mutex, REAL(pthread_mutex_unlock)(mutex));
}

WRAP(int, pthread_rwlock_rdlock, (pthread_rwlock_t *lock))
{
    while (pthread_rwlock_tryrdlock(lock)) await_unlock(lock);
    return 0;
}

WRAP(int, pthread_rwlock_wrlock, (pthread_rwlock_t *lock))
{
    while (pthread_rwlock_trywrlock(lock)) await_unlock(lock);
    return 0;
}

WRAP(int, pthread_rwlock_unlock, (pthread_rwlock_t *lock))
{
    return unlocked(lock, REAL(pthread_rwlock_unlock)(lock));
}

static void await_signal(pthread_cond_t *condition, pthread_mutex_t *mutex, uint64_t until_ms)
{
    pthread_mutex_unlock(mutex);
    thread_wait(condition, until_ms);
    pthread_mutex_lock(mutex);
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
