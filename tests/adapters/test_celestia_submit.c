/* Submissions to a Celestia node: the state machine, what the chain's answers mean, the submitter against the
 * devnet, and what it costs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <signal.h>
#include <cmocka.h>

#include "adapters/celestia/cost.h"
#include "adapters/celestia/reader.h"
#include "adapters/celestia/submit.h"
#include "tests/support/devnet_util.h"

/* ---- submission: the state machine ---------------------------------------------------------------- */

static void see(struct dsdn_submit *s, uint64_t height, const struct dsdn_da_blob *blobs, uint32_t cnt)
{
    struct dsdn_da_height h = {.height = height, .blobs = blobs, .blob_cnt = cnt};
    dsdn_submit_saw(s, &h);
}

static const struct dsdn_submit_meaning included = {DSDN_OUTCOME_INCLUDED, ""},
                                        refused = {DSDN_OUTCOME_REFUSED, ""},
                                        later = {DSDN_OUTCOME_LATER, ""},
                                        unknown = {DSDN_OUTCOME_UNKNOWN, ""};

static void test_submit_machine(void **state)
{
    static const uint8_t names[2][32] = {{1}, {2}};
    static const uint8_t alike[2][32] = {{1}, {1}};
    const struct dsdn_da_blob both[4] = {{.index = 0, .bytes = names[0], .len = 1, .commitment = {9}},
                                         {.index = 1, .bytes = names[0], .len = 1, .commitment = {2}},
                                         {.index = 2, .bytes = names[0], .len = 1, .commitment = {1}},
                                         {.index = 3, .bytes = names[0], .len = 1, .commitment = {1}}};
    struct dsdn_submit s = {.phase = DSDN_SUBMIT_IDLE}, again;
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint8_t record[DSDN_SUBMIT_RECORD_MAX];
    (void)state;
    assert_int_equal(dsdn_submit_begin(&s, alike, 2, &error), DSDN_E_USAGE);
    assert_int_equal(dsdn_submit_begin(&s, names, 0, &error), DSDN_E_USAGE);
    assert_int_equal(dsdn_submit_begin(&s, names, 2, &error), 0);
    assert_int_equal(dsdn_submit_begin(&s, names, 2, &error), DSDN_E_USAGE);
    see(&s, 90, both, 4); /* nothing was sent yet */
    assert_int_equal(s.phase, DSDN_SUBMIT_READY);
    /* not taken: over when everything up to the head of the answer was read, and not before */
    (void)dsdn_submit_send(&s, 100, record);
    dsdn_submit_answered(&s, later, 0, &error);
    see(&s, 101, NULL, 0);
    assert_int_equal(s.phase, DSDN_SUBMIT_LOOKING);
    dsdn_submit_ended(&s, 102);
    assert_int_equal(s.phase, DSDN_SUBMIT_LOOKING);
    see(&s, 102, NULL, 0);
    assert_int_equal(s.phase, DSDN_SUBMIT_FAILED);
    /* unknown: the window is counted from the end of the call, however long it was open */
    assert_int_equal(dsdn_submit_begin(&s, names, 2, &error), 0);
    (void)dsdn_submit_send(&s, 102, record);
    for (uint64_t h = 103; h <= 200; h++) see(&s, h, NULL, 0);
    dsdn_submit_answered(&s, unknown, 0, &error);
    dsdn_submit_ended(&s, 200);
    see(&s, 201, both, 2); /* one blob of two is not it: all of a transaction are at one height */
    for (uint64_t h = 202; h < 200 + DSDN_SUBMIT_WINDOW; h++) see(&s, h, NULL, 0);
    assert_int_equal(s.phase, DSDN_SUBMIT_LOOKING);
    struct dsdn_submit gap = s;
    see(&gap, 201 + DSDN_SUBMIT_WINDOW, NULL, 0); /* a height is missing: absence is not shown */
    assert_int_equal(gap.phase, DSDN_SUBMIT_LOOKING);
    see(&s, 200 + DSDN_SUBMIT_WINDOW, NULL, 0);
    assert_int_equal(s.phase, DSDN_SUBMIT_FAILED);
    /* it lands while the call is open, whatever the answer will say */
    assert_int_equal(dsdn_submit_begin(&s, names, 2, &error), 0);
    (void)dsdn_submit_send(&s, 300, record);
    see(&s, 302, both, 4);
    assert_int_equal(s.phase, DSDN_SUBMIT_DONE);
    assert_int_equal(s.height, 302);
    assert_int_equal(s.indices[0], 2);
    assert_int_equal(s.indices[1], 1);
    dsdn_submit_answered(&s, unknown, 0, &error);
    see(&s, 303, both, 4); /* a duplicate is nothing */
    assert_int_equal(s.phase, DSDN_SUBMIT_DONE);
    assert_int_equal(s.height, 302);
    /* sent while the node was away, by who knew no head yet: looking begins with the first height that he reads */
    assert_int_equal(dsdn_submit_begin(&s, names, 2, &error), 0);
    (void)dsdn_submit_send(&s, 0, record);
    dsdn_submit_answered(&s, later, 0, &error);
    see(&s, 310, NULL, 0);
    dsdn_submit_ended(&s, 312);
    see(&s, 311, NULL, 0);
    assert_int_equal(s.phase, DSDN_SUBMIT_LOOKING);
    see(&s, 312, NULL, 0);
    assert_int_equal(s.phase, DSDN_SUBMIT_FAILED);
    /* a record takes it up again, looking from where it was sent; a damaged one does not */
    assert_int_equal(dsdn_submit_begin(&s, names, 2, &error), 0);
    size_t len = dsdn_submit_send(&s, 400, record);
    assert_int_equal(dsdn_submit_resume(&again, record, len, 380, &error), 0);
    assert_int_equal(again.phase, DSDN_SUBMIT_LOOKING);
    assert_int_equal(again.read_to, 400);
    assert_int_equal(again.blob_cnt, 2);
    see(&again, 401, both, 4);
    assert_int_equal(again.phase, DSDN_SUBMIT_DONE);
    /* who reads on higher up has read what is below; the program may have ended a moment ago */
    assert_int_equal(dsdn_submit_resume(&again, record, len, 450, &error), 0);
    dsdn_submit_ended(&again, 460);
    for (uint64_t h = 450; h < 460 + DSDN_SUBMIT_WINDOW; h++) see(&again, h, NULL, 0);
    assert_int_equal(again.phase, DSDN_SUBMIT_LOOKING);
    see(&again, 460 + DSDN_SUBMIT_WINDOW, NULL, 0);
    assert_int_equal(again.phase, DSDN_SUBMIT_FAILED);
    /* the first height that will be read is not read yet, even if the window ends with it */
    assert_int_equal(dsdn_submit_resume(&again, record, len, 450 + DSDN_SUBMIT_WINDOW, &error), 0);
    dsdn_submit_ended(&again, 450);
    see(&again, 450 + DSDN_SUBMIT_WINDOW, both, 4);
    assert_int_equal(again.phase, DSDN_SUBMIT_DONE);
    for (size_t i = 0; i < len; i++) {
        record[i] ^= 4;
        assert_int_not_equal(dsdn_submit_resume(&again, record, len, 0, &error), 0);
        record[i] ^= 4;
        assert_int_not_equal(dsdn_submit_resume(&again, record, i, 0, &error), 0);
    }
    /* heights that the node made up, for the blobs and for its head, are not waited for */
    dsdn_submit_answered(&s, included, 9000000000, &error);
    dsdn_submit_ended(&s, 9000000000);
    dsdn_submit_ended(&s, 410);
    for (uint64_t h = 401; h <= 410 + DSDN_SUBMIT_WINDOW; h++) see(&s, h, NULL, 0);
    assert_int_equal(s.phase, DSDN_SUBMIT_FAILED);
    assert_non_null(strstr(s.error.message, "9000000000"));
    assert_int_equal(dsdn_submit_begin(&s, names, 1, &error), 0);
    (void)dsdn_submit_send(&s, 500, record);
    dsdn_fail(&error, DSDN_E_MALFORMED, "blob too large");
    dsdn_submit_answered(&s, refused, 0, &error);
    assert_int_equal(s.phase, DSDN_SUBMIT_FAILED);
    assert_string_equal(s.error.message, "blob too large");
}

#define HASH "9C1E3B0E5A7A0D0E4B1C2D3E4F5061728394A5B6C7D8E9F00112233445566778"

/* The words of celestia-app v9 and celestia-node v0.31, and what proxies say. */
static void test_submit_outcomes(void **state)
{
    static const struct {
        enum dsdn_submit_outcome outcome;
        const char *message, *advice; /* a part of it */
    } cases[] = {
        {DSDN_OUTCOME_UNKNOWN,
         "rpc error: code = Unavailable desc = connection error: desc = \"transport: Error while dialing: "
         "dial tcp "
         "127.0.0.1:9090: connect: connection refused\"",
         "cannot reach its --core.ip"},
        {DSDN_OUTCOME_LATER,
         "broadcast tx error: hash " HASH
         " error: insufficient minimum gas price for this node; got: 173utia, "
         "required: 346utia (min gas price: 0.004 utia/gas): insufficient fee code: 13",
         "gas price"},
        {DSDN_OUTCOME_LATER,
         "broadcast tx error: hash " HASH
         " error: insufficient gas price for the network; got: 1utia, required: "
         "3utia (min gas price: 0.01 utia/gas): insufficient fee code: 13",
         "gas price"},
        {DSDN_OUTCOME_REFUSED,
         "broadcast tx error: hash " HASH
         " error: not enough gas to pay for blobs (minimum: 81920, got: 100): "
         "insufficient fee code: 13",
         "estimate the gas"},
        {DSDN_OUTCOME_REFUSED,
         "broadcast tx error: hash " HASH
         " error: out of gas in location: ReadFlat; gasWanted: 80000, gasUsed: "
         "80120: out of gas code: 11",
         "gas"},
        {DSDN_OUTCOME_REFUSED,
         "broadcast tx error: hash " HASH
         " error: spendable balance 10utia is smaller than 400utia: insufficient "
         "funds code: 5",
         "send TIA"},
        {DSDN_OUTCOME_UNKNOWN, "broadcast tx error: hash " HASH " error:  code: 19", ""},
        {DSDN_OUTCOME_LATER, "broadcast tx error: hash " HASH " error:  code: 20", "full"},
        {DSDN_OUTCOME_REFUSED, "broadcast tx error: hash " HASH " error:  code: 21", "smaller"},
        {DSDN_OUTCOME_REFUSED, "broadcast tx error: hash " HASH " error: blob(s) too large code: 11139", ""},
        {DSDN_OUTCOME_REFUSED, "broadcast tx error: hash " HASH " error:  code: 4294967295", "look up"},
        {DSDN_OUTCOME_UNKNOWN, "broadcast tx error: hash " HASH " error:  code: 4294967296", ""},
        {DSDN_OUTCOME_UNKNOWN, "broadcast tx error: hash " HASH " error:  code: x", ""},
        /* three endpoints: one may have it */
        {DSDN_OUTCOME_UNKNOWN,
         "broadcast tx error: hash " HASH " error:  code: 20?broadcast tx error: hash " HASH
         " error:  code: 19",
         ""},
        {DSDN_OUTCOME_UNKNOWN,
         "broadcast tx error: hash " HASH " error:  code: 20?rpc error: code = DeadlineExceeded desc = x",
         ""},
        {DSDN_OUTCOME_LATER,
         "tx with hash " HASH
         " was rejected by the node with execution code: 13 and log: insufficient minimum gas "
         "price for this node; got: 1utia, required: 3utia",
         "gas price"},
        {DSDN_OUTCOME_LATER,
         "tx with hash " HASH " was rejected by the node with execution code: 32 and log: account sequence "
         "mismatch, expected 5, got 6: incorrect account sequence",
         "account"},
        {DSDN_OUTCOME_LATER, "account sequence mismatch, expected 5, got 4: incorrect account sequence",
         "account"},
        {DSDN_OUTCOME_UNKNOWN, "tx execution failed with code 11: out of gas in location: x", ""},
        /* said behind a broadcast that was taken */
        {DSDN_OUTCOME_UNKNOWN, "transaction with hash " HASH " not found", ""},
        {DSDN_OUTCOME_UNKNOWN, "tx: " HASH " not found in txTracker; likely failed during broadcast", ""},
        {DSDN_OUTCOME_LATER, "tx: " HASH " not found in tx client txTracker; likely failed during broadcast",
         ""},
        {DSDN_OUTCOME_UNKNOWN, "eviction poll timeout: transaction " HASH " was evicted ", ""},
        {DSDN_OUTCOME_UNKNOWN, "tx already in mempool", ""},
        {DSDN_OUTCOME_UNKNOWN, "context deadline exceeded", ""},
        {DSDN_OUTCOME_UNKNOWN, "context canceled", ""},
        {DSDN_OUTCOME_UNKNOWN, "rpc error: code = Unavailable desc = error reading from server: EOF", ""},
        {DSDN_OUTCOME_REFUSED,
         "node is running without state access. run with --core.ip <CORE NODE IP> to resolve", "--core.ip"},
        {DSDN_OUTCOME_LATER,
         "failed to setup a tx client: rpc error: code = Unavailable desc = connection error: desc = "
         "\"transport: "
         "Error while dialing: dial tcp 127.0.0.1:9090: connect: connection refused\"",
         "--core.ip"},
        {DSDN_OUTCOME_REFUSED, "account for signer celestia1abc not found", "send TIA"},
        {DSDN_OUTCOME_REFUSED, "rpc error: code = NotFound desc = account celestia1abc not found",
         "send TIA"},
        {DSDN_OUTCOME_LATER, "tx queue full or has stopped", ""},
        {DSDN_OUTCOME_LATER, "error parsing sequence mismatch: unexpected wrong sequence error: x", ""},
        {DSDN_OUTCOME_REFUSED, "state: estimated gas price exceeds max gas price in tx config", "gas price"},
        {DSDN_OUTCOME_REFUSED, "missing permission to invoke 'Submit' (need 'write')", "write"},
        {DSDN_OUTCOME_REFUSED, "HTTP 401: the token is missing, expired or not this node's", "token"},
        {DSDN_OUTCOME_REFUSED, "HTTP status 404", "URL"},
        {DSDN_OUTCOME_REFUSED, "HTTP status 413", "proxy"},
        {DSDN_OUTCOME_LATER, "HTTP status 429", "limit"},
        {DSDN_OUTCOME_LATER, "HTTP status 503", ""},
        {DSDN_OUTCOME_UNKNOWN, DSDN_RPC_FOREIGN_BUSY, ""},
        {DSDN_OUTCOME_UNKNOWN, "HTTP status 502", ""},
        {DSDN_OUTCOME_UNKNOWN, "HTTP status 504", ""},
        {DSDN_OUTCOME_LATER, "no connection", "running"},
        {DSDN_OUTCOME_UNKNOWN, "the connection closed before the response was complete", ""},
        {DSDN_OUTCOME_UNKNOWN, "the response is not JSON: no value at byte 0", ""},
        {DSDN_OUTCOME_UNKNOWN, "something new", ""}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_rpc_end end = {.meaning = {DSDN_DA_UNAVAILABLE, DSDN_RETRY_BACKOFF}};
        dsdn_fail(&end.error, DSDN_E_AGAIN, "http://localhost:26658: blob.Submit: %s", cases[i].message);
        struct dsdn_submit_meaning got = dsdn_submit_meaning(&end);
        if (got.outcome != cases[i].outcome || !strstr(got.advice, cases[i].advice) || !*got.advice)
            fail_msg("%s: %s, %s", cases[i].message, dsdn_submit_outcome_name(got.outcome), got.advice);
    }
    /* Once the request may have been sent, no wording of the HTTP client may pass for a refusal. */
    for (enum dsdn_http_end how = DSDN_HTTP_TIMEOUT; how < DSDN_HTTP_END_CNT; how++) {
        struct dsdn_rpc_end failed = {.meaning = {DSDN_DA_UNAVAILABLE, DSDN_RETRY_BACKOFF}};
        dsdn_fail(&failed.error, DSDN_E_AGAIN, "http://localhost:26658: blob.Submit: %s", dsdn_http_end_text(how));
        assert_int_equal(dsdn_submit_outcome(&failed), DSDN_OUTCOME_UNKNOWN);
    }
    /* The host name means nothing, in the prefix or in the details of a failed handshake. */
    for (enum dsdn_http_end how = DSDN_HTTP_RESOLVE; how < DSDN_HTTP_END_CNT; how++) {
        struct dsdn_rpc_end failed = {.meaning = {DSDN_DA_UNAVAILABLE, DSDN_RETRY_BACKOFF}};
        dsdn_fail(&failed.error, DSDN_E_AGAIN, "https://node.invalid: blob.Submit: %s%s",
                  dsdn_http_end_text(how),
                  how == DSDN_HTTP_TLS ? ": SSL_ERROR_SYSCALL in connection to node.invalid:443" : "");
        assert_int_equal(dsdn_submit_outcome(&failed),
                         how <= DSDN_HTTP_TLS ? DSDN_OUTCOME_LATER : DSDN_OUTCOME_UNKNOWN);
    }
    struct dsdn_rpc_end end = {.meaning = {DSDN_DA_MALFORMED, DSDN_RETRY_NEVER}}; /* -32602 */
    assert_int_equal(dsdn_submit_outcome(&end), DSDN_OUTCOME_REFUSED);
    end.meaning = (struct dsdn_rpc_meaning){DSDN_DA_PRESENT, DSDN_RETRY_NEVER};
    static const char *const results[] = {"252607", "0", "null", "\"7\"", "1.5", "9223372036854775808"};
    for (size_t i = 0; i < sizeof results / sizeof *results; i++) {
        end.result = (struct dsdn_view){(const uint8_t *)results[i], strlen(results[i])};
        assert_int_equal(dsdn_submit_outcome(&end), i ? DSDN_OUTCOME_UNKNOWN : DSDN_OUTCOME_INCLUDED);
    }
}

/* ---- submission against the devnet ---------------------------------------------------------------- */

/* Of a call.  Its time runs on while the test reads heights, and a refusal that is fetched too late is none. */
enum { PATIENCE_MS = 60000 };

struct saved {
    uint8_t record[DSDN_SUBMIT_RECORD_MAX];
    size_t len; /* 0: none is open */
    uint32_t cnt, removed;
    int fail;
    uint64_t ms; /* the submitter's clock */
};

static int save(void *self, const uint8_t *record, size_t len, struct dsdn_error *error)
{
    struct saved *s = self;
    if (s->fail) return dsdn_fail(error, s->fail, "no disk");
    if (len) memcpy(s->record, record, len);
    s->len = len;
    s->cnt += len != 0;
    s->removed += len == 0;
    return DSDN_OK;
}

static struct dsdn_da *posting_to(const char *url, const uint8_t *ns)
{
    struct dsdn_primary_options options = {.url = url, .without_token = true, .from = 1, .timeout_ms = PATIENCE_MS};
    struct dsdn_da *da;
    memcpy(options.ns, ns, DSDN_NAMESPACE_LEN);
    assert_int_equal(dsdn_primary_open(&options, &da, NULL), 0);
    return da;
}

static uint64_t test_clock(void *self)
{
    return ((struct saved *)self)->ms;
}

/* Runs until the blobs are in a block, or refused for good; posts again what failed.  The devnet makes a
 * block every few rounds.  The number of sendings. */
static uint32_t run_submission(struct devnet *d, struct dsdn_reader *r, struct dsdn_submitter *s,
                               struct saved *saved, const struct dsdn_view *blobs, uint32_t cnt)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint32_t sent = 1;
    for (int i = 0; i < 4000; i++) {
        struct dsdn_da_height h;
        enum dsdn_da_answer answer;
        const struct dsdn_submit *state = dsdn_submitter_state(s);
        if (state->phase == DSDN_SUBMIT_DONE) return sent;
        if (state->phase == DSDN_SUBMIT_FAILED) {
            if (state->meaning.outcome == DSDN_OUTCOME_REFUSED) return sent;
            /* a pause of a block at least, and only a clock ends it */
            assert_false(dsdn_submitter_free_to_post(s));
            saved->ms += 2999;
            assert_false(dsdn_submitter_free_to_post(s));
            saved->ms += 90000;
            assert_true(dsdn_submitter_free_to_post(s));
            assert_int_equal(dsdn_submitter_post(s, blobs, cnt, &error), 0);
            sent++;
        }
        if (dsdn_submitter_run(s, dsdn_reader_head(r).height, 5, &error)) fail_msg("%s", error.message);
        if (i % 4 == 3) (void)devnet_produce(d, 1);
        while (dsdn_reader_next(r, 20, &h, &answer, &error) == 0) dsdn_submitter_saw(s, &h);
    }
    fail_msg("the submission does not end");
    return 0;
}

/* What was being posted when the program was killed is nowhere: after `window` heights it may be posted anew.
 */
static void test_submission_window(void **state)
{
    struct devnet d;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct saved saved = {.len = 0};
    struct dsdn_submit killed = {.phase = DSDN_SUBMIT_IDLE};
    uint8_t record[DSDN_SUBMIT_RECORD_MAX], names[1][32] = {{7}};
    struct dsdn_submitter *s;
    struct dsdn_reader *r;
    struct dsdn_da_height h;
    enum dsdn_da_answer answer;
    (void)state;
    assert_int_equal(
        devnet_start(
            &d, &(struct devnet_options){.blocks = DEVNET_ON_DEMAND, .first_blocks = 3, .skip_auth = true}),
        0);
    struct dsdn_endpoint_options node = {.url = d.url, .without_token = true, .timeout_ms = PATIENCE_MS};
    struct dsdn_reader_options ro = {.endpoints = &node, .endpoint_cnt = 1, .from = 1, .poll_ms = 5};
    struct dsdn_submitter_options so = {
        .window = 4, .save = save, .clock_ms = test_clock, .self = &saved};
    memcpy(ro.ns + 19, "dsdntest2", 9);
    struct dsdn_da *da = posting_to(d.url, ro.ns);
    assert_int_equal(dsdn_submit_begin(&killed, (const uint8_t(*)[32])names, 1, &error), 0);
    size_t len = dsdn_submit_send(&killed, 3, record);
    assert_int_equal(dsdn_reader_new(&ro, &r, &error), 0);
    assert_int_equal(dsdn_submitter_new(da, &so, &s, &error), 0);
    assert_int_equal(dsdn_submitter_resume(s, record, len, 1, &error), 0);
    const struct dsdn_submit *now = dsdn_submitter_state(s);
    for (int i = 0; i < 4000 && now->phase == DSDN_SUBMIT_LOOKING; i++) {
        assert_int_equal(dsdn_submitter_run(s, dsdn_reader_head(r).height, 5, &error), 0);
        if (now->ended) (void)devnet_produce(&d, 1);
        while (now->phase == DSDN_SUBMIT_LOOKING && dsdn_reader_next(r, 20, &h, &answer, &error) == 0)
            dsdn_submitter_saw(s, &h);
    }
    assert_int_equal(now->phase, DSDN_SUBMIT_FAILED);
    assert_int_equal(now->read_to, now->ended + 4);
    dsdn_submitter_free(s);
    dsdn_da_close(da);
    dsdn_reader_free(r);
    devnet_stop(&d);
}

/* After an unknown outcome the wait is short for as long as the fees at risk stay within the advance. */
static void test_small_fees_are_risked(void **state)
{
    static const uint8_t bytes[300] = {1};
    const struct dsdn_view blob = {bytes, sizeof bytes};
    const uint64_t fee = dsdn_celestia_estimate(sizeof bytes, 1, 1, DSDN_PRICE_MIN);
    const struct {
        uint64_t bound;
        uint32_t windows[4];
    } cases[] = {{0, {44, 44, 44, 44}}, {fee - 1, {4, 41, 4, 41}}, {fee, {4, 4, 37, 4}}, {2 * fee, {4, 4, 4, 33}}};
    struct devnet d;
    (void)state;
    assert_int_equal(devnet_start(&d, &(struct devnet_options){.first_blocks = 3, .skip_auth = true}), 0);
    assert_true(devnet_fault(&d, "{\"kind\":\"error\",\"method\":\"blob.Submit\",\"text\":\"rpc error: code = Unavailable\"}") > 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_submitter_options o = {.repost_fee_max = cases[i].bound};
        struct dsdn_da_height empty = {.height = 3};
        struct dsdn_submitter *s;
        struct dsdn_da *da = posting_to(d.url, (const uint8_t[DSDN_NAMESPACE_LEN]){[19] = 't', 'e', 's', 't'});
        assert_int_equal(dsdn_submitter_new(da, &o, &s, NULL), 0);
        const struct dsdn_submit *now = dsdn_submitter_state(s);
        for (size_t n = 0; n < 4; n++) {
            uint64_t head = empty.height;
            assert_int_equal(dsdn_submitter_post(s, &blob, 1, NULL), 0);
            while (!now->ended) assert_int_equal(dsdn_submitter_run(s, head, 100, NULL), 0);
            while (now->phase == DSDN_SUBMIT_LOOKING) {
                empty.height++;
                dsdn_submitter_saw(s, &empty);
            }
            assert_int_equal(now->phase, DSDN_SUBMIT_FAILED);
            assert_int_equal(empty.height - head, cases[i].windows[n]);
        }
        dsdn_submitter_free(s);
        dsdn_da_close(da);
    }
    devnet_stop(&d);
}

/* The record has the fee, so the wait is short after a restart too.  A record without one is waited out. */
static void test_small_fees_are_risked_after_a_restart(void **state)
{
    static const uint8_t name[1][32] = {{1}};
    const struct {
        uint32_t fee, window;
    } cases[] = {{0, DSDN_SUBMIT_WINDOW}, {1000, DSDN_SUBMIT_WINDOW_SHORT}, {1001, DSDN_SUBMIT_WINDOW_SHORT}};
    struct dsdn_da *da = posting_to("http://127.0.0.1:1", (const uint8_t[DSDN_NAMESPACE_LEN]){[19] = 't', 'e', 's', 't'});
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint8_t record[DSDN_SUBMIT_RECORD_MAX];
        struct dsdn_submit killed = {.phase = DSDN_SUBMIT_IDLE};
        struct dsdn_submitter *s;
        assert_int_equal(dsdn_submit_begin(&killed, name, 1, NULL), 0);
        killed.fee = cases[i].fee;
        size_t len = dsdn_submit_send(&killed, 3, record);
        assert_int_equal(dsdn_submitter_new(da, &(struct dsdn_submitter_options){.repost_fee_max = 1000}, &s, NULL), 0);
        assert_int_equal(dsdn_submitter_resume(s, record, len, 1, NULL), 0);
        assert_int_equal(dsdn_submitter_state(s)->window, cases[i].window);
        dsdn_submitter_free(s);
    }
    dsdn_da_close(da);
}

/* One fault a line. */
static void make_trouble(struct devnet *d, const char *faults)
{
    char one[128];
    for (size_t len; *faults; faults += len + (faults[len] != 0)) {
        len = strcspn(faults, "\n");
        snprintf(one, sizeof one, "%.*s", (int)len, faults);
        assert_true(devnet_fault(d, one) > 0);
    }
}

static void test_submission(void **state)
{
    static const struct {
        const char *fault;
        enum dsdn_submit_phase phase;
        uint32_t sent, landed;
        const char *trouble; /* a part of the advice; NULL: none was had */
    } cases[] = {
        {NULL, DSDN_SUBMIT_DONE, 1, 1, NULL},
        {"{\"kind\":\"submit_late\",\"value\":5,\"times\":1}", DSDN_SUBMIT_DONE, 1, 1, "posted again"},
        {"{\"kind\":\"submit_taken\",\"times\":1}", DSDN_SUBMIT_DONE, 1, 1, NULL},
        {"{\"kind\":\"submit_restart\",\"value\":150,\"times\":1}", DSDN_SUBMIT_DONE, 1, 1, NULL},
        /* libcurl says a request again when the connection that dies has served before */
        {"{\"kind\":\"refuse\",\"value\":13,\"times\":1}\n{\"kind\":\"submit_taken\",\"times\":1}",
         DSDN_SUBMIT_DONE, 2, 1, NULL},
        {"{\"kind\":\"submit_lost\",\"times\":1}", DSDN_SUBMIT_DONE, 2, 1, NULL},
        {"{\"kind\":\"submit_twice\",\"value\":2,\"times\":1}", DSDN_SUBMIT_DONE, 1, 2, NULL},
        {"{\"kind\":\"sequence\",\"times\":2}", DSDN_SUBMIT_DONE, 3, 1, NULL},
        {"{\"kind\":\"refuse\",\"value\":13,\"times\":1}", DSDN_SUBMIT_DONE, 2, 1, NULL},
        {"{\"kind\":\"refuse\",\"value\":19,\"times\":1}", DSDN_SUBMIT_DONE, 1, 1, NULL},
        {"{\"kind\":\"refuse\",\"value\":20,\"times\":1}", DSDN_SUBMIT_DONE, 2, 1, NULL},
        {"{\"kind\":\"status\",\"value\":503,\"method\":\"blob.Submit\",\"times\":1}", DSDN_SUBMIT_DONE, 2, 1,
         NULL},
        {"{\"kind\":\"refuse\",\"value\":5}", DSDN_SUBMIT_FAILED, 1, 0, "send TIA"},
        {"{\"kind\":\"refuse\",\"value\":11}", DSDN_SUBMIT_FAILED, 1, 0, "gas"},
        {"{\"kind\":\"refuse\",\"value\":21}", DSDN_SUBMIT_FAILED, 1, 0, "smaller"},
    };
    struct devnet d;
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint8_t ns[DSDN_NAMESPACE_LEN] = {0}, bytes[3][900];
    (void)state;
    memcpy(ns + 19, "dsdntest2", 9);
    assert_int_equal(
        devnet_start(
            &d, &(struct devnet_options){.blocks = DEVNET_ON_DEMAND, .first_blocks = 3, .skip_auth = true}),
        0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct saved saved = {.len = 0};
        struct dsdn_endpoint_options node = {
            .url = d.url, .without_token = true, .timeout_ms = PATIENCE_MS, .retry_delay_ms = 1};
        struct dsdn_reader_options ro = {
            .endpoints = &node, .endpoint_cnt = 1, .from = 1, .poll_ms = 5, .ahead = 8, .seed = 1};
        struct dsdn_submitter_options so = {.post.timeout_ms = PATIENCE_MS,
                                            .seed = 5,
                                            .save = save,
                                            .clock_ms = test_clock,
                                            .self = &saved};
        struct dsdn_reader *r;
        struct dsdn_submitter *s;
        struct dsdn_view blobs[3];
        memcpy(ro.ns, ns, sizeof ns);
        struct dsdn_da *da = posting_to(d.url, ns);
        for (uint32_t b = 0; b < 3; b++) {
            memset(bytes[b], (int)(16 * i + b + 1), sizeof bytes[b]);
            blobs[b] = (struct dsdn_view){bytes[b], 100 + 400 * b};
        }
        assert_int_equal(dsdn_reader_new(&ro, &r, &error), 0);
        assert_int_equal(dsdn_submitter_new(da, &so, &s, &error), 0);
        if (cases[i].fault) make_trouble(&d, cases[i].fault);
        assert_true(dsdn_submitter_free_to_post(s));
        assert_int_equal(dsdn_submitter_post(s, blobs, 3, &error), 0);
        assert_false(dsdn_submitter_free_to_post(s));
        assert_int_equal(dsdn_submitter_post(s, blobs, 3, &error), DSDN_E_USAGE);
        /* without a durable record nothing is sent */
        saved.fail = DSDN_E_NO_SPACE;
        assert_int_equal(dsdn_submitter_run(s, 0, 0, &error), DSDN_E_NO_SPACE);
        assert_int_equal(dsdn_submitter_state(s)->phase, DSDN_SUBMIT_READY);
        saved.fail = 0;
        uint32_t sent = run_submission(&d, r, s, &saved, blobs, 3);
        const struct dsdn_submit *done = dsdn_submitter_state(s);
        if (done->phase != cases[i].phase || sent != cases[i].sent)
            fail_msg("case %zu: phase %d after %u: %s", i, done->phase, sent, done->error.message);
        assert_int_equal(saved.cnt, sent);
        const struct dsdn_submitter_trouble *trouble = dsdn_submitter_trouble(s);
        assert_int_equal(trouble->cnt != 0, done->phase == DSDN_SUBMIT_FAILED);
        if (cases[i].trouble) assert_non_null(strstr(trouble->meaning.advice, cases[i].trouble));
        struct saved open = saved;
        assert_int_equal(dsdn_submitter_run(s, 0, 0, &error), 0);
        assert_int_equal(saved.len, 0); /* the record is of no use any more, and removed once */
        uint32_t removed = saved.removed;
        assert_int_equal(dsdn_submitter_run(s, 0, 0, &error), 0);
        assert_int_equal(saved.removed, removed);
        devnet_clear(&d);
        uint64_t head = (uint64_t)devnet_produce(&d, 5);
        assert_true(head > 0);
        /* what is on the chain now, and where */
        uint32_t landed = 0;
        assert_int_equal(dsdn_reader_seek(r, 1, &error), 0);
        while (dsdn_reader_wanted(r) <= head) {
            struct dsdn_da_height h;
            enum dsdn_da_answer answer;
            assert_int_equal(dsdn_reader_next(r, 60000, &h, &answer, &error), 0);
            for (uint32_t b = 0; b < h.blob_cnt; b++) {
                if (!dsdn_equal32(h.blobs[b].commitment, done->commitments[1])) continue;
                landed++;
                if (landed > 1) continue;
                assert_int_equal(h.height, done->height);
                assert_int_equal(b, done->indices[1]);
                assert_memory_equal(h.blobs[b].bytes, bytes[1], blobs[1].len);
            }
        }
        if (landed != cases[i].landed) fail_msg("case %zu: landed %u times", i, landed);
        struct dsdn_submitter_spent spent = dsdn_submitter_spent(s);
        assert_int_equal(spent.blobs, done->phase == DSDN_SUBMIT_DONE ? 3 : 0);
        if (done->phase == DSDN_SUBMIT_DONE) {
            assert_int_equal(spent.gas, 75000 + 3 * 700 + (1 + 2 + 2) * 4096);
            assert_int_equal(spent.utia, (spent.gas * 4 + 999) / 1000);
        }
        /* a new process that knows only the record finds it */
        if (done->phase == DSDN_SUBMIT_DONE) {
            struct dsdn_submitter *next;
            assert_int_equal(dsdn_submitter_new(da, &so, &next, &error), 0);
            assert_int_equal(dsdn_submitter_resume(next, open.record, open.len, 1, &error), 0);
            assert_int_equal(dsdn_reader_seek(r, dsdn_submitter_state(next)->head0 + 1, &error), 0);
            assert_int_equal(run_submission(&d, r, next, &saved, blobs, 3), 1);
            assert_int_equal(dsdn_submitter_state(next)->height, done->height);
            dsdn_submitter_free(next);
        }
        dsdn_submitter_free(s);
        dsdn_da_close(da);
        dsdn_reader_free(r);
    }
    devnet_stop(&d);
}

/* ---- cost ----------------------------------------------------------------------------------------- */

/* Within a tenth. */
static bool near(uint64_t utia, uint64_t expected)
{
    return utia * 10 >= expected * 9 && utia * 10 <= expected * 11;
}

static void test_cost(void **state)
{
    static const uint64_t lens[] = {1, 478, 479, 960, 961};
    (void)state;
    assert_int_equal(dsdn_celestia_gas(lens, 5, 0), 75000 + 5 * 700 + 4096 * (1 + 1 + 2 + 2 + 3));
    assert_int_equal(dsdn_celestia_gas(lens, 0, 0), 75000);
    assert_int_equal(dsdn_celestia_gas((const uint64_t[]){0}, 1, 0), 0);
    assert_int_equal(dsdn_celestia_fee(100000, DSDN_PRICE_MIN), 400);
    assert_int_equal(dsdn_celestia_fee(100001, DSDN_PRICE_MIN), 401);
    assert_int_equal(dsdn_celestia_fee(1, 1), 1);
    assert_int_equal(dsdn_celestia_fee(0, DSDN_PRICE_MAX), 0);
    assert_true(dsdn_celestia_fee(UINT64_MAX, UINT64_MAX) == UINT64_MAX);
    assert_true(dsdn_celestia_fee(UINT64_MAX, 1000000000) == UINT64_MAX);
    assert_true(dsdn_celestia_fee(UINT64_MAX - 1, 1000000000) == UINT64_MAX - 1);
    /* the rule of thumb of cost.h, at the price that makes it so */
    assert_true(near(dsdn_celestia_estimate(900, 64, DSDN_CALL_RULE, DSDN_PRICE_RULE) / 64, 100));
    assert_true(near(dsdn_celestia_estimate(10240, 64, DSDN_CALL_RULE, DSDN_PRICE_RULE) / 64, 1000));
    assert_true(near(dsdn_celestia_estimate(102400, 64, DSDN_CALL_RULE, DSDN_PRICE_RULE) / 64, 10000));
    assert_true(near(dsdn_celestia_estimate(10240, DSDN_MONTH_BLOBS, DSDN_CALL_RULE, DSDN_PRICE_RULE),
                     30ull * DSDN_UTIA_PER_TIA));
    /* one transaction each is the sum of its parts */
    uint64_t one = dsdn_celestia_fee(dsdn_celestia_gas((const uint64_t[]){10240}, 1, 0), DSDN_PRICE_MIN);
    assert_int_equal(dsdn_celestia_estimate(10240, 30000, 1, DSDN_PRICE_MIN), one * 30000);
    assert_int_equal(dsdn_celestia_estimate(10240, 3, 0, DSDN_PRICE_MIN), one * 3);
    assert_int_equal(dsdn_celestia_estimate(1, 5, 2, 1000000000), 3 * 75000 + 5 * (4096 + 700));
    assert_int_equal(dsdn_celestia_estimate(10240, 0, 1, DSDN_PRICE_MIN), 0);
    assert_int_equal(dsdn_celestia_estimate(0, 5, 1, DSDN_PRICE_MIN), 0);
    assert_true(dsdn_celestia_estimate(UINT32_MAX, UINT64_MAX, UINT32_MAX, UINT64_MAX) == UINT64_MAX);
    print_message("30,000 blobs of 10 KB a month: %.1f TIA at 0.004 utia alone, %.1f in full calls\n",
                  (double)dsdn_celestia_estimate(10240, 30000, 1, DSDN_PRICE_MIN) / 1e6,
                  (double)dsdn_celestia_estimate(10240, 30000, 64, DSDN_PRICE_MIN) / 1e6);
}

int main(int argc, char **argv)
{
    if (argc > 1) cmocka_set_test_filter(argv[1]);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_submit_machine), cmocka_unit_test(test_submit_outcomes),
        cmocka_unit_test(test_submission),     cmocka_unit_test(test_submission_window), cmocka_unit_test(test_small_fees_are_risked),
        cmocka_unit_test(test_small_fees_are_risked_after_a_restart),
        cmocka_unit_test(test_cost),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
