/* link: --wrap=dsdn_service_credential --wrap=dsdn_key_file_read --wrap=dsdn_key_file_load
   --wrap=committee_load --wrap=host_find_network --wrap=dsdn_genesis_load --wrap=host_join
   --wrap=host_follower_options --wrap=follower_open --wrap=follower_state --wrap=dsdn_follow_status
   --wrap=event_history_open --wrap=dsdn_pool_open --wrap=dsdn_signer_open --wrap=dsdn_authority_new
   --wrap=dsdn_publisher_new --wrap=backfill_open --wrap=dsdn_submitter_new --wrap=dsdn_submitter_resume
   --wrap=faucet_open --wrap=dsdn_private_dir_make --wrap=service_room --wrap=joining_open
   --wrap=host_save_network --wrap=committee_open --wrap=prober_open --wrap=outage_open
   --wrap=recovery_open --wrap=drills_open --wrap=dsdn_publisher_posting --wrap=clock_ticks
   --wrap=clock_time */
/* What a coordinator passes to each of its parts when it opens them.  The parts are mocks. */
#include "tests/support/chain_util.h"

#include "products/network/coordinator/committee_private.h"
#include "products/network/coordinator/receipts.h"
#include "tests/services/stubs.h"
#include "net/service.h"
#include "log/key_file.h"
#include "net/server/event_history.h"
#include "log/private_dir.h"
#include "services/host/service.h"

static const uint8_t ns[DSDN_NAMESPACE_LEN] = {[20] = 1};
static struct chain chain;
static struct coordinator c;
static struct committee member;
static struct {
    struct path dir;
    struct coordinator_options options;
    struct dsdn_ev_genesis_declared genesis;
    struct dsdn_da da;
    struct follower_options follower;
    struct dsdn_pool_options pool;
    struct dsdn_signer_options signer;
    struct dsdn_authority_options authority;
    struct dsdn_publisher_options publisher;
    struct dsdn_submitter_options submitter, lanes;
    struct dsdn_pool_report kept;
    struct dsdn_signer_report locks;
    const struct dsdn_sign_key *peer_key;
    bool credential;
} t;

#define OPENS(name) called(name), call_fails(name, why)

STUB(bool, dsdn_service_credential, (const char *path), t.credential)
STUB(int, dsdn_key_file_read, (const char *path, struct dsdn_sign_key *key, ERROR), OPENS("credential"))
STUB(int, dsdn_key_file_load, (const char *path, struct dsdn_sign_key *key, ERROR), OPENS("key"))
STUB(int, committee_load,
     (const struct coordinator_options *o, struct dsdn_sign_key *group, struct committee **out, ERROR),
     *out = o->seat ? &member : NULL, OPENS("share"))
STUB(int, host_find_network, (struct host * h, enum peering_program program, ERROR),
     assert_int_equal(program, PEERING_COORDINATOR), OPENS("network"))
STUB(int, dsdn_genesis_load,
     (struct dsdn_genesis * genesis, const struct dsdn_io *io, const char *path, ERROR),
     genesis->event = t.genesis, OPENS("genesis"))
STUB(int, host_join, (struct host * h, const struct dsdn_sign_key *key, ERROR), t.peer_key = key,
     OPENS("join"))
STUB(struct follower_options, host_follower_options, (struct host * host),
     (struct follower_options){.fallback = "layers"})
STUB(int, follower_open, (struct follower * f, const struct follower_options *options, ERROR),
     t.follower = *options, f->da = &t.da, OPENS("log"))
STUB(const struct dsdn_state *, follower_state, (const struct follower *f), chain_state(&chain))
STUB_VOID(dsdn_follow_status, (const struct dsdn_follow *f, struct dsdn_follow_status *status),
          *status = (struct dsdn_follow_status){.want = 40})
STUB(struct event_history *, event_history_open,
     (const struct dsdn_io *io, const char *path, uint64_t segment_bytes, uint64_t run), called("%s", path),
     (void *)&t)
STUB(int, dsdn_pool_open,
     (const struct dsdn_pool_options *options, struct dsdn_pool **pool, struct dsdn_pool_report *report,
      ERROR),
     t.pool = *options, *report = t.kept, OPENS("pool"))
STUB(int, dsdn_signer_open,
     (const struct dsdn_signer_options *options, struct dsdn_signer_file **out,
      struct dsdn_signer_report *report, ERROR),
     t.signer = *options, *report = t.locks, OPENS("signer"))
STUB(struct dsdn_authority *, dsdn_authority_new, (const struct dsdn_authority_options *options),
     t.authority = *options, (void *)&t)
STUB(int, dsdn_publisher_new,
     (const struct dsdn_publisher_options *options, struct dsdn_publisher **out, ERROR),
     t.publisher = *options, OPENS("publisher"))
STUB(int, backfill_open, (struct sequencer * self, struct dsdn_submitter_options options, ERROR),
     t.lanes = options, OPENS("lanes"))
STUB(int, dsdn_submitter_new,
     (struct dsdn_da * da, const struct dsdn_submitter_options *options, struct dsdn_submitter **submitter,
      ERROR),
     t.submitter = *options, OPENS("submitter"))
STUB(int, dsdn_submitter_resume,
     (struct dsdn_submitter * submitter, const uint8_t *record, size_t len, uint64_t next, ERROR),
     called("%.*s %d", (int)len, (const char *)record, (int)next), OPENS("resume"))
STEP(faucet_open, struct coordinator *self)
STEP(dsdn_private_dir_make, const char *path)
STEP(service_room, const char *dir)
STEP(joining_open, struct coordinator *self)
STEP(host_save_network, struct host *h)
STEP(committee_open, struct coordinator *self)
STEP(prober_open, struct coordinator *self, struct dsdn_authority_options *authority)
STEP(outage_open, struct sequencer *self)
STEP(recovery_open, struct coordinator *self)
STEP_VOID(drills_open, struct coordinator *self)
STEP_VOID(dsdn_publisher_posting, struct dsdn_publisher *p)

static void set_chain(const char *id)
{
    t.genesis.da_chain_id = (struct dsdn_view){(const uint8_t *)id, strlen(id)};
}

static int set_up(void **unused)
{
    reset_stubs();
    memset(&t, 0, sizeof t);
    chain_open(&chain, NULL);
    t.dir = scratch_make();
    t.options.host.data = ".", t.genesis.da_namespace = ns;
    set_chain("devnet-1");
    return chdir(t.dir.text);
}

static int tear_down(void **unused)
{
    chain_close(&chain);
    scratch_remove(&t.dir);
    return chdir("/");
}

static int open_all(void)
{
    memset(&c, 0, sizeof c);
    c.seq.hooks = coordinator_hooks;
    *calls = *said = 0;
    c.seq.options = &t.options, c.seq.host.options = &t.options.host, c.seq.host.lines = *noted_lines();
    c.seq.header.height = 30;
    return coordinator_open(&c, NULL);
}

static void the_parts_are_opened_in_order_until_one_fails(void **unused)
{
    for (unsigned call = 1;; call++) {
        fail_call(call, DSDN_E_IO);
        int rc = open_all();
        assert_int_equal(rc, call_failed() ? DSDN_E_IO : DSDN_OK);
        if (!rc) break;
        assert_string_equal(calls + strlen(calls) - strlen(failed_name), failed_name);
    }
    assert_calls("key share faucet_open network genesis dsdn_private_dir_make service_room join joining_open "
                 "log host_save_network ./events pool signer committee_open prober_open publisher lanes "
                 "submitter outage_open recovery_open drills_open");
    assert_true(t.peer_key == &c.seq.key && !t.publisher.group && !t.publisher.fresh_lock);
    assert_false(t.follower.subscribe || t.authority.upgrade);
}

static void each_option_reaches_its_part(void **unused)
{
    t.options = (struct coordinator_options){.host.data = ".",
                                             .ns = ns,
                                             .seat = "seat",
                                             .subscribe = true,
                                             .upgrade = true,
                                             .timeout_ms = 1,
                                             .delay_ms = 2,
                                             .idle_ms = 3,
                                             .batch_events = 4,
                                             .batch_bytes = 5,
                                             .author_rate_kib = 6,
                                             .gas_price_nano = 7,
                                             .repost_fee = 8,
                                             .drill_s = 9};
    t.locks.fresh = true;
    chain_set(&chain, "origin_lag_max", 33);
    assert_int_equal(open_all(), 0);
    assert_true(t.peer_key == &member.key && c.drills.rules.every_ms == 9000 && c.seq.origin_lag == 33);
    assert_true(t.follower.timeout_ms == 1 && t.follower.subscribe && t.follower.header.height == 30);
    assert_true(t.follower.keep_direct && t.follower.routes && !t.follower.fallback);
    assert_ptr_equal(t.follower.coordinators, &c.joining.others);
    assert_true(t.publisher.limits.delay_ms == 2 && t.publisher.limits.idle_ms == 3);
    assert_true(t.publisher.limits.events_max == 4 && t.publisher.limits.bytes_max == 5);
    assert_true(t.publisher.group && t.publisher.fresh_lock && t.publisher.authority == c.authority);
    assert_true(t.pool.author_rate_kib == 6 && t.pool.ended == intake_ended && t.pool.self == &c);
    assert_true(t.submitter.post.gas_price == 7 && t.submitter.repost_fee_max == 8);
    assert_true(t.lanes.post.gas_price == 7 && t.lanes.repost_fee_max == 8);
    assert_true(t.authority.upgrade && t.authority.also == joining_say && t.authority.sign == receipts_sign);
    assert_string_equal(t.pool.path, "./pool.journal");
    assert_string_equal(t.signer.path, "./signer.journal");
    assert_string_equal(t.publisher.scratch, "./copy.state");
}

static void only_a_devnet_on_the_mock_chain_admits_every_node(void **unused)
{
    static const char *const chains[] = {"devnet-1", "devnet-", "devnet-0", "devnet-2", "devnet-11"};
    static const uint8_t profiles[] = {DSDN_PROFILE_DEVNET, DSDN_PROFILE_TESTNET, DSDN_PROFILE_MAINNET};
    for (size_t i = 0; i < COUNT(chains); i++)
        for (size_t k = 0; k < COUNT(profiles); k++) {
            set_chain(chains[i]);
            t.genesis.chain_profile = profiles[k];
            assert_int_equal(open_all(), 0);
            assert_true(t.authority.admit == (!i && !k) && t.submitter.window == (k ? 0 : 4));
        }
}

static void options_must_fit_the_genesis(void **unused)
{
    static const uint8_t others[][DSDN_NAMESPACE_LEN] = {{0}, {[20] = 1, [DSDN_NAMESPACE_LEN - 1] = 1}};
    for (size_t i = 0; i < COUNT(others); i++) {
        t.options.ns = others[i];
        assert_int_equal(open_all(), DSDN_E_USAGE);
    }
    t.options.ns = NULL, t.genesis.founder_m = 1;
    assert_int_equal(open_all(), 0);
    t.options.upgrade = true;
    assert_int_equal(open_all(), DSDN_E_USAGE);
    t.options.upgrade = false;
    set_chain("");
    assert_int_equal(open_all(), DSDN_E_USAGE);
}

static void an_open_submission_is_resumed(void **unused)
{
    assert_int_equal(open_all(), 0);
    assert_false(t.submitter.save(t.submitter.self, (const uint8_t *)"record", 6, NULL) || open_all());
    assert_has(calls, "record 40 resume dsdn_publisher_posting");
    fail_named("resume", DSDN_E_CHECKSUM);
    assert_int_equal(open_all(), DSDN_E_CHECKSUM);
    assert_false(t.submitter.save(t.submitter.self, NULL, 0, NULL) || mkdir("submission", 0700));
    assert_int_not_equal(open_all(), 0);
}

static void cut_journals_and_a_readable_token_are_reported(void **unused)
{
    t.options.host.token_file = "token";
    for (unsigned i = 0; i < 4; i++) {
        t.kept.cut = i & 1, t.locks.cut = i & 2;
        t.da.token_readable = i & 1, t.credential = i & 2;
        assert_int_equal(open_all(), 0);
        assert_int_equal(count_in(said, "a crash cut"), i != 0);
        assert_int_equal(count_in(said, "chmod 600"), i == 1);
        assert_int_equal(count_in(calls, "credential"), t.credential);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_parts_are_opened_in_order_until_one_fails),
        TEST(each_option_reaches_its_part),
        TEST(only_a_devnet_on_the_mock_chain_admits_every_node),
        TEST(options_must_fit_the_genesis),
        TEST(an_open_submission_is_resumed),
        TEST(cut_journals_and_a_readable_token_are_reported),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
