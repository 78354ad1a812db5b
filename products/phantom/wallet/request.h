/* request.h: amounts as people write them, and payment requests in the style of BIP-21:
 *
 *     phantom:ADDRESS?amount=1.5&pj=https%3A%2F%2Fshop.example%2Fpayjoin */
#ifndef PHANTOM_WALLET_REQUEST_H
#define PHANTOM_WALLET_REQUEST_H

#include "log/json.h"
#include "products/phantom/wallet/address.h"

#define PHANTOM_REQUEST_MAX 2048u

struct phantom_amount_text {
    char text[24];
};

/* phantom_amount formats units of 10^-8 PC as PC, without trailing zeros. */
struct phantom_amount_text phantom_amount(uint64_t units);

/* phantom_amount_parse reads PC: up to 10 digits, and after a point up to 8. */
int phantom_amount_parse(uint64_t *units, const char *text, struct dsdn_error *error);

struct phantom_request {
    struct phantom_address address;
    uint64_t amount;    /* 0 if the request names none */
    char endpoint[512]; /* the URL for PayJoin, printable ASCII; empty if the request names none */
};

/* phantom_request_parse also accepts a bare address.  It ignores unknown parameters unless they start with
 * "req-". */
int phantom_request_parse(struct phantom_request *request, const char *text, size_t len, struct dsdn_error *error);
void phantom_request_format(const struct phantom_request *request, struct dsdn_text *text);

#endif
