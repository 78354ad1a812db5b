/* Any bytes on a peer link, from HELLO on, in pieces whose size the first byte chooses.  The link may end; nothing else may happen. */
#include "tests/support/peer_net.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void echo(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    (void)self;
    swarm_respond(peer, m->kind, m->request, SWARM_OK, m->body);
    (void)swarm_request(peer, m->kind, m->body, 100, 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct swarm_kind kinds[] = {
        {0x10, LANE_GOSSIP, 1000, 1000, false}, {0x11, LANE_BULK, 16, 1000, true}, {0, LANE_CONTROL, 0, 0, false}};
    static const struct swarm_protocol protocol = {.kinds = kinds, .message = echo};
    static const uint8_t key[32] = {7};
    static bool tested;
    if (!tested && dsdn_sign_self_test(NULL)) abort();
    tested = true;
    if (!size) return 0;
    struct peer_net *net = peer_net_new(1);
    struct peer_host *host = peer_net_add(net, "11.1.0.1", NULL);
    if (swarm_add(host->swarm, &protocol, NULL, NULL)) abort();
    const struct peer_end *end = peer_net_raw(host, key, "11.2.0.1")->other;
    for (size_t at = 1, piece = 1 + (size_t)data[0]; at < size && end->peer; at += piece) {
        swarm_input(end->peer, (struct dsdn_view){data + at, size - at < piece ? size - at : piece});
        peer_net_run(net, 10);
    }
    peer_net_free(net);
    return 0;
}
