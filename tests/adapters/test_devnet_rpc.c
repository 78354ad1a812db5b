/* A devnet's RPC without sockets: methods, shapes, texts and status codes as the node's. */
#include "tests/support/devnet_rpc.h"

#include "adapters/celestia/json_objects.h"
#include "adapters/celestia/json_rpc.h"

/* ---- conformance ------------------------------------------------------------------------------- */

/* Every published method exists with its parameter count and permission. */
static void published_methods(void **state)
{
    (void)state;
    start(0);
    glob_t files = vector_glob("rpc_methods_v0.28.4.json");
    json_t *root = vector_load(files.gl_pathv[0]), *method;
    size_t i;
    json_array_foreach(json_object_get(root, "methods"), i, method)
    {
        const char *name = json_string_value(json_object_get(method, "name")), *found, *permission;
        uint32_t cnt;
        for (uint32_t at = 0;; at++) {
            if (!dsdn_devnet_method(at, &found, &cnt, &permission)) fail_msg("no method %s", name);
            if (strcmp(found, name) == 0) break;
        }
        assert_int_equal(cnt, json_array_size(json_object_get(method, "params")));
        assert_string_equal(permission, json_string_value(json_object_get(method, "permission")));
        if (strstr(name, "Subscribe")) continue;
        struct reply r = ask(name, "[1,2,3,4,5,6]");
        expect_error(r, 500, -32602, "wrong param count");
    }
    json_decref(root);
    globfree(&files);
}

/* The same members, and values of the same kind; a member of one may be missing in the other when it is
 * listed. */
static void same_shape(const json_t *want, const json_t *got, const char *where, const char *optional)
{
    const char *key;
    json_t *value;
    if (json_is_null(want) || !want) return;
    if (json_typeof(want) != json_typeof(got) && !(json_is_boolean(want) && json_is_boolean(got)) &&
        !(strcmp(where, "height") == 0))
        fail_msg("%s is of another kind", where);
    if (json_is_array(want) && json_array_size(want) && json_array_size(got))
        same_shape(json_array_get(want, 0), json_array_get(got, 0), where, optional);
    if (!json_is_object(want)) return;
    json_object_foreach((json_t *)(uintptr_t)want, key, value)
    {
        if (!json_object_get(got, key) && !strstr(optional, key)) fail_msg("%s.%s is missing", where, key);
        if (json_object_get(got, key)) same_shape(value, json_object_get(got, key), key, optional);
    }
    json_object_foreach((json_t *)(uintptr_t)got, key,
                        value) if (!json_object_get(want, key) && !strstr(optional, key))
        fail_msg("%s.%s is not in the example", where, key);
}

static void shapes(void **state)
{
    (void)state;
    static const char *const headers[] = {"headers/chain2/extended_header_block_27.json",
                                          "node_examples/extendedHeader.json"};
    start(0);
    char *data = many(3000);
    submit(data, 3);
    free(data);
    produce(3);
    for (size_t i = 0; i < 2; i++) {
        glob_t files = vector_glob(headers[i]);
        json_t *want = vector_load(files.gl_pathv[0]);
        struct reply r = ask("header.GetByHeight", "[2]");
        same_shape(want, r.result, "header", " app ");
        done(&r);
        json_decref(want);
        globfree(&files);
    }
    const struct {
        const char *file, *method, *optional;
    } cases[] = {{"node_examples/blob.json", "blob.Get", " signer "},
                 {"node_examples/blobProof.json", "blob.GetProof", " start leaf_hash "}};
    struct reply all = ask("blob.GetAll", "[1,[\"%s\"]]", ns64);
    assert_int_equal(json_array_size(all.result), 3);
    const char *commitment = json_string_value(json_object_get(json_array_get(all.result, 0), "commitment"));
    for (size_t i = 0; i < 2; i++) {
        glob_t files = vector_glob(cases[i].file);
        json_t *want = vector_load(files.gl_pathv[0]);
        struct reply r = ask(cases[i].method, "[1,\"%s\",\"%s\"]", ns64, commitment);
        same_shape(want, r.result, cases[i].method, cases[i].optional);
        done(&r);
        json_decref(want);
        globfree(&files);
    }
    glob_t files = vector_glob("captured/share_get_namespace_data.json");
    json_t *want = vector_load(files.gl_pathv[0]);
    struct reply r = ask("share.GetNamespaceData", "[1,\"%s\"]", ns64);
    same_shape(json_object_get(want, "response_result"), r.result, "rows", " start leaf_hash ");
    done(&r);
    json_decref(want);
    globfree(&files);
    files = vector_glob("commitment_proofs/blobs_that_take_2_shares.json");
    want = vector_load(files.gl_pathv[0]);
    r = ask("blob.GetCommitmentProof", "[1,\"%s\",\"%s\"]", ns64, commitment);
    same_shape(json_object_get(json_array_get(json_object_get(want, "entries"), 0), "commitment_proof"),
               r.result, "proof", " start leaf_hash namespace_version start_row end_row ");
    done(&r);
    json_decref(want);
    globfree(&files);
    r = ask("header.SyncState", "[]");
    assert_int_equal(json_integer_value(json_object_get(r.result, "height")), 4);
    assert_int_equal(json_integer_value(json_object_get(r.result, "to_height")), 4);
    done(&r);
    r = ask("state.Balance", "[]");
    assert_true(json_is_string(json_object_get(r.result, "amount")));
    done(&r);
    done(&all);
}

/* The client's own functions read and verify what the server writes. */
static void client_reads(void **state)
{
    (void)state;
    start(0);
    char *data = many(9000);
    submit(data, 2);
    struct reply r = ask("header.GetByHeight", "[1]");
    struct dsdn_view value;
    struct dsdn_rpc_answer answer;
    struct dsdn_block_answer block;
    struct dsdn_rows_answer rows;
    struct dsdn_namespace_result result;
    struct dsdn_share_run runs[64];
    struct dsdn_error error = DSDN_ERROR_INIT;
    enum dsdn_celestia_check check;
    assert_int_equal(dsdn_rpc_read_answer(r.text, strlen(r.text), 7, &answer, &error), 0);
    if (dsdn_json_read_block(answer.result, &block, &error)) fail_msg("%s", error.message);
    done(&r);
    if (dsdn_celestia_verify(&block.block, NULL, &check, &error)) fail_msg("%s", error.message);
    r = ask("share.GetNamespaceData", "[1,\"%s\"]", ns64);
    assert_int_equal(dsdn_rpc_read_answer(r.text, strlen(r.text), 7, &answer, &error), 0);
    value = answer.result;
    if (dsdn_json_read_rows(value, block.block.dah.row_cnt / 2, &rows, &error)) fail_msg("%s", error.message);
    assert_int_equal(dsdn_namespace_data_verify(ns, block.block.dah.row_roots, block.block.dah.row_cnt,
                                                rows.rows, rows.row_cnt, runs, &result, &error),
                     0);
    assert_int_equal(result.verdict, DSDN_NAMESPACE_PRESENT);
    assert_true(result.run_cnt > 1);
    dsdn_rows_answer_free(&rows);
    dsdn_block_answer_free(&block);
    done(&r);
    free(data);
}

/* ---- texts and status codes -------------------------------------------------------------------- */

static void requests(void **state)
{
    (void)state;
    start(0);
    produce(2);
    static const struct {
        const char *text;
        int status;
        int64_t code;
        const char *message;
    } cases[] = {
        {"", 400, -32600, "Invalid request"},
        {"  \n", 400, -32600, "Invalid request"},
        {"[]", 400, -32600, "Invalid request"},
        {"{", 500, -32700, "Parse error"},
        {"{\"id\":1,\"id\":2,\"method\":\"x\"}", 500, -32700, "Parse error"},
        {"{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"x.y\",\"params\":[]}", 500, -32601,
         "method 'x.y' not found"},
        {"{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"header.Subscribe\",\"params\":[]}", 500, -32601,
         "not supported in this mode (no out channel support)"},
        {"{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"header.GetByHeight\",\"params\":[\"2\"]}", 500, -32700,
         "unmarshaling params for 'header.GetByHeight' (param: *uint64)"},
        {"{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"header.GetByHeight\",\"params\":[1.5]}", 500, -32700,
         "unmarshaling params"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        expect_error(finish(begin(DSDN_DEVNET_ALL, cases[i].text)), cases[i].status, cases[i].code,
                     cases[i].message);
    /* no id: it runs, and nothing comes back */
    struct reply r =
        finish(begin(DSDN_DEVNET_ALL, "{\"jsonrpc\":\"2.0\",\"method\":\"devnet.Produce\",\"params\":[3]}"));
    assert_int_equal(r.status, 200);
    assert_string_equal(r.text, "");
    assert_int_equal(node->chain->head, 5);
    done(&r);
    /* ids come back as they were */
    r = finish(begin(DSDN_DEVNET_ALL,
                     "[{\"jsonrpc\":\"2.0\",\"id\":\"a\\u0062\",\"method\":\"node.Ready\",\"params\":[]},"
                     "{\"jsonrpc\":\"2.0\",\"method\":\"node.Ready\",\"params\":[]},"
                     "{\"jsonrpc\":\"2.0\",\"id\":12,\"method\":\"no.No\",\"params\":[]}]"));
    assert_int_equal(r.status, 200);
    assert_int_equal(json_array_size(r.root), 2);
    assert_non_null(strstr(r.text, "\"id\":\"a\\u0062\""));
    assert_int_equal(json_integer_value(json_object_get(json_array_get(r.root, 1), "id")), 12);
    done(&r);
    char *large = calloc(1, DSDN_DEVNET_REQUEST_MAX + 2u);
    memset(large, ' ', DSDN_DEVNET_REQUEST_MAX + 1u);
    expect_error(finish(begin(DSDN_DEVNET_ALL, large)), 500, -32700, "request bigger than maximum");
    free(large);
}

static void permissions(void **state)
{
    (void)state;
    start(0);
    produce(1);
    uint32_t got;
    char header[DSDN_DEVNET_TOKEN_MAX + 16] = "Bearer ";
    assert_true(dsdn_devnet_authorise(node, NULL, 0, &got));
    expect_error(ask_as(got, "header.LocalHead", "[]"), 200, 1,
                 "missing permission to invoke 'LocalHead' (need 'read')");
    assert_int_equal(dsdn_devnet_token_make(node->token_secret, 3, 0, header + 7, NULL), 0);
    assert_true(dsdn_devnet_authorise(node, header, strlen(header), &got));
    struct reply r = ask_as(got, "header.LocalHead", "[]");
    assert_non_null(r.result);
    done(&r);
    expect_error(ask_as(got, "blob.Submit", "[[],{}]"), 200, 1,
                 "missing permission to invoke 'Submit' (need 'write')");
    expect_error(ask_as(got, "node.Info", "[]"), 200, 1,
                 "missing permission to invoke 'Info' (need 'admin')");
    assert_false(dsdn_devnet_authorise(node, header + 7, strlen(header) - 7, &got)); /* no Bearer */
    assert_false(dsdn_devnet_authorise(node, header, strlen(header) - 1, &got));
    assert_int_equal(dsdn_devnet_token_make(node->token_secret, 15, 1699999999, header + 7, NULL), 0);
    assert_false(dsdn_devnet_authorise(node, header, strlen(header), &got)); /* expired */
    node->skip_auth = true;
    assert_true(dsdn_devnet_authorise(node, "x", 1, &got));
    assert_int_equal(got, DSDN_DEVNET_ALL);
}

static void heights(void **state)
{
    (void)state;
    start(10);
    produce(20);
    expect_error(ask("header.GetByHeight", "[0]"), 200, 1, "height is equal to 0");
    expect_error(ask("header.GetByHeight", "[22]"), 200, 1,
                 "header: given height is from the future: networkHeight: 20, requestedHeight: 22");
    expect_error(ask("header.GetByHeight", "[18446744073709551615]"), 200, 1, "from the future");
    expect_error(ask("share.GetNamespaceData", "[3,\"%s\"]", ns64), 200, 1,
                 "requested header (3) is below Tail (11)");
    struct reply r = ask("header.Tail", "[]");
    assert_string_equal(json_string_value(json_object_get(json_object_get(r.result, "header"), "height")),
                        "11");
    json_t *tail_id = json_object_get(json_object_get(r.result, "commit"), "block_id");
    struct reply tail = ask("header.GetByHash", "[\"%s\"]", json_string_value(json_object_get(tail_id, "hash")));
    assert_true(json_equal(tail.result, r.result));
    done(&tail);
    done(&r);
    expect_error(ask("header.WaitForHeight", "[10]"), 200, 1, "requested header (10) is below Tail (11)");
    expect_error(ask("header.GetRangeByHeight", "[{\"header\":{\"height\":\"9\"}},12]"), 200, 1, "(10) is below Tail (11)");
    expect_error(ask("header.GetRangeByHeight", "[{\"header\":{\"height\":\"10\"}},11]"), 200, 1, "invalid range (11,11)");
    r = ask("header.GetRangeByHeight", "[{\"header\":{\"height\":\"10\"}},12]");
    assert_int_equal(json_array_size(r.result), 1);
    done(&r);
    /* head + 1 waits, and so does any height with WaitForHeight */
    struct dsdn_devnet_call *next =
        begin(1 << 1, "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"header.GetByHeight\",\"params\":[21]}");
    struct dsdn_devnet_call *far =
        begin(2, "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"header.WaitForHeight\",\"params\":[23]}");
    struct dsdn_devnet_answer *answer;
    assert_false(dsdn_devnet_call_step(next, &answer));
    assert_false(dsdn_devnet_call_step(far, &answer));
    produce(1);
    assert_false(dsdn_devnet_call_step(far, &answer));
    r = finish(next);
    assert_true(r.done && r.result);
    done(&r);
    produce(2);
    r = finish(far);
    assert_string_equal(json_string_value(json_object_get(json_object_get(r.result, "header"), "height")),
                        "23");
    json_t *hash = json_object_get(json_object_get(json_object_get(r.result, "commit"), "block_id"), "hash");
    struct reply by_hash = ask("header.GetByHash", "[\"%s\"]", json_string_value(hash));
    assert_true(json_equal(by_hash.result, r.result));
    done(&by_hash);
    done(&r);
    expect_error(ask("header.GetByHash", "[\"%064d\"]", 0), 200, 1, "header: not found");
    r = ask("header.GetRangeByHeight", "[{\"header\":{\"height\":\"14\"}},20]");
    assert_int_equal(json_array_size(r.result), 5);
    done(&r);
    expect_error(ask("header.GetRangeByHeight", "[{\"header\":{\"height\":\"14\"}},80]"), 200, 1,
                 "header limit per 1 request exceeded");
}

static void namespaces(void **state)
{
    (void)state;
    start(0);
    produce(1);
    uint8_t bytes[32] = {0};
    char text[64] = "";
    dsdn_base64_encode(bytes, 28, text);
    expect_error(ask("blob.GetAll", "[1,[\"%s\"]]", text), 500, -32700,
                 "invalid namespace length: 28. Must be 29 bytes");
    bytes[0] = 1;
    dsdn_base64_encode(bytes, 29, text);
    expect_error(ask("blob.GetAll", "[1,[\"%s\"]]", text), 500, -32700, "unsupported namespace version 1");
    bytes[0] = 0;
    bytes[1] = 9;
    dsdn_base64_encode(bytes, 29, text);
    expect_error(ask("share.GetNamespaceData", "[1,\"%s\"]", text), 500, -32700,
                 "unsupported namespace id with version 0. ID [9 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 "
                 "0 0 0 0 0] must start with 18 leading zeros");
    dsdn_base64_encode(dsdn_namespace_tail_padding, 29, text);
    expect_error(ask("share.GetNamespaceData", "[1,\"%s\"]", text), 200, 1,
                 "parity and tail padding namespace are forbidden");
    dsdn_base64_encode(dsdn_namespace_pay_for_blob, 29, text);
    expect_error(
        ask("blob.Submit", "[[{\"namespace\":\"%s\",\"data\":\"AAAA\",\"share_version\":0}],{}]", text), 500,
        -32700,
        "invalid user namespace: invalid data "
        "namespace(0000000000000000000000000000000000000000000000000000000004): "
        "reserved data is forbidden");
}

static void submission_rules(void **state)
{
    (void)state;
    start(0);
    char signer[32] = "", other[32] = "";
    dsdn_base64_encode(node->chain->account.address, 20, signer);
    dsdn_base64_encode(node->chain->seed, 20, other);
    const struct {
        const char *blob, *config;
        int status;
        int64_t code;
        const char *message;
    } cases[] = {
        {"\"data\":\"AAAA\",\"share_version\":0", "null", 500, 0, "nil pointer dereference"},
        {"\"data\":\"\",\"share_version\":0", "{}", 500, -32700, "data can not be empty"},
        {"\"data\":\"AAAA\",\"share_version\":0,\"signer\":\"\"", "{}", 500, -32700,
         "share version 0 does not support signer"},
        {"\"data\":\"AAAA\",\"share_version\":1", "{}", 500, -32700,
         "share version 1 requires signer of size 20 bytes"},
        {"\"data\":\"AAAA\",\"share_version\":3", "{}", 500, -32700, "share version 3 not supported"},
        {"\"data\":\"AAAA\",\"share_version\":0,\"commitment\":\"D6YGsPWdxR8ju2OcOspnkgPG2abD30pSHxsFdiPqnVk="
         "\"",
         "{}", 200, 1, "invalid commitment for share"},
        {"\"data\":\"AAAA\",\"share_version\":0", "{\"gas_price\":0.001,\"is_gas_price_set\":true}", 200, 1,
         "insufficient minimum gas price for this node; got: 80utia, required: 320utia (min gas price: 0.004 "
         "utia/gas): insufficient fee code: 13"},
        {"\"data\":\"AAAA\",\"share_version\":0", "{\"gas\":1000}", 200, 1,
         "not enough gas to pay for blobs (minimum: 4096, got: 1000): insufficient fee code: 13"},
        {"\"data\":\"AAAA\",\"share_version\":0", "{\"gas\":5000}", 200, 1,
         "out of gas in location: ReadFlat; gasWanted: 5000, gasUsed: 79796: out of gas code: 11"},
        {"\"data\":\"AAAA\",\"share_version\":0", "{\"max_gas_price\":0.001}", 200, 1,
         "estimated gas price exceeds max gas price"},
        {"\"data\":\"AAAA\",\"share_version\":0", "{\"signer_address\":\"celestia1xyz\"}", 200, 1,
         "account for signer celestia1xyz not found"},
        {"\"data\":\"AAAA\",\"share_version\":0", "{\"gas_price\":100000000,\"is_gas_price_set\":true}", 200,
         1, "insufficient funds"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        expect_error(
            ask("blob.Submit", "[[{\"namespace\":\"%s\",%s}],%s]", ns64, cases[i].blob, cases[i].config),
            cases[i].status, cases[i].code, cases[i].message);
    expect_error(ask("blob.Submit", "[[],{}]"), 200, 1, "no blobs");
    expect_error(ask("blob.Submit",
                     "[[{\"namespace\":\"%s\",\"data\":\"AAAA\",\"share_version\":1,\"signer\":\"%s\"}],{}]",
                     ns64, other),
                 200, 1, "invalid blob signer");
    assert_int_equal(node->chain->pool_cnt, 0);
    node->produce_on_submit = true;
    struct reply r =
        ask("blob.Submit",
            "[[{\"namespace\":\"%s\",\"data\":\"AAAA\",\"share_version\":1,\"signer\":\"%s\"}],{}]", ns64,
            signer);
    assert_int_equal(json_integer_value(r.result), 1);
    done(&r);
    r = ask("blob.GetAll", "[1,[\"%s\"]]", ns64);
    assert_string_equal(json_string_value(json_object_get(json_array_get(r.result, 0), "signer")), signer);
    done(&r);
    /* 8 MiB and one byte */
    size_t len = DSDN_DEVNET_TX_LEN_MAX + 1;
    char *data = many(len), *params = malloc(strlen(data) + 200);
    sprintf(params, "[[{\"namespace\":\"%s\",\"data\":\"%s\",\"share_version\":0}],{}]", ns64, data);
    expect_error(ask_as(DSDN_DEVNET_ALL, "blob.Submit", params), 200, 1,
                 "transaction size exceeds maximum allowed limit");
    free(data);
    free(params);
    r = ask("state.Balance", "[]");
    assert_string_equal(json_string_value(json_object_get(r.result, "amount")), "999999999680");
    done(&r);
}

/* Blobs: found, not found, proved, included; null for none; of others too. */
static void blobs(void **state)
{
    (void)state;
    start(0);
    char *data = many(40000), none[64] = "";
    submit(data, 2);
    struct reply r = ask("blob.GetAll", "[1,[\"%s\"]]", ns64);
    json_t *first = json_array_get(r.result, 0);
    assert_string_equal(json_string_value(json_object_get(first, "data")), data);
    char *commitment = strdup(json_string_value(json_object_get(first, "commitment")));
    done(&r);
    r = ask("blob.GetProof", "[1,\"%s\",\"%s\"]", ns64, commitment);
    char *proofs = json_dumps(r.result, 0);
    assert_true(json_array_size(r.result) > 1);
    done(&r);
    char *params = malloc(strlen(proofs) + 300);
    sprintf(params, "[1,\"%s\",%s,\"%s\"]", ns64, proofs, commitment);
    r = ask_as(2, "blob.Included", params);
    assert_true(json_is_true(r.result));
    done(&r);
    sprintf(params, "[1,\"%s\",[],\"%s\"]", ns64, commitment);
    expect_error(ask_as(2, "blob.Included", params), 200, 1, "blob: invalid proof");
    dsdn_base64_encode(node->chain->seed, 32, none);
    sprintf(params, "[1,\"%s\",[],\"%s\"]", ns64, none);
    r = ask_as(2, "blob.Included", params);
    assert_true(json_is_false(r.result));
    done(&r);
    expect_error(ask("blob.Get", "[1,\"%s\",\"%s\"]", ns64, none), 200, 1, "blob: not found");
    produce(1);
    r = ask("blob.GetAll", "[2,[\"%s\"]]", ns64);
    assert_true(json_is_null(r.result));
    done(&r);
    r = ask("devnet.Post", "[[{\"namespace\":\"%s\",\"data\":\"AAAA\",\"share_version\":0}]]", ns64);
    assert_int_equal(json_integer_value(r.result), 3);
    done(&r);
    produce(1);
    r = ask("blob.GetAll", "[3,[\"%s\"]]", ns64);
    assert_int_equal(json_array_size(r.result), 1);
    done(&r);
    free(params);
    free(proofs);
    free(commitment);
    free(data);
}

/* Among these sizes are blobs that end with a row, and just before and after its end. */
static void a_proof_has_the_rows_of_its_blob(void **state)
{
    uint32_t at_end = 0;
    (void)state;
    start(0);
    for (uint32_t shares = 1; shares <= 12; shares++) {
        char *data = many(478 + 482 * (shares - 1));
        submit(data, 3);
        free(data);
        struct reply header = ask("header.GetByHeight", "[%u]", shares), all = ask("blob.GetAll", "[%u,[\"%s\"]]", shares, ns64);
        const size_t k = json_array_size(json_object_get(json_object_get(header.result, "dah"), "row_roots")) / 2;
        const json_t *blob = json_array_get(all.result, 0);
        const size_t end = (size_t)json_integer_value(json_object_get(blob, "index")) % (2 * k) + shares;
        struct reply r = ask("blob.GetProof", "[%u,\"%s\",\"%s\"]", shares, ns64, json_string_value(json_object_get(blob, "commitment")));
        assert_int_equal(json_array_size(r.result), (end + k - 1) / k);
        at_end += end % k == 0;
        done(&r);
        done(&all);
        done(&header);
    }
    assert_true(at_end);
}

static void rows_end_with_the_extended_square(void **state)
{
    (void)state;
    start(0);
    submit("AAAA", 1);
    struct reply r = ask("header.GetByHeight", "[1]");
    const int width = (int)json_array_size(json_object_get(json_object_get(r.result, "dah"), "row_roots"));
    done(&r);
    r = ask("share.GetRow", "[1,%d]", width - 1);
    assert_non_null(r.result);
    done(&r);
    expect_error(ask("share.GetRow", "[1,%d]", width), 200, 1, "out of bounds");
    expect_error(ask("share.GetRow", "[1,-1]"), 200, 1, "out of bounds");
}

static void small_methods_and_their_limits(void **state)
{
    static const char *const rows[][3] = {
        {"node.Info", "[]", "'type':'Light'"},
        {"node.Ready", "[]", "'result':true"},
        {"node.AuthNew", "['read']", "no array of permissions"},
        {"node.AuthNew", "[['rea']]", "unknown permission"},
        {"node.AuthNewWithExpiry", "[['read'],-1]", "time.Duration"},
        {"node.AuthVerify", "[1]", "no string"},
        {"p2p.Network", "[]", "'result':'devnet-1'"},
        {"p2p.NATStatus", "[]", "is not available here"},
        {"state.BalanceForAddress", "['celestia1xyz']", "'amount':'0'"},
        {"state.BalanceForAddress", "[1]", "must be a string"},
        {"header.GetByHash", "['00']", "no hash of 32 bytes"},
        {"header.WaitForHeight", "[0]", "height is equal to 0"},
        {"header.GetByHeight", "[2]", "below Tail (3)"},
        {"header.GetRangeByHeight", "[{},5]", "without a height"},
        {"header.GetRangeByHeight", "[{'header':{'height':3}},68]", "requestedHeight: 67"},
        {"header.GetRangeByHeight", "[{'header':{'height':3}},69]", "limit per 1 request"},
        {"blob.Get", "[3,'@','!']", "blob.Commitment"},
        {"blob.Get", "[3,1,'']", "cannot unmarshal number"},
        {"blob.GetProof", "[3,'@','AAAA']", "blob: not found"},
        {"blob.GetCommitmentProof", "[3,'@','AAAA']", "blob: not found"},
        {"share.SharesAvailable", "[3]", "'result':null"},
        {"share.SharesAvailable", "[9]", "from the future"},
        {"das.SamplingStats", "[]", "'catch_up_done':true"},
        {"devnet.Fault", "[{'kind':'hide','from':2,'to':1}]", "invalid scope"},
        {"devnet.Fault", "[{'kind':'hide','every':0}]", "invalid scope"},
        {"devnet.Fault", "[{'kind':'hide','value':'1'}]", "not a number"},
        {"devnet.Fault", "[{'kind':'sync_lag','value':2}]", "'result':1}"},
        {"devnet.Fault", "[{'kind':'withhold','from':2,'to':3,'times':4}]", "'result':2}"},
        {"devnet.Faults", "[]",
         "'id':2,'kind':'withhold','method':'','from':2,'to':3,'times':4,'every':1,'value':0"},
        {"share.SharesAvailable", "[3]", "data not available"},
        {"das.SamplingStats", "[]", "chain':3,'head_of_catchup':3,'network_head_height':5"},
        {"header.SyncState", "[]", "'height':3,'from_height':4,'to_height':5"},
        {"devnet.Clear", "[3]", "'result':false"},
        {"devnet.Clear", "[4294967296]", "0 for all"},
        {"devnet.Garbage", "['@',0,'blobs',1]", "1..100000"},
        {"devnet.Garbage", "['@',1,'blobs',0]", "1..100000"},
        {"devnet.Garbage", "['@',1,'blobs',65537]", "1..100000"},
        {"devnet.Garbage", "['@',1,'blobs',65536]", "'result':6}"},
        {"devnet.Restart", "[3600001]", "0 to 3600000 ms"},
        {"devnet.Info", "[]", "'head':5,'tail':3,'mempool':1,'sequence':0,'spent':0"},
        {"devnet.Restart", "[3600000]", "'result':null"},
        {"devnet.Info", "[]", "'mempool':0,'sequence':0"}};
    (void)state;
    start(3);
    produce(5);
    expect_responses(rows, sizeof rows / sizeof *rows);
}

static void gas_and_balance_are_exact(void **state)
{
#define WITH(options) "[[{'namespace':'@','data':'AAAA'}],{" options "}]"
    static const char *const rows[][3] = {
        {"blob.Submit", WITH("'gas':4095"), "not enough gas"},
        {"blob.Submit", WITH("'gas':4096"), "out of gas"},
        {"blob.Submit", WITH("'gas':79795"), "out of gas"},
        {"blob.Submit", WITH("'gas':'x'"), "state.TxConfig"},
        {"blob.Submit", WITH("'gas':79796,'max_gas_price':0.004"), "'result':1}"},
        {"blob.Submit", WITH("'gas':80001"), "320utia is smaller than 321utia"},
        {"blob.Submit", WITH("'gas_price':0.004,'is_gas_price_set':true,'max_gas_price':0.001"),
         "'result':2}"},
        {"devnet.Info", "[]", "'sequence':2,'spent':640"},
        {"state.Balance", "[]", "'amount':'0'"}};
    (void)state;
    start(0);
    node->produce_on_submit = true;
    node->chain->config.balance = 640;
    expect_responses(rows, sizeof rows / sizeof *rows);
}

static void a_new_token_has_its_permissions_until_it_expires(void **state)
{
    (void)state;
    start(0);
    struct reply token = ask("node.AuthNewWithExpiry", "[[\"admin\",\"public\"],2000000000]");
    for (int i = 0; i < 2; i++) {
        node->now.seconds++;
        struct reply r = ask("node.AuthVerify", "[\"%s\"]", json_string_value(token.result));
        assert_non_null(strstr(r.text, i ? "invalid or expired" : "[\"public\",\"admin\"]"));
        done(&r);
    }
    done(&token);
}

static void only_an_administrator_controls_the_devnet(void **state)
{
    const char *name, *permission;
    (void)state;
    for (uint32_t i = 0, cnt; dsdn_devnet_method(i, &name, &cnt, &permission); i++)
        if (strncmp(name, "devnet.", 7) == 0)
            assert_string_equal(permission, strcmp(name, "devnet.Info") == 0 ? "read" : "admin");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(published_methods, stop),
        cmocka_unit_test_teardown(shapes, stop),
        cmocka_unit_test_teardown(client_reads, stop),
        cmocka_unit_test_teardown(requests, stop),
        cmocka_unit_test_teardown(permissions, stop),
        cmocka_unit_test_teardown(heights, stop),
        cmocka_unit_test_teardown(namespaces, stop),
        cmocka_unit_test_teardown(submission_rules, stop),
        cmocka_unit_test_teardown(a_proof_has_the_rows_of_its_blob, stop),
        cmocka_unit_test_teardown(rows_end_with_the_extended_square, stop),
        cmocka_unit_test_teardown(blobs, stop),
        cmocka_unit_test_teardown(small_methods_and_their_limits, stop),
        cmocka_unit_test_teardown(gas_and_balance_are_exact, stop),
        cmocka_unit_test_teardown(a_new_token_has_its_permissions_until_it_expires, stop),
        cmocka_unit_test_teardown(only_an_administrator_controls_the_devnet, stop),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
