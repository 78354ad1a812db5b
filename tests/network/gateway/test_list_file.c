/* The gateway's lists are read whole or not at all. */
#include "products/network/gateway/denied.h"
#include "products/network/gateway/site_hosts.h"
#include "tests/support/scratch.h"

static void a_zero_byte_is_refused(void **state)
{
    static const char text[] = "# first\0\nsecond\n";
    const struct path dir = scratch_make();
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct site_hosts hosts = {.cnt = 0};
    struct denied denied = {.cnt = 0};
    char path[PATH_MAX + 8];
    bool news;
    (void)state;
    (void)snprintf(path, sizeof path, "%s/list", dir.text);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_true(fd >= 0 && write(fd, text, sizeof text - 1) == sizeof text - 1 && close(fd) == 0);
    assert_int_equal(site_hosts_read(&hosts, path, &error), DSDN_E_USAGE);
    assert_non_null(strstr(error.message, "zero byte at offset 7"));
    assert_int_equal(denied_read(&denied, path, &news, &error), DSDN_E_USAGE);
    scratch_remove(&dir);
}

static void a_file_is_read_again_after_any_change(void **state)
{
    (void)state;
    const struct path dir = scratch_make(), file = sub(&dir, "list");
    struct stat now;
    char *text;
    spew_private(file.text, "line");
    assert_int_equal(stat(file.text, &now), 0);
    for (int shift = -1; shift <= 1; shift++) {
        struct stat known[] = {now, now, now, now};
        known[0].st_mtim.tv_sec += shift;
        known[1].st_mtim.tv_nsec += shift;
        known[2].st_size += shift;
        known[3].st_ino += (ino_t)shift;
        for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
            assert_int_equal(list_file_read(file.text, &known[i], &now, &text, NULL), 0);
            assert_int_equal(text != NULL, shift != 0);
            free(text);
        }
    }
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_zero_byte_is_refused),
                                       cmocka_unit_test(a_file_is_read_again_after_any_change)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
