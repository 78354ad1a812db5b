/* lock_census.c: counts what the log holds of a bucket, what only its writer holds, and what is no longer
 * held. */
#include "products/storage/buckets/seal_private.h"

#include "products/storage/buckets/versions.h"

#include <stdlib.h>
#include <sys/param.h>

enum { PAUSE_MS = 2000, PAUSE_MS_PER_ENTRY = 4, STEP_ENTRIES = 512, ROWS_KEPT_MS = 3600000 };

struct lock_counting {
    struct lock_census census;
    struct bucket_snapshot snapshot;
    struct seal_rows rows;
    bool listed; /* otherwise the rows are those of an earlier count */
    uint64_t covered;             /* the generation of the newest sealed snapshot */
    struct bucket_cursor *cursor; /* NULL until the snapshots are counted */
    uint64_t entry_cnt;
};

void lock_counting_free(struct lock_counting *c)
{
    if (!c) return;
    bucket_cursor_free(c->cursor);
    free(c->rows.items);
    free(c);
}

static void add(struct lock_count *sum, struct lock_count more)
{
    if (!more.cnt) return;
    sum->first_ms = sum->cnt ? MIN(sum->first_ms, more.first_ms) : more.first_ms;
    sum->last_ms = MAX(sum->last_ms, more.last_ms);
    sum->cnt += more.cnt;
    sum->bytes += more.bytes;
}

static int count_snapshots(struct bucket *b, struct lock_counting *c, struct dsdn_error *error)
{
    int rc;
    while (!(rc = snapshot_next_locked(b, &c->snapshot, error)) && *c->snapshot.name) {
        if (!c->listed && !seal_rows_hold(&c->rows, &c->snapshot)) {
            if ((rc = seal_rows_list(remote_of(b), &b->id, &c->rows, error))) return rc;
            c->listed = true;
        }
        bool sealed = seal_rows_hold(&c->rows, &c->snapshot);
        if (sealed) c->covered = MAX(c->covered, c->snapshot.commit.generation);
        add(sealed ? &c->census.sealed_snapshots : &c->census.unsealed_snapshots,
            (struct lock_count){1, 0, c->snapshot.locked_ms, c->snapshot.locked_ms});
    }
    return rc || (c->cursor = bucket_cursor_new(b)) ? rc : seal_fail_memory(error);
}

static void count_version(struct bucket *b, struct lock_counting *c, const struct bucket_entry *e,
                          uint64_t now_ms)
{
    const struct version_lock lock = lock_of(e);
    const struct lock_count one = {1, e->size, lock.until_ms, lock.until_ms};
    bool in_snapshot = e->version.generation && e->version.generation <= c->covered;
    if (lock.hold) add(&c->census.holds, (struct lock_count){1, e->size, 0, 0});
    if (lock.until_ms > now_ms)
        add(lock.mode == BUCKET_LOCK_GOVERNANCE ? &c->census.governance
            : lock_is_sealed(b, e)              ? &c->census.sealed
                                                : &c->census.unsealed,
            one);
    else if (lock.mode && e->key.bytes[0] != BUCKET_INTERNAL && !in_snapshot)
        add(&c->census.outlived, one);
}

static int count_versions(struct bucket *b, struct lock_counting *c, struct dsdn_error *error)
{
    uint64_t now_ms = lock_now(b);
    struct bucket_entry *e;
    for (uint32_t i = 0; i < STEP_ENTRIES; i++, c->entry_cnt++) {
        int rc = bucket_cursor_next(c->cursor, &e, error);
        if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
        if (version_user_key(e->key).len) count_version(b, c, e, now_ms);
        free(e);
    }
    return space_yield(b->space, "counting locks", error);
}

int lock_census_step(struct bucket *b, struct lock_counting **counting, struct lock_census *census,
                     struct dsdn_error *error)
{
    if (!*counting && !(*counting = calloc(1, sizeof **counting))) return seal_fail_memory(error);
    struct lock_counting *c = *counting;
    int rc = lock_follow(b, error);
    if (!rc && !c->cursor) rc = count_snapshots(b, c, error);
    if (!rc && b->settings.features.lock.enabled) rc = count_versions(b, c, error);
    if (!rc) *census = c->census;
    return rc;
}

/* ---- in a gateway ---- */

static bool has_aged(const struct lock_census *census, uint64_t now_ms)
{
    const struct lock_count *counts[] = {
        &census->sealed,           &census->unsealed,           &census->governance,
        &census->sealed_snapshots, &census->unsealed_snapshots, NULL};
    for (size_t i = 0; counts[i]; i++)
        if (counts[i]->cnt && counts[i]->first_ms <= now_ms) return true;
    return false;
}

/* A count follows each commit, and listing the seals takes all objects of the space. */
static void begin_count(struct sealer *z, uint64_t now_ms)
{
    if (!(z->counting = calloc(1, sizeof *z->counting))) return;
    if (now_ms >= z->census_rows_ms) {
        z->census_rows.cnt = 0;
        z->census_rows_ms = now_ms + ROWS_KEPT_MS;
    }
    z->counting->rows = z->census_rows;
    z->census_rows = (struct seal_rows){0};
}

static void end_count(struct sealer *z)
{
    z->census_rows = z->counting->rows;
    z->counting->rows.items = NULL;
    lock_counting_free(z->counting);
    z->counting = NULL;
}

void lock_census_keep(struct bucket *b)
{
    struct sealer *z = b->sealing.sealer;
    uint64_t mark = b->view + b->sealing.accepted + z->seals + z->sealed.through;
    if (!z->counting) {
        if (b->space->now_ms < z->census_ms || (mark == z->census_mark && !has_aged(&z->census, lock_now(b))))
            return;
        z->census_mark = mark;
        begin_count(z, b->space->now_ms);
    }
    if (!z->counting) return;
    int rc = lock_census_step(b, &z->counting, &z->census, NULL);
    if (rc == DSDN_E_AGAIN) return;
    if (rc) z->census_mark = 0;
    z->census_ms = b->space->now_ms + PAUSE_MS + PAUSE_MS_PER_ENTRY * z->counting->entry_cnt;
    end_count(z);
}

void lock_census_of_space(const struct space *s, struct lock_census *sum)
{
    *sum = (struct lock_census){.sealed.cnt = 0};
    for (const struct bucket *b = s->buckets; b; b = b->next) {
        if (!b->sealing.sealer || b->settings.deleted) continue;
        const struct lock_census *census = &b->sealing.sealer->census;
        add(&sum->sealed, census->sealed);
        add(&sum->unsealed, census->unsealed);
        add(&sum->governance, census->governance);
        add(&sum->holds, census->holds);
        add(&sum->outlived, census->outlived);
        add(&sum->sealed_snapshots, census->sealed_snapshots);
        add(&sum->unsealed_snapshots, census->unsealed_snapshots);
    }
}
