#include "roles/duties/former.h"

#include "log/hash.h"
#include "roles/duties/retire.h"
#include "roles/reducers.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"
#include "roles/storage/stripe.h"
#include "statemachine/partial.h"

bool dsdn_chunk_lost(const struct dsdn_state *s, uint32_t chunk)
{
    return !dsdn_chunk_at(s, chunk)->live_cnt && dsdn_chunk_short(s, chunk) && !dsdn_piece_rebuildable(s, chunk);
}

const uint8_t *dsdn_former_content(const struct dsdn_state *s, uint32_t row)
{
    if (!dsdn_table_live(&s->tables[dsdn_TABLE_chunk], row)) return NULL;
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
    return k->open_ms || dsdn_chunk_to_go(s, row) ? NULL : dsdn_chunk_content(k);
}

void dsdn_node_places(const struct dsdn_row_node *node, uint64_t places[DSDN_NODE_PLACES])
{
    uint8_t message[65], hash[32];
    size_t len = dsdn_zero32(node->salt) ? 32 : 64;
    memcpy(message, node->id, 32);
    memcpy(message + 32, node->salt, 32);
    for (message[len] = 0; message[len] < DSDN_NODE_PLACES / 4; message[len]++) {
        dsdn_tagged("dsdn/ring/1", message, len + 1, hash);
        for (uint32_t i = 0; i < 32; i += 8) *places++ = dsdn_load64(hash + i);
    }
}

uint64_t dsdn_ring_distance(uint64_t place, const struct dsdn_row_node *node)
{
    uint64_t places[DSDN_NODE_PLACES];
    dsdn_node_places(node, places);
    return dsdn_places_distance(place, places);
}

static bool may_have(const struct dsdn_state *s, uint32_t chunk, uint32_t node)
{
    const struct dsdn_row_node *n = dsdn_node_at(s, node);
    if (n->status == DSDN_NODE_CLOSED && !dsdn_object_at(s, dsdn_chunk_at(s, chunk)->object)->locked_ms) return false;
    return n->role == DSDN_NODE_ROLE_STORAGE && !n->unplaced && dsdn_query_replica(s, chunk, node) == DSDN_NO_ROW;
}

uint32_t dsdn_former_holders(const struct dsdn_state *s, uint32_t chunk, uint32_t *nodes, uint32_t cap)
{
    const struct dsdn_table *t = dsdn_table_whole(s, dsdn_TABLE_node);
    uint64_t place = dsdn_placement_place(dsdn_chunk_at(s, chunk)->chunk), distances[DSDN_FORMER_MAX];
    uint32_t cnt = 0;
    if (!cap) return 0;
    for (uint32_t row = 0; row < t->row_end; row++) {
        if (!dsdn_table_live(t, row) || !may_have(s, chunk, row)) continue;
        uint64_t distance = dsdn_ring_distance(place, dsdn_node_at(s, row));
        if (cnt == cap && distance >= distances[cnt - 1]) continue;
        uint32_t at = cnt < cap ? cnt++ : cnt - 1;
        for (; at && distance < distances[at - 1]; at--) {
            distances[at] = distances[at - 1];
            nodes[at] = nodes[at - 1];
        }
        distances[at] = distance;
        nodes[at] = row;
    }
    return cnt;
}
