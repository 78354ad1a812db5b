/* bucket_versions.h: lists and removes versions for a command.  Calls block, and `error` is never NULL.
 * A path is as in bucket_path_has. */
#ifndef DSDN_CLIENT_BUCKET_VERSIONS_H
#define DSDN_CLIENT_BUCKET_VERSIONS_H

#include "products/storage/client/buckets/space.h"
#include "products/storage/buckets/deleted.h"
#include "products/storage/buckets/versions.h"

/* `version` is the text of an ID.  *entry is for free(). */
int client_version_get(struct client_space *s, struct bucket *bucket, const char *key, const char *version,
                       struct bucket_entry **entry, struct dsdn_error *error);

/* generation: of the kept commit that has the entry; 0: the head has it. */
typedef int client_version_fn(void *self, const struct bucket_entry *entry, uint64_t generation,
                              struct dsdn_error *error);

/* Both go by key.  The first reports all versions and markers, the newest first, and the second the last
 * object of each deleted key. */
int client_versions_list(struct client_space *s, struct bucket *bucket, const char *path,
                         client_version_fn *each, void *self, struct dsdn_error *error);
int client_deleted_list(struct client_space *s, struct bucket *bucket, const char *path,
                        client_version_fn *each, void *self, struct dsdn_error *error);
/* The members of such an entry in JSON. */
void client_describe_version(struct dsdn_text *t, const struct bucket_entry *entry, uint64_t generation);

/* client_version_remove puts the removal into the spool; in a space that only reads, it just checks the lock.
 * `privileged` bypasses GOVERNANCE.  LOCKED. */
int client_version_remove(struct client_space *s, struct bucket *bucket, const struct bucket_entry *version,
                          bool privileged, struct dsdn_error *error);

#endif
