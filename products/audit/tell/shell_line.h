/* shell_line.h: builds a command line for a POSIX shell in a fixed buffer. */
#ifndef DSDN_AUDIT_SHELL_LINE_H
#define DSDN_AUDIT_SHELL_LINE_H

#include <string.h>

struct shell_line {
    char *out;
    size_t len, cap;
};

static inline void shell_line_put(struct shell_line *l, const char *text, size_t len)
{
    if (l->len < l->cap && len < l->cap - l->len) memcpy(l->out + l->len, text, len);
    l->len += len;
}

/* Adds one word, in quotes if it needs them. */
static inline void shell_line_add(struct shell_line *l, const char *word)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=:,./@%";
    const size_t quotes = !*word || word[strspn(word, plain)];
    if (l->len) shell_line_put(l, " ", 1);
    shell_line_put(l, "'", quotes);
    for (; *word; word++) shell_line_put(l, *word == '\'' ? "'\\''" : word, *word == '\'' ? 4 : 1);
    shell_line_put(l, "'", quotes);
}

/* Returns the line, which is empty if it did not fit. */
static inline const char *shell_line_end(struct shell_line *l)
{
    l->out[l->len < l->cap ? l->len : 0] = 0;
    return l->out;
}

#endif
