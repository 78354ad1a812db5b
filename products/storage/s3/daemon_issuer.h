/* daemon_issuer.h: the keys of an OpenID Connect issuer, found by discovery and fetched on a worker thread. */
#ifndef DSDN_STORAGE_S3_DAEMON_ISSUER_H
#define DSDN_STORAGE_S3_DAEMON_ISSUER_H

#include "net/lines.h"
#include "net/workers.h"
#include "products/storage/formats/s3/jwt.h"

#include <stdatomic.h>

struct issuer {
    struct work_item job;
    /* Set by the owner; the rest is zero at first. */
    const char *url;
    struct workers *jobs;
    const struct dsdn_lines *lines;
    void (*fetched)(void *self); /* a fetch has ended, also in vain */
    void *self;

    struct jwt_keys *keys;
    uint64_t keys_ms, tried_ms; /* when they came, and when the last fetch ended; 0: never */
    bool fetching;
    struct dsdn_trouble trouble;
    atomic_bool cancelled;

    /* The job's, while `fetching`. */
    struct jwt_keys *fresh;
    struct dsdn_error why;
};

/* USAGE unless the URL is https, or http on loopback. */
int issuer_check_url(const char *url, struct dsdn_error *error);

/* issuer_tick fetches the keys at the start and every quarter of an hour.  It drops them after a day without a successful fetch. */
void issuer_tick(struct issuer *i);
/* issuer_refresh is for a token with an unknown key.  False: the last fetch is too recent, so `fetched` will not be called. */
bool issuer_refresh(struct issuer *i);
/* issuer_cancel makes a fetch end soon.  issuer_close comes after the workers have ended. */
void issuer_cancel(struct issuer *i);
void issuer_close(struct issuer *i);

#endif
