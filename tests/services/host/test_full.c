/* link: --wrap=dsdn_pages_refusals --wrap=statvfs */
/* A full disk is borne, and one that loses what it took is not. */
#include "services/host/full.h"
#include "net/clock.h"
#include "tests/support/fail_call.h"
#include "statemachine/state_dir.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/statvfs.h>

#include <cmocka.h>

static int bear(struct full *f, const char *dir, int rc)
{
    struct dsdn_lines lines;
    struct dsdn_error why = DSDN_ERROR_INIT;
    dsdn_lines_init(&lines, false, DSDN_ERROR_LINE);
    dsdn_fail(&why, rc, "cannot write");
    return full_bear(f, &lines, dir, rc, &why);
}

static void no_room(void **state)
{
    (void)state;
    struct full f = {.advice = "make room"};
    for (int i = 0; i < 20; i++) {
        assert_int_equal(bear(&f, "/nowhere", DSDN_E_NO_SPACE), DSDN_OK); /* nobody says that there is room */
        assert_true(f.on);
    }
    assert_int_equal(bear(&f, "/nowhere", DSDN_E_IO), DSDN_E_IO);
    assert_true(f.on);
    assert_int_equal(bear(&f, "/nowhere", DSDN_OK), DSDN_OK);
    assert_false(f.on || full_rests(&f));
}

static void room_in_vain(void **state)
{
    (void)state;
    struct full f = {.advice = "make room"};
    int borne = 0;
    while (bear(&f, DSDN_SOURCE_DIR, DSDN_E_NO_SPACE) == DSDN_OK) assert_true(++borne < 10);
    assert_int_equal(borne, 5);
}

static void attempts_become_rare_until_space_is_freed(void **state)
{
    (void)state;
    struct full f = {.on = true, .dir = "/nowhere"};
    f.since_ms = f.failed_ms = clock_ticks() - 2000;
    assert_false(full_rests(&f));
    f.since_ms -= 3600000;
    assert_true(full_rests(&f));
    f.dir = DSDN_SOURCE_DIR;
    assert_false(full_rests(&f));
    f.dir = "/nowhere";
    f.failed_ms -= 60000;
    assert_false(full_rests(&f));
}

static uint64_t refusals;

INSTEAD(uint64_t, dsdn_pages_refusals, (void))
{
    return refusals;
}

static void a_full_state_directory_or_a_success_restarts_the_count(void **unused)
{
    (void)unused;
    struct full f = {.advice = "make room"};
    for (int round = 0; round < 3; round++) {
        for (int i = 0; i < 5; i++) assert_true(!bear(&f, DSDN_SOURCE_DIR, DSDN_E_NO_SPACE) && f.trouble.on);
        refusals += round == 0;
        assert_int_equal(bear(&f, DSDN_SOURCE_DIR, round == 1 ? DSDN_OK : DSDN_E_NO_SPACE),
                         round == 2 ? DSDN_E_NO_SPACE : DSDN_OK);
        assert_int_equal(f.trouble.on, round != 1);
    }
}

static bool is_full;

INSTEAD(int, statvfs, (const char *path, struct statvfs *disk))
{
    const int rc = __real_statvfs(path, disk);
    if (!rc && is_full) disk->f_bavail = 0;
    return rc;
}

static void a_turn_without_a_write_does_not_end_it(void **unused)
{
    (void)unused;
    struct full f = {.advice = "make room"};
    is_full = true;
    assert_false(bear(&f, DSDN_SOURCE_DIR, DSDN_OK) || f.on);
    assert_false(bear(&f, DSDN_SOURCE_DIR, DSDN_E_NO_SPACE) || bear(&f, DSDN_SOURCE_DIR, DSDN_OK));
    assert_true(f.on && f.trouble.on);
    is_full = false;
    assert_false(bear(&f, DSDN_SOURCE_DIR, DSDN_OK) || f.on || f.trouble.on);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_room),
        cmocka_unit_test(attempts_become_rare_until_space_is_freed),
        cmocka_unit_test(room_in_vain),
        cmocka_unit_test(a_turn_without_a_write_does_not_end_it),
        cmocka_unit_test(a_full_state_directory_or_a_success_restarts_the_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
