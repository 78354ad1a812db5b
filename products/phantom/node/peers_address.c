/* peers_address.c: the form of a peer's address.  The wallet checks it too, and does not link the peer layer. */
#include "products/phantom/node/peers.h"

#include <stdio.h>
#include <stdlib.h>

bool phantom_peers_split_address(const char *address, char host[PHANTOM_HOST_CAP], uint16_t *port)
{
    static const char name_letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
    size_t len = strspn(address, name_letters);
    const char *rest = address + len;
    unsigned long number = PHANTOM_PEER_PORT;
    if (*rest == ':') {
        number = strtoul(rest + 1, NULL, 10);
        rest += 1 + strspn(rest + 1, "0123456789");
    }
    if (!len || len >= PHANTOM_HOST_CAP || *rest || !number || number > UINT16_MAX) return false;
    (void)snprintf(host, PHANTOM_HOST_CAP, "%.*s", (int)len, address);
    *port = (uint16_t)number;
    return true;
}

bool phantom_peers_address_valid(const char *address)
{
    char host[PHANTOM_HOST_CAP];
    struct ip_port ip;
    return strlen(address) < PHANTOM_HOST_CAP && (ip_parse(address, PHANTOM_PEER_PORT, &ip) || phantom_peers_split_address(address, host, &ip.port));
}
