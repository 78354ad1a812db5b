#include "roles/authority/liveness.h"

#include "log/array.h"
#include "roles/amount.h"
#include "roles/reducers.h"
#include "roles/registry/queries.h"
#include "roles/rent/queries.h"
#include "roles/storage/queries.h"
#include "roles/storage/stripe.h"

#include <stdlib.h>

enum {
    GRACE_MAX_MS = 450000,
    PROBES_PER_GRACE = 15,
    STEPS_PER_GRACE = 5, /* a jump of the network's clock counts as a fifth of the grace period at most */
    SPACING_MS = 200,    /* between two probes of a node, however fast the network's clock runs */
    RETRY_MS = 1000,
    QUICK_RETRIES = 6,
    RECENT_MS = 5000,
    SLOW_MS = 3000,
    OUTAGE_MS = 5000,       /* a shorter failure causes no event, and is not counted */
    GRACES_PER_OUTAGE = 16, /* one outage is forgiven in this time: two hours */
    OUTAGES_ALLOWED = 12,
    OUTAGES_MAX = 14,
    GRACES_PER_PROOF = 8, /* a node that has answered is not asked again for an hour, however long its assignments wait */
    SURVEY_MS = 1000,
    SLICE_CHUNKS = 8192, /* of a survey, in each SLICE_MS: about 1 % of a core */
    SLICE_MS = 50
};

void dsdn_liveness_free(struct dsdn_liveness *l)
{
    free(l->nodes);
    l->nodes = NULL;
    l->cnt = l->cap = 0;
    free(l->transfers.items);
    l->transfers = (struct dsdn_transfers){.items = NULL};
}

uint64_t dsdn_liveness_grace(const struct dsdn_state *s)
{
    uint64_t grace = (uint64_t)DSDN_SETTING(s, liveness_timeout_ms) / 4 * 3;
    return grace < GRACE_MAX_MS ? grace : GRACE_MAX_MS;
}

static int by_id(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

static struct dsdn_node_health *lookup(const struct dsdn_liveness *l, const uint8_t id[32])
{
    return l->cnt ? bsearch(id, l->nodes, l->cnt, sizeof *l->nodes, by_id) : NULL;
}

struct dsdn_node_health *dsdn_liveness_find(const struct dsdn_liveness *l, const uint8_t id[32])
{
    struct dsdn_node_health *h = lookup(l, id);
    return h && h->watched ? h : NULL;
}

bool dsdn_liveness_recent(const struct dsdn_liveness *l, struct dsdn_node_health *h)
{
    uint64_t age_ms = h->probes ? l->now.ticks_ms - h->probed_ticks : UINT64_MAX;
    /* Renew the result before it expires.  A gap would drop the planned event, and restart its batch's delay. */
    h->wanted |= age_ms > RECENT_MS / 2;
    return age_ms <= RECENT_MS;
}

bool dsdn_liveness_unstable(const struct dsdn_liveness *l, const struct dsdn_node_health *h)
{
    return h->forgiven_ms > l->now.log_ms + l->grace_ms * GRACES_PER_OUTAGE * OUTAGES_ALLOWED;
}

bool dsdn_liveness_wants_proof(const struct dsdn_liveness *l, const struct dsdn_node_health *h)
{
    return h->assigned && !h->asked && !h->stalled && h->idle_ms >= l->grace_ms / 2;
}

uint32_t dsdn_node_bad_replicas(const struct dsdn_node_health *h)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < h->doubt_cnt; i++) cnt += h->doubts[i].strikes >= DSDN_LIVENESS_STRIKES;
    return cnt;
}

static uint32_t doubt_index(const struct dsdn_node_health *h, const uint8_t chunk[32])
{
    uint32_t i = 0;
    while (i < h->doubt_cnt && !dsdn_equal32(h->doubts[i].chunk, chunk)) i++;
    return i;
}

static void doubt_remove(struct dsdn_node_health *h, uint32_t i)
{
    h->doubts[i] = h->doubts[--h->doubt_cnt];
}

const struct dsdn_row_replica *dsdn_liveness_replica(const struct dsdn_state *s, const uint8_t chunk[32], const uint8_t node[32])
{
    uint8_t key[64];
    memcpy(key, chunk, 32);
    memcpy(key + 32, node, 32);
    uint32_t replica = dsdn_replica_find(s, key);
    uint32_t row = dsdn_chunk_find(s, chunk);
    if (replica == DSDN_NO_ROW || row == DSDN_NO_ROW || dsdn_chunk_to_go(s, row)) return NULL;
    return dsdn_replica_at(s, replica);
}

static bool held_live(const struct dsdn_state *s, const uint8_t chunk[32], const uint8_t node[32])
{
    const struct dsdn_row_replica *r = dsdn_liveness_replica(s, chunk, node);
    return r && r->state == DSDN_REPLICA_LIVE;
}

/* The chunk, if the node must be able to serve it; otherwise NULL.  A withheld replica still counts when it is suspect.  Otherwise its
 * sweep would readmit a node that serves nothing, which would then take its replicas back from those that do. */
static const struct dsdn_row_chunk *must_serve(const struct dsdn_state *s, const struct dsdn_node_health *h, const uint8_t chunk[32])
{
    const struct dsdn_row_replica *r = dsdn_liveness_replica(s, chunk, h->id);
    const uint32_t i = doubt_index(h, chunk);
    const bool is_withheld = i < h->doubt_cnt && h->doubts[i].is_withheld;
    if (!r || (r->state != DSDN_REPLICA_LIVE && !(r->state == DSDN_REPLICA_SUSPECT && is_withheld))) return NULL;
    return dsdn_chunk_at(s, dsdn_chunk_find(s, chunk));
}

static void survey_doubts(const struct dsdn_state *s, struct dsdn_node_health *h)
{
    for (uint32_t i = h->doubt_cnt; i--;) {
        struct dsdn_doubt *d = &h->doubts[i];
        const struct dsdn_row_replica *r = dsdn_liveness_replica(s, d->chunk, h->id);
        if (r && r->state == DSDN_REPLICA_LIVE) d->is_withheld = !r->deadline_ms && r->since_ms > d->noted_ms;
        if (!must_serve(s, h, d->chunk)) doubt_remove(h, i);
    }
}

/* Adds a node to the counts of Active nodes (by 1), or takes it out of them (by -1). */
static void tally(struct dsdn_liveness *l, const struct dsdn_node_health *h, int by)
{
    if (!h->watched || !h->active) return;
    if (!h->probes)
        l->pending += (uint32_t)by;
    else if (!h->strikes)
        l->up += (uint32_t)by;
    else if (h->holds)
        l->down += (uint32_t)by;
    if (h->declined_ticks && !h->strikes) l->declining += (uint32_t)by;
}

/* ---- survey ---- */

/* Registering is cheap, and one stake can be used for node after node.  So a node that was never admitted, or has
 * neither replicas nor its stake, cannot make the coordinator connect anywhere. */
static bool worth_watching(const struct dsdn_state *s, uint32_t row)
{
    const struct dsdn_row_node *n = dsdn_node_at(s, row);
    if (!dsdn_table_live(&s->tables[dsdn_TABLE_node], row) || n->role != DSDN_NODE_ROLE_STORAGE) return false;
    return n->status == DSDN_NODE_ACTIVE || n->replica_cnt ||
           (n->status == DSDN_NODE_QUARANTINED && n->cause == DSDN_CAUSE_DECISION && !dsdn_gate_node_stake(s, n));
}

static bool add_new_nodes(struct dsdn_liveness *l, const struct dsdn_state *s)
{
    uint32_t rows = s->tables[dsdn_TABLE_node].row_end;
    uint32_t cnt = l->cnt;
    for (uint32_t row = 0; row < rows; row++) cnt += worth_watching(s, row) && !lookup(l, dsdn_node_at(s, row)->id);
    if (cnt == l->cnt) return true;
    if (!ARRAY_RESERVE(l->nodes, l->cap, cnt)) return false;
    struct dsdn_node_health *nodes = l->nodes;
    for (uint32_t row = 0, at = l->cnt; row < rows; row++) {
        if (!worth_watching(s, row) || lookup(l, dsdn_node_at(s, row)->id)) continue;
        nodes[at] = (struct dsdn_node_health){.watched = false};
        memcpy(nodes[at++].id, dsdn_node_at(s, row)->id, 32);
    }
    l->cnt = cnt;
    qsort(nodes, cnt, sizeof *nodes, by_id);
    return true;
}

/* A failure of the coordinator's own network quarantines nobody, and a node that only declines chunks has no strikes. */
static void count_downtime(struct dsdn_liveness *l, const struct dsdn_state *s, const struct dsdn_row_node *n, struct dsdn_node_health *h)
{
    if (h->active || !h->strikes || !n->liable_cnt || !l->counted_clock) return;
    uint64_t step_ms = dsdn_capped_sub(dsdn_clock_latest(s), l->counted_clock), out_ms = dsdn_capped_sub(l->batch_ms, n->status_ms);
    dsdn_downtime_add(&h->downtime, l->batch_ms, step_ms < out_ms ? step_ms : out_ms);
    l->downtime_changed = true;
}

static void survey_node(struct dsdn_liveness *l, const struct dsdn_state *s, const struct dsdn_row_node *n,
                        struct dsdn_node_health *h)
{
    char address[sizeof h->address] = {0};
    memcpy(address, n->address, n->address_len < sizeof n->address ? n->address_len : sizeof n->address);
    /* The strikes stay: changing the address again and again must not postpone the repair. */
    h->wanted |= strcmp(address, h->address) != 0;
    memcpy(h->address, address, sizeof address);
    h->watched = true;
    h->active = n->status == DSDN_NODE_ACTIVE;
    h->found = (struct dsdn_node_survey){.holds = n->replica_cnt && h->active}; /* survey_chunk adds the others */
    if (h->active) h->holds = h->found.holds;
    dsdn_isolation_survey(&h->isolation, n);
    count_downtime(l, s, n, h);
    survey_doubts(s, h);
    if (dsdn_chunk_find(s, h->sample) == DSDN_NO_ROW) memset(h->sample, 0, 32);
    tally(l, h, 1);
    l->totals.unreachable += dsdn_node_unreachable(h);
    l->totals.reachable += !dsdn_node_unreachable(h) && h->contact_ticks;
    l->totals.declining += !dsdn_node_unreachable(h) && h->declined_ticks;
    l->lagging += !dsdn_node_unreachable(h) && dsdn_decline_concerns_log(h->decline);
    l->totals.unknown += !dsdn_node_unreachable(h) && !h->contact_ticks;
}

/* Reservoir sampling: each paid byte of a node is equally likely, so small chunks of its own hide no large ones. */
static void offer_sample(struct dsdn_liveness *l, struct dsdn_node_health *h, const struct dsdn_row_chunk *k)
{
    l->random = l->random * 6364136223846793005u + 1442695040888963407u;
    uint32_t weight = (k->size + DSDN_RENT_LEAST - 1) / DSDN_RENT_LEAST;
    h->found.seen += weight;
    if ((l->random >> 32) * h->found.seen >> 32 < weight) memcpy(h->found.sample, k->chunk, 32);
}

static bool serves(const struct dsdn_node_health *h, const uint8_t chunk[32])
{
    uint32_t i = doubt_index(h, chunk);
    if (dsdn_node_unreachable(h) || dsdn_node_bad_replicas(h) == DSDN_LIVENESS_DOUBTS) return false;
    return i == h->doubt_cnt || h->doubts[i].strikes < DSDN_LIVENESS_STRIKES;
}

/* A piece that no node serves can still be read if k others of its stripe are served. */
static bool decodable(const struct dsdn_state *s, uint32_t chunk, struct dsdn_node_health *const *by_row)
{
    struct dsdn_stripe stripe;
    uint32_t served = 0;
    if (!dsdn_stripe_of(s, chunk, &stripe)) return false;
    for (uint32_t row = 0; row < stripe.n; row++) {
        const struct dsdn_row_chunk *k = stripe.piece[row] == DSDN_NO_ROW ? NULL : dsdn_chunk_at(s, stripe.piece[row]);
        bool any = false;
        for (uint32_t i = 0; k && i < k->holders_cnt && !any; i++) {
            const struct dsdn_node_health *h = by_row[k->holders[i]];
            any = h && held_live(s, k->chunk, h->id) && serves(h, k->chunk);
        }
        served += any;
    }
    return served >= stripe.k;
}

/* Returns whether nodes serve the chunk, or enough of its stripe. */
static bool survey_chunk(struct dsdn_liveness *l, const struct dsdn_state *s, uint32_t row,
                         struct dsdn_node_health *const *by_row)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
    bool stored = k->live_cnt || k->suspects_cnt || (!dsdn_zero32(k->content) && !k->open_ms);
    uint32_t available = 0;
    if (!stored || dsdn_chunk_to_go(s, row)) return false;
    for (uint32_t i = 0; i < k->holders_cnt; i++) {
        struct dsdn_node_health *h = by_row[k->holders[i]];
        if (h) h->found.holds = true;
        if (!h || (k->live_cnt < k->holders_cnt && !held_live(s, k->chunk, h->id))) continue;
        offer_sample(l, h, k);
        dsdn_isolation_offer(&h->found.isolation, k, l->random);
        if (serves(h, k->chunk))
            available++;
        else
            l->found.unavailable++;
    }
    for (uint32_t i = 0; i < k->suspects_cnt; i++) {
        struct dsdn_node_health *h = by_row[k->suspects[i]];
        if (h && k->live_cnt < dsdn_object_at(s, k->object)->rf) h->found.holds = true;
        if (h && h->isolation.confined) dsdn_isolation_offer(&h->found.isolation, k, l->random + l->now.ticks_ms);
    }
    l->found.available += available;
    l->found.degraded += available < dsdn_object_at(s, k->object)->rf;
    bool served = available || decodable(s, row, by_row);
    l->found.lost += !served;
    return served;
}

/* ---- nodes that do not follow the log ---- */

static void survey_duties(struct dsdn_liveness *l, const struct dsdn_state *s, uint32_t row, bool served,
                          struct dsdn_node_health *const *by_row)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
    for (uint32_t i = 0; i < k->holders_cnt; i++) {
        struct dsdn_node_health *h = by_row[k->holders[i]];
        if (!h || (k->live_cnt == k->holders_cnt && h->idle_ms < l->grace_ms / 2) || dsdn_chunk_to_go(s, row)) continue;
        const struct dsdn_row_replica *r = dsdn_replica_at(s, dsdn_query_replica(s, row, k->holders[i]));
        bool assigned = r->state == DSDN_REPLICA_ASSIGNED;
        bool is_long = assigned && dsdn_transfer_is_long(s, row); /* judged by its progress instead */
        if (is_long) dsdn_transfers_note(&l->transfers, s, row, r, served);
        h->found.assigned |= assigned && !is_long;
        h->found.fetchable |= assigned && !is_long && k->live_cnt;
        h->found.asked |= !assigned && r->deadline_ms;
    }
}

/* Half of the timeout, unless the rules do not allow two heartbeats in that time. */
static uint64_t quiet_limit(const struct dsdn_state *s)
{
    uint64_t limit_ms = (uint64_t)DSDN_SETTING(s, liveness_timeout_ms) / 2;
    uint64_t least_ms = 2 * ((uint64_t)DSDN_SETTING(s, heartbeat_min_interval_ms) + 1000);
    return limit_ms > least_ms ? limit_ms : least_ms;
}

/* While no node at all is heard from, the fault may be with Celestia or the coordinator, and the decisive time does not count. */
static void survey_progress(struct dsdn_liveness *l, const struct dsdn_state *s, uint32_t node, uint64_t step_ms,
                            struct dsdn_node_health *h)
{
    uint32_t row = dsdn_sys_nonce_find(s, h->id);
    uint64_t limit_ms = quiet_limit(s);
    uint64_t nonce = row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(s, row)->highest, half_ms = l->grace_ms / 2;
    if (nonce != h->nonce) {
        if (h->idle_ms >= half_ms && !h->stalled) h->rest_ms = l->batch_ms + l->grace_ms * GRACES_PER_PROOF;
        h->nonce = nonce;
        h->quiet_ms = h->idle_ms = l->silent_ms = 0;
    } else {
        bool waits = h->seen ? h->assigned && (h->idle_ms < half_ms || h->asked) : h->fetchable;
        bool counts = h->idle_ms < half_ms || l->silent_ms < half_ms;
        if (waits && counts && l->batch_ms >= h->rest_ms) h->idle_ms += step_ms;
        if (dsdn_node_at(s, node)->last_seen_ms && l->silent_ms < limit_ms / 2) h->quiet_ms += step_ms;
    }
    bool stalled = h->idle_ms >= l->grace_ms || h->quiet_ms >= limit_ms;
    h->wanted |= stalled != h->stalled;
    h->stalled = stalled;
    l->stalled += stalled && h->holds && !h->misses;
}

/* The time since the last survey; a jump of the network's clock is no time in which a node could have acted. */
static uint64_t survey_step(struct dsdn_liveness *l)
{
    uint64_t step = l->surveyed_ms && l->batch_ms > l->surveyed_ms ? l->batch_ms - l->surveyed_ms : 0;
    l->surveyed_ms = l->batch_ms;
    return step < l->grace_ms / STEPS_PER_GRACE ? step : l->grace_ms / STEPS_PER_GRACE;
}

static bool survey_begin(struct dsdn_liveness *l, const struct dsdn_state *s)
{
    if (!add_new_nodes(l, s)) return false;
    l->found = (struct dsdn_liveness_totals){.available = 0};
    l->totals.reachable = l->totals.unreachable = l->totals.unknown = l->totals.declining = 0;
    l->up = l->down = l->pending = l->declining = l->lagging = 0;
    for (uint32_t i = 0; i < l->cnt; i++) l->nodes[i].watched = false;
    for (uint32_t row = 0; row < s->tables[dsdn_TABLE_node].row_end; row++)
        if (worth_watching(s, row)) survey_node(l, s, dsdn_node_at(s, row), lookup(l, dsdn_node_at(s, row)->id));
    if (l->counted_clock < dsdn_clock_latest(s)) l->counted_clock = dsdn_clock_latest(s);
    return true;
}

static void adopt_findings(struct dsdn_liveness *l, struct dsdn_node_health *h)
{
    bool keeps_sample = (h->misses || h->stalled) && !dsdn_zero32(h->sample);
    tally(l, h, -1);
    h->holds = h->found.holds;
    tally(l, h, 1);
    h->assigned = h->found.assigned;
    h->fetchable = h->found.fetchable;
    h->asked = h->found.asked;
    h->seen = keeps_sample ? 0 : h->found.seen;
    if (h->seen) memcpy(h->sample, h->found.sample, 32);
    h->isolation.seen = h->found.isolation.seen;
    memcpy(h->isolation.spare, h->found.isolation.spare, 32);
}

static void survey_end(struct dsdn_liveness *l, const struct dsdn_state *s, struct dsdn_node_health *const *by_row)
{
    uint64_t step_ms = survey_step(l);
    l->silent_ms += step_ms;
    l->next_chunk = l->stalled = 0;
    l->totals.available = l->found.available;
    l->totals.unavailable = l->found.unavailable;
    l->totals.degraded = l->found.degraded;
    l->totals.lost = l->found.lost;
    dsdn_transfers_prune(&l->transfers);
    for (uint32_t row = 0; row < s->tables[dsdn_TABLE_node].row_end; row++) {
        if (!by_row[row]) continue;
        adopt_findings(l, by_row[row]);
        survey_progress(l, s, row, step_ms, by_row[row]);
    }
}

static bool survey_slice(struct dsdn_liveness *l, const struct dsdn_state *s)
{
    const struct dsdn_table *chunks = &s->tables[dsdn_TABLE_chunk], *nodes = &s->tables[dsdn_TABLE_node];
    struct dsdn_node_health **by_row = calloc((size_t)nodes->row_end + 1, sizeof(struct dsdn_node_health *));
    if (!by_row) return false;
    for (uint32_t row = 0; row < nodes->row_end; row++)
        if (dsdn_table_live(nodes, row)) by_row[row] = dsdn_liveness_find(l, dsdn_node_at(s, row)->id);
    for (uint32_t i = 0; i < SLICE_CHUNKS && l->next_chunk < chunks->row_end; i++) {
        uint32_t row = l->next_chunk++;
        if (dsdn_table_live(chunks, row)) survey_duties(l, s, row, survey_chunk(l, s, row, by_row), by_row);
    }
    if (l->next_chunk >= chunks->row_end) survey_end(l, s, by_row);
    free((void *)by_row);
    return true;
}

int dsdn_liveness_step(struct dsdn_liveness *l, const struct dsdn_state *s, struct dsdn_liveness_clock now,
                       struct dsdn_error *error)
{
    l->now = now;
    l->grace_ms = dsdn_liveness_grace(s);
    l->batch_ms = dsdn_head(s)->time_ms;
    if (l->down && !l->pending && dsdn_liveness_distrusts(l)) l->distrusted_ms = now.log_ms;
    if (now.ticks_ms < l->survey_ticks) return DSDN_OK;
    bool surveyed = (l->next_chunk || survey_begin(l, s)) && survey_slice(l, s);
    l->survey_ticks = now.ticks_ms + (l->next_chunk ? SLICE_MS : SURVEY_MS);
    return surveyed ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to watch %u nodes", s->tables[dsdn_TABLE_node].row_end);
}

/* ---- probes ---- */

static bool is_due(const struct dsdn_liveness *l, const struct dsdn_node_health *h)
{
    if (!h->watched || h->probing) return false;
    if (h->probes && l->now.ticks_ms - h->probed_ticks < SPACING_MS) return false;
    return h->wanted || l->now.ticks_ms >= h->due_ticks ||
           l->now.log_ms >= h->probed_log_ms + l->grace_ms / PROBES_PER_GRACE;
}

/* A new failure is repeated until it is confirmed.  Confirmed ones take every other turn, so that a replica
 * that is served again is cleared. */
static const uint8_t *chunk_to_check(const struct dsdn_node_health *h)
{
    for (uint32_t i = 0; i < h->doubt_cnt; i++)
        if (h->doubts[i].strikes < DSDN_LIVENESS_STRIKES) return h->doubts[i].chunk;
    bool again = h->doubt_cnt == DSDN_LIVENESS_DOUBTS || (h->doubt_cnt && h->probes % 2);
    return again ? h->doubts[h->probes / 2 % h->doubt_cnt].chunk : h->sample;
}

static enum dsdn_probe_lane lane_of(const struct dsdn_node_health *h)
{
    if (h->active) return h->slow ? DSDN_LANE_SLOW : DSDN_LANE_PROMPT;
    return h->slow || !h->probes ? DSDN_LANE_ABSENT : DSDN_LANE_PROMPT;
}

static bool has_room(const struct dsdn_liveness *l, enum dsdn_probe_lane lane)
{
    return !l->probes_max || lane == DSDN_LANE_PROMPT ||
           l->running[lane] < l->probes_max / (lane == DSDN_LANE_SLOW ? 2 : 4);
}

bool dsdn_liveness_next(struct dsdn_liveness *l, const struct dsdn_state *s, struct dsdn_probe *out)
{
    struct dsdn_node_health *h = NULL; /* the one that has waited longest */
    for (uint32_t i = 0; i < l->cnt; i++) {
        struct dsdn_node_health *other = &l->nodes[i];
        if (is_due(l, other) && has_room(l, lane_of(other)) && (!h || other->begun_ticks < h->begun_ticks)) h = other;
    }
    if (!h) return false;
    h->probing = true;
    h->begun_ticks = l->now.ticks_ms;
    h->lane = lane_of(h);
    l->running[h->lane]++;
    *out = (struct dsdn_probe){.size = 0};
    memcpy(out->node, h->id, 32);
    memcpy(out->address, h->address, sizeof out->address);
    const struct dsdn_row_chunk *k = must_serve(s, h, chunk_to_check(h));
    /* The tree of a chunk of protocol version 1 need not be over blocks. */
    if (!k || (dsdn_zero32(k->content) && k->leaf_size != DSDN_BLOCK)) return true;
    memcpy(out->chunk, k->chunk, 32);
    memcpy(out->leaf_root, k->leaf_root, 32);
    out->size = k->size;
    return true;
}

/* Returns true while a failure is new enough to deserve another probe at once. */
static bool note_check(const struct dsdn_liveness *l, struct dsdn_node_health *h, const uint8_t chunk[32],
                       bool passed)
{
    uint32_t i = doubt_index(h, chunk);
    if (passed) {
        if (i == h->doubt_cnt) return false;
        doubt_remove(h, i);
        return true;
    }
    if (i == DSDN_LIVENESS_DOUBTS) return false;
    if (i == h->doubt_cnt) {
        h->doubts[h->doubt_cnt++] = (struct dsdn_doubt){.noted_ms = l->batch_ms};
        memcpy(h->doubts[i].chunk, chunk, 32);
    }
    return ++h->doubts[i].strikes <= DSDN_LIVENESS_STRIKES;
}

/* Only time between two failed probes counts, so an outage of the coordinator or of the DA layer does not. */
static void note_strike(const struct dsdn_liveness *l, struct dsdn_node_health *h)
{
    uint64_t step = l->now.log_ms > h->probed_log_ms ? l->now.log_ms - h->probed_log_ms : 0;
    uint64_t most = l->grace_ms / STEPS_PER_GRACE;
    h->passes = 0;
    if (h->strikes++) {
        h->failing_ms += step < most ? step : most;
        return;
    }
    h->failed_ticks = l->now.ticks_ms;
    h->failed_log_ms = l->now.log_ms;
}

/* Counts the outage that has just ended, unless the coordinator's own network may have caused it. */
static void note_return(const struct dsdn_liveness *l, struct dsdn_node_health *h)
{
    uint64_t each_ms = l->grace_ms * GRACES_PER_OUTAGE;
    uint64_t latest_ms = l->now.log_ms + each_ms * OUTAGES_MAX;
    if (h->strikes < DSDN_LIVENESS_STRIKES || h->probed_ticks - h->failed_ticks < OUTAGE_MS) return;
    if (l->distrusted_ms >= h->failed_log_ms) return;
    h->forgiven_ms = (h->forgiven_ms > l->now.log_ms ? h->forgiven_ms : l->now.log_ms) + each_ms;
    if (h->forgiven_ms > latest_ms) h->forgiven_ms = latest_ms;
}

/* A node that is out of service for declining is released within seconds of its recovery. */
static uint64_t probe_interval(const struct dsdn_liveness *l, const struct dsdn_node_health *h)
{
    uint64_t usual_ms = l->grace_ms / PROBES_PER_GRACE;
    return h->declined_ticks && !h->misses && usual_ms > RECENT_MS ? RECENT_MS : usual_ms;
}

void dsdn_liveness_done(struct dsdn_liveness *l, const struct dsdn_probe *probe, enum dsdn_probe_result result)
{
    struct dsdn_node_health *h = lookup(l, probe->node);
    bool reached = result != DSDN_PROBE_UNREACHABLE;
    l->results[result]++;
    l->running[h->lane]--;
    h->probing = h->wanted = false;
    h->due_ticks = l->now.ticks_ms + RETRY_MS;
    if (result == DSDN_PROBE_SKIPPED) {
        h->probed_log_ms = l->now.log_ms;
        return;
    }
    tally(l, h, -1);
    bool soon = reached && probe->size && note_check(l, h, probe->chunk, result == DSDN_PROBE_PASSED);
    h->misses = reached ? 0 : h->misses + 1;
    h->slow = !reached || l->now.ticks_ms - h->begun_ticks > SLOW_MS;
    if (reached) {
        h->contact_ticks = l->now.ticks_ms;
        h->contact_unix_ms = l->now.unix_ms;
        if (!probe->declines || !h->declined_ticks) h->declined_ticks = probe->declines ? l->now.ticks_ms : 0;
        h->decline = probe->declines;
    }
    if (!reached || h->stalled || dsdn_node_bad_replicas(h) == DSDN_LIVENESS_DOUBTS) {
        note_strike(l, h);
        soon |= h->strikes <= QUICK_RETRIES;
    } else {
        note_return(l, h);
        soon |= h->strikes != 0;
        h->passes++;
        h->strikes = 0;
        h->failing_ms = 0;
    }
    h->probes++;
    h->probed_ticks = l->now.ticks_ms;
    h->probed_log_ms = l->now.log_ms;
    if (!soon) h->due_ticks = l->now.ticks_ms + probe_interval(l, h);
    tally(l, h, 1);
}
