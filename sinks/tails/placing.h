/* placing.h: chooses the nodes of a new tail.
 *
 * It asks several candidates at once to create the tail, and takes the first that fit, so near nodes win and
 * one that is down costs no time.  The others are told to discard it.  No chosen node is ever asked to create
 * the tail again: one that had lost it would come back empty and without its fence. */
#ifndef DSDN_SINKS_TAILS_PLACING_H
#define DSDN_SINKS_TAILS_PLACING_H

#include "sinks/tails/network.h"

/* Starts zeroed, but for `options`. */
struct tail_placing {
    const struct tail_writer_options *options;
    struct tail_place place;             /* node_cnt is 0 until it is chosen */
    struct tail_node chosen[TAIL_NODES]; /* before that, the best that have accepted */
    uint32_t chosen_cnt;
    bool needs_two_operators;
    bool has_failed;    /* a round has ended without a place */
    bool found_another; /* the place has two nodes, and a third has accepted since */
    char why[256];      /* the refusals of that round */

    struct tail_candidates candidates; /* of this round */
    struct tail_call calls[TAIL_CANDIDATES_MAX];
    bool is_asked[TAIL_CANDIDATES_MAX];
    char refusals[256];
    bool in_round;
    uint32_t round_cnt;
    uint64_t begun_ms, again_ms;
};

void tail_placing_step(struct tail_placing *placing, uint64_t now_ms);
void tail_placing_end(struct tail_placing *placing);
/* Whether a record is safe on these two of the chosen nodes. */
bool tail_placing_is_quorum(const struct tail_placing *placing, uint32_t first, uint32_t second);

#endif
