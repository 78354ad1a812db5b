/* CRC-32C, eight bytes at a time.  WebAssembly has no instruction for it, and every byte of a day passes
 * through it. */
#include "products/audit/browser/portable/crc32c.h"

#include <pthread.h>

#define POLYNOMIAL 0x82f63b78u

static uint32_t steps[8][256]; /* for a byte that so many zero bytes follow */

static void make_steps(void)
{
    for (uint32_t byte = 0; byte < 256; byte++) {
        uint32_t state = byte;
        for (size_t bit = 0; bit < 64; bit++) {
            state = state >> 1 ^ (state & 1 ? POLYNOMIAL : 0);
            steps[bit / 8][byte] = state;
        }
    }
}

uint32_t portable_crc32c(uint32_t crc, const uint8_t *bytes, size_t len)
{
    static pthread_once_t made = PTHREAD_ONCE_INIT;
    uint32_t state = ~crc;
    pthread_once(&made, make_steps);
    for (; len >= 8; len -= 8, bytes += 8) {
        const uint32_t first = state ^ dsdn_load32(bytes);
        state = steps[3][bytes[4]] ^ steps[2][bytes[5]] ^ steps[1][bytes[6]] ^ steps[0][bytes[7]];
        state ^= steps[7][first & 255] ^ steps[6][first >> 8 & 255] ^ steps[5][first >> 16 & 255] ^
                 steps[4][first >> 24];
    }
    while (len--) state = state >> 8 ^ steps[0][(state ^ *bytes++) & 255];
    return ~state;
}
