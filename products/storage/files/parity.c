#include "products/storage/files/parity.h"

#include <sodium.h>
#include <stdlib.h>

struct dsdn_parity *dsdn_parity_new(const struct dsdn_file *file)
{
    struct dsdn_parity *p = calloc(1, sizeof *p + (size_t)file->erasure.parity * file->chunk_bytes);
    if (!p) return NULL;
    dsdn_erasure_encoder(&p->encoder, file->erasure.data, (uint32_t)file->erasure.data + file->erasure.parity);
    p->piece_bytes = file->chunk_bytes;
    return p;
}

void dsdn_parity_free(struct dsdn_parity *p)
{
    if (p) sodium_memzero(p->bytes, (size_t)p->encoder.output_cnt * p->piece_bytes);
    free(p);
}

void dsdn_parity_select(struct dsdn_parity *p, uint32_t stripe)
{
    if (p->stripe == stripe) return;
    p->stripe = stripe;
    p->row = p->leaf = 0;
}

void dsdn_parity_add(struct dsdn_parity *p, uint32_t index, uint32_t leaf, const uint8_t *bytes, uint32_t len)
{
    uint8_t *outputs[DSDN_STRIPE_MAX];
    if (index != p->stripe + p->row || leaf != p->leaf) return;
    for (uint32_t i = 0; i < p->encoder.output_cnt; i++) {
        outputs[i] = p->bytes + (size_t)i * p->piece_bytes + (size_t)leaf * DSDN_LEAF_BYTES;
        if (!p->row) memset(outputs[i], 0, len);
    }
    dsdn_erasure_add(&p->encoder, p->row, bytes, len, outputs);
    if (++p->leaf * DSDN_LEAF_BYTES < p->piece_bytes) return;
    p->row++;
    p->leaf = 0;
}

struct dsdn_view dsdn_parity_leaf(const struct dsdn_parity *p, uint32_t index, uint32_t leaf)
{
    uint32_t from = leaf * DSDN_LEAF_BYTES, rest = p->piece_bytes - from;
    size_t piece = index - p->stripe - p->encoder.input_cnt;
    return (struct dsdn_view){p->bytes + piece * p->piece_bytes + from, rest < DSDN_LEAF_BYTES ? rest : DSDN_LEAF_BYTES};
}
