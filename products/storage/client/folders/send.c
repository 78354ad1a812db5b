/* send.c: uploads files and folders. */
#include "products/storage/client/folders/send.h"

#include "products/storage/client/folders/database.h"
#include "products/storage/client/folders/holes.h"
#include "products/storage/client/folders/losses.h"
#include "products/storage/files/format/format.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- planning ---- */

static int add_source(struct sending *s, const struct folder_source *source, struct folder_tree *tree, struct dsdn_error *error)
{
    char prefix[FOLDER_KEY_CAP];
    struct stat st;
    if (stat(source->path, &st) != 0) return dsdn_fail_errno(error, errno, "opening %s", source->path);
    s->local.has_raw_names |= folder_escape(source->name, prefix, sizeof prefix);
    int rc = *source->name ? bucket_key_check(bucket_key_of(prefix), error) : DSDN_OK;
    if (rc) return dsdn_error_at(error, source->path, DSDN_NO_OFFSET), rc;
    tree->is_file = S_ISREG(st.st_mode);
    if (tree->is_file && folder_excluded(s->f, source->name)) return DSDN_OK;
    if (tree->is_file) return folder_items_add(&s->local, folder_item_of_stat(s->f, tree, source->name, &st), error);
    if (!S_ISDIR(st.st_mode)) return dsdn_fail(error, DSDN_E_USAGE, "%.200s is neither a file nor a folder; - reads standard input", source->path);
    (void)snprintf(prefix, sizeof prefix, "%s%s", source->name, *source->name ? "/" : "");
    return folder_scan(s->f, tree, prefix, NULL, &s->local, error);
}

/* Files that are named one by one are looked up, so that they cost nothing in a large bucket. */
static int index_destination(struct sending *s, bool only_files, struct dsdn_error *error)
{
    struct folder_losses losses = {.f = s->f, .bucket = s->place->bucket};
    int rc = DSDN_OK;
    if (!s->place->exists) return DSDN_OK;
    if (!only_files) rc = folder_index(s->f, s->place, false, &s->remote, error);
    for (size_t i = 0; only_files && i < s->local.cnt && !rc; i++) {
        const char *name = s->local.items[i].file.name;
        struct bucket_entry *entry;
        char key[FOLDER_KEY_CAP];
        if (folder_key(s->place, name, key, NULL)) continue; /* the upload reports it */
        rc = folder_entry(s->f, s->place, name, &entry, error);
        if (!rc) {
            struct folder_item item = folder_item_of_entry(s->f, folder_file_of_entry(s->place, name, entry), entry);
            if (!(rc = folder_mark_loss(&losses, entry, &item, error))) rc = folder_items_add(&s->remote, item, error);
        }
        if (rc == DSDN_E_NOT_FOUND) rc = DSDN_OK;
        free(entry);
    }
    return rc;
}

static int load_state(struct sending *s, const struct folder_source *sources, uint32_t cnt,
                      struct dsdn_error *error)
{
    s->conditional = !folder_mirrors(s->f);
    s->plan.root = cnt == 1 ? s->trees : NULL;
    folder_state_load(s->f, s->place, sources, cnt, &s->plan.state);
    if (s->plan.state.complete || cnt > 1 || !s->remote.cnt) return DSDN_OK;
    const struct folder_bucket own = {.settings = *bucket_settings(s->place->bucket), .exclusive = true};
    int rc = folder_check_bucket(s->f, s->place, &own, sources->path, error);
    s->plan.made_bucket = !rc;
    return rc == DSDN_E_EXISTS ? DSDN_OK : rc;
}

/* An exclusion does not withdraw what an earlier upload has published. */
static void warn_of_published(const struct sending *s)
{
    const struct folder_items *excluded = &s->plan.to_unlisted;
    for (size_t i = 0; i < excluded->cnt; i++) {
        const struct folder_file *file = &excluded->items[i].file;
        if (S_ISDIR(file->mode) || !folder_items_covering(&s->plan.from_unlisted, file->name)) continue;
        folder_warn(s->f, file->name, "excluded, but already public; `dsdn rm` removes such files");
        return;
    }
}

/* It takes over the items. */
static void adopt_scan(struct sending *s, struct folder_items *scanned)
{
    s->plan.from_unlisted = *scanned->unlisted;
    s->local = *scanned;
    s->local.unlisted = &s->plan.from_unlisted;
    *scanned->unlisted = (struct folder_items){0};
    *scanned = (struct folder_items){0};
    for (size_t i = 0; i < s->local.cnt; i++) {
        s->trees->is_file = s->local.items[i].tree->is_file;
        s->local.items[i].tree = s->trees;
    }
}

static int scan_sources(struct sending *s, const struct folder_source *sources, uint32_t cnt, bool publishes, struct dsdn_error *error)
{
    const struct folder_scope scope = {sources, cnt, s->place, publishes, s->f->options.deletes};
    int rc = folder_exclusions_open(s->f, scope, error);
    for (uint32_t i = 0; i < cnt && !rc; i++) {
        for (uint32_t j = 0; j < i; j++)
            if (strcmp(sources[i].name, sources[j].name) == 0)
                return dsdn_fail(error, DSDN_E_USAGE, "%.150s and %.150s would get the same name", sources[j].path, sources[i].path);
        rc = add_source(s, &sources[i], &s->trees[i], error);
    }
    folder_items_sort(&s->local);
    return rc;
}

static int plan(struct sending *s, const struct folder_source *sources, uint32_t cnt, struct folder_items *scanned, struct dsdn_error *error)
{
    bool only_files = true, publishes = s->is_public;
    if (scanned) adopt_scan(s, scanned);
    int rc = scanned ? DSDN_OK : scan_sources(s, sources, cnt, publishes, error);
    for (uint32_t i = 0; i < cnt; i++) only_files &= s->trees[i].is_file;
    if (!rc) rc = index_destination(s, only_files, error);
    s->plan.uploads = true;
    if (!rc && !scanned) rc = folder_plan_check_exclusions(&s->plan, error);
    if (!rc && !only_files) rc = load_state(s, sources, cnt, error);
    s->plan.only_files = only_files;
    if (!rc) rc = folder_plan_make(&s->plan, error);
    if (!rc) rc = folder_plan_losses(&s->plan, error);
    if (!rc && s->f->options.copy_database) folder_plan_databases(&s->plan);
    if (!rc && s->f->options.backup && !s->f->options.dry_run) rc = send_plan_reuse(s, error);
    if (!rc && publishes) warn_of_published(s);
    if (!rc && publishes) rc = send_check_secrets(s, error);
    /* `remote` shows neither what is above the place, nor the folders beside named files. */
    if (!rc)
        rc = only_files ? folder_warn_of_clashes(s->f, s->place, &s->local, NULL, error)
                        : send_check_name(s, "", error);
    return rc;
}

/* ---- doing it ---- */

/* A file that has become a folder, or the reverse, leaves the bucket with both. */
static void warn_of_clashes(const struct sending *s)
{
    const char *remedy = s->f->options.deletes ? "rename or remove one of them" : "`sync --delete` removes the old one";
    for (size_t i = 0; i < s->local.cnt; i++) {
        const struct folder_item *item = &s->local.items[i];
        if (!item->stale && folder_plan_clashes_at(&s->plan, item))
            folder_warn(s->f, item->file.name, FOLDER_CLASH "; %s", remedy);
    }
}

/* After a crash, the next run must not take these uploads for another writer's. */
static void record_intentions(struct sending *s)
{
    bool any = false;
    for (size_t i = 0; i < s->local.cnt; i++) {
        struct folder_item *item = &s->local.items[i];
        if (item->todo != FOLDER_TODO_COPY || item->set_aside) continue;
        if (!item->twin || folder_stamp(&item->twin->file) != folder_stamp(&item->file)) folder_state_accept(&s->plan.state, item);
        any = true;
    }
    if (any) folder_state_save(s->f, s->place, &s->plan.state);
}

/* A source that was unmounted or removed meanwhile is not stored, and its scan may have missed files. */
static void check_still_there(struct sending *s, struct folder_tree *tree)
{
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    bool had_files = false, has_files = false;
    folder_tree_close(tree);
    for (size_t i = 0; !tree->is_file && !has_files && i < s->local.cnt; i++) {
        const struct folder_item *item = &s->local.items[i];
        const char *leaf;
        struct stat st;
        if (item->tree != tree || S_ISDIR(item->file.mode)) continue;
        had_files = true;
        has_files = !folder_tree_enter(tree, item->file.name, false, &leaf, &ignored) && fstatat(tree->fd, leaf, &st, AT_SYMLINK_NOFOLLOW) == 0;
    }
    folder_tree_close(tree);
    if (has_files || !had_files) return;
    folder_report(s->f, FOLDER_FAILED, tree->path, "all its files have vanished, so nothing is deleted", 0);
    for (size_t i = 0; i < s->remote.cnt; i++) s->remote.items[i].todo = FOLDER_TODO_NOTHING;
}

static int send_deletions(struct sending *s, struct dsdn_error *error)
{
    for (uint32_t i = 0; (s->vanished || s->f->options.deletes) && i < s->tree_cnt; i++) check_still_there(s, &s->trees[i]);
    int rc = folder_hold_deletions(&s->plan, error);
    for (size_t i = 0; i < s->remote.cnt && !rc; i++)
        if (s->remote.items[i].todo) rc = send_deletion(s, &s->remote.items[i], error);
    return rc;
}

static int send_planned(struct sending *s, const struct folder_bucket *want, const char *origin, struct dsdn_error *error)
{
    struct folders *f = s->f;
    struct folder_tree *last = NULL;
    uint64_t changes = 0;
    for (size_t i = 0; i < s->remote.cnt; i++) changes += s->remote.items[i].todo != FOLDER_TODO_NOTHING;
    for (size_t i = 0; i < s->local.cnt; i++) {
        changes += s->local.items[i].todo != FOLDER_TODO_NOTHING;
        if (s->local.items[i].todo == FOLDER_TODO_COPY && !f->options.dry_run && !send_can_reuse(s, &s->local.items[i]))
            f->total += folder_upload_size(&s->local.items[i]);
    }
    int rc = f->options.dry_run ? DSDN_OK : folder_prepare_bucket(f, s->place, want, origin, f->total, changes, error);
    if (!rc && changes) record_intentions(s);
    for (size_t i = 0; changes && i < s->local.cnt && !rc; i++) {
        struct folder_item *item = &s->local.items[i];
        if (last && last != item->tree) folder_tree_close(last);
        last = item->tree;
        if (item->todo) rc = send_item(s, item, error);
    }
    if (f->total) f->total = f->done;
    if (rc || (changes && (rc = send_deletions(s, error)))) return rc;
    warn_of_clashes(s);
    folder_state_complete(&s->plan.state);
    folder_state_stage(f, s->place, &s->plan.state);
    return DSDN_OK;
}

int folder_send(struct folders *f, const struct folder_source *sources, uint32_t cnt, struct folder_place *place, const struct folder_bucket *want,
                struct dsdn_error *error)
{
    return send_sources(f, sources, cnt, NULL, place, want, error);
}

int send_sources(struct folders *f, const struct folder_source *sources, uint32_t cnt, struct folder_items *scanned, struct folder_place *place,
                 const struct folder_bucket *want, struct dsdn_error *error)
{
    const char *origin = cnt == 1 && !*sources->name && !*place->key ? sources->path : NULL;
    int rc = folder_check_bucket(f, place, want, origin, error);
    if (rc) return rc;
    struct sending s = {.f = f, .place = place, .trees = calloc(cnt, sizeof *s.trees), .tree_cnt = cnt, .piece = malloc((size_t)2 * BUCKET_FEED_MAX)};
    struct space_status status;
    space_status(f->space, NULL, &status);
    if (!f->sending) f->old_conflicts = status.conflicts;
    f->sending = true;
    s.is_public = want->settings.enc == DSDN_FILE_PLAIN;
    folder_plan_init(&s.plan, f, place, &s.local, &s.remote);
    folder_machine_load(f);
    for (uint32_t i = 0; s.trees && i < cnt; i++) folder_tree_init(&s.trees[i], f, sources[i].path);
    if (!s.trees || !s.piece)
        rc = folder_no_memory(error);
    else if (cnt == 1 && send_is_stream(sources))
        rc = send_stream(&s, sources, want, error);
    else if (!(rc = plan(&s, sources, cnt, scanned, error)))
        rc = send_planned(&s, want, origin, error);
    for (uint32_t i = 0; s.trees && i < cnt; i++) folder_tree_close(&s.trees[i]);
    folder_exclusions_close(f);
    send_free_reused(&s);
    folder_plan_free(&s.plan);
    free(s.trees);
    free(s.piece);
    return outgoing_end(&s.outgoing, rc, error);
}
