#include "products/storage/client/backup/snapshots.h"

#include "products/storage/client/backup/dispute.h"
#include "products/storage/client/folders/private.h"
#include "log/text/duration.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#define NAME_START "backup-%Y%m%dT%H%M%SZ-"
#define INCOMPLETE "-incomplete"

enum { DAY_S = 86400 };

void backup_name_write(uint64_t time_ms, struct backup_label label, char name[BUCKET_SNAPSHOT_NAME_MAX + 1])
{
    struct tm tm;
    const time_t time_s = (time_t)(time_ms / 1000);
    uint64_t keep_s = label.keep_ms / 1000;
    size_t len = strftime(name, BUCKET_SNAPSHOT_NAME_MAX + 1, NAME_START, gmtime_r(&time_s, &tm));
    (void)snprintf(name + len, BUCKET_SNAPSHOT_NAME_MAX + 1 - len, "%" PRIu64 "%c%s",
                   keep_s % DAY_S ? keep_s : keep_s / DAY_S, keep_s % DAY_S ? 's' : 'd',
                   label.complete ? "" : INCOMPLETE);
}

bool backup_name_read(const char *name, struct backup_label *label)
{
    struct tm tm = {0};
    const char *keep = strptime(name, NAME_START, &tm);
    if (!keep) return false;
    size_t len = strcspn(keep, "-");
    label->complete = !keep[len];
    return text_duration(keep, len, &label->keep_ms) &&
           (label->complete || strcmp(keep + len, INCOMPLETE) == 0);
}

int backup_name_choose(struct folders *f, struct bucket *bucket, uint64_t time_ms, struct backup_label label, char name[BUCKET_SNAPSHOT_NAME_MAX + 1], struct dsdn_error *error)
{
    const struct bucket_past *same;
    struct bucket_history h = {0};
    int rc;
    FOLDER_AWAIT(rc, f, error, bucket_history_read(bucket, &h, error));
    do {
        backup_name_write(time_ms, label, name);
        time_ms += 1000;
    } while (!rc && !bucket_history_named(&h, name, &same, NULL));
    bucket_history_free(&h);
    return rc;
}

const struct bucket_snapshot *backup_newest_before(const struct bucket_history *h, uint64_t generation, bool complete)
{
    const struct bucket_snapshot *newest = NULL;
    for (size_t i = 0; i < h->snapshot_cnt; i++) {
        const struct bucket_snapshot *snapshot = &h->snapshots[i];
        struct backup_label label;
        if (!backup_name_read(snapshot->name, &label) || (complete && !label.complete)) continue;
        if (snapshot->commit.generation >= generation) continue;
        if (!newest || snapshot->commit.generation > newest->commit.generation) newest = snapshot;
    }
    return newest;
}

const struct bucket_snapshot *backup_newest_complete(const struct bucket_history *h)
{
    return backup_newest_before(h, UINT64_MAX, true);
}

const struct bucket_snapshot *backup_snapshot_at(const struct bucket_history *h, const char *name,
                                                 uint64_t time_ms)
{
    const struct bucket_snapshot *found = NULL;
    struct backup_label label;
    for (size_t i = 0; i < h->snapshot_cnt; i++) {
        const struct bucket_snapshot *s = &h->snapshots[i];
        bool fits = name ? strcmp(s->name, name) == 0
                         : s->commit.time_ms <= time_ms && backup_name_read(s->name, &label);
        if (fits && (!found || s->commit.generation > found->commit.generation)) found = s;
    }
    return found;
}

bool backup_has_expired(const struct bucket_history *h, const struct bucket_snapshot *snapshot,
                        uint64_t now_ms)
{
    struct backup_label label;
    if (!backup_name_read(snapshot->name, &label) || snapshot->locked_ms > now_ms) return false;
    return snapshot->commit.time_ms + label.keep_ms <= now_ms && snapshot != backup_newest_complete(h) &&
           snapshot != backup_newest_before(h, UINT64_MAX, false);
}

/* The record is written before its snapshot, which may then have failed.  Names sort by their time. */
static const struct bucket_snapshot *last_until(const struct bucket_history *h, const char *name)
{
    const struct bucket_snapshot *last = NULL;
    struct backup_label label;
    for (size_t i = 0; i < h->snapshot_cnt; i++) {
        const struct bucket_snapshot *s = &h->snapshots[i];
        if (strcmp(s->name, name) > 0 || !backup_name_read(s->name, &label)) continue;
        if (!last || strcmp(s->name, last->name) > 0) last = s;
    }
    return last;
}

static bool precedes_db_gap(const struct bucket_history *h, const struct bucket_snapshot *snapshot,
                            const struct backup_record *record)
{
    for (size_t i = 0; i < record->result_cnt; i++)
        for (size_t k = 1; k < record->results[i].db_gaps.cnt; k += 2)
            if (last_until(h, record->results[i].db_gaps.items[k]) == snapshot) return true;
    return false;
}

int backup_delete_expired(struct folders *f, struct bucket *bucket, uint64_t *deleted,
                          struct dsdn_error *error)
{
    struct bucket_history h = {0};
    struct backup_record record = {0};
    int rc = backup_record_read(f, bucket, &record, error);
    if (!rc) FOLDER_AWAIT(rc, f, error, bucket_history_read(bucket, &h, error));
    *deleted = 0;
    for (size_t i = 0; i < h.snapshot_cnt && !rc; i++) {
        if (!backup_has_expired(&h, &h.snapshots[i], h.now_ms)) continue;
        if (backup_dispute_keeps(&record, h.snapshots[i].name)) continue;
        if (precedes_db_gap(&h, &h.snapshots[i], &record)) continue;
        FOLDER_AWAIT(rc, f, error, bucket_snapshot_delete(bucket, h.snapshots[i].name, NULL, error));
        *deleted += !rc;
    }
    bucket_history_free(&h);
    backup_record_free(&record);
    return rc || !*deleted ? rc : folder_finish(f, error);
}
