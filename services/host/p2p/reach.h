/* reach.h: connects adapters/p2p/reach.h to the listener, the own record and the log. */
#ifndef DSDN_SERVICES_HOST_P2P_REACH_H
#define DSDN_SERVICES_HOST_P2P_REACH_H

#include "adapters/p2p/reach.h"
#include "log/json.h"
#include "net/link/relay.h"
#include "services/host/p2p/p2p.h"

enum { REACH_TEXT_CAP = 256 };

extern const struct p2p_part reach_part;

/* These need p->reach.  p2p_reach_text is the state in a sentence, such as "direct at 203.0.113.7:45831". */
const char *p2p_reach_text(const struct p2p *p, char out[REACH_TEXT_CAP]);
const struct relay_counters *p2p_relay_counters(const struct p2p *p);
/* p2p_write_reach writes the member "reach" of /status, unless p does not listen. */
void p2p_write_reach(const struct p2p *p, struct dsdn_text *t);

#endif
