/* Who pays for a fork (docs/formats/phantom-dag.md, "Forks").  Seat 0 makes every vertex. */
#include "products/phantom/seat/internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { REFUSED = -2, FREE = -1, PEER = PHANTOM_SEATS_MAX }; /* a payer is otherwise a position */

static struct phantom_seat seat;
static struct phantom_step *steps[32]; /* of the inserted vertices; the first is of seat 1 */
static size_t step_cnt;

static const struct phantom_step *insert(const struct phantom_dag_vertex *vertex)
{
    const struct phantom_step *step;
    assert_int_equal(phantom_dag_add(seat.epoch.dag, vertex, &step), PHANTOM_DAG_OK);
    if (!(steps[step_cnt] = malloc(phantom_step_size(step->lane_cnt)))) abort();
    return memcpy(steps[step_cnt++], step, phantom_step_size(step->lane_cnt));
}

/* Offers a child of `parent`, or with NULL another first vertex, and returns its payer. */
static int offer(uint32_t peer, uint64_t sponsors, const struct phantom_step *parent)
{
    const struct phantom_dag_vertex vertex = {
        .self_parent = parent, .link_cnt = parent != NULL, .links = {steps[0]}};
    int payer;
    if (!phantom_fork_admit(&seat, peer, sponsors, &vertex, &payer)) return REFUSED;
    phantom_fork_pay(&seat, payer, insert(&vertex));
    return payer;
}

static int extend(uint32_t peer, uint64_t sponsors)
{
    return offer(peer, sponsors, steps[step_cnt - 1]);
}

static int tear_down(void **state)
{
    (void)state;
    while (step_cnt) free(steps[--step_cnt]);
    phantom_dag_free(seat.epoch.dag);
    free(seat.epoch.holders.bytes);
    memset(&seat, 0, sizeof seat);
    return 0;
}

static void start_with_one_fork(uint32_t seats)
{
    tear_down(NULL);
    seat.options.retry_ms = 500;
    seat.epoch.members.cnt = seats;
    seat.epoch.dag = phantom_dag_new(seats, 2, 10);
    insert(&(struct phantom_dag_vertex){.seat = 1});
    for (int i = 0; i < 2; i++) assert_int_equal(offer(0, 0, NULL), FREE);
}

static void sponsors_take_turns_up_to_a_third_of_the_committee_rounded_up(void **state)
{
    (void)state;
    for (uint32_t seats = 6; seats <= 7; seats++) {
        start_with_one_fork(seats);
        seat.epoch.shunned = position_bit(1);
        for (int i = 0; i < (seats == 6 ? 4 : 6); i++) assert_int_equal(offer(0, 0xe, NULL), 2 + i % 2);
        assert_int_equal(offer(0, 0xe, NULL), REFUSED);
        assert_int_equal(offer(NO_PEER, 0, NULL), FREE);
    }
}

static void a_peer_waits_longer_for_each_permit_and_twice_for_its_own(void **state)
{
    static const struct {
        uint32_t peer, sixteenths;
    } cases[] = {{0, 1}, {0, 3}, {1, 3}, {0, 6}, {1, 6}};
    (void)state;
    start_with_one_fork(4);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        seat.now_ms += cases[i].sixteenths * 1000 / 16 - 1;
        assert_int_equal(offer(cases[i].peer, 0, NULL), REFUSED);
        seat.now_ms++;
        assert_int_equal(offer(cases[i].peer, 0, NULL), PEER + cases[i].peer);
    }
}

static void a_chain_is_free_for_its_holder_who_is_repaid_when_another_takes_it(void **state)
{
    (void)state;
    start_with_one_fork(3); /* each seat gets one permit */
    assert_int_equal(offer(0, position_bit(1), NULL), 1);
    assert_int_equal(extend(0, position_bit(1)), FREE);
    assert_int_equal(extend(1, 0), REFUSED);
    seat.now_ms += 62;
    assert_int_equal(extend(1, 0), PEER + 1);
    assert_int_equal(extend(1, 0), FREE);
    assert_int_equal(extend(0, 0), REFUSED);
    assert_int_equal(extend(0, position_bit(2)), 2);
    for (int used = 0; used < 2; used++) {
        assert_int_equal(offer(1, 0, NULL), used ? REFUSED : PEER + 1);
        assert_int_equal(offer(0, position_bit(1), NULL), used ? REFUSED : 1);
    }
    assert_int_equal(offer(0, 0, steps[2]), FREE); /* nobody holds the first fork */
}

static void an_invalid_fork_uses_its_permit_and_a_postponed_one_does_not(void **state)
{
    int payer;
    (void)state;
    start_with_one_fork(3);
    for (int i = 0; i < 2; i++)
        assert_true(
            phantom_fork_admit(&seat, 0, position_bit(1), &(struct phantom_dag_vertex){.seat = 0}, &payer));
    phantom_fork_pay(&seat, payer, NULL);
    assert_int_equal(offer(0, position_bit(1), NULL), REFUSED);
}

#define TEST(name) cmocka_unit_test_teardown(name, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(sponsors_take_turns_up_to_a_third_of_the_committee_rounded_up),
        TEST(a_peer_waits_longer_for_each_permit_and_twice_for_its_own),
        TEST(a_chain_is_free_for_its_holder_who_is_repaid_when_another_takes_it),
        TEST(an_invalid_fork_uses_its_permit_and_a_postponed_one_does_not),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
