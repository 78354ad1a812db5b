/* checker.h: the border between the decoder, which is C, and wabt's type checker, which is C++ (decode.cc).
 *
 * wabt tracks the types of operands and labels in a function body.  It never sees the module's bytes, and is
 * given each signature explicitly, so its version has no say in which instructions, types and sections exist.
 * No exception crosses this border. */
#ifndef DSDN_SINKS_WASM_CHECKER_H
#define DSDN_SINKS_WASM_CHECKER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

struct wasm_checker;
struct wasm_module;

/* Value types as the binary format encodes them. */
struct wasm_signature {
    const uint8_t *params, *results;
    uint32_t param_cnt, result_cnt;
};

enum wasm_check {
    WASM_CHECK_FUNCTION, /* starts a body; uses the signature's results */
    WASM_CHECK_APPLY,    /* pops the signature's parameters and pushes its results */
    WASM_CHECK_BLOCK,    /* these three use the signature */
    WASM_CHECK_LOOP,
    WASM_CHECK_IF,
    WASM_CHECK_ELSE,
    WASM_CHECK_END,
    WASM_CHECK_END_FUNCTION,
    WASM_CHECK_BR, /* these three use the depth */
    WASM_CHECK_BR_IF,
    WASM_CHECK_TARGET, /* between the next two */
    WASM_CHECK_BR_TABLE,
    WASM_CHECK_END_BR_TABLE,
    WASM_CHECK_RETURN,
    WASM_CHECK_UNREACHABLE,
    WASM_CHECK_DROP,
    WASM_CHECK_SELECT, /* without a type */
    WASM_CHECK_IS_NULL,
};

/* Returns NULL if the operand types fit, else a message that is valid until the next call.  The message is
 * empty if memory ran out. */
const char *wasm_check(struct wasm_checker *checker, enum wasm_check what, struct wasm_signature signature,
                       uint32_t depth);
/* The number of operands on the stack, and of those below the innermost block. */
size_t wasm_checker_height(const struct wasm_checker *checker);
size_t wasm_checker_floor(struct wasm_checker *checker);
/* For messages only: the mnemonic of an opcode, or NULL if wabt has none. */
const char *wasm_mnemonic(uint8_t prefix, uint32_t opcode);

/* Decodes and validates a module into *m.  On failure m->failed has the error code. */
bool wasm_decode(const uint8_t *bytes, size_t len, struct wasm_module *m);
/* sections.c: does the work of wasm_decode.  checker is NULL if there was no memory for it. */
bool wasm_read_module(const uint8_t *bytes, size_t len, struct wasm_module *m, struct wasm_checker *checker);

#ifdef __cplusplus
}
#endif

#endif
