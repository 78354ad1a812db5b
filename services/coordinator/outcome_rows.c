#include "services/coordinator/outcome_rows.h"

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>

enum { CAP_MIN = 64, CAP_MAX = 1 << 30 };

void outcome_rows_free(struct outcome_rows *t)
{
    free(t->rows);
    free(t->slots);
    *t = (struct outcome_rows){0};
}

/* Users choose their keys, so the hash depends on every byte and on a secret. */
static uint32_t *slot_of(const struct outcome_rows *t, const uint8_t key[32])
{
    const uint32_t mask = 2 * t->cap - 1;
    uint64_t hash = 0;
    for (int i = 0; i < 32; i += 8) {
        hash = (hash ^ dsdn_load64(key + i)) * t->seed;
        hash ^= hash >> 32;
    }
    uint32_t at = (uint32_t)hash & mask;
    while (t->slots[at] && !dsdn_equal32(t->rows[t->slots[at] - 1].key, key)) at = (at + 1) & mask;
    return &t->slots[at];
}

static void enter(struct outcome_rows *t, uint32_t place)
{
    uint32_t *slot = slot_of(t, t->rows[place].key);
    if (!*slot) *slot = place + 1;
}

static void enter_all(struct outcome_rows *t)
{
    memset(t->slots, 0, 2 * (size_t)t->cap * sizeof *t->slots);
    for (uint32_t place = 0; place < t->cnt; place++) enter(t, place);
}

static int grow(struct outcome_rows *t, struct dsdn_error *error)
{
    const size_t cap = t->cap ? 2 * (size_t)t->cap : CAP_MIN;
    struct outcome_row *rows = cap <= CAP_MAX ? realloc(t->rows, cap * sizeof *rows) : NULL;
    if (rows) t->rows = rows;
    uint32_t *slots = rows ? realloc(t->slots, 2 * cap * sizeof *slots) : NULL;
    if (!slots)
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the outcomes of %u transactions", t->cnt);
    t->slots = slots;
    t->cap = (uint32_t)cap;
    randombytes_buf(&t->seed, sizeof t->seed);
    t->seed |= 1;
    enter_all(t);
    return DSDN_OK;
}

int outcome_rows_add(struct outcome_rows *t, const struct outcome_row *row, struct dsdn_error *error)
{
    assert(!t->cnt || t->rows[t->cnt - 1].sequence <= row->sequence);
    const int rc = t->cnt == t->cap ? grow(t, error) : DSDN_OK;
    if (rc) return rc;
    t->rows[t->cnt] = *row;
    enter(t, t->cnt++);
    return DSDN_OK;
}

const struct outcome_row *outcome_rows_find(const struct outcome_rows *t, const uint8_t key[32])
{
    const uint32_t slot = t->cnt ? *slot_of(t, key) : 0;
    return slot ? &t->rows[slot - 1] : NULL;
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
    enter_all(t);
}
