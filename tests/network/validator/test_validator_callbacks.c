/* link: --wrap=host_run --wrap=host_find_network --wrap=host_genesis --wrap=dsdn_genesis_load
   --wrap=dsdn_outbox_new --wrap=dsdn_signer_open --wrap=dsdn_witness_new --wrap=host_join
   --wrap=dsdn_shelf_open --wrap=host_open_log --wrap=host_listen_rpc --wrap=dsdn_client_new
   --wrap=dsdn_server_port --wrap=follower_state --wrap=follower_away --wrap=full_rests
   --wrap=dsdn_submitter_free_to_post --wrap=relay_due --wrap=dsdn_submitter_post --wrap=dsdn_witness_turn
   --wrap=dsdn_witness_applied --wrap=dsdn_witness_saw --wrap=dsdn_witness_stats --wrap=dsdn_carry_next
   --wrap=validator_answer --wrap=dsdn_carry_reply --wrap=dsdn_carry_answer --wrap=dsdn_carry_release
   --wrap=host_announce --wrap=dsdn_key_file_load --wrap=dsdn_private_dir_make --wrap=home_check
   --wrap=post_open_beside --wrap=validator_listen --wrap=dsdn_witness_current --wrap=validator_do_duties
   --wrap=relay_turn --wrap=relay_saw --wrap=post_step --wrap=relays_step --wrap=prices_ask
   --wrap=validator_write_audit --wrap=dsdn_object_fetch_take --wrap=dsdn_exchange_step --wrap=clock_ticks
   --wrap=clock_time */
/* What the validator service passes to its parts, and in which order it calls them. */
#include "tests/services/stubs.h"

#include "products/network/validator/private.h"
#include "log/key_file.h"
#include "log/private_dir.h"

static struct service hooks;
static struct validator v;
static struct {
    struct dsdn_signer_options signer;
    struct dsdn_witness_options witness;
    struct dsdn_witness_stats stats;
    struct dsdn_carry_options carrier;
    uint8_t seed[32];
    uint32_t due, requests;
    bool away, posting, full;
} t;

STUB(int, host_run,
     (const struct service *service, struct host *host, const struct host_options *options, ERROR),
     hooks = *service, DSDN_OK)
STUB(int, host_find_network, (struct host * h, enum peering_program program, ERROR),
     assert_int_equal(program, PEERING_VALIDATOR), call_fails("network", why))
STUB(const char *, host_genesis, (const struct host *h), "genesis")
STUB(int, dsdn_genesis_load,
     (struct dsdn_genesis * genesis, const struct dsdn_io *io, const char *path, ERROR),
     *genesis = (struct dsdn_genesis){.hash = {[31] = 7}}, call_fails("genesis", why))
STUB(struct dsdn_outbox *, dsdn_outbox_new, (const struct dsdn_sign_key *key), (void *)&t)
STUB(int, dsdn_signer_open,
     (const struct dsdn_signer_options *options, struct dsdn_signer_file **out,
      struct dsdn_signer_report *report, ERROR),
     t.signer = *options, report->cut = 0, called("%s", options->path), call_fails("signer", why))
STUB(struct dsdn_witness *, dsdn_witness_new, (const struct dsdn_witness_options *options),
     t.witness = *options, (void *)&t)
STUB(int, host_join, (struct host * h, const struct dsdn_sign_key *key, ERROR), assert_ptr_equal(key, &v.key),
     call_fails("join", why))
STUB(int, dsdn_shelf_open,
     (const struct dsdn_io *io, const char *path, const uint8_t genesis[32], struct dsdn_shelf **shelf,
      ERROR),
     *shelf = (void *)&t, called("%s", path), call_fails("shelf", why))
STUB(int, host_open_log, (struct host * host, struct dsdn_shelf *shelf, ERROR), assert_non_null(shelf),
     called("log"), call_fails("log", why))
STUB(int, host_listen_rpc,
     (struct host * host, const struct dsdn_sign_key *key, const char *address,
      struct dsdn_carry_options options, struct dsdn_carry **carrier, uint16_t *port, ERROR),
     t.carrier = options, called("%s", address), call_fails("rpc", why))
STUB(struct dsdn_client *, dsdn_client_new, (const struct dsdn_client_options *options),
     assert_memory_not_equal(t.seed, options->seed, 32), assert_ptr_equal(options->key, &v.key),
     memcpy(t.seed, options->seed, 32))
STUB(uint16_t, dsdn_server_port, (const struct dsdn_server *server), 1)
STUB(const struct dsdn_state *, follower_state, (const struct follower *f), NULL)
STUB(bool, follower_away, (const struct follower *f), t.away)
STUB(bool, full_rests, (const struct full *f), t.full)
STUB(bool, dsdn_submitter_free_to_post, (const struct dsdn_submitter *submitter), !t.posting)
STUB(uint32_t, relay_due,
     (struct relay * r, uint64_t time_ms, uint64_t now_ms, struct dsdn_view blobs[RELAY_BLOBS_MAX]),
     assert_true(time_ms == unix_ms && now_ms == ticks_ms), t.due)
STUB(int, dsdn_submitter_post,
     (struct dsdn_submitter * submitter, const struct dsdn_view *blobs, uint32_t blob_cnt, ERROR),
     called("post %u", blob_cnt), call_fails("post", why))
STUB(int, dsdn_witness_turn, (struct dsdn_witness * w, uint64_t time_ms, bool away, ERROR),
     called("witness %d %d", (int)time_ms, away), call_fails("turn", why))
STUB_VOID(dsdn_witness_applied, (struct dsdn_witness * w, uint64_t sequence, const uint8_t hash[32]),
          called("applied %d", (int)sequence))
STUB_VOID(dsdn_witness_saw, (struct dsdn_witness * w, const uint8_t *bytes, size_t len),
          called("saw %zu", len))
STUB_VOID(dsdn_witness_stats, (const struct dsdn_witness *w, struct dsdn_witness_stats *stats),
          *stats = t.stats)
STUB(bool, dsdn_carry_next, (struct dsdn_carry * carrier, struct dsdn_carry_in *in),
     *in = (struct dsdn_carry_in){.what = DSDN_CARRY_REQUEST, .from = 8, .slot = t.requests},
     t.requests &&t.requests--)
STUB(int, validator_answer, (struct validator * p, uint64_t from, struct dsdn_view frame, ERROR),
     called("from %d", (int)from), call_fails("answer", why))
STUB_VOID(dsdn_carry_reply, (struct dsdn_carry * carrier, uint32_t slot, uint32_t len),
          called("refuse %u", slot))
STUB_VOID(dsdn_carry_answer, (struct dsdn_carry * carrier, uint32_t slot, struct dsdn_view bytes),
          called("answer %u", slot))
STUB_VOID(dsdn_carry_release, (struct dsdn_carry * carrier, struct dsdn_carry_in *in), called("release"))
STEP_VOID(host_announce, struct host *host, const char *members, ...)
STEP(dsdn_key_file_load, const char *path, struct dsdn_sign_key *key)
STEP(dsdn_private_dir_make, const char *path)
STEP(home_check, const struct validator_options *o)
STEP(post_open_beside, struct post *p, struct post *first)
STEP(validator_listen, struct validator *p)
STEP_VOID(dsdn_witness_current, struct dsdn_witness *w)
STEP_VOID(validator_do_duties, struct validator *p, uint64_t now_ms)
STEP_VOID(relay_turn, struct relay *r, const struct dsdn_state *s, uint64_t now_ms)
STEP_VOID(relay_saw, struct relay *r, const struct dsdn_da_height *height)
STEP_VOID(post_step, struct post *p, uint64_t head, uint64_t now_ms)
STEP_VOID(relays_step, struct relays *r, const struct host *h, uint64_t now_ms)
STEP_VOID(prices_ask, struct prices *p, uint64_t max_age_ms, uint32_t timeout_ms, uint64_t now_ms)
STEP_VOID(validator_write_audit, struct validator *p, uint64_t now_ms)
STEP_VOID(dsdn_object_fetch_take, struct dsdn_object_fetch *f, const struct dsdn_client_out *out)
STUB(uint64_t, dsdn_exchange_step, (struct dsdn_exchange * x, uint64_t now_ms), called("dsdn_exchange_step"),
     0)

static int set_up(void **unused)
{
    reset_stubs();
    memset(&t, 0, sizeof t);
    memset(&v, 0, sizeof v);
    v.host = &v.own;
    v.resolved = (struct validator_options){
        .host.data = "/dev/null", .key = "key", .listen = "rpc", .relay_budget = 4000};
    v.options = &v.resolved, v.own.lines = *noted_lines();
    return validator_run(v.options, NULL);
}

static int tear_down(void **unused)
{
    return 0;
}

static void the_signer_and_the_home_are_checked_before_the_log_is_opened(void **unused)
{
    for (unsigned call = 1; call == 1 || call_failed(); call++) {
        *calls = 0;
        fail_call(call, DSDN_E_IO);
        int rc = hooks.open(&v, NULL);
        assert_int_equal(rc, call_failed() ? DSDN_E_IO : DSDN_OK);
    }
    assert_calls("dsdn_key_file_load dsdn_private_dir_make /dev/null/certificates /dev/null/signed "
                 "home_check log post_open_beside rpc validator_listen host_announce");
    assert_true(t.signer.witness && t.signer.genesis[31] == 7 && t.witness.shelf == v.shelf);
    assert_true(t.witness.agreed && t.witness.heir && t.witness.self == &v);
    assert_true(t.carrier.message_max == DSDN_WITNESS_FRAME_MAX && t.carrier.requests == 16 &&
                t.carrier.halves_max == 64 << 20);
    assert_true(v.relay.budget.daily == 4000 && v.relay.budget.share == 4000 / RELAY_SHARES);
    assert_true(hooks.attests && hooks.oldest_unread == validator_audit_needs &&
                v.own.follower.hold_fallback);
    assert_true(v.disputes.exchange.pin && v.disputes.exchange.address);
    v.disputes.exchange.take(v.disputes.exchange.self, NULL);
    disputes_step(&v);
    assert_calls("dsdn_object_fetch_take dsdn_exchange_step");
    v.resolved.host.fallback = "others";
    assert_false(hooks.open(&v, NULL) || v.own.follower.hold_fallback);
    hooks.cancel(&v);
    assert_true(v.prices.cancelled);
}

static void a_full_disk_pauses_the_witness_and_the_audit_log(void **unused)
{
    struct health h = {.code = NULL};
    t.away = true;
    fail_call(1, DSDN_E_IO);
    assert_int_equal(hooks.tick(&v, NULL), DSDN_E_IO);
    assert_calls("post_step relays_step prices_ask validator_write_audit witness 1000000 1");
    t.full = true;
    assert_int_equal(hooks.tick(&v, NULL), 0);
    assert_calls("post_step relays_step prices_ask");
    t.stats.past.code = DSDN_E_CHAIN, v.own.full.advice = hooks.disk_advice;
    for (int full = 0; full < 2; full++) {
        t.stats.full = full;
        hooks.health(&v, &h, false);
        assert_string_equal(h.code, full ? hooks.disk_code : "OLD_DATA");
    }
}

static void relayed_transactions_are_posted_when_celestia_can_take_them(void **unused)
{
    for (int i = 0; i < 5; i++) {
        t.away = i == 0, t.posting = i == 1, t.due = i == 2 ? 0 : 2;
        fail_call(i == 4, DSDN_E_IO);
        assert_int_equal(hooks.duties(&v, NULL), 0);
        assert_calls(i < 3 ? "dsdn_witness_current validator_do_duties relay_turn"
                           : "dsdn_witness_current validator_do_duties relay_turn post 2");
        assert_true(v.own.post.primary.on == (i == 4) &&
                    count_in(said, "posting 2 transactions") == (i >= 3));
    }
}

static void the_witness_gets_blobs_batches_and_requests(void **unused)
{
    const struct dsdn_da_blob blobs[] = {{.bytes = t.seed, .len = 1}, {.bytes = t.seed, .len = 2}};
    for (int open = 0; open < 2; open++) {
        v.witness = open ? (void *)&t : NULL;
        hooks.height(&v, &(struct dsdn_da_height){.blobs = blobs, .blob_cnt = 2});
        hooks.event(&v, &(struct dsdn_follow_event){.kind = DSDN_FOLLOW_APPLIED, .sequence = 3});
        hooks.event(&v, &(struct dsdn_follow_event){.kind = DSDN_FOLLOW_SETTLED});
        assert_calls(open ? "relay_saw saw 1 saw 2 applied 3" : "relay_saw");
    }
    t.requests = 3;
    fail_call(2, DSDN_E_IO);
    assert_int_equal(hooks.io(&v, NULL), DSDN_E_IO);
    assert_calls("from 8 release answer 3 from 8 release refuse 2");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_signer_and_the_home_are_checked_before_the_log_is_opened),
        TEST(a_full_disk_pauses_the_witness_and_the_audit_log),
        TEST(relayed_transactions_are_posted_when_celestia_can_take_them),
        TEST(the_witness_gets_blobs_batches_and_requests),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
