#include "sinks/publish/pool_entries.h"

#include "log/array.h"
#include "log/hash.h"
#include "log/reference.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

#define SWEEP 128u /* slots of authors that each walk looks through */

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the bundles of the pool");
}

int pool_entries_init(struct pool_entries *p, struct dsdn_error *error)
{
    *p = (struct pool_entries){.arrivals = UINT64_MAX / 2}; /* leaves room for backdating */
    if (getrandom(&p->seed, sizeof p->seed, 0) != (ssize_t)sizeof p->seed)
        return dsdn_fail_errno(error, errno, "cannot get random bytes for the pool");
    return DSDN_OK;
}

void pool_entries_free(struct pool_entries *p)
{
    struct pool_list *lists[2] = {&p->waiting, &p->taken};
    for (int i = 0; i < 2; i++)
        for (struct pool_entry *entry = lists[i]->first, *next; entry; entry = next) {
            next = entry->next;
            free(entry);
        }
    DSDN_HASH_TABLE_EACH(at, &p->authors) free(at.item);
    dsdn_hash_table_free(&p->authors);
    dsdn_hash_table_free(&p->by_nonce);
    dsdn_hash_table_free(&p->by_reference);
    free(p->picked);
    *p = (struct pool_entries){0};
}

/* ---- finding ---- */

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

struct pool_entry *pool_entries_find(const struct pool_entries *p, const uint8_t author[32], uint64_t nonce)
{
    const struct use use = use_of(author, nonce);
    DSDN_HASH_TABLE_FIND(found, &p->by_nonce, &use, sizeof use) {
        struct pool_entry *entry = found.item;
        if (!entry->vacated && entry->nonce == nonce && dsdn_equal32(entry->author->key, author)) return entry;
    }
    return NULL;
}

struct pool_entry *pool_entries_find_id(const struct pool_entries *p, const uint8_t author[32], uint64_t nonce, const uint8_t id[32])
{
    const struct use use = use_of(author, nonce);
    DSDN_HASH_TABLE_FIND(found, &p->by_nonce, &use, sizeof use) {
        struct pool_entry *entry = found.item;
        if (dsdn_equal32(entry->id, id)) return entry;
    }
    return NULL;
}

struct pool_author *pool_entries_author(const struct pool_entries *p, const uint8_t author[32])
{
    DSDN_HASH_TABLE_FIND(found, &p->authors, author, 32) {
        struct pool_author *a = found.item;
        if (dsdn_equal32(a->key, author)) return a;
    }
    return NULL;
}

/* ---- references ---- */

/* The key of `by_reference`. */
struct claim {
    uint8_t author[32], hash[32];
};

static struct claim claim_of(const uint8_t author[32], const uint8_t hash[32])
{
    struct claim claim;
    memcpy(claim.author, author, 32);
    memcpy(claim.hash, hash, 32);
    return claim;
}

struct pool_entry *pool_entries_claimant(const struct pool_entries *p, const uint8_t author[32], const uint8_t hash[32])
{
    const struct claim claim = claim_of(author, hash);
    DSDN_HASH_TABLE_FIND(found, &p->by_reference, &claim, sizeof claim) {
        struct pool_entry *entry = found.item;
        if (dsdn_equal32(entry->reference, hash) && dsdn_equal32(entry->author->key, author)) return entry;
    }
    return NULL;
}

static void give_up_claim(struct pool_entries *p, struct pool_entry *entry)
{
    const struct claim claim = claim_of(entry->author->key, entry->reference);
    dsdn_hash_table_remove(&p->by_reference, &claim, sizeof claim, (uintptr_t)entry);
}

/* The table has room for all entries with a reference. */
static void make_claimant(struct pool_entries *p, struct pool_entry *entry)
{
    const struct claim claim = claim_of(entry->author->key, entry->reference);
    dsdn_hash_table_add(&p->by_reference, &claim, sizeof claim, (uintptr_t)entry);
}

void pool_entries_claim(struct pool_entries *p, struct pool_entry *entry)
{
    if (!entry->reference) return;
    struct pool_entry *other = pool_entries_claimant(p, entry->author->key, entry->reference);
    entry->claimed_turn = p->turns;
    if (other == entry) return;
    if (other) give_up_claim(p, other);
    make_claimant(p, entry);
}

/* ---- lists ---- */

static void list_insert(struct pool_list *list, struct pool_entry *entry, struct pool_entry *before)
{
    entry->next = before;
    entry->previous = before ? before->previous : list->last;
    *(entry->previous ? &entry->previous->next : &list->first) = entry;
    *(before ? &before->previous : &list->last) = entry;
    list->cnt++;
    list->events += entry->events;
    list->bytes += entry->len;
}

static void list_remove(struct pool_list *list, struct pool_entry *entry)
{
    *(entry->previous ? &entry->previous->next : &list->first) = entry->next;
    *(entry->next ? &entry->next->previous : &list->last) = entry->previous;
    list->cnt--;
    list->events -= entry->events;
    list->bytes -= entry->len;
}

/* ---- orders of the waiting bundles ---- */

static bool by_nonce(const struct pool_node *a, const struct pool_node *b)
{
    const struct pool_entry *x = POOL_ENTRY_OF(a, by_nonce), *y = POOL_ENTRY_OF(b, by_nonce);
    return x->nonce != y->nonce ? x->nonce < y->nonce : x->arrival < y->arrival;
}

static bool outranks(const struct pool_entry *x, const struct pool_entry *y)
{
    if (x->rank.duty != y->rank.duty) return x->rank.duty;
    return x->rank.price != y->rank.price ? x->rank.price > y->rank.price : x->arrival < y->arrival;
}

bool pool_by_rank(const struct pool_node *a, const struct pool_node *b)
{
    return outranks(POOL_ENTRY_OF(a, by_rank), POOL_ENTRY_OF(b, by_rank));
}

bool pool_by_cheapness(const struct pool_node *a, const struct pool_node *b)
{
    return outranks(POOL_ENTRY_OF(b, by_cheapness), POOL_ENTRY_OF(a, by_cheapness));
}

bool pool_by_expiry(const struct pool_node *a, const struct pool_node *b)
{
    const struct pool_entry *x = POOL_ENTRY_OF(a, by_expiry), *y = POOL_ENTRY_OF(b, by_expiry);
    uint64_t first = x->valid_until ? x->valid_until : x->rank.drop_at, second = y->valid_until ? y->valid_until : y->rank.drop_at;
    return first != second ? first < second : x->arrival < y->arrival;
}

/* Sets the author's lowest and highest waiting bundle, which stand for the author in `heads` and `tails`. */
static void set_lowest(struct pool_entries *p, struct pool_author *a, struct pool_entry *entry)
{
    if (a->lowest) pool_tree_remove(&p->heads[a->lowest->rank.duty], &a->lowest->by_rank, pool_by_rank);
    if (entry) pool_tree_insert(&p->heads[entry->rank.duty], &entry->by_rank, pool_by_rank);
    a->lowest = entry;
    if (!entry) a->share.is_active = false;
}

static void set_highest(struct pool_entries *p, struct pool_author *a, struct pool_entry *entry)
{
    if (p->has_tails && a->highest) pool_tree_remove(&p->tails, &a->highest->by_cheapness, pool_by_cheapness);
    if (p->has_tails && entry) pool_tree_insert(&p->tails, &entry->by_cheapness, pool_by_cheapness);
    a->highest = entry;
}

struct pool_node *pool_entries_tails(struct pool_entries *p)
{
    for (struct pool_entry *entry = p->waiting.first; entry && !p->has_tails; entry = entry->next)
        if (entry == entry->author->highest) pool_tree_insert(&p->tails, &entry->by_cheapness, pool_by_cheapness);
    p->has_tails = true;
    return p->tails;
}

static void author_insert(struct pool_entries *p, struct pool_entry *entry)
{
    struct pool_author *a = entry->author;
    struct pool_node *after = pool_tree_after(a->by_nonce, &entry->by_nonce, by_nonce);
    entry->higher = after ? POOL_ENTRY_OF(after, by_nonce) : NULL;
    entry->lower = entry->higher ? entry->higher->lower : a->highest;
    if (entry->lower) entry->lower->higher = entry;
    else set_lowest(p, a, entry);
    if (entry->higher) entry->higher->lower = entry;
    else set_highest(p, a, entry);
    pool_tree_insert(&a->by_nonce, &entry->by_nonce, by_nonce);
    pool_tree_insert(&p->expiry[!entry->valid_until], &entry->by_expiry, pool_by_expiry);
    a->waiting.bytes += entry->len;
    a->waiting.events += entry->events;
    a->waiting.fees += entry->rank.fee;
    if (entry->rank.duty) a->waiting.duty_gas += entry->terms.weight.gas;
}

static void author_remove(struct pool_entries *p, struct pool_entry *entry)
{
    struct pool_author *a = entry->author;
    if (entry->lower) entry->lower->higher = entry->higher;
    else set_lowest(p, a, entry->higher);
    if (entry->higher) entry->higher->lower = entry->lower;
    else set_highest(p, a, entry->lower);
    pool_tree_remove(&a->by_nonce, &entry->by_nonce, by_nonce);
    pool_tree_remove(&p->expiry[!entry->valid_until], &entry->by_expiry, pool_by_expiry);
    a->waiting.bytes -= entry->len;
    a->waiting.events -= entry->events;
    a->waiting.fees -= entry->rank.fee;
    if (entry->rank.duty) a->waiting.duty_gas -= entry->terms.weight.gas;
}

void pool_entries_rank(struct pool_entries *p, struct pool_entry *entry, struct pool_rank rank)
{
    if (!entry->taken) author_remove(p, entry);
    entry->rank = rank;
    if (!entry->taken) author_insert(p, entry);
}

static void author_release(struct pool_entries *p, struct pool_author *author)
{
    if (author->cnt || author->debt_ms > p->time_ms || author->volume_us / 1000 > p->time_ms) return;
    dsdn_hash_table_remove(&p->authors, author->key, 32, (uintptr_t)author);
    free(author);
}

static struct pool_author *author_for(struct pool_entries *p, const uint8_t key[32], struct dsdn_error *error)
{
    struct pool_author *author = pool_entries_author(p, key);
    if (author) return author;
    if (!dsdn_hash_table_reserve(&p->authors, p->authors.cnt + 1) || !(author = calloc(1, sizeof *author))) return no_memory(error), NULL;
    memcpy(author->key, key, 32);
    dsdn_hash_table_add(&p->authors, key, 32, (uintptr_t)author);
    return author;
}

static uint64_t mix(uint64_t x)
{
    x ^= x >> 32;
    x *= 0xd6e8feb86659fd93;
    x ^= x >> 32;
    x *= 0xd6e8feb86659fd93;
    return x ^ x >> 32;
}

int pool_entries_add(struct pool_entries *p, const struct dsdn_bundle *bundle, const uint8_t id[32],
                     const uint8_t *bytes, uint32_t len, const struct pool_entry *judged, struct dsdn_error *error)
{
    const uint32_t cnt = p->by_nonce.cnt;
    if (!ARRAY_ROOM(p->picked, cnt, p->picked_cap) || !dsdn_hash_table_reserve(&p->by_nonce, cnt + 1)) return no_memory(error);
    const uint8_t *reference = dsdn_reference_find(bundle);
    if (reference && !dsdn_hash_table_reserve(&p->by_reference, cnt + 1)) return no_memory(error);
    struct pool_entry *entry = malloc(sizeof *entry + len);
    if (!entry) return no_memory(error);
    struct pool_author *author = author_for(p, bundle->author, error);
    if (!author) {
        free(entry);
        return DSDN_E_NO_MEMORY;
    }
    *entry = (struct pool_entry){.author = author,
                                 .nonce = bundle->nonce,
                                 .valid_until = bundle->valid_until,
                                 .arrival = p->arrivals++,
                                 .events = bundle->event_count,
                                 .len = len};
    if (judged) {
        entry->rank = judged->rank;
        entry->terms = judged->terms;
        entry->spends = judged->spends;
        entry->proofs = judged->proofs;
    }
    uint64_t priority = mix(p->seed + entry->arrival);
    entry->by_nonce.priority = entry->by_rank.priority = entry->by_cheapness.priority = entry->by_expiry.priority = priority;
    memcpy(entry->id, id, 32);
    memcpy(entry->bytes, bytes, len);
    if (reference) entry->reference = entry->bytes + DSDN_BUNDLE_LEN + (reference - bundle->events);
    if (reference && !pool_entries_claimant(p, bundle->author, reference)) make_claimant(p, entry);
    const struct use use = use_of(bundle->author, bundle->nonce);
    dsdn_hash_table_add(&p->by_nonce, &use, sizeof use, (uintptr_t)entry);
    if (!author->cnt++ || bundle->nonce > author->nonce_max) author->nonce_max = bundle->nonce;
    author->bytes += len;
    list_insert(&p->waiting, entry, NULL);
    author_insert(p, entry);
    return DSDN_OK;
}

void pool_entries_publish(struct pool_entries *p, struct pool_entry *entry)
{
    assert(entry->taken);
    bool is_in_log = entry->decided && !entry->vacated && entry->outcome != DSDN_OUTCOME_DUPLICATE;
    bool has_room = p->published.cnt < p->published_max.cnt && p->published.bytes + entry->len <= p->published_max.bytes;
    if (entry->published || !is_in_log || !(entry->rank.fee || entry->rank.duty || p->publishes_unpaid) || !has_room) return;
    entry->published = entry->was_published = true;
    p->published.cnt++;
    p->published.bytes += entry->len;
    entry->author->published.cnt++;
    entry->author->published.bytes += entry->len;
}

static void unpublish(struct pool_entries *p, struct pool_entry *entry)
{
    if (!entry->published) return;
    assert(p->published.cnt && entry->author->published.cnt);
    entry->published = false;
    p->published.cnt--;
    p->published.bytes -= entry->len;
    entry->author->published.cnt--;
    entry->author->published.bytes -= entry->len;
}

void pool_entries_drop(struct pool_entries *p, struct pool_entry *entry)
{
    struct pool_author *author = entry->author;
    const struct use use = use_of(author->key, entry->nonce);
    dsdn_hash_table_remove(&p->by_nonce, &use, sizeof use, (uintptr_t)entry);
    if (entry->reference) give_up_claim(p, entry);
    if (!entry->taken) author_remove(p, entry);
    list_remove(entry->taken ? &p->taken : &p->waiting, entry);
    unpublish(p, entry);
    author->cnt--;
    author->bytes -= entry->len;
    author_release(p, author);
    free(entry);
}

/* ---- turns ---- */

void pool_entries_begin(struct pool_entries *p, uint64_t time_ms)
{
    p->turns++;
    p->picked_cnt = p->spent_cnt = 0;
    p->time_ms = time_ms;
    if (p->swept.place >= p->authors.cap) p->swept = (struct dsdn_hash_cursor){0};
    for (const uint32_t end = p->swept.place + SWEEP; dsdn_hash_table_walk(&p->authors, &p->swept, end);) author_release(p, p->swept.item);
}

struct pool_entry *pool_entries_turn(struct pool_entries *p, struct pool_entry **at)
{
    *at = *at ? (*at)->next : p->waiting.first;
    if (!*at) return NULL;
    struct pool_author *author = (*at)->author;
    if (author->turn_number != p->turns) {
        author->turn_number = p->turns;
        author->turn = author->lowest;
        author->picked = 0;
    }
    /* There are as many turns of an author as bundles, so one is left. */
    struct pool_entry *entry = author->turn;
    author->turn = entry->higher;
    return entry;
}

void pool_entries_pick(struct pool_entries *p, struct pool_entry *entry)
{
    p->picked[p->picked_cnt++] = entry;
    entry->author->picked += entry->len;
}

void pool_entries_spend(struct pool_entries *p, struct pool_entry *entry)
{
    p->picked[p->picked_cap - ++p->spent_cnt] = entry;
}

struct pool_entry *pool_entries_spent(struct pool_entries *p)
{
    return p->spent_cnt ? p->picked[p->picked_cap - p->spent_cnt--] : NULL;
}

void pool_entries_take(struct pool_entries *p, struct pool_entry *entry, uint64_t next)
{
    author_remove(p, entry);
    list_remove(&p->waiting, entry);
    entry->taken = p->taken.last && p->taken.last->taken > next ? p->taken.last->taken : next;
    list_insert(&p->taken, entry, NULL);
    pool_entries_publish(p, entry);
}

void pool_entries_take_picked(struct pool_entries *p, uint64_t next)
{
    for (uint32_t i = 0; i < p->picked_cnt; i++) pool_entries_take(p, p->picked[i], next);
    p->picked_cnt = 0;
}

void pool_entries_take_decided(struct pool_entries *p, struct pool_entry *entry, struct pool_entry *near)
{
    struct pool_entry *before = near ? near : p->taken.first;
    while (before && before->previous && before->previous->taken > entry->decided) before = before->previous;
    while (before && before->taken <= entry->decided) before = before->next;
    author_remove(p, entry);
    list_remove(&p->waiting, entry);
    entry->taken = entry->decided;
    list_insert(&p->taken, entry, before);
    pool_entries_publish(p, entry);
}

void pool_entries_backdate(struct pool_entries *p)
{
    uint64_t arrival = p->waiting.first ? p->waiting.first->arrival : p->arrivals;
    for (struct pool_entry *entry = p->taken.last; entry; entry = entry->previous) entry->arrival = --arrival;
}

int pool_compare_arrivals(const void *a, const void *b)
{
    const struct pool_entry *x = *(struct pool_entry *const *)a, *y = *(struct pool_entry *const *)b;
    return x->arrival < y->arrival ? -1 : x->arrival > y->arrival;
}

void pool_entries_return(struct pool_entries *p, uint64_t next)
{
    uint32_t cnt = 0;
    while (p->taken.last && p->taken.last->taken > next) {
        p->picked[cnt] = p->taken.last; /* nothing is picked between fills; there is room for every entry */
        list_remove(&p->taken, p->picked[cnt++]);
    }
    p->picked_cnt = 0;
    if (!cnt) return;
    qsort(p->picked, cnt, sizeof(struct pool_entry *), pool_compare_arrivals);
    struct pool_entry *before = p->waiting.first;
    for (uint32_t i = 0; i < cnt; i++) {
        struct pool_entry *entry = p->picked[i];
        while (before && before->arrival < entry->arrival) before = before->next;
        unpublish(p, entry);
        entry->taken = 0;
        list_insert(&p->waiting, entry, before);
        author_insert(p, entry);
    }
}
