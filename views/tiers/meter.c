/* meter.c: follows the objects that have a tier through the changed rows of each batch.  Row numbers
 * differ between replays, so no result may depend on the order in which objects are looked at. */
#include "views/tiers/account.h"

#include "log/array.h"
#include "log/bucket_objects.h"
#include "roles/amount.h"
#include "roles/economy/queries.h"
#include "roles/events.h"
#include "roles/storage/queries.h"

#include <search.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/queue.h>

enum {
    DAY_MS = 86400000,
    BUCKET_TAG_LEN = 16, /* the part of a head's name that the names of its containers and volumes repeat */
    HEAD_TAG_AT = 8,
    DATA_TAG_AT = 16,
    REPLICAS_BY_NODE = 0,
};

/* A chunk, or the stripe that begins with it.  A new one has a day to get its copies before it counts as
 * failing. */
struct slot {
    uint64_t short_since_ms;
    uint8_t standing;
    bool failing;
};

struct watched {
    uint32_t row; /* of the object; the key of the tree */
    uint8_t key[32];
    struct customer *customer;
    uint8_t tier;
    bool is_head, is_queued, is_short;
    bool troubled; /* something of it was failing before or after this batch */
    struct tier_stock stock;
    struct slot *slots;
    uint32_t slot_cnt, slot_cap;
    struct watched *next_queued;
    LIST_ENTRY(watched) link; /* in the customer's heads or short_objects */
};

struct customer {
    uint8_t owner[32];   /* the key of the tree */
    uint32_t generation; /* of the lease */
    bool in_arrears;
    uint64_t queued_at; /* the head's sequence when all its objects were last queued */
    LIST_HEAD(, watched) heads, short_objects;
    struct tier_account *accounts[TIER_END];
    struct tier_level *previous[TIER_END];
    struct customer *next;
};

struct tier_meter {
    const uint8_t *only_owner;
    const struct dsdn_state *s;
    struct tier_clock clock;
    uint64_t day;
    void *objects, *owners; /* trees of search.h */
    struct customer *customers;
    struct watched *queue; /* to be looked at after this batch */
    bool no_memory;
};

/* ---- what is kept ---- */

static int by_row(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(uint32_t));
}

static int by_owner(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

static struct watched *find_watched(const struct tier_meter *m, uint32_t row)
{
    struct watched **found = (struct watched **)tfind(&row, &m->objects, by_row);
    return found ? *found : NULL;
}

static struct customer *find_customer(const struct tier_meter *m, const uint8_t owner[32])
{
    struct customer **found = (struct customer **)tfind(owner, &m->owners, by_owner);
    return found ? *found : NULL;
}

/* Adds a copy of `item` to a tree. */
static void *insert(struct tier_meter *m, void **tree, int (*compare)(const void *, const void *),
                    const void *item, size_t size)
{
    void *copy = malloc(size);
    if (copy && tsearch(memcpy(copy, item, size), tree, compare)) return copy;
    free(copy);
    m->no_memory = true;
    return NULL;
}

static bool note_lease(const struct tier_meter *m, struct customer *c)
{
    uint32_t row = dsdn_lease_find(m->s, c->owner);
    if (row == DSDN_NO_ROW) return false;
    const struct dsdn_row_lease *lease = dsdn_lease_at(m->s, row);
    bool changed = c->generation != lease->generation || c->in_arrears != (lease->arrears_end_ms != 0);
    c->generation = lease->generation;
    c->in_arrears = lease->arrears_end_ms != 0;
    return changed;
}

static struct customer *need_customer(struct tier_meter *m, const uint8_t owner[32])
{
    struct customer *c = find_customer(m, owner), fresh = {.next = m->customers};
    if (c) return c;
    memcpy(fresh.owner, owner, 32);
    (void)note_lease(m, &fresh);
    if ((c = insert(m, &m->owners, by_owner, &fresh, sizeof fresh))) m->customers = c;
    return c;
}

static struct tier_account *need_account(struct tier_meter *m, struct customer *c, uint8_t tier)
{
    if (!c->accounts[tier] && (c->accounts[tier] = calloc(1, sizeof *c->accounts[tier])))
        c->accounts[tier]->tier = tier;
    m->no_memory |= !c->accounts[tier];
    return c->accounts[tier];
}

static void free_watched(void *item)
{
    free(((struct watched *)item)->slots);
    free(item);
}

static void free_customer(void *item)
{
    struct customer *c = item;
    for (int tier = 0; tier < TIER_END; tier++) {
        free(c->accounts[tier]);
        free(c->previous[tier]);
    }
    free(c);
}

struct tier_meter *tier_meter_new(const uint8_t *owner, uint64_t start_ms, uint64_t end_ms)
{
    struct tier_meter *m = malloc(sizeof *m);
    if (m) *m = (struct tier_meter){.only_owner = owner, .clock = {.start_ms = start_ms, .end_ms = end_ms}};
    return m;
}

void tier_meter_free(struct tier_meter *m)
{
    if (!m) return;
    tdestroy(m->objects, free_watched);
    tdestroy(m->owners, free_customer);
    free(m);
}

/* ---- which objects a batch concerns ---- */

static uint8_t tier_of_bucket(const struct tier_meter *m, const struct customer *c, const uint8_t name[32])
{
    uint8_t tier = TIER_NONE;
    for (const struct watched *head = c ? LIST_FIRST(&c->heads) : NULL; head; head = LIST_NEXT(head, link))
        if (!memcmp(dsdn_object_at(m->s, head->row)->root + HEAD_TAG_AT, name + DATA_TAG_AT, BUCKET_TAG_LEN))
            tier = MAX(tier, head->tier);
    return tier;
}

/* Readers ignore `deleted` in the row of a head. */
static uint8_t tier_in_row(const struct tier_meter *m, uint32_t row)
{
    const struct dsdn_row_object *o = dsdn_object_at(m->s, row);
    if (!dsdn_table_live(&m->s->tables[dsdn_TABLE_object], row) ||
        (m->only_owner && !dsdn_equal32(o->owner, m->only_owner)))
        return TIER_NONE;
    bool is_head = bucket_is_head(o->root);
    uint8_t tier = is_head || !bucket_is_object(o->root)
                       ? tier_of_object(o)
                       : tier_of_bucket(m, find_customer(m, o->owner), o->root);
    if (!tier) return TIER_NONE;
    return (is_head ? dsdn_rent_known(m->s) && dsdn_rent_expired(m->s, o) : dsdn_object_gone(m->s, o))
               ? TIER_NONE
               : tier;
}

static void enqueue(struct tier_meter *m, struct watched *w)
{
    if (!w || w->is_queued) return;
    w->is_queued = true;
    w->next_queued = m->queue;
    m->queue = w;
}

/* It stays in the queue, which then takes it out of its account. */
static void unwatch(struct tier_meter *m, struct watched *w)
{
    enqueue(m, w);
    if (w->is_head) LIST_REMOVE(w, link);
    (void)tdelete(w, &m->objects, by_row);
    w->row = DSDN_NO_ROW;
}

static void watch(struct tier_meter *m, uint32_t row, uint8_t tier)
{
    const struct dsdn_row_object *o = dsdn_object_at(m->s, row);
    struct watched fresh = {
        .row = row, .customer = need_customer(m, o->owner), .tier = tier, .is_head = bucket_is_head(o->root)};
    memcpy(fresh.key, o->object, 32);
    if (!fresh.customer || !need_account(m, fresh.customer, tier)) return;
    struct watched *w = insert(m, &m->objects, by_row, &fresh, sizeof fresh);
    if (w && w->is_head) LIST_INSERT_HEAD(&w->customer->heads, w, link);
    enqueue(m, w);
}

/* Data has the tier of its head, so heads are brought up to date first.  Only a head whose tier changes is
 * queued. */
static void update_object(struct tier_meter *m, uint32_t row, bool heads)
{
    const struct dsdn_row_object *o = dsdn_object_at(m->s, row);
    struct watched *w = find_watched(m, row);
    if (w && (!dsdn_table_live(&m->s->tables[dsdn_TABLE_object], row) || !dsdn_equal32(w->key, o->object))) {
        unwatch(m, w);
        w = NULL;
    }
    if (bucket_is_head(o->root) != heads) return;
    uint8_t tier = tier_in_row(m, row);
    if (!heads) enqueue(m, w);
    if (w && w->tier == tier) return;
    if (w) unwatch(m, w);
    if (tier) watch(m, row, tier);
}

static void update_customer(struct tier_meter *m, struct customer *c)
{
    struct dsdn_walk walk;
    if (c->queued_at == dsdn_head(m->s)->sequence) return;
    c->queued_at = dsdn_head(m->s)->sequence;
    for (int heads = 1; heads >= 0; heads--) {
        dsdn_objects_of_owner(&walk, m->s, c->owner);
        for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) update_object(m, row, heads);
    }
}

static struct watched *object_of_chunk(const struct tier_meter *m, uint32_t chunk)
{
    bool exists = chunk != DSDN_NO_ROW && dsdn_table_live(&m->s->tables[dsdn_TABLE_chunk], chunk);
    return exists ? find_watched(m, dsdn_chunk_at(m->s, chunk)->object) : NULL;
}

/* Begins a walk for next_held.  False: the node's status did not change at this time. */
static bool walk_if_changed(const struct tier_meter *m, uint32_t node, struct dsdn_walk *walk)
{
    if (node == DSDN_NO_ROW || dsdn_node_at(m->s, node)->status_ms != m->clock.now_ms) return false;
    dsdn_walk_begin(walk, &m->s->tables[dsdn_TABLE_replica], REPLICAS_BY_NODE, dsdn_node_at(m->s, node)->id,
                    32);
    return true;
}

static struct watched *next_held(const struct tier_meter *m, struct dsdn_walk *walk)
{
    struct watched *w = NULL;
    for (uint32_t row; !w && (row = dsdn_walk_next(walk)) != DSDN_NO_ROW;)
        w = object_of_chunk(m, dsdn_chunk_find(m->s, dsdn_replica_at(m->s, row)->chunk));
    return w;
}

static void queue_by_objects(struct tier_meter *m)
{
    const struct dsdn_table *objects = &m->s->tables[dsdn_TABLE_object],
                            *leases = &m->s->tables[dsdn_TABLE_lease];
    for (uint32_t i = 0; i < objects->dirty_cnt; i++) update_object(m, objects->dirty_rows[i], true);
    for (const struct watched *w = m->queue; w; w = w->next_queued)
        if (w->is_head) update_customer(m, w->customer);
    for (uint32_t i = 0; i < leases->dirty_cnt; i++) {
        struct customer *c = find_customer(m, dsdn_lease_at(m->s, leases->dirty_rows[i])->owner);
        if (c && note_lease(m, c)) update_customer(m, c);
    }
    for (uint32_t i = 0; i < objects->dirty_cnt; i++) update_object(m, objects->dirty_rows[i], false);
}

static void queue_by_copies(struct tier_meter *m)
{
    const struct dsdn_table *chunks = &m->s->tables[dsdn_TABLE_chunk],
                            *nodes = &m->s->tables[dsdn_TABLE_node];
    struct dsdn_walk walk;
    for (uint32_t i = 0; i < chunks->dirty_cnt; i++) enqueue(m, object_of_chunk(m, chunks->dirty_rows[i]));
    for (uint32_t i = 0; i < nodes->dirty_cnt; i++)
        if (walk_if_changed(m, nodes->dirty_rows[i], &walk))
            for (struct watched *w; (w = next_held(m, &walk));) enqueue(m, w);
    if (m->day == m->clock.now_ms / DAY_MS) return;
    m->day = m->clock.now_ms / DAY_MS;
    for (const struct customer *c = m->customers; c; c = c->next)
        for (struct watched *w = LIST_FIRST(&c->short_objects); w; w = LIST_NEXT(w, link)) enqueue(m, w);
}

/* ---- judging an object ---- */

/* How many of its positions count.  A file counts once its owner has delivered all of it. */
static uint32_t covered_slots(const struct tier_meter *m, const struct watched *w)
{
    if (w->row == DSDN_NO_ROW || w->is_head) return 0;
    const struct dsdn_row_object *o = dsdn_object_at(m->s, w->row);
    if (w->customer->in_arrears && !o->locked_ms) return 0;
    if (bucket_is_container(o->root)) {
        struct dsdn_walk walk;
        uint32_t cnt = 0;
        dsdn_chunks_of_object(&walk, m->s, w->row);
        for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;)
            cnt = MAX(cnt, dsdn_chunk_at(m->s, row)->index + 1);
        return MIN(cnt, BUCKET_SLOTS);
    }
    for (uint32_t index = o->chunk_count; index--;) {
        uint32_t chunk = dsdn_query_chunk(m->s, w->row, index);
        if (chunk == DSDN_NO_ROW || dsdn_chunk_to_go(m->s, chunk) || dsdn_chunk_at(m->s, chunk)->open_ms)
            return 0;
    }
    return o->chunk_count;
}

static uint64_t paid_bytes(const struct dsdn_state *s, uint32_t object, uint32_t index)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, dsdn_query_chunk(s, object, index));
    return dsdn_rent_size(k->size, 1) * MAX(k->ec_n, 1) * dsdn_object_at(s, object)->rf;
}

static void judge_slot(const struct tier_meter *m, struct watched *w, uint32_t index,
                       enum tier_standing standing)
{
    struct slot *slot = &w->slots[index];
    uint64_t now_ms = m->clock.now_ms;
    bool is_short = standing >= TIER_DEGRADED;
    if (slot->failing && !is_short)
        tier_account_note_recovery(w->customer->accounts[w->tier], &m->clock, slot->short_since_ms);
    if (slot->standing < TIER_DEGRADED) slot->short_since_ms = now_ms;
    bool is_new = !slot->failing && slot->standing != TIER_MET && now_ms != m->clock.first_ms &&
                  now_ms - slot->short_since_ms < DAY_MS;
    slot->failing = standing == TIER_UNREADABLE || (is_short && !is_new);
    slot->standing = (uint8_t)standing;
    w->is_short |= is_short;
    w->stock.failing += slot->failing;
    w->stock.unreadable += standing == TIER_UNREADABLE;
    if (standing == TIER_BELOW)
        w->stock.uncovered_bytes += paid_bytes(m->s, w->row, index);
    else if (standing != TIER_ABSENT)
        w->stock.bytes += paid_bytes(m->s, w->row, index);
}

static bool grow_slots(struct watched *w, uint32_t cnt)
{
    if (!ARRAY_RESERVE_ZEROED(w->slots, w->slot_cap, cnt)) return false;
    w->slot_cnt = cnt;
    return true;
}

static void judge_object(struct tier_meter *m, struct watched *w)
{
    struct tier_account *a = w->customer->accounts[w->tier];
    const struct tier_stock before = w->stock;
    uint32_t cnt = covered_slots(m, w);
    if (cnt > w->slot_cnt && !grow_slots(w, cnt)) m->no_memory = true;
    if (w->is_short) LIST_REMOVE(w, link);
    w->is_short = false;
    w->stock = (struct tier_stock){0};
    for (uint32_t i = 0; i < w->slot_cnt; i++)
        judge_slot(m, w, i, i < cnt ? tier_standing_at(m->s, w->row, i, w->tier, NULL) : TIER_ABSENT);
    if (w->is_short) LIST_INSERT_HEAD(&w->customer->short_objects, w, link);
    w->troubled = before.failing || w->stock.failing;
    tier_account_settle(a, &m->clock);
    a->stock.bytes += w->stock.bytes - before.bytes;
    a->stock.uncovered_bytes += w->stock.uncovered_bytes - before.uncovered_bytes;
    a->stock.failing += w->stock.failing - before.failing;
    a->stock.unreadable += w->stock.unreadable - before.unreadable;
}

/* ---- the events of incidents ---- */

static void note_event(const struct tier_meter *m, const struct watched *w, struct incident_event event)
{
    if (w && w->troubled) tier_account_note_event(w->customer->accounts[w->tier], &m->clock, event);
}

/* Events about a node or a replica begin with the key of the node or chunk. */
static void note_events(const struct tier_meter *m, const struct dsdn_prepared *batch)
{
    struct dsdn_walk walk;
    for (uint32_t i = 0; i < batch->op_cnt; i++) {
        const struct dsdn_op *op = &batch->ops[i];
        const struct incident_event event = {batch->batch.header.sequence,
                                             dsdn_head(m->s)->event_count - batch->op_cnt + i, op->event};
        if (batch->outcomes[i] != DSDN_OUTCOME_OK || op->len < 32 || op->event == dsdn_EVENT_node_heartbeat)
            continue;
        note_event(m, object_of_chunk(m, dsdn_chunk_find(m->s, op->payload)), event);
        if (walk_if_changed(m, dsdn_node_find(m->s, op->payload), &walk))
            for (const struct watched *w; (w = next_held(m, &walk));) note_event(m, w, event);
    }
}

/* ---- time ---- */

/* A gap of more than clock_step_ms between batches is an outage of the log. */
void tier_meter_advance(struct tier_meter *m, const struct dsdn_state *s, uint64_t time_ms)
{
    struct tier_clock *c = &m->clock;
    uint64_t from_ms = MAX(c->now_ms, c->start_ms);
    uint64_t seen_until_ms =
        dsdn_capped_add(dsdn_head(s)->time_ms, dsdn_whole(DSDN_SETTING(s, clock_step_ms)));
    c->now_ms = MIN(time_ms, c->end_ms);
    if (c->now_ms <= from_ms) return;
    c->totals.elapsed_ms += c->now_ms - from_ms;
    c->totals.unseen_ms += dsdn_capped_sub(c->now_ms, MAX(from_ms, seen_until_ms));
    if (dsdn_rent_known(s)) c->totals.price_ms += (dsdn_u128)dsdn_storage_price(s) * (c->now_ms - from_ms);
}

bool tier_meter_batch(struct tier_meter *m, const struct dsdn_state *s, const struct dsdn_prepared *batch)
{
    bool troubled = false;
    m->s = s;
    if (!batch && dsdn_head(s)->sequence) m->clock.now_ms = m->clock.first_ms = dsdn_head(s)->time_ms;
    queue_by_objects(m);
    if (m->objects) queue_by_copies(m);
    for (struct watched *w = m->queue; w; w = w->next_queued) {
        judge_object(m, w);
        troubled |= w->troubled;
    }
    if (troubled && batch) note_events(m, batch);
    for (struct watched *w; (w = m->queue);) {
        m->queue = w->next_queued;
        w->is_queued = w->troubled = false;
        tier_account_review(w->customer->accounts[w->tier], &m->clock);
        if (w->row == DSDN_NO_ROW) free_watched(w);
    }
    return !m->no_memory;
}

/* ---- results ---- */

static void read_level(const struct tier_meter *m, const struct customer *c, uint8_t tier,
                       struct tier_level *level)
{
    struct tier_account a = *c->accounts[tier];
    for (const struct watched *w = LIST_FIRST(&c->short_objects); w; w = LIST_NEXT(w, link))
        for (uint32_t i = 0; w->tier == tier && i < w->slot_cnt; i++)
            if (w->slots[i].failing) tier_account_note_recovery(&a, &m->clock, w->slots[i].short_since_ms);
    tier_account_conclude(&a, &m->clock);
    *level = a.level;
}

bool tier_meter_renew(struct tier_meter *m, uint64_t end_ms)
{
    struct tier_clock next = m->clock;
    next.start_ms = m->clock.end_ms;
    next.end_ms = end_ms;
    for (struct customer *c = m->customers; c; c = c->next)
        for (uint8_t tier = 0; tier < TIER_END; tier++) {
            if (!c->accounts[tier]) continue;
            if (!c->previous[tier] && !(c->previous[tier] = malloc(sizeof *c->previous[tier]))) return false;
            read_level(m, c, tier, c->previous[tier]);
            tier_account_restart(c->accounts[tier], &next);
        }
    m->clock = next;
    return true;
}

bool tier_meter_knows(const struct tier_meter *m, const uint8_t owner[32])
{
    return find_customer(m, owner) != NULL;
}

void tier_meter_read(const struct tier_meter *m, const uint8_t owner[32], bool previous,
                     struct tier_level levels[TIER_END])
{
    const struct customer *c = find_customer(m, owner);
    memset(levels, 0, TIER_END * sizeof *levels);
    for (uint8_t tier = 0; c && tier < TIER_END; tier++) {
        if (previous && c->previous[tier]) levels[tier] = *c->previous[tier];
        if (!previous && c->accounts[tier]) read_level(m, c, tier, &levels[tier]);
    }
}
