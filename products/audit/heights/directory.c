/* directory.c: the directories in which logs are derived, and from which. */
#include "products/audit/derive/celestia.h"

#include "products/audit/heights/days.h"
#include "log/store/system/remove_tree.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

bool days_named(const char *name)
{
    return mirror_is_url(name) || is_regular(DSDN_FILE_IN(name, DAYS_INDEX));
}

int temporary_directory(char *path, size_t cap, struct dsdn_error *error)
{
    const char *where = getenv("TMPDIR");
    int len = snprintf(path, cap, "%s/dsdn-replay-XXXXXX", where && *where ? where : "/tmp");
    if (len < 0 || (size_t)len >= cap) {
        path[0] = 0;
        return dsdn_fail(error, DSDN_E_USAGE, "TMPDIR is too long");
    }
    if (mkdtemp(path)) return DSDN_OK;
    int rc = dsdn_fail_errno(error, errno, "cannot create a temporary directory");
    dsdn_error_at(error, path, DSDN_NO_OFFSET);
    path[0] = 0;
    return rc;
}

void temporary_remove(const char *path)
{
    (void)dsdn_remove_tree(path, NULL);
}

int log_directory(struct input *in, const char *state, struct dsdn_error *error)
{
    if (!state) {
        in->temporary = true;
        return temporary_directory(in->dir, sizeof in->dir, error);
    }
    if (snprintf(in->dir, sizeof in->dir, "%s", state) >= (int)sizeof in->dir)
        return dsdn_fail(error, DSDN_E_USAGE, "--state is too long");
    if (mkdir(in->dir, 0777) == 0 || errno == EEXIST) return DSDN_OK;
    int rc = dsdn_fail_errno(error, errno, "cannot create the --state directory");
    return dsdn_error_at(error, in->dir, DSDN_NO_OFFSET), rc;
}

/* Without the first two there is no log, whatever a crash leaves of the rest. */
static const char *const parts[] = {"follow",   "durable", "genesis.bin", "segments", "index", "checkpoints",
                                    "evidence", "ascent",  "headers",     "module",   "audited", "finality",
                                    "trust"};

void log_directory_clear(const char *dir)
{
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) temporary_remove(DSDN_FILE_IN(dir, parts[i]));
}

/* As long as `from` has its lock file, nothing has been moved. */
int log_directory_move(const char *from, const char *to, struct dsdn_error *error)
{
    const struct dsdn_io *io = &dsdn_io_system;
    const char *source = DSDN_FILE_IN(from, "lock");
    if (access(source, F_OK) == 0) log_directory_clear(to);
    int rc = dsdn_io_sync_dir(io, to, error);
    if (!rc && unlink(source) != 0 && errno != ENOENT) rc = dsdn_fail_errno(error, errno, "cannot remove %.200s", source);
    if (!rc) rc = dsdn_io_sync_dir(io, from, error);
    for (size_t i = sizeof parts / sizeof *parts; !rc && i-- > 0;) {
        const char *part = DSDN_FILE_IN(from, parts[i]);
        if (rename(part, DSDN_FILE_IN(to, parts[i])) != 0 && errno != ENOENT) rc = dsdn_fail_errno(error, errno, "cannot move %.200s", part);
    }
    if (!rc) rc = dsdn_io_sync_dir(io, to, error);
    if (!rc) temporary_remove(from);
    return rc;
}
