/* daemon_private.h: what the files of the daemon share. */
#ifndef DSDN_STORAGE_S3_DAEMON_PRIVATE_H
#define DSDN_STORAGE_S3_DAEMON_PRIVATE_H

#include "products/storage/remote/bucket_remote.h"
#include "services/host/host.h"
#include "products/storage/remote/s3_directory.h"
#include "products/storage/s3/daemon.h"
#include "products/storage/buckets/lifecycle.h"
#include "products/storage/buckets/mirror.h"

#include <sys/stat.h>

/* A file that is read again when it changes. */
struct watched_file {
    char path[CONFIG_PATH_CAP];
    struct stat seen;  /* zeros: it was missing */
    uint64_t tried_ms; /* of the last read */
    struct dsdn_trouble trouble;
};

struct s3_daemon {
    struct host host;
    const struct s3_daemon_options *options;
    struct dsdn_sign_key key; /* of the space */
    char owner[65];
    struct bucket_writer writer;
    struct remote *remote;
    struct space *space;
    struct expiry_trial expiry;
    char space_dir[CONFIG_PATH_CAP];
    struct mirror_options mirror;
    bool told_replay, mirror_ended;
    uint64_t told_recovered;
    struct dsdn_trouble stalled;
    bool checked_defaults;
    struct s3_api *api;
    struct dsdn_route routes[2];
    struct s3_keys keys;
    struct watched_file keys_file;
    struct sts *sts; /* NULL: there is no issuer */

    uint64_t opened_ms;
    bool was_current;        /* this directory has had the newest state, in this run or an earlier one */
    bool uses_disk_state;    /* there was an outage, so requests do not wait for the host to catch up */
    uint64_t answered_ms;    /* when the host was last not stalled */
    bool taking_over;        /* --take-over is not done yet */
    bool has_found_foreign;  /* ... and a head names another writer */
    uint64_t stopping_ms;    /* when the signal came; 0: none has */
    struct dsdn_error left;  /* what only the spool had at the end; code 0: nothing */
    uint64_t failed_ms, failed_cnt; /* when a failed request was last logged, and how many were not since */

    struct remote_status funds; /* at most a second old */
    struct dsdn_trouble outlived;
    struct dsdn_error upkeep; /* the failure that was logged last */
    uint64_t funds_ms;
};

/* ---- daemon.c ---- */

/* The state is good enough to answer requests. */
bool s3_daemon_serves(const struct s3_daemon *d);
/* Of the newest batch, which the space's answers reflect even before its next step. */
uint64_t s3_daemon_sequence(const struct s3_daemon *d);

/* ---- daemon_durability.c ---- */

/* Logs what a 200 means, and fills in d->mirror. */
void s3_durability_begin(struct s3_daemon *d);
/* Logs what has been recovered, and when writes begin or cease to wait for the log. */
void s3_durability_watch(struct s3_daemon *d);

/* ---- daemon_http.c ---- */

int s3_daemon_check_address(const struct s3_daemon_options *o, struct dsdn_error *error);
/* The request may see metrics and balances. */
bool s3_daemon_is_admin(const struct s3_daemon *d, const struct dsdn_request *r);
/* Opens the access keys, the API and the server. */
int s3_daemon_listen(struct s3_daemon *d, struct dsdn_error *error);

/* watched_changed: the file should be read now.  watched_report takes the result of that; after a failure it is due again in a second. */
bool watched_changed(struct watched_file *f);
void watched_report(struct s3_daemon *d, struct watched_file *f, const struct dsdn_error *why, const char *advice);
/* Reloads the access keys if their file has changed. */
const struct s3_keys *s3_daemon_keys(void *self);

/* ---- daemon_sts.c: all but s3_sts_answer do nothing without an issuer ---- */

int s3_sts_open(struct s3_daemon *d, struct dsdn_error *error);
void s3_sts_answer(void *self, struct dsdn_request *r, const struct dsdn_pair *params, size_t cnt);
void s3_sts_tick(struct s3_daemon *d);
void s3_sts_cancel(void *self);
void s3_sts_close(struct s3_daemon *d);
uint32_t s3_sts_figures(const struct s3_daemon *d, struct figure *out);

/* ---- daemon_status.c ---- */

void s3_daemon_health(void *self, struct health *health, bool reading);
uint32_t s3_daemon_figures(const void *self, struct figure *out);
void s3_daemon_metrics(const void *self, struct dsdn_text *t);
/* Answers /health, /ready or /metrics.  False: the request is for S3. */
bool s3_daemon_monitor(struct s3_daemon *d, struct dsdn_request *r);

#endif
