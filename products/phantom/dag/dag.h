/* dag.h: the commit rule, hashgraph virtual voting.  Vertices go in and anchors come out (docs/formats/phantom-dag.md).
 *
 * The module verifies nothing and hashes nothing.  For each vertex it returns a *step*, a flat record of what the vertex knows.
 * The caller keeps these records, in memory or on disk, and passes them back when a later vertex names the vertex as a parent.
 * The module itself keeps only what is not ordered yet, and never follows a cross-link.
 *
 * The steps of one seat form a tree, which is cut into chains called *lanes*.  Lane i < k belongs to seat i, and each fork opens
 * another.  The ancestors of a step are a prefix of every lane, so one number for each lane describes them. */
#ifndef PHANTOM_DAG_DAG_H
#define PHANTOM_DAG_DAG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PHANTOM_DAG_SEATS_MAX 64u
#define PHANTOM_DAG_LINKS_MAX 3u

enum phantom_dag_result {
    PHANTOM_DAG_OK = 0,
    PHANTOM_DAG_PENDING,   /* the next round is not decided yet */
    PHANTOM_DAG_BAD_SHAPE, /* the vertex has parents that the rule does not allow; nothing has changed */
    PHANTOM_DAG_NO_MEMORY, /* after this result and the next, the DAG can only be freed */
    PHANTOM_DAG_UNSAFE     /* more than a third of the seats have forked */
};

/* The last step of a vertex.  It is valid for the DAG that returned it, and for any DAG that was given the same vertices in the
 * same order.  It contains no pointers. */
struct phantom_step {
    uint32_t round, generation;
    uint32_t seat, lane;
    uint32_t position; /* in the lane, from 1 */
    uint32_t lane_cnt;
    uint64_t place;     /* earlier vertices of its self-chain whose last step is in the same round */
    uint64_t forkers;   /* seats with a fork among the ancestors */
    uint64_t strong[2]; /* seats whose witness it strongly sees: [0] of its own round, [1] of the round before */
    /* u64 seen[2][lane_cnt]: for the lane's witness of these two rounds, the seats with an ancestor that sees it;
     * u32 clock[lane_cnt]: how many steps of the lane are ancestors. */
    uint64_t lanes[];
};

static inline size_t phantom_step_size(uint32_t lane_cnt)
{
    return sizeof(struct phantom_step) + 20 * (size_t)lane_cnt;
}

struct phantom_dag_vertex {
    uint32_t seat;
    uint8_t id[32];
    uint8_t coins;                          /* bit j is the coin of step j */
    const struct phantom_step *self_parent; /* NULL for number 0, which has no cross-links either */
    const struct phantom_step *links[PHANTOM_DAG_LINKS_MAX];
    uint32_t link_cnt;
};

struct phantom_received {
    uint8_t id[32];
    uint32_t seat, median, generation;
};

struct phantom_anchor {
    uint32_t round;
    uint64_t vote_mask;
    uint32_t generations[PHANTOM_DAG_SEATS_MAX]; /* of the judges, by seat */
    const struct phantom_received *vertices;     /* in their final order; valid until the next phantom_dag_next */
    uint32_t vertex_cnt;
};

struct phantom_dag;

/* first_votes and coin_round are d and c of the rule.  Returns NULL without memory, or unless 1 <= seat_cnt <= 64, d >= 2 and
 * c >= d + 2. */
struct phantom_dag *phantom_dag_new(uint32_t seat_cnt, uint32_t first_votes, uint32_t coin_round);
void phantom_dag_free(struct phantom_dag *dag);

/* Adds a vertex, once, after its parents.  *step is valid until the next call of this function or phantom_dag_preview. */
enum phantom_dag_result phantom_dag_add(struct phantom_dag *dag, const struct phantom_dag_vertex *vertex,
                                        const struct phantom_step **step);

/* Returns the next anchor, or PENDING. */
enum phantom_dag_result phantom_dag_next(struct phantom_dag *dag, struct phantom_anchor *anchor);

/* Returns the round that the vertex would reach, and adds nothing.  Its self-parent must be the newest vertex of its lane. */
uint32_t phantom_dag_preview(struct phantom_dag *dag, const struct phantom_dag_vertex *vertex);

/* Fills vertex->links with up to link_max of the candidates, each time the one that brings the most new steps, and writes their
 * indexes to `chosen`.  Candidates may be NULL.  One that brings nothing is not chosen. */
void phantom_dag_choose(struct phantom_dag *dag, const struct phantom_step *const *candidates, uint32_t candidate_cnt,
                        uint32_t link_max, struct phantom_dag_vertex *vertex, uint32_t chosen[PHANTOM_DAG_LINKS_MAX]);

/* Whether a cross-link to `other` would bring a child of `own` closer to the next round. */
bool phantom_step_informs(const struct phantom_step *own, const struct phantom_step *other);

/* Whether `step` could be a record of this DAG.  Use it on records that were read from storage. */
bool phantom_dag_knows(const struct phantom_dag *dag, const struct phantom_step *step);

/* Whether a child of `self_parent` (NULL: a vertex without parents) by this seat would open a new lane. */
bool phantom_dag_forks(const struct phantom_dag *dag, uint32_t seat, const struct phantom_step *self_parent);

/* Whether the ancestors of the vertex contain a fork of a seat to which it has a cross-link. */
bool phantom_dag_links_forker(struct phantom_dag *dag, const struct phantom_dag_vertex *vertex);

uint64_t phantom_dag_forkers(const struct phantom_dag *dag);
uint32_t phantom_dag_fork_cnt(const struct phantom_dag *dag); /* lanes beyond each seat's first */
uint32_t phantom_dag_round(const struct phantom_dag *dag); /* of the next anchor */

#endif
