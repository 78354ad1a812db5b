#include "log/key_file.h"

#include "log/key_guard.h"
#include "log/ssh_agent.h"
#include "log/typed.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

enum { DIGITS = 2 * DSDN_KEY_LEN, TEXT_MAX = 4096 };

#define AGENT "ssh-agent"

static int parse_seed(const char *text, size_t len, struct dsdn_sign_key *key, struct dsdn_error *error)
{
    uint8_t seed[32];
    int rc = dsdn_typed_hex("a key", text, len, seed, sizeof seed, error);
    if (!rc) dsdn_sign_key_from_seed(key, seed);
    explicit_bzero(seed, sizeof seed);
    return rc;
}

/* ssh-agent PUBLIC-KEY LOCAL-SECRET SOCKET */
static int parse_agent(const char *text, size_t len, struct dsdn_sign_key *key, struct dsdn_error *error)
{
    enum { AT_PUBLIC = sizeof AGENT, AT_SECRET = AT_PUBLIC + DIGITS + 1, AT_PATH = AT_SECRET + DIGITS + 1 };
    uint8_t public_key[32], local_secret[32];
    char path[TEXT_MAX];
    if (len <= AT_PATH || text[AT_SECRET - 1] != ' ' || text[AT_PATH - 1] != ' ')
        return dsdn_fail(error, DSDN_E_USAGE, "expected `" AGENT " PUBLIC-KEY LOCAL-SECRET SOCKET`, as `dsdn keys link` writes it");
    (void)snprintf(path, sizeof path, "%.*s", (int)(len - AT_PATH), text + AT_PATH);
    int rc = dsdn_typed_hex("the public key", text + AT_PUBLIC, DIGITS, public_key, 32, error);
    if (!rc) rc = dsdn_typed_hex("the local secret", text + AT_SECRET, DIGITS, local_secret, 32, error);
    if (!rc) rc = dsdn_agent_key(path, public_key, local_secret, key, error);
    explicit_bzero(local_secret, sizeof local_secret);
    return rc;
}

static int parse(const char *text, size_t len, struct dsdn_sign_key *key, struct dsdn_error *error)
{
    const char *value = text;
    size_t value_len = len;
    dsdn_typed_value(&value, &value_len);
    bool names_agent = value_len >= sizeof AGENT && memcmp(value, AGENT " ", sizeof AGENT) == 0;
    return names_agent ? parse_agent(value, value_len, key, error) : parse_seed(text, len, key, error);
}

static void guard(const char *path, const struct dsdn_sign_key *key)
{
    dsdn_key_guard_add_file(path);
    dsdn_key_guard_add_secret(key->secret);
}

int dsdn_key_file_read(const char *path, struct dsdn_sign_key *key, struct dsdn_error *error)
{
    uint8_t *text;
    size_t len;
    int rc = dsdn_typed_read(&dsdn_io_system, path, TEXT_MAX, &text, &len, error);
    if (rc) return rc;
    rc = parse((const char *)text, len, key, error);
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    if (!rc) guard(path, key);
    explicit_bzero(text, len);
    free(text);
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

static int fill_and_close(int fd, const char *path, const char *text, size_t len, struct dsdn_error *error)
{
    int rc = dsdn_io_write_at(&dsdn_io_system, fd, text, len, 0, path, error);
    if (!rc) rc = dsdn_io_sync(&dsdn_io_system, fd, path, error);
    close(fd);
    return rc;
}

/* Names the file only once it is durable, so that a crash cannot leave an empty key.  Success without *named
 * leaves the case to open(): the name is taken or unusable, or the file system cannot rename without
 * replacing. */
static int write_and_rename(const char *path, const char *text, size_t len, bool *named,
                            struct dsdn_error *error)
{
    char temporary[PATH_MAX];
    bool fits = snprintf(temporary, sizeof temporary, "%s.tmp-XXXXXX", path) < (int)sizeof temporary;
    int fd = fits && access(path, F_OK) != 0 ? mkostemp(temporary, O_CLOEXEC) : -1;
    if (fd < 0) return DSDN_OK;
    int rc = fill_and_close(fd, path, text, len, error);
    *named = !rc && renameat2(AT_FDCWD, temporary, AT_FDCWD, path, RENAME_NOREPLACE) == 0;
    if (*named) return DSDN_OK;
    if (!rc && errno == EIO) rc = dsdn_fail_errno(error, errno, "cannot create %.200s", path);
    unlink(temporary);
    return rc;
}

int dsdn_secret_write(const char *path, const char *text, size_t len, struct dsdn_error *error)
{
    bool named = false;
    int fd = -1, rc = write_and_rename(path, text, len, &named, error);
    if (!rc && !named)
        rc = dsdn_io_open(&dsdn_io_system, path, O_WRONLY | O_CREAT | O_EXCL, 0600, &fd, error);
    if (rc) return rc;
    if (!named) rc = fill_and_close(fd, path, text, len, error);
    if (!rc) rc = dsdn_io_sync_parent(&dsdn_io_system, path, error);
    if (rc) unlink(path); /* the next call would take a secret that the disk may not have */
    return rc;
}

int dsdn_key_file_write(const char *path, const struct dsdn_sign_key *key, struct dsdn_error *error)
{
    char secret[DIGITS + 1], public_key[DIGITS + 1], text[TEXT_MAX];
    const char *socket_path = dsdn_agent_socket_of(key);
    int rc = socket_path ? DSDN_OK : dsdn_key_require_seed(key, "be written to a file", error);
    if (rc) return rc;
    dsdn_hex_encode(key->secret, 32, secret);
    dsdn_hex_encode(key->public_key, 32, public_key);
    int len = socket_path ? snprintf(text, sizeof text, AGENT " %s %s %s\n", public_key, secret, socket_path)
                          : snprintf(text, sizeof text, "%s\n", secret);
    rc = dsdn_secret_write(path, text, (size_t)len, error);
    if (!rc) guard(path, key);
    explicit_bzero(secret, sizeof secret);
    explicit_bzero(text, sizeof text);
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
