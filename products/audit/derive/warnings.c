#include "products/audit/derive/warnings.h"

#include "products/audit/derive/source.h"
#include "log/typed.h"

#include <stdarg.h>

void input_warn(struct input *input, const char *format, ...)
{
    struct warnings *kept = &input->warnings;
    char text[WARNING_CAP];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    text[dsdn_shown(text, strlen(text))] = 0;
    for (uint32_t i = 0; i < kept->cnt; i++)
        if (strcmp(kept->list[i], text) == 0) return;
    const bool has_own_stream = input->options->err != input->options->out; /* a browser has only one */
    if (has_own_stream) (void)fprintf(input->options->err, "dsdn-replay: warning: %s\n", text);
    const bool is_full = kept->cnt == WARNINGS_KEPT;
    kept->cnt += !is_full;
    (void)snprintf(kept->list[kept->cnt - 1], WARNING_CAP, "%s",
                   is_full ? "the audit printed further warnings" : text);
}
