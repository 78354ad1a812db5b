#include "products/audit/heights/bookmark.h"

#include "products/audit/heights/proof_source.h"
#include "products/audit/saved/files/file.h"

#include <stdlib.h>

static bool read_members(struct bookmark *b, const json_t *object)
{
    const json_t *scan = json_object_get(object, "scan");
    b->scan.len = json_string_length(scan) / 2;
    b->scan.bytes = b->file = malloc(b->scan.len + 1);
    return b->file && dsdn_json_hex(scan, b->file, b->scan.len) &&
           member_number(object, "followed", &b->followed) &&
           member_number(object, "scanned_end", &b->scanned_end);
}

bool bookmark_take(struct bookmark *b, const char *dir)
{
    const struct dsdn_io *io = &dsdn_io_system;
    struct dsdn_json_document document;
    const char *path = DSDN_FILE_IN(dir, "bookmark");
    const int rc = saved_read(path, &document, NULL);
    const bool removed = io->unlink(io->self, path) == 0 && !dsdn_io_sync_dir(io, dir, NULL);
    if (rc) return removed;
    if (removed && !read_members(b, document.root)) bookmark_free(b);
    dsdn_json_unload(&document);
    return removed;
}

int bookmark_leave(const char *dir, uint64_t followed, const struct height_source *proofs,
                   struct dsdn_error *error)
{
    struct dsdn_buffer scan = {0};
    struct dsdn_text text;
    struct proofs_read read;
    proof_source_result(proofs, &read);
    int rc = proof_source_save(proofs, &scan, error);
    if (!rc) {
        saved_begin(&text);
        dsdn_text_member_decimal(&text, "followed", followed);
        dsdn_text_member_decimal(&text, "scanned_end", read.end);
        dsdn_text_member_hex(&text, "scan", scan.bytes, scan.len);
        rc = saved_write(&dsdn_io_system, &text, DSDN_FILE_IN(dir, "bookmark"), error);
    }
    dsdn_buffer_free(&scan);
    return rc;
}

void bookmark_free(struct bookmark *b)
{
    free(b->file);
    *b = (struct bookmark){0};
}
