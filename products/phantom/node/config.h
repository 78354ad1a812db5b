/* config.h: a node's configuration file, in TOML (docs/reference/phantom-node.md). */
#ifndef PHANTOM_NODE_CONFIG_H
#define PHANTOM_NODE_CONFIG_H

#include "log/error.h"

#define PHANTOM_CACHE_MAX 1000000u

struct phantom_config {
    uint32_t header_cap, payload_cap;
};

/* Changes the fields that the file sets.  USAGE names the line of an unknown or invalid setting. */
int phantom_config_load(struct phantom_config *config, const char *path, struct dsdn_error *error);

#endif
