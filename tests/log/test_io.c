/* What is no ordinary file stays what it is, whoever writes there. */
#include "log/io.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static void pipes_stay(void **state)
{
    char folder[] = "/tmp/dsdn-io-XXXXXX", pipe[64], file[64], got[16] = {0};
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)state;
    assert_non_null(mkdtemp(folder));
    snprintf(pipe, sizeof pipe, "%s/pipe", folder);
    snprintf(file, sizeof file, "%s/file", folder);
    assert_int_equal(mkfifo(pipe, 0600), 0);
    int fd = open(pipe, O_RDWR); /* so that a writer need not wait */
    assert_true(fd >= 0);

    assert_int_equal(dsdn_io_write_file(&dsdn_io_system, pipe, "passes", 6, &error), DSDN_OK);
    assert_int_equal(read(fd, got, sizeof got), 6);
    assert_string_equal(got, "passes");

    assert_int_equal(dsdn_io_write_file(&dsdn_io_system, file, "whole", 5, &error), DSDN_OK);
    assert_false(dsdn_io_special(file));
    assert_int_equal(dsdn_io_system.rename(NULL, file, pipe), -1);
    assert_int_equal(errno, EEXIST);
    assert_true(dsdn_io_special(pipe));

    close(fd);
    unlink(pipe);
    unlink(file);
    rmdir(folder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(pipes_stay)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
