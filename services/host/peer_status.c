/* peer_status.c: the peer network in /status and /metrics (docs/reference/metrics.md). */
#include "services/host/host.h"

#include "adapters/p2p/dht.h"
#include "adapters/p2p/discovery.h"
#include "adapters/p2p/gossip.h"
#include "adapters/p2p/guests.h"
#include "adapters/p2p/heights.h"
#include "adapters/p2p/soft.h"
#include "services/host/control/feed.h"
#include "services/host/p2p/reach.h"

static void write_heights(const struct heights *heights, struct dsdn_text *t)
{
    struct heights_status status;
    heights_status(heights, &status);
    dsdn_text_member_string(t, "source", status.from_peers ? "peers" : "celestia");
    dsdn_text_member_string(t, "assurance", status.expired ? "authorised" : "canonical");
    dsdn_text_key(t, "spans");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < status.span_cnt; i++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "first", status.spans[i].first);
        dsdn_text_member_u64(t, "last", status.spans[i].last);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_member_u64(t, "received", status.received);
    dsdn_text_member_u64(t, "served", status.served);
    dsdn_text_member_u64(t, "withheld", status.withheld);
    dsdn_text_member_u64(t, "false_responses", status.false_responses);
    dsdn_text_member_u64(t, "not_stored", status.not_stored);
}

static void write_soft(const struct soft *soft, struct dsdn_text *t)
{
    const struct soft_batch *batch;
    dsdn_text_key(t, "soft");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; (batch = soft_at(soft, i)); i++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "sequence", batch->sequence);
        dsdn_text_member_hex(t, "hash", batch->hash, 32);
        dsdn_text_member_hex(t, "signer", batch->signer, 32);
        dsdn_text_member_u64(t, "transactions", batch->transactions);
        dsdn_text_member_u64(t, "bytes", DSDN_BATCH_FIXED_LEN + batch->body.len);
        dsdn_text_member_u64(t, "received_ms", batch->since_ms);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

void host_write_peer_members(const struct host *h, struct dsdn_text *t)
{
    const struct p2p *p = h->p2p;
    const struct partition *partition = &h->connectivity.partition;
    const struct swarm_counters *counters = swarm_counters(p->swarm);
    struct peer_census known = census_of_book(discovery_book(p->discovery)), connected = census_of_links(p->swarm);
    dsdn_text_member_hex(t, "node_id", p->options.key->public_key, 32);
    dsdn_text_member_u64(t, "port", host_peer_port(h));
    dsdn_text_member_string(t, "state", partition_state_name(partition->state));
    feed_write_signs(partition->signs, t);
    dsdn_text_key(t, "operational");
    dsdn_text_bool(t, h->has_state && partition->state != PARTITION_STARTING && !partition->missing);
    census_write_roles("missing_roles", partition->missing, t);
    census_write("connected", &connected, t);
    census_write("known", &known, t);
    dsdn_text_member_u64(t, "received_bytes", counters->received);
    dsdn_text_member_u64(t, "sent_bytes", counters->sent);
    p2p_write_reach(p, t);
    if (!p->follower) return;
    write_soft(p->soft, t);
    dsdn_text_key(t, "heights");
    dsdn_text_open(t, '{');
    write_heights(p->heights, t);
    dsdn_text_close(t, '}');
}

void host_write_peers(const struct host *h, struct dsdn_text *t)
{
    if (!h->p2p) return;
    dsdn_text_key(t, "peers");
    dsdn_text_open(t, '{');
    host_write_peer_members(h, t);
    dsdn_text_close(t, '}');
}

/* OpenMetrics allows the type counter only for names that end in _total, so the other counts are declared as gauges. */
static void describe(struct dsdn_text *t, const char *name, const char *help)
{
    size_t len = strlen(name);
    bool counter = len > 6 && strcmp(name + len - 6, "_total") == 0;
    int family = (int)(counter ? len - 6 : len);
    dsdn_text_format(t, "# TYPE %.*s %s\n# HELP %.*s %s\n", family, name, counter ? "counter" : "gauge", family, name, help);
}

static void put(struct dsdn_text *t, const char *name, const char *help, uint64_t value)
{
    describe(t, name, help);
    dsdn_text_format(t, "%s %llu\n", name, (unsigned long long)value);
}

struct label {
    const char *name;
    unsigned cnt;
    const char *(*value)(unsigned index);
};

static const char *role_label(unsigned index)
{
    return peer_role_name((enum peer_role)index);
}

static const char *reason_label(unsigned index)
{
    return bye_reason_name((enum bye_reason)index);
}

static const char *from_label(unsigned index)
{
    static const char *const names[FROM_CNT] = {"peers_dat", "static_ip", "dns_seed"};
    return names[index];
}

static const char *sign_label(unsigned index)
{
    return partition_sign_name((enum partition_sign)index);
}

static const struct label by_role = {"role", ROLE_CNT, role_label}, by_class = {"class", CENSUS_CLASSES, census_class_name},
                          by_reason = {"reason", BYE_REASON_CNT, reason_label}, by_source = {"from", FROM_CNT, from_label},
                          by_sign = {"sign", SIGN_CNT, sign_label};

static void put_each(struct dsdn_text *t, const char *name, const char *help, const struct label *label, const uint64_t *values)
{
    describe(t, name, help);
    for (unsigned i = 0; i < label->cnt; i++)
        dsdn_text_format(t, "%s{%s=\"%s\"} %llu\n", name, label->name, label->value(i), (unsigned long long)values[i]);
}

static void put_bits(struct dsdn_text *t, const char *name, const char *help, const struct label *label, uint8_t bits)
{
    uint64_t values[8];
    for (unsigned i = 0; i < 8; i++) values[i] = bits >> i & 1;
    put_each(t, name, help, label, values);
}

static void put_census(struct dsdn_text *t, const char *const names[3], const char *help, struct peer_census c)
{
    uint64_t roles[ROLE_CNT], classes[CENSUS_CLASSES];
    for (unsigned i = 0; i < ROLE_CNT; i++) roles[i] = c.roles[i];
    for (unsigned i = 0; i < CENSUS_CLASSES; i++) classes[i] = c.classes[i];
    put(t, names[0], help, c.total);
    put_each(t, names[1], help, &by_role, roles);
    put_each(t, names[2], help, &by_class, classes);
}

static void put_links(const struct swarm *s, struct dsdn_text *t)
{
    static const char *const active[] = {"bootstrap_active_peers", "bootstrap_active_peers_by_role", "bootstrap_active_peers_by_class"};
    const struct swarm_counters *c = swarm_counters(s);
    put(t, "bootstrap_peer_connect_total", "peers dialled", c->dials);
    put(t, "bootstrap_peer_connect_success", "dials that led to a TLS connection", c->dials_connected);
    put(t, "bootstrap_handshake_total", "handshakes begun", c->handshakes);
    put(t, "bootstrap_handshake_success", "handshakes that succeeded", c->handshakes_succeeded);
    put_each(t, "bootstrap_handshake_failure", "handshakes that failed", &by_reason, c->handshake_failures);
    put_each(t, "bootstrap_handshake_role_discovered", "roles claimed in handshakes", &by_role, c->roles_seen);
    put_each(t, "bootstrap_handshake_class_discovered", "classes claimed in handshakes", &by_class, c->classes_seen);
    put_each(t, "bootstrap_peer_disconnect", "links that have ended", &by_reason, c->disconnects);
    put_census(t, active, "connected peers", census_of_links(s));
    put(t, "dsdn_peers_received_bytes_total", "bytes received on peer links, without TLS overhead", c->received);
    put(t, "dsdn_peers_sent_bytes_total", "bytes sent on peer links, without TLS overhead", c->sent);
    put(t, "dsdn_peers_bans_total", "peers banned", c->bans);
}

static void put_discovery(const struct discovery *d, struct dsdn_text *t)
{
    static const char *const known[] = {"bootstrap_peers_dat_size", "bootstrap_peers_dat_by_role", "bootstrap_peers_dat_by_class"};
    const struct discovery_counters *c = discovery_counters(d);
    put(t, "bootstrap_dns_resolve_total", "lookups of DNS seeds", c->dns_resolves);
    put(t, "bootstrap_dns_resolve_success", "lookups that returned an address", c->dns_successes);
    put(t, "bootstrap_dns_resolve_latency_ms", "duration of the last lookup", c->dns_latency_ms);
    put_census(t, known, "entries in the address book", census_of_book(discovery_book(d)));
    put(t, "bootstrap_pex_requests_total", "requests for peers, sent and served", c->pex_requests);
    put(t, "bootstrap_pex_role_filter_used", "requests for peers that named roles", c->pex_role_filter_used);
    put(t, "bootstrap_pex_via_bootstrap_node", "lists of peers received from bootstrap nodes", c->pex_via_bootstrap);
    put_each(t, "bootstrap_fallback_triggered", "times that a source of addresses gave too few links", &by_source, c->fallbacks);
    put(t, "bootstrap_time_to_first_required_peer_ms", "time until the first link with a required role; 0: none yet", c->first_required_ms);
}

static const char *reach_label(unsigned index)
{
    return reach_state_name((enum reach_state)index);
}

static void put_reach(const struct p2p *p, struct dsdn_text *t)
{
    static const struct label by_state = {"state", REACH_STATE_CNT, reach_label};
    const struct reach_status *s = reach_status(p->reach);
    const struct relay_counters *c = p2p_relay_counters(p);
    put_bits(t, "dsdn_reach_state", "1 for the way in which others reach this process", &by_state, (uint8_t)(1u << s->state));
    put(t, "dsdn_reach_relays", "relays at which this node has a reservation", s->relay_cnt);
    put(t, "dsdn_reach_checks_total", "checks of its own port that peers answered", s->checks);
    put(t, "dsdn_reach_dial_backs_total", "ports of peers that it checked", s->dial_backs);
    put(t, "dsdn_relay_reservations", "nodes for which it relays", s->reservation_cnt);
    put(t, "dsdn_relay_circuits", "circuits that are open or opening", c->open);
    /* It has no type: as a counter it would belong to the family of the gauge above. */
    dsdn_text_format(t, "# HELP dsdn_relay_circuits_total circuits joined\ndsdn_relay_circuits_total %llu\n", (unsigned long long)c->joined);
    put(t, "dsdn_relay_circuits_refused_total", "circuits refused, or ended for foreign traffic", c->refused);
    put(t, "dsdn_relay_bytes_total", "bytes relayed, in both directions", c->bytes);
}

static void put_gossip(const struct gossip_counters *c, struct dsdn_text *t)
{
    put(t, "dsdn_gossip_live_messages", "messages that are kept for neighbours", c->live);
    put(t, "dsdn_gossip_live_bytes", "size of the messages that are kept for neighbours", c->live_bytes);
    put(t, "dsdn_gossip_accepted_total", "messages whose head was accepted", c->accepted);
    put(t, "dsdn_gossip_delivered_total", "messages whose body is complete", c->delivered);
    put(t, "dsdn_gossip_ignored_total", "messages that were late or of no use", c->ignored);
    put(t, "dsdn_gossip_refused_total", "false messages and pieces", c->refused);
    put(t, "dsdn_gossip_body_bytes_total", "bytes of bodies received for the first time", c->body_bytes);
    put(t, "dsdn_gossip_duplicate_bytes_total", "bytes of bodies received again", c->duplicate_bytes);
    put(t, "dsdn_gossip_grafts_total", "GRAFT messages sent", c->grafts);
    put(t, "dsdn_gossip_prunes_total", "PRUNE messages sent", c->prunes);
    put(t, "dsdn_gossip_timeouts_total", "requests that a neighbour did not answer in time", c->timeouts);
}

static const char *withdrawal_label(unsigned index)
{
    return soft_reason_name((enum soft_reason)index);
}

static void put_soft(const struct soft *soft, struct dsdn_text *t)
{
    static const struct label by_withdrawal = {"reason", SOFT_REASON_CNT, withdrawal_label};
    const struct soft_counters *c = soft_counters(soft);
    put(t, "dsdn_soft_batches", "batches that are promised and not applied yet", soft_count(soft));
    put(t, "dsdn_soft_promised_total", "promises that this process has signed", c->promised);
    put(t, "dsdn_soft_confirmed_total", "batches that became soft", c->confirmed);
    put(t, "dsdn_soft_applied_total", "soft batches that were then applied", c->applied);
    put_each(t, "dsdn_soft_withdrawn_total", "soft batches whose promise was withdrawn", &by_withdrawal, c->withdrawn);
    put(t, "dsdn_soft_discredited_total", "signers that promised a false body", c->discredited);
}

static void put_dht(const struct dht *d, struct dsdn_text *t)
{
    const struct dht_counters c = dht_counters(d);
    put(t, "dsdn_dht_serving", "1 while this process is a server of the DHT", c.serving);
    put(t, "dsdn_dht_contacts", "servers in its buckets", c.contacts);
    put(t, "dsdn_dht_records", "peer records held for others", c.records);
    put(t, "dsdn_dht_service_records", "service records held for others", c.services);
    put(t, "dsdn_dht_lookups_total", "lookups of records and services", c.lookups);
    put(t, "dsdn_dht_lookups_found_total", "lookups that found something", c.lookups_found);
    put(t, "dsdn_dht_published_total", "publications that at least one server took", c.published);
    put(t, "dsdn_dht_dials_total", "short links dialled", c.dials);
    put(t, "dsdn_dht_requests_total", "requests served", c.served);
    put(t, "dsdn_dht_busy_total", "requests refused for their rate", c.busy);
    put(t, "dsdn_dht_false_records_total", "records with a false signature", c.false_records);
}

void host_write_peer_metrics(const struct host *h, struct dsdn_text *t)
{
    const struct partition *partition = &h->connectivity.partition;
    uint64_t sources = 0;
    put(t, "dsdn_partition_alarm", "1 while there is a sign of a network partition", partition->signs != 0);
    if (!h->p2p) return;
    put_bits(t, "dsdn_partition_sign", "1 for each sign of a partition", &by_sign, partition->signs);
    put_links(h->p2p->swarm, t);
    put_gossip(gossip_counters(h->p2p->gossip), t);
    if (h->p2p->soft) put_soft(h->p2p->soft, t);
    put_discovery(h->p2p->discovery, t);
    put_dht(h->p2p->dht, t);
    if (h->p2p->reach) put_reach(h->p2p, t);
    if (h->p2p->guests) put(t, "dsdn_guests", "browsers that are connected as guests", guests_count(h->p2p->guests));
    put_bits(t, "bootstrap_required_role_missing", "1 for each required role without a peer", &by_role, partition->missing);
    for (const struct swarm_peer *peer = NULL; (peer = swarm_next(h->p2p->swarm, peer));) sources += heights_claimed_by(peer) != 0;
    put(t, "bootstrap_blockchain_sync_started", "1 once a Celestia height has been read", h->log.complete != 0);
    put(t, "bootstrap_blockchain_peer_count", "connected peers that offer the log", sources);
}
