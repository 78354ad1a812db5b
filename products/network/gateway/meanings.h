/* meanings.h: what the gateway's errors mean, in English and Indonesian. */
#ifndef DSDN_NETWORK_GATEWAY_MEANINGS_H
#define DSDN_NETWORK_GATEWAY_MEANINGS_H

#include "net/server/error_meaning.h"

dsdn_error_meaning_fn gateway_error_meaning;

#endif
