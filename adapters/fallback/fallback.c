/* fallback.c: the quorum and the emergency store behind the DA interface.  They speak the same protocol (certify.h) over
 * different transports (layer.h). */
#include "adapters/fallback.h"

#include "adapters/fallback/clocks.h"
#include "net/clock.h"

#include <stdlib.h>

enum {
    REQUEST_MS = 10000,
    REQUEST_BYTES_PER_MS = 64, /* a large request gets more time */
    STANDBY_POLL_MS = 30000,
    ACTIVE_POLL_MS = 250,
    HEARD_MS = 2 * STANDBY_POLL_MS, /* older responses say nothing about a member */
    POST_MS = 60000,
    MAGIC_LEN = 4,
    METHOD_CNT = DSDN_ASK_APPROVE /* the requests that a layer sends */
};

struct post;

struct fallback_da {
    struct dsdn_da base;
    struct dsdn_fallback_log log;
    struct layer *members;
    struct dsdn_certify *certify;
    bool active, share;
    uint64_t wanted;
    bool reading;                /* dsdn_da_next has not yet reached the end of `unread` */
    struct dsdn_buffer received; /* the newest response with batches */
    struct dsdn_view unread;
    struct dsdn_buffer bytes; /* of the blob that was delivered last */
    struct dsdn_da_blob blob;
    bool delivered_own;
    struct post *sender;    /* whose batch is being certified; NULL: nobody's */
    struct dsdn_buffer own; /* a blob that was certified here and is not delivered yet */
    size_t own_certificate_len;
    uint64_t responses;
    struct dsdn_da_counter counters[METHOD_CNT];
    struct {
        struct dsdn_da_counter *counter;
        uint64_t sent_ms;
    } requests[LAYER_MEMBERS];
};

struct post {
    struct dsdn_da_post base;
    struct fallback_da *layer;
    struct dsdn_buffer batch;
    uint32_t timeout_ms;
    uint64_t sent_ms;
    bool ended, head_asked;
    struct dsdn_da_result result;
};

/* ---- requests to the members ---- */

static void count_response(struct fallback_da *l, uint32_t member, bool failed, uint64_t now_ms)
{
    l->requests[member].counter->failures += failed;
    l->requests[member].counter->microseconds += 1000 * (now_ms - l->requests[member].sent_ms);
    l->responses += !failed;
}

static void send_request(struct fallback_da *l, const struct dsdn_certify_out *out, uint64_t now_ms)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    l->requests[out->member].counter = &l->counters[out->ask - DSDN_ASK_SIGN];
    l->requests[out->member].counter->calls++;
    l->requests[out->member].sent_ms = now_ms;
    uint32_t timeout_ms = REQUEST_MS + (uint32_t)(out->body.len / REQUEST_BYTES_PER_MS);
    if (!layer_ask(l->members, out->member, out->head, out->body, timeout_ms, &why)) return;
    count_response(l, out->member, true, now_ms);
    dsdn_certify_lost(l->certify, out->member, why.message, now_ms);
}

static void exchange(struct fallback_da *l)
{
    struct dsdn_certify_out out;
    struct dsdn_view frame;
    uint32_t member;
    const char *why;
    uint64_t now_ms = clock_ticks();
    dsdn_certify_have(l->certify, l->wanted - 1, l->share, l->active ? ACTIVE_POLL_MS : STANDBY_POLL_MS);
    while (layer_next(l->members, &member, &frame, &why)) {
        if (why)
            dsdn_certify_lost(l->certify, member, why, now_ms);
        else
            dsdn_certify_take(l->certify, member, frame.bytes, frame.len, now_ms);
        count_response(l, member, why || dsdn_certify_member(l->certify, member)->lost, now_ms);
    }
    while (dsdn_certify_next(l->certify, now_ms, &out)) send_request(l, &out, now_ms);
}

static int make_blob(struct dsdn_buffer *out, struct dsdn_view certificate, struct dsdn_view batch, struct dsdn_error *error)
{
    out->len = 0;
    int rc = dsdn_buffer_add(out, (const uint8_t *)"DSDC", MAGIC_LEN, error);
    if (!rc) rc = dsdn_buffer_add(out, certificate.bytes, certificate.len, error);
    if (!rc) rc = dsdn_buffer_add(out, batch.bytes, batch.len, error);
    if (rc) out->len = 0;
    return rc;
}

/* Members may have signed already, so a post that is given up is never known to have failed. */
static void give_up(struct fallback_da *l, const char *why)
{
    l->sender->result = (struct dsdn_da_result){.meaning = {DSDN_OUTCOME_UNKNOWN, "check the members of the fallback layer"}};
    dsdn_fail(&l->sender->result.error, DSDN_E_AGAIN, "%s", why);
    l->sender->ended = true;
    l->sender = NULL;
}

/* Ends the open post when enough members have signed, or when its time is up. */
static int conclude(struct fallback_da *l, struct dsdn_error *error)
{
    if (!l->sender) return DSDN_OK;
    uint8_t certificate[DSDN_CERTIFICATE_MAX];
    struct dsdn_view batch = dsdn_certify_batch(l->certify);
    struct dsdn_header header;
    size_t len;
    if (dsdn_certify_done(l->certify, certificate, &len)) {
        int rc = dsdn_header_decode(batch.bytes, batch.len, &header, error);
        if (!rc) rc = make_blob(&l->own, (struct dsdn_view){certificate, len}, batch, error);
        if (rc) return rc;
        l->own_certificate_len = len;
        l->sender->result = (struct dsdn_da_result){.meaning = {DSDN_OUTCOME_INCLUDED, ""}, .height = header.sequence + 1};
        l->sender->ended = true;
        l->sender = NULL;
    } else if (clock_ticks() - l->sender->sent_ms >= l->sender->timeout_ms) {
        give_up(l, "too few members signed the batch in time");
    }
    if (!l->sender) dsdn_certify_end(l->certify);
    return DSDN_OK;
}

/* ---- reading ---- */

struct dsdn_view dsdn_fallback_batch(const struct dsdn_da_height *height)
{
    size_t before = MAGIC_LEN + height->proof.len;
    return (struct dsdn_view){height->blobs->bytes + before, height->blobs->len - before};
}

/* Describes l->bytes as a height.  False: it holds no batch. */
static bool describe(struct fallback_da *l, size_t certificate_len, struct dsdn_da_height *height)
{
    struct dsdn_header header;
    l->blob = (struct dsdn_da_blob){.bytes = l->bytes.bytes, .len = l->bytes.len};
    *height = (struct dsdn_da_height){.blobs = &l->blob, .blob_cnt = 1, .proof = {l->bytes.bytes + MAGIC_LEN, certificate_len}};
    struct dsdn_view batch = dsdn_fallback_batch(height);
    if (dsdn_header_decode(batch.bytes, batch.len, &header, NULL) || header.sequence == UINT64_MAX) return false;
    height->height = header.sequence + 1;
    height->time_ms = header.time_ms;
    dsdn_batch_hash(batch.bytes, height->hash);
    memcpy(l->blob.commitment, height->hash, 32);
    return true;
}

static int start_reading(struct fallback_da *l, struct dsdn_error *error)
{
    struct dsdn_view batches;
    exchange(l);
    l->reading = true;
    if (!dsdn_certify_read(l->certify, &batches)) return DSDN_OK;
    l->received.len = 0;
    int rc = dsdn_buffer_add(&l->received, batches.bytes, batches.len, error);
    l->unread = (struct dsdn_view){l->received.bytes, l->received.len};
    return rc;
}

/* The next batch that has arrived: first those from a member, then the one that was certified here.  AGAIN: none. */
static int next_arrival(struct fallback_da *l, struct dsdn_da_height *height, struct dsdn_error *error)
{
    struct dsdn_view certificate, batch;
    l->delivered_own = false;
    if (l->unread.len && dsdn_batches_next(&l->unread, &certificate, &batch)) {
        int rc = make_blob(&l->bytes, certificate, batch, error);
        if (rc) return rc;
        bool valid = describe(l, certificate.len, height);
        /* Nothing can be applied after a new batch without a certificate. */
        if (!valid || (!certificate.len && height->height >= l->wanted)) l->unread.len = 0;
        if (valid) return DSDN_OK;
    }
    l->unread.len = 0;
    int rc = conclude(l, error);
    if (rc || !l->own.len) return rc ? rc : DSDN_E_AGAIN;
    struct dsdn_buffer spare = l->bytes;
    l->bytes = l->own;
    l->own = spare;
    l->own.len = 0;
    l->delivered_own = true;
    return describe(l, l->own_certificate_len, height) ? DSDN_OK : DSDN_E_AGAIN;
}

static int next(struct dsdn_da *da, uint32_t wait_ms, struct dsdn_da_height *height, enum dsdn_da_answer *answer,
                struct dsdn_error *error)
{
    struct fallback_da *l = (struct fallback_da *)da;
    (void)wait_ms;
    *answer = DSDN_DA_FUTURE;
    int rc = l->reading ? DSDN_OK : start_reading(l, error);
    while (!rc && !(rc = next_arrival(l, height, error))) {
        if (height->height == l->wanted && height->proof.len) {
            *answer = DSDN_DA_PRESENT;
            l->wanted++;
            return DSDN_OK;
        }
        rc = l->log.other(l->log.self, da->kind, height, error);
    }
    l->reading = false;
    l->unread.len = 0;
    return rc;
}

static int seek(struct dsdn_da *da, uint64_t height, const struct dsdn_origin *trusted, struct dsdn_error *error)
{
    if (!height) return dsdn_fail(error, DSDN_E_USAGE, "heights start at 1");
    if (trusted) return dsdn_fail(error, DSDN_E_USAGE, "a fallback layer has no trusted header");
    ((struct fallback_da *)da)->wanted = height;
    return DSDN_OK;
}

static uint64_t wanted(const struct dsdn_da *da)
{
    return ((const struct fallback_da *)da)->wanted;
}

/* ---- head and health ---- */

static bool is_recent(const struct dsdn_certify_member *m, uint64_t now_ms)
{
    return m->heard_ms && now_ms - m->heard_ms <= HEARD_MS;
}

/* A member that claims batches and does not deliver them is left out.  False: no other was heard recently. */
static bool newest_of(const struct fallback_da *l, uint64_t *height)
{
    uint64_t now_ms = clock_ticks();
    bool heard = false;
    *height = 0;
    for (uint32_t i = 0; i < layer_members(l->members); i++) {
        const struct dsdn_certify_member *m = dsdn_certify_member(l->certify, i);
        if (!is_recent(m, now_ms) || m->vain) continue;
        heard = true;
        if (m->next > *height) *height = m->next;
    }
    return heard;
}

static struct dsdn_da_head head(const struct dsdn_da *da)
{
    struct dsdn_da_head newest = {0, 0};
    (void)newest_of((const struct fallback_da *)da, &newest.height);
    return newest;
}

static struct dsdn_da_health health(const struct dsdn_da *da)
{
    const struct fallback_da *l = (const struct fallback_da *)da;
    struct dsdn_signer_set set;
    uint64_t height;
    uint32_t id;
    bool enough =
        l->log.signers(l->log.self, da->kind, DSDN_FALLBACK_NEXT, &id, &set) &&
        dsdn_certify_present(l->certify, &set, clock_ticks()) >= dsdn_quorum_needed(set.count, set.percent);
    return (struct dsdn_da_health){.responses = l->responses, .cannot_read = !newest_of(l, &height), .cannot_post = !enough};
}

static bool counter(const struct dsdn_da *da, uint32_t index, struct dsdn_da_counter *out)
{
    static const char *const methods[METHOD_CNT] = {"sign", "keep", "read", "approve"}; /* enum dsdn_witness_ask */
    if (index >= METHOD_CNT) return false;
    *out = ((const struct fallback_da *)da)->counters[index];
    out->method = methods[index];
    return true;
}

static void write_member(const struct fallback_da *l, uint32_t member, uint64_t now_ms, struct dsdn_text *t)
{
    const struct dsdn_certify_member *m = dsdn_certify_member(l->certify, member);
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "address", layer_member(l->members, member));
    dsdn_text_key(t, "key");
    if (m->heard_ms)
        dsdn_text_hex(t, m->key, 32);
    else
        dsdn_text_null(t);
    dsdn_text_member_u64(t, "next", m->next);
    dsdn_text_member_u64(t, "height", m->height);
    dsdn_text_member_u64(t, "heard_ms_ago", m->heard_ms ? now_ms - m->heard_ms : 0);
    dsdn_text_member_u64(t, "took_ms", m->took_ms);
    dsdn_text_member_u64(t, "false_answers", m->lies);
    dsdn_text_key(t, "trouble");
    if (m->trouble.code)
        dsdn_text_string(t, m->trouble.message);
    else
        dsdn_text_null(t);
    dsdn_text_close(t, '}');
}

static void write_members(const struct dsdn_da *da, struct dsdn_text *t)
{
    const struct fallback_da *l = (const struct fallback_da *)da;
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < layer_members(l->members); i++) write_member(l, i, clock_ticks(), t);
    dsdn_text_close(t, ']');
}

/* ---- posting ---- */

static int decode(const struct fallback_da *l, struct dsdn_view bytes, struct dsdn_batch *batch, uint32_t *id,
                  struct dsdn_signer_set *set, struct dsdn_error *error)
{
    int rc = dsdn_batch_decode(bytes.bytes, bytes.len, batch, error);
    if (rc || l->log.signers(l->log.self, l->base.kind, batch->header.sequence, id, set)) return rc;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "the log has no %s signers for batch %llu", dsdn_da_kind_name(l->base.kind),
                     (unsigned long long)batch->header.sequence);
}

static int prepare(struct dsdn_da_post *post, const struct dsdn_view *blobs, uint32_t cnt, uint8_t (*ids)[32],
                   struct dsdn_error *error)
{
    struct post *p = (struct post *)post;
    struct dsdn_signer_set set;
    struct dsdn_batch batch;
    uint32_t id;
    if (cnt != 1) return dsdn_fail(error, DSDN_E_USAGE, "a fallback layer certifies one batch at a time, not %u", cnt);
    int rc = decode(p->layer, blobs[0], &batch, &id, &set, error);
    if (rc) return rc;
    memcpy(ids[0], batch.hash, 32);
    p->ended = p->head_asked = false;
    p->batch.len = 0;
    return dsdn_buffer_add(&p->batch, blobs[0].bytes, blobs[0].len, error);
}

/* Signatures that were collected for the same batch are kept. */
static int send_batch(struct dsdn_da_post *post, struct dsdn_error *error)
{
    struct post *p = (struct post *)post;
    struct fallback_da *l = p->layer;
    struct dsdn_signer_set set;
    struct dsdn_batch batch;
    uint32_t id;
    int rc = decode(l, (struct dsdn_view){p->batch.bytes, p->batch.len}, &batch, &id, &set, error);
    if (rc) return rc;
    if (l->sender && l->sender != p) give_up(l, "another batch has taken its place");
    rc = dsdn_certify_begin(l->certify, &batch, id, &set, error);
    l->sender = rc ? NULL : p;
    p->sent_ms = clock_ticks();
    p->ended = false;
    return rc;
}

/* Members report their heads with every response. */
static int ask_head(struct dsdn_da_post *post, struct dsdn_error *error)
{
    (void)error;
    ((struct post *)post)->head_asked = true;
    return DSDN_OK;
}

static bool take_head(struct dsdn_da_post *post, uint64_t *height)
{
    struct post *p = (struct post *)post;
    if (!p->head_asked) return false;
    p->head_asked = false;
    (void)newest_of(p->layer, height);
    return true;
}

static int run(struct dsdn_da_post *post, uint32_t wait_ms, struct dsdn_error *error)
{
    struct post *p = (struct post *)post;
    (void)wait_ms;
    if (p->layer->sender != p) return DSDN_OK;
    exchange(p->layer);
    return conclude(p->layer, error);
}

static bool take_result(struct dsdn_da_post *post, struct dsdn_da_result *result)
{
    struct post *p = (struct post *)post;
    if (!p->ended) return false;
    p->ended = false;
    *result = p->result;
    return true;
}

static void cancel(struct dsdn_da_post *post)
{
    struct post *p = (struct post *)post;
    p->ended = p->head_asked = false;
    if (p->layer->sender != p) return;
    p->layer->sender = NULL;
    dsdn_certify_end(p->layer->certify);
}

/* Members charge nothing. */
static struct dsdn_da_cost cost(const struct dsdn_da_post *post, const uint64_t *lens, uint32_t cnt)
{
    (void)post, (void)lens, (void)cnt;
    return (struct dsdn_da_cost){0, 0};
}

static void close_post(struct dsdn_da_post *post)
{
    cancel(post);
    dsdn_buffer_free(&((struct post *)post)->batch);
    free(post);
}

static const struct dsdn_da_post_ops post_ops = {.prepare = prepare,
                                                 .send = send_batch,
                                                 .ask_head = ask_head,
                                                 .run = run,
                                                 .result = take_result,
                                                 .head = take_head,
                                                 .cancel = cancel,
                                                 .cost = cost,
                                                 .close = close_post};

static int post_open(struct dsdn_da *da, const struct dsdn_da_post_options *options, struct dsdn_da_post **post,
                     struct dsdn_error *error)
{
    if (options->ns || options->gas_price) return dsdn_fail(error, DSDN_E_USAGE, "a fallback layer has no namespaces or fees");
    struct post *p = calloc(1, sizeof *p);
    if (!p) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for posting batches");
    p->base.ops = &post_ops;
    p->layer = (struct fallback_da *)da;
    p->timeout_ms = options->timeout_ms ? options->timeout_ms : POST_MS;
    *post = &p->base;
    return DSDN_OK;
}

/* ---- opening ---- */

static void close_layer(struct dsdn_da *da)
{
    struct fallback_da *l = (struct fallback_da *)da;
    layer_close(l->members);
    dsdn_certify_free(l->certify);
    dsdn_buffer_free(&l->received);
    dsdn_buffer_free(&l->bytes);
    dsdn_buffer_free(&l->own);
    free(l);
}

static const struct dsdn_da_ops ops = {.next = next,
                                       .seek = seek,
                                       .wanted = wanted,
                                       .head = head,
                                       .health = health,
                                       .post_open = post_open,
                                       .counter = counter,
                                       .write = write_members,
                                       .close = close_layer};

int dsdn_fallback_open(const char *name, const struct dsdn_fallback_log *log, struct dsdn_da **da, struct dsdn_error *error)
{
    struct fallback_da *l = calloc(1, sizeof *l);
    *da = NULL;
    if (!l) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a fallback layer");
    int rc = layer_open(name, &l->members, error);
    if (!rc) {
        struct dsdn_certify_options options = {
            .genesis = log->genesis, .members = layer_members(l->members), .earlier = log->earlier, .self = log->self};
        l->certify = dsdn_certify_new(&options);
        if (!l->certify) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a fallback layer");
    }
    if (rc) {
        close_layer(&l->base);
        return rc;
    }
    enum dsdn_da_kind kind = layer_is_quorum(l->members) ? DSDN_DA_QUORUM : DSDN_DA_EMERGENCY;
    l->base = (struct dsdn_da){.ops = &ops, .kind = kind, .name = layer_member(l->members, 0)};
    l->log = *log;
    l->wanted = 1;
    *da = &l->base;
    return DSDN_OK;
}

/* ---- what only these layers have ---- */

void dsdn_fallback_activate(struct dsdn_da *da, bool active, bool share)
{
    struct fallback_da *l = (struct fallback_da *)da;
    l->active = active;
    l->share = share;
}

bool dsdn_fallback_is_own(const struct dsdn_da *da)
{
    return ((const struct fallback_da *)da)->delivered_own;
}

void dsdn_fallback_blame(struct dsdn_da *da, const char *why)
{
    struct fallback_da *l = (struct fallback_da *)da;
    if (!l->delivered_own) dsdn_certify_blame(l->certify, why);
}

uint64_t dsdn_fallback_lacks(const struct dsdn_da *da, uint64_t from)
{
    return dsdn_certify_lacks(((const struct fallback_da *)da)->certify, from);
}

void dsdn_fallback_petition(struct dsdn_da *da, const struct dsdn_certify_petition *petition)
{
    dsdn_certify_petition(((struct fallback_da *)da)->certify, petition);
}

struct layer *dsdn_fallback_members(const struct dsdn_da *da)
{
    return ((const struct fallback_da *)da)->members;
}

const struct dsdn_certify_member *dsdn_fallback_member(const struct dsdn_da *da, uint32_t member)
{
    return dsdn_certify_member(((const struct fallback_da *)da)->certify, member);
}

bool dsdn_fallback_is_up(const struct dsdn_da *da, const uint8_t key[32])
{
    for (uint32_t i = 0; i < layer_members(dsdn_fallback_members(da)); i++) {
        const struct dsdn_certify_member *m = dsdn_fallback_member(da, i);
        if (is_recent(m, clock_ticks()) && !m->lost && dsdn_equal32(m->key, key)) return true;
    }
    return false;
}

bool dsdn_fallback_confirms_clock(const struct dsdn_da *da, uint64_t time_ms)
{
    const struct fallback_da *l = (const struct fallback_da *)da;
    struct dsdn_signer_set set;
    uint32_t id;
    return l->log.signers(l->log.self, da->kind, DSDN_FALLBACK_NEXT, &id, &set) &&
           dsdn_certify_agreeing(l->certify, &set, clock_ticks(), time_ms) >= dsdn_quorum_needed(set.count, set.percent);
}
