/* adoption.h: how an operator gets an unregistered node's signature for its registration (docs/formats/peers.md).  The code, the
 * messages and both ends of the protocol, without I/O. */
#ifndef DSDN_ADAPTERS_P2P_ADOPTION_H
#define DSDN_ADAPTERS_P2P_ADOPTION_H

#include "adapters/p2p/swarm.h"
#include "adapters/tickets/ticket.h"

enum { KIND_TERMS = 0x60, KIND_ADOPT = 0x61, ADOPTION_SECRET_LEN = 16, ADOPTION_ADDRESSES = 4, ADOPTION_MESSAGE_MAX = 1024 };

/* ---- the code ---- */

struct adoption_code {
    uint8_t node[32];
    uint8_t secret[ADOPTION_SECRET_LEN];
    char addresses[ADOPTION_ADDRESSES][TICKET_ADDRESS_CAP]; /* HOST:PORT of its peer port, in the order to try */
    uint32_t address_cnt;                                   /* at least 1 */
};

/* adoption_code_add ignores an address that is invalid, is there already, or does not fit. */
void adoption_code_add(struct adoption_code *code, const char *address);
void adoption_code_format(const struct adoption_code *code, char out[WORD_TEXT_CAP]);
/* USAGE, with what is wrong. */
int adoption_code_parse(const char *text, struct adoption_code *code, struct dsdn_error *error);

/* ---- the messages ---- */

/* What is registered. */
struct adoption_terms {
    uint32_t capacity_gb;
    bool datacenter;
    char zone[33], address[65], label[65];
};

/* TERMS has only the secret and the operator. */
struct adoption_request {
    uint8_t secret[ADOPTION_SECRET_LEN];
    uint8_t operator[32];
    uint64_t nonce; /* of the operator's transaction */
    struct adoption_terms terms;
};

/* An event's version, and the payload of NodeRegistered with the node's signature; or the response to TERMS; or why not. */
struct adoption_body {
    uint8_t bytes[ADOPTION_MESSAGE_MAX];
    size_t len;
};

/* False: it is malformed. */
bool adoption_terms_read(struct dsdn_view body, struct adoption_terms *terms);

/* ---- the node: `self` of adoptee_protocol ---- */

/* The callbacks run only for a caller who knows the secret, who is told the message of a failure. */
struct adoptee {
    bool open; /* it has a secret and is not registered */
    uint8_t secret[ADOPTION_SECRET_LEN];
    uint8_t operator[32]; /* the only one that it signs for; zero: the first who asks */
    int (*terms)(void *self, struct adoption_terms *terms, struct dsdn_error *error);
    int (*sign)(void *self, const struct adoption_request *request, struct adoption_body *out, struct dsdn_error *error);
    /* Records the operator durably.  No signature leaves before it has succeeded. */
    int (*bind)(void *self, const uint8_t operator[32], struct dsdn_error *error);
    void *self;
};

extern const struct swarm_protocol adoptee_protocol;

/* ---- the operator: `self` of adopter_protocol ---- */

/* One request.  It is sent only to the node's key, as soon as a link to that is up. */
struct adopter {
    uint8_t node[32];
    uint8_t kind;
    struct adoption_request request;

    bool done;
    enum swarm_status status;
    struct adoption_body response;
};

extern const struct swarm_protocol adopter_protocol;

#endif
