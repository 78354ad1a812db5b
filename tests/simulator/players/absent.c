/* absent.c: a node that feigns one outage after another, each just long enough for its replicas to become suspect. */
#include "tests/simulator/scenario.h"

#include "roles/tables.h"

#include <string.h>

static const struct dsdn_row_node *row_of(const struct daemon *d)
{
    const struct dsdn_state *s = daemon_state(network.coordinator);
    return dsdn_node_at(s, dsdn_node_find(s, d->key.public_key));
}

/* Returns the time at which the node was quarantined. */
static uint64_t feign_outage(struct daemon *d)
{
    daemon_stop(d);
    SIM_AWAIT(row_of(d)->status == DSDN_NODE_QUARANTINED, 15 * MINUTE);
    uint64_t since_ms = row_of(d)->status_ms;
    SIM_AWAIT(row_of(d)->absent_ms > since_ms, 15 * MINUTE);
    daemon_start(d);
    sim_run(5 * MINUTE);
    return since_ms;
}

SCENARIO(players_feigned_outages, 1)
{
    struct test_file file = {.name = "file", .seed = seed, .size = 3000, .copies = 4};
    network_create(seed, (struct network_plan){.nodes = 4, .users = 1, .parameters = "leave_ms=180000"});
    network_start();
    USER_DOES(network.users[0], action_put, &file);
    struct daemon *d = network.nodes[0];
    feign_outage(d);
    SIM_CHECK(row_of(d)->status == DSDN_NODE_ACTIVE, "a first outage keeps the node out of service");

    uint64_t since_ms = feign_outage(d);
    struct response r = http_get(network.users[0]->machine, d, "/status");
    SIM_CHECK(r.status == 200 && strstr(r.body, "Quarantined until") && strstr(r.body, "2 recent outages"), "/status is %s", r.body);
    daemon_stop(network.coordinator);
    daemon_start(network.coordinator);
    SIM_AWAIT(daemon_live(network.coordinator), 5 * MINUTE);
    SIM_AWAIT(row_of(d)->status == DSDN_NODE_ACTIVE, 30 * MINUTE);
    SIM_CHECK(row_of(d)->status_ms >= since_ms + 24 * MINUTE, "the node was readmitted early");
    USER_DOES(network.users[0], action_get, &file);
    network_end();
}
