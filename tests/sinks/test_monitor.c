/* How the primary does, and which way batches go, under a clock that the test sets: activation in time, no flapping, the
 * emergency store only where the quorum is away. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "sinks/fallback/outage.h"

#include <string.h>

#define S 1000u

/* A world that the monitor looks at: blocks every 6 s while the primary is up. */
struct world {
    struct dsdn_monitor m;
    struct dsdn_monitor_facts f;
    uint32_t changes;
};

static void begin(struct world *w, bool quorum, bool emergency)
{
    struct dsdn_monitor_options o = {.quorum = quorum, .emergency = emergency};
    *w = (struct world){.f = {.now_ms = 1000 * S, .worked_ms = 1000 * S, .quorum_works = quorum}};
    dsdn_monitor_init(&w->m, &o, w->f.now_ms);
}

/* So many seconds pass, second by second; returns how many until the status is this one, or UINT32_MAX. */
static uint32_t pass(struct world *w, uint32_t seconds, bool up, int until)
{
    uint32_t reached = UINT32_MAX;
    for (uint32_t i = 1; i <= seconds; i++) {
        w->f.now_ms += S;
        if (up && w->f.now_ms / S % 6 == 0) w->f.worked_ms = w->f.now_ms;
        w->changes += dsdn_monitor_look(&w->m, &w->f);
        if (reached == UINT32_MAX && (int)w->m.status == until) reached = i;
    }
    return reached;
}

static void outage(void **state)
{
    struct world w;
    (void)state;
    begin(&w, true, true);
    pass(&w, 600, true, -1);
    assert_int_equal(w.m.status, DSDN_PRIMARY_HEALTHY);
    assert_int_equal(w.changes, 0);
    /* away */
    assert_in_range(pass(&w, 200, false, DSDN_PRIMARY_WARNING), 25, 36);
    assert_false(dsdn_monitor_away(&w.m));
    assert_in_range(pass(&w, 100, false, DSDN_PRIMARY_DEGRADED), 75, 90); /* 10 s remain for the first batch */
    assert_true(dsdn_monitor_away(&w.m));
    assert_in_range(pass(&w, 1600, false, DSDN_PRIMARY_EMERGENCY), 1490, 1510);
    assert_true(dsdn_monitor_away(&w.m)); /* it works */
    w.f.quorum_works = false;
    pass(&w, 10, false, -1);
    assert_true(dsdn_monitor_away(&w.m));
    /* back, with batches that it lacks */
    w.f.quorum_works = true;
    w.f.pending = 5;
    assert_in_range(pass(&w, 60, true, DSDN_PRIMARY_RECOVERING), 12, 30);
    assert_true(dsdn_monitor_away(&w.m));
    w.f.pending = 0;
    pass(&w, 10, true, -1);
    assert_int_equal(w.m.status, DSDN_PRIMARY_HEALTHY);
    assert_int_equal(w.changes, 5);
}

/* A primary that answers for a moment now and then does not make batches change their way. */
static void flapping(void **state)
{
    struct world w;
    (void)state;
    begin(&w, true, false);
    pass(&w, 400, false, -1);
    assert_int_equal(w.m.status, DSDN_PRIMARY_DEGRADED);
    w.changes = 0;
    for (int i = 0; i < 50; i++) {
        pass(&w, 6, true, -1);
        pass(&w, 40, false, -1);
    }
    assert_int_equal(w.changes, 0);
    w.f.pending = 1;
    pass(&w, 60, true, -1);
    assert_int_equal(w.m.status, DSDN_PRIMARY_RECOVERING);
    pass(&w, 40, false, -1);
    assert_int_equal(w.m.status, DSDN_PRIMARY_DEGRADED); /* again, without waiting for minutes */
}

static void layers(void **state)
{
    struct world w;
    (void)state;
    begin(&w, false, false); /* there is nothing to change to */
    pass(&w, 4000, false, -1);
    assert_int_equal(w.m.status, DSDN_PRIMARY_WARNING);
    assert_false(dsdn_monitor_away(&w.m));
    begin(&w, false, true);
    pass(&w, 400, false, -1);
    assert_true(dsdn_monitor_away(&w.m));
    begin(&w, true, true); /* the quorum fails first */
    w.f.quorum_works = false;
    assert_in_range(pass(&w, 400, false, DSDN_PRIMARY_EMERGENCY), 285, 296);
    assert_true(dsdn_monitor_away(&w.m));
    begin(&w, true, false); /* the quorum fails, and there is nothing beside it: batches wait for it */
    w.f.quorum_works = false;
    pass(&w, 400, false, -1);
    assert_true(dsdn_monitor_away(&w.m));
    begin(&w, true, true); /* it answers, but takes nothing */
    w.f.refused = true;
    pass(&w, 30, true, -1);
    assert_int_equal(w.m.status, DSDN_PRIMARY_WARNING);
    /* by hand */
    dsdn_monitor_force(&w.m, DSDN_PRIMARY_DEGRADED, w.f.now_ms);
    pass(&w, 100, true, -1);
    assert_true(dsdn_monitor_away(&w.m));
    dsdn_monitor_force(&w.m, -1, w.f.now_ms);
    w.f.refused = false;
    pass(&w, 100, true, -1);
    assert_int_equal(w.m.status, DSDN_PRIMARY_HEALTHY);
    assert_string_equal(dsdn_primary_status_name(w.m.status), "Healthy");
    assert_string_equal(dsdn_batch_route_name(DSDN_ROUTE_EMERGENCY), "emergency");
}

/* A primary that makes blocks and takes nothing is away, too, and back when it takes something. */
static void taking_nothing(void **state)
{
    struct world w;
    (void)state;
    begin(&w, true, false);
    w.f.refused = true;
    w.f.pending = 3;
    assert_in_range(pass(&w, 400, true, DSDN_PRIMARY_DEGRADED), 285, 300);
    assert_true(dsdn_monitor_away(&w.m));
    w.f.refused = false;
    assert_in_range(pass(&w, 100, true, DSDN_PRIMARY_RECOVERING), 10, 30);
    w.f.refused = true;
    assert_in_range(pass(&w, 100, true, DSDN_PRIMARY_DEGRADED), 25, 40);
}

/* One look at a primary in this status that has been silent for so long. */
static struct dsdn_monitor look_once(const struct dsdn_monitor_options *o, enum dsdn_primary_status status, uint64_t silent_ms)
{
    struct dsdn_monitor m;
    struct dsdn_monitor_facts f = {.now_ms = 10000 * S, .worked_ms = 10000 * S - silent_ms, .pending = 1};
    dsdn_monitor_init(&m, o, 5000 * S);
    dsdn_monitor_force(&m, (int)status, 5000 * S);
    dsdn_monitor_force(&m, -1, 5000 * S);
    bool changed = dsdn_monitor_look(&m, &f);
    assert_int_equal(changed, m.status != status);
    assert_int_equal(m.since_ms, changed ? f.now_ms : 5000 * S);
    return m;
}

/* Each time that can be set, to the millisecond: as it is by itself, and as an operator may want it. */
static void times(void **state)
{
    static const struct dsdn_monitor_options by_itself = {.emergency = true}, set = {.warning_ms = 3000,
                                                                                     .fallback_ms = 20000,
                                                                                     .emergency_ms = 70000,
                                                                                     .look_ms = 1000,
                                                                                     .steady = 2,
                                                                                     .emergency = true};
    static const struct {
        enum dsdn_primary_status status, then;
        uint64_t by_itself_ms, set_ms;
    } rows[] = {
        {DSDN_PRIMARY_HEALTHY, DSDN_PRIMARY_WARNING, 30000, 3000},
        {DSDN_PRIMARY_WARNING, DSDN_PRIMARY_DEGRADED, 285000, 19000},
        {DSDN_PRIMARY_DEGRADED, DSDN_PRIMARY_EMERGENCY, 1800000, 70000},
        {DSDN_PRIMARY_RECOVERING, DSDN_PRIMARY_DEGRADED, 30000, 3000},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_int_equal(look_once(&by_itself, rows[i].status, rows[i].by_itself_ms - 1).status, rows[i].status);
        assert_int_equal(look_once(&by_itself, rows[i].status, rows[i].by_itself_ms).status, rows[i].then);
        assert_int_equal(look_once(&set, rows[i].status, rows[i].set_ms - 1).status, rows[i].status);
        assert_int_equal(look_once(&set, rows[i].status, rows[i].set_ms).status, rows[i].then);
    }
    /* A block that came behind the reading of the clock is no silence of centuries. */
    assert_int_equal(look_once(&set, DSDN_PRIMARY_HEALTHY, UINT64_MAX).status, DSDN_PRIMARY_HEALTHY);
}

/* Whoever looks seldom, or wants the fallback soon, does not have it while the primary works. */
static void hasty(void **state)
{
    static const struct dsdn_monitor_options seldom = {.look_ms = 600000, .quorum = true},
                                             soon = {.fallback_ms = 5000, .quorum = true};
    (void)state;
    assert_int_equal(look_once(&seldom, DSDN_PRIMARY_HEALTHY, 29999).status, DSDN_PRIMARY_HEALTHY);
    assert_int_equal(look_once(&seldom, DSDN_PRIMARY_HEALTHY, 30000).status, DSDN_PRIMARY_DEGRADED);
    assert_int_equal(look_once(&soon, DSDN_PRIMARY_HEALTHY, 4999).status, DSDN_PRIMARY_HEALTHY);
    assert_int_equal(look_once(&soon, DSDN_PRIMARY_HEALTHY, 5000).status, DSDN_PRIMARY_DEGRADED);
}

/* Good looks from before an outage do not end it, also where it begins sooner than a warning. */
static void sooner_than_a_warning(void **state)
{
    struct world w;
    (void)state;
    begin(&w, true, false);
    w.m.options.fallback_ms = 15 * S;
    pass(&w, 60, true, -1);
    assert_int_equal(pass(&w, 60, false, DSDN_PRIMARY_RECOVERING), UINT32_MAX);
    assert_true(w.m.status == DSDN_PRIMARY_DEGRADED && w.changes == 1);
}

/* An outage ends with so many good looks in a row.  One without a new block, as where they are rare, is neither good nor bad;
 * a batch that was refused, or a silence as long as a warning takes, begins the count anew. */
static void good_looks(void **state)
{
    static const struct {
        const char *looks; /* g: a new block, -: none, r: a new block, and batches were refused, s: silent for 30 s */
        uint32_t steady;   /* 0: by itself */
        bool over;
    } rows[] = {{"gg", 0, false},    {"ggg", 0, true},     {"g", 1, true},      {"ggggg", 6, false}, {"g-g-g", 0, true},
                {"ggrg", 0, false},  {"ggrggg", 0, true},  {"ggsg", 0, false},  {"gg-----", 0, false}};
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct dsdn_monitor_options o = {.quorum = true, .steady = rows[i].steady};
        struct dsdn_monitor m;
        struct dsdn_monitor_facts f = {.now_ms = 1000 * S, .worked_ms = 900 * S, .quorum_works = true, .pending = 1};
        dsdn_monitor_init(&m, &o, f.now_ms);
        dsdn_monitor_force(&m, DSDN_PRIMARY_DEGRADED, f.now_ms);
        for (int silent = 0; silent < 2; silent++, f.now_ms += 5 * S) dsdn_monitor_look(&m, &f);
        dsdn_monitor_force(&m, -1, f.now_ms);
        for (const char *look = rows[i].looks; *look; look++) {
            f.now_ms = *look == 's' ? f.worked_ms + 30 * S : f.now_ms + 5 * S;
            if (*look == 'g' || *look == 'r') f.worked_ms = f.now_ms;
            f.refused = *look == 'r';
            dsdn_monitor_look(&m, &f);
        }
        if ((m.status == DSDN_PRIMARY_RECOVERING) != rows[i].over) fail_msg("%s: %s", rows[i].looks, dsdn_primary_status_name(m.status));
    }
}

/* What somebody asks for holds at once, and until he takes it back; batches go where there is somebody to take them. */
static void by_hand(void **state)
{
    struct world w;
    (void)state;
    begin(&w, false, false);
    dsdn_monitor_force(&w.m, DSDN_PRIMARY_DEGRADED, w.f.now_ms);
    pass(&w, 100, true, -1);
    assert_int_equal(w.m.status, DSDN_PRIMARY_DEGRADED);
    assert_false(dsdn_monitor_away(&w.m));
    dsdn_monitor_force(&w.m, DSDN_PRIMARY_HEALTHY, w.f.now_ms);
    assert_int_equal(w.m.status, DSDN_PRIMARY_HEALTHY);
    pass(&w, 100, false, -1);
    assert_int_equal(w.m.status, DSDN_PRIMARY_HEALTHY);
}

/* What was forced for a drill is no outage once the drill has ended, not even until the next look is due. */
static void taken_back(void **state)
{
    struct world w;
    (void)state;
    begin(&w, false, true);
    pass(&w, 60, true, -1);
    dsdn_monitor_force(&w.m, DSDN_PRIMARY_DEGRADED, w.f.now_ms);
    pass(&w, 31, true, -1);
    assert_int_equal(w.m.looked_ms, w.f.now_ms);
    dsdn_monitor_force(&w.m, -1, w.f.now_ms);
    assert_true(dsdn_monitor_look(&w.m, &w.f));
    assert_int_equal(w.m.status, DSDN_PRIMARY_RECOVERING);
    assert_false(dsdn_monitor_look(&w.m, &w.f));
}

/* ---- what follows for batches (outage.h) ---- */

/* The rules in an outage of ten minutes, with so many batches that the primary lacks. */
static void away(struct dsdn_outage *o, struct dsdn_outage_facts *f, uint64_t pending)
{
    struct dsdn_outage_options options = {
        .monitor = {.quorum = true}, .batches = 20, .retries = 1, .pause_ms = 1000};
    *f = (struct dsdn_outage_facts){
        .now_ms = 1000 * S, .worked_ms = 1000 * S, .quorum_works = true, .next = 50 + pending, .included = 50};
    dsdn_outage_init(o, &options, f->now_ms);
    for (int i = 0; i < 600; i++) {
        f->now_ms += S;
        dsdn_outage_look(o, f);
    }
    assert_int_equal(o->monitor.status, DSDN_PRIMARY_DEGRADED);
    assert_true(dsdn_outage_away(o) && dsdn_outage_offers(o, f) && !dsdn_outage_brings(o, f));
}

static void back(struct dsdn_outage *o, struct dsdn_outage_facts *f)
{
    for (int i = 0; i < 60 && o->monitor.status != DSDN_PRIMARY_RECOVERING; i++) {
        f->now_ms += S;
        f->worked_ms = f->now_ms;
        dsdn_outage_look(o, f);
    }
    assert_int_equal(o->monitor.status, DSDN_PRIMARY_RECOVERING);
    assert_true(dsdn_outage_away(o) && !dsdn_outage_publishes(o, f));
}

/* The primary gets what it lacks, one submission at a time; new batches come more slowly, and wait for the last ones. */
static void bringing(void **state)
{
    struct dsdn_outage o;
    struct dsdn_outage_facts f;
    (void)state;
    away(&o, &f, 60);
    back(&o, &f);
    assert_true(dsdn_outage_offers(&o, &f));
    f.next += 6; /* faster than it got any */
    dsdn_outage_look(&o, &f);
    assert_false(dsdn_outage_offers(&o, &f));
    assert_int_equal(dsdn_outage_brings(&o, &f), 20);
    dsdn_outage_posting(&o, 20);
    assert_int_equal(dsdn_outage_brings(&o, &f), 0);
    dsdn_outage_posted(&o, 7, f.now_ms);
    assert_int_equal(dsdn_outage_brings(&o, &f), 0); /* not read up to there */
    f.read = f.head = 7;
    f.included += 20;
    f.head = 10;
    assert_int_equal(dsdn_outage_brings(&o, &f), 0); /* the heights that are not read yet may have them */
    f.head = 9;
    assert_int_equal(dsdn_outage_brings(&o, &f), 20);
    assert_true(dsdn_outage_offers(&o, &f));
    f.included = f.next - 9;
    assert_int_equal(dsdn_outage_brings(&o, &f), 9);
    assert_false(dsdn_outage_offers(&o, &f)); /* few are left */
    f.now_ms += 30 * S;                       /* it is silent again: nobody waits for it */
    f.worked_ms = f.now_ms;
    assert_true(dsdn_outage_offers(&o, &f));
    f.next++; /* one at a time */
    dsdn_outage_look(&o, &f);
    assert_false(dsdn_outage_offers(&o, &f));
    f.included = f.next;
    for (int i = 0; i < 6; i++, f.now_ms += S) dsdn_outage_look(&o, &f);
    assert_int_equal(o.monitor.status, DSDN_PRIMARY_HEALTHY);
    assert_true(dsdn_outage_publishes(&o, &f) && !dsdn_outage_offers(&o, &f));
    assert_int_equal(o.reconciled, 20);
}

static void failing(void **state)
{
    struct dsdn_outage o;
    struct dsdn_outage_facts f;
    (void)state;
    away(&o, &f, 15);
    back(&o, &f);
    for (uint64_t i = 1; i <= 4; i++) {
        assert_int_equal(dsdn_outage_brings(&o, &f), 15);
        dsdn_outage_posting(&o, 15);
        dsdn_outage_posted(&o, 0, f.now_ms);
        assert_int_equal(dsdn_outage_brings(&o, &f), 0); /* a pause */
        f.now_ms += S;
        assert_int_equal(o.given_up, i / 2 * 15); /* after one more try, and again */
    }
    uint64_t given_up = o.given_up;
    for (uint64_t height = 0; height < 3; height++) { /* one that goes well in between, and none is given up */
        dsdn_outage_posting(&o, 15);
        dsdn_outage_posted(&o, height % 2, f.now_ms);
    }
    assert_int_equal(o.given_up, given_up);
    f.head = f.read + 3; /* what it has may be in heights that were not read */
    assert_int_equal(dsdn_outage_brings(&o, &f), 0);
}

/* Who was restarted, or took over, when the primary was back already: it works, and lacks batches that may have no certificate here. */
static void begun_late(void **state)
{
    struct dsdn_outage o;
    const struct dsdn_outage_options options = {.monitor = {.quorum = true}, .batches = 20};
    struct dsdn_outage_facts f = {.now_ms = 1000 * S, .worked_ms = 1000 * S, .quorum_works = true, .next = 55, .included = 50};
    (void)state;
    dsdn_outage_init(&o, &options, f.now_ms);
    dsdn_outage_look(&o, &f);
    assert_int_equal(o.monitor.status, DSDN_PRIMARY_HEALTHY);
    assert_true(dsdn_outage_certifies(&o, &f) && !dsdn_outage_publishes(&o, &f));
    assert_int_equal(dsdn_outage_brings(&o, &f), 5);
    f.included = f.next;
    assert_true(!dsdn_outage_certifies(&o, &f) && dsdn_outage_publishes(&o, &f));
}

/* While the primary is away everything is certified, though it lacks nothing yet, and nothing goes there bare. */
static void nothing_pending(void **state)
{
    struct dsdn_outage o;
    struct dsdn_outage_facts f;
    (void)state;
    away(&o, &f, 0);
    assert_true(dsdn_outage_certifies(&o, &f) && !dsdn_outage_publishes(&o, &f));
    f.included = f.next + 1; /* the log was rolled back */
    assert_int_equal(dsdn_outage_pending(&f), 0);
}

/* A primary that is back and lacks few batches gets them before there is a new one, but nobody waits for it for longer than it
 * may be silent, counted from when it came back. */
static void the_last_few(void **state)
{
    struct dsdn_outage o;
    struct dsdn_outage_facts f;
    (void)state;
    away(&o, &f, 10);
    back(&o, &f);
    for (int second = 0; second < 30; second++) {
        assert_false(dsdn_outage_offers(&o, &f));
        f.now_ms += S;
        f.worked_ms = f.now_ms;
        dsdn_outage_look(&o, &f);
    }
    assert_true(dsdn_outage_offers(&o, &f));
}

/* What the primary got in an outage before does not let new batches come faster in this one. */
static void second_outage(void **state)
{
    struct dsdn_outage o;
    struct dsdn_outage_facts f;
    (void)state;
    away(&o, &f, 60);
    o.reconciled = 1000;
    back(&o, &f);
    f.next += 5; /* as many as may come before it got any */
    dsdn_outage_look(&o, &f);
    assert_true(dsdn_outage_offers(&o, &f));
    f.next++;
    dsdn_outage_look(&o, &f);
    assert_false(dsdn_outage_offers(&o, &f));
}

/* Every answer on both sides of each bound, against the rules as outage.h and docs/explanation/fallback.md say them. */
static void every_bound(void **state)
{
    enum { NOW = 1000 * S, WARNING = 30 * S, NEXT = 500, READ = 70 };
    static const uint64_t lacks[] = {0, 1, 10, 11, 15, 16, 29, 30, 31};
    (void)state;
    for (uint32_t all = 0; all < 5 * 4 * 2 * 9 * 2 * 2 * 2 * 2 * 3 * 2 * 3 * 5; all++) {
        uint32_t rest = all, digit;
#define ONE_OF(n) (digit = rest % (n), rest /= (n), digit)
        enum dsdn_primary_status status = (enum dsdn_primary_status)ONE_OF(5);
        uint32_t layers = ONE_OF(4), batches = ONE_OF(2) ? 30 : 1;
        uint64_t pending = lacks[ONE_OF(9)];
        bool late = ONE_OF(2), silent = ONE_OF(2), refuses = ONE_OF(2), waited = ONE_OF(2);
        uint64_t since_late = ONE_OF(3), made = 8 + ONE_OF(2), brought = 5 + ONE_OF(3), hindrance = ONE_OF(5);
        struct dsdn_outage o;
        struct dsdn_outage_options options = {.monitor = {.quorum = layers & 1, .emergency = layers & 2},
                                              .batches = batches};
        struct dsdn_outage_facts f = {.now_ms = NOW,
                                      .worked_ms = NOW - WARNING + !silent,
                                      .refusals = 2 + (uint32_t)refuses,
                                      .next = NEXT,
                                      .included = NEXT - pending,
                                      .read = READ,
                                      .head = READ + 2 + (hindrance == 1),
                                      .late = late};
        dsdn_outage_init(&o, &options, NOW);
        o.monitor.status = status;
        o.late_ms = since_late ? NOW - 20 * S + 2 - since_late : 0;
        o.reconciled = 100 + brought;
        o.back.brought = 100;
        o.back.next = NEXT - made;
        o.back.newest_ms = NOW - WARNING + !waited;
        o.posting = hindrance == 2;
        o.posted_height = READ + (hindrance == 3);
        o.again_ms = NOW + (hindrance == 4);
        bool gone = layers && status != DSDN_PRIMARY_HEALTHY && status != DSDN_PRIMARY_WARNING;
        bool holds_back = status == DSDN_PRIMARY_RECOVERING && !waited &&
                          (pending <= (batches == 30 ? 15 : 10) || 2 * made > brought + 10);
        if (dsdn_outage_away(&o) != gone || dsdn_outage_certifies(&o, &f) != (gone || pending || late) ||
            dsdn_outage_saves(&o, &f) != (layers && (gone || since_late < 2)) ||
            dsdn_outage_offers(&o, &f) != (late || (gone && !holds_back)) ||
            dsdn_outage_publishes(&o, &f) != (!pending && (!gone || (refuses && !silent))) ||
            dsdn_outage_brings(&o, &f) != (silent || hindrance ? 0 : pending > batches ? batches : pending))
            fail_msg("case %u", all);
    }
}

/* A look is due after look_ms; two refusals are no trouble yet; each late batch has its own time. */
static void looks(void **state)
{
    struct dsdn_outage o;
    struct dsdn_outage_facts f = {.now_ms = 1, .worked_ms = 1, .refusals = 3};
    (void)state;
    dsdn_outage_init(&o, &(struct dsdn_outage_options){.monitor.quorum = true}, f.now_ms);
    assert_true(dsdn_outage_look(&o, &f)); /* the first one at once */
    f.refusals = 2;
    f.now_ms += 4999;
    assert_false(dsdn_outage_look(&o, &f));
    f.now_ms++;
    assert_true(dsdn_outage_look(&o, &f) && o.monitor.status == DSDN_PRIMARY_HEALTHY);
    for (int turn = 0; turn < 8; turn++) {
        f.worked_ms = f.now_ms += 10 * S;
        f.late = turn % 4;
        dsdn_outage_look(&o, &f);
        assert_int_equal(dsdn_outage_saves(&o, &f), turn % 4 != 3);
    }
}

static void restarted(void **state)
{
    struct dsdn_outage o;
    struct dsdn_outage_facts f = {.now_ms = S, .worked_ms = S, .quorum_works = true, .next = 9, .included = 5, .read = 70};
    const struct dsdn_outage_options options = {.monitor.quorum = true};
    (void)state;
    dsdn_outage_init(&o, &options, f.now_ms);
    assert_false(dsdn_outage_look(&o, &f)); /* the primary may have them in heights that are not read yet */
    f.has_read_all = f.shows_no_outage = true;
    assert_false(dsdn_outage_look(&o, &f));
    f.shows_no_outage = false;
    assert_true(dsdn_outage_look(&o, &f) && o.monitor.status == DSDN_PRIMARY_DEGRADED && dsdn_outage_offers(&o, &f));

    dsdn_outage_init(&o, &options, f.now_ms); /* blocks arrive, and it is the posting that fails */
    f.shows_no_outage = true;
    for (f.head = f.read; f.read < 75; f.head = ++f.read) assert_false(dsdn_outage_look(&o, &f));
    f.refusals = 1;
    assert_true(dsdn_outage_look(&o, &f) && dsdn_outage_away(&o));

    dsdn_outage_init(&o, &(struct dsdn_outage_options){.batches = 1}, f.now_ms); /* without layers */
    assert_false(dsdn_outage_look(&o, &f));

    for (uint64_t blocks = 0; blocks < 2; blocks++) { /* it was down when the others began to certify */
        f = (struct dsdn_outage_facts){.now_ms = S, .worked_ms = S, .next = 5, .included = 5, .read = 70, .head = 70, .has_read_all = true};
        dsdn_outage_init(&o, &options, f.now_ms);
        dsdn_outage_look(&o, &f);
        f.read = f.head += blocks;
        dsdn_outage_look(&o, &f);
        f.now_ms += 30 * S;
        assert_false(dsdn_outage_certifies(&o, &f));
        f.worked_ms = f.now_ms;
        f.saw_certified = true;
        f.now_ms += 29 * S;
        dsdn_outage_look(&o, &f);
        assert_false(dsdn_outage_certifies(&o, &f));
        f.now_ms += S;
        assert_int_equal(dsdn_outage_certifies(&o, &f), !blocks);
        f.next++;
        dsdn_outage_look(&o, &f);
        assert_int_equal(dsdn_outage_away(&o), !blocks);
    }
}

static void nobody_posts(void **state)
{
    (void)state;
    for (int all = 0; all < 8; all++) {
        struct dsdn_outage o;
        struct dsdn_outage_facts f = {.quorum_works = true, .lacks_node = all & 1, .refusals = all & 2 ? 3 : 0, .others_post = all & 4};
        dsdn_outage_init(&o, &(struct dsdn_outage_options){.monitor.quorum = true, .batches = 1}, 0);
        for (int i = 0; i < 300; i++) {
            f.worked_ms = f.now_ms += S; /* heights arrive all the time */
            dsdn_outage_look(&o, &f);
        }
        assert_int_equal(dsdn_outage_away(&o), all && !f.others_post);
        f.next = 1;
        assert_int_equal(dsdn_outage_brings(&o, &f), !f.lacks_node);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(begun_late),      cmocka_unit_test(bringing),     cmocka_unit_test(failing),
        cmocka_unit_test(outage),          cmocka_unit_test(flapping),     cmocka_unit_test(layers),
        cmocka_unit_test(taking_nothing),  cmocka_unit_test(times),        cmocka_unit_test(hasty),
        cmocka_unit_test(good_looks),      cmocka_unit_test(by_hand),      cmocka_unit_test(nothing_pending),
        cmocka_unit_test(the_last_few),    cmocka_unit_test(second_outage), cmocka_unit_test(every_bound),
        cmocka_unit_test(looks),           cmocka_unit_test(taken_back),   cmocka_unit_test(restarted),
        cmocka_unit_test(nobody_posts),    cmocka_unit_test(sooner_than_a_warning)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
