#include "roles/authority/row_set.h"

#include "log/array.h"

#include <stdlib.h>

bool dsdn_row_set_reserve(struct dsdn_row_set *set, uint32_t rows)
{
    return ARRAY_RESERVE_ZEROED(set->bits, set->words, rows / 64 + 1);
}

void dsdn_row_set_free(struct dsdn_row_set *set)
{
    free(set->bits);
    *set = (struct dsdn_row_set){.bits = NULL};
}

void dsdn_row_set_put(struct dsdn_row_set *set, uint32_t row, bool member)
{
    uint64_t bit = UINT64_C(1) << row % 64;
    if (member == ((set->bits[row / 64] & bit) != 0)) return;
    set->bits[row / 64] ^= bit;
    set->cnt = member ? set->cnt + 1 : set->cnt - 1;
}

uint32_t dsdn_row_set_next(const struct dsdn_row_set *set, uint32_t row)
{
    uint64_t mask = UINT64_MAX << row % 64;
    for (uint32_t word = row / 64; set->cnt && word < set->words; word++, mask = UINT64_MAX)
        if (set->bits[word] & mask) return 64 * word + (uint32_t)__builtin_ctzll(set->bits[word] & mask);
    return DSDN_NO_ROW;
}

uint32_t dsdn_row_set_slice(struct dsdn_row_set *set, uint32_t *rows, uint32_t most)
{
    uint32_t cnt = set->cnt < most ? set->cnt : most;
    set->end = cnt < set->cnt ? set->start : 0;
    for (uint32_t i = 0; i < cnt; i++) {
        rows[i] = dsdn_row_set_next(set, set->end);
        if (rows[i] == DSDN_NO_ROW) rows[i] = dsdn_row_set_next(set, 0);
        set->end = rows[i] + 1;
    }
    return cnt;
}
