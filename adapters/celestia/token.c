#include "adapters/celestia/token.h"

#include "log/lines.h"
#include "log/typed.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>

enum { NOTES_MAX = 4096 }; /* bytes around the token in its file */

/* In memory of libsodium: locked, left out of core dumps, wiped when freed. */
struct dsdn_token {
    char *path; /* NULL: the environment */
    bool open_file;
    size_t len;
    char text[DSDN_TOKEN_MAX + 1];
};

static bool token_character(char c)
{
    return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ||
           (c && strchr("-._~+/=", c));
}

/* What people copy along with a token; NULL when it looks like one (RFC 6750: `=` stands at its end only). */
static const char *copied(const char *text, size_t len)
{
    static const char header[] = "authorization:", scheme[] = "bearer ";
    if (len >= strlen(header) && strncasecmp(text, header, strlen(header)) == 0)
        return "this is an HTTP header; give only the token";
    if (len >= strlen(scheme) && strncasecmp(text, scheme, strlen(scheme)) == 0)
        return "the token is preceded by the word Bearer; give only the token";
    const char *equals = memchr(text, '=', len);
    size_t padded = len, dots = 0;
    while (padded && text[padded - 1] == '=') padded--;
    for (size_t i = 0; i < len; i++) dots += text[i] == '.';
    if (equals && equals < text + padded) return "this is a line NAME=TOKEN; give only the token";
    return dots > 2 && text[len - 1] == '.' ? "the token is followed by a full stop" : NULL;
}

/* `celestia light auth` prints warnings before the token on some networks.  Narrows a text of several lines to
 * its one line that is a token, if that is a whole JWT.  A token that was wrapped has several such lines. */
static void find_token_line(const char **text, size_t *len)
{
    struct dsdn_line_reader lines = dsdn_lines_of(*text, *len);
    struct dsdn_line found = {NULL, 0};
    for (struct dsdn_line line; dsdn_lines_next(&lines, &line);) {
        size_t good = 0, dots = 0;
        dsdn_typed_value(&line.at, &line.len);
        for (; good < line.len && token_character(line.at[good]); good++) dots += line.at[good] == '.';
        if (!line.len || good < line.len) continue;
        if (found.at || dots != 2) return;
        found = line;
    }
    if (!found.at) return;
    *text = found.at;
    *len = found.len;
}

/* Takes a token out of what surrounds it.  The text itself goes into no message. */
static int take(struct dsdn_token *t, const char *text, size_t len, const char *from, bool *changed,
                struct dsdn_error *error)
{
    find_token_line(&text, &len);
    dsdn_typed_value(&text, &len);
    if (len > DSDN_TOKEN_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "%s: a token can have at most %u characters", from,
                         DSDN_TOKEN_MAX);
    const char *more = len ? copied(text, len) : NULL;
    if (more) return dsdn_fail(error, DSDN_E_USAGE, "%s: %s", from, more);
    for (size_t i = 0; i < len; i++)
        if (!token_character(text[i]))
            return dsdn_fail(
                error, DSDN_E_USAGE,
                "%s: character %zu is not valid in a token; give one line with only the token", from,
                i + 1);
    *changed = len != t->len || (len && memcmp(t->text, text, len) != 0);
    sodium_memzero(t->text, sizeof t->text);
    if (len) memcpy(t->text, text, len);
    t->len = len;
    return DSDN_OK;
}

int dsdn_token_refresh(struct dsdn_token *t, bool *changed, struct dsdn_error *error)
{
    bool ignored;
    struct stat about;
    uint8_t *bytes;
    size_t len;
    if (!changed) changed = &ignored;
    *changed = false;
    if (!t->path) {
        const char *text = getenv(DSDN_TOKEN_VARIABLE);
        return take(t, text ? text : "", text ? strlen(text) : 0, DSDN_TOKEN_VARIABLE, changed, error);
    }
    int rc = dsdn_typed_read(&dsdn_io_system, t->path, DSDN_TOKEN_MAX + NOTES_MAX, &bytes, &len, error);
    if (rc) return rc;
    t->open_file = stat(t->path, &about) == 0 && (about.st_mode & 077);
    rc = take(t, (const char *)bytes, len, t->path, changed, error);
    sodium_memzero(bytes, len);
    free(bytes);
    return rc;
}

int dsdn_token_new(const char *path, struct dsdn_token **token, bool *open_file, struct dsdn_error *error)
{
    *token = NULL;
    if (open_file) *open_file = false;
    if (sodium_init() < 0) return dsdn_fail(error, DSDN_E_IO, "cannot initialize libsodium");
    struct dsdn_token *t = sodium_malloc(sizeof *t);
    if (!t) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a token");
    memset(t, 0, sizeof *t);
    if (path && !(t->path = strdup(path))) {
        sodium_free(t);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the path of a token");
    }
    int rc = dsdn_token_refresh(t, NULL, error);
    if (rc) {
        dsdn_token_free(t);
        return rc;
    }
    if (open_file) *open_file = t->open_file;
    *token = t;
    return DSDN_OK;
}

void dsdn_token_free(struct dsdn_token *token)
{
    if (!token) return;
    free(token->path);
    sodium_free(token);
}

bool dsdn_token_present(const struct dsdn_token *token)
{
    return token && token->len;
}

bool dsdn_token_header(const struct dsdn_token *token, char *out)
{
    *out = 0;
    if (!dsdn_token_present(token)) return false;
    snprintf(out, DSDN_TOKEN_HEADER_MAX, "Authorization: Bearer %s", token->text);
    return true;
}
