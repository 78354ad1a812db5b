/* car.h: reads a content-addressable archive as a stream: a CARv1, or the CARv1 inside a CARv2.
 *
 *     varint ‖ header in DAG-CBOR, then for each block: varint ‖ CID ‖ its bytes
 *
 * Varints must be minimal, so the header, the CIDs and the blocks determine every byte of a CARv1. */
#ifndef DSDN_STORAGE_FORMATS_CAR_CAR_H
#define DSDN_STORAGE_FORMATS_CAR_CAR_H

#include "products/storage/formats/car/cid.h"

enum { CAR_SECTION_MAX = 8 << 20 }; /* bytes of the header, and of a block with its CID */

/* Starts zeroed, except for `read` and `self`. */
struct car_reader {
    /* Gives the next bytes of the input, valid until its next call; len 0: the end. */
    int (*read)(void *self, struct dsdn_view *bytes, struct dsdn_error *error);
    void *self;

    bool wrapped;      /* the input is a CARv2 */
    uint64_t at, end;  /* offsets in the input: of the next byte, and with `wrapped` of the end of the CARv1 */
    uint64_t start;    /* of the last section */
    uint64_t padding;  /* zero bytes after the last block */
    struct dsdn_view input;
    uint8_t *section;
    size_t cap;
};

/* What these two give is valid until the next call.  FORMAT, MALFORMED, TRUNCATED, TOO_LARGE with an offset, and the errors of `read`. */
int car_read_header(struct car_reader *reader, struct dsdn_view *header, struct dsdn_error *error);
/* At the end cid->bytes.len is 0.  The block is not checked against its CID. */
int car_read_block(struct car_reader *reader, struct cid *cid, struct dsdn_view *block, struct dsdn_error *error);
void car_reader_free(struct car_reader *reader);

/* For a header that car_read_header has given. */
void car_each_root(struct dsdn_view header, void (*each)(void *self, const struct cid *root), void *self);

#endif
