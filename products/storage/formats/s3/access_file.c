/* access_file.c: the file of access keys (docs/formats/s3-keys.md). */
#include "products/storage/formats/s3/access.h"

#include "log/json_value.h"

#include <fcntl.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { FILE_VERSION = 1, FILE_MAX = 32 << 20 };

static bool read_string(const json_t *object, const char *name, char *out, size_t cap)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text && memccpy(out, text, 0, cap);
}

/* Every member but `admin` is required and no other is allowed: a misspelt restriction must not widen a key. */
static bool read_key(const json_t *object, struct s3_key *key)
{
    const json_t *write = json_object_get(object, "write"), *admin = json_object_get(object, "admin");
    int64_t expires = 0;
    bool valid = json_object_size(object) == (json_is_boolean(admin) ? 8 : 7) && json_is_boolean(write) &&
                 read_string(object, "id", key->id, sizeof key->id) &&
                 read_string(object, "secret", key->secret, sizeof key->secret) && read_string(object, "name", key->name, sizeof key->name) &&
                 read_string(object, "buckets", key->scope.buckets, sizeof key->scope.buckets) &&
                 read_string(object, "prefix", key->scope.prefix, sizeof key->scope.prefix) &&
                 dsdn_json_integer(json_object_get(object, "expires"), 0, INT64_MAX, &expires);
    key->scope.write = json_is_true(write);
    key->scope.admin = json_is_true(admin);
    key->expires = (uint64_t)expires;
    return valid;
}

static int read_keys(const json_t *root, struct s3_keys *keys, struct dsdn_error *error)
{
    const json_t *list = json_object_get(root, "keys");
    int64_t version;
    if (!dsdn_json_integer(json_object_get(root, "version"), FILE_VERSION, FILE_VERSION, &version))
        return dsdn_fail(error, DSDN_E_FORMAT, "this is not a file of access keys of version %d", FILE_VERSION);
    if (json_object_size(root) != 3 || !json_is_array(list) || !dsdn_json_hex(json_object_get(root, "token_key"), keys->token_key, 32))
        return dsdn_fail(error, DSDN_E_MALFORMED, "a file of access keys has exactly the members version, token_key and keys");
    for (size_t i = 0; i < json_array_size(list); i++) {
        struct s3_key key = {0};
        struct dsdn_error why = DSDN_ERROR_INIT;
        int rc = read_key(json_array_get(list, i), &key)
                     ? s3_keys_add(keys, &key, &why)
                     : dsdn_fail(&why, DSDN_E_MALFORMED, "it needs exactly id, secret, name, buckets, prefix, write and expires, and may have admin");
        sodium_memzero(&key, sizeof key);
        if (rc) return dsdn_fail(error, rc == DSDN_E_NO_MEMORY ? rc : DSDN_E_MALFORMED, "access key %zu: %s", i + 1, why.message);
    }
    return DSDN_OK;
}

int s3_keys_parse(const char *text, size_t len, struct s3_keys *keys, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    struct dsdn_error why = DSDN_ERROR_INIT;
    *keys = (struct s3_keys){0};
    int rc = dsdn_json_load(&document, text, len, &why);
    /* The parser's own message quotes the text, which may be a secret. */
    if (rc) return dsdn_fail_at(error, rc, NULL, why.offset, "the access keys cannot be parsed as JSON");
    rc = read_keys(document.root, keys, error);
    dsdn_json_unload(&document);
    if (rc) s3_keys_free(keys);
    return rc;
}

int s3_keys_load(const char *path, struct s3_keys *keys, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct stat status;
    uint8_t *text;
    size_t len;
    *keys = (struct s3_keys){0};
    if (stat(path, &status) == 0 && status.st_mode & (S_IRWXG | S_IRWXO))
        return dsdn_fail_at(error, DSDN_E_USAGE, path, DSDN_NO_OFFSET, "other users can access these secret keys; run chmod 600 on the file");
    int rc = dsdn_io_read_file(&dsdn_io_system, path, FILE_MAX, &text, &len, &why);
    if (rc == DSDN_E_NOT_FOUND) {
        randombytes_buf(keys->token_key, sizeof keys->token_key);
        return DSDN_OK;
    }
    if (rc) {
        if (error) *error = why;
        return rc;
    }
    rc = s3_keys_parse((const char *)text, len, keys, error);
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    sodium_memzero(text, len);
    free(text);
    return rc;
}

static void write_key(struct dsdn_text *t, const struct s3_key *key)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "id", key->id);
    dsdn_text_member_string(t, "secret", key->secret);
    dsdn_text_member_string(t, "name", key->name);
    dsdn_text_member_string(t, "buckets", key->scope.buckets);
    dsdn_text_member_string(t, "prefix", key->scope.prefix);
    dsdn_text_key(t, "write");
    dsdn_text_bool(t, key->scope.write);
    if (key->scope.admin) { /* older releases refuse a file with this member */
        dsdn_text_key(t, "admin");
        dsdn_text_bool(t, true);
    }
    dsdn_text_member_u64(t, "expires", key->expires);
    dsdn_text_close(t, '}');
}

/* A temporary file that was left behind may have another mode, or be a link. */
static int create_private(void *self, const char *path, int flags, mode_t mode)
{
    (void)mode;
    dsdn_io_system.unlink(self, path);
    return dsdn_io_system.open(self, path, flags | O_EXCL, 0600);
}

int s3_keys_save(const char *path, const struct s3_keys *keys, struct dsdn_error *error)
{
    struct dsdn_io io = dsdn_io_system;
    struct dsdn_text t;
    io.open = create_private;
    dsdn_text_init(&t, FILE_MAX, 2);
    dsdn_text_open(&t, '{');
    dsdn_text_member_u64(&t, "version", FILE_VERSION);
    dsdn_text_member_hex(&t, "token_key", keys->token_key, sizeof keys->token_key);
    dsdn_text_key(&t, "keys");
    dsdn_text_open(&t, '[');
    for (size_t i = 0; i < keys->cnt; i++) write_key(&t, &keys->keys[i]);
    dsdn_text_close(&t, ']');
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    int rc = dsdn_text_status(&t, error);
    if (!rc) rc = dsdn_io_write_file(&io, path, t.bytes, t.len, error);
    if (t.bytes) sodium_memzero(t.bytes, t.len);
    dsdn_text_free(&t);
    return rc;
}
