/* encryption.h: server-side encryption.  A private bucket encrypts everything, so SSE-S3 only confirms that.
 * With SSE-C, a customer's key wraps the keys of the object's extents.  Results are as in call.h. */
#ifndef DSDN_STORAGE_S3_ENCRYPTION_H
#define DSDN_STORAGE_S3_ENCRYPTION_H

#include "products/storage/s3/task.h"
#include "products/storage/buckets/customer_key.h"
#include "products/storage/formats/s3/wrapping.h"

#define ENCRYPTION_HEADER "x-amz-server-side-encryption"
#define CUSTOMER_HEADERS  ENCRYPTION_HEADER "-customer-"
#define SOURCE_HEADERS    "x-amz-copy-source-server-side-encryption-customer-"

struct call;

struct customer_key {
    bool given;
    uint8_t bytes[S3_CUSTOMER_KEY_LEN];
    struct s3_wrapping wrapping; /* once the object or upload is known */
};

struct call_encryption {
    bool confirmed; /* the answer says AES256 */
    struct customer_key key, source_key;
    struct bucket_extent wrapped;
    char masked[S3_CHECKSUM_TEXT_CAP];
};

/* ---- encryption.c ---- */

/* call_check_encryption reads the request's headers into c->encryption.  It precedes call_check_headers. */
int call_check_encryption(struct call *c);
/* call_take_encryption records in c->attributes how a new object or upload is encrypted. */
int call_take_encryption(struct call *c);
/* call_give_encryption says that in the answer.  `entry` is the object or upload, or NULL for a new one. */
void call_give_encryption(struct call *c, const struct bucket_entry *entry);

task_step op_get_encryption, op_put_encryption, op_delete_encryption;

/* ---- customer_keys.c: without SSE-C, these change nothing ---- */

int call_read_customer_keys(struct call *c);
/* call_unwrap requires the key of a decoded entry, and then puts its real extent keys and checksums into it.
 * It must not be written afterwards. */
int call_unwrap(struct call *c, struct customer_key *key, struct bucket_entry *entry);
/* call_check_upload_key compares the request's key with that of c->upload.  Unless `needed`, it may have
 * none. */
int call_check_upload_key(struct call *c, bool needed);
/* call_wrap_stored protects task.stored, once. */
int call_wrap_stored(struct call *c);
/* Turns a real checksum into the stored one, and back.  `part_md5` is NULL for that of an object. */
struct s3_checksum call_mask_checksum(const struct call *c, const uint8_t *part_md5,
                                      struct s3_checksum checksum);

#endif
