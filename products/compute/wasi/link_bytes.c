#include "products/compute/wasi/link_bytes.h"

#include "log/array.h"

#include <stdlib.h>

/* ---- reading ---- */

struct link_cursor link_part(struct link_cursor *c)
{
    uint32_t len = link_u32(c);
    if (c->failed || len > (size_t)(c->end - c->at)) {
        *c = (struct link_cursor){c->end, c->end, true};
        return *c;
    }
    c->at += len;
    return (struct link_cursor){c->at - len, c->at, false};
}

struct dsdn_view link_name(struct link_cursor *c)
{
    struct link_cursor part = link_part(c);
    return (struct dsdn_view){part.at, part.failed ? 0 : (size_t)(part.end - part.at)};
}

struct link_cursor link_sections(struct dsdn_view module)
{
    if (module.len < LINK_HEADER_LEN || memcmp(module.bytes, LINK_HEADER, LINK_HEADER_LEN) != 0)
        return (struct link_cursor){.failed = true};
    return (struct link_cursor){module.bytes + LINK_HEADER_LEN, module.bytes + module.len, false};
}

struct link_cursor link_find_section(struct dsdn_view module, enum link_section id, const char *name)
{
    struct link_cursor c = link_sections(module);
    while (link_more(&c)) {
        bool same_id = link_byte(&c) == id;
        struct link_cursor content = link_part(&c);
        if (same_id && (id != SECTION_CUSTOM || wasm_named(link_name(&content), name))) return content;
    }
    return c;
}

bool link_exports(struct dsdn_view module, const char *name)
{
    struct link_cursor c = link_find_section(module, SECTION_EXPORTS, NULL);
    for (uint32_t cnt = link_u32(&c); cnt && link_more(&c); cnt--) {
        if (wasm_named(link_name(&c), name)) return true;
        link_byte(&c);
        link_u32(&c);
    }
    return false;
}

/* ---- writing ---- */

void link_put(struct link_writer *w, const void *bytes, size_t len)
{
    if (!len || w->failed) return;
    w->failed = !ARRAY_RESERVE(w->bytes, w->cap, w->len + len);
    if (w->failed) return;
    memcpy(w->bytes + w->len, bytes, len);
    w->len += len;
}

static size_t encode_u32(uint32_t value, uint8_t out[5])
{
    size_t len = 0;
    for (; value > 0x7F; value >>= 7) out[len++] = (uint8_t)(value | 0x80);
    out[len++] = (uint8_t)value;
    return len;
}

void link_put_u32(struct link_writer *w, uint32_t value)
{
    uint8_t bytes[5];
    link_put(w, bytes, encode_u32(value, bytes));
}

void link_put_signed(struct link_writer *w, int64_t value)
{
    for (; value < -0x40 || value >= 0x40; value >>= 7) LINK_PUT(w, (uint8_t)(value | 0x80));
    LINK_PUT(w, (uint8_t)(value & 0x7F));
}

void link_put_name(struct link_writer *w, const void *bytes, size_t len)
{
    link_put_u32(w, (uint32_t)len);
    link_put(w, bytes, len);
}

void link_put_indexed(struct link_writer *w, uint8_t opcode, uint32_t index)
{
    LINK_PUT(w, opcode);
    link_put_u32(w, index);
}

void link_put_constant(struct link_writer *w, uint8_t type, uint64_t bits)
{
    if (type == WASM_FUNCREF) {
        LINK_PUT(w, WASM_REF_NULL, type);
        return;
    }
    LINK_PUT(w, (uint8_t)(DSDN_WASM_const + WASM_I32 - type)); /* both are in the order i32, i64, f32, f64 */
    if (type == WASM_I32 || type == WASM_I64) {
        link_put_signed(w, type == WASM_I32 ? (int32_t)bits : (int64_t)bits);
        return;
    }
    uint8_t raw[8];
    dsdn_store64(raw, bits);
    link_put(w, raw, type == WASM_F32 ? 4 : 8);
}

void link_end_part(struct link_writer *w, size_t start)
{
    uint8_t size[5];
    size_t len = w->len - start, size_len = encode_u32((uint32_t)len, size);
    link_put(w, size, size_len);
    if (w->failed) return;
    memmove(w->bytes + start + size_len, w->bytes + start, len);
    memcpy(w->bytes + start, size, size_len);
}
