#include "services/host/schema.h"

#include <ctype.h>
#include <stdio.h>

enum { NAME_CAP = 64, MEMBERS_MAX = 32 };

static bool take(const char **at, const char *text)
{
    bool there = strncmp(*at, text, strlen(text)) == 0;
    if (there) *at += strlen(text);
    return there;
}

static bool take_name(const char **at, char name[NAME_CAP])
{
    int len = 0;
    if (sscanf(*at, " %63[A-Za-z0-9_]%n", name, &len) != 1) return false;
    *at += len;
    return true;
}

static bool write_type(struct dsdn_text *t, const char **at);

static bool write_members(struct dsdn_text *t, const char **at)
{
    char required[MEMBERS_MAX][NAME_CAP];
    size_t cnt = 0;
    bool has_rest = false;
    dsdn_text_member_string(t, "type", "object");
    dsdn_text_key(t, "properties");
    dsdn_text_open(t, '{');
    while (!take(at, "}")) {
        if (take(at, " *:") || take(at, "*:")) {
            has_rest = true;
            break;
        }
        if (cnt == MEMBERS_MAX || !take_name(at, required[cnt]) || !take(at, ":")) return false;
        dsdn_text_key(t, required[cnt]);
        if (!write_type(t, at)) return false;
        cnt += !take(at, "?");
    }
    dsdn_text_close(t, '}');
    if (has_rest) dsdn_text_key(t, "additionalProperties");
    if (has_rest && !(write_type(t, at) && take(at, "}"))) return false;
    if (!cnt) return true; /* OpenAPI 3.0 forbids an empty list */
    dsdn_text_key(t, "required");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < cnt; i++) dsdn_text_string(t, required[i]);
    dsdn_text_close(t, ']');
    return true;
}

static bool write_named(struct dsdn_text *t, const char *name, const char **at)
{
    char reference[NAME_CAP + 32];
    (void)snprintf(reference, sizeof reference, "#/components/schemas/%s", name);
    if (!take(at, "&")) {
        dsdn_text_member_string(t, "$ref", reference);
        return true;
    }
    dsdn_text_key(t, "allOf");
    dsdn_text_open(t, '[');
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "$ref", reference);
    dsdn_text_close(t, '}');
    bool good = write_type(t, at);
    dsdn_text_close(t, ']');
    return good;
}

static bool write_word(struct dsdn_text *t, const char **at)
{
    static const struct {
        const char *word, *type, *pattern;
    } words[] = {{"string", "string", NULL},   {"integer", "integer", NULL},        {"number", "number", NULL},
                 {"boolean", "boolean", NULL}, {"object", "object", NULL},          {"hex", "string", "^[0-9a-fA-F]{64}$"},
                 {"any", NULL, NULL},          {"decimal", "string", "^-?[0-9]+$"}};
    char name[NAME_CAP];
    if (!take_name(at, name)) return false;
    if (isupper((unsigned char)*name)) return write_named(t, name, at);
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (strcmp(name, words[i].word) != 0) continue;
        if (words[i].type) dsdn_text_member_string(t, "type", words[i].type);
        if (words[i].pattern) dsdn_text_member_string(t, "pattern", words[i].pattern);
        return true;
    }
    return false;
}

static bool write_items(struct dsdn_text *t, const char **at)
{
    dsdn_text_member_string(t, "type", "array");
    dsdn_text_key(t, "items");
    return write_type(t, at) && take(at, "]");
}

static bool write_type(struct dsdn_text *t, const char **at)
{
    dsdn_text_open(t, '{');
    if (!(take(at, "{") ? write_members(t, at) : take(at, "[") ? write_items(t, at) : write_word(t, at))) return false;
    if (take(at, "|null")) {
        dsdn_text_key(t, "nullable");
        dsdn_text_bool(t, true);
    }
    dsdn_text_close(t, '}');
    return true;
}

void schema_write(struct dsdn_text *t, const char *type)
{
    if (!write_type(t, &type) || *type) t->failed = DSDN_E_MALFORMED;
}
