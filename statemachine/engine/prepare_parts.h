/* prepare_parts.h: the steps of prepare.c that batch_group.c takes for many batches at once. */
#ifndef DSDN_STATEMACHINE_ENGINE_PREPARE_PARTS_H
#define DSDN_STATEMACHINE_ENGINE_PREPARE_PARTS_H

#include "log/hash.h"
#include "statemachine/prepare.h"

/* dsdn_prepare for a batch that is in p->batch already.  `key` is made from the seed. */
int dsdn_prepare_body(struct dsdn_prepared *p, const struct dsdn_catalogue *catalogue, const struct dsdn_hash_key *key,
                      struct dsdn_error *error);

/* Decodes a prepared batch for other rules of its ledger, unless it has them.  Hashes, and the checks of batch and bundles, stay. */
int dsdn_prepare_again(struct dsdn_prepared *p, const struct dsdn_catalogue *catalogue, uint64_t seed, struct dsdn_error *error);

/* dsdn_body_hash as a job, and the error for a body with another hash. */
struct dsdn_sha256_job dsdn_prepare_body_job(const struct dsdn_batch *batch, uint8_t out[32]);
int dsdn_prepare_bad_body(const struct dsdn_batch *batch, struct dsdn_error *error);

/* Signatures [from, to) of a batch, numbered as for dsdn_prepare_verify.  Number 0 needs only p->batch and p->catalogue. */
struct dsdn_signature_span {
    struct dsdn_prepared *p;
    const struct dsdn_catalogue *catalogue; /* for those inside payloads */
    uint32_t from, to;
    uint32_t bad; /* the result: the first that does not verify, of batch and bundles; UINT32_MAX: none */
};

/* Verifies the signatures of all spans side by side.  The catalogue's `check` is not run. */
void dsdn_prepare_verify_spans(struct dsdn_signature_span *spans, uint32_t cnt, struct dsdn_key_cache *cache);
int dsdn_prepare_bad_signature(const struct dsdn_signature_span *span, struct dsdn_error *error);

#endif
