#include "services/host/p2p/lan_search.h"

#include "net/clock.h"
#include "services/host/p2p/lan_child.h"

#include <stdio.h>

enum {
    /* The question is sent after 0, 1, 3 and 7 seconds.  A peer that has just answered somebody else ignores it, so even a search
     * that has an answer waits for three rounds, or it could miss a second network. */
    SEARCH_MS = 8000,
    LEAST_MS = 4000,
    STEP_MS = 100,
    PEERS_KEPT = 4,
    NETWORKS_SHOWN = 3,
};

struct search {
    const struct config *config;
    const char *problem;
    struct lan_hint peers[PEERS_KEPT]; /* of the first network */
    struct lan_hint networks[NETWORKS_SHOWN]; /* a peer of each */
    uint32_t peer_cnt, network_cnt;
};

/* Announcements have a question mark for each space. */
static bool is_named(const struct lan_hint *h, const char *name)
{
    size_t i = 0;
    while (name[i] && h->network[i] && (h->network[i] == name[i] || h->network[i] == '?')) i++;
    return !name[i] && !h->network[i];
}

static bool is_wanted(const struct config *c, const struct lan_hint *h)
{
    if (h->kind != LAN_PEER || ip_scope(&h->address) != IP_PRIVATE) return false;
    return dsdn_zero32(c->genesis) ? !c->network_id || is_named(h, c->network_id) : dsdn_equal32(c->genesis, h->genesis);
}

static void take(void *self, const struct lan_hint *h)
{
    struct search *s = self;
    uint32_t network = 0, peer = 0;
    if (h->kind == LAN_PROBLEM) s->problem = lan_problem_text(h->problem);
    if (!is_wanted(s->config, h)) return;
    while (network < s->network_cnt && !dsdn_equal32(s->networks[network].genesis, h->genesis)) network++;
    if (network == s->network_cnt && network < NETWORKS_SHOWN) s->networks[s->network_cnt++] = *h;
    while (peer < s->peer_cnt && !ip_equal(&s->peers[peer].address, &h->address)) peer++;
    if (network == 0 && peer == s->peer_cnt && peer < PEERS_KEPT) s->peers[s->peer_cnt++] = *h;
}

static int refuse_several(const struct search *s, struct dsdn_error *error)
{
    char list[NETWORKS_SHOWN * 80] = "", genesis[9], address[IP_TEXT_CAP];
    for (const struct lan_hint *h = s->networks; h < s->networks + s->network_cnt; h++) {
        size_t len = strlen(list);
        dsdn_hex_encode(h->genesis, 4, genesis);
        (void)snprintf(list + len, sizeof list - len, "%s\"%.24s\" (genesis %s) at %.21s", len ? ", " : "", h->network, genesis,
                       ip_format(&h->address, address));
    }
    return dsdn_fail(error, DSDN_E_USAGE, "--join lan: several networks have answered; pass the address of one to --join: %s", list);
}

static int add_peers(const struct search *s, struct config *c, struct dsdn_error *error)
{
    for (const struct lan_hint *h = s->peers; h < s->peers + s->peer_cnt; h++) {
        char key[65], address[IP_TEXT_CAP], entry[sizeof key + sizeof address];
        dsdn_hex_encode(h->key, 32, key);
        (void)snprintf(entry, sizeof entry, "%s@%s", key, ip_format(&h->address, address));
        if (!config_list_add(&c->static_peers, entry)) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    }
    return DSDN_OK;
}

int lan_search(struct config *c, struct dsdn_error *error)
{
    static const char *const arguments[] = {"dsdn-lan", "--mdns", NULL};
    static const char otherwise[] = "--join also takes a ticket, or a peer as HOST:PORT";
    struct search s = {.config = c};
    struct lan_child child;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (lan_child_start(&child, arguments, &why)) return dsdn_fail(error, DSDN_E_IO, "--join lan: %s. %s", why.message, otherwise);
    for (uint64_t begun_ms = clock_ticks(); !s.problem && clock_ticks() - begun_ms < (s.network_cnt ? LEAST_MS : SEARCH_MS);)
        if (!lan_child_read(&child, STEP_MS, take, &s)) s.problem = "dsdn-lan has ended unexpectedly";
    (void)lan_child_stop(&child);
    if (s.problem) return dsdn_fail(error, DSDN_E_IO, "--join lan: %s. %s", s.problem, otherwise);
    if (s.network_cnt > 1) return refuse_several(&s, error);
    if (s.network_cnt) return add_peers(&s, c, error);
    return dsdn_fail(error, DSDN_E_IO, "--join lan: no peer%s has answered on the local network within %d s. %s",
                     c->network_id || !dsdn_zero32(c->genesis) ? " of this network" : "", SEARCH_MS / 1000, otherwise);
}
