/* wrapping.h: the cryptography of SSE-C (docs/formats/s3-entries.md#customer-keys).
 *
 * Content is encrypted under random extent keys as always.  A secret that is derived from the customer's key
 * wraps those, and hides the MD5 and the checksums, which would confirm a guess of the content. */
#ifndef DSDN_STORAGE_FORMATS_S3_WRAPPING_H
#define DSDN_STORAGE_FORMATS_S3_WRAPPING_H

#include "products/storage/formats/s3/checksum.h"

enum { S3_CUSTOMER_KEY_LEN = 32, S3_WRAPPING_LABEL_CAP = 65 };

/* Of one object or multipart upload. */
struct s3_wrapping {
    uint8_t secret[32];
    char label[S3_WRAPPING_LABEL_CAP]; /* what its entry stores: a salt and a check value */
};

void s3_wrapping_new(struct s3_wrapping *w, const uint8_t key[S3_CUSTOMER_KEY_LEN]);
/* False: the label was made with another key. */
bool s3_wrapping_open(struct s3_wrapping *w, const uint8_t key[S3_CUSTOMER_KEY_LEN], const char *label);

/* These work in place.  False: no memory. */
bool s3_wrap_key(const struct s3_wrapping *w, uint8_t extent_key[32]);
bool s3_unwrap_key(const struct s3_wrapping *w, uint8_t extent_key[32]);
void s3_hide_md5(const struct s3_wrapping *w, uint8_t md5[16]);
/* A second call undoes the first.  `part_md5` is the hidden MD5 of a part, or NULL for the whole object. */
void s3_mask_checksum(const struct s3_wrapping *w, const uint8_t *part_md5, struct s3_checksum *checksum);

#endif
