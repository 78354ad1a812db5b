/* hold.h: asks several nodes to hold back one leaf, and later to release it (docs/formats/transfer.md, "Holding a leaf back").
 * Nothing waits; the caller polls. */
#ifndef DSDN_SINKS_TRANSFER_HOLD_H
#define DSDN_SINKS_TRANSFER_HOLD_H

#include "sinks/transfer/exchange.h"

#define DSDN_HOLD_NODES 24u

struct dsdn_hold_node {
    uint8_t id[32], chunk[32];
    char address[65];
    struct pin pin;
    bool agreed; /* it holds the leaf back */
    dsdn_transfer_id transfer; /* of the request that is under way; 0: none */
};

/* Zeroed, and then the first four members are set by the caller.  It must not move until dsdn_hold_end. */
struct dsdn_hold {
    struct dsdn_hold_node nodes[DSDN_HOLD_NODES];
    uint32_t cnt, leaf;
    struct dialer *dialer; /* as in dsdn_carry_options */
    struct dsdn_exchange exchange;
};

/* dsdn_hold_begin asks for a hold of DSDN_HOLD_MAX_MS.  It fails only for local reasons (NO_MEMORY, IO).  dsdn_hold_end is due in
 * either case. */
int dsdn_hold_begin(struct dsdn_hold *h, const struct dsdn_client_options *client, uint64_t now_ms, struct dsdn_error *error);

/* dsdn_hold_poll returns true when no request is under way. */
bool dsdn_hold_poll(struct dsdn_hold *h, uint64_t now_ms);

/* dsdn_hold_release gives up the open requests, and tells the nodes that agreed that the hold is over.  Poll again afterwards. */
void dsdn_hold_release(struct dsdn_hold *h, uint64_t now_ms);

void dsdn_hold_end(struct dsdn_hold *h);

#endif
