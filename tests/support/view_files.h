/* view_files.h: files, chunks and replicas for the state of view_rig.h. */
#ifndef DSDN_TESTS_VIEW_FILES_H
#define DSDN_TESTS_VIEW_FILES_H

#include "tests/support/view_rig.h"

#include "roles/storage/queries.h"

static inline uint32_t rig_file(uint8_t id, uint8_t rf, uint32_t chunks)
{
    return PUT(object, .object = ID(id), .owner = ID('P'), .size = 5000, .chunk_count = chunks, .declared_cnt = chunks, .rf = rf, .declared_ms = T(-9));
}

/* A chunk of 2,000 bytes without replicas. */
static inline uint32_t rig_chunk(uint8_t id, uint8_t file, uint32_t index)
{
    uint32_t row = PUT(chunk, .chunk = ID(id), .object = dsdn_object_find(rig.s, KEY_OF(file)), .index = index, .size = 2000, .leaf_size = 1024);
    PUT(chunk_slot, .object = ID(file), .index = BE32(index), .chunk = row);
    return row;
}

/* Sets the chunk's columns that list its replicas. */
static inline void rig_count_replicas(uint8_t chunk)
{
    struct dsdn_row_chunk *k = EDIT(chunk, chunk);
    k->holders_cnt = k->suspects_cnt = k->live_cnt = 0;
    for (uint32_t node = 0; node < rig.s->tables[dsdn_TABLE_node].row_end; node++) {
        uint32_t row = dsdn_query_replica(rig.s, dsdn_chunk_find(rig.s, k->chunk), node);
        if (row == DSDN_NO_ROW) continue;
        uint8_t state = dsdn_replica_at(rig.s, row)->state;
        if (state == DSDN_REPLICA_SUSPECT) k->suspects[k->suspects_cnt++] = node;
        else k->holders[k->holders_cnt++] = node;
        if (state == DSDN_REPLICA_LIVE) k->live_cnt++;
    }
}

static inline struct dsdn_row_replica *rig_replica(uint8_t chunk, uint8_t node, enum dsdn_replica_state state)
{
    uint32_t row = PUT(replica, .chunk = ID(chunk), .node = ID(node), .state = (uint8_t)state, .heal_from = DSDN_NO_ROW, .since_ms = T(-5));
    rig_count_replicas(chunk);
    return dsdn_replica_edit(rig.s, row);
}

static inline void rig_drop(uint8_t chunk, uint8_t node)
{
    dsdn_replica_erase(rig.s, dsdn_query_replica(rig.s, dsdn_chunk_find(rig.s, KEY_OF(chunk)), dsdn_node_find(rig.s, KEY_OF(node))));
    dsdn_state_settle(rig.s);
    rig_count_replicas(chunk);
}

#endif
