/* invite.c: the addresses in the ticket of a running daemon. */
#include "services/host/control/peer_requests.h"

#include "adapters/p2p/discovery.h"
#include "services/host/p2p/pipes.h"
#include "services/host/tickets.h"
#include "sinks/rows/votes.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <stdio.h>

enum family { FAMILY_V4 = 1, FAMILY_V6 = 2, FAMILY_ANY = FAMILY_V4 | FAMILY_V6 };

static enum family family_of(const struct ip_port *a)
{
    return ip_is_v4(a) ? FAMILY_V4 : FAMILY_V6;
}

/* The address of the widest scope that an interface has; IPv4 if there is a choice. */
static struct ip_port interface_address(enum family family)
{
    struct ip_port best = {.port = 0};
    struct ifaddrs *all;
    if (getifaddrs(&all) != 0) return best;
    for (const struct ifaddrs *i = all; i; i = i->ifa_next) {
        if (!i->ifa_addr || !(i->ifa_flags & IFF_UP) || (i->ifa_addr->sa_family != AF_INET && i->ifa_addr->sa_family != AF_INET6)) continue;
        struct ip_port a = ip_from_socket(i->ifa_addr);
        if (!(family_of(&a) & family)) continue;
        if (2 * ip_scope(&a) + ip_is_v4(&a) > 2 * ip_scope(&best) + ip_is_v4(&best)) best = a;
    }
    freeifaddrs(all);
    return best;
}

bool peers_own_address(const struct host *h, char out[TICKET_ADDRESS_CAP])
{
    const struct p2p *p = h->p2p;
    const struct peer_record *record = discovery_record(p->discovery);
    const char *given = p->options.address;
    struct ip_port address;
    if (!p->listener) return false;
    if (given && !ip_parse(given, host_peer_port(h), &address)) {
        int len = strchr(given, ':') ? snprintf(out, TICKET_ADDRESS_CAP, "%s", given) : snprintf(out, TICKET_ADDRESS_CAP, "%s:%u", given, host_peer_port(h));
        return len < TICKET_ADDRESS_CAP;
    }
    if (!given) address = record && record->address_cnt ? record->addresses[0] : listener_address(p->listener);
    if (ip_scope(&address) == IP_INVALID) {
        address = interface_address(FAMILY_ANY);
        address.port = host_peer_port(h);
    }
    (void)ip_format(&address, out);
    return ip_scope(&address) != IP_INVALID;
}

static bool has_peer(const struct ticket *ticket, const uint8_t key[32])
{
    for (uint32_t i = 0; i < ticket->peer_cnt; i++)
        if (dsdn_equal32(ticket->peers[i].key, key)) return true;
    return false;
}

/* A link that went through a relay keeps the address at which the peer did not answer.  A coordinator has an open port, whoever
 * dialled; without those that dialled in, the ticket of the first member of a committee would name only itself. */
static bool was_reached(const struct p2p *p, const struct swarm_peer *peer)
{
    const struct connection_remote *remote = pipes_remote(p->pipes, peer);
    bool listens = peer->outbound || (peer->standing.role == ROLE_COORDINATOR && peer->hello.port);
    return listens && !(remote && remote->way == WAY_RELAY);
}

/* Registered peers come first, because they stay. */
static void add_other_peers(const struct p2p *p, struct ticket *ticket)
{
    struct ip_port own;
    enum ip_scope least = !ticket->peer_cnt ? IP_LOOPBACK : ip_parse(ticket->peers[0].address, P2P_PORT, &own) ? ip_scope(&own) : IP_PUBLIC;
    for (int strangers = 0; strangers < 2; strangers++)
        for (const struct swarm_peer *peer = NULL;
             ticket->peer_cnt < TICKET_PEERS && (peer = swarm_next(p->swarm, peer));) {
            if (!was_reached(p, peer) || ip_scope(&peer->address) < least || has_peer(ticket, peer->key))
                continue;
            if (!strangers && peer->standing.role == ROLE_NONE) continue;
            struct ticket_peer *added = &ticket->peers[ticket->peer_cnt++];
            memcpy(added->key, peer->key, 32);
            struct ip_port address = peer->address;
            if (!peer->outbound) address.port = peer->hello.port;
            (void)ip_format(&address, added->address);
        }
}

/* ---- the other address family ---- */

struct wanted_address {
    enum family family;
    enum ip_scope least;
};

/* False: the ticket has both families, or a name that may have both, or is only for this machine. */
static bool lacks_family(const struct ticket *ticket, struct wanted_address *wanted)
{
    struct ip_port first, other;
    if (!ip_parse(ticket->peers[0].address, P2P_PORT, &first) || ip_scope(&first) == IP_LOOPBACK) return false;
    *wanted = (struct wanted_address){ip_is_v4(&first) ? FAMILY_V6 : FAMILY_V4, ip_scope(&first)};
    for (uint32_t i = 1; i < ticket->peer_cnt; i++)
        if (ip_parse(ticket->peers[i].address, P2P_PORT, &other) && family_of(&other) == wanted->family) return false;
    return true;
}

/* In a full ticket it replaces the last peer. */
static bool add_if_wanted(struct ticket *ticket, struct wanted_address wanted, const uint8_t key[32], const struct ip_port *address)
{
    if (family_of(address) != wanted.family || ip_scope(address) < wanted.least) return false;
    if (ticket->peer_cnt < TICKET_PEERS) ticket->peer_cnt++;
    struct ticket_peer *last = &ticket->peers[ticket->peer_cnt - 1];
    memcpy(last->key, key, 32);
    (void)ip_format(address, last->address);
    return true;
}

static bool add_from_record(struct ticket *ticket, struct wanted_address wanted, const struct peer_record *record)
{
    for (uint32_t i = 0; record && i < record->address_cnt; i++)
        if (add_if_wanted(ticket, wanted, record->key, &record->addresses[i])) return true;
    return false;
}

static bool add_own(const struct host *h, struct ticket *ticket, struct wanted_address wanted)
{
    const struct p2p *p = h->p2p;
    if (!p->listener || p->options.address) return false;
    const struct ip_port bound = listener_address(p->listener);
    if (ip_scope(&bound) != IP_INVALID || ip_is_v4(&bound)) return false; /* only * listens on both */
    struct ip_port address = interface_address(wanted.family);
    address.port = host_peer_port(h);
    return add_from_record(ticket, wanted, discovery_record(p->discovery)) || add_if_wanted(ticket, wanted, p->options.key->public_key, &address);
}

/* A host with only one family needs one address of it: ours, or else that of a peer that we have reached. */
static void add_other_family(const struct host *h, struct ticket *ticket)
{
    const struct p2p *p = h->p2p;
    struct wanted_address wanted;
    struct peer_record record;
    if (!lacks_family(ticket, &wanted) || add_own(h, ticket, wanted)) return;
    for (const struct swarm_peer *peer = NULL; (peer = swarm_next(p->swarm, peer));) {
        const struct book_entry *e = was_reached(p, peer) ? book_find(discovery_book(p->discovery), peer->key) : NULL;
        if (e && book_record(e, &record) && add_from_record(ticket, wanted, &record)) return;
    }
}

/* ---- DNS names ---- */

/* NULL: a bootstrap node. */
static const struct dsdn_state *state_of(const struct host *h)
{
    return h->follower.light ? host_state(h) : p2p_state(h->p2p);
}

/* Replaces the peer's IP address if `text` names the same port.  A name without a dot means nothing elsewhere. */
static bool take_name(struct ticket_peer *peer, const char *text)
{
    struct peer_name name;
    struct ip_port at;
    if (!text || !ticket_address_valid(text) || peer_name_parse(text, &name, NULL) || !strchr(name.host, '.')) return false;
    if (!ip_parse(peer->address, P2P_PORT, &at) || ip_scope(&at) == IP_LOOPBACK || at.port != name.address.port) return false;
    (void)snprintf(peer->address, sizeof peer->address, "%s", text);
    return true;
}

/* A name outlasts an address.  It comes from the settings, the committee's file or the log. */
static void prefer_name(const struct host *h, struct ticket_peer *peer)
{
    const struct config_list *dialed = &h->peering.dialed.static_peers;
    const struct dsdn_state *s = state_of(h);
    char logged[TICKET_ADDRESS_CAP] = "";
    struct peer_name name;
    if (dsdn_equal32(peer->key, h->p2p->options.key->public_key) && (h->p2p->options.address || take_name(peer, h->peering.seat))) return;
    const uint32_t row = s && rows_offered(s) ? dsdn_node_find(s, peer->key) : DSDN_NO_ROW;
    if (row != DSDN_NO_ROW) memcpy(logged, dsdn_node_at(s, row)->address, dsdn_node_at(s, row)->address_len);
    if (take_name(peer, logged)) return;
    for (uint32_t i = 0; i < dialed->cnt; i++) {
        const char *at = strchr(dialed->items[i], '@');
        if (at && !peer_name_parse(dialed->items[i], &name, NULL) && dsdn_equal32(name.key, peer->key) && take_name(peer, at + 1)) return;
    }
}

/* ---- the ticket ---- */

int peers_write_invitation(const struct host *h, struct dsdn_text *t, struct dsdn_error *error)
{
    const struct p2p_options *o = &h->p2p->options;
    struct ticket ticket = {.peer_cnt = 0};
    char text[TICKET_TEXT_CAP];
    if (!h->has_state) return dsdn_fail(error, DSDN_E_AGAIN, "the log is still being read, so a ticket would be out of date");
    memcpy(ticket.genesis, o->genesis, 32);
    (void)snprintf(ticket.name, sizeof ticket.name, "%s", o->name ? o->name : "");
    memcpy(ticket.peers[0].key, o->key->public_key, 32);
    ticket.peer_cnt = peers_own_address(h, ticket.peers[0].address);
    add_other_peers(h->p2p, &ticket);
    if (!ticket.peer_cnt)
        return dsdn_fail(error, DSDN_E_USAGE, "this %s knows no address to put into a ticket: restart it with --address HOST", h->service->name);
    for (uint32_t i = 0; i < ticket.peer_cnt; i++) prefer_name(h, &ticket.peers[i]);
    add_other_family(h, &ticket);
    const struct ticket_issuer issuer = {state_of(h) ? &h->follower : NULL, h->p2p, &h->checkpoints};
    int rc = ticket_issue(&issuer, &ticket, text, error);
    if (rc) return rc;
    dsdn_text_member_string(t, "ticket", text);
    dsdn_text_member_hex(t, "genesis", ticket.genesis, 32);
    dsdn_text_member_u64(t, "header_height", ticket.header.height);
    dsdn_text_member_u64(t, "header_time_ms", ticket.header.time_ms);
    if (!dsdn_zero32(ticket.checkpoint.root)) dsdn_text_member_u64(t, "checkpoint", ticket.checkpoint.sequence);
    dsdn_text_key(t, "addresses");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < ticket.peer_cnt; i++) dsdn_text_string(t, ticket.peers[i].address);
    dsdn_text_close(t, ']');
    return DSDN_OK;
}
