/* bootstrap.c: the bootstrap role: it introduces peers to each other, and has no log, store or stake. */
#include "products/network/node/private.h"

#include <stdlib.h>
#include <unistd.h>

struct bootstrap {
    struct host host;
    struct openapi openapi;
    const char *http; /* NULL: the peer port, on loopback */
};

static int on_open(void *self, struct dsdn_error *error)
{
    static const struct page pages[] = {HOST_PAGES, {.id = NULL}};
    struct bootstrap *b = self;
    const struct dsdn_route *routes = openapi_routes(&b->openapi, "dsdn-node (bootstrap)", pages, NULL);
    struct host *h = &b->host;
    char id[65];
    int rc = host_find_network(h, PEERING_BOOTSTRAP, error);
    if (!rc) rc = host_join(h, NULL, error);
    if (!rc) rc = host_listen(h, "--http", b->http ? b->http : h->shared_http, routes, false, error);
    if (!rc) rc = host_save_network(h, error);
    if (rc) return rc;
    if (dsdn_zero32(h->peering.config.genesis))
        dsdn_line(&h->lines, DSDN_WARN, "bootstrap",
                  "there is no network file %s.toml, so peers of any network are accepted; pass --genesis or --join to name one",
                  h->peering.config.network_id);
    h->has_state = true;
    dsdn_hex_encode(h->p2p->options.key->public_key, 32, id);
    host_announce(h, "\"bootstrap\":\"%s\",\"port\":%u,\"http\":%u", id, host_peer_port(h), dsdn_server_port(h->server));
    return DSDN_OK;
}

int bootstrap_run(const struct node_options *o, struct dsdn_error *error)
{
    static const struct service service = {.name = "bootstrap", .ready_help = "1 when the bootstrap node accepts peers", .open = on_open};
    struct host_options options = o->host;
    char store[4096];
    if (options.peering.history_days || options.peering.strangers_kib || o->datacenter)
        return dsdn_fail(error, DSDN_E_USAGE, "--history, --strangers and --datacenter do not apply to a bootstrap node");
    if (o->listen && options.peering.listen)
        return dsdn_fail(error, DSDN_E_USAGE, "a bootstrap node has only one port: pass --listen or --peers, not both");
    if (!options.peering.network && !options.peering.join && !options.genesis && !peering_has_settings(options.data))
        return dsdn_fail(error, DSDN_E_USAGE, "a bootstrap node needs --network, --join or --genesis");
    if (!node_path(o, "chunks", store, NULL) && access(store, F_OK) == 0)
        return dsdn_fail(error, DSDN_E_USAGE, "%.200s belongs to a storage node; give the bootstrap node another --data", options.data);
    if (o->listen) options.peering.listen = o->listen;
    struct bootstrap *b = calloc(1, sizeof *b);
    if (!b) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a bootstrap node");
    b->http = o->http;
    int rc = host_run(&service, &b->host, &options, error);
    free(b);
    return rc;
}
