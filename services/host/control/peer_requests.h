/* peer_requests.h: the requests of `dsdn peers`, answered by a daemon or, where none runs, from its files. */
#ifndef DSDN_SERVICES_HOST_CONTROL_PEER_REQUESTS_H
#define DSDN_SERVICES_HOST_CONTROL_PEER_REQUESTS_H

#include "adapters/p2p/book.h"
#include "services/host/control/request.h"
#include "services/host/host.h"

/* These write members into an open object. */
int peers_answer(struct host *h, const struct request *r, struct dsdn_text *t, struct dsdn_error *error);
int peers_answer_from_files(const char *dir, const struct request *r, struct dsdn_text *t, struct dsdn_error *error);

/* invite.c */
int peers_write_invitation(const struct host *h, struct dsdn_text *t, struct dsdn_error *error);
/* peers_own_address is where others can probably reach this daemon.  False: it is not known. */
bool peers_own_address(const struct host *h, char out[TICKET_ADDRESS_CAP]);

#endif
