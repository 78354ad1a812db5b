/* predicate.h: locks other than a single key (docs/formats/phantom-ledger.md).
 *
 * A predicate is a tree, given as its nodes in preorder.  The lock is its hash.  The witness of an input is the same
 * encoding, with the proofs of the leaves that are used. */
#ifndef PHANTOM_RULES_LEDGER_PREDICATE_H
#define PHANTOM_RULES_LEDGER_PREDICATE_H

#include "products/phantom/rules/ledger/tx.h"

#define PHANTOM_PREDICATE_DEPTH  3u /* levels of THRESHOLD nodes */
#define PHANTOM_PREDICATE_LEAVES 16u
#define PHANTOM_PREDICATE_NODES  (PHANTOM_PREDICATE_LEAVES * PHANTOM_PREDICATE_DEPTH + 1)

enum phantom_node_kind {
    PHANTOM_NODE_THRESHOLD = 0, /* at least m of the next n subtrees hold */
    PHANTOM_NODE_KEY = 1,       /* proof: a BIP-340 signature of the transaction id by `hash` */
    PHANTOM_NODE_PREIMAGE = 2,  /* proof: 32 bytes whose BLAKE3 hash is `hash` */
    PHANTOM_NODE_AFTER = 3,     /* not_before is at least `index` */
    PHANTOM_NODE_NEXT = 4       /* output 0 equals `output`, except that its value can be higher */
};

struct phantom_predicate_node {
    enum phantom_node_kind kind;
    uint8_t m, n;
    const uint8_t *hash;  /* 32 bytes */
    const uint8_t *proof; /* 64 or 32 bytes; NULL if this leaf is not used */
    uint64_t index;
    struct phantom_rec_output output;
};

struct phantom_predicate {
    uint32_t cnt;
    struct phantom_predicate_node nodes[PHANTOM_PREDICATE_NODES];
};

/* Encodes a predicate with the proofs that it has.  MALFORMED if it is not a tree within the limits. */
int phantom_predicate_encode(const struct phantom_predicate *p, uint8_t out[PHANTOM_WITNESS_MAX], uint32_t *len,
                             struct dsdn_error *error);
/* The pointers of *p refer to `bytes`. */
int phantom_predicate_decode(const uint8_t *bytes, size_t len, struct phantom_predicate *p, struct dsdn_error *error);
/* The lock of a predicate that encodes without error.  It does not depend on the proofs. */
void phantom_predicate_lock(const struct phantom_predicate *p, uint8_t lock[32]);
/* SIGNATURE if a proof is wrong or the predicate does not hold.  `first` is output 0, or NULL if there is none. */
int phantom_predicate_verify(const struct phantom_predicate *p, const uint8_t id[32], uint64_t not_before,
                             const struct phantom_rec_output *first, struct dsdn_error *error);

#endif
