/* What a validator's key signed is known in one directory only: a copy of that is told from the original, and
 * from one that was moved. */
#include "tests/support/scratch.h"

#include "services/validator/private.h"

static int check(const char *dir, bool moved)
{
    struct validator_options o = {.host.data = dir, .moved = moved};
    return home_check(&o, NULL);
}

/* As `cp` and a restored backup make it: the same bytes in another file. */
static void copy(const struct path *from, const struct path *to)
{
    size_t len;
    uint8_t *bytes = slurp(sub(from, "home").text, &len);
    spew(sub(to, "home").text, bytes, len);
    free(bytes);
}

static void copies(void **state)
{
    struct path own = scratch_make(), other = scratch_make();
    (void)state;
    for (int life = 0; life < 2; life++) assert_int_equal(check(own.text, false), 0);
    copy(&own, &other);
    for (int life = 0; life < 2; life++) assert_int_equal(check(other.text, false), DSDN_E_INCOMPLETE);
    assert_int_equal(check(other.text, true), 0);
    assert_int_equal(check(other.text, false), 0); /* said once */
    assert_int_equal(check(own.text, false), 0);
    scratch_remove(&own);
    scratch_remove(&other);
}

/* A disk that was cloned as a whole has the same file at the same place, in another machine; and half a line
 * is none. */
static void another_machine(void **state)
{
    struct path dir = scratch_make(), home = sub(&dir, "home");
    (void)state;
    assert_int_equal(check(dir.text, false), 0);
    int fd = open(home.text, O_WRONLY);
    assert_int_equal(pwrite(fd, "x", 1, 0), 1); /* in place: it stays the same file */
    close(fd);
    assert_int_equal(check(dir.text, false), DSDN_E_INCOMPLETE);
    assert_int_equal(check(dir.text, true), 0);
    assert_int_equal(truncate(home.text, 33), 0);
    assert_int_equal(check(dir.text, false), DSDN_E_INCOMPLETE);
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(copies), cmocka_unit_test(another_machine)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
