/* link: --wrap=clock_ticks --wrap=clock_time --wrap=validator_begin --wrap=follower_state
   --wrap=follower_turn --wrap=dsdn_sequencer_overdue --wrap=agreement_ask --wrap=agreement_look
   --wrap=dsdn_shelf_open --wrap=dsdn_takeover_make --wrap=fallback_offer --wrap=dsdn_da_head
   --wrap=dsdn_submitter_new --wrap=dsdn_submitter_run --wrap=dsdn_submitter_state
   --wrap=dsdn_submitter_trouble --wrap=dsdn_proposal_executable --wrap=dsdn_action_refusal
   --wrap=dsdn_version_known --wrap=dsdn_outbox_begin --wrap=dsdn_outbox_add_payload
   --wrap=dsdn_outbox_end --wrap=agreement_end --wrap=dsdn_submitter_post --wrap=dsdn_shelf_blob
   --wrap=dsdn_follow_sync --wrap=dsdn_output_write_file --wrap=dsdn_follow_store */
/* How `takeover`, `dismiss` and `declare` fail, and which passed proposals a validator submits.  Each wait
 * takes a second. */
#include "tests/support/chain_util.h"

#include "roles/duty/queries.h"
#include "roles/governance/queries.h"
#include "services/host/agreement.h"
#include "products/network/validator/private.h"
#include "sinks/fallback/takeover.h"
#include "tests/services/stubs.h"
#include "sinks/output/output.h"

static const uint8_t heir[32] = {7};
static struct chain chain;
static struct dsdn_error error;
static struct {
    struct validator_options options;
    struct dsdn_sys_row_head *head;
    struct dsdn_submit submit;
    struct dsdn_submitter_trouble trouble;
    uint64_t number, height;
    uint8_t bundle[1];
    dsdn_outcome refusal;
    unsigned refusals;
    bool certifies, heir_wins;
} t;

STUB(int, validator_begin, (struct validator * p, const struct validator_options *o, ERROR),
     p->host = &p->own, p->own.lines = *noted_lines(), ticks_ms = 0, DSDN_OK)
STUB(const struct dsdn_state *, follower_state, (const struct follower *f), chain_state(&chain))
STUB(int, follower_turn, (struct follower * f, uint32_t ms, ERROR), ticks_ms += 1000,
     call_fails("turn", why) ? why->code : DSDN_E_AGAIN)
STUB(bool, dsdn_sequencer_overdue, (const struct dsdn_state *s, uint64_t time_ms), true)
INSTEAD(int, agreement_ask, (struct agreement * a, struct fallback *f, uint32_t event, void *fields, ERROR))
{
    const struct dsdn_ev_quorum_validator_set_declared *set = fields;
    const struct dsdn_ev_sequencer_dismissed *dismissal = fields;
    if (event == dsdn_EVENT_sequencer_dismissed)
        called("epoch %d to %d", (int)dismissal->epoch, *dismissal->publisher);
    else
        called("set %d at %d%% from %d", (int)set->set_id, set->threshold_pct, *set->members.items);
    a->asking = true, a->petition.bundle = (struct dsdn_buffer){t.bundle, 1, 1};
    return call_fails("ask", why);
}
STUB(enum agreement_state, agreement_look, (const struct agreement *a, ERROR),
     t.refusals &&t.refusals-- ? AGREEMENT_FAILED : AGREEMENT_SIGNED)
STUB_VOID(agreement_end, (struct agreement * a, struct fallback *f), a->asking = false)
STUB(int, dsdn_shelf_open,
     (const struct dsdn_io *io, const char *path, const uint8_t genesis[32], struct dsdn_shelf **shelf,
      ERROR),
     DSDN_OK)
STUB(int, dsdn_takeover_make,
     (struct dsdn_follow * f, const uint8_t genesis[32], const uint8_t authority[32],
      struct dsdn_batch_builder *b, struct dsdn_view *batch, ERROR),
     *batch = (struct dsdn_view){NULL, 0}, DSDN_OK)
INSTEAD(int, fallback_offer, (struct fallback * f, bool quorum, struct dsdn_view batch, ERROR))
{
    assert_true(quorum);
    t.head->sequence += t.certifies;
    if (t.heir_wins) memcpy(t.head->authority, heir, 32);
    return call_fails("offer", why);
}
STUB(struct dsdn_da_head, dsdn_da_head, (const struct dsdn_da *da), (struct dsdn_da_head){.height = 1})
STUB(int, dsdn_submitter_new,
     (struct dsdn_da * da, const struct dsdn_submitter_options *o, struct dsdn_submitter **s, ERROR), DSDN_OK)
STEP(dsdn_submitter_post, struct dsdn_submitter *s, const struct dsdn_view *blobs, uint32_t cnt)
STUB(int, dsdn_submitter_run, (struct dsdn_submitter * s, uint64_t head, uint32_t ms, ERROR),
     ticks_ms += 1000, DSDN_OK)
STUB(const struct dsdn_submit *, dsdn_submitter_state, (const struct dsdn_submitter *s), &t.submit)
STUB(const struct dsdn_submitter_trouble *, dsdn_submitter_trouble, (const struct dsdn_submitter *s),
     &t.trouble)
STUB(bool, dsdn_proposal_executable, (const struct dsdn_state *s, const struct dsdn_row_proposal *p), true)
STUB(dsdn_outcome, dsdn_action_refusal,
     (const struct dsdn_state *s, struct dsdn_proposed action, uint64_t height), t.refusal)
STUB(bool, dsdn_version_known, (const struct dsdn_state *s, uint64_t version),
     version == DSDN_PROTOCOL(9, 2, 1))
STUB(bool, dsdn_outbox_begin, (struct dsdn_outbox * o, const struct dsdn_duty *duty),
     duty->force_after_ms == DSDN_DUTY_FORCE_MS)
STUB(bool, dsdn_outbox_add_payload,
     (struct dsdn_outbox * o, uint32_t event, uint8_t version, struct dsdn_view payload),
     called("%s %d %d", dsdn_event_table.events[event].name, version, *payload.bytes), true)
STUB(bool, dsdn_outbox_end, (struct dsdn_outbox * o), called("end"), true)

static int set_up(void **unused)
{
    const struct dsdn_sign_key key = key_of(BOB);
    const struct dsdn_rec_validator_entry validator = {.id = key.public_key, .stake = {0, 50000 * TOKEN}};
    reset_stubs();
    memset(&t, 0, sizeof t);
    chain_open(&chain, &(struct chain_options){.version = 4, .validator_cnt = 1, .validators = &validator});
    t.head = dsdn_sys_head_edit(chain_state(&chain), 0);
    t.options = (struct validator_options){
        .host = {.data = "data", .fallback = "quorum"}, .authority = hex_of(heir), .member_cnt = 1};
    return 0;
}

static int tear_down(void **unused)
{
    chain_close(&chain);
    return 0;
}

static void expect(__typeof__(validator_dismiss) command, int code, const char *message, uint64_t seconds)
{
    assert_int_equal(command(&t.options, &t.number, &t.height, &error), code);
    assert_has(error.message, "%s", message);
    assert_int_equal(ticks_ms, 1000 * seconds);
}

static void a_missing_option_is_named(void **unused)
{
    t.options.member_cnt = 0;
    assert_int_equal(validator_declare(&t.options, &error), DSDN_E_USAGE);
    assert_string_equal(error.message, "--member is missing");
    t.options.host.fallback = NULL, t.options.output = "/dev/null/file", ticks_ms = 0;
    assert_int_equal(validator_declare(&t.options, &error), DSDN_E_USAGE);
    assert_string_equal(error.message, "--coordinator or --others is missing");
    expect(validator_dismiss, DSDN_E_USAGE, "--others", 0);
    expect(validator_take_over, DSDN_E_USAGE, "--others", 0);
}

static void a_takeover_waits_a_minute_for_the_quorum(void **unused)
{
    expect(validator_take_over, DSDN_E_INCOMPLETE, "not responded for a minute", 60);
    assert_int_equal(count_in(said, "has not responded yet"), 1);
    for (unsigned call = 1; call <= 2; call++) {
        fail_call(call, DSDN_E_IO);
        expect(validator_take_over, DSDN_E_IO, call == 1 ? "offer was" : "turn was", call - 1);
    }
}

static void a_dismissal_waits_for_celestia_and_then_for_the_log(void **unused)
{
    static const char *const steps[] = {"turn was", "ask was", "post was", "turn was"};
    expect(validator_dismiss, DSDN_E_INCOMPLETE, "the blob: no answer", 1 + 181);
    t.trouble = (struct dsdn_submitter_trouble){.cnt = 1, .error.message = "no funds"};
    expect(validator_dismiss, DSDN_E_INCOMPLETE, "the blob: no funds", 1 + 181);
    t.submit.returned = t.head->cursor_height = 50;
    expect(validator_dismiss, DSDN_E_INCOMPLETE, "height 50, but not in the log", 1 + 121);
    for (unsigned i = 0; i < COUNT(steps); i++) {
        fail_call(i + 1, DSDN_E_IO);
        expect(validator_dismiss, DSDN_E_IO, steps[i], i == 3 ? 2 : 1);
    }
    t.head->cursor_height++;
    expect(validator_dismiss, DSDN_E_AUTHORITY, "had no effect", 1);
    memcpy(t.head->authority, heir, 32);
    expect(validator_dismiss, DSDN_OK, "", 0);
}

static void an_upgrade_is_submitted_once_its_version_is_known(void **unused)
{
    static const struct {
        uint16_t type, major;
        dsdn_outcome refusal;
        const char *calls;
    } cases[] = {{0x0D01, 9, OK, "UpgradeScheduled 1 9 end"},
                 {0x0D01, 8, OK, ""},
                 {0x0D01, 9, NO(BALANCE_TOO_LOW), ""},
                 {0xFFFF, 9, OK, ""},
                 {0x0102, 8, OK, "NodeUpdated 1 8 end"}};
    static struct validator validator = {.host = &validator.own};
    struct dsdn_row_proposal *p = ADD_ROW(chain_state(&chain), dsdn, proposal, ((uint8_t[8]){[7] = 3}));
    p->status = DSDN_PROPOSAL_PASSED, p->action_version = 1;
    dsdn_state_settle(chain_state(&chain));
    validator.key = chain.keys[BOB], validator.own.lines = *noted_lines();
    for (size_t i = 0; i < COUNT(cases); i++) {
        const struct dsdn_ev_upgrade_scheduled e = {
            .major = cases[i].major, .minor = 2, .patch = 1, .migration = heir};
        uint32_t len;
        assert_int_equal(dsdn_event_encode(&dsdn_event_table.events[dsdn_EVENT_upgrade_scheduled], 1, &e,
                                           p->action, sizeof p->action, &len, NULL),
                         0);
        p->action_len = (uint8_t)len, p->action_type = cases[i].type, t.refusal = cases[i].refusal;
        validator_execute(&validator, chain_state(&chain));
        assert_calls(cases[i].calls);
    }
    assert_has(said, "submitting UpgradeScheduled for proposal 3");
}

STUB(int, dsdn_shelf_blob,
     (const struct dsdn_shelf *shelf, struct dsdn_store *store, uint64_t sequence, struct dsdn_buffer *out,
      ERROR),
     called("blob %d", (int)sequence), DSDN_OK)
STEP(dsdn_follow_sync, struct dsdn_follow *f)
STEP(dsdn_output_write_file, const char *path, const void *bytes, size_t len)

static void a_refusing_quorum_is_asked_again_for_a_minute(void **unused)
{
    t.options.output = "file", t.options.member_cnt = 2, t.options.members[0][0] = 9,
    t.options.members[1][0] = 8;
    t.head->quorum_set = 4, t.refusals = 1;
    assert_int_equal(validator_declare(&t.options, &error), 0);
    assert_calls("set 5 at 67% from 8 set 5 at 67% from 8 dsdn_output_write_file");
    t.head->authority_epoch = 3, t.refusals = 99;
    expect(validator_dismiss, DSDN_E_INCOMPLETE, "the quorum does not agree", 61);
    assert_int_equal(count_in(calls, "epoch 3 to 7"), 61);
}

static void a_takeover_is_posted_unless_another_batch_took_its_place(void **unused)
{
    t.head->sequence = 5, t.certifies = true, t.submit.returned = 50;
    expect(validator_take_over, DSDN_E_AUTHORITY, "another batch 5", 1);
    t.heir_wins = true;
    expect(validator_take_over, DSDN_OK, "", 1);
    assert_calls("dsdn_follow_sync blob 6 dsdn_submitter_post");
    assert_true(t.number == 6 && t.height == 50);
}

STUB(struct dsdn_store *, dsdn_follow_store, (struct dsdn_follow * f), NULL)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_missing_option_is_named),
        TEST(a_takeover_waits_a_minute_for_the_quorum),
        TEST(a_dismissal_waits_for_celestia_and_then_for_the_log),
        TEST(an_upgrade_is_submitted_once_its_version_is_known),
        TEST(a_refusing_quorum_is_asked_again_for_a_minute),
        TEST(a_takeover_is_posted_unless_another_batch_took_its_place),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
