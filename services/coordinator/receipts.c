#include "services/coordinator/receipts.h"

#include "services/coordinator/coordinator.h"
#include "roles/authority/receipts.h"

bool receipts_sign(void *signer, struct dsdn_ev_receipt_signed *e)
{
    static const uint8_t nobody;
    struct coordinator *c = signer;
    uint8_t digest[32];
    if (c->committee) return committee_sign(c->committee, e);
    e->signers = (struct dsdn_view){&nobody, 0}; /* there are no seats */
    if (!dsdn_equal32(e->group, c->key.public_key) || dsdn_receipt_digest(e, c->genesis.hash, digest, NULL)) return false;
    dsdn_sign(&c->key, digest, c->receipt_signature);
    e->signature = c->receipt_signature;
    return true;
}
