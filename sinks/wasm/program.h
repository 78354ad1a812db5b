/* program.h: a loaded program.  Nothing in it changes any more, so runs on many threads share it. */
#ifndef DSDN_SINKS_WASM_PROGRAM_H
#define DSDN_SINKS_WASM_PROGRAM_H

#include "sinks/wasm/wasm.h"
#include "sinks/wasm/translate.h"
#include "sinks/wasm/tree.h"

struct dsdn_wasm_program {
    struct wasm_world world; /* its areas as instantiation leaves them */
    struct wasm_code code;
    uint32_t globals;                        /* slots at the beginning of VARS, which change often */
    struct wasm_tree trees[DSDN_WASM_AREAS]; /* of CODE, CONST, VARS and MEMORY */
    struct dsdn_wasm_extent areas[DSDN_WASM_AREAS];
    uint8_t id[32];
    bool stack_above_data;
};

#endif
