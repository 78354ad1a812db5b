#include "net/link/covers.h"

#include <netdb.h>
#include <stdio.h>

static const uint8_t any[16] = {0}, any_v4[16] = {[10] = 0xff, 0xff};

static bool includes(const struct ip_port *wide, const struct ip_port *narrow)
{
    if (memcmp(wide->ip, any_v4, 16) == 0) return ip_is_v4(narrow);
    return memcmp(wide->ip, any, 16) == 0 || memcmp(wide->ip, narrow->ip, 16) == 0;
}

static bool resolve(const char *address, size_t len, struct ip_port *at)
{
    struct addrinfo hints = {.ai_flags = AI_PASSIVE, .ai_socktype = SOCK_STREAM}, *found;
    char host[256];
    bool brackets = len > 2 && address[0] == '[' && address[len - 1] == ']';
    (void)snprintf(host, sizeof host, "%.*s", (int)(brackets ? len - 2 : len), address + brackets);
    if (getaddrinfo(strcmp(host, "*") == 0 ? "::" : host, NULL, &hints, &found) != 0) return false;
    *at = ip_from_socket(found->ai_addr);
    freeaddrinfo(found);
    return true;
}

bool listener_covers(const struct listener *l, const char *address, struct ip_port *at)
{
    struct ip_port own = listener_address(l);
    const char *colon = strrchr(address, ':');
    char port[8];
    (void)snprintf(port, sizeof port, ":%u", own.port);
    if (!colon || strcmp(colon, port) != 0 || !resolve(address, (size_t)(colon - address), at)) return false;
    at->port = own.port;
    /* Without IPv6, * is bound as 0.0.0.0. */
    return includes(&own, at) || (strncmp(address, "*:", 2) == 0 && memcmp(own.ip, any_v4, 16) == 0);
}

bool listener_reached_at(int fd, const struct ip_port *at)
{
    struct sockaddr_storage local;
    socklen_t len = sizeof local;
    if (getsockname(fd, (struct sockaddr *)&local, &len) != 0) return false;
    struct ip_port reached = ip_from_socket((const struct sockaddr *)&local);
    return includes(at, &reached);
}
