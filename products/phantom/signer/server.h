/* server.h: the signer's end of the protocol.  One thread answers one request at a time. */
#ifndef PHANTOM_SIGNER_SERVER_H
#define PHANTOM_SIGNER_SERVER_H

#include "log/genesis.h"
#include "net/lines.h"
#include "products/phantom/signer/wire.h"
#include "products/phantom/wallet/fields.h"

struct phantom_signer_call {
    const json_t *request;
    struct dsdn_text *response; /* an open object */
    int fd;                     /* of the caller's connection */
};

struct phantom_signer_service;

struct phantom_signer_method {
    const char *name;
    const char *members; /* that a request may have, separated by spaces */
    int (*answer)(struct phantom_signer_service *service, const struct phantom_signer_call *call,
                  struct dsdn_error *error);
};

/* The struct of each service starts with this. */
struct phantom_signer_service {
    uint8_t network[32];
    struct dsdn_lines lines;
    const char *holder;                          /* "a seat" */
    const struct phantom_signer_method *methods; /* ends with a NULL name */
};

/* Listens on a socket that only the user can open, until SIGINT or SIGTERM. */
int phantom_signer_serve(struct phantom_signer_service *service, const char *path, struct dsdn_error *error);

/* Replaces the text with the line that answers a request. */
void phantom_signer_answer(struct phantom_signer_service *service, struct dsdn_view request, int fd,
                           struct dsdn_text *response);

/* Finds the shard of the service's network that has this genesis hash.  WRONG_GENESIS if the request does not
 * show one. */
int phantom_signer_find_shard(const struct phantom_signer_service *service, const json_t *request,
                              const uint8_t genesis[32], uint32_t *shard, struct dsdn_error *error);

#endif
