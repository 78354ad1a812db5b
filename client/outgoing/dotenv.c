#include "client/outgoing/dotenv.h"

#include <ctype.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#define BLANKS " \t\r"

size_t variable_name_len(const char *text)
{
    size_t len = 0;
    while (isalpha((unsigned char)text[len]) || text[len] == '_' ||
           (len && isdigit((unsigned char)text[len])))
        len++;
    return len;
}

static const char *skip_blanks(const char *at)
{
    return at + strspn(at, BLANKS);
}

/* These copy a value, and return its end in the text.  NULL: the quote is not closed, or the value has
 * ${NAME}, which some programs replace and others do not. */
static const char *read_quoted(const char *at, char *value)
{
    static const char escaped[] = "nrt\"\\$", meant[] = "\n\r\t\"\\$";
    const char quote = *at++;
    for (; *at && *at != quote; at++) {
        if (quote == '"' && strncmp(at, "${", 2) == 0) return NULL;
        const char *escape = quote == '"' && *at == '\\' && at[1] ? strchr(escaped, at[1]) : NULL;
        *value++ = *(escape ? &meant[escape - escaped] : at);
        at += escape != NULL;
    }
    *value = 0;
    return *at ? at + 1 : NULL;
}

static const char *read_plain(const char *at, char *value)
{
    const char *end = at;
    while (*end && *end != '\n' && !(*end == '#' && strchr(BLANKS, end[-1]))) end++;
    while (end > at && strchr(BLANKS, end[-1])) end--;
    memcpy(value, at, (size_t)(end - at));
    value[end - at] = 0;
    return strstr(value, "${") ? NULL : end;
}

/* Shells and some programs replace $NAME, but it is also found in passwords, so it stays as it is. */
static bool has_reference(const char *at, const char *end)
{
    if (*at == '\'') return false;
    for (; at < end; at += *at == '\\' ? 2 : 1)
        if (*at == '$' && variable_name_len(at + 1)) return true;
    return false;
}

static const char *read_variable(const char *name, char *value, struct word_list *variables,
                                 struct word_list *doubtful)
{
    if (strncmp(name, "export ", strlen("export ")) == 0) name = skip_blanks(name + strlen("export "));
    size_t len = variable_name_len(name);
    const char *at = skip_blanks(name + len);
    if (!len || *at != '=') return NULL;
    at = skip_blanks(at + 1);
    const char *end = *at == '"' || *at == '\'' ? read_quoted(at, value) : read_plain(at, value);
    if (!end || !strchr("#\n", *skip_blanks(end))) return NULL;
    word_list_add(variables, "%.*s=%s", (int)len, name, value);
    if (has_reference(at, end)) word_list_add(doubtful, "%.*s", (int)len, name);
    return end;
}

int dotenv_parse(const char *text, struct word_list *variables, struct word_list *doubtful,
                 struct dsdn_error *error)
{
    size_t cap = strlen(text) + 1, line = 1;
    char *value = malloc(cap);
    const char *at = text;
    if (!value) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for secrets");
    while (*(at += strspn(at, BLANKS "\n"))) {
        const char *end = *at == '#' ? at + strcspn(at, "\n") : read_variable(at, value, variables, doubtful);
        if (!end) break;
        at = end;
    }
    sodium_memzero(value, cap);
    free(value);
    for (; text < at; text++) line += *text == '\n';
    return *at ? dsdn_fail(error, DSDN_E_MALFORMED,
                           "line %zu is not NAME=value, or has ${...} outside single quotes", line)
               : DSDN_OK;
}
