#include "log/key_guard.h"

#include "log/hash.h"

#include <stdatomic.h>
#include <stdlib.h>

enum { FINGERPRINTS_MAX = 256 }; /* a key has one for its file and one for its secret */

static _Atomic uint64_t fingerprints[FINGERPRINTS_MAX];
static atomic_uint added_cnt;

static uint64_t fingerprint_of(const void *bytes, size_t len)
{
    uint8_t hash[32];
    dsdn_sha256(bytes, len, hash);
    return dsdn_load64(hash);
}

/* Size and time tell a key from a later file that has got its inode number. */
static uint64_t fingerprint_of_file(const struct stat *file)
{
    const uint64_t identity[] = {file->st_dev, file->st_ino, (uint64_t)file->st_size,
                                 (uint64_t)file->st_mtim.tv_sec, (uint64_t)file->st_mtim.tv_nsec};
    return fingerprint_of(identity, sizeof identity);
}

static bool is_known(uint64_t fingerprint)
{
    for (unsigned i = 0; i < added_cnt && i < FINGERPRINTS_MAX; i++)
        if (fingerprints[i] == fingerprint) return true;
    return false;
}

static void add(uint64_t fingerprint)
{
    if (!is_known(fingerprint)) fingerprints[added_cnt++ % FINGERPRINTS_MAX] = fingerprint;
}

bool dsdn_key_guard_is_on(void)
{
    const char *setting = getenv("DSDN_KEY_GUARD");
    return !setting || strcmp(setting, "off") != 0;
}

void dsdn_key_guard_add_file(const char *path)
{
    struct stat file;
    if (stat(path, &file) == 0 && S_ISREG(file.st_mode)) add(fingerprint_of_file(&file));
}

void dsdn_key_guard_add_secret(const uint8_t secret[32])
{
    add(fingerprint_of(secret, 32));
}

bool dsdn_key_guard_has_file(const struct stat *file)
{
    return is_known(fingerprint_of_file(file)) && dsdn_key_guard_is_on();
}

bool dsdn_key_guard_has_secret(const uint8_t secret[32])
{
    return is_known(fingerprint_of(secret, 32)) && dsdn_key_guard_is_on();
}
