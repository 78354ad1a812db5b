#include "products/compute/service/snapshots.h"

#include <stdio.h>
#include <time.h>

#define STAMP "%Y%m%dT%H%M%SZ"

enum {
    DAY_MS = 86400000,
    WEEK_MS = 7 * DAY_MS,
    SAVE_MS = 3600000, /* that a save may have begun before a snapshot which lacks it */
    STAMP_LEN = sizeof "20270131T120000Z" - 1,
};

static const struct {
    const char *prefix;
    size_t kept;
    uint64_t locked_days;
    uint64_t
        spared_ms; /* however many there are, so that attempts at a repair do not push out the way back */
} KINDS[SERVICE_SNAPSHOT_KINDS] = {
    {"daily-", 7, 7, 0}, {"deploy-", 5, 0, WEEK_MS}, {"restore-", 3, 0, WEEK_MS}, {"weekly-", 1, 30, 0}};

void service_snapshot_name(enum service_snapshot_kind kind, uint64_t time_ms,
                           char name[BUCKET_SNAPSHOT_NAME_MAX + 1])
{
    const time_t seconds = (time_t)(time_ms / 1000);
    char stamp[32] = "";
    struct tm utc;
    if (gmtime_r(&seconds, &utc)) (void)strftime(stamp, sizeof stamp, STAMP, &utc);
    (void)snprintf(name, BUCKET_SNAPSHOT_NAME_MAX + 1, "%s%s", KINDS[kind].prefix, stamp);
}

static uint64_t time_of_kind(const struct bucket_snapshot *snapshot, enum service_snapshot_kind kind)
{
    const size_t len = strlen(KINDS[kind].prefix);
    struct tm utc = {.tm_year = 0};
    if (strncmp(snapshot->name, KINDS[kind].prefix, len) != 0 || strlen(snapshot->name) != len + STAMP_LEN)
        return 0;
    const char *end = strptime(snapshot->name + len, STAMP, &utc);
    time_t seconds = end && !*end ? timegm(&utc) : 0;
    return seconds > 0 ? (uint64_t)seconds * 1000 : 0;
}

uint64_t service_snapshot_time(const struct bucket_snapshot *snapshot)
{
    uint64_t time_ms = 0;
    for (enum service_snapshot_kind kind = 0; kind < SERVICE_SNAPSHOT_KINDS && !time_ms; kind++)
        time_ms = time_of_kind(snapshot, kind);
    return time_ms;
}

/* One from the future, by a node with a wrong clock, must not put off the others. */
bool service_snapshot_is_due(const struct bucket_history *history, uint64_t saved_ms, uint64_t now_ms)
{
    uint64_t last_ms = 0;
    for (size_t i = 0; i < history->snapshot_cnt; i++) {
        uint64_t taken_ms = time_of_kind(&history->snapshots[i], SERVICE_SNAPSHOT_DAILY);
        if (taken_ms > last_ms && taken_ms <= now_ms + DAY_MS) last_ms = taken_ms;
    }
    return saved_ms && now_ms >= last_ms + DAY_MS && saved_ms + SAVE_MS > last_ms;
}

uint64_t service_snapshot_lock_ms(enum service_snapshot_kind kind)
{
    return KINDS[kind].locked_days * DAY_MS;
}

/* A snapshot that is copied to a new key has no lock there. */
bool service_snapshot_lock_is_due(const struct bucket_history *history, uint64_t now_ms)
{
    for (size_t i = 0; i < history->snapshot_cnt; i++)
        if (history->snapshots[i].locked_ms + WEEK_MS >
            now_ms + service_snapshot_lock_ms(SERVICE_SNAPSHOT_WEEKLY))
            return false;
    return true;
}

/* The history is sorted by name, and so by time within each kind. */
const struct bucket_snapshot *service_snapshot_surplus(const struct bucket_history *history, uint64_t now_ms)
{
    for (enum service_snapshot_kind kind = 0; kind < SERVICE_SNAPSHOT_KINDS; kind++) {
        const struct bucket_snapshot *oldest = NULL;
        for (size_t i = history->snapshot_cnt, cnt = 0; i--;) {
            const struct bucket_snapshot *snapshot = &history->snapshots[i];
            const uint64_t taken_ms = time_of_kind(snapshot, kind);
            const bool is_spared = now_ms < taken_ms + KINDS[kind].spared_ms;
            if (taken_ms && ++cnt > KINDS[kind].kept && snapshot->locked_ms <= now_ms && !is_spared)
                oldest = snapshot;
        }
        if (oldest) return oldest;
    }
    return NULL;
}
