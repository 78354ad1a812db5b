/* suspend.h: a writer that is idle gives up the lock of its log, and stays open.
 *
 * What it has in memory is still true only if no other writer came meanwhile.  Every writer opens the lock
 * file, which inotify reports.  It does not see other hosts of a network file system, so the times of the
 * last segment and the durable record are compared too.  Only for a log on dsdn_io_system. */
#ifndef DSDN_LOG_STORE_SYSTEM_SUSPEND_H
#define DSDN_LOG_STORE_SYSTEM_SUSPEND_H

#include "log/store.h"

struct store_suspension {
    int watch_fd;
    uint64_t stamp[4];
};

/* After true, the next call on the log must be store_resume or store_abandon.  False: the log is still
 * locked. */
bool store_suspend(struct dsdn_store *s, const char *dir, struct store_suspension *out);

/* Takes the lock again.  False: another process has it or may have written, or `dir` is another directory
 * now.  The log must then be closed, which writes nothing. */
bool store_resume(struct dsdn_store *s, const char *dir, const struct store_suspension *suspension);

/* Instead of store_resume, before the log is closed. */
void store_abandon(const struct store_suspension *suspension);

#endif
