#include "adapters/p2p/partition.h"

#include <stdio.h>

enum { STEP_MAX_MS = 5000 /* a process that was stopped for longer has not been listening */ };

#define BIT(n) ((uint8_t)(1u << (n)))

static uint64_t lesser(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static bool reaches_sequencer(const struct partition_view *v, bool beacon_is_fresh)
{
    return v->connected[ROLE_COORDINATOR] || beacon_is_fresh || v->has_coordinator_url;
}

/* A third of the registered peers, but no more than it has ever had. */
static bool has_few_peers(struct partition *p, const struct partition_view *v, uint64_t passed_ms)
{
    uint32_t registered = v->has_state ? v->registered : 0;
    p->peers = 0;
    for (unsigned role = 0; role < ROLE_CNT; role++) p->peers += v->connected[role];
    if (p->peers > p->peers_most) p->peers_most = p->peers;
    p->peers_needed = (uint32_t)lesser((lesser(registered, PARTITION_PEERS_COUNTED) + 2) / 3, p->peers_most);
    if (!p->peers_needed && v->role != ROLE_COORDINATOR) p->peers_needed = 1;
    p->few_ms = p->peers < p->peers_needed ? p->few_ms + passed_ms : 0;
    return p->few_ms >= PARTITION_GRACE_MS;
}

/* A coordinator cannot have a link to everybody, so for the others its beacon stands in for one. */
static bool misses_role(struct partition *p, const struct partition_view *v, uint64_t passed_ms, bool beacon_is_fresh)
{
    uint8_t required = v->has_state ? v->required : 0;
    bool lasted = false;
    p->missing = 0;
    for (unsigned role = 0; role < ROLE_CNT; role++) {
        bool by_beacon = role == ROLE_COORDINATOR && v->role != ROLE_COORDINATOR;
        bool present = by_beacon ? reaches_sequencer(v, beacon_is_fresh) : v->connected[role] > 0;
        bool absent = required & BIT(role) && !present;
        if (required & BIT(role) && present) p->found |= BIT(role);
        if (absent) p->missing |= BIT(role);
        p->missing_ms[role] = absent ? p->missing_ms[role] + passed_ms : 0;
        if (by_beacon)
            lasted |= absent && p->no_beacon_ms >= PARTITION_GRACE_MS;
        else
            lasted |= p->found & BIT(role) && p->missing_ms[role] >= PARTITION_GRACE_MS;
    }
    return lasted;
}

static bool is_silent(struct partition *p, const struct partition_view *v, uint64_t passed_ms)
{
    p->no_height_ms = v->height == p->height ? p->no_height_ms + passed_ms : 0;
    p->height = v->height;
    return v->role != ROLE_COORDINATOR && lesser(p->no_beacon_ms, p->no_height_ms) >= PARTITION_GRACE_MS;
}

static bool lacks_quorum(struct partition *p, const struct beacon_status *b, uint64_t passed_ms)
{
    bool enough = 3 * (uint64_t)b->quorum_heard >= 2 * (uint64_t)b->quorum_size;
    if (b->quorum_size && enough) p->had_quorum = true;
    p->no_quorum_ms = p->had_quorum && b->quorum_known && !enough ? p->no_quorum_ms + passed_ms : 0;
    return p->no_quorum_ms >= PARTITION_GRACE_MS;
}

static enum partition_state state_of(const struct partition *p, const struct partition_view *v, bool beacon_is_fresh)
{
    bool is_coordinator = v->role == ROLE_COORDINATOR;
    if (p->signs) return is_coordinator || reaches_sequencer(v, beacon_is_fresh) ? PARTITION_ALARM : PARTITION_CUT_OFF;
    bool needs_peers = !is_coordinator && !(v->has_celestia && v->has_coordinator_url);
    if (p->state != PARTITION_STARTING || !needs_peers) return PARTITION_CONNECTED;
    /* The only other holder of a role may be down for good. */
    bool waits = !v->has_state;
    for (unsigned role = 0; role < ROLE_CNT; role++) waits |= p->missing & BIT(role) && p->missing_ms[role] < PARTITION_GRACE_MS;
    return waits ? PARTITION_STARTING : PARTITION_CONNECTED;
}

static bool retry_is_due(struct partition *p, uint64_t now_ms)
{
    if (!p->signs) p->retry_ms = 0;
    if (!p->signs || (p->retry_ms && now_ms < p->retry_at_ms)) return false;
    p->retry_ms = p->retry_ms ? (uint32_t)lesser(2 * (uint64_t)p->retry_ms, PARTITION_RETRY_MAX_MS) : PARTITION_RETRY_MS;
    p->retry_at_ms = now_ms + p->retry_ms;
    return true;
}

bool partition_step(struct partition *p, const struct partition_view *v, uint64_t now_ms)
{
    if (p->stepped_ms && now_ms - p->stepped_ms < PARTITION_STEP_MS) return false;
    uint64_t passed_ms = p->stepped_ms ? lesser(now_ms - p->stepped_ms, STEP_MAX_MS) : 0;
    p->stepped_ms = now_ms;
    /* A beacon cannot be verified without a state. */
    p->no_beacon_ms = v->has_state ? lesser(p->no_beacon_ms + passed_ms, v->beacons.coordinator_age_ms) : 0;
    bool beacon_is_fresh = v->beacons.coordinator_age_ms != BEACON_NEVER && v->has_state && p->no_beacon_ms < PARTITION_GRACE_MS;
    p->signs = 0;
    if (has_few_peers(p, v, passed_ms)) p->signs |= BIT(SIGN_FEW_PEERS);
    if (misses_role(p, v, passed_ms, beacon_is_fresh)) p->signs |= BIT(SIGN_ROLE_MISSING);
    if (is_silent(p, v, passed_ms)) p->signs |= BIT(SIGN_SILENCE);
    if (lacks_quorum(p, &v->beacons, passed_ms)) p->signs |= BIT(SIGN_NO_QUORUM);
    p->state = state_of(p, v, beacon_is_fresh);
    return retry_is_due(p, now_ms);
}

const char *partition_state_name(enum partition_state state)
{
    static const char *const names[] = {"starting", "connected", "alarm", "partitioned"};
    return names[state];
}

const char *partition_sign_name(enum partition_sign sign)
{
    static const char *const names[SIGN_CNT] = {"few_peers", "role_missing", "silence", "no_quorum"};
    return names[sign];
}

static void add_clause(char *out, size_t cap, const char *clause, const char *more)
{
    size_t len = strlen(out);
    (void)snprintf(out + len, cap - len, "%s%s%s", len ? "; " : "", clause, more);
}

void partition_explain(const struct partition *p, char *out, size_t cap)
{
    *out = 0;
    if (p->signs & BIT(SIGN_FEW_PEERS))
        (void)snprintf(out, cap, "too few peers are connected: %u, and the minimum is %u", p->peers, p->peers_needed);
    for (unsigned role = 0; role < ROLE_CNT; role++)
        if (p->missing & BIT(role)) add_clause(out, cap, "no connection to a peer with the role ", peer_role_name((enum peer_role)role));
    if (p->signs & BIT(SIGN_SILENCE)) add_clause(out, cap, "no beacon and no new block of the DA layer for a minute", "");
    if (p->signs & BIT(SIGN_NO_QUORUM)) add_clause(out, cap, "fewer than two thirds of the validators can be heard", "");
}
