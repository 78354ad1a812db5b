/* Failure detection, repair and rebalancing with the protocol's default parameters, on a clock of the test's own.
 * The probes are answered from a table; the reducers and the authority are the real ones, and every event of the
 * authority must be accepted. */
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
    bool timeouts; /* only SLOTS probes run at once, and one that gets no response takes ten seconds */
    struct {
        struct dsdn_probe probe;
        uint64_t end_ticks; /* 0: the slot is free */
    } slots[SLOTS];
    uint32_t copies, quarantines, questions, least_live;
} net;

static uint8_t bytes[4097];

static struct dsdn_view block_of(uint32_t block)
{
    return (struct dsdn_view){bytes + (size_t)1024 * block, block < 4 ? 1024 : 1};
}

/* Replaces the leaves of the tree of roles_util.h by the hashes of real blocks. */
static void make_tree(void)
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

static const uint8_t *id_of(int node)
{
    return net.w->node[node].key.public_key;
}

static const struct dsdn_row_replica *replica(uint32_t chunk, int node)
{
    struct dsdn_state *s = state(net.w);
    uint32_t row = dsdn_query_replica(s, dsdn_chunk_find(s, chunk_ids[chunk]), dsdn_node_find(s, id_of(node)));
    return row == DSDN_NO_ROW ? NULL : dsdn_replica_at(s, row);
}

static uint32_t live_on(int node)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < net.chunks; i++) cnt += replica(i, node) && replica(i, node)->state == DSDN_REPLICA_LIVE;
    return cnt;
}

static uint32_t chunk_number(const uint8_t key[32])
{
    uint32_t i = 0;
    while (i < net.chunks && !dsdn_equal32(chunk_ids[i], key)) i++;
    return i;
}

static enum dsdn_probe_result answer_probe(int member, const struct dsdn_probe *probe)
{
    int node = 0;
    while (!dsdn_equal32(id_of(node), probe->node)) node++;
    const struct host *h = &net.hosts[node];
    if (h->off || h->hidden[member]) return DSDN_PROBE_UNREACHABLE;
    return probe->size && (h->refuses || h->lost[chunk_number(probe->chunk)]) ? DSDN_PROBE_BAD_REPLICA
                                                                               : DSDN_PROBE_PASSED;
}

static void probe_in_slots(struct dsdn_liveness *l)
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

static void probe_all(uint64_t later_ms)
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

static void apply_all_accepted(void)
{
    struct world *w = net.w;
    batch_apply(w, false);
    w->ahead = false;
    for (uint32_t i = 0; i < w->prepared.op_cnt; i++) {
        uint16_t event = w->prepared.ops[i].event;
        expect_result(w->prepared.outcomes[i], OK);
        net.copies += event == dsdn_EVENT_heal_assigned || event == dsdn_EVENT_replica_assigned;
        net.quarantines += event == dsdn_EVENT_node_status_set;
        net.questions += event == dsdn_EVENT_replica_missing_reported;
    }
    for (uint32_t i = 0; i < net.chunks; i++)
        if (chunk_row(w, i)->live_cnt < net.least_live) net.least_live = chunk_row(w, i)->live_cnt;
}

static void prove(int node, const struct dsdn_duty *d)
{
    uint8_t path[128];
    uint32_t cnt = tree_path(d->leaf, path);
    struct dsdn_ev_replica_added e = {dsdn_chunk_at(state(net.w), d->chunk)->chunk, id_of(node), tree_root, d->leaf,
                                      {path, cnt, 32 * cnt}, d->block ? block_of(d->leaf) : (struct dsdn_view){NULL, 0}};
    ahead(net.w, &net.w->node[node], dsdn_EVENT_replica_added, &e);
}

/* Adds to the next batch what a running node would submit. */
static void do_duties(int node)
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
    if (dsdn_state_v3(s))
        ahead(net.w, &net.w->node[node], dsdn_EVENT_replica_released, &(struct dsdn_ev_replica_released){h->cursor, id_of(node)});
    else
        ahead(net.w, &net.w->node[node], dsdn_EVENT_replica_missing_reported,
              &(struct dsdn_ev_replica_missing_reported){h->cursor, id_of(node), DSDN_HANDOVER_MARK});
}

/* Probes every second.  Every five seconds the nodes get a batch, and then the member whose turn it is. */
static void run(uint64_t ms)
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
        must(dsdn_authority_conclude(a, state(w), w->time_ms, w->builder, &error));
        if (w->ahead || w->time_ms % MINUTE == 0) apply_all_accepted();
        must(dsdn_authority_look(a, state(w), w->time_ms, &events, &error));
        probe_all(0); /* those that it has asked for */
        dsdn_authority_anew(a);
        must(dsdn_authority_look(a, state(w), w->time_ms, &events, &error));
        must(dsdn_authority_say(a, w->builder, &error));
        if (events) apply_all_accepted();
    }
}

static void join(int cnt)
{
    static const char *const zones[NODES] = {"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"};
    for (; cnt--; net.nodes++) active_node(net.w, net.nodes, zones[net.nodes]);
}

static void declare_chunks(uint32_t cnt)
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

static void start_coordinators(void)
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
static void expect_whole(void)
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

static void network_with(struct world_options options, int nodes, uint8_t rf, int members)
{
    net = (struct net){.w = world_with(options), .members = members, .rf = rf};
    net.w->time_ms = 1000 * MINUTE;
    struct dsdn_ev_object_declared o = object_event(net.w, rf);
    o.chunk_count = CHUNKS;
    start_coordinators();
    join(nodes);
    if (options.version >= 3) run(2 * MINUTE); /* ring_wait_ms */
    expect_result(play(net.w, &net.w->owner[0], dsdn_EVENT_object_declared, &o), OK);
    declare_chunks(STORED);
    run(MINUTE);
    expect_whole();
    net.copies = 0;
    net.least_live = rf;
}

static void network(int nodes, uint8_t rf, int members)
{
    network_with((struct world_options){.version = 2}, nodes, rf, members);
}

static int end_network(void **unused)
{
    (void)unused;
    for (int m = 0; m < net.members; m++) {
        dsdn_authority_free(net.authority[m]);
        dsdn_liveness_free(&net.liveness[m]);
    }
    world_free(net.w);
    return 0;
}

static void expect_nothing_happened(void)
{
    assert_int_equal(net.copies, 0);
    assert_int_equal(net.quarantines, 0);
    assert_int_equal(net.least_live, net.rf);
}

/* ---- nodes that fail ---- */

static void a_reboot_costs_nothing(void **unused)
{
    (void)unused;
    network(5, 3, 1);
    for (int round = 0; round < 3; round++) {
        net.hosts[0].off = true;
        run(5 * MINUTE);
        assert_int_equal(net.liveness[0].totals.unavailable, live_on(0));
        assert_int_equal(net.liveness[0].totals.degraded, live_on(0));
        net.hosts[0].off = false;
        run(MINUTE);
        assert_int_equal(net.liveness[0].totals.degraded, 0);
    }
    run(2 * HOUR);
    expect_nothing_happened();
    assert_int_equal(net.questions, 0);
}

/* More of them than a chunk has room for suspect replicas. */
static void nodes_die_one_after_another(void **unused)
{
    (void)unused;
    network(3, 3, 2);
    for (int node = 0; node < NODES - 3; node++) {
        join(1);
        net.hosts[node].off = true;
        run(70 * MINUTE);
        expect_whole();
        assert_in_range(chunk_row(net.w, 0)->suspects_cnt, 1, DSDN_SUSPECT_MAX / 2);
    }
    assert_int_equal(net.least_live, 2);
    assert_int_equal(net.copies, (NODES - 3) * STORED);
}

static void a_node_that_returns_is_released(void **unused)
{
    (void)unused;
    network(5, 3, 1);
    net.hosts[0].off = net.hosts[1].off = true;
    expect_result(status(net.w, 1, DSDN_NODE_QUARANTINED, 0), OK); /* somebody else's decision */
    run(30 * MINUTE);
    assert_true(dsdn_repair_quarantined(node_row(net.w, 0)));
    start_coordinators();
    net.hosts[0].off = net.hosts[1].off = false;
    run(MINUTE);
    assert_int_equal(node_row(net.w, 0)->status, DSDN_NODE_ACTIVE);
    assert_int_equal(node_row(net.w, 1)->status, DSDN_NODE_QUARANTINED);
    assert_int_equal(net.copies, 0);
}

/* The node goes silent until its replicas are suspect.  Returns for how many minutes it was out of service. */
static uint64_t feign_outage(void)
{
    net.hosts[0].off = true;
    while (node_row(net.w, 0)->status == DSDN_NODE_ACTIVE) run(5 * SECOND);
    uint64_t since_ms = node_row(net.w, 0)->status_ms;
    run(MINUTE);
    apply_all_accepted(); /* the sweep */
    start_coordinators(); /* they need no memory of it */
    net.hosts[0].off = false;
    while (node_row(net.w, 0)->status != DSDN_NODE_ACTIVE) run(5 * SECOND);
    uint64_t minutes = (node_row(net.w, 0)->status_ms - since_ms) / MINUTE;
    run(MINUTE);
    assert_int_equal(live_on(0), STORED);
    return minutes;
}

static void repeated_outages_keep_a_node_out_for_longer(void **unused)
{
    (void)unused;
    network_with((struct world_options){.version = 3, .parameter = {"leave_ms", MINUTE}}, 4, 4, 1);
    assert_int_equal(feign_outage(), 1);
    assert_int_equal(feign_outage(), 8);
    assert_int_equal(feign_outage(), 32);
    net.w->time_ms += 2 * (uint64_t)DSDN_SETTING(state(net.w), unbonding_ms); /* two of the three are forgiven */
    assert_int_equal(feign_outage(), 8);
}

static void a_node_that_is_needed_is_not_kept_out(void **unused)
{
    (void)unused;
    network_with((struct world_options){.version = 3, .parameter = {"leave_ms", MINUTE}}, 3, 3, 1);
    assert_int_equal(feign_outage(), 1);
    assert_int_equal(feign_outage(), 1);
}

static void suspects_of_a_node_without_stake_are_removed(void **unused)
{
    (void)unused;
    network_with((struct world_options){.version = 3, .parameter = {"leave_ms", MINUTE}}, 3, 3, 1);
    join(1);
    net.hosts[0].off = true;
    run(30 * MINUTE);
    expect_whole();
    assert_int_equal(live_on(0), 0);
    assert_int_equal(node_row(net.w, 0)->replica_cnt, STORED); /* they are protected */
    dsdn_sys_head_edit(state(net.w), 0)->feature_level = 1;    /* from this level on a stake is needed, and nobody has one */
    run(2 * MINUTE);
    assert_int_equal(node_row(net.w, 0)->replica_cnt, 0);
    expect_whole();
}

static void the_last_replica_is_kept(void **unused)
{
    (void)unused;
    network(4, 1, 1);
    uint32_t held = live_on(0);
    net.hosts[0].off = true;
    run(5 * HOUR);
    assert_int_equal(net.liveness[0].totals.lost, held);
    assert_int_equal(node_row(net.w, 0)->replica_cnt, held);
    assert_int_equal(net.copies, 0);
    net.hosts[0].off = false;
    run(2 * MINUTE);
    expect_whole();
}

static void a_node_out_of_service_is_still_a_source(void **unused)
{
    (void)unused;
    network(4, 1, 1);
    assert_true(live_on(0) > 0);
    expect_result(status(net.w, 0, DSDN_NODE_QUARANTINED, 0), OK);
    run(62 * MINUTE);
    assert_int_equal(live_on(0), 0);
    expect_whole();
}

/* Its last replicas must not stay live for ever, or it would never be slashed for them. */
static void a_node_that_vanishes_after_its_sweep_is_challenged(void **unused)
{
    (void)unused;
    network_with((struct world_options){.version = 3}, 1, 1, 1);
    expect_result(status(net.w, 0, DSDN_NODE_QUARANTINED, 0), OK);
    run(62 * MINUTE);
    assert_int_equal(live_on(0), STORED);
    assert_int_equal(net.questions, 0);
    net.hosts[0].off = true;
    run(7 * HOUR + 10 * MINUTE); /* proof_rest_ms and answer_ms */
    assert_in_range(live_on(0), 0, STORED - 1);
}

static void a_node_that_answers_once_and_then_deletes_is_challenged_again(void **unused)
{
    (void)unused;
    network_with((struct world_options){.version = 3}, 1, 1, 1);
    expect_result(status(net.w, 0, DSDN_NODE_QUARANTINED, 0), OK);
    run(62 * MINUTE);
    net.hosts[0].refuses = true;
    net.w->time_ms += 6 * HOUR; /* proof_rest_ms */
    run(10 * MINUTE);
    assert_int_equal(net.questions, DSDN_LIVENESS_DOUBTS);
    assert_int_equal(live_on(0), STORED);
    memset(net.hosts[0].lost, true, sizeof net.hosts[0].lost);
    net.w->time_ms += 6 * HOUR;
    run(70 * MINUTE); /* answer_ms */
    assert_in_range(live_on(0), 0, STORED - DSDN_LIVENESS_DOUBTS);
}

static void uploads_avoid_an_unreachable_node(void **unused)
{
    (void)unused;
    network(4, 3, 1);
    join(1);
    net.hosts[4].hidden[0] = true; /* behind NAT: it would fetch and prove whatever it is given */
    net.hosts[0].off = true;       /* a moment ago, so its last probe was good */
    run(6 * SECOND);
    uint32_t held = node_row(net.w, 0)->replica_cnt;
    declare_chunks(16);
    run(40 * SECOND);
    assert_int_equal(node_row(net.w, 4)->replica_cnt, 0);
    assert_int_equal(node_row(net.w, 0)->replica_cnt, held);
    for (uint32_t i = STORED; i < net.chunks; i++) assert_int_equal(chunk_row(net.w, i)->live_cnt, 3);
    net.copies = 0;
    run(4 * MINUTE);
    net.hosts[0].off = false; /* it was a reboot */
    run(2 * HOUR);
    assert_int_equal(node_row(net.w, 0)->status, DSDN_NODE_ACTIVE);
    assert_int_equal(net.copies, 0);
}

static void heartbeat(int node)
{
    static const uint8_t root[32] = {1};
    struct dsdn_ev_node_heartbeat e = {id_of(node), dsdn_head(state(net.w))->sequence - 1, root};
    expect_result(play(net.w, &net.w->node[node], dsdn_EVENT_node_heartbeat, &e), OK);
}

static void upload_for_24_minutes(void)
{
    for (int i = 0; i < 16; i++) {
        declare_chunks(1);
        run(90 * SECOND);
    }
}

static void expect_uploaded(void)
{
    for (uint32_t i = STORED; i < net.chunks; i++) assert_int_equal(chunk_row(net.w, i)->live_cnt, 3);
}

static void uploads_avoid_a_stalled_node(void **unused)
{
    (void)unused;
    network(5, 3, 2);
    run(7 * HOUR); /* its replicas may be asked for again */
    net.hosts[0].stalled = true;
    upload_for_24_minutes();
    assert_true(dsdn_repair_quarantined(node_row(net.w, 0)));
    assert_int_equal(net.questions, 1);
    run(2 * HOUR);
    assert_true(dsdn_repair_quarantined(node_row(net.w, 0))); /* although it passes every probe */
    expect_uploaded();
    expect_whole();
    net.hosts[0].stalled = false;
    heartbeat(0);
    run(MINUTE);
    assert_int_equal(node_row(net.w, 0)->status, DSDN_NODE_ACTIVE);
}

static void uploads_avoid_a_new_node_that_is_stalled(void **unused)
{
    (void)unused;
    network(4, 3, 1);
    join(1);
    net.hosts[4].stalled = true;
    upload_for_24_minutes();
    assert_true(dsdn_repair_quarantined(node_row(net.w, 4)));
    run(5 * MINUTE);
    expect_uploaded();
}

static void an_upload_that_never_arrives_condemns_nobody(void **unused)
{
    (void)unused;
    network(5, 3, 1);
    run(7 * HOUR);
    join(1); /* it has no replica to prove */
    for (int node = 0; node < net.nodes; node++)
        for (uint32_t i = STORED; i < STORED + 16; i++) net.hosts[node].lost[i] = true;
    declare_chunks(16);
    run(3 * HOUR);
    assert_int_equal(net.quarantines, 0);
    assert_in_range(net.questions, 5, 3 * 5);
}

static void a_node_whose_heartbeats_stop_is_quarantined(void **unused)
{
    (void)unused;
    network(5, 3, 1);
    net.hosts[0].stalled = true;
    for (int round = 0; round < 4; round++) {
        for (int node = round ? 1 : 0; node < net.nodes; node++) heartbeat(node);
        run(3 * HOUR - MINUTE);
    }
    assert_int_equal(net.quarantines, 0);
    run(15 * MINUTE);
    assert_int_equal(net.quarantines, 1);
    assert_true(dsdn_repair_quarantined(node_row(net.w, 0)));
}

static void heartbeats_are_not_expected_sooner_than_allowed(void **unused)
{
    (void)unused;
    network_with((struct world_options){.version = 2, .parameter = {"liveness_timeout_ms", 90000}}, 5, 3, 1);
    for (int round = 0; round < 20 * net.nodes; round++) {
        heartbeat(round % net.nodes);
        run(15 * SECOND);
        for (uint32_t i = 0; i < net.liveness[0].cnt; i++) assert_false(net.liveness[0].nodes[i].stalled);
    }
}

/* For example, the Celestia node that they share is down, and the coordinator's is not. */
static void a_stall_of_all_nodes_condemns_nobody(void **unused)
{
    (void)unused;
    network(NODES, 3, 1);
    run(7 * HOUR);
    for (int node = 0; node < net.nodes; node++) net.hosts[node].stalled = true;
    declare_chunks(1);
    run(50 * MINUTE);
    assert_int_equal(net.quarantines, 0);
    assert_in_range(net.questions, 1, NODES);
    for (int node = 0; node < net.nodes; node++) {
        net.hosts[node].stalled = false;
        run(10 * SECOND);
    }
    run(10 * MINUTE);
    assert_int_equal(net.quarantines, 0);
    expect_whole();
}

static void stalled_nodes_are_not_quarantined_one_after_another(void **unused)
{
    (void)unused;
    network(NODES, 3, 1);
    run(7 * HOUR);
    for (int node = 4; node < net.nodes; node++) net.hosts[node].stalled = true;
    for (int round = 0; round < 28; round++) {
        if (round % 5 == 0) declare_chunks(1);
        heartbeat(0);
        run(2 * MINUTE);
    }
    assert_in_range(net.quarantines, 0, NODES / 3);
    assert_in_range(net.questions, 1, 2 * NODES);
}

static void a_changed_address_is_repaired(void **unused)
{
    (void)unused;
    network(4, 3, 1);
    net.hosts[2].hidden[0] = true;
    run(70 * MINUTE);
    expect_whole();
}

/* ---- the coordinator's own trouble ---- */

static void a_partition_condemns_nobody(void **unused)
{
    (void)unused;
    network(9, 3, 1);
    for (int reached = 0; reached <= 5; reached++) {
        for (int node = 0; node < 9; node++) net.hosts[node].hidden[0] = node >= reached;
        declare_chunks(2);
        run(2 * HOUR);
        for (int node = 0; node < 9; node++) net.hosts[node].hidden[0] = false;
        run(MINUTE);
        expect_whole();
    }
    assert_int_equal(net.quarantines, 0);
    assert_in_range(net.questions, 1, 2 * 9);
}

static void nodes_that_are_cut_off_entirely_are_kept(void **unused)
{
    (void)unused;
    network(6, 3, 1);
    for (int node = 1; node < 6; node++) net.hosts[node].off = true;
    run(9 * HOUR);
    expect_nothing_happened();
}

static void a_mass_failure_is_repaired_through_the_log(void **unused)
{
    (void)unused;
    network(8, 5, 1);
    join(1);
    run(6 * HOUR); /* proof_rest_ms */
    for (int node = 0; node < 4; node++) net.hosts[node].off = true;
    run(HOUR);
    expect_nothing_happened();
    run(80 * MINUTE);
    expect_whole();
}

static void time_without_probes_does_not_count(void **unused)
{
    (void)unused;
    network(5, 3, 1);
    net.hosts[0].off = true;
    run(MINUTE);
    for (int i = 0; i < 3600; i++) probe_all(SECOND); /* no DA layer makes progress */
    pass(net.w, HOUR);
    run(MINUTE);
    pass(net.w, 24 * HOUR); /* the coordinator is down */
    start_coordinators();
    run(5 * MINUTE);
    expect_nothing_happened();
}

static void one_member_cannot_condemn_a_node(void **unused)
{
    (void)unused;
    network(5, 3, 2);
    net.hosts[0].hidden[1] = true;
    run(3 * HOUR);
    assert_int_equal(net.copies, 0);
    assert_int_equal(net.least_live, 3);
    assert_in_range(net.quarantines, 0, 2 * 5); /* after 7.5, 15, 30, 60 and 120 minutes */
}

/* Each quarantine costs two events and fails the node's workloads. */
static void one_upload_does_not_start_endless_quarantines(void **unused)
{
    (void)unused;
    network(5, 3, 2);
    net.hosts[0].hidden[1] = true;
    run(MINUTE);
    for (int i = 0; i < 4; i++) {
        declare_chunks(4);
        run(15 * SECOND); /* so each member leads when some are declared */
    }
    run(MINUTE);
    net.quarantines = 0;
    run(HOUR);
    expect_whole();
    assert_in_range(net.quarantines, 0, 2 * 4);

    net.hosts[0].off = true; /* the other member has no reason to wait */
    run(2 * HOUR);
    expect_whole();
}

static void steady_uploads_do_not_either(void **unused)
{
    (void)unused;
    network(4, 3, 2);
    net.hosts[0].hidden[1] = true;
    run(HOUR + 5 * MINUTE);
    net.quarantines = 0;
    for (int i = 0; i < 16; i++) {
        declare_chunks(1);
        run(55 * SECOND);
    }
    expect_whole();
    assert_in_range(net.quarantines, 0, 2 * 2);
}

/* ---- spot checks ---- */

static void one_lost_replica_is_found(void **unused)
{
    (void)unused;
    network(4, 3, 1);
    uint32_t chunk = 0;
    while (!replica(chunk, 1)) chunk++;
    net.hosts[1].lost[chunk] = true;
    run(2 * HOUR);
    assert_int_equal(net.liveness[0].totals.unavailable, 1);
    assert_in_range(net.liveness[0].results[DSDN_PROBE_PASSED], 3 * 240, 4 * 250); /* two a minute for each node */
    run(5 * HOUR + 5 * MINUTE); /* proof_rest_ms, then answer_ms */
    expect_whole();
    assert_int_equal(net.questions, 1);
    assert_int_equal(net.copies, 1);
    assert_int_equal(net.quarantines, 0);
}

static void a_node_that_serves_nothing_is_replaced(void **unused)
{
    (void)unused;
    network(4, 3, 1);
    run(6 * HOUR);
    net.hosts[1].refuses = true;
    run(75 * MINUTE);
    expect_whole();
    assert_in_range(net.questions, 1, DSDN_LIVENESS_DOUBTS);
}

/* ---- rebalancing ---- */

static void new_nodes_get_a_share(void **unused)
{
    (void)unused;
    for (uint8_t rf = 1; rf <= 3; rf += 2) {
        if (rf > 1) end_network(NULL);
        network(4, rf, 1);
        net.rebalances = true;
        run(10 * MINUTE);
        assert_int_equal(net.questions, 0);
        join(2);
        run(MINUTE);
        assert_in_range(net.copies, 0, 2 * 4);
        run(30 * MINUTE);
        assert_in_range(live_on(4) + live_on(5), STORED * rf / 6, STORED * rf / 2);
        assert_int_equal(net.least_live, rf);
        expect_whole();
        uint32_t reports = net.questions;
        run(30 * MINUTE);
        assert_int_equal(net.questions, reports);
    }
}

static void join_second_operator(const char *zone)
{
    struct world *w = net.w;
    uint8_t signature[64];
    struct dsdn_ev_node_registered e = registration(w, net.nodes, zone);
    e.operator= w->operator[1].key.public_key;
    e.node_sig = signature;
    expect_result(play_signed(w, &w->operator[1], dsdn_EVENT_node_registered, &e, signature, "node_sig", &w->node[net.nodes]), OK);
    expect_result(status(w, net.nodes++, DSDN_NODE_ACTIVE, 0), OK);
}

/* Each chunk has two operators in one zone.  The newcomer is empty, and in a zone of its own. */
static void an_operator_never_hands_over_its_only_copy(void **unused)
{
    (void)unused;
    network_with((struct world_options){.version = 3}, 2, 2, 1);
    struct dsdn_ev_node_updated e = {.node_id = id_of(1), .zone = text("a"), .address = text("h:1"), .capacity_gb = 1};
    expect_result(play(net.w, &net.w->operator[0], dsdn_EVENT_node_updated, &e), OK);
    join_second_operator("a");
    run(15 * MINUTE);
    assert_int_equal(live_on(2), STORED);
    join_second_operator("z");
    net.rebalances = true;
    run(15 * MINUTE);
    assert_int_equal(live_on(3), 0);
    assert_int_equal(net.least_live, 2);
    expect_whole();
}

static void a_move_does_not_gather_replicas_with_one_operator(void **unused)
{
    (void)unused;
    network(4, 3, 1);
    while (net.nodes < NODES) join_second_operator((char[2]){(char)('m' + net.nodes), 0});
    net.rebalances = true;
    run(HOUR);
    assert_true(net.copies > STORED / 2);
    for (uint32_t i = 0; i < STORED; i++) {
        uint32_t theirs = 0;
        for (int node = 4; node < NODES; node++) theirs += replica(i, node) != NULL;
        assert_in_range(theirs, 0, 1);
    }
}

/* ReplicaHealed carries no proof. */
static void a_handover_is_no_way_around_a_proof(void **unused)
{
    (void)unused;
    network(3, 3, 1);
    struct world *w = net.w;
    run(6 * HOUR);
    expect_result(missing(w, NULL, 0, 0), OK);
    for (uint32_t chunk = 0; chunk < 3; chunk++) { /* one that was asked for, one really lost, one handed over */
        ahead(w, &w->node[0], dsdn_EVENT_replica_missing_reported,
              &(struct dsdn_ev_replica_missing_reported){chunk_ids[chunk], id_of(0), chunk == 1 ? w->time_ms : DSDN_HANDOVER_MARK});
        must(dsdn_authority_conclude(net.authority[0], state(w), w->time_ms, w->builder, &error));
        apply_all_accepted();
        assert_int_equal(replica(chunk, 0)->state, chunk == 2 ? DSDN_REPLICA_LIVE : DSDN_REPLICA_SUSPECT);
    }
}

static void hand_over_all(int node)
{
    struct world *w = net.w;
    for (uint32_t chunk = 0; chunk < STORED; chunk++) {
        ahead(w, &w->node[node], dsdn_EVENT_replica_missing_reported,
              &(struct dsdn_ev_replica_missing_reported){chunk_ids[chunk], id_of(node), DSDN_HANDOVER_MARK});
        must(dsdn_authority_conclude(net.authority[0], state(w), w->time_ms, w->builder, &error));
        apply_all_accepted();
    }
}

static void handovers_without_a_move_do_not_keep_questions_away(void **unused)
{
    (void)unused;
    network(3, 3, 1);
    hand_over_all(0);
    assert_int_equal(live_on(0), 1);
    run(MINUTE);
    expect_whole();
}

static void a_handover_to_a_failing_node_is_no_move(void **unused)
{
    (void)unused;
    network(3, 3, 1);
    join(NODES - 3);
    run(2 * MINUTE);
    for (int node = 3; node < NODES; node++) dsdn_liveness_find(&net.liveness[0], id_of(node))->passes = 0;
    struct dsdn_state *s = state(net.w);
    uint32_t movable = 0;
    for (uint32_t i = 0; i < STORED; i++)
        movable += dsdn_handover_target(s, net.w->time_ms, dsdn_chunk_find(s, chunk_ids[i]), dsdn_node_find(s, id_of(1))) != DSDN_NO_ROW;
    assert_in_range(movable, 2, STORED);
    hand_over_all(1);
    assert_int_equal(net.copies, 0);
    assert_int_equal(live_on(1), 1);
}

/* The newcomers stand for one party with many keys.  After the moves each reports its replicas lost, and proves them
 * again once they have been rebuilt, which makes another replica surplus. */
static void newcomers_cannot_take_every_replica(void **unused)
{
    (void)unused;
    network(3, 3, 1);
    join(NODES - 3);
    net.rebalances = true;
    run(HOUR);
    assert_in_range(live_on(0) + live_on(1) + live_on(2), STORED, 3 * STORED / 2);
    for (int node = 3; node < NODES; node++) {
        for (uint32_t i = 0; i < STORED; i++) {
            net.hosts[node].lost[i] = replica(i, node) != NULL;
            if (replica(i, node)) expect_result(missing(net.w, &net.w->node[node], i, node), OK);
        }
        run(30 * SECOND);
        memset(net.hosts[node].lost, 0, sizeof net.hosts[node].lost);
        run(5 * MINUTE);
    }
    expect_whole();
    for (uint32_t i = 0; i < STORED; i++) assert_true(replica(i, 0) || replica(i, 1) || replica(i, 2));
}

/* ---- nodes that abuse the probes ---- */

/* Once within the grace period, and once within leave_ms. */
static void a_node_that_is_up_only_for_its_probes_is_replaced(void **unused)
{
    (void)unused;
    for (uint64_t away = 6 * MINUTE; away < HOUR; away *= 4) {
        if (away > 6 * MINUTE) end_network(NULL);
        network(4, 3, 1);
        for (uint64_t passed = 0; passed < 8 * HOUR; passed += away) {
            net.hosts[0].off = false;
            run(40 * SECOND);
            net.hosts[0].off = true;
            run(away);
        }
        expect_whole();
        assert_in_range(net.quarantines, 1, 40);
        net.hosts[0].off = false;
        run(9 * HOUR);
        assert_int_equal(node_row(net.w, 0)->status, DSDN_NODE_ACTIVE);
    }
}

static void repeated_partitions_are_not_held_against_the_nodes(void **unused)
{
    (void)unused;
    network(4, 3, 1);
    for (int round = 0; round < 60; round++) {
        for (int node = 0; node < 4; node++) net.hosts[node].hidden[0] = round % 2 == 0;
        run(2 * MINUTE);
    }
    net.hosts[0].off = true;
    run(5 * MINUTE);
    expect_nothing_happened();
}

static void silent_nodes_do_not_hold_up_uploads(void **unused)
{
    (void)unused;
    network(3, 3, 1);
    net.timeouts = true;
    net.liveness[0].probes_max = SLOTS;
    for (int node = 3; node < NODES; node++) net.hosts[node].off = true;
    join(NODES - 3);
    run(20 * MINUTE);
    for (int node = 3; node < NODES; node++) assert_true(dsdn_repair_quarantined(node_row(net.w, node)));
    for (int upload = 0; upload < 8; upload++) {
        for (int i = 0; i < 7; i++) { /* as anybody can, through /node/ID/health */
            for (int node = 3; node < NODES; node++)
                (void)dsdn_liveness_recent(&net.liveness[0], dsdn_liveness_find(&net.liveness[0], id_of(node)));
            run(SECOND);
        }
        declare_chunks(1);
        run(10 * SECOND);
        expect_whole();
    }
    net.hosts[NODES - 1].off = false;
    run(2 * MINUTE);
    assert_int_equal(node_row(net.w, NODES - 1)->status, DSDN_NODE_ACTIVE);
}

static void small_chunks_do_not_hide_a_large_one(void **unused)
{
    (void)unused;
    uint32_t drawn = 0;
    network(3, 3, 1);
    dsdn_chunk_edit(state(net.w), dsdn_chunk_find(state(net.w), chunk_ids[5]))->size = DSDN_CHUNK_MAX;
    for (int survey = 0; survey < 100; survey++) {
        probe_all(2 * SECOND);
        drawn += dsdn_equal32(net.liveness[0].nodes[0].sample, chunk_ids[5]);
    }
    assert_in_range(drawn, 80, 99); /* 256 against 23 */
}

static void a_node_without_stake_or_replicas_is_not_probed(void **unused)
{
    (void)unused;
    network(3, 3, 1);
    net.hosts[3].off = true;
    join(1);
    run(10 * MINUTE);
    assert_true(dsdn_repair_quarantined(node_row(net.w, 3)));
    assert_non_null(dsdn_liveness_find(&net.liveness[0], id_of(3)));
    dsdn_sys_head_edit(state(net.w), 0)->feature_level = 1; /* from this level on a stake is needed, and nobody has one */
    probe_all(2 * SECOND);
    assert_null(dsdn_liveness_find(&net.liveness[0], id_of(3)));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, end_network)
    const struct CMUnitTest tests[] = {
        TEST(a_reboot_costs_nothing),
        TEST(nodes_die_one_after_another),
        TEST(a_node_that_returns_is_released),
        TEST(repeated_outages_keep_a_node_out_for_longer),
        TEST(a_node_that_is_needed_is_not_kept_out),
        TEST(suspects_of_a_node_without_stake_are_removed),
        TEST(the_last_replica_is_kept),
        TEST(a_node_out_of_service_is_still_a_source),
        TEST(a_node_that_vanishes_after_its_sweep_is_challenged),
        TEST(a_node_that_answers_once_and_then_deletes_is_challenged_again),
        TEST(uploads_avoid_an_unreachable_node),
        TEST(uploads_avoid_a_stalled_node),
        TEST(uploads_avoid_a_new_node_that_is_stalled),
        TEST(an_upload_that_never_arrives_condemns_nobody),
        TEST(a_node_whose_heartbeats_stop_is_quarantined),
        TEST(heartbeats_are_not_expected_sooner_than_allowed),
        TEST(a_stall_of_all_nodes_condemns_nobody),
        TEST(stalled_nodes_are_not_quarantined_one_after_another),
        TEST(a_changed_address_is_repaired),
        TEST(a_partition_condemns_nobody),
        TEST(nodes_that_are_cut_off_entirely_are_kept),
        TEST(a_mass_failure_is_repaired_through_the_log),
        TEST(time_without_probes_does_not_count),
        TEST(one_member_cannot_condemn_a_node),
        TEST(one_upload_does_not_start_endless_quarantines),
        TEST(steady_uploads_do_not_either),
        TEST(one_lost_replica_is_found),
        TEST(a_node_that_serves_nothing_is_replaced),
        TEST(new_nodes_get_a_share),
        TEST(an_operator_never_hands_over_its_only_copy),
        TEST(a_move_does_not_gather_replicas_with_one_operator),
        TEST(a_handover_is_no_way_around_a_proof),
        TEST(handovers_without_a_move_do_not_keep_questions_away),
        TEST(a_handover_to_a_failing_node_is_no_move),
        TEST(newcomers_cannot_take_every_replica),
        TEST(a_node_that_is_up_only_for_its_probes_is_replaced),
        TEST(repeated_partitions_are_not_held_against_the_nodes),
        TEST(silent_nodes_do_not_hold_up_uploads),
        TEST(small_chunks_do_not_hide_a_large_one),
        TEST(a_node_without_stake_or_replicas_is_not_probed),
    };
    make_tree();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
