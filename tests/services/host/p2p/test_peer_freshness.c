/* link: --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_follow_engine --wrap=dsdn_follow_store
   --wrap=follower_away --wrap=follower_behind --wrap=dsdn_committee_seated --wrap=swarm_add
   --wrap=swarm_now --wrap=swarm_time --wrap=certified_take --wrap=dsdn_follow_status --wrap=swarm_remove
   --wrap=beacons_status --wrap=soft_update --wrap=certified_update --wrap=fallback_describe
   --wrap=fallback_take_relayed --wrap=dsdn_shelf_blob */
/* When a follower of peers counts as current, and what it tells the protocols about its log.  The next batch
 * is 5. */
#include "tests/support/chain_util.h"

#include "adapters/p2p/beacons.h"
#include "services/host/follower.h"
#include "services/host/p2p/certified.h"
#include "services/host/p2p/promises.h"
#include "tests/services/stubs.h"

static struct chain chain;
static struct follower f;
static struct p2p p2p;
static struct {
    struct dsdn_sys_row_head *head;
    struct certified *protocol;
    struct beacon_status beacon;
    struct soft_head soft;
    uint64_t height;
    int blobs;
    bool away, behind;
} t;

STUB(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * log), chain.log.engine)
STUB(struct dsdn_store *, dsdn_follow_store, (struct dsdn_follow * log), NULL)
STUB_VOID(dsdn_follow_status, (const struct dsdn_follow *log, struct dsdn_follow_status *out),
          out->complete = t.height)
STUB(bool, follower_away, (const struct follower *self), t.away)
STUB(bool, follower_behind, (const struct follower *self), t.behind)
STUB(bool, dsdn_committee_seated, (const struct dsdn_state *s, uint64_t epoch, const uint8_t key[32]),
     *key == epoch)
STUB(int, swarm_add, (struct swarm * s, const struct swarm_protocol *protocol, void *self, ERROR),
     t.protocol = self, DSDN_OK)
STUB_VOID(swarm_remove, (struct swarm * s, const struct swarm_protocol *protocol), (void)s)
STUB(uint64_t, swarm_now, (const struct swarm *s), ticks_ms)
STUB(uint64_t, swarm_time, (const struct swarm *s), unix_ms)
STUB_VOID(beacons_status, (const struct beacons *b, struct beacon_status *out), *out = t.beacon)
STUB_VOID(soft_update, (struct soft * s, const struct soft_head *head), t.soft = *head)
STUB_VOID(certified_update, (struct certified * c, const struct certified_log *log), c->has_log = true)
STEP(fallback_describe, struct fallback *self, struct certified_log *log)
STEP(fallback_take_relayed, struct fallback *self, uint64_t sequence, struct dsdn_view blob,
     enum certified_verdict *verdict, const char **text)
STEP(dsdn_shelf_blob, const struct dsdn_shelf *s, struct dsdn_store *store, uint64_t sequence,
     struct dsdn_buffer *out)

INSTEAD(void, certified_take, (struct certified * c, certified_judge *judge, void *self))
{
    for (; t.blobs; t.blobs--)
        assert_int_equal(judge(self, 5, (struct dsdn_view){NULL, 0}, NULL), CERTIFIED_SPARE);
}

static int set_up(void **unused)
{
    reset_stubs();
    memset(&t, 0, sizeof t);
    memset(&f, 0, sizeof f);
    chain_open(&chain, NULL);
    t.head = dsdn_sys_head_edit(chain_state(&chain), 0);
    t.head->sequence = 5;
    memcpy(t.head->batch_hash, (uint8_t[32]){4}, 32);
    p2p = (struct p2p){.follower = &f};
    return certified_part.open(&p2p, NULL);
}

static int tear_down(void **unused)
{
    certified_part.close(&p2p);
    chain_close(&chain);
    return 0;
}

static bool is_current_after(uint64_t ms)
{
    ticks_ms += ms;
    t.protocol->heard = t.away = true;
    assert_int_equal(p2p_certified_turn(&p2p, &f.fallback, NULL), 0);
    return p2p_is_current(&p2p);
}

static void a_recent_certified_batch_at_the_head_is_current(void **unused)
{
    static const struct {
        int next, age_ms;
        bool current;
    } cases[] = {{4, 0, false},
                 {6, 0, false},
                 {5, CERTIFIED_FRESH_MS - 1, true},
                 {5, CERTIFIED_FRESH_MS, false},
                 {5, 1 - CERTIFIED_FRESH_MS, true},
                 {5, -CERTIFIED_FRESH_MS, false}};
    assert_true(p2p_is_current(&p2p));
    t.behind = true;
    assert_false(p2p_is_current(&p2p));
    for (size_t i = 0; i < COUNT(cases); i++) {
        t.protocol->log.run.next = (uint64_t)cases[i].next;
        unix_ms = t.head->time_ms + (uint64_t)cases[i].age_ms;
        assert_int_equal(is_current_after(0), cases[i].current);
    }
}

static void so_is_the_head_of_a_recent_beacon_of_another_process(void **unused)
{
    static const uint16_t beacons[][3] = {{20000, 5, 4}, {0, 4, 4}, {0, 6, 4}, {0, 5, 3}, {19999, 5, 4}};
    p2p.beacons = (void *)&t;
    for (size_t i = 0; i < COUNT(beacons); i++) {
        t.beacon = (struct beacon_status){
            .coordinator_age_ms = beacons[i][0], .sequence = beacons[i][1], .hash = {(uint8_t)beacons[i][2]}};
        assert_int_equal(is_current_after(0), i == 4);
    }
    p2p.options.role = ROLE_COORDINATOR;
    assert_false(is_current_after(0));
    p2p.options.role = ROLE_STORAGE;
    t.protocol->downloads = t.protocol->lacking = true;
    assert_true(!is_current_after(0) && !is_current_after(1999) && is_current_after(1));
    t.protocol->taken_ms = ticks_ms, f.fallback.peers_current = false;
    assert_true(!is_current_after(1999) && is_current_after(1));
}

static void a_local_failure_ends_the_turn(void **unused)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    t.blobs = 2;
    fail_call(1, DSDN_E_NO_SPACE);
    assert_true(p2p_certified_turn(&p2p, &f.fallback, &error) == DSDN_E_NO_SPACE && error.code);
    is_current_after(0);
    is_current_after(249);
    assert_calls("fallback_take_relayed fallback_describe");
    is_current_after(1);
    assert_calls("fallback_describe");
}

static void a_log_that_a_job_uses_is_not_read_for_peers(void **unused)
{
    for (int i = 0; i < 5; i++) {
        f.lent = i == 1, f.fallback.shelf = i == 2 ? NULL : (void *)&t, p2p.follower = i == 4 ? NULL : &f;
        fail_call(i == 3, DSDN_E_NOT_FOUND);
        assert_int_equal(t.protocol->blob(&p2p, 1, NULL), i == 0);
    }
    assert_true(t.protocol->known(&p2p, t.head->batch_hash));
}

static void promises_are_judged_against_the_head(void **unused)
{
    chain_set(&chain, "origin_lag_max", 7);
    chain_set(&chain, "batch_max", 8);
    t.height = DSDN_HEIGHT_NONE;
    p2p_update_soft(&p2p, &f);
    assert_true(t.soft.next == 5 && !t.soft.height && t.soft.origin_lag_max == 7 && t.soft.batch_max == 8);
    assert_true(t.soft.hash[0] == 4 && dsdn_equal32(t.soft.genesis, chain.log.genesis.hash));
    t.height = 6;
    p2p_update_soft(&p2p, &f);
    assert_int_equal(t.soft.height, 6);
}

static void members_of_the_next_committee_count_during_a_handoff(void **unused)
{
    struct standing standing;
    t.head->authority_epoch = 1, t.head->next_epoch = 2;
    for (uint8_t handoff = 0; handoff < 2; handoff++) {
        t.head->next_authority[31] = handoff;
        for (uint8_t epoch = 1; epoch <= 3; epoch++) {
            p2p_standing(chain_state(&chain), (uint8_t[32]){epoch}, &standing);
            assert_int_equal(standing.role, epoch <= 1 + handoff ? ROLE_COORDINATOR : ROLE_NONE);
        }
    }
}

static void a_host_is_known_until_its_entry_expires(void **unused)
{
    struct ip_port known, other;
    assert_true(ip_parse("10.0.0.1", 1, &known) && ip_parse("10.0.0.2", 1, &other));
    p2p.known[P2P_KNOWN - 1] = (struct p2p_known){ip_host(&known), 1};
    assert_true(p2p_is_known(&p2p, &known) && !p2p_is_known(&p2p, &other));
    p2p.ticked_ms = 1;
    assert_false(p2p_is_known(&p2p, &known));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_recent_certified_batch_at_the_head_is_current),
        TEST(so_is_the_head_of_a_recent_beacon_of_another_process),
        TEST(a_local_failure_ends_the_turn),
        TEST(a_log_that_a_job_uses_is_not_read_for_peers),
        TEST(promises_are_judged_against_the_head),
        TEST(members_of_the_next_committee_count_during_a_handoff),
        TEST(a_host_is_known_until_its_entry_expires),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
