/* order.c: turns a decided round into an anchor: its judges, the vertices that it receives, and their order. */
#include <stdlib.h>
#include <string.h>

#include "products/phantom/dag/graph.h"

#include "log/array.h"

struct jury {
    const struct witness *judges[PHANTOM_DAG_SEATS_MAX];
    uint32_t cnt;
    /* For each judge, its self-ancestors that are still open, oldest first: chains[starts[j]] to chains[starts[j + 1] - 1].
     * The older ones descend from no open step. */
    const struct open_step **chains;
    uint32_t starts[PHANTOM_DAG_SEATS_MAX + 1], chain_cap;
};

static bool precedes(const struct open_step *a, const struct open_step *b)
{
    return a->generation != b->generation ? a->generation < b->generation : memcmp(a->id, b->id, sizeof a->id) < 0;
}

static void select_judges(const struct phantom_dag *dag, struct jury *jury, struct phantom_anchor *anchor)
{
    const struct witness *least[PHANTOM_DAG_SEATS_MAX] = {0};
    for (uint32_t i = 0; i < dag->elections->cnt; i++) {
        const struct witness *x = &dag->elections->witnesses[i];
        if (x->fame == FAME_YES && (!least[x->seat] || precedes(x->step, least[x->seat]->step))) least[x->seat] = x;
    }
    for (uint32_t seat = 0; seat < dag->seat_cnt; seat++) {
        if (!least[seat]) continue;
        jury->judges[jury->cnt++] = least[seat];
        anchor->vote_mask |= seat_bit(seat);
        anchor->generations[seat] = least[seat]->step->generation;
    }
}

static bool collect_chain(struct phantom_dag *dag, struct jury *jury, uint32_t judge)
{
    uint32_t start = jury->starts[judge], end = start, position = jury->judges[judge]->position;
    const struct lane *lane = &dag->lanes[jury->judges[judge]->lane];
    while (position > lane->received) {
        if (!phantom_dag_fits(dag, ARRAY_ROOM(jury->chains, end, jury->chain_cap))) return false;
        jury->chains[end++] = lane->open[position - lane->received - 1];
        if (--position) continue;
        position = lane->parent_position;
        lane = &dag->lanes[lane->parent_lane];
    }
    jury->starts[judge + 1] = end;
    for (; start + 1 < end; start++, end--) {
        const struct open_step *newer = jury->chains[start];
        jury->chains[start] = jury->chains[end - 1];
        jury->chains[end - 1] = newer;
    }
    return true;
}

/* How many steps of the lane are ancestors of all judges. */
static uint32_t common_prefix(const struct jury *jury, uint32_t lane)
{
    uint32_t prefix = jury->cnt ? UINT32_MAX : 0;
    for (uint32_t j = 0; j < jury->cnt; j++) {
        const struct open_step *judge = jury->judges[j]->step;
        uint32_t known = lane < judge->lane_cnt ? judge->clock[lane] : 0;
        if (known < prefix) prefix = known;
    }
    return prefix;
}

/* Element cnt / 2 in sorted order.  The values lie close together, so bisecting their range is faster than sorting. */
static uint32_t middle_of(const uint32_t *values, uint32_t cnt)
{
    uint32_t low = UINT32_MAX, high = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        low = values[i] < low ? values[i] : low;
        high = values[i] > high ? values[i] : high;
    }
    while (low < high) {
        uint32_t guess = low + (high - low) / 2, not_above = 0;
        for (uint32_t i = 0; i < cnt; i++) not_above += values[i] <= guess;
        if (not_above > cnt / 2) high = guess;
        else low = guess + 1;
    }
    return low;
}

/* `cursors` are places in the judges' chains.  They only advance, because a lane is visited in order. */
static uint32_t median(const struct jury *jury, uint32_t *cursors, uint32_t lane, uint32_t position)
{
    uint32_t generations[PHANTOM_DAG_SEATS_MAX];
    for (uint32_t j = 0; j < jury->cnt; j++) {
        while (!descends_from(jury->chains[cursors[j]], lane, position)) cursors[j]++;
        generations[j] = jury->chains[cursors[j]]->generation;
    }
    return middle_of(generations, jury->cnt);
}

static bool receive_lane(struct phantom_dag *dag, const struct jury *jury, uint32_t index, uint32_t prefix, uint32_t *cnt)
{
    const struct lane *lane = &dag->lanes[index];
    uint32_t cursors[PHANTOM_DAG_SEATS_MAX];
    memcpy(cursors, jury->starts, sizeof cursors);
    for (uint32_t position = lane->received + 1; position <= prefix; position++) {
        const struct open_step *step = lane->open[position - lane->received - 1];
        if (!step->last) continue;
        if (!phantom_dag_fits(dag, ARRAY_ROOM(dag->received, *cnt, dag->received_cap))) return false;
        struct phantom_received *vertex = &dag->received[(*cnt)++];
        memcpy(vertex->id, step->id, sizeof vertex->id);
        vertex->seat = lane->seat;
        vertex->generation = step->generation;
        vertex->median = median(jury, cursors, index, position);
    }
    return true;
}

static void close_prefix(struct lane *lane, uint32_t prefix)
{
    if (prefix <= lane->received) return;
    uint32_t closed = prefix - lane->received;
    for (uint32_t i = 0; i < closed; i++) free(lane->open[i]);
    memmove(lane->open, lane->open + closed, (lane->length - prefix) * sizeof(void *));
    lane->received = prefix;
}

static int by_consensus_time(const void *left, const void *right)
{
    const struct phantom_received *a = left, *b = right;
    if (a->median != b->median) return a->median < b->median ? -1 : 1;
    if (a->generation != b->generation) return a->generation < b->generation ? -1 : 1;
    return memcmp(a->id, b->id, sizeof a->id);
}

enum phantom_dag_result phantom_dag_next(struct phantom_dag *dag, struct phantom_anchor *anchor)
{
    if (dag->failure) return dag->failure;
    if (!dag->election_cnt || !dag->elections->cnt || dag->elections->undecided) return PHANTOM_DAG_PENDING;

    *anchor = (struct phantom_anchor){.round = dag->round};
    struct jury jury = {0};
    select_judges(dag, &jury, anchor);
    bool ok = true;
    for (uint32_t j = 0; ok && j < jury.cnt; j++) ok = collect_chain(dag, &jury, j);
    for (uint32_t lane = 0; ok && lane < dag->lane_cnt; lane++) {
        dag->clock[lane] = common_prefix(&jury, lane);
        ok = receive_lane(dag, &jury, lane, dag->clock[lane], &anchor->vertex_cnt);
    }
    free(jury.chains);
    if (!ok) return dag->failure;

    for (uint32_t lane = 0; lane < dag->lane_cnt; lane++) close_prefix(&dag->lanes[lane], dag->clock[lane]);
    phantom_fame_drop_first(dag);
    if (anchor->vertex_cnt) qsort(dag->received, anchor->vertex_cnt, sizeof *dag->received, by_consensus_time);
    anchor->vertices = dag->received;
    return PHANTOM_DAG_OK;
}
