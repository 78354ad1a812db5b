/* effects.h: how replicas end, for who takes a node away (replica.c). */
#ifndef DSDN_ROLES_STORAGE_EFFECTS_H
#define DSDN_ROLES_STORAGE_EFFECTS_H

#include "roles/reducers.h"

/* Row numbers of a replica and of its chunk and node, all three there. */
struct dsdn_replica_rows {
    uint32_t chunk, node, replica;
};

/* dsdn_replica_close erases a replica in any state and every trace of it in its chunk and node: *close* in
 * docs/rules/storage.md.  From version 2 on the chunk's row may go with it. */
void dsdn_replica_close(struct dsdn_context *c, const struct dsdn_replica_rows *rows);

/* dsdn_replica_lose makes a live replica suspect, or closes it when its chunk has DSDN_SUSPECT_MAX suspects.
 * From version 3 on it is then marked DSDN_LEAVING_LOST instead.  Needs room for 1 deadline. */
void dsdn_replica_lose(struct dsdn_context *c, const struct dsdn_replica_rows *rows);

/* dsdn_replica_set_aside makes a live replica suspect because the chunk has enough without it, which is no loss.  The chunk must
 * have room for a suspect. */
void dsdn_replica_set_aside(struct dsdn_context *c, const struct dsdn_replica_rows *rows);

/* dsdn_copies_sweep ends the protection of a replica if its node is absent.  It then closes a suspect one that its chunk does not
 * need, and returns whether it did. */
bool dsdn_copies_sweep(struct dsdn_context *c, const struct dsdn_replica_rows *rows, bool absent);

/* dsdn_replica_challenge gives a live replica answer_ms to prove the block that `seed` selects.  It replaces an open
 * challenge, and is free of charge and of limits.  Needs room for 1 deadline. */
void dsdn_replica_challenge(struct dsdn_context *c, const struct dsdn_replica_rows *rows, const uint8_t seed[32]);

/* dsdn_replica_deadline replaces the deadline that belongs to a replica's state; due 0 only removes it. */
void dsdn_replica_deadline(struct dsdn_context *c, uint32_t replica, uint64_t due);

/* The migration of nodes and replicas to protocol 3.0.0 (migrate.c). */
void dsdn_storage_migrate_rows(const struct dsdn_state *s, uint32_t *rows);
void dsdn_storage_migrate(struct dsdn_context *c);

/* dsdn_weight_hold is called before the amount of a stake changes.  The weight then stays until the batch has
 * ended, because the batch's assignments were planned before it. */
void dsdn_weight_hold(struct dsdn_state *s, uint32_t stake);

#endif
