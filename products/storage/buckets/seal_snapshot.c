/* seal_snapshot.c: decides which volumes the lock of a snapshot covers, and what that costs. */
#include "products/storage/buckets/seal_private.h"

#include "roles/amount.h"
#include "products/storage/buckets/fill.h"
#include "products/storage/buckets/merge.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    EXTENSION_SHARE = 8, /* of the term: what an extension adds, so that the next snapshots need none */
    WASTE_MIN = 1 << 20, /* fewer unused bytes are not worth a new volume */
    CLASSES = 3,
    CLASS_CNT = 16,
    MAP_BYTES = 32, /* for a pack in the seal, at most */
};

struct snapshot_plan {
    struct seal_draft *draft;
    struct commit_walk *walk;
    bool walked;
    size_t located;
    /* `need` is in bytes, and until_ms is set if it is locked for versions.  Id 0 stands for the loose packs.
     */
    struct sealed_volumes volumes;
};

void snapshot_plan_free(struct snapshot_plan *p)
{
    if (!p) return;
    draft_free(p->draft);
    commit_walk_free(p->walk);
    free(p->volumes.items);
    free(p);
}

static int begin(struct bucket *b, const struct bucket_snapshot *snapshot, struct snapshot_plan **plan,
                 struct dsdn_error *error)
{
    struct bucket_commit commit;
    int rc = bucket_load_commit(b, snapshot->commit.root, &commit, error);
    if (rc) return rc;
    struct snapshot_plan *p = *plan = calloc(1, sizeof *p);
    if (!p || !(p->draft = draft_new(b, &commit, seal_new_id(snapshot)))) return seal_fail_memory(error);
    uint64_t term_ms = dsdn_capped_sub(snapshot->locked_ms, lock_now(b));
    memcpy(p->draft->record.snapshot, snapshot->name, sizeof snapshot->name);
    p->draft->record.until_ms = snapshot->locked_ms;
    p->draft->extension_ms =
        MIN(term_ms / EXTENSION_SHARE, dsdn_capped_sub(LOCK_MAX_LOG_MS - LOCK_DAY_MS, term_ms));
    return DSDN_OK;
}

static int locate_packs(struct snapshot_plan *p, struct dsdn_error *error)
{
    const struct seal_draft *d = p->draft;
    struct pack_place place;
    struct remote_volume row;
    for (size_t end = p->located + SEAL_STEP_ENTRIES; p->located < d->packs.cnt; p->located++) {
        if (p->located == end)
            return space_yield(d->bucket->space, "finding the volumes of the snapshot", error);
        int rc = seal_locate(d->bucket, d->packs.ids[p->located], &place, &row, error);
        if (rc) return rc == DSDN_E_INCOMPLETE ? DSDN_E_IO : rc;
        struct sealed_volume *volume = sealed_volumes_add(&p->volumes, place.volume);
        if (!volume) return seal_fail_memory(error);
        volume->need += place.len;
        if (place.group >= lock_now(d->bucket) / LOCK_DAY_MS) volume->until_ms = row.locked_ms;
    }
    return DSDN_OK;
}

/* 0, 1 or 2 for up to 1, 16 or 256 MiB, as upkeep merges them; CLASSES: it is large enough. */
static unsigned class_of(const struct remote_volume *row, const struct volume_policy *policy)
{
    unsigned rank = 0;
    for (uint64_t size = WASTE_MIN; rank < CLASSES && row->size > size; size *= CLASS_CNT) rank++;
    return row->size > policy->full / CLASS_CNT ? CLASSES : rank;
}

static void count_classes(const struct snapshot_plan *p, const struct volume_policy *policy,
                          unsigned counts[CLASSES + 1])
{
    struct remote_volume row;
    for (size_t i = 0; i < p->volumes.cnt; i++)
        if (p->volumes.items[i].id && !p->volumes.items[i].until_ms &&
            seal_volume_row(p->draft->bucket, p->volumes.items[i].id, &row))
            counts[class_of(&row, policy)]++;
    counts[CLASSES] = 0;
}

static bool has_old_code(const struct bucket *b, const struct remote_volume *row,
                         const struct volume_policy *policy)
{
    const struct volume_code code = row->size < policy->min ? policy->small : policy->large;
    const struct bucket_erasure wanted = b->settings.features.erasure;
    bool is_wanted = row->code.k && row->code.k == wanted.data && row->code.m == wanted.parity;
    return !is_wanted && memcmp(&code, &row->code, sizeof code) != 0;
}

/* Upkeep cannot rewrite a locked volume, and nightly snapshots would extend it for ever.  So they leave one
 * that is mostly unused, has an old code, or is one of many small ones. */
static bool is_worth_locking(const struct seal_draft *d, const struct remote_volume *row,
                             const struct sealed_volume *use, const struct volume_policy *policy,
                             const unsigned counts[CLASSES + 1])
{
    uint64_t need = (uint64_t)use->need;
    if (!use->until_ms && counts[class_of(row, policy)] >= CLASS_CNT) return false;
    return row->locked_ms >= d->record.until_ms ||
           (row->size <= need + MAX(need, WASTE_MIN) && !has_old_code(d->bucket, row, policy));
}

static int choose_volumes(struct snapshot_plan *p, struct seal_quote *quote, struct dsdn_error *error)
{
    struct seal_draft *d = p->draft;
    const struct bucket *b = d->bucket;
    uint64_t until_ms = d->record.until_ms;
    struct remote_volume row;
    const struct volume_policy policy = fill_policy(remote_of(b), &b->settings, b->space->options.spool_max);
    unsigned counts[CLASSES + 1] = {0};
    count_classes(p, &policy, counts);
    *quote = (struct seal_quote){.price = seal_overhead(b, until_ms)};
    for (size_t i = 0; i < p->volumes.cnt; i++) {
        uint64_t id = p->volumes.items[i].id, need = (uint64_t)p->volumes.items[i].need;
        if (!id || !seal_volume_row(b, id, &row) ||
            !is_worth_locking(d, &row, &p->volumes.items[i], &policy, counts)) {
            if (id && !pack_set_add(&d->leave, id)) return seal_fail_memory(error);
            quote->moved_bytes += need;
            continue;
        }
        quote->bytes += row.size;
        if (row.locked_ms < until_ms)
            quote->price = dsdn_capped_add(
                quote->price, seal_volume_price(b, &row, until_ms + (row.locked_ms ? d->extension_ms : 0)));
    }
    quote->bytes += quote->moved_bytes;
    quote->price = dsdn_capped_add(quote->price,
                                   seal_price(b, quote->moved_bytes + d->packs.cnt * MAP_BYTES, 0, until_ms));
    return DSDN_OK;
}

static int make_plan(struct bucket *b, const struct bucket_snapshot *snapshot, struct snapshot_plan **plan,
                     struct seal_quote *quote, struct dsdn_error *error)
{
    int rc = *plan ? DSDN_OK : begin(b, snapshot, plan, error);
    if (rc) return rc;
    struct snapshot_plan *p = *plan;
    if (!p->walked && (rc = commit_packs_step(b, &p->draft->commit, &p->walk, &p->draft->packs, error)))
        return rc;
    p->walked = true;
    rc = locate_packs(p, error);
    return rc ? rc : choose_volumes(p, quote, error);
}

int seal_quote_step(struct bucket *b, uint64_t until_ms, struct snapshot_plan **plan,
                    struct seal_quote *quote, struct dsdn_error *error)
{
    struct bucket_snapshot head = {.locked_ms = until_ms};
    int rc = bucket_follow(b, error);
    memcpy(head.commit.root, b->root, sizeof b->root);
    return rc ? rc : make_plan(b, &head, plan, quote, error);
}

int snapshot_draft(struct bucket *b, const struct bucket_snapshot *snapshot, struct snapshot_plan **plan,
                   struct seal_draft **draft, struct dsdn_error *error)
{
    struct seal_quote quote = {0};
    int rc = make_plan(b, snapshot, plan, &quote, error);
    if (rc) return rc;
    *draft = (*plan)->draft;
    (*draft)->price = quote.price;
    (*plan)->draft = NULL;
    return DSDN_OK;
}

int snapshot_next_locked(struct bucket *b, struct bucket_snapshot *snapshot, struct dsdn_error *error)
{
    const struct run_source source = bucket_source(b);
    uint8_t after[2 + sizeof snapshot->name] = {BUCKET_INTERNAL, BUCKET_SNAPSHOTS};
    struct dsdn_view key, value;
    struct run_cursor *cursor = run_cursor_new(&source, b->commit.runs, b->commit.run_cnt);
    int rc;
    if (!cursor) return seal_fail_memory(error);
    memcpy(after + 2, snapshot->name, sizeof snapshot->name);
    run_cursor_seek(cursor, (struct dsdn_view){after, 2 + strlen(snapshot->name) + 1});
    for (; !(rc = run_cursor_peek(cursor, &key, &value, error)); run_cursor_skip(cursor)) {
        if (key_is_internal(key, BUCKET_SNAPSHOTS) && value.bytes[0] == BUCKET_DELETED) continue;
        rc = key_is_internal(key, BUCKET_SNAPSHOTS) ? history_read_snapshot(key, value, snapshot, error)
                                                    : DSDN_E_NOT_FOUND;
        if (rc || snapshot->locked_ms > lock_now(b)) break;
    }
    run_cursor_free(cursor);
    if (rc == DSDN_E_NOT_FOUND) snapshot->name[0] = 0;
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}
