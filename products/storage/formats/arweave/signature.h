/* signature.h: what transactions and data items sign, and the check that data belongs to an ID.
 *
 * An ID is only the hash of a signature.  With RSA and Ed25519 that fixes the signed data.  With ECDSA it
 * does not: for any data, anyone can compute a key under which a given signature is valid. */
#ifndef DSDN_STORAGE_FORMATS_ARWEAVE_SIGNATURE_H
#define DSDN_STORAGE_FORMATS_ARWEAVE_SIGNATURE_H

#include "log/hash.h"
#include "products/storage/formats/arweave/header.h"

#include <openssl/sha.h>

bool arweave_has_id(const struct arweave_header *header, const char *id);
/* Whether the signature is of a type that fixes the data. */
bool arweave_is_verifiable(const struct arweave_header *header);
/* Whether it also fixes where the data begins and ends. */
bool arweave_signs_lengths(const struct arweave_header *header);

/* arweave_sign sets the owner and the signature of a transaction of format 2. */
int arweave_sign(struct arweave_header *header, const struct arweave_wallet *wallet,
                 struct dsdn_error *error);

/* Checks a signature.  Between begin and end it takes all of the data, except for format 2. */
struct arweave_verifier {
    const struct arweave_header *header;
    struct dsdn_sha256 message; /* of format 1 without a denomination */
    SHA512_CTX data;
};

void arweave_verifier_begin(struct arweave_verifier *v, const struct arweave_header *header);
void arweave_verifier_add(struct arweave_verifier *v, struct dsdn_view data);
bool arweave_verifier_end(struct arweave_verifier *v);

#endif
