/* link: --wrap=host_run --wrap=host_find_network --wrap=host_join --wrap=host_open_log
 * --wrap=host_open_jobs --wrap=host_listen --wrap=host_listen_rpc --wrap=host_aside --wrap=host_announce
 * --wrap=dsdn_server_port --wrap=follower_state --wrap=follower_behind --wrap=dsdn_follow_status
 * --wrap=clock_ticks --wrap=upkeep_step --wrap=post_limit --wrap=relays_step --wrap=dsdn_http_start
 * --wrap=dsdn_http_done --wrap=dsdn_http_end_call --wrap=dsdn_node_new --wrap=dsdn_node_look
 * --wrap=dsdn_node_stale --wrap=dsdn_node_beats --wrap=dsdn_node_owes_beat --wrap=dsdn_node_counts
 * --wrap=dsdn_node_bids --wrap=dsdn_node_unpaid --wrap=dsdn_program_able --wrap=dsdn_gpu_find
 * --wrap=dsdn_chunks_open --wrap=dsdn_chunks_close --wrap=dsdn_chunks_set_quota
 * --wrap=dsdn_chunks_set_share --wrap=dsdn_chunks_usage --wrap=dsdn_follow_engine --wrap=dsdn_engine_root */
/* Which options a node refuses, and what the others become for its host and its decisions. */
#include "tests/network/node/service_rig.h"

static void options_that_contradict_each_other_are_refused(void **state)
{
    static const struct {
        const char *message;
        struct node_options options;
    } cases[] = {{"--mode must be", {.mode = "storage"}},
                 {"kernel", {.kernel = "gpu"}},
                 {"--bid needs --compute", {.bid_percent = 90}},
                 {"--bid-linux needs", {.computes = 1, .bid_percent = 90, .bid_programs = true}},
                 {"--bid-bonds must", {.bid_bonds = "much"}},
                 {"need --offer-price", {.offer_slots = 1}},
                 {"need --offer-price", {.offer_hours = 1}},
                 {"need --offer-price", {.offer_tier = "gold"}},
                 {"need --offer-price", {.offer_programs = true}},
                 {"at most 2814749", {.computes = 2, .compute_mb = 256, .offer_price = "2814750"}},
                 {"--offer-tier must", {SELLER, .offer_tier = "platinum"}},
                 {"--offer-hours must", {SELLER, .offer_hours = 25}},
                 {"at least the offered slots", {SELLER, .offer_slots = 3}},
                 {"at least the offered slots", {.compute_mb = 256, .offer_price = "1"}},
                 {"of at least 256", {.computes = 2, .compute_mb = 255, .offer_price = "1"}},
                 {"--offer-linux needs", {SELLER, .offer_programs = true}},
                 {"do not apply", {.mode = "bootstrap", .datacenter = true}},
                 {"do not apply", {.mode = "bootstrap", .host.peering.history_days = 1}},
                 {"do not apply", {.mode = "bootstrap", .host.peering.strangers_kib = 1}},
                 {"only one port",
                  {.mode = "bootstrap", .listen = "127.0.0.1:1", .host.peering.listen = "127.0.0.1:2"}},
                 {"needs --network", {.mode = "bootstrap"}}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct node_options o = cases[i].options;
        o.host.data = t.dir.text;
        if (node_run(&o, &error) != DSDN_E_USAGE || !strstr(error.message, cases[i].message))
            fail_msg("case %zu: %s", i, error.message);
    }
}

static void a_bootstrap_node_does_not_share_a_storage_directory(void **state)
{
    (void)state;
    t.options = (struct node_options){.host = {.data = t.dir.text, .peering.network = "test"},
                                      .mode = "bootstrap",
                                      .listen = "127.0.0.1:1"};
    assert_int_equal(node_run(&t.options, &error), 0);
    assert_string_equal(t.service.name, "bootstrap");
    assert_string_equal(t.host_options.peering.listen, "127.0.0.1:1");
    assert_int_equal(mkdir(sub(&t.dir, "chunks").text, 0700), 0);
    assert_int_equal(node_run(&t.options, &error), DSDN_E_USAGE);
}

static const char *budget_is_typed(const char *options)
{
    return strstr(options, "--post-budget") ? "post-budget" : NULL;
}

static void the_defaults_sell_nothing_and_post_directly(void **state)
{
    size_t len;
    (void)state;
    t.options.collect_s = UINT64_MAX;
    t.options.programs = true;
    start();
    assert_true(t.made.direct && !t.post_limit && !t.made.collect_ms && t.made.pins &&
                t.made.recall == node_recall);
    assert_true(!t.made.programs && !t.made.gpu.memory_mb && !t.made.offer.price && !t.made.bid.percent);
    assert_true(t.made.bid.bonds == 10 * TOKEN && t.made.offer.hours == 24);
    assert_true(t.store.keeps_trash && t.store.lost && t.service.prunes &&
                t.service.oldest_needed == node_oldest_needed);
    assert_string_equal(node.options->listen, "127.0.0.1:45840");
    assert_string_equal(node.options->http, "127.0.0.1:45841");
    assert_string_equal(node.options->host.genesis, sub(&t.dir, "genesis.json").text);
    uint8_t *url = slurp(sub(&t.dir, "http").text, &len);
    assert_int_equal(len, strlen("http://127.0.0.1:8"));
    assert_memory_equal(url, "http://127.0.0.1:8", len);
    free(url);
    t.options.post_budget = 1; /* as a variable sets it */
    t.options.collect_s = 0;
    start();
    assert_true(t.made.collect_ms == DSDN_NODE_ASKED);
    stop();
    t.options.host.first_typed = budget_is_typed;
    assert_int_equal(node_run(&t.options, &error), 0);
    assert_int_equal(t.service.open(&node, &error), DSDN_E_USAGE);
    assert_non_null(strstr(error.message, "--post-budget has no effect"));
}

static void options_reach_the_decisions(void **state)
{
    (void)state;
    t.options = (struct node_options){.host = {.data = t.dir.text,
                                               .coordinator = "http://a.invalid",
                                               .da = "celestia:http://b.invalid:1?namespace=00"},
                                      .quota_gb = 3,
                                      .post_budget = 50,
                                      .by_hand = true,
                                      .collect_s = 7,
                                      .computes = 2,
                                      .compute_mb = 256,
                                      .programs = true,
                                      .offer_price = "2814749",
                                      .offer_tier = "gold",
                                      .offer_slots = 2,
                                      .offer_hours = 720,
                                      .offer_programs = true,
                                      .bid_percent = 90,
                                      .bid_bonds = "2.5",
                                      .bid_programs = true,
                                      .kernel = "portable",
                                      .attests = true,
                                      .watches = 11,
                                      .datacenter = true};
    start();
    const struct dsdn_node_options *o = &t.made;
    assert_string_equal(node.options->host.da, "http://b.invalid:1");
    assert_true(node.options->host.peering.datacenter && node.kernel == DSDN_KERNEL_PORTABLE &&
                t.store.quota_bytes == 3 * GIB);
    assert_true(!o->direct && t.post_limit == 50 && o->by_hand && o->collect_ms == 7000);
    assert_true(o->computes == 2 && o->compute_mb == 256 && o->programs && o->attests && o->watches == 11 &&
                !o->watch_unasked && o->gpu.memory_mb == 4096);
    assert_true(o->offer.price == 2814749 * TOKEN && o->offer.hours == 720 && o->offer.slots == 2 &&
                o->offer.programs);
    assert_string_equal(dsdn_tier_name(o->offer.tier), "gold");
    assert_true(o->bid.percent == 90 && o->bid.bonds == 5 * TOKEN / 2 && o->bid.programs);
    t.lacks_isolation = true;
    start();
    assert_true(!o->programs && node.lacks.code && logged("no namespaces"));
    t.options.watches = UINT64_MAX;
    start();
    assert_true(o->watches == 20 && o->watch_unasked);
    t.options = (struct node_options){.host = t.options.host, .watches = UINT64_MAX};
    start();
    assert_int_equal(o->watches, 0);
}

static void options_reach_the_host(void **state)
{
    (void)state;
    t.options.threads = 3, t.options.computes = 1, t.options.cgroup = "/group", t.options.listen = "a.test:1";
    t.options.host.genesis = "own.json", t.options.host.da = "http://b.test:2";
    t.options.host.peering.network = "test";
    for (int programs = 0; programs <= 1; programs++) {
        t.options.programs = programs;
        start();
        assert_true(t.made.programs == programs && !t.made.by_hand && !t.made.attests &&
                    t.made.self == &node);
    }
    assert_true(t.threads == 3 && !t.host_options.peering.network && !t.host_options.peering.datacenter);
    assert_string_equal(node.options->listen, "a.test:1");
    assert_string_equal(node.options->host.genesis, "own.json");
    assert_string_equal(node.options->host.da, "http://b.test:2");
    t.service.close(&node);
    node.node = NULL;
    assert_true(dsdn_zero32(node.key.secret));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(options_that_contradict_each_other_are_refused),
        TEST(a_bootstrap_node_does_not_share_a_storage_directory),
        TEST(the_defaults_sell_nothing_and_post_directly),
        TEST(options_reach_the_decisions),
        TEST(options_reach_the_host),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
