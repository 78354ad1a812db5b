/* faucet_exchange.h: requests to a coordinator's faucet over a peer link (docs/formats/peers.md).  Both ends,
 * without I/O. */
#ifndef DSDN_ADAPTERS_P2P_FAUCET_EXCHANGE_H
#define DSDN_ADAPTERS_P2P_FAUCET_EXCHANGE_H

#include "adapters/p2p/swarm.h"

enum { KIND_FAUCET = 0x53, FAUCET_JSON_MAX = 1024 };

struct faucet_request {
    uint8_t address[32];
    uint64_t units; /* 0: the faucet's limit */
    bool has_proof; /* false: it asks for a challenge */
    uint64_t time_ms, work;
};

/* What /faucet/{address} would answer over HTTP. */
struct faucet_response {
    uint16_t status;
    size_t len;
    uint8_t json[FAUCET_JSON_MAX];
};

/* `self` of faucet_server_protocol. */
struct faucet_server {
    void (*answer)(void *self, const struct faucet_request *request, struct faucet_response *response);
    void *self;
};

extern const struct swarm_protocol faucet_server_protocol;

/* `self` of faucet_client_protocol: one request at a time. */
struct faucet_call {
    struct faucet_request request;
    uint64_t link;
    bool done;
    enum swarm_status status;
    struct faucet_response response; /* with SWARM_OK */
};

extern const struct swarm_protocol faucet_client_protocol;

/* faucet_call_start uses the link to that key if there is one, and otherwise dials the address. */
void faucet_call_start(struct faucet_call *call, struct swarm *s, const uint8_t key[32],
                       const struct ip_port *address, const struct faucet_request *request);

#endif
