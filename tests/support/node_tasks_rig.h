/* node_tasks_rig.h: a node without a store, on a state whose rows the test writes. */
#ifndef DSDN_TESTS_NODE_TASKS_RIG_H
#define DSDN_TESTS_NODE_TASKS_RIG_H

#include "tests/support/placement_world.h"

#include "roles/protocol.h"
#include "roles/storage/queries.h"
#include "sinks/node/private.h"

enum { PAUSE_MS = 60000, HOUR_MS = 3600000, NODES = 4, ME = 0 };

#define ID(number) ((const uint8_t[32]){number})

static struct dsdn_state s;
static struct dsdn_sign_key key;
static struct dsdn_node *node;
static struct dsdn_node_view view;
static struct dsdn_node_out out;

static inline int begin(void **unused)
{
    (void)unused;
    dsdn_sign_key_from_seed(&key, ID(7));
    world_begin(&s, 5);
    room(&s, dsdn_sys_TABLE_head);
    dsdn_sys_head_edit(&s, dsdn_sys_head_insert(&s, "\0"))->version = DSDN_PROTOCOL_NEWEST;
    for (uint32_t i = 0; i < NODES; i++) {
        struct spot spot = spot_of(i, i);
        if (i == ME) memcpy(spot.id, key.public_key, 32);
        assert_int_equal(world_node(&s, &spot), i);
    }
    view = (struct dsdn_node_view){.state = &s, .time_ms = NOW, .now_ms = NOW};
    node = dsdn_node_new(&(struct dsdn_node_options){.genesis = ID(7), .key = &key});
    return 0;
}

static inline int end(void **unused)
{
    (void)unused;
    dsdn_node_free(node);
    dsdn_state_free(&s);
    return 0;
}

static inline void look(void)
{
    assert_int_equal(dsdn_node_look(node, &view, NULL), DSDN_OK);
}

/* Gives the node a replica of a chunk that is live on `others` more nodes. */
static inline struct dsdn_row_replica *give(uint8_t chunk, uint8_t state, uint32_t others)
{
    uint32_t row = world_chunk(&s, ID(1), ID(chunk), NODES);
    for (uint32_t i = 1; i <= others; i++) world_replica(&s, row, i, DSDN_REPLICA_LIVE);
    return dsdn_replica_edit(&s, world_replica(&s, row, ME, state));
}

static inline void expect(unsigned what)
{
    assert_true(dsdn_node_next(node, &view, &out));
    assert_int_equal(out.what, what);
}

static inline void expect_nothing(void)
{
    assert_false(dsdn_node_next(node, &view, &out));
}

/* Nothing happens for exactly so long. */
static inline void expect_pause(uint64_t ms)
{
    expect_nothing();
    assert_int_equal(dsdn_node_due(node), view.now_ms + ms);
    view.now_ms += ms - 1;
    expect_nothing();
    view.now_ms++;
}

static inline struct dsdn_node_job *job(enum work work, uint8_t chunk)
{
    expect(DSDN_NODE_WORK);
    assert_int_equal(out.job->work, work);
    assert_int_equal(out.job->chunk[0], chunk);
    out.job->have.leaf_cnt = 1;
    return out.job;
}

static inline void finish(struct dsdn_node_job *j, int code)
{
    j->code = code;
    dsdn_node_done(node, j, view.now_ms);
}

static inline struct dsdn_bundle expect_bundle(uint32_t events)
{
    struct dsdn_bundle b;
    expect(DSDN_NODE_SAY);
    const uint8_t *at = out.bundle.bytes;
    assert_int_equal(dsdn_bundle_next(at, &at, at + out.bundle.len, &b, NULL), DSDN_OK);
    assert_int_equal(b.event_count, events);
    return b;
}

static inline int trouble(void)
{
    struct dsdn_node_trouble t;
    return dsdn_node_trouble(node, &(uint32_t){0}, &t) ? t.code : DSDN_OK;
}

static inline void use_nonce(uint64_t nonce)
{
    room(&s, dsdn_sys_TABLE_nonce);
    struct dsdn_sys_row_nonce *row =
        dsdn_sys_nonce_edit(&s, nonce == 1 ? dsdn_sys_nonce_insert(&s, key.public_key) : 0);
    row->highest = nonce;
    row->window = UINT64_MAX;
    look();
}

static inline void find_missing(uint8_t chunks)
{
    look();
    for (uint8_t i = 1; i <= chunks; i++) finish(job(WORK_PROVE, i), DSDN_E_NOT_FOUND);
}

static inline void begin_fetch(uint8_t chunk)
{
    finish(job(WORK_RESERVE, chunk), DSDN_OK);
    expect(DSDN_NODE_FETCH);
    assert_int_equal(out.chunk[0], chunk);
}

static inline void set_deleted(bool deleted)
{
    dsdn_sys_head_edit(&s, 0)->sequence++;
    dsdn_chunk_edit(&s, 0)->deleted = deleted;
    look();
}

/* Answers the hourly search for files. */
static inline void find_lost(bool lost)
{
    look();
    struct dsdn_node_job *check = job(WORK_CHECK, 0);
    check->len = lost;
    finish(check, DSDN_OK);
    assert_int_equal(dsdn_node_stale(node), lost);
    look();
}

static inline void settle(void)
{
    view.settled = dsdn_head(&s)->sequence;
    look();
}

/* The node gives up a surplus replica, and moves its file to the trash once that is settled. */
static inline void trash_surplus(void)
{
    give(1, DSDN_REPLICA_SUSPECT, 1);
    dsdn_object_edit(&s, 0)->rf = 1;
    look();
    expect_bundle(1);
    dsdn_replica_erase(&s, dsdn_query_replica(&s, 0, ME));
    dsdn_chunk_edit(&s, 0)->suspects_cnt = 0;
    dsdn_state_settle(&s);
    dsdn_sys_head_edit(&s, 0)->sequence++;
    use_nonce(1);
    expect_nothing();
    settle();
    finish(job(WORK_TRASH, 1), DSDN_OK);
    expect_nothing();
}

#endif
