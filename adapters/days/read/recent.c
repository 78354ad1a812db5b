#include "adapters/days/read/recent.h"

#include "adapters/celestia/verify/keep.h"
#include "adapters/celestia/verify/step.h"

#include <inttypes.h>

enum { PAGE_MAX = RECENT_PAGE_BYTES + RECENT_FIXED + DSDN_STEP_MAX + DSDN_HEIGHT_PROOF_MAX };

static struct dsdn_view last_step(const struct recent *r)
{
    return (struct dsdn_view){r->step.bytes, r->step.len};
}

bool recent_open(struct recent *r, struct mirror *m, uint64_t above)
{
    struct dsdn_header_link link;
    r->last = r->step.len = 0;
    r->has_answered = mirror_read_optional(m->name, RECENT_STEP, &m->patience, &r->step) &&
                      dsdn_step_link_read(last_step(r), &link) && link.height <= INT64_MAX;
    if (!r->has_answered || link.height <= above) return false;
    r->mirror = m;
    r->last = link.height;
    return true;
}

void recent_close(struct recent *r)
{
    dsdn_buffer_free(&r->step);
    dsdn_buffer_free(&r->page);
}

static int load_page(struct recent *r, uint64_t height, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    char name[32];
    (void)snprintf(name, sizeof name, RECENT_PROOFS "%" PRIu64, height);
    r->page.len = r->at = 0;
    r->first = r->height = height;
    int rc = mirror_read(r->mirror, name, PAGE_MAX, &r->page, &why);
    if (!rc) return DSDN_OK;
    r->page.len = 0;
    return dsdn_fail(error, rc == DSDN_E_NOT_FOUND ? DSDN_E_INCOMPLETE : rc,
                     "the proof of height %" PRIu64 ", from %.120s: %.220s", height, r->mirror->name,
                     why.message);
}

/* False: the page ends before the entry does. */
static bool take_entry(struct recent *r, struct dsdn_view *step, struct dsdn_view *proof)
{
    const size_t left = r->page.len - r->at;
    if (left < RECENT_FIXED) return false;
    const uint8_t *entry = r->page.bytes + r->at;
    const uint32_t step_len = dsdn_load32(entry), proof_len = dsdn_load32(entry + 4);
    if ((uint64_t)step_len + proof_len > left - RECENT_FIXED) return false;
    *step = (struct dsdn_view){entry + RECENT_FIXED, step_len};
    *proof = (struct dsdn_view){step->bytes + step_len, proof_len};
    r->at += RECENT_FIXED + step->len + proof->len;
    r->height++;
    return true;
}

static bool find_in_page(struct recent *r, uint64_t height)
{
    struct dsdn_view step, proof;
    if (height < r->height) {
        r->height = r->first;
        r->at = 0;
    }
    while (r->height < height)
        if (!take_entry(r, &step, &proof)) return false;
    return r->height == height && r->at < r->page.len;
}

int recent_read(struct recent *r, uint64_t height, struct dsdn_view *proof, struct dsdn_view *step,
                struct dsdn_error *error)
{
    int rc = find_in_page(r, height) ? DSDN_OK : load_page(r, height, error);
    if (rc) return rc;
    if (!take_entry(r, step, proof))
        return dsdn_fail(error, DSDN_E_TRUNCATED, "the proof of height %" PRIu64 ", from %.120s, is cut off",
                         height, r->mirror->name);
    if (height == r->last) *step = last_step(r);
    return DSDN_OK;
}
