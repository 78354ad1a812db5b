/* dealer.h: what a member of the next committee has to publish now, by the log (docs/rules/committee.md), and
 * at the end its share of the group's key.
 *
 * Everything follows from the state, the member's key and 32 secret random bytes that it keeps for the
 * ceremony: a member that was restarted says the same again, and who says it twice does no harm.  So it asks
 * after every batch that it applied:
 *
 *     switch (dsdn_dealing_look(state, &key, random, &now)) {
 *     case DSDN_DEALING_NONE:   nothing to do with a ceremony: wipe `random`, take new ones for the next
 *     case DSDN_DEALING_WAITS:  it said what there is to say: ask again
 *     case DSDN_DEALING_SAYS:   publish now.event with now.payload, signed by the key
 *     case DSDN_DEALING_SHARE:  put now.share on disk, durably; then wipe `random` and now
 *     }
 *
 * Who wiped `random` before the ceremony was done cannot go on: it is out by its silence, which costs nothing
 * but the seat. */
#ifndef DSDN_ROLES_DUTIES_DEALER_H
#define DSDN_ROLES_DUTIES_DEALER_H

#include "log/dkg.h"
#include "log/sign.h"
#include "statemachine/state.h"

#define DSDN_DEALING_PAYLOAD 704u /* the longest: a share for each of 20 others */

enum dsdn_dealing_word { DSDN_DEALING_NONE, DSDN_DEALING_WAITS, DSDN_DEALING_SAYS, DSDN_DEALING_SHARE };

struct dsdn_dealing {
    uint16_t event; /* index in the catalogue; version 1 */
    uint32_t len;
    uint8_t payload[DSDN_DEALING_PAYLOAD];
    uint64_t epoch;                       /* for which the group signs */
    struct dsdn_frost_secret_share share; /* SECRET */
    uint8_t public_share[32];
};

/* dsdn_dealing_look fills in what belongs to its answer, the rest of *out is zero.  Opening what others sent
 * takes some 0.2 ms for each of them. */
enum dsdn_dealing_word dsdn_dealing_look(const struct dsdn_state *s, const struct dsdn_sign_key *key,
                                         const uint8_t random[32], struct dsdn_dealing *out);

#endif
