/* All vectors of BIP-327, the edges of the scalar arithmetic, and a session of 128 signers. */
#include "products/phantom/crypto/musig.h"
#include "tests/phantom/wallet_vectors.h"

#include <secp256k1_schnorrsig.h>

static json_t *at(json_t *list, json_t *index)
{
    return json_array_get(list, (size_t)json_integer_value(index));
}

/* Concatenates the entries of `list` that `indices` names. */
static size_t pick(json_t *list, json_t *indices, uint8_t *out)
{
    for (size_t i = 0; i < json_array_size(indices); i++)
        out += unhex(at(list, json_array_get(indices, i)), out).len;
    return json_array_size(indices);
}

/* Asserts that the case expects this failure.  `contribution` is NULL for an error that blames nobody. */
static void assert_error(json_t *c, const char *contribution, size_t culprit)
{
    json_t *error = GET(c, "error");
    assert_string_equal(json_string_value(GET(error, "type")), contribution ? "invalid_contribution" : "value");
    if (contribution) assert_string_equal(json_string_value(GET(error, "contrib")), contribution);
    if (json_is_integer(GET(error, "signer"))) assert_int_equal(json_integer_value(GET(error, "signer")), culprit);
}

/* Returns false if the keys or tweaks of the case fail, as the case says they must. */
static bool make_group(json_t *context, json_t *c, struct phantom_musig_group *group)
{
    static uint8_t keys[8 * 33];
    size_t culprit, key_cnt = pick(GET(context, "pubkeys"), GET(c, "key_indices"), keys);
    if (!phantom_musig_group(group, keys, key_cnt, &culprit)) return assert_error(c, "pubkey", culprit), false;
    for (size_t i = 0; i < json_array_size(GET(c, "is_xonly")); i++) {
        uint8_t tweak[32];
        unhex(GET(c, "tweaks") ? json_array_get(GET(c, "tweaks"), i)
                               : at(GET(context, "tweaks"), json_array_get(GET(c, "tweak_indices"), i)),
              tweak);
        if (!phantom_musig_tweak(group, tweak, json_is_true(json_array_get(GET(c, "is_xonly"), i))))
            return assert_error(c, NULL, 0), false;
    }
    return true;
}

/* The context's single value, or the entry of its list that the case names. */
static json_t *chosen(json_t *context, json_t *c, const char *name)
{
    char list[32], index[32];
    snprintf(list, sizeof list, "%ss", name);
    snprintf(index, sizeof index, "%s_index", name);
    return GET(context, name) ? GET(context, name) : at(GET(context, list), GET(c, index));
}

static bool verifies(const uint8_t signature[64], struct dsdn_view message, const struct phantom_musig_group *g)
{
    secp256k1_xonly_pubkey key;
    return secp256k1_xonly_pubkey_parse(phantom_curve(), &key, g->point + 1) &&
           secp256k1_schnorrsig_verify(phantom_curve(), signature, message.bytes, message.len, &key);
}

static void key_sort(json_t *context, json_t *c)
{
    (void)context;
    uint8_t keys[6 * 33];
    for (size_t i = 0; i < 6; i++) unhex(json_array_get(GET(c, "pubkeys"), i), keys + 33 * i);
    phantom_musig_sort(keys, 6);
    for (size_t i = 0; i < 6; i++) assert_hex(keys + 33 * i, json_array_get(GET(c, "sorted_pubkeys"), i));
}

static void key_agg(json_t *context, json_t *c)
{
    struct phantom_musig_group group;
    if (make_group(context, c, &group)) assert_hex(group.point + 1, GET(c, "expected"));
}

static void nonce_gen(json_t *context, json_t *c)
{
    (void)context;
    uint8_t b[6][64], nonce[66];
    struct phantom_musig_secret_nonce secret_nonce;
    struct phantom_musig_nonce_input input = {.key = unhex(GET(c, "pk"), b[0]).bytes,
                                              .secret = unhex(GET(c, "sk"), b[1]).bytes,
                                              .group_key = unhex(GET(c, "aggpk"), b[2]).bytes,
                                              .message = unhex(GET(c, "msg"), b[3]),
                                              .extra = unhex(GET(c, "extra_in"), b[4])};
    assert_true(phantom_musig_nonce(&secret_nonce, nonce, unhex(GET(c, "rand_"), b[5]).bytes, &input));
    assert_hex((uint8_t *)&secret_nonce, GET(c, "expected_secnonce"));
    assert_hex(nonce, GET(c, "expected_pubnonce"));
}

static void nonce_agg(json_t *context, json_t *c)
{
    uint8_t nonces[4 * 66], sum[66];
    size_t culprit, cnt = pick(GET(context, "pnonces"), GET(c, "pnonce_indices"), nonces);
    if (phantom_musig_nonce_sum(sum, nonces, cnt, &culprit))
        assert_hex(sum, GET(c, "expected"));
    else
        assert_error(c, "pubnonce", culprit);
}

static void sign_verify(json_t *context, json_t *c)
{
    struct phantom_musig_group group;
    struct phantom_musig_session session;
    struct phantom_musig_secret_nonce secret_nonce;
    uint8_t nonces[4 * 66], sum[66], message[64], secret[32], partial[32];
    if (!make_group(context, c, &group)) return;
    size_t culprit, cnt = pick(GET(context, "pnonces"), GET(c, "nonce_indices"), nonces);
    if (!cnt) unhex(chosen(context, c, "aggnonce"), sum);
    if (cnt && !phantom_musig_nonce_sum(sum, nonces, cnt, &culprit)) {
        assert_error(c, "pubnonce", culprit);
        return;
    }
    if (!phantom_musig_session(&session, &group, sum, unhex(chosen(context, c, "msg"), message))) {
        assert_error(c, "aggnonce", 0);
        return;
    }
    size_t signer = (size_t)json_integer_value(GET(c, "signer_index"));
    if (unhex(GET(c, "sig"), partial).len) {
        assert_false(phantom_musig_verify(partial, nonces + 66 * signer, group.keys + 33 * signer, &session));
        return;
    }
    unhex(GET(context, "sk"), secret);
    unhex(chosen(context, c, "secnonce"), (uint8_t *)&secret_nonce);
    if (phantom_musig_sign(partial, &secret_nonce, secret, &session)) {
        assert_hex(partial, GET(c, "expected"));
        assert_true(phantom_musig_verify(partial, nonces + 66 * signer, group.keys + 33 * signer, &session));
    } else {
        assert_error(c, NULL, 0);
    }
    assert_false(phantom_musig_sign(partial, &secret_nonce, secret, &session));
}

static void det_sign(json_t *context, json_t *c)
{
    struct phantom_musig_group group;
    uint8_t secret[32], others[66], message[64], random[32], nonce[66], partial[32];
    if (!make_group(context, c, &group)) return;
    unhex(GET(context, "sk"), secret);
    unhex(GET(c, "aggothernonce"), others);
    if (phantom_musig_sign_last(nonce, partial, secret, others, &group, unhex(chosen(context, c, "msg"), message),
                                unhex(GET(c, "rand"), random).bytes)) {
        assert_hex(nonce, json_array_get(GET(c, "expected"), 0));
        assert_hex(partial, json_array_get(GET(c, "expected"), 1));
    } else {
        assert_error(c, phantom_point_valid(others) ? NULL : "aggothernonce", 0);
    }
}

static void sig_agg(json_t *context, json_t *c)
{
    struct phantom_musig_group group;
    struct phantom_musig_session session;
    uint8_t sum[66], buffer[32], partials[2 * 32], signature[64];
    assert_true(make_group(context, c, &group));
    unhex(GET(c, "aggnonce"), sum);
    struct dsdn_view message = unhex(GET(context, "msg"), buffer);
    assert_true(phantom_musig_session(&session, &group, sum, message));
    size_t culprit, cnt = pick(GET(context, "psigs"), GET(c, "psig_indices"), partials);
    if (phantom_musig_finish(signature, partials, cnt, &session, &culprit)) {
        assert_hex(signature, GET(c, "expected"));
        assert_true(verifies(signature, message, &group));
    } else {
        assert_error(c, "psig", culprit);
    }
}

static void test_vectors(void **state)
{
    (void)state;
    each_case("bip327-key_sort", 1, key_sort);
    each_case("bip327-key_agg", 7, key_agg);
    each_case("bip327-nonce_gen", 3, nonce_gen);
    each_case("bip327-nonce_agg", 4, nonce_agg);
    each_case("bip327-sign_verify", 12, sign_verify);
    each_case("bip327-tweak", 5, sign_verify);
    each_case("bip327-det_sign", 7, det_sign);
    each_case("bip327-sig_agg", 4, sig_agg);
}

static void test_scalars_wrap_at_the_order(void **state)
{
    (void)state;
    const uint8_t zero[32] = {0}, one[32] = {[31] = 1};
    uint8_t last[32] = {[31] = 1}, a[32] = {0};
    phantom_scalar_negate_if(a, true);
    assert_memory_equal(a, zero, 32);
    phantom_scalar_negate_if(last, true);
    assert_true(phantom_scalar_valid(last));
    phantom_scalar_add(a, last, one);
    assert_memory_equal(a, zero, 32);
    phantom_scalar_add(a, last, last); /* carries out of 256 bits */
    phantom_scalar_add(a, a, one);
    assert_memory_equal(a, last, 32);
    phantom_scalar_multiply(a, a, a);
    assert_memory_equal(a, one, 32);
    phantom_scalar_multiply(a, last, zero);
    assert_memory_equal(a, zero, 32);
    last[31]++;
    assert_false(phantom_scalar_valid(last));
    phantom_scalar_reduce(last);
    assert_memory_equal(last, zero, 32);
}

static void test_128_signers_with_x_only_keys(void **state)
{
    (void)state;
    enum { N = 128 };
    static uint8_t secrets[N][32], keys[N * 33], nonces[N * 66], partials[N * 32];
    static struct phantom_musig_secret_nonce secret_nonces[N];
    struct dsdn_view message = {(const uint8_t *)"data root", 9};
    struct phantom_musig_group group;
    struct phantom_musig_session session;
    uint8_t sum[66], signature[64];
    for (size_t i = 0; i < N; i++) {
        memset(secrets[i], (int)i + 1, 32);
        assert_true(phantom_point_even(keys + 33 * i, secrets[i]));
        struct phantom_musig_nonce_input input = {.key = keys + 33 * i, .message = message};
        assert_true(phantom_musig_nonce(&secret_nonces[i], nonces + 66 * i, secrets[i], &input));
    }
    assert_true(phantom_musig_group(&group, keys, N, NULL));
    assert_true(phantom_musig_nonce_sum(sum, nonces, N, NULL));
    assert_true(phantom_musig_session(&session, &group, sum, message));
    for (size_t i = 0; i < N; i++)
        assert_true(phantom_musig_sign(partials + 32 * i, &secret_nonces[i], secrets[i], &session));
    assert_true(phantom_musig_finish(signature, partials, N, &session, NULL));
    assert_true(verifies(signature, message, &group));
    assert_true(phantom_musig_finish(signature, partials, N - 1, &session, NULL));
    assert_false(verifies(signature, message, &group));
}

static void test_signing_and_verifying_refuse_each_invalid_input(void **state)
{
    static const uint8_t secrets[3][32] = {{1}, {2}, {0}};
    const struct dsdn_view text = {secrets[0], 32};
    uint8_t members[66], own[66], partial[32], invalid[33];
    struct phantom_musig_group pair;
    struct phantom_musig_session signing;
    struct phantom_musig_secret_nonce secret_nonce;
    (void)state;
    memset(invalid, 0xff, sizeof invalid);
    assert_true(phantom_point_of(members, secrets[0]) && phantom_point_of(members + 33, secrets[1]));
    assert_false(phantom_musig_group(&pair, members, 0, NULL));
    assert_true(phantom_musig_group(&pair, members, 2, NULL));
    for (int signer = 2; signer >= 0; signer--) { /* the nonce is the first member's */
        assert_true(phantom_musig_nonce(&secret_nonce, own, invalid,
                                        &(struct phantom_musig_nonce_input){.key = members}));
        assert_true(phantom_musig_session(&signing, &pair, own, text));
        assert_int_equal(phantom_musig_sign(partial, &secret_nonce, secrets[signer], &signing), signer == 0);
    }
    assert_true(phantom_musig_verify(partial, own, members, &signing));
    assert_false(phantom_musig_verify(invalid, own, members, &signing));
    assert_false(phantom_musig_verify(partial, own, pair.point, &signing));
    for (size_t half = 0; half < 66; half += 33) {
        uint8_t damaged[66];
        memcpy(damaged, own, 66);
        memcpy(damaged + half + 1, invalid, 32);
        assert_false(phantom_musig_verify(partial, damaged, members, &signing));
    }
    assert_false(phantom_musig_sign_last(own, partial, secrets[2], members, &pair, text, NULL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_vectors), cmocka_unit_test(test_scalars_wrap_at_the_order),
        cmocka_unit_test(test_128_signers_with_x_only_keys),
        cmocka_unit_test(test_signing_and_verifying_refuse_each_invalid_input)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
