/* chain.h: the inside of a reading key, for the files that seal and open with it. */
#ifndef DSDN_LOG_PRIVACY_CHAIN_H
#define DSDN_LOG_PRIVACY_CHAIN_H

#include "log/reading_key.h"

/* It has the secrets of all its days, 1.2 MB at most, so that a stranger's choice of a day costs nothing. */
struct dsdn_reading_key {
    const struct dsdn_reading_key *older; /* in the list of all keys */
    struct dsdn_reading_days days;
    uint8_t genesis_cipher[32];
    uint8_t commitment[32];
    uint8_t secrets[][32]; /* from the first day on */
};

const struct dsdn_reading_key *dsdn_reading_key_in_use(void);

#endif
