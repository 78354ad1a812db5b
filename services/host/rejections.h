/* rejections.h: keeps a client from paying again for a transaction that the log has rejected.
 *
 * The same events are not sent again unless something has changed: the author's balance has risen, or its
 * lease or an object or chunk that they name is different.  Time alone can also end a rejection, so they are
 * tried again after a pause that grows from ten minutes to a day. */
#ifndef DSDN_SERVICES_HOST_REJECTIONS_H
#define DSDN_SERVICES_HOST_REJECTIONS_H

#include "services/host/tracker.h"

/* These take bundles without their offer of a fee, which follows the price of gas.  NULL is the empty list.
 */

void rejections_add(struct rejection **list, const struct dsdn_bundle *bundle,
                    const struct tracker_result *result);
/* Takes the state soon after each addition. */
void rejections_look(struct rejection *list, const struct dsdn_state *state, uint64_t now_ms);
bool rejections_have(struct rejection *list, const struct dsdn_bundle *bundle);
/* The earlier result, if the bundle must not be sent; otherwise NULL. */
const struct tracker_result *rejections_forbid(struct rejection *list, const struct dsdn_bundle *bundle,
                                               const struct dsdn_state *state, uint64_t now_ms);
void rejections_clear(struct rejection **list);

#endif
