/* finality.h: the height at which each batch of a saved log became final (docs/formats/audit-state.md).
 *
 * With it, the audit of a past period ends where a first audit would have ended, without reading a height
 * again.  The file only grows.  A record that is lost costs only time, so nothing here fails. */
#ifndef DSDN_AUDIT_HEIGHTS_FINALITY_H
#define DSDN_AUDIT_HEIGHTS_FINALITY_H

#include "statemachine/follow.h"

#include <stdio.h>

/* The follower after a height that made the batches [first, settled) final. */
struct finality {
    uint64_t first, settled;
    uint64_t included, next;
    struct dsdn_origin header;
    uint64_t number; /* its place in the file, by finality_find */
};

/* Opens DIR/finality, and drops what it says about batches from `settled` on.  NULL if that fails; the other
 * functions accept that. */
FILE *finality_open(const char *dir, uint64_t settled);
void finality_add(FILE *file, const struct finality *f);
bool finality_find(FILE *file, uint64_t sequence, struct finality *out);
/* The nearest header at or below a height, or at or above it.  Height 0: there is none. */
struct dsdn_origin finality_header_near(FILE *file, uint64_t height, bool above);
/* Appends the records of another directory for the batches [first, end). */
void finality_copy(FILE *file, const char *dir, uint64_t first, uint64_t end);
void finality_sync(FILE *file);
void finality_close(FILE *file);

#endif
