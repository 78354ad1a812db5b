#include "log/privacy/chain.h"

#include "log/key_file.h"
#include "log/key_guard.h"
#include "log/typed.h"

#include <sodium.h>
#include <stdlib.h>

enum { FILE_MAX = 4096 };

/* Until then, libsodium uses its slowest code. */
static int start_sodium(struct dsdn_error *error)
{
    return sodium_init() < 0 ? dsdn_fail(error, DSDN_E_IO, "cannot initialize libsodium") : DSDN_OK;
}

int dsdn_reading_key_draw(uint64_t genesis_ms, const struct dsdn_reading_key **key, struct dsdn_error *error)
{
    const uint32_t first = (uint32_t)(genesis_ms / DSDN_DAY_MS);
    uint8_t secret[32];
    int rc = start_sodium(error);
    if (rc) return rc;
    randombytes_buf(secret, sizeof secret);
    rc = dsdn_reading_key_make((struct dsdn_reading_days){first, first + DSDN_READING_DAYS - 1}, secret, key,
                               error);
    sodium_memzero(secret, sizeof secret);
    return rc;
}

int dsdn_reading_key_load(const char *path, const struct dsdn_reading_key **key, struct dsdn_error *error)
{
    uint8_t *text;
    size_t len;
    int rc = start_sodium(error);
    if (!rc) rc = dsdn_typed_read(&dsdn_io_system, path, FILE_MAX, &text, &len, error);
    if (rc) return rc;
    rc = dsdn_reading_key_parse((const char *)text, len, key, error);
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    if (!rc) dsdn_key_guard_add_file(path);
    sodium_memzero(text, len);
    free(text);
    return rc;
}

int dsdn_reading_key_use_file(const char *path, struct dsdn_error *error)
{
    const struct dsdn_reading_key *key = nullptr;
    const int rc = path ? dsdn_reading_key_load(path, &key, error) : DSDN_OK;
    if (!rc) dsdn_reading_key_use(key);
    return rc;
}

int dsdn_reading_key_write(const char *path, const struct dsdn_reading_key *key, struct dsdn_error *error)
{
    char text[DSDN_READING_KEY_TEXT];
    dsdn_reading_key_format(key, text);
    const int rc = dsdn_secret_write(path, text, strlen(text), error);
    if (!rc) dsdn_key_guard_add_file(path);
    sodium_memzero(text, sizeof text);
    return rc;
}
