#include "products/storage/client/backup/spares.h"

#include "products/storage/client/backup/snapshots.h"
#include "products/storage/client/folders/private.h"
#include "products/storage/buckets/loss.h"

#include <stdio.h>

static int resolve(struct folders *f, const char *name, unsigned flags, struct folder_place *top,
                   struct dsdn_error *error)
{
    char address[sizeof FOLDER_SCHEME + BUCKET_NAME_MAX];
    (void)snprintf(address, sizeof address, FOLDER_SCHEME "%s", name);
    return folder_resolve(f, address, flags, top, error);
}

/* ---- writing ---- */

static int read_state(struct folders *f, const struct bucket_id *id, enum index_state *state,
                      struct dsdn_error *error)
{
    int rc;
    FOLDER_AWAIT(rc, f, error, space_index_state(f->space, id, state, error));
    return rc || *state == INDEX_STORED ? rc
                                        : folder_turn(f, error); /* it fails if a row could not be fetched */
}

/* The timer does not repeat these options.  The network may by now be too small for the code. */
static void inherit_redundancy(const struct folders *f, const char *name, struct folder_bucket *wanted)
{
    const unsigned redundancy = BUCKET_SET_COPIES | BUCKET_SET_ERASURE;
    struct bucket_settings settings = wanted->settings;
    struct bucket *lost;
    if (wanted->which & (redundancy | BUCKET_SET_TIER) || space_find(f->space, name, &lost, NULL)) return;
    settings.copies = bucket_settings(lost)->copies;
    settings.features.erasure = bucket_settings(lost)->features.erasure;
    bucket_release(lost);
    if (space_check_features(f->space, &settings, NULL)) return;
    wanted->settings = settings;
    wanted->which |= redundancy;
}

/* Those from `number` on are not in use, and may have writes in the spool that cannot be published. */
static int leave_spares(struct folders *f, const char *name, unsigned number, struct dsdn_error *error)
{
    for (; number <= BUCKET_SPARES_MAX; number++) {
        const struct bucket_spare spare = bucket_spare_of(f->key, name, number);
        struct bucket *bucket = NULL;
        int rc;
        if (!space_has_head(f->space, &spare.id)) break;
        space_set_aside(f->space, &spare.id);
        FOLDER_AWAIT(rc, f, error, space_find(f->space, spare.name, &bucket, error));
        bucket_release(bucket);
        if (f->stopped) return rc;
        if (rc != DSDN_E_NOT_FOUND)
            folder_warn(f, spare.name,
                        "this spare bucket is no longer used; its snapshots cost rent until you delete it");
    }
    return DSDN_OK;
}

static int skip_lost(struct folders *f, const char *name, unsigned *number, struct dsdn_error *error)
{
    for (*number = 0; *number <= BUCKET_SPARES_MAX; ++*number) {
        const struct bucket_spare spare = bucket_spare_of(f->key, name, *number);
        enum index_state state;
        int rc = read_state(f, &spare.id, &state, error);
        if (rc || state != INDEX_LOST) return rc;
        space_set_aside(f->space, &spare.id);
        folder_warn(f, spare.name,
                    "no live node has a part of this bucket's index, so the backup goes into a spare bucket; "
                    "this one is kept in case they return, and costs rent until you delete it");
    }
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "bucket %s and all its spares have lost their index; delete one of them", name);
}

int backup_find_target(struct folders *f, struct folder_bucket *wanted, struct folder_place *top,
                       struct dsdn_error *error)
{
    const char *name = wanted->settings.name;
    unsigned number;
    *top = (struct folder_place){.bucket = NULL};
    int rc = skip_lost(f, name, &number, error);
    if (!rc) rc = leave_spares(f, name, number + 1, error);
    if (!rc) rc = resolve(f, bucket_spare_of(f->key, name, number).name, FOLDER_NEW, top, error);
    while (!rc && !top->bucket && number--)
        inherit_redundancy(f, bucket_spare_of(f->key, name, number).name, wanted);
    return rc;
}

int backup_mend_index(struct folders *f, const struct folder_place *top, struct dsdn_error *error)
{
    enum index_state state;
    int rc = read_state(f, &top->id, &state, error);
    if (rc || state != INDEX_ONLY_HERE) return rc;
    folder_warn(f, top->name, "the nodes have lost a part of its index; this machine stores it again");
    rc = f->host.fund(f->host.self, 0, 1, bucket_settings(top->bucket), error);
    if (!rc) FOLDER_AWAIT(rc, f, error, bucket_write(top->bucket, NULL, 0, BUCKET_MERGE_ALL, NULL, error));
    return rc;
}

/* ---- reading ---- */

static int read_history(struct folders *f, const char *name, struct bucket_history *history,
                        struct dsdn_error *error)
{
    struct bucket *bucket = NULL;
    int rc;
    FOLDER_AWAIT(rc, f, error, space_find(f->space, name, &bucket, error));
    if (!rc) FOLDER_AWAIT(rc, f, error, bucket_history_read(bucket, history, error));
    bucket_release(bucket);
    if (rc && rc != DSDN_E_NOT_FOUND && !f->stopped)
        folder_warn(f, name, "its snapshots cannot be listed: %s", error->message);
    return rc;
}

static unsigned count_spares(const struct folders *f, const char *name)
{
    unsigned cnt = 0;
    for (; cnt < BUCKET_SPARES_MAX; cnt++) {
        const struct bucket_spare next = bucket_spare_of(f->key, name, cnt + 1);
        if (!space_has_head(f->space, &next.id)) break;
    }
    return cnt;
}

int backup_find_source(struct folders *f, const char *name, const char *snapshot, uint64_t time_ms,
                       struct folder_place *top, struct dsdn_error *error)
{
    unsigned spare_cnt = count_spares(f, name), best = 0;
    uint64_t best_ms = 0;
    *top = (struct folder_place){.bucket = NULL};
    for (unsigned number = 0; spare_cnt && number <= spare_cnt; number++) {
        struct bucket_history history = {0};
        int rc = read_history(f, bucket_spare_of(f->key, name, number).name, &history, error);
        const struct bucket_snapshot *found = rc ? NULL : backup_snapshot_at(&history, snapshot, time_ms);
        if (found && found->commit.time_ms > best_ms) {
            best = number;
            best_ms = found->commit.time_ms;
        }
        bucket_history_free(&history);
        if (f->stopped) return rc;
    }
    return resolve(f, bucket_spare_of(f->key, name, best).name, 0, top, error);
}
