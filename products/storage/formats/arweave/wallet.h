/* wallet.h: Arweave's RSA keys and their signatures: PSS with SHA-256, and the public exponent 65537. */
#ifndef DSDN_STORAGE_FORMATS_ARWEAVE_WALLET_H
#define DSDN_STORAGE_FORMATS_ARWEAVE_WALLET_H

#include "products/storage/formats/arweave/text.h"

enum { ARWEAVE_RSA_LEN = 512, ARWEAVE_WALLET_FILE_MAX = 16 << 10 };

struct arweave_wallet {
    struct evp_pkey_st *key;
    uint8_t modulus[ARWEAVE_RSA_LEN];
    char address[ARWEAVE_ID_CAP];
};

/* arweave_wallet_read reads a JSON Web Key.  Its errors quote nothing of the file.  Free it after a failure
 * too. */
int arweave_wallet_read(struct arweave_wallet *wallet, const char *path, struct dsdn_error *error);
void arweave_wallet_free(struct arweave_wallet *wallet);

bool arweave_wallet_sign(const struct arweave_wallet *wallet, const uint8_t digest[32],
                         uint8_t signature[ARWEAVE_RSA_LEN]);
/* The salt may have any length. */
bool arweave_rsa_verify(struct dsdn_view modulus, const uint8_t digest[32], struct dsdn_view signature);

#endif
