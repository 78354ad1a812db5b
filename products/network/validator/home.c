/* home.c: --data belongs to a key that signs at most one batch of a sequence, because what it signed is
 * written there.  A copy, or a backup that was restored, knows less than the key signed.  So DATA/home names
 * the machine and its own place on the disk (inode), which no copy has; who moved the directory for good says
 * so with --moved. */
#include "products/network/validator/private.h"

#include "log/hash.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { LINE = 80 };

/* The machine's own name for itself, hashed; zeros where it has none, as in many containers. */
static void machine(char out[33])
{
    char id[64] = "";
    uint8_t hash[32] = {0};
    int fd = open("/etc/machine-id", O_RDONLY | O_CLOEXEC);
    ssize_t len = fd < 0 ? 0 : read(fd, id, sizeof id);
    if (fd >= 0) close(fd);
    if (len > 0) dsdn_sha256(id, (size_t)len, hash);
    dsdn_hex_encode(hash, 16, out);
}

static int line_of(int fd, char out[LINE])
{
    struct stat st;
    char name[33];
    if (fstat(fd, &st) != 0) return errno;
    machine(name);
    snprintf(out, LINE, "%s %llu\n", name, (unsigned long long)st.st_ino);
    return 0;
}

/* A rename keeps the inode, and a crash cannot leave a partial file that would look like a copy. */
static int settle(const char *path, struct dsdn_error *error)
{
    char line[LINE], temporary[4096];
    snprintf(temporary, sizeof temporary, "%.4090s.tmp", path);
    int fd = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    int failed = fd < 0 ? errno : line_of(fd, line);
    if (!failed && write(fd, line, strlen(line)) != (ssize_t)strlen(line)) failed = errno ? errno : ENOSPC;
    if (!failed && fsync(fd) != 0) failed = errno;
    if (fd >= 0) close(fd);
    if (!failed && rename(temporary, path) != 0) failed = errno;
    if (failed) (void)unlink(temporary);
    return failed ? dsdn_fail_errno(error, failed, "cannot write %s", path)
                  : dsdn_io_sync_parent(&dsdn_io_system, path, error);
}

int home_check(const struct validator_options *o, struct dsdn_error *error)
{
    char path[4096], line[LINE] = "", said[LINE] = "";
    snprintf(path, sizeof path, "%.4000s/home", o->host.data);
    if (o->moved && unlink(path) != 0 && errno != ENOENT)
        return dsdn_fail_errno(error, errno, "cannot replace %s", path);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT ? settle(path, error) : dsdn_fail_errno(error, errno, "cannot read %s", path);
    int failed = line_of(fd, line);
    if (!failed && read(fd, said, LINE - 1) < 0) failed = errno;
    close(fd);
    if (failed) return dsdn_fail_errno(error, failed, "cannot read %s", path);
    if (strcmp(line, said) == 0) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE,
        "%.200s is a copy, or was restored or moved, so the key may have signed more than is recorded there. If it was moved "
        "and the old location is no longer in use, pass --moved once; otherwise start with an empty --data, and keep the key only if its old host cannot return",
        o->host.data);
}
