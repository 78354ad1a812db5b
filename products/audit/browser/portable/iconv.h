/* iconv.h: the part of iconv that log/codec/typed_decode.c needs. */
#ifndef DSDN_AUDIT_BROWSER_PORTABLE_ICONV_H
#define DSDN_AUDIT_BROWSER_PORTABLE_ICONV_H

#include <stddef.h>

/* As iconv to UTF-8, from UTF-16LE, UTF-16BE, UTF-32LE or UTF-32BE.  It does not set errno. */
size_t portable_iconv(const char *encoding, char **from, size_t *left, char **to, size_t *room);

#endif
