/* When Celestia heights cannot be read from peers: there are none, they have pruned, or the trusted header has expired. */
#include "adapters/submit.h"
#include "tests/support/heights_net.h"

static void without_peers_it_is_unavailable_and_it_cannot_post(void **state)
{
    (void)state;
    struct chain_peer *joined = reader_of(shared, 1, 1);
    struct dsdn_submitter *submitter;
    struct dsdn_error why = DSDN_ERROR_INIT;
    run(2000);
    expect_failure(joined, DSDN_E_AGAIN, DSDN_DA_UNAVAILABLE, "no peers are connected");
    assert_true(dsdn_da_health(joined->da).cannot_post);
    assert_int_equal(dsdn_submitter_new(joined->da, &(struct dsdn_submitter_options){.seed = 1}, &submitter, NULL), DSDN_OK);
    assert_int_equal(dsdn_submitter_post(submitter, &(struct dsdn_view){(const uint8_t *)"blob", 4}, 1, &why), DSDN_E_USAGE);
    assert_non_null(strstr(why.message, "peers cannot post"));
    dsdn_submitter_free(submitter);
}

static uint32_t looks;

static void count_look(void *self)
{
    (void)self;
    looks++;
}

static void pruned_needs_most_peers_to_have_passed_the_height(void **state)
{
    (void)state;
    struct chain_peer *behind = maker_of(shared, 1, 100), *liar = add_peer(NULL), *joined = reader_of(shared, 90, 90);
    assert_non_null(peer_net_link(joined->host, behind->host));
    assert_non_null(peer_net_link(joined->host, liar->host));
    claim(liar, joined, 5000, 6000);
    joined->heights->options.look_further = count_look;
    run(20000);
    assert_int_equal(looks, 0);
    assert_int_equal(joined->answer, DSDN_DA_UNAVAILABLE);

    dial(joined, maker_of(shared, 1200, 0));
    run(4900);
    assert_int_equal(joined->answer, DSDN_DA_UNAVAILABLE);
    run(400);
    expect_failure(joined, DSDN_E_INCOMPLETE, DSDN_DA_PRUNED, "height 101: the peers no longer have it");
    assert_int_not_equal(looks, 0);
    assert_true(dsdn_da_health(joined->da).too_old);

    /* As after a switch to a checkpoint. */
    const struct dsdn_origin trusted = proof_chain_origin(shared, 1250);
    assert_int_equal(dsdn_da_seek(joined->da, 1250, &trusted, NULL), DSDN_OK);
    read_to(joined, PAST, 5000);
    assert_false(dsdn_da_health(joined->da).too_old);
    assert_int_equal(status_of(joined).span_cnt, 1);
}

static void peers_that_connect_to_us_do_not_decide_on_pruned(void **state)
{
    (void)state;
    struct chain_peer *a = maker_of(shared, 1200, 1250), *b = maker_of(shared, 1200, 1250);
    struct chain_peer *pruned = reader_of(shared, 100, 100), *waiting = reader_of(shared, 1200, 1200);
    for (uint32_t i = 2; i < 4; i++) {
        dial(peers[i], a);
        dial(peers[i], b);
    }
    for (int i = 0; i < 3; i++) {
        struct chain_peer *liar = add_peer(NULL);
        assert_true(peer_net_link(liar->host, pruned->host) && peer_net_link(liar->host, waiting->host));
        claim(liar, pruned, 1, 2);
        claim(liar, waiting, 5000, 6000);
    }
    run(20000);
    assert_int_equal(pruned->answer, DSDN_DA_PRUNED);
    assert_int_equal(waiting->answer, DSDN_DA_UNAVAILABLE);
}

static void a_false_claim_to_hold_a_height_only_delays_pruned(void **state)
{
    (void)state;
    struct chain_peer *liar = add_peer(NULL), *joined = reader_of(shared, 1, 1);
    assert_non_null(peer_net_link(joined->host, liar->host));
    claim(liar, joined, 1, PAST);
    dial(joined, maker_of(shared, 1200, 0));
    run(16000);
    expect_failure(joined, DSDN_E_INCOMPLETE, DSDN_DA_PRUNED, "height 1: ");
}

/* Blocks are an hour apart, so the trusting period is 168 heights. */
static void an_expired_header_is_reported_and_may_be_accepted(void **state)
{
    (void)state;
    struct dsdn_devnet_config config = proof_chain_config();
    config.step_ms = 3600000;
    chain = proof_chain_new(net, &config, 200);
    proof_chain_grow(chain, 200, 0, 0);
    struct chain_peer *maker = maker_of(chain, 1, 0), *fresh = reader_of(chain, 1, 33), *old = reader_of(chain, 30, 32);
    struct chain_peer *stale = maker_of(chain, 1, 32);
    dial(fresh, maker);
    dial(old, maker);
    dial(old, stale);
    read_to(fresh, 200, 3000);
    assert_false(status_of(fresh).expired);
    assert_int_equal(dsdn_da_wanted(old->da), 33);
    expect_failure(old, DSDN_E_UNVERIFIED, DSDN_DA_BAD_HEADER, "trusting period");
    assert_true(dsdn_da_health(old->da).too_old);

    heights_accept_expired(old->heights);
    read_to(old, 200, 3000);
    run(2000);
    assert_true(status_of(old).expired && is_behind(old));
    expect_failure(old, DSDN_E_AGAIN, DSDN_DA_UNAVAILABLE, "too few peers confirm");
    stale->node->last = 0;
    run(1000);
    assert_true(status_of(old).expired && status_of(old).current);
}

/* Former validators sign a recent block on top of an expired one.  The honest peer shares everything below it. */
static void a_long_range_fork_does_not_become_current(void **state)
{
    (void)state;
    struct dsdn_devnet_config config = proof_chain_config();
    config.step_ms = 3600000;
    chain = proof_chain_new(net, &config, 200);
    proof_chain_grow(chain, 200, 0, 0);
    other = proof_chain_new(net, &config, 200);
    proof_chain_grow(other, 10, 0, 0);
    other->chain->config.step_ms = 0;
    other->now = dsdn_celestia_time_of(net->epoch_ms - UINT64_C(100) * 3600000);
    proof_chain_produce(other);
    other->now = dsdn_celestia_time_of(net->epoch_ms + net->now_ms);
    proof_chain_produce(other);
    struct chain_peer *honest = maker_of(chain, 1, 0), *former = maker_of(other, 1, 0), *misled = reader_of(other, 5, 5);
    assert_non_null(peer_net_link(misled->host, former->host));
    assert_non_null(peer_net_link(honest->host, misled->host));
    honest->host->deaf = true;
    heights_accept_expired(misled->heights);
    read_to(misled, 12, 3000);
    honest->host->deaf = false;
    run(20000);
    assert_true(is_behind(misled));
    assert_int_equal(misled->answer, DSDN_DA_BAD_HEADER);
    assert_false(has_banned(misled, honest));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(without_peers_it_is_unavailable_and_it_cannot_post),
        TEST(pruned_needs_most_peers_to_have_passed_the_height),
        TEST(peers_that_connect_to_us_do_not_decide_on_pruned),
        TEST(a_false_claim_to_hold_a_height_only_delays_pruned),
        TEST(an_expired_header_is_reported_and_may_be_accepted),
        TEST(a_long_range_fork_does_not_become_current),
    };
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, free_shared);
}
