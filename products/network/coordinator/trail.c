#include "products/network/coordinator/trail.h"

#include "log/array.h"
#include "log/batch.h"
#include "roles/dsdn.h"
#include "roles/storage/chunk.h"

#include <stdlib.h>

enum { BATCHES_A_TURN = 64, BYTES_A_TURN = 4 << 20 };

struct trail *trail_open(struct dsdn_follow *follow)
{
    struct trail *t = calloc(1, sizeof *t);
    struct dsdn_store_info info;
    if (!t || !dsdn_hash_table_reserve(&t->by_nonce, TRAIL_WRITES)) {
        free(t);
        return NULL;
    }
    dsdn_store_info(dsdn_follow_store(follow), &info);
    t->follow = follow;
    t->first = t->next = info.first_sequence;
    t->ordinal = info.first_event;
    for (size_t i = 0; i < sizeof t->seen / sizeof *t->seen; i++) t->seen[i].ordinal = UINT64_MAX;
    return t;
}

void trail_close(struct trail *t)
{
    if (!t) return;
    dsdn_buffer_free(&t->buffer);
    free(t->keys);
    dsdn_hash_table_free(&t->by_key);
    dsdn_hash_table_free(&t->by_nonce);
    free(t->begins);
    free(t);
}

/* ---- keys ---- */

static struct trail_key *find(const struct trail *t, const uint8_t key[32])
{
    DSDN_HASH_TABLE_FIND(found, &t->by_key, key, 32)
        if (dsdn_equal32(t->keys[found.value].key, key)) return &t->keys[found.value];
    return NULL;
}

const struct trail_key *trail_find(const struct trail *t, const uint8_t key[32])
{
    return find(t, key);
}

/* The row that an event is about, where it is one of those that are remembered. */
static bool key_of(const struct dsdn_frame *f, uint8_t key[32])
{
    enum { NODES = 0x01, HEARTBEAT = 0x0105, OBJECT = 0x0201 };
    if (f->type == OBJECT && f->len >= 64) {
        dsdn_object_key(f->payload + 32, f->payload, key); /* object, owner */
        return true;
    }
    if (f->type >> 8 != NODES || f->type == HEARTBEAT || f->len < 32) return false;
    memcpy(key, f->payload, 32); /* all of them begin with the node */
    return true;
}

static int remember(struct trail *t, const struct dsdn_frame *f, uint64_t ordinal, struct dsdn_error *error)
{
    struct trail_key added = {.first = {ordinal, f->type}, .newest = {ordinal, f->type}};
    if (!key_of(f, added.key)) return DSDN_OK;
    struct trail_key *known = find(t, added.key);
    if (known) {
        known->newest = added.newest;
        return DSDN_OK;
    }
    if (!dsdn_hash_table_reserve(&t->by_key, t->key_cnt + 1) || !ARRAY_ADD(t->keys, t->key_cnt, t->key_cap, added))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the events of %u rows", t->key_cnt);
    dsdn_hash_table_add(&t->by_key, added.key, 32, t->key_cnt - 1);
    return DSDN_OK;
}

/* ---- writes ---- */

static void see(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    struct trail *t = self;
    if (step->kind != DSDN_STEP_EVENT) return;
    uint64_t ordinal = dsdn_head(s)->event_count + step->number;
    size_t at = ordinal % (sizeof t->seen / sizeof *t->seen);
    t->seen[at].ordinal = ordinal;
    t->seen[at].outcome = step->outcome;
}

/* Watching costs time, so it is done only while somebody waits for an outcome. */
static void watch(struct trail *t)
{
    dsdn_engine_observe(dsdn_follow_engine(t->follow), t->pending ? see : NULL, t);
}

/* The key of `by_nonce`. */
struct use {
    uint8_t author[32];
    uint64_t nonce;
};

static struct use use_of(const uint8_t author[32], uint64_t nonce)
{
    struct use use = {.nonce = nonce};
    memcpy(use.author, author, 32);
    return use;
}

static void tell(const struct trail *t, const struct trail_write *w)
{
    if (t->told) t->told(t->self, w);
}

/* Makes room for a new one. */
static void forget(struct trail *t, struct trail_write *w)
{
    const struct use use = use_of(w->author, w->nonce);
    dsdn_hash_table_remove(&t->by_nonce, &use, sizeof use, (uintptr_t)w);
    t->pending -= w->state == TRAIL_PENDING;
}

const struct trail_write *trail_wrote(struct trail *t, const uint8_t author[32], uint64_t nonce,
                                      const uint8_t message[32])
{
    struct trail_write *w = &t->writes[t->write_cnt % TRAIL_WRITES];
    if (t->write_cnt++ >= TRAIL_WRITES) forget(t, w);
    const struct use use = use_of(author, nonce);
    dsdn_hash_table_add(&t->by_nonce, &use, sizeof use, (uintptr_t)w);
    *w = (struct trail_write){.nonce = nonce};
    dsdn_event_id(message, 0, w->id);
    memcpy(w->author, author, 32);
    memcpy(w->message, message, 32);
    t->pending++;
    watch(t);
    tell(t, w);
    return w;
}

static uint32_t writes_kept(const struct trail *t)
{
    return t->write_cnt < TRAIL_WRITES ? (uint32_t)t->write_cnt : TRAIL_WRITES;
}

const struct trail_write *trail_write_find(const struct trail *t, const uint8_t id[32])
{
    for (uint32_t i = 0; i < writes_kept(t); i++)
        if (dsdn_equal32(t->writes[i].id, id) || dsdn_equal32(t->writes[i].message, id)) return &t->writes[i];
    return NULL;
}

/* The pool may have replaced the write, and another pool may have had a different bundle with its nonce. */
static bool is_bundle(const struct trail *t, const struct trail_write *w, const struct dsdn_bundle *b)
{
    uint8_t message[32];
    dsdn_bundle_message(dsdn_head(dsdn_engine_state(dsdn_follow_engine(t->follow)))->genesis, b, message);
    return dsdn_equal32(message, w->message);
}

static void judge(const struct trail *t, struct trail_write *w, const struct dsdn_bundle *b)
{
    w->judged = true;
    if (!is_bundle(t, w, b)) {
        w->outcome = DSDN_RESULT(DUPLICATE);
        return;
    }
    for (uint64_t event = w->ordinal; event < w->ordinal + b->event_count; event++) {
        size_t place = event % (sizeof t->seen / sizeof *t->seen);
        if (t->seen[place].ordinal != event)
            w->judged = false;
        else if (!w->outcome)
            w->outcome = t->seen[place].outcome;
    }
}

/* The bundle decides every pending write with its author and nonce. */
static void resolve(struct trail *t, const struct dsdn_bundle *b, uint64_t ordinal)
{
    if (!t->pending) return;
    const struct use use = use_of(b->author, b->nonce);
    DSDN_HASH_TABLE_FIND(found, &t->by_nonce, &use, sizeof use) {
        struct trail_write *w = found.item;
        if (w->state != TRAIL_PENDING || w->nonce != b->nonce || !dsdn_equal32(w->author, b->author))
            continue;
        w->state = TRAIL_APPLIED;
        w->sequence = t->next;
        w->ordinal = ordinal;
        judge(t, w, b);
        t->pending--;
        tell(t, w);
    }
}

/* What is below `settled` counts for ever. */
static void settle(struct trail *t, uint64_t settled)
{
    for (uint32_t i = 0; settled != t->settled && i < writes_kept(t); i++) {
        struct trail_write *w = &t->writes[i];
        if (w->state != TRAIL_APPLIED || w->sequence >= settled) continue;
        w->state = TRAIL_FINAL;
        tell(t, w);
    }
    t->settled = settled;
}

/* ---- reading ---- */

static int take(struct trail *t, const struct dsdn_record *record, struct dsdn_error *error)
{
    struct dsdn_batch batch;
    struct dsdn_bundle bundle;
    struct dsdn_frame frame;
    int rc = dsdn_batch_decode(record->batch, record->len, &batch, error);
    if (rc) return rc;
    const uint8_t *p = batch.body, *end = p + batch.header.body_len;
    while (p < end) {
        if ((rc = dsdn_bundle_next(batch.bytes, &p, end, &bundle, error))) return rc;
        if (bundle.kind != DSDN_BUNDLE_AUTHORITY) resolve(t, &bundle, t->ordinal);
        const uint8_t *e = bundle.events, *last = e + bundle.events_len;
        for (; e < last; t->ordinal++) {
            rc = dsdn_frame_next(batch.bytes, &e, last, &frame, error);
            if (!rc) rc = remember(t, &frame, t->ordinal, error);
            if (rc) return rc;
        }
    }
    return DSDN_OK;
}

static int begin_add(struct trail *t, struct dsdn_error *error)
{
    if (!ARRAY_ADD(t->begins, t->begin_cnt, t->begin_cap, t->ordinal))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an index of %zu batches", t->begin_cnt + 1);
    return DSDN_OK;
}

/* Batches were taken back: what they left here is not told apart from the rest, so all is read again. */
static void begin_anew(struct trail *t)
{
    struct dsdn_store_info info;
    dsdn_store_info(dsdn_follow_store(t->follow), &info);
    for (uint32_t i = 0; i < writes_kept(t); i++) { /* what counts again is found again */
        struct trail_write *w = &t->writes[i];
        if (w->state == TRAIL_FINAL) continue;
        if (w->state == TRAIL_APPLIED) t->pending++;
        w->state = TRAIL_PENDING;
        w->outcome = 0;
    }
    dsdn_hash_table_clear(&t->by_key);
    t->key_cnt = 0;
    t->begin_cnt = 0;
    t->next = t->first;
    t->ordinal = info.first_event;
}

int trail_turn(struct trail *t, struct dsdn_error *error)
{
    struct dsdn_store *store = dsdn_follow_store(t->follow);
    struct dsdn_follow_status status;
    struct dsdn_store_info info;
    struct dsdn_record record;
    size_t bytes = 0;
    dsdn_follow_status(t->follow, &status);
    if (status.rollbacks != t->rollbacks) begin_anew(t);
    t->rollbacks = status.rollbacks;
    watch(t);
    dsdn_store_info(store, &info);
    for (int i = 0; i < BATCHES_A_TURN && bytes < BYTES_A_TURN && t->next < info.durable_next; i++) {
        int rc = dsdn_store_read(store, t->next, &t->buffer, &record, error);
        if (!rc) rc = begin_add(t, error);
        if (!rc) rc = take(t, &record, error);
        if (rc) return rc;
        bytes += record.len;
        t->next++;
    }
    settle(t, status.settled < t->next ? status.settled : t->next);
    return DSDN_OK;
}

bool trail_sequence(const struct trail *t, uint64_t ordinal, uint64_t *sequence)
{
    size_t low = 0, high = t->begin_cnt;
    if (!high || ordinal < t->begins[0] || ordinal >= t->ordinal) return false;
    while (high - low >
           1) { /* the last batch that begins at or before it; empty ones begin where the next does */
        size_t middle = low + (high - low) / 2;
        if (t->begins[middle] <= ordinal)
            low = middle;
        else
            high = middle;
    }
    *sequence = t->first + low;
    return true;
}
