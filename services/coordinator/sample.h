/* sample.h: generates transactions for testing a network (`dsdn-coordinator sample`). */
#ifndef DSDN_SERVICES_COORDINATOR_SAMPLE_H
#define DSDN_SERVICES_COORDINATOR_SAMPLE_H

#include "log/genesis.h"

#include <stdio.h>

struct sample_options {
    uint64_t seed; /* the same seed gives the same transactions */
    uint64_t events, per_bundle;
};

int sample_write(const struct sample_options *options, const struct dsdn_genesis *genesis, FILE *out, struct dsdn_error *error);

#endif
