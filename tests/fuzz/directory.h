/* directory.h: a temporary directory, for targets whose code opens files without struct dsdn_io. */
#ifndef DSDN_TESTS_FUZZ_DIRECTORY_H
#define DSDN_TESTS_FUZZ_DIRECTORY_H

#include "tests/fuzz/fuzz.h"
#include "tests/support/scratch_space.h"

#include <ftw.h>
#include <limits.h>
#include <unistd.h>

static char directory_path[256];

static inline int directory_remove_entry(const char *path, const struct stat *status, int kind, struct FTW *walk)
{
    (void)status, (void)kind, (void)walk;
    return remove(path);
}

static inline void directory_remove(void)
{
    (void)nftw(directory_path, directory_remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

/* The same directory for every call.  It is removed when the process exits. */
static inline const char *directory_get(void)
{
    if (directory_path[0]) return directory_path;
    snprintf(directory_path, sizeof directory_path, "%s/dsdn-fuzz-XXXXXX", scratch_space());
    CHECK(mkdtemp(directory_path) && atexit(directory_remove) == 0);
    return directory_path;
}

/* Creates or replaces a file that only its owner can read. */
static inline void directory_put(const char *name, const void *bytes, size_t len)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", directory_get(), name);
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    CHECK(fd >= 0 && write(fd, bytes, len) == (ssize_t)len && close(fd) == 0);
}

#endif
