/* dag.c: lanes, and the insertion of a vertex as a chain of steps. */
#include <stdlib.h>
#include <string.h>

#include "products/phantom/dag/graph.h"

#include "log/array.h"

static bool open_lane(struct phantom_dag *dag, uint32_t seat, const struct phantom_step *self_parent)
{
    uint32_t had = dag->lane_cap;
    if (!phantom_dag_fits(dag, ARRAY_ROOM(dag->lanes, dag->lane_cnt, dag->lane_cap))) return false;
    struct lane *lane = &dag->lanes[dag->lane_cnt++];
    *lane = (struct lane){.seat = seat};
    if (self_parent) {
        lane->parent_lane = self_parent->lane;
        lane->parent_position = self_parent->position;
        lane->base = dag->lanes[self_parent->lane].base + self_parent->position;
    }
    if (dag->lane_cap == had) return true;
    for (int i = 0; i < 2; i++) {
        free(dag->scratch[i]);
        dag->scratch[i] = malloc(phantom_step_size(dag->lane_cap));
    }
    free(dag->clock);
    dag->clock = malloc(dag->lane_cap * sizeof *dag->clock);
    if (!dag->scratch[0] || !dag->scratch[1] || !dag->clock) dag->failure = PHANTOM_DAG_NO_MEMORY;
    return !dag->failure;
}

struct phantom_dag *phantom_dag_new(uint32_t seat_cnt, uint32_t first_votes, uint32_t coin_round)
{
    if (!seat_cnt || seat_cnt > PHANTOM_DAG_SEATS_MAX || first_votes < 2 || coin_round < (uint64_t)first_votes + 2) return NULL;
    struct phantom_dag *dag = malloc(sizeof *dag);
    if (!dag) return NULL;
    *dag = (struct phantom_dag){
        .seat_cnt = seat_cnt, .supermajority = 2 * seat_cnt / 3 + 1, .first_votes = first_votes, .coin_round = coin_round};
    for (uint32_t seat = 0; seat < seat_cnt; seat++) {
        if (open_lane(dag, seat, NULL)) continue;
        phantom_dag_free(dag);
        return NULL;
    }
    return dag;
}

void phantom_dag_free(struct phantom_dag *dag)
{
    if (!dag) return;
    while (dag->election_cnt) phantom_fame_drop_first(dag);
    for (uint32_t i = 0; i < dag->lane_cnt; i++) {
        struct lane *lane = &dag->lanes[i];
        for (uint32_t n = 0; n < lane->length - lane->received; n++) free(lane->open[n]);
        free(lane->open);
    }
    free(dag->lanes);
    free(dag->scratch[0]);
    free(dag->scratch[1]);
    free(dag->clock);
    free(dag->elections);
    free(dag->received);
    free(dag);
}

static bool has_valid_shape(const struct phantom_dag *dag, const struct phantom_dag_vertex *vertex)
{
    if (vertex->seat >= dag->seat_cnt || vertex->link_cnt > PHANTOM_DAG_LINKS_MAX) return false;
    if (!vertex->self_parent) return vertex->link_cnt == 0;
    if (vertex->self_parent->seat != vertex->seat) return false;
    for (uint32_t j = 0; j < vertex->link_cnt; j++)
        if (vertex->links[j]->seat == vertex->seat) return false;
    return vertex->link_cnt > 0 || dag->seat_cnt == 1;
}

static void keep_step(struct phantom_dag *dag, const struct phantom_step *step, const struct phantom_dag_vertex *vertex, uint32_t j,
                      bool witness)
{
    struct lane *lane = &dag->lanes[step->lane];
    uint32_t open_cnt = lane->length - lane->received;
    if (!phantom_dag_fits(dag, ARRAY_ROOM(lane->open, open_cnt, lane->open_cap))) return;
    struct open_step *open = malloc(sizeof *open + step->lane_cnt * sizeof open->clock[0]);
    if (!open) {
        dag->failure = PHANTOM_DAG_NO_MEMORY;
        return;
    }
    memcpy(open->id, vertex->id, sizeof open->id);
    open->generation = step->generation;
    open->last = j + 1 >= vertex->link_cnt;
    open->lane_cnt = step->lane_cnt;
    memcpy(open->clock, step_clock(step), step->lane_cnt * sizeof open->clock[0]);
    lane->open[open_cnt] = open;
    lane->length++;
    if (witness) phantom_fame_add(dag, step, open, vertex->coins >> j & 1);
}

/* Computes the steps of a vertex at the end of a lane, and returns the last. */
static const struct phantom_step *compute_steps(struct phantom_dag *dag, const struct phantom_dag_vertex *vertex, uint32_t lane,
                                                bool real)
{
    const struct phantom_step *before = vertex->self_parent;
    uint32_t length = dag->lanes[lane].length, j = 0;
    do {
        struct phantom_step *step = dag->scratch[j % 2];
        *step = (struct phantom_step){.seat = vertex->seat, .lane = lane, .position = length + j + 1, .lane_cnt = dag->lane_cnt};
        phantom_step_compute(dag, step, before, j < vertex->link_cnt ? vertex->links[j] : NULL, real);
        if (vertex->self_parent && vertex->self_parent->round == step->round) step->place = vertex->self_parent->place + 1;
        if (real) keep_step(dag, step, vertex, j, !before || before->round < step->round);
        before = step;
    } while (++j < vertex->link_cnt && !dag->failure);
    return before;
}

enum phantom_dag_result phantom_dag_add(struct phantom_dag *dag, const struct phantom_dag_vertex *vertex,
                                        const struct phantom_step **step)
{
    if (dag->failure) return dag->failure;
    if (!has_valid_shape(dag, vertex)) return PHANTOM_DAG_BAD_SHAPE;
    uint32_t lane = vertex->self_parent ? vertex->self_parent->lane : vertex->seat;
    if (phantom_dag_forks(dag, vertex->seat, vertex->self_parent)) {
        lane = dag->lane_cnt;
        dag->forkers |= seat_bit(vertex->seat);
        if (!open_lane(dag, vertex->seat, vertex->self_parent)) return dag->failure;
    }
    *step = compute_steps(dag, vertex, lane, true);
    return dag->failure;
}

uint32_t phantom_dag_preview(struct phantom_dag *dag, const struct phantom_dag_vertex *vertex)
{
    return vertex->self_parent ? compute_steps(dag, vertex, vertex->self_parent->lane, false)->round : 0;
}

bool phantom_dag_forks(const struct phantom_dag *dag, uint32_t seat, const struct phantom_step *self_parent)
{
    return self_parent ? dag->lanes[self_parent->lane].length != self_parent->position : dag->lanes[seat].length != 0;
}

bool phantom_dag_knows(const struct phantom_dag *dag, const struct phantom_step *step)
{
    if (step->lane_cnt > dag->lane_cnt || step->lane >= step->lane_cnt || dag->lanes[step->lane].seat != step->seat) return false;
    if (step->round >= dag->round + dag->election_cnt || !step->position) return false;
    const uint32_t *clock = step_clock(step);
    for (uint32_t lane = 0; lane < step->lane_cnt; lane++)
        if (clock[lane] > dag->lanes[lane].length) return false;
    return clock[step->lane] >= step->position;
}

uint64_t phantom_dag_forkers(const struct phantom_dag *dag)
{
    return dag->forkers;
}

uint32_t phantom_dag_fork_cnt(const struct phantom_dag *dag)
{
    return dag->lane_cnt - dag->seat_cnt;
}

uint32_t phantom_dag_round(const struct phantom_dag *dag)
{
    return dag->round;
}
