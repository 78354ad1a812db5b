/* description.h: a new network as one YAML file, for `init --config` (docs/reference/profiles.md). */
#ifndef DSDN_NETWORK_COORDINATOR_DESCRIPTION_H
#define DSDN_NETWORK_COORDINATOR_DESCRIPTION_H

#include "products/network/coordinator/genesis.h"
#include "services/host/p2p/config.h"

enum {
    DESCRIPTION_NAME_MAX = 16,
    DESCRIPTION_ZONE_MAX = 32,
    DESCRIPTION_REGIONS_MAX = 64,
    DESCRIPTION_NODES_MAX = 100
};

struct region {
    char name[DESCRIPTION_ZONE_MAX + 1];
    uint64_t node_cnt;
};

/* What the file says besides the genesis.  Zeroed at first; the caller frees `network`. */
struct description {
    char name[DESCRIPTION_NAME_MAX + 1], chain_id[DESCRIPTION_NAME_MAX + 1];
    struct config network; /* the bootstrap nodes */
    struct region regions[DESCRIPTION_REGIONS_MAX];
    uint32_t region_cnt;
};

/* description_parse adds to *o, in which the name and parameters that are set already stay.  o then points
 * into d.  USAGE. */
int description_parse(struct dsdn_view text, const char *path, struct description *d,
                      struct genesis_options *o, struct dsdn_error *error);

/* description_create is genesis_create with that file.  Beside the genesis it writes the network file, and a
 * data directory for each node of a region. */
int description_create(const char *path, struct genesis_options *o, struct genesis_created *created,
                       struct dsdn_error *error);

#endif
