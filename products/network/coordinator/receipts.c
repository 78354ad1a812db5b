#include "products/network/coordinator/receipts.h"

#include "roles/authority/receipts.h"
#include "roles/committee/queries.h"
#include "roles/receipts/suspicion.h"
#include "products/network/coordinator/api.h"
#include "sinks/committee/optimistic.h"

bool receipts_sign(void *signer, struct dsdn_ev_receipt_signed *e)
{
    static const uint8_t first_seat = 1;
    struct coordinator *c = signer;
    uint8_t digest[32];
    if (c->committee) return committee_sign(c->committee, e);
    if (!dsdn_equal32(e->group, c->seq.key.public_key)) return false;
    bool seated = dsdn_committee_seated(host_state(&c->seq.host), e->epoch, c->seq.key.public_key); /* only a rotated key is */
    e->signers = (struct dsdn_view){&first_seat, seated};
    if (dsdn_receipt_digest(e, c->seq.genesis.hash, digest, NULL)) return false;
    dsdn_sign(&c->seq.key, digest, c->receipt_signature);
    e->signature = c->receipt_signature;
    return true;
}

void receipts_applied(struct coordinator *c, const struct dsdn_state *s, const struct dsdn_prepared *batch)
{
    struct dsdn_ev_receipt_signed e;
    char receipt[65], node[65], payer[65];
    if (!c->seq.host.has_state) return; /* a restart would raise the alert again for every old receipt */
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
        dsdn_line(c->seq.lines, DSDN_WARN, "receipts", "suspected self-dealing (%s): receipt %s, node %.16s, payer %.16s", relation, receipt, node, payer);
    }
}

/* ---- optimistic receipts ---- */

/* The caller frees the document, also after a failure. */
static int issue(struct coordinator *c, const uint8_t id[32], struct dsdn_text *document, struct dsdn_error *error)
{
    struct dsdn_optimistic receipt;
    const struct dsdn_sign_key *key = c->committee ? committee_member_key(c->committee) : &c->seq.key;
    dsdn_text_init(document, DSDN_OPTIMISTIC_TEXT_MAX, 0);
    int rc = dsdn_optimistic_issue(host_state(&c->seq.host), id, key, &receipt, error);
    if (rc) return rc;
    dsdn_text_open(document, '{');
    dsdn_optimistic_write(&receipt, document);
    dsdn_text_close(document, '}');
    dsdn_text_line(document);
    return DSDN_OK;
}

void receipts_serve_optimistic(void *self, struct dsdn_request *r)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_text t;
    int rc = issue(self, r->values[0].id, &t, &why);
    if (!rc) {
        dsdn_answer_text(r, 200, "application/json", &t);
        return;
    }
    dsdn_text_free(&t);
    api_refuse(r, rc == DSDN_E_NOT_FOUND ? API_RECEIPT_UNKNOWN : API_NO_SEAT, why.message);
}

/* As over HTTP, nothing is signed on the basis of a state that is not current. */
static void answer_peer(void *self, const uint8_t id[32], struct coordinator_response *response)
{
    struct coordinator *c = self;
    struct dsdn_text t;
    response->status = 503;
    if (!c->seq.host.has_state || c->seq.host.calling) return;
    int rc = issue(c, id, &t, NULL);
    if (rc == DSDN_E_NOT_FOUND) response->status = 404;
    if (!rc && !t.failed && t.len <= sizeof response->json) {
        response->status = 200;
        response->len = t.len;
        memcpy(response->json, t.bytes, t.len);
    }
    dsdn_text_free(&t);
}

int receipts_serve_peers(struct coordinator *c, struct dsdn_error *error)
{
    c->receipt_server = (struct receipt_server){answer_peer, c};
    return c->seq.host.p2p ? swarm_add(c->seq.host.p2p->swarm, &receipt_server_protocol, &c->receipt_server, error) : DSDN_OK;
}

void receipts_leave_peers(struct coordinator *c)
{
    if (c->seq.host.p2p) swarm_remove(c->seq.host.p2p->swarm, &receipt_server_protocol);
}
