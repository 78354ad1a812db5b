/* storm.c: a ledger under faults (docs/contributing/simulator.md#a-ledger). */
#include "log/reading_key.h"
#include "products/ledger/service/ledger.h"
#include "tests/simulator/ledger/payers.h"
#include "tests/simulator/platform/private.h"
#include "tests/simulator/scenario.h"

#include <stdio.h>

#define LINK_PORT "45842"

enum { HOSTS_MAX = 2, FAULTS_MAX = 8, STEP_MS = 250, STORM_MS = 90000, FAULT_MS = 30000 };

enum fault_kind {
    FAULT_CRASH,
    FAULT_POWER,
    FAULT_FREEZE,
    FAULT_FAILED_SYNC,
    FAULT_SLOW_SYNCS,
    FAULT_ISOLATED,
    FAULT_CUT_ONE_WAY,
    FAULT_BROKEN_CONNECTIONS,
    FAULT_NO_CELESTIA_NODE, /* this and the next two are the ways in which one host cannot post */
    FAULT_EMPTY_ACCOUNT,
    FAULT_HANGING_POSTS,
    FAULT_HALT,
    FAULT_LOST_SUBMISSIONS,
    FAULT_KINDS
};

static const char *const fault_names[FAULT_KINDS] = {
    "a crash",          "a power cut",      "a pause",       "a failed sync",
    "slow syncs",       "isolation",        "a one-way cut", "broken connections",
    "no Celestia node", "an empty account", "hanging posts", "a halt of Celestia",
    "lost submissions"};

struct fault {
    enum fault_kind kind;
    uint32_t host;
    uint64_t begin_ms, end_ms;
};

static struct {
    struct {
        char link_address[32];
        bool is_held_down; /* its service manager does not start it */
        bool may_exit;     /* a sync has failed, or will */
        bool is_broke, has_hanging_posts;
        bool is_nearly_broke; /* it can pay for one more post */
        char reading_key[32];
    } hosts[HOSTS_MAX];
    bool gives_promises;
    bool has_sealed[2];              /* a batch of the day before midnight, and one of the next */
    uint64_t outage_from, outage_to; /* a by_height between these may be missed */
} world;

static const struct ledger *ledger_of(const struct daemon *d)
{
    return daemon_live(d) ? (const struct ledger *)daemon_host(d) : nullptr;
}

/* ---- time ---- */

/* Also plays the service manager. */
static void step(void)
{
    sim_run(STEP_MS);
    for (uint32_t i = 0; i < network.daemon_cnt; i++) {
        struct daemon *d = network.daemons[i];
        const struct process_status *status = process_status(d->process);
        SIM_CHECK(!ledger_of(d) || !ledger_of(d)->seq.evidence, "%s accuses an honest key", d->machine->name);
        if (status->running || world.hosts[i].is_held_down) continue;
        SIM_CHECK(status->killed || world.hosts[i].may_exit, "%s has exited: %s", d->machine->name,
                  status->error.message);
        world.hosts[i].may_exit = d->machine->syncs_until_error != 0;
        daemon_start(d);
    }
}

#define DEMAND(condition, timeout_ms, what)                                                                  \
    for (const uint64_t end_ms = sim.now_ms + (timeout_ms); !(condition); step())                            \
    SIM_CHECK(sim.now_ms < end_ms, "%s within %llu s", what, (unsigned long long)((timeout_ms) / SECOND))

static void pass(uint64_t ms)
{
    for (const uint64_t end_ms = sim.now_ms + ms; sim.now_ms < end_ms;) step();
}

/* ---- the ledger ---- */

/* Each host names the other as its standby, so the role can pass back and forth. */
static void pair_hosts(void)
{
    (void)daemon_new(DAEMON_COORDINATOR, "standby");
    for (uint32_t i = 0; i < HOSTS_MAX; i++) {
        const struct daemon *other = network.daemons[!i];
        struct coordinator_options *o = &network.daemons[i]->options.coordinator;
        (void)snprintf(world.hosts[!i].link_address, sizeof world.hosts->link_address, "%s:" LINK_PORT,
                       other->machine->ip);
        o->host.coordinator = nullptr;
        o->standby = other->key.public_key;
        o->standby_address = world.hosts[!i].link_address;
        o->standby_listen = "0.0.0.0:" LINK_PORT;
        o->take_over_after_s = 10;
    }
}

/* The live host that the log names; NULL: there is none. */
static struct daemon *sequencer(void)
{
    for (uint32_t i = 0; i < network.daemon_cnt; i++) {
        const struct ledger *l = ledger_of(network.daemons[i]);
        if (l && l->keys.role == LEDGER_SEQUENCER) return network.daemons[i];
    }
    return nullptr;
}

static void demand_promises(void)
{
    const uint32_t before = payers.promise_cnt;
    if (world.gives_promises)
        DEMAND(payers.promise_cnt > before, 10 * MINUTE, "no preconfirmation was given");
}

/* A stranger follows each sealed batch with a copy that names another day. */
static void check_sealed(struct dsdn_view blob)
{
    enum { AT_DAY = 36 };
    static const uint32_t midnight = SIM_EPOCH_MS / DSDN_DAY_MS;
    static const uint32_t other_days[] = {0, midnight - 1, midnight, midnight + 1, UINT32_MAX};
    SIM_CHECK(!dsdn_blob_is_batch(blob), "a batch of a private ledger is posted in plain");
    if (memcmp(blob.bytes, "DSDE", 4) != 0) return;
    world.has_sealed[dsdn_load32(blob.bytes + AT_DAY) >= midnight] = true;
    uint8_t *copy = sim_duplicate(blob.bytes, blob.len);
    dsdn_store32(copy + AT_DAY, other_days[sim_random(sizeof other_days / sizeof *other_days)]);
    if (memcmp(copy, blob.bytes, blob.len) != 0)
        celestia_post(network.ns, (struct dsdn_view){copy, blob.len});
    free(copy);
}

static void on_post(struct machine *from, const struct dsdn_view *blobs, uint32_t cnt,
                    struct celestia_fate *fate)
{
    const uint32_t host = from != network.daemons[0]->machine;
    for (uint32_t i = 0; network.plan.is_private && i < cnt; i++) check_sealed(blobs[i]);
    fate->refused |= world.hosts[host].is_broke;
    world.hosts[host].is_broke |= world.hosts[host].is_nearly_broke;
    world.hosts[host].is_nearly_broke = false;
    fate->lost |= world.hosts[host].has_hanging_posts;
}

static void create(uint64_t seed, uint32_t host_cnt, struct network_plan plan)
{
    memset(&world, 0, sizeof world);
    plan.ledger = payments_register();
    plan.users = PAYERS;
    network_create(seed, plan);
    celestia.on_post = on_post;
    world.gives_promises = host_cnt > 1 || sim_chance(50);
    if (host_cnt > 1)
        pair_hosts();
    else
        network.coordinator->options.coordinator.preconfirm_alone = world.gives_promises;
}

static void start(void)
{
    for (uint32_t i = 0; i < network.daemon_cnt; i++) daemon_start(network.daemons[i]);
    DEMAND(sequencer(), MINUTE, "the sequencer did not start");
    payers_start();
    demand_promises();
}

/* Two seeds in five are private, and begin 20 to 80 seconds before midnight. */
static void begin(uint64_t seed, uint32_t host_cnt, const char *parameters)
{
    const bool is_private = seed % 5 >= 3;
    const uint64_t early_ms = is_private ? (20 + (seed * 17 % 61)) * SECOND : 0;
    create(seed, host_cnt,
           (struct network_plan){.parameters = parameters, .is_private = is_private, .early_ms = early_ms});
    start();
}

/* ---- progress ---- */

static bool have_all_paid_since(const struct daemon *d, uint32_t first)
{
    uint32_t paid[PAYERS] = {};
    for (uint32_t i = first; daemon_live(d) && i < payers.payment_cnt; i++)
        paid[payers.payments[i].payer - payers.list] += payments_times(daemon_state(d), i) != 0;
    for (uint32_t i = 0; i < PAYERS; i++)
        if (paid[i] < 3) return false;
    return true;
}

/* Three new payments of each payer must reach every host that can read them, through Celestia. */
static void demand_progress(void)
{
    const uint32_t first = payers.payment_cnt;
    for (uint32_t i = 0; i < network.daemon_cnt; i++)
        if (!world.hosts[i].is_held_down && !network.daemons[i]->machine->celestia_cut)
            DEMAND(have_all_paid_since(network.daemons[i], first), 10 * MINUTE, "the payers were not served");
}

/* ---- safety ---- */

static struct dsdn_header header_of(const struct daemon *d, uint64_t sequence)
{
    struct dsdn_buffer buffer = {};
    struct dsdn_record record;
    struct dsdn_header header;
    current = d->process; /* the store may open a file */
    int rc =
        dsdn_store_read(dsdn_follow_store(ledger_of(d)->seq.follow), sequence, &buffer, &record, nullptr);
    if (!rc) rc = dsdn_header_decode(record.batch, record.len, &header, nullptr);
    dsdn_buffer_free(&buffer);
    current = nullptr;
    SIM_CHECK(!rc, "cannot read batch %llu", (unsigned long long)sequence);
    return header;
}

/* Returns whether it was kept (docs/formats/preconfirmation.md#what-the-signer-owes). */
static bool check_promise(const struct daemon *d, const struct promise *promise)
{
    const struct dsdn_preconfirmation_terms *terms = &promise->terms;
    const struct payment *p = promise->payment;
    const ptrdiff_t number = p - payers.payments;
    const bool has_place =
        dsdn_equal32(p->id, promise->id) && p->sequence == terms->sequence && p->bundle == promise->bundle;
    if (has_place && p->height <= terms->by_height) return true;
    const struct dsdn_header h = header_of(d, terms->sequence);
    const bool is_bound = dsdn_equal32(h.publisher, terms->signer) && h.committee_epoch == terms->epoch &&
                          dsdn_equal32(h.prev, terms->parent) && h.origin.height < terms->by_height;
    SIM_CHECK(has_place || !is_bound, "the preconfirmation of payment %td is broken", number);
    SIM_CHECK(world.outage_from < terms->by_height && terms->by_height <= world.outage_to,
              "the preconfirmation of payment %td has lapsed, although its batch could be posted", number);
    sim_note("the preconfirmation of payment %td has lapsed: its batch was lost until after height %llu",
             number, (unsigned long long)terms->by_height);
    return false;
}

/* Returns the number of preconfirmations that have lapsed. */
static uint32_t finish(void)
{
    uint32_t lapsed = 0;
    payers_settle();
    DEMAND(payers_have_ended() && sequencer(), 10 * MINUTE, "the payments did not become final");
    network_check_roots(nullptr);
    const struct daemon *d = sequencer();
    SIM_CHECK(d, "no host is the sequencer");
    for (uint32_t i = 0; i < payers.payment_cnt; i++) {
        const uint64_t times = payments_times(daemon_state(d), i);
        SIM_CHECK(times == 1, "payment %u was made %llu times", i, (unsigned long long)times);
    }
    for (uint32_t i = 0; i < payers.promise_cnt; i++) lapsed += !check_promise(d, &payers.promises[i]);
    sim_note("%u payments, %u preconfirmations, %u lapsed", payers.payment_cnt, payers.promise_cnt, lapsed);
    for (uint32_t i = 0; i < network.daemon_cnt; i++) {
        network.daemons[i]->machine->syncs_until_error = 0;
        if (!world.hosts[i].may_exit) daemon_stop(network.daemons[i]);
    }
    network_end();
    return lapsed;
}

/* ---- faults ---- */

static void set_fault(const struct fault *f, bool on)
{
    struct daemon *d = network.daemons[f->host];
    struct machine *m = d->machine;
    sim_note("%s %s: %s", on ? "begin" : "end", m->name, fault_names[f->kind]);
    switch (f->kind) {
    case FAULT_CRASH:
    case FAULT_POWER:
        world.hosts[f->host].is_held_down = on;
        if (on && f->kind == FAULT_POWER) machine_lose_power(m);
        if (on) daemon_kill(d);
        break;
    case FAULT_FREEZE:
        if (daemon_running(d)) process_freeze(d->process, on);
        break;
    case FAULT_FAILED_SYNC:
        m->syncs_until_error = on ? (uint32_t)sim_between(1, 6) : 0;
        world.hosts[f->host].may_exit |= on;
        break;
    case FAULT_SLOW_SYNCS: m->sync_ms = on ? 1500 : 0; break;
    case FAULT_ISOLATED: m->isolated = on; break;
    case FAULT_CUT_ONE_WAY:
        machine_cut_one_way(m, network.daemons[(f->host + 1) % network.daemon_cnt]->machine, on);
        break;
    case FAULT_BROKEN_CONNECTIONS: m->loss_percent = on ? 60 : 0; break;
    case FAULT_NO_CELESTIA_NODE: m->celestia_cut = on; break;
    case FAULT_EMPTY_ACCOUNT: world.hosts[f->host].is_broke = on; break;
    case FAULT_HANGING_POSTS: world.hosts[f->host].has_hanging_posts = on; break;
    case FAULT_HALT: celestia.halted = on; break;
    default: celestia.lost_percent = celestia.unanswered_percent = on ? 40 : 0;
    }
}

static const char *snapshot_of(uint32_t host)
{
    return host ? "snapshot-1" : "snapshot-0";
}

static void take_snapshots(void)
{
    for (uint32_t i = 0; i < network.daemon_cnt; i++) {
        disk_remove_tree(snapshot_of(i));
        sim_copy(network.daemons[i]->data, snapshot_of(i));
    }
}

/* A seed uses only three kinds, so that they meet each other often. */
static void play_storm(void)
{
    enum fault_kind kinds[3];
    struct fault faults[FAULTS_MAX];
    const uint64_t cnt = sim_between(2, FAULTS_MAX);
    const uint64_t snapshot_ms = STEP_MS * sim_random(STORM_MS / STEP_MS);
    for (size_t i = 0; i < 3; i++) kinds[i] = (enum fault_kind)sim_random(FAULT_KINDS);
    if (network.daemon_cnt == 1) kinds[0] = FAULT_FAILED_SYNC; /* nobody else could make up for it */
    for (struct fault *f = faults; f < faults + cnt; f++) {
        f->kind = kinds[sim_random(3)];
        f->host = (uint32_t)sim_random(network.daemon_cnt);
        f->begin_ms = STEP_MS * sim_random((STORM_MS - FAULT_MS) / STEP_MS);
        f->end_ms = f->begin_ms + (STEP_MS * sim_between(1, FAULT_MS / STEP_MS));
    }
    for (uint64_t at_ms = 0; at_ms <= STORM_MS; at_ms += STEP_MS) {
        for (const struct fault *f = faults; f < faults + cnt; f++)
            if (at_ms == f->begin_ms || at_ms == f->end_ms) set_fault(f, at_ms == f->begin_ms);
        if (at_ms == snapshot_ms) take_snapshots();
        step();
    }
}

/* Without preconfirmations, the next sync is often the pool's. */
static void fail_next_syncs(void)
{
    for (int i = 0; i < 4; i++) {
        set_fault(&(struct fault){.kind = FAULT_FAILED_SYNC}, true);
        network.coordinator->machine->syncs_until_error = 1;
        demand_progress();
    }
}

/* Returns the host that gives a preconfirmation, right after it has. */
static uint32_t await_promising_host(void)
{
    demand_promises();
    SIM_CHECK(sequencer(), "no host is the sequencer");
    return sequencer() != network.daemons[0];
}

/* The sequencer crashes, and returns with its last snapshot, before or after its standby begins to take over.
 * What it has promised may be in an open batch, in a mempool, or in batches that nobody could post. */
static void restore_sequencer(void)
{
    if (sim_chance(50)) take_snapshots();
    pass(sim_chance(50) ? 0 : sim_random(20 * SECOND));
    const uint32_t host = await_promising_host();
    struct daemon *d = network.daemons[host];
    world.hosts[0].is_broke = world.hosts[1].is_broke = sim_chance(50);
    sim_run(sim_random(8 * SECOND));
    DEMAND(ledger_of(d) && ledger_of(d)->standby.progress.has_caught_up, MINUTE, "the link did not come up");
    set_fault(&(struct fault){.kind = FAULT_CRASH, .host = host}, true);
    sim_note("%s is restored from a snapshot", d->machine->name);
    disk_remove_tree(d->data);
    sim_copy(snapshot_of(host), d->data);
    world.hosts[0].is_broke = world.hosts[1].is_broke = false;
    pass(sim_chance(60) ? 0 : sim_random(25 * SECOND));
    set_fault(&(struct fault){.kind = FAULT_CRASH, .host = host}, false);
    demand_progress();
}

static bool has_role(uint32_t host, enum ledger_role role)
{
    const struct ledger *l = ledger_of(network.daemons[host]);
    return l && l->keys.role == role;
}

static uint32_t takeovers_begun(uint32_t host)
{
    return machine_logged(network.daemons[host]->machine, "taking over as");
}

enum victims { VICTIM_SEQUENCER, VICTIM_STANDBY, VICTIM_BOTH };

static enum fault_kind any_dead_node(void)
{
    return (enum fault_kind)sim_between(FAULT_NO_CELESTIA_NODE, FAULT_HANGING_POSTS);
}

/* The payers must be served while one host's node is still dead, and a host that cannot post must begin no
 * takeover.  If both nodes die, either one returns. */
static void lose_nodes(enum victims victims, enum fault_kind kind, uint64_t takeover_ms)
{
    const uint32_t first = await_promising_host();
    const uint32_t standby = !first;
    const struct fault faults[HOSTS_MAX] = {{.kind = first ? any_dead_node() : kind, .host = 0},
                                            {.kind = first ? kind : any_dead_node(), .host = 1}};
    uint32_t dead = victims == VICTIM_STANDBY ? standby : first;
    machine_forget_log(network.daemons[standby]->machine);
    set_fault(&faults[dead], true);
    if (victims == VICTIM_BOTH) {
        set_fault(&faults[standby], true);
        pass(sim_between(40 * SECOND, 2 * MINUTE));
        SIM_CHECK(!takeovers_begun(standby), "a takeover has begun, although neither host can post");
        dead = (uint32_t)sim_random(HOSTS_MAX);
        set_fault(&faults[!dead], false);
    }
    DEMAND(has_role(!dead, LEDGER_SEQUENCER), takeover_ms, "the host that can post did not take over");
    demand_progress();
    SIM_CHECK(dead == first || !takeovers_begun(standby), "a standby that cannot post has begun a takeover");
    set_fault(&faults[dead], false);
    demand_progress();
}

/* It follows a preconfirmation at once, so the standby has promises to keep. */
static void lose_sequencer(void)
{
    demand_promises();
    const struct daemon *lost = sequencer();
    SIM_CHECK(lost, "no host is the sequencer");
    sim_note("%s is lost for good", lost->machine->name);
    world.hosts[lost != network.daemons[0]].is_held_down = true;
    machine_lose_power(lost->machine);
    DEMAND(sequencer(), 3 * MINUTE, "the standby did not take over");
    demand_progress();
}

SCENARIO(ledger_faults, 32)
{
    begin(seed, seed % 4 ? 2 : 1, nullptr);
    play_storm();
    demand_progress();
    if (!world.gives_promises) fail_next_syncs();
    if (network.daemon_cnt > 1 && sim_chance(50)) restore_sequencer();
    if (network.daemon_cnt > 1 && sim_chance(50))
        lose_nodes((enum victims)sim_random(VICTIM_BOTH + 1), any_dead_node(), 5 * MINUTE);
    demand_promises();
    if (seed % 2) lose_sequencer();
    SIM_CHECK(!network.plan.is_private || world.has_sealed[1], "no batch was sealed after midnight");
    SIM_CHECK(!finish(), "a preconfirmation has lapsed");
}

SCENARIO(ledger_restored_sequencer, 8)
{
    begin(seed, 2, nullptr);
    take_snapshots();
    restore_sequencer();
    restore_sequencer();
    SIM_CHECK(!finish(), "a preconfirmation has lapsed");
}

static void freeze_payers(bool on)
{
    for (uint32_t i = 0; i < PAYERS; i++) process_freeze(payers.list[i].process, on);
}

/* The snapshots are of an idle ledger, so no journal has the next batch.  Only that one is posted. */
static void miss_one_batch(void)
{
    freeze_payers(true);
    pass(30 * SECOND);
    take_snapshots();
    const uint64_t next = daemon_log(network.daemons[1]).next;
    world.hosts[0].is_nearly_broke = world.hosts[1].is_broke = true;
    freeze_payers(false);
    DEMAND(daemon_log(network.daemons[1]).next > next, MINUTE, "no batch was posted");
    SIM_CHECK(daemon_log(network.daemons[1]).next == next + 1, "several batches were posted");
}

/* The standby returns from a snapshot while only the sequencer has the newest promises, and cannot post them.
 * With an odd seed the sequencer never returns, so they are lost in any case. */
SCENARIO(ledger_restored_standby, 6)
{
    enum { LAG = 100 };
    begin(seed, 2, "origin_lag_max=100");
    struct daemon *standby = network.daemons[1];
    if ((seed - 1) % 6 < 4) {
        take_snapshots();
        pass(30 * SECOND);
    } else {
        miss_one_batch();
    }
    world.hosts[0].is_broke = world.hosts[1].is_broke = true;
    demand_promises();
    set_fault(&(struct fault){.kind = FAULT_CRASH}, true);
    set_fault(&(struct fault){.kind = FAULT_CRASH, .host = 1}, true);
    disk_remove_tree(standby->data);
    sim_copy(snapshot_of(1), standby->data);
    world.hosts[0].is_broke = world.hosts[1].is_broke = false;
    for (int starts = 0; starts < 2; starts++) {
        daemon_kill(standby);
        set_fault(&(struct fault){.kind = FAULT_CRASH, .host = 1}, false);
        pass(40 * SECOND);
        SIM_CHECK(!takeovers_begun(1), "a standby that lacks promises has begun a takeover");
    }
    SIM_CHECK(machine_logged(standby->machine, "may lack preconfirmations"), "the standby does not say why");
    if (seed % 2) {
        world.outage_to = celestia.height + LAG;
        DEMAND(sequencer(), 2 * LAG * CELESTIA_BLOCK_MS, "the standby did not take over");
        demand_progress();
        (void)finish();
        return;
    }
    set_fault(&(struct fault){.kind = FAULT_CRASH}, false);
    demand_progress();
    lose_sequencer();
    SIM_CHECK(!finish(), "a preconfirmation has lapsed");
}

/* Eleven blocks take less than 30 s on Celestia. */
SCENARIO(ledger_dead_node, 9)
{
    const enum victims victims = (enum victims)(seed % 3);
    begin(seed, 2, nullptr);
    lose_nodes(victims, (enum fault_kind)(FAULT_NO_CELESTIA_NODE + (seed / 3 % 3)),
               victims == VICTIM_BOTH ? 5 * MINUTE : 11 * CELESTIA_BLOCK_MS);
    demand_promises();
    SIM_CHECK(!finish(), "a preconfirmation has lapsed");
}

/* No transaction arrives, so no batch is overdue for a minute. */
SCENARIO(ledger_idle_without_node, 1)
{
    begin(seed, 2, nullptr);
    payers_settle();
    DEMAND(payers_have_ended(), 10 * MINUTE, "the payments did not become final");
    set_fault(&(struct fault){.kind = FAULT_NO_CELESTIA_NODE}, true);
    DEMAND(takeovers_begun(1), 20 * SECOND, "the standby did not begin to take over");
    set_fault(&(struct fault){.kind = FAULT_NO_CELESTIA_NODE}, false);
    DEMAND(has_role(0, LEDGER_STANDBY), MINUTE, "the roles did not change");
    SIM_CHECK(!finish(), "a preconfirmation has lapsed");
}

/* A takeover cannot be undone, so it would end the preconfirmations of a sequencer that returns. */
SCENARIO(ledger_broke_standby, 1)
{
    begin(seed, 2, nullptr);
    set_fault(&(struct fault){.kind = FAULT_EMPTY_ACCOUNT, .host = 1}, true);
    set_fault(&(struct fault){.kind = FAULT_CRASH}, true);
    pass(2 * MINUTE);
    set_fault(&(struct fault){.kind = FAULT_CRASH}, false);
    demand_progress();
    demand_promises();
    SIM_CHECK(!takeovers_begun(1), "a standby that cannot post has begun a takeover");
    SIM_CHECK(!finish(), "a preconfirmation has lapsed");
}

static void check_copied(struct machine *, const struct dsdn_view *blobs, uint32_t cnt,
                         struct celestia_fate *)
{
    struct dsdn_header header;
    struct dsdn_journal_batch copy;
    SIM_CHECK(
        !dsdn_header_decode(blobs[cnt - 1].bytes, blobs[cnt - 1].len, &header, nullptr) &&
            dsdn_batch_journal_find(ledger_journal(ledger_of(network.daemons[1])), header.sequence, &copy) &&
            copy.is_closed,
        "a batch is posted before the standby has it");
}

/* A restored sequencer would find such a batch nowhere while it is in a mempool. */
SCENARIO(ledger_copies_before_posting, 1)
{
    create(seed, 2, (struct network_plan){});
    start();
    celestia.on_post = check_copied;
    pass(2 * MINUTE);
    SIM_CHECK(!finish(), "a preconfirmation has lapsed");
}

static struct {
    uint32_t delay; /* of each submission, in blocks */
    uint32_t cnt[HOSTS_MAX];
} posts;

static void count_post(struct machine *from, const struct dsdn_view *, uint32_t, struct celestia_fate *fate)
{
    posts.cnt[from != network.daemons[0]->machine]++;
    fate->delay = posts.delay;
}

/* The standby pays nothing while submissions take up to three blocks, and little when they take longer. */
SCENARIO(ledger_standby_fees, 1)
{
    begin(seed, 2, nullptr);
    posts = (typeof(posts)){};
    celestia.on_post = count_post;
    for (; posts.delay < 3; posts.delay++) pass(3 * MINUTE);
    SIM_CHECK(!posts.cnt[1], "the standby has posted %u times beside a healthy sequencer", posts.cnt[1]);
    posts = (typeof(posts)){.delay = 4};
    pass(20 * MINUTE);
    SIM_CHECK(4 * posts.cnt[1] < posts.cnt[0], "the standby has posted %u times, and the sequencer %u times",
              posts.cnt[1], posts.cnt[0]);
    SIM_CHECK(!takeovers_begun(1), "the standby has replaced a sequencer that is only slow");
    SIM_CHECK(!finish(), "a preconfirmation has lapsed");
}

/* Without preconfirmations, every payment needs a sync of the pool, and in an idle ledger that is the next.
 */
SCENARIO(ledger_failed_sync, 1)
{
    memset(&world, 0, sizeof world);
    network_create(seed, (struct network_plan){.ledger = payments_register(), .users = PAYERS});
    daemon_start(network.coordinator);
    const struct process_status *first = process_status(network.coordinator->process);
    pass(20 * SECOND);
    set_fault(&(struct fault){.kind = FAULT_FAILED_SYNC}, true);
    network.coordinator->machine->syncs_until_error = 1;
    payers_start();
    demand_progress();
    SIM_CHECK(strstr(first->error.file, "pool.journal"), "the sequencer did not exit for its pool");
    SIM_CHECK(!finish(), "a preconfirmation has lapsed");
}

/* Nothing can be posted until the open preconfirmations have lapsed.  Their payments are still made once. */
SCENARIO(ledger_long_outage, 1)
{
    enum { LAG = 30 };
    begin(seed, 2, "origin_lag_max=30");
    celestia.lost_percent = 100;
    world.outage_from = celestia.height;
    pass(2 * LAG * CELESTIA_BLOCK_MS);
    world.outage_to = celestia.height + LAG; /* a lost submission is not repeated at once */
    celestia.lost_percent = 0;
    demand_progress();
    demand_promises();
    SIM_CHECK(finish(), "no preconfirmation has lapsed");
}

/* ---- the end of a reading key ---- */

/* The key ends so many days after midnight. */
static void give_key(uint32_t host, uint32_t days)
{
    const struct dsdn_reading_key *key;
    char *path = world.hosts[host].reading_key;
    (void)snprintf(path, sizeof world.hosts->reading_key, "reading-%u-%u.key", host, days);
    int rc = dsdn_reading_key_load(NETWORK_MASTER_KEY, &key, nullptr);
    if (!rc)
        rc = dsdn_reading_key_until(key, (uint32_t)(SIM_EPOCH_MS / DSDN_DAY_MS) - 1 + days, &key, nullptr);
    if (!rc) rc = dsdn_reading_key_write(path, key, nullptr);
    SIM_CHECK(!rc, "cannot derive %s", path);
    network.daemons[host]->options.host.reading_key = path;
}

static void renew_key(uint32_t host)
{
    daemon_stop(network.daemons[host]);
    give_key(host, 90);
    daemon_start(network.daemons[host]);
}

static void pass_until(uint64_t before_midnight_ms)
{
    pass(network.plan.early_ms - before_midnight_ms - sim.now_ms);
}

static bool has_run_out(uint32_t host)
{
    const struct host *h = daemon_host(network.daemons[host]);
    return h && h->health.code && strcmp(h->health.code, "READING_KEY") == 0;
}

/* The sequencer's key ends at midnight.  With an odd seed, so does the standby's; otherwise it takes over. */
SCENARIO(ledger_reading_key_ends, 2)
{
    const bool both_end = seed % 2;
    create(seed, 2, (struct network_plan){.is_private = true, .early_ms = 62 * MINUTE});
    give_key(0, 0);
    give_key(1, both_end ? 0 : 90);
    start();
    SIM_CHECK(machine_logged(network.daemons[0]->machine, "the reading key ends on 2026-12-31") == 1 &&
                  machine_logged(network.daemons[1]->machine, "the reading key ends") == both_end,
              "a host must warn once if, and only if, its key ends soon");

    pass_until(59 * MINUTE);
    const uint32_t promise_cnt = payers.promise_cnt;
    pass_until(12 * MINUTE);
    demand_progress();
    SIM_CHECK(payers.promise_cnt == promise_cnt, "a preconfirmation was given in the key's last hour");

    pass_until(9 * MINUTE);
    const uint64_t signed_end = daemon_log(network.daemons[0]).next;
    SIM_CHECK(has_run_out(0) && has_run_out(1) == both_end, "a host does not say that its key has run out");
    pass_until(3 * MINUTE);
    SIM_CHECK(daemon_log(network.daemons[0]).next == signed_end,
              "a batch was signed in the key's last minutes");
    pass(6 * MINUTE);
    if (both_end) {
        SIM_CHECK(!takeovers_begun(1), "a standby whose key has ended has begun a takeover");
        renew_key(1);
    } else {
        SIM_CHECK(has_role(1, LEDGER_SEQUENCER), "the standby with a later key has not taken over");
    }
    SIM_CHECK(has_run_out(0) && daemon_log(network.daemons[0]).next == signed_end,
              "a host has read beyond its key");
    renew_key(0);
    demand_progress();
    demand_promises();
    SIM_CHECK(world.has_sealed[0] && world.has_sealed[1], "the batches are not of both days");
    SIM_CHECK(!finish(), "a preconfirmation has lapsed");
}
