/* spare.h: gives spare copies of a stored file's exposed chunks (sinks/transfer/exposure.h) to the nodes that were passed over. */
#ifndef DSDN_CLIENT_SPARE_H
#define DSDN_CLIENT_SPARE_H

#include "client/agent.h"
#include "sinks/transfer/exposure.h"
#include "products/storage/files/upload.h"

/* An upload's census, which stays in a file until the upload has ended without a warning. */
struct kept_census {
    char path[AGENT_PATH_LEN];
    struct dsdn_census census; /* `nodes` is NULL if there is none; the caller frees it */
    bool fresh;                /* this run took it */
};

/* client_census_open is due before the upload reveals a chunk's key.  With `resumes` it prefers the census that is in the file. */
int client_census_open(struct dsdn *a, struct kept_census *kept, bool resumes, struct dsdn_error *error);

/* client_spare_copies takes the bytes from `upload` if that can make them, and otherwise from the holders.  It warns if a chunk
 * stays exposed, and fails only for local reasons.  The agent's transfers are open, and none is running.
 * `known`: this run found the file stored. */
int client_spare_copies(struct dsdn *a, const uint8_t object[32], struct dsdn_upload *upload, const struct kept_census *kept, bool known,
                        struct dsdn_error *error);

#endif
