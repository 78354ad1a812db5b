/* spare.h: gives spare copies of a stored file's exposed chunks (sinks/files/exposure.h) to the nodes that were passed over. */
#ifndef DSDN_CLIENT_SPARE_H
#define DSDN_CLIENT_SPARE_H

#include "client/agent.h"
#include "sinks/files/upload.h"

/* client_spare_copies takes the bytes from `upload` if that can make them, and otherwise from the holders.  It warns if a chunk
 * stays exposed, and fails only for local reasons.  The agent's transfers are open, and none is running. */
int client_spare_copies(struct dsdn *a, const uint8_t object[32], struct dsdn_upload *upload, struct dsdn_error *error);

#endif
