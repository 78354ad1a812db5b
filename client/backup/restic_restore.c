/* restic_restore.c: has restic restore the snapshots of a record, and puts the copies of databases in their
 * places. */
#include "client/backup/restic.h"

#include "client/folders/backup.h"
#include "client/folders/database.h"
#include "log/store/remove_tree.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/sendfile.h>
#include <unistd.h>

struct restoring {
    struct restic *restic;
    const struct backup_record *record;
    char target[PATH_MAX];
    bool makes_holes; /* restic can, since 0.15 */
};

/* ---- restic restore ---- */

/* A part of the path that was backed up later comes from its own snapshot. */
static void exclude_later(const struct restoring *x, const struct backup_result *result,
                          struct word_list *words)
{
    for (const struct backup_result *later = result + 1; later < x->record->results + x->record->result_cnt;
         later++) {
        struct dsdn_text t;
        if (!later->tree || !folder_path_within(later->path, result->path)) continue;
        dsdn_text_init(&t, BACKUP_RECORD_MAX, 0);
        restic_put_literal(&t, later->path, false);
        if (!t.failed) word_list_add(words, "--exclude=%s", t.bytes);
        words->failed |= t.failed != 0;
        dsdn_text_free(&t);
    }
}

static int restore_snapshot(const struct restoring *x, const struct backup_result *result, const char *id,
                            const char *target, struct dsdn_error *error)
{
    struct restic *r = x->restic;
    struct word_list words = {0};
    word_list_extend(
        &words, (const char *[]){"restore", "--target", target, x->makes_holes ? "--sparse" : NULL, NULL});
    exclude_later(x, result, &words);
    word_list_extend(&words, (const char *[]){"--", id, NULL});
    int rc =
        words.failed ? backup_no_memory(error) : restic_run(r, "/", (const char *const *)words.items, error);
    word_list_free(&words);
    for (char *rest = r->messages.len ? r->messages.bytes : NULL, *line; (line = strsep(&rest, "\n"));)
        if (*line)
            folder_report(r->f, strstr(line, "ignoring error") ? FOLDER_FAILED : FOLDER_WARNING, "restic",
                          line, 0);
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

static int remove_companions(int dir, const char *name, struct dsdn_error *error)
{
    char companion[2 * NAME_MAX];
    struct stat st;
    if (fstat(dir, &st) != 0) return dsdn_fail_errno(error, errno, "reading its folder");
    for (size_t i = 0; i < FOLDER_COMPANION_CNT; i++) {
        (void)snprintf(companion, sizeof companion, "%s%s", name, FOLDER_COMPANIONS[i]);
        if (unlinkat(dir, companion, 0) != 0 && errno != ENOENT)
            return dsdn_fail_errno(error, errno, "removing %.200s", companion);
    }
    if (futimens(dir, (struct timespec[]){st.st_atim, st.st_mtim}) == 0) return DSDN_OK;
    return dsdn_fail_errno(error, errno, "setting the time of its folder");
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
    return rc ? rc : remove_companions(target->fd, leaf, error);
}

static int restore_databases(const struct restoring *x, const struct backup_result *result,
                             struct dsdn_error *error)
{
    struct folders *f = x->restic->f;
    struct folder_tree copies, target;
    struct folder_items list = {0};
    char dir[PATH_MAX + sizeof "/" FOLDER_PART "XXXXXX"];
    (void)snprintf(dir, sizeof dir, "%s/" FOLDER_PART "XXXXXX", x->target);
    if (!mkdtemp(dir)) return dsdn_fail_errno(error, errno, "creating a folder in %.200s", x->target);
    folder_tree_init(&copies, f, dir);
    folder_tree_init(&target, f, x->target);
    int rc = restore_snapshot(x, result, result->databases, dir, error);
    if (!rc) rc = folder_scan(f, &copies, "", NULL, &list, error);
    for (size_t i = 0; i < list.cnt && !rc; i++)
        if (S_ISREG(list.items[i].file.mode))
            rc = folder_excuse(f, list.items[i].file.name, place_database(&target, &list.items[i], error),
                               error);
    folder_tree_close(&copies);
    folder_tree_close(&target);
    folder_items_free(&list);
    int removed = dsdn_remove_tree(dir, rc ? NULL : error);
    return rc ? rc : removed;
}

/* ---- all paths ---- */

static int restore_result(const struct restoring *x, const struct backup_result *result,
                          struct dsdn_error *error)
{
    if (!result->tree) return DSDN_OK; /* the record has the gap */
    int rc = folder_excuse(x->restic->f, result->path,
                           restore_snapshot(x, result, result->tree, x->target, error), error);
    if (rc || !result->databases) return rc;
    return folder_excuse(x->restic->f, result->path, restore_databases(x, result, error), error);
}

static int sync_target(const char *target, struct dsdn_error *error)
{
    int fd = open(target, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return dsdn_fail_errno(error, errno, "opening %.200s", target);
    int rc = dsdn_output_sync_volume(fd, target, error);
    close(fd);
    return rc;
}

int restic_restore(struct restic *r, const struct backup_record *record, const char *target,
                   struct dsdn_error *error)
{
    struct restoring x = {.restic = r, .record = record};
    if (!record->result_cnt)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "the repository has no backup in that snapshot");
    if ((mkdir(target, 0700) != 0 && errno != EEXIST) || !realpath(target, x.target))
        return dsdn_fail_errno(error, errno, "creating %.200s", target);
    int rc = restic_open(r, false, error);
    if (!rc) rc = restic_run(r, "/", (const char *[]){"restore", "--help", NULL}, error);
    x.makes_holes = r->output.len && strstr(r->output.bytes, "--sparse");
    for (size_t i = 0; i < record->result_cnt && !rc; i++)
        rc = restore_result(&x, &record->results[i], error);
    return rc ? rc : sync_target(x.target, error);
}
