#include "sinks/erasure/band.h"

#include "sinks/erasure/code.h"

#include <sodium.h>
#include <stdlib.h>

struct kept_band {
    uint64_t band;
    bool complete;
    uint8_t *parity; /* allocated at the first use */
};

struct dsdn_bands {
    struct dsdn_erasure encoder;
    uint8_t input[DSDN_LEAF_BYTES];
    size_t parity_len, cnt;
    struct kept_band kept[];
};

struct dsdn_bands *dsdn_bands_new(uint32_t k, uint32_t n, size_t memory)
{
    size_t parity_len = (size_t)(n - k) * DSDN_LEAF_BYTES,
           cnt = n - k > 1 && memory > parity_len ? memory / parity_len : 1;
    struct dsdn_bands *b = calloc(1, sizeof *b + cnt * sizeof *b->kept);
    if (!b) return NULL;
    dsdn_erasure_encoder(&b->encoder, k, n);
    b->parity_len = parity_len;
    b->cnt = cnt;
    return b;
}

void dsdn_bands_free(struct dsdn_bands *b)
{
    if (!b) return;
    for (size_t i = 0; i < b->cnt; i++) {
        if (b->kept[i].parity) sodium_memzero(b->kept[i].parity, b->parity_len);
        free(b->kept[i].parity);
    }
    sodium_memzero(b->input, sizeof b->input);
    free(b);
}

int dsdn_bands_encode(struct dsdn_bands *b, uint64_t band, dsdn_band_source *source, void *self,
                      struct dsdn_error *error)
{
    struct kept_band *kept = &b->kept[band % b->cnt];
    uint8_t *outputs[DSDN_STRIPE_MAX];
    if (!kept->parity && !(kept->parity = malloc(b->parity_len)))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the parity of a stripe");
    kept->complete = false;
    memset(kept->parity, 0, b->parity_len);
    for (size_t i = 0; i < b->encoder.output_cnt; i++) outputs[i] = kept->parity + i * DSDN_LEAF_BYTES;
    for (uint32_t row = 0; row < b->encoder.input_cnt; row++) {
        int rc = source(self, row, b->input, error);
        if (rc) return rc;
        dsdn_erasure_add(&b->encoder, row, b->input, DSDN_LEAF_BYTES, outputs);
    }
    kept->band = band;
    kept->complete = true;
    return DSDN_OK;
}

const uint8_t *dsdn_bands_parity(const struct dsdn_bands *b, uint64_t band, uint32_t row)
{
    const struct kept_band *kept = &b->kept[band % b->cnt];
    if (!kept->complete || kept->band != band) return NULL;
    return kept->parity + (size_t)(row - b->encoder.input_cnt) * DSDN_LEAF_BYTES;
}
