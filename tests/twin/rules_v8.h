/* rules_v8.h: the twin's rules of protocol 8.0.0. */
#ifndef DSDN_TESTS_TWIN_RULES_V8_H
#define DSDN_TESTS_TWIN_RULES_V8_H

#include "tests/twin/rules_v7.h"

static inline bool v8(struct twin *t)
{
    return get(head(t), "version") >= DSDN_PROTOCOL(8, 0, 0);
}

/* ---- references (reference.c) ---- */

rule reference_given;

/* Of a signed transaction: the check before its nonce is used, and the one after that. */
verdict reference_is_free(struct twin *t, const struct dsdn_bundle *bundle);
verdict reference_is_placed(const struct dsdn_bundle *bundle);
/* A transaction that has used its nonce has run. */
void reference_used_up(struct twin *t, const struct dsdn_bundle *bundle, uint32_t place,
                       const verdict *verdicts);

#endif
