/* link: --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_follow_engine --wrap=dsdn_members_of
   --wrap=dsdn_service_credential --wrap=roster_read --wrap=dsdn_share_file_read
   --wrap=dsdn_member_record_open --wrap=dsdn_seats_new --wrap=dsdn_seats_take --wrap=dsdn_seats_view
   --wrap=dsdn_seats_lead --wrap=dsdn_seats_work --wrap=dsdn_seats_ended --wrap=dsdn_seats_hear
   --wrap=dsdn_keyring_open --wrap=dsdn_keyring_share --wrap=dsdn_keyring_over --wrap=dsdn_applicant_new
   --wrap=dsdn_applicant_lacks --wrap=dsdn_lead_next --wrap=dsdn_lead_shuns --wrap=dsdn_publisher_proposal
   --wrap=dsdn_carry_next --wrap=pin_ask --wrap=host_listen_rpc --wrap=committee_sign
   --wrap=dsdn_optimistic_issue --wrap=dsdn_seats_free --wrap=dsdn_seats_look
   --wrap=dsdn_applicant_free --wrap=dsdn_applicant_applied --wrap=dsdn_applicant_word
   --wrap=dsdn_lead_lost --wrap=dsdn_authority_anew --wrap=peers_ask --wrap=dsdn_carry_release
   --wrap=dsdn_carry_reply --wrap=dsdn_carry_answer --wrap=api_refuse
   --wrap=dsdn_publisher_signed --wrap=dsdn_applicant_said --wrap=dsdn_carry_new --wrap=publish_promises
   --wrap=intake_member --wrap=dsdn_carry_cancel */
/* A coordinator without a seat, between a mock keyring and a mock carrier.  The committee has one member,
 * with the key {2}. */
#include "tests/support/chain_util.h"

#include "net/service.h"
#include "products/network/coordinator/api.h"
#include "products/network/coordinator/committee_private.h"
#include "products/network/coordinator/receipts.h"
#include "sinks/committee/optimistic.h"
#include "sinks/transfer/pin.h"
#include "tests/services/stubs.h"

static const struct dsdn_members members = {.cnt = 1, .list = {{.key = {2}, .id = 4}}};
static const uint8_t member[32] = {2};
static const struct dsdn_view nothing;
static struct chain chain;
static struct coordinator c;
static struct path dir, journal;
static struct committee *m;
static struct {
    struct coordinator_options options;
    struct dsdn_seats_options seats;
    struct dsdn_frost_secret_share shares[2];
    struct dsdn_carry_in in;
    uint32_t questions, receipts, inputs, answer_len;
    uint64_t lacks;
    struct dsdn_lead_end end;
    uint32_t ends;
    bool credential, shunned;
} t;

STUB(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * f), chain.log.engine)
STUB(bool, dsdn_members_of, (const struct dsdn_state *s, uint64_t epoch, struct dsdn_members *out),
     *out = members, epoch == 0)
STUB(bool, dsdn_service_credential, (const char *path), t.credential)
STUB(int, roster_read, (const char *path, struct roster *r, ERROR), r->members = members, DSDN_OK)
STUB(int, dsdn_share_file_read,
     (const char *path, const struct dsdn_share_lock *lock, struct dsdn_frost_secret_share *share, ERROR),
     assert_int_equal(lock->kept, t.credential), DSDN_OK)
STUB(int, dsdn_member_record_open,
     (const char *path, const uint8_t genesis[32], uint64_t max, struct dsdn_member_record **out, ERROR),
     DSDN_OK)
STUB(struct dsdn_seats *, dsdn_seats_new, (const struct dsdn_seats_options *o), t.seats = *o, (void *)&t)
STUB_VOID(dsdn_seats_free, (struct dsdn_seats * s), (void)s)
STUB(int, dsdn_seats_take, (struct dsdn_seats * s, const struct dsdn_frost_secret_share *share, ERROR),
     called("share %d", (int)(share - t.shares)), DSDN_OK)
STUB_VOID(dsdn_seats_look, (struct dsdn_seats * s, uint64_t time_ms), (void)s)
STUB(struct dsdn_seats_view, dsdn_seats_view, (const struct dsdn_seats *s),
     (struct dsdn_seats_view){.members = t.shunned ? &members : NULL})
STUB(struct dsdn_lead *, dsdn_seats_lead, (struct dsdn_seats * s), NULL)
STUB(int, dsdn_seats_work,
     (struct dsdn_seats * s, struct dsdn_view proposal, uint64_t time_ms, uint64_t now_ms, ERROR), DSDN_OK)
STUB(bool, dsdn_seats_ended,
     (struct dsdn_seats * s, uint64_t now_ms, struct dsdn_lead_end *end, uint32_t *receipts),
     *receipts = t.receipts, *end = t.end, t.ends &&t.ends--)
STUB(int, dsdn_seats_hear,
     (struct dsdn_seats * s, struct dsdn_view message, uint64_t time_ms, struct dsdn_buffer *answer, ERROR),
     answer->len = t.answer_len, DSDN_OK)
STUB(int, dsdn_keyring_open, (const struct dsdn_keyring_options *options, struct dsdn_keyring **out, ERROR),
     assert_ptr_equal(options->lock, &m->lock.with),
     assert_string_equal(options->path, "data/keyring.journal"), DSDN_OK)
STUB(const struct dsdn_frost_secret_share *, dsdn_keyring_share, (const struct dsdn_keyring *k, uint32_t n),
     n < 2 ? &t.shares[n] : NULL)
STUB(int, dsdn_keyring_over, (struct dsdn_keyring * k, uint64_t epoch, ERROR),
     called("forget %d", (int)epoch), DSDN_OK)
STUB(struct dsdn_applicant *, dsdn_applicant_new, (const struct dsdn_applicant_options *o),
     called(o->address ? "applies" : "hides"), (void *)&t)
STUB_VOID(dsdn_applicant_free, (struct dsdn_applicant * a), (void)a)
STEP(dsdn_applicant_applied, struct dsdn_applicant *a, const struct dsdn_state *s)
STEP(dsdn_applicant_word, struct dsdn_applicant *a, const struct dsdn_state *s, uint64_t height,
     uint64_t time_ms, struct dsdn_view *blob)
STUB(uint64_t, dsdn_applicant_lacks, (const struct dsdn_applicant *a), t.lacks)
STUB(bool, dsdn_lead_next, (struct dsdn_lead * l, uint64_t now_ms, struct dsdn_lead_out *out),
     *out = (struct dsdn_lead_out){.key = member, .tag = 6}, t.questions &&t.questions--)
STUB_VOID(dsdn_lead_lost, (struct dsdn_lead * l, uint64_t tag, uint64_t now_ms), called("lost %d", (int)tag))
STUB(bool, dsdn_lead_shuns, (const struct dsdn_lead *l, const uint8_t key[32], uint64_t now_ms), t.shunned)
STUB(struct dsdn_view, dsdn_publisher_proposal, (const struct dsdn_publisher *p), nothing)
STEP_VOID(dsdn_authority_anew, struct dsdn_authority *a)
STUB_VOID(peers_ask, (struct committee * self, uint64_t now_ms), (void)self)
STUB(bool, dsdn_carry_next, (struct dsdn_carry * carrier, struct dsdn_carry_in *in), *in = t.in,
     t.inputs &&t.inputs--)
STUB_VOID(dsdn_carry_release, (struct dsdn_carry * carrier, struct dsdn_carry_in *in), (void)in)
STUB_VOID(dsdn_carry_reply, (struct dsdn_carry * carrier, uint32_t slot, uint32_t len), called("refuse"))
STUB_VOID(dsdn_carry_answer, (struct dsdn_carry * carrier, uint32_t slot, struct dsdn_view bytes),
          called("answer"))
STUB(int, pin_ask,
     (struct dsdn_carry * carrier, const char *address, const uint8_t key[32], const struct pin *pin,
      uint64_t tag, struct dsdn_view head, struct dsdn_view body, ERROR),
     called("%s %s", address, body.len > 32 ? "bundles" : "empty"), call_fails("ask", why))
STUB(int, host_listen_rpc,
     (struct host * h, const struct dsdn_sign_key *key, const char *address, struct dsdn_carry_options o,
      struct dsdn_carry **carrier, uint16_t *port, ERROR),
     called("%s", address), DSDN_OK)
STUB(bool, committee_sign, (struct committee * self, struct dsdn_ev_receipt_signed *e), called("notary"),
     t.receipts)
STUB(int, dsdn_optimistic_issue,
     (const struct dsdn_state *s, const uint8_t id[32], const struct dsdn_sign_key *key,
      struct dsdn_optimistic *out, ERROR),
     assert_ptr_equal(key, &m->key), DSDN_E_AUTHORITY)
STUB_VOID(api_refuse, (struct dsdn_request * r, enum api_error code, const char *detail),
          called(code == API_NO_SEAT ? "no seat" : "other"))

static int reopen(const char *seat)
{
    committee_close(m);
    t.options.seat = seat;
    c.seq.key = chain.keys[ALICE];
    int rc = committee_load(&t.options, &c.seq.key, &m, NULL);
    c.committee = m;
    return rc ? rc : committee_open(&c, NULL);
}

static int set_up(void **unused)
{
    reset_stubs();
    memset(&t, 0, sizeof t);
    chain_open(&chain, NULL);
    dir = scratch_make();
    journal = sub(&dir, "pool");
    const struct dsdn_pool_options pool = {.io = &dsdn_io_system, .path = journal.text, .catalogue = &dsdn_catalogue, .genesis = c.seq.genesis.hash};
    assert_int_equal(dsdn_pool_open(&pool, &c.seq.pool, &(struct dsdn_pool_report){0}, NULL), 0);
    t.options.host.data = "data";
    c.seq.options = &t.options, c.seq.lines = noted_lines(), c.seq.host.has_state = true;
    assert_int_equal(reopen("a.test:1"), 0);
    assert_calls("share 0 share 1 applies");
    return 0;
}

static int tear_down(void **unused)
{
    committee_close(m);
    m = NULL;
    dsdn_pool_close(c.seq.pool);
    scratch_remove(&dir);
    chain_close(&chain);
    return 0;
}

static void register_member(void)
{
    struct dsdn_row_node *n =
        dsdn_node_edit(chain_state(&chain), chain_node(&chain, member, 3, 0, DSDN_NODE_ACTIVE));
    assert_false(committee_ask(m, member, 1, nothing, nothing));
    memcpy(n->address, "b:2", n->address_len = 3);
}

static void the_options_of_a_seat_are_checked(void **unused)
{
    static char address[80];
    for (int len = 64; len <= 65; len++) {
        (void)snprintf(address, sizeof address, "a%0*d.test:1", len - 8, 0);
        assert_int_equal(reopen(address), 0);
        assert_calls(len == 64 ? "share 0 share 1 applies" : "share 0 share 1 hides");
    }
    t.options.seat = "*:1";
    assert_false(committee_listen(&c, NULL) || *said);
    assert_calls("*:1");
    t.options.share = t.options.committee = "file", t.credential = true;
    assert_int_equal(reopen(NULL), DSDN_E_USAGE); /* the file does not list its key */
    assert_false(committee_listen(&c, NULL));
    assert_calls("");
}

static void a_secret_that_cannot_be_saved_stops_the_member(void **unused)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    fail_call(1, DSDN_E_NO_SPACE);
    committee_applied(NULL, NULL);
    committee_applied(m, NULL);
    committee_applied(m, NULL);
    committee_word(m, 1);
    assert_true(committee_turn(&c, &error) == DSDN_E_NO_SPACE && error.code == DSDN_E_NO_SPACE);
    assert_calls("dsdn_applicant_applied");
}

static void troubles_are_logged(void **unused)
{
    for (uint64_t i = 3; i--;) {
        t.lacks = i * TOKEN;
        committee_word(m, 1);
        assert_true(m->poor.on == (i > 0) && count_in(said, "transfer the tokens") == 1);
    }
    assert_has(said, "needs 2.00000000 more");
    t.seats.lied(t.seats.self, 4, nothing, nothing);
    assert_true(m->lies == 1 && m->lying.on && strstr(said, "member 4 sent a wrong"));
    t.shunned = true;
    committee_name(m, 1);
    committee_name(m, 10000);
    assert_lacks(said, "does not sign");
    committee_name(m, 10001);
    assert_has(said, "member 4 does not sign");
}

static void a_turn_forgets_old_epochs_and_passes_on_receipts(void **unused)
{
    dsdn_sys_head_edit(chain_state(&chain), 0)->authority_epoch = 3;
    t.questions = 1;
    assert_false(committee_turn(&c, NULL) || receipts_sign(&c, NULL));
    assert_calls("lost 6 notary");
    dsdn_sys_head_edit(chain_state(&chain), 0)->authority_epoch = 4;
    t.receipts = 2;
    assert_true(!committee_turn(&c, NULL) && m->receipts == 2 && receipts_sign(&c, NULL));
    receipts_serve_optimistic(&c, &(struct dsdn_request){.body = NULL});
    assert_calls("forget 1 dsdn_authority_anew notary no seat");
}

static void at_most_1024_questions_are_open(void **unused)
{
    bool any;
    register_member();
    fail_call(1, DSDN_E_IO);
    assert_false(committee_ask(m, member, 1, nothing, nothing));
    for (uint64_t tag = 0; tag < 1024; tag++) assert_true(committee_ask(m, member, tag, nothing, nothing));
    for (uint64_t tag = 1024; tag >= 1023; tag--) {
        t.in = (struct dsdn_carry_in){.what = DSDN_CARRY_LOST, .tag = tag}, t.inputs = 1;
        assert_int_equal(committee_hear(m, &any, NULL), 0);
        assert_int_equal(committee_ask(m, member, tag, nothing, nothing), tag == 1023);
    }
}

static void a_member_whose_request_is_answered_is_present_for_ten_seconds(void **unused)
{
    static const struct {
        uint8_t id, epoch, answered;
    } cases[] = {{4, 0, 0}, {4, 1, 1}, {5, 0, 1}, {4, 0, 1}};
    bool any;
    for (size_t i = 0; i < COUNT(cases); i++) {
        const uint8_t message[52] = {[8] = cases[i].id, [44] = cases[i].epoch};
        t.in = (struct dsdn_carry_in){.what = DSDN_CARRY_REQUEST, .bytes = {message, sizeof message}};
        t.inputs = 1, t.answer_len = cases[i].answered;
        assert_int_equal(committee_hear(m, &any, NULL), 0);
        assert_calls(cases[i].answered ? "answer" : "refuse");
        ticks_ms += 9999;
        assert_int_equal(committee_is_present(m, member), i == 3);
    }
    ticks_ms++;
    assert_false(committee_is_present(m, member));
}

STUB(int, dsdn_publisher_signed, (struct dsdn_publisher * p, const struct dsdn_batch *batch, ERROR),
     called("signed %d", batch->bytes[DSDN_HEADER_LEN + 63]), call_fails("signed", why))
STUB_VOID(dsdn_applicant_said, (struct dsdn_applicant * self, uint64_t height),
          called("said %d", (int)height))
STUB(int, dsdn_carry_new, (const struct dsdn_carry_options *options, struct dsdn_carry **carrier, ERROR),
     called("carrier"), DSDN_OK)
STEP_VOID(publish_promises, struct sequencer *self)
STUB(bool, intake_member, (struct coordinator * self, struct dsdn_view bundles, struct dsdn_buffer *deferred),
     called("intake_member"), true)
STEP_VOID(dsdn_carry_cancel, struct dsdn_carry *carrier, uint64_t tag)

static void a_seat_has_the_settings_of_its_network(void **unused)
{
    static const char *const wildcards[] = {"*:1", "0.0.0.0:1", "[::]:1"};
    c.seq.genesis.event.coordinator = member;
    for (size_t i = 0; i < COUNT(wildcards); i++) {
        c.seq.genesis.event.chain_profile = i ? DSDN_PROFILE_TESTNET : DSDN_PROFILE_DEVNET;
        assert_int_equal(reopen(wildcards[i]), 0);
        assert_calls("share 0 share 1 hides");
        assert_true(t.seats.slot_ms == (i ? 5000 : 1000) && t.seats.first == member);
    }
    assert_false(committee_forwards(m)); /* another key began the network */
    t.seats.bundles(t.seats.self, (struct dsdn_view){member, 1});
    committee_said(m, 8);
    assert_calls("intake_member said 8");
    c.seq.key.public_key[31] = 1;
    committee_look(&c);
    assert_true(dsdn_zero32(c.seq.key.public_key)); /* it has no seat */
}

static void a_signed_batch_is_counted_published_and_promised(void **unused)
{
    chain_apply(&chain);
    t.ends = 2;
    assert_true(!committee_turn(&c, NULL) && m->failures == 2 && !m->signatures);
    t.end = (struct dsdn_lead_end){
        .good = true, .ms = 7, .signature = {[63] = 99}, .work.body = {chain.log.batch, chain.log.batch_len}};
    t.ends = 2;
    fail_call(2, DSDN_E_IO);
    assert_int_equal(committee_turn(&c, NULL), DSDN_E_IO);
    assert_calls("signed 99 publish_promises signed 99");
    assert_true(m->signatures == 2 && m->sign_ms == 7 && m->failures == 2);
    register_member();
    assert_true(committee_ask(m, member, 3, nothing, nothing));
    ticks_ms += 5000;
    assert_int_equal(committee_turn(&c, NULL), 0);
    assert_calls("b:2 empty dsdn_carry_cancel lost 3 b:2 empty");
}

static void a_former_sequencer_forwards_to_the_committee(void **unused)
{
    register_member();
    c.committee = NULL;
    for (int i = 0; i < 4; i++) {
        c.seq.host.has_state = i != 0;
        dsdn_sys_head_edit(chain_state(&chain), 0)->authority_epoch = i == 1;
        c.seq.key = chain.keys[BOB];
        if (i == 2) memcpy(c.seq.key.public_key, dsdn_head(chain_state(&chain))->authority, 32);
        assert_int_equal(committee_turn(&c, NULL), 0);
        assert_calls(i == 3 ? "carrier b:2 empty" : "");
    }
    ticks_ms += 5000;
    assert_int_equal(committee_turn(&c, NULL), 0);
    assert_calls("dsdn_carry_cancel b:2 empty");
    assert_memory_equal(c.courier->key.public_key, key_bytes(&chain, BOB), 32);
    committee_close(c.courier);
    c.courier = NULL;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_options_of_a_seat_are_checked),
        TEST(a_secret_that_cannot_be_saved_stops_the_member),
        TEST(troubles_are_logged),
        TEST(a_turn_forgets_old_epochs_and_passes_on_receipts),
        TEST(at_most_1024_questions_are_open),
        TEST(a_member_whose_request_is_answered_is_present_for_ten_seconds),
        TEST(a_seat_has_the_settings_of_its_network),
        TEST(a_signed_batch_is_counted_published_and_promised),
        TEST(a_former_sequencer_forwards_to_the_committee),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
