/* link: --wrap=malloc --wrap=calloc --wrap=realloc --wrap=mmap --wrap=mremap */
/* A tree through its whole life: candidates come and go, data comes and goes, batches settle.  After every
 * step each of its answers is that of a model which keeps nothing but the facts and computes all anew. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "log/fork_choice.h"
#include "tests/support/fail_nth.h"
#include "tests/support/random.h"
#include "tests/support/scale.h"

enum { MADE = 160, STEPS = 400, BLOCK_MS = 60000, NOBODY = -1 };
#define NOWHERE DSDN_HEIGHT_NONE

/* A place as one number, so that places compare as numbers do. */
#define PLACE(height, index) ((height) << 16 | (index))

struct batch {
    struct dsdn_candidate candidate;
    int parent;
    uint32_t node;
    bool there, off[DSDN_CARRIER_COUNT], own_limits;
    uint64_t lowest[DSDN_CARRIER_COUNT], ready_height;
    enum dsdn_validity validity;
    struct dsdn_fork_limits limits;
    /* What follows from the facts. */
    bool on_path;
    int chosen;
    uint64_t eff, close;
    enum dsdn_finality finality;
};

static struct batch made[MADE];
static int made_cnt, root;
static uint64_t state, ready, now, places;
static struct dsdn_fork_choice *tree;

static uint64_t rnd(uint64_t below)
{
    return (test_xorshift(&state) >> 11) % below;
}

/* ---- the model ---- */

static uint64_t incl(const struct batch *b, const struct batch *parent)
{
    uint64_t best = NOWHERE;
    for (int c = 0; c < DSDN_CARRIER_COUNT; c++)
        if (b->lowest[c] < best &&
            (c != DSDN_CARRIER_BARE ||
             b->lowest[c] >> 16 <= b->candidate.origin_height + parent->limits.origin_lag_max))
            best = b->lowest[c];
    return best;
}

static uint64_t eff(const struct batch *b, const struct batch *parent)
{
    uint64_t place = incl(b, parent);
    return place == NOWHERE ? NOWHERE : place >> 16 > parent->eff ? place >> 16 : parent->eff;
}

static bool has(const struct batch *b, enum dsdn_carrier carrier)
{
    return b->off[carrier] || b->lowest[carrier] != NOWHERE;
}

static bool certified(const struct batch *b)
{
    return has(b, DSDN_CARRIER_QUORUM) || has(b, DSDN_CARRIER_EMERGENCY);
}

static bool is_child(const struct batch *b, int parent)
{
    return b->there && b != &made[root] && b->parent == parent && made[parent].there &&
           b->candidate.sequence == made[parent].candidate.sequence + 1;
}

static bool takes_part(const struct batch *b, int parent)
{
    return is_child(b, parent) && b->validity != DSDN_INVALID &&
           (b->validity != DSDN_UNJUDGED || b->ready_height <= ready || certified(b));
}

/* The lower the better; NOWHERE: never. */
static uint64_t standing(const struct batch *b, const struct batch *parent)
{
    const uint64_t cert = b->lowest[DSDN_CARRIER_QUORUM], rule = (uint64_t)1 << 40;
    if (cert != NOWHERE && cert >> 16 <= parent->close) return rule + cert;
    if (incl(b, parent) != NOWHERE) return 2 * rule + incl(b, parent);
    return has(b, DSDN_CARRIER_QUORUM) ? 3 * rule : has(b, DSDN_CARRIER_EMERGENCY) ? 4 * rule : NOWHERE;
}

static void choose(int parent)
{
    struct batch *p = &made[parent];
    uint64_t best = NOWHERE;
    for (int i = 0; i < made_cnt; i++)
        if (takes_part(&made[i], parent) && eff(&made[i], p) != NOWHERE &&
            eff(&made[i], p) + p->limits.fork_window < p->close)
            p->close = eff(&made[i], p) + p->limits.fork_window;
    for (int i = 0; i < made_cnt; i++) {
        if (!takes_part(&made[i], parent) || standing(&made[i], p) > best) continue;
        p->chosen = standing(&made[i], p) < best ? i : NOBODY;
        best = standing(&made[i], p);
    }
}

static void compute(void)
{
    for (int i = 0; i < made_cnt; i++) {
        made[i].on_path = i == root;
        made[i].chosen = NOBODY;
        made[i].close = NOWHERE;
        made[i].finality = i == root ? DSDN_FINALITY_SETTLED : DSDN_FINALITY_NONE;
        if (i != root) made[i].eff = NOWHERE;
    }
    for (int at = root; choose(at), made[at].chosen != NOBODY; at = made[at].chosen) {
        struct batch *p = &made[at], *b = &made[p->chosen];
        b->on_path = true;
        b->eff = eff(b, p);
        b->finality = incl(b, p) != NOWHERE         ? DSDN_FINALITY_PRIMARY
                      : has(b, DSDN_CARRIER_QUORUM) ? DSDN_FINALITY_QUORUM
                                                    : DSDN_FINALITY_EMERGENCY;
        if (p->finality < b->finality) b->finality = p->finality;
        if (!b->own_limits) b->limits = p->limits;
    }
}

/* ---- comparing ---- */

static uint32_t node_of(int who)
{
    return who == NOBODY || !made[who].there ? DSDN_FORK_NONE : made[who].node;
}

/* A set of nodes as a sum. */
static void note(void *sum, uint32_t node)
{
    *(uint64_t *)sum += (node + 1ull) * (node + 1ull) * 1000003 + 1;
}

static void compare_walks(const struct batch *b)
{
    uint64_t want[2] = {0}, got[2] = {0};
    for (int i = 0; i < made_cnt; i++) {
        if (!made[i].there || i == root) continue;
        if (made[i].candidate.sequence == b->candidate.sequence) note(&want[0], made[i].node);
        if (made[i].parent == b - made) note(&want[1], made[i].node);
    }
    uint32_t n = DSDN_FORK_NONE;
    while ((n = dsdn_fork_choice_each(tree, b->candidate.sequence, n)) != DSDN_FORK_NONE) note(&got[0], n);
    while ((n = dsdn_fork_choice_each_child(tree, b->candidate.hash, n)) != DSDN_FORK_NONE) note(&got[1], n);
    assert_memory_equal(got, want, sizeof want);
}

static void compare_one(const struct batch *b)
{
    assert_int_equal(dsdn_fork_choice_on_path(tree, b->node), b->on_path);
    assert_int_equal(dsdn_fork_choice_child(tree, b->node), node_of(b->chosen));
    assert_int_equal(dsdn_fork_choice_eff(tree, b->node), b->eff);
    assert_int_equal(dsdn_fork_choice_close(tree, b->node), b->close);
    assert_int_equal(dsdn_fork_choice_finality(tree, b->node), b->finality);
    assert_int_equal(dsdn_fork_choice_validity(tree, b->node), b->validity);
    assert_int_equal(dsdn_fork_choice_ready_height(tree, b->node), b->ready_height);
    assert_int_equal(dsdn_fork_choice_next(tree, b->node), b->candidate.sequence + 1);
    assert_int_equal(dsdn_fork_choice_quorum(tree, b->node), has(b, DSDN_CARRIER_QUORUM));
    assert_int_equal(dsdn_fork_choice_certified(tree, b->node), certified(b));
    assert_int_equal(dsdn_fork_choice_parent(tree, b->node),
                     is_child(b, b->parent) ? node_of(b->parent) : DSDN_FORK_NONE);
    struct dsdn_fork_limits limits = dsdn_fork_choice_limits_after(tree, b->node);
    if (b->on_path) assert_memory_equal(&limits, &b->limits, sizeof limits);
}

static void compare(void)
{
    const struct batch *r = &made[root];
    uint64_t want = 0, got = 0, cnt = 0;
    compute();
    for (int i = 0; i < made_cnt; i++) {
        assert_int_equal(dsdn_fork_choice_find(tree, made[i].candidate.hash), node_of(i));
        if (!made[i].there) continue;
        compare_one(&made[i]);
        note(&want, made[i].node);
        cnt++;
    }
    compare_walks(&made[rnd((uint64_t)made_cnt)]);
    dsdn_fork_choice_visit(tree, note, &got);
    assert_int_equal(got, want);
    assert_int_equal(dsdn_fork_choice_count(tree), cnt);
    assert_int_equal(dsdn_fork_choice_root(tree), r->node);

    struct dsdn_fork_root point,
        expected = {r->candidate.sequence + 1, {0}, r->eff, r->candidate.origin_height, r->limits};
    memcpy(expected.hash, r->candidate.hash, 32);
    dsdn_fork_choice_point(tree, &point);
    assert_memory_equal(&point, &expected, sizeof point);

    bool settles = r->chosen != NOBODY && made[r->chosen].validity == DSDN_VALID &&
                   made[r->chosen].finality == DSDN_FINALITY_PRIMARY;
    assert_int_equal(dsdn_fork_choice_settles(tree, r->close - 1), DSDN_FORK_NONE);
    assert_int_equal(dsdn_fork_choice_settles(tree, r->close), settles ? node_of(r->chosen) : DSDN_FORK_NONE);
}

/* ---- steps ---- */

/* Hashes share their first bytes, so that tables have chains, and some differ in their last byte alone. */
static struct batch *make(int parent, uint64_t sequence)
{
    struct batch *b = &made[made_cnt];
    *b = (struct batch){.parent = parent, .chosen = NOBODY, .lowest = {NOWHERE, NOWHERE, NOWHERE}};
    b->candidate = (struct dsdn_candidate){.sequence = sequence, .origin_height = now - rnd(4)};
    b->candidate.time_ms = (now + rnd(5)) * BLOCK_MS + rnd(2);
    b->candidate.hash[0] = (uint8_t)(rnd(8) * 37);
    b->candidate.hash[31] = (uint8_t)++made_cnt;
    if (made_cnt > 1) memcpy(b->candidate.prev, made[parent].candidate.hash, 32);
    return b;
}

static int recent(void)
{
    return made_cnt - 1 - (int)rnd(made_cnt < 8 ? (uint64_t)made_cnt : 8);
}

static void add(void)
{
    int parent = root;
    while (made[parent].chosen != NOBODY && rnd(8)) parent = made[parent].chosen;
    if (!rnd(4)) parent = recent();
    uint64_t sequence = made[parent].candidate.sequence + 1 + (rnd(16) ? 0 : 1 + 63 * rnd(2));
    if (made_cnt == MADE || sequence <= made[root].candidate.sequence) return;
    struct batch *b = make(parent, sequence);
    b->ready_height = b->candidate.origin_height;
    struct dsdn_error error = DSDN_ERROR_INIT;
    fail_only(1 + (unsigned)rnd(2)); /* where the tree grows: it stays as it was */
    int rc = dsdn_fork_choice_add(tree, &b->candidate, &b->node, &error);
    assert_int_equal(rc, fail_nth(0) ? 0 : DSDN_E_NO_MEMORY);
    assert_int_equal(error.code, rc);
    if (rc) {
        compare();
        assert_int_equal(dsdn_fork_choice_add(tree, &b->candidate, &b->node, NULL), 0);
    }
    b->there = true;
}

static void see(struct batch *b)
{
    enum dsdn_carrier carrier = rnd(2) ? DSDN_CARRIER_BARE : (enum dsdn_carrier)rnd(DSDN_CARRIER_COUNT);
    struct dsdn_inclusion at = {now - 2 + rnd(7), (uint32_t)(places++ * 389 % 1009)};
    uint64_t place = PLACE(at.height, at.index), time_ms = at.height * BLOCK_MS;
    bool off = !rnd(4), news = carrier != DSDN_CARRIER_BARE && !b->off[carrier];
    if (!off)
        news = at.height > b->candidate.origin_height && place < b->lowest[carrier] &&
               (carrier != DSDN_CARRIER_BARE || b->candidate.time_ms <= time_ms + 120000);
    assert_int_equal(dsdn_fork_choice_countable(tree, b->node, carrier, off ? NULL : &at, time_ms), news);
    dsdn_fork_choice_include(tree, b->node, carrier, off ? NULL : &at, time_ms);
    if (news && off) b->off[carrier] = true;
    if (news && !off) b->lowest[carrier] = place;
}

static bool settle(void)
{
    uint64_t want = 0, got = 0;
    int next = made[root].chosen;
    if (dsdn_fork_choice_settles(tree, now) == DSDN_FORK_NONE) return false;
    for (int i = 0; i < made_cnt; i++) {
        if (!made[i].there || i == next) continue;
        if (i != root && made[i].candidate.sequence != made[next].candidate.sequence) continue;
        note(&want, made[i].node);
        made[i].there = false;
    }
    root = next;
    dsdn_fork_choice_advance(tree, note, &got);
    assert_int_equal(got, want);
    return true;
}

static void about(struct batch *b)
{
    uint64_t what = rnd(20);
    if (what < 11) {
        see(b);
    } else if (what < 17) {
        b->validity = rnd(2) ? DSDN_VALID : (enum dsdn_validity)rnd(4);
        b->ready_height = ready - 1 + rnd(5);
        dsdn_fork_choice_judge(tree, b->node, b->validity, b->ready_height);
    } else if (what < 19) {
        b->limits = (struct dsdn_fork_limits){2 + 3 * rnd(3), 1 + 2 * rnd(2)};
        b->own_limits = true;
        dsdn_fork_choice_limits(tree, b->node, &b->limits);
    } else {
        dsdn_fork_choice_remove(tree, b->node);
        b->there = false;
    }
}

static bool step(void)
{
    uint64_t what = rnd(20), height = now - rnd(5);
    int who = what == 19 && made[root].chosen != NOBODY ? made[root].chosen : recent();
    if (what < 5) {
        add();
    } else if (what < 8) {
        now += rnd(2);
        dsdn_fork_choice_ready(tree, height);
        if (height > ready) ready = height;
    } else if (what < 9) {
        dsdn_fork_choice_unready(tree, height);
        if (height < ready) ready = height;
    } else if (what < 10) {
        return settle();
    } else if (who != root && made[who].there) {
        about(&made[who]);
    }
    return false;
}

static void test_every_step(void **unused)
{
    (void)unused;
    uint64_t settled = 0, grown = 0, lives = 0;
    for (uint64_t seed = 1; seed <= 60 * test_scale(); seed += test_stride(), lives++) {
        state = seed * 0x9e3779b97f4a7c15u | 1;
        now = 20;
        made_cnt = root = 0;
        struct batch *r = make(0, rnd(3) * 31 - 1); /* or the genesis */
        r->parent = MADE - 1;
        ready = r->candidate.origin_height;
        r->eff = ready + rnd(6);
        r->limits = (struct dsdn_fork_limits){5, 3};
        r->validity = DSDN_VALID;
        r->there = true;
        struct dsdn_fork_root point = {r->candidate.sequence + 1, {0}, r->eff, ready, r->limits};
        memcpy(point.hash, r->candidate.hash, 32);
        tree = dsdn_fork_choice_new(&point, true, MADE, NULL);
        r->node = dsdn_fork_choice_root(tree);
        size_t bytes = dsdn_fork_choice_bytes(tree);
        uint32_t most = 0;
        for (int i = 0; i < STEPS; i++) {
            compare();
            settled += step();
            if (dsdn_fork_choice_count(tree) > most) most = dsdn_fork_choice_count(tree);
        }
        assert_int_equal(dsdn_fork_choice_bytes(tree) > bytes, most > 64); /* nodes are used again */
        grown += most > 64;
        dsdn_fork_choice_free(tree);
    }
    assert_true(settled > lives && grown > lives / 4); /* the lives are not dull */
}

static void test_new(void **unused)
{
    (void)unused;
    const struct dsdn_fork_root point = {.next = 0};
    const uint32_t sizes[] = {1, 2, 1 << 24, (1 << 24) + 1};
    for (int i = 0; i < 4; i++) {
        tree = dsdn_fork_choice_new(&point, true, sizes[i], NULL);
        assert_int_equal(tree != NULL, i == 1 || i == 2);
        dsdn_fork_choice_free(tree);
    }
    for (unsigned n = 1; n <= 3; n++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        fail_only(n);
        assert_null(dsdn_fork_choice_new(&point, true, 2, &error));
        assert_false(fail_nth(0));
        assert_int_equal(error.code, DSDN_E_NO_MEMORY);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_step), cmocka_unit_test(test_new)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
