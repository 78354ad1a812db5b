/* output_typed.c: the functions of output.h for a path that the user typed, which may name standard output. */
#include "sinks/files/output.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

bool dsdn_output_is_stdout(const char *path)
{
    struct stat named, standard;
    return !path || strcmp(path, "-") == 0 ||
           (stat(path, &named) == 0 && fstat(STDOUT_FILENO, &standard) == 0 && named.st_dev == standard.st_dev &&
            named.st_ino == standard.st_ino);
}

int dsdn_output_write_file(const char *path, const void *bytes, size_t len, struct dsdn_error *error)
{
    if (dsdn_output_is_stdout(path))
        return (!len || fwrite(bytes, 1, len, stdout) == len) && fflush(stdout) == 0
                   ? DSDN_OK
                   : dsdn_fail_errno(error, errno, "writing standard output");
    if (dsdn_io_special(path)) return dsdn_io_write_file(&dsdn_io_system, path, bytes, len, error);
    return dsdn_output_replace(path, bytes, len, error);
}
