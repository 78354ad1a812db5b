/* opening.h: the file of --from checkpoint:FILE, for every command that takes it.
 *
 * A source with the earlier batches and their proofs determines the state at the checkpoint, so the file is
 * then a pin.  An audit replays those batches anyway, and compares the root on its way (start.c).  Other
 * commands call opening_check first, and then start from the file, because their output begins there.
 *
 * With any other source the file is taken on trust.  That keeps the quick start for a part of a log, and for
 * a log whose earlier batches could be as false as the checkpoint. */
#ifndef DSDN_AUDIT_OPENING_H
#define DSDN_AUDIT_OPENING_H

#include "products/audit/derive/session.h"

/* Whether the source has proofs, and batches from the start of its log. */
bool opening_is_pin(const struct input *in);

/* Compares the session's state with the checkpoint's root, and notes the result in the input's pins. */
int opening_compare(const struct session *s, const uint8_t root[32], struct dsdn_error *error);

/* Does so after a replay of its own, which checks no signatures.
 * The pin stays "not compared" if the file is taken on trust.  A difference is no failure. */
int opening_check(struct input *in, struct dsdn_error *error);

/* For a command without a verdict.  It fails if the pin differs, and warns if the file is taken on trust. */
int opening_require(struct input *in, struct dsdn_error *error);

#endif
