/* restore.c: records a restore in the spool, and gives its commit the changes.
 *
 * A run is written in key order, but one key's changes lie in up to three parts of the index.  So the plan is
 * gone through once for each part, and only the changes of one key are ever in memory. */
#include "products/storage/buckets/restore_private.h"

#include "log/text/number.h"
#include "products/storage/buckets/lifecycle.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum part { PART_KEYS, PART_NULL_VERSIONS, PART_VERSIONS, PARTS };

struct restoring {
    struct restore_request request;
    struct version_lock lock; /* of new versions */
    struct draft draft;       /* the changes of one key */
    const struct pending_key *next;

    enum part part;
    bool has_changes[PARTS];
    struct restore_plan *plan;
    struct restore_step step; /* without an entry: it has been drafted */
    bool expires;

    struct bucket_commit source; /* for RESTORE_BUCKET, which needs no plan */
    struct bucket_cursor *cursor;
};

static int fail_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a restore");
}

/* ---- the request ---- */

int bucket_restore(struct bucket *b, const struct restore_request *request, uint64_t copied_bytes,
                   uint64_t *serial, struct dsdn_error *error)
{
    enum { FIELDS = 5, FLAGS = TRANSACTION_RESTORES | TRANSACTION_AS_GUEST };
    static const uint8_t key[] = {BUCKET_INTERNAL, BUCKET_REQUESTS};
    char root[65], next[65], at[21], mode[] = {(char)('0' + request->mode), 0};
    struct bucket_attribute attributes[FIELDS + LOCK_ATTRIBUTES_MAX] = {
        {":root", root}, {":next", next}, {":at", at}, {":mode", mode}, {":path", request->path}};
    struct bucket_entry entry = {.key = {key, sizeof key}, .kind = BUCKET_OBJECT, .attributes = attributes};
    struct version_lock lock = {.mode = BUCKET_LOCK_NONE};
    struct lock_text text;
    int rc = write_begin(b, true, FLAGS, error);
    if (rc) return rc;
    if (request->mode != RESTORE_BUCKET) (void)lock_apply_default(b, &lock);
    if (copied_bytes && (rc = lock_check_new(b, NULL, &lock, copied_bytes, error))) return rc;
    dsdn_hex_encode(request->root, 32, root);
    dsdn_hex_encode(request->next_root, 32, next);
    (void)snprintf(at, sizeof at, "%" PRIu64, request->time_ms);
    entry.attribute_cnt = FIELDS + lock_attributes(&lock, &text, attributes + FIELDS);
    rc = write_changes(b, &(struct bucket_change){.entry = &entry}, NULL, 1, FLAGS, serial, error);
    if (!rc) lock_accept(b, NULL, &lock, copied_bytes);
    return rc;
}

void bucket_pause(struct bucket *b)
{
    b->paused_ms = b->space->now_ms + BUCKET_PAUSE_MS;
}

static bool read_root(const struct bucket_entry *e, const char *name, uint8_t root[32])
{
    const char *text = bucket_entry_attribute(e, name);
    return text && strlen(text) == 64 && dsdn_hex_decode(text, 32, root);
}

static bool read_request(const struct bucket_entry *e, struct restore_request *request)
{
    const char *at = bucket_entry_attribute(e, ":at"), *mode = bucket_entry_attribute(e, ":mode");
    const char *path = bucket_entry_attribute(e, ":path");
    uint64_t number;
    if (!at || !mode || !path || strlen(path) > BUCKET_KEY_MAX) return false;
    if (!text_number(at, &request->time_ms) || !text_number(mode, &number) || number > RESTORE_BUCKET)
        return false;
    request->mode = (enum restore_mode)number;
    memcpy(request->path, path, strlen(path) + 1);
    return read_root(e, ":root", request->root) && read_root(e, ":next", request->next_root);
}

int restoring_new(struct bucket *b, const struct transaction *t, struct restoring **restoring,
                  struct dsdn_error *error)
{
    struct restoring *r = *restoring = calloc(1, sizeof *r);
    struct bucket_entry *e = NULL;
    if (!r) return fail_memory(error);
    r->draft = (struct draft){.bucket = b,
                              .commit = &b->commit,
                              .version = {t->header.origin, t->header.serial, b->commit.generation + 1},
                              .time_ms = t->header.time_ms};
    int rc = t->cnt == 1 ? bucket_entry_decode(t->changes[0].key, t->changes[0].value, &e, error) : DSDN_OK;
    if (e && read_request(e, &r->request))
        r->lock = lock_of(e);
    else if (!rc)
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "a restore in the journal of the spool is malformed");
    free(e);
    return rc;
}

void restoring_free(struct restoring *r)
{
    if (!r) return;
    draft_undo(&r->draft, NULL);
    restore_plan_free(r->plan);
    bucket_cursor_free(r->cursor);
    explicit_bzero(&r->source, sizeof r->source);
    free(r);
}

/* ---- the changes of one key ---- */

int restore_would_expire(struct bucket *b, const struct bucket_commit *commit, bool *expires,
                         struct dsdn_error *error)
{
    struct dsdn_view rules;
    int rc = index_find(b, commit,
                        bucket_key_of("\xff"
                                      "c" LIFECYCLE_SETTING),
                        &rules, error);
    *expires = index_is_object(rules);
    return rc;
}

static int uncover(struct draft *d, struct dsdn_view key, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (bool covered = true; !rc && covered;) {
        struct bucket_entry *latest;
        rc = versions_latest(d, key, &latest, error);
        covered = latest && version_is_marker(latest);
        if (covered) rc = versions_remove(d, latest, error);
        free(latest);
    }
    return rc;
}

/* It never replaces a null version, even while versioning is suspended. */
static int write_entry(struct restoring *r, const struct bucket_entry *e, struct dsdn_error *error)
{
    struct draft *d = &r->draft;
    struct bucket_entry *latest;
    if (!d->commit->settings.features.versioning) {
        struct version_copy copy;
        version_as_new(e, &(struct version_lock){.mode = BUCKET_LOCK_NONE}, &copy);
        if (r->expires) copy.entry.time_ms = d->time_ms;
        return draft_put(d, e->key, &copy.entry, error);
    }
    int rc = versions_latest(d, e->key, &latest, error);
    if (!rc)
        rc = versions_add_new(d, latest, e, (struct version_state){.id = versions_next_id(d, e->key, latest)},
                              &r->lock, error);
    free(latest);
    return rc;
}

static int draft_step(struct restoring *r, struct dsdn_error *error)
{
    const struct bucket_entry *e = r->step.entry;
    switch (r->step.action) {
    case RESTORE_COPY: return write_entry(r, e, error);
    case RESTORE_UNCOVER: return uncover(&r->draft, e->key, error);
    case RESTORE_DELETE:
        return write_entry(r, &(struct bucket_entry){.key = e->key, .kind = BUCKET_DELETED}, error);
    default: return DSDN_OK;
    }
}

/* ---- following the plan ---- */

static enum part part_of(const struct pending_key *node)
{
    const uint8_t *key = node->latest->key.bytes;
    return key[0] != BUCKET_INTERNAL        ? PART_KEYS
           : key[1] == BUCKET_NULL_VERSIONS ? PART_NULL_VERSIONS
                                            : PART_VERSIONS;
}

static int begin_part(struct restoring *r, struct dsdn_error *error)
{
    int rc = restore_would_expire(r->draft.bucket, r->draft.commit, &r->expires, error);
    if (!rc && !(r->plan = restore_plan_new(r->draft.bucket, &r->request))) rc = fail_memory(error);
    return rc;
}

static void end_part(struct restoring *r)
{
    restore_plan_free(r->plan);
    r->plan = NULL;
    do r->part++;
    while (r->part < PARTS && !r->has_changes[r->part]);
}

static int follow_plan(struct restoring *r, struct dsdn_error *error)
{
    int rc = r->plan ? DSDN_OK : begin_part(r, error);
    if (!rc && !r->step.entry) rc = restore_plan_next(r->plan, &r->step, error);
    if (!rc && !r->step.entry) end_part(r);
    if (rc || !r->step.entry || (rc = draft_step(r, error))) return rc;
    r->step.entry = NULL;
    for (const struct pending_key *node = r->draft.keys.first[0]; node; node = node->next[0]) {
        r->has_changes[part_of(node)] = true;
        if (!r->next && part_of(node) == r->part) r->next = node;
    }
    return DSDN_OK;
}

/* ---- a deleted bucket ---- */

/* Not the history, snapshots and open uploads, and nothing of a key that has been written again. */
static int is_revived(struct draft *d, struct dsdn_view key, bool *revived, struct dsdn_error *error)
{
    struct dsdn_view name = version_user_key(key);
    struct bucket_entry *present;
    if (!name.len) name = version_key_parse(BUCKET_NULL_VERSIONS, key, NULL);
    *revived = name.len
                   ? key.bytes[0] != BUCKET_INTERNAL || d->commit->settings.features.versioning
                   : key.len > 1 && (key.bytes[1] == BUCKET_CONFIGURATION || key.bytes[1] == BUCKET_FOLDER ||
                                     key.bytes[1] == BUCKET_JOBS);
    if (!*revived) return DSDN_OK;
    int rc = name.len ? versions_latest(d, name, &present, error) : draft_get(d, key, key, &present, error);
    *revived = !present;
    free(present);
    return rc;
}

static int revive_entry(struct restoring *r, struct dsdn_error *error)
{
    struct draft *d = &r->draft;
    struct dsdn_view key, value;
    struct bucket_entry *e = NULL;
    bool revived = false;
    int rc = restore_load_source(d->bucket, r->request.root, &r->source, error);
    if (rc) return rc;
    if (!r->cursor && !(r->cursor = index_cursor_new(d->bucket, &r->source))) return fail_memory(error);
    if ((rc = index_cursor_peek(r->cursor, &key, &value, error))) return rc;
    if (!key.len) r->part = PARTS;
    if (index_is_object(value)) rc = is_revived(d, key, &revived, error);
    if (!rc && revived) rc = bucket_entry_decode(key, value, &e, error);
    if (e) rc = draft_put(d, key, e, error);
    free(e);
    if (!rc && key.len) index_cursor_skip(r->cursor);
    r->next = d->keys.first[0];
    d->bucket->space->upkeep_work += !rc;
    return rc;
}

/* ---- all changes ---- */

int restoring_peek(struct restoring *r, const struct change **change, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    while (!rc && !r->next && r->part < PARTS) {
        draft_undo(&r->draft, NULL);
        rc = r->request.mode == RESTORE_BUCKET ? revive_entry(r, error) : follow_plan(r, error);
    }
    *change = r->next ? r->next->latest : NULL;
    return rc;
}

void restoring_skip(struct restoring *r)
{
    r->next = r->next->next[0];
    if (r->next && part_of(r->next) != r->part) r->next = NULL;
}
