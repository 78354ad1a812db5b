/* traps.h: the words for enum dsdn_wasm_trap. */
#ifndef DSDN_SINKS_WASM_TRAPS_H
#define DSDN_SINKS_WASM_TRAPS_H

#include <stdint.h>

static inline const char *wasm_trap_text(uint32_t code)
{
    static const char *const traps[] = {"?",
                                        "unreachable code",
                                        "division by zero",
                                        "integer overflow in a division",
                                        "invalid conversion to integer",
                                        "out-of-bounds memory access",
                                        "out-of-bounds table access",
                                        "call of an uninitialized table entry",
                                        "indirect call type mismatch",
                                        "stack overflow"};
    return traps[code < sizeof traps / sizeof *traps ? code : 0];
}

#endif
