/* aead.c: decrypts XChaCha20-Poly1305 (RFC 8439, with the long nonce of libsodium).  No branch and no index
 * depends on the key or the text. */
#include "products/audit/browser/portable/crypto.h"

/* ---- ChaCha20 ---- */

enum { WORDS = 16, BLOCK_LEN = 64, KEY_AT = 4, COUNTER_AT = 12 };

static inline uint32_t rotated(uint32_t word, unsigned bits)
{
    return word << bits | word >> (32 - bits);
}

static inline void quarter_round(uint32_t x[WORDS], int a, int b, int c, int d)
{
    x[a] += x[b], x[d] = rotated(x[d] ^ x[a], 16);
    x[c] += x[d], x[b] = rotated(x[b] ^ x[c], 12);
    x[a] += x[b], x[d] = rotated(x[d] ^ x[a], 8);
    x[c] += x[d], x[b] = rotated(x[b] ^ x[c], 7);
}

static void permute(const uint32_t state[WORDS], uint32_t out[WORDS])
{
    uint32_t x[WORDS];
    memcpy(x, state, sizeof x);
    for (int round = 0; round < 20; round += 2) {
        quarter_round(x, 0, 4, 8, 12);
        quarter_round(x, 1, 5, 9, 13);
        quarter_round(x, 2, 6, 10, 14);
        quarter_round(x, 3, 7, 11, 15);
        quarter_round(x, 0, 5, 10, 15);
        quarter_round(x, 1, 6, 11, 12);
        quarter_round(x, 2, 7, 8, 13);
        quarter_round(x, 3, 4, 9, 14);
    }
    memcpy(out, x, sizeof x);
}

/* The first 16 bytes of the nonce make a key of their own (HChaCha20), and the rest is its nonce. */
static void begin_stream(uint32_t state[WORDS], const uint8_t key[32], const uint8_t nonce[24])
{
    static const uint8_t constant[] = "expand 32-byte k";
    uint32_t mixed[WORDS];
    for (size_t i = 0; i < 4; i++) state[i] = dsdn_load32(constant + (4 * i));
    for (size_t i = 0; i < 8; i++) state[KEY_AT + i] = dsdn_load32(key + (4 * i));
    for (size_t i = 0; i < 4; i++) state[COUNTER_AT + i] = dsdn_load32(nonce + (4 * i));
    permute(state, mixed);
    memcpy(state + KEY_AT, mixed, 16);
    memcpy(state + KEY_AT + 4, mixed + COUNTER_AT, 16);
    state[COUNTER_AT] = state[COUNTER_AT + 1] = 0;
    state[COUNTER_AT + 2] = dsdn_load32(nonce + 16);
    state[COUNTER_AT + 3] = dsdn_load32(nonce + 20);
}

static void next_block(uint32_t state[WORDS], uint8_t out[BLOCK_LEN])
{
    uint32_t mixed[WORDS];
    permute(state, mixed);
    for (size_t i = 0; i < WORDS; i++) dsdn_store32(out + (4 * i), mixed[i] + state[i]);
    state[COUNTER_AT]++;
}

/* ---- Poly1305, in limbs of 26 bits ---- */

enum { LIMBS = 5, LIMB_BITS = 26, LIMB_MASK = (1 << LIMB_BITS) - 1, PIECE_LEN = 16 };

struct mac {
    uint64_t r[LIMBS], sum[LIMBS];
};

static void split(uint64_t low, uint64_t high, uint64_t limbs[LIMBS])
{
    limbs[0] = low & LIMB_MASK;
    limbs[1] = low >> 26 & LIMB_MASK;
    limbs[2] = (low >> 52 | high << 12) & LIMB_MASK;
    limbs[3] = high >> 14 & LIMB_MASK;
    limbs[4] = high >> 40;
}

/* Returns what is at 2^130 and above. */
static uint64_t carry_through(uint64_t limbs[LIMBS], uint64_t carry)
{
    for (int i = 0; i < LIMBS; i++) {
        carry += limbs[i];
        limbs[i] = carry & LIMB_MASK;
        carry >>= LIMB_BITS;
    }
    return carry;
}

/* 2^130 is 5 modulo the prime. */
static void add_piece(struct mac *m, const uint8_t piece[PIECE_LEN])
{
    uint64_t h[LIMBS], product[LIMBS] = {0};
    split(dsdn_load64(piece), dsdn_load64(piece + 8), h);
    h[4] |= 1 << 24;
    for (int i = 0; i < LIMBS; i++) h[i] += m->sum[i];
    for (int i = 0; i < LIMBS; i++)
        for (int k = 0; k < LIMBS; k++) product[i] += h[k] * (k <= i ? m->r[i - k] : 5 * m->r[i + LIMBS - k]);
    const uint64_t above = carry_through(product, 0);
    const uint64_t lowest = product[0] + (5 * above);
    product[0] = lowest & LIMB_MASK;
    product[1] += lowest >> LIMB_BITS;
    memcpy(m->sum, product, sizeof product);
}

static void add_padded(struct mac *m, const uint8_t *bytes, size_t len)
{
    uint8_t last[PIECE_LEN] = {0};
    for (; len >= PIECE_LEN; bytes += PIECE_LEN, len -= PIECE_LEN) add_piece(m, bytes);
    if (len) add_piece(m, memcpy(last, bytes, len));
}

/* The sum is below twice the prime, and at or above the prime if adding 5 reaches 2^130. */
static bool has_tag(struct mac *m, const uint8_t pad[16], const uint8_t tag[16])
{
    uint64_t trial[LIMBS], added[LIMBS], wanted[LIMBS], difference = 0;
    memcpy(trial, m->sum, sizeof trial);
    split(dsdn_load64(pad), dsdn_load64(pad + 8), added);
    split(dsdn_load64(tag), dsdn_load64(tag + 8), wanted);
    for (int i = 0; i < LIMBS; i++) m->sum[i] += added[i];
    (void)carry_through(m->sum, 5 * carry_through(trial, 5));
    m->sum[4] &= (1 << 24) - 1;
    for (int i = 0; i < LIMBS; i++) difference |= m->sum[i] ^ wanted[i];
    return !difference;
}

/* ---- both ---- */

bool portable_aead_open(uint8_t *out, const uint8_t *sealed, size_t len, const uint8_t tag[16],
                        const uint8_t *extra, size_t extra_len, const uint8_t nonce[24],
                        const uint8_t key[32])
{
    uint32_t state[WORDS];
    uint8_t block[BLOCK_LEN], lengths[PIECE_LEN];
    struct mac mac = {0};
    begin_stream(state, key, nonce);
    next_block(state, block);
    split(dsdn_load64(block) & UINT64_C(0x0ffffffc0fffffff),
          dsdn_load64(block + 8) & UINT64_C(0x0ffffffc0ffffffc), mac.r);
    dsdn_store64(lengths, extra_len);
    dsdn_store64(lengths + 8, len);
    add_padded(&mac, extra, extra_len);
    add_padded(&mac, sealed, len);
    add_piece(&mac, lengths);
    if (!has_tag(&mac, block + 16, tag)) return false;
    for (size_t at = 0; at < len; at += BLOCK_LEN) {
        const size_t cnt = len - at < BLOCK_LEN ? len - at : BLOCK_LEN;
        next_block(state, block);
        for (size_t i = 0; i < cnt; i++) out[at + i] = sealed[at + i] ^ block[i];
    }
    return true;
}
