/* witnesses.h: the log as the members of a fallback layer have it (adapters/fallback/layer.h): whoever has nothing else can
 * still replay and verify it. */
#ifndef DSDN_AUDIT_WITNESSES_H
#define DSDN_AUDIT_WITNESSES_H

#include "products/audit/derive/source.h"

/* witnesses_named: does a SOURCE mean a fallback layer: quorum:HOST:PORT,... or emergency:URL? */
static inline bool witnesses_named(const char *name)
{
    return strncmp(name, "quorum:", 7) == 0 || strncmp(name, "emergency:", 10) == 0;
}

/* witnesses_open reads all batches that a member has into a new log in in->dir.  One member
 * after the other is asked; the next goes on where one ends. */
int witnesses_open(struct input *in, const struct dsdn_genesis *genesis, struct dsdn_error *error);

#endif
