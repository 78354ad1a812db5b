/* downloads.h: the client's account pays for what its transfers read (products/storage/remote/read_payer.h). */
#ifndef DSDN_CLIENT_DOWNLOADS_H
#define DSDN_CLIENT_DOWNLOADS_H

#include "client/agent.h"
#include "products/storage/remote/read_payer.h"

/* After the transfers are opened, and before they are closed.  The second sends the last payment, and does
 * not wait for the log. */
int client_downloads_open(struct dsdn *a, struct dsdn_error *error);
void client_downloads_close(struct dsdn *a);

#endif
