/* policy.h: the text that describes a lock which several people share.
 *
 *     POLICY = KEY | musig(KEY,KEY,...) | thresh(M,POLICY,...) | preimage(HASH) | after(INDEX) | next(ADDRESS,AMOUNT)
 *
 * A KEY is an x-only key in Bech32m with the prefix "pckey".  A policy that is one key or one group gives an
 * ordinary key lock; any other gives a predicate. */
#ifndef PHANTOM_WALLET_POLICY_H
#define PHANTOM_WALLET_POLICY_H

#include "products/phantom/crypto/musig.h"
#include "products/phantom/rules/ledger/predicate.h"

#define PHANTOM_POLICY_MAX     4096u /* characters */
#define PHANTOM_POLICY_MEMBERS 32u   /* of all groups together */
#define PHANTOM_KEY_TEXT_CAP   66u

struct phantom_policy_node {
    enum phantom_node_kind kind;
    uint8_t m, n;
    uint8_t hash[32];                 /* the key, the hash of the preimage, or the lock of `next` */
    uint64_t number;                  /* the index of `after`, or the value of `next` */
    uint8_t shard, lock_kind;         /* of `next` */
    uint8_t first_member, member_cnt; /* of a key that is a MuSig2 group */
};

struct phantom_policy {
    char text[PHANTOM_POLICY_MAX + 1]; /* without white space */
    uint8_t kind, lock[32];
    uint32_t node_cnt, member_cnt; /* node_cnt is 0 if there is no policy */
    struct phantom_policy_node nodes[PHANTOM_PREDICATE_NODES];
    uint8_t members[PHANTOM_POLICY_MEMBERS][33]; /* sorted within each group */
};

void phantom_policy_key_format(const uint8_t key[32], char text[PHANTOM_KEY_TEXT_CAP]);

/* phantom_policy_parse ignores white space.  An error names the place. */
int phantom_policy_parse(struct phantom_policy *policy, const char *text, size_t len, struct dsdn_error *error);

/* phantom_policy_predicate gives the nodes, without proofs.  They point into the policy. */
void phantom_policy_predicate(const struct phantom_policy *policy, struct phantom_predicate *predicate);

/* phantom_policy_witness_len returns the length of a witness in which every leaf is used. */
uint32_t phantom_policy_witness_len(const struct phantom_policy *policy);

/* phantom_policy_is_open returns true if the policy can hold without a signature or a preimage. */
bool phantom_policy_is_open(const struct phantom_policy *policy);

/* phantom_policy_has_key returns true for the key of a leaf, and for a member of a group. */
bool phantom_policy_has_key(const struct phantom_policy *policy, const uint8_t key[32]);

static inline bool phantom_policy_locks(const struct phantom_policy *policy, uint8_t kind, const uint8_t lock[32])
{
    return policy->node_cnt && policy->kind == kind && dsdn_equal32(policy->lock, lock);
}

#endif
