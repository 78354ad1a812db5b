/* probe.h: whether storage nodes respond, right now, at the addresses that the log has for them. */
#ifndef DSDN_CLIENT_PROBE_H
#define DSDN_CLIENT_PROBE_H

#include "client/agent.h"
#include "roles/authority/decline.h"

enum probe_result { PROBE_UNKNOWN, PROBE_REACHABLE, PROBE_UNREACHABLE };

struct probe {
    uint8_t node[32]; /* set by the caller */
    const struct dsdn_row_chunk *sample; /* likewise: a chunk of which the node is asked for one block; may be NULL */
    enum probe_result result;
    bool lacks_sample;
    enum dsdn_decline declines;
    char why[200];            /* of UNREACHABLE; safe to print */
    uint64_t last_contact_ms; /* Unix time, set by client_probe_last_contacts; 0: unknown */
};

/* client_probe_nodes authenticates each node, many at once, trying every address of its host name.  A node that is silent for three
 * seconds is unreachable.  One whose probe is still running after timeout_ms (0: no limit) stays UNKNOWN. */
int client_probe_nodes(const struct dsdn *a, struct probe *probes, uint32_t cnt, uint32_t timeout_ms, struct dsdn_error *error);

/* client_probe_refuses: a probe of the node fails within a second, so it need not be waited for. */
bool client_probe_refuses(const struct dsdn *a, const uint8_t node[32]);
/* client_probe_refusal is the same, and leaves the reason in *p. */
bool client_probe_refusal(const struct dsdn *a, const uint8_t node[32], struct probe *p);

/* client_probe_last_contacts asks a coordinator when it last reached the unreachable ones, waiting one second at most. */
void client_probe_last_contacts(struct dsdn *a, struct probe *probes, uint32_t cnt);

/* client_probe_nonce asks all coordinators for the highest nonce that a key has used, waiting five seconds at most.  0: unknown. */
uint64_t client_probe_nonce(struct dsdn *a, const uint8_t author[32]);

#endif
