/* plan.c: compares the two sides of a copy. */
#include "products/storage/client/folders/plan.h"

#include "products/storage/client/folders/nodes.h"
#include "products/storage/client/folders/ownership.h"
#include "products/storage/patterns/exclusions.h"

#include <stdio.h>
#include <stdlib.h>

enum { COMPARISON_WORK = FOLDER_ITEM_WORK / 16 }; /* it reads nothing */

void folder_plan_init(struct folder_plan *plan, struct folders *f, const struct folder_place *place,
                      struct folder_items *from, struct folder_items *to)
{
    *plan = (struct folder_plan){.f = f, .place = place, .from = from, .to = to};
    from->unlisted = &plan->from_unlisted;
    to->unlisted = &plan->to_unlisted;
}

void folder_plan_free(struct folder_plan *plan)
{
    folder_state_free(&plan->state);
    folder_items_free(plan->from);
    folder_items_free(plan->to);
    folder_items_free(&plan->from_unlisted);
    folder_items_free(&plan->to_unlisted);
}

/* ---- names ---- */

int folder_plan_check_exclusions(const struct folder_plan *plan, struct dsdn_error *error)
{
    bool has_misses = exclusions_narrow(plan->f->exclusions);
    for (size_t i = 0; has_misses && i < plan->to->cnt; i++) {
        const struct folder_file *file = &plan->to->items[i].file;
        const struct folder_item *source = folder_items_find(plan->from, file->name);
        bool is_safe = S_ISDIR(file->mode)
                           ? folder_items_have_prefix(plan->from, file->name)
                           : source && (plan->uploads || folder_stamp(&source->file) == folder_stamp(file));
        if (!is_safe) (void)folder_excluded(plan->f, file->name);
    }
    return folder_exclusions_check(plan->f, error);
}

static void find_twins(const struct folder_items *from, const struct folder_items *to)
{
    for (size_t i = 0, j = 0; i < from->cnt && j < to->cnt;) {
        struct folder_item *a = &from->items[i], *b = &to->items[j];
        int order = strcmp(a->file.name, b->file.name);
        if (!order) {
            a->twin = b;
            b->twin = a;
            a->replaces = true;
        }
        i += order <= 0;
        j += order >= 0;
    }
}

/* Moves *at over the items that have earlier records. */
static bool has_record(const struct folder_items *list, size_t *at, const struct folder_record *record)
{
    while (*at < list->cnt && !list->items[*at].record) ++*at;
    bool found = *at < list->cnt && list->items[*at].record == record;
    *at += found;
    return found;
}

/* A file that both sides have deleted is a new one if it comes back. */
static void forget_deleted(struct folder_plan *plan)
{
    size_t from_at = 0, to_at = 0;
    for (size_t i = 0; i < plan->state.cnt; i++) {
        struct folder_record *record = plan->state.records[i];
        bool in_from = has_record(plan->from, &from_at, record), in_to = has_record(plan->to, &to_at, record);
        if (!in_from && !in_to && !folder_items_covering(&plan->from_unlisted, record->name) &&
            !folder_items_covering(&plan->to_unlisted, record->name))
            folder_state_forget(&plan->state, record);
    }
}

/* A name that is not UTF-8 has the same key as the name that spells out its escapes.  The one that the bucket
 * has keeps the key. */
static void refuse_shared_keys(struct folder_plan *plan, const struct folder_items *list)
{
    for (size_t i = 0; list->has_raw_names && i < list->cnt; i++) {
        struct folder_item *raw = &list->items[i];
        char key[FOLDER_KEY_CAP];
        if ((raw->tree && raw->twin) || S_ISDIR(raw->file.mode) ||
            !folder_escape(raw->file.name, key, sizeof key))
            continue;
        struct folder_item *spelled = folder_items_find(plan->from, key),
                           *stored = raw->tree ? folder_items_find(plan->to, key) : raw;
        struct folder_item *refused = !raw->tree ? spelled : spelled || stored ? raw : NULL;
        if (!refused) continue;
        folder_report(plan->f, FOLDER_FAILED, refused->file.name,
                      "another file has its key, because a name is not UTF-8; rename one of them", 0);
        refused->failed = true;
        if (stored) stored->todo = FOLDER_TODO_NOTHING;
    }
}

static bool keeps(const struct folder_items *list, const char *name, bool is_prefix)
{
    size_t len = strlen(name) + !is_prefix;
    const struct folder_item *item = folder_items_from(list, name);
    for (; item && item < list->items + list->cnt && strncmp(item->file.name, name, len) == 0; item++)
        if (item->todo != FOLDER_TODO_DELETE && !item->deleted) return true;
    return false;
}

/* Of the file or folder that the first `len` bytes name. */
static bool clashes(const struct folder_plan *plan, const char *name, size_t len)
{
    char other[FOLDER_KEY_CAP];
    bool is_file = !name[len];
    (void)snprintf(other, sizeof other, "%.*s%s", (int)len, name, is_file ? "/" : "");
    return keeps(plan->to, other, is_file) || keeps(&plan->to_unlisted, other, is_file);
}

bool folder_plan_clashes_at(const struct folder_plan *plan, const struct folder_item *item)
{
    const char *name = item->file.name;
    const struct folder_item *next = item->twin ? item->twin + 1 : NULL;
    size_t len = strlen(name);
    if (S_ISDIR(item->file.mode)) return clashes(plan, name, len - 1);
    /* This saves a search for most files that both sides have. */
    if (next && (next == plan->to->items + plan->to->cnt || strncmp(next->file.name, name, len) != 0))
        return false;
    return clashes(plan, name, len);
}

bool folder_plan_clashes(const struct folder_plan *plan, const char *name)
{
    for (size_t len = 0; name[len]; len += name[len] == '/') {
        len += strcspn(name + len, "/");
        if (clashes(plan, name, len)) return true;
    }
    return false;
}

/* ---- files ---- */

/* The owner of a downloaded folder can always write to it, so those bits are not compared. */
static bool same_mode(const struct folder_file *a, const struct folder_file *b)
{
    uint32_t compared = S_ISLNK(a->mode) ? 0 : S_ISDIR(a->mode) ? 0077 : 0777;
    return !a->has_mode || !b->has_mode || !((a->mode ^ b->mode) & compared);
}

static bool same_ownership(const struct folder_item *local)
{
    char *text;
    bool same = !folder_ownership_read(local, &text, NULL) && folder_ownership_hash(text) == local->twin->ownership;
    free(text);
    return same;
}

/* What only a backup compares. */
static bool same_in_backup(const struct folder_item *local)
{
    return local->node == local->twin->node && folder_time_same(local->file.time, local->twin->file.time) && same_ownership(local);
}

/* Only new files are linked, so a restore makes all hard links anew. */
static bool needs_new_node(const struct folders *f, const struct folder_item *a, const struct folder_item *b)
{
    if (!folder_is_special(a->file.mode)) return f->options.exact && (a->node || b->node);
    return a->node != b->node || a->file.mode != b->file.mode || !folder_time_same(a->file.time, b->file.time);
}

/* Size and time prove nothing if the bucket is known to have got other content, or the file may have. */
static bool needs_checksum(const struct folder_plan *plan, const struct folder_item *remote)
{
    const struct folder_record *record = remote->record;
    if (S_ISDIR(remote->file.mode) || folder_is_special(remote->file.mode)) return false;
    if (plan->f->options.backup && !record) return true;
    if (plan->uploads && (plan->only_files || folder_state_doubts(remote->twin))) return true;
    return plan->f->options.checksum || (record && record->flags & FOLDER_RECORD_SYNCED &&
                                         memcmp(record->md5, remote->content.md5, FOLDER_MD5_LEN) != 0);
}

static int compare(struct folder_plan *plan, struct folder_item *from, struct dsdn_error *error)
{
    struct folders *f = plan->f;
    struct folder_item *local = plan->uploads ? from : from->twin, *remote = local->twin;
    if (!folder_mirrors(f) && !f->options.type && folder_state_explains(local, remote) &&
        !needs_checksum(plan, remote)) {
        f->totals.unchanged++;
        return DSDN_OK;
    }
    const struct folder_file *a = &from->file, *b = &from->twin->file;
    bool same_time = S_ISDIR(a->mode) || folder_time_same(a->time, b->time);
    bool same = (a->mode & S_IFMT) == (b->mode & S_IFMT) && (S_ISDIR(a->mode) || a->size == b->size);
    int rc = DSDN_OK;
    if (!f->options.checksum || S_ISLNK(a->mode))
        same &= same_time; /* a link with another time is made anew */
    same &= !needs_new_node(f, local, remote);
    if (same && needs_checksum(plan, remote)) rc = folder_same_content(plan, local, &same, error);
    if (same) folder_state_synced(&plan->state, local, &remote->content, folder_stamp(&local->file));
    if (same && (plan->uploads || !folder_state_doubts(local)))
        folder_state_trust(&plan->state, local->record, &local->file);
    if (plan->uploads && f->options.type && S_ISREG(a->mode)) same = false; /* the type is not compared */
    bool alike = same && same_time && same_mode(a, b) && (!f->options.backup || same_in_backup(local));
    from->todo = !same ? FOLDER_TODO_COPY : alike ? FOLDER_TODO_NOTHING : FOLDER_TODO_UPDATE;
    f->totals.unchanged += from->todo == FOLDER_TODO_NOTHING && !S_ISDIR(a->mode);
    return rc;
}

int folder_plan_make(struct folder_plan *plan, struct dsdn_error *error)
{
    folder_items_sort(&plan->from_unlisted);
    folder_items_sort(&plan->to_unlisted);
    find_twins(plan->from, plan->to);
    folder_state_attach(&plan->state, plan->from);
    folder_state_attach(&plan->state, plan->to);
    forget_deleted(plan);
    int rc = folder_plan_deletions(plan, error);
    if (!rc && plan->uploads) {
        refuse_shared_keys(plan, plan->from);
        refuse_shared_keys(plan, plan->to);
    }
    size_t settled = 0;
    for (size_t i = 0; i < plan->from->cnt && !rc; i++) {
        struct folder_item *item = &plan->from->items[i];
        if (item->twin)
            rc = compare(plan, item, error);
        else if (!item->implied && !item->failed)
            item->todo = FOLDER_TODO_COPY;
        settled += item->twin && !item->todo;
        if (!rc)
            rc = folder_work(plan->f, plan->f->options.checksum ? FOLDER_ITEM_WORK : COMPARISON_WORK, error);
    }
    if (settled == plan->to->cnt) return rc; /* the destination can lose nothing */
    if (!rc) rc = folder_hold_deletions(plan, error);
    if (!rc && plan->f->options.force) folder_warn_of_discards(plan);
    return rc || folder_mirrors(plan->f) ? rc : folder_plan_conflicts(plan, error);
}
