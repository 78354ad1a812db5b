#include "net/workers.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>

enum { THREADS_MAX = 16 };

struct queue {
    struct work_item *first, **last;
};

struct workers {
    pthread_mutex_t lock;
    pthread_cond_t more;
    struct queue waiting[WORK_KINDS], ended;
    uint32_t cnt, scrubbing;
    bool stop;
    pthread_t threads[THREADS_MAX];
    void (*wake)(void *self);
    void *self;
};

static void put(struct queue *q, struct work_item *item)
{
    item->next = NULL;
    *q->last = item;
    q->last = &item->next;
}

static struct work_item *take(struct queue *q)
{
    struct work_item *item = q->first;
    if (item && !(q->first = item->next)) q->last = &q->first;
    return item;
}

static struct work_item *next(struct workers *w)
{
    for (int kind = 0; kind < WORK_KINDS; kind++) {
        if (kind == WORK_SCRUB && w->scrubbing + 1 >= w->cnt) break;
        struct work_item *item = take(&w->waiting[kind]);
        if (item) return item;
    }
    return NULL;
}

static void *work(void *self)
{
    struct workers *w = self;
    pthread_mutex_lock(&w->lock);
    for (;;) {
        struct work_item *item = next(w);
        if (!item) {
            if (w->stop) break;
            pthread_cond_wait(&w->more, &w->lock);
            continue;
        }
        w->scrubbing += item->kind == WORK_SCRUB;
        pthread_mutex_unlock(&w->lock);
        item->run(item);
        pthread_mutex_lock(&w->lock);
        w->scrubbing -= item->kind == WORK_SCRUB;
        put(&w->ended, item);
        if (item->kind == WORK_SCRUB) pthread_cond_signal(&w->more); /* the next one may begin */
        w->wake(w->self);
    }
    pthread_mutex_unlock(&w->lock);
    return NULL;
}

int workers_new(uint32_t cnt, void (*wake)(void *self), void *self, struct workers **workers,
                struct dsdn_error *error)
{
    struct workers *w = calloc(1, sizeof *w);
    *workers = w;
    if (!w) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for threads");
    for (int kind = 0; kind < WORK_KINDS; kind++) w->waiting[kind].last = &w->waiting[kind].first;
    w->ended.last = &w->ended.first;
    w->wake = wake;
    w->self = self;
    pthread_mutex_init(&w->lock, NULL);
    pthread_cond_init(&w->more, NULL);
    pthread_mutex_lock(&w->lock); /* nobody counts before all are there */
    int rc = 0;
    for (uint32_t i = 0; i < cnt && i < THREADS_MAX && !rc; i++) {
        rc = pthread_create(&w->threads[i], NULL, work, w);
        w->cnt += !rc;
    }
    pthread_mutex_unlock(&w->lock);
    if (!rc) return DSDN_OK;
    workers_free(w);
    *workers = NULL;
    return dsdn_fail_errno(error, rc, "starting threads");
}

void workers_free(struct workers *w)
{
    if (!w) return;
    pthread_mutex_lock(&w->lock);
    w->stop = true;
    pthread_cond_broadcast(&w->more);
    pthread_mutex_unlock(&w->lock);
    for (uint32_t i = 0; i < w->cnt; i++) pthread_join(w->threads[i], NULL);
    workers_done(w);
    pthread_cond_destroy(&w->more);
    pthread_mutex_destroy(&w->lock);
    free(w);
}

void workers_add(struct workers *w, enum work_kind kind, struct work_item *item)
{
    item->kind = kind;
    pthread_mutex_lock(&w->lock);
    put(&w->waiting[kind], item);
    pthread_cond_signal(&w->more);
    pthread_mutex_unlock(&w->lock);
}

void workers_post(struct workers *w, struct work_item *item)
{
    pthread_mutex_lock(&w->lock);
    put(&w->ended, item);
    w->wake(w->self);
    pthread_mutex_unlock(&w->lock);
}

void workers_done(struct workers *w)
{
    for (;;) {
        pthread_mutex_lock(&w->lock);
        struct work_item *item = take(&w->ended);
        pthread_mutex_unlock(&w->lock);
        if (!item) return;
        item->done(item);
    }
}
