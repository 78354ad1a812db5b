#include "products/audit/plan/reading.h"

#include "products/audit/decide/words.h"
#include "log/fork_choice.h"

#include <inttypes.h>

int reading_key_load(const struct audit_options *options, struct dsdn_error *error)
{
    const char *path = options->reading_key;
    if (!path) return DSDN_OK;
    if (strstr(path, "dsdn-reading-key-1 ")) /* any other message would repeat it */
        return dsdn_fail(error, DSDN_E_USAGE, "--reading-key expects the key's file, not the key itself");
    return dsdn_reading_key_use_file(path, error);
}

/* The last day of the shortest key that opens a block of this time. */
static uint32_t day_that_opens(uint64_t time_ms)
{
    const uint64_t day =
        (time_ms / DSDN_DAY_MS) + ((time_ms % DSDN_DAY_MS) + DSDN_CLOCK_SLACK_MS >= DSDN_DAY_MS);
    return day < UINT32_MAX ? (uint32_t)day : UINT32_MAX;
}

int reading_key_falls_short(const struct audit_options *options, const struct key_end *end,
                            struct dsdn_error *error)
{
    struct place to = {PLACE_NONE, 0, nullptr};
    char last[DSDN_READING_DATE];
    char needed[DSDN_READING_DATE];
    (void)options_place("to", options->at ? options->at : options->to, PLACES_TO | PLACES_AT, &to, nullptr);
    const uint64_t needed_ms = to.kind == PLACE_TIME && to.number > end->time_ms ? to.number : end->time_ms;
    const bool has_end = to.kind != PLACE_NONE && to.kind != PLACE_TIP;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "the reading key ends on %s, so the source was read only below height %" PRIu64
                     " (%s); pass a --reading-key that ends on %s at the earliest%s",
                     dsdn_reading_date(end->last_day, last), end->height,
                     verdict_date(end->time_ms, (char[VERDICT_DATE_CAP]){0}),
                     dsdn_reading_date(day_that_opens(needed_ms), needed),
                     has_end ? "" : ", and after the source's last day, or ask for an earlier period");
}
