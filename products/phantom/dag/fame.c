/* fame.c: virtual voting on the witnesses of the rounds that are not anchors yet. */
#include <stdlib.h>
#include <string.h>

#include "products/phantom/dag/graph.h"

#include "log/array.h"

struct ballot {
    bool yes, decisive;
};

/* The vote of `voter` on a witness that is n >= d rounds earlier.  Votes of closer rounds are never counted. */
static struct ballot vote(const struct phantom_dag *dag, const struct witness *voter, const struct witness *x, uint32_t n)
{
    if (n == dag->first_votes) return (struct ballot){descends_from(voter->step, x->lane, x->position), false};
    uint32_t before = n - 1 - dag->first_votes;
    uint64_t yes = before < x->yes_cnt ? voter->strongly_sees & x->yes[before] : 0, no = voter->strongly_sees & ~yes;
    bool clear = is_supermajority(dag, yes) || is_supermajority(dag, no);
    bool majority = __builtin_popcountll(yes) >= __builtin_popcountll(no);
    if (n % dag->coin_round) return (struct ballot){majority, clear};
    return (struct ballot){clear ? majority : voter->coin, false};
}

static void record_yes(struct phantom_dag *dag, struct witness *x, uint32_t n, uint32_t seat)
{
    uint32_t at = n - dag->first_votes;
    if (phantom_dag_fits(dag, ARRAY_RESERVE_ZEROED(x->yes, x->yes_cnt, at + 1))) x->yes[at] |= seat_bit(seat);
}

/* Lets a witness of elections[at] vote on all undecided witnesses.  A new witness may decide them.  Its votes are recorded only
 * when it is first strongly seen, because a fork of it must not share its bit. */
static void cast_votes(struct phantom_dag *dag, uint32_t at, const struct witness *voter, bool record)
{
    for (uint32_t n = at; n >= dag->first_votes; n--) {
        struct election *election = &dag->elections[at - n];
        for (uint32_t i = 0; election->undecided && i < election->cnt; i++) {
            struct witness *x = &election->witnesses[i];
            if (x->fame != FAME_UNDECIDED) continue;
            struct ballot ballot = vote(dag, voter, x, n);
            if (ballot.decisive) {
                x->fame = ballot.yes ? FAME_YES : FAME_NO;
                election->undecided--;
            } else if (record && ballot.yes) {
                record_yes(dag, x, n, voter->seat);
            }
        }
    }
}

void phantom_fame_count(struct phantom_dag *dag, uint32_t round, uint32_t lane)
{
    if (round < dag->round || round - dag->round >= dag->election_cnt) return;
    struct election *election = &dag->elections[round - dag->round];
    uint32_t seat = dag->lanes[lane].seat;
    if (election->counted & seat_bit(seat)) {
        if (election->counted_lane[seat] != lane) dag->failure = PHANTOM_DAG_UNSAFE;
        return;
    }
    election->counted |= seat_bit(seat);
    election->counted_lane[seat] = lane;
    for (uint32_t i = 0; i < election->cnt; i++)
        if (election->witnesses[i].lane == lane) cast_votes(dag, round - dag->round, &election->witnesses[i], true);
}

static enum fame initial_fame(const struct phantom_dag *dag, uint32_t at)
{
    if (dag->seat_cnt == 1) return FAME_YES;
    /* No earlier witness descends from this one, so all of them vote no, and one that is d + 1 rounds later decides. */
    return dag->election_cnt - at > dag->first_votes + 1 ? FAME_NO : FAME_UNDECIDED;
}

void phantom_fame_add(struct phantom_dag *dag, const struct phantom_step *step, const struct open_step *open, bool coin)
{
    if (step->round < dag->round) return;
    uint32_t at = step->round - dag->round;
    if (!phantom_dag_fits(dag, ARRAY_ROOM(dag->elections, at, dag->election_cap))) return;
    while (dag->election_cnt <= at) dag->elections[dag->election_cnt++] = (struct election){0};

    struct election *election = &dag->elections[at];
    if (!phantom_dag_fits(dag, ARRAY_ROOM(election->witnesses, election->cnt, election->cap))) return;
    struct witness *witness = &election->witnesses[election->cnt++];
    *witness = (struct witness){.step = open, .seat = step->seat, .lane = step->lane, .position = step->position, .coin = coin,
                                .strongly_sees = step->strong[1], .fame = initial_fame(dag, at)};
    if (witness->fame == FAME_UNDECIDED) election->undecided++;
    cast_votes(dag, at, witness, false);
}

void phantom_fame_drop_first(struct phantom_dag *dag)
{
    struct election *first = dag->elections;
    for (uint32_t i = 0; i < first->cnt; i++) free(first->witnesses[i].yes);
    free(first->witnesses);
    memmove(first, first + 1, --dag->election_cnt * sizeof *first);
    dag->round++;
}
