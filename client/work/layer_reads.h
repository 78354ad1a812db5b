/* layer_reads.h: pays the holders of layers in advance, so that computing nodes get them at full speed
 * (docs/formats/transfer.md#layers).  Call these within a call. */
#ifndef DSDN_CLIENT_LAYER_READS_H
#define DSDN_CLIENT_LAYER_READS_H

#include "client/agent.h"
#include "sinks/images/layer.h"

struct layer_reads {
    const struct dsdn_layer *layers; /* without those of the catalog, which nodes fetch in advance */
    uint32_t layer_cnt;
    uint32_t readers; /* nodes that will fetch them */
};

/* The most that client_layer_reads_pay spends, in base units.  0: the free rate has to do, because the
 * layers are small, or the network or the user's read budget allows no such payment. */
uint64_t client_layer_reads_price(const struct dsdn *a, const struct layer_reads *reads);

/* For stored layers.  It does not wait for the log, and only warns of a failure. */
void client_layer_reads_pay(struct dsdn *a, const struct layer_reads *reads);

#endif
