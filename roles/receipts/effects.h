/* effects.h: how a receipt begins, for who knows what work is worth (receipt.c). */
#ifndef DSDN_ROLES_RECEIPTS_EFFECTS_H
#define DSDN_ROLES_RECEIPTS_EFFECTS_H

#include "roles/chain/effects.h"
#include "roles/receipts/queries.h"
#include "roles/reducers.h"
#include "roles/storage/effects.h"

struct dsdn_receipt_made {
    uint8_t kind;
    const uint8_t *workload, *node, *payer; /* 32 bytes each */
    const uint8_t *commitment;              /* 32 bytes, or NULL */
    uint64_t reward, since_ms;
    bool agreed; /* several nodes had the same result */
    bool market; /* of an auction or a contract */
};

/* Where a receipt goes. */
struct dsdn_receipt_place {
    uint8_t key[32];
    uint64_t hash;            /* of the key */
    uint64_t end_ms;          /* of the receipt, */
    struct dsdn_deadline end; /* and the deadline */
};
/* dsdn_receipt_place finds that out for this work, node and moment.  It begins to fetch what the next two
 * will read, so other checks should come between. */
void dsdn_receipt_place(struct dsdn_context *c, const uint8_t workload[32], const uint8_t node[32],
                        struct dsdn_receipt_place *place);
/* dsdn_receipt_free: there is no receipt yet. */
bool dsdn_receipt_free(const struct dsdn_state *s, const struct dsdn_receipt_place *place);

/* dsdn_receipt_make makes it, with the reward out of another promise (roles/chain/effects.h).  Needs room for 1 receipt and 1
 * deadline. */
void dsdn_receipt_make(struct dsdn_context *c, const struct dsdn_receipt_place *place,
                       const struct dsdn_receipt_made *made, uint64_t *promise);

/* dsdn_receipt_accept: an open receipt (a row) is signed, by these seats of an epoch's committee; none: founders decided.
 * Needs room for 1 deadline. */
void dsdn_receipt_accept(struct dsdn_context *c, uint32_t receipt, uint64_t epoch, struct dsdn_view signers);

/* dsdn_receipt_cancel ends one that is not paid yet: who pays has his money again.  Without such a receipt nothing happens. */
void dsdn_receipt_cancel(struct dsdn_context *c, const uint8_t key[32]);

/* ---- pots (protocol 3.0.0) ---- */

/* A replica of `size` billable bytes begins to earn.  Needs room for 1 pot. */
void dsdn_pot_begin(struct dsdn_context *c, const struct dsdn_replica_rows *rows, uint64_t size);

/* It stops earning.  Unless its chunk is to go, its part of the period's rent is forfeited and a draw of it is missed. */
void dsdn_pot_end(struct dsdn_context *c, const struct dsdn_replica_rows *rows, uint64_t size, bool lost);

/* The same for a replica that another has displaced.  It forfeits nothing, like one of a deleted chunk. */
void dsdn_pot_displace(struct dsdn_context *c, const struct dsdn_replica_rows *rows, uint64_t size);

/* When the weight of a replica in its node's current period begins, or 0 if it does not earn.  A suspect replica keeps this in
 * earns_ms. */
uint64_t dsdn_pot_weight_start(const struct dsdn_state *s, uint32_t replica);

/* A suspect replica is live again.  It gets back the weight from start_ms to lost_ms, as far as that is in the current period. */
void dsdn_pot_restore(struct dsdn_context *c, const struct dsdn_replica_rows *rows, uint64_t start_ms, uint64_t lost_ms);

/* A live replica has answered its challenge. */
void dsdn_draw_proven(struct dsdn_context *c, const struct dsdn_replica_rows *rows);

/* Moves units of a promise to a node's pot, or to the treasury if the node is Closed. */
void dsdn_pot_credit(struct dsdn_state *s, const uint8_t node[32], uint64_t *promise, uint64_t units, enum dsdn_move_reason reason);

/* The migration to 3.0.0: every node with a holding gets a pot. */
void dsdn_pots_rows(const struct dsdn_state *s, uint32_t *rows);
void dsdn_pots_migrate(struct dsdn_context *c);

/* What the catalogue does ahead of events and deadlines (ahead.c). */
void dsdn_receipts_events_ahead(const struct dsdn_state *s, const struct dsdn_op *ops, uint32_t cnt);
void dsdn_receipts_deadlines_ahead(const struct dsdn_state *s, const struct dsdn_due *due, uint32_t cnt);

#endif
