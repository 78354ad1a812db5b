/* api_write.c: what is said through a route becomes a signed bundle.  On a real network the caller signs it
 * and sends it as `bundle`, hex digits; on a mock one the coordinator signs for whom the command speaks of.
 */
#include "products/network/coordinator/api.h"

#include "products/network/coordinator/scheduler.h"
#include "products/network/coordinator/words.h"
#include "log/json_value.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"
#include "sinks/publish/registration.h"

#include <stdlib.h>

enum { EVENTS_TEXT = 8 << 20, WAIT_MS = 25, WAITS = 400, REPORTS_MAX = 1024 };

/* ---- reading a request ---- */

struct body {
    struct dsdn_json_document document;
    const char *missing; /* the first member that is not as it has to be */
    const uint8_t *reporter; /* the node whose statistics the body holds; NULL: it holds none */
};

static bool body_read(struct dsdn_request *r, struct body *b)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    *b = (struct body){.missing = NULL};
    if (r->body_len && !dsdn_json_load(&b->document, r->body, r->body_len, &why) &&
        json_is_object(b->document.root))
        return true;
    if (b->document.root) dsdn_json_unload(&b->document);
    api_refuse(r, API_MALFORMED, why.code ? why.message : "the body must be a JSON object");
    return false;
}

static const char *text_of(struct body *b, const char *name)
{
    const char *text = json_string_value(json_object_get(b->document.root, name));
    if (!(text && *text) && !b->missing) b->missing = name;
    return text && *text ? text : "";
}

static uint64_t number_of(struct body *b, const char *name, int64_t least, int64_t most, int64_t otherwise)
{
    const json_t *value = json_object_get(b->document.root, name);
    int64_t number = otherwise;
    if (value || otherwise < 0)
        if (!dsdn_json_integer(value, least, most, &number) && !b->missing) b->missing = name;
    return (uint64_t)number;
}

/* Refuses a request that lacks something. */
static bool body_good(struct dsdn_request *r, struct body *b)
{
    if (b->missing) api_refuse(r, API_MALFORMED, b->missing);
    return !b->missing;
}

/* ---- answering ---- */

static void answer_written(struct api *a, struct dsdn_request *r, const struct trail_write *w)
{
    struct dsdn_text t;
    char path[80], id[65];
    dsdn_hex_encode(w->id, 32, id);
    snprintf(path, sizeof path, "/event/%s", id);
    api_begin(a, &t);
    api_put_text(&t, "event_id", id);
    api_put_text(&t, "state", "pending");
    api_details(&t);
    api_put_text(&t, "see", path);
    api_put_hex(&t, "author", w->author);
    api_put(&t, "nonce", w->nonce);
    api_end(a, r, 202, &t);
}

static void refuse_why(struct dsdn_request *r, int rc, const struct dsdn_error *why)
{
    api_refuse(r,
               rc == DSDN_E_AUTHORITY                             ? API_REFUSED
               : rc == DSDN_E_MALFORMED || rc == DSDN_E_TOO_LARGE ? API_MALFORMED
                                                                  : API_UNAVAILABLE,
               why->message);
}

/* Says events for somebody who was registered by command, and answers. */
static void say(struct api *a, struct dsdn_request *r, const struct dsdn_sign_key *key,
                const struct dsdn_sign_key *also, struct dsdn_text *events)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint8_t message[32];
    uint64_t nonce;
    dsdn_text_close(events, ']');
    int rc = mock_say(a->mock, key, also, events, &nonce, message, &why);
    dsdn_text_free(events);
    if (rc)
        refuse_why(r, rc, &why);
    else
        answer_written(a, r, trail_wrote(a->trail, key->public_key, nonce, message));
}

static void begin_events(struct dsdn_text *t)
{
    dsdn_text_init(t, EVENTS_TEXT, 0);
    dsdn_text_open(t, '[');
}

/* The message of a disk error names local paths, so it is not passed on. */
static void refuse_offer(struct dsdn_request *r, enum dsdn_pool_answer answer, const struct dsdn_error *why)
{
    if (answer == DSDN_POOL_AUTHOR_FULL || answer == DSDN_POOL_POOL_FULL || answer == DSDN_POOL_UNAVAILABLE)
        api_refuse(r, API_UNAVAILABLE, dsdn_pool_answer_text(answer));
    else
        api_refuse(r, API_REFUSED, why->message);
}

/* What the caller signed; its first event, after any FeeOffered, has to be one that belongs to the route. */
static void take_signed(struct api *a, struct dsdn_request *r, struct body *b, const char *hex, uint16_t type,
                        uint16_t other)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_bundle bundle = {.kind = 0};
    struct dsdn_frame frame = {.type = 0};
    uint8_t message[32];
    size_t len = strlen(hex) / 2, used;
    uint8_t *bytes = malloc(len + 1);
    const uint8_t *p = bytes, *e;
    if (!bytes) {
        api_refuse(r, API_UNAVAILABLE, "out of memory");
        return;
    }
    bool good = len && strlen(hex) == 2 * len && dsdn_hex_decode(hex, len, bytes) &&
                !dsdn_bundle_next(bytes, &p, bytes + len, &bundle, &why) && p == bytes + len;
    e = bundle.events;
    good = good && !dsdn_frame_next(bytes, &e, p, &frame, &why);
    if (good && e < p && frame.type == dsdn_event_table.events[dsdn_EVENT_fee_offered].type)
        good = !dsdn_frame_next(bytes, &e, p, &frame, &why);
    if (!good || (frame.type != type && frame.type != other)) {
        api_refuse(r, API_MALFORMED, why.code ? why.message : "bundle: it must contain the event that this route submits");
    } else if (b->reporter && !dsdn_equal32(b->reporter, bundle.author)) {
        api_refuse(r, API_REFUSED, "bundle: it must be signed by the node that the path names");
    } else if (!serve_takes_bundles(&a->c->seq)) {
        api_refuse(r, API_UNAVAILABLE,
                   "this coordinator cannot publish: it is not the sequencer, or it needs an upgrade");
    } else {
        enum dsdn_pool_answer answer = dsdn_pool_offer(a->c->seq.pool, dsdn_follow_engine(a->c->seq.follow),
                                                       clock_time(), bytes, len, &used, message, &why);
        if (answer == DSDN_POOL_ACCEPTED) committee_share(coordinator_members(a->c), bytes, len);
        /* Repeats are free, so they must not push other writes out of the trail. */
        const struct trail_write *known =
            answer == DSDN_POOL_KNOWN ? trail_write_find(a->trail, message) : NULL;
        /* Anybody can repeat a heartbeat, and its signature does not cover the report. */
        bool reports = b->reporter && answer == DSDN_POOL_ACCEPTED;
        if (answer <= DSDN_POOL_KNOWN && dsdn_pool_sync(a->c->seq.pool, &why)) answer = DSDN_POOL_UNAVAILABLE;
        if (answer > DSDN_POOL_KNOWN)
            refuse_offer(r, answer, &why);
        else if (!reports || scheduler_save_report(a, r, b->reporter, b->document.root))
            answer_written(a, r, known ? known : trail_wrote(a->trail, bundle.author, bundle.nonce, message));
    }
    free(bytes);
}

/* True when the request is answered: the caller signed, or has to. */
static bool signed_by_caller(struct api *a, struct dsdn_request *r, struct body *b, uint16_t type,
                             uint16_t other)
{
    const char *hex = json_string_value(json_object_get(b->document.root, "bundle"));
    if (hex)
        take_signed(a, r, b, hex, type, other);
    else if (!a->mock)
        api_refuse(r, API_SIGNATURE_NEEDED, NULL);
    return hex || !a->mock;
}

/* ---- nodes and objects ---- */

/* Who is registered already is updated, unless nothing differs. */
static bool differs(const struct dsdn_state *s, uint32_t row, const struct words_node *n)
{
    const struct dsdn_row_node *known = dsdn_node_at(s, row);
    const char *zone = (const char *)dsdn_zone_at(s, known->zone)->name;
    return known->status != DSDN_NODE_CLOSED &&
           (known->capacity_gb != n->capacity_gb || strncmp(zone, n->zone, 32) != 0 ||
            known->address_len != strlen(n->address) ||
            memcmp(known->address, n->address, known->address_len) != 0);
}

static void register_node(struct api *a, struct dsdn_request *r, struct body *b)
{
    struct words_node n = {.label = text_of(b, "id"),
                           .zone = text_of(b, "zone"),
                           .address = text_of(b, "addr"),
                           .capacity_gb = number_of(b, "capacity_gb", 1, UINT32_MAX, 100)};
    struct dsdn_sign_key key;
    struct dsdn_text events;
    if (!body_good(r, b)) return;
    if (!dsdn_registration_address(n.address)) {
        api_refuse(r, API_MALFORMED, "addr: must be the node's public HOST:PORT");
        return;
    }
    if (strlen(n.label) == 64 && dsdn_hex_decode(n.label, 32, key.public_key)) {
        api_refuse(r, API_SIGNATURE_NEEDED, "a node that has its own key must register itself");
        return;
    }
    mock_node_key(n.label, &key);
    n.id = key.public_key;
    n.operator= mock_user(a->mock)->public_key;
    uint32_t row = dsdn_node_find(api_state(a), n.id);
    begin_events(&events);
    if (row != DSDN_NO_ROW && differs(api_state(a), row, &n))
        words_node_updated(&events, &n);
    else
        words_node_registered(&events, &n);
    say(a, r, mock_user(a->mock), &key, &events);
}

static void register_object(struct api *a, struct dsdn_request *r, struct body *b)
{
    const struct dsdn_sign_key *user = mock_user(a->mock);
    const char *name = text_of(b, "hash");
    uint64_t size = number_of(b, "size", 0, INT64_MAX, -1);
    struct dsdn_text events;
    uint8_t object[32];
    if (!body_good(r, b)) return;
    if (size > (uint64_t)MOCK_CHUNKS_MAX * DSDN_CHUNK_MAX) {
        api_refuse(r, API_OUT_OF_RANGE, "size: an object of a mock network has at most 64 GiB");
        return;
    }
    if (strlen(name) != 64 || !dsdn_hex_decode(name, 32, object)) mock_object(name, object);
    uint32_t row = dsdn_query_object(api_state(a), user->public_key, object);
    if (row != DSDN_NO_ROW && !dsdn_object_at(api_state(a), row)->deleted &&
        dsdn_object_at(api_state(a), row)->size != size) {
        api_refuse(r, API_CONFLICT, "the object is registered with another size");
        return;
    }
    begin_events(&events);
    words_object_declared(&events, object, user->public_key, size);
    mock_chunks(a->mock, object, size, &events);
    say(a, r, user, NULL, &events);
}

static void with_body(struct api *a, struct dsdn_request *r, uint16_t type, uint16_t other,
                      void (*then)(struct api *a, struct dsdn_request *r, struct body *b))
{
    struct body b;
    if (!body_read(r, &b)) return;
    if (!signed_by_caller(a, r, &b, type, other)) then(a, r, &b);
    dsdn_json_unload(&b.document);
}

void api_register(void *self, struct dsdn_request *r)
{
    with_body(api_of(self), r, 0x0101, 0x0102, register_node);
}

void api_object_register(void *self, struct dsdn_request *r)
{
    with_body(api_of(self), r, 0x0201, 0x0201, register_object);
}

/* ---- replicas ---- */

/* A request about replicas that their node is just about to prove waits for that. */
struct waiting {
    struct api *a;
    uint32_t object, node, waits;
    uint8_t key[32]; /* of the object, whose row may be erased meanwhile */
    bool healed;
};

static void on_gone(struct dsdn_request *r)
{
    free(r->state);
}

/* Writes what the node has to say; returns how many replicas it has.  *wait: one is not live yet, or the log has not heard yet that
 * it is missing: then another proof will be due. */
static uint32_t report(const struct waiting *w, struct dsdn_text *events, uint32_t *said, bool *wait)
{
    const struct dsdn_state *s = api_state(w->a);
    const struct dsdn_row_object *o = dsdn_object_at(s, w->object);
    uint32_t cnt = 0;
    *wait = o->declared_cnt < o->chunk_count || (w->healed && !mock_heard(w->a->mock, w->node));
    /* What was promised and never declared is nobody's work. */
    uint32_t most = o->declared_cnt < o->chunk_count ? 0 : o->chunk_count;
    for (uint32_t i = 0; i < most && *said < REPORTS_MAX; i++) {
        uint32_t chunk = dsdn_query_chunk(s, w->object, i);
        if (chunk == DSDN_NO_ROW) continue;
        uint32_t row = dsdn_query_replica(s, chunk, w->node);
        if (row == DSDN_NO_ROW) {
            *wait |= dsdn_chunk_at(s, chunk)->open_ms && !dsdn_chunk_at(s, chunk)->holders_cnt;
            continue;
        }
        const struct dsdn_row_replica *p = dsdn_replica_at(s, row);
        cnt++;
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
        *wait |= p->state == DSDN_REPLICA_ASSIGNED;
        /* The proof of a successor would remove this replica before its own proof arrives. */
        *wait |= w->healed && p->state == DSDN_REPLICA_SUSPECT && k->holders_cnt > k->live_cnt;
        if (w->healed ? p->state != DSDN_REPLICA_SUSPECT && p->state != DSDN_REPLICA_LIVE
                      : p->state == DSDN_REPLICA_ASSIGNED)
            continue;
        if (w->healed)
            mock_proof(w->a->mock, row, events);
        else
            words_replica_missing(events, p->chunk, p->node, clock_time());
        ++*said;
    }
    return cnt;
}

/* The log removes a missing replica once it is replaced.  The object is healed then, so the request gets the
 * answer of a node that holds it.  Returns that node, or DSDN_NO_ROW. */
static uint32_t healed_by(const struct waiting *w)
{
    const struct dsdn_state *s = api_state(w->a);
    uint32_t chunk = dsdn_query_chunk(s, w->object, 0);
    if (chunk == DSDN_NO_ROW || !mock_missed(w->a->mock, w->node, dsdn_object_at(s, w->object)->root)) return DSDN_NO_ROW;
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    return k->holders_cnt ? k->holders[0] : DSDN_NO_ROW;
}

static void try_report(struct dsdn_request *r)
{
    struct waiting *w = r->state;
    struct api *a = w->a;
    struct dsdn_text events;
    struct dsdn_sign_key key;
    char label[65] = "";
    uint32_t said = 0;
    bool wait;
    if ((w->object = dsdn_object_find(api_state(a), w->key)) == DSDN_NO_ROW) {
        api_refuse(r, API_REPLICA_UNKNOWN, NULL);
        return;
    }
    begin_events(&events);
    uint32_t cnt = report(w, &events, &said, &wait);
    uint32_t holder = w->healed && !cnt ? healed_by(w) : DSDN_NO_ROW;
    if (holder != DSDN_NO_ROW) {
        w->node = holder;
        cnt = report(w, &events, &said, &wait);
    }
    if (wait && w->waits++ < WAITS) {
        dsdn_text_free(&events);
        dsdn_request_after(r, WAIT_MS, try_report);
        return;
    }
    const struct dsdn_row_node *n = dsdn_node_at(api_state(a), w->node);
    memcpy(label, n->label, n->label_len);
    mock_node_key(label, &key);
    if (!dsdn_equal32(key.public_key, n->id)) {
        dsdn_text_free(&events);
        api_refuse(r, API_SIGNATURE_NEEDED, "the node has its own key");
    } else if (!said) {
        dsdn_text_free(&events);
        api_refuse(r, cnt ? API_UNAVAILABLE : API_REPLICA_UNKNOWN, NULL);
    } else if (!w->healed && !mock_misses(a->mock, w->node, dsdn_object_at(api_state(a), w->object)->root)) {
        dsdn_text_free(&events);
        api_refuse(r, API_UNAVAILABLE, "out of memory");
    } else
        say(a, r, &key, NULL, &events);
}

static void report_replica(struct api *a, struct dsdn_request *r, struct body *b, bool healed)
{
    const char *hash = text_of(b, "hash"), *node = text_of(b, "node_id");
    struct waiting found = {.a = a, .healed = healed};
    if (!body_good(r, b) || !api_object(a, r, hash, &found.object) || !api_node(a, r, node, &found.node))
        return;
    struct waiting *w = malloc(sizeof *w);
    if (!w) {
        api_refuse(r, API_UNAVAILABLE, "out of memory");
        return;
    }
    *w = found;
    memcpy(w->key, dsdn_object_at(api_state(a), w->object)->object, 32);
    r->state = w;
    r->gone = on_gone;
    try_report(r);
}

static void report_missing(struct api *a, struct dsdn_request *r, struct body *b)
{
    report_replica(a, r, b, false);
}
static void report_healed(struct api *a, struct dsdn_request *r, struct body *b)
{
    report_replica(a, r, b, true);
}

void api_missing(void *self, struct dsdn_request *r)
{
    with_body(api_of(self), r, 0x0207, 0x0207, report_missing);
}

void api_healed(void *self, struct dsdn_request *r)
{
    with_body(api_of(self), r, 0x0204, 0x0208, report_healed);
}

/* ---- a heartbeat ---- */

static void beat(struct api *a, struct dsdn_request *r, struct body *b, const struct dsdn_row_node *n)
{
    struct dsdn_follow_status status;
    struct dsdn_roots roots;
    struct dsdn_sign_key key;
    struct dsdn_text events;
    struct dsdn_error why = DSDN_ERROR_INIT;
    char label[65] = "";
    memcpy(label, n->label, n->label_len);
    mock_node_key(label, &key);
    if (!dsdn_equal32(key.public_key, n->id)) {
        api_refuse(r, API_SIGNATURE_NEEDED, "the node has its own key");
        return;
    }
    dsdn_follow_status(a->c->seq.follow, &status);
    if (dsdn_engine_root(dsdn_follow_engine(a->c->seq.follow), 1, &roots, &why)) {
        api_refuse(r, API_UNAVAILABLE, why.message);
        return;
    }
    if (!scheduler_save_report(a, r, n->id, b->document.root)) return;
    begin_events(&events);
    words_heartbeat(&events, n->id, status.next - 1, roots.state);
    say(a, r, &key, NULL, &events);
}

void api_node_stats_post(void *self, struct dsdn_request *r)
{
    struct api *a = api_of(self);
    struct body b;
    uint32_t row;
    if (!body_read(r, &b)) return;
    if (api_node(a, r, r->values[0].text, &row) && scheduler_check_report(r, b.document.root)) {
        const struct dsdn_row_node *n = dsdn_node_at(api_state(a), row);
        b.reporter = n->id;
        if (!signed_by_caller(a, r, &b, 0x0105, 0x0105)) beat(a, r, &b, n);
    }
    dsdn_json_unload(&b.document);
}

/* ---- work ---- */

void api_schedule(void *self, struct dsdn_request *r)
{
    struct body b;
    if (!body_read(r, &b)) return;
    const char *id = text_of(&b, "id");
    uint64_t cpu = number_of(&b, "cpu", 1, 65536, -1), memory = number_of(&b, "mem", 1, 1 << 24, -1),
             disk = number_of(&b, "disk", 0, UINT32_MAX, -1);
    if (body_good(r, &b)) scheduler_answer(api_of(self), r, id, cpu, memory, disk);
    dsdn_json_unload(&b.document);
}

void api_scheduler(void *self, struct dsdn_request *r)
{
    struct body b;
    if (!body_read(r, &b)) return;
    scheduler_configure(api_of(self), r, b.document.root);
    dsdn_json_unload(&b.document);
}

/* ---- what became of it ---- */

void api_put_write(struct dsdn_text *t, const struct trail_write *w)
{
    uint8_t number = DSDN_OUTCOME_NUMBER(w->outcome);
    uint16_t code = DSDN_OUTCOME_CODE(w->outcome);
    bool there = w->state != TRAIL_PENDING, judged = there && w->judged,
         refused = judged && number != DSDN_OUTCOME_OK && number != DSDN_OUTCOME_NO_EFFECT;
    api_put_hex(t, "event_id", w->id);
    api_put_text(t, "state",
                 !there                    ? "pending"
                 : refused                 ? "rejected"
                 : w->state == TRAIL_FINAL ? "final"
                                           : "included");
    if (!there) return;
    api_put(t, "sequence", w->sequence);
    api_put(t, "ordinal", w->ordinal);
    api_put_text(t, "outcome", judged ? dsdn_outcome_name(number) : NULL);
    if (judged)
        api_put_text(t, "reason", code ? dsdn_code_name(&dsdn_catalogue, code) : dsdn_outcome_doc(number));
}

/* The strongest layer that has the write's batch; NULL: none yet. */
static const char *finality_name(const struct api *a, const struct trail_write *w)
{
    static const char *const names[] = {[DSDN_FINALITY_EMERGENCY] = "emergency", [DSDN_FINALITY_QUORUM] = "quorum",
                                        [DSDN_FINALITY_PRIMARY] = "primary", [DSDN_FINALITY_SETTLED] = "settled"};
    if (w->state == TRAIL_PENDING) return NULL;
    return names[w->state == TRAIL_FINAL ? DSDN_FINALITY_SETTLED : dsdn_sequencer_finality(dsdn_follow_sequencer(a->c->seq.follow), w->sequence)];
}

void api_event(void *self, struct dsdn_request *r)
{
    struct api *a = api_of(self);
    const struct trail_write *w = trail_write_find(a->trail, r->values[0].id);
    struct dsdn_text t;
    if (!w) {
        api_refuse(r, API_EVENT_UNKNOWN, NULL);
        return;
    }
    api_begin(a, &t);
    api_put_write(&t, w);
    api_put_text(&t, "finality", finality_name(a, w));
    api_details(&t);
    api_put_hex(&t, "author", w->author);
    api_put(&t, "nonce", w->nonce);
    if (w->state != TRAIL_PENDING) api_behind(a, w->ordinal, 0);
    api_end(a, r, 200, &t);
}
