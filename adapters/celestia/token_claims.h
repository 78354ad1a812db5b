/* token_claims.h: what a node's token says about itself.  Only the node can verify that. */
#ifndef DSDN_ADAPTERS_CELESTIA_TOKEN_CLAIMS_H
#define DSDN_ADAPTERS_CELESTIA_TOKEN_CLAIMS_H

#include "adapters/celestia/token.h"

#define DSDN_TOKEN_CLAIMS_CAP (DSDN_TOKEN_MAX + 4u)

/* The claims as JSON text.  False if there is no token, or it is no JWT. */
bool dsdn_token_claims(const struct dsdn_token *token, char out[DSDN_TOKEN_CLAIMS_CAP]);

#endif
