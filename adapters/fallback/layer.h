/* layer.h: a fallback layer as whoever uses it sees it: members with addresses, to which frames go and from which frames
 * come (log/fallback_message.h).
 *
 *     quorum:HOST:PORT,HOST:PORT     validators, over TLS with their own keys
 *     emergency:URL                  the emergency store, over HTTP
 *
 * One thread.  One frame is under way to a member at a time. */
#ifndef DSDN_ADAPTERS_FALLBACK_LAYER_H
#define DSDN_ADAPTERS_FALLBACK_LAYER_H

#include "log/fallback_message.h"

#define LAYER_MEMBERS 64u
#define LAYER_PORT    ":45860" /* where a validator listens by default */

struct layer;

/* layer_open: `name` as above; without a port it is 45860.  USAGE says what is wrong with it.  No connection is made yet. */
int layer_open(const char *name, struct layer **layer, struct dsdn_error *error);
void layer_close(struct layer *layer);

bool layer_is_quorum(const struct layer *layer);
uint32_t layer_members(const struct layer *layer);
const char *layer_member(const struct layer *layer, uint32_t member); /* its address, as it may be shown */

/* layer_ask sends head and body as one frame, both copied.  Its end is told by layer_next, at the latest after
 * timeout_ms. */
int layer_ask(struct layer *layer, uint32_t member, struct dsdn_view head, struct dsdn_view body, uint32_t timeout_ms,
              struct dsdn_error *error);

/* layer_next gives the next end of an ask, if there is one: a frame, valid until the next call, or why there is none. */
bool layer_next(struct layer *layer, uint32_t *member, struct dsdn_view *frame, const char **why);

#endif
