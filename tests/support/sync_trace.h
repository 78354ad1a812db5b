/* sync_trace.h: checks the syncs, renames and locks of an operation, and the modes of the files that it
 * leaves.  It wraps the system calls, so unlike io_calls.h it also sees code that takes no dsdn_io.  Link
 * with --wrap=fsync --wrap=rename --wrap=flock.
 *
 *     "lock a.lock, sync a.tmp, rename a, sync ."
 *
 * A rename shows the new name.  A lock that does not wait is "try".  A run of 16 or more hex digits is shown
 * as #, and ? matches any character.  Syncs are recorded and not done. */
#ifndef DSDN_TESTS_SYNC_TRACE_H
#define DSDN_TESTS_SYNC_TRACE_H

#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"

#include <errno.h>
#include <fnmatch.h>
#include <glob.h>
#include <sys/file.h>

/* The calls of dsdn_io_write_file and dsdn_secret_write. */
#define REPLACES(dir, name)      "sync " dir "/" name ".tmp, rename " dir "/" name ", sync " dir
#define WRITES_SECRET(dir, name) "sync " dir "/" name ".tmp-??????, sync " dir

/* It runs in an empty working directory, with umask 0. */
struct sync_case {
    const char *name;
    int (*before)(void); /* may be NULL */
    int (*act)(void);
    const char *calls;
    const char *private_paths; /* patterns, separated by spaces: each matches, and has mode 0600 or 0700 */
    unsigned optional;         /* bit n: `act` may succeed although call n, counted from 0, fails */
};

static struct {
    bool on;
    char calls[2048], found[256];
    unsigned cnt, fail_at; /* counted from 1 */
    ino_t wanted;
} sync_trace;

/* False: this call fails. */
static inline bool sync_trace_add(const char *verb, const char *path)
{
    if (!sync_trace.on) return true;
    size_t len = strlen(sync_trace.calls);
    assert_true(len + strlen(verb) + strlen(path) + 4 < sizeof sync_trace.calls);
    len += (size_t)snprintf(sync_trace.calls + len, sizeof sync_trace.calls - len, "%s%s ", len ? ", " : "",
                            verb);
    if (strncmp(path, "./", 2) == 0) path += 2;
    while (*path) {
        size_t digits = strspn(path, "0123456789abcdef");
        sync_trace.calls[len++] = (char)(digits < 16 ? *path : '#');
        path += digits < 16 ? 1 : digits;
    }
    sync_trace.calls[len] = 0;
    if (++sync_trace.cnt != sync_trace.fail_at) return true;
    errno = EIO;
    return false;
}

static inline int sync_trace_match(const char *path, const struct stat *status, int kind, struct FTW *at)
{
    (void)kind, (void)at;
    if (status->st_ino != sync_trace.wanted) return 0;
    snprintf(sync_trace.found, sizeof sync_trace.found, "%s", path);
    return 1;
}

static inline bool sync_trace_add_fd(const char *verb, int fd)
{
    struct stat status;
    if (!sync_trace.on) return true;
    assert_int_equal(fstat(fd, &status), 0);
    sync_trace.wanted = status.st_ino;
    return sync_trace_add(verb,
                          nftw(".", sync_trace_match, 8, FTW_PHYS) == 1 ? sync_trace.found : "(outside)");
}

INSTEAD(int, fsync, (int fd))
{
    return sync_trace_add_fd("sync", fd) ? 0 : -1;
}

INSTEAD(int, rename, (const char *from, const char *to))
{
    return sync_trace_add("rename", to) ? __real_rename(from, to) : -1;
}

INSTEAD(int, flock, (int fd, int how))
{
    return sync_trace_add_fd(how == LOCK_EX               ? "lock"
                             : how == (LOCK_EX | LOCK_NB) ? "try"
                                                          : "flock",
                             fd)
               ? __real_flock(fd, how)
               : -1;
}

static inline void assert_private(const char *patterns)
{
    char pattern[128];
    for (int used; sscanf(patterns, "%127s%n", pattern, &used) == 1; patterns += used) {
        glob_t found;
        struct stat status;
        if (glob(pattern, 0, NULL, &found) != 0) fail_msg("%s is missing", pattern);
        for (size_t i = 0; i < found.gl_pathc; i++) {
            assert_int_equal(stat(found.gl_pathv[i], &status), 0);
            unsigned mode = status.st_mode & 0777;
            if (mode != (S_ISDIR(status.st_mode) ? 0700u : 0600u))
                fail_msg("%s has mode %o", found.gl_pathv[i], mode);
        }
        globfree(&found);
    }
}

static void (*sync_case_cleanup)(void);

/* The operation makes exactly the listed calls, and reports the failure of each. */
static inline void sync_case_run(void **state)
{
    const struct sync_case *c = *state;
    for (unsigned at = 0, cnt = 0; at <= cnt; at++) {
        const struct path dir = scratch_make();
        memset(&sync_trace, 0, sizeof sync_trace);
        assert_int_equal(chdir(dir.text), 0);
        if (c->before) assert_int_equal(c->before(), 0);
        sync_trace.on = true;
        sync_trace.fail_at = at;
        int rc = c->act();
        sync_trace.on = false;
        if (sync_case_cleanup) sync_case_cleanup();
        if (!at) {
            cnt = sync_trace.cnt;
            if (rc || fnmatch(c->calls, sync_trace.calls, 0) != 0)
                fail_msg("result %d after \"%s\"", rc, sync_trace.calls);
            assert_private(c->private_paths);
        } else if (!rc && !(c->optional >> (at - 1) & 1)) {
            fail_msg("the failure of call %u of \"%s\" was ignored", at - 1, c->calls);
        }
        assert_int_equal(chdir("/"), 0);
        scratch_remove(&dir);
    }
}

/* `cleanup` runs after every `act`, and may be NULL. */
#define SYNC_CASES_MAIN(cases, cleanup)                                                                      \
    int main(void)                                                                                           \
    {                                                                                                        \
        struct CMUnitTest tests[sizeof(cases) / sizeof *(cases)];                                            \
        for (size_t i = 0; i < sizeof tests / sizeof *tests; i++)                                            \
            tests[i] = (struct CMUnitTest){                                                                  \
                .name = (cases)[i].name, .test_func = sync_case_run, .initial_state = &(cases)[i]};          \
        umask(0);                                                                                            \
        sync_case_cleanup = cleanup;                                                                         \
        return cmocka_run_group_tests(tests, NULL, NULL);                                                    \
    }

#endif
