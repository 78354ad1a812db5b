#include "products/storage/files/hash_thread.h"

#include "log/cpu.h"

#include <pthread.h>
#include <signal.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/param.h>

enum { FILE_BYTES_MIN = 4 << 20, RING_BYTES = 6 * DSDN_LEAF_BYTES, JOBS = 32 };

struct queued_job {
    struct hash_job job;
    uint64_t start; /* of its bytes, in all that has passed through the ring */
};

struct hash_thread {
    pthread_t id;
    uint64_t ring_end; /* only the caller uses it */
    pthread_mutex_t lock;
    pthread_cond_t changed; /* at most one of the two threads waits */
    uint64_t added, done;
    bool stops;
    struct queued_job queue[JOBS];
    uint8_t ring[RING_BYTES];
};

static void run_by_spans(const struct hash_job *job)
{
    struct dsdn_midstates midstates;
    for (size_t span = 0; span < DSDN_LEAF_SPANS; span++) {
        const size_t at = span * DSDN_SPAN_BYTES;
        const size_t from = MIN(at, job->text.len), to = MIN(at + DSDN_SPAN_BYTES, job->text.len);
        dsdn_sha256_midstate(job->content, midstates.before[span]);
        dsdn_sha256_update_two(job->whole, job->text.bytes + from, to - from, job->content,
                               job->stored.bytes + at, DSDN_SPAN_BYTES);
    }
    midstate_list_put(&job->midstates, job->leaf, &midstates);
}

static void run_job(const struct hash_job *job)
{
    if (!job->content)
        dsdn_sha256_update(job->whole, job->text.bytes, job->text.len);
    else if (job->midstates.file && job->stored.len == DSDN_LEAF_BYTES)
        run_by_spans(job);
    else
        dsdn_sha256_update_two(job->whole, job->text.bytes, job->text.len, job->content, job->stored.bytes,
                               job->stored.len);
}

static void *run_jobs(void *self)
{
    struct hash_thread *t = self;
    pthread_mutex_lock(&t->lock);
    while (!t->stops) {
        if (t->done == t->added) {
            pthread_cond_wait(&t->changed, &t->lock);
            continue;
        }
        pthread_mutex_unlock(&t->lock);
        run_job(&t->queue[t->done % JOBS].job);
        pthread_mutex_lock(&t->lock);
        t->done++;
        pthread_cond_signal(&t->changed);
    }
    pthread_mutex_unlock(&t->lock);
    return NULL;
}

static void destroy(struct hash_thread *t)
{
    pthread_cond_destroy(&t->changed);
    pthread_mutex_destroy(&t->lock);
    sodium_memzero(t->ring, sizeof t->ring);
    free(t);
}

/* A signal must interrupt the caller's waits, and a library may not change the caller's mask. */
static bool start_without_signals(struct hash_thread *t)
{
    pthread_attr_t attributes;
    sigset_t all;
    sigfillset(&all);
    if (pthread_attr_init(&attributes)) return false;
    const bool started =
        !pthread_attr_setsigmask_np(&attributes, &all) && !pthread_create(&t->id, &attributes, run_jobs, t);
    pthread_attr_destroy(&attributes);
    return started;
}

struct hash_thread *hash_thread_new(uint64_t file_bytes)
{
    if (file_bytes < FILE_BYTES_MIN || dsdn_cpu_has(DSDN_CPU_SHA) || dsdn_cpu_usable() < 2) return NULL;
    struct hash_thread *t = calloc(1, sizeof *t);
    if (!t) return NULL;
    pthread_mutex_init(&t->lock, NULL);
    pthread_cond_init(&t->changed, NULL);
    if (start_without_signals(t)) return t;
    destroy(t);
    return NULL;
}

void hash_thread_free(struct hash_thread *t)
{
    if (!t) return;
    pthread_mutex_lock(&t->lock);
    t->stops = true;
    pthread_cond_signal(&t->changed);
    pthread_mutex_unlock(&t->lock);
    pthread_join(t->id, NULL);
    destroy(t);
}

static bool is_full(const struct hash_thread *t)
{
    if (t->done == t->added) return false;
    return t->added - t->done == JOBS || t->ring_end - t->queue[t->done % JOBS].start > RING_BYTES;
}

/* Waits for a place in the queue and for len adjacent bytes of the ring, and returns their start. */
static uint64_t reserve(struct hash_thread *t, size_t len)
{
    const size_t before_wrap = RING_BYTES - t->ring_end % RING_BYTES;
    const uint64_t start = t->ring_end + (len > before_wrap ? before_wrap : 0);
    t->ring_end = start + len;
    pthread_mutex_lock(&t->lock);
    while (is_full(t)) pthread_cond_wait(&t->changed, &t->lock);
    pthread_mutex_unlock(&t->lock);
    return start;
}

void hash_thread_add(struct hash_thread *t, const struct hash_job *job)
{
    if (job->text.len > DSDN_LEAF_BYTES || job->stored.len > DSDN_LEAF_BYTES) __builtin_trap();
    if (!t) {
        run_job(job);
        return;
    }
    struct queued_job copy = {*job, reserve(t, job->text.len + job->stored.len)};
    uint8_t *room = t->ring + copy.start % RING_BYTES;
    copy.job.text.bytes = memcpy(room, job->text.bytes, job->text.len);
    if (job->content)
        copy.job.stored.bytes = memcpy(room + job->text.len, job->stored.bytes, job->stored.len);
    pthread_mutex_lock(&t->lock);
    t->queue[t->added++ % JOBS] = copy;
    pthread_cond_signal(&t->changed);
    pthread_mutex_unlock(&t->lock);
}

void hash_thread_wait(struct hash_thread *t)
{
    if (!t) return;
    pthread_mutex_lock(&t->lock);
    while (t->done < t->added) pthread_cond_wait(&t->changed, &t->lock);
    pthread_mutex_unlock(&t->lock);
}
