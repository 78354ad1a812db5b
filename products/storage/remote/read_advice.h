/* read_advice.h: for a reader whose key may be stolen (read_payer.c). */
#ifndef DSDN_STORAGE_REMOTE_READ_ADVICE_H
#define DSDN_STORAGE_REMOTE_READ_ADVICE_H

struct read_payer;

/* `advice` replaces the request to send tokens to the account, and outlives the payer, which may be NULL. */
void read_payer_advise(struct read_payer *p, const char *advice);

#endif
