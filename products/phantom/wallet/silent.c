#include "products/phantom/wallet/silent.h"

#include <sodium.h>

void phantom_silent_input(struct phantom_silent_inputs *inputs, const uint8_t outpoint[36], const uint8_t *key)
{
    if (!inputs->any || memcmp(outpoint, inputs->least_outpoint, 36) < 0)
        memcpy(inputs->least_outpoint, outpoint, 36);
    inputs->any = true;
    if (key) phantom_sum_add(&inputs->keys, key, NULL);
}

void phantom_silent_coin(struct phantom_silent_inputs *inputs, const uint8_t id[32], uint32_t index,
                         const uint8_t *key)
{
    uint8_t outpoint[36], point[33] = {2};
    memcpy(outpoint, id, 32);
    dsdn_store32(outpoint + 32, index);
    if (key) memcpy(point + 1, key, 32);
    phantom_silent_input(inputs, outpoint, key ? point : NULL);
}

bool phantom_silent_share(uint8_t shared[33], const struct phantom_silent_inputs *inputs,
                          const uint8_t secret[32], const uint8_t *scan_key)
{
    uint8_t key_sum[33], factor[32];
    if (!phantom_sum_get(&inputs->keys, key_sum)) return false;
    struct dsdn_view parts[] = {{inputs->least_outpoint, 36}, {key_sum, 33}};
    phantom_tagged_hash(factor, "BIP0352/Inputs", parts, 2);
    phantom_scalar_multiply(factor, factor, secret);
    bool valid = phantom_point_shared(shared, factor, scan_key ? scan_key : key_sum);
    sodium_memzero(factor, sizeof factor);
    return valid;
}

static void numbered_hash(uint8_t hash[32], const char *tag, struct dsdn_view bytes, uint32_t number)
{
    uint8_t suffix[4];
    dsdn_store32_be(suffix, number);
    struct dsdn_view parts[] = {bytes, {suffix, 4}};
    phantom_tagged_hash(hash, tag, parts, 2);
}

bool phantom_silent_output(uint8_t key[32], uint8_t tweak[32], const uint8_t shared[33],
                           const uint8_t spend_key[33], uint32_t k)
{
    uint8_t point[33];
    numbered_hash(tweak, "BIP0352/SharedSecret", (struct dsdn_view){shared, 33}, k);
    if (k >= PHANTOM_SILENT_OUTPUTS_MAX || !phantom_scalar_valid(tweak) ||
        !phantom_point_tweak(point, spend_key, tweak))
        return false;
    memcpy(key, point + 1, 32);
    return true;
}

void phantom_silent_label(uint8_t tweak[32], const uint8_t scan_secret[32], uint32_t m)
{
    numbered_hash(tweak, "BIP0352/Label", (struct dsdn_view){scan_secret, 32}, m);
}

/* Marks every candidate with this key: a sender may repeat one. */
static size_t mark(struct phantom_silent_candidate *candidates, size_t candidate_cnt, const uint8_t key[32],
                   const uint8_t tweak[32])
{
    size_t marked = 0;
    for (struct phantom_silent_candidate *c = candidates; c < candidates + candidate_cnt; c++) {
        if (c->found || !dsdn_equal32(c->key, key)) continue;
        c->found = true;
        memcpy(c->tweak, tweak, 32);
        marked++;
    }
    return marked;
}

size_t phantom_silent_scan(struct phantom_silent_candidate *candidates, size_t candidate_cnt,
                           const uint8_t shared[33], const uint8_t spend_key[33], const uint8_t *labels,
                           size_t label_cnt)
{
    size_t found = 0;
    uint8_t key[32], tweak[32], labelled[32], point[33];
    for (uint32_t k = 0; found < candidate_cnt && phantom_silent_output(key, tweak, shared, spend_key, k); k++) {
        size_t marked = mark(candidates, candidate_cnt, key, tweak);
        for (size_t i = 0; !marked && i < label_cnt; i++) {
            phantom_scalar_add(labelled, tweak, labels + 32 * i);
            if (phantom_point_tweak(point, spend_key, labelled))
                marked = mark(candidates, candidate_cnt, point + 1, labelled);
        }
        if (!marked) break;
        found += marked;
    }
    sodium_memzero(tweak, sizeof tweak);
    sodium_memzero(labelled, sizeof labelled);
    return found;
}
