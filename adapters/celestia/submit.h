/* submit.h: what the response to blob.Submit says about the transaction. */
#ifndef DSDN_ADAPTERS_CELESTIA_SUBMIT_H
#define DSDN_ADAPTERS_CELESTIA_SUBMIT_H

#include "adapters/celestia/json_objects.h"
#include "adapters/celestia/rpc.h"
#include "adapters/submit.h"

#define DSDN_SUBMIT_TIMEOUT_MS 180000u /* of a call: inclusion may take a minute */

/* Classifies the end of a call by the chain's codes where the node passes them on, and otherwise by its message
 * (docs/CELESTIA_MAINNET_SETUP.md has the table).  Anything else is UNKNOWN. */
struct dsdn_submit_meaning dsdn_submit_meaning(const struct dsdn_rpc_end *end);
enum dsdn_submit_outcome dsdn_submit_outcome(const struct dsdn_rpc_end *end);

#endif
