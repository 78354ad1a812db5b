/* sealed_genesis.h: the step by which the functions of genesis.h open a private genesis (reading_key.h). */
#ifndef DSDN_LOG_SEALED_GENESIS_H
#define DSDN_LOG_SEALED_GENESIS_H

#include "log/genesis.h"

/* Sets is_private, and opens the genesis if the key in use fits.  MALFORMED: it is no sound private genesis,
 * or it commits to that key, and yet does not open. */
int dsdn_genesis_open(struct dsdn_genesis *genesis, struct dsdn_error *error);

#endif
