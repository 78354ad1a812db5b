/* discovery_rig.h: discovery on a swarm whose peers the test plays. */
#ifndef DSDN_TESTS_ADAPTERS_P2P_DISCOVERY_RIG_H
#define DSDN_TESTS_ADAPTERS_P2P_DISCOVERY_RIG_H

#include "adapters/p2p/discovery_private.h"
#include "tests/support/peer_wire.h"

static struct discovery *discovery;
static struct book book;
static struct dsdn_sign_key own_key;

static inline struct dsdn_sign_key key_of(uint8_t seed)
{
    struct dsdn_sign_key key;
    dsdn_sign_key_from_seed(&key, (const uint8_t[32]){seed});
    return key;
}

static inline struct ip_port address_of(const char *text)
{
    struct ip_port a;
    assert_true(ip_parse(text, 7, &a));
    return a;
}

static inline int listen_at(const char *address)
{
    const struct discovery_options options = {.book = &book, .key = &own_key, .bound = address_of(address)};
    struct swarm_options swarm = {.port = options.bound.port};
    own_key = key_of(0);
    memcpy(swarm.key, own_key.public_key, 32);
    book = (struct book){.cnt = 0};
    wire_open(&swarm);
    return discovery_open(wire.swarm, &options, &discovery, NULL);
}

static inline int set_up(void **state)
{
    (void)state;
    return listen_at("::");
}

static inline int tear_down(void **state)
{
    (void)state;
    discovery_close(discovery);
    wire_close();
    book_clear(&book);
    return 0;
}

static inline void restart_at(const char *address)
{
    assert_false(tear_down(NULL) || listen_at(address));
}

/* Port 0 keeps an inbound peer out of the book until it sends a record. */
static inline struct far *signer(uint8_t seed, const char *address)
{
    const struct dsdn_sign_key key = key_of(seed);
    struct far *far = far_new(address);
    memcpy(far->key, key.public_key, 32);
    far->address.port = 7;
    far->hello.port = 0;
    return far;
}

/* second may be NULL. */
static inline struct dsdn_view record_of(uint8_t seed, uint64_t counter, const char *first,
                                         const char *second)
{
    static uint8_t bytes[PEER_RECORD_MAX];
    const struct dsdn_sign_key key = key_of(seed);
    struct peer_record r = {.counter = counter,
                            .role = ROLE_STORAGE,
                            .class_ = CLASS_DATACENTER,
                            .address_cnt = 1,
                            .addresses = {address_of(first)}};
    if (second) r.addresses[r.address_cnt++] = address_of(second);
    return (struct dsdn_view){bytes, peer_record_sign(&r, &key, bytes)};
}

/* An entry of the exchange, with the record's first address. */
static inline struct dsdn_view offer_of(struct dsdn_view record, uint32_t seen_s)
{
    return BODY(BYTES(record.bytes + 45, 18), U32(seen_s), U16(record.len), VIEW(record));
}

static inline struct book_entry *entry_of(uint8_t seed)
{
    const struct dsdn_sign_key key = key_of(seed);
    return book_find(&book, key.public_key);
}

/* A peer that has just answered, and is not dialled again. */
static inline struct book_entry *add_reached(uint8_t seed, const char *address)
{
    const struct dsdn_view record = record_of(seed, 1, address, NULL);
    struct book_entry added = {.address = address_of(address), .role = ROLE_STORAGE, .retry_ms = UINT64_MAX};
    memcpy(added.key, record.bytes, 32);
    struct book_entry *e = book_connected(&book, &added, true, discovery_seconds(discovery));
    assert_true(book_set_record(&book, e, record));
    return e;
}

static inline bool is_at(const struct ip_port *a, const char *text)
{
    const struct ip_port expected = address_of(text);
    return ip_equal(a, &expected);
}

#endif
