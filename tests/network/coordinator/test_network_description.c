/* The YAML file of `init --config`. */
#include "products/network/coordinator/description.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define KEY     "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
#define PEER_ID "12D3KooW9pP4Seg3kZYhySpuVjn1RPdQBsUFZKiFxGMGQN5MeL6A"
#define NAMED   "network: {name: n}\n"

static struct description d;
static struct genesis_options o;
static struct dsdn_error error;

static int parse(const char *text)
{
    return description_parse((struct dsdn_view){(const uint8_t *)text, strlen(text)}, "f.yml", &d, &o,
                             &error);
}

static int reset(void **unused)
{
    (void)unused;
    config_free(&d.network);
    accounts_free(&o.accounts);
    memset(&d, 0, sizeof d);
    memset(&o, 0, sizeof o);
    return 0;
}

static void every_key_is_read(void **unused)
{
    (void)unused;
    assert_true(parameters_add(&o.parameters, "max_validators=7"));
    assert_int_equal(
        parse("network: {name: n, chain_id: c}\n"
              "genesis:\n"
              "  validators: [{pubkey: 'ed25519:" KEY "', stake: 2.5, name: v}]\n"
              "  parameters: {min_stake: 2, max_validators: 9, epoch_duration: 60, voting_period: 7200}\n"
              "bootstrap_nodes: [/dns4/a.test/tcp/1/p2p/" PEER_ID ", '/ip6/::1/tcp/2/p2p/" KEY
              "', /ip4/127.0.0.1/tcp/3, b.test]\n"
              "regions: [{name: r, nodes: 100}]\n"),
        0);
    const struct genesis_validator *v = o.accounts.validators;
    const char *const peers[] = {(KEY "@a.test:1"), (KEY "@[::1]:2"), "127.0.0.1:3", "b.test" };
    assert_true(!strcmp(o.network, "c") && !strcmp(d.name, "n"));
    assert_true(v->units == 250000000 && !strcmp(v->name, "v") && v->key[31] == 31);
    assert_int_equal(o.parameters.value[DSDN_PARAMETER_stake_min_validator], 200000000);
    assert_int_equal(o.parameters.value[DSDN_PARAMETER_max_validators], 7);
    assert_int_equal(o.parameters.value[DSDN_PARAMETER_validator_epoch_ms], 60000);
    assert_true(o.parameters.chosen[DSDN_PARAMETER_vote_ms] &&
                o.parameters.value[DSDN_PARAMETER_vote_ms] == 7200000);
    for (size_t i = 0; i < 4; i++) assert_string_equal(d.network.static_peers.items[i], peers[i]);
    assert_true(d.region_cnt == 1 && d.regions[0].node_cnt == 100 && !strcmp(d.regions[0].name, "r"));
}

static void a_mistake_is_named(void **unused)
{
    static const char *const cases[][2] = {
        {"", "no network.name"},
        {"network: [", "f.yml: line"},
        {"network: {name: ../n}", "1 to 16 letters"},
        {"network: {name: a234567890123456x}", "1 to 16 letters"},
        {NAMED NAMED, "line 2: network is set twice"},
        {NAMED "---\n" NAMED, "second document"},
        {NAMED "region:", "unknown key \"region\""},
        {NAMED "regions: r", "expected a list"},
        {NAMED "regions: &r [*r]", "expected a mapping"},
        {NAMED "regions: [{name: r, nodes: 101}]", "up to 100"},
        {NAMED "regions: [&r {name: r, nodes: 1}, *r]", "occurs twice"},
        {NAMED "genesis: {validators: [{pubkey: 'ed25519:...'}]}", "pubkey must be"},
        {NAMED "genesis: {validators: [{pubkey: " KEY ", stake: 0}]}", "stake must be"},
        {NAMED "genesis: {parameters: {x: 1}}", "unknown parameter"},
        {NAMED "genesis: {parameters: {min_stake: ''}}", "whole number"},
        {NAMED "genesis: {parameters: {min_stake: 99999999999999}}", "whole number"},
        {NAMED "genesis: {parameters: {vote_ms: 7200000, voting_period: 7200}}", "set twice"},
        {NAMED "bootstrap_nodes: [/unix/a/tcp/1]", "multiaddr"},
        {NAMED "bootstrap_nodes: [/dns4/a/tcp/1/p2p/12D3]", "multiaddr"},
        {NAMED "bootstrap_nodes: [/dns4/a/tcp/99999]", "HOST:PORT"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        if (parse(cases[i][0]) != DSDN_E_USAGE || !strstr(error.message, cases[i][1]))
            fail_msg("%s: %s", cases[i][0], error.message);
        reset(unused);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test_teardown(every_key_is_read, reset),
                                       cmocka_unit_test(a_mistake_is_named)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
