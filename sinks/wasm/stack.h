/* stack.h: recognizes a memory layout in which a stack overflow goes unnoticed.
 *
 * Compilers keep large local variables on a stack in linear memory that grows downwards.  If the linker put
 * the static data below that stack, an overflow overwrites the data instead of trapping.  Such a module is
 * valid, so this is only the basis of a warning. */
#ifndef DSDN_SINKS_WASM_STACK_H
#define DSDN_SINKS_WASM_STACK_H

#include "sinks/wasm/module.h"

bool wasm_stack_above_data(const struct wasm_module *m);

#endif
