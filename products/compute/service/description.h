/* description.h: what the buyer of a service's contracts tells their nodes (docs/formats/service.md).  No
 * I/O.
 *
 * A description is signed by the buyer.  Its header says where the service runs.  Its body says what runs,
 * and is encrypted for those nodes and the buyer.  Every change, including a stop, is a whole description
 * with a higher generation.  The nodes pass it to each other, so reaching one of them is enough.
 *
 * Fields that are newer than release 0.2.0 are extensions at the end of the body, and take no room while they
 * are zero.  A node refuses a body with an extension that it does not know. */
#ifndef DSDN_COMPUTE_SERVICE_DESCRIPTION_H
#define DSDN_COMPUTE_SERVICE_DESCRIPTION_H

#include "log/sign.h"

#define SERVICE_BUCKET "data" /* in the space of service_data_key */
/* Beside it: the /data of a node that returned after the service had gone on without it. */
#define SERVICE_RESCUE_BUCKET "rescued"

enum {
    SERVICE_NAME_MAX = 63,
    SERVICE_NODES_MAX = 2,
    SERVICE_DESCRIPTION_MAX = 64 << 10, /* bytes, with the manifest and the secrets */
    SERVICE_MEMORY_MIN_MB = 32,
    SERVICE_DISK_MB = 1024, /* the least default */
    SERVICE_DISK_MAX_MB = 1 << 20,
    SERVICE_HEALTH_MAX = 255, /* bytes of the path */
    SERVICE_LINES_MAX = 2047, /* bytes of the release command, of all workers, and of the schedule */
    SERVICE_WORKERS_MAX = 8,
    SERVICE_SCHEDULE_MAX = 16, /* lines */
    SERVICE_KEEP_MS = 3 * 3600000, /* of the bucket's history: longer than settlement takes */
    /* The defaults of the three times, and their range, in seconds. */
    SERVICE_SAVE_S = 60,
    SERVICE_COPIED_SAVE_S = 900, /* in place of that default, while the standby has the changes */
    SERVICE_PROBE_S = 30,
    SERVICE_START_S = 120,
    SERVICE_TIME_MIN_S = 5,
    SERVICE_TIME_MAX_S = 86400,
};

struct service_place {
    uint8_t node[32], contract[32];
};

struct service_header {
    uint8_t owner[32];               /* service_description_seal ignores it */
    char name[SERVICE_NAME_MAX + 1]; /* printable ASCII without spaces */
    uint64_t generation;             /* from 1; higher than any earlier one of this name, also after a stop */
    uint32_t place_cnt; /* 0 stops the service.  A node that is left out saves /data and hands over. */
    struct service_place places[SERVICE_NODES_MAX]; /* the first is preferred while no node is active */
};

struct service_body {
    /* The program is restarted if one of these five changes. */
    struct dsdn_view manifest; /* of the image (products/compute/images/), with the keys of its private layers */
    struct dsdn_view secrets;  /* NAME=VALUE and a zero byte, for each */
    uint32_t memory_mb;
    uint8_t processors; /* 0 means 1.  A node gives no more than it would to a workload. */
    uint32_t restarts;  /* any number */

    const char *outbound; /* hosts that it may call (net/proxy/destinations.h); NULL is read back as "" */
    bool is_public;       /* anybody may send it HTTP requests */
    /* A node may create the bucket, with so many copies.  Otherwise a missing bucket keeps the service from
     * starting. */
    bool creates_data;
    uint8_t copies;        /* 0: three, or as many as there are operators */
    uint8_t data_seed[32]; /* the first half of the secret of service_data_key */
    /* 0 is read back as the default. */
    uint32_t save_s;  /* between two saves of /data */
    bool default_saves; /* save_s was 0; only for reading */
    uint32_t probe_s; /* of failed probes, after which the standby takes over */
    uint32_t start_s; /* that a new version gets to become healthy */

    /* Extensions.  Each is a uint64_t or a view, and has a row in description.c. */
    uint64_t speaks_http;      /* 1: the program answers HTTP requests, so the node can check that */
    struct dsdn_view health;   /* a path that gives a status below 400 while it is healthy */
    uint64_t has_no_port;      /* 1: it does not listen */
    struct dsdn_view release;  /* a line for the shell, which runs before a new version starts */
    struct dsdn_view workers;  /* such lines, which run beside the program; line feeds separate them */
    struct dsdn_view schedule; /* lines of products/compute/service/schedule.h, likewise */
    uint64_t disk_mb;          /* the limit of /data; see service_disk_mb */
    uint64_t has_volumes;      /* 1: its manifest has volumes outside /data */
    uint64_t tier;             /* enum storage_tier, of the bucket */
    uint64_t keeps;            /* 1: its manifest has DSDN_KEEP (products/compute/service/kept.h) */
};

struct service_description {
    struct service_header header;
    uint8_t id[32];
    bool has_body; /* it is encrypted for the reader */
    struct service_body body;
    struct dsdn_view sealed; /* as it was signed */
    /* The header as it was signed.  A node keeps the places of the other one up to date (places.h). */
    struct service_header named;
    uint8_t key[32]; /* of the body, with has_body */
    size_t body_at;  /* in `sealed` */
};

/* The default has room for whatever release 0.2.0 could keep in that memory. */
static inline uint32_t service_disk_mb(uint64_t disk_mb, uint64_t memory_mb)
{
    return (uint32_t)(disk_mb ? disk_mb : memory_mb > SERVICE_DISK_MB ? memory_mb : SERVICE_DISK_MB);
}

/* The room for the written files that are in memory.  On a node that has no disk for it, /data is among them. */
static inline uint64_t service_data_max(uint32_t memory_mb)
{
    return ((uint64_t)memory_mb << 20) / 2;
}

static inline bool service_data_is_tight(uint64_t bytes, uint64_t room_mb)
{
    return bytes >= (room_mb << 20) / 5 * 4;
}

/* The time between two saves for a setting, which may be 0. */
static inline uint32_t service_save_s(uint64_t save_s, bool has_standby)
{
    return save_s ? (uint32_t)save_s : has_standby ? SERVICE_COPIED_SAVE_S : SERVICE_SAVE_S;
}

void service_id(const uint8_t owner[32], const char *name, uint8_t id[32]);

/* service_data_key derives the key of the space that holds /data.  It reveals no other key. */
void service_data_key(const struct dsdn_sign_key *master, const char *name, struct dsdn_sign_key *key);

/* body is NULL exactly if there are no places.  USAGE, TOO_LARGE. */
int service_description_seal(const struct service_header *header, const struct service_body *body,
                             const uint8_t genesis[32], const struct dsdn_sign_key *owner,
                             uint8_t out[SERVICE_DESCRIPTION_MAX], size_t *len, struct dsdn_error *error);

/* service_description_open copies what it needs.  MALFORMED, FORMAT, SIGNATURE (also for another network),
 * USAGE. */
int service_description_open(struct dsdn_view sealed, const uint8_t genesis[32],
                             const struct dsdn_sign_key *reader, struct service_description **description,
                             struct dsdn_error *error);
/* A pass lets a node that the log has chosen read up to two descriptions that do not name it.  Both have a
 * body, and `running` may be NULL.  False: the node's key is not valid. */
enum { SERVICE_PASS_LEN = 112 };
bool service_pass_seal(const struct service_description *newest, const struct service_description *running,
                       const uint8_t node[32], uint8_t pass[SERVICE_PASS_LEN]);
/* service_description_unlock sets has_body if the pass fits.  It fails only as service_description_open. */
int service_description_unlock(struct service_description *description, const uint8_t pass[SERVICE_PASS_LEN],
                               const struct dsdn_sign_key *reader, struct dsdn_error *error);
/* It wipes the secrets.  Accepts NULL. */
void service_description_free(struct service_description *description);

/* NULL: the node is not one of the service's. */
const struct service_place *service_place_of(const struct service_header *header, const uint8_t node[32]);
bool service_same_program(const struct service_body *a, const struct service_body *b);
/* service_next_line removes the first line from a list, and returns it. */
struct dsdn_view service_next_line(struct dsdn_view *lines);

/* Why a version has failed, if more memory may help. */
#define SERVICE_OUT_OF_MEMORY "the program ran out of memory"

#endif
