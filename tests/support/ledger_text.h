/* ledger_text.h: ledger modules and their schemas from text, written from docs/formats/ledger-module.md. */
#ifndef DSDN_TESTS_LEDGER_TEXT_H
#define DSDN_TESTS_LEDGER_TEXT_H

#include "tests/support/ledger_rig.h"
#include "tests/support/wat.h"

#define assert_says(text, part)                                                                              \
    ((void)(strstr(text, part) || (print_error("\"%s\" lacks \"%s\"\n", text, part), fail(), 0)))

/* Lines end with ";".  After a line's name, each word is a number or a text; "-" is the empty text.  Valid
 * until the next call. */
static inline struct dsdn_view schema_of(const char *text)
{
    static const char *const tags[] = {"ledger", "table",    "column",  "index",     "record",
                                       "event",  "field",    "version", "inserts",   "signed_by",
                                       "touch",  "deadline", "code",    "invariant", "migration",
                                       "hook",   "books",    "balance", "strict",    NULL};
    static uint8_t bytes[1 << 16];
    uint8_t *at = bytes;
    char *copy = strdup(text), *lines, *words, *end;
    for (char *line = strtok_r(copy, ";", &lines); line; line = strtok_r(NULL, ";", &lines)) {
        const char *word = strtok_r(line, " ", &words);
        for (*at = 1; tags[*at - 1] && strcmp(tags[*at - 1], word) != 0;) ++*at;
        for (at++; (word = strtok_r(NULL, " ", &words));) {
            const uint32_t number = (uint32_t)strtoul(word, &end, 0);
            if (strcmp(word, "-") == 0) word = "";
            at = *end ? mempcpy(at, word, strlen(word) + 1) : mempcpy(at, &number, sizeof number);
        }
    }
    free(copy);
    return (struct dsdn_view){bytes, (size_t)(at - bytes)};
}

#define LEDGER_IMPORT(name, params)                                                                          \
    "(import \"dsdn_ledger\" \"" name "\" (func $" name " (param " params ") (result i32)))"

/* A module that gives the data of with_data as its schema, and runs `body` as the function `rule` for all
 * other entries.  `more` has further fields.  In both, #N stands for (i32.const N). */
static inline struct dsdn_view code_of(const char *body, const char *more)
{
    /* clang-format off */
    static const char common[] =
        LEDGER_IMPORT("context", "i32") LEDGER_IMPORT("input", "i32") LEDGER_IMPORT("output", "i32 i32")
        LEDGER_IMPORT("abort", "i32 i32") LEDGER_IMPORT("row_get", "i32 i32") LEDGER_IMPORT("row_put", "i32 i32")
        LEDGER_IMPORT("row_erase", "i32 i32") LEDGER_IMPORT("index_next", "i32 i32 i32 i32 i32 i32")
        LEDGER_IMPORT("scan_begin", "i32") LEDGER_IMPORT("scan_row", "i32 i32 i32")
        LEDGER_IMPORT("deadline_set", "i32 i64 i32 i32 i32") LEDGER_IMPORT("deadline_clear", "i32 i64 i32 i32 i32")
        LEDGER_IMPORT("moved", "i32 i32 i32 i32 i64") LEDGER_IMPORT("sha256", "i32 i32 i32")
        LEDGER_IMPORT("signature_valid", "i32 i32 i32") LEDGER_IMPORT("embedded_valid", "i32 i32 i32 i32")
        "(memory 2)"
        "(func $dsdn_call (export \"dsdn_call\") (param i32 i32 i32) (result i32)"
        "  (if (local.get 0) (then (return (call $rule (local.get 0) (local.get 1) (local.get 2)))))"
        "  (call $output #8196 (i32.load #8192)))"
        "(func $is (param i32 i32) (if (i32.ne (local.get 0) (local.get 1)) (then unreachable)))"
        "(func $rule (param $entry i32) (param $number i32) (param $length i32) (result i32)";
    /* clang-format on */
    char text[4096], expanded[4 * sizeof text], *to = expanded;
    assert_in_range(snprintf(text, sizeof text, "%s %s) %s", common, body, more), 0, sizeof text - 1);
    for (char *from = text; *from;) {
        if (*from == '#')
            to += sprintf(to, "(i32.const %ld)", strtol(from + 1, &from, 0));
        else
            *to++ = *from++;
    }
    return wat("%.*s", (int)(to - expanded), expanded);
}

static inline const struct dsdn_catalogue *must_load(struct dsdn_view module)
{
    const struct dsdn_catalogue *catalogue;
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (dsdn_ledger_module_load(module.bytes, module.len, &catalogue, &error)) fail_msg("%s", error.message);
    return catalogue;
}

#endif
