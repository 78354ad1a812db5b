/* rebind.h: makes the client's key the operator of a registered node (docs/reference/key-replacement.md).  The node
 * signs its consent; the former operator is not asked.  Call these between agent_begin and agent_end. */
#ifndef DSDN_CLIENT_REBIND_H
#define DSDN_CLIENT_REBIND_H

#include "client/agent.h"
#include "views/client/preview.h"

struct rebinding {
    uint8_t former[32];      /* the operator so far */
    struct preview preview;  /* the target is the node, and the amount is the stake that is added */
    struct dsdn_draft draft; /* lacks the node's signature; no events: the key is the operator already */
};

/* client_rebind_plan fails if the log would reject the change.  Free the draft in any case. */
int client_rebind_plan(struct dsdn *a, const uint8_t node[32], struct rebinding *plan, struct dsdn_error *error);

int client_rebind(struct dsdn *a, struct rebinding *plan, const struct dsdn_sign_key *node,
                  struct dsdn_error *error);

#endif
