/* coordinator_exchange.h: what a client asks one coordinator over a peer link: a faucet's tokens, and
 * optimistic receipts (docs/formats/peers.md).  Both ends, without I/O.
 *
 * Each request stands for an HTTP route, and its response is that route's status and JSON.  So a client reads
 * both alike, and a coordinator need not serve HTTP to the public.  Peers do not relay these requests, so it
 * makes no difference which release they run. */
#ifndef DSDN_ADAPTERS_P2P_COORDINATOR_EXCHANGE_H
#define DSDN_ADAPTERS_P2P_COORDINATOR_EXCHANGE_H

#include "adapters/p2p/swarm.h"

enum {
    KIND_FAUCET = 0x53,
    KIND_RECEIPT = 0x54,
    COORDINATOR_REQUEST_MAX = 256,
    FAUCET_JSON_MAX = 1024,
    RECEIPT_JSON_MAX = 4096
};

struct coordinator_request {
    uint8_t kind;
    size_t len;
    uint8_t bytes[COORDINATOR_REQUEST_MAX];
};

struct coordinator_response {
    uint16_t status;
    size_t len; /* at most FAUCET_JSON_MAX for the faucet */
    uint8_t json[RECEIPT_JSON_MAX];
};

/* ---- the faucet ---- */

struct faucet_request {
    uint8_t address[32];
    uint64_t units; /* 0: the faucet's limit */
    bool has_proof; /* false: it asks for a challenge */
    uint64_t time_ms, work;
};

struct coordinator_request faucet_request_encode(const struct faucet_request *request);

/* `self` of faucet_server_protocol. */
struct faucet_server {
    void (*answer)(void *self, const struct faucet_request *request, struct coordinator_response *response);
    void *self;
};

extern const struct swarm_protocol faucet_server_protocol;

/* ---- receipts ---- */

struct coordinator_request receipt_request_encode(const uint8_t id[32]);

/* `self` of receipt_server_protocol.  The id is that of a workload or of a receipt. */
struct receipt_server {
    void (*answer)(void *self, const uint8_t id[32], struct coordinator_response *response);
    void *self;
};

extern const struct swarm_protocol receipt_server_protocol;

/* ---- the client ---- */

/* `self` of coordinator_client_protocol: one request at a time. */
struct coordinator_call {
    struct coordinator_request request;
    uint64_t link;
    bool done;
    enum swarm_status status;
    struct coordinator_response response; /* with SWARM_OK */
};

extern const struct swarm_protocol coordinator_client_protocol;

/* coordinator_call_start uses the link to that key if there is one, and otherwise dials the address. */
void coordinator_call_start(struct coordinator_call *call, struct swarm *s, const uint8_t key[32],
                            const struct ip_port *address, const struct coordinator_request *request);

#endif
