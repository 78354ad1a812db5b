/* events.h: the payments, bonds, mints and imports in the log of a shard. */
#ifndef PHANTOM_APPS_WALLET_EVENTS_H
#define PHANTOM_APPS_WALLET_EVENTS_H

#include "products/phantom/apps/wallet/wallet.h"
#include "products/phantom/rules/ledger/spend.h"

struct wallet_event {
    uint16_t type;
    uint8_t shard;
    uint64_t anchor;
    struct dsdn_view payload;
};

typedef int wallet_event_fn(void *self, const struct wallet_event *event, struct dsdn_error *error);

/* wallet_read_events reports the applied events from the batch *since on, and advances it.  `each` must not
 * call the node. */
int wallet_read_events(struct wallet *w, uint32_t shard, uint64_t *since, wallet_event_fn *each, void *self,
                       struct dsdn_error *error);

/* wallet_event_spend decodes a payment or a bond.  False for anything else. */
bool wallet_event_spend(const struct wallet_event *event, struct phantom_spend *spend, uint64_t *bonded);

enum wallet_found {
    WALLET_FOUND_NOTHING,
    WALLET_FOUND_SAME,
    WALLET_FOUND_JOINED /* a PayJoin has spent its inputs */
};

/* wallet_find_in_log reads all of the draft's shard that the node has. */
int wallet_find_in_log(struct wallet *w, const struct phantom_draft *draft, enum wallet_found *found,
                       struct dsdn_error *error);

#endif
