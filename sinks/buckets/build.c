/* build.c: makes a commit from the head and all unpublished transactions.
 *
 * It judges each transaction against what other writers have done meanwhile, sorts the changes that hold, merges them with the newest
 * runs into one, and appends the record. */
#include "sinks/buckets/map_private.h"

#include "sinks/buckets/restore_private.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { STEP_ENTRIES = 4096, STEP_BYTES = 2 << 20, OWN_PACK_BYTES = 1 << 20 };

struct item {
    struct dsdn_view key, value;
    size_t order;
    void *memory; /* that it owns */
};

struct builder {
    struct transaction *next; /* to judge; NULL: all have been */
    uint64_t cleared;         /* the serial of the last deletion of the bucket that holds */
    bool merge_all, forgets;
    bool only_history;     /* of the head's entries: the bucket is or was deleted */
    bool history_lost;     /* ... and the rest of those cannot be read */
    struct pack_set packs; /* of one change */

    struct draft versions; /* takes all changes of users' keys once there is versioning; before, its bucket is NULL */
    struct item *items;
    size_t cnt, cap, merged;
    uint64_t bytes;

    struct run_writer *writer;
    struct run_cursor *older;
    struct restoring *restoring; /* its changes hide those of `older` */
    struct packs_lane own_lane, *lane;
    uint8_t *value;
    size_t value_cap;

    uint64_t horizon_ms; /* commits that were replaced by then have expired */
    uint8_t oldest[HISTORY_KEY_LEN + 256]; /* see write_entry */
    size_t oldest_len;
};

static int fail_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a commit");
}

static void free_builder(struct bucket *b)
{
    struct builder *u = b->attempt->builder;
    if (!u) return;
    if (u->writer) run_writer_free(u->writer);
    if (u->older) run_cursor_free(u->older);
    if (u->lane) packs_release(b->space->packs, &b->id, u->lane);
    for (size_t i = 0; i < u->cnt; i++) free(u->items[i].memory);
    draft_undo(&u->versions, NULL);
    restoring_free(u->restoring);
    free(u->items);
    free(u->packs.ids);
    free(u->value);
    free(u);
    b->attempt->builder = NULL;
}

void attempt_end(struct bucket *b)
{
    if (!b->attempt) return;
    free_builder(b);
    free(b->attempt->needs.ids);
    free(b->attempt->index.ids);
    free(b->attempt->volumes.ids);
    map_build_free(b->attempt->map);
    free(b->attempt);
    b->attempt = NULL;
}

/* It takes `memory`, even if it fails. */
static int add_item(struct builder *u, struct dsdn_view key, struct dsdn_view value, void *memory, struct dsdn_error *error)
{
    if (u->cnt == u->cap) {
        size_t cap = u->cap ? 2 * u->cap : 64;
        struct item *items = realloc(u->items, cap * sizeof *items);
        if (!items) return free(memory), fail_memory(error);
        u->items = items;
        u->cap = cap;
    }
    u->items[u->cnt] = (struct item){key, value, u->cnt, memory};
    u->cnt++;
    u->bytes += key.len + value.len;
    return DSDN_OK;
}

/* `entry` has key, version and time. */
static int add_head_entry(struct bucket *b, struct bucket_entry entry, struct dsdn_error *error)
{
    uint8_t *memory;
    size_t len;
    int rc = history_describe_head(b, entry, &memory, &len, error);
    if (rc) return rc;
    return add_item(b->attempt->builder, (struct dsdn_view){memory, entry.key.len}, (struct dsdn_view){memory + entry.key.len, len}, memory, error);
}

static int add_history(struct bucket *b, struct dsdn_error *error)
{
    uint8_t key[HISTORY_KEY_LEN] = {BUCKET_INTERNAL, BUCKET_HISTORY};
    uint64_t now_ms = space_log(b->space).time_ms, keep_ms = b->commit.settings.keep_ms;
    dsdn_store64_be(key + 2, b->moved_ms);
    dsdn_store64_be(key + 10, b->commit.generation);
    b->attempt->builder->horizon_ms = now_ms > keep_ms ? now_ms - keep_ms : 0;
    const struct bucket_version version = {b->space->origins[0], b->attempt->serial, 0};
    return add_head_entry(b, (struct bucket_entry){.key = {key, sizeof key}, .version = version, .time_ms = b->attempt->commit.time_ms}, error);
}

/* A snapshot names the commit before its own, so it has to be the first transaction of a commit.  A restore is the only one. */
static uint64_t last_to_include(const struct transaction *t)
{
    if (t->header.flags & TRANSACTION_RESTORES) return t->header.serial;
    while (t->next && !(t->next->header.flags & (BUCKET_SNAPSHOT | TRANSACTION_RESTORES))) t = t->next;
    return t->header.serial;
}

int attempt_begin(struct bucket *b, uint64_t limit, struct dsdn_error *error)
{
    struct attempt *a = b->attempt = calloc(1, sizeof *a);
    if (!a || !(a->builder = calloc(1, sizeof *a->builder))) return fail_memory(error);
    a->commit = b->commit;
    a->commit.generation++;
    a->commit.time_ms = b->space->time_ms;
    memcpy(a->commit.previous, b->root, 32);
    a->serial = last_to_include(b->unpublished);
    if (limit < a->serial) a->serial = limit;
    b->filling.committed_bytes = packs_filling(b->space->packs, &b->id).filled_bytes;
    a->begun_ms = b->space->now_ms;
    a->builder->next = b->unpublished;
    a->builder->only_history = b->commit.settings.deleted;
    a->builder->forgets = b->commit.run_cnt && !history_remains(b);
    if (a->builder->only_history) a->commit.run_cnt = 0;
    return history_remains(b) ? add_history(b, error) : DSDN_OK;
}

/* ---- judging ---- */

/* The last generation of this bucket that the writer saw.  Generations restart after the rent has run out, so
 * `base` may be that of an earlier bucket.  The journal does not say of which one, so for its transactions
 * the times decide. */
static uint64_t seen_generation(const struct attempt *a, const struct transaction *t)
{
    uint64_t created_ms = a->commit.settings.created_ms;
    bool replaced = t->bucket_created_ms ? t->bucket_created_ms != created_ms
                                         : t->header.time_ms < created_ms && created_ms <= a->commit.time_ms;
    return replaced ? 0 : t->header.base;
}

bool bucket_others_wrote_since(const struct bucket *b, uint64_t generation)
{
    const struct bucket_commit *c = &b->commit;
    for (uint32_t i = 0; i < c->progress_cnt && c->progress[i].generation > generation; i++)
        if (i == BUCKET_PROGRESS_MAX - 1 || !space_has_origin(b->space, c->progress[i].origin)) return true;
    return false;
}

static bool is_expected(const struct change *c, struct dsdn_view current)
{
    struct bucket_version v = {0};
    if (current.len && current.bytes[0] != BUCKET_DELETED) v = bucket_value_version(current.bytes);
    return v.origin == c->expected_origin && v.serial == c->expected_serial;
}

/* Whether the key is as the writer saw it, apart from what we have written ourselves. */
static int judge_key(struct bucket *b, const struct change *c, bool contested, bool *holds, struct dsdn_error *error)
{
    const struct attempt *a = b->attempt;
    uint64_t from = b->published > a->builder->cleared ? b->published : a->builder->cleared;
    struct dsdn_view current = {NULL, 0};
    const struct change *before = c->older;
    while (before && before->transaction->header.serial > from && before->outcome != OUTCOME_APPLIED) before = before->older;
    if (before && before->transaction->header.serial > from) {
        *holds = !c->conditional || is_expected(c, before->value);
        return DSDN_OK;
    }
    if (c->conditional || contested) {
        const struct run_source source = bucket_source(b);
        int rc = run_find(&source, a->commit.runs, a->commit.run_cnt, c->key, &current, error);
        if (rc && rc != DSDN_E_NOT_FOUND) return rc;
        if (rc) current.len = 0;
    }
    *holds = true;
    if (c->conditional) {
        *holds = is_expected(c, current);
    } else if (current.len) {
        struct bucket_version v = bucket_value_version(current.bytes);
        *holds = v.generation <= seen_generation(a, c->transaction) || space_has_origin(b->space, v.origin);
    }
    return DSDN_OK;
}

/* Compaction by another writer may have deleted a pack that a copied entry names. */
static int judge_packs(struct bucket *b, const struct change *c, bool *there, struct dsdn_error *error)
{
    struct attempt *a = b->attempt;
    struct pack_set *packs = &a->builder->packs;
    packs->cnt = 0;
    int rc = pack_set_add_value(packs, c->key, c->value, error);
    for (size_t i = 0; !rc && i < packs->cnt; i++) rc = map_build_need(b, packs->ids[i], error);
    *there = rc != DSDN_E_INCOMPLETE;
    return *there ? rc : DSDN_OK;
}

static int rescue(struct builder *u, const struct change *c, uint32_t index, struct dsdn_error *error)
{
    const struct transaction_header *h = &c->transaction->header;
    char *key = malloc(BUCKET_KEY_MAX);
    if (!key) return fail_memory(error);
    size_t at = (size_t)snprintf(key, BUCKET_KEY_MAX, BUCKET_CONFLICTS "%016" PRIx64 "-%" PRIu64, h->origin, h->serial), len = c->key.len;
    if (at + 1 + len > BUCKET_KEY_MAX) { /* it is cut between two characters, and stays unique */
        at += (size_t)snprintf(key + at, BUCKET_KEY_MAX - at, "-%" PRIu32, index);
        for (len = BUCKET_KEY_MAX - at - 1; (c->key.bytes[len] & 0xc0) == 0x80 && len;) len--;
    }
    key[at++] = '/';
    memcpy(key + at, c->key.bytes, len);
    return add_item(u, (struct dsdn_view){(uint8_t *)key, at + len}, c->value, key, error);
}

void attempt_note_progress(struct bucket_commit *c, const struct transaction_header *h)
{
    uint32_t i = 0;
    while (i < c->progress_cnt && i < BUCKET_PROGRESS_MAX - 1 && c->progress[i].origin != h->origin) i++;
    if (i == c->progress_cnt) c->progress_cnt++;
    memmove(c->progress + 1, c->progress, i * sizeof *c->progress);
    c->progress[0] = (struct bucket_progress){h->origin, h->serial, c->generation};
}

/* The entry about the head, which is the first item, stays. */
static void clear(struct attempt *a, const struct transaction *t)
{
    struct builder *u = a->builder;
    draft_undo(&u->versions, NULL);
    u->versions.bucket = NULL;
    while (u->cnt && !history_is_key(u->items[u->cnt - 1].key)) free(u->items[--u->cnt].memory);
    u->only_history = true;
    u->bytes = 0;
    u->cleared = t->header.serial;
    a->commit.run_cnt = 0;
    a->needs.cnt = a->volumes.cnt = 0;
}

static int add_change(struct bucket *b, const struct change *c, struct dsdn_error *error)
{
    const struct transaction_header *h = &c->transaction->header;
    if (!(h->flags & BUCKET_SNAPSHOT)) return add_item(b->attempt->builder, c->key, c->value, NULL, error);
    return add_head_entry(b, (struct bucket_entry){.key = c->key, .version = {h->origin, h->serial, 0}, .time_ms = h->time_ms}, error);
}

/* As transaction_apply.  A plain write that creates the bucket has no retention of its own. */
static bool apply_settings(struct bucket *b, const struct transaction *t)
{
    struct bucket_settings *s = &b->attempt->commit.settings;
    bool was_deleted = s->deleted;
    uint64_t keep_ms = s->keep_ms;
    if (!transaction_apply(t, s)) return false;
    if (was_deleted) s->keep_ms = history_initial_keep(b, t->header.which ? s->keep_ms : BUCKET_KEEP_DEFAULT, keep_ms);
    return true;
}

static int begin_versions(struct bucket *b, const struct transaction *t, struct dsdn_error *error)
{
    struct builder *u = b->attempt->builder;
    const struct bucket_settings *s = &b->attempt->commit.settings;
    int rc = DSDN_OK;
    if (u->versions.bucket || (!(t->header.flags & TRANSACTION_VERSIONED) && (s->deleted || !s->features.versioning))) return DSDN_OK;
    u->versions = (struct draft){.bucket = b, .commit = &b->attempt->commit};
    for (size_t i = 0; !rc && i < u->cnt; i++)
        if (u->items[i].key.bytes[0] != BUCKET_INTERNAL) rc = draft_borrow(&u->versions, u->items[i].key, u->items[i].value, error);
    return rc;
}

/* Another writer may have created the bucket again without versioning. */
static int end_versions(struct attempt *a, struct dsdn_error *error)
{
    struct builder *u = a->builder;
    int rc = DSDN_OK;
    if (u->versions.cnt && !a->commit.settings.features.versioning) {
        a->commit.settings.format2 = true;
        a->commit.settings.features.versioning = BUCKET_VERSIONING_SUSPENDED;
    }
    for (const struct pending_key *node = u->versions.keys.first[0]; node && !rc; node = node->next[0])
        rc = add_item(u, node->latest->key, node->latest->value, NULL, error);
    return rc;
}

static bool is_replayed(const struct builder *u, const struct change *c)
{
    return u->versions.bucket && versions_replays(c);
}

static int judge_restore(struct bucket *b, struct transaction *t, struct dsdn_error *error)
{
    for (uint32_t i = 0; i < t->cnt; i++) t->changes[i].outcome = OUTCOME_DROPPED;
    t->loses = t->abandoned || b->commit.settings.deleted;
    return t->loses ? DSDN_OK : restoring_new(b, t, &b->attempt->builder->restoring, error);
}

static int judge_changes(struct bucket *b, struct transaction *t, bool contested, bool rescues, struct dsdn_error *error)
{
    struct builder *u = b->attempt->builder;
    if (t->header.flags & TRANSACTION_RESTORES) return judge_restore(b, t, error);
    int rc = begin_versions(b, t, error);
    for (uint32_t i = 0; !rc && i < t->cnt; i++) {
        struct change *c = &t->changes[i];
        bool holds = true, there = true;
        if (!is_replayed(u, c)) rc = judge_key(b, c, contested, &holds, error);
        if (!rc && (c->role == ROLE_PLAIN || c->role == ROLE_ADDS)) rc = judge_packs(b, c, &there, error);
        c->outcome = !there ? OUTCOME_DROPPED : holds ? OUTCOME_APPLIED : OUTCOME_RESCUED;
        t->loses |= !there || (!holds && c->conditional);
    }
    return rc || !u->versions.bucket ? rc : versions_replay(&u->versions, t, rescues, &b->attempt->conflicts, error);
}

/* After AGAIN it is called again for the same transaction. */
static int judge(struct bucket *b, struct transaction *t, struct dsdn_error *error)
{
    struct attempt *a = b->attempt;
    bool contested = bucket_others_wrote_since(b, seen_generation(a, t)),
         deletes = t->header.which & BUCKET_SET_DELETED;
    t->loses = deletes && contested && !a->commit.settings.deleted;
    bool rescues = !(t->header.flags & BUCKET_KEEP_VERSION) && (t->was_published || !(t->header.flags & BUCKET_NO_RESCUE));
    int rc = judge_changes(b, t, contested, rescues, error);
    if (rc) return rc;
    bool upkeep = t->header.flags & (TRANSACTION_UPKEEP | TRANSACTION_MOVES);
    bool revives = !b->commit.generation && t->header.base && a->commit.settings.deleted;
    if (upkeep && !t->moves.len && a->commit.settings.deleted) t->loses = true;
    if (!upkeep && (!t->loses || (rescues && !deletes)) && !apply_settings(b, t))
        return dsdn_fail(error, DSDN_E_EXISTS, "another writer has made bucket %s %s; the writes in the spool wait until that writer deletes it",
                         a->commit.settings.name, a->commit.settings.enc ? "private" : "public");
    if (!a->commit.settings.copies) { /* it has lost, and there is no head, as after the rent ran out.  A commit needs settings */
        (void)transaction_apply(t, &a->commit.settings);
        a->commit.settings.deleted = true;
    }
    if (revives)
        a->commit.settings.created_ms = a->commit.time_ms; /* later than the old writes of other spools */
    if (deletes && !t->loses) clear(a, t);
    /* Older runs have the keys of deleted and replaced objects, which a new reader must not get. */
    a->builder->merge_all |= t->header.flags & BUCKET_MERGE_ALL || t->header.which & BUCKET_ADD_READERS;
    a->builder->forgets |= t->header.flags & BUCKET_FORGET && !t->loses;
    attempt_note_progress(&a->commit, &t->header);
    for (uint32_t i = 0; i < t->cnt; i++) {
        struct change *c = &t->changes[i];
        bool by_user = c->key.bytes[0] != BUCKET_INTERNAL;
        a->dropped += c->outcome == OUTCOME_DROPPED && rescues && by_user;
        if (is_replayed(a->builder, c)) continue;
        if (c->outcome == OUTCOME_APPLIED && t->loses) c->outcome = OUTCOME_RESCUED;
        if (c->outcome == OUTCOME_RESCUED && !(rescues && by_user && c->value.bytes[0] != BUCKET_DELETED)) c->outcome = OUTCOME_DROPPED;
        a->conflicts += c->outcome != OUTCOME_APPLIED && rescues && by_user;
        if (c->outcome == OUTCOME_APPLIED) rc = add_change(b, c, error);
        if (c->outcome == OUTCOME_RESCUED) rc = rescue(a->builder, c, i, error);
        if (rc) return rc;
    }
    return DSDN_OK;
}

/* ---- merging ---- */

static int compare_items(const void *left, const void *right)
{
    const struct item *a = left, *b = right;
    int order = bucket_key_compare(a->key, b->key);
    return order ? order : (a->order > b->order) - (a->order < b->order);
}

static int append(struct bucket *b, struct dsdn_view bytes, enum packs_how how, struct bucket_span *span, struct dsdn_error *error)
{
    int rc = packs_append(b->space->packs, &b->id, b->attempt->builder->lane, bytes, how, span, error);
    if (!rc) b->attempt->appended += bytes.len;
    if (!rc) packs_keep_loose(b->space->packs, &b->id, span->pack);
    return rc || (pack_set_add(&b->attempt->needs, span->pack) && pack_set_add(&b->attempt->index, span->pack)) ? rc : fail_memory(error);
}

static int append_block(void *self, struct dsdn_view block, struct bucket_span *span, struct dsdn_error *error)
{
    return append(self, block, PACKS_WHOLE, span, error);
}

static struct run_cursor *open_history(struct bucket *b)
{
    static const uint8_t first[] = {BUCKET_INTERNAL, BUCKET_HISTORY};
    const struct run_source source = bucket_source(b);
    struct run_cursor *cursor = run_cursor_new(&source, b->commit.runs, b->attempt->builder->forgets ? 0 : b->commit.run_cnt);
    if (cursor) run_cursor_seek(cursor, (struct dsdn_view){first, sizeof first});
    return cursor;
}

/* A run is merged with the one before it while it has at least a quarter of that one's size.  The commit keeps the others. */
static int begin_merge(struct bucket *b, struct dsdn_error *error)
{
    struct bucket_commit *c = &b->attempt->commit;
    struct builder *u = b->attempt->builder;
    uint32_t kept = c->run_cnt;
    uint64_t bytes = u->bytes;
    if (u->cnt) qsort(u->items, u->cnt, sizeof *u->items, compare_items);
    while (kept && (u->merge_all || kept == BUCKET_RUNS_MAX || bytes >= c->runs[kept - 1].bytes / 4)) bytes += c->runs[--kept].bytes;
    /* It must not keep a pack with deleted objects alive, and the map must not keep one with any objects loose. */
    u->own_lane.fresh = u->forgets || c->settings.deleted || map_build_writes(b->attempt);
    if (bytes > OWN_PACK_BYTES || u->restoring || u->own_lane.fresh) u->lane = &u->own_lane;
    const struct run_source source = bucket_source(b);
    u->older = u->only_history ? open_history(b) : run_cursor_new(&source, c->runs + kept, c->run_cnt - kept);
    u->writer = run_writer_new(&(struct run_sink){append_block, b}, c->settings.enc);
    c->run_cnt = kept;
    return u->older && u->writer ? DSDN_OK : fail_memory(error);
}

static int set_generation(struct builder *u, struct dsdn_view *value, uint64_t generation, struct dsdn_error *error)
{
    if (bucket_value_version(value->bytes).generation) return DSDN_OK;
    if (value->len > u->value_cap) {
        free(u->value);
        u->value_cap = 0;
        if (!(u->value = malloc(2 * value->len))) return fail_memory(error);
        u->value_cap = 2 * value->len;
    }
    value->bytes = memcpy(u->value, value->bytes, value->len);
    dsdn_store64(u->value + BUCKET_VALUE_GENERATION_AT, generation);
    return DSDN_OK;
}

/* The oldest run has nothing to hide.  It keeps tombstones only as long as another writer is likely to need them for judging. */
static bool is_spent(const struct attempt *a, struct dsdn_view value)
{
    enum { GENERATIONS = 8 };
    if (value.bytes[0] != BUCKET_DELETED || a->commit.run_cnt) return false;
    return a->builder->merge_all || bucket_value_version(value.bytes).generation + GENERATIONS < a->commit.generation;
}

static int write_oldest(struct builder *u, struct dsdn_error *error)
{
    size_t len = u->oldest_len;
    u->oldest_len = 0;
    if (!len) return DSDN_OK;
    return run_writer_add(u->writer, (struct dsdn_view){u->oldest, HISTORY_KEY_LEN}, (struct dsdn_view){u->oldest + HISTORY_KEY_LEN, len}, error);
}

/* Of the commits that became the head before the horizon, only the last can still be kept.  So each is held back until the next entry
 * is known.  The others need no tombstones, because a gap ends the history. */
static int write_entry(struct builder *u, struct dsdn_view key, struct dsdn_view value, struct dsdn_error *error)
{
    if (history_is_key(key) && u->forgets) return DSDN_OK;
    if (history_is_key(key) && dsdn_load64_be(key.bytes + 2) <= u->horizon_ms && value.len <= sizeof u->oldest - key.len) {
        memcpy(mempcpy(u->oldest, key.bytes, key.len), value.bytes, value.len);
        u->oldest_len = value.len;
        return DSDN_OK;
    }
    int rc = write_oldest(u, error);
    return rc ? rc : run_writer_add(u->writer, key, value, error);
}

static bool has_live_copy(const struct bucket *b, uint64_t pack)
{
    const struct bucket_remote *remote = b->space->options.remote;
    struct remote_pack row;
    return remote->pack(remote->self, &b->id, pack, &row) && row.live;
}

/* A bucket with a damaged index can still be deleted.  Nodes that merely do not answer are waited for. */
static int peek_older(struct bucket *b, struct dsdn_view *key, struct dsdn_view *value, struct dsdn_error *error)
{
    struct builder *u = b->attempt->builder;
    int rc = u->history_lost ? DSDN_E_NOT_FOUND : run_cursor_peek(u->older, key, value, error);
    if (!u->only_history || rc == DSDN_E_NOT_FOUND || rc == DSDN_E_AGAIN || rc == DSDN_E_NO_MEMORY) return rc;
    if (!rc) return history_is_key(*key) ? DSDN_OK : DSDN_E_NOT_FOUND;
    u->history_lost = rc != DSDN_E_IO || !has_live_copy(b, b->unread_pack);
    return u->history_lost ? DSDN_E_NOT_FOUND : rc;
}

/* If some of its source is gone, the restore loses in the next attempt, and the writes behind it go on. */
static int peek_restored(struct bucket *b, const struct change **change, struct dsdn_error *error)
{
    bool there = true;
    b->unread_pack = 0;
    int rc = restoring_peek(b->attempt->builder->restoring, change, error);
    if (!rc && *change) rc = judge_packs(b, *change, &there, error);
    if (!rc && !there) rc = dsdn_fail(error, DSDN_E_TRUNCATED, "the data of a file to restore has been deleted");
    b->attempt->unreadable = rc == DSDN_E_AGAIN || rc == DSDN_E_NO_MEMORY || (rc == DSDN_E_IO && (!b->unread_pack || has_live_copy(b, b->unread_pack)));
    b->unpublished->abandoned = rc && !b->attempt->unreadable;
    return rc;
}

/* Adds the next change of a restore once it is due.  The entry about the head is the only other item. */
static int merge_restored(struct bucket *b, struct dsdn_view older, size_t *bytes, bool *merged, struct dsdn_error *error)
{
    struct builder *u = b->attempt->builder;
    const struct change *c;
    int rc = peek_restored(b, &c, error);
    if (rc || !c) return rc;
    int order = index_order(c->key, older);
    *merged = order <= 0 && (u->merged == u->cnt || bucket_key_compare(c->key, u->items[u->merged].key) < 0);
    if (!*merged || (rc = write_entry(u, c->key, c->value, error))) return rc;
    *bytes += c->key.len + c->value.len;
    restoring_skip(u->restoring);
    if (!order) run_cursor_skip(u->older);
    return DSDN_OK;
}

/* NOT_FOUND: all entries are merged. */
static int merge_one(struct bucket *b, size_t *bytes, struct dsdn_error *error)
{
    struct attempt *a = b->attempt;
    struct builder *u = a->builder;
    struct dsdn_view key, value;
    int rc = peek_older(b, &key, &value, error);
    a->unreadable = rc && rc != DSDN_E_NOT_FOUND;
    if (u->restoring && !a->unreadable) {
        bool merged = false;
        int failure = merge_restored(b, rc ? (struct dsdn_view){NULL, 0} : key, bytes, &merged, error);
        if (failure || merged) return failure;
    }
    if (rc && (rc != DSDN_E_NOT_FOUND || u->merged == u->cnt)) return rc;
    int order = rc ? -1 : u->merged == u->cnt ? 1 : bucket_key_compare(u->items[u->merged].key, key);
    if (order <= 0) {
        key = u->items[u->merged].key;
        while (u->merged < u->cnt && !bucket_key_compare(u->items[u->merged].key, key)) value = u->items[u->merged++].value;
        if ((rc = set_generation(u, &value, a->commit.generation, error))) return rc;
    }
    *bytes += key.len + value.len;
    if (!is_spent(a, value) && (rc = write_entry(u, key, value, error))) return rc;
    if (order >= 0) run_cursor_skip(u->older);
    return DSDN_OK;
}

static int finish(struct bucket *b, struct dsdn_error *error)
{
    struct attempt *a = b->attempt;
    struct bucket_span span;
    uint8_t record[BUCKET_COMMIT_MAX];
    uint32_t len;
    int rc = write_oldest(a->builder, error);
    if (!rc) rc = run_writer_finish(a->builder->writer, &a->commit.runs[a->commit.run_cnt], error);
    if (rc) return rc;
    if (a->commit.runs[a->commit.run_cnt].entry_cnt) a->commit.run_cnt++;
    if (a->commit.settings.format2 && !b->commit.settings.format2 && b->commit.generation)
        a->commit.upgraded_ms = space_log(b->space).time_ms;
    rc = bucket_commit_seal(&a->commit, &b->id, record, &len, error);
    if (!rc) rc = append(b, (struct dsdn_view){record, len}, PACKS_LAST, &span, error);
    if (rc) return rc;
    bucket_root_of(span.pack, (struct dsdn_view){record, len}, a->root);
    for (size_t i = 0; i < a->needs.cnt; i++) {
        packs_keep_loose(b->space->packs, &b->id, a->needs.ids[i]);
        packs_seal(b->space->packs, &b->id, a->needs.ids[i]);
    }
    free_builder(b);
    return DSDN_OK;
}

/* The map outlives a deletion, because the history needs it. */
static int plan_map(struct bucket *b, bool *done, struct dsdn_error *error)
{
    const struct attempt *a = b->attempt;
    if (!b->settings.format2 && LIST_EMPTY(&b->moves)) return DSDN_OK;
    enum map_rewrite rewrite = a->builder->merge_all ? MAP_REWRITE : MAP_KEEP;
    if (a->commit.settings.deleted && a->builder->forgets) rewrite = MAP_DROP;
    return map_build_plan(b, rewrite, done, error);
}

int attempt_build(struct bucket *b, struct dsdn_error *error)
{
    struct attempt *a = b->attempt;
    struct builder *u = a->builder;
    size_t entries = 0, bytes = 0;
    int rc = DSDN_OK;
    for (struct transaction *t; (t = u->next); entries += 1 + t->cnt) {
        if (entries >= STEP_ENTRIES || (rc = judge(b, t, error))) return rc;
        u->next = t->header.serial == a->serial ? NULL : t->next;
        if (!u->next && (rc = end_versions(a, error))) return rc;
    }
    bool done = true;
    if ((rc = plan_map(b, &done, error)) || !done) return rc;
    if (!u->writer) rc = begin_merge(b, error);
    if (!rc && map_build_writes(a)) rc = map_build_write(b, &(struct run_sink){append_block, b}, &done, error);
    if (!done) return rc;
    while (!rc && entries++ < STEP_ENTRIES && bytes < STEP_BYTES) rc = merge_one(b, &bytes, error);
    return rc == DSDN_E_NOT_FOUND ? finish(b, error) : rc;
}
