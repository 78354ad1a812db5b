#include "products/storage/formats/s3/body.h"

#include "log/text/number.h"

#include <openssl/evp.h>
#include <sodium.h>
#include <stdlib.h>
#include <strings.h>

/* aws-chunked:  (SIZE[;chunk-signature=HEX] CRLF DATA CRLF)*  0[;chunk-signature=HEX] CRLF  (NAME:VALUE CRLF)*  CRLF */
enum state { CHUNK_SIZE, CHUNK_DATA, CHUNK_END, TRAILER };
enum { TRAILER_MAX = 512 };

/* ---- what the head claims ---- */

static int read_form(struct s3_body *b, const char *form, struct s3_failure *failure)
{
    if (!form || strcmp(form, S3_UNSIGNED_PAYLOAD) == 0) return S3_OK;
    b->has_sha256 = strlen(form) == 64 && dsdn_hex_decode(form, 32, b->sha256);
    if (b->has_sha256) return S3_OK;
    bool signed_trailer = strcmp(form, "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER") == 0;
    b->signed_chunks = signed_trailer || strcmp(form, "STREAMING-AWS4-HMAC-SHA256-PAYLOAD") == 0;
    b->has_trailer = signed_trailer || strcmp(form, "STREAMING-UNSIGNED-PAYLOAD-TRAILER") == 0;
    b->chunked = b->signed_chunks || b->has_trailer;
    if (!b->chunked) return s3_fail_with(failure, S3_INVALID_ARGUMENT, "x-amz-content-sha256 is neither a SHA-256 nor a supported form.");
    if (b->signed_chunks && !b->chain.present) return s3_fail_with(failure, S3_INVALID_REQUEST, "Signed chunks need a signed request.");
    return S3_OK;
}

static int read_size(struct s3_body *b, const struct s3_request *r, struct s3_failure *failure)
{
    /* Chunks that x-amz-content-sha256 does not announce must not be stored with their framing. */
    bool decoded = b->chunked || s3_header(r, "x-amz-decoded-content-length");
    const char *name = decoded ? "x-amz-decoded-content-length" : "content-length", *text = s3_header(r, name);
    b->size = b->chunked || s3_header(r, "transfer-encoding") ? S3_SIZE_UNKNOWN : 0;
    if (text && (!text_number(text, &b->size) || b->size == S3_SIZE_UNKNOWN))
        return s3_fail_with(failure, S3_INVALID_ARGUMENT, "%s is not a valid length.", name);
    return S3_OK;
}

static int claim(struct s3_body *b, const char *text, struct s3_failure *failure)
{
    b->has_checksum = s3_checksum_parse(b->algorithm, text, &b->claimed, NULL);
    if (b->has_checksum) return S3_OK;
    return s3_fail_with(failure, S3_BAD_DIGEST, "The value of %s is not valid.", s3_algorithms[b->algorithm].header);
}

/* A checksum that is not understood must not pass for a verified one. */
static int refuse_unknown_checksums(const struct s3_request *r, struct s3_failure *failure)
{
    for (size_t i = 0; i < r->field_cnt; i++) {
        const char *name = r->fields[i].name;
        if (strncmp(name, "x-amz-checksum-", 15) == 0 && !s3_algorithm_find(name + 15) && strcmp(name + 15, "algorithm") != 0 &&
            strcmp(name + 15, "type") != 0 && strcmp(name + 15, "mode") != 0)
            return s3_fail_with(failure, S3_INVALID_REQUEST, "%.100s is not supported.", name);
    }
    return S3_OK;
}

static int read_checksum(struct s3_body *b, const struct s3_request *r, unsigned flags, struct s3_failure *failure)
{
    const char *trailer = s3_header(r, "x-amz-trailer"), *named = s3_header(r, "x-amz-sdk-checksum-algorithm");
    if (trailer) {
        if (strncasecmp(trailer, "x-amz-checksum-", 15) == 0) b->algorithm = s3_algorithm_find(trailer + 15);
        if (!b->algorithm || !b->has_trailer)
            return s3_fail_with(failure, S3_INVALID_REQUEST, "x-amz-trailer must name one checksum, and needs a payload with a trailer.");
        b->checksum_in_trailer = true;
    }
    if (flags & S3_BODY_OBJECT_CHECKSUM) return S3_OK;
    for (enum s3_algorithm a = S3_CRC32; a < S3_ALGORITHMS; a++) {
        const char *text = s3_header(r, s3_algorithms[a].header);
        if (!text) continue;
        if (b->algorithm) return s3_fail_with(failure, S3_INVALID_REQUEST, "The request has more than one x-amz-checksum- value.");
        b->algorithm = a;
        if (claim(b, text, failure)) return (int)failure->code;
    }
    if (!named) named = s3_header(r, "x-amz-checksum-algorithm");
    if (!b->algorithm && named && !(b->algorithm = s3_algorithm_find(named)))
        return s3_fail_with(failure, S3_INVALID_REQUEST, "The checksum algorithm %.32s is not supported.", named);
    return S3_OK;
}

static int read_md5(struct s3_body *b, const char *text, struct s3_failure *failure)
{
    size_t len;
    b->has_md5 = text != NULL;
    if (text && (sodium_base642bin(b->md5, 16, text, strlen(text), NULL, &len, NULL, sodium_base64_VARIANT_ORIGINAL) != 0 || len != 16))
        return s3_fail(failure, S3_INVALID_DIGEST);
    return S3_OK;
}

static int report(const struct s3_body *b, struct s3_failure *failure)
{
    if (b->failure.code) *failure = b->failure;
    return (int)b->failure.code;
}

int s3_body_init(struct s3_body *b, const struct s3_request *r, const struct s3_caller *caller, unsigned flags, struct s3_failure *failure)
{
    struct s3_failure *f = &b->failure;
    *b = (struct s3_body){.chain = caller->chain};
    if (read_form(b, s3_header(r, "x-amz-content-sha256"), f) || read_size(b, r, f) || refuse_unknown_checksums(r, f) ||
        read_checksum(b, r, flags, f) || read_md5(b, s3_header(r, "content-md5"), f))
        return report(b, failure);
    dsdn_sha256_init(&b->sha);
    s3_hasher_init(&b->hasher, b->algorithm);
    return S3_OK;
}

int s3_body_use(struct s3_body *b, enum s3_algorithm algorithm, struct s3_failure *failure)
{
    if (!algorithm || algorithm == b->algorithm) return S3_OK;
    if (b->algorithm)
        return s3_fail_with(failure, S3_INVALID_REQUEST, "The checksum must be %s, not %s.", s3_algorithms[algorithm].name,
                            s3_algorithms[b->algorithm].name);
    b->algorithm = algorithm;
    s3_hasher_init(&b->hasher, algorithm);
    return S3_OK;
}

/* ---- decoding.  Failures go into b->failure ---- */

static void take_payload(struct s3_body *b, const uint8_t *bytes, size_t len)
{
    if (len > b->size - b->decoded) {
        s3_fail(&b->failure, S3_INCOMPLETE_BODY);
        return;
    }
    if (len && (b->has_sha256 || b->signed_chunks)) dsdn_sha256_update(&b->sha, bytes, len);
    s3_hasher_update(&b->hasher, bytes, len);
    b->decoded += len;
}

static void bad_framing(struct s3_body *b)
{
    if (b->state == TRAILER)
        s3_fail(&b->failure, S3_MALFORMED_TRAILER);
    else
        s3_fail_with(&b->failure, S3_INCOMPLETE_BODY, "The aws-chunked encoding is malformed after %llu bytes of payload.",
                     (unsigned long long)b->decoded);
}

static void check_signature(struct s3_body *b, bool (*check)(struct s3_chain *, const uint8_t[32], const char *), const char *signature)
{
    uint8_t hash[32];
    if (!b->signed_chunks) return;
    dsdn_sha256_final(&b->sha, hash);
    dsdn_sha256_init(&b->sha);
    if (!check(&b->chain, hash, signature)) s3_fail(&b->failure, S3_SIGNATURE_MISMATCH);
}

static void take_size_line(struct s3_body *b)
{
    static const char extension[] = ";chunk-signature=";
    size_t digits = strspn(b->line, "0123456789abcdefABCDEF");
    const char *rest = b->line + digits;
    bool has_signature = strncmp(rest, extension, sizeof extension - 1) == 0 && strlen(rest) == sizeof extension - 1 + 64;
    if (!digits || digits > 16 || (b->signed_chunks ? !has_signature : *rest && *rest != ';')) {
        bad_framing(b);
        return;
    }
    if (has_signature) memcpy(b->signature, rest + sizeof extension - 1, sizeof b->signature);
    b->chunk_left = strtoull(b->line, NULL, 16);
    b->state = b->chunk_left ? CHUNK_DATA : TRAILER;
    if (!b->chunk_left) check_signature(b, s3_chain_chunk, b->signature);
}

/* Empty lines may stand anywhere: minio-go puts one before the signature. */
static void take_trailer_line(struct s3_body *b)
{
    const char *header = s3_algorithms[b->algorithm].header;
    char *value = b->line, *name = strsep(&value, ":");
    if (!*name && !value) return;
    if (value) value += strspn(value, " \t");
    bool open = value && b->has_trailer && !b->trailer_signed;
    if (open && b->signed_chunks && strcasecmp(name, "x-amz-trailer-signature") == 0) {
        check_signature(b, s3_chain_trailer, value);
        b->trailer_signed = true;
    } else if (open && b->checksum_in_trailer && !b->has_checksum && strcasecmp(name, header) == 0) {
        const char *canonical[] = {header, ":", value, "\n"};
        for (size_t i = 0; i < 4; i++) dsdn_sha256_update(&b->sha, canonical[i], strlen(canonical[i]));
        claim(b, value, &b->failure);
    } else {
        bad_framing(b);
    }
}

static void take_line(struct s3_body *b)
{
    if (b->line_len && b->line[b->line_len - 1] == '\r') b->line_len--;
    b->line[b->line_len] = 0;
    b->line_len = 0;
    if (b->state == CHUNK_SIZE)
        take_size_line(b);
    else if (b->state == TRAILER)
        take_trailer_line(b);
    else if (*b->line)
        bad_framing(b);
    else
        b->state = CHUNK_SIZE;
}

static void take_framing(struct s3_body *b, uint8_t byte)
{
    if (!byte || b->line_len == sizeof b->line - 1 || (b->state == TRAILER && ++b->trailer_len > TRAILER_MAX))
        bad_framing(b);
    else if (byte == '\n')
        take_line(b);
    else
        b->line[b->line_len++] = (char)byte;
}

/* Returns the length of the payload. */
static size_t take_chunks(struct s3_body *b, uint8_t *bytes, size_t len)
{
    size_t out = 0;
    for (size_t at = 0; at < len && !b->failure.code;) {
        if (b->state != CHUNK_DATA) {
            take_framing(b, bytes[at++]);
            continue;
        }
        size_t piece = len - at < b->chunk_left ? len - at : (size_t)b->chunk_left;
        take_payload(b, bytes + at, piece);
        if (out != at) memmove(bytes + out, bytes + at, piece);
        at += piece;
        out += piece;
        b->chunk_left -= piece;
        if (b->chunk_left || b->failure.code) continue;
        b->state = CHUNK_END;
        check_signature(b, s3_chain_chunk, b->signature);
    }
    return out;
}

int s3_body_decode(struct s3_body *b, uint8_t *bytes, size_t *len, struct s3_failure *failure)
{
    if (b->chunked)
        *len = take_chunks(b, bytes, *len);
    else if (!b->failure.code)
        take_payload(b, bytes, *len);
    if (b->failure.code) *len = 0;
    return report(b, failure);
}

static int check_end(struct s3_body *b, const uint8_t md5[16], struct s3_failure *f)
{
    uint8_t hash[32];
    if ((b->chunked && b->state != TRAILER) || (b->size != S3_SIZE_UNKNOWN && b->decoded != b->size)) return s3_fail(f, S3_INCOMPLETE_BODY);
    if (b->checksum_in_trailer && !b->has_checksum)
        return s3_fail_with(f, S3_MALFORMED_TRAILER, "The trailer lacks %s.", s3_algorithms[b->algorithm].header);
    if (b->signed_chunks && b->has_trailer && !b->trailer_signed) return s3_fail_with(f, S3_MALFORMED_TRAILER, "The trailer is not signed.");
    if (b->has_sha256) {
        dsdn_sha256_final(&b->sha, hash);
        if (!dsdn_equal32(hash, b->sha256)) return s3_fail(f, S3_CONTENT_SHA256_MISMATCH);
    }
    if (b->has_md5 && (!md5 || memcmp(md5, b->md5, 16) != 0))
        return s3_fail_with(f, S3_BAD_DIGEST, "The Content-MD5 you specified did not match what was received.");
    s3_hasher_final(&b->hasher, &b->checksum);
    if (b->has_checksum && !s3_checksum_equal(&b->checksum, &b->claimed))
        return s3_fail_with(f, S3_BAD_DIGEST, "The %s you specified did not match what was received.", s3_algorithms[b->algorithm].name);
    return S3_OK;
}

int s3_body_finish(struct s3_body *b, const uint8_t md5[16], struct s3_failure *failure)
{
    if (!b->failure.code && b->state == TRAILER) take_line(b); /* the last line need not end */
    if (!b->failure.code) check_end(b, md5, &b->failure);
    return report(b, failure);
}

int s3_body_whole(struct s3_body *b, uint8_t *bytes, size_t *len, struct s3_failure *failure)
{
    uint8_t md5[16] = {0};
    int rc = s3_body_decode(b, bytes, len, failure);
    if (rc) return rc;
    if (b->has_md5 && !EVP_Digest(bytes, *len, md5, NULL, EVP_md5(), NULL)) return s3_fail(failure, S3_INTERNAL_ERROR);
    return s3_body_finish(b, md5, failure);
}
