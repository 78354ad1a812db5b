/* stream_upload.c: hashes and encrypts the bytes of one extent, and appends them to packs. */
#include "products/storage/buckets/stream.h"

#include "log/array.h"
#include "products/storage/buckets/lock.h"
#include "products/storage/files/format/format.h"

#include <openssl/evp.h>
#include <sodium.h>
#include <stdlib.h>

enum {
    SMALL_MAX = 1 << 20,    /* up to here an upload is one append to the shared pack */
    APPEND_MIN = 256 << 10, /* of a large upload, except for its last */
};

/*     buffer   | appended | ready to append | text of an incomplete segment |
 *              0          drained           ready                           ready + text_len */
struct bucket_upload {
    struct bucket *bucket;
    struct packs_lane lane;
    struct packs_hold hold;
    bool large, finished;
    EVP_MD_CTX *md5;
    struct dsdn_file_cipher *cipher;
    uint64_t expected, segment;
    uint8_t *buffer;
    size_t cap, drained, ready;
    uint32_t text_len, span_cap;
    struct bucket_span *spans;
    struct bucket_extent extent;
    uint8_t digest[16];
    struct dsdn_error failure;
};

int bucket_upload_new(struct bucket *bucket, uint64_t expected, struct bucket_upload **upload, struct dsdn_error *error)
{
    static const uint8_t no_object[32];
    *upload = NULL;
    int rc = bucket_writable(bucket, expected < SMALL_MAX ? expected : SMALL_MAX, error);
    if (rc) return rc;
    struct bucket_upload *u = calloc(1, sizeof *u);
    if (!u) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an upload");
    u->bucket = bucket;
    u->hold = (struct packs_hold){.bucket = bucket_id(bucket), .extents = &u->extent, .extent_cnt = 1};
    packs_hold(bucket_packs(bucket), &u->hold);
    struct version_lock lock = {0};
    if (lock_apply_default(bucket, &lock)) bucket_upload_group(u, lock_group(&lock));
    u->expected = expected;
    u->large = expected > SMALL_MAX && expected != BUCKET_SIZE_UNKNOWN;
    u->extent.enc = bucket_settings(bucket)->enc;
    if (u->extent.enc) {
        randombytes_buf(u->extent.key, sizeof u->extent.key);
        u->cipher = dsdn_file_cipher_new(u->extent.enc, u->extent.key, no_object);
    }
    u->md5 = EVP_MD_CTX_new();
    if (!u->md5 || (u->extent.enc && !u->cipher))
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an upload");
    else if (EVP_DigestInit_ex(u->md5, EVP_md5(), NULL) != 1)
        rc = dsdn_fail(error, DSDN_E_IO, "OpenSSL does not provide MD5, which ETags need");
    if (rc)
        bucket_upload_free(u);
    else
        *upload = u;
    return rc;
}

void bucket_upload_free(struct bucket_upload *u)
{
    if (!u) return;
    packs_unhold(&u->hold);
    if (u->lane.pack) packs_release(bucket_packs(u->bucket), bucket_id(u->bucket), &u->lane);
    EVP_MD_CTX_free(u->md5);
    dsdn_file_cipher_free(u->cipher);
    sodium_memzero(u->extent.key, sizeof u->extent.key);
    free(u->buffer);
    free(u->spans);
    free(u);
}

void bucket_upload_group(struct bucket_upload *u, uint32_t group)
{
    u->lane.group = group;
}

static size_t with_tags(size_t len)
{
    return len + (len / DSDN_FILE_TEXT + 1) * DSDN_FILE_TAG;
}

static bool reserve(struct bucket_upload *u, size_t len)
{
    size_t need = u->ready + with_tags(u->text_len + len);
    if (need <= u->cap) return true;
    size_t cap = u->expected <= SMALL_MAX ? with_tags((size_t)u->expected) : 0;
    if (cap < need) cap = need + (need < APPEND_MIN ? need : APPEND_MIN);
    uint8_t *buffer = realloc(u->buffer, cap);
    if (!buffer) return false;
    u->buffer = buffer;
    u->cap = cap;
    return true;
}

static void seal_segment(struct bucket_upload *u, const uint8_t *text, uint32_t len)
{
    dsdn_file_seal(u->cipher, (uint32_t)(u->segment >> 16), (uint32_t)(u->segment & 0xffff), false, text, len, u->buffer + u->ready);
    u->segment++;
    u->ready += len + DSDN_FILE_TAG;
    u->text_len = 0;
}

void bucket_upload_feed(struct bucket_upload *u, struct dsdn_view piece)
{
    if (u->failure.code || !piece.len) return;
    if (piece.len > BUCKET_FEED_MAX || u->finished)
        dsdn_fail(&u->failure, DSDN_E_USAGE, "an upload takes at most %d bytes at a time, and none after its end", BUCKET_FEED_MAX);
    else if (!reserve(u, piece.len))
        dsdn_fail(&u->failure, DSDN_E_NO_MEMORY, "out of memory for an upload");
    for (size_t at = 0, len; !u->failure.code && at < piece.len; at += len) {
        const uint8_t *text = piece.bytes + at;
        len = piece.len - at < DSDN_FILE_TEXT - u->text_len ? piece.len - at : DSDN_FILE_TEXT - u->text_len;
        if (EVP_DigestUpdate(u->md5, text, len) != 1) dsdn_fail(&u->failure, DSDN_E_IO, "OpenSSL cannot compute MD5");
        u->extent.size += len;
        if (u->cipher && len == DSDN_FILE_TEXT) {
            seal_segment(u, text, DSDN_FILE_TEXT);
            continue;
        }
        memcpy(u->buffer + u->ready + u->text_len, text, len);
        if (!u->cipher)
            u->ready += len;
        else if ((u->text_len += (uint32_t)len) == DSDN_FILE_TEXT)
            seal_segment(u, u->buffer + u->ready, DSDN_FILE_TEXT);
    }
}

static int append_next(struct bucket_upload *u, struct dsdn_error *error)
{
    uint32_t cnt = u->extent.span_cnt;
    if (!ARRAY_ROOM(u->spans, cnt, u->span_cap)) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an upload");
    u->extent.spans = u->spans;
    struct bucket_span span, *last = cnt ? &u->spans[cnt - 1] : NULL;
    struct dsdn_view bytes = {u->buffer + u->drained, u->ready - u->drained};
    u->lane.shared = !u->large;
    int rc = packs_append(bucket_packs(u->bucket), bucket_id(u->bucket), &u->lane, bytes, u->large ? PACKS_SPLIT : PACKS_WHOLE,
                          &span, error);
    if (rc) return rc;
    u->drained += span.len;
    if (last && last->pack == span.pack && last->offset + last->len == span.offset)
        last->len += span.len;
    else
        u->spans[u->extent.span_cnt++] = span;
    return DSDN_OK;
}

int bucket_upload_drain(struct bucket_upload *u, struct dsdn_error *error)
{
    if (u->failure.code) {
        if (error) *error = u->failure;
        return u->failure.code;
    }
    u->large |= u->extent.size > SMALL_MAX;
    if (!u->ready || (!u->finished && (!u->large || u->ready < APPEND_MIN))) return DSDN_OK;
    int rc = bucket_writable(u->bucket, u->ready - u->drained, error);
    while (!rc && u->drained < u->ready) rc = append_next(u, error);
    if (rc) return rc;
    memmove(u->buffer, u->buffer + u->ready, u->text_len);
    u->drained = u->ready = 0;
    return DSDN_OK;
}

int bucket_upload_finish(struct bucket_upload *u, struct bucket_entry *entry, struct dsdn_error *error)
{
    if (!u->finished && !u->failure.code) {
        u->finished = true;
        if (u->text_len) seal_segment(u, u->buffer + u->ready, u->text_len);
        if (EVP_DigestFinal_ex(u->md5, u->digest, NULL) != 1) dsdn_fail(&u->failure, DSDN_E_IO, "OpenSSL cannot compute MD5");
    }
    int rc = bucket_upload_drain(u, error);
    if (rc) return rc;
    if (u->lane.pack) packs_release(bucket_packs(u->bucket), bucket_id(u->bucket), &u->lane);
    free(u->buffer);
    u->buffer = NULL;
    u->cap = 0;
    *entry = (struct bucket_entry){.kind = BUCKET_OBJECT, .size = u->extent.size, .extent_cnt = 1, .extents = &u->extent};
    memcpy(entry->md5, u->digest, sizeof entry->md5);
    return DSDN_OK;
}
