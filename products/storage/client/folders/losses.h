/* losses.h: finds the files of a bucket whose content the nodes have lost, so that an upload stores them
 * again.
 *
 * Only the log's word counts: a failure to ask is not a loss. */
#ifndef DSDN_STORAGE_CLIENT_FOLDERS_LOSSES_H
#define DSDN_STORAGE_CLIENT_FOLDERS_LOSSES_H

#include "products/storage/client/folders/plan.h"

/* For one walk through a bucket. */
struct folder_losses {
    struct folders *f;
    struct bucket *bucket;
    uint64_t last_found; /* neighbours often share a pack */
};

int folder_pack_is_lost(struct folder_losses *l, uint64_t pack, bool *lost, struct dsdn_error *error);
/* folder_mark_loss sets `is_lost` in the item of an entry, during an upload.  A backup has removed such
 * entries by then.  A pack in this machine's spool is not lost, because the space sends it by itself. */
int folder_mark_loss(struct folder_losses *l, const struct bucket_entry *entry, struct folder_item *item,
                     struct dsdn_error *error);

/* folder_plan_losses adds to the finished plan of an upload each lost file that the folder still has, and
 * warns of the others. */
int folder_plan_losses(struct folder_plan *plan, struct dsdn_error *error);

#endif
