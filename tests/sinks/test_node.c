/* Storage nodes whose disks are damaged, wiped and full.  Whatever happens, in the end every chunk has its
 * replicas again, and what its owner deleted is nowhere.
 *
 *     NODE_SEEDS=20000 test_node          more runs
 *     NODE_SEED=17 SIM_TRACE=1 test_node  one run, message by message */
#include "tests/sinks/node_rig.h"

/* Since the nodes were started. */
static uint64_t proofs(struct net *net)
{
    uint64_t sum = 0;
    for (int i = 0; i < HOSTS; i++) {
        struct dsdn_node_counts counts;
        dsdn_node_counts(net->hosts[i].node, &counts);
        sum += counts.proofs;
    }
    return sum;
}

static void flip(struct host *h)
{
    for (int i = 0; i < CHUNKS_MAX; i++)
        if (h->disk.files[i].stored) {
            h->disk.files[i].bytes[0] ^= 1;
            return;
        }
}

/* The owner wants to see whether his chunks are there.  Who has them answers, and nobody copies anything. */
static void question(struct net *net)
{
    for (uint32_t i = 0; i < net->chunk_cnt; i++) {
        uint32_t row = row_of(net, &net->chunks[i]);
        const struct dsdn_row_chunk *c = dsdn_chunk_at(state(net->w), row);
        const uint8_t *node = dsdn_node_at(state(net->w), c->holders[sim_below(net->sim, RF)])->id;
        struct dsdn_ev_replica_missing_reported e = {.chunk = c->chunk, .node = node};
        ahead(net->w, &net->w->owner[0], dsdn_EVENT_replica_missing_reported, &e);
    }
    run_for(net, 2 * TICK_MS); /* the log has it */
}

static void delete_object(struct net *net, uint32_t object)
{
    uint8_t name[32];
    object_name(object, name);
    struct dsdn_ev_delete_requested e = {.target = name};
    ahead(net->w, &net->w->owner[0], dsdn_EVENT_delete_requested, &e);
    for (uint32_t i = 0; i < net->chunk_cnt; i++) net->chunks[i].deleted |= net->chunks[i].object == object;
}

static void story(uint64_t seed)
{
    struct net *net = net_new(seed);
    struct sim *s = net->sim;
    upload(net, 1 + sim_below(s, 6), false);
    until_whole(net, "an upload");
    assert_true(copies(net) <= 2 * net->chunk_cnt); /* the owner's line carried each once */

    /* A zone is away for ten minutes and comes back: nothing was lost, so nothing is copied. */
    uint64_t before = copies(net);
    uint32_t zone = sim_below(s, 3);
    for (uint32_t i = zone; i < HOSTS; i += 3) sim_partition(s, net->hosts[i].host, 1);
    run_for(net, 600000);
    for (uint32_t i = zone; i < HOSTS; i += 3) sim_partition(s, net->hosts[i].host, 0);
    until_whole(net, "a zone's return");
    assert_int_equal(copies(net), before);

    uint64_t answers = proofs(net);
    if (seed % 2) question(net);
    until_whole(net, "questions");
    assert_int_equal(proofs(net) - answers, seed % 2 ? net->chunk_cnt : 0);
    assert_int_equal(copies(net), before);

    for (uint32_t rounds = 1 + sim_below(s, 3); rounds; rounds--) {
        net->hurt = true;
        struct host *a = &net->hosts[sim_below(s, HOSTS)], *b = &net->hosts[sim_below(s, HOSTS)];
        a->disk.full = sim_chance(s, 3000);
        if (sim_chance(s, 5000)) sim_kill(s, a->host);
        if (sim_chance(s, 5000)) sim_kill(s, b->host);
        run_for(net, sim_below(s, 20000));
        if (sim_chance(s, 6000))
            wipe(a);
        else
            flip(a);
        if (net->chunk_cnt < 12 && sim_chance(s, 3000)) upload(net, 1 + sim_below(s, 3), false);
        run_for(net, sim_below(s, 100000));
        if (!a->node) sim_start(s, a->host);
        if (!b->node) sim_start(s, b->host);
        if (sim_chance(s, 5000)) flip(b);
        run_for(net, sim_below(s, 100000));
        a->disk.full = false;
        run_for(net, 3700000); /* the next round of looking for files */
        until_whole(net, "wiped and damaged disks");
    }
    uint32_t holders[sizeof net->chunks / sizeof *net->chunks] = {
        0}; /* a copy that the log has trimmed waits for a sweep */
    for (uint32_t k = 0; k < net->chunk_cnt; k++) {
        const struct dsdn_row_chunk *c = dsdn_chunk_at(state(net->w), row_of(net, &net->chunks[k]));
        for (uint32_t h = 0; h < c->holders_cnt; h++)
            holders[k] |= 1u << host_named(net, dsdn_node_at(state(net->w), c->holders[h])->id)->number;
    }
    delete_object(net, 1);
    until_whole(net, "a deletion");
    run_for(net, 60000);
    for (int i = 0; i < HOSTS; i++)
        for (uint32_t k = 0; k < net->chunk_cnt; k++)
            if (net->chunks[k].deleted && holders[k] >> i & 1 &&
                file_of(&net->hosts[i].disk, net->chunks[k].content) &&
                (!file_of(&net->hosts[i].disk, net->chunks[k].content)->trash || net->hosts[i].life == 1))
                fail_msg("seed %" PRIu64 ": node %d keeps what was deleted", seed, i);
    if (s->print) fprintf(stderr, "refused %" PRIu64 "\n", net->refused);
    net_free(net);
}

static void stories(void **unused)
{
    const char *one = getenv("NODE_SEED"), *cnt = getenv("NODE_SEEDS");
    (void)unused;
    if (one) {
        story(strtoull(one, NULL, 10));
        return;
    }
    for (uint64_t seed = 0, end = cnt ? strtoull(cnt, NULL, 10) : 300; seed < end; seed += test_stride())
        story(seed);
}

/* Chunks of one content, as a sparse file has them, do not stand in each other's way. */
static void equal_chunks(void **unused)
{
    (void)unused;
    for (uint64_t seed = 0; seed < 10; seed++) {
        struct net *net = net_new(2 * seed + 1);
        run_for(net, 120000); /* until the nodes are on the ring */
        const uint64_t begun_ms = net->sim->now_ms;
        upload(net, 10, true);
        until_whole(net, "equal chunks");
        assert_true(net->sim->now_ms - begun_ms < 45000); /* nothing failed, which would have cost a minute */
        net_free(net);
    }
}

/* A node serves a file only under its true size and root.  A replica with others would fail every spot check.
 */
static void a_stored_file_is_not_proved_under_another_size(void **unused)
{
    (void)unused;
    struct net *net = net_new(1);
    struct world *w = net->w;
    uint8_t object[32];
    net->rf = HOSTS;
    net->hurt = true;
    upload(net, 1, false);
    until_whole(net, "the upload");
    const struct chunk *k = &net->chunks[0];
    object_name(2, object);
    ahead(w, &w->owner[0], dsdn_EVENT_object_declared,
          &(struct dsdn_ev_object_declared){
              .object = object, .owner = w->owner[0].key.public_key, .size = 1, .chunk_count = 1, .rf = RF});
    ahead(w, &w->owner[0], dsdn_EVENT_chunk_declared,
          &(struct dsdn_ev_chunk_declared){.chunk = k->content,
                                           .object = object,
                                           .size = k->size + 1,
                                           .leaf_size = DSDN_LEAF_BYTES,
                                           .leaf_root = k->root});
    run_for(net, 120000);
    const struct dsdn_state *s = state(w);
    const struct dsdn_row_chunk *declared =
        dsdn_chunk_at(s, dsdn_query_chunk(s, dsdn_query_object(s, w->owner[0].key.public_key, object), 0));
    assert_int_equal(declared->holders_cnt, RF);
    assert_int_equal(declared->live_cnt, 0);
    until_whole(net, "the false declaration");
    net_free(net);
}

/* A wrong leaf is reported, until the log has judged it and not longer. */
static void evidence(void **unused)
{
    (void)unused;
    struct net *net = net_new(3);
    upload(net, 2, false);
    until_whole(net, "an upload");
    accused = 0;
    dsdn_node_evidence(net->hosts[0].node, net->w->node[1].key.public_key, false_leaf, sizeof false_leaf);
    run_for(net, 300000);
    uint32_t times = accused;
    assert_true(times > 0);
    run_for(net, 3600000);
    assert_int_equal(accused, times);
    net_free(net);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(evidence),
        cmocka_unit_test(stories),
        cmocka_unit_test(equal_chunks),
        cmocka_unit_test(a_stored_file_is_not_proved_under_another_size),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
