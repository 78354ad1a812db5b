#include "log/key_file.h"

#include "log/typed.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

enum { DIGITS = 2 * DSDN_KEY_LEN, TEXT_MAX = 4096 };

int dsdn_key_file_read(const char *path, struct dsdn_sign_key *key, struct dsdn_error *error)
{
    uint8_t *text, seed[32];
    size_t len;
    int rc = dsdn_typed_read(&dsdn_io_system, path, TEXT_MAX, &text, &len, error);
    if (rc) return rc;
    rc = dsdn_typed_hex("a key", (const char *)text, len, seed, sizeof seed, error);
    if (rc)
        dsdn_error_at(error, path, DSDN_NO_OFFSET);
    else
        dsdn_sign_key_from_seed(key, seed);
    explicit_bzero(text, len);
    free(text);
    explicit_bzero(seed, sizeof seed);
    return rc;
}

int dsdn_key_file_load(const char *path, struct dsdn_sign_key *key, struct dsdn_error *error)
{
    struct stat status;
    if (stat(path, &status) == 0 && S_ISREG(status.st_mode) && status.st_mode & 077)
        return dsdn_fail_at(error, DSDN_E_USAGE, path, DSDN_NO_OFFSET,
                            "the key file is readable by other users; run chmod 600 on it, and replace the key if it "
                            "may have been read");
    return dsdn_key_file_read(path, key, error);
}

int dsdn_secret_write(const char *path, const char *text, size_t len, struct dsdn_error *error)
{
    int fd, rc = dsdn_io_open(&dsdn_io_system, path, O_WRONLY | O_CREAT | O_EXCL, 0600, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_write_at(&dsdn_io_system, fd, text, len, 0, path, error);
    if (!rc) rc = dsdn_io_sync(&dsdn_io_system, fd, path, error);
    if (!rc) rc = dsdn_io_sync_parent(&dsdn_io_system, path, error);
    close(fd);
    if (rc) unlink(path); /* the next call would take a secret that the disk may not have */
    return rc;
}

int dsdn_key_file_write(const char *path, const struct dsdn_sign_key *key, struct dsdn_error *error)
{
    char hex[DIGITS + 2];
    dsdn_hex_encode(key->secret, 32, hex);
    hex[DIGITS] = '\n';
    int rc = dsdn_secret_write(path, hex, DIGITS + 1, error);
    explicit_bzero(hex, sizeof hex);
    return rc;
}

int dsdn_key_file_make(const char *path, struct dsdn_sign_key *key, struct dsdn_error *error)
{
    uint8_t seed[32];
    if (getrandom(seed, sizeof seed, 0) != (ssize_t)sizeof seed)
        return dsdn_fail_errno(error, errno, "cannot get random bytes for a key");
    dsdn_sign_key_from_seed(key, seed);
    explicit_bzero(seed, sizeof seed);
    int rc = dsdn_key_file_write(path, key, error);
    if (rc) dsdn_sign_wipe(key);
    return rc;
}
