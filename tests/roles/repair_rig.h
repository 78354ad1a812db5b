/* repair_rig.h: storage nodes and coordinators with the protocol's default parameters, on the test's own clock.
 * The probes are answered from a table; the reducers and the authority are the real ones, and every event of
 * the authority must be accepted. */
#ifndef DSDN_TESTS_ROLES_REPAIR_RIG_H
#define DSDN_TESTS_ROLES_REPAIR_RIG_H

#include "roles/protocol.h"
#include "tests/support/roles_util.h"

#include "roles/authority/authority.h"
#include "roles/authority/repair.h"
#include "roles/duties/duties.h"
#include "roles/duties/handover.h"

#define SECOND UINT64_C(1000)
#define MINUTE (60 * SECOND)
#define HOUR   (60 * MINUTE)

enum { STORED = 24, MEMBERS = 2, SLOTS = 4 };

struct host {
    bool off;               /* it does nothing */
    bool hidden[MEMBERS];   /* it works, but this coordinator cannot connect to it */
    bool lost[CHUNKS];      /* it has not the bytes, and does not report that */
    bool stalled;           /* it answers probes, but does not follow the log */
    bool refuses;           /* it proves replicas in the log and serves none */
    bool full;              /* it says that it cannot store new chunks */
    bool behind;            /* it says that it does not follow the log */
    uint8_t cursor[32];
};

static struct net {
    struct world *w;
    struct dsdn_liveness liveness[MEMBERS];
    struct dsdn_authority *authority[MEMBERS];
    struct host hosts[NODES];
    int nodes, members;
    uint32_t chunks, rf;
    uint64_t ticks_ms;
    bool rebalances;
    uint32_t late_events; /* so many withdrawals or questions may meet the deadline that ends their replica */
    bool timeouts; /* only SLOTS probes run at once, and one that gets no response takes ten seconds */
    struct {
        struct dsdn_probe probe;
        uint64_t end_ticks; /* 0: the slot is free */
    } slots[SLOTS];
    uint32_t copies, quarantines, questions, least_live;
} net;

static uint8_t bytes[4097];

static inline struct dsdn_view block_of(uint32_t block)
{
    return (struct dsdn_view){bytes + (size_t)1024 * block, block < 4 ? 1024 : 1};
}

/* Replaces the leaves of the tree of roles_util.h by the hashes of real blocks. */
static inline void make_tree(void)
{
    uint8_t message[1025] = {0};
    for (uint32_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)(i % 241);
    for (uint32_t i = 0; i < 5; i++) {
        memcpy(message + 1, block_of(i).bytes, block_of(i).len);
        dsdn_sha256(message, 1 + block_of(i).len, leaf_hashes[i]);
    }
    hash_pair(leaf_hashes[0], leaf_hashes[1], inner[0]);
    hash_pair(leaf_hashes[2], leaf_hashes[3], inner[1]);
    hash_pair(inner[0], inner[1], inner[2]);
    hash_pair(inner[2], leaf_hashes[4], tree_root);
}

static inline const uint8_t *id_of(int node)
{
    return net.w->node[node].key.public_key;
}

static inline const struct dsdn_row_replica *replica(uint32_t chunk, int node)
{
    struct dsdn_state *s = state(net.w);
    uint32_t row = dsdn_query_replica(s, dsdn_chunk_find(s, chunk_ids[chunk]), dsdn_node_find(s, id_of(node)));
    return row == DSDN_NO_ROW ? NULL : dsdn_replica_at(s, row);
}

static inline uint32_t live_on(int node)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < net.chunks; i++) cnt += replica(i, node) && replica(i, node)->state == DSDN_REPLICA_LIVE;
    return cnt;
}

static inline uint32_t chunk_number(const uint8_t key[32])
{
    uint32_t i = 0;
    while (i < net.chunks && !dsdn_equal32(chunk_ids[i], key)) i++;
    return i;
}

static inline enum dsdn_probe_result answer_probe(int member, struct dsdn_probe *probe)
{
    int node = 0;
    while (!dsdn_equal32(id_of(node), probe->node)) node++;
    const struct host *h = &net.hosts[node];
    probe->declines = h->full ? DSDN_DECLINE_FULL : h->behind ? DSDN_DECLINE_BEHIND : DSDN_DECLINE_NONE;
    if (h->off || h->hidden[member]) return DSDN_PROBE_UNREACHABLE;
    return probe->size && (h->refuses || h->lost[chunk_number(probe->chunk)]) ? DSDN_PROBE_BAD_REPLICA
                                                                               : DSDN_PROBE_PASSED;
}

static inline void probe_in_slots(struct dsdn_liveness *l)
{
    for (int i = 0; i < SLOTS; i++) {
        struct dsdn_probe *probe = &net.slots[i].probe;
        while (net.slots[i].end_ticks <= net.ticks_ms) {
            if (net.slots[i].end_ticks) dsdn_liveness_done(l, probe, answer_probe(0, probe));
            net.slots[i].end_ticks = 0;
            if (!dsdn_liveness_next(l, state(net.w), probe)) break;
            net.slots[i].end_ticks = net.ticks_ms + (answer_probe(0, probe) == DSDN_PROBE_UNREACHABLE ? 10 * SECOND : 0);
        }
    }
}

static inline void probe_all(uint64_t later_ms)
{
    struct dsdn_liveness_clock now = {net.ticks_ms += later_ms, net.w->time_ms, net.w->time_ms};
    struct dsdn_probe probe;
    for (int m = 0; m < net.members; m++) {
        must(dsdn_liveness_step(&net.liveness[m], state(net.w), now, &error));
        if (net.timeouts) probe_in_slots(&net.liveness[m]);
        while (!net.timeouts && dsdn_liveness_next(&net.liveness[m], state(net.w), &probe))
            dsdn_liveness_done(&net.liveness[m], &probe, answer_probe(m, &probe));
    }
}

static inline void apply_all_accepted(void)
{
    struct world *w = net.w;
    batch_apply(w, false);
    w->ahead = false;
    for (uint32_t i = 0; i < w->prepared.op_cnt; i++) {
        uint16_t event = w->prepared.ops[i].event;
        dsdn_outcome outcome = w->prepared.outcomes[i];
        if (net.late_events && ((event == dsdn_EVENT_replica_removed && outcome == DSDN_UNMET(REPLICA_UNKNOWN)) ||
                                (event == dsdn_EVENT_replica_missing_reported && outcome == DSDN_RESULT(NO_EFFECT)))) {
            net.late_events--;
            continue;
        }
        expect_result(outcome, OK);
        net.copies += event == dsdn_EVENT_heal_assigned || event == dsdn_EVENT_replica_assigned;
        net.quarantines += event == dsdn_EVENT_node_status_set;
        net.questions += event == dsdn_EVENT_replica_missing_reported;
    }
    for (uint32_t i = 0; i < net.chunks; i++)
        if (chunk_row(w, i)->live_cnt < net.least_live) net.least_live = chunk_row(w, i)->live_cnt;
}

static inline void prove(int node, const struct dsdn_duty *d)
{
    uint8_t path[128];
    uint32_t cnt = tree_path(d->leaf, path);
    struct dsdn_ev_replica_added e = {dsdn_chunk_at(state(net.w), d->chunk)->chunk, id_of(node), tree_root, d->leaf,
                                      {path, cnt, 32 * cnt}, d->block ? block_of(d->leaf) : (struct dsdn_view){NULL, 0}};
    ahead(net.w, &net.w->node[node], dsdn_EVENT_replica_added, &e);
}

/* Adds to the next batch what a running node would submit. */
static inline void do_duties(int node)
{
    struct dsdn_state *s = state(net.w);
    struct host *h = &net.hosts[node];
    uint32_t me = dsdn_node_find(s, id_of(node));
    struct dsdn_follower f;
    struct dsdn_duty d;
    for (dsdn_follow(&f, s, me); dsdn_follow_next(&f, &d);) {
        const uint8_t *chunk = dsdn_chunk_at(s, d.chunk)->chunk;
        if (d.duty == DSDN_DUTY_PROVE && !h->lost[chunk_number(chunk)]) prove(node, &d);
        if (d.duty == DSDN_DUTY_DROP)
            ahead(net.w, &net.w->node[node], dsdn_EVENT_replica_removed,
                  &(struct dsdn_ev_replica_removed){chunk, id_of(node), 1});
    }
    if (!net.rebalances || net.w->time_ms % dsdn_handover_period(s)) return;
    if (dsdn_handover_next(s, net.w->time_ms, me, h->cursor) == DSDN_NO_ROW) return;
    ahead(net.w, &net.w->node[node], dsdn_EVENT_replica_released, &(struct dsdn_ev_replica_released){h->cursor, id_of(node)});
}

/* Probes every second.  Every five seconds the nodes get a batch, and then the member whose turn it is. */
static inline void run(uint64_t ms)
{
    struct world *w = net.w;
    for (uint64_t end = w->time_ms + ms; w->time_ms < end;) {
        uint32_t events;
        w->time_ms += SECOND;
        probe_all(SECOND);
        if (w->time_ms % (5 * SECOND)) continue;
        struct dsdn_authority *a = net.authority[w->time_ms / (5 * SECOND) % (uint64_t)net.members];
        for (int node = 0; node < net.nodes; node++)
            if (!net.hosts[node].off && !net.hosts[node].stalled) do_duties(node);
        if (w->ahead || w->time_ms % MINUTE == 0) apply_all_accepted();
        must(dsdn_authority_look(a, state(w), w->time_ms, &events, &error));
        probe_all(0); /* those that it has asked for */
        dsdn_authority_anew(a);
        must(dsdn_authority_look(a, state(w), w->time_ms, &events, &error));
        must(dsdn_authority_say(a, w->builder, &error));
        if (events) apply_all_accepted();
    }
}

static inline void join(int cnt)
{
    static const char *const zones[NODES] = {"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"};
    for (; cnt--; net.nodes++) active_node(net.w, net.nodes, zones[net.nodes]);
}

static inline void declare_chunks(uint32_t cnt)
{
    struct world *w = net.w;
    uint32_t object = dsdn_query_object(state(w), w->owner[0].key.public_key, object_id);
    for (; cnt--; net.chunks++) {
        struct dsdn_ev_chunk_declared e = chunk_event(net.chunks);
        e.chunk = tree_root;
        expect_result(play(w, &w->owner[0], dsdn_EVENT_chunk_declared, &e), OK);
        memcpy(chunk_ids[net.chunks], dsdn_chunk_at(state(w), dsdn_query_chunk(state(w), object, net.chunks))->chunk, 32);
    }
}

static inline void start_coordinators(void)
{
    for (int m = 0; m < net.members; m++) {
        dsdn_authority_free(net.authority[m]);
        dsdn_liveness_free(&net.liveness[m]);
        net.liveness[m] = (struct dsdn_liveness){.random = 7u + (unsigned)m};
        net.authority[m] = dsdn_authority_new(&(struct dsdn_authority_options){
            .liveness = &net.liveness[m], .heals_node = 32, .heal_bytes = 4 << 20});
    }
}

/* Every chunk has all its replicas live on nodes that work. */
static inline void expect_whole(void)
{
    for (uint32_t i = 0; i < net.chunks; i++) {
        uint32_t good = 0;
        for (int node = 0; node < net.nodes; node++) {
            const struct host *h = &net.hosts[node];
            good += replica(i, node) && replica(i, node)->state == DSDN_REPLICA_LIVE && !h->off && !h->lost[i] &&
                    !h->refuses && !h->stalled && !(h->hidden[0] && net.members == 1);
        }
        assert_int_equal(good, net.rf);
    }
}

static inline void network_with(struct world_options options, int nodes, uint8_t rf, int members)
{
    if (!options.version) options.version = DSDN_PROTOCOL_NEWEST >> 32;
    net = (struct net){.w = world_with(options), .members = members, .rf = rf};
    net.w->time_ms = 1000 * MINUTE;
    struct dsdn_ev_object_declared o = object_event(net.w, rf);
    o.chunk_count = CHUNKS;
    start_coordinators();
    join(nodes);
    run(2 * MINUTE); /* ring_wait_ms */
    expect_result(play(net.w, &net.w->owner[0], dsdn_EVENT_object_declared, &o), OK);
    declare_chunks(STORED);
    run(MINUTE);
    expect_whole();
    net.copies = 0;
    net.least_live = rf;
}

static inline void network(int nodes, uint8_t rf, int members)
{
    network_with((struct world_options){0}, nodes, rf, members);
}

static inline int end_network(void **unused)
{
    (void)unused;
    for (int m = 0; m < net.members; m++) {
        dsdn_authority_free(net.authority[m]);
        dsdn_liveness_free(&net.liveness[m]);
    }
    world_free(net.w);
    return 0;
}

static inline void expect_nothing_happened(void)
{
    assert_int_equal(net.copies, 0);
    assert_int_equal(net.quarantines, 0);
    assert_int_equal(net.least_live, net.rf);
}

#define TEST(name) cmocka_unit_test_teardown(name, end_network)

#endif
