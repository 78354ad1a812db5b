/* private.h: the parts of the mirror service.  Every step with the database runs as a host_call, because it may wait for as
 * long as the server takes. */
#ifndef DSDN_SERVICES_MIRROR_PRIVATE_H
#define DSDN_SERVICES_MIRROR_PRIVATE_H

#include "adapters/da_option.h"
#include "services/host/host.h"
#include "services/host/openapi.h"
#include "services/mirror/feed.h"
#include "services/mirror/history.h"
#include "services/mirror/mirror.h"
#include "services/mirror/publisher.h"
#include "sinks/mirror/mirror.h"

enum { FORKS_MOST = 5 }; /* a log that is on another branch each time is corrupt */

/* A step writes nothing but its own state.  If that has no room, only the step waits, and the follower goes on. */
#define MIRROR_NO_ROOM "free some space in the state directory"

struct mirror_nats {
    struct publisher publisher; /* these two belong to a running step */
    struct dsdn_error failed;
    struct publisher_counts shown; /* these three are as of the last step */
    bool begun, caught_up;
    bool calling;
    bool announced; /* the line "up to date" has been logged */
    struct dsdn_trouble trouble;
    uint64_t end; /* the follower's batches below this one are to be published */
    uint64_t generation, pause_ms, retry_ms, stepped_ms;
    uint32_t forks;
};

/* How far the tables are. */
struct mirror_progress {
    struct dsdn_mirror_counts tables;
    uint64_t next, height; /* of the log, as far as the feed has read it */
    uint64_t loads;        /* times that all rows were compared */
    bool begun, whole;
    enum dsdn_history_plan history;
    struct dsdn_mirror_wait wait; /* message "": the step is not waiting for the database */
    uint64_t ms;                  /* when this was reported */
};

struct mirror {
    struct host host;
    struct openapi openapi;
    const struct mirror_options *options;
    struct host_options host_options;
    struct da_option da;
    uint8_t genesis[32];
    char dir[4096];                /* the follower's log */
    volatile sig_atomic_t stopped; /* set by the loop for a running step; accessed atomically */

    bool has_database;
    struct mirror_nats nats;

    /* The loop's own. */
    struct mirror_progress shown;
    struct dsdn_trouble database;
    uint64_t generation; /* of the log that the tables follow */
    uint64_t pause_ms, retry_ms, stop_ms, polled_ms;

    /* A running step's, and otherwise the loop's. */
    struct dsdn_mirror *mirror;
    const struct dsdn_catalogue *catalogue; /* of the tables */
    const uint8_t *module;                  /* as in dsdn_mirror_options */
    struct mirror_history history;
    bool told_of_no_history;
    struct feed feed;   /* open until the tables have reached the follower ... */
    bool live;          /* ... and from then on they follow its state */
    uint64_t live_next; /* the batch that comes next; any other means a rollback */
    bool begun;         /* the feed and the tables are at the same batch */
    bool whole;         /* all rows will be compared */
    uint32_t forks;     /* consecutive rollbacks under the feed */
    uint64_t loads, checked_ms, reported_ms;
    const struct dsdn_engine *engine; /* arguments of mirror_take_batch */
    const struct dsdn_prepared *batch;
    struct dsdn_error failed; /* the result of the last step; code 0: it succeeded */
};

/* The follower has read the log as far as it can. */
static inline bool mirror_has_read(const struct mirror *p)
{
    return p->host.has_state || p->host.follower.is_past_key;
}

/* step.c: steps for host_call.  mirror_advance brings the tables to the end of the log; mirror_check only tests the
 * connection and the position; mirror_take_batch adds a batch that the follower has just applied. */
void mirror_advance(void *self);
void mirror_check(void *self);
void mirror_take_batch(void *self);
/* mirror_disconnect drops what is not committed.  The next step starts from where log and tables agree. */
void mirror_disconnect(struct mirror *p);
/* INCOMPLETE: the follower is past its reading key.  result: what became of the tables. */
int mirror_end_of_key(const struct mirror *p, const char *result, struct dsdn_error *error);

/* mirror.c: a running step sends its progress to the loop.  wait: why the database keeps it waiting, or NULL. */
void mirror_report(void *self, const struct dsdn_mirror_wait *wait);

/* nats.c */
int mirror_nats_open(struct mirror *m, struct dsdn_error *error);
int mirror_nats_tick(struct mirror *m, struct dsdn_error *error);
/* The stream has everything that can be published now. */
bool mirror_nats_done(const struct mirror *m);
void mirror_nats_health(const struct mirror *m, struct health *h);
uint32_t mirror_nats_figures(const struct mirror *m, struct figure *out);

#endif
