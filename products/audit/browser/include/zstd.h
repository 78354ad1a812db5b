/* Replaces libzstd in the WebAssembly build, which only reads archives. */
#ifndef DSDN_VERIFIER_ZSTD_H
#define DSDN_VERIFIER_ZSTD_H

#include "products/audit/browser/portable/unzstd.h"

#include <stdlib.h>

typedef struct unzstd ZSTD_DCtx;
#define ZSTD_MAGICNUMBER             UNZSTD_MAGIC
#define ZSTD_createDCtx              unzstd_new
#define ZSTD_freeDCtx                free
#define ZSTD_getFrameContentSize     unzstd_content_len
#define ZSTD_findFrameCompressedSize unzstd_frame_len
#define ZSTD_decompressDCtx          unzstd
#define ZSTD_isError(n)              ((n) == UNZSTD_INVALID)
#define ZSTD_getErrorName(n)         "Data corruption detected"

#endif
