/* sample.h: generates transactions for testing a network (`dsdn-coordinator sample`). */
#ifndef DSDN_NETWORK_COORDINATOR_SAMPLE_H
#define DSDN_NETWORK_COORDINATOR_SAMPLE_H

#include "log/genesis.h"
#include "products/network/coordinator/genesis.h"

#include <stdio.h>

struct sample_options {
    uint64_t seed; /* the same seed gives the same transactions */
    uint64_t events, per_bundle;
    const char *shape; /* for sample_publish: see roles/generator/shape.h */
};

int sample_write(const struct sample_options *options, const struct dsdn_genesis *genesis, FILE *out, struct dsdn_error *error);

/* Creates a generated network on the node that `node` names, writes its genesis to node->output, and publishes its whole log.
 * Transactions alone would not do: replicas are proved only after the sequencer has assigned them. */
int sample_publish(const struct sample_options *options, const struct genesis_options *node, struct dsdn_error *error);

#endif
