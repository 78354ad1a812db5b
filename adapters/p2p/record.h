/* record.h: what a peer says about itself and signs, so that others can pass it on (docs/formats/peers.md). */
#ifndef DSDN_ADAPTERS_P2P_RECORD_H
#define DSDN_ADAPTERS_P2P_RECORD_H

#include "adapters/p2p/frame.h"
#include "log/sign.h"

enum { PEER_RECORD_MAX = 512, PEER_RECORD_ADDRESSES = 8 /* with the relays */, PEER_RECORD_RELAYS = 2, PEER_ADDRESS_LEN = 18 };

/* A node that takes connections for a peer which cannot be dialled (docs/formats/relays.md). */
struct peer_relay {
    uint8_t key[32];
    struct ip_port address;
};

struct peer_record {
    uint8_t key[32];
    uint64_t counter; /* the higher one wins */
    enum peer_role role;
    enum peer_class class_;
    uint32_t address_cnt;
    struct ip_port addresses[PEER_RECORD_ADDRESSES]; /* those for TLS over TCP */
    uint32_t relay_cnt;
    struct peer_relay relays[PEER_RECORD_RELAYS];
};

/* peer_record_sign returns the length.  r->key is not read.  Addresses that leave no room for the relays are left out. */
size_t peer_record_sign(const struct peer_record *r, const struct dsdn_sign_key *key, uint8_t out[PEER_RECORD_MAX]);
/* Returns NULL, or what is wrong with it.  It does not check the signature. */
const char *peer_record_decode(struct dsdn_view bytes, struct peer_record *r);
/* The bytes must have been decoded. */
bool peer_record_verify(struct dsdn_view bytes);
bool peer_record_names(const struct peer_record *r, const struct ip_port *address);

void peer_address_encode(const struct ip_port *a, uint8_t out[PEER_ADDRESS_LEN]);
struct ip_port peer_address_decode(const uint8_t bytes[PEER_ADDRESS_LEN]);
/* A private or loopback address means something only to peers that are at least as near. */
bool peer_address_usable(const struct ip_port *a, enum ip_scope peer);

#endif
