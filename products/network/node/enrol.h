/* enrol.h: a node that has joined a peer network, from its first start until the log has its registration. */
#ifndef DSDN_NETWORK_NODE_ENROL_H
#define DSDN_NETWORK_NODE_ENROL_H

#include "services/host/p2p/config.h"
#include "sinks/publish/registration.h"

struct node_service;

/* In the data directory: a signed registration that `dsdn-node init --post` has left for the node to submit. */
#define ENROL_QUEUED "registration.queued"

/* Zeroed before the first use. */
struct enrol {
    char address[TICKET_ADDRESS_CAP + 8]; /* at which others reach --listen; "": not known yet */
    char zone[256];
    uint64_t capacity_gb;
    uint64_t due_ms; /* of the next step */
    bool reported;   /* the three lines were printed */
    bool queued;     /* ENROL_QUEUED is being submitted ... */
    uint64_t resubmit_ms; /* ... and is sent again at this time */
    struct dsdn_buffer bundle; /* its own registration on a development network, which is repeated until the log has it ... */
    uint64_t nonce, signed_ms; /* ... and made again when one of these is out of date */
    char offered[TICKET_ADDRESS_CAP + 8]; /* `address` when the adoption code was made */
    struct dsdn_trouble trouble, moved;
    bool has_predecessor; /* it is not registered, but another node is, at its address */
};

/* enrol_prepare makes the key and the store if they are due, and adds the node's options to the settings. */
int enrol_prepare(struct node_service *p, struct dsdn_error *error);
/* enrol_step is one of the duties: the state is current. */
void enrol_step(struct node_service *p);
void enrol_close(struct enrol *e);

/* enrol_advice says what the operator of an unregistered node should do. */
const char *enrol_advice(const struct node_service *p);

/* enrol_registration is what this node wants registered, pointing into *p.  False: its address is not known yet. */
bool enrol_registration(const struct node_service *p, struct dsdn_registration *out);

#endif
