#include "views/output.h"

#include "log/io.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

bool is_directory(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

bool is_regular(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && S_ISREG(st.st_mode);
}

/* A link stays one: what it points at is replaced. */
int output_names(const char *path, char *name, char *part, struct dsdn_error *error)
{
    char target[PATH_MAX];
    struct stat st;
    if (lstat(path, &st) == 0 && S_ISLNK(st.st_mode) && realpath(path, target)) path = target;
    size_t len = strlen(path);
    if (len + sizeof ".partial" > OUTPUT_PATH_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "the output name is too long");
    memcpy(name, path, len + 1);
    memcpy(part, path, len + 1);
    char *slash = strrchr(part, '/');
    if (slash && slash != part) {
        *slash = 0;
        if (!is_directory(part))
            return dsdn_fail_at(error, DSDN_E_NOT_FOUND, part, DSDN_NO_OFFSET, "the output directory does not exist");
        *slash = '/';
    }
    memcpy(part + len, ".partial", sizeof ".partial");
    return DSDN_OK;
}

/* "-", or another name of where standard output goes already: /dev/stdout, or the file that the shell sent it to. */
bool output_is_standard(const char *path)
{
    struct stat named, standard;
    return !path || strcmp(path, "-") == 0 ||
           (stat(path, &named) == 0 && fstat(STDOUT_FILENO, &standard) == 0 && named.st_dev == standard.st_dev &&
            named.st_ino == standard.st_ino);
}

/* Devices and pipes are there already: they are written into, never replaced. */
static bool is_special(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && !S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode);
}

bool output_is_stream(const char *path)
{
    return output_is_standard(path) || dsdn_io_special(path);
}

int output_taken(const char *path, bool force, struct dsdn_error *error)
{
    struct stat st;
    if (output_is_standard(path)) return DSDN_OK;
    bool folder = is_directory(path);
    if (!folder && (force || lstat(path, &st) != 0 || is_special(path))) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_EXISTS, path, DSDN_NO_OFFSET, "%s",
                        folder ? "the output is a directory" : "the output exists; --force replaces a file");
}

int output_file(const char *path, bool force, char name[OUTPUT_PATH_MAX], struct dsdn_error *error)
{
    char part[OUTPUT_PATH_MAX];
    int rc = output_taken(path, force, error);
    return rc ? rc : output_names(path, name, part, error);
}

void output_strip_slashes(const char *path, char name[OUTPUT_PATH_MAX])
{
    snprintf(name, OUTPUT_PATH_MAX, "%s", path);
    for (size_t len = strlen(name); len > 1 && name[len - 1] == '/'; len--) name[len - 1] = 0;
}

int output_check_writable(const char *option, const char *path, struct dsdn_error *error)
{
    char probe[PATH_MAX];
    int fd = -1;
    if (dsdn_io_special(path)) return DSDN_OK;
    if (snprintf(probe, sizeof probe, "%s.XXXXXX", path) < (int)sizeof probe)
        fd = mkstemp(probe);
    else
        errno = ENAMETOOLONG;
    if (fd < 0) return dsdn_fail_errno(error, errno, "cannot write %s %.200s", option, path);
    close(fd);
    unlink(probe);
    return DSDN_OK;
}

int output_check(const char *path, struct dsdn_error *error)
{
    char bare[OUTPUT_PATH_MAX], name[OUTPUT_PATH_MAX], part[OUTPUT_PATH_MAX];
    if (output_is_stream(path)) return DSDN_OK;
    output_strip_slashes(path, bare);
    int rc = output_names(bare, name, part, error);
    return rc ? rc : output_check_writable("--output", name, error);
}

int output_check_state(const char *dir, struct dsdn_error *error)
{
    char bare[OUTPUT_PATH_MAX], inside[OUTPUT_PATH_MAX + 1];
    output_strip_slashes(dir, bare);
    if (access(bare, F_OK) != 0) return output_check_writable("--state", bare, error);
    if (!is_directory(bare)) return dsdn_fail(error, DSDN_E_IO, "--state %.200s is not a directory", bare);
    snprintf(inside, sizeof inside, "%s/", bare);
    return output_check_writable("--state", inside, error);
}

/* Removes what a run that has ended left.  One that still writes has the lock: LOCKED. */
int output_remove_part(const char *part, struct dsdn_error *error)
{
    int fd, rc = dsdn_io_open(&dsdn_io_system, part, O_RDONLY, 0, &fd, NULL);
    if (rc) return DSDN_OK; /* whoever makes it says what is wrong */
    rc = dsdn_io_lock(&dsdn_io_system, fd, part, error);
    if (!rc) unlink(part);
    close(fd);
    return rc;
}

/* ---- bytes ----------------------------------------------------------------------------------- */

int output_open(struct output *out, FILE *standard, const char *path, bool force, struct dsdn_error *error)
{
    *out = (struct output){.file = standard, .standard = standard};
    if (output_is_standard(path)) return DSDN_OK;
    int fd = -1, rc = output_taken(path, force, error);
    if (!rc && is_special(path)) {
        rc = dsdn_io_open(&dsdn_io_system, path, O_WRONLY, 0, &fd, error);
    } else {
        if (!rc) rc = output_names(path, out->path, out->part, error);
        if (!rc) rc = output_remove_part(out->part, error);
        if (!rc) rc = dsdn_io_open(&dsdn_io_system, out->part, O_WRONLY | O_CREAT | O_EXCL, 0666, &fd, error);
        if (!rc) rc = dsdn_io_lock(&dsdn_io_system, fd, out->part, error);
    }
    out->file = rc ? NULL : fdopen(fd, "w");
    if (out->file) return DSDN_OK;
    if (!rc) rc = dsdn_fail_errno(error, errno, "cannot write the output");
    if (fd >= 0) close(fd);
    out->path[0] = 0;
    return rc;
}

static int write_failed(struct output *out, struct dsdn_error *error)
{
    int rc = dsdn_fail_errno(error, errno, "cannot write the output");
    return dsdn_error_at(error, out->path[0] ? out->path : NULL, DSDN_NO_OFFSET), rc;
}

int output_write(struct output *out, const void *bytes, size_t len, struct dsdn_error *error)
{
    return len == 0 || fwrite(bytes, 1, len, out->file) == len ? DSDN_OK : write_failed(out, error);
}

int output_close(struct output *out, int rc, struct dsdn_error *error)
{
    if (!out->file) return rc;
    if (fflush(out->file) != 0 && !rc) rc = write_failed(out, error);
    if (out->path[0]) { /* closed, and so unlocked, when nothing has the other name any more */
        if (!rc && (fsync(fileno(out->file)) != 0 || rename(out->part, out->path) != 0)) rc = write_failed(out, error);
        if (rc) unlink(out->part);
    }
    if (out->file != out->standard) fclose(out->file);
    if (!rc && out->path[0]) rc = dsdn_io_sync_parent(&dsdn_io_system, out->path, error);
    *out = (struct output){.file = NULL};
    return rc;
}

int output_copy(const char *from, FILE *standard, const char *to, struct dsdn_error *error)
{
    uint8_t piece[1 << 16];
    struct output out = {.file = NULL};
    uint64_t size = 0;
    int fd, rc = dsdn_io_open(&dsdn_io_system, from, O_RDONLY, 0, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_size(&dsdn_io_system, fd, &size, from, error);
    bool opened = !rc && !(rc = output_open(&out, standard, to, true, error));
    for (uint64_t at = 0; !rc && at < size; at += sizeof piece) {
        size_t len = size - at < sizeof piece ? (size_t)(size - at) : sizeof piece;
        rc = dsdn_io_read_at(&dsdn_io_system, fd, piece, len, at, from, error);
        if (!rc) rc = output_write(&out, piece, len, error);
    }
    close(fd);
    return opened ? output_close(&out, rc, error) : rc;
}
