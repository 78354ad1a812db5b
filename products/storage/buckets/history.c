/* history.c: the entries about earlier commits and snapshots, and which of those commits are kept. */
#include "products/storage/buckets/history.h"

#include "log/array.h"
#include "products/storage/buckets/private.h"
#include "products/storage/buckets/seal.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { STEP_ENTRIES = 4096 };

static int fail_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the history of a bucket");
}

/* ---- entries ---- */

int history_describe_head(const struct bucket *b, struct bucket_entry entry, uint8_t **memory, size_t *len, struct dsdn_error *error)
{
    char root[65], keep[21];
    dsdn_hex_encode(b->root, 32, root);
    snprintf(keep, sizeof keep, "%" PRIu64, b->commit.settings.keep_ms);
    struct bucket_attribute attributes[2 + LOCK_ATTRIBUTES_MAX] = {{":root", root}, {":keep", keep}};
    const struct version_lock lock = lock_of(&entry);
    struct lock_text text;
    entry.kind = BUCKET_OBJECT;
    entry.attribute_cnt = 2 + lock_attributes(&lock, &text, attributes + 2);
    entry.attributes = attributes;
    int rc = bucket_entry_len(&entry, len, error);
    if (rc) return rc;
    if (!(*memory = malloc(entry.key.len + *len))) return fail_memory(error);
    memcpy(*memory, entry.key.bytes, entry.key.len);
    bucket_entry_encode(&entry, *memory + entry.key.len);
    return DSDN_OK;
}

static int read_past(struct dsdn_view key, struct dsdn_view value, struct bucket_past *past, uint64_t *locked_ms, struct dsdn_error *error)
{
    struct bucket_entry *e;
    int rc = bucket_entry_decode(key, value, &e, error);
    if (rc) return rc;
    const char *root = bucket_entry_attribute(e, ":root"), *keep = bucket_entry_attribute(e, ":keep");
    *past = (struct bucket_past){.generation = e->version.generation - 1, .time_ms = e->time_ms, .keep_ms = keep ? strtoull(keep, NULL, 10) : 0};
    *locked_ms = lock_of(e).until_ms;
    if (!keep || !root || strlen(root) != 64 || !dsdn_hex_decode(root, 32, past->root))
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "an entry in the history of the bucket names no commit");
    free(e);
    return rc;
}

/* A missing generation ends the history: nothing before it is kept. */
static int add_commit(struct bucket_history *h, const struct bucket_past *past, struct dsdn_error *error)
{
    if (h->commit_cnt && h->commits[h->commit_cnt - 1].generation + 1 != past->generation) h->commit_cnt = 0;
    if (!ARRAY_ADD(h->commits, h->commit_cnt, h->commit_cap, *past)) return fail_memory(error);
    return DSDN_OK;
}

int history_read_snapshot(struct dsdn_view key, struct dsdn_view value, struct bucket_snapshot *s, struct dsdn_error *error)
{
    *s = (struct bucket_snapshot){.locked_ms = 0};
    if (key.len - 2 <= BUCKET_SNAPSHOT_NAME_MAX) memcpy(s->name, key.bytes + 2, key.len - 2);
    if (strlen(s->name) != key.len - 2 || bucket_snapshot_name_check(s->name, NULL))
        return dsdn_fail(error, DSDN_E_MALFORMED, "a snapshot of the bucket has an invalid name");
    return read_past(key, value, &s->commit, &s->locked_ms, error);
}

static int add_snapshot(struct bucket_history *h, struct dsdn_view key, struct dsdn_view value, struct dsdn_error *error)
{
    struct bucket_snapshot s;
    int rc = history_read_snapshot(key, value, &s, error);
    if (rc) return rc;
    if (!ARRAY_ADD(h->snapshots, h->snapshot_cnt, h->snapshot_cap, s)) return fail_memory(error);
    return DSDN_OK;
}

/* NOT_FOUND: there are no more. */
static int read_entry(struct bucket_history *h, struct dsdn_error *error)
{
    struct dsdn_view key, value;
    struct bucket_past past;
    int rc = run_cursor_peek(h->cursor, &key, &value, error);
    if (rc) return rc;
    if (key.bytes[1] > BUCKET_SNAPSHOTS) return DSDN_E_NOT_FOUND;
    if (key.bytes[1] > BUCKET_HISTORY && key.bytes[1] < BUCKET_SNAPSHOTS) {
        run_cursor_seek(h->cursor, (struct dsdn_view){(const uint8_t[]){BUCKET_INTERNAL, BUCKET_SNAPSHOTS}, 2});
        return DSDN_OK;
    }
    if (value.bytes[0] != BUCKET_DELETED && key.bytes[1] == BUCKET_SNAPSHOTS && (rc = add_snapshot(h, key, value, error))) return rc;
    if (value.bytes[0] != BUCKET_DELETED && history_is_key(key)) {
        if ((rc = read_past(key, value, &past, &(uint64_t){0}, error))) return rc;
        past.time_ms = dsdn_load64_be(key.bytes + 2);
        if ((rc = add_commit(h, &past, error))) return rc;
    }
    run_cursor_skip(h->cursor);
    return DSDN_OK;
}

/* Each commit's own setting counts for the time in which it was the head, so a longer one brings back nothing that has expired. */
static void drop_expired(struct bucket_history *h)
{
    uint64_t horizon = 0;
    for (size_t i = 0; i < h->commit_cnt; i++) {
        uint64_t end = i + 1 < h->commit_cnt ? h->commits[i + 1].time_ms : h->now_ms, keep = h->commits[i].keep_ms;
        if (end > keep && end - keep > horizon) horizon = end - keep;
    }
    size_t first = 0;
    while (first + 1 < h->commit_cnt && h->commits[first + 1].time_ms <= horizon) first++;
    h->commit_cnt -= first;
    memmove(h->commits, h->commits + first, h->commit_cnt * sizeof *h->commits);
}

int history_begin_at(struct bucket *b, const struct bucket_commit *commit, struct bucket_history *h, struct dsdn_error *error)
{
    static const uint8_t first[] = {BUCKET_INTERNAL, BUCKET_HISTORY};
    const struct run_source source = bucket_source(b);
    if (commit->generation && !(h->cursor = run_cursor_new(&source, commit->runs, commit->run_cnt))) return fail_memory(error);
    if (h->cursor) run_cursor_seek(h->cursor, (struct dsdn_view){first, sizeof first});
    h->head = (struct bucket_past){.generation = commit->generation, .keep_ms = commit->settings.keep_ms};
    h->created_ms = commit->settings.created_ms;
    h->begun = true;
    return DSDN_OK;
}

int history_begin(struct bucket *b, struct bucket_history *h, struct dsdn_error *error)
{
    int rc = bucket_follow(b, error);
    if (rc) return rc;
    if (b->pinned) return dsdn_fail(error, DSDN_E_USAGE, "only the head of a bucket knows which commits are kept");
    if ((rc = history_begin_at(b, &b->commit, h, error))) return rc;
    h->head.time_ms = b->moved_ms;
    memcpy(h->head.root, b->root, 32);
    h->now_ms = space_log(b->space).time_ms;
    return DSDN_OK;
}

int bucket_history_read(struct bucket *b, struct bucket_history *h, struct dsdn_error *error)
{
    int rc = h->begun ? DSDN_OK : history_begin(b, h, error);
    if (rc || !h->cursor) return rc;
    for (int i = 0; !rc && i < STEP_ENTRIES; i++) rc = read_entry(h, error);
    if (!rc) return space_yield(b->space, "reading the history of the bucket", error);
    if (rc != DSDN_E_NOT_FOUND || (rc = add_commit(h, &h->head, error))) return rc;
    run_cursor_free(h->cursor);
    h->cursor = NULL;
    drop_expired(h);
    return DSDN_OK;
}

void bucket_history_free(struct bucket_history *h)
{
    if (h->cursor) run_cursor_free(h->cursor);
    free(h->commits);
    free(h->snapshots);
    *h = (struct bucket_history){0};
}

/* ---- deleted buckets ---- */

bool history_remains(const struct bucket *b)
{
    const struct bucket_commit *c = &b->commit;
    return !c->settings.deleted || (c->run_cnt && space_log(b->space).time_ms - b->moved_ms < c->settings.keep_ms);
}

/* A commit's retention applies to all commits before it, so a shorter one would cut the deleted bucket's history. */
uint64_t history_initial_keep(const struct bucket *b, uint64_t wanted_ms, uint64_t deleted_keep_ms)
{
    if (wanted_ms == BUCKET_KEEP_DEFAULT) wanted_ms = b->space->options.public_network ? BUCKET_KEEP_PUBLIC_MS : BUCKET_KEEP_DEVELOPMENT_MS;
    return history_remains(b) && deleted_keep_ms > wanted_ms ? deleted_keep_ms : wanted_ms;
}

/* ---- moments ---- */

int bucket_history_at(const struct bucket_history *h, const struct bucket_moment *m, const struct bucket_past **commit, struct dsdn_error *error)
{
    char text[LOCK_DATE_CAP];
    for (size_t i = h->commit_cnt; i--;) {
        bool later = h->commits[i].time_ms > m->time_ms;
        int rc = h->commits[i].time_ms == m->time_ms && m->is_later ? m->is_later(m->self, h->commits[i].root, &later, error) : DSDN_OK;
        if (!rc && later) continue;
        *commit = &h->commits[i];
        return rc;
    }
    if (!h->commit_cnt) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the bucket is not in the log yet");
    const char *since = lock_date(h->commits[0].time_ms, text);
    if (h->commits[0].generation == 1 || m->time_ms < h->created_ms)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "the bucket did not exist then; its history begins at %s", since);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "that state of the bucket is no longer kept; its history begins at %s", since);
}

int bucket_history_named(const struct bucket_history *h, const char *name, const struct bucket_past **commit, struct dsdn_error *error)
{
    for (size_t i = 0; i < h->snapshot_cnt; i++) {
        if (strcmp(h->snapshots[i].name, name) != 0) continue;
        *commit = &h->snapshots[i].commit;
        return DSDN_OK;
    }
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "the bucket has no snapshot named %s", name);
}

/* ---- snapshots ---- */

int bucket_snapshot_name_check(const char *name, struct dsdn_error *error)
{
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
    size_t len = strlen(name);
    if (len <= BUCKET_SNAPSHOT_NAME_MAX && strspn(name, LETTERS) && strspn(name, LETTERS "0123456789._-") == len) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "the name of a snapshot begins with a letter, and has at most %d letters, digits, '.', '_' and '-'",
                     BUCKET_SNAPSHOT_NAME_MAX);
}

int bucket_snapshot_find(struct bucket *b, const char *name, struct bucket_snapshot *snapshot, struct dsdn_error *error)
{
    const struct run_source source = bucket_source(b);
    uint8_t bytes[2 + BUCKET_SNAPSHOT_NAME_MAX + 1] = {BUCKET_INTERNAL, BUCKET_SNAPSHOTS};
    struct dsdn_view key = {bytes, 2 + strlen(name)}, value;
    int rc = bucket_snapshot_name_check(name, error);
    if (rc || (rc = bucket_follow(b, error))) return rc;
    memcpy(bytes + 2, name, strlen(name) + 1);
    if ((rc = run_find(&source, b->commit.runs, b->commit.run_cnt, key, &value, error)) && rc != DSDN_E_NOT_FOUND) return rc;
    if (!rc && value.bytes[0] != BUCKET_DELETED) return history_read_snapshot(key, value, snapshot, error);
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "the bucket has no snapshot named %s", name);
}

static int change_snapshot(struct bucket *b, const char *name, enum bucket_kind kind, uint64_t locked_ms, uint64_t *serial,
                           struct dsdn_error *error)
{
    const struct version_lock lock = {.mode = locked_ms ? BUCKET_LOCK_COMPLIANCE : BUCKET_LOCK_NONE, .until_ms = locked_ms};
    struct bucket_attribute attributes[LOCK_ATTRIBUTES_MAX];
    struct lock_text text;
    uint8_t key[2 + BUCKET_SNAPSHOT_NAME_MAX + 1] = {BUCKET_INTERNAL, BUCKET_SNAPSHOTS};
    struct bucket_entry *found;
    int rc = bucket_snapshot_name_check(name, error);
    if (rc) return rc;
    memcpy(key + 2, name, strlen(name) + 1);
    const struct bucket_entry e = {.key = {key, 2 + strlen(name)}, .kind = kind, .attributes = attributes,
                                   .attribute_cnt = lock_attributes(&lock, &text, attributes)};
    struct bucket_change change = {.entry = &e, .conditional = true};
    if (!(rc = bucket_get(b, e.key, &found, error))) {
        change.expected = found->version;
        free(found);
        if (kind == BUCKET_OBJECT) return dsdn_fail(error, DSDN_E_EXISTS, "the bucket already has a snapshot named %s", name);
    } else if (rc != DSDN_E_NOT_FOUND) {
        return rc;
    } else if (kind == BUCKET_DELETED) {
        return dsdn_fail(error, rc, "the bucket has no snapshot named %s", name);
    }
    /* It changes nothing that the writer's clients see. */
    rc = bucket_write(b, &change, 1, TRANSACTION_AS_GUEST | (kind == BUCKET_OBJECT ? BUCKET_SNAPSHOT : 0), serial, error);
    if (!rc) lock_accept(b, NULL, &lock, 0);
    return rc;
}

int bucket_snapshot_create(struct bucket *b, const char *name, uint64_t *serial, struct dsdn_error *error)
{
    return change_snapshot(b, name, BUCKET_OBJECT, 0, serial, error);
}

int bucket_snapshot_create_locked(struct bucket *b, const char *name, uint64_t until_ms, uint64_t *serial, struct dsdn_error *error)
{
    return change_snapshot(b, name, BUCKET_OBJECT, until_ms, serial, error);
}

int bucket_snapshot_delete(struct bucket *b, const char *name, uint64_t *serial, struct dsdn_error *error)
{
    struct bucket_snapshot snapshot = {.locked_ms = 0};
    char date[LOCK_DATE_CAP];
    int rc = bucket_snapshot_find(b, name, &snapshot, error);
    if (rc && rc != DSDN_E_NOT_FOUND && rc != DSDN_E_MALFORMED) return rc;
    if (!rc && seal_holds_snapshot(b, &snapshot))
        return dsdn_fail(error, DSDN_E_LOCKED, "snapshot %s is locked until %s", name, lock_date(snapshot.locked_ms, date));
    return change_snapshot(b, name, BUCKET_DELETED, 0, serial, error);
}
