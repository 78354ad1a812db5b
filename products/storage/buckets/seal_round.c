/* seal_round.c: seals the versions of one commit, and then the snapshots that the log does not hold. */
#include "products/storage/buckets/seal_private.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>

enum { PROBE_EVERY_MS = 3600000 /* it may read the whole index */ };

static void end_part(struct seal_round *r)
{
    draft_free(r->draft);
    version_scan_free(r->scan);
    snapshot_plan_free(r->plan);
    r->draft = NULL;
    r->scan = NULL;
    r->plan = NULL;
}

void seal_round_free(struct seal_round *r)
{
    if (!r) return;
    end_part(r);
    free(r->rows.items);
    sodium_memzero(&r->commit, sizeof r->commit);
    free(r);
}

int seal_await_head(struct bucket *b, uint64_t serial, struct dsdn_error *error)
{
    if (!b->unpublished || b->unpublished->header.serial > serial) return DSDN_OK;
    int rc = space_reached(b->space, b, serial, BUCKET_LOG, error);
    return rc == DSDN_E_INCOMPLETE ? rc : DSDN_E_AGAIN;
}

static int finish_draft(struct bucket *b, struct seal_round *r, struct dsdn_error *error)
{
    struct sealer *z = b->sealing.sealer;
    const struct seal_record *record = &r->draft->record;
    int rc = draft_step(r->draft, error);
    if (rc) return rc;
    if (record->until_ms > lock_now(b)) {
        z->seals++;
        z->made = (struct seen_seal){r->draft->first_pack, record->until_ms};
        if (!*record->snapshot) seal_adopt(z, r->draft->first_pack, record);
    }
    draft_free(r->draft);
    r->draft = NULL;
    return DSDN_OK;
}

static int seal_versions(struct bucket *b, struct seal_round *r, struct dsdn_error *error)
{
    struct sealer *z = b->sealing.sealer;
    int rc;
    if (!r->commit.settings.features.lock.enabled) return DSDN_OK;
    if (!r->scan) {
        if ((rc = lock_follow(b, error))) return rc;
        r->totals.range = z->scanned.through >= z->sealed.through ? z->scanned : z->sealed;
        bool probes = r->totals.range.gap_first && b->space->now_ms >= z->probe_ms;
        if (probes) z->probe_ms = b->space->now_ms + PROBE_EVERY_MS;
        if (!(r->scan = version_scan_new(b, &r->commit, &r->totals, probes))) return seal_fail_memory(error);
    }
    do {
        rc = r->draft ? finish_draft(b, r, error) : DSDN_OK;
        if (!rc) rc = version_scan_next(r->scan, &r->draft, error);
    } while (!rc && r->draft);
    if (r->owed < r->totals.price) r->owed = r->totals.price;
    if (rc) return rc;
    z->scanned = r->totals.range;
    z->scanned.through = r->commit.generation;
    r->owed = 0;
    if (!r->totals.lost_cnt) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_CHECKSUM,
                     "the network has lost the data of %" PRIu64 " locked versions; run `dsdn bucket verify`",
                     r->totals.lost_cnt);
}

/* Until the log holds its lock, a snapshot can be deleted. */
static int seal_snapshot(struct bucket *b, struct seal_round *r, struct dsdn_error *error)
{
    struct bucket_snapshot present;
    int rc = bucket_snapshot_find(b, r->snapshot.name, &present, error);
    if (rc || !dsdn_equal32(present.commit.root, r->snapshot.commit.root))
        return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    rc = r->draft ? DSDN_OK : snapshot_draft(b, &r->snapshot, &r->plan, &r->draft, error);
    return rc ? rc : finish_draft(b, r, error);
}

/* A rollback that undoes any of them undoes the newest, whichever process made it. */
static int list_seals(struct bucket *b, struct seal_round *r, struct dsdn_error *error)
{
    int rc = seal_rows_list(remote_of(b), &b->id, &r->rows, error);
    if (!rc && r->rows.cnt)
        b->sealing.sealer->made = (struct seen_seal){r->rows.items->first_pack, r->rows.items->locked_ms};
    r->listed = !rc;
    return rc;
}

static int find_snapshot(struct bucket *b, struct seal_round *r, struct dsdn_error *error)
{
    while (!r->snapshot_is_due) {
        int rc = snapshot_next_locked(b, &r->snapshot, error);
        if (rc || !*r->snapshot.name) return rc;
        if (!r->listed && (rc = list_seals(b, r, error))) return rc;
        r->snapshot_is_due = !seal_rows_hold(&r->rows, &r->snapshot);
    }
    return DSDN_OK;
}

int seal_round_step(struct bucket *b, struct seal_round *r, struct dsdn_error *error)
{
    int rc;
    if (!r->commit.generation) {
        if ((rc = seal_await_head(b, r->serial, error))) return rc;
        r->commit = b->commit;
    }
    if (b->settings.deleted) return DSDN_OK;
    if (!r->versions_done) {
        if ((rc = seal_versions(b, r, error)) == DSDN_E_AGAIN) return rc;
        if (rc) dsdn_fail(&r->failure, rc, "%s", error->message);
        r->versions_done = true;
        end_part(r);
    }
    while (!(rc = find_snapshot(b, r, error)) && r->snapshot_is_due) {
        if ((rc = seal_snapshot(b, r, error)) == DSDN_E_AGAIN) return rc;
        if (rc) dsdn_fail(&r->failure, rc, "snapshot %s: %s", r->snapshot.name, error->message);
        if (rc && r->draft) r->owed += r->draft->price;
        r->snapshot_is_due = false;
        end_part(r);
    }
    if (!rc && r->failure.code) *error = r->failure;
    return rc ? rc : r->failure.code;
}
