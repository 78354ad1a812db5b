/* vacancy.h: when a member of the committee asks for an early ceremony (roles/committee/early.h).
 *
 * The log does not show who is alive, so each member pings the coordinators that would be drawn.  It asks if
 * one that answers would get a seat.  A member that has lost its share asks too, and the others second that.
 *
 * A coordinator can answer pings and stay out of the ceremony, or pretend to have no share.  So a ceremony is
 * repeated for the same coordinators once, and then only after twice ceremony_ms. */
#ifndef DSDN_NETWORK_COORDINATOR_VACANCY_H
#define DSDN_NETWORK_COORDINATOR_VACANCY_H

#include "roles/committee/rotation.h"

/* Zeroed: nobody has been pinged. */
struct vacancy {
    struct vacancy_candidate {
        uint8_t key[32];
        uint64_t heard_ms; /* 0: never */
    } candidates[DSDN_DEALERS_MOST];
    uint32_t cnt;
    uint64_t look_ms;
    uint8_t asked_with[32], called_with[32]; /* who answered at its last request, and before the last call */
    uint64_t called_ms;                      /* of that call, in the log */
    bool repeated;                           /* the call before it had the same coordinators */
    bool asks;
};

struct committee;

void vacancy_turn(struct committee *m, uint64_t now_ms);
void vacancy_heard(struct vacancy *v, const uint8_t key[32], uint64_t now_ms);

#endif
