/* scan.c: lists a local folder.  Links are listed, not followed. */
#include "client/folders/private.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

struct scan {
    struct folders *f;
    struct folder_tree *tree;
    const struct folder_items *source;
    struct folder_items *list;
    char name[FOLDER_KEY_CAP + NAME_MAX + 2];
};

struct folder_file folder_file_of_stat(const char *name, const struct stat *st)
{
    return (struct folder_file){.name = name,
                                .size = S_ISDIR(st->st_mode) ? 0 : (uint64_t)st->st_size,
                                .time = st->st_mtim,
                                .mode = st->st_mode & (S_IFMT | 0777),
                                .has_mode = true};
}

/* In a destination, what is left out of the list is simply never deleted. */
static int leave_out(const struct scan *s, enum folder_action action, const char *why)
{
    if (!s->source) folder_report(s->f, action, s->name, why, 0);
    return DSDN_OK;
}

static int unreadable(const struct scan *s, int number, struct dsdn_error *error)
{
    return folder_excuse(s->f, *s->name ? s->name : s->tree->path, dsdn_fail_errno(error, number, "reading it"), error);
}

static int scan_dir(struct scan *s, int fd, struct dsdn_error *error);

/* Adds a folder and its content.  Closes fd. */
static int add_open_folder(struct scan *s, int fd, const struct stat *st, struct dsdn_error *error)
{
    size_t at = s->list->cnt;
    uint64_t failed = s->f->totals.failed;
    mode_t mode = st->st_mode & 0777;
    int rc = folder_items_add(s->list, (struct folder_item){.file = folder_file_of_stat(s->name, st), .tree = s->tree}, error);
    if (rc) close(fd);
    if (!rc) rc = scan_dir(s, fd, error);
    if (rc) return rc;
    bool has_items = s->list->cnt > at + 1;
    s->list->items[at].implied = has_items && (mode == 0755 || mode == 0775);
    /* If all that it holds has failed, it must not be stored as an empty folder. */
    if (!s->source && !has_items && s->f->totals.failed > failed) free((void *)s->list->items[--s->list->cnt].file.name);
    return DSDN_OK;
}

static int add_folder(struct scan *s, int parent, const char *leaf, const struct stat *st, struct dsdn_error *error)
{
    if (folder_tree_is_home(s->tree, st)) return leave_out(s, FOLDER_WARNING, "left out, because it is the home of this program and has your key");
    if (s->source && !s->f->options.deletes && !folder_items_have_prefix(s->source, s->name)) return DSDN_OK;
    int fd = openat(parent, leaf, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return fd < 0 ? unreadable(s, errno, error) : add_open_folder(s, fd, st, error);
}

static int add(struct scan *s, int parent, const char *leaf, struct dsdn_error *error)
{
    struct stat st;
    size_t len = strlen(s->name);
    if (fstatat(parent, leaf, &st, AT_SYMLINK_NOFOLLOW) != 0) return errno == ENOENT ? DSDN_OK : unreadable(s, errno, error);
    if (!S_ISDIR(st.st_mode) && strncmp(leaf, FOLDER_PART, strlen(FOLDER_PART)) == 0) {
        if (s->source && !s->f->options.dry_run) (void)unlinkat(parent, leaf, 0);
        return leave_out(s, FOLDER_WARNING, "left out, because it is an unfinished download");
    }
    if (S_ISDIR(st.st_mode)) memcpy(s->name + len++, "/", 2);
    if (folder_excluded(s->f, s->name)) return DSDN_OK;
    if (!dsdn_utf8_valid((const uint8_t *)leaf, strlen(leaf))) return leave_out(s, FOLDER_FAILED, "its name is not UTF-8");
    if (len > BUCKET_KEY_MAX) return leave_out(s, FOLDER_FAILED, "its path is longer than 1,024 bytes");
    if (S_ISDIR(st.st_mode)) return add_folder(s, parent, leaf, &st, error);
    if (!S_ISREG(st.st_mode) && !S_ISLNK(st.st_mode)) return leave_out(s, FOLDER_WARNING, "left out, because it is a device, a pipe or a socket");
    return folder_items_add(s->list, (struct folder_item){.file = folder_file_of_stat(s->name, &st), .tree = s->tree}, error);
}

/* Closes fd.  The length of names bounds the depth. */
static int scan_dir(struct scan *s, int fd, struct dsdn_error *error)
{
    size_t len = strlen(s->name);
    int rc = DSDN_OK;
    DIR *dir = fdopendir(fd);
    if (!dir) {
        rc = unreadable(s, errno, error);
        close(fd);
        return rc;
    }
    while (!rc) {
        errno = 0;
        const struct dirent *d = readdir(dir);
        if (!d) {
            rc = errno ? unreadable(s, errno, error) : DSDN_OK;
            break;
        }
        if (strcmp(d->d_name, ".") == 0 || strcmp(d->d_name, "..") == 0) continue;
        memcpy(s->name + len, d->d_name, strlen(d->d_name) + 1);
        rc = add(s, fd, d->d_name, error);
        s->name[len] = 0;
        if (!rc) rc = folder_work(s->f, FOLDER_ITEM_WORK, error);
    }
    closedir(dir);
    return rc;
}

int folder_scan(struct folders *f, struct folder_tree *tree, const char *prefix, const struct folder_items *source, struct folder_items *list,
                struct dsdn_error *error)
{
    struct scan s = {.f = f, .tree = tree, .source = source, .list = list};
    const char *leaf;
    struct stat st;
    (void)snprintf(s.name, FOLDER_KEY_CAP, "%s", prefix);
    tree->skip = strlen(s.name);
    int rc = folder_tree_enter(tree, s.name, false, &leaf, error);
    if (rc || folder_excluded(f, s.name)) return rc;
    if (fstat(tree->fd, &st) != 0) return unreadable(&s, errno, error);
    int fd = tree->fd;
    tree->fd = -1;
    return *s.name ? add_open_folder(&s, fd, &st, error) : scan_dir(&s, fd, error);
}
