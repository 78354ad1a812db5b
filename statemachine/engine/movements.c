#include "statemachine/engine/engine_internal.h"

#include <stdlib.h>

void dsdn_movement_add(struct dsdn_movements *m, const struct dsdn_holder *from, const struct dsdn_holder *to,
                       uint64_t amount, const char *reason)
{
    if (!amount || m->lost || dsdn_holder_equal(from, to)) return;
    if (m->cnt == m->cap) {
        size_t cap = m->cap ? 2 * m->cap : 64;
        struct dsdn_movement *grown =
            cap <= SIZE_MAX / sizeof *grown ? realloc(m->list, cap * sizeof *grown) : NULL;
        m->lost = !grown;
        if (!grown) return;
        m->list = grown;
        m->cap = cap;
    }
    m->list[m->cnt++] = (struct dsdn_movement){.from = *from, .to = *to, .amount = amount, .reason = reason};
}

void dsdn_movements_attribute(struct dsdn_movements *m, enum dsdn_cause cause, uint32_t number)
{
    for (; m->attributed < m->cnt; m->attributed++) {
        m->list[m->attributed].cause = cause;
        m->list[m->attributed].number = number;
    }
}

void dsdn_engine_record_movements(struct dsdn_engine *e)
{
    e->state.movements = &e->movements;
}

int dsdn_engine_movements(const struct dsdn_engine *e, const struct dsdn_movement **list, size_t *cnt,
                          struct dsdn_error *error)
{
    *list = e->movements.list;
    *cnt = e->movements.cnt;
    if (e->state.movements && !e->movements.lost) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NO_MEMORY,
                     "no memory for the movements of a batch, or none were asked for");
}
