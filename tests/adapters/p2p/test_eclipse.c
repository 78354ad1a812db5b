/* An attacker with 64 groups and 90 % of all addresses, against 1,000 restarts of one peer.  The attacker came first, fills the
 * tried buckets, has the best scores and always answers.  Honest peers answer three times out of four, and the anchors are lost
 * at every restart. */
#include "tests/support/discovery_net.h"

enum { HOSTILE_GROUPS = 64, HOSTILE = 2700, HONEST = 300, HONEST_SOURCES = 16, RESTARTS = 1000 };

static struct swarm_peer *dialled[64];
static uint32_t dialled_cnt;

static void *dial(void *self, struct swarm_peer *peer, const char **why)
{
    (void)self, (void)why;
    return dialled[dialled_cnt++] = peer;
}

static void ignore(void *self, void *link)
{
    (void)self, (void)link;
}

static bool is_hostile(const struct ip_port *a)
{
    return a->ip[12] == 20 && a->ip[13] < HOSTILE_GROUPS;
}

static void answer(struct swarm *s, struct swarm_peer *peer)
{
    uint8_t bytes[FRAME_HEAD_LEN + HELLO_MAX], key[32];
    const struct hello h = {.major = P2P_MAJOR, .role = ROLE_STORAGE};
    const struct frame f = {.kind = KIND_HELLO, .len = (uint16_t)hello_encode(&h, bytes + FRAME_HEAD_LEN)};
    if (!is_hostile(&peer->address) && !swarm_random(s, 4)) {
        swarm_closed(peer, "Connection refused");
        return;
    }
    frame_encode(&f, bytes);
    swarm_connected(peer, memcpy(key, peer->key, 32));
    swarm_input(peer, (struct dsdn_view){bytes, FRAME_HEAD_LEN + (size_t)f.len});
}

/* Returns the number of honest links. */
static uint32_t restart(struct book *book, uint32_t nth)
{
    const struct swarm_transport transport = {.dial = dial, .flush = ignore, .close = ignore};
    const struct discovery_options options = {.book = book};
    struct swarm_options ours = {.key = {1}, .role = ROLE_STORAGE};
    struct swarm *s;
    struct discovery *d;
    uint32_t honest = 0;
    dsdn_store32(ours.secret, nth);
    memset(book->anchors, 0, sizeof book->anchors);
    for (uint32_t i = 0; i < book->cnt; i++) book->entries[i]->retry_ms = book->entries[i]->attempts = 0;
    assert_int_equal(swarm_new(&ours, &transport, 1, PEER_NET_EPOCH_MS + nth * UINT64_C(60000), &s, NULL), 0);
    assert_int_equal(discovery_open(s, &options, &d, NULL), 0);
    while (swarm_count(s) < DISCOVERY_OUTBOUND) {
        dialled_cnt = 0;
        swarm_tick(s);
        assert_int_not_equal(dialled_cnt, 0);
        for (uint32_t i = 0; i < dialled_cnt; i++) answer(s, dialled[i]);
    }
    for (const struct swarm_peer *p = swarm_next(s, NULL); p; p = swarm_next(s, p)) honest += !is_hostile(&p->address);
    discovery_close(d);
    swarm_free(s);
    return honest;
}

static void few_restarts_end_in_an_eclipse(void **state)
{
    struct book book = {.secret = {1}};
    uint32_t eclipsed = 0, honest = 0;
    (void)state;
    for (uint32_t i = 0; i < HOSTILE; i++) {
        struct book_entry e = made_up(i % HOSTILE_GROUPS, i, i / HOSTILE_GROUPS % HOSTILE_GROUPS);
        e.successes = 1000;
        (void)book_connected(&book, &e, true, NOW_S);
    }
    for (uint32_t i = 0; i < HONEST; i++) {
        const struct book_entry e = made_up(HOSTILE_GROUPS + i, 1, 1000 + i % HONEST_SOURCES);
        (void)book_add(&book, &e, NOW_S);
    }
    for (uint32_t i = 0; i < RESTARTS; i++) {
        uint32_t links = restart(&book, i);
        eclipsed += !links;
        honest += links;
    }
    print_message("eclipsed in %u of %u restarts; %u of %u links were honest\n", eclipsed, RESTARTS, honest, 8 * RESTARTS);
    assert_in_range(eclipsed, 0, 10);
    book_clear(&book);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(few_restarts_end_in_an_eclipse)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
