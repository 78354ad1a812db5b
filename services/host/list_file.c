#include "services/host/list_file.h"

#include "log/lines.h"

#include <errno.h>

enum { FILE_MAX = 64 << 20 };

int list_file_read(const char *path, const struct stat *known, struct stat *now, char **text,
                   struct dsdn_error *error)
{
    *text = NULL;
    if (stat(path, now)) return dsdn_fail_errno(error, errno, "reading %s", path);
    /* Emptying a file and writing it can happen within one tick of the clock. */
    if (now->st_mtim.tv_sec == known->st_mtim.tv_sec && now->st_mtim.tv_nsec == known->st_mtim.tv_nsec &&
        now->st_size == known->st_size && now->st_ino == known->st_ino)
        return DSDN_OK;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = dsdn_lines_read(path, FILE_MAX, text, &why);
    return rc ? dsdn_fail(error, rc == DSDN_E_MALFORMED ? DSDN_E_USAGE : rc, "%s: %s", path, why.message)
              : DSDN_OK;
}
