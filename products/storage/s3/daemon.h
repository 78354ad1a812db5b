/* daemon.h: the S3 gateway (dsdn-s3): the operations of api.h on the buckets of one space (docs/reference/s3-gateway.md). */
#ifndef DSDN_STORAGE_S3_DAEMON_H
#define DSDN_STORAGE_S3_DAEMON_H

#include "services/host/options.h"
#include "products/storage/s3/api.h"

struct s3_daemon_options {
    struct host_options host;
    const char *public_da; /* used without host.da, and never sent a token */
    const char *listen;    /* HOST:PORT */
    const char *domains;   /* as in s3_api_options */
    const char *tolerated; /* likewise */
    const char *registry;  /* HOST:PORT of the OCI registry; NULL: there is none */
    const char *registry_bucket; /* NULL: "registry" */
    const char *mirror;          /* directory that an earlier release has written, to recover; NULL: none */
    enum s3_ack ack;
    struct bucket_settings defaults; /* enc, keep_ms and features of new buckets */
    uint32_t copies;                 /* of new buckets */
    uint64_t spool_mib, cache_mib, commit_every_s, gas_price, read_budget;
    uint64_t public_gib;      /* that requests without a signature may read in a day */
    uint64_t flush_timeout_s; /* how long it keeps publishing after a signal */
    uint64_t lifecycle_day_ms; /* a shorter day for lifecycle rules, on a development network; 0: none */
    uint64_t lock_max_ms;      /* 0: a year */
    bool proxy, take_over, accept_loss;
    const char *oidc;       /* the issuer's URL; NULL: no AssumeRoleWithWebIdentity */
    const char *oidc_roles; /* file; NULL: DATA/roles.json */
};

/* NULL: there is no such value. */
const char *s3_ack_name(enum s3_ack ack);

/* s3_daemon_run returns when the gateway is stopped or fails.  INCOMPLETE: it was stopped, and some writes are only in the spool. */
int s3_daemon_run(const struct s3_daemon_options *options, struct dsdn_error *error);

#endif
