/* link: --wrap=clock_ticks --wrap=clock_time --wrap=loop_watch --wrap=dsdn_carry_new --wrap=dsdn_carry_fd
   --wrap=dsdn_carry_listen --wrap=dsdn_carry_next --wrap=pin_ask --wrap=dsdn_ceremony_new
   --wrap=dsdn_ceremony_ask --wrap=dsdn_ceremony_hear --wrap=dsdn_ceremony_differs
   --wrap=dsdn_ceremony_told --wrap=dsdn_ceremony_step --wrap=dsdn_share_file_write --wrap=dsdn_lines_init
   --wrap=loop_turn --wrap=dsdn_carry_release --wrap=dsdn_carry_cancel --wrap=dsdn_carry_reply
   --wrap=dsdn_ceremony_take --wrap=dsdn_ceremony_result --wrap=roster_write */
/* The loop of `dsdn-coordinator ceremony`, with a mock ceremony and carrier.  This member is the second, and
 * each turn takes 100 ms. */
#include "tests/services/stubs.h"

#include "log/key_file.h"
#include "net/loop.h"
#include "products/network/coordinator/ceremony.h"
#include "products/network/coordinator/committee.h"
#include "sinks/committee/ceremony.h"
#include "sinks/transfer/pin.h"

static struct dsdn_error error;
static struct {
    struct path dir, key;
    struct ceremony_options options;
    struct roster roster;
    struct dsdn_ceremony_options ceremony;
    struct dsdn_carry_in in;
    uint64_t stop_ms;
    int result;
    bool has_input, told, differs;
} t;

STUB_VOID(dsdn_lines_init, (struct dsdn_lines * l, bool json, enum dsdn_level most), *l = *noted_lines(),
          assert_int_equal(most < DSDN_INFO, t.options.quiet))
STUB(int, loop_watch, (struct loop * loop, int fd, ERROR), DSDN_OK)
STUB_VOID(loop_turn, (struct loop * loop, bool wait), ticks_ms += 100, loop->stopped = ticks_ms > t.stop_ms)
STUB(int, dsdn_carry_new, (const struct dsdn_carry_options *o, struct dsdn_carry **c, ERROR),
     assert_true(o->identity), DSDN_OK)
STUB(int, dsdn_carry_fd, (const struct dsdn_carry *c), -1)
STUB(int, dsdn_carry_listen, (struct dsdn_carry * c, const char *address, uint16_t *port, ERROR),
     called("%s", address), DSDN_OK)
STUB(bool, dsdn_carry_next, (struct dsdn_carry * c, struct dsdn_carry_in *in), *in = t.in,
     t.has_input &&ticks_ms)
STUB_VOID(dsdn_carry_release, (struct dsdn_carry * c, struct dsdn_carry_in *in), t.has_input = false)
STUB_VOID(dsdn_carry_cancel, (struct dsdn_carry * c, uint64_t tag), called("cancel"))
STUB_VOID(dsdn_carry_reply, (struct dsdn_carry * c, uint32_t slot, uint32_t len), called("refuse"))
STUB(int, pin_ask,
     (struct dsdn_carry * c, const char *address, const uint8_t key[32], const struct pin *pin, uint64_t tag,
      struct dsdn_view head, struct dsdn_view body, ERROR),
     assert_true(key &&dsdn_zero32(key)), called("%d", (int)ticks_ms), call_fails("ask", why))
STUB(int, dsdn_ceremony_new, (const struct dsdn_ceremony_options *o, struct dsdn_ceremony **out, ERROR),
     t.ceremony = *o, DSDN_OK)
STUB(int, dsdn_ceremony_ask, (struct dsdn_ceremony * c, uint32_t member, struct dsdn_buffer *out, ERROR),
     DSDN_OK)
STUB(int, dsdn_ceremony_hear,
     (struct dsdn_ceremony * c, struct dsdn_view message, struct dsdn_buffer *out, ERROR), DSDN_OK)
STUB_VOID(dsdn_ceremony_take, (struct dsdn_ceremony * c, struct dsdn_view message), called("take"))
STUB(bool, dsdn_ceremony_differs, (const struct dsdn_ceremony *c, ERROR), t.differs)
STUB(bool, dsdn_ceremony_told, (const struct dsdn_ceremony *c), t.told)
STUB(int, dsdn_ceremony_step, (struct dsdn_ceremony * c, ERROR),
     t.result ? t.result : t.ceremony.keep(t.ceremony.self, NULL, t.roster.transcript, why))
STUB_VOID(dsdn_ceremony_result,
          (const struct dsdn_ceremony *c, struct dsdn_members *members, uint8_t transcript[32]),
          called("result"))
STUB(int, dsdn_share_file_write,
     (const char *path, const struct dsdn_frost_secret_share *share, const uint8_t public_share[32],
      const struct dsdn_share_lock *lock, ERROR),
     called("share %zu", lock->passphrase.len), call_fails("share", why))
STEP(roster_write, const char *path, const struct roster *r)

static int set_up(void **unused)
{
    struct dsdn_sign_key key;
    reset_stubs();
    memset(&t, 0, sizeof t);
    t.dir = scratch_make(), t.key = sub(&t.dir, "key");
    assert_int_equal(dsdn_key_file_make(t.key.text, &key, NULL), 0);
    t.options = (struct ceremony_options){.key = t.key.text, .share = "share", .output = "committee"};
    t.roster.members.cnt = 2;
    memcpy(t.roster.members.list[1].key, key.public_key, 32);
    strcpy(t.roster.addresses[1], "own");
    return 0;
}

static int tear_down(void **unused)
{
    scratch_remove(&t.dir);
    return 0;
}

static int run_until(uint64_t stop_ms)
{
    uint32_t index;
    forget_lines();
    *calls = 0, ticks_ms = 0, t.stop_ms = stop_ms;
    int rc = ceremony_run(&t.options, &t.roster, &index, &error);
    assert_true(rc || (index == 2 && t.roster.members.threshold == t.ceremony.threshold));
    return rc;
}

static void the_threshold_is_over_two_thirds_or_two_of_three(void **unused)
{
    static const struct {
        uint8_t members, given, taken;
    } cases[] = {{3, 0, 3}, {6, 0, 5}, {4, 3, 3}, {3, 2, 2}, {4, 2, 0}, {4, 4, 0}, {3, 4, 0}, {3, 1, 0}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        t.roster.members.cnt = cases[i].members, t.options.threshold = cases[i].given,
        t.ceremony.threshold = 0;
        assert_int_equal(run_until(0), cases[i].taken ? DSDN_OK : DSDN_E_USAGE);
        assert_int_equal(t.ceremony.threshold, cases[i].taken);
    }
    assert_string_equal(error.message, "--threshold must be 3 for 3 members, or 2");
}

static void a_member_is_asked_again_after_an_answer_or_five_seconds(void **unused)
{
    static const struct {
        enum dsdn_carry_what what;
        const char *calls;
    } cases[] = {{DSDN_CARRY_ANSWER, "own 0 take 200"},
                 {DSDN_CARRY_LOST, "own 0 200"},
                 {DSDN_CARRY_REQUEST, "own 0 refuse cancel 5000"}};
    t.result = DSDN_E_AGAIN;
    for (size_t i = 0; i < COUNT(cases); i++) {
        t.in.what = cases[i].what, t.has_input = true;
        assert_int_equal(run_until(5000), DSDN_E_INTERRUPTED);
        assert_calls(cases[i].calls);
    }
    t.options.seat = "seat", t.options.quiet = t.differs = true;
    fail_named("ask", DSDN_E_IO);
    run_until(500);
    assert_calls("seat 0 cancel 100");
    assert_has(said, "agree on --member");
}

static void it_stays_until_the_others_know_the_result(void **unused)
{
    fail_named("share", DSDN_E_IO);
    assert_true(run_until(99000) == DSDN_E_IO && ticks_ms == 10000 && !*said);
    assert_has(error.message, "share was made to fail");
    t.told = true;
    fail_named("roster_write", DSDN_E_IO);
    assert_true(run_until(99000) == DSDN_E_IO && ticks_ms == 200);
    assert_has(said, "if another member has committee");
}

static void a_passphrase_is_trimmed_and_must_not_be_empty(void **unused)
{
    static struct path file;
    file = sub(&t.dir, "passphrase");
    t.options.passphrase = file.text;
    assert_int_equal(run_until(0), DSDN_E_NOT_FOUND);
    spew_private(file.text, "\n");
    assert_true(run_until(0) == DSDN_E_USAGE && !unlink(file.text));
    spew_private(file.text, "secret\n");
    assert_int_equal(run_until(0), 0);
    assert_calls("own share 6 0 result roster_write");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_threshold_is_over_two_thirds_or_two_of_three),
        TEST(a_member_is_asked_again_after_an_answer_or_five_seconds),
        TEST(it_stays_until_the_others_know_the_result),
        TEST(a_passphrase_is_trimmed_and_must_not_be_empty),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
