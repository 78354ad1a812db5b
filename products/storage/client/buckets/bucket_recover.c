#include "products/storage/client/buckets/bucket_recover.h"

#include "products/storage/client/buckets/bucket_lock.h"
#include "products/storage/client/buckets/spaces.h"
#include "client/servers.h"
#include "roles/tables.h"
#include "products/storage/buckets/loss.h"

#include <stdlib.h>
#include <sys/param.h>

enum { NAME_TRIES = 8 /* of a bucket's seals */ };

#define AWAIT(rc, r, error, call)                                                                            \
    do (rc) = (call);                                                                                        \
    while ((rc) == DSDN_E_AGAIN && !((rc) = client_rescue_wait((r), (error))))

/* ---- the space that is read ---- */

void client_rescue_close(struct rescue *r)
{
    recover_free(&r->recovery);
    space_close(r->recovery.space);
    r->recovery.space = NULL;
    dsdn_sign_wipe(&r->key);
}

static bool step(const struct rescue *r)
{
    return space_step(r->recovery.space, clock_ticks(), clock_time());
}

/* It has no directory, so nothing that this machine remembers of the bucket is used. */
static int open_space(struct rescue *r, uint32_t number, struct dsdn_error *error)
{
    const struct space_options options = {.io = &dsdn_io_system,
                                          .remote = remote_calls(r->space->remote),
                                          .genesis = r->space->client->follower.genesis.hash,
                                          .key = &r->key,
                                          .read_only = true};
    client_rescue_close(r);
    bucket_space_key(r->master, r->number = number, &r->key);
    if (r->master == &r->space->client->key && client_space_is_server(r->space)) r->key = *r->master;
    int rc = space_open(&options, &r->recovery.space, error);
    if (!rc) (void)step(r);
    return rc;
}

int client_rescue_turn(struct rescue *r, struct dsdn_error *error)
{
    int rc = client_space_turn(r->space, error);
    (void)step(r);
    return rc;
}

int client_rescue_wait(struct rescue *r, struct dsdn_error *error)
{
    if (step(r)) return client_rescue_turn(r, error);
    int rc = client_space_wait(r->space, error);
    (void)step(r);
    return rc;
}

static uint32_t space_end(const struct rescue *r)
{
    uint32_t end = client_spaces_end(r->space->client, r->master);
    return MAX(end, r->space->options.number + 1);
}

/* The locked seals of a space, oldest first. */
static int read_seals(struct rescue *r, uint32_t number, struct dsdn_row_object **rows, size_t *cnt,
                      struct dsdn_error *error)
{
    size_t all = 0;
    int rc = open_space(r, number, error);
    *rows = NULL;
    *cnt = 0;
    if (!rc) rc = client_locks_in_log(r->space->client, r->key.public_key, rows, &all, error);
    for (size_t i = 0; !rc && i < all; i++)
        if (bucket_is_container((*rows)[i].root)) (*rows)[(*cnt)++] = (*rows)[i];
    return rc;
}

/* ---- all buckets ---- */

static int compare_buckets(const void *left, const void *right)
{
    const struct dsdn_row_object *a = left, *b = right;
    int order = memcmp(a->root + LOCKED_NAME_BUCKET_AT, b->root + LOCKED_NAME_BUCKET_AT, LOCKED_BUCKET_LEN);
    return order ? order : (a->declared_ms > b->declared_ms) - (a->declared_ms < b->declared_ms);
}

/* Of the bucket of the first row. */
static int describe_bucket(struct rescue *r, const struct dsdn_row_object *rows, size_t cnt,
                           struct sealed_bucket *b, struct dsdn_error *error)
{
    struct bucket_id id = {0};
    int rc = DSDN_OK;
    memcpy(id.owner, r->key.public_key, sizeof id.owner);
    memcpy(id.head + LOCKED_HEAD_BUCKET_AT, rows->root + LOCKED_NAME_BUCKET_AT, LOCKED_BUCKET_LEN);
    *b = (struct sealed_bucket){.space = r->number, .first_ms = rows->declared_ms};
    for (const struct dsdn_row_object *row = rows; !rc && row < rows + cnt && client_locks_is_of(row, &id);
         row++) {
        b->seal_cnt++;
        b->last_ms = row->declared_ms;
        b->locked_ms = MAX(b->locked_ms, row->locked_ms);
        while (!rc && !*b->name && b->seal_cnt <= NAME_TRIES &&
               recover_name(r->recovery.space, &id, row->manifest, b->name, error) == DSDN_E_AGAIN)
            rc = client_rescue_wait(r, error);
    }
    return rc;
}

int client_rescue_list(struct rescue *r, void (*each)(void *self, const struct sealed_bucket *bucket),
                       void *self, struct dsdn_error *error)
{
    struct dsdn_row_object *rows;
    struct sealed_bucket bucket;
    size_t cnt;
    int rc = DSDN_OK;
    for (uint32_t number = 0, end = space_end(r); !rc && number < end; number++) {
        rc = read_seals(r, number, &rows, &cnt, error);
        while (cnt && rows[cnt - 1].declared_ms >= r->before_ms) cnt--;
        if (cnt) qsort(rows, cnt, sizeof *rows, compare_buckets);
        for (size_t i = 0; !rc && i < cnt && !(rc = describe_bucket(r, rows + i, cnt - i, &bucket, error));
             i += bucket.seal_cnt)
            each(self, &bucket);
        free(rows);
    }
    return rc;
}

/* ---- one bucket ---- */

/* It opens the space.  Of the bucket and its spares, r->recovery gets the one that was sealed last before the
 * time.  *first_ms UINT64_MAX: the space has no seal of them. */
static int date_first_seal(struct rescue *r, uint32_t number, const char *name, uint64_t *first_ms,
                           struct dsdn_error *error)
{
    struct dsdn_row_object *rows;
    uint64_t last_ms = 0;
    size_t cnt;
    int rc = read_seals(r, number, &rows, &cnt, error);
    *first_ms = UINT64_MAX;
    for (unsigned spare = 0; cnt && spare <= BUCKET_SPARES_MAX; spare++) {
        const struct bucket_id id = bucket_spare_of(&r->key, name, spare).id;
        for (const struct dsdn_row_object *row = rows; row < rows + cnt; row++) {
            if (!client_locks_is_of(row, &id)) continue;
            *first_ms = MIN(*first_ms, row->declared_ms);
            if (row->declared_ms < last_ms || row->declared_ms >= r->before_ms) continue;
            last_ms = row->declared_ms;
            r->recovery.id = id;
        }
    }
    free(rows);
    return rc;
}

/* A server can create a bucket of any name in its space, so only the owner's row says whose backup it is. */
static bool may_have(const struct rescue *r, uint32_t number, const struct enrolled_server *named)
{
    struct enrolled_server other;
    if (number && number == r->space->options.number) return true;
    if (named) return number == named->space;
    return !client_server_at(r->space->client, r->master, number, &other) || other.enrolled_ms >= r->before_ms;
}

static int find_space(struct rescue *r, const char *name, uint32_t *found, struct dsdn_error *error)
{
    const struct dsdn *a = r->space->client;
    uint64_t earliest_ms = UINT64_MAX, first_ms;
    uint32_t cnt = 0;
    char date[LOCK_DATE_CAP];
    struct enrolled_server server;
    bool is_enrolled = client_server_find(a, r->master, name, r->before_ms, &server);
    for (uint32_t number = 0, end = space_end(r); number < end; number++) {
        if (!may_have(r, number, is_enrolled ? &server : NULL)) continue;
        int rc = date_first_seal(r, number, name, &first_ms, error);
        if (rc) return rc;
        earliest_ms = MIN(earliest_ms, first_ms);
        if (first_ms < r->before_ms && (!cnt++ || number == r->space->options.number)) *found = number;
    }
    if (cnt > 1)
        agent_warn(
            a,
            TR(a,
               "warning: several spaces have a bucket %s; this reads space %u, and --space chooses another"),
            name, *found);
    if (cnt) return DSDN_OK;
    if (earliest_ms == UINT64_MAX)
        return dsdn_fail(
            error, DSDN_E_NOT_FOUND,
            "the log holds no seal of a bucket %s of this key; `dsdn bucket recover` lists the sealed buckets",
            name);
    return dsdn_fail(error, DSDN_E_NOT_FOUND,
                     "the log holds no seal of bucket %s from before that time; its first is of %s", name,
                     lock_date(earliest_ms, date));
}

int client_rescue_find(struct rescue *r, const char *name, struct dsdn_error *error)
{
    uint32_t number = 0;
    int rc = find_space(r, name, &number, error);
    if (rc || (rc = date_first_seal(r, number, name, &(uint64_t){0}, error))) return rc;
    r->recovery.before_ms = r->before_ms;
    AWAIT(rc, r, error, recover_list(&r->recovery, error));
    return rc;
}

int client_rescue_open(struct rescue *r, const struct recover_options *options, struct dsdn_error *error)
{
    int rc;
    AWAIT(rc, r, error, recover_open(&r->recovery, options, error));
    return rc;
}
