#include "products/storage/files/secrets.h"

#include "log/hash.h"
#include "products/storage/files/shares.h"

#include <ctype.h>
#include <fnmatch.h>
#include <unistd.h>

enum { KEY_DIGITS = 64 };

bool dsdn_secret_fits(uint64_t size)
{
    return size >= KEY_DIGITS && size <= DSDN_SECRET_FILE_MAX && dsdn_key_guard_is_on();
}

static size_t count_digits(struct dsdn_view text, size_t from)
{
    size_t end = from;
    while (end < text.len && isxdigit(text.bytes[end])) end++;
    return end - from;
}

static bool is_guarded_key(const uint8_t digits[KEY_DIGITS])
{
    uint8_t secret[KEY_DIGITS / 2];
    bool found =
        dsdn_hex_decode((const char *)digits, sizeof secret, secret) && dsdn_key_guard_has_secret(secret);
    explicit_bzero(secret, sizeof secret);
    return found;
}

bool dsdn_secret_has_web_key(struct dsdn_view text)
{
    static const char type[] = "\"kty\"", secret[] = "\"d\"";
    return memmem(text.bytes, text.len, type, sizeof type - 1) &&
           memmem(text.bytes, text.len, secret, sizeof secret - 1);
}

/* Scripts and pages may name the members of a key without holding one. */
static bool starts_like_json(struct dsdn_view text)
{
    size_t at = 0;
    while (at < text.len && !isgraph(text.bytes[at])) at++; /* white space, and a byte order mark */
    return at < text.len && text.bytes[at] == '{';
}

bool dsdn_secret_in_text(struct dsdn_view text)
{
    uint8_t share[DSDN_SHARE_LEN];
    if (!dsdn_secret_fits(text.len)) return false;
    if (starts_like_json(text) && dsdn_secret_has_web_key(text)) return true;
    bool found = dsdn_share_read((const char *)text.bytes, text.len, share, NULL) == DSDN_OK;
    explicit_bzero(share, sizeof share);
    for (size_t at = 0, digits; at < text.len && !found; at += digits + 1) {
        digits = count_digits(text, at);
        found = digits == KEY_DIGITS && is_guarded_key(text.bytes + at);
    }
    return found;
}

/* A public key or a checksum has the same form, but is not closed to others. */
static bool looks_like_key_file(const char *path, mode_t mode, struct dsdn_view text)
{
    const char *name = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
    bool is_named_so = strcmp(name, "key") == 0 || fnmatch("*.key", name, 0) == 0 ||
                       fnmatch("key.????????????????", name, 0) == 0;
    bool is_key = is_named_so && text.len == KEY_DIGITS + 1 && count_digits(text, 0) == KEY_DIGITS;
    bool has_s3_keys = strcmp(name, "access.keys") == 0;
    return (is_key || has_s3_keys) && !(mode & (S_IRWXG | S_IRWXO));
}

bool dsdn_secret_in_file(int fd, const char *name)
{
    uint8_t bytes[DSDN_SECRET_FILE_MAX];
    struct stat st;
    if (fstat(fd, &st) != 0 || !dsdn_secret_fits((uint64_t)st.st_size)) return false;
    ssize_t len = pread(fd, bytes, sizeof bytes, 0);
    const struct dsdn_view text = {bytes, len > 0 ? (size_t)len : 0};
    bool found = dsdn_key_guard_has_file(&st) || looks_like_key_file(name, st.st_mode, text) ||
                 dsdn_secret_in_text(text);
    explicit_bzero(bytes, text.len);
    return found;
}

bool dsdn_secret_in_copy(const char *name, struct dsdn_view text)
{
    return dsdn_secret_fits(text.len) && (looks_like_key_file(name, S_IRUSR, text) || dsdn_secret_in_text(text));
}

int dsdn_secret_refuse(const char *name, struct dsdn_error *error)
{
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "%.200s" DSDN_SECRET_REASON "; " DSDN_KEY_GUARD_OVERRIDE, name);
}
