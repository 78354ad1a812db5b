#include "products/storage/files/durability.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

static const double VANISHES = 0.1;

static int largest_first(const void *a, const void *b)
{
    return *(const uint8_t *)b - *(const uint8_t *)a;
}

/* Counts each operator's pieces.  Unused places stay 0. */
static void count_shares(const uint8_t *const *operators, uint32_t cnt, uint8_t *shares)
{
    for (uint32_t piece = 0; piece < cnt; piece++) {
        uint32_t first = operators ? 0 : piece;
        while (first < piece && !dsdn_equal32(operators[first], operators[piece])) first++;
        shares[first]++;
    }
    qsort(shares, cnt, sizeof *shares, largest_first);
}

static double chance_of_losing_more(const uint8_t *shares, uint32_t cnt, uint32_t spare)
{
    double chances[DURABILITY_PIECES_MAX + 1] = {1}, sum = 0; /* by the number of lost pieces */
    for (uint32_t i = 0; i < cnt && shares[i]; i++)
        for (uint32_t lost = cnt + 1; lost--;) {
            chances[lost] *= 1 - VANISHES;
            if (lost >= shares[i]) chances[lost] += VANISHES * chances[lost - shares[i]];
        }
    for (uint32_t lost = spare + 1; lost <= cnt; lost++) sum += chances[lost];
    return sum;
}

struct durability durability_of(const uint8_t *const *operators, uint32_t cnt, uint32_t needed)
{
    uint8_t shares[DURABILITY_PIECES_MAX] = {0};
    assert(needed && cnt <= DURABILITY_PIECES_MAX);
    if (cnt < needed) return (struct durability){.may_vanish = -1, .loss = 1};
    count_shares(operators, cnt, shares);
    uint32_t spare = cnt - needed;
    struct durability d = {.loss = chance_of_losing_more(shares, cnt, spare)};
    while (shares[d.may_vanish] <= spare) spare -= shares[d.may_vanish++];
    return d;
}

struct durability durability_weakest(struct durability a, struct durability b)
{
    return (struct durability){MIN(a.may_vanish, b.may_vanish), MAX(a.loss, b.loss)};
}
