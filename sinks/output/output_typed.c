/* output_typed.c: the functions of output.h for a path that the user typed, which may name standard output.
 */
#include "sinks/output/output_private.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

bool dsdn_output_is_stdout(const char *path)
{
    struct stat named, standard;
    return !path || strcmp(path, "-") == 0 ||
           (stat(path, &named) == 0 && fstat(STDOUT_FILENO, &standard) == 0 &&
            named.st_dev == standard.st_dev && named.st_ino == standard.st_ino);
}

int dsdn_output_flush_stdout(struct dsdn_error *error)
{
    if (fflush(stdout) != 0) return dsdn_fail_errno(error, errno, "writing standard output");
    return dsdn_descriptor_sync(fileno(stdout), "standard output", error);
}

int dsdn_output_save(const char *path, struct dsdn_view bytes, unsigned *warnings, struct dsdn_error *error)
{
    if (!dsdn_output_is_stdout(path))
        return dsdn_output_whole(path, DSDN_OUTPUT_TYPED, bytes, warnings, error);
    if (bytes.len && fwrite(bytes.bytes, 1, bytes.len, stdout) != bytes.len)
        return dsdn_fail_errno(error, errno, "writing standard output");
    return dsdn_output_flush_stdout(error);
}

int dsdn_output_write_file(const char *path, const void *bytes, size_t len, struct dsdn_error *error)
{
    return dsdn_output_save(path, (struct dsdn_view){bytes, len}, NULL, error);
}
