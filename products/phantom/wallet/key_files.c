/* key_files.c: DIR/watch.json and DIR/secret. */
#include "products/phantom/wallet/keys.h"

#include "log/json_value.h"
#include "log/key_file.h"
#include "log/typed.h"
#include "products/phantom/crypto/curve.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define WATCH_FORMAT   "phantom-watch-1"
#define WATCH_MAX      4096u
#define ARGON2_PASSES  3u
#define ARGON2_MEMORY  (64u << 20)

struct secret_file {
    char magic[8];
    uint8_t has_passphrase, roles;
    uint8_t salt[16], nonce[24];
    uint8_t box[PHANTOM_ROLE_CNT * 32 + 16]; /* XChaCha20-Poly1305, bound to the bytes before it */
};
static const char magic[8] = {'P', 'C', 'S', 'E', 'C', 'R', 'T', '1'};

/* A changed chain code would give addresses that the seed cannot spend from. */
static void watch_checksum(const struct phantom_keys *keys, uint8_t checksum[32])
{
    struct dsdn_view parts[2 * PHANTOM_ROLE_CNT + 1], *part = parts;
    for (int role = 0; role < PHANTOM_ROLE_CNT; role++) {
        *part++ = (struct dsdn_view){keys->accounts[role].point, 33};
        *part++ = (struct dsdn_view){keys->accounts[role].chain_code, 32};
    }
    *part = (struct dsdn_view){keys->scan_secret, 32};
    phantom_tagged_hash(checksum, "Phantom/watch", parts, sizeof parts / sizeof *parts);
}

void phantom_keys_to_json(const struct phantom_keys *keys, struct dsdn_text *text)
{
    dsdn_text_open(text, '{');
    dsdn_text_member_string(text, "format", WATCH_FORMAT);
    for (int role = 0; role < PHANTOM_ROLE_CNT; role++) {
        dsdn_text_key(text, phantom_role_names[role]);
        dsdn_text_open(text, '{');
        dsdn_text_member_hex(text, "key", keys->accounts[role].point, 33);
        dsdn_text_member_hex(text, "chain_code", keys->accounts[role].chain_code, 32);
        dsdn_text_close(text, '}');
    }
    dsdn_text_member_hex(text, "scan_secret", keys->scan_secret, 32);
    uint8_t checksum[32];
    watch_checksum(keys, checksum);
    dsdn_text_member_hex(text, "checksum", checksum, 8);
    dsdn_text_close(text, '}');
}

void phantom_keys_write_watch(const struct phantom_keys *keys, struct dsdn_text *text)
{
    phantom_keys_to_json(keys, text);
    dsdn_text_line(text);
}

int phantom_keys_from_json(struct phantom_keys *keys, const json_t *root, struct dsdn_error *error)
{
    *keys = (struct phantom_keys){0};
    uint8_t point[33], stated[8], checksum[32];
    const char *format = json_string_value(json_object_get(root, "format"));
    bool known = format && strcmp(format, WATCH_FORMAT) == 0;
    bool valid = dsdn_json_hex(json_object_get(root, "scan_secret"), keys->scan_secret, 32) &&
                 dsdn_json_hex(json_object_get(root, "checksum"), stated, 8) &&
                 phantom_point_of(point, keys->scan_secret);
    for (int role = 0; valid && role < PHANTOM_ROLE_CNT; role++) {
        const json_t *account = json_object_get(root, phantom_role_names[role]);
        valid = dsdn_json_hex(json_object_get(account, "key"), keys->accounts[role].point, 33) &&
                dsdn_json_hex(json_object_get(account, "chain_code"), keys->accounts[role].chain_code, 32) &&
                phantom_point_valid(keys->accounts[role].point);
    }
    watch_checksum(keys, checksum);
    if (!known) return dsdn_fail(error, DSDN_E_FORMAT, "this is not the output of `dsdn-signer export`");
    if (!valid || memcmp(stated, checksum, 8) != 0 || !phantom_keys_derive_chains(keys))
        return dsdn_fail(error, DSDN_E_CHECKSUM, "the public keys are damaged; export or restore them again");
    return 0;
}

int phantom_keys_read_watch(struct phantom_keys *keys, const void *text, size_t len, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    int rc = dsdn_json_load(&document, text, len, error);
    if (rc) return rc;
    rc = phantom_keys_from_json(keys, document.root, error);
    dsdn_json_unload(&document);
    return rc;
}

static int cipher_key(uint8_t key[32], const struct secret_file *file, struct dsdn_view passphrase,
                      struct dsdn_error *error)
{
    memset(key, 0, 32);
    if (file->has_passphrase && crypto_pwhash(key, 32, (const char *)passphrase.bytes, passphrase.len, file->salt,
                                              ARGON2_PASSES, ARGON2_MEMORY, crypto_pwhash_ALG_ARGON2ID13) != 0)
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "a passphrase needs 64 MiB of memory");
    return 0;
}

static uint8_t secret_roles(const struct phantom_keys *keys)
{
    uint8_t roles = 0;
    for (int role = 0; role < PHANTOM_ROLE_CNT; role++)
        roles |= (uint8_t)(keys->accounts[role].has_secret << role);
    return roles;
}

static int write_secret(const char *path, const struct phantom_keys *keys, struct dsdn_view passphrase,
                        struct dsdn_error *error)
{
    struct secret_file file = {.has_passphrase = passphrase.len > 0, .roles = secret_roles(keys)};
    uint8_t key[32], secrets[PHANTOM_ROLE_CNT][32];
    memcpy(file.magic, magic, sizeof magic);
    if (!file.roles) return 0;
    randombytes_buf(file.salt, sizeof file.salt);
    randombytes_buf(file.nonce, sizeof file.nonce);
    int rc = cipher_key(key, &file, passphrase, error);
    if (rc) return rc;
    for (int role = 0; role < PHANTOM_ROLE_CNT; role++) memcpy(secrets[role], keys->accounts[role].secret, 32);
    crypto_aead_xchacha20poly1305_ietf_encrypt(file.box, NULL, (uint8_t *)secrets, sizeof secrets, (uint8_t *)&file,
                                               offsetof(struct secret_file, box), NULL, file.nonce, key);
    rc = dsdn_secret_write(path, (const char *)&file, sizeof file, error);
    sodium_memzero(key, sizeof key);
    sodium_memzero(secrets, sizeof secrets);
    sodium_memzero(&file, sizeof file);
    return rc;
}

int phantom_keys_create(const char *dir, const struct phantom_keys *keys, struct dsdn_view passphrase,
                        struct dsdn_error *error)
{
    char secret[PATH_MAX], watch[PATH_MAX];
    snprintf(secret, sizeof secret, "%s/secret", dir);
    snprintf(watch, sizeof watch, "%s/watch.json", dir);
    if (mkdir(dir, 0700) != 0 && errno != EEXIST) return dsdn_fail_errno(error, errno, "cannot create %s", dir);
    if (access(secret, F_OK) == 0 || access(watch, F_OK) == 0)
        return dsdn_fail(error, DSDN_E_EXISTS, "%s already holds keys; choose another directory", dir);
    struct dsdn_text text;
    dsdn_text_init(&text, WATCH_MAX, 2);
    phantom_keys_write_watch(keys, &text);
    int rc = dsdn_text_status(&text, error);
    if (!rc) rc = dsdn_io_sync_parent(&dsdn_io_system, dir, error);
    if (!rc) rc = write_secret(secret, keys, passphrase, error);
    if (!rc) {
        rc = dsdn_secret_write(watch, text.bytes, text.len, error);
        if (rc && secret_roles(keys))
            unlink(secret); /* alone it cannot be opened, and would block the next attempt */
    }
    if (text.bytes) sodium_memzero(text.bytes, text.len);
    dsdn_text_free(&text);
    return rc;
}

void phantom_keys_remove(const char *dir)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/watch.json", dir);
    unlink(path);
    snprintf(path, sizeof path, "%s/secret", dir);
    unlink(path);
}

int phantom_keys_import(struct phantom_keys *keys, const char *path, struct dsdn_error *error)
{
    uint8_t *text;
    size_t len;
    int rc = dsdn_typed_read(&dsdn_io_system, path, WATCH_MAX, &text, &len, error);
    if (rc) return rc;
    rc = phantom_keys_read_watch(keys, text, len, error);
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    sodium_memzero(text, len);
    free(text);
    return rc;
}

int phantom_keys_open(struct phantom_keys *keys, const char *dir, struct dsdn_error *error)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/watch.json", dir);
    int rc = phantom_keys_import(keys, path, error);
    if (rc != DSDN_E_NOT_FOUND) return rc;
    return dsdn_fail(error, rc, "there are no keys in %s; run `init` or `restore`, or name another directory with --wallet", dir);
}

static int read_secret(struct secret_file *file, const char *path, struct dsdn_error *error)
{
    struct stat status;
    int fd, rc = dsdn_io_open(&dsdn_io_system, path, O_RDONLY, 0, &fd, error);
    if (rc == DSDN_E_NOT_FOUND)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "this wallet is watch-only; write a draft (`draft create`, or --draft FILE) and sign it with dsdn-signer, or use --signer");
    if (rc) return rc;
    if (fstat(fd, &status) != 0 || status.st_mode & 077)
        rc = dsdn_fail(error, DSDN_E_USAGE, "other users have access to %s; run chmod 600 on it", path);
    if (!rc) rc = dsdn_io_read_at(&dsdn_io_system, fd, file, sizeof *file, 0, path, error);
    close(fd);
    if (!rc && memcmp(file->magic, magic, sizeof magic) != 0)
        rc = dsdn_fail(error, DSDN_E_FORMAT, "%s is not a file of Phantom keys", path);
    return rc;
}

static int decrypt(uint8_t secrets[PHANTOM_ROLE_CNT * 32], const struct secret_file *file, const char *path,
                   struct dsdn_view passphrase, struct dsdn_error *error)
{
    if (file->has_passphrase != (passphrase.len > 0))
        return dsdn_fail(error, DSDN_E_USAGE, "%s %s --passphrase-file", path,
                         file->has_passphrase ? "is encrypted; use" : "has no passphrase; omit");
    uint8_t key[32];
    int rc = cipher_key(key, file, passphrase, error);
    if (!rc && crypto_aead_xchacha20poly1305_ietf_decrypt(secrets, NULL, NULL, file->box, sizeof file->box,
                                                          (const uint8_t *)file, offsetof(struct secret_file, box),
                                                          file->nonce, key) != 0)
        rc = file->has_passphrase
                 ? dsdn_fail(error, DSDN_E_USAGE, "the passphrase is wrong, or %s is damaged", path)
                 : dsdn_fail(error, DSDN_E_CHECKSUM, "%s is damaged; restore the keys from the seed", path);
    sodium_memzero(key, sizeof key);
    return rc;
}

int phantom_keys_unlock(struct phantom_keys *keys, const char *dir, unsigned roles, struct dsdn_view passphrase,
                        struct dsdn_error *error)
{
    char path[PATH_MAX];
    struct secret_file file = {0};
    uint8_t secrets[PHANTOM_ROLE_CNT * 32], point[33];
    snprintf(path, sizeof path, "%s/secret", dir);
    int rc = read_secret(&file, path, error);
    if (!rc) rc = decrypt(secrets, &file, path, passphrase, error);
    for (size_t role = 0; !rc && role < PHANTOM_ROLE_CNT; role++) {
        struct phantom_bip32 *account = &keys->accounts[role];
        if (!(roles >> role & 1)) continue;
        if (!(file.roles >> role & 1)) {
            rc = dsdn_fail(error, DSDN_E_USAGE, "%s does not hold the %s key", dir, phantom_role_names[role]);
        } else if (!phantom_point_of(point, secrets + 32 * role) || memcmp(point, account->point, 33) != 0) {
            rc = dsdn_fail(error, DSDN_E_CHECKSUM, "%s and watch.json belong to different seeds", path);
        } else {
            memcpy(account->secret, secrets + 32 * role, 32);
            account->has_secret = true;
        }
    }
    sodium_memzero(secrets, sizeof secrets);
    sodium_memzero(&file, sizeof file);
    return rc;
}
