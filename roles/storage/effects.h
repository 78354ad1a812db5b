/* effects.h: how replicas end, for who takes a node away (replica.c). */
#ifndef DSDN_ROLES_STORAGE_EFFECTS_H
#define DSDN_ROLES_STORAGE_EFFECTS_H

#include "roles/reducers.h"

/* Row numbers of a replica and of its chunk and node, all three there. */
struct dsdn_replica_rows {
    uint32_t chunk, node, replica;
};

/* dsdn_replica_close erases a replica in any state and every trace of it in its chunk and node: *close* in
 * docs/formats/reducers.md.  From version 2 on the chunk's row may go with it. */
void dsdn_replica_close(struct dsdn_context *c, const struct dsdn_replica_rows *rows);

/* dsdn_replica_lose makes a live replica suspect, or closes it when its chunk has DSDN_SUSPECT_MAX suspects. */
void dsdn_replica_lose(struct dsdn_context *c, const struct dsdn_replica_rows *rows);

/* Challenges a live replica free of charge to prove the block that `seed` selects.  Replaces an open challenge.  Needs room for
 * 1 deadline. */
void dsdn_replica_draw(struct dsdn_context *c, const struct dsdn_replica_rows *rows, const uint8_t seed[32]);

#endif
