/* listen.c: a daemon's HTTP server and RPC listener, each on its own port or on that of the peer network. */
#include "services/host/host.h"

#include "adapters/p2p/dht.h"
#include "net/link/covers.h"
#include "net/networks.h"
#include "services/host/light_host.h"
#include "services/host/provenance.h"

#include <stdio.h>
#include <unistd.h>

static bool is_shared(const struct host *h, const char *address, struct ip_port *at)
{
    return h->p2p && h->p2p->listener && listener_covers(h->p2p->listener, address, at);
}

/* ---- HTTP ---- */

static void refuse(const struct host *h, struct dsdn_request *r)
{
    dsdn_answer_header(r, "Retry-After", "5");
    if (!h->service->refuse || !h->service->refuse(r))
        dsdn_answer_error(r, 503, "CATCHING_UP", "the network's log is still being read");
}

/* The routes without envelopes serve users' files. */
static bool holds(void *self, struct dsdn_request *r)
{
    const enum host_admission admission = host_light_admission(self, r, r->route->envelope != DSDN_ENVELOPE_ALL);
    if (admission == HOST_REFUSES) refuse(self, r);
    return admission == HOST_HOLDS;
}

static bool is_stale_read(const struct host *h, const struct dsdn_request *r)
{
    return h->phase == HOST_STALLED && h->follower.follow && !h->calling && strcmp(h->service->name, "coordinator") == 0 &&
           strcmp(r->route->method, "GET") == 0;
}

/* After a start without any DA layer.  The whole stored log must be applied, so that no answer is older than one from before the
 * restart.  That log cannot tell what Celestia lacks, and nothing is signed on its basis. */
static bool stored_log_answers(const struct host *h, const char *path)
{
    struct dsdn_store_info stored;
    if (!h->health.code || strcmp(h->health.code, "CATCHING_UP") == 0 || strstr(path, "/fallback/") || strstr(path, "/optimistic")) return false;
    dsdn_store_info(dsdn_follow_store(h->follower.follow), &stored);
    return h->log.next && h->log.next >= stored.next_sequence;
}

static bool admit(void *self, struct dsdn_request *r)
{
    const struct host *h = self;
    if (is_stale_read(h, r) && (h->has_state || stored_log_answers(h, r->route->path))) {
        char time_ms[24];
        (void)snprintf(time_ms, sizeof time_ms, "%llu", (unsigned long long)dsdn_head(follower_state(&h->follower))->time_ms);
        dsdn_answer_header(r, "x-dsdn-stale", time_ms);
        return true;
    }
    if (h->has_state && !h->calling) return true;
    refuse(h, r);
    return false;
}

static void on_renewed(void *self, const struct dsdn_error *why)
{
    const struct host *h = self;
    if (why)
        dsdn_line(&h->lines, DSDN_WARN, "http", "%s; the previous certificate stays in use", why->message);
    else
        dsdn_line(&h->lines, DSDN_INFO, "http", "loaded a new certificate from %s", h->options->tls_cert);
}

static void take_http(void *self, int fd, const struct ip_port *from)
{
    struct host *h = self;
    struct sockaddr_storage address;
    socklen_t len = ip_to_socket(from, &address);
    if (h->server && listener_reached_at(fd, &h->http_at))
        dsdn_server_adopt(h->server, fd, (const struct sockaddr *)&address, len);
    else
        close(fd);
}

static struct dsdn_server_options server_options(struct host *h, const struct dsdn_route *routes, bool proxy)
{
    const struct host_options *o = h->options;
    struct dsdn_server_options options = {.loop = &h->loop.uv,
                                          .routes = routes,
                                          .self = h,
                                          .proxy = proxy,
                                          .bulk = h->service->bulk,
                                          .authorizes = h->service->authorizes,
                                          .admit = admit,
                                          .holds = holds,
                                          .audit = host_write_provenance,
                                          .admin_from = o->admin_from,
                                          .tls_cert = o->tls_cert,
                                          .tls_key = o->tls_key,
                                          .renewed = on_renewed};
    return options;
}

int host_listen(struct host *h, const char *option, const char *address, const struct dsdn_route *routes, bool proxy,
                struct dsdn_error *error)
{
    const struct host_options *o = h->options;
    struct dsdn_server_options options = server_options(h, routes, proxy);
    if (!o->tls_cert != !o->tls_key) return dsdn_fail(error, DSDN_E_USAGE, "--tls-cert and --tls-key must be given together");
    if (o->admin_from && strcmp(o->admin_from, "any") != 0 && !networks_valid(o->admin_from))
        return dsdn_fail(error, DSDN_E_USAGE, "--admin-from must be `any` or a list such as 10.0.0.0/8,192.0.2.7, not %.80s", o->admin_from);
    if (is_shared(h, address, &h->http_at)) options.adopts_at = h->http_at.ip;
    if (options.adopts_at && o->tls_cert)
        return dsdn_fail(error, DSDN_E_USAGE, "HTTPS cannot share port %u with the peer network; use %s to choose another port",
                         h->http_at.port, option);
    int rc = page_server(option, address, &options, &h->server, error);
    if (!rc && options.adopts_at) listener_handle_http(h->p2p->listener, &h->http_at, take_http, h);
    return rc;
}

/* A listener that was given by name is not announced, because the name may mean loopback. */
void host_offer(struct host *h, const char *name, const char *address)
{
    struct ip_port at = {.port = 0};
    char host[IP_TEXT_CAP];
    const char *colon = strrchr(address, ':');
    (void)snprintf(host, sizeof host, "%.*s", colon ? (int)(colon - address) : 0, address);
    if (!h->p2p || !h->p2p->dht || (strcmp(host, "*") != 0 && !ip_parse(host, 0, &at))) return;
    at.port = dsdn_server_port(h->server);
    (void)dht_announce(h->p2p->dht, name, &at);
}

int host_listen_again(struct host *h, const char *option, const char *address, const struct dsdn_route *routes, bool proxy,
                      struct dsdn_error *error)
{
    struct dsdn_server_options options = server_options(h, routes, proxy);
    return page_server(option, address, &options, &h->second_server, error);
}

/* ---- RPC ---- */

static int own_identity(struct host *h, const struct dsdn_sign_key *key, struct identity **identity, struct dsdn_error *error)
{
    if (h->p2p) {
        *identity = h->p2p->identity;
        if (dsdn_equal32(identity_key(*identity)->public_key, key->public_key)) return DSDN_OK;
        return dsdn_fail(error, DSDN_E_USAGE, "the %s joined the peer network with another key than its own", h->service->name);
    }
    int rc = h->identity ? DSDN_OK : identity_new(key, IDENTITY_NO_EXPIRY, &h->identity, error);
    *identity = h->identity;
    return rc;
}

int host_listen_rpc(struct host *h, const struct dsdn_sign_key *key, const char *address, struct dsdn_carry_options options,
                    struct dsdn_carry **carrier, uint16_t *port, struct dsdn_error *error)
{
    struct ip_port at;
    options.dialer = p2p_dialer(h->p2p);
    int rc = own_identity(h, key, &options.identity, error);
    if (!rc) rc = dsdn_carry_new(&options, carrier, error);
    if (!rc) rc = loop_watch(&h->loop, dsdn_carry_fd(*carrier), error);
    if (rc) return rc;
    if (!is_shared(h, address, &at)) return dsdn_carry_listen(*carrier, address, port, error);
    if (port) *port = at.port;
    return dsdn_carry_serve(*carrier, h->p2p->listener, error);
}
