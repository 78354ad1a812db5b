/* plural.h: counts with the right form of their noun, for messages.
 *
 *     printf("%s in %s\n", COUNTED(events, "event", "events"), COUNTED(batches, "batch", "batches"));
 *     printf("%s %s missing\n", COUNTED(n, "replica", "replicas"), plural(n, "is", "are")); */
#ifndef DSDN_LOG_TEXT_PLURAL_H
#define DSDN_LOG_TEXT_PLURAL_H

#include <inttypes.h>
#include <stdio.h>

enum { COUNTED_LEN = 80 };

static inline const char *plural(uint64_t count, const char *one, const char *many)
{
    return count == 1 ? one : many;
}

static inline const char *counted(char out[COUNTED_LEN], uint64_t count, const char *one, const char *many)
{
    (void)snprintf(out, COUNTED_LEN, "%" PRIu64 " %.58s", count, plural(count, one, many));
    return out;
}

/* "1 batch" or "2 batches".  The string is valid until the end of the enclosing block. */
#define COUNTED(count, one, many) counted((char[COUNTED_LEN]){0}, (count), (one), (many))

#endif
