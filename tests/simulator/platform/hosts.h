/* hosts.h: the network of docs/guide/public-network.md: hosts that run dsdn-host, and peers.
 *
 * Host i is both network.members[i] and network.validators[i], and the spare follows the others there.  Only
 * hosts have a Celestia node.  The gateway and the storage nodes join with the ticket, and read the log from
 * their peers. */
#ifndef DSDN_TESTS_SIMULATOR_PLATFORM_HOSTS_H
#define DSDN_TESTS_SIMULATOR_PLATFORM_HOSTS_H

#include "tests/simulator/platform/network.h"

enum { FIRST_HOSTS = 4, SPARE = FIRST_HOSTS };

/* In place of network_create.  The spare has the key of a user, who must stake for it. */
void hosts_create(uint64_t seed, struct network_plan plan, uint32_t spare_user);
/* A user who has only the ticket, and so is a light client. */
void hosts_make_light(struct user *u);

/* ---- for network.c ---- */

/* Gives a new daemon its place among the peers. */
void hosts_add_peer(struct daemon *d);
int hosts_run(const struct daemon *d, struct dsdn_error *error);

#endif
