/* logged_lines.h: keeps what a service logs, so that a test can look for it.  Static functions only. */
#ifndef DSDN_TESTS_SUPPORT_LOGGED_LINES_H
#define DSDN_TESTS_SUPPORT_LOGGED_LINES_H

#include "net/lines.h"

#include <stdio.h>
#include <string.h>

static char logged_text[1 << 14]; /* lines of JSON; what does not fit is dropped */

static inline void logged_add(void *self, const char *line, size_t len)
{
    size_t at = strlen(logged_text);
    (void)self;
    (void)snprintf(logged_text + at, sizeof logged_text - at, "%.*s", (int)len, line);
}

static inline struct dsdn_lines logged_lines(void)
{
    *logged_text = 0;
    return (struct dsdn_lines){.fd = -1, .json = true, .most = DSDN_ERROR_LINE, .also = logged_add};
}

static inline bool logged_has(const char *text)
{
    return strstr(logged_text, text) != NULL;
}

/* The same, and all lines are forgotten. */
static inline bool logged(const char *text)
{
    bool found = logged_has(text);
    *logged_text = 0;
    return found;
}

#endif
