/* A proof of possession has the same outcome with and without a hint, however it is damaged. */
#include "tests/support/engine_util.h"
#include "tests/support/random.h"

#include "log/chunk_tree.h"
#include "roles/dsdn.h"
#include "roles/storage/chunk.h"
#include "roles/storage/hints.h"
#include "roles/storage/queries.h"

enum { BLOCKS_MAX = 70, PROOFS = 21, ROUNDS = 250 };

enum damage {
    INTACT,
    BLOCK_BIT,
    BLOCK_MISSING,
    PATH_BIT,
    PATH_SHORTER,
    PATH_LONGER,
    PATH_EMPTY,
    OTHER_LEAF,
    HUGE_LEAF,
    OTHER_ROOT,
    OTHER_TREE, /* the owner declared the root of a tree with another number of blocks */
    OTHER_ORIGIN, /* the draw of the batch that assigned the replica, which has been drawn anew */
    DAMAGES
};

struct proof {
    enum damage damage;
    struct dsdn_row_chunk chunk;
    struct dsdn_row_replica replica;
    uint8_t payload[2048];
};

static uint64_t seed = 1;
static uint8_t blocks[BLOCKS_MAX][DSDN_BLOCK], hashes[BLOCKS_MAX][32];

static uint32_t below(uint32_t end)
{
    return (uint32_t)(test_random(&seed) >> 32) % end;
}

static void fill(uint8_t *bytes, size_t len)
{
    while (len--) bytes[len] = (uint8_t)below(256);
}

/* Returns the length of the payload. */
static uint32_t make_proof(struct proof *p, const uint8_t assigned_at[32])
{
    uint32_t cnt = 1 + below(BLOCKS_MAX);
    *p = (struct proof){.damage = below(3) ? below(DAMAGES) : INTACT,
                        .chunk = {.size = cnt * DSDN_BLOCK, .leaf_size = DSDN_BLOCK, .content = {(uint8_t)below(2)}},
                        .replica = {.state = DSDN_REPLICA_LIVE}};
    fill(p->replica.chunk, 32);
    fill(p->replica.node, 32);
    memcpy(p->replica.origin_hash, assigned_at, 32);
    uint32_t leaf = dsdn_possession_due(&p->chunk, &p->replica).leaf;
    if (p->damage == OTHER_ORIGIN) p->replica.origin_hash[31]++;
    if (p->damage == OTHER_LEAF) leaf = below(cnt);
    if (p->damage == OTHER_TREE) cnt = leaf + 1 + below(BLOCKS_MAX - leaf);

    uint8_t path[DSDN_TREE_PATH][32] = {{0}}, block[DSDN_BLOCK];
    uint32_t len = dsdn_leaf_path(hashes[0], cnt, leaf, path);
    dsdn_leaves_root(hashes[0], cnt, p->chunk.leaf_root);
    memcpy(block, blocks[leaf], sizeof block);
    if (p->damage == BLOCK_BIT) block[below(DSDN_BLOCK)] ^= 1;
    if (p->damage == PATH_BIT) path[below(len)][below(32)] ^= 1;
    if (p->damage == OTHER_ROOT) p->chunk.leaf_root[below(32)] ^= 1;
    len = p->damage == PATH_EMPTY ? 0 : len - (p->damage == PATH_SHORTER) + (p->damage == PATH_LONGER);
    const struct dsdn_ev_replica_added e = {.chunk = p->replica.chunk,
                                            .node = p->replica.node,
                                            .leaf_root = p->chunk.leaf_root,
                                            .proof_leaf = p->damage == HUGE_LEAF ? UINT32_MAX - below(9) : leaf,
                                            .proof_path = {path[0], len, 32 * len},
                                            .block = {block, p->damage == BLOCK_MISSING ? 0 : DSDN_BLOCK}};
    uint32_t payload_len;
    assert_int_equal(dsdn_event_encode(&dsdn_event_table.events[dsdn_EVENT_replica_added], 2, &e, p->payload, sizeof p->payload,
                                       &payload_len, NULL),
                     DSDN_OK);
    return payload_len;
}

static dsdn_outcome shown(const struct proof *p, const struct dsdn_op *op, bool hinted)
{
    struct dsdn_ev_replica_added e;
    const struct dsdn_context c = {.version = DSDN_PROTOCOL(5, 0, 0), .op = hinted ? op : NULL};
    assert_true(dsdn_decode_replica_added(op->payload, op->payload + op->len, op->version, &e));
    return dsdn_possession_shown(&c, &p->chunk, &p->replica, &e);
}

static void hints_change_no_outcome(void **unused)
{
    static struct proof proofs[PROOFS];
    struct dsdn_op assignments[PROOFS], ops[PROOFS];
    struct dsdn_prepared first = {.ops = assignments, .op_cnt = PROOFS, .catalogue = &dsdn_catalogue}, second = first;
    unsigned refused[DAMAGES] = {0}, drawn = 0;
    (void)unused;
    second.ops = ops;
    fill(blocks[0], sizeof blocks);
    for (uint32_t i = 0; i < BLOCKS_MAX; i++) dsdn_leaf_hash(blocks[i], DSDN_BLOCK, hashes[i]);
    for (unsigned round = 0; round < ROUNDS; round++) {
        fill(first.batch.header.origin.hash, 32);
        for (uint32_t i = 0; i < PROOFS; i++) {
            uint32_t len = make_proof(&proofs[i], first.batch.header.origin.hash);
            ops[i] = (struct dsdn_op){.event = dsdn_EVENT_replica_added, .version = 2, .payload = proofs[i].payload, .len = len};
            assignments[i] = (struct dsdn_op){.event = dsdn_EVENT_replica_assigned};
            assignments[i].hash[2] = ops[i].hash[2] = test_random(&seed);
        }
        if (round % 2) dsdn_prepare_hints((struct dsdn_prepared *[]){&first, &second}, 2);
        else dsdn_prepare_hints((struct dsdn_prepared *[]){&second}, 1);
        for (uint32_t i = 0; i < PROOFS; i++) {
            const struct dsdn_proof_hint *hint = (const void *)ops[i].hint;
            dsdn_outcome outcome = shown(&proofs[i], &ops[i], false);
            assert_int_equal(shown(&proofs[i], &ops[i], true), outcome);
            if (proofs[i].damage == INTACT) assert_true(hint && hint->path_good && hint->block_good);
            refused[proofs[i].damage] += outcome != DSDN_RESULT(OK);
            drawn += hint && hint->drawn;
        }
    }
    for (enum damage damage = INTACT; damage < DAMAGES; damage++) assert_int_equal(refused[damage] > 20, damage != INTACT);
    assert_int_equal(refused[INTACT], 0);
    assert_true(drawn > ROUNDS * PROOFS / 3);
    free(first.hints);
    free(second.hints);
}

/* What hints rest on: where a path leads does not depend on the size of the tree, if its length is right. */
static void a_leaf_and_a_length_decide_the_turns_of_a_path(void **unused)
{
    static uint8_t leaves[DSDN_LEAVES_MAX][32];
    uint8_t path[DSDN_TREE_PATH][32], root[32];
    (void)unused;
    fill(leaves[0], sizeof leaves);
    for (uint32_t cnt = 1; cnt <= 130; cnt++) {
        dsdn_leaves_root(leaves[0], cnt, root);
        for (uint32_t leaf = 0; leaf < cnt; leaf++) {
            uint32_t len = dsdn_leaf_path(leaves[0], cnt, leaf, path);
            assert_true(dsdn_leaf_path_valid(&(struct dsdn_list){path[0], len, 32 * len}, leaf, dsdn_leaf_path_tree(leaf, len), root));
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(hints_change_no_outcome),
        cmocka_unit_test(a_leaf_and_a_length_decide_the_turns_of_a_path),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
