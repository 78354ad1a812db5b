#include "net/networks.h"

#include <arpa/inet.h>
#include <stdlib.h>

static bool parse_network(const char *entry, size_t len, uint8_t prefix[16], unsigned long *bits)
{
    char text[INET6_ADDRSTRLEN + 4], *end;
    if (len >= sizeof text) return false;
    memcpy(text, entry, len);
    text[len] = 0;
    char *slash = strchr(text, '/');
    if (slash) *slash = 0;
    memcpy(prefix, (const uint8_t[16]){[10] = 0xff, 0xff}, 16);
    bool v4 = inet_pton(AF_INET, text, prefix + 12) == 1;
    if (!v4 && inet_pton(AF_INET6, text, prefix) != 1) return false;
    *bits = 128;
    if (!slash) return true;
    unsigned long given = strtoul(slash + 1, &end, 10);
    *bits = given + (v4 ? 96 : 0);
    return slash[1] >= '0' && slash[1] <= '9' && !*end && given <= (v4 ? 32 : 128);
}

static bool has_prefix(const uint8_t address[16], const uint8_t prefix[16], unsigned long bits)
{
    size_t whole = bits / 8;
    return memcmp(address, prefix, whole) == 0 && (bits % 8 == 0 || (address[whole] ^ prefix[whole]) >> (8 - bits % 8) == 0);
}

/* Returns whether the list is valid. */
static bool search(const char *list, const uint8_t address[16], bool *found)
{
    *found = false;
    for (;; list++) {
        uint8_t prefix[16];
        unsigned long bits;
        size_t len = strcspn(list, ",");
        if (!parse_network(list, len, prefix, &bits)) return false;
        *found |= has_prefix(address, prefix, bits);
        list += len;
        if (!*list) return true;
    }
}

bool networks_valid(const char *list)
{
    bool found;
    return search(list, (const uint8_t[16]){0}, &found);
}

bool networks_contain(const char *list, const uint8_t address[16])
{
    bool found;
    return search(list, address, &found) && found;
}
