#include "adapters/p2p/book.h"

#include "log/array.h"

#include <sodium.h>
#include <stdlib.h>

enum { NEW_PER_SOURCE = 8, TRIED_PER_GROUP = 2, PER_HOST = 4, KEPT_S = 30 * DAY_S, UNCHALLENGED_S = 4 * HOUR_S };

const char *book_source_name(enum book_source source)
{
    static const char *const names[SOURCE_CNT] = {"dns_seed", "static_config", "peer_exchange", "inbound", "log", "mdns"};
    return names[source];
}

/* ---- by key ---- */

/* The index of the first entry whose key is not lower. */
static uint32_t position(const struct book *b, const uint8_t key[32])
{
    uint32_t low = 0, high = b->cnt;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (memcmp(b->entries[middle]->key, key, 32) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct book_entry *book_find(const struct book *b, const uint8_t key[32])
{
    uint32_t at = position(b, key);
    return at < b->cnt && dsdn_equal32(b->entries[at]->key, key) ? b->entries[at] : NULL;
}

/* ---- buckets ---- */

static uint64_t hash(const struct book *b, char domain, uint64_t x, uint64_t y)
{
    uint8_t in[17] = {(uint8_t)domain}, out[crypto_shorthash_BYTES];
    dsdn_store64(in + 1, x);
    dsdn_store64(in + 9, y);
    (void)crypto_shorthash(out, in, sizeof in, b->secret);
    return dsdn_load64(out);
}

static uint8_t bucket_of(const struct book *b, const struct book_entry *e)
{
    uint64_t group = ip_group(&e->address), place = hash(b, 'a', ip_host(&e->address), e->address.port);
    if (e->tried) return (uint8_t)(BOOK_NEW_BUCKETS + hash(b, 't', group, place % TRIED_PER_GROUP) % (BOOK_BUCKETS - BOOK_NEW_BUCKETS));
    uint64_t nth = hash(b, 'g', e->source_group, ip_scope(&e->address) == IP_PUBLIC ? group : place) % NEW_PER_SOURCE;
    return (uint8_t)(hash(b, 'n', e->source_group, nth) % BOOK_NEW_BUCKETS);
}

static void enter_bucket(struct book *b, struct book_entry *e)
{
    e->bucket = bucket_of(b, e);
    e->next = b->buckets[e->bucket];
    b->buckets[e->bucket] = e;
    b->changes++;
}

static void leave_bucket(struct book *b, const struct book_entry *e)
{
    struct book_entry **at = &b->buckets[e->bucket];
    while (*at != e) at = &(*at)->next;
    *at = e->next;
}

static bool is_hopeless(const struct book_entry *e, uint32_t now_s)
{
    return e->failures_in_row >= BOOK_SUSPICIOUS || (e->failures_in_row >= 3 && book_age(e->connected_s, now_s) > DAY_S) ||
           book_age(book_alive(e), now_s) > KEPT_S;
}

static uint64_t owner_of(const struct book_entry *e)
{
    return e->tried ? ip_group(&e->address) : e->source_group;
}

static uint32_t share_of(const struct book_entry *first, uint64_t owner)
{
    uint32_t cnt = 0;
    for (const struct book_entry *e = first; e; e = e->next) cnt += owner_of(e) == owner;
    return cnt;
}

/* Groups that share a bucket get equal parts of it, whoever came first. */
static struct book_entry *beyond_its_share(struct book_entry *first, uint64_t newcomer)
{
    struct book_entry *victim = NULL;
    uint32_t largest = share_of(first, newcomer) + 1;
    if (largest >= BOOK_BUCKET_LEN / 2) return NULL;
    for (struct book_entry *e = first; e; e = e->next) {
        uint32_t share = share_of(first, owner_of(e));
        if (share > largest || (victim && share == largest && e->connected_s < victim->connected_s)) victim = e, largest = share;
    }
    return victim;
}

static void challenge(struct book *b, const struct book_entry *oldest, const struct book_entry *e, uint32_t now_s)
{
    if (book_age(oldest->seen_s, now_s) < UNCHALLENGED_S) return;
    memcpy(b->challenged, oldest->key, 32);
    memcpy(b->challenger, e->key, 32);
}

/* Makes room for `wanted` in its bucket.  The entry that has its key now, if any, stays. */
static bool make_room(struct book *b, const struct book_entry *wanted, uint32_t now_s)
{
    struct book_entry *first = b->buckets[bucket_of(b, wanted)], *hopeless = NULL, *hopeless_of_host = NULL, *oldest = first;
    uint32_t cnt = 0, of_host = 0;
    bool public = ip_scope(&wanted->address) == IP_PUBLIC;
    for (struct book_entry *e = first; e; e = e->next) {
        if (dsdn_equal32(e->key, wanted->key)) continue;
        bool same_host = public && ip_host(&e->address) == ip_host(&wanted->address);
        cnt++;
        of_host += same_host;
        if (e->seen_s < oldest->seen_s) oldest = e;
        if (is_hopeless(e, now_s)) *(same_host ? &hopeless_of_host : &hopeless) = e;
    }
    if (cnt < BOOK_BUCKET_LEN && of_host < PER_HOST) return true;
    struct book_entry *victim = hopeless_of_host;
    if (!victim && of_host < PER_HOST) {
        victim = hopeless ? hopeless : beyond_its_share(first, owner_of(wanted));
        if (!victim && wanted->tried) challenge(b, oldest, wanted, now_s);
    }
    if (victim) book_remove(b, victim);
    return victim != NULL;
}

static bool relocate(struct book *b, struct book_entry *e, const struct ip_port *address, bool tried, uint32_t now_s)
{
    struct book_entry wanted = *e;
    wanted.address = *address;
    wanted.tried = tried;
    if (!make_room(b, &wanted, now_s)) return false;
    leave_bucket(b, e);
    e->address = wanted.address;
    e->tried = tried;
    enter_bucket(b, e);
    return true;
}

/* ---- entries ---- */

struct book_entry *book_add(struct book *b, const struct book_entry *entry, uint32_t now_s)
{
    if (!make_room(b, entry, now_s)) return NULL;
    if (!ARRAY_ROOM(b->entries, b->cnt, b->cap)) return NULL;
    struct book_entry *e = malloc(sizeof *e);
    if (!e) return NULL;
    *e = *entry;
    e->record = NULL;
    e->record_len = 0;
    if (!e->added_s) e->added_s = now_s;
    uint32_t at = position(b, e->key);
    memmove(b->entries + at + 1, b->entries + at, (b->cnt++ - at) * sizeof(struct book_entry *));
    b->entries[at] = e;
    enter_bucket(b, e);
    return e;
}

void book_remove(struct book *b, struct book_entry *e)
{
    uint32_t at = position(b, e->key);
    memmove(b->entries + at, b->entries + at + 1, (--b->cnt - at) * sizeof(struct book_entry *));
    leave_bucket(b, e);
    free(e->record);
    free(e);
    b->changes++;
}

void book_clear(struct book *b)
{
    for (uint32_t i = 0; i < b->cnt; i++) {
        free(b->entries[i]->record);
        free(b->entries[i]);
    }
    free(b->entries);
    b->entries = NULL;
    b->cnt = b->cap = 0;
    memset(b->buckets, 0, sizeof b->buckets);
    memset(b->anchors, 0, sizeof b->anchors);
    memset(b->challenged, 0, sizeof b->challenged);
    b->changes++;
}

bool book_move(struct book *b, struct book_entry *e, const struct ip_port *address, uint32_t now_s)
{
    if (!relocate(b, e, address, false, now_s)) return false;
    e->connected_s = 0;
    e->added_s = now_s;
    e->failures_in_row = 0;
    return true;
}

bool book_set_record(struct book *b, struct book_entry *e, struct dsdn_view record)
{
    uint8_t *copy = realloc(e->record, record.len);
    if (!copy) return false;
    e->record = memcpy(copy, record.bytes, record.len);
    e->record_len = (uint16_t)record.len;
    b->changes++;
    return true;
}

bool book_record(const struct book_entry *e, struct peer_record *out)
{
    return e->record && !peer_record_decode((struct dsdn_view){e->record, e->record_len}, out);
}

/* ---- what dials show ---- */

/* One key answers at an address, so the others that name it are out of date or lies. */
static void remove_rivals(struct book *b, const struct book_entry *entry)
{
    for (uint32_t i = b->cnt; i-- > 0;)
        if (ip_equal(&b->entries[i]->address, &entry->address) && !dsdn_equal32(b->entries[i]->key, entry->key))
            book_remove(b, b->entries[i]);
}

struct book_entry *book_connected(struct book *b, const struct book_entry *entry, bool chosen, uint32_t now_s)
{
    struct book_entry *e = book_find(b, entry->key), added = *entry;
    if (dsdn_equal32(entry->key, b->challenged)) memset(b->challenged, 0, 32);
    if (!e || !e->connected_s || !ip_equal(&e->address, &entry->address)) remove_rivals(b, entry);
    if (e) {
        bool tried = (chosen || e->tried) && relocate(b, e, &entry->address, true, now_s);
        if (!tried && !relocate(b, e, &entry->address, false, now_s)) return NULL;
    } else {
        added.tried = chosen;
        e = book_add(b, &added, now_s);
        added.tried = false;
        if (!e && (!chosen || !(e = book_add(b, &added, now_s)))) return NULL;
    }
    e->successes += chosen || !e->successes; /* an inbound peer decides how often it is probed */
    e->failures_in_row = 0;
    e->connected_s = e->seen_s = now_s;
    return e;
}

void book_failed(struct book *b, struct book_entry *e, uint32_t now_s)
{
    e->failures++;
    if (e->failures_in_row < UINT8_MAX) e->failures_in_row++;
    b->changes++;
    if (!dsdn_equal32(e->key, b->challenged)) return;
    memset(b->challenged, 0, 32);
    book_remove(b, e);
    struct book_entry *challenger = book_find(b, b->challenger);
    if (challenger && challenger->connected_s) (void)relocate(b, challenger, &challenger->address, true, now_s);
}

void book_collect(struct book *b, uint32_t now_s)
{
    for (uint32_t i = b->cnt; i-- > 0;)
        if (book_age(book_alive(b->entries[i]), now_s) > KEPT_S) book_remove(b, b->entries[i]);
}
