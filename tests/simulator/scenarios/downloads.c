/* downloads.c: where reads have a price, a reader who pays is fast, one who does not is slow, and probes read
 * like the latter. */
#include "tests/simulator/scenario.h"

#include "products/network/node/private.h"

static const struct reads *reads_of_node(void)
{
    return &((const struct node_service *)daemon_host(network.nodes[0]))->reads;
}

SCENARIO(paid_downloads, 1)
{
    enum { SIZE = 4 << 20, SLOW_MS = 20000 /* less than the file takes at 1 Mbit/s */ };
    struct test_file file = {.name = "film", .seed = seed, .size = SIZE, .copies = 1};
    network_create(
        seed, (struct network_plan){.nodes = 1,
                                    .users = 1,
                                    .parameters = "fork_window=20 ring_wait_ms=0 network_price=20000000"});
    network_start();
    struct user *user = network.users[0];
    struct daemon *node = network.nodes[0];
    USER_DOES(user, action_put, &file);
    USER_DOES(user, action_get, &file);
    int64_t credit = dsdn_credits_of(&reads_of_node()->credits, user->key.public_key);
    SIM_CHECK(credit <= -SIZE / 2 && credit > -2 * SIZE, "the reader has a credit of %lld",
              (long long)credit);

    daemon_stop(node);
    node->options.node.free_mbit = 1;
    daemon_start(node);
    sim_run(MINUTE);
    SIM_CHECK(dsdn_credits_of(&reads_of_node()->credits, user->key.public_key) == credit,
              "a restart has changed the credit");
    for (int minutes = 0; reads_of_node()->unpaid_bytes < DSDN_LEAF_BYTES; minutes++) {
        SIM_CHECK(minutes < 600, "no probe has read a leaf");
        sim_run(MINUTE);
    }

    for (int pays = 0; pays < 2; pays++) {
        uint64_t begun_ms = sim.now_ms;
        user->options.read_budget = pays ? 0 : DSDN_READ_BUDGET_NONE;
        USER_DOES(user, action_get, &file);
        SIM_CHECK((sim.now_ms - begun_ms < SLOW_MS) == pays, "download %d took %llu ms", pays,
                  (unsigned long long)(sim.now_ms - begun_ms));
        SIM_CHECK((reads_of_node()->charged_bytes != 0) == pays, "download %d was charged wrongly", pays);
    }
    network_end();
}
