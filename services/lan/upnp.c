/* upnp.c: port mapping by UPnP's Internet Gateway Device protocol. */
#include "services/lan/lan.h"

#include <arpa/inet.h>
#include <miniupnpc/miniupnpc.h>
#include <miniupnpc/upnpcommands.h>
#include <stdio.h>
#include <stdlib.h>

enum { SEARCH_MS = 1200, SEARCH_TTL = 2, ONLY_PERMANENT_LEASES = 725 };

static struct UPNPUrls urls;
static struct IGDdatas device;
static char own[INET_ADDRSTRLEN];

/* Any host can answer a search, and with any URL. */
static bool is_at_router(const char *url, const struct route *route)
{
    char router[INET_ADDRSTRLEN], prefix[32];
    size_t len = (size_t)snprintf(prefix, sizeof prefix, "http://%s", inet_ntop(AF_INET, &route->router, router, sizeof router));
    return url && strncmp(url, prefix, len) == 0 && (url[len] == ':' || url[len] == '/');
}

static void close_router(void)
{
    FreeUPNPUrls(&urls);
}

/* A router of version 2 answers a search for version 1 too. */
static bool open_router(const struct route *route)
{
    bool found = false;
    int error;
    (void)inet_ntop(AF_INET, &route->own, own, sizeof own);
    struct UPNPDev *list =
        upnpDiscoverDevice("urn:schemas-upnp-org:device:InternetGatewayDevice:1", SEARCH_MS, own, "", UPNP_LOCAL_PORT_ANY, 0, SEARCH_TTL, &error);
    for (const struct UPNPDev *d = list; d && !found; d = d->pNext) {
        if (!is_at_router(d->descURL, route) || !UPNP_GetIGDFromUrl(d->descURL, &urls, &device, NULL, 0)) continue;
        found = *device.first.servicetype && is_at_router(urls.controlURL, route);
        if (!found) close_router();
    }
    freeUPNPDevlist(list);
    return found;
}

static bool outside(struct in_addr *address)
{
    char text[40] = "";
    int rc = UPNP_GetExternalIPAddress(urls.controlURL, device.first.servicetype, text);
    if (inet_pton(AF_INET, text, address) != 1) address->s_addr = 0;
    return rc >= UPNPCOMMAND_SUCCESS; /* positive codes are the router's */
}

struct entry {
    const char *protocol;
    char inside[8], outside[8];
    bool exists, is_ours;
    unsigned long left_s; /* 0: for ever */
};

static struct entry look_up(bool udp, uint16_t inside, uint16_t outside_port)
{
    struct entry e = {.protocol = udp ? "UDP" : "TCP"};
    char client[40] = "", port[8] = "", lease[16] = "";
    (void)snprintf(e.inside, sizeof e.inside, "%u", inside);
    (void)snprintf(e.outside, sizeof e.outside, "%u", outside_port);
    e.exists = UPNP_GetSpecificPortMappingEntry(urls.controlURL, device.first.servicetype, e.outside, e.protocol, NULL, client, port, NULL, NULL,
                                                lease) == UPNPCOMMAND_SUCCESS;
    e.is_ours = e.exists && strcmp(client, own) == 0 && strcmp(port, e.inside) == 0;
    e.left_s = strtoul(lease, NULL, 10);
    return e;
}

static int add(const struct entry *e, unsigned lease_s)
{
    char lease[16];
    (void)snprintf(lease, sizeof lease, "%u", lease_s);
    return UPNP_AddPortMapping(urls.controlURL, device.first.servicetype, e->outside, e->inside, own, "DSDN", e->protocol, NULL, lease);
}

/* Some routers write every change to flash memory, so a mapping is renewed only once half of its lease has passed.  Others report
 * the full lease instead of what is left; there the mapping is made again at the first refresh after it has expired. */
static uint16_t map(bool udp, uint16_t inside, uint16_t wanted)
{
    const struct entry e = look_up(udp, inside, wanted);
    if (e.exists && !e.is_ours) return 0;
    if (e.is_ours && (!e.left_s || e.left_s > LEASE_S / 2)) return wanted;
    int rc = add(&e, LEASE_S);
    if (rc == ONLY_PERMANENT_LEASES) rc = add(&e, 0);
    return rc == UPNPCOMMAND_SUCCESS || e.is_ours ? wanted : 0;
}

static void unmap(bool udp, uint16_t inside, uint16_t outside_port)
{
    const struct entry e = look_up(udp, inside, outside_port);
    if (e.is_ours || !e.exists) (void)UPNP_DeletePortMapping(urls.controlURL, device.first.servicetype, e.outside, e.protocol, NULL);
}

const struct mapping_protocol upnp_protocol = {"upnp", open_router, outside, map, unmap, close_router};
