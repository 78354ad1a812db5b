#include "products/phantom/crypto/curve.h"

#include <pthread.h>
#include <secp256k1_ecdh.h>
#include <sodium.h>

static const uint8_t order[32] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff,
                                  0xff, 0xff, 0xff, 0xff, 0xfe, 0xba, 0xae, 0xdc, 0xe6, 0xaf, 0x48,
                                  0xa0, 0x3b, 0xbf, 0xd2, 0x5e, 0x8c, 0xd0, 0x36, 0x41, 0x41};

static secp256k1_context *context;

static void create_context(void)
{
    context = secp256k1_context_create(SECP256K1_CONTEXT_NONE);
}

const secp256k1_context *phantom_curve(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, create_context);
    return context;
}

void phantom_curve_blind(const uint8_t random[32])
{
    phantom_curve();
    int done = secp256k1_context_randomize(context, random);
    (void)done; /* fails only for the library's static context */
}

void phantom_tagged_hash(uint8_t hash[32], const char *tag, const struct dsdn_view *parts, size_t part_cnt)
{
    uint8_t prefix[32];
    crypto_hash_sha256_state state;
    crypto_hash_sha256(prefix, (const uint8_t *)tag, strlen(tag));
    crypto_hash_sha256_init(&state);
    crypto_hash_sha256_update(&state, prefix, 32);
    crypto_hash_sha256_update(&state, prefix, 32);
    for (size_t i = 0; i < part_cnt; i++)
        if (parts[i].len) crypto_hash_sha256_update(&state, parts[i].bytes, parts[i].len);
    crypto_hash_sha256_final(&state, hash); /* wipes the state */
}

/* Computes a - b modulo 2^256 and returns the borrow. */
static unsigned subtract(uint8_t difference[32], const uint8_t a[32], const uint8_t b[32])
{
    unsigned borrow = 0;
    for (int i = 31; i >= 0; i--) {
        unsigned digit = (unsigned)a[i] - b[i] - borrow;
        difference[i] = (uint8_t)digit;
        borrow = digit >> 8 & 1;
    }
    return borrow;
}

/* Copies `from` if flag is 1 and wipes it.  The volatile mask keeps the compiler from making a branch. */
static void move_if(uint8_t to[32], uint8_t from[32], unsigned flag)
{
    volatile uint8_t hidden = (uint8_t)(0u - flag);
    uint8_t mask = hidden;
    for (int i = 0; i < 32; i++) to[i] ^= (uint8_t)(mask & (to[i] ^ from[i]));
    sodium_memzero(from, 32);
}

bool phantom_scalar_valid(const uint8_t a[32])
{
    uint8_t difference[32];
    unsigned below = subtract(difference, a, order);
    sodium_memzero(difference, 32);
    return below;
}

static void reduce(uint8_t a[32], unsigned carry)
{
    uint8_t difference[32];
    unsigned below = subtract(difference, a, order);
    move_if(a, difference, carry | (below ^ 1));
}

void phantom_scalar_reduce(uint8_t a[32])
{
    reduce(a, 0);
}

void phantom_scalar_add(uint8_t sum[32], const uint8_t a[32], const uint8_t b[32])
{
    unsigned carry = 0;
    for (int i = 31; i >= 0; i--) {
        carry += (unsigned)a[i] + b[i];
        sum[i] = (uint8_t)carry;
        carry >>= 8;
    }
    reduce(sum, carry);
}

void phantom_scalar_multiply(uint8_t product[32], const uint8_t a[32], const uint8_t b[32])
{
    uint8_t result[32];
    memcpy(result, a, 32);
    int nonzero = secp256k1_ec_seckey_tweak_mul(phantom_curve(), result, b);
    memset(product, 0, 32);
    move_if(product, result, (unsigned)nonzero);
}

void phantom_scalar_negate_if(uint8_t a[32], bool negate)
{
    uint8_t negated[32];
    subtract(negated, order, a);
    reduce(negated, 0);
    move_if(a, negated, negate);
}

static void serialize(uint8_t point[33], const secp256k1_pubkey *parsed)
{
    size_t len = 33;
    secp256k1_ec_pubkey_serialize(phantom_curve(), point, &len, parsed, SECP256K1_EC_COMPRESSED);
}

bool phantom_point_of(uint8_t point[33], const uint8_t secret[32])
{
    secp256k1_pubkey parsed;
    if (!secp256k1_ec_pubkey_create(phantom_curve(), &parsed, secret)) return false;
    serialize(point, &parsed);
    return true;
}

bool phantom_point_even(uint8_t point[33], uint8_t secret[32])
{
    if (!phantom_point_of(point, secret)) return false;
    phantom_scalar_negate_if(secret, point[0] & 1);
    point[0] = 2;
    return true;
}

static int compress(unsigned char *point, const unsigned char *x, const unsigned char *y, void *unused)
{
    (void)unused;
    point[0] = (uint8_t)(2 | (y[31] & 1));
    memcpy(point + 1, x, 32);
    return 1;
}

/* secp256k1_ec_pubkey_tweak_mul is not constant-time, so this uses ECDH without its hash. */
bool phantom_point_shared(uint8_t point[33], const uint8_t secret[32], const uint8_t other[33])
{
    secp256k1_pubkey parsed;
    return secp256k1_ec_pubkey_parse(phantom_curve(), &parsed, other, 33) &&
           secp256k1_ecdh(phantom_curve(), point, &parsed, secret, compress, NULL);
}

bool phantom_point_valid(const uint8_t point[33])
{
    secp256k1_pubkey parsed;
    return secp256k1_ec_pubkey_parse(phantom_curve(), &parsed, point, 33);
}

static void accumulate(struct phantom_sum *sum, const secp256k1_pubkey *term)
{
    if (!sum->finite) {
        *sum = (struct phantom_sum){true, *term};
        return;
    }
    secp256k1_pubkey before = sum->point;
    const secp256k1_pubkey *terms[] = {&before, term};
    sum->finite = secp256k1_ec_pubkey_combine(phantom_curve(), &sum->point, terms, 2);
}

bool phantom_sum_add(struct phantom_sum *sum, const uint8_t point[33], const uint8_t *factor)
{
    secp256k1_pubkey term;
    if (!secp256k1_ec_pubkey_parse(phantom_curve(), &term, point, 33)) return false;
    if (!factor || secp256k1_ec_pubkey_tweak_mul(phantom_curve(), &term, factor)) accumulate(sum, &term);
    return true;
}

void phantom_sum_add_base(struct phantom_sum *sum, const uint8_t factor[32])
{
    secp256k1_pubkey term;
    if (secp256k1_ec_pubkey_create(phantom_curve(), &term, factor)) accumulate(sum, &term);
}

bool phantom_sum_get(const struct phantom_sum *sum, uint8_t point[33])
{
    if (sum->finite)
        serialize(point, &sum->point);
    else
        memset(point, 0, 33);
    return sum->finite;
}

bool phantom_point_tweak(uint8_t tweaked[33], const uint8_t point[33], const uint8_t tweak[32])
{
    struct phantom_sum sum = {0};
    phantom_sum_add_base(&sum, tweak);
    return phantom_sum_add(&sum, point, NULL) && phantom_sum_get(&sum, tweaked);
}
