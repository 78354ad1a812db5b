/* storage.c: storage nodes on the stage.  Every chunk consists of zeros, so that proofs cost nothing to make. */
#include "tests/simulator/abuses/stage.h"

#include "log/chunk_tree.h"
#include "log/hash.h"
#include "roles/receipts/pot.h"
#include "roles/storage/chunk.h"
#include "roles/storage/queries.h"

enum { LEVELS = 16, BUNDLE_EVENTS = 200 }; /* a chunk has 2^LEVELS blocks */

static const struct dsdn_view zone = {(const uint8_t *)"zone", 4};

/* The hash of a subtree of 2^level blocks. */
static const uint8_t *zero_hash(uint32_t level)
{
    static uint8_t hashes[LEVELS + 1][32];
    if (!dsdn_zero32(hashes[level])) return hashes[level];
    uint8_t message[1 + DSDN_BLOCK] = {level != 0};
    if (level) {
        memcpy(message + 1, zero_hash(level - 1), 32);
        memcpy(message + 33, message + 1, 32);
    }
    dsdn_sha256(message, level ? 65 : sizeof message, hashes[level]);
    return hashes[level];
}

static uint32_t node_cnt(void)
{
    return stage_state()->tables[dsdn_TABLE_node].row_end;
}

static person node_at(uint32_t row)
{
    return dsdn_load32(dsdn_node_at(stage_state(), row)->id);
}

void storage_add_node(person node, uint32_t capacity_gb)
{
    static const uint8_t fingerprint[32] = {1}, unsigned_yet[64];
    const person operator= node - NODE + OPERATOR;
    const uint64_t expiry = stage_now() + 365 * DAY;
    stage_pay((node < OTHER ? PLAYER : OTHER) + WALLET, operator, 1000 * TOKEN);
    DO(operator, stake_deposited, .staker = key_of(operator), .beneficiary = key_of(node), .role = 1, .amount = {0, (uint64_t)DSDN_SETTING(stage_state(), stake_min_reguler)});
    DO(operator, node_registered, .node_id = key_of(node), .operator= key_of(operator), .role = 1, .zone = zone,
       .address = {(const uint8_t *)"node:1", 6}, .capacity_gb = capacity_gb, .tls_fingerprint = fingerprint, .tls_not_after = expiry,
       .binding_expiry = expiry, .node_sig = unsigned_yet);
    stage_windows(1); /* until it is on the ring */
}

/* Adds a node's proof of a chunk to the open transaction; both are rows. */
static void add_proof(uint32_t node, uint32_t chunk)
{
    static const uint8_t block[DSDN_BLOCK];
    const struct dsdn_state *s = stage_state();
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    const struct dsdn_possession due = dsdn_possession_due(k, dsdn_replica_at(s, dsdn_query_replica(s, chunk, node)));
    uint8_t path[DSDN_TREE_PATH][32];
    uint32_t cnt = 0, from = LEVELS - (uint32_t)__builtin_ctz(due.leaves);
    memcpy(path[cnt++], zero_hash(from), 32);
    for (uint32_t level = from; level < LEVELS; level++) memcpy(path[cnt++], zero_hash(level), 32);
    ADD(replica_added, .chunk = k->chunk, .node = dsdn_node_at(s, node)->id, .leaf_root = k->leaf_root, .proof_leaf = due.leaf,
        .proof_path = {path[0], cnt, 32 * cnt}, .block = {block, due.bytes ? DSDN_BLOCK : 0});
}

static void finish(void)
{
    stage_close();
    EXPECT(DSDN_RESULT(OK), stage_apply());
}

/* Declares, assigns and proves the chunks from `first` to before `end`.  A trial has one object, so indexes are also rows. */
static void store_chunks(person owner, uint32_t first, uint32_t end)
{
    const uint8_t *root = zero_hash(LEVELS);
    stage_open(owner);
    for (uint32_t i = first; i < end; i++)
        ADD(chunk_declared, .chunk = root, .object = root, .index = i, .size = DSDN_CHUNK_MAX, .leaf_size = DSDN_LEAF_BYTES, .leaf_root = root);
    finish();
    for (uint32_t node = 0; node < node_cnt(); node++) {
        stage_open(0);
        for (uint32_t i = first; i < end; i++)
            ADD(replica_assigned, dsdn_chunk_at(stage_state(), i)->chunk, key_of(node_at(node)), zone, stage_now() + MINUTE);
        finish();
        stage_open(node_at(node));
        for (uint32_t i = first; i < end; i++) add_proof(node, i);
        finish();
    }
}

void storage_fill(person owner, uint32_t chunks, uint64_t rent)
{
    stage_pay((owner < OTHER ? PLAYER : OTHER) + WALLET, owner, rent + 2000 * TOKEN);
    DO(owner, rent_paid, key_of(owner), {0, rent});
    DO(owner, object_declared, .object = zero_hash(LEVELS), .owner = key_of(owner), .size = (uint64_t)chunks * DSDN_CHUNK_MAX,
       .chunk_count = chunks, .rf = (uint8_t)node_cnt());
    for (uint32_t i = 0; i < chunks; i += BUNDLE_EVENTS) store_chunks(owner, i, chunks - i < BUNDLE_EVENTS ? chunks : i + BUNDLE_EVENTS);
}

void storage_days(uint32_t days)
{
    static const uint8_t root[32];
    enum { BEATS_A_DAY = 4 };
    for (uint32_t i = 0; i < days * BEATS_A_DAY; i++) {
        for (uint32_t node = 0; node < node_cnt(); node++) DO(node_at(node), node_heartbeat, key_of(node_at(node)), 0, root);
        stage_windows(WINDOWS_A_DAY / BEATS_A_DAY);
    }
}

static void answer_draws(uint32_t node)
{
    const struct dsdn_state *s = stage_state();
    uint8_t key[33];
    memcpy(key, dsdn_node_at(s, node)->id, 32);
    for (key[32] = 0; key[32] < DSDN_DRAWS_MAX; key[32]++) {
        uint32_t draw = dsdn_draw_find(s, key);
        if (draw == DSDN_NO_ROW) continue;
        stage_open(node_at(node));
        add_proof(node, dsdn_chunk_find(s, dsdn_draw_at(s, draw)->chunk));
        finish();
    }
}

static void collect(uint32_t node)
{
    static const uint8_t unsigned_yet[64];
    const struct dsdn_state *s = stage_state();
    const person who = node_at(node);
    DO(who, reward_collected, key_of(who));
    const struct dsdn_row_receipt r = *dsdn_receipt_at(s, dsdn_receipt_find(s, dsdn_pot_at(s, dsdn_pot_find(s, key_of(who)))->receipt));
    DO(0, receipt_signed, .receipt = r.receipt, .kind = r.kind, .workload = r.workload, .node = r.node, .payer = r.payer,
       .reward = {0, r.reward}, .made_ms = r.made_ms, .epoch = dsdn_head(s)->authority_epoch, .group = dsdn_head(s)->authority,
       .signature = unsigned_yet);
    stage_next_block();
    answer_draws(node);
    DO(who, claim_submitted, .receipt = r.receipt);
}

void storage_collect(void)
{
    for (uint32_t node = 0; node < node_cnt(); node++)
        if (dsdn_pot_find(stage_state(), key_of(node_at(node))) != DSDN_NO_ROW) collect(node);
}

void storage_claim_subsidy(person node)
{
    struct dsdn_subsidy_claim claim;
    if (dsdn_subsidy_claim(stage_state(), key_of(node), stage_now(), &claim) == DSDN_RESULT(OK))
        DO(node, subsidy_metrics_submitted, claim.month, claim.windows, claim.stored, claim.earned);
}
