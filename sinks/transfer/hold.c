#include "sinks/transfer/hold.h"

#include <stdio.h>

static bool address_of(void *self, const uint8_t node[32], char *out, size_t cap)
{
    const struct dsdn_hold *h = self;
    for (uint32_t i = 0; i < h->cnt; i++)
        if (dsdn_equal32(h->nodes[i].id, node)) return snprintf(out, cap, "%s", h->nodes[i].address) > 0;
    return false;
}

static struct pin find_pin(void *self, const uint8_t node[32])
{
    const struct dsdn_hold *h = self;
    for (uint32_t i = 0; i < h->cnt; i++)
        if (dsdn_equal32(h->nodes[i].id, node)) return h->nodes[i].pin;
    return (struct pin){.set = false};
}

static void take(void *self, const struct dsdn_client_out *out)
{
    struct dsdn_hold_node *n = out->user;
    (void)self;
    if (out->what != DSDN_CLIENT_DONE) return;
    n->transfer = 0;
    n->agreed = !out->code;
}

static int ask(struct dsdn_hold *h, struct dsdn_hold_node *n, uint32_t hold_ms, uint64_t now_ms, struct dsdn_error *error)
{
    const struct dsdn_hold_request request = {.node = n->id, .chunk = n->chunk, .leaf = h->leaf, .hold_ms = hold_ms, .user = n};
    return dsdn_client_hold(h->exchange.client, &request, now_ms, &n->transfer, error);
}

int dsdn_hold_begin(struct dsdn_hold *h, const struct dsdn_client_options *client, uint64_t now_ms, struct dsdn_error *error)
{
    h->exchange = (struct dsdn_exchange){.client = dsdn_client_new(client), .address = address_of, .take = take, .self = h, .pin = find_pin};
    if (!h->exchange.client) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory to ask for a hold");
    const struct dsdn_carry_options options = {.refusals = true, .requests = 1, .pipes = 1, .dialer = h->dialer};
    int rc = dsdn_carry_new(&options, &h->exchange.carrier, error);
    for (uint32_t i = 0; !rc && i < h->cnt; i++) rc = ask(h, &h->nodes[i], DSDN_HOLD_MAX_MS, now_ms, error);
    return rc;
}

bool dsdn_hold_poll(struct dsdn_hold *h, uint64_t now_ms)
{
    struct dsdn_carry_in in;
    while (dsdn_carry_next(h->exchange.carrier, &in)) {
        dsdn_exchange_take(&h->exchange, &in, now_ms);
        dsdn_carry_release(h->exchange.carrier, &in);
    }
    dsdn_exchange_step(&h->exchange, now_ms);
    for (uint32_t i = 0; i < h->cnt; i++)
        if (h->nodes[i].transfer) return false;
    return true;
}

void dsdn_hold_release(struct dsdn_hold *h, uint64_t now_ms)
{
    for (uint32_t i = 0; i < h->cnt; i++) {
        struct dsdn_hold_node *n = &h->nodes[i];
        dsdn_client_stop(h->exchange.client, n->transfer);
        n->transfer = 0;
        if (n->agreed) (void)ask(h, n, 0, now_ms, NULL); /* without memory the hold ends by itself */
    }
}

void dsdn_hold_end(struct dsdn_hold *h)
{
    dsdn_client_free(h->exchange.client);
    dsdn_carry_free(h->exchange.carrier);
    h->exchange = (struct dsdn_exchange){.client = NULL};
}
