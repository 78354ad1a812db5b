#include "adapters/p2p/record.h"

#include "log/hash.h"

enum { HEAD_LEN = 43, TRANSPORT_TCP = 1, TRANSPORT_RELAY = 2, RELAY_LEN = 32 + PEER_ADDRESS_LEN };

void peer_address_encode(const struct ip_port *a, uint8_t out[PEER_ADDRESS_LEN])
{
    memcpy(out, a->ip, 16);
    dsdn_store16(out + 16, a->port);
}

struct ip_port peer_address_decode(const uint8_t bytes[PEER_ADDRESS_LEN])
{
    struct ip_port a = {.port = dsdn_load16(bytes + 16)};
    memcpy(a.ip, bytes, 16);
    return a;
}

/* A peer whose address a proxy has hidden can be anywhere. */
bool peer_address_usable(const struct ip_port *a, enum ip_scope peer)
{
    return a->port && ip_scope(a) >= (peer == IP_INVALID ? IP_PUBLIC : peer);
}

static void digest_of(const uint8_t *bytes, size_t len, uint8_t digest[32])
{
    dsdn_tagged("dsdn/peer-record/1", bytes, len, digest);
}

size_t peer_record_sign(const struct peer_record *r, const struct dsdn_sign_key *key, uint8_t out[PEER_RECORD_MAX])
{
    uint8_t digest[32];
    size_t len = HEAD_LEN;
    uint32_t room = PEER_RECORD_ADDRESSES - r->relay_cnt, address_cnt = r->address_cnt < room ? r->address_cnt : room;
    memcpy(out, key->public_key, 32);
    dsdn_store64(out + 32, r->counter);
    out[40] = (uint8_t)r->role;
    out[41] = (uint8_t)r->class_;
    out[42] = (uint8_t)(address_cnt + r->relay_cnt);
    for (uint32_t i = 0; i < address_cnt; i++, len += 2 + PEER_ADDRESS_LEN) {
        out[len] = TRANSPORT_TCP;
        out[len + 1] = PEER_ADDRESS_LEN;
        peer_address_encode(&r->addresses[i], out + len + 2);
    }
    for (uint32_t i = 0; i < r->relay_cnt; i++, len += 2 + RELAY_LEN) {
        out[len] = TRANSPORT_RELAY;
        out[len + 1] = RELAY_LEN;
        memcpy(out + len + 2, r->relays[i].key, 32);
        peer_address_encode(&r->relays[i].address, out + len + 34);
    }
    digest_of(out, len, digest);
    dsdn_sign(key, digest, out + len);
    return len + DSDN_SIGNATURE_LEN;
}

const char *peer_record_decode(struct dsdn_view bytes, struct peer_record *r)
{
    const uint8_t *b = bytes.bytes;
    if (bytes.len < HEAD_LEN + DSDN_SIGNATURE_LEN) return "a record is too short";
    if (bytes.len > PEER_RECORD_MAX) return "a record is longer than 512 bytes";
    if (b[42] > PEER_RECORD_ADDRESSES) return "a record has more than 8 addresses";
    *r = (struct peer_record){.counter = dsdn_load64(b + 32), .role = ROLE_NONE, .class_ = CLASS_NONE};
    memcpy(r->key, b, 32);
    if (b[40] < ROLE_CNT) {
        if (!peer_class_fits(b[40], b[41])) return "the class of a record does not fit its role";
        r->role = (enum peer_role)b[40];
        r->class_ = (enum peer_class)b[41];
    }
    for (size_t i = 0, at = HEAD_LEN, end = bytes.len - DSDN_SIGNATURE_LEN; i < b[42]; i++, at += 2u + b[at + 1]) {
        if (end - at < 2 || end - at - 2 < b[at + 1]) return "an address of a record is cut short";
        if (b[at] == TRANSPORT_RELAY && b[at + 1] != RELAY_LEN) return "a relay of a record is not 50 bytes long";
        if (b[at] == TRANSPORT_RELAY && r->relay_cnt < PEER_RECORD_RELAYS) {
            memcpy(r->relays[r->relay_cnt].key, b + at + 2, 32);
            r->relays[r->relay_cnt++].address = peer_address_decode(b + at + 34);
        }
        if (b[at] != TRANSPORT_TCP) continue;
        if (b[at + 1] != PEER_ADDRESS_LEN) return "a TCP address of a record is not 18 bytes long";
        r->addresses[r->address_cnt++] = peer_address_decode(b + at + 2);
    }
    return NULL;
}

bool peer_record_verify(struct dsdn_view bytes)
{
    uint8_t digest[32];
    size_t len = bytes.len - DSDN_SIGNATURE_LEN;
    digest_of(bytes.bytes, len, digest);
    return dsdn_verify(NULL, bytes.bytes, digest, bytes.bytes + len);
}

bool peer_record_names(const struct peer_record *r, const struct ip_port *address)
{
    for (uint32_t i = 0; i < r->address_cnt; i++)
        if (ip_equal(&r->addresses[i], address)) return true;
    return false;
}
