#include "products/storage/files/make.h"

#include "log/hash.h"

#include <sodium.h>
#include <stdlib.h>

enum { SEGMENTS = DSDN_LEAF_BYTES / DSDN_FILE_SEGMENT, PREPARE_LEAVES = 4 };

/* Reads the text of one leaf, which is `full` bytes unless it is the last.  *text is the file's part of it, and zeros follow up to
 * *padded. */
static int read_leaf(const struct dsdn_make *m, uint32_t index, uint32_t leaf, uint32_t full, uint8_t *out, struct dsdn_view *text,
                     uint32_t *padded, struct dsdn_error *error)
{
    struct dsdn_file_part part = dsdn_file_part(&m->r->file, index);
    uint32_t from = leaf * full, left = part.len > from ? part.len - from : 0;
    *padded = part.padded - from < full ? part.padded - from : full;
    *text = (struct dsdn_view){out, left < full ? left : full};
    memset(out + text->len, 0, *padded - text->len);
    uint64_t offset = part.offset + (uint64_t)from * dsdn_file_interleave(&m->r->file);
    return text->len ? m->world->read(m->world->self, offset, out, text->len, error) : DSDN_OK;
}

static bool is_last_leaf(const struct dsdn_make *m, uint32_t index, uint32_t leaf)
{
    return (leaf + 1) * DSDN_LEAF_BYTES >= dsdn_file_part(&m->r->file, index).stored;
}

int dsdn_make_text(const struct dsdn_make *m, uint32_t index, uint32_t leaf, struct dsdn_view *text, bool *last,
                   struct dsdn_error *error)
{
    uint32_t padded;
    *last = is_last_leaf(m, index, leaf);
    return read_leaf(m, index, leaf, SEGMENTS * DSDN_FILE_TEXT, m->text, text, &padded, error);
}

static int data_leaf(const struct dsdn_make *m, uint32_t index, uint32_t leaf, uint8_t *out, uint32_t *len,
                     struct dsdn_view *text, struct dsdn_error *error)
{
    if (m->r->file.enc == DSDN_FILE_PLAIN) return read_leaf(m, index, leaf, DSDN_LEAF_BYTES, out, text, len, error);
    uint32_t padded;
    bool last = is_last_leaf(m, index, leaf);
    int rc = read_leaf(m, index, leaf, SEGMENTS * DSDN_FILE_TEXT, m->text, text, &padded, error);
    *len = 0;
    for (uint32_t at = 0, n, segment = leaf * SEGMENTS; !rc && at < padded; at += n, segment++) {
        n = padded - at < DSDN_FILE_TEXT ? padded - at : DSDN_FILE_TEXT;
        dsdn_file_seal(m->cipher, index, segment, last && at + n == padded, m->text + at, n, out + *len);
        *len += n + DSDN_FILE_TAG;
    }
    return rc;
}

struct band {
    const struct dsdn_make *make;
    uint32_t first, leaf;
    dsdn_make_visit *visit; /* may be NULL */
    void *self;
};

static uint64_t band_number(const struct band *b)
{
    return (uint64_t)b->first << 32 | b->leaf;
}

static int band_data(void *self, uint32_t row, uint8_t *out, struct dsdn_error *error)
{
    const struct band *b = self;
    struct dsdn_view text;
    uint32_t len;
    int rc = data_leaf(b->make, b->first + row, b->leaf, out, &len, &text, error);
    if (!rc && b->visit) b->visit(b->self, row, text, (struct dsdn_view){out, len});
    return rc;
}

int dsdn_make_band(const struct dsdn_make *m, uint32_t first, uint32_t leaf, dsdn_make_visit *visit,
                   void *self, struct dsdn_error *error)
{
    struct dsdn_file_piece piece = dsdn_file_piece(&m->r->file, first);
    struct band b = {m, first, leaf, visit, self};
    int rc = dsdn_bands_encode(m->bands, band_number(&b), band_data, &b, error);
    for (uint32_t row = piece.k; !rc && row < piece.n; row++) {
        const uint8_t *parity = dsdn_bands_parity(m->bands, band_number(&b), row);
        visit(self, row, (struct dsdn_view){parity, 0}, (struct dsdn_view){parity, DSDN_LEAF_BYTES});
    }
    return rc;
}

static int band_parity(struct band *b, dsdn_band_source *source, uint32_t row, uint8_t *out,
                       struct dsdn_error *error)
{
    struct dsdn_bands *bands = b->make->bands;
    int rc = dsdn_bands_parity(bands, band_number(b), row)
                 ? DSDN_OK
                 : dsdn_bands_encode(bands, band_number(b), source, b, error);
    if (!rc) memcpy(out, dsdn_bands_parity(bands, band_number(b), row), DSDN_LEAF_BYTES);
    return rc;
}

int dsdn_make_leaf(const struct dsdn_make *m, uint32_t index, uint32_t leaf, uint8_t *out, uint32_t *len,
                   struct dsdn_view *text, struct dsdn_error *error)
{
    struct dsdn_file_piece piece = dsdn_file_piece(&m->r->file, index);
    if (m->bands && piece.row >= piece.k) {
        *len = DSDN_LEAF_BYTES;
        *text = (struct dsdn_view){out, 0};
        return band_parity(&(struct band){.make = m, .first = index - piece.row, .leaf = leaf}, band_data,
                           piece.row, out, error);
    }
    if (m->parity && piece.row >= piece.k) {
        struct dsdn_view bytes = dsdn_parity_leaf(m->parity, index, leaf);
        memcpy(out, bytes.bytes, bytes.len);
        *len = (uint32_t)bytes.len;
        *text = (struct dsdn_view){out, 0};
        return DSDN_OK;
    }
    int rc = data_leaf(m, index, leaf, out, len, text, error);
    if (rc || !m->parity) return rc;
    if (!piece.row) dsdn_parity_select(m->parity, index);
    dsdn_parity_add(m->parity, index, leaf, out, *len);
    return DSDN_OK;
}

struct recent_leaf {
    uint32_t index, leaf; /* index 0: unused */
    uint8_t bytes[DSDN_LEAF_BYTES];
};

static size_t recent_cnt(const struct dsdn_make *m)
{
    return (size_t)DSDN_PACE_LEAD * m->r->file.erasure.data;
}

static int recent_data(void *self, uint32_t row, uint8_t *out, struct dsdn_error *error)
{
    const struct band *b = self;
    struct recent_leaf *recent = &b->make->recent[row * DSDN_PACE_LEAD + b->leaf % DSDN_PACE_LEAD];
    if (recent->index != b->first + row || recent->leaf != b->leaf) {
        recent->index = 0;
        int rc = band_data(self, row, recent->bytes, error);
        if (rc) return rc;
        recent->index = b->first + row;
        recent->leaf = b->leaf;
    }
    memcpy(out, recent->bytes, DSDN_LEAF_BYTES);
    return DSDN_OK;
}

int dsdn_make_shared_leaf(struct dsdn_make *m, uint32_t index, uint32_t leaf, uint8_t *out,
                          struct dsdn_error *error)
{
    struct dsdn_file_piece piece = dsdn_file_piece(&m->r->file, index);
    struct band b = {.make = m, .first = index - piece.row, .leaf = leaf};
    if (!m->recent && !(m->recent = calloc(recent_cnt(m), sizeof *m->recent)))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the leaves of a stripe");
    return piece.row < piece.k ? recent_data(&b, piece.row, out, error)
                               : band_parity(&b, recent_data, piece.row, out, error);
}

void dsdn_make_forget(struct dsdn_make *m)
{
    if (m->recent) sodium_memzero(m->recent, recent_cnt(m) * sizeof *m->recent);
    free(m->recent);
    m->recent = NULL;
}

int dsdn_make_prepare(const struct dsdn_make *m, uint32_t index, uint8_t *scratch, bool *ready, struct dsdn_error *error)
{
    struct dsdn_file_piece piece = dsdn_file_piece(&m->r->file, index);
    struct dsdn_parity *p = m->parity;
    struct dsdn_view text;
    uint32_t len;
    int rc = DSDN_OK;
    *ready = true;
    if (!p || index < dsdn_file_manifests(&m->r->file) || piece.row < piece.k) return DSDN_OK;
    dsdn_parity_select(p, index - piece.row);
    *ready = dsdn_parity_complete(p);
    for (int i = 0; i < PREPARE_LEAVES && !rc && !dsdn_parity_complete(p); i++)
        rc = dsdn_make_leaf(m, p->stripe + p->row, p->leaf, scratch, &len, &text, error);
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
