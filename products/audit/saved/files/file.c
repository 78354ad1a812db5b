#include "products/audit/saved/files/file.h"

#include "log/hash.h"

#include <stdlib.h>

#define FILE_MAX ((size_t)256 << 20)
#define SEAL_LEN (sizeof ",\"sha256\":\"\"}\n" - 1 + 64)

void saved_begin(struct dsdn_text *text)
{
    dsdn_text_init(text, FILE_MAX, 0);
    dsdn_text_open(text, '{');
    dsdn_text_member_decimal(text, "format", SAVED_FORMAT);
    dsdn_text_member_string(text, "release", DSDN_VERSION);
}

int saved_write(const struct dsdn_io *io, struct dsdn_text *text, const char *path, struct dsdn_error *error)
{
    uint8_t seal[32];
    dsdn_sha256(text->bytes, text->len, seal);
    dsdn_text_member_hex(text, "sha256", seal, 32);
    dsdn_text_close(text, '}');
    dsdn_text_line(text);
    int rc = dsdn_text_status(text, error);
    if (!rc) rc = dsdn_io_write_file(io, path, text->bytes, text->len, error);
    dsdn_text_free(text);
    return rc;
}

static int skip_sync(void *self, int fd)
{
    (void)self, (void)fd;
    return 0;
}

static int skip_sync_dir(void *self, const char *path)
{
    (void)self, (void)path;
    return 0;
}

const struct dsdn_io *saved_without_syncs(void)
{
    static _Thread_local struct dsdn_io io;
    io = dsdn_io_system;
    io.fsync = skip_sync;
    io.sync_dir = skip_sync_dir;
    return &io;
}

int saved_damaged(const char *path, struct dsdn_error *error)
{
    return dsdn_fail_at(error, DSDN_E_MALFORMED, path, DSDN_NO_OFFSET,
                        "the saved progress is incomplete or damaged");
}

static bool is_sealed(const uint8_t *bytes, size_t len, const json_t *object)
{
    uint8_t seal[32], hash[32];
    if (len < SEAL_LEN || !member_hash(object, "sha256", seal)) return false;
    dsdn_sha256(bytes, len - SEAL_LEN, hash);
    return dsdn_equal32(seal, hash);
}

static int check_writer(const char *path, const json_t *object, bool intact, struct dsdn_error *error)
{
    const char *release = json_string_value(json_object_get(object, "release"));
    uint64_t format;
    if (!member_number(object, "format", &format)) return saved_damaged(path, error);
    if (format == SAVED_FORMAT && (!release || !intact)) return saved_damaged(path, error);
    if (format == SAVED_FORMAT && strcmp(release, DSDN_VERSION) == 0) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_FORMAT, path, DSDN_NO_OFFSET,
                        "the progress was saved by another release");
}

int saved_read(const char *path, struct dsdn_json_document *document, struct dsdn_error *error)
{
    uint8_t *bytes = NULL;
    size_t len = 0;
    *document = (struct dsdn_json_document){NULL, NULL};
    int rc = dsdn_io_read_file(&dsdn_io_system, path, FILE_MAX, &bytes, &len, error);
    if (rc) return rc;
    rc = dsdn_json_load(document, bytes, len, error);
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    if (!rc) rc = check_writer(path, document->root, is_sealed(bytes, len, document->root), error);
    if (rc) dsdn_json_unload(document);
    free(bytes);
    return rc;
}
