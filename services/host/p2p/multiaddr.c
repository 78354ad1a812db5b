#include "services/host/p2p/multiaddr.h"

#include "adapters/p2p/discovery.h"

#include <stdio.h>

enum { ENTRY_CAP = TICKET_ADDRESS_CAP + 80 };

/* The peer ID of an Ed25519 key is a fixed prefix and the key itself, in base 58. */
static bool read_key(const char *text, uint8_t key[32])
{
    static const char digits[] = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";
    static const uint8_t prefix[] = {0x00, 0x24, 0x08, 0x01, 0x12, 0x20};
    uint8_t id[sizeof prefix + 32] = {0};
    if (strlen(text) == 64) return dsdn_hex_decode(text, 32, key);
    for (; *text; text++) {
        const char *digit = strchr(digits, *text);
        if (!digit) return false;
        size_t carry = (size_t)(digit - digits);
        for (size_t i = sizeof id; i--; carry >>= 8) {
            carry += id[i] * strlen(digits);
            id[i] = (uint8_t)carry;
        }
        if (carry) return false;
    }
    memcpy(key, id + sizeof prefix, 32);
    return memcmp(id, prefix, sizeof prefix) == 0;
}

static bool translate(const char *text, char entry[ENTRY_CAP])
{
    static const char *const kinds[] = {"ip4", "ip6", "dns", "dns4", "dns6"};
    static const char before_key[] = "/p2p/";
    char kind[5], host[TICKET_ADDRESS_CAP], port[6], hex[65] = "";
    uint8_t key[32];
    bool is_known = false;
    int len = 0;
    if (sscanf(text, "/%4[^/]/%255[^/@]/tcp/%5[0-9]%n", kind, host, port, &len) != 3) return false;
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) is_known |= !strcmp(kind, kinds[i]);
    text += len;
    if (*text) {
        if (strncmp(text, before_key, strlen(before_key)) != 0 || !read_key(text + strlen(before_key), key))
            return false;
        dsdn_hex_encode(key, 32, hex);
    }
    (void)snprintf(entry, ENTRY_CAP, strchr(host, ':') ? "%s%s[%s]:%s" : "%s%s%s:%s", hex, *hex ? "@" : "",
                   host, port);
    return is_known;
}

int multiaddr_add_peer(struct config_list *peers, const char *text, struct dsdn_error *error)
{
    char entry[ENTRY_CAP];
    struct peer_name name;
    if (*text == '/' && !translate(text, entry))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "a multiaddr must be like /dns4/HOST/tcp/PORT/p2p/KEY; KEY is 64 hex digits or an Ed25519 peer ID");
    if (*text == '/') text = entry;
    int rc = peer_name_parse(text, &name, error);
    return rc || config_list_add(peers, text) ? rc : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
}
