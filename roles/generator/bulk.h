/* bulk.h: the state of a large storage network, written directly into the tables, for benchmarks and tests.
 *
 * The rows are those that stored files leave, with their counts, and replicas are where the real plan puts
 * them.  They hold no tokens, so the supply stays right.  No bytes exist, and nobody has the keys. */
#ifndef DSDN_ROLES_GENERATOR_BULK_H
#define DSDN_ROLES_GENERATOR_BULK_H

#include "log/chunk_tree.h"
#include "roles/tables.h"

struct dsdn_bulk {
    uint32_t nodes, owners;
    uint32_t files, chunks; /* of each owner; of each file */
    uint32_t chunk_size;
    uint8_t ec_k,
        ec_n; /* 0: three copies.  Otherwise the chunks are pieces, and `chunks` is a multiple of ec_n */
};

/* A node and an owner for each TB.  An owner has 233 files of one full chunk, with three copies. */
static inline struct dsdn_bulk dsdn_bulk_of(uint32_t terabytes)
{
    return (struct dsdn_bulk){.nodes = terabytes,
                              .owners = terabytes,
                              .files = 233,
                              .chunks = 1,
                              .chunk_size = DSDN_CHUNK_LARGE_MAX};
}

/* Adds the rows, once, to a state of protocol 6.0.0 and feature level 2; an empty state gets such a head.
 * Nodes that were there before get no replicas.  NO_MEMORY, or USAGE if there are too few nodes. */
int dsdn_bulk_fill(struct dsdn_state *s, const struct dsdn_bulk *bulk, struct dsdn_error *error);

/* The key of a "node", "owner", "object" or "chunk"; each kind is numbered from 0. */
void dsdn_bulk_key(const char *kind, uint32_t number, uint8_t key[32]);

#endif
