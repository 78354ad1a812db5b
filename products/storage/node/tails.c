#include "products/network/node/private.h"

#include "roles/dsdn.h"
#include "roles/rent/queries.h"

#include <stddef.h>
#include <stdlib.h>

enum { THREADS = 4, MEASURE_MS = 2000, TIDY_MS = 60000 };

static bool has_lease(void *self, const uint8_t owner[32])
{
    const struct node_service *p = self;
    const struct dsdn_state *s = host_state(&p->host);
    const uint32_t row = dsdn_rent_known(s) ? dsdn_lease_find(s, owner) : DSDN_NO_ROW;
    return row != DSDN_NO_ROW && !dsdn_lease_at(s, row)->over;
}

static void on_failure(void *self, const struct dsdn_error *why)
{
    struct node_service *p = self;
    if (!p->host.jobs) return; /* the node is stopping */
    if (why->code == DSDN_E_IO || why->code == DSDN_E_NO_SPACE)
        disk_note_failure(p, why);
    else
        dsdn_line(&p->host.lines, DSDN_WARN, "store",
                  "a tail was lost, so its owner will use other nodes: %s: %s", why->file, why->message);
}

bool node_tails_open(struct node_service *p)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    char dir[4096];
    const struct tail_store_options options = {.dir = dir, .failed = on_failure, .self = p};
    if (node_path(p->options, "chunks/tails", dir, &why) ||
        tail_store_open(&options, clock_ticks(), &p->tails.store, &why))
        dsdn_line(&p->host.lines, DSDN_WARN, "store", "this node serves no tails until it is restarted: %s",
                  why.message);
    return p->tails.store != NULL;
}

void node_tails_close(struct node_service *p)
{
    workers_free(p->tails.workers);
    tail_store_close(p->tails.store);
}

/* ---- requests ---- */

static void answer(struct tail_request *tail)
{
    struct request *r = (struct request *)((char *)tail - offsetof(struct request, tail));
    tail_answer_encode(&tail->answer, r->job.tail.answer);
    r->job.tail.len = tail->len;
    r->job.tail.is_answered = true;
    r->item.run(&r->item);
    r->item.done(&r->item);
}

/* Tails are unpaid, so they take no more than is left for chunks. */
static void measure_room(struct node_service *p, uint64_t now_ms)
{
    struct dsdn_chunks_usage usage;
    if (now_ms < p->tails.measure_ms || dsdn_chunks_usage(p->store, &usage, NULL)) return;
    p->tails.measure_ms = now_ms + MEASURE_MS;
    tail_store_set_limit(p->tails.store, usage.room_bytes);
}

void node_tails_take(struct node_service *p, struct request *r)
{
    const uint64_t now_ms = clock_ticks();
    r->tail = (struct tail_request){.has_lease = p->host.has_state && has_lease(p, r->job.peer.id),
                                    .bytes = r->job.ask.bytes,
                                    .room = r->room + DSDN_FRAME_HEAD + DSDN_TAIL_ANSWER_BYTES,
                                    .done = answer};
    memcpy(r->tail.owner, r->job.peer.id, 32);
    if (!p->tails.store || !tail_ask_decode(r->job.ask.tail, r->job.ask.bytes.len, &r->tail.ask)) {
        r->item.run(&r->item);
        r->item.done(&r->item);
        return;
    }
    measure_room(p, now_ms);
    tail_store_take(p->tails.store, &r->tail, now_ms);
}

/* ---- jobs ---- */

struct tail_item {
    struct work_item item;
    struct tail_job *job;
};

static void run_job(struct work_item *item)
{
    tail_job_run(((struct tail_item *)item)->job);
}

static void end_job(struct work_item *item)
{
    tail_job_done(((struct tail_item *)item)->job, clock_ticks());
    free(item);
}

static void start_job(struct node_service *p, struct tail_job *job)
{
    struct node_tails *t = &p->tails;
    const bool has_workers = t->workers || !workers_new(THREADS, loop_wake, &p->host.loop, &t->workers, NULL);
    struct tail_item *item = has_workers ? malloc(sizeof *item) : NULL;
    if (!item) { /* the loop then waits for the disk, which is better than never answering */
        tail_job_run(job);
        tail_job_done(job, clock_ticks());
        return;
    }
    *item = (struct tail_item){.item = {.run = run_job, .done = end_job}, .job = job};
    workers_add(t->workers, WORK_USER, &item->item);
}

void node_tails_step(struct node_service *p)
{
    struct node_tails *t = &p->tails;
    const uint64_t now_ms = clock_ticks();
    if (!t->store) return;
    if (t->workers) workers_done(t->workers);
    if (now_ms >= t->tidy_ms && p->host.phase == HOST_LIVE && p->host.has_state && p->follows) {
        t->tidy_ms = now_ms + TIDY_MS;
        tail_store_tidy(t->store, has_lease, p, now_ms);
    }
    for (struct tail_job *job; (job = tail_store_next(t->store));) start_job(p, job);
    t->counts = tail_store_counts(t->store);
}
