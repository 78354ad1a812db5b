/* step.c: ancestry, forks, seeing and rounds.  Each step is computed from the records of its two parents in O(lanes). */
#include <string.h>

#include "products/phantom/dag/graph.h"

static void merge_clock(uint32_t *restrict clock, const struct phantom_step *parent)
{
    const uint32_t *other = step_clock(parent);
    for (uint32_t lane = 0; lane < parent->lane_cnt; lane++) clock[lane] = other[lane] > clock[lane] ? other[lane] : clock[lane];
}

static void merge(struct phantom_step *step, uint32_t *clock, const struct phantom_step *parent)
{
    merge_clock(clock, parent);
    step->forkers |= parent->forkers;
    uint32_t behind = step->round - parent->round, cnt = parent->lane_cnt;
    for (uint32_t age = behind; age < 2; age++) {
        uint64_t *restrict seen = step->lanes + (size_t)age * step->lane_cnt;
        const uint64_t *other = parent->lanes + (size_t)(age - behind) * cnt;
        for (uint32_t lane = 0; lane < cnt; lane++) seen[lane] |= other[lane];
        step->strong[age] |= parent->strong[age - behind];
    }
}

/* The ancestors that one seat made are free of forks exactly if they are as many as the longest self-chain among them. */
static uint64_t find_forkers(const struct phantom_dag *dag, const uint32_t *clock, uint64_t suspects)
{
    uint64_t total[PHANTOM_DAG_SEATS_MAX] = {0}, longest[PHANTOM_DAG_SEATS_MAX] = {0}, forkers = 0;
    for (uint32_t i = 0; i < dag->lane_cnt; i++) {
        const struct lane *lane = &dag->lanes[i];
        if (!clock[i]) continue;
        total[lane->seat] += clock[i];
        if (lane->base + clock[i] > longest[lane->seat]) longest[lane->seat] = lane->base + clock[i];
    }
    for (uint32_t seat = 0; seat < dag->seat_cnt; seat++)
        if (total[seat] != longest[seat]) forkers |= seat_bit(seat);
    return forkers & suspects;
}

/* Adds the step's own sight of the witnesses `age` rounds back, and finds those that it strongly sees. */
static void look(struct phantom_dag *dag, struct phantom_step *step, uint32_t age, bool real)
{
    uint64_t *seen = step->lanes + (size_t)age * step->lane_cnt;
    for (uint32_t lane = 0; lane < step->lane_cnt; lane++) {
        if (!seen[lane]) continue;
        uint64_t maker = seat_bit(dag->lanes[lane].seat);
        if (!(step->forkers & maker)) seen[lane] |= seat_bit(step->seat);
        if ((step->strong[age] & maker) || !is_supermajority(dag, seen[lane] & ~step->forkers)) continue;
        step->strong[age] |= maker;
        if (real) phantom_fame_count(dag, step->round - age, lane);
    }
}

static void enter_next_round(struct phantom_step *step)
{
    size_t bytes = step->lane_cnt * sizeof step->lanes[0];
    memcpy(step->lanes + step->lane_cnt, step->lanes, bytes);
    memset(step->lanes, 0, bytes);
    step->strong[1] = step->strong[0];
    step->strong[0] = 0;
    step->round++;
}

void phantom_step_compute(struct phantom_dag *dag, struct phantom_step *step, const struct phantom_step *self_parent,
                          const struct phantom_step *link, bool real)
{
    const struct phantom_step *parents[2] = {self_parent, link};
    uint32_t *clock = (uint32_t *)(step->lanes + 2 * (size_t)step->lane_cnt);
    memset(step->lanes, 0, phantom_step_size(step->lane_cnt) - sizeof *step);
    step->round = step->generation = 0;
    step->forkers = step->strong[0] = step->strong[1] = 0;
    for (int i = 0; i < 2 && parents[i]; i++) {
        if (parents[i]->round > step->round) step->round = parents[i]->round;
        if (parents[i]->generation >= step->generation) step->generation = parents[i]->generation + 1;
    }
    for (int i = 0; i < 2 && parents[i]; i++) merge(step, clock, parents[i]);
    clock[step->lane] = step->position;

    uint64_t suspects = dag->forkers & ~step->forkers;
    if (suspects) step->forkers |= find_forkers(dag, clock, suspects);
    look(dag, step, 0, real);
    look(dag, step, 1, real);
    if (is_supermajority(dag, step->strong[0])) enter_next_round(step);

    bool witness = !self_parent || self_parent->round < step->round;
    if (witness && !(step->forkers & seat_bit(step->seat))) step->lanes[step->lane] = seat_bit(step->seat);
}

bool phantom_dag_links_forker(struct phantom_dag *dag, const struct phantom_dag_vertex *vertex)
{
    uint64_t suspects = 0;
    for (uint32_t j = 0; j < vertex->link_cnt; j++) suspects |= dag->forkers & seat_bit(vertex->links[j]->seat);
    if (!suspects) return false;
    memset(dag->clock, 0, dag->lane_cnt * sizeof dag->clock[0]);
    merge_clock(dag->clock, vertex->self_parent);
    for (uint32_t j = 0; j < vertex->link_cnt; j++) merge_clock(dag->clock, vertex->links[j]);
    return find_forkers(dag, dag->clock, suspects) != 0;
}

bool phantom_step_informs(const struct phantom_step *own, const struct phantom_step *other)
{
    if (other->round != own->round) return other->round > own->round;
    for (uint32_t lane = 0; lane < other->lane_cnt; lane++)
        if (other->lanes[lane] & ~(lane < own->lane_cnt ? own->lanes[lane] : 0)) return true;
    return false;
}

static uint64_t new_steps(const uint32_t *clock, const struct phantom_step *candidate)
{
    const uint32_t *other = step_clock(candidate);
    uint64_t sum = 0;
    for (uint32_t lane = 0; lane < candidate->lane_cnt; lane++) sum += other[lane] > clock[lane] ? other[lane] - clock[lane] : 0;
    return sum;
}

void phantom_dag_choose(struct phantom_dag *dag, const struct phantom_step *const *candidates, uint32_t candidate_cnt,
                        uint32_t link_max, struct phantom_dag_vertex *vertex, uint32_t chosen[PHANTOM_DAG_LINKS_MAX])
{
    memset(dag->clock, 0, dag->lane_cnt * sizeof dag->clock[0]);
    merge_clock(dag->clock, vertex->self_parent);
    for (vertex->link_cnt = 0; vertex->link_cnt < link_max && vertex->link_cnt < PHANTOM_DAG_LINKS_MAX; vertex->link_cnt++) {
        uint64_t most = 0;
        uint32_t best = 0;
        for (uint32_t n = 1; n <= candidate_cnt; n++) {
            uint32_t i = (vertex->seat + n) % candidate_cnt; /* each seat breaks ties differently */
            uint64_t gain = candidates[i] ? new_steps(dag->clock, candidates[i]) : 0;
            if (gain > most) most = gain, best = i;
        }
        if (!most) return;
        chosen[vertex->link_cnt] = best;
        vertex->links[vertex->link_cnt] = candidates[best];
        merge_clock(dag->clock, candidates[best]);
    }
}
