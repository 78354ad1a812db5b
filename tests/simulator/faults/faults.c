/* faults.c: the faults that a plan can name. */
#include "tests/simulator/faults/world.h"

#include "tests/simulator/platform/private.h"
#include "tests/simulator/platform/sickness.h"

enum { WRITES_MAX = 40, CLOCK_MAX_MS = 600000 };

/* Of hosts, one of the first four. */
static struct daemon *validator(const struct planned *p)
{
    return network.validators[p->who % (world->plan.hosts ? FIRST_HOSTS : MEMBERS)];
}

/* One of the daemons that take part; the sequencer or a host is chosen more often.  Only a validator, or one member of four, may fail
 * for good. */
static struct daemon *victim(const struct planned *p)
{
    bool may_be_member = world->plan.committee == PLAN_COMMITTEE && strcmp(fault_name(p->kind), "lies") != 0;
    if (p->to_ms == PLAN_STAYS && may_be_member && p->who >> 25 & 3) return network.members[p->who % PLAN_COMMITTEE];
    struct daemon *d = network.daemons[p->who / 3 % network.daemon_cnt];
    if (p->to_ms == PLAN_STAYS || (world->plan.hosts && p->who % 3)) return validator(p);
    if (world->plan.hosts) return d;
    return p->who % 3 == 0 || d == world->twin || d == world->successor ? world->sequencer : d;
}

/* One of the daemons that `who` selects, about half of all; NULL: this draw has met another. */
static struct daemon *any_of(const struct planned *p)
{
    uint32_t i = (uint32_t)sim_random(network.daemon_cnt);
    return p->who >> i & 1 ? network.daemons[i] : NULL;
}

static uint64_t duration(const struct planned *p)
{
    return p->to_ms - p->from_ms;
}

/* ---- Celestia ---- */

static void outage(const struct planned *p, bool on)
{
    (void)p;
    celestia.halted = on;
}

/* Blocks are made, but no node responds. */
static void cut(const struct planned *p, bool on)
{
    (void)p;
    celestia.down = on;
}

static void alone(const struct planned *p, bool on)
{
    victim(p)->machine->celestia_cut = on;
}

static void late(const struct planned *p, bool on)
{
    for (uint32_t i = 0; i < network.daemon_cnt; i++)
        if (p->who >> i & 1) network.daemons[i]->machine->celestia_lag = on ? 1 + p->who % 7 : 0;
}

static void withheld(const struct planned *p, bool on)
{
    for (uint32_t i = 0; i < network.daemon_cnt; i++)
        if (p->who >> i & 1) network.daemons[i]->machine->celestia_cut = on;
}

/* Nodes fall behind by a block or two, and catch up. */
static void jitter(const struct planned *p, bool on)
{
    const struct daemon *d = any_of(p);
    if (on && d) d->machine->celestia_lag = sim_chance(50) ? (uint32_t)sim_between(1, 2) : 0;
    for (uint32_t i = 0; !on && i < network.daemon_cnt; i++) network.daemons[i]->machine->celestia_lag = 0;
}

static void manual(const struct planned *p, bool on)
{
    (void)p;
    world->manual = on;
}

/* Blocks arrive, but no coordinator can post, as with empty accounts. */
static void refused(const struct planned *p, bool on)
{
    (void)p;
    world->refuses = on;
}

/* Submissions are included late, are lost, or stay unanswered and are therefore included twice. */
static void mempool(const struct planned *p, bool on)
{
    celestia.late_percent = on ? p->who % 60 : 0;
    celestia.lost_percent = on ? p->who / 64 % 60 : 0;
    celestia.unanswered_percent = on ? p->who / 4096 % 80 : 0;
}

static void junk(const struct planned *p, bool on)
{
    world->junk = on ? 5 + p->who % 30 : 1;
}

/* ---- links ---- */

static void noise(const struct planned *p, bool on)
{
    (void)p;
    for (uint32_t i = 0; i < network.daemon_cnt; i++) {
        network.daemons[i]->machine->loss_percent = on ? 20 : 0;
        network.daemons[i]->machine->latency_ms = (uint32_t)sim_between(2, on ? 1000 : 30);
        network.daemons[i]->machine->job_ms = on ? 2000 : 0;
    }
}

/* It still reaches Celestia. */
static void partition(const struct planned *p, bool on)
{
    const struct machine *m = (p->who & 1 << 20 || p->to_ms == PLAN_STAYS ? victim(p) : validator(p))->machine;
    for (uint32_t i = 0; i < network.daemon_cnt; i++) machine_cut(m, network.daemons[i]->machine, on);
}

/* The victim cannot send to some of the others, or they cannot send to it. */
static void one_way(const struct planned *p, bool on)
{
    const struct machine *m = victim(p)->machine;
    for (uint32_t i = 0; i < network.daemon_cnt; i++) {
        const struct machine *other = network.daemons[i]->machine;
        bool is_deaf = p->who >> 8 & 1, all = p->who >> 9 & 1;
        if (all || p->who >> (10 + i) & 1) machine_cut_one_way(is_deaf ? other : m, is_deaf ? m : other, on);
    }
}

static void mend_links(void)
{
    for (uint32_t i = 0; i < network.daemon_cnt; i++)
        for (uint32_t k = 0; k < i; k++) machine_cut(network.daemons[i]->machine, network.daemons[k]->machine, false);
}

/* Single directions of links come and go. */
static void flap(const struct planned *p, bool on)
{
    const struct daemon *from = any_of(p), *to = network.daemons[sim_random(network.daemon_cnt)];
    if (on && from) machine_cut_one_way(from->machine, to->machine, sim_chance(35));
    if (!on) mend_links();
}

/* ---- processes ---- */

static void gone(const struct planned *p, bool on)
{
    struct daemon *d = victim(p);
    if (!on) {
        world_enter(d);
        return;
    }
    machine_lose_power(d->machine);
    world_kill(d, 0);
    world_leave(d);
}

static void kill_soon(const struct planned *p, bool loses_power)
{
    struct daemon *d = victim(p);
    struct subject *s = subject_of(d->machine);
    if (!daemon_running(d)) return;
    s->loses_power = loses_power;
    s->down_ms = p->who >> 21 & 1 ? duration(p) : 0;
    d->machine->writes_left = 1 + p->who / 64 % WRITES_MAX;
}

static void crash(const struct planned *p, bool on)
{
    if (on) kill_soon(p, false);
}

static void power(const struct planned *p, bool on)
{
    if (on) kill_soon(p, true);
}

static void blackout(const struct planned *p, bool on)
{
    for (uint32_t i = 0; on && i < network.daemon_cnt; i++) {
        machine_lose_power(network.daemons[i]->machine);
        world_kill(network.daemons[i], sim_random(duration(p) + 1));
    }
}

static void slow_start(const struct planned *p, bool on)
{
    if (!on) return;
    world_kill(victim(p), 0);
    world_slow_start(victim(p), 20 + p->who / 64 % 500);
}

static void set_frozen(const struct daemon *d, bool on)
{
    if (d && daemon_running(d) && !d->machine->stopped) process_freeze(d->process, on);
}

static void freeze(const struct planned *p, bool on)
{
    set_frozen(victim(p), on);
}

/* Many pauses of a few seconds or less, as on overloaded machines. */
static void stutter(const struct planned *p, bool on)
{
    if (on) set_frozen(any_of(p), sim_chance(40));
    for (uint32_t i = 0; !on && i < network.daemon_cnt; i++) set_frozen(network.daemons[i], false);
}

static void no_quorum(const struct planned *p, bool on)
{
    for (uint32_t i = 0; on && i < MEMBERS; i++) /* of four hosts, two or three */
        if (network.validators[i] != validator(p)) world_kill(network.validators[i], duration(p));
}

static void lies(const struct planned *p, bool on)
{
    subject_of(validator(p)->machine)->lies = on;
}

static void clock_jump(const struct planned *p, bool on)
{
    int64_t ms = p->who / 64 % CLOCK_MAX_MS;
    victim(p)->machine->clock_offset_ms = !on ? 0 : p->who & 32 ? ms : -ms;
}

/* By about an hour, a day or a month, as after a mistake with time zones or a dead battery.  No two machines agree: a committee whose
 * threshold of members has the same wrong time cannot notice it. */
static void far_clock(const struct planned *p, bool on)
{
    static const int64_t errors_ms[] = {HOUR, HOUR, DAY, 30 * DAY};
    int64_t ms = errors_ms[p->who >> 6 & 3] + (int64_t)(5 * MINUTE * victim(p)->machine->index);
    victim(p)->machine->clock_offset_ms = !on ? 0 : p->who >> 8 & 3 ? ms : -ms;
}

/* Clocks jump about within an hour of the true time. */
static void wild_clocks(const struct planned *p, bool on)
{
    const struct daemon *d = any_of(p);
    if (on && d && sim_chance(60)) d->machine->clock_offset_ms = sim_chance(50) ? (int64_t)sim_random(2 * HOUR) - (int64_t)HOUR : 0;
    for (uint32_t i = 0; !on && i < network.daemon_cnt; i++) network.daemons[i]->machine->clock_offset_ms = 0;
}

/* ---- sick hosts ---- */

static struct daemon *patient(const struct planned *p)
{
    return network.nodes[p->who % network.node_cnt];
}

static void disk_full(const struct planned *p, bool on)
{
    node_set_sick(patient(p), SICK_DISK_FULL, on);
}

static void capacity_full(const struct planned *p, bool on)
{
    node_set_sick(patient(p), SICK_CAPACITY_FULL, on);
}

static void read_only(const struct planned *p, bool on)
{
    node_set_sick(patient(p), SICK_READ_ONLY, on);
}

static void behind(const struct planned *p, bool on)
{
    node_set_sick(patient(p), SICK_BEHIND, on);
}

static void clock_fast(const struct planned *p, bool on)
{
    node_set_sick(patient(p), SICK_CLOCK_FAST, on);
}

static void clock_slow(const struct planned *p, bool on)
{
    node_set_sick(patient(p), SICK_CLOCK_SLOW, on);
}

/* Always the same node, because no file survives the loss of all its disks. */
static bool emptied(struct attempt *a)
{
    struct daemon *d = network.nodes[0];
    (void)a;
    if (d->machine->disk_full || d->machine->read_only) return false;
    world_kill(d, 0);
    node_empty_disk(d);
    return true;
}

/* Of any daemon. */
static void no_space(const struct planned *p, bool on)
{
    victim(p)->machine->disk_full = on;
}

static void slow_sync(const struct planned *p, bool on)
{
    victim(p)->machine->sync_ms = on ? 100u << p->who / 64 % 7 : 0;
}

static void io_error(const struct planned *p, bool on)
{
    victim(p)->machine->io_error_percent = on ? 1u << p->who / 64 % 7 : 0;
}

/* ---- disks and keys ---- */

static const struct planned *planned_of(const struct attempt *a)
{
    return &world->plan.faults[a - world->attempts];
}

static bool halfway(const struct attempt *a)
{
    return sim.now_ms >= world->begun_ms + planned_of(a)->from_ms + duration(planned_of(a)) / 2;
}

/* A second coordinator with the same key is started from a backup, while the first one restarts. */
static bool twin(struct attempt *a)
{
    struct subject *s = subject_of(world->twin->machine);
    if (a->stage == 0 && s->absent && !s->restored && world->sequencer == network.coordinator) {
        machine_remove(world->twin->machine, "data");
        sim_copy(network.coordinator->data, world->twin->data);
        s->settled_on_disk = 0;
        s->restored = true;
        a->stage++;
    } else if (a->stage == 1 && halfway(a)) {
        world->misused = true;
        world_kill(network.coordinator, 0);
        world_enter(world->twin);
        a->stage++;
    } else if (a->stage == 2 && sim.now_ms >= world->begun_ms + planned_of(a)->to_ms) {
        world_leave(world->twin);
        s->restored = false;
        return true;
    }
    return false;
}

/* A validator is restored from a backup, and its operator claims that the directory was only moved. */
static bool restored(struct attempt *a)
{
    struct daemon *d = network.validators[0]; /* two that have forgotten their signatures could form a quorum */
    struct subject *s = subject_of(d->machine);
    char backup[64];
    (void)snprintf(backup, sizeof backup, "backup-%u", (unsigned)(a - world->attempts));
    if (!a->stage++) sim_copy(d->data, backup);
    if (!halfway(a)) return false;
    world_kill(d, SECOND);
    disk_forget_writes(d->machine);
    machine_remove(d->machine, "data");
    sim_copy(backup, d->data);
    d->options.validator.moved = s->restored = true;
    s->settled_on_disk = s->shown = s->shown_included = 0;
    return true;
}

/* A committee member loses its data directory, but keeps its key share. */
static void wiped(const struct planned *p, bool on)
{
    struct daemon *d = network.members[world->plan.committee - 1];
    (void)p;
    if (!on) return;
    world_kill(d, 0);
    world_wipe(d);
}

static int agree(void *daemon, struct dsdn_error *error)
{
    struct validator_options o = ((struct daemon *)daemon)->options.validator;
    o.authority = world->successor->id;
    return validator_agree(&o, error);
}

/* The operator repeats the command for as long as the log names another sequencer. */
static int take_over(void *machine, struct dsdn_error *error)
{
    struct validator_options o = {.host = network.validators[0]->options.host, .authority = world->successor->id};
    uint64_t sequence, height;
    o.host.data = ((struct machine *)machine)->name;
    for (;; sim_run(world->plan.mainnet ? 30 * MINUTE : 20 * SECOND)) {
        if (dsdn_equal32(dsdn_head(observer_state())->authority, world->successor->key.public_key)) continue;
        *error = (struct dsdn_error)DSDN_ERROR_INIT;
        if (validator_take_over(&o, &sequence, &height, error))
            sim_note("the takeover failed: %s", error->message);
        else
            OCCURRED(takeover);
    }
    return DSDN_OK;
}

/* The coordinator's machine is destroyed, and with it the transactions that it had not published. */
static void key_lost(const struct planned *p, bool on)
{
    (void)p;
    if (!on || world->takeover) return;
    world_leave(network.coordinator);
    world_wipe(network.coordinator);
    world_enter(world->sequencer = world->successor);
    for (uint32_t i = 0; i < MEMBERS; i++) process_start(network.validators[i]->machine, agree, network.validators[i]);
    struct machine *m = machine_new("takeover");
    world->takeover = process_start(m, take_over, m);
}

/* The successor runs although it is not the sequencer. */
static void standby(const struct planned *p, bool on)
{
    (void)p;
    if (on) world_enter(world->successor);
}

/* ---- the table ---- */

enum {
    CELESTIA = 1,   /* it can make a daemon believe that Celestia is unavailable */
    MISUSE = 2,     /* a key signs what its honest owner would not */
    HONEST = 4,     /* only in plans without MISUSE */
    SINGLE = 8,     /* only with a single sequencer */
    COMMITTEE = 16, /* only with a committee */
    SHORT = 32,     /* only with short windows */
    OLDER = 64,     /* only under an older protocol */
    NODES = 128,
    HARMLESS = 256, /* uploads must not wait for it */
    APART = 512,    /* not with hosts */
    LINGERS = 1024, /* its harm outlasts it by design, so that a further fault would not be tolerated */
    OFTEN = 2048,   /* `turn` is called again and again */
    ALL = 4096,     /* if it stays, it has no single victim */
    PEERS = 8192,   /* it may stay only with peers: without them, whoever has missed the last blocks cannot get them */
    SICK = NODES | HARMLESS,
    FORGERY = MISUSE | SINGLE
};

static const struct fault {
    const char *name;
    uint32_t weight, flags;
    void (*turn)(const struct planned *p, bool on); /* called at the start and at the end, or ... */
    attack *attempt;                                /* ... from the start on until it succeeds */
    uint32_t stays;                                 /* its weight as the fault that stays; 0: that is not tolerated */
} faults[] = {
    {"outage", 1, CELESTIA | ALL, outage, NULL, 2},
    {"cut", 1, CELESTIA | ALL | PEERS, cut, NULL, 2},
    {"alone", 2, CELESTIA, alone, NULL, 1},
    {"late", 1, CELESTIA, late, NULL, 0},
    {"withheld", 1, CELESTIA, withheld, NULL, 0},
    {"mempool", 3, CELESTIA, mempool, NULL, 0},
    {"jitter", 1, CELESTIA | OFTEN, jitter, NULL, 0},
    {"manual", 2, CELESTIA | ALL, manual, NULL, 6},
    {"refused", 1, CELESTIA | ALL, refused, NULL, 2},
    {"junk", 1, 0, junk, NULL, 0},
    {"noise", 2, 0, noise, NULL, 0},
    {"partition", 2, 0, partition, NULL, 1},
    {"one_way", 3, 0, one_way, NULL, 1},
    {"flap", 2, OFTEN, flap, NULL, 0},
    {"gone", 0, 0, gone, NULL, 5},
    {"crash", 4, 0, crash, NULL, 0},
    {"power", 4, 0, power, NULL, 0},
    {"blackout", 1, 0, blackout, NULL, 0},
    {"slow_start", 3, 0, slow_start, NULL, 0},
    {"freeze", 1, CELESTIA, freeze, NULL, 1},
    {"stutter", 4, CELESTIA | OFTEN, stutter, NULL, 0},
    {"no_quorum", 1, 0, no_quorum, NULL, 0},
    {"lies", 1, 0, lies, NULL, 1},
    {"clock", 1, 0, clock_jump, NULL, 0},
    {"far_clock", 2, CELESTIA, far_clock, NULL, 1},
    {"wild_clocks", 4, CELESTIA | OFTEN, wild_clocks, NULL, 0},
    {"disk_full", 1, SICK, disk_full, NULL, 0},
    {"capacity_full", 1, SICK, capacity_full, NULL, 0},
    {"read_only", 1, SICK, read_only, NULL, 0},
    {"behind", 1, SICK, behind, NULL, 0},
    {"clock_fast", 1, SICK, clock_fast, NULL, 0},
    {"clock_slow", 1, SICK, clock_slow, NULL, 0},
    {"emptied", 1, SICK, NULL, emptied, 0},
    {"no_space", 2, 0, no_space, NULL, 1},
    {"slow_sync", 2, CELESTIA, slow_sync, NULL, 1},
    {"io_error", 2, 0, io_error, NULL, 1},
    {"key_lost", 1, SINGLE | LINGERS, key_lost, NULL, 0},
    {"standby", 1, SINGLE, standby, NULL, 0},
    {"wiped", 2, COMMITTEE | LINGERS, wiped, NULL, 0},
    {"restored", 1, HONEST | APART | LINGERS, NULL, restored, 0},
    {"twin", 4, FORGERY, NULL, twin, 0},
    {"rival", 2, FORGERY, NULL, attack_rival, 0},
    {"censor", 1, FORGERY, NULL, attack_censor, 0},
    {"frozen", 1, FORGERY | SHORT, NULL, attack_frozen, 0},
    {"ahead", 1, FORGERY, NULL, attack_ahead, 0},
    {"back", 1, FORGERY, NULL, attack_back, 0},
    {"bad_bundle", 1, FORGERY, NULL, attack_bad_bundle, 0},
    {"far", 1, FORGERY, NULL, attack_far, 0},
    {"late_certificate", 1, FORGERY | SHORT, NULL, attack_late_certificate, 0},
    {"loser", 1, FORGERY, NULL, attack_loser, 0},
    {"two_certificates", 1, FORGERY, NULL, attack_two_certificates, 0},
    {"hand_off", 1, FORGERY | SHORT, NULL, attack_hand_off, 0},
    {"signed_twice", 1, SINGLE, NULL, attack_signed_twice, 0},
    {"upgrade", 0, SINGLE | OLDER, NULL, attack_upgrade, 0}, /* plan_make places these two */
    {"timed_upload", 0, NODES | HARMLESS, NULL, traffic_timed_upload, 0},
    {"challenge", 1, SINGLE | SHORT | NODES, NULL, attack_challenge, 0},
    {"checkpoint", 1, APART, NULL, attack_checkpoint, 0},
    {"overflow", 0, FORGERY, NULL, attack_overflow, 0}, /* these two are expensive; the cases have them */
    {"flood", 0, 0, NULL, attack_flood, 0},
};

_Static_assert(sizeof faults / sizeof *faults <= FAULT_KINDS_MAX, "too many kinds");

uint32_t fault_kinds(void)
{
    return sizeof faults / sizeof *faults;
}

const char *fault_name(uint32_t kind)
{
    return faults[kind].name;
}

static uint32_t unfit(const struct plan *p)
{
    return (p->hosts ? SINGLE | COMMITTEE | APART : p->committee ? SINGLE : COMMITTEE) | (protocol_of(p->version) == protocol_of(0) ? OLDER : 0) |
           (p->nodes ? 0 : NODES);
}

uint32_t fault_weight(uint32_t kind, const struct plan *p, enum fault_use use)
{
    if (faults[kind].flags & (unfit(p) | (use == FAULT_MISUSES ? HONEST : MISUSE) | (p->mainnet ? SHORT : 0))) return 0;
    if (use == FAULT_STAYS && faults[kind].flags & PEERS && !p->hosts) return 0;
    if (use == FAULT_PASSES && faults[kind].flags & LINGERS) return 0;
    return use == FAULT_STAYS ? faults[kind].stays : faults[kind].weight;
}

/* After faults_mend, only attempts that have already had an effect continue. */
void faults_step(void)
{
    for (uint32_t i = 0; i < world->plan.fault_cnt; i++) {
        const struct planned *p = &world->plan.faults[i];
        const struct fault *f = &faults[p->kind];
        struct attempt *a = &world->attempts[i];
        if (a->ended || sim.now_ms < world->begun_ms + p->from_ms || (world->mended && !a->batch.len && !a->stage)) continue;
        if (f->flags & NODES && !network.node_cnt) continue; /* shrinking has removed them */
        SIM_CHECK(!(f->flags & unfit(&world->plan)), "the fault %s does not fit this network", f->name);
        if (!a->begun) sim_note("fault %s %u begins", f->name, p->who);
        if (f->turn && (!a->begun || f->flags & OFTEN)) f->turn(p, true);
        a->begun = true;
        world->celestia_troubled |= f->flags & CELESTIA;
        world->disturbed |= !(f->flags & HARMLESS);
        a->ended = f->turn ? sim.now_ms - world->begun_ms >= p->to_ms : f->attempt(a);
        if (a->ended) sim_note("fault %s ends", f->name);
        if (a->ended && f->turn) f->turn(p, false);
    }
}

void faults_mend(void)
{
    const struct planned *lasting = plan_lasting(&world->plan);
    sim_note("all faults end");
    if (lasting) faults[lasting->kind].turn(lasting, false);
    world->mended = true;
    celestia.halted = celestia.down = world->refuses = false;
    world->junk = 0;
    for (uint32_t i = 0; i < network.daemon_cnt; i++) {
        const struct daemon *d = network.daemons[i];
        struct machine *m = d->machine;
        m->writes_left = m->block_read_ms = 0;
        m->celestia_cut = false; /* after a takeover, a fault ends for another victim than it began for */
        m->clock_offset_ms = 0;
        m->disk_full = false;
        m->sync_ms = m->io_error_percent = 0;
        set_frozen(d, false);
    }
    mend_links();
}

/* The end of another fault may have undone it. */
void faults_keep_lasting(void)
{
    const struct planned *p = plan_lasting(&world->plan);
    faults_mend();
    if (!p) return;
    sim_note("fault %s stays", faults[p->kind].name);
    faults[p->kind].turn(p, true);
}

const struct daemon *faults_lasting_victim(void)
{
    const struct planned *p = plan_lasting(&world->plan);
    return p && !(faults[p->kind].flags & ALL) ? victim(p) : NULL;
}
