/* A service that adds a row at every tick, on two nodes with the real state machines and models of the log,
 * the disks and the link.  check() has the invariants of saves and failover.  If the program syncs, a row is
 * confirmed when hold.h lets its response pass; otherwise its guest is one that cannot see syncs. */
#include "products/compute/service/chain.h"
#include "products/compute/service/description.h"
#include "products/compute/service/failover.h"
#include "products/compute/service/hold.h"
#include "tests/support/random.h"
#include "tests/support/scale.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/param.h>

#include <cmocka.h>

enum { TICK_MS = 500, LOSS_MS = 5000, SEEDS = 40, EVENTS = 100, ROWS_MAX = 1 << 18, PATCH_BYTES = 200000 };

/* A database is its last row, and a state's ID has that in its lower half. */
static struct row {
    uint32_t parent;
    uint64_t time_ms;
    bool is_held; /* its response has not left */
} rows[ROWS_MAX];

struct lease {
    uint64_t term, version, save_id, saved_ms;
    unsigned holder;
    bool released, alone;
    struct service_loss loss;
    struct service_synced synced;
};

struct node {
    bool dead, frozen, no_log, mute, stopping,
        is_old; /* mute: nothing reaches it; old: it takes no patches */

    struct {
        struct chain_of_patches chain;
        bool has_claimed;
        uint64_t journal;
        uint64_t ran_term, term; /* the latter is that of /data; 0: there is none */
        uint32_t database;
        uint64_t kept;      /* the state that the guest knows after a crash */
        struct lease write; /* the spool */
        uint64_t expected, write_ms, question, question_ms;
    } disk;

    struct {
        struct failover machine;
        struct failover_facts facts;
        struct failover_decision decision;
        struct lease seen;
        struct save_times times;
        struct save_facts save;
        struct service_loss loss;
        bool has_guest, is_saved, is_copy;
        uint64_t state, trial_ms, known_state, known_ms, peer_disk_term;
        struct hold hold;
        uint64_t taken, standby; /* the question before the last patch; the journal that has answered last */
        uint32_t waiting;        /* the row whose response is held */
        bool standby_leaves, has_consent;
    } memory;
};

static struct {
    uint64_t now_ms, serial, questioned, commit_ms, random;
    uint32_t probe_s, row_cnt, served, lost_rows, rescued;
    unsigned commits, returns;
    bool no_batches, syncs, has_destroyed;
    uint32_t confirmed; /* the last row that was, unless the owner has given it up */
    unsigned takeovers, sacrifices;
    uint64_t longest_wait_ms;
    /* Since the last row. */
    const struct node *server;
    uint64_t served_term;
    bool was_destroyed, is_rescued; /* that node's disk */
    uint64_t told_ms;               /* from when on changes were reported as lost */
    struct lease lease;
    struct node nodes[2];
} w;

static struct node *const a = &w.nodes[0], *const b = &w.nodes[1];

static uint32_t draw(uint32_t limit)
{
    return (uint32_t)(test_random(&w.random) >> 32) % limit;
}

static bool runs(const struct node *n)
{
    return !n->dead && !n->frozen;
}

static bool holds(const struct node *n)
{
    return n->memory.decision.action >= FAILOVER_RUN;
}

static bool serves(const struct node *n)
{
    return runs(n) && n->memory.has_guest && n->memory.decision.role == SERVICE_SERVING &&
           w.now_ms < n->memory.decision.sure_until_ms;
}

static bool has_row(uint32_t database, uint32_t row)
{
    while (database > row) database = rows[database].parent;
    return database == row;
}

/* ---- the lease ---- */

static struct lease spooled(const struct node *n)
{
    return n->disk.write_ms && n->disk.expected == n->memory.seen.version ? n->disk.write : n->memory.seen;
}

static void write_lease(struct node *n, struct lease lease)
{
    if (!n->disk.write_ms || n->disk.expected != n->memory.seen.version)
        n->disk.write_ms = w.now_ms + w.commit_ms;
    lease.version = ++w.serial;
    lease.alone = n->memory.decision.alone;
    if (n->memory.loss.term == lease.term) lease.loss = n->memory.loss;
    n->disk.write = lease;
    n->disk.expected = n->memory.seen.version;
}

static void publish(struct node *n)
{
    if (n->disk.question_ms && w.now_ms >= n->disk.question_ms) {
        w.questioned = n->disk.question;
        n->disk.question_ms = 0;
    }
    if (!n->disk.write_ms || w.now_ms < n->disk.write_ms) return;
    n->disk.write_ms = 0;
    w.commits++;
    if (n->disk.expected == w.lease.version) w.lease = n->disk.write;
}

static uint64_t changes_time(const struct node *n)
{
    const struct chain_of_patches *c = &n->disk.chain;
    if (n->memory.known_ms && n->memory.known_state == chain_head(c)) return n->memory.known_ms;
    return chain_head(c) != spooled(n).save_id && c->cnt ? c->patches[c->cnt - 1].time_ms
                                                         : spooled(n).saved_ms;
}

static bool is_returned(const struct lease *l)
{
    return l->released && l->loss.returned && l->loss.term == l->term;
}

static bool is_outdated(const struct node *n)
{
    const struct lease *l = &n->memory.seen;
    const bool is_ours = l->holder == (n == b) && n->disk.has_claimed;
    const bool had_it = n->disk.term && n->disk.term + 1 == l->term;
    if (l->released ? is_returned(l) && (is_ours || had_it) : is_ours) return false;
    return hold_is_outdated(l->synced, l->released, n->disk.journal);
}

static void use_consent(struct node *n)
{
    if (n->memory.has_consent && is_outdated(n)) {
        w.confirmed = 0;
        w.sacrifices++;
    }
    n->memory.has_consent = false;
}

static void claim(struct node *n)
{
    struct lease l = n->memory.seen;
    const struct failover_facts *x = &n->memory.facts;
    bool was_deposed = !n->memory.is_copy && l.loss.term == n->disk.ran_term + 1;
    uint64_t from_ms = MIN(changes_time(n), was_deposed ? MAX(l.loss.from_ms, l.saved_ms) : UINT64_MAX);
    if (l.term && !l.released)
        l.loss = (struct service_loss){.term = l.term + 1,
                                       .from_ms = from_ms,
                                       .until_ms = x->peer_ms && !l.alone ? x->peer_ms + 1000 : w.now_ms};
    else if (is_returned(&l))
        l.loss.returned = n->disk.term && n->disk.term + 1 == l.term;
    w.takeovers += l.term && !l.released && !is_outdated(n);
    use_consent(n);
    l.synced = hold_after_claim(l.synced);
    l.term++;
    l.holder = n == b;
    l.released = false;
    n->disk.has_claimed = true;
    write_lease(n, l);
}

static void observe(struct node *n, const struct node *other)
{
    struct failover_facts *x = &n->memory.facts;
    const struct lease *l = &n->memory.seen;
    if (!n->no_log) n->memory.seen = w.lease;
    if (!n->disk.journal) n->disk.journal = ++w.serial;
    const struct lease own = spooled(n);
    bool is_ours = l->term && l->holder == (n == b), is_held = is_ours && !l->released;
    if (runs(other) && !other->mute) {
        x->peer =
            (struct service_probe){.role = other->memory.decision.role, .term = other->memory.seen.term};
        x->peer_ms = w.now_ms;
        n->memory.peer_disk_term = other->disk.term;
    }
    *x = (struct failover_facts){
        .now_ms = w.now_ms,
        .timeout_ms = 1000 * w.probe_s,
        .listed = true,
        .first = n == a,
        .has_peer = true,
        .paid = true,
        .paused = n->stopping,
        .prepared = true,
        .listening = n->memory.has_guest && !n->memory.trial_ms && !n->memory.is_saved,
        /* A node notices only late that it has lost the log. */
        .current = x->read_ms ? w.now_ms - x->read_ms < 30000 || !n->no_log : !n->no_log,
        .read_ms = n->no_log ? x->read_ms : w.now_ms,
        .holder = !l->term  ? FAILOVER_NOBODY
                  : is_ours ? FAILOVER_SELF
                            : FAILOVER_PEER,
        .released = l->released,
        .alone = l->alone,
        .term = l->term,
        .version = l->version,
        .asked = n->no_log ? x->asked : l->alone && w.questioned == l->version,
        .forced = is_held && l->loss.term == l->term && n->disk.ran_term != l->term,
        .forgot = is_held && !n->disk.has_claimed,
        .outdated = is_outdated(n) && !n->memory.has_consent,
        .claiming = own.term > l->term,
        .releasing = own.released && own.version != l->version,
        .asking = n->disk.question_ms,
        .peer = x->peer,
        .peer_ms = x->peer_ms,
        .peer_was_holder = true,
        .peer_has_disk = n->memory.peer_disk_term && n->memory.peer_disk_term + 1 == l->term};
    chain_follow(&n->disk.chain, l->save_id, is_ours ? own.save_id : l->save_id, x->current || holds(n));
    if (x->current && l->released && !is_returned(l) && !n->memory.has_guest)
        chain_cut(&n->disk.chain, l->save_id);
}

/* ---- /data ---- */

static void merge_if_due(struct chain_of_patches *c, uint64_t pin)
{
    if (!chain_wants_merge(c, pin)) return;
    struct patch merged = chain_sum(c, (uint32_t)chain_find(c, chain_merge_start(c, pin)));
    merged.bytes = PATCH_BYTES;
    assert_true(chain_replace(c, &merged));
}

static void save(struct node *n)
{
    struct lease l = spooled(n);
    n->memory.times.saved_ms = w.now_ms;
    if (l.save_id == chain_head(&n->disk.chain)) return;
    l.saved_ms = changes_time(n);
    l.save_id = chain_head(&n->disk.chain);
    write_lease(n, l);
}

static void take(struct node *n, bool is_forced)
{
    struct chain_of_patches *c = &n->disk.chain;
    uint64_t pin = spooled(n).save_id;
    bool is_due = is_forced || save_is_due(&n->memory.times, &n->memory.save);
    bool full = chain_find(c, n->memory.state) < MAX(0, chain_find(c, pin));
    const struct patch patch = {full ? pin : n->memory.state,
                                ++w.serial << 32 | n->disk.database,
                                w.now_ms,
                                PATCH_BYTES,
                                1,
                                full,
                                w.serial};
    if (full || patch.from != chain_head(c) || (uint32_t)patch.from != n->disk.database)
        assert_true(chain_append(c, &patch));
    n->memory.state = n->memory.known_state = chain_head(c);
    n->memory.taken = n->memory.hold.asked;
    n->memory.known_ms = n->memory.times.taken_ms = w.now_ms;
    if (is_due) n->memory.times.tried_ms = w.now_ms;
    if (!is_forced && (!is_due || pin != n->memory.seen.save_id)) return;
    n->disk.kept = n->memory.state;
    save(n);
}

/* One request and its answer. */
static void copy(struct node *n, struct node *other)
{
    const struct chain_of_patches *ours = &n->disk.chain;
    struct chain_of_patches *theirs = &other->disk.chain;
    const struct lease *l = &other->memory.seen;
    enum service_role role = other->memory.decision.role;
    uint64_t states[CHAIN_MAX + 1];
    if (!runs(other) || other->mute || other->is_old || !l->term || l->released || l->holder != (n == b) ||
        (role != SERVICE_STANDBY && role != SERVICE_PREPARING))
        return;
    for (uint32_t i = 0; i <= theirs->cnt; i++) states[i] = chain_state_at(theirs, i);
    int common = chain_common(ours, states, theirs->cnt + 1);
    n->memory.save.answered_ms = w.now_ms;
    n->memory.standby = other->disk.journal;
    n->memory.standby_leaves = other->stopping;
    if (common < 0) return;
    if ((uint32_t)common < ours->cnt) (void)chain_append(theirs, &ours->patches[common]);
    if (chain_find(theirs, chain_head(ours)) >= 0) {
        chain_cut(theirs, other->memory.known_state = chain_head(ours));
        other->memory.known_ms = changes_time(n);
        other->memory.is_copy = true;
        n->memory.save.level_ms = w.now_ms;
        n->memory.hold.copied = n->memory.taken;
        n->memory.hold.copied_to = n->memory.times.taken_ms ? other->disk.journal : 0;
    }
    merge_if_due(theirs, spooled(n).save_id);
}

static void start_guest(struct node *n)
{
    const struct lease *l = &n->memory.seen;
    const struct chain_of_patches *c = &n->disk.chain;
    if (n->memory.decision.role == SERVICE_CUT_OFF || chain_find(c, spooled(n).save_id) < 0) return;
    if (n->disk.term != l->term) n->disk.database = (uint32_t)(n->disk.kept = chain_head(c));
    n->disk.term = l->term;
    n->memory.state = n->disk.kept;
    n->memory.has_guest = true;
    n->memory.hold = (struct hold){.asked = 0};
    n->memory.taken = 0;
    n->memory.is_saved = false;
    uint64_t saved_ms = chain_head(c) == spooled(n).save_id ? w.now_ms : 0;
    n->memory.times = (struct save_times){0, saved_ms, saved_ms};
}

/* A disk whose term is over waits for the lease to come back, and is otherwise put into the bucket. */
static void settle_disk(struct node *n)
{
    const struct lease *l = &n->memory.seen;
    const struct failover_facts *x = &n->memory.facts;
    bool is_ours = l->holder == (n == b) && !l->released;
    if (!n->disk.term || (is_ours && l->term == n->disk.term) || n->memory.has_guest ||
        l->term < n->disk.term)
        return;
    if (is_ours && l->loss.returned && l->loss.term == n->disk.term + 1 && l->term == l->loss.term + 1) {
        n->disk.term = l->term;
        w.returns++;
    } else if (is_ours || (!is_returned(l) && x->peer_ms == w.now_ms && service_is_active(x->peer.role))) {
        w.rescued++;
        w.is_rescued |= has_row(n->disk.database, w.served);
        n->disk.term = 0;
    }
}

/* Returns whether a response waits for a patch. */
static bool step_hold(struct node *n)
{
    const struct save_facts *copies = &n->memory.save;
    struct lease l = spooled(n);
    if (!n->memory.has_guest) n->memory.hold = (struct hold){.asked = 0};
    const struct hold_facts x = {.now_ms = w.now_ms,
                                 .patience_ms = failover_notice_ms(1000 * w.probe_s),
                                 .published = n->memory.seen.synced,
                                 .spooled = l.synced,
                                 .current = n->memory.facts.current,
                                 .guest = !n->memory.has_guest ? HOLD_GUEST_NONE
                                          : w.syncs            ? HOLD_GUEST_GATED
                                                               : HOLD_GUEST_BLIND,
                                 .has_peer = true,
                                 .peer_is_silent = n->memory.decision.alone,
                                 .standby =
                                     w.now_ms - copies->answered_ms < CHAIN_LAG_MS ? n->memory.standby : 0,
                                 .standby_is_level = w.now_ms - copies->level_ms <= CHAIN_TAKE_MS,
                                 .standby_leaves = n->memory.standby_leaves};
    const struct hold_decision d = hold_step(&n->memory.hold, &x);
    if (d.passes) {
        w.confirmed = n->memory.waiting;
        rows[w.confirmed].is_held = false;
        w.longest_wait_ms = MAX(w.longest_wait_ms, w.now_ms - n->memory.hold.asked_ms);
    }
    const bool has_news = !l.released && !service_synced_same(l.synced, d.synced);
    l.synced = d.synced;
    if (has_news) write_lease(n, l);
    return d.wants_copy && n->memory.taken < n->memory.hold.asked;
}

static void act_as_holder(struct node *n, struct node *other)
{
    bool leaves = n->memory.decision.action != FAILOVER_RUN;
    use_consent(n);
    if (n->memory.facts.forgot)
        n->memory.loss = (struct service_loss){
            .term = n->memory.seen.term, .from_ms = changes_time(n), .until_ms = w.now_ms};
    n->disk.has_claimed = true;
    n->disk.ran_term = n->memory.seen.term;
    n->memory.is_copy = false;
    n->memory.save.now_ms = w.now_ms;
    n->memory.save.save_s = service_save_s(0, false);
    n->memory.save.copied_save_s = service_save_s(0, true);
    if (!n->memory.has_guest && !n->memory.is_saved) start_guest(n);
    if (n->memory.trial_ms && w.now_ms < n->memory.trial_ms) return;
    if (n->memory.has_guest &&
        (leaves || n->memory.trial_ms || w.now_ms >= save_next_take_ms(&n->memory.times, &n->memory.save)))
        take(n, leaves || n->memory.trial_ms);
    n->memory.trial_ms = 0;
    n->memory.is_saved = leaves && (n->memory.is_saved || n->memory.has_guest);
    n->memory.has_guest &= !leaves;
    if (step_hold(n)) take(n, false);
    copy(n, other);
    (void)step_hold(n);
    merge_if_due(&n->disk.chain, spooled(n).save_id);
}

static void step(struct node *n, struct node *other)
{
    if (!runs(n)) return;
    if (!n->no_log && !w.no_batches) publish(n);
    observe(n, other);
    n->memory.decision = failover_step(&n->memory.machine, &n->memory.facts);
    enum failover_action action = n->memory.decision.action;
    if (!holds(n)) n->memory.has_guest = n->memory.is_saved = false;
    if (!holds(n)) n->memory.trial_ms = 0;
    settle_disk(n);
    if (holds(n)) act_as_holder(n, other);
    struct lease l = spooled(n);
    bool is_idle = l.version == n->memory.seen.version && !n->no_log;
    bool releases = action == FAILOVER_RETURN || (action == FAILOVER_RELEASE && n->memory.is_saved);
    bool has_news = n->memory.loss.term == l.term && n->memory.loss.until_ms != l.loss.until_ms;
    if (action >= FAILOVER_FENCE && !l.released &&
        (releases || has_news ||
         (is_idle && (n->memory.facts.asked || l.alone != n->memory.decision.alone)))) {
        l.released = releases;
        if (releases && action != FAILOVER_RETURN) l.synced = hold_after_release(l.synced, true);
        l.loss.returned |= action == FAILOVER_RETURN;
        write_lease(n, l);
    }
    if (action == FAILOVER_CLAIM) claim(n);
    if (action == FAILOVER_WITHDRAW && draw(2)) n->disk.write_ms = 0; /* or else it is too late */
    if (action != FAILOVER_ASK) return;
    n->disk.question = l.version;
    n->disk.question_ms = w.now_ms + w.commit_ms;
}

/* ---- the invariants ---- */

/* What a holder's status says about moves since the last row. */
static void read_status(const struct node *n)
{
    const struct lease *l = &n->memory.seen;
    const struct service_loss loss = n->memory.loss.term == l->term ? n->memory.loss : l->loss;
    if (!loss.returned && (loss.term > w.served_term || loss.until_ms >= rows[w.served].time_ms))
        w.told_ms = MIN(w.told_ms, loss.from_ms);
}

/* Rows may be missing only as the status has said, and can be had as long as their disk survives. */
static void check_loss(const struct node *n)
{
    const struct node *other = n == a ? b : a;
    for (uint32_t row = w.served; !has_row(n->disk.database, row); row = rows[row].parent) {
        if (rows[row].is_held) continue;
        assert_true(rows[row].time_ms >= w.told_ms);
        assert_true(w.was_destroyed || w.is_rescued ||
                    (other->disk.term && has_row(other->disk.database, row)));
        w.lost_rows++;
    }
}

static void check(void)
{
    assert_false(serves(a) && serves(b));
    for (struct node *n = a; n <= b; n++) {
        assert_in_range(n->disk.chain.cnt, 0, 3 * CHAIN_MERGE_CNT);
        if (runs(n) && holds(n)) assert_true(chain_find(&n->disk.chain, spooled(n).save_id) >= 0);
        if (runs(n) && holds(n)) read_status(n);
        if (!serves(n)) continue;
        if (n->disk.database != w.served) check_loss(n);
        assert_true(has_row(n->disk.database, w.confirmed));
        if (hold_is_waiting(&n->memory.hold)) continue;
        assert_true(++w.row_cnt < ROWS_MAX);
        rows[w.row_cnt] = (struct row){n->disk.database, w.now_ms, w.syncs};
        w.served = n->disk.database = w.row_cnt;
        n->memory.waiting = w.row_cnt;
        if (w.syncs) hold_ask(&n->memory.hold, w.now_ms);
        w.server = n;
        w.served_term = n->memory.seen.term;
        w.told_ms = UINT64_MAX;
        w.was_destroyed = w.is_rescued = false;
    }
}

static void pass(unsigned seconds)
{
    for (uint64_t end_ms = w.now_ms + UINT64_C(1000) * seconds; w.now_ms < end_ms;) {
        w.now_ms += TICK_MS;
        step(a, b);
        step(b, a);
        check();
    }
}

/* ---- events ---- */

static void start_with(bool syncs, uint64_t seed, uint32_t probe_s, unsigned commit_s)
{
    memset(&w, 0, sizeof w);
    w.syncs = syncs;
    w.random = seed * 0x9e3779b97f4a7c15;
    w.now_ms = 1000000;
    w.probe_s = probe_s;
    w.commit_ms = 1000 * commit_s;
    pass(100);
    assert_true(serves(a));
    w.commits = 0;
    w.longest_wait_ms = 0;
}

static void start(uint64_t seed, uint32_t probe_s, unsigned commit_s)
{
    start_with(false, seed, probe_s, commit_s);
}

static void kill_node(struct node *n)
{
    n->dead = true;
    n->frozen = n->stopping = false;
    memset(&n->memory, 0, sizeof n->memory);
}

static void destroy(struct node *n)
{
    kill_node(n);
    memset(&n->disk, 0, sizeof n->disk);
    w.was_destroyed |= n == w.server;
    w.has_destroyed = true;
}

/* The old version is saved.  A bad one takes the disk with it, which is then restored. */
static void deploy(struct node *n, bool is_good)
{
    if (!serves(n)) return;
    take(n, true);
    n->memory.trial_ms = w.now_ms + 3000;
    if (is_good) return;
    n->disk.term = 0;
    n->memory.has_guest = false;
}

static void heal(void)
{
    w.no_batches = false;
    for (struct node *n = a; n <= b; n++) n->dead = n->frozen = n->no_log = n->mute = n->stopping = false;
}

static void random_event(void)
{
    struct node *n = &w.nodes[draw(3) ? w.lease.holder : !w.lease.holder];
    switch (draw(14)) {
    case 0:
    case 1: kill_node(n); break;
    case 2: n->frozen = !n->dead; break;
    case 3: n->no_log = true; break;
    case 4: n->mute = true; break;
    case 5: n->no_log = a->mute = b->mute = true; break;
    case 6: w.no_batches = true; break;
    case 7: n->stopping = true; break;
    case 8: deploy(n, draw(2)); break;
    case 9: draw(3) ? kill_node(n) : destroy(n); break;
    case 10: n->dead = n->frozen = false; break;
    default: heal();
    }
}

/* The status of a calm service is right to the second, whatever came before. */
static void check_destruction(void)
{
    struct node *n = &w.nodes[w.lease.holder];
    uint32_t last = w.served, lost = w.lost_rows;
    assert_true(serves(n));
    destroy(n);
    n->dead = draw(2); /* or its key is put on an empty disk at once */
    pass(2 * w.probe_s + 60);
    assert_true(serves(n == a ? b : a));
    assert_in_range(w.lost_rows - lost, 0, LOSS_MS / TICK_MS);
    assert_in_range(w.lease.loss.from_ms, rows[last].time_ms - LOSS_MS, rows[last].time_ms);
    assert_true(w.lease.loss.until_ms >= rows[last].time_ms);
    if (n->dead) assert_in_range(w.lease.loss.until_ms - w.lease.loss.from_ms, 0, LOSS_MS);
}

static void no_schedule_breaks_an_invariant(void **unused)
{
    uint64_t first = MAX(1, test_environment("DSDN_SEED"));
    unsigned rescued = 0, returns = 0;
    (void)unused;
    for (uint64_t seed = first; seed < first + SEEDS * test_scale(); seed += test_stride()) {
        print_message("seed %llu\r", (unsigned long long)seed);
        start(seed, seed % 3 ? 30 : 10, 1 + (unsigned)(seed % 7));
        for (int i = 0; i < EVENTS; i++) {
            random_event();
            pass(1 + draw(draw(4) ? 45 : 200));
        }
        heal();
        pass(300);
        check_destruction();
        rescued += w.rescued;
        returns += w.returns;
    }
    assert_true(rescued && returns);
}

/* Returns whether a node has been waiting for it. */
static bool give_consent(void)
{
    struct node *n = runs(a) && a->memory.decision.awaits_owner ? a : b;
    return n->memory.has_consent = runs(n) && n->memory.decision.awaits_owner;
}

/* check() finds any loss.  The owner is needed only after a disk was destroyed, or to spare the wait. */
static void no_schedule_loses_a_confirmed_row_without_the_owner(void **unused)
{
    uint64_t first = MAX(1, test_environment("DSDN_SEED"));
    unsigned takeovers = 0, sacrifices = 0;
    (void)unused;
    for (uint64_t seed = first; seed < first + SEEDS * test_scale(); seed += test_stride()) {
        print_message("seed %llu\r", (unsigned long long)seed);
        start_with(true, seed, seed % 3 ? 30 : 10, 1 + (unsigned)(seed % 7));
        for (int i = 0; i < EVENTS; i++) {
            random_event();
            pass(draw(draw(4) ? 45 : 200));
            if (draw(8)) continue;
            heal();
            pass(400);
            if (give_consent()) assert_true(w.has_destroyed);
            pass(200);
            assert_true((serves(a) || serves(b)) && w.lease.synced.place == SYNCED_ON_STANDBY);
            assert_true(w.now_ms - rows[w.confirmed].time_ms <= TICK_MS);
            w.has_destroyed = false;
        }
        takeovers += w.takeovers;
        sacrifices += w.sacrifices;
    }
    assert_true(takeovers > sacrifices && sacrifices);
}

static void a_standby_takes_over_by_itself_with_every_confirmed_row(void **unused)
{
    (void)unused;
    for (int fault = 0; fault < 4; fault++) {
        start_with(true, 1, 30, 6);
        pass(600);
        assert_true(w.commits <= 1 && w.longest_wait_ms <= TICK_MS);
        const uint32_t confirmed = w.confirmed;
        if (fault == 0) kill_node(a);
        if (fault == 1) destroy(a);
        a->frozen = fault == 2;
        a->no_log = a->mute = b->mute = fault == 3;
        pass(60);
        assert_true(serves(b) && w.confirmed > confirmed && has_row(w.confirmed, confirmed));
        assert_true(w.longest_wait_ms <= TICK_MS && !w.sacrifices);
    }
}

static void a_standby_that_stops_cleanly_stalls_nobody(void **unused)
{
    (void)unused;
    start_with(true, 1, 30, 6);
    b->stopping = true;
    pass(8);
    assert_int_equal(w.lease.synced.place, SYNCED_ON_HOLDER);
    kill_node(b);
    pass(600);
    heal();
    pass(30);
    assert_true(w.lease.synced.place == SYNCED_ON_STANDBY && w.longest_wait_ms <= TICK_MS);
}

/* The standby has missed rows, or has lost them with its disk. */
static void an_older_copy_waits_for_the_newer_one_or_for_the_owner(void **unused)
{
    (void)unused;
    for (int variant = 0; variant < 4; variant++) {
        const bool is_wiped = variant & 1, is_forced = variant & 2;
        start_with(true, 1, 30, 6);
        const uint32_t before = w.confirmed;
        (is_wiped ? destroy : kill_node)(b);
        if (!is_wiped) pass(30);
        assert_true(is_wiped || (w.confirmed > before && w.longest_wait_ms <= 10000 + 6000 + 2 * TICK_MS));
        kill_node(a);
        b->dead = false;
        pass(3600);
        assert_true(b->memory.decision.awaits_owner && w.lease.term == 1);
        a->dead = is_forced && give_consent();
        pass(60);
        assert_true(serves(is_forced ? b : a));
        assert_int_equal(has_row(w.confirmed, before), !is_forced || !is_wiped);
    }
}

static void merges_do_not_write_a_large_change_again_for_each_few_small_ones(void **unused)
{
    enum { LARGE = 100 << 20, SMALL = 1 << 17, PATCHES = 100000 };
    static struct chain_of_patches c;
    uint64_t written = 0;
    (void)unused;
    for (uint64_t n = 0; n < PATCHES; n++) {
        assert_true(chain_append(
            &c, &(struct patch){.from = n, .to = n + 1, .bytes = n ? SMALL : LARGE, .serial = n + 1}));
        if (!chain_wants_merge(&c, 0)) continue;
        struct patch merged = chain_sum(&c, (uint32_t)chain_find(&c, chain_merge_start(&c, 0)));
        merged.bytes = merged.from ? 8 * SMALL : LARGE;
        written += merged.bytes;
        assert_true(chain_replace(&c, &merged));
    }
    assert_true(written < (uint64_t)PATCHES * SMALL);
}

static void a_node_that_returns_before_the_standby_serves_loses_nothing(void **unused)
{
    (void)unused;
    for (unsigned away_s = 1; away_s < 60; away_s++) {
        start(away_s, 30, 6);
        pass(away_s);
        kill_node(a);
        pass(away_s);
        bool has_moved = b->memory.has_guest;
        heal();
        pass(100);
        assert_true(serves(has_moved ? b : a));
        assert_true(has_moved ? w.rescued == 1 : !w.lost_rows);
        assert_int_equal(has_moved, away_s > 30 + 6 + FAILOVER_FENCE_MS / 1000 - 1);
    }
}

static void a_standby_cuts_the_saves_to_less_than_a_tenth(void **unused)
{
    (void)unused;
    start(1, 30, 6);
    pass(6 * 3600);
    assert_in_range(w.commits, 6 * 4 - 1, 6 * 60 / 10);
    for (int fault = 0; fault < 2; fault++) {
        b->is_old = fault;
        b->dead = !fault;
        pass(100);
        w.commits = 0;
        pass(3600);
        assert_in_range(w.commits, 59, 60);
        assert_in_range(w.now_ms - w.lease.saved_ms, 0, 70000);
    }
}

static void the_standby_keeps_its_changes_over_a_restart_and_an_outage_of_the_log(void **unused)
{
    (void)unused;
    start(1, 30, 6);
    a->no_log = b->no_log = true;
    pass(3 * 3600);
    kill_node(a);
    kill_node(b);
    b->dead = b->no_log = false;
    pass(100);
    assert_true(serves(b));
    assert_in_range(w.lost_rows, 0, LOSS_MS / TICK_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_schedule_breaks_an_invariant),
        cmocka_unit_test(no_schedule_loses_a_confirmed_row_without_the_owner),
        cmocka_unit_test(a_standby_takes_over_by_itself_with_every_confirmed_row),
        cmocka_unit_test(a_standby_that_stops_cleanly_stalls_nobody),
        cmocka_unit_test(an_older_copy_waits_for_the_newer_one_or_for_the_owner),
        cmocka_unit_test(merges_do_not_write_a_large_change_again_for_each_few_small_ones),
        cmocka_unit_test(a_node_that_returns_before_the_standby_serves_loses_nothing),
        cmocka_unit_test(a_standby_cuts_the_saves_to_less_than_a_tenth),
        cmocka_unit_test(the_standby_keeps_its_changes_over_a_restart_and_an_outage_of_the_log),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
