/* Pieces of published checkpoints (docs/formats/peers.md, "The log"). */
#include "tests/support/heights_net.h"

#include "adapters/p2p/log_exchange.h"

enum { FILE_LEN = PUBLISHED_PIECE + 1000, NEXT = 4001 };

static uint8_t file[FILE_LEN];

static bool read_published(void *self, uint64_t next, uint64_t offset, uint8_t *out, size_t *len)
{
    (void)self;
    if (next != NEXT || offset > FILE_LEN) return false;
    *len = FILE_LEN - offset < PUBLISHED_PIECE ? FILE_LEN - offset : PUBLISHED_PIECE;
    memcpy(out, file + offset, *len);
    return true;
}

static enum log_download_state fetch(struct log_exchange *x, struct swarm_peer *link, uint64_t next,
                                     uint64_t offset)
{
    log_ask_published(x, link, next, offset, 60000);
    while (x->piece_state == LOG_RUNNING) peer_net_run(net, 10);
    return x->piece_state;
}

static void a_checkpoint_travels_compressed(void **state)
{
    static const uint64_t offsets[] = {0, PUBLISHED_PIECE, FILE_LEN};
    for (size_t i = 0; i < FILE_LEN; i++) file[i] = (uint8_t)(i % 251);
    net = peer_net_new(1);
    struct peer_host *server = peer_net_add(net, "12.0.0.1", NULL);
    struct peer_host *auditor = peer_net_add(net, "13.0.0.1", NULL);
    struct log_exchange serving = {.swarm = server->swarm, .read_published = read_published};
    struct log_exchange x = {.swarm = auditor->swarm};
    assert_int_equal(swarm_add(server->swarm, &log_protocol, &serving, NULL), DSDN_OK);
    assert_int_equal(swarm_add(auditor->swarm, &log_protocol, &x, NULL), DSDN_OK);
    struct swarm_peer *link = peer_net_link(auditor, server);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(fetch(&x, link, NEXT, offsets[i]), LOG_COMPLETE);
        assert_int_equal(x.piece.len, (i < 2 ? offsets[i + 1] : FILE_LEN) - offsets[i]);
        if (x.piece.len) assert_memory_equal(x.piece.bytes, file + offsets[i], x.piece.len);
    }
    assert_int_equal(fetch(&x, link, NEXT + 1, 0), LOG_FAILED);
    assert_in_range(link->received, 1, FILE_LEN / 10);
    log_download_end(&x);
    (void)end(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_checkpoint_travels_compressed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
