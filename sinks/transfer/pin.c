#include "sinks/transfer/pin.h"

#include "log/hash.h"
#include "net/link/identity.h"
#include "roles/registry/queries.h"
#include "sinks/transfer/search.h"

enum { CHECKSUM_MASK = (1 << 24) - 1 };

static uint64_t checksum(const uint8_t fingerprint[32])
{
    uint8_t hash[32];
    dsdn_tagged("dsdn/pin/1", fingerprint, 32, hash);
    return dsdn_load64(hash) & CHECKSUM_MASK;
}

void pin_none(const uint8_t node[32], uint8_t fingerprint[32])
{
    dsdn_sha256(node, 32, fingerprint);
}

static bool is_placeholder(const struct dsdn_row_node *n)
{
    uint8_t of_key[32], of_nothing[32];
    pin_none(n->id, of_key);
    dsdn_tagged("dsdn/no-certificate/1", n->id, 32, of_nothing);
    return dsdn_equal32(n->tls_fingerprint, of_key) || dsdn_equal32(n->tls_fingerprint, of_nothing);
}

struct pin pin_of(const struct dsdn_state *s, const uint8_t node[32])
{
    struct pin pin = {.set = false};
    uint32_t row = dsdn_node_find(s, node);
    const struct dsdn_row_node *n = row == DSDN_NO_ROW ? NULL : dsdn_node_at(s, row);
    if (search_is_named(node)) return pin;
    if (!n || (n->tls_not_after & CHECKSUM_MASK) != checksum(n->tls_fingerprint) || is_placeholder(n)) return pin;
    pin.set = true;
    pin.expired = n->tls_not_after <= dsdn_head(s)->time_ms;
    memcpy(pin.fingerprint, n->tls_fingerprint, 32);
    return pin;
}

int pin_ask(struct dsdn_carry *carrier, const char *address, const uint8_t key[32], const struct pin *pin, uint64_t tag,
            struct dsdn_view head, struct dsdn_view bytes, struct dsdn_error *error)
{
    struct dsdn_carry_expect expect = {0};
    if (pin && pin->expired) return dsdn_fail(error, DSDN_E_AUTHORITY, "its certificate in the log has expired");
    memcpy(expect.key, key, 32);
    if (pin && pin->set) memcpy(expect.fingerprint, pin->fingerprint, 32);
    return dsdn_carry_ask_expecting(carrier, address, &expect, tag, head, bytes, error);
}

uint64_t pin_make(const struct dsdn_sign_key *key, uint64_t at_least_ms, uint8_t fingerprint[32])
{
    identity_fingerprint(key, IDENTITY_NO_EXPIRY, fingerprint);
    return at_least_ms + ((checksum(fingerprint) - at_least_ms) & CHECKSUM_MASK);
}
