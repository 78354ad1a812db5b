/* certify.h: checks of any storage node from outside: what the log says about it, and how it responds now. */
#ifndef DSDN_CLIENT_CERTIFY_H
#define DSDN_CLIENT_CERTIFY_H

#include "client/agent.h"

enum { CERTIFY_CHECKS = 6 };

/* The result of a node is the highest result of its checks. */
enum certify_result { CERTIFY_NOT_APPLICABLE, CERTIFY_PASSED, CERTIFY_UNTESTED, CERTIFY_FAILED };

struct certify_check {
    const char *name;
    enum certify_result result;
    char text[256]; /* one line, without control characters */
};

/* client_certify runs between agent_begin and agent_end.  A check that fails is not an error.  NOT_FOUND: no such node. */
int client_certify(struct dsdn *a, const uint8_t node[32], struct certify_check checks[CERTIFY_CHECKS], struct dsdn_error *error);

#endif
