#include "products/storage/files/layout.h"

#include "roles/storage/owned.h"
#include "roles/storage/queries.h"
#include "roles/storage/stripe.h"

enum {
    FREE_SHARE = 16,              /* a chunk takes at most this part of a node's free space */
    SLOW_BYTES_PER_S = 256 << 10, /* a chunk must arrive within bring_ms at this rate */
    OPERATORS_MAX = DSDN_STRIPE_MAX + 4 /* as many as the default code of backups asks for */
};

static bool is_away(const struct dsdn_row_node *n)
{
    return n->status == DSDN_NODE_QUARANTINED && n->role == DSDN_NODE_ROLE_STORAGE && !n->retiring && !n->unplaced;
}

/* Counts the operators that have a node with so many free bytes, up to `enough`. */
static uint32_t count_operators(const struct dsdn_state *s, uint64_t free_bytes, uint32_t enough, bool with_absent)
{
    const struct dsdn_table *nodes = dsdn_table_whole(s, dsdn_TABLE_node);
    const uint8_t *found[OPERATORS_MAX];
    uint32_t cnt = 0;
    for (uint32_t row = 0; row < nodes->row_end && cnt < enough && cnt < OPERATORS_MAX; row++) {
        if (!dsdn_table_live(nodes, row)) continue;
        const struct dsdn_row_node *n = dsdn_node_at(s, row);
        if (!n->on_ring && !(with_absent && is_away(n))) continue;
        if (n->used_bytes + free_bytes > (uint64_t)n->capacity_gb << 30) continue;
        uint32_t same = 0;
        while (same < cnt && !dsdn_equal32(found[same], n->operator)) same++;
        if (same == cnt) found[cnt++] = n->operator;
    }
    return cnt;
}

static uint32_t operators_with(const struct dsdn_state *s, uint64_t free_bytes, uint32_t enough)
{
    return count_operators(s, free_bytes, enough, false);
}

uint32_t dsdn_layout_known_operators(const struct dsdn_state *s)
{
    return count_operators(s, 0, OPERATORS_MAX, true);
}

uint32_t dsdn_layout_operators(const struct dsdn_state *s)
{
    return operators_with(s, 0, OPERATORS_MAX);
}

static uint32_t nodes_with(const struct dsdn_state *s, uint64_t free_bytes)
{
    const struct dsdn_table *nodes = dsdn_table_whole(s, dsdn_TABLE_node);
    uint32_t cnt = 0;
    for (uint32_t row = 0; row < nodes->row_end; row++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, row);
        cnt += dsdn_table_live(nodes, row) && n->on_ring &&
               n->used_bytes + free_bytes <= (uint64_t)n->capacity_gb << 30;
    }
    return cnt;
}

/* One more node and operator than the holders need room, for repair.  If the network has no more, all need
 * it. */
static bool has_room(const struct dsdn_state *s, uint32_t holders, uint64_t chunk_bytes)
{
    uint64_t needed = FREE_SHARE * chunk_bytes;
    uint32_t nodes = nodes_with(s, needed);
    if (nodes < holders || (nodes == holders && nodes_with(s, 0) > holders)) return false;
    return operators_with(s, needed, holders + 1) == operators_with(s, 0, holders + 1);
}

uint32_t dsdn_layout_of_network(const struct dsdn_state *s, uint32_t holders)
{
    if (dsdn_chunk_limit(s) == DSDN_CHUNK_MAX) return 0;
    uint64_t in_time = (uint64_t)DSDN_SETTING(s, bring_ms) / 1000 * SLOW_BYTES_PER_S;
    uint32_t layout = DSDN_FILE_LAYOUTS - 1;
    while (layout > 1 && (dsdn_file_layout_limit(layout) > in_time ||
                          !has_room(s, holders, dsdn_file_layout_limit(layout))))
        layout--;
    return layout;
}

/* The content is not known yet, so only the sizes are compared.  If they are another file's, its layout does
 * no harm. */
static bool is_declared(const struct dsdn_state *s, const uint8_t owner[32], const struct dsdn_file *file)
{
    uint8_t head[DSDN_FILE_HEAD_MAX];
    uint64_t stored = dsdn_file_stored(file, dsdn_file_head(DSDN_FILE_PLAIN, NULL, NULL, NULL, 0, head));
    const struct dsdn_table *objects = dsdn_objects_with(s, owner);
    for (uint32_t row = 0; row < objects->row_end; row++) {
        const struct dsdn_row_object *o = dsdn_object_at(s, row);
        if (dsdn_table_live(objects, row) && o->size == stored && !o->enc && dsdn_equal32(o->owner, owner) &&
            o->chunk_count == dsdn_file_chunks(file) && !dsdn_object_gone(s, o))
            return true;
    }
    return false;
}

uint32_t dsdn_layout_of_file(const struct dsdn_state *s, const uint8_t owner[32],
                             const struct dsdn_file *file, uint32_t copies)
{
    struct dsdn_file cut = *file;
    if (dsdn_chunk_limit(s) == DSDN_CHUNK_MAX) return 0;
    for (uint32_t layout = 0; !file->enc && file->size > DSDN_FILE_INSIDE && layout < DSDN_FILE_LAYOUTS;
         layout++)
        if (!dsdn_file_cut_as(&cut, layout, NULL) && is_declared(s, owner, &cut)) return layout;
    return dsdn_layout_of_network(s, file->erasure.data ? (uint32_t)file->erasure.data + file->erasure.parity
                                                        : copies);
}
