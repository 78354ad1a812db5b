#include "apps/cli/writable.h"

#include "log/io.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int cli_check_writable(const char *option, const char *path, struct dsdn_error *error)
{
    char probe[PATH_MAX];
    int fd = -1;
    if (dsdn_io_special(path)) return DSDN_OK;
    if (snprintf(probe, sizeof probe, "%s.XXXXXX", path) < (int)sizeof probe)
        fd = mkstemp(probe);
    else
        errno = ENAMETOOLONG;
    if (fd < 0) return dsdn_fail_errno(error, errno, "cannot write %s %.200s", option, path);
    close(fd);
    unlink(probe);
    return DSDN_OK;
}
