/* bucket_lock_report.c: says who holds the locks of a bucket, and until when. */
#include "products/storage/client/buckets/bucket_lock.h"

#include "client/describe.h"
#include "roles/storage/owned.h"

#include <stdlib.h>

/* ---- by its index ---- */

static void put_count(struct dsdn_text *t, const char *key, const struct lock_count *count)
{
    dsdn_text_key(t, key);
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "count", count->cnt);
    dsdn_text_member_u64(t, "bytes", count->bytes);
    client_describe_time(t, "first_until_ms", count->first_ms);
    client_describe_time(t, "last_until_ms", count->last_ms);
    dsdn_text_close(t, '}');
}

static void put_census(struct dsdn_text *t, const struct lock_census *c)
{
    dsdn_text_key(t, "locks");
    dsdn_text_open(t, '{');
    put_count(t, "sealed", &c->sealed);
    put_count(t, "unsealed", &c->unsealed);
    put_count(t, "governance", &c->governance);
    put_count(t, "legal_holds", &c->holds);
    put_count(t, "outlived", &c->outlived);
    put_count(t, "sealed_snapshots", &c->sealed_snapshots);
    put_count(t, "unsealed_snapshots", &c->unsealed_snapshots);
    dsdn_text_close(t, '}');
}

static void print_sealed(const struct report *r, const struct lock_count *count, const char *counted)
{
    char first[LOCK_DATE_CAP], last[LOCK_DATE_CAP];
    if (count->first_ms != count->last_ms)
        report_line(r, TR(r, "sealed:      the log holds %s, the first until %s and the last until %s"),
                    counted, lock_date(count->first_ms, first), lock_date(count->last_ms, last));
    else if (count->cnt)
        report_line(r, TR(r, "sealed:      the log holds %s until %s"), counted,
                    lock_date(count->last_ms, last));
}

static void print_census(const struct report *r, const struct bucket_lock_rule *rule,
                         const struct lock_census *c)
{
    if (rule->mode)
        report_line(r, TR(r, "object lock: new versions get %s for %s"), lock_mode_name(rule->mode),
                    rule->days ? TR_COUNTED(r, rule->days, "day", "days")
                               : TR_COUNTED(r, rule->years, "year", "years"));
    else if (rule->enabled)
        report_line(r, "%s", TR(r, "object lock: on, without a default retention"));
    if (rule->enabled && !c->sealed.cnt && !c->sealed_snapshots.cnt)
        report_line(r, "%s", TR(r, "sealed:      nothing"));
    print_sealed(r, &c->sealed, TR_COUNTED(r, c->sealed.cnt, "version", "versions"));
    print_sealed(r, &c->sealed_snapshots, TR_COUNTED(r, c->sealed_snapshots.cnt, "snapshot", "snapshots"));
    if (c->unsealed.cnt)
        report_line(r, TR(r, "not sealed:  only the gateway holds %s; `dsdn bucket flush` seals now"),
                    TR_COUNTED(r, c->unsealed.cnt, "version", "versions"));
    if (c->unsealed_snapshots.cnt)
        report_line(r, TR(r, "not sealed:  the lock of %s is unfinished; `dsdn bucket flush` seals now"),
                    TR_COUNTED(r, c->unsealed_snapshots.cnt, "snapshot", "snapshots"));
    if (c->governance.cnt)
        report_line(r, TR(r, "governance:  only the gateway holds %s"),
                    TR_COUNTED(r, c->governance.cnt, "version", "versions"));
    if (c->holds.cnt)
        report_line(r, TR(r, "legal hold:  only the gateway holds %s"),
                    TR_COUNTED(r, c->holds.cnt, "version", "versions"));
}

int client_locks_report(struct client_space *s, struct bucket *bucket, FILE *out, struct dsdn_text *json,
                        struct dsdn_error *error)
{
    const struct dsdn *a = s->client;
    struct lock_counting *counting = NULL;
    struct lock_census census;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, &why, lock_census_step(bucket, &counting, &census, &why));
    lock_counting_free(counting);
    if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    if (rc) {
        agent_warn(a, TR(a, "warning: the locks are not known: %s"), why.message);
        return DSDN_OK;
    }
    print_census(&(struct report){.out = out, .words = a->words}, &bucket_settings(bucket)->features.lock,
                 &census);
    put_census(json, &census);
    if (census.outlived.cnt)
        agent_warn(
            a,
            TR(a,
               "warning: the lock has ended for %s in current use, which newer backups may need; `dsdn bucket snapshot create %s SNAPSHOT --lock 30d` locks all of the bucket"),
            TR_COUNTED(a, census.outlived.cnt, "file", "files"), bucket_settings(bucket)->name);
    return DSDN_OK;
}

/* ---- by the log alone ---- */

static int compare_declarations(const void *left, const void *right)
{
    const struct dsdn_row_object *a = left, *b = right;
    return (a->declared_ms > b->declared_ms) - (a->declared_ms < b->declared_ms);
}

static bool is_locked_part(const struct dsdn_row_object *o, const uint8_t owner[32])
{
    return o->locked_ms && dsdn_equal32(o->owner, owner) &&
           (bucket_is_volume(o->root) || (bucket_is_container(o->root) && o->has_manifest));
}

int client_locks_in_log(const struct dsdn *a, const uint8_t owner[32], struct dsdn_row_object **rows,
                        size_t *cnt, struct dsdn_error *error)
{
    const struct dsdn_state *state = follower_state(&a->follower);
    const struct dsdn_table *objects = dsdn_objects_with(state, owner);
    size_t cap = 1;
    *cnt = 0;
    for (uint32_t row = 0; row < objects->row_end; row++)
        cap += dsdn_table_live(objects, row) && is_locked_part(dsdn_object_at(state, row), owner);
    if (!(*rows = calloc(cap, sizeof **rows)))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a list of locks");
    for (uint32_t row = 0; row < objects->row_end; row++)
        if (dsdn_table_live(objects, row) && is_locked_part(dsdn_object_at(state, row), owner))
            (*rows)[(*cnt)++] = *dsdn_object_at(state, row);
    qsort(*rows, *cnt, sizeof **rows, compare_declarations);
    return DSDN_OK;
}

bool client_locks_is_of(const struct dsdn_row_object *row, const struct bucket_id *id)
{
    return !memcmp(row->root + LOCKED_NAME_BUCKET_AT, id->head + LOCKED_HEAD_BUCKET_AT, LOCKED_BUCKET_LEN);
}
