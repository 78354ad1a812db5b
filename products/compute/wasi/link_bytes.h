/* link_bytes.h: how the linker reads and writes the WebAssembly binary format.
 *
 * Neither side reports errors call by call.  A cursor that runs past its end reads zeros and sets `failed`; a writer
 * that runs out of memory drops what follows and sets `failed`.  Validation is the decoder's job (sinks/wasm/). */
#ifndef DSDN_COMPUTE_WASI_LINK_BYTES_H
#define DSDN_COMPUTE_WASI_LINK_BYTES_H

#include "sinks/wasm/module.h"

enum link_section {
    SECTION_CUSTOM,
    SECTION_TYPES,
    SECTION_IMPORTS,
    SECTION_FUNCTIONS,
    SECTION_TABLES,
    SECTION_MEMORIES,
    SECTION_GLOBALS,
    SECTION_EXPORTS,
    SECTION_START,
    SECTION_ELEMENTS,
    SECTION_CODE,
    SECTION_DATA,
    SECTION_DATA_COUNT,
};

#define LINK_HEADER     "\0asm\1\0\0\0"
#define LINK_HEADER_LEN 8u

enum { LINK_FUNCTION_TYPE = 0x60 };

/* ---- reading ---- */

struct link_cursor {
    const uint8_t *at, *end;
    bool failed;
};

static inline bool link_more(const struct link_cursor *c)
{
    return c->at != c->end;
}

static inline uint8_t link_byte(struct link_cursor *c)
{
    if (link_more(c)) return *c->at++;
    c->failed = true;
    return 0;
}

/* The low 32 bits of a LEB128 integer of any length. */
static inline uint32_t link_u32(struct link_cursor *c)
{
    uint8_t byte = link_byte(c);
    uint32_t value = byte & 0x7F;
    for (uint64_t shift = 7; byte & 0x80; shift += 7) {
        byte = link_byte(c);
        if (shift < 32) value |= (uint32_t)(byte & 0x7F) << shift;
    }
    return value;
}

/* A length and that many bytes: a name, a section or a function body. */
struct link_cursor link_part(struct link_cursor *c);
struct dsdn_view link_name(struct link_cursor *c);
/* The sections of a module; empty if the header is wrong. */
struct link_cursor link_sections(struct dsdn_view module);
/* The content of the first section with this id, or of the first custom section with this name; empty if there is none. */
struct link_cursor link_find_section(struct dsdn_view module, enum link_section id, const char *name);
bool link_exports(struct dsdn_view module, const char *name);

/* ---- writing ---- */

struct link_writer {
    uint8_t *bytes; /* free() */
    size_t len, cap;
    bool failed;
};

void link_put(struct link_writer *w, const void *bytes, size_t len);
#define LINK_PUT(w, ...) link_put(w, (const uint8_t[]){__VA_ARGS__}, sizeof((const uint8_t[]){__VA_ARGS__}))
void link_put_u32(struct link_writer *w, uint32_t value);
void link_put_signed(struct link_writer *w, int64_t value);
/* A length and that many bytes. */
void link_put_name(struct link_writer *w, const void *bytes, size_t len);
/* An opcode of one byte and its index. */
void link_put_indexed(struct link_writer *w, uint8_t opcode, uint32_t index);
/* The instruction that pushes these bits; for a reference type, ref.null. */
void link_put_constant(struct link_writer *w, uint8_t type, uint64_t bits);
/* Inserts the length of what was written since w->len was `start`. */
void link_end_part(struct link_writer *w, size_t start);

#endif
