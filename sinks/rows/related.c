#include "sinks/rows/related.h"

#include "log/bucket_objects.h"
#include "roles/registry/queries.h"
#include "roles/storage/chunk.h"
#include "roles/storage/owned.h"
#include "roles/storage/queries.h"

#include <assert.h>

enum { FEW_OBJECTS = 32, EARLIER_PACKS = 3 };

static void name_pair(uint32_t table, const uint8_t first[32], const uint8_t second[32], rows_each_key *each,
                      void *user)
{
    uint8_t key[64];
    bool swapped = table == dsdn_TABLE_affinity && memcmp(first, second, 32) > 0;
    memcpy(key, swapped ? second : first, 32);
    memcpy(key + 32, swapped ? first : second, 32);
    each(user, table, key);
}

void rows_of_holders(const struct dsdn_state *s, uint32_t chunk, rows_each_key *each, void *user)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    const uint8_t *owner = dsdn_object_at(s, k->object)->owner;
    uint32_t nodes[DSDN_REPLICAS_MAX];
    for (uint32_t i = dsdn_query_replicas(s, chunk, nodes); i--;) {
        const struct dsdn_row_node *n = dsdn_node_at(s, nodes[i]);
        name_pair(dsdn_TABLE_replica, k->chunk, n->id, each, user);
        name_pair(dsdn_TABLE_stake, n->id, dsdn_node_owner(n), each, user);
        name_pair(dsdn_TABLE_affinity, owner, n->id, each, user);
        name_pair(dsdn_TABLE_affinity, owner, dsdn_node_owner(n), each, user);
    }
}

static void add_key(void *related, uint32_t table, const uint8_t *key)
{
    struct rows_related *r = related;
    const uint32_t len = rows_desc(table)->key_len;
    assert(len <= sizeof r->keys->key);
    if (r->cnt == ROWS_RELATED_MAX || !r->state->tables[table].live_cnt) return;
    for (uint32_t i = 0; i < r->cnt; i++)
        if (r->keys[i].table == table && memcmp(r->keys[i].key, key, len) == 0) return;
    r->keys[r->cnt].table = table;
    memcpy(r->keys[r->cnt++].key, key, len);
}

static void add_chunk(struct rows_related *r, uint32_t object, uint32_t index)
{
    const struct dsdn_state *s = r->state;
    uint32_t nodes[DSDN_REPLICAS_MAX], chunk = dsdn_query_chunk(s, object, index);
    uint8_t slot[dsdn_KEY_LEN_chunk_slot];
    if (chunk == DSDN_NO_ROW) return;
    dsdn_chunk_slot_key(dsdn_object_at(s, object)->object, index, slot);
    add_key(r, dsdn_TABLE_chunk_slot, slot);
    add_key(r, dsdn_TABLE_chunk, dsdn_chunk_at(s, chunk)->chunk);
    for (uint32_t i = dsdn_query_replicas(s, chunk, nodes); i--;) {
        const struct dsdn_row_node *n = dsdn_node_at(s, nodes[i]);
        add_key(r, dsdn_TABLE_node, n->id);
        add_key(r, dsdn_TABLE_zone, dsdn_zone_at(s, n->zone)->name);
    }
    rows_of_holders(s, chunk, add_key, r);
}

/* A pack ends with a commit, which names the data in the packs before it. */
static void add_slot(struct rows_related *r, uint32_t object, uint32_t index)
{
    if (object == DSDN_NO_ROW) return;
    const struct dsdn_row_object *o = dsdn_object_at(r->state, object);
    const uint32_t earlier = bucket_is_container(o->root) ? EARLIER_PACKS : 0;
    add_key(r, dsdn_TABLE_object, o->object);
    for (uint32_t back = 0; back <= earlier && back <= index; back++) add_chunk(r, object, index - back);
}

static void add_commit(struct rows_related *r, const struct dsdn_row_object *head)
{
    const uint64_t pack = bucket_root_pack(head->manifest);
    struct bucket_id bucket;
    uint8_t container[32];
    memcpy(bucket.owner, head->owner, 32);
    memcpy(bucket.head, head->root, 32);
    bucket_container_name(&bucket, pack, container);
    add_slot(r, dsdn_query_object(r->state, head->owner, container), (uint32_t)(pack % BUCKET_SLOTS));
}

static void add_content(struct rows_related *r, uint32_t object)
{
    if (object == DSDN_NO_ROW) return;
    const struct dsdn_row_object *o = dsdn_object_at(r->state, object);
    if (bucket_is_head(o->root) && o->has_manifest) add_commit(r, o);
    if (!bucket_is_volume(o->root) || o->chunk_count > VOLUME_PIECES_MAX) return;
    for (uint32_t index = 0; index < o->chunk_count; index++) add_chunk(r, object, index);
}

static void add_objects(struct rows_related *r, const uint8_t owner[32])
{
    const uint32_t lease = dsdn_lease_find(r->state, owner);
    struct dsdn_walk walk;
    if (lease == DSDN_NO_ROW || dsdn_lease_at(r->state, lease)->objects > FEW_OBJECTS) return;
    dsdn_objects_of_owner(&walk, r->state, owner);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;)
        add_key(r, dsdn_TABLE_object, dsdn_object_at(r->state, row)->object);
}

void rows_related_add(struct rows_related *r, uint32_t table, const uint8_t *key)
{
    if (r->cnt == ROWS_RELATED_MAX) return;
    if (table == dsdn_TABLE_lease)
        add_objects(r, key);
    else if (table == dsdn_TABLE_object)
        add_content(r, dsdn_object_find(r->state, key));
    else if (table == dsdn_TABLE_chunk_slot)
        add_slot(r, dsdn_object_find(r->state, key), __builtin_bswap32(dsdn_load32(key + 32)));
}
