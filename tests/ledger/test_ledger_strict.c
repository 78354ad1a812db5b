/* link: dsdn_compute */
/* Strict rules, the fuel meter and printing, in a ledger that publishes its modules.  Three readers apply
 * each batch, and must agree: a plain one, one with the checks of fixtures, and one that knows a later
 * balance. */
#include "tests/support/ledger_text.h"

#include "statemachine/engine/books.h"
#include "statemachine/engine/meter.h"
#include "statemachine/engine/print.h"
#include "statemachine/engine/reducer_check.h"

/* The event, and the subject of the deadline, which always adds. */
struct __attribute__((packed)) order {
    uint32_t purse;
    uint64_t added, declared;
    uint8_t verb;
};
enum { ADD, ERASE, SCHEDULE, CLEAR, TRAP, ATOMIC };
enum { TRAPPED = 0xFF0007, UNDONE = 0xFF0307 };

#define SCHEMA                                                                                               \
    "ledger 1 %d bank; table 256 1 0 purse bank -; column 2 0 0 id -; column 3 0 1 points -;"                \
    "column 3 0 1 uses -; event 0x1E01 1 2 1 Ordered ordered bank - -; field 2 0 1 0 purse -;"               \
    "field 3 0 1 0 added -; field 3 0 1 0 declared -; field 0 0 1 0 verb -; inserts 0 1 0 -;"                \
    "inserts -1 1 0 -; deadline 7 payday -; inserts 0 1 0 -; inserts -1 1 0 -;"                              \
    "books 0 %d points; balance purse points%s"
#define STRICT "; strict 1"

/* clang-format off */
#define IN(entry, body) "(if (i32.eq (local.get $entry) #" #entry ") (then " body "))"
#define ON(verb, body)  "(if (i32.eq (i32.load8_u #120) #" #verb ") (then " body "))"
#define TIMER           " #2 (i64.const 0) #7 #100 #20"
#define MENDED          "(i64.store #112 (i64.load #104))"
#define BODY \
    IN(7, "(return #0)") IN(8, "(i64.store #104 (i64.const 50))") "(drop (call $input #100)) %s" \
    "(i32.store #200 #0x620A1B61) (drop (call $output #200 #4))" \
    ON(1, "(drop (call $row_erase #0 #100)) (return (call $moved #0 #100 #-1 #0 (i64.load #112)))") \
    ON(2, "(return (call $deadline_set" TIMER "))") \
    ON(3, "(return (select #0 #10 (call $deadline_clear" TIMER ")))") ON(4, "unreachable") \
    "(i32.store #0 (i32.load #100)) (drop (call $row_get #0 #0))" \
    "(i64.store #4 (i64.add (i64.load #4) (i64.load #104)))" \
    "(i64.store #12 (i64.add (i64.load #12) (i64.const 1)))" \
    "(drop (call $row_put #0 #0)) (call $moved #-1 #0 #0 #100 (i64.load #112))"
/* clang-format on */

static struct log plain, checked, informed;
static uint64_t nonce;
static int books_since;
static char printed[256];

static const struct dsdn_catalogue *module_of(int rules, const char *lines, const char *code)
{
    const struct dsdn_catalogue *catalogue;
    char schema[1024], body[2048];
    (void)snprintf(schema, sizeof schema, SCHEMA, rules, books_since, lines);
    (void)snprintf(body, sizeof body, BODY, code);
    log_must(&plain,
             dsdn_rules_open(with_data(code_of(body, ""), schema_of(schema)), &catalogue, &plain.error));
    return catalogue;
}

static void note_line(void *self, const struct dsdn_step *step, const char *line)
{
    (void)self;
    (void)snprintf(printed + strlen(printed), sizeof printed - strlen(printed), "%u:%s ", step->number, line);
}

static void start(const char *lines)
{
    struct dsdn_buffer profile = {0};
    struct dsdn_genesis genesis;
    struct log_options options = {.catalogue = module_of(1, lines, ""), .genesis = &genesis};
    plain = (struct log){.authority = key_of(200)};
    log_genesis(&plain, &(struct log_options){.version = 5, .primary = true});
    log_must(&plain, dsdn_rules_found(options.catalogue, &plain.genesis.event, &profile, &plain.error));
    log_must(&plain, dsdn_genesis_encode(&genesis, &plain.genesis.event, &plain.error));
    dsdn_genesis_free(&plain.genesis);
    log_open(&plain, &options);
    options.engine.fingerprint = true;
    log_open(&checked, &options);
    dsdn_engine_print_to(checked.engine, note_line, NULL);
    options.catalogue = module_of(9, "; balance purse uses" STRICT, "");
    log_open(&informed, &options);
    dsdn_genesis_free(&genesis);
    dsdn_buffer_free(&profile);
    nonce = 0;
}

static int stop(void **unused)
{
    (void)unused;
    log_close(&plain);
    log_close(&checked);
    log_close(&informed);
    books_since = 0;
    return 0;
}

static unsigned breaches(const struct log *l)
{
    char text[256];
    unsigned cnt = 0;
    for (const struct dsdn_movement *m = NULL;
         (m = dsdn_ledger_books_breach(l->engine, &l->prepared, m, text, sizeof text));)
        cnt++;
    return cnt;
}

static void follow(struct log *l)
{
    struct dsdn_reducer_fault fault = {0};
    struct dsdn_roots expected, roots;
    log_must(l, dsdn_prepare(&l->prepared, l->catalogue, 0, plain.batch, plain.batch_len, &l->error));
    log_must(l, l == &checked ? dsdn_engine_apply_checked(l->engine, &l->prepared, &fault, &l->error)
                              : dsdn_engine_apply(l->engine, &l->prepared, &l->error));
    log_must(l, dsdn_engine_root(plain.engine, 1, &expected, &l->error));
    log_must(l, dsdn_engine_root(l->engine, 1, &roots, &l->error));
    assert_memory_equal(roots.state, expected.state, 32);
    assert_int_equal(dsdn_batch_fuel(log_state(l)), dsdn_batch_fuel(log_state(&plain)));
    assert_int_equal(breaches(l), breaches(&plain));
    if (!breaches(l)) assert_string_equal(fault.message, "");
}

static void apply(void)
{
    *printed = 0;
    log_apply(&plain);
    follow(&checked);
    follow(&informed);
}

/* Returns the outcome of the first order. */
static dsdn_outcome send_as(uint8_t kind, const struct order *orders, size_t cnt)
{
    log_bundle(&plain, kind, &plain.authority, ++nonce, 0);
    for (const struct order *o = orders; o < orders + cnt; o++)
        log_event_raw(&plain, o->verb == ATOMIC ? DSDN_TYPE_ATOMIC : 0x1E01, 1, o,
                      o->verb == ATOMIC ? 1 : sizeof *o);
    log_end(&plain);
    apply();
    return plain.prepared.outcomes[0];
}
#define SEND_AS(kind, ...)                                                                                   \
    send_as(kind, (struct order[]){__VA_ARGS__}, sizeof((struct order[]){__VA_ARGS__}) / sizeof(struct order))
#define SEND(...) SEND_AS(DSDN_BUNDLE_POOL, __VA_ARGS__)

static void add_rules(const struct dsdn_catalogue *next)
{
    struct dsdn_buffer payload = {0};
    log_must(&plain, dsdn_rules_encode(next, &payload, &plain.error));
    log_bundle(&plain, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0);
    log_event_raw(&plain, DSDN_TYPE_RULES_PUBLISHED, 1, payload.bytes, (uint32_t)payload.len);
    log_end(&plain);
    dsdn_buffer_free(&payload);
}

static void upgrade(int rules, const char *lines, const char *code)
{
    add_rules(module_of(rules, lines, code));
    apply();
    apply();
}

static uint64_t points(uint32_t purse)
{
    const struct dsdn_table *t = &log_state(&plain)->tables[DSDN_LEDGER_TABLES];
    const uint32_t row = dsdn_state_row_of(t->state, t->number, (const uint8_t *)&purse);
    return row == DSDN_NO_ROW
               ? 0
               : dsdn_load64(dsdn_row_at(t, row, t->row_size) + dsdn_table_columns(t->desc)[1].offset);
}

static uint32_t kept(void)
{
    return dsdn_deadlines_kept(log_state(&plain), UINT32_MAX);
}

static const struct dsdn_rule_fault *only_fault(void)
{
    uint32_t cnt;
    const struct dsdn_rule_fault *faults = dsdn_rule_faults(log_state(&plain), &cnt);
    assert_int_equal(cnt, 1);
    return faults;
}

static void assert_undone(const char *why)
{
    const struct dsdn_movement *list;
    char text[DSDN_RULE_FAULT_TEXT];
    size_t cnt;
    assert_true(only_fault()->unbalanced);
    assert_says(dsdn_rule_fault_text(only_fault(), text), why);
    assert_int_equal(dsdn_engine_movements(plain.engine, &list, &cnt, NULL), 0);
    assert_int_equal(cnt, 0);
}

static void an_unbalanced_event_is_undone(void **unused)
{
    static const struct {
        struct order order;
        const char *why;
    } cases[] = {
        {{1, 5, 0, ADD},
         "ordered trapped: it leaves 5 more in purse.points than its movements explain, in the row 01000000"},
        {{2, 5, 4, ADD}, "1 more"},
        {{1, 0, 7, ADD}, "7 less"},
        {{1, UINT64_MAX, UINT64_MAX, ADD}, "18446744073709551615 less"},
        {{1, 0, 0, ERASE}, "100 less"},
        {{2, 0, 3, ERASE}, "3 more"},
    };
    (void)unused;
    start(STRICT);
    assert_int_equal(SEND({1, 100, 100, ADD}), 0);
    for (size_t i = 0; i < 2 * sizeof cases / sizeof *cases; i++) {
        assert_int_equal(send_as(i % 2 ? DSDN_BUNDLE_DIRECT : DSDN_BUNDLE_POOL, &cases[i / 2].order, 1),
                         TRAPPED);
        assert_undone(cases[i / 2].why);
        assert_true(points(1) == 100 && points(2) == 0);
    }
    assert_int_equal(SEND({1, 1, 1, ADD}, {1, 2, 0, ADD}, {1, 4, 4, ADD}), 0);
    assert_int_equal(points(1), 105);
    assert_int_equal(SEND({1, 0, 105, ERASE}), 0);
}

static void each_event_of_an_atomic_transaction_must_balance(void **unused)
{
    (void)unused;
    start(STRICT);
    assert_int_equal(SEND({1, 3, 3, ADD}, {1, 0, 3, ERASE}, {2, 1, 1, ADD}, {2, 8, 8, ADD}, {.verb = ATOMIC}),
                     0);
    assert_int_equal(SEND({2, 0, 9, ERASE}, {1, 5, 0, ADD}, {1, 0, 5, ADD}, {.verb = ATOMIC}), UNDONE);
    assert_memory_equal(plain.prepared.outcomes, ((dsdn_outcome[]){UNDONE, TRAPPED, UNDONE, UNDONE}),
                        4 * sizeof(dsdn_outcome));
    assert_undone("5 more");
    assert_int_equal(only_fault()->number, 1);
    assert_true(points(1) == 0 && points(2) == 9);
}

static void a_failed_deadline_fires_once_after_each_upgrade(void **unused)
{
    (void)unused;
    start(STRICT);
    SEND({1, 400, 0, SCHEDULE});
    apply();
    assert_undone("payday trapped: it leaves 400 more");
    assert_true(only_fault()->kept);
    apply();
    assert_int_equal(dsdn_batch_fuel(log_state(&plain)), 0);
    upgrade(2, STRICT, "(drop (call $deadline_set" TIMER ")) (loop (br 0))");
    assert_true(only_fault()->code == DSDN_RULE_OUT_OF_FUEL && kept() == 1 && points(1) == 0);
    assert_int_equal(dsdn_batch_fuel(log_state(&plain)), 2000000);
    upgrade(3, STRICT, MENDED);
    assert_true(kept() == 0 && points(1) == 400);
    upgrade(4, STRICT, MENDED);
    assert_int_equal(points(1), 400);
}

static void a_failed_deadline_of_a_height_fires_again_too(void **unused)
{
    (void)unused;
    start(STRICT);
    upgrade(2, STRICT, ON(2, "(return (call $deadline_set #1 (i64.const 0) #7 #100 #20))"));
    SEND({1, 400, 0, SCHEDULE});
    apply();
    assert_int_equal(kept(), 1);
    upgrade(3, STRICT, MENDED);
    assert_true(kept() == 0 && points(1) == 400);
}

static void books_bind_from_the_rules_that_they_name(void **unused)
{
    (void)unused;
    start(STRICT);
    books_since = 2;
    upgrade(2, STRICT, "");
    assert_int_equal(SEND({1, 5, 0, ADD}), TRAPPED);
}

static void a_kept_deadline_can_be_cleared_or_set_again(void **unused)
{
    (void)unused;
    start(STRICT);
    SEND({1, 10, 0, SCHEDULE}, {2, 20, 0, SCHEDULE});
    assert_int_equal(SEND({1, 10, 0, CLEAR}, {2, 20, 0, SCHEDULE}, {.verb = TRAP}, {.verb = ATOMIC}), UNDONE);
    assert_int_equal(kept(), 2);
    assert_int_equal(SEND({1, 10, 0, CLEAR}, {2, 20, 0, SCHEDULE}), 0);
    assert_int_equal(kept(), 0);
    assert_int_equal(SEND({1, 10, 0, CLEAR}), DSDN_OUTCOME_NO_EFFECT);
    assert_undone("20 more");
    upgrade(2, STRICT, MENDED);
    assert_true(points(1) == 0 && points(2) == 20);
}

static void revived_deadlines_have_room_for_their_rows(void **unused)
{
    enum { PURSES = 1200, AT_ONCE = 40 };
    struct order orders[AT_ONCE];
    (void)unused;
    start(STRICT);
    for (uint32_t purse = 0; purse < PURSES; purse++) {
        orders[purse % AT_ONCE] = (struct order){purse, 1, 0, SCHEDULE};
        if ((purse + 1) % AT_ONCE == 0) send_as(DSDN_BUNDLE_POOL, orders, AT_ONCE);
    }
    upgrade(2, STRICT, MENDED);
    apply();
    for (uint32_t purse = 0; purse < PURSES; purse++) assert_int_equal(points(purse), 1);
}

static void a_ledger_becomes_strict_by_an_upgrade_and_stays_so(void **unused)
{
    (void)unused;
    start("");
    assert_int_equal(SEND({0, 5, 0, ADD}, {0, 0, 5, ADD}, {1, 9, 9, SCHEDULE}, {.verb = ATOMIC}), 0);
    assert_int_equal(breaches(&plain), 2);
    upgrade(2, "", IN(2, "unreachable"));
    SEND({2, 9, 9, SCHEDULE});
    apply();
    assert_true(!only_fault()->kept && kept() == 0);
    upgrade(3, STRICT "; migration 3", "");
    assert_undone("migration trapped: it leaves 50 more");
    assert_int_equal(SEND({0, 5, 0, ADD}), TRAPPED);
    upgrade(4, STRICT "; migration 4", MENDED);
    assert_true(points(0) == 55 && points(2) == 0);
    add_rules(module_of(5, "", ""));
    log_prepare(&plain);
    assert_int_equal(dsdn_engine_judge(plain.engine, &plain.prepared, NULL, &plain.error),
                     DSDN_E_TYPE_DISABLED);
    assert_says(plain.error.message, "must stay strict");
}

static void only_the_sequencer_can_stop_older_readers(void **unused)
{
    (void)unused;
    start("");
    for (int by_user = 0; by_user < 2; by_user++) {
        log_begin(&plain);
        log_bundle(&plain, by_user ? DSDN_BUNDLE_POOL : DSDN_BUNDLE_AUTHORITY,
                   by_user ? &plain.authority : NULL, (uint64_t)by_user, 0);
        log_event_raw(&plain, DSDN_TYPE_STRICT_ANNOUNCED, 1, "", 1);
        log_end(&plain);
        log_prepare(&plain);
        assert_int_equal(plain.prepared.unknown_type, by_user);
    }
}

static void each_rule_is_metered_and_prints_once(void **unused)
{
    (void)unused;
    start(STRICT);
    const struct dsdn_state *s = log_state(&checked);
    SEND({1, 1, 1, ADD});
    const uint64_t one = dsdn_event_fuel(s, 0);
    assert_in_range(one, 600, 900);
    SEND({1, 1, 1, ADD}, {1, 1, 1, ADD}, {.verb = ATOMIC});
    assert_int_equal(dsdn_transaction_fuel(s, &checked.prepared, 0), 2 * one);
    assert_string_equal(printed, "0:a? 0:b 1:a? 1:b ");
    SEND({1, 1, 1, ADD}, {.verb = TRAP}, {1, 1, 1, ADD}, {.verb = ATOMIC});
    assert_in_range(dsdn_transaction_fuel(s, &checked.prepared, 0), one + 100, 2 * one);
    assert_string_equal(printed, "0:a? 0:b 1:a? 1:b ");
    upgrade(2, STRICT "; hook 3", IN(3, "(loop (br 0))"));
    SEND({1, 1, 1, ADD});
    assert_int_equal(dsdn_transaction_fuel(s, &checked.prepared, 0), 2000000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(an_unbalanced_event_is_undone, stop),
        cmocka_unit_test_teardown(each_event_of_an_atomic_transaction_must_balance, stop),
        cmocka_unit_test_teardown(a_failed_deadline_fires_once_after_each_upgrade, stop),
        cmocka_unit_test_teardown(a_failed_deadline_of_a_height_fires_again_too, stop),
        cmocka_unit_test_teardown(books_bind_from_the_rules_that_they_name, stop),
        cmocka_unit_test_teardown(a_kept_deadline_can_be_cleared_or_set_again, stop),
        cmocka_unit_test_teardown(revived_deadlines_have_room_for_their_rows, stop),
        cmocka_unit_test_teardown(a_ledger_becomes_strict_by_an_upgrade_and_stays_so, stop),
        cmocka_unit_test_teardown(only_the_sequencer_can_stop_older_readers, stop),
        cmocka_unit_test_teardown(each_rule_is_metered_and_prints_once, stop),
    };
    dsdn_rules_use(dsdn_ledger_module_load);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
