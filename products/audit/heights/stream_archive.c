/* stream_archive.c: the proofs of an archive (adapters/days/read/proof_sections.h) as a stream. */
#include "products/audit/heights/proof_source.h"

#include "adapters/days/read/proof_sections.h"
#include "products/audit/list.h"

#include <stdlib.h>

enum { PLACE_EVERY = 256 }; /* heights */

struct place_in_file {
    uint64_t height, cursor;
};

struct archive_stream {
    struct proof_stream base;
    struct proof_sections sections;
    struct dsdn_buffer places; /* struct place_in_file, with rising heights */
    uint64_t from;             /* lower heights are skipped, until another one has been given */
};

static int remember_place(struct archive_stream *s, struct place_in_file place, struct dsdn_error *error)
{
    uint64_t newest = s->places.len ? dsdn_load64(s->places.bytes + s->places.len - sizeof place) : 0;
    if (place.height < newest || place.height - newest < PLACE_EVERY) return DSDN_OK;
    return dsdn_buffer_add(&s->places, (const uint8_t *)&place, sizeof place, error);
}

static int archive_next(struct proof_stream *stream, struct stored_proof *out, struct dsdn_error *error)
{
    struct archive_stream *s = (struct archive_stream *)stream;
    struct proof_entry e;
    int rc;
    do {
        rc = proof_sections_next(&s->sections, &e, error);
        if (!rc) rc = remember_place(s, (struct place_in_file){e.height, e.offset}, error);
    } while (!rc && e.height < s->from);
    if (!rc) *out = (struct stored_proof){.height = e.height, .proof = e.proof, .step = e.step};
    s->from = 0;
    return rc;
}

static int archive_seek(struct proof_stream *stream, uint64_t height, struct dsdn_error *error)
{
    struct archive_stream *s = (struct archive_stream *)stream;
    const struct place_in_file *places = (const void *)s->places.bytes;
    const size_t low = LIST_PLACE(places, s->places.len / sizeof *places, height, height + 1);
    proof_sections_go_to(&s->sections, low ? places[low - 1].cursor : 0);
    s->from = height;
    return s->places.len ? DSDN_OK : proof_sections_seek(&s->sections, height, error);
}

static void archive_close(struct proof_stream *stream)
{
    struct archive_stream *s = (struct archive_stream *)stream;
    proof_sections_close(&s->sections);
    dsdn_buffer_free(&s->places);
    free(s);
}

bool archive_has_kept_proofs(struct dsdn_source *archive)
{
    return proof_sections_kind(archive) == DSDN_ARCHIVE_KEPT_PROOF;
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
    int rc = proof_sections_open(&s->sections, archive, true, error);
    if (rc) {
        archive_close(&s->base);
        return rc;
    }
    s->base.last = dsdn_archive_blobs_last_key(s->sections.blobs, s->sections.kind);
    *out = &s->base;
    return DSDN_OK;
}
