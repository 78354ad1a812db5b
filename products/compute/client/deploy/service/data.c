#include "products/compute/client/deploy/service/data.h"

#include "products/storage/client/buckets/space_as.h"
#include "roles/amount.h"

#include <stdlib.h>

enum { RELEASE_MS = 20000 };

int owned_data_open(struct owned_data *d, struct owned *s, bool writes, struct dsdn_error *error)
{
    *d = (struct owned_data){.service = s};
    int rc = client_space_open_as(s->client, &s->data_key, writes, &d->space, error);
    if (rc || !owned_has_data(s)) return rc;
    CLIENT_SPACE_AWAIT(rc, d->space, error, space_find(d->space->space, SERVICE_BUCKET, &d->bucket, error));
    return rc;
}

int owned_data_open_existing(struct owned_data *d, struct owned *s, bool writes, struct dsdn_error *error)
{
    int rc = owned_data_open(d, s, writes, error);
    if (rc || d->bucket) return rc;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "no /data of a service named \"%s\" is stored", s->name);
}

int owned_data_close(struct owned_data *d, int rc)
{
    if (d->bucket) bucket_release(d->bucket);
    client_space_close(d->space);
    *d = (struct owned_data){.service = d->service};
    return rc;
}

int owned_data_flush(struct owned_data *d, struct dsdn_error *error)
{
    struct space *space = d->space->space;
    int rc;
    CLIENT_SPACE_AWAIT(rc, d->space, error,
                       space_reached(space, NULL, space_serial(space), BUCKET_LOG, error));
    return rc;
}

int owned_data_provide(struct owned_data *d, uint64_t bytes, const struct bucket_settings *settings,
                       struct dsdn_error *error)
{
    struct owned *s = d->service;
    const struct remote_quote quote = remote_quote(d->space->remote, bytes, settings);
    uint64_t needed = dsdn_capped_add(quote.rent, quote.fees + quote.spare), balance = owned_data_balance(s);
    if (needed <= balance) return DSDN_OK;
    int rc = agent_lock_home(s->client, true, error);
    if (!rc)
        rc = client_transfer(s->client, s->data_key.public_key, needed - balance + quote.spare, NULL, error);
    agent_unlock_home(s->client);
    return rc ? rc : client_space_turn(d->space, error);
}

int owned_data_visit(struct owned_data *d, const struct bucket_id *id, const uint8_t *root,
                     struct bucket **bucket, struct dsdn_error *error)
{
    int rc;
    CLIENT_SPACE_AWAIT(rc, d->space, error, space_visit(d->space->space, id, root, bucket, error));
    return rc;
}

int owned_data_await_release(struct owned_data *d, struct bucket *bucket, struct service_lease *lease,
                             struct dsdn_error *error)
{
    struct service_lease_state state = {.asked = false};
    int rc = DSDN_OK;
    for (uint64_t end = clock_ticks() + RELEASE_MS; !rc;) {
        CLIENT_SPACE_AWAIT(rc, d->space, error, service_lease_read(bucket, &state, error));
        if (rc || state.published.released || clock_ticks() > end) break;
        dsdn_fail(error, DSDN_E_AGAIN, "waiting for the active node to give up /data");
        rc = client_space_wait(d->space, error);
    }
    *lease = state.published;
    return rc;
}

int owned_read_kept(const struct owned *s, struct bucket *bucket, enum service_kept which,
                    struct service_description **kept, struct dsdn_error *error)
{
    const struct dsdn *a = s->client;
    uint8_t bytes[SERVICE_DESCRIPTION_MAX];
    size_t len;
    *kept = NULL;
    int rc = service_lease_description(bucket, which, bytes, &len, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    rc = service_description_open((struct dsdn_view){bytes, len}, a->follower.genesis.hash, &a->key, kept,
                                  error);
    if (rc) return rc;
    const struct service_description *d = *kept;
    if (d->has_body && dsdn_equal32(d->id, s->id) && d->body.manifest.len <= VERSION_MANIFEST_MAX)
        return DSDN_OK;
    service_description_free(*kept);
    *kept = NULL;
    return DSDN_OK;
}

/* ---- comparing ---- */

struct side {
    struct bucket_cursor *cursor;
    struct bucket_entry *entry; /* NULL: the end */
};

static int advance(struct owned_data *d, struct side *side, struct dsdn_error *error)
{
    int rc;
    free(side->entry);
    side->entry = NULL;
    CLIENT_SPACE_AWAIT(rc, d->space, error, service_data_next(side->cursor, &side->entry, error));
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

static bool are_equal(const struct bucket_entry *a, const struct bucket_entry *b)
{
    bool same = a->size == b->size && a->parts == b->parts && !memcmp(a->md5, b->md5, sizeof a->md5) &&
                a->attribute_cnt == b->attribute_cnt;
    for (uint32_t i = 0; same && i < a->attribute_cnt; i++) {
        const char *value = bucket_entry_attribute(b, a->attributes[i].name);
        same = value && strcmp(value, a->attributes[i].value) == 0;
    }
    return same;
}

int owned_data_compare(struct owned_data *d, struct bucket *wanted, owned_difference_fn *each, void *self,
                       struct service_usage *usage, struct dsdn_error *error)
{
    struct side from = {bucket_cursor_new(wanted), NULL}, to = {bucket_cursor_new(d->bucket), NULL};
    struct bucket_entry *none = NULL;
    int rc = from.cursor && to.cursor ? advance(d, &from, error) : folder_no_memory(error);
    *usage = (struct service_usage){0, 0};
    if (!rc) rc = advance(d, &to, error);
    while (!rc && (from.entry || to.entry)) {
        int order = !from.entry ? 1 : !to.entry ? -1 : bucket_key_compare(from.entry->key, to.entry->key);
        if (order <= 0) *usage = (struct service_usage){usage->bytes + from.entry->size, usage->entries + 1};
        if (order || !are_equal(from.entry, to.entry))
            rc = each(self, order <= 0 ? &from.entry : &none, order >= 0 ? to.entry : NULL, error);
        if (!rc && order <= 0) rc = advance(d, &from, error);
        if (!rc && order >= 0) rc = advance(d, &to, error);
    }
    free(from.entry);
    free(to.entry);
    bucket_cursor_free(from.cursor);
    bucket_cursor_free(to.cursor);
    return rc;
}
