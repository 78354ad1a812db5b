/* paid_world.h: for simulators: blocks of a primary, and a network of feature level 2 on it whose
 * coordinators are drawn: an owner who pays rent for one chunk, and three storage nodes that keep it,
 * collect, and claim what they are owed.  Static functions only.
 */
#ifndef DSDN_TESTS_PAID_WORLD_H
#define DSDN_TESTS_PAID_WORLD_H

#include "tests/support/committee_util.h"
#include "tests/support/follow_util.h"

#include "log/chunk_tree.h"
#include "roles/receipts/queries.h"
#include "roles/storage/queries.h"
#include "sinks/publish/registration.h"

#include <inttypes.h>

#define TOKENS ((uint64_t)100000000)

enum { KEEPERS = 3, OWNER = KEEPERS, OPERATOR, SPEAKERS, COLLECT_MS = 40000 };

/* ---- the primary ---- */

struct chain_block {
    struct dsdn_da_blob *blobs;
    uint32_t cnt;
};
struct primary {
    struct chain_block *blocks; /* from START on */
    uint64_t now, cap;
};

static inline void primary_free(struct primary *p)
{
    for (uint64_t h = START; h <= p->now; h++) {
        struct chain_block *b = &p->blocks[h - START];
        for (uint32_t i = 0; i < b->cnt; i++) free((uint8_t *)b->blobs[i].bytes);
        free(b->blobs);
    }
    free(p->blocks);
}

static inline void primary_block(struct primary *p)
{
    p->now = p->now ? p->now + 1 : START;
    uint64_t at = p->now - START;
    if (at >= p->cap) {
        p->cap = p->cap ? 2 * p->cap : 1024;
        p->blocks = realloc(p->blocks, p->cap * sizeof *p->blocks);
        assert_non_null(p->blocks);
    }
    p->blocks[at] = (struct chain_block){NULL, 0};
}

static inline void primary_blob(struct primary *p, const uint8_t *bytes, size_t len)
{
    struct chain_block *b = &p->blocks[p->now - START];
    uint8_t *copy = malloc(len);
    b->blobs = realloc(b->blobs, (b->cnt + 1) * sizeof *b->blobs);
    assert_true(copy && b->blobs);
    memcpy(copy, bytes, len);
    b->blobs[b->cnt] = (struct dsdn_da_blob){.index = b->cnt, .bytes = copy, .len = len};
    b->cnt++;
}

static inline struct dsdn_da_height primary_height(const struct primary *p, uint64_t height)
{
    struct dsdn_origin header = header_at(height);
    const struct chain_block *b = &p->blocks[height - START];
    struct dsdn_da_height h = {
        .height = height, .time_ms = header.time_ms, .blobs = b->blobs, .blob_cnt = b->cnt};
    memcpy(h.hash, header.hash, 32);
    return h;
}

/* ---- the genesis ---- */

/* Everybody who may be drawn is a validator with a stake; the first `group->members.cnt` of them are the
 * first committee. */
static inline void world_genesis(struct dsdn_genesis *genesis, const struct group *group,
                                 const struct dsdn_sign_key *coordinators, uint32_t cnt,
                                 const struct dsdn_sign_key *speakers)
{
    static const uint8_t zero[32];
    static const struct net_parameter parameters[] = {{"ceremony_ms", 60000},
                                                      {"claim_ms", 3600000},
                                                      {"committee_epoch_ms", 60000},
                                                      {"committee_seats", 4},
                                                      {"complaint_ms", 6000},
                                                      {"direct_fee", 0},
                                                      {"fork_window", WINDOW},
                                                      {"handoff_ms", 30000},
                                                      {"origin_lag_max", LAG},
                                                      {"receipt_min", 1},
                                                      {"rotation", 1},
                                                      {"row_fee", 0},
                                                      {"stake_min_reguler", 0},
                                                      {"storage_price", 10000000000}};
    uint8_t params[1024], *at = params, seats[GROUP_MAX][98] = {{0}}, validators[GROUP_MAX][42] = {{0}},
                          accounts[2][66] = {{0}};
    const struct dsdn_origin start = header_at(START);
    struct dsdn_ev_genesis_declared g = {.network_id = {(const uint8_t *)"paid", 4},
                                         .da_chain_id = {(const uint8_t *)"mock", 4},
                                         .da_namespace = zero,
                                         .da_start = START,
                                         .da_start_hash = start.hash,
                                         .version_major = 2,
                                         .chain_profile = DSDN_PROFILE_DEVNET,
                                         .feature_level = 2,
                                         .genesis_time = 1000,
                                         .committee_threshold = group->members.threshold,
                                         .group_public = group->members.group_key,
                                         .tss_transcript = group->transcript};
    for (size_t i = 0; i < sizeof parameters / sizeof *parameters; i++, g.params.count++) {
        size_t len = strlen(parameters[i].name);
        *at++ = (uint8_t)len;
        memcpy(at, parameters[i].name, len);
        memcpy(at + len, &parameters[i].value, 8);
        at += len + 8;
    }
    g.params.items = params;
    g.params.len = (uint32_t)(at - params);
    for (uint32_t i = 0; i < cnt; i++) {
        memcpy(validators[i], coordinators[i].public_key, 32);
        dsdn_store64(validators[i] + 33, 100000 * TOKENS);
    }
    for (uint32_t i = 0; i < group->members.cnt; i++) {
        memcpy(seats[i], group->ids[i], 32);
        memcpy(seats[i] + 32, group->ids[i], 32);
        memcpy(seats[i] + 64, group->members.list[i].share, 32);
        dsdn_store16(seats[i] + 96, group->members.list[i].id);
    }
    for (int i = 0; i < 2; i++) {
        memcpy(accounts[i], speakers[OWNER + i].public_key, 32);
        dsdn_store64(accounts[i] + 33, 100000 * TOKENS);
    }
    g.validators = (struct dsdn_list){validators[0], cnt, cnt * 42};
    g.committee = (struct dsdn_list){seats[0], group->members.cnt, group->members.cnt * 98};
    g.allocations = (struct dsdn_list){accounts[0], 2, sizeof accounts};
    need(dsdn_genesis_encode(genesis, &g, &error));
}

/* ---- who pays, and who earns ---- */

/* Somebody with a key who says one thing after the other. */
struct speaker {
    struct dsdn_sign_key key;
    uint64_t nonce, said_ms; /* of the newest bundle; nonce 0: nothing is under way */
    uint64_t collected_ms;
};

/* The chunk is one leaf. */
static struct {
    uint8_t bytes[DSDN_LEAF_BYTES], hash[32], root[32];
} the_chunk;

static inline void chunk_make(void)
{
    memset(the_chunk.bytes, 7, sizeof the_chunk.bytes);
    dsdn_leaf_hash(the_chunk.bytes, sizeof the_chunk.bytes, the_chunk.hash);
    dsdn_leaves_root(the_chunk.hash, 1, the_chunk.root);
}

/* Writes an event into the builder. */
static inline void put(struct dsdn_batch_builder *b, int event, const void *fields)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    uint8_t payload[4096], version = dsdn_event_newest(desc, DSDN_PROTOCOL(2, 0, 0));
    uint32_t len;
    need(dsdn_event_encode(desc, version, fields, payload, sizeof payload, &len, &error));
    need(dsdn_batch_builder_event(b, desc->type, version, payload, len, &error));
}

static inline void put_owner(struct dsdn_batch_builder *b, const uint8_t owner[32])
{
    static const uint8_t name[32] = {1};
    uint8_t content[32];
    dsdn_tagged("test/content", "", 0, content);
    put(b, dsdn_EVENT_rent_paid, &(struct dsdn_ev_rent_paid){owner, {0, 1000 * TOKENS}});
    put(b, dsdn_EVENT_object_declared,
        &(struct dsdn_ev_object_declared){
            .object = name, .owner = owner, .size = DSDN_LEAF_BYTES, .chunk_count = 1, .rf = KEEPERS});
    put(b, dsdn_EVENT_chunk_declared,
        &(struct dsdn_ev_chunk_declared){.chunk = content,
                                         .object = name,
                                         .size = DSDN_LEAF_BYTES,
                                         .leaf_size = DSDN_LEAF_BYTES,
                                         .leaf_root = the_chunk.root});
}

static inline void put_nodes(struct dsdn_batch_builder *b, const struct dsdn_genesis *genesis,
                             const struct speaker *speakers, uint64_t nonce)
{
    static const char *const zones[KEEPERS] = {"a", "b", "c"};
    for (int i = 0; i < KEEPERS; i++) {
        const struct dsdn_registration r = {
            .node = &speakers[i].key, .zone = zones[i], .address = "node.example:4000", .capacity_gb = 1};
        struct dsdn_draft draft = {.catalogue = &dsdn_catalogue, .nonce = nonce};
        memcpy(draft.genesis, genesis->hash, 32);
        memcpy(draft.author, speakers[OPERATOR].key.public_key, 32);
        need(dsdn_registration_write(&r, DSDN_PROTOCOL(2, 0, 0), 1000, &draft, &error));
        need(dsdn_batch_builder_event(b, dsdn_event_table.events[draft.events->event].type,
                                      draft.events->version, draft.events->payload, draft.events->len,
                                      &error));
        dsdn_draft_free(&draft);
    }
}

/* What a node shows of its chunk: a block, or the whole leaf as its hash. */
static inline struct dsdn_list show(bool block, uint32_t number, uint8_t path[DSDN_TREE_PATH][32])
{
    uint32_t cnt = block ? dsdn_block_path(the_chunk.bytes, DSDN_LEAF_BYTES, number, the_chunk.hash, 1, path)
                         : dsdn_leaf_path(the_chunk.hash, 1, number, path);
    return (struct dsdn_list){path[0], cnt, cnt * 32};
}

/* What a storage node has to say now; false: nothing. */
static inline bool put_keeper(struct dsdn_batch_builder *b, const struct dsdn_state *s, struct speaker *node,
                              const uint8_t owner[32], uint64_t now_ms, bool collects)
{
    const struct dsdn_view block = {the_chunk.bytes, DSDN_TREE_BLOCK}, nothing = {NULL, 0};
    uint8_t path[DSDN_TREE_PATH][32];
    uint32_t row;
    struct dsdn_walk w;
    const struct dsdn_table *replicas = &s->tables[dsdn_TABLE_replica];
    for (uint32_t i = 0; i < replicas->row_end; i++) {
        const struct dsdn_row_replica *r = dsdn_replica_at(s, i);
        if (!dsdn_table_live(replicas, i) || !dsdn_equal32(r->node, node->key.public_key) ||
            r->state != DSDN_REPLICA_ASSIGNED)
            continue;
        struct dsdn_possession due = dsdn_possession_due(dsdn_chunk_at(s, dsdn_chunk_find(s, r->chunk)), r);
        put(b, dsdn_EVENT_replica_added,
            &(struct dsdn_ev_replica_added){.chunk = r->chunk,
                                            .node = r->node,
                                            .leaf_root = the_chunk.root,
                                            .proof_leaf = due.leaf,
                                            .proof_path = show(due.bytes, due.leaf, path),
                                            .block = due.bytes ? block : nothing});
        return true;
    }
    bool open = false;
    dsdn_receipts_by_node(&w, s, node->key.public_key);
    while ((row = dsdn_walk_next(&w)) != DSDN_NO_ROW) {
        const struct dsdn_row_receipt *r = dsdn_receipt_at(s, row);
        open |= r->state != DSDN_RECEIPT_PAID;
        if (r->state != DSDN_RECEIPT_READY) continue;
        struct dsdn_claim_due due = dsdn_claim_due(s, row);
        put(b, dsdn_EVENT_claim_submitted,
            &(struct dsdn_ev_claim_submitted){.receipt = r->receipt,
                                              .proof_path = due.chunk ? show(true, due.block, path)
                                                                      : (struct dsdn_list){path[0], 0, 0},
                                              .block = due.chunk ? block : nothing});
        return true;
    }
    if (open || !collects || now_ms < node->collected_ms + COLLECT_MS) return false;
    node->collected_ms = now_ms;
    put(b, dsdn_EVENT_rent_collected, &(struct dsdn_ev_rent_collected){owner});
    return true;
}

/* ---- afterwards ---- */

/* What the log says of receipts, by a look at every event of it. */
struct books {
    uint8_t (*paid)[32];
    uint64_t paid_cnt, made, signed_cnt, late; /* late: signed by the committee before */
    uint64_t epoch;
    uint64_t next, next_begins_ms,
        old_ends_ms; /* from when the committee of epoch `next` may sign, and until when the one before */
};

static inline void book(struct books *b, const struct dsdn_prepared *p, uint32_t op, uint64_t time_ms)
{
    union {
        uint8_t bytes[DSDN_EVENT_STRUCT_MAX];
        struct dsdn_ev_receipt_signed receipt;
        struct dsdn_ev_claim_submitted claim;
        struct dsdn_ev_committee_handoff_started handoff;
    } e;
    const struct dsdn_op *o = &p->ops[op];
    if (p->outcomes[op]) return;
    b->made += o->event == dsdn_EVENT_rent_collected;
    if (o->event != dsdn_EVENT_receipt_signed && o->event != dsdn_EVENT_claim_submitted &&
        o->event != dsdn_EVENT_committee_handoff_started)
        return;
    need(dsdn_event_decode(&dsdn_event_table.events[o->event], o->version, o->payload, o->len, &e, &error));
    if (o->event == dsdn_EVENT_committee_handoff_started) {
        b->next = e.handoff.to_epoch;
        b->next_begins_ms = e.handoff.start;
        b->old_ends_ms = e.handoff.end;
    } else if (o->event == dsdn_EVENT_receipt_signed) {
        b->signed_cnt++;
        bool late = e.receipt.epoch + 1 == b->epoch && time_ms < b->old_ends_ms;
        bool early = e.receipt.epoch == b->next && time_ms >= b->next_begins_ms;
        b->late += late;
        if (e.receipt.epoch != b->epoch && !late && !early)
            fail_msg("a committee of epoch %" PRIu64 " signs a receipt in epoch %" PRIu64, e.receipt.epoch,
                     b->epoch);
    } else {
        for (uint64_t i = 0; i < b->paid_cnt; i++)
            if (dsdn_equal32(b->paid[i], e.claim.receipt)) fail_msg("a receipt is paid twice");
        b->paid = realloc(b->paid, (b->paid_cnt + 1) * sizeof *b->paid);
        memcpy(b->paid[b->paid_cnt++], e.claim.receipt, 32);
    }
}

#endif
