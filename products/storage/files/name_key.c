#include "products/storage/files/name_key.h"

#include "log/hash.h"
#include "products/storage/files/format/format.h"

#include <string.h>
#include <utf8proc.h>

enum { POINTS_MAX = 4 * DSDN_FILE_NAME_MAX }; /* no code point decomposes into more than four */

bool dsdn_name_key(const char *name, uint8_t key[32])
{
    utf8proc_int32_t points[POINTS_MAX];
    if (dsdn_file_name_check(name, strlen(name), NULL)) return false;
    utf8proc_ssize_t cnt = utf8proc_decompose((const utf8proc_uint8_t *)name, 0, points, POINTS_MAX,
                                              UTF8PROC_NULLTERM | UTF8PROC_DECOMPOSE);
    if (cnt < 0 || cnt > POINTS_MAX) return false;
    dsdn_sha256(points, (size_t)cnt * sizeof *points, key);
    return true;
}
