/* effects.h: what replicas and receipts do to leases (holding.c, lease.c). */
#ifndef DSDN_ROLES_RENT_EFFECTS_H
#define DSDN_ROLES_RENT_EFFECTS_H

#include "roles/rent/queries.h"
#include "roles/storage/effects.h"

/* dsdn_rent_begin: a replica is live and was proven: from now on its node earns by it, if the owner has a lease that runs and
 * the node is not his own.  Needs room for 1 holding and 1 pot.  dsdn_rent_end: it earns no more.  lost: the node lost it, so what it
 * earned since it was last proven is the owner's; since 3.0.0 see dsdn_pot_end.  Both do nothing when it is so already. */
void dsdn_holding_begin(struct dsdn_context *c, const struct dsdn_replica_rows *rows);
void dsdn_holding_end(struct dsdn_context *c, const struct dsdn_replica_rows *rows, bool lost);
static inline void dsdn_rent_begin(struct dsdn_context *c, const struct dsdn_replica_rows *rows)
{
    if (dsdn_rent_known(c->state)) dsdn_holding_begin(c, rows);
}
static inline void dsdn_rent_end(struct dsdn_context *c, const struct dsdn_replica_rows *rows, bool lost)
{
    if (dsdn_rent_known(c->state)) dsdn_holding_end(c, rows, lost);
}

/* dsdn_rent_displace: it earns no more, through no fault of its node, which keeps the rent so far. */
void dsdn_rent_displace(struct dsdn_context *c, const struct dsdn_replica_rows *rows);

/* dsdn_rent_return moves units from another promise into the lease they came from.  Needs room for 1 deadline. */
void dsdn_rent_return(struct dsdn_context *c, const uint8_t owner[32], uint64_t *promise);

/* From protocol 3.0.0 on a lease counts what its owner has declared (tenancy.c); before that these do nothing.
 * Call _declare_ after the row is written, with room for 1 lease and 1 deadline, and _release_ before it is deleted or erased. */
void dsdn_rent_declare_object(struct dsdn_context *c, uint32_t object);
void dsdn_rent_declare_chunk(struct dsdn_context *c, uint32_t chunk);
void dsdn_rent_release_object(struct dsdn_state *s, uint32_t object);
void dsdn_rent_release_chunk(struct dsdn_state *s, uint32_t chunk);

/* Lowers the holdings that a batch reserves to what its locks can need. */
void dsdn_lock_limit_rows(const struct dsdn_state *s, uint32_t events, uint32_t *rows);

/* The migration to protocol 3.0.0 (migrate.c). */
void dsdn_rent_migration_rows(const struct dsdn_state *s, uint32_t *rows);
void dsdn_rent_migrate(struct dsdn_context *c);

/* Moves dsdn_rent_gatherable of a holding (a row) from its lease to another promise.  May erase the holding. */
void dsdn_rent_gather(struct dsdn_context *c, uint32_t holding, uint64_t *promise);

#endif
