/* names.h: the keys and object names by which buckets appear in the log (docs/formats/bucket.md).  Pure functions.
 *
 *     head        "DSDNHEAD" ‖ 24 bytes of a keyed hash of the bucket's name.  No chunks; its manifest is the root.
 *     container   "DSDNPACK" ‖ its number u64 ‖ bytes 8 to 23 of the head's name.  1,024 slots for packs, or fewer in a seal.
 *     volume      "DSDNVOLM" ‖ its id u64 ‖ the same bytes.  One chunk or one stripe. */
#ifndef DSDN_STORAGE_BUCKETS_NAMES_H
#define DSDN_STORAGE_BUCKETS_NAMES_H

#include "log/bucket_objects.h"
#include "log/sign.h"

enum { BUCKET_NAME_MAX = 63 };

/* bucket_space_key derives the key of a space.  It does not reveal the master key. */
void bucket_space_key(const struct dsdn_sign_key *master, uint32_t number, struct dsdn_sign_key *space);

/* bucket_name_check applies S3's rules for the names of buckets.  USAGE. */
int bucket_name_check(const char *name, struct dsdn_error *error);

void bucket_id_of(const struct dsdn_sign_key *space, const char *name, struct bucket_id *id);
void bucket_volume_name(const struct bucket_id *id, uint64_t volume, uint8_t name[32]);

#endif
