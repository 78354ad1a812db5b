/* io_calls.h: a dsdn_io that writes down what is done to the disk, in its order, and a sweep that holds one
 * step of a program against that.  Static functions only.
 *
 * io_fault.h asks whether a promise survives the power losses that it draws.  Here the order of writes and
 * syncs is spelled out, so none can go or move unseen, and no refused call can be passed over:
 *
 *     "write a, sync a, rename a, names ."      also make, cut, remove, lock, folder; names: a directory's
 * sync
 *
 * Writes to one file that follow each other are one.  Syncs are noted and not done. */
#ifndef DSDN_TESTS_IO_CALLS_H
#define DSDN_TESTS_IO_CALLS_H

#include "tests/support/scratch.h"

#include <errno.h>

enum { CALLS_FDS = 256, CALLS_NAME = 64 };

static struct {
    struct path dir; /* is called "." */
    char names[CALLS_FDS][CALLS_NAME];
    char done[2048];
    char refused[2 * CALLS_NAME]; /* the call that failed; "": none did */
    unsigned cnt, fail_at;        /* counted from 1 */
    const char *fail_on;          /* or the next call of this text */
    int error;                    /* 0: EIO */
    unsigned changes;             /* since it failed */
    int open;                     /* descriptors */
} calls;

static inline const char *calls_name(const char *path)
{
    return strcmp(path, calls.dir.text) == 0 ? "." : strrchr(path, '/') + 1;
}

static inline bool calls_end_with(const char *text)
{
    size_t len = strlen(calls.done);
    return len >= strlen(text) && strcmp(calls.done + len - strlen(text), text) == 0;
}

/* False: this call fails. */
static inline bool calls_pass(const char *verb, const char *name, bool changes)
{
    char call[sizeof calls.refused];
    size_t len = strlen(calls.done);
    snprintf(call, sizeof call, "%s %s", verb, name);
    calls.changes += changes && calls.refused[0];
    if (changes && (strcmp(verb, "write") != 0 || !calls_end_with(call)))
        snprintf(calls.done + len, sizeof calls.done - len, "%s%s", len ? ", " : "", call);
    if (++calls.cnt != calls.fail_at && (!calls.fail_on || strcmp(call, calls.fail_on) != 0)) return true;
    memcpy(calls.refused, call, sizeof call);
    calls.fail_on = NULL;
    errno = calls.error ? calls.error : EIO;
    return false;
}

static inline int calls_open(void *self, const char *path, int flags, mode_t mode)
{
    if (!calls_pass(flags & O_TRUNC ? "make" : "open", calls_name(path), flags & O_TRUNC)) return -1;
    int fd = dsdn_io_system.open(self, path, flags, mode);
    if (fd < 0) return -1;
    assert_true(fd < CALLS_FDS);
    snprintf(calls.names[fd], CALLS_NAME, "%s", calls_name(path));
    calls.open++;
    return fd;
}

static inline char *calls_file(int fd)
{
    assert_true(fd >= 0 && fd < CALLS_FDS && calls.names[fd][0]);
    return calls.names[fd];
}

static inline int calls_close(void *self, int fd)
{
    calls_file(fd)[0] = 0;
    calls.open--;
    return dsdn_io_system.close(self, fd);
}

static inline ssize_t calls_pread(void *self, int fd, void *bytes, size_t len, uint64_t offset)
{
    return calls_pass("read", calls_file(fd), false) ? dsdn_io_system.pread(self, fd, bytes, len, offset)
                                                     : -1;
}

static inline ssize_t calls_pwrite(void *self, int fd, const void *bytes, size_t len, uint64_t offset)
{
    return calls_pass("write", calls_file(fd), true) ? dsdn_io_system.pwrite(self, fd, bytes, len, offset)
                                                     : -1;
}

static inline int calls_fsync(void *self, int fd)
{
    (void)self;
    return calls_pass("sync", calls_file(fd), true) ? 0 : -1;
}

static inline int calls_ftruncate(void *self, int fd, uint64_t len)
{
    return calls_pass("cut", calls_file(fd), true) ? dsdn_io_system.ftruncate(self, fd, len) : -1;
}

static inline int64_t calls_size(void *self, int fd)
{
    return calls_pass("size", calls_file(fd), false) ? dsdn_io_system.size(self, fd) : -1;
}

static inline int calls_rename(void *self, const char *from, const char *to)
{
    if (!calls_pass("rename", calls_name(from), true)) return -1;
    for (int fd = 0; fd < CALLS_FDS; fd++)
        if (strcmp(calls.names[fd], calls_name(from)) == 0)
            snprintf(calls.names[fd], CALLS_NAME, "%s", calls_name(to));
    return dsdn_io_system.rename(self, from, to);
}

/* Whoever failed may clear away what he had begun. */
static inline int calls_unlink(void *self, const char *path)
{
    return calls_pass("remove", calls_name(path), !calls.refused[0]) ? dsdn_io_system.unlink(self, path) : -1;
}

static inline int calls_mkdir(void *self, const char *path, mode_t mode)
{
    return calls_pass("folder", calls_name(path), true) ? dsdn_io_system.mkdir(self, path, mode) : -1;
}

static inline int calls_sync_dir(void *self, const char *path)
{
    (void)self;
    return calls_pass("names", calls_name(path), true) ? 0 : -1;
}

static inline int calls_lock(void *self, int fd)
{
    return calls_pass("lock", calls_file(fd), true) ? dsdn_io_system.lock(self, fd) : -1;
}

static const struct dsdn_io calls_io = {calls_open,      calls_close, calls_pread,  calls_pwrite, calls_fsync,
                                        calls_ftruncate, calls_size,  calls_rename, calls_unlink, calls_mkdir,
                                        calls_sync_dir,  calls_lock,  NULL};

/* Forgets what was done; the call with this number fails, 0: none. */
static inline void calls_begin(unsigned fail_at)
{
    calls.done[0] = calls.refused[0] = 0;
    calls.cnt = calls.changes = 0;
    calls.fail_at = fail_at;
    calls.fail_on = NULL;
    calls.error = 0;
}

static inline bool calls_refused(const char *beginning)
{
    return strncmp(calls.refused, beginning, strlen(beginning)) == 0;
}

struct calls_step {
    const char *name;
    void (*before)(void); /* in an empty calls.dir */
    int (*act)(struct dsdn_error *error);
    const char *done;
    /* Looks at what came of it, and closes all.  calls.done and calls.refused are those of the step. */
    void (*after)(const struct calls_step *step, int rc);
    unsigned numbers[3]; /* for `after` */
};

/* The step does what `done` says.  Whichever call fails, it says so, and does nothing more to the disk. */
static inline void calls_sweep(const struct calls_step *step)
{
    for (unsigned at = 0, all = 0; at <= all; at++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        calls.dir = scratch_make();
        calls_begin(0);
        if (step->before) step->before();
        calls_begin(at);
        int rc = step->act(&error);
        calls.fail_at = 0;
        if (!at) all = calls.cnt;
        bool stopped = rc == DSDN_E_IO && error.code == rc && calls.changes == 0 &&
                       strncmp(calls.done, step->done, strlen(calls.done)) == 0;
        if (at ? !stopped : rc || strcmp(calls.done, step->done) != 0)
            fail_msg("%s, call %u (%s) refused: %d (%s) after \"%s\"", step->name, at, calls.refused, rc,
                     error.message, calls.done);
        step->after(step, rc);
        assert_int_equal(calls.open, 0);
        scratch_remove(&calls.dir);
    }
}

#define CALLS_SWEEP(steps)                                                                                   \
    for (size_t step_ = 0; step_ < sizeof steps / sizeof *steps; step_++) calls_sweep(&steps[step_])

#endif
