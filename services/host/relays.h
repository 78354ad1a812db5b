/* relays.h: asks the validators to post a transaction that the sequencer leaves out and that this node or validator has not got
 * onto Celestia itself (docs/reference/node.md, "Censorship").
 *
 * A validator's promise counts for nothing.  Each time the node repeats the transaction, the next validator gets it, until it is
 * seen on Celestia.  One that refuses or does not respond is passed over at once. */
#ifndef DSDN_SERVICES_HOST_RELAYS_H
#define DSDN_SERVICES_HOST_RELAYS_H

#include "adapters/fallback/layer.h"
#include "services/host/host.h"

enum { RELAYS_CAP = 2 * COORDINATORS_FALLBACK_CAP };

/* Zeroed at first. */
struct relays {
    char addresses[RELAYS_CAP]; /* what `layer` was opened with */
    struct layer *layer;        /* NULL: no validator is known */
    uint32_t next;              /* the validator to ask next */
    uint32_t failures;          /* since one last took a transaction */
    uint32_t left;              /* validators to try before the node repeats the transaction */
    bool asking;
    uint64_t taken;             /* requests that a validator accepted */
    struct dsdn_trouble relying, blocked;
};

/* relays_list writes the validators' addresses as a quorum layer (layer.h), or "": first those of `configured`, then the hosts that
 * the peer network knows as validators, those that active validators have registered in the log, and last those of `reported`, which the
 * sequencer controls.  p2p may be NULL. */
void relays_list(const struct dsdn_state *s, const struct p2p *p2p, const char *configured, const char *reported, char out[RELAYS_CAP]);

/* relays_ask is called after each post_say or post_force, and relays_step at each tick. */
void relays_ask(struct relays *r, const struct host *h, uint64_t now_ms);
void relays_step(struct relays *r, const struct host *h, uint64_t now_ms);
void relays_close(struct relays *r);

#endif
