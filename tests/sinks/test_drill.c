/* A drill begins in quiet times only, ends whatever happens, and says what went wrong. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "sinks/fallback/drill.h"

#include <string.h>

static const struct dsdn_drill_facts quiet = {
    .now_ms = 1000, .quiet = true, .layer = true, .next = 7, .included = 7, .over = true};

/* One that has begun, with what is known then. */
static struct dsdn_drill begun(struct dsdn_drill_facts *f)
{
    struct dsdn_drill d = {.every_ms = 5000};
    *f = quiet;
    assert_false(dsdn_drill_look(&d, f)); /* not at the start */
    f->now_ms += 5000;
    f->quiet = false;
    assert_false(dsdn_drill_look(&d, f));
    f->quiet = true;
    assert_true(dsdn_drill_look(&d, f));
    assert_int_equal(d.phase, DSDN_DRILL_CERTIFIES);
    f->over = false;
    return d;
}

static void ends(struct dsdn_drill *d, const struct dsdn_drill_facts *f, const char *trouble)
{
    assert_true(dsdn_drill_look(d, f));
    assert_int_equal(d->phase, DSDN_DRILL_RESTS);
    assert_int_equal(d->told.sequence, 7);
    assert_int_equal(d->told.done, !trouble);
    assert_int_equal(d->told.failed, trouble != NULL);
    assert_int_equal(d->told.ended_ms, f->now_ms);
    assert_int_equal(d->told.total_ms, f->now_ms - 6000); /* when it began */
    if (trouble) assert_non_null(strstr(d->told.trouble, trouble));
    struct dsdn_drill_facts later = quiet; /* the next one has its time, and figures of its own */
    later.now_ms = f->now_ms + 4999;
    assert_false(dsdn_drill_look(d, &later));
    later.now_ms++;
    const struct dsdn_drill ended = *d;
    assert_true(dsdn_drill_look(d, &later));
    assert_int_equal(d->certified_ms, 0);
    assert_false(d->differs);
    assert_memory_equal(&d->told, &ended.told, sizeof d->told); /* what failed is not good by being tried again */
}

static void good(void **state)
{
    struct dsdn_drill_facts f;
    (void)state;
    for (int same = 0; same < 2; same++) {
        struct dsdn_drill d = begun(&f);
        assert_false(dsdn_drill_look(&d, &f));
        f.now_ms += 30;
        f.next = 8;
        assert_true(dsdn_drill_look(&d, &f));
        assert_int_equal(d.told.certified_ms, 0);
        assert_false(dsdn_drill_look(&d, &f));
        f.over = true;
        f.next = 7; /* rolled back: the primary has all, and not this batch */
        assert_false(dsdn_drill_look(&d, &f));
        dsdn_drill_saw(&d, same);
        dsdn_drill_saw(&d, true); /* a later batch */
        f.next = f.included = 8;
        if (same) {
            f.over = false; /* the primary has it, and others are on their way */
            assert_false(dsdn_drill_look(&d, &f));
            f.over = true;
        }
        ends(&d, &f, same ? NULL : "differs from the certified");
        assert_int_equal(d.told.certified_ms, 30);
    }
}

static void bad(void **state)
{
    struct dsdn_drill_facts f;
    (void)state;
    struct dsdn_drill d = begun(&f);
    f.now_ms += 30000;
    ends(&d, &f, "no layer certified");
    d = begun(&f);
    f.silent = true;
    ends(&d, &f, "became unavailable");
    d = begun(&f);
    f.next = 8;
    assert_true(dsdn_drill_look(&d, &f));
    f.now_ms += 600000;
    ends(&d, &f, "did not reach the DA layer");
    d = begun(&f);
    f.next = 8;
    assert_true(dsdn_drill_look(&d, &f));
    f.silent = true;
    ends(&d, &f, "became unavailable");
}

/* Members that went unnoticed are what a drill is for: it says so once, and begins when they are back. */
static void nobody(void **state)
{
    struct dsdn_drill d = {.every_ms = 5000};
    struct dsdn_drill_facts f = quiet;
    (void)state;
    f.layer = false;
    assert_false(dsdn_drill_look(&d, &f));
    f.now_ms += 5000;
    assert_true(dsdn_drill_look(&d, &f));
    assert_int_equal(d.phase, DSDN_DRILL_RESTS);
    assert_int_equal(d.told.failed, 1);
    assert_true(d.told.sequence == DSDN_DRILL_NO_BATCH);
    assert_non_null(strstr(d.told.trouble, "too few members"));
    f.now_ms += 100;
    assert_false(dsdn_drill_look(&d, &f));
    f.layer = true;
    assert_true(dsdn_drill_look(&d, &f));
    assert_int_equal(d.phase, DSDN_DRILL_CERTIFIES);
    f.next = f.included = 8;
    f.over = true;
    assert_true(dsdn_drill_look(&d, &f));
    assert_true(dsdn_drill_look(&d, &f));
    assert_null(d.told.trouble);
}

static void off(void **state)
{
    struct dsdn_drill d = {.every_ms = 0};
    struct dsdn_drill_facts f = quiet;
    (void)state;
    for (; f.now_ms < UINT64_C(1) << 40; f.now_ms *= 2) assert_false(dsdn_drill_look(&d, &f));
}

static void a_drill_gets_its_whole_time_and_is_counted(void **state)
{
    (void)state;
    struct dsdn_drill_facts f;
    for (int passes = 0; passes < 2; passes++) {
        struct dsdn_drill d = begun(&f);
        d.told.done = d.told.failed = 3;
        f.now_ms += 29999;
        assert_false(dsdn_drill_look(&d, &f));
        f.next = 8;
        assert_true(dsdn_drill_look(&d, &f));
        f.now_ms += 570000;
        assert_false(dsdn_drill_look(&d, &f));
        f.now_ms++, f.included = 8, f.over = passes;
        assert_true(dsdn_drill_look(&d, &f));
        assert_int_equal(d.told.done, 3 + passes);
        assert_int_equal(d.told.failed, 4 - passes);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(good),
        cmocka_unit_test(bad),
        cmocka_unit_test(nobody),
        cmocka_unit_test(off),
        cmocka_unit_test(a_drill_gets_its_whole_time_and_is_counted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
