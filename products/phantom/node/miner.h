/* miner.h: finds a proof of work for a node's template, and submits it. */
#ifndef PHANTOM_NODE_MINER_H
#define PHANTOM_NODE_MINER_H

#include "products/phantom/node/client.h"

enum { PHANTOM_MINER_THREADS_MAX = 16 };

struct phantom_miner {
    struct phantom_client *client;
    uint8_t kind, lock[32]; /* of the outputs */
    uint32_t threads;       /* 1 to PHANTOM_MINER_THREADS_MAX */
    uint64_t hashes;        /* computed so far */
};

/* The output is (id, 0). */
struct phantom_mined {
    uint8_t id[32];
    uint64_t number, value, index;
};

/* Returns when a mint of this miner is applied.  The errors are those of the client and of the hash; USAGE when all coins are minted. */
int phantom_miner_mint(struct phantom_miner *m, struct phantom_mined *mined, struct dsdn_error *error);

#endif
