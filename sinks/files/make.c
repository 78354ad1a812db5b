#include "sinks/files/make.h"

#include "log/hash.h"

#include <stdlib.h>

enum { SEGMENTS = DSDN_LEAF_BYTES / DSDN_FILE_SEGMENT };

int dsdn_make_text(const struct dsdn_make *m, uint32_t index, uint32_t leaf, struct dsdn_view *text, bool *last,
                   struct dsdn_error *error)
{
    struct dsdn_file_part part = dsdn_file_part(&m->r->file, index);
    uint32_t full = SEGMENTS * DSDN_FILE_TEXT, from = leaf * full, cnt = part.len - from < full ? part.len - from : full;
    *text = (struct dsdn_view){m->text, cnt};
    *last = from + cnt == part.len;
    return m->world->read(m->world->self, part.offset + from, m->text, cnt, error);
}

/* As it is, to where it is sent from. */
static int public_leaf(const struct dsdn_make *m, uint32_t index, uint32_t leaf, uint8_t *out, uint32_t *len,
                       struct dsdn_error *error)
{
    struct dsdn_file_part part = dsdn_file_part(&m->r->file, index);
    uint32_t from = leaf * DSDN_LEAF_BYTES;
    *len = part.len - from < DSDN_LEAF_BYTES ? part.len - from : DSDN_LEAF_BYTES;
    return m->world->read(m->world->self, part.offset + from, out, *len, error);
}

int dsdn_make_leaf(const struct dsdn_make *m, uint32_t index, uint32_t leaf, uint8_t *out, uint32_t *len,
                   struct dsdn_view *text, struct dsdn_error *error)
{
    bool last;
    if (m->r->file.enc == DSDN_FILE_PLAIN) {
        int rc = public_leaf(m, index, leaf, out, len, error);
        *text = (struct dsdn_view){out, *len};
        return rc;
    }
    int rc = dsdn_make_text(m, index, leaf, text, &last, error);
    *len = 0;
    for (uint32_t at = 0, n, segment = leaf * SEGMENTS; !rc && at < text->len; at += n, segment++) {
        n = (uint32_t)text->len - at < DSDN_FILE_TEXT ? (uint32_t)text->len - at : DSDN_FILE_TEXT;
        dsdn_file_seal(m->cipher, index, segment, last && at + n == text->len, text->bytes + at, n, out + *len);
        *len += n + DSDN_FILE_TAG;
    }
    return rc;
}

int dsdn_make_manifest(const struct dsdn_make *m, bool first, uint8_t *out, uint32_t *len,
                       struct dsdn_error *error)
{
    struct dsdn_file *f = &m->r->file;
    size_t size = f->chunk_bytes ? 0 : (size_t)f->size;
    uint8_t *inside = malloc(size + 1);
    if (!inside) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a file of %zu bytes", size);
    int rc = size ? m->world->read(m->world->self, 0, inside, size, error) : DSDN_OK;
    if (!rc && first && !f->chunk_bytes) dsdn_sha256(inside, size, f->hash);
    if (!rc) *len = dsdn_file_manifest(f, m->r->head, m->r->head_len, inside, m->cipher, out);
    free(inside);
    return rc;
}

uint32_t dsdn_make_hashes(const uint8_t *bytes, uint32_t len, uint8_t *hashes)
{
    uint32_t cnt = 0;
    for (uint32_t at = 0; at < len; at += DSDN_LEAF_BYTES, cnt++)
        dsdn_leaf_hash(bytes + at, len - at < DSDN_LEAF_BYTES ? len - at : DSDN_LEAF_BYTES,
                       hashes + 32 * cnt);
    return cnt;
}
