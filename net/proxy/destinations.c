#include "net/proxy/destinations.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>

enum { HTTP_PORT = 80, HTTPS_PORT = 443, NAME_MAX_LEN = 253, MAPPED_BITS = 96 };

#define SEPARATORS ", \t"

/* ---- hosts ---- */

static bool read_port(const char *text, size_t len, uint16_t *port)
{
    unsigned value = 0;
    for (size_t i = 0; i < len; i++) {
        if (!isdigit((unsigned char)text[i])) return false;
        value = 10 * value + (unsigned)(text[i] - '0');
        if (value > UINT16_MAX) return false;
    }
    *port = (uint16_t)value;
    return value;
}

static bool normalise_ipv6(char host[DESTINATION_HOST_CAP], size_t len)
{
    struct in6_addr address;
    char text[INET6_ADDRSTRLEN];
    if (host[len - 1] != ']') return false;
    host[len - 1] = 0;
    return inet_pton(AF_INET6, host + 1, &address) == 1 && inet_ntop(AF_INET6, &address, text, sizeof text) &&
           snprintf(host, DESTINATION_HOST_CAP, "[%s]", text) > 0;
}

static bool read_host(const char *text, size_t len, char host[DESTINATION_HOST_CAP])
{
    if (len && text[len - 1] == '.') len--;
    if (!len || len > NAME_MAX_LEN) return false;
    for (size_t i = 0; i < len; i++) host[i] = (char)tolower((unsigned char)text[i]);
    host[len] = 0;
    if (*host == '[') return strlen(host) == len && normalise_ipv6(host, len);
    return strspn(host, "abcdefghijklmnopqrstuvwxyz0123456789-_.") == len && *host != '.' &&
           host[len - 1] != '.' && !strstr(host, "..");
}

static size_t host_len_of(const char *text, size_t len)
{
    const char *colon = len && text[len - 1] != ']' ? memrchr(text, ':', len) : NULL;
    return colon ? (size_t)(colon - text) : len;
}

bool destination_parse(const char *text, size_t len, uint16_t default_port, struct destination *out)
{
    size_t host_len = host_len_of(text, len);
    out->port = default_port;
    if (host_len < len && !read_port(text + host_len + 1, len - host_len - 1, &out->port)) return false;
    return out->port && read_host(text, host_len, out->host);
}

/* ---- lists ---- */

struct entry {
    const char *text;
    size_t len;
    bool valid, any_port;
    bool below;            /* it means the names below `at.host`, or all hosts if that is empty */
    struct destination at; /* port 0: none was given */
};

static bool read_entry(struct entry *e)
{
    size_t host_len = host_len_of(e->text, e->len);
    e->any_port = host_len + 2 == e->len && e->text[host_len + 1] == '*';
    if (host_len < e->len && !e->any_port &&
        !read_port(e->text + host_len + 1, e->len - host_len - 1, &e->at.port))
        return false;
    e->below = *e->text == '*';
    if (!e->below) return read_host(e->text, host_len, e->at.host);
    return host_len == 1 ||
           (e->text[1] == '.' && e->text[2] != '[' && read_host(e->text + 2, host_len - 2, e->at.host));
}

static bool next_entry(const char **list, struct entry *e)
{
    if (!*list || !*(*list += strspn(*list, SEPARATORS))) return false;
    *e = (struct entry){.text = *list, .len = strcspn(*list, SEPARATORS)};
    e->valid = read_entry(e);
    *list += e->len;
    return true;
}

static bool covers_host(const struct entry *e, const char *host, bool below)
{
    size_t len = strlen(host), domain_len = strlen(e->at.host);
    if (e->below == below && strcmp(e->at.host, host) == 0) return true;
    if (!e->below || !domain_len) return e->below;
    return len > domain_len && host[len - domain_len - 1] == '.' &&
           strcmp(host + len - domain_len, e->at.host) == 0;
}

/* port 0: every port. */
static bool covers(const char *list, const char *host, bool below, uint16_t port)
{
    for (struct entry e; next_entry(&list, &e);) {
        bool has_port =
            e.any_port || (e.at.port ? port == e.at.port : port == HTTP_PORT || port == HTTPS_PORT);
        if (e.valid && has_port && covers_host(&e, host, below)) return true;
    }
    return false;
}

int destinations_check(const char *list, struct dsdn_error *error)
{
    for (struct entry e; next_entry(&list, &e);)
        if (!e.valid)
            return dsdn_fail(
                error, DSDN_E_USAGE,
                "\"%.*s\" is not a host such as api.example.org, *.example.org or db.example.org:5432",
                e.len < 80 ? (int)e.len : 80, e.text);
    return DSDN_OK;
}

bool destinations_contain(const char *list, const struct destination *d)
{
    return covers(list, d->host, false, d->port);
}

static bool covers_entry(const char *list, const struct entry *e)
{
    if (e->any_port || e->at.port) return covers(list, e->at.host, e->below, e->at.port);
    return covers(list, e->at.host, e->below, HTTP_PORT) && covers(list, e->at.host, e->below, HTTPS_PORT);
}

bool destinations_cover(const char *allowed, const char *wanted, char missing[DESTINATION_HOST_CAP])
{
    for (struct entry e; next_entry(&wanted, &e);) {
        if (e.valid && covers_entry(allowed, &e)) continue;
        (void)snprintf(missing, DESTINATION_HOST_CAP, "%.*s", (int)e.len, e.text);
        return false;
    }
    return true;
}

/* ---- addresses ---- */

bool destination_in_subnet(const uint8_t ip[16], const uint8_t subnet[16], unsigned bits)
{
    unsigned whole = bits / 8, rest = bits % 8;
    return memcmp(ip, subnet, whole) == 0 && (!rest || (ip[whole] ^ subnet[whole]) >> (8 - rest) == 0);
}

#define V4(bits, ...) {[10] = 0xff, 0xff, __VA_ARGS__}, MAPPED_BITS + (bits)

const char *destination_class(const struct ip_port *address)
{
    static const char link_local[] = "a link-local address", multicast[] = "a multicast address",
                      reserved[] = "a reserved address", translated[] = "a translated IPv4 address";
    /* The first match decides. */
    static const struct {
        uint8_t subnet[16];
        unsigned bits;
        const char *class;
    } ranges[] = {
        {V4(8, 0), reserved},
        {V4(32, 168, 63, 129, 16), reserved}, /* a virtual machine's host in Azure */
        {V4(16, 169, 254), link_local},
        {V4(24, 192, 0, 0), reserved},
        {V4(24, 192, 88, 99), reserved},
        {V4(15, 198, 18), reserved},
        {V4(4, 224), multicast},
        {V4(4, 240), reserved},
        {V4(0, 0), NULL},
        {{0x00, 0x64, 0xff, 0x9b}, 32, translated}, /* NAT64 */
        {{0x20, 0x01}, 32, translated},             /* Teredo */
        {{0x20, 0x01}, 23, reserved},
        {{0x20, 0x02}, 16, translated}, /* 6to4 */
        {{0x20}, 3, NULL},
        {{0xfe, 0x80}, 10, link_local},
        {{0xff}, 8, multicast},
    };
    const uint8_t *ip = address->ip;
    if (ip_scope(address) == IP_LOOPBACK) return "a loopback address";
    if (ip_scope(address) == IP_PRIVATE) return "a private address";
    if (ip[8] < 4 && !ip[9] && ip[10] == 0x5e && ip[11] == 0xfe) return translated; /* ISATAP */
    for (size_t i = 0; i < sizeof ranges / sizeof *ranges; i++)
        if (destination_in_subnet(ip, ranges[i].subnet, ranges[i].bits)) return ranges[i].class;
    return reserved;
}
