#include "adapters/days/proof_archive.h"

#include "adapters/celestia/verify/keep.h"
#include "adapters/celestia/verify/proof_format.h"
#include "adapters/celestia/verify/step.h"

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
    if (!rc) rc = proof_sections_open(&a->sections, a->source, access != PROOFS_AT_RANDOM, error);
    if (rc) proof_archive_close(a);
    return rc;
}

void proof_archive_close(struct proof_archive *a)
{
    proof_sections_close(&a->sections);
    dsdn_source_close(a->source);
    dsdn_buffer_free(&a->later_steps);
    dsdn_buffer_free(&a->proof);
    dsdn_buffer_free(&a->step);
    *a = (struct proof_archive){.source = NULL};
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
    struct proof_entry e;
    struct proof_parts parts;
    a->height = 0;
    int rc = proof_sections_next(&a->sections, &e, error);
    if (!rc) rc = proof_split(e.proof, &parts, error);
    if (!rc && parts.steps.len)
        rc = dsdn_buffer_add(&a->later_steps, parts.steps.bytes, parts.steps.len, error);
    if (!rc) rc = take_own_step(a, e.height, error);
    if (!rc && e.step.len && !a->step.len) rc = dsdn_buffer_add(&a->step, e.step.bytes, e.step.len, error);
    if (!rc) rc = dsdn_proof_set_steps(e.proof, (struct dsdn_view){NULL, 0}, 0, &a->proof, error);
    if (rc) return rc;
    a->height = e.height;
    a->offset = e.offset;
    a->stored_len = e.proof.len + e.step.len;
    return DSDN_OK;
}

int proof_archive_read_at(struct proof_archive *a, uint64_t offset, struct dsdn_error *error)
{
    proof_sections_go_to(&a->sections, offset);
    a->later_steps.len = 0;
    return proof_archive_next(a, error);
}

int proof_archive_seek(struct proof_archive *a, uint64_t height, struct dsdn_error *error)
{
    a->height = a->later_steps.len = 0;
    return proof_sections_seek(&a->sections, height, error);
}

int proof_archive_check(struct proof_archive *a, struct dsdn_error *error)
{
    proof_sections_close(&a->sections);
    return dsdn_archive_check(a->source, error);
}
