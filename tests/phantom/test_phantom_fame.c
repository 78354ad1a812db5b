/* The vote of one witness, as docs/formats/phantom-dag.md defines it. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "products/phantom/dag/graph.h"

enum { COIN_ROUND = 5 };

static void a_coin_counts_only_without_a_supermajority(void **state)
{
    static const struct {
        uint64_t yes_before; /* of four seats */
        bool coin, vote;
    } cases[] = {{0x7, false, true}, {0x1, true, false}, {0x3, true, true}, {0x3, false, false}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint64_t yes[COIN_ROUND] = {[COIN_ROUND - 2] = cases[i].yes_before};
        struct witness candidate = {.fame = FAME_UNDECIDED, .yes = yes, .yes_cnt = COIN_ROUND};
        struct witness voter = {.coin = cases[i].coin, .strongly_sees = 0xf};
        struct election elections[] = {{.witnesses = &candidate, .cnt = 1, .undecided = 1},
                                       [COIN_ROUND] = {.witnesses = &voter, .cnt = 1}};
        struct lane lane = {.seat = 0};
        struct phantom_dag dag = {.seat_cnt = 4,
                                  .supermajority = 3,
                                  .first_votes = 1,
                                  .coin_round = COIN_ROUND,
                                  .lanes = &lane,
                                  .elections = elections,
                                  .election_cnt = COIN_ROUND + 1};
        phantom_fame_count(&dag, COIN_ROUND, 0);
        assert_int_equal(yes[COIN_ROUND - 1], cases[i].vote);
        assert_int_equal(candidate.fame, FAME_UNDECIDED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_coin_counts_only_without_a_supermajority)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
