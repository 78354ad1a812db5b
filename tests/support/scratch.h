/* scratch.h: folders and files that a test makes and removes.  Static functions only. */
#ifndef DSDN_TESTS_SCRATCH_H
#define DSDN_TESTS_SCRATCH_H

#include "log/io.h"
#include "tests/support/scratch_space.h"

#include <dirent.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <cmocka.h>

/* Room for a path in a scratch directory. */
struct path {
    char text[PATH_MAX];
};

/* A fresh directory. */
static inline struct path scratch_make(void)
{
    struct path path;
    snprintf(path.text, sizeof path.text, "%s/dsdn-test-XXXXXX", scratch_space());
    assert_non_null(mkdtemp(path.text));
    return path;
}

static inline int scratch_remove_one(const char *path, const struct stat *status, int kind, struct FTW *at)
{
    (void)status;
    (void)kind;
    (void)at;
    return remove(path);
}

static inline void scratch_remove(const struct path *path)
{
    nftw(path->text, scratch_remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

/* How many entries a directory has, hidden ones included. */
static inline int scratch_count(const char *path)
{
    int cnt = 0;
    DIR *dir = opendir(path);
    assert_non_null(dir);
    for (const struct dirent *entry; (entry = readdir(dir));) cnt += strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
    closedir(dir);
    return cnt;
}

static inline struct path sub(const struct path *dir, const char *name)
{
    struct path path;
    int len = snprintf(path.text, sizeof path.text, "%s/%s", dir->text, name);
    assert_true(len > 0 && len < (int)sizeof path.text);
    return path;
}

/* A whole file; the caller frees. */
static inline uint8_t *slurp(const char *path, size_t *len)
{
    uint8_t *bytes;
    struct dsdn_error error = DSDN_ERROR_INIT;
    int rc = dsdn_io_read_file(&dsdn_io_system, path, (size_t)1 << 30, &bytes, len, &error);
    if (rc) fail_msg("%s: %s", path, error.message);
    return bytes;
}

static inline void spew(const char *path, const uint8_t *bytes, size_t len)
{
    FILE *file = fopen(path, "wb");
    assert_non_null(file);
    assert_true(len == 0 || fwrite(bytes, 1, len, file) == len);
    assert_int_equal(fclose(file), 0);
}

/* A text as a file that only its owner can read, as those of keys and tokens have to be. */
static inline void spew_private(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_TRUNC | O_CREAT, 0600);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    assert_int_equal(close(fd), 0);
}

/* Copy the files of a flat directory, making it. */
static inline void copy_dir(const struct path *from, const struct path *to)
{
    mkdir(to->text, 0755);
    DIR *dir = opendir(from->text);
    assert_non_null(dir);
    for (struct dirent *entry; (entry = readdir(dir));) {
        if (entry->d_name[0] == '.') continue;
        struct path a = sub(from, entry->d_name), b = sub(to, entry->d_name);
        struct stat status;
        assert_int_equal(stat(a.text, &status), 0);
        if (S_ISDIR(status.st_mode)) {
            copy_dir(&a, &b);
            continue;
        }
        size_t len;
        uint8_t *bytes = slurp(a.text, &len);
        spew(b.text, bytes, len);
        free(bytes);
    }
    closedir(dir);
}

#endif
