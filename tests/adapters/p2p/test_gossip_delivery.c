/* One delivery suite for the three ways in which news spreads: a tree, announce and pull, and the mesh of the beacons. */
#include "adapters/p2p/beacons.h"
#include "tests/support/gossip_net.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { PEERS = 100, STEP_MS = 10 };

struct strategy {
    void (*publish)(void);
    bool (*has)(const struct member *m);
    uint32_t limit_ms, repair_ms; /* from publishing; the same when neighbours have died unnoticed */
};

static const struct strategy *strategy;
static struct beacons *beacons[PEERS + 1];

/* ---- the strategies ---- */

static void publish_small(void)
{
    crowd_publish(8 << 10, NOTE_LIFETIME_MS);
}

static void publish_large(void)
{
    crowd_publish(100 << 10, NOTE_LIFETIME_MS);
}

static bool has_note(const struct member *m)
{
    const struct gossip_message *last = m->reader.last;
    return m->reader.delivered == crowd.sequence && last && last->body.len == crowd.note.body.len;
}

static bool head(void *self, struct beacon_head *out)
{
    (void)self;
    *out = (struct beacon_head){.genesis = {1}, .hash = {(uint8_t)crowd.sequence}, .sequence = crowd.sequence};
    return true;
}

static uint32_t signers(void *self, struct beacon_signer *out)
{
    (void)self;
    out->role = ROLE_COORDINATOR;
    memcpy(out->key, crowd.members[0].host->key.public_key, 32);
    return 1;
}

static const struct dsdn_sign_key *key(void *self, enum peer_role role)
{
    return self == crowd.members && role == ROLE_COORDINATOR ? &crowd.members[0].host->key : NULL;
}

static bool has_beacon(const struct member *m)
{
    struct beacon_status status;
    beacons_status(beacons[m - crowd.members], &status);
    return status.sequence == crowd.sequence;
}

/* The next beacon has the new head. */
static void publish_beacon(void)
{
    crowd.sequence++;
    for (int i = 0; i < 2 * BEACON_MS / STEP_MS && !has_beacon(crowd.members); i++) crowd_run(STEP_MS);
}

static struct strategy tree = {publish_small, has_note, 2000, 2000}, pull = {publish_large, has_note, 2000, 2000},
                       mesh = {publish_beacon, has_beacon, 2000, BEACON_MS};

static void equip(struct member *m)
{
    const struct beacon_log log = {.head = head, .signers = signers, .key = key, .self = m};
    if (strategy == &mesh) assert_int_equal(beacons_new(m->host->swarm, &log, &beacons[m - crowd.members], NULL), DSDN_OK);
}

/* ---- the suite ---- */

static void assert_all_have_it_within(uint32_t ms)
{
    uint64_t end_ms = crowd.net->now_ms + ms;
    for (const struct member *m = crowd.members; m < crowd.members + crowd.cnt; m++) {
        while (m->gossip && !strategy->has(m) && crowd.net->now_ms < end_ms) crowd_run(STEP_MS);
        assert_true(!m->gossip || strategy->has(m));
    }
}

static void delivers(void **state)
{
    strategy = *state;
    crowd_open(1, PEERS, STEP_MS);
    for (uint32_t i = 0; i < PEERS; i++) equip(&crowd.members[i]);
    crowd_run(1000);

    for (int i = 0; i < 2; i++) {
        strategy->publish();
        assert_all_have_it_within(strategy->limit_ms);
    }

    /* A peer that comes late. */
    struct member *late = crowd_add();
    equip(late);
    crowd_dial(late, CROWD_OUTBOUND, PEERS);
    assert_all_have_it_within(strategy->limit_ms);

    /* A peer that loses its links, misses a message and connects again. */
    crowd_run(1000);
    for (struct swarm_peer *peer; (peer = swarm_next(late->host->swarm, NULL));) swarm_disconnect(peer, BYE_SHUTDOWN, "");
    strategy->publish();
    crowd_run(strategy->limit_ms);
    assert_false(strategy->has(late));
    crowd_dial(late, CROWD_OUTBOUND, PEERS);
    assert_all_have_it_within(strategy->limit_ms);

    crowd_kill_percent(30);
    strategy->publish();
    assert_all_have_it_within(strategy->repair_ms);
    for (uint32_t i = 0; i < crowd.cnt; i++) assert_string_equal(crowd.members[i].banned, "");
}

static int close_crowd(void **unused)
{
    (void)unused;
    for (uint32_t i = 0; i <= PEERS; i++) beacons_free(beacons[i]), beacons[i] = NULL;
    crowd_close();
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {{"the_tree_delivers", delivers, NULL, close_crowd, &tree},
                                       {"announce_and_pull_delivers", delivers, NULL, close_crowd, &pull},
                                       {"the_mesh_delivers", delivers, NULL, close_crowd, &mesh}};
    return dsdn_sign_self_test(NULL) ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
