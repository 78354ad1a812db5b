/* digest.h: OCI digests, and a running SHA-256 that can be stored between the chunks of an upload. */
#ifndef DSDN_STORAGE_FORMATS_OCI_DIGEST_H
#define DSDN_STORAGE_FORMATS_OCI_DIGEST_H

#include "log/base.h"

enum { OCI_DIGEST_CAP = 72, OCI_STATE_CAP = 64 + 2 * 63 + 1 };

/* "sha256:" and 64 lower-case hex digits.  NULL is not valid. */
bool oci_digest_valid(const char *text);

/* Plain memory. */
struct oci_hasher {
    _Alignas(16) uint8_t opaque[128];
};
void oci_hasher_init(struct oci_hasher *hasher);
void oci_hasher_update(struct oci_hasher *hasher, const void *bytes, size_t len);
/* The digest of the bytes so far. */
void oci_hasher_digest(const struct oci_hasher *hasher, char out[OCI_DIGEST_CAP]);

/* The state in hex: the eight words of FIPS 180-4, big-endian, and the bytes after the last whole block. */
void oci_hasher_save(const struct oci_hasher *hasher, char out[OCI_STATE_CAP]);
/* False: it is not a state after `size` bytes. */
bool oci_hasher_load(struct oci_hasher *hasher, const char *state, uint64_t size);

#endif
