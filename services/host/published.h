/* published.h: from a checkpoint's file to its place in a folder of days, for coordinators and auditors. */
#ifndef DSDN_SERVICES_HOST_PUBLISHED_H
#define DSDN_SERVICES_HOST_PUBLISHED_H

#include "adapters/days/checkpoints.h"
#include "statemachine/checkpoint.h"

/* Reads what the file's header claims. */
static inline int published_describe(const char *path, const uint8_t genesis[32], struct days_checkpoint *c,
                                     struct dsdn_error *error)
{
    struct dsdn_checkpoint_info info;
    *c = (struct days_checkpoint){0};
    int rc = dsdn_checkpoint_info(&dsdn_io_system, path, &info, error);
    if (rc) return rc;
    *c = (struct days_checkpoint){
        .next = info.sequence, .height = info.origin_height, .events = info.event_count, .bytes = info.bytes};
    memcpy(c->root, info.roots.state, 32);
    if (dsdn_equal32(info.genesis, genesis)) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, path, DSDN_NO_OFFSET,
                        "the checkpoint belongs to another network");
}

/* AGAIN: none is due. */
static inline int published_offer(const struct days_folder *folder, const char *path,
                                  struct dsdn_error *error)
{
    struct days_checkpoint c;
    int rc = published_describe(path, folder->genesis, &c, error);
    return rc ? rc : days_checkpoint_publish(folder, &c, path, error);
}

#endif
