#include "products/audit/options.h"

#include "log/cpu.h"
#include "log/text/date.h"
#include "log/text/number.h"
#include "log/typed.h"

static void write_command(const struct audit_options *options, const char *suffix, char *out, size_t cap)
{
    const char *line = options->command_line;
    if (!line || !*line || (size_t)snprintf(out, cap, "%s%s", line, suffix) >= cap) out[0] = 0;
}

void options_resume(const struct audit_options *options, char *out, size_t cap)
{
    write_command(options, " --resume", out, cap);
}

void options_again(const struct audit_options *options, char *out, size_t cap)
{
    write_command(options, "", out, cap);
}

int options_hex32(const char *name, const char *text, uint8_t out[32], struct dsdn_error *error)
{
    char what[64];
    snprintf(what, sizeof what, "--%s", name);
    return dsdn_typed_hex(what, text, strlen(text), out, 32, error);
}

/* A time of day stands for its first millisecond, also as an end.  place.c warns where that matters. */
static bool read_time(const char *text, bool is_end, uint64_t *ms)
{
    struct text_date date;
    if (!text_date_iso(text, &date)) return false;
    *ms = is_end && !date.has_time ? text_date_last(&date) : (uint64_t)date.ms;
    return true;
}

int options_place(const char *name, const char *text, unsigned allowed, struct place *place,
                  struct dsdn_error *error)
{
    static const struct {
        enum place_kind kind;
        const char *prefix, *form;
    } kinds[] = {{PLACE_GENESIS, "genesis", "genesis"},
                 {PLACE_TIP, "tip", "tip"},
                 {PLACE_SEQUENCE, "seq:", "seq:N"},
                 {PLACE_HEIGHT, "height:", "height:N"},
                 {PLACE_TIME, "", "a month (2026-03) or a date (2026-03-01) or a time (2026-03-01T14:30+07:00)"},
                 {PLACE_TIME, "time:", "time:MILLISECONDS"},
                 {PLACE_CHECKPOINT, "checkpoint:", "checkpoint:FILE"}};
    char forms[192] = "";
    size_t len = 0;
    const bool starts = strcmp(name, "from") == 0;
    *place = (struct place){PLACE_NONE, 0, NULL};
    if (!text) return DSDN_OK;
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        if (!(allowed & kinds[i].kind)) continue;
        len += (size_t)snprintf(forms + len, sizeof forms - len, "%s%s", len ? " or " : "", kinds[i].form);
        size_t prefix = strlen(kinds[i].prefix);
        if (strncmp(text, kinds[i].prefix, prefix) != 0) continue;
        const char *rest = text + prefix;
        bool good = kinds[i].kind & (PLACE_GENESIS | PLACE_TIP) ? !*rest
                    : kinds[i].kind == PLACE_CHECKPOINT         ? *rest != 0
                                                                : prefix && text_number(rest, &place->number);
        if (!good && kinds[i].kind == PLACE_TIME) good = read_time(rest, !prefix && !starts, &place->number);
        /* The largest sequence is kept free: spans end at sequence + 1. */
        if (!good || (kinds[i].kind != PLACE_CHECKPOINT && place->number == UINT64_MAX)) continue;
        if (kinds[i].kind == PLACE_TIME && !place->number && !starts)
            place->number = 1; /* as early; 0 is no end at all */
        place->kind = kinds[i].kind;
        place->path = rest;
        return DSDN_OK;
    }
    return dsdn_fail(error, DSDN_E_USAGE, "--%s expects %s, not \"%.80s\"", name, forms, text);
}

unsigned options_jobs(const struct audit_options *options)
{
    if (options->jobs) return (unsigned)options->jobs;
    return dsdn_cpu_usable() > JOBS_MAX ? JOBS_MAX : dsdn_cpu_usable();
}
