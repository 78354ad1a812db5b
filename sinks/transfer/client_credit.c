/* client_credit.c: tells nodes who pays, and reports what they charge. */
#include "sinks/transfer/client_private.h"

enum { CREDIT_EVERY_MS = 10000 };

void dsdn_client_meter(struct dsdn_client *c, struct dsdn_meter meter)
{
    c->meter = meter;
}

void dsdn_client_vouch(struct dsdn_client *c, const struct dsdn_sign_key *account)
{
    if (account ? dsdn_equal32(c->voucher.account, account->public_key) : dsdn_zero32(c->voucher.account))
        return;
    c->voucher = (struct dsdn_voucher){.account = {0}};
    if (account) dsdn_voucher_sign(c->genesis, account, c->key->public_key, &c->voucher);
    c->has_vouched = true;
    for (uint32_t i = 0; i < c->peer_cnt; i++) c->peers[i].credit_ms = 0;
}

void dsdn_client_name_customer(struct dsdn_client *c, const uint8_t account[32])
{
    memcpy(c->voucher.account, account, 32);
    memcpy(c->voucher.signature, dsdn_customer_mark, sizeof dsdn_customer_mark);
    c->has_vouched = true;
}

void dsdn_client_credit_if_due(struct dsdn_client *c, uint32_t peer)
{
    struct peer *p = &c->peers[peer];
    if (!c->has_vouched || p->crediting || (p->credit_epoch == p->epoch && c->now_ms < p->credit_ms)) return;
    p->credit_epoch = p->epoch;
    p->credit_ms = c->now_ms + CREDIT_EVERY_MS;
    p->crediting = dsdn_client_credit_begin(c, peer);
}

void dsdn_client_ask_credit(struct dsdn_client *c, const uint8_t node[32])
{
    int peer = dsdn_client_peer(c, node);
    if (peer != NO_PEER && c->has_vouched && !c->peers[peer].crediting)
        c->peers[peer].crediting = dsdn_client_credit_begin(c, (uint32_t)peer);
}

void dsdn_client_count(struct dsdn_client *c, const struct request *r, const struct dsdn_reply *a)
{
    const uint8_t *node = c->peers[r->peer].node;
    if (r->kind == DSDN_ASK_GET && c->meter.leaf && a->wait_ms <= DSDN_READ_THROTTLED &&
        (a->wait_ms != DSDN_READ_CHARGED || c->has_vouched))
        c->meter.leaf(c->meter.self, node, (uint32_t)a->bytes.len, (enum dsdn_read_terms)a->wait_ms);
    if (r->kind == DSDN_ASK_CREDIT && c->meter.statement && !dsdn_zero32(r->transfer->chunk))
        c->meter.statement(c->meter.self, node, a->credit);
}
