/* proof_audit.h: an audit of Celestia's proofs, one proof at a time. */
#ifndef DSDN_TESTS_SUPPORT_PROOF_AUDIT_H
#define DSDN_TESTS_SUPPORT_PROOF_AUDIT_H

#include "adapters/celestia/verify/proof.h"

static inline int audit_scan(struct dsdn_celestia_audit *a, struct dsdn_view proof, struct dsdn_error *error)
{
    struct dsdn_proof_check check = {.proof = proof};
    dsdn_celestia_proofs_check(&check, 1, NULL, NULL);
    int rc = dsdn_celestia_audit_take(a, &check, error);
    dsdn_proof_check_free(&check);
    return rc;
}

/* Verifies a proof against the header that was scanned for its height.  UNVERIFIED if that is not trusted. */
static inline int audit_height(const struct dsdn_celestia_audit *a, struct dsdn_view proof, const uint8_t *name,
                               struct dsdn_height_blobs *out, struct dsdn_error *error)
{
    struct dsdn_audit_result result;
    uint64_t height = dsdn_celestia_proof_height(proof);
    const uint8_t *hash = dsdn_celestia_audit_hash(a, height);
    *out = (struct dsdn_height_blobs){.memory = NULL};
    dsdn_celestia_audit_result(a, &result);
    if (!hash || height >= result.trusted_end) return dsdn_fail(error, DSDN_E_UNVERIFIED, "the header is not trusted");
    return dsdn_celestia_proof_verify(proof, name, hash, out, error);
}

#endif
