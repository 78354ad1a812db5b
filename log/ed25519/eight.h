/* eight.h: the back end of avx512f.c without its three intrinsics, so that tests can compile it for any
 * processor.  The including file defines TIMES_19 (lanes.h), FUSED (doubles.h) and TWO_ROWS(low, high), which
 * reads four words from each of two addresses.  portable.c says what the functions do. */
#define LANES 8
#define BIAS  1024
#include "log/ed25519/lanes.h"

/* Words of a (0 to 7) and b (8 to 15), in the given order. */
#ifdef __clang__
#define SHUFFLE(a, b, ...) __builtin_shufflevector(a, b, __VA_ARGS__)
#else
#define SHUFFLE(a, b, ...) __builtin_shuffle(a, b, (words){__VA_ARGS__})
#endif

/* AVX-512F has no instruction that shuffles bytes. */
INLINE words swap_bytes(words w)
{
    w = choose(ALL(0x00ff00ff00ff00ff), w >> 8, w << 8);
    w = choose(ALL(0x0000ffff0000ffff), w >> 16, w << 16);
    return w >> 32 | w << 32;
}

INLINE void load_rows(words out[4], const void *const rows[LANES])
{
    words even[2], odd[2];
    for (int i = 0; i < 2; i++) {
        words a = TWO_ROWS(rows[2 * i], rows[2 * i + 4]), b = TWO_ROWS(rows[2 * i + 1], rows[2 * i + 5]);
        even[i] = SHUFFLE(a, b, 0, 8, 2, 10, 4, 12, 6, 14);
        odd[i] = SHUFFLE(a, b, 1, 9, 3, 11, 5, 13, 7, 15);
    }
    out[0] = SHUFFLE(even[0], even[1], 0, 1, 8, 9, 4, 5, 12, 13);
    out[1] = SHUFFLE(odd[0], odd[1], 0, 1, 8, 9, 4, 5, 12, 13);
    out[2] = SHUFFLE(even[0], even[1], 2, 3, 10, 11, 6, 7, 14, 15);
    out[3] = SHUFFLE(odd[0], odd[1], 2, 3, 10, 11, 6, 7, 14, 15);
}

#include "log/ed25519/doubles.h"
#include "log/ed25519/point.h"
#include "log/ed25519/scalar.h"
#include "log/ed25519/verify.h"
#include "log/ed25519/table.h"
