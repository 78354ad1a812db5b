/* effects.h: what other features do to the standing of a validator. */
#ifndef DSDN_ROLES_DUTY_EFFECTS_H
#define DSDN_ROLES_DUTY_EFFECTS_H

#include "roles/reducers.h"

/* dsdn_validator_close bars a key from being a validator for good.  It does nothing before protocol 4.0.0.  Needs room for
 * 1 standing and 1 deadline. */
void dsdn_validator_close(struct dsdn_context *c, const uint8_t validator[32]);

/* dsdn_window_rows adds to rows[], by table, how many rows the windows that end in one batch may insert. */
void dsdn_window_rows(const struct dsdn_state *s, uint32_t *rows);

#endif
