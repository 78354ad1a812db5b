/* Reading a namespace row by row: recorded responses of celestia-node, and a reader against a devnet that cannot serve one
 * request or another. */
#include "adapters/celestia/json_objects.h"
#include "adapters/celestia/json_rpc.h"
#include "adapters/celestia/reader_private.h"
#include "log/io.h"
#include "tests/support/reader_util.h"
#include "tests/support/vectors.h"

/* ---- recorded responses --------------------------------------------------------------------------- */

/* The result in a recorded response; *text is to be freed. */
static struct dsdn_view recorded(const char *name, uint8_t **text)
{
    static struct dsdn_rpc_answer answer;
    struct vector_files files = vector_files_list("celestia/private_chain", name, "");
    size_t len;
    assert_int_equal(dsdn_io_read_file(&dsdn_io_system, files.paths[0], 1 << 20, text, &len, NULL), 0);
    assert_int_equal(dsdn_rpc_read_answer(*text, len, 1, &answer, NULL), 0);
    vector_files_free(&files);
    return answer.result;
}

/* The row that a light node sent gives the very proof that the bridge sent, from all of it and from either half. */
static void a_recorded_row_gives_the_proof_of_the_bridge(void **state)
{
    uint8_t *texts[3], name[DSDN_NAMESPACE_LEN] = {0};
    struct dsdn_view header = recorded("6206-header.json", &texts[0]), sent = recorded("6206-row-0.json", &texts[1]),
                     proof = recorded("6206-namespace-data-from-bridge.json", &texts[2]);
    struct dsdn_block_answer block;
    struct dsdn_row row = {.k = 0};
    struct dsdn_namespace_row out;
    enum dsdn_row_side side;
    void *memory;
    (void)state;
    assert_true(dsdn_hex_decode("6473646e2d6d61696e31", 10, name + 19));
    assert_int_equal(dsdn_json_read_block(header, &block, NULL), 0);
    const struct dsdn_nmt_node *roots = block.block.dah.row_roots;
    const size_t half = (size_t)256 * DSDN_SHARE_LEN;
    assert_int_equal(block.block.dah.row_cnt, 512);
    assert_int_equal(dsdn_row_prepare(&row, 256, NULL), 0);
    for (enum dsdn_row_side known = DSDN_ROW_LEFT; known <= DSDN_ROW_BOTH; known++) {
        struct dsdn_text t;
        assert_int_equal(dsdn_json_read_row(sent, 256, row.shares, &side, NULL), 0);
        assert_int_equal(side, DSDN_ROW_BOTH);
        if (known != DSDN_ROW_BOTH) memset(row.shares + (known == DSDN_ROW_LEFT ? half : 0), 0x55, half);
        assert_int_equal(dsdn_row_extract(&row, known, roots, name, &out, &memory, NULL), 0);
        dsdn_text_init(&t, 1 << 20, 0);
        dsdn_json_write_rows(&t, &out, 1);
        assert_int_equal(t.len, proof.len);
        assert_memory_equal(t.bytes, proof.bytes, proof.len);
        dsdn_text_free(&t);
        free(memory);
    }
    assert_int_equal(dsdn_row_extract(&row, DSDN_ROW_BOTH, roots + 1, name, &out, &memory, NULL), DSDN_E_PROOF);
    for (size_t at = 0; at < 2 * half; at += 8191) { /* namespaces, data and parity */
        row.shares[at] ^= 0x80;
        assert_int_equal(dsdn_row_extract(&row, DSDN_ROW_BOTH, roots, name, &out, &memory, NULL), DSDN_E_PROOF);
        assert_null(memory);
        row.shares[at] ^= 0x80;
    }
    dsdn_row_free(&row);
    dsdn_block_answer_free(&block);
    for (int i = 0; i < 3; i++) free(texts[i]);
}

static void responses_that_are_no_row_are_refused(void **state)
{
    static const struct {
        const char *format; /* with up to three shares */
        int code;
    } cases[] = {{"{\"shares\":[%s,%s],\"side\":\"BOTH\"}", DSDN_OK},
                 {"{\"side\":\"LEFT\",\"shares\":[%s]}", DSDN_OK},
                 {"null", DSDN_E_PROOF},
                 {"{\"shares\":null,\"side\":\"LEFT\"}", DSDN_E_PROOF},
                 {"{\"shares\":[],\"side\":\"BOTH\"}", DSDN_E_PROOF},
                 {"{\"shares\":[%s],\"side\":\"BOTH\"}", DSDN_E_PROOF},
                 {"{\"shares\":[%s,%s],\"side\":\"RIGHT\"}", DSDN_E_PROOF},
                 {"{\"shares\":[%s,%s,%s],\"side\":\"BOTH\"}", DSDN_E_PROOF},
                 {"{\"shares\":[%s,%s],\"side\":\"both\"}", DSDN_E_MALFORMED},
                 {"{\"shares\":[%s,%s]}", DSDN_E_MALFORMED},
                 {"{\"shares\":[%s,\"AAAA\"],\"side\":\"BOTH\"}", DSDN_E_MALFORMED},
                 {"{\"shares\":%s,\"side\":\"LEFT\"}", DSDN_E_MALFORMED},
                 {"[%s]", DSDN_E_MALFORMED}};
    char share[DSDN_BASE64_LEN(DSDN_SHARE_LEN) + 3] = "\"", text[4096];
    uint8_t *shares = calloc(2, DSDN_SHARE_LEN);
    (void)state;
    dsdn_base64_encode(shares, DSDN_SHARE_LEN, share + 1);
    share[sizeof share - 2] = '"';
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_view value;
        enum dsdn_row_side side;
        int len = snprintf(text, sizeof text, cases[i].format, share, share, share);
        assert_int_equal(dsdn_span_check(text, (size_t)len, &value, NULL), 0);
        if (dsdn_json_read_row(value, 1, shares, &side, NULL) != cases[i].code) fail_msg("%s", cases[i].format);
    }
    free(shares);
}

/* ---- a reader ------------------------------------------------------------------------------------- */

enum { NEVER_MS = 3600000, SOON_MS = 100, WITHOUT = 4, WITH = 5, LAST = 6, NARROW_LAST = 100 };
enum { FIRST_ROW = 15 }; /* of the namespace at height WITH */

#define CANNOT_SERVE(method) "{\"kind\":\"error\",\"method\":\"" method "\",\"text\":\"all getters failed\"}"
#define HANGS(method)        "{\"kind\":\"latency\",\"method\":\"" method "\",\"value\":3600000}"

static struct devnet wide, narrow;

static void post_garbage(const struct devnet *d, int offset, uint32_t cnt)
{
    uint8_t other[DSDN_NAMESPACE_LEN];
    char params[128], text[DSDN_BASE64_LEN(DSDN_NAMESPACE_LEN) + 1] = "";
    memcpy(other, ns, sizeof other);
    other[27] = (uint8_t)(other[27] + offset);
    dsdn_base64_encode(other, sizeof other, text);
    snprintf(params, sizeof params, "[\"%s\",%u,\"blobs\",64000]", text, cnt);
    assert_true(devnet_number(d, "devnet.Garbage", params) > 0);
}

/* Height WITHOUT is wide, and the namespace lies in the range of one row.  WITH has 13 rows of it. */
static void start_wide(struct devnet *d)
{
    const struct devnet_options o = {.blocks = DEVNET_ON_DEMAND, .first_blocks = 3, .skip_auth = true, .bridge = true};
    assert_int_equal(devnet_start(d, &o), 0);
    post_garbage(d, 1, 130);
    assert_int_equal(devnet_produce(d, 1), WITHOUT);
    post_garbage(d, -1, 30);
    post_garbage(d, 0, 22);
    post_garbage(d, 1, 80);
    assert_int_equal(devnet_produce(d, 2), LAST);
}

static int start(void **state)
{
    (void)state;
    start_chain(&narrow, 0);
    start_wide(&wide);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    devnet_stop(&wide);
    devnet_stop(&narrow);
    return 0;
}

static int clear(void **state)
{
    (void)state;
    devnet_clear(&wide);
    devnet_clear(&narrow);
    return 0;
}

/* A reader whose trust rests on the header of `to`, so that its proofs do not depend on timing. */
static struct dsdn_reader *reader_of(const struct devnet *d, uint64_t from, uint64_t to, uint32_t silence_ms)
{
    struct dsdn_endpoint_options node = node_at(d);
    node.timeout_ms = node.data_ms = NEVER_MS;
    struct dsdn_reader_options o = options_for(&node, from);
    o.to = o.pin_height = to;
    o.ahead = 128;
    o.connections = 4;
    o.proofs = true;
    o.silence_ms = silence_ms;
    header_hash(d, to, o.pin_hash);
    return reader_new(&o);
}

static uint64_t calls(const struct dsdn_reader *r, enum dsdn_celestia_operation operation)
{
    return dsdn_reader_endpoint(r, 0)->metrics.operations[operation].calls;
}

struct run {
    struct seen seen;
    uint64_t rows, wholes; /* requests that ended */
};

static struct run run(const struct devnet *d, uint64_t from, uint64_t to, uint32_t silence_ms, const char *fault)
{
    struct run result = {.rows = 0};
    devnet_clear(d);
    struct dsdn_reader *r = reader_of(d, from, to, silence_ms);
    if (fault) assert_true(devnet_fault(d, fault) > 0);
    read_to(r, to, &result.seen);
    /* What stays counted would end reading ahead. */
    assert_int_equal(r->data_calls, 0);
    assert_int_equal(r->held, 0);
    result.rows = calls(r, DSDN_CELESTIA_ROW);
    result.wholes = calls(r, DSDN_CELESTIA_NAMESPACE_DATA);
    dsdn_reader_free(r);
    return result;
}

/* Frees `got`. */
static void same(struct run got, const struct run *wanted)
{
    assert_memory_equal(got.seen.digest, wanted->seen.digest, 32);
    assert_int_equal(got.seen.proof_cnt, wanted->seen.proof_cnt);
    for (uint32_t i = 0; i < got.seen.proof_cnt; i++) {
        assert_int_equal(got.seen.proofs[i].len, wanted->seen.proofs[i].len);
        assert_memory_equal(got.seen.proofs[i].bytes, wanted->seen.proofs[i].bytes, got.seen.proofs[i].len);
    }
    seen_free(&got.seen);
}

static void wide_squares_are_read_by_rows_with_the_same_proofs(void **state)
{
    (void)state;
    struct run whole = run(&wide, 1, LAST, NEVER_MS, CANNOT_SERVE("share.GetRow"));
    assert_int_equal(whole.wholes, 2);
    assert_int_equal(whole.seen.blobs, 22);
    assert_int_equal(whole.seen.troubles, 0);
    struct run rows = run(&wide, 1, LAST, NEVER_MS, NULL);
    assert_int_equal(rows.wholes, 0);
    assert_int_equal(rows.rows, 1 + 13);
    same(rows, &whole);
    same(run(&wide, 1, LAST, NEVER_MS, "{\"kind\":\"half_row\"}"), &whole);
    same(run(&wide, 1, LAST, NEVER_MS, "{\"kind\":\"half_row\",\"text\":\"right\"}"), &whole);
    same(run(&wide, 1, LAST, SOON_MS, HANGS("share.GetRow")), &whole);
    seen_free(&whole.seen);
}

static void rows_that_arrived_are_not_requested_again(void **state)
{
    (void)state;
    assert_true(devnet_fault(&wide, CANNOT_SERVE("share.GetNamespaceData")) > 0);
    assert_true(devnet_fault(&wide, "{\"kind\":\"withhold\",\"method\":\"share.GetRow\",\"every\":12,\"times\":1}") > 0);
    struct dsdn_reader *r = reader_of(&wide, WITH, WITH, NEVER_MS);
    struct seen seen = {.blobs = 0};
    read_to(r, WITH, &seen);
    assert_int_equal(seen.blobs, 22);
    assert_in_range(calls(r, DSDN_CELESTIA_ROW), 14, 13 + 8); /* those that were open are lost */
    seen_free(&seen);
    dsdn_reader_free(r);
}

static void a_wide_square_without_the_namespace_costs_one_row(void **state)
{
    (void)state;
    struct run r = run(&wide, WITHOUT, WITHOUT, NEVER_MS, NULL);
    assert_int_equal(r.seen.absent, 1);
    assert_int_equal(r.rows, 1);
    assert_int_equal(r.wholes, 0);
    seen_free(&r.seen);
}

/* More heights hang than there are connections. */
static void narrow_squares_use_rows_only_when_they_must(void **state)
{
    static const char *const faults[] = {
        CANNOT_SERVE("share.GetNamespaceData"), HANGS("share.GetNamespaceData"),
        "{\"kind\":\"status\",\"method\":\"share.GetNamespaceData\",\"value\":504}",
        "{\"kind\":\"status\",\"method\":\"share.GetNamespaceData\",\"value\":404}",
        "{\"kind\":\"truncate\",\"method\":\"share.GetNamespaceData\",\"value\":100}"};
    (void)state;
    struct run whole = run(&narrow, 1, NARROW_LAST, NEVER_MS, NULL);
    assert_int_equal(whole.rows, 0);
    assert_int_equal(whole.seen.blobs, 12);
    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) {
        struct run rows = run(&narrow, 1, NARROW_LAST, SOON_MS, faults[i]);
        assert_true(rows.rows >= 12);
        same(rows, &whole);
    }
    same(run(&narrow, 1, NARROW_LAST, SOON_MS, HANGS("header.GetRangeByHeight")), &whole);
    same(run(&narrow, 1, NARROW_LAST, NEVER_MS, CANNOT_SERVE("header.NetworkHead")), &whole);
    seen_free(&whole.seen);
}

/* A node that is slow on both ways is given more time, until it has enough. */
static void a_slow_node_is_waited_for(void **state)
{
    (void)state;
    struct run r = run(&narrow, 4, 4, 10, "{\"kind\":\"latency\",\"method\":\"share.*\",\"value\":300}");
    assert_int_equal(r.seen.blobs, 1);
    seen_free(&r.seen);
}

/* The response begins at once and would take half an hour. */
static void a_trickle_counts_as_silence(void **state)
{
    (void)state;
    struct run r = run(&wide, WITHOUT, WITHOUT, SOON_MS, "{\"kind\":\"drip\",\"method\":\"share.GetRow\",\"value\":200}");
    assert_int_equal(r.seen.absent, 1);
    assert_true(r.wholes >= 1);
    seen_free(&r.seen);
}

static void a_request_for_shares_that_timed_out_is_not_repeated(void **state)
{
    struct dsdn_endpoint_options node = node_at(&narrow);
    struct dsdn_reader_options o = options_for(&node, 4);
    struct seen seen = {.blobs = 0};
    (void)state;
    node.data_ms = 3 * SOON_MS;
    o.to = 4;
    o.silence_ms = NEVER_MS;
    assert_true(devnet_fault(&narrow, HANGS("share.GetNamespaceData")) > 0);
    struct dsdn_reader *r = reader_new(&o);
    read_to(r, 4, &seen);
    assert_int_equal(seen.blobs, 1);
    /* An attempt whose time ran out before it was sent counts as a failed connection, and is repeated. */
    uint64_t unsent = dsdn_reader_endpoint(r, 0)->metrics.answers[DSDN_DA_UNAVAILABLE];
    assert_in_range(calls(r, DSDN_CELESTIA_NAMESPACE_DATA), 1, calls(r, DSDN_CELESTIA_ROW) + unsent);
    dsdn_reader_free(r);
}

/* Although the bridge would serve the namespace data truthfully. */
static void a_false_row_is_a_proof_error(void **state)
{
    static const char *const faults[] = {
        "\"wrong_share\",\"value\":0", "\"wrong_share\",\"value\":255", "\"wrong_share\",\"value\":511",
        "\"missing_share\"",           "\"missing_row\"",               "\"swapped_row\""};
    (void)state;
    for (size_t i = 0; i < 2 * sizeof faults / sizeof *faults; i++) {
        uint64_t height = i % 2 ? WITH : WITHOUT;
        struct dsdn_reader *r = reader_of(&wide, height, height, NEVER_MS);
        struct dsdn_error error;
        enum dsdn_da_answer answer;
        char text[128];
        snprintf(text, sizeof text, "{\"method\":\"share.GetRow\",\"every\":%d,\"kind\":%s}", i % 2 ? 12 : 1, faults[i / 2]);
        assert_true(devnet_fault(&wide, text) > 0);
        assert_int_equal(trouble(r, &answer, &error), DSDN_E_PROOF);
        assert_int_equal(answer, DSDN_DA_BAD_PROOF);
        snprintf(text, sizeof text, i % 2 ? "height %d: row " : "height %d: row 0 of the square: ", (int)height);
        if (strncmp(error.message, text, strlen(text)) != 0) fail_msg("%s", error.message);
        assert_int_equal(dsdn_reader_wanted(r), height);
        devnet_clear(&wide);
        for (int tries = 0; dsdn_reader_wanted(r) == height && trouble(r, &answer, &error); tries++)
            assert_true(tries < 100);
        dsdn_reader_free(r);
    }
}

static void a_height_that_neither_way_gives_names_its_row(void **state)
{
    struct dsdn_reader *r = reader_of(&wide, WITHOUT, WITHOUT, NEVER_MS);
    struct dsdn_error error;
    enum dsdn_da_answer answer;
    (void)state;
    assert_true(devnet_fault(&wide, "{\"kind\":\"withhold\"}") > 0);
    assert_int_equal(trouble(r, &answer, &error), DSDN_E_AGAIN);
    assert_int_equal(answer, DSDN_DA_UNAVAILABLE);
    assert_non_null(strstr(error.message, "height 4: row 0 of the square: "));
    assert_non_null(strstr(error.message, "data not found"));
    assert_int_equal(calls(r, DSDN_CELESTIA_NAMESPACE_DATA), 1);
    dsdn_reader_free(r);
}

static void a_height_without_progress_names_the_request(void **state)
{
    static const char *const cases[][2] = {{HANGS("share.*"), "waiting for share.GetRow (row 0) from http://127.0.0.1:"},
                                           {HANGS("header.GetByHeight"), "waiting for header.GetByHeight (height 4) from"}};
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct dsdn_reader *r = reader_of(&wide, WITHOUT, WITHOUT, SOON_MS);
        struct dsdn_error error = DSDN_ERROR_INIT;
        struct dsdn_da_height h;
        enum dsdn_da_answer answer = DSDN_DA_FUTURE;
        assert_true(devnet_fault(&wide, cases[i][0]) > 0);
        for (int tries = 0; !strstr(error.message, cases[i][1]); tries++) {
            assert_true(tries < 6000);
            assert_int_equal(dsdn_reader_next(r, 10, &h, &answer, &error), DSDN_E_AGAIN);
        }
        assert_int_equal(answer, DSDN_DA_TIMEOUT);
        assert_non_null(strstr(error.message, "height 4: no progress"));
        devnet_clear(&wide);
        dsdn_reader_free(r);
    }
}

/* The number in a message counts from the top of the square, not from the first row of the namespace. */
static void messages_name_the_row_of_the_square(void **state)
{
    static const char *const faults[] = {"{\"kind\":\"missing_share\"}", "{\"kind\":\"withhold\"}", HANGS("share.*")};
    (void)state;
    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) {
        struct dsdn_reader *r = reader_of(&wide, WITH, WITH, i == 2 ? SOON_MS : NEVER_MS);
        struct dsdn_error error = DSDN_ERROR_INIT;
        struct dsdn_da_height h;
        enum dsdn_da_answer answer;
        assert_true(devnet_fault(&wide, faults[i]) > 0);
        for (int tries = 0; !strstr(error.message, "row "); tries++) {
            assert_true(tries < 6000);
            assert_int_not_equal(dsdn_reader_next(r, 10, &h, &answer, &error), 0);
        }
        assert_in_range(strtoul(strstr(error.message, "row ") + 4, NULL, 10), FIRST_ROW, FIRST_ROW + 7);
        devnet_clear(&wide);
        dsdn_reader_free(r);
    }
}

static void eight_rows_are_requested_at_a_time(void **state)
{
    struct dsdn_reader *r = reader_of(&wide, WITH, WITH, NEVER_MS);
    struct dsdn_da_height h;
    enum dsdn_da_answer answer;
    (void)state;
    assert_true(devnet_fault(&wide, HANGS("share.GetRow")) > 0);
    for (int tries = 0; !r->data_calls; tries++) {
        assert_true(tries < 6000);
        assert_int_equal(dsdn_reader_next(r, 10, &h, &answer, NULL), DSDN_E_AGAIN);
    }
    assert_int_equal(r->data_calls, 8);
    dsdn_reader_free(r);
}

/* A height whose rows keep arriving is not reported as stalled. */
static void each_row_is_progress(void **state)
{
    struct dsdn_reader *r = reader_of(&wide, WITH, WITH, NEVER_MS);
    struct dsdn_da_height h;
    enum dsdn_da_answer answer;
    (void)state;
    assert_true(devnet_fault(&wide, "{\"kind\":\"withhold\"}") > 0);
    assert_int_equal(dsdn_reader_next(r, 60000, &h, &answer, NULL), DSDN_E_AGAIN); /* the header is here */
    devnet_clear(&wide);
    assert_true(devnet_fault(&wide, "{\"kind\":\"latency\",\"method\":\"share.GetRow\",\"every\":5,\"value\":3600000}") > 0);
    r->stalled_ms = 1;
    for (int tries = 0; r->stalled_ms == 1; tries++) {
        assert_true(tries < 3000);
        assert_int_equal(dsdn_reader_next(r, 10, &h, &answer, NULL), DSDN_E_AGAIN);
    }
    dsdn_reader_free(r);
}

/* A light node fails this request after two minutes.  Repeating it would keep the rows waiting for eight. */
static void namespace_data_of_a_wide_square_is_requested_once_a_round(void **state)
{
    struct dsdn_reader *r = reader_of(&wide, WITHOUT, WITHOUT, NEVER_MS);
    struct dsdn_error error;
    enum dsdn_da_answer answer;
    (void)state;
    assert_true(devnet_fault(&wide, "{\"kind\":\"withhold\",\"method\":\"share.GetRow\"}") > 0);
    assert_true(devnet_fault(&wide, "{\"kind\":\"error\",\"method\":\"share.GetNamespaceData\","
                                    "\"text\":\"fetching blocks: context deadline exceeded\"}") > 0);
    assert_int_equal(trouble(r, &answer, &error), DSDN_E_AGAIN);
    assert_int_equal(calls(r, DSDN_CELESTIA_NAMESPACE_DATA), 1);
    assert_int_equal(dsdn_reader_endpoint(r, 0)->metrics.retries, 0);
    dsdn_reader_free(r);
}

/* ---- silence -------------------------------------------------------------------------------------- */

/* Starts a request that meets `fault`. */
static struct dsdn_http_call *request_with(struct dsdn_http **http, const char *fault)
{
    static const char body[] = "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"header.NetworkHead\",\"params\":[]}";
    const struct dsdn_http_request request = {
        .url = narrow.url, .body = {(const uint8_t *)body, sizeof body - 1}, .timeout_ms = NEVER_MS};
    struct dsdn_http_call *call;
    assert_true(devnet_fault(&narrow, fault) > 0);
    assert_int_equal(dsdn_http_new(1, http, NULL), 0);
    assert_int_equal(dsdn_http_start(*http, &request, &call, NULL), 0);
    return call;
}

/* While the caller does other work, the response may be waiting in the socket. */
static void a_pause_of_the_caller_is_not_silence(void **state)
{
    struct dsdn_http *http;
    struct dsdn_http_call *call = request_with(&http, HANGS("header.NetworkHead"));
    (void)state;
    for (int tries = 0; !dsdn_http_silent_ms(call); tries++) {
        assert_true(tries < 6000);
        assert_int_equal(dsdn_http_run(http, 10, NULL), 0);
    }
    uint64_t before = dsdn_http_silent_ms(call);
    usleep(20000);
    assert_int_equal(dsdn_http_silent_ms(call), before);
    assert_int_equal(dsdn_http_run(http, 0, NULL), 0);
    assert_true(dsdn_http_silent_ms(call) >= before + 20);
    dsdn_http_end_call(http, call);
    dsdn_http_free(http);
}

static void a_slow_download_is_not_silence(void **state)
{
    struct dsdn_http *http;
    struct dsdn_http_answer answer;
    (void)state;
    assert_true(devnet_fault(&narrow, "{\"kind\":\"oversize\",\"value\":50000000}") > 0);
    struct dsdn_http_call *call = request_with(&http, "{\"kind\":\"drip\",\"value\":100000}");
    for (int tries = 0, restarts = 0; restarts < 3; tries++) { /* the silence begins anew as the bytes come */
        uint64_t before = dsdn_http_silent_ms(call);
        assert_true(tries < 6000);
        assert_int_equal(dsdn_http_run(http, 5, NULL), 0);
        restarts += dsdn_http_silent_ms(call) < before;
    }
    assert_false(dsdn_http_done(call, &answer));
    dsdn_http_end_call(http, call);
    dsdn_http_free(http);
}

/* ---- the head ------------------------------------------------------------------------------------- */

/* Waits for the next height until the node has been polled three more times. */
static void idle(struct dsdn_reader *r)
{
    struct dsdn_da_height h;
    enum dsdn_da_answer answer;
    for (uint64_t end = calls(r, DSDN_CELESTIA_SYNC_STATE) + 3; calls(r, DSDN_CELESTIA_SYNC_STATE) < end;)
        assert_int_equal(dsdn_reader_next(r, 5, &h, &answer, NULL), DSDN_E_AGAIN);
}

static uint64_t received(const struct dsdn_reader *r)
{
    uint64_t bytes = 0;
    for (int i = 0; i < DSDN_CELESTIA_OPERATION_CNT; i++) bytes += dsdn_reader_endpoint(r, 0)->metrics.operations[i].received;
    return bytes;
}

/* With mainnet's 100 validators, and three polls for each block. */
static void an_idle_reader_receives_each_header_once(void **state)
{
    struct devnet d;
    struct seen seen = {.blobs = 0};
    (void)state;
    assert_int_equal(devnet_start(&d, &(struct devnet_options){.first_blocks = 1, .skip_auth = true, .validator_cnt = 100}), 0);
    struct dsdn_endpoint_options node = node_at(&d);
    struct dsdn_reader_options o = options_for(&node, 1);
    o.silence_ms = NEVER_MS;
    struct dsdn_reader *r = reader_new(&o);
    read_to(r, 1, &seen);
    uint64_t before = received(r), head = 1;
    for (int i = 0; i < 8; i++) {
        idle(r);
        head = devnet_produce(&d, i == 3 ? 2 : 1);
        read_to(r, head, &seen);
    }
    char *header = devnet_call(&d, "header.NetworkHead", "[]");
    assert_in_range(received(r) - before, (head - 1) * strlen(header) * 9 / 10, (head - 1) * strlen(header) * 11 / 10);
    free(header);

    /* A node that does not serve the cheap request is still followed. */
    static const char *const faults[] = {CANNOT_SERVE("header.SyncState"),
                                         "{\"kind\":\"body\",\"method\":\"header.SyncState\",\"text\":\"no\"}"};
    for (size_t i = 0; i < 2; i++) {
        assert_true(devnet_fault(&d, faults[i]) > 0);
        idle(r);
        read_to(r, devnet_produce(&d, 1), &seen);
        devnet_clear(&d);
    }
    assert_int_equal(seen.troubles, 0);
    dsdn_reader_free(r);
    devnet_stop(&d);
}

static void a_frozen_sync_state_does_not_hide_the_head(void **state)
{
    struct devnet d;
    struct seen seen = {.blobs = 0};
    struct dsdn_da_height h;
    enum dsdn_da_answer answer;
    (void)state;
    assert_int_equal(devnet_start(&d, &(struct devnet_options){.first_blocks = 3, .skip_auth = true}), 0);
    struct dsdn_endpoint_options node = node_at(&d);
    struct dsdn_reader_options o = options_for(&node, 1);
    o.silence_ms = 5 * SOON_MS;
    struct dsdn_reader *r = reader_new(&o);
    read_to(r, 3, &seen);
    assert_true(devnet_fault(&d, "{\"kind\":\"stale_head\",\"method\":\"header.SyncState\",\"value\":1}") > 0);
    assert_int_equal(devnet_produce(&d, 1), 4);
    for (int tries = 0; dsdn_reader_next(r, 100, &h, &answer, NULL); tries++) assert_true(tries < 600);
    assert_int_equal(h.height, 4);
    dsdn_reader_free(r);
    devnet_stop(&d);
}

/* The announcement of a block is not lost when it arrives during a poll, whose answer may be older. */
static void an_announced_head_overtakes_an_open_poll(void **state)
{
    struct devnet d;
    struct seen seen = {.blobs = 0};
    struct dsdn_da_height h;
    enum dsdn_da_answer answer;
    (void)state;
    assert_int_equal(devnet_start(&d, &(struct devnet_options){.first_blocks = 1, .skip_auth = true}), 0);
    assert_true(devnet_fault(&d, HANGS("header.SyncState")) > 0);
    struct dsdn_endpoint_options node = node_at(&d);
    struct dsdn_reader_options o = options_for(&node, 1);
    o.silence_ms = NEVER_MS;
    o.subscribe = true;
    struct dsdn_reader *r = reader_new(&o);
    read_to(r, 1, &seen);
    assert_int_equal(dsdn_reader_next(r, 5 * o.poll_ms, &h, &answer, NULL), DSDN_E_AGAIN);
    for (int tries = 0; dsdn_reader_wanted(r) == 2; tries++) { /* a block may come before the subscription */
        assert_true(tries < 300);
        devnet_produce(&d, 1);
        (void)dsdn_reader_next(r, 200, &h, &answer, NULL);
    }
    dsdn_reader_free(r);
    devnet_stop(&d);
}

int main(int argc, char **argv)
{
    if (argc > 1) cmocka_set_test_filter(argv[1]);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_recorded_row_gives_the_proof_of_the_bridge),
        cmocka_unit_test(responses_that_are_no_row_are_refused),
        cmocka_unit_test_setup(wide_squares_are_read_by_rows_with_the_same_proofs, clear),
        cmocka_unit_test_setup(rows_that_arrived_are_not_requested_again, clear),
        cmocka_unit_test_setup(a_wide_square_without_the_namespace_costs_one_row, clear),
        cmocka_unit_test_setup(narrow_squares_use_rows_only_when_they_must, clear),
        cmocka_unit_test_setup(a_slow_node_is_waited_for, clear),
        cmocka_unit_test_setup(a_trickle_counts_as_silence, clear),
        cmocka_unit_test_setup(a_request_for_shares_that_timed_out_is_not_repeated, clear),
        cmocka_unit_test(a_frozen_sync_state_does_not_hide_the_head),
        cmocka_unit_test_setup(a_false_row_is_a_proof_error, clear),
        cmocka_unit_test_setup(a_height_that_neither_way_gives_names_its_row, clear),
        cmocka_unit_test_setup(a_height_without_progress_names_the_request, clear),
        cmocka_unit_test_setup(messages_name_the_row_of_the_square, clear),
        cmocka_unit_test_setup(eight_rows_are_requested_at_a_time, clear),
        cmocka_unit_test_setup(each_row_is_progress, clear),
        cmocka_unit_test_setup(namespace_data_of_a_wide_square_is_requested_once_a_round, clear),
        cmocka_unit_test_setup(a_pause_of_the_caller_is_not_silence, clear),
        cmocka_unit_test_setup(a_slow_download_is_not_silence, clear),
        cmocka_unit_test(an_announced_head_overtakes_an_open_poll),
        cmocka_unit_test(an_idle_reader_receives_each_header_once)};
    signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, start, stop);
}
