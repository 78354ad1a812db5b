/* full.h: a disk that is full or has become read-only.  What was read of the log stays readable, and the log goes on once
 * it can be written. */
#ifndef DSDN_SERVICES_HOST_FULL_H
#define DSDN_SERVICES_HOST_FULL_H

#include "net/lines.h"

struct full {
    const char *advice; /* static; set by the owner */
    bool bears_read_only; /* set by the owner; otherwise such a disk ends the program */
    bool on, read_only;
    const char *dir;
    uint64_t since_ms, failed_ms; /* of the first failure, and of the last ... */
    uint64_t free_bytes;          /* ... and what was free then */
    uint32_t vain; /* attempts in a row that failed although there was room */
    uint64_t refusals; /* dsdn_pages_refusals at the last failure */
    struct dsdn_trouble trouble;
};

/* full_rests: nothing that writes is to be tried yet.  An attempt downloads blocks again, so the pause grows from a second to
 * a minute, unless the disk changes. */
bool full_rests(const struct full *f);

/* full_bear judges rc, with its error `why`, of what wrote below `dir`.  Returns OK instead of NO_SPACE, and
 * tells; anything else, and NO_SPACE that comes again and again with room on the disk, as it is: bytes that
 * the disk took and lost need a new process. */
int full_bear(struct full *f, const struct dsdn_lines *lines, const char *dir, int rc,
              const struct dsdn_error *why);

const char *full_advice(const struct full *f);

#endif
