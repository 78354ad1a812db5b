/* unzstd.h: a decoder for one Zstandard frame in memory (RFC 8878), without dictionaries.
 *
 * It accepts no frame that libzstd refuses, and every frame that libzstd writes.  It refuses a few malformed frames that libzstd
 * tolerates, such as one whose sequences read past the start of their bit stream. */
#ifndef DSDN_AUDIT_BROWSER_PORTABLE_UNZSTD_H
#define DSDN_AUDIT_BROWSER_PORTABLE_UNZSTD_H

#include "log/base.h"

#define UNZSTD_MAGIC   0xfd2fb528u
#define UNZSTD_INVALID SIZE_MAX

/* Tables and a buffer for literals, 140 KiB in all.  Release it with free(). */
struct unzstd;
struct unzstd *unzstd_new(void);

/* Returns the content size that the frame at `in` declares, or UINT64_MAX if it declares none or has an invalid header. */
uint64_t unzstd_content_len(const uint8_t *in, size_t len);

/* Returns the length of the frame that starts at `in`, or UNZSTD_INVALID. */
size_t unzstd_frame_len(const uint8_t *in, size_t len);

/* Decodes a frame of exactly `len` bytes.  Returns the length of its content, or UNZSTD_INVALID, also if that exceeds `cap`. */
size_t unzstd(struct unzstd *decoder, uint8_t *out, size_t cap, const uint8_t *in, size_t len);

#endif
