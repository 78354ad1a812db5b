/* Real seats in the simulator: loss, silent and forking seats, crashes, withheld payloads, epochs and memory.
 * Usage: test_phantom_consensus [SEED [LENGTH]]; LENGTH multiplies the duration of the runs under faults. */
#include <malloc.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/phantom/seats.h"
#include "tests/phantom/sim/hub.h"

enum { VERTEX = 2, WANT_VERTEX = 3, PAGE = 5, SIGNATURE = 6, EVENTS = 9 }; /* message types */

static uint64_t seed = 1;
static uint32_t length = 1;
static struct sim *sim;
static struct sim_shard *hub;
static struct phantom_row_profile profile;
static uint32_t submitted;

static int set_up(void **state)
{
    (void)state;
    sim = sim_new(seed);
    sim->options.skip_signatures = true;
    profile = chain_profile();
    submitted = 0;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    sim_free(sim);
    return 0;
}

#define RUN_UNTIL(condition)                                                                                                       \
    for (uint64_t end = sim->now_ms + 120000; !(condition); sim_tick(sim))                                                         \
        if (sim->now_ms > end) fail_msg("not reached in 120 simulated seconds: %s", #condition)

/* Node 0 submits a transaction every 100 ms until the log has grown by this many batches. */
static void run_with_load(uint64_t batches)
{
    for (uint64_t goal = hub->log_len + batches, end = sim->now_ms + 120000 + 5000 * batches; hub->log_len < goal; sim_run(sim, 100)) {
        assert_true(sim->now_ms < end);
        assert_int_equal(hub_submit(hub->nodes[0], submitted++, 0), DSDN_OK);
    }
}

static bool caught_up(uint32_t node_cnt, uint64_t len)
{
    for (uint32_t i = 0; i < node_cnt; i++)
        if (hub->nodes[i]->log_len < len) return false;
    return true;
}

/* Every transaction of node 0 reaches the logs of the first node_cnt nodes, at most `times` times. */
static void expect_all_ordered(uint32_t node_cnt, uint32_t times)
{
    RUN_UNTIL(hub->nodes[0]->ordered == submitted);
    uint64_t len = sim_status(hub->nodes[0]).applied;
    RUN_UNTIL(caught_up(node_cnt, len));
    uint32_t least, most;
    hub_count(hub, submitted, &least, &most);
    assert_int_equal(least, 1);
    assert_in_range(most, 1, times);
}

static void expect_derivable(struct sim_node *node)
{
    uint64_t batches;
    assert_int_equal(sim_audit(node, &batches, &chain_error), DSDN_E_AGAIN);
    assert_true(batches >= node->log_len);
}

static void one_seat_mints_and_restarts(void **state)
{
    (void)state;
    sim->options.skip_signatures = false;
    hub = hub_new(sim, &profile, 1, 1);
    struct sim_node *node = hub->nodes[0];
    struct chain view = {.genesis = hub->genesis, .s = dsdn_engine_state(node->engine)};
    struct chain_account miner = chain_account(7);
    uint8_t hash[32], payload[PHANTOM_MINT_LEN];
    uint32_t len;
    struct phantom_ev_mint_submitted mint = chain_solve(&view, miner.key, hash);
    CHAIN_MUST(phantom_event_encode(PHANTOM_TYPE_mint_submitted, &mint, payload, sizeof payload, &len, &chain_error));
    for (int i = 0; i < 2; i++) assert_int_equal(phantom_seat_submit(node->seat, PHANTOM_TYPE_mint_submitted, 1, payload, len, NULL), DSDN_OK);
    assert_int_equal(sim_status(node).pool_events, 1);
    payload[len - 1] ^= 1;
    assert_int_not_equal(phantom_seat_submit(node->seat, PHANTOM_TYPE_mint_submitted, 1, payload, len, NULL), DSDN_OK);
    assert_int_equal(phantom_seat_submit(node->seat, PHANTOM_TYPE_vertex_ordered, 1, payload, 33, NULL), DSDN_E_MALFORMED);

    sim_run(sim, 2500);
    assert_int_equal(hub->log_len, 10);
    assert_int_equal(chain_balance(&view, 7, NULL), phantom_mint_value(&profile, 0));
    sim_kill(node);
    sim_start(node);
    sim_run(sim, 2500);
    assert_int_equal(hub->log_len, 20);
    dsdn_engine_free(sim_replay(hub, hub->log_len, true));
    expect_derivable(node);
}

static void four_seats_certify_and_change_epochs(void **state)
{
    (void)state;
    sim->options.skip_signatures = false;
    profile.epoch_anchors = 7;
    hub = hub_new(sim, &profile, 4, 4);
    sim_start(sim_add_node(hub, NULL));
    struct sim_node *light = sim_add_node(hub, NULL);
    light->options.batches_only = true;
    sim_start(light);
    run_with_load(22);
    expect_all_ordered(6, 1);
    assert_true(sim_status(light).epoch >= 3);
    assert_int_equal(sim_status(light).vertices, 0);
    dsdn_engine_free(sim_replay(hub, hub->log_len, true));
    expect_derivable(hub->nodes[4]);
}

static void a_follower_submits_through_the_seats(void **state)
{
    (void)state;
    profile.epoch_anchors = 9;
    sim->loss_pct = 5;
    hub = hub_new(sim, &profile, 4, 3);
    struct sim_node *follower = sim_add_node(hub, NULL);
    follower->options.batches_only = true;
    sim_start(follower);
    for (; submitted < 50; sim_run(sim, 100)) assert_int_equal(hub_submit(follower, submitted++, 0), DSDN_OK);
    RUN_UNTIL(follower->ordered == submitted);
}

static void six_of_21_are_silent_under_loss(void **state)
{
    (void)state;
    sim->loss_pct = 10;
    sim->options.vertex_ms = 250;
    hub = hub_new(sim, &profile, 21, 15);
    run_with_load(3 * (uint64_t)length);
    expect_all_ordered(15, 3);
    expect_derivable(hub->nodes[3]);
}

static void verify_fork(struct sim_node *node, const struct phantom_equivocation *evidence)
{
    struct phantom_vertex v[2];
    assert_false(evidence->batches);
    for (int i = 0; i < 2; i++) assert_int_equal(phantom_vertex_decode(evidence->headers[i].bytes, evidence->headers[i].len, &v[i], NULL), DSDN_OK);
    assert_true(v[0].epoch == v[1].epoch && v[0].number == v[1].number && !dsdn_equal32(v[0].id, v[1].id));
    bool guilty = false;
    for (uint32_t i = 21; i < node->shard->node_cnt; i++) guilty |= dsdn_equal32(node->shard->nodes[i]->key.public_key, evidence->seat);
    assert_true(guilty && dsdn_equal32(v[0].seat, evidence->seat) && dsdn_equal32(v[1].seat, evidence->seat));
}

/* Nodes 15 to 20 talk to the even honest nodes, and their twins 21 to 26 to the odd ones. */
static bool separates_twins(struct sim_node *from, struct sim_node *to, const uint8_t *message, size_t len)
{
    (void)message, (void)len;
    uint32_t a = from->number < 15 ? from->number % 2 : from->number > 20, b = to->number < 15 ? to->number % 2 : to->number > 20;
    return a == b || (from->number < 15 && to->number < 15);
}

static void six_of_21_fork_under_loss(void **state)
{
    (void)state;
    sim->loss_pct = 10;
    sim->options.vertex_ms = 250;
    sim->passes = separates_twins;
    sim->equivocated = verify_fork;
    profile.epoch_anchors = 8; /* the twins fork anew in every epoch */
    hub = hub_new(sim, &profile, 21, 21);
    for (uint32_t i = 15; i < 21; i++) sim_start(sim_add_node(hub, &hub->nodes[i]->key));
    run_with_load(3 * (uint64_t)length);
    expect_all_ordered(15, 3);
    for (uint32_t i = 0; i < 15; i++) assert_true(hub->nodes[i]->fork_reports >= 6);
    expect_derivable(hub->nodes[3]);
}

static void seven_silent_seats_stop_the_shard_until_one_returns(void **state)
{
    (void)state;
    hub = hub_new(sim, &profile, 21, 14);
    assert_int_equal(hub_submit(hub->nodes[0], submitted++, 0), DSDN_OK);
    sim_run(sim, 5000);
    uint64_t vertices = sim_status(hub->nodes[0]).vertices;
    sim_run(sim, 10000);
    for (uint32_t i = 0; i < 14; i++) assert_int_equal(sim_status(hub->nodes[i]).applied, 0);
    assert_int_equal(sim_status(hub->nodes[0]).vertices, vertices); /* and the DAG does not grow */
    sim_start(hub->nodes[14]);
    expect_all_ordered(15, 1);
}

/* Each of three seats crashes at a random write, so at times the shard has no supermajority. */
static void crashes_never_make_a_seat_equivocate(void **state)
{
    (void)state;
    sim->loss_pct = 5;
    profile.epoch_anchors = 12;
    hub = hub_new(sim, &profile, 4, 4);
    for (uint32_t crashes = 0; crashes < 100 * length; sim_run(sim, 100)) {
        struct sim_node *node = hub->nodes[1 + sim_below(sim, 3)];
        if (!node->seat) sim_start(node), crashes++;
        else if (!node->puts_left) node->puts_left = 1 + sim_below(sim, 300);
        if (!sim_below(sim, 4)) assert_int_equal(hub_submit(hub->nodes[0], submitted++, 0), DSDN_OK);
    }
    for (uint32_t i = 1; i < 4; i++) {
        hub->nodes[i]->puts_left = 0;
        if (!hub->nodes[i]->seat) sim_start(hub->nodes[i]);
    }
    assert_true(hub->log_len > 12);
    expect_all_ordered(4, 3);
    for (uint32_t i = 0; i < 4; i++) assert_int_equal(hub->nodes[i]->fork_reports + hub->nodes[i]->batch_reports, 0);
    expect_derivable(hub->nodes[0]);
}

static bool keeps_node_3_waiting(struct sim_node *from, struct sim_node *to, const uint8_t *message, size_t len)
{
    (void)len;
    return !(from->number == 3 && message[0] == WANT_VERTEX) && !(to->number == 3 && message[0] == PAGE);
}

/* The test above would notice a seat that loses its journal, and does not get it back from its peers in time. */
static void a_lost_journal_is_reported_as_a_fork(void **state)
{
    (void)state;
    hub = hub_new(sim, &profile, 4, 4);
    run_with_load(4);
    sim_kill(hub->nodes[3]);
    sim_disk_cut(&hub->nodes[3]->disk, hub->nodes[3]->disk.end / 2);
    sim->passes = keeps_node_3_waiting;
    sim_start(hub->nodes[3]);
    for (uint32_t i = 0; i < 1200; i++) assert_int_equal(hub_submit(hub->nodes[3], 1000 + i, 0), DSDN_OK);
    sim_run(sim, 3000);
    sim->passes = NULL;
    RUN_UNTIL(hub->nodes[0]->fork_reports == 1);
    expect_all_ordered(4, 2);
}

static bool withholding;

/* Node 3 keeps its transactions to itself, and sends its vertices without their payloads. */
static bool withholds_payloads(struct sim_node *from, struct sim_node *to, const uint8_t *message, size_t len)
{
    struct phantom_vertex v;
    if (from->number != 3 || !withholding) return true;
    if (message[0] != VERTEX) return message[0] != PAGE && message[0] != EVENTS;
    assert_int_equal(phantom_vertex_decode(message + 9, len - 9, &v, NULL), DSDN_OK);
    if (v.event_cnt) assert_int_equal(phantom_seat_receive(to->seat, 3, message, 9 + phantom_vertex_header_len(&v), sim->now_ms, NULL), DSDN_E_BODY_HASH);
    return !v.event_cnt;
}

static void a_withheld_payload_gets_no_vote_and_a_late_one_is_ordered_once(void **state)
{
    (void)state;
    sim->passes = withholds_payloads;
    withholding = true;
    hub = hub_new(sim, &profile, 4, 4);
    uint32_t least, most;
    uint64_t refused = sim_status(hub->nodes[0]).refused;
    /* The transaction that is routed to node 3 itself ends up in its vertex. */
    uint8_t frame[512], leaf[32];
    uint32_t number = 0;
    for (;; number++) {
        uint8_t payload[PHANTOM_TX_MAX];
        phantom_payload_leaf(frame, hub_frame(PHANTOM_TYPE_utxo_tx_submitted, payload, hub_transaction(hub, number, false, 0, payload), frame), leaf);
        if (dsdn_load64(leaf) % 4 == (uint64_t)sim_status(hub->nodes[3]).position) break;
    }
    assert_int_equal(hub_submit(hub->nodes[3], number, 0), DSDN_OK);
    RUN_UNTIL(sim_status(hub->nodes[0]).refused > refused);
    sim_kill(hub->nodes[3]); /* it forgets the transaction, which now exists only in that vertex */
    sim_start(hub->nodes[3]);
    RUN_UNTIL(hub->log_len >= 60);
    hub_count(hub, number + 1, &least, &most);
    assert_int_equal(most, 0);
    struct dsdn_view last = hub->log[hub->log_len - 1].batch;
    assert_int_equal(dsdn_load64(last.bytes + last.len - 12), 15u & ~(1u << sim_status(hub->nodes[3]).position)); /* the vote mask */

    withholding = false;
    RUN_UNTIL(hub->log_len >= 100);
    hub_count(hub, number + 1, &least, &most);
    assert_int_equal(most, 1);
    last = hub->log[hub->log_len - 1].batch;
    assert_int_equal(dsdn_load64(last.bytes + last.len - 13), 15);
}

static void large_anchors_are_cut_and_resumed_in_the_middle(void **state)
{
    (void)state;
    hub = hub_new(sim, &profile, 4, 4);
    while (submitted < 1200) assert_int_equal(hub_submit(hub->nodes[0], submitted++, PHANTOM_WITNESS_MAX), DSDN_OK);
    expect_all_ordered(4, 1);
    uint64_t cut = 0;
    while (cut < hub->log_len && hub->log[cut].batch.len < PHANTOM_BATCH_MAX - PHANTOM_VERTEX_PAYLOAD_MAX - 200) cut++;
    assert_true(cut < hub->log_len);
    assert_true(sim_status(hub->nodes[0]).applied > phantom_ledger(dsdn_engine_state(hub->nodes[0]->engine))->anchors);
    for (uint64_t len = cut; len < cut + 3; len++) {
        sim_kill(hub->nodes[1]);
        hub->nodes[1]->log_len = len;
        sim_start(hub->nodes[1]);
        sim_tick(sim);
        assert_true(sim_status(hub->nodes[1]).applied > len);
    }
    run_with_load(3);
    expect_all_ordered(4, 1);
}

static void newcomers_catch_up_by_vertices_by_batches_and_from_a_checkpoint(void **state)
{
    (void)state;
    profile.epoch_anchors = 30;
    hub = hub_new(sim, &profile, 4, 3);
    run_with_load(70);
    struct sim_node *late = sim_add_node(hub, NULL);
    sim_start(late);
    RUN_UNTIL(late->log_len >= 70);
    expect_derivable(late);

    /* The peers have pruned their vertices. */
    for (uint32_t i = 0; i < hub->node_cnt; i++) {
        uint8_t key[PHANTOM_STORE_KEY_LEN] = {[PHANTOM_STORE_AT_KIND] = PHANTOM_STORE_ORDER};
        size_t len;
        uint8_t *id = sim_disk_get(&hub->nodes[i]->disk, key, &len);
        if (id) memset(id, 0, len);
    }
    struct sim_node *later = sim_add_node(hub, NULL);
    sim_start(later);
    RUN_UNTIL(later->log_len >= hub->log_len);

    /* The fourth seat has a state in the middle of an epoch, and no log before it. */
    RUN_UNTIL(hub->log_len % 30 == 5);
    hub->nodes[3]->log_start = hub->nodes[3]->log_len = hub->log_len;
    sim_start(hub->nodes[3]);
    sim_run(sim, 3000);
    sim_kill(hub->nodes[2]);
    run_with_load(5);
    expect_all_ordered(2, 2);
}

/* Nobody has a later batch that could show where the log ends in the DAG.  The simulator compares the new batches with the old. */
static void a_whole_committee_continues_from_the_checkpoint_of_a_link(void **state)
{
    (void)state;
    profile.shard = 1;
    profile.hub[0] = 1;
    profile.shards = 2;
    profile.link_anchors = 4;
    hub = hub_new(sim, &profile, 4, 4);
    RUN_UNTIL(caught_up(4, 11));
    for (uint32_t i = 0; i < 4; i++) sim_kill(hub->nodes[i]);
    for (uint32_t i = 0; i < 4; i++) hub->nodes[i]->log_start = hub->nodes[i]->log_len = 8;
    for (uint32_t i = 0; i < 4; i++) sim_start(hub->nodes[i]);
    RUN_UNTIL(caught_up(4, 20));
}

static void a_seat_signs_nothing_in_epochs_that_it_has_pruned(void **state)
{
    (void)state;
    profile.epoch_anchors = 10;
    hub = hub_new(sim, &profile, 4, 3);
    struct sim_node *node = hub->nodes[3];
    node->options.first_epoch = 1;
    sim_start(node);
    RUN_UNTIL(node->log_len >= 5);
    assert_int_equal(sim_status(node).made, 0);
    RUN_UNTIL(sim_status(node).made > 0);
    assert_int_equal(sim_status(node).epoch, 1);
}

static bool drops_signatures(struct sim_node *from, struct sim_node *to, const uint8_t *message, size_t len)
{
    (void)from, (void)to, (void)len;
    return message[0] != SIGNATURE;
}

static void a_shard_without_certificates_waits_and_recovers(void **state)
{
    (void)state;
    sim->passes = drops_signatures;
    profile.epoch_anchors = 10;
    hub = hub_new(sim, &profile, 4, 4);
    sim_run(sim, 40000);
    assert_int_equal(hub->log_len, 0);
    assert_in_range(sim_status(hub->nodes[0]).applied, 32, 64);
    sim_kill(hub->nodes[1]);
    sim_start(hub->nodes[1]);
    sim->passes = NULL;
    RUN_UNTIL(caught_up(4, 80));
}

/* Seats 4 to 7 follow seats 0 to 3 in epoch 2.  All want vertices only while they serve. */
static void a_committee_that_has_ended_completes_its_last_certificate(void **state)
{
    (void)state;
    profile = seats_profile();
    profile.maturity = 0;
    sim->options.batches_only = true;
    hub = hub_new(sim, &profile, 4, 0);
    struct chain *history = chain_new(&profile, 4);
    struct chain_coin coin = chain_mine(history, 1);
    for (uint32_t step = 0;; step++, chain_anchor(history)) {
        sim_append(hub, (struct dsdn_view){history->prepared.batch.bytes, history->prepared.batch.len}, (struct dsdn_view){0});
        if (phantom_epoch(history->s) == 1) break;
        for (uint32_t n = 4; n < 8 && step == 0; n++) seats_add_bond(history, &coin, n);
        for (uint32_t n = 4; n < 8 && step == 1; n++) seats_add_heartbeat(history, n);
    }
    chain_free(history);
    for (uint32_t n = 0; n < 8; n++) {
        struct dsdn_sign_key key = chain_seat(n);
        struct sim_node *node = n < 4 ? hub->nodes[n] : sim_add_node(hub, &key);
        node->log_len = hub->log_len;
        sim_start(node);
    }
    sim->passes = drops_signatures;
    for (uint32_t n = 0; n < 4; n++) RUN_UNTIL(sim_status(hub->nodes[n]).epoch == 2);
    assert_int_equal(sim_status(hub->nodes[0]).position, -1);
    sim_run(sim, 1000);
    sim->passes = NULL;
    RUN_UNTIL(caught_up(8, 25));
}

/* NOLINTNEXTLINE(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): a sanitizer has a heap of its own. */
size_t __sanitizer_get_current_allocated_bytes(void) __attribute__((weak));

static size_t heap_during(uint64_t batches)
{
    size_t most = 0;
    for (uint64_t i = 0; i < batches; i++) {
        run_with_load(1);
        size_t used = __sanitizer_get_current_allocated_bytes ? __sanitizer_get_current_allocated_bytes()
                                                              : mallinfo2().uordblks + mallinfo2().hblkhd;
        if (used > most) most = used;
    }
    return most;
}

/* The heap holds the seats, their engines and the messages in flight. */
static void expect_flat_memory(uint64_t epoch_anchors)
{
    profile.epoch_anchors = epoch_anchors;
    hub = hub_new(sim, &profile, 4, 4);
    size_t early = heap_during(100);
    heap_during(200);
    size_t late = heap_during(100);
    print_message("heap in anchors 1 to 100: %zu bytes; in anchors 301 to 400: %zu bytes\n", early, late);
    assert_in_range(late, 1, early + 32768);
}

static void memory_does_not_grow_over_20_epochs(void **state)
{
    (void)state;
    expect_flat_memory(20);
    assert_true(sim_status(hub->nodes[0]).epoch >= 20);
}

static void memory_does_not_grow_within_an_epoch(void **state)
{
    (void)state;
    expect_flat_memory(3600);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(int argc, char **argv)
{
    if (argc > 1) seed = strtoull(argv[1], NULL, 10);
    if (argc > 2) length = (uint32_t)strtoul(argv[2], NULL, 10);
    const struct CMUnitTest tests[] = {
        TEST(one_seat_mints_and_restarts),
        TEST(four_seats_certify_and_change_epochs),
        TEST(a_follower_submits_through_the_seats),
        TEST(six_of_21_are_silent_under_loss),
        TEST(six_of_21_fork_under_loss),
        TEST(seven_silent_seats_stop_the_shard_until_one_returns),
        TEST(crashes_never_make_a_seat_equivocate),
        TEST(a_lost_journal_is_reported_as_a_fork),
        TEST(a_withheld_payload_gets_no_vote_and_a_late_one_is_ordered_once),
        TEST(large_anchors_are_cut_and_resumed_in_the_middle),
        TEST(newcomers_catch_up_by_vertices_by_batches_and_from_a_checkpoint),
        TEST(a_whole_committee_continues_from_the_checkpoint_of_a_link),
        TEST(a_seat_signs_nothing_in_epochs_that_it_has_pruned),
        TEST(a_shard_without_certificates_waits_and_recovers),
        TEST(a_committee_that_has_ended_completes_its_last_certificate),
        TEST(memory_does_not_grow_over_20_epochs),
        TEST(memory_does_not_grow_within_an_epoch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
