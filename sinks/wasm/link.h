/* link.h: puts a module into a machine: cells with their real targets, constants, globals, tables and memory.
 *
 * A program has one module.  The runner of the official tests puts several into one machine, which import
 * from each other; so everything here appends, and where imports lie is the caller's to say. */
#ifndef DSDN_SINKS_WASM_LINK_H
#define DSDN_SINKS_WASM_LINK_H

#include "sinks/wasm/module.h"

/* What modules become.  Zeroed it is empty; wasm_world_free frees the lists, not the memory. */
struct wasm_world {
    WASM_LIST(struct dsdn_wasm_cell) cells;
    WASM_LIST(uint8_t) consts;
    WASM_LIST(uint64_t) vars;
    WASM_LIST(uint32_t) functions; /* their first cells, ascending */
    WASM_LIST(struct wasm_type) types;
    WASM_LIST(uint8_t) values;
    bool large;      /* memory may grow past WASM_PAGES_SMALL */
    uint8_t *memory; /* of the next module; WASM_PAGES_MAX pages of room */
    uint64_t memory_len;
};
void wasm_world_free(struct wasm_world *world);

/* A thing of another module, or of this one: its first cell or its slot, and how far a table or a memory can
 * grow. */
struct wasm_place {
    uint32_t at, most;
};

/* Where the things of a module came to lie, by their numbers in it.  The lists are the caller's to free. */
struct wasm_linked {
    struct wasm_place *functions, *tables, *globals;
    uint32_t memory_most;
};
void wasm_linked_free(struct wasm_linked *linked);

/* Appends a cell, or the first cell of a function; false without memory. */
bool wasm_world_cell(struct wasm_world *world, struct dsdn_wasm_cell cell);
bool wasm_world_function(struct wasm_world *world);

/* wasm_link appends a module.  imports: one place for each; for a memory `at` does not count.  references:
 * the first cells that stand for the module's own functions in tables and values, or NULL: their own. *linked
 * is set when it returns 0, and also when a segment does not fit (MALFORMED): those before it are in their
 * places. */
int wasm_link(struct wasm_world *world, const struct wasm_module *m, const struct wasm_place *imports,
              const uint32_t *references, struct wasm_linked *linked, struct dsdn_error *error);

#endif
