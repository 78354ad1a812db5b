/* Every fault that a devnet can be told to have, and blocks full of garbage. */
#include "tests/support/devnet_rpc.h"

#include "adapters/celestia/json_objects.h"
#include "adapters/celestia/json_rpc.h"
#include "adapters/celestia/verify/light.h"

static uint64_t fault(const char *object)
{
    struct reply r = ask("devnet.Fault", "[%s]", object);
    uint64_t id = (uint64_t)json_integer_value(r.result);
    if (!id) fail_msg("%s", r.message);
    done(&r);
    return id;
}

/* Each of them has hit something.  (The list has numbers that are too large for Jansson.) */
static void clear(void)
{
    struct reply r = ask("devnet.Faults", "[]");
    assert_non_null(strstr(r.text, "\"fired\":"));
    assert_null(strstr(r.text, "\"fired\":0"));
    done(&r);
    r = ask("devnet.Clear", "[0]");
    assert_true(json_is_true(r.result));
    done(&r);
}

/* Every third call: how many were in scope, and how many it hit. */
static void counts(void **state)
{
    (void)state;
    start(0);
    produce(1);
    fault("{\"kind\":\"latency\",\"value\":1,\"method\":\"header.LocalHead\",\"every\":3}");
    for (int i = 0; i < 4; i++) {
        struct reply r = ask("header.LocalHead", "[]");
        done(&r);
    }
    struct reply r = ask("devnet.Faults", "[]");
    assert_non_null(strstr(r.text, "\"seen\":4,\"fired\":1}"));
    done(&r);
}

static void transport_faults(void **state)
{
    (void)state;
    start(0);
    produce(5);
    struct reply r;
    fault("{\"kind\":\"latency\",\"value\":250}");
    r = ask("header.GetByHeight", "[2]");
    assert_int_equal(r.answer.delay_ms, 250);
    assert_non_null(r.result);
    done(&r);
    clear();
    fault("{\"kind\":\"drop\",\"from\":3,\"to\":3,\"times\":1}");
    for (int h = 2; h <= 4; h++)
        for (int i = 0; i < 2; i++) {
            r = ask("header.GetByHeight", "[%d]", h);
            assert_int_equal(r.answer.drop, h == 3 && i == 0);
            done(&r);
        }
    clear();
    fault("{\"kind\":\"truncate\",\"value\":10}");
    fault("{\"kind\":\"oversize\",\"value\":1000000}");
    fault("{\"kind\":\"drip\",\"value\":5}");
    r = ask("header.LocalHead", "[]");
    assert_int_equal(r.answer.truncate_at, 10);
    assert_int_equal(r.answer.blanks, 1000000);
    assert_int_equal(r.answer.drip, 5);
    done(&r);
    clear();
    static const struct {
        int status;
        const char *body;
    } statuses[] = {
        {401, ""}, {429, "rate limit exceeded"}, {503, "server busy, try again later"}, {500, "\"code\":0"}};
    for (size_t i = 0; i < 4; i++) {
        char text[64];
        sprintf(text, "{\"kind\":\"status\",\"value\":%d}", statuses[i].status);
        fault(text);
        r = ask("blob.GetAll", "[1,[\"%s\"]]", ns64);
        assert_int_equal(r.status, statuses[i].status);
        assert_non_null(strstr(r.text, statuses[i].body));
        assert_int_equal(r.answer.plain, statuses[i].status != 500);
        done(&r);
        clear();
    }
    fault("{\"kind\":\"error\",\"method\":\"blob.*\",\"text\":\"context deadline exceeded\"}");
    expect_error(ask("blob.GetAll", "[1,[\"%s\"]]", ns64), 200, 1, "context deadline exceeded");
    r = ask("header.LocalHead", "[]");
    assert_non_null(r.result);
    done(&r);
    clear();
    fault("{\"kind\":\"body\",\"text\":\"<html>\"}");
    r = ask("header.LocalHead", "[]");
    assert_string_equal(r.text, "<html>");
    done(&r);
    clear();
    expect_error(ask("devnet.Fault", "[{\"kind\":\"none\"}]"), 200, 1, "unknown fault");
}

/* Asks for a header and says what a light client finds wrong with it. */
static enum dsdn_celestia_check header_check(uint64_t height, uint8_t hash[32])
{
    struct reply r = ask("header.GetByHeight", "[%d]", (int)height);
    struct dsdn_rpc_answer answer;
    struct dsdn_block_answer block;
    struct dsdn_error error = DSDN_ERROR_INIT;
    enum dsdn_celestia_check check = DSDN_CELESTIA_OK;
    assert_int_equal(dsdn_rpc_read_answer(r.text, strlen(r.text), 7, &answer, &error), 0);
    assert_int_equal(dsdn_json_read_block(answer.result, &block, &error), 0);
    if (dsdn_celestia_verify(&block.block, NULL, &check, &error) == 0) check = DSDN_CELESTIA_OK;
    dsdn_celestia_header_hash(&block.block.header, hash);
    if (check == DSDN_CELESTIA_OK && height > 1) { /* what it says of the one before */
        uint8_t last[32];
        memcpy(last, block.block.header.last_block_id.hash.bytes, 32);
        if (!dsdn_equal32(last, dsdn_devnet_chain_block(node->chain, height - 1)->hash))
            check = DSDN_CELESTIA_BAD_LAST_BLOCK;
        if (!dsdn_equal32(block.block.header.validators_hash.bytes,
                          dsdn_devnet_validators_at(&node->chain->validators, height)->hash))
            check = DSDN_CELESTIA_BAD_NEXT_VALIDATORS;
    }
    dsdn_block_answer_free(&block);
    done(&r);
    return check;
}

static void header_faults(void **state)
{
    (void)state;
    uint8_t hash[32];
    start(0);
    produce(30);
    const struct {
        const char *fault;
        enum dsdn_celestia_check check;
    } cases[] = {
        {"{\"kind\":\"wrong_dah\",\"from\":7,\"to\":7}", DSDN_CELESTIA_BAD_DAH},
        {"{\"kind\":\"forged_header\",\"from\":7,\"to\":7,\"text\":\"signature\"}",
         DSDN_CELESTIA_BAD_SIGNATURE},
        {"{\"kind\":\"forged_header\",\"from\":7,\"to\":7,\"text\":\"hash\"}", DSDN_CELESTIA_BAD_HASH},
        {"{\"kind\":\"forged_header\",\"from\":7,\"to\":7,\"text\":\"validators\"}",
         DSDN_CELESTIA_BAD_NEXT_VALIDATORS}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        fault(cases[i].fault);
        assert_int_equal(header_check(6, hash), DSDN_CELESTIA_OK);
        assert_int_equal(header_check(7, hash), cases[i].check);
        assert_int_equal(header_check(8, hash), DSDN_CELESTIA_OK);
        clear();
    }
    fault("{\"kind\":\"forged_header\",\"from\":7,\"to\":7,\"text\":\"time\"}");
    struct reply r = ask("header.GetByHeight", "[7]");
    const char *time_text = json_string_value(json_object_get(json_object_get(r.result, "header"), "time"));
    assert_memory_equal(time_text, "2033", 4);
    done(&r);
    clear();
    /* a fork: another chain from height 10 on, each header naming the one before it */
    uint8_t previous[32];
    fault("{\"kind\":\"fork\",\"from\":10}");
    assert_int_equal(header_check(9, hash), DSDN_CELESTIA_OK);
    assert_memory_equal(hash, dsdn_devnet_chain_block(node->chain, 9)->hash, 32);
    assert_int_equal(header_check(10, previous), DSDN_CELESTIA_OK);
    assert_memory_not_equal(previous, dsdn_devnet_chain_block(node->chain, 10)->hash, 32);
    for (uint64_t h = 11; h <= 30; h++) {
        assert_int_equal(header_check(h, hash), DSDN_CELESTIA_BAD_LAST_BLOCK); /* of the true chain */
        r = ask("header.GetByHeight", "[%d]", (int)h);
        char upper[65];
        dsdn_hex_encode(previous, 32, upper);
        json_t *last =
            json_object_get(json_object_get(json_object_get(r.result, "header"), "last_block_id"), "hash");
        assert_int_equal(strcasecmp(json_string_value(last), upper), 0);
        done(&r);
        memcpy(previous, hash, 32);
    }
    clear();
    assert_int_equal(header_check(30, hash), DSDN_CELESTIA_OK);
}

static void head_faults(void **state)
{
    (void)state;
    start(0);
    produce(20);
    fault("{\"kind\":\"stale_head\",\"value\":5}");
    struct reply r = ask("header.NetworkHead", "[]");
    assert_string_equal(json_string_value(json_object_get(json_object_get(r.result, "header"), "height")),
                        "15");
    done(&r);
    expect_error(ask("header.GetByHeight", "[18]"), 200, 1,
                 "from the future: networkHeight: 15, requestedHeight: 18");
    clear();
    fault("{\"kind\":\"sync_lag\",\"value\":4}");
    expect_error(ask("header.GetByHeight", "[18]"), 200, 1,
                 "header: syncing in progress: localHeadHeight: 16, requestedHeight: 18");
    r = ask("header.LocalHead", "[]");
    assert_string_equal(json_string_value(json_object_get(json_object_get(r.result, "header"), "height")),
                        "16");
    done(&r);
    r = ask("header.SyncState", "[]");
    assert_int_equal(json_integer_value(json_object_get(r.result, "height")), 16);
    assert_int_equal(json_integer_value(json_object_get(r.result, "to_height")), 20);
    done(&r);
    clear();
}

/* Verdict of a client about the namespace at height 1. */
static enum dsdn_namespace_verdict data_verdict(void)
{
    struct dsdn_devnet_described *d = malloc(sizeof *d);
    struct dsdn_rpc_answer answer;
    struct dsdn_rows_answer rows;
    struct dsdn_namespace_result result = {.verdict = DSDN_NAMESPACE_BAD_PROOF};
    struct dsdn_share_run runs[DSDN_SQUARE_K_MAX];
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct reply r = ask("share.GetNamespaceData", "[1,\"%s\"]", ns64);
    assert_int_equal(dsdn_devnet_chain_describe(node->chain, 1, d, NULL), 0);
    assert_int_equal(dsdn_rpc_read_answer(r.text, strlen(r.text), 7, &answer, &error), 0);
    assert_int_equal(dsdn_json_read_rows(answer.result, d->block.dah.row_cnt / 2, &rows, &error), 0);
    dsdn_namespace_data_verify(ns, d->block.dah.row_roots, d->block.dah.row_cnt, rows.rows, rows.row_cnt,
                               runs, &result, &error);
    dsdn_rows_answer_free(&rows);
    done(&r);
    free(d);
    return result.verdict;
}

static void data_faults(void **state)
{
    (void)state;
    static const char *const lies[] = {"hide", "wrong_share", "missing_share", "missing_row", "wrong_proof"};
    start(0);
    char *data = many(30000);
    submit(data, 1);
    assert_int_equal(data_verdict(), DSDN_NAMESPACE_PRESENT);
    for (size_t i = 0; i < sizeof lies / sizeof *lies; i++) {
        char text[64];
        sprintf(text, "{\"kind\":\"%s\",\"value\":20}", lies[i]);
        fault(text);
        assert_int_equal(data_verdict(), DSDN_NAMESPACE_BAD_PROOF);
        clear();
        assert_int_equal(data_verdict(), DSDN_NAMESPACE_PRESENT);
    }
    fault("{\"kind\":\"withhold\"}");
    expect_error(ask("share.GetNamespaceData", "[1,\"%s\"]", ns64), 200, 1, "data not found");
    struct reply r = ask("blob.GetAll", "[1,[\"%s\"]]", ns64);
    assert_true(json_is_null(r.result));
    done(&r);
    clear();
    fault("{\"kind\":\"wrong_share\"}");
    r = ask("blob.GetAll", "[1,[\"%s\"]]", ns64);
    assert_string_not_equal(json_string_value(json_object_get(json_array_get(r.result, 0), "data")), data);
    done(&r);
    clear();
    free(data);
}

static uint32_t landed_at(uint64_t height)
{
    struct reply r = ask("blob.GetAll", "[%d,[\"%s\"]]", (int)height, ns64);
    uint32_t cnt = (uint32_t)json_array_size(r.result);
    done(&r);
    return cnt;
}

static void submit_faults(void **state)
{
    (void)state;
    char params[256];
    start(0);
    produce(1);
    sprintf(params, "[[{\"namespace\":\"%s\",\"data\":\"AAAA\",\"share_version\":0}],{}]", ns64);
    fault("{\"kind\":\"submit_late\",\"value\":2}");
    expect_error(
        ask("blob.Submit", "%s", params), 200, 1,
        "transaction with hash E6097175198381C5865D58261C3903C3BBF9F27317A496C1310FBBABE204095A not found");
    clear();
    produce(4);
    assert_int_equal(landed_at(2) + landed_at(3), 0);
    assert_int_equal(landed_at(4), 1);
    assert_int_equal(landed_at(5), 0);
    fault("{\"kind\":\"submit_lost\"}");
    expect_error(ask("blob.Submit", "%s", params), 200, 1, "was evicted ");
    clear();
    produce(4);
    for (uint64_t h = 6; h <= 9; h++) assert_int_equal(landed_at(h), 0);
    fault("{\"kind\":\"submit_twice\",\"value\":1}");
    node->produce_on_submit = true;
    struct reply r = ask("blob.Submit", "%s", params);
    assert_int_equal(json_integer_value(r.result), 10);
    done(&r);
    clear();
    produce(2);
    assert_int_equal(landed_at(10), 1);
    assert_int_equal(landed_at(11), 1);
    assert_int_equal(landed_at(12), 0);
    fault("{\"kind\":\"sequence\"}");
    expect_error(ask("blob.Submit", "%s", params), 200, 1,
                 "account sequence mismatch, expected 3, got 4: incorrect account sequence");
    clear();
    /* taken, though the answer says nothing, or that it is there already */
    static const char *const taken[] = {"{\"kind\":\"submit_taken\"}",
                                        "{\"kind\":\"submit_restart\",\"value\":70}",
                                        "{\"kind\":\"refuse\",\"value\":19}"};
    char text[512];
    sprintf(text, "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"blob.Submit\",\"params\":%s}", params);
    for (size_t i = 0; i < 3; i++) {
        struct dsdn_devnet_answer *answer;
        fault(taken[i]);
        struct dsdn_devnet_call *call = begin(DSDN_DEVNET_ALL, text);
        assert_true(dsdn_devnet_call_step(call, &answer));
        assert_int_equal(answer->drop, i < 2);
        if (i == 2) assert_non_null(strstr(answer->body.bytes, "error:  code: 19"));
        dsdn_devnet_call_free(call);
        clear();
        assert_int_equal(landed_at(13 + i), 1);
        assert_int_equal(node->restart_wanted, i == 1);
        if (i == 1) assert_int_equal(node->restart_down_ms, 70);
        node->restart_wanted = false;
    }
    fault("{\"kind\":\"refuse\",\"value\":20}");
    expect_error(ask("blob.Submit", "%s", params), 200, 1, "error:  code: 20");
    clear();
    /* a restart forgets the mempool, and who waits hears it */
    node->produce_on_submit = false;
    struct dsdn_devnet_call *call = begin(DSDN_DEVNET_ALL, text);
    struct dsdn_devnet_answer *answer;
    assert_false(dsdn_devnet_call_step(call, &answer));
    r = ask("devnet.Restart", "[0]");
    assert_true(node->restart_wanted);
    done(&r);
    produce(1);
    expect_error(finish(call), 200, 1, "evicted");
}

static void garbage(void **state)
{
    (void)state;
    start(0);
    struct reply r = ask("devnet.Garbage", "[\"%s\",5000,\"blobs\",50]", ns64);
    assert_int_equal(json_integer_value(r.result), 1);
    done(&r);
    produce(1);
    assert_int_equal(data_verdict(), DSDN_NAMESPACE_PRESENT);
    assert_int_equal(landed_at(1), 5000);
    r = ask("devnet.Garbage", "[\"%s\",100,\"shares\",2000]", ns64);
    done(&r);
    produce(1);
    const struct dsdn_devnet_data *data;
    struct dsdn_devnet_blobs found;
    assert_int_equal(dsdn_devnet_shelf_open(&node->shelf, 2, &data, NULL), 0);
    assert_int_equal(dsdn_devnet_blobs_make(data, ns, &found, NULL), 0);
    uint32_t bad = 0;
    for (uint32_t i = 0; i < found.blob_cnt; i++) bad += found.blobs[i].kind != DSDN_BLOB_DATA;
    assert_true(bad > 50);
    dsdn_devnet_blobs_free(&found);
    expect_error(ask("blob.GetAll", "[2,[\"%s\"]]", ns64), 200, 1, "");
    expect_error(ask("devnet.Garbage", "[\"%s\",70000,\"blobs\",50]", ns64), 200, 1,
                 "does not fit in one block");
}

static void a_lagging_head_is_never_below_the_tail(void **state)
{
    static const char *const cases[][2] = {{"{\"kind\":\"stale_head\",\"value\":9}", "header.NetworkHead"},
                                           {"{\"kind\":\"sync_lag\",\"value\":2}", "header.LocalHead"}};
    (void)state;
    start(2);
    submit("AAAA", 1);
    produce(2);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        fault(cases[i][0]);
        struct reply r = ask(cases[i][1], "[]");
        assert_non_null(strstr(r.text, "\"height\":\"2\""));
        done(&r);
        clear();
    }
}

static void a_waiting_call_ends_when_its_fault_is_cleared(void **state)
{
    static const char *const cases[] = {"{\"kind\":\"stale_head\",\"value\":1}",
                                        "{\"kind\":\"sync_lag\",\"value\":1}"};
    struct dsdn_devnet_answer *answer;
    (void)state;
    start(0);
    produce(3);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        fault(cases[i]);
        struct dsdn_devnet_call *call =
            begin(DSDN_DEVNET_ALL,
                  "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"header.GetByHeight\",\"params\":[3]}");
        for (int again = 0; again < 2; again++) assert_false(dsdn_devnet_call_step(call, &answer));
        clear();
        assert_true(dsdn_devnet_call_step(call, &answer));
        dsdn_devnet_call_free(call);
    }
}

static void at_most_256_faults_are_active(void **state)
{
    (void)state;
    start(0);
    for (uint64_t id = 1; id <= 256; id++) assert_int_equal(fault("{\"kind\":\"hide\"}"), id);
    expect_error(ask("devnet.Fault", "[{\"kind\":\"hide\"}]"), 200, 1, "256 faults are already active");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(counts, stop),
        cmocka_unit_test_teardown(transport_faults, stop),
        cmocka_unit_test_teardown(header_faults, stop),
        cmocka_unit_test_teardown(head_faults, stop),
        cmocka_unit_test_teardown(data_faults, stop),
        cmocka_unit_test_teardown(submit_faults, stop),
        cmocka_unit_test_teardown(garbage, stop),
        cmocka_unit_test_teardown(a_lagging_head_is_never_below_the_tail, stop),
        cmocka_unit_test_teardown(a_waiting_call_ends_when_its_fault_is_cleared, stop),
        cmocka_unit_test_teardown(at_most_256_faults_are_active, stop),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
