/* get.h: downloads a file, or only what its manifest says about it. */
#ifndef DSDN_CLIENT_GET_H
#define DSDN_CLIENT_GET_H

#include "client/agent.h"
#include "products/storage/files/format/format.h"

struct manifest {
    struct dsdn_file file; /* name "": the object is not a file that our key can read, and never will be */
    uint32_t reader_cnt;   /* keys that can open it, the owner's included; 0: it is public */
};

/* client_get_manifest downloads chunk 0 of an object.  No other transfer of the agent may be running. */
int client_get_manifest(struct dsdn *a, const uint8_t owner[32], const uint8_t object[32], struct manifest *manifest,
                 struct dsdn_error *error);

struct kept_sessions;

/* As dsdn_get_file, for a caller that downloads many files.  It keeps its sessions with nodes in `*sessions`
 * (sinks/transfer/kept_sessions.h), unless that pointer is NULL. */
int client_get_file(struct dsdn *client, const struct dsdn_get_options *options,
                    struct kept_sessions **sessions, struct dsdn_file_info *info, struct dsdn_error *error);

#endif
