/* deletions.c: decides whether a file that the source lacks was deleted there, or just cannot be seen. */
#include "client/folders/plan.h"

#include <inttypes.h>
#include <stdio.h>

/* The items in a folder, and the folder itself.  They still belong to `list`. */
static struct folder_items below(const struct folder_items *list, const char *folder)
{
    struct folder_items part = {.items = folder_items_from(list, folder)};
    size_t len = strlen(folder), left = part.items ? list->cnt - (size_t)(part.items - list->items) : 0;
    while (part.cnt < left && strncmp(part.items[part.cnt].file.name, folder, len) == 0) part.cnt++;
    return part;
}

/* ---- a source that is not the usual one ---- */

/* Files with content.  An empty one may be a marker that a bare mount point has too. */
struct census {
    uint64_t shared, alone;
};

static struct census count_files(struct folder_items list)
{
    struct census census = {0, 0};
    for (size_t i = 0; i < list.cnt; i++) {
        census.shared += list.items[i].file.size && list.items[i].twin;
        census.alone += list.items[i].file.size && !list.items[i].twin;
    }
    return census;
}

static bool is_unmounted(const struct folder_plan *plan, const struct folder_record *record,
                         bool root_is_mount)
{
    if (!(record->flags & FOLDER_RECORD_MOUNT)) return false;
    const struct folder_item *folder = folder_items_find(plan->from, record->name);
    if (*record->name ? folder && folder->is_mount : root_is_mount) return false;
    const struct census stored = count_files(below(plan->to, record->name));
    return stored.alone > stored.shared;
}

#define UNMOUNTED                                                                                            \
    "a file system was mounted here at an earlier sync; mount it, or use --force to delete its files from "  \
    "the bucket"

static int check_mounts(struct folder_plan *plan, bool root_is_mount, struct dsdn_error *error)
{
    for (size_t i = 0; i < plan->state.cnt; i++) {
        struct folder_record *record = plan->state.records[i];
        if (!is_unmounted(plan, record, root_is_mount)) continue;
        if (plan->f->options.force) {
            folder_state_clear(&plan->state, record, FOLDER_RECORD_MOUNT);
            continue;
        }
        if (!*record->name) return dsdn_fail(error, DSDN_E_USAGE, "%.150s: " UNMOUNTED, plan->root->path);
        folder_report(plan->f, FOLDER_FAILED, record->name, UNMOUNTED, 0);
        const struct folder_items stored = below(plan->to, record->name);
        for (size_t j = 0; j < stored.cnt; j++) stored.items[j].todo = FOLDER_TODO_NOTHING;
    }
    return DSDN_OK;
}

static void record_mounts(struct folder_plan *plan, bool root_is_mount)
{
    const struct folder_items *local = plan->uploads ? plan->from : plan->to;
    struct folder_item root = {.file.name = ""};
    folder_state_attach(&plan->state, &(struct folder_items){.items = &root, .cnt = 1});
    if (root_is_mount) folder_state_mounted(&plan->state, &root);
    for (size_t i = 0; i < local->cnt; i++)
        if (local->items[i].is_mount) folder_state_mounted(&plan->state, &local->items[i]);
}

/* A directory that was made anew and has only a few stray files, as when its disk is missing. */
static int check_identity(struct folder_plan *plan, uint64_t identity, struct dsdn_error *error)
{
    const struct folder_options *o = &plan->f->options;
    if (identity == plan->state.root) return DSDN_OK;
    const struct census source = count_files(*plan->from), stored = count_files(*plan->to);
    if (!plan->uploads || o->force || source.shared || stored.alone <= 2 * source.alone) {
        plan->state.root = identity;
        plan->state.changed = true;
        return DSDN_OK;
    }
    if (!o->deletes) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "%.120s has none of the %" PRIu64
                     " stored files, so --delete would remove them all; nothing was "
                     "changed. If it is the right folder and is mounted, use --force",
                     plan->root->path, stored.alone);
}

static int check_root(struct folder_plan *plan, struct dsdn_error *error)
{
    bool is_mount = folder_tree_is_mount(plan->root);
    int rc = plan->uploads && plan->f->options.deletes ? check_mounts(plan, is_mount, error) : DSDN_OK;
    record_mounts(plan, is_mount);
    return rc ? rc : check_identity(plan, folder_tree_identity(plan->root), error);
}

/* ---- planning ---- */

static int mark_missing(const struct folder_plan *plan, struct dsdn_error *error)
{
    bool has_files = false;
    for (size_t i = 0; i < plan->from->cnt && !has_files; i++)
        has_files = !S_ISDIR(plan->from->items[i].file.mode);
    if (!has_files && plan->f->options.backup) {
        if (count_files(*plan->to).alone && !plan->f->options.force)
            return dsdn_fail(error, DSDN_E_USAGE, "all its files are gone, so the backup keeps them; if that is meant, use --force once");
        folder_warn(plan->f, plan->root->path, "it has no files");
    } else if (!has_files)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the source has no files, so --delete would remove everything; nothing was changed");
    for (size_t i = 0; i < plan->to->cnt; i++) {
        struct folder_item *item = &plan->to->items[i];
        if (!item->twin &&
            !(S_ISDIR(item->file.mode) && folder_items_have_prefix(plan->from, item->file.name)))
            item->todo = FOLDER_TODO_DELETE;
    }
    return DSDN_OK;
}

int folder_plan_deletions(struct folder_plan *plan, struct dsdn_error *error)
{
    int rc = plan->f->options.deletes ? mark_missing(plan, error) : DSDN_OK;
    return rc || !plan->root ? rc : check_root(plan, error);
}

/* ---- after failures ---- */

enum { LIKENESS_CAP = 48 };

/* What a file keeps when it is renamed, on any file system. */
static const char *likeness(const struct folder_file *file, char text[LIKENESS_CAP])
{
    (void)snprintf(text, LIKENESS_CAP, "%" PRIu64 " %lld", file->size, (long long)file->time.tv_sec);
    return text;
}

struct failures {
    struct folder_items names, likenesses;
};

static int add_failures(struct failures *failures, const struct folder_items *list, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = 0; i < list->cnt && !rc; i++) {
        struct folder_item item = list->items[i];
        char text[LIKENESS_CAP];
        if (!item.failed) continue;
        rc = folder_items_add(&failures->names, item, error);
        item.file.name = likeness(&item.file, text);
        if (!rc && !S_ISDIR(item.file.mode)) rc = folder_items_add(&failures->likenesses, item, error);
    }
    return rc;
}

static bool may_have_failed(const struct failures *failures, const struct folder_file *file)
{
    char text[LIKENESS_CAP];
    const char *wanted = likeness(file, text);
    const struct folder_items *all = &failures->likenesses;
    if (folder_items_covering(&failures->names, file->name)) return true;
    const struct folder_item *alike = S_ISDIR(file->mode) ? NULL : folder_items_find(all, wanted);
    if (!alike) return false;
    bool several = alike + 1 < all->items + all->cnt && strcmp(alike[1].file.name, wanted) == 0;
    return several || folder_time_same(alike->file.time, file->time);
}

int folder_hold_deletions(struct folder_plan *plan, struct dsdn_error *error)
{
    struct failures failures = {.names.cnt = 0};
    const char *next_kept = "", *example = NULL;
    uint64_t held = 0;
    size_t end = plan->f->options.deletes ? plan->to->cnt : 0, first = 0;
    while (first < end && !plan->to->items[first].todo) first++;
    if (first == end) return DSDN_OK;
    int rc = add_failures(&failures, plan->from, error);
    if (!rc) rc = add_failures(&failures, &plan->from_unlisted, error);
    folder_items_sort(&failures.names);
    folder_items_sort(&failures.likenesses);
    while (!rc && end-- > first) {
        struct folder_item *item = &plan->to->items[end];
        const char *name = item->file.name;
        if (item->todo && failures.names.cnt && may_have_failed(&failures, &item->file)) {
            item->todo = FOLDER_TODO_NOTHING;
            example = name;
            held++;
        }
        if (item->todo && S_ISDIR(item->file.mode) &&
            (strncmp(next_kept, name, strlen(name)) == 0 ||
             folder_items_have_prefix(&plan->to_unlisted, name)))
            item->todo = FOLDER_TODO_NOTHING;
        if (!item->todo && !item->deleted) next_kept = name;
    }
    if (held)
        folder_warn(plan->f, "--delete",
                    "%" PRIu64
                    " not deleted, such as %s, which may be among the files that could not be copied",
                    held, example);
    folder_items_free(&failures.names);
    folder_items_free(&failures.likenesses);
    return rc;
}
