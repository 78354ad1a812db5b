/* committee.c: lists of seat keys. */
#include "products/phantom/rules/committee.h"

#include "products/phantom/crypto/blake3.h"
#include "statemachine/quorum.h"

void phantom_members_current(const struct dsdn_state *s, struct phantom_members *out)
{
    out->cnt = dsdn_quorum_members(s, (uint8_t *)out->keys, PHANTOM_SEATS_MAX);
}

int phantom_members_find(const struct phantom_members *members, const uint8_t key[32])
{
    for (uint32_t i = 0; i < members->cnt; i++)
        if (dsdn_equal32(members->keys[i], key)) return (int)i;
    return -1;
}

void phantom_members_sort(struct phantom_members *members)
{
    for (uint32_t i = 1; i < members->cnt; i++) {
        uint8_t key[32];
        uint32_t at = i;
        memcpy(key, members->keys[i], 32);
        for (; at > 0 && memcmp(members->keys[at - 1], key, 32) > 0; at--) memcpy(members->keys[at], members->keys[at - 1], 32);
        memcpy(members->keys[at], key, 32);
    }
}

void phantom_members_hash(const struct phantom_members *members, uint8_t out[32])
{
    struct phantom_members sorted = *members;
    phantom_members_sort(&sorted);
    phantom_blake3_tagged("phantom/committee/1", sorted.keys, (size_t)sorted.cnt * 32, out);
}
