#include "sinks/wasm/reader.h"

#include <stdarg.h>
#include <stdio.h>

#include "sinks/wasm/advice.h"

bool wasm_invalid(struct wasm_reader *r, const char *format, ...)
{
    char why[320];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(why, sizeof why, format, arguments);
    va_end(arguments);
    return wasm_module_failed(r->m, DSDN_E_MALFORMED, r->item, why);
}

bool wasm_out_of_memory(struct wasm_reader *r)
{
    return wasm_module_failed(r->m, DSDN_E_NO_MEMORY, DSDN_NO_OFFSET, "no memory to read it");
}

/* ---- bytes and numbers ---- */

bool wasm_unexpected_end(struct wasm_reader *r)
{
    return wasm_invalid(r, "unexpected end of the file, section or function");
}

bool wasm_read_bytes(struct wasm_reader *r, size_t len, struct dsdn_view *out)
{
    *out = (struct dsdn_view){0};
    if (len > r->end - r->at) return wasm_unexpected_end(r);
    *out = (struct dsdn_view){r->bytes + r->at, len};
    r->at += len;
    return true;
}

/* LEB128.  Padding is allowed up to the number of bytes that `bits` need; the value must fit. */
static inline bool read_integer(struct wasm_reader *r, uint32_t bits, bool is_signed, uint64_t *out)
{
    uint32_t shift = 0;
    uint8_t byte;
    *out = 0;
    do {
        if (shift >= bits) return wasm_invalid(r, "an integer of %u bits has too many bytes", bits);
        if (!wasm_read_byte(r, &byte)) return false;
        *out |= (uint64_t)(byte & 0x7F) << shift;
        shift += 7;
    } while (byte & 0x80);
    bool negative = is_signed && (byte & 0x40);
    if (shift > bits) { /* the unused bits, and the sign bit, must all be the sign */
        uint32_t used = bits + 7 - shift - is_signed;
        if (byte >> used != (negative ? 0x7F >> used : 0))
            return wasm_invalid(r, "an integer does not fit in %u bits", bits);
    }
    if (negative && shift < 64) *out |= UINT64_MAX << shift;
    return true;
}

bool wasm_read_u32(struct wasm_reader *r, uint32_t *out)
{
    uint64_t value;
    bool ok = read_integer(r, 32, false, &value);
    *out = (uint32_t)value;
    return ok;
}

bool wasm_read_signed(struct wasm_reader *r, uint32_t bits, int64_t *out)
{
    uint64_t value;
    bool ok = read_integer(r, bits, true, &value);
    *out = (int64_t)value;
    return ok;
}

bool wasm_read_count(struct wasm_reader *r, const char *what, uint32_t *out)
{
    if (!wasm_read_u32(r, out)) return false;
    return *out <= r->end - r->at ||
           wasm_invalid(r, "%s has a length of %u, but only %zu bytes follow; the file is truncated or damaged", what, *out, r->end - r->at);
}

bool wasm_read_index(struct wasm_reader *r, uint32_t cnt, const char *what, uint32_t *out)
{
    if (!wasm_read_u32(r, out)) return false;
    return *out < cnt || wasm_invalid(r, "%s %u does not exist", what, *out);
}

bool wasm_read_name(struct wasm_reader *r, struct dsdn_view *out)
{
    uint32_t len;
    if (!wasm_read_count(r, "a name", &len) || !wasm_read_bytes(r, len, out)) return false;
    return dsdn_utf8_valid(out->bytes, out->len) || wasm_invalid(r, "a name is not valid UTF-8");
}

/* ---- types and constants ---- */

bool wasm_read_value_type(struct wasm_reader *r, uint8_t *out)
{
    if (!wasm_read_byte(r, out)) return false;
    r->m->externref |= *out == WASM_EXTERNREF;
    if ((*out >= WASM_F64 && *out <= WASM_I32) || *out == WASM_FUNCREF || *out == WASM_EXTERNREF) return true;
    if (*out == WASM_V128) return wasm_invalid(r, "the type v128 %s", wasm_advice(WASM_FEATURE_SIMD));
    return wasm_invalid(r, "value type 0x%02X %s", *out, wasm_advice(wasm_feature_of_type(*out)));
}

bool wasm_read_reference_type(struct wasm_reader *r, uint8_t *out)
{
    if (!wasm_read_value_type(r, out)) return false;
    return *out == WASM_FUNCREF || *out == WASM_EXTERNREF || wasm_invalid(r, "expected a reference type");
}

bool wasm_read_constant(struct wasm_reader *r, uint32_t opcode, uint8_t *type, uint64_t *bits)
{
    *bits = 0;
    if (opcode == WASM_REF_NULL) return wasm_read_reference_type(r, type);
    *type = (uint8_t)(WASM_I32 - (opcode - DSDN_WASM_const)); /* both are in the order i32, i64, f32, f64 */
    if (*type == WASM_I32 || *type == WASM_I64) {
        int64_t value;
        if (!wasm_read_signed(r, *type == WASM_I32 ? 32 : 64, &value)) return false;
        *bits = *type == WASM_I32 ? (uint32_t)value : (uint64_t)value;
        return true;
    }
    struct dsdn_view raw;
    if (!wasm_read_bytes(r, *type == WASM_F32 ? 4 : 8, &raw)) return false;
    *bits = *type == WASM_F32 ? dsdn_load32(raw.bytes) : dsdn_load64(raw.bytes);
    return true;
}

/* ---- sections and bodies ---- */

bool wasm_enter_part(struct wasm_reader *r, const char *what, size_t *outer_end)
{
    uint32_t size;
    *outer_end = r->end;
    if (!wasm_read_count(r, what, &size)) return false;
    r->end = r->at + size;
    return true;
}

bool wasm_leave_part(struct wasm_reader *r, const char *what, size_t outer_end)
{
    r->item = r->at;
    if (r->at != r->end) return wasm_invalid(r, "%s has %zu bytes after its end", what, r->end - r->at);
    r->end = outer_end;
    return true;
}
