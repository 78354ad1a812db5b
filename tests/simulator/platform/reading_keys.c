/* reading_keys.c: a reading key lives as long as the real process, so no simulated one may own its memory. */
#include "log/reading_key.h"
#include "tests/simulator/platform/private.h"

static struct process *leave_process(void)
{
    struct process *left = current;
    current = nullptr;
    return left;
}

/* Every run has the same master key, since a new one for each seed would never be freed. */
WRAP(int, dsdn_reading_key_draw,
     (uint64_t genesis_ms, const struct dsdn_reading_key **key, struct dsdn_error *error))
{
    static const uint8_t secret[32] = {1};
    const uint32_t first = (uint32_t)(genesis_ms / DSDN_DAY_MS);
    struct process *caller = leave_process();
    const int rc = dsdn_reading_key_make((struct dsdn_reading_days){first, first + DSDN_READING_DAYS - 1},
                                         secret, key, error);
    current = caller;
    return rc;
}

WRAP(int, dsdn_reading_key_until,
     (const struct dsdn_reading_key *from, uint32_t day, const struct dsdn_reading_key **key,
      struct dsdn_error *error))
{
    struct process *caller = leave_process();
    const int rc = REAL(dsdn_reading_key_until)(from, day, key, error);
    current = caller;
    return rc;
}

WRAP(int, dsdn_reading_key_parse,
     (const char *text, size_t len, const struct dsdn_reading_key **key, struct dsdn_error *error))
{
    struct process *caller = leave_process();
    const int rc = REAL(dsdn_reading_key_parse)(text, len, key, error);
    current = caller;
    return rc;
}
