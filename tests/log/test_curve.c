/* log/curve.h against libsodium, and where libsodium's own functions do something else than one expects. */
#include "tests/support/group_keys.h"

#include "log/curve.h"
#include "log/schnorr/scalar.h"

static const uint8_t order[32] = {0xed, 0xd3, 0xf5, 0x5c, 0x1a, 0x63, 0x12, 0x58,       0xd6,
                                  0x9c, 0xf7, 0xa2, 0xde, 0xf9, 0xde, 0x14, [31] = 0x10};

/* Numbers at their edges, and any others. */
static void some_number(uint8_t out[32])
{
    random_scalar(out);
    switch (random_below(8)) {
    case 0: scalar_of_id((uint16_t)random_below(3), out); break;
    case 1: scalar_of_id((uint16_t)random_below(65536), out); break;
    case 2:
        memcpy(out, order, 32);
        out[0] = (uint8_t)(out[0] - 1 - random_below(3));
        break;
    case 3: memset(out + random_below(32), 0, 1); break;
    case 4: memset(out + 4, 0xff, 27); break;
    default: break;
    }
}

/* number * point where libsodium can: not for 0. */
static void by_libsodium(const uint8_t number[32], const uint8_t point[32], uint8_t out[32])
{
    if (sodium_is_zero(number, 32))
        memcpy(out, dsdn_curve_identity, 32);
    else
        assert_int_equal(crypto_scalarmult_ed25519_noclamp(out, number, point), 0);
}

static void sums(void **state)
{
    (void)state;
    enum { MOST = 40 };
    for (int round = 0; round < 400; round++) {
        uint8_t numbers[MOST][32], points[MOST][32], want[32], product[32], got[32];
        struct dsdn_curve_term terms[MOST];
        size_t cnt = round % 20 ? random_below(5) : random_below(MOST + 1);
        memcpy(want, dsdn_curve_identity, 32);
        for (size_t i = 0; i < cnt; i++) {
            random_scalar(product);
            assert_int_equal(crypto_scalarmult_ed25519_base_noclamp(points[i], product), 0);
            some_number(numbers[i]);
            if (i && random_below(4) == 0) { /* a term that takes away the one before */
                memcpy(points[i], points[i - 1], 32);
                crypto_core_ed25519_scalar_negate(numbers[i], numbers[i - 1]);
            }
            terms[i] = (struct dsdn_curve_term){numbers[i], points[i]};
            by_libsodium(numbers[i], points[i], product);
            assert_int_equal(crypto_core_ed25519_add(want, want, product), 0);
        }
        assert_true(dsdn_curve_sum(terms, cnt, got));
        assert_memory_equal(got, want, 32);
    }
}

/* Points outside of the subgroup are multiplied as they are: by adding them often enough. */
static void any_point(void **state)
{
    (void)state;
    uint8_t eight[32], point[32], want[32], got[32];
    bad_point(4, eight);
    for (uint16_t n = 0; n < 40; n++) {
        uint8_t number[32];
        scalar_of_id(n, number);
        assert_int_equal(crypto_core_ed25519_add(point, dsdn_curve_base, eight), 0);
        memcpy(want, dsdn_curve_identity, 32);
        for (int i = 0; i < n; i++) assert_int_equal(crypto_core_ed25519_add(want, want, point), 0);
        assert_true(dsdn_curve_sum(&(struct dsdn_curve_term){number, point}, 1, got));
        assert_memory_equal(got, want, 32);
    }
}

/* libsodium adds a point that is not reduced, takes numbers from L on, and drops their bit 255 and carries.
 */
static void refusals(void **state)
{
    (void)state;
    static const uint8_t one[32] = {1};
    uint8_t sum[32], number[32];
    for (size_t i = 0; i < BAD_POINTS; i++) {
        uint8_t point[32];
        bad_point(i, point);
        assert_false(dsdn_key_valid(point));
        bool on_curve = i == 3 || i == 4 || i == 5; /* canonical, and neither the identity nor of order 2 */
        assert_int_equal(dsdn_curve_sum(&(struct dsdn_curve_term){one, point}, 1, sum), on_curve);
    }
    for (int i = 0; i < 5; i++) {
        memcpy(number, order, 32);
        if (i == 0) number[0]--;
        if (i == 2) number[0]++;
        if (i == 3) memset(number, 0xff, 32);
        if (i == 4) memset(number, 0, 31), number[31] = 0x80;
        assert_int_equal(scalar_valid(number), i == 0);
        assert_int_equal(dsdn_curve_sum(&(struct dsdn_curve_term){number, dsdn_curve_base}, 1, sum), i == 0);
    }
}

/* Many keys at once get the verdict of libsodium, wherever the first bad one is. */
static void many_keys(void **state)
{
    (void)state;
    enum { N = 21 };
    for (size_t round = 0; round < 60; round++) {
        uint8_t keys[N][32], scalar[32];
        size_t bad = round % (N + 1);
        for (size_t i = 0; i < N; i++) {
            random_scalar(scalar);
            assert_int_equal(crypto_scalarmult_ed25519_base_noclamp(keys[i], scalar), 0);
        }
        if (bad < N) bad_point(round % BAD_POINTS, keys[bad]);
        for (size_t n = 0; n <= N; n++) assert_int_equal(dsdn_keys_valid(keys[0], n), n < bad ? n : bad);
    }
}

/* "0x" and big-endian digits, of which leading zeros may be left out. */
static void big_endian(const json_t *text, uint8_t *out, size_t len)
{
    const char *digits = json_string_value(text);
    char padded[129];
    assert_non_null(digits);
    digits += 2;
    assert_true(strlen(digits) <= 2 * len && len <= 64);
    snprintf(padded, sizeof padded, "%0*d", (int)(2 * len), 0);
    memcpy(padded + 2 * len - strlen(digits), digits, strlen(digits));
    assert_true(dsdn_hex_decode(padded, len, out));
}

static bool mapped(const json_t *one)
{
    uint8_t uniform[48] = {0}, x[32], y[32], want[32], got[32];
    big_endian(json_array_get(json_object_get(one, "u"), 0), uniform + 16, 32);
    big_endian(json_object_get(json_object_get(one, "P"), "x"), x, 32);
    big_endian(json_object_get(json_object_get(one, "P"), "y"), y, 32);
    for (int i = 0; i < 32; i++) want[i] = y[31 - i];
    want[31] = (uint8_t)(want[31] | x[31] << 7);
    assert_true(dsdn_curve_map(uniform, got));
    assert_memory_equal(got, want, 32);
    return true;
}

static void map(void **state)
{
    (void)state;
    each_vector("h2c-edwards25519_XMD-SHA-512_ELL2_NU", mapped);
}

/* What the map's second step gives is what libsodium gives for the same number and one of the two signs; and
 * bytes that are no number below p count as their remainder. */
static void map_of_any(void **state)
{
    (void)state;
    for (int round = 0; round < 200; round++) {
        uint8_t uniform[48] = {0}, again[48], r[32], got[32], plus[32], minus[32];
        random_bytes(uniform + 16, 32);
        uniform[16] &= 0x3f;
        for (int i = 0; i < 32; i++) r[i] = uniform[47 - i];
        assert_true(dsdn_curve_map(uniform, got));
        assert_int_equal(crypto_core_ed25519_from_uniform(plus, r), 0);
        r[31] |= 0x80;
        assert_int_equal(crypto_core_ed25519_from_uniform(minus, r), 0);
        assert_true(dsdn_equal32(got, plus) || dsdn_equal32(got, minus));
        /* r + 2^n p, for the three places that are folded: 2^256 is 38, 2^255 is 19. */
        memcpy(again, uniform, 48);
        unsigned carry = 0, at = 47 - random_below(17);
        for (unsigned i = 0; i < 32 || carry; i++) {
            unsigned p = i == 0 ? 0xed : i < 31 ? 0xff : i == 31 ? 0x7f : 0;
            if (at < i) break;
            carry += again[at - i] + p;
            again[at - i] = (uint8_t)carry;
            carry >>= 8;
        }
        assert_true(dsdn_curve_map(again, plus));
        assert_memory_equal(plus, got, 32);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sums),      cmocka_unit_test(any_point), cmocka_unit_test(refusals),
        cmocka_unit_test(many_keys), cmocka_unit_test(map),       cmocka_unit_test(map_of_any),
    };
    if (sodium_init() < 0) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
