/* stream.h: the bytes of objects, into a bucket's packs and out of them.  AGAIN is as in space.h. */
#ifndef DSDN_STORAGE_BUCKETS_STREAM_H
#define DSDN_STORAGE_BUCKETS_STREAM_H

#include "products/storage/buckets/space.h"

/* ---- an upload makes one extent ----
 *
 *     for each piece:  bucket_upload_feed(u, piece);  while (bucket_upload_drain(u, &error) == DSDN_E_AGAIN) wait;
 *     while (bucket_upload_finish(u, &entry, &error) == DSDN_E_AGAIN) wait;
 *     set entry.key and the attributes; bucket_write(...);  bucket_upload_free(u);
 *
 * The bytes of an upload that is abandoned stay in their packs until compaction. */
struct bucket_upload;
enum { BUCKET_FEED_MAX = 1 << 20 };
#define BUCKET_SIZE_UNKNOWN UINT64_MAX

/* `expected` only sizes buffers and chooses the pack.  The caller keeps the bucket open.  Fails as bucket_writable. */
int bucket_upload_new(struct bucket *bucket, uint64_t expected, struct bucket_upload **upload, struct dsdn_error *error);
void bucket_upload_free(struct bucket_upload *upload);
/* bucket_upload_group chooses the group of its packs (packs.h), before the first drain. */
void bucket_upload_group(struct bucket_upload *upload, uint32_t group);
/* bucket_upload_feed hashes and encrypts at most BUCKET_FEED_MAX bytes.  It touches only the upload, so a job may call it.  A failure
 * is reported by the next call. */
void bucket_upload_feed(struct bucket_upload *upload, struct dsdn_view piece);
/* bucket_upload_drain must succeed between two feeds.  AGAIN: the spool is full. */
int bucket_upload_drain(struct bucket_upload *upload, struct dsdn_error *error);
/* bucket_upload_finish sets kind, size, md5 and one extent, which the upload owns, and zeroes the rest. */
int bucket_upload_finish(struct bucket_upload *upload, struct bucket_entry *entry, struct dsdn_error *error);

/* ---- a download reads a range of an entry, and fetches ahead ---- */
struct bucket_download;

/* The caller keeps the bucket open and the entry unchanged.  USAGE: the range is not within the entry. */
int bucket_download_new(struct bucket *bucket, const struct bucket_entry *entry, uint64_t offset, uint64_t len,
                        struct bucket_download **download, struct dsdn_error *error);
void bucket_download_free(struct bucket_download *download);
/* bucket_download_read gives the next bytes, checked and decrypted, valid until the next call; len 0: the end.  CHECKSUM, and the
 * errors of packs_read. */
int bucket_download_read(struct bucket_download *download, struct dsdn_view *bytes, struct dsdn_error *error);

#endif
