/* layer_reads.h: pays the holders of layers and inputs in advance, so that computing nodes get them at full
 * speed (docs/formats/transfer.md#layers).  Call these within a call. */
#ifndef DSDN_CLIENT_LAYER_READS_H
#define DSDN_CLIENT_LAYER_READS_H

#include "client/agent.h"
#include "products/compute/images/layer.h"

#define INPUT_READ_VOLUME UINT32_MAX

/* What each node reads of one pack or volume of a bucket. */
struct input_read {
    uint8_t object[32]; /* the key of its row */
    uint32_t chunk;     /* the slot of a pack, or INPUT_READ_VOLUME */
    uint64_t bytes;
};

struct layer_reads {
    const struct dsdn_layer *layers; /* without those of the catalog, which nodes fetch in advance */
    uint32_t layer_cnt;
    uint32_t readers; /* nodes that will fetch them */
    const struct input_read *inputs;
    size_t input_cnt;
    uint32_t runs_ahead; /* that are paid for, and will be submitted together with this one */
};

/* What one node reads. */
uint64_t client_layer_reads_bytes(const struct layer_reads *reads);

/* The most that client_layer_reads_pay spends, in base units.  0: the free rate has to do, because the
 * layers are small, or the network or the user's read budget allows no such payment. */
uint64_t client_layer_reads_price(const struct dsdn *a, const struct layer_reads *reads);

/* The same for so many bytes of an input and so many nodes, whatever their layers. */
uint64_t client_input_read_price(const struct dsdn *a, uint64_t bytes, uint32_t readers);

/* For stored layers, before the run is submitted.  It does not wait for the log, and only warns of a failure.
 */
void client_layer_reads_pay(struct dsdn *a, const struct layer_reads *reads);

#endif
