/* kept_sessions.h: hands the sessions of one transfer client to the next, in a process that makes many.
 *
 * A node grants a key only 16 sessions in ten seconds (session.h), so clients that each begin their own soon
 * wait.  A session belongs to no connection, and goes on with its next number.  If the node has forgotten it,
 * the client greets it again.
 *
 * Sessions are moved, and never copied, because two clients must not number the requests of one. */
#ifndef DSDN_SINKS_TRANSFER_KEPT_SESSIONS_H
#define DSDN_SINKS_TRANSFER_KEPT_SESSIONS_H

#include <stdint.h>

struct dsdn_client;
struct kept_sessions;

/* `*place` is NULL while nothing is kept. */

/* Replaces what is kept with the sessions of a client that is about to be freed. */
void kept_sessions_take(struct kept_sessions **place, struct dsdn_client *from);

/* Empties the place into a client with the same network and clock.  It drops sessions that are old or of
 * another key, and that of a node which the client has greeted already. */
void kept_sessions_give(struct kept_sessions **place, struct dsdn_client *to, uint64_t now_ms);

/* Accepts NULL. */
void kept_sessions_free(struct kept_sessions *kept);

#endif
