/* dht.h: a program's part in the DHT (adapters/p2p/dht.h, docs/reference/dht.md). */
#ifndef DSDN_SERVICES_HOST_P2P_DHT_H
#define DSDN_SERVICES_HOST_P2P_DHT_H

#include "adapters/p2p/dht.h"
#include "services/host/p2p/p2p.h"

extern const struct p2p_part dht_part;

/* p2p_look_up is for callers that poll and may go away: it starts a lookup, or continues the one that was asked for in the last
 * five seconds, and copies what it has found.  key NULL: of the service.  False: too many are open. */
bool p2p_look_up(struct p2p *p, const uint8_t *key, const char *service, struct dht_result *out);
void p2p_end_lookup(struct p2p *p, const uint8_t *key, const char *service);

#endif
