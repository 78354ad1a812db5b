/* SHA-256 and SHA-512 (FIPS 180-4). */
#include "products/audit/browser/portable/crypto.h"

#include "log/hash/constants.h"

#define RIGHT(x, n) ((x) >> (n) | (x) << (8 * sizeof(x) - (n)))

/* ---- SHA-256 ---- */

static void sha256_block(uint32_t state[8], const uint8_t *block)
{
    uint32_t w[16], a = state[0], b = state[1], c = state[2], d = state[3], e = state[4], f = state[5], g = state[6], h = state[7];
#pragma GCC unroll 64
    for (size_t i = 0; i < 64; i++) {
        if (i < 16) {
            w[i] = dsdn_load32(block + 4 * i);
            w[i] = (RIGHT(w[i], 8) & 0xff00ff00) | (RIGHT(w[i], 24) & 0x00ff00ff); /* WebAssembly cannot swap bytes */
        } else {
            uint32_t x = w[(i + 1) % 16], y = w[(i + 14) % 16];
            w[i % 16] += (RIGHT(x, 7) ^ RIGHT(x, 18) ^ x >> 3) + w[(i + 9) % 16] + (RIGHT(y, 17) ^ RIGHT(y, 19) ^ y >> 10);
        }
        uint32_t t1 = h + w[i % 16] + round_constants[i] + (g ^ (e & (f ^ g))) + (RIGHT(e, 6) ^ RIGHT(e, 11) ^ RIGHT(e, 25));
        uint32_t t2 = (RIGHT(a, 2) ^ RIGHT(a, 13) ^ RIGHT(a, 22)) + (b ^ ((a ^ b) & (b ^ c)));
        h = g, g = f, f = e, e = d + t1;
        d = c, c = b, b = a, a = t1 + t2;
    }
    state[0] += a, state[1] += b, state[2] += c, state[3] += d;
    state[4] += e, state[5] += f, state[6] += g, state[7] += h;
}

void portable_sha256_init(struct portable_sha256 *s)
{
    memcpy(s->h, initial_state, sizeof s->h);
    s->Nl = s->Nh = s->num = 0;
}

void portable_sha256_update(struct portable_sha256 *s, const uint8_t *bytes, size_t len)
{
    uint64_t bits = ((uint64_t)s->Nh << 32 | s->Nl) + (uint64_t)len * 8;
    s->Nl = (uint32_t)bits;
    s->Nh = (uint32_t)(bits >> 32);
    while (len) {
        size_t part = len < 64 - s->num ? len : 64 - s->num;
        const uint8_t *block = part == 64 ? bytes : s->block;
        if (part < 64) memcpy(s->block + s->num, bytes, part);
        s->num = (s->num + (uint32_t)part) % 64;
        if (!s->num) sha256_block(s->h, block);
        bytes += part;
        len -= part;
    }
}

void portable_sha256_final(struct portable_sha256 *s, uint8_t out[32])
{
    s->block[s->num++] = 0x80;
    memset(s->block + s->num, 0, 64 - s->num);
    if (s->num > 56) {
        sha256_block(s->h, s->block);
        memset(s->block, 0, 56);
    }
    dsdn_store32_be(s->block + 56, s->Nh);
    dsdn_store32_be(s->block + 60, s->Nl);
    sha256_block(s->h, s->block);
    for (size_t i = 0; i < 8; i++) dsdn_store32_be(out + 4 * i, s->h[i]);
}

/* ---- SHA-512; only keys, proofs and a few messages need it, so it is short instead of fast ---- */

static const uint64_t sha512_constants[80] = {
    0x428a2f98d728ae22, 0x7137449123ef65cd, 0xb5c0fbcfec4d3b2f, 0xe9b5dba58189dbbc, 0x3956c25bf348b538,
    0x59f111f1b605d019, 0x923f82a4af194f9b, 0xab1c5ed5da6d8118, 0xd807aa98a3030242, 0x12835b0145706fbe,
    0x243185be4ee4b28c, 0x550c7dc3d5ffb4e2, 0x72be5d74f27b896f, 0x80deb1fe3b1696b1, 0x9bdc06a725c71235,
    0xc19bf174cf692694, 0xe49b69c19ef14ad2, 0xefbe4786384f25e3, 0x0fc19dc68b8cd5b5, 0x240ca1cc77ac9c65,
    0x2de92c6f592b0275, 0x4a7484aa6ea6e483, 0x5cb0a9dcbd41fbd4, 0x76f988da831153b5, 0x983e5152ee66dfab,
    0xa831c66d2db43210, 0xb00327c898fb213f, 0xbf597fc7beef0ee4, 0xc6e00bf33da88fc2, 0xd5a79147930aa725,
    0x06ca6351e003826f, 0x142929670a0e6e70, 0x27b70a8546d22ffc, 0x2e1b21385c26c926, 0x4d2c6dfc5ac42aed,
    0x53380d139d95b3df, 0x650a73548baf63de, 0x766a0abb3c77b2a8, 0x81c2c92e47edaee6, 0x92722c851482353b,
    0xa2bfe8a14cf10364, 0xa81a664bbc423001, 0xc24b8b70d0f89791, 0xc76c51a30654be30, 0xd192e819d6ef5218,
    0xd69906245565a910, 0xf40e35855771202a, 0x106aa07032bbd1b8, 0x19a4c116b8d2d0c8, 0x1e376c085141ab53,
    0x2748774cdf8eeb99, 0x34b0bcb5e19b48a8, 0x391c0cb3c5c95a63, 0x4ed8aa4ae3418acb, 0x5b9cca4f7763e373,
    0x682e6ff3d6b2b8a3, 0x748f82ee5defb2fc, 0x78a5636f43172f60, 0x84c87814a1f0ab72, 0x8cc702081a6439ec,
    0x90befffa23631e28, 0xa4506cebde82bde9, 0xbef9a3f7b2c67915, 0xc67178f2e372532b, 0xca273eceea26619c,
    0xd186b8c721c0c207, 0xeada7dd6cde0eb1e, 0xf57d4f7fee6ed178, 0x06f067aa72176fba, 0x0a637dc5a2c898a6,
    0x113f9804bef90dae, 0x1b710b35131c471b, 0x28db77f523047d84, 0x32caab7b40c72493, 0x3c9ebe0a15c9bebc,
    0x431d67c49c100d4c, 0x4cc5d4becb3e42b6, 0x597f299cfc657e2a, 0x5fcb6fab3ad6faec, 0x6c44198c4a475817};
static const uint64_t sha512_init[8] = {0x6a09e667f3bcc908, 0xbb67ae8584caa73b, 0x3c6ef372fe94f82b,
                                        0xa54ff53a5f1d36f1, 0x510e527fade682d1, 0x9b05688c2b3e6c1f,
                                        0x1f83d9abfb41bd6b, 0x5be0cd19137e2179};

static void sha512_block(uint64_t state[8], const uint8_t *block)
{
    uint64_t w[80], a = state[0], b = state[1], c = state[2], d = state[3], e = state[4], f = state[5], g = state[6], h = state[7];
    for (size_t i = 0; i < 16; i++) w[i] = dsdn_load64_be(block + 8 * i);
    for (size_t i = 16; i < 80; i++) {
        uint64_t x = w[i - 15], y = w[i - 2];
        w[i] = w[i - 16] + (RIGHT(x, 1) ^ RIGHT(x, 8) ^ x >> 7) + w[i - 7] + (RIGHT(y, 19) ^ RIGHT(y, 61) ^ y >> 6);
    }
    for (size_t i = 0; i < 80; i++) {
        uint64_t t1 = h + w[i] + sha512_constants[i] + (g ^ (e & (f ^ g))) + (RIGHT(e, 14) ^ RIGHT(e, 18) ^ RIGHT(e, 41));
        uint64_t t2 = (RIGHT(a, 28) ^ RIGHT(a, 34) ^ RIGHT(a, 39)) + (b ^ ((a ^ b) & (b ^ c)));
        h = g, g = f, f = e, e = d + t1;
        d = c, c = b, b = a, a = t1 + t2;
    }
    state[0] += a, state[1] += b, state[2] += c, state[3] += d;
    state[4] += e, state[5] += f, state[6] += g, state[7] += h;
}

void portable_sha512_init(struct portable_sha512 *s)
{
    memcpy(s->h, sha512_init, sizeof s->h);
    s->len = 0;
}

void portable_sha512_update(struct portable_sha512 *s, const uint8_t *bytes, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        s->block[s->len++ % 128] = bytes[i];
        if (s->len % 128 == 0) sha512_block(s->h, s->block);
    }
}

void portable_sha512_final(struct portable_sha512 *s, uint8_t out[64])
{
    static const uint8_t padding[128] = {0x80};
    uint8_t bits[16] = {0};
    dsdn_store64_be(bits + 8, s->len * 8);
    portable_sha512_update(s, padding, 128 - (size_t)((s->len + 16) % 128));
    portable_sha512_update(s, bits, sizeof bits);
    for (size_t i = 0; i < 8; i++) dsdn_store64_be(out + 8 * i, s->h[i]);
}
