#include "log/store/system/remove_tree.h"

#include <errno.h>
#include <fts.h>
#include <sys/stat.h>
#include <unistd.h>

/* Returns an errno value, or 0.  A directory is visited before and after its contents. */
static int visit(const FTSENT *entry)
{
    switch (entry->fts_info) {
    case FTS_D:
        if ((entry->fts_statp->st_mode & S_IRWXU) != S_IRWXU) (void)chmod(entry->fts_path, S_IRWXU);
        return 0;
    case FTS_DP: return rmdir(entry->fts_path) ? errno : 0;
    case FTS_DNR:
    case FTS_ERR:
    case FTS_NS: return entry->fts_errno;
    default: return unlink(entry->fts_path) ? errno : 0;
    }
}

int dsdn_remove_tree(const char *path, struct dsdn_error *error)
{
    if (!*path) return DSDN_OK;
    FTS *tree = fts_open((char *[]){(char *)path, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    if (!tree) return dsdn_fail_errno(error, errno, "cannot remove %.200s", path);
    int rc = DSDN_OK;
    for (const FTSENT *entry; (entry = fts_read(tree));) {
        const int cause = visit(entry);
        if (cause && cause != ENOENT && !rc) rc = dsdn_fail_errno(error, cause, "cannot remove %.200s", entry->fts_path);
    }
    if (errno && !rc) rc = dsdn_fail_errno(error, errno, "cannot remove %.200s", path);
    (void)fts_close(tree);
    return rc;
}
