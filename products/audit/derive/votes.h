/* votes.h: the root votes that peers give to light clients, compared with the audited log.
 *
 * A vote names its batch by hash, so one for another branch is never taken for a wrong one.  Votes are not in
 * the log, and a peer may show others to somebody else.  So they are reported beside the verdict, and change
 * neither it nor the exit status. */
#ifndef DSDN_AUDIT_VOTES_H
#define DSDN_AUDIT_VOTES_H

#include "log/json.h"
#include "sinks/rows/votes.h"

enum vote_result { VOTE_OPEN, VOTE_ELSEWHERE, VOTE_OF_STRANGER, VOTE_RIGHT, VOTE_WRONG };

/* Its signature has been verified. */
struct peer_vote {
    struct rows_statement statement;
    struct rows_vote vote;
    enum vote_result result;
    uint8_t computed[32];
    bool announced;
};

/* One allocation. */
struct votes {
    uint32_t asked, answered; /* peers */
    size_t cnt;
    struct peer_vote list[]; /* by sequence */
};

/* Where the votes for this sequence and later ones begin. */
size_t votes_place(const struct votes *votes, uint64_t sequence);

/* Adds a vote unless it is there.  False: no memory. */
bool votes_add(struct votes **votes, const struct peer_vote *vote);

/* --follow: takes the votes of a new look, and keeps the wrong ones among the earlier ones. */
void votes_renew(struct votes **votes, const struct votes *newer);

/* Compares the votes for the engine's state. */
int votes_compare(struct votes *votes, struct dsdn_engine *engine, unsigned jobs, struct dsdn_error *error);

void votes_member(struct dsdn_text *text, const struct votes *votes);
void votes_lines(struct dsdn_text *text, const struct votes *votes);

#endif
