/* Lookups in a large network of which 30 % have just died, and the cost of an idle peer.  bench/peers runs it with 1,000.
 *
 *     test_dht_crowd [PEERS [IDLE HOURS [SEED]]] */
#include "adapters/p2p/swarm_private.h"
#include "tests/support/dht_net.h"

enum { LOOKUPS_MAX = 1000, HANDSHAKE_BYTES = 3000 /* TCP and TLS of one link, both ways */ };

static uint32_t peers = 100, idle_hours, seed = 1;

static int ascending(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

/* Returns the 99th percentile. */
static uint32_t report(const char *what, uint32_t *values, uint32_t cnt)
{
    qsort(values, cnt, sizeof *values, ascending);
    print_message("%-16s median %u, 99%% %u, most %u\n", what, values[cnt / 2], values[(cnt - 1) * 99 / 100], values[cnt - 1]);
    return values[(cnt - 1) * 99 / 100];
}

static void populate(void)
{
    world_begin(seed);
    world_grow(peers / 2, REGISTERED);
    world_grow(peers * 4 / 5, 0);
    world_grow(peers, UNREACHABLE);
}

static void lookups_survive_dead_peers(void **unused)
{
    static struct dht_lookup *lookups[LOOKUPS_MAX];
    static uint32_t rounds[LOOKUPS_MAX], asked[LOOKUPS_MAX], first_ms[LOOKUPS_MAX], done_ms[LOOKUPS_MAX];
    uint32_t cnt = 0, found = 0, log2_peers = 0;
    (void)unused;
    populate();
    peer_net_run(world.net, peers > 100 ? 720000 : 10000);
    for (uint32_t i = 0; i < peers; i++)
        if (i % 10 >= 7) member_kill(&world.members[i]);
    /* The records of the dead must be found too. */
    for (struct member *m = world.members; m < world.members + peers && cnt < LOOKUPS_MAX; m++)
        if (m->dht) lookups[cnt++] = dht_find_record(m->dht, key_of(&world.members[swarm_random(m->host->swarm, peers)]));
    for (uint32_t ms = 0, open = cnt; open; ms += 20, peer_net_run(world.net, 20)) {
        assert_true(ms <= DHT_LOOKUP_MS);
        for (uint32_t i = 0; i < cnt; i++) {
            const struct dht_result *r = lookups[i] ? dht_result(lookups[i]) : NULL;
            if (r && !r->found) first_ms[i] = ms;
            if (!r || !r->done) continue;
            found += r->found && dsdn_equal32(r->record.key, lookups[i]->target);
            rounds[i] = r->rounds, asked[i] = r->asked, done_ms[i] = ms;
            dht_release(lookups[i]);
            lookups[i] = NULL;
            open--;
        }
    }
    while (1u << log2_peers < peers) log2_peers++;
    print_message("found            %u of %u\n", found, cnt);
    uint32_t most_rounds = report("rounds", rounds, cnt);
    (void)report("requests", asked, cnt);
    (void)report("ms to a record", first_ms, cnt);
    (void)report("ms to the end", done_ms, cnt);
    assert_true(100 * found >= 99 * cnt);
    assert_in_range(most_rounds, 1, log2_peers);
    world_end();
}

static uint64_t cost_of(const struct member *m)
{
    const struct swarm_counters *c = swarm_counters(m->host->swarm);
    return c->received + c->sent;
}

/* Every server also announces the network key, whose servers pay most. */
static void idle_peers_cost_little(void **unused)
{
    static uint32_t dials[MEMBERS_MAX], kb[MEMBERS_MAX];
    static uint64_t before[MEMBERS_MAX][3];
    (void)unused;
    if (!idle_hours) peers = 12, idle_hours = 2;
    populate();
    for (uint32_t i = 0; i < peers; i++) assert_true(dht_announce(world.members[i].dht, "network", NULL));
    peer_net_run(world.net, 30000);
    world.net->step_ms = world.net->tick_ms = 200;
    peer_net_run(world.net, DHT_HOUR_MS);
    for (uint32_t i = 0; i < peers; i++) {
        const struct member *m = &world.members[i];
        before[i][0] = cost_of(m), before[i][1] = m->dht->counters.dials, before[i][2] = m->host->swarm->last_id;
    }
    peer_net_run(world.net, (uint64_t)idle_hours * DHT_HOUR_MS);
    for (uint32_t i = 0; i < peers; i++) {
        const struct member *m = &world.members[i];
        dials[i] = (uint32_t)((m->dht->counters.dials - before[i][1]) * 24 / idle_hours);
        kb[i] = (uint32_t)((cost_of(m) - before[i][0] + (m->host->swarm->last_id - before[i][2]) * HANDSHAKE_BYTES) * 24 / idle_hours / 1000);
    }
    assert_in_range(report("dials a day", dials, peers), 1, 4000);
    assert_in_range(report("KB a day", kb, peers), 1, 60000);
    world_end();
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(lookups_survive_dead_peers), cmocka_unit_test(idle_peers_cost_little)};
    if (argc > 1) peers = (uint32_t)strtoul(argv[1], NULL, 10);
    if (argc > 2) idle_hours = (uint32_t)strtoul(argv[2], NULL, 10);
    if (argc > 3) seed = (uint32_t)strtoul(argv[3], NULL, 10);
    return peers < 10 || peers > MEMBERS_MAX || dsdn_sign_self_test(NULL) ? 2 : cmocka_run_group_tests(tests, NULL, NULL);
}
