#include "adapters/days/read/proof_sections.h"

#include "adapters/celestia/verify/keep.h"

#include <assert.h>
#include <inttypes.h>

enum dsdn_archive_kind proof_sections_kind(struct dsdn_source *archive)
{
    const unsigned kinds = 1u << DSDN_ARCHIVE_PROOF | 1u << DSDN_ARCHIVE_KEPT_PROOF;
    struct dsdn_buffer buffer = {0};
    struct dsdn_archive_blob first;
    uint64_t cursor = 0;
    const int rc = dsdn_archive_blob_next(archive, &cursor, kinds, &buffer, &first, NULL);
    dsdn_buffer_free(&buffer);
    return !rc && first.kind == DSDN_ARCHIVE_KEPT_PROOF ? DSDN_ARCHIVE_KEPT_PROOF : DSDN_ARCHIVE_PROOF;
}

int proof_sections_open(struct proof_sections *s, struct dsdn_source *archive, bool in_order,
                        struct dsdn_error *error)
{
    *s = (struct proof_sections){.source = archive, .kind = proof_sections_kind(archive)};
    return in_order ? dsdn_archive_blobs_open(archive, &s->blobs, error) : DSDN_OK;
}

void proof_sections_open_scan(struct proof_sections *s, struct dsdn_archive_scan *scan)
{
    *s = (struct proof_sections){.scan = scan, .kind = DSDN_ARCHIVE_PROOF};
}

void proof_sections_close(struct proof_sections *s)
{
    dsdn_archive_blobs_close(s->blobs);
    dsdn_buffer_free(&s->section);
    dsdn_buffer_free(&s->whole);
    *s = (struct proof_sections){.source = NULL};
}

static int next_scanned(struct proof_sections *s, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (s->pending = false; !rc && !s->pending; s->pending = !rc && s->blob.kind == s->kind)
        rc = dsdn_archive_scan_next(s->scan, &s->blob, error);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

/* After the last section nothing is pending. */
static int next_section(struct proof_sections *s, struct dsdn_error *error)
{
    if (s->scan) return next_scanned(s, error);
    const unsigned kinds = 1u << s->kind;
    const int rc = s->blobs
                       ? dsdn_archive_blobs_next(s->blobs, &s->cursor, kinds, &s->section, &s->blob, error)
                       : dsdn_archive_blob_next(s->source, &s->cursor, kinds, &s->section, &s->blob, error);
    s->pending = !rc;
    return rc == DSDN_E_AGAIN ? DSDN_OK : rc;
}

static int split_kept(struct proof_entry *e, struct dsdn_error *error)
{
    const struct dsdn_view whole = e->proof;
    if (whole.len < 4 || dsdn_load32(whole.bytes) > whole.len - 4)
        return dsdn_fail(error, DSDN_E_MALFORMED,
                         "the section for height %" PRIu64 " is shorter than its step", e->height);
    e->step = (struct dsdn_view){whole.bytes + 4, dsdn_load32(whole.bytes)};
    e->proof = (struct dsdn_view){e->step.bytes + e->step.len, whole.len - 4 - e->step.len};
    return DSDN_OK;
}

int proof_sections_peek(struct proof_sections *s, uint64_t *height, struct dsdn_error *error)
{
    const int rc = s->pending ? DSDN_OK : next_section(s, error);
    if (rc) return rc;
    *height = s->blob.key;
    return s->pending ? DSDN_OK : dsdn_fail(error, DSDN_E_NOT_FOUND, "no more proofs");
}

/* Makes the pending section the beginning of `whole`. */
static int keep_section(struct proof_sections *s, struct dsdn_error *error)
{
    const struct dsdn_buffer spare = s->whole;
    if (s->scan) {
        s->whole.len = 0;
        return dsdn_buffer_add(&s->whole, s->blob.bytes, s->blob.len, error);
    }
    s->whole = s->section;
    s->section = spare;
    return DSDN_OK;
}

int proof_sections_next(struct proof_sections *s, struct proof_entry *out, struct dsdn_error *error)
{
    uint64_t height;
    int rc = proof_sections_peek(s, &height, error);
    if (rc) return rc;
    *out = (struct proof_entry){
        .height = height, .offset = s->blob.offset, .proof = {s->blob.bytes, s->blob.len}};
    if (s->scan && !s->looks_ahead && s->blob.len < DSDN_ARCHIVE_CONTENT_MAX) {
        s->pending = false;
        return DSDN_OK;
    }
    rc = keep_section(s, error);
    while (!rc && !(rc = next_section(s, error)) && s->pending && s->blob.key == out->height) {
        if (s->blob.len > DSDN_HEIGHT_PROOF_MAX - s->whole.len)
            return dsdn_fail(error, DSDN_E_TOO_LARGE,
                             "the proof of height %" PRIu64 " has more than %u bytes", out->height,
                             DSDN_HEIGHT_PROOF_MAX);
        rc = dsdn_buffer_add(&s->whole, s->blob.bytes, s->blob.len, error);
    }
    out->proof = (struct dsdn_view){s->whole.bytes, s->whole.len};
    return rc || s->kind == DSDN_ARCHIVE_PROOF ? rc : split_kept(out, error);
}

void proof_sections_go_to(struct proof_sections *s, uint64_t offset)
{
    if (s->pending && s->blob.offset == offset) return;
    s->cursor = offset;
    s->pending = false;
}

int proof_sections_seek(struct proof_sections *s, uint64_t height, struct dsdn_error *error)
{
    assert(s->blobs);
    s->pending = false;
    return dsdn_archive_blobs_seek(s->blobs, s->kind, height, &s->cursor, error);
}
