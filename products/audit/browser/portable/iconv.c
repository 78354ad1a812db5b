#include "products/audit/browser/portable/iconv.h"

#include <stdint.h>
#include <string.h>

static uint32_t read_unit(const char *bytes, size_t len, bool is_little)
{
    uint32_t unit = 0;
    for (size_t i = 0; i < len; i++) unit = unit << 8 | (uint8_t)bytes[is_little ? len - 1 - i : i];
    return unit;
}

size_t portable_iconv(const char *encoding, char **from, size_t *left, char **to, size_t *room)
{
    static const uint8_t first[] = {0, 0xC0, 0xE0, 0xF0};
    const size_t unit = strstr(encoding, "16") ? 2 : 4;
    const bool is_little = strstr(encoding, "LE") != NULL;
    while (*left >= unit) {
        uint32_t c = read_unit(*from, unit, is_little);
        const uint32_t low = unit == 2 && *left >= 4 ? read_unit(*from + 2, 2, is_little) : 0;
        const bool is_pair = c >> 10 == 0xD800 >> 10 && low >> 10 == 0xDC00 >> 10;
        if (is_pair) c = 0x10000 + ((c & 0x3FF) << 10 | (low & 0x3FF));
        unsigned more = (unsigned)(c >= 0x80) + (c >= 0x800) + (c >= 0x10000);
        if (c >> 11 == 0xD800 >> 11 || c > 0x10FFFF || *room <= more) break;
        *from += unit << is_pair;
        *left -= unit << is_pair;
        *room -= more + 1;
        *(*to)++ = (char)(first[more] | c >> 6 * more);
        while (more--) *(*to)++ = (char)(0x80 | (c >> 6 * more & 0x3F));
    }
    return *left ? (size_t)-1 : 0;
}
