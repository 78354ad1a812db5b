/* seal_follow.c: knows up to which generation the log has sealed a bucket's versions. */
#include "products/storage/buckets/seal_private.h"

#include <stdlib.h>

enum { SEARCH_EVERY_MS = 10000 /* for the seals of another writer */ };

struct sealer *sealer_of(struct bucket *b)
{
    if (!b->sealing.sealer) b->sealing.sealer = calloc(1, sizeof *b->sealing.sealer);
    return b->sealing.sealer;
}

void seal_adopt(struct sealer *z, uint64_t pack, const struct seal_record *record)
{
    if (record->range.through < z->sealed.through) return;
    z->newest = (struct seen_seal){pack, record->until_ms};
    z->sealed = record->range;
}

/* ---- rollbacks ---- */

static bool is_undone(const struct bucket *b, struct seen_seal seal)
{
    struct remote_seal row;
    if (seal.until_ms <= lock_now(b)) return false;
    return !remote_of(b)->seal(remote_of(b)->self, &b->id, seal.pack, &row) || row.locked_ms < seal.until_ms;
}

/* After a rollback, generations are given out again.  A head that has moved twice looks the same. */
int seal_watch(struct bucket *b, struct dsdn_error *error)
{
    struct sealer *z = sealer_of(b);
    int rc = z ? bucket_follow(b, error) : seal_fail_memory(error);
    if (rc || z->stamp == b->stamp) return rc;
    bool continues =
        dsdn_equal32(z->root, b->root) || (b->commit.generation && dsdn_equal32(z->root, b->commit.previous));
    if (!continues || z->created_ms != b->commit.settings.created_ms || is_undone(b, z->newest) ||
        is_undone(b, z->made)) {
        z->newest = z->made = (struct seen_seal){0};
        z->sealed = z->scanned = (struct seal_range){0};
        z->done_serial = z->done_generation = z->census_rows_ms = 0;
        z->searched = z->searching = false;
        z->undone = true;
    }
    z->stamp = b->stamp;
    z->created_ms = b->commit.settings.created_ms;
    memcpy(z->root, b->root, sizeof z->root);
    return DSDN_OK;
}

/* ---- the newest seal ---- */

static void clear_record(struct sealer *z)
{
    free(z->record.volumes.items);
    z->record = (struct seal_record){.until_ms = 0};
}

/* 0: older seals need not be tried.  Those of an earlier bucket of this name count other generations. */
static int try_seal(struct bucket *b, const struct remote_seal *row, struct dsdn_error *error)
{
    struct sealer *z = b->sealing.sealer;
    struct bucket *sealed;
    if (row->first_pack == z->newest.pack) return DSDN_OK;
    int rc = seal_is_of_versions(row) ? space_visit_sealed(b->space, &b->id, row->root, &sealed, error)
                                      : DSDN_E_NOT_FOUND;
    if (rc) return rc;
    bool is_earlier = sealed->commit.settings.created_ms != z->created_ms;
    rc = seal_record_read(sealed, &z->record, error);
    bucket_release(sealed);
    if (rc || is_earlier) return rc;
    if (z->record.range.through > b->commit.generation || row->locked_ms < z->record.until_ms ||
        !seal_record_holds(b, &z->record))
        return DSDN_E_MALFORMED;
    seal_adopt(z, row->first_pack, &z->record);
    return DSDN_OK;
}

static bool is_search_due(const struct bucket *b)
{
    const struct sealer *z = b->sealing.sealer;
    if (!z->searched) return true;
    if (b->space->options.seals && seal_is_named_writer(b)) return false;
    return b->space->now_ms - z->searched_ms >= SEARCH_EVERY_MS &&
           z->searched_nonce != space_log(b->space).nonce;
}

/* A seal that cannot be read does not count, so its versions are sealed again. */
int lock_follow(struct bucket *b, struct dsdn_error *error)
{
    enum { UNREAD_MAX = 4 };
    if (!b->ours || !b->settings.features.lock.enabled) return DSDN_OK;
    int rc = seal_watch(b, error);
    if (rc) return rc == DSDN_E_AGAIN ? rc : DSDN_OK;
    struct sealer *z = b->sealing.sealer;
    if (!z->searching) {
        if (!is_search_due(b) || seal_rows_list(remote_of(b), &b->id, &z->rows, error)) return DSDN_OK;
        clear_record(z);
        z->row_at = z->unread_cnt = 0;
        z->searching = true;
        z->searched_nonce = space_log(b->space).nonce;
    }
    for (; z->row_at < z->rows.cnt && z->unread_cnt < UNREAD_MAX; z->row_at++) {
        if ((rc = try_seal(b, &z->rows.items[z->row_at], error)) == DSDN_E_AGAIN) return rc;
        clear_record(z);
        z->unread_cnt += rc == DSDN_E_IO;
        if (!rc) break;
    }
    z->searching = false;
    z->searched = true;
    z->searched_ms = b->space->now_ms;
    return DSDN_OK;
}

bool lock_is_sealed(struct bucket *b, const struct bucket_entry *e)
{
    const struct version_lock lock = lock_of(e);
    uint64_t generation = lock.mode == BUCKET_LOCK_COMPLIANCE ? lock_generation(e) : 0;
    if (!generation || lock.until_ms <= lock_now(b) || seal_watch(b, NULL)) return false;
    (void)lock_follow(b, NULL);
    const struct seal_range *range = &b->sealing.sealer->sealed;
    return generation <= range->through && (generation < range->gap_first || generation > range->gap_last);
}
