/* customer_key.h: entries whose extent keys are wrapped with a key that only an S3 client has (SSE-C; see
 * docs/formats/s3-entries.md).  Their stored bytes can be moved and checked like any others. */
#ifndef DSDN_STORAGE_BUCKETS_CUSTOMER_KEY_H
#define DSDN_STORAGE_BUCKETS_CUSTOMER_KEY_H

#include "products/storage/buckets/entry.h"

#define BUCKET_CUSTOMER_KEY ":customer-key"

/* bucket_download_new refuses such an entry with FORMAT. */
bool bucket_entry_needs_key(const struct bucket_entry *entry);

/* These change an entry from bucket_entry_decode, which can then be downloaded and must not be written. */

/* The caller has unwrapped the keys. */
void bucket_entry_mark_unwrapped(struct bucket_entry *entry);
/* Its content becomes the ciphertext. */
void bucket_entry_as_stored(struct bucket_entry *entry);

#endif
