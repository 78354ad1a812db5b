/* link: --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_genesis_load --wrap=catalogue_of_genesis
   --wrap=dsdn_follow_open --wrap=dsdn_follow_retain --wrap=dsdn_follow_want --wrap=dsdn_follow_event
   --wrap=dsdn_pages_refusals --wrap=p2p_open_primary --wrap=dsdn_router_watch_responses
   --wrap=dsdn_router_silence_ms --wrap=dsdn_da_head --wrap=dsdn_da_wanted --wrap=dsdn_da_next
   --wrap=join_wait --wrap=join_turn --wrap=swarm_count --wrap=p2p_certified_turn
   --wrap=p2p_accept_expired --wrap=p2p_keeps_all_history --wrap=dsdn_follow_status
   --wrap=dsdn_follow_anchor --wrap=dsdn_follow_resume --wrap=dsdn_router_close --wrap=join_begin
   --wrap=soft_applied --wrap=p2p_update_soft --wrap=p2p_record_expired --wrap=proof_gaps_turn
   --wrap=dsdn_follow_want_ahead --wrap=dsdn_follow_next_ahead */
/* What a follower passes to its peer network, with a mock log and reader. */
#include "tests/services/stubs.h"

#include "services/host/follower.h"
#include "services/host/p2p/certified.h"
#include "services/host/p2p/heights.h"
#include "services/host/p2p/promises.h"
#include "services/host/p2p/proof_gaps.h"
#include "statemachine/catalogue.h"
#include "statemachine/state_dir.h"
#include "views/catalogues.h"

static const uint8_t ns[DSDN_NAMESPACE_LEN];
static struct follower f;
static struct p2p p2p;
static struct {
    struct path dir;
    struct follower_options options;
    struct dsdn_da da;
    const struct dsdn_catalogue *catalogue;
    enum dsdn_follow_event_kind event;
    uint64_t head, refusals, events;
    bool archives;
    struct dsdn_follow_options log;
} t;

STUB(int, dsdn_genesis_load, (struct dsdn_genesis * g, const struct dsdn_io *io, const char *path, ERROR),
     g->event = (struct dsdn_ev_genesis_declared){.da_chain_id = {(const uint8_t *)"mock", 4},
                                                  .da_namespace = ns,
                                                  .da_start = 7},
     DSDN_OK)
STUB(const struct dsdn_catalogue *, catalogue_of_genesis, (const struct dsdn_genesis *g), t.catalogue)
STUB(int, dsdn_follow_open,
     (const struct dsdn_follow_options *o, struct dsdn_follow **out, struct dsdn_follow_report *report,
      ERROR),
     t.log = *o,
     called("log %d %d %s", o->changes, o->trusted ? o->trusted_root[31] : 0, o->trusted ? o->trusted : "-"),
     DSDN_OK)
STUB(int, dsdn_follow_retain, (struct dsdn_follow * log, struct dsdn_retention retention, ERROR), DSDN_OK)
STUB_VOID(dsdn_follow_status, (const struct dsdn_follow *log, struct dsdn_follow_status *out),
          memset(out, 0, sizeof *out))
STUB_VOID(dsdn_follow_anchor, (const struct dsdn_follow *log, uint64_t *height, uint8_t hash[32]), (void)log)
STUB(uint64_t, dsdn_follow_want, (const struct dsdn_follow *log), 10)
STUB(uint64_t, dsdn_follow_want_ahead, (struct dsdn_follow * log), 10)
STUB(const struct dsdn_da_height *, dsdn_follow_next_ahead, (struct dsdn_follow * log), NULL)
STUB(bool, dsdn_follow_event, (struct dsdn_follow * log, struct dsdn_follow_event *e),
     *e = (struct dsdn_follow_event){.kind = t.event, .sequence = 5}, t.events &&t.events--)
STEP(dsdn_follow_resume, struct dsdn_follow *log)
STUB(uint64_t, dsdn_pages_refusals, (void), t.refusals)
STUB(int, p2p_open_primary,
     (struct p2p * p, const struct dsdn_primary_options *o, struct dsdn_da **da, ERROR), *da = &t.da, DSDN_OK)
STUB_VOID(dsdn_router_close, (struct dsdn_router * r), (void)r)
STUB(bool, dsdn_router_watch_responses, (struct dsdn_router * r, bool waiting), false)
STUB(uint64_t, dsdn_router_silence_ms, (const struct dsdn_router *r), 0)
STUB(struct dsdn_da_head, dsdn_da_head, (const struct dsdn_da *da), (struct dsdn_da_head){.height = t.head})
STUB(uint64_t, dsdn_da_wanted, (const struct dsdn_da *da), 10)
STUB(int, dsdn_da_next,
     (struct dsdn_da * da, uint32_t ms, struct dsdn_da_height *h, enum dsdn_da_answer *answer, ERROR),
     called("read"), ticks_ms += ms, DSDN_E_AGAIN)
STUB_VOID(join_begin, (struct join * j, struct dsdn_follow *log, bool own_node),
          called(own_node ? "node" : "peers"))
STUB(uint32_t, join_wait, (struct join * j, uint32_t ms), ms)
STUB(int, join_turn, (struct join * j, struct dsdn_follow *log, bool *moved, ERROR), *moved = false, DSDN_OK)
STUB(uint32_t, swarm_count, (const struct swarm *s), 1)
STUB_VOID(soft_applied, (struct soft * s, uint64_t sequence, const uint8_t hash[32]),
          called("applied %d", (int)sequence))
STUB_VOID(p2p_update_soft, (struct p2p * p, const struct follower *self), called("soft"))
STUB(int, p2p_certified_turn, (struct p2p * p, struct fallback *fallback, ERROR), called("certified"),
     DSDN_OK)
STUB_VOID(p2p_record_expired, (struct p2p * p, const char *dir), called("record %s", strrchr(dir, '/')))
STUB(int, p2p_accept_expired, (struct p2p * p, const char *dir, ERROR), called("accept"), DSDN_OK)
STUB(bool, p2p_keeps_all_history, (const struct p2p *p), t.archives)
STUB_VOID(proof_gaps_turn, (struct p2p * p, const struct dsdn_primary_options *node, uint64_t start),
          called("gaps %s %d", node->url, (int)start))

static int set_up(void **unused)
{
    reset_stubs();
    memset(&t, 0, sizeof t);
    t.dir = scratch_make(), t.catalogue = catalogue_default(), t.head = 9;
    t.options = (struct follower_options){.dir = t.dir.text, .p2p = &p2p, .routes = true};
    assert_true(!follower_open(&f, &t.options, NULL) && p2p.follower == &f);
    assert_calls("log 0 0 - peers");
    return 0;
}

static int tear_down(void **unused)
{
    follower_close(&f);
    scratch_remove(&t.dir);
    return p2p.follower != NULL;
}

static int turn(const char *expected)
{
    int rc = follower_turn(&f, 0, NULL);
    assert_calls(expected);
    f.unsynced = false;
    return rc;
}

static void options_reach_the_log(void **unused)
{
    static const struct dsdn_catalogue other = {.name = "other"};
    follower_close(&f);
    t.catalogue = &other;
    assert_int_equal(follower_open(&f, &t.options, NULL), DSDN_E_USAGE);
    t.options.any_catalogue = t.options.changes = true, t.options.url = "url";
    t.options.trusted = "0000000000000000000000000000000000000000000000000000000000000003:file";
    assert_int_equal(follower_open(&f, &t.options, NULL), 0);
    assert_calls("log 1 3 file node");
    assert_true(t.log.advance && t.log.attested && !t.log.attests && !t.log.keep_direct);
    const uint64_t seed = t.log.hash_seed;
    follower_close(&f);
    t.options.attests = t.options.keep_direct = t.options.start.whole_history = true, t.options.self = &t;
    assert_int_equal(follower_open(&f, &t.options, NULL), 0);
    assert_true(t.log.attests && t.log.keep_direct && t.log.self == &t && t.log.hash_seed != seed);
    assert_true(f.join.start.whole_history && f.join.p2p == &p2p && f.join.self == &t);
}

static void nothing_is_read_before_the_start_is_chosen(void **unused)
{
    struct dsdn_error error;
    f.join.starting = true;
    turn("soft");
    f.join.starting = false;
    t.events = 1, t.event = DSDN_FOLLOW_APPLIED;
    turn("read certified applied 5 soft");
    t.events = 1, t.event = DSDN_FOLLOW_HALTED, t.refusals = 1;
    fail_call(1, DSDN_E_NO_SPACE);
    assert_int_equal(turn("dsdn_follow_resume soft"), DSDN_E_UPGRADE_REQUIRED);
    t.head = 0, t.da.from_peers = true;
    assert_int_equal(follower_catch_up(&f, 3000, &error), DSDN_E_INCOMPLETE);
    assert_has(error.message, "the peers do not deliver");
}

static void an_expired_header_is_accepted_from_peers_after_a_refusal(void **unused)
{
    for (int i = 0; i < 5; i++) {
        t.da.from_peers = i != 0, f.join.blocked = i != 1, f.join.pruned = i == 2;
        f.join.refusal.code = i == 3 ? DSDN_OK : DSDN_E_INCOMPLETE;
        turn(i < 4 ? "read certified soft" : "read record /primary accept certified soft");
    }
    assert_false(f.join.blocked || f.why.code);
    p2p.expired_open = true;
    turn("read record /primary certified soft");
    p2p.expired_open = false;
}

static void a_lack_of_room_is_no_reason_to_accept_an_expired_header(void **unused)
{
    t.da.from_peers = f.join.blocked = true;
    for (int i = 0; i < 2; i++) {
        f.join.refusal.code = i ? DSDN_E_NO_MEMORY : DSDN_E_NO_SPACE;
        turn("read certified soft");
        assert_true(f.join.blocked);
    }
}

static void an_idle_archive_with_a_celestia_node_fills_its_gaps(void **unused)
{
    for (int i = 0; i < 6; i++) {
        f.options.url = i == 1 ? NULL : "url", t.archives = i != 2, t.head = i == 3 ? 10 : 9;
        f.why.code = i == 4 ? DSDN_E_IO : DSDN_OK;
        if (i == 5) f.genesis.event.da_chain_id = (struct dsdn_view){(const uint8_t *)"avail-1", 7};
        turn(i ? "read certified soft" : "read certified soft gaps url 7");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(options_reach_the_log),
        TEST(nothing_is_read_before_the_start_is_chosen),
        TEST(a_lack_of_room_is_no_reason_to_accept_an_expired_header),
        TEST(an_expired_header_is_accepted_from_peers_after_a_refusal),
        TEST(an_idle_archive_with_a_celestia_node_fills_its_gaps),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
