#include "sinks/wasm/translate.h"

#include <stdlib.h>

#include "sinks/wasm/fast.h"
#include "sinks/wasm/numbers.h"

/* So many operands at the top may wait to be read from where they came from; the others are in their slots.
 * It bounds what a change of a local has to look through. */
#define WAITING 16u
#define NOWHERE UINT32_MAX

/* An operand: in its own slot, or what a local or a constant is, until somebody needs it elsewhere. */
struct operand {
    enum { IN_PLACE, LOCAL, CONSTANT } kind;
    uint32_t slot;
    uint64_t bits;
};

/* What branches forward say of the cell that they lead to. */
struct label {
    uint32_t waiting; /* word whose way is not known yet; the way has the one before; 0: none */
    uint16_t height;  /* operands + 1; 0: nobody leads here */
};

struct translation {
    const struct wasm_world *world;
    struct wasm_words words;
    uint32_t longest;
    bool failed;
    uint64_t nothing[4]; /* what is written to then */
    uint32_t first, end;        /* cells of the function */
    uint32_t cell;              /* that is looked at */
    struct wasm_entry *entries; /* of the cells from `first` on; */
    struct label *labels;       /* the same */
    uint32_t below;             /* slots under the operands */
    struct operand stack[WASM_OPERANDS_MAX + WASM_VALUES_MAX + 8];
    uint32_t height;
    uint32_t held;              /* slot whose value the accumulator also has, or NOWHERE; */
    uint32_t held_before;       /* ... before the last instruction */
    uint32_t open, open_id;     /* instruction whose result is in no slot yet (its slot is `held`); 0: none */
    bool enterable;             /* fast.c can take over at the next cell, or a loop may begin there */
    uint32_t looked_for, found; /* a word, and its cell */
};

static uint64_t function_word(uint32_t id)
{
    return (uint64_t)(uintptr_t)wasm_fast_functions[id];
}

static uint32_t slot_of(const struct translation *t, uint32_t operand)
{
    return t->stack[operand].kind == LOCAL ? t->stack[operand].slot : t->below + operand;
}

/* The accumulator is about to change: what is still an operand goes into its slot. */
static void settle(struct translation *t)
{
    if (t->open && t->held < t->below + t->height) t->words.at[t->open] = function_word(t->open_id + 1);
    t->open = 0;
}

/* Appends an instruction of cnt words and returns those behind the first. */
static uint64_t *emit(struct translation *t, uint32_t id, uint32_t cnt)
{
    settle(t);
    uint32_t at = t->words.cnt;
    uint64_t *words = wasm_append(&t->words, cnt);
    if (t->looked_for >= at && t->looked_for < at + cnt) t->found = t->cell;
    if (!words) t->failed = true;
    if (!words) return t->nothing;
    words[0] = function_word(id);
    return words + 1;
}

static uint64_t fields(uint32_t d, uint32_t x, uint64_t high)
{
    return (d & 0xFFFF) | (uint64_t)(x & 0xFFFF) << 16 | high << 32;
}

/* The instruction emitted last leaves the value of a slot in the accumulator, and not in the slot until that
 * is needed. */
static void leaves(struct translation *t, uint32_t slot, uint32_t id, uint32_t cnt)
{
    t->held_before = t->held;
    t->held = slot;
    t->open = t->failed ? 0 : t->words.cnt - cnt;
    t->open_id = id;
}

static void push(struct translation *t, struct operand operand)
{
    t->stack[t->height++] = operand;
}

/* The result of the instruction emitted last. */
static void result(struct translation *t, uint32_t id, uint32_t cnt)
{
    leaves(t, t->below + t->height, id, cnt);
    push(t, (struct operand){.kind = IN_PLACE});
}

/* Puts an operand into its own slot, or the accumulator. */
static void place(struct translation *t, uint32_t operand)
{
    struct operand was = t->stack[operand];
    uint32_t slot = t->below + operand;
    if (was.kind == IN_PLACE) return;
    t->stack[operand].kind = IN_PLACE;
    if (was.kind == LOCAL) {
        uint32_t held = t->held == was.slot;
        emit(t, WASM_COPY + held, 2)[0] = fields(slot, was.slot, 0);
        if (t->held == slot) t->held = NOWHERE;
    } else {
        uint64_t *words = emit(t, WASM_CONST, 3);
        words[0] = fields(slot, 0, 0);
        words[1] = was.bits;
        leaves(t, slot, WASM_CONST, 3);
    }
}

/* Everything lies as the cells have it. */
static void place_all(struct translation *t)
{
    for (uint32_t i = t->height > WAITING ? t->height - WAITING - 1 : 0; i < t->height; i++) place(t, i);
    settle(t);
}

/* Before the stack grows: places the operand that is about to leave the top WAITING. */
static void make_room(struct translation *t)
{
    if (t->height >= WAITING) place(t, t->height - WAITING);
}

static void wait_for(struct translation *t, struct operand operand)
{
    make_room(t);
    push(t, operand);
}

static bool is_small(const struct operand *o, uint32_t bits)
{
    int64_t v = (int64_t)o->bits;
    return o->kind == CONSTANT && v >= -(1ll << (bits - 1)) && v < 1ll << (bits - 1);
}

/* ---- numbers ---- */

/* Takes two operands and says how an instruction gets them. */
static uint32_t take_two(struct translation *t, uint32_t bits, uint32_t *x, uint32_t *y)
{
    uint32_t a = t->height - 2, b = t->height - 1;
    bool immediate = is_small(&t->stack[b], bits);
    if (!immediate && t->stack[b].kind == CONSTANT) place(t, b);
    if (t->stack[a].kind == CONSTANT) place(t, a);
    *x = slot_of(t, a);
    *y = immediate ? (uint32_t)t->stack[b].bits : slot_of(t, b);
    t->height -= 2;
    if (*x == t->held) return immediate ? WASM_AI : WASM_AS;
    return immediate ? WASM_SI : *y == t->held ? WASM_SA : WASM_SS;
}

static uint32_t take_one(struct translation *t, uint32_t *x)
{
    uint32_t a = t->height - 1;
    if (t->stack[a].kind == CONSTANT) place(t, a);
    *x = slot_of(t, a);
    t->height--;
    return *x == t->held ? WASM_A : WASM_S;
}

/* narrow: it takes numbers of 32 bits, so an immediate may have either sign. */
static void binary(struct translation *t, uint32_t id, bool narrow)
{
    struct operand *top = &t->stack[t->height - 1];
    if (narrow && top->kind == CONSTANT) top->bits = (uint64_t)(int64_t)(int32_t)top->bits;
    uint32_t x, y, form = take_two(t, 32, &x, &y);
    id += 2 * form;
    emit(t, id, 2)[0] = fields(t->below + t->height, x, y);
    result(t, id, 2);
}

static void unary(struct translation *t, uint32_t id, uint64_t offset)
{
    uint32_t x;
    id += 2 * take_one(t, &x);
    emit(t, id, 2)[0] = fields(t->below + t->height, x, offset);
    result(t, id, 2);
}

/* The sum that was just made is the address. */
static bool load_from_sum(struct translation *t, uint32_t id)
{
    uint32_t form = t->open_id - WASM_FAST_i32_add;
    if (!t->open || t->held != t->below + t->height - 1 || form >= 2 * WASM_FORMS) return false;
    if (t->stack[t->height - 1].kind != IN_PLACE) return false; /* the sum was dropped */
    uint64_t operands = t->words.at[t->open + 1];
    t->words.cnt -= 2;
    t->height--;
    t->held = t->held_before;
    t->open = 0;
    id = WASM_SUM_i32_load + (id - WASM_FAST_i32_load) / 4 * 2 * WASM_FORMS + form;
    emit(t, id, 2)[0] = operands; /* its result goes where the sum would have gone */
    result(t, id, 2);
    return true;
}

static void store(struct translation *t, uint32_t id, uint64_t offset)
{
    uint32_t x, y, form = take_two(t, 16, &x, &y);
    emit(t, id + form, 2)[0] = fields(x, y, offset);
}

static void choose(struct translation *t)
{
    for (uint32_t i = t->height - 3; i < t->height; i++)
        if (t->stack[i].kind == CONSTANT) place(t, i);
    uint32_t z = slot_of(t, t->height - 1), x = slot_of(t, t->height - 3), y = slot_of(t, t->height - 2);
    bool held = z == t->held;
    if (!held) settle(t);
    t->height -= 3;
    uint32_t id = held ? WASM_SELECT + 2 : WASM_SELECT;
    emit(t, id, 2)[0] = fields(t->below + t->height, x, y | (uint64_t)z << 16);
    result(t, id, 2);
}

/* ---- locals ---- */

static void set_local(struct translation *t, uint32_t slot)
{
    uint32_t top = t->height - 1;
    /* Whoever still waits for the old value gets it now. */
    for (uint32_t i = top > WAITING ? top - WAITING : 0; i < top; i++)
        if (t->stack[i].kind == LOCAL && t->stack[i].slot == slot) place(t, i);
    struct operand value = t->stack[top];
    uint32_t from = slot_of(t, top);
    t->height--;
    if (value.kind == CONSTANT) {
        uint64_t *words = emit(t, WASM_CONST + 1, 3);
        words[0] = fields(slot, 0, 0);
        words[1] = value.bits;
    } else if (t->open && from == t->held) { /* the result goes there at once */
        uint64_t *words = t->words.at + t->open;
        words[0] = function_word(t->open_id + 1);
        words[1] = (words[1] & ~0xFFFFull) | slot;
        t->open = 0;
    } else if (from != slot) {
        uint32_t held = from == t->held;
        emit(t, WASM_COPY + held, 2)[0] = fields(slot, from, 0);
        if (!held && t->held != slot) return;
        t->held = held ? slot : NOWHERE;
        return;
    } else {
        return;
    }
    t->held = slot;
}

static void tee_local(struct translation *t, uint32_t slot)
{
    struct operand value = t->stack[t->height - 1];
    set_local(t, slot);
    if (value.kind != CONSTANT) value = (struct operand){.kind = LOCAL, .slot = slot};
    wait_for(t, value);
}

/* ---- branches ---- */

/* Lets the branch whose way stands in the upper half of word `at` lead to a cell, where `height` operands
 * lie.  behind: the cell that would come next. */
static void lead(struct translation *t, uint32_t at, uint32_t behind, uint32_t to, uint32_t height)
{
    if (t->failed) return;
    uint64_t *words = t->words.at + at, way;
    uint64_t least = 0;
    if (to < behind) {
        way = t->entries[to - t->first].at - at;
        least = to + t->longest;
    } else {
        struct label *label = &t->labels[to - t->first];
        way = label->waiting;
        label->waiting = at;
        label->height = (uint16_t)(height + 1);
    }
    words[0] = (uint32_t)words[0] | way << 32;
    words[1] = (uint32_t)(behind - to) | least << 32;
}

/* Within what one cell became, to the next word that comes. */
static void lead_here(struct translation *t, uint32_t at)
{
    if (t->failed) return;
    t->words.at[at] = (uint32_t)t->words.at[at] | (uint64_t)(t->words.cnt - at) << 32;
    t->words.at[at + 1] = 0;
}

/* What a branch takes along lies at the top and goes down to slot b; most need not move. */
static bool moves(const struct translation *t, const struct dsdn_wasm_cell *cell)
{
    return cell->n && t->below + t->height - cell->n != cell->b;
}

static void jump(struct translation *t, const struct dsdn_wasm_cell *cell, uint32_t behind)
{
    if (moves(t, cell))
        emit(t, WASM_MOVE, 2)[0] = fields((uint32_t)cell->b, t->below + t->height - cell->n, cell->n);
    emit(t, WASM_JUMP, 3);
    lead(t, t->words.cnt - 2, behind, cell->a, (uint32_t)cell->b + cell->n - t->below);
}

/* A comparison that was just made, and that nobody else wants, becomes part of the branch. */
static bool contains(struct translation *t, bool when, uint32_t *id, uint64_t *words)
{
    static const uint8_t opposite[] = {1, 0, 8, 9, 6, 7, 4, 5, 2, 3}; /* in WASM_COMPARISONS */
    if (!t->open || t->held != t->below + t->height - 1) return false;
    uint64_t low = t->words.at[t->open + 1];
    uint32_t x = (uint32_t)low >> 16, y = (uint32_t)(low >> 32), first, number, form;
    if (t->open_id - WASM_FAST_i32_eqz < 4 || t->open_id - WASM_FAST_i64_eqz < 4) {
        first = t->open_id - WASM_FAST_i32_eqz < 4 ? WASM_FAST_i32_eqz : WASM_FAST_i64_eqz;
        *id = (when ? WASM_IF_ZERO : WASM_IF_NOT_ZERO) + (t->open_id - first) / 2;
        *words = x;
        return true;
    }
    if (t->open_id >= WASM_FAST_i32_eq && t->open_id <= WASM_LAST_i32_ge_u)
        first = WASM_FAST_i32_eq, number = 0;
    else if (t->open_id >= WASM_FAST_i64_eq && t->open_id <= WASM_LAST_i64_ge_u)
        first = WASM_FAST_i64_eq, number = 10;
    else
        return false;
    form = (t->open_id - first) % (2 * WASM_FORMS) / 2;
    first = (t->open_id - first) / (2 * WASM_FORMS);
    if ((form == WASM_SI || form == WASM_AI) && (int32_t)y != (int16_t)y) return false;
    *id = WASM_IF_i32_eq + WASM_FORMS * (number + (when ? first : opposite[first])) + form;
    *words = x | (uint64_t)(y & 0xFFFF) << 16;
    return true;
}

/* A branch that is taken when the top operand is not zero, or is.  Returns the word for its way. */
static uint32_t branch_if(struct translation *t, bool when)
{
    uint32_t id, x, top = t->height - 1;
    uint64_t operands;
    bool all = true;
    for (uint32_t i = top > WAITING ? top - WAITING : 0; i < top; i++) all &= t->stack[i].kind == IN_PLACE;
    if (all && t->stack[top].kind == IN_PLACE && contains(t, when, &id, &operands)) {
        t->words.cnt -= 2;
        t->height--;
        t->held = t->held_before;
        t->open = 0;
    } else {
        for (uint32_t i = top > WAITING ? top - WAITING : 0; i < top; i++) place(t, i);
        id = (when ? WASM_IF_NOT_ZERO : WASM_IF_ZERO) + take_one(t, &x);
        operands = x;
    }
    emit(t, id, 3)[0] = operands;
    return t->words.cnt - 2;
}

static void by_table(struct translation *t, const struct dsdn_wasm_cell *cell)
{
    uint32_t x, top = t->height - 1, cnt = cell->a + 1;
    for (uint32_t i = top > WAITING ? top - WAITING : 0; i < top; i++) place(t, i);
    uint32_t id = WASM_BY_TABLE + take_one(t, &x);
    emit(t, id, 2 + 2 * cnt)[0] = x | (uint64_t)cell->a << 32;
    uint32_t ways = t->words.cnt - 2 * cnt, behind = t->cell + 2; /* it takes two steps */
    for (uint32_t i = 0; i < cnt && !t->failed; i++) {
        const struct dsdn_wasm_cell *br = cell + 1 + i;
        if (moves(t, br)) {
            lead_here(t, ways + 2 * i);
            jump(t, br, behind);
        } else {
            lead(t, ways + 2 * i, behind, br->a, (uint32_t)br->b + br->n - t->below);
        }
    }
}

/* ---- functions ---- */

/* Operands that were written without the accumulator. */
static void set_height(struct translation *t, uint32_t height)
{
    for (uint32_t i = 0; i < height; i++) t->stack[i].kind = IN_PLACE;
    t->height = height;
    t->held = NOWHERE;
    t->open = 0;
}

static uint32_t direct_call(const struct wasm_world *w, uint32_t function)
{
    bool host = function + WASM_HOST_AT < w->cells.cnt && w->cells.at[function + WASM_HOST_AT].op == WASM_HOST;
    return host ? WASM_CALL_HOST : WASM_CALL;
}

static void call(struct translation *t, const struct dsdn_wasm_cell *cell)
{
    bool indirect = cell->op == DSDN_WASM_call_indirect;
    place_all(t);
    uint32_t type = indirect ? (uint32_t)cell->b : t->world->cells.at[cell->a].a;
    uint32_t height = t->height - indirect, link = t->below + height;
    t->entries[t->cell - t->first].height = t->below + t->height;
    uint64_t *words = emit(t, indirect ? WASM_CALL_INDIRECT : direct_call(t->world, cell->a), indirect ? 4 : 3);
    words[0] = fields(link - cell->n, link, t->cell + 1);
    words[1] = indirect ? cell->a | (uint64_t)type << 32 : cell->a;
    if (indirect) words[2] = t->cell | (uint64_t)link << 32;
    t->enterable = true;
    set_height(t, height - cell->n + t->world->types.at[type].results);
}

static void leave_function(struct translation *t, const struct dsdn_wasm_cell *cell)
{
    uint32_t x, n = cell->n, behind = t->cell + 1;
    if (n == 1) {
        uint32_t id = WASM_RETURN_ONE + take_one(t, &x);
        t->height = 0;
        emit(t, id, 2)[0] = fields(cell->a, x, behind);
        return;
    }
    place_all(t);
    uint64_t *words = emit(t, n ? WASM_RETURN_SOME : WASM_RETURN, n ? 3 : 2);
    words[0] = fields(cell->a, t->below + t->height - n, behind);
    if (n) words[1] = n;
}

/* Cells that exact.c carries out, and what they do to the height. */
static void leave_to_exact(struct translation *t, const struct dsdn_wasm_cell *cell)
{
    static const struct {
        uint16_t op;
        uint8_t takes, leaves;
    } heights[] = {{DSDN_WASM_table_set, 2, 0}, {DSDN_WASM_log, 3, 0},         {DSDN_WASM_abort, 1, 0},
                   {DSDN_WASM_size, 0, 1},      {DSDN_WASM_memory_size, 0, 1}, {DSDN_WASM_table_grow, 2, 4}};
    place_all(t);
    t->entries[t->cell - t->first].height = t->below + t->height;
    emit(t, WASM_LEAVE, 2)[0] = t->cell;
    uint32_t height = t->height, takes = wasm_long_takes(cell->op);
    if (takes) height -= wasm_long_leaves(cell->op) ? takes - 1 : takes;
    for (size_t i = 0; i < sizeof heights / sizeof *heights; i++)
        if (heights[i].op == cell->op) height += heights[i].leaves - (uint32_t)heights[i].takes;
    set_height(t, height);
    t->enterable = true;
}

/* ---- cells ---- */

/* What numbers.def has, by the number of the cell. */
enum family { OTHER, ONE, TWO, NARROW_TWO, FROM_MEMORY, TO_MEMORY };
#define ROW(op)                                                                                              \
    ((op) < 0xFC00 ? (op) : 0x100 + ((op)&0xFF)) /* own cells, from 0x100 on, are none of these              \
                                                  */
static const struct {
    uint16_t id;
    uint8_t family;
} rows[0x120] = {
#define UNARY(name, ...) [ROW(DSDN_WASM_##name)] = {WASM_FAST_##name, ONE},
#define BINARY(name, operand, ...)                                                                           \
    [ROW(DSDN_WASM_##name)] = {WASM_FAST_##name, IS_NARROW(operand) ? NARROW_TWO : TWO},
#define UNARY_OR(name, ...)           UNARY(name)
#define BINARY_OR(name, operand, ...) BINARY(name, operand)
#define LOAD(name, ...)               [ROW(DSDN_WASM_##name)] = {WASM_FAST_##name, FROM_MEMORY},
#define STORE(name, ...)              [ROW(DSDN_WASM_##name)] = {WASM_FAST_##name, TO_MEMORY},
#define IS_NARROW(operand)            (sizeof(operand) == 4)
#include "sinks/wasm/numbers.def"
};

/* One cell; returns whether the next one can be reached from it. */
static bool translate(struct translation *t, const struct dsdn_wasm_cell *cell)
{
    uint32_t behind = t->cell + 1, at, x, id;
    if (cell->op < 0x100 || cell->op >= 0xFC00) {
        id = rows[ROW(cell->op)].id;
        switch (rows[ROW(cell->op)].family) {
        case ONE: return unary(t, id, 0), true;
        case TWO: return binary(t, id, false), true;
        case NARROW_TWO: return binary(t, id, true), true;
        case FROM_MEMORY:
            if (cell->b || !load_from_sum(t, id)) unary(t, id, cell->b);
            return true;
        case TO_MEMORY: return store(t, id, cell->b), true;
        default: break;
        }
    }
    switch (cell->op) {
    case DSDN_WASM_next: return t->enterable = true;
    case DSDN_WASM_drop: return t->height--, true;
    case DSDN_WASM_select: return choose(t), true;
    case DSDN_WASM_const: return wait_for(t, (struct operand){.kind = CONSTANT, .bits = cell->b}), true;
    case DSDN_WASM_local_get: return wait_for(t, (struct operand){.kind = LOCAL, .slot = cell->a}), true;
    case DSDN_WASM_local_set: return set_local(t, cell->a), true;
    case DSDN_WASM_local_tee: return tee_local(t, cell->a), true;
    case DSDN_WASM_global_get:
        make_room(t);
        emit(t, WASM_GET_GLOBAL, 2)[0] = fields(t->below + t->height, 0, cell->a);
        return result(t, WASM_GET_GLOBAL, 2), true;
    case DSDN_WASM_global_set:
        id = WASM_SET_GLOBAL + take_one(t, &x);
        return emit(t, id, 2)[0] = fields(x, 0, cell->a), true;
    case DSDN_WASM_if: at = branch_if(t, false); return lead(t, at, behind, cell->a, t->height), true;
    case DSDN_WASM_br_if:
        t->height--; /* as it is when the branch is taken */
        bool moving = moves(t, cell);
        t->height++;
        at = branch_if(t, !moving);
        if (moving) {
            jump(t, cell, behind);
            lead_here(t, at);
        } else {
            lead(t, at, behind, cell->a, (uint32_t)cell->b + cell->n - t->below);
        }
        return true;
    case DSDN_WASM_else:
        place_all(t);
        emit(t, WASM_JUMP, 3);
        return lead(t, t->words.cnt - 2, behind, cell->a, t->height), false;
    case DSDN_WASM_br: return place_all(t), jump(t, cell, behind), false;
    case DSDN_WASM_br_table: return by_table(t, cell), false;
    case DSDN_WASM_call:
    case DSDN_WASM_call_indirect: return call(t, cell), true;
    case DSDN_WASM_return: return leave_function(t, cell), false;
    default: break;
    }
    leave_to_exact(t, cell);
    return cell->op != DSDN_WASM_unreachable && cell->op != DSDN_WASM_exit;
}

/* The cells `enter`, which are one instruction; returns the first one behind them. */
static uint32_t enter(struct translation *t)
{
    const struct dsdn_wasm_cell *cells = t->world->cells.at;
    uint32_t cell = t->first, locals = 0, params = t->world->types.at[cells[cell].a].params;
    for (; cell < t->end && cells[cell].op == DSDN_WASM_enter; cell++) locals += cells[cell].n;
    t->entries[0] = (struct wasm_entry){t->words.cnt, params + 1};
    uint64_t *words = emit(t, WASM_ENTER, 3);
    words[0] = (params + 1ull) | (uint64_t)locals << 32;
    words[1] = t->first | (uint64_t)(t->first + t->longest) << 32;
    t->below = params + 1 + locals;
    return cell;
}

static void translate_function(struct translation *t)
{
    const struct dsdn_wasm_cell *cells = t->world->cells.at;
    memset(t->labels, 0, (t->end - t->first + 1ull) * sizeof *t->labels);
    bool live = true;
    t->enterable = false;
    t->cell = t->first;
    t->below = 0;
    if (cells[t->first].op == DSDN_WASM_enter) {
        set_height(t, 0);
        t->cell = enter(t);
    } else {
        set_height(t, cells[t->first].n); /* where a machine begins there is a call, with its operands */
        t->enterable = true;
    }
    for (; t->cell < t->end && !t->failed; t->cell++) {
        struct label *label = &t->labels[t->cell - t->first];
        const struct dsdn_wasm_cell *cell = &cells[t->cell];
        if (!live && !label->height) continue; /* nobody gets there */
        if (label->height || t->enterable) {
            if (live) place_all(t);
            set_height(t, live ? t->height : label->height - 1u);
            t->entries[t->cell - t->first] = (struct wasm_entry){t->words.cnt, t->below + t->height};
            for (uint32_t at = label->waiting, next; at; at = next) {
                next = (uint32_t)(t->words.at[at] >> 32);
                t->words.at[at] = (uint32_t)t->words.at[at] | (uint64_t)(t->words.cnt - at) << 32;
            }
        }
        t->enterable = false;
        live = translate(t, cell);
        if (cell->op == DSDN_WASM_br_table) t->cell += cell->a + 1;
    }
}

static uint32_t end_of(const struct wasm_world *world, uint32_t function)
{
    return function + 1 < world->functions.cnt ? world->functions.at[function + 1] : world->cells.cnt;
}

bool wasm_translate(struct wasm_code *code)
{
    const struct wasm_world *w = code->world;
    uint32_t longest = code->longest;
    for (uint32_t i = 0; i < w->functions.cnt; i++) {
        uint32_t cnt = end_of(w, i) - w->functions.at[i];
        if (cnt > code->longest) code->longest = cnt;
    }
    if (code->longest != longest) code->words.cnt = code->entries.cnt = 0; /* it stands in instructions */
    uint32_t done = code->entries.cnt;
    if (!code->words.cnt && !wasm_push(&code->words)) return false; /* word 0 is nowhere */
    if (!wasm_append(&code->entries, w->cells.cnt - done)) return false;
    struct translation *t = calloc(1, sizeof *t);
    struct label *labels = calloc(code->longest + 1ull, sizeof *labels);
    bool ok = t && labels;
    if (ok)
        *t = (struct translation){.world = w,
                                  .words = code->words,
                                  .longest = code->longest,
                                  .labels = labels,
                                  .looked_for = WASM_NONE};
    for (uint32_t i = 0; ok && i < w->functions.cnt; i++) {
        t->first = w->functions.at[i];
        t->end = end_of(w, i);
        if (t->first < done || t->first == t->end) continue;
        t->entries = code->entries.at + t->first;
        translate_function(t);
        ok = !t->failed;
    }
    if (t && labels) code->words = t->words;
    free(labels);
    free(t);
    return ok;
}

void wasm_code_free(struct wasm_code *code)
{
    free(code->words.at);
    free(code->entries.at);
}

uint32_t wasm_cell_of(const struct wasm_code *code, uint32_t word)
{
    const struct wasm_world *w = code->world;
    uint32_t low = 0, high = w->functions.cnt; /* the last function that begins at or before the word */
    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;
        *(code->entries.at[w->functions.at[middle]].at <= word ? &low : &high) = middle;
    }
    uint32_t first = w->functions.at[low], end = end_of(w, low), cell = WASM_NONE;
    struct translation *t = calloc(1, sizeof *t);
    struct label *labels = calloc(end - first + 1ull, sizeof *labels);
    struct wasm_entry *entries = calloc(end - first + 1ull, sizeof *entries);
    if (t && labels && entries) {
        *t = (struct translation){.world = w,
                                  .longest = code->longest,
                                  .labels = labels,
                                  .entries = entries,
                                  .first = first,
                                  .end = end,
                                  .found = WASM_NONE};
        t->failed = !wasm_push(&t->words); /* word 0 is nowhere, so the function begins at 1 */
        t->looked_for = word - code->entries.at[first].at + 1;
        translate_function(t);
        cell = t->failed ? WASM_NONE : t->found;
        free(t->words.at);
    }
    free(labels);
    free(entries);
    free(t);
    return cell;
}
