#include "net/server/forwarded.h"

#include <arpa/inet.h>
#include <string.h>

bool dsdn_forwarded_address(const char *list, uint8_t out[16])
{
    const char *comma = strrchr(list, ','), *entry = comma ? comma + 1 : list;
    uint8_t address[16] = {[10] = 0xff, 0xff};
    char host[INET6_ADDRSTRLEN];
    entry += strspn(entry, " \t");
    const char *colon = strchr(entry, ':');
    bool v6 = colon && strchr(colon + 1, ':'); /* a single colon precedes the port of an IPv4 address */
    if (v6 && *entry == '[') entry++;
    size_t len = strcspn(entry, v6 ? "]% \t" : ": \t");
    if (len >= sizeof host) return false;
    memcpy(host, entry, len);
    host[len] = 0;
    if (inet_pton(v6 ? AF_INET6 : AF_INET, host, v6 ? address : address + 12) != 1) return false;
    memcpy(out, address, sizeof address);
    return true;
}
