#include "products/compute/client/playground/languages.h"

#include "client/describe.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const struct language languages[] = {
    {"c", "C", "clang", "main.c", NULL, NULL},
    {"go", "Go", "go", "main.go", "go.mod", "module main\n\ngo 1.21\n"},
    {"rust", "Rust", "cargo", "main.rs", "Cargo.toml",
     "[package]\nname = \"main\"\nversion = \"0.1.0\"\nedition = \"2021\"\n\n[[bin]]\nname = \"main\"\npath = \"main.rs\"\n\n[workspace]\n"},
    {.id = NULL}};

/* The build makes these of examples/. */
extern const char playground_hello_c[], playground_words_c[], playground_mandelbrot_c[], playground_dice_c[], playground_sort_go[],
    playground_primes_rs[];

static const struct example {
    const char *id, *title, *language, *source, *arguments, *input;
} examples[] = {
    {"hello", "Hello", "c", playground_hello_c, "Nusantara", ""},
    {"words", "Count words", "c", playground_words_c, "3", "the log is the truth\nand the state is what the log says\n"},
    {"mandelbrot", "Mandelbrot", "c", playground_mandelbrot_c, "56", ""},
    {"dice", "Time and dice", "c", playground_dice_c, "", ""},
    {"sort", "Sort lines", "go", playground_sort_go, "-r", "Jakarta\nBandung\nSurabaya\nMedan\n"},
    {"primes", "Find primes", "rust", playground_primes_rs, "100000", ""},
    {.id = NULL}};

const struct language *languages_find(const char *id)
{
    for (const struct language *l = languages; id && l->id; l++)
        if (strcmp(l->id, id) == 0) return l;
    return NULL;
}

static bool is_on_path(const char *tool)
{
    char path[4096];
    for (const char *at = getenv("PATH"); at && *at; at += *at == ':') {
        int len = (int)strcspn(at, ":");
        if (snprintf(path, sizeof path, "%.*s/%s", len, at, tool) < (int)sizeof path && access(path, X_OK) == 0) return true;
        at += len;
    }
    return false;
}

static bool is_installed(const char *tool)
{
    const char *sdk = getenv("WASI_SDK_PATH");
    char path[4096];
    if (!sdk || !*sdk || strcmp(tool, "clang") != 0) return is_on_path(tool);
    return snprintf(path, sizeof path, "%s/bin/clang", sdk) < (int)sizeof path && access(path, X_OK) == 0;
}

void languages_describe(struct dsdn_text *t)
{
    dsdn_text_key(t, "languages");
    dsdn_text_open(t, '[');
    for (const struct language *l = languages; l->id; l++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "id", l->id);
        dsdn_text_member_string(t, "title", l->title);
        dsdn_text_member_string(t, "file", l->source_file);
        dsdn_text_member_string(t, "tool", l->tool);
        client_describe_bool(t, "installed", is_installed(l->tool));
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');

    dsdn_text_key(t, "examples");
    dsdn_text_open(t, '[');
    for (const struct example *e = examples; e->id; e++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "id", e->id);
        dsdn_text_member_string(t, "title", e->title);
        dsdn_text_member_string(t, "language", e->language);
        dsdn_text_member_string(t, "source", e->source);
        dsdn_text_member_string(t, "arguments", e->arguments);
        dsdn_text_member_string(t, "input", e->input);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}
