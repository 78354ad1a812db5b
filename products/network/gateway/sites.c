/* sites.c: which requests are for sites, and what the log says about them. */
#include "products/network/gateway/private.h"

#include "roles/blocklist/queries.h"
#include "sinks/transfer/find.h"

static enum site_standing find_site(void *self, const uint8_t key[32], struct bucket_id *bucket)
{
    const struct gateway *p = self;
    const struct dsdn_gateway_denied *denied = dsdn_gateway_denied(p->gateway, key);
    if (dsdn_hash_blocked(host_state(&p->host), key)) return SITE_UNLAWFUL;
    if (denied) return denied->law ? SITE_UNLAWFUL : SITE_DENIED;
    return dsdn_find_site(host_state(&p->host), key, bucket) ? SITE_PUBLIC : SITE_UNKNOWN;
}

static bool is_live(void *self)
{
    const struct host *h = self;
    return h->phase == HOST_LIVE;
}

static bool find_node(void *self, const uint8_t node[32], char *out, size_t cap)
{
    const struct host *h = self;
    return h->has_state && follower_address(&h->follower, node, out, cap);
}

static const struct dsdn_state *find_state(void *self)
{
    const struct host *h = self;
    return h->has_state ? host_state(h) : NULL;
}

static int open_services(struct gateway *p, uint64_t seed, struct dsdn_error *error)
{
    const struct service_proxy_options options = {.loop = &p->host.loop.uv,
                                                  .sites = p->sites,
                                                  .dialer = p2p_dialer(p->host.p2p),
                                                  .rate = (uint32_t)p->options->rate,
                                                  .seed = seed,
                                                  .address = find_node,
                                                  .state = find_state,
                                                  .self = &p->host};
    return service_proxy_open(&options, &p->services, error);
}

int gateway_sites_check(struct gateway *p, struct dsdn_error *error)
{
    const char *domain = p->options->site_domain ? p->options->site_domain : "localhost";
    if (strchr(domain, ':') || !site_host_parse(domain, p->site_domain) || strlen(p->site_domain) + SITE_LABEL_LEN + 1 >= SITE_HOST_CAP)
        return dsdn_fail(error, DSDN_E_USAGE, "--site-domain must be a domain name without a port, such as example.net, not \"%.80s\"", domain);
    return p->options->sites ? site_hosts_read(&p->hosts, p->options->sites, error) : DSDN_OK;
}

int gateway_sites_open(struct gateway *p, uint64_t seed, struct dsdn_error *error)
{
    const struct remote_options remote = {
        .follower = &p->host.follower, .transfers = p->exchange.client, .live = is_live, .self = &p->host, .zone = p->options->zone};
    int rc = remote_open(&remote, &p->remote, error);
    if (rc) return rc;
    const struct sites_options sites = {.remote = remote_calls(p->remote),
                                        .genesis = p->host.follower.genesis.hash,
                                        .rate = (uint32_t)p->options->rate,
                                        .memory_max = (p->options->memory_mib ? (size_t)p->options->memory_mib : 512) << 19,
                                        .seed = seed,
                                        .find = find_site,
                                        .more = serve_more,
                                        .self = p};
    if ((rc = sites_open(&sites, &p->sites, error)) || !p->options->apps || (rc = host_open_jobs(&p->host, HANDLER_THREADS, error))) return rc;
    if ((rc = open_services(p, seed, error))) return rc;
    return handlers_open(&(struct handlers_options){.sites = p->sites, .jobs = p->host.jobs, .rate = sites.rate, .seed = seed}, &p->handlers, error);
}

void gateway_sites_close(struct gateway *p)
{
    service_proxy_close(p->services);
    handlers_close(p->handlers);
    sites_close(p->sites);
    remote_close(p->remote);
    site_hosts_free(&p->hosts);
}

bool gateway_site_of(const struct gateway *p, const struct dsdn_request *r, uint8_t key[32])
{
    const char *header = dsdn_request_header(r, "Host");
    char name[SITE_HOST_CAP];
    if (!header || !site_host_parse(header, name)) return false;
    const struct site_host *listed = site_hosts_find(&p->hosts, name);
    if (listed) {
        memcpy(key, listed->key, 32);
        return true;
    }
    if (strcspn(name, ".") != SITE_LABEL_LEN || !name[SITE_LABEL_LEN] || strcmp(name + SITE_LABEL_LEN + 1, p->site_domain) != 0) return false;
    if (!site_key_parse(name, SITE_LABEL_LEN, key)) memset(key, 0, 32); /* a mistyped label gets 404, not the gateway's routes */
    return true;
}

bool gateway_site_blocked(const struct gateway *p, const struct dsdn_request *r, const uint8_t key[32])
{
    const struct dsdn_state *s = host_state(&p->host);
    const char *header = dsdn_request_header(r, "Host");
    char name[SITE_HOST_CAP];
    return dsdn_hash_blocked(s, key) ||
           (header && site_host_parse(header, name) && dsdn_host_blocked(s, (struct dsdn_view){(const uint8_t *)name, strlen(name)}));
}
