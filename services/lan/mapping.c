/* mapping.c: keeps the daemon's port mapped.  Every refresh asks for the outside address and for the mapping again, which covers
 * renewal, a restart of the router and a new address alike. */
#include "services/lan/lan.h"

enum {
    PORTS_TRIED = 8,
    EAGER_SEARCHES = 6, /* in vain; after that, only every SEARCH_PERIOD-th refresh searches */
    SEARCH_PERIOD = 10,
};

static const struct mapping_protocol *const protocols[] = {&natpmp_protocol, &upnp_protocol};

static struct {
    struct route route;
    const struct mapping_protocol *protocol; /* that is open; NULL: none */
    uint16_t port;                           /* outside, as last mapped; it is asked for again */
    bool has_tcp, has_udp;
    uint32_t searches;
} mapping;

/* In the order of how far the attempt got. */
enum result { NO_ROUTER, NO_PUBLIC_ADDRESS, REFUSED, MAPPED };

bool mapping_is_router(struct in_addr address)
{
    return address.s_addr == mapping.route.router.s_addr;
}

/* Peers use one number for both.  If UDP cannot have it, they still connect by TCP. */
static bool map_port(uint16_t inside)
{
    const struct mapping_protocol *p = mapping.protocol;
    uint16_t port = mapping.port ? p->map(false, inside, mapping.port) : 0;
    for (uint32_t i = 0; !port && i < PORTS_TRIED && inside + i <= UINT16_MAX; i++) port = p->map(false, inside, (uint16_t)(inside + i));
    if (!port) return false;
    uint16_t udp_port = p->map(true, inside, port);
    if (udp_port && udp_port != port) p->unmap(true, inside, udp_port);
    mapping.port = port;
    mapping.has_tcp = true;
    mapping.has_udp = udp_port == port;
    return true;
}

static void close_protocol(void)
{
    if (mapping.protocol) mapping.protocol->close();
    mapping.protocol = NULL;
    mapping.has_tcp = mapping.has_udp = false;
}

static enum result use_protocol(const struct lan_options *o)
{
    struct in_addr outside;
    char text[IP_TEXT_CAP];
    if (!mapping.protocol->outside(&outside)) return NO_ROUTER;
    struct ip_port address = ip_of(outside, 0);
    if (ip_scope(&address) != IP_PUBLIC) {
        mapping_remove(o);
        return NO_PUBLIC_ADDRESS;
    }
    if (!map_port(o->listen.port)) return REFUSED;
    address.port = mapping.port;
    lan_report("mapped %s %s", ip_format(&address, text), mapping.protocol->name);
    return MAPPED;
}

static enum result search(const struct lan_options *o)
{
    enum result best = NO_ROUTER;
    for (size_t i = 0; i < sizeof protocols / sizeof *protocols && best != MAPPED; i++) {
        if (!protocols[i]->open(&mapping.route)) continue;
        mapping.protocol = protocols[i];
        enum result result = use_protocol(o);
        if (result != MAPPED) close_protocol();
        if (result > best) best = result;
    }
    return best;
}

void mapping_refresh(const struct lan_options *o)
{
    static const char *const reasons[] = {[NO_ROUTER] = "no-router", [NO_PUBLIC_ADDRESS] = "no-public-address", [REFUSED] = "refused"};
    struct route route;
    bool has_route = route_find(&route);
    if (memcmp(&route, &mapping.route, sizeof route) != 0) {
        close_protocol();
        mapping.route = route;
        mapping.searches = 0;
    }
    const struct ip_port own = ip_of(route.own, 0);
    if (!has_route || !lan_listens_at(o, route.own) || (ip_scope(&own) != IP_PRIVATE && !o->map_always)) {
        lan_report("problem no-route");
        return;
    }
    if (mapping.protocol && use_protocol(o) == MAPPED) return;
    close_protocol();
    if (++mapping.searches > EAGER_SEARCHES && mapping.searches % SEARCH_PERIOD) return;
    enum result result = search(o);
    if (result == MAPPED)
        mapping.searches = 0;
    else
        lan_report("problem %s", reasons[result]);
}

void mapping_remove(const struct lan_options *o)
{
    if (mapping.has_tcp) mapping.protocol->unmap(false, o->listen.port, mapping.port);
    if (mapping.has_udp) mapping.protocol->unmap(true, o->listen.port, mapping.port);
    mapping.has_tcp = mapping.has_udp = false;
}
