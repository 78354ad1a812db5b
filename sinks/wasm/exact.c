/* The exact loop: one cell, one step. */
#include "sinks/wasm/numbers.h"
#include "sinks/wasm/translate.h"

bool wasm_exact(struct wasm_machine *m, uint64_t until, bool exactly)
{
    const struct dsdn_wasm_cell *cells = (const void *)m->at.bytes[DSDN_WASM_CODE];
    const struct wasm_code *code = m->code;
    uint64_t *stack = wasm_slots(m, DSDN_WASM_STACK), *vars = wasm_slots(m, DSDN_WASM_VARS);
    uint64_t *fp = stack + m->at.fp, *sp = stack + m->at.len[DSDN_WASM_STACK] / 8;
    uint8_t *memory = m->at.bytes[DSDN_WASM_MEMORY];
    uint64_t step = m->at.step, link;
    uint32_t pc = m->at.pc, trap = 0;
    bool known = true, aimed_at = false; /* pc is a place where fast.c may go on */

    while (step < until &&
           !(aimed_at && !exactly && until - step >= code->longest && code->entries.at[pc].at)) {
        const struct dsdn_wasm_cell *cell = &cells[pc];
        step++;
        pc++;
        aimed_at = false;
        switch (cell->op) {
#define UNARY(name, ...)                                                                                     \
    case DSDN_WASM_##name:                                                                                   \
        sp[-1] = do_##name(sp[-1]);                                                                          \
        continue;
#define BINARY(name, ...)                                                                                    \
    case DSDN_WASM_##name:                                                                                   \
        sp--;                                                                                                \
        sp[-1] = do_##name(sp[-1], sp[0]);                                                                   \
        continue;
#define UNARY_OR(name, ...)                                                                                  \
    case DSDN_WASM_##name:                                                                                   \
        trap = trap_##name(sp[-1]);                                                                          \
        if (trap) break;                                                                                     \
        sp[-1] = do_##name(sp[-1]);                                                                          \
        continue;
#define BINARY_OR(name, ...)                                                                                 \
    case DSDN_WASM_##name:                                                                                   \
        trap = trap_##name(sp[-2], sp[-1]);                                                                  \
        if (trap) break;                                                                                     \
        sp--;                                                                                                \
        sp[-1] = do_##name(sp[-1], sp[0]);                                                                   \
        continue;
#define LOAD(name, type, result)                                                                             \
    case DSDN_WASM_##name: {                                                                                 \
        uint64_t at = sp[-1] + cell->b;                                                                      \
        type value;                                                                                          \
        trap = at + sizeof value > m->at.len[DSDN_WASM_MEMORY] ? DSDN_WASM_TRAP_MEMORY : 0;                  \
        if (trap) break;                                                                                     \
        memcpy(&value, memory + at, sizeof value);                                                           \
        sp[-1] = (uint64_t)(result)value;                                                                    \
        continue;                                                                                            \
    }
#define STORE(name, type)                                                                                    \
    case DSDN_WASM_##name: {                                                                                 \
        uint64_t at = sp[-2] + cell->b;                                                                      \
        type value = (type)sp[-1];                                                                           \
        trap = at + sizeof value > m->at.len[DSDN_WASM_MEMORY] ? DSDN_WASM_TRAP_MEMORY : 0;                  \
        if (trap) break;                                                                                     \
        memcpy(memory + at, &value, sizeof value);                                                           \
        wasm_marks(memory)[at / DSDN_WASM_PAGE] = 1;                                                         \
        wasm_marks(memory)[(at + sizeof value - 1) / DSDN_WASM_PAGE] = 1;                                    \
        sp -= 2;                                                                                             \
        continue;                                                                                            \
    }
#include "sinks/wasm/numbers.def"
        case DSDN_WASM_next: aimed_at = true; continue;
        case DSDN_WASM_const: *sp++ = cell->b; continue;
        case DSDN_WASM_drop: sp--; continue;
        case DSDN_WASM_select:
            sp -= 2;
            if (!(uint32_t)sp[1]) sp[-1] = sp[0];
            continue;
        case DSDN_WASM_local_get:
            *sp = fp[cell->a];
            sp++;
            continue;
        case DSDN_WASM_local_set: fp[cell->a] = *--sp; continue;
        case DSDN_WASM_local_tee: fp[cell->a] = sp[-1]; continue;
        case DSDN_WASM_global_get: *sp++ = vars[cell->a]; continue;
        case DSDN_WASM_global_set: vars[cell->a] = *--sp; continue;
        case DSDN_WASM_memory_size: *sp++ = m->at.len[DSDN_WASM_MEMORY] / 65536; continue;

        case DSDN_WASM_if:
            if ((uint32_t) * --sp) continue;
            pc = cell->a;
            aimed_at = true;
            continue;
        case DSDN_WASM_else:
            pc = cell->a;
            aimed_at = true;
            continue;
        case DSDN_WASM_br_if:
            if (!(uint32_t) * --sp) continue;
            __attribute__((fallthrough));
        case DSDN_WASM_br:
            memmove(fp + cell->b, sp - cell->n, 8ull * cell->n);
            sp = fp + cell->b + cell->n;
            pc = cell->a;
            aimed_at = true;
            continue;
        case DSDN_WASM_br_table:
            sp--;
            pc += (uint32_t)*sp < cell->a ? (uint32_t)*sp : cell->a;
            continue;

        case DSDN_WASM_call_indirect: {
            uint64_t *table = vars + cell->a, i = sp[-1];
            trap = i >= table[0]                      ? DSDN_WASM_TRAP_TABLE
                   : !table[1 + i]                    ? DSDN_WASM_TRAP_EMPTY
                   : cells[table[1 + i]].a != cell->b ? DSDN_WASM_TRAP_TYPE
                                                      : 0;
            if (trap) break;
            sp--;
            link = pc | (uint64_t)(fp - stack) << 32;
            pc = (uint32_t)table[1 + i];
            fp = sp - cell->n;
            *sp++ = link;
            aimed_at = true;
            continue;
        }
        case DSDN_WASM_call:
            link = pc | (uint64_t)(fp - stack) << 32;
            pc = cell->a;
            fp = sp - cell->n;
            *sp++ = link;
            aimed_at = true;
            continue;
        case DSDN_WASM_enter:
            trap = (uint64_t)(sp - stack) + DSDN_WASM_ENTER_ROOM > DSDN_WASM_STACK_MAX / 8
                       ? DSDN_WASM_TRAP_STACK
                       : 0;
            if (trap) break;
            memset(sp, 0, 8ull * cell->n);
            sp += cell->n;
            continue;
        case DSDN_WASM_return:
            link = fp[cell->a];
            memmove(fp, sp - cell->n, 8ull * cell->n);
            sp = fp + cell->n;
            pc = (uint32_t)link;
            fp = stack + (link >> 32);
            if (link >> 32 < m->low) m->low = (uint32_t)(link >> 32);
            aimed_at = true;
            continue;
        case DSDN_WASM_unreachable: trap = DSDN_WASM_TRAP_UNREACHABLE; break;
        case DSDN_WASM_table_grow: {
            uint64_t *table = vars + cell->a, value = sp[-2], n = sp[-1], old = table[0];
            m->vars_written = true;
            if (old + n > cell->b) {
                sp[-2] = UINT32_MAX;
                sp--;
                pc++;
                continue;
            }
            table[0] += n;
            sp[-2] = sp[-1] = old;
            sp[0] = value;
            sp[1] = n;
            sp += 2;
            continue;
        }
        default: {
            uint32_t takes = wasm_long_takes(cell->op);
            if (takes) {
                struct wasm_long went = wasm_long(m, cell, sp, until - step + 1);
                step += went.steps - 1;
                trap = went.trap;
                if (trap) break;
                if (went.over) sp -= takes - wasm_long_leaves(cell->op);
                pc -= !went.over;
            } else {
                uint64_t *top = wasm_rare(m, cell, sp);
                known = top;
                if (!known) step--;
                if (known) sp = top;
                if (!known || m->at.status) pc--, until = step;
            }
            aimed_at = true;
            continue;
        }
        }
        m->at.status = DSDN_WASM_TRAPPED;
        m->at.code = trap;
        pc--;
        until = step;
    }
    m->at.step = step;
    m->at.pc = pc;
    m->at.fp = (uint32_t)(fp - stack);
    m->at.len[DSDN_WASM_STACK] = 8ull * (uint64_t)(sp - stack);
    return known;
}
