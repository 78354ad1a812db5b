/* Everything that the DHT reads.  The first byte chooses a request, or the response to a lookup of a record or a service.  With
 * bit 3 set, the value of a PUT is signed first, so that inputs get past the signature. */
#include "adapters/p2p/dht_private.h"
#include "adapters/p2p/transport.h"
#include "tests/fuzz/fuzz.h"

enum { FIND_NODE, GET, PUT, RECORD_RESPONSE, SERVICE_RESPONSE, CHOICES, SIGNED = 8, INPUT_MAX = 4000 };

static void *dial(void *self, struct swarm_peer *peer, const char **why)
{
    struct swarm_peer **first = self;
    (void)why;
    CHECK(ip_scope(&peer->address) == IP_PUBLIC);
    if (!*first) *first = peer;
    return peer;
}

static void ignore(void *self, void *link)
{
    (void)self, (void)link;
}

static const struct peer_record *record(void *self)
{
    static const struct peer_record none;
    (void)self;
    return &none;
}

static uint16_t reachable(void *self)
{
    (void)self;
    return P2P_PORT;
}

static void put(struct swarm_peer *peer, struct frame f, const uint8_t *body, size_t len)
{
    uint8_t head[FRAME_HEAD_LEN];
    f.len = (uint16_t)len;
    frame_encode(&f, head);
    swarm_input(peer, (struct dsdn_view){head, sizeof head});
    swarm_input(peer, (struct dsdn_view){body, len});
}

static void sign(const struct dsdn_sign_key *key, uint8_t *body, size_t len)
{
    uint8_t digest[32], *value = body + DHT_HEAD_LEN;
    struct dht_provider p;
    len -= DHT_HEAD_LEN;
    if (body[34] == DHT_SERVICE && dht_service_decode((struct dsdn_view){value, len}, &p)) {
        dht_service_sign(&p, body + 2, key, value);
        return;
    }
    memcpy(body + 2, key->public_key, 32);
    memcpy(value, key->public_key, 32);
    dsdn_tagged("dsdn/peer-record/1", value, len - 64, digest);
    dsdn_sign(key, digest, value + len - 64);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct dsdn_sign_key keys[2];
    if (dsdn_zero32(keys[1].public_key)) CHECK(!dsdn_sign_self_test(NULL));
    for (uint8_t i = 0; i < 2 && dsdn_zero32(keys[1].public_key); i++) dsdn_sign_key_from_seed(&keys[i], (const uint8_t[32]){i});
    if (!size || size > INPUT_MAX) return 0;
    struct swarm_peer *peer = NULL;
    const struct swarm_transport transport = {.dial = dial, .flush = ignore, .close = ignore, .self = &peer};
    const struct dht_options options = {.key = &keys[0], .record = record, .reachable = reachable};
    const struct hello hello = {.major = P2P_MAJOR, .class_ = CLASS_NONE, .capabilities = DHT_CAPABILITY};
    uint8_t in[INPUT_MAX], greeting[HELLO_MAX], choice = (data[0] & 7) % CHOICES;
    struct ip_port address;
    struct swarm *s;
    struct dht *d = NULL;
    memcpy(in, data, size);
    if (in[0] & SIGNED && choice == PUT && size >= 1 + DHT_HEAD_LEN + 96) sign(&keys[1], in + 1, size - 1);
    CHECK(!swarm_new(&(struct swarm_options){.key = {1}}, &transport, 1, 1000, &s, NULL) && !dht_open(s, &options, &d, NULL));
    swarm_tick(s);
    CHECK(ip_parse("11.0.0.1", P2P_PORT, &address) && swarm_dial(s, &address, NULL));
    swarm_connected(peer, keys[1].public_key);
    put(peer, (struct frame){.kind = KIND_HELLO}, greeting, hello_encode(&hello, greeting));
    if (choice <= PUT) {
        put(peer, (struct frame){.kind = KIND_FIND_NODE + choice, .request = 1}, in + 1, size - 1);
    } else {
        const struct dht_lookup *l = choice == RECORD_RESPONSE ? dht_find_record(d, (const uint8_t[32]){2}) : dht_find_service(d, "s3");
        in[0] = SWARM_OK;
        put(peer, (struct frame){.kind = KIND_DHT_GET, .request = 1, .response = true}, in, size);
        CHECK(!dht_result(l)->found); /* the input has no true signature */
    }
    swarm_tick(s);
    for (uint32_t i = 0; i < d->value_cnt; i++) {
        const struct dht_value *v = d->values[i];
        const struct dsdn_view bytes = {v->bytes, v->len};
        CHECK(v->scope == IP_PUBLIC && (v->type == DHT_RECORD ? peer_record_verify(bytes) : dht_service_verify(bytes, v->target)));
    }
    dht_close(d);
    swarm_free(s);
    return 0;
}
