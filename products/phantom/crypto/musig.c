/* musig.c: the algorithms of BIP-327, with its variable names. */
#include "products/phantom/crypto/musig.h"

#include <sodium.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

static const uint8_t one[32] = {[31] = 1};

static bool blame(size_t *culprit, size_t index)
{
    if (culprit) *culprit = index;
    return false;
}

static bool odd(const uint8_t point[33])
{
    return point[0] & 1;
}

static void hash_to_scalar(uint8_t scalar[32], const char *tag, const struct dsdn_view *parts, size_t part_cnt)
{
    phantom_tagged_hash(scalar, tag, parts, part_cnt);
    phantom_scalar_reduce(scalar);
}

void phantom_musig_sort(uint8_t *keys, size_t key_cnt)
{
    for (size_t i = 1; i < key_cnt; i++) {
        uint8_t key[33];
        memcpy(key, keys + 33 * i, 33);
        size_t place = i;
        while (place && memcmp(keys + 33 * (place - 1), key, 33) > 0) place--;
        memmove(keys + 33 * (place + 1), keys + 33 * place, 33 * (i - place));
        memcpy(keys + 33 * place, key, 33);
    }
}

static void coefficient(uint8_t a[32], const struct phantom_musig_group *group, const uint8_t key[33])
{
    struct dsdn_view parts[] = {{group->list_hash, 32}, {key, 33}};
    if (memcmp(key, group->second_key, 33) == 0)
        memcpy(a, one, 32);
    else
        hash_to_scalar(a, "KeyAgg coefficient", parts, COUNT(parts));
}

bool phantom_musig_group(struct phantom_musig_group *group, const uint8_t *keys, size_t key_cnt,
                         size_t *culprit)
{
    *group = (struct phantom_musig_group){.keys = keys, .key_cnt = key_cnt};
    phantom_tagged_hash(group->list_hash, "KeyAgg list", &(struct dsdn_view){keys, 33 * key_cnt}, 1);
    size_t second = 1;
    while (second < key_cnt && memcmp(keys + 33 * second, keys, 33) == 0) second++;
    if (second < key_cnt) memcpy(group->second_key, keys + 33 * second, 33);

    struct phantom_sum q = {0};
    for (size_t i = 0; i < key_cnt; i++) {
        uint8_t a[32];
        coefficient(a, group, keys + 33 * i);
        if (!phantom_sum_add(&q, keys + 33 * i, a)) return blame(culprit, i);
    }
    return phantom_sum_get(&q, group->point) || blame(culprit, key_cnt);
}

bool phantom_musig_tweak(struct phantom_musig_group *group, const uint8_t tweak[32], bool x_only)
{
    if (!phantom_scalar_valid(tweak)) return false;
    bool negate = x_only && odd(group->point);
    uint8_t point[33];
    memcpy(point, group->point, 33);
    if (negate) point[0] = 2;
    if (!phantom_point_tweak(point, point, tweak)) return false;

    memcpy(group->point, point, 33);
    group->negated ^= negate;
    phantom_scalar_negate_if(group->tweak, negate);
    phantom_scalar_add(group->tweak, group->tweak, tweak);
    return true;
}

static void mask_secret(uint8_t masked[32], const uint8_t secret[32], const uint8_t random[32])
{
    phantom_tagged_hash(masked, "MuSig/aux", &(struct dsdn_view){random, 32}, 1);
    for (int i = 0; i < 32; i++) masked[i] ^= secret[i];
}

/* Derives both halves of a nonce.  The last of the parts points to *half. */
static bool derive_nonce(struct phantom_musig_secret_nonce *secret_nonce, uint8_t nonce[66], const char *tag,
                         const struct dsdn_view *parts, size_t part_cnt, uint8_t *half)
{
    bool valid = true;
    for (size_t i = 0; i < 2; i++) {
        *half = (uint8_t)i;
        hash_to_scalar(secret_nonce->k[i], tag, parts, part_cnt);
        valid &= phantom_point_of(nonce + 33 * i, secret_nonce->k[i]);
    }
    return valid;
}

bool phantom_musig_nonce(struct phantom_musig_secret_nonce *secret_nonce, uint8_t nonce[66],
                         const uint8_t random[32], const struct phantom_musig_nonce_input *input)
{
    uint8_t seed[32], key_len = 33, group_key_len = input->group_key ? 32 : 0, extra_len[4], half;
    uint8_t message_prefix[9] = {input->message.bytes != NULL};
    dsdn_store64_be(message_prefix + 1, input->message.len);
    dsdn_store32_be(extra_len, (uint32_t)input->extra.len);
    if (input->secret)
        mask_secret(seed, input->secret, random);
    else
        memcpy(seed, random, 32);
    struct dsdn_view parts[] = {{seed, 32},
                                {&key_len, 1},
                                {input->key, 33},
                                {&group_key_len, 1},
                                {input->group_key, group_key_len},
                                {message_prefix, message_prefix[0] ? 9 : 1},
                                input->message,
                                {extra_len, 4},
                                input->extra,
                                {&half, 1}};
    memcpy(secret_nonce->key, input->key, 33);
    bool valid = derive_nonce(secret_nonce, nonce, "MuSig/nonce", parts, COUNT(parts), &half);
    sodium_memzero(seed, sizeof seed);
    return valid;
}

bool phantom_musig_nonce_sum(uint8_t sum[66], const uint8_t *nonces, size_t nonce_cnt, size_t *culprit)
{
    for (size_t half = 0; half < 66; half += 33) {
        struct phantom_sum r = {0};
        for (size_t i = 0; i < nonce_cnt; i++)
            if (!phantom_sum_add(&r, nonces + 66 * i + half, NULL)) return blame(culprit, i);
        phantom_sum_get(&r, sum + half);
    }
    return true;
}

bool phantom_musig_session(struct phantom_musig_session *session, const struct phantom_musig_group *group,
                           const uint8_t nonce_sum[66], struct dsdn_view message)
{
    session->group = group;
    struct dsdn_view for_b[] = {{nonce_sum, 66}, {group->point + 1, 32}, message};
    hash_to_scalar(session->b, "MuSig/noncecoef", for_b, COUNT(for_b));

    struct phantom_sum r = {0};
    for (size_t half = 0; half < 66; half += 33)
        if (!sodium_is_zero(nonce_sum + half, 33) &&
            !phantom_sum_add(&r, nonce_sum + half, half ? session->b : NULL))
            return false;
    if (!phantom_sum_get(&r, session->r)) phantom_point_of(session->r, one);

    struct dsdn_view for_e[] = {{session->r + 1, 32}, {group->point + 1, 32}, message};
    hash_to_scalar(session->e, "BIP0340/challenge", for_e, COUNT(for_e));
    return true;
}

/* Computes e * a * g * gacc, the factor of a signer's key.  Returns false if the key is not in the group. */
static bool key_factor(uint8_t factor[32], const struct phantom_musig_session *session, const uint8_t key[33])
{
    const struct phantom_musig_group *group = session->group;
    size_t i = 0;
    while (i < group->key_cnt && memcmp(group->keys + 33 * i, key, 33) != 0) i++;
    if (i == group->key_cnt) return false;
    coefficient(factor, group, key);
    phantom_scalar_multiply(factor, factor, session->e);
    phantom_scalar_negate_if(factor, odd(group->point) != group->negated);
    return true;
}

bool phantom_musig_sign(uint8_t partial[32], struct phantom_musig_secret_nonce *secret_nonce,
                        const uint8_t secret[32], const struct phantom_musig_session *session)
{
    uint8_t nonce[66], key[33], term[32] = {0}, s[32] = {0};
    bool valid = phantom_point_of(nonce, secret_nonce->k[0]) &&
                 phantom_point_of(nonce + 33, secret_nonce->k[1]) && phantom_point_of(key, secret) &&
                 memcmp(key, secret_nonce->key, 33) == 0 && key_factor(term, session, key);
    if (valid) {
        phantom_scalar_multiply(s, session->b, secret_nonce->k[1]);
        phantom_scalar_add(s, s, secret_nonce->k[0]);
        phantom_scalar_negate_if(s, odd(session->r));
        phantom_scalar_multiply(term, term, secret);
        phantom_scalar_add(s, s, term);
        /* A signature that a hardware fault has changed could leak the key. */
        valid = phantom_musig_verify(s, nonce, key, session);
    }
    if (valid) memcpy(partial, s, 32);
    sodium_memzero(secret_nonce, sizeof *secret_nonce);
    sodium_memzero(term, sizeof term);
    sodium_memzero(s, sizeof s);
    return valid;
}

bool phantom_musig_sign_last(uint8_t nonce[66], uint8_t partial[32], const uint8_t secret[32],
                             const uint8_t others[66], const struct phantom_musig_group *group,
                             struct dsdn_view message, const uint8_t *random)
{
    uint8_t seed[32], message_len[8], half, both[2 * 66], sum[66];
    if (random)
        mask_secret(seed, secret, random);
    else
        memcpy(seed, secret, 32);
    dsdn_store64_be(message_len, message.len);
    struct dsdn_view parts[] = {{seed, 32}, {others, 66}, {group->point + 1, 32}, {message_len, 8},
                                message,    {&half, 1}};
    memcpy(both + 66, others, 66);

    struct phantom_musig_secret_nonce secret_nonce;
    struct phantom_musig_session session;
    bool valid = phantom_point_of(secret_nonce.key, secret) &&
                 derive_nonce(&secret_nonce, both, "MuSig/deterministic/nonce", parts, COUNT(parts), &half) &&
                 phantom_musig_nonce_sum(sum, both, 2, NULL) &&
                 phantom_musig_session(&session, group, sum, message) &&
                 phantom_musig_sign(partial, &secret_nonce, secret, &session);
    if (valid) memcpy(nonce, both, 66);
    sodium_memzero(&secret_nonce, sizeof secret_nonce);
    sodium_memzero(seed, sizeof seed);
    return valid;
}

bool phantom_musig_verify(const uint8_t partial[32], const uint8_t nonce[66], const uint8_t key[33],
                          const struct phantom_musig_session *session)
{
    uint8_t factor[32], signed_nonce[66], minus_s[32];
    if (!phantom_scalar_valid(partial) || !key_factor(factor, session, key)) return false;
    memcpy(signed_nonce, nonce, 66);
    signed_nonce[0] ^= odd(session->r); /* the prefixes 2 and 3 are a point and its negation */
    signed_nonce[33] ^= odd(session->r);
    memcpy(minus_s, partial, 32);
    phantom_scalar_negate_if(minus_s, true);

    struct phantom_sum rest = {0};
    phantom_sum_add_base(&rest, minus_s);
    return phantom_sum_add(&rest, signed_nonce, NULL) && phantom_sum_add(&rest, signed_nonce + 33, session->b) &&
           phantom_sum_add(&rest, key, factor) && !rest.finite;
}

bool phantom_musig_finish(uint8_t signature[64], const uint8_t *partials, size_t partial_cnt,
                          const struct phantom_musig_session *session, size_t *culprit)
{
    uint8_t s[32];
    phantom_scalar_multiply(s, session->e, session->group->tweak);
    phantom_scalar_negate_if(s, odd(session->group->point));
    for (size_t i = 0; i < partial_cnt; i++) {
        if (!phantom_scalar_valid(partials + 32 * i)) return blame(culprit, i);
        phantom_scalar_add(s, s, partials + 32 * i);
    }
    memcpy(signature, session->r + 1, 32);
    memcpy(signature + 32, s, 32);
    return true;
}
