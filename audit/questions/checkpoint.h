/* checkpoint.h: --from checkpoint:FILE for commands that need only its position. */
#ifndef DSDN_AUDIT_CHECKPOINT_H
#define DSDN_AUDIT_CHECKPOINT_H

#include "audit/derive/source.h"

/* Turns a checkpoint of the input's network into the sequence of the batch after it.  Other places stay as they are. */
int checkpoint_place(const struct input *input, struct place *place, struct dsdn_error *error);

#endif
