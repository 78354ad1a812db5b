/* holders_rig.h: nodes in memory for client_rig.h, so that a client's real spaces can write and read.
 *
 * A chunk that is pushed is assigned and proven through the reducers, and what is deleted is removed and
 * erased when the sequencer would do so.  Jobs run at once, and waits only move the clock.  The test's
 * `link:` comment wraps each function that has an INSTEAD here.  Static functions only. */
#ifndef DSDN_TESTS_HOLDERS_RIG_H
#define DSDN_TESTS_HOLDERS_RIG_H

#include "tests/support/client_rig.h"

#include "log/chunk_sections.h"
#include "log/chunk_tree.h"
#include "net/waker.h"
#include "net/workers.h"
#include "roles/authority/planner.h"
#include "roles/storage/deposit.h"
#include "roles/storage/copies.h"
#include "products/storage/remote/bucket_remote_private.h"

#include <sys/param.h>

enum { HELD_CHUNKS_MAX = 4096, HELD_LEAF = DSDN_LEAF_BYTES };

/* By row of the table `chunk`. */
static struct held_chunk {
    uint8_t *bytes;
    struct remote_push *push; /* NULL: none is under way */
    uint32_t received;
} held_chunks[HELD_CHUNKS_MAX];

static inline uint32_t held_row(const struct bucket_id *bucket, uint64_t pack, uint64_t volume)
{
    const struct dsdn_state *s = rig_state();
    uint32_t row = volume ? remote_standing_chunk(s, remote_volume_row(s, bucket, volume), 0)
                          : remote_chunk_row(s, bucket, pack);
    assert_true(row < HELD_CHUNKS_MAX || row == DSDN_NO_ROW);
    return row;
}

/* ---- storing ---- */

static inline void held_prove(uint32_t row, uint32_t node, const uint8_t *hashes)
{
    const struct dsdn_state *s = rig_state();
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
    const uint8_t *bytes = held_chunks[row].bytes;
    uint8_t path[DSDN_TREE_PATH][32];
    uint32_t block = dsdn_possession_due(k, dsdn_replica_at(s, dsdn_query_replica(s, row, node))).leaf;
    uint32_t at = block * DSDN_TREE_BLOCK;
    uint32_t cnt = dsdn_block_path(bytes + (at - at % HELD_LEAF), dsdn_leaf_size(k->size, at / HELD_LEAF),
                                   block, hashes, dsdn_leaves(k->size), path);
    const struct dsdn_ev_replica_added e = {.chunk = k->chunk,
                                            .node = dsdn_node_at(s, node)->id,
                                            .leaf_root = k->leaf_root,
                                            .proof_leaf = block,
                                            .proof_path = {path[0], cnt, 32 * cnt},
                                            .block = {bytes + at, MIN(k->size - at, DSDN_TREE_BLOCK)}};
    chain_add(&chain, person_of_node(&chain, node), dsdn_EVENT_replica_added, &e);
}

static inline void held_apply(void)
{
    chain_apply(&chain);
    for (uint32_t i = 0; i < chain.log.prepared.op_cnt; i++) gives(OK, chain.log.prepared.outcomes[i]);
}

static inline void held_place(uint32_t row)
{
    const struct dsdn_state *s = rig_state();
    const struct dsdn_row_chunk k = *dsdn_chunk_at(s, row);
    uint8_t hashes[DSDN_LEAVES_MAX][32];
    struct dsdn_placement plan;
    if (!dsdn_placement_want(s, row)) return;
    for (uint32_t leaf = 0; leaf < dsdn_leaves(k.size); leaf++)
        dsdn_leaf_hash(held_chunks[row].bytes + (size_t)leaf * HELD_LEAF, dsdn_leaf_size(k.size, leaf),
                       hashes[leaf]);
    dsdn_placement_plan(s, chain.time_ms, row, dsdn_placement_want(s, row), &plan);
    for (uint32_t i = 0; i < plan.cnt; i++) {
        const struct dsdn_ev_replica_assigned e = {k.chunk,
                                                   dsdn_node_at(s, plan.node[i])->id,
                                                   {(const uint8_t *)"zone", 4},
                                                   chain.time_ms + 3 * MINUTE_MS};
        chain_add(&chain, AUTHORITY, dsdn_EVENT_replica_assigned, &e);
    }
    held_apply();
    for (uint32_t i = 0; i < plan.cnt; i++) held_prove(row, plan.node[i], hashes[0]);
    held_apply();
}

static inline void held_receive(uint32_t row)
{
    struct held_chunk *h = &held_chunks[row];
    struct remote_push *push = h->push;
    for (; h->received < dsdn_leaves((uint32_t)push->bytes.len); h->received++) {
        const size_t at = (size_t)h->received * HELD_LEAF;
        const uint8_t *leaf = push->volume ? NULL : push->bytes.bytes + at;
        if (push->volume && push->read(push, h->received, &leaf)) return;
        memcpy(h->bytes + at, leaf, dsdn_leaf_size((uint32_t)push->bytes.len, h->received));
    }
    held_place(row);
    push->code = DSDN_OK;
    h->push = NULL;
}

/* For rig.on_turn.  A transaction takes a second. */
static inline void holders_turn(void)
{
    if (rig.held_cnt) chain.time_ms += SECOND_MS;
    for (uint32_t row = 0; row < rig_state()->tables[dsdn_TABLE_chunk].row_end; row++)
        if (held_chunks[row].push) held_receive(row);
}

/* ---- removing ---- */

static inline void holders_clean_up(void)
{
    const struct dsdn_state *s = rig_state();
    const struct dsdn_table *chunks = &s->tables[dsdn_TABLE_chunk];
    for (uint32_t row = 0; row < chunks->row_end; row++) {
        uint32_t nodes[DSDN_REPLICAS_MAX];
        if (!dsdn_table_live(chunks, row) || !dsdn_chunk_to_go(s, row)) continue;
        for (uint32_t i = dsdn_query_replicas(s, row, nodes); i--;)
            chain_add(&chain, AUTHORITY, dsdn_EVENT_replica_removed,
                      &(struct dsdn_ev_replica_removed){dsdn_chunk_at(s, row)->chunk,
                                                        dsdn_node_at(s, nodes[i])->id, DSDN_REMOVED_DELETED});
    }
    for (uint32_t row = 0; row < s->tables[dsdn_TABLE_object].row_end; row++)
        if (cleanup_object_due(s, chain.time_ms, row))
            chain_add(&chain, AUTHORITY, dsdn_EVENT_row_erased,
                      &(struct dsdn_ev_row_erased){DSDN_ROW_OBJECT, dsdn_object_at(s, row)->object});
    held_apply();
}

static inline void holders_free(void)
{
    for (size_t row = 0; row < HELD_CHUNKS_MAX; row++) free(held_chunks[row].bytes);
    memset(held_chunks, 0, sizeof held_chunks);
}

/* ---- the transfers of a remote ---- */

static inline void held_push(void *self, struct remote_push *push)
{
    struct held_chunk *h = &held_chunks[held_row(&push->bucket, push->pack, push->volume)];
    (void)self;
    free(h->bytes);
    *h = (struct held_chunk){.bytes = malloc(push->bytes.len), .push = push};
    push->code = DSDN_E_AGAIN;
}

static inline void held_cancel_push(void *self, struct remote_push *push)
{
    (void)self;
    for (size_t row = 0; row < HELD_CHUNKS_MAX; row++)
        if (held_chunks[row].push == push) held_chunks[row].push = NULL;
}

static inline void held_fetch(void *self, struct remote_fetch *fetch)
{
    const uint32_t row = held_row(&fetch->bucket, fetch->pack, fetch->volume);
    const uint64_t at = fetch->volume ? fetch->offset : (uint64_t)fetch->first * HELD_LEAF;
    const uint64_t len = fetch->volume ? fetch->len : (uint64_t)fetch->leaf_cnt * HELD_LEAF;
    (void)self;
    fetch->code = row == DSDN_NO_ROW ? dsdn_fail(&fetch->error, DSDN_E_NOT_FOUND, "no such chunk") : DSDN_OK;
    if (!fetch->code)
        memcpy(fetch->bytes, held_chunks[row].bytes + at,
               MIN(len, dsdn_chunk_at(rig_state(), row)->size - at));
}

static inline void held_check(void *self, struct remote_check *check)
{
    (void)self;
    check->code = DSDN_OK;
}

static inline uint64_t held_settled_ms(void *self)
{
    (void)self;
    return dsdn_head(rig_state())->time_ms;
}

INSTEAD(int, remote_open, (const struct remote_options *options, struct remote **remote, ERROR))
{
    int rc = __real_remote_open(options, remote, why);
    if (rc) return rc;
    struct bucket_remote *calls = &(*remote)->calls;
    calls->push = held_push;
    calls->cancel_push = held_cancel_push;
    calls->fetch = held_fetch;
    calls->check = held_check;
    calls->settled_ms = held_settled_ms;
    return DSDN_OK;
}

/* ---- jobs and waits ---- */

INSTEAD(bool, follower_away, (const struct follower *f))
{
    (void)f;
    return false;
}

INSTEAD(bool, follower_behind, (const struct follower *f))
{
    (void)f;
    return false;
}

INSTEAD(void, workers_add, (struct workers * w, enum work_kind kind, struct work_item *item))
{
    item->kind = kind;
    item->run(item);
    workers_post(w, item);
}

INSTEAD(bool, waker_wait, (const struct waker *waker, int fd, uint32_t wait_ms))
{
    (void)waker, (void)fd;
    rig.ticks += wait_ms;
    return false;
}

INSTEAD(void, dsdn_carry_wait, (struct dsdn_carry * carrier, uint32_t wait_ms))
{
    (void)carrier;
    rig.ticks += wait_ms;
}

#endif
