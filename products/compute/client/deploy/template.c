#include "products/compute/client/deploy/template.h"

#include "log/io.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { IGNORE_FILE_MAX = 1 << 20 };

static int for_each_file(const char *name, const char *dir, template_file_fn *each, struct dsdn_error *error)
{
    size_t len = strlen(name);
    bool found = false;
    for (const struct template_file *f = template_files; f->path; f++) {
        char path[PATH_MAX];
        if (strcspn(f->path, "/") != len || memcmp(f->path, name, len) != 0) continue;
        if (snprintf(path, sizeof path, "%s%s", dir, f->path + len) >= (int)sizeof path)
            return dsdn_fail(error, DSDN_E_USAGE, "the path of the project's folder is too long");
        int rc = each(path, f->text, error);
        if (rc) return rc;
        found = true;
    }
    return found ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "there is no template %.60s; choose one of: " TEMPLATE_NAMES, name);
}

/* Git does not follow a link in that place. */
static bool is_users_ignore_file(const char *path)
{
    struct stat st;
    return strcmp(strrchr(path, '/'), "/.gitignore") == 0 && lstat(path, &st) == 0 && S_ISREG(st.st_mode);
}

static int check_absent(char *path, const char *text, struct dsdn_error *error)
{
    struct stat st;
    (void)text;
    if (lstat(path, &st) != 0 || is_users_ignore_file(path)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_EXISTS, "%s exists, so nothing was written; name another folder", path);
}

static int make_parents(char *path, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (char *slash = path; !rc && (slash = strchr(slash + 1, '/'));) {
        *slash = 0;
        if (mkdir(path, 0777) != 0 && errno != EEXIST) rc = dsdn_fail_errno(error, errno, "%s", path);
        *slash = '/';
    }
    return rc;
}

static int write_at(const char *path, int flags, const char *text, size_t offset, struct dsdn_error *error)
{
    int fd, rc = dsdn_io_open(&dsdn_io_system, path, O_WRONLY | flags, 0666, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_write_at(&dsdn_io_system, fd, text, strlen(text), offset, path, error);
    if (close(fd) != 0 && !rc) rc = dsdn_fail_errno(error, errno, "%s", path);
    return rc;
}

static int append_once(const char *path, const char *text, struct dsdn_error *error)
{
    uint8_t *old;
    size_t len;
    int rc = dsdn_io_read_file(&dsdn_io_system, path, IGNORE_FILE_MAX, &old, &len, error);
    if (rc) return rc;
    const bool has_text = len && memmem(old, len, text, strlen(text)), ends_line = !len || old[len - 1] == '\n';
    free(old);
    if (has_text) return DSDN_OK;
    if (!ends_line) rc = write_at(path, O_NOFOLLOW, "\n", len++, error);
    return rc ? rc : write_at(path, O_NOFOLLOW, text, len, error);
}

static int create(char *path, const char *text, struct dsdn_error *error)
{
    if (is_users_ignore_file(path)) return append_once(path, text, error);
    const int rc = make_parents(path, error);
    return rc ? rc : write_at(path, O_CREAT | O_EXCL, text, 0, error);
}

int template_write(const char *name, const char *dir, template_file_fn *created, struct dsdn_error *error)
{
    if (!*dir) return dsdn_fail(error, DSDN_E_USAGE, "the name of the project's folder is empty");
    int rc = for_each_file(name, dir, check_absent, error);
    if (!rc) rc = for_each_file(name, dir, create, error);
    return rc ? rc : for_each_file(name, dir, created, error);
}
