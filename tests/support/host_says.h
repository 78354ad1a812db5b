/* host_says.h: clocks that a test sets, and what the code under test writes as log lines or as JSON.
 * Link with --wrap=clock_ticks --wrap=clock_time. */
#ifndef DSDN_TESTS_SUPPORT_HOST_SAYS_H
#define DSDN_TESTS_SUPPORT_HOST_SAYS_H

#include "tests/support/scratch.h"

#include "log/json.h"
#include "net/clock.h"
#include "net/lines.h"
#include "tests/support/fail_call.h"

static uint64_t ticks_ms, unix_ms;
static char said[16384]; /* every line since forget_lines, as JSON */

INSTEAD(uint64_t, clock_ticks, (void))
{
    return ticks_ms;
}

INSTEAD(uint64_t, clock_time, (void))
{
    return unix_ms;
}

static inline void note_line(void *self, const char *line, size_t len)
{
    size_t used = strlen(said);
    (void)self;
    (void)snprintf(said + used, sizeof said - used, "%.*s\n", (int)len, line);
}

static inline const struct dsdn_lines *noted_lines(void)
{
    static const struct dsdn_lines noted = {.fd = -1, .also = note_line};
    return &noted;
}

static inline void forget_lines(void)
{
    said[0] = 0;
}

static inline int count_in(const char *text, const char *part)
{
    int cnt = 0;
    for (const char *at = text; (at = strstr(at, part)); at++) cnt++;
    return cnt;
}

/* Looks for a formatted part, in which ' stands for " if it is not in the text itself. */
static inline __attribute__((format(printf, 5, 6))) void find_part(const char *file, int line, bool wanted, const char *text,
                                                                   const char *format, ...)
{
    char part[2048];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(part, sizeof part, format, args);
    va_end(args);
    if (!text) text = "";
    if (!strstr(text, part))
        for (char *quote; (quote = strchr(part, '\''));) *quote = '"';
    if (wanted != (strstr(text, part) != NULL)) fail_msg("%s:%d: %s <%s> in <%.700s>", file, line, wanted ? "no" : "unexpected", part, text);
}

#define assert_has(text, ...)   find_part(__FILE__, __LINE__, true, (text), __VA_ARGS__)
#define assert_lacks(text, ...) find_part(__FILE__, __LINE__, false, (text), __VA_ARGS__)

/* An empty text, which replaces the one before.  Free it with dsdn_text_free(fresh_text()). */
static inline struct dsdn_text *fresh_text(void)
{
    static struct dsdn_text t;
    dsdn_text_free(&t);
    dsdn_text_init(&t, 1 << 20, 0);
    return &t;
}

/* Valid for four calls. */
static inline const char *hex_of(const uint8_t bytes[32])
{
    static char texts[4][65];
    static unsigned turn;
    char *text = texts[turn++ % 4];
    dsdn_hex_encode(bytes, 32, text);
    return text;
}

#endif
