/* Storage nodes that retire or are deregistered hand their chunks over first. */
#include "tests/sinks/node_rig.h"

/* A network with stored chunks, in which the holders of the first chunk are to leave. */
static struct net *net_leaving(uint64_t seed, uint8_t rf)
{
    struct net *net = net_new(seed);
    net->rf = rf;
    net->hurt = true;
    upload(net, 8, false);
    until_whole(net, "an upload");
    const struct dsdn_row_chunk *k = dsdn_chunk_at(state(net->w), row_of(net, &net->chunks[0]));
    for (uint32_t i = 0; i < rf; i++)
        net->leaving |= 1u << host_named(net, dsdn_node_at(state(net->w), k->holders[i])->id)->number;
    return net;
}

/* The operator moves the leaving nodes to a zone, or deregisters them (NULL). */
static void operate(struct net *net, const char *zone)
{
    struct world *w = net->w;
    for (int i = 0; i < HOSTS; i++) {
        const uint8_t *id = w->node[i].key.public_key;
        if (!(net->leaving >> i & 1)) continue;
        if (zone)
            ahead(w, &w->operator[0], dsdn_EVENT_node_updated,
                  &(struct dsdn_ev_node_updated){id, text(zone), text("h:1"), 1});
        else
            ahead(w, &w->operator[0], dsdn_EVENT_node_deregistered, &(struct dsdn_ev_node_deregistered){id});
    }
    run_for(net, 2 * TICK_MS);
}

static void restart_some(struct net *net)
{
    for (int i = 0; i < HOSTS; i++) {
        run_for(net, sim_below(net->sim, 3000));
        if (!sim_chance(net->sim, 5000)) continue;
        sim_kill(net->sim, net->hosts[i].host);
        sim_start(net->sim, net->hosts[i].host);
    }
}

static struct dsdn_retire_progress progress_of(struct net *net, int host)
{
    return dsdn_retire_progress(state(net->w),
                                dsdn_node_find(state(net->w), net->w->node[host].key.public_key));
}

static bool drained(void *self)
{
    struct net *net = self;
    for (int i = 0; i < HOSTS; i++)
        if (net->leaving >> i & 1 && (progress_of(net, i).chunks || progress_of(net, i).placeable))
            return false;
    return true;
}

/* The moment that they may be switched off, they are, and their disks are wiped. */
static void all_holders_retire_together(void **unused)
{
    (void)unused;
    for (uint64_t seed = 0; seed < 24; seed += test_stride()) {
        struct net *net = net_leaving(seed, (uint8_t)(1 + seed / 2 % 3));
        operate(net, DSDN_ZONE_RETIRING);
        restart_some(net);
        if (!sim_run(net->sim, net->sim->now_ms + 1800000, drained, net))
            fail_msg("seed %" PRIu64 ": not drained", seed);
        for (int i = 0; i < HOSTS; i++) {
            if (!(net->leaving >> i & 1)) continue;
            sim_kill(net->sim, net->hosts[i].host);
            wipe(&net->hosts[i]);
        }
        uint64_t before = copies(net);
        operate(net, NULL);
        until_whole(net, "a retirement");
        assert_int_equal(copies(net), before); /* nothing was left to repair */
        net_free(net);
    }
}

/* Two nodes stay for three replicas.  No chunk falls below three live ones for good, and the retirement can
 * be cancelled. */
static void retirement_waits_for_a_target(void **unused)
{
    (void)unused;
    struct net *net = net_leaving(1, RF);
    net->leaving |= net->leaving + 1; /* a fourth */
    operate(net, DSDN_ZONE_RETIRING);
    run_for(net, 1800000);
    uint32_t stuck = 0;
    for (int i = 0; i < HOSTS; i++) {
        if (!(net->leaving >> i & 1)) continue;
        const struct dsdn_retire_progress p = progress_of(net, i);
        assert_int_equal(p.stuck, p.chunks);
        assert_int_equal(p.last_copies + p.placeable, 0);
        stuck += p.stuck;
    }
    assert_true(stuck >= net->chunk_cnt);
    for (uint32_t i = 0; i < net->chunk_cnt; i++)
        assert_true(dsdn_chunk_at(state(net->w), row_of(net, &net->chunks[i]))->live_cnt >= RF);
    operate(net, "back");
    until_whole(net, "a cancelled retirement");
    run_for(net, 120000);
    for (int i = 0; i < HOSTS; i++) assert_true(progress_of(net, i).placeable);
    net_free(net);
}

static uint32_t contents_of(struct net *net, int host)
{
    uint32_t cnt;
    free(dsdn_node_contents(state(net->w), net->w->node[host].key.public_key, &cnt));
    return cnt;
}

static void deregistered_holders_hand_over(void **unused)
{
    (void)unused;
    for (uint64_t seed = 1; seed < 13; seed += 2) {
        struct net *net = net_leaving(seed, (uint8_t)(1 + seed / 2 % 3));
        int first = __builtin_ctz(net->leaving);
        for (int i = 0; i < HOSTS; i++) sim_partition(net->sim, net->hosts[i].host, !(net->leaving >> i & 1));
        operate(net, NULL);
        restart_some(net);
        run_for(net, 900000);
        assert_true(contents_of(net, first) > 0); /* these files are no orphans yet */
        assert_false(file_of(&net->hosts[first].disk, net->chunks[0].content)->trash);
        for (int i = 0; i < HOSTS; i++) sim_partition(net->sim, net->hosts[i].host, 0);
        until_whole(net, "a deregistration");
        assert_int_equal(contents_of(net, first), 0);
        net_free(net);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_holders_retire_together),
        cmocka_unit_test(retirement_waits_for_a_target),
        cmocka_unit_test(deregistered_holders_hand_over),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
