#include "services/sequencer/serve.h"

#include "adapters/p2p/soft.h"
#include "log/text/paths.h"
#include "services/sequencer/sequencer.h"
#include "statemachine/final.h"
#include "statemachine/references.h"
#include "views/event.h"

#include <stdlib.h>

/* A publisher that is not at work yet says nothing about its key; the log does. */
enum dsdn_publisher_state serve_publisher_state(const struct sequencer *seq)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(dsdn_follow_engine(seq->follow)));
    struct dsdn_publisher_status publisher;
    dsdn_publisher_status(seq->publisher, &publisher);
    bool waits = publisher.state == DSDN_PUBLISHER_CATCHING_UP || publisher.state == DSDN_PUBLISHER_FRESH_LOCK;
    bool named = dsdn_equal32(seq->key.public_key, head->authority) || dsdn_equal32(seq->key.public_key, head->next_authority);
    if (seq->hooks.may_sign) named = seq->hooks.may_sign(seq);
    return waits && !named ? DSDN_PUBLISHER_NO_AUTHORITY : publisher.state;
}

/* Transactions are accepted while Celestia is unavailable, and published later; but not if nobody will publish them. */
bool serve_takes_bundles(const struct sequencer *seq)
{
    enum dsdn_publisher_state state = serve_publisher_state(seq);
    return state == DSDN_PUBLISHER_NO_AUTHORITY ? sequencer_forwards(seq) : state != DSDN_PUBLISHER_HALTED;
}

void serve_bundles(void *self, struct dsdn_request *r)
{
    struct sequencer *seq = self;
    enum dsdn_publisher_state state = serve_publisher_state(seq);
    if (!serve_takes_bundles(seq))
        dsdn_answer_error(r, 503, dsdn_publisher_state_name(state), dsdn_publisher_state_text(state));
    else
        intake_request(&seq->serve.queue, r);
}

void serve_json(struct dsdn_request *r, unsigned status, struct dsdn_text *t)
{
    dsdn_text_line(t);
    dsdn_answer_text(r, status, "application/json", t);
}

void serve_health(void *self, struct dsdn_request *r)
{
    const struct sequencer *seq = self;
    struct dsdn_text t;
    dsdn_text_init(&t, 65536, 0);
    dsdn_text_open(&t, '{');
    dsdn_text_key(&t, "alive");
    dsdn_text_bool(&t, true);
    if (seq->hooks.add_to_probe) seq->hooks.add_to_probe(seq, &t, true);
    dsdn_text_close(&t, '}');
    serve_json(r, 200, &t);
}

void serve_ready(void *self, struct dsdn_request *r)
{
    const struct sequencer *seq = self;
    const struct health *h = &seq->host.health;
    struct dsdn_text t;
    dsdn_text_init(&t, 65536, 0);
    dsdn_text_open(&t, '{');
    health_write(h, clock_ticks(), &t);
    if (seq->hooks.add_to_probe) seq->hooks.add_to_probe(seq, &t, !h->code);
    dsdn_text_close(&t, '}');
    serve_json(r, h->code ? 503 : 200, &t);
}

void serve_metrics(void *self, struct dsdn_request *r)
{
    const struct sequencer *seq = self;
    struct dsdn_text t;
    dsdn_text_init(&t, 4 << 20, 0);
    seq->hooks.metrics(seq, &t);
    dsdn_answer_text(r, 200, PAGE_METRICS_TYPE, &t);
}

void serve_status(void *self, struct dsdn_request *r)
{
    const struct sequencer *seq = self;
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 20, 0);
    seq->hooks.status(seq, &t);
    serve_json(r, 200, &t);
}

void serve_nonce(void *self, struct dsdn_request *r)
{
    const struct sequencer *seq = self;
    const struct dsdn_state *state = host_state(self);
    uint32_t row = dsdn_sys_nonce_find(state, r->values[0].id);
    const uint64_t nonce = row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(state, row)->highest;
    const uint64_t pooled = seq->hooks.pending_nonce ? seq->hooks.pending_nonce(seq, r->values[0].id) : 0;
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 10, 0);
    dsdn_text_format(&t, "{\"nonce\":%llu", (unsigned long long)nonce);
    if (pooled > nonce) dsdn_text_format(&t, ",\"pending\":%llu", (unsigned long long)pooled);
    dsdn_text_put(&t, "}\n", 2);
    dsdn_answer_text(r, 200, "application/json", &t);
}

void serve_write_rejection(const struct sequencer *seq, struct dsdn_text *t, uint32_t event, dsdn_outcome outcome)
{
    const struct dsdn_catalogue *catalogue = dsdn_engine_catalogue(dsdn_follow_engine(seq->follow));
    const uint16_t code = DSDN_OUTCOME_CODE(outcome);
    dsdn_text_member_u64(t, "event", event);
    dsdn_text_member_string(t, "code", code ? dsdn_code_name(catalogue, code) : dsdn_outcome_name(DSDN_OUTCOME_NUMBER(outcome)));
    dsdn_text_member_string(t, "message", event_meaning(catalogue, outcome));
}

void serve_reference(void *self, struct dsdn_request *r)
{
    const struct sequencer *seq = self;
    struct dsdn_reference_use use;
    struct dsdn_text t;
    if (!dsdn_reference_use_of(host_state(self), r->values[0].id, r->values[1].id, &use)) {
        dsdn_answer_error(r, 404, "NOT_FOUND",
                          dsdn_references_remembered(host_state(self)) ? "no transaction in the log has used this reference so far"
                                                                       : "this log does not remember references yet");
        return;
    }
    dsdn_text_init(&t, 65536, 0);
    dsdn_text_open(&t, '{');
    dsdn_text_member_string(&t, "state", use.sequence < dsdn_follow_final(seq->follow) ? "final" : "included");
    dsdn_text_member_u64(&t, "sequence", use.sequence);
    dsdn_text_member_u64(&t, "bundle", use.bundle);
    dsdn_text_member_u64(&t, "rejected_events", use.rejected_cnt);
    if (use.rejected_cnt) serve_write_rejection(seq, &t, use.first_rejected, use.outcome);
    dsdn_text_member_hex(&t, "digest", use.digest, sizeof use.digest);
    dsdn_text_close(&t, '}');
    serve_json(r, 200, &t);
}

void serve_events(void *self, struct dsdn_request *r)
{
    struct sequencer *seq = self;
    dsdn_feed_join(&seq->serve.lines, r);
}

static void on_line(void *self, const char *line, size_t len)
{
    char *shown = malloc(len + 1);
    if (!shown) return;
    without_paths(shown, len + 1, line);
    dsdn_feed_tell(self, "line", shown, strlen(shown));
    free(shown);
}

/* ---- the dashboard ---- */

void serve_dashboard(void *self, struct dsdn_request *r)
{
    const struct sequencer *seq = self;
    dashboard_answer(seq->serve.dashboard, r);
}

static void on_live(void *self, struct dashboard_live *l)
{
    const struct sequencer *seq = self;
    const struct health *health = &seq->host.health;
    struct dsdn_follow_status status;
    dsdn_follow_status(seq->follow, &status);
    l->settled = status.settled;
    if (status.complete != DSDN_HEIGHT_NONE) l->height = status.complete;
    if (health->head) {
        l->head = health->head;
        l->head_age_ms = clock_ticks() - health->head_ms;
    }
    if (health->code) l->trouble = health->message;
    if (!seq->host.p2p) return;
    l->soft = l->soft_transactions = 0;
    for (const struct soft_batch *b; (b = soft_at(seq->host.p2p->soft, (uint32_t)l->soft)); l->soft++) l->soft_transactions += b->transactions;
}

static int open_dashboard(struct sequencer *seq, struct dsdn_error *error)
{
    seq->serve.log.path = seq->follow_dir;
    struct dashboard_options options = {.loop = &seq->host.loop.uv,
                                        .network = seq->genesis.event.network_id,
                                        .log = directory_log(&seq->serve.log),
                                        .live = on_live,
                                        .nodes = seq->hooks.nodes,
                                        .margins = seq->hooks.margins,
                                        .self = seq};
    return dashboard_open(&options, &seq->serve.dashboard, error);
}

/* ---- the server ---- */

int serve_open(struct sequencer *seq, const char *option, const struct dsdn_route *routes, struct dsdn_error *error)
{
    struct serve *s = &seq->serve;
    s->lines.behind_max = SERVE_EVENTS_BYTES;
    int rc = open_dashboard(seq, error);
    if (!rc) rc = host_listen(&seq->host, option, seq->options->listen, routes, seq->options->proxy, error);
    if (rc) return rc;
    seq->host.lines.self = &s->lines;
    seq->host.lines.also = on_line;
    return DSDN_OK;
}

void serve_close(struct sequencer *seq)
{
    seq->host.lines.also = NULL;
    dashboard_close(seq->serve.dashboard);
}
