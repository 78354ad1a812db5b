/* Heights between peers: the input damages what an honest peer sends, and adds messages in both directions.  Whatever the reader
 * then delivers is the chain's (chain_peer_turn). */
#include "tests/fuzz/fuzz.h"

#include "tests/support/proof_chain.h"

enum { HEIGHTS = 12, STEPS_MAX = 64 };

/* Changes a byte of the next packet that is on the way to a host. */
static void damage(struct peer_net *net, const struct peer_host *to, size_t offset, uint8_t mask)
{
    uint32_t at = net->stream_cnt;
    for (struct peer_stream *s; (s = peer_net_next_busy(net, &at));)
        for (struct peer_end *e = s->ends; e < s->ends + 2; e++)
            if (e->host == to && e->first) e->first->bytes[offset % e->first->len] ^= mask;
}

static void inject(const struct chain_peer *from, uint8_t kind, struct dsdn_view body)
{
    struct swarm_peer *link = swarm_next(from->host->swarm, NULL);
    if (link && kind == 0x20) (void)swarm_send(link, kind, body);
    if (link && kind != 0x20) (void)swarm_request(link, kind, body, 1000, 0);
}

/* Each operation is a byte, a length and so many bytes. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct proof_chain *chain;
    if (!size) return 0;
    if (!chain) {
        struct dsdn_devnet_config config = proof_chain_config();
        CHECK(!dsdn_sign_self_test(NULL));
        chain = proof_chain_new(NULL, &config, HEIGHTS);
        proof_chain_grow(chain, HEIGHTS, 4, 700);
    }
    struct peer_net *net = peer_net_new(1);
    struct chain_peer *maker = chain_peer_new(peer_net_add(net, "11.1.0.1", NULL), NULL);
    struct chain_peer *reader = chain_peer_new(peer_net_add(net, "11.2.0.1", NULL), NULL);
    chain_peer_read_node(maker, chain, 1);
    chain_peer_turn(maker);
    chain_peer_read_peers(reader, chain, 1 + data[0] % HEIGHTS, 1 + data[0] / 16 % HEIGHTS);
    CHECK(peer_net_link(reader->host, maker->host));
    for (size_t at = 1, steps = 0; steps < STEPS_MAX && at + 2 <= size && data[at + 1] <= size - at - 2; at += 2 + (size_t)data[at + 1], steps++) {
        const struct dsdn_view body = {data + at + 2, data[at + 1]};
        uint8_t operation = data[at] % 8;
        if (operation == 0) inject(maker, 0x20, body);
        if (operation >= 1 && operation <= 4) inject(reader, (uint8_t)(0x20 + operation), body);
        for (size_t i = 0; operation == 5 && i + 3 <= body.len; i += 3) damage(net, reader->host, dsdn_load16(body.bytes + i), body.bytes[i + 2]);
        chain_peer_turn(reader);
        peer_net_run(net, operation == 7 ? 300 : 10);
    }
    chain_peer_free(reader);
    chain_peer_free(maker);
    peer_net_free(net);
    return 0;
}
