#include "statemachine/engine/prepare_parts.h"

#include "statemachine/engine/announcement.h"

#include <stdlib.h>

void dsdn_prepared_free(struct dsdn_prepared *p)
{
    free(p->bundles);
    free(p->ops);
    free(p->embedded);
    free(p->outcomes);
    free(p->hints);
    free(p->listed);
    *p = (struct dsdn_prepared){0};
}

static int reserve_bundles(struct dsdn_prepared *p, uint32_t cnt, struct dsdn_error *error)
{
    if (cnt <= p->bundle_cap) return DSDN_OK;
    struct dsdn_prepared_bundle *grown = realloc(p->bundles, cnt * sizeof *grown);
    if (!grown) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %u bundles of a batch", cnt);
    p->bundles = grown;
    p->bundle_cap = cnt;
    return DSDN_OK;
}

static int reserve_ops(struct dsdn_prepared *p, uint32_t cnt, struct dsdn_error *error)
{
    if (cnt <= p->op_cap) return DSDN_OK;
    cnt += cnt / 4;
    struct dsdn_op *ops = realloc(p->ops, cnt * sizeof *ops);
    if (ops) p->ops = ops;
    dsdn_outcome *outcomes = realloc(p->outcomes, cnt * sizeof *outcomes);
    if (outcomes) p->outcomes = outcomes;
    if (!ops || !outcomes)
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %u events of a batch", cnt);
    p->op_cap = cnt;
    return DSDN_OK;
}

static int note_embedded(struct dsdn_prepared *p, uint32_t op, struct dsdn_error *error)
{
    if (p->embedded_cnt == p->embedded_cap) {
        uint32_t cap = p->embedded_cap ? p->embedded_cap * 2 : 64;
        uint32_t *grown = realloc(p->embedded, cap * sizeof *grown);
        if (!grown)
            return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %u embedded signatures of a batch", cap);
        p->embedded = grown;
        p->embedded_cap = cap;
    }
    p->embedded[p->embedded_cnt++] = op;
    return DSDN_OK;
}

static int located(struct dsdn_error *error, const struct dsdn_prepared *p, uint32_t bundle, uint32_t event)
{
    if (!error) return DSDN_E_MALFORMED;
    dsdn_error_in(error, p->batch.header.sequence);
    error->bundle = bundle;
    error->event = event;
    return error->code;
}

static void unknown(struct dsdn_prepared *p, uint32_t bundle, uint32_t index, uint16_t type, uint8_t version)
{
    if (p->unknown_type) return;
    p->unknown_type = true;
    p->unknown_bundle = bundle;
    p->unknown_index = index;
    p->unknown_code = type;
    p->unknown_version = version;
}

/* The one event that only a takeover batch may carry, and must (protocol.md, section 9). */
#define TYPE_AUTHORITY_REPLACED 0x0006u

/* Each frame says where the next one is, and the bodies of a group do not fit the cache. */
enum { READ_AHEAD = 1024 };

/* refused: takes the rows, by table, of events that no reducer will see.  They are not reserved, or a signed
 * bundle could ask for memory by events that are the authority's. */
static int prepare_bundle(struct dsdn_prepared *p, const struct dsdn_catalogue *c,
                          const struct dsdn_hash_key *key, uint32_t number, uint32_t *refused,
                          struct dsdn_error *error)
{
    struct dsdn_prepared_bundle *b = &p->bundles[number];
    const uint8_t *at = b->bundle.events, *end = at + b->bundle.events_len;
    int rc = reserve_ops(p, p->op_cnt + b->bundle.event_count, error);
    if (rc) return rc;
    struct dsdn_op *op = p->ops + p->op_cnt;
    b->first_op = p->op_cnt;
    b->op_cnt = b->bundle.event_count;
    struct dsdn_frame frame = {0};
    for (uint32_t i = 0; i < b->op_cnt; i++, op++) {
        rc = dsdn_frame_next(p->batch.bytes, &at, end, &frame, error);
        if (rc) return located(error, p, number, i);
        __builtin_prefetch(at + READ_AHEAD);
        __builtin_prefetch(at + READ_AHEAD + 64);
        __builtin_prefetch((const uint8_t *)op + READ_AHEAD, 1);
        int event = dsdn_event_find(c->events, frame.type);
        *op = (struct dsdn_op){
            .payload = frame.payload, .len = frame.len, .version = frame.version, .author = b->bundle.author};
        if (event < 0 || frame.version == 0 || frame.version > c->events->events[event].version) {
            unknown(p, number, i, frame.type, frame.version);
            continue;
        }
        op->event = (uint16_t)event;
        const struct dsdn_event_desc *desc = &c->events->events[event];
        bool fits = dsdn_author_fits(desc->author, b->bundle.kind);
        if (!fits && dsdn_is_announcement(c, frame.type)) {
            unknown(p, number, i, frame.type, frame.version);
            continue;
        }
        uint64_t since = frame.version > 1 ? dsdn_event_since(desc, frame.version) : desc->since;
        if (since > p->since) p->since = since;
        p->takeover_cnt += fits && frame.type == TYPE_AUTHORITY_REPLACED;
        if (!dsdn_reducer_prepare(&c->reducers[event], op, key, fits ? p->reserve : refused)) {
            if (c->loaded) {
                unknown(p, number, i, frame.type, frame.version);
                continue;
            }
            dsdn_fail(error, DSDN_E_MALFORMED, "the payload of %s v%u (%u bytes) is not canonical",
                      desc->name, frame.version, frame.len);
            dsdn_error_at(error, NULL, (uint64_t)(frame.payload - p->batch.bytes));
            return located(error, p, number, i);
        }
        if (fits && dsdn_reducer_has_embedded(&c->reducers[event]) && (rc = note_embedded(p, p->op_cnt + i, error))) return rc;
    }
    if (at != end) {
        dsdn_fail(error, DSDN_E_MALFORMED, "%zu unexpected bytes after the %u events of a bundle", (size_t)(end - at),
                  b->op_cnt);
        return located(error, p, number, UINT32_MAX);
    }
    p->op_cnt += b->op_cnt;
    p->signed_cnt += b->bundle.kind != DSDN_BUNDLE_AUTHORITY;
    return DSDN_OK;
}

int dsdn_prepare(struct dsdn_prepared *p, const struct dsdn_catalogue *c, uint64_t seed, const uint8_t *bytes,
                 size_t len, struct dsdn_error *error)
{
    struct dsdn_hash_key key;
    dsdn_hash_key_make(&key, seed);
    int rc = dsdn_batch_decode(bytes, len, &p->batch, error);
    return rc ? rc : dsdn_prepare_body(p, c, &key, error);
}

int dsdn_prepare_body(struct dsdn_prepared *p, const struct dsdn_catalogue *c, const struct dsdn_hash_key *key, struct dsdn_error *error)
{
    uint32_t refused[DSDN_STATE_TABLES_MAX] = {0};
    if (c->events->event_cnt > DSDN_EVENTS_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "a catalogue of %u events; at most %u fit",
                         c->events->event_cnt, DSDN_EVENTS_MAX);
    int rc = reserve_bundles(p, p->batch.header.bundle_count, error);
    if (rc) return rc;
    p->bundle_cnt = p->op_cnt = p->embedded_cnt = p->listed_cnt = p->signed_cnt = p->takeover_cnt = p->checked = 0;
    p->catalogue = c;
    p->unknown_type = false;
    p->signatures = 0;
    p->since = 0;
    memset(p->event_id_sum, 0, 32);
    memset(p->reserve, 0, sizeof p->reserve);
    const uint8_t *at = p->batch.body, *end = at + p->batch.header.body_len;
    for (uint32_t i = 0; i < p->batch.header.bundle_count; i++) {
        rc = dsdn_bundle_next(p->batch.bytes, &at, end, &p->bundles[i].bundle, error);
        if (rc) return located(error, p, i, UINT32_MAX);
        rc = prepare_bundle(p, c, key, i, refused, error);
        if (rc) return rc;
        p->bundle_cnt++;
    }
    if (at != end) {
        dsdn_fail(error, DSDN_E_MALFORMED, "%zu unexpected bytes after the last of %u bundles", (size_t)(end - at),
                  p->bundle_cnt);
        return located(error, p, UINT32_MAX, UINT32_MAX);
    }
    return DSDN_OK;
}

int dsdn_prepare_again(struct dsdn_prepared *p, const struct dsdn_catalogue *c, uint64_t seed, struct dsdn_error *error)
{
    if (p->catalogue->reducers == c->reducers) return DSDN_OK;
    const struct dsdn_prepared before = *p;
    for (uint32_t i = 0; i < p->op_cnt; i++) p->outcomes[i] = p->ops[i].left_out; /* they are not in use yet */
    struct dsdn_hash_key key;
    dsdn_hash_key_make(&key, seed);
    int rc = dsdn_prepare_body(p, c, &key, error);
    for (uint32_t i = 0; i < p->op_cnt; i++) p->ops[i].left_out = p->outcomes[i];
    p->checked = before.checked;
    p->signatures = before.signatures;
    memcpy(p->event_id_sum, before.event_id_sum, 32);
    return rc;
}

/* Messages that are hashed side by side, whatever they are. */
struct hashing {
    uint32_t cnt;
    struct dsdn_sha256_job jobs[512];
    uint8_t heads[512][DSDN_BUNDLE_HEAD_LEN];
};

static struct dsdn_sha256_job *next_job(struct hashing *h)
{
    if (h->cnt == sizeof h->jobs / sizeof *h->jobs) {
        dsdn_sha256_many(h->jobs, h->cnt);
        h->cnt = 0;
    }
    return &h->jobs[h->cnt++];
}

static void bundle_messages(struct dsdn_prepared *p, struct hashing *h)
{
    for (uint32_t i = 0; i < p->bundle_cnt; i++) {
        const struct dsdn_bundle *b = &p->bundles[i].bundle;
        if (b->kind == DSDN_BUNDLE_AUTHORITY) continue;
        struct dsdn_sha256_job *job = next_job(h);
        uint8_t *head = h->heads[h->cnt - 1];
        dsdn_bundle_head(p->batch.header.genesis, b, head);
        *job = (struct dsdn_sha256_job){head, b->events, DSDN_BUNDLE_HEAD_LEN, b->events_len, p->bundles[i].message};
    }
}

static const char evid_tag[] = "dsdn/evid/1";

/* Ids of different bundles and batches that are hashed side by side. */
struct loose_ids {
    uint32_t cnt;
    struct dsdn_sha256_job jobs[64];
    uint8_t messages[64][64], ids[64][32];
    uint8_t *sums[64];
};

static void add_loose_ids(struct loose_ids *l)
{
    dsdn_sha256_many(l->jobs, l->cnt);
    for (uint32_t i = 0; i < l->cnt; i++)
        for (size_t k = 0; k < 32; k += 8) dsdn_store64(l->sums[i] + k, dsdn_load64(l->sums[i] + k) ^ dsdn_load64(l->ids[i] + k));
    l->cnt = 0;
}

/* All ids of a bundle share everything but the event index: one block each.  Those that would leave more than half of the lanes
 * empty are hashed together with those of other bundles. */
static void event_ids(struct dsdn_prepared *p, struct loose_ids *loose)
{
    const uint32_t lanes = (uint32_t)dsdn_sha256_lanes();
    for (uint32_t i = 0; i < p->bundle_cnt; i++) {
        const struct dsdn_prepared_bundle *b = &p->bundles[i];
        uint8_t message[1 + sizeof evid_tag - 1 + 32 + 4 + 4] = {sizeof evid_tag - 1}, *at = message + 1;
        memcpy(at, evid_tag, sizeof evid_tag - 1);
        at += sizeof evid_tag - 1;
        memcpy(at, b->bundle.kind == DSDN_BUNDLE_AUTHORITY ? p->batch.hash : b->message, 32);
        at += 32;
        if (b->bundle.kind == DSDN_BUNDLE_AUTHORITY) {
            dsdn_store32(at, i);
            at += 4;
        }
        const uint32_t len = (uint32_t)(at - message) + 4, rest = b->op_cnt % lanes;
        uint32_t done = 2 * rest > lanes ? b->op_cnt : b->op_cnt - rest;
        if (done) dsdn_sha256_counted(message, len, 0, done, p->event_id_sum, NULL);
        for (; done < b->op_cnt; done++) {
            uint8_t *copy = memcpy(loose->messages[loose->cnt], message, sizeof message);
            dsdn_store32(copy + len - 4, done);
            loose->sums[loose->cnt] = p->event_id_sum;
            loose->jobs[loose->cnt] = (struct dsdn_sha256_job){copy, NULL, len, 0, loose->ids[loose->cnt]};
            if (++loose->cnt == sizeof loose->jobs / sizeof *loose->jobs) add_loose_ids(loose);
        }
    }
}

struct dsdn_sha256_job dsdn_prepare_body_job(const struct dsdn_batch *batch, uint8_t out[32])
{
    static const uint8_t tag[] = "\x0b"
                                 "dsdn/body/1";
    return (struct dsdn_sha256_job){tag, batch->body, sizeof tag - 1, batch->header.body_len, out};
}

int dsdn_prepare_bad_body(const struct dsdn_batch *batch, struct dsdn_error *error)
{
    dsdn_fail(error, DSDN_E_BODY_HASH, "the body does not match the hash in its header");
    return dsdn_error_in(error, batch->header.sequence), DSDN_E_BODY_HASH;
}

enum { GROUP_MAX = 128 };

int dsdn_prepare_hashes(struct dsdn_prepared *const *batches, uint32_t cnt, uint32_t checks,
                        struct dsdn_error *error)
{
    struct hashing h;
    struct loose_ids loose;
    uint8_t hashes[GROUP_MAX][32];
    int rc = DSDN_OK;
    loose.cnt = 0;
    for (uint32_t from = 0; !rc && from < cnt; from += GROUP_MAX) {
        uint32_t n = cnt - from < GROUP_MAX ? cnt - from : GROUP_MAX;
        h.cnt = 0;
        for (uint32_t i = 0; checks & DSDN_CHECK_BODY && i < n; i++)
            *next_job(&h) = dsdn_prepare_body_job(&batches[from + i]->batch, hashes[i]);
        for (uint32_t i = 0; checks & (DSDN_CHECK_EVENT_IDS | DSDN_CHECK_SIGNATURES) && i < n; i++)
            bundle_messages(batches[from + i], &h);
        dsdn_sha256_many(h.jobs, h.cnt);
        for (uint32_t i = 0; i < n; i++) {
            struct dsdn_prepared *p = batches[from + i];
            if (checks & DSDN_CHECK_BODY && !dsdn_equal32(hashes[i], p->batch.header.body_hash)) {
                rc = dsdn_prepare_bad_body(&p->batch, error);
                break;
            }
            if (checks & DSDN_CHECK_EVENT_IDS) event_ids(p, &loose);
            p->checked |= checks & (DSDN_CHECK_BODY | DSDN_CHECK_EVENT_IDS);
        }
    }
    add_loose_ids(&loose);
    return rc;
}

/* ---- signatures ---- */

/* Signatures that are verified together. */
enum { TOGETHER = 256 };

struct together {
    uint32_t cnt;
    struct dsdn_signature_span *spans[TOGETHER];
    uint32_t numbers[TOGETHER]; /* as in dsdn_prepare_verify */
    struct dsdn_signature items[TOGETHER];
    uint8_t digests[TOGETHER][32];
    uint32_t job_cnt; /* digests that are made together, of texts that lie here */
    size_t text_len;
    struct dsdn_sha256_job jobs[TOGETHER];
    uint8_t text[64 << 10];
};

static struct dsdn_op *embedded_op(const struct dsdn_prepared *p, uint32_t number)
{
    return &p->ops[p->embedded[number - 1 - p->bundle_cnt]];
}

/* NULL if the signature with this number is not one of p->listed. */
static struct dsdn_listed_signature *listed_at(const struct dsdn_prepared *p, uint32_t number)
{
    uint32_t first = 1 + p->bundle_cnt + p->embedded_cnt;
    return number < first ? NULL : &p->listed[number - first];
}

/* What the embedded signature of an op signs; false when the payload has none that could be good. */
static bool embedded_signature(struct together *t, const struct dsdn_prepared *p, const struct dsdn_catalogue *c,
                               uint32_t number, struct dsdn_signature *out, uint8_t digest[32])
{
    const struct dsdn_op *op = embedded_op(p, number);
    struct dsdn_embedded signature;
    uint32_t bundle, index;
    dsdn_prepared_position(p, (uint32_t)(op - p->ops), &bundle, &index);
    const struct dsdn_bundle *b = &p->bundles[bundle].bundle;
    const struct dsdn_event_desc *desc = &c->events->events[op->event];
    if (!dsdn_reducer_embedded(&c->reducers[op->event], op->payload, op->len, op->version, &signature)) return false;
    uint8_t *text = t->text + t->text_len;
    size_t len = dsdn_embedded_text(desc, op->version, signature.field, p->batch.header.genesis, b->author, b->nonce,
                                    op->payload, op->len, text, sizeof t->text - t->text_len);
    if (len)
        t->jobs[t->job_cnt++] = (struct dsdn_sha256_job){text, NULL, len, 0, digest};
    else if (dsdn_embedded_message(desc, op->version, signature.field, p->batch.header.genesis, b->author, b->nonce,
                                   op->payload, op->len, digest, NULL))
        return false;
    t->text_len += len;
    *out = (struct dsdn_signature){signature.key, signature.signature, digest, 32};
    return true;
}

/* Adds signature number `number` if there is one. */
static void gather(struct together *t, struct dsdn_signature_span *span, uint32_t number)
{
    static const uint8_t batch_tag[] = "\x0c"
                                       "dsdn/batch/1";
    const struct dsdn_prepared *p = span->p;
    struct dsdn_signature *item = &t->items[t->cnt];
    uint8_t *digest = t->digests[t->cnt];
    const struct dsdn_listed_signature *listed = listed_at(p, number);
    if (number == 0) {
        if (p->catalogue->certified) return;
        t->jobs[t->job_cnt++] = (struct dsdn_sha256_job){batch_tag, p->batch.bytes, sizeof batch_tag - 1, DSDN_HEADER_LEN, digest};
        *item = (struct dsdn_signature){p->batch.header.publisher, p->batch.signature, digest, 32};
    } else if (number <= p->bundle_cnt) {
        const struct dsdn_prepared_bundle *b = &p->bundles[number - 1];
        if (b->bundle.kind == DSDN_BUNDLE_AUTHORITY) return;
        *item = (struct dsdn_signature){b->bundle.author, b->bundle.signature, b->message, 32};
    } else if (listed) {
        *item = (struct dsdn_signature){listed->key, listed->signature, listed->digest, 32};
    } else if (!embedded_signature(t, p, span->catalogue, number, item, digest)) {
        embedded_op(p, number)->embedded = DSDN_EMBEDDED_BAD;
        return;
    }
    t->spans[t->cnt] = span;
    t->numbers[t->cnt++] = number;
}

/* Verifies what was gathered. */
static void settle(struct together *t, struct dsdn_key_cache *cache)
{
    bool good[TOGETHER];
    dsdn_sha256_many(t->jobs, t->job_cnt);
    dsdn_verify_many(cache, t->items, t->cnt, good);
    for (uint32_t i = 0; i < t->cnt; i++) {
        struct dsdn_signature_span *span = t->spans[i];
        struct dsdn_listed_signature *listed = listed_at(span->p, t->numbers[i]);
        uint8_t verdict = good[i] ? DSDN_EMBEDDED_GOOD : DSDN_EMBEDDED_BAD;
        if (listed)
            listed->verdict = verdict;
        else if (t->numbers[i] > span->p->bundle_cnt)
            embedded_op(span->p, t->numbers[i])->embedded = verdict;
        else if (!good[i] && t->numbers[i] < span->bad)
            span->bad = t->numbers[i];
    }
    t->cnt = t->job_cnt = 0;
    t->text_len = 0;
}

void dsdn_prepare_verify_spans(struct dsdn_signature_span *spans, uint32_t cnt, struct dsdn_key_cache *cache)
{
    struct together t;
    t.cnt = t.job_cnt = 0;
    t.text_len = 0;
    for (struct dsdn_signature_span *span = spans; span < spans + cnt; span++) {
        span->bad = UINT32_MAX;
        for (uint32_t i = span->from; span->bad == UINT32_MAX && i < span->to; i++) {
            gather(&t, span, i);
            if (t.cnt == TOGETHER) settle(&t, cache);
        }
    }
    if (t.cnt) settle(&t, cache);
}

int dsdn_prepare_bad_signature(const struct dsdn_signature_span *span, struct dsdn_error *error)
{
    if (span->bad > 0) {
        dsdn_fail(error, DSDN_E_SIGNATURE, "a bundle's signature does not verify under its author's key");
        return located(error, span->p, span->bad - 1, UINT32_MAX), DSDN_E_SIGNATURE;
    }
    dsdn_fail(error, DSDN_E_SIGNATURE, "the batch signature does not verify under its publisher's key");
    return dsdn_error_in(error, span->p->batch.header.sequence), DSDN_E_SIGNATURE;
}

/* Runs the catalogue's check on the events of the bundles whose signatures have the numbers [from, to). */
static int check_bundles(const struct dsdn_prepared *p, uint32_t from, uint32_t to, struct dsdn_error *error)
{
    const struct dsdn_catalogue *c = p->catalogue;
    if (!c->check || p->unknown_type) return DSDN_OK; /* dsdn_engine_judge refuses unknown types */
    for (uint32_t number = from ? from : 1; number < to && number <= p->bundle_cnt; number++) {
        const struct dsdn_prepared_bundle *b = &p->bundles[number - 1];
        for (uint32_t i = 0; i < b->op_cnt; i++) {
            const struct dsdn_op *op = &p->ops[b->first_op + i];
            int rc = c->check(p->batch.header.genesis, c->events->events[op->event].type, op->version, op->payload, op->len, error);
            if (rc) return located(error, p, number - 1, i), rc;
        }
    }
    return DSDN_OK;
}

uint32_t dsdn_prepared_signatures(const struct dsdn_prepared *p)
{
    return 1 + p->bundle_cnt + p->embedded_cnt + p->listed_cnt;
}

int dsdn_prepare_verify(struct dsdn_prepared *p, const struct dsdn_catalogue *c, uint32_t from, uint32_t to,
                        struct dsdn_key_cache *cache, struct dsdn_error *error)
{
    struct dsdn_signature_span span = {p, c, from, to < dsdn_prepared_signatures(p) ? to : dsdn_prepared_signatures(p), 0};
    dsdn_prepare_verify_spans(&span, 1, cache);
    return span.bad != UINT32_MAX ? dsdn_prepare_bad_signature(&span, error) : check_bundles(p, from, span.to, error);
}

int dsdn_prepare_signatures(struct dsdn_prepared *p, bool batch, uint32_t from, uint32_t to,
                            struct dsdn_key_cache *cache, struct dsdn_error *error)
{
    if (to > p->bundle_cnt) to = p->bundle_cnt;
    if (batch && from == 0) return dsdn_prepare_verify(p, NULL, 0, 1 + to, cache, error);
    int rc = batch ? dsdn_prepare_verify(p, NULL, 0, 1, cache, error) : DSDN_OK;
    return rc || from >= to ? rc : dsdn_prepare_verify(p, NULL, 1 + from, 1 + to, cache, error);
}

void dsdn_prepare_embedded(struct dsdn_prepared *p, const struct dsdn_catalogue *c, uint32_t from,
                           uint32_t to, struct dsdn_key_cache *cache)
{
    uint32_t first = 1 + p->bundle_cnt;
    if (to > p->embedded_cnt) to = p->embedded_cnt;
    if (from < to) (void)dsdn_prepare_verify(p, c, first + from, first + to, cache, NULL);
}

void dsdn_prepared_position(const struct dsdn_prepared *p, uint32_t op, uint32_t *bundle, uint32_t *index)
{
    uint32_t low = 0, high = p->bundle_cnt; /* last bundle whose first op is not behind op */
    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;
        if (p->bundles[middle].first_op <= op)
            low = middle;
        else
            high = middle;
    }
    *bundle = low;
    *index = op - p->bundles[low].first_op;
}

void dsdn_prepared_event_id(const struct dsdn_prepared *p, uint32_t op, uint8_t id[32])
{
    uint32_t bundle, index;
    dsdn_prepared_position(p, op, &bundle, &index);
    const struct dsdn_bundle *b = &p->bundles[bundle].bundle;
    if (b->kind == DSDN_BUNDLE_AUTHORITY) {
        dsdn_event_id_authority(p->batch.hash, bundle, index, id);
        return;
    }
    uint8_t message[32];
    dsdn_bundle_message(p->batch.header.genesis, b, message);
    dsdn_event_id(message, index, id);
}
