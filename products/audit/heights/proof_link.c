/* proof_link.c: the headers in stored proofs, as a linker (proof_source.h). */
#include "adapters/celestia/verify/step.h"
#include "products/audit/heights/days.h"
#include "products/audit/heights/proof_source.h"

#include <inttypes.h>

static int lacks(uint64_t height, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the source has no proof of height %" PRIu64, height);
}

/* The stream starts at `low`, or at a signed height before it. */
static int open_stream(const struct proofs_place *p, uint64_t low, uint64_t high,
                       struct proof_stream **stream, struct dsdn_error *error)
{
    int rc = p->days      ? days_stream_open(p->days, p->options, NULL, stream, error)
             : p->archive ? archive_stream_open(p->archive, stream, error)
                          : store_stream_open(p->dir, low, high, stream, error);
    if (rc) return rc;
    if (!*stream || ((*stream)->last && high > (*stream)->last)) return lacks(high, error);
    if (p->days && low < p->genesis->event.da_start) return lacks(low, error);
    if (p->days) days_stream_skip(*stream, low);
    return p->archive ? (*stream)->ops->seek(*stream, low, error) : DSDN_OK;
}

static int read_header(struct proof_stream *stream, struct dsdn_origin *out, struct dsdn_error *error)
{
    struct stored_proof proof = {0};
    struct dsdn_header_link link;
    int rc = DSDN_OK;
    while (!rc && proof.height < out->height) rc = stream->ops->next(stream, &proof, error);
    if (rc && rc != DSDN_E_NOT_FOUND) return rc;
    if (rc || !dsdn_proof_link_read(proof.proof, &link) || link.height != out->height)
        return lacks(out->height, error);
    *out = header_make(link.height, link.time_ms, link.hash);
    return DSDN_OK;
}

int proof_source_link(void *place, const struct dsdn_origin *known, uint64_t height, struct dsdn_origin *out,
                      struct dsdn_error *error)
{
    const struct proofs_place *p = place;
    const uint64_t other = known ? known->height : height;
    const struct dsdn_origin start = {.height = other < height ? other : height};
    const uint64_t high = other > height ? other : height;
    struct proof_stream *stream = NULL;
    struct height_source *proofs = NULL;
    *out = (struct dsdn_origin){.height = height};
    int rc = open_stream(p, start.height, high, &stream, error);
    if (!rc && !known) rc = read_header(stream, out, error);
    if (rc || !known) return proof_stream_close(stream), rc;

    const struct proof_source_options options = {
        .options = p->options, .genesis = p->genesis, .pin.header = *known, .sought = out, .start = &start};
    rc = proof_source_open(&options, stream, &proofs, error);
    if (!rc && proofs) rc = proof_source_scan_to(proofs, high, error);
    height_source_close(proofs);
    return rc || !dsdn_zero32(out->hash) ? rc : lacks(height, error);
}
