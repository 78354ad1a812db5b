/* locked.h: pins that keep the files of locked data until a date.  They use no share, and
 * dsdn_chunks_tidy_pins ends them.  The file then stays in the trash, and is the first to give way. */
#ifndef DSDN_SINKS_CHUNKS_LOCKED_H
#define DSDN_SINKS_CHUNKS_LOCKED_H

#include "sinks/chunks/chunks.h"

struct locked_file {
    uint8_t content[32];
    uint32_t size;
    uint64_t until_ms; /* not 0 */
};

/* dsdn_chunks_pin_locked durably pins a file that is stored, or has come into the trash from since_ms on.  It
 * ignores any other. */
int dsdn_chunks_pin_locked(struct dsdn_chunks *store, const struct locked_file *file, uint64_t since_ms,
                           struct dsdn_error *error);
/* dsdn_chunks_release_locked ends all these pins now. */
int dsdn_chunks_release_locked(struct dsdn_chunks *store, struct dsdn_error *error);

#endif
