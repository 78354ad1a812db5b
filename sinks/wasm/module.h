/* module.h: a decoded module: plain lists and cells.
 *
 * The decoder (sections.c, body.c) calls these functions in the order of the binary, after it has validated
 * each item.  Each returns false when decoding has to stop, and the module holds the reason
 * (wasm_module_failed).
 *
 * Cells name functions, globals, tables and segments by their numbers in the module until link.c puts in
 * their places. */
#ifndef DSDN_SINKS_WASM_MODULE_H
#define DSDN_SINKS_WASM_MODULE_H

#include "log/array.h"
#include "log/base.h"
#include "log/error.h"
#include "roles/wasm/machine.h"
#include "sinks/wasm/wasm.h"
#include "sinks/wasm/checker.h"

/* Past these a module is refused. */
#define WASM_MODULE_MAX    DSDN_WASM_MODULE_MAX
#define WASM_TYPES_MAX     10000u
#define WASM_FUNCTIONS_MAX 100000u /* imports included */
#define WASM_PARAMS_MAX    1000u
#define WASM_LOCALS_MAX    4096u      /* of a function, parameters not counted */
#define WASM_VALUES_MAX    64u        /* that a label or a function takes along */
#define WASM_OPERANDS_MAX  1024u      /* of a function at a time */
#define WASM_UNREACHED_MAX (1u << 22) /* operands at a time in code that cannot be reached */
#define WASM_TAKEN_MAX     (1u << 24) /* that all calls together take */
#define WASM_NESTING_MAX   16384u     /* blocks */
#define WASM_TARGETS_MAX   65536u     /* of a br_table, without the default */
#define WASM_CELLS_MAX     (1u << 24)
#define WASM_PAGES_MAX     4096u      /* of linear memory, 64 KiB each */
#define WASM_ENTRIES_MAX   65536u     /* of a table */
#define WASM_SLOTS_MAX     (1u << 18) /* of globals, segments and tables together */

/* Past these, or with this import, a module is large. */
#define WASM_CELLS_SMALL  (1u << 22)
#define WASM_PAGES_SMALL  1024u
#define WASM_LARGE_IMPORT "large_memory"

#define WASM_NONE UINT32_MAX /* no number; no upper bound */

enum wasm_kind { WASM_FUNCTION, WASM_TABLE, WASM_MEMORY, WASM_GLOBAL }; /* as in the binary format */
enum wasm_block { WASM_BLOCK, WASM_LOOP, WASM_IF };
enum wasm_init { WASM_BITS, WASM_OF_GLOBAL, WASM_OF_FUNCTION };

/* Cells that only an unlinked module has. */
enum { WASM_REF_FUNC = 0xD2, WASM_TABLE_SIZE = 0xFC10 };
/* Opcodes that have no cell of their own. */
enum { WASM_END = 0x0B, WASM_F64_CONST = 0x44, WASM_REF_NULL = 0xD0 };
/* Value types. */
enum { WASM_EXTERNREF = 0x6F, WASM_FUNCREF, WASM_V128 = 0x7B, WASM_F64, WASM_F32, WASM_I64, WASM_I32 };

/* ---- sections ---- */

bool wasm_add_type(struct wasm_module *m, const uint8_t *values, uint32_t params,
                   uint32_t results); /* values: both */
bool wasm_add_import(struct wasm_module *m, enum wasm_kind kind, struct dsdn_view module,
                     struct dsdn_view name);
/* What an import says of itself follows it, in the same words as what the module defines. */
bool wasm_add_function(struct wasm_module *m, uint32_t type);
bool wasm_add_table(struct wasm_module *m, uint8_t value, uint64_t least,
                    uint64_t most); /* WASM_NONE: no upper bound */
bool wasm_add_memory(struct wasm_module *m, uint64_t least, uint64_t most);
bool wasm_add_global(struct wasm_module *m, uint8_t value, bool can_change);
bool wasm_add_export(struct wasm_module *m, enum wasm_kind kind, uint32_t number, struct dsdn_view name);
bool wasm_set_start(struct wasm_module *m, uint32_t function);
/* Bytes, or references that follow; `into` is a table, or WASM_NONE when it is not active. */
bool wasm_add_data(struct wasm_module *m, bool active);
bool wasm_set_bytes(struct wasm_module *m, struct dsdn_view bytes);
bool wasm_add_elements(struct wasm_module *m, uint32_t into, bool declared);
bool wasm_add_reference(struct wasm_module *m, uint32_t function); /* WASM_NONE: null */
/* Where the initial value goes that follows: to the global, data or elements added last. */
bool wasm_set_init(struct wasm_module *m, enum wasm_init kind, uint64_t bits);

/* ---- functions ---- */

bool wasm_body(struct wasm_module *m, uint32_t function);
bool wasm_add_locals(struct wasm_module *m, uint32_t cnt);
/* Before a call is type-checked: that work grows with the number of parameters, and dead code can have
 * millions of calls that take a thousand. */
bool wasm_count_call(struct wasm_module *m, uint32_t type);
/* After every instruction.  The type checker keeps the operands of unreachable code too, and a call of two bytes can add 64. */
bool wasm_count_operands(struct wasm_module *m, size_t height);
/* Blocks that are open, without the function's own. */
uint32_t wasm_open_blocks(const struct wasm_module *m);
/* Heights are numbers of operands: those that lie there after the instruction.  What cannot be reached makes
 * no cell. */
bool wasm_emit(struct wasm_module *m, uint16_t op, uint32_t a, uint64_t b, size_t height);
bool wasm_emit_local(struct wasm_module *m, uint16_t op, uint32_t local, size_t height);
/* floor: operands below the block's own. */
bool wasm_begin(struct wasm_module *m, enum wasm_block kind, size_t floor, size_t params, size_t results);
bool wasm_else(struct wasm_module *m);
bool wasm_end(struct wasm_module *m); /* the last one ends the function */
bool wasm_branch(struct wasm_module *m, uint16_t op, uint32_t depth);
bool wasm_branches(struct wasm_module *m, const uint32_t *depths, uint32_t cnt, uint32_t otherwise);
bool wasm_leave(struct wasm_module *m, uint16_t op); /* return, unreachable */

/* ---- the way back ---- */

/* Says why reading ends; the first reason stays.  Returns false. */
bool wasm_module_failed(struct wasm_module *m, int code, uint64_t offset, const char *why);

/* A list that grows.  wasm_push adds one, wasm_append some at once; both return the first, zeroed, or NULL
 * without memory.  Their arguments must have no side effects. */
#define WASM_LIST_OF(type)                                                                                   \
    {                                                                                                        \
        type *at;                                                                                            \
        uint32_t cnt, cap;                                                                                   \
    }
#define WASM_LIST(type) struct WASM_LIST_OF(type)
#define wasm_append(list, some)                                                                              \
    ((typeof((list)->at))(ARRAY_ROOM((list)->at, (uint64_t)(list)->cnt + (some), (list)->cap)                \
                              ? wasm_take((list)->at, &(list)->cnt, sizeof *(list)->at, some)                \
                              : NULL))
#define wasm_push(list) wasm_append(list, 1)
/* Whether two pieces have the same bytes; those of an empty list may be nowhere. */
static inline bool wasm_same(const void *a, const void *b, size_t len)
{
    return !len || memcmp(a, b, len) == 0;
}
static inline bool wasm_named(struct dsdn_view name, const char *text)
{
    return name.len == strlen(text) && wasm_same(name.bytes, text, name.len);
}
static inline void *wasm_take(void *at, uint32_t *cnt, size_t size, uint32_t some)
{
    void *first = (uint8_t *)at + *cnt * size;
    *cnt += some;
    return memset(first, 0, some * size);
}

struct wasm_type {
    uint32_t same; /* number of the first type that is equal */
    uint16_t params, results;
    uint32_t values; /* where both stand in `values` of the module */
    uint64_t digest; /* of these values, so that unequal types are told apart at once */
};
/* A table, a memory or a global, as its type says. */
struct wasm_thing {
    uint8_t value;
    bool can_change;
    uint32_t least, most;
    enum wasm_init init; /* of a global */
    uint64_t bits;       /* or the number of a global or a function */
};
struct wasm_import {
    enum wasm_kind kind;
    struct dsdn_view module, name; /* of the module's bytes */
};
struct wasm_export {
    enum wasm_kind kind;
    uint32_t number;
    struct dsdn_view name;
};
struct wasm_function {
    uint32_t type, first; /* its first cell; WASM_NONE: imported */
};
struct wasm_segment {
    uint32_t into; /* table (0: the memory); WASM_NONE: not active */
    bool declared;
    uint8_t type;        /* of elements */
    enum wasm_init init; /* where to */
    uint64_t bits;
    struct dsdn_view bytes; /* of data */
    uint32_t first, cnt;    /* of elements: in `references` */
};
/* A block that is open. */
struct wasm_frame {
    enum wasm_block kind;
    uint32_t target;  /* of a loop */
    uint32_t waiting; /* last cell that leads to the end; its a names the one before, WASM_NONE the first */
    uint32_t unless;  /* `if` whose other way is not known yet, or WASM_NONE */
    uint32_t floor, values;
};

struct wasm_module {
    struct dsdn_error *error;
    int failed; /* the code */
    bool externref;
    bool only_small;     /* decoding stops at WASM_CELLS_SMALL */
    bool any_unreached;  /* WASM_UNREACHED_MAX does not apply */
    bool fold_constants; /* extended constant expressions are accepted; only the WASI linker sets this */
    uint32_t start;      /* function, or WASM_NONE */

    WASM_LIST(uint8_t) values;
    WASM_LIST(struct wasm_type) types;
    WASM_LIST(struct wasm_import) imports;
    WASM_LIST(struct wasm_function) functions; /* imported ones first, in all four */
    WASM_LIST(struct wasm_thing) tables;
    WASM_LIST(struct wasm_thing) memories;
    WASM_LIST(struct wasm_thing) globals;
    WASM_LIST(struct wasm_export) exports;
    WASM_LIST(struct wasm_segment) data;
    WASM_LIST(struct wasm_segment) elements;
    WASM_LIST(uint32_t) references;
    WASM_LIST(struct dsdn_wasm_cell) cells;

    uint64_t taken;                                 /* operands, by all calls so far */
    struct wasm_type *type;                         /* of the function that is read */
    uint32_t locals;                                /* of it, parameters not counted */
    bool entered;                                   /* it has its `enter` */
    bool live;                                      /* this place can be reached */
    uint32_t dead;                                  /* blocks opened since it cannot */
    struct wasm_frame frames[WASM_NESTING_MAX + 1]; /* the function's own first */
    uint32_t depth;
    struct wasm_thing *thing;     /* whose initial value comes next, or NULL: */
    struct wasm_segment *segment; /* ... this one's */
};

/* The function that the module exports under this name, or WASM_NONE. */
uint32_t wasm_exported_function(const struct wasm_module *m, const char *name);

/* Sets an empty module; wasm_module_free frees its lists. */
void wasm_module_init(struct wasm_module *m, struct dsdn_error *error);
void wasm_module_free(struct wasm_module *m);

#endif
