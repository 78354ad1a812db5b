/* harsh.c: the harsh test network is what docs/contributing/harsh-network.md says. */
#include "tests/simulator/platform/harsh.h"

#include "log/timing/block_time.h"
#include "roles/dsdn.h"
#include "roles/protocol.h"
#include "roles/tables.h"
#include "tests/simulator/scenarios/desk.h"

/* ---- the parameters ---- */

struct world {
    const char *name;
    int64_t values[DSDN_PARAMETER_CNT], block_ms, idle_ms, window_ms;
};

/* Takes the values from the network that was just created, and ends it. */
static void read_world(struct world *w)
{
    struct dsdn_genesis genesis;
    SIM_CHECK(!dsdn_genesis_load(&genesis, &dsdn_io_system, GENESIS_FILE, NULL), "cannot read the genesis");
    SIM_CHECK(dsdn_genesis_version(&genesis.event) == DSDN_PROTOCOL_NEWEST, "the protocol is old");
    for (uint32_t i = 0; i < DSDN_PARAMETER_CNT; i++)
        w->values[i] = dsdn_genesis_parameter(&genesis.event, i);
    w->window_ms = (int64_t)celestia.retention_ms;
    dsdn_genesis_free(&genesis);
    network_end();
}

static bool is_period(const struct dsdn_parameter_desc *p)
{
    return strstr(
        " ms s seconds minutes hours days weeks months years heights blocks batches epochs windows ",
        desk_format(" %s ", p->unit));
}

static uint32_t rows_of(const char *kind, const char *name)
{
    uint32_t cnt = 0;
    for (const struct harsh_row *row = harsh_rows(); *row->name; row++)
        cnt += strcmp(row->kind, kind) == 0 && strcmp(row->name, name) == 0;
    return cnt;
}

static void check_parameter(const struct dsdn_parameter_desc *p, int64_t harsh, int64_t usual)
{
    uint32_t scaled = rows_of("scale", p->name), rows = scaled + rows_of("keep", p->name);
    SIM_CHECK(is_period(p) || !rows, "%s is no period, and must not be in periods.txt", p->name);
    SIM_CHECK(!is_period(p) || rows == 1, "the period %s needs one row in tests/harsh/periods.txt", p->name);
    SIM_CHECK(scaled ? harsh < usual : harsh == usual, "%s is %llu, and %llu on a public network", p->name,
              ULL(harsh), ULL(usual));
}

#define P(name)         w->values[DSDN_PARAMETER_##name]
#define HOLDS(relation) SIM_CHECK(relation, "the %s network breaks %s", w->name, #relation)

static void check_relations(const struct world *w)
{
    /* Those of docs/reference/safe-values.md. */
    int64_t lag_ms = P(origin_lag_max) * w->block_ms;
    HOLDS(P(fork_window) >= P(origin_lag_max));
    HOLDS(P(challenge_ms) >= lag_ms && P(challenge_max_ms) >= P(challenge_ms) && P(task_vote_ms) >= lag_ms);
    HOLDS(P(vote_ms) >= lag_ms && P(lock_ms) >= lag_ms && P(authority_timeout_ms) >= lag_ms);
    HOLDS(P(answer_ms) >= lag_ms && P(answer_ms) >= 2 * P(clock_step_ms));
    HOLDS(P(turn_ms) >= lag_ms && P(turn_ms) >= 2 * P(clock_step_ms));
    HOLDS(P(liveness_timeout_ms) >= P(answer_ms) &&
          P(liveness_timeout_ms) >= 8 * P(heartbeat_min_interval_ms));
    HOLDS(P(price_stale_ms) >= P(duty_ms));
    HOLDS(P(claim_ms) >= P(collect_ms));
    /* A latecomer always finds a declared checkpoint whose height Celestia still has. */
    HOLDS(2 * P(attest_every) * w->idle_ms + P(fork_window) * w->block_ms <= w->window_ms);
    /* Idleness is no outage, and each report can be forced for free. */
    HOLDS(P(clock_step_ms) >= 10 * w->idle_ms && P(duty_ms) >= 10 * w->idle_ms);
    HOLDS(P(direct_free_ms) <= P(duty_ms));
    /* A committee outlasts the making of the next one. */
    HOLDS(P(committee_epoch_ms) > 4 * P(ceremony_ms) + P(complaint_ms) + P(handoff_ms));
    /* An absent node is challenged before it loses its replicas. */
    HOLDS(P(leave_ms) > P(proof_rest_ms) + P(answer_ms));
    /* A stake outlasts whatever can slash it, and repeated faults add up. */
    HOLDS(P(unbonding_ms) > P(challenge_max_ms) && P(unbonding_ms) > P(liveness_timeout_ms));
    HOLDS(P(unbonding_ms) > P(abandon_ms) && P(unbonding_ms) >= 3 * w->window_ms);
    HOLDS(P(fault_window_ms) > 2 * P(slash_cooldown_ms) && P(fault_window_ms) > 2 * P(jail_ms));
}

SCENARIO(harsh_parameters, 1)
{
    struct world usual = {.name = "public", .block_ms = BLOCK_TIME_USUAL, .idle_ms = MINUTE};
    struct world harsh = {.name = "harsh", .block_ms = CELESTIA_BLOCK_MS};
    network_create(seed,
                   (struct network_plan){.profile = "mainnet", .recovery = true, .committee = HARSH_HOSTS});
    read_world(&usual);
    harsh_create(seed, (struct network_plan){.users = 0});
    harsh.idle_ms = network.coordinator->options.coordinator.idle_ms;
    read_world(&harsh);

    sim_begin(seed);
    for (const struct harsh_row *row = harsh_rows(); *row->name; row++)
        SIM_CHECK(rows_of("world", row->name) || dsdn_parameter_rule(row->name, strlen(row->name)),
                  "%s is no parameter", row->name);
    for (uint32_t i = 0; i < DSDN_PARAMETER_CNT; i++)
        check_parameter(&dsdn_parameters[i], harsh.values[i], usual.values[i]);
    check_relations(&usual);
    check_relations(&harsh);
    sim_end();
}

/* ---- journeys ---- */

static void check_celestia_is_not_enough(void)
{
    struct daemon *d = daemon_new(DAEMON_GATEWAY, "stranger");
    d->options.host.coordinator = NULL;
    daemon_start(d);
    SIM_AWAIT(machine_logged(d->machine, "has pruned it"), MINUTE);
    SIM_CHECK(!daemon_log(d).next, "it has read batches from Celestia");
    daemon_kill(d);
}

SCENARIO(harsh_latecomers, 2)
{
    struct test_file file = {.name = "file", .seed = seed, .size = 70000};
    harsh_create(seed, (struct network_plan){.users = 1});
    harsh_start();
    for (uint32_t i = 0; i < HARSH_HOSTS; i++) {
        struct dsdn_follow_status log = daemon_log(network.members[i]);
        SIM_CHECK(!log.first && log.start < celestia.tail, "host %u has no history that Celestia lacks", i);
        SIM_CHECK(log.settled > harsh_number("attest_every"), "host %u is younger than a checkpoint", i);
    }
    check_celestia_is_not_enough();

    for (uint32_t i = 0; i < 3; i++) {
        const struct daemon *node = node_add();
        SIM_AWAIT(daemon_live(node), MINUTE);
        SIM_CHECK(daemon_log(node).first > 1, "a late node did not start from a checkpoint");
    }
    SIM_AWAIT(network_is_placed(), MINUTE);
    USER_DOES(network.users[0], action_put, &file);
    harsh_prune_through(celestia.height);
    USER_DOES(network.users[0], action_get, &file);
    network_end();
}

/* The periods fit together: while the longest passes, committees rotate and nobody honest is punished. */
SCENARIO(harsh_lasts, 1)
{
    struct test_file file = {.name = "file", .seed = seed, .size = 5000};
    uint64_t blocks = 0;
    for (const struct harsh_row *row = harsh_rows(); *row->name; row++)
        if (row->number > blocks) blocks = row->number;
    harsh_create(seed, (struct network_plan){.users = 1, .nodes = 3});
    harsh_start();
    USER_DOES(network.users[0], action_put, &file);
    desk_open(network.coordinator);
    for (uint64_t end = celestia.height + blocks; celestia.height < end; sim_run(5 * MINUTE)) {
        const struct dsdn_state *s = daemon_state(network.coordinator);
        for (uint32_t i = 0; i < network.node_cnt; i++)
            SIM_CHECK(dsdn_node_at(s, i)->status == DSDN_NODE_ACTIVE, "node %u is not active", i);
        GET(200, "/metrics");
        METRIC("quorum_set_inactive", 0);
        METRIC("members_seats", HARSH_HOSTS);
    }
    SIM_CHECK(dsdn_head(daemon_state(network.coordinator))->authority_epoch >=
                  blocks / harsh_number("committee_epoch_ms"),
              "the committee does not rotate");
    USER_DOES(network.users[0], action_verify, &file);
    USER_DOES(network.users[0], action_get, &file);
    network_end();
}
