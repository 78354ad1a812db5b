/* link: --wrap=clock_ticks --wrap=dsdn_http_start --wrap=dsdn_http_run --wrap=dsdn_http_done --wrap=dsdn_http_silent_ms
         --wrap=dsdn_http_end_call */
/* The submitter, and Celestia behind the DA interface, against a node that the test plays: pauses, heads, records and counters. */
#include "tests/support/http_script.h"

#include "adapters/primary.h"
#include "adapters/submit.h"
#include "log/hash.h"

enum { HEAD = 100 };

static uint8_t filler[DSDN_SUBMIT_BYTES_MAX + 1];
static struct dsdn_da *da;
static struct dsdn_submitter *submitter;
static const struct dsdn_submit *submission;
static const struct dsdn_submitter_trouble *trouble;
static struct dsdn_error error;
static uint64_t height; /* the last one that was read */

static struct {
    uint8_t record[DSDN_SUBMIT_RECORD_MAX];
    size_t len;
    bool full;
} disk;

static int save(void *self, const uint8_t *record, size_t len, struct dsdn_error *why)
{
    (void)self;
    if (disk.full) return dsdn_fail(why, DSDN_E_NO_SPACE, "the disk is full");
    if (len) memcpy(disk.record, record, len);
    disk.len = len;
    return DSDN_OK;
}

static void open_with(const char *chain_id, struct dsdn_submitter_options options)
{
    const struct dsdn_primary_options primary = {.url = "http://127.0.0.1:26658", .without_token = true, .without_tuning = true,
                                                 .without_retries = true, .chain_id = chain_id, .ns = {[19] = 't'}, .from = 1};
    options.save = save;
    options.seed = 1;
    memset(&disk, 0, sizeof disk);
    height = HEAD;
    assert_int_equal(dsdn_primary_open(&primary, &da, NULL), 0);
    assert_int_equal(dsdn_submitter_new(da, &options, &submitter, NULL), 0);
    submission = dsdn_submitter_state(submitter);
    trouble = dsdn_submitter_trouble(submitter);
}

static int set_up(void **state)
{
    (void)state;
    open_with(NULL, (struct dsdn_submitter_options){.window = 0});
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    dsdn_submitter_free(submitter);
    dsdn_da_close(da);
    return http_calls != NULL;
}

static void reopen_with(const char *chain_id, struct dsdn_submitter_options options)
{
    assert_int_equal(tear_down(NULL), 0);
    open_with(chain_id, options);
}

static void run(void)
{
    assert_int_equal(dsdn_submitter_run(submitter, height, 0, NULL), 0);
}

static bool has_text(const struct dsdn_http_call *call, const char *text)
{
    return call && memmem(call->request.body.bytes, call->request.body.len, text, strlen(text));
}

/* outcome: the member "result" or "error". */
static void reply(struct dsdn_http_call *call, const char *outcome)
{
    char text[300];
    assert_non_null(call);
    const char *id = memmem(call->request.body.bytes, call->request.body.len, "\"id\":", 5);
    (void)snprintf(text, sizeof text, "{'jsonrpc':'2.0','id':%lu,%s}", strtoul(id + 5, NULL, 10), outcome);
    http_reply(call, 200, text);
}

static struct dsdn_http_call *send_blob(void)
{
    assert_int_equal(dsdn_submitter_post(submitter, &(struct dsdn_view){filler, 10}, 1, NULL), 0);
    run();
    return http_next();
}

static void give_head(uint64_t head)
{
    char result[80];
    run();
    struct dsdn_http_call *call = http_next();
    assert_true(has_text(call, "header.NetworkHead"));
    (void)snprintf(result, sizeof result, "'result':{'header':{'height':'%llu'}}", (unsigned long long)head);
    reply(call, result);
    run();
}

static void read_empty(uint32_t cnt)
{
    while (cnt--) dsdn_submitter_saw(submitter, &(struct dsdn_da_height){.height = ++height});
}

static void read_blob(void)
{
    struct dsdn_da_blob blobs[] = {{.bytes = filler, .len = 5000}, {.index = 1, .bytes = filler, .len = 10}};
    memcpy(blobs[1].commitment, submission->commitments[0], 32);
    dsdn_submitter_saw(submitter, &(struct dsdn_da_height){.height = ++height, .blobs = blobs, .blob_cnt = 2});
}

static void assert_pause(uint64_t least_ms)
{
    now_ms += least_ms - 1;
    assert_false(dsdn_submitter_free_to_post(submitter));
    now_ms += least_ms / 2;
    assert_true(dsdn_submitter_free_to_post(submitter));
}

/* ---- the submitter ---- */

static void the_pause_doubles_from_three_seconds_to_a_minute_until_blobs_land(void **state)
{
    static const uint32_t pauses_s[] = {3, 6, 12, 24, 48, 60, 60};
    (void)state;
    for (uint32_t i = 0; i < COUNT(pauses_s); i++) {
        http_reply(send_blob(), 401, "");
        run();
        assert_true(submission->phase == DSDN_SUBMIT_FAILED && trouble->cnt == i + 1 && disk.len == 0);
        assert_true(trouble->meaning.outcome == DSDN_OUTCOME_REFUSED && strstr(trouble->error.message, "401"));
        assert_pause(1000 * (uint64_t)pauses_s[i]);
    }
    http_fail(send_blob(), DSDN_HTTP_TIMEOUT);
    run();
    read_blob();
    assert_true(trouble->cnt == 0 && dsdn_submitter_free_to_post(submitter));
}

static void a_failure_after_the_blobs_were_seen_is_no_trouble(void **state)
{
    (void)state;
    struct dsdn_http_call *call = send_blob();
    read_blob();
    http_fail(call, DSDN_HTTP_DROPPED);
    run();
    assert_true(submission->phase == DSDN_SUBMIT_DONE && trouble->cnt == 0 && !http_calls);
}

static void the_head_is_requested_again_until_it_has_been_read(void **state)
{
    (void)state;
    http_fail(send_blob(), DSDN_HTTP_TIMEOUT);
    run();
    run();
    http_fail(http_next(), DSDN_HTTP_CONNECT);
    run();
    now_ms += 2999;
    run();
    assert_true(!http_calls && !submission->ended);
    now_ms += 1;
    give_head(9000);
    now_ms += 59999;
    run();
    assert_true(!http_calls && submission->ended == 9000);
    now_ms += 1;
    read_empty(5);
    give_head(HEAD); /* a node that is behind */
    assert_int_equal(submission->ended, HEAD + 5);
    now_ms += 60000;
    run();
    assert_null(http_calls);
    read_empty(43);
    assert_int_equal(submission->phase, DSDN_SUBMIT_LOOKING);
    read_empty(1);
    assert_int_equal(submission->phase, DSDN_SUBMIT_FAILED);
}

static void each_submission_asks_for_its_own_head_at_once(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++) {
        reply(send_blob(), "'result':101");
        run();
        give_head(height + 1);
        assert_true(submission->returned == 101 && submission->ended == height + 1 && trouble->cnt == 0);
        read_blob();
    }
}

static void the_record_has_the_documented_bytes_and_goes_when_the_disk_allows(void **state)
{
    (void)state;
    send_blob();
    assert_int_equal(disk.len, 56);
    assert_memory_equal(disk.record, "DSUB\1\0\0\0\x64\0\0\0\0\0\0\0", 16);
    assert_int_equal(dsdn_load32(disk.record + 16), 320); /* 79,796 gas at 0.004 utia */
    assert_memory_equal(disk.record + 20, submission->commitments[0], 32);
    assert_int_equal(dsdn_load32(disk.record + 52), dsdn_crc32c(0, disk.record, 52));
    assert_int_equal(dsdn_submitter_resume(submitter, disk.record, disk.len, 1, NULL), DSDN_E_USAGE);
    read_blob();
    disk.full = true;
    assert_int_equal(dsdn_submitter_run(submitter, height, 0, NULL), DSDN_E_NO_SPACE);
    disk.full = false;
    run();
    assert_int_equal(disk.len, 0);

    assert_int_equal(dsdn_submitter_resume(submitter, disk.record, 55, 1, NULL), DSDN_E_MALFORMED);
    assert_int_equal(dsdn_submitter_resume(submitter, disk.record, disk.len = 56, 1, NULL), 0);
    assert_null(http_calls);
    read_blob();
    run();
    assert_int_equal(disk.len, 0);
}

static void a_submission_has_at_most_64_blobs_and_7_mib(void **state)
{
    struct dsdn_view blobs[65];
    (void)state;
    reopen_with("avail-1", (struct dsdn_submitter_options){.window = 0});
    for (size_t i = 0; i < COUNT(blobs); i++) blobs[i] = (struct dsdn_view){filler, i + 1};
    assert_int_equal(dsdn_submitter_post(submitter, blobs, 0, NULL), DSDN_E_USAGE);
    assert_int_equal(dsdn_submitter_post(submitter, blobs, 65, NULL), DSDN_E_USAGE);
    blobs[63].len = (7 << 20) - 63 * 64 / 2 + 1;
    assert_int_equal(dsdn_submitter_post(submitter, blobs, 64, NULL), DSDN_E_USAGE);
    blobs[63].len--;
    assert_int_equal(dsdn_submitter_post(submitter, blobs, 64, NULL), 0);
}

static void price_timeout_and_namespace_reach_the_node_and_the_accounts(void **state)
{
    static const uint8_t ns[DSDN_NAMESPACE_LEN] = {[27] = 0xff, 0xff};
    (void)state;
    struct dsdn_http_call *call = send_blob();
    assert_true(call->request.once && call->request.timeout_ms == 180000 && !has_text(call, "gas_price"));
    reopen_with(NULL, (struct dsdn_submitter_options){.post = {.ns = ns, .gas_price = 10000000, .timeout_ms = 700}});
    for (int i = 0; i < 2; i++) {
        call = send_blob();
        assert_true(has_text(call, "\"gas_price\":0.01,\"is_gas_price_set\":true") && has_text(call, "AA//8=\""));
        assert_int_equal(call->request.timeout_ms, 700);
        read_blob();
        read_empty(1);
    }
    struct dsdn_submitter_spent spent = dsdn_submitter_spent(submitter);
    assert_true(spent.submissions == 2 && spent.blobs == 2 && spent.bytes == 20 && spent.gas == 159592 && spent.utia == 1596);
}

static void a_result_that_is_no_height_is_an_unknown_outcome(void **state)
{
    (void)state;
    reply(send_blob(), "'result':0");
    run();
    assert_true(submission->phase == DSDN_SUBMIT_LOOKING && trouble->meaning.outcome == DSDN_OUTCOME_UNKNOWN);
    assert_string_equal(trouble->error.message, "the response to blob.Submit is not a height");
}

static void only_an_unknown_outcome_shortens_the_window(void **state)
{
    (void)state;
    reopen_with(NULL, (struct dsdn_submitter_options){.repost_fee_max = 1000, .window = 50});
    reply(send_blob(), "'result':101");
    run();
    assert_int_equal(submission->window, 44);
    read_blob();
    http_fail(send_blob(), DSDN_HTTP_CONNECT);
    run();
    assert_int_equal(submission->window, 0);
}

/* ---- reposting ---- */

/* Reads a height with so many copies of the last submission's blob. */
static void read_copies(uint32_t cnt)
{
    struct dsdn_da_blob blobs[2] = {{.bytes = filler, .len = 10}, {.index = 1, .bytes = filler, .len = 10}};
    for (uint32_t i = 0; i < cnt; i++) memcpy(blobs[i].commitment, submission->commitments[0], 32);
    dsdn_submitter_saw(submitter, &(struct dsdn_da_height){.height = ++height, .blobs = blobs, .blob_cnt = cnt});
}

/* Returns the number of heights that it takes to give the submission up. */
static uint32_t lose_one(void)
{
    uint32_t cnt = 0;
    http_fail(send_blob(), DSDN_HTTP_DROPPED);
    run();
    give_head(height);
    for (; submission->phase == DSDN_SUBMIT_LOOKING; cnt++) read_empty(1);
    return cnt;
}

static void land_some(uint32_t cnt)
{
    while (cnt--) {
        send_blob();
        read_copies(1);
    }
}

static void losses_cost_four_blocks_as_far_as_the_recent_fees_cover_them(void **state)
{
    (void)state;
    reopen_with(NULL, (struct dsdn_submitter_options){.repost_fee_max = 1});
    assert_int_equal(lose_one(), 4);
    assert_int_equal(lose_one(), 41); /* until the first can land no more */
    read_empty(44);
    land_some(2);
    for (int i = 0; i < 3; i++) assert_int_equal(lose_one(), 4);
    assert_true(lose_one() > 30);
    read_empty(44);
    for (int i = 0; i < 100; i++) {
        assert_int_equal(lose_one(), 4);
        land_some(1);
    }
    for (int i = 0; i < 200; i++) assert_int_equal(lose_one(), 4); /* what never lands costs nothing */
}

static void the_fees_of_earlier_days_cover_nothing(void **state)
{
    (void)state;
    for (uint64_t days = 1; days <= 2; days++) {
        reopen_with(NULL, (struct dsdn_submitter_options){.repost_fee_max = 1});
        land_some(1);
        dsdn_submitter_saw(submitter, &(struct dsdn_da_height){.height = ++height, .time_ms = days * 86400000});
        assert_int_equal(lose_one(), 4);
        assert_int_equal(lose_one() == 4, days == 1);
    }
}

static void a_wasted_advance_is_made_up_before_the_next_risk(void **state)
{
    (void)state;
    reopen_with(NULL, (struct dsdn_submitter_options){.repost_fee_max = 100000});
    for (int i = 0; i < 3; i++) assert_int_equal(lose_one(), 4);
    send_blob();
    read_copies(2);
    read_copies(2);
    for (int needed = 1; needed < 3; needed++) {
        assert_int_equal(lose_one(), 44);
        land_some(1);
    }
    assert_int_equal(lose_one(), 4);
}

/* Every answer is lost, and every sending lands after the same delay. */
static void reposting_at_most_doubles_the_fees_under_congestion(void **state)
{
    enum { HEIGHTS = 2000 };
    (void)state;
    for (uint32_t delay = 1; delay <= 36; delay++) {
        static struct dsdn_da_blob landing[HEAD + HEIGHTS + 40];
        uint32_t sent = 0, needed = 0;
        memset(landing, 0, sizeof landing);
        reopen_with(NULL, (struct dsdn_submitter_options){.repost_fee_max = 1});
        while (height < HEAD + HEIGHTS) {
            if (submission->phase != DSDN_SUBMIT_LOOKING) {
                needed += submission->phase != DSDN_SUBMIT_FAILED;
                assert_int_equal(dsdn_submitter_post(submitter, &(struct dsdn_view){(uint8_t *)&needed, 4}, 1, NULL), 0);
                run();
                http_fail(http_next(), DSDN_HTTP_DROPPED);
                run();
                give_head(height);
                landing[height + delay] = (struct dsdn_da_blob){.bytes = filler, .len = 4};
                memcpy(landing[height + delay].commitment, submission->commitments[0], 32);
                assert_true(++sent <= 2 * needed);
            }
            height++;
            dsdn_submitter_saw(submitter, &(struct dsdn_da_height){.height = height, .blobs = &landing[height], .blob_cnt = 1});
        }
        assert_true(delay <= 4 ? sent == needed : sent > needed);
    }
}

static void a_call_that_stays_unanswered_is_ended_with_growing_patience(void **state)
{
    (void)state;
    send_blob();
    now_ms += 100000;
    read_empty(40);
    run();
    assert_int_equal(submission->phase, DSDN_SUBMIT_SENT); /* nothing may be paid twice */

    reopen_with(NULL, (struct dsdn_submitter_options){.repost_fee_max = 100000});
    for (uint64_t patience_ms = 20000; patience_ms <= 40000; patience_ms *= 2) {
        send_blob();
        read_empty(8);
        now_ms += patience_ms - 1;
        run();
        assert_int_equal(submission->phase, DSDN_SUBMIT_SENT);
        now_ms += 1;
        give_head(height);
        assert_contains(trouble->error.message, "the node has not answered for");
        read_empty(4);
        assert_int_equal(submission->phase, DSDN_SUBMIT_FAILED);
    }
    land_some(1);
    send_blob();
    now_ms += 20000;
    read_empty(7);
    run();
    assert_int_equal(submission->phase, DSDN_SUBMIT_SENT);
    read_empty(1);
    run();
    assert_int_equal(submission->phase, DSDN_SUBMIT_LOOKING);
}

static void the_pause_can_have_a_lower_limit(void **state)
{
    (void)state;
    reopen_with(NULL, (struct dsdn_submitter_options){.pause_max_ms = 6000});
    for (int i = 0; i < 10; i++) {
        http_reply(send_blob(), 401, "");
        run();
        assert_pause(i ? 6000 : 3000);
    }
}

static void faster_blocks_lengthen_the_window(void **state)
{
    static const uint32_t cases[][2] = {{2600, 44}, {800, 143}, {6000, 44}, {100, 44}}; /* ms, heights */
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        uint32_t cnt = 0;
        reopen_with(NULL, (struct dsdn_submitter_options){.window = 0});
        http_fail(send_blob(), DSDN_HTTP_TIMEOUT);
        run();
        give_head(height);
        for (; submission->phase == DSDN_SUBMIT_LOOKING && cnt < 1000; cnt++) {
            height++;
            dsdn_submitter_saw(submitter, &(struct dsdn_da_height){.height = height, .time_ms = height * cases[i][0]});
        }
        assert_int_equal(cnt, cases[i][1]);
    }
}

/* A caller may post again before it runs the submitter. */
static void a_false_height_is_trouble_as_soon_as_it_is_known(void **state)
{
    (void)state;
    for (uint32_t cnt = 1; cnt <= 2; cnt++) {
        reply(send_blob(), "'result':9000");
        run();
        give_head(height);
        read_empty(44);
        assert_true(submission->phase == DSDN_SUBMIT_FAILED && trouble->cnt == cnt);
        assert_contains(trouble->error.message, "the node returned height 9000");
        assert_pause(3000 * (uint64_t)cnt);
    }
    run();
    assert_int_equal(trouble->cnt, 2);
}

static void the_head_of_an_earlier_submission_does_not_count_on_avail(void **state)
{
    (void)state;
    reopen_with("avail-1", (struct dsdn_submitter_options){.window = 0});
    http_reply(send_blob(), 200, "{'block_number':101}");
    run();
    run();
    assert_contains(http_next()->url, "/v2/status");
    read_blob();
    struct dsdn_http_call *call = send_blob();
    assert_true(http_calls == call && !call->next);
}

static void messages_that_avail_shares_do_not_name_celestia(void **state)
{
    char url[DSDN_PRIMARY_URL_MAX + 2] = "";
    (void)state;
    reopen_with("avail-1", (struct dsdn_submitter_options){.window = 0});
    http_reply(send_blob(), 200, "{'block_number':9000}");
    run();
    run();
    read_empty(44);
    http_reply(http_next(), 200, "{'blocks':{'latest':100}}");
    assert_int_equal(dsdn_submitter_run(submitter, HEAD, 0, NULL), 0);
    assert_int_equal(trouble->cnt, 1);
    assert_string_equal(trouble->meaning.advice, "check that the DA node is trustworthy");

    assert_int_equal(dsdn_primary_check_url(url, &error), DSDN_E_USAGE);
    assert_string_equal(error.message, "the URL of the DA node is missing");
    memset(url, 'a', sizeof url - 1);
    assert_int_equal(dsdn_primary_check_url(url, &error), DSDN_E_USAGE);
    assert_string_equal(error.message, "the URL of the DA node can have at most 511 characters");
}

/* ---- Celestia as a layer ---- */

static void padding_cannot_be_posted_to(void **state)
{
    struct dsdn_da_post *post;
    (void)state;
    assert_int_equal(da->ops->post_open(da, &(struct dsdn_da_post_options){.ns = dsdn_namespace_tail_padding}, &post, NULL), DSDN_E_USAGE);
}

static struct dsdn_da_counter counter_of(const char *method)
{
    struct dsdn_da_counter counter;
    uint32_t index = 0;
    do assert_true(dsdn_da_counter(da, index++, &counter));
    while (strcmp(counter.method, method) != 0);
    return counter;
}

static void fail_a_read(void)
{
    struct dsdn_da_height unread;
    enum dsdn_da_answer answer;
    assert_int_equal(dsdn_da_next(da, 0, &unread, &answer, &error), DSDN_E_AGAIN);
    http_fail(http_next(), DSDN_HTTP_CONNECT);
    assert_int_equal(dsdn_da_next(da, 1, &unread, &answer, &error), DSDN_E_AGAIN);
    assert_int_equal(answer, DSDN_DA_UNAVAILABLE);
}

static void reads_and_posts_are_counted_together(void **state)
{
    struct dsdn_text t;
    (void)state;
    fail_a_read();
    assert_true(dsdn_da_health(da).cannot_read && dsdn_da_health(da).cannot_post);
    reply(send_blob(), "'result':101");
    run();
    give_head(101);
    struct dsdn_da_counter heads = counter_of("header.NetworkHead");
    assert_true(heads.calls == 2 && heads.failures == 1 && heads.microseconds == 2 * (uint64_t)HTTP_TOOK_US);
    assert_int_equal(dsdn_da_health(da).responses, 0);
    dsdn_text_init(&t, 2000, 0);
    dsdn_da_write(da, &t);
    assert_contains(t.bytes, json_of("'blob.Submit':{'calls':1,'failures':0,'microseconds':1500,'slowest':1500,'sent':"));
    assert_contains(t.bytes, json_of("'received':37}"));
    assert_contains(t.bytes, json_of("'PRESENT':2"));
    dsdn_text_free(&t);
}

static void counters_outlast_a_new_trusted_header(void **state)
{
    (void)state;
    fail_a_read();
    assert_int_equal(dsdn_da_seek(da, 6, &(struct dsdn_origin){.height = 5, .hash = {1}}, NULL), 0);
    assert_true(dsdn_da_wanted(da) == 6 && !dsdn_da_health(da).cannot_read);
    assert_int_equal(counter_of("header.NetworkHead").failures, 1);
}

static void a_record_of_64_blobs_is_resumed_and_the_lowest_head_counts(void **state)
{
    (void)state;
    uint8_t ids[65][32] = {{0}}, record[DSDN_SUBMIT_RECORD_MAX + 1] = {0};
    struct dsdn_submit s = {.phase = DSDN_SUBMIT_IDLE};
    struct dsdn_da_blob blobs[64];
    for (uint8_t i = 0; i < 65; i++) ids[i][0] = i;
    for (uint8_t i = 0; i < 64; i++)
        blobs[i] = (struct dsdn_da_blob){.bytes = i ? filler : NULL, .commitment = {i}};
    assert_int_equal(dsdn_submit_begin(&s, (const uint8_t(*)[32])ids, 65, NULL), DSDN_E_USAGE);
    assert_int_equal(dsdn_submit_begin(&s, (const uint8_t(*)[32])ids, 64, NULL), DSDN_OK);
    const size_t len = dsdn_submit_send(&s, HEAD, record);
    assert_int_equal(dsdn_submit_resume(&s, record, len + 1, 0, NULL), DSDN_E_MALFORMED);
    assert_true(!dsdn_submit_resume(&s, record, len, 0, NULL) && s.read_to == HEAD);
    dsdn_submit_ended(&s, HEAD);
    dsdn_submit_ended(&s, HEAD + 1);
    dsdn_submit_saw(&s, &(struct dsdn_da_height){.height = HEAD + 1, .blobs = blobs, .blob_cnt = 64});
    assert_true(s.ended == HEAD && s.phase == DSDN_SUBMIT_LOOKING);
    record[4] = 0;
    assert_int_equal(dsdn_submit_resume(&s, record, 24, 0, NULL), DSDN_E_MALFORMED);
}

static void a_longer_retry_delay_is_the_first_pause_and_a_huge_fee_is_unknown(void **state)
{
    (void)state;
    assert_false(tear_down(NULL) || setenv("DA_RETRY_DELAY_MS", "10000", 1));
    assert_int_equal(dsdn_primary_open(
                         &(struct dsdn_primary_options){
                             .url = "http://a.test", .without_token = true, .ns = {[19] = 't'}, .from = 1},
                         &da, NULL),
                     0);
    assert_int_equal(
        dsdn_submitter_new(
            da, &(struct dsdn_submitter_options){.seed = 1, .post.gas_price = UINT64_C(100000000000000)},
            &submitter, NULL),
        0);
    assert_int_equal(unsetenv("DA_RETRY_DELAY_MS"), 0);
    http_reply(send_blob(), 401, "");
    run();
    assert_int_equal(dsdn_submitter_state(submitter)->fee, 0);
    assert_pause(10000);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_pause_doubles_from_three_seconds_to_a_minute_until_blobs_land),
        TEST(a_failure_after_the_blobs_were_seen_is_no_trouble),
        TEST(the_head_is_requested_again_until_it_has_been_read),
        TEST(each_submission_asks_for_its_own_head_at_once),
        TEST(the_record_has_the_documented_bytes_and_goes_when_the_disk_allows),
        TEST(a_submission_has_at_most_64_blobs_and_7_mib),
        TEST(price_timeout_and_namespace_reach_the_node_and_the_accounts),
        TEST(a_result_that_is_no_height_is_an_unknown_outcome),
        TEST(only_an_unknown_outcome_shortens_the_window),
        TEST(losses_cost_four_blocks_as_far_as_the_recent_fees_cover_them),
        TEST(the_fees_of_earlier_days_cover_nothing),
        TEST(a_wasted_advance_is_made_up_before_the_next_risk),
        TEST(reposting_at_most_doubles_the_fees_under_congestion),
        TEST(a_call_that_stays_unanswered_is_ended_with_growing_patience),
        TEST(the_pause_can_have_a_lower_limit),
        TEST(faster_blocks_lengthen_the_window),
        TEST(a_false_height_is_trouble_as_soon_as_it_is_known),
        TEST(the_head_of_an_earlier_submission_does_not_count_on_avail),
        TEST(messages_that_avail_shares_do_not_name_celestia),
        TEST(padding_cannot_be_posted_to),
        TEST(reads_and_posts_are_counted_together),
        TEST(counters_outlast_a_new_trusted_header),
        TEST(a_record_of_64_blobs_is_resumed_and_the_lowest_head_counts),
        TEST(a_longer_retry_delay_is_the_first_pause_and_a_huge_fee_is_unknown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
