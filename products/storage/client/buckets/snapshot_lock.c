/* snapshot_lock.c: creates a locked snapshot. */
#include "products/storage/client/buckets/bucket_lock.h"

#include "products/storage/client/buckets/space_writers.h"

enum { FIRST_LOOK_MS = 100, LOOK_EVERY_MS = 2000 };

static int check_lockable(struct client_space *s, struct bucket *b, const char *name,
                          struct dsdn_error *error)
{
    struct bucket_snapshot existing;
    int rc;
    if ((rc = client_space_flush(s, error))) return rc;
    CLIENT_SPACE_AWAIT(rc, s, error, bucket_snapshot_find(b, name, &existing, error));
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    bool is_unfinished = existing.locked_ms > lock_now(b) && !seal_holds_snapshot(b, &existing);
    return dsdn_fail(error, DSDN_E_EXISTS, "the bucket already has a snapshot named %s%s", name,
                     is_unfinished ? ", whose lock the log does not hold yet; `dsdn bucket flush` finishes it"
                                   : "");
}

static int fund_snapshot(struct client_space *s, struct bucket *b, struct locked_snapshot *locked,
                         struct dsdn_error *error)
{
    struct snapshot_plan *plan = NULL;
    struct seal_quote quote;
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, error, seal_quote_step(b, locked->until_ms, &plan, &quote, error));
    snapshot_plan_free(plan);
    if (rc) return rc;
    locked->cost = quote.price;
    locked->bytes = quote.bytes;
    seal_expect_price(b, quote.price, locked->until_ms);
    const struct bucket_settings settings = *bucket_settings(b);
    return client_space_fund(
        s, &(struct space_need){quote.moved_bytes + 1, 1, bucket_copies(&settings), &settings}, error);
}

/* A gateway that cannot be asked finds the snapshot in the log. */
static int await_lock(struct client_space *s, struct bucket *b, const char *name,
                      char *(*variable)(const char *name), struct dsdn_error *error)
{
    const struct bucket_settings settings = *bucket_settings(b);
    const struct writers_query query = {.bucket = settings.name, .flushes = true, .variable = variable};
    struct bucket_snapshot snapshot;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, error, bucket_snapshot_find(b, name, &snapshot, error));
    for (uint32_t pause_ms = FIRST_LOOK_MS; !rc && !seal_holds_snapshot(b, &snapshot);
         pause_ms = LOOK_EVERY_MS) {
        if (snapshot.locked_ms <= lock_now(b))
            return dsdn_fail(error, DSDN_E_INCOMPLETE, "the lock of snapshot %s ended before the log held it",
                             name);
        if (!why.code && !client_space_ask_writers(s, &query, NULL, &why)) why.code = DSDN_OK;
        if (why.code == DSDN_E_INTERRUPTED) return client_fail(error, &why);
        rc = client_locks_pause(s, pause_ms, why.code ? why.message : "the log does not show the lock yet",
                                error);
    }
    return rc;
}

int client_snapshot_lock(struct client_space *s, struct bucket *b, const char *name, uint64_t seconds,
                         char *(*variable)(const char *name), struct locked_snapshot *locked,
                         struct dsdn_error *error)
{
    uint64_t serial = 0;
    int rc = check_lockable(s, b, name, error);
    *locked = (struct locked_snapshot){.until_ms = lock_start(b) + seconds * 1000};
    if (!rc) rc = fund_snapshot(s, b, locked, error);
    if (!rc)
        CLIENT_SPACE_AWAIT(rc, s, error,
                           bucket_snapshot_create_locked(b, name, locked->until_ms, &serial, error));
    if (!rc) rc = client_space_flush(s, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, s, error, space_reached(s->space, b, serial, BUCKET_LOG, error));
    return rc ? rc : await_lock(s, b, name, variable, error);
}
