/* mirror.h: the mirror service (dsdn-mirror): keeps the state, and the batches that led to it, in PostgreSQL, and
 * publishes events and row changes to NATS JetStream. */
#ifndef DSDN_SERVICES_MIRROR_MIRROR_H
#define DSDN_SERVICES_MIRROR_MIRROR_H

#include "log/error.h"
#include "services/host/options.h"
#include "sinks/nats/stream.h"

struct mirror_options {
    struct host_options host;
    const char *to;     /* connection string; "": from the environment; NULL: the same, but none with NATS */
    const char *schema; /* of the tables */
    const char *log;    /* log directory or archive; NULL: Celestia is followed */
    const char *ledger; /* a ledger's URL, which is followed instead of Celestia; or NULL */
    const char *listen; /* HOST:PORT */
    bool events;        /* a row for each event too */
    bool no_history;    /* otherwise a ledger has one, and with `events` any log */
    bool once;          /* return when the tables and the stream have the whole log */
    struct nats_stream_options nats; /* urls NULL: nothing is published */
    bool unsettled;                  /* batches are published before they are settled */
};

/* mirror_run returns when the mirror is stopped or fails.  If it is stopped while a connection attempt hangs, it ends the
 * process after three seconds. */
int mirror_run(const struct mirror_options *options, struct dsdn_error *error);

#endif
