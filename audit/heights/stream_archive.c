/* stream_archive.c: the proofs of an archive.  One that does not fit a section is cut into consecutive sections with the same key. */
#include "audit/heights/proof_source.h"

#include "adapters/celestia/keep.h"
#include "log/archive.h"

#include <stdlib.h>

enum { PLACE_EVERY = 256 }; /* heights */

struct place_in_file {
    uint64_t height, cursor;
};

struct archive_stream {
    struct proof_stream base;
    struct dsdn_archive_blobs *blobs;
    enum dsdn_archive_kind kind;
    struct dsdn_buffer places; /* struct place_in_file, with rising heights */
    uint64_t from;             /* lower heights are skipped, until another one has been given */
    uint64_t cursor;
    bool pending; /* `blob` has been read and not given */
    struct dsdn_archive_blob blob;
    struct dsdn_buffer section, whole;
};

static int remember_place(struct archive_stream *s, struct place_in_file place, struct dsdn_error *error)
{
    uint64_t newest = s->places.len ? dsdn_load64(s->places.bytes + s->places.len - sizeof place) : 0;
    if (place.height < newest || place.height - newest < PLACE_EVERY) return DSDN_OK;
    return dsdn_buffer_add(&s->places, (const uint8_t *)&place, sizeof place, error);
}

/* Behind the last section nothing is pending. */
static int next_section(struct archive_stream *s, struct dsdn_error *error)
{
    int rc = dsdn_archive_blobs_next(s->blobs, &s->cursor, 1u << s->kind, &s->section, &s->blob, error);
    s->pending = !rc;
    return rc == DSDN_E_AGAIN ? DSDN_OK : rc;
}

static int split_kept(struct stored_proof *p, struct dsdn_error *error)
{
    const struct dsdn_view whole = p->proof;
    if (whole.len < 4 || dsdn_load32(whole.bytes) > whole.len - 4)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the section for height %llu is shorter than its step", (unsigned long long)p->height);
    p->step = (struct dsdn_view){whole.bytes + 4, dsdn_load32(whole.bytes)};
    p->proof = (struct dsdn_view){p->step.bytes + p->step.len, whole.len - 4 - p->step.len};
    return DSDN_OK;
}

static int next_proof(struct archive_stream *s, struct stored_proof *out, struct dsdn_error *error)
{
    int rc = s->pending ? DSDN_OK : next_section(s, error);
    if (rc) return rc;
    if (!s->pending) return dsdn_fail(error, DSDN_E_NOT_FOUND, "no more proofs");
    const struct dsdn_buffer spare = s->whole;
    const uint64_t height = s->blob.key;
    s->whole = s->section;
    s->section = spare;
    rc = remember_place(s, (struct place_in_file){height, s->blob.offset}, error);
    while (!rc && !(rc = next_section(s, error)) && s->pending && s->blob.key == height) {
        if (s->blob.len > DSDN_HEIGHT_PROOF_MAX - s->whole.len)
            return dsdn_fail(error, DSDN_E_TOO_LARGE, "the proof of height %llu has more than %u bytes", (unsigned long long)height,
                             DSDN_HEIGHT_PROOF_MAX);
        rc = dsdn_buffer_add(&s->whole, s->blob.bytes, s->blob.len, error);
    }
    *out = (struct stored_proof){.height = height, .proof = {s->whole.bytes, s->whole.len}};
    return rc || s->kind == DSDN_ARCHIVE_PROOF ? rc : split_kept(out, error);
}

static int archive_next(struct proof_stream *stream, struct stored_proof *out, struct dsdn_error *error)
{
    struct archive_stream *s = (struct archive_stream *)stream;
    int rc = next_proof(s, out, error);
    while (!rc && out->height < s->from) rc = next_proof(s, out, error);
    s->from = 0;
    return rc;
}

static int archive_seek(struct proof_stream *stream, uint64_t height, struct dsdn_error *error)
{
    struct archive_stream *s = (struct archive_stream *)stream;
    const struct place_in_file *places = (const void *)s->places.bytes;
    size_t low = 0;
    for (size_t high = s->places.len / sizeof *places; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (places[middle].height <= height)
            low = middle + 1;
        else
            high = middle;
    }
    s->cursor = low ? places[low - 1].cursor : 0;
    s->pending = false;
    s->from = height;
    return s->places.len ? DSDN_OK : dsdn_archive_blobs_seek(s->blobs, s->kind, height, &s->cursor, error);
}

static void archive_close(struct proof_stream *stream)
{
    struct archive_stream *s = (struct archive_stream *)stream;
    dsdn_archive_blobs_close(s->blobs);
    dsdn_buffer_free(&s->places);
    dsdn_buffer_free(&s->section);
    dsdn_buffer_free(&s->whole);
    free(s);
}

bool archive_has_kept_proofs(struct dsdn_source *archive)
{
    struct dsdn_buffer buffer = {0};
    struct dsdn_archive_blob first;
    uint64_t cursor = 0;
    int rc = dsdn_archive_blob_next(archive, &cursor, 1u << DSDN_ARCHIVE_PROOF | 1u << DSDN_ARCHIVE_KEPT_PROOF, &buffer, &first, NULL);
    dsdn_buffer_free(&buffer);
    return !rc && first.kind == DSDN_ARCHIVE_KEPT_PROOF;
}

int archive_keep_proof(struct dsdn_archive_writer *to, const struct stored_proof *p, struct dsdn_error *error)
{
    struct dsdn_buffer whole = {0};
    uint8_t step_len[4];
    dsdn_store32(step_len, (uint32_t)p->step.len);
    int rc = dsdn_buffer_add(&whole, step_len, sizeof step_len, error);
    if (!rc && p->step.len) rc = dsdn_buffer_add(&whole, p->step.bytes, p->step.len, error);
    if (!rc) rc = dsdn_buffer_add(&whole, p->proof.bytes, p->proof.len, error);
    for (size_t at = 0; !rc && at < whole.len; at += DSDN_ARCHIVE_CONTENT_MAX) {
        size_t len = whole.len - at < DSDN_ARCHIVE_CONTENT_MAX ? whole.len - at : DSDN_ARCHIVE_CONTENT_MAX;
        rc = dsdn_archive_append_blob(to, DSDN_ARCHIVE_KEPT_PROOF, p->height, whole.bytes + at, len, error);
    }
    dsdn_buffer_free(&whole);
    return rc;
}

int archive_stream_open(struct dsdn_source *archive, struct proof_stream **out, struct dsdn_error *error)
{
    static const struct proof_stream_ops ops = {.next = archive_next, .seek = archive_seek, .close = archive_close};
    struct archive_stream *s = calloc(1, sizeof *s);
    *out = NULL;
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for reading proofs");
    s->base.ops = &ops;
    s->kind = archive_has_kept_proofs(archive) ? DSDN_ARCHIVE_KEPT_PROOF : DSDN_ARCHIVE_PROOF;
    int rc = dsdn_archive_blobs_open(archive, &s->blobs, error);
    if (rc) {
        archive_close(&s->base);
        return rc;
    }
    s->base.last = dsdn_archive_blobs_last_key(s->blobs, s->kind);
    *out = &s->base;
    return DSDN_OK;
}
