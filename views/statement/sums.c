/* sums.c: positions, and the lines of a statement by bucket, run and contract. */
#include "views/statement.h"

#include "log/array.h"
#include "roles/rent/rent.h"

void statement_position_add(struct statement_position *p, const struct dsdn_state *s,
                            const struct dsdn_row_lease *lease, uint64_t time_ms)
{
    struct dsdn_row_lease settled = *lease;
    dsdn_lease_settle(s, &settled, time_ms);
    p->unused_rent += dsdn_rent_units(dsdn_lease_left(&settled), false);
    p->deposits += lease->deposits;
    p->bytes += lease->bytes;
    p->locked_bytes += lease->locked;
}

uint64_t statement_next_month(const struct statement_position *p, uint64_t price)
{
    return dsdn_mul_div_up(p->bytes, price, UINT64_C(1) << 30);
}

dsdn_u128 statement_measure_size(enum statement_measure measure)
{
    static const dsdn_u128 sizes[] = {[MEASURE_NONE] = 1,
                                      [MEASURE_STORED] = DSDN_RENT_Q,
                                      [MEASURE_SENT] = UINT64_C(1) << 30,
                                      [MEASURE_SLOT] = 3600000,
                                      [MEASURE_TIME] = 1000,
                                      [MEASURE_CYCLES] = 1000000000,
                                      [MEASURE_GPU] = 1000000000,
                                      [MEASURE_MEMORY] = UINT64_C(3600) << 30};
    return sizes[measure];
}

/* ---- items ---- */

static void add_item(struct statement *m, const struct statement_line *line, enum statement_subject subject)
{
    const enum statement_kind measured[] = {[SUBJECT_BUCKET] = STATEMENT_STORAGE,
                                            [SUBJECT_RUN] = STATEMENT_RUN,
                                            [SUBJECT_SLOT] = STATEMENT_RENTED};
    struct statement_item item = {.subject = subject,
                                  .time_ms = line->time_ms,
                                  .results = line->kind == STATEMENT_RUN,
                                  .steps = line->steps};
    if (subject == SUBJECT_BUCKET) memcpy(item.id, line->bucket, sizeof line->bucket);
    if (subject != SUBJECT_BUCKET) memcpy(item.id, subject == SUBJECT_RUN ? line->run : line->slot, 32);
    if (subject == SUBJECT_RUN) memcpy(item.slot, line->slot, 32);
    if (line->kind == STATEMENT_STORAGE || line->kind == STATEMENT_COMPUTE) item.cost = line->units;
    if (line->kind == STATEMENT_BILLED) item.billed = line->units;
    if (line->kind == measured[subject]) item.quantity = line->quantity;
    m->failed |= !ARRAY_ADD(m->items, m->item_cnt, m->item_cap, item);
}

static int by_id(const struct statement_item *x, const struct statement_item *y)
{
    return x->subject != y->subject ? (int)x->subject - (int)y->subject : memcmp(x->id, y->id, 32);
}

static int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int by_id_and_time(const void *a, const void *b)
{
    const struct statement_item *x = a, *y = b;
    int order = by_id(x, y);
    if (!order) order = compare_numbers(x->time_ms, y->time_ms);
    return order ? order : compare_numbers(x->quantity.price, y->quantity.price);
}

static int as_listed(const void *a, const void *b)
{
    const struct statement_item *x = a, *y = b;
    const int order = x->subject == y->subject && x->subject != SUBJECT_BUCKET
                          ? compare_numbers(x->time_ms, y->time_ms)
                          : 0;
    return order ? order : by_id(x, y);
}

static void merge_item(struct statement_item *sum, const struct statement_item *item)
{
    sum->cost += item->cost;
    sum->billed += item->billed;
    sum->results += item->results;
    sum->steps += item->steps;
    if (!dsdn_zero32(item->slot)) memcpy(sum->slot, item->slot, 32);
    if (item->stock.bytes || item->stock.locked_bytes) sum->stock = item->stock;
    if (!item->quantity.measure) return;
    const dsdn_u128 count = sum->quantity.count;
    sum->quantity = item->quantity;
    sum->quantity.count += count;
}

void statement_sum_items(struct statement *m)
{
    size_t cnt = 0;
    for (size_t i = 0; i < m->cnt; i++) {
        const struct statement_line *line = &m->lines[i];
        if (line->kind == STATEMENT_STORAGE) add_item(m, line, SUBJECT_BUCKET);
        if (!dsdn_zero32(line->run)) add_item(m, line, SUBJECT_RUN);
        if (!dsdn_zero32(line->slot)) add_item(m, line, SUBJECT_SLOT);
    }
    if (!m->item_cnt) return;
    qsort(m->items, m->item_cnt, sizeof *m->items, by_id_and_time);
    for (size_t i = 0; i < m->item_cnt; i++)
        if (cnt && by_id(&m->items[cnt - 1], &m->items[i]) == 0)
            merge_item(&m->items[cnt - 1], &m->items[i]);
        else
            m->items[cnt++] = m->items[i];
    m->item_cnt = cnt;
    qsort(m->items, cnt, sizeof *m->items, as_listed);
}
