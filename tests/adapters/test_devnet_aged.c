/* A devnet that is old, shared with other people, pruned and limited, as its clients see it. */
#include "tests/support/devnet_rpc.h"

#include "adapters/celestia/json_rpc.h"
#include "adapters/celestia/verify/proof.h"

#include <stdio.h>
#include <unistd.h>

enum { BEGIN_S = 1700000000, HOUR_S = 3600, DAY_S = 86400, AGE_DAYS = 400, WEEK_HOURS = 169 };

static struct dsdn_devnet_config hourly(uint32_t foreign_k, uint64_t keep_hours)
{
    struct dsdn_devnet_config c;
    dsdn_devnet_config_default(&c);
    c.genesis_time.seconds = BEGIN_S;
    c.step_ms = HOUR_S * 1000;
    c.rotate_every = 500;
    c.aged = true;
    c.foreign_k = foreign_k;
    c.keep_ms = keep_hours * HOUR_S * 1000;
    return c;
}

static void start_with(struct dsdn_devnet_config c, const char *home)
{
    assert_int_equal(dsdn_devnet_node_new(&c, &dsdn_io_system, home, &node, NULL), 0);
    node->now.seconds = BEGIN_S + AGE_DAYS * DAY_S + 10;
    user_namespace(ns, 50);
    dsdn_base64_encode(ns, sizeof ns, ns64);
}

static uint64_t result_of(struct reply r)
{
    assert_true(json_is_integer(r.result));
    uint64_t value = (uint64_t)json_integer_value(r.result);
    done(&r);
    return value;
}

static void post(void)
{
    (void)result_of(ask("devnet.Post", "[[{\"namespace\":\"%s\",\"data\":\"AQID\",\"share_version\":0}]]", ns64));
    (void)result_of(ask("devnet.Produce", "[1]"));
}

/* Verifies a height as a client does, with its link to the one below, and returns the number of our blobs. */
static uint32_t verify(uint64_t height)
{
    static struct dsdn_devnet_described d;
    const struct dsdn_devnet_data *data;
    struct dsdn_devnet_rows rows;
    struct dsdn_buffer proof = {NULL, 0, 0};
    struct dsdn_height_blobs blobs;
    assert_int_equal(dsdn_devnet_chain_describe(node->chain, height, &d, NULL), 0);
    assert_int_equal(dsdn_celestia_verify(&d.block, NULL, NULL, NULL), 0);
    if (height > 1) assert_memory_equal(d.block.header.last_block_id.hash.bytes, dsdn_devnet_chain_block(node->chain, height - 1)->hash, 32);
    assert_int_equal(dsdn_devnet_shelf_open(&node->shelf, height, &data, NULL), 0);
    assert_int_equal(dsdn_devnet_rows_make(&node->shelf, data, ns, &rows, NULL), 0);
    assert_int_equal(rows.row_cnt, 1);
    assert_true(rows.rows[0].proof.node_cnt > 0);
    assert_int_equal(dsdn_celestia_proof_make(ns, (struct dsdn_view){NULL, 0}, 0, &d.block, rows.rows, 1, &proof, NULL), 0);
    assert_int_equal(
        dsdn_celestia_proof_verify((struct dsdn_view){proof.bytes, proof.len}, ns, d.block.commit.block_id.hash.bytes, &blobs, NULL), 0);
    uint32_t cnt = blobs.height.blob_cnt;
    dsdn_height_blobs_free(&blobs);
    dsdn_buffer_free(&proof);
    dsdn_devnet_rows_free(&rows);
    return cnt;
}

static void absence_needs_a_proof_at_every_width(void **state)
{
    for (uint32_t k = DSDN_DEVNET_FOREIGN_K_MIN; k <= 32; k *= 2) {
        start_with(hourly(k, 0), NULL);
        assert_int_equal(result_of(ask("devnet.Produce", "[3]")), 3);
        post();
        for (uint64_t height = 1; height <= 4; height++) assert_int_equal(verify(height), height == 4);
        assert_int_equal(dsdn_devnet_chain_block(node->chain, 1)->k, k);
        assert_int_equal(dsdn_devnet_chain_block(node->chain, 4)->tx_cnt, 2);
        stop(state);
    }
}

static void it_catches_up_and_then_follows_the_clock(void **state)
{
    (void)state;
    start_with(hourly(4, 0), NULL);
    assert_int_equal(result_of(ask("devnet.CatchUp", "[%d]", DAY_S)), (AGE_DAYS - 1) * 24);
    assert_false(node->current);
    uint64_t head = result_of(ask("devnet.CatchUp", "[0]"));
    assert_int_equal(head, AGE_DAYS * 24);
    assert_true(node->current);
    assert_int_equal(dsdn_devnet_chain_block(node->chain, head)->time.seconds, BEGIN_S + AGE_DAYS * DAY_S);
    post();
    assert_int_equal(dsdn_devnet_chain_block(node->chain, head + 1)->time.seconds, node->now.seconds);
    assert_int_equal(verify(1) + verify(500) + verify(head + 1), 1);
}

static void a_young_chain_does_not_catch_up(void **state)
{
    (void)state;
    start(0);
    expect_error(ask("devnet.CatchUp", "[0]"), 200, DSDN_RPC_APPLICATION, "--age");
}

static void a_light_node_keeps_a_week_of_the_same_chain(void **state)
{
    uint8_t hash[32];
    start_with(hourly(4, 0), NULL);
    uint64_t head = result_of(ask("devnet.CatchUp", "[0]")), tail = head - WEEK_HOURS;
    memcpy(hash, dsdn_devnet_chain_block(node->chain, head)->hash, 32);
    stop(state);
    start_with(hourly(4, WEEK_HOURS), NULL);
    assert_int_equal(result_of(ask("devnet.CatchUp", "[0]")), head);
    assert_memory_equal(dsdn_devnet_chain_block(node->chain, head)->hash, hash, 32);
    assert_true(node->chain->block_cap <= 4 * WEEK_HOURS);
    assert_int_equal(verify(tail), 0);
    expect_error(ask("header.GetByHeight", "[%d]", (int)tail - 1), 200, DSDN_RPC_APPLICATION, "is below Tail");
    (void)result_of(ask("devnet.Fault", "[{\"kind\":\"fork\",\"from\":2}]"));
    struct reply r = ask("header.GetByHeight", "[%d]", (int)tail);
    assert_non_null(r.result);
    done(&r);
}

static void a_home_may_begin_at_any_height(void **state)
{
    char home[] = "/tmp/dsdn-aged-XXXXXX";
    struct dsdn_devnet_config c = hourly(8, 0), stored;
    struct dsdn_devnet_chain *empty;
    struct dsdn_devnet_store store;
    uint8_t hash[32];
    bool found;
    assert_non_null(mkdtemp(home));
    start_with(c, NULL);
    (void)result_of(ask("devnet.Produce", "[600]"));
    post();
    (void)result_of(ask("devnet.Produce", "[2]"));
    memcpy(hash, dsdn_devnet_chain_block(node->chain, 603)->hash, 32);
    assert_int_equal(dsdn_devnet_chain_new(&c, &empty, NULL), 0);
    assert_int_equal(dsdn_devnet_store_open(&store, &dsdn_io_system, home, empty, NULL), 0);
    for (uint64_t height = 599; height <= 603; height++)
        assert_int_equal(dsdn_devnet_store_append(&store, dsdn_devnet_chain_block(node->chain, height), NULL), 0);
    dsdn_devnet_store_close(&store);
    dsdn_devnet_chain_free(empty);
    stop(state);

    dsdn_devnet_config_default(&stored);
    assert_int_equal(dsdn_devnet_store_config(&dsdn_io_system, home, &stored, &found, NULL), 0);
    start_with(stored, home);
    assert_int_equal(dsdn_devnet_chain_tail(node->chain), 600);
    assert_memory_equal(dsdn_devnet_chain_block(node->chain, 603)->hash, hash, 32);
    for (uint64_t height = 600; height <= 603; height++) assert_int_equal(verify(height), height == 601);
    assert_int_equal(unlink(store.path) | rmdir(home), 0);
}

/* Asks for the head `cnt` times on a path, adds up the bytes, and returns how many were answered. */
static uint32_t ask_heads(const char *path, uint32_t cnt, uint64_t *bytes)
{
    uint32_t passed = 0;
    while (cnt--) {
        struct dsdn_devnet_call *call = begin(DSDN_DEVNET_ALL, "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"header.LocalHead\",\"params\":[]}");
        dsdn_devnet_call_path(call, path);
        struct reply r = finish(call);
        assert_int_equal(r.status, r.answer.retry_later ? 429 : 200);
        passed += r.result != NULL;
        *bytes += strlen(r.text);
        done(&r);
    }
    return passed;
}

static void expect_counts(const char *path, uint64_t requests, uint64_t refused, uint64_t bytes)
{
    struct reply r = ask("devnet.Counters", "[\"%s\"]", path);
    const json_t *methods = json_object_get(r.result, "methods"), *both[] = {r.result, json_object_get(methods, "header.LocalHead")};
    assert_int_equal(json_object_size(methods), 1);
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(json_integer_value(json_object_get(both[i], "requests")), requests);
        assert_int_equal(json_integer_value(json_object_get(both[i], "refused")), refused);
        assert_int_equal(json_integer_value(json_object_get(both[i], "bytes")), bytes);
    }
    done(&r);
}

static void requests_are_limited_and_counted(void **state)
{
    uint64_t first = 0, second = 0;
    (void)state;
    start(0);
    (void)result_of(ask("devnet.Produce", "[1]"));
    (void)result_of(ask("devnet.Fault", "[{\"kind\":\"rate_limit\",\"value\":10}]"));
    assert_int_equal(ask_heads("/first", 14, &first), 10);
    node->now.nanos = 350000000;
    assert_int_equal(ask_heads("/second", 5, &second), 3);
    node->now.seconds += 60;
    assert_int_equal(ask_heads("/first", 11, &first), 10);
    expect_counts("/first", 25, 5, first);
    expect_counts("/second", 5, 2, second);
    expect_counts("", 30, 7, first + second);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(absence_needs_a_proof_at_every_width, stop),
        cmocka_unit_test_teardown(it_catches_up_and_then_follows_the_clock, stop),
        cmocka_unit_test_teardown(a_young_chain_does_not_catch_up, stop),
        cmocka_unit_test_teardown(a_light_node_keeps_a_week_of_the_same_chain, stop),
        cmocka_unit_test_teardown(a_home_may_begin_at_any_height, stop),
        cmocka_unit_test_teardown(requests_are_limited_and_counted, stop),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
