/* requests.h: what can be asked at a control socket (docs/reference/peers.md).  A request is up to three words.  A reply is one
 * JSON object, which has the members "code" and "message" if the request failed. */
#ifndef DSDN_SERVICES_HOST_CONTROL_REQUESTS_H
#define DSDN_SERVICES_HOST_CONTROL_REQUESTS_H

#include "services/host/control/feed.h"
#include "services/host/host.h"

enum { REQUEST_ARGUMENTS = 2, REQUEST_WORD_CAP = 400 };

struct request {
    char name[REQUEST_WORD_CAP];
    char arguments[REQUEST_ARGUMENTS][REQUEST_WORD_CAP]; /* "": not given */
};

/* Words are printable ASCII, separated by white space.  USAGE. */
int request_parse(struct dsdn_view text, struct request *r, struct dsdn_error *error);

/* reply_from_host replaces *reply. */
void reply_from_host(struct host *h, struct dsdn_view text, struct dsdn_text *reply);

#endif
