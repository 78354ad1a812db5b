/* sim.h: a network in one thread.  One seed decides everything, time is a number, and a run that fails is
 * repeated by its seed.  Static functions only.
 *
 *     struct sim *s = sim_new(seed);
 *     uint32_t a = sim_host(s, &ops, &node_a), b = sim_host(s, &ops, &node_b);
 *     sim_link(s, a, b)->drop_bps = 500;                         5 % of what a sends to b is lost
 *     sim_at(s, 3000, (sim_action){kill_b, s});                  something happens at 3 s
 *     assert_true(sim_run(s, 60000, finished, &node_a));         until finished, or a minute went by
 *     sim_free(s);
 *
 * A host is a state machine behind four functions.  It sends with sim_send and is called when a message comes
 * or when the time comes that it named with sim_wake.  Messages on a link take delay_ms to delay_ms +
 * jitter_ms, so they overtake each other, and longer where bytes_per_ms is set: a slow line is busy with one
 * message at a time.  They can be dropped, repeated, cut short, and stopped by a partition.
 *
 * A killed host gets nothing, and its `stop` frees what a process loses; sim_start calls `start` again.  Its
 * disk (tests/support/sim/disk.h) stays.
 *
 * sim_random is the only source of chance that a host may use.  s->trace is a hash over everything that
 * happened: two runs of one seed have the same.  With SIM_TRACE=1 in the environment each event is printed.
 */
#ifndef DSDN_TESTS_SIM_SIM_H
#define DSDN_TESTS_SIM_SIM_H

#include "tests/support/random.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SIM_HOSTS 64u

struct sim;

/* What a host does.  self is what sim_host was given.  Any may be NULL. */
struct sim_host_ops {
    void (*start)(void *self, struct sim *s, uint32_t host); /* at sim_host and sim_start */
    void (*stop)(void *self, struct sim *s, uint32_t host);  /* killed: memory is gone, nothing can be sent */
    void (*message)(void *self, struct sim *s, uint32_t host, uint32_t from, const uint8_t *bytes,
                    size_t len);
    void (*wake)(void *self, struct sim *s, uint32_t host); /* the time of sim_wake has come */
};

/* One direction between two hosts.  Zeros: a perfect line without delay.  Change it at any time. */
struct sim_link {
    uint32_t delay_ms, jitter_ms;
    uint32_t drop_bps, repeat_bps,
        cut_bps;           /* of 10,000 messages: lost, delivered twice, delivered cut short */
    uint32_t bytes_per_ms; /* 0: any */
    bool down;             /* nothing arrives, also of what is under way */
    uint64_t busy_ms;      /* the line's own: until when it sends */
};

typedef struct {
    void (*act)(void *self);
    void *self;
} sim_action;

struct sim_event {
    uint64_t ms, order; /* order: events of one time happen in the order in which they were made */
    enum { SIM_MESSAGE, SIM_WAKE, SIM_ACT } what;
    uint32_t from, to, life; /* life of the host that it is for: a restarted one gets nothing old */
    uint8_t *bytes;
    size_t len;
    sim_action action;
};

struct sim {
    uint64_t seed, random, now_ms, order, trace;
    bool print;
    uint32_t host_cnt;
    struct {
        const struct sim_host_ops *ops;
        void *self;
        bool up;
        uint32_t life, side; /* side: of a partition */
        uint64_t wake_ms;    /* UINT64_MAX: none */
    } hosts[SIM_HOSTS];
    struct sim_link links[SIM_HOSTS][SIM_HOSTS];
    struct sim_event *events; /* a heap, the earliest first */
    size_t event_cnt, event_cap;
    uint64_t sent, lost, delivered; /* messages */
};

static inline struct sim *sim_new(uint64_t seed);
static inline void sim_free(struct sim *s);

/* ---- chance ---- */

static inline uint64_t sim_random(struct sim *s);
static inline uint32_t sim_below(struct sim *s, uint32_t bound); /* 0 to bound - 1; 0 for bound 0 */
static inline bool sim_chance(struct sim *s, uint32_t bps);      /* true in bps of 10,000 cases */
static inline void sim_bytes(struct sim *s, void *out, size_t len);

/* ---- hosts ---- */

static inline uint32_t sim_host(struct sim *s, const struct sim_host_ops *ops, void *self); /* its number */
static inline void sim_kill(struct sim *s, uint32_t host);  /* now; one that is down stays so */
static inline void sim_start(struct sim *s, uint32_t host); /* after a kill */
/* For hosts: copies the bytes.  To itself is fine. */
static inline void sim_send(struct sim *s, uint32_t from, uint32_t to, const void *bytes, size_t len);
/* For hosts: call `wake` at ms (now at the earliest) and forget the time named before; UINT64_MAX: never. */
static inline void sim_wake(struct sim *s, uint32_t host, uint64_t ms);

/* ---- the network ---- */

static inline struct sim_link *sim_link(struct sim *s, uint32_t from, uint32_t to);
/* Every line between two hosts, in both directions, becomes a copy of this one. */
static inline void sim_links(struct sim *s, struct sim_link link);
/* Hosts hear only those of their own side; all begin on side 0. */
static inline void sim_partition(struct sim *s, uint32_t host, uint32_t side);

/* ---- time ---- */

static inline void sim_at(struct sim *s, uint64_t ms, sim_action action);
/* Runs until `finished` says so, after each event (true), or until_ms has come or nothing is left to happen
 * (what `finished` says then; false without one).  finished may be NULL. */
static inline bool sim_run(struct sim *s, uint64_t until_ms, bool (*finished)(void *self), void *self);

/* ---- how it works ---- */

static inline uint64_t sim_random(struct sim *s)
{
    return test_random(&s->random);
}

static inline uint32_t sim_below(struct sim *s, uint32_t bound)
{
    return bound ? (uint32_t)((sim_random(s) >> 32) % bound) : 0;
}

static inline bool sim_chance(struct sim *s, uint32_t bps)
{
    return bps && sim_below(s, 10000) < bps;
}

static inline void sim_bytes(struct sim *s, void *out, size_t len)
{
    uint8_t *p = out;
    for (size_t i = 0; i < len; i++) p[i] = (uint8_t)(sim_random(s) >> 56);
}

static inline void *sim_alloc(void *old, size_t len)
{
    void *p = realloc(old, len ? len : 1);
    if (!p) abort();
    return p;
}

static inline struct sim *sim_new(uint64_t seed)
{
    struct sim *s = sim_alloc(NULL, sizeof *s);
    memset(s, 0, sizeof *s);
    s->seed = seed;
    s->random = (seed + 1) * 0x9e3779b97f4a7c15; /* seeds that are neighbours begin far apart */
    if (!s->random) s->random = 1;
    for (int i = 0; i < 4; i++) sim_random(s);
    s->print = getenv("SIM_TRACE") != NULL;
    return s;
}

static inline void sim_free(struct sim *s)
{
    for (uint32_t i = 0; i < s->host_cnt; i++) sim_kill(s, i);
    for (size_t i = 0; i < s->event_cnt; i++) free(s->events[i].bytes);
    free(s->events);
    free(s);
}

/* Notes what happened, in the trace and, if wanted, for the eyes. */
static inline void sim_note(struct sim *s, const char *what, uint32_t from, uint32_t to, const uint8_t *bytes,
                            size_t len)
{
    uint64_t hash =
        s->trace ^ s->now_ms * 0x9e3779b97f4a7c15 ^ ((uint64_t)from << 40 | (uint64_t)to << 32 | len);
    for (const char *p = what; *p; p++) hash = (hash ^ (uint8_t)*p) * 0x100000001b3;
    for (size_t i = 0; i < len && i < 128; i++) hash = (hash ^ bytes[i]) * 0x100000001b3;
    s->trace = hash;
    if (s->print)
        fprintf(stderr, "%8" PRIu64 " ms  %-8s %2u -> %2u  %zu bytes\n", s->now_ms, what, from, to, len);
}

static inline bool sim_before(const struct sim_event *a, const struct sim_event *b)
{
    return a->ms != b->ms ? a->ms < b->ms : a->order < b->order;
}

static inline void sim_event_add(struct sim *s, struct sim_event event)
{
    if (event.ms < s->now_ms) event.ms = s->now_ms;
    event.order = s->order++;
    if (s->event_cnt == s->event_cap) {
        s->event_cap = s->event_cap ? s->event_cap * 2 : 64;
        s->events = sim_alloc(s->events, s->event_cap * sizeof *s->events);
    }
    size_t at = s->event_cnt++;
    for (; at && sim_before(&event, &s->events[(at - 1) / 2]); at = (at - 1) / 2)
        s->events[at] = s->events[(at - 1) / 2];
    s->events[at] = event;
}

static inline struct sim_event sim_event_take(struct sim *s)
{
    struct sim_event first = s->events[0], last = s->events[--s->event_cnt];
    size_t at = 0;
    for (;;) {
        size_t child = 2 * at + 1;
        if (child >= s->event_cnt) break;
        if (child + 1 < s->event_cnt && sim_before(&s->events[child + 1], &s->events[child])) child++;
        if (!sim_before(&s->events[child], &last)) break;
        s->events[at] = s->events[child];
        at = child;
    }
    s->events[at] = last;
    return first;
}

static inline uint32_t sim_host(struct sim *s, const struct sim_host_ops *ops, void *self)
{
    if (s->host_cnt == SIM_HOSTS) abort();
    uint32_t host = s->host_cnt++;
    s->hosts[host].ops = ops;
    s->hosts[host].self = self;
    sim_start(s, host);
    return host;
}

static inline void sim_start(struct sim *s, uint32_t host)
{
    if (s->hosts[host].up) return;
    s->hosts[host].up = true;
    s->hosts[host].life++;
    s->hosts[host].wake_ms = UINT64_MAX;
    sim_note(s, "start", host, host, NULL, 0);
    if (s->hosts[host].ops->start) s->hosts[host].ops->start(s->hosts[host].self, s, host);
}

static inline void sim_kill(struct sim *s, uint32_t host)
{
    if (!s->hosts[host].up) return;
    s->hosts[host].up = false;
    sim_note(s, "kill", host, host, NULL, 0);
    if (s->hosts[host].ops->stop) s->hosts[host].ops->stop(s->hosts[host].self, s, host);
}

static inline struct sim_link *sim_link(struct sim *s, uint32_t from, uint32_t to)
{
    return &s->links[from][to];
}

static inline void sim_links(struct sim *s, struct sim_link link)
{
    for (uint32_t a = 0; a < SIM_HOSTS; a++)
        for (uint32_t b = 0; b < SIM_HOSTS; b++)
            if (a != b) s->links[a][b] = link;
}

static inline void sim_partition(struct sim *s, uint32_t host, uint32_t side)
{
    s->hosts[host].side = side;
}

static inline void sim_send(struct sim *s, uint32_t from, uint32_t to, const void *bytes, size_t len)
{
    struct sim_link *link = &s->links[from][to];
    if (!s->hosts[from].up) return;
    s->sent++;
    if (sim_chance(s, link->drop_bps)) {
        s->lost++;
        sim_note(s, "drop", from, to, bytes, len);
        return;
    }
    if (len && sim_chance(s, link->cut_bps)) len = sim_below(s, (uint32_t)len);
    uint64_t line_ms = s->now_ms;
    if (link->bytes_per_ms) {
        if (link->busy_ms > line_ms) line_ms = link->busy_ms;
        line_ms += len / link->bytes_per_ms;
        link->busy_ms = line_ms;
    }
    for (int copies = sim_chance(s, link->repeat_bps) ? 2 : 1; copies; copies--) {
        struct sim_event event = {.ms = line_ms + link->delay_ms + sim_below(s, link->jitter_ms + 1),
                                  .what = SIM_MESSAGE,
                                  .from = from,
                                  .to = to,
                                  .life = s->hosts[to].life,
                                  .bytes = sim_alloc(NULL, len),
                                  .len = len};
        if (len) memcpy(event.bytes, bytes, len);
        sim_event_add(s, event);
    }
}

static inline void sim_wake(struct sim *s, uint32_t host, uint64_t ms)
{
    if (ms != UINT64_MAX && ms < s->now_ms) ms = s->now_ms;
    if (ms == s->hosts[host].wake_ms) return;
    s->hosts[host].wake_ms = ms;
    if (ms != UINT64_MAX)
        sim_event_add(s,
                      (struct sim_event){
                          .ms = ms, .what = SIM_WAKE, .from = host, .to = host, .life = s->hosts[host].life});
}

static inline void sim_at(struct sim *s, uint64_t ms, sim_action action)
{
    sim_event_add(s, (struct sim_event){.ms = ms, .what = SIM_ACT, .action = action});
}

static inline void sim_deliver(struct sim *s, const struct sim_event *e)
{
    const struct sim_host_ops *ops = s->hosts[e->to].ops;
    void *self = s->hosts[e->to].self;
    bool there = s->hosts[e->to].up && s->hosts[e->to].life == e->life;
    if (e->what == SIM_WAKE) {
        if (!there || s->hosts[e->to].wake_ms != e->ms) return; /* another time was named since */
        s->hosts[e->to].wake_ms = UINT64_MAX;
        if (ops->wake) ops->wake(self, s, e->to);
        return;
    }
    bool heard = there && !s->links[e->from][e->to].down && s->hosts[e->from].side == s->hosts[e->to].side;
    sim_note(s, heard ? "deliver" : "lose", e->from, e->to, e->bytes, e->len);
    if (!heard) {
        s->lost++;
        return;
    }
    s->delivered++;
    if (ops->message) ops->message(self, s, e->to, e->from, e->bytes, e->len);
}

static inline bool sim_run(struct sim *s, uint64_t until_ms, bool (*finished)(void *self), void *self)
{
    if (finished && finished(self)) return true;
    while (s->event_cnt && s->events[0].ms <= until_ms) {
        struct sim_event e = sim_event_take(s);
        s->now_ms = e.ms;
        if (e.what == SIM_ACT)
            e.action.act(e.action.self);
        else
            sim_deliver(s, &e);
        free(e.bytes);
        if (finished && finished(self)) return true;
    }
    if (s->now_ms < until_ms && until_ms != UINT64_MAX) s->now_ms = until_ms;
    return false;
}

#endif
