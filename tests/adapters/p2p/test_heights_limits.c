/* Celestia heights: the memory, time and bandwidth that a peer can take from others. */
#include "tests/support/heights_net.h"

#include <zstd.h>

/* ---- from a reader ---- */

/* A peer that sends proofs of endless length, in full pieces. */
static void send_piece(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    static uint8_t body[RESPONSE_FULL];
    dsdn_store32(body, *(const uint32_t *)self);
    dsdn_store32(body + 4, sizeof body - ENTRY_FIXED);
    swarm_respond(peer, m->kind, m->request, SWARM_OK, (struct dsdn_view){body, sizeof body});
}

static void an_endless_proof_is_overtaken_and_a_longer_one_banned(void **state)
{
    (void)state;
    static struct swarm_protocol endless = {.message = send_piece};
    static uint32_t total;
    endless.kinds = heights_protocol.kinds;
    for (total = 160 << 20; total <= (160 << 20) + 1; total++) {
        struct chain_peer *honest = maker_of(shared, 1280, 1290), *joined = reader_of(shared, 1280, 1280);
        struct chain_peer liar = {.host = peer_net_add(net, total % 2 ? "12.0.0.1" : "13.0.0.1", NULL)};
        assert_int_equal(swarm_add(liar.host->swarm, &endless, &total, NULL), DSDN_OK);
        dial(joined, honest);
        read_to(joined, 1290, 1000);
        assert_non_null(peer_net_link(joined->host, liar.host));
        claim(&liar, joined, 1, PAST);
        run(300);
        honest->node->last = 0;
        assert_in_range(read_to(joined, PAST, 5000), 1, 2100);
        run(500);
        assert_int_equal(has_banned(joined, &liar), total % 2);
        assert_in_range(status_of(joined).received_bytes, 1, 32 << 20);
    }
}

static size_t bytes_in_pieces(const struct chain_peer *p)
{
    size_t all = 0;
    for (const struct swarm_peer *peer = NULL; (peer = swarm_next(p->host->swarm, peer));) all += heights_peer_of(peer)->transfer.pieces.len;
    return all;
}

/* Returns the most that the reader has held of two proofs of that length, which begin a moment apart. */
static size_t most_in_pieces(uint32_t total, bool outbound)
{
    static struct swarm_protocol endless = {.message = send_piece};
    static uint32_t claimed;
    struct chain_peer *joined = reader_of(shared, 1290, 1290), liars[2];
    size_t most = 0;
    endless.kinds = heights_protocol.kinds;
    claimed = total;
    dial(joined, maker_of(shared, 1290, 1290));
    read_to(joined, 1290, 1000);
    for (uint32_t i = 0; i < 2; i++) {
        char address[32];
        snprintf(address, sizeof address, "12.%u.%u.1", peer_cnt, i);
        liars[i].host = peer_net_add(net, address, NULL);
        assert_int_equal(swarm_add(liars[i].host->swarm, &endless, &claimed, NULL), DSDN_OK);
        assert_non_null(outbound ? peer_net_link(joined->host, liars[i].host) : peer_net_link(liars[i].host, joined->host));
    }
    for (uint32_t i = 0; i < 2; i++) claim(&liars[i], joined, 1291, 1291);
    for (int i = 0; i < 3000 && swarm_count(joined->host->swarm) == 3 && bytes_in_pieces(joined) + 4 * BULK_MAX > most; i++) {
        run(1);
        if (bytes_in_pieces(joined) > most) most = bytes_in_pieces(joined);
    }
    for (uint32_t i = 0; i < 2; i++) peer_host_stop(liars[i].host);
    return most;
}

static void unfinished_proofs_are_bounded(void **state)
{
    (void)state;
    assert_in_range(most_in_pieces(160 << 20, true), 190 << 20, 192 << 20);
    assert_in_range(most_in_pieces(32 << 20, false), 30 << 20, 32 << 20);
    assert_int_equal(most_in_pieces((32 << 20) + 1, false), 0);
}

static void the_window_holds_32_mib_and_the_wanted_height(void **state)
{
    (void)state;
    struct peer_reader *r = reader_of(shared, 1, 1)->heights->reader;
    static const struct {
        uint64_t height;
        size_t len;
        bool held;
    } arrivals[] = {{2, HELD_LIMIT - 2001, true}, {3, 2000, true}, {4, 2000, true}, {5, 2000, false}, {1, 2000, true}};
    uint8_t *padded = calloc(1, HELD_LIMIT);
    for (size_t i = 0; i < sizeof arrivals / sizeof *arrivals; i++) {
        struct dsdn_view proof = proof_chain_at(shared, arrivals[i].height)->proof;
        memcpy(padded, proof.bytes, proof.len);
        assert_true(verify_take_proof(r, 1, arrivals[i].height, (struct dsdn_view){padded, arrivals[i].len}, (struct dsdn_view){NULL, 0}));
        assert_int_equal(slot_at(r, arrivals[i].height) != NULL, arrivals[i].held);
    }
    free(padded);
}

static void ignore(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    (void)self, (void)peer, (void)m;
}

/* Each is asked for the next height in turn, never responds, and keeps its link busy. */
static void strangers_cannot_reserve_a_height(void **state)
{
    (void)state;
    static const struct swarm_kind noise[] = {{0x7f, LANE_BULK, 20000, 0, false}, {0, LANE_CONTROL, 0, 0, false}};
    static const struct swarm_protocol noisy = {.kinds = noise};
    static struct swarm_protocol mute;
    static const uint8_t bytes[20000];
    struct chain_peer *honest = maker_of(shared, 1290, 1290), *joined = reader_of(shared, 1290, 1290), liars[5];
    mute = (struct swarm_protocol){.kinds = heights_protocol.kinds, .message = ignore};
    dial(joined, honest);
    read_to(joined, 1290, 1000);
    for (uint32_t cnt = 0, i = 0; i < 90; i++) {
        if (i % 21 == 0) {
            char address[32];
            snprintf(address, sizeof address, "12.%u.0.1", cnt);
            liars[cnt].host = peer_net_add(net, address, NULL);
            assert_false(swarm_add(liars[cnt].host->swarm, &mute, NULL, NULL) || swarm_add(liars[cnt].host->swarm, &noisy, NULL, NULL));
            assert_non_null(peer_net_link(liars[cnt].host, joined->host));
            claim(&liars[cnt++], joined, 1291, 1291);
        }
        for (uint32_t j = 0; j < cnt; j++) (void)swarm_send(swarm_next(liars[j].host->swarm, NULL), 0x7f, (struct dsdn_view){bytes, sizeof bytes});
        if (i == 60) honest->node->last = 0;
        run(100);
    }
    assert_true(dsdn_da_wanted(joined->da) > PAST);
}

/* ---- from a server ---- */

static struct swarm_response last_response;

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    (void)self, (void)peer;
    last_response = *r;
}

static enum swarm_status ask(struct swarm_peer *peer, uint8_t kind, uint64_t from, uint32_t count)
{
    uint8_t body[REQUEST_LEN] = {0};
    dsdn_store64(body, from);
    dsdn_store32(body + 12, count);
    assert_true(swarm_request(peer, kind, (struct dsdn_view){body, sizeof body}, 60000, 0));
    for (last_response.kind = 0; last_response.kind != kind;) run(1);
    return last_response.status;
}

static void new_heights_are_free_once(void **state)
{
    (void)state;
    static struct swarm_protocol asker = {.response = on_response};
    struct chain_peer *maker = maker_of(shared, 1, 1000);
    struct peer_host *stranger = peer_net_add(net, "12.0.0.1", NULL);
    asker.kinds = heights_protocol.kinds;
    assert_int_equal(swarm_add(stranger->swarm, &asker, NULL, NULL), DSDN_OK);
    struct swarm_peer *link = peer_net_link(stranger, maker->host);
    assert_int_equal(ask(link, KIND_RECENT, 1000, 1), SWARM_REFUSED);
    assert_int_equal(ask(link, KIND_RECENT, 1001, 1), SWARM_NOT_FOUND);
    maker->node->last = 1100;
    run(100);
    assert_int_equal(ask(link, KIND_RECENT, 1100 - RECENT_HEIGHTS, 1), SWARM_REFUSED);
    assert_int_equal(ask(link, KIND_RECENT, 1101 - RECENT_HEIGHTS, 10), SWARM_OK);
    assert_int_equal(ask(link, KIND_RECENT, 1110 - RECENT_HEIGHTS, 10), SWARM_REFUSED);
    assert_int_equal(ask(link, KIND_RECENT, 1111 - RECENT_HEIGHTS, 1), SWARM_OK);
    assert_int_equal(ask(link, KIND_PROOFS, UINT64_MAX, UINT32_MAX), SWARM_NOT_FOUND);
    uint64_t served = status_of(maker).served;
    assert_int_equal(ask(link, KIND_PROOFS, 1, UINT32_MAX), SWARM_OK);
    assert_int_equal(status_of(maker).served - served, PROOFS_MAX);
}

/* The maker's budget for history is spent by a stranger for the next 5 s and more. */
static void the_head_does_not_wait_behind_history(void **state)
{
    (void)state;
    static struct swarm_protocol asker = {.response = on_response};
    struct chain_peer *maker = peers[peer_cnt++] = chain_peer_new(peer_net_add(net, "11.99.0.1", &(struct swarm_options){.serve_mbit = 1}), NULL);
    struct peer_host *stranger = peer_net_add(net, "12.0.0.1", NULL);
    asker.kinds = heights_protocol.kinds;
    assert_int_equal(swarm_add(stranger->swarm, &asker, NULL, NULL), DSDN_OK);
    chain_peer_read_node(maker, shared, 1);
    maker->node->last = 1290;
    struct chain_peer *joined = reader_of(shared, 1290, 1290);
    dial(joined, maker);
    read_to(joined, 1290, 3000);
    assert_int_equal(ask(peer_net_link(stranger, maker->host), KIND_PROOFS, 1, PROOFS_MAX), SWARM_OK);
    maker->node->last = 0;
    assert_in_range(read_to(joined, PAST, 20000), 1, 100);
}

static uint8_t received[RESPONSE_MAX];
static size_t received_len;

static void keep_response(void *self, struct swarm_peer *peer, const struct swarm_response *response)
{
    received_len = response->body.len;
    if (received_len) memcpy(received, response->body.bytes, received_len);
    on_response(self, peer, response);
}

static void packed_proofs_are_the_same_and_cost_a_quarter_at_least(void **state)
{
    (void)state;
    static struct swarm_protocol asker = {.response = keep_response};
    static uint8_t plain[RESPONSE_MAX], unpacked[RESPONSE_MAX];
    struct chain_peer *maker = peers[peer_cnt++] = chain_peer_new(peer_net_add(net, "11.99.0.1", &(struct swarm_options){.serve_mbit = 8}), NULL);
    struct peer_host *stranger = peer_net_add(net, "12.0.0.1", NULL);
    asker.kinds = heights_protocol.kinds;
    assert_int_equal(swarm_add(stranger->swarm, &asker, NULL, NULL), DSDN_OK);
    const struct dsdn_devnet_config config = proof_chain_config();
    chain = proof_chain_new(net, &config, 32);
    proof_chain_grow(chain, 32, 1, 20000); /* blobs that compress very well */
    chain_peer_read_node(maker, chain, 1);
    run(100);
    struct swarm_peer *link = peer_net_link(stranger, maker->host);
    assert_int_equal(ask(link, KIND_PROOFS, 1, PROOFS_MAX), SWARM_OK);
    size_t len = received_len;
    memcpy(plain, received, len);
    assert_int_equal(ask(link, KIND_PACKED, UINT64_MAX, 1), SWARM_NOT_FOUND);
    uint64_t began_ms = net->now_ms;
    for (int i = 0; i < 12; i++) assert_int_equal(ask(link, KIND_PACKED, 1, PROOFS_MAX), SWARM_OK);
    assert_int_equal(ZSTD_decompress(unpacked, sizeof unpacked, received, received_len), len);
    assert_memory_equal(unpacked, plain, len);
    assert_in_range(received_len, 1, len / 6);
    /* 1,000 bytes a millisecond, after those of one second; the last response is paid for afterwards. */
    assert_in_range(net->now_ms - began_ms, (len + 11 * (len / 4)) / 1000 - 1100, 12 * (len / 4) / 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_endless_proof_is_overtaken_and_a_longer_one_banned),
        TEST(unfinished_proofs_are_bounded),
        TEST(the_window_holds_32_mib_and_the_wanted_height),
        TEST(strangers_cannot_reserve_a_height),
        TEST(new_heights_are_free_once),
        TEST(packed_proofs_are_the_same_and_cost_a_quarter_at_least),
        TEST(the_head_does_not_wait_behind_history),
    };
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, free_shared);
}
