#include "sinks/publish/forwarder.h"

#include "sinks/publish/pool_private.h"

#include <assert.h>
#include <stdlib.h>

enum {
    PRUNE_SLACK = 1024,
    REPEAT_BUNDLES = 256,
    MESSAGE_AUTHORS_MAX = FORWARD_MESSAGE_BYTES / DSDN_BUNDLE_LEN,
    DEFERRED_MAX = 16384 /* authors; with so many, a pass over the queue ends early */
};

struct item {
    uint64_t serial, nonce;
    uint8_t author[32];
    uint8_t sent[FORWARD_RECIPIENTS / 8]; /* a bit for each recipient that has it, or has it in flight */
};

struct recipient {
    uint8_t key[32];
    uint64_t next;               /* every item below this serial is sent, published or deferred */
    uint64_t tag, first;         /* the message in flight, and its lowest serial; tag 0: none */
    uint64_t resume_ms;          /* after a failure */
    uint64_t retry_ms;           /* of the deferred authors */
    uint64_t used_ms;            /* the least recently used one makes room for a new one */
    uint64_t pass_end;           /* from this serial on, another pass over the queue is due; 0: none is */
    struct dsdn_buffer deferred; /* sorted keys of authors */
};

static struct item *items(const struct forwarder *f)
{
    return (void *)f->queue.bytes;
}

static size_t item_cnt(const struct forwarder *f)
{
    return f->queue.len / sizeof(struct item);
}

static struct recipient *recipients(const struct forwarder *f)
{
    return (void *)f->recipients.bytes;
}

static size_t recipient_cnt(const struct forwarder *f)
{
    return f->recipients.len / sizeof(struct recipient);
}

void forwarder_free(struct forwarder *f)
{
    for (size_t i = 0; i < recipient_cnt(f); i++) dsdn_buffer_free(&recipients(f)[i].deferred);
    dsdn_buffer_free(&f->recipients);
    dsdn_buffer_free(&f->queue);
    *f = (struct forwarder){.is_loaded = false};
}

bool forward_defers(enum dsdn_pool_answer answer)
{
    return answer == DSDN_POOL_AUTHOR_FULL || answer == DSDN_POOL_POOL_FULL ||
           answer == DSDN_POOL_UNAVAILABLE || answer == DSDN_POOL_NONCE_FAR ||
           answer == DSDN_POOL_AUTHOR_UNKNOWN || answer == DSDN_POOL_FEE_TOO_LOW ||
           answer == DSDN_POOL_TYPE_DISABLED;
}

/* ---- the queue ---- */

/* A bundle in a batch that this coordinator has only proposed is unpublished too. */
static struct pool_entry *find_unpublished(struct forward_source from, const uint8_t author[32],
                                           uint64_t nonce)
{
    if (pool_judge_nonce(from.state, author, nonce) == DSDN_POOL_NONCE_USED) return NULL;
    return pool_entries_find(&from.pool->entries, author, nonce);
}

/* The index of the first item whose serial is not lower. */
static size_t index_of(const struct forwarder *f, uint64_t serial)
{
    size_t low = 0, high = item_cnt(f);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (items(f)[middle].serial < serial)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool needs_queueing(struct forward_source from, const struct pool_entry *entry)
{
    return entry && !entry->forwarded && find_unpublished(from, entry->author->key, entry->nonce) == entry;
}

/* The pool links only an author's waiting bundles, not those that this coordinator has proposed. */
static struct pool_entry *predecessor(struct forward_source from, const struct pool_entry *entry)
{
    struct pool_entry *adjacent =
        pool_entries_find(&from.pool->entries, entry->author->key, entry->nonce - 1);
    return adjacent || entry->taken ? adjacent : entry->lower;
}

/* Queues a bundle behind its author's lower nonces.  Without memory, nothing is sent until the whole queue
 * can be loaded again. */
static void enqueue(struct forwarder *f, struct forward_source from, struct pool_entry *entry)
{
    const size_t first = item_cnt(f);
    for (; f->is_loaded && needs_queueing(from, entry); entry = predecessor(from, entry)) {
        struct item item = {.serial = f->next_serial++, .nonce = entry->nonce};
        memcpy(item.author, entry->author->key, 32);
        entry->forwarded = true;
        f->is_loaded = !dsdn_buffer_add(&f->queue, (const uint8_t *)&item, sizeof item, NULL);
    }
    for (size_t low = first, end = item_cnt(f); low + 1 < end; low++, end--) {
        const uint64_t nonce = items(f)[low].nonce;
        items(f)[low].nonce = items(f)[end - 1].nonce;
        items(f)[end - 1].nonce = nonce;
    }
}

static void prune(struct forwarder *f, struct forward_source from)
{
    size_t kept = 0;
    if (item_cnt(f) < 2 * f->pruned_cnt + PRUNE_SLACK) return;
    for (size_t i = 0; i < item_cnt(f); i++)
        if (find_unpublished(from, items(f)[i].author, items(f)[i].nonce)) items(f)[kept++] = items(f)[i];
    f->queue.len = kept * sizeof(struct item);
    f->pruned_cnt = kept;
}

static void load(struct forwarder *f, struct forward_source from)
{
    struct pool_entry *lists[] = {from.pool->entries.taken.first, from.pool->entries.waiting.first};
    f->queue.len = 0;
    f->is_loaded = true;
    for (int i = 0; i < 2; i++)
        for (struct pool_entry *entry = lists[i]; entry; entry = entry->next) entry->forwarded = false;
    for (int i = 0; i < 2; i++)
        for (struct pool_entry *entry = lists[i]; entry; entry = entry->next) enqueue(f, from, entry);
    f->pruned_cnt = item_cnt(f);
}

void forwarder_reload(struct forwarder *f)
{
    f->is_loaded = false;
}

void forwarder_add(struct forwarder *f, struct forward_source from, const uint8_t author[32], uint64_t nonce)
{
    if (!f->is_loaded) return; /* loading will find it */
    prune(f, from);
    enqueue(f, from, pool_entries_find(&from.pool->entries, author, nonce));
}

/* The present pass first takes what is queued by now, so that neither old nor new bundles starve. */
static void plan_pass(const struct forwarder *f, struct recipient *r)
{
    if (!r->pass_end) r->pass_end = f->next_serial;
}

void forwarder_repeat(struct forwarder *f, struct forward_source from)
{
    size_t left = REPEAT_BUNDLES;
    prune(f, from);
    for (struct pool_entry *entry = from.pool->entries.waiting.first; entry; entry = entry->next)
        enqueue(f, from, entry);
    for (size_t i = 0; left && i < item_cnt(f); i++) {
        struct item *item = &items(f)[i];
        if (!find_unpublished(from, item->author, item->nonce)) continue;
        memset(item->sent, 0, sizeof item->sent);
        left--;
    }
    for (size_t i = 0; i < recipient_cnt(f); i++) plan_pass(f, &recipients(f)[i]);
}

/* ---- recipients ---- */

static bool is_sent(const struct forwarder *f, const struct recipient *r, const struct item *item)
{
    size_t place = (size_t)(r - recipients(f));
    return item->sent[place / 8] >> place % 8 & 1;
}

static void set_sent(const struct forwarder *f, const struct recipient *r, struct item *item, bool sent)
{
    size_t place = (size_t)(r - recipients(f));
    if (is_sent(f, r, item) != sent) item->sent[place / 8] ^= (uint8_t)(1u << place % 8);
}

static int compare_keys(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

static bool is_deferred(const struct recipient *r, const struct item *item)
{
    return r->deferred.len &&
           bsearch(item->author, r->deferred.bytes, r->deferred.len / 32, 32, compare_keys);
}

static void begin_pass(struct recipient *r)
{
    assert(!r->tag);
    r->next = r->deferred.len = 0;
    r->pass_end = r->retry_ms = 0;
}

static void forget(const struct forwarder *f, struct recipient *r)
{
    for (size_t i = 0; i < item_cnt(f); i++) set_sent(f, r, &items(f)[i], false);
    r->tag = 0;
    begin_pass(r);
}

static struct recipient *find_recipient(const struct forwarder *f, const uint8_t key[32])
{
    for (size_t i = 0; i < recipient_cnt(f); i++)
        if (dsdn_equal32(recipients(f)[i].key, key)) return &recipients(f)[i];
    return NULL;
}

static struct recipient *add_recipient(struct forwarder *f, const uint8_t key[32])
{
    const struct recipient unused = {.used_ms = 0};
    if (recipient_cnt(f) < FORWARD_RECIPIENTS &&
        dsdn_buffer_add(&f->recipients, (const uint8_t *)&unused, sizeof unused, NULL))
        return NULL;
    struct recipient *r = recipients(f);
    for (size_t i = 1; i < recipient_cnt(f); i++)
        if (recipients(f)[i].used_ms <= r->used_ms) r = &recipients(f)[i];
    memcpy(r->key, key, 32);
    forget(f, r);
    return r;
}

static void fill(const struct forwarder *f, struct forward_source from, struct recipient *r,
                 struct dsdn_buffer *message)
{
    size_t len = 0;
    for (size_t i = index_of(f, r->next); i < item_cnt(f); i++) {
        struct item *item = &items(f)[i];
        bool is_due = !is_sent(f, r, item) && !is_deferred(r, item);
        const struct pool_entry *entry = is_due ? find_unpublished(from, item->author, item->nonce) : NULL;
        if (entry) {
            if (len && len + entry->len > FORWARD_MESSAGE_BYTES) return;
            if (dsdn_buffer_add(message, entry->bytes, entry->len, NULL)) return;
            if (!len) r->first = item->serial;
            len += entry->len;
            set_sent(f, r, item, true);
        }
        r->next = item->serial + 1;
    }
}

bool forwarder_next(struct forwarder *f, struct forward_source from, const uint8_t key[32], uint64_t tag,
                    uint64_t now_ms, struct dsdn_buffer *message)
{
    const size_t before = message->len;
    assert(tag);
    if (!f->is_loaded) load(f, from);
    struct recipient *r = find_recipient(f, key);
    if (!r) r = add_recipient(f, key);
    if (!r) return false;
    r->used_ms = now_ms;
    if (!f->is_loaded || r->tag || now_ms < r->resume_ms) return false;
    bool has_ended = r->deferred.len / 32 >= DEFERRED_MAX ||
                     (r->pass_end && index_of(f, r->next) >= index_of(f, r->pass_end));
    if (has_ended && now_ms >= r->retry_ms) begin_pass(r);
    if (r->deferred.len / 32 < DEFERRED_MAX) fill(f, from, r, message);
    if (message->len > before) r->tag = tag;
    return r->tag != 0;
}

void forwarder_failed(struct forwarder *f, const uint8_t key[32], uint64_t now_ms)
{
    struct recipient *r = find_recipient(f, key);
    if (!r || (!r->tag && now_ms < r->resume_ms)) return; /* nothing was sent since the last failure */
    forget(f, r);
    r->resume_ms = now_ms + FORWARD_RETRY_MS;
}

void forwarder_delivered(struct forwarder *f, const uint8_t key[32], uint64_t tag, struct dsdn_view deferred,
                         uint64_t now_ms)
{
    struct recipient *r = find_recipient(f, key);
    if (!r || r->tag != tag) return;
    r->tag = 0;
    if (!deferred.len) return;
    if (!r->deferred.len) r->retry_ms = now_ms + FORWARD_RETRY_MS;
    plan_pass(f, r);
    if (deferred.len % 32 || deferred.len / 32 > MESSAGE_AUTHORS_MAX ||
        dsdn_buffer_add(&r->deferred, deferred.bytes, deferred.len, NULL)) {
        forwarder_failed(f, key, now_ms);
        return;
    }
    qsort(r->deferred.bytes, r->deferred.len / 32, 32, compare_keys);
    for (size_t i = index_of(f, r->first), end = index_of(f, r->next); i < end; i++)
        if (is_deferred(r, &items(f)[i])) set_sent(f, r, &items(f)[i], false);
}
