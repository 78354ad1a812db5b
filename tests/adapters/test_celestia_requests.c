/* link: --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_http_start --wrap=dsdn_http_run
 * --wrap=dsdn_http_done
 * --wrap=dsdn_http_silent_ms --wrap=dsdn_http_end_call --wrap=dsdn_chain_release
 * --wrap=dsdn_rpc_silent_ms --wrap=head_socket_new --wrap=head_socket_run --wrap=head_socket_free */
/* The Celestia reader, request by request and under an exact clock.  A devnet in this process answers for the
 * nodes a and b and the cross-check node w. */
#include "adapters/celestia/reader_private.h"
#include "adapters/celestia/verify/step.h"
#include "adapters/celestia/submit.h"
#include "tests/support/devnet_rpc.h"
#include "tests/support/http_script.h"
#include "tests/support/scratch.h"

#define FAILS(text) "'error':{'code':1,'message':'" text "'}"
#define HEADER      "header.GetByHeight"
#define RANGE       "header.GetRangeByHeight"
#define DATA        "share.GetNamespaceData"

/* It applies to requests whose "NODE METHOD[PARAMETERS]" contains `request`.  They get the response, or the
 * header of that height, or nothing. */
struct rule {
    const char *request, *response;
    int height;
};

static const struct dsdn_endpoint_options nodes[] = {
    {.url = "http://a.test", .without_token = true, .without_tuning = true, .retry_cnt = UINT32_MAX},
    {.url = "http://b.test", .without_token = true, .without_tuning = true, .retry_cnt = UINT32_MAX},
    {.url = "http://w.test", .without_token = true, .without_tuning = true, .retry_cnt = UINT32_MAX}};

static struct rule rules[3];
static int head_padding;
static const char *refused; /* these requests get the status, with this Retry-After */
static long refusal_status;
static uint32_t retry_after_s;
static uint64_t released, silent_ms;
static bool head_announced;
static char asked[1 << 15];
static struct dsdn_reader *reader;
static struct dsdn_da *da;
static struct dsdn_da_height height;
static struct dsdn_error error;

__typeof__(clock_time) __wrap_clock_time;
uint64_t __wrap_clock_time(void)
{
    return UINT64_C(1700001000000);
}

__typeof__(dsdn_chain_release) __wrap_dsdn_chain_release;
int __wrap_dsdn_chain_release(struct dsdn_chain *chain, uint64_t below, struct dsdn_error *why)
{
    (void)chain, (void)why;
    released = below;
    return DSDN_OK;
}

__typeof__(dsdn_rpc_silent_ms) __wrap_dsdn_rpc_silent_ms;
uint64_t __wrap_dsdn_rpc_silent_ms(const struct dsdn_rpc_call *call)
{
    return dsdn_rpc_done(call) ? 0 : silent_ms;
}

__typeof__(head_socket_new) __wrap_head_socket_new;
int __wrap_head_socket_new(const struct dsdn_endpoint *endpoint, struct head_socket **s,
                           struct dsdn_error *why)
{
    (void)endpoint, (void)why;
    *s = (void *)&head_announced;
    return DSDN_OK;
}

__typeof__(head_socket_run) __wrap_head_socket_run;
bool __wrap_head_socket_run(struct head_socket *s, uint64_t at_ms)
{
    const bool heard = head_announced;
    (void)s, (void)at_ms;
    head_announced = false;
    return heard;
}

__typeof__(head_socket_free) __wrap_head_socket_free;
void __wrap_head_socket_free(struct head_socket *s)
{
    (void)s;
}

/* The spaces go inside the result. */
static void reply_padded(struct dsdn_http_call *call, const struct dsdn_devnet_answer *answer, int spaces)
{
    const char *body = answer->body.bytes, *rest = spaces ? strchr(body + 1, '{') + 1 : body;
    char *padded;
    int len = asprintf(&padded, "%.*s%*s%s", (int)(rest - body), body, spaces, "", rest);
    assert_true(len > 0);
    http_reply_bytes(call, answer->status, padded, (size_t)len);
    free(padded);
}

static void serve(struct dsdn_http_call *call)
{
    struct dsdn_view request = call->request.body;
    struct dsdn_devnet_answer *answer;
    char name[100], text[400], method[40] = "", params[16] = "", id[16] = "";
    const struct rule *rule = NULL;
    (void)snprintf(text, sizeof text, "%.*s", (int)request.len, (const char *)request.bytes);
    assert_int_equal(sscanf(text,
                            "{\"jsonrpc\":\"2.0\",\"id\":%15[^,],\"method\":\"%39[^\"]\",\"params\":%15[^}]",
                            id, method, params),
                     3);
    (void)snprintf(name, sizeof name, "%c %s%s;", call->url[7], method, params);
    if (!call->taken) strncat(asked, name, sizeof asked - strlen(asked) - 1);
    call->taken = true;
    if (refused && strstr(name, refused)) {
        http_reply(call, refusal_status, "");
        call->answer.retry_after_s = retry_after_s;
        return;
    }
    for (size_t i = COUNT(rules); i--;)
        if (rules[i].request && strstr(name, rules[i].request)) rule = &rules[i];
    if (rule && rule->response) {
        (void)snprintf(text, sizeof text, "{'jsonrpc':'2.0','id':%s,%s}", id, rule->response);
        http_reply(call, 200, text);
    }
    if (rule && !rule->height) return;
    if (rule) {
        request.len = (size_t)snprintf(text, sizeof text,
                                       "{'jsonrpc':'2.0','id':%s,'method':'" HEADER "','params':[%d]}", id,
                                       rule->height);
        request.bytes = (const uint8_t *)json_of(text);
    }
    struct dsdn_devnet_call *served =
        dsdn_devnet_call_new(node, DSDN_DEVNET_ALL, false, request.bytes, request.len);
    if (dsdn_devnet_call_step(served, &answer))
        reply_padded(call, answer, strstr(name, "Head[") ? head_padding : 0);
    dsdn_devnet_call_free(served);
}

/* Goes on as far as it can without time passing. */
static enum dsdn_da_answer read_next(void)
{
    enum dsdn_da_answer answer = DSDN_DA_FUTURE;
    for (int i = 0; i < 20 && answer == DSDN_DA_FUTURE; i++) {
        for (struct dsdn_http_call *call = http_calls; call; call = call->next)
            if (!call->done) serve(call);
        if (reader) assert_int_equal(dsdn_rpc_run(reader->rpc, 0, NULL), 0);
        (void)(da ? dsdn_da_next(da, 1, &height, &answer, &error)
                  : dsdn_reader_next(reader, 0, &height, &answer, &error));
    }
    return answer;
}

static void read_to(uint64_t last)
{
    do
        if (read_next() != DSDN_DA_ABSENT) fail_msg("%s", error.message);
    while (height.height < last);
}

static uint32_t count(const char *request)
{
    uint32_t cnt = 0;
    for (const char *at = asked; (at = strstr(at, request)); at++) cnt++;
    return cnt;
}

static const uint8_t *hash_at(uint64_t at)
{
    return dsdn_devnet_chain_block(node->chain, at)->hash;
}

static int close_all(void **state)
{
    (void)state;
    dsdn_reader_free(reader);
    dsdn_da_close(da);
    reader = NULL;
    da = NULL;
    *asked = 0;
    head_padding = 0;
    refused = NULL;
    retry_after_s = 1000;
    silent_ms = 0;
    memset(rules, 0, sizeof rules);
    (void)dsdn_devnet_faults_clear(&node->faults, 0);
    return http_calls != NULL;
}

/* Height 41, the last, has a blob in two rows. */
static int make_chain(void **state)
{
    (void)state;
    start(0);
    produce(40);
    submit("AAAA", 2);
    return 0;
}

static void open_with(struct dsdn_reader_options o)
{
    assert_int_equal(close_all(NULL), 0);
    o.endpoints = nodes;
    o.witnesses = nodes + 2;
    if (!o.endpoint_cnt) o.endpoint_cnt = 1;
    if (!o.ahead) o.ahead = 32;
    if (o.pin_height) memcpy(o.pin_hash, hash_at(o.pin_height), 32);
    memcpy(o.ns, ns, sizeof ns);
    assert_int_equal(dsdn_reader_new(&o, &reader, NULL), 0);
}

#define OPEN(...) open_with((struct dsdn_reader_options){__VA_ARGS__})

static void a_reader_beside_peers_asks_for_the_wanted_height_before_it_descends(void **state)
{
    (void)state;
    for (int is_pruned = 0; is_pruned < 2; is_pruned++) {
        OPEN(.from = 2, .pin_height = 40, .own_steps = true);
        rules[0] = (struct rule){.request = HEADER "[2]"};
        assert_int_equal(read_next(), DSDN_DA_FUTURE);
        assert_false(dsdn_reader_has_wanted(reader) || reader->descending || count(HEADER "[39]"));
        rules[0] = (struct rule){is_pruned ? HEADER "[2]" : NULL, FAILS("requested header (2) is below Tail (9)"), 0};
        assert_int_equal(read_next(), is_pruned ? DSDN_DA_PRUNED : DSDN_DA_ABSENT);
        assert_int_equal(dsdn_reader_has_wanted(reader), !is_pruned);
    }
}

static void a_pause_for_the_rate_limit_is_bounded_and_no_timeout(void **state)
{
    static const long statuses[] = {429, 503};
    (void)state;
    for (size_t i = 0; i < COUNT(statuses); i++) {
        OPEN(.from = 41, .to = 41);
        refused = DATA;
        refusal_status = statuses[i];
        assert_int_equal(read_next(), DSDN_DA_FUTURE);
        uint64_t progress = dsdn_reader_progress(reader);
        refused = NULL;
        for (int second = 1; second < 60; second++) {
            now_ms += 1000;
            assert_int_equal(read_next(), DSDN_DA_FUTURE);
        }
        assert_int_equal(count(DATA), 1);
        assert_int_equal(dsdn_reader_progress(reader), progress);
        now_ms += 1000;
        assert_int_equal(read_next(), DSDN_DA_PRESENT);
        assert_true(dsdn_reader_progress(reader) > progress);
    }
}

static void a_node_that_refuses_everything_is_unavailable_and_not_asked_for_rows(void **state)
{
    (void)state;
    OPEN(.from = 41, .to = 41);
    refused = "share.";
    refusal_status = 429;
    for (int second = 0; second < 180; second++, now_ms += 1000) {
        /* Until the second refusal, it may be an ordinary pause. */
        assert_int_equal(read_next(), second < 60 ? DSDN_DA_FUTURE : DSDN_DA_UNAVAILABLE);
        if (second >= 60) assert_contains(error.message, "429");
    }
    assert_int_equal(count(DATA), 3);
    refused = NULL;
    assert_int_equal(read_next(), DSDN_DA_PRESENT);
    assert_int_equal(count("share.GetRow"), 0);
}

static bool is_present_within(int seconds)
{
    for (; seconds; seconds--, now_ms += 1000) {
        enum dsdn_da_answer answer = read_next();
        if (answer == DSDN_DA_PRESENT) return true;
        assert_int_equal(error.code, DSDN_E_AGAIN);
    }
    return false;
}

static void rows_replace_a_failing_method_but_not_a_failing_proxy(void **state)
{
    static const long statuses[] = {408, 500, 503, 524};
    (void)state;
    for (size_t i = 0; i < 2 * COUNT(statuses); i++) {
        OPEN(.from = 41, .to = 41);
        refused = DATA;
        refusal_status = statuses[i / 2];
        retry_after_s = 0;
        assert_int_equal(read_next(), DSDN_DA_UNAVAILABLE);
        if (i % 2) {
            refused = "a ";
            assert_false(is_present_within(20));
            refused = NULL;
        }
        assert_true(is_present_within(10));
        assert_int_equal(count("share.GetRow"), i % 2 ? 0 : 2);
    }
}

static void rows_get_a_second_round_too(void **state)
{
    (void)state;
    OPEN(.from = 41, .to = 41);
    refused = "share.";
    refusal_status = 503;
    retry_after_s = 0;
    for (int second = 0; second < 60 && !count("share.GetRow"); second++) assert_false(is_present_within(1));
    *asked = 0;
    refused = NULL;
    assert_true(is_present_within(10) && !count(DATA));
}

static void a_limit_in_a_json_rpc_error_leads_to_no_rows(void **state)
{
    (void)state;
    static const char *const refusals[] = {"'error':{'code':-32005,'message':'no'}", "'error':'too many requests'",
                                           "'error':{'code':-32600,'message':'rate limit exceeded'}"};
    for (size_t i = 0; i < COUNT(refusals); i++) {
        OPEN(.from = 41, .to = 41);
        rules[0] = (struct rule){DATA, refusals[i], 0};
        assert_false(is_present_within(20));
        rules[0].request = NULL;
        assert_true(is_present_within(60) && count(DATA) < 10 && !count("share.GetRow"));
    }
}

static void damaged_compression_is_named_and_not_asked_for_again(void **state)
{
    enum dsdn_da_answer answer;
    (void)state;
    OPEN(.from = 41, .to = 41);
    assert_int_equal(dsdn_reader_next(reader, 0, &height, &answer, &error), DSDN_E_AGAIN);
    assert_int_equal(http_calls->request.coding, DSDN_HTTP_PACKED);
    http_reply(http_calls, 200, "{'jsonrpc':");
    http_calls->answer.packed = true;
    assert_int_equal(read_next(), DSDN_DA_MALFORMED);
    assert_contains(error.message, "the compressed response is damaged");
    rules[0].request = "a ";
    now_ms += 10000;
    assert_int_equal(read_next(), DSDN_DA_FUTURE);
    assert_int_equal(http_calls->request.coding, DSDN_HTTP_PLAIN);
}

static void options_have_their_limits(void **state)
{
    (void)state;
    static const struct dsdn_reader_options wrong[] = {
        {.from = 1},
        {.endpoint_cnt = 9, .from = 1},
        {.endpoint_cnt = 1, .witness_cnt = 9, .from = 1},
        {.endpoint_cnt = 1},
        {.endpoint_cnt = 1, .from = UINT64_C(1) << 63},
        {.endpoint_cnt = 1, .from = 1, .ahead = 4097},
        {.endpoint_cnt = 1, .from = 1, .pin_height = UINT64_C(1) << 63},
        {.endpoint_cnt = 1, .from = 1, .chain_id = "123456789012345678901234567890123456789012345678901"}};
    struct dsdn_endpoint_options all[9];
    struct dsdn_reader_options o;
    for (size_t i = 0; i < COUNT(all); i++) all[i] = nodes[0];
    for (size_t i = 0; i < COUNT(wrong); i++) {
        o = wrong[i];
        o.endpoints = o.witnesses = all;
        assert_int_equal(dsdn_reader_new(&o, &reader, NULL), DSDN_E_USAGE);
    }
    o = (struct dsdn_reader_options){
        all,          8, all, 8, .chain_id = o.chain_id + 1, .from = INT64_MAX, .pin_height = INT64_MAX,
        .ahead = 4096};
    memcpy(o.ns, dsdn_namespace_tail_padding, sizeof o.ns);
    assert_int_equal(dsdn_reader_new(&o, &reader, NULL), DSDN_E_USAGE);
    memcpy(o.ns, ns, sizeof ns);
    assert_false(dsdn_reader_new(&o, &reader, NULL) || dsdn_reader_seek(reader, INT64_MAX, NULL));
    assert_true(dsdn_reader_endpoint(reader, 15) && !dsdn_reader_endpoint(reader, 16));
}

static void a_pin_has_a_positive_height_of_63_bits(void **state)
{
    (void)state;
    static const char *const heights[] = {
        "1", "9223372036854775807", "9223372036854775808", "99999999999999999999", "", "+1"};
    char text[100];
    for (size_t i = 0; i < COUNT(heights); i++) {
        (void)snprintf(text, sizeof text, "%s:%064d", heights[i], 1);
        assert_int_equal(dsdn_primary_read_pin(text, &height.height, height.hash), i < 2);
    }
}

static void a_stall_names_its_request_after_15_seconds(void **state)
{
    (void)state;
    static const struct {
        uint64_t from, pin;
        struct rule rules[2];
        const char *text; /* NULL: it is no timeout */
    } cases[] = {{5, 2, {{.request = HEADER "[2]"}}, HEADER " (height 2) from http://a.test"},
                 {2, 10, {{.request = RANGE}}, RANGE " (height 10)"},
                 {2, 5, {{.request = HEADER "[4]"}}, HEADER " (height 4)"},
                 {2, 2, {{.request = "w "}}, "a header from the cross-check node http://w.test"},
                 {41, 41, {{.request = DATA}}, "waiting for " DATA " from http://a.test"},
                 {41,
                  41,
                  {{DATA, FAILS("no"), 0}, {.request = "GetRow[41,1]"}},
                  "share.GetRow (row 1) from http://a.test; before that: "},
                 {2, 2, {{.request = "Head["}}, NULL}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        OPEN(.from = cases[i].from, .to = cases[i].from + 7, .pin_height = cases[i].pin, .witness_cnt = 1);
        memcpy(rules, cases[i].rules, sizeof cases[i].rules);
        for (int round = 0; round < 2; round++, now_ms += round == 1 ? 14999 : 1)
            assert_int_equal(read_next(), DSDN_DA_FUTURE);
        assert_int_equal(read_next(), cases[i].text ? DSDN_DA_TIMEOUT : DSDN_DA_FUTURE);
        assert_contains(error.message, cases[i].text ? cases[i].text : "no response yet");
    }
}

static void the_gravest_failure_of_all_nodes_is_reported(void **state)
{
    (void)state;
    static const struct {
        struct rule rule;
        enum dsdn_da_answer answer;
    } order[] = {{{.response = FAILS("from the future")}, DSDN_DA_FUTURE},
                 {{.response = FAILS("no")}, DSDN_DA_UNAVAILABLE},
                 {{.response = FAILS("context deadline exceeded")}, DSDN_DA_TIMEOUT},
                 {{.response = FAILS("missing permission to invoke")}, DSDN_DA_UNAUTHORISED},
                 {{.response = FAILS("pruned")}, DSDN_DA_PRUNED},
                 {{.response = FAILS("height is equal to 0")}, DSDN_DA_MALFORMED},
                 {{.height = 1}, DSDN_DA_BAD_HEADER}};
    for (size_t i = 1; i < COUNT(order); i++)
        for (int milder = 0; milder < 3; milder++) {
            OPEN(.from = 2, .to = 2, .pin_height = 2, .endpoint_cnt = 2);
            for (int k = 0; k < 2; k++) {
                rules[k] = order[i - (k == milder)].rule;
                rules[k].request = k ? "b " HEADER : "a " HEADER;
            }
            assert_int_equal(read_next(), order[i].answer);
            if (milder < 2) assert_contains(error.message, milder ? "a.test" : "b.test");
            assert_null(strstr(error.message, "oldest block"));
            assert_int_equal(dsdn_reader_too_old(reader), order[i].answer == DSDN_DA_PRUNED);
        }
    reader->down_ms[0] = reader->down_ms[1] = now_ms + 1;
    assert_int_equal(fetch_choose(reader, &(struct fetch){.tried = 0}), 0);
    reader->down_ms[1] = now_ms;
    assert_int_equal(fetch_choose(reader, &(struct fetch){.tried = 0}), 1);
}

static void the_second_way_to_the_data_explains_a_failure_only_if_it_says_more(void **state)
{
    (void)state;
    static const struct {
        const char *whole, *row, *text;
    } cases[] = {{FAILS("first"), FAILS("second"), "first"},
                 {"'result':1", FAILS("second"), "second"},
                 {FAILS("first"), "'result':1", "first"},
                 {FAILS("first"), NULL, "of the square"}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        OPEN(.from = 41, .pin_height = 41);
        dsdn_devnet_faults_add(
            &node->faults,
            &(struct dsdn_devnet_fault){.kind = DSDN_DEVNET_FAULT_swapped_row, .to = 41, .every = 1});
        rules[0] = (struct rule){DATA, cases[i].whole, 0};
        if (cases[i].row) rules[1] = (struct rule){"GetRow", cases[i].row, 0};
        assert_int_equal(read_next(), cases[i].row ? DSDN_DA_UNAVAILABLE : DSDN_DA_BAD_PROOF);
        assert_contains(error.message, cases[i].text);
    }
}

static void a_cross_check_node_that_is_behind_is_compared_at_its_head(void **state)
{
    (void)state;
    static const struct {
        struct rule head;
        bool forked;
        enum dsdn_da_answer answer;
    } cases[] = {{{.height = 8}, false, DSDN_DA_ABSENT},
                 {{.height = 8}, true, DSDN_DA_DISAGREE},
                 {{.height = 2}, true, DSDN_DA_ABSENT},
                 {{.height = 10}, false, DSDN_DA_FUTURE},
                 {{.response = FAILS("from the future")}, false, DSDN_DA_ABSENT},
                 {{.response = "'result':1"}, false, DSDN_DA_DISAGREE}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        OPEN(.from = 6, .to = 9, .pin_height = 5, .witness_cnt = 1);
        rules[0].request = "w ";
        assert_int_equal(read_next(), DSDN_DA_FUTURE);
        if (cases[i].forked)
            dsdn_devnet_faults_add(&node->faults, &(struct dsdn_devnet_fault){
                                                      .kind = DSDN_DEVNET_FAULT_fork, .to = 41, .every = 1});
        rules[0] = (struct rule){"w " HEADER, FAILS("from the future"), 0};
        rules[1] = cases[i].head;
        rules[1].request = "w ";
        assert_int_equal(read_next(), cases[i].answer);
        assert_int_equal(count("w " HEADER "[9]") > 1, cases[i].head.height == 10);
    }
}

static void eight_headers_make_a_range_and_what_it_lacks_is_requested_alone(void **state)
{
    (void)state;
    static const struct {
        uint32_t ahead, to;
        const char *response;
        uint32_t ranges, singles;
    } cases[] = {{32, 9, NULL, 1, 1},   {32, 8, NULL, 0, 7},          {31, 9, NULL, 0, 8},
                 {32, 40, NULL, 4, 11}, {32, 9, "'result':[]", 1, 8}, {32, 9, "'result':1", 1, 8}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        OPEN(.from = 2, .to = cases[i].to, .pin_height = 1, .ahead = cases[i].ahead);
        if (cases[i].response) rules[0] = (struct rule){RANGE, cases[i].response, 0};
        read_to(cases[i].to);
        assert_int_equal(count(RANGE), cases[i].ranges);
        assert_int_equal(count(HEADER) - count(HEADER "[1]"), cases[i].singles);
        assert_memory_equal(dsdn_reader_parent(reader), hash_at(cases[i].to - 1), 32);
        assert_false(dsdn_reader_header_hash(reader, cases[i].to + 1, height.hash));
    }
    OPEN(.from = 2, .to = 9, .pin_height = 1); /* an older node */
    rules[0] = (struct rule){RANGE, "'error':{'code':-32601,'message':'method not found'}", 0};
    assert_false(reader->no_ranges);
    read_to(9);
    assert_true(reader->no_ranges);
    OPEN(.from = 2, .to = 9, .pin_height = 1);
    rules[0] = (struct rule){HEADER "[2]", FAILS("no"), 0};
    for (int i = 0; i < 3; i++) assert_int_equal(read_next(), DSDN_DA_UNAVAILABLE);
    assert_int_equal(count(HEADER "[9]"), 1);
}

static void a_range_is_whole_and_takes_only_untouched_heights(void **state)
{
    (void)state;
    static const uint32_t cases[][4] = {/* from, to, no more follow, first unplanned */ {1, 7, false, 1},
                                        {1, 8, false, 9},
                                        {9, 1, false, 1},
                                        {9, 1, true, 0}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        OPEN(.from = 1);
        assert_int_equal(ranges_plan(reader, cases[i][0], cases[i][1], cases[i][2]), cases[i][3]);
    }
    for (int i = 0; i < 4; i++) {
        OPEN(.from = 1);
        struct slot *s = reader_assign(reader, 8);
        s->ranged = i == 1;
        s->header.failed = i == 2;
        if (i == 3) assert_int_equal(slot_run(reader, s, false, NULL), 0);
        assert_int_equal(ranges_plan(reader, 1, 8, true), 9);
        assert_int_equal(reader->ranges[0].last, i ? 0 : 8);
    }
}

static void a_poll_stands_in_for_the_head_for_ten_seconds_if_it_names_the_same(void **state)
{
    (void)state;
    static const struct {
        uint32_t after_ms;
        const char *response;
        uint32_t heads;
    } cases[] = {{9999, "'result':{'height':41}", 1},
                 {10000, "'result':{'height':41}", 2},
                 {1000, "'result':{'height':40,'to_height':41}", 1},
                 {1000, "'result':{'height':41,'to_height':42}", 2},
                 {1000, "'result':{'height':41,'to_hash':1}", 2}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        OPEN(.from = 42);
        read_next();
        rules[0] = (struct rule){"SyncState", cases[i].response, 0};
        now_ms += cases[i].after_ms;
        read_next();
        assert_int_equal(count("NetworkHead"), cases[i].heads);
    }
}

static void a_head_may_stay_three_heights_lower(void **state)
{
    (void)state;
    for (int head = 37; head <= 38; head++) {
        OPEN(.from = DSDN_PRIMARY_HEAD_ONLY);
        for (int i = 0; i <= 4; i++, now_ms += 10000) {
            assert_int_equal(read_next(), i == 4 && head == 37 ? DSDN_DA_UNAVAILABLE : DSDN_DA_FUTURE);
            rules[0] = (struct rule){"NetworkHead", NULL, head};
        }
        if (head == 37) assert_memory_equal(error.message, "the head went back from height 41 to 37", 39);
    }
}

static void the_trusting_period_is_an_option(void **state)
{
    (void)state;
    OPEN(.from = 2, .to = 2, .pin_height = 1, .period = 900);
    assert_true(read_next() == DSDN_DA_BAD_HEADER && dsdn_reader_too_old(reader));
    assert_false(dsdn_reader_seek(reader, 2, NULL) || dsdn_reader_too_old(reader));
}

/* ---- the layer ---- */

static void open_layer(struct dsdn_primary_options o)
{
    assert_int_equal(close_all(NULL), 0);
    o.url = nodes[0].url;
    o.without_tuning = o.without_retries = true;
    o.without_token = !o.token_file;
    memcpy(o.ns, ns, sizeof ns);
    assert_int_equal(dsdn_primary_open(&o, &da, NULL), 0);
}

static void the_layer_trusts_the_newer_of_two_headers_and_gives_each_height_its_step(void **state)
{
    (void)state;
    struct dsdn_header_link link;
    struct dsdn_view header;
    for (uint64_t trusted = 37; trusted <= 39; trusted++) {
        struct dsdn_primary_options o = {
            .from = 40, .pin.height = 38, .trusted.height = trusted, .proofs = true};
        struct dsdn_origin *newer = trusted > 38 ? &o.trusted : &o.pin;
        memcpy(newer->hash, hash_at(newer->height), 32);
        open_layer(o);
        read_to(40);
        assert_true(dsdn_step_link_read(height.step, &link) && link.height == 40 &&
                    dsdn_proof_header_of(height.proof, &header));
    }
    assert_true(read_next() == DSDN_DA_PRESENT && dsdn_step_link_read(height.step, &link) &&
                link.height == 41);
}

static void the_layer_reports_its_token_and_why_it_cannot_read(void **state)
{
    (void)state;
    struct path dir = scratch_make(), file = sub(&dir, "token");
    assert_false(dsdn_io_write_file(&dsdn_io_system, file.text, "a", 1, NULL));
    for (int pruned = 0; pruned < 2; pruned++) {
        assert_int_equal(chmod(file.text, pruned ? 0640 : 0600), 0);
        open_layer((struct dsdn_primary_options){.from = 40, .token_file = file.text});
        assert_true(da->token_exposed && da->token_readable == pruned);
        rules[0] = (struct rule){
            "a ", pruned ? FAILS("(1) is below Tail (2)") : FAILS("missing permission to invoke"), 0};
        read_next();
        assert_true(dsdn_da_health(da).too_old == pruned && dsdn_da_health(da).cannot_read == !pruned);
        assert_false(strstr(error.message, "no token was given") || strstr(error.message, "oldest block"));
    }
    scratch_remove(&dir);
}

/* ---- single calls ---- */

static struct dsdn_rpc_call *call_head(struct dsdn_endpoint *endpoint)
{
    struct dsdn_rpc_call *call;
    assert_int_equal(dsdn_rpc_start(reader->rpc, endpoint, DSDN_CELESTIA_HEAD,
                                    (struct dsdn_view){(const uint8_t *)"[]", 2}, 0, SIZE_MAX, &call, NULL),
                     0);
    assert_int_equal(http_calls->request.answer_max, 2 << 20);
    return call;
}

static void a_failure_suggests_the_likely_mistake(void **state)
{
    (void)state;
    static const struct {
        const char *url;
        enum dsdn_http_end end;
        int status;
        const char *body, *text, *advice;
    } cases[] = {{"http://a.test", DSDN_HTTP_PROTOCOL, 0, "", "not HTTP", "; if the port uses TLS"},
                 {"https://a.test", DSDN_HTTP_PROTOCOL, 0, "", "not HTTP", "; this is not the RPC port"},
                 {"https://a.test", DSDN_HTTP_DROPPED, 0, "", "was complete", NULL},
                 {"https://a.test", DSDN_HTTP_TLS, 0, "", "acceptable: no issuer", "--ca-file"},
                 {"http://a.test", DSDN_HTTP_ANSWERED, 400, "", "status 400", "; if the port uses TLS"},
                 {"http://a.test", DSDN_HTTP_ANSWERED, 404, "{'jsonrpc':'2.0','id':1,'result':1}",
                  "status 404", "; this is not the RPC port"},
                 {"http://a.test", DSDN_HTTP_ANSWERED, 503, "down", "not from the node itself", NULL}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        OPEN(.from = 1);
        (void)snprintf(reader->endpoints->url, sizeof reader->endpoints->url, "%s", cases[i].url);
        struct dsdn_rpc_call *call = call_head(reader->endpoints);
        http_reply(http_calls, cases[i].status, cases[i].body);
        http_calls->answer.end = cases[i].end;
        if (cases[i].end == DSDN_HTTP_TLS) http_calls->answer.detail = "no issuer";
        assert_true(!dsdn_rpc_run(reader->rpc, 0, NULL) && dsdn_rpc_done(call));
        error = dsdn_rpc_done(call)->error;
        dsdn_rpc_end_call(reader->rpc, call);
        assert_contains(error.message, cases[i].text);
        assert_true(cases[i].advice ? strstr(error.message, cases[i].advice) != NULL
                                    : !strchr(error.message, ';'));
    }
}

static void a_token_is_read_again_once_and_that_costs_no_retry(void **state)
{
    (void)state;
    struct dsdn_endpoint endpoint;
    for (int status = 401; status <= 502; status += 101) {
        OPEN(.from = 1);
        assert_int_equal(setenv(DSDN_TOKEN_VARIABLE, "a", 1), 0);
        assert_int_equal(dsdn_endpoint_open(&endpoint,
                                            &(struct dsdn_endpoint_options){.url = nodes[0].url,
                                                                            .retry_cnt = 1,
                                                                            .retry_delay_ms = 1000000},
                                            NULL),
                         0);
        struct dsdn_rpc_call *call = call_head(&endpoint);
        const uint64_t begun_ms = now_ms;
        for (char token[] = "b"; !dsdn_rpc_done(call); now_ms += 10000) {
            assert_int_equal(setenv(DSDN_TOKEN_VARIABLE, token, 1), 0);
            if (http_calls) http_reply(http_calls, token[0]++ == 'b' ? 401 : status, "");
            assert_int_equal(dsdn_rpc_run(reader->rpc, 0, NULL), 0);
        }
        assert_int_equal(dsdn_rpc_done(call)->attempts, status == 401 ? 2 : 3);
        assert_int_equal(now_ms - begun_ms >= 500000, status == 502);
        dsdn_rpc_end_call(reader->rpc, call);
        dsdn_endpoint_close(&endpoint);
    }
}

static void a_refusal_counts_only_with_its_code_or_all_of_its_words(void **state)
{
    (void)state;
    static const struct {
        const char *message;
        enum dsdn_submit_outcome outcome;
    } cases[] = {
        {"broadcast tx error: hash A x", DSDN_OUTCOME_UNKNOWN},
        {"broadcast tx error: hash A code: -", DSDN_OUTCOME_UNKNOWN},
        {"broadcast tx error: hash A code: 9", DSDN_OUTCOME_REFUSED},
        {"broadcast tx error: hash A code: 19; broadcast tx error: hash A code: 5", DSDN_OUTCOME_UNKNOWN},
        {"not found: account", DSDN_OUTCOME_UNKNOWN}};
    struct dsdn_rpc_end end = {.meaning = {DSDN_DA_MALFORMED, DSDN_RETRY_ELSEWHERE}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        dsdn_fail(&end.error, DSDN_E_IO, "a: blob.Submit: %s", cases[i].message);
        assert_int_equal(dsdn_submit_meaning(&end).outcome, cases[i].outcome);
    }
}

static void hashes_are_released_up_to_the_wanted_height(void **state)
{
    (void)state;
    open_layer((struct dsdn_primary_options){.from = 40});
    for (uint64_t below = 39; below <= 41; below++) {
        dsdn_da_release(da, below);
        assert_int_equal(released, below == 39 ? 39 : 40);
    }
}

static void headers_ahead_take_about_64_mib(void **state)
{
    (void)state;
    static const uint32_t cases[][3] = {/* ahead, padding of a header, fetched ahead */ {200, 1 << 19, 127},
                                        {200, 1 << 20, 64},
                                        {60, 3 << 19, 60}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        OPEN(.from = 42, .ahead = cases[i][0]);
        head_padding = (int)cases[i][1];
        read_next();
        assert_in_range(reader->reach, cases[i][2] - (i == 0), cases[i][2]);
    }
}

static void a_cross_check_waits_for_the_header_that_it_compares(void **state)
{
    (void)state;
    OPEN(.from = 6, .to = 9, .pin_height = 5, .witness_cnt = 1, .endpoint_cnt = 2);
    /* Node a and the cross-check node have the same false header, and b is slow with the true one. */
    dsdn_devnet_faults_add(&node->faults,
                           &(struct dsdn_devnet_fault){
                               .kind = DSDN_DEVNET_FAULT_fork, .from = 8, .to = 8, .every = 1, .times = 2});
    rules[0].request = "w ";
    rules[2].request = "b ";
    assert_int_equal(read_next(), DSDN_DA_FUTURE);
    rules[0] = (struct rule){"w " HEADER, FAILS("from the future"), 0};
    rules[1] = (struct rule){"w ", NULL, 8};
    assert_true(read_next() == DSDN_DA_FUTURE && count("w header.NetworkHead") == 1);
    rules[2].request = NULL;
    assert_int_equal(read_next(), DSDN_DA_DISAGREE);
}

static void the_layer_passes_its_options_on(void **state)
{
    struct path dir = scratch_make();
    (void)state;
    open_layer((struct dsdn_primary_options){
        .from = 41, .state_dir = dir.text, .poll_ms = 5000, .timeout_ms = 77, .subscribe = true});
    assert_true(read_next() == DSDN_DA_PRESENT && dsdn_chain_last_read(dir.text) == 41);
    assert_true(dsdn_da_head(da).time_ms == height.time_ms && !count(HEADER));
    now_ms += 4000;
    assert_true(read_next() == DSDN_DA_FUTURE && !count("SyncState"));
    rules[0].request = "a ";
    now_ms += 1000;
    assert_true(read_next() == DSDN_DA_FUTURE && count("SyncState") == 1 &&
                http_calls->request.timeout_ms == 5000);
    head_announced = true; /* this replaces the poll */
    assert_true(read_next() == DSDN_DA_FUTURE && count("NetworkHead") == 2 &&
                http_calls->request.timeout_ms == 77);
    open_layer((struct dsdn_primary_options){.from = 41, .chain_id = "other"});
    assert_true(read_next() == DSDN_DA_MALFORMED && error.code == DSDN_E_WRONG_GENESIS);
    scratch_remove(&dir);
}

static void counters_outlast_a_new_trusted_header(void **state)
{
    struct dsdn_da_counter c;
    (void)state;
    open_layer((struct dsdn_primary_options){.from = 42});
    read_next();
    assert_int_equal(dsdn_da_seek(da, 42, &(struct dsdn_origin){.height = 41}, NULL), 0);
    rules[0] = (struct rule){"a ", FAILS("context deadline exceeded"), 0};
    assert_true(read_next() == DSDN_DA_TIMEOUT && dsdn_da_health(da).cannot_post);
    assert_false(dsdn_da_seek(da, 42, &(struct dsdn_origin){.height = 41}, NULL) ||
                 dsdn_da_health(da).cannot_read);
    assert_true(dsdn_da_counter(da, DSDN_CELESTIA_HEAD, &c) && c.calls == 2 && c.failures == 1 &&
                c.microseconds == 3000);
}

static void a_subscriber_retries_within_a_second(void **state)
{
    (void)state;
    for (int subscribe = 0; subscribe < 2; subscribe++) {
        OPEN(.from = 42, .poll_ms = 3000, .subscribe = subscribe);
        rules[0] = (struct rule){"a ", FAILS("no"), 0};
        assert_int_equal(read_next(), DSDN_DA_UNAVAILABLE);
        assert_int_equal(reader->down_ms[0], now_ms + 5000);
        rules[0].request = NULL;
        now_ms += subscribe ? 999 : 2999;
        assert_int_equal(read_next(), DSDN_DA_UNAVAILABLE);
        now_ms++;
        assert_int_equal(read_next(), DSDN_DA_FUTURE);
    }
}

static void a_silent_range_is_given_up_after_10_seconds(void **state)
{
    (void)state;
    OPEN(.from = 2, .to = 9, .pin_height = 1);
    rules[0].request = RANGE;
    for (silent_ms = 10000; silent_ms <= 10001; silent_ms++) {
        read_next();
        read_next();
        assert_int_equal(count(HEADER "[3]"), silent_ms > 10000);
    }
}

static void the_patience_with_silent_data_grows_to_a_limit(void **state)
{
    static const uint32_t limits_ms[] = {5000, 20000, 80000, 320000, 320000};
    (void)state;
    OPEN(.from = 41, .to = 41, .pin_height = 41);
    rules[0].request = DATA;
    rules[1] = (struct rule){"GetRow", FAILS("no"), 0};
    for (size_t i = 0; i < COUNT(limits_ms); i++, now_ms += 1000) {
        silent_ms = limits_ms[i];
        assert_true(read_next() == DSDN_DA_FUTURE && reader->data_calls == 1);
        silent_ms++;
        assert_true(read_next() == DSDN_DA_TIMEOUT && !reader->data_calls);
    }
    rules[0].request = NULL;
    assert_true(read_next() == DSDN_DA_PRESENT && !reader->held && !reader->data_calls);
}

static void data_ahead_waits_for_memory_and_for_a_free_request(void **state)
{
    static const uint32_t cases[][4] = {/* wanted height, bytes held, open requests, asked */
                                        {40, 100, 5, true},
                                        {40, 101, 5, false},
                                        {40, 100, 6, false},
                                        {41, 101, 6, true}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        OPEN(.from = cases[i][0], .pin_height = 40, .ahead_bytes = 100, .connections = 3);
        rules[0].request = HEADER "[40]";
        reader->held = cases[i][1];
        reader->data_calls = cases[i][2];
        read_next();
        assert_int_equal(count(DATA), cases[i][3]);
    }
}

static void ranges_beyond_the_limit_are_requested_singly(void **state)
{
    (void)state;
    OPEN(.from = 1, .ahead = 4096);
    for (uint64_t i = 0; i <= RANGES_MAX; i++) {
        assert_int_equal(ranges_plan(reader, 8 * i + 1, 8 * i + 8, true), 8 * i + 9);
        assert_int_equal(reader_fresh(reader, 8 * i + 8), i == RANGES_MAX);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(options_have_their_limits, close_all),
        cmocka_unit_test_teardown(a_reader_beside_peers_asks_for_the_wanted_height_before_it_descends, close_all),
        cmocka_unit_test_teardown(a_pin_has_a_positive_height_of_63_bits, close_all),
        cmocka_unit_test_teardown(a_stall_names_its_request_after_15_seconds, close_all),
        cmocka_unit_test_teardown(the_gravest_failure_of_all_nodes_is_reported, close_all),
        cmocka_unit_test_teardown(the_second_way_to_the_data_explains_a_failure_only_if_it_says_more,
                                  close_all),
        cmocka_unit_test_teardown(a_cross_check_node_that_is_behind_is_compared_at_its_head, close_all),
        cmocka_unit_test_teardown(eight_headers_make_a_range_and_what_it_lacks_is_requested_alone, close_all),
        cmocka_unit_test_teardown(a_range_is_whole_and_takes_only_untouched_heights, close_all),
        cmocka_unit_test_teardown(a_poll_stands_in_for_the_head_for_ten_seconds_if_it_names_the_same,
                                  close_all),
        cmocka_unit_test_teardown(a_head_may_stay_three_heights_lower, close_all),
        cmocka_unit_test_teardown(the_trusting_period_is_an_option, close_all),
        cmocka_unit_test_teardown(the_layer_trusts_the_newer_of_two_headers_and_gives_each_height_its_step,
                                  close_all),
        cmocka_unit_test_teardown(the_layer_reports_its_token_and_why_it_cannot_read, close_all),
        cmocka_unit_test_teardown(a_failure_suggests_the_likely_mistake, close_all),
        cmocka_unit_test_teardown(a_token_is_read_again_once_and_that_costs_no_retry, close_all),
        cmocka_unit_test_teardown(a_refusal_counts_only_with_its_code_or_all_of_its_words, close_all),
        cmocka_unit_test_teardown(hashes_are_released_up_to_the_wanted_height, close_all),
        cmocka_unit_test_teardown(headers_ahead_take_about_64_mib, close_all),
        cmocka_unit_test_teardown(a_cross_check_waits_for_the_header_that_it_compares, close_all),
        cmocka_unit_test_teardown(the_layer_passes_its_options_on, close_all),
        cmocka_unit_test_teardown(counters_outlast_a_new_trusted_header, close_all),
        cmocka_unit_test_teardown(a_subscriber_retries_within_a_second, close_all),
        cmocka_unit_test_teardown(a_silent_range_is_given_up_after_10_seconds, close_all),
        cmocka_unit_test_teardown(the_patience_with_silent_data_grows_to_a_limit, close_all),
        cmocka_unit_test_teardown(data_ahead_waits_for_memory_and_for_a_free_request, close_all),
        cmocka_unit_test_teardown(rows_replace_a_failing_method_but_not_a_failing_proxy, close_all),
        cmocka_unit_test_teardown(rows_get_a_second_round_too, close_all),
        cmocka_unit_test_teardown(a_limit_in_a_json_rpc_error_leads_to_no_rows, close_all),
        cmocka_unit_test_teardown(damaged_compression_is_named_and_not_asked_for_again, close_all),
        cmocka_unit_test_teardown(a_pause_for_the_rate_limit_is_bounded_and_no_timeout, close_all),
        cmocka_unit_test_teardown(a_node_that_refuses_everything_is_unavailable_and_not_asked_for_rows, close_all),
        cmocka_unit_test_teardown(ranges_beyond_the_limit_are_requested_singly, close_all),
    };
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, make_chain, stop);
}
