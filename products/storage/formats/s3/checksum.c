#include "products/storage/formats/s3/checksum.h"

#include "log/text/number.h"

/* The low-level SHA-1 and SHA-512 need no allocation, so a hasher stays plain memory. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <isa-l/crc.h>
#include <openssl/sha.h>
#include <sodium.h>
#include <stdio.h>
#include <strings.h>

_Static_assert(sizeof(SHA_CTX) <= sizeof(struct dsdn_sha256), "a hasher has room for SHA-1");
_Static_assert(sizeof(SHA512_CTX) <= sizeof((struct s3_hasher *)0)->sha512, "a hasher has room for SHA-512");

const struct s3_algorithm_info s3_algorithms[S3_ALGORITHMS] = {
    [S3_NO_CHECKSUM] = {"", "", "", 0, false, false},
    [S3_CRC32] = {"CRC32", "x-amz-checksum-crc32", "ChecksumCRC32", 4, true, true},
    [S3_CRC32C] = {"CRC32C", "x-amz-checksum-crc32c", "ChecksumCRC32C", 4, true, true},
    [S3_CRC64NVME] = {"CRC64NVME", "x-amz-checksum-crc64nvme", "ChecksumCRC64NVME", 8, false, true},
    [S3_SHA1] = {"SHA1", "x-amz-checksum-sha1", "ChecksumSHA1", 20, true, false},
    [S3_SHA256] = {"SHA256", "x-amz-checksum-sha256", "ChecksumSHA256", 32, true, false},
    [S3_SHA512] = {"SHA512", "x-amz-checksum-sha512", "ChecksumSHA512", 64, true, false},
};

enum s3_algorithm s3_algorithm_find(const char *name)
{
    for (enum s3_algorithm a = S3_CRC32; a < S3_ALGORITHMS; a++)
        if (strcasecmp(name, s3_algorithms[a].name) == 0) return a;
    return S3_NO_CHECKSUM;
}

void s3_checksum_text(const struct s3_checksum *checksum, unsigned parts, char out[S3_CHECKSUM_TEXT_CAP])
{
    sodium_bin2base64(out, S3_CHECKSUM_TEXT_CAP, checksum->bytes, s3_algorithms[checksum->algorithm].len, sodium_base64_VARIANT_ORIGINAL);
    size_t len = strlen(out);
    if (parts) snprintf(out + len, S3_CHECKSUM_TEXT_CAP - len, "-%u", parts);
}

bool s3_checksum_parse(enum s3_algorithm algorithm, const char *text, struct s3_checksum *checksum, unsigned *parts)
{
    size_t text_len = strcspn(text, "-"), len;
    uint64_t count = 0;
    *checksum = (struct s3_checksum){.algorithm = algorithm};
    if (text[text_len] && (!parts || !text_number(text + text_len + 1, &count) || !count || count > UINT16_MAX)) return false;
    if (parts) *parts = (unsigned)count;
    return sodium_base642bin(checksum->bytes, sizeof checksum->bytes, text, text_len, NULL, &len, NULL,
                             sodium_base64_VARIANT_ORIGINAL) == 0 &&
           len == s3_algorithms[algorithm].len;
}

bool s3_checksum_equal(const struct s3_checksum *a, const struct s3_checksum *b)
{
    return a->algorithm == b->algorithm && memcmp(a->bytes, b->bytes, s3_algorithms[a->algorithm].len) == 0;
}

static SHA_CTX *sha1_of(struct s3_hasher *hasher)
{
    return (void *)hasher->sha.opaque;
}

static SHA512_CTX *sha512_of(struct s3_hasher *hasher)
{
    return (void *)hasher->sha512;
}

void s3_hasher_init(struct s3_hasher *hasher, enum s3_algorithm algorithm)
{
    *hasher = (struct s3_hasher){.algorithm = algorithm};
    if (algorithm == S3_SHA1) SHA1_Init(sha1_of(hasher));
    if (algorithm == S3_SHA256) dsdn_sha256_init(&hasher->sha);
    if (algorithm == S3_SHA512) SHA512_Init(sha512_of(hasher));
}

void s3_hasher_update(struct s3_hasher *hasher, const void *bytes, size_t len)
{
    if (!len) return;
    switch (hasher->algorithm) {
    case S3_CRC32: hasher->crc = crc32_gzip_refl((uint32_t)hasher->crc, bytes, len); break;
    case S3_CRC32C: hasher->crc = dsdn_crc32c((uint32_t)hasher->crc, bytes, len); break;
    case S3_CRC64NVME: hasher->crc = s3_crc64nvme(hasher->crc, bytes, len); break;
    case S3_SHA1: SHA1_Update(sha1_of(hasher), bytes, len); break;
    case S3_SHA256: dsdn_sha256_update(&hasher->sha, bytes, len); break;
    case S3_SHA512: SHA512_Update(sha512_of(hasher), bytes, len); break;
    default: break;
    }
}

void s3_hasher_final(struct s3_hasher *hasher, struct s3_checksum *checksum)
{
    const struct s3_algorithm_info *info = &s3_algorithms[hasher->algorithm];
    *checksum = (struct s3_checksum){.algorithm = hasher->algorithm};
    if (info->full_object) dsdn_store64_be(checksum->bytes, hasher->crc << (64 - 8 * info->len));
    if (hasher->algorithm == S3_SHA1) SHA1_Final(checksum->bytes, sha1_of(hasher));
    if (hasher->algorithm == S3_SHA256) dsdn_sha256_final(&hasher->sha, checksum->bytes);
    if (hasher->algorithm == S3_SHA512) SHA512_Final(checksum->bytes, sha512_of(hasher));
}

void s3_hasher_add_composite(struct s3_hasher *hasher, const struct s3_checksum *part)
{
    s3_hasher_update(hasher, part->bytes, s3_algorithms[hasher->algorithm].len);
}
