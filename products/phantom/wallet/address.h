/* address.h: Phantom addresses, Bech32m with the prefix "pc" (docs/formats/phantom-wallet.md).
 *
 *   version 0   shard (1 byte), kind of lock (1), lock (32)
 *   version 1   shard (1 byte), scan key (33), spend key (33): a silent address, which has no fixed lock */
#ifndef PHANTOM_WALLET_ADDRESS_H
#define PHANTOM_WALLET_ADDRESS_H

#include "log/base.h"
#include "log/error.h"

#define PHANTOM_ADDRESS_CAP 120u /* the longest address and its zero byte */

struct phantom_address {
    bool silent;
    uint8_t shard;
    uint8_t kind, lock[32];              /* unless silent: 0 and an x-only key, or 1 and a predicate's hash */
    uint8_t scan_key[33], spend_key[33]; /* if silent */
};

/* phantom_address_parse ignores a byte order mark and white space around the address.  It refuses keys that
 * are not on the curve, because nobody could spend coins sent to them. */
int phantom_address_parse(struct phantom_address *address, const char *text, struct dsdn_error *error);

void phantom_address_format(const struct phantom_address *address, char text[PHANTOM_ADDRESS_CAP]);

#endif
