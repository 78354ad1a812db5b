/* program.h: a module's code, linked to the host functions.  It does not change after loading. */
#ifndef DSDN_LEDGER_MODULE_PROGRAM_H
#define DSDN_LEDGER_MODULE_PROGRAM_H

#include "sinks/wasm/translate.h"

enum {
    LEDGER_PAGES_MAX = 256,
    LEDGER_PAGE = 65536,
    LEDGER_GLOBALS_MAX = 256,
    LEDGER_SLOTS_MAX = 16384, /* segments, tables and their entries */
    LEDGER_CALL_PARAMS = 3,
    LEDGER_STUB_STEPS = 3, /* that the machine counts for a host function */
    LEDGER_FUNCTION_NAME = 96
};

struct ledger_program {
    struct wasm_world world; /* its memory has only image_len bytes; the rest begins as zeros */
    struct wasm_code code;
    size_t image_len; /* a multiple of DSDN_WASM_PAGE */
    size_t zeros_len; /* at the start of the image, where the stack usually is */
    uint32_t global_cnt, function_cnt, import_cnt;
    uint8_t hash[32];        /* of the module */
    struct dsdn_view *names; /* by function, with their bytes in the same allocation; NULL: it has none */
};

/* *p is zero before, and must be freed also after a failure.  CATALOGUE or NO_MEMORY. */
int ledger_program_load(struct ledger_program *p, struct dsdn_view module, struct dsdn_error *error);
void ledger_program_free(struct ledger_program *p);

/* Reads as much of the `name` section of a valid module as is well-formed.  False without memory. */
bool ledger_names_read(struct ledger_program *p, struct dsdn_view module);
/* Writes the innermost function of a stopped machine that the ledger's author wrote.  False: none is known.
 */
bool ledger_names_find(const struct ledger_program *p, const struct wasm_machine *m,
                       char out[LEDGER_FUNCTION_NAME]);

#endif
