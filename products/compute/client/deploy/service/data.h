/* data.h: the bucket of /data, as the owner's commands read and change it.
 *
 * The owner derives its key, and so can write like a node.  It does so only while the service is stopped, and
 * through the lease, so that a node which has missed the stop can change nothing afterwards. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_SERVICE_DATA_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_SERVICE_DATA_H

#include "products/storage/client/buckets/bucket_history.h"
#include "products/storage/client/buckets/bucket_recover.h"
#include "products/compute/client/deploy/private.h"
#include "products/compute/client/deploy/service/owned.h"

#include "products/compute/service/data.h"

/* It starts zeroed. */
struct owned_data {
    struct owned *service;
    struct client_space *space;
    struct bucket *bucket; /* NULL: there is none yet */
};

/* owned_data_open uses the service's data_key.  owned_data_close is due after a failure too, and returns rc.
 */
int owned_data_open(struct owned_data *d, struct owned *s, bool writes, struct dsdn_error *error);
/* NOT_FOUND: there is no bucket. */
int owned_data_open_existing(struct owned_data *d, struct owned *s, bool writes, struct dsdn_error *error);
int owned_data_close(struct owned_data *d, int rc);
/* owned_data_flush returns when the log has all writes.  EXISTS: a node has changed the lease meanwhile. */
int owned_data_flush(struct owned_data *d, struct dsdn_error *error);
/* owned_data_provide gives the space the tokens for storing so many bytes in a bucket with these settings. */
int owned_data_provide(struct owned_data *d, uint64_t bytes, const struct bucket_settings *settings,
                       struct dsdn_error *error);
/* With root NULL it follows the head. */
int owned_data_visit(struct owned_data *d, const struct bucket_id *id, const uint8_t *root,
                     struct bucket **bucket, struct dsdn_error *error);
/* owned_data_await_release gives a node that has stopped some seconds to show in the log as that. */
int owned_data_await_release(struct owned_data *d, struct bucket *bucket, struct service_lease *lease,
                             struct dsdn_error *error);

/* owned_read_kept reads a description from a state of the bucket, and may return AGAIN.  *kept is NULL unless
 * it is a version of this service. */
int owned_read_kept(const struct owned *s, struct bucket *bucket, enum service_kept which,
                    struct service_description **kept, struct dsdn_error *error);

/* Either entry may be NULL.  The function may take *wanted, by setting it to NULL. */
typedef int owned_difference_fn(void *self, struct bucket_entry **wanted, const struct bucket_entry *present,
                                struct dsdn_error *error);
/* owned_data_compare calls `each` for the files of `wanted` and of d->bucket that differ, and measures the
 * former. */
int owned_data_compare(struct owned_data *d, struct bucket *wanted, owned_difference_fn *each, void *self,
                       struct service_usage *usage, struct dsdn_error *error);

/* ---- records: the files of a state of /data, as a guest would send them all, but without END ---- */

typedef int owned_record_fn(void *self, struct service_record record, struct dsdn_error *error);

/* folder.c.  With `each` NULL it only measures.  USAGE: /data could not hold one of the files. */
int owned_read_folder(const char *path, owned_record_fn *each, void *self, struct service_usage *usage,
                      struct dsdn_error *error);

/* ---- seals.c: the snapshots that the log has locked, whatever has become of their bucket ---- */

struct owned_seal {
    struct services_snapshot snapshot;
    uint32_t key_number;
    uint64_t declared_ms;
};

/* owned_list_seals adds a struct owned_seal for each name. */
int owned_list_seals(struct owned_data *d, struct dsdn_buffer *seals, struct dsdn_error *error);
/* As owned_read_folder. */
int owned_read_seal(struct owned_data *d, const struct owned_seal *seal, owned_record_fn *each, void *self,
                    struct service_usage *usage, struct dsdn_error *error);
/* As owned_read_kept, but it waits. */
int owned_read_sealed_running(struct owned_data *d, const struct owned_seal *seal,
                              struct service_description **running, struct dsdn_error *error);

/* ---- take_over.c ---- */

/* For a service that no node runs; `awaits` gives one that has just stopped some seconds to show in the log.
 * INCOMPLETE: the last save may lack confirmed writes after *saved_ms, which only a silent node has. */
int owned_check_writes_saved(struct owned *s, bool awaits, uint64_t *saved_ms, struct dsdn_error *error);

/* ---- rekey.c ---- */

/* owned_change_key locks out the nodes that have left, if there are any. */
int owned_change_key(struct owned *s, struct dsdn_error *error);
/* The same at the end of a command that has succeeded.  It fails only if it leaves the service down. */
int owned_lock_out(struct owned *s, struct dsdn_error *error);
/* owned_replace_bucket gives up a bucket that cannot be read.  `fill` writes the files and the lease of an
 * empty one under a new key, and the service then runs on it. */
int owned_replace_bucket(struct owned *s,
                         int (*fill)(struct owned_data *d, void *self, struct dsdn_error *error), void *self,
                         struct dsdn_error *error);

#endif
