/* download.h: one file from a web server, fetched ahead of its reader in bounded memory.
 *
 * A broken transfer goes on where it ended, also if the server knows no ranges.  It pauses after a failure and for as long as
 * Retry-After says, and follows a few redirects to http or https. */
#ifndef DSDN_NET_DOWNLOAD_H
#define DSDN_NET_DOWNLOAD_H

#include "log/base.h"
#include "log/error.h"

enum { DOWNLOAD_AHEAD = 32 << 20 };

struct download;

/* What the downloads from one server share.  It must outlive them. */
struct download_server {
    uint32_t timeout_ms; /* that a reader waits while nothing arrives */
    uint32_t attempts;   /* in a row that may fail, without counting refusals to slow down; 0: any number */
    uint64_t resume_ms;  /* by clock_ticks: no request begins earlier */
};

int download_new(struct download_server *server, const char *url, struct download **out, struct dsdn_error *error);
void download_free(struct download *d);

/* download_turn moves it on without waiting. */
void download_turn(struct download *d);

/* download_read takes up to cap bytes, and waits a few milliseconds if there are none; *len may then be 0.  TRUNCATED: the file has no
 * more.  NOT_FOUND: the server has no such file.  AGAIN: it has failed too often, or for too long.  IO: it refuses. */
int download_read(struct download *d, uint8_t *bytes, size_t cap, size_t *len, struct dsdn_error *error);

#endif
