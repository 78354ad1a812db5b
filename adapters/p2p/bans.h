/* bans.h: a set of banned keys and addresses.  All bans last equally long, and when the set is full the oldest makes room. */
#ifndef DSDN_ADAPTERS_P2P_BANS_H
#define DSDN_ADAPTERS_P2P_BANS_H

#include "log/base.h"
#include "log/hash_table.h"

enum { BANS_MAX = 10000, BAN_MS = 24 * 3600 * 1000 };

/* Keys and addresses are given as keyed hashes; 0: none. */
struct ban {
    uint64_t hash[2], until_ms; /* of the key, and of the address */
};

/* Zeroed: empty. */
struct bans {
    struct ban *ring;
    struct dsdn_hash_table newest[2]; /* the latest ban of each key, and of each address */
    uint64_t cnt; /* that were ever added */
};

void bans_add(struct bans *b, uint64_t key, uint64_t host, uint64_t now_ms);
bool bans_has(const struct bans *b, uint64_t key, uint64_t host, uint64_t now_ms);
void bans_clear(struct bans *b);

#endif
