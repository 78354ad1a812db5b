/* graph.h: the state that the files of the commit rule share. */
#ifndef PHANTOM_DAG_GRAPH_H
#define PHANTOM_DAG_GRAPH_H

#include "products/phantom/dag/dag.h"

/* A step that no anchor has received yet. */
struct open_step {
    uint8_t id[32]; /* of its vertex */
    uint32_t generation;
    bool last; /* of its vertex */
    uint32_t lane_cnt;
    uint32_t clock[];
};

struct lane {
    uint32_t seat;
    uint32_t parent_lane, parent_position; /* the self-parent of its first step; position 0: none */
    uint32_t base;                         /* number of self-ancestors of its first step */
    uint32_t length, received;
    struct open_step **open; /* positions received + 1 to length */
    uint32_t open_cap;
};

enum fame { FAME_UNDECIDED, FAME_YES, FAME_NO };

struct witness {
    const struct open_step *step;
    uint32_t seat, lane, position;
    bool coin;
    uint64_t strongly_sees; /* in the round before */
    enum fame fame;
    uint64_t *yes; /* yes[n - d]: seats whose strongly seen witness, n rounds later, votes yes on this one */
    uint32_t yes_cnt;
};

/* A round that is not an anchor yet. */
struct election {
    struct witness *witnesses;
    uint32_t cnt, cap, undecided;
    /* Any step strongly sees at most one witness of a seat, and all agree on which.  So a mask of seats names witnesses. */
    uint64_t counted;
    uint32_t counted_lane[PHANTOM_DAG_SEATS_MAX];
};

struct phantom_dag {
    uint32_t seat_cnt, supermajority, first_votes, coin_round;
    uint64_t forkers;
    enum phantom_dag_result failure;

    struct lane *lanes;
    uint32_t lane_cnt, lane_cap;
    struct phantom_step *scratch[2]; /* with room for lane_cap lanes */
    uint32_t *clock;                 /* likewise */

    uint32_t round; /* of elections[0] */
    struct election *elections;
    uint32_t election_cnt, election_cap;

    struct phantom_received *received;
    uint32_t received_cap;
};

static inline uint64_t seat_bit(uint32_t seat)
{
    return (uint64_t)1 << seat;
}

static inline bool is_supermajority(const struct phantom_dag *dag, uint64_t seats)
{
    return (uint32_t)__builtin_popcountll(seats) >= dag->supermajority;
}

static inline bool descends_from(const struct open_step *step, uint32_t lane, uint32_t position)
{
    return lane < step->lane_cnt && step->clock[lane] >= position;
}

static inline const uint32_t *step_clock(const struct phantom_step *step)
{
    return (const uint32_t *)(step->lanes + 2 * (size_t)step->lane_cnt);
}

/* Returns `fits`, after recording a lack of memory if it is false. */
static inline bool phantom_dag_fits(struct phantom_dag *dag, bool fits)
{
    if (!fits) dag->failure = PHANTOM_DAG_NO_MEMORY;
    return fits;
}

/* step.c: computes a step from its parents, which may be NULL.  The caller has set seat, lane, position and lane_cnt.  With
 * `real`, witnesses that it strongly sees are reported to phantom_fame_count. */
void phantom_step_compute(struct phantom_dag *dag, struct phantom_step *step, const struct phantom_step *self_parent,
                          const struct phantom_step *link, bool real);

/* fame.c */
void phantom_fame_add(struct phantom_dag *dag, const struct phantom_step *step, const struct open_step *open, bool coin);
void phantom_fame_count(struct phantom_dag *dag, uint32_t round, uint32_t lane);
void phantom_fame_drop_first(struct phantom_dag *dag);

#endif
