#include "products/storage/client/buckets/bucket_restore.h"

#include "products/storage/client/buckets/bucket_versions.h"
#include "products/storage/client/buckets/space_guest.h"
#include "products/storage/client/buckets/space_writers.h"
#include "client/describe.h"
#include "products/storage/files/format/format.h"
#include "views/events.h"

#include <inttypes.h>
#include <stdlib.h>

enum { FUND_FILES = 4096 /* that an undeletion pays for at a time */ };

static bool is_dry(const struct restoration *r)
{
    return !r->space->options.writes;
}

static uint64_t generation_of(const struct client_space *s, const struct bucket *bucket)
{
    struct space_status status;
    space_status(s->space, bucket, &status);
    return status.generation;
}

static void count(struct restoration *r, const struct restore_step *step)
{
    uint64_t *const totals[RESTORE_ACTIONS] = {
        [RESTORE_COPY] = &r->restored,  [RESTORE_UNCOVER] = &r->restored,
        [RESTORE_DELETE] = &r->deleted, [RESTORE_SAME] = &r->unchanged,
        [RESTORE_NEWER] = &r->newer,    [RESTORE_REMOVED] = &r->unavailable};
    ++*totals[step->action];
    if (r->each && step->action != RESTORE_SAME && step->action != RESTORE_NEWER) r->each(r->self, step);
}

/* A copy costs only its entry, unless it has to be sealed. */
static int fund(const struct restoration *r, const struct bucket_settings *settings, uint64_t bytes,
                uint64_t files, struct dsdn_error *error)
{
    bool seals = settings->features.lock.mode == BUCKET_LOCK_COMPLIANCE;
    const struct space_need need = {
        .bytes = seals ? bytes : 0, .files = files, .copies = bucket_copies(settings), .settings = settings};
    return client_space_fund(r->space, &need, error);
}

/* ---- sharing the bucket with its gateway ---- */

/* A dry run flushes nothing, and so compares with an older state than a real one. */
static int warn_of_unpublished(const struct restoration *r, const char *name, struct dsdn_error *error)
{
    const struct dsdn *a = r->space->client;
    const struct writers_query query = {.bucket = name, .lenient = true, .variable = r->variable};
    struct writers_backlog others;
    struct space_status here;
    int rc = client_space_ask_writers(r->space, &query, &others, error);
    if (rc) return rc;
    space_status(r->space->space, r->bucket, &here);
    uint64_t cnt = here.unpublished_cnt + others.unpublished_cnt;
    if (cnt)
        agent_warn(a, TR(a, "warning: this dry run may leave out %s that the network lacks, and a real run does not; run `dsdn bucket flush` first"),
                   TR_COUNTED(a, cnt, "change", "changes"));
    return DSDN_OK;
}

/* Deletions that a gateway still has in its spool would otherwise follow the restore. */
static int begin(struct restoration *r, struct dsdn_error *error)
{
    char name[BUCKET_NAME_MAX + 1];
    memcpy(name, bucket_settings(r->bucket)->name, sizeof name);
    if (!dsdn_equal32(bucket_id(r->bucket)->owner, r->space->key.public_key))
        return dsdn_fail(error, DSDN_E_LOCKED,
                         "bucket %s belongs to another key or space, and can only be read", name);
    int rc = *r->path ? bucket_key_check(bucket_key_of(r->path), error) : DSDN_OK;
    if (rc) return rc;
    return is_dry(r) ? warn_of_unpublished(r, name, error)
                     : client_guest_begin(r->space, name, r->variable, r->gateway, error);
}

static int publish(const struct restoration *r, struct dsdn_error *error)
{
    return client_guest_publish(r->space, r->bucket, r->gateway, error);
}

/* ---- earlier states ---- */

/* A bucket that was created again may be meant for other people. */
static int check_readers(const struct bucket_settings *now, const struct bucket_settings *then,
                         struct dsdn_error *error)
{
    uint32_t common = 0;
    if (now->deleted || now->created_ms == then->created_ms) return DSDN_OK;
    for (uint32_t i = 0; i < now->reader_cnt; i++)
        for (uint32_t j = 0; j < then->reader_cnt; j++)
            common += dsdn_equal32(now->readers[i], then->readers[j]);
    if (common == now->reader_cnt && (now->enc == DSDN_FILE_PLAIN) == (then->enc == DSDN_FILE_PLAIN))
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "bucket %s has other readers now than it had then; download the files with `dsdn "
                     "sync dsdn://%s FOLDER --at WHEN`",
                     then->name, then->name);
}

static int compare(struct restoration *r, const struct restore_request *request, uint64_t *copied_bytes,
                   struct dsdn_error *error)
{
    struct restore_plan *plan = restore_plan_new(r->bucket, request);
    int rc = plan ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a restore");
    while (!rc) {
        struct restore_step step;
        CLIENT_SPACE_AWAIT(rc, r->space, error, restore_plan_next(plan, &step, error));
        if (rc || !step.entry) break;
        count(r, &step);
        if (step.action == RESTORE_COPY && request->mode != RESTORE_BUCKET) *copied_bytes += step.entry->size;
    }
    restore_plan_free(plan);
    return rc;
}

static int check_found(const struct restoration *r, struct dsdn_error *error)
{
    const struct dsdn *a = r->space->client;
    bool had_keys = r->restored || r->unchanged;
    if (!had_keys && !r->generation)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "that state of the bucket is no longer kept, and no version is left from then; see `dsdn bucket history`");
    if (!had_keys && *r->path && !r->deleted)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "the bucket had no key or folder \"%.200s\" then", r->path);
    if (!r->generation)
        agent_warn(
            a, "%s",
            TR(a,
               "warning: no commit of that time is kept, so versions are used; a file whose versions begin later counts as new"));
    return DSDN_OK;
}

/* Without history and versions, only a snapshot keeps what the restore replaces. */
static int keep_present(struct restoration *r, struct dsdn_error *error)
{
    const struct dsdn *a = r->space->client;
    uint64_t serial;
    int rc;
    (void)snprintf(r->undo, sizeof r->undo, "before-restore-%" PRIu64, generation_of(r->space, r->bucket));
    if (is_dry(r)) return DSDN_OK;
    CLIENT_SPACE_AWAIT(rc, r->space, error, bucket_snapshot_create(r->bucket, r->undo, &serial, error));
    if (rc || (rc = publish(r, error))) return rc;
    agent_warn(a, TR(a, "the bucket keeps no history, so its present files stay in the snapshot %s, which costs rent until you delete it"), r->undo);
    return DSDN_OK;
}

static int prepare_undo(struct restoration *r, enum restore_mode mode, struct dsdn_error *error)
{
    const struct bucket_settings *now = bucket_settings(r->bucket);
    if (now->keep_ms)
        (void)snprintf(r->undo, sizeof r->undo, "commit:%" PRIu64, generation_of(r->space, r->bucket));
    else if (now->features.versioning)
        event_time(clock_time() - 1, r->undo, sizeof r->undo);
    else if (mode != RESTORE_MISSING) /* which replaces nothing */
        return keep_present(r, error);
    return DSDN_OK;
}

/* The data matters more than a tier that the network can no longer give. */
static int create_again(struct client_space *s, struct bucket_settings settings, struct dsdn_error *error)
{
    int rc;
    if (settings.features.tier && space_check_features(s->space, &settings, NULL) == DSDN_E_INCOMPLETE) {
        agent_warn(s->client, "%s", TR(s->client, "warning: the bucket returns without its tier, which the network cannot give now"));
        settings.features.tier = 0;
    }
    CLIENT_SPACE_AWAIT(rc, s, error, space_create(s->space, &settings, NULL, NULL, error));
    return rc;
}

/* `settings` are those that the bucket will have. */
static int commit(struct restoration *r, const struct restore_request *request,
                  const struct bucket_settings *settings, uint64_t copied_bytes, struct dsdn_error *error)
{
    struct client_space *s = r->space;
    bool creates = bucket_settings(r->bucket)->deleted;
    if (!creates && !r->restored && !r->deleted) return DSDN_OK;
    int rc = creates ? DSDN_OK : prepare_undo(r, request->mode, error);
    if (rc || is_dry(r)) return rc;
    rc = fund(r, settings, copied_bytes, r->restored + r->deleted, error);
    if (!rc) rc = client_space_turn(s, error); /* the new versions are dated after `undo` */
    if (!rc && creates) rc = create_again(s, *settings, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, s, error, bucket_restore(r->bucket, request, copied_bytes, NULL, error));
    if (rc || (rc = publish(r, error)) != DSDN_E_EXISTS) return rc;
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE,
        "nothing was restored, because the bucket or some data of that state has been deleted meanwhile");
}

int client_bucket_restore(struct restoration *r, const struct client_moment *moment, enum restore_mode mode,
                          struct dsdn_error *error)
{
    struct restore_request request = {.mode = mode};
    struct bucket *past = NULL;
    uint64_t copied_bytes = 0;
    int rc = begin(r, error);
    if (!rc) rc = client_bucket_source(r->space, r->bucket, moment, &request, &past, error);
    bool creates = bucket_settings(r->bucket)->deleted;
    (void)snprintf(request.path, sizeof request.path, "%s", r->path);
    if (creates && !*r->path && !dsdn_zero32(request.root)) {
        request.mode = RESTORE_BUCKET;
        memset(request.next_root, 0, sizeof request.next_root);
    }
    if (past) r->generation = generation_of(r->space, past);
    if (!rc && past) rc = check_readers(bucket_settings(r->bucket), bucket_settings(past), error);
    if (!rc) rc = compare(r, &request, &copied_bytes, error);
    if (!rc) rc = check_found(r, error);
    if (!rc)
        rc = commit(r, &request, bucket_settings(creates && past ? past : r->bucket), copied_bytes, error);
    bucket_release(past);
    return rc;
}

int client_bucket_check_restored(const struct restoration *r, struct dsdn_error *error)
{
    if (!r->unavailable) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "the version of that time has been removed for %" PRIu64
                     " of the files, which stay as they are%s",
                     r->unavailable, is_dry(r) ? "" : "; the others are restored");
}

/* ---- single files ---- */

/* The space is funded only when it has to be, since removing a marker needs no new lock. */
static int bring_back(struct restoration *r, const struct bucket_entry *entry,
                      int (*write)(struct bucket *, const struct bucket_entry *, struct dsdn_error *),
                      struct dsdn_error *error)
{
    int rc = DSDN_OK;
    if (!is_dry(r)) CLIENT_SPACE_AWAIT(rc, r->space, error, write(r->bucket, entry, error));
    if (rc == DSDN_E_INCOMPLETE &&
        !(rc = fund(r, bucket_settings(r->bucket), entry->size, FUND_FILES, error)))
        CLIENT_SPACE_AWAIT(rc, r->space, error, write(r->bucket, entry, error));
    if (rc && rc != DSDN_E_EXISTS) return rc;
    count(r, &(struct restore_step){rc ? RESTORE_SAME : RESTORE_COPY, entry});
    return DSDN_OK;
}

/* *has_others: it has passed over keys in the folder. */
static int undelete_keys(struct restoration *r, bool recursive, bool *has_others, struct dsdn_error *error)
{
    struct deleted_search *search = deleted_search_new(r->bucket, r->path);
    int rc = search ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a listing");
    while (!rc && (recursive || !r->restored)) {
        struct deleted_key found;
        CLIENT_SPACE_AWAIT(rc, r->space, error, deleted_search_next(search, &found, error));
        if (rc || !found.entry) break;
        if (recursive || found.entry->key.len == strlen(r->path))
            rc = bring_back(r, found.entry, bucket_undelete_key, error);
        else
            *has_others = true;
        free(found.entry);
    }
    deleted_search_free(search);
    return rc;
}

int client_bucket_undelete(struct restoration *r, bool recursive, struct dsdn_error *error)
{
    const struct bucket_settings *settings = bucket_settings(r->bucket);
    bool has_others = false;
    int rc = begin(r, error);
    if (!rc && settings->deleted)
        return dsdn_fail(error, DSDN_E_NOT_FOUND,
                         "the bucket has been deleted; `dsdn bucket undelete %s` brings it back",
                         settings->name);
    if (rc || (rc = undelete_keys(r, recursive || bucket_path_is_folder(r->path), &has_others, error)))
        return rc;
    if (r->restored) return is_dry(r) ? DSDN_OK : publish(r, error);
    if (has_others)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "\"%.200s\" is a folder; add a slash to bring back all its deleted files", r->path);
    return dsdn_fail(error, DSDN_E_NOT_FOUND,
                     "no version or kept commit has a deleted file at dsdn://%s/%.200s", settings->name,
                     r->path);
}

int client_bucket_revert(struct restoration *r, const char *version, struct dsdn_error *error)
{
    struct bucket_entry *entry = NULL;
    int rc = begin(r, error);
    if (rc || (rc = client_version_get(r->space, r->bucket, r->path, version, &entry, error))) return rc;
    if (version_is_marker(entry))
        rc = dsdn_fail(error, DSDN_E_USAGE, "that version is a delete marker");
    else if (!version_replaced_ms(entry))
        r->unchanged++;
    else if (!(rc = bring_back(r, entry, bucket_revert_key, error)) && !is_dry(r))
        rc = publish(r, error);
    free(entry);
    return rc;
}

void client_describe_restoration(struct dsdn_text *t, const struct restoration *r)
{
    dsdn_text_member_u64(t, "generation", r->generation);
    dsdn_text_member_u64(t, "restored", r->restored);
    dsdn_text_member_u64(t, "skipped", r->unchanged);
    dsdn_text_member_u64(t, "deleted", r->deleted);
    dsdn_text_member_u64(t, "newer", r->newer);
    client_describe_name(t, "undo", *r->undo && !is_dry(r) ? r->undo : NULL);
}
