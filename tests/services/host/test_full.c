/* A full disk is borne, and one that loses what it took is not. */
#include "services/host/full.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(no_room), cmocka_unit_test(room_in_vain)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
