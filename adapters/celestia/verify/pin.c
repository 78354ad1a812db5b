/* pin.c: a trusted header as people write it. */
#include "adapters/primary.h"
#include "log/typed.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

bool dsdn_primary_read_pin(const char *text, uint64_t *height, uint8_t hash[32])
{
    char *end;
    if (*text < '1' || *text > '9') return false;
    errno = 0;
    *height = strtoull(text, &end, 10);
    return !errno && *height <= INT64_MAX && *end == ':' &&
           dsdn_typed_hex("", end + 1, strlen(end + 1), hash, 32, NULL) == DSDN_OK;
}
