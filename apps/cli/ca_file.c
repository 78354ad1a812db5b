/* ca_file.c: the option --ca-file of cli.h. */
#include "apps/cli/cli.h"

#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static char absolute[PATH_MAX];

bool cli_read_ca_file(void *options, const char *path)
{
    char dir[PATH_MAX] = "";
    struct stat about;
    (void)options;
    /* Each new connection reads the file again, so a pipe will not do.  A symbolic link is kept: it may be
     * pointed at a renewed file. */
    if (stat(path, &about) != 0 || !S_ISREG(about.st_mode) || access(path, R_OK) != 0) return false;
    if (*path != '/' && !getcwd(dir, sizeof dir)) return false;
    return snprintf(absolute, sizeof absolute, "%s%s%s", dir, *dir ? "/" : "", path) < (int)sizeof absolute &&
           setenv("SSL_CERT_FILE", absolute, 1) == 0;
}

const char *cli_ca_file(void)
{
    return *absolute ? absolute : NULL;
}
