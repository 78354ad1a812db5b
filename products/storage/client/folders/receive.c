/* receive.c: downloads a folder, in the order of its packs.
 *
 * Files are written under temporary names.  One sync makes a whole batch of them durable, and only then do they get their names. */
#include "products/storage/client/folders/plan.h"

#include "products/storage/client/folders/compare.h"
#include "products/storage/client/folders/database.h"
#include "products/storage/client/folders/nodes.h"
#include "products/storage/client/folders/ownership.h"
#include "log/chunk_tree.h"
#include "log/key_guard.h"
#include "net/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/param.h>
#include <unistd.h>

enum {
    BATCH_FILES = 1024,
    BATCH_BYTES = 64 << 20,
    AHEAD_FIRST = 8 << 20, /* bytes that are fetched for the next files */
    AHEAD_MAX = 20 << 20,  /* a space has memory for little more */
    WAITED_MS = 50,        /* for the index or a file: the line needs more bytes ahead */
    RANGE_BYTES = 2 << 20, /* of one fetch */
    HEAD_BYTES = 4 << 20,  /* of a large file; its download fetches the rest ahead, ... */
    FILE_AHEAD = 14 << 20, /* ... and needs so much room for that */
    PART_CAP = 40,
};

struct receiving {
    struct folders *f;
    const struct folder_place *place;
    struct folder_tree tree;
    struct folder_items remote, local;
    struct folder_plan plan;
    struct folder_aside aside;
    int lock; /* the folder; -1: not open */

    struct folder_item **order; /* the files to copy */
    size_t cnt;
    size_t fetched;     /* those before have been prefetched ... */
    uint64_t ahead;     /* ... which costs so much for the ones that are not written yet */
    uint64_t window;    /* the limit of that */
    size_t named;       /* those before have their names, or have failed */
    uint64_t unnamed;   /* bytes */
    int volume;         /* a directory of the file system that is written to; -1: none */
    dev_t device;
    struct dsdn_output output; /* of the last file; it stays open only if its folder is not writable */
};

/* ---- batches ---- */

static void part_name(size_t at, char name[PART_CAP])
{
    (void)snprintf(name, PART_CAP, FOLDER_PART "%x-%zx", (unsigned)getpid(), at);
}

/* For a file in the entered directory. */
static void prepare_output(struct receiving *r, size_t at, struct dsdn_output *out)
{
    const char *name = r->order[at]->file.name, *slash = strrchr(name, '/');
    char part[PART_CAP];
    part_name(at, part);
    folder_tree_unlock(&r->tree);
    dsdn_output_prepare_at(out, r->tree.fd, slash ? slash + 1 : name, part, r->order[at]->replaces ? DSDN_OUTPUT_REPLACE : 0);
}

/* A name that the scan did not find may still be taken: by a folder, or by one that the file system considers equal. */
static int give_name(struct receiving *r, size_t at, bool is_last, struct dsdn_error *error)
{
    struct dsdn_output out;
    prepare_output(r, at, &out);
    int rc = r->order[at]->twin ? folder_set_aside(r->f, &r->aside, r->order[at]->twin, error) : DSDN_OK;
    if (rc) return rc;
    if (is_last) dsdn_output_take_over(&out, &r->output);
    return folder_name_part(r->f, r->place, &r->order[at]->file, &out, error);
}

/* Size and time are taken under the temporary name, where nobody can have edited the file. */
static struct folder_file as_written(const struct receiving *r, const struct folder_item *item,
                                     const char *part)
{
    struct stat st;
    bool found = r->tree.fd >= 0 && fstatat(r->tree.fd, part, &st, AT_SYMLINK_NOFOLLOW) == 0;
    return found ? folder_file_of_stat(item->file.name, &st) : item->file;
}

static int sync_volume(const struct receiving *r, struct dsdn_error *error)
{
    return r->volume < 0 ? DSDN_OK : dsdn_output_sync_volume(r->volume, r->tree.path, error);
}

/* Names the files before `end`, or removes them if they cannot be synced.  The next sync makes the names durable. */
static int end_batch(struct receiving *r, size_t end, struct dsdn_error *error)
{
    int rc = r->named < end ? sync_volume(r, error) : DSDN_OK;
    for (; r->named < end; r->named++) {
        struct folder_item *item = r->order[r->named];
        struct dsdn_error why = DSDN_ERROR_INIT;
        char part[PART_CAP];
        const char *leaf;
        if (!item->todo) continue;
        part_name(r->named, part);
        int failed = folder_tree_enter(&r->tree, item->file.name, false, &leaf, &why);
        struct folder_file written = as_written(r, item, part);
        if (!failed && (rc || (failed = give_name(r, r->named, r->named + 1 == end, &why)))) (void)unlinkat(r->tree.fd, part, 0);
        item->failed = rc || failed;
        if (!item->failed) written.ctime_hash = as_written(r, item, leaf).ctime_hash; /* naming changes it */
        if (!item->failed) folder_state_downloaded(&r->plan.state, item, &written);
        if (!rc) folder_report(r->f, failed ? FOLDER_FAILED : FOLDER_DOWNLOAD, item->file.name, failed ? why.message : NULL, item->file.size);
    }
    dsdn_output_close(&r->output);
    r->unnamed = 0;
    return rc;
}

/* Enters the directory of a file.  A batch stays on one file system. */
static int enter(struct receiving *r, size_t at, struct dsdn_error *error)
{
    const char *name = r->order[at]->file.name, *leaf;
    struct stat st;
    int rc = folder_tree_enter(&r->tree, name, true, &leaf, error);
    if (!rc && fstat(r->tree.fd, &st) != 0) return dsdn_fail_errno(error, errno, "reading its folder");
    if (rc || (r->volume >= 0 && st.st_dev == r->device)) return rc;
    if ((rc = end_batch(r, at, error)) || (rc = sync_volume(r, error))) {
        r->f->stopped = true;
        return rc;
    }
    if (r->volume >= 0) close(r->volume);
    r->volume = -1;
    r->device = st.st_dev;
    if ((rc = folder_tree_enter(&r->tree, name, true, &leaf, error))) return rc;
    return (r->volume = fcntl(r->tree.fd, F_DUPFD_CLOEXEC, 0)) >= 0 ? DSDN_OK : dsdn_fail_errno(error, errno, "opening its folder");
}

/* ---- fetching ahead ---- */

static int compare_places(const void *a, const void *b)
{
    const struct folder_item *x = *(struct folder_item *const *)a, *y = *(struct folder_item *const *)b;
    if (x->first.pack != y->first.pack) return x->first.pack < y->first.pack ? -1 : 1;
    return x->first.offset != y->first.offset ? (x->first.offset < y->first.offset ? -1 : 1) : (x > y) - (x < y);
}

static struct bucket_span span_at(const struct receiving *r, size_t at)
{
    struct bucket_span span = r->order[at]->first;
    if (span.len > HEAD_BYTES) span.len = HEAD_BYTES;
    return span;
}

static bool continues(const struct receiving *r, size_t at)
{
    if (!at) return false;
    struct bucket_span before = span_at(r, at - 1), span = span_at(r, at);
    return span.pack == before.pack && span.offset <= (uint64_t)before.offset + before.len + DSDN_LEAF_BYTES / 16;
}

static uint64_t cost_at(const struct receiving *r, size_t at)
{
    return MIN(r->order[at]->first.len, FILE_AHEAD) + (continues(r, at) ? 0 : (uint64_t)DSDN_LEAF_BYTES);
}

static void widen_if_waited(struct receiving *r, uint64_t since_ms)
{
    if (clock_ticks() - since_ms >= WAITED_MS) r->window = MIN(2 * r->window, AHEAD_MAX);
}

/* Neighbours in a pack are fetched together. */
static void fetch_ahead(struct receiving *r)
{
    while (r->fetched < r->cnt && r->ahead + RANGE_BYTES <= r->window) {
        struct bucket_span range = span_at(r, r->fetched);
        do {
            struct bucket_span span = span_at(r, r->fetched);
            if (span.offset - range.offset + span.len > range.len) range.len = span.offset - range.offset + span.len;
            r->ahead += cost_at(r, r->fetched++);
        } while (r->fetched < r->cnt && range.len < RANGE_BYTES && continues(r, r->fetched));
        if (range.len) bucket_prefetch(r->place->bucket, range);
    }
}

/* ---- files ---- */

static int write_part(struct receiving *r, size_t at, struct dsdn_error *error)
{
    struct folder_item *item = r->order[at];
    struct bucket_entry *entry;
    int rc = folder_entry(r->f, r->place, item->file.name, &entry, error);
    if (!rc && !(rc = enter(r, at, error))) {
        item->file = folder_file_of_entry(r->place, item->file.name, entry); /* it may be newer than the list */
        item->content = folder_content_of(entry);
        prepare_output(r, at, &r->output);
        rc = folder_fetch_part(r->f, r->place, entry, &item->file, &r->output, error);
    }
    free(entry);
    if (rc) item->todo = FOLDER_TODO_NOTHING;
    item->failed = rc != DSDN_OK;
    r->unnamed += item->file.size;
    return folder_excuse(r->f, item->file.name, rc, error);
}

static int copy_files(struct receiving *r, struct dsdn_error *error)
{
    size_t at = 0;
    int rc = DSDN_OK;
    if (!(r->order = (struct folder_item **)calloc(r->remote.cnt + 1, sizeof(struct folder_item *)))) return folder_no_memory(error);
    for (size_t i = 0; i < r->remote.cnt; i++) {
        struct folder_item *item = &r->remote.items[i];
        if (item->todo != FOLDER_TODO_COPY || S_ISDIR(item->file.mode) || folder_is_made_as_node(item)) continue;
        r->order[r->cnt++] = item;
        r->f->total += item->file.size;
    }
    qsort((void *)r->order, r->cnt, sizeof(struct folder_item *), compare_places);
    while (at < r->cnt && !rc) {
        fetch_ahead(r);
        const uint64_t begun_ms = clock_ticks();
        rc = write_part(r, at, error);
        widen_if_waited(r, begun_ms);
        r->ahead -= cost_at(r, at++);
        if (!rc && (at - r->named >= BATCH_FILES || r->unnamed >= BATCH_BYTES || r->output.is_open)) rc = end_batch(r, at, error);
        if (!rc) rc = folder_work(r->f, FOLDER_FILE_WORK, error);
    }
    int ended = end_batch(r, at, rc ? NULL : error); /* what is complete is kept for the next run */
    if (!rc && !ended) return sync_volume(r, error);
    return rc ? rc : ended;
}

/* ---- folders, attributes and deletions ---- */

static int restore(struct receiving *r, const struct folder_item *item, struct dsdn_error *error)
{
    const char *leaf;
    struct stat st;
    int fd = -1, rc = S_ISDIR(item->file.mode) ? folder_tree_enter(&r->tree, item->file.name, true, &leaf, error)
                                               : folder_tree_open(&r->tree, item->file.name, &fd, &st, error);
    if (!rc) folder_restore(r->f, fd < 0 ? r->tree.fd : fd, &item->file);
    if (fd >= 0) close(fd);
    return rc;
}

static int rehearse(struct receiving *r, struct folder_item *item, struct dsdn_error *error)
{
    if (item->twin) return folder_set_aside(r->f, &r->aside, item->twin, error);
    item->failed = folder_plan_clashes(&r->plan, item->file.name);
    return item->failed ? dsdn_fail(error, DSDN_E_EXISTS, "a local file or folder is in its way") : DSDN_OK;
}

/* Folders get their modes before any file is in them. */
static int restore_all(struct receiving *r, struct dsdn_error *error)
{
    bool dry_run = r->f->options.dry_run;
    int rc = DSDN_OK;
    for (size_t i = 0; i < r->remote.cnt && !rc; i++) {
        struct folder_item *item = &r->remote.items[i];
        bool copies = item->todo == FOLDER_TODO_COPY;
        if (copies ? !dry_run && !S_ISDIR(item->file.mode) : !item->todo || !r->f->options.replaces) continue;
        rc = dry_run ? rehearse(r, item, error) : restore(r, item, error);
        item->failed |= rc && copies && r->f->options.exact;
        if (!rc) folder_state_synced(&r->plan.state, item, &item->content, folder_stamp(&item->file));
        if (!rc) folder_report(r->f, copies ? FOLDER_DOWNLOAD : FOLDER_UPDATE, item->file.name, NULL, item->file.size);
        rc = folder_excuse(r->f, item->file.name, rc, error);
        if (!rc) rc = folder_work(r->f, FOLDER_ITEM_WORK, error);
    }
    return rc;
}

static bool is_own_key(struct receiving *r, const struct folder_item *item, const char *leaf)
{
    struct stat st;
    if (fstatat(r->tree.fd, leaf, &st, AT_SYMLINK_NOFOLLOW) != 0 || !dsdn_key_guard_has_file(&st)) return false;
    folder_report(r->f, FOLDER_WARNING, item->file.name, "not deleted, because it is your secret key; " DSDN_KEY_GUARD_OVERRIDE, 0);
    return true;
}

/* A folder stays if something has appeared in it. */
static int delete_one(struct receiving *r, struct folder_item *item, struct dsdn_error *error)
{
    char name[FOLDER_KEY_CAP];
    const char *leaf;
    bool is_folder = S_ISDIR(item->file.mode);
    (void)snprintf(name, sizeof name, "%.*s", (int)strlen(item->file.name) - is_folder, item->file.name);
    int rc = folder_tree_enter(&r->tree, name, false, &leaf, error);
    if (rc || is_own_key(r, item, leaf)) return rc;
    if (!r->f->options.dry_run) folder_tree_unlock(&r->tree);
    if ((rc = folder_set_aside(r->f, &r->aside, item, error))) return rc;
    if (!r->f->options.dry_run && !item->set_aside && unlinkat(r->tree.fd, leaf, is_folder ? AT_REMOVEDIR : 0) != 0)
        return errno == ENOTEMPTY || errno == ENOENT ? DSDN_OK : dsdn_fail_errno(error, errno, "deleting it");
    folder_state_forget(&r->plan.state, item->record);
    item->deleted = true;
    folder_report(r->f, FOLDER_DELETE, item->file.name, NULL, item->file.size);
    return DSDN_OK;
}

/* Does the planned deletions among the local items from `first` to before `end`, each folder after its content. */
static int delete_range(struct receiving *r, size_t first, size_t end, struct dsdn_error *error)
{
    int rc = folder_turn(r->f, error); /* it fails if the plan rests on a row that could not be fetched */
    while (end-- > first && !rc) {
        struct folder_item *item = &r->local.items[end];
        if (item->todo) rc = folder_excuse(r->f, item->file.name, delete_one(r, item, error), error);
        item->todo = FOLDER_TODO_NOTHING;
        if (!rc) rc = folder_work(r->f, FOLDER_ITEM_WORK, error);
    }
    return rc;
}

/* The same for all names that a file system may take for one.  For free(); NULL: no memory. */
static char *folded_path(const char *name)
{
    char *folded = folder_folded_name(name);
    if (folded && *folded && folded[strlen(folded) - 1] == '/') folded[strlen(folded) - 1] = 0;
    return folded;
}

/* Takes the first file or folder on the way to `name` that the scan did not find.  Adds it if something else has its name. */
static int note_if_taken(struct receiving *r, const char *name, struct folder_items *taken, struct dsdn_error *error)
{
    struct dsdn_error ignored = DSDN_ERROR_INIT; /* the copy reports it */
    char path[FOLDER_KEY_CAP];
    const char *leaf;
    struct stat st;
    size_t len = 0;
    do {
        len += strcspn(name + len, "/");
        len += name[len] == '/';
        (void)snprintf(path, sizeof path, "%.*s", (int)len, name);
    } while (name[len] && folder_items_find(&r->local, path));
    if (path[len - 1] == '/') path[len - 1] = 0;
    if (folder_tree_enter(&r->tree, path, false, &leaf, &ignored) || fstatat(r->tree.fd, leaf, &st, AT_SYMLINK_NOFOLLOW) != 0) return DSDN_OK;
    char *folded = folded_path(path);
    int rc = folded ? folder_items_add(taken, (struct folder_item){.file.name = folded}, error) : folder_no_memory(error);
    free(folded);
    return rc;
}

/* Only what occupies a needed name is deleted before the download: a file where a folder belongs, the reverse, or another spelling. */
static int delete_obstacles(struct receiving *r, struct dsdn_error *error)
{
    struct folder_items taken = {.cnt = 0};
    int rc = DSDN_OK;
    for (size_t i = 0; r->local.cnt && i < r->remote.cnt && !rc; i++) {
        const struct folder_item *item = &r->remote.items[i];
        if (item->todo == FOLDER_TODO_COPY && !item->replaces) rc = note_if_taken(r, item->file.name, &taken, error);
        if (!rc) rc = folder_work(r->f, FOLDER_ITEM_WORK, error);
    }
    folder_items_sort(&taken);
    for (size_t i = 0; taken.cnt && i < r->local.cnt && !rc; i++) {
        const struct folder_file *file = &r->local.items[i].file;
        if (!r->local.items[i].todo) continue;
        char *folded = folded_path(file->name);
        if (!folded) {
            rc = folder_no_memory(error);
        } else if (folder_items_find(&taken, folded)) {
            size_t end = i + 1;
            while (S_ISDIR(file->mode) && end < r->local.cnt && strncmp(r->local.items[end].file.name, file->name, strlen(file->name)) == 0) end++;
            rc = delete_range(r, i, end, error);
        }
        free(folded);
    }
    folder_items_free(&taken);
    return rc;
}

/* This comes last, because a deleted file may be the only local copy of one that the bucket has under a new name. */
static int delete_rest(struct receiving *r, struct dsdn_error *error)
{
    int rc = folder_hold_deletions(&r->plan, error);
    return rc ? rc : delete_range(r, 0, r->local.cnt, error);
}

/* ---- the whole ---- */

static int check_not_replacing(const struct receiving *r, struct dsdn_error *error)
{
    const char *first = NULL;
    uint64_t cnt = 0;
    for (size_t i = r->remote.cnt; i--;) {
        const struct folder_item *item = &r->remote.items[i];
        if (item->todo != FOLDER_TODO_COPY || !item->replaces) continue;
        first = item->file.name;
        cnt++;
    }
    if (!first || r->f->options.replaces) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_EXISTS, "%" PRIu64 " of the files in %.100s would be replaced, such as %.100s", cnt, r->tree.path, first);
}

/* The lock keeps a second download from removing the temporary files of the first. */
static int open_folder(struct receiving *r, struct dsdn_error *error)
{
    const char *path = r->tree.path;
    if (r->f->options.dry_run && access(path, F_OK) != 0) return DSDN_OK;
    if (!r->f->options.dry_run) {
        if (mkdir(path, folder_is_public(r->place) ? 0777 : 0700) != 0 && errno != EEXIST) return dsdn_fail_errno(error, errno, "creating %s", path);
        if ((r->lock = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0) return dsdn_fail_errno(error, errno, "opening the folder %s", path);
        if (flock(r->lock, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
            return dsdn_fail(error, DSDN_E_LOCKED, "another command has locked the folder %.200s", path);
    }
    int rc = folder_scan(r->f, &r->tree, "", &r->remote, &r->local, error);
    folder_items_sort(&r->local);
    r->tree.is_new = !r->local.cnt && !r->plan.to_unlisted.cnt;
    return rc;
}

/* Deletions come after the last batch.  Without a batch, new folders and attributes are not synced yet either. */
static int sync_other_changes(const struct receiving *r, struct dsdn_error *error)
{
    const struct folder_totals *done = &r->f->totals;
    bool is_needed = done->deleted || r->f->restored_owners || (r->volume < 0 && (done->copied || done->updated));
    return r->lock >= 0 && is_needed ? dsdn_output_sync_volume(r->lock, r->tree.path, error) : DSDN_OK;
}

static int plan(struct receiving *r, struct dsdn_error *error)
{
    struct folder_state *state = &r->plan.state;
    r->plan.root = &r->tree;
    folder_state_load(r->f, r->place, &(struct folder_source){r->tree.path, "", -1}, 1, state);
    int rc = folder_plan_make(&r->plan, error);
    if (!rc) rc = check_not_replacing(r, error);
    if (!rc) rc = folder_find_leaders(&r->remote, error);
    if (rc) return rc;
    /* If the download ends early, the files that it has not brought back must not count as deleted here. */
    for (size_t i = 0; i < r->remote.cnt; i++)
        if (!r->remote.items[i].twin) folder_state_forget(state, r->remote.items[i].record);
    folder_state_complete(state);
    folder_state_save(r->f, r->place, state);
    return DSDN_OK;
}

/* Whoever downloads an earlier state and uploads it means to replace the present one. */
static int accept_present(struct receiving *r, struct dsdn_error *error)
{
    struct folder_place present = *r->place;
    struct folder_items list = {.cnt = 0};
    int rc;
    FOLDER_AWAIT(rc, r->f, error, space_visit(r->f->space, &present.id, NULL, &present.bucket, error));
    if (rc) return r->f->stopped ? rc : DSDN_OK;
    rc = folder_index(r->f, &present, false, &list, error);
    folder_state_attach(&r->plan.state, &list);
    for (size_t i = 0; i < list.cnt && !rc; i++) {
        const struct folder_item *local = folder_items_find(&r->local, list.items[i].file.name);
        if (!local || local->twin || local->deleted) folder_state_accept(&r->plan.state, &list.items[i]);
    }
    folder_state_save(r->f, &present, &r->plan.state);
    folder_items_free(&list);
    folder_release(&present);
    return r->f->stopped ? rc : DSDN_OK;
}

int folder_receive(struct folders *f, const struct folder_place *place, const char *path, struct dsdn_error *error)
{
    struct receiving r = {.f = f, .place = place, .lock = -1, .volume = -1, .window = AHEAD_FIRST};
    folder_tree_init(&r.tree, f, path);
    folder_plan_init(&r.plan, f, place, &r.remote, &r.local);
    const struct folder_source local = {path, "", -1};
    const struct folder_scope scope = {&local, 1, place, .deletes = f->options.deletes};
    int rc = folder_check_exists(place, error);
    if (!rc) rc = folder_exclusions_open(f, scope, error);
    const uint64_t begun_ms = clock_ticks();
    if (!rc) rc = folder_index(f, place, false, &r.remote, error);
    widen_if_waited(&r, begun_ms);
    if (!rc) rc = folder_screen(f, &r.remote, error);
    if (!rc) rc = open_folder(&r, error);
    if (!rc) rc = folder_plan_check_exclusions(&r.plan, error);
    if (!rc) rc = plan(&r, error);
    if (!rc && f->options.deletes) rc = delete_obstacles(&r, error);
    folder_tree_close(&r.tree); /* an unlocked folder gets its mode back before that is changed */
    if (!rc) rc = restore_all(&r, error);
    if (!rc && !f->options.dry_run) rc = copy_files(&r, error);
    if (!rc && !f->options.dry_run) rc = folder_make_nodes(&r.plan, &r.aside, error);
    if (!rc && f->options.deletes) rc = delete_rest(&r, error);
    if (!rc && f->options.exact) folder_remove_companions(f, &r.tree, &r.remote, &r.local);
    if (!rc && f->options.exact && !f->options.dry_run) rc = folder_compare_restored(f, path, &r.remote, NULL, error);
    if (!rc) rc = folder_ownership_restore(f, place, &r.tree, &r.remote, error);
    if (!rc) rc = sync_other_changes(&r, error);
    if (!rc && f->host.rewind && !f->totals.failed && !f->options.dry_run) rc = accept_present(&r, error);
    if (!rc) folder_state_save(f, place, &r.plan.state); /* the files are durable only now */
    if (r.lock >= 0) close(r.lock);
    if (r.volume >= 0) close(r.volume);
    folder_tree_close(&r.tree);
    folder_exclusions_close(f);
    folder_plan_free(&r.plan);
    free((void *)r.order);
    return rc;
}
