/* serve.h: the commands `serve` and `serve-seat`. */
#ifndef PHANTOM_APPS_SIGNER_SERVE_H
#define PHANTOM_APPS_SIGNER_SERVE_H

#include "products/phantom/apps/keyring/keyring.h"
#include "products/phantom/signer/wallet_service.h"

struct signer_options {
    struct keyring_options keyring;
    const char *genesis;
    uint64_t max_amount, daily_limit;
    bool verbose;
};

int signer_serve(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int signer_serve_seat(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);

#endif
