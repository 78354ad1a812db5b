/* config.h: the TOML files of the peer network (docs/reference/peers.md).
 *
 *     DATA/dsdn.toml     written at the first start, and the operator's from then on
 *     DATA/peers.toml    what `dsdn peers add` has added; only programs write it
 *     NAME.toml          a network that can be joined by name */
#ifndef DSDN_SERVICES_HOST_P2P_CONFIG_H
#define DSDN_SERVICES_HOST_P2P_CONFIG_H

#include "adapters/tickets/ticket.h"

enum { CONFIG_MAX = 64 << 10, CONFIG_PATH_CAP = 4096, CONFIG_DAYS_MAX = 36500, CONFIG_RATE_MAX = 1000000 };

#define CONFIG_RATE_OFF UINT32_MAX

enum config_file { CONFIG_SETTINGS = 1, CONFIG_ADDED = 2, CONFIG_NETWORK = 4 };

struct config_list {
    char **items; /* NULL, or ended by NULL */
    uint32_t cnt, cap;
};

/* Zero or NULL: the key is not set.  It owns its strings. */
struct config {
    /* [bootstrap] */
    char *role, *node_class, *network_id, *peers_file;
    uint32_t port, outbound_max, inbound_max, dns_s, connect_s;
    struct config_list dns_seeds, static_peers;
    /* [network] */
    uint8_t genesis[32];
    struct ticket_header header;
    struct ticket_checkpoint checkpoint;
    struct config_list validators; /* keys in hex */
    struct ticket_signers signers;
    /* [peers] */
    char *host, *address;
    char *mdns, *port_mapping;
    uint32_t history_days, serve_mbit, relay_mbit, strangers_kib;
    struct config_list transports;
    /* [node] */
    char *zone, *label;
    uint32_t capacity_gb;
};

/* These two fill a zeroed config, which must be freed after a failure too.  USAGE, with the path, line and column. */
int config_parse(struct dsdn_view text, const char *path, enum config_file file, struct config *c, struct dsdn_error *error);
/* NOT_FOUND: there is no such file. */
int config_load(const char *path, enum config_file file, struct config *c, struct dsdn_error *error);
/* config_save replaces the file atomically, and writes nothing that config_load would refuse. */
int config_save(const char *path, enum config_file file, const struct config *c, struct dsdn_error *error);
void config_free(struct config *c);

/* config_set replaces one of its strings by a copy, unless `text` is NULL.  False: no memory. */
bool config_set(char **field, const char *text);
/* config_list_add copies the item, unless the list has it.  False: no memory. */
bool config_list_add(struct config_list *list, const char *item);
/* config_path writes DIR/name.  USAGE: it is too long. */
int config_path(const char *dir, const char *name, char out[CONFIG_PATH_CAP], struct dsdn_error *error);

/* config_add adds a static peer, [KEY@]HOST[:PORT], or a DNS seed, NAME[:PORT], to DIR/peers.toml, for the next start.  Adding an
 * entry twice is fine, and so are concurrent calls.  USAGE: it is malformed. */
int config_add(const char *dir, bool is_seed, const char *entry, struct dsdn_error *error);

#endif
