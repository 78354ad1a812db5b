/* full.h: a disk without room.  What was read of the log stays readable, and the log goes on once there is
 * room. */
#ifndef DSDN_SERVICES_HOST_FULL_H
#define DSDN_SERVICES_HOST_FULL_H

#include "net/lines.h"

struct full {
    const char *advice; /* static; set by the owner */
    bool on;
    uint64_t again_ms;
    uint32_t vain; /* attempts in a row that failed although there was room */
    uint64_t refusals; /* dsdn_pages_refusals at the last failure */
    struct dsdn_trouble trouble;
};

/* full_rests: it was full a moment ago; nothing that writes is to be tried yet. */
bool full_rests(const struct full *f);

/* full_bear judges rc, with its error `why`, of what wrote below `dir`.  Returns OK instead of NO_SPACE, and
 * tells; anything else, and NO_SPACE that comes again and again with room on the disk, as it is: bytes that
 * the disk took and lost need a new process. */
int full_bear(struct full *f, const struct dsdn_lines *lines, const char *dir, int rc,
              const struct dsdn_error *why);

#endif
