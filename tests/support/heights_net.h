/* heights_net.h: peers that exchange the heights of a chain with real proofs (proof_chain.h), on a simulated network. */
#ifndef DSDN_TESTS_SUPPORT_HEIGHTS_NET_H
#define DSDN_TESTS_SUPPORT_HEIGHTS_NET_H

#include "adapters/p2p/heights_private.h"
#include "tests/support/proof_chain.h"
#include "tests/support/scratch.h"

enum { PEERS_MAX = 12, PAST = 1300 };

static struct peer_net *net;
static struct proof_chain *chain, *other; /* of one test */
static struct proof_chain *shared;        /* PAST blocks and 30 to come; every tenth has a blob */
static struct chain_peer *peers[PEERS_MAX];
static uint32_t peer_cnt;
static char ban_text[400];

static inline void on_ban(void *self, const struct swarm_peer *peer, const char *why)
{
    (void)self, (void)peer;
    snprintf(ban_text, sizeof ban_text, "%s", why);
}

static inline int begin(void **state)
{
    (void)state;
    net = peer_net_new(1);
    if (!shared) {
        struct dsdn_devnet_config config = proof_chain_config();
        shared = proof_chain_new(net, &config, PAST);
        proof_chain_grow(shared, PAST + 30, 10, 600);
    }
    shared->net = net;
    *ban_text = 0;
    return 0;
}

static inline int end(void **state)
{
    (void)state;
    while (peer_cnt) chain_peer_free(peers[--peer_cnt]);
    peer_net_free(net);
    proof_chain_free(chain);
    proof_chain_free(other);
    chain = other = NULL;
    return 0;
}

static inline struct chain_peer *add_peer(struct proof_store *store)
{
    char address[32];
    snprintf(address, sizeof address, "11.%u.0.1", peer_cnt + 1);
    return peers[peer_cnt++] = chain_peer_new(peer_net_add(net, address, &(struct swarm_options){.banned = on_ban}), store);
}

static inline struct chain_peer *maker_of(const struct proof_chain *c, uint64_t from, uint64_t last)
{
    struct chain_peer *p = add_peer(NULL);
    chain_peer_read_node(p, c, from);
    p->node->last = last;
    chain_peer_turn(p);
    return p;
}

static inline struct chain_peer *reader_of(const struct proof_chain *c, uint64_t from, uint64_t trusted)
{
    struct chain_peer *p = add_peer(NULL);
    chain_peer_read_peers(p, c, from, trusted);
    return p;
}

static inline void dial(const struct chain_peer *from, const struct chain_peer *to)
{
    assert_true(swarm_dial(from->host->swarm, &to->host->address, NULL));
}

static inline void run(uint64_t ms)
{
    for (uint64_t end_ms = net->now_ms + ms; net->now_ms < end_ms;) {
        peer_net_run(net, net->step_ms);
        for (uint32_t i = 0; i < peer_cnt; i++) chain_peer_turn(peers[i]);
    }
}

/* Returns how long it took. */
static inline uint64_t read_to(const struct chain_peer *p, uint64_t height, uint64_t limit_ms)
{
    uint64_t begun = net->now_ms;
    while (dsdn_da_wanted(p->da) <= height && net->now_ms - begun < limit_ms) run(1);
    if (dsdn_da_wanted(p->da) <= height) fail_msg("stuck at %llu: %s", (unsigned long long)dsdn_da_wanted(p->da), p->why.message);
    return net->now_ms - begun;
}

static inline struct heights_status status_of(const struct chain_peer *p)
{
    struct heights_status status;
    heights_status(p->heights, &status);
    return status;
}

/* As the follower judges it. */
static inline bool is_behind(const struct chain_peer *p)
{
    uint64_t head = dsdn_da_head(p->da).height;
    return !head || dsdn_da_wanted(p->da) <= head;
}

static inline bool has_banned(const struct chain_peer *p, const struct chain_peer *liar)
{
    return swarm_is_banned(p->host->swarm, liar->host->key.public_key, NULL);
}

static inline void expect_failure(const struct chain_peer *p, int code, enum dsdn_da_answer answer, const char *text)
{
    if (p->rc != code || p->answer != answer || !strstr(p->why.message, text))
        fail_msg("%s, %s: %s", dsdn_error_name(p->rc), dsdn_da_answer_name(p->answer), p->why.message);
}

static inline void claim(const struct chain_peer *liar, const struct chain_peer *to, uint64_t first, uint64_t last)
{
    uint8_t body[16];
    dsdn_store64(body, first);
    dsdn_store64(body + 8, last);
    assert_true(swarm_send(swarm_find(liar->host->swarm, to->host->key.public_key), KIND_SPANS, (struct dsdn_view){body, sizeof body}));
}

static inline int free_shared(void **state)
{
    (void)state;
    proof_chain_free(shared);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

#endif
