/* link: --wrap=fsync --wrap=open */
/* What a validator's key signed is known in one directory only: a copy of that is told from the original, and
 * from one that was moved. */
#include "tests/support/scratch.h"

#include "products/network/validator/private.h"
#include "tests/support/fail_call.h"

#include <errno.h>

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

static struct path watched;
static unsigned syncs, syncs_before_name;

INSTEAD(int, fsync, (int fd))
{
    (void)fd;
    syncs++;
    syncs_before_name += access(watched.text, F_OK) != 0;
    return call_fails("fsync", NULL) ? errno = EIO, -1 : 0;
}

/* Otherwise a crash could leave it empty, which looks like a copy. */
static void the_file_gets_its_name_once_it_is_durable(void **state)
{
    static const uint8_t leftover[100] = "left by a crash";
    struct path dir = scratch_make(), temporary = sub(&dir, "home.tmp");
    (void)state;
    watched = sub(&dir, "home");
    spew(temporary.text, leftover, sizeof leftover);
    syncs = syncs_before_name = 0;
    assert_int_equal(check(dir.text, false), 0);
    assert_true(syncs == 2 && syncs_before_name == 1);
    assert_int_equal(check(dir.text, false), 0);
    for (unsigned sync = 1; sync <= 2; sync++) {
        fail_call(sync, DSDN_E_IO);
        assert_int_equal(check(dir.text, true), DSDN_E_IO);
        assert_int_equal(access(temporary.text, F_OK), -1);
        assert_int_equal(check(dir.text, false), 0);
    }
    scratch_remove(&dir);
}

static void a_read_error_is_not_reported_as_a_copy(void **state)
{
    struct path dir = scratch_make();
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)state;
    assert_int_equal(mkdir(sub(&dir, "home").text, 0700), 0);
    for (int moved = 0; moved < 2; moved++) {
        assert_int_not_equal(
            home_check(&(struct validator_options){.host.data = dir.text, .moved = moved}, &error), 0);
        assert_non_null(strstr(error.message, moved ? "cannot replace" : "cannot read"));
    }
    scratch_remove(&dir);
}

static void moved_needs_no_file_but_a_directory(void **state)
{
    struct path dir = scratch_make();
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)state;
    assert_int_equal(check(dir.text, true), 0);
    scratch_remove(&dir);
    assert_int_equal(check(dir.text, false), DSDN_E_NOT_FOUND);
    assert_int_not_equal(home_check(&(struct validator_options){.host.data = "/dev/null"}, &error), 0);
    assert_non_null(strstr(error.message, "cannot read"));
}

static const char *machine_id; /* the file in place of /etc/machine-id */

INSTEAD(int, open, (const char *path, int flags, ...))
{
    return __real_open(machine_id && strcmp(path, "/etc/machine-id") == 0 ? machine_id : path, flags, 0600);
}

static void the_whole_id_of_the_machine_counts(void **unused)
{
    (void)unused;
    static struct path dir, id;
    dir = scratch_make(), id = sub(&dir, "id");
    machine_id = id.text;
    assert_false(check(dir.text, false) || check(dir.text, false)); /* a container without an ID */
    for (int i = 0; i < 2; i++) {
        spew_private(id.text,
                     i ? "0123456789abcdef0123456789abcde1\n" : "0123456789abcdef0123456789abcde0\n");
        assert_int_equal(check(dir.text, false), DSDN_E_INCOMPLETE);
        assert_false(check(dir.text, true) || check(dir.text, false));
    }
    machine_id = NULL;
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(copies),
        cmocka_unit_test(another_machine),
        cmocka_unit_test(the_file_gets_its_name_once_it_is_durable),
        cmocka_unit_test(a_read_error_is_not_reported_as_a_copy),
        cmocka_unit_test(moved_needs_no_file_but_a_directory),
        cmocka_unit_test(the_whole_id_of_the_machine_counts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
