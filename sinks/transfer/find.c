#include "sinks/transfer/find.h"

#include "log/bucket_objects.h"
#include "roles/chain/queries.h"
#include "roles/duties/former.h"
#include "roles/registry/queries.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"

#include <stdio.h>

/* The index has the first 8 bytes of a name, then the time.  Anybody may declare more objects of a name, or
 * of one that begins alike, and each request would pay for them: so many are looked at.  The first ones
 * count, because a name is known to nobody before its file is. */
enum { BY_ROOT = 0, ALIKE = 8, NAMESAKES = 64 };

/* What an object is when it is asked for by `name`. */
static enum dsdn_found judge(const struct dsdn_state *s, uint32_t object, const uint8_t *name)
{
    const struct dsdn_row_object *o = dsdn_object_at(s, object);
    if (bucket_is_object(o->root)) return DSDN_FOUND_NOTHING;
    if (o->deleted) return DSDN_FOUND_DELETED;
    if (o->visibility != 1 || o->enc) return DSDN_FOUND_PRIVATE;
    uint32_t first = dsdn_query_chunk(s, object, 0);
    if (first == DSDN_NO_ROW || dsdn_chunk_to_go(s, first)) return DSDN_FOUND_NOTHING;
    /* Names are for the taking: whoever calls other bytes by this one is not meant. */
    bool true_name = !name || dsdn_equal32(dsdn_chunk_content(dsdn_chunk_at(s, first)), name);
    return true_name ? DSDN_FOUND_FILE : DSDN_FOUND_NOTHING;
}

static bool before(const struct dsdn_state *s, uint32_t a, uint32_t b)
{
    const struct dsdn_row_object *x = dsdn_object_at(s, a), *y = dsdn_object_at(s, b);
    bool x_live = dsdn_chunk_at(s, dsdn_query_chunk(s, a, 0))->live_cnt > 0;
    bool y_live = dsdn_chunk_at(s, dsdn_query_chunk(s, b, 0))->live_cnt > 0;
    if (x_live != y_live) return x_live;
    if (x->declared_ms != y->declared_ms) return x->declared_ms < y->declared_ms;
    return memcmp(x->object, y->object, 32) < 0;
}

enum dsdn_found dsdn_find_file(const struct dsdn_state *s, const uint8_t name[32], const uint8_t *owner,
                               uint32_t *object)
{
    enum dsdn_found found = DSDN_FOUND_NOTHING;
    struct dsdn_walk walk;
    *object = owner ? dsdn_query_object(s, owner, name) : dsdn_object_find(s, name);
    if (*object != DSDN_NO_ROW) return judge(s, *object, NULL);
    if (owner) return found;
    dsdn_walk_begin(&walk, &s->tables[dsdn_TABLE_object], BY_ROOT, name, ALIKE);
    for (uint32_t i = 0, row; i < NAMESAKES && (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW; i++) {
        if (!dsdn_equal32(dsdn_object_at(s, row)->root, name)) continue;
        enum dsdn_found one = judge(s, row, name);
        if (one < found || one == DSDN_FOUND_NOTHING) continue;
        if (one == DSDN_FOUND_FILE && one == found && !before(s, row, *object)) continue;
        found = one;
        *object = row;
    }
    return found;
}

bool dsdn_find_site(const struct dsdn_state *s, const uint8_t key[32], struct bucket_id *bucket)
{
    uint32_t row = dsdn_object_find(s, key);
    const struct dsdn_row_object *o = row == DSDN_NO_ROW ? NULL : dsdn_object_at(s, row);
    if (!o || !bucket_is_head(o->root) || o->visibility != 1 || o->enc) return false;
    memcpy(bucket->owner, o->owner, 32);
    memcpy(bucket->head, o->root, 32);
    return true;
}

/* ---- holders ---- */

enum { STAKE_WEIGHT_MAX = 8, CLASS_DATACENTER = 1 };

#define ZONE_REPEATED (UINT64_C(1) << 55)

static const char *zone_of(const struct dsdn_state *s, uint32_t node)
{
    return (const char *)dsdn_zone_at(s, dsdn_node_at(s, node)->zone)->name;
}

/* 1 for the minimum stake of its class and 1 more for each doubling, up to 8; twice that for a data center. */
static uint32_t weight_of(const struct dsdn_state *s, const struct dsdn_row_node *n)
{
    uint64_t least = dsdn_stake_minimum(s, n->role, n->node_class), stake = dsdn_stake_of(s, n->id, dsdn_node_owner(n), n->role);
    uint32_t weight = 1;
    while (least && weight < STAKE_WEIGHT_MAX && stake >> weight >= least) weight++;
    return n->node_class == CLASS_DATACENTER ? 2 * weight : weight;
}

/* A node has one ticket for each unit of weight, and the lowest ticket wins, so its chance is proportional to its weight. */
static uint64_t draw(const uint8_t chunk[32], const uint8_t node[32], uint32_t weight)
{
    uint64_t lowest = UINT64_MAX;
    for (uint64_t i = 1; i <= weight; i++) {
        uint64_t x = (dsdn_load64(chunk) ^ dsdn_load64(node)) + i * 0x9e3779b97f4a7c15u;
        x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9u;
        x = (x ^ x >> 27) * 0x94d049bb133111ebu;
        if (x < lowest) lowest = x;
    }
    return lowest;
}

/* Lower is asked sooner.  From the top: 1 bit not live, 1 bit related to the file's owner, 6 bits how much of the zones' names
 * differs, 1 bit for ZONE_REPEATED, and the draw. */
static uint64_t rank(const struct dsdn_state *s, uint32_t chunk, uint32_t node, const char *zone)
{
    const char *theirs = zone_of(s, node);
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    const struct dsdn_row_node *n = dsdn_node_at(s, node);
    const uint8_t *owner = dsdn_object_at(s, k->object)->owner;
    uint32_t replica = dsdn_query_replica(s, chunk, node), alike = 0;
    bool live = replica != DSDN_NO_ROW && dsdn_replica_at(s, replica)->state == DSDN_REPLICA_LIVE;
    bool related = dsdn_chain_affinity(s, owner, dsdn_node_owner(n)) || dsdn_chain_affinity(s, owner, n->id);
    while (zone && alike < 32 && zone[alike] && zone[alike] == theirs[alike]) alike++;
    if (zone && alike < 32 && !zone[alike] && !theirs[alike]) alike = 33; /* the same zone */
    return (uint64_t)!live << 63 | (uint64_t)related << 62 | (uint64_t)(33 - alike) << 56 | draw(k->chunk, n->id, weight_of(s, n)) >> 9;
}

static void sort_holders(const struct dsdn_state *s, uint32_t chunk, const char *zone, uint32_t *rows, uint32_t cnt)
{
    uint64_t ranks[DSDN_REPLICAS_MAX];
    for (uint32_t i = 0; i < cnt; i++) ranks[i] = rank(s, chunk, rows[i], zone);
    for (uint32_t at = 0; at < cnt; at++) {
        uint32_t best = at;
        for (uint32_t i = at + 1; i < cnt; i++)
            if (ranks[i] != ranks[best] ? ranks[i] < ranks[best] : memcmp(dsdn_node_at(s, rows[i])->id, dsdn_node_at(s, rows[best])->id, 32) < 0)
                best = i;
        uint32_t row = rows[best];
        rows[best] = rows[at];
        ranks[best] = ranks[at];
        rows[at] = row;
        for (uint32_t i = at + 1; i < cnt; i++)
            if (dsdn_node_at(s, rows[i])->zone == dsdn_node_at(s, row)->zone) ranks[i] |= ZONE_REPEATED;
    }
}

uint32_t dsdn_find_holders(const struct dsdn_state *s, uint32_t chunk, const char *zone,
                           uint8_t nodes[DSDN_CLIENT_HOLDERS][32])
{
    uint32_t rows[DSDN_REPLICAS_MAX], cnt = dsdn_query_replicas(s, chunk, rows);
    sort_holders(s, chunk, zone, rows, cnt);
    if (cnt > DSDN_CLIENT_HOLDERS) cnt = DSDN_CLIENT_HOLDERS;
    if (dsdn_chunk_lost(s, chunk)) cnt += dsdn_former_holders(s, chunk, rows + cnt, DSDN_CLIENT_HOLDERS - cnt);
    for (uint32_t i = 0; i < cnt; i++) memcpy(nodes[i], dsdn_node_at(s, rows[i])->id, 32);
    return cnt;
}

void dsdn_find_zones(const struct dsdn_state *s, uint32_t chunk, char *out, size_t cap)
{
    uint32_t rows[DSDN_REPLICAS_MAX], cnt = dsdn_query_replicas(s, chunk, rows);
    size_t at = 0;
    *out = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        bool again = false;
        for (uint32_t j = 0; j < i; j++)
            again |= dsdn_node_at(s, rows[i])->zone == dsdn_node_at(s, rows[j])->zone;
        if (again || at + 40 > cap) continue;
        at += (size_t)snprintf(out + at, cap - at, "%s%.32s", at ? ", " : "", zone_of(s, rows[i]));
    }
}
