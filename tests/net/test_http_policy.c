/* The HTTP policy and its rate against models of providers' limits, with a client that always has a request
 * to send. */
#include "net/download/http_policy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { MINUTE_MS = 60000 };

/* `quota` requests in each period: a token bucket, or a window that is refilled at once. */
struct provider {
    double quota, period_ms;
    bool window;
    double tokens;
};

struct run {
    struct dsdn_rate rate;
    uint64_t now_ms, served, refused;
};

static void play(struct run *r, struct provider *p, uint64_t length_ms)
{
    r->served = r->refused = 0;
    for (uint64_t end = r->now_ms + length_ms; r->now_ms < end;) {
        uint64_t into_period = ++r->now_ms % (uint64_t)p->period_ms;
        p->tokens += p->window ? (into_period ? 0 : p->quota) : p->quota / p->period_ms;
        if (p->tokens > p->quota) p->tokens = p->quota;
        if (dsdn_rate_take(&r->rate, r->now_ms)) continue;
        if (p->tokens >= 1) {
            p->tokens--;
            r->served++;
            dsdn_rate_served(&r->rate, r->now_ms);
        } else {
            r->refused++;
            dsdn_rate_refused(&r->rate, r->rate.round, r->now_ms,
                              p->window ? (uint64_t)p->period_ms - into_period : 1000);
        }
    }
}

static void a_constant_limit_is_used_with_few_refusals(void **state)
{
    struct provider providers[] = {{.quota = 2, .period_ms = 1000},
                                   {.quota = 10, .period_ms = 1000},
                                   {.quota = 100, .period_ms = 1000},
                                   {.quota = 25, .period_ms = 1000, .window = true},
                                   {.quota = 600, .period_ms = MINUTE_MS, .window = true}};
    (void)state;
    for (struct provider *p = providers; p < providers + sizeof providers / sizeof *providers; p++) {
        struct run r = {.now_ms = 1000000};
        uint64_t allowed = (uint64_t)(p->quota * 10 * MINUTE_MS / p->period_ms);
        play(&r, p, 2 * MINUTE_MS);
        play(&r, p, 10 * MINUTE_MS);
        assert_in_range(r.served, allowed * 80 / 100, allowed + (uint64_t)p->quota);
        assert_in_range(r.refused, 1, r.served / 40);
    }
}

static void the_rate_recovers_when_the_limit_is_raised(void **state)
{
    struct provider p = {.quota = 5, .period_ms = 1000};
    struct run r = {.now_ms = 1000000};
    (void)state;
    play(&r, &p, 5 * MINUTE_MS);
    p.quota = 500;
    play(&r, &p, 2 * MINUTE_MS);
    play(&r, &p, MINUTE_MS);
    assert_in_range(r.served, 400 * 60, 510 * 60);
}

static void requests_that_were_under_way_together_make_one_pause(void **state)
{
    struct dsdn_rate rate = {0};
    (void)state;
    assert_int_equal(dsdn_rate_take(&rate, 5000), 0);
    for (uint64_t i = 0; i < 32; i++) dsdn_rate_refused(&rate, 0, 5000 + i, 1000);
    assert_int_equal(rate.strikes, 1);
    assert_int_not_equal(dsdn_rate_take(&rate, 5999), 0);
    assert_int_equal(dsdn_rate_take(&rate, 6000), 0);
}

static void a_stray_refusal_does_not_starve_a_client_that_asks_little(void **state)
{
    struct provider generous = {.quota = 1000, .period_ms = 1000, .tokens = 1000};
    struct run r = {.now_ms = 1000000};
    (void)state;
    for (int i = 0; i < 3; i++) {
        for (uint64_t end = r.now_ms + 10 * MINUTE_MS; r.now_ms < end; r.now_ms += 1000)
            if (!dsdn_rate_take(&r.rate, r.now_ms)) dsdn_rate_served(&r.rate, r.now_ms);
        dsdn_rate_refused(&r.rate, r.rate.round, r.now_ms, 1000);
    }
    play(&r, &generous, 3000);
    assert_true(r.served >= 20);
}

/* A server that refuses with a bare 503: above its limit, and also every nth request. */
static struct run play_busy(double limit, uint64_t nth)
{
    struct http_policy policy = {.strain = 0};
    struct run r = {.now_ms = 1000000};
    double tokens = limit;
    for (const uint64_t end = r.now_ms + UINT64_C(4) * MINUTE_MS; r.now_ms < end; r.now_ms++) {
        if (tokens < limit) tokens += limit / 1000;
        if (dsdn_rate_take(&policy.rate, r.now_ms)) continue;
        const bool serves = tokens >= 1 && (r.served + r.refused + 1) % nth;
        const struct dsdn_http_answer answer = {.status = serves ? 200 : 503};
        tokens -= serves;
        r.served += serves;
        r.refused += !serves;
        http_policy_note(
            &policy, (struct http_attempt){&answer, http_judge(&answer), policy.rate.round, 1000}, r.now_ms);
    }
    return r;
}

static void a_limit_is_found_although_it_is_not_named(void **state)
{
    (void)state;
    for (uint64_t limit = 2; limit <= 200; limit *= 3) {
        const struct run r = play_busy((double)limit, UINT64_MAX);
        if (r.served < limit * 180 || r.refused > r.served / 5)
            fail_msg("limit %d: %d served, %d refused", (int)limit, (int)r.served, (int)r.refused);
    }
}

static void an_unreliable_server_is_read_at_full_speed(void **state)
{
    (void)state;
    for (uint64_t nth = 2; nth < 7; nth++) {
        const struct run r = play_busy(2000, nth);
        assert_true(r.served + r.refused > UINT64_C(3) * MINUTE_MS);
    }
}

static void each_response_has_its_verdict(void **state)
{
    static const struct {
        struct dsdn_http_answer answer;
        enum http_verdict verdict;
        int code;
        const char *message;
    } rows[] = {{{.status = 404, .retry_after_s = 1}, .verdict = HTTP_FINAL},
                {{.status = 403}, .verdict = HTTP_FINAL},
                {{.status = 403, .retry_after_s = 1}, .verdict = HTTP_LIMITED},
                {{.status = 429}, .verdict = HTTP_LIMITED},
                {{.status = 408}, .verdict = HTTP_BUSY},
                {{.status = 522, .retry_after_s = 1}, .verdict = HTTP_LIMITED},
                {{.status = 520, .end = DSDN_HTTP_TOO_LARGE}, .verdict = HTTP_BUSY},
                {{.end = DSDN_HTTP_DROPPED}, .verdict = HTTP_BUSY},
                {{.status = 200, .end = DSDN_HTTP_DROPPED}, .verdict = HTTP_BROKEN},
                {{.status = 200, .end = DSDN_HTTP_UNPACKS_TOO_LARGE}, .verdict = HTTP_FINAL},
                {{.status = 200}, HTTP_LIMITED, -32005, ""},
                {{.status = 400}, HTTP_LIMITED, 7, "Too Many Requests"},
                {{.status = 200}, HTTP_BUSY, -32007, "15/second reached"},
                {{.status = 401}, HTTP_FINAL, -32000, "no such key"}};
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const struct dsdn_http_answer *a = &rows[i].answer;
        const enum http_verdict got =
            rows[i].message ? http_judge_rpc_error(a, rows[i].code, rows[i].message) : http_judge(a);
        if (got != rows[i].verdict) fail_msg("row %zu: %d", i, got);
    }
}

static void an_unreadable_body_may_be_a_limit_or_bad_compression(void **state)
{
    static const struct {
        const char *body;
        bool packed, limited, damaged;
    } rows[] = {{"{\"error\":\"Rate limit exceeded\"}", true, true, false},
                {"{\"id\":0,\"error\":{\"code\":-32005}}", false, true, false},
                {"{\"jsonrpc\":", true, false, true},
                {"{\"jsonrpc\":", false, false, false},
                {"\x1f\x8b\x08", false, false, true},
                {"<html>", true, false, false}};
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const struct dsdn_http_answer a = {.status = 200,
                                           .packed = rows[i].packed,
                                           .body = {(const uint8_t *)rows[i].body, strlen(rows[i].body)}};
        assert_int_equal(http_judge_unreadable(&a), rows[i].limited ? HTTP_LIMITED : HTTP_FINAL);
        assert_int_equal(http_is_badly_packed(&a), rows[i].damaged);
    }
}

static void each_failure_to_unpack_leads_to_another_coding(void **state)
{
    static const enum dsdn_http_coding codings[] = {DSDN_HTTP_PACKED, DSDN_HTTP_PLAIN, DSDN_HTTP_AS_SENT,
                                                    DSDN_HTTP_PLAIN};
    struct http_policy policy = {0};
    (void)state;
    for (size_t i = 0; i < sizeof codings / sizeof *codings; i++) {
        const struct dsdn_http_answer a = {.end = DSDN_HTTP_BAD_PACKING, .status = 200, .coding = codings[i]};
        assert_int_equal(http_policy_coding(&policy), codings[i]);
        for (int together = 0; together < 2; together++)
            http_policy_note(&policy, (struct http_attempt){&a, HTTP_BROKEN, 0, 0}, 1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_unreadable_body_may_be_a_limit_or_bad_compression),
        cmocka_unit_test(each_failure_to_unpack_leads_to_another_coding),
        cmocka_unit_test(each_response_has_its_verdict),
        cmocka_unit_test(a_limit_is_found_although_it_is_not_named),
        cmocka_unit_test(an_unreliable_server_is_read_at_full_speed),
        cmocka_unit_test(a_constant_limit_is_used_with_few_refusals),
        cmocka_unit_test(the_rate_recovers_when_the_limit_is_raised),
        cmocka_unit_test(requests_that_were_under_way_together_make_one_pause),
        cmocka_unit_test(a_stray_refusal_does_not_starve_a_client_that_asks_little)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
