/* events.h: server-sent events (HTML Living Standard, section 9.2): one feed, any number of listeners.
 *
 *     dsdn_feed_join(feed, r);                         answers a request
 *     dsdn_feed_tell(feed, "height", text, len);       sends an event to every listener
 *
 * With a history, events have IDs, and a request with Last-Event-ID or ?last_event_id= first gets the events after that one.  If they
 * are not all kept, it gets the event `gap` instead.  A request without an ID gets the event `position`, so that it has one at once.
 *
 * Listeners that resume share 32 MiB/s equally for the events from before they joined, since one short request can ask for the whole history.
 *
 * A listener that is more than behind_max behind is cut off; browsers reconnect by themselves.  All listeners share one buffer of at most
 * twice that size.  A silent feed sends a comment every 15 seconds, so that proxies keep the connection open. */
#ifndef DSDN_NET_SERVER_EVENTS_H
#define DSDN_NET_SERVER_EVENTS_H

#include "net/server/server.h"

struct event_history;

struct dsdn_feed {
    struct listener *listeners;
    uint32_t resuming;             /* listeners that read events from before they joined */
    size_t behind_max;             /* bytes; 0: 256 KiB */
    struct event_history *history; /* net/server/event_history.h; NULL: events have no IDs.  The caller opens and closes it */
    struct dsdn_text text;         /* what some listener has not read yet; exists while there is one */
};

void dsdn_feed_join(struct dsdn_feed *feed, struct dsdn_request *r);
/* dsdn_feed_tell: name is the event's type; text is one line. */
void dsdn_feed_tell(struct dsdn_feed *feed, const char *name, const char *text, size_t len);

#endif
