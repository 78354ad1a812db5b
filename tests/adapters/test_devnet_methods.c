/* The parameters, limits and injected faults of single methods of the devnet (docs/reference/devnet.md). */
#include "tests/support/devnet_rpc.h"

#include "adapters/celestia/verify/commitment.h"
#include "log/hash.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define NO_BLOB      "'AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA='"
#define PARITY       "'//////////////////////////////////////8='"

static void set_fault(const char *text)
{
    struct dsdn_devnet_fault fault;
    (void)dsdn_devnet_faults_clear(&node->faults, 0);
    assert_true(!dsdn_devnet_fault_parse(text, &fault, NULL) &&
                dsdn_devnet_faults_add(&node->faults, &fault));
}

static bool says(struct reply r, const char *text)
{
    bool found = r.text && strstr(r.text, text);
    done(&r);
    return found;
}

static size_t length_of(struct reply r)
{
    size_t len = json_array_size(r.result);
    assert_int_equal(r.code, 0);
    done(&r);
    return len;
}

static struct dsdn_devnet_call *begin_with(const char *id, const char *method, const char *params)
{
    char text[600];
    (void)snprintf(text, sizeof text, "{\"jsonrpc\":\"2.0\",%s\"method\":\"%s\",\"params\":%s}", id, method,
                   params);
    return begin(DSDN_DEVNET_ALL, text);
}

/* Height 1 gets two equal blobs.  Returns their commitment. */
static const char *start_with_blobs(void)
{
    static char text[48];
    uint8_t commitment[32];
    start(0);
    submit("AAAA", 2);
    assert_int_equal(dsdn_commitment_data(ns, 0, NULL, (const uint8_t[3]){0}, 3, commitment, NULL), 0);
    dsdn_base64_encode(commitment, 32, text);
    return text;
}

static void every_parameter_is_checked(void **state)
{
    (void)state;
    static const char *const rows[][3] = {
        {"blob.Get", "['1','@'," NO_BLOB "]", "*uint64"},
        {"blob.Get", "[9,'@'," NO_BLOB "]", "from the future"},
        {"blob.GetAll", "['1',['@']]", "*uint64"},
        {"blob.GetAll", "[9,['@']]", "from the future"},
        {"blob.GetAll", "[1,['!']]", "illegal base64"},
        {"blob.GetAll", "[]", "0 != 2"},
        {"blob.Included", "[1,'@',5," NO_BLOB "]", "blob.Proof"},
        {"blob.Included", "[9,'@',[]," NO_BLOB "]", "from the future"},
        {"blob.Submit", "[[{'namespace':'AQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=','data':'AAAA'}],{}]",
         "namespace version 1"},
        {"blob.Submit", "[[{'namespace':'AAEAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=','data':'AAAA'}],{}]",
         "18 leading zeros"},
        {"blob.Submit", "[[{'namespace':'!','data':'AAAA'}],{}]", "namespace of a blob"},
        {"blob.Submit", "[[{'namespace':'@'}],{}]", "data can not be empty"},
        {"header.WaitForHeight", "['1']", "*uint64"},
        {"header.WaitForHeight", "[1]", "'height':'1'"},
        {"header.GetRangeByHeight", "[{'header':{'height':'1'}},'3']", "*uint64"},
        {"header.GetRangeByHeight", "[{'header':{'height':'x'}},3]", "without a height"},
        {"header.GetRangeByHeight", "[1,3]", "without a height"},
        {"header.SyncWait", "[]", "'result':null"},
        {"share.GetNamespaceData", "['1','@']", "*uint64"},
        {"share.GetNamespaceData", "[1," PARITY "]", "are forbidden"},
        {"share.GetRow", "[1,'0']", "of type int"},
        {"share.GetRow", "['1',0]", "*uint64"},
        {"node.AuthNew", "[['read',1]]", "unknown permission"},
        {"node.Info", "[]", "'type':'Bridge'"},
        {"p2p.Info", "[]", "','Addrs':['/ip4/127.0.0.1/tcp/2121']}"},
        {"p2p.Peers", "[]", "'result':['12D3"},
        {"devnet.Produce", "[1000001]", "must be 0 to 1000000"},
        {"devnet.Post", "[[]]", "no blobs provided"},
        {"devnet.Post", "[[{'namespace':'@','data':'AAAA','commitment':" NO_BLOB "}]]", "invalid commitment"},
        {"devnet.Garbage", "[1,1,'blobs',1]", "cannot unmarshal"},
        {"devnet.Garbage", "[" PARITY ",1,'blobs',1]", "[user namespace"},
        {"devnet.Garbage", "['@',100001,'blobs',1]", "[user namespace"},
        {"devnet.Garbage", "['@',1,1,1]", "[user namespace"},
        {"devnet.Garbage", "['@',5,'blobs',1]", "does not fit"},
        {"devnet.Info", "[]", "'mempool':0"},
        {"devnet.Garbage", "['@',4,'blobs',1]", "'result':2"}};
    char list[3000] = "";
    start(0);
    node->bridge = true;
    node->chain->config.square_max = 2;
    produce(1);
    expect_responses(rows, COUNT(rows));
    for (size_t cnt = 1, len = 0; cnt <= 65; cnt++) {
        len += (size_t)snprintf(list + len, sizeof list - len, ",\"%s\"", ns64);
        assert_true(
            says(ask("blob.GetAll", "[1,[%s]]", list + 1), cnt <= 64 ? "\"result\":null" : "more than 64"));
    }
}

static void the_account_pays_for_what_fits_the_square(void **state)
{
    (void)state;
    char *data = many(478 + 3 * 482);
    start(0);
    struct dsdn_devnet_chain *chain = node->chain;
    node->produce_on_submit = true;
    chain->config.balance = 1000;
    chain->config.square_max = 2;
    for (int i = 0; i < 3; i++) {
        static const char *const responses[] = {"too large code: 11139", "\"result\":1", "balance 0utia"};
        if (i == 2) chain->config.balance = 1;
        assert_true(
            says(ask("blob.Submit", "[[{\"namespace\":\"%s\",\"data\":\"%s\"}],{\"signer_address\":\"%s\"}]",
                     ns64, i ? "AAAA" : data, chain->account.text),
                 responses[i]));
        if (i == 1)
            assert_true(says(ask("state.BalanceForAddress", "[\"%s\"]", chain->account.text), "\"680\""));
    }
    assert_true(says(ask("state.AccountAddress", "[]"), chain->account.text));
    free(data);
}

static void expect_silence(const char *method, const char *params)
{
    struct reply r = finish(begin_with("", method, params));
    assert_true(r.text && !*r.text);
    done(&r);
}

static void no_method_responds_to_a_notification(void **state)
{
    (void)state;
    static const char *const bare[] = {
        "header.LocalHead",  "header.SyncState", "header.SyncWait", "state.AccountAddress",
        "state.Balance",     "node.Info",        "p2p.Info",        "p2p.Peers",
        "das.SamplingStats", "devnet.Faults",    "devnet.Info"};
    static const char *const of_blob[] = {"blob.Get", "blob.GetProof", "blob.GetCommitmentProof"};
    const char *commitment = start_with_blobs();
    char params[200];
    node->produce_on_submit = true;
    for (size_t i = 0; i < COUNT(bare); i++) expect_silence(bare[i], "[]");
    (void)snprintf(params, sizeof params, "[1,\"%s\",\"%s\"]", ns64, commitment);
    for (size_t i = 0; i < COUNT(of_blob); i++) expect_silence(of_blob[i], params);
    (void)snprintf(params, sizeof params, "[1,\"%s\"]", ns64);
    expect_silence("share.GetNamespaceData", params);
    for (int own = 0; own < 2; own++) {
        (void)snprintf(params, sizeof params, "[[{\"namespace\":\"%s\",\"data\":\"AQAA\"}]%s]", ns64,
                       own ? ",{}" : "");
        expect_silence(own ? "blob.Submit" : "devnet.Post", params);
    }
    (void)snprintf(params, sizeof params, "[2,\"%s\",[],\"%s\"]", ns64, commitment);
    expect_silence("blob.Included", params);
    expect_silence("share.GetRow", "[1,0]");
    expect_silence("devnet.Fault", "[{\"kind\":\"drop\"}]");
    expect_silence("devnet.Clear", "[0]");
    assert_true(node->chain->head == 3 && node->faults.last_id == 1 && !node->faults.cnt);
}

static void every_field_of_a_proof_of_inclusion_counts(void **state)
{
    (void)state;
    const char *commitment = start_with_blobs();
    for (int i = 0; i < 9; i++) {
        struct reply r = ask("blob.GetProof", "[1,\"%s\",\"%s\"]", ns64, commitment);
        json_t *proof = json_array_get(r.result, 0), *nodes = json_object_get(proof, "nodes"),
               *first = json_array_get(nodes, 0);
        const char *bound = i < 2 ? "start" : "end";
        if (i < 4)
            json_object_set_new(
                proof, bound,
                json_integer(json_integer_value(json_object_get(proof, bound)) + (i % 2 ? 1 : -1)));
        if (i == 4) json_array_append(nodes, first);
        if (i == 5) json_array_set(nodes, 1, first);
        if (i == 6) json_object_set(proof, "leaf_hash", first);
        if (i == 7) json_array_append(r.result, proof);
        char *text = json_dumps(r.result, 0);
        assert_true(says(ask("blob.Included", "[1,\"%s\",%s,\"%s\"]", ns64, text, commitment),
                         i == 8 ? "\"result\":true" : "\"error\""));
        free(text);
        done(&r);
    }
}

static void faults_remove_blobs_and_rows(void **state)
{
    (void)state;
    static const struct {
        const char *fault;
        size_t blobs, rows;
    } cases[] = {{"kind=hide", 0, 0},
                 {"kind=missing_row", 1, 1},
                 {"kind=missing_share", 2, 1},
                 {"kind=wrong_proof", 2, 2},
                 {"kind=wrong_share,value=9", 2, 2}};
    const char *commitment = start_with_blobs();
    produce(1);
    for (size_t i = 0; i < COUNT(cases); i++) {
        set_fault(cases[i].fault);
        assert_int_equal(length_of(ask("blob.GetAll", "[1,[\"%s\"]]", ns64)), cases[i].blobs);
        assert_int_equal(length_of(ask("share.GetNamespaceData", "[1,\"%s\"]", ns64)), cases[i].rows);
        assert_int_equal(length_of(ask("share.GetNamespaceData", "[2,\"%s\"]", ns64)), 0);
        assert_int_equal(says(ask("share.GetRow", "[1,0]"), "AAAA"), i >= 2);
        assert_int_equal(says(ask("blob.Get", "[1,\"%s\",\"%s\"]", ns64, commitment), "not found"), i == 0);
    }
    set_fault("kind=withhold");
    assert_true(says(ask("blob.Get", "[1,\"%s\",\"%s\"]", ns64, commitment), "not found"));
    set_fault("kind=wrong_share,value=1");
    struct reply r = ask("share.GetNamespaceData", "[1,\"%s\"]", ns64);
    assert_false(json_equal(json_object_get(json_array_get(r.result, 0), "shares"),
                            json_object_get(json_array_get(r.result, 1), "shares")));
    done(&r);
}

static void every_row_has_the_root_of_the_header(void **state)
{
    (void)state;
    const struct dsdn_devnet_data *data;
    start_with_blobs();
    assert_int_equal(dsdn_devnet_shelf_open(&node->shelf, 1, &data, NULL), 0);
    for (uint32_t row = 0, width = 2 * data->layout.k; row < width; row++) {
        assert_int_equal(dsdn_devnet_row_make(&node->shelf, data, row, NULL), 0);
        assert_memory_equal(&node->shelf.row.tree[DSDN_NMT_TREE_LEN(width) - 1], &data->roots[row],
                            DSDN_NMT_NODE_LEN);
    }
}

static void heads_wait_for_the_first_block_and_never_lag_below_it(void **state)
{
    (void)state;
    static const char *const methods[] = {"header.LocalHead", "header.NetworkHead", "header.Tail",
                                          "header.SyncState"};
    struct dsdn_devnet_call *calls[COUNT(methods)];
    struct dsdn_devnet_answer *answer;
    start(0);
    for (size_t i = 0; i < COUNT(methods); i++)
        assert_false(dsdn_devnet_call_step(calls[i] = begin_with("\"id\":1,", methods[i], "[]"), &answer));
    produce(2);
    for (size_t i = 0; i < COUNT(methods); i++) assert_true(says(finish(calls[i]), "\"result\":{"));
    for (int i = 0; i < 2; i++) {
        set_fault(i ? "kind=sync_lag,value=2" : "kind=stale_head,value=2");
        assert_true(says(ask("header.LocalHead", "[]"), "\"height\":\"1\""));
    }
}

static void a_fork_depends_on_its_start_value_and_signers_alone(void **state)
{
    (void)state;
    static const char *const faults[] = {"kind=fork,heights=2-", "kind=fork", "kind=fork,value=2",
                                         "kind=fork,value=2,text=forger"};
    struct reply headers[COUNT(faults)];
    start(0);
    produce(2);
    for (size_t i = 0; i < COUNT(faults); i++) {
        set_fault(faults[i]);
        assert_true(says(ask("header.GetByHeight", "[1]"), "\"last_block_id\":{\"hash\":\"\""));
        headers[i] = ask("header.GetByHeight", "[2]");
        if (i)
            assert_false(
                json_equal(json_object_get(json_object_get(headers[i].result, "commit"), "block_id"),
                           json_object_get(json_object_get(headers[i - 1].result, "commit"), "block_id")));
    }
    for (size_t i = COUNT(faults); i--; done(&headers[i])) {
        set_fault(faults[i]);
        assert_true(says(ask("header.GetByHeight", "[2]"), headers[i].text));
    }
}

static void a_status_fault_replaces_a_whole_batch(void **state)
{
    (void)state;
    static const int cases[][2] = {{199, 500}, {200, 200}, {599, 599}, {600, 500}};
    static const char batch[] = "[1,{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"node.Ready\",\"params\":[]}]";
    char text[64];
    start(0);
    set_fault("kind=status,heights=0-9");
    assert_true(says(finish(begin(DSDN_DEVNET_ALL, batch)), "\"result\":true}]"));
    for (size_t i = 0; i < COUNT(cases); i++) {
        (void)snprintf(text, sizeof text, "kind=status,value=%d,text=no", cases[i][0]);
        set_fault(text);
        struct reply r = finish(begin(DSDN_DEVNET_ALL, batch));
        assert_int_equal(r.status, cases[i][1]);
        assert_string_equal(r.text, "no");
        done(&r);
    }
    set_fault("kind=drip");
    struct reply r = ask("node.Ready", "[]");
    assert_int_equal(r.answer.drip, 1);
    done(&r);
    expect_error(finish(dsdn_devnet_call_new(node, DSDN_DEVNET_ALL, false, "", 1)), 500, -32700,
                 "Parse error");
}

static void the_text_of_a_fault_is_checked(void **state)
{
    (void)state;
    static const struct {
        const char *member;
        int digits;
        bool valid;
    } cases[] = {{"heights=", 1, true},    {"heights=5-", 1, true},   {"heights=-", 1, false},
                 {"heights=1+", 1, false}, {"heights=1--", 1, false}, {"value=1x", 1, false},
                 {"other=", 1, false},     {"method=", 63, true},     {"method=", 64, false},
                 {"text=", 159, true},     {"text=", 160, false},     {"value=", 495, true},
                 {"value=", 496, false}};
    struct dsdn_devnet_fault fault;
    char text[600];
    for (size_t i = 0; i < COUNT(cases); i++) {
        (void)snprintf(text, sizeof text, "kind=drop,%s%0*d", cases[i].member, cases[i].digits, 5);
        assert_int_equal(dsdn_devnet_fault_parse(text, &fault, NULL),
                         cases[i].valid ? DSDN_OK : DSDN_E_USAGE);
        if (i < 2) assert_true(fault.from == 5 && fault.to == 5);
    }
}

static void assert_digest(const void *bytes, size_t len, const char *expected)
{
    uint8_t hash[32];
    char hex[65];
    dsdn_sha256(bytes, len, hash);
    dsdn_hex_encode(hash, 32, hex);
    assert_string_equal(hex, expected);
}

/* The digests were recorded.  If they change, existing homes and tokens may no longer be accepted. */
static void the_same_requests_give_the_same_blocks_and_tokens(void **state)
{
    static const char *const rows[][3] = {
        {"blob.Submit", "[[{'namespace':'@','data':'AQID'},{'namespace':'@','data':'BA=='}],{}]",
         "'result':1}"},
        {"blob.Submit", "[[{'namespace':'@','data':'AQID'}],{'gas':90000}]", "'result':2}"},
        {"devnet.Garbage", "['@',3,'blobs',500]", "'result':3}"},
        {"devnet.Garbage", "['@',9,'shares',7]", "'result':4}"},
        {"devnet.Post",
         "[[{'namespace':'@','data':'AQID','share_version':1,'signer':'AQIDBAUGBwgJCgsMDQ4PEBESExQ='}]]",
         "'result':5}"},
        {"devnet.Produce", "[11]", "'result':16}"}};
    (void)state;
    start(0);
    node->produce_on_submit = true;
    node->chain->validators.rotate_every = 2;
    node->chain->validators.replace_at = 13;
    expect_responses(rows, COUNT(rows));
    struct reply r = ask("header.GetByHeight", "[16]");
    assert_digest(r.text, strlen(r.text), "06d158b34b5a9ca3ae93cfb8915b0ce341177be6ea1eb30785e2dbbc0aef0956");
    done(&r);
    r = ask("node.AuthNewWithExpiry", "[[\"read\",\"write\"],5000000000]");
    assert_digest(r.text, strlen(r.text), "c2e6cc4e865d845905748c83149f3879694388153363e91073266313a38e97f4");
    done(&r);
}

static void a_notification_has_the_header_and_the_valid_blobs(void **state)
{
    struct dsdn_text text;
    (void)state;
    start(0);
    node->chain->validators.rotate_every = 1;
    produce(1);
    assert_true(says(ask("devnet.Garbage", "[\"%s\",4,\"shares\",1]", ns64), "\"result\":2"));
    submit("AAAA", 2);
    dsdn_text_init(&text, 1 << 20, 0);
    dsdn_devnet_channel_value(node, &text, 1, DSDN_DEVNET_BLOBS, ns, 2);
    struct reply r = ask("header.GetByHeight", "[2]");
    json_t *message = json_loads(text.bytes, 0, NULL), *header = json_object_get(r.result, "header");
    const json_t *value = json_array_get(json_object_get(message, "params"), 1),
                 *blobs = json_object_get(value, "Blobs");
    json_object_set_new(header, "height", json_integer(2));
    json_object_set_new(header, "version", json_pack("{si si}", "block", 11, "app", 9));
    assert_true(json_equal(json_object_get(value, "Header"), header));
    assert_int_equal(json_array_size(blobs), 2);
    assert_true(says(ask("blob.Get", "[2,\"%s\",\"%s\"]", ns64,
                         json_string_value(json_object_get(json_array_get(blobs, 0), "commitment"))),
                     "\"data\":\"AAAA\""));
    json_decref(message);
    done(&r);
    dsdn_text_free(&text);
}

static void the_sync_state_names_the_blocks_that_are_missing(void **state)
{
    struct dsdn_sync_state sync;
    (void)state;
    start(0);
    produce(5);
    set_fault("kind=sync_lag,value=2");
    struct reply r = ask("header.SyncState", "[]");
    char *text = json_dumps(r.result, JSON_COMPACT);
    assert_int_equal(
        dsdn_json_read_sync_state((struct dsdn_view){(uint8_t *)text, strlen(text)}, &sync, NULL), 0);
    assert_memory_equal(sync.from_hash, dsdn_devnet_chain_block(node->chain, 4)->hash, 32);
    assert_memory_equal(sync.to_hash, dsdn_devnet_chain_block(node->chain, 5)->hash, 32);
    assert_int_equal(sync.start.seconds, dsdn_devnet_chain_block(node->chain, 4)->time.seconds);
    assert_int_equal(sync.end.seconds, dsdn_devnet_chain_block(node->chain, 3)->time.seconds);
    assert_true(says(ask("das.SamplingStats", "[]"), "\"catch_up_done\":false,\"is_running\":true"));
    assert_true(says(ask("devnet.Info", "[]"), "\"faults\":1}"));
    free(text);
    done(&r);
}

static void faults_apply_to_single_blobs_and_to_the_first_header(void **state)
{
    const char *commitment = start_with_blobs();
    (void)state;
    set_fault("kind=wrong_share");
    assert_true(says(ask("blob.Get", "[1,\"%s\",\"%s\"]", ns64, commitment), "\"data\":\"AQAA\""));
    assert_true(says(ask("blob.GetAll", "[1,[\"%s\"]]", ns64), "\"data\":\"AAAA\""));
    set_fault("kind=forged_header");
    assert_true(says(ask("header.GetByHeight", "[1]"), "\"last_block_id\":{\"hash\":\"\""));
    submit("AAAA", 1);
    set_fault("kind=missing_row");
    assert_int_equal(length_of(ask("blob.GetProof", "[2,\"%s\",\"%s\"]", ns64, commitment)), 0);
}

static void a_block_that_cannot_be_stored_fails_its_request(void **state)
{
    static const char *const rows[][3] = {
        {"devnet.Produce", "[1]", "write has failed"},
        {"devnet.Garbage", "['@',1,'blobs',1]", "write has failed"},
        {"blob.Submit", "[[{'namespace':'@','data':'AAAA'}],{}]", "write has failed"}};
    (void)state;
    start(0);
    node->produce_on_submit = node->stored = node->store.damaged = true;
    expect_responses(rows, COUNT(rows));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(every_parameter_is_checked, stop),
        cmocka_unit_test_teardown(the_account_pays_for_what_fits_the_square, stop),
        cmocka_unit_test_teardown(no_method_responds_to_a_notification, stop),
        cmocka_unit_test_teardown(every_field_of_a_proof_of_inclusion_counts, stop),
        cmocka_unit_test_teardown(faults_remove_blobs_and_rows, stop),
        cmocka_unit_test_teardown(every_row_has_the_root_of_the_header, stop),
        cmocka_unit_test_teardown(heads_wait_for_the_first_block_and_never_lag_below_it, stop),
        cmocka_unit_test_teardown(a_fork_depends_on_its_start_value_and_signers_alone, stop),
        cmocka_unit_test_teardown(a_status_fault_replaces_a_whole_batch, stop),
        cmocka_unit_test_teardown(the_text_of_a_fault_is_checked, stop),
        cmocka_unit_test_teardown(the_same_requests_give_the_same_blocks_and_tokens, stop),
        cmocka_unit_test_teardown(a_notification_has_the_header_and_the_valid_blobs, stop),
        cmocka_unit_test_teardown(the_sync_state_names_the_blocks_that_are_missing, stop),
        cmocka_unit_test_teardown(faults_apply_to_single_blobs_and_to_the_first_header, stop),
        cmocka_unit_test_teardown(a_block_that_cannot_be_stored_fails_its_request, stop),
    };
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}
