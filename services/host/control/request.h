/* request.h: a request at a control socket, which is up to three words (docs/reference/peers.md). */
#ifndef DSDN_SERVICES_HOST_CONTROL_REQUEST_H
#define DSDN_SERVICES_HOST_CONTROL_REQUEST_H

#include "log/base.h"
#include "log/error.h"

enum { REQUEST_ARGUMENTS = 2, REQUEST_WORD_CAP = 400 };

struct request {
    char name[REQUEST_WORD_CAP];
    char arguments[REQUEST_ARGUMENTS][REQUEST_WORD_CAP];
    uint32_t cnt; /* of arguments */
};

/* Words are printable ASCII, separated by white space.  USAGE. */
int request_parse(struct dsdn_view text, struct request *r, struct dsdn_error *error);

#endif
