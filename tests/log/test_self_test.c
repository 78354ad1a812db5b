/* The cases of the start-up self-test (log/ed25519/self_test.h) are constructed here from a seed, with libsodium's
 * group operations only.  Each must be what its description says, and libsodium must give the recorded verdicts.
 * DSDN_PRINT=1 prints the table for log/ed25519/self_test.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "log/ed25519/self_test.h"
#include "log/sign.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

struct point {
    uint8_t bytes[32];
};

static const struct point identity = {{1}};

static struct point add(struct point a, struct point b)
{
    struct point sum;
    assert_int_equal(crypto_core_ed25519_add(sum.bytes, a.bytes, b.bytes), 0);
    return sum;
}

/* For any point of the curve and any 256-bit number, which libsodium's own multiplication refuses. */
static struct point multiply(const uint8_t scalar[32], struct point p)
{
    struct point product = identity;
    for (int bit = 255; bit >= 0; bit--) {
        product = add(product, product);
        if (scalar[bit / 8] >> bit % 8 & 1) product = add(product, p);
    }
    return product;
}

static struct point times(unsigned n, struct point p)
{
    struct point product = identity;
    while (n--) product = add(product, p);
    return product;
}

static bool equal(struct point a, struct point b)
{
    return memcmp(add(a, identity).bytes, add(b, identity).bytes, 32) == 0;
}

static struct point base(void)
{
    struct point b;
    assert_int_equal(crypto_scalarmult_ed25519_base_noclamp(b.bytes, identity.bytes), 0);
    return b;
}

/* The group order L, as (-1 mod L) + 1. */
static void order(uint8_t l[32])
{
    crypto_core_ed25519_scalar_negate(l, identity.bytes);
    sodium_increment(l, 32);
}

/* A point of order eight: L times the first curve point with a small y whose torsion part has that order. */
static struct point torsion(void)
{
    uint8_t l[32];
    order(l);
    for (struct point p = {{2}}, ignored;; p.bytes[0]++) {
        if (crypto_core_ed25519_add(ignored.bytes, p.bytes, p.bytes) != 0) continue;
        struct point t = multiply(l, p);
        if (!equal(times(4, t), identity)) return t;
    }
}

static void hash_to_scalar(const void *bytes, size_t len, uint8_t scalar[32])
{
    uint8_t digest[64];
    crypto_hash_sha512(digest, bytes, len);
    crypto_core_ed25519_scalar_reduce(scalar, digest);
}

/* Points of small order have a second encoding: y + p where y is 0 or 1, or the sign of x where x is 0. */
enum encoding { CANONICAL, PLUS_P, NEGATIVE_ZERO };

/* [secret]B + [torsion]T; without a secret the point has small order. */
struct recipe {
    bool secret;
    unsigned torsion;
    enum encoding encoding;
};

static struct point make_point(struct recipe r, const char *name, size_t number, uint8_t secret[32])
{
    char seed[64];
    hash_to_scalar(seed, (size_t)snprintf(seed, sizeof seed, "dsdn self-test %s %zu", name, number), secret);
    if (!r.secret) memset(secret, 0, 32);
    struct point p = add(multiply(secret, base()), times(r.torsion, torsion())), canonical = p;
    if (r.encoding == NEGATIVE_ZERO) p.bytes[31] |= 0x80;
    if (r.encoding == PLUS_P) {
        p.bytes[0] += 0xed;
        memset(p.bytes + 1, 0xff, 30);
        p.bytes[31] |= 0x7f;
    }
    assert_true(equal(p, canonical));
    return p;
}

/* Which form of [S]B = R + [k]A is true: the plain one (and so both), only the one multiplied by 8, or none. */
enum holds { PLAIN, COFACTORED, NEITHER };

static const struct kind {
    const char *text;
    struct recipe a, r;
    enum holds holds;
    unsigned orders; /* added to S: so many times L */
    bool reencoded;  /* k is the hash over the canonical encoding of R */
    enum { AS_SIGNED, R_FLIPPED, S_IS_L } damage;
    bool valid_key, equation;
} kinds[DSDN_EDGE_CASES] = {
#define PRIME          {true, 0, CANONICAL}
#define MIXED(torsion) {true, torsion, CANONICAL}
#define SMALL(t, e)    {false, t, e}
    {"valid", PRIME, PRIME, .valid_key = true, .equation = true},
    {"A and R of mixed order, the equation holds: libsodium accepts, the rule does not", MIXED(1), MIXED(3),
     .equation = true},
    {"A and R of mixed order, only the cofactored equation holds", MIXED(1), MIXED(3), .holds = COFACTORED},
    {"A and R of small order, S = 0", SMALL(1, CANONICAL), SMALL(5, CANONICAL), .holds = PLAIN},
    {"S + L of a valid signature", PRIME, PRIME, .orders = 1, .valid_key = true},
    {"S + 2L of a valid signature", PRIME, PRIME, .orders = 2, .valid_key = true},
    {"S + 14L of a valid signature: the top bits are set", PRIME, PRIME, .orders = 14, .valid_key = true},
    {"S = L", PRIME, PRIME, NEITHER, .damage = S_IS_L, .valid_key = true},
    {"R is y = 1 with the sign of x set", PRIME, SMALL(0, NEGATIVE_ZERO), .valid_key = true},
    {"one bit of R flipped", PRIME, PRIME, NEITHER, .damage = R_FLIPPED, .valid_key = true},
    {"A of small order, not canonical", SMALL(2, PLUS_P), SMALL(6, CANONICAL), .holds = PLAIN},
    {"R of small order and not canonical, holds for the re-encoded R only", MIXED(1), SMALL(2, PLUS_P),
     .reencoded = true},
    {"A of small order, R of prime order", SMALL(2, CANONICAL), PRIME, .holds = PLAIN},
    {"A of mixed order, only the cofactored equation holds", MIXED(3), PRIME, .holds = COFACTORED},
    {"A of mixed order, the equation holds: libsodium accepts, the rule does not", MIXED(4), PRIME,
     .equation = true},
    {"good A, R of mixed order, only the cofactored equation holds", PRIME, MIXED(1), COFACTORED,
     .valid_key = true},
    {"good A, R not canonical", PRIME, SMALL(0, PLUS_P), .valid_key = true},
    {"good A, R the identity: RFC 8032 accepts, the rule does not", PRIME, SMALL(0, CANONICAL),
     .valid_key = true},
};

struct made {
    struct point a;
    uint8_t signature[64], message[6];
};

/* Signs the messages "dsdn", number, 0, 1, ... until the equation holds in the wanted form. */
static struct made construct(size_t number)
{
    const struct kind *kind = &kinds[number];
    uint8_t a[32], r[32], k[32], l[32], hashed[70];
    struct made m = {.a = make_point(kind->a, "key", number, a), .message = {'d', 's', 'd', 'n', (uint8_t)number}};
    struct point nonce = make_point(kind->r, "nonce", number, r);
    uint8_t *s = m.signature + 32;
    order(l);
    for (;; m.message[5]++) {
        memcpy(hashed, kind->reencoded ? add(nonce, identity).bytes : nonce.bytes, 32);
        memcpy(hashed + 32, m.a.bytes, 32);
        memcpy(hashed + 64, m.message, sizeof m.message);
        hash_to_scalar(hashed, sizeof hashed, k);
        crypto_core_ed25519_scalar_mul(s, k, a);
        crypto_core_ed25519_scalar_add(s, s, r);
        struct point left = multiply(s, base()), right = add(nonce, multiply(k, m.a));
        assert_true(equal(times(8, left), times(8, right)));
        if (equal(left, right) == (kind->holds != COFACTORED)) break;
        assert_true(m.message[5] < 255);
    }
    memcpy(m.signature, nonce.bytes, 32);
    for (unsigned i = 0; i < kind->orders; i++) sodium_add(s, l, 32);
    if (kind->damage == R_FLIPPED) m.signature[31] ^= 0x80; /* still a point: -R */
    if (kind->damage == S_IS_L) memcpy(s, l, 32);
    return m;
}

static void print(const struct kind *kind, const struct made *m)
{
    char hex[4][65];
    dsdn_hex_encode(m->a.bytes, 32, hex[0]);
    dsdn_hex_encode(m->signature, 32, hex[1]);
    dsdn_hex_encode(m->signature + 32, 32, hex[2]);
    dsdn_hex_encode(m->message, sizeof m->message, hex[3]);
    printf("    {/* %s */\n     \"%s\",\n     \"%s\"\n     \"%s\",\n     \"%s\", %s, %s},\n", kind->text, hex[0], hex[1],
           hex[2], hex[3], kind->valid_key ? "true" : "false", kind->equation ? "true" : "false");
}

static void same_hex(const char *recorded, const uint8_t *bytes, size_t len)
{
    char hex[129];
    dsdn_hex_encode(bytes, len, hex);
    assert_string_equal(recorded, hex);
}

static void the_cases_are_what_they_claim(void **state)
{
    uint8_t l[32];
    (void)state;
    order(l);
    for (size_t i = 0; i < DSDN_EDGE_CASES; i++) {
        const struct dsdn_edge_case *recorded = &dsdn_edge_cases[i];
        struct made m = construct(i);
        if (getenv("DSDN_PRINT")) {
            print(&kinds[i], &m);
            continue;
        }
        same_hex(recorded->key, m.a.bytes, 32);
        same_hex(recorded->signature, m.signature, 64);
        same_hex(recorded->message, m.message, sizeof m.message);
        assert_int_equal(recorded->equation, kinds[i].equation);
        assert_int_equal(recorded->valid_key, kinds[i].valid_key);
        assert_int_equal(recorded->equation,
                         crypto_sign_verify_detached(m.signature, m.message, sizeof m.message, m.a.bytes) == 0);
        /* By multiplication: some releases of crypto_core_ed25519_is_valid_point miss a part of order two. */
        assert_int_equal(recorded->valid_key, equal(multiply(l, m.a), identity) && !equal(m.a, identity));
    }
}

static void the_self_test_passes(void **state)
{
    (void)state;
    assert_int_equal(dsdn_sign_self_test(NULL), DSDN_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_cases_are_what_they_claim),
                                       cmocka_unit_test(the_self_test_passes)};
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
