/* nats.c: when the publisher runs, what follows from its failures, and its health. */
#include "services/mirror/private.h"

#include "net/backoff.h"

enum { PAUSE_LEAST_MS = 250, PAUSE_MOST_MS = 30000, STALE_MS = 10000 };

int mirror_nats_open(struct mirror *m, struct dsdn_error *error)
{
    const struct mirror_options *o = m->options;
    struct publisher *p = &m->nats.publisher;
    p->stream.options = o->nats;
    p->unsettled = o->unsettled;
    p->path = o->log ? o->log : m->dir;
    p->other = o->log && m->has_database ? &m->feed : NULL;
    p->stopped = &m->stopped;
    return nats_stream_check(&o->nats, error);
}

static void step(void *self)
{
    struct mirror_nats *n = &((struct mirror *)self)->nats;
    n->failed.code = publisher_step(&n->publisher, &n->failed);
    if (n->failed.code) publisher_disconnect(&n->publisher);
}

/* A failure after progress is retried at once: a new connection cures it or finds the cause. */
static int recover(struct mirror *m, bool worked, struct dsdn_error *error)
{
    struct mirror_nats *n = &m->nats;
    const struct dsdn_error *why = &n->failed;
    const char *advice = why->code == DSDN_E_NO_SPACE ? MIRROR_NO_ROOM : n->publisher.stream.advice;
    if (why->code == DSDN_E_INTERRUPTED) return DSDN_OK;
    if (why->code == DSDN_E_ROLLED_BACK && !advice && ++n->forks < FORKS_MOST) return DSDN_OK;
    if (!advice) return *error = *why, why->code;
    if (worked && why->code != DSDN_E_NO_SPACE) {
        dsdn_line(&m->host.lines, DSDN_INFO, "nats", "reconnecting: %s", why->message);
        return DSDN_OK;
    }
    if (m->options->once && why->code != DSDN_E_LOCKED) return dsdn_fail(error, why->code, "%.250s. To do: %s", why->message, advice);
    n->pause_ms = backoff_next(n->pause_ms, PAUSE_LEAST_MS, PAUSE_MOST_MS);
    n->retry_ms = clock_ticks() + n->pause_ms;
    dsdn_trouble_on(&m->host.lines, &n->trouble, "nats", why->message, advice);
    return DSDN_OK;
}

int mirror_nats_tick(struct mirror *m, struct dsdn_error *error)
{
    struct mirror_nats *n = &m->nats;
    struct publisher *p = &n->publisher;
    struct host *h = &m->host;
    if (n->generation != h->generation) publisher_disconnect(p);
    n->generation = h->generation;
    if (!m->options->log) {
        if (!mirror_has_read(m)) return DSDN_OK;
        p->store = dsdn_follow_store(h->follower.follow);
        p->settled = h->log.settled;
        n->end = p->unsettled ? h->log.next : h->log.settled;
    }
    uint64_t now = clock_ticks();
    bool more = !p->caught_up || (!m->options->log && n->shown.next < n->end && n->shown.next < h->log.durable);
    if (now < n->retry_ms || (!more && now - n->stepped_ms < m->options->host.poll_ms)) return DSDN_OK;
    bool worked = p->begun, warned = p->none_settled;
    n->stepped_ms = now;
    n->failed = (struct dsdn_error)DSDN_ERROR_INIT;
    n->calling = true;
    host_call(h, step);
    n->calling = false;
    if (p->counts.rollbacks != n->shown.rollbacks)
        dsdn_line(&h->lines, DSDN_WARN, "nats", "the stream was on another branch; sent a rollback");
    if (p->lost)
        dsdn_line(&h->lines, DSDN_WARN, "nats", "the stream has lost %llu stored messages; what the log still holds is published again",
                  (unsigned long long)p->lost);
    p->lost = 0;
    if (p->none_settled && !warned)
        dsdn_line(&h->lines, DSDN_WARN, "nats", "%s records no settled batch; until it does, batches are published only with --unsettled", p->path);
    if (p->caught_up && !n->announced && (m->options->log || p->counts.next >= n->end)) {
        dsdn_line(&h->lines, DSDN_INFO, "nats", "the stream %s is up to date; its next batch is %llu (messages sent: %llu)",
                  m->options->nats.name, (unsigned long long)p->counts.next, (unsigned long long)p->counts.messages);
        n->announced = true;
    }
    n->shown = p->counts;
    n->begun = p->begun;
    n->caught_up = p->caught_up;
    if (n->failed.code) return recover(m, worked, error);
    dsdn_trouble_off(&h->lines, &n->trouble, "nats");
    n->pause_ms = n->forks = 0;
    if (m->options->log && !m->has_database) h->log.next = n->shown.next;
    return DSDN_OK;
}

bool mirror_nats_done(const struct mirror *m)
{
    return m->nats.caught_up && m->nats.shown.next >= m->nats.end;
}

void mirror_nats_health(const struct mirror *m, struct health *h)
{
    const struct mirror_nats *n = &m->nats;
    uint64_t age_ms = clock_ticks() - n->stepped_ms;
    if (n->trouble.on)
        health_because(h, "NATS", n->trouble.advice, "%s", n->trouble.message);
    else if (!n->caught_up)
        health_because(h, "CATCHING_UP", "wait", "the stream is at batch %llu", (unsigned long long)n->shown.next);
    else if (n->calling && age_ms > STALE_MS)
        health_because(h, "CATCHING_UP", "wait; if this persists, check the disk and the NATS server",
                       "publishing has been busy with one step for %llu s", (unsigned long long)(age_ms / 1000));
}

uint32_t mirror_nats_figures(const struct mirror *m, struct figure *out)
{
    const struct publisher_counts *c = &m->nats.shown;
    const struct figure all[] = {{"stream", "next", "batches below this number are in the NATS stream", false, c->next},
                                 {"stream", "time_ms", "timestamp of the newest batch in the stream", false, c->time_ms},
                                 {"stream", "messages", "messages sent, including refused ones", true, c->messages},
                                 {"stream", "omitted", "messages sent without their contents, which were too large", true, c->omitted},
                                 {"stream", "rollbacks", "rollback messages sent", true, c->rollbacks},
                                 {"stream", "connections", "times that the stream was opened", true, c->connections}};
    memcpy(out, all, sizeof all);
    return sizeof all / sizeof *all;
}
