/* The fast loop: each function carries out one instruction and jumps to the next one, which compilers make of
 * a call in tail position when they optimise.  So this file is always compiled with -O2
 * (sinks/CMakeLists.txt). */
#include "sinks/wasm/fast.h"

#include "sinks/wasm/numbers.h"
#include "sinks/wasm/translate.h"

#if defined(__clang__)
#define TAIL __attribute__((musttail)) return
#else
#define TAIL return
#endif
#if defined(__SANITIZE_THREAD__) /* it has a word at the end of each function */
#define FUNCTION __attribute__((no_sanitize_thread)) static int
#else
#define FUNCTION static int
#endif

#define STATE                                                                                                \
    const uint64_t *ip, uint64_t *fp, uint64_t a, uint8_t *memory, int64_t left, struct wasm_machine *m
#define GO_ON(to) TAIL((wasm_fast_function *)(to)[0])(to, fp, a, memory, left, m)
#define NEXT(words)                                                                                          \
    do {                                                                                                     \
        const uint64_t *next = ip + (words);                                                                 \
        GO_ON(next);                                                                                         \
    } while (0)

/* Fields of the words behind the first. */
#define U16(i) (((const uint16_t *)(ip + 1))[i])
#define U32(i) (((const uint32_t *)(ip + 1))[i])
#define S16(i) ((uint64_t)(int64_t)(int16_t)U16(i))
#define S32(i) ((uint64_t)(int64_t)(int32_t)U32(i))
#define D      fp[U16(0)]

/* ---- the ways out ---- */

/* To exact.c, before the cell `pc`. */
__attribute__((noinline)) static int leave(uint32_t pc, const uint64_t *fp, int64_t left,
                                           struct wasm_machine *m)
{
    uint64_t *stack = wasm_slots(m, DSDN_WASM_STACK);
    m->at.pc = pc;
    m->at.fp = (uint32_t)(fp - stack);
    m->at.len[DSDN_WASM_STACK] = 8ull * (m->at.fp + m->code->entries.at[pc].height);
    m->at.step = m->until - (uint64_t)(left - pc);
    return 0;
}

/* The stack does not lie as the cells have it, and nobody will ask for it. */
__attribute__((noinline)) static int trap(const uint64_t *ip, uint32_t code, int64_t left,
                                          struct wasm_machine *m)
{
    uint32_t pc = wasm_cell_of(m->code, (uint32_t)(ip - m->code->words.at));
    if (pc == WASM_NONE) {
        m->no_memory = true;
        return 0;
    }
    m->at.pc = pc;
    m->at.len[DSDN_WASM_STACK] = 0;
    m->at.step = m->until - (uint64_t)(left - pc) + 1;
    m->at.status = DSDN_WASM_TRAPPED;
    m->at.code = code;
    return 0;
}

/* ---- numbers ---- */

#define FORM(name, form, trap_of, value)                                                                     \
    FUNCTION name##_##form(STATE)                                                                            \
    {                                                                                                        \
        trap_of;                                                                                             \
        a = value;                                                                                           \
        NEXT(2);                                                                                             \
    }                                                                                                        \
    FUNCTION name##_##form##_d(STATE)                                                                        \
    {                                                                                                        \
        trap_of;                                                                                             \
        a = value;                                                                                           \
        D = a;                                                                                               \
        NEXT(2);                                                                                             \
    }
#define ONE(name, form, x)    FORM(name, form, , do_##name(x))
#define TWO(name, form, x, y) FORM(name, form, , do_##name(x, y))
#define CHECKED(why)                                                                                         \
    uint32_t why_not = why;                                                                                  \
    if (__builtin_expect(why_not != 0, 0)) return trap(ip, why_not, left, m)
#define ONE_OR(name, form, x)    FORM(name, form, CHECKED(trap_##name(x)), do_##name(x))
#define TWO_OR(name, form, x, y) FORM(name, form, CHECKED(trap_##name(x, y)), do_##name(x, y))

#define X fp[U16(1)]
#define Y fp[U16(2)]
#define I S32(1)
#define FORMS_OF_TWO(of, name)                                                                               \
    of(name, ss, X, Y) of(name, si, X, I) of(name, as, a, Y) of(name, ai, a, I) of(name, sa, X, a)
#define UNARY(name, ...)     ONE(name, s, X) ONE(name, a, a)
#define UNARY_OR(name, ...)  ONE_OR(name, s, X) ONE_OR(name, a, a)
#define BINARY(name, ...)    FORMS_OF_TWO(TWO, name)
#define BINARY_OR(name, ...) FORMS_OF_TWO(TWO_OR, name)

/* ---- memory ---- */

#define OUTSIDE(at, type)                                                                                    \
    if (__builtin_expect((at) + sizeof(type) > m->at.len[DSDN_WASM_MEMORY], 0))                              \
    return trap(ip, DSDN_WASM_TRAP_MEMORY, left, m)
/* A number anywhere in memory. */
#define AT(type, at) (((struct { type value; } __attribute__((packed, may_alias)) *)(memory + (at)))->value)
#define FETCH(name, form, from, type, result)                                                                \
    FORM(name, form, uint64_t at = (from); OUTSIDE(at, type), (uint64_t)(result)AT(type, at))
/* Addresses are often sums, which then belong to the load. */
#define LOAD(name, type, result)                                                                             \
    FETCH(name, s, X + U32(1), type, result)                                                                 \
    FETCH(name, a, a + U32(1), type, result)                                                                 \
    FETCH(sum_##name, ss, (uint32_t)(X + Y), type, result)                                                   \
    FETCH(sum_##name, si, (uint32_t)(X + I), type, result)                                                   \
    FETCH(sum_##name, as, (uint32_t)(a + Y), type, result)                                                   \
    FETCH(sum_##name, ai, (uint32_t)(a + I), type, result)                                                   \
    FETCH(sum_##name, sa, (uint32_t)(X + a), type, result)

#define KEEP(name, form, to, value, type)                                                                    \
    FUNCTION name##_##form(STATE)                                                                            \
    {                                                                                                        \
        uint64_t at = (to) + (uint64_t)U32(1);                                                               \
        OUTSIDE(at, type);                                                                                   \
        AT(type, at) = (type)(value);                                                                        \
        wasm_marks(memory)[at / DSDN_WASM_PAGE] = 1;                                                         \
        if (sizeof(type) > 1) wasm_marks(memory)[(at + sizeof(type) - 1) / DSDN_WASM_PAGE] = 1;              \
        NEXT(2);                                                                                             \
    }
#define STORE(name, type)                                                                                    \
    KEEP(name, ss, fp[U16(0)], X, type)                                                                      \
    KEEP(name, si, fp[U16(0)], S16(1), type)                                                                 \
    KEEP(name, as, a, X, type) KEEP(name, ai, a, S16(1), type) KEEP(name, sa, fp[U16(0)], a, type)

#include "sinks/wasm/numbers.def"
#undef X
#undef Y
#undef I

/* ---- branches ---- */

/* From the word that has the way in its upper half; the next one has the rest. */
#define JUMP_BY(from, way, back, least)                                                                      \
    do {                                                                                                     \
        const uint64_t *next = (from) + (int32_t)(way);                                                      \
        left -= (int32_t)(back);                                                                             \
        if (__builtin_expect(left < (int64_t)(least), 0))                                                    \
            return leave((least)-m->code->longest, fp, left, m);                                             \
        GO_ON(next);                                                                                         \
    } while (0)
#define IF(condition)                                                                                        \
    if (condition) JUMP_BY(ip + 1, U32(1), U32(2), U32(3));                                                  \
    NEXT(3)

#define COMPARE(name, form, x, y)                                                                            \
    FUNCTION if_##name##_##form(STATE)                                                                       \
    {                                                                                                        \
        IF(do_##name(x, y));                                                                                 \
    }
#define COMPARES(name)                                                                                       \
    COMPARE(name, ss, fp[U16(0)], fp[U16(1)])                                                                \
    COMPARE(name, si, fp[U16(0)], S16(1))                                                                    \
    COMPARE(name, as, a, fp[U16(1)]) COMPARE(name, ai, a, S16(1)) COMPARE(name, sa, fp[U16(0)], a)
WASM_COMPARISONS(COMPARES)

FUNCTION if_zero_s(STATE)
{
    IF(!fp[U16(0)]);
}
FUNCTION if_zero_a(STATE)
{
    IF(!a);
}
FUNCTION if_not_zero_s(STATE)
{
    IF(fp[U16(0)]);
}
FUNCTION if_not_zero_a(STATE)
{
    IF(a);
}
FUNCTION jump(STATE)
{
    JUMP_BY(ip + 1, U32(1), U32(2), U32(3));
}

/* The words of branch i stand at 2 + 2 i. */
#define BY_TABLE(number)                                                                                     \
    uint32_t i = (uint32_t)(number), last = U32(1);                                                          \
    ip += 2ull * (i < last ? i : last);                                                                      \
    JUMP_BY(ip + 2, U32(3), U32(4), U32(5))
FUNCTION table_s(STATE)
{
    BY_TABLE(fp[U16(0)]);
}
FUNCTION table_a(STATE)
{
    BY_TABLE(a);
}

/* ---- slots ---- */

FUNCTION constant(STATE)
{
    a = ip[2];
    NEXT(3);
}
FUNCTION constant_d(STATE)
{
    a = ip[2];
    D = a;
    NEXT(3);
}
FUNCTION global(STATE)
{
    a = wasm_slots(m, DSDN_WASM_VARS)[U32(1)];
    NEXT(2);
}
FUNCTION global_d(STATE)
{
    a = wasm_slots(m, DSDN_WASM_VARS)[U32(1)];
    D = a;
    NEXT(2);
}
FUNCTION set_global_s(STATE)
{
    wasm_slots(m, DSDN_WASM_VARS)[U32(1)] = fp[U16(0)];
    NEXT(2);
}
FUNCTION set_global_a(STATE)
{
    wasm_slots(m, DSDN_WASM_VARS)[U32(1)] = a;
    NEXT(2);
}
FUNCTION copy_s(STATE)
{
    D = fp[U16(1)];
    NEXT(2);
}
FUNCTION copy_a(STATE)
{
    D = a;
    NEXT(2);
}
FUNCTION move(STATE)
{
    for (uint32_t i = 0; i < U16(2); i++) fp[U16(0) + i] = fp[U16(1) + i]; /* downwards */
    NEXT(2);
}
FUNCTION select_s(STATE)
{
    a = (uint32_t)fp[U16(3)] ? fp[U16(1)] : fp[U16(2)];
    NEXT(2);
}
FUNCTION select_s_d(STATE)
{
    a = (uint32_t)fp[U16(3)] ? fp[U16(1)] : fp[U16(2)];
    D = a;
    NEXT(2);
}
FUNCTION select_a(STATE)
{
    a = (uint32_t)a ? fp[U16(1)] : fp[U16(2)];
    NEXT(2);
}
FUNCTION select_a_d(STATE)
{
    a = (uint32_t)a ? fp[U16(1)] : fp[U16(2)];
    D = a;
    NEXT(2);
}

/* ---- functions ---- */

#define CALL(function)                                                                                       \
    do {                                                                                                     \
        uint64_t frame = (uint64_t)(fp - wasm_slots(m, DSDN_WASM_STACK));                                    \
        fp[U16(1)] = U32(1) | frame << 32;                                                                   \
        left -= U32(1);                                                                                      \
        fp += U16(0);                                                                                        \
        const uint64_t *next = m->code->words.at + m->code->entries.at[function].at;                         \
        GO_ON(next);                                                                                         \
    } while (0)

FUNCTION call(STATE)
{
    CALL(ip[2]);
}

/* All four cells of the function at once, unless the stack or the steps may run out in it. */
FUNCTION call_host(STATE)
{
    const uint64_t caller = (uint64_t)(fp - wasm_slots(m, DSDN_WASM_STACK)), result = caller + U16(1) + 1;
    if (result + DSDN_WASM_ENTER_ROOM > DSDN_WASM_STACK_MAX / 8 || left - U32(1) < WASM_HOST_AT + 1) CALL(ip[2]);
    fp[U16(1)] = U32(1) | caller << 32;
    m->at.pc = (uint32_t)ip[2] + WASM_HOST_AT;
    m->at.fp = (uint32_t)caller + U16(0);
    m->at.len[DSDN_WASM_STACK] = 8 * (result + 1);
    m->at.step = m->until - (uint64_t)(left - U32(1)) + WASM_HOST_AT;
    m->host(m);
    if (m->at.status || m->at.step + m->code->longest >= m->until) return 0;
    fp[U16(0)] = fp[U16(1) + 1];
    left = (int64_t)(m->until - m->at.step - 1) + U32(1);
    const uint64_t *next = m->code->words.at + m->code->entries.at[U32(1)].at;
    GO_ON(next);
}

FUNCTION call_indirect(STATE)
{
    const uint64_t *table = wasm_slots(m, DSDN_WASM_VARS) + U32(2);
    const struct dsdn_wasm_cell *cells = (const void *)m->at.bytes[DSDN_WASM_CODE];
    uint64_t i = fp[U32(5)], function = i < table[0] ? table[1 + i] : 0;
    /* What is wrong with it is exact.c's to say. */
    if (__builtin_expect(!function || cells[function].a != U32(3), 0)) return leave(U32(4), fp, left, m);
    CALL(function);
}

FUNCTION enter(STATE)
{
    left += U32(2);
    uint32_t locals = U32(1);
    const uint64_t *top = wasm_slots(m, DSDN_WASM_STACK) + DSDN_WASM_STACK_MAX / 8 - DSDN_WASM_ENTER_ROOM;
    /* The last of a function's cells `enter` has the least room. */
    bool room = fp + U32(0) + (locals ? (locals - 1) / 64 * 64 : 0) <= top;
    if (__builtin_expect(!room || left < (int64_t)U32(3), 0)) return leave(U32(2), fp, left, m);
    for (uint32_t i = 0; i < locals; i++) fp[U32(0) + i] = 0;
    NEXT(3);
}

#define RETURN(link)                                                                                         \
    do {                                                                                                     \
        uint32_t to = (uint32_t)(link);                                                                      \
        const uint64_t *next = m->code->words.at + m->code->entries.at[to].at;                               \
        left += (int64_t)to - U32(1);                                                                        \
        fp = wasm_slots(m, DSDN_WASM_STACK) + ((link) >> 32);                                                \
        if ((link) >> 32 < m->low) m->low = (uint32_t)((link) >> 32);                                        \
        if (__builtin_expect(left < (int64_t)to + m->code->longest, 0)) return leave(to, fp, left, m);       \
        GO_ON(next);                                                                                         \
    } while (0)

FUNCTION ret(STATE)
{
    uint64_t link = fp[U16(0)];
    RETURN(link);
}

FUNCTION return_one_s(STATE)
{
    uint64_t link = fp[U16(0)];
    fp[0] = fp[U16(1)];
    RETURN(link);
}

FUNCTION return_one_a(STATE)
{
    uint64_t link = fp[U16(0)];
    fp[0] = a;
    RETURN(link);
}

FUNCTION return_some(STATE)
{
    uint64_t link = fp[U16(0)];
    for (uint64_t i = 0; i < ip[2]; i++) fp[i] = fp[U16(1) + i];
    RETURN(link);
}

FUNCTION leave_here(STATE)
{
    (void)a, (void)memory;
    return leave((uint32_t)ip[1], fp, left, m);
}

/* In the order of enum wasm_fast. */
/* clang-format off */
#define PAIRS(name) name##_ss, name##_ss_d, name##_si, name##_si_d, name##_as, name##_as_d, name##_ai, name##_ai_d, name##_sa, name##_sa_d,
wasm_fast_function *const wasm_fast_functions[WASM_FAST_CNT] = {
#define UNARY(name, ...)     name##_s, name##_s_d, name##_a, name##_a_d,
#define BINARY(name, ...)    PAIRS(name)
#define UNARY_OR(name, ...)  UNARY(name)
#define BINARY_OR(name, ...) PAIRS(name)
#define LOAD(name, ...)      UNARY(name)
#define STORE(name, ...)     name##_ss, name##_si, name##_as, name##_ai, name##_sa,
#include "sinks/wasm/numbers.def"
#define LOAD(name, ...)      PAIRS(sum_##name)
#include "sinks/wasm/numbers.def"
#define X(name)              if_##name##_ss, if_##name##_si, if_##name##_as, if_##name##_ai, if_##name##_sa,
    WASM_COMPARISONS(X)
#undef X
    if_zero_s, if_zero_a, if_not_zero_s, if_not_zero_a, jump, table_s, table_a,
    constant, constant_d, global, global_d, set_global_s, set_global_a, copy_s, copy_a, move, select_s, select_s_d, select_a, select_a_d,
    call, call_host, call_indirect, enter, ret, return_one_s, return_one_a, return_some, leave_here,
};
/* clang-format on */

void wasm_fast(struct wasm_machine *m, uint64_t until)
{
    const struct dsdn_wasm_cell *cell = &m->code->world->cells.at[m->at.pc];
    const uint64_t *ip = m->code->words.at + m->code->entries.at[m->at.pc].at;
    uint64_t *fp = wasm_slots(m, DSDN_WASM_STACK) + m->at.fp;
    int64_t left = (int64_t)(until - m->at.step);
    if (cell->op != DSDN_WASM_enter) left += m->at.pc; /* a function adds its own number */
    m->until = until;
    ((wasm_fast_function *)ip[0])(ip, fp, 0, m->at.bytes[DSDN_WASM_MEMORY], left, m);
}
