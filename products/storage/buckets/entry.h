/* entry.h: what a bucket records under one key, and its encoding (docs/formats/bucket.md).  Pure functions. */
#ifndef DSDN_STORAGE_BUCKETS_ENTRY_H
#define DSDN_STORAGE_BUCKETS_ENTRY_H

#include "log/base.h"
#include "log/error.h"

enum {
    BUCKET_KEY_MAX = 1024,        /* bytes of a user's key, which is UTF-8 */
    BUCKET_RAW_KEY_MAX = 1280,    /* of any key */
    BUCKET_ENTRY_MAX = 8 << 20,   /* of an encoded value */
    BUCKET_ATTRIBUTES_MAX = 1024, /* of one entry */
    BUCKET_EXTENTS_MAX = 10000,
    BUCKET_NOTE_MAX = 64,
    BUCKET_PACK_MAX = 16 << 20,
};

/* Keys that begin with this byte, which UTF-8 does not have, are internal.  They sort last.  The second byte says whose they are. */
#define BUCKET_INTERNAL 0xffu
enum bucket_internal {
    BUCKET_CONFIGURATION = 'c', /* of the S3 gateway, such as CORS rules */
    BUCKET_FOLDER = 'f',        /* identifies the local folder that the bucket was made for */
    BUCKET_HISTORY = 'h',       /* see commit.h */
    BUCKET_JOBS = 'j',          /* the finished jobs of `dsdn run --each` */
    BUCKET_SEAL = 'l',          /* only in a seal: what it is, and its volumes */
    BUCKET_NULL_VERSIONS = 'n',
    BUCKET_SNAPSHOTS = 's',
    BUCKET_UPLOADS = 'u', /* multipart uploads and their parts */
    BUCKET_VERSIONS = 'v',
    BUCKET_REQUESTS = 'w', /* only in a spool: a removal of a version, or a restore */
};

/* Stored bytes.  A pack's id is never used again: its low ten bits are the slot, and the others the number of its container. */
struct bucket_span {
    uint64_t pack;
    uint32_t offset, len;
};

/* The bytes of one object or part, under a key of their own.  The spans, one after the other, are its segments. */
struct bucket_extent {
    uint64_t size; /* of the plain text; may be 0 */
    uint8_t enc;   /* enum dsdn_file_enc */
    uint8_t key[32];
    uint16_t part;         /* its number in a multipart upload; otherwise 0 */
    struct dsdn_view note; /* for the S3 gateway: the checksum of the part */
    uint32_t span_cnt;
    const struct bucket_span *spans;
};

/* Names are in lower case.  HTTP headers have their own names ("content-type", "x-amz-meta-mtime"); others begin with a colon.
 * Neither string has a zero byte, and both come from whoever wrote the bucket. */
struct bucket_attribute {
    const char *name, *value;
};

enum bucket_kind {
    BUCKET_DELETED, /* a tombstone: only key and version are set */
    BUCKET_OBJECT,
};

/* Names one write.  bucket_write fills it in. */
struct bucket_version {
    uint64_t origin;     /* random, for each run of a program */
    uint64_t serial;     /* of the transaction in its spool */
    uint64_t generation; /* of the commit that has it first; 0 while it is only in the spool */
};

struct bucket_entry {
    struct dsdn_view key;
    enum bucket_kind kind;
    struct bucket_version version;
    uint64_t size;    /* the sum of the extents' */
    uint64_t time_ms; /* of the write */
    uint8_t md5[16];  /* of the plain text, or with `parts` of the parts' MD5s */
    uint16_t parts;   /* the N of the ETag; 0: it has none */
    uint32_t attribute_cnt, extent_cnt;
    const struct bucket_attribute *attributes;
    const struct bucket_extent *extents;
};

/* An encoded value begins with kind u8 and the version, three u64 in the order of the struct. */
enum { BUCKET_VALUE_MIN = 25, BUCKET_VALUE_GENERATION_AT = 17 };

static inline struct bucket_version bucket_value_version(const uint8_t *value)
{
    return (struct bucket_version){dsdn_load64(value + 1), dsdn_load64(value + 9), dsdn_load64(value + BUCKET_VALUE_GENERATION_AT)};
}

/* bucket_entry_len checks an entry and gives the length of its value, which leaves out the key.  USAGE, TOO_LARGE. */
int bucket_entry_len(const struct bucket_entry *entry, size_t *len, struct dsdn_error *error);
void bucket_entry_encode(const struct bucket_entry *entry, uint8_t *value);

/* bucket_entry_decode makes one block of memory, for free(), that holds all that the entry points to.  A zero byte follows the key.
 * MALFORMED, also if sizes and spans do not agree. */
int bucket_entry_decode(struct dsdn_view key, struct dsdn_view value, struct bucket_entry **entry, struct dsdn_error *error);

/* NULL: it has none of that name. */
const char *bucket_entry_attribute(const struct bucket_entry *entry, const char *name);

/* The ETag without its quotes. */
enum { BUCKET_ETAG_CAP = 40 };
void bucket_entry_etag(const struct bucket_entry *entry, char out[BUCKET_ETAG_CAP]);

/* bucket_key_check: 1 to BUCKET_KEY_MAX bytes of UTF-8 without a zero byte.  USAGE, TOO_LARGE. */
int bucket_key_check(struct dsdn_view key, struct dsdn_error *error);

static inline int bucket_key_compare(struct dsdn_view a, struct dsdn_view b)
{
    size_t len = a.len < b.len ? a.len : b.len;
    int order = len ? memcmp(a.bytes, b.bytes, len) : 0;
    return order ? order : (a.len > b.len) - (a.len < b.len);
}

static inline struct dsdn_view bucket_key_of(const char *text)
{
    return (struct dsdn_view){(const uint8_t *)text, strlen(text)};
}

#endif
