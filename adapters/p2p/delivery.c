/* delivery.c: the submitter's side of routing.h: the work, and the attempts. */
#include "adapters/p2p/routing_private.h"

#include <stdlib.h>

enum {
    ATTEMPTS = 8,
    PAUSE_MS = 100,      /* after a refusal, times the number of attempts */
    NO_ROUTE_MS = 5000,  /* for links and a beacon to arrive */
    DELIVERY_MS = 20000, /* apart from the work and the size */
    OBSTRUCTED_MS = 300000,
    WORK_MS = 60000,
    WORK_SLICE = 1 << 16, /* hashes in one tick */
    WORKS_MAX = 2,        /* so that a relay cannot make us work for ever */
};

struct delivery {
    struct delivery *next;
    struct routing *routing; /* NULL: it was freed */
    struct dsdn_view bundle;
    struct delivery_result result;
    struct attempt attempt;
    uint64_t author, started_ms, due_ms, deadline_ms;
    uint32_t attempts, open, works;
    bool working;
};

/* ---- work ---- */

static void begin_work(struct delivery *d)
{
    if (d->working || d->works == WORKS_MAX) return;
    d->works++;
    d->working = true;
    d->attempt.work = (struct work_proof){.nonce = swarm_random(d->routing->swarm, UINT32_MAX)};
    d->deadline_ms += WORK_MS;
}

/* False: there is no recent head to work on. */
static bool do_work(struct delivery *d, bool *may_work)
{
    const struct routing *r = d->routing;
    struct beacon_status beacon;
    if (dsdn_zero32(d->attempt.work.head)) {
        beacons_status(r->beacons, &beacon);
        if (beacon.coordinator_age_ms > BEACON_FRESH_MS) return false;
        memcpy(d->attempt.work.head, beacon.hash, 32);
    }
    if (*may_work) d->working = !work_search(d->attempt.id, &d->attempt.work, r->gate.options.work_bits, WORK_SLICE);
    *may_work = false;
    return true;
}

/* ---- attempts ---- */

static enum gate_refusal send_attempt(struct delivery *d)
{
    struct routing *r = d->routing;
    d->attempt.number = swarm_random(r->swarm, UINT64_MAX);
    enum gate_refusal refusal = forward_start(r, &(struct forward){.attempt = d->attempt, .author = d->author, .delivery = d}, d->bundle);
    if (refusal) return refusal;
    if (++d->attempts >= ATTEMPTS / 2) r->obstructed_until_ms = swarm_now(r->swarm) + OBSTRUCTED_MS;
    d->open++;
    d->due_ms = swarm_now(r->swarm) + SUBMIT_RETRY_MS + d->bundle.len / SLOW_BYTES_PER_MS;
    return REFUSAL_NONE;
}

bool routing_is_obstructed(const struct routing *r)
{
    return swarm_now(r->swarm) < r->obstructed_until_ms;
}

static void advance(struct delivery *d, bool *may_work)
{
    uint64_t now_ms = swarm_now(d->routing->swarm);
    enum gate_refusal own = d->working && !do_work(d, may_work) ? REFUSAL_NO_ROUTE : REFUSAL_NONE;
    if (!d->working && d->attempts < ATTEMPTS && now_ms >= d->due_ms) own = send_attempt(d);
    bool gives_up = d->attempts == ATTEMPTS || (own == REFUSAL_NO_ROUTE && now_ms - d->started_ms >= NO_ROUTE_MS);
    if (now_ms < d->deadline_ms && (d->open || !gives_up)) return;
    d->result.end = DELIVERY_FAILED;
    if (!d->result.refusal) d->result.refusal = own ? own : REFUSAL_NO_ANSWER;
}

void deliveries_advance(struct routing *r, bool may_work)
{
    for (struct delivery *d = r->deliveries; d; d = d->next)
        if (!d->result.end) advance(d, &may_work);
}

static void take_answer(struct delivery *d, const struct forward *f, struct dsdn_view answer)
{
    struct routing *r = d->routing;
    struct pool_answer *out = &d->result.answer;
    d->result.end = DELIVERY_ANSWERED;
    d->result.refusal = REFUSAL_NONE;
    out->code = answer.bytes[ANSWER_AT_CODE];
    peer_text((struct dsdn_view){answer.bytes + ANSWER_AT_CODE + 1, answer.len - ANSWER_AT_CODE - 1}, out->text, sizeof out->text);
    if (out->code <= ANSWER_KNOWN) {
        acceptances_note(&r->accepted, d->attempt.id, f->link);
    } else if (beacons_coordinator_count(r->beacons) > 1) { /* one member may refuse everything */
        routing_mark(r, d->author, f->link, true);
    }
}

void delivery_take(struct delivery *d, const struct forward *f, enum gate_refusal refusal, struct dsdn_view signed_answer)
{
    d->open--;
    if (d->result.end) return;
    if (!refusal) {
        take_answer(d, f, signed_answer);
        return;
    }
    if (!d->result.refusal || refusal < REFUSAL_NO_STATE) d->result.refusal = refusal; /* a gate's reason says more than a route's */
    if (f->attempt.number != d->attempt.number) return;
    d->due_ms = swarm_now(d->routing->swarm) + (uint64_t)PAUSE_MS * d->attempts;
    if (refusal == REFUSAL_WORK_NEEDED || refusal == REFUSAL_WORK_STALE || refusal == REFUSAL_WORK_USED) begin_work(d);
}

/* ---- start and end ---- */

/* A false signature would get us banned. */
static enum gate_refusal prepare(struct delivery *d)
{
    struct routing *r = d->routing;
    struct gate_transaction t;
    enum gate_refusal refusal = gate_read(&r->gate, d->bundle, &t);
    if (refusal) return refusal;
    if (!dsdn_verify(NULL, t.bundle.author, t.id, t.bundle.signature)) return REFUSAL_BAD_SIGNATURE;
    memcpy(d->result.id, t.id, 32);
    memcpy(d->attempt.id, t.id, 32);
    memcpy(d->attempt.genesis, t.facts.genesis, 32);
    d->author = routing_author(r, t.bundle.author);
    if (!t.facts.established) begin_work(d);
    /* It was accepted and has not reached the log, so another member should get it. */
    const struct acceptance *earlier = acceptances_find(&r->accepted, t.id);
    if (earlier && beacons_coordinator_count(r->beacons) > 1) routing_mark(r, d->author, earlier->route, true);
    return REFUSAL_NONE;
}

struct delivery *delivery_start(struct routing *r, struct dsdn_view bundle)
{
    struct delivery *d = malloc(sizeof *d), **last = &r->deliveries;
    uint64_t now_ms = swarm_now(r->swarm);
    if (!d) return NULL;
    *d = (struct delivery){.routing = r,
                           .bundle = bundle,
                           .attempt.hops = SUBMIT_HOPS,
                           .started_ms = now_ms,
                           .deadline_ms = now_ms + DELIVERY_MS + 4 * bundle.len / SLOW_BYTES_PER_MS};
    while (*last) last = &(*last)->next;
    *last = d;
    d->result.refusal = prepare(d);
    if (d->result.refusal) d->result.end = d->result.refusal == REFUSAL_NO_STATE ? DELIVERY_FAILED : DELIVERY_INVALID;
    deliveries_advance(r, false);
    return d;
}

const struct delivery_result *delivery_result(const struct delivery *d)
{
    return &d->result;
}

void delivery_end(struct delivery *d)
{
    if (d && d->routing) {
        struct delivery **link = &d->routing->deliveries;
        while (*link != d) link = &(*link)->next;
        *link = d->next;
        for (struct forward *f = d->routing->forwards; f; f = f->next)
            if (f->delivery == d) f->delivery = NULL;
    }
    free(d);
}

void deliveries_detach(struct routing *r)
{
    for (struct delivery *d = r->deliveries; d; d = d->next) {
        d->routing = NULL;
        if (!d->result.end) d->result = (struct delivery_result){.end = DELIVERY_FAILED, .refusal = REFUSAL_NO_ROUTE};
    }
}
