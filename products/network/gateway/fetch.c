/* fetch.c: transfers from nodes, and the gateway that needs them. */
#include "products/network/gateway/private.h"

#include <sys/random.h>

static struct pin find_pin(void *self, const uint8_t node[32])
{
    const struct gateway *p = self;
    return pin_of(host_state(&p->host), node);
}

static bool address_of(void *self, const uint8_t node[32], char *out, size_t cap)
{
    const struct gateway *p = self;
    return follower_address(&p->host.follower, node, out, cap);
}

static void on_out(void *self, const struct dsdn_client_out *out)
{
    struct gateway *p = self;
    char hex[65];
    if (out->what == DSDN_CLIENT_EVIDENCE) {
        dsdn_hex_encode(out->node, 32, hex);
        dsdn_line(&p->host.lines, DSDN_WARN, "transfer", "node %.16s sent signed data that does not belong to the chunk", hex);
    }
    if (!remote_take(p->remote, out)) dsdn_gateway_take(p->gateway, out, clock_ticks());
}

static const struct dsdn_state *state_of(void *self)
{
    const struct gateway *p = self;
    return host_state(&p->host);
}

int gateway_fetch_open(struct gateway *p, struct dsdn_error *error)
{
    uint8_t seeds[3][32];
    if (getrandom(seeds, sizeof seeds, 0) != (ssize_t)sizeof seeds)
        return dsdn_fail(error, DSDN_E_IO, "cannot get random bytes from the system");
    dsdn_sign_key_from_seed(&p->key, seeds[0]);
    struct dsdn_carry_options carry = {.refusals = true, .dialer = p2p_dialer(p->host.p2p)};
    int rc = dsdn_carry_new(&carry, &p->exchange.carrier, error);
    if (!rc) rc = loop_watch(&p->host.loop, dsdn_carry_fd(p->exchange.carrier), error);
    if (rc) return rc;
    /* Somebody waits: who does not answer twice is passed over. */
    struct dsdn_client_options client = {
        .genesis = p->host.follower.genesis.hash, .key = &p->key, .seed = seeds[1], .tries = 2};
    p->exchange.client = dsdn_client_new(&client);
    p->exchange.address = address_of;
    p->exchange.pin = find_pin;
    p->exchange.take = on_out;
    p->exchange.self = p;
    struct dsdn_gateway_options gateway = {.client = p->exchange.client,
                                           .zone = p->options->zone,
                                           .rate = (uint32_t)p->options->rate,
                                           .memory_max = (size_t)p->options->memory_mib << 20,
                                           .seed = dsdn_load64(seeds[2]),
                                           .state = state_of,
                                           .more = serve_more,
                                           .self = p};
    p->gateway = p->exchange.client ? dsdn_gateway_new(&gateway) : NULL;
    return p->gateway ? gateway_sites_open(p, dsdn_load64(seeds[2] + 8), error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for transfers");
}

void gateway_fetch_close(struct gateway *p)
{
    dsdn_gateway_free(p->gateway);
    read_payer_close(p->reads);
    dsdn_sign_wipe(&p->account);
    dsdn_client_free(p->exchange.client);
    loop_watch_end(&p->host.loop);
    dsdn_carry_free(p->exchange.carrier);
    dsdn_sign_wipe(&p->key);
}

int gateway_fetch_step(void *self, struct dsdn_error *error)
{
    struct gateway *p = self;
    struct dsdn_carry_in in;
    struct dsdn_gateway_counts sites;
    (void)error;
    while (dsdn_carry_next(p->exchange.carrier, &in)) {
        dsdn_exchange_take(&p->exchange, &in, clock_ticks());
        dsdn_carry_release(p->exchange.carrier, &in);
    }
    dsdn_exchange_step(&p->exchange, clock_ticks());
    sites_counts(p->sites, &sites);
    if (!sites.open) return DSDN_OK;
    sites_step(p->sites, clock_ticks());
    handlers_step(p->handlers);
    service_proxy_step(p->services, clock_ticks(), p->host.has_state);
    dsdn_exchange_step(&p->exchange, clock_ticks()); /* sends what that step has asked for */
    return DSDN_OK;
}
