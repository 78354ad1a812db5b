#include "statemachine/batch_group.h"

#include "log/codec/batch_form.h"
#include "statemachine/engine/prepare_parts.h"

#include <stdlib.h>

enum {
    SIGNATURES = 192,      /* in a full group */
    BYTES = 2 << 20,       /* in a full group, apart from its last batch */
    KEPT_BYTES = 4 * BYTES, /* of memory in the slots of an empty group */
    COSTLY_BATCHES = 4,    /* in a full group of a catalogue with a `check`, which can take a second for one event */
    PORTION = 128,         /* signatures of one task, where several threads share a batch */
    AT_BUNDLE_COUNT = 185  /* in a header */
};

struct dsdn_portion {
    struct dsdn_task task;
    struct dsdn_prepared *p;
    uint32_t from, to;
    int rc;
    struct dsdn_error error;
};

/* Says in which record a fault is.  Whoever saw only the batch may have counted from its start: that is no
 * place in the file, and bundle and event say it better. */
static void fail(struct dsdn_batch_slot *s, int rc)
{
    if (!(s->rc = rc)) return;
    if (!s->error.file[0]) s->error.offset = DSDN_NO_OFFSET;
    dsdn_error_at(&s->error, s->record.file, s->record.offset);
    dsdn_error_in(&s->error, s->record.sequence);
}

/* ---- form and hashes ---- */

/* dsdn_batch_decode, with the batch hashes computed side by side. */
static void decode_headers(struct dsdn_batch_group *g)
{
    static const uint8_t tag[] = "\x0e"
                                 "dsdn/batchid/1";
    struct dsdn_sha256_job jobs[DSDN_BATCH_GROUP_MAX];
    uint32_t n = 0;
    for (struct dsdn_batch_slot *s = g->slots; s < g->slots + g->cnt; s++) {
        struct dsdn_batch *b = &s->prepared.batch;
        const struct dsdn_record *r = &s->record;
        if (!s->rc) fail(s, dsdn_record_check(r, &s->error));
        if (!s->rc) fail(s, dsdn_batch_decode_form(r->batch, r->len, b, &s->error));
        if (s->rc) continue;
        s->prepared.catalogue = g->catalogue;
        jobs[n++] = (struct dsdn_sha256_job){tag, r->batch, sizeof tag - 1, DSDN_HEADER_LEN, b->hash};
    }
    dsdn_sha256_many(jobs, n);
}

static void decode_bodies(struct dsdn_batch_group *g)
{
    struct dsdn_sha256_job jobs[DSDN_BATCH_GROUP_MAX];
    uint8_t hashes[DSDN_BATCH_GROUP_MAX][32];
    struct dsdn_prepared *good[DSDN_BATCH_GROUP_MAX];
    struct dsdn_hash_key key;
    uint32_t n = 0, body = g->checks & DSDN_CHECK_BODY;
    dsdn_hash_key_make(&key, g->seed);
    for (uint32_t i = 0; body && i < g->cnt; i++)
        if (!g->slots[i].rc && g->slots[i].hashes) jobs[n++] = dsdn_prepare_body_job(&g->slots[i].prepared.batch, hashes[i]);
    dsdn_sha256_many(jobs, n);
    n = 0;
    for (uint32_t i = 0; i < g->cnt; i++) {
        struct dsdn_batch_slot *s = &g->slots[i];
        const struct dsdn_header *h = &s->prepared.batch.header;
        if (s->rc) continue;
        bool altered = body && s->hashes && !dsdn_equal32(hashes[i], h->body_hash);
        int rc = altered && g->strangers ? DSDN_OK : dsdn_prepare_body(&s->prepared, g->catalogue, &key, &s->error);
        if (!rc && h->sequence != s->record.sequence)
            rc = dsdn_fail(&s->error, DSDN_E_CHAIN, "a record of sequence %llu holds batch %llu", (unsigned long long)s->record.sequence,
                           (unsigned long long)h->sequence);
        if (!rc && altered) rc = dsdn_prepare_bad_body(&s->prepared.batch, &s->error);
        fail(s, rc);
        if (rc || !s->hashes) continue;
        s->prepared.checked = body;
        good[n++] = &s->prepared;
    }
    (void)dsdn_prepare_hashes(good, n, g->checks & ~DSDN_CHECK_BODY, NULL); /* only a body can fail it */
}

/* ---- signatures ---- */

/* Without a check of signatures only those inside payloads are verified, which reducers need.  A takeover batch (publisher zero)
 * carries a certificate instead of its own, which the engine judges. */
static uint32_t first_signature(const struct dsdn_batch_group *g, const struct dsdn_batch_slot *s)
{
    if (!s->signatures || !s->hashes) return 1 + s->prepared.bundle_cnt;
    return g->strangers || dsdn_zero32(s->prepared.batch.header.publisher) ? 1 : 0;
}

static void verify_together(struct dsdn_batch_slot *const *slots, struct dsdn_signature_span *spans, uint32_t cnt,
                            struct dsdn_key_cache *cache)
{
    dsdn_prepare_verify_spans(spans, cnt, cache);
    for (uint32_t i = 0; i < cnt; i++)
        if (spans[i].bad != UINT32_MAX) fail(slots[i], dsdn_prepare_bad_signature(&spans[i], &slots[i]->error));
}

static void verify_publishers(struct dsdn_batch_group *g, struct dsdn_key_cache *cache)
{
    struct dsdn_batch_slot *slots[DSDN_BATCH_GROUP_MAX];
    struct dsdn_signature_span spans[DSDN_BATCH_GROUP_MAX];
    uint32_t n = 0;
    for (struct dsdn_batch_slot *s = g->slots; s < g->slots + g->cnt; s++) {
        if (s->rc) continue;
        slots[n] = s;
        spans[n++] = (struct dsdn_signature_span){.p = &s->prepared, .to = 1};
    }
    verify_together(slots, spans, n, cache);
}

/* A portion has too few new authors to fill the vectors that check keys, so those of a group are checked together. */
static void check_authors(const struct dsdn_batch_group *g)
{
    struct dsdn_key_pool *keys = dsdn_workers_keys(g->workers);
    struct dsdn_signature items[256];
    size_t n = 0;
    for (const struct dsdn_batch_slot *s = g->slots; s < g->slots + g->cnt; s++) {
        if (s->rc || !s->signatures || !s->hashes || s->prepared.signed_cnt > 2 * PORTION) continue;
        for (uint32_t k = 0; k < s->prepared.bundle_cnt; k++) {
            const struct dsdn_bundle *b = &s->prepared.bundles[k].bundle;
            if (b->kind != DSDN_BUNDLE_AUTHORITY) items[n++].public_key = b->author;
            if (n < sizeof items / sizeof *items) continue;
            dsdn_key_pool_add(keys, items, n);
            n = 0;
        }
    }
    if (n) dsdn_key_pool_add(keys, items, n);
}

static void verify_portion(struct dsdn_task *task, struct dsdn_key_cache *cache)
{
    struct dsdn_portion *part = (struct dsdn_portion *)task;
    part->rc = dsdn_prepare_verify(part->p, part->p->catalogue, part->from, part->to, cache, &part->error);
}

/* Makes tasks of the signatures of one batch.  A catalogue's check costs about a signature for each event, so a portion then has about
 * PORTION events. */
static void share_out(struct dsdn_batch_group *g, struct dsdn_batch_slot *s)
{
    struct dsdn_prepared *p = &s->prepared;
    uint32_t first = first_signature(g, s), len = PORTION;
    if (s->signatures && g->catalogue->check && p->op_cnt) len = (uint32_t)(((uint64_t)PORTION * p->bundle_cnt + p->op_cnt - 1) / p->op_cnt);
    uint32_t cnt = (dsdn_prepared_signatures(p) - first + len - 1) / len;
    if (cnt > s->portion_cap) {
        free(s->portions);
        s->portions = malloc(cnt * sizeof *s->portions);
        s->portion_cap = s->portions ? cnt : 0;
        if (!s->portions) {
            fail(s, dsdn_fail(&s->error, DSDN_E_NO_MEMORY, "no memory to verify the signatures of a batch"));
            return;
        }
    }
    s->portion_cnt = cnt;
    for (uint32_t i = 0; i < cnt; i++)
        s->portions[i] = (struct dsdn_portion){{.run = verify_portion}, p, first + i * len, first + (i + 1) * len, 0, DSDN_ERROR_INIT};
    while (cnt--) dsdn_workers_add_first(g->workers, &s->portions[cnt].task);
}

static void verify(struct dsdn_batch_group *g, struct dsdn_key_cache *cache)
{
    struct dsdn_batch_slot *slots[DSDN_BATCH_GROUP_MAX];
    struct dsdn_signature_span spans[DSDN_BATCH_GROUP_MAX];
    uint32_t n = 0;
    if (g->signature_cnt > PORTION) check_authors(g);
    for (struct dsdn_batch_slot *s = g->slots; s < g->slots + g->cnt; s++) {
        if (s->rc || s->held) continue;
        uint32_t from = first_signature(g, s), to = dsdn_prepared_signatures(&s->prepared);
        if (g->catalogue->check || to - from > 2 * PORTION) {
            share_out(g, s);
            continue;
        }
        slots[n] = s;
        spans[n++] = (struct dsdn_signature_span){.p = &s->prepared, .catalogue = g->catalogue, .from = from, .to = to};
    }
    verify_together(slots, spans, n, cache);
}

/* ---- a group ---- */

static void prepare(struct dsdn_task *task, struct dsdn_key_cache *cache)
{
    struct dsdn_batch_group *g = (struct dsdn_batch_group *)task;
    struct dsdn_prepared *good[DSDN_BATCH_GROUP_MAX];
    uint32_t n = 0;
    decode_headers(g);
    if (g->strangers) verify_publishers(g, cache);
    decode_bodies(g);
    for (uint32_t i = 0; i < g->cnt; i++)
        if (!g->slots[i].rc) dsdn_prepare_list(&g->slots[i].prepared, &g->approvers);
    for (uint32_t i = 0; i < g->cnt; i++)
        if (!g->slots[i].rc) good[n++] = &g->slots[i].prepared;
    dsdn_prepare_hints(good, n); /* first, because the tables of keys push the bodies out of the cache */
    verify(g, cache);
}

void dsdn_batch_group_init(struct dsdn_batch_group *g, struct dsdn_workers *workers, const struct dsdn_catalogue *catalogue, uint64_t seed,
                           uint32_t checks)
{
    g->task.run = prepare;
    g->workers = workers;
    g->catalogue = catalogue;
    g->seed = seed;
    g->checks = checks;
}

struct dsdn_batch_slot *dsdn_batch_group_slot(struct dsdn_batch_group *g)
{
    struct dsdn_batch_slot *s = &g->slots[g->cnt];
    if (g->used == g->cnt) g->used++;
    s->rc = DSDN_OK;
    s->error = (struct dsdn_error)DSDN_ERROR_INIT;
    return s;
}

/* A body takes one lane of SHA-256.  Bodies of one length need a multiple of the lanes, and a long one needs enough others beside it. */
static bool fills_lanes(const struct dsdn_batch_group *g)
{
    const size_t lanes = dsdn_sha256_lanes();
    size_t longest = 0;
    if (g->cnt % lanes) return false;
    for (const struct dsdn_batch_slot *s = g->slots; s < g->slots + g->cnt; s++)
        if (!s->rc && s->record.len > longest) longest = s->record.len;
    return g->bytes >= lanes * (longest - longest / 8);
}

bool dsdn_batch_group_add(struct dsdn_batch_group *g)
{
    const struct dsdn_batch_slot *s = &g->slots[g->cnt++];
    if (!s->rc && s->record.len >= DSDN_HEADER_LEN) { /* an estimate: nothing is checked yet */
        uint32_t bundles = dsdn_load32(s->record.batch + AT_BUNDLE_COUNT);
        g->signature_cnt += 1 + (bundles < SIGNATURES ? bundles : SIGNATURES);
        g->bytes += s->record.len + s->record.certificate.len;
    }
    if (g->cnt == (g->catalogue->check ? COSTLY_BATCHES : DSDN_BATCH_GROUP_MAX) || g->bytes >= BYTES) return true;
    return (g->signature_cnt >= SIGNATURES || g->bytes >= BYTES / 2) && fills_lanes(g);
}

void dsdn_batch_group_start(struct dsdn_batch_group *g)
{
    dsdn_workers_add(g->workers, &g->task);
}

void dsdn_batch_group_wait(struct dsdn_batch_group *g)
{
    dsdn_workers_wait(g->workers, &g->task);
}

void dsdn_batch_group_release(struct dsdn_batch_group *g, struct dsdn_batch_slot *s)
{
    s->held = false;
    share_out(g, s);
}

static void cancel_portions(struct dsdn_batch_group *g, struct dsdn_batch_slot *s)
{
    while (s->portion_cnt) dsdn_workers_cancel(g->workers, &s->portions[--s->portion_cnt].task);
}

int dsdn_batch_group_finish(struct dsdn_batch_group *g, struct dsdn_batch_slot *s)
{
    for (uint32_t i = 0; !s->rc && i < s->portion_cnt; i++) {
        struct dsdn_portion *part = &s->portions[i];
        dsdn_workers_wait(g->workers, &part->task);
        if (part->rc) s->error = part->error;
        fail(s, part->rc);
    }
    cancel_portions(g, s);
    return s->rc;
}

static void free_slots(struct dsdn_batch_group *g)
{
    for (struct dsdn_batch_slot *s = g->slots; s < g->slots + g->used; s++) {
        dsdn_buffer_free(&s->buffer);
        dsdn_prepared_free(&s->prepared);
        free(s->portions);
        s->portions = NULL;
        s->portion_cap = 0;
    }
}

/* Each slot keeps room for the largest batch that it has held. */
static size_t kept_bytes(const struct dsdn_batch_group *g)
{
    size_t bytes = 0;
    for (const struct dsdn_batch_slot *s = g->slots; s < g->slots + g->used; s++)
        bytes += s->buffer.cap + s->prepared.op_cap * sizeof *s->prepared.ops + s->prepared.listed_cap * sizeof *s->prepared.listed;
    return bytes;
}

void dsdn_batch_group_clear(struct dsdn_batch_group *g)
{
    if (!g->cnt) return;
    dsdn_workers_cancel(g->workers, &g->task);
    for (struct dsdn_batch_slot *s = g->slots; s < g->slots + g->cnt; s++) cancel_portions(g, s);
    if (kept_bytes(g) > KEPT_BYTES + 2 * g->bytes) free_slots(g);
    g->cnt = g->signature_cnt = 0;
    g->bytes = 0;
}

void dsdn_batch_group_free(struct dsdn_batch_group *g)
{
    dsdn_batch_group_clear(g);
    free_slots(g);
}
