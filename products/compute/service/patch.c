#include "products/compute/service/patch.h"

#include "products/compute/guest/streams.h"

#include <openssl/evp.h>
#include <stdlib.h>

enum { MD5_LEN = 16, PARTS_USUAL = 2048, PART_GROWTH = 4 };

/* What an extent points to.  An upload of this size is one span. */
struct part {
    struct bucket_span span;
    uint8_t md5[MD5_LEN];
};

struct file_patch {
    struct bucket *bucket;
    struct bucket_entry *old;
    bool shares; /* `old` has parts of the same size */
    uint64_t size, part_size;
    uint64_t at;     /* bytes that are stored or in the buffer */
    uint8_t *buffer; /* the current part */
    struct bucket_download *download;
    struct bucket_upload *upload;
    struct packs_hold held, held_old; /* held.extent_cnt counts the finished parts */
    struct bucket_extent *extents;
    struct part *parts;
};

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Each change writes the list of parts again, so a large file gets larger ones. */
static uint64_t part_size_for(uint64_t size)
{
    uint64_t part = DSDN_GUEST_BLOCK;
    while (part < BUCKET_FEED_MAX && size > part * PARTS_USUAL) part *= PART_GROWTH;
    return part;
}

static bool has_parts_of(const struct bucket_entry *e, uint64_t part_size)
{
    for (uint32_t i = 0; i < e->extent_cnt; i++)
        if (e->extents[i].note.len != MD5_LEN || (i + 1 < e->extent_cnt && e->extents[i].size != part_size))
            return false;
    return true;
}

struct file_patch *file_patch_new(struct bucket *bucket, struct bucket_entry *old, uint64_t size)
{
    uint64_t part_size = part_size_for(size), cnt = size / part_size + 1;
    struct file_patch *p =
        calloc(1, sizeof *p + cnt * (sizeof *p->extents + sizeof *p->parts) + least(size, part_size));
    if (!p) {
        free(old);
        return NULL;
    }
    *p = (struct file_patch){.bucket = bucket,
                             .old = old,
                             .shares = old && has_parts_of(old, part_size),
                             .size = size,
                             .part_size = part_size};
    p->extents = (struct bucket_extent *)(p + 1);
    p->parts = (struct part *)(p->extents + cnt);
    p->buffer = (uint8_t *)(p->parts + cnt);
    p->held = p->held_old = (struct packs_hold){.bucket = bucket_id(bucket), .extents = p->extents};
    if (old) {
        p->held_old.extents = old->extents;
        p->held_old.extent_cnt = old->extent_cnt;
    }
    packs_hold(bucket_packs(bucket), &p->held);
    packs_hold(bucket_packs(bucket), &p->held_old);
    return p;
}

void file_patch_free(struct file_patch *p)
{
    if (!p) return;
    bucket_download_free(p->download);
    bucket_upload_free(p->upload);
    packs_unhold(&p->held);
    packs_unhold(&p->held_old);
    free(p->old);
    free(p);
}

static void add_part(struct file_patch *p, struct bucket_extent extent)
{
    extent.part = (uint16_t)(p->size > p->part_size ? p->held.extent_cnt + 1 : 0);
    p->extents[p->held.extent_cnt++] = extent;
}

static int store_part(struct file_patch *p, size_t len, struct dsdn_error *error)
{
    struct bucket_entry stored;
    if (!p->upload) {
        int rc = bucket_upload_new(p->bucket, len, &p->upload, error);
        if (rc) return rc;
        bucket_upload_feed(p->upload, (struct dsdn_view){p->buffer, len});
    }
    int rc = bucket_upload_finish(p->upload, &stored, error);
    if (rc) return rc;
    struct part *part = &p->parts[p->held.extent_cnt];
    struct bucket_extent extent = stored.extents[0];
    part->span = extent.spans[0];
    memcpy(part->md5, stored.md5, MD5_LEN);
    extent.spans = &part->span;
    extent.note = (struct dsdn_view){part->md5, MD5_LEN};
    add_part(p, extent);
    bucket_upload_free(p->upload);
    p->upload = NULL;
    return DSDN_OK;
}

/* Adds some unchanged bytes to the buffer. */
static int copy_old(struct file_patch *p, uint64_t end, struct dsdn_error *error)
{
    uint8_t *to = p->buffer + p->at % p->part_size;
    struct dsdn_view bytes;
    if (!p->old || p->at >= p->old->size) {
        memset(to, 0, end - p->at);
        p->at = end;
        return DSDN_OK;
    }
    end = least(end, p->old->size);
    int rc = p->download ? DSDN_OK
                         : bucket_download_new(p->bucket, p->old, p->at, end - p->at, &p->download, error);
    if (rc || (rc = bucket_download_read(p->download, &bytes, error))) return rc;
    memcpy(to, bytes.bytes, bytes.len);
    p->at += bytes.len;
    if (p->at < end) return DSDN_OK;
    bucket_download_free(p->download);
    p->download = NULL;
    return DSDN_OK;
}

/* Keeps the old bytes up to `offset`, and stores each part that is complete. */
static int advance(struct file_patch *p, uint64_t offset, bool *busy, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (bool stored = false; !rc;) {
        uint32_t index = p->held.extent_cnt;
        uint64_t begin = index * p->part_size, end = least(begin + p->part_size, p->size);
        if (begin >= p->size || (p->at == offset && p->at < end)) break;
        if (p->at == end) {
            *busy = stored;
            rc = stored ? dsdn_fail(error, DSDN_E_AGAIN, "a file is being written")
                        : store_part(p, end - begin, error);
            stored = true;
        } else if (p->at == begin && end <= offset && p->shares && index < p->old->extent_cnt &&
                   p->old->extents[index].size == end - begin) {
            add_part(p, p->old->extents[index]);
            p->at = end;
        } else {
            rc = copy_old(p, least(end, offset), error);
        }
    }
    return rc;
}

int file_patch_write(struct file_patch *p, uint32_t index, struct dsdn_view block, bool *busy,
                     struct dsdn_error *error)
{
    uint64_t offset = (uint64_t)index * DSDN_GUEST_BLOCK;
    if (offset < p->at || offset >= p->size || block.len != least(DSDN_GUEST_BLOCK, p->size - offset))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the guest sent a block that does not fit its file");
    int rc = advance(p, offset, busy, error);
    if (rc) return rc;
    memcpy(p->buffer + offset % p->part_size, block.bytes, block.len);
    p->at += block.len;
    return DSDN_OK;
}

int file_patch_finish(struct file_patch *p, struct bucket_entry *entry, bool *busy, struct dsdn_error *error)
{
    int rc = advance(p, p->size, busy, error);
    if (rc) return rc;
    uint32_t cnt = p->held.extent_cnt;
    *entry = (struct bucket_entry){
        .kind = BUCKET_OBJECT, .size = p->size, .extents = p->extents, .extent_cnt = cnt};
    if (cnt == 1) {
        memcpy(entry->md5, p->extents[0].note.bytes, MD5_LEN);
        return DSDN_OK;
    }
    entry->parts = (uint16_t)cnt;
    for (uint32_t i = 0; i < cnt; i++)
        memcpy(p->buffer + (size_t)i * MD5_LEN, p->extents[i].note.bytes, MD5_LEN);
    return EVP_Digest(p->buffer, (size_t)cnt * MD5_LEN, entry->md5, NULL, EVP_md5(), NULL) == 1
               ? DSDN_OK
               : dsdn_fail(error, DSDN_E_IO, "OpenSSL cannot compute MD5");
}
