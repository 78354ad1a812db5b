#include "products/storage/buckets/volume_bytes.h"

#include "sinks/erasure/code.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/param.h>

_Static_assert(VOLUME_PIECES_MAX == DSDN_STRIPE_MAX, "a volume is at most one stripe");
_Static_assert(VOLUME_PIECES_MAX <= DSDN_SHA256_LANES_MAX, "a band is hashed in one call");

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a volume");
}

/* ---- reading ---- */

/* Moves only forwards. */
struct cursor {
    const struct volume_bytes *volume;
    const struct volume_part *part; /* NULL: behind the last one */
    int fd;                         /* of that part, or -1 */
};

static void cursor_close(struct cursor *c)
{
    if (c->fd >= 0) c->volume->io->close(c->volume->io->self, c->fd);
    c->fd = -1;
}

static void cursor_seek(struct cursor *c, uint64_t offset)
{
    while (c->part && c->part->offset + c->part->size <= offset) {
        cursor_close(c);
        c->part = c->part == c->volume->last ? NULL : c->part->next;
    }
}

static int read_data(struct cursor *c, uint32_t index, uint32_t band, uint8_t *out, struct dsdn_error *error)
{
    const struct dsdn_io *io = c->volume->io;
    uint64_t at = volume_offset_of(volume_data_cnt(c->volume->code), index, band * DSDN_LEAF_BYTES),
             end = at + DSDN_LEAF_BYTES;
    int rc = DSDN_OK;
    for (size_t len; !rc && at < end; at += len, out += len) {
        cursor_seek(c, at);
        const struct volume_part *part = c->part;
        if (!part || at < part->offset) {
            len = (part ? MIN(part->offset, end) : end) - at;
            memset(out, 0, len);
            continue;
        }
        len = MIN(part->offset + part->size, end) - at;
        if (c->fd < 0) rc = dsdn_io_open(io, part->path, O_RDONLY, 0, &c->fd, error);
        if (!rc)
            rc = dsdn_io_read_at(io, c->fd, out, len, part->file_offset + (at - part->offset), part->path,
                                 error);
    }
    return rc;
}

static int read_parity(struct cursor *c, uint32_t index, uint32_t band, uint8_t *out,
                       struct dsdn_error *error)
{
    struct dsdn_erasure coder;
    uint8_t rows[VOLUME_PIECES_MAX] = {0}, *data = malloc(DSDN_LEAF_BYTES);
    int rc = DSDN_OK;
    if (!data) return no_memory(error);
    for (uint8_t i = 0; i < c->volume->code.k; i++) rows[i] = i;
    dsdn_erasure_decoder(&coder, c->volume->code.k, rows, index);
    memset(out, 0, DSDN_LEAF_BYTES);
    for (uint32_t i = 0; i < coder.input_cnt && !(rc = read_data(c, i, band, data, error)); i++)
        dsdn_erasure_add(&coder, i, data, DSDN_LEAF_BYTES, &out);
    free(data);
    return rc;
}

int volume_bytes_read(const struct volume_bytes *v, uint32_t index, uint32_t first, uint32_t leaf_cnt,
                      uint8_t *out, struct dsdn_error *error)
{
    struct cursor c = {v, v->first, -1};
    int rc = DSDN_OK;
    for (uint32_t band = first; !rc && band < first + leaf_cnt; band++, out += DSDN_LEAF_BYTES)
        rc = index < volume_data_cnt(v->code) ? read_data(&c, index, band, out, error)
                                              : read_parity(&c, index, band, out, error);
    cursor_close(&c);
    return rc;
}

/* ---- hashing ---- */

enum {
    SLICE = 4096,                   /* of each piece: parity is made and checked while it is in the cache */
    STAGGER = 5 * 64,               /* between rows, or the same offset in each would use one set of the cache */
    ROW = DSDN_LEAF_BYTES + STAGGER
};

struct band {
    struct dsdn_erasure encoder, reverser;
    _Alignas(64) uint8_t decoded[VOLUME_PIECES_MAX][SLICE + STAGGER];
    uint8_t rows[][ROW];
};

static struct band *band_new(struct volume_code code)
{
    const uint32_t cnt = volume_chunk_cnt(code);
    struct band *band = aligned_alloc(_Alignof(struct band), sizeof *band + cnt * sizeof *band->rows);
    if (band && code.k) {
        dsdn_erasure_encoder(&band->encoder, code.k, cnt);
        dsdn_erasure_reverser(&band->reverser, code.k, cnt);
    }
    return band;
}

/* Nodes would find false parity only at a repair.  So the first m pieces are decoded from the others. */
static int add_parity(struct volume_code code, struct band *band, size_t offset, struct dsdn_error *error)
{
    uint8_t *pieces[VOLUME_PIECES_MAX], *decoded[VOLUME_PIECES_MAX];
    for (uint32_t i = 0; i < volume_chunk_cnt(code); i++) {
        pieces[i] = band->rows[i] + offset;
        decoded[i] = band->decoded[i];
    }
    dsdn_erasure_apply(&band->encoder, pieces, SLICE, pieces + code.k);
    dsdn_erasure_apply(&band->reverser, pieces + code.m, SLICE, decoded);
    for (uint32_t i = 0; i < code.m; i++)
        if (memcmp(band->decoded[i], band->rows[i] + offset, SLICE) != 0)
            return dsdn_fail(
                error, DSDN_E_CHECKSUM,
                "its parity does not decode to its data; this machine's memory or processor may be faulty");
    return DSDN_OK;
}

static int hash_band(struct volume_hashes *h, struct cursor *c, struct band *band, struct dsdn_error *error)
{
    const struct volume_code code = c->volume->code;
    uint64_t left =
        volume_chunk_size(code, volume_bytes_end(c->volume)) - (uint64_t)h->band_cnt * DSDN_LEAF_BYTES;
    struct midstate_leaf leaves[VOLUME_PIECES_MAX] = {0};
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < volume_data_cnt(code); i++)
        rc = read_data(c, i, h->band_cnt, band->rows[i], error);
    for (size_t at = 0; !rc && code.k && at < DSDN_LEAF_BYTES; at += SLICE)
        rc = add_parity(code, band, at, error);
    if (rc) return rc;
    for (uint32_t i = 0; i < volume_chunk_cnt(code); i++) {
        if (!h->band_cnt) dsdn_sha256_init(&h->content[i]);
        leaves[i] = (struct midstate_leaf){volume_midstates(h, code, i), band->rows[i],
                                           h->leaves[i] + 32 * (size_t)h->band_cnt};
    }
    midstate_hash_leaves(h->content, leaves, volume_chunk_cnt(code), h->band_cnt, MIN(left, DSDN_LEAF_BYTES));
    h->band_cnt++;
    return DSDN_OK;
}

int volume_hashes_extend(struct volume_hashes *h, const struct volume_bytes *v, uint32_t end,
                         struct dsdn_error *error)
{
    struct cursor c = {v, v->first, -1};
    for (uint32_t i = 0; i < volume_chunk_cnt(v->code); i++) {
        uint8_t *leaves = realloc(h->leaves[i], 32 * (size_t)end);
        if (!leaves) return no_memory(error);
        h->leaves[i] = leaves;
    }
    if (!h->midstates && v->first) h->midstates = midstate_file_new(v->first->path);
    struct band *band = band_new(v->code);
    if (!band) return no_memory(error);
    int rc = DSDN_OK;
    while (!rc && h->band_cnt < end) rc = hash_band(h, &c, band, error);
    cursor_close(&c);
    free(band);
    return rc;
}

void volume_hashes_result(const struct volume_hashes *h, uint32_t index, struct volume_chunk *chunk)
{
    struct dsdn_sha256 content = h->content[index];
    dsdn_sha256_final(&content, chunk->content);
    dsdn_sections_root(h->leaves[index], h->band_cnt, chunk->leaf_root);
}

void volume_hashes_free(struct volume_hashes *h)
{
    for (uint32_t i = 0; i < VOLUME_PIECES_MAX; i++) free(h->leaves[i]);
    midstate_file_free(h->midstates);
}
