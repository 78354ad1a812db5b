#include "roles/invariants/tally.h"

#include "log/array.h"
#include "roles/invariants/equations.h"
#include "statemachine/journal_rewind.h"

#include <assert.h>
#include <stdlib.h>

struct table_sum {
    dsdn_u128 sum;    /* of `terms` */
    dsdn_u128 *terms; /* by row; 0 for an erased one */
    size_t cnt, cap;
    struct dsdn_journal_cursor changes;
};

struct dsdn_tally {
    struct dsdn_equations equations;
    struct table_sum tables[DSDN_SUMMED_TABLE_CNT];
};

static bool extend(struct table_sum *kept, size_t cnt)
{
    if (!ARRAY_RESERVE(kept->terms, kept->cap, cnt)) return false;
    while (kept->cnt < cnt) kept->terms[kept->cnt++] = 0;
    return true;
}

static inline void read_row(struct table_sum *kept, const struct dsdn_equations *e,
                            const struct dsdn_summed_table *summed, uint32_t row)
{
    assert(row < kept->cnt);
    const dsdn_u128 term = dsdn_table_live(&e->state->tables[summed->table], row) ? summed->term(e, row) : 0;
    kept->sum += term - kept->terms[row];
    kept->terms[row] = term;
}

static bool update_table(struct table_sum *kept, const struct dsdn_equations *e,
                         const struct dsdn_summed_table *summed)
{
    const struct dsdn_table *t = &e->state->tables[summed->table];
    const bool anew = !dsdn_journal_resume(&kept->changes, t);
    if (anew) kept->sum = kept->cnt = 0;
    if (!extend(kept, t->row_end)) {
        kept->changes = (struct dsdn_journal_cursor){0};
        return false;
    }
    for (uint32_t row = 0; anew && row < t->row_end; row++) read_row(kept, e, summed, row);
    for (uint32_t row; (row = dsdn_journal_next(&kept->changes, t)) != DSDN_NO_ROW;)
        read_row(kept, e, summed, row);
    dsdn_journal_rewind(&kept->changes, t);
    return true;
}

static struct dsdn_tally *tally_new(const struct dsdn_state *s,
                                    const struct dsdn_ev_genesis_declared *genesis)
{
    struct dsdn_tally *tally = calloc(1, sizeof *tally);
    if (!tally) return NULL;
    tally->equations = dsdn_equations_of(s, genesis);
    for (enum dsdn_equation i = 0; i < DSDN_EQUATION_CNT; i++) dsdn_equations_add(&tally->equations, i);
    return tally;
}

static int out_of_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for checking the invariants");
}

int dsdn_tally_update(struct dsdn_tally **tally, const struct dsdn_state *s,
                      const struct dsdn_ev_genesis_declared *genesis, bool *balanced,
                      struct dsdn_error *error)
{
    if (!*tally) *tally = tally_new(s, genesis);
    if (!*tally) return out_of_memory(error);
    struct dsdn_equations *e = &(*tally)->equations;
    e->state = s;
    dsdn_u128 sum = dsdn_equations_totals(e);
    for (unsigned i = 0; i < DSDN_SUMMED_TABLE_CNT; i++) {
        struct table_sum *kept = &(*tally)->tables[i];
        if (!s->tables[dsdn_summed_tables[i].table].row_end) continue; /* it needs no journal yet */
        if (!update_table(kept, e, &dsdn_summed_tables[i])) return out_of_memory(error);
        sum += kept->sum;
    }
    *balanced = !sum;
    return DSDN_OK;
}

void dsdn_tally_free(struct dsdn_tally *tally)
{
    for (unsigned i = 0; tally && i < DSDN_SUMMED_TABLE_CNT; i++) free(tally->tables[i].terms);
    free(tally);
}
