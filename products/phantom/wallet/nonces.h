/* nonces.h: keeps a signer's secret MuSig2 nonces between the two rounds, and hands each out at most once.
 *
 * A nonce is derived from the signer's key, the message and two random halves.  One half is a file in
 * DIR/nonces.  The other is POSIX shared memory, which is in no backup and does not survive a restart, so a
 * file that reappears after a crash or from a backup is useless.  Of several processes, the one that removes
 * the memory half gets the nonce. */
#ifndef PHANTOM_WALLET_NONCES_H
#define PHANTOM_WALLET_NONCES_H

#include "log/io.h"
#include "products/phantom/crypto/musig.h"

/* phantom_nonce_make stores a new nonce and writes its public part. */
int phantom_nonce_make(const struct dsdn_io *io, const char *dir, const struct phantom_musig_nonce_input *input,
                       uint8_t nonce[66], struct dsdn_error *error);

/* phantom_nonce_take erases the nonce with this public part, syncs the disk, and only then returns the secret.
 * NOT_FOUND if it was taken before, is lost, or was made for another input. */
int phantom_nonce_take(const struct dsdn_io *io, const char *dir, const struct phantom_musig_nonce_input *input,
                       const uint8_t nonce[66], struct phantom_musig_secret_nonce *secret_nonce,
                       struct dsdn_error *error);

#endif
