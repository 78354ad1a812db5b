/* backup_monitor.c: judges a backup by the log and its holders, which needs no secret. */
#include "apps/dsdn/backup_keys.h"

#include "products/storage/client/backup/choice.h"
#include "products/storage/client/backup/snapshots.h"
#include "products/storage/client/buckets/bucket_health.h"
#include "products/storage/client/buckets/bucket_lock.h"
#include "products/storage/client/files/lock.h"
#include "client/money/rent.h"
#include "log/text/duration.h"
#include "products/storage/files/renewal.h"

#include <stdlib.h>
#include <sys/param.h>

struct demand {
    struct bucket_id bucket;
    uint64_t age_ms, lock_ms;
};

int backup_newest_lock(const struct dsdn *a, const struct bucket_id *bucket, uint64_t least_ms,
                       struct newest_lock *lock, struct dsdn_error *error)
{
    struct dsdn_row_object *rows;
    size_t cnt;
    int rc = client_locks_in_log(a, bucket->owner, &rows, &cnt, error);
    *lock = (struct newest_lock){0};
    for (size_t i = 0; i < cnt; i++) {
        const struct dsdn_row_object *row = &rows[i];
        bool lasts = row->locked_ms > agent_now(a) && row->locked_ms >= row->declared_ms + least_ms;
        if (lasts && client_locks_is_of(row, bucket) && !bucket_is_volume(row->root))
            *lock = (struct newest_lock){row->declared_ms, row->locked_ms};
    }
    free(rows);
    return rc;
}

void backup_tell_lock(const struct newest_lock *lock, struct dsdn_text *json)
{
    char sealed[LOCK_DATE_CAP], until[LOCK_DATE_CAP];
    if (!lock->sealed_ms) return;
    say_line(spoken("the newest lock is from %s, and lasts until %s"), lock_date(lock->sealed_ms, sealed),
             lock_date(lock->until_ms, until));
    client_describe_time(json, "sealed_ms", lock->sealed_ms);
    client_describe_time(json, "locked_until_ms", lock->until_ms);
}

static int read_demand(const struct options *o, const struct backup_key_flags *flags, struct demand *d,
                       struct dsdn_error *error)
{
    struct folder_address address;
    uint64_t lock_s = 0;
    if (!folder_is_address(flags->monitor) || folder_address_parse(flags->monitor, &address, error) ||
        *address.name || *address.key)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--monitor takes dsdn://OWNER/HEAD, as `dsdn backup --servers` and `dsdn bucket status` show it");
    d->bucket = address.id;
    if (flags->max_age && !text_duration(flags->max_age, strlen(flags->max_age), &d->age_ms))
        return dsdn_fail(error, DSDN_E_USAGE, "--max-age takes a duration such as 36h or 8d");
    if (!o->lock)
        return dsdn_fail(error, DSDN_E_USAGE, "--monitor needs the lock that you expect, such as --lock 30d");
    int rc = client_lock_parse(o->lock, &lock_s, error);
    d->lock_ms = backup_least_lock_ms(lock_s);
    return rc;
}

static void tell_limit(const struct dsdn *a, const uint8_t space[32])
{
    const struct dsdn_rent_view view = client_rent_view(a, space);
    uint64_t percent = dsdn_renewal_limit_percent(&view);
    dsdn_text_member_u64(answer_details(), "limit_percent", percent);
    if (percent >= DSDN_LIMIT_WARN_PERCENT)
        agent_warn(a, "%s", spoken("warning: this backup is near or at its limit, where it stops"));
}

static int judge(const struct session *s, const struct demand *d, struct dsdn_error *error)
{
    const struct dsdn *a = s->client;
    struct newest_lock lock;
    char age[REPORT_DURATION_LEN];
    int rc = backup_newest_lock(a, &d->bucket, d->lock_ms, &lock, error);
    if (rc) return rc;
    if (!s->options->quiet || s->options->json) backup_tell_lock(&lock, answer_details());
    tell_limit(a, d->bucket.owner);
    if (!lock.sealed_ms)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log holds no lock of %s for this bucket",
                         s->options->lock);
    uint64_t age_ms = agent_now(a) - lock.sealed_ms;
    if (age_ms <= d->age_ms)
        return client_health_of_lock(s->client, &d->bucket, lock.until_ms, answer_details(), error);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the backup is overdue: its newest lock of %s is %s old",
                     s->options->lock, report_duration(NULL, age_ms, age));
}

int backup_monitor(const struct options *o, const struct backup_key_flags *flags, struct dsdn_error *error)
{
    struct demand demand = {.age_ms = BACKUP_OVERDUE_MS};
    struct visit v;
    int rc = read_demand(o, flags, &demand, error);
    if (rc) return rc;
    rc = visit_open_as(&v, o, (struct client_space_options){.nodes_only = true}, error);
    return visit_close(&v, rc ? rc : judge(&v.session, &demand, error));
}
