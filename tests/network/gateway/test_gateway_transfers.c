/* link:  --wrap=dsdn_carry_new --wrap=dsdn_carry_fd --wrap=loop_watch
   --wrap=dsdn_client_new --wrap=dsdn_gateway_new --wrap=gateway_sites_open --wrap=remote_take
   --wrap=dsdn_carry_next --wrap=sites_counts --wrap=dsdn_gateway_take --wrap=dsdn_exchange_take
   --wrap=dsdn_carry_release --wrap=dsdn_exchange_step --wrap=sites_step --wrap=handlers_step
   --wrap=clock_ticks --wrap=clock_time */
/* How the gateway connects its transfers to files and sites. */
#include "tests/services/stubs.h"

#include "products/network/gateway/private.h"

static struct gateway gateway;
static uint64_t seeds[6];
static unsigned seed_cnt, inputs;
static bool for_site;

STUB(int, dsdn_carry_new,
     (const struct dsdn_carry_options *given_options, struct dsdn_carry **carrier, ERROR),
     assert_true(given_options->refusals && given_options->dialer), DSDN_OK)
STUB(int, dsdn_carry_fd, (const struct dsdn_carry *carrier), 9)
STUB(int, loop_watch, (struct loop * loop, int fd, ERROR), called("watch %d", fd), DSDN_OK)
STUB(struct dsdn_client *, dsdn_client_new, (const struct dsdn_client_options *given_options),
     called("tries %u", given_options->tries), seeds[seed_cnt++] = dsdn_load64(given_options->seed),
     (void *)&gateway)
STUB(struct dsdn_gateway *, dsdn_gateway_new, (const struct dsdn_gateway_options *given_options),
     assert_true(given_options->more == serve_more), seeds[seed_cnt++] = given_options->seed,
     (void *)&gateway)
STUB(int, gateway_sites_open, (struct gateway * p, uint64_t seed, ERROR), seeds[seed_cnt++] = seed, DSDN_OK)
STUB(bool, remote_take, (struct remote * remote, const struct dsdn_client_out *out), for_site)
STUB(bool, dsdn_carry_next, (struct dsdn_carry * carrier, struct dsdn_carry_in *in), inputs &&inputs--)
STUB_VOID(sites_counts, (const struct sites *sites, struct dsdn_gateway_counts *counts),
          counts->open = for_site)
STEP_VOID(dsdn_gateway_take, struct dsdn_gateway *g, const struct dsdn_client_out *out, uint64_t now_ms)
STEP_VOID(dsdn_exchange_take, struct dsdn_exchange *x, const struct dsdn_carry_in *in, uint64_t now_ms)
STEP_VOID(dsdn_carry_release, struct dsdn_carry *carrier, struct dsdn_carry_in *in)
STUB(uint64_t, dsdn_exchange_step, (struct dsdn_exchange * x, uint64_t now_ms), called("dsdn_exchange_step"),
     0)
STEP_VOID(sites_step, struct sites *sites, uint64_t now_ms)
STEP_VOID(handlers_step, struct handlers *handlers)

static int set_up(void **unused)
{
    static const struct gateway_options options;
    static struct p2p p2p = {.dialer = (void *)&gateway};
    reset_stubs();
    gateway.host.p2p = &p2p;
    gateway.options = &options, gateway.host.lines = *noted_lines(), seed_cnt = 0;
    assert_int_equal(gateway_fetch_open(&gateway, NULL), 0);
    assert_calls("watch 9 tries 2");
    return 0;
}

static int tear_down(void **unused)
{
    return 0;
}

static void each_start_has_a_new_key_and_new_seeds(void **unused)
{
    const struct dsdn_sign_key first = gateway.key;
    assert_true(!gateway_fetch_open(&gateway, NULL) && gateway.exchange.pin);
    assert_memory_not_equal(first.public_key, gateway.key.public_key, 32);
    for (size_t i = 0; i < COUNT(seeds); i++)
        for (size_t k = 0; k < i; k++) assert_int_not_equal(seeds[i], seeds[k]);
}

static void a_result_goes_to_sites_or_to_files(void **unused)
{
    struct dsdn_client_out out = {.what = DSDN_CLIENT_EVIDENCE, .node = gateway.key.public_key};
    for (int site = 0; site < 2; site++) {
        for_site = site, inputs = !site;
        gateway.exchange.take(gateway.exchange.self, &out);
        assert_int_equal(gateway_fetch_step(&gateway, NULL), 0);
        assert_calls(site ? "dsdn_exchange_step sites_step handlers_step dsdn_exchange_step"
                          : "dsdn_gateway_take dsdn_exchange_take dsdn_carry_release dsdn_exchange_step");
    }
    assert_has(said, "node %.16s sent signed data", hex_of(out.node));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_start_has_a_new_key_and_new_seeds),
        TEST(a_result_goes_to_sites_or_to_files),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
