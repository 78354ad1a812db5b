/* store.h: the bucket of a deployment.  Changes are collected, and then written as one transaction, which a commit has entirely or not
 * at all.  Until then, uploaded bytes are in packs that no entry names. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_STORE_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_STORE_H

#include "products/storage/client/buckets/space.h"
#include "products/compute/client/deploy/record.h"

#define DEPLOY_OUTPUT ".dsdn/output"
#define DEPLOY_LOG    ".dsdn/log"

struct store {
    struct dsdn *client;
    const struct deploy_options *options;
    struct client_space *space;
    struct bucket *bucket; /* NULL: there is none */

    struct bucket_change *changes; /* owns the entries */
    uint32_t change_cnt, change_cap;
    uint64_t done, total; /* bytes, for the progress */
};

/* store_close is due after a failure too, and returns rc. */
int store_open(struct store *s, struct dsdn *client, const struct deploy_options *options, bool writes, struct dsdn_error *error);
int store_close(struct store *s, int rc);

/* store_select sets s->bucket.  A store that only reads stays at the head in the log, whatever this home has yet to publish.  NOT_FOUND. */
int store_select(struct store *s, const char *name, struct dsdn_error *error);
/* store_record reads a state of the selected bucket.  NOT_FOUND: it is not a deployment. */
int store_record(struct store *s, struct bucket *bucket, struct deployment *deployment, struct dsdn_error *error);
/* store_find opens the store, and does both for options->name. */
int store_find(struct store *s, struct dsdn *client, const struct deploy_options *options, bool writes, struct deployment *deployment,
               struct dsdn_error *error);
/* store_locate sets the name, the ID and the URL. */
int store_locate(const struct store *s, struct deployment *deployment, struct dsdn_error *error);
/* store_site_url writes the URL of a site at a gateway (deploy_options.gateway).  USAGE. */
int store_site_url(const char *gateway, const uint8_t site[32], char url[DEPLOY_URL_CAP], struct dsdn_error *error);

/* *bytes is for free(), has a zero byte after its end, and is NULL after a failure.  NOT_FOUND, TOO_LARGE. */
int store_read(struct store *s, struct bucket *bucket, const char *key, size_t max, uint8_t **bytes, size_t *len, struct dsdn_error *error);
/* False only if the selected bucket is known to lack the key. */
bool store_has(struct store *s, const char *key);
/* store_next gives a cursor's next entry that is not internal, for free(), or NULL at the end. */
int store_next(struct store *s, struct bucket_cursor *cursor, struct bucket_entry **entry, struct dsdn_error *error);

/* The content of a file, which is in memory unless fd is 0 or more. */
struct store_content {
    const char *key;
    uint64_t size;
    const uint8_t *bytes;
    int fd;
};

/* These three collect changes. */
int store_put(struct store *s, const struct store_content *content, struct dsdn_error *error);
int store_keep(struct store *s, const struct bucket_entry *entry, struct dsdn_error *error);
int store_delete(struct store *s, struct dsdn_view key, struct dsdn_error *error);
/* store_is_same compares by size and MD5. */
int store_is_same(struct store *s, const struct store_content *content, const struct bucket_entry *entry, bool *same, struct dsdn_error *error);

/* store_version is that of the record now, for store_commit; zeros: there is none. */
int store_version(struct store *s, struct bucket_version *version, struct dsdn_error *error);
/* store_commit writes the changes and the record into the spool, and store_flush waits until the log has them.  EXISTS: the record is no
 * longer that of `replaced`, and nothing was changed. */
int store_commit(struct store *s, const struct deployment *deployment, struct bucket_version replaced, struct dsdn_error *error);
int store_flush(struct store *s, struct dsdn_error *error);

#endif
