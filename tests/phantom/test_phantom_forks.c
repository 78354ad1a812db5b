/* Faulty seats that try to stall a shard with forks.  The test signs their vertices; the other seats are real. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/phantom/sim/hub.h"

enum { STATUS = 1, WANT_PAGE = 4, PAGE = 5, MADE_MAX = 1024, PUPPETS = 8 };

struct made {
    struct phantom_vertex vertex;
    size_t len;
    uint8_t message[640];
};

static struct sim *sim;
static struct sim_shard *hub;
static uint32_t honest, seats; /* seats below `honest` run; the peers from `seats` on belong to the faulty ones */
static struct made made[MADE_MAX];
static uint32_t made_cnt;
static const struct made *forker, *bystander; /* first vertices */

static void start(uint32_t seat_cnt, uint32_t faulty)
{
    struct phantom_row_profile profile = chain_profile();
    profile.epoch_anchors = 3600;
    sim = sim_new(1);
    sim->options.skip_signatures = true;
    sim->options.vertex_ms = seat_cnt > 7 ? 250 : 50;
    seats = seat_cnt, honest = seat_cnt - faulty, made_cnt = 0;
    hub = hub_new(sim, &profile, seats, honest);
    for (uint32_t i = 0; i < PUPPETS; i++) phantom_seat_peer(hub->nodes[0]->seat, sim_add_node(hub, NULL)->number, true);
}

static int tear_down(void **state)
{
    (void)state;
    sim_free(sim);
    return 0;
}

/* With `distinct`, the vertex gets a transaction that no other has. */
static const struct made *make(uint32_t seat, const struct made *self_parent, const struct made *link, bool distinct)
{
    assert_true(made_cnt < MADE_MAX);
    struct made *m = &made[made_cnt++];
    uint8_t event[PHANTOM_TX_MAX], payload[400];
    size_t len = distinct ? hub_frame(PHANTOM_TYPE_utxo_tx_submitted, event, hub_transaction(hub, made_cnt, false, 64, event), payload) : 0;
    m->vertex = (struct phantom_vertex){0};
    if (self_parent) {
        m->vertex = (struct phantom_vertex){.number = self_parent->vertex.number + 1, .parent_cnt = 2};
        memcpy(m->vertex.parents[0], self_parent->vertex.id, 32);
        memcpy(m->vertex.parents[1], link->vertex.id, 32);
    }
    m->len = hub_vertex_message(hub, &m->vertex, &hub->nodes[seat]->key, payload, len, m->message);
    return m;
}

/* The faulty seats talk only to node 0. */
static int offer(const struct made *m, uint32_t puppet)
{
    return phantom_seat_receive(hub->nodes[0]->seat, seats + puppet, m->message, m->len, sim->now_ms, NULL);
}

/* Returns the simulated time until every honest node has ten more batches. */
static uint64_t ten_batches_ms(void)
{
    uint64_t goal = hub->log_len + 10, began_ms = sim->now_ms;
    for (uint32_t i = 0; i < honest; i++)
        for (; hub->nodes[i]->log_len < goal; sim_tick(sim))
            if (sim->now_ms - began_ms > 120000) fail_msg("node %u has %d batches after 120 simulated seconds", i, (int)hub->nodes[i]->log_len);
    return sim->now_ms - began_ms;
}

/* If node 0 took all of these forks and built on them, the other nodes would have to take them too. */
static void a_second_seat_cannot_bring_the_forks_of_the_first(void **state)
{
    (void)state;
    start(7, 2);
    forker = make(5, NULL, NULL, false);
    const struct made *first = make(6, NULL, NULL, false), *helper = first;
    assert_int_equal(offer(forker, 0) | offer(first, 0), DSDN_OK);
    for (uint32_t i = 0; i < 500; i++) {
        const struct made *fork = make(5, forker, first, true);
        helper = make(6, helper, fork, false);
        offer(helper, i % PUPPETS);
        offer(fork, i % PUPPETS);
    }
    assert_in_range(ten_batches_ms(), 1, 8000);
    assert_int_equal(hub->nodes[0]->fork_reports, 1);
    for (uint32_t i = 0; i < honest; i++) assert_in_range(sim_status(hub->nodes[i]).forks, 0, 1);
}

/* Each vertex of the second seat names another fork, and is never completed, so nothing shows that it is invalid. */
static void a_seat_sponsors_only_a_few_forks(void **state)
{
    (void)state;
    start(7, 2);
    forker = make(5, NULL, NULL, false);
    const struct made *withheld = make(6, NULL, NULL, false), *other = make(4, NULL, NULL, false);
    sim_kill(hub->nodes[4]);
    assert_int_equal(offer(forker, 0) | offer(other, 0), DSDN_OK);
    for (uint32_t i = 0; i < 200; i++) {
        const struct made *fork = make(5, forker, other, true);
        assert_int_equal(offer(make(6, withheld, fork, false), i % PUPPETS) | offer(fork, i % PUPPETS), DSDN_OK);
    }
    assert_int_equal(sim_status(hub->nodes[0]).forks, 1 + 3);
}

static uint64_t page_from[PUPPETS]; /* of an open request; UINT64_MAX: none */

static bool notes_requests(struct sim_node *from, struct sim_node *to, const uint8_t *message, size_t len)
{
    (void)len;
    if (from->number == 0 && to->number >= seats && message[0] == WANT_PAGE) page_from[to->number - seats] = dsdn_load64(message + 9);
    return true;
}

/* Each puppet claims to have more vertices, and answers every request with a page that holds a new fork. */
static void serve_forks(uint64_t ms)
{
    for (uint64_t end = sim->now_ms + ms; sim->now_ms < end; sim_tick(sim)) {
        for (uint32_t i = 0; i < PUPPETS; i++) {
            struct made status = {.len = 27, .message = {STATUS, [16] = 1, [25] = 255}}, page = {.message = {PAGE}};
            assert_int_equal(offer(&status, i), DSDN_OK);
            if (page_from[i] == UINT64_MAX) continue;
            const struct made *fork = make(6, forker, bystander, true);
            dsdn_store64(page.message + 9, page_from[i]);
            dsdn_store32(page.message + 17, (uint32_t)fork->len - 9);
            memcpy(page.message + 21, fork->message + 9, fork->len - 9);
            page.len = fork->len + 12;
            page_from[i] = UINT64_MAX;
            assert_int_equal(offer(&page, i), DSDN_OK);
        }
    }
}

static void many_peers_bring_no_more_forks_than_one(void **state)
{
    (void)state;
    start(7, 2);
    sim->passes = notes_requests;
    memset(page_from, 0xff, sizeof page_from);
    forker = make(6, NULL, NULL, false), bystander = make(5, NULL, NULL, false);
    assert_int_equal(offer(forker, 0) | offer(bystander, 0), DSDN_OK);
    serve_forks(15000);
    uint32_t running = sim_status(hub->nodes[0]).forks;
    assert_true(hub->log_len > 20 && made_cnt > 100);
    assert_in_range(running, 2, 16);

    /* In t seconds without an anchor, the square root of 32 t forks can be taken. */
    sim_kill(hub->nodes[4]);
    serve_forks(32000);
    assert_in_range(sim_status(hub->nodes[0]).forks, running + 1, 1 + 32);
    sim_start(hub->nodes[4]);
    ten_batches_ms();
}

/* A new chain of the faulty seat n, which links to a new chain of each faulty seat before it: 2^n chains in all. */
static const struct made *nest(uint32_t n, const struct made *const *firsts)
{
    const struct made *tip = n ? firsts[n] : make(honest, firsts[0], firsts[seats - honest - 1], true);
    for (uint32_t i = 0; i < n; i++) tip = make(honest + n, tip, nest(i, firsts), false);
    return tip;
}

static bool isolates_node_0(struct sim_node *from, struct sim_node *to, const uint8_t *message, size_t len)
{
    (void)message, (void)len;
    return from->number && to->number;
}

/* Five seats make the most forks that a valid vertex of the sixth can descend from.  Node 0 takes them while the shard stands
 * still, and builds on them.  Then the sixth forks too, so it sponsors nothing at the other nodes. */
static void forks_that_an_honest_seat_has_built_on_are_taken_by_all(void **state)
{
    (void)state;
    start(19, 6);
    sim_kill(hub->nodes[12]);
    const struct made *firsts[6];
    for (uint32_t i = 0; i < 6; i++) assert_int_equal(offer(firsts[i] = make(honest + i, NULL, NULL, false), 0), DSDN_OK);
    nest(5, firsts);
    uint32_t nested = made_cnt;
    for (uint32_t i = 1; i < 12; i++) {
        phantom_seat_peer(hub->nodes[i]->seat, seats, true);
        const struct made *twins[] = {firsts[5], firsts[0], make(18, firsts[5], firsts[0], true), make(18, firsts[5], firsts[0], true)};
        made_cnt = nested;
        for (uint32_t n = 0; n < 4; n++)
            assert_int_equal(phantom_seat_receive(hub->nodes[i]->seat, seats, twins[n]->message, twins[n]->len, sim->now_ms, NULL), DSDN_OK);
    }
    sim->passes = isolates_node_0;
    for (uint64_t end = sim->now_ms + 60000; sim_status(hub->nodes[0]).forks < 26 || sim_status(hub->nodes[0]).waiting_vertices; sim_run(sim, 100)) {
        assert_true(sim->now_ms < end);
        for (uint32_t i = nested; i-- > 6;) assert_int_equal(offer(&made[i], i % PUPPETS), DSDN_OK);
    }
    sim_run(sim, 500);
    sim->passes = NULL;
    sim_start(hub->nodes[12]);
    print_message("the shard made ten batches %.1f simulated seconds later\n", (double)ten_batches_ms() / 1000);
    for (uint32_t i = 0; i < honest; i++) assert_in_range(sim_status(hub->nodes[i]).forks, 26, 28);
}

/* Node 0 builds on one long chain.  The other nodes hold a sibling of each of its vertices, for which a second seat pretends to wait.  If
 * those were inserted at no cost, each vertex of the chain would be a fork, and the shard would wait for all of them. */
static void siblings_do_not_turn_one_chain_into_many_forks(void **state)
{
    (void)state;
    enum { LENGTH = 30 };
    start(7, 2);
    const struct made *first = make(6, NULL, NULL, false), *withheld = make(6, first, first, false), *tip = make(5, NULL, NULL, false);
    const struct made *baits[2 * LENGTH];
    assert_int_equal(offer(first, 0) | offer(tip, 0), DSDN_OK);
    for (uint32_t i = 0; i < LENGTH; i++) {
        baits[2 * i + 1] = make(5, tip, first, true);
        baits[2 * i] = make(6, withheld, baits[2 * i + 1], false);
        assert_int_equal(offer(tip = make(5, tip, first, false), 0), DSDN_OK);
    }
    for (uint64_t end = sim->now_ms + 12000; hub->log_len < 3; sim_run(sim, 20)) {
        if (sim->now_ms > end) fail_msg("the shard stands still, and node 1 has %u forks", sim_status(hub->nodes[1]).forks);
        for (uint32_t i = 1; i < honest; i++) {
            phantom_seat_peer(hub->nodes[i]->seat, seats, false); /* of two waiting siblings, the newer is inserted first */
            phantom_seat_peer(hub->nodes[i]->seat, seats, true);
            for (uint32_t n = 0; n < 2 * LENGTH; n++)
                phantom_seat_receive(hub->nodes[i]->seat, seats, baits[n]->message, baits[n]->len, sim->now_ms, NULL);
        }
    }
    print_message("three batches after %.1f simulated seconds\n", (double)sim->now_ms / 1000);
    for (uint32_t i = 1; i < honest; i++) assert_in_range(sim_status(hub->nodes[i]).forks, 1, 12);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_second_seat_cannot_bring_the_forks_of_the_first, tear_down),
        cmocka_unit_test_teardown(a_seat_sponsors_only_a_few_forks, tear_down),
        cmocka_unit_test_teardown(many_peers_bring_no_more_forks_than_one, tear_down),
        cmocka_unit_test_teardown(forks_that_an_honest_seat_has_built_on_are_taken_by_all, tear_down),
        cmocka_unit_test_teardown(siblings_do_not_turn_one_chain_into_many_forks, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
