/* ballot.h: which batches a member signs, as a subject of its seat (seat.h).  A header only that its own
 * follower finds valid after its own log, whose lock it made durable before, and never a second one of a
 * sequence against the rule of log/signer_lock.h.
 *
 * One leader at a time: members[(sequence + view) mod size], where views follow each other by the clock
 * (members.h).  Whoever answered in a view answers in no lower one, and commits to one batch in each.
 *
 * Views only keep leaders out of each other's way.  Safety rests on the signer lock, which is durable and does not depend on
 * this member's clock.  So a member may forget a view, as it does at every restart.  It does so when its clock is set back
 * before that view, because it would otherwise refuse every leader for as long as the clock had been ahead. */
#ifndef DSDN_SINKS_COMMITTEE_BALLOT_H
#define DSDN_SINKS_COMMITTEE_BALLOT_H

#include "sinks/committee/seat.h"
#include "sinks/publish/signer.h"
#include "statemachine/follow.h"

struct dsdn_ballot_options {
    struct dsdn_follow *follow;
    struct dsdn_signer_file *signer;
    const struct dsdn_members *members; /* as the state has them; the caller keeps them up to date */
    uint32_t slot_ms;                   /* of dsdn_members_turn */
};

struct dsdn_ballot;

struct dsdn_ballot *dsdn_ballot_new(const struct dsdn_ballot_options *options); /* NULL: no memory */
void dsdn_ballot_free(struct dsdn_ballot *b);

/* dsdn_ballot_subject is DSDN_SUBJECT_BATCH for the seat. */
struct dsdn_seat_subject dsdn_ballot_subject(struct dsdn_ballot *b);

/* dsdn_ballot_turn: whose turn it is now, by this member's log. */
struct dsdn_turn dsdn_ballot_turn(const struct dsdn_ballot *b, uint64_t time_ms);

/* Whether its signer lock allows it to sign at all. */
bool dsdn_ballot_is_open(const struct dsdn_ballot *b);

/* If the batch that it has signed is this leader's to post, the next leader may take it over at once. */
void dsdn_ballot_stop_waiting(struct dsdn_ballot *b, uint16_t leader);

#endif
