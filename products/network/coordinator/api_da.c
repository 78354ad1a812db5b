/* api_da.c: the DA layers: the primary, and what stands in for it. */
#include "products/network/coordinator/api.h"

#include "log/text/paths.h"

static void put_fallback(const struct api *a, struct dsdn_text *t)
{
    const struct coordinator_api *o = a->c->seq.options->api;
    const struct fallback *f = &a->c->seq.host.follower.fallback;
    api_put_bool(t, "enabled", o->fallback || f->cnt);
    api_put_text(t, "type", !f->cnt ? o->fallback_type : fallback_quorum(f) ? "quorum" : "emergency");
    api_put_bool(t, "configured", f->cnt != 0);
}

static void put_layers(const struct api *a, struct dsdn_text *t)
{
    dsdn_text_key(t, "layers");
    fallback_write(&a->c->seq.host.follower.fallback, t);
}

static const char *status_name(const struct api *a)
{
    return dsdn_primary_status_name(a->c->seq.outage.rules.monitor.status);
}

static void put_last(struct dsdn_text *t, const char *key, uint64_t cnt)
{
    if (cnt)
        api_put(t, key, cnt - 1);
    else
        api_put_text(t, key, NULL);
}

void api_da_metrics(void *self, struct dsdn_request *r)
{
    struct api *a = api_of(self);
    struct dsdn_submitter_spent spent = backfill_total_spent(&a->c->seq);
    struct dsdn_text t;
    api_begin(a, &t);
    api_put(&t, "submissions", spent.submissions);
    api_put(&t, "blob_bytes", spent.bytes);
    api_put(&t, "utia", spent.utia);
    put_last(&t, "last_sequence", dsdn_head(api_state(a))->sequence);
    put_last(&t, "last_ordinal", dsdn_head(api_state(a))->event_count);
    api_details(&t);
    dsdn_text_key(&t, "primary");
    dsdn_da_write(a->c->seq.da, &t);
    put_layers(a, &t);
    api_end(a, r, 200, &t);
}

void api_da_routing(void *self, struct dsdn_request *r)
{
    struct api *a = api_of(self);
    struct dsdn_text t;
    api_begin(a, &t);
    bool away = outage_routes(&a->c->seq.outage);
    api_put_text(&t, "layer", dsdn_batch_route_name(outage_route(&a->c->seq)));
    api_put_text(&t, "reason",
                 !a->c->seq.host.follower.fallback.cnt ? "no fallback layer is configured"
                 : outage_is_manual(&a->c->seq)   ? "fallback was entered manually"
                 : away                     ? "Celestia is unavailable, or does not have all batches yet"
                                            : "Celestia is available");
    api_details(&t);
    api_put_text(&t, "primary", a->c->seq.da->name);
    api_put_bool(&t, "healthy", !a->c->seq.host.health.code);
    api_put_text(&t, "trouble", a->c->seq.host.health.code ? WITHOUT_PATHS(a->c->seq.host.health.message) : NULL);
    api_end(a, r, 200, &t);
}

/* The values in effect, under the names of their options. */
static void put_settings(const struct dsdn_outage *o, struct dsdn_text *t)
{
    dsdn_text_key(t, "settings");
    dsdn_text_open(t, '{');
    api_put(t, "warning_latency_ms", o->monitor.options.warning_ms);
    api_put(t, "fallback_trigger_secs", o->monitor.options.fallback_ms / 1000);
    api_put(t, "emergency_trigger_secs", o->monitor.options.emergency_ms / 1000);
    api_put(t, "health_check_interval_ms", o->monitor.options.look_ms);
    api_put(t, "reconcile_batch_size", o->options.batches);
    dsdn_text_close(t, '}');
}

void api_fallback_status(void *self, struct dsdn_request *r)
{
    struct api *a = api_of(self);
    const struct coordinator_api *o = a->c->seq.options->api;
    const struct outage *outage = &a->c->seq.outage;
    const struct fallback *layers = &a->c->seq.host.follower.fallback;
    uint64_t now = clock_ticks(), worked = a->c->seq.host.health.head_ms ? a->c->seq.host.health.head_ms : a->c->seq.host.health.begun_ms;
    struct dsdn_text t;
    api_begin(a, &t);
    api_put_text(&t, "status", status_name(a));
    put_fallback(a, &t);
    api_put_bool(&t, "fallback_active", outage_routes(outage));
    api_put_bool(&t, "manual", outage_is_manual(&a->c->seq));
    if (a->c->seq.host.has_state)
        api_put(&t, "pending", outage_pending(&a->c->seq));
    else
        api_put_text(&t, "pending", NULL); /* certified batches may not be applied again yet */
    api_details(&t);
    api_put_text(&t, "reason", a->c->seq.host.health.code ? WITHOUT_PATHS(a->c->seq.host.health.message) : NULL);
    api_put(&t, "celestia_last_blob_height", a->c->seq.host.health.head);
    api_put(&t, "celestia_last_success", clock_time() - (now - worked)); /* Unix time in ms */
    api_put(&t, "celestia_latency_ms", a->c->seq.host.health.interval_ms);             /* between blocks */
    api_put(&t, "since_ms", now - outage->rules.monitor.since_ms);
    api_put_text(&t, "quorum_validators", o->quorum_validators); /* what was asked for */
    api_put(&t, "quorum_threshold", fallback_quorum_percent(layers));
    api_put_text(&t, "emergency_da_url", o->emergency_url);
    if (!layers->cnt) {
        api_put_text(&t, "message_id", "tidak ada lapisan cadangan yang dikonfigurasi");
        api_put_text(&t, "message_en", "no fallback layer is configured");
    }
    outage_write_pruning(outage, &t);
    put_settings(&outage->rules, &t);
    dsdn_text_key(&t, "markers");
    markers_write(a->c, &t);
    dsdn_text_key(&t, "drill");
    drills_write(a->c, &t);
    put_layers(a, &t);
    api_end(a, r, 200, &t);
}

static void set_manual(void *self, struct dsdn_request *r, bool manual)
{
    const char *refusal = outage_set_manual(&api_of(self)->c->seq, manual);
    if (refusal)
        api_refuse(r, API_NO_FALLBACK, refusal);
    else
        api_fallback_status(self, r);
}

void api_fallback_enter(void *self, struct dsdn_request *r)
{
    set_manual(self, r, true);
}

void api_fallback_leave(void *self, struct dsdn_request *r)
{
    set_manual(self, r, false);
}

/* Anybody may ask, so a batch is read only once.  The length in its position may include a certificate. NULL:
 * it cannot be read. */
static const struct api_batch *pending_batch(struct api *a, uint64_t sequence)
{
    struct dsdn_store *store = dsdn_follow_store(a->c->seq.follow);
    struct api_batch *batch = &a->pending[sequence % API_PENDING_MAX];
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_position position;
    struct dsdn_record record;
    if (dsdn_store_position(store, sequence, &position, NULL)) return NULL;
    if (dsdn_equal32(batch->hash, position.hash)) return batch;
    int rc = dsdn_store_read(store, sequence, &buffer, &record, NULL);
    dsdn_buffer_free(&buffer);
    if (rc) return NULL;
    memcpy(batch->hash, position.hash, 32);
    batch->len = record.len;
    return batch;
}

/* The tag says which layer vouches for the batch. */
static void put_pending(struct api *a, struct dsdn_text *t, uint64_t sequence)
{
    const struct api_batch *batch = pending_batch(a, sequence);
    enum dsdn_finality finality = dsdn_sequencer_finality(dsdn_follow_sequencer(a->c->seq.follow), sequence);
    dsdn_text_open(t, '{');
    api_put(t, "original_sequence", sequence);
    if (batch) {
        api_put_hex(t, "hash", batch->hash);
        api_put(t, "bytes", batch->len);
    }
    api_put_text(t, "source", finality == DSDN_FINALITY_EMERGENCY ? "emergency" : "quorum");
    api_put_text(t, "tag", finality == DSDN_FINALITY_EMERGENCY ? "emergency_pending" : "pending_reconcile");
    dsdn_text_close(t, '}');
}

void api_fallback_pending(void *self, struct dsdn_request *r)
{
    struct api *a = api_of(self);
    struct dsdn_follow_status log;
    struct dsdn_text t;
    dsdn_follow_status(a->c->seq.follow, &log);
    api_begin(a, &t);
    api_put(&t, "pending", outage_pending(&a->c->seq));
    put_fallback(a, &t);
    api_details(&t);
    dsdn_text_key(&t, "blobs");
    dsdn_text_open(&t, '[');
    for (uint64_t i = log.included; i < log.next && i < log.included + API_PENDING_MAX; i++)
        put_pending(a, &t, i);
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
    if (!outage_pending(&a->c->seq))
        put_looked(t, "semua batch log ini sudah ada di lapisan utama: tidak ada yang perlu dikirim",
                   "Celestia has every batch of this log: there is nothing to reconcile");
    else if (outage_routes(&a->c->seq.outage))
        put_looked(t, "lapisan utama tidak bekerja: batch yang tertunda dikirim setelah ia kembali",
                   "Celestia is unavailable: the pending batches will be posted when it returns");
    else
        put_looked(t, "batch yang tertunda sedang dikirim ke lapisan utama", "the pending batches are being posted to Celestia");
}

/* They go to the primary by themselves as soon as it takes them; this ends the pause after a failure. */
void api_fallback_reconcile(void *self, struct dsdn_request *r)
{
    struct api *a = api_of(self);
    const struct coordinator_api *o = a->c->seq.options->api;
    struct outage *outage = &a->c->seq.outage;
    struct dsdn_text t;
    outage->rules.again_ms = 0;
    api_begin(a, &t);
    api_put(&t, "reconciled", outage->rules.reconciled);
    api_put(&t, "pending", outage_pending(&a->c->seq));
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
                   "nothing was compared yet: no member of a fallback layer has sent a batch that is also in this log");
    else
        put_looked(t, "tidak ada yang dibandingkan: tidak ada lapisan cadangan yang dikonfigurasi",
                   "nothing was compared: no fallback layer is configured");
}

/* One log, whichever layer a batch came by: members are compared with it all the time, and two certificates for one
 * sequence would be evidence. */
void api_fallback_consistency(void *self, struct dsdn_request *r)
{
    struct api *a = api_of(self);
    const struct fallback *f = &a->c->seq.host.follower.fallback;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_roots roots;
    struct dsdn_text t;
    if (dsdn_engine_root(dsdn_follow_engine(a->c->seq.follow), 1, &roots, &why)) {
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
