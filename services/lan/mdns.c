/* mdns.c: an embedded Avahi server, which needs neither Avahi's daemon nor D-Bus and can run beside them. */
#include "services/lan/lan.h"

#include <avahi-common/thread-watch.h>
#include <avahi-core/core.h>
#include <avahi-core/lookup.h>
#include <avahi-core/publish.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

enum { LINKS_MAX = 16, SERVICES_MAX = 256, NAME_CAP = 64, VALUE_CAP = 65, CACHE_MAX = 2048 };

static const char service_type[] = "_dsdn._tcp";

/* The addresses at which the daemon is announced.  Unused bytes are zero, so that two can be compared. */
struct links {
    uint32_t cnt;
    struct link {
        char name[IF_NAMESIZE];
        struct in_addr address;
    } items[LINKS_MAX];
};

struct service {
    AvahiSServiceResolver *resolver; /* NULL: the place is free */
    AvahiIfIndex interface;
    char name[NAME_CAP];
    char hint[3 * VALUE_CAP + IP_TEXT_CAP]; /* empty: not resolved */
};

/* Avahi's thread holds the lock of `poll` during callbacks. */
static struct {
    AvahiThreadedPoll *poll;
    AvahiServer *server; /* it owns the browser, the resolvers and the entries */
    struct links links;
    bool failed;
    struct service services[SERVICES_MAX];
} mdns;

/* Those with a private address at which the daemon listens; or loopback, if it listens only there. */
static struct links find_links(const struct lan_options *o)
{
    struct links links = {.cnt = 0};
    struct ifaddrs *list;
    enum ip_scope scope = ip_scope(&o->listen) == IP_LOOPBACK ? IP_LOOPBACK : IP_PRIVATE;
    if (getifaddrs(&list) != 0) return links;
    for (const struct ifaddrs *i = list; i && links.cnt < LINKS_MAX; i = i->ifa_next) {
        if (!i->ifa_addr || i->ifa_addr->sa_family != AF_INET || !(i->ifa_flags & IFF_UP)) continue;
        struct ip_port a = ip_from_socket(i->ifa_addr);
        struct in_addr address;
        memcpy(&address, a.ip + 12, 4);
        if (ip_scope(&a) != scope || !lan_listens_at(o, address) || !(i->ifa_flags & (IFF_MULTICAST | IFF_LOOPBACK))) continue;
        struct link *link = &links.items[links.cnt++];
        (void)snprintf(link->name, sizeof link->name, "%.*s", (int)strcspn(i->ifa_name, ":"), i->ifa_name);
        link->address = address;
    }
    freeifaddrs(list);
    return links;
}

/* ---- finding others ---- */

/* Copies the value of a TXT key as one printable word; "?" if it is missing. */
static const char *text_value(AvahiStringList *txt, const char *key, char out[VALUE_CAP])
{
    const AvahiStringList *item = avahi_string_list_find(txt, key);
    size_t len = 0;
    for (size_t at = strlen(key) + 1; item && at < item->size && len < VALUE_CAP - 1; at++) {
        uint8_t byte = ((const uint8_t *)item + offsetof(AvahiStringList, text))[at];
        out[len++] = (char)(byte > ' ' && byte <= '~' ? byte : '?');
    }
    out[len] = 0;
    return len ? out : "?";
}

static void on_resolved(AvahiSServiceResolver *resolver, AvahiIfIndex interface, AvahiProtocol protocol, AvahiResolverEvent event,
                        const char *name, const char *type, const char *domain, const char *host, const AvahiAddress *address, uint16_t port,
                        AvahiStringList *txt, AvahiLookupResultFlags flags, void *self)
{
    (void)resolver, (void)interface, (void)protocol, (void)name, (void)type, (void)domain, (void)host, (void)flags;
    struct service *s = self;
    char genesis[VALUE_CAP], key[VALUE_CAP], network[VALUE_CAP], where[IP_TEXT_CAP];
    *s->hint = 0;
    if (event != AVAHI_RESOLVER_FOUND || !address || address->proto != AVAHI_PROTO_INET) return;
    const struct ip_port a = ip_of((struct in_addr){address->data.ipv4.address}, port);
    (void)snprintf(s->hint, sizeof s->hint, "%s %s %s %s", ip_format(&a, where), text_value(txt, "genesis", genesis), text_value(txt, "key", key),
                   text_value(txt, "network", network));
    lan_report("peer %s", s->hint);
}

static void on_browsed(AvahiSServiceBrowser *browser, AvahiIfIndex interface, AvahiProtocol protocol, AvahiBrowserEvent event, const char *name,
                       const char *type, const char *domain, AvahiLookupResultFlags flags, void *self)
{
    (void)browser, (void)flags, (void)self;
    mdns.failed |= event == AVAHI_BROWSER_FAILURE;
    for (struct service *s = mdns.services; s < mdns.services + SERVICES_MAX; s++) {
        if (event == AVAHI_BROWSER_REMOVE && s->resolver && s->interface == interface && strncmp(s->name, name, NAME_CAP - 1) == 0) {
            avahi_s_service_resolver_free(s->resolver);
            *s = (struct service){.resolver = NULL};
        } else if (event == AVAHI_BROWSER_NEW && !s->resolver) {
            s->interface = interface;
            (void)snprintf(s->name, sizeof s->name, "%s", name);
            s->resolver = avahi_s_service_resolver_new(mdns.server, interface, protocol, name, type, domain, AVAHI_PROTO_INET,
                                                       AVAHI_LOOKUP_USE_MULTICAST, on_resolved, s);
            return;
        }
    }
}

/* ---- announcing ---- */

static void on_group(AvahiServer *server, AvahiSEntryGroup *group, AvahiEntryGroupState state, void *self)
{
    (void)server, (void)group, (void)self;
    mdns.failed |= state == AVAHI_ENTRY_GROUP_COLLISION || state == AVAHI_ENTRY_GROUP_FAILURE;
}

/* The names come from the key, and no reverse names are published, so that several daemons can share a host. */
static bool announce(const struct lan_options *o)
{
    char name[NAME_CAP], host[NAME_CAP], genesis[80], key[80], network[80];
    (void)snprintf(name, sizeof name, "dsdn-%.16s", o->key);
    (void)snprintf(host, sizeof host, "dsdn-%.16s.local", o->key);
    (void)snprintf(genesis, sizeof genesis, "genesis=%.64s", o->genesis);
    (void)snprintf(key, sizeof key, "key=%.64s", o->key);
    (void)snprintf(network, sizeof network, "network=%.64s", o->network);
    AvahiSEntryGroup *group = avahi_s_entry_group_new(mdns.server, on_group, NULL);
    if (!group) return false;
    for (const struct link *l = mdns.links.items; l < mdns.links.items + mdns.links.cnt; l++) {
        AvahiAddress address = {.proto = AVAHI_PROTO_INET, .data.ipv4.address = l->address.s_addr};
        (void)avahi_server_add_address(mdns.server, group, (AvahiIfIndex)if_nametoindex(l->name), AVAHI_PROTO_INET, AVAHI_PUBLISH_NO_REVERSE, host,
                                       &address);
    }
    return avahi_server_add_service(mdns.server, group, AVAHI_IF_UNSPEC, AVAHI_PROTO_INET, 0, name, service_type, NULL, host, o->listen.port,
                                    genesis, key, network, NULL) == 0 &&
           avahi_s_entry_group_commit(group) == 0;
}

/* ---- the server ---- */

static void free_server(void)
{
    if (mdns.server) avahi_server_free(mdns.server);
    mdns.server = NULL;
    memset(mdns.services, 0, sizeof mdns.services);
}

static bool start_server(const struct lan_options *o)
{
    AvahiServerConfig config;
    unsigned seed = 0;
    (void)!getrandom(&seed, sizeof seed, 0);
    srand(seed); /* for Avahi's delays */
    avahi_server_config_init(&config);
    config.use_ipv6 = config.publish_aaaa_on_ipv4 = config.enable_wide_area = 0;
    config.publish_addresses = config.publish_hinfo = config.publish_workstation = config.publish_domain = 0;
    config.n_cache_entries_max = CACHE_MAX;
    for (uint32_t i = 0; i < mdns.links.cnt; i++) config.allow_interfaces = avahi_string_list_add(config.allow_interfaces, mdns.links.items[i].name);
    mdns.server = config.allow_interfaces ? avahi_server_new(avahi_threaded_poll_get(mdns.poll), &config, NULL, NULL, NULL) : NULL;
    avahi_server_config_free(&config);
    return mdns.server && (!o->listen.port || announce(o)) &&
           avahi_s_service_browser_new(mdns.server, AVAHI_IF_UNSPEC, AVAHI_PROTO_INET, service_type, NULL, AVAHI_LOOKUP_USE_MULTICAST, on_browsed,
                                       NULL);
}

static bool start_thread(void)
{
    if (mdns.poll) return true;
    mdns.poll = avahi_threaded_poll_new();
    if (mdns.poll && avahi_threaded_poll_start(mdns.poll) == 0) return true;
    if (mdns.poll) avahi_threaded_poll_free(mdns.poll);
    mdns.poll = NULL;
    return false;
}

void mdns_refresh(const struct lan_options *o)
{
    const struct links links = find_links(o);
    if (!start_thread()) {
        lan_report("problem no-mdns");
        return;
    }
    avahi_threaded_poll_lock(mdns.poll);
    if (mdns.failed || memcmp(&links, &mdns.links, sizeof links) != 0) {
        free_server();
        mdns.links = links;
        mdns.failed = false;
        if (links.cnt && !start_server(o)) mdns.failed = true;
    }
    if (mdns.failed || !links.cnt) lan_report("problem %s", links.cnt ? "no-mdns" : "no-lan");
    for (const struct service *s = mdns.services; s < mdns.services + SERVICES_MAX; s++)
        if (*s->hint) lan_report("peer %s", s->hint);
    avahi_threaded_poll_unlock(mdns.poll);
}

/* Freeing the server withdraws the announcement. */
void mdns_stop(void)
{
    if (!mdns.poll) return;
    (void)avahi_threaded_poll_stop(mdns.poll);
    free_server();
}
