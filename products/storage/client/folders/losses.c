#include "products/storage/client/folders/losses.h"

#include "products/storage/buckets/map_private.h"

#include <assert.h>

int folder_pack_is_lost(struct folder_losses *l, uint64_t pack, bool *lost, struct dsdn_error *error)
{
    struct pack_place place;
    int rc;
    *lost = false;
    if (pack == l->last_found) return DSDN_OK;
    FOLDER_AWAIT(rc, l->f, error, bucket_locate(l->bucket, pack, &place, error));
    if (l->f->stopped || (rc && rc != DSDN_E_INCOMPLETE)) return rc;
    *lost = bucket_pack_is_lost(l->bucket, pack);
    if (!*lost) l->last_found = pack;
    return *lost ? folder_turn(l->f, error) : DSDN_OK; /* it fails if a row could not be fetched */
}

int folder_mark_loss(struct folder_losses *l, const struct bucket_entry *entry, struct folder_item *item,
                     struct dsdn_error *error)
{
    int rc = DSDN_OK;
    bool lost = false;
    if (!l->f->sending || l->f->options.backup) return DSDN_OK;
    for (const struct bucket_extent *x = entry->extents; x < entry->extents + entry->extent_cnt; x++)
        for (uint32_t i = 0; i < x->span_cnt && !rc && !lost; i++)
            if (!bucket_pack_is_spooled(l->bucket, x->spans[i].pack))
                rc = folder_pack_is_lost(l, x->spans[i].pack, &lost, error);
    item->is_lost = lost;
    return rc;
}

/* Other content than the lost one is left to the rules for conflicts. */
int folder_plan_losses(struct folder_plan *plan, struct dsdn_error *error)
{
    struct folders *f = plan->f;
    assert(plan->uploads);
    for (size_t i = 0; i < plan->to->cnt; i++) {
        const struct folder_item *stored = &plan->to->items[i];
        struct folder_item *local = stored->twin;
        bool same = false;
        if (!stored->is_lost || stored->todo || (local && local->todo == FOLDER_TODO_COPY)) continue;
        int rc = local && !local->failed ? folder_same_content(plan, local, &same, error) : DSDN_OK;
        if (rc) return rc;
        folder_warn(f, stored->file.name, "the nodes have lost it%s",
                    same ? ", so it is stored again" : ", and this folder has no copy of it");
        if (!same) continue;
        f->totals.unchanged -= local->todo == FOLDER_TODO_NOTHING && f->totals.unchanged;
        local->todo = FOLDER_TODO_COPY;
    }
    return DSDN_OK;
}
