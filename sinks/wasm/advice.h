/* advice.h: what to tell the author of a module that uses a feature or a host that this machine does not have. */
#ifndef DSDN_SINKS_WASM_ADVICE_H
#define DSDN_SINKS_WASM_ADVICE_H

#include "sinks/wasm/module.h"

enum wasm_feature {
    WASM_FEATURE_UNKNOWN, /* belongs to no proposal that compilers use; the module is probably damaged */
    WASM_FEATURE_SIMD,
    WASM_FEATURE_THREADS,
    WASM_FEATURE_EXCEPTIONS,
    WASM_FEATURE_TAIL_CALLS,
    WASM_FEATURE_MEMORIES,
    WASM_FEATURE_MEMORY64,
    WASM_FEATURE_GC,
    WASM_FEATURE_WIDE_ARITHMETIC,
    WASM_FEATURE_EXTENDED_CONSTANTS,
    WASM_FEATURE_EXTERNREF,
    WASM_FEATURE_COMPONENTS,
};

/* The end of a sentence whose subject is the offending item: "is not supported: compile without SIMD (...)". */
const char *wasm_advice(enum wasm_feature feature);

/* The feature that an opcode, a value type or a type form belongs to. */
enum wasm_feature wasm_feature_of_opcode(uint8_t prefix, uint32_t number);
enum wasm_feature wasm_feature_of_type(uint8_t type);

/* Fails with FORMAT if an import shows that the module was built for another host, such as a browser. */
int wasm_refuse_other_host(const struct wasm_module *m, struct dsdn_error *error);

/* "module.name", shortened and safe to print. */
#define WASM_IMPORT_NAME 104u
const char *wasm_import_name(const struct wasm_import *import, char out[WASM_IMPORT_NAME]);

#endif
