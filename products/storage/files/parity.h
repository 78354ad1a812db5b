/* parity.h: the parity pieces of one stripe of a file, accumulated from its data pieces as those are made. */
#ifndef DSDN_STORAGE_FILES_PARITY_H
#define DSDN_STORAGE_FILES_PARITY_H

#include "sinks/erasure/code.h"
#include "products/storage/files/format/format.h"

struct dsdn_parity {
    struct dsdn_erasure encoder;
    uint32_t piece_bytes;
    uint32_t stripe;    /* index of its first chunk; 0: none */
    uint32_t row, leaf; /* the data leaf that is to be added next; row k: the parity is complete */
    uint8_t bytes[];    /* the parity pieces, one after the other */
};

/* For a coded file outside its manifest.  NULL: out of memory.  Freeing wipes the bytes, and accepts NULL. */
struct dsdn_parity *dsdn_parity_new(const struct dsdn_file *file);
void dsdn_parity_free(struct dsdn_parity *p);

/* dsdn_parity_select starts on the stripe whose first chunk has this index, unless that is the current one. */
void dsdn_parity_select(struct dsdn_parity *p, uint32_t stripe);

/* dsdn_parity_add adds a leaf of the data piece with this index, if it is the one that is needed next. */
void dsdn_parity_add(struct dsdn_parity *p, uint32_t index, uint32_t leaf, const uint8_t *bytes, uint32_t len);

static inline bool dsdn_parity_complete(const struct dsdn_parity *p)
{
    return p->row == p->encoder.input_cnt;
}

/* dsdn_parity_leaf returns a leaf of the complete parity piece with this index. */
struct dsdn_view dsdn_parity_leaf(const struct dsdn_parity *p, uint32_t index, uint32_t leaf);

#endif
