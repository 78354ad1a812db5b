/* link: --wrap=clock_ticks --wrap=dsdn_http_start --wrap=dsdn_http_run --wrap=dsdn_http_done --wrap=dsdn_http_silent_ms
         --wrap=dsdn_http_end_call */
/* The Avail adapter request by request, against a light client that the test plays; and the bytes of docs/formats/avail.md. */
#include "tests/support/http_script.h"

#include "adapters/avail.h"
#include "adapters/avail/parts.h"
#include "adapters/avail/responses.h"
#include "log/hash.h"

#define URL        "http://127.0.0.1:7007"
#define VIEW(text) ((struct dsdn_view){(const uint8_t *)(text), strlen(text)})
#define JSON(text) ((struct dsdn_view){(const uint8_t *)json_of(text), strlen(text)})
#define ZEROS      "00000000000000000000000000000000000000000000000000000000000000"

static const uint8_t ns[DSDN_NAMESPACE_LEN] = {[28] = 9};
static uint8_t filler[DSDN_SUBMIT_BYTES_MAX + 256];
static struct dsdn_da *da;
static struct dsdn_da_post *post;
static struct dsdn_da_height height;
static enum dsdn_da_answer answer;
static struct dsdn_error error;

static void open_with(struct dsdn_primary_options options)
{
    options.url = URL "/";
    options.chain_id = "avail-42";
    options.from = 10;
    memcpy(options.ns, ns, sizeof ns);
    assert_int_equal(dsdn_primary_open(&options, &da, NULL), 0);
    assert_int_equal(da->ops->post_open(da, &(struct dsdn_da_post_options){.ns = NULL}, &post, NULL), 0);
}

static int set_up(void **state)
{
    (void)state;
    open_with((struct dsdn_primary_options){.poll_ms = 0});
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    post->ops->close(post);
    dsdn_da_close(da);
    return http_calls != NULL;
}

static void reopen_with(struct dsdn_primary_options options)
{
    assert_int_equal(tear_down(NULL), 0);
    open_with(options);
}

/* ---- reading ---- */

static int read_next(void)
{
    return dsdn_da_next(da, 0, &height, &answer, &error);
}

static struct dsdn_http_call *expect(const char *path)
{
    assert_int_not_equal(read_next(), 0);
    struct dsdn_http_call *call = http_next();
    assert_non_null(call);
    assert_true(call->request.get && strncmp(call->url, URL, strlen(URL)) == 0);
    assert_string_equal(call->url + strlen(URL), path);
    return call;
}

static int serve(const char *path, long status, const char *body)
{
    http_reply(expect(path), status, body);
    return read_next();
}

static int serve_status(unsigned latest)
{
    char body[100];
    (void)snprintf(body, sizeof body, "{'app_id':42,'blocks':{'latest':%u}}", latest);
    return serve("/v2/status", 200, body);
}

/* A hash is one byte and zeros.  The slot is 1,000. */
static int serve_header_as(unsigned block, unsigned number, unsigned hash, unsigned parent, unsigned app_id)
{
    char path[40], body[500];
    (void)snprintf(path, sizeof path, "/v2/blocks/%u/header", block);
    (void)snprintf(body, sizeof body,
                   "{'number':%u,'hash':'0x%02x" ZEROS "','parent_hash':'0x%02x" ZEROS "','extension':{'app_lookup':{'index':[{'appId':%u}]}},"
                   "'digest':{'logs':[{'PreRuntime':[[66,65,66,69],[1,0,0,0,0,232,3,0,0,0,0,0,0]]}]}}",
                   number, hash, parent, app_id);
    return serve(path, 200, body);
}

static int serve_header(unsigned block)
{
    return serve_header_as(block, block, block, block - 1, 41);
}

static void an_empty_block_takes_one_request_and_the_status_is_polled(void **state)
{
    (void)state;
    assert_int_equal(serve_status(12), DSDN_E_AGAIN);
    assert_int_equal(serve_header(10), 0);
    assert_true(answer == DSDN_DA_ABSENT && height.height == 10 && height.time_ms == 20000000 && height.hash[0] == 10);
    assert_int_equal(dsdn_da_head(da).height, 12);
    now_ms += 999;
    assert_int_equal(serve_header(11), 0);
    now_ms += 1;
    assert_int_equal(serve_status(12), DSDN_E_AGAIN);
    assert_int_equal(serve_header(12), 0);
    assert_int_equal(serve_status(12), DSDN_E_AGAIN);
    assert_true(answer == DSDN_DA_FUTURE && dsdn_da_wanted(da) == 13 && !dsdn_da_health(da).cannot_read);
    now_ms += 999;
    assert_true(read_next() == DSDN_E_AGAIN && !http_calls);
    now_ms += 1;
    assert_int_equal(expect("/v2/status")->request.timeout_ms, 30000);
}

static void retry_after_is_obeyed(void **state)
{
    struct dsdn_http_call *call = expect("/v2/status");
    (void)state;
    assert_int_equal(call->request.coding, DSDN_HTTP_PACKED);
    for (int round = 0; round < 2; round++) {
        http_reply(call, 429, "");
        call->answer.retry_after_s = 5;
        for (int second = 0; second < 5; second++, now_ms += 1001) assert_true(read_next() == DSDN_E_AGAIN && !http_calls);
        call = expect("/v2/status");
    }
}

static void a_wait_lasts_as_long_as_allowed_unless_a_request_fails(void **state)
{
    (void)state;
    serve_status(9);
    uint64_t start_ms = now_ms;
    assert_int_equal(dsdn_da_next(da, 1500, &height, &answer, &error), DSDN_E_AGAIN);
    assert_int_equal(now_ms - start_ms, 1500);
    http_fail(http_next(), DSDN_HTTP_CONNECT);
    assert_int_equal(dsdn_da_next(da, 500, &height, &answer, &error), DSDN_E_AGAIN);
    assert_int_equal(now_ms - start_ms, 1500);
}

static void a_failure_is_reported_until_the_next_success(void **state)
{
    static const struct {
        enum dsdn_http_end end;
        long status;
        const char *body;
        enum dsdn_da_answer answer;
        int code;
        const char *message;
    } rows[] = {
        {DSDN_HTTP_TIMEOUT, 0, "", DSDN_DA_TIMEOUT, DSDN_E_AGAIN, URL ": /v2/status: the request timed out"},
        {DSDN_HTTP_CONNECT, 0, "", DSDN_DA_UNAVAILABLE, DSDN_E_AGAIN, URL ": /v2/status: no connection"},
        {DSDN_HTTP_ANSWERED, 404, "", DSDN_DA_UNAVAILABLE, DSDN_E_AGAIN, URL ": /v2/status: HTTP status 404"},
        {DSDN_HTTP_ANSWERED, 200, "{}", DSDN_DA_MALFORMED, DSDN_E_MALFORMED, URL ": /v2/status: \"latest\" is missing"},
        {DSDN_HTTP_ANSWERED, 200, "{'blocks':{'latest':9}}", DSDN_DA_UNAUTHORISED, DSDN_E_INCOMPLETE, "does not serve application 42"},
    };
    (void)state;
    reopen_with((struct dsdn_primary_options){.poll_ms = 50, .timeout_ms = 700});
    for (size_t i = 0; i < COUNT(rows); i++, now_ms += 50) {
        struct dsdn_http_call *call = expect("/v2/status");
        assert_int_equal(call->request.timeout_ms, 700);
        http_reply(call, rows[i].status, rows[i].body);
        call->answer.end = rows[i].end;
        assert_int_equal(read_next(), rows[i].code);
        now_ms += 49;
        assert_true(read_next() == rows[i].code && answer == rows[i].answer && !http_calls);
        assert_contains(error.message, rows[i].message);
        struct dsdn_da_health health = dsdn_da_health(da);
        assert_true(health.cannot_read && health.cannot_post && !health.too_old && health.responses == i);
        now_ms += 1;
        serve_status(9);
        assert_false(dsdn_da_health(da).cannot_read);
    }
}

static void the_status_of_a_refused_block_says_whether_waiting_helps(void **state)
{
    static const struct {
        unsigned latest;
        long header_status, block_status;
        const char *body;
        enum dsdn_da_answer answer;
    } rows[] = {{10, 400, 200, "{'status':'verifying-data'}", DSDN_DA_FUTURE},
                {12, 404, 404, "", DSDN_DA_FUTURE},
                {13, 404, 404, "", DSDN_DA_UNAVAILABLE},
                {10, 400, 200, "{'status':'unavailable'}", DSDN_DA_PRUNED},
                {10, 400, 200, "{'status':'unavailable!'}", DSDN_DA_FUTURE},
                {10, 400, 200, "{'status':1}", DSDN_DA_MALFORMED},
                {10, 400, 400, "", DSDN_DA_UNAVAILABLE}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++, now_ms += 1000) {
        serve_status(rows[i].latest);
        serve("/v2/blocks/10/header", rows[i].header_status, "");
        assert_int_not_equal(serve("/v2/blocks/10", rows[i].block_status, rows[i].body), 0);
        assert_int_equal(answer, rows[i].answer);
        assert_int_equal(dsdn_da_health(da).too_old, answer == DSDN_DA_PRUNED);
    }
}

static void the_head_is_the_newest_block_that_can_be_read(void **state)
{
    (void)state;
    serve("/v2/status", 200, "{'app_id':42,'blocks':{'latest':15,'available':{'last':9}}}");
    assert_true(dsdn_da_head(da).height == 9 && answer == DSDN_DA_FUTURE && !http_calls);
    now_ms += 1000;
    serve_status(11);
    serve_header_as(10, 10, 10, 9, 42);
    serve("/v2/blocks/10/data?fields=data", 400, "");
    serve("/v2/blocks/10", 200, "{'status':'verifying-data'}");
    assert_int_equal(dsdn_da_head(da).height, 9);
    now_ms += 1000;
    serve("/v2/status", 200, "{'app_id':42,'blocks':{'latest':16,'available':{'last':9}}}"); /* it is stuck */
    serve("/v2/blocks/10/header", 404, "");
    serve("/v2/blocks/10", 404, "");
    assert_true(dsdn_da_head(da).height == 16 && dsdn_da_health(da).cannot_read);
    now_ms += 1000;
    serve_status(16);
    assert_int_equal(serve_header(10), 0);
    assert_int_equal(dsdn_da_head(da).height, 16);
}

static void a_block_that_was_just_processed_needs_no_full_node(void **state)
{
    (void)state;
    serve_status(10);
    serve("/v2/blocks/10/header", 404, "");
    serve("/v2/blocks/10", 200, "{'status':'incomplete'}");
    assert_int_equal(serve_header(10), 0);
}

static void the_full_node_is_that_of_the_light_client(void **state)
{
    (void)state;
    reopen_with((struct dsdn_primary_options){.without_tuning = true});
    serve_status(20);
    serve("/v2/blocks/10/header", 404, "");
    serve("/v2/blocks/10", 200, "{'status':'finished'}");
    assert_contains(error.message, "the light client names none");
    now_ms += 1000;
    serve("/v2/status", 200, "{'app_id':42,'blocks':{'latest':20},'network':'wss://node.example/ws/2.2.0-ab/39'}");
    serve("/v2/blocks/10/header", 404, "");
    serve("/v2/blocks/10", 200, "{'status':'finished'}");
    struct dsdn_http_call *call = http_next();
    assert_string_equal(call->url, "https://node.example/ws");
    http_reply(call, 200, "{'error':{'message':'too many requests'}}");
    assert_int_equal(read_next(), DSDN_E_AGAIN);
    assert_contains(error.message, "too many requests");
}

static void a_header_must_fit_the_trusted_one(void **state)
{
    static const struct {
        struct dsdn_origin trusted;
        unsigned number;
        bool fits;
    } rows[] = {{{9, 0, {9}}, 10, true},   {{9, 0, {1}}, 10, false}, {{10, 0, {10}}, 10, true},
                {{10, 0, {1}}, 10, false}, {{8, 0, {1}}, 10, true},  {{0, 0, {0}}, 11, false},
                {{0, 0, {0}}, 9, false}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        reopen_with((struct dsdn_primary_options){.trusted = rows[i].trusted});
        serve_status(20);
        assert_int_equal(serve_header_as(10, rows[i].number, 10, 9, 41), rows[i].fits ? 0 : DSDN_E_CHAIN);
        assert_int_equal(answer, rows[i].fits ? DSDN_DA_ABSENT : DSDN_DA_BAD_HEADER);
    }
}

static void the_pin_is_compared_once_before_anything_is_delivered(void **state)
{
    (void)state;
    reopen_with((struct dsdn_primary_options){.pin = {5, 0, {5}}});
    serve_status(20);
    assert_int_equal(serve_header_as(5, 5, 6, 4, 42), DSDN_E_CHAIN);
    now_ms += 1000;
    serve_status(20);
    assert_int_equal(serve_header_as(5, 5, 5, 4, 42), DSDN_E_CHAIN); /* still the reason of the last failure */
    assert_int_equal(serve_header(10), 0);
    assert_false(dsdn_da_health(da).cannot_read);
    assert_int_equal(serve_header(11), 0);
}

static void a_new_trusted_header_replaces_what_was_read(void **state)
{
    (void)state;
    serve_status(20);
    serve_header(10);
    assert_int_equal(serve_header_as(11, 11, 11, 1, 41), DSDN_E_CHAIN);
    assert_int_equal(dsdn_da_seek(da, 0, NULL, NULL), DSDN_E_USAGE);
    assert_int_equal(dsdn_da_seek(da, 11, &(struct dsdn_origin){10, 0, {1}}, NULL), 0);
    assert_true(!dsdn_da_head(da).height && !dsdn_da_health(da).cannot_read);
    serve_status(20);
    assert_int_equal(serve_header_as(11, 11, 11, 1, 41), 0);
    expect("/v2/blocks/12/header");
    assert_int_equal(dsdn_da_seek(da, 15, NULL, NULL), 0);
    assert_null(http_calls);
    assert_int_equal(serve_header(15), 0);
}

static void requests_are_counted_by_route(void **state)
{
    struct dsdn_da_counter counter;
    struct dsdn_text t;
    (void)state;
    serve_status(20);
    serve_header_as(10, 10, 10, 9, 42);
    assert_int_equal(http_calls->request.answer_max, 64 << 20);
    serve("/v2/blocks/10/data?fields=data", 500, "");
    assert_true(dsdn_da_counter(da, 3, &counter) && counter.microseconds == HTTP_TOOK_US);
    assert_true(dsdn_da_counter(da, 4, &counter) && !dsdn_da_counter(da, 5, &counter));
    dsdn_text_init(&t, 1000, 0);
    dsdn_da_write(da, &t);
    assert_string_equal(t.bytes, json_of("{'url':'" URL "','app_id':42,'operations':{'/v2/status':{'calls':1,'failures':0},"
                                         "'/v2/blocks/N':{'calls':0,'failures':0},'/v2/blocks/N/header':{'calls':1,'failures':0},"
                                         "'/v2/blocks/N/data':{'calls':1,'failures':1},'/v2/submit':{'calls':0,'failures':0}}}"));
    dsdn_text_free(&t);
}

static void the_url_and_the_application_have_limits(void **state)
{
    char url[513] = URL "/";
    struct dsdn_primary_options options = {.url = url, .chain_id = "avail-4294967295", .from = 1};
    struct dsdn_da *other;
    (void)state;
    memset(url + strlen(url), 'k', 511 - strlen(url));
    assert_int_equal(dsdn_primary_open(&options, &other, NULL), 0);
    assert_string_equal(other->name, URL "/...");
    dsdn_da_close(other);
    url[511] = 'k';
    assert_int_equal(dsdn_primary_open(&options, &other, NULL), DSDN_E_USAGE);
    options.url = "ftp://127.0.0.1";
    assert_int_equal(dsdn_primary_open(&options, &other, NULL), DSDN_E_USAGE);
    assert_true(dsdn_avail_chain("avail-") && !dsdn_avail_chain("avail") && !dsdn_avail_chain(NULL));
    assert_true(dsdn_avail_genesis(&(struct dsdn_genesis){.event.da_chain_id = VIEW("avail-1")}));
    assert_false(dsdn_avail_genesis(&(struct dsdn_genesis){.event.da_chain_id = VIEW("mocha-4")}));
}

/* ---- posting ---- */

static int prepare(size_t len, uint32_t cnt)
{
    struct dsdn_view blobs[65];
    uint8_t ids[65][32];
    for (uint32_t i = 0; i < cnt; i++) blobs[i] = (struct dsdn_view){filler, len};
    return post->ops->prepare(post, blobs, cnt, ids, NULL);
}

static struct dsdn_http_call *send_blob(size_t len)
{
    assert_int_equal(prepare(len, 1), 0);
    assert_int_equal(post->ops->send(post, NULL), 0);
    return http_next();
}

static bool has_ended(struct dsdn_da_result *result)
{
    assert_int_equal(post->ops->run(post, 0, NULL), 0);
    return post->ops->result(post, result);
}

static char first_part[300]; /* the data of a block that has it */

static void include_first_part_in_block_7(struct dsdn_http_call *call)
{
    struct dsdn_da_result result;
    (void)snprintf(first_part, sizeof first_part, "{'data_transactions':[%.*s]}", (int)call->request.body.len,
                   (const char *)call->request.body.bytes);
    http_reply(call, 200, "{'block_number':7}");
    assert_false(has_ended(&result));
}

/* Returns whether the submission has ended. */
static bool serve_search(unsigned block, long status, const char *body, struct dsdn_da_result *result)
{
    char url[80];
    (void)snprintf(url, sizeof url, URL "/v2/blocks/%u/data?fields=data", block);
    assert_false(has_ended(result));
    struct dsdn_http_call *call = http_next();
    assert_string_equal(call->url, url);
    http_reply(call, status, body);
    return has_ended(result);
}

static void a_part_that_is_not_finalized_ends_the_submission(void **state)
{
    static const unsigned searched[] = {7, 4, 5, 6, 8, 9, 10, 11, 12, 13, 14, 15};
    struct dsdn_da_result result;
    (void)state;
    include_first_part_in_block_7(send_blob(AVAIL_PAYLOAD_MAX));
    for (size_t i = 0; i < COUNT(searched); i++)
        assert_int_equal(serve_search(searched[i], 200, "{'data_transactions':[]}", &result), i + 1 == COUNT(searched));
    assert_true(result.meaning.outcome == DSDN_OUTCOME_LATER && !http_calls);
    assert_contains(result.meaning.advice, "restart");

    include_first_part_in_block_7(send_blob(AVAIL_PAYLOAD_MAX));
    now_ms += 299999;
    assert_false(serve_search(7, 404, "", &result));
    assert_true(!has_ended(&result) && !http_calls);
    now_ms += 1000;
    assert_true(serve_search(7, 404, "", &result) && result.meaning.outcome == DSDN_OUTCOME_LATER);

    include_first_part_in_block_7(send_blob(AVAIL_PAYLOAD_MAX));
    post->ops->cancel(post);
    assert_true(!has_ended(&result) && !http_calls);
}

static void a_submission_ends_with_the_block_of_its_last_part(void **state)
{
    struct dsdn_da_result result;
    (void)state;
    struct dsdn_http_call *call = send_blob(AVAIL_PAYLOAD_MAX);
    assert_string_equal(call->url, URL "/v2/submit");
    assert_true(call->request.once && !call->request.get && call->request.timeout_ms == 180000);
    include_first_part_in_block_7(call);
    assert_false(serve_search(7, 200, first_part, &result));
    http_reply(http_next(), 200, "{'block_number':9}");
    assert_true(has_ended(&result) && result.meaning.outcome == DSDN_OUTCOME_INCLUDED && result.height == 9);
    assert_false(has_ended(&result));

    assert_int_equal(post->ops->send(post, NULL), 0); /* again from the first part */
    http_reply(http_next(), 200, "{'block_number':11}");
    assert_false(has_ended(&result));
}

static void only_a_last_part_that_was_sent_may_land(void **state)
{
    static const struct {
        enum dsdn_http_end end;
        long status;
        const char *body;
        enum dsdn_submit_outcome last, earlier;
    } rows[] = {{DSDN_HTTP_RESOLVE, 0, "", DSDN_OUTCOME_LATER, DSDN_OUTCOME_LATER},
                {DSDN_HTTP_CONNECT, 0, "", DSDN_OUTCOME_LATER, DSDN_OUTCOME_LATER},
                {DSDN_HTTP_TLS, 0, "", DSDN_OUTCOME_LATER, DSDN_OUTCOME_LATER},
                {DSDN_HTTP_TIMEOUT, 0, "", DSDN_OUTCOME_UNKNOWN, DSDN_OUTCOME_LATER},
                {DSDN_HTTP_DROPPED, 200, "{'block_number':7}", DSDN_OUTCOME_UNKNOWN, DSDN_OUTCOME_LATER},
                {DSDN_HTTP_ANSWERED, 404, "", DSDN_OUTCOME_REFUSED, DSDN_OUTCOME_REFUSED},
                {DSDN_HTTP_ANSWERED, 500, "{'block_number':7}", DSDN_OUTCOME_UNKNOWN, DSDN_OUTCOME_LATER},
                {DSDN_HTTP_ANSWERED, 200, "{'block_number':0}", DSDN_OUTCOME_UNKNOWN, DSDN_OUTCOME_LATER},
                {DSDN_HTTP_ANSWERED, 200, "{'block_number':4294967296}", DSDN_OUTCOME_UNKNOWN, DSDN_OUTCOME_LATER}};
    struct dsdn_da_result result;
    (void)state;
    for (size_t i = 0; i < 2 * COUNT(rows); i++) {
        struct dsdn_http_call *call = send_blob(i % 2 ? AVAIL_PAYLOAD_MAX : 1);
        http_reply(call, rows[i / 2].status, rows[i / 2].body);
        call->answer.end = rows[i / 2].end;
        assert_true(has_ended(&result) && result.error.code && !http_calls);
        assert_int_equal(result.meaning.outcome, i % 2 ? rows[i / 2].earlier : rows[i / 2].last);
    }
}

static void a_submission_has_1_to_64_blobs_and_7_mib(void **state)
{
    struct dsdn_da_post *priced;
    (void)state;
    assert_int_equal(prepare(1, 64), 0);
    assert_int_equal(prepare(1, 65), DSDN_E_USAGE);
    assert_int_equal(post->ops->send(post, NULL), DSDN_E_USAGE);
    assert_int_equal(prepare(0, 1), DSDN_E_USAGE);
    assert_int_equal(prepare((7 << 20) + 252, 1), 0);
    assert_int_equal(prepare((7 << 20) + 253, 1), DSDN_E_USAGE);
    assert_int_equal(da->ops->post_open(da, &(struct dsdn_da_post_options){.gas_price = 1}, &priced, NULL), DSDN_E_USAGE);
}

static void the_head_is_requested_once_at_a_time(void **state)
{
    uint64_t head = 1;
    (void)state;
    assert_true(!post->ops->ask_head(post, NULL) && !post->ops->head(post, &head));
    struct dsdn_http_call *call = http_next();
    assert_true(!post->ops->ask_head(post, NULL) && !http_next());
    http_reply(call, 500, "{'blocks':{'latest':9}}");
    assert_true(post->ops->head(post, &head) && head == 0 && !post->ops->head(post, &head));
    assert_int_equal(post->ops->ask_head(post, NULL), 0);
    http_reply(http_next(), 200, "{'blocks':{'latest':9}}");
    assert_true(post->ops->head(post, &head) && head == 9);
    for (int dropped = 0; dropped < 2; dropped++) {
        assert_int_equal(post->ops->ask_head(post, NULL), 0);
        http_reply(call = http_next(), 200, dropped ? "{'blocks':{'latest':9}}" : "{}");
        if (dropped) call->answer.end = DSDN_HTTP_DROPPED;
        assert_true(post->ops->head(post, &head) && head == 0);
    }
}

/* ---- responses ---- */

static void a_header_needs_each_of_its_fields(void **state)
{
    static const char valid[] = "{'number':4294967295,'hash':'0xaa" ZEROS "','parent_hash':'0xbb" ZEROS "',"
                                "'extension':{'app_lookup':{'index':[{'appId':42},{'appId':43}]}},"
                                "'digest':{'logs':[{'PreRuntime':[[66,65,66,69],[3,0,0,0,0,1,0,0,0,0,0,0,0]]},{'Seal':[]}]}}";
    static const char *const changes[][2] = {{"4294967295", "4294967296"},
                                             {"0xaa", "00aa"},
                                             {"0xaa", "0xaaa"},
                                             {"0xbb", "0xbg"},
                                             {"'index'", "'other'"},
                                             {"'appId':43", "'id':43"},
                                             {"66,69", "66,70"},
                                             {"[3,0", "[4,0"},
                                             {"[3,0", "[0,0"},
                                             {"[3,0", "[3,256"},
                                             {"1,0,0,0,0,0,0,0]", "1]"},
                                             {"1,0,0,0,0,0,0,0]", "0,0,0,0,0,0,2,0]"},
                                             {"[66,65,66,69]", "'BABE'"},
                                             {"'hash':", "'hash':1,'x':"},
                                             {"69],[3", "69,3"}};
    struct avail_header header;
    (void)state;
    assert_int_equal(avail_read_header(JSON(valid), 42, &header, NULL), 0);
    assert_true(header.has_data && header.hash[0] == 0xaa && header.parent[0] == 0xbb && header.time_ms == 20000);
    for (size_t i = 0; i < COUNT(changes); i++) {
        char text[sizeof valid + 20];
        const char *at = strstr(valid, changes[i][0]);
        (void)snprintf(text, sizeof text, "%.*s%s%s", (int)(at - valid), valid, changes[i][1], at + strlen(changes[i][0]));
        if (avail_read_header(JSON(text), 42, &header, NULL) != DSDN_E_MALFORMED) fail_msg("%s", changes[i][1]);
    }
}

static void other_malformed_responses_are_refused(void **state)
{
    struct avail_status status;
    struct dsdn_buffer list = {NULL, 0, 0};
    (void)state;
    assert_int_equal(avail_read_status(JSON("{'app_id':null,'blocks':{'latest':4294967295}}"), &status, NULL), 0);
    assert_int_equal(avail_read_status(JSON("{'app_id':-1,'blocks':{'latest':1}}"), &status, NULL), DSDN_E_MALFORMED);
    assert_int_equal(avail_read_status(JSON("{'app_id':1,'blocks':{'latest':4294967296}}"), &status, NULL), DSDN_E_MALFORMED);
    assert_int_equal(avail_read_data(JSON("{'data_transactions':[{'data':'!'}]}"), &list, NULL), DSDN_E_MALFORMED);
    assert_int_equal(avail_read_data(JSON("{'data_transactions':[5]}"), &list, NULL), DSDN_E_MALFORMED);
    dsdn_buffer_free(&list);
}

/* ---- parts ---- */

static void parts_have_the_documented_bytes(void **state)
{
    struct dsdn_buffer list = {NULL, 0, 0}, part = list;
    uint8_t first_hash[32];
    size_t offset = 0;
    (void)state;
    assert_int_equal(avail_list_add(&list, (struct dsdn_view){filler, 524288 - 77}, NULL), 0);
    assert_int_equal(avail_part_next(ns, &list, &offset, 99, &part, NULL), 0);
    assert_true(part.len == 77 + 4 && offset == 4 && dsdn_load32(part.bytes + 77) == 524288 - 77);
    assert_memory_equal(part.bytes, "DSAV", 4);
    assert_memory_equal(part.bytes + 4, ns, 29);
    assert_memory_equal(part.bytes + 37, filler, 40);
    dsdn_sha256(part.bytes, part.len, first_hash);
    assert_int_equal(avail_part_next(ns, &list, &offset, 99, &part, NULL), 0);
    assert_true(part.len == 524288 && offset == list.len);
    assert_true(dsdn_load32(part.bytes + 33) == list.len && dsdn_load32(part.bytes + 37) == 4 && dsdn_load32(part.bytes + 41) == 99);
    assert_memory_equal(part.bytes + 45, first_hash, 32);
    dsdn_buffer_free(&list);
    dsdn_buffer_free(&part);
}

/* Adds a transaction whose list has cnt items of len bytes, and then `extra` bytes. */
static void add_submission(struct dsdn_buffer *block, uint32_t cnt, size_t len, size_t extra)
{
    struct dsdn_buffer list = {NULL, 0, 0}, part = list;
    size_t offset = 0;
    for (uint32_t i = 0; i < cnt; i++) assert_int_equal(avail_list_add(&list, (struct dsdn_view){filler, len}, NULL), 0);
    assert_int_equal(dsdn_buffer_add(&list, filler, extra, NULL), 0);
    assert_int_equal(avail_part_next(ns, &list, &offset, 0, &part, NULL), 0);
    assert_int_equal(avail_list_add(block, (struct dsdn_view){part.bytes, part.len}, NULL), 0);
    dsdn_buffer_free(&list);
    dsdn_buffer_free(&part);
}

static void invalid_lists_do_not_hide_the_others(void **state)
{
    struct dsdn_buffer block = {NULL, 0, 0};
    struct avail_assembly assembly = {.ns[28] = 9};
    uint8_t hash[32];
    (void)state;
    add_submission(&block, 64, 1, 0);
    add_submission(&block, 65, 2, 0);
    add_submission(&block, 1, 0, 0);
    add_submission(&block, 1, 3, 1);
    assert_int_equal(avail_list_add(&block, VIEW("DSAV"), NULL), 0);
    add_submission(&block, 1, 5, 0);
    for (int again = 0; again < 2; again++) {
        assert_int_equal(avail_assembly_begin(&assembly, 10, (struct dsdn_view){block.bytes, block.len}, NULL), 0);
        assert_true(!assembly.needs && assembly.blob_cnt == 65 && assembly.blobs[64].len == 5 && assembly.blobs[64].index == 64);
    }
    dsdn_sha256(filler, 5, hash);
    assert_memory_equal(assembly.blobs[64].commitment, hash, 32);
    avail_assembly_free(&assembly);
    dsdn_buffer_free(&block);
}

static void a_list_above_the_limit_makes_nobody_fetch_anything(void **state)
{
    struct dsdn_buffer block = {NULL, 0, 0}, part = block;
    struct avail_assembly assembly = {.ns[28] = 9};
    (void)state;
    for (size_t excess = 0; excess < 2; excess++, block.len = 0) {
        const struct dsdn_buffer list = {malloc(sizeof filler + 1), sizeof filler + excess, 0};
        size_t offset = list.len - AVAIL_PAYLOAD_MAX;
        memset(list.bytes + offset, 0, AVAIL_PAYLOAD_MAX);
        assert_int_equal(dsdn_buffer_add(&part, filler, 1, NULL), 0);
        assert_int_equal(avail_part_next(ns, &list, &offset, 7, &part, NULL), 0);
        assert_int_equal(avail_list_add(&block, (struct dsdn_view){part.bytes, part.len}, NULL), 0);
        assert_int_equal(avail_assembly_begin(&assembly, 10, (struct dsdn_view){block.bytes, block.len}, NULL), 0);
        assert_int_equal(assembly.needs, excess ? 0 : 7);
        free(list.bytes);
    }
    avail_assembly_free(&assembly);
    dsdn_buffer_free(&block);
    dsdn_buffer_free(&part);
}

static void a_post_may_use_another_namespace(void **state)
{
    (void)state;
    uint8_t other[DSDN_NAMESPACE_LEN];
    post->ops->close(post);
    assert_int_equal(
        da->ops->post_open(da, &(struct dsdn_da_post_options){.ns = memset(other, 0xff, sizeof other)}, &post,
                           NULL),
        0);
    const struct dsdn_view body = send_blob(1)->request.body;
    assert_non_null(memmem(body.bytes, body.len, "////////", 8));
}

static void a_status_is_compared_in_full(void **state)
{
    (void)state;
    static const char *const texts[] = {"{'status':'unavailable'}", "{'status':'unavailabl'}",
                                        "{'status':'unavailablx'}"};
    for (size_t i = 0; i < COUNT(texts); i++) {
        enum avail_block_state block = AVAIL_BLOCK_PENDING;
        (void)avail_read_block(JSON(texts[i]), &block, NULL);
        assert_int_equal(block, i ? AVAIL_BLOCK_PENDING : AVAIL_BLOCK_UNAVAILABLE);
    }
}

static void a_part_may_not_exceed_its_limit_or_its_list(void **state)
{
    (void)state;
    static uint8_t block[4 + AVAIL_PART_MAX + 1] = "....DSAV";
    static const uint32_t cases[][3] = {
        /* bytes of the part, bytes that its blob lacks, blobs */ {AVAIL_PART_MAX, 0, 1},
        {AVAIL_PART_MAX + 1, 0, 0},
        {200, 1, 0}};
    struct avail_assembly assembly = {.block = 0};
    for (size_t i = 0; i < COUNT(cases); i++) {
        dsdn_store32(block, cases[i][0]);
        dsdn_store32(block + 4 + 33, cases[i][0] - AVAIL_PART_HEADER);
        dsdn_store32(block + 4 + AVAIL_PART_HEADER, cases[i][0] - AVAIL_PART_HEADER - 4 + cases[i][1]);
        assert_int_equal(
            avail_assembly_begin(&assembly, 10, (struct dsdn_view){block, 4 + cases[i][0]}, NULL), 0);
        assert_int_equal(assembly.blob_cnt, cases[i][2]);
    }
    avail_assembly_free(&assembly);
}

static void a_pin_beyond_the_latest_block_is_a_failure(void **state)
{
    (void)state;
    reopen_with((struct dsdn_primary_options){.pin = {21, 0, {21}}});
    serve_status(20);
    serve("/v2/blocks/21/header", 404, "");
    serve("/v2/blocks/21", 404, "");
    assert_int_equal(answer, DSDN_DA_UNAVAILABLE);
}

static void a_post_may_have_its_own_timeout(void **state)
{
    (void)state;
    post->ops->close(post);
    assert_int_equal(da->ops->post_open(da, &(struct dsdn_da_post_options){.timeout_ms = 77}, &post, NULL),
                     0);
    assert_int_equal(send_blob(1)->request.timeout_ms, 77);
}

static void all_parts_must_name_the_same_total(void **state)
{
    (void)state;
    struct dsdn_buffer list = {NULL, 0, 0}, part = list, first = list, last = list;
    struct avail_assembly assembly = {.ns[28] = 9};
    assert_int_equal(avail_list_add(&list, (struct dsdn_view){filler, AVAIL_PAYLOAD_MAX}, NULL), 0);
    for (size_t total = list.len - 1; total <= list.len + 1; total++, first.len = last.len = 0) {
        size_t offset = 0;
        assert_int_equal(avail_part_next(ns, &list, &offset, 0, &part, NULL), 0);
        dsdn_store32(part.bytes + 33, (uint32_t)total);
        assert_int_equal(avail_list_add(&first, (struct dsdn_view){part.bytes, part.len}, NULL), 0);
        assert_int_equal(avail_part_next(ns, &list, &offset, 9, &part, NULL), 0);
        assert_int_equal(avail_list_add(&last, (struct dsdn_view){part.bytes, part.len}, NULL), 0);
        assert_int_equal(avail_assembly_begin(&assembly, 10, (struct dsdn_view){last.bytes, last.len}, NULL),
                         0);
        assert_int_equal(avail_assembly_give(&assembly, (struct dsdn_view){first.bytes, first.len}, NULL), 0);
        assert_int_equal(assembly.blob_cnt, total == list.len);
    }
    avail_assembly_free(&assembly);
    dsdn_buffer_free(&list);
    dsdn_buffer_free(&part);
    dsdn_buffer_free(&first);
    dsdn_buffer_free(&last);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_empty_block_takes_one_request_and_the_status_is_polled),
        TEST(retry_after_is_obeyed),
        TEST(a_wait_lasts_as_long_as_allowed_unless_a_request_fails),
        TEST(a_failure_is_reported_until_the_next_success),
        TEST(the_status_of_a_refused_block_says_whether_waiting_helps),
        TEST(the_head_is_the_newest_block_that_can_be_read),
        TEST(a_block_that_was_just_processed_needs_no_full_node),
        TEST(the_full_node_is_that_of_the_light_client),
        TEST(a_part_that_is_not_finalized_ends_the_submission),
        TEST(a_header_must_fit_the_trusted_one),
        TEST(the_pin_is_compared_once_before_anything_is_delivered),
        TEST(a_new_trusted_header_replaces_what_was_read),
        TEST(requests_are_counted_by_route),
        TEST(the_url_and_the_application_have_limits),
        TEST(a_submission_ends_with_the_block_of_its_last_part),
        TEST(only_a_last_part_that_was_sent_may_land),
        TEST(a_submission_has_1_to_64_blobs_and_7_mib),
        TEST(the_head_is_requested_once_at_a_time),
        TEST(a_header_needs_each_of_its_fields),
        TEST(other_malformed_responses_are_refused),
        TEST(parts_have_the_documented_bytes),
        TEST(invalid_lists_do_not_hide_the_others),
        TEST(a_list_above_the_limit_makes_nobody_fetch_anything),
        TEST(a_post_may_use_another_namespace),
        TEST(a_status_is_compared_in_full),
        TEST(a_part_may_not_exceed_its_limit_or_its_list),
        TEST(a_pin_beyond_the_latest_block_is_a_failure),
        TEST(a_post_may_have_its_own_timeout),
        TEST(all_parts_must_name_the_same_total),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
