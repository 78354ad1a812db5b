#include "adapters/days/keep/span_check.h"

#include "adapters/celestia/verify/step.h"

#include <assert.h>
#include <inttypes.h>

int span_check_begin(struct span_check *c, const uint8_t *ns, uint64_t first, uint64_t trusted_height,
                     const uint8_t trusted_hash[32], struct dsdn_error *error)
{
    struct dsdn_audit_options options = {.pin_height = trusted_height};
    assert(first && first <= trusted_height);
    memcpy(options.pin_hash, trusted_hash, 32);
    *c = (struct span_check){.ns = ns, .next = first};
    return dsdn_celestia_audit_new(&options, &c->audit, error);
}

int span_check_add(struct span_check *c, struct dsdn_view proof, struct dsdn_view step,
                   struct dsdn_error *error)
{
    struct dsdn_proof_check check = {.proof = proof, .step = step, .wants_blobs = true};
    const uint64_t height = c->next++;
    c->without_step = step.len ? 0 : c->without_step + 1;
    if (c->without_step >= PROOF_STORE_STEP_REACH)
        return dsdn_fail(error, DSDN_E_PROOF, "none of the %u heights up to %" PRIu64 " has a signed header",
                         c->without_step, height);
    dsdn_celestia_proofs_check(&check, 1, c->ns, NULL);
    int rc = dsdn_celestia_audit_take(c->audit, &check, error);
    if (!rc && (uint64_t)check.header.height != height)
        rc = dsdn_fail(error, DSDN_E_CHAIN, "height %" PRIu64 " has the proof of another height", height);
    if (!rc && !check.proved) {
        struct dsdn_height_blobs blobs = {.memory = NULL};
        rc = dsdn_celestia_proof_verify(proof, c->ns, check.hash, &blobs, error);
        dsdn_height_blobs_free(&blobs);
    }
    dsdn_proof_check_free(&check);
    return rc;
}

void span_check_end(struct span_check *c)
{
    dsdn_celestia_audit_free(c->audit);
    c->audit = NULL;
}

bool span_find_hash(struct proof_store *store, uint64_t height, uint8_t hash[32])
{
    struct dsdn_header_link link;
    const bool has_own = proof_store_link(store, height, &link);
    if (!has_own && !proof_store_link(store, height + 1, &link)) return false;
    memcpy(hash, has_own ? link.hash : link.previous, 32);
    return true;
}
