/* Real followers on simulated links while Celestia is away: certified batches spread, liars are banned, and nobody else is. */
#include "tests/support/follow_util.h"
#include "tests/support/peer_net.h"

#include "adapters/p2p/beacons.h"
#include "services/host/follower.h"
#include "services/host/p2p/certified.h"

struct peer {
    struct peer_host *host;
    struct fol log;
    struct follower follower;
    struct p2p p2p;
};

static struct net net;
static struct peer_net *links;
static struct peer *peers[8];
static uint32_t peer_cnt;
static int chain[100];

static struct peer_host *add_host(void)
{
    char address[32];
    (void)snprintf(address, sizeof address, "11.%u.0.1", links->host_cnt);
    return peer_net_add(links, address, NULL);
}

static void open_peer(struct peer *p)
{
    p->follower.follow = p->log.f;
    p->follower.fallback = (struct fallback){.genesis = net.genesis.hash, .follow = p->log.f};
    need(dsdn_shelf_open(&dsdn_io_system, sub(&p->log.dir, "certificates").text, net.genesis.hash, &p->follower.fallback.shelf, &error));
    p->p2p = (struct p2p){.swarm = p->host->swarm, .follower = &p->follower};
    need(certified_part.open(&p->p2p, &error));
}

static void close_peer(struct peer *p)
{
    certified_part.close(&p->p2p);
    dsdn_shelf_close(p->follower.fallback.shelf);
    fallback_close(&p->follower.fallback);
}

static struct peer *add_peer(struct peer *neighbour)
{
    struct peer *p = peers[peer_cnt++] = calloc(1, sizeof *p);
    p->host = add_host();
    fol_open(&p->log, &net);
    fol_read(&p->log, net.now);
    open_peer(p);
    if (neighbour) assert_non_null(peer_net_link(p->host, neighbour->host));
    return p;
}

static void run(uint64_t ms)
{
    for (uint64_t end_ms = links->now_ms + ms; links->now_ms < end_ms; peer_net_run(links, 100)) {
        for (uint32_t i = 0; i < peer_cnt; i++) {
            need(p2p_certified_turn(&peers[i]->p2p, &peers[i]->follower.fallback, &error));
            fol_listen(&peers[i]->log);
        }
    }
}

static int make(int parent, int user)
{
    return net_make(&net, &(struct net_batch){.parent = parent, .origin = START, .pool = user});
}

static struct dsdn_buffer blob_of(int node, uint32_t set, unsigned signers)
{
    struct dsdn_buffer blob = {NULL, 0, 0};
    uint8_t certificate[4 + 1024] = "DSDC";
    need(dsdn_buffer_add(&blob, certificate, 4 + net_certificate(&net, node, set, signers, certificate + 4), &error));
    need(dsdn_buffer_add(&blob, net.nodes[node].bytes, net.nodes[node].len, &error));
    return blob;
}

/* As if it had read the batch from a fallback layer. */
static void give(struct peer *p, int node, uint32_t set)
{
    struct dsdn_buffer blob = blob_of(node, set, 5);
    enum certified_verdict verdict;
    const char *why;
    need(fallback_take_relayed(&p->follower.fallback, net.nodes[node].header.sequence, (struct dsdn_view){blob.bytes, blob.len}, &verdict, &why, &error));
    assert_int_equal(verdict, CERTIFIED_NEW);
    dsdn_buffer_free(&blob);
}

static void give_chain(struct peer *p, int from, int next)
{
    for (int i = from; i < next; i++) give(p, chain[i] = make(i ? chain[i - 1] : GENESIS, 0), 0);
}

static bool is_current(const struct peer *p)
{
    return fallback_current(&p->follower.fallback);
}

/* ---- a peer without a log, which serves what the test likes ---- */

static struct fake {
    struct certified protocol;
    struct peer_host *host;
    struct dsdn_buffer blob;
    uint32_t asked;
} fakes[12];
static uint32_t fake_cnt;
static struct swarm_protocol silent;

static bool fake_blob(void *self, uint64_t sequence, struct dsdn_buffer *out)
{
    struct fake *f = self;
    (void)sequence;
    f->asked++;
    return !dsdn_buffer_add(out, f->blob.bytes, f->blob.len, NULL);
}

static bool knows_all(void *self, const uint8_t hash[32])
{
    (void)self, (void)hash;
    return true;
}

static void ignore(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    (void)peer;
    ((struct fake *)self)->asked += m->kind == KIND_BATCH;
}

/* It announces one batch, and is silent if the blob is empty. */
static struct fake *add_fake(struct peer *victim, uint64_t sequence, struct dsdn_buffer blob)
{
    struct fake *f = &fakes[fake_cnt++];
    uint8_t run_of_one[48] = {0};
    *f = (struct fake){.host = add_host(), .blob = blob};
    f->protocol = (struct certified){.swarm = f->host->swarm, .blob = fake_blob, .known = knows_all, .self = f};
    need(swarm_add(f->host->swarm, blob.len ? &certified_protocol : &silent, f, &error));
    if (blob.len) certified_update(&f->protocol, &(struct certified_log){.run = {sequence, sequence + 1, {1}}, .next = sequence + 1, .want = sequence + 1});
    struct swarm_peer *link = peer_net_link(f->host, victim->host);
    dsdn_store64(run_of_one, sequence);
    dsdn_store64(run_of_one + 8, sequence + 1);
    if (!blob.len) assert_true(swarm_send(link, KIND_CERTIFIED, (struct dsdn_view){run_of_one, sizeof run_of_one}));
    return f;
}

static uint64_t bans_of(const struct peer *p)
{
    return swarm_counters(p->host->swarm)->bans;
}

/* ---- tests ---- */

static int set_up(void **state)
{
    (void)state;
    net_open(&net, true, NULL);
    links = peer_net_new(1);
    links->epoch_ms = START * BLOCK_MS;
    peer_cnt = fake_cnt = 0;
    silent = (struct swarm_protocol){.kinds = certified_protocol.kinds, .message = ignore};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < peer_cnt; i++) {
        beacons_free(peers[i]->p2p.beacons);
        close_peer(peers[i]);
        fol_close(&peers[i]->log);
        free(peers[i]);
    }
    peer_net_free(links);
    for (uint32_t i = 0; i < fake_cnt; i++) dsdn_buffer_free(&fakes[i].blob);
    net_close(&net);
    return 0;
}

static void test_they_spread_and_latecomers_catch_up(void **state)
{
    (void)state;
    struct peer *a = add_peer(NULL), *b = add_peer(a), *c = add_peer(b);
    run(1000);
    assert_false(is_current(c)); /* it has peers, and no evidence */
    give_chain(a, 0, 1);
    run(600);
    fol_is_at(&c->log, chain[0]);
    assert_true(is_current(c));
    give_chain(a, 1, 20);
    run(2000);
    struct peer *late = add_peer(c);
    run(300);
    assert_true(late->follower.fallback.peers_ahead && late->log.next > 0 && !is_current(late));
    run(1000);
    fol_is_at(&late->log, chain[19]);
    assert_true(is_current(late) && !late->follower.fallback.peers_ahead);

    close_peer(b); /* it restarts without its certificates */
    assert_int_equal(unlink(sub(&b->log.dir, "certificates").text), 0);
    fol_restart(&b->log);
    open_peer(b);
    give_chain(a, 20, 21);
    run(4000);
    fol_is_at(&late->log, chain[20]);
    for (uint32_t i = 0; i < peer_cnt; i++) assert_int_equal(bans_of(peers[i]), 0);
}

static void test_cut_off_is_not_current(void **state)
{
    (void)state;
    struct peer *a = add_peer(NULL), *b = add_peer(a), *c = add_peer(a);
    give_chain(a, 0, 1);
    run(1000);
    c->host->side = 1;
    run(61000);
    assert_true(is_current(b) && !is_current(c));
    run(CERTIFIED_FRESH_MS - links->now_ms - 100);
    assert_true(is_current(b));
    run(400);
    assert_false(is_current(b)); /* its peer has nothing newer either */
}

static struct beacon_head announced;
static bool coordinator_runs;

static bool beacon_head(void *self, struct beacon_head *out)
{
    (void)self;
    *out = announced;
    return true;
}

/* The first peer is the coordinator. */
static uint32_t beacon_signers(void *self, struct beacon_signer *out)
{
    (void)self;
    memcpy(out->key, peers[0]->host->key.public_key, 32);
    out->role = ROLE_COORDINATOR;
    return 1;
}

static const struct dsdn_sign_key *beacon_key(void *self, enum peer_role role)
{
    return self == peers[0] && role == ROLE_COORDINATOR && coordinator_runs ? &peers[0]->host->key : NULL;
}

static void test_a_beacon_of_its_head_makes_it_current_for_20_seconds(void **state)
{
    (void)state;
    struct peer *coordinator = add_peer(NULL), *p = add_peer(NULL);
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(dsdn_follow_engine(p->log.f)));
    struct beacon_status heard;
    announced = (struct beacon_head){.sequence = head->sequence};
    memcpy(announced.hash, head->batch_hash, 32);
    announced.hash[0] ^= 1;
    coordinator_runs = true;
    for (uint32_t i = 0; i < peer_cnt; i++) {
        const struct beacon_log log = {.head = beacon_head, .signers = beacon_signers, .key = beacon_key, .self = peers[i]};
        need(beacons_new(peers[i]->host->swarm, &log, &peers[i]->p2p.beacons, &error));
    }
    assert_non_null(peer_net_link(p->host, coordinator->host));
    run(BEACON_MS / 2);
    beacons_status(p->p2p.beacons, &heard);
    assert_true(heard.coordinator_age_ms < BEACON_MS && !is_current(p)); /* the head of another chain */

    announced.hash[0] ^= 1;
    run(BEACON_MS);
    coordinator_runs = false;
    beacons_status(p->p2p.beacons, &heard);
    assert_in_range(heard.coordinator_age_ms, 0, BEACON_MS);
    run(19800 - heard.coordinator_age_ms);
    assert_true(is_current(p));
    run(400);
    assert_false(is_current(p));
}

static void test_a_rival_with_a_quorum_wins(void **state)
{
    (void)state;
    struct peer *a = add_peer(NULL), *b = add_peer(NULL);
    give_chain(a, 0, 4);
    give(b, chain[0], 0);
    for (int i = 0, tip = chain[0]; i < 3; i++) give(b, tip = make(tip, 1), DSDN_EMERGENCY_SET);
    assert_non_null(peer_net_link(b->host, a->host));
    run(20000);
    fol_is_at(&a->log, chain[3]);
    fol_is_at(&b->log, chain[3]);
    assert_int_equal(bans_of(a) + bans_of(b), 0);
}

static void test_only_false_batches_get_a_ban(void **state)
{
    (void)state;
    struct peer *p = add_peer(NULL), *behind = add_peer(p);
    give_chain(p, 0, 1);
    int next = make(chain[0], 1), unknown_parent = make(make(GENESIS, 2), 0);
    struct dsdn_buffer changed_body = blob_of(next, 0, 5), changed_certificate = blob_of(next, 0, 5), garbage = blob_of(next, 0, 5);
    changed_body.bytes[changed_body.len - 1] ^= 1;
    changed_certificate.bytes[20] ^= 1;
    garbage.len = 10;
    const struct dsdn_buffer lies[] = {changed_body, changed_certificate, garbage, blob_of(next, 0, 1), blob_of(next, 1, 1), blob_of(chain[0], 0, 5)};
    for (uint32_t i = 0; i < sizeof lies / sizeof *lies; i++) {
        add_fake(p, 1, lies[i]);
        run(500);
        assert_int_equal(bans_of(p), i + 1);
    }
    struct fake *unfit = add_fake(p, 1, blob_of(unknown_parent, 0, 5)), *late = add_fake(p, 0, blob_of(chain[0], 0, 3));
    struct fake *early = add_fake(p, UINT64_MAX - 1, blob_of(next, 0, 5));
    run(30000);
    assert_int_equal(bans_of(p), sizeof lies / sizeof *lies);
    assert_true(unfit->asked && unfit->asked < 12 && late->asked && late->asked < 6 && !early->asked);
    fol_is_at(&behind->log, chain[0]);
    assert_true(is_current(p) && !bans_of(behind));
}

static void test_silent_strangers_do_not_hold_it_up(void **state)
{
    uint32_t asked = 0;
    (void)state;
    struct peer *a = add_peer(NULL), *b = add_peer(a);
    for (int i = 0; i <= CERTIFIED_DOWNLOADS; i++) add_fake(b, 0, (struct dsdn_buffer){NULL, 0, 0});
    run(3000);
    for (uint32_t i = 0; i < fake_cnt; i++) asked += fakes[i].asked;
    assert_int_equal(asked, CERTIFIED_DOWNLOADS / 2);
    give_chain(a, 0, 1);
    run(500);
    fol_is_at(&b->log, chain[0]);
    assert_int_equal(bans_of(b), 0);
}

static enum certified_verdict compare(void *self, uint64_t sequence, struct dsdn_view blob, const char **why)
{
    struct fake *from = self;
    (void)sequence, (void)why;
    assert_int_equal(blob.len, from->blob.len);
    assert_int_equal(memcmp(blob.bytes, from->blob.bytes, blob.len), 0);
    return CERTIFIED_NEW;
}

static void test_the_largest_blob(void **state)
{
    (void)state;
    for (size_t beyond = 0; beyond < 2; beyond++) {
        struct fake *to = &fakes[fake_cnt++];
        struct dsdn_buffer blob = {calloc(1, CERTIFIED_MAX + 1), CERTIFIED_MAX + beyond, CERTIFIED_MAX + 1};
        for (size_t i = 0; i < blob.len; i += 1001) blob.bytes[i] = (uint8_t)i;
        *to = (struct fake){.host = add_host()};
        to->protocol = (struct certified){.swarm = to->host->swarm, .known = knows_all};
        need(swarm_add(to->host->swarm, &certified_protocol, to, &error));
        certified_update(&to->protocol, &(struct certified_log){.next = 0});
        struct fake *from = add_fake(&(struct peer){.host = to->host}, 0, blob);
        peer_net_run(links, 2000);
        certified_take(&to->protocol, compare, from);
        assert_int_equal(to->protocol.taken_ms == 0, beyond);
        assert_int_equal(swarm_counters(to->host->swarm)->bans, beyond);
    }
}

/* A mirror serves its links while it applies a batch. */
static enum certified_verdict hang_up_and_compare(void *self, uint64_t sequence, struct dsdn_view blob, const char **why)
{
    struct fake *from = self;
    swarm_disconnect(swarm_next(from->host->swarm, NULL), BYE_SHUTDOWN, "");
    peer_net_run(links, 10000);
    return compare(self, sequence, blob, why);
}

static void test_a_link_may_end_while_its_batch_is_judged(void **state)
{
    struct fake *to = &fakes[fake_cnt++];
    (void)state;
    *to = (struct fake){.host = add_host()};
    to->protocol = (struct certified){.swarm = to->host->swarm, .known = knows_all};
    need(swarm_add(to->host->swarm, &certified_protocol, to, &error));
    certified_update(&to->protocol, &(struct certified_log){.next = 0});
    struct fake *from = add_fake(&(struct peer){.host = to->host}, 0, blob_of(make(GENESIS, 0), 0, 5));
    peer_net_run(links, 2000);
    certified_take(&to->protocol, hang_up_and_compare, from);
    assert_true(to->protocol.taken_ms && !to->protocol.downloads && !swarm_count(to->host->swarm));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {TEST(test_they_spread_and_latecomers_catch_up), TEST(test_cut_off_is_not_current),
                                       TEST(test_a_rival_with_a_quorum_wins),          TEST(test_only_false_batches_get_a_ban),
                                       TEST(test_silent_strangers_do_not_hold_it_up),  TEST(test_the_largest_blob),
                                       TEST(test_a_link_may_end_while_its_batch_is_judged),
                                       TEST(test_a_beacon_of_its_head_makes_it_current_for_20_seconds)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
