/* tokens.h: which Celestia node of the command line gets which token.
 *
 * A token can spend its node's funds, and the nodes of an audit belong to different parties.  So each token
 * goes to one node. A URL that ends in #token-file=FILE has a token of its own.  That of --token-file or
 * DA_AUTH_TOKEN is for the source, or, if no source is a node, for the witness on this machine.  Where that
 * leaves a doubt, the command is refused or no node gets the token. */
#ifndef DSDN_APPS_REPLAY_TOKENS_H
#define DSDN_APPS_REPLAY_TOKENS_H

#include "products/audit/options.h"

/* Sets o->tokens, and takes #token-file=FILE off the arguments, the witnesses and --seed-from.  What it
 * allocates lasts as long as the process.  USAGE. */
int tokens_assign(struct audit_options *o, struct dsdn_error *error);

#endif
