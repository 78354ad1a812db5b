/* receipts.h: the coordinator signs receipts (roles/authority/receipts.h says which, and what). */
#ifndef DSDN_NETWORK_COORDINATOR_RECEIPTS_H
#define DSDN_NETWORK_COORDINATOR_RECEIPTS_H

#include <stdbool.h>

struct coordinator;
struct dsdn_error;
struct dsdn_ev_receipt_signed;
struct dsdn_prepared;
struct dsdn_request;
struct dsdn_state;

/* receipts_sign is dsdn_authority_options.sign: one key signs at once, a committee by and by.  signer: struct coordinator. */
bool receipts_sign(void *signer, struct dsdn_ev_receipt_signed *e);

/* receipts_applied counts and logs the signed receipts of a batch whose payer is related to their node. */
void receipts_applied(struct coordinator *c, const struct dsdn_state *s, const struct dsdn_prepared *batch);

/* GET /receipt/{id}/optimistic; self is the coordinator. */
void receipts_serve_optimistic(void *self, struct dsdn_request *r);

/* Between these two calls it also answers that on peer links, if there is a peer network. */
int receipts_serve_peers(struct coordinator *c, struct dsdn_error *error);
void receipts_leave_peers(struct coordinator *c);

#endif
