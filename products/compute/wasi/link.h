/* link.h: joins a WASI preview 1 program with the adapter into a module that nodes can run (docs/formats/wasi-link.md).
 *
 * The same program and adapter always give the same bytes.  A program that cannot be linked without changing its
 * behaviour is refused, and the message says what to change. */
#ifndef DSDN_COMPUTE_WASI_LINK_H
#define DSDN_COMPUTE_WASI_LINK_H

#include "log/base.h"
#include "log/error.h"

#define DSDN_WASI_PROGRAM_MAX     (256u << 20) /* bytes of a program, with its custom sections */
#define DSDN_WASI_RESERVE_DEFAULT (4u << 20)   /* bytes of memory below the program's, for the adapter */

struct dsdn_wasi_linked {
    uint8_t *module; /* for dsdn_wasm_load; a caller may take it over and set this to NULL */
    size_t len;
    bool stack_above_data; /* of the program, as in dsdn_wasm_stack_above_data */
    uint32_t counter;      /* with counts_file_calls: the slot of VARS that holds the count */

    char **names; /* of the functions of `module`; use dsdn_wasi_function_name */
    uint32_t name_cnt;
};

/* dsdn_wasi_wanted: whether these bytes are a WASI program: a module that imports WASI, that exports _start and not
 * dsdn_run, or that is already linked.  Both functions read only imports and exports, and are false for anything that
 * is not a module. */
bool dsdn_wasi_wanted(struct dsdn_view module);
bool dsdn_wasi_is_linked(struct dsdn_view module);

/* dsdn_wasi_link validates the program and links it; a module that is already linked is copied.
 * reserve_bytes is a multiple of 65,536, or 0 for the default.
 * Fails with MALFORMED (invalid, or a feature that the machine lacks), FORMAT (imports, exports), TOO_LARGE, USAGE
 * (reserve_bytes) or NO_MEMORY; *out is then empty.  Loading the result can still fail with TOO_LARGE. */
int dsdn_wasi_link(struct dsdn_view program, uint32_t reserve_bytes, struct dsdn_wasi_linked *out,
                   struct dsdn_error *error);

struct dsdn_wasi_link_options {
    uint32_t reserve_bytes;
    bool large;             /* the module may have 256 MiB of memory */
    bool counts_file_calls; /* for a measurement: each direct call of an fd_ or path_ function takes 4 more steps, and is counted */
};
int dsdn_wasi_link_as(struct dsdn_view program, const struct dsdn_wasi_link_options *options, struct dsdn_wasi_linked *out,
                      struct dsdn_error *error);
/* Links with another adapter than the built-in one. */
int dsdn_wasi_link_with(struct dsdn_view program, struct dsdn_view adapter, uint32_t reserve_bytes,
                        struct dsdn_wasi_linked *out, struct dsdn_error *error);
void dsdn_wasi_linked_free(struct dsdn_wasi_linked *linked);

/* The name of a function of the linked module (see dsdn_wasm_function_now), safe to print, or NULL if it has none.
 * It lives as long as *linked. */
const char *dsdn_wasi_function_name(const struct dsdn_wasi_linked *linked, uint32_t function);

#endif
