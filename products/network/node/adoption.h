/* adoption.h: an unregistered node's code, and its signature for the operator who presents it (adapters/p2p/adoption.h).
 *
 *     DATA/adoption.code        the code, for the owner only
 *     DATA/adoption.operator    the key that the node has signed for */
#ifndef DSDN_NETWORK_NODE_ADOPTION_H
#define DSDN_NETWORK_NODE_ADOPTION_H

#include "adapters/p2p/adoption.h"
#include "services/host/invitation.h"

struct dsdn_carry_in;
struct node_service;

/* Zeroed before the first use. */
struct adoption {
    struct adoptee adoptee;
    char code[WORD_TEXT_CAP]; /* while adoptee.open */
    bool withdrawn;           /* the files are gone */
    struct invitation invitation; /* its wallet is told the code; zeroed: there is none */
};

/* adoption_accept reads --invitation, whose address is the default of --address.  It comes before the node joins. */
int adoption_accept(struct node_service *p, struct dsdn_error *error);
/* adoption_take_request answers and releases a request of the inviting wallet.  False: it is something else. */
bool adoption_take_request(struct node_service *p, struct dsdn_carry_in *in);

/* These two do nothing without a peer network. */
int adoption_open(struct node_service *p, struct dsdn_error *error);
void adoption_close(struct node_service *p);

/* adoption_offer makes a code with this address of the peer port, and saves it.  The secret of a saved code is kept. */
int adoption_offer(struct node_service *p, const char *address, struct dsdn_error *error);
/* adoption_withdraw voids the code, because the node is registered. */
void adoption_withdraw(struct node_service *p);

#endif
