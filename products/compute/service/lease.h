/* lease.h: the entries with which a service's nodes share its bucket (docs/formats/service.md).  AGAIN is as
 * in products/storage/buckets/space.h.
 *
 * Each save and each takeover replaces the lease, on the condition that nobody else has.  So a node that was
 * deposed changes nothing. */
#ifndef DSDN_COMPUTE_SERVICE_LEASE_H
#define DSDN_COMPUTE_SERVICE_LEASE_H

#include "products/storage/buckets/space.h"
#include "products/compute/service/description.h"
#include "products/compute/service/request.h"

struct service_usage {
    uint64_t bytes, entries;
};

/* All zeros: the bucket has none yet. */
struct service_lease {
    struct bucket_version version; /* of its entry */
    uint64_t term;                 /* rises with each takeover */
    uint8_t holder[32];
    bool released, alone;             /* failover.h */
    uint64_t newest, running, failed; /* generations, as in request.h */
    uint64_t saved_ms;
    uint64_t save_id; /* random; it changes with the files */
    struct service_usage usage;
    char failure[SERVICE_TEXT_CAP];
    bool has_journal; /* a node later than 0.2.0 wrote it */
    struct service_loss loss, earlier; /* the latter is the last before it that was not returned */
    uint64_t scheduled_minute;         /* up to which the schedule has been followed, at least */
    struct service_synced synced;      /* hold.h.  A node of 0.5.0 leaves it out, which makes it unknown. */
};

struct service_lease_state {
    struct service_lease published, spooled; /* in the log, and with our own writes */
    bool asked, asking;                      /* likewise: there is a question about the published lease */
};

/* *state is unchanged after a failure.  NOT_FOUND: the bucket has been deleted. */
int service_lease_read(struct bucket *bucket, struct service_lease_state *state, struct dsdn_error *error);

/* The descriptions of the generations `newest` and `running`. */
enum service_kept { SERVICE_KEPT_NEWEST, SERVICE_KEPT_RUNNING, SERVICE_KEPT_CNT };

struct service_lease_change {
    struct service_lease lease;              /* with the version that it replaces */
    struct dsdn_view kept[SERVICE_KEPT_CNT]; /* empty: unchanged */
    const struct bucket_change *files;
    uint32_t file_cnt;
};

/* service_lease_write makes one transaction, and fails as bucket_write. */
int service_lease_write(struct bucket *bucket, const struct service_lease_change *change,
                        struct dsdn_error *error);
/* service_lease_name_running writes only that description, for a copy of a state.  Empty: it deletes it. */
int service_lease_name_running(struct bucket *bucket, struct dsdn_view description, struct dsdn_error *error);
/* service_lease_ask asks the holder to write the lease again. */
int service_lease_ask(struct bucket *bucket, const struct service_lease *lease, struct dsdn_error *error);

int service_lease_description(struct bucket *bucket, enum service_kept which,
                              uint8_t out[SERVICE_DESCRIPTION_MAX], size_t *len, struct dsdn_error *error);

/* It was released for the node from which it had been taken (FAILOVER_RETURN). */
static inline bool service_lease_returns(const struct service_lease *lease)
{
    return lease->released && lease->loss.returned && lease->loss.term == lease->term;
}

static inline bool service_lease_same(const struct service_lease *a, const struct service_lease *b)
{
    return a->version.origin == b->version.origin && a->version.serial == b->version.serial;
}

#endif
