/* connectivity.c: whether a daemon reaches its network: the input of the partition detector, and what follows from its verdict. */
#include "services/host/host.h"

#include "adapters/p2p/discovery.h"
#include "adapters/p2p/heights.h"
#include "roles/tables.h"
#include "services/host/control/feed.h"

enum { ROWS_MAX = 4096 /* that are searched for active nodes */ };

static const char advice[] = "run `dsdn peers check`, and see docs/reference/partitions.md";

/* The nodes and validators other than this process, and one coordinator. */
static uint32_t count_registered(const struct host *h, uint32_t quorum_size)
{
    const struct dsdn_state *s = host_state(h);
    const struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node];
    uint32_t cnt = 1 + quorum_size;
    for (uint32_t row = 0; row < nodes->row_end && row < ROWS_MAX && cnt <= PARTITION_PEERS_COUNTED; row++)
        cnt += dsdn_table_live(nodes, row) && dsdn_node_at(s, row)->role == ROLE_STORAGE && dsdn_node_at(s, row)->status == DSDN_NODE_ACTIVE;
    return cnt - (h->p2p->options.role != ROLE_NONE);
}

/* A validator that runs a coordinator with the same key is one peer, which counts as a coordinator and stands in for both. */
static uint8_t required_roles(const struct p2p *p)
{
    uint32_t roles = discovery_required(p->discovery);
    for (const struct swarm_peer *peer = NULL; (peer = swarm_next(p->swarm, peer));)
        if (peer->role == ROLE_COORDINATOR) roles &= ~(peer->standing.roles & 1u << ROLE_VALIDATOR);
    return (uint8_t)roles;
}

static void detect(struct host *h, const struct peer_census *links, uint64_t now_ms)
{
    struct p2p *p = h->p2p;
    struct partition_view v = {.role = p->options.role,
                               .has_state = h->has_state,
                               .required = required_roles(p),
                               .height = h->log.complete,
                               .has_coordinator_url = h->post.coordinators.configured_cnt && !h->post.away_ms,
                               .has_celestia = h->follower.options.url && !follower_away(&h->follower)};
    memcpy(v.connected, links->roles, sizeof v.connected);
    beacons_status(p->beacons, &v.beacons);
    v.registered = count_registered(h, v.beacons.quorum_size);
    if (partition_step(&h->connectivity.partition, &v, now_ms)) discovery_retry(p->discovery);
}

static void log_alarm(struct host *h)
{
    struct connectivity *r = &h->connectivity;
    char why[sizeof r->alarm.message];
    partition_explain(&r->partition, why, sizeof why);
    if (r->partition.state == PARTITION_ALARM) dsdn_trouble_on(&h->lines, &r->alarm, "partition", why, advice);
    if (!r->partition.signs) dsdn_trouble_off(&h->lines, &r->alarm, "partition");
}

void host_check_connectivity(struct host *h)
{
    struct connectivity *r = &h->connectivity;
    uint64_t now = clock_ticks();
    if (!h->p2p || now - r->checked_ms < PARTITION_STEP_MS) return;
    const struct discovery_counters *counters = discovery_counters(h->p2p->discovery);
    struct peer_census links = census_of_links(h->p2p->swarm);
    r->checked_ms = now;
    if (counters->dns_successes != r->dns_cnt) r->dns_ms = now;
    if (counters->pex_requests != r->pex_cnt) r->pex_ms = now;
    r->dns_cnt = counters->dns_successes;
    r->pex_cnt = counters->pex_requests;
    if (h->p2p->follower && !h->follower.light)
        detect(h, &links, now);
    else
        r->partition = (struct partition){.state = PARTITION_CONNECTED}; /* without a log it needs nobody in particular */
    /* Nobody looks for a daemon without a role by its key. */
    r->hidden = h->p2p->options.role == ROLE_NONE ? NULL : discovery_why_hidden(h->p2p->discovery);
    log_alarm(h);
    feed_add_peers(h->feed, links.roles);
    feed_add_partition(h->feed, &r->partition);
}

bool host_is_partitioned(const struct host *h)
{
    return h->connectivity.partition.state == PARTITION_CUT_OFF;
}

void host_connectivity_health(struct host *h)
{
    const struct partition *p = &h->connectivity.partition;
    char why[sizeof h->connectivity.alarm.message];
    if (h->p2p && !h->health.code && h->connectivity.hidden)
        health_because(&h->health, "NO_ADDRESS", "restart it with --peers '*:PORT', and with --address and its public IP address",
                       "it publishes no address that its peers can reach: %s", h->connectivity.hidden);
    if (!h->p2p || (p->state != PARTITION_CUT_OFF && (p->state != PARTITION_STARTING || h->health.code))) return;
    partition_explain(p, why, sizeof why);
    if (p->state == PARTITION_CUT_OFF)
        health_because(&h->health, "PARTITIONED", advice, "cut off from the network: %s", why);
    else
        health_because(&h->health, "WAITING_FOR_PEERS", "wait; `dsdn peers roles` shows what is missing", "%s", *why ? why : "looking for peers");
}
