/* draw.h: sampling without replacement, and what such a sample proves.  Fractions are in millionths. */
#ifndef DSDN_AUDIT_DRAW_H
#define DSDN_AUDIT_DRAW_H

#include <stdbool.h>
#include <stdint.h>

#define DRAW_ONE      1000000u
#define DRAW_TEXT_MAX 16u

/* Reads a decimal fraction above 0 and up to 1, with at most six places. */
bool draw_parse(const char *text, uint32_t *fraction);
const char *draw_format(uint32_t fraction, char text[DRAW_TEXT_MAX]);

/* The probability that `drawn` of `total` items include at least one of `wrong` given ones, rounded down:
 * 1 - C(total - wrong, drawn) / C(total, drawn). */
uint32_t draw_chance(uint64_t total, uint64_t wrong, uint64_t drawn);

/* The smallest `drawn` for which that is at least `confidence`.  1 <= wrong <= total. */
uint64_t draw_needed(uint64_t total, uint64_t wrong, uint32_t confidence);

/* Fills `chosen` with `drawn` distinct numbers below `total`, in ascending order.  Every subset is equally likely. */
void draw_choose(uint64_t seed, uint64_t total, uint64_t drawn, uint64_t *chosen);

#endif
