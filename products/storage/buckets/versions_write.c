/* versions_write.c: checks edits of versions, and makes a transaction of them. */
#include "products/storage/buckets/versions_private.h"

#include <stdlib.h>

/* For lock_accept. */
struct lock_change {
    struct version_lock old, wanted;
    uint64_t size;
};

struct editing {
    struct draft draft;
    enum bucket_versioning versioning;
    struct dsdn_error refusal;
};

static int fail_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a write to a bucket");
}

static bool is_internal(struct dsdn_view key)
{
    return key.len && key.bytes[0] == BUCKET_INTERNAL;
}

/* Makes the draft's last change stand for the edit. */
static void set_role(struct editing *x, enum change_role role, const struct version_edit *edit)
{
    struct change *c = &x->draft.last->change;
    c->role = (uint8_t)role;
    c->privileged = role != ROLE_PLAIN && edit->privileged;
    c->conditional = edit->change.conditional;
    c->expected_origin = edit->change.expected.origin;
    c->expected_serial = edit->change.expected.serial;
}

static int put_plain(struct editing *x, const struct bucket_entry *e, const struct version_edit *edit,
                     struct dsdn_error *error)
{
    int rc = draft_put(&x->draft, e->key, e, error);
    if (!rc) set_role(x, ROLE_PLAIN, edit);
    return rc;
}

/* ---- new versions ---- */

static int write_version(struct editing *x, struct version_edit *edit, struct lock_change *lock,
                         struct dsdn_error *error)
{
    struct draft *d = &x->draft;
    const struct bucket_entry *e = edit->change.entry;
    struct version_copy copy;
    struct bucket_entry *latest;
    int rc;
    edit->id = (struct version_id){{0}};
    if (is_internal(e->key)) return put_plain(x, e, edit, error);
    if ((rc = bucket_key_check(e->key, error))) return rc;
    if (e->kind == BUCKET_OBJECT) {
        if (!version_has_id(e)) lock->wanted = lock_of(e);
        lock->size = e->size;
        (void)lock_apply_default(d->bucket, &lock->wanted);
        if ((rc = lock_check_new(d->bucket, NULL, &lock->wanted, e->size, error))) return rc;
    }
    if (!x->versioning) {
        version_as_new(e, &lock->wanted, &copy);
        return put_plain(x, &copy.entry, edit, error);
    }
    if ((rc = versions_latest(d, e->key, &latest, error))) return rc;
    const struct version_state state = {.id = versions_next_id(d, e->key, latest),
                                        .is_null = x->versioning == BUCKET_VERSIONING_SUSPENDED};
    rc = versions_add_new(d, latest, e, state, &lock->wanted, error);
    free(latest);
    if (rc) return rc;
    set_role(x, ROLE_ADDS, edit);
    if (!state.is_null) edit->id = state.id;
    edit->marker = e->kind == BUCKET_DELETED;
    return DSDN_OK;
}

/* ---- existing versions ---- */

static int check_edit(struct bucket *b, const struct version_edit *edit, const struct bucket_entry *version,
                      struct lock_change *lock, struct dsdn_error *why)
{
    const struct bucket_change *c = &edit->change;
    const struct version_lock old = lock_of(version), wanted = lock_of(c->entry);
    if (c->conditional &&
        (c->expected.origin != version->version.origin || c->expected.serial != version->version.serial))
        return dsdn_fail(why, DSDN_E_EXISTS, "the version has been changed meanwhile");
    if (edit->action == VERSION_REMOVE) return lock_check_remove(&old, lock_now(b), edit->privileged, why);
    if (version_is_marker(version)) return dsdn_fail(why, DSDN_E_USAGE, "a delete marker cannot be changed");
    int rc = lock_check_change(&old, &wanted, lock_now(b), edit->privileged, why);
    if (!rc) rc = lock_check_new(b, &old, &wanted, version->size, why);
    if (!rc) *lock = (struct lock_change){old, wanted, version->size};
    return rc;
}

static int remove_version(struct editing *x, struct version_edit *edit, const struct bucket_entry *version,
                          struct dsdn_error *error)
{
    uint8_t key[BUCKET_RAW_KEY_MAX];
    const struct version_id id = version_state_of(version).id;
    if (!x->versioning) return put_plain(x, &(struct bucket_entry){.key = version->key}, edit, error);
    int rc = versions_remove(&x->draft, version, error);
    if (!rc) rc = draft_delete(&x->draft, version_key(BUCKET_REQUESTS, version->key, &id, key), error);
    if (!rc) set_role(x, ROLE_REMOVES, edit);
    edit->marker = version_is_marker(version);
    return rc;
}

static int change_version(struct editing *x, const struct version_edit *edit,
                          const struct bucket_entry *version, struct dsdn_error *error)
{
    const struct bucket_entry *wanted = edit->change.entry;
    if (!x->versioning) {
        struct bucket_entry e = *version;
        e.attributes = wanted->attributes;
        e.attribute_cnt = wanted->attribute_cnt;
        return put_plain(x, &e, edit, error);
    }
    int rc = versions_change(&x->draft, version, wanted, error);
    if (!rc) set_role(x, lock_of(version).hold && !lock_of(wanted).hold ? ROLE_RELEASES : ROLE_CHANGES, edit);
    return rc;
}

static int edit_version(struct editing *x, struct version_edit *edit, struct lock_change *lock,
                        struct dsdn_error *error)
{
    struct dsdn_view key = edit->change.entry->key;
    struct bucket_entry *version = NULL;
    int rc = bucket_key_check(key, NULL)    ? DSDN_OK
             : version_id_is_null(edit->id) ? versions_find_null(&x->draft, key, &version, error)
                                            : versions_find(&x->draft, key, edit->id, &version, error);
    if (rc) return rc;
    if (!version)
        edit->refused = dsdn_fail(&x->refusal, DSDN_E_NOT_FOUND, "the key has no such version");
    else if (!(edit->refused = check_edit(x->draft.bucket, edit, version, lock, &x->refusal)))
        rc = edit->action == VERSION_REMOVE ? remove_version(x, edit, version, error)
                                            : change_version(x, edit, version, error);
    free(version);
    return edit->refused == DSDN_E_AGAIN ? dsdn_fail(error, DSDN_E_AGAIN, "%s", x->refusal.message) : rc;
}

/* ---- the transaction ---- */

static int write_draft(const struct draft *d, unsigned flags, uint64_t *serial, struct dsdn_error *error)
{
    struct bucket_change *changes = calloc(d->cnt, sizeof *changes + 1);
    if (!changes) return fail_memory(error);
    uint8_t *roles = (uint8_t *)(changes + d->cnt);
    uint32_t at = d->cnt;
    int rc = DSDN_OK;
    for (const struct draft_change *next = d->last; next && !rc; next = next->before) {
        const struct change *c = &next->change;
        struct bucket_entry *e;
        rc = bucket_entry_decode(c->key, c->value, &e, error);
        changes[--at] = (struct bucket_change){.entry = e,
                                               .conditional = c->conditional,
                                               .expected = {c->expected_origin, c->expected_serial, 0}};
        roles[at] = (uint8_t)(c->role | (c->privileged ? ROLE_PRIVILEGED : 0));
    }
    if (!rc) rc = write_changes(d->bucket, changes, roles, d->cnt, flags, serial, error);
    while (at < d->cnt) free((void *)changes[at++].entry);
    free(changes);
    return rc;
}

static int begin_edits(struct bucket *b, const struct version_edit *edits, uint32_t cnt, unsigned flags,
                       struct dsdn_error *error)
{
    bool adds = false;
    for (uint32_t i = 0; i < cnt; i++)
        adds |= edits[i].action == VERSION_CHANGE ||
                (edits[i].action == VERSION_WRITE && edits[i].change.entry->kind != BUCKET_DELETED);
    return write_begin(b, adds, flags, error);
}

int versions_edit(struct bucket *b, struct version_edit *edits, uint32_t cnt, unsigned flags,
                  uint64_t *serial, struct dsdn_error *error)
{
    struct space *s = b->space;
    int rc = begin_edits(b, edits, cnt, flags, error);
    if (rc) return rc;
    struct editing x = {
        .draft = {.bucket = b, .version = {s->origins[0], s->serial + 1, 0}, .time_ms = write_time(b)},
        .versioning = b->settings.features.versioning};
    struct lock_change *locks = calloc((size_t)cnt + 1, sizeof *locks);
    if (!locks) return fail_memory(error);
    for (uint32_t i = 0; !rc && i < cnt; i++) {
        edits[i].marker = false;
        edits[i].refused = DSDN_OK;
        rc = (edits[i].action == VERSION_WRITE ? write_version : edit_version)(&x, &edits[i], &locks[i],
                                                                               error);
        if (!rc && x.draft.bytes > TRANSACTION_MAX)
            rc = dsdn_fail(error, DSDN_E_TOO_LARGE, "the versions that one transaction moves exceed %d MiB",
                           TRANSACTION_MAX >> 20);
    }
    if (!rc && serial) *serial = s->serial; /* a refusal may rest on what the spool has */
    if (!rc && x.draft.cnt)
        rc = write_draft(&x.draft, flags | (x.versioning ? TRANSACTION_VERSIONED : 0), serial, error);
    for (uint32_t i = 0; !rc && i < cnt; i++) lock_accept(b, &locks[i].old, &locks[i].wanted, locks[i].size);
    if (!rc && x.refusal.code && error) *error = x.refusal;
    draft_undo(&x.draft, NULL);
    free(locks);
    return rc;
}

bool versions_concern(const struct bucket *b, const struct bucket_change *changes, uint32_t cnt,
                      unsigned flags)
{
    for (uint32_t i = 0; i < cnt && !(flags & BUCKET_KEEP_VERSION); i++) {
        const struct bucket_entry *e = changes[i].entry;
        if (is_internal(e->key)) continue;
        if (b->settings.features.versioning) return true;
        for (uint32_t j = 0; j < e->attribute_cnt; j++)
            if (version_owns_attribute(e->attributes[j].name)) return true;
    }
    return false;
}

int versions_write(struct bucket *b, const struct bucket_change *changes, uint32_t cnt, unsigned flags,
                   uint64_t *serial, struct dsdn_error *error)
{
    struct version_edit *edits = calloc(cnt, sizeof *edits);
    if (!edits) return fail_memory(error);
    for (uint32_t i = 0; i < cnt; i++) edits[i].change = changes[i];
    int rc = versions_edit(b, edits, cnt, flags, serial, error);
    free(edits);
    return rc;
}
