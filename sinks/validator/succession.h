/* succession.h: the quorum set that should follow the present one.  No I/O and no clock.
 *
 * The set follows the active validators in steps: at most one member enters, and at most one leaves.  Members
 * have equal votes, so an entrant must have a hundredth of the supply as its power.  It must also report and
 * answer.  It takes the place of a member that is silent, inactive or too small, if any.  Without an
 * entrant, only an inactive member leaves, and only if four remain and as many losses are tolerated as before
 * or at least one. */
#ifndef DSDN_SINKS_VALIDATOR_SUCCESSION_H
#define DSDN_SINKS_VALIDATOR_SUCCESSION_H

#include "roles/duties/hosts.h"

enum { DSDN_SUCCESSION_MEMBERS_MAX = 21, DSDN_SUCCESSION_PERCENT = 67 };

struct dsdn_succession {
    uint32_t set_id, cnt;
    uint8_t members[DSDN_SUCCESSION_MEMBERS_MAX][32]; /* ascending */
    uint8_t entrant[32], leaver[32];                  /* zero: none */
};

typedef bool dsdn_answers_fn(void *self, const uint8_t validator[32]);

/* False, with *next zeroed: the set stays.  So does one with a higher threshold, or with a member that has
 * never staked: somebody chose those by hand. */
bool dsdn_succession_plan(const struct dsdn_state *s, dsdn_answers_fn *answers, void *self,
                          struct dsdn_succession *next);

#endif
