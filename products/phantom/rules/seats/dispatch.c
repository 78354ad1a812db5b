/* dispatch.c: finds the check and the judge of an event. */
#include "products/phantom/rules/seats/internal.h"

int phantom_seats_check(const uint8_t genesis[32], uint16_t type, const uint8_t *payload, uint32_t len, struct dsdn_error *error)
{
    const struct phantom_seats_input in = {NULL, genesis, 0, {payload, len}};
#define X(id)                                                                                                \
    if (type == PHANTOM_TYPE_##id) {                                                                         \
        struct phantom_ev_##id e;                                                                            \
        if (phantom_decode_##id(payload, payload + len, 1, &e)) return phantom_check_##id(&in, &e, error);   \
    }
    PHANTOM_SEATS_EVENTS(X)
#undef X
    return dsdn_fail(error, DSDN_E_MALFORMED, "the payload is not a valid event of type 0x%04x", type);
}

dsdn_outcome phantom_seats_preview(const struct dsdn_state *s, uint16_t type, const uint8_t *payload, uint32_t len)
{
    const struct phantom_seats_input in = {s, phantom_genesis_of(s), phantom_ledger(s)->index, {payload, len}};
#define X(id)                                                                                                \
    if (type == PHANTOM_TYPE_##id) {                                                                         \
        struct phantom_ev_##id e;                                                                            \
        if (phantom_decode_##id(payload, payload + len, 1, &e)) return phantom_judge_##id(&in, &e);          \
    }
    PHANTOM_SEATS_EVENTS(X)
#undef X
    return PHANTOM_REFUSE(BAD_FORM);
}
