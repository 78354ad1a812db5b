/* seat_service.h: the methods of a seat's signer.  It has no key that can spend. */
#ifndef PHANTOM_SIGNER_SEAT_SERVICE_H
#define PHANTOM_SIGNER_SEAT_SERVICE_H

#include "products/phantom/signer/record.h"
#include "products/phantom/signer/server.h"

struct phantom_seat_service {
    struct phantom_signer_service base;
    const struct dsdn_sign_key *seat;
    const uint8_t *attest_secret, *attest_key;
    struct phantom_record record;
};

extern const struct phantom_signer_method phantom_seat_methods[];

#endif
