/* rotation.h: how one committee follows another (docs/rules/committee.md): the next members are drawn by
 * stake, and make their key in a ceremony (log/dkg.h) whose words stand in the log.  There is one ceremony at
 * a time.
 *
 * What takes a const state only looks: members find out with it what they have to say
 * (roles/duties/dealer.h), and the authority (roles/authority/rotation.h).  The others are for the reducers.
 */
#ifndef DSDN_ROLES_COMMITTEE_ROTATION_H
#define DSDN_ROLES_COMMITTEE_ROTATION_H

#include "log/dkg.h"
#include "roles/reducers.h"

enum {
    DSDN_SEATS_LEAST = 3,
    DSDN_SEATS_MOST = 21,
    DSDN_COEFFICIENTS_MOST = 15, /* the threshold of 21 */
    DSDN_DEALERS_MOST = 64,      /* members, and those who may follow them */
};

/* Column state of ceremony. */
enum dsdn_ceremony_state {
    DSDN_CEREMONY_CALLED = 1,
    DSDN_CEREMONY_PACKAGES,
    DSDN_CEREMONY_SHARES,
    DSDN_CEREMONY_OBJECTIONS,
    DSDN_CEREMONY_DONE,
    DSDN_CEREMONY_FAILED
};

/* Column state of dealer.  Who has said what a round asks for has the number of that round. */
enum dsdn_dealer_state {
    DSDN_DEALER_WAITS = 0,
    DSDN_DEALER_MEMBER = 1,
    DSDN_DEALER_PACKAGE = DSDN_CEREMONY_PACKAGES,
    DSDN_DEALER_SHARES = DSDN_CEREMONY_SHARES,
    DSDN_DEALER_OUT = 4
};

/* The members of the present attempt, in their order. */
struct dsdn_dealers {
    uint32_t cnt;
    uint32_t row[DSDN_SEATS_MOST]; /* of table dealer */
    uint16_t id[DSDN_SEATS_MOST];  /* share indexes */
    uint16_t threshold;
};

/* dsdn_committee_ceremony returns the ceremony, or NULL; valid until the next event. */
const struct dsdn_row_ceremony *dsdn_committee_ceremony(const struct dsdn_state *s);
void dsdn_committee_dealers(const struct dsdn_state *s, struct dsdn_dealers *out);

/* dsdn_committee_dealer finds a member by its key in the list; cnt: it is none. */
uint32_t dsdn_committee_dealer(const struct dsdn_state *s, const struct dsdn_dealers *m,
                               const uint8_t coordinator[32]);

/* dsdn_committee_package is what member i published in round 1.  It points into the state and into
 * `commitments`. */
struct dsdn_dkg_package dsdn_committee_package(const struct dsdn_state *s, const struct dsdn_dealers *m,
                                               uint32_t i, uint8_t commitments[DSDN_COEFFICIENTS_MOST][32]);

/* dsdn_committee_sealed is the share that one member sent another, both by share index; NULL: none yet. */
const uint8_t *dsdn_committee_sealed(const struct dsdn_state *s, uint16_t from, uint16_t to);

/* dsdn_committee_epoch_end: from when on the next committee may be drawn. */
uint64_t dsdn_committee_epoch_end(const struct dsdn_state *s);

/* ---- the draw (draw.c) ---- */

struct dsdn_drawn {
    const uint8_t *validator, *coordinator; /* keys, in the state */
    uint64_t delay, stake;                  /* the least delay / stake comes first */
};

/* dsdn_committee_draw writes the candidates who were validators before a time, in the order in which a seed
 * draws them, and returns how many.  Looks at every node once. */
uint32_t dsdn_committee_draw(const struct dsdn_state *s, const uint8_t seed[32], uint64_t before_ms,
                             struct dsdn_drawn out[DSDN_DEALERS_MOST]);

/* ---- for the reducers (ceremony.c) ---- */

/* dsdn_committee_until gives the ceremony another state, which ends `ms` later.  Needs room for 1 deadline.
 */
void dsdn_committee_until(struct dsdn_context *c, enum dsdn_ceremony_state state, int64_t ms);

/* dsdn_committee_lied: a dealer (a row) is out and pays for it, and the others begin again.  Needs room for 3
 * deadlines. */
void dsdn_committee_lied(struct dsdn_context *c, uint32_t row);

/* dsdn_committee_made says whether a committee is the one that made its key: OK, CEREMONY_STATE or
 * CEREMONY_RESULT. */
dsdn_outcome dsdn_committee_made(const struct dsdn_state *s, const struct dsdn_ev_committee_formed *e);

#endif
