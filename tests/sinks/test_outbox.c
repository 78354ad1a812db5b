/* A validator's outbox (sinks/validator/outbox.h).  The tests write what the log would have done into the state. */
#include "tests/support/roles_util.h"

#include "sinks/validator/outbox.h"

static struct world *w;
static struct dsdn_outbox *box;
static struct dsdn_outbox_view view;
static const uint8_t root[32];
static const struct dsdn_ev_checkpoint_declared fields = {.sequence = 1, .root = root};

static void open_with(const char *parameter, int64_t value)
{
    w = world_with((struct world_options){.primary = true, .level = 2, .version = 4, .parameter = {parameter, value}});
    box = dsdn_outbox_new(&w->validator.key);
    view = (struct dsdn_outbox_view){state(w), dsdn_head(state(w))->time_ms, 1, false};
}

static int close_all(void **unused)
{
    (void)unused;
    dsdn_outbox_free(box);
    world_free(w);
    return 0;
}

static struct dsdn_sys_row_nonce *nonces(void)
{
    uint32_t row = dsdn_sys_nonce_find(state(w), w->validator.key.public_key);
    must(dsdn_table_reserve(&state(w)->tables[dsdn_sys_TABLE_nonce], 1, &error));
    return dsdn_sys_nonce_edit(state(w), row == DSDN_NO_ROW ? dsdn_sys_nonce_insert(state(w), w->validator.key.public_key) : row);
}

static void use(uint64_t nonce)
{
    nonces()->highest = nonce;
    nonces()->window = 1;
}

static struct dsdn_duty duty(uint64_t subject, bool urgent)
{
    return (struct dsdn_duty){.event = dsdn_EVENT_checkpoint_declared, .subject = subject, .force_after_ms = 7000, .urgent = urgent};
}

/* Lets time pass, offers the duties, and describes what is submitted: each nonce, with "!" if it is forced. */
static const char *turn(uint64_t ms, const struct dsdn_duty *duties, size_t cnt)
{
    static char said[64];
    struct dsdn_outgoing out;
    struct dsdn_bundle b;
    view.now_ms += ms;
    view.time_ms += ms;
    dsdn_outbox_turn(box, &view);
    for (size_t i = 0; i < cnt; i++) dsdn_outbox_put(box, &duties[i], &fields);
    *said = 0;
    for (char *to = said; dsdn_outbox_next(box, &out);) {
        const uint8_t *at = out.bundle.bytes;
        must(dsdn_bundle_next(at, &at, at + out.bundle.len, &b, &error));
        to += sprintf(to, "%s%llu%s", to == said ? "" : " ", (unsigned long long)b.nonce, out.forced ? "!" : "");
    }
    return said;
}

static void repeats_forces_and_expires(void **unused)
{
    struct dsdn_duty d = duty(1, false);
    (void)unused;
    open_with(NULL, 0);
    assert_string_equal(turn(0, &d, 1), "1");
    assert_string_equal(turn(4999, &d, 1), "");
    assert_string_equal(turn(1, &d, 1), "1");
    assert_string_equal(turn(2000, &d, 1), "1!");
    assert_string_equal(turn(5000, NULL, 0), "");
    assert_string_equal(turn(0, &d, 1), "1!");
    assert_string_equal(turn(3 * 3600000, &d, 1), "2");
    view.cut_off = true;
    assert_string_equal(turn(0, &d, 1), "2!");
}

static void shares_the_nonces_of_its_key(void **unused)
{
    const struct dsdn_duty d[] = {duty(1, false), duty(2, false), duty(3, false)};
    (void)unused;
    open_with(NULL, 0);
    assert_int_equal(dsdn_outbox_reserve(box, state(w)), 1);
    assert_string_equal(turn(0, d, 1), "2");
    assert_int_equal(dsdn_outbox_reserve(box, state(w)), 3);
    use(7);
    assert_int_equal(dsdn_outbox_reserve(box, state(w)), 8);
    assert_string_equal(turn(0, d + 1, 1), "9");
    use(9);
    dsdn_outbox_skip(box, state(w));
    dsdn_outbox_skip(box, state(w));
    assert_string_equal(turn(0, d + 2, 1), "11");
}

static void the_sequencer_cannot_use_up_the_copy(void **unused)
{
    struct dsdn_duty d = duty(1, true), next = duty(2, true);
    (void)unused;
    open_with(NULL, 0);
    assert_string_equal(turn(0, &d, 1), "1");
    use(1);
    assert_string_equal(turn(6000, &d, 1), "2");
    use(2);
    assert_string_equal(turn(999, &d, 1), "");
    assert_string_equal(turn(1, &d, 1), "3!");
    assert_string_equal(turn(5000, &d, 1), "3!");
    assert_string_equal(turn(5000, &next, 1), "4");
    assert_string_equal(turn(7000, &next, 1), "5! 4");
    use(5);
    assert_string_equal(turn(0, &next, 1), "");
    assert_string_equal(turn(179999, &next, 1), "4");
    assert_string_equal(turn(1, &next, 1), "6!");
}

static void a_pause_of_the_validator_postpones_each_copy_once(void **unused)
{
    (void)unused;
    open_with(NULL, 0);
    for (uint64_t subject = 0; subject < 2; subject++) {
        const struct dsdn_duty d = duty(subject, true);
        assert_string_equal(turn(0, &d, 1), subject ? "3" : "1");
        dsdn_outbox_resume(box, view.now_ms); /* too early to matter */
        dsdn_outbox_resume(box, view.now_ms + 60000);
        assert_null(strchr(turn(64999, &d, 1), '!'));
        dsdn_outbox_resume(box, view.now_ms);
        assert_string_equal(turn(1, &d, 1), subject ? "4!" : "2!");
    }
}

static void a_refused_duty_makes_way(void **unused)
{
    struct dsdn_duty d[] = {duty(1, false), duty(2, false), duty(3, true)};
    (void)unused;
    open_with(NULL, 0);
    assert_string_equal(turn(0, d, 3), "2 1");
    use(2); /* the urgent one overtakes */
    assert_string_equal(turn(5000, d, 2), "1");
    nonces()->window = 3;
    assert_string_equal(turn(0, d, 2), "3");
    use(3);
    assert_string_equal(turn(250, d, 1), "4");
    use(4);
    assert_string_equal(turn(0, d, 1), "");
    assert_string_equal(turn(499, d, 1), "");
    assert_string_equal(turn(1, d, 1), "5");
}

static void rollbacks_and_other_programs(void **unused)
{
    struct dsdn_duty d = duty(1, true), once = {.event = dsdn_EVENT_checkpoint_declared, .subject = 2, .force_after_ms = 1, .once = true};
    (void)unused;
    open_with(NULL, 0);
    use(40);
    assert_string_equal(turn(0, &d, 1), "41");
    use(41);
    assert_string_equal(turn(0, NULL, 0), "");
    use(40); /* rolled back; the sequencer may still have 41 */
    assert_string_equal(turn(10000, &d, 1), "42");
    use(500); /* by the operator's wallet */
    assert_string_equal(turn(0, &once, 1), "501");
    use(501);
    assert_string_equal(turn(0, &once, 1), "");
    assert_string_equal(turn(DAY_MS, &once, 1), "");
}

static void routine_duties_leave_the_gas(void **unused)
{
    struct dsdn_duty d[] = {duty(1, false), duty(2, true)};
    (void)unused;
    open_with("gas_price_min", 8);
    must(dsdn_table_reserve(&state(w)->tables[dsdn_TABLE_allowance], 1, &error));
    struct dsdn_row_allowance *allowance = dsdn_allowance_edit(state(w), dsdn_allowance_insert(state(w), w->validator.key.public_key));
    allowance->full_ms = view.time_ms + DAY_MS * 4 / 5;
    assert_string_equal(turn(0, d, 2), "1");
    allowance->full_ms = view.time_ms + DAY_MS * 2 / 3;
    assert_string_equal(turn(0, d, 2), "2");
}

static void routine_duties_leave_forced_inclusion(void **unused)
{
    struct dsdn_duty d[] = {duty(1, false), duty(2, true)};
    (void)unused;
    open_with("duty_ms", 900000);
    uint64_t step_ms = (uint64_t)DSDN_SETTING(state(w), direct_free_ms);
    nonces()->free_ms = view.time_ms + 17 * step_ms;
    view.cut_off = true;
    assert_string_equal(turn(0, d, 2), "3! 2 1");
    assert_string_equal(turn(step_ms, d, 1), "1!");
}

static void a_transaction_fits_one_free_step(void **unused)
{
    struct dsdn_duty d = duty(1, false);
    struct dsdn_outgoing out = {0};
    (void)unused;
    open_with(NULL, 0);
    dsdn_outbox_turn(box, &view);
    assert_true(dsdn_outbox_begin(box, &d));
    while (dsdn_outbox_add(box, d.event, &fields)) {}
    assert_true(dsdn_outbox_end(box) && dsdn_outbox_next(box, &out));
    assert_in_range(out.bundle.len, 15000, 16384 - 36);
}

static void pauses_double_up_to_an_hour(void **unused)
{
    struct dsdn_duty d = duty(1, false);
    (void)unused;
    open_with(NULL, 0);
    turn(0, &d, 1);
    for (unsigned i = 0; i < 16; i++) {
        use(i + 1);
        assert_string_equal(turn(0, &d, 1), "");
        assert_string_equal(turn((i < 14 ? 250u << i : 3600000) - 1, &d, 1), "");
        assert_int_equal(strtoul(turn(1, &d, 1), NULL, 10), i + 2);
    }
}

static void a_transaction_lives_for_three_hours_or_63_nonces(void **unused)
{
    struct dsdn_duty d = duty(1, true);
    (void)unused;
    open_with(NULL, 0);
    d.force_after_ms = DSDN_DUTY_NEVER_FORCED;
    view.cut_off = true;
    view.time_ms -= 1000; /* the log's time counts if it is later */
    assert_string_equal(turn(0, &d, 1), "1");
    assert_string_equal(turn(3 * 3600000 + 1000, &d, 1), "1");
    assert_string_equal(turn(1, &d, 1), "2");
    use(65);
    assert_string_equal(turn(5000, &d, 1), "2");
    use(66);
    assert_string_equal(turn(0, &d, 1), "67");
}

static void duties_with_the_same_subject_differ_by_their_event(void **unused)
{
    struct dsdn_duty d = duty(1, false), other = {.event = dsdn_EVENT_vote_cast, .subject = 1};
    (void)unused;
    open_with(NULL, 0);
    for (int paused = 0; paused < 2; paused++) {
        assert_string_equal(turn(0, &d, 1), paused ? "2" : "1");
        if (paused) use(2);
        dsdn_outbox_turn(box, &view);
        assert_true(dsdn_outbox_begin(box, &other));
        assert_false(dsdn_outbox_end(box)); /* without events it takes no nonce */
    }
}

static void a_transaction_fills_exactly_one_step_of_the_allowance(void **unused)
{
    (void)unused;
    static const uint8_t payload[16384];
    const size_t most = sizeof payload - 36 - DSDN_BUNDLE_LEN - 5;
    const struct dsdn_duty d = duty(1, false);
    open_with(NULL, 0);
    dsdn_outbox_turn(box, &view);
    assert_true(dsdn_outbox_begin(box, &d));
    assert_false(dsdn_outbox_add_payload(box, d.event, 1, (struct dsdn_view){payload, most + 1}));
    assert_true(dsdn_outbox_add_payload(box, d.event, 1, (struct dsdn_view){payload, most}));
}

static void a_pause_holds_back_only_its_own_subject(void **unused)
{
    (void)unused;
    const struct dsdn_duty higher = duty(2, false), lower = duty(1, false);
    open_with(NULL, 0);
    assert_string_equal(turn(0, &higher, 1), "1");
    use(1);
    assert_string_equal(turn(0, &lower, 1), "2");
}

static void the_copy_has_all_events_after_an_offer_of_no_gas(void **state)
{
    (void)state;
    const struct dsdn_duty d = duty(1, true);
    struct dsdn_outgoing out[2] = {0};
    open_with(NULL, 0);
    view.cut_off = true;
    dsdn_outbox_turn(box, &view);
    assert_true(dsdn_outbox_begin(box, &d) && dsdn_outbox_add(box, d.event, &fields) &&
                dsdn_outbox_add(box, d.event, &fields));
    assert_true(dsdn_outbox_end(box) && dsdn_outbox_next(box, &out[0]) && dsdn_outbox_next(box, &out[1]));
    assert_true(out[0].place == DSDN_OUTBOX_COPY && out[1].place == DSDN_OUTBOX_URGENT);
    const uint8_t *offer = out[0].bundle.bytes + DSDN_BUNDLE_LEN;
    assert_int_equal(out[0].bundle.len, out[1].bundle.len + 20);
    assert_int_equal(dsdn_load16(offer), dsdn_event_table.events[dsdn_EVENT_fee_offered].type);
    assert_memory_equal(offer + 4, root, 16);
    assert_memory_equal(offer + 20, out[1].bundle.bytes + DSDN_BUNDLE_LEN,
                        out[1].bundle.len - DSDN_BUNDLE_LEN);
    for (int i = 0; i < 2; i++)
        assert_int_equal(dsdn_load64(out[i].bundle.bytes + DSDN_BUNDLE_AT_VALID_UNTIL),
                         view.time_ms + 3 * UINT64_C(3600000));
    assert_string_equal(turn(5000, NULL, 0), "");
}

static void each_urgent_duty_has_two_tries(void **state)
{
    (void)state;
    open_with(NULL, 0);
    for (uint64_t i = 0; i < 4; i++) {
        const struct dsdn_duty d = duty(i / 2, true);
        assert_int_equal(strtoul(turn(0, &d, 1), NULL, 10), i + 1);
        use(i + 1);
    }
}

/* Offers a duty and lets the log use its nonce.  False: the duty has to wait. */
static bool completes(struct dsdn_duty d)
{
    dsdn_outbox_turn(box, &view);
    if (!dsdn_outbox_begin(box, &d)) return false;
    assert_true(dsdn_outbox_add(box, dsdn_EVENT_checkpoint_declared, &fields) && dsdn_outbox_end(box));
    use(nonces()->highest + 1);
    view.now_ms++;
    return true;
}

static void the_pause_that_ends_first_makes_room(void **state)
{
    (void)state;
    struct dsdn_duty once = {.event = dsdn_EVENT_vote_cast, .once = true};
    open_with(NULL, 0);
    assert_true(completes(once));
    once.subject++;
    assert_true(completes(once)); /* it takes the place of the earlier subject */
    for (uint64_t i = 0; i < 64; i++) assert_true(completes(duty(i, false)));
    assert_false(completes(once));
    for (uint64_t i = 64; i--;) assert_int_equal(completes(duty(i, false)), i == 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, close_all)
    const struct CMUnitTest tests[] = {
        TEST(repeats_forces_and_expires),
        TEST(a_pause_of_the_validator_postpones_each_copy_once),
        TEST(a_refused_duty_makes_way),
        TEST(shares_the_nonces_of_its_key),
        TEST(rollbacks_and_other_programs),
        TEST(routine_duties_leave_the_gas),
        TEST(routine_duties_leave_forced_inclusion),
        TEST(a_transaction_fits_one_free_step),
        TEST(the_sequencer_cannot_use_up_the_copy),
        TEST(pauses_double_up_to_an_hour),
        TEST(a_transaction_lives_for_three_hours_or_63_nonces),
        TEST(duties_with_the_same_subject_differ_by_their_event),
        TEST(a_transaction_fills_exactly_one_step_of_the_allowance),
        TEST(a_pause_holds_back_only_its_own_subject),
        TEST(the_copy_has_all_events_after_an_offer_of_no_gas),
        TEST(each_urgent_duty_has_two_tries),
        TEST(the_pause_that_ends_first_makes_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
