/* build_judge.c: judges each transaction of a commit against what other writers have done meanwhile. */
#include "products/storage/buckets/build_private.h"

#include "products/storage/buckets/takeover.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { STALE_MS = 86400000 }; /* a transaction of this age may have outlived a lease */

/* The last generation of this bucket that the writer saw.  Generations restart after the rent has run out, so
 * `base` may be that of an earlier bucket.  If the record does not say of which one, the times decide. */
static uint64_t seen_generation(const struct attempt *a, const struct transaction *t)
{
    uint64_t created_ms = a->commit.settings.created_ms;
    bool replaced = t->bucket_created_ms ? t->bucket_created_ms != created_ms
                                         : t->header.time_ms < created_ms && created_ms <= a->commit.time_ms;
    return replaced ? 0 : t->header.base;
}

/* Whether the transaction may bring back a bucket that the log has deleted.  That includes the one that first
 * created it, which stays in the spool of a command that exits before settlement. */
static bool may_revive(const struct bucket *b, const struct transaction *t)
{
    const struct bucket_commit *next = &b->attempt->commit;
    return !b->commit.generation && next->settings.deleted &&
           (t->header.base || t->header.time_ms + STALE_MS <= next->time_ms);
}

bool attempt_is_contested(const struct bucket *b, const struct transaction *t)
{
    return bucket_has_foreign_commit(b, seen_generation(b->attempt, t));
}

static bool is_expected(const struct change *c, struct dsdn_view current)
{
    struct bucket_version v = {0};
    if (current.len && current.bytes[0] != BUCKET_DELETED) v = bucket_value_version(current.bytes);
    return v.origin == c->expected_origin && v.serial == c->expected_serial;
}

/* Whether the key is as the writer saw it, apart from what we have written ourselves. */
static int judge_key(struct bucket *b, const struct change *c, bool contested, bool *holds,
                     struct dsdn_error *error)
{
    const struct attempt *a = b->attempt;
    uint64_t from = b->published > a->builder->cleared ? b->published : a->builder->cleared;
    struct dsdn_view current = {NULL, 0};
    const struct change *before = c->older;
    while (before && before->transaction->header.serial > from && before->outcome != OUTCOME_APPLIED)
        before = before->older;
    if (before && before->transaction->header.serial > from) {
        *holds = !c->conditional || is_expected(c, before->value);
        return DSDN_OK;
    }
    if (c->conditional || contested) {
        const struct run_source source = bucket_source(b);
        int rc = run_find(&source, a->commit.runs, a->commit.run_cnt, c->key, &current, error);
        if (rc && rc != DSDN_E_NOT_FOUND) return rc;
        if (rc) current.len = 0;
    }
    *holds = true;
    if (c->conditional) {
        *holds = is_expected(c, current);
    } else if (current.len) {
        struct bucket_version v = bucket_value_version(current.bytes);
        *holds = v.generation <= seen_generation(a, c->transaction) || space_has_origin(b->space, v.origin);
    }
    return DSDN_OK;
}

/* Compaction by another writer may have deleted a pack that a copied entry names. */
int build_judge_packs(struct bucket *b, const struct change *c, bool *there, struct dsdn_error *error)
{
    struct attempt *a = b->attempt;
    struct pack_set *packs = &a->builder->packs;
    packs->cnt = 0;
    int rc = pack_set_add_value(packs, c->key, c->value, error);
    for (size_t i = 0; !rc && i < packs->cnt; i++) rc = map_build_need(b, packs->ids[i], error);
    *there = rc != DSDN_E_INCOMPLETE;
    return *there ? rc : DSDN_OK;
}

static int rescue(struct builder *u, const struct change *c, uint32_t index, struct dsdn_error *error)
{
    const struct transaction_header *h = &c->transaction->header;
    char *key = malloc(BUCKET_KEY_MAX);
    if (!key) return build_no_memory(error);
    size_t at = (size_t)snprintf(key, BUCKET_KEY_MAX, BUCKET_CONFLICTS "%016" PRIx64 "-%" PRIu64, h->origin,
                                 h->serial),
           len = c->key.len;
    if (at + 1 + len > BUCKET_KEY_MAX) { /* it is cut between two characters, and stays unique */
        at += (size_t)snprintf(key + at, BUCKET_KEY_MAX - at, "-%" PRIu32, index);
        for (len = BUCKET_KEY_MAX - at - 1; (c->key.bytes[len] & 0xc0) == 0x80 && len;) len--;
    }
    key[at++] = '/';
    memcpy(key + at, c->key.bytes, len);
    return build_add_item(u, (struct dsdn_view){(uint8_t *)key, at + len}, c->value, key, error);
}

void attempt_note_progress(struct bucket_commit *c, const struct transaction_header *h)
{
    uint32_t i = 0;
    while (i < c->progress_cnt && i < BUCKET_PROGRESS_MAX - 1 && c->progress[i].origin != h->origin) i++;
    if (i == c->progress_cnt) c->progress_cnt++;
    memmove(c->progress + 1, c->progress, i * sizeof *c->progress);
    c->progress[0] = (struct bucket_progress){h->origin, h->serial, c->generation};
}

/* The entry about the head, which is the first item, stays. */
static void clear(struct attempt *a, const struct transaction *t)
{
    struct builder *u = a->builder;
    draft_undo(&u->versions, NULL);
    u->versions.bucket = NULL;
    while (u->cnt && !history_is_key(u->items[u->cnt - 1].key)) free(u->items[--u->cnt].memory);
    u->only_history = true;
    u->bytes = 0;
    u->cleared = t->header.serial;
    a->commit.run_cnt = 0;
    a->needs.cnt = a->volumes.cnt = 0;
}

static int add_change(struct bucket *b, const struct change *c, struct dsdn_error *error)
{
    const struct transaction_header *h = &c->transaction->header;
    if (!(h->flags & BUCKET_SNAPSHOT))
        return build_add_item(b->attempt->builder, c->key, c->value, NULL, error);
    struct bucket_entry *snapshot;
    int rc = bucket_entry_decode(c->key, c->value, &snapshot, error);
    if (rc) return rc;
    rc = build_add_head_entry(b, *snapshot, error);
    free(snapshot);
    return rc;
}

/* As transaction_apply.  A plain write that creates the bucket has no retention of its own. */
static bool apply_settings(struct bucket *b, const struct transaction *t)
{
    struct bucket_settings *s = &b->attempt->commit.settings;
    bool was_deleted = s->deleted;
    uint64_t keep_ms = s->keep_ms;
    if (!transaction_apply(t, s)) return false;
    if (was_deleted)
        s->keep_ms = history_initial_keep(b, t->header.which ? s->keep_ms : BUCKET_KEEP_DEFAULT, keep_ms);
    return true;
}

static int begin_versions(struct bucket *b, const struct transaction *t, struct dsdn_error *error)
{
    struct builder *u = b->attempt->builder;
    const struct bucket_settings *s = &b->attempt->commit.settings;
    int rc = DSDN_OK;
    if (u->versions.bucket ||
        (!(t->header.flags & TRANSACTION_VERSIONED) && (s->deleted || !s->features.versioning)))
        return DSDN_OK;
    u->versions = (struct draft){.bucket = b, .commit = &b->attempt->commit};
    for (size_t i = 0; !rc && i < u->cnt; i++)
        if (u->items[i].key.bytes[0] != BUCKET_INTERNAL)
            rc = draft_borrow(&u->versions, u->items[i].key, u->items[i].value, error);
    return rc;
}

/* Another writer may have created the bucket again without versioning. */
static int end_versions(struct attempt *a, struct dsdn_error *error)
{
    struct builder *u = a->builder;
    int rc = DSDN_OK;
    if (u->versions.cnt && !a->commit.settings.features.versioning)
        a->commit.settings.features.versioning = BUCKET_VERSIONING_SUSPENDED;
    for (const struct pending_key *node = u->versions.keys.first[0]; node && !rc; node = node->next[0])
        rc = build_add_item(u, node->latest->key, node->latest->value, NULL, error);
    return rc;
}

static bool is_replayed(const struct builder *u, const struct change *c)
{
    return u->versions.bucket && versions_replays(c);
}

static int judge_restore(struct bucket *b, struct transaction *t, struct dsdn_error *error)
{
    for (uint32_t i = 0; i < t->cnt; i++) t->changes[i].outcome = OUTCOME_DROPPED;
    t->loses = t->abandoned || b->commit.settings.deleted;
    return t->loses ? DSDN_OK : restoring_new(b, t, &b->attempt->builder->restoring, error);
}

static int judge_changes(struct bucket *b, struct transaction *t, bool contested, bool rescues,
                         struct dsdn_error *error)
{
    struct builder *u = b->attempt->builder;
    if (t->header.flags & TRANSACTION_RESTORES) return judge_restore(b, t, error);
    int rc = begin_versions(b, t, error);
    for (uint32_t i = 0; !rc && i < t->cnt; i++) {
        struct change *c = &t->changes[i];
        bool holds = true, there = true;
        if (!is_replayed(u, c)) rc = judge_key(b, c, contested, &holds, error);
        if (!rc && (c->role == ROLE_PLAIN || c->role == ROLE_ADDS))
            rc = build_judge_packs(b, c, &there, error);
        c->outcome = !there ? OUTCOME_DROPPED : holds ? OUTCOME_APPLIED : OUTCOME_RESCUED;
        t->loses |= !there || (!holds && c->conditional);
    }
    return rc || !u->versions.bucket
               ? rc
               : versions_replay(&u->versions, t, rescues, &b->attempt->conflicts, error);
}

/* ---- tails ---- */

/* A commit has a tail's transaction already, from its writer or from somebody who has read the tail. */
static bool is_repeated(const struct bucket_tail *tail, const struct transaction *t)
{
    if (t->moves.len) return false;
    if (t->source_origin != tail->origin) return t->header.flags & TRANSACTION_ADOPTED;
    return t->source_serial <= tail->through;
}

/* Its writer must not confirm it, because the tail may have left it out. */
static void pass_over(struct attempt *a, struct transaction *t)
{
    for (uint32_t i = 0; i < t->cnt; i++) t->changes[i].outcome = OUTCOME_DROPPED;
    t->loses = !(t->header.flags & TRANSACTION_ADOPTED);
    if (!a->commit.settings.copies) { /* there is no head, and a commit needs settings */
        (void)transaction_apply(t, &a->commit.settings);
        a->commit.settings.deleted = true;
    }
    attempt_note_progress(&a->commit, &t->header);
}

static bool is_displaced(const struct bucket *b, const struct transaction *t)
{
    const struct bucket_settings *s = &b->attempt->commit.settings;
    if (t->header.flags & TRANSACTION_EXCLUSIVE && space_names_other_writer(b->space, s)) return true;
    return !transaction_knows_tail(t, s);
}

/* A write that nodes may have confirmed cannot lose its key afterwards. */
static bool may_be_confirmed(const struct bucket *b, const struct transaction *t)
{
    if (t->header.flags & TRANSACTION_UPKEEP) return false;
    return t->header.flags & TRANSACTION_ADOPTED ||
           (t->header.origin == b->space->origins[0] && t->header.origin == b->attempt->commit.settings.tail.origin);
}

/* The commit that ends a tail tells its writer which transactions it must not publish again. */
static void note_tail(struct bucket_commit *c, const struct bucket_tail *before, const struct transaction *t)
{
    struct bucket_tail *now = &c->settings.tail;
    if (now->origin == t->source_origin && now->through < t->source_serial) now->through = t->source_serial;
    if (!before->origin || before->origin == now->origin) return;
    for (uint32_t i = 0; i < c->progress_cnt; i++)
        if (c->progress[i].origin == before->origin && c->progress[i].serial >= before->through) return;
    attempt_note_progress(c, &(struct transaction_header){.origin = before->origin, .serial = before->through});
}

/* ---- transactions ---- */

/* After AGAIN it is called again for the same transaction. */
static int judge(struct bucket *b, struct transaction *t, struct dsdn_error *error)
{
    struct attempt *a = b->attempt;
    bool contested = attempt_is_contested(b, t), deletes = t->header.which & BUCKET_SET_DELETED;
    const struct bucket_tail tail = a->commit.settings.tail;
    if (is_repeated(&tail, t)) {
        pass_over(a, t);
        return DSDN_OK;
    }
    const bool displaced = is_displaced(b, t);
    t->loses = displaced || (deletes && contested && !a->commit.settings.deleted);
    bool rescues = !(t->header.flags & BUCKET_KEEP_VERSION) &&
                   (t->was_published || !(t->header.flags & BUCKET_NO_RESCUE));
    int rc = judge_changes(b, t, contested && !may_be_confirmed(b, t), rescues, error);
    if (rc) return rc;
    bool upkeep = t->header.flags & (TRANSACTION_UPKEEP | TRANSACTION_MOVES);
    bool revives = may_revive(b, t);
    if (upkeep && !t->moves.len && a->commit.settings.deleted) t->loses = true;
    if (!upkeep && !displaced && (!t->loses || (rescues && !deletes)) && !apply_settings(b, t))
        return dsdn_fail(
            error, DSDN_E_EXISTS,
            "another writer has made bucket %s %s; the writes in the spool wait until that writer deletes it",
            a->commit.settings.name, a->commit.settings.enc ? "private" : "public");
    if (!a->commit.settings.copies) { /* it has lost, and there is no head, as after the rent ran out.  A
                                         commit needs settings */
        (void)transaction_apply(t, &a->commit.settings);
        a->commit.settings.deleted = true;
    }
    if (revives)
        a->commit.settings.created_ms = a->commit.time_ms; /* later than the old writes of other spools */
    if (deletes && !t->loses) clear(a, t);
    /* Older runs have the keys of deleted and replaced objects, which a new reader must not get. */
    a->builder->merge_all |= t->header.flags & BUCKET_MERGE_ALL || t->header.which & BUCKET_ADD_READERS;
    a->builder->forgets |= t->header.flags & BUCKET_FORGET && !t->loses;
    note_tail(&a->commit, &tail, t);
    attempt_note_progress(&a->commit, &t->header);
    for (uint32_t i = 0; i < t->cnt; i++) {
        struct change *c = &t->changes[i];
        bool by_user = c->key.bytes[0] != BUCKET_INTERNAL;
        a->dropped += c->outcome == OUTCOME_DROPPED && rescues && by_user;
        if (is_replayed(a->builder, c)) continue;
        if (c->outcome == OUTCOME_APPLIED && t->loses) c->outcome = OUTCOME_RESCUED;
        if (c->outcome == OUTCOME_RESCUED && !(rescues && by_user && c->value.bytes[0] != BUCKET_DELETED))
            c->outcome = OUTCOME_DROPPED;
        a->conflicts += c->outcome != OUTCOME_APPLIED && rescues && by_user;
        if (c->outcome == OUTCOME_APPLIED) rc = add_change(b, c, error);
        if (c->outcome == OUTCOME_RESCUED) rc = rescue(a->builder, c, i, error);
        if (rc) return rc;
    }
    return DSDN_OK;
}

int build_judge(struct bucket *b, bool *done, struct dsdn_error *error)
{
    struct attempt *a = b->attempt;
    struct builder *u = a->builder;
    size_t entries = 0;
    for (struct transaction *t; (t = u->next) && entries < BUILD_STEP_ENTRIES; entries += 1 + t->cnt) {
        int rc = judge(b, t, error);
        if (rc) return rc;
        u->next = t->header.serial == a->serial ? NULL : t->next;
        if (!u->next && (rc = end_versions(a, error))) return rc;
    }
    *done = !u->next;
    return DSDN_OK;
}
