/* deletions.c: decides whether a file that the source lacks was deleted there, or just cannot be seen.
 * A backup applies the same rules before it comes here (products/storage/client/backup/guard.c). */
#include "products/storage/client/folders/plan.h"

#include <inttypes.h>
#include <stdio.h>

/* ---- a source that is not the usual one ---- */

struct folder_overlap folder_overlap_of(const struct folder_items *source, const struct folder_items *stored, const char *folder)
{
    const struct folder_items present = folder_items_below(source, folder), past = folder_items_below(stored, folder);
    struct folder_overlap overlap = {0};
    for (size_t i = 0; i < past.cnt; i++) {
        const struct folder_file *file = &past.items[i].file;
        overlap.missing += file->size && !folder_items_find(&present, file->name);
    }
    for (size_t i = 0; i < present.cnt; i++) {
        const struct folder_file *file = &present.items[i].file;
        const struct folder_item *twin = folder_items_find(&past, file->name);
        overlap.shared += twin && twin->file.size;
        overlap.still_there += twin && file->size;
        overlap.added += !twin && file->size;
    }
    return overlap;
}

bool folder_seems_unmounted(struct folder_overlap overlap)
{
    return overlap.missing > overlap.shared;
}

bool folder_seems_replaced(struct folder_overlap overlap)
{
    return !overlap.still_there && overlap.missing > 2 * overlap.added;
}

static bool is_unmounted(const struct folder_plan *plan, const struct folder_record *record,
                         bool root_is_mount)
{
    if (!(record->flags & FOLDER_RECORD_MOUNT)) return false;
    const struct folder_item *folder = folder_items_find(plan->from, record->name);
    if (*record->name ? folder && folder->is_mount : root_is_mount) return false;
    return folder_seems_unmounted(folder_overlap_of(plan->from, plan->to, record->name));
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
        const struct folder_items stored = folder_items_below(plan->to, record->name);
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
    const struct folder_overlap overlap = folder_overlap_of(plan->from, plan->to, "");
    if (!plan->uploads || folder_mirrors(plan->f) || !folder_seems_replaced(overlap)) {
        plan->state.root = identity;
        plan->state.changed = true;
        return DSDN_OK;
    }
    if (!o->deletes) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "%.120s has none of the %" PRIu64
                     " stored files, so --delete would remove them all; nothing was "
                     "changed. If it is the right folder and is mounted, use --force",
                     plan->root->path, overlap.missing);
}

static int check_root(struct folder_plan *plan, struct dsdn_error *error)
{
    bool is_mount = folder_tree_is_mount(plan->root);
    bool guards = plan->uploads && plan->f->options.deletes && !plan->f->options.backup;
    int rc = guards ? check_mounts(plan, is_mount, error) : DSDN_OK;
    record_mounts(plan, is_mount);
    return rc ? rc : check_identity(plan, folder_tree_identity(plan->root), error);
}

/* ---- planning ---- */

static int mark_missing(const struct folder_plan *plan, struct dsdn_error *error)
{
    bool has_files = false;
    for (size_t i = 0; i < plan->from->cnt && !has_files; i++)
        has_files = !S_ISDIR(plan->from->items[i].file.mode);
    if (!has_files && !plan->f->options.backup)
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
    if (held && !plan->f->options.backup)
        folder_warn(plan->f, "--delete",
                    "%" PRIu64
                    " not deleted, such as %s, which may be among the files that could not be copied",
                    held, example);
    folder_items_free(&failures.names);
    folder_items_free(&failures.likenesses);
    return rc;
}
