/* survey_unsettled.c: marks what a bucket would need after any rollback.
 *
 * It follows the commits back from the head to the newest one that is settled.  All of that is in the log, so a writer that
 * never runs until settlement can still delete what an earlier run has replaced. */
#include "products/storage/buckets/upkeep_private.h"

#include <stdlib.h>

enum { COMMIT_COST = 64 }; /* of a step's entries */

struct unsettled {
    struct bucket_survey *survey;
    bool with_entries;
    struct bucket_commit commit;
    uint8_t root[32];
    uint64_t moved_ms;
    enum { STAGE_BLOCKS, STAGE_MAP, STAGE_ENTRIES, STAGE_SNAPSHOTS, STAGE_PREVIOUS, STAGE_DONE } stage;
    bool same_map; /* as its successor */
    struct run_cursor *cursor;
    struct bucket_history history;
    size_t snapshot;
    size_t work;
};

static bool is_settled(const struct unsettled *s)
{
    const struct bucket_survey *v = s->survey;
    const struct merging *m = &v->bucket->merging;
    if (s->moved_ms < v->settled_ms || v->log.settled >= v->log.sequence) return true;
    return dsdn_equal32(s->root, m->seen.root) && s->moved_ms == m->seen.moved_ms && v->log.settled >= m->seen_in;
}

static void close_cursor(struct unsettled *s)
{
    if (s->cursor) run_cursor_free(s->cursor);
    s->cursor = NULL;
}

static void mark_block(void *self, struct bucket_span span)
{
    struct surveyed_pack *p = survey_pack(self, span.pack);
    if (p) p->doomed = false;
}

static int mark_blocks(struct unsettled *s, struct dsdn_error *error)
{
    mark_block(s->survey, (struct bucket_span){bucket_root_pack(s->root), 0, 0});
    return s->same_map ? DSDN_OK : map_blocks(s->survey->bucket, &s->commit, mark_block, s->survey, error);
}

static void mark_place(struct bucket_survey *v, const struct map_entry *e, bool settled)
{
    struct surveyed_volume *w = survey_volume(v, e->place.volume);
    if (!w) return;
    if (!w->pack_cnt) w->doomed = false;
    if (!settled) return;
    struct surveyed_pack *p = survey_pack(v, e->pack);
    w->settled_cnt++;
    if (p) p->settled_in_volume = w->readable;
}

/* All that an unsettled commit has added to its map is in the newest run. */
static int mark_map(struct unsettled *s, struct dsdn_error *error)
{
    struct bucket *b = s->survey->bucket;
    struct map_entry entry;
    bool settled = is_settled(s);
    int rc;
    if (!settled && (s->same_map || s->commit.generation == s->survey->head.generation)) return DSDN_OK;
    if (!s->cursor && !(s->cursor = settled ? map_cursor_new(b, &s->commit) : survey_newest_places(b, &s->commit))) return merge_fail_memory(error);
    while (!(rc = map_cursor_next(s->cursor, &entry, error))) {
        mark_place(s->survey, &entry, settled);
        if (++s->work >= UPKEEP_STEP_ENTRIES) return space_yield(b->space, "reading the map of the bucket", error);
    }
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

static int mark_entries(struct unsettled *s, struct dsdn_error *error)
{
    struct bucket_survey *v = s->survey;
    if (!s->with_entries || s->commit.generation >= v->history.commits[0].generation) return DSDN_OK;
    return survey_mark_commit(v, s->root, s->commit.generation, is_settled(s), &s->work, error);
}

static int mark_removed_snapshots(struct unsettled *s, struct dsdn_error *error)
{
    struct bucket_survey *v = s->survey;
    const struct bucket_past *kept;
    if (!s->with_entries || !is_settled(s)) return DSDN_OK;
    int rc = s->history.begun ? DSDN_OK : history_begin_at(v->bucket, &s->commit, &s->history, error);
    if (rc || (rc = bucket_history_read(v->bucket, &s->history, error))) return rc;
    for (; s->snapshot < s->history.snapshot_cnt; s->snapshot++) {
        const struct bucket_snapshot *old = &s->history.snapshots[s->snapshot];
        if (!bucket_history_named(&v->history, old->name, &kept, NULL) && dsdn_equal32(kept->root, old->commit.root)) continue;
        if ((rc = survey_mark_commit(v, old->commit.root, old->commit.generation, true, &s->work, error))) return rc;
    }
    return DSDN_OK;
}

/* The commit's newest run has the entry about its predecessor.  NOT_FOUND: it has dropped the history. */
static int find_previous_time(struct unsettled *s, uint64_t *moved_ms, struct dsdn_error *error)
{
    static const uint8_t first[] = {BUCKET_INTERNAL, BUCKET_HISTORY};
    const struct run_source source = bucket_source(s->survey->bucket);
    struct dsdn_view key, value;
    int rc;
    if (!s->commit.run_cnt) return DSDN_E_NOT_FOUND;
    if (!s->cursor) {
        if (!(s->cursor = run_cursor_new(&source, &s->commit.runs[s->commit.run_cnt - 1], 1))) return merge_fail_memory(error);
        run_cursor_seek(s->cursor, (struct dsdn_view){first, sizeof first});
    }
    for (; !(rc = run_cursor_peek(s->cursor, &key, &value, error)) && history_is_key(key); run_cursor_skip(s->cursor)) {
        *moved_ms = dsdn_load64_be(key.bytes + 2);
        if (dsdn_load64_be(key.bytes + 10) + 1 == s->commit.generation) return DSDN_OK;
        if (++s->work >= UPKEEP_STEP_ENTRIES) return space_yield(s->survey->bucket->space, "reading the history of the bucket", error);
    }
    return rc ? rc : DSDN_E_NOT_FOUND;
}

static bool have_same_map(const struct bucket_commit *a, const struct bucket_commit *b)
{
    if (a->map_cnt != b->map_cnt || !a->map_cnt) return a->map_cnt == b->map_cnt;
    return !memcmp(&a->map[a->map_cnt - 1].root, &b->map[b->map_cnt - 1].root, sizeof(struct bucket_span));
}

static int go_back(struct unsettled *s, struct dsdn_error *error)
{
    struct bucket_commit previous;
    uint64_t moved_ms = 0;
    int rc = find_previous_time(s, &moved_ms, error);
    if (rc || (rc = bucket_load_commit(s->survey->bucket, s->commit.previous, &previous, error))) return rc;
    if (s->with_entries && previous.settings.keep_ms > s->commit.settings.keep_ms) return DSDN_E_NOT_FOUND; /* it kept more */
    s->same_map = have_same_map(&previous, &s->commit);
    memcpy(s->root, s->commit.previous, 32);
    s->commit = previous;
    s->moved_ms = moved_ms;
    s->work += COMMIT_COST;
    return DSDN_OK;
}

static int walk_back(struct unsettled *s, struct dsdn_error *error)
{
    static int (*const stages[])(struct unsettled *, struct dsdn_error *) = {mark_blocks, mark_map, mark_entries, mark_removed_snapshots, go_back};
    for (s->work = 0; s->stage != STAGE_PREVIOUS || !is_settled(s); s->stage = (s->stage + 1) % STAGE_DONE) {
        if (s->work >= UPKEEP_STEP_ENTRIES) return space_yield(s->survey->bucket->space, "reading the latest commits of the bucket", error);
        int rc = stages[s->stage](s, error);
        if (rc) return rc;
        close_cursor(s);
    }
    return DSDN_OK;
}

/* Packs only ever leave a volume, so equal counts mean the same packs. */
static void spare(struct bucket_survey *v, bool all)
{
    for (size_t i = 0; i < v->pack_cnt; i++)
        if (all || (v->packs[i].replaced && !v->packs[i].settled_in_volume)) v->packs[i].doomed = false;
    for (size_t i = 0; i < v->volume_cnt; i++)
        if (all || v->volumes[i].settled_cnt != v->volumes[i].pack_cnt) v->volumes[i].doomed = false;
}

int survey_spare_unsettled(struct bucket_survey *v, bool with_entries, struct dsdn_error *error)
{
    struct unsettled *s = v->unsettled;
    if (!s) {
        if (!(s = v->unsettled = malloc(sizeof *s))) return merge_fail_memory(error);
        *s = (struct unsettled){.survey = v, .with_entries = with_entries && v->history.commit_cnt, .commit = v->head, .moved_ms = v->history.head.time_ms};
        memcpy(s->root, v->history.head.root, 32);
    }
    if (s->stage == STAGE_DONE) return DSDN_OK;
    int rc = walk_back(s, error);
    if (rc == DSDN_E_AGAIN || rc == DSDN_E_NO_MEMORY) return rc;
    s->stage = STAGE_DONE;
    if (!rc) bucket_note_settled(v->bucket, &s->commit, s->moved_ms);
    spare(v, rc != DSDN_OK);
    return DSDN_OK;
}

void survey_unsettled_free(struct unsettled *s)
{
    if (!s) return;
    close_cursor(s);
    bucket_history_free(&s->history);
    explicit_bzero(&s->commit, sizeof s->commit);
    free(s);
}
