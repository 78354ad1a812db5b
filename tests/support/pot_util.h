/* pot_util.h: a network of protocol 3.0.0 with mainnet prices, in which NODE_0 stores many large chunks.  Every chunk consists
 * of zero bytes and its size is a power of two, so proofs have their real length and cost nothing to make. */
#ifndef DSDN_TESTS_POT_UTIL_H
#define DSDN_TESTS_POT_UTIL_H

#include "tests/support/rent_util.h"

#include "log/chunk_tree.h"
#include "roles/receipts/pot.h"

#define POT_DAY_MS    ((uint64_t)86400000)
#define POT_PERIOD_MS (28 * POT_DAY_MS)

enum { POT_BATCH = 200 }; /* events */

/* The hash of a subtree of 2^level zero blocks. */
static inline const uint8_t *zero_hash(uint32_t level)
{
    static uint8_t hashes[DSDN_TREE_PATH][32];
    uint8_t message[1 + DSDN_BLOCK] = {0};
    if (!dsdn_zero32(hashes[level])) return hashes[level];
    if (level) {
        message[0] = 1;
        memcpy(message + 1, zero_hash(level - 1), 32);
        memcpy(message + 33, message + 1, 32);
    }
    dsdn_sha256(message, level ? 65 : sizeof message, hashes[level]);
    return hashes[level];
}

static inline uint32_t zero_level(uint32_t size)
{
    return (uint32_t)__builtin_ctz(size / DSDN_BLOCK);
}

/* The path of any block or leaf; returns its length. */
static inline uint32_t zero_path(uint32_t size, struct dsdn_possession due, uint8_t path[DSDN_TREE_PATH][32])
{
    uint32_t cnt = 0, from = zero_level(size / due.leaves);
    memcpy(path[cnt++], zero_hash(from), 32);
    for (uint32_t level = from; level < zero_level(size); level++) memcpy(path[cnt++], zero_hash(level), 32);
    return cnt;
}

/* `nodes` includes NODE_0; the others take no part, but have places on the ring. */
static inline void pot_open(struct chain *c, uint32_t nodes)
{
    chain_open(c, &(struct chain_options){.level = 2,
                                          .version = 3,
                                          .primary = true,
                                          .parameters = {{"clock_step_ms", 3650 * POT_DAY_MS},
                                                         {"rent_grace_ms", 0},
                                                         {"row_fee", 0},
                                                         {"stake_min_reguler", 0}}});
    dsdn_engine_observe(c->log.engine, NULL, NULL);
    for (uint32_t i = 0; i < nodes; i++) {
        uint8_t id[32];
        made_key(1000000 + i, id);
        dsdn_node_ring(chain_state(c), chain_node(c, i ? id : key_bytes(c, NODE_0), 1, 0, DSDN_NODE_ACTIVE));
        dsdn_state_settle(chain_state(c));
    }
}

/* Applies the batch being made, `ms` later and with a new header.  All its events must succeed. */
static inline void pot_pass(struct chain *c, uint64_t ms)
{
    c->height++;
    c->origin_ms = c->time_ms + ms;
    chain_at(c, c->origin_ms);
    for (uint32_t i = 0; i < c->log.prepared.op_cnt; i++) gives(OK, c->log.prepared.outcomes[i]);
    assert_true(dsdn_supply_sound(chain_state(c)));
}

static inline const struct dsdn_row_pot *pot_now(struct chain *c)
{
    return dsdn_pot_at(chain_state(c), dsdn_pot_find(chain_state(c), key_bytes(c, NODE_0)));
}

static inline void pot_event(struct chain *c, uint32_t event, const void *fields)
{
    log_event(&c->log, event, dsdn_event_table.events[event].version, fields);
}

static inline void pot_bundle(struct chain *c, int person)
{
    log_bundle(&c->log, DSDN_BUNDLE_POOL, &c->keys[person], ++c->nonces[person], 0);
}

static inline void pot_end(struct chain *c)
{
    log_end(&c->log);
    pot_pass(c, 0);
}

/* Adds NODE_0's proof of a chunk (a row) to the open bundle. */
static inline void pot_proof(struct chain *c, uint32_t chunk)
{
    static const uint8_t block[DSDN_BLOCK];
    const struct dsdn_state *s = chain_state(c);
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    uint32_t replica = dsdn_query_replica(s, chunk, dsdn_node_find(s, key_bytes(c, NODE_0)));
    struct dsdn_possession due = dsdn_possession_due(k, dsdn_replica_at(s, replica));
    uint8_t path[DSDN_TREE_PATH][32];
    uint32_t cnt = zero_path(k->size, due, path);
    pot_event(c, dsdn_EVENT_replica_added,
              &(struct dsdn_ev_replica_added){.chunk = k->chunk,
                                              .node = key_bytes(c, NODE_0),
                                              .leaf_root = k->leaf_root,
                                              .proof_leaf = due.leaf,
                                              .proof_path = {path[0], cnt, 32 * cnt},
                                              .block = {block, due.bytes ? DSDN_BLOCK : 0}});
}

/* Owners are numbered.  Signatures of bundles are not checked here, so they need no keys. */
static inline void pot_owner_bundle(struct chain *c, uint32_t owner, struct dsdn_sign_key *key)
{
    *key = c->keys[0];
    made_key(owner, key->public_key);
    uint32_t row = dsdn_sys_nonce_find(chain_state(c), key->public_key);
    log_bundle(&c->log, DSDN_BUNDLE_POOL, key, row == DSDN_NO_ROW ? 1 : dsdn_sys_nonce_at(chain_state(c), row)->highest + 1, 0);
}

/* BOB pays `rent` for an owner, who declares `cnt` chunks with one replica each. */
static inline void pot_declare(struct chain *c, uint32_t owner, uint32_t cnt, uint32_t size, uint64_t rent)
{
    const uint8_t *root = zero_hash(zero_level(size));
    struct dsdn_sign_key key;
    uint8_t address[32];
    made_key(owner, address);
    chain_add(c, BOB, dsdn_EVENT_rent_paid, &(struct dsdn_ev_rent_paid){address, {0, rent}});
    for (uint32_t i = 0; i < cnt;) {
        pot_owner_bundle(c, owner, &key);
        if (!i)
            pot_event(c, dsdn_EVENT_object_declared,
                      &(struct dsdn_ev_object_declared){
                          .object = root, .owner = address, .size = (uint64_t)cnt * size, .chunk_count = cnt, .rf = 1});
        for (uint32_t end = i + POT_BATCH; i < cnt && i < end; i++)
            pot_event(c, dsdn_EVENT_chunk_declared,
                      &(struct dsdn_ev_chunk_declared){
                          .chunk = root, .object = root, .index = i, .size = size, .leaf_size = DSDN_LEAF_BYTES, .leaf_root = root});
        log_end(&c->log);
        chain_apply(c);
        for (uint32_t op = 0; op < c->log.prepared.op_cnt; op++) gives(OK, c->log.prepared.outcomes[op]);
    }
}

/* NODE_0 gets and proves the chunks that placement has for it, up to `most`.  Returns their number. */
static inline uint32_t pot_place(struct chain *c, uint32_t most)
{
    const struct dsdn_state *s = chain_state(c);
    uint32_t me = dsdn_node_find(s, key_bytes(c, NODE_0)), placed = 0, rows[POT_BATCH];
    for (uint32_t chunk = 0;;) {
        struct dsdn_placement plan;
        uint32_t cnt = 0;
        for (; chunk < s->tables[dsdn_TABLE_chunk].row_end && cnt < POT_BATCH && placed + cnt < most; chunk++)
            if (dsdn_placement_plan(s, c->time_ms, chunk, dsdn_placement_want(s, chunk), &plan) && plan.node[0] == me)
                rows[cnt++] = chunk;
        if (!cnt) return placed;
        log_bundle(&c->log, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0);
        for (uint32_t i = 0; i < cnt; i++)
            pot_event(c, dsdn_EVENT_replica_assigned,
                      &(struct dsdn_ev_replica_assigned){dsdn_chunk_at(s, rows[i])->chunk, key_bytes(c, NODE_0),
                                                         {(const uint8_t *)"zone", 4}, c->time_ms + 1000});
        pot_end(c);
        pot_bundle(c, NODE_0);
        for (uint32_t i = 0; i < cnt; i++) pot_proof(c, rows[i]);
        pot_end(c);
        placed += cnt;
    }
}

#endif
