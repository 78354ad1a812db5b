/* stream.h: appends to a JetStream stream.  The only module that uses libnats.
 *
 * Messages are pipelined.  Each names the stream sequence and the id of its predecessor, and the server stores it only if
 * both match.  So nothing is stored after a lost message or after another publisher's different one, and one
 * acknowledgement covers all messages before it.
 *
 * It never reconnects by itself.  Failures are AGAIN, or LOCKED if the stream does not end where it was expected to; both
 * set `advice`.  After one, close it, open it again and continue from the stream's last message.  One thread at a time. */
#ifndef DSDN_SINKS_NATS_STREAM_H
#define DSDN_SINKS_NATS_STREAM_H

#include "log/error.h"
#include "sinks/nats/position.h"

enum { NATS_NAME_MAX = 64, NATS_BOOKMARK_CAP = NATS_ID_CAP + 16 };

struct nats_stream_options {
    const char *urls;        /* separated by commas */
    const char *name;        /* of the stream, and the first token of its subjects */
    const char *credentials; /* a file, read for each connection; may be NULL */
};

struct nats_link;

struct nats_stream {
    struct nats_stream_options options;
    struct nats_link *link; /* NULL: closed */
    uint64_t last;          /* stream sequence of the last message found or sent */
    size_t body_max;        /* the largest body that server and stream accept */
    const char *advice;     /* static */
};

/* USAGE for a bad name or URL, or for credentials in a URL.  The message does not repeat the URL. */
int nats_stream_check(const struct nats_stream_options *options, struct dsdn_error *error);

/* nats_stream_open connects, and creates the stream and the one for its bookmark if they are missing. */
int nats_stream_open(struct nats_stream *s, struct dsdn_error *error);
void nats_stream_close(struct nats_stream *s);

/* nats_stream_id reads the id of a message; "" if it has none.  NOT_FOUND: the message was removed. */
int nats_stream_id(struct nats_stream *s, uint64_t sequence, char id[NATS_ID_CAP], struct dsdn_error *error);

/* nats_stream_send sends message last + 1, and waits while too much is unacknowledged.  confirm: ask for an acknowledgement. */
int nats_stream_send(struct nats_stream *s, const char *subject, const char *id, const char *body, size_t len, bool confirm,
                     struct dsdn_error *error);
/* nats_stream_drain waits until everything up to the last message with `confirm` is stored. */
int nats_stream_drain(struct nats_stream *s, struct dsdn_error *error);
/* nats_stream_verify, after a drain, checks that the stream still ends at `last`. */
int nats_stream_verify(struct nats_stream *s, struct dsdn_error *error);

/* The bookmark is a short text in a stream of its own, which the limits of the main one do not affect.  "": there is none. */
int nats_bookmark_read(struct nats_stream *s, char text[NATS_BOOKMARK_CAP], struct dsdn_error *error);
int nats_bookmark_write(struct nats_stream *s, const char *text, struct dsdn_error *error);

#endif
