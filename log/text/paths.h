/* paths.h: keeps this machine's directories out of the messages that are sent to others.
 *
 *     WITHOUT_PATHS("writing /srv/dsdn/pool: Input/output error")     "writing pool: Input/output error"
 *
 * A path is a word that starts with /, ./ or ../ and has a further slash.  It may contain spaces, and ends at
 * punctuation or at the next path.  URLs, and routes after GET or POST, are not paths. */
#ifndef DSDN_LOG_TEXT_PATHS_H
#define DSDN_LOG_TEXT_PATHS_H

#include <stdbool.h>
#include <string.h>

enum { WITHOUT_PATHS_CAP = 4096 };

static inline bool paths_follows(const char *text, const char *at, const char *word)
{
    size_t len = strlen(word);
    return (size_t)(at - text) >= len && memcmp(at - len, word, len) == 0;
}

/* The first slash of a word at `at` that starts like a path, or NULL. */
static inline const char *paths_root(const char *text, const char *at)
{
    if (at > text && !strchr(" (\"'`=", at[-1])) return NULL;
    at += strspn(at, ".");
    return *at == '/' && at[1] != ' ' ? at : NULL;
}

static inline bool paths_ends(const char *at)
{
    return !*at || *at == '"' || (strchr(":;,)`", *at) && at[1] == ' ');
}

/* The last component of the path at `at`, or `at` if no path starts there. */
static inline const char *paths_name(const char *text, const char *at)
{
    const char *root = paths_root(text, at), *name = at;
    if (!root || paths_follows(text, at, "GET ") || paths_follows(text, at, "POST ")) return at;
    for (const char *c = root + 1; !paths_ends(c) && !paths_root(text, c); c++)
        if (c[-1] == '/' && c > root + 1 && !strchr("/ )", *c)) name = c;
    return name;
}

/* without_paths copies as much of the text as fits, with each path reduced to its last component.  Returns
 * out. */
static inline const char *without_paths(char *out, size_t cap, const char *text)
{
    size_t len = 0;
    for (const char *at = text; *at && len + 1 < cap; at++) {
        at = paths_name(text, at);
        out[len++] = *at;
    }
    out[len] = 0;
    return out;
}

/* The string is valid until the end of the enclosing block. */
#define WITHOUT_PATHS(text) without_paths((char[WITHOUT_PATHS_CAP]){0}, WITHOUT_PATHS_CAP, (text))

#endif
