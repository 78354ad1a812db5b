/* reader.h: the primitives of the WebAssembly binary format, and the state that sections.c and body.c share.
 *
 * Every function returns false when decoding has to stop; the module then holds the reason. */
#ifndef DSDN_SINKS_WASM_READER_H
#define DSDN_SINKS_WASM_READER_H

#include "sinks/wasm/module.h"

struct wasm_reader {
    struct wasm_module *m;
    struct wasm_checker *checker;
    const uint8_t *bytes;
    size_t at, end; /* end: of the module, section or function body that is being read */
    size_t item;    /* the offset that an error names */

    uint32_t imported_functions, imported_globals;
    uint32_t bodies;                                   /* read so far */
    uint32_t data_cnt;                                 /* from the data count section, or WASM_NONE */
    bool declared[WASM_FUNCTIONS_MAX];                 /* functions that ref.func may name in a body */
    uint8_t locals[WASM_PARAMS_MAX + WASM_LOCALS_MAX]; /* types in the current function, parameters first */
    uint32_t local_cnt;
    WASM_LIST(uint32_t) targets; /* of the current br_table */
};

/* Fails with MALFORMED. */
bool wasm_invalid(struct wasm_reader *r, const char *format, ...) __attribute__((format(printf, 2, 3)));
bool wasm_unexpected_end(struct wasm_reader *r);
bool wasm_out_of_memory(struct wasm_reader *r);

bool wasm_read_bytes(struct wasm_reader *r, size_t len, struct dsdn_view *out);
static inline bool wasm_read_byte(struct wasm_reader *r, uint8_t *out)
{
    bool more = r->at < r->end;
    *out = more ? r->bytes[r->at++] : 0;
    return more || wasm_unexpected_end(r);
}
bool wasm_read_u32(struct wasm_reader *r, uint32_t *out);
bool wasm_read_signed(struct wasm_reader *r, uint32_t bits, int64_t *out);
/* The length of a vector whose elements take at least one byte each. */
bool wasm_read_count(struct wasm_reader *r, const char *what, uint32_t *out);
/* An index below cnt. */
bool wasm_read_index(struct wasm_reader *r, uint32_t cnt, const char *what, uint32_t *out);
bool wasm_read_name(struct wasm_reader *r, struct dsdn_view *out);
bool wasm_read_value_type(struct wasm_reader *r, uint8_t *out);
bool wasm_read_reference_type(struct wasm_reader *r, uint8_t *out);
/* The immediate of i32.const, i64.const, f32.const, f64.const or ref.null: its type and its slot. */
bool wasm_read_constant(struct wasm_reader *r, uint32_t opcode, uint8_t *type, uint64_t *bits);

/* Reads a size and confines the reader to that many bytes.  wasm_leave_part requires that all were read. */
bool wasm_enter_part(struct wasm_reader *r, const char *what, size_t *outer_end);
bool wasm_leave_part(struct wasm_reader *r, const char *what, size_t outer_end);

/* body.c: the locals and instructions of a function, up to its last `end`. */
bool wasm_read_body(struct wasm_reader *r, uint32_t function);

#endif
