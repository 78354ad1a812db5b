/* download.h: one file from a web server, fetched ahead of its reader in bounded memory.
 *
 * A broken transfer goes on where it ended, also if the server knows no ranges.  It retries and slows down as
 * http_policy.h says, and follows a few redirects to http or https.  It accepts compression but asks for none: that would rule out
 * ranges, and libcurl does not notice a compressed stream that ends early.
 *
 * The end of a response is not the end of the file: a range may be short, and a response without a length looks the same whether it
 * is complete or broken.  So a file ends only at the length that the caller expects or the server states. */
#ifndef DSDN_NET_DOWNLOAD_DOWNLOAD_H
#define DSDN_NET_DOWNLOAD_DOWNLOAD_H

#include "log/base.h"
#include "log/error.h"
#include "net/download/http_policy.h"

enum { DOWNLOAD_AHEAD = 32 << 20 };

struct download;

/* What the downloads from one server share.  It must outlive them. */
struct download_server {
    uint32_t timeout_ms; /* that a reader waits while nothing arrives */
    uint32_t attempts;   /* in a row that may fail, without counting refusals to slow down; 0: any number */
    bool alone;          /* there is no other server to turn to, so no refusal counts as a failure */
    struct http_policy policy;
};

/* download_new is for a file that never changes, and should have `len` bytes. */
int download_new(struct download_server *server, const char *url, uint64_t len, struct download **out, struct dsdn_error *error);
/* download_new_whole is for a small file that may change.  It comes from a single response, which no cache should have answered.  If that
 * has no marked end, a second one must agree with it.  Reading fails with TOO_LARGE above `most` bytes, which is below DOWNLOAD_AHEAD. */
int download_new_whole(struct download_server *server, const char *url, size_t most, struct download **out, struct dsdn_error *error);
void download_free(struct download *d);

/* download_turn moves it on without waiting. */
void download_turn(struct download *d);

/* download_read takes up to cap bytes, and waits a few milliseconds if there are none; *len may then be 0.  TRUNCATED: the file has no
 * more.  NOT_FOUND: the server has no such file.  AGAIN: it has failed too often, or for too long.  IO: it refuses. */
int download_read(struct download *d, uint8_t *bytes, size_t cap, size_t *len, struct dsdn_error *error);

/* Why several requests in a row have brought nothing; NULL: they have not. */
const char *download_trouble(const struct download *d);

/* For a reader that finds the bytes wrong.  download_is_joined: they came from several responses or a damaged one, so a new
 * download may give others.  download_doubt: why they may not be those of the expected file; NULL: there is no such reason. */
bool download_is_joined(const struct download *d);
const char *download_doubt(const struct download *d);

#endif
