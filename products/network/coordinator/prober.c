#include "products/network/coordinator/prober.h"

#include "roles/authority/repair.h"
#include "roles/storage/copies.h"
#include "roles/storage/queries.h"
#include "products/network/coordinator/coordinator.h"
#include "products/network/coordinator/downtime_file.h"
#include "sinks/transfer/credit.h"

#include <errno.h>
#include <sys/random.h>

/* Repairs in flight into or out of one node: 32 small chunks, or two of 64 MiB. */
enum { HEALS_PER_NODE = 32, HEAL_BYTES = 4 << 20 };

enum {
    POLL_GAP_MS = 1000,   /* a longer time between two polls is the coordinator's own delay */
    JITTER_FROM_MS = 5000 /* shorter intervals between probes are not varied */
};

static int fill_random(void *out, size_t len, struct dsdn_error *error)
{
    return getrandom(out, len, 0) == (ssize_t)len ? DSDN_OK : dsdn_fail_errno(error, errno, "random bytes");
}

int prober_open(struct coordinator *c, struct dsdn_authority_options *authority, struct dsdn_error *error)
{
    struct prober *p = &c->prober;
    const struct coordinator_options *o = c->seq.options;
    uint8_t seed[32];
    authority->heals_node = HEALS_PER_NODE;
    authority->heal_bytes = HEAL_BYTES;
    /* The nodes of a mock network are only rows, and a single run ends before probes could decide anything. */
    if (o->once || (o->api && o->api->mock)) return DSDN_OK;
    int rc = fill_random(seed, sizeof seed, error);
    if (!rc) rc = fill_random(&p->liveness.random, sizeof p->liveness.random, error);
    if (rc) return rc;
    dsdn_sign_key_from_seed(&p->key, seed);
    p->liveness.probes_max = PROBES_AT_ONCE;
    p->enabled = true;
    downtime_file_read(c);
    authority->liveness = &p->liveness;
    return DSDN_OK;
}

void prober_close(struct prober *p)
{
    for (size_t i = 0; i < PROBES_AT_ONCE; i++)
        if (p->slots[i].running) dsdn_check_end(&p->slots[i].check);
    trials_close(p->trials);
    progress_close(p->progress);
    dsdn_liveness_free(&p->liveness);
}

static bool is_overdrawn(const struct coordinator *c, const struct dsdn_node_health *h)
{
    const struct dsdn_state *s = host_state(&c->seq.host);
    uint32_t row = dsdn_node_find(s, h->id);
    return row != DSDN_NO_ROW && dsdn_repair_overdrawn(s, h, dsdn_node_at(s, row));
}

/* The log is public (/events).  It does not say how a connection failed, or a registered address would be a
 * way to scan the coordinator's own network. */
static void log_change(const struct coordinator *c, const struct probe_slot *slot,
                       const struct dsdn_node_health *before, const struct dsdn_node_health *after)
{
    char node[17];
    char chunk[17];
    dsdn_hex_encode(after->id, 8, node);
    dsdn_hex_encode(slot->probe.chunk, 8, chunk);
    if (dsdn_node_unreachable(after) && !dsdn_node_unreachable(before))
        dsdn_line(c->seq.lines, DSDN_WARN, "repair", "node %s does not answer at its registered address", node);
    else if (dsdn_node_unreachable(before) && !dsdn_node_unreachable(after))
        dsdn_line(c->seq.lines, DSDN_INFO, "repair", "node %s is reachable again", node);
    if (after->passes && !before->passes && !after->active && is_overdrawn(c, after))
        dsdn_line(c->seq.lines, DSDN_WARN, "repair", "node %s was out for 72 hours in 30 days, so it stays out until its replicas are rebuilt", node);
    if (after->declined_ticks && !before->declined_ticks)
        dsdn_line(c->seq.lines, DSDN_WARN, "repair", "node %s cannot store new chunks, and gets none: %s", node, dsdn_decline_text(after->decline));
    else if (before->declined_ticks && !after->declined_ticks)
        dsdn_line(c->seq.lines, DSDN_INFO, "repair", "node %s can store chunks again", node);
    if (after->stalled && after->strikes == 1)
        dsdn_line(c->seq.lines, DSDN_WARN, "repair", "node %s has stopped following the log", node);
    if (dsdn_node_bad_replicas(after) > dsdn_node_bad_replicas(before))
        dsdn_line(c->seq.lines, DSDN_WARN, "repair", "node %s failed the spot check of chunk %s", node, chunk);
    if (after->isolation.evidence == DSDN_ISOLATION_EVIDENCE && before->isolation.evidence < DSDN_ISOLATION_EVIDENCE)
        dsdn_line(c->seq.lines, DSDN_WARN, "repair", "node %s fails its isolation probes: it does not store its replicas", node);
}

/* A trial must end while the holds last, even if the coordinator was busy: that affects control trials just as often. */
static void judge_isolation(struct prober *p, const struct probe_slot *slot, enum dsdn_probe_result result, uint64_t now_ms)
{
    bool passed = result == DSDN_PROBE_PASSED && (!slot->trial || now_ms - slot->begun_ms <= PROBE_MAX_MS);
    if (result != DSDN_PROBE_PASSED && result != DSDN_PROBE_BAD_REPLICA) return;
    dsdn_isolation_done(&p->liveness, &slot->probe, slot->kind, passed);
    p->isolated_passed += slot->kind == DSDN_TRIAL_ISOLATED && passed;
    p->isolated_failed += slot->kind >= DSDN_TRIAL_ISOLATED && !passed;
}

/* A node that could predict its probes would recognize trials by their delay. */
static void vary_interval(struct dsdn_liveness *l, struct dsdn_node_health *h, const struct probe_slot *slot)
{
    uint64_t interval_ms = h->due_ticks - l->now.ticks_ms;
    if (interval_ms > JITTER_FROM_MS) h->due_ticks -= interval_ms * slot->random[0] / (3 * 256);
}

/* ---- reads of whole leaves ----
 * Where reads have a price, a node gains by ignoring those who do not pay.  One that fails such a read gets
 * only such probes, since a challenge would clear the doubt. */

static uint8_t *find_failed_read(struct prober *p, const uint8_t node[32])
{
    for (size_t i = 0; i < PROBES_AT_ONCE; i++)
        if (dsdn_equal32(p->failed_reads[i], node)) return p->failed_reads[i];
    return NULL;
}

static void note_read(struct prober *p, const struct probe_slot *slot, enum dsdn_probe_result result)
{
    uint8_t *entry = find_failed_read(p, slot->probe.node);
    if (entry && result == DSDN_PROBE_PASSED) memset(entry, 0, 32);
    if (!entry && result == DSDN_PROBE_BAD_REPLICA)
        memcpy(p->failed_reads[slot->random[2] % PROBES_AT_ONCE], slot->probe.node, 32);
}

/* A node releases what its operator refuses, and then serves it only for repair and proofs. */
static bool is_leaving(const struct dsdn_state *s, const struct dsdn_probe *probe)
{
    uint32_t replica =
        dsdn_query_replica(s, dsdn_chunk_find(s, probe->chunk), dsdn_node_find(s, probe->node));
    return replica != DSDN_NO_ROW && dsdn_replica_leaving(s, replica);
}

static bool plan_read(struct coordinator *c, struct probe_slot *slot)
{
    enum { ONE_IN = 8 };
    uint8_t seed[32];
    slot->reads_leaf = slot->probe.size && dsdn_read_price(host_state(&c->seq.host)) &&
                       !is_leaving(host_state(&c->seq.host), &slot->probe) &&
                       (slot->random[1] % ONE_IN == 0 || find_failed_read(&c->prober, slot->probe.node)) &&
                       !fill_random(seed, sizeof seed, NULL);
    if (slot->reads_leaf) dsdn_sign_key_from_seed(&slot->stranger, seed);
    return slot->reads_leaf;
}

/* ---- probes ---- */

static void finish(struct coordinator *c, struct probe_slot *slot, enum dsdn_probe_result result, uint64_t now_ms)
{
    struct dsdn_liveness *l = &c->prober.liveness;
    struct dsdn_node_health *health = dsdn_liveness_find(l, slot->probe.node);
    struct dsdn_node_health before = health ? *health : (struct dsdn_node_health){.wanted = false};
    judge_isolation(&c->prober, slot, result, now_ms);
    if (slot->reads_leaf) note_read(&c->prober, slot, result);
    slot->probe.declines = slot->check.declines;
    dsdn_liveness_done(l, &slot->probe, result);
    if (health) vary_interval(l, health, slot);
    if (health) log_change(c, slot, &before, health);
    if (before.wanted) dsdn_authority_anew(c->authority);
    trial_release(slot->trial, now_ms);
    dsdn_check_end(&slot->check);
    *slot = (struct probe_slot){.running = false};
}

static void begin(struct coordinator *c, struct probe_slot *slot, uint64_t now_ms)
{
    slot->running = true;
    if (fill_random(slot->random, sizeof slot->random, NULL))
        finish(c, slot, DSDN_PROBE_SKIPPED, now_ms);
    else if (!plan_read(c, slot))
        slot->trial = trial_begin(c, &slot->probe, slot->random + 32, &slot->kind, now_ms);
}

static void begin_check(struct coordinator *c, struct probe_slot *slot, uint64_t now_ms)
{
    const struct dsdn_probe *probe = &slot->probe;
    struct dsdn_check_options options = {.genesis = c->seq.genesis.hash,
                                         .key = trial_key(c) ? trial_key(c) : &c->prober.key,
                                         .random = slot->random,
                                         .address = probe->address,
                                         .pin = pin_of(host_state(&c->seq.host), probe->node),
                                         .dialer = p2p_dialer(c->seq.host.p2p),
                                         .chunk = {.chunk = probe->chunk,
                                                   .leaf_root = probe->leaf_root,
                                                   .size = probe->size,
                                                   .nodes = probe->node,
                                                   .node_cnt = 1}};
    options.whole_leaf = slot->reads_leaf;
    if (slot->reads_leaf) options.key = &slot->stranger;
    slot->checking = true;
    slot->begun_ms = slot->polled_ms = now_ms;
    if (dsdn_check_begin(&slot->check, &options, now_ms, NULL)) finish(c, slot, DSDN_PROBE_SKIPPED, now_ms);
}

static enum dsdn_probe_result result_of(const struct dsdn_check *check)
{
    if (check->passed) return DSDN_PROBE_PASSED;
    return check->reached ? DSDN_PROBE_BAD_REPLICA : DSDN_PROBE_UNREACHABLE;
}

/* No probe gets more time than a trial, or a node could outwait the holds by always answering late. */
static void poll_check(struct coordinator *c, struct probe_slot *slot, uint64_t now_ms)
{
    slot->waited_ms += now_ms - slot->polled_ms < POLL_GAP_MS ? now_ms - slot->polled_ms : POLL_GAP_MS;
    slot->polled_ms = now_ms;
    if (dsdn_check_poll(&slot->check, now_ms) || slot->waited_ms > PROBE_MAX_MS) finish(c, slot, result_of(&slot->check), now_ms);
}

void prober_turn(struct coordinator *c)
{
    struct prober *p = &c->prober;
    if (!p->enabled || !c->seq.host.has_state) return;
    const struct dsdn_state *s = dsdn_engine_state(dsdn_follow_engine(c->seq.follow));
    struct dsdn_liveness_clock now = {clock_ticks(), dsdn_head(s)->time_ms, clock_time()};
    struct dsdn_follow_status log;
    dsdn_follow_status(c->seq.follow, &log);
    if (log.complete != DSDN_HEIGHT_NONE && log.newest.time_ms > now.log_ms) now.log_ms = log.newest.time_ms;
    if (dsdn_liveness_step(&p->liveness, s, now, NULL)) return; /* out of memory: the next survey tries again */
    bool more = true;
    for (size_t i = 0; i < PROBES_AT_ONCE; i++) {
        struct probe_slot *slot = &p->slots[i];
        if (!slot->running && more) {
            more = dsdn_liveness_next(&p->liveness, s, &slot->probe);
            if (more) begin(c, slot, now.ticks_ms);
        }
        if (slot->running && !slot->checking && (!slot->trial || trial_ready(slot->trial, &slot->kind, now.ticks_ms)))
            begin_check(c, slot, now.ticks_ms);
        if (slot->checking) poll_check(c, slot, now.ticks_ms);
    }
    trials_turn(p->trials, now.ticks_ms);
    progress_turn(c);
    downtime_file_turn(c);
}
