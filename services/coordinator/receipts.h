/* receipts.h: the coordinator signs receipts (roles/authority/receipts.h says which, and what). */
#ifndef DSDN_SERVICES_COORDINATOR_RECEIPTS_H
#define DSDN_SERVICES_COORDINATOR_RECEIPTS_H

#include <stdbool.h>

struct dsdn_ev_receipt_signed;

/* receipts_sign is dsdn_authority_options.sign: one key signs at once, a committee by and by.  signer: struct coordinator. */
bool receipts_sign(void *signer, struct dsdn_ev_receipt_signed *e);

#endif
