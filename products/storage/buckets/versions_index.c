/* versions_index.c: finds the versions of one key, and keeps each in its place.  Only the search for the next
 * older one is more than a lookup. */
#include "products/storage/buckets/versions_private.h"

#include <sodium.h>
#include <stdlib.h>

/* ---- finding ---- */

static int get(struct draft *d, enum bucket_internal table, struct dsdn_view key, const struct version_id *id,
               struct bucket_entry **found, struct dsdn_error *error)
{
    uint8_t bytes[BUCKET_RAW_KEY_MAX];
    return draft_get(d, version_key(table, key, id, bytes), key, found, error);
}

int versions_latest(struct draft *d, struct dsdn_view key, struct bucket_entry **latest,
                    struct dsdn_error *error)
{
    int rc = draft_get(d, key, key, latest, error);
    return rc || *latest ? rc : get(d, BUCKET_VERSIONS, key, NULL, latest, error);
}

int versions_find(struct draft *d, struct dsdn_view key, struct version_id id, struct bucket_entry **found,
                  struct dsdn_error *error)
{
    int rc = versions_latest(d, key, found, error);
    if (rc || !*found || !version_id_compare(version_state_of(*found).id, id)) return rc;
    free(*found);
    return get(d, BUCKET_VERSIONS, key, &id, found, error);
}

int versions_find_null(struct draft *d, struct dsdn_view key, struct bucket_entry **found,
                       struct dsdn_error *error)
{
    int rc = versions_latest(d, key, found, error);
    if (rc || !*found || version_state_of(*found).is_null) return rc;
    free(*found);
    if ((rc = get(d, BUCKET_NULL_VERSIONS, key, NULL, found, error))) return rc;
    const struct version_id id = *found ? version_state_of(*found).id : (struct version_id){{0}};
    free(*found);
    return get(d, BUCKET_VERSIONS, key, &id, found, error);
}

int versions_older(struct draft *d, const struct bucket_entry *version, struct bucket_entry **older,
                   struct dsdn_error *error)
{
    uint8_t bytes[BUCKET_RAW_KEY_MAX];
    const struct version_id id = version_state_of(version).id;
    size_t len = version_key(BUCKET_VERSIONS, version->key, &id, bytes).len;
    *older = NULL;
    if (version_id_is_null(id)) return DSDN_OK;
    bytes[len] = 0;
    return draft_first(d, (struct dsdn_view){bytes, len + 1}, len - VERSION_ID_LEN, version->key, older,
                       error);
}

/* ---- places ---- */

/* A null version among the older ones has an entry that points to it, unless its ID is zero. */
static bool has_pointer(const struct version_state *s)
{
    return s->is_null && s->replaced_ms && !version_id_is_null(s->id);
}

static int put(struct draft *d, const struct bucket_entry *e, const struct version_state *s,
               const struct bucket_entry *stored, struct dsdn_error *error)
{
    uint8_t bytes[BUCKET_RAW_KEY_MAX];
    struct version_copy copy;
    if (has_pointer(s)) {
        const struct bucket_entry pointer = {.kind = BUCKET_OBJECT, .time_ms = e->time_ms};
        version_with_state(&pointer, &(struct version_state){.id = s->id}, NULL, &copy);
        int rc = draft_put(d, version_key(BUCKET_NULL_VERSIONS, e->key, NULL, bytes), &copy.entry, error);
        if (rc) return rc;
    }
    version_with_state(e, s, stored, &copy);
    return draft_put(d, version_index_key(&copy.entry, bytes), &copy.entry, error);
}

static int take(struct draft *d, const struct bucket_entry *e, struct dsdn_error *error)
{
    uint8_t bytes[BUCKET_RAW_KEY_MAX];
    const struct version_state s = version_state_of(e);
    int rc = draft_delete(d, version_index_key(e, bytes), error);
    if (rc || !has_pointer(&s)) return rc;
    return draft_delete(d, version_key(BUCKET_NULL_VERSIONS, e->key, NULL, bytes), error);
}

/* replaced_ms 0 makes it the latest. */
static int put_replaced(struct draft *d, const struct bucket_entry *e, uint64_t replaced_ms,
                        struct dsdn_error *error)
{
    struct version_state s = version_state_of(e);
    s.replaced_ms = replaced_ms;
    return put(d, e, &s, e, error);
}

/* ---- changing ---- */

struct version_id versions_next_id(const struct draft *d, struct dsdn_view key,
                                   const struct bucket_entry *latest)
{
    uint8_t seed[crypto_shorthash_KEYBYTES];
    struct version_id id;
    uint64_t now = d->time_ms * VERSION_STAMPS_PER_MS,
             last = latest ? version_stamp(version_state_of(latest).id) : 0;
    dsdn_store64_be(id.bytes, now > last ? now : last + 1);
    dsdn_store64(seed, d->version.origin);
    dsdn_store64(seed + 8, d->version.serial);
    (void)crypto_shorthash(id.bytes + 8, key.bytes, key.len, seed);
    return id;
}

/* A null version replaces the key's other one.  If another writer has made that newer or locked it, both
 * stay, and the new one is an ordinary version.  *keeps_latest: the latest version is not the one that goes.
 */
static int replace_null(struct draft *d, struct dsdn_view key, struct version_state *s, bool *keeps_latest,
                        struct dsdn_error *error)
{
    struct bucket_entry *old;
    int rc = versions_find_null(d, key, &old, error);
    if (rc || !old) return rc;
    const struct version_lock lock = lock_of(old);
    s->is_null = version_id_compare(version_state_of(old).id, s->id) < 0 &&
                 !lock_is_active(&lock, lock_now(d->bucket));
    *keeps_latest = !s->is_null || version_replaced_ms(old);
    if (s->is_null) rc = take(d, old, error);
    free(old);
    return rc;
}

int versions_add(struct draft *d, const struct bucket_entry *latest, const struct bucket_entry *e,
                 struct version_state s, struct dsdn_error *error)
{
    bool keeps_latest = true;
    int rc = latest && s.is_null ? replace_null(d, e->key, &s, &keeps_latest, error) : DSDN_OK;
    if (rc) return rc;
    if (!latest || !keeps_latest) return put(d, e, &s, NULL, error);
    uint64_t later_ms = e->time_ms > latest->time_ms ? e->time_ms : latest->time_ms;
    uint64_t replaced_ms = later_ms ? later_ms : 1;
    int order = version_id_compare(s.id, version_state_of(latest).id);
    if (order < 0) s.replaced_ms = replaced_ms;
    if (order > 0) rc = put_replaced(d, latest, replaced_ms, error);
    if (order > 0 && !rc && s.is_marker != version_is_marker(latest)) rc = take(d, latest, error);
    return rc ? rc : put(d, e, &s, NULL, error);
}

int versions_add_new(struct draft *d, const struct bucket_entry *latest, const struct bucket_entry *e,
                     struct version_state s, const struct version_lock *lock, struct dsdn_error *error)
{
    struct version_copy copy;
    s.is_marker = e->kind == BUCKET_DELETED;
    if (s.is_marker)
        copy.entry = (struct bucket_entry){.key = e->key, .kind = BUCKET_OBJECT};
    else
        version_as_new(e, lock, &copy);
    if (copy.entry.time_ms < d->time_ms) copy.entry.time_ms = d->time_ms;
    return versions_add(d, latest, &copy.entry, s, error);
}

int versions_remove(struct draft *d, const struct bucket_entry *version, struct dsdn_error *error)
{
    struct bucket_entry *older = NULL;
    int rc = version_replaced_ms(version) ? DSDN_OK : versions_older(d, version, &older, error);
    if (!rc) rc = take(d, version, error);
    if (!rc && older) rc = take(d, older, error);
    if (!rc && older) rc = put_replaced(d, older, 0, error);
    free(older);
    return rc;
}

int versions_change(struct draft *d, const struct bucket_entry *version, const struct bucket_entry *wanted,
                    struct dsdn_error *error)
{
    const struct version_state s = version_state_of(version);
    struct bucket_entry e = *version;
    e.attributes = wanted->attributes;
    e.attribute_cnt = wanted->attribute_cnt;
    return put(d, &e, &s, version, error);
}
