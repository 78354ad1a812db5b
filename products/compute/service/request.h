/* request.h: the streams that a node accepts on dsdn-svc/1 (docs/formats/service.md).  No I/O.
 *
 * The head of each is the service's ID, and then what its kind adds.  The caller is the key that the link has
 * proved.  A node refuses with a reset: MUX_ELSEWHERE if it does not know the service or is not the active
 * node, MUX_UNAVAILABLE while the program does not listen, and otherwise MUX_REFUSED with the reason. */
#ifndef DSDN_COMPUTE_SERVICE_REQUEST_H
#define DSDN_COMPUTE_SERVICE_REQUEST_H

#include "log/base.h"

enum service_request {
    /* Anybody. */
    SERVICE_PROBE = 1, /* the response is a service_probe */
    SERVICE_HTTP,      /* the bytes of one connection to $PORT.  For a private service, only the owner. */
    /* The owner's signature authorizes these.  The body is a description, for STOP one without places.  The
     * response is a service_probe, sent once the description is on the disk; STATUS shows what comes of it.
     * They can be repeated.  The head of START may add a pass (description.h). */
    SERVICE_START,
    SERVICE_STOP,
    /* The owner. */
    SERVICE_STATUS,   /* the response is a service_status */
    SERVICE_DESCRIBE, /* the response is the newest description, or with the byte 1 in the head the last one
                         that came up */
    SERVICE_LOGS,     /* the response is this node's log as text.  With the byte 1 in the head, it follows the
                         log. */
    SERVICE_EXEC,     /* the records of DSDN_GUEST_STREAM_EXEC (products/compute/guest/streams.h) */
    SERVICE_SAVE,     /* saves /data now.  The response is a service_status; wait until `saving` is false. */
    SERVICE_RESTART,  /* restarts the program.  The response is a service_status. */
    /* The active node. */
    SERVICE_CHANGES, /* a patch for the standby (chain.h) */
    /* Anybody, also before the node has the service.  The head adds a list of hosts
     * (net/proxy/destinations.h).  The response is the byte 1 if the operator allows calls to all of them, and
     * otherwise 0 and the first that is not allowed.  The operator's own list may name private hosts, so it is
     * not sent. */
    SERVICE_CALLS,
    /* The owner.  A node that awaits it (hold.h) starts without the writes that it lacks.  The response is a
     * service_status. */
    SERVICE_TAKE_OVER,
};

enum service_role {
    SERVICE_ENDED, /* it was stopped or left out, or its contract is over; and it has nothing left to save */
    SERVICE_PREPARING, /* a standby that could not take over yet */
    SERVICE_STANDBY,
    SERVICE_CLAIMING, /* its takeover is on the way to the log */
    /* The others are roles of the active node. */
    SERVICE_STARTING, /* also after a crash, and between two versions */
    SERVICE_SERVING,
    SERVICE_CUT_OFF, /* it cannot tell whether it is still the active node */
    SERVICE_LEAVING, /* it saves /data for the last time */
    SERVICE_ROLE_CNT
};

struct service_probe {
    enum service_role role;
    uint64_t term;       /* the number of the latest takeover that the node knows of */
    uint64_t generation; /* of its newest description */
    bool faulty;         /* it has lately been unable to start the service, through no fault of the program */
};

enum { SERVICE_PROBE_LEN = 18, SERVICE_TEXT_CAP = 400, SERVICE_STATUS_MAX = 4096 };

/* The last move that was not planned.  Times are times of day. */
struct service_loss {
    uint64_t term;     /* that began with it; 0: there has been none */
    uint64_t from_ms;  /* the service has all changes up to this time; 0: it has none */
    uint64_t until_ms; /* when the node was found silent */
    uint8_t node[32];  /* that was active before */
    bool returned;     /* that node got the service back in time, so nothing was lost */
    bool is_whole;     /* no write is missing that was synced and confirmed; only the lease has this */
};

/* Where all writes are that the program has synced and then confirmed, apart from the active node. */
enum synced_place {
    SYNCED_UNKNOWN, /* that node does not hold output back: it or its guest is too old, or has no disk */
    SYNCED_NOTHING, /* the program has never synced */
    SYNCED_ON_STANDBY,
    SYNCED_ON_HOLDER, /* nowhere else */
    SYNCED_IN_BUCKET, /* the lease is released */
    SYNCED_PLACE_CNT
};

struct service_synced {
    enum synced_place place;
    uint64_t journal; /* the ID of the standby's, with SYNCED_ON_STANDBY; otherwise 0 */
};

static inline bool service_synced_same(struct service_synced a, struct service_synced b)
{
    return a.place == b.place && a.journal == b.journal;
}

/* A later release may know more places.  This one vouches for no copy. */
static inline enum synced_place synced_place_of(uint64_t number)
{
    return number < SYNCED_PLACE_CNT ? (enum synced_place)number : SYNCED_ON_HOLDER;
}

/* A deployment of generation G has succeeded when a node is SERVING with `running` G, and has failed when
 * `failed` is G. */
struct service_status {
    struct service_probe probe;
    uint64_t running;    /* the last generation that came up; 0: none */
    uint64_t failed;     /* the last one that did not */
    uint64_t started_ms; /* time of day at which the program began to listen; 0: it does not */
    uint64_t crashes;    /* since the node started */
    uint64_t saved_ms;   /* the network has /data as it was at this time of day; 0: not known */
    uint64_t data_bytes; /* as of the last save */
    uint64_t balance;    /* of the data space, in base units */
    uint64_t funded_ms;  /* when that runs out at the recent rate; UINT64_MAX: never */
    bool saving;         /* a save is due or on its way to the log */
    bool has_standby;    /* the other node answers, and could take over */
    /* Printable ASCII; "": nothing. */
    char waiting[SERVICE_TEXT_CAP];      /* what keeps it from serving or from standing by */
    char failure[SERVICE_TEXT_CAP];      /* why generation `failed` did not come up */
    char save_failure[SERVICE_TEXT_CAP]; /* why /data is not being saved */
    char unhealthy[SERVICE_TEXT_CAP]; /* why the last check has failed, or a worker does not run */
    uint64_t copied_ms;    /* the standby has /data as it was at this time of day; 0: not known */
    struct service_loss loss;
    char lock_failure[SERVICE_TEXT_CAP]; /* why new snapshots are not locked */
    enum synced_place synced; /* by the lease in the log */
    bool is_outdated;         /* this node may lack confirmed writes */
    bool awaits_owner;        /* and would otherwise start the service now */
    uint64_t changes_ms;      /* it has all changes up to this time of day; 0: none */
    char unsafe[SERVICE_TEXT_CAP]; /* why a move could lose synced writes */
};

const char *service_role_name(enum service_role role);
const char *synced_place_name(enum synced_place place);

static inline bool service_is_active(enum service_role role)
{
    return role >= SERVICE_STARTING;
}

/* service_choose returns the index of the active node with the latest takeover, or -1.  A node that has not
 * answered is all zeros. */
int service_choose(const struct service_probe *probes, size_t cnt);

struct bytes_in;
void service_loss_put(uint8_t **out, const struct service_loss *loss);
void service_loss_get(struct bytes_in *in, struct service_loss *loss);

/* The decoders ignore bytes after those that they know. */
void service_probe_encode(const struct service_probe *probe, uint8_t out[SERVICE_PROBE_LEN]);
bool service_probe_decode(struct dsdn_view bytes, struct service_probe *probe);
size_t service_status_encode(const struct service_status *status, uint8_t out[SERVICE_STATUS_MAX]);
bool service_status_decode(struct dsdn_view bytes, struct service_status *status);

#endif
