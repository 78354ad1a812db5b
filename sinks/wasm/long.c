#include "sinks/wasm/machine.h"

/* Operands taken; a result is left in place of the first. */
static const struct shape {
    uint16_t op;
    uint8_t into;         /* area that is written */
    uint8_t unit;         /* bytes that are counted as one */
    uint8_t takes, count; /* operands; which of them, from the top, says how many */
    bool leaves;
} shapes[] = {
    {DSDN_WASM_memory_fill, DSDN_WASM_MEMORY, 1, 3, 1, false},
    {DSDN_WASM_memory_copy, DSDN_WASM_MEMORY, 1, 3, 1, false},
    {DSDN_WASM_memory_init, DSDN_WASM_MEMORY, 1, 3, 1, false},
    {DSDN_WASM_table_fill, DSDN_WASM_VARS, 8, 3, 1, false},
    {DSDN_WASM_table_copy, DSDN_WASM_VARS, 8, 3, 1, false},
    {DSDN_WASM_table_init, DSDN_WASM_VARS, 8, 3, 1, false},
    {DSDN_WASM_read, DSDN_WASM_MEMORY, 1, 4, 2, true},
    {DSDN_WASM_output_write, DSDN_WASM_OUTPUT, 1, 2, 1, true},
    {DSDN_WASM_store_write, DSDN_WASM_STORE, 1, 3, 1, true},
};

static const struct shape *shape_of(uint16_t op)
{
    for (size_t i = 0; i < sizeof shapes / sizeof *shapes; i++)
        if (shapes[i].op == op) return &shapes[i];
    return NULL;
}

uint32_t wasm_long_takes(uint16_t op)
{
    const struct shape *shape = shape_of(op);
    return shape ? shape->takes : 0;
}

bool wasm_long_leaves(uint16_t op)
{
    return shape_of(op)->leaves;
}

static uint64_t pieces(uint64_t cnt, uint32_t unit)
{
    return cnt ? (cnt * unit + WASM_PIECE - 1) / WASM_PIECE : 1;
}

static void mark(uint8_t *room, uint64_t at, uint64_t len)
{
    if (len)
        memset(wasm_marks(room) + at / DSDN_WASM_PAGE, 1,
               (at + len - 1) / DSDN_WASM_PAGE - at / DSDN_WASM_PAGE + 1);
}

/* Where an operation writes and reads, and how much is left. */
struct span {
    uint8_t *to;
    const uint8_t *from; /* NULL: fills */
    uint64_t cnt;        /* of units, that are really moved */
    bool from_end;
};

static uint32_t span_of(struct wasm_machine *m, const struct dsdn_wasm_cell *cell, const uint64_t *sp,
                        struct span *s)
{
    const uint64_t *vars = wasm_slots(m, DSDN_WASM_VARS);
    uint8_t *memory = m->at.bytes[DSDN_WASM_MEMORY];
    uint64_t room = m->at.len[DSDN_WASM_MEMORY];
    uint64_t to = sp[-3], from = sp[-2], cnt = sp[-1];
    switch (cell->op) {
    case DSDN_WASM_memory_fill:
        *s = (struct span){memory + to, NULL, cnt, false};
        return to + cnt > room ? DSDN_WASM_TRAP_MEMORY : 0;
    case DSDN_WASM_memory_copy:
        *s = (struct span){memory + to, memory + from, cnt, to > from};
        return to + cnt > room || from + cnt > room ? DSDN_WASM_TRAP_MEMORY : 0;
    case DSDN_WASM_memory_init:
        *s = (struct span){memory + to, m->at.bytes[DSDN_WASM_CONST] + cell->b + from, cnt, false};
        return to + cnt > room || from + cnt > vars[cell->a] ? DSDN_WASM_TRAP_MEMORY : 0;
    case DSDN_WASM_table_fill:
        *s = (struct span){(uint8_t *)(vars + cell->a + 1 + to), NULL, cnt, false};
        return to + cnt > vars[cell->a] ? DSDN_WASM_TRAP_TABLE : 0;
    case DSDN_WASM_table_copy:
        *s = (struct span){(uint8_t *)(vars + cell->a + 1 + to), (const uint8_t *)(vars + cell->b + 1 + from),
                           cnt, to > from};
        return to + cnt > vars[cell->a] || from + cnt > vars[cell->b] ? DSDN_WASM_TRAP_TABLE : 0;
    case DSDN_WASM_table_init:
        *s = (struct span){(uint8_t *)(vars + cell->a + 1 + to),
                           m->at.bytes[DSDN_WASM_CONST] + (uint32_t)cell->b + 8 * from, cnt, false};
        return to + cnt > vars[cell->a] || from + cnt > vars[cell->b >> 32] ? DSDN_WASM_TRAP_TABLE : 0;
    case DSDN_WASM_output_write:
        *s = (struct span){m->at.bytes[DSDN_WASM_OUTPUT] + m->at.len[DSDN_WASM_OUTPUT], memory + from, cnt,
                           false};
        return from + cnt > room ? DSDN_WASM_TRAP_MEMORY : 0;
    case DSDN_WASM_store_write:
        *s = (struct span){m->at.bytes[DSDN_WASM_STORE] + to, memory + from, cnt, false};
        return from + cnt > room ? DSDN_WASM_TRAP_MEMORY : 0;
    default: break;
    }
    to = sp[-4], from = sp[-3], cnt = sp[-2]; /* read */
    uint64_t len = m->at.len[cell->n], rest = from < len ? len - from : 0;
    *s = (struct span){memory + to, m->at.bytes[cell->n] + from, cnt < rest ? cnt : rest, false};
    return to + cnt > room ? DSDN_WASM_TRAP_MEMORY : 0;
}

/* What the guest writes beyond an area's most is refused as a whole, with -2. */
static bool fits(struct wasm_machine *m, const struct dsdn_wasm_cell *cell, const uint64_t *sp)
{
    uint64_t *len = m->at.len;
    if (cell->op == DSDN_WASM_output_write) return len[DSDN_WASM_OUTPUT] + sp[-1] <= cell->b;
    if (cell->op != DSDN_WASM_store_write) return true;
    uint64_t end = sp[-3] + sp[-1];
    if (end > cell->b) return false;
    if (end > len[DSDN_WASM_STORE]) len[DSDN_WASM_STORE] = end;
    return true;
}

struct wasm_long wasm_long(struct wasm_machine *m, const struct dsdn_wasm_cell *cell, uint64_t *sp,
                           uint64_t steps)
{
    const struct shape *shape = shape_of(cell->op);
    struct span s;
    uint64_t *first = sp - shape->takes, *cnt = sp - shape->count;
    uint32_t trap = span_of(m, cell, sp, &s);
    if (trap) return (struct wasm_long){1, trap, true};
    if (!fits(m, cell, sp)) {
        *first = (uint32_t)-2;
        return (struct wasm_long){1, 0, true};
    }
    uint64_t all = pieces(s.cnt, shape->unit), some = s.cnt;
    bool over = all <= steps;
    if (!over) some = steps * WASM_PIECE / shape->unit;

    uint64_t skip = s.from_end ? s.cnt - some : 0;
    uint8_t *to = s.to + skip * shape->unit;
    if (s.from)
        memmove(to, s.from + skip * shape->unit, some * shape->unit);
    else if (shape->unit == 1)
        memset(to, (int)(uint8_t)sp[-2], some);
    else
        for (uint64_t i = 0; i < some; i++) dsdn_store64(to + 8 * i, sp[-2]);
    if (shape->unit == 1)
        mark(m->at.bytes[shape->into], (uint64_t)(to - m->at.bytes[shape->into]), some);
    else
        m->vars_written = true;
    if (cell->op == DSDN_WASM_output_write) m->at.len[DSDN_WASM_OUTPUT] += some;
    if (cell->op == DSDN_WASM_read) m->traffic.read += some;
    if (shape->into == DSDN_WASM_OUTPUT || shape->into == DSDN_WASM_STORE) m->traffic.written += some;

    if (cell->op == DSDN_WASM_read) sp[-1] += some; /* done */
    if (over) {
        if (shape->leaves) *first = cell->op == DSDN_WASM_read ? sp[-1] : 0;
        return (struct wasm_long){all, 0, true};
    }
    /* The operands are the continuation. */
    *cnt -= some;
    if (!s.from_end) {
        if (cell->op != DSDN_WASM_output_write) *first += some;
        if (s.from) first[cell->op == DSDN_WASM_output_write ? 0 : 1] += some;
    }
    return (struct wasm_long){steps, 0, false};
}

/* ---- one step each ---- */

static void end(struct wasm_machine *m, uint8_t status, uint32_t code)
{
    m->at.status = status;
    m->at.code = code;
}

uint64_t *wasm_rare(struct wasm_machine *m, const struct dsdn_wasm_cell *cell, uint64_t *sp)
{
    uint64_t *vars = wasm_slots(m, DSDN_WASM_VARS), *table = vars + cell->a, *len = m->at.len;
    switch (cell->op) {
    case DSDN_WASM_memory_grow: {
        uint64_t pages = len[DSDN_WASM_MEMORY] / 65536;
        bool grows = pages + sp[-1] <= cell->b;
        if (grows) len[DSDN_WASM_MEMORY] += 65536 * sp[-1];
        m->traffic.memory_refused |= !grows;
        sp[-1] = grows ? pages : UINT32_MAX;
        return sp;
    }
    case DSDN_WASM_table_get:
        if (sp[-1] >= table[0])
            end(m, DSDN_WASM_TRAPPED, DSDN_WASM_TRAP_TABLE);
        else
            sp[-1] = table[1 + sp[-1]];
        return sp;
    case DSDN_WASM_table_set:
        if (sp[-2] >= table[0])
            end(m, DSDN_WASM_TRAPPED, DSDN_WASM_TRAP_TABLE);
        else
            table[1 + sp[-2]] = sp[-1];
        m->vars_written = true;
        return sp - 2;
    case DSDN_WASM_data_drop:
    case DSDN_WASM_elem_drop:
        table[0] = 0;
        m->vars_written = true;
        return sp;
    case DSDN_WASM_size: *sp = len[cell->n]; return sp + 1;
    case DSDN_WASM_log: {
        uint64_t from = sp[-2], cnt = sp[-1];
        if (from + cnt > len[DSDN_WASM_MEMORY])
            end(m, DSDN_WASM_TRAPPED, DSDN_WASM_TRAP_MEMORY);
        else if (m->log)
            m->log(m->user, (uint32_t)sp[-3], m->at.bytes[DSDN_WASM_MEMORY] + from, cnt < 1024 ? cnt : 1024);
        return sp - 3;
    }
    case DSDN_WASM_abort: end(m, DSDN_WASM_ABORTED, (uint32_t)sp[-1]); return sp - 1;
    case DSDN_WASM_exit: end(m, DSDN_WASM_RETURNED, (uint32_t)sp[-1]); return sp;
    default: break;
    }
    return NULL;
}
