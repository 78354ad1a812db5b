/* Everything that discovery reads.  The first byte chooses: a message of a linked peer, peers.dat in either form, or the name of a
 * static peer.  With bit 3 set, the record at the end of a message is signed first, so that inputs get past the signature. */
#include "adapters/p2p/discovery.h"
#include "adapters/p2p/transport.h"
#include "tests/fuzz/fuzz.h"

enum { RECORD, PEER, GET_PEERS, RESPONSE, FILE_BYTES, FILE_JSON, NAME, SIGNED = 8, ENTRY_HEAD_LEN = 24, INPUT_MAX = 4000 };

static void *dial(void *self, struct swarm_peer *peer, const char **why)
{
    (void)why;
    return *(struct swarm_peer **)self = peer;
}

static void ignore(void *self, void *link)
{
    (void)self, (void)link;
}

/* Every book can be written and read again. */
static void check_book(struct book *b)
{
    struct dsdn_buffer file = {NULL, 0, 0};
    struct book again;
    CHECK(!book_encode(b, &file, NULL) && !book_decode((struct dsdn_view){file.bytes, file.len}, &again, NULL));
    CHECK(again.cnt <= b->cnt);
    free(book_to_json(&again));
    book_clear(&again);
    book_clear(b);
    dsdn_buffer_free(&file);
}

static void put(struct swarm_peer *peer, struct frame f, const uint8_t *body, size_t len)
{
    uint8_t head[FRAME_HEAD_LEN];
    f.len = (uint16_t)len;
    frame_encode(&f, head);
    swarm_input(peer, (struct dsdn_view){head, sizeof head});
    swarm_input(peer, (struct dsdn_view){body, len});
}

static void sign(const struct dsdn_sign_key *key, uint8_t *record, size_t len)
{
    uint8_t digest[32];
    memcpy(record, key->public_key, 32);
    dsdn_tagged("dsdn/peer-record/1", record, len - 64, digest);
    dsdn_sign(key, digest, record + len - 64);
}

/* `in` holds the choice, and then the body. */
static void message(uint8_t *in, size_t size)
{
    static const struct frame frames[] = {{.kind = KIND_RECORD},
                                          {.kind = KIND_PEER},
                                          {.kind = KIND_GET_PEERS, .lane = LANE_BULK, .request = 1},
                                          {.kind = KIND_GET_PEERS, .lane = LANE_BULK, .request = 1, .response = true}};
    static struct dsdn_sign_key keys[2];
    for (uint8_t i = 0; i < 2 && dsdn_zero32(keys[1].public_key); i++) dsdn_sign_key_from_seed(&keys[i], (const uint8_t[32]){i});
    struct swarm_peer *peer = NULL;
    struct book book = {.cnt = 0};
    const struct swarm_transport transport = {.dial = dial, .flush = ignore, .close = ignore, .self = &peer};
    const struct swarm_options ours = {.key = {1}};
    const struct discovery_options options = {.book = &book, .key = &keys[0]};
    const struct hello hello = {.major = P2P_MAJOR, .role = ROLE_STORAGE};
    struct swarm *s;
    struct discovery *d;
    uint8_t greeting[HELLO_MAX], choice = in[0] & 3;
    size_t at = choice == RECORD ? 1 : 1 + ENTRY_HEAD_LEN;
    if (in[0] & SIGNED && size >= at + 96) sign(&keys[choice == RECORD], in + at, size - at);
    CHECK(!swarm_new(&ours, &transport, 1, 1000, &s, NULL));
    CHECK(!discovery_open(s, &options, &d, NULL));
    CHECK(!discovery_add_static(d, "11.0.0.1", NULL));
    swarm_tick(s);
    swarm_connected(peer, keys[1].public_key);
    put(peer, (struct frame){.kind = KIND_HELLO}, greeting, hello_encode(&hello, greeting));
    in[0] = SWARM_OK;
    put(peer, frames[choice], in + (choice != RESPONSE), size - (choice != RESPONSE));
    swarm_tick(s);
    for (uint32_t i = 0; i < book.cnt; i++) {
        const struct book_entry *e = book.entries[i];
        CHECK(ip_scope(&e->address) == IP_PUBLIC);
        CHECK(!e->record || peer_record_verify((struct dsdn_view){e->record, e->record_len}));
    }
    discovery_close(d);
    swarm_free(s);
    check_book(&book);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static bool ready;
    uint8_t in[INPUT_MAX + 32];
    struct book book;
    struct peer_name name;
    if (!ready) CHECK(ready = !dsdn_sign_self_test(NULL));
    if (!size || size > INPUT_MAX) return 0;
    memcpy(in, data, size);
    if ((in[0] & 7) <= RESPONSE) {
        message(in, size);
    } else if ((in[0] & 7) == FILE_BYTES) {
        dsdn_sha256(in + 1, size - 1, in + size);
        if (!book_decode((struct dsdn_view){in + 1, size - 1 + 32}, &book, NULL)) check_book(&book);
    } else if ((in[0] & 7) == FILE_JSON) {
        if (!book_from_json((struct dsdn_view){data + 1, size - 1}, &book, NULL)) check_book(&book);
    } else {
        in[size] = 0;
        if (!peer_name_parse((const char *)in + 1, &name, NULL)) CHECK(name.address.port && name.numeric == !name.host[0]);
    }
    return 0;
}
