/* wallet_service.h: the methods of a wallet's signer. */
#ifndef PHANTOM_SIGNER_WALLET_SERVICE_H
#define PHANTOM_SIGNER_WALLET_SERVICE_H

#include "products/phantom/signer/server.h"

#define PHANTOM_NO_LIMIT UINT64_MAX

struct phantom_wallet_service {
    struct phantom_signer_service base;
    struct phantom_signer signer;
    uint64_t bond; /* of the network */
    uint64_t max_fee, max_amount, daily_limit;
    /* Asks a person, for as long as the caller on `fd` waits.  NULL: sign whatever the limits allow. */
    bool (*confirm)(const char *description, int fd);
};

extern const struct phantom_signer_method phantom_wallet_methods[];

#endif
