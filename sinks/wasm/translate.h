/* translate.h: from cells to the instructions of fast.c. */
#ifndef DSDN_SINKS_WASM_TRANSLATE_H
#define DSDN_SINKS_WASM_TRANSLATE_H

#include "sinks/wasm/link.h"
#include "sinks/wasm/machine.h"

/* What is known of a cell: where fast.c can take over, and the slots of the frame that are in use. */
struct wasm_entry {
    uint32_t at, height; /* word; 0: nowhere */
};

struct wasm_words WASM_LIST_OF(uint64_t);

struct wasm_code {
    const struct wasm_world *world; /* set it and zero the rest */
    struct wasm_words words;
    WASM_LIST(struct wasm_entry) entries; /* one for each cell */
    uint32_t longest;                     /* cells of a function */
};

/* Translates the cells that came since the last time.  False without memory. */
bool wasm_translate(struct wasm_code *code);
void wasm_code_free(struct wasm_code *code);

/* The cell that an instruction was made of; WASM_NONE without memory.  It translates the function once more,
 * because this is asked only when a machine ends. */
uint32_t wasm_cell_of(const struct wasm_code *code, uint32_t word);

#endif
