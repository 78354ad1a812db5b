#include "sinks/publish/genuine.h"

#include "statemachine/follow.h"

int dsdn_genuine_body(const struct dsdn_batch *batch, struct dsdn_error *error)
{
    uint8_t digest[32];
    dsdn_body_hash(batch->body, batch->header.body_len, digest);
    return dsdn_equal32(digest, batch->header.body_hash)
               ? DSDN_OK
               : dsdn_fail(error, DSDN_E_BODY_HASH, "the body does not match the header");
}

int dsdn_genuine_batch(const struct dsdn_batch *batch, struct dsdn_error *error)
{
    const uint8_t *publisher = batch->header.publisher;
    uint8_t digest[32];
    dsdn_batch_message(batch->bytes, digest);
    if (!dsdn_zero32(publisher) && !dsdn_verify(NULL, publisher, digest, batch->signature))
        return dsdn_fail(error, DSDN_E_SIGNATURE, "the batch signature does not verify");
    return dsdn_genuine_body(batch, error);
}

bool dsdn_genuine_certificate(struct dsdn_follow *follow, const struct dsdn_certificate *certificate,
                              const struct dsdn_batch *batch)
{
    const struct dsdn_header *h = &batch->header;
    enum dsdn_signer_set_kind kind =
        certificate->set_id == DSDN_EMERGENCY_SET ? DSDN_SET_EMERGENCY : DSDN_SET_QUORUM;
    struct dsdn_signer_set set;
    uint32_t id;
    return dsdn_follow_signers_of(follow, h->sequence, kind, &id, &set) && id == certificate->set_id &&
           !dsdn_certificate_verify(certificate, set.members, set.count, set.percent, h->genesis, h->sequence,
                                    batch->hash, NULL, NULL);
}
