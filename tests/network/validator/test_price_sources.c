/* link: --wrap=dsdn_http_start --wrap=dsdn_http_done --wrap=dsdn_http_end_call --wrap=workers_add
   --wrap=clock_ticks --wrap=clock_time */
/* What a validator says about price sources that it cannot use.  The HTTP calls are mocks. */
#include "tests/support/host_says.h"

#include "net/http.h"
#include "products/network/validator/prices.h"

static struct host host;
static struct prices prices;
static long status; /* 0: no answer */
static int open_calls;

INSTEAD(int, dsdn_http_start,
        (struct dsdn_http * http, const struct dsdn_http_request *r, struct dsdn_http_call **call, ERROR))
{
    int rc = call_fails("start", why);
    assert_true(r->get && r->timeout_ms == 77 && r->answer_max == DSDN_QUOTE_RESPONSE_MAX);
    *call = (void *)http;
    open_calls += !rc;
    return rc;
}

INSTEAD(bool, dsdn_http_done, (const struct dsdn_http_call *call, struct dsdn_http_answer *answer))
{
    *answer = (struct dsdn_http_answer){.end = DSDN_HTTP_ANSWERED, .status = status};
    return (void)call, status != 0;
}

INSTEAD(void, dsdn_http_end_call, (struct dsdn_http * http, struct dsdn_http_call *call))
{
    (void)http, (void)call;
    open_calls--;
}

INSTEAD(void, workers_add, (struct workers * w, enum work_kind kind, struct work_item *item))
{
    assert_true((void *)w == &host && kind == WORK_USER);
    item->run(item);
    item->done(item);
}

static int open_sources(const char *text)
{
    memset(&prices, 0, sizeof prices);
    return prices_open(&prices, &(struct validator_options){.price_sources = {text}, .price_source_cnt = 1},
                       &host, NULL);
}

static int begin(void **unused)
{
    (void)unused;
    forget_lines();
    host.lines = *noted_lines();
    host.jobs = (void *)&host;
    return open_sources("https://a.invalid/#price=usd http://b.invalid/#price=usd");
}

static const char *problem_with(long http_status)
{
    status = http_status;
    prices_ask(&prices, 0, 77, 0);
    assert_int_equal(open_calls, 0);
    return prices.next.problems[1];
}

static void sources_are_checked_at_the_start(void **unused)
{
    (void)unused;
    assert_has(said, "source 2 does not use https");
    assert_lacks(said, "source 1");
    assert_int_equal(open_sources("https://a.invalid/#unknown=usd"), DSDN_E_USAGE);
    assert_int_equal(open_sources("fixed:0,05"), DSDN_E_USAGE);
    assert_int_equal(open_sources("fixed:0"), DSDN_E_USAGE);
    assert_int_equal(open_sources("fixed:0.05 https://a.invalid/#price=usd"), DSDN_OK);
    assert_has(problem_with(500), "HTTP status 500");
    assert_int_equal(prices.latest.quotes[0].price, 50000000);
}

static void a_round_says_why_it_has_no_price(void **unused)
{
    (void)unused;
    assert_has(problem_with(302), "HTTP status 302; redirects are not followed");
    assert_lacks(problem_with(204), "redirects");
    assert_lacks(problem_with(400), "redirects");
    fail_named("start", DSDN_E_IO);
    assert_has(problem_with(200), "start was made to fail");
    prices.cancelled = true;
    assert_has(problem_with(0), "cancelled");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(sources_are_checked_at_the_start, begin),
        cmocka_unit_test_setup(a_round_says_why_it_has_no_price, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
