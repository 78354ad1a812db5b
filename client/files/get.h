/* get.h: reads what an object's manifest says about its file. */
#ifndef DSDN_CLIENT_GET_H
#define DSDN_CLIENT_GET_H

#include "client/agent.h"
#include "sinks/files/format.h"

struct manifest {
    struct dsdn_file file; /* name "": the object is not a file that our key can read, and never will be */
    uint32_t reader_cnt;   /* keys that can open it, the owner's included; 0: it is public */
};

/* client_get_manifest downloads chunk 0 of an object.  No other transfer of the agent may be running. */
int client_get_manifest(struct dsdn *a, const uint8_t owner[32], const uint8_t object[32], struct manifest *manifest,
                 struct dsdn_error *error);

#endif
