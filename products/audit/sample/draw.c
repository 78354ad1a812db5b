#include "products/audit/sample/draw.h"

#include "log/hash.h"

#include <stdio.h>

bool draw_parse(const char *text, uint32_t *fraction)
{
    uint32_t sum = *text == '1' ? DRAW_ONE : 0;
    if (*text == '0' || *text == '1') text++;
    if (*text == '.') {
        text++;
        for (uint32_t unit = DRAW_ONE / 10; unit && *text >= '0' && *text <= '9'; unit /= 10)
            sum += unit * (uint32_t)(*text++ - '0');
    }
    *fraction = sum;
    return !*text && sum && sum <= DRAW_ONE;
}

const char *draw_format(uint32_t fraction, char text[DRAW_TEXT_MAX])
{
    int len = snprintf(text, DRAW_TEXT_MAX, "%u.%06u", fraction / DRAW_ONE, fraction % DRAW_ONE);
    while (text[len - 1] == '0') len--;
    text[text[len - 1] == '.' ? len - 1 : len] = 0;
    return text;
}

uint32_t draw_chance(uint64_t total, uint64_t wrong, uint64_t drawn)
{
    double missed = 1;
    if (drawn > total - wrong) return DRAW_ONE;
    for (uint64_t i = 0; i < drawn; i++) missed *= (double)(total - wrong - i) / (double)(total - i);
    /* The addend keeps a rounding error from turning exactly 0.99 into 0.989999. */
    uint32_t chance = (uint32_t)((1 - missed) * DRAW_ONE + 1e-6);
    return chance < DRAW_ONE ? chance : DRAW_ONE - 1;
}

uint64_t draw_needed(uint64_t total, uint64_t wrong, uint32_t confidence)
{
    uint64_t low = 1, high = total - wrong + 1;
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        if (draw_chance(total, wrong, middle) < confidence)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static uint64_t below(uint64_t seed, uint64_t *counter, uint64_t limit)
{
    for (;;) {
        uint8_t input[16], hash[32];
        dsdn_store64(input, seed);
        dsdn_store64(input + 8, (*counter)++);
        dsdn_tagged("dsdn/sample/1", input, sizeof input, hash);
        uint64_t number = dsdn_load64(hash);
        if (number >= (0 - limit) % limit) return number % limit; /* the rest would favour small results */
    }
}

/* Selection sampling: each item is taken with the probability (still needed) / (still left). */
void draw_choose(uint64_t seed, uint64_t total, uint64_t drawn, uint64_t *chosen)
{
    uint64_t counter = 0, taken = 0;
    for (uint64_t i = 0; taken < drawn; i++)
        if (below(seed, &counter, total - i) < drawn - taken) chosen[taken++] = i;
}
