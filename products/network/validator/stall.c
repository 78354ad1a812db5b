#include "products/network/validator/stall.h"

#include "log/json_value.h"
#include "roles/amount.h"
#include "sinks/validator/report.h"
#include "statemachine/clock.h"

#include <stdio.h>

enum {
    QUIET_MS = 30000,    /* without a batch, before anything is asked */
    PATIENCE_MS = 45000, /* for a batch, once work is known to wait */
    USUAL_IDLE_MS = 60000, /* the default of a coordinator's --idle */
    ASK_MS = 5000,
    STATUS_MAX = 1 << 20
};

/* Measured in block time, so that neither the local clock nor an outage of the DA layer counts. */
static uint64_t silence_ms(const struct host *h)
{
    return dsdn_capped_sub(h->log.newest.time_ms, dsdn_head(host_state(h))->time_ms);
}

/* From protocol 3 on, even an idle sequencer publishes twice in each step of the clock. */
static uint64_t step_ms(const struct host *h)
{
    return dsdn_state_v3(host_state(h)) ? (uint64_t)DSDN_SETTING(host_state(h), clock_step_ms) : UINT64_MAX;
}

void stall_close(struct stall *s, struct host *h)
{
    if (s->call) dsdn_http_end_call(h->post.coordinators.http, s->call);
    s->call = NULL;
}

static void ask_coordinator(struct stall *s, const struct coordinators *c)
{
    char url[COORDINATOR_URL_CAP + sizeof "/status"];
    (void)snprintf(url, sizeof url, "%s/status", c->urls[s->coordinator % c->cnt]);
    const struct dsdn_http_request request = {.url = url, .answer_max = STATUS_MAX, .timeout_ms = ASK_MS, .get = true};
    if (dsdn_http_start(c->http, &request, &s->call, NULL)) s->call = NULL;
}

static void take_status(struct stall *s, const struct dsdn_http_answer *answer)
{
    struct dsdn_json_document status;
    int64_t waiting;
    s->found_none = true;
    if (answer->end != DSDN_HTTP_ANSWERED || dsdn_json_load(&status, answer->body.bytes, answer->body.len, NULL)) return;
    s->found_none = !json_is_true(json_object_get(status.root, "ready"));
    s->pool_waits = dsdn_json_integer(json_object_get(json_object_get(status.root, "pool"), "waiting"), 1, INT64_MAX, &waiting);
    dsdn_json_unload(&status);
}

static const char *waiting_work(const struct stall *s, const struct host *h, const uint8_t validator[32])
{
    struct dsdn_report_due due;
    if (s->pool_waits) return "transactions wait at a coordinator";
    if (s->found_none) return "no coordinator is ready";
    return dsdn_report_due(host_state(h), validator, h->log.newest.time_ms, &due) ? "this validator's report is due" : NULL;
}

void stall_turn(struct stall *s, struct host *h, const uint8_t validator[32], uint64_t now_ms)
{
    struct dsdn_http_answer answer;
    if (s->sequence != h->log.next) {
        stall_close(s, h);
        *s = (struct stall){.idle_ms = s->idle_ms, .sequence = h->log.next};
        if (h->pace.interval_ms > s->idle_ms && h->pace.interval_ms <= step_ms(h)) s->idle_ms = h->pace.interval_ms;
    }
    if (!h->has_state || silence_ms(h) < QUIET_MS) return;
    if (s->call && dsdn_http_done(s->call, &answer)) {
        take_status(s, &answer);
        s->coordinator += s->found_none;
        stall_close(s, h);
    }
    if (!s->call && h->post.coordinators.cnt && now_ms >= s->ask_ms) {
        s->ask_ms = now_ms + ASK_MS;
        ask_coordinator(s, &h->post.coordinators);
    }
    /* On Avail the newest readable block is over a minute old, and no batch for new work can be in the next ones. */
    const uint64_t time_ms = clock_time() > h->log.newest.time_ms ? clock_time() : h->log.newest.time_ms;
    if (!s->work || s->work_ms > time_ms) s->work_ms = time_ms; /* a clock that was ahead must not delay the alarm */
    s->work = waiting_work(s, h, validator);
}

/* A validator that has only peers cannot ask, and goes by the pauses that it has seen. */
static bool idle_batch_is_overdue(const struct stall *s, const struct host *h)
{
    uint64_t usual_ms = (s->idle_ms > USUAL_IDLE_MS ? s->idle_ms : USUAL_IDLE_MS) + PATIENCE_MS;
    return dsdn_capped_sub(silence_ms(h), PATIENCE_MS) > (h->post.coordinators.cnt ? step_ms(h) : usual_ms);
}

void stall_health(const struct stall *s, const struct host *h, struct health *health)
{
    bool work_waits = s->work && s->sequence == h->log.next && h->log.newest.time_ms >= s->work_ms + PATIENCE_MS;
    if (!work_waits && !idle_batch_is_overdue(s, h)) return;
    health_because(health, "LOG_STALLED",
                   "run `dsdn-coordinator ready` beside each coordinator, and start those that are down. If too many are lost for good, "
                   "use `dsdn-validator takeover` (docs/reference/key-replacement.md)",
                   "the log has stopped before batch %llu although the DA layer works, and %s", (unsigned long long)h->log.next,
                   work_waits ? s->work : "even an idle sequencer would have published");
}
