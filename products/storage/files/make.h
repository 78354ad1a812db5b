/* make.h: the stored bytes of a file, made from its source as often as they are needed. */
#ifndef DSDN_STORAGE_FILES_MAKE_H
#define DSDN_STORAGE_FILES_MAKE_H

#include "sinks/erasure/band.h"
#include "products/storage/files/pace.h"
#include "products/storage/files/parity.h"
#include "products/storage/files/resume.h"
#include "products/storage/files/upload.h"

struct dsdn_make {
    const struct dsdn_upload_world *world; /* read */
    struct dsdn_resume *r;                 /* file and head */
    struct dsdn_file_cipher *cipher;       /* NULL for a public file */
    uint8_t *text;                         /* room for a leaf */
    struct dsdn_parity *parity;            /* NULL unless the file has stripes of data ... */
    struct dsdn_bands *bands;              /* ... and this takes its place in a large file */
    struct recent_leaf *recent;            /* see dsdn_make_shared_leaf */
};

/* dsdn_make_prepare does a bounded amount of the work that must precede the first leaf of a chunk, and sets *ready once none is
 * left.  Only parity needs any, and only if the data pieces of its stripe were not just made in order.  scratch has room for the
 * chunk's first leaf. */
int dsdn_make_prepare(const struct dsdn_make *m, uint32_t index, uint8_t *scratch, bool *ready, struct dsdn_error *error);

/* dsdn_make_leaf makes one leaf of a chunk after the manifests into out, which has room for DSDN_LEAF_BYTES.  *text is
 * what it holds of the file, as long as out and until the next call.  The errors of world->read. */
int dsdn_make_leaf(const struct dsdn_make *m, uint32_t index, uint32_t leaf, uint8_t *out, uint32_t *len,
                   struct dsdn_view *text, struct dsdn_error *error);

/* dsdn_make_shared_leaf is dsdn_make_leaf for a piece of a large file's stripe.  It keeps the latest data
 * leaves, so pieces that are within DSDN_PACE_LEAD leaves of each other read and encrypt the file once.
 * dsdn_make_forget wipes and frees them, and is due before the key or the layout changes. */
int dsdn_make_shared_leaf(struct dsdn_make *m, uint32_t index, uint32_t leaf, uint8_t *out,
                          struct dsdn_error *error);
void dsdn_make_forget(struct dsdn_make *m);

/* dsdn_make_band makes the same leaf of every piece of a large file's stripe, and shows them in the order of their rows.  `first` is
 * the index of the stripe's first chunk. */
typedef void dsdn_make_visit(void *self, uint32_t row, struct dsdn_view text, struct dsdn_view stored);
int dsdn_make_band(const struct dsdn_make *m, uint32_t first, uint32_t leaf, dsdn_make_visit *visit, void *self, struct dsdn_error *error);

/* dsdn_make_text reads only what one leaf of a private file holds of it, until the next call.  *last: it is the chunk's last. */
int dsdn_make_text(const struct dsdn_make *m, uint32_t index, uint32_t leaf, struct dsdn_view *text, bool *last,
                   struct dsdn_error *error);

/* dsdn_make_manifest makes chunk 0 into out, which has room for DSDN_FILE_MANIFEST_MAX.  `first`: the hash of
 * a file that lies in it is not known yet, and goes into r->file. */
int dsdn_make_manifest(const struct dsdn_make *m, bool first, uint8_t *out, uint32_t *len,
                       struct dsdn_error *error);

/* dsdn_make_hashes writes the hashes of all leaves of a chunk and returns how many there are. */
uint32_t dsdn_make_hashes(const uint8_t *bytes, uint32_t len, uint8_t *hashes);

#endif
