/* Protocol 2.0.0 removes the replicas of a deregistered node at once.  Such a network still gets its chunks
 * back. */
#include "tests/sinks/node_rig.h"

/* A network with stored chunks, in which the holders of the first chunk are to leave. */
static struct net *net_leaving(uint64_t seed, uint8_t rf)
{
    net_major = 2;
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

static void deregister_leaving(struct net *net)
{
    struct world *w = net->w;
    for (int i = 0; i < HOSTS; i++) {
        const uint8_t *id = w->node[i].key.public_key;
        if (!(net->leaving >> i & 1)) continue;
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
        deregister_leaving(net);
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
        cmocka_unit_test(deregistered_holders_hand_over),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
