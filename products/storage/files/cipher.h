/* cipher.h: decrypts a segment where it was received, for a caller that may not overwrite it. */
#ifndef DSDN_STORAGE_FILES_CIPHER_H
#define DSDN_STORAGE_FILES_CIPHER_H

#include "products/storage/files/format/format.h"

/* Like dsdn_file_open, but the text goes to `out`, which is sealed.bytes or does not overlap them. */
bool dsdn_file_open_into(struct dsdn_file_cipher *cipher, uint32_t chunk, uint32_t segment, bool last,
                         struct dsdn_view sealed, uint8_t *out);

#endif
