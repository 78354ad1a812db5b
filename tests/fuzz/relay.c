/* Relays: the input is tried as the opening of a circuit, as what follows it, and as each message of adapters/p2p/reach.h. */
#include "tests/fuzz/fuzz.h"

#include "adapters/p2p/reach.h"
#include "net/link/circuit.h"
#include "tests/support/peer_net.h"

/* A relay reads just as many bytes as are asked for, and must come to the same result as with all of them. */
static void check_opening(const uint8_t *data, size_t size)
{
    size_t have = 0, wanted;
    while ((wanted = circuit_opening_len(data, have)) > have && have < size) {
        CHECK(wanted <= CIRCUIT_OPENING_MAX);
        have = wanted < size ? wanted : size;
    }
    CHECK(wanted == circuit_opening_len(data, size));
}

static void check_records(const uint8_t *data, size_t size)
{
    struct circuit_records whole = {.left = 0}, pieces = whole;
    bool passes = true;
    for (size_t at = 0; at < size && passes; at += 3) passes = circuit_records_pass(&pieces, data + at, size - at < 3 ? size - at : 3);
    CHECK(passes == circuit_records_pass(&whole, data, size) && whole.left == pieces.left);
}

static struct dsdn_view input;

static void on_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    (void)self;
    if (m->request) swarm_respond(peer, m->kind, m->request, SWARM_OK, input);
}

static bool is_registered(void *self, const uint8_t key[32])
{
    (void)self, (void)key;
    return true;
}

static void on_called(void *self, const struct peer_relay *relay, const uint8_t token[REACH_TOKEN_LEN], const struct ip_port *caller)
{
    (void)self, (void)relay, (void)token;
    CHECK(ip_scope(caller) == IP_PUBLIC);
}

static void check_messages(void)
{
    static const struct swarm_kind kinds[] = {{KIND_DIAL_BACK, LANE_CONTROL, 128, 128, false},
                                              {KIND_RESERVE, LANE_CONTROL, 128, 128, false},
                                              {KIND_CIRCUIT, LANE_CONTROL, 128, 128, false},
                                              {0, LANE_CONTROL, 0, 0, false}};
    static const struct swarm_protocol liar = {.kinds = kinds, .message = on_message};
    struct reach *r;
    struct peer_net *net = peer_net_new(1);
    struct peer_host *node = peer_net_add(net, "11.1.0.1", NULL), *other = peer_net_add(net, "11.2.0.1", NULL);
    CHECK(!reach_open(node->swarm, &(struct reach_options){.is_registered = is_registered, .called = on_called}, &r, NULL));
    CHECK(!swarm_add(other->swarm, &liar, NULL, NULL) && swarm_dial(node->swarm, &other->address, NULL));
    net->step_ms = 100;
    peer_net_run(net, 3000);
    struct swarm_peer *peer = swarm_next(other->swarm, NULL);
    for (uint8_t kind = KIND_DIAL_BACK; peer && kind <= KIND_CIRCUIT; kind++) {
        (void)swarm_request(peer, kind, input, 1000, 0);
        (void)swarm_send(peer, kind, input);
    }
    peer_net_run(net, 500);
    CHECK(reach_status(r)->reached <= reach_status(r)->asked && reach_status(r)->relay_cnt <= 1);
    reach_close(r);
    peer_net_free(net);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    input = (struct dsdn_view){data, size};
    check_opening(data, size);
    check_records(data, size);
    if (size <= 64) check_messages();
    return 0;
}
