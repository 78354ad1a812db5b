#include "sinks/wasm/stack.h"

enum {
    PROLOGUE = 8,     /* cells from reading the stack pointer to the subtraction, without optimization */
    DATA_BASE = 1024, /* where wasm-ld starts the data by default */
    DEFAULT_STACK = 65536,
};

/* LLVM's stack pointer is global 0, and a function that needs a frame subtracts from it. */
static bool uses_stack(const struct wasm_module *m)
{
    const struct wasm_thing *pointer = m->globals.at;
    if (!m->globals.cnt || pointer->value != WASM_I32 || !pointer->can_change) return false;
    for (uint32_t i = 0; i < m->cells.cnt; i++) {
        if (m->cells.at[i].op != DSDN_WASM_global_get || m->cells.at[i].a) continue;
        for (uint32_t k = i + 1; k < m->cells.cnt && k <= i + PROLOGUE; k++)
            if (m->cells.at[k].op == DSDN_WASM_i32_sub) return true;
    }
    return false;
}

bool wasm_stack_above_data(const struct wasm_module *m)
{
    if (!uses_stack(m)) return false;
    uint64_t top = m->globals.at[0].bits;
    bool data_above = false;
    for (uint32_t i = 0; i < m->data.cnt; i++) {
        const struct wasm_segment *segment = &m->data.at[i];
        if (segment->into == WASM_NONE || !segment->bytes.len) continue;
        if (segment->bits < top) return true;
        data_above = true;
    }
    /* Zero-initialized data has no segment.  The top of a stack that comes first is its size, a round
     * number; otherwise it is the sum of DATA_BASE, the size of the data and the size of the stack. */
    return !data_above && top > DATA_BASE + DEFAULT_STACK && top % 4096 && top % 10000;
}
