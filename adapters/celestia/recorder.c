#include "adapters/celestia/recorder.h"

#include "adapters/celestia/verify/keep.h"
#include "adapters/celestia/verify/proof_format.h"
#include "adapters/celestia/verify/step.h"

#include <inttypes.h>
#include <stdlib.h>

enum { STEP_HEIGHTS = 256, STEP_MS = 3600000 };

struct dsdn_recorder {
    struct dsdn_recorder_status status;
    uint8_t genesis[32];
    struct dsdn_light_trusted trusted; /* the newest step, */
    struct dsdn_buffer trusted_step;   /* and its bytes */
    struct dsdn_buffer proof, step;    /* of status.last, until it is written */
    struct dsdn_buffer kept, joined;   /* the steps for that proof, and both together */
    uint32_t kept_cnt;
};

static struct dsdn_view view_of(const struct dsdn_buffer *b)
{
    return (struct dsdn_view){b->bytes, b->len};
}

static int copy(struct dsdn_buffer *to, struct dsdn_view from, struct dsdn_error *error)
{
    to->len = 0;
    return from.len ? dsdn_buffer_add(to, from.bytes, from.len, error) : DSDN_OK;
}

int dsdn_recorder_new(const uint8_t genesis[32], struct dsdn_recorder **out, struct dsdn_error *error)
{
    *out = calloc(1, sizeof **out);
    if (!*out) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a recording");
    memcpy((*out)->genesis, genesis, 32);
    return DSDN_OK;
}

void dsdn_recorder_free(struct dsdn_recorder *r)
{
    if (!r) return;
    struct dsdn_buffer *const buffers[] = {&r->trusted_step, &r->proof, &r->step, &r->kept, &r->joined};
    for (size_t i = 0; i < sizeof buffers / sizeof buffers[0]; i++) dsdn_buffer_free(buffers[i]);
    free(r);
}

const struct dsdn_recorder_status *dsdn_recorder_status(const struct dsdn_recorder *r)
{
    return &r->status;
}

/* ---- steps ---- */

/* One that is not above the newest is left out. */
static int take_step(struct dsdn_recorder *r, struct dsdn_view step, struct dsdn_error *error)
{
    struct dsdn_header_link link;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!dsdn_step_link_read(step, &link))
        return dsdn_fail(error, DSDN_E_MALFORMED, "height %" PRIu64 ": a step cannot be parsed", r->status.last.height);
    if (link.height <= r->status.step) return DSDN_OK;
    enum dsdn_light_verdict verdict = r->status.step ? dsdn_step_upward(step, link.time_ms, NULL, &r->trusted, &why)
                                                     : dsdn_step_anchor(step, link.hash, NULL, NULL, &r->trusted, &why);
    if (verdict == DSDN_LIGHT_FORGED) return dsdn_fail(error, why.code, "%s", why.message);
    if (verdict != DSDN_LIGHT_VERIFIED)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the signed header of height %" PRIu64 " does not follow from that of height %" PRIu64 ": %.250s",
                         link.height, r->status.step, why.message);
    r->status.step = link.height;
    r->kept_cnt++;
    int rc = copy(&r->trusted_step, step, error);
    return rc ? rc : dsdn_buffer_add(&r->kept, step.bytes, step.len, error);
}

/* Those of the proof of status.last, and one that came beside it. */
static int take_steps(struct dsdn_recorder *r, struct dsdn_view proof, struct dsdn_view beside, struct dsdn_error *error)
{
    struct proof_parts parts;
    r->kept.len = r->kept_cnt = 0;
    int rc = proof_split(proof, &parts, error);
    for (struct dsdn_view rest = rc ? (struct dsdn_view){NULL, 0} : parts.steps; !rc && rest.len;) {
        const size_t len = rest.len < 4 || dsdn_load32(rest.bytes) > rest.len - 4 ? rest.len : 4 + (size_t)dsdn_load32(rest.bytes);
        rc = take_step(r, (struct dsdn_view){rest.bytes, len}, error);
        rest = (struct dsdn_view){rest.bytes + len, rest.len - len};
    }
    if (!rc && beside.len) rc = take_step(r, beside, error);
    if (rc || r->status.step != r->status.last.height) return rc;
    if (!dsdn_equal32(r->trusted.hash, r->status.last.hash))
        return dsdn_fail(error, DSDN_E_CHAIN, "height %" PRIu64 ": the header is not the one that was signed", r->status.step);
    r->status.proven = r->status.last;
    return DSDN_OK;
}

/* The next height's step will verify from the newest one, so the step between them is not needed. */
static bool can_skip(const struct dsdn_recorder *r, const struct dsdn_da_height *next)
{
    return r->status.step && next->step.len && r->status.last.height - r->status.step < STEP_HEIGHTS &&
           next->time_ms - dsdn_celestia_time_ms(r->trusted.time) <= STEP_MS && dsdn_steps_are_close(view_of(&r->trusted_step), next->step);
}

/* ---- heights ---- */

static int advance(struct dsdn_recorder *r, const struct dsdn_da_height *h, struct dsdn_error *error)
{
    struct dsdn_origin *last = &r->status.last;
    struct dsdn_header_link link;
    if (!dsdn_proof_link_read(h->proof, &link))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the proof of height %" PRIu64 " cannot be parsed", h->height);
    if (last->height && (h->height != last->height + 1 || !dsdn_equal32(link.previous, last->hash)))
        return dsdn_fail(error, DSDN_E_CHAIN, "height %" PRIu64 ": the header does not link to the archive's header of height %" PRIu64,
                         h->height, last->height);
    *last = (struct dsdn_origin){.height = h->height, .time_ms = h->time_ms};
    memcpy(last->hash, h->hash, 32);
    return DSDN_OK;
}

int dsdn_recorder_recall(struct dsdn_recorder *r, const struct dsdn_da_height *height, struct dsdn_error *error)
{
    int rc = advance(r, height, error);
    return rc ? rc : take_steps(r, height->proof, (struct dsdn_view){NULL, 0}, error);
}

int dsdn_recorder_end(struct dsdn_recorder *r, struct dsdn_archive_writer *to, struct dsdn_error *error)
{
    if (!r->proof.len) return DSDN_OK;
    int rc = take_steps(r, view_of(&r->proof), view_of(&r->step), error);
    if (!rc) rc = dsdn_proof_set_steps(view_of(&r->proof), view_of(&r->kept), r->kept_cnt, &r->joined, error);
    r->proof.len = 0;
    const struct dsdn_da_height without_blobs = {.height = r->status.last.height, .proof = view_of(&r->joined)};
    return rc ? rc : dsdn_height_keep(to, r->genesis, &without_blobs, NULL, error);
}

int dsdn_recorder_add(struct dsdn_recorder *r, struct dsdn_archive_writer *to, const struct dsdn_da_height *height, struct dsdn_error *error)
{
    if (can_skip(r, height)) r->step.len = 0;
    int rc = dsdn_recorder_end(r, to, error);
    if (!rc) rc = advance(r, height, error);
    if (!rc) rc = copy(&r->proof, height->proof, error);
    if (!rc) rc = copy(&r->step, height->step, error);
    return rc ? rc : dsdn_height_keep_certificates(to, r->genesis, height, NULL, error);
}
