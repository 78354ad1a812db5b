/* names.c: finds the function to name in a message.  No outcome depends on it. */
#include "products/ledger/module/program.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    HEADER_LEN = 8,
    CUSTOM_SECTION = 0,
    FUNCTION_NAMES = 1,
    OWN_FUNCTIONS = 2,
    FRAMES_MAX = 64,
    RUST_HASH_LEN = 17
};

/* Past the end, these take nothing. */
static struct dsdn_view take(struct dsdn_view *from, size_t len)
{
    const struct dsdn_view taken = {from->bytes, len < from->len ? len : from->len};
    *from = (struct dsdn_view){from->bytes + taken.len, from->len - taken.len};
    return taken;
}

static uint32_t take_number(struct dsdn_view *from)
{
    uint32_t number = 0;
    for (uint32_t shift = 0; from->len && shift < 32; shift += 7) {
        const uint8_t byte = *take(from, 1).bytes;
        number |= (byte & 0x7Fu) << shift;
        if (byte < 0x80) break;
    }
    return number;
}

static struct dsdn_view take_sized(struct dsdn_view *from)
{
    return take(from, take_number(from));
}

static struct dsdn_view find_section(struct dsdn_view sections, uint32_t id, const char *name)
{
    while (sections.len) {
        const bool has_id = take_number(&sections) == id;
        struct dsdn_view content = take_sized(&sections);
        if (has_id && (!name || wasm_named(take_sized(&content), name))) return content;
    }
    return sections;
}

bool ledger_names_read(struct ledger_program *p, struct dsdn_view module)
{
    take(&module, HEADER_LEN);
    struct dsdn_view list = find_section(find_section(module, CUSTOM_SECTION, "name"), FUNCTION_NAMES, NULL);
    if (!list.len) return true;
    p->names = calloc(1, p->function_cnt * sizeof *p->names + list.len);
    if (!p->names) return false;
    list.bytes = memcpy(p->names + p->function_cnt, list.bytes, list.len);
    take_number(&list);
    while (list.len) {
        const uint32_t function = take_number(&list);
        const struct dsdn_view name = take_sized(&list);
        if (function < p->function_cnt) p->names[function] = name;
    }
    return true;
}

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Rust's _ZN4bank3pay17h0123456789abcdefE becomes bank::pay::h0123456789abcdef. */
static void demangle(const char *parts, char out[LEDGER_FUNCTION_NAME])
{
    for (size_t at = 0; *parts >= '1' && *parts <= '9'; at = strlen(out)) {
        char *part;
        const size_t stated = strtoul(parts, &part, 10), len = strnlen(part, stated);
        (void)snprintf(out + at, LEDGER_FUNCTION_NAME - at, "%s%.*s", at ? "::" : "", (int)len, part);
        parts = part + len;
    }
}

static void write_name(struct dsdn_view name, char out[LEDGER_FUNCTION_NAME])
{
    char plain[LEDGER_FUNCTION_NAME] = "";
    if (name.len) memcpy(plain, name.bytes, name.len < sizeof plain ? name.len : sizeof plain - 1);
    memcpy(out, plain, sizeof plain);
    if (begins_with(plain, "_ZN")) demangle(plain + strlen("_ZN"), out);
    char *last = strrchr(out, ':');
    if (last && last > out && last[1] == 'h' && strlen(last + 1) == RUST_HASH_LEN) last[-1] = 0;
}

static bool is_authors(const char *name)
{
    static const char *const libraries[] = {
        "dsdn",  "_",      "<",      "core::",  "alloc::", "std::", "rust_", "compiler_builtins::",
        "abort", "memcmp", "memcpy", "memmove", "memset",  "strlen"};
    for (size_t i = 0; i < sizeof libraries / sizeof *libraries; i++)
        if (begins_with(name, libraries[i])) return false;
    return *name;
}

static uint32_t function_of(const struct wasm_world *w, uint32_t cell)
{
    uint32_t low = 0, high = w->functions.cnt;
    while (high - low > 1) {
        const uint32_t middle = low + (high - low) / 2;
        if (w->functions.at[middle] <= cell)
            low = middle;
        else
            high = middle;
    }
    return low;
}

bool ledger_names_find(const struct ledger_program *p, const struct wasm_machine *m,
                       char out[LEDGER_FUNCTION_NAME])
{
    const struct wasm_world *w = &p->world;
    uint32_t pc = m->at.pc, fp = m->at.fp;
    for (uint32_t depth = 0; p->names && !m->no_memory && depth < FRAMES_MAX; depth++) {
        const uint32_t function = function_of(w, pc);
        if (function < OWN_FUNCTIONS) return false;
        write_name(p->names[function - OWN_FUNCTIONS], out);
        if (function - OWN_FUNCTIONS >= p->import_cnt && is_authors(out)) return true;
        if (!m->at.len[DSDN_WASM_STACK]) return false; /* a trap in the fast loop leaves no frames */
        const uint32_t params = w->types.at[w->cells.at[w->functions.at[function]].a].params;
        const uint64_t link = wasm_slots(m, DSDN_WASM_STACK)[fp + params];
        pc = (uint32_t)link;
        fp = (uint32_t)(link >> 32);
    }
    return false;
}
