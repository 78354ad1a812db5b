/* event_history.h: the latest server-sent events of a feed, in two files, so that a client can resume after a restart.
 *
 * The files hold the stream as it is sent.  A position counts bytes from the beginning of the stream, and every event ends with
 *
 *     id: RUN-POSITION\n\n
 *
 * POSITION is where the event ends, and RUN tells one start of the server from another; each is 12 hex digits.  An ID is known if these
 * very bytes precede its position, so it needs no index, and an ID of another server or of a tail that was lost is never mistaken for one.
 *
 * When PATH has segment_bytes it replaces PATH.old.  No function reports an error: after one, the history starts again empty, and its
 * earlier IDs are unknown.  The files are synced only at opening and closing. */
#ifndef DSDN_NET_SERVER_EVENT_HISTORY_H
#define DSDN_NET_SERVER_EVENT_HISTORY_H

#include "log/io.h"
#include "log/json.h"

enum { EVENT_ID_LEN = 25 };

struct event_history;

/* If the files were not closed, a `gap` event is appended, because a crash may have lost events.  NULL: no memory. */
struct event_history *event_history_open(const struct dsdn_io *io, const char *path, uint64_t segment_bytes, uint64_t run);
void event_history_close(struct event_history *h);

/* `text` has the lines of an event from offset `from` on.  This adds the ID and the empty line to it, and stores the event. */
void event_history_append(struct event_history *h, struct dsdn_text *text, size_t from);

/* The events that are appended between these two are stored with one write.  Call nothing else meanwhile. */
void event_history_gather(struct event_history *h);
void event_history_flush(struct event_history *h);

/* The position and the ID of the end of the stream. */
uint64_t event_history_end(const struct event_history *h);
const char *event_history_last_id(const struct event_history *h);

/* False unless every event after that ID is kept. */
bool event_history_find(const struct event_history *h, const char *id, uint64_t *position);
/* Copies at most `cap` bytes from a position before the end.  0: they are no longer kept. */
size_t event_history_read(const struct event_history *h, uint64_t position, char *out, size_t cap);

#endif
