/* rollback.c: makes an earlier commit's files the current ones.  Their bytes are still in the bucket's packs, so only entries are written. */
#include "products/compute/client/deploy/private.h"

#include "products/storage/client/buckets/bucket_history.h"
#include "products/compute/client/deploy/service/owned.h"

#include <stdlib.h>

/* History reaches back to deleted buckets of the same name, which may have been private, or another project's. */
static int read_past_record(struct store *s, struct bucket *past, struct deployment *d, struct dsdn_error *error)
{
    const struct bucket_settings *then = bucket_settings(past), *now = bucket_settings(s->bucket);
    return then->created_ms == now->created_ms && then->enc == now->enc ? store_record(s, past, d, error) : DSDN_E_NOT_FOUND;
}

/* The newest kept commit with an older deployment.  A rollback restores the time too, so the next one goes further back. */
static int find_previous(struct store *s, uint64_t time_ms, struct bucket **past, struct deployment *d, struct dsdn_error *error)
{
    struct bucket_history history = {0};
    int rc = client_bucket_history(s->space, s->bucket, &history, error);
    for (size_t i = history.commit_cnt; i-- && !rc && !*past;) {
        CLIENT_SPACE_AWAIT(rc, s->space, error, space_visit(s->space->space, bucket_id(s->bucket), history.commits[i].root, past, error));
        if (!rc) rc = read_past_record(s, *past, d, error);
        if (!rc && d->time_ms < time_ms) break;
        if (*past) bucket_release(*past);
        *past = NULL;
        if (rc == DSDN_E_NOT_FOUND) rc = DSDN_OK;
    }
    bucket_history_free(&history);
    if (rc || *past) return rc;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "no earlier deployment of %s is kept; `dsdn bucket set --keep` sets for how long they are", s->options->name);
}

static int find_at(struct store *s, const char *at, struct bucket **past, struct deployment *d, struct dsdn_error *error)
{
    struct client_moment moment;
    int rc = client_moment_at(s->space->client, at, &moment, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, s->space, error, space_visit(s->space->space, bucket_id(s->bucket), NULL, past, error));
    if (!rc) rc = client_bucket_rewind(s->space, &moment, past, error);
    if (!rc && (rc = read_past_record(s, *past, d, error)) == DSDN_E_NOT_FOUND) return dsdn_fail(error, rc, "%s was not deployed then", s->options->name);
    return rc;
}

/* *d is the current deployment, and becomes the one to restore. */
static int find_target(struct store *s, const char *at, struct bucket_version *replaced, struct bucket **past, struct deployment *d,
                       struct dsdn_error *error)
{
    int rc = store_version(s, replaced, error);
    if (rc) return rc;
    return at ? find_at(s, at, past, d, error) : find_previous(s, d->time_ms, past, d, error);
}

static int collect_changes(struct store *s, struct bucket *past, struct dsdn_error *error)
{
    struct bucket_cursor *old_side = bucket_cursor_new(past), *new_side = bucket_cursor_new(s->bucket);
    struct bucket_entry *then = NULL, *now = NULL;
    int rc = store_next(s, old_side, &then, error);
    if (!rc) rc = store_next(s, new_side, &now, error);
    while (!rc && (then || now)) {
        int order = !then ? 1 : !now ? -1 : bucket_key_compare(then->key, now->key);
        bool same = !order && then->size == now->size && memcmp(then->md5, now->md5, sizeof now->md5) == 0;
        if (!same && strcmp((const char *)(order > 0 ? now : then)->key.bytes, DEPLOY_RECORD) != 0)
            rc = order > 0 ? store_delete(s, now->key, error) : store_keep(s, then, error);
        if (!rc && order <= 0) {
            free(then);
            rc = store_next(s, old_side, &then, error);
        }
        if (!rc && order >= 0) {
            free(now);
            rc = store_next(s, new_side, &now, error);
        }
    }
    free(then);
    free(now);
    bucket_cursor_free(old_side);
    bucket_cursor_free(new_side);
    return rc;
}

/* It closes the store. */
static int restore_service(struct store *s, struct bucket *past, struct deployment *d, struct dsdn_error *error)
{
    const struct deploy_options *options = s->options;
    struct dsdn *client = s->client;
    struct service_version version;
    int rc = owned_read_version(s, past, &version, error);
    bucket_release(past);
    return store_close(s, rc) ? rc : deploy_restore_service(client, options, &version, d, error);
}

int deploy_rollback(struct dsdn *client, const struct deploy_options *options, const char *at, struct deployment *d, struct dsdn_error *error)
{
    struct bucket_version replaced;
    struct bucket *past = NULL;
    struct store s;
    int rc = store_find(&s, client, options, true, d, error);
    bool was_service = !rc && d->intent.type == INTENT_SERVICE;
    bool runs = was_service && d->service.place_cnt;
    if (!rc) rc = find_target(&s, at, &replaced, &past, d, error);
    if (!rc && options->privacy && d->intent.type != INTENT_SERVICE)
        rc = dsdn_fail(error, DSDN_E_USAGE, "the deployment to restore is no service, so leave out --on");
    if (!rc && runs && d->intent.type != INTENT_SERVICE) {
        bucket_release(past);
        past = NULL;
        if ((rc = store_close(&s, rc)) || (rc = services_check_saved(client, options, error))) return rc;
        rc = store_find(&s, client, options, true, d, error);
        if (!rc) rc = find_target(&s, at, &replaced, &past, d, error);
    }
    if (!rc && d->intent.type == INTENT_SERVICE) return restore_service(&s, past, d, error);
    if (!rc) rc = collect_changes(&s, past, error);
    if (!rc) rc = client_space_fund(s.space, &(struct space_need){DEPLOY_RECORD_MAX, s.change_cnt + 1, 0, NULL}, error);
    if (!rc) rc = store_commit(&s, d, replaced, error);
    if (!rc) rc = store_flush(&s, error);
    if (past) bucket_release(past);
    return store_close(&s, rc) || !was_service ? rc : services_retire(client, options, error);
}
