#include "statemachine/engine/print.h"

#include "log/typed.h"
#include "statemachine/engine/engine_internal.h"
#include "statemachine/engine/guard.h"

#include <stdarg.h>
#include <stdio.h>

void dsdn_engine_print_to(struct dsdn_engine *e, dsdn_printer *print, void *self)
{
    e->print = print;
    e->print_self = self;
}

bool dsdn_print_wanted(const struct dsdn_state *s)
{
    const struct dsdn_guard *guard = dsdn_guard_of(s);
    return guard && guard->print && !guard->repeats;
}

void dsdn_print_lines(const struct dsdn_state *s, char text[DSDN_PRINT_MAX + 1], size_t len)
{
    const struct dsdn_guard *guard = dsdn_guard_of(s);
    const char *end = text + (len < DSDN_PRINT_MAX ? len : DSDN_PRINT_MAX);
    for (char *line = text; line < end;) {
        const char *feed = memchr(line, '\n', (size_t)(end - line));
        const size_t line_len = (size_t)((feed ? feed : end) - line);
        line[dsdn_shown(line, line_len)] = 0;
        guard->print(guard->print_self, &guard->step, line);
        line += line_len + 1;
    }
    if (len > DSDN_PRINT_MAX) guard->print(guard->print_self, &guard->step, "(the rest is cut off)");
}

void dsdn_print(const struct dsdn_context *c, const char *format, ...)
{
    char text[DSDN_PRINT_MAX + 1];
    va_list arguments;
    if (!dsdn_print_wanted(c->state)) return;
    va_start(arguments, format);
    const int len = vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (len > 0) dsdn_print_lines(c->state, text, (size_t)len);
}
