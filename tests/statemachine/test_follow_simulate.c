/* link: --allow-multiple-definition */
/* A deterministic simulator of followers.  Each seed makes a world: a publisher with direct and pool bundles,
 * invalid batches, rivals with histories of their own, certificates here and there, origins that freeze, step
 * and run ahead, a takeover, copies and garbage.  Followers read it in different ways: in order; with kills
 * at any point; certified batches first; with room for next to no direct bundles; as a publisher with little
 * room; on a disk that fails and loses power.  All that they say on the way is held against the world
 * (follow_watch.h).  All must end with the same head, the same root, the same settled batches and a log that
 * replays to that root.  DSDN_SEEDS=n plays n worlds; DSDN_SEED=k plays only that one. */
#include "tests/support/follow_no_quorum.h"
#include "tests/support/follow_watch.h"
#include "tests/support/io_fault.h"
#include "tests/support/random.h"

#include "statemachine/final.h"
#include "tests/support/stamp.h"

static uint64_t state;

static uint64_t rnd(uint64_t below)
{
    return (test_xorshift(&state) >> 11) % below;
}

static bool one_in(uint64_t n)
{
    return rnd(n) == 0;
}

/* ---- a world ---- */

struct world {
    struct net net;
    int off[64]; /* nodes that the quorum source has certified */
    int off_cnt;
    uint64_t last;
    bool taken_over;
    bool is_bare; /* it has no quorum, and so no certificates */
};

static int make(struct world *w, int parent, uint64_t now)
{
    struct net *n = &w->net;
    uint64_t low = parent == GENESIS ? START : n->nodes[parent].header.origin.height;
    struct net_batch b = {.parent = parent, .origin = now - 1 - rnd(2)};
    if (one_in(2)) b.pool = 1 + (int)rnd(USERS);
    if (one_in(10)) b.origin = low;          /* frozen */
    if (one_in(50)) b.origin = now + rnd(3); /* ahead of its own inclusion */
    if (b.origin < START) b.origin = START;
    if (b.origin < low && one_in(8))
        b.invalid = true; /* steps back */
    else if (b.origin < low)
        b.origin = low;
    if (w->taken_over) {
        const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(net_state(n, parent)));
        if (head->authority_epoch) b.by = &n->next, b.epoch = head->authority_epoch;
    }
    switch (b.invalid ? 99 : rnd(40)) {
    case 0: b.leave_out = 1 + (int)rnd(2); break; /* invalid if there are as many */
    case 1: b.lie_hash = b.invalid = true; break;
    case 2: b.stand_still = true; break;
    case 3:
        b.pool = 1 + (int)rnd(USERS);
        b.bad_bundle = b.invalid = true;
        break;
    default: break;
    }
    struct dsdn_engine *e = net_state(n, parent);
    struct dsdn_origin origin = header_at(b.origin);
    uint64_t time_ms = dsdn_head(dsdn_engine_state(e))->time_ms;
    if (b.leave_out || b.stand_still) {
        need(dsdn_direct_select(e, &n->queue, &origin, time_ms > origin.time_ms ? time_ms : origin.time_ms,
                                &n->selection, &error));
        struct dsdn_cursor head = {dsdn_head(dsdn_engine_state(e))->cursor_height,
                                   dsdn_head(dsdn_engine_state(e))->cursor_index};
        if (b.leave_out)
            b.invalid = (uint32_t)b.leave_out <= n->selection.cnt;
        else
            b.invalid = n->selection.cnt || n->selection.cursor.height != head.height ||
                        n->selection.cursor.blob_index != head.blob_index;
    }
    /* What an origin ahead selects is known when its height is: such a batch may be found invalid later. */
    return net_make(n, &b);
}

static void post(struct world *w, int node)
{
    bool certified = one_in(6) && !w->is_bare;
    net_post(&w->net, node, certified);
    if (one_in(6) && !w->is_bare && w->off_cnt < 64) w->off[w->off_cnt++] = node;
}

static void make_world(struct world *w)
{
    struct net *n = &w->net;
    int tip = GENESIS, late[64], late_cnt = 0;
    uint64_t length = 30 + rnd(40), takeover = one_in(3) ? 115 + rnd(20) : 0;
    w->off_cnt = 0;
    w->taken_over = false;
    struct fol live; /* the publisher goes on from where its own follower stands */
    net_amend = w->is_bare ? net_has_no_quorum : NULL;
    net_open(n, true, NULL);
    fol_open(&live, n);
    for (uint64_t h = START + 1; h <= START + length && n->node_cnt < NODES_MAX - 20; h++) {
        fol_read(&live, n->now);
        tip = live.next ? live.chain[live.next - 1] : GENESIS;
        net_block(n, h);
        for (uint64_t i = rnd(5); i--;) {
            int user = (int)rnd(USERS);
            uint64_t nonce = 1000 + rnd(40);
            if (one_in(20)) nonce += 100000;
            if (one_in(8))
                net_blob(n, NULL, 0);
            else if (one_in(8))
                net_blob(n, "DSDB and then nonsense", rnd(23));
            else if (one_in(5) && n->blob_cnt)
                net_again(n, (int)rnd((uint64_t)n->blob_cnt));
            else
                net_direct(n, user, nonce, 1 + (uint32_t)rnd(3));
        }
        while (late_cnt && one_in(3)) net_post(n, late[--late_cnt], one_in(2) && !w->is_bare);
        if (h == takeover && !w->is_bare) {
            int node = net_make(
                n, &(struct net_batch){.parent = tip, .origin = h - 1, .takeover = n->next.public_key});
            net_post(n, node, true);
            w->taken_over = true;
            if (one_in(2))
                tip = node; /* else the old authority does not know yet: a race */
            else
                continue;
        }
        for (uint64_t i = one_in(3) ? 0 : 1 + rnd(2); i--;) {
            int parent = tip;
            if (one_in(9)) /* a rival of something recent */
                for (uint64_t up = 1 + rnd(5); up-- && parent != GENESIS;) parent = n->nodes[parent].parent;
            int node = make(w, parent, h);
            if (one_in(16) && late_cnt < 64)
                late[late_cnt++] = node;
            else
                post(w, node);
            if (!n->nodes[node].invalid && n->nodes[node].header.origin.height < h &&
                (parent == tip || one_in(3)))
                tip = node;
        }
    }
    while (late_cnt) net_post(n, late[--late_cnt], one_in(2) && !w->is_bare);
    w->last = n->now + WINDOW + 4;
    fol_close(&live);
}

/* ---- ways to read it ---- */

enum way { IN_ORDER, KILLED, REPEATING, CERTIFIED_FIRST, CRAMPED, PUBLISHER, BAD_DISK, WAYS };

static uint64_t playing; /* seed */
static uint64_t reads;   /* heights that were fed */

static void off_primary(struct world *w, struct fol *f)
{
    for (int i = 0; i < w->off_cnt; i++) {
        fol_certified(f, w->off[i]);
        watch_status(f);
    }
}

static void feed(struct fol *f, uint64_t height)
{
    need(fol_feed(f, height));
    watch_status(f);
    reads++;
}

/* It selects what who has everything selects, with the bundles, once it has read what it asks for. */
static void select_next(struct world *w, struct fol *f)
{
    struct dsdn_direct_selection selection = {0}, *want = &w->net.selection;
    struct dsdn_follow_status s;
    dsdn_follow_status(f->f, &s);
    const struct dsdn_origin origin = s.newest;
    int rc, turns = 0;
    if (origin.height < watch_behind(f, f->next).origin.height) return;
    while ((rc = dsdn_follow_select(f->f, &origin, origin.time_ms, &selection, &error)) == DSDN_E_AGAIN &&
           turns++ < 40) {
        assert_true(dsdn_follow_want(f->f) <= origin.height);
        feed(f, dsdn_follow_want(f->f));
    }
    if (rc != DSDN_E_AGAIN) { /* else the bundles of this batch are more than its room */
        need(rc);
        need(dsdn_direct_select(dsdn_follow_engine(f->f), &w->net.queue, &origin, origin.time_ms, want,
                                &error));
        assert_int_equal(selection.cnt, want->cnt);
        assert_true(selection.cursor.height == want->cursor.height &&
                    selection.cursor.blob_index == want->cursor.blob_index);
        for (uint32_t i = 0; i < want->cnt; i++)
            assert_memory_equal(selection.blobs[i]->bundle, want->blobs[i]->bundle,
                                want->blobs[i]->len - DSDN_DIRECT_PREFIX);
    }
    dsdn_direct_selection_free(&selection);
}

/* A call to the disk fails every now and then, and the follower is asked again.  When it cannot go on, and at
 * times without need, power is lost: what was settled at the last sync still is. */
static void read_on_bad_disk(struct world *w, struct fol *f)
{
    uint64_t want = START, recorded = 0;
    while (want <= w->last) {
        struct fault *fault = fault_new();
        int rc = 0, failures = 0;
        f->options.io = &fault->io;
        fol_restart(f);
        assert_true(f->settled >= recorded);
        fault->kind = FAULT_ERRNO;
        fault->error = ENOSPC;
        for (uint64_t turns = 10 + rnd(40);
             turns-- && failures < 2 && (want = dsdn_follow_want(f->f)) <= w->last;) {
            if (fault->fail_at <= fault->calls) fault->fail_at = fault->calls + 1 + rnd(60);
            error.code = 0;
            rc = fol_feed(f, want);
            if (!rc && one_in(3) && !(rc = dsdn_follow_sync(f->f, &error))) recorded = f->settled;
            if (rc) assert_int_equal(error.code, rc);
            failures = rc ? failures + 1 : 0;
        }
        if (want == DSDN_HEIGHT_NONE) want = START;
        fol_stop(f);
        fault_restart(fault);
        fault_power_loss(fault, (enum fault_loss)rnd(FAULT_LOSSES), &state);
        fault_free(fault);
        f->options.io = NULL;
        fol_start(f);
    }
}

static void read_one(struct world *w, struct fol *f, enum way how)
{
    uint64_t want, turns = 0;
    if (how == CERTIFIED_FIRST) off_primary(w, f);
    if (how == BAD_DISK) read_on_bad_disk(w, f);
    while ((want = dsdn_follow_want(f->f)) <= w->last) {
        feed(f, want);
        if (turns++ > 50000) fail_msg("follower %d never ends reading", how);
        if (how == IN_ORDER) watch_files(f);
        if (how == KILLED && one_in(15)) {
            if (one_in(2)) need(dsdn_follow_sync(f->f, &error));
            fol_restart(f);
            watch_status(f);
        }
        uint64_t back = want > START + 9 ? want - rnd(9) : want; /* known heights again */
        if (how == REPEATING && one_in(6) && back <= dsdn_follow_want(f->f)) feed(f, back);
        if ((how == CERTIFIED_FIRST || (how == CRAMPED && w->last % 2)) && one_in(6)) off_primary(w, f);
        if (how == CERTIFIED_FIRST && one_in(25)) {
            fol_restart(f);
            off_primary(w, f);
        }
        if (how == PUBLISHER && one_in(3)) select_next(w, f);
    }
    off_primary(w, f);
    while ((want = dsdn_follow_want(f->f)) <= w->last) feed(f, want);
}

/* The log by itself leads to the same root. */
static void replay_log(struct fol *f, const uint8_t root[32])
{
    struct dsdn_engine *e = NULL;
    struct dsdn_roots roots;
    struct dsdn_prepared p = {0};
    struct dsdn_buffer buffer = {0};
    struct dsdn_store_info info;
    struct dsdn_store *store = dsdn_follow_store(f->f);
    dsdn_store_info(store, &info);
    need(dsdn_engine_new(&dsdn_catalogue, NULL, &e, &error));
    need(dsdn_engine_genesis(e, f->net->genesis.bytes, f->net->genesis.len, &error));
    for (uint64_t q = 0; q < f->next; q++) {
        struct dsdn_record record;
        need(dsdn_store_read(store, q, &buffer, &record, &error));
        need(dsdn_prepare(&p, &dsdn_catalogue, 0, record.batch, record.len, &error));
        need(dsdn_engine_judge(e, &p, &dsdn_certificate_verified, &error));
        need(dsdn_engine_apply(e, &p, &error));
    }
    need(dsdn_engine_root(e, 1, &roots, &error));
    assert_memory_equal(roots.state, root, 32);
    dsdn_prepared_free(&p);
    dsdn_buffer_free(&buffer);
    dsdn_engine_free(e);
}

static void play(uint64_t seed, uint64_t *totals)
{
    static struct world w;
    uint8_t first_root[32];
    uint64_t first_next = 0, first_settled = 0;
    state = seed * 0x9e3779b97f4a7c15u | 1;
    playing = seed;
    make_world(&w);
    for (enum way how = IN_ORDER; how < WAYS; how++) {
        struct fol f;
        uint8_t root[32];
        fol_open(&f, &w.net);
        if (how != BAD_DISK) f.watch = watch_event;
        if (how == CRAMPED || how == PUBLISHER) { /* the queue forgets all the time */
            f.options.keep_direct = how == PUBLISHER;
            f.options.direct_bytes =
                (1 + seed % 8) * sizeof(struct dsdn_direct) * (how == PUBLISHER ? 16 : 1);
            fol_restart(&f);
        }
        reads = 0;
        read_one(&w, &f, how);
        need(dsdn_follow_sync(f.f, &error));
        fol_root(&f, root);
        replay_log(&f, root);
        if (how == IN_ORDER) {
            memcpy(first_root, root, 32);
            first_next = f.next;
            first_settled = f.settled;
        } else if (f.next != first_next || f.settled != first_settled || memcmp(root, first_root, 32) != 0) {
            fail_msg("seed %llu: follower %d ends at %llu, settled %llu; the first at %llu, settled %llu",
                     (unsigned long long)seed, how, (unsigned long long)f.next, (unsigned long long)f.settled,
                     (unsigned long long)first_next, (unsigned long long)first_settled);
        }
        const uint64_t counts[] = {
            f.next,  f.settled, f.seen[DSDN_FOLLOW_ROLLED_BACK], f.seen[DSDN_FOLLOW_EVIDENCE], f.provisional,
            f.known, f.full,    f.seen[DSDN_FOLLOW_WAITING],     f.seen[DSDN_FOLLOW_RESCAN]};
        for (int i = 0; i < 9 && how != BAD_DISK; i++)
            totals[i] += counts[i]; /* its luck hangs on every call to the disk */
        totals[9 + how] += reads;
        fol_close(&f);
    }
    net_close(&w.net);
}

enum { USUAL_WORLDS = 16 };

/* To read or tell more than is needed leads to the same end, so no comparison above sees it.  These are the
 * counts of the first worlds; a change that moves one says why. */
static void as_usual(const uint64_t *totals)
{
    char text[256];
    int len = 0;
    for (int i = 2; i < 9 + BAD_DISK; i++)
        len += snprintf(text + len, sizeof text - (size_t)len, "%s%llu",
                        i == 9  ? "; heights "
                        : i > 2 ? " "
                                : "",
                        (unsigned long long)totals[i]);
    assert_string_equal(text, "314 2411 309 1204 106 180 24; heights 972 2359 1119 3283 1431 1756");
}

static void test_followers_agree(void **unused)
{
    (void)unused;
    const char *only = getenv("DSDN_SEED"), *text = getenv("DSDN_SEEDS");
    uint64_t first = only ? strtoull(only, NULL, 10) : 1, seeds = only   ? 1
                                                                  : text ? strtoull(text, NULL, 10)
                                                                         : USUAL_WORLDS;
    uint64_t totals[9 + WAYS] = {0};
    for (uint64_t seed = first; seed < first + seeds; seed += test_stride()) {
        play(seed, totals);
        if (!only && test_stride() == 1 && seed == USUAL_WORLDS) as_usual(totals);
    }
    print_message(
        "%llu worlds, 7 followers each: %llu batches, %llu settled, %llu rollbacks, %llu pieces of evidence, "
        "%llu provisional, %llu met again after a kill, %llu times a full queue\n",
        (unsigned long long)seeds, (unsigned long long)totals[0], (unsigned long long)totals[1],
        (unsigned long long)totals[2], (unsigned long long)totals[3], (unsigned long long)totals[4],
        (unsigned long long)totals[5], (unsigned long long)totals[6]);
    if (only || seeds < 10 * test_stride()) return;
    for (int i = 0; i < 7; i++) assert_true(totals[i] > seeds); /* the worlds are not dull */
}

/* ---- without a quorum ---- */

static bool has_evidence[NODES_MAX]; /* by sequence */

static void watch_and_note(struct fol *f, const struct dsdn_follow_event *e)
{
    watch_event(f, e);
    if (e->kind == DSDN_FOLLOW_EVIDENCE && e->evidence == DSDN_EVIDENCE_EQUIVOCATION) has_evidence[e->sequence] = true;
}

/* Whatever it calls final is in the log that `first` has at the end.  Returns how often it restarted after the settled point. */
static uint64_t read_with_restart_points(struct world *w, struct fol *f, const struct fol *first)
{
    uint64_t late_starts = 0;
    for (uint64_t want; (want = dsdn_follow_want(f->f)) <= w->last;) {
        need(fol_feed(f, want));
        const uint64_t final = dsdn_follow_final(f->f);
        assert_true(final >= f->settled && final <= f->next && final <= first->next);
        assert_memory_equal(f->chain, first->chain, final * sizeof *f->chain);
        if (one_in(3)) need(dsdn_follow_save_restart_point(f->f, final - rnd(2), &error));
        if (!one_in(8)) continue;
        fol_restart(f);
        late_starts += f->next > f->settled;
    }
    return late_starts;
}

static void test_final_batches_stay(void **unused)
{
    static struct world w = {.is_bare = true};
    const char *text = getenv("DSDN_SEEDS");
    const uint64_t seeds = text ? strtoull(text, NULL, 10) : USUAL_WORLDS;
    uint64_t late_starts = 0;
    (void)unused;
    for (playing = 1; playing <= seeds; playing += test_stride()) {
        struct fol first, f;
        bool evidence_of_first[NODES_MAX];
        state = playing * 0x9e3779b97f4a7c15u | 1;
        make_world(&w);
        memset(has_evidence, 0, sizeof has_evidence);
        fol_open(&first, &w.net);
        first.watch = watch_and_note;
        fol_read(&first, w.last);
        memcpy(evidence_of_first, has_evidence, sizeof has_evidence);
        for (int is_cramped = 0; is_cramped < 2; is_cramped++) {
            memset(has_evidence, 0, sizeof has_evidence);
            fol_open(&f, &w.net);
            f.watch = watch_and_note;
            f.options.direct_bytes = is_cramped ? (1 + playing % 8) * sizeof(struct dsdn_direct) : 0;
            fol_restart(&f);
            late_starts += read_with_restart_points(&w, &f, &first);
            assert_true(f.next == first.next && f.settled == first.settled);
            if (f.next) fol_is_at(&f, first.chain[f.next - 1]);
            if (!is_cramped) assert_memory_equal(has_evidence, evidence_of_first, sizeof has_evidence);
            fol_close(&f);
        }
        fol_close(&first);
        net_close(&w.net);
    }
    assert_true(late_starts > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_final_batches_stay), cmocka_unit_test(test_followers_agree)};
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    if (failed) print_error("the last world was that of DSDN_SEED=%llu\n", (unsigned long long)playing);
    return failed;
}
