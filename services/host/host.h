/* host.h: the shell that every daemon runs in.  The host owns the event loop, the log, the phase, the rollback generation,
 * submissions, health and metrics; a service supplies only what is its own (docs/explanation/architecture.md).
 *
 *     struct gateway {
 *         struct host host;      first member: every callback and route handler gets this object as `self`
 *         ...
 *     };
 *     int rc = host_run(&gateway_service, &gateway->host, &options->host, error);
 *
 * Everything runs on one thread, and a service keeps no state outside its object.  It reaches clocks, sockets and threads
 * only through net/, which is how the simulator runs many services in one process. */
#ifndef DSDN_SERVICES_HOST_HOST_H
#define DSDN_SERVICES_HOST_HOST_H

#include "adapters/p2p/partition.h"
#include "net/clock.h"
#include "net/loop.h"
#include "net/rpc/carrier.h"
#include "net/workers.h"
#include "services/host/checkpoints.h"
#include "services/host/follower.h"
#include "services/host/full.h"
#include "services/host/health.h"
#include "services/host/options.h"
#include "services/host/p2p/census.h"
#include "services/host/p2p/peering.h"
#include "services/host/pages.h"
#include "services/host/post.h"
#include "services/host/seen.h"
#include "services/host/vitals.h"

struct request;

enum host_phase {
    HOST_CATCHING_UP, /* blocks that are known to exist have not been read yet */
    HOST_LIVE,        /* the state is the newest one, from Celestia or from a fallback layer */
    HOST_STALLED,     /* no DA layer can be read, or the disk is full: the state may be out of date */
};

/* Every callback except `open` may be NULL.  An error from one of them stops the daemon, except NO_SPACE from `duties` or
 * `tick`, which stalls it until there is space. */
struct service {
    const char *name;        /* component in the log output */
    const char *ready_help;  /* help text of the metric dsdn_ready */
    const char *disk_code;   /* reason that /ready gives for a full disk; NULL: "DISK" */
    const char *disk_advice; /* what the operator should know about a full disk */
    bool any_catalogue;      /* it can follow logs of other catalogues than DSDN's */
    bool needs_disk;         /* a full disk stops it instead of stalling it */
    bool reopens;            /* after a switch to a checkpoint host_run returns with `reopen` set, and is called again */
    bool attests;            /* it declares state roots (statemachine/follow.h) */
    bool bulk;               /* its HTTP requests have large bodies (dsdn_server_options.bulk) */
    bool prunes;             /* it deletes old history by default (keep_log.h); others do so only if told to */
    uint64_t (*oldest_needed)(const struct dsdn_state *state); /* these two protect history: statemachine/retention.h */
    uint64_t (*oldest_unread)(const void *self);

    /* Calls host_open_log and host_listen, and ends with host_announce.  `close` is called even if it fails. */
    int (*open)(void *self, struct dsdn_error *error);
    void (*close)(void *self);
    /* Tells its jobs to end soon; called before the host waits for them. */
    void (*cancel)(void *self);

    /* Called while the log is read, in any phase. */
    void (*height)(void *self, const struct dsdn_da_height *height);
    void (*event)(void *self, const struct dsdn_follow_event *event);
    void (*applied)(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *batch);
    bool changes; /* `applied` calls dsdn_engine_changes */

    /* Whether the state is still catching up, for a service whose own rules decide that.  NULL: follower_behind. */
    bool (*lags)(const void *self);
    /* Answers a request that needs a state while there is none.  False: the host answers. */
    bool (*refuse)(struct dsdn_request *r);
    /* dsdn_server_options.authorizes */
    bool (*authorizes)(void *self, const struct dsdn_request *r);
    /* Called with an error before it is shown; see host_shown.  It may replace the message. */
    void (*withhold)(const void *self, struct dsdn_error *why);

    /* At every tick while the phase is HOST_LIVE: all decisions that are derived from the state belong here. */
    int (*duties)(void *self, struct dsdn_error *error);
    /* At every tick in any phase, after `duties`: timers and work that is under way. */
    int (*tick)(void *self, struct dsdn_error *error);
    /* Whenever the loop wakes: sockets and finished jobs. */
    int (*io)(void *self, struct dsdn_error *error);

    /* Once the daemon has been told to stop, the loop keeps turning for as long as this returns true. */
    bool (*draining)(void *self);

    /* At every tick of a host_call, in place of all the above. */
    void (*waiting)(void *self);

    /* Answers a request at the control socket with members of an open object.  NOT_FOUND: it is not one of the service's. */
    int (*request)(void *self, const struct request *r, struct dsdn_text *t, struct dsdn_error *error);

    /* Reports the service's own reasons for not being ready with health_because.  `reading` is false if the host has
     * already found a problem with reading the log; a later reason replaces an earlier one. */
    void (*health)(void *self, struct health *health, bool reading);
    /* Writes the service's metrics, at most HOST_SERVICE_FIGURES, and returns their number. */
    uint32_t (*figures)(const void *self, struct figure *out);
    /* Writes metrics that have labels or fractions, as OpenMetrics text. */
    void (*metrics)(const void *self, struct dsdn_text *t);
    /* Adds members to the vitals, which anybody may read.  Called only while there is a state. */
    void (*vitals)(const void *self, struct dsdn_text *t);
};

enum { HOST_SERVICE_FIGURES = 80, HOST_FIGURES = HOST_SERVICE_FIGURES + 8 };

/* Its place in the peer network, checked once a second. */
struct connectivity {
    struct partition partition;
    struct dsdn_trouble alarm;
    const char *hidden; /* discovery_why_hidden */
    uint64_t checked_ms;
    uint64_t dns_cnt, dns_ms, pex_cnt, pex_ms; /* counters of discovery, and when they last rose; 0: never */
};

/* The two latest batches that were applied. */
struct batch_pace {
    uint64_t time_ms, interval_ms; /* of the latest, and since the one before; 0: not known */
    uint32_t events;               /* of the latest */
};

/* A service may read all of this. */
struct host {
    const struct service *service;
    const struct host_options *options;
    struct dsdn_lines lines;
    struct loop loop;
    struct p2p *p2p; /* NULL: it has not joined a peer network */
    struct peering peering;
    /* Once it has joined, the defaults of --listen and --http: the peer port, and that port on loopback. */
    char shared_listen[TICKET_ADDRESS_CAP + 8], shared_http[TICKET_ADDRESS_CAP + 8];
    struct checkpoints checkpoints; /* kept by coordinators and by joined daemons; data is NULL otherwise */
    struct dsdn_shelf *shelf;       /* of a joined daemon whose service has none */
    struct follower follower;
    struct post post; /* coordinators, and the transaction that is being submitted */
    struct post aside; /* a second such transaction; see host_aside */
    struct workers *jobs; /* the pool for slow work; NULL before host_open_jobs */
    struct dsdn_server *server, *second_server;
    struct identity *identity; /* of its RPC listener, unless that is the peer network's; otherwise NULL */
    struct ip_port http_at; /* the address of `server` if it shares the port of the peer network */
    struct control *control; /* control/control.h; NULL, as is the next: the program has none */
    struct feed *feed;
    struct connectivity connectivity;
    struct health health;
    struct full full;
    struct vitals vitals;

    struct dsdn_follow_status log; /* as of the last tick; a service that opens no log fills it in */
    struct batch_pace pace;
    bool calling;                  /* within host_call */
    enum host_phase phase;
    bool has_state;      /* it has been live since the start or the last switch to a checkpoint: requests can be answered */
    uint64_t generation; /* rises with each rollback and each switch: what was derived from an older one is void */

    bool reopen;         /* see struct service */
    bool busy;           /* set by the service while it has work at hand: the loop does not sleep */

    struct dsdn_trouble reading;
    struct seen_wait bound; /* of a gateway that reads rows by proof, or has done so; otherwise zero */
    uint64_t behind_ms; /* until it has a state: when a DA layer was last known to have more */
    uint64_t watchdog_ms, watched_ms;
};

/* host_run opens the service and runs it until a signal, host_stop or an error.  *host is zeroed. */
int host_run(const struct service *service, struct host *host, const struct host_options *options, struct dsdn_error *error);
/* host_stop makes host_run return 0 after the current round. */
void host_stop(struct host *host);

/* host_open_p2p comes before host_open_log and host_listen. */
int host_open_p2p(struct host *host, const struct p2p_options *options, struct dsdn_error *error);

/* host_open_log opens the log in options->data.  shelf: where certificates of the fallback layers are kept, or NULL. */
int host_open_log(struct host *host, struct dsdn_shelf *shelf, struct dsdn_error *error);
/* host_open_light is for a service that can work on a partial state (light.h).  It opens the log if that is not possible. */
int host_open_light(struct host *h, struct dsdn_error *error);
/* host_follower_options is for a service that calls follower_open itself instead, and does not use `post`. */
struct follower_options host_follower_options(struct host *host);

/* host_aside opens `aside` at its first use.  It shares the coordinators of `post`, but not its budget.  NULL: no memory. */
struct post *host_aside(struct host *host);

/* host_open_jobs starts the pool.  A job works on copies and never reads the state; its `done` runs on the loop.  All jobs
 * have ended before the service's `close`. */
int host_open_jobs(struct host *host, uint32_t threads, struct dsdn_error *error);

/* host_call runs a step that may block for long as a job, and returns when it has ended.  The job may use the state, because
 * meanwhile the loop does not read the log: it only answers health checks, signals and the service manager. */
void host_call(struct host *host, void (*step)(void *self));

/* host_listen starts the HTTP server.  option: the flag that gave `address`, for messages.  Until the host has a state, it
 * answers 503 CATCHING_UP for every route that is not marked `any_phase`.  If the peer network listens at that address
 * already, the server shares its port, and answers only the connections that were made to `address`. */
int host_listen(struct host *host, const char *option, const char *address, const struct dsdn_route *routes, bool proxy,
                struct dsdn_error *error);
/* host_offer follows host_listen, and announces that server in the DHT under this name if the daemon has joined a peer network. */
void host_offer(struct host *h, const char *name, const char *address);
/* host_listen_again follows host_listen, and starts second_server with the same certificate, on a port of its own. */
int host_listen_again(struct host *h, const char *option, const char *address, const struct dsdn_route *routes, bool proxy,
                      struct dsdn_error *error);

/* host_listen_rpc makes a carrier that takes requests at `address` with the certificate of `key`, and that the loop watches.  If
 * the peer network listens there already, it shares that port.  The service's `close` frees it.  port may be NULL. */
int host_listen_rpc(struct host *host, const struct dsdn_sign_key *key, const char *address, struct dsdn_carry_options options,
                    struct dsdn_carry **carrier, uint16_t *port, struct dsdn_error *error);

/* An error that may quote events, rows or rules, as it may be logged. */
static inline struct dsdn_error host_shown(const struct host *host, struct dsdn_error why)
{
    if (host->service->withhold) host->service->withhold(host, &why);
    return why;
}

static inline const char *host_scheme(const struct host *host)
{
    return host->options->tls_cert ? "https" : "http";
}

/* host_announce reports that the daemon listens: one JSON object with these members and "pid". */
void host_announce(struct host *host, const char *members, ...) __attribute__((format(printf, 2, 3)));
/* host_announce_url does so with the member "listening"; address is the one given to host_listen. */
void host_announce_url(struct host *host, const char *address);

/* For a command that reads the log once and has no loop: host_begin, host_open_log, follower_catch_up, ..., host_end. */
int host_begin(const struct service *service, struct host *host, const struct host_options *options, struct dsdn_error *error);
void host_end(struct host *host);

static inline const struct dsdn_state *host_state(const struct host *host)
{
    return follower_state(&host->follower);
}

/* After a restart, the log on disk may hold batches that have not been applied again, because of an outage or a node that lags.  This is
 * true while it does, but only for a few seconds from since_ms, by clock_ticks. */
bool host_awaits_stored_batches(const struct host *h, uint64_t since_ms);

/* ---- peers.c ---- */

/* These two come first in `open`, and do nothing unless the options or DATA/dsdn.toml name a peer network.  host_find_network reads
 * the settings, and waits for the genesis if it has to be fetched.  host_join opens the p2p; key NULL: DATA/peer.key. */
int host_find_network(struct host *h, enum peering_program program, struct dsdn_error *error);
int host_join(struct host *h, const struct dsdn_sign_key *key, struct dsdn_error *error);
/* host_save_network writes dsdn.toml at the first start, once the log is open.  host_open_log calls it. */
int host_save_network(struct host *h, struct dsdn_error *error);

/* The genesis file; NULL: none was given. */
const char *host_genesis(const struct host *h);
/* 0: it has not joined. */
uint16_t host_peer_port(const struct host *h);

/* ---- connectivity.c ---- */

/* host_check_connectivity runs the partition detector, and host_connectivity_health reports its verdict to host->health. */
void host_check_connectivity(struct host *host);
void host_connectivity_health(struct host *host);
/* It has no way to the sequencer, so a write would fail. */
bool host_is_partitioned(const struct host *host);

/* ---- peer_status.c ---- */

/* host_write_peers writes the member "peers" of /status if it has joined; host_write_peer_members what that object holds. */
void host_write_peers(const struct host *host, struct dsdn_text *t);
void host_write_peer_members(const struct host *host, struct dsdn_text *t);
void host_write_peer_metrics(const struct host *host, struct dsdn_text *t);

/* ---- chain_metrics.c ---- */

/* host_write_chain_metrics writes the metrics of the ledger and of each validator. */
void host_write_chain_metrics(const struct host *host, struct dsdn_text *t);

/* ---- status.c ---- */

/* host_check_health updates host->health and logs what changed. */
void host_check_health(struct host *host);

/* host_log_figures writes the metrics of the group "log"; host_figures those, the host's and the service's. */
uint32_t host_log_figures(const struct host *host, struct figure *out);
uint32_t host_figures(const struct host *host, struct figure out[HOST_FIGURES]);
/* host_sequencer_figures: whether the sequencer should be replaced, for coordinators and validators. */
uint32_t host_sequencer_figures(const struct host *h, struct figure out[2]);

/* Route handlers. */
void host_route_ready(void *self, struct dsdn_request *r);
void host_route_metrics(void *self, struct dsdn_request *r);

#endif
