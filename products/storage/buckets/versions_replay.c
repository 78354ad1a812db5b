/* versions_replay.c: makes the changes of a transaction to the versions that a commit has so far.
 *
 * New versions never conflict: their IDs order them, whichever writer comes first. */
#include "products/storage/buckets/versions_private.h"

#include <stdlib.h>

struct replay {
    struct draft *draft;
    bool loses; /* a condition has failed */
    uint64_t conflicts;
};

bool versions_replays(const struct change *c)
{
    return c->role != ROLE_PLAIN || version_user_key(c->key).len;
}

/* `found` may be NULL. */
static bool holds(const struct change *c, const struct bucket_entry *found)
{
    const struct bucket_version v = found ? found->version : (struct bucket_version){0};
    return !c->conditional || (v.origin == c->expected_origin && v.serial == c->expected_serial);
}

/* ---- new versions ---- */

/* A plain change is that of a writer that had not seen versioning turned on. */
static struct version_state state_of(const struct draft *d, const struct change *c,
                                     const struct bucket_entry *e, const struct bucket_entry *latest)
{
    if (c->role == ROLE_ADDS) return version_state_of(e);
    bool follows = latest && space_has_origin(d->bucket->space, latest->version.origin);
    return (struct version_state){.id = versions_next_id(d, e->key, follows ? latest : NULL)};
}

static int add(struct draft *d, const struct change *c, const struct bucket_entry *e,
               const struct bucket_entry *latest, struct version_state state, struct dsdn_error *error)
{
    struct version_lock lock = {.mode = BUCKET_LOCK_NONE};
    if (c->role == ROLE_ADDS) return versions_add(d, latest, e, state, error);
    if (e->kind == BUCKET_OBJECT) (void)lock_apply_default(d->bucket, &lock);
    return versions_add_new(d, latest, e, state, &lock, error);
}

static int replay_addition(struct replay *r, const struct change *c, const struct bucket_entry *e,
                           struct dsdn_error *error)
{
    struct bucket_entry *latest;
    int rc = versions_latest(r->draft, e->key, &latest, error);
    if (rc) return rc;
    const struct version_state state = state_of(r->draft, c, e, latest);
    r->loses |= !holds(c, latest && !version_is_marker(latest) ? latest : NULL);
    r->conflicts += latest && version_id_compare(state.id, version_state_of(latest).id) < 0;
    rc = add(r->draft, c, e, latest, state, error);
    free(latest);
    return rc;
}

/* It must not hide the version that has won, so it may get an earlier stamp. */
static int rescue(struct draft *d, const struct change *c, const struct bucket_entry *e,
                  struct dsdn_error *error)
{
    struct bucket_entry *latest;
    int rc = versions_latest(d, e->key, &latest, error);
    if (rc) return rc;
    struct version_state state = {.id = state_of(d, c, e, latest).id};
    uint64_t stamp = latest ? version_stamp(version_state_of(latest).id) : UINT64_MAX;
    if (stamp && version_stamp(state.id) >= stamp) dsdn_store64_be(state.id.bytes, stamp - 1);
    if (stamp) {
        rc = add(d, c, e, latest, state, error);
    } else { /* nothing sorts before a version from before versioning, so that one gets a later ID */
        struct version_state winner = {.id = state.id, .is_null = true};
        struct version_copy copy;
        dsdn_store64_be(winner.id.bytes, version_stamp(state.id) + 1);
        version_with_state(latest, &winner, latest, &copy);
        rc = draft_put(d, e->key, &copy.entry, error);
        if (!rc) rc = add(d, c, e, &copy.entry, state, error);
    }
    free(latest);
    return rc;
}

/* ---- existing versions ---- */

/* `wanted` is NULL for a removal.  Another writer may have locked the version meanwhile. */
static bool is_allowed(const struct bucket *b, const struct change *c, const struct bucket_entry *version,
                       const struct bucket_entry *wanted)
{
    const struct version_lock old = lock_of(version), next = wanted ? lock_of(wanted) : old;
    if (old.hold && !next.hold && c->role != ROLE_RELEASES) return false;
    return !(wanted ? lock_check_change(&old, &next, lock_now(b), c->privileged, NULL)
                    : lock_check_remove(&old, lock_now(b), c->privileged, NULL));
}

static int replay_edit(struct replay *r, const struct change *c, struct dsdn_view key, struct version_id id,
                       const struct bucket_entry *wanted, struct dsdn_error *error)
{
    struct bucket_entry *version;
    int rc = versions_find(r->draft, key, id, &version, error);
    if (rc) return rc;
    r->loses |= !holds(c, version);
    if (version && is_allowed(r->draft->bucket, c, version, wanted))
        rc = wanted ? versions_change(r->draft, version, wanted, error)
                    : versions_remove(r->draft, version, error);
    else
        r->conflicts += version || wanted;
    free(version);
    return rc;
}

/* Upkeep has moved the bytes of the entry under this key of the index. */
static int replay_move(struct replay *r, const struct change *c, const struct bucket_entry *e,
                       struct dsdn_error *error)
{
    struct bucket_entry *found;
    int rc = draft_get(r->draft, c->key, e->key, &found, error);
    if (rc) return rc;
    r->loses |=
        !found || !holds(c, found) || version_id_compare(version_state_of(found).id, version_state_of(e).id);
    /* A rollback may have given it another generation, by which seals find it. */
    if (found) dsdn_store64((uint8_t *)c->value.bytes + BUCKET_VALUE_GENERATION_AT, found->version.generation);
    free(found);
    return draft_borrow(r->draft, c->key, c->value, error);
}

/* ---- transactions ---- */

static int replay_change(struct replay *r, const struct change *c, struct dsdn_error *error)
{
    struct version_id id = {{0}};
    struct bucket_entry *e;
    if (c->role == ROLE_REMOVES) {
        struct dsdn_view key = version_key_parse(BUCKET_REQUESTS, c->key, &id);
        return replay_edit(r, c, key, id, NULL, error);
    }
    int rc = bucket_entry_decode(version_user_key(c->key), c->value, &e, error);
    if (rc) return rc;
    r->draft->likely = c;
    if (c->transaction->header.flags & BUCKET_KEEP_VERSION)
        rc = replay_move(r, c, e, error);
    else if (c->role == ROLE_CHANGES || c->role == ROLE_RELEASES)
        rc = replay_edit(r, c, e->key, version_state_of(e).id, e, error);
    else
        rc = replay_addition(r, c, e, error);
    free(e);
    return rc;
}

static int rescue_change(struct replay *r, const struct change *c, struct dsdn_error *error)
{
    struct bucket_entry *e;
    bool adds = c->role == ROLE_ADDS || c->role == ROLE_PLAIN;
    r->conflicts++;
    if (!adds || c->outcome == OUTCOME_DROPPED || c->key.bytes[0] == BUCKET_INTERNAL ||
        !index_is_object(c->value))
        return DSDN_OK;
    int rc = bucket_entry_decode(c->key, c->value, &e, error);
    if (!rc) rc = rescue(r->draft, c, e, error);
    free(e);
    return rc;
}

static bool is_request(const struct change *c)
{
    return c->role != ROLE_SHOWS && versions_replays(c);
}

int versions_replay(struct draft *d, struct transaction *t, bool rescues, uint64_t *conflicts,
                    struct dsdn_error *error)
{
    const struct draft_change *before = d->last;
    struct replay r = {.draft = d, .loses = t->loses};
    int rc = DSDN_OK;
    d->version = (struct bucket_version){t->header.origin, t->header.serial, 0};
    d->time_ms = t->header.time_ms;
    for (uint32_t i = 0; !rc && !r.loses && i < t->cnt; i++)
        if (is_request(&t->changes[i])) rc = replay_change(&r, &t->changes[i], error);
    if (r.loses) {
        draft_undo(d, before);
        r.conflicts = 0;
    }
    for (uint32_t i = 0; !rc && r.loses && rescues && i < t->cnt; i++)
        if (is_request(&t->changes[i])) rc = rescue_change(&r, &t->changes[i], error);
    if (rc) {
        draft_undo(d, before);
        return rc;
    }
    t->loses = r.loses;
    *conflicts += r.conflicts;
    return DSDN_OK;
}
