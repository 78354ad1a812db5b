/* band.h: the parity of a stripe that is too large for memory.
 *
 * A band is the leaf with the same number in each piece of a stripe, and its parity depends on nothing else.
 * The parity of the latest bands is kept, so that parity pieces that are sent side by side share the work. */
#ifndef DSDN_SINKS_ERASURE_BAND_H
#define DSDN_SINKS_ERASURE_BAND_H

#include "log/chunk_tree.h"
#include "log/error.h"

struct dsdn_bands;

/* For k data pieces among n, in about `memory` bytes.  NULL: out of memory.  Freeing wipes the bytes, and
 * accepts NULL. */
struct dsdn_bands *dsdn_bands_new(uint32_t k, uint32_t n, size_t memory);
void dsdn_bands_free(struct dsdn_bands *b);

/* Writes the band's leaf of a data piece: DSDN_LEAF_BYTES. */
typedef int dsdn_band_source(void *self, uint32_t row, uint8_t *out, struct dsdn_error *error);

/* dsdn_bands_encode asks `source` for the rows 0 to k - 1, and keeps their parity.  The caller numbers the
 * bands of all stripes. */
int dsdn_bands_encode(struct dsdn_bands *b, uint64_t band, dsdn_band_source *source, void *self,
                      struct dsdn_error *error);

/* The band's leaf in a row from k on, until the next dsdn_bands_encode.  NULL: it is not kept. */
const uint8_t *dsdn_bands_parity(const struct dsdn_bands *b, uint64_t band, uint32_t row);

#endif
