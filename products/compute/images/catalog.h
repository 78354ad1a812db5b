/* catalog.h: the bases and machines that an account has published (docs/formats/catalog.md).  No I/O.
 *
 * A catalog is a small public file.  Its publisher also owns a pointer: an empty object with a fixed name,
 * whose column `manifest` is the key of the current catalog.  Finding it takes a few row lookups, on a full
 * or a partial state. */
#ifndef DSDN_COMPUTE_IMAGES_CATALOG_H
#define DSDN_COMPUTE_IMAGES_CATALOG_H

#include "log/genesis.h"
#include "products/compute/images/manifest.h"
#include "products/storage/files/pointers.h"

#define DSDN_CATALOG_VARIABLE "DSDN_IMAGE_PUBLISHER" /* overrides the default publisher */

enum {
    DSDN_CATALOG_BYTES_MAX = 512 << 10,
    DSDN_CATALOG_BASES_MAX = 32,
    DSDN_CATALOG_MACHINES_MAX = 16,
    DSDN_CATALOG_NAME_CAP = 64,
    DSDN_CATALOG_PLATFORM_CAP = 128,
    DSDN_CATALOG_ENVIRONMENT_CAP = 2048,
};

struct dsdn_catalog_base {
    char name[DSDN_CATALOG_NAME_CAP];
    char platform[DSDN_CATALOG_PLATFORM_CAP];
    char
        environment[DSDN_CATALOG_ENVIRONMENT_CAP]; /* NAME=VALUE and a zero byte for each, then a zero byte */
    struct dsdn_layer layers[DSDN_IMAGE_LAYERS_MAX];
    uint32_t layer_cnt;
};

struct dsdn_catalog_machine {
    struct dsdn_layer file; /* its hash is the `program` of a workload */
    uint32_t version, memory_mib;
    uint8_t known_result[32];
};

/* It owns nothing.  Zeroed, it is empty. */
struct dsdn_catalog {
    struct dsdn_catalog_base bases[DSDN_CATALOG_BASES_MAX];
    /* The newest first.  A replaced one stays listed while workloads name it, and nodes accept all. */
    struct dsdn_catalog_machine machines[DSDN_CATALOG_MACHINES_MAX];
    uint32_t base_cnt, machine_cnt;
};

/* ---- where it is ---- */

struct dsdn_state;

/* The account at which the search for the network's catalog begins: one of `founder_m` current founders that
 * delegate alike, or else the first current founder, or else the coordinator or first member of the genesis.
 * False: there is none. */
bool dsdn_catalog_default_publisher(const struct dsdn_genesis *genesis, const struct dsdn_state *s, uint8_t publisher[32]);

/* dsdn_catalog_follow reads one of the two pointers.  False, and `target` is unchanged: there is none. */
bool dsdn_catalog_follow(const struct dsdn_state *s, const uint8_t owner[32], const uint8_t pointer[32],
                         uint8_t target[32]);

/* dsdn_catalog_locate writes the row key of the current catalog of a publisher, or of its delegate.  The key
 * changes with the content.  False: there is none. */
bool dsdn_catalog_locate(const struct dsdn_state *s, const uint8_t publisher[32], uint8_t object[32]);

/* ---- its content ---- */

/* FORMAT: it has an unknown version.  MALFORMED, TOO_LARGE.  After a failure the catalog is empty. */
int dsdn_catalog_parse(struct dsdn_view text, struct dsdn_catalog *catalog, struct dsdn_error *error);
/* Writes the members of the JSON object. */
void dsdn_catalog_describe(const struct dsdn_catalog *catalog, struct dsdn_text *text);

/* These return NULL if there is none. */
const struct dsdn_catalog_base *dsdn_catalog_base(const struct dsdn_catalog *catalog, const char *name);
const struct dsdn_catalog_machine *dsdn_catalog_machine(const struct dsdn_catalog *catalog,
                                                        const uint8_t hash[32]);
/* The one that new runs use. */
const struct dsdn_catalog_machine *dsdn_catalog_newest_machine(const struct dsdn_catalog *catalog,
                                                               uint32_t version, uint32_t memory_mib);

/* ---- changing it ---- */

bool dsdn_catalog_is_name(const char *name);
/* False: it is not NAME=VALUE, or does not fit. */
bool dsdn_catalog_add_variable(struct dsdn_catalog_base *base, const char *assignment);
/* Replaces a base of the same name.  TOO_LARGE. */
int dsdn_catalog_put_base(struct dsdn_catalog *catalog, const struct dsdn_catalog_base *base,
                          struct dsdn_error *error);
/* Makes it the newest.  Of its version and size, the one that it replaces stays, and so do those for which
 * `is_used` holds.  TOO_LARGE. */
int dsdn_catalog_put_machine(struct dsdn_catalog *catalog, const struct dsdn_catalog_machine *machine,
                             bool (*is_used)(const void *self, const uint8_t hash[32]), const void *self,
                             struct dsdn_error *error);

#endif
