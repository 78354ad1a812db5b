#include "sinks/buckets/volume_bytes.h"

#include "sinks/erasure/code.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/param.h>

_Static_assert(VOLUME_PIECES_MAX == DSDN_STRIPE_MAX, "a volume is at most one stripe");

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

/* Makes the piece `target` from the k pieces that begin with `first`. */
static void make_decoder(struct dsdn_erasure *decoder, uint32_t k, uint32_t first, uint32_t target)
{
    uint8_t rows[VOLUME_PIECES_MAX] = {0};
    for (uint32_t i = 0; i < k; i++) rows[i] = (uint8_t)(first + i);
    dsdn_erasure_decoder(decoder, k, rows, target);
}

static int read_parity(struct cursor *c, uint32_t index, uint32_t band, uint8_t *out,
                       struct dsdn_error *error)
{
    struct dsdn_erasure coder;
    uint8_t *data = malloc(DSDN_LEAF_BYTES);
    int rc = DSDN_OK;
    if (!data) return no_memory(error);
    make_decoder(&coder, c->volume->code.k, 0, index);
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

static uint8_t *leaf_of(uint8_t *band, uint32_t index)
{
    return band + (size_t)index * DSDN_LEAF_BYTES;
}

static void add_parity(struct volume_code code, uint8_t *band)
{
    struct dsdn_erasure encoder;
    uint8_t *parity[VOLUME_PIECES_MAX];
    dsdn_erasure_encoder(&encoder, code.k, volume_chunk_cnt(code));
    for (uint32_t i = 0; i < code.m; i++) parity[i] = memset(leaf_of(band, code.k + i), 0, DSDN_LEAF_BYTES);
    for (uint32_t i = 0; i < code.k; i++)
        dsdn_erasure_add(&encoder, i, leaf_of(band, i), DSDN_LEAF_BYTES, parity);
}

/* Nodes would find false parity only at a repair.  So the first m pieces are decoded from the others, into
 * the leaf behind the band. */
static int check_parity(struct volume_code code, uint8_t *band, struct dsdn_error *error)
{
    for (uint32_t target = 0; target < code.m; target++) {
        struct dsdn_erasure decoder;
        uint8_t *decoded = memset(leaf_of(band, volume_chunk_cnt(code)), 0, DSDN_LEAF_BYTES);
        make_decoder(&decoder, code.k, code.m, target);
        for (uint32_t i = 0; i < code.k; i++)
            dsdn_erasure_add(&decoder, i, leaf_of(band, code.m + i), DSDN_LEAF_BYTES, &decoded);
        if (memcmp(decoded, leaf_of(band, target), DSDN_LEAF_BYTES) != 0)
            return dsdn_fail(
                error, DSDN_E_CHECKSUM,
                "its parity does not decode to its data; this machine's memory or processor may be faulty");
    }
    return DSDN_OK;
}

static int hash_band(struct volume_hashes *h, struct cursor *c, uint8_t *band, struct dsdn_error *error)
{
    const struct volume_code code = c->volume->code;
    uint64_t left =
        volume_chunk_size(code, volume_bytes_end(c->volume)) - (uint64_t)h->band_cnt * DSDN_LEAF_BYTES;
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < volume_data_cnt(code); i++)
        rc = read_data(c, i, h->band_cnt, leaf_of(band, i), error);
    if (!rc && code.k) add_parity(code, band);
    if (rc || (rc = check_parity(code, band, error))) return rc;
    for (uint32_t i = 0; i < volume_chunk_cnt(code); i++) {
        if (!h->band_cnt) dsdn_sha256_init(&h->content[i]);
        dsdn_leaf_hash_on(leaf_of(band, i), MIN(left, DSDN_LEAF_BYTES),
                          h->leaves[i] + 32 * (size_t)h->band_cnt, &h->content[i]);
    }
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
    uint8_t *band = malloc((size_t)(volume_chunk_cnt(v->code) + 1) * DSDN_LEAF_BYTES);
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
}
