/* link: --wrap=dsdn_follow_engine --wrap=dsdn_follow_next --wrap=words_sign --wrap=dsdn_pool_offer
   --wrap=dsdn_pool_sync --wrap=clock_ticks --wrap=clock_time */
/* What the nodes of `serve --mock-da` submit, and when.  Node 0 is played, and has the only replica; node 1
 * has its own key. */
#include "tests/support/chain_util.h"

#include "log/chunk_tree.h"
#include "log/json_value.h"
#include "roles/duties/duties.h"
#include "roles/storage/queries.h"
#include "products/network/coordinator/mock.h"
#include "products/network/coordinator/words.h"
#include "tests/support/host_says.h"

static struct chain chain;
static struct coordinator c;
static struct mock *m;
static struct dsdn_sign_key key;
static struct dsdn_row_object *object;
static struct dsdn_row_chunk *chunk;
static struct dsdn_row_replica *replica;
static struct {
    struct dsdn_duty duty;
    unsigned duties, taken_nonces;
    enum dsdn_pool_answer answer;
    const char *events; /* that were signed last */
} script;

INSTEAD(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * f))
{
    return (void)f, chain.log.engine;
}

INSTEAD(bool, dsdn_follow_next, (struct dsdn_follower * f, struct dsdn_duty *out))
{
    (void)f;
    *out = script.duty;
    return script.duties && script.duties--;
}

INSTEAD(int, words_sign,
        (const struct words_author *author, const struct dsdn_text *events,
         struct dsdn_batch_builder *builder, struct dsdn_view *bundle, ERROR))
{
    (void)author, (void)builder;
    script.events = events->bytes;
    *bundle = (struct dsdn_view){NULL, 0};
    return call_fails("sign", why);
}

INSTEAD(enum dsdn_pool_answer, dsdn_pool_offer,
        (struct dsdn_pool * pool, const struct dsdn_engine *e, uint64_t now_ms, const uint8_t *bytes,
         size_t len, size_t *used, uint8_t id[32], ERROR))
{
    (void)pool, (void)e, (void)now_ms, (void)bytes, (void)why;
    *used = len;
    memset(id, 0, 32);
    return script.taken_nonces && script.taken_nonces-- ? DSDN_POOL_NONCE_TAKEN : script.answer;
}

INSTEAD(int, dsdn_pool_sync, (struct dsdn_pool * pool, ERROR))
{
    return (void)pool, call_fails("sync", why);
}

static const char *turn_after(uint64_t ms, unsigned duties)
{
    ticks_ms += ms;
    script.duties = duties;
    script.events = "";
    assert_int_equal(mock_turn(m, NULL), 0);
    return script.events;
}

static int begin(void **unused)
{
    static const uint32_t tables[] = {dsdn_TABLE_object, dsdn_TABLE_chunk, dsdn_TABLE_replica,
                                      dsdn_sys_TABLE_nonce};
    static const uint8_t id[64] = {1, [32] = 1};
    (void)unused;
    chain_open(&chain, NULL);
    struct dsdn_state *s = chain_state(&chain);
    c.seq.lines = noted_lines();
    m = mock_new(&c);
    mock_node_key("", &key);
    chain_node(&chain, key.public_key, 1, 0, DSDN_NODE_ACTIVE);
    chain_node(&chain, key_bytes(&chain, BOB), 1, 0, DSDN_NODE_ACTIVE);
    for (size_t i = 0; i < 4; i++) assert_int_equal(dsdn_table_reserve(&s->tables[tables[i]], 1, NULL), 0);
    object = dsdn_object_edit(s, dsdn_object_insert(s, id));
    chunk = dsdn_chunk_edit(s, dsdn_chunk_insert(s, id));
    replica = dsdn_replica_edit(s, dsdn_replica_insert(s, id));
    chunk->object = 0, chunk->size = 1, chunk->leaf_size = DSDN_LEAF_BYTES, chunk->content[0] = 1;
    dsdn_state_settle(s);
    script.duty = (struct dsdn_duty){.duty = DSDN_DUTY_DROP};
    script.answer = DSDN_POOL_ACCEPTED;
    turn_after(5000, 0);
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    mock_free(m);
    dsdn_text_free(fresh_text());
    chain_close(&chain);
    return 0;
}

static void a_node_proves_and_drops_but_leaves_what_it_lost(void **unused)
{
    static const struct {
        uint8_t node, duty, reason;
        bool suspect, foreign;
        const char *event;
    } cases[] = {{0, DSDN_DUTY_PROVE, 0, false, false, "ReplicaAdded"},
                 {1, DSDN_DUTY_PROVE, 0, false, false, NULL},
                 {0, DSDN_DUTY_PROVE, 0, true, false, NULL},
                 {0, DSDN_DUTY_PROVE, 0, false, true, NULL},
                 {0, DSDN_DUTY_HOLD, 0, false, false, NULL},
                 {0, DSDN_DUTY_FETCH, 0, false, false, NULL},
                 {0, DSDN_DUTY_DROP, DSDN_DUTY_REASON_SURPLUS, true, false, NULL},
                 {0, DSDN_DUTY_DROP, DSDN_DUTY_REASON_SURPLUS, false, false, "'reason':1}}]"},
                 {0, DSDN_DUTY_DROP, DSDN_DUTY_REASON_OBJECT_DELETED, true, false, "'reason':0}}]"}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        script.duty =
            (struct dsdn_duty){.node = cases[i].node, .duty = cases[i].duty, .reason = cases[i].reason};
        replica->state = cases[i].suspect ? DSDN_REPLICA_SUSPECT : DSDN_REPLICA_ASSIGNED;
        memcpy(object->owner, cases[i].foreign ? key.public_key : mock_user(m)->public_key, 32);
        assert_int_equal(count_in(turn_after(5000, 1), "payload"), cases[i].event != NULL);
        if (cases[i].event) assert_has(script.events, "%s", cases[i].event);
    }
    assert_int_equal(count_in(turn_after(5000, 257), "payload"), 256);
    fail_named("sync", DSDN_E_IO);
    turn_after(5000, 1);
    assert_has(said, "a mock node could not submit");
}

static void a_node_waits_five_seconds_for_its_last_transaction(void **unused)
{
    struct dsdn_state *s = chain_state(&chain);
    uint8_t *batch_hash = dsdn_sys_head_edit(s, 0)->batch_hash;
    (void)unused;
    assert_false(*turn_after(4999, 1)); /* the state has not changed */
    assert_true(*turn_after(1, 1));
    assert_true(!mock_heard(m, 0) && mock_heard(m, 1) && mock_heard(m, 2));
    ++*batch_hash;
    assert_false(*turn_after(4999, 1));
    ++*batch_hash;
    assert_true(*turn_after(1, 1));
    dsdn_sys_nonce_edit(s, dsdn_sys_nonce_insert(s, key.public_key))->highest = 1;
    assert_true(mock_heard(m, 0));
    ++*batch_hash;
    assert_true(*turn_after(0, 1));
    assert_false(mock_heard(m, 0));
}

static void a_transaction_takes_the_first_free_nonce_of_64(void **unused)
{
    static const struct {
        unsigned taken;
        enum dsdn_pool_answer answer;
        unsigned failing_call, nonce;
        int code;
    } cases[] = {
        {0, DSDN_POOL_KNOWN, 0, 1, DSDN_OK},           {63, DSDN_POOL_ACCEPTED, 0, 64, DSDN_OK},
        {64, DSDN_POOL_ACCEPTED, 0, 64, DSDN_E_AGAIN}, {0, DSDN_POOL_MALFORMED, 0, 1, DSDN_E_AUTHORITY},
        {0, DSDN_POOL_ACCEPTED, 1, 0, DSDN_E_IO},      {0, DSDN_POOL_ACCEPTED, 2, 1, DSDN_E_IO}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint8_t id[32];
        uint64_t nonce = 0;
        script.taken_nonces = cases[i].taken;
        script.answer = cases[i].answer;
        fail_call(cases[i].failing_call, DSDN_E_IO);
        assert_int_equal(mock_say(m, mock_user(m), NULL, fresh_text(), &nonce, id, NULL), cases[i].code);
        assert_true(nonce == cases[i].nonce && mock_heard(m, 0));
    }
}

static void only_a_played_node_remembers_missing_objects(void **unused)
{
    static const uint8_t objects[3][32] = {{1}, {2}, {3}};
    (void)unused;
    for (uint32_t node = 0; node < 3; node++) {
        assert_true(mock_misses(m, node, objects[0]) && mock_misses(m, node, objects[1]));
        for (size_t i = 0; i < 3; i++) assert_int_equal(mock_missed(m, node, objects[i]), node == 0 && i < 2);
    }
}

static void the_blocks_at_the_ends_of_leaves_are_proved(void **unused)
{
    static const uint32_t blocks[] = {0, 255, 256, 257};
    (void)unused;
    chunk->size = DSDN_LEAF_BYTES + 1024 + 7;
    replica->state = DSDN_REPLICA_SUSPECT;
    for (size_t i = 0; i < 4; i++) {
        struct dsdn_json_document document;
        struct dsdn_text *t = fresh_text();
        uint8_t bytes[1024], hashes[DSDN_TREE_PATH][32], root[32];
        struct dsdn_view block = {bytes, blocks[i] == 257 ? 7 : 1024};
        for (uint64_t n = 0; dsdn_possession_due(chunk, replica).leaf != blocks[i]; n++)
            dsdn_store64(replica->origin_hash, n);
        mock_proof(m, 0, t);
        assert_int_equal(dsdn_json_load(&document, t->bytes, t->len, NULL), 0);
        const json_t *event = json_object_get(document.root, "payload");
        const json_t *path = json_object_get(event, "proof_path");
        uint32_t cnt = (uint32_t)json_array_size(path);
        for (uint32_t k = 0; k < cnt; k++) assert_true(dsdn_json_hex(json_array_get(path, k), hashes[k], 32));
        assert_true(dsdn_json_hex(json_object_get(event, "block"), bytes, block.len));
        assert_true(dsdn_json_hex(json_object_get(event, "leaf_root"), root, 32));
        assert_true(
            dsdn_block_shown(&block, &(struct dsdn_list){hashes[0], cnt, 32 * cnt}, blocks[i], 258, root));
        dsdn_json_unload(&document);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(a_node_proves_and_drops_but_leaves_what_it_lost),
        TEST(a_node_waits_five_seconds_for_its_last_transaction),
        TEST(a_transaction_takes_the_first_free_nonce_of_64),
        TEST(only_a_played_node_remembers_missing_objects),
        TEST(the_blocks_at_the_ends_of_leaves_are_proved),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
