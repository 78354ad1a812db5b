#include "products/ledger/service/outcome_rows.h"

#include "log/array.h"

#include <assert.h>
#include <stdlib.h>

void outcome_rows_free(struct outcome_rows *t)
{
    free(t->rows);
    dsdn_hash_table_free(&t->oldest);
    *t = (struct outcome_rows){0};
}

const struct outcome_row *outcome_rows_find(const struct outcome_rows *t, const uint8_t key[32])
{
    DSDN_HASH_TABLE_FIND(found, &t->oldest, key, 32)
        if (dsdn_equal32(t->rows[found.value].key, key)) return &t->rows[found.value];
    return NULL;
}

static void enter(struct outcome_rows *t, uint32_t place)
{
    const uint8_t *key = t->rows[place].key;
    if (!outcome_rows_find(t, key)) dsdn_hash_table_add(&t->oldest, key, 32, place);
}

int outcome_rows_add(struct outcome_rows *t, const struct outcome_row *row, struct dsdn_error *error)
{
    assert(!t->cnt || t->rows[t->cnt - 1].sequence <= row->sequence);
    if (!dsdn_hash_table_reserve(&t->oldest, t->oldest.cnt + 1) || !ARRAY_ADD(t->rows, t->cnt, t->cap, *row))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the outcomes of %u transactions", t->cnt);
    enter(t, t->cnt - 1);
    return DSDN_OK;
}

uint32_t outcome_rows_below(const struct outcome_rows *t, uint64_t sequence)
{
    uint32_t low = 0, high = t->cnt;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (t->rows[middle].sequence < sequence)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

void outcome_rows_keep(struct outcome_rows *t, uint64_t first, uint64_t end)
{
    assert(first <= end);
    const uint32_t from = outcome_rows_below(t, first), cnt = outcome_rows_below(t, end) - from;
    if (cnt == t->cnt) return;
    memmove(t->rows, t->rows + from, cnt * sizeof *t->rows);
    t->cnt = cnt;
    dsdn_hash_table_clear(&t->oldest);
    for (uint32_t place = 0; place < cnt; place++) enter(t, place);
}
