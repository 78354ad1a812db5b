#include "products/audit/check/events_file.h"

#include "views/output.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { APPENDING = O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC };

static int failed(const char *path, struct dsdn_error *error)
{
    const int rc = dsdn_fail_errno(error, errno, "cannot write findings");
    dsdn_error_at(error, path, DSDN_NO_OFFSET);
    return rc;
}

int events_file_open(const struct audit_options *o, int *fd, struct dsdn_error *error)
{
    const char *path = o->events_out;
    const bool continues = o->resume || (o->follow && !o->force);
    *fd = strcmp(path, "-") == 0 ? dup(fileno(o->out)) : open(path, APPENDING | O_EXCL, 0666);
    if (*fd < 0 && errno == EEXIST) {
        if (!continues && !o->force && (is_directory(path) || is_regular(path)))
            return dsdn_fail_at(error, DSDN_E_EXISTS, path, DSDN_NO_OFFSET,
                                "the output exists; --force replaces a file");
        *fd = open(path, APPENDING | (continues ? 0 : O_TRUNC), 0666);
    }
    return *fd < 0 ? failed(path, error) : DSDN_OK;
}

/* Opens the name again if its file was renamed or deleted.  *file describes the one that is open afterwards.
 */
static int follow_name(const char *path, int *fd, struct stat *file, struct dsdn_error *error)
{
    struct stat named;
    if (stat(path, &named) == 0 && named.st_dev == file->st_dev && named.st_ino == file->st_ino)
        return DSDN_OK;
    const int opened = open(path, APPENDING, 0666);
    if (opened < 0) return failed(path, error);
    (void)close(*fd);
    *fd = opened;
    return fstat(opened, file) == 0 ? DSDN_OK : failed(path, error);
}

/* A crash can leave a line without its end.  A file that may not be read is taken to be whole. */
static bool ends_within_a_line(const char *path, const struct stat *file)
{
    char last = '\n';
    const int fd = S_ISREG(file->st_mode) && file->st_size ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0) return false;
    const bool is_torn = pread(fd, &last, 1, file->st_size - 1) == 1 && last != '\n';
    (void)close(fd);
    return is_torn;
}

/* Returns how many bytes were written.  If that is not all, errno says why. */
static size_t write_all(int fd, struct dsdn_view bytes)
{
    size_t done = 0;
    while (done < bytes.len) {
        const ssize_t n = write(fd, bytes.bytes + done, bytes.len - done);
        if (n < 0 && errno != EINTR) break;
        if (n > 0) done += (size_t)n;
    }
    return done;
}

/* Removes the incomplete line at the end of `written`, unless somebody else has appended since. */
static void take_back_fragment(int fd, struct dsdn_view written)
{
    struct stat file;
    size_t fragment = 0;
    while (fragment < written.len && written.bytes[written.len - 1 - fragment] != '\n') fragment++;
    if (!fragment || fstat(fd, &file) != 0 || lseek(fd, 0, SEEK_CUR) != file.st_size) return;
    (void)!ftruncate(fd, file.st_size - (off_t)fragment); /* if this fails, the next append ends the line */
}

int events_file_append(const char *path, int *fd, struct dsdn_view lines, struct dsdn_error *error)
{
    struct stat file;
    assert(*fd >= 0 && lines.len && lines.bytes[lines.len - 1] == '\n');
    if (fstat(*fd, &file) != 0) return failed(path, error);
    const bool is_file = S_ISREG(file.st_mode) && strcmp(path, "-") != 0;
    int rc = is_file ? follow_name(path, fd, &file, error) : DSDN_OK;
    if (rc) return rc;
    if (is_file && ends_within_a_line(path, &file) &&
        !write_all(*fd, (struct dsdn_view){(const uint8_t *)"\n", 1}))
        return failed(path, error);
    const size_t done = write_all(*fd, lines);
    if (done == lines.len) return DSDN_OK;
    rc = failed(path, error);
    if (is_file) take_back_fragment(*fd, (struct dsdn_view){lines.bytes, done});
    return rc;
}
