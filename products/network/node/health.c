/* health.c: whether the node can do what the log assigns to it; if not, why, and what to do. */
#include "views/events.h"
#include "views/tokens.h"
#include "services/host/p2p/reach.h"
#include "products/compute/node/images.h"
#include "products/network/node/private.h"
#include "roles/authority/repair.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/duties/retire.h"
#include "roles/registry/absence.h"
#include "roles/registry/queries.h"

enum {
    RELEASE_MS = 60000, /* a quarantine for declining ends within this time of the recovery */
    BRIEFLY_MS = 5000,
    FALLBACK_SILENT_MS = 10000
};

static void lacks_stake(struct health *h, const struct dsdn_state *s, const struct dsdn_row_node *n)
{
    char there[CLI_TOKENS_LEN], needed[CLI_TOKENS_LEN], lacks[CLI_TOKENS_LEN];
    uint64_t stake = dsdn_stake_of(s, n->id, n->operator, n->role), least = dsdn_stake_minimum(s, n->role, n->node_class);
    health_because(h, "NOT_ACTIVE", "add the missing stake: dsdn stake NODE TOKENS",
                   "this node is Quarantined: its stake is %s of %s tokens, %s are missing",
                   cli_tokens_text(stake, there), cli_tokens_text(least, needed), cli_tokens_text(least - stake, lacks));
}

/* The log tells it too, though later, once the node is quarantined for that reason. */
static bool cannot_reach(const struct node_service *p, const struct dsdn_row_node *n)
{
    if (dsdn_repair_quarantined(n)) return p->probed.verdict != PROBED_YES;
    return n->status == DSDN_NODE_ACTIVE && p->probed.verdict == PROBED_NO;
}

static void report_unreachable(struct health *h, const struct node_service *p, const struct dsdn_row_node *n)
{
    health_because(h, "UNREACHABLE",
                   "after an outage, wait a minute; otherwise open or forward the port, or register the right address: "
                   "dsdn node update NODE --addr HOST:PORT",
                   "the coordinator cannot reach this node at %.*s (it listens on port %u): %s", (int)n->address_len,
                   (const char *)n->address, p->port,
                   p->probed.verdict == PROBED_NO ? p->probed.reason : "it is quarantined until it passes a probe");
}

/* The coordinator's probe overrules the peers, who try only the address that they see. */
static bool has_no_route(const struct node_service *p, const struct dsdn_row_node *n)
{
    const struct p2p *p2p = p->host.p2p;
    bool serves = n->status == DSDN_NODE_ACTIVE || dsdn_repair_quarantined(n);
    return serves && p2p && p2p->reach && reach_status(p2p->reach)->state == REACH_UNREACHABLE && p->probed.verdict != PROBED_YES;
}

static void report_no_route(struct health *h, const struct node_service *p)
{
    char text[REACH_TEXT_CAP];
    health_because(h, "UNREACHABLE", "open or forward the port, or allow port mapping on the router; the node keeps looking for relays",
                   "this node is %s", p2p_reach_text(p->host.p2p, text));
}

static void report_absences(struct health *h, const struct dsdn_state *s, const struct dsdn_row_node *n)
{
    char until[40];
    event_time(dsdn_repair_return_ms(s, n), until, sizeof until);
    health_because(h, "NOT_ACTIVE", "keep the node running and reachable; the network's founders can readmit it sooner",
                   "this node is Quarantined until %s: it had %u recent outages that led to repairs, and each one extends this time", until,
                   dsdn_absences(s, n));
}

/* The log has one reason for nodes that decline and for those that do not answer. */
static bool awaits_release(const struct node_service *p, const struct dsdn_row_node *n)
{
    return dsdn_repair_quarantined(n) && p->probed.verdict != PROBED_NO && p->declined_ms && clock_ticks() - p->declined_ms < RELEASE_MS;
}

/* It has left, and no chunk can depend on it any more. */
static bool is_retired(const struct dsdn_state *s, uint32_t row)
{
    const struct dsdn_row_node *n = dsdn_node_at(s, row);
    return n->status == DSDN_NODE_CLOSED && n->retiring && !n->replica_cnt && !dsdn_departed(s, row);
}

/* What the log says about this node. */
static void judge_row(struct health *h, const struct node_service *p)
{
    static const char *const names[] = {"Pending", "Active", "Quarantined", "Banned", "Closed"};
    const struct dsdn_state *s = host_state(&p->host);
    uint32_t row = dsdn_node_find(s, p->key.public_key);
    uint8_t status = row == DSDN_NO_ROW ? 0 : dsdn_node_at(s, row)->status;
    if (row == DSDN_NO_ROW)
        health_because(h, "NOT_REGISTERED", enrol_advice(p), "this node is not registered%s",
                       DSDN_SETTING(s, gate_pilot) ? "; on this network only a listed operator can register it. The founders list one with "
                                                     "`dsdn-validator decide admit OPERATOR`"
                                                   : "");
    else if (status == DSDN_NODE_QUARANTINED && dsdn_gate_node_stake(s, dsdn_node_at(s, row)))
        lacks_stake(h, s, dsdn_node_at(s, row));
    else if (dsdn_isolation_quarantined(dsdn_node_at(s, row)))
        health_because(h, "NOT_ACTIVE", "keep all chunks on this node's own disk, and check its speed; otherwise retire the node",
                       "this node is Quarantined: it did not return blocks while the other holders held them back");
    else if (p->probed.verdict != PROBED_NO && dsdn_repair_return_ms(s, dsdn_node_at(s, row)) > dsdn_head(s)->time_ms)
        report_absences(h, s, dsdn_node_at(s, row));
    else if (has_no_route(p, dsdn_node_at(s, row)))
        report_no_route(h, p);
    else if (awaits_release(p, dsdn_node_at(s, row)))
        health_because(h, "NOT_ACTIVE", "wait", "this node is Quarantined until the coordinator sees that it takes chunks again");
    else if (cannot_reach(p, dsdn_node_at(s, row)))
        report_unreachable(h, p, dsdn_node_at(s, row));
    else if (dsdn_repair_quarantined(dsdn_node_at(s, row)))
        health_because(h, "NOT_ACTIVE", "keep it running; it is readmitted within minutes, or after leave_ms if it was out for 72 hours in 30 days",
                       "this node is Quarantined");
    else if (is_retired(s, row))
        health_because(h, "NOT_ACTIVE", "withdraw its stake with `dsdn stake NODE TOKENS --withdraw`",
                       "this node is retired, and may be switched off");
    else if (status == DSDN_NODE_CLOSED)
        health_because(h, "NOT_ACTIVE", "`dsdn node retire NODE` shows whether it can be switched off; after a theft of its operator's key, keep it running",
                       "this node is Closed");
    else if (status != DSDN_NODE_ACTIVE)
        health_because(h, "NOT_ACTIVE",
                status == DSDN_NODE_PENDING ? "wait until the network admits it"
                                            : "`dsdn-replay why --table node` shows the events that caused this",
                "this node is %s", status <= DSDN_NODE_CLOSED ? names[status] : "?");
    else if (compute_full(p))
        health_because(h, "DISK", "free some disk space; until then workloads go to other nodes", "%s", compute_full(p));
    else if (p->lacks.code)
        health_because(h, "ISOLATION", "docs/reference/image-hosting.md lists the requirements; or run the node without --compute-linux", "%s",
                       p->lacks.message);
    else
        images_health(p, h);
}

static void judge_files(struct health *h, const struct dsdn_node_counts *node)
{
    if (!node->checked)
        health_because(h, "CHECKING", "wait", "the stored files are being compared with the log");
    else if (node->missing)
        health_because(h, "RESTORING", "wait, and replace no other disk meanwhile; `dsdn-node errors` lists what fails",
                       "replicas that lack their file or their proof: %u", node->missing);
}

static const struct dsdn_trouble *submission_trouble(const struct node_service *p)
{
    return p->relays.blocked.on ? &p->relays.blocked : post_blocked(&p->host.post, clock_ticks());
}

/* Nothing here follows from the node's status in the log, or a quarantine would keep itself going. */
enum dsdn_decline node_declines(const struct node_service *p)
{
    const struct host *host = &p->host;
    if (host->full.on) return host->full.read_only ? DSDN_DECLINE_DISK : DSDN_DECLINE_FULL;
    if (host->health.clock_unfit) return DSDN_DECLINE_CLOCK;
    if (!p->follows) return p->followed_ms && clock_ticks() - p->followed_ms > BRIEFLY_MS ? DSDN_DECLINE_BEHIND : DSDN_DECLINE_BRIEFLY;
    if (submission_trouble(p) || host_is_partitioned(host)) return DSDN_DECLINE_SUBMIT;
    return p->runs_twice ? DSDN_DECLINE_TWICE : p->disk.declines;
}

/* The host stays live until its requests to silent validators time out, so their responses are counted here. */
static bool follows_fallback(struct node_service *p)
{
    const struct follower *f = &p->host.follower;
    uint64_t responses = 0, now = clock_ticks();
    for (enum dsdn_da_kind kind = DSDN_DA_QUORUM; kind <= DSDN_DA_EMERGENCY; kind++)
        if (f->router.layers[kind]) responses += dsdn_da_health(f->router.layers[kind]).responses;
    if (responses != p->fallback_responses) p->fallback_ms = now;
    p->fallback_responses = responses;
    bool heard = f->fallback.peers_current || (responses && now - p->fallback_ms < FALLBACK_SILENT_MS);
    return heard && p->host.phase == HOST_LIVE && p->host.has_state && follower_away(f);
}

void node_health(void *self, struct health *h, bool reading)
{
    struct node_service *p = self;
    struct dsdn_node_counts node;
    p->follows = follows_fallback(p) || (reading && p->host.phase != HOST_STALLED);
    if (p->follows || !p->followed_ms) p->followed_ms = clock_ticks();
    if (!reading) return;
    dsdn_node_counts(p->node, &node);
    p->runs_twice = node.twice;
    const struct dsdn_trouble *blocked = submission_trouble(p);
    if (p->upkeep.disk.on)
        health_because(h, "DISK", p->upkeep.disk.advice, "%s", p->upkeep.disk.message);
    else if (node.twice)
        health_because(h, "RUNS_TWICE",
                       "stop the process with the older disk, then restart the other; a second node needs its own key, in a new data directory",
                       "another process is running with this node's key, and the two report different disks");
    else if (p->disk.over_quota)
        health_because(h, "FULL", "raise --quota, or register less: dsdn node update NODE --capacity-gb N",
                       "the quota of %llu GiB is reached before the registered capacity", (unsigned long long)p->options->quota_gb);
    else if (!p->relays.blocked.on && !(blocked && p->declined_ms)) /* these put the stake at risk, and can have caused the status */
        judge_row(h, p);
    if (blocked && !h->code)
        health_because(h, "CANNOT_SUBMIT", blocked->advice ? blocked->advice : "check the Celestia node and its token",
                       "proofs cannot be submitted: %s", blocked->message);
    if (!h->code) judge_files(h, &node);
}
