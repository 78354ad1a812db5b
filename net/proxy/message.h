/* message.h: reads HTTP/1.1 messages that arrive on a stream (RFC 9112), where libmicrohttpd and libcurl
 * would need a socket.  What two parsers could read differently is refused.  No I/O.  Each reason is static
 * text. */
#ifndef DSDN_NET_PROXY_MESSAGE_H
#define DSDN_NET_PROXY_MESSAGE_H

#include "log/base.h"
#include "net/server/head.h"

enum { MESSAGE_HEAD_MAX = 16 << 10, MESSAGE_FIELDS_MAX = 128 };

#define MESSAGE_NO_LENGTH UINT64_MAX

struct message {
    struct dsdn_http_head head; /* a response has only the fields */
    unsigned status;            /* 0: it is a request */
    bool is_old;                /* HTTP/1.0 */
    struct dsdn_pair fields[];
};

/* message_head_len returns the length of the head at the start of `bytes`, or 0 if it has not ended within
 * them or within MESSAGE_HEAD_MAX.  *scanned is 0 at first, and saves the next call from searching the same
 * bytes. */
size_t message_head_len(struct dsdn_view bytes, size_t *scanned);
/* message_parse copies such a head.  The result is for free(), or NULL with a reason. */
struct message *message_parse(struct dsdn_view head, bool is_request, const char **why);
/* message_check returns NULL, or why the method, the target or a field must not be passed on. */
const char *message_check(const struct dsdn_http_head *head);

/* The value of the first such field, or NULL. */
const char *message_field(const struct dsdn_http_head *head, const char *name);
/* Whether a field of this name has the token in its list. */
bool message_has_token(const struct dsdn_http_head *head, const char *name, const char *token);

enum body_phase {
    BODY_ENDED,
    BODY_COUNTED,
    BODY_UNTIL_CLOSE,
    BODY_CHUNK_SIZE,
    BODY_CHUNK_DATA,
    BODY_CHUNK_END,
    BODY_TRAILERS,
    BODY_MALFORMED,
};

struct message_body {
    enum body_phase phase;
    uint64_t len;  /* Content-Length, or MESSAGE_NO_LENGTH */
    uint64_t left; /* of the body, the chunk, or the room for trailers */
};

/* message_framing returns NULL, or why the body's end is ambiguous.  Which responses have no body is for the
 * caller to know. */
const char *message_framing(const struct dsdn_http_head *head, struct message_body *body);
/* message_body_read decodes at most `cap` bytes and advances *in.  It leaves an incomplete line there, and
 * drops trailers. */
size_t message_body_read(struct message_body *body, struct dsdn_view *in, uint8_t *out, size_t cap);

#endif
