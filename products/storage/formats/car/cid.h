/* cid.h: content identifiers of IPLD, versions 0 and 1.  Pure functions. */
#ifndef DSDN_STORAGE_FORMATS_CAR_CID_H
#define DSDN_STORAGE_FORMATS_CAR_CID_H

#include "log/base.h"
#include "log/error.h"

enum {
    CID_MAX = 512, /* bytes; only a CID that contains its block comes near it */
    CID_TEXT_CAP = 824,
    CID_VARINT_MAX = 9,
};

/* The views are within the bytes that were parsed. */
struct cid {
    struct dsdn_view bytes, digest;
    uint64_t hash; /* its code in the multicodec table */
};

/* cid_varint_get returns the length of the varint at the start of `bytes`, or 0 if it is cut off, too long or not minimal. */
size_t cid_varint_get(struct dsdn_view bytes, uint64_t *value);
size_t cid_varint_put(uint64_t value, uint8_t out[CID_VARINT_MAX]);

/* cid_parse reads the CID at the start of `bytes`.  MALFORMED, TOO_LARGE. */
int cid_parse(struct dsdn_view bytes, struct cid *cid, struct dsdn_error *error);
/* The usual text: base58 for version 0, and base32 for version 1. */
void cid_text(const struct cid *cid, char out[CID_TEXT_CAP]);
/* CHECKSUM: it is another block.  FORMAT: the hash function is not sha2-256, blake2b-256 or identity. */
int cid_check(const struct cid *cid, struct dsdn_view block, struct dsdn_error *error);

#endif
