#include "services/coordinator/receipts.h"

#include "roles/authority/receipts.h"
#include "roles/committee/queries.h"
#include "roles/receipts/suspicion.h"
#include "services/coordinator/api.h"
#include "sinks/committee/optimistic.h"

bool receipts_sign(void *signer, struct dsdn_ev_receipt_signed *e)
{
    static const uint8_t first_seat = 1;
    struct coordinator *c = signer;
    uint8_t digest[32];
    if (c->committee) return committee_sign(c->committee, e);
    if (!dsdn_equal32(e->group, c->key.public_key)) return false;
    bool seated = dsdn_committee_seated(host_state(&c->host), e->epoch, c->key.public_key); /* only a rotated key is */
    e->signers = (struct dsdn_view){&first_seat, seated};
    if (dsdn_receipt_digest(e, c->genesis.hash, digest, NULL)) return false;
    dsdn_sign(&c->key, digest, c->receipt_signature);
    e->signature = c->receipt_signature;
    return true;
}

void receipts_applied(struct coordinator *c, const struct dsdn_state *s, const struct dsdn_prepared *batch)
{
    struct dsdn_ev_receipt_signed e;
    char receipt[65], node[65], payer[65];
    if (!c->host.has_state) return; /* a restart would raise the alert again for every old receipt */
    for (uint32_t i = 0; i < batch->op_cnt; i++) {
        const struct dsdn_op *op = &batch->ops[i];
        if (op->event != dsdn_EVENT_receipt_signed || batch->outcomes[i]) continue;
        if (!dsdn_decode_receipt_signed(op->payload, op->payload + op->len, op->version, &e)) continue;
        const char *relation = dsdn_self_dealing_suspicion(s, e.node, e.payer);
        if (!relation) continue;
        c->self_dealing++;
        dsdn_hex_encode(e.receipt, 32, receipt);
        dsdn_hex_encode(e.node, 32, node);
        dsdn_hex_encode(e.payer, 32, payer);
        dsdn_line(c->lines, DSDN_WARN, "receipts", "suspected self-dealing (%s): receipt %s, node %.16s, payer %.16s", relation, receipt, node, payer);
    }
}

void receipts_serve_optimistic(void *self, struct dsdn_request *r)
{
    struct coordinator *c = self;
    struct dsdn_optimistic receipt;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_text t;
    const struct dsdn_sign_key *key = c->committee ? committee_member_key(c->committee) : &c->key;
    int rc = dsdn_optimistic_issue(host_state(&c->host), r->values[0].id, key, &receipt, &why);
    if (rc) {
        api_refuse(r, rc == DSDN_E_NOT_FOUND ? API_RECEIPT_UNKNOWN : API_NO_SEAT, why.message);
        return;
    }
    dsdn_text_init(&t, DSDN_OPTIMISTIC_TEXT_MAX, 0);
    dsdn_text_open(&t, '{');
    dsdn_optimistic_write(&receipt, &t);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}
