/* stories.c: objects, chunks and their replicas. */
#include "roles/storage/placement.h"
#include "roles/storage/seniority.h"
#include "roles/generator/model.h"
#include "roles/storage/copies.h"
#include "roles/storage/queries.h"

#define HOUR_MS 3600000ull

static const uint8_t *node_key(const struct generator *g, uint32_t node)
{
    return g->nodes[node].author.key.public_key;
}

static void object_id(const struct generator *g, uint64_t object, uint8_t id[32])
{
    content_hash("dsdn/generate/object/1", g->options.seed, object, id);
}

const struct dsdn_row_chunk *group_chunk(struct generator *g, const struct group *group, uint32_t i)
{
    static const struct dsdn_row_chunk gone;
    uint32_t row = dsdn_query_chunk(world(g), group->row, i);
    return row == DSDN_NO_ROW ? &gone : dsdn_chunk_at(world(g), row);
}

bool group_wants(struct generator *g, const struct group *group)
{
    uint32_t row = dsdn_query_chunk(world(g), group->row, 0);
    return row != DSDN_NO_ROW && dsdn_placement_want(world(g), row);
}

static const struct dsdn_row_replica *replica_of(struct generator *g, const uint8_t *chunk, uint32_t node)
{
    uint8_t key[64];
    memcpy(key, chunk, 32);
    memcpy(key + 32, node_key(g, node), 32);
    uint32_t row = dsdn_replica_find(world(g), key);
    return row == DSDN_NO_ROW ? NULL : dsdn_replica_at(world(g), row);
}

/* State of a replica, -1 without one. */
static int replica_state(struct generator *g, const uint8_t *chunk, uint32_t node)
{
    const struct dsdn_row_replica *r = replica_of(g, chunk, node);
    return r ? r->state : -1;
}

struct group *any_group(struct generator *g)
{
    uint64_t cnt = g->group_cnt < GROUP_MAX ? g->group_cnt : GROUP_MAX;
    return cnt ? &g->groups[below(g, (uint32_t)cnt)] : NULL;
}

struct group *story_declare(struct generator *g, uint32_t chunk_cnt)
{
    struct group group = {.object = g->object_cnt++,
                          .first_chunk = g->chunk_cnt,
                          .chunk_cnt = chunk_cnt,
                          .owner = g->options.families == DSDN_GENERATE_INCOME ? 1 : below(g, OWNER_CNT)};
    struct content content;
    uint8_t id[32];
    uint64_t size = 0, paid = 0;
    g->chunk_cnt += chunk_cnt;
    /* Of two neighbours one at least has tokens that do not vest. */
    if (!can_pay(g, &g->owners[group.owner], 0, 1 + (2 + REPLICAS) * chunk_cnt))
        group.owner = (group.owner + 1) % OWNER_CNT;
    struct author *owner = &g->owners[group.owner];
    for (uint32_t i = 0; i < chunk_cnt; i++) {
        content_of(g, group.object, group.first_chunk + i, &content);
        size += content.size;
        paid += dsdn_rent_size(content.size, 1);
    }
    if (!put_rent(g, owner, paid * REPLICAS)) return NULL;
    object_id(g, group.object, id);
    struct dsdn_ev_object_declared object = {.object = id,
                                             .owner = owner->key.public_key,
                                             .size = size,
                                             .chunk_count = chunk_cnt,
                                             .rf = REPLICAS,
                                             .visibility = (uint8_t)below(g, 2),
                                             .enc = (uint8_t)below(g, 3)};
    if (!put(g, owner, dsdn_EVENT_object_declared, &object)) return NULL;
    for (uint32_t i = 0; i < chunk_cnt; i++) {
        content_of(g, group.object, group.first_chunk + i, &content);
        struct dsdn_ev_chunk_declared chunk = {.chunk = content.id,
                                               .object = id,
                                               .index = i,
                                               .size = content.size,
                                               .leaf_size = content.leaf_size,
                                               .leaf_root = content.leaf_root};
        if (!put(g, owner, dsdn_EVENT_chunk_declared, &chunk)) return NULL;
    }
    group.row = dsdn_query_object(world(g), owner->key.public_key, id);
    if (group.row == DSDN_NO_ROW) return NULL;
    struct group *slot = &g->groups[g->group_cnt++ % GROUP_MAX];
    *slot = group;
    return slot;
}

/* Nodes as planned, one by one: an assignment may move the ring for the next. */
static bool assign(struct generator *g, const struct group *group, uint32_t i)
{
    uint32_t row = dsdn_query_chunk(world(g), group->row, i);
    for (uint32_t want = row == DSDN_NO_ROW ? 0 : dsdn_placement_want(world(g), row); want; want--) {
        const struct dsdn_state *s = world(g); /* time may have passed, and the chunk with it */
        struct dsdn_placement plan;
        if (dsdn_query_chunk(s, group->row, i) != row ||
            !dsdn_placement_plan(s, g->time_ms, row, want, &plan))
            return true;
        uint8_t id[32];
        memcpy(id, dsdn_chunk_at(s, row)->chunk, 32);
        uint32_t to = plan.node[0], from = dsdn_heal_source(s, row);
        struct dsdn_ev_replica_assigned first = {id, node_key(g, to), zone_name(to), g->time_ms + HOUR_MS};
        struct dsdn_ev_heal_assigned heal = {id, from == DSDN_NO_ROW ? NULL : node_key(g, from),
                                             node_key(g, to), g->time_ms + HOUR_MS};
        if (!(heal.from ? put(g, NULL, dsdn_EVENT_heal_assigned, &heal)
                        : put(g, NULL, dsdn_EVENT_replica_assigned, &first)))
            return false;
    }
    return true;
}

static bool put_healed(struct generator *g, const struct group *group, uint32_t i, uint32_t node)
{
    uint8_t id[32];
    memcpy(id, group_chunk(g, group, i)->chunk, 32);
    struct dsdn_ev_replica_healed e = {id, node_key(g, node)};
    return put(g, NULL, dsdn_EVENT_replica_healed, &e);
}

/* The node proves its replica of one chunk; without bundle signatures the authority confirms it instead,
 * where the protocol allows that. */
static bool prove(struct generator *g, const struct group *group, uint32_t i, uint32_t node)
{
    if (!speaks(g) && !speaks_v3(g)) return put_healed(g, group, i, node);
    const struct dsdn_row_chunk *k = group_chunk(g, group, i);
    struct dsdn_possession due = dsdn_possession_due(k, replica_of(g, k->chunk, node));
    struct content content;
    uint8_t id[32], path[DSDN_TREE_PATH][32], block[DSDN_BLOCK];
    memcpy(id, k->chunk, 32);
    content_of(g, group->object, group->first_chunk + i, &content);
    uint32_t cnt =
        due.bytes ? content_block_path(&content, due.leaf, path) : content_path(&content, due.leaf, path);
    struct dsdn_ev_replica_added e = {.chunk = id,
                                      .node = node_key(g, node),
                                      .leaf_root = content.leaf_root,
                                      .proof_leaf = due.leaf,
                                      .proof_path = {path[0], cnt, 32 * cnt}};
    if (due.bytes) e.block = (struct dsdn_view){block, content_block(&content, due.leaf, block)};
    return put(g, &g->nodes[node].author, dsdn_EVENT_replica_added, &e);
}

bool put_proof(struct generator *g, const struct group *group, uint32_t i, uint32_t node)
{
    return prove(g, group, i, node);
}

/* A node proves all it was assigned of the object, from chunk i on, and has one more thing to say while it
 * speaks. */
static bool prove_all(struct generator *g, const struct group *group, uint32_t i, uint32_t node)
{
    for (; i < group->chunk_cnt; i++)
        if (replica_state(g, group_chunk(g, group, i)->chunk, node) == DSDN_REPLICA_ASSIGNED &&
            !prove(g, group, i, node))
            return false;
    if (!speaks(g) || !(g->options.families & DSDN_GENERATE_NODE)) return true;
    return put_rotation(g, &g->nodes[node]);
}

static bool confirm(struct generator *g, const struct group *group)
{
    for (uint32_t i = 0; i < group->chunk_cnt; i++)
        for (uint32_t h = 0; h < group_chunk(g, group, i)->holders_cnt; h++) {
            uint32_t node = group_chunk(g, group, i)->holders[h];
            if (replica_state(g, group_chunk(g, group, i)->chunk, node) == DSDN_REPLICA_ASSIGNED &&
                node_active(g, &g->nodes[node]) && !prove_all(g, group, i, node))
                return false;
        }
    return true;
}

static bool put_removed(struct generator *g, const uint8_t *chunk, uint32_t node, uint8_t reason)
{
    uint8_t id[32];
    memcpy(id, chunk, 32);
    struct dsdn_ev_replica_removed e = {id, node_key(g, node), reason};
    return put(g, NULL, dsdn_EVENT_replica_removed, &e);
}

/* Suspects of all its chunks; of an object that is to go the holders too. */
static bool let_go(struct generator *g, const struct group *group)
{
    uint8_t reason = group->deleted ? 0 : 2;
    if (speaks_v3(g) && !group->deleted) return true; /* the repair removes those that are not protected */
    for (uint32_t i = 0; i < group->chunk_cnt; i++) {
        for (uint32_t n = group_chunk(g, group, i)->suspects_cnt; n && group_chunk(g, group, i)->suspects_cnt;
             n--)
            if (!put_removed(g, group_chunk(g, group, i)->chunk, group_chunk(g, group, i)->suspects[0],
                             reason))
                return false;
        for (uint32_t n = group->deleted ? group_chunk(g, group, i)->holders_cnt : 0;
             n && group_chunk(g, group, i)->holders_cnt; n--)
            if (!put_removed(g, group_chunk(g, group, i)->chunk, group_chunk(g, group, i)->holders[0],
                             reason))
                return false;
    }
    return true;
}

void story_place(struct generator *g, struct group *group)
{
    for (uint32_t i = 0; i < group->chunk_cnt; i++)
        if (!assign(g, group, i)) return;
    if (confirm(g, group)) let_go(g, group);
}

/* The replica is live and was told of, or asked for and does not answer yet; under version 1 the first is the
 * same as the second. */
static bool can_be_missed(struct generator *g, const uint8_t *chunk, uint32_t node, const struct author *by)
{
    const struct dsdn_row_replica *r = replica_of(g, chunk, node);
    if (!r || r->state != DSDN_REPLICA_LIVE) return false;
    if (r->leaving == DSDN_LEAVING_LOST) return false;
    if (!speaks_v2(g) || by == &g->nodes[node].author) return true;
    if (speaks_v3(g) && !dsdn_challenge_slot(world(g), dsdn_node_at(world(g), node), g->time_ms)) return false;
    return !r->deadline_ms && r->since_ms + (uint64_t)DSDN_SETTING(world(g), proof_rest_ms) <= g->time_ms;
}

/* The i-th chunk of an object, or NULL.  Its chunks mostly have consecutive rows, so the next row is tried first. */
static const struct dsdn_row_chunk *chunk_after(struct generator *g, const struct group *group, uint32_t i,
                                                uint32_t *previous)
{
    const struct dsdn_state *s = world(g);
    const struct dsdn_table *chunks = &s->tables[dsdn_TABLE_chunk];
    uint32_t row = *previous + 1;
    const struct dsdn_row_chunk *k = row < chunks->row_end && dsdn_table_live(chunks, row) ? dsdn_chunk_at(s, row) : NULL;
    if (!k || k->object != group->row || k->index != i) row = dsdn_query_chunk(s, group->row, i);
    *previous = row;
    return row == DSDN_NO_ROW ? NULL : dsdn_chunk_at(s, row);
}

static bool is_holder(const struct dsdn_row_chunk *k, uint32_t node)
{
    for (uint32_t h = 0; h < k->holders_cnt; h++)
        if (k->holders[h] == node) return true;
    return false;
}

/* `by` says that all replicas of a node are missing: the authority (NULL), the owner or the node. */
static bool report_missing(struct generator *g, const struct group *group, uint32_t node, struct author *by)
{
    uint32_t row = DSDN_NO_ROW;
    for (uint32_t i = 0; i < group->chunk_cnt; i++) {
        const struct dsdn_row_chunk *k = chunk_after(g, group, i, &row);
        if (!k || !is_holder(k, node)) continue;
        uint8_t id[32];
        memcpy(id, k->chunk, 32);
        if (!can_be_missed(g, id, node, by)) continue;
        struct dsdn_ev_replica_missing_reported e = {id, node_key(g, node), g->time_ms};
        if (!put(g, by, dsdn_EVENT_replica_missing_reported, &e)) return false;
    }
    return true;
}

/* Under version 2 a node is believed what it says of itself; others ask it. */
static struct author *reporter(struct generator *g, const struct group *group, uint32_t node)
{
    if (!speaks_v2(g) || !speaks(g)) return NULL;
    uint32_t dice = below(g, 4);
    return dice < 2 ? &g->nodes[node].author : dice == 2 ? &g->owners[group->owner] : NULL;
}

/* It is there after all: the authority says so, or, under version 2, mostly the node proves it. */
static bool come_back(struct generator *g, const struct group *group, uint32_t node)
{
    for (uint32_t i = 0; i < group->chunk_cnt; i++) {
        const struct dsdn_row_replica *r = replica_of(g, group_chunk(g, group, i)->chunk, node);
        bool asked = r && r->state == DSDN_REPLICA_LIVE && r->deadline_ms && speaks(g);
        if (!asked && (!r || r->state != DSDN_REPLICA_SUSPECT)) continue;
        if (!asked && dsdn_seniority_return(world(g), dsdn_query_chunk(world(g), group->row, i), node)) continue;
        bool proves = asked || speaks_v3(g) || (speaks_v2(g) && below(g, 4));
        if (!(proves ? prove(g, group, i, node) : put_healed(g, group, i, node))) return false;
    }
    return true;
}

/* A node hands over its replicas of an object. */
static bool release(struct generator *g, const struct group *group, uint32_t node)
{
    for (uint32_t i = 0; i < group->chunk_cnt; i++) {
        uint8_t id[32];
        memcpy(id, group_chunk(g, group, i)->chunk, 32);
        const struct dsdn_row_replica *r = replica_of(g, id, node);
        if (!r || r->state != DSDN_REPLICA_LIVE || r->leaving || dsdn_node_leaving(world(g), node)) continue;
        struct dsdn_ev_replica_released e = {id, node_key(g, node)};
        if (!put(g, &g->nodes[node].author, dsdn_EVENT_replica_released, &e)) return false;
    }
    return true;
}

/* The replicas of one holder go missing, and come back, or are copied to another node. */
void story_churn(struct generator *g, struct group *group)
{
    const struct dsdn_row_chunk *k = group_chunk(g, group, below(g, group->chunk_cnt));
    if (!k->live_cnt) {
        story_place(g, group);
        return;
    }
    uint32_t lost = k->holders[below(g, k->holders_cnt)];
    if (speaks_v3(g) && speaks(g) && below(g, 4) == 0) {
        if (release(g, group, lost)) story_place(g, group);
        return;
    }
    bool back = below(g, 2) && node_active(g, &g->nodes[lost]);
    if (!report_missing(g, group, lost, reporter(g, group, lost))) return;
    if (back)
        come_back(g, group, lost);
    else
        story_place(g, group);
}

/* The owner deletes the object, or each of its chunks; without bundle signatures the replicas are lost one by
 * one, and the object is placed anew some other time. */
void story_delete(struct generator *g, struct group *group)
{
    struct author *owner = &g->owners[group->owner];
    uint8_t id[32];
    if (dsdn_object_at(world(g), group->row)->locked_ms) return;
    if (speaks(g)) {
        bool chunks = below(g, 2);
        for (uint32_t i = 0; i < (chunks ? group->chunk_cnt : 1); i++) {
            object_id(g, group->object, id);
            if (chunks) memcpy(id, group_chunk(g, group, i)->chunk, 32);
            if (dsdn_zero32(id)) continue; /* it went */
            struct dsdn_ev_delete_requested e = {id, chunks, (uint8_t)below(g, 4)};
            if (!put(g, owner, dsdn_EVENT_delete_requested, &e)) return;
        }
        group->deleted = true;
    } else {
        for (uint32_t i = 0; i < group->chunk_cnt; i++)
            for (uint32_t n = group_chunk(g, group, i)->live_cnt; n && group_chunk(g, group, i)->live_cnt;
                 n--)
                if (!report_missing(g, group, group_chunk(g, group, i)->holders[speaks_v2(g) ? n - 1 : 0],
                                    NULL))
                    return;
    }
    let_go(g, group);
}

/* ---- stripes ---- */

/* Both pieces of a stripe 1+1 have the same content, so piece i is chunk i of a group that starts i chunks earlier. */
static struct group piece_view(const struct group *stripe, uint32_t i)
{
    struct group view = *stripe;
    view.first_chunk -= i;
    return view;
}

/* The node that a piece is assigned to now, or DSDN_NO_ROW. */
static uint32_t assign_piece(struct generator *g, const struct group *stripe, uint32_t i)
{
    if (!assign(g, stripe, i) || !group_chunk(g, stripe, i)->holders_cnt) return DSDN_NO_ROW;
    return group_chunk(g, stripe, i)->holders[0];
}

static uint32_t store_piece(struct generator *g, const struct group *stripe, uint32_t i)
{
    const struct group view = piece_view(stripe, i);
    uint32_t node = assign_piece(g, stripe, i);
    return node != DSDN_NO_ROW && prove(g, &view, i, node) ? node : DSDN_NO_ROW;
}

static bool declare_stripe(struct generator *g, struct group *stripe, const uint8_t id[32])
{
    struct author *owner = &g->owners[stripe->owner];
    struct content content;
    content_of(g, stripe->object, stripe->first_chunk, &content);
    if (!can_pay(g, owner, 0, 7) || !put_rent(g, owner, 2 * dsdn_rent_size(content.size, 1))) return false;
    struct dsdn_ev_object_declared object = {
        .object = id, .owner = owner->key.public_key, .size = 2 * (uint64_t)content.size, .chunk_count = 2, .rf = 1};
    if (!put(g, owner, dsdn_EVENT_object_declared, &object)) return false;
    for (uint8_t row = 0; row < 2; row++) {
        struct dsdn_ev_chunk_declared chunk = {.chunk = content.id,
                                               .object = id,
                                               .index = row,
                                               .size = content.size,
                                               .leaf_size = content.leaf_size,
                                               .leaf_root = content.leaf_root,
                                               .ec = {(const uint8_t[]){1, 2, row}, 1, 3}};
        if (!put(g, owner, dsdn_EVENT_chunk_declared, &chunk)) return false;
    }
    stripe->row = dsdn_query_object(world(g), owner->key.public_key, id);
    return stripe->row != DSDN_NO_ROW;
}

static void rebuild_piece(struct generator *g, const struct group *stripe, uint32_t holder)
{
    uint8_t id[32];
    memcpy(id, group_chunk(g, stripe, 1)->chunk, 32);
    if (!report_missing(g, stripe, holder, &g->nodes[holder].author) || group_chunk(g, stripe, 1)->live_cnt) return;
    uint32_t node = assign_piece(g, stripe, 1);
    if (node == DSDN_NO_ROW) return;
    struct dsdn_ev_piece_rebuild_failed e = {id, node_key(g, node)};
    if (put(g, &g->nodes[node].author, dsdn_EVENT_piece_rebuild_failed, &e)) store_piece(g, stripe, 1);
}

/* A piece is lost, one node fails to rebuild it, and the next succeeds.  The object is then deleted, because the other stories
 * expect every chunk to have a content of its own. */
void story_stripe(struct generator *g)
{
    struct group stripe = {.object = g->object_cnt++, .first_chunk = g->chunk_cnt++, .chunk_cnt = 2, .owner = below(g, OWNER_CNT)};
    uint8_t id[32];
    object_id(g, stripe.object, id);
    if (!declare_stripe(g, &stripe, id)) return;
    uint32_t holder = store_piece(g, &stripe, 0) == DSDN_NO_ROW ? DSDN_NO_ROW : store_piece(g, &stripe, 1);
    if (holder != DSDN_NO_ROW) rebuild_piece(g, &stripe, holder);
    stripe.deleted = put(g, &g->owners[stripe.owner], dsdn_EVENT_delete_requested, &(struct dsdn_ev_delete_requested){.target = id});
    if (stripe.deleted) let_go(g, &stripe);
}
