/* instructions.h: the rows of instructions.def by opcode, for the decoder (body.c) and the WASI linker. */
#ifndef DSDN_SINKS_WASM_INSTRUCTIONS_H
#define DSDN_SINKS_WASM_INSTRUCTIONS_H

#include <stdint.h>

enum {
    NOP = 0x01,
    BLOCK,
    LOOP,
    EMPTY_BLOCK_TYPE = 0x40,
    REF_IS_NULL = 0xD1,
    PREFIX_GC = 0xFB,
    PREFIX_MISC,
    PREFIX_SIMD,
    PREFIX_THREADS,
};

/* The immediates that follow an opcode. */
enum form {
    UNKNOWN,
    CONTROL,
    VARIADIC,
    NONE,
    CONSTANT,
    TYPE,
    FUNCTION,
    LOCAL,
    GLOBAL,
    MUTABLE_GLOBAL,
    TABLE,
    TWO_TABLES,
    ELEMENTS,
    ELEMENTS_AND_TABLE,
    MEMORY,
    TWO_MEMORIES,
    DATA,
    DATA_AND_MEMORY,
    ACCESS_1, /* consecutive: the largest alignment is form - ACCESS_1 */
    ACCESS_2,
    ACCESS_4,
    ACCESS_8,
};

struct wasm_instruction {
    enum form form;
    const char *signature;
};

/* prefix is 0 for an opcode of one byte.  The form is UNKNOWN for an instruction that no module may contain. */
static inline struct wasm_instruction wasm_instruction(uint8_t prefix, uint32_t number)
{
#define PLACE(op) ((op) > 0xFF ? 0x100 + ((op) & 0xFF) : (op))
    __extension__ static const struct wasm_instruction rows[0x200] = {
#define INSTRUCTIONS(first, last, form, signature) [PLACE(first)... PLACE(last)] = {form, signature},
#include "sinks/wasm/instructions.def"
    };
#undef PLACE
    if (number > 0xFF || (prefix && prefix != PREFIX_MISC)) return (struct wasm_instruction){UNKNOWN, ""};
    return rows[prefix ? 0x100 + number : number];
}

#endif
