/* pay.c: nodes collect, prove and claim their rent without help. */
#include "tests/simulator/scenario.h"

#include "roles/receipts/pot.h"

static const struct dsdn_row_pot *pot_of(const struct daemon *node)
{
    const struct dsdn_state *s = daemon_state(network.coordinator);
    uint32_t row = dsdn_pot_find(s, node->key.public_key);
    SIM_CHECK(row != DSDN_NO_ROW, "%s stores nothing", node->machine->name);
    return dsdn_pot_at(s, row);
}

static uint64_t paid(const struct daemon *node)
{
    const struct dsdn_state *s = daemon_state(network.coordinator);
    uint32_t row = dsdn_earning_find(s, node->key.public_key);
    return row == DSDN_NO_ROW ? 0 : dsdn_earning_at(s, row)->receipts;
}

/* One node is down when its second receipt is due, which delays its pay and costs it nothing. */
SCENARIO(rent_is_paid, 1)
{
    struct test_file file = {.name = "rented", .seed = seed, .size = 2000000};
    network_create(seed, (struct network_plan){.nodes = 3,
                                               .users = 1,
                                               .parameters = "collect_ms=300000 storage_price=10000000000"});
    network_start();
    USER_DOES(network.users[0], action_put, &file);
    struct daemon *absent = network.nodes[0];
    SIM_AWAIT(paid(absent) == 1, 10 * MINUTE);
    daemon_kill(absent);
    sim_run(6 * MINUTE);
    SIM_CHECK(paid(absent) == 1 && pot_of(absent)->stage == DSDN_POT_IDLE, "a receipt was made for a node that is down");
    daemon_start(absent);
    for (uint32_t i = 0; i < network.node_cnt; i++) {
        const struct daemon *node = network.nodes[i];
        SIM_AWAIT(paid(node) >= 2, 10 * MINUTE);
        SIM_CHECK(!pot_of(node)->forfeited && !pot_of(node)->fine, "%s lost rent", node->machine->name);
    }
    network_end();
}
