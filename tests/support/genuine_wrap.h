/* genuine_wrap.h: for tests of the signer's rule, which have no follower.  With --wrap=dsdn_genuine_certificate
 * every certificate is valid; test_publish_forged.c tests the real check. */
#ifndef DSDN_TESTS_GENUINE_WRAP_H
#define DSDN_TESTS_GENUINE_WRAP_H

#include "sinks/publish/genuine.h"
#include "tests/support/fail_call.h"

INSTEAD(bool, dsdn_genuine_certificate,
        (struct dsdn_follow * follow, const struct dsdn_certificate *certificate,
         const struct dsdn_batch *batch))
{
    (void)follow, (void)certificate, (void)batch;
    return true;
}

#endif
