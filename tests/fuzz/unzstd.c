/* The browser verifier's decoder of Zstandard frames.  Whatever it accepts, libzstd decodes to the same bytes. */
#include "tests/fuzz/fuzz.h"

#include "products/audit/browser/portable/unzstd.h"

#include <zstd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t own[1 << 16], reference[sizeof own];
    static struct unzstd *decoder;
    if (!decoder) decoder = unzstd_new();
    size_t frame_len = unzstd_frame_len(data, size);
    if (frame_len == UNZSTD_INVALID) return 0;
    CHECK(ZSTD_findFrameCompressedSize(data, size) == frame_len);
    size_t len = unzstd(decoder, own, sizeof own, data, frame_len);
    if (len == UNZSTD_INVALID) return 0;
    CHECK(ZSTD_decompress(reference, sizeof reference, data, frame_len) == len && memcmp(own, reference, len) == 0);
    return 0;
}
