#include "net/link/ip.h"

#include <arpa/inet.h>
#include <stdio.h>

static const uint8_t v4_prefix[12] = {[10] = 0xff, 0xff};

bool ip_is_v4(const struct ip_port *a)
{
    return memcmp(a->ip, v4_prefix, sizeof v4_prefix) == 0;
}

static enum ip_scope scope_v4(const uint8_t b[4])
{
    if (b[0] == 0 || b[0] >= 224 || (b[0] == 169 && b[1] == 254)) return IP_INVALID;
    if (b[0] == 127) return IP_LOOPBACK;
    bool private = b[0] == 10 || (b[0] == 172 && (b[1] & 0xf0) == 16) || (b[0] == 192 && b[1] == 168) ||
                   (b[0] == 100 && (b[1] & 0xc0) == 64);
    return private ? IP_PRIVATE : IP_PUBLIC;
}

enum ip_scope ip_scope(const struct ip_port *a)
{
    static const uint8_t loopback[16] = {[15] = 1};
    if (ip_is_v4(a)) return scope_v4(a->ip + 12);
    if (memcmp(a->ip, loopback, 16) == 0) return IP_LOOPBACK;
    if ((a->ip[0] & 0xfe) == 0xfc) return IP_PRIVATE;
    return (a->ip[0] & 0xe0) == 0x20 ? IP_PUBLIC : IP_INVALID;
}

uint64_t ip_host(const struct ip_port *a)
{
    return dsdn_address_network(a->ip);
}

uint64_t ip_group(const struct ip_port *a)
{
    return ip_is_v4(a) ? UINT64_C(1) << 32 | dsdn_load16(a->ip + 12) : dsdn_load32(a->ip);
}

static bool parse_port(const char *text, uint16_t *port)
{
    uint32_t value = 0;
    size_t len = strspn(text, "0123456789");
    if (!len || len > 5 || text[len]) return false;
    for (size_t i = 0; i < len; i++) value = value * 10 + (uint32_t)(text[i] - '0');
    *port = (uint16_t)value;
    return value <= UINT16_MAX;
}

bool ip_parse(const char *text, uint16_t default_port, struct ip_port *out)
{
    char host[INET6_ADDRSTRLEN];
    const char *colon = strchr(text, ':'), *end = text + strlen(text), *port = NULL;
    bool bracketed = *text == '[';
    *out = (struct ip_port){.port = default_port};
    if (bracketed) {
        end = strchr(++text, ']');
        if (!end || (end[1] && end[1] != ':')) return false;
        if (end[1]) port = end + 2;
    } else if (colon && colon == strrchr(text, ':')) {
        end = colon;
        port = colon + 1;
    }
    if ((size_t)(end - text) >= sizeof host || (port && !parse_port(port, &out->port))) return false;
    memcpy(host, text, (size_t)(end - text));
    host[end - text] = 0;
    if (inet_pton(AF_INET6, host, out->ip) == 1) return true;
    memcpy(out->ip, v4_prefix, sizeof v4_prefix);
    return !bracketed && inet_pton(AF_INET, host, out->ip + 12) == 1;
}

const char *ip_format(const struct ip_port *a, char out[IP_TEXT_CAP])
{
    char host[INET6_ADDRSTRLEN] = "";
    bool v4 = ip_is_v4(a);
    (void)inet_ntop(v4 ? AF_INET : AF_INET6, a->ip + (v4 ? 12 : 0), host, sizeof host);
    (void)snprintf(out, IP_TEXT_CAP, v4 ? "%s:%u" : "[%s]:%u", host, a->port);
    return out;
}

struct ip_port ip_from_socket(const struct sockaddr *address)
{
    struct ip_port a = {.port = 0};
    dsdn_address_of(address, a.ip);
    if (address && address->sa_family == AF_INET) a.port = ntohs(((const struct sockaddr_in *)(const void *)address)->sin_port);
    if (address && address->sa_family == AF_INET6) a.port = ntohs(((const struct sockaddr_in6 *)(const void *)address)->sin6_port);
    return a;
}

socklen_t ip_to_socket(const struct ip_port *a, struct sockaddr_storage *out)
{
    memset(out, 0, sizeof *out);
    if (ip_is_v4(a)) {
        struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(a->port)};
        memcpy(&v4.sin_addr, a->ip + 12, 4);
        memcpy(out, &v4, sizeof v4);
        return sizeof v4;
    }
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(a->port)};
    memcpy(&v6.sin6_addr, a->ip, 16);
    memcpy(out, &v6, sizeof v6);
    return sizeof v6;
}
