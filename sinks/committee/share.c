#include "sinks/committee/share.h"

#include "log/hash.h"
#include "log/key_file.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/stat.h>

enum {
    BOUND = 124, /* bytes that the cipher is bound to */
    SUM = 172,
    BY_KEY = 1,
    BY_PASSPHRASE = 2,
    PASSES = 3,
    MEMORY_KIB = 65536, /* a quarter of a second for whoever guesses, too */
    PASSES_MOST = 16,
    MEMORY_MOST = 1048576
};
static const char magic[] = "DSDNSHR1";

/* The key that the file is encrypted with, from its head and what opens it. */
static int key_of(const uint8_t *file, const struct dsdn_share_lock *lock, uint8_t key[32],
                  struct dsdn_error *error)
{
    bool phrase = file[8] == BY_PASSPHRASE;
    if (phrase != (lock->passphrase.len != 0))
        return dsdn_fail(error, DSDN_E_USAGE, "the share was encrypted with %s",
                         phrase ? "a passphrase" : "the member's key");
    if (!phrase) {
        crypto_generichash(key, 32, file + 76, 16, lock->key->secret, 32);
        return DSDN_OK;
    }
    uint32_t passes = dsdn_load32(file + 92), kib = dsdn_load32(file + 96);
    if (!passes || passes > PASSES_MOST || kib < 8 || kib > MEMORY_MOST)
        return dsdn_fail(error, DSDN_E_FORMAT, "the share requires %u passes over %u KiB", passes, kib);
    if (crypto_pwhash(key, 32, (const char *)lock->passphrase.bytes, lock->passphrase.len, file + 76, passes,
                      (size_t)kib * 1024, crypto_pwhash_ALG_ARGON2ID13) == 0)
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a passphrase: it takes %u MiB", kib / 1024);
}

int dsdn_share_seal(const struct dsdn_frost_secret_share *share, const uint8_t public_share[32], const struct dsdn_share_lock *lock,
                    uint8_t file[DSDN_SHARE_FILE_LEN], struct dsdn_error *error)
{
    uint8_t random[40], key[32];
    memset(file, 0, DSDN_SHARE_FILE_LEN);
    if (getrandom(random, sizeof random, 0) != (ssize_t)sizeof random)
        return dsdn_fail_errno(error, errno, "cannot get random bytes for a share");
    memcpy(file, magic, 8);
    file[8] = lock->passphrase.len ? BY_PASSPHRASE : BY_KEY;
    dsdn_store16(file + 10, share->id);
    memcpy(file + 12, share->group_key, 32);
    memcpy(file + 44, public_share, 32);
    memcpy(file + 76, random, 16);
    if (lock->passphrase.len) {
        dsdn_store32(file + 92, PASSES);
        dsdn_store32(file + 96, MEMORY_KIB);
    }
    memcpy(file + 100, random + 16, 24);
    int rc = key_of(file, lock, key, error);
    if (rc) return rc;
    crypto_aead_xchacha20poly1305_ietf_encrypt(file + BOUND, NULL, share->scalar, 32, file, BOUND, NULL,
                                               file + 100, key);
    sodium_memzero(key, sizeof key);
    dsdn_store32(file + SUM, dsdn_crc32c(0, file, SUM));
    return DSDN_OK;
}

int dsdn_share_file_write(const char *path, const struct dsdn_frost_secret_share *share,
                          const uint8_t public_share[32], const struct dsdn_share_lock *lock,
                          struct dsdn_error *error)
{
    uint8_t file[DSDN_SHARE_FILE_LEN];
    int rc = dsdn_share_seal(share, public_share, lock, file, error);
    return rc ? rc : dsdn_secret_write(path, (const char *)file, sizeof file, error);
}

int dsdn_share_open(const uint8_t *file, size_t len, const struct dsdn_share_lock *lock, struct dsdn_frost_secret_share *share,
                    struct dsdn_error *error)
{
    uint8_t key[32];
    int rc = DSDN_OK;
    if (len < 8 || memcmp(file, magic, 8) != 0)
        rc = dsdn_fail(error, DSDN_E_FORMAT, "not a key share file");
    else if (len != DSDN_SHARE_FILE_LEN)
        rc = dsdn_fail(error, DSDN_E_TRUNCATED, "a share must be %u bytes, not %zu", DSDN_SHARE_FILE_LEN, len);
    else if (dsdn_load32(file + SUM) != dsdn_crc32c(0, file, SUM))
        rc = dsdn_fail(error, DSDN_E_CHECKSUM, "the share is damaged; restore it from its backup");
    else if (file[8] != BY_KEY && file[8] != BY_PASSPHRASE)
        rc = dsdn_fail(error, DSDN_E_FORMAT, "this share was encrypted by a newer release");
    if (!rc) rc = key_of(file, lock, key, error);
    if (!rc && crypto_aead_xchacha20poly1305_ietf_decrypt(share->scalar, NULL, NULL, file + BOUND, 48, file,
                                                          BOUND, file + 100, key) != 0)
        rc = dsdn_fail(error, DSDN_E_USAGE, "the share is intact, but was encrypted with a different %s",
                       file[8] == BY_KEY ? "key" : "passphrase");
    sodium_memzero(key, sizeof key);
    if (rc) return rc;
    share->id = dsdn_load16(file + 10);
    memcpy(share->group_key, file + 12, 32);
    return DSDN_OK;
}

int dsdn_share_file_read(const char *path, const struct dsdn_share_lock *lock,
                         struct dsdn_frost_secret_share *share, struct dsdn_error *error)
{
    struct stat status;
    uint8_t *file;
    size_t len;
    if (!lock->kept && stat(path, &status) == 0 && S_ISREG(status.st_mode) && status.st_mode & 077)
        return dsdn_fail_at(error, DSDN_E_USAGE, path, DSDN_NO_OFFSET,
                            "the share is readable by other users; run chmod 600 on it");
    int rc = dsdn_io_read_file(&dsdn_io_system, path, 4096, &file, &len, error);
    if (rc) return rc;
    rc = dsdn_share_open(file, len, lock, share, error);
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    free(file);
    return rc;
}
