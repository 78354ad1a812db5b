#include "roles/generator/bulk.h"

#include "log/hash.h"
#include "roles/protocol.h"
#include "roles/registry/effects.h"
#include "roles/storage/chunk.h"
#include "roles/storage/queries.h"
#include "roles/storage/spread.h"

enum { ZONES = 40, COPIES = 3, NODE_GIB = 20000, LEAF_BYTES = 1 << 18 };
#define BEGIN_MS UINT64_C(1767225600000)

struct filling {
    struct dsdn_state *s;
    const struct dsdn_bulk *bulk;
    uint32_t first_node; /* row */
    uint32_t objects, chunks;
    uint64_t time_ms;
};

void dsdn_bulk_key(const char *kind, uint32_t number, uint8_t key[32])
{
    uint8_t bytes[4];
    dsdn_store32(bytes, number);
    dsdn_tagged(kind, bytes, sizeof bytes, key);
}

/* Room for one step: a node, an owner, a file or a chunk. */
static int make_room(struct dsdn_state *s, struct dsdn_error *error)
{
    static const uint32_t tables[] = {dsdn_TABLE_zone,    dsdn_TABLE_node,      dsdn_TABLE_pot,
                                      dsdn_TABLE_account, dsdn_sys_TABLE_nonce, dsdn_TABLE_lease,
                                      dsdn_TABLE_object,  dsdn_TABLE_chunk,     dsdn_TABLE_chunk_slot,
                                      dsdn_TABLE_replica, dsdn_TABLE_holding};
    int rc = DSDN_OK;
    dsdn_state_settle(s);
    for (size_t i = 0; !rc && i < sizeof tables / sizeof *tables; i++)
        rc = dsdn_table_reserve(&s->tables[tables[i]], COPIES, error);
    return rc;
}

static void add_account(struct dsdn_state *s, const uint8_t key[32])
{
    dsdn_account_insert(s, key);
    dsdn_sys_nonce_edit(s, dsdn_sys_nonce_insert(s, key))->highest = 1;
}

static int add_node(const struct filling *f, uint32_t number, struct dsdn_error *error)
{
    struct dsdn_state *s = f->s;
    uint8_t id[32],
        name[32] = {'b', 'u', 'l', 'k', (uint8_t)('0' + number % ZONES / 10), (uint8_t)('0' + number % 10)};
    int rc = make_room(s, error);
    if (rc) return rc;
    dsdn_bulk_key("node", number, id);
    uint32_t row = dsdn_node_insert(s, id);
    struct dsdn_row_node *n = dsdn_node_edit(s, row);
    dsdn_bulk_key("operator", number, n->operator);
    n->zone = number < ZONES ? dsdn_zone_insert(s, name) : dsdn_zone_find(s, name);
    n->role = DSDN_NODE_ROLE_STORAGE;
    n->status = DSDN_NODE_ACTIVE;
    n->capacity_gb = NODE_GIB;
    n->registered_ms = n->status_ms = f->time_ms;
    n->tls_not_after = n->binding_expiry = UINT64_MAX;
    dsdn_zone_edit(s, n->zone)->node_cnt++;
    dsdn_zone_edit(s, n->zone)->capacity_gb += NODE_GIB;
    dsdn_node_ring(s, row);
    dsdn_pot_edit(s, dsdn_pot_insert(s, id))->collected_ms = f->time_ms;
    add_account(s, id);
    add_account(s, n->operator);
    return DSDN_OK;
}

static void add_rent(const struct filling *f, struct dsdn_row_object *o, const uint8_t node[32])
{
    struct dsdn_state *s = f->s;
    uint64_t bytes = dsdn_rent_size(f->bulk->chunk_size, 1);
    uint8_t key[64];
    memcpy(key, o->owner, 32);
    memcpy(key + 32, node, 32);
    uint32_t row = dsdn_holding_find(s, key);
    struct dsdn_row_holding *holding =
        dsdn_holding_edit(s, row == DSDN_NO_ROW ? dsdn_holding_insert(s, key) : row);
    struct dsdn_row_lease *lease = dsdn_lease_edit(s, dsdn_lease_find(s, o->owner));
    lease->holdings += row == DSDN_NO_ROW;
    holding->paid_ms = f->time_ms;
    holding->bytes += bytes;
    lease->bytes += bytes;
    lease->declared += bytes;
    o->declared_bytes += bytes;
    dsdn_pot_edit(s, dsdn_pot_find(s, node))->bytes += bytes;
}

static void add_replica(const struct filling *f, struct dsdn_row_chunk *k, uint32_t node)
{
    struct dsdn_row_node *n = dsdn_node_edit(f->s, node);
    uint8_t key[64];
    memcpy(key, k->chunk, 32);
    memcpy(key + 32, n->id, 32);
    struct dsdn_row_replica *r = dsdn_replica_edit(f->s, dsdn_replica_insert(f->s, key));
    r->state = DSDN_REPLICA_LIVE;
    r->heal_from = DSDN_NO_ROW;
    r->since_ms = r->earns_ms = f->time_ms;
    r->earns = r->shows_bytes = 1;
    r->seniority = ++k->live_cnt;
    k->holders[k->holders_cnt++] = node;
    n->replica_cnt++;
    n->liable_cnt++;
    n->used_bytes += k->size;
    dsdn_node_ring(f->s, node);
    add_rent(f, dsdn_object_edit(f->s, k->object), n->id);
}

static int place_chunk(const struct filling *f, uint32_t chunk, struct dsdn_error *error)
{
    struct dsdn_row_chunk *k = dsdn_chunk_edit(f->s, chunk);
    uint32_t rf = dsdn_object_at(f->s, k->object)->rf;
    struct dsdn_placement plan;
    dsdn_placement_plan(f->s, f->time_ms, chunk, rf + f->first_node, &plan);
    for (uint32_t i = 0; i < plan.cnt && k->live_cnt < rf; i++)
        if (plan.node[i] >= f->first_node) add_replica(f, k, plan.node[i]);
    return k->live_cnt == rf
               ? DSDN_OK
               : dsdn_fail(error, DSDN_E_USAGE, "%u nodes are too few for this data", f->bulk->nodes);
}

static int add_chunk(struct filling *f, uint32_t object, uint32_t index, struct dsdn_error *error)
{
    struct dsdn_state *s = f->s;
    uint8_t key[32], slot[dsdn_KEY_LEN_chunk_slot];
    int rc = make_room(s, error);
    if (rc) return rc;
    dsdn_bulk_key("chunk", f->chunks++, key);
    uint32_t row = dsdn_chunk_insert(s, key);
    struct dsdn_row_chunk *k = dsdn_chunk_edit(s, row);
    k->object = object;
    k->index = index;
    k->size = f->bulk->chunk_size;
    k->leaf_size = LEAF_BYTES;
    k->ec_k = f->bulk->ec_k;
    k->ec_n = f->bulk->ec_n;
    k->ec_row = (uint8_t)(k->ec_n ? index % k->ec_n : 0);
    memcpy(k->content, key, 32);
    memcpy(k->leaf_root, key, 32);
    dsdn_chunk_slot_key(dsdn_object_at(s, object)->object, index, slot);
    dsdn_chunk_slot_edit(s, dsdn_chunk_slot_insert(s, slot))->chunk = row;
    return place_chunk(f, row, error);
}

static int add_file(struct filling *f, const uint8_t owner[32], struct dsdn_error *error)
{
    uint8_t key[32];
    int rc = make_room(f->s, error);
    if (rc) return rc;
    dsdn_bulk_key("object", f->objects, key);
    uint32_t row = dsdn_object_insert(f->s, key);
    struct dsdn_row_object *o = dsdn_object_edit(f->s, row);
    dsdn_bulk_key("root", f->objects++, o->root);
    memcpy(o->owner, owner, 32);
    o->size = (uint64_t)f->bulk->chunks * f->bulk->chunk_size;
    o->chunk_count = o->declared_cnt = o->chunk_rows = f->bulk->chunks;
    o->declared_ms = f->time_ms;
    o->rf = f->bulk->ec_k ? 1 : COPIES;
    for (uint32_t i = 0; !rc && i < f->bulk->chunks; i++) rc = add_chunk(f, row, i, error);
    return rc;
}

static int add_owner(struct filling *f, uint32_t number, struct dsdn_error *error)
{
    uint8_t owner[32];
    int rc = make_room(f->s, error);
    if (rc) return rc;
    dsdn_bulk_key("owner", number, owner);
    add_account(f->s, owner);
    dsdn_lease_edit(f->s, dsdn_lease_insert(f->s, owner))->objects = f->bulk->files;
    for (uint32_t i = 0; !rc && i < f->bulk->files; i++) rc = add_file(f, owner, error);
    return rc;
}

static int add_head(struct dsdn_state *s, struct dsdn_error *error)
{
    int rc = dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_head], 1, error);
    if (rc) return rc;
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(s, dsdn_sys_head_insert(s, (const uint8_t[1]){0}));
    head->version = DSDN_PROTOCOL_NEWEST;
    head->feature_level = 2;
    head->time_ms = BEGIN_MS;
    return DSDN_OK;
}

int dsdn_bulk_fill(struct dsdn_state *s, const struct dsdn_bulk *bulk, struct dsdn_error *error)
{
    int rc = s->tables[dsdn_sys_TABLE_head].live_cnt ? DSDN_OK : add_head(s, error);
    if (rc) return rc;
    struct filling f = {s, bulk, .first_node = s->tables[dsdn_TABLE_node].row_end,
                        .time_ms = dsdn_head(s)->time_ms};
    for (uint32_t i = 0; !rc && i < bulk->nodes; i++) rc = add_node(&f, i, error);
    for (uint32_t i = 0; !rc && i < bulk->owners; i++) rc = add_owner(&f, i, error);
    dsdn_state_settle(s);
    return rc;
}
