/* direct.c: the queue of direct bundles and the selection of protocol.md, section 7. */
#include "statemachine/direct.h"

#include "log/hash.h"
#include "statemachine/approvers.h"
#include "statemachine/engine/announcement.h"
#include "statemachine/engine/engine_internal.h"
#include "statemachine/engine/reference.h"
#include "statemachine/rules.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- the queue ---- */

static void entry_free(struct dsdn_direct_queue *q, struct dsdn_direct *d)
{
    if (!d->bundle) return;
    free(d->bundle);
    d->bundle = NULL;
    q->bundle_bytes -= d->len - DSDN_DIRECT_PREFIX;
}

void dsdn_direct_queue_free(struct dsdn_direct_queue *q)
{
    for (uint32_t i = 0; i < q->cnt; i++) entry_free(q, &q->entries[i]);
    free(q->entries);
    *q = (struct dsdn_direct_queue){0};
}

size_t dsdn_direct_queue_bytes(const struct dsdn_direct_queue *q)
{
    return q->cnt * sizeof *q->entries + q->bundle_bytes;
}

static bool behind(const struct dsdn_direct *d, uint64_t height, uint32_t index)
{
    return d->height > height || (d->height == height && d->index > index);
}

/* The first entry behind a place. */
static uint32_t first_behind(const struct dsdn_direct_queue *q, uint64_t height, uint32_t index)
{
    uint32_t low = 0, high = q->cnt;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (behind(&q->entries[middle], height, index))
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

/* Gives memory back once three quarters of it are not used. */
static void shrink(struct dsdn_direct_queue *q)
{
    if (q->cap < 256 || q->cnt > q->cap / 4) return;
    uint32_t cap = q->cap / 2;
    struct dsdn_direct *less = realloc(q->entries, cap * sizeof *less);
    if (!less) return;
    q->entries = less;
    q->cap = cap;
}

void dsdn_direct_queue_drop(struct dsdn_direct_queue *q, const struct dsdn_cursor *cursor)
{
    uint32_t gone = first_behind(q, cursor->height, cursor->blob_index);
    if (!gone) return;
    for (uint32_t i = 0; i < gone; i++) entry_free(q, &q->entries[i]);
    memmove(q->entries, q->entries + gone, (q->cnt - gone) * sizeof *q->entries);
    q->cnt -= gone;
    shrink(q);
}

/* The `since` of a ledger's bundle.  The rules that decide it may not be published yet, so the entry keeps its bytes. */
#define UNREAD UINT64_MAX

void dsdn_direct_queue_release(struct dsdn_direct_queue *q, const struct dsdn_cursor *cursor)
{
    uint32_t end = first_behind(q, cursor->height, cursor->blob_index);
    for (uint32_t i = end; q->bundle_bytes && i-- > 0 && q->entries[i].since != UNREAD;) entry_free(q, &q->entries[i]);
}

void dsdn_direct_queue_cut(struct dsdn_direct_queue *q, uint64_t height)
{
    while (q->cnt && q->entries[q->cnt - 1].height >= height) entry_free(q, &q->entries[--q->cnt]);
    shrink(q);
}

/* Every event must be one that this program knows, in canonical form: what is not could not stand in a valid
 * batch (docs/rules/README.md, Direct bundles).  *since: the version that enables them all.
 * unrecorded: the ledger does not record its rules, so its log may have passed over today's built-in events as unknown. */
static int read_events(const struct dsdn_catalogue *c, const struct dsdn_bundle *b, bool unrecorded, uint64_t *since,
                       struct dsdn_error *error)
{
    static const struct dsdn_hash_key any; /* it is about the encoding alone: nothing is looked up ... */
    uint32_t reserve[DSDN_STATE_TABLES_MAX] = {0}; /* ... or inserted */
    const uint8_t *at = b->events, *end = at + b->events_len;
    struct dsdn_frame frame = {0};
    *since = 0;
    for (uint32_t i = 0; i < b->event_count; i++) {
        struct dsdn_op op;
        int rc = dsdn_frame_next(b->events, &at, end, &frame, error);
        if (rc) return rc;
        int event = dsdn_event_find(c->events, frame.type);
        if (unrecorded && frame.type >= DSDN_TYPE_ATOMIC && frame.type <= DSDN_TYPE_RULES_PUBLISHED) event = -1;
        if (dsdn_is_announcement(c, frame.type)) event = -1;
        if (event < 0 || !frame.version || frame.version > c->events->events[event].version)
            return dsdn_fail(error, DSDN_E_TYPE_DISABLED, "event type 0x%04x version %u is not known",
                             frame.type, frame.version);
        op = (struct dsdn_op){.payload = frame.payload, .len = frame.len, .version = frame.version};
        if (!dsdn_reducer_prepare(&c->reducers[event], &op, &any, reserve))
            return dsdn_fail(error, DSDN_E_MALFORMED, "the payload of %s v%u (%u bytes) is not canonical",
                             c->events->events[event].name, frame.version, frame.len);
        uint64_t its = dsdn_event_since(&c->events->events[event], frame.version);
        if (its > *since) *since = its;
    }
    return at == end ? DSDN_OK
                     : dsdn_fail(error, DSDN_E_MALFORMED, "%zu unexpected bytes after the events of a bundle",
                                 (size_t)(end - at));
}

static int keep_bundle(struct dsdn_direct_queue *q, struct dsdn_direct *d, const uint8_t *bytes,
                       struct dsdn_error *error)
{
    size_t len = d->len - DSDN_DIRECT_PREFIX;
    if (!(d->bundle = malloc(len)))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a direct bundle");
    memcpy(d->bundle, bytes + DSDN_DIRECT_PREFIX, len);
    q->bundle_bytes += len;
    return DSDN_OK;
}

static int reserve_one(struct dsdn_direct_queue *q, struct dsdn_error *error)
{
    if (q->cnt < q->cap) return DSDN_OK;
    uint32_t cap = q->cap ? q->cap + q->cap / 2 : 64;
    struct dsdn_direct *more = realloc(q->entries, cap * sizeof *more);
    if (!more) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %u direct bundles", cap);
    q->entries = more;
    q->cap = cap;
    return DSDN_OK;
}

int dsdn_direct_queue_add(struct dsdn_direct_queue *q, const struct dsdn_catalogue *c,
                          const uint8_t genesis[32], uint64_t height, uint32_t index, const uint8_t *bytes,
                          size_t len, bool keep, struct dsdn_key_cache *cache, struct dsdn_error *error)
{
    struct dsdn_bundle b;
    struct dsdn_direct d = {.height = height, .index = index, .len = (uint32_t)len};
    uint8_t message[32];
    if (len > DSDN_DIRECT_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a direct blob is %zu bytes; the protocol limit is %u",
                         len, DSDN_DIRECT_MAX);
    int rc = dsdn_direct_decode(bytes, len, genesis, &b, error);
    if (rc) return rc;
    dsdn_sha256(bytes + DSDN_DIRECT_PREFIX, len - DSDN_DIRECT_PREFIX, d.digest);
    uint32_t at = first_behind(q, height, index);
    struct dsdn_direct *have = at ? &q->entries[at - 1] : NULL;
    if (have && have->height == height && have->index == index) {
        if (!dsdn_equal32(have->digest, d.digest))
            return dsdn_fail(error, DSDN_E_USAGE, "there is a different direct blob at height %llu index %u",
                             (unsigned long long)height, index);
        return keep && !have->bundle ? keep_bundle(q, have, bytes, error) : DSDN_OK;
    }
    if (at != q->cnt) return dsdn_fail(error, DSDN_E_USAGE, "direct blobs must be added in DA order");
    d.since = UNREAD;
    /* Only the state knows whether a ledger remembers references, and whether it has approvers. */
    const bool waits = (dsdn_reference_form(&b, d.reference) != DSDN_REFERENCE_NONE || dsdn_has_approver_event(&b)) && dsdn_is_ledger(c);
    if (!c->rules && !waits && (rc = read_events(c, &b, false, &d.since, error))) return rc;
    dsdn_bundle_message(genesis, &b, message);
    if (!dsdn_verify(cache, b.author, message, b.signature))
        return dsdn_fail(error, DSDN_E_SIGNATURE,
                         "a direct bundle's signature does not verify under its author's key");
    d.nonce = b.nonce;
    d.valid_until = b.valid_until;
    memcpy(d.author, b.author, 32);
    if ((rc = reserve_one(q, error))) return rc;
    if ((keep || d.since == UNREAD) && (rc = keep_bundle(q, &d, bytes, error))) return rc;
    q->entries[q->cnt++] = d;
    return DSDN_OK;
}

/* ---- what it costs ---- */

static uint64_t steps_of(uint32_t len)
{
    return ((uint64_t)len + DSDN_DIRECT_FEE_STEP - 1) / DSDN_DIRECT_FEE_STEP;
}

uint64_t dsdn_direct_fee(uint64_t direct_fee, uint32_t len)
{
    uint64_t fee;
    return __builtin_mul_overflow(direct_fee, steps_of(len), &fee) ? UINT64_MAX : fee;
}

static uint64_t fee_of(const struct dsdn_state *s, uint32_t len)
{
    return dsdn_direct_fee((uint64_t)DSDN_SETTING(s, direct_fee), len);
}

static uint64_t spendable(const struct dsdn_engine *e, const uint8_t author[32], uint64_t time_ms)
{
    return e->catalogue->spendable ? e->catalogue->spendable(&e->state, author, time_ms) : 0;
}

/* Version 1: does the author post for nothing, as much as he likes? */
static bool pays_nothing(const struct dsdn_engine *e, const uint8_t author[32])
{
    return !e->catalogue->registered || e->catalogue->registered(&e->state, author);
}

/* Version 2: is there free room for `len` bytes of an author whose room is used up until *free_ms?  Then it is used: 512 KiB
 * at once, and 16 KiB more every direct_free_ms. */
static bool free_room(const struct dsdn_engine *e, const uint8_t author[32], bool is_approvers_word, uint64_t time_ms, uint32_t len,
                      uint64_t *free_ms)
{
    enum { ROOM = 32 }; /* steps */
    uint64_t step_ms = (uint64_t)DSDN_SETTING(&e->state, direct_free_ms), until = *free_ms > time_ms ? *free_ms : time_ms;
    if (!is_approvers_word && e->catalogue->answers && !e->catalogue->answers(&e->state, author)) return false;
    if (!step_ms) return true;
    if (__builtin_add_overflow(until, steps_of(len) * step_ms, &until) || until - time_ms > ROOM * step_ms) return false;
    *free_ms = until;
    return true;
}

static uint64_t free_until(const struct dsdn_state *s, const uint8_t author[32])
{
    uint32_t row = dsdn_sys_nonce_find(s, author);
    return row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(s, row)->free_ms;
}

/* The same, remembered in the state. */
static bool take_free_room(struct dsdn_engine *e, const struct dsdn_bundle *b, uint64_t time_ms, uint32_t len)
{
    const uint8_t *author = b->author;
    struct dsdn_state *s = &e->state;
    uint64_t before = free_until(s, author), free_ms = before;
    if (!free_room(e, author, dsdn_is_approvers_word(s, b), time_ms, len, &free_ms)) return false;
    if (free_ms == before) return true;
    uint32_t row = dsdn_sys_nonce_find(s, author);
    if (row == DSDN_NO_ROW) row = dsdn_sys_nonce_insert(s, author);
    dsdn_sys_nonce_edit(s, row)->free_ms = free_ms;
    return true;
}

void dsdn_direct_charge(struct dsdn_engine *e, const struct dsdn_prepared *p, uint64_t version)
{
    uint64_t time_ms = p->batch.header.time_ms;
    for (uint32_t i = 0; i < p->bundle_cnt && p->bundles[i].bundle.kind == DSDN_BUNDLE_DIRECT; i++) {
        const struct dsdn_bundle *b = &p->bundles[i].bundle;
        uint32_t len = DSDN_DIRECT_PREFIX + DSDN_BUNDLE_LEN + b->events_len;
        bool nothing = version >= DSDN_PROTOCOL(2, 0, 0) ? take_free_room(e, b, time_ms, len)
                                                         : pays_nothing(e, b->author);
        uint64_t fee = fee_of(&e->state, len);
        if (nothing || !fee || !e->catalogue->charge) continue;
        uint64_t units = spendable(e, b->author, time_ms);
        e->catalogue->charge(&e->state, b->author, fee < units ? fee : units);
        dsdn_moved_by(&e->state, DSDN_CAUSE_TRANSACTION, i);
    }
}

/* ---- the selection ---- */

/* A set of (key, number) with a count each: which (author, nonce) came already, and how many of an author at
 * a height.  Both parts are chosen by who posts, so they are hashed as a key of a table is. */
struct tally {
    struct tally_slot {
        const uint8_t *key; /* NULL: free */
        uint64_t number;
        uint32_t count;
        uint64_t free_ms, paid; /* of a set of authors: room used up, and fees so far */
    } * slots;
    uint32_t used, mask;
    const struct dsdn_hash_key *hash_key;
};

static struct tally_slot *tally_slot(const struct tally *t, const uint8_t *key, uint64_t number)
{
    uint8_t both[32 + 8];
    memcpy(both, key, 32);
    dsdn_store64(both + 32, number);
    uint32_t i = (uint32_t)dsdn_key_hash(t->hash_key, both, sizeof both);
    for (i &= t->mask; t->slots[i].key; i = (i + 1) & t->mask)
        if (t->slots[i].number == number && dsdn_equal32(t->slots[i].key, key)) break;
    return &t->slots[i];
}

/* The slot of (key, number), made with count 0 if it was not there; NULL: no memory. */
static struct tally_slot *tally_of(struct tally *t, const uint8_t *key, uint64_t number)
{
    if (!t->slots || t->used >= t->mask / 2) {
        struct tally more = {t->slots, t->used, t->slots ? t->mask * 2 + 1 : 255, t->hash_key};
        if (!(more.slots = calloc((size_t)more.mask + 1, sizeof *more.slots))) return NULL;
        for (uint32_t i = 0; t->slots && i <= t->mask; i++)
            if (t->slots[i].key) *tally_slot(&more, t->slots[i].key, t->slots[i].number) = t->slots[i];
        free(t->slots);
        *t = more;
    }
    struct tally_slot *slot = tally_slot(t, key, number);
    if (!slot->key) {
        *slot = (struct tally_slot){.key = key, .number = number};
        t->used++;
    }
    return slot;
}

void dsdn_direct_selection_free(struct dsdn_direct_selection *selection)
{
    free(selection->blobs);
    *selection = (struct dsdn_direct_selection){0};
}

static int take(struct dsdn_direct_selection *out, const struct dsdn_direct *d, struct dsdn_error *error)
{
    if (out->cnt == out->cap) {
        uint32_t cap = out->cap ? out->cap * 2 : 64;
        const struct dsdn_direct **more = realloc(out->blobs, cap * sizeof *more);
        if (!more) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to select %u direct bundles", cap);
        out->blobs = more;
        out->cap = cap;
    }
    out->blobs[out->cnt++] = d;
    out->bytes += d->len;
    return DSDN_OK;
}

/* The blobs chosen so far, and by what they are judged. */
struct choice {
    const struct dsdn_engine *e;
    uint64_t time_ms, version;             /* of the batch */
    const struct dsdn_catalogue *rules;    /* of a ledger at that version */
    struct tally nonces, heights, authors; /* of (author, nonce), (author, height), author */
    struct tally references;
};

/* False unless the entry is UNREAD. */
static bool read_bundle(const struct dsdn_direct *d, struct dsdn_bundle *b)
{
    const uint8_t *at = d->bundle;
    return d->since == UNREAD && !dsdn_bundle_next(d->bundle, &at, at + d->len - DSDN_DIRECT_PREFIX, b, NULL);
}

static bool is_enabled(const struct choice *c, const struct dsdn_direct *d)
{
    struct dsdn_rules_record record;
    struct dsdn_bundle b;
    uint64_t since = d->since;
    if (since != UNREAD) return since <= c->version;
    bool recorded = dsdn_rules_find(&c->e->state, DSDN_RULES_NUMBER(c->version), &record);
    return read_bundle(d, &b) && !read_events(c->rules, &b, !recorded, &since, NULL) && since <= c->version &&
           (dsdn_approver_set_cnt(&c->e->state) || !dsdn_has_approver_event(&b)) &&
           dsdn_reference_judge(&c->e->state, &b, NULL) != DSDN_REFERENCE_DISABLED;
}

/* Size, types and nonce: what a blob has by itself. */
static bool sound(const struct choice *c, const struct dsdn_direct *d)
{
    const struct dsdn_state *s = &c->e->state;
    const struct dsdn_bundle b = {.author = d->author, .nonce = d->nonce, .valid_until = d->valid_until};
    uint32_t row;
    return d->len <= (uint64_t)DSDN_SETTING(s, direct_max) && is_enabled(c, d) &&
           dsdn_nonce_judge(s, &b, c->time_ms, &row) == DSDN_OUTCOME_OK;
}

/* What a blob is to the selection. */
enum place {
    NO_TRACE, /* without it the selection would be the same */
    IN_THE_WAY, /* not eligible, but its nonce is taken for later ones: version 1 alone */
    ELIGIBLE,
    NO_MEMORY
};

/* Version 1: who can pay for one blob can for all of them. */
static enum place place_v1(struct choice *c, const struct dsdn_direct *d)
{
    uint64_t fee = fee_of(&c->e->state, d->len);
    if (!sound(c, d)) return NO_TRACE;
    if (!pays_nothing(c->e, d->author) && fee > spendable(c->e, d->author, c->time_ms)) return NO_TRACE;
    struct tally_slot *of_nonce = tally_of(&c->nonces, d->author, d->nonce);
    if (!of_nonce) return NO_MEMORY;
    if (of_nonce->count++) return NO_TRACE;
    struct tally_slot *of_height = tally_of(&c->heights, d->author, d->height);
    if (!of_height) return NO_MEMORY;
    return of_height->count++ < DSDN_DIRECT_PER_HEIGHT ? ELIGIBLE : IN_THE_WAY;
}

/* Version 2: each is covered after all eligible ones before it, by free room or by what the author can spend. */
static enum place place_v2(struct choice *c, const struct dsdn_direct *d)
{
    const struct dsdn_state *s = &c->e->state;
    struct dsdn_bundle b;
    const bool is_approvers_word = read_bundle(d, &b) && dsdn_is_approvers_word(s, &b);
    if ((!is_approvers_word && dsdn_catalogue_admits(c->e->catalogue, s, d->author)) || !sound(c, d)) return NO_TRACE;
    struct tally_slot *of_nonce = tally_of(&c->nonces, d->author, d->nonce);
    struct tally_slot *of_height = tally_of(&c->heights, d->author, d->height);
    struct tally_slot *author = tally_of(&c->authors, d->author, 0);
    if (!of_nonce || !of_height || !author) return NO_MEMORY;
    if (of_nonce->count || of_height->count == DSDN_DIRECT_PER_HEIGHT) return NO_TRACE;
    /* A repetition leaves its nonce unused, so anybody could post it again and again at its author's cost. */
    struct tally_slot *of_reference = NULL;
    if (!dsdn_zero32(d->reference) && (c->e->is_ledger || c->version >= DSDN_REFERENCES_SINCE)) {
        if (!(of_reference = tally_of(&c->references, d->reference, 0))) return NO_MEMORY;
        if (of_reference->count || dsdn_sys_dsdn_reference_find(s, d->reference) != DSDN_NO_ROW) return NO_TRACE;
    }
    if (!author->count) author->free_ms = free_until(s, d->author);
    author->count = 1;
    if (!free_room(c->e, d->author, is_approvers_word, c->time_ms, d->len, &author->free_ms)) {
        uint64_t paid;
        if (__builtin_add_overflow(author->paid, fee_of(s, d->len), &paid) ||
            paid > spendable(c->e, d->author, c->time_ms))
            return NO_TRACE;
        author->paid = paid;
    }
    if (of_reference) of_reference->count = 1;
    of_nonce->count = 1;
    of_height->count++;
    return ELIGIBLE;
}

/* counts: for each entry of the queue, false before; true after for those without which the selection would
 * be another. NULL: nobody asks. */
static int choose(const struct dsdn_engine *e, const struct dsdn_direct_queue *q,
                  const struct dsdn_origin *origin, uint64_t time_ms, struct dsdn_direct_selection *out,
                  bool *counts, struct dsdn_error *error)
{
    const struct dsdn_state *s = &e->state;
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    struct dsdn_header h = {.sequence = head->sequence, .time_ms = time_ms, .origin = *origin};
    h.cursor = (struct dsdn_cursor){head->cursor_height, head->cursor_index};
    out->cursor = h.cursor;
    out->cnt = 0;
    out->bytes = 0;
    out->full = out->backlog = dsdn_backlog(s, &h);
    if (out->backlog || !head->has_primary) return DSDN_OK;

    struct dsdn_tick tick = dsdn_tick_of(s, &h);
    struct choice c = {.e = e, .time_ms = time_ms, .version = dsdn_version_at(s, &tick)};
    c.nonces.hash_key = c.heights.hash_key = c.authors.hash_key = c.references.hash_key = &s->hash_key;
    enum place (*place_of)(struct choice *, const struct dsdn_direct *) =
        c.version >= DSDN_PROTOCOL(2, 0, 0) ? place_v2 : place_v1;
    uint64_t budget = (uint64_t)DSDN_SETTING(s, direct_budget);
    bool full = false;
    int rc = e->is_ledger && q->cnt ? dsdn_rules_choose(e, s, c.version, &c.rules, error) : DSDN_OK;
    for (uint32_t i = first_behind(q, h.cursor.height, h.cursor.blob_index);
         !rc && !full && i < q->cnt && q->entries[i].height <= origin->height; i++) {
        const struct dsdn_direct *d = &q->entries[i];
        enum place place = place_of(&c, d);
        if (place == NO_MEMORY) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to select direct bundles");
        if (counts && place != NO_TRACE) counts[i] = true;
        if (place != ELIGIBLE) continue;
        full = out->bytes + d->len > budget;
        if (!full) rc = take(out, d, error);
    }
    free(c.nonces.slots);
    free(c.heights.slots);
    free(c.authors.slots);
    free(c.references.slots);
    out->cursor = (struct dsdn_cursor){origin->height, DSDN_CURSOR_END};
    out->full = full;
    if (full && out->cnt) {
        const struct dsdn_direct *last = out->blobs[out->cnt - 1];
        out->cursor = (struct dsdn_cursor){last->height, last->index};
    }
    return rc;
}

int dsdn_direct_select(const struct dsdn_engine *e, const struct dsdn_direct_queue *q,
                       const struct dsdn_origin *origin, uint64_t time_ms, struct dsdn_direct_selection *out,
                       struct dsdn_error *error)
{
    return choose(e, q, origin, time_ms, out, NULL, error);
}

int dsdn_direct_sift(const struct dsdn_engine *e, struct dsdn_direct_queue *q,
                     const struct dsdn_origin *origin, uint64_t time_ms,
                     struct dsdn_direct_selection *selection, struct dsdn_error *error)
{
    uint32_t end = first_behind(q, origin->height, DSDN_CURSOR_END), kept = 0;
    bool *counts = calloc((size_t)q->cnt + 1, sizeof *counts);
    if (!counts) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to sift %u direct bundles", q->cnt);
    int rc = choose(e, q, origin, time_ms, selection, counts, error);
    selection->cnt = 0; /* they move */
    for (uint32_t i = 0; !rc && i < q->cnt; i++) {
        if (i < end && !counts[i])
            entry_free(q, &q->entries[i]);
        else
            q->entries[kept++] = q->entries[i];
    }
    free(counts);
    if (rc) return rc;
    q->cnt = kept;
    shrink(q);
    return DSDN_OK;
}

/* ---- comparing ---- */

/* "author 0123456789abcdef.. nonce 7" */
static const char *who(const uint8_t author[32], uint64_t nonce, char out[64])
{
    char hex[17];
    for (int i = 0; i < 8; i++) {
        hex[2 * i] = "0123456789abcdef"[author[i] >> 4];
        hex[2 * i + 1] = "0123456789abcdef"[author[i] & 15];
    }
    hex[16] = 0;
    snprintf(out, 64, "author %s.. nonce %llu", hex, (unsigned long long)nonce);
    return out;
}

static void digest_of(const struct dsdn_bundle *b, uint8_t digest[32])
{
    dsdn_sha256(b->events - DSDN_BUNDLE_LEN, DSDN_BUNDLE_LEN + (size_t)b->events_len, digest);
}

/* Bundle i of the batch is not the i-th of the selection: says which one is left out, or what is there
 * without being selected. */
static int differs(const struct dsdn_direct_queue *q, const struct dsdn_prepared *p, uint32_t i,
                   uint32_t direct, const struct dsdn_direct_selection *selection, struct dsdn_error *error)
{
    char name[64];
    uint8_t digest[32] = {0};
    const struct dsdn_direct *want = i < selection->cnt ? selection->blobs[i] : NULL;
    bool later = i >= direct; /* is bundle i a later one of the selection, or none at all? */
    if (i < direct) {
        digest_of(&p->bundles[i].bundle, digest);
        for (uint32_t k = i; !later && k < selection->cnt; k++)
            later = dsdn_equal32(selection->blobs[k]->digest, digest);
    }
    if (later && want) {
        dsdn_fail(error, DSDN_E_DIRECT, "the forced-inclusion transaction of %s at height %llu index %u is left out",
                  who(want->author, want->nonce, name), (unsigned long long)want->height, want->index);
    } else {
        const struct dsdn_bundle *b = &p->bundles[i].bundle;
        const struct dsdn_direct *seen = NULL;
        for (uint32_t k = 0; !seen && k < q->cnt; k++)
            if (dsdn_equal32(q->entries[k].digest, digest)) seen = &q->entries[k];
        if (seen)
            dsdn_fail(
                error, DSDN_E_DIRECT,
                "the forced-inclusion transaction of %s at height %llu index %u does not belong in this batch",
                who(b->author, b->nonce, name), (unsigned long long)seen->height, seen->index);
        else
            dsdn_fail(error, DSDN_E_DIRECT,
                      "the DA layer has no forced-inclusion transaction of %s after the cursor",
                      who(b->author, b->nonce, name));
    }
    if (error) {
        dsdn_error_in(error, p->batch.header.sequence);
        error->bundle = i;
    }
    return DSDN_E_DIRECT;
}

int dsdn_direct_judge(const struct dsdn_direct_queue *q, const struct dsdn_prepared *p,
                      const struct dsdn_direct_selection *selection, struct dsdn_error *error)
{
    const struct dsdn_header *h = &p->batch.header;
    uint32_t direct = 0;
    if (dsdn_zero32(h->publisher)) return DSDN_OK;
    while (direct < p->bundle_cnt && p->bundles[direct].bundle.kind == DSDN_BUNDLE_DIRECT) direct++;
    for (uint32_t i = 0; i < direct || i < selection->cnt; i++) {
        uint8_t digest[32] = {0};
        if (i < direct) digest_of(&p->bundles[i].bundle, digest);
        if (i >= direct || i >= selection->cnt || !dsdn_equal32(digest, selection->blobs[i]->digest))
            return differs(q, p, i, direct, selection, error);
    }
    if (h->cursor.height == selection->cursor.height && h->cursor.blob_index == selection->cursor.blob_index)
        return DSDN_OK;
    dsdn_fail(error, DSDN_E_CURSOR,
              "da_cursor is at height %llu index %u; expected height %llu index %u",
              (unsigned long long)h->cursor.height, h->cursor.blob_index,
              (unsigned long long)selection->cursor.height, selection->cursor.blob_index);
    return dsdn_error_in(error, h->sequence), DSDN_E_CURSOR;
}
