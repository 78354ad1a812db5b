/* checksum.h: the x-amz-checksum-* algorithms, and how the checksums of parts make that of an object. */
#ifndef DSDN_STORAGE_FORMATS_S3_CHECKSUM_H
#define DSDN_STORAGE_FORMATS_S3_CHECKSUM_H

#include "log/hash.h"

/* These numbers are stored in buckets. */
enum s3_algorithm { S3_NO_CHECKSUM, S3_CRC32, S3_CRC32C, S3_CRC64NVME, S3_SHA1, S3_SHA256, S3_SHA512, S3_ALGORITHMS };

struct s3_algorithm_info {
    const char *name;    /* "CRC32" */
    const char *header;  /* "x-amz-checksum-crc32" */
    const char *element; /* "ChecksumCRC32" */
    uint8_t len;
    bool composite, full_object; /* the types that a multipart upload may have.  COMPOSITE is the default where it is allowed */
};
extern const struct s3_algorithm_info s3_algorithms[S3_ALGORITHMS];

/* s3_algorithm_find takes a name in any case.  S3_NO_CHECKSUM: unknown. */
enum s3_algorithm s3_algorithm_find(const char *name);

struct s3_checksum {
    enum s3_algorithm algorithm;
    uint8_t bytes[64]; /* big-endian; zeros follow */
};

enum { S3_CHECKSUM_TEXT_CAP = 100 };
/* s3_checksum_text writes base64, and "-N" after it if `parts` is not 0, as for a composite checksum. */
void s3_checksum_text(const struct s3_checksum *checksum, unsigned parts, char out[S3_CHECKSUM_TEXT_CAP]);
/* s3_checksum_parse reads that text.  With `parts` NULL, "-N" is refused. */
bool s3_checksum_parse(enum s3_algorithm algorithm, const char *text, struct s3_checksum *checksum, unsigned *parts);
bool s3_checksum_equal(const struct s3_checksum *a, const struct s3_checksum *b);

/* A running checksum.  Plain memory.  With S3_NO_CHECKSUM it does nothing. */
struct s3_hasher {
    enum s3_algorithm algorithm;
    uint64_t crc;
    union {
        struct dsdn_sha256 sha; /* also holds the state of SHA-1 */
        uint64_t sha512[27];
    };
};
void s3_hasher_init(struct s3_hasher *hasher, enum s3_algorithm algorithm);
void s3_hasher_update(struct s3_hasher *hasher, const void *bytes, size_t len);
void s3_hasher_final(struct s3_hasher *hasher, struct s3_checksum *checksum);

/* The checksum of a multipart object: init, then one of these for each part in order, then final.
 * COMPOSITE is the checksum of the parts' checksums.  FULL_OBJECT, for CRCs only, is that of the parts' bytes. */
void s3_hasher_add_composite(struct s3_hasher *hasher, const struct s3_checksum *part);
void s3_hasher_add_full(struct s3_hasher *hasher, const struct s3_checksum *part, uint64_t part_size);

/* s3_crc64nvme continues a CRC: pass 0 first, then the previous result. */
uint64_t s3_crc64nvme(uint64_t crc, const void *bytes, size_t len);

#endif
