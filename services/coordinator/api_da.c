/* api_da.c: the DA layers: the primary, and what stands in for it. */
#include "services/coordinator/api.h"

#include "adapters/celestia/base64.h"
#include "log/json_value.h"

#include <stdlib.h>

enum { STEP_MS = 20, POST_MS = 30000, PENDING_MAX = 256 };

static void put_fallback(const struct api *a, struct dsdn_text *t)
{
    const struct coordinator_api *o = a->c->options->api;
    api_put_bool(t, "enabled", o->fallback);
    api_put_text(t, "type", o->fallback_type);
    api_put_bool(t, "configured", a->c->outage.fallback.cnt != 0);
}

static void put_layers(const struct api *a, struct dsdn_text *t)
{
    dsdn_text_key(t, "layers");
    fallback_write(&a->c->outage.fallback, t);
}

static const char *status_name(const struct api *a)
{
    return dsdn_primary_status_name(a->c->outage.rules.monitor.status);
}

void api_da_metrics(void *self, struct dsdn_request *r)
{
    struct api *a = self;
    struct dsdn_submitter_spent spent = backfill_total_spent(a->c);
    struct dsdn_text t;
    api_begin(a, &t);
    api_put(&t, "submissions", spent.submissions);
    api_put(&t, "blob_bytes", spent.bytes);
    api_put(&t, "utia", spent.utia);
    api_details(&t);
    dsdn_text_key(&t, "primary");
    dsdn_da_write(a->c->da, &t);
    api_end(a, r, 200, &t);
}

void api_da_routing(void *self, struct dsdn_request *r)
{
    struct api *a = self;
    struct dsdn_text t;
    api_begin(a, &t);
    bool away = outage_routes(&a->c->outage);
    api_put_text(&t, "layer", dsdn_batch_route_name(dsdn_monitor_route(&a->c->outage.rules.monitor)));
    api_put_text(&t, "reason",
                 !a->c->outage.fallback.cnt ? "no fallback layer is configured"
                 : away                     ? "the primary is away, or lacks batches yet"
                                            : "the primary works");
    api_details(&t);
    api_put_text(&t, "primary", a->c->da->name);
    api_put_bool(&t, "healthy", !a->c->health.code);
    api_put_text(&t, "trouble", a->c->health.code ? a->c->health.message : NULL);
    api_end(a, r, 200, &t);
}

/* ---- a blob of somebody's ---- */

struct posting {
    struct api *a;
    struct dsdn_submitter *submitter;
    uint8_t ns[DSDN_NAMESPACE_LEN];
    uint64_t begun_ms;
};

static void on_gone(struct dsdn_request *r)
{
    struct posting *p = r->state;
    dsdn_submitter_free(p->submitter);
    free(p);
}

/* The node names the height as soon as the blob is in a block. */
static void go_on(struct dsdn_request *r)
{
    struct posting *p = r->state;
    struct dsdn_error why = DSDN_ERROR_INIT;
    char commitment[DSDN_BASE64_LEN(32) + 1] = "";
    struct dsdn_text t;
    int rc = dsdn_submitter_run(p->submitter, p->a->c->health.head, 0, &why);
    const struct dsdn_submit *state = dsdn_submitter_state(p->submitter);
    if (!rc && !state->returned && state->phase != DSDN_SUBMIT_FAILED &&
        coordinator_ticks() - p->begun_ms < POST_MS) {
        dsdn_request_after(r, STEP_MS, go_on);
        return;
    }
    if (rc || !state->returned) {
        api_refuse(r, API_UNAVAILABLE, rc ? why.message : state->error.message);
        return;
    }
    dsdn_base64_encode(state->commitments[0], 32, commitment);
    api_begin(p->a, &t);
    api_put(&t, "height", state->returned);
    api_put_text(&t, "commitment", commitment);
    api_details(&t);
    api_put_text(&t, "layer", "primary");
    dsdn_text_key(&t, "namespace");
    dsdn_text_hex(&t, p->ns, sizeof p->ns);
    api_end(p->a, r, 200, &t);
}

/* In a namespace beside that of the log, which nobody who follows the log has to read. */
static void post(struct api *a, struct dsdn_request *r, const uint8_t *bytes, size_t len)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_view blob = {bytes, len};
    struct posting *p = calloc(1, sizeof *p);
    if (!p) {
        api_refuse(r, API_UNAVAILABLE, "no memory");
        return;
    }
    p->a = a;
    p->begun_ms = coordinator_ticks();
    memcpy(p->ns, a->c->genesis.event.da_namespace, sizeof p->ns);
    p->ns[sizeof p->ns - 1] ^= 1;
    struct dsdn_submitter_options options = {.post.ns = p->ns};
    r->state = p;
    r->gone = on_gone;
    int rc = dsdn_submitter_new(a->c->da, &options, &p->submitter, &why);
    if (!rc) rc = dsdn_submitter_post(p->submitter, &blob, 1, &why);
    if (rc)
        api_refuse(r, API_UNAVAILABLE, why.message);
    else
        go_on(r);
}

/* On a real network whoever could reach this address would spend the money of the node. */
void api_da_post(void *self, struct dsdn_request *r)
{
    struct api *a = self;
    struct dsdn_json_document document;
    size_t len = 0;
    if (!a->mock) {
        api_refuse(r, API_NOT_MOCK, "a blob costs money: post it with a node of your own (blob.Submit)");
        return;
    }
    if (!r->body_len || dsdn_json_load(&document, r->body, r->body_len, NULL)) {
        api_refuse(r, API_MALFORMED, NULL);
        return;
    }
    const json_t *data = json_object_get(document.root, "data");
    const char *text = json_string_value(data);
    uint8_t *bytes = text ? malloc(DSDN_BASE64_BYTES_MAX(json_string_length(data)) + 1) : NULL;
    if (bytes && dsdn_base64_decode(text, json_string_length(data), bytes, &len) && len)
        post(a, r, bytes, len);
    else
        api_refuse(r, API_MALFORMED, "data: base64");
    free(bytes);
    dsdn_json_unload(&document);
}

void api_fallback_status(void *self, struct dsdn_request *r)
{
    struct api *a = self;
    const struct coordinator_api *o = a->c->options->api;
    const struct outage *outage = &a->c->outage;
    uint64_t now = coordinator_ticks(), worked = a->c->health.head_ms ? a->c->health.head_ms : a->c->health.begun_ms;
    struct dsdn_text t;
    api_begin(a, &t);
    api_put_text(&t, "status", status_name(a));
    put_fallback(a, &t);
    api_put_bool(&t, "fallback_active", outage_routes(outage));
    if (a->c->caught_up)
        api_put(&t, "pending", outage_pending(a->c));
    else
        api_put_text(&t, "pending", NULL); /* certified batches may not be applied again yet */
    api_details(&t);
    api_put_text(&t, "reason", a->c->health.code ? a->c->health.message : NULL);
    api_put(&t, "celestia_last_blob_height", a->c->health.head);
    api_put(&t, "celestia_last_success", coordinator_now() - (now - worked)); /* Unix time in ms */
    api_put(&t, "celestia_latency_ms", a->c->health.interval_ms);             /* between blocks */
    api_put(&t, "since_ms", now - outage->rules.monitor.since_ms);
    api_put_text(&t, "quorum_validators", o->quorum_validators); /* what was asked for */
    api_put(&t, "quorum_threshold", fallback_quorum_percent(&outage->fallback));
    api_put_text(&t, "emergency_da_url", o->emergency_url);
    if (!outage->fallback.cnt) {
        api_put_text(&t, "message_id", "tidak ada lapisan cadangan yang dikonfigurasi");
        api_put_text(&t, "message_en", "no fallback layer is configured");
    }
    dsdn_text_key(&t, "markers");
    markers_write(a->c, &t);
    dsdn_text_key(&t, "drill");
    drills_write(a->c, &t);
    put_layers(a, &t);
    api_end(a, r, 200, &t);
}

/* The tag says which layer vouches for the batch. */
static void put_pending(const struct api *a, struct dsdn_text *t, uint64_t sequence)
{
    struct dsdn_store *store = dsdn_follow_store(a->c->follow);
    enum dsdn_finality finality = dsdn_sequencer_finality(dsdn_follow_sequencer(a->c->follow), sequence);
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    uint8_t hash[32];
    dsdn_text_open(t, '{');
    api_put(t, "original_sequence", sequence);
    if (!dsdn_store_read(store, sequence, &buffer, &record, NULL)) {
        dsdn_batch_hash(record.batch, hash);
        api_put_hex(t, "hash", hash);
        api_put(t, "bytes", record.len);
    }
    api_put_text(t, "source", finality == DSDN_FINALITY_EMERGENCY ? "emergency" : "quorum");
    api_put_text(t, "tag", finality == DSDN_FINALITY_EMERGENCY ? "emergency_pending" : "pending_reconcile");
    dsdn_text_close(t, '}');
    dsdn_buffer_free(&buffer);
}

void api_fallback_pending(void *self, struct dsdn_request *r)
{
    struct api *a = self;
    struct dsdn_follow_status log;
    struct dsdn_text t;
    if (!api_ready(a, r)) return;
    dsdn_follow_status(a->c->follow, &log);
    api_begin(a, &t);
    api_put(&t, "pending", outage_pending(a->c));
    put_fallback(a, &t);
    api_details(&t);
    dsdn_text_key(&t, "blobs");
    dsdn_text_open(&t, '[');
    for (uint64_t i = log.included; i < log.next && i < log.included + PENDING_MAX; i++) put_pending(a, &t, i);
    dsdn_text_close(&t, ']');
    api_end(a, r, 200, &t);
}

/* What was looked at, in both languages. */
static void put_looked(struct dsdn_text *t, const char *id, const char *en)
{
    api_put_text(t, "message_id", id);
    api_put_text(t, "message_en", en);
}

static void put_why_brought(const struct api *a, struct dsdn_text *t)
{
    if (!outage_pending(a->c))
        put_looked(t, "semua batch log ini sudah ada di lapisan utama: tidak ada yang perlu dikirim",
                   "the primary has every batch of this log: there is nothing to bring");
    else if (outage_routes(&a->c->outage))
        put_looked(t, "lapisan utama tidak bekerja: batch yang tertunda dikirim setelah ia kembali",
                   "the primary is away: the batches that are pending go to it when it is back");
    else
        put_looked(t, "batch yang tertunda sedang dikirim ke lapisan utama", "the batches that are pending are on their way to the primary");
}

/* They go to the primary by themselves as soon as it takes them; this ends the pause after a failure. */
void api_fallback_reconcile(void *self, struct dsdn_request *r)
{
    struct api *a = self;
    const struct coordinator_api *o = a->c->options->api;
    struct outage *outage = &a->c->outage;
    struct dsdn_text t;
    if (!api_ready(a, r)) return;
    outage->rules.again_ms = 0;
    api_begin(a, &t);
    api_put(&t, "reconciled", outage->rules.reconciled);
    api_put(&t, "pending", outage_pending(a->c));
    put_fallback(a, &t);
    api_details(&t);
    put_why_brought(a, &t);
    api_put(&t, "failed", outage->rules.given_up);
    api_put(&t, "last_reconcile", outage->reconciled_ms);
    api_put(&t, "batch_size", o->reconcile_batch);
    api_put(&t, "max_retries", o->reconcile_retries);
    api_put(&t, "retry_delay_ms", o->reconcile_delay_ms);
    api_put_bool(&t, "parallel", o->reconcile_parallel);
    api_end(a, r, 200, &t);
}

static void put_compared(const struct fallback *f, struct dsdn_text *t)
{
    if (f->compared)
        put_looked(t, "batch terbaru setiap anggota lapisan cadangan dibandingkan dengan log ini",
                   "the newest batch of each member of the fallback layers was compared with this log");
    else if (f->cnt)
        put_looked(t, "belum ada yang dibandingkan: belum ada anggota lapisan cadangan yang mengirim batch",
                   "nothing was compared yet: no member of a fallback layer has sent a batch that this log has, too");
    else
        put_looked(t, "tidak ada yang dibandingkan: tidak ada lapisan cadangan yang dikonfigurasi",
                   "nothing was compared: no fallback layer is configured");
}

/* One log, whichever layer a batch came by: members are compared with it all the time, and two certificates for one
 * sequence would be evidence. */
void api_fallback_consistency(void *self, struct dsdn_request *r)
{
    struct api *a = self;
    const struct fallback *f = &a->c->outage.fallback;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_roots roots;
    struct dsdn_text t;
    if (!api_ready(a, r)) return;
    if (dsdn_engine_root(dsdn_follow_engine(a->c->follow), 1, &roots, &why)) {
        api_refuse(r, API_UNAVAILABLE, why.message);
        return;
    }
    api_begin(a, &t);
    api_put(&t, "layers", 1 + f->cnt);
    if (f->compared)
        api_put_bool(&t, "consistent", !f->differ);
    else
        api_put_text(&t, "consistent", NULL); /* nobody knows */
    put_fallback(a, &t);
    api_details(&t);
    put_compared(f, &t);
    api_put_hex(&t, "state_root", roots.state);
    api_put(&t, "compared", f->compared);
    api_put(&t, "differ", f->differ);
    dsdn_text_key(&t, "differ_at"); /* a batch, where `dsdn-replay diff` goes on; null: they are the same */
    if (f->differ)
        dsdn_text_u64(&t, f->differ_at);
    else
        dsdn_text_null(&t);
    put_layers(a, &t);
    api_end(a, r, 200, &t);
}
