/* pin.c: a node's certificate in the log, from its registration to its retirement. */
#include "tests/simulator/scenario.h"

#include "roles/registry/queries.h"
#include "sinks/transfer/pin.h"

static bool is_pinned(const struct daemon *node)
{
    return pin_of(daemon_state(network.coordinator), node->key.public_key).set;
}

static uint64_t not_after(const struct daemon *node)
{
    const struct dsdn_state *s = daemon_state(network.coordinator);
    return dsdn_node_at(s, dsdn_node_find(s, node->key.public_key))->tls_not_after;
}

/* A bundle that was under way would take the nonce of the next one, whose event is then repeated only after ten minutes. */
static void restart(struct daemon *node)
{
    sim_run(MINUTE);
    daemon_stop(node);
    daemon_start(node);
}

SCENARIO(certificate_rotation, 1)
{
    struct test_file file = {.name = "file", .seed = seed, .size = 100000};
    network_create(seed, (struct network_plan){.nodes = 4, .users = 1});
    network_start();
    struct daemon *node = network.nodes[0], *other = network.nodes[1];
    uint64_t registered = not_after(other);
    SIM_CHECK(is_pinned(node) && is_pinned(other), "a new node is not pinned");
    USER_DOES(network.users[0], action_put, &file);

    uint64_t pinned = not_after(node);
    restart(node);
    sim_run(15 * MINUTE);
    SIM_CHECK(not_after(node) == pinned && not_after(other) == registered, "a node that is pinned rotated its certificate");

    USER_DOES(network.operator, action_retire, node);
    USER_DOES(network.users[0], action_get, &file);
    network_end();
}
