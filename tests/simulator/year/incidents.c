/* incidents.c: failures and the operator's changes, spread at random over the run.  Incidents may overlap, but two nodes
 * are never lost for good within hours: three replicas cannot survive everything. */
#include "tests/simulator/year/year.h"

#include "roles/chain/queries.h"
#include "roles/duty/queries.h"
#include "roles/registry/queries.h"
#include "tests/simulator/platform/sickness.h"

#include <stdio.h>
#include <stdlib.h>

#define LOSS_SPACING_MS (12 * HOUR)
#define AFTERMATH_MS    (45 * MINUTE) /* until failed nodes are out of the way and Celestia has all batches */
#define RETRY_MS        (20 * MINUTE)

enum { INCIDENTS_MAX = 512, ATTEMPTS_MAX = 30 };

struct incident {
    const struct kind *kind;
    uint64_t begin_ms, end_ms;
    bool begun, ended;
    struct daemon *daemon;
    enum sickness sickness;
    /* What the operator still has to do. */
    user_action *action;
    struct process *command;
    uint32_t attempts;
    uint64_t command_ms;
};

struct kind {
    const char *name;
    uint32_t per_year;
    uint64_t least_ms, most_ms; /* how long it lasts */
    bool global;                /* it can make any client's call fail */
    /* False: not now. */
    bool (*begin)(struct incident *i);
    /* Called when its time is over and the operator's command has succeeded.  May give the operator another one. */
    void (*end)(struct incident *i);
};

static struct incident incidents[INCIDENTS_MAX];
static uint32_t incident_cnt;
static uint64_t last_ms, last_loss_ms;
static bool gone[MACHINES_MAX];   /* the node has died or retired */
static bool absent[MACHINES_MAX]; /* it has been away for longer than the liveness timeout, which may cost it stake */

static bool is_open(const struct incident *i)
{
    return i->begun && !i->ended;
}

static bool is_affected(const struct daemon *d)
{
    for (uint32_t i = 0; i < incident_cnt; i++)
        if (is_open(&incidents[i]) && incidents[i].daemon == d) return true;
    return false;
}

static bool choose(struct incident *i, struct daemon *d)
{
    if (gone[d->machine->index] || is_affected(d)) return false;
    i->daemon = d;
    return true;
}

static bool choose_node(struct incident *i)
{
    return choose(i, network.nodes[sim_between(1, network.node_cnt - 1)]);
}

/* ---- processes and machines ---- */

static bool take_down(struct daemon *d)
{
    uint64_t how = sim_random(3);
    if (how == 0) daemon_stop(d);
    if (how == 1) daemon_kill(d);
    if (how == 2) {
        d->machine->track_writes = true;
        sim_run(MINUTE);
        machine_lose_power(d->machine);
        d->machine->track_writes = false;
    }
    return true;
}

static bool node_goes_down(struct incident *i)
{
    return choose_node(i) && take_down(i->daemon);
}

static bool validator_goes_down(struct incident *i)
{
    return choose(i, network.validators[sim_random(network.plan.validators)]) && take_down(i->daemon);
}

static bool validator_goes_away(struct incident *i)
{
    return validator_goes_down(i) && (absent[i->daemon->machine->index] = true);
}

static bool coordinator_goes_down(struct incident *i)
{
    return choose(i, network.coordinator) && take_down(i->daemon);
}

static bool gateway_goes_down(struct incident *i)
{
    return choose(i, network.gateway) && take_down(i->daemon);
}

static void restart(struct incident *i)
{
    daemon_start(i->daemon);
}

static bool node_is_isolated(struct incident *i)
{
    return choose_node(i) && (i->daemon->machine->isolated = true);
}

static void reconnect(struct incident *i)
{
    i->daemon->machine->isolated = i->daemon->machine->celestia_cut = false;
}

static bool node_falls_sick(struct incident *i)
{
    if (!choose_node(i)) return false;
    i->sickness = (enum sickness)sim_random(SICKNESSES);
    node_set_sick(i->daemon, i->sickness, true);
    return true;
}

static void cure(struct incident *i)
{
    node_set_sick(i->daemon, i->sickness, false);
    if (!daemon_running(i->daemon)) restart(i);
}

/* ---- nodes that come and go ---- */

static bool node_goes_away(struct incident *i)
{
    if (sim.now_ms - last_loss_ms < LOSS_SPACING_MS || !node_goes_down(i)) return false;
    last_loss_ms = sim.now_ms;
    return absent[i->daemon->machine->index] = true;
}

static void replace(struct incident *i)
{
    if (!gone[i->daemon->machine->index]) return; /* this is the new node, and it is registered */
    i->daemon = node_new();
    i->daemon->machine->track_writes = false;
    i->action = action_register;
}

static void discard(struct daemon *d)
{
    gone[d->machine->index] = true;
    machine_lose_power(d->machine);
    machine_remove(d->machine, "");
}

static bool node_dies(struct incident *i)
{
    if (!node_goes_away(i)) return false;
    discard(i->daemon);
    return true;
}

static bool node_loses_disk(struct incident *i)
{
    if (sim.now_ms - last_loss_ms < LOSS_SPACING_MS || !choose_node(i)) return false;
    last_loss_ms = sim.now_ms;
    node_empty_disk(i->daemon);
    return true;
}

static bool node_retires(struct incident *i)
{
    i->action = action_retire;
    return choose_node(i);
}

static void switch_off(struct incident *i)
{
    if (i->action != action_retire) return;
    daemon_stop(i->daemon);
    discard(i->daemon);
    replace(i);
}

static bool node_moves(struct incident *i)
{
    if (!choose_node(i)) return false;
    daemon_renumber(i->daemon);
    i->action = action_update;
    i->command_ms = i->end_ms; /* the operator notices late */
    return true;
}

/* ---- Celestia ---- */

static bool celestia_halts(struct incident *i)
{
    (void)i;
    return !celestia.halted && !celestia.down && (celestia.halted = true);
}

static bool celestia_is_unreachable(struct incident *i)
{
    (void)i;
    return !celestia.halted && !celestia.down && (celestia.down = true);
}

static void celestia_recovers(struct incident *i)
{
    (void)i;
    celestia.halted = celestia.down = false;
}

static bool coordinator_loses_celestia(struct incident *i)
{
    return choose(i, network.coordinator) && (i->daemon->machine->celestia_cut = true);
}

static const struct kind kinds[] = {
    {"a node dies and is replaced", 24, HOUR, DAY, false, node_dies, replace},
    {"a node retires and is replaced", 12, 0, 0, false, node_retires, switch_off},
    {"a node changes its address", 20, MINUTE, 2 * HOUR, false, node_moves, NULL},
    {"a node restarts", 100, SECOND, 3 * HOUR, false, node_goes_down, restart},
    {"a node is cut off", 20, MINUTE, 3 * HOUR, false, node_is_isolated, reconnect},
    {"a node is sick", 30, 5 * MINUTE, 3 * HOUR, false, node_falls_sick, cure},
    {"a node gets an empty disk", 6, MINUTE, HOUR, false, node_loses_disk, restart},
    {"a node is away beyond pruning", 4, 8 * DAY, 30 * DAY, false, node_goes_away, restart},
    {"a validator restarts", 20, SECOND, 6 * HOUR, false, validator_goes_down, restart},
    {"a validator is away beyond pruning", 1, 8 * DAY, 12 * DAY, false, validator_goes_away, restart},
    {"the gateway restarts", 10, SECOND, HOUR, false, gateway_goes_down, restart},
    {"the coordinator restarts", 30, SECOND, HOUR, true, coordinator_goes_down, restart},
    {"the coordinator loses Celestia", 6, 5 * MINUTE, 3 * HOUR, true, coordinator_loses_celestia, reconnect},
    {"Celestia halts", 6, 5 * MINUTE, 8 * HOUR, true, celestia_halts, celestia_recovers},
    {"Celestia is unreachable", 6, 5 * MINUTE, 8 * HOUR, true, celestia_is_unreachable, celestia_recovers},
};
enum { KIND_CNT = sizeof kinds / sizeof *kinds };

/* ---- the schedule ---- */

/* Every kind occurs at least once, and early enough to end within the run. */
void incidents_begin(uint64_t span_ms)
{
    incident_cnt = 0;
    last_ms = last_loss_ms = 0;
    memset(gone, 0, sizeof gone);
    memset(absent, 0, sizeof absent);
    for (uint32_t i = 0; i < sim.machine_cnt; i++) sim.machines[i]->track_writes = false;
    for (const struct kind *k = kinds; k < kinds + KIND_CNT; k++) {
        for (uint64_t left = (k->per_year * span_ms + 365 * DAY - 1) / (365 * DAY); left; left--) {
            uint64_t room_ms = span_ms - 3 * DAY, lasts_ms = sim_between(k->least_ms, k->most_ms < room_ms ? k->most_ms : k->least_ms);
            uint64_t begin_ms = sim_between(DAY, span_ms - lasts_ms - DAY);
            SIM_CHECK(incident_cnt < INCIDENTS_MAX, "too many incidents");
            incidents[incident_cnt++] = (struct incident){.kind = k, .begin_ms = begin_ms, .end_ms = begin_ms + lasts_ms};
        }
    }
}

static void try_to_begin(struct incident *i)
{
    i->end_ms += sim.now_ms - i->begin_ms;
    i->begin_ms = sim.now_ms;
    i->begun = i->kind->begin(i);
    if (!i->begun) return;
    sim_note("%s: %s", i->kind->name, i->daemon ? i->daemon->machine->name : "everyone");
    last_ms = sim.now_ms;
}

/* True once the command has succeeded.  The operator repeats one that fails, as its message advises. */
static bool operate(struct incident *i)
{
    if (!i->command && sim.now_ms >= i->command_ms) {
        SIM_CHECK(i->attempts++ < ATTEMPTS_MAX, "%s: the operator's command keeps failing", i->kind->name);
        i->command = user_start(network.operator, i->action, i->daemon);
        last_ms = sim.now_ms;
    }
    if (!i->command || process_status(i->command)->running) return false;
    int rc = process_status(i->command)->rc;
    i->command = NULL;
    if (rc) i->command_ms = sim.now_ms + RETRY_MS;
    return !rc || (rc == DSDN_E_EXISTS && i->action == action_register);
}

static void try_to_end(struct incident *i)
{
    user_action *action = i->action;
    if (action ? !operate(i) : sim.now_ms < i->end_ms) return;
    if (i->kind->end) i->kind->end(i);
    last_ms = sim.now_ms;
    if (i->action != action) return;
    i->ended = true;
    i->end_ms = sim.now_ms;
    sim_note("over: %s: %s", i->kind->name, i->daemon ? i->daemon->machine->name : "everyone");
}

static void check_running(void)
{
    for (uint32_t i = 0; i < network.daemon_cnt; i++) {
        const struct daemon *d = network.daemons[i];
        SIM_CHECK(daemon_running(d) || !process_status(d->process)->rc || d->machine->read_only,
                  "%s has exited", d->machine->name);
    }
}

void incidents_step(void)
{
    for (struct incident *i = incidents; i < incidents + incident_cnt; i++) {
        if (!i->begun && sim.now_ms >= i->begin_ms)
            try_to_begin(i);
        else if (is_open(i))
            try_to_end(i);
    }
    check_running();
}

bool incidents_open(void)
{
    for (uint32_t i = 0; i < incident_cnt; i++)
        if (!incidents[i].ended) return true;
    return false;
}

bool incidents_excuse(const struct machine *m, uint64_t since_ms)
{
    for (const struct incident *i = incidents; i < incidents + incident_cnt; i++)
        if (i->begun && (i->kind->global || (i->daemon && i->daemon->machine == m)) && (!i->ended || i->end_ms + AFTERMATH_MS > since_ms))
            return true;
    return false;
}

uint64_t incidents_last_ms(void)
{
    return last_ms;
}

/* ---- the verdict ---- */

static void check_node(const struct dsdn_state *s, const struct daemon *d)
{
    const char *name = d->machine->name;
    uint32_t row = dsdn_node_find(s, d->key.public_key);
    SIM_CHECK(row != DSDN_NO_ROW, "%s is not registered", name);
    const struct dsdn_row_node *n = dsdn_node_at(s, row);
    uint64_t stake = dsdn_stake_of(s, d->key.public_key, network.operator->key.public_key, DSDN_NODE_ROLE_STORAGE);
    if (!absent[d->machine->index])
        SIM_CHECK(stake >= NODE_STAKE && !n->cooldown_until && !n->fault1_ms && !n->banned_until, "the honest %s was slashed", name);
    if (gone[d->machine->index])
        SIM_CHECK(n->status == (absent[d->machine->index] && n->status != DSDN_NODE_CLOSED ? DSDN_NODE_QUARANTINED : DSDN_NODE_CLOSED),
                  "%s is gone, but has status %u", name, n->status);
    else
        SIM_CHECK(n->status == DSDN_NODE_ACTIVE, "%s runs, but has status %u", name, n->status);
}

/* Only a long absence leads to jail, and the validator then returns by itself. */
static void check_validator(const struct dsdn_state *s, const struct daemon *d)
{
    const char *name = d->machine->name;
    const struct dsdn_row_standing *standing = dsdn_standing_of(s, d->key.public_key);
    SIM_CHECK(standing && standing->reported, "%s has never reported", name);
    SIM_CHECK(standing->jailings == absent[d->machine->index], "%s was jailed %u times", name,
              (unsigned)standing->jailings);
    SIM_CHECK(!dsdn_validator_jailed(s, d->key.public_key), "%s is still in jail", name);
    printf("%6llu  reports of %s, %llu missed\n", (unsigned long long)standing->reported, name,
           (unsigned long long)standing->missed);
}

void incidents_end(void)
{
    const struct dsdn_state *s = daemon_state(network.coordinator);
    for (uint32_t i = 0; i < network.node_cnt; i++) check_node(s, network.nodes[i]);
    for (uint32_t i = 0; i < network.plan.validators; i++) check_validator(s, network.validators[i]);
    SIM_CHECK(dsdn_supply_sound(s), "the supply does not add up");
    for (const struct kind *k = kinds; k < kinds + KIND_CNT; k++) {
        uint32_t cnt = 0;
        for (uint32_t i = 0; i < incident_cnt; i++) cnt += incidents[i].kind == k;
        printf("%6u  %s\n", cnt, k->name);
    }
    printf("%6u  nodes in all; %u punished faults\n", network.node_cnt, s->tables[dsdn_TABLE_evidence].live_cnt);
}
