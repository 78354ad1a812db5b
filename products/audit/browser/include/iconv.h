/* iconv.h: only from UTF-16 and UTF-32 to UTF-8.  That of wasi-libc would bring the tables of all its
 * encodings, and a browser's TextDecoder lacks UTF-32. */
#ifndef DSDN_AUDIT_BROWSER_INCLUDE_ICONV_H
#define DSDN_AUDIT_BROWSER_INCLUDE_ICONV_H

#include "products/audit/browser/portable/iconv.h"

typedef const char *iconv_t; /* the name of the source's encoding */

#define iconv_open(to, from)   (from)
#define iconv_close(converter) 0
#define iconv                  portable_iconv

#endif
