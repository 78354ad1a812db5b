/* stream_download.c: reads a range of an entry one segment at a time, and fetches ahead. */
#include "products/storage/buckets/stream.h"

#include "products/storage/buckets/customer_key.h"
#include "products/storage/buckets/hole.h"
#include "products/storage/buckets/packs_peek.h"
#include "products/storage/buckets/private.h"
#include "products/storage/files/cipher.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    WINDOW_MIN = 4 << 20, /* bytes ahead; the window grows with what has been read */
    WINDOWS_MAX = 16 << 20, /* shared by the long downloads, or the first one takes all the memory for reading ahead */
    PREFETCH_EVERY = 1 << 20, /* bytes read between two looks at the spans that follow */
    PREFETCH_SPANS = 64,
};

struct bucket_download {
    struct space *space;
    struct bucket *bucket;
    const struct bucket_entry *entry;
    struct packs_hold hold;
    bool is_long;
    uint32_t extent;
    uint64_t offset;     /* of the next byte, in the plain text of the extent */
    uint64_t left, done; /* of the range */
    uint64_t prefetch_at;
    uint32_t span;
    uint64_t span_start; /* in the stored bytes of the extent */
    struct dsdn_file_cipher *cipher;
    uint32_t filled; /* of the buffer, by calls that ended with AGAIN */
    bool is_open;    /* the buffer has the text of the segment */
    uint8_t buffer[];
};

static uint64_t min64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Where the stored bytes end that are needed for the plain text up to `end`. */
static uint64_t stored_end(const struct bucket_extent *x, uint64_t end)
{
    end = min64(end, x->size);
    if (!x->enc) return end;
    uint64_t segments = (end + DSDN_FILE_TEXT - 1) / DSDN_FILE_TEXT;
    return min64(segments * DSDN_FILE_TEXT, x->size) + segments * DSDN_FILE_TAG;
}

int bucket_download_new(struct bucket *bucket, const struct bucket_entry *entry, uint64_t offset, uint64_t len,
                        struct bucket_download **download, struct dsdn_error *error)
{
    *download = NULL;
    if (bucket_entry_needs_key(entry))
        return dsdn_fail(error, DSDN_E_FORMAT, "it is encrypted with a customer's key (SSE-C); read it through the S3 gateway with that key");
    if (offset > entry->size || len > entry->size - offset)
        return dsdn_fail(error, DSDN_E_USAGE, "%" PRIu64 " bytes at offset %" PRIu64 " are not within an object of %" PRIu64, len, offset,
                         entry->size);
    uint64_t cap = 0;
    for (uint32_t i = 0; i < entry->extent_cnt && cap < DSDN_FILE_SEGMENT; i++) cap += min64(entry->extents[i].size, DSDN_FILE_TEXT) + DSDN_FILE_TAG;
    struct bucket_download *d = malloc(sizeof *d + (size_t)min64(cap, DSDN_FILE_SEGMENT));
    if (!d) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a download");
    *d = (struct bucket_download){.space = bucket->space, .bucket = bucket, .entry = entry, .offset = offset, .left = len};
    d->hold = (struct packs_hold){.bucket = bucket_id(bucket), .extents = entry->extents, .extent_cnt = entry->extent_cnt};
    packs_hold(bucket_packs(bucket), &d->hold);
    d->is_long = len > WINDOW_MIN;
    bucket->space->long_downloads += d->is_long;
    *download = d;
    return DSDN_OK;
}

void bucket_download_free(struct bucket_download *d)
{
    if (!d) return;
    d->space->long_downloads -= d->is_long;
    packs_unhold(&d->hold);
    dsdn_file_cipher_free(d->cipher);
    free(d);
}

/* Prefetches up to `window` bytes of the range from the spans behind the current one. */
static void prefetch(struct bucket_download *d, uint64_t window)
{
    const struct bucket_extent *x = &d->entry->extents[d->extent], *last = &d->entry->extents[d->entry->extent_cnt - 1];
    uint64_t end = d->offset + d->left, at = d->span_start + x->spans[d->span].len;
    for (uint32_t i = d->span + 1, cnt = 0; window && cnt < PREFETCH_SPANS; cnt++) {
        uint64_t stop = stored_end(x, end);
        if (i < x->span_cnt && at < stop) {
            struct bucket_span span = x->spans[i++];
            span.len = (uint32_t)min64(span.len, min64(window, stop - at));
            bucket_prefetch(d->bucket, span);
            at += span.len;
            window -= span.len;
            continue;
        }
        if (x == last || end <= x->size) return;
        end -= x++->size;
        at = i = 0;
    }
}

static uint64_t window_of(const struct bucket_download *d)
{
    uint64_t share = d->is_long ? WINDOWS_MAX / d->space->long_downloads : 0;
    return share < WINDOW_MIN ? WINDOW_MIN : min64(WINDOW_MIN + d->done, share);
}

static bool open_segment(struct bucket_download *d, const uint8_t *sealed, uint32_t len)
{
    const uint64_t n = d->offset / DSDN_FILE_TEXT;
    return dsdn_file_open_into(d->cipher, (uint32_t)(n >> 16), (uint32_t)(n & 0xffff), false, (struct dsdn_view){sealed, len}, d->buffer);
}

/* Reads `len` stored bytes of the extent, from `start`, into the buffer.  A segment that is in memory is decrypted on the way. */
static int fill(struct bucket_download *d, const struct bucket_extent *x, uint64_t start, uint32_t len, struct dsdn_error *error)
{
    uint64_t stop = stored_end(x, d->offset + d->left), window = window_of(d);
    while (d->filled < len) {
        uint64_t at = start + d->filled;
        while (d->span < x->span_cnt && at - d->span_start >= x->spans[d->span].len) d->span_start += x->spans[d->span++].len;
        if (d->span == x->span_cnt || x->spans[d->span].len > UINT32_MAX - x->spans[d->span].offset)
            return dsdn_fail(error, DSDN_E_MALFORMED, "the spans of an extent do not agree with its size");
        const struct bucket_span *whole = &x->spans[d->span];
        uint64_t rest = min64(d->span_start + whole->len, stop) - at;
        struct bucket_span span = {whole->pack, whole->offset + (uint32_t)(at - d->span_start), (uint32_t)min64(len - d->filled, rest)};
        uint32_t ahead = (uint32_t)min64(rest - span.len, window);
        const uint8_t *sealed = x->enc && span.len == len ? packs_peek(bucket_packs(d->bucket), bucket_id(d->bucket), span) : NULL;
        d->is_open = sealed && open_segment(d, sealed, len);
        int rc = bucket_read(d->bucket, span, ahead, d->is_open ? NULL : d->buffer + d->filled, error);
        if ((!rc || rc == DSDN_E_AGAIN) && d->done >= d->prefetch_at) {
            prefetch(d, window - ahead);
            d->prefetch_at = d->done + PREFETCH_EVERY;
        }
        if (rc) return rc;
        d->filled += span.len;
    }
    return DSDN_OK;
}

static int read_segment(struct bucket_download *d, const struct bucket_extent *x, struct dsdn_view *text, struct dsdn_error *error)
{
    static const uint8_t no_object[32];
    if (!d->cipher && !(d->cipher = dsdn_file_cipher_new(x->enc, x->key, no_object)))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "cannot set up cipher %u for a download", x->enc);
    uint64_t n = d->offset / DSDN_FILE_TEXT;
    uint32_t skip = (uint32_t)(d->offset % DSDN_FILE_TEXT), len = (uint32_t)min64(x->size - n * DSDN_FILE_TEXT, DSDN_FILE_TEXT);
    int rc = fill(d, x, n * DSDN_FILE_SEGMENT, len + DSDN_FILE_TAG, error);
    if (rc) return rc;
    /* After a failure the buffer holds zeros, so later calls fail too. */
    if (!d->is_open && !open_segment(d, d->buffer, len + DSDN_FILE_TAG))
        return dsdn_fail(error, DSDN_E_CHECKSUM, "segment %" PRIu64 " of the object is damaged (pack %016" PRIx64 ")", n, x->spans[d->span].pack);
    *text = (struct dsdn_view){d->buffer + skip, (size_t)min64(len - skip, d->left)};
    return DSDN_OK;
}

static int read_plain(struct bucket_download *d, const struct bucket_extent *x, struct dsdn_view *text, struct dsdn_error *error)
{
    uint32_t len = (uint32_t)min64(min64(x->size - d->offset, d->left), DSDN_FILE_SEGMENT);
    if (bucket_is_hole(x)) memset(d->buffer, 0, len);
    int rc = bucket_is_hole(x) ? DSDN_OK : fill(d, x, d->offset, len, error);
    if (!rc) *text = (struct dsdn_view){d->buffer, len};
    return rc;
}

int bucket_download_read(struct bucket_download *d, struct dsdn_view *bytes, struct dsdn_error *error)
{
    *bytes = (struct dsdn_view){d->buffer, 0};
    if (!d->left) return DSDN_OK;
    while (d->extent < d->entry->extent_cnt && d->offset >= d->entry->extents[d->extent].size) {
        d->offset -= d->entry->extents[d->extent++].size;
        d->span_start = d->span = 0;
        dsdn_file_cipher_free(d->cipher);
        d->cipher = NULL;
    }
    if (d->extent == d->entry->extent_cnt) return dsdn_fail(error, DSDN_E_MALFORMED, "the extents of an entry do not agree with its size");
    const struct bucket_extent *x = &d->entry->extents[d->extent];
    int rc = x->enc ? read_segment(d, x, bytes, error) : read_plain(d, x, bytes, error);
    if (rc) return rc;
    d->filled = 0;
    d->offset += bytes->len;
    d->done += bytes->len;
    d->left -= bytes->len;
    return DSDN_OK;
}
