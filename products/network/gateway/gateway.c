#include "products/network/gateway/private.h"

#include <stdlib.h>

enum { DENIED_MS = 1000 };

static int read_denied(struct gateway *p, struct dsdn_error *error)
{
    bool changed = false;
    int rc = p->options->denied ? denied_read(&p->denied, p->options->denied, &changed, error) : DSDN_OK;
    if (changed) dsdn_gateway_deny(p->gateway, p->denied.list, p->denied.cnt);
    return rc;
}

static int on_tick(void *self, struct dsdn_error *error)
{
    struct gateway *p = self;
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint64_t now = clock_ticks();
    (void)error;
    gateway_reads_step(p);
    dsdn_gateway_step(p->gateway, now);
    sites_step(p->sites, now);
    handlers_step(p->handlers);
    service_proxy_step(p->services, now, p->host.has_state);
    if (now - p->denied_ms < DENIED_MS) return DSDN_OK;
    p->denied_ms = now;
    if (read_denied(p, &why)) /* the previous list stays in force */
        dsdn_trouble_on(&p->host.lines, &p->denying, "denied", why.message, NULL);
    else
        dsdn_trouble_off(&p->host.lines, &p->denying, "denied");
    if (p->options->sites && site_hosts_read(&p->hosts, p->options->sites, &why))
        dsdn_trouble_on(&p->host.lines, &p->naming, "sites", why.message, NULL);
    else
        dsdn_trouble_off(&p->host.lines, &p->naming, "sites");
    return DSDN_OK;
}

static int on_open(void *self, struct dsdn_error *error)
{
    struct gateway *p = self;
    int rc = gateway_sites_check(p, error);
    if (!rc) rc = host_find_network(&p->host, PEERING_FOLLOWER, error);
    if (!rc) rc = host_join(&p->host, NULL, error);
    if (!rc) rc = p->options->explorer ? host_open_log(&p->host, NULL, error) : host_open_light(&p->host, error);
    if (!rc) rc = gateway_fetch_open(p, error);
    if (!rc) rc = read_denied(p, error);
    if (!rc) rc = gateway_explorer_open(p, error);
    if (!rc) rc = gateway_listen(p, error);
    if (!rc) host_announce_url(&p->host, p->options->listen);
    return rc;
}

static void on_cancel(void *self)
{
    handlers_cancel(((struct gateway *)self)->handlers);
}

static void on_close(void *self)
{
    struct gateway *p = self;
    gateway_explorer_close(p);
    gateway_sites_close(p);
    gateway_fetch_close(p);
    free(p->denied.list);
}

int gateway_run(const struct gateway_options *options, struct dsdn_error *error)
{
    static const struct service service = {.name = "gateway",
                                           .ready_help = "1 when the log has been read to its end",
                                           .disk_advice =
                                               "free some disk space; until then new files are not served",
                                           .prunes = true,
                                           .open = on_open,
                                           .close = on_close,
                                           .cancel = on_cancel,
                                           .tick = on_tick,
                                           .applied = gateway_reads_applied,
                                           .io = gateway_fetch_step,
                                           .figures = gateway_figures};
    struct gateway *p = calloc(1, sizeof *p);
    if (!p) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a gateway");
    p->options = options;
    int rc = host_run(&service, &p->host, &options->host, error);
    free(p);
    return rc;
}
