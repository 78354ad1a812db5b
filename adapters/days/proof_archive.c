#include "adapters/days/proof_archive.h"

#include "adapters/celestia/keep.h"
#include "adapters/celestia/proof_format.h"
#include "adapters/celestia/step.h"

#include <assert.h>
#include <inttypes.h>

enum { LATER_STEPS_MAX = DSDN_PROOF_STEPS_MAX * DSDN_STEP_MAX };

int proof_archive_open(struct proof_archive *a, const char *path, const uint8_t *genesis,
                       enum proof_access access, struct dsdn_error *error)
{
    proof_archive_close(a);
    int rc = dsdn_archive_open(&dsdn_io_system, path, access == PROOFS_CHECKED ? DSDN_ARCHIVE_CHECKED : 0,
                               &a->source, error);
    if (!rc && genesis && !dsdn_equal32(dsdn_archive_info(a->source)->genesis, genesis))
        rc = dsdn_fail(error, DSDN_E_WRONG_GENESIS, "the file belongs to another network");
    if (!rc && access != PROOFS_AT_RANDOM) rc = dsdn_archive_blobs_open(a->source, &a->blobs, error);
    if (rc) proof_archive_close(a);
    return rc;
}

void proof_archive_close(struct proof_archive *a)
{
    dsdn_archive_blobs_close(a->blobs);
    dsdn_source_close(a->source);
    dsdn_buffer_free(&a->joined);
    dsdn_buffer_free(&a->section);
    dsdn_buffer_free(&a->later_steps);
    dsdn_buffer_free(&a->proof);
    dsdn_buffer_free(&a->step);
    *a = (struct proof_archive){.source = NULL};
}

static int next_section(struct proof_archive *a, struct dsdn_buffer *buffer, struct dsdn_archive_blob *blob,
                        struct dsdn_error *error)
{
    const unsigned kinds = 1u << DSDN_ARCHIVE_PROOF;
    return a->blobs ? dsdn_archive_blobs_next(a->blobs, &a->cursor, kinds, buffer, blob, error)
                    : dsdn_archive_blob_next(a->source, &a->cursor, kinds, buffer, blob, error);
}

/* A proof that fills its section may go on in further ones with the same key. */
static int join_sections(struct proof_archive *a, struct dsdn_archive_blob blob, struct dsdn_error *error)
{
    const uint64_t height = blob.key;
    int rc = DSDN_OK;
    while (!rc && blob.len == DSDN_ARCHIVE_CONTENT_MAX) {
        const uint64_t end = a->cursor;
        rc = next_section(a, &a->section, &blob, error);
        if (rc == DSDN_E_AGAIN || (!rc && blob.key != height)) {
            a->cursor = end;
            return DSDN_OK;
        }
        if (!rc && blob.len > DSDN_HEIGHT_PROOF_MAX - a->joined.len)
            rc = dsdn_fail(error, DSDN_E_TOO_LARGE, "the proof of height %" PRIu64 " is too large", height);
        if (!rc) rc = dsdn_buffer_add(&a->joined, blob.bytes, blob.len, error);
    }
    return rc;
}

/* Steps rise, so those up to this height are the first ones. */
static int take_own_step(struct proof_archive *a, uint64_t height, struct dsdn_error *error)
{
    struct dsdn_buffer *steps = &a->later_steps;
    int rc = DSDN_OK;
    a->step.len = 0;
    while (!rc && steps->len) {
        struct dsdn_header_link link;
        const size_t len = steps->len < 4 ? SIZE_MAX : 4 + (size_t)dsdn_load32(steps->bytes);
        if (len > steps->len || steps->len > LATER_STEPS_MAX ||
            !dsdn_step_link_read((struct dsdn_view){steps->bytes, len}, &link))
            return dsdn_fail(error, DSDN_E_MALFORMED, "height %" PRIu64 ": the steps cannot be parsed",
                             height);
        if (link.height > height) break;
        if (link.height == height && !a->step.len) rc = dsdn_buffer_add(&a->step, steps->bytes, len, error);
        steps->len -= len;
        memmove(steps->bytes, steps->bytes + len, steps->len);
    }
    return rc;
}

int proof_archive_next(struct proof_archive *a, struct dsdn_error *error)
{
    struct dsdn_archive_blob blob;
    struct proof_parts parts;
    a->height = 0;
    int rc = next_section(a, &a->joined, &blob, error);
    if (rc == DSDN_E_AGAIN) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the file has no further proofs");
    if (!rc) rc = join_sections(a, blob, error);
    const struct dsdn_view joined = {a->joined.bytes, a->joined.len};
    if (!rc) rc = proof_split(joined, &parts, error);
    if (!rc && parts.steps.len)
        rc = dsdn_buffer_add(&a->later_steps, parts.steps.bytes, parts.steps.len, error);
    if (!rc) rc = take_own_step(a, blob.key, error);
    if (!rc) rc = dsdn_proof_set_steps(joined, (struct dsdn_view){NULL, 0}, 0, &a->proof, error);
    if (rc) return rc;
    a->height = blob.key;
    a->offset = blob.offset;
    return DSDN_OK;
}

int proof_archive_read_at(struct proof_archive *a, uint64_t offset, struct dsdn_error *error)
{
    a->cursor = offset;
    a->later_steps.len = 0;
    return proof_archive_next(a, error);
}

int proof_archive_seek(struct proof_archive *a, uint64_t height, struct dsdn_error *error)
{
    assert(a->blobs);
    a->height = a->later_steps.len = 0;
    return dsdn_archive_blobs_seek(a->blobs, DSDN_ARCHIVE_PROOF, height, &a->cursor, error);
}

int proof_archive_check(struct proof_archive *a, struct dsdn_error *error)
{
    dsdn_archive_blobs_close(a->blobs);
    a->blobs = NULL;
    return dsdn_archive_check(a->source, error);
}
