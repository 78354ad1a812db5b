/* link: --wrap=clock_ticks --wrap=clock_time --wrap=follower_state --wrap=dsdn_follow_status
   --wrap=dsdn_follow_store --wrap=dsdn_follow_engine --wrap=dsdn_audit_writer_step
   --wrap=dsdn_audit_writer_progress --wrap=dsdn_audit_mirror_offer --wrap=dsdn_outbox_turn
   --wrap=dsdn_outbox_put --wrap=dsdn_outbox_next --wrap=dsdn_declare_due --wrap=validator_watch_reports
   --wrap=validator_report --wrap=post_send --wrap=post_force --wrap=relays_ask
   --wrap=dsdn_audit_writer_new */
/* When a validator does its duties and writes its audit log, and which way each transaction takes. */
#include "tests/support/chain_util.h"

#include "products/network/validator/private.h"
#include "sinks/join/declare.h"
#include "tests/support/host_says.h"

static struct chain chain;
static struct validator v;
static struct validator_options options;
static struct {
    struct dsdn_audit_progress progress;
    struct dsdn_outbox_view view;
    struct dsdn_outgoing outgoing;
    struct dsdn_duty duty;
    const struct post *post;
    unsigned steps, mirrors, watches, reports, relays;
    bool broken, forced;
} mock;

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    (void)f;
    return chain_state(&chain);
}

INSTEAD(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * f))
{
    (void)f;
    return chain.log.engine;
}

INSTEAD(struct dsdn_store *, dsdn_follow_store, (struct dsdn_follow * f))
{
    (void)f;
    return NULL;
}

INSTEAD(void, dsdn_follow_status, (const struct dsdn_follow *f, struct dsdn_follow_status *out))
{
    (void)f;
    *out = (struct dsdn_follow_status){.settled = 5, .included = 6, .next = 7};
}

INSTEAD(int, dsdn_audit_writer_step,
        (struct dsdn_audit_writer * w, struct dsdn_store *store, uint64_t settled, ERROR))
{
    (void)w, (void)store;
    assert_int_equal(settled, 5);
    mock.steps++;
    return mock.broken ? dsdn_fail(why, DSDN_E_IO, "writing /srv/dsdn/audit.jsonl") : DSDN_OK;
}

INSTEAD(const struct dsdn_audit_progress *, dsdn_audit_writer_progress, (const struct dsdn_audit_writer *w))
{
    (void)w;
    return &mock.progress;
}

INSTEAD(void, dsdn_audit_mirror_offer,
        (struct dsdn_audit_mirror * m, struct dsdn_outbox *o, const struct dsdn_state *s,
         const uint8_t key[32], const struct dsdn_audit_progress *file))
{
    (void)m, (void)o, (void)s, (void)key, (void)file;
    mock.mirrors++;
}

INSTEAD(void, dsdn_outbox_turn, (struct dsdn_outbox * o, const struct dsdn_outbox_view *view))
{
    (void)o;
    mock.view = *view;
}

INSTEAD(bool, dsdn_outbox_put, (struct dsdn_outbox * o, const struct dsdn_duty *duty, const void *fields))
{
    const struct dsdn_ev_checkpoint_declared *e = fields;
    (void)o;
    assert_true(duty->event == dsdn_EVENT_checkpoint_declared && e->sequence == 99 && e->root[0] == 7);
    mock.duty = *duty;
    return true;
}

INSTEAD(bool, dsdn_outbox_next, (struct dsdn_outbox * o, struct dsdn_outgoing *out))
{
    (void)o;
    *out = mock.outgoing;
    mock.outgoing.bundle.len = 0;
    return out->bundle.len;
}

INSTEAD(bool, dsdn_declare_due,
        (const struct dsdn_follow *f, const struct dsdn_state *s, const uint8_t *key,
         struct dsdn_declared *due))
{
    (void)f, (void)s;
    *due = (struct dsdn_declared){.sequence = 99, .root = {7}};
    return key == v.key.public_key;
}

INSTEAD(void, validator_watch_reports, (struct validator * p, const struct dsdn_state *s))
{
    (void)p, (void)s;
    mock.watches++;
}

INSTEAD(void, validator_report, (struct validator * p, const struct dsdn_state *s))
{
    (void)p, (void)s;
    mock.reports++;
}

INSTEAD(void, post_send, (struct post * p, struct dsdn_view bundle, bool forced, uint64_t now_ms))
{
    (void)bundle, (void)now_ms;
    mock.post = p;
    mock.forced = forced;
}

INSTEAD(void, post_force, (struct post * p, struct dsdn_view bundle, uint64_t now_ms))
{
    post_send(p, bundle, true, now_ms);
}

INSTEAD(void, relays_ask, (struct relays * r, const struct host *h, uint64_t now_ms))
{
    (void)r, (void)h, (void)now_ms;
    mock.relays++;
}

static int begin(void **unused)
{
    (void)unused;
    memset(&v, 0, sizeof v);
    v.host = &v.own;
    memset(&mock, 0, sizeof mock);
    options = (struct validator_options){.host.data = "unused"};
    v.options = &options;
    v.key = key_of(ALICE);
    v.own.lines = *noted_lines();
    const struct dsdn_rec_validator_entry entry = {.id = v.key.public_key, .stake = {0, 50000 * TOKEN}};
    chain_open(&chain, &(struct chain_options){.version = 4, .validator_cnt = 1, .validators = &entry});
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    dsdn_audit_writer_free(v.audit.writer);
    dsdn_text_free(fresh_text());
    chain_close(&chain);
    return 0;
}

static void a_turn_follows_a_batch_or_100_ms(void **unused)
{
    (void)unused;
    unix_ms = T0;
    validator_do_duties(&v, 1000);
    validator_do_duties(&v, 1099);
    assert_true(mock.reports == 1 && mock.view.now_ms == 1000 && mock.view.time_ms == T0);
    validator_do_duties(&v, 1100);
    assert_true(mock.reports == 2 && !mock.watches);
    chain_apply(&chain);
    validator_do_duties(&v, 1100);
    validator_do_duties(&v, 1100);
    assert_true(mock.reports == 3 && mock.watches == 1);
}

static void a_root_that_the_log_will_not_record_is_declared_once(void **unused)
{
    (void)unused;
    validator_do_duties(&v, 1000);
    assert_true(mock.duty.subject == 99 && mock.duty.force_after_ms == 300000 && !mock.duty.once);
    v.key = key_of(BOB);
    validator_do_duties(&v, 2000);
    assert_true(mock.duty.once);
}

static void either_post_shows_that_it_is_cut_off(void **unused)
{
    (void)unused;
    for (unsigned i = 0; i < 4; i++) {
        v.urgent.coordinators.cnt = i != 2;
        v.own.aside.coordinators.cnt = i == 1 || i == 2;
        v.own.aside.submitter = i ? (void *)&v : NULL;
        validator_do_duties(&v, v.duties_ms + 100);
        assert_int_equal(mock.view.cut_off, i >= 2);
    }
}

static void each_place_has_its_own_post(void **unused)
{
    const struct {
        enum dsdn_outbox_place place;
        bool forced;
        const struct post *post;
    } cases[] = {{DSDN_OUTBOX_ROUTINE, false, &v.own.aside},
                 {DSDN_OUTBOX_ROUTINE, true, &v.own.aside},
                 {DSDN_OUTBOX_URGENT, false, &v.urgent},
                 {DSDN_OUTBOX_COPY, true, &v.own.post}};
    (void)unused;
    v.own.aside.submitter = (void *)&v;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        mock.outgoing =
            (struct dsdn_outgoing){.bundle.len = 1, .place = cases[i].place, .forced = cases[i].forced};
        validator_do_duties(&v, v.duties_ms + 100);
        assert_true(mock.post == cases[i].post && mock.forced == cases[i].forced);
        assert_int_equal(mock.relays, cases[i].place == DSDN_OUTBOX_COPY);
    }
}

static void the_mode_decides_what_is_written_and_kept(void **unused)
{
    static const struct {
        const char *mode;
        int64_t duty_ms;
        bool writes, mirrors;
    } cases[] = {{"auto", 900000, true, true},
                 {"auto", 0, false, false},
                 {"file", 900000, true, false},
                 {"off", 900000, false, false},
                 {"mirror", 0, true, true}};
    (void)unused;
    mock.progress.needed = 3;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_true(validator_read_audit(&options, cases[i].mode));
        chain_set(&chain, "duty_ms", cases[i].duty_ms);
        mock.steps = mock.mirrors = 0;
        if (cases[i].writes) assert_int_equal(validator_audit_needs(&v), 0);
        validator_write_audit(&v, 0);
        validator_do_duties(&v, v.duties_ms + 100);
        assert_true(mock.steps == cases[i].writes && mock.mirrors == cases[i].mirrors);
        assert_int_equal(validator_audit_needs(&v), cases[i].writes ? 3 : UINT64_MAX);
    }
}

static void a_failing_audit_log_is_retried_until_it_is_current(void **unused)
{
    static const uint64_t pauses_s[] = {1, 2, 4, 8, 16, 32, 60, 60};
    struct dsdn_text *t = fresh_text();
    struct figure f[4];
    uint64_t now_ms = 0;
    (void)unused;
    options.audit = VALIDATOR_AUDIT_FILE;
    mock.broken = true;
    for (size_t i = 0; i < sizeof pauses_s / sizeof *pauses_s; i++) {
        validator_write_audit(&v, now_ms);
        now_ms += 1000 * pauses_s[i];
        assert_int_equal(mock.steps, i + 1);
        validator_write_audit(&v, now_ms - 1);
        assert_int_equal(mock.steps, i + 1);
    }
    validator_write_warnings(&v, t);
    assert_has(t->bytes, "['the audit log cannot be written: IO: writing audit.jsonl']");
    mock.broken = false;
    validator_write_audit(&v, now_ms);
    mock.progress = (struct dsdn_audit_progress){.current = true, .next = 2, .last.tip.records = 3};
    v.audit.mirror.mirrored = 4;
    assert_int_equal(validator_audit_figures(&v, f), 4);
    assert_true(f[0].value == 2 && f[1].value == 3 && f[2].value == 1 && f[3].value == 4);
    validator_write_audit(&v, now_ms);
    assert_true(!v.audit.trouble.on && !v.audit.pause_ms);
}

INSTEAD(struct dsdn_audit_writer *, dsdn_audit_writer_new,
        (const struct dsdn_audit_writer_options *given_options))
{
    assert_string_equal(given_options->path, "unused/audit.jsonl");
    assert_string_equal(given_options->log, "unused/log");
    forget_lines();
    given_options->warn(given_options->self, "torn");
    assert_has(said, "torn");
    return __real_dsdn_audit_writer_new(given_options);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(a_turn_follows_a_batch_or_100_ms),
        TEST(a_root_that_the_log_will_not_record_is_declared_once),
        TEST(either_post_shows_that_it_is_cut_off),
        TEST(each_place_has_its_own_post),
        TEST(the_mode_decides_what_is_written_and_kept),
        TEST(a_failing_audit_log_is_retried_until_it_is_current),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
