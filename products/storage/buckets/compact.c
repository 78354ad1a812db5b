/* compact.c: chooses the packs that are worth rewriting, and copies what the head needs of them to new ones.
 *
 * Stored bytes are copied as they are.  Each entry is then written again on the condition that it has not changed, with the version
 * that it has.  Readers see that only once it is in the log. */
#include "products/storage/buckets/upkeep_private.h"

#include "log/chunk_tree.h"
#include "log/typed.h"
#include "products/storage/buckets/lifecycle.h"
#include "products/storage/buckets/packs_volumes.h"
#include "products/storage/buckets/versions.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    SMALL_PACK = 1 << 20,
    SERIES_MIN = 3, /* snapshots */
    PAUSES_MAX = 64, /* after failed reads */
    NAMES_CAP = 160,
    PIECE = 1 << 20, /* of one read */
    BACKLOG_MAX = 256 << 20,
    UPLOAD_DAYS = 7,
    UPLOAD_ID_LEN = 32,
};

struct compaction {
    struct bucket_survey *survey;
    struct upkeep_report *report;
    bool purges, moves, merges;
    struct run_cursor *cursor;
    struct packs_lane lane;

    struct bucket_entry *entry; /* at the cursor */
    uint32_t extent, span;      /* the next to look at */
    bool changed;
    uint8_t *buffer; /* of that span */
    uint32_t filled;

    bool unreadable; /* a span of that entry is */
    uint64_t damaged, resume_ms;
    char names[NAMES_CAP]; /* of the first damaged objects */
};

/* ---- choosing ---- */

/* If a snapshot is taken every night, one always needs each of the head's packs, and may lock its volume. */
static bool has_snapshot_series(const struct bucket_survey *v)
{
    return v->history.snapshot_cnt >= SERIES_MIN;
}

/* Rewriting a pack that a snapshot needs stores its bytes twice, until that is deleted. */
static bool is_sparse(const struct bucket_survey *v, const struct surveyed_pack *p)
{
    uint32_t alive = p->data + p->index;
    return alive && (p->marks & MARK_SNAPSHOT ? has_snapshot_series(v) && alive < p->size / 4 : alive < p->size / 2) &&
           survey_read_pays(v, alive, p->size - alive, p->declared_ms);
}

/* A pack in a volume frees nothing unless the volume is rewritten too, or the next seal leaves it. */
static void find_sparse_volumes(struct bucket_survey *v)
{
    uint8_t lasting = has_snapshot_series(v) ? MARK_HEAD : MARK_HEAD | MARK_SNAPSHOT;
    for (size_t i = 0; i < v->volume_cnt; i++) {
        struct surveyed_volume *w = &v->volumes[i];
        uint64_t staying = 0;
        for (uint32_t j = 0; j < w->member_cnt; j++)
            if (w->members[j]->marks & lasting && !is_sparse(v, w->members[j])) staying += w->members[j]->size;
        w->sparse = w->listed && !w->group &&
                    (w->locked ? has_snapshot_series(v) && staying <= w->size / 2 : staying <= w->size - w->size / UPKEEP_DEAD_SHARE);
    }
}

static bool is_candidate(const struct bucket_survey *v, const struct surveyed_pack *p, bool with_index)
{
    if (!(p->data + p->index) || p->marks & MARK_BUSY || (p->index && !with_index)) return false;
    if (p->volume && !survey_volume(v, p->volume)->sparse) return false;
    return is_sparse(v, p);
}

static bool is_to_purge(const struct bucket_survey *v, const struct surveyed_pack *p)
{
    return p->data && p->data < p->size && !(p->marks & MARK_SNAPSHOT) && !(p->volume && survey_volume(v, p->volume)->locked);
}

/* What a rewrite saves in UPKEEP_PAYBACK_DAYS after all that it costs.  The old packs are paid for until the history lets them go.  With
 * `with_index` the whole index is written again.  Merging already saves what small packs cost beyond their bytes. */
static double gain(const struct bucket_survey *v, bool with_index)
{
    const struct bucket_remote *remote = v->bucket->space->options.remote;
    const struct bucket_settings *settings = &v->bucket->settings;
    uint64_t bytes = BUCKET_COMMIT_MAX, rent, fees;
    double before = 0, index_kept = 0;
    for (size_t i = 0; i < v->pack_cnt; i++) {
        const struct surveyed_pack *p = &v->packs[i];
        bool chosen = is_candidate(v, p, with_index);
        if (!chosen && !(with_index && p->index)) continue;
        bytes += p->index + (chosen ? p->data : 0);
        if (chosen)
            before += survey_rent_in_volume(v, p->size);
        else if (!p->data && !(p->marks & MARK_SNAPSHOT))
            index_kept += survey_rent_in_volume(v, p->size);
    }
    uint64_t packs = (bytes + BUCKET_PACK_MAX - 1) / BUCKET_PACK_MAX;
    remote->prices(remote->self, (uint32_t)(bytes / packs), bucket_copies(settings), &rent, &fees);
    double after = (double)packs * (double)rent, overlap = (double)settings->keep_ms / UPKEEP_DAY_MS;
    if (bytes >= v->policy.min) {
        packs = howmany(bytes, v->policy.full);
        after = survey_rent_in_volume(v, bytes);
        volume_prices(remote, v->policy.large, v->policy.full, &rent, &fees);
    }
    return before > 0 ? UPKEEP_PAYBACK_DAYS * (before + index_kept - after) - overlap * after - (double)(packs + 1) * (double)fees : 0;
}

struct compaction *compaction_new(struct bucket_survey *v, enum upkeep_mode mode, struct upkeep_report *report)
{
    struct compaction *c = malloc(sizeof *c);
    if (!c) return NULL;
    *c = (struct compaction){.survey = v, .report = report, .purges = mode == UPKEEP_PURGE, .lane.fresh = true};
    survey_mark_busy(v);
    find_sparse_volumes(v);
    double plain = c->purges ? 0 : gain(v, false), merged = c->purges || !survey_is_whole(v) ? 0 : gain(v, true);
    bool has_damaged_index = false;
    c->merges = c->purges || (merged > 0 && merged > plain);
    for (size_t i = 0; i < v->pack_cnt; i++) {
        struct surveyed_pack *p = &v->packs[i];
        p->rewrite = c->purges ? is_to_purge(v, p)
                               : (c->merges || plain > 0) && is_candidate(v, p, c->merges) && survey_spend(v, p->data, report);
        p->rewrite |= p->damaged && p->data;
        if (p->damaged) c->resume_ms = v->bucket->space->now_ms + MERGE_RETRY_MS;
        has_damaged_index |= p->damaged && p->index;
        report->rewritten_packs += p->rewrite;
        c->moves |= p->rewrite && p->data;
    }
    c->merges |= has_damaged_index;
    return c;
}

void compaction_free(struct compaction *c)
{
    if (!c) return;
    packs_release(c->survey->bucket->space->packs, &c->survey->bucket->id, &c->lane);
    if (c->cursor) run_cursor_free(c->cursor);
    free(c->entry);
    free(c->buffer);
    free(c);
}

/* ---- moving ---- */

/* Most of the spool is left to the bucket's users. */
static int check_room(struct bucket *b, uint32_t bytes, struct dsdn_error *error)
{
    struct space *s = b->space;
    struct packs_status packs;
    packs_status(s->packs, NULL, &packs);
    uint64_t backlog = packs.unstored_bytes - packs_waiting_bytes(s->packs, NULL);
    if (s->pending_memory < SPACE_PENDING_MAX / 2 && packs.spool_bytes <= s->options.spool_max / 2 && backlog < BACKLOG_MAX)
        return bucket_writable(b, bytes, error);
    if (packs.spool_bytes > s->options.spool_max / 2) packs_make_room(s->packs, s->options.spool_max / 2);
    if (!b->unpublished && packs.unstored_bytes <= BUCKET_PACK_MAX) return upkeep_await_settlement(s->rounds.current, "what is in the spool", error);
    return dsdn_fail(error, DSDN_E_AGAIN, "waiting for the nodes to store what is in the spool");
}

static void drop_buffer(struct compaction *c)
{
    free(c->buffer);
    c->buffer = NULL;
    c->filled = 0;
}

/* The span stays where it is, so nothing is lost if its nodes come back. */
static void note_damage(struct compaction *c)
{
    struct space *s = c->survey->bucket->space;
    struct dsdn_view key = c->entry->key.bytes[0] == BUCKET_INTERNAL ? version_user_key(c->entry->key) : c->entry->key;
    size_t at = strlen(c->names);
    drop_buffer(c);
    s->upkeep_work++;
    if (c->damaged < PAUSES_MAX) c->resume_ms = s->now_ms + MERGE_RETRY_MS;
    if (c->unreadable || !key.len) return;
    c->unreadable = true;
    c->damaged++;
    if (at && at + key.len + sizeof ", " > sizeof c->names) return;
    (void)snprintf(c->names + at, sizeof c->names - at, "%s%.*s", at ? ", " : "", (int)key.len, (const char *)key.bytes);
    c->names[dsdn_shown(c->names, strlen(c->names))] = 0;
}

int compaction_damage(const struct compaction *c, struct dsdn_error *error)
{
    if (!c->damaged) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "%" PRIu64 " of the objects cannot be read from any node (%s); `dsdn bucket verify --read-data` lists all",
                     c->damaged, c->names);
}

static int move_span(struct compaction *c, struct bucket_span *span, bool damaged, size_t *work, struct dsdn_error *error)
{
    struct bucket *b = c->survey->bucket;
    struct shared_span *shared = survey_shared(c->survey, *span);
    int rc;
    if (shared && shared->moved.len) {
        *span = shared->moved;
        c->changed = true;
        return DSDN_OK;
    }
    if (b->space->now_ms < c->resume_ms) return dsdn_fail(error, DSDN_E_AGAIN, "reading a damaged pack");
    if (!c->buffer && !(c->buffer = malloc(span->len))) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for compaction");
    while (c->filled < span->len) {
        uint32_t rest = span->len - c->filled, len = rest < PIECE ? rest : PIECE;
        if (*work >= UPKEEP_STEP_BYTES) return space_yield(b->space, "rewriting packs", error);
        const struct bucket_span piece = {span->pack, span->offset + c->filled, len};
        rc = bucket_read(b, piece, damaged ? 0 : rest - len + DSDN_LEAF_BYTES, c->buffer + c->filled, error);
        if (rc == DSDN_E_IO && damaged) return note_damage(c), DSDN_OK;
        if (rc) return rc;
        c->filled += len;
        *work += len;
    }
    if ((rc = check_room(b, span->len, error))) return rc;
    if ((rc = packs_append(b->space->packs, &b->id, &c->lane, (struct dsdn_view){c->buffer, span->len}, PACKS_WHOLE, span, error))) return rc;
    if (shared) shared->moved = *span;
    c->report->moved_bytes += span->len;
    b->space->upkeep_work++;
    c->changed = true;
    drop_buffer(c);
    return DSDN_OK;
}

static int replace(struct compaction *c, const struct bucket_entry *e, struct dsdn_error *error)
{
    const struct bucket_change change = {.entry = e, .conditional = true, .expected = c->entry->version};
    int rc = e->kind == BUCKET_DELETED ? DSDN_OK : check_room(c->survey->bucket, 0, error);
    return rc ? rc : bucket_write(c->survey->bucket, &change, 1, BUCKET_KEEP_VERSION, NULL, error);
}

static int move_entry(struct compaction *c, size_t *work, struct dsdn_error *error)
{
    for (; c->extent < c->entry->extent_cnt; c->extent++, c->span = 0) {
        const struct bucket_extent *x = &c->entry->extents[c->extent];
        for (; c->span < x->span_cnt; c->span++) {
            const struct surveyed_pack *p = survey_pack(c->survey, x->spans[c->span].pack);
            if (!p || !p->rewrite) continue;
            int rc = move_span(c, (struct bucket_span *)&x->spans[c->span], p->damaged, work, error); /* the entry is our own copy */
            if (rc) return rc;
        }
    }
    return c->changed ? replace(c, c->entry, error) : DSDN_OK;
}

/* The id of a multipart upload begins with its start.  It ends the upload's own key, and follows the prefix of a part's. */
static bool is_expired_upload(const struct bucket *b, struct dsdn_view key, uint64_t now_ms)
{
    uint8_t start[8] = {0};
    if (key.len < 3 + UPLOAD_ID_LEN || key.bytes[0] != BUCKET_INTERNAL || key.bytes[1] != BUCKET_UPLOADS) return false;
    if (key.bytes[2] != 'k' && key.bytes[2] != 'p') return false;
    const uint8_t *id = key.bytes + (key.bytes[2] == 'p' ? 3 : key.len - UPLOAD_ID_LEN);
    return dsdn_hex_decode((const char *)id, 6, start + 2) && dsdn_load64_be(start) + MAX(UPLOAD_DAYS, bucket_lifecycle_upload_days(b)) * UPKEEP_DAY_MS < now_ms;
}

/* False for a part.  An upload to the registry is a single entry, with the key of part 0. */
static bool is_upload_itself(struct dsdn_view key)
{
    return key.bytes[2] == 'k' || !memcmp(key.bytes + key.len - 2, "\0\0", 2);
}

/* *end: there are no more entries. */
static int next_entry(struct compaction *c, size_t *work, bool *end, struct dsdn_error *error)
{
    struct dsdn_view key, value;
    int rc = run_cursor_peek(c->cursor, &key, &value, error);
    *end = rc == DSDN_E_NOT_FOUND;
    if (rc) return *end ? DSDN_OK : rc;
    *work += UPKEEP_STEP_BYTES / UPKEEP_STEP_ENTRIES + value.len;
    if (!c->entry && (rc = bucket_entry_decode(key, value, &c->entry, error))) return rc;
    if (c->entry->kind != BUCKET_DELETED && is_expired_upload(c->survey->bucket, c->entry->key, c->survey->log.time_ms)) {
        if ((rc = replace(c, &(struct bucket_entry){.key = c->entry->key, .kind = BUCKET_DELETED}, error))) return rc;
        c->report->expired_uploads += is_upload_itself(c->entry->key);
    } else if ((rc = move_entry(c, work, error))) {
        return rc;
    }
    run_cursor_skip(c->cursor);
    free(c->entry);
    c->entry = NULL;
    c->extent = c->span = 0;
    c->changed = c->unreadable = false;
    return DSDN_OK;
}

/* The index of a deleted bucket is its list of earlier commits.  A long one is worth a commit once they have all expired. */
static int compact_deleted(struct compaction *c, struct dsdn_error *error)
{
    struct bucket *b = c->survey->bucket;
    if (!b->commit.run_cnt || (!c->purges && (b->unpublished || history_remains(b) || b->commit.runs[0].bytes < SMALL_PACK))) return DSDN_OK;
    int rc = bucket_drop_history(b, error);
    c->report->rewritten_packs += !rc;
    return rc;
}

int compaction_step(struct compaction *c, struct dsdn_error *error)
{
    static const uint8_t uploads[] = {BUCKET_INTERNAL, BUCKET_UPLOADS};
    struct bucket *b = c->survey->bucket;
    bool end = !c->moves && !c->survey->upload_entries;
    int rc = bucket_follow(b, error);
    if (rc) return rc;
    if (b->settings.deleted) return compact_deleted(c, error);
    if (!end && !c->cursor) {
        const struct run_source source = bucket_source(b);
        if (!(c->cursor = run_cursor_new(&source, b->commit.runs, b->commit.run_cnt))) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for compaction");
        if (!c->moves) run_cursor_seek(c->cursor, (struct dsdn_view){uploads, sizeof uploads});
    }
    for (size_t work = 0; !end;) {
        if (work >= UPKEEP_STEP_BYTES) return space_yield(b->space, "rewriting packs", error);
        if ((rc = next_entry(c, &work, &end, error))) return rc;
    }
    if (c->purges) packs_seal(b->space->packs, &b->id, c->lane.pack); /* or an index that the purge drops could follow in it */
    return c->merges ? bucket_write(b, NULL, 0, BUCKET_MERGE_ALL | (c->purges ? BUCKET_FORGET : 0), NULL, error) : DSDN_OK;
}
