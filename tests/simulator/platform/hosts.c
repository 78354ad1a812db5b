#include "tests/simulator/platform/hosts.h"

#include "adapters/tickets/ticket.h"
#include "apps/host/commands.h"

#include <stdio.h>
#include <sys/stat.h>

static char ticket[TICKET_TEXT_CAP];

void hosts_add_peer(struct daemon *d)
{
    struct host_options *o = &d->options.host;
    o->peering =
        (struct peering_options){.join = ticket, .address = d->address, .mdns = "off", .port_mapping = "off"};
    o->coordinator = o->genesis = NULL;
    if (d->kind == DAEMON_COORDINATOR) {
        o->admin_from = "any";
        return;
    }
    if (d->kind == DAEMON_NODE) d->options.node.listen = NULL; /* the peer port */
    o->da = NULL;
    o->full = true;
}

int hosts_run(const struct daemon *d, struct dsdn_error *error)
{
    struct options o = {
        .validator = {.host = d->options.host, .key = d->key_file, .relay_budget = VALIDATOR_RELAY_BUDGET},
        .coordinator = d->options.coordinator};
    o.validator.host.keep_log_days = KEEP_LOG_UNSET;
    o.coordinator.share = o.coordinator.committee = NULL;
    return command_run(&o, &(struct cli_arguments){.cnt = 0}, error);
}

static void make_ticket(void)
{
    struct ticket t = {.name = "simulated", .peer_cnt = TICKET_PEERS};
    struct dsdn_error error = DSDN_ERROR_INIT;
    memcpy(t.genesis, network.genesis, 32);
    for (uint32_t i = 0; i < TICKET_PEERS; i++) {
        memcpy(t.peers[i].key, network.members[i]->key.public_key, 32);
        memcpy(t.peers[i].address, network.members[i]->address, sizeof network.members[i]->address);
    }
    SIM_CHECK(!ticket_format(&t, ticket, &error), "%s", error.message);
}

/* As `dsdn-host create` leaves it. */
static void furnish(struct daemon *d)
{
    const char *const files[][2] = {
        {GENESIS_FILE, "genesis.json"}, {d->share_file, "share"}, {d->committee_file, "committee.json"}};
    char path[64];
    SIM_CHECK(!mkdir(d->data, 0700), "cannot create %s", d->data);
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        (void)snprintf(path, sizeof path, "%s/%s", d->data, files[i][1]);
        sim_copy(files[i][0], path);
    }
    d->options.host.peering.join = NULL;
}

void hosts_create(uint64_t seed, struct network_plan plan, uint32_t spare_user)
{
    plan.profile = "mainnet";
    plan.recovery = plan.peers = true;
    plan.committee = FIRST_HOSTS;
    network_create(seed, plan);
    make_ticket();
    for (uint32_t i = 0; i < FIRST_HOSTS; i++) furnish(network.validators[i] = network.members[i]);

    const struct user *staker = network.users[spare_user];
    struct daemon *spare = network.validators[SPARE] = network.members[SPARE] =
        daemon_new(DAEMON_COORDINATOR, "spare");
    (void)snprintf(spare->key_file, sizeof spare->key_file, "%s/key", staker->machine->name);
    spare->key = staker->key;
    dsdn_hex_encode(spare->key.public_key, 32, spare->id);
}

void hosts_make_light(struct user *u)
{
    u->options.genesis_file = u->options.coordinator = u->options.da = NULL;
    u->options.join = ticket;
}
