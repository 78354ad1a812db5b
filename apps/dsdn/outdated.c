#include "apps/dsdn/outdated.h"

#include "client/files/probe.h"

int outdated_check(struct dsdn *client, const uint8_t owner[32], struct dsdn_error *error)
{
    const struct follower *f = &client->follower;
    if (!client->outage.reported || fallback_current(&f->fallback)) return DSDN_OK;
    const uint64_t used = client_probe_nonce(client, owner);
    /* Without a coordinator, a source that answers and has nothing newer is the evidence. */
    if (used ? used < agent_next(client, owner) : !f->why.code) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "the download is complete, but may be out of date, because %s; run it again later",
                     used ? "the coordinator has later changes by the owner, which cannot be read yet"
                          : "neither the log nor a coordinator can be reached");
}
