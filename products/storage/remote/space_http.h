/* space_http.h: the requests `space` and `flush` of space_requests.h, at a gateway's S3 port
 * (docs/reference/s3.md).
 *
 * Both sides sign with a secret that is derived from the key of the space.  The reply's signature covers the
 * request's, so no other server and no earlier reply can confirm a flush. */
#ifndef DSDN_STORAGE_REMOTE_SPACE_HTTP_H
#define DSDN_STORAGE_REMOTE_SPACE_HTTP_H

#include "products/storage/remote/space_requests.h"

#define SPACE_HTTP_SCHEME "DSDN-SPACE " /* begins the Authorization header */
enum { SPACE_HTTP_REPLY_MAX = 8192 };

struct space_http_gateway {
    struct space *space; /* NULL: it is starting */
    const struct dsdn_sign_key *key;
    const struct bucket_writer *writer;
    uint64_t sequence, time_ms;
};

/* space_http_answer writes the response to the header's value behind the scheme.  False: its signature is not
 * valid. */
bool space_http_answer(const struct space_http_gateway *gateway, const char *credentials,
                       struct dsdn_text *body);

/* space_http_ask blocks for up to ten seconds.  NOT_FOUND, with the reason: no gateway of this space has
 * answered. */
int space_http_ask(const char *url, const struct dsdn_sign_key *key, const char *request,
                   struct space_reply *reply, struct dsdn_error *error);

#endif
