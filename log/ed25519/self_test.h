/* self_test.h: the edge cases that dsdn_sign_self_test tries at every start.  tests/log/test_self_test.c constructs
 * each of them from its description, and checks its verdicts with libsodium. */
#ifndef DSDN_LOG_ED25519_SELF_TEST_H
#define DSDN_LOG_ED25519_SELF_TEST_H

#include "log/base.h"

struct dsdn_edge_case {
    const char *key, *signature, *message; /* hex; a message has at most 32 bytes */
    bool valid_key, equation;              /* verdict of rule 1 and of rule 2 alone */
};

enum { DSDN_EDGE_CASES = 18 };
extern const struct dsdn_edge_case dsdn_edge_cases[DSDN_EDGE_CASES];

#endif
