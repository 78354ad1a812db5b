/* peers.c: how a daemon joins the peer network. */
#include "services/host/host.h"

#include "log/key_file.h"
#include "log/typed.h"
#include "net/service.h"

#include <stdio.h>
#include <stdlib.h>

static int load_peer_key(const char *dir, struct dsdn_sign_key *key, struct dsdn_error *error)
{
    char path[CONFIG_PATH_CAP];
    int rc = config_path(dir, "peer.key", path, error);
    if (rc) return rc;
    rc = dsdn_key_file_load(path, key, error);
    return rc == DSDN_E_NOT_FOUND ? dsdn_key_file_make(path, key, error) : rc;
}

/* A systemd unit cannot leave an option out, so it passes the word "none" for a credential whose file is missing. */
static bool is_placeholder(const char *path)
{
    static const char word[] = "none";
    uint8_t *bytes;
    size_t len;
    if (!path || !dsdn_service_credential(path) || dsdn_io_read_file(&dsdn_io_system, path, sizeof word, &bytes, &len, NULL)) return false;
    bool is_word = len == sizeof word - 1 && memcmp(bytes, word, len) == 0;
    free(bytes);
    return is_word;
}

int host_find_network(struct host *h, enum peering_program program, struct dsdn_error *error)
{
    struct peering *g = &h->peering;
    bool is_missing = is_placeholder(h->options->genesis);
    const char *file = is_missing ? NULL : h->options->genesis;
    char hash[65];
    int rc = peering_resolve(g, &h->options->peering, program, h->options->data, error);
    if (!rc && !g->joined && is_missing)
        return dsdn_fail(error, DSDN_E_USAGE, "the service has no genesis: install /etc/dsdn/genesis.json, or set DSDN_JOIN in its environment file");
    if (!rc && !g->joined)
        rc = host_refuse_unused(h->options, "--address --history --serve-mbit --strangers --relay-mbit --mdns --port-mapping",
                                "without --join or --peers", error);
    if (rc || !g->joined) return rc;
    if ((program == PEERING_VALIDATOR || program == PEERING_COORDINATOR) && !h->options->da)
        return dsdn_fail(error, DSDN_E_USAGE, "--da is missing: a %s needs its own Celestia node, also with peers", h->service->name);
    rc = dsdn_typed_keep(&file, DSDN_GENESIS_MAX, error); /* it is read several times, and may be a pipe */
    if (!rc) rc = peering_genesis(g, file, &(struct peering_fetch){.lines = &h->lines}, error);
    if (rc || !g->is_unverified) return rc;
    dsdn_hex_encode(g->config.genesis, 32, hash);
    dsdn_line(&h->lines, DSDN_WARN, "peers",
              "the genesis of \"%s\" came from a peer and is pinned from now on; compare its hash with the published one: %s",
              g->config.network_id, hash);
    return DSDN_OK;
}

int host_join(struct host *h, const struct dsdn_sign_key *key, struct dsdn_error *error)
{
    struct dsdn_sign_key own;
    if (!h->peering.joined) return DSDN_OK;
    int rc = key ? DSDN_OK : load_peer_key(h->options->data, &own, error);
    struct p2p_options options = peering_p2p_options(&h->peering, key ? key : &own);
    if (!rc) rc = host_open_p2p(h, &options, error);
    dsdn_sign_wipe(&own);
    if (rc || !h->p2p->listener) return rc;
    (void)snprintf(h->shared_listen, sizeof h->shared_listen, "%s:%u", h->peering.config.host ? h->peering.config.host : "*", host_peer_port(h));
    struct ip_port bound = listener_address(h->p2p->listener);
    bool takes_loopback = ip_scope(&bound) == IP_INVALID;
    if (takes_loopback || ip_scope(&bound) == IP_LOOPBACK)
        (void)snprintf(h->shared_http, sizeof h->shared_http, "%s:%u", takes_loopback ? "127.0.0.1" : h->peering.config.host, bound.port);
    else
        (void)snprintf(h->shared_http, sizeof h->shared_http, "127.0.0.1:%u", bound.port);
    return DSDN_OK;
}

uint16_t host_peer_port(const struct host *h)
{
    return h->p2p && h->p2p->listener ? listener_address(h->p2p->listener).port : 0;
}

int host_save_network(struct host *h, struct dsdn_error *error)
{
    return peering_save(&h->peering, host_peer_port(h), error);
}

const char *host_genesis(const struct host *h)
{
    return h->peering.joined ? h->peering.genesis_file : h->options->genesis;
}
