#include "adapters/celestia/endpoint_env.h"

#include <stdlib.h>
#include <string.h>

enum { HOUR_MS = 3600000, RETRIES_MAX = 1000 };

static int read_number(const char *variable, uint32_t min, uint32_t max, uint32_t *out,
                       struct dsdn_error *error)
{
    const char *text = getenv(variable);
    if (!text || !*text) return DSDN_OK;
    unsigned long long number = strtoull(text, NULL, 10);
    if (text[strspn(text, "0123456789")] || number < min || number > max)
        return dsdn_fail(error, DSDN_E_USAGE, "%s must be a number from %u to %u, not \"%.40s\"", variable,
                         min, max, text);
    *out = (uint32_t)number;
    return DSDN_OK;
}

int dsdn_endpoint_apply_env(struct dsdn_endpoint *endpoint, const struct dsdn_endpoint_options *options,
                            struct dsdn_error *error)
{
    int rc = DSDN_OK;
    if (!options->timeout_ms) rc = read_number("DA_TIMEOUT_MS", 1, HOUR_MS, &endpoint->timeout_ms, error);
    if (!rc && !options->retry_cnt)
        rc = read_number("DA_RETRY_COUNT", 0, RETRIES_MAX, &endpoint->retry_cnt, error);
    if (!rc && !options->retry_delay_ms)
        rc = read_number("DA_RETRY_DELAY_MS", 0, HOUR_MS, &endpoint->retry_delay_ms, error);
    return rc;
}

uint32_t dsdn_endpoint_env_or(const char *variable, uint32_t otherwise)
{
    const char *text = getenv(variable);
    return text && *text ? 0 : otherwise;
}
