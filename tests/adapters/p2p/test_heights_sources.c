/* A process with a Celestia node of its own takes heights from peers while that node fails or it is far
 * behind, and only then. */
#include "tests/support/heights_net.h"

enum { START = 1200, FIRST_NEW = PAST + 1, ANNOUNCED_MS = 30000 };

enum state { WORKS, DOWN, FROZEN, PRUNED, STATES };

static struct chain_peer *host;
static enum state node_state;
static struct dsdn_da_ops node_ops;
static uint64_t from_node; /* heights */

static int node_next(struct dsdn_da *da, uint32_t wait_ms, struct dsdn_da_height *height,
                     enum dsdn_da_answer *answer, struct dsdn_error *error)
{
    *answer = DSDN_DA_UNAVAILABLE;
    if (node_state == DOWN) return dsdn_fail(error, DSDN_E_AGAIN, "no connection");
    const int rc = chain_node_next(da, wait_ms, height, answer, error);
    from_node += !rc;
    return rc;
}

static struct dsdn_da_health node_health(const struct dsdn_da *da)
{
    const struct chain_node *n = (const struct chain_node *)da;
    return (struct dsdn_da_health){.too_old = n->wanted < n->first,
                                   .cannot_read = node_state == DOWN,
                                   .cannot_post = node_state == DOWN};
}

/* Its node has delivered the heights up to `last`, and fails from then on. */
static void start_host(enum state state, uint64_t last)
{
    node_state = WORKS;
    host = maker_of(shared, START, last);
    host->chain = shared;
    node_ops = *host->node->base.ops;
    node_ops.next = node_next;
    node_ops.health = node_health;
    host->node->base.ops = &node_ops;
    node_state = state;
    if (state == PRUNED) host->node->first = PAST;
    if (state == PRUNED) host->node->last = 0;
}

static void restart(void)
{
    end(NULL);
    begin(NULL);
}

static bool is_failing(void)
{
    return host->rc != DSDN_E_AGAIN || host->answer != DSDN_DA_FUTURE;
}

static void peers_make_up_for_the_node_until_it_returns(void **unused)
{
    (void)unused;
    for (enum state state = DOWN; state < STATES; state++, restart()) {
        start_host(state, START + 20);
        dial(host, maker_of(shared, 1, 0));
        read_to(host, PAST, 4000);
        for (int i = 0; i < 60; i++) {
            run(1000);
            const struct dsdn_da_health health = dsdn_da_health(host->da);
            assert_false(is_failing() || is_behind(host) || health.cannot_read || health.too_old);
            assert_int_equal(health.cannot_post, state == DOWN);
            assert_int_equal(status_of(host).from_peers, state != PRUNED);
        }
        assert_true(dsdn_da_head(host->da).height > PAST + 5);

        node_state = WORKS;
        host->node->last = 0;
        run(7000);
        assert_int_equal(dsdn_da_wanted(host->da), proof_chain_head(shared) + 1);
        assert_false(status_of(host).from_peers);

        /* It has stored and serves one unbroken history. */
        struct chain_peer *reader = reader_of(shared, START, START);
        dial(reader, host);
        read_to(reader, PAST + 5, 4000);
    }
}

/* It must have read a batch's origin to sign it, so it cannot wait for the usual announcements. */
static void a_coordinator_is_told_of_every_height(void **unused)
{
    (void)unused;
    for (int is_coordinator = 0; is_coordinator < 2; is_coordinator++, restart()) {
        struct chain_peer *honest = maker_of(shared, 1, 0);
        int lags = 0;
        start_host(DOWN, START + 20);
        dial(host, honest);
        read_to(host, PAST, 4000);
        for (int i = 0; i < 90; i++) {
            swarm_next(honest->host->swarm, NULL)->standing.roles =
                (uint8_t)(is_coordinator << ROLE_COORDINATOR);
            const uint64_t head = proof_chain_head(shared);
            run(1000);
            lags += i >= 30 && dsdn_da_wanted(host->da) <= head;
        }
        assert_int_equal(!lags, is_coordinator);
    }
}

static void peers_are_not_asked_while_the_node_works(void **unused)
{
    (void)unused;
    start_host(WORKS, 0);
    dial(host, maker_of(shared, 1, 0));
    run(60000);
    assert_true(dsdn_da_wanted(host->da) > FIRST_NEW + 5);
    assert_int_equal(status_of(host).received_bytes, 0);
}

/* The node has read a few heights less than the peer when Celestia stops. */
static void a_small_lead_of_a_peer_hides_no_outage(void **unused)
{
    (void)unused;
    start_host(DOWN, PAST - 2);
    host->log_is_complete = true;
    dial(host, maker_of(shared, 1, PAST));
    read_to(host, PAST, 15000);
    run(10);
    expect_failure(host, DSDN_E_AGAIN, DSDN_DA_UNAVAILABLE, "no connection");
    assert_true(dsdn_da_health(host->da).cannot_read);
}

static void the_failure_shows_when_the_peers_stop_too(void **unused)
{
    (void)unused;
    start_host(DOWN, START + 20);
    host->log_is_complete = true;
    dial(host, maker_of(shared, 1, PAST));
    read_to(host, PAST, 4000);
    run(ANNOUNCED_MS - 1000);
    assert_false(is_failing());
    run(2000);
    expect_failure(host, DSDN_E_AGAIN, DSDN_DA_UNAVAILABLE, "no connection");
    assert_true(dsdn_da_health(host->da).cannot_read);
}

/* It has the true chain up to START + 50, and then one that other validators have signed. */
static struct chain_peer *forger(void)
{
    struct dsdn_devnet_config config = proof_chain_config();
    strcpy(config.seed, "forger");
    other = proof_chain_new(net, &config, PAST);
    proof_chain_grow(other, START + 80, 0, 0);
    struct chain_peer *p = add_peer(NULL);
    chain_peer_read_node(p, shared, START);
    p->node->fork = other;
    p->node->fork_at = START + 51;
    p->node->last = START + 80;
    chain_peer_turn(p);
    return p;
}

static void liars_change_no_height_and_stop_nothing(void **unused)
{
    (void)unused;
    for (enum state state = DOWN; state <= FROZEN; state++, restart()) {
        start_host(state, START + 20);
        struct chain_peer *liar = forger(), *silent = add_peer(NULL);
        dial(host, liar);
        dial(host, silent);
        run(500);
        claim(silent, host, 1, 1000000);
        run(5000);
        assert_true(has_banned(host, liar));
        assert_in_range(dsdn_da_wanted(host->da), START + 21, START + 51);
        assert_true(dsdn_da_head(host->da).height <= START + 51);

        dial(host, maker_of(shared, 1, 0));
        read_to(host, PAST, 4000);
        run(3000);
        for (int i = 0; i < 60; i++) {
            run(1000);
            assert_false(is_failing() || is_behind(host));
            assert_in_range(proof_chain_head(shared) - dsdn_da_head(host->da).height, 0, 4);
        }
    }
}

static void a_claim_neither_delays_the_node_nor_hides_pruning(void **unused)
{
    (void)unused;
    start_host(PRUNED, START + 20);
    struct chain_peer *silent = add_peer(NULL);
    dial(host, silent);
    run(500);
    claim(silent, host, 1, 1000000);
    run(16000);
    expect_failure(host, DSDN_E_INCOMPLETE, DSDN_DA_PRUNED, "pruned");
    assert_true(dsdn_da_health(host->da).too_old);

    host->node->first = 0;
    for (int i = 0; i < 300; i++) {
        run(100);
        assert_int_equal(dsdn_da_wanted(host->da), proof_chain_head(shared) + 1);
        assert_false(is_failing() || is_behind(host));
    }
}

static void peers_do_not_replace_an_expired_header(void **unused)
{
    (void)unused;
    start_host(PRUNED, START + 20);
    struct chain_peer *honest = maker_of(shared, 1, 0);
    net->epoch_ms += 1000 * (uint64_t)DSDN_PRIMARY_PERIOD;
    dial(host, honest);
    run(20000);
    assert_int_equal(dsdn_da_wanted(host->da), START + 21);
    expect_failure(host, DSDN_E_UNVERIFIED, DSDN_DA_BAD_HEADER, "dsdn-replay doctor");
}

static void headers_that_rest_on_an_expired_one_wait_for_the_node(void **unused)
{
    (void)unused;
    start_host(DOWN, START + 20);
    heights_await_node(host->heights);
    dial(host, maker_of(shared, 1, 0));
    run(5000);
    assert_int_equal(dsdn_da_wanted(host->da), START + 21);
    node_state = WORKS;
    host->node->last++;
    read_to(host, PAST, 4000);
}

static void a_new_follower_hears_of_pruning_before_peers_are_asked(void **unused)
{
    (void)unused;
    start_host(PRUNED, START + 20);
    heights_prefer_checkpoint(host->heights, true);
    dial(host, maker_of(shared, 1, 0));
    run(5000);
    expect_failure(host, DSDN_E_INCOMPLETE, DSDN_DA_PRUNED, "pruned");
    assert_int_equal(dsdn_da_wanted(host->da), START + 21);
    heights_prefer_checkpoint(host->heights, false);
    read_to(host, PAST, 4000);
}

/* ---- far behind ---- */

/* Its node has all heights again, once the peers have told which they have. */
static void fall_behind(void)
{
    run(500);
    host->node->last = 0;
    from_node = 0;
    heights_prefer_others(host->heights, true);
}

static void far_behind_peers_come_first_and_the_node_goes_on(void **unused)
{
    (void)unused;
    start_host(WORKS, START + 20);
    dial(host, maker_of(shared, 1, PAST - 10));
    fall_behind();
    read_to(host, PAST, 500);
    assert_in_range(from_node, 10, 18);
    run(60000);
    assert_false(is_failing() || is_behind(host) || status_of(host).from_peers);

    struct chain_peer *reader = reader_of(shared, START, START);
    dial(reader, host);
    read_to(reader, PAST + 5, 4000);
}

static void far_behind_a_peer_that_withholds_costs_three_seconds(void **unused)
{
    (void)unused;
    start_host(WORKS, START + 20);
    struct chain_peer *silent = add_peer(NULL);
    dial(host, silent);
    run(500);
    claim(silent, host, 1, 1000000);
    fall_behind();
    for (int i = 0; i < 29; i++) {
        run(100);
        assert_false(is_failing() || from_node);
    }
    read_to(host, PAST, 200);
    for (int i = 0; i < 250; i++) { /* and it is not asked first again for a while */
        run(100);
        assert_int_equal(dsdn_da_wanted(host->da), proof_chain_head(shared) + 1);
    }
}

/* It announces everything, but has only what its own node lets through: 16 heights a second. */
static void far_behind_a_slow_peer_loses_its_turn(void **unused)
{
    (void)unused;
    start_host(WORKS, START + 4);
    struct chain_peer *slow = maker_of(shared, 1, START + 16);
    dial(host, slow);
    run(500);
    claim(slow, host, 1, 1000000);
    fall_behind();
    for (int i = 0; i < 9 && !from_node; i++) {
        slow->heights->announced_ms = net->now_ms; /* so that it does not take back its claim */
        slow->node->last += 8;
        chain_peer_turn(slow);
        slow->heights->owes = false;
        run(500);
        assert_true(i >= 5 || !from_node);
    }
    assert_true(status_of(host).received > 20 && dsdn_da_wanted(host->da) > PAST);
}

static void far_behind_headers_count_as_progress(void **unused)
{
    const struct dsdn_origin trusted = proof_chain_origin(shared, PAST);
    (void)unused;
    start_host(WORKS, START - 1);
    dial(host, maker_of(shared, 1, 0));
    fall_behind();
    net->latency_ms = 400; /* the way down takes several round trips, over three seconds in all */
    assert_int_equal(dsdn_da_seek(host->da, 1, &trusted, NULL), 0);
    assert_true(read_to(host, 1, 20000) > 3000);
    assert_int_equal(from_node, 0);
}

static void far_behind_a_forger_changes_no_height(void **unused)
{
    (void)unused;
    start_host(WORKS, START + 20);
    struct chain_peer *liar = forger();
    dial(host, liar);
    fall_behind();
    read_to(host, PAST, 3500);
    assert_true(has_banned(host, liar));
    assert_true(from_node >= PAST - (START + 50));
}

static void far_behind_the_node_still_confirms_an_expired_header(void **unused)
{
    (void)unused;
    start_host(WORKS, START + 20);
    dial(host, maker_of(shared, 1, 0));
    heights_await_node(host->heights);
    fall_behind();
    read_to(host, PAST, 500);
    assert_int_equal(from_node, 1);
}

static void far_behind_the_node_gives_the_first_height_of_a_new_span(void **unused)
{
    enum { SECOND = START + 60 }; /* the peer has no step for it */
    (void)unused;
    start_host(WORKS, START - 1);
    dial(host, maker_of(shared, 1, 0));
    fall_behind();
    const struct dsdn_origin trusted = proof_chain_origin(shared, PAST);
    assert_int_equal(dsdn_da_seek(host->da, SECOND, &trusted, NULL), 0);
    read_to(host, PAST, 500);
    assert_int_equal(from_node, 1);
    assert_int_equal(status_of(host).spans[0].first, SECOND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(peers_make_up_for_the_node_until_it_returns),
        TEST(a_coordinator_is_told_of_every_height),
        TEST(peers_are_not_asked_while_the_node_works),
        TEST(a_small_lead_of_a_peer_hides_no_outage),
        TEST(the_failure_shows_when_the_peers_stop_too),
        TEST(liars_change_no_height_and_stop_nothing),
        TEST(a_claim_neither_delays_the_node_nor_hides_pruning),
        TEST(a_new_follower_hears_of_pruning_before_peers_are_asked),
        TEST(peers_do_not_replace_an_expired_header),
        TEST(headers_that_rest_on_an_expired_one_wait_for_the_node),
        TEST(far_behind_peers_come_first_and_the_node_goes_on),
        TEST(far_behind_a_peer_that_withholds_costs_three_seconds),
        TEST(far_behind_a_slow_peer_loses_its_turn),
        TEST(far_behind_headers_count_as_progress),
        TEST(far_behind_a_forger_changes_no_height),
        TEST(far_behind_the_node_still_confirms_an_expired_header),
        TEST(far_behind_the_node_gives_the_first_height_of_a_new_span),
    };
    return cmocka_run_group_tests(tests, NULL, free_shared);
}
