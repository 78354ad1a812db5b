/* events.h: server-sent events: one feed, any number of clients that listen (HTML Living Standard,
 * section 9.2).
 *
 *     dsdn_feed_join(feed, r);                         a handler's answer: from now on
 *     dsdn_feed_tell(feed, "height", text, len);       to everybody
 *
 * A listener that is more than behind_max behind is cut off; browsers reconnect by themselves.  All listeners share
 * one buffer of at most twice that size.  A silent feed sends a
 * comment every 15 seconds, so that no proxy takes it for dead. */
#ifndef DSDN_NET_EVENTS_H
#define DSDN_NET_EVENTS_H

#include "net/server.h"

struct dsdn_feed {
    struct listener *listeners;
    size_t behind_max;     /* bytes; 0: 256 KiB */
    struct dsdn_text text; /* what some listener has not read yet; exists while there is one */
};

void dsdn_feed_join(struct dsdn_feed *feed, struct dsdn_request *r);
/* dsdn_feed_tell: name is the event's type; text is one line. */
void dsdn_feed_tell(struct dsdn_feed *feed, const char *name, const char *text, size_t len);

#endif
