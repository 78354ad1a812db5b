/* lan.c: decides whether a daemon needs mDNS and port mapping, keeps the child process for them running, and uses its hints. */
#include "adapters/p2p/discovery.h"
#include "adapters/p2p/reach.h"
#include "net/backoff.h"
#include "services/host/p2p/lan_child.h"
#include "services/host/p2p/p2p.h"

#include <ifaddrs.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>

enum { TICK_MS = 200, ADDRESSES_MS = 10000, FIRST_RESTART_MS = 1000, RESTART_MAX_MS = 300000, STABLE_MS = 600000 };

enum { TASK_MDNS = 1, TASK_MAP = 2 };

struct p2p_lan {
    uv_timer_t timer;
    struct lan_child child;
    unsigned tasks; /* of the child */
    uint64_t started_ms, restart_ms, backoff_ms, addresses_ms;
    bool has_private_address, has_public_peer; /* once true, they stay so */
    struct ip_port mapped;                     /* port 0: none */
    uint32_t told;                             /* a bit for each problem that was logged */
    struct rate changes;
};

/* ---- what is needed ---- */

static bool has_private_address(const struct ip_port *bound)
{
    struct ifaddrs *list;
    bool found = false;
    if (ip_scope(bound) != IP_INVALID) return ip_is_v4(bound) && ip_scope(bound) == IP_PRIVATE;
    if (getifaddrs(&list) != 0) return false;
    for (const struct ifaddrs *i = list; i && !found; i = i->ifa_next) {
        if (!i->ifa_addr || i->ifa_addr->sa_family != AF_INET) continue;
        const struct ip_port a = ip_from_socket(i->ifa_addr);
        found = ip_scope(&a) == IP_PRIVATE;
    }
    freeifaddrs(list);
    return found;
}

/* Such a network is an experiment on one machine. */
static bool joins_through_loopback(const struct p2p_options *o)
{
    struct peer_name name;
    bool found = false;
    for (const char *const *text = o->static_peers; text && *text; text++) {
        if (peer_name_parse(*text, &name, NULL)) continue;
        if (name.numeric ? ip_scope(&name.address) != IP_LOOPBACK : strcmp(name.host, "localhost") != 0) return false;
        found = true;
    }
    return found && !(o->dns_seeds && *o->dns_seeds);
}

static void observe(struct p2p *p)
{
    struct p2p_lan *lan = p->lan;
    if (!lan->has_private_address && swarm_now(p->swarm) >= lan->addresses_ms) {
        const struct ip_port bound = listener_address(p->listener);
        lan->has_private_address = !joins_through_loopback(&p->options) && has_private_address(&bound);
        lan->addresses_ms = swarm_now(p->swarm) + ADDRESSES_MS;
    }
    for (const struct swarm_peer *peer = NULL; lan->has_private_address && !lan->has_public_peer && (peer = swarm_next(p->swarm, peer));)
        lan->has_public_peer = peer->outbound && ip_scope(&peer->address) == IP_PUBLIC;
}

/* Unless the operator asks for it, the router is not opened for a network that is private, for a port that somebody has forwarded
 * already, or for one that serves HTTP to the local network. */
static unsigned needed_tasks(const struct p2p *p)
{
    const struct p2p_options *o = &p->options;
    bool should_map = p->lan->has_public_peer && !o->address && !listener_serves_http_to_others(p->listener);
    bool mdns = o->mdns == P2P_ON || (o->mdns == P2P_AUTO && p->lan->has_private_address);
    bool map = o->port_mapping == P2P_ON || (o->port_mapping == P2P_AUTO && should_map);
    return (mdns && !dsdn_zero32(o->genesis) ? TASK_MDNS : 0u) | (map ? TASK_MAP : 0u);
}

/* ---- hints ---- */

/* The child repeats its hints, so one that is dropped here is only late. */
static bool set_mapped(struct p2p *p, const struct ip_port *address)
{
    static const struct rate_limit change_rate = {1, 10000, 8};
    if (ip_equal(&p->lan->mapped, address) || !rate_take(&p->lan->changes, change_rate, 1, swarm_now(p->swarm))) return false;
    p->lan->mapped = *address;
    reach_mapped(p->reach, address->port ? address : NULL);
    return true;
}

static void take_mapping(struct p2p *p, const struct lan_hint *h)
{
    char text[IP_TEXT_CAP];
    if (!set_mapped(p, &h->address)) return;
    p->lan->told &= ~0u << LAN_NO_LAN;
    dsdn_line(p->lines, DSDN_INFO, "peers", "the router maps %s to the peer port (%s)", ip_format(&h->address, text),
              h->by_upnp ? "UPnP" : "NAT-PMP");
}

static void take_problem(struct p2p *p, enum lan_problem problem)
{
    bool of_mapping = problem < LAN_NO_LAN;
    bool was_asked_for = (of_mapping ? p->options.port_mapping : p->options.mdns) == P2P_ON;
    if (of_mapping) (void)set_mapped(p, &(struct ip_port){.port = 0});
    if (p->lan->told >> problem & 1) return;
    p->lan->told |= 1u << problem;
    dsdn_line(p->lines, was_asked_for || problem == LAN_UNCONFINED ? DSDN_WARN : DSDN_INFO, "peers", "%s: %s",
              of_mapping ? "no port mapping" : problem == LAN_UNCONFINED ? "no mDNS or port mapping" : "no mDNS", lan_problem_text(problem));
}

static void take_hint(void *self, const struct lan_hint *h)
{
    struct p2p *p = self;
    const struct ip_port bound = listener_address(p->listener);
    enum ip_scope scope = ip_scope(&bound) == IP_LOOPBACK ? IP_LOOPBACK : IP_PRIVATE;
    if (h->kind == LAN_PROBLEM) take_problem(p, h->problem);
    if (h->kind == LAN_MAPPED && p->lan->tasks & TASK_MAP) take_mapping(p, h);
    if (h->kind == LAN_PEER && p->lan->tasks & TASK_MDNS && ip_scope(&h->address) == scope && dsdn_equal32(h->genesis, p->options.genesis))
        discovery_nearby(p->discovery, h->key, &h->address);
}

/* ---- the child ---- */

static int start_child(struct p2p *p, unsigned tasks, struct dsdn_error *error)
{
    const struct ip_port bound = listener_address(p->listener);
    char address[IP_TEXT_CAP], genesis[65], key[65];
    const char *arguments[12] = {"dsdn-lan", "--listen", ip_format(&bound, address), "--genesis", genesis, "--key", key, "--network",
                                 p->options.name ? p->options.name : ""};
    size_t cnt = 9;
    dsdn_hex_encode(p->options.genesis, 32, genesis);
    dsdn_hex_encode(p->options.key->public_key, 32, key);
    if (tasks & TASK_MDNS) arguments[cnt++] = "--mdns";
    if (tasks & TASK_MAP) arguments[cnt] = p->options.port_mapping == P2P_ON ? "--map-always" : "--map";
    p->lan->tasks = tasks;
    p->lan->started_ms = swarm_now(p->swarm);
    return lan_child_start(&p->lan->child, arguments, error);
}

/* The router keeps the mapping meanwhile, and the links do not depend on the child. */
static void restart_later(struct p2p *p, enum dsdn_level level, const char *why)
{
    struct p2p_lan *lan = p->lan;
    uint64_t now_ms = swarm_now(p->swarm);
    if (now_ms - lan->started_ms >= STABLE_MS) lan->backoff_ms = 0;
    if (lan->backoff_ms == RESTART_MAX_MS) level = DSDN_DEBUG;
    lan->backoff_ms = backoff_next(lan->backoff_ms, FIRST_RESTART_MS, RESTART_MAX_MS);
    lan->restart_ms = now_ms + lan->backoff_ms;
    dsdn_line(p->lines, level, "peers", "%s; mDNS and port mapping start again in %u s", why, (unsigned)(lan->backoff_ms / 1000));
}

static void child_ended(struct p2p *p)
{
    char why[64];
    int status = lan_child_stop(&p->lan->child);
    (void)snprintf(why, sizeof why, "dsdn-lan has ended with %s %d", WIFSIGNALED(status) ? "signal" : "status",
                   WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status));
    restart_later(p, status ? DSDN_WARN : DSDN_DEBUG, why); /* status 0: our whole process group was told to stop */
}

static void on_tick(uv_timer_t *timer)
{
    struct p2p *p = timer->data;
    struct p2p_lan *lan = p->lan;
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (lan->child.pid && !lan_child_read(&lan->child, 0, take_hint, p)) child_ended(p);
    observe(p);
    unsigned tasks = needed_tasks(p);
    if (tasks != lan->tasks) (void)lan_child_stop(&lan->child);
    if (!tasks || lan->child.pid || swarm_now(p->swarm) < lan->restart_ms) return;
    int rc = start_child(p, tasks, &error);
    if (rc == DSDN_E_NOT_FOUND) {
        dsdn_line(p->lines, DSDN_WARN, "peers", "no mDNS or port mapping: %s", error.message);
        (void)uv_timer_stop(timer);
    } else if (rc) {
        restart_later(p, DSDN_WARN, error.message);
    }
}

static int open_lan(struct p2p *p, struct dsdn_error *error)
{
    if (!p->listener || (p->options.mdns == P2P_OFF && p->options.port_mapping == P2P_OFF)) return DSDN_OK;
    p->lan = calloc(1, sizeof *p->lan);
    if (!p->lan) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for mDNS and port mapping");
    (void)uv_timer_init(&p->loop, &p->lan->timer);
    p->lan->timer.data = p;
    (void)uv_timer_start(&p->lan->timer, on_tick, 0, TICK_MS);
    return DSDN_OK;
}

static void on_closed(uv_handle_t *timer)
{
    free(timer);
}

static void close_lan(struct p2p *p)
{
    if (!p->lan) return;
    (void)lan_child_stop(&p->lan->child);
    uv_close((uv_handle_t *)&p->lan->timer, on_closed);
    p->lan = NULL;
}

const struct p2p_part lan_part = {open_lan, close_lan};
