#include "products/audit/shard/shard.h"

#include "log/hash.h"

#define SEAL_MAX 512u

int sealed_write(const char *path, const char *tag, struct dsdn_text *t, const struct dsdn_sign_key *key,
                 uint8_t checksum[32], struct dsdn_error *error)
{
    uint8_t signature[64];
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
    dsdn_tagged(tag, t->bytes, t->len, checksum);
    dsdn_text_open(t, '{');
    dsdn_text_member_hex(t, "checksum", checksum, 32);
    if (key) {
        dsdn_sign(key, checksum, signature);
        dsdn_text_member_hex(t, "worker", key->public_key, 32);
        dsdn_text_member_hex(t, "signature", signature, 64);
    }
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
    int rc = dsdn_text_status(t, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path, t->bytes, t->len, error);
    dsdn_text_free(t);
    return rc;
}

static int check_seal(const json_t *line, struct seal *seal, struct dsdn_error *error)
{
    uint8_t stated[32], signature[64];
    if (!member_hash(line, "checksum", stated) || !dsdn_equal32(stated, seal->checksum))
        return dsdn_fail(error, DSDN_E_CHECKSUM, "the checksum does not match");
    if (json_object_size(line) == 1) return DSDN_OK;
    int rc = dsdn_sign_self_test(error);
    if (rc) return rc;
    if (member_hash(line, "worker", seal->signer) && dsdn_json_hex(json_object_get(line, "signature"), signature, 64) &&
        dsdn_verify(NULL, seal->signer, seal->checksum, signature))
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_SIGNATURE, "the signature does not verify");
}

int sealed_decode(struct dsdn_view file, const char *tag, struct dsdn_json_document *body, struct seal *seal,
                  struct dsdn_error *error)
{
    struct dsdn_json_document line;
    uint64_t format;
    const uint8_t *newline = file.len ? memchr(file.bytes, '\n', file.len) : NULL;
    size_t len = newline ? (size_t)(newline + 1 - file.bytes) : 0;
    if (!newline || file.len - len > SEAL_MAX || dsdn_json_load(&line, newline + 1, file.len - len, NULL))
        return dsdn_fail(error, DSDN_E_CHECKSUM, "the checksum is missing or damaged");
    *seal = (struct seal){0};
    dsdn_tagged(tag, file.bytes, len, seal->checksum);
    int rc = check_seal(line.root, seal, error);
    dsdn_json_unload(&line);
    if (!rc) rc = dsdn_json_load(body, file.bytes, len, error);
    if (rc || (member_number(body->root, "format", &format) && format == SHARD_FORMAT)) return rc;
    dsdn_json_unload(body);
    return dsdn_fail(error, DSDN_E_FORMAT, "the format version is not %u", SHARD_FORMAT);
}
