/* survey.c: marks the packs that the head, the kept commits and the snapshots need.
 *
 * All that a commit changes is in its newest run, where nothing is hidden.  So the oldest kept commit is read whole, and of each later
 * one only that run.
 *
 * A reader of another's bucket can open only the commits that were made while it was shared.  The others are passed over, and the
 * commit after each of them counts as an oldest one. */
#include "products/storage/buckets/upkeep_private.h"

#include "log/array.h"
#include "products/storage/buckets/versions.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { COMMITS_AHEAD = 8 };

static int fail_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the survey of a bucket");
}

/* ---- packs ---- */

static void mark_held(void *self, uint64_t id)
{
    struct surveyed_pack *p = survey_pack(self, id);
    if (p) p->marks |= MARK_BUSY | MARK_HELD;
}

static void mark_spooled(void *self, const struct bucket_id *bucket, uint64_t id, bool open)
{
    const struct bucket_survey *v = self;
    struct surveyed_pack *p = open || memcmp(bucket, &v->bucket->id, sizeof *bucket) != 0 ? NULL : survey_pack(v, id);
    if (p) p->marks |= MARK_BUSY;
}

void survey_mark_busy(struct bucket_survey *v)
{
    for (size_t i = 0; i < v->pack_cnt; i++) {
        v->packs[i].marks &= (uint8_t)~(MARK_BUSY | MARK_HELD);
        if (gatherings_have_pack(v->bucket, v->packs[i].id)) v->packs[i].marks |= MARK_BUSY | MARK_HELD;
    }
    packs_each_spooled(v->bucket->space->packs, mark_spooled, v);
    packs_each_held(v->bucket->space->packs, &v->bucket->id, mark_held, v);
    /* Its packs leave the spool once they are settled, however long the head takes to move. */
    const struct attempt *a = v->bucket->attempt;
    for (size_t i = 0; a && i < a->needs.cnt; i++) mark_held(v, a->needs.ids[i]);
}

/* ---- spans that several entries share ---- */

static int compare_shared(const void *left, const void *right)
{
    const struct bucket_span *a = left, *b = right;
    if (a->pack != b->pack) return a->pack < b->pack ? -1 : 1;
    return a->offset != b->offset ? (a->offset < b->offset ? -1 : 1) : (a->len > b->len) - (a->len < b->len);
}

struct shared_span *survey_shared(const struct bucket_survey *v, struct bucket_span span)
{
    return v->shared_cnt ? bsearch(&span, v->shared, v->shared_cnt, sizeof *v->shared, compare_shared) : NULL;
}

/* An entry of `seen` has only a digest of its span, whose low bit says that the span is in `shared`.  Two spans that agree in
 * digest and hash only make a pack look emptier than it is: nothing is deleted for that. */
static bool is_first_use(struct bucket_survey *v, struct bucket_span span)
{
    static_assert(sizeof span == 16, "a span has no padding");
    const uintptr_t digest = (span.pack + ((uint64_t)span.offset << 32)) << 1;
    DSDN_HASH_TABLE_FIND(found, &v->seen, &span, sizeof span) {
        if (found.value == (digest | 1)) return false;
        if (found.value != digest) continue;
        if (!ARRAY_ADD(v->shared, v->shared_cnt, v->shared_cap, (struct shared_span){.span = span})) return v->no_memory = true;
        dsdn_hash_table_set(&v->seen, &found, digest | 1);
        return false;
    }
    if (!dsdn_hash_table_reserve(&v->seen, v->seen.cnt + 1)) return v->no_memory = true;
    dsdn_hash_table_add(&v->seen, &span, sizeof span, digest);
    return true;
}

/* ---- one commit ---- */

static void mark_span(struct bucket_survey *v, struct bucket_span span, bool is_block)
{
    struct surveyed_pack *p = survey_pack(v, span.pack);
    bool is_there = p && (!p->deleted || p->in_volume) && (uint64_t)span.offset + span.len <= p->size;
    if (p) p->marks |= v->walk.mark;
    if (!is_there && v->walk.mark != MARK_LATER && survey_is_whole(v)) v->no_memory |= !pack_set_add(&v->missing, span.pack);
    if (!is_there || v->walk.mark != MARK_HEAD || !span.len || !is_first_use(v, span)) return;
    uint32_t room = p->size - p->data - p->index;
    *(is_block ? &p->index : &p->data) += span.len < room ? span.len : room;
}

static void mark_block(void *self, struct bucket_span span)
{
    mark_span(self, span, true);
}

static int mark_entry(struct bucket_survey *v, struct dsdn_view key, struct dsdn_view value, struct dsdn_error *error)
{
    struct bucket_entry *e;
    if (value.bytes[0] == BUCKET_DELETED) return DSDN_OK;
    int rc = bucket_entry_decode(key, value, &e, error);
    if (rc) return rc;
    for (uint32_t i = 0; i < e->extent_cnt; i++)
        for (uint32_t j = 0; j < e->extents[i].span_cnt; j++) mark_span(v, e->extents[i].spans[j], false);
    if (v->walk.mark == MARK_HEAD && key.bytes[0] != BUCKET_INTERNAL) {
        v->objects++;
        v->object_bytes += e->size;
    }
    if (v->walk.mark == MARK_HEAD && key.bytes[0] == BUCKET_INTERNAL && e->size && version_user_key(key).len) {
        v->versions++;
        v->version_bytes += e->size;
    }
    v->upload_entries += v->walk.mark == MARK_HEAD && key.len > 2 && key.bytes[0] == BUCKET_INTERNAL && key.bytes[1] == BUCKET_UPLOADS;
    free(e);
    return DSDN_OK;
}

static void walk_end(struct bucket_survey *v)
{
    if (v->walk.cursor) run_cursor_free(v->walk.cursor);
    if (v->walk.places) run_cursor_free(v->walk.places);
    v->walk.cursor = v->walk.places = NULL;
    v->walking = false;
}

static void walk_begin(struct bucket_survey *v, const uint8_t root[32], uint64_t generation, uint8_t mark, bool whole)
{
    struct walk *w = &v->walk;
    walk_end(v);
    memmove(w->root, root, 32);
    w->generation = generation;
    w->mark = mark;
    w->whole = whole;
    w->loaded = w->is_unshared = false;
    v->walking = true;
}

struct run_cursor *survey_newest_places(struct bucket *b, const struct bucket_commit *commit)
{
    struct bucket_commit newest = {.map_cnt = commit->map_cnt != 0};
    if (commit->map_cnt) newest.map[0] = commit->map[commit->map_cnt - 1];
    return map_cursor_new(b, &newest);
}

static bool has_later_map(const struct bucket_survey *v, const struct bucket_commit *c)
{
    if (c->generation <= v->head.generation) return false;
    if (c->map_cnt != v->head.map_cnt || !c->map_cnt) return c->map_cnt != v->head.map_cnt;
    return memcmp(&c->map[c->map_cnt - 1].root, &v->head.map[c->map_cnt - 1].root, sizeof(struct bucket_span)) != 0;
}

/* A later commit may publish a volume that looked like an orphan, or move packs back. */
static int spare_later_places(struct bucket_survey *v, size_t *work, struct dsdn_error *error)
{
    struct map_entry e;
    int rc;
    while (!(rc = map_cursor_next(v->walk.places, &e, error))) {
        struct surveyed_volume *w = survey_volume(v, e.place.volume);
        const struct surveyed_pack *p = survey_pack(v, e.pack);
        if (w && (!p || p->volume != w->id)) w->doomed = false;
        if (++*work >= UPKEEP_STEP_ENTRIES) return space_yield(v->bucket->space, "reading the map of the bucket", error);
    }
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

/* After another writer has taken back a merge, its loose packs are the only ones again. */
static int spare_loose_again(struct bucket_survey *v, struct dsdn_error *error)
{
    struct pack_place place;
    for (size_t i = 0; i < v->pack_cnt; i++) {
        struct surveyed_pack *p = &v->packs[i];
        if (!p->doomed || !p->replaced || p->deleted) continue;
        int rc = map_find(v->bucket, &v->walk.commit, p->id, &place, error);
        if (rc) return rc;
        p->doomed = place.volume == p->volume;
    }
    return DSDN_OK;
}

static int walk_load(struct bucket_survey *v, struct dsdn_error *error)
{
    struct walk *w = &v->walk;
    const struct run_source source = bucket_source(v->bucket);
    int rc = bucket_load_commit(v->bucket, w->root, &w->commit, error);
    w->is_unshared = rc == DSDN_E_NOT_FOUND && !v->bucket->ours;
    if (rc) return rc;
    if (w->commit.generation != w->generation) return dsdn_fail(error, DSDN_E_MALFORMED, "it says that it is commit %" PRIu64, w->commit.generation);
    w->next_run = w->whole || !w->commit.run_cnt ? 0 : w->commit.run_cnt - 1;
    if (v->scope.shallow) w->next_run = w->commit.run_cnt;
    if (has_later_map(v, &w->commit)) {
        if ((rc = spare_loose_again(v, error))) return rc;
        if (!(w->places = survey_newest_places(v->bucket, &w->commit))) return fail_memory(error);
    }
    if (!(w->cursor = run_cursor_new(&source, w->commit.runs + w->next_run, w->commit.run_cnt - w->next_run))) return fail_memory(error);
    mark_span(v, (struct bucket_span){bucket_root_pack(w->root), 0, 0}, true);
    w->loaded = true;
    return DSDN_OK;
}

/* *work counts the entries of this step. */
static int walk_on(struct bucket_survey *v, size_t *work, struct dsdn_error *error)
{
    struct walk *w = &v->walk;
    const struct run_source source = bucket_source(v->bucket);
    struct dsdn_view key, value;
    int rc = w->loaded ? DSDN_OK : walk_load(v, error);
    if (rc || (w->places && (rc = spare_later_places(v, work, error)))) return rc;
    for (; w->next_run < w->commit.run_cnt; w->next_run++)
        if ((rc = run_blocks(&source, &w->commit.runs[w->next_run], mark_block, v, error)))
            return rc == DSDN_E_AGAIN ? dsdn_fail(error, rc, "waiting for a node to send the index of the bucket") : rc;
    for (*work += 64; !(rc = run_cursor_peek(w->cursor, &key, &value, error)); *work += 1 + value.len / 512) {
        if (*work >= UPKEEP_STEP_ENTRIES) return space_yield(v->bucket->space, "reading the index of the bucket", error);
        if ((rc = mark_entry(v, key, value, error))) return rc;
        run_cursor_skip(w->cursor);
    }
    if (v->no_memory) return fail_memory(error);
    if (rc != DSDN_E_NOT_FOUND) return rc;
    v->bucket->space->upkeep_work++;
    walk_end(v);
    return DSDN_OK;
}

int survey_mark_commit(struct bucket_survey *v, const uint8_t root[32], uint64_t generation, bool whole, size_t *work, struct dsdn_error *error)
{
    if (!v->walking) walk_begin(v, root, generation, MARK_LATER, whole);
    int rc = walk_on(v, work, error);
    if (rc != DSDN_E_AGAIN) walk_end(v);
    return rc;
}

/* ---- all commits ---- */

int survey_new(struct bucket *b, struct survey_scope scope, struct bucket_survey **survey, struct dsdn_error *error)
{
    const struct bucket_remote *remote = b->space->options.remote;
    struct bucket_survey *v = calloc(1, sizeof *v);
    if (!v) return fail_memory(error);
    v->bucket = b;
    v->log = space_log(b->space);
    v->settled_ms = remote->settled_ms(remote->self);
    int rc = history_begin(b, &v->history, error);
    v->scope = scope;
    v->head = b->commit;
    if (!rc) stock_begin(v);
    if (!rc && v->no_memory) rc = fail_memory(error);
    if (rc) {
        bucket_survey_free(v);
        return rc;
    }
    memcpy(v->root, b->root, 32);
    v->generation = b->commit.generation;
    *survey = v;
    return DSDN_OK;
}

void bucket_survey_free(struct bucket_survey *v)
{
    if (!v) return;
    walk_end(v);
    bucket_history_free(&v->history);
    bucket_history_free(&v->settled);
    stock_free(v);
    survey_unsettled_free(v->unsettled);
    survey_strays_free(v);
    free(v->undo);
    free(v->missing.ids);
    dsdn_hash_table_free(&v->seen);
    free(v->shared);
    explicit_bzero(v, sizeof *v);
    free(v);
}

static void prefetch_commit(const struct bucket_survey *v, const struct bucket_past *past)
{
    const struct surveyed_pack *p = survey_pack(v, bucket_root_pack(past->root));
    uint32_t len = !p ? 0 : p->size < BUCKET_COMMIT_MAX ? p->size : BUCKET_COMMIT_MAX;
    if (len) bucket_prefetch(v->bucket, (struct bucket_span){p->id, p->size - len, len});
}

/* The caller advances v->next, so two steps back lead to the commit that was marked last. */
static int pass_unshared(struct bucket_survey *v, size_t *work)
{
    walk_end(v);
    *work += 64;
    v->repeats = v->lacks_older_runs;
    if (v->repeats)
        v->next -= 2;
    else
        v->unshared_commits++;
    return DSDN_OK;
}

static int mark_commit(struct bucket_survey *v, size_t *work, struct dsdn_error *error)
{
    const struct bucket_history *h = &v->history;
    size_t at = h->commit_cnt - 1 - v->next;
    if (!v->walking) {
        walk_begin(v, h->commits[at].root, h->commits[at].generation, v->next ? MARK_HISTORY : MARK_HEAD, !v->next || !at || v->repeats);
        for (size_t i = 1; i <= COMMITS_AHEAD && i <= at; i++) prefetch_commit(v, &h->commits[at - i]);
    }
    int rc = walk_on(v, work, error);
    if (v->walk.is_unshared && v->next) return pass_unshared(v, work);
    if (!rc) v->lacks_older_runs = !v->walk.whole;
    if (!rc) v->repeats = false;
    if (!rc && at && !dsdn_equal32(v->walk.commit.previous, h->commits[at - 1].root))
        rc = dsdn_fail(error, DSDN_E_CHECKSUM, "it does not name the commit that the history lists before it");
    if (rc && rc != DSDN_E_AGAIN && v->next && v->lenient) {
        walk_end(v);
        *work += 64;
        return DSDN_OK;
    }
    if (rc || v->next) return rc;
    dsdn_hash_table_free(&v->seen);
    if (v->shared_cnt) qsort(v->shared, v->shared_cnt, sizeof *v->shared, compare_shared);
    return DSDN_OK;
}

static int mark_snapshot(struct bucket_survey *v, const struct bucket_snapshot *s, size_t *work, struct dsdn_error *error)
{
    if (!v->walking) walk_begin(v, s->commit.root, s->commit.generation, MARK_SNAPSHOT, true);
    int rc = walk_on(v, work, error);
    if (!v->walk.is_unshared) return rc;
    walk_end(v);
    *work += 64;
    v->unshared_snapshots++;
    return DSDN_OK;
}

static int name_failure(int rc, const char *snapshot, uint64_t generation, struct dsdn_error *error)
{
    if (!error || rc == DSDN_E_AGAIN) return rc;
    const struct dsdn_error why = *error;
    return snapshot ? dsdn_fail(error, rc, "snapshot %s: %s", snapshot, why.message)
                    : dsdn_fail(error, rc, "commit %" PRIu64 ": %s", generation, why.message);
}

/* Merges must go on even if the index is lost, and its pins are of no use then. */
static int read_pins(struct bucket_survey *v, struct dsdn_error *error)
{
    int rc = bucket_pins_read(v->bucket, &v->head, &v->pins, error);
    return v->scope.shallow && rc != DSDN_E_AGAIN ? DSDN_OK : rc;
}

int survey_step(struct bucket_survey *v, struct dsdn_error *error)
{
    const struct bucket_history *h = &v->history;
    int rc = stock_step(v, error);
    if (!rc && v->scope.shallow) return read_pins(v, error);
    if (rc || (rc = bucket_history_read(v->bucket, &v->history, error))) return rc;
    for (size_t work = 0; v->next < h->commit_cnt + h->snapshot_cnt; v->next++) {
        const struct bucket_snapshot *s = v->next < h->commit_cnt ? NULL : &h->snapshots[v->next - h->commit_cnt];
        if (work >= UPKEEP_STEP_ENTRIES) return space_yield(v->bucket->space, "reading the history of the bucket", error);
        if ((rc = s ? mark_snapshot(v, s, &work, error) : mark_commit(v, &work, error))) return name_failure(rc, s ? s->name : NULL, v->walk.generation, error);
    }
    return read_pins(v, error);
}

/* That is so if the history reaches back to a settled commit, and no later one has lowered the retention or removed a snapshot. */
int survey_covers_settled(struct bucket_survey *v, bool *covers, struct dsdn_error *error)
{
    const struct bucket_history *h = &v->history;
    const struct bucket_past *kept;
    size_t at = h->commit_cnt;
    int rc;
    *covers = false;
    while (at && h->commits[at - 1].time_ms >= v->settled_ms && h->commits[at - 1].keep_ms <= h->head.keep_ms) at--;
    if (!at || h->commits[at - 1].keep_ms > h->head.keep_ms) return DSDN_OK;
    for (size_t i = at; i < h->commit_cnt; i++)
        if (h->commits[i].keep_ms < h->commits[i - 1].keep_ms) return DSDN_OK;
    if (!v->settled.begun) {
        if ((rc = bucket_load_commit(v->bucket, h->commits[at - 1].root, &v->walk.commit, error))) return rc;
        bucket_note_settled(v->bucket, &v->walk.commit, h->commits[at - 1].time_ms);
        if ((rc = history_begin_at(v->bucket, &v->walk.commit, &v->settled, error))) return rc;
    }
    if ((rc = bucket_history_read(v->bucket, &v->settled, error))) return rc;
    for (size_t i = 0; i < v->settled.snapshot_cnt; i++) {
        const struct bucket_snapshot *s = &v->settled.snapshots[i];
        if (bucket_history_named(h, s->name, &kept, NULL) || !dsdn_equal32(kept->root, s->commit.root)) return DSDN_OK;
    }
    *covers = true;
    return DSDN_OK;
}

int survey_catch_up(struct bucket_survey *v, struct dsdn_error *error)
{
    struct bucket *b = v->bucket;
    const struct walk *w = &v->walk;
    int rc = bucket_follow(b, error);
    for (size_t work = 0; !rc && (v->walking || !dsdn_equal32(v->root, b->root));) {
        if (!v->walking) {
            if (b->commit.generation <= v->generation) return DSDN_E_EXISTS;
            memcpy(v->target, b->root, 32);
            v->target_generation = b->commit.generation;
            walk_begin(v, b->root, b->commit.generation, MARK_LATER, false);
        }
        if (work >= UPKEEP_STEP_ENTRIES) return space_yield(b->space, "reading the latest commits of the bucket", error);
        if ((rc = walk_on(v, &work, error))) return name_failure(rc, NULL, w->generation, error);
        if (w->generation - 1 > v->generation) {
            walk_begin(v, w->commit.previous, w->generation - 1, MARK_LATER, false);
            continue;
        }
        if (!dsdn_equal32(w->commit.previous, v->root)) return DSDN_E_EXISTS;
        memcpy(v->root, v->target, 32);
        v->generation = v->target_generation;
    }
    return rc;
}
