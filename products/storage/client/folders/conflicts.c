/* conflicts.c: finds the versions that a mirror would lose.
 *
 * Content decides whether a version is kept.  Times only decide which of two kept versions gets the name. */
#include "products/storage/client/folders/plan.h"

#include <inttypes.h>
#include <stdlib.h>

static bool is_older(const struct folder_item *item, const struct folder_item *than)
{
    const struct timespec a = item->file.time, b = than->file.time;
    return !folder_time_same(a, b) && (a.tv_sec != b.tv_sec ? a.tv_sec < b.tv_sec : a.tv_nsec < b.tv_nsec);
}

static bool was_synced(const struct folder_item *item)
{
    return item->record && item->record->flags & FOLDER_RECORD_SYNCED;
}

static bool has_synced_content(const struct folder_item *item)
{
    return was_synced(item) && memcmp(item->record->md5, item->content.md5, FOLDER_MD5_LEN) == 0;
}

static bool has_synced_stamp(const struct folder_item *local)
{
    return was_synced(local) && dsdn_load64(local->record->stamp) == folder_stamp(&local->file);
}

/* Whether a local file is as the last sync left it.  One that is about to be destroyed is always read. */
static int is_untouched(const struct folder_plan *plan, struct folder_item *local, bool *untouched,
                        struct dsdn_error *error)
{
    *untouched = has_synced_stamp(local);
    if (!was_synced(local) || local->record->flags & FOLDER_RECORD_MULTIPART) return DSDN_OK;
    if (*untouched && plan->uploads && !plan->f->options.checksum && !folder_state_doubts(local))
        return DSDN_OK;
    int rc = folder_hash_item(plan->f, local, error);
    *untouched = has_synced_content(local);
    return rc;
}

/* ---- downloads ---- */

/* If this version has lost a conflict in the bucket, its author must be told. */
static int keep_if_displaced(const struct folder_plan *plan, struct folder_item *local,
                             struct dsdn_error *error)
{
    struct bucket_entry *entry = NULL;
    char key[FOLDER_KEY_CAP];
    int rc;
    folder_conflict_key(plan->place, local->file.name, local->record->md5, local->file.size, key);
    FOLDER_AWAIT(rc, plan->f, error, bucket_get(plan->place->bucket, bucket_key_of(key), &entry, error));
    local->set_aside = !rc;
    free(entry);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

static int judge_local(const struct folder_plan *plan, struct folder_item *local, struct dsdn_error *error)
{
    bool same = false, untouched = false;
    if (!local->file.size) return DSDN_OK;
    int rc = is_untouched(plan, local, &untouched, error);
    if (!rc && untouched && local->twin && has_synced_content(local->twin)) return DSDN_OK;
    if (!rc && untouched) return keep_if_displaced(plan, local, error);
    if (!rc && local->twin) rc = folder_same_content(plan, local, &same, error);
    local->set_aside = !same;
    return rc;
}

static int compare_md5(const void *a, const void *b)
{
    return memcmp(a, b, FOLDER_MD5_LEN);
}

static bool is_discarded(const struct folder_item *local)
{
    return local->todo && local->file.size && !local->set_aside;
}

/* md5s: of the bucket's files, sorted.  A file that was only renamed is among them. */
static bool is_last_copy(const struct folder_plan *plan, const struct folder_item *local, const uint8_t *md5s)
{
    return is_discarded(local) &&
           !bsearch(local->record->md5, md5s, plan->from->cnt, FOLDER_MD5_LEN, compare_md5);
}

/* If the bucket has lost most of the files, by mistake or to a stolen key, the folder may be all that is
 * left. */
static int keep_last_copies(const struct folder_plan *plan, struct dsdn_error *error)
{
    enum { MANY = 10 };
    const struct folder_items *local = plan->to;
    uint64_t files = 0, discarded = 0, last = 0;
    for (size_t i = 0; i < local->cnt; i++) {
        files += local->items[i].file.size != 0;
        discarded += is_discarded(&local->items[i]);
    }
    if (discarded < MANY) return DSDN_OK;
    uint8_t *md5s = calloc(plan->from->cnt, FOLDER_MD5_LEN);
    if (!md5s) return folder_no_memory(error);
    for (size_t i = 0; i < plan->from->cnt; i++)
        memcpy(md5s + i * FOLDER_MD5_LEN, plan->from->items[i].content.md5, FOLDER_MD5_LEN);
    qsort(md5s, plan->from->cnt, FOLDER_MD5_LEN, compare_md5);
    for (size_t i = 0; i < local->cnt; i++) last += is_last_copy(plan, &local->items[i], md5s);
    if (last >= MANY && last > files / 2) {
        folder_warn(plan->f, "--delete",
                    "the bucket no longer has %" PRIu64 " of the %" PRIu64
                    " local files, so they go to " FOLDER_ASIDE "/; --force deletes them",
                    last, files);
        for (size_t i = 0; i < local->cnt; i++)
            local->items[i].set_aside |= is_last_copy(plan, &local->items[i], md5s);
    }
    free(md5s);
    return DSDN_OK;
}

/* ---- uploads ---- */

/* Programs that named no machine kept no state either.  In the folder's own bucket, it probably stored the
 * file. */
static bool predates_state(const struct folder_plan *plan, const struct folder_item *remote)
{
    return !plan->state.complete && plan->made_bucket && remote->writer == FOLDER_WRITER_UNNAMED &&
           remote->file.has_mode;
}

/* Copies would pile up if each night's backup is made in a new folder, and would keep withdrawn files
 * published. */
static bool history_suffices(const struct folder_plan *plan, const struct folder_item *remote)
{
    return !plan->state.complete && (remote->writer == FOLDER_WRITER_HERE || predates_state(plan, remote) ||
                                     folder_is_public(plan->place));
}

/* An earlier release or backup is put back.  If newer files stayed, the bucket would mix the two. */
static bool rolls_back(const struct folder_plan *plan, const struct folder_item *remote)
{
    bool is_ours = remote->writer == FOLDER_WRITER_HERE;
    if (!folder_is_public(plan->place)) return is_ours && plan->f->options.deletes;
    return (is_ours || !plan->state.complete) && bucket_settings(plan->place->bucket)->keep_ms;
}

static void displace(struct folder_plan *plan, struct folder_item *remote, bool needs_copy)
{
    if (!remote->file.size) return;
    remote->set_aside = needs_copy;
    plan->history_only += !needs_copy;
}

static void skip_stale(const struct folder_plan *plan, struct folder_item *local)
{
    local->todo = FOLDER_TODO_NOTHING;
    local->stale = true;
    plan->f->yielded++;
    folder_warn(plan->f, local->file.name,
                "not uploaded, because the bucket has a newer version; sync the other way to get it, or use "
                "--force to replace it");
}

static int judge_replacement(struct folder_plan *plan, struct folder_item *local, struct dsdn_error *error)
{
    struct folder_item *remote = local->twin;
    bool known = has_synced_content(remote), older = is_older(local, remote), same, untouched = false;
    if (known && (!older || !dsdn_load64(remote->record->stamp))) return DSDN_OK;
    if (plan->only_files && !older) return DSDN_OK;
    int rc = folder_same_content(plan, local, &same, error);
    if (!rc && !same && !known) rc = is_untouched(plan, local, &untouched, error);
    if (rc || same) return rc;
    if (plan->only_files)
        folder_warn(plan->f, local->tree->path,
                    "replaces a newer file, which stays only in the bucket's history");
    else if (known || ((untouched || older) && rolls_back(plan, remote))) /* an old copy takes its place */
        displace(plan, remote, !folder_is_public(plan->place));
    else if (untouched)
        skip_stale(plan, local);
    else if (older)
        plan->is_behind = local->set_aside = true;
    else
        displace(plan, remote, !history_suffices(plan, remote));
    plan->f->yielded += local->set_aside;
    return DSDN_OK;
}

static void judge_deletion(struct folder_plan *plan, struct folder_item *remote)
{
    if (!*remote->file.name || has_synced_content(remote)) return;
    if ((!plan->state.complete && !plan->is_behind) || remote->writer == FOLDER_WRITER_HERE) {
        displace(plan, remote, !history_suffices(plan, remote) && !folder_is_public(plan->place));
        return;
    }
    remote->todo = FOLDER_TODO_NOTHING;
    plan->f->yielded++;
    folder_warn(plan->f, remote->file.name,
                "not deleted, because another writer has added or changed it; sync the other way to get it, "
                "or use --force to delete it");
}

static int judge_remote(struct folder_plan *plan, struct folder_item *remote, struct dsdn_error *error)
{
    const struct folder_record *record = remote->record;
    if (!*remote->file.name && !plan->only_files) return DSDN_OK; /* the entry of the folder itself */
    bool accepted = record && record->flags & FOLDER_RECORD_ACCEPTS &&
                    dsdn_load64(record->accepted) == folder_stamp(&remote->file);
    if (accepted || (!remote->twin && !remote->todo && predates_state(plan, remote)))
        folder_state_synced(&plan->state, remote, &remote->content, 0);
    return remote->twin && remote->twin->todo == FOLDER_TODO_COPY
               ? judge_replacement(plan, remote->twin, error)
               : DSDN_OK;
}

/* Another machine may have turned the file into a folder, or its folder into a file. */
static int judge_addition(const struct folder_plan *plan, struct folder_item *local, struct dsdn_error *error)
{
    bool untouched = false;
    if (!was_synced(local) || !folder_plan_clashes(plan, local->file.name)) return DSDN_OK;
    int rc = is_untouched(plan, local, &untouched, error);
    if (untouched) skip_stale(plan, local);
    return rc;
}

static void warn_of_history(const struct folder_plan *plan)
{
    enum { HOUR_MS = 3600 * 1000 };
    folder_warn(
        plan->f, plan->place->name,
        "%" PRIu64
        " of the replaced or deleted files may be newer, or from another folder; the bucket's history "
        "keeps them for %" PRIu64 " hours",
        plan->history_only, bucket_settings(plan->place->bucket)->keep_ms / HOUR_MS);
}

/* ---- the whole ---- */

static bool is_displaced(const struct folder_item *item)
{
    return item->todo || (item->twin && item->twin->todo == FOLDER_TODO_COPY);
}

void folder_warn_of_discards(const struct folder_plan *plan)
{
    const char *example = NULL;
    uint64_t cnt = 0;
    for (size_t i = plan->to->cnt; *plan->state.path && i--;) {
        const struct folder_item *item = &plan->to->items[i];
        if (!is_displaced(item) || !item->file.size) continue;
        if (plan->uploads ? has_synced_content(item) : has_synced_stamp(item)) continue;
        example = item->file.name;
        cnt++;
    }
    if (!cnt) return;
    folder_warn(plan->f, "--force",
                "%" PRIu64
                " of the files that it replaces or deletes, such as %s, may have unsynced changes; %s",
                cnt, example, plan->uploads ? "only the bucket's history keeps them" : "no copies are kept");
}

int folder_plan_conflicts(struct folder_plan *plan, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = 0; i < plan->to->cnt && !rc; i++) {
        struct folder_item *item = &plan->to->items[i];
        if (plan->uploads)
            rc = judge_remote(plan, item, error);
        else if (is_displaced(item))
            rc = judge_local(plan, item, error);
    }
    for (size_t i = 0; plan->uploads && i < plan->to->cnt && !rc; i++)
        if (plan->to->items[i].todo) judge_deletion(plan, &plan->to->items[i]);
    for (size_t i = 0; plan->uploads && i < plan->from->cnt && !rc; i++) {
        struct folder_item *item = &plan->from->items[i];
        if (item->todo && !item->twin) rc = judge_addition(plan, item, error);
    }
    if (!rc && plan->history_only) warn_of_history(plan);
    return rc || plan->uploads || !plan->f->options.deletes ? rc : keep_last_copies(plan, error);
}
