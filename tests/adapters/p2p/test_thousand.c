/* The protocols of the peer network together, in a large network (docs/contributing/simulator.md, "A thousand peers").
 *
 *     test_thousand [SEED [PEERS [BLOCKS OF THE SPLIT]]] */
#include "tests/support/crowd.h"
#include "tests/support/routing_net.h"
#include "tests/support/scale.h"

#include <malloc.h>
#include <time.h>

#ifndef SANITIZED
#define SANITIZED 0
#endif

enum { MINUTE = 60000, HOUR_BLOCKS = 600, JOINING_MS = MINUTE, SUBMITTERS = 50 };

struct plan {
    uint64_t seed;
    uint32_t peers, split_blocks;
};

#define EACH(f) for (struct fellow *f = crowd.fellows; f < crowd.fellows + crowd.cnt; f++)

/* A liar reads like everybody else, but its neighbours ban it. */
static bool counts(const struct fellow *f)
{
    return f->reader && f->conduct == HONEST;
}

/* ---- figures ---- */

static struct {
    uint64_t values[CROWD_SLOTS];
    uint32_t cnt;
} sample;

struct spread {
    uint64_t least, median, p99, most;
};

static void note(uint64_t value)
{
    sample.values[sample.cnt++] = value;
}

static int ascending(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

/* Prints what was noted, and forgets it. */
static struct spread report(const char *what)
{
    const uint64_t *v = sample.values;
    uint32_t cnt = sample.cnt;
    assert_int_not_equal(cnt, 0);
    qsort(sample.values, cnt, sizeof *v, ascending);
    const struct spread s = {v[0], v[cnt / 2], v[(cnt - 1) * 99 / 100], v[cnt - 1]};
    print_message("  %-44s least %6llu  median %6llu  99 %% %6llu  most %6llu\n", what, (unsigned long long)s.least,
                  (unsigned long long)s.median, (unsigned long long)s.p99, (unsigned long long)s.most);
    sample.cnt = 0;
    return s;
}

static void announce(const char *what)
{
    print_message("%llu s (%.1f s of CPU): %s\n", (unsigned long long)crowd.net->now_ms / 1000, (double)clock() / CLOCKS_PER_SEC, what);
}

/* ---- time ---- */

static void pass(uint64_t ms)
{
    for (uint64_t end_ms = crowd.net->now_ms + ms; crowd.net->now_ms < end_ms;) crowd_step();
}

/* Waits until every peer has that many batches and a coordinator's beacon, and notes how long each took. */
static void await_batches(uint64_t cnt, uint64_t limit_ms)
{
    bool *done = calloc(crowd.cnt, sizeof *done);
    for (uint64_t start_ms = crowd.net->now_ms;; crowd_step()) {
        const struct fellow *late = NULL;
        EACH (f) {
            struct beacon_status beacon;
            if (!counts(f) || done[f - crowd.fellows]) continue;
            if (f->head.sequence >= cnt) beacons_status(f->beacons, &beacon);
            if (f->head.sequence < cnt || beacon.coordinator_age_ms > BEACON_FRESH_MS) {
                late = f;
                continue;
            }
            done[f - crowd.fellows] = true;
            note(crowd.net->now_ms - start_ms);
        }
        if (!late) break;
        if (crowd.net->now_ms - start_ms > limit_ms)
            fail_msg("%u peers are ready; peer %td has %llu of %llu batches, %u links and %u addresses: %s", sample.cnt, late - crowd.fellows,
                     (unsigned long long)late->head.sequence, (unsigned long long)cnt, swarm_count(late->host->swarm), late->book.cnt,
                     late->reader->why.message);
    }
    free(done);
}

/* ---- checks ---- */

static void check_links(void)
{
    EACH (f) {
        uint32_t outbound = 0;
        if (!counts(f)) continue;
        for (const struct swarm_peer *p = swarm_next(f->host->swarm, NULL); p; p = swarm_next(f->host->swarm, p)) outbound += p->outbound;
        note(outbound);
    }
    (void)report("outbound links");
    EACH (f)
        if (counts(f)) note(swarm_count(f->host->swarm));
    assert_in_range(report("links").least, DISCOVERY_OUTBOUND / 2, SWARM_INBOUND);
}

static void check_delay(void)
{
    uint64_t next = crowd_published() + 1;
    assert_true(next <= crowd.batch_cnt);
    while (crowd_published() < next) crowd_step();
    await_batches(next, MINUTE);
    assert_in_range(report("ms from a block to its batch").p99, 0, 30000);
}

/* The peers that joined last, which have no link with the coordinator, submit at once. */
static void check_transactions(void)
{
    static uint64_t nonce;
    struct delivery *deliveries[SUBMITTERS];
    struct dsdn_view bundles[SUBMITTERS];
    const uint8_t *coordinator = crowd.fellows[CROWD_COORDINATOR].host->key.public_key;
    uint32_t cnt = 0, offered = crowd.offered;
    memcpy(world.head.genesis, crowd.genesis.hash, 32);
    for (struct fellow *f = crowd.fellows + crowd.cnt - 1; f > crowd.fellows + CROWD_SIGNERS && cnt < SUBMITTERS; f--) {
        if (!counts(f) || swarm_find(f->host->swarm, coordinator)) continue;
        bundles[cnt] = make_bundle((uint8_t)cnt, ++nonce, 400, NULL);
        deliveries[cnt] = delivery_start(f->routing, bundles[cnt]);
        cnt++;
    }
    for (uint64_t start_ms = crowd.net->now_ms; sample.cnt < cnt; crowd_step())
        for (uint32_t i = 0; i < cnt; i++) {
            const struct delivery_result *r = deliveries[i] ? delivery_result(deliveries[i]) : NULL;
            if (!r || !r->end) continue;
            if (r->end != DELIVERY_ANSWERED) fail_msg("transaction %u of %u: %s", i, cnt, gate_refusal_text(r->refusal));
            note(crowd.net->now_ms - start_ms);
            delivery_end(deliveries[i]);
            deliveries[i] = NULL;
            free_bundle(bundles[i]);
        }
    if (cnt) (void)report("ms from a transaction to its answer");
    assert_true(crowd.offered - offered >= cnt);
}

static void check_service(void)
{
    check_delay();
    check_transactions();
    check_links();
}

static void check_traffic(void)
{
    enum { SPAN_MS = 36000 };
    uint64_t *before = calloc(crowd.cnt, sizeof *before);
    EACH (f)
        if (counts(f)) before[f - crowd.fellows] = swarm_counters(f->host->swarm)->received;
    pass(SPAN_MS);
    EACH (f)
        if (counts(f)) note((swarm_counters(f->host->swarm)->received - before[f - crowd.fellows]) * (24 * 60 * MINUTE / SPAN_MS) / 1000000);
    assert_in_range(report("MB received a day").median, 1, 180);
    free(before);
}

static void check_roots(void)
{
    uint8_t wanted[32], root[32], empty[32];
    uint32_t cnt = 0;
    uint64_t next = crowd_published() + 1;
    await_batches(next, 2 * MINUTE + (uint64_t)CROWD_BLOCK_MS * crowd.batch_heights[0]);
    sample.cnt = 0;
    fellow_root(&crowd.fellows[CROWD_SEED], empty);
    fellow_root(&crowd.fellows[CROWD_COORDINATOR], wanted);
    assert_memory_not_equal(wanted, empty, 32);
    EACH (f) {
        if (!counts(f)) continue;
        fellow_root(f, root);
        assert_memory_equal(root, wanted, 32);
        cnt++;
    }
    print_message("  %u peers have the same root after %llu batches; liars were banned %u times\n", cnt, (unsigned long long)next,
                  crowd.liars_banned);
}

/* ---- the story ---- */

static void join_all(void)
{
    announce("the peers join, one after another");
    EACH (f) {
        uint64_t due_ms = 1000 + (uint64_t)(f - crowd.fellows) * JOINING_MS / crowd.cnt;
        while (crowd.net->now_ms < due_ms) crowd_step();
        fellow_start(f);
    }
    await_batches(crowd_published(), 2 * MINUTE);
    sample.cnt = 0;
}

static void join(void)
{
    size_t heap = mallinfo2().uordblks;
    join_all();
    check_service();
    check_traffic();
    EACH (f)
        if (counts(f)) note(f->joined_ms - f->started_ms);
    assert_in_range(report("ms from the start to the newest batch").most, 0, MINUTE);
    print_message("  %zu KiB of heap for each peer, with its proofs and batches\n", (mallinfo2().uordblks - heap) / crowd.cnt >> 10);
}

/* Every other machine loses its power, so its neighbours are not told. */
static void kill_30_percent(void)
{
    announce("30 % are killed, with the seed and one of the two sources");
    for (uint32_t killed = 0; killed < crowd.cnt * 3 / 10;) {
        struct fellow *f = &crowd.fellows[killed == 0 ? CROWD_SEED : killed == 1 ? CROWD_SECOND_SOURCE : crowd_random(crowd.cnt)];
        if (!f->host->swarm || f == &crowd.fellows[CROWD_COORDINATOR]) continue;
        f->host->side = killed++ % 2 ? 0 : 2;
        fellow_kill(f);
    }
    check_delay();
    pass(MINUTE);
    check_service();
    check_roots();
}

static void bring_back_a_third(void)
{
    uint32_t dead = 0;
    announce("a third of them return, without the seed");
    for (struct fellow *f = crowd.fellows + CROWD_SECOND_SOURCE + 1; f < crowd.fellows + crowd.cnt; f++) {
        if (f->host->swarm || dead++ % 3) continue;
        f->host->side = 0;
        fellow_start(f);
    }
    await_batches(crowd_published(), MINUTE);
    (void)report("ms until it has the newest batch");
}

/* The halves must not hang together by the few links that ended the split. */
static void check_mixing(void)
{
    uint32_t links = 0, across = 0;
    pass(MINUTE);
    EACH (f)
        for (const struct swarm_peer *p = counts(f) ? swarm_next(f->host->swarm, NULL) : NULL; p; p = swarm_next(f->host->swarm, p)) {
            links += p->outbound;
            across += p->outbound && (*crowd_slot(p->key))->was_cut_off != f->was_cut_off;
        }
    print_message("  a minute later, %u of %u links join the halves\n", across, links);
    assert_true(across >= links / 50);
}

static void split(uint32_t blocks)
{
    announce("half of the peers are cut off from the source");
    uint64_t published = crowd_published();
    EACH (f)
        if (f->host->swarm && !f->has_node) f->host->side = crowd_random(2);
    crowd.net->step_ms = 1000;
    pass((uint64_t)blocks * CROWD_BLOCK_MS);
    crowd.net->step_ms = 50;
    EACH (f) {
        if (!f->host->swarm) continue;
        if (counts(f) && f->host->side) assert_true(f->head.sequence <= published && !f->current);
        f->was_cut_off = f->host->side;
        f->host->side = 0;
        f->host->ticked_ms -= crowd_random(crowd.net->tick_ms);
    }
    announce("the split heals");
    await_batches(crowd_published(), 60 * MINUTE);
    (void)report("ms until it has the newest batch");
    check_mixing();
    check_service();
    check_roots();
}

static void play(void **state)
{
    const struct plan *plan = *state;
    crowd_open(plan->seed, plan->peers, plan->split_blocks + HOUR_BLOCKS, plan->split_blocks > 100 ? 10 : 3);
    join();
    kill_30_percent();
    bring_back_a_third();
    split(plan->split_blocks);
    if (plan->peers >= 1000) assert_int_not_equal(crowd.liars_banned, 0); /* among few, a liar may never be asked */
    announce("the end");
    crowd_close();
}

/* The source has a link on every place, and all of them want the same blob at once. */
static void play_full_block(void **state)
{
    enum { FULL = 1500000, BATCHES = 8 };
    const struct plan *plan = *state;
    crowd_open(plan->seed, plan->peers, BATCHES * 3, 3);
    uint8_t *blob = calloc(1, FULL); /* peers keep it like a batch, and nobody applies it */
    uint64_t height = crowd_post((struct dsdn_view){blob, FULL}, 3);
    free(blob);
    join_all();
    while (proof_chain_head(crowd.chain) < height - 1) crowd_step();
    crowd.net->tick_ms = 100;
    while (proof_chain_head(crowd.chain) < height) crowd_step();
    uint64_t *before = calloc(crowd.cnt, sizeof *before), sent = swarm_counters(crowd.fellows[CROWD_COORDINATOR].host->swarm)->sent;
    EACH (f)
        if (counts(f)) before[f - crowd.fellows] = swarm_counters(f->host->swarm)->received;
    await_batches(crowd.batch_cnt, MINUTE);
    assert_in_range(report("ms from a block to its 1.5 MB").median, 0, CROWD_BLOCK_MS);
    pass(10000);
    EACH (f)
        if (counts(f)) note((swarm_counters(f->host->swarm)->received - before[f - crowd.fellows]) * 100 / FULL);
    assert_in_range(report("bytes received, in percent of the blob").median, 100, 115);
    print_message("  the source has %u links and sent %llu copies\n", swarm_count(crowd.fellows[CROWD_COORDINATOR].host->swarm),
                  (unsigned long long)(swarm_counters(crowd.fellows[CROWD_COORDINATOR].host->swarm)->sent - sent) / FULL);
    announce("the end");
    free(before);
    crowd_close();
}

int main(int argc, char **argv)
{
    bool small = SANITIZED || test_stride() > 1;
    struct plan large = {1, small ? 60 : 1000, 30}, lasting = {2, small ? 30 : 80, 1000}, full = {3, small ? 30 : 150, 0};
    if (argc > 1) large.seed = strtoull(argv[1], NULL, 10);
    if (argc > 2) large.peers = (uint32_t)strtoul(argv[2], NULL, 10);
    if (argc > 3) large.split_blocks = (uint32_t)strtoul(argv[3], NULL, 10);
    const struct CMUnitTest tests[] = {{"many_peers_reach_the_same_root", play, NULL, NULL, &large},
                                       {"a_split_of_1000_blocks_heals", play, NULL, NULL, &lasting},
                                       {"a_full_block_does_not_wait_for_the_source", play_full_block, NULL, NULL, &full}};
    if (argc > 1) cmocka_set_test_filter(tests[0].name);
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}
