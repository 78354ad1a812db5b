/* random.c: random bytes are the ChaCha20 key stream of the seed, with a nonce of zeros. */
#include "products/compute/wasi/adapter/system.h"

enum { WORDS = 16, KEY = 4, COUNTER = 12 };

static uint32_t state[WORDS] = {0x61707865, 0x3320646e, 0x79622d32, 0x6b206574};
static uint32_t stream[WORDS];
static uint32_t unused; /* bytes at the end of `stream` */

void random_init(const uint8_t seed[32])
{
    memmove(&state[KEY], seed, 32);
}

static inline __attribute__((always_inline)) void quarter_round(uint32_t *x, int a, int b, int c, int d)
{
    x[a] += x[b];
    x[d] = __builtin_rotateleft32(x[d] ^ x[a], 16);
    x[c] += x[d];
    x[b] = __builtin_rotateleft32(x[b] ^ x[c], 12);
    x[a] += x[b];
    x[d] = __builtin_rotateleft32(x[d] ^ x[a], 8);
    x[c] += x[d];
    x[b] = __builtin_rotateleft32(x[b] ^ x[c], 7);
}

static void next_block(void)
{
    memmove(stream, state, sizeof state);
    for (int round = 0; round < 20; round += 2) {
        quarter_round(stream, 0, 4, 8, 12);
        quarter_round(stream, 1, 5, 9, 13);
        quarter_round(stream, 2, 6, 10, 14);
        quarter_round(stream, 3, 7, 11, 15);
        quarter_round(stream, 0, 5, 10, 15);
        quarter_round(stream, 1, 6, 11, 12);
        quarter_round(stream, 2, 7, 8, 13);
        quarter_round(stream, 3, 4, 9, 14);
    }
    for (int i = 0; i < WORDS; i++) stream[i] += state[i];
    state[COUNTER]++; /* the step limit is reached long before this wraps */
    unused = sizeof stream;
}

SYSCALL(random_get)(uint32_t address, uint32_t len)
{
    uint8_t *to = guest_memory(address, len);
    for (uint32_t part; len; len -= part, to += part, unused -= part) {
        if (!unused) next_block();
        part = min(len, unused);
        memmove(to, (const uint8_t *)stream + sizeof stream - unused, part);
    }
    return OK;
}
