/* stock.h: what a bucket really has, whatever its record says.  `top` is the place of the whole bucket. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_STOCK_H
#define DSDN_STORAGE_CLIENT_BACKUP_STOCK_H

#include "products/storage/client/folders/folders.h"

/* Reports the entries of an absolute path. */
int backup_each_entry(struct folders *f, const struct folder_place *top, const char *path,
                      folder_list_fn *each, void *self, struct dsdn_error *error);
/* A digest is the sum of these. */
uint64_t backup_entry_digest(const struct bucket_entry *entry);
/* A hash of the keys, contents and attributes of an absolute path; 0: it has no entries. */
int backup_digest(struct folders *f, const struct folder_place *top, const char *path, uint64_t *digest,
                  struct dsdn_error *error);

/* backup_each_lost reports the entries with bytes of which the log shows no live copy. */
int backup_each_lost(struct folders *f, const struct folder_place *top, folder_list_fn *each, void *self,
                     struct dsdn_error *error);
/* backup_check_commit fails unless the log shows a live copy of all that an earlier commit needs. */
int backup_check_commit(struct folders *f, const struct folder_place *top, const uint8_t root[32],
                        struct dsdn_error *error);
int backup_remove_key(struct folders *f, struct bucket *bucket, struct dsdn_view key,
                      struct dsdn_error *error);

enum { BACKUP_SAMPLE_PACKS = 32 };
/* backup_check_bytes fails with INCOMPLETE if an entry is lost, or if the nodes do not deliver a random piece
 * of each of so many random packs. */
int backup_check_bytes(struct folders *f, const struct folder_place *top, uint64_t *sampled,
                       struct dsdn_error *error);

/* The least that the log gives any of a state's data or index. */
struct backup_protection {
    uint64_t locked_ms;
    uint64_t copies; /* one more than the nodes that may fail, when all is repaired */
};
int backup_find_protection(struct folders *f, const struct folder_place *top, struct backup_protection *least,
                           struct dsdn_error *error);

#endif
