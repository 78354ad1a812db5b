#include "sinks/wasm/advice.h"

#include "log/typed.h"
#include "sinks/wasm/instructions.h"

/* ---- features ---- */

#define WITHOUT_THREADS                                                                                      \
    "compile without threads and atomics (clang: --target=wasm32-wasi without -pthread and -matomics; "      \
    "Rust: --target wasm32-wasip1 without -C target-feature=+atomics)"
#define WITHOUT_EXCEPTIONS                                                                                   \
    "compile without exceptions (clang: -fno-exceptions, without -fwasm-exceptions and -wasm-enable-sjlj; "  \
    "Rust: -C panic=abort)"
#define FOR_PREVIEW_1                                                                                        \
    "compile for WASI preview 1 (clang: --target=wasm32-wasi; Rust: --target wasm32-wasip1; Go: "            \
    "GOOS=wasip1 GOARCH=wasm)"

const char *wasm_advice(enum wasm_feature feature)
{
    static const char *const texts[] = {
        [WASM_FEATURE_UNKNOWN] = "is not part of WebAssembly 2.0",
        [WASM_FEATURE_SIMD] = "is not supported: compile without SIMD (clang: -mno-simd128; Rust: -C "
                              "target-feature=-simd128)",
        [WASM_FEATURE_THREADS] = ("is not supported: " WITHOUT_THREADS),
        [WASM_FEATURE_EXCEPTIONS] = ("is not supported: " WITHOUT_EXCEPTIONS),
        [WASM_FEATURE_TAIL_CALLS] = "is not supported: compile without tail calls (clang: -mno-tail-call; "
                                    "Rust: -C target-feature=-tail-call)",
        [WASM_FEATURE_MEMORIES] = "is not supported: compile without multiple memories (clang: "
                                  "-mno-multimemory; Rust: -C target-feature=-multimemory)",
        [WASM_FEATURE_MEMORY64] = "is not supported: compile without memory64 (clang: --target=wasm32-wasi; "
                                  "Rust: --target wasm32-wasip1)",
        [WASM_FEATURE_GC] = "is not supported: compile without garbage collection and typed references "
                            "(clang: -mno-gc; Rust: -C target-feature=-gc).  Languages that need WasmGC "
                            "cannot run here",
        [WASM_FEATURE_WIDE_ARITHMETIC] = "is not supported: compile without wide arithmetic (clang: "
                                         "-mno-wide-arithmetic; Rust: -C target-feature=-wide-arithmetic)",
        [WASM_FEATURE_EXTENDED_CONSTANTS] = "is supported only in WASI programs: compile without extended "
                                            "constants (clang: -mno-extended-const; Rust: -C "
                                            "target-feature=-extended-const)",
        [WASM_FEATURE_EXTERNREF] = "is not supported: compile without reference types (clang: "
                                   "-mno-reference-types; Rust: -C target-feature=-reference-types)",
        [WASM_FEATURE_COMPONENTS] = ("is not supported: " FOR_PREVIEW_1),
    };
    return texts[feature];
}

enum wasm_feature wasm_feature_of_opcode(uint8_t prefix, uint32_t number)
{
    static const struct {
        uint8_t prefix;
        uint32_t first, last;
        enum wasm_feature feature;
    } rows[] = {
        {0, 0x06, 0x0A, WASM_FEATURE_EXCEPTIONS},
        {0, 0x18, 0x19, WASM_FEATURE_EXCEPTIONS},
        {0, 0x1F, 0x1F, WASM_FEATURE_EXCEPTIONS},
        {0, 0x12, 0x13, WASM_FEATURE_TAIL_CALLS},
        {0, 0x14, 0x15, WASM_FEATURE_GC},
        {0, 0xD3, 0xD6, WASM_FEATURE_GC},
        {0, PREFIX_GC, PREFIX_GC, WASM_FEATURE_GC},
        {0, PREFIX_SIMD, PREFIX_SIMD, WASM_FEATURE_SIMD}, /* in a constant expression */
        {PREFIX_MISC, 0x13, 0x16, WASM_FEATURE_WIDE_ARITHMETIC},
        {PREFIX_SIMD, 0, UINT32_MAX, WASM_FEATURE_SIMD},
        {PREFIX_THREADS, 0, UINT32_MAX, WASM_FEATURE_THREADS},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (prefix == rows[i].prefix && number >= rows[i].first && number <= rows[i].last)
            return rows[i].feature;
    return WASM_FEATURE_UNKNOWN;
}

enum wasm_feature wasm_feature_of_type(uint8_t type)
{
    enum { EXNREF = 0x69, NULL_EXNREF = 0x74 };
    /* rec, sub final, sub, array, struct; ref null, ref; the abstract heap types */
    static const uint8_t gc[] = {0x4E, 0x4F, 0x50, 0x5E, 0x5F, 0x63, 0x64, 0x6A,
                                 0x6B, 0x6C, 0x6D, 0x6E, 0x71, 0x72, 0x73};
    if (type == WASM_V128) return WASM_FEATURE_SIMD;
    if (type == EXNREF || type == NULL_EXNREF) return WASM_FEATURE_EXCEPTIONS;
    return memchr(gc, type, sizeof gc) ? WASM_FEATURE_GC : WASM_FEATURE_UNKNOWN;
}

/* ---- hosts ---- */

#define FROM_GO_JS "it was built with GOOS=js.  Build it with GOOS=wasip1 GOARCH=wasm"
#define FROM_EMSCRIPTEN                                                                                      \
    "it was built by Emscripten and needs its JavaScript.  Compile it with clang --target=wasm32-wasi, or "  \
    "with emcc -sSTANDALONE_WASM"
#define FROM_BINDGEN "it was built for wasm-bindgen.  Build it with --target wasm32-wasip1, without that crate"

/* Imports that reveal a toolchain; the first row that matches any import counts.  A final * matches any text. */
static const struct {
    const char *module, *name, *advice;
} hosts[] = {
    {"gojs", "*", FROM_GO_JS},
    {"go", "runtime.*", FROM_GO_JS},
    {"env", "emscripten_*", FROM_EMSCRIPTEN},
    {"env", "_emscripten_*", FROM_EMSCRIPTEN},
    {"env", "__syscall_*", FROM_EMSCRIPTEN},
    {"env", "invoke_*", FROM_EMSCRIPTEN},
    {"env", "_abort_js", FROM_EMSCRIPTEN},
    {"a", "a", FROM_EMSCRIPTEN}, /* minified names, from -O3 on */
    {"__wbindgen_*", "*", FROM_BINDGEN},
    {"*", "__wbindgen_*", FROM_BINDGEN},
    {"*", "__wbg_*", FROM_BINDGEN},
    {"wasi", "thread-spawn", WITHOUT_THREADS},
    {"env", "__cxa_throw", WITHOUT_EXCEPTIONS},
    {"wasi:*", "*", "that belongs to WASI preview 2; " FOR_PREVIEW_1},
    {"wasi_unstable", "*", "that belongs to WASI preview 0; " FOR_PREVIEW_1},
    {"wasix_*", "*", "that belongs to WASIX; " FOR_PREVIEW_1},
    {"env", "__linear_memory", "it is an object file.  Link it: run clang without -c"},
    {"env", "__memory_base", "it is a shared library.  Link it without -shared and -pie"},
};

static bool matches(struct dsdn_view name, const char *pattern)
{
    size_t len = strcspn(pattern, "*");
    return (pattern[len] ? name.len >= len : name.len == len) && wasm_same(name.bytes, pattern, len);
}

int wasm_refuse_other_host(const struct wasm_module *m, struct dsdn_error *error)
{
    char name[WASM_IMPORT_NAME];
    for (size_t row = 0; row < sizeof hosts / sizeof *hosts; row++)
        for (uint32_t i = 0; i < m->imports.cnt; i++) {
            const struct wasm_import *import = &m->imports.at[i];
            if (matches(import->module, hosts[row].module) && matches(import->name, hosts[row].name))
                return dsdn_fail(error, DSDN_E_FORMAT, "the module imports %s: %s",
                                 wasm_import_name(import, name), hosts[row].advice);
        }
    return DSDN_OK;
}

const char *wasm_import_name(const struct wasm_import *import, char out[WASM_IMPORT_NAME])
{
    enum { MODULE_MAX = 40, FIELD_MAX = WASM_IMPORT_NAME - MODULE_MAX - 2 };
    size_t module = import->module.len < MODULE_MAX ? import->module.len : MODULE_MAX;
    size_t name = import->name.len < FIELD_MAX ? import->name.len : FIELD_MAX;
    memcpy(out, import->module.bytes, module);
    out[module] = '.';
    memcpy(out + module + 1, import->name.bytes, name);
    out[dsdn_shown(out, module + 1 + name)] = 0;
    return out;
}
