/* keyring.h: the secrets that a coordinator has of key ceremonies in the log (docs/rules/committee.md): the
 * random bytes from which it makes all that it says in one, and its shares of the keys that came of them.
 *
 * A journal (sinks/publish/journal.h, kind 5), each record durable before anything is said that follows from
 * it: u8 1, epoch u64, sealed[176]     random bytes for the ceremony of that epoch u8 2, epoch u64,
 * sealed[176]     a share for that epoch u8 3, epoch u64                  epochs below are over: their
 * secrets are no longer there Sealed like a share (share.h); random bytes have share index and keys of zero.
 * What a crash left half written was never used.
 *
 * A copy that is put back may lack the newest secrets.  Then the coordinator sits a ceremony, or an epoch,
 * out: it says nothing that contradicts what it said before, as the log has that. */
#ifndef DSDN_SINKS_COMMITTEE_KEYRING_H
#define DSDN_SINKS_COMMITTEE_KEYRING_H

#include "sinks/committee/share.h"

#define DSDN_KEYRING_SHARES 8u

struct dsdn_keyring_options {
    const struct dsdn_io *io; /* all of these outlive the keyring */
    const char *path;
    const uint8_t *genesis; /* hash */
    const struct dsdn_share_lock *lock;
};

struct dsdn_keyring;

/* dsdn_keyring_open reads the file, or makes one.  Errors of journal.h and share.h. */
int dsdn_keyring_open(const struct dsdn_keyring_options *options, struct dsdn_keyring **out,
                      struct dsdn_error *error);
void dsdn_keyring_close(struct dsdn_keyring *k); /* wipes what it has in memory */

/* dsdn_keyring_random gives the random bytes (32) for the ceremony of an epoch: those of before, or new ones
 * that are durable now. With `known` no new ones are made: NOT_FOUND.  SECRET. */
int dsdn_keyring_random(struct dsdn_keyring *k, uint64_t epoch, bool known, uint8_t random[32],
                        struct dsdn_error *error);

/* dsdn_keyring_keep makes a share durable; one of a group whose share is there already is fine. */
int dsdn_keyring_keep(struct dsdn_keyring *k, uint64_t epoch, const struct dsdn_frost_secret_share *share,
                      const uint8_t public_share[32], struct dsdn_error *error);

/* dsdn_keyring_share: the nth share, oldest first; NULL: there are no more.  The keyring's. */
const struct dsdn_frost_secret_share *dsdn_keyring_share(const struct dsdn_keyring *k, uint32_t n);

/* dsdn_keyring_over forgets the secrets of epochs below this one. */
int dsdn_keyring_over(struct dsdn_keyring *k, uint64_t epoch, struct dsdn_error *error);

#endif
