/* The adaptive rate against models of providers' limits, with a client that always has a request to send. */
#include "adapters/celestia/rate.h"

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
            dsdn_rate_refused(&r->rate, r->rate.round, r->now_ms, p->window ? (uint64_t)p->period_ms - into_period : 1000);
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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_constant_limit_is_used_with_few_refusals),
                                       cmocka_unit_test(the_rate_recovers_when_the_limit_is_raised),
                                       cmocka_unit_test(requests_that_were_under_way_together_make_one_pause),
                                       cmocka_unit_test(a_stray_refusal_does_not_starve_a_client_that_asks_little)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
