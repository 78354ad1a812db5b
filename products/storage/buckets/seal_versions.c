/* seal_versions.c: finds the versions that a commit has locked since the last seal, and drafts their seals.
 *
 * They are the entries of later generations, so only the newest runs are read.  The first pass decides which
 * volumes are worth extending.  The second copies what lies in others, and lists the versions and markers. */
#include "products/storage/buckets/seal_private.h"

#include "roles/amount.h"
#include "products/storage/buckets/span_copy.h"
#include "products/storage/buckets/versions.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    DRAFT_BYTES = 8 << 20, /* of entries, after which another seal begins */
    ENTRY_WORK = 512,      /* counted like bytes that are copied */
    STEP_WORK = SEAL_STEP_ENTRIES * ENTRY_WORK,
    JOINED_MIN = 4, /* so many small volumes are joined, since locked ones cannot be */
};

struct version_scan {
    struct bucket *bucket;
    const struct bucket_commit *commit;
    struct version_totals *totals;
    uint64_t after, now_ms;
    uint32_t first_run;
    struct run_cursor *cursor;
    size_t work;

    bool probes, planned, ended;
    uint64_t until_ms;              /* the latest; 0: nothing is locked */
    struct sealed_volumes extended; /* `need` is bytes times the time for which they are needed */

    struct bucket_entry *entry; /* at the cursor */
    struct packs_hold hold;
    uint32_t extent, span; /* the next to look at */
    bool copied;
    struct span_copy copy;

    struct seal_draft *draft;
    struct run_writer *writer; /* NULL once the draft is complete */
    uint64_t serial;           /* of the last entry that names a copy */
};

struct version_scan *version_scan_new(struct bucket *b, const struct bucket_commit *commit,
                                      struct version_totals *totals, bool probes)
{
    struct version_scan *v = malloc(sizeof *v);
    if (v)
        *v = (struct version_scan){.bucket = b,
                                   .commit = commit,
                                   .totals = totals,
                                   .probes = probes,
                                   .after = probes ? totals->range.gap_first - 1 : totals->range.through,
                                   .now_ms = lock_now(b),
                                   .first_run = commit->run_cnt};
    return v;
}

static void drop_entry(struct version_scan *v)
{
    if (v->entry) packs_unhold(&v->hold);
    free(v->entry);
    free(v->copy.buffer);
    v->entry = NULL;
    v->copy = (struct span_copy){0};
    v->extent = v->span = 0;
    v->copied = false;
}

void version_scan_free(struct version_scan *v)
{
    if (!v) return;
    drop_entry(v);
    if (v->cursor) run_cursor_free(v->cursor);
    if (v->writer) run_writer_free(v->writer);
    draft_free(v->draft);
    free(v->extended.items);
    free(v);
}

/* ---- finding entries ---- */

/* No older run has a generation above that of a run's first history entry.  UINT64_MAX: it has none. */
static int find_floor(struct bucket *b, const struct bucket_run *run, uint64_t *generation,
                      struct dsdn_error *error)
{
    static const uint8_t history[] = {BUCKET_INTERNAL, BUCKET_HISTORY};
    const struct run_source source = bucket_source(b);
    struct run_cursor *cursor = run_cursor_new(&source, run, 1);
    struct dsdn_view key, value;
    if (!cursor) return seal_fail_memory(error);
    run_cursor_seek(cursor, (struct dsdn_view){history, sizeof history});
    int rc = run_cursor_peek(cursor, &key, &value, error);
    *generation =
        !rc && history_is_key(key) ? dsdn_load64_be(key.bytes + key.len - sizeof *generation) : UINT64_MAX;
    run_cursor_free(cursor);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

static int open_cursor(struct version_scan *v, struct dsdn_error *error)
{
    const struct run_source source = bucket_source(v->bucket);
    for (uint64_t floor = v->commit->generation; v->first_run && floor > v->after; v->first_run--) {
        int rc = find_floor(v->bucket, &v->commit->runs[v->first_run - 1], &floor, error);
        if (rc) return rc;
    }
    v->cursor = run_cursor_new(&source, v->commit->runs + v->first_run, v->commit->run_cnt - v->first_run);
    return v->cursor ? DSDN_OK : seal_fail_memory(error);
}

/* 0: it needs no seal. */
static uint64_t date_of(const struct version_scan *v, const struct bucket_entry *e)
{
    const struct version_lock lock = lock_of(e);
    return lock.mode == BUCKET_LOCK_COMPLIANCE && lock.until_ms > v->now_ms ? lock.until_ms : 0;
}

/* Goes to the next new marker or locked version.  v->entry NULL: the end. */
static int find_entry(struct version_scan *v, struct dsdn_error *error)
{
    struct dsdn_view key, value;
    for (struct bucket_entry *e = NULL; !v->entry; e = NULL) {
        if (v->work >= STEP_WORK) return space_yield(v->bucket->space, "looking for new locks", error);
        int rc = run_cursor_peek(v->cursor, &key, &value, error);
        if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
        v->work += ENTRY_WORK + value.len;
        bool is_new =
            value.bytes[0] != BUCKET_DELETED && bucket_value_version(value.bytes).generation > v->after;
        if (is_new && version_user_key(key).len && (rc = bucket_entry_decode(key, value, &e, error)))
            return rc;
        run_cursor_skip(v->cursor);
        if (!e || (!date_of(v, e) && !version_is_marker(e))) {
            free(e);
            continue;
        }
        v->entry = e;
        v->hold =
            (struct packs_hold){.bucket = &v->bucket->id, .extents = e->extents, .extent_cnt = e->extent_cnt};
        packs_hold(v->bucket->space->packs, &v->hold);
    }
    return DSDN_OK;
}

struct found_span {
    struct bucket_span *span; /* in our own copy of the entry */
    uint64_t until_ms;
    struct pack_place place;
    struct remote_volume row;
};

/* Continues after AGAIN.  *lost: the network no longer has a span. */
static int each_span(struct version_scan *v,
                     int (*visit)(struct version_scan *, const struct found_span *, struct dsdn_error *),
                     bool *lost, struct dsdn_error *error)
{
    struct found_span at = {.until_ms = date_of(v, v->entry)};
    for (*lost = false; v->extent < v->entry->extent_cnt; v->extent++, v->span = 0)
        for (const struct bucket_extent *x = &v->entry->extents[v->extent]; v->span < x->span_cnt;
             v->span++) {
            at.span = (struct bucket_span *)&x->spans[v->span];
            int rc = seal_locate(v->bucket, at.span->pack, &at.place, &at.row, error);
            *lost = rc == DSDN_E_INCOMPLETE;
            if (*lost) return DSDN_OK;
            if (rc || (visit && (rc = visit(v, &at, error)))) return rc;
        }
    return DSDN_OK;
}

/* Suspect holders may come back.  Once the gap has no lost version, all from there on is sealed again. */
static int probe_gap(struct version_scan *v, struct dsdn_error *error)
{
    struct seal_range *range = &v->totals->range;
    bool lost = false;
    int rc = v->cursor ? DSDN_OK : open_cursor(v, error);
    while (!rc && !lost && !(rc = find_entry(v, error)) && v->entry &&
           !(rc = each_span(v, NULL, &lost, error)))
        drop_entry(v);
    if (rc) return rc;
    if (!lost) *range = (struct seal_range){.through = MIN(v->after, range->through)};
    run_cursor_free(v->cursor);
    v->cursor = NULL;
    v->first_run = v->commit->run_cnt;
    v->after = range->through;
    v->probes = false;
    return DSDN_OK;
}

/* ---- the first pass ---- */

/* Until when the volume is meant to be locked.  An upload may end a day after it has chosen its group. */
static uint64_t own_date(const struct found_span *at)
{
    return MAX(at->row.locked_ms, at->place.group ? (at->place.group + UINT64_C(2)) * LOCK_DAY_MS : 0);
}

static int plan_span(struct version_scan *v, const struct found_span *at, struct dsdn_error *error)
{
    if (at->until_ms > at->row.locked_ms)
        v->totals->price = dsdn_capped_add(
            v->totals->price, seal_price(v->bucket, at->span->len, at->row.locked_ms, at->until_ms));
    if (!at->place.group || at->until_ms <= own_date(at)) return DSDN_OK;
    struct sealed_volume *volume = sealed_volumes_add(&v->extended, at->row.id);
    if (!volume) return seal_fail_memory(error);
    volume->until_ms = MAX(volume->until_ms, at->until_ms);
    volume->need += (double)at->span->len * (double)(at->until_ms - v->now_ms);
    return DSDN_OK;
}

static int plan(struct version_scan *v, struct dsdn_error *error)
{
    bool lost;
    int rc = v->cursor ? DSDN_OK : open_cursor(v, error);
    while (!rc && !(rc = find_entry(v, error)) && v->entry && !(rc = each_span(v, plan_span, &lost, error))) {
        v->until_ms = MAX(v->until_ms, date_of(v, v->entry));
        drop_entry(v);
    }
    if (rc) return rc;
    run_cursor_seek(v->cursor, bucket_key_of(""));
    v->planned = true;
    v->ended = !v->until_ms;
    return DSDN_OK;
}

/* ---- the second pass ---- */

/* A volume is extended unless that costs more than twice as much as locking copies. */
static bool stays(const struct version_scan *v, const struct found_span *at)
{
    if (at->until_ms <= own_date(at)) return true;
    const struct sealed_volume *volume = sealed_volumes_find(&v->extended, at->row.id);
    return volume && (double)at->row.size * (double)(volume->until_ms - MAX(own_date(at), v->now_ms)) <=
                         2 * volume->need;
}

/* The joined volume gets the latest date. */
static bool is_joinable(const struct version_scan *v, const struct found_span *at)
{
    return !at->row.locked_ms && at->row.size < VOLUME_MIN && own_date(at) >= v->until_ms;
}

static int copy_span(struct version_scan *v, struct bucket_span *span, struct dsdn_error *error)
{
    const struct version_lock lock = lock_of(v->entry);
    if (v->work >= STEP_WORK) return space_yield(v->bucket->space, "copying locked versions", error);
    v->work += span->len;
    v->copied = true;
    return span_copy_step(&v->copy, v->bucket, v->bucket, lock_group(&lock), span, error);
}

static int place_span(struct version_scan *v, const struct found_span *at, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    if (v->copy.buffer || !stays(v, at))
        rc = copy_span(v, at->span, error);
    else if (is_joinable(v, at) && !pack_set_add(&v->draft->leave, at->row.id))
        rc = seal_fail_memory(error);
    return rc ? rc : draft_need(v->draft, at->span->pack, at->until_ms, error);
}

static void note_loss(struct version_totals *totals, uint64_t generation)
{
    struct seal_range *range = &totals->range;
    range->gap_first = range->gap_first ? MIN(range->gap_first, generation) : generation;
    range->gap_last = MAX(range->gap_last, generation);
    totals->lost_cnt++;
}

/* The head gets the copy too, so that the original can be deleted. */
static int list_entry(struct version_scan *v, struct dsdn_error *error)
{
    const struct bucket_change change = {
        .entry = v->entry, .conditional = true, .expected = v->entry->version};
    size_t len;
    int rc =
        v->copied ? bucket_write(v->bucket, &change, 1, BUCKET_KEEP_VERSION, &v->serial, error) : DSDN_OK;
    if (rc || (rc = bucket_entry_len(v->entry, &len, error))) return rc;
    uint8_t *value = malloc(len);
    if (!value) return seal_fail_memory(error);
    bucket_entry_encode(v->entry, value);
    rc = run_writer_add(v->writer, v->entry->key, (struct dsdn_view){value, len}, error);
    free(value);
    return rc;
}

static int fill_draft(struct version_scan *v, struct dsdn_error *error)
{
    struct seal_draft *d = v->draft;
    bool lost;
    int rc;
    while (!(rc = find_entry(v, error)) && v->entry && d->bytes < DRAFT_BYTES) {
        if ((rc = each_span(v, place_span, &lost, error)) || (!lost && (rc = list_entry(v, error))))
            return rc;
        if (lost) note_loss(v->totals, lock_generation(v->entry));
        drop_entry(v);
    }
    if (rc || (rc = run_writer_finish(v->writer, d->commit.runs, error))) return rc;
    run_writer_free(v->writer);
    v->writer = NULL;
    v->ended = !v->entry;
    d->commit.run_cnt = d->commit.runs[0].entry_cnt != 0;
    d->record.until_ms = v->until_ms;
    d->record.range = v->totals->range;
    if (v->ended) d->record.range.through = v->commit->generation;
    if (d->leave.cnt < JOINED_MIN) d->leave.cnt = 0;
    return DSDN_OK;
}

int version_scan_next(struct version_scan *v, struct seal_draft **draft, struct dsdn_error *error)
{
    *draft = NULL;
    v->work = 0;
    int rc = v->probes ? probe_gap(v, error) : DSDN_OK;
    if (!rc && !v->planned) rc = plan(v, error);
    if (rc || (v->ended && !v->draft)) return rc;
    if (!v->draft && (!(v->draft = draft_new(v->bucket, v->commit, seal_new_id(NULL))) ||
                      !(v->writer = draft_run_writer(v->draft))))
        return seal_fail_memory(error);
    if (v->writer && (rc = fill_draft(v, error))) return rc;
    if ((rc = seal_await_head(v->bucket, v->serial, error))) return rc;
    *draft = v->draft;
    v->draft = NULL;
    return DSDN_OK;
}
