/* restic_restore.c: has restic restore the parts of a folder, and puts the copies of databases in their
 * places.
 *
 * restic writes directly into the target, which may span file systems and need not have room for a second
 * copy. Before 0.16 it knows only full paths, so a subfolder goes through a link of that path to the target.
 */
#include "products/storage/client/backup/restic.h"

#include "products/storage/client/folders/backup.h"
#include "products/storage/client/folders/compare.h"
#include "products/storage/client/folders/database.h"
#include "products/storage/client/folders/ownership.h"
#include "log/store/system/remove_tree.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/sendfile.h>
#include <unistd.h>

struct restoring {
    struct restic *restic;
    struct folders *f;
    const char *path; /* the folder that is wanted */
    struct restic_parts parts;
    struct folder_items listed, copied; /* all its files, and the databases that SQLite has copied */
    char target[PATH_MAX];
    char scratch[PATH_MAX];            /* for a subfolder, in the home */
    bool makes_holes, takes_subfolder; /* this version of restic does */
    bool has_failed;                   /* restic has, so a file that is there may still be the old one */
};

/* ---- restic restore ---- */

static void add_pattern(struct word_list *words, const char *option, const char *path, const char *wildcard)
{
    struct dsdn_text t;
    dsdn_text_init(&t, BACKUP_RECORD_MAX, 0);
    dsdn_text_format(&t, "%s", option);
    restic_put_literal(&t, path, false);
    if (!t.failed) word_list_add(words, "%s%s", t.bytes, wildcard);
    words->failed |= t.failed != 0;
    dsdn_text_free(&t);
}

/* Frees the words. */
static int run(const struct restoring *x, struct word_list *words, struct dsdn_error *error)
{
    struct restic *r = x->restic;
    int rc = words->failed ? backup_no_memory(error)
                           : restic_run_silently(r, "/", (const char *const *)words->items, error);
    word_list_free(words);
    for (char *rest = r->messages.len ? r->messages.bytes : NULL, *line; (line = strsep(&rest, "\n"));)
        if (*line)
            folder_report(r->f, strstr(line, "ignoring error") ? FOLDER_FAILED : FOLDER_WARNING, "restic",
                          line, 0);
    if (r->messages.failed)
        folder_report(r->f, FOLDER_FAILED, "restic", "it has reported too much to read", 0);
    return rc;
}

/* `top` is the folder of the snapshot that `target` stands for; "": its root.  restic takes either kind of
 * pattern, but not both. */
static int restore_snapshot(const struct restoring *x, const struct restic_part *part, const char *id,
                            const char *top, const char *target, struct dsdn_error *error)
{
    struct word_list words = {0};
    const size_t skip = strlen(top);
    const bool takes_all = part->is_whole || !part->path[skip];
    word_list_extend(
        &words, (const char *[]){"restore", "--target", target, x->makes_holes ? "--sparse" : NULL, NULL});
    if (!takes_all) add_pattern(&words, "--include=", part->path + skip, "");
    for (const struct restic_part *later = part + 1; later < x->parts.items + x->parts.cnt; later++)
        if (folder_path_within(later->path, part->path))
            add_pattern(&words, takes_all ? "--exclude=" : "--include=!", later->path + skip, "");
    word_list_add(&words, "--");
    word_list_add(&words, "%s%s%s", id, skip ? ":" : "", top);
    return run(x, &words, error);
}

/* ---- a subfolder ---- */

static int make_scratch(struct restoring *x, struct dsdn_error *error)
{
    struct folder_tree tree = {.path = x->scratch, .fd = -1};
    char name[PATH_MAX];
    const char *leaf;
    (void)snprintf(name, sizeof name, "%s/restore-XXXXXX", x->f->home);
    if (!mkdtemp(name) || !realpath(name, x->scratch)) {
        *x->scratch = 0;
        return dsdn_fail_errno(error, errno, "creating a folder in %.200s", x->f->home);
    }
    (void)snprintf(name, sizeof name, "link%s", x->path);
    int rc = folder_tree_enter(&tree, name, true, &leaf, error);
    if (!rc && symlinkat(x->target, tree.fd, leaf) != 0)
        rc = dsdn_fail_errno(error, errno, "creating a link in %.200s", x->scratch);
    folder_tree_close(&tree);
    return rc;
}

static int restore_tree(const struct restoring *x, const struct restic_part *part, struct dsdn_error *error)
{
    char root[2 * PATH_MAX];
    if (!x->path[1]) return restore_snapshot(x, part, part->tree, "", x->target, error);
    if (x->takes_subfolder) return restore_snapshot(x, part, part->tree, x->path, x->target, error);
    (void)snprintf(root, sizeof root, "%s/link", x->scratch);
    return restore_snapshot(x, part, part->tree, "", root, error);
}

/* Neither way gives the target the folder's own owner and attributes, so restic makes an empty one as a
 * model. */
static int restore_top(const struct restoring *x, const struct restic_part *part, struct dsdn_error *error)
{
    char path[3 * PATH_MAX];
    struct folder_tree model = {.path = path, .fd = -1}, target = {.path = x->target, .fd = -1};
    struct word_list words = {0};
    word_list_add(&words, "restore");
    word_list_add(&words, "--target=%s/top", x->scratch);
    add_pattern(&words, "--include=", x->path, "");
    add_pattern(&words, "--include=!", x->path, "/*");
    word_list_extend(&words, (const char *[]){"--", part->tree, NULL});
    (void)snprintf(path, sizeof path, "%s/top%s", x->scratch, x->path);
    int rc = run(x, &words, error);
    if (!rc) rc = folder_ownership_copy(x->f, &model, &target, error);
    folder_tree_close(&model);
    folder_tree_close(&target);
    return rc;
}

/* ---- databases ---- */

/* In place, so that the file keeps what restic has given it. */
static int replace_content(int dir, const char *name, int copy, struct dsdn_error *error)
{
    struct stat st;
    ssize_t sent = 1;
    int fd = openat(dir, name, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) return dsdn_fail_errno(error, errno, "opening the database");
    bool works = fstat(fd, &st) == 0 && ftruncate(fd, 0) == 0;
    while (works && sent > 0) sent = sendfile(fd, copy, NULL, INT_MAX);
    works = works && !sent && futimens(fd, (struct timespec[]){st.st_atim, st.st_mtim}) == 0;
    int rc = works ? DSDN_OK : dsdn_fail_errno(error, errno, "writing the database");
    close(fd);
    return rc;
}

static int place_database(struct folder_tree *target, const struct folder_item *copy,
                          struct dsdn_error *error)
{
    const char *leaf;
    struct stat st;
    int fd, rc = folder_tree_open(copy->tree, copy->file.name, &fd, &st, error);
    if (rc) return rc;
    rc = folder_tree_enter(target, copy->file.name, false, &leaf, error);
    if (!rc) rc = replace_content(target->fd, leaf, fd, error);
    close(fd);
    return rc;
}

static int place_databases(struct restoring *x, const char *dir, struct dsdn_error *error)
{
    struct folder_tree copies, target;
    struct folder_items list = {0};
    folder_tree_init(&copies, x->f, dir);
    folder_tree_init(&target, x->f, x->target);
    int rc = folder_scan(x->f, &copies, "", NULL, &list, error);
    for (size_t i = 0; i < list.cnt && !rc; i++) {
        const struct folder_file *file = &list.items[i].file;
        if (!S_ISREG(file->mode)) continue;
        rc = place_database(&target, &list.items[i], error);
        rc = rc ? folder_excuse(x->f, file->name, rc, error)
                : folder_items_add(&x->copied, (struct folder_item){.file = *file}, error);
    }
    folder_tree_close(&copies);
    folder_tree_close(&target);
    folder_items_free(&list);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc; /* they are all in other folders */
}

static int restore_databases(struct restoring *x, const struct restic_part *part, struct dsdn_error *error)
{
    char dir[PATH_MAX + sizeof "/" FOLDER_PART "XXXXXX"], wanted[3 * PATH_MAX];
    (void)snprintf(dir, sizeof dir, "%s/" FOLDER_PART "XXXXXX", x->target);
    if (!mkdtemp(dir)) return dsdn_fail_errno(error, errno, "creating a folder in %.200s", x->target);
    (void)snprintf(wanted, sizeof wanted, "%s%s", dir, x->path);
    int rc = restore_snapshot(x, part, part->databases, "", dir, error);
    if (!rc) rc = place_databases(x, wanted, error);
    int removed = dsdn_remove_tree(dir, rc ? NULL : error);
    return rc ? rc : removed;
}

/* A database that restic has not replaced needs its companions.  In doubt, size and time tell. */
static bool is_restored(const struct restoring *x, const struct folder_file *local)
{
    char buffer[RESTIC_NAME_CAP];
    if (folder_items_find(&x->copied, local->name)) return true;
    const char *name = restic_listed_name(local->name, buffer);
    const struct folder_item *listed = folder_items_find(&x->listed, name);
    if (!listed || folder_database_of(&x->copied, local->name)) return false;
    if (name == local->name && listed->failed) return false;
    if (name == local->name && !x->has_failed) return true;
    for (; listed < x->listed.items + x->listed.cnt && strcmp(listed->file.name, name) == 0; listed++)
        if (listed->file.size == local->size && listed->file.time.tv_sec == local->time.tv_sec) return true;
    return false;
}

static int remove_companions(struct restoring *x, struct dsdn_error *error)
{
    struct folder_items local = {0}, restored = {0};
    struct folder_tree target;
    folder_tree_init(&target, x->f, x->target);
    folder_items_sort(&x->copied);
    x->f->options.deletes = x->listed.has_raw_names; /* the scan then enters every folder */
    int rc = folder_scan(x->f, &target, "", &x->listed, &local, error);
    x->f->options.deletes = false;
    folder_items_sort(&local);
    for (size_t i = 0; i < local.cnt && !rc; i++)
        if (is_restored(x, &local.items[i].file)) rc = folder_items_add(&restored, local.items[i], error);
    if (!rc) folder_remove_companions(x->f, &target, &restored, &local);
    folder_tree_close(&target);
    folder_items_free(&local);
    folder_items_free(&restored);
    return rc;
}

/* ---- all parts ---- */

/* The listing has the size of a database as restic read it, and not that of SQLite's copy. */
static int compare_with_listing(struct restoring *x, struct dsdn_error *error)
{
    char buffer[RESTIC_NAME_CAP];
    for (size_t i = 0; i < x->copied.cnt; i++) {
        const char *name = restic_listed_name(x->copied.items[i].file.name, buffer);
        struct folder_item *item = folder_items_find(&x->listed, name);
        for (; item && item < x->listed.items + x->listed.cnt && strcmp(item->file.name, name) == 0; item++)
            item->is_in_use = true;
    }
    x->has_failed = x->f->totals.failed > 0;
    return folder_compare_restored(x->f, x->target, &x->listed, restic_listed_name, error);
}

static int restore_part(struct restoring *x, const struct restic_part *part, struct dsdn_error *error)
{
    int rc = folder_excuse(x->f, part->path, restore_tree(x, part, error), error);
    return rc || !part->databases ? rc
                                  : folder_excuse(x->f, part->path, restore_databases(x, part, error), error);
}

static int sync_target(const char *target, struct dsdn_error *error)
{
    int fd = open(target, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return dsdn_fail_errno(error, errno, "opening %.200s", target);
    int rc = dsdn_output_sync_volume(fd, target, error);
    close(fd);
    return rc;
}

static int prepare(struct restoring *x, const char *target, struct dsdn_error *error)
{
    const struct dsdn_text *help = &x->restic->output;
    if ((mkdir(target, 0700) != 0 && errno != EEXIST) || !realpath(target, x->target))
        return dsdn_fail_errno(error, errno, "creating %.200s", target);
    int rc = restic_run(x->restic, "/", (const char *[]){"restore", "--help", NULL}, error);
    x->makes_holes = help->len && strstr(help->bytes, "--sparse");
    x->takes_subfolder = help->len && strstr(help->bytes, "subfolder");
    return rc || !x->path[1] ? rc : make_scratch(x, error);
}

static int restore_parts(struct restoring *x, const char *target, struct dsdn_error *error)
{
    const struct restic_part *parts = x->parts.items;
    size_t first = 0;
    while (first < x->parts.cnt && !parts[first].exists) first++;
    if (first == x->parts.cnt)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "that snapshot has nothing in %.200s", x->path);
    if (folder_items_find(&x->listed, ""))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "that is one file; restore its folder, or use `restic dump` with --serve");
    int rc = prepare(x, target, error);
    for (size_t i = first; i < x->parts.cnt && !rc; i++)
        if (parts[i].exists) rc = restore_part(x, &parts[i], error);
    if (!rc) rc = compare_with_listing(x, error);
    if (!rc) rc = remove_companions(x, error);
    if (!rc && x->path[1]) rc = folder_excuse(x->f, target, restore_top(x, &parts[first], error), error);
    return rc ? rc : sync_target(x->target, error);
}

int restic_restore(struct restic *r, const struct backup_record *record, const char *path, const char *target,
                   struct dsdn_error *error)
{
    struct restoring x = {.restic = r, .f = r->f, .path = path};
    if (strlen(path) > BUCKET_KEY_MAX - sizeof "link")
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the path is too long; restore a folder above it");
    int rc = restic_parts(record, path, &x.parts, error);
    if (!rc) rc = restic_open(r, false, error);
    if (!rc) rc = folder_excuse(r->f, path, restic_list_parts(r, &x.parts, path, &x.listed, error), error);
    if (!rc) rc = restore_parts(&x, target, error);
    (void)dsdn_remove_tree(x.scratch, NULL); /* it has only empty folders and the link */
    folder_items_free(&x.listed);
    folder_items_free(&x.copied);
    free(x.parts.items);
    return rc;
}
