#include "services/gateway/list_file.h"

#include "log/typed.h"

#include <errno.h>
#include <stdlib.h>

enum { FILE_MAX = 64 << 20 };

int list_file_read(const char *path, const struct stat *known, struct stat *now, char **text, struct dsdn_error *error)
{
    uint8_t *bytes = NULL;
    size_t len = 0;
    *text = NULL;
    if (stat(path, now)) return dsdn_fail_errno(error, errno, "reading %s", path);
    /* Emptying a file and writing it can happen within one tick of the clock. */
    if (now->st_mtim.tv_sec == known->st_mtim.tv_sec && now->st_mtim.tv_nsec == known->st_mtim.tv_nsec && now->st_size == known->st_size &&
        now->st_ino == known->st_ino)
        return DSDN_OK;
    int rc = dsdn_typed_read(&dsdn_io_system, path, FILE_MAX, &bytes, &len, error);
    const uint8_t *zero = !rc && len ? memchr(bytes, 0, len) : NULL; /* it would hide the lines behind it */
    if (zero) rc = dsdn_fail(error, DSDN_E_USAGE, "%s is not text: it has a zero byte at offset %td", path, zero - bytes);
    if (!rc && (*text = realloc(bytes, len + 1))) {
        (*text)[len] = 0;
        return DSDN_OK;
    }
    free(bytes);
    return rc ? rc : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %s", path);
}
