/* world.c: sets up the network of a plan, restarts its daemons, and checks that it recovers. */
#include "tests/simulator/faults/world.h"

#include "roles/chain/queries.h"
#include "roles/committee/queries.h"
#include "roles/duty/queries.h"
#include "products/network/coordinator/profiles.h"
#include "tests/simulator/platform/harsh.h"
#include "tests/simulator/platform/private.h"

#define SHORT_FINALITY "fork_window=6 origin_lag_max=20"
#define SHORT_WINDOWS SHORT_FINALITY " authority_timeout_ms=120000 handoff_ms=60000"
#define SHORT_PROOFS  "leave_ms=1200000 answer_ms=180000 proof_rest_ms=0"
#define SHORT_DUTIES  "duty_ms=120000"

enum { STEP_MS = 500, CALM_MS = 30000, RESTART_MS = 10000, RECOVERY_MS = 1200000 };

struct world *world;
struct dsdn_error failure;

struct subject *subject_of(const struct machine *m)
{
    SIM_CHECK(m->index < SUBJECTS_MAX, "too many machines");
    if (!world->subjects[m->index]) world->subjects[m->index] = sim_alloc(sizeof(struct subject));
    return world->subjects[m->index];
}

/* ---- the supervisor ---- */

void world_kill(struct daemon *d, uint64_t down_ms)
{
    sim_note("%s is killed", d->machine->name);
    daemon_kill(d);
    d->machine->writes_left = 0;
    d->machine->stopped = false;
    subject_of(d->machine)->start_ms = sim.now_ms + down_ms;
}

void world_enter(struct daemon *d)
{
    subject_of(d->machine)->absent = false;
}

void world_leave(struct daemon *d)
{
    daemon_kill(d);
    subject_of(d->machine)->absent = true;
}

void world_slow_start(struct daemon *d, uint32_t block_ms)
{
    machine_remove(d->machine, "data/heights");
    d->machine->block_read_ms = block_ms;
}

void world_wipe(struct daemon *d)
{
    struct subject *s = subject_of(d->machine);
    disk_forget_writes(d->machine);
    machine_remove(d->machine, "data");
    s->settled_on_disk = s->shown = s->shown_included = 0;
    s->lock_lost_height = celestia.height;
    for (uint32_t i = 0; i < world->transfer_cnt; i++)
        if (world->transfers[i].by == d) world->transfers[i].acknowledged = false;
}

static void supervise(struct daemon *d)
{
    struct subject *s = subject_of(d->machine);
    if (d->machine->stopped) {
        OCCURRED(torn_step);
        if (s->loses_power) machine_lose_power(d->machine);
        world_kill(d, s->down_ms);
    }
    bool disk_fails = d->machine->disk_full || d->machine->read_only || d->machine->io_error_percent;
    s->disk_failed |= disk_fails;
    if (s->absent || daemon_running(d)) return;
    const struct process_status *status = d->process ? process_status(d->process) : NULL;
    if (status && status->rc == DSDN_E_UPGRADE_REQUIRED && s->outdated) {
        OCCURRED(upgrade);
        s->outdated = false;
    } else {
        SIM_CHECK(!status || status->killed || s->disk_failed, "%s exited: %s", d->machine->name,
                  status->error.message);
    }
    if (sim.now_ms < s->start_ms) return;
    s->disk_failed = disk_fails;
    if (disk_fails) s->start_ms = sim.now_ms + RESTART_MS;
    daemon_start(d);
}

static void step(uint64_t ms)
{
    uint64_t height = celestia.height;
    for (uint32_t i = 0; i < network.daemon_cnt; i++) supervise(network.daemons[i]);
    traffic_step();
    operator_step();
    sim_run(ms);
    if (celestia.height == height) return;
    observer_read();
    for (uint64_t i = sim_random(world->junk + 1); i > 0; i--) attack_junk();
}

void world_run(uint64_t ms)
{
    for (uint64_t end = sim.now_ms + ms; sim.now_ms < end;) step(end - sim.now_ms < STEP_MS ? end - sim.now_ms : STEP_MS);
}

/* The other plans may have faults whose repair takes hours by design. */
static bool owes_progress(void)
{
    return world->plan.hosts || plan_lasting(&world->plan);
}

void world_play(void)
{
    uint64_t end = 0;
    for (const struct planned *f = world->plan.faults; f < world->plan.faults + world->plan.fault_cnt; f++) {
        uint64_t last_ms = f->to_ms == PLAN_STAYS ? f->from_ms : f->to_ms;
        if (last_ms > end) end = last_ms;
    }
    while (sim.now_ms < world->begun_ms + end + (world->plan.hosts ? SECOND : CALM_MS)) {
        faults_step();
        step(sim_between(1, STEP_MS));
    }
    if (!owes_progress()) return;
    faults_keep_lasting();
    progress_check();
}

/* ---- the start ---- */

static void configure(struct daemon *d)
{
    static const struct coordinator_api api = {.reconcile_batch = 10, .reconcile_retries = 3, .reconcile_delay_ms = 1000};
    struct coordinator_options *o = &d->options.coordinator;
    subject_of(d->machine)->daemon = d;
    d->machine->track_names = true;
    d->options.host.coordinator = d->kind == DAEMON_COORDINATOR || world->plan.hosts ? NULL : world->coordinators;
    if (d->kind != DAEMON_COORDINATOR) return;
    o->api = &api;
    o->host.admin_from = "any";
    if (world->plan.mainnet) return;
    o->idle_ms = 20 * SECOND;
    o->warning_ms = 15 * SECOND;
    o->look_ms = 3 * SECOND;
    o->fallback_s = 30;
    o->emergency_s = 120;
}

static void list_coordinators(void)
{
    char *at = world->coordinators;
    for (uint32_t i = 0; i < network.daemon_cnt; i++)
        if (network.daemons[i]->kind == DAEMON_COORDINATOR && network.daemons[i] != world->twin)
            at += sprintf(at, "%s%s", i ? "," : "", network.daemons[i]->url);
    for (uint32_t i = 0; i < USER_CNT; i++) network.users[i]->options.coordinator = world->coordinators;
}

static void create_hosts(const struct plan *plan)
{
    const char *parameters = plan->mainnet ? NULL : harsh_parameters(SHORT_FINALITY);
    hosts_create(plan->seed, (struct network_plan){.users = HOST_USER_CNT, .nodes = plan->nodes, .gateway = true, .parameters = parameters},
                 USER_SPARE);
}

static void create_separate_daemons(const struct plan *plan, const char *parameters)
{
    char all[300];
    bool has_profile = protocol_of(plan->version) >= DSDN_PROTOCOL(4, 0, 0);
    (void)snprintf(all, sizeof all, "%s %s %s %s", plan->mainnet ? "" : SHORT_WINDOWS,
                   plan->mainnet || plan->version == 1 ? "" : SHORT_PROOFS,
                   plan->mainnet || !has_profile ? "" : SHORT_DUTIES, parameters ? parameters : "");
    network_create(plan->seed, (struct network_plan){.validators = MEMBERS,
                                                     .staked_quorum = has_profile,
                                                     .profile = has_profile ? "mainnet" : NULL,
                                                     .emergency = true,
                                                     .users = USER_CNT,
                                                     .nodes = plan->nodes,
                                                     .gateway = true,
                                                     .committee = plan->committee,
                                                     .version = plan->version,
                                                     .parameters = all});
}

void world_begin(const struct plan *plan, const char *parameters)
{
    SIM_CHECK(!plan->hosts || !(parameters || plan->committee || plan->version), "hosts have their own committee, protocol and parameters");
    if (plan->hosts)
        create_hosts(plan);
    else
        create_separate_daemons(plan, parameters);
    world = sim_alloc(sizeof *world);
    world->plan = *plan;
    world->sequencer = network.coordinator;
    world->observer_subject = sim_alloc(sizeof(struct subject));
    builder = dsdn_batch_builder_new();
    if (!network.plan.committee) {
        world->twin = daemon_new(DAEMON_COORDINATOR, "twin");
        world->twin->options.coordinator.key = network.coordinator->key_file;
        world->successor = daemon_new(DAEMON_COORDINATOR, "successor");
        world_leave(world->twin);
        world_leave(world->successor);
    }
    if (network.emergency && plan_lasting(plan)) world_leave(network.emergency); /* it would hide a stalled quorum */
    list_coordinators();
    for (uint32_t i = 0; i < network.daemon_cnt; i++) configure(network.daemons[i]);
    celestia.on_post = invariants_post;
    observer_open();
    world->quiet = true;
    WORLD_AWAIT(daemon_live(network.coordinator), MINUTE);
    if (plan->hosts) {
        operator_give_power();
        light_user_begin();
        WORLD_AWAIT(!plan->nodes || operator_has_given_power(), 2 * MINUTE); /* its next nonce registers a node */
    }
    for (uint32_t i = 0; i < plan->nodes; i++) {
        struct daemon *d = node_new();
        configure(d); /* it starts when time next passes */
        USER_DOES(network.operator, action_register, d);
    }
    WORLD_AWAIT(observer_log().next && (!plan->nodes || network_is_placed()), 5 * MINUTE);
    world->quiet = false;
    world->junk = 1;
    world->begun_ms = sim.now_ms;
    traffic_begin();
}

/* ---- the end ---- */

/* What keeps the network from being at rest; NULL: nothing.  `awaited`: these batches must be final. */
static const char *unrest(uint64_t awaited)
{
    static char text[200];
    struct dsdn_follow_status observed = observer_log();
    for (uint32_t i = 0; i < network.daemon_cnt; i++) {
        const struct daemon *d = network.daemons[i];
        struct dsdn_follow_status log = daemon_log(d);
        if (subject_of(d->machine)->absent || (daemon_live(d) && log.next == observed.next && log.included == log.next)) continue;
        (void)snprintf(text, sizeof text, "%s is at batch %llu and Celestia at batch %llu", d->machine->name, (unsigned long long)log.next,
                       (unsigned long long)observed.next);
        return text;
    }
    if (!dsdn_equal32(dsdn_head(observer_state())->authority, world->sequencer->key.public_key) && !network.plan.committee)
        return "the successor has not taken over";
    if (world->upgrades && dsdn_head(observer_state())->version != protocol_of(0))
        return "the upgrade does not happen";
    if (world->plan.hosts && !operator_has_given_power()) return "the spare has no delegation";
    if (observed.next <= awaited) return "no new batch is published";
    if (!world->plan.mainnet && observed.settled < awaited) return "batches do not become final";
    return traffic_owed(observer_state());
}

/* With mainnet's parameters a takeover needs six hours of silence and the new signer lock two more. */
static void await_recovery(uint64_t awaited)
{
    uint64_t begun_ms = sim.now_ms, limit_ms = owes_progress() ? RECOVERY_MS : world->plan.mainnet ? 12 * HOUR : HOUR;
    for (const char *why; (why = unrest(awaited));) {
        uint64_t waited_ms = sim.now_ms - begun_ms;
        SIM_CHECK(waited_ms < limit_ms, "the network does not recover: %s", why);
        sim_set_idle(waited_ms > 10 * MINUTE ? 10 * SECOND : SECOND);
        faults_step();
        step(waited_ms > 10 * MINUTE ? 7 * SECOND : SECOND);
    }
    sim_set_idle(SECOND);
}

static uint64_t check_roots(void)
{
    uint8_t root[32];
    struct dsdn_roots observed;
    while (network_check_roots(root) != (observer_read(), observer_log().next)) step(SECOND);
    MUST(dsdn_engine_root(dsdn_follow_engine(observer_read()), 1, &observed, &failure));
    SIM_CHECK(dsdn_equal32(root, observed.state), "the daemons have another state than a follower that reads only Celestia");
    return dsdn_load64(root);
}

/* No fault lasts long enough to cost an honest validator its seat or any stake. */
static void check_ledger(void)
{
    const struct dsdn_state *s = observer_state();
    SIM_CHECK(dsdn_supply_sound(s), "the supply does not add up");
    for (uint32_t i = 0; network.plan.staked_quorum && i < MEMBERS; i++) {
        const uint8_t *key = network.validators[i]->key.public_key;
        const struct dsdn_row_standing *standing = dsdn_standing_of(s, key);
        bool unharmed = dsdn_validator_active(s, key) &&
                        dsdn_stake_of(s, key, key, DSDN_NODE_ROLE_VALIDATOR) >= QUORUM_STAKE;
        SIM_CHECK(unharmed || world->misused, "the honest validator %u was punished", i);
        if (standing && standing->reported) OCCURRED(reports);
    }
}

static void check_expected(void)
{
    bool all = true;
    for (uint32_t i = 0; i < world->plan.fault_cnt; i++) all = all && world->attempts[i].ended;
    if (all) OCCURRED(all_faults);
    if (world->upgrades) OCCURRED(upgraded);
    if (observer_state()->tables[dsdn_TABLE_fallback].live_cnt) OCCURRED(recorded);
    for (enum occurrence o = 0; o < OCCURRENCES; o++) {
        if (world->occurred >> o & 1) sim_note("occurred: %s", occurrence_name(o));
        SIM_CHECK(!(world->plan.expected & ~world->occurred & 1u << o), "the plan expects %s, which did not occur", occurrence_name(o));
    }
}

uint64_t world_end(void)
{
    faults_mend();
    world->quiet = true;
    await_recovery(observer_log().next);
    uint32_t last = world->transfer_cnt;
    for (uint64_t begun_ms = sim.now_ms; last == world->transfer_cnt || !world->transfers[world->transfer_cnt - 1].acknowledged;) {
        SIM_CHECK(sim.now_ms - begun_ms < 10 * MINUTE, "the network accepts no transactions after the faults");
        traffic_submit_anywhere();
        world_run(2 * SECOND);
    }
    await_recovery(observer_log().next);
    traffic_check();
    uint64_t result = check_roots();
    check_ledger();
    check_expected();
    observer_close();
    dsdn_batch_builder_free(builder);
    for (uint32_t i = 0; i < PLAN_FAULTS; i++) dsdn_buffer_free(&world->attempts[i].batch);
    network_end();
    for (uint32_t i = 0; i < SUBJECTS_MAX; i++) free(world->subjects[i]);
    free(world->observer_subject);
    free(world);
    world = NULL;
    return result;
}
