/* harsh.h: the harsh test network in the simulator (docs/contributing/harsh-network.md).
 *
 * It is a network of network.h with the profile mainnet, four hosts and the periods of
 * tests/harsh/periods.txt, which is read at run time.  Host i is network.members[i] with
 * network.validators[i], and network.operator is the organizer's wallet. */
#ifndef DSDN_TESTS_SIMULATOR_PLATFORM_HARSH_H
#define DSDN_TESTS_SIMULATOR_PLATFORM_HARSH_H

#include "tests/simulator/platform/network.h"

enum { HARSH_HOSTS = 4 };

/* In place of network_create.  The plan names users, founders, nodes and a gateway, and its parameters
 * override those of the file. */
void harsh_create(uint64_t seed, struct network_plan plan);
/* In place of network_start.  When it returns, Celestia has refused the height of the genesis, and every
 * host has a declared checkpoint.  The plan's nodes are as old as the hosts; node_add makes a latecomer. */
void harsh_start(void);
/* Runs until Celestia refuses this height. */
void harsh_prune_through(uint64_t height);

/* Its periods and then the overrides, for network_plan.parameters. */
const char *harsh_parameters(const char *overrides);

struct harsh_row {
    char kind[8], name[40];
    uint64_t number; /* 0 in a row "keep" */
};

/* The rows of the file, followed by one with an empty name. */
const struct harsh_row *harsh_rows(void);
/* The number in a row, which must exist. */
uint64_t harsh_number(const char *name);

#endif
