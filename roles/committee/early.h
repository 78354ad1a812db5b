/* early.h: early ceremonies, which repair a committee within its epoch (docs/rules/committee.md).
 *
 * The log cannot see who signs a batch, so it takes a threshold of members at their word.  They gain nothing
 * by it: members that take part keep their seats, only the other seats are drawn, and the epoch ends when it
 * would have. */
#ifndef DSDN_ROLES_COMMITTEE_EARLY_H
#define DSDN_ROLES_COMMITTEE_EARLY_H

#include "roles/committee/rotation.h"

enum { DSDN_EARLY_ROUND_MS = 120000 }; /* the longest round, and so the longest wait for a dead candidate */
enum { DSDN_TOLERANT_SEATS = 4 };      /* the smallest committee in which no member has a veto */

/* Why the log would refuse CeremonyRequested for the next epoch from this coordinator, or OK. */
dsdn_outcome dsdn_early_refusal(const struct dsdn_state *s, const uint8_t coordinator[32], uint64_t time_ms);

/* Whether the caller believes that a coordinator would take part in a ceremony. */
typedef bool dsdn_responds_fn(void *self, const uint8_t coordinator[32]);

/* Should this coordinator request an early ceremony now?  It should if it may, and a candidate that responds
 * would get a seat, or a member that is no longer a candidate would leave at least four.  This looks at every
 * node. */
bool dsdn_early_useful(const struct dsdn_state *s, const uint8_t coordinator[32], uint64_t time_ms,
                       dsdn_responds_fn *responds, void *self);

/* The most members of an early ceremony. */
uint32_t dsdn_early_seats(const struct dsdn_state *s);

/* dsdn_committee_draw for an early ceremony: validators with a seat come first.  The strongest validator that
 * is not active can come last, because a dead one keeps its place among the active for hours. */
uint32_t dsdn_early_draw(const struct dsdn_state *s, const uint8_t seed[32], uint64_t before_ms,
                         struct dsdn_drawn out[DSDN_DEALERS_MOST]);

/* Begins a walk through the rows committee_member of the current epoch. */
void dsdn_current_seats(struct dsdn_walk *w, const struct dsdn_state *s);

/* Replaces any ceremony by an early one in the state CALLED.  Needs room for 1 ceremony and 1 deadline. */
void dsdn_early_call(struct dsdn_context *c);

#endif
