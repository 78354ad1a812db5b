#include "client/log_copy.h"

#include "log/store/system/remove_tree.h"
#include "net/clock.h"
#include "services/host/height_cache.h"
#include "services/host/log_damage.h"
#include "log/io.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    WORTH_HEIGHTS = 16, /* fewer cost the DA node less than 1 MB */
    POLL_MS = 20,
    STALLED_MS = 3000, /* a command that is catching up is waited for while it advances at least this often */
    BUSY_MS = 10000,   /* for the owner of a copy to leave it */
    DEPTH_MAX = 4,
    SETTLED_S = 2 /* a file that was last changed this long ago gets another time stamp with its next change */
};

/* ---- locks ---- */

/* Each copy has these.  Whoever waits for CHANGING holds QUEUE, so that a busy owner cannot take it again first. */
enum lock { OWNER, QUEUE, CHANGING, LOCKS_PER_COPY };
enum { CATCHING_UP = LOG_COPIES * LOCKS_PER_COPY };

static int byte_of(int number, enum lock lock)
{
    return number * LOCKS_PER_COPY + (int)lock;
}

static bool set_lock(const struct log_copy *c, int byte, short type, bool wait)
{
    struct flock range = {.l_type = type, .l_whence = SEEK_SET, .l_start = byte, .l_len = 1};
    return fcntl(c->locks, wait ? F_OFD_SETLKW : F_OFD_SETLK, &range) == 0;
}

static void unlock(const struct log_copy *c, int byte)
{
    (void)set_lock(c, byte, F_UNLCK, false);
}

bool client_log_copy_enter(const struct log_copy *c, bool wait)
{
    bool entered = set_lock(c, byte_of(c->number, QUEUE), F_WRLCK, wait) && set_lock(c, byte_of(c->number, CHANGING), F_WRLCK, wait);
    unlock(c, byte_of(c->number, QUEUE));
    return entered;
}

void client_log_copy_leave(const struct log_copy *c)
{
    unlock(c, byte_of(c->number, CHANGING));
}

static bool share_lock(const struct log_copy *c, int byte, bool (*cancelled)(void *self), void *self)
{
    for (uint64_t begun = clock_ticks(); !set_lock(c, byte, F_RDLCK, false); clock_sleep(POLL_MS))
        if (cancelled(self) || clock_ticks() - begun > BUSY_MS) return false;
    return true;
}

static void dir_of(const struct log_copy *c, int number, char out[LOG_COPY_PATH])
{
    if (number)
        (void)snprintf(out, LOG_COPY_PATH, "%s/follow-%d", c->home, number + 1);
    else
        (void)snprintf(out, LOG_COPY_PATH, "%s/follow", c->home);
}

int client_log_copy_claim(struct log_copy *c, const char *home, int number, struct dsdn_error *error)
{
    char path[LOG_COPY_PATH];
    *c = (struct log_copy){.locks = -1, .number = number};
    if ((size_t)snprintf(c->home, sizeof c->home, "%s", home) >= sizeof c->home)
        return dsdn_fail(error, DSDN_E_USAGE, "the path of --home is too long");
    dir_of(c, number, c->dir);
    (void)snprintf(path, sizeof path, "%s/follow.lock", c->home);
    int rc = dsdn_io_open(&dsdn_io_system, path, O_RDWR | O_CREAT, 0600, &c->locks, error);
    if (rc) return rc;
    if (!set_lock(c, byte_of(number, OWNER), F_WRLCK, false))
        return errno == EAGAIN || errno == EACCES ? dsdn_fail(error, DSDN_E_LOCKED, "another command uses %s", c->dir)
                                                  : dsdn_fail_errno(error, errno, "locking %s", path);
    (void)client_log_copy_enter(c, true);
    return DSDN_OK;
}

void client_log_copy_release(struct log_copy *c)
{
    if (c->locks >= 0) close(c->locks);
    c->locks = -1;
}

/* ---- duplicating a directory ---- */

/* Directories of one level.  A file that `old` has unchanged is linked from there: most of a log never changes. */
struct level {
    int from, old, to;
};

static bool link_unchanged(struct level l, const char *name, const struct stat *st)
{
    struct stat old;
    return fstatat(l.old, name, &old, AT_SYMLINK_NOFOLLOW) == 0 && old.st_size == st->st_size &&
           old.st_mtim.tv_sec == st->st_mtim.tv_sec && old.st_mtim.tv_nsec == st->st_mtim.tv_nsec &&
           old.st_mtim.tv_sec + SETTLED_S <= old.st_ctim.tv_sec && linkat(l.old, name, l.to, name, 0) == 0;
}

static bool copy_file(struct level l, const char *name, const struct stat *st)
{
    int from = openat(l.from, name, O_RDONLY | O_CLOEXEC), to = openat(l.to, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    const struct timespec times[2] = {st->st_atim, st->st_mtim};
    ssize_t sent = from >= 0 && to >= 0 ? 1 : -1;
    while (sent > 0) sent = sendfile(to, from, NULL, 1 << 30);
    bool copied = sent == 0 && futimens(to, times) == 0 && fsync(to) == 0;
    if (from >= 0) close(from);
    if (to >= 0) close(to);
    return copied;
}

static int open_dir(int parent, const char *name)
{
    return openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* NOLINTNEXTLINE(misc-no-recursion): at most DEPTH_MAX levels */
static bool copy_tree(struct level parent, const char *from, const char *old, const char *to, int depth)
{
    if (depth > DEPTH_MAX || mkdirat(parent.to, to, 0700) != 0) return false;
    struct level l = {open_dir(parent.from, from), open_dir(parent.old, old), open_dir(parent.to, to)};
    DIR *dir = l.from >= 0 ? fdopendir(l.from) : NULL;
    bool copied = dir && l.to >= 0;
    for (const struct dirent *entry; copied && (errno = 0, entry = readdir(dir));) {
        const char *name = entry->d_name;
        struct stat st;
        if (*name == '.' || strncmp(name, LOG_DAMAGE_PREFIX, strlen(LOG_DAMAGE_PREFIX)) == 0) continue;
        copied = fstatat(l.from, name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
                 (S_ISDIR(st.st_mode) ? copy_tree(l, name, name, name, depth + 1)
                                      : S_ISREG(st.st_mode) && (link_unchanged(l, name, &st) || copy_file(l, name, &st)));
    }
    copied = copied && !errno && fsync(l.to) == 0;
    if (dir)
        closedir(dir);
    else if (l.from >= 0)
        close(l.from);
    if (l.old >= 0) close(l.old);
    if (l.to >= 0) close(l.to);
    return copied;
}

/* A release that does not know follow.lock shows only by the lock of the log directory. */
static bool is_open(const char *dir)
{
    char path[LOG_COPY_PATH + 16];
    (void)snprintf(path, sizeof path, "%s/log/lock", dir);
    int fd = open(path, O_RDWR | O_CLOEXEC);
    bool locked = fd >= 0 && dsdn_io_lock(&dsdn_io_system, fd, path, NULL) == DSDN_E_LOCKED;
    if (fd >= 0) close(fd);
    return locked;
}

static void duplicate(const struct log_copy *c, int source, bool (*cancelled)(void *self), void *self)
{
    char from[LOG_COPY_PATH], fresh[LOG_COPY_PATH + 8], old[LOG_COPY_PATH + 8];
    dir_of(c, source, from);
    (void)snprintf(fresh, sizeof fresh, "%s.new", c->dir);
    (void)snprintf(old, sizeof old, "%s.old", c->dir);
    (void)dsdn_remove_tree(fresh, NULL);
    (void)dsdn_remove_tree(old, NULL);
    bool copied = share_lock(c, byte_of(source, QUEUE), cancelled, self) && share_lock(c, byte_of(source, CHANGING), cancelled, self) &&
                  copy_tree((struct level){AT_FDCWD, AT_FDCWD, AT_FDCWD}, from, c->dir, fresh, 0);
    unlock(c, byte_of(source, CHANGING));
    unlock(c, byte_of(source, QUEUE));
    if (copied && (rename(c->dir, old) == 0 || errno == ENOENT)) (void)rename(fresh, c->dir);
    (void)dsdn_remove_tree(fresh, NULL);
    (void)dsdn_remove_tree(old, NULL);
}

/* ---- choosing ---- */

static uint64_t highest_other(const struct log_copy *c, const uint8_t genesis[32], int *number)
{
    char dir[LOG_COPY_PATH];
    uint64_t highest = 0;
    for (int i = 0; i < LOG_COPIES; i++) {
        dir_of(c, i, dir);
        uint64_t top = i == c->number ? 0 : height_cache_top(dir, genesis);
        if (top > highest) highest = top, *number = i;
    }
    return highest;
}

void client_log_copy_refresh(struct log_copy *c, const uint8_t genesis[32], bool (*cancelled)(void *self), void *self)
{
    int source = 0;
    uint64_t seen = 0, checked_ms = clock_ticks();
    client_log_copy_leave(c); /* the command that is waited for may want to duplicate this copy */
    while (!set_lock(c, CATCHING_UP, F_WRLCK, false) && !cancelled(self)) {
        clock_sleep(POLL_MS);
        if (clock_ticks() - checked_ms < STALLED_MS) continue;
        uint64_t top = highest_other(c, genesis, &source);
        if (top == seen) break;
        seen = top;
        checked_ms = clock_ticks();
    }
    (void)client_log_copy_enter(c, true);
    uint64_t other = highest_other(c, genesis, &source), own = other ? height_cache_top(c->dir, genesis) : 0;
    if (other > (own ? own + WORTH_HEIGHTS : 0) && !is_open(c->dir)) duplicate(c, source, cancelled, self);
}

void client_log_copy_caught_up(const struct log_copy *c)
{
    unlock(c, CATCHING_UP);
}
