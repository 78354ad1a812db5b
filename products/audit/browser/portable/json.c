#include "products/audit/browser/portable/json.h"

#include "log/array.h"

#include <stdio.h>
#include <stdlib.h>

enum { MEMBERS_MAX = 256, HIGH_HALF = 0xd800, LOW_HALF = 0xdc00, HALVES = 0x400 };

struct parser {
    const char *at, *end, *fault;
};

static bool refuse(struct parser *p, const char *fault)
{
    p->fault = fault;
    return false;
}

static void skip_spaces(struct parser *p)
{
    while (p->at < p->end && *p->at && strchr(" \t\r\n", *p->at)) p->at++;
}

static bool take(struct parser *p, const char *word)
{
    const size_t len = strlen(word);
    if ((size_t)(p->end - p->at) < len || memcmp(p->at, word, len) != 0) return false;
    p->at += len;
    return true;
}

static bool take_token(struct parser *p, const char *word)
{
    skip_spaces(p);
    return take(p, word);
}

/* ---- scalars ---- */

static uint32_t read_utf16_unit(struct parser *p)
{
    uint8_t unit[2];
    if (!take(p, "\\u") || p->end - p->at < 4 || !dsdn_hex_decode(p->at, 2, unit)) return 0;
    p->at += 4;
    return (uint32_t)unit[0] << 8 | unit[1];
}

/* 0: it is invalid. */
static uint32_t read_escape(struct parser *p)
{
    static const char letters[] = "\"\\/bfnrt", meanings[] = "\"\\/\b\f\n\r\t";
    for (size_t i = 0; letters[i]; i++)
        if (take(p, (const char[]){'\\', letters[i], 0})) return (uint8_t)meanings[i];
    const uint32_t first = read_utf16_unit(p);
    if (first < HIGH_HALF || first >= LOW_HALF + HALVES) return first;
    const uint32_t second = read_utf16_unit(p);
    if (first >= LOW_HALF || second < LOW_HALF || second >= LOW_HALF + HALVES) return 0;
    return 0x10000 + (first - HIGH_HALF) * HALVES + (second - LOW_HALF);
}

static char *put_utf8(char *out, uint32_t code)
{
    static const uint8_t leads[] = {0, 0xc0, 0xe0, 0xf0};
    int more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
    *out++ = (char)(leads[more] | code >> 6 * more);
    while (more--) *out++ = (char)(0x80 | (code >> 6 * more & 0x3f));
    return out;
}

/* After the opening quote. */
static bool read_string(struct parser *p, char **string)
{
    const size_t left = (size_t)(p->end - p->at);
    size_t len = 0;
    while (len < left && p->at[len] != '"') len += p->at[len] == '\\' ? 2 : 1;
    if (len >= left) return refuse(p, "the string has no end");
    if (!dsdn_utf8_valid((const uint8_t *)p->at, len)) return refuse(p, "the string is not UTF-8");
    char *out = *string = calloc(1, len + 1);
    if (!out) return refuse(p, "out of memory");
    while (!take(p, "\"")) {
        if ((uint8_t)*p->at < ' ') return refuse(p, "a control character in a string");
        if (*p->at != '\\') {
            *out++ = *p->at++;
            continue;
        }
        const uint32_t code = read_escape(p);
        if (!code) return refuse(p, "invalid escape");
        out = put_utf8(out, code);
    }
    return true;
}

static bool read_integer(struct parser *p, int64_t *n)
{
    const int sign = take(p, "-") ? -1 : 1;
    const char *first = p->at;
    if (take(p, "0")) return true;
    for (; p->at < p->end && *p->at >= '0' && *p->at <= '9'; p->at++)
        if (__builtin_mul_overflow(*n, 10, n) || __builtin_add_overflow(*n, sign * (*p->at - '0'), n))
            return refuse(p, "the integer is too large");
    return p->at > first || refuse(p, "expected a string, an integer, null, '[' or '{'");
}

/* ---- trees ---- */

// NOLINTBEGIN(misc-no-recursion): the caller bounds the depth

static bool read_value(struct parser *p, struct portable_json *v);

static struct portable_json *add_item(struct portable_json *v)
{
    return ARRAY_ADD(v->items, v->cnt, v->cap, (struct portable_json){0}) ? &v->items[v->cnt - 1] : NULL;
}

static bool read_key(struct parser *p, const struct portable_json *object, struct portable_json *member)
{
    if (object->cnt > MEMBERS_MAX) return refuse(p, "the object has too many members");
    if (!take_token(p, "\"")) return refuse(p, "expected a key");
    if (!read_string(p, &member->key)) return false;
    if (portable_json_member(object, member->key) != member) return refuse(p, "the key is repeated");
    return take_token(p, ":") || refuse(p, "expected ':'");
}

static bool read_items(struct parser *p, struct portable_json *v, enum portable_json_kind kind,
                       const char *closing)
{
    v->kind = kind;
    if (take_token(p, closing)) return true;
    do {
        struct portable_json *item = add_item(v);
        if (!item) return refuse(p, "out of memory");
        if (kind == PORTABLE_OBJECT && !read_key(p, v, item)) return false;
        if (!read_value(p, item)) return false;
    } while (take_token(p, ","));
    return take_token(p, closing) || refuse(p, "expected ',' or a closing bracket");
}

static bool read_value(struct parser *p, struct portable_json *v)
{
    if (take_token(p, "{")) return read_items(p, v, PORTABLE_OBJECT, "}");
    if (take(p, "[")) return read_items(p, v, PORTABLE_ARRAY, "]");
    if (take(p, "null")) return true;
    v->kind = take(p, "\"") ? PORTABLE_STRING : PORTABLE_INTEGER;
    return v->kind == PORTABLE_STRING ? read_string(p, &v->string) : read_integer(p, &v->integer);
}

static void free_contents(struct portable_json *v)
{
    for (size_t i = 0; i < v->cnt; i++) free_contents(&v->items[i]);
    free(v->items);
    free(v->string);
    free(v->key);
}

// NOLINTEND(misc-no-recursion)

static bool read_document(struct parser *p, struct portable_json *root)
{
    if (!root) return refuse(p, "out of memory");
    if (!read_value(p, root)) return false;
    if (root->kind != PORTABLE_OBJECT && root->kind != PORTABLE_ARRAY)
        return refuse(p, "expected '[' or '{'");
    skip_spaces(p);
    return p->at == p->end || refuse(p, "expected the end of the text");
}

struct portable_json *portable_json_load(const char *text, size_t len, struct portable_json_error *error)
{
    struct parser p = {text, text + len, ""};
    struct portable_json *root = calloc(1, sizeof *root);
    if (read_document(&p, root)) return root;
    portable_json_free(root);
    *error = (struct portable_json_error){.line = 1, .column = 1, .position = (int)(p.at - text)};
    (void)snprintf(error->text, sizeof error->text, "%s", p.fault);
    for (; text < p.at; text++) {
        error->line += *text == '\n';
        error->column = *text == '\n' ? 1 : error->column + ((*text & 0xc0) != 0x80);
    }
    return NULL;
}

void portable_json_free(struct portable_json *root)
{
    if (root) free_contents(root);
    free(root);
}

struct portable_json *portable_json_member(const struct portable_json *object, const char *key)
{
    for (size_t i = 0; object && object->kind == PORTABLE_OBJECT && i < object->cnt; i++)
        if (strcmp(object->items[i].key, key) == 0) return &object->items[i];
    return NULL;
}
