/* link: dsdn_compute --wrap=dsdn_table_sorted */
/* A ledger's module in an engine: the entries, host functions, fuel and failures of
 * docs/formats/ledger-module.md.  The figures here are part of that interface, so a change that needs others
 * breaks existing ledgers. */
#include "statemachine/engine/hooks.h"
#include "tests/support/ledger_text.h"

#include "log/hash.h"
#include "statemachine/movements.h"

#include <fenv.h>
#include <pthread.h>

/* A row of `item` has its key at 0, its price at 4 and its name at 12, in 16 bytes.  One of `pair` is a key
 * of 40 bytes. */
#define SCHEMA                                                                                                          \
    "ledger 1 2 shop;"                                                                                                  \
    "table 256 1 0 item shop -; column 2 0 0 key -; column 3 0 1 price -; column 9 3 1 name -; index 1 1 0 0 by_price;" \
    "table 257 1 3 pair shop -; column 7 0 0 owner -; column 3 0 0 serial -; index 1 0 0 0 by_owner;"                   \
    "event 0x1E01 1 2 1 Ran ran shop - -; field 2 0 1 0 n -; inserts 0 3 0 -; inserts 1 9 0 -; inserts -1 1 0 -;"       \
    "event 0x1E02 1 2 1 Signed signed shop - -; field 11 0 1 0 key -; field 14 0 1 0 s -; field 12 0 1 0 digest -;"     \
    "deadline 6 early -; deadline 7 due -; inserts 0 1 0 -; books 0 0 points; balance item price;"

#define HELPERS                                                                                                                \
    "(func $deep (call $deep))"                                                                                                \
    "(func $put (param i32 i32) (result i32) (i32.store #0 (local.get 0)) (i32.store #4 (local.get 1)) (call $row_put #0 #0))" \
    "(func $add (param i32) (call $is #0 (call $put (local.get 0) #0)))"                                                       \
    "(func $n (result i32) (drop (call $input #900)) (i32.load #900))"
#define IN(entry, body) "(if (i32.eq (local.get $entry) #" #entry ") (then " body " return))"
#define ON(n, body)     "(if (i32.eq (call $n) #" #n ") (then " body " return))"

enum { TRAPPED = 0xFF0007, OUT_OF_FUEL = 0xFF0107, OUT_OF_ROOM = 0xFF0207 };

static const struct dsdn_catalogue *loaded;
static struct ledger ledger;
static bool sorting_fails;

__typeof__(dsdn_table_sorted) __real_dsdn_table_sorted, __wrap_dsdn_table_sorted;
int __wrap_dsdn_table_sorted(const struct dsdn_table *t, uint32_t **rows, struct dsdn_error *error)
{
    return sorting_fails ? DSDN_E_NO_MEMORY : __real_dsdn_table_sorted(t, rows, error);
}

static int stop(void **unused)
{
    (void)unused;
    if (loaded) log_close(&ledger.log);
    dsdn_ledger_module_free(loaded);
    loaded = NULL;
    return 0;
}

static int start_with(const char *schema, const char *body, const char *more)
{
    stop(NULL);
    loaded = must_load(with_data(code_of(body, more), schema_of(schema)));
    return ledger_open(&ledger, loaded, 1);
}

static void start(const char *body)
{
    assert_int_equal(start_with(SCHEMA, body, HELPERS), 0);
}

static dsdn_outcome send_event(uint16_t type, const void *payload, uint32_t len)
{
    ledger_add(&ledger, type, 1, payload, len);
    log_apply(&ledger.log);
    return ledger.log.prepared.outcomes[0];
}

static dsdn_outcome run(uint32_t n)
{
    return send_event(0x1E01, &n, sizeof n);
}

static const char *fault(void)
{
    static char text[DSDN_RULE_FAULT_TEXT];
    uint32_t cnt;
    const struct dsdn_rule_fault *faults = dsdn_rule_faults(log_state(&ledger.log), &cnt);
    return cnt ? dsdn_rule_fault_text(faults, text) : "";
}

static uint32_t items(void)
{
    return log_state(&ledger.log)->tables[DSDN_LEDGER_TABLES].live_cnt;
}

static void a_failure_is_named_and_undone(void **unused)
{
    static const struct {
        const char *body;
        dsdn_outcome outcome;
        const char *says;
    } cases[] = {
        {"#10", 10, ""},
        {"#0xFEFF07", 0xFEFF07, ""},
        {"#11", TRAPPED, "function ran trapped: it returned the invalid result 11"},
        {"#0x104", TRAPPED, "invalid result"},
        {"#0xFF0007", TRAPPED, "invalid result"},
        {"(i32.div_u #1 (call $n))", TRAPPED, "function rule trapped: division by zero"},
        {"(loop (br 0)) #0", OUT_OF_FUEL, "function rule ran out of fuel: the limit is 2000000"},
        {"(call $deep) #0", OUT_OF_ROOM, "stack overflow"},
        {"(i32.store #0 #0x63621B61) (call $abort #0 #3)", TRAPPED, "function rule trapped: a?b"},
        {"(call $is #0 (call $input #131068)) #4", 4, ""},
        {"(call $input #131069)", TRAPPED, "outside of its memory"},
        {"(call $context #130925)", TRAPPED, "outside of its memory"},
        {"(call $output #-1 #2)", TRAPPED, "outside of its memory"},
        {"(call $abort #2 #-1)", TRAPPED, "outside of its memory"},
        {"(call $row_get #0 #131057)", TRAPPED, "outside of its memory"},
        {"(call $row_put #0 #131057)", TRAPPED, "outside of its memory"},
        {"(call $row_erase #0 #131069)", TRAPPED, "outside of its memory"},
        {"(call $scan_row #0 #0 #131057)", TRAPPED, "outside of its memory"},
        {"(call $index_next #0 #0 #131061 #0 #0 #0)", TRAPPED, "outside of its memory"},
        {"(call $moved #0 #0 #0 #131069 (i64.const 1))", TRAPPED, "outside of its memory"},
        {"(call $sha256 #0 #0 #131041)", TRAPPED, "outside of its memory"},
        {"(call $signature_valid #131041 #0 #0)", TRAPPED, "outside of its memory"},
        {"(call $embedded_valid #0 #0 #0 #131009)", TRAPPED, "outside of its memory"},
        {"(call $embedded_valid #0 #1 #0 #0)", TRAPPED, "does not have"},
        {"(call $row_get #2 #0)", TRAPPED, "no table 2"},
        {"(call $index_next #0 #1 #0 #0 #0 #0)", TRAPPED, "no index 1"},
        {"(call $index_next #0 #0 #0 #13 #0 #0)", TRAPPED, "prefix of 13 bytes"},
        {"(i32.store #12 #4) (call $row_put #0 #0)", TRAPPED, "length of item.name exceeds 3"},
        {"(call $moved #1 #0 #0 #0 (i64.const 1))", TRAPPED, "no balance 1"},
        {"(call $deadline_set #3 (i64.const 0) #7 #0 #0)", TRAPPED, "no clock 3"},
        {"(call $deadline_set #2 (i64.const 0) #0x10007 #0 #0)", TRAPPED, "not declared"},
        {"(call $deadline_clear #2 (i64.const 0) #7 #0 #73)", TRAPPED, "73 bytes"},
        {"(call $add #2) (call $add #3) (call $put #4 #0)", OUT_OF_ROOM,
         "function put ran out of room: it inserts more rows into table item"},
        {"(call $deadline_set #2 (i64.const 1) #7 #0 #0) drop (call $deadline_set #2 (i64.const 2) #7 #0 #0)",
         OUT_OF_ROOM, "table deadline"},
    };
    char body[256];
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)snprintf(body, sizeof body, "(drop (call $put #1 #0)) %s", cases[i].body);
        start(body);
        const dsdn_outcome outcome = run(0);
        assert_says(fault(), cases[i].says);
        assert_int_equal(outcome, cases[i].outcome);
        assert_int_equal(items(), 0);
    }
}

static void a_panic_names_the_authors_function(void **unused)
{
    (void)unused;
    start_with(SCHEMA, "(call $_ZN4shop3pay17h0123456789abcdefE)",
               "(func $_ZN4shop3pay17h0123456789abcdefE (result i32) (call $_ZN4core5panicE #1 #2))"
               "(func $_ZN4core5panicE (param i32 i32) (result i32) (local i64) (call $abort #0 #0))");
    assert_int_equal(run(0), TRAPPED);
    assert_string_equal(fault(), "function shop::pay trapped");
}

/* After `work`, the event spends n more fuel: a fill costs 1 for every 64 bytes.  The hash costs 1,885,554,
 * and all else 145. */
static void assert_costs(const char *work, uint32_t fuel)
{
    enum { SPARE = 2000000 - 1885554 - 145 };
    char body[1024];
    (void)snprintf(
        body, sizeof body,
        ON(0,
           "(call $add #1) (call $add #2) (i32.store #108 #1) (call $row_put #1 #100)") "%s drop"
                                                                                        "(drop (memory.grow #254)) (drop (call $sha256 #0 #232000 #0))"
                                                                                        "(memory.fill #0 #0 (i32.shl (call $n) #6)) #4",
        work);
    start(body);
    assert_int_equal(run(0), 0);
    assert_int_equal(run(SPARE - fuel), 4);
    assert_int_equal(run(SPARE - fuel + 1), OUT_OF_FUEL);
}

/* Each figure is the instructions, then 50, the pieces of memory, and the function's own fuel. */
static void fuel_is_as_specified(void **unused)
{
    (void)unused;
    assert_costs("#0", 1);
    assert_costs("(call $context #0)", 2 + 50 + 18);
    assert_costs("(call $output #0 #87)", 3 + 50 + 10);
    assert_costs("(call $row_get #0 #0)", 3 + 50 + 2 + 50);
    assert_costs("(call $row_put #0 #0)", 3 + 50 + 2 + 250);
    assert_costs("(call $row_erase #1 #0)", 3 + 50 + 5 + 250);
    assert_costs("(call $index_next #0 #0 #0 #0 #0 #100)", 7 + 50 + 3 + 250);
    assert_costs("(call $index_next #1 #0 #0 #32 #0 #100)", 7 + 50 + 10 + 250 + 50);
    assert_costs("(call $scan_begin #0)", 2 + 50 + 10000 + 2 * 200);
    assert_costs("(call $scan_row #0 #0 #0)", 4 + 50 + 2 + 50);
    assert_costs("(call $deadline_set #2 (i64.const 0) #7 #0 #72)", 6 + 50 + 9 + 250);
    assert_costs("(call $deadline_clear #2 (i64.const 0) #7 #0 #0)", 6 + 50 + 250);
    assert_costs("(call $moved #-1 #-1 #0 #0 (i64.const 1))", 6 + 50 + 50);
    assert_costs("(call $sha256 #0 #10 #0)", 4 + 50 + 5 + 500 + 80);
    assert_costs("(call $signature_valid #0 #0 #0)", 4 + 50 + 16 + 50000);
    assert_costs("(i32.store #0 #0x6E) (call $embedded_valid #0 #1 #0 #0)", 8 + 50 + 12 + 50000 + 32);
}

static void a_transaction_shares_its_fuel(void **unused)
{
    /* An event costs 139 besides its fill, and brings 24,000.  A failure leaves nothing. */
    static const struct {
        uint32_t fill;
        dsdn_outcome outcome;
    } events[] = {{0, 4}, {0, OUT_OF_FUEL}, {23000, 4}, {25000 - 2 * 139, 4}, {24000 - 139 + 1, OUT_OF_FUEL}};
    enum { CNT = sizeof events / sizeof *events };
    (void)unused;
    start("(drop (memory.grow #254))" ON(
        0, "(drop (call $sha256 #0 #232000 #0)) #4") "(memory.fill #0 #0 (i32.shl (call $n) #6)) #4");
    for (int transaction = 0; transaction < 2; transaction++) {
        log_bundle(&ledger.log, DSDN_BUNDLE_POOL, &ledger.log.authority, ++ledger.nonce, 2000);
        for (size_t i = 0; i < CNT; i++) log_event_raw(&ledger.log, 0x1E01, 1, &events[i].fill, 4);
        log_end(&ledger.log);
    }
    log_apply(&ledger.log);
    for (size_t i = 0; i < ledger.log.prepared.op_cnt; i++)
        assert_int_equal(ledger.log.prepared.outcomes[i], events[i % CNT].outcome);
    assert_says(fault(), "its transaction had only");
}

/* Checks that everything is as in a fresh instance, and then changes it. */
#define DIRTY                                                                                                \
    "(call $is #2 (memory.size)) (call $is #2 (memory.grow #254)) (call $is #-1 (memory.grow #1))"           \
    "(call $is #-1 (table.grow 0 (ref.null func) #1))"                                                       \
    "(call $is #5 (global.get 0)) (global.set 0 #6)"                                                         \
    "(call $is #1 (i32.load8_u #8196)) (i32.store #8196 #9)"                                                 \
    "(call $is #0 (i32.load #16777212)) (i32.store #16777212 #9)"                                            \
    "(call $is #0 (i32.load #40958)) (drop (call $sha256 #0 #0 #40950))"                                     \
    "(call $is #0 (i32.load #70000)) (memory.fill #60000 #1 #20000)"                                         \
    "(if (i32.and (call $n) #2) (then (call $is #0 (ref.is_null (table.get 0 #0))) (table.set 0 #0 (ref.null func))))"
#define DIRTY_FIELDS HELPERS "(global (mut i32) #5) (table 1 funcref) (elem #0 $n)"

static void no_call_sees_what_another_left(void **unused)
{
    (void)unused;
    start_with(SCHEMA, DIRTY "(call $is #0 (i32.and (call $n) #1)) #0", DIRTY_FIELDS);
    for (uint32_t n = 0; n < 8; n++) assert_int_equal(run(n), n % 2 ? TRAPPED : 0);
    static uint8_t other_data[50000];
    const struct dsdn_catalogue *none;
    const struct dsdn_view other =
        with_data(code_of("#0", "(global i32 #1)"),
                  (struct dsdn_view){memset(other_data, 99, sizeof other_data), sizeof other_data});
    assert_int_equal(dsdn_ledger_module_load(other.bytes, other.len, &none, NULL), DSDN_E_CATALOGUE);
    assert_int_equal(run(2), 0);
}

static void *ask_often(void *author)
{
    for (int i = 0; i < 2000; i++)
        if (dsdn_catalogue_admits(loaded, log_state(&ledger.log), author) != *(uint8_t *)author)
            return author;
    return NULL;
}

static void threads_call_one_module_at_once(void **unused)
{
    uint8_t authors[4][32] = {{1}, {2}, {3}, {4}};
    pthread_t threads[4];
    void *wrong;
    (void)unused;
    start_with(SCHEMA "hook 3", DIRTY "(call $n)", DIRTY_FIELDS);
    for (int i = 0; i < 4; i++) assert_int_equal(pthread_create(&threads[i], NULL, ask_often, authors[i]), 0);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(pthread_join(threads[i], &wrong), 0);
        assert_null(wrong);
    }
}

static void rows_are_read_written_and_erased(void **unused)
{
    (void)unused;
    start(ON(
        0,
        "(i32.store #12 #0x63626101) (call $is #0 (call $put #1 #5)) (call $is #1 (call $put #1 #6))"
        "(call $add #2) (call $add #3) (call $is #1 (call $row_erase #0 #0)) (call $is #0 (call $row_erase #0 #0))"
        "(call $add #4) #0") "(i32.store #0 #3) (call $is #0 (call $row_get #0 #0))"
                             "(i32.store #0 #1) (i32.store #12 #-1) (call $is #1 (call $row_get #0 #0))"
                             "(call $is #6 (i32.load #4)) (call $is #0x6101 (i32.load #12)) #0");
    assert_int_equal(run(0), 0);
    assert_int_equal(items(), 3);
    assert_int_equal(run(1), 0);
}

#define NEXT(table, prefix, after, at, value)                                                                \
    "(call $is #1 (call $index_next #" #table " #0 #200 #" #prefix " #" #after " #400)) (call $is #" #value  \
    " (i32.load8_u #" #at "))"

static void an_index_shows_every_write_at_once(void **unused)
{
    (void)unused;
    start(ON(0, "(drop (call $put #1 #300)) (drop (call $put #2 #100)) (call $put #3 #200)") ON(
        1, "(drop (call $put #1 #100)) (call $add #4)" NEXT(0, 0, 0, 400, 4) NEXT(0, 0, 0, 400, 4)
               NEXT(0, 0, 1, 400, 1)
                   NEXT(0, 8, 1, 400, 2) "(call $is #0 (call $index_next #0 #0 #200 #8 #1 #400))" NEXT(
                       0, 0, 1, 207, 200) "#4") NEXT(0, 0, 0, 400, 2) NEXT(0, 0, 1, 400, 3)
              NEXT(0, 0, 1, 400, 1) "(call $index_next #0 #0 #200 #0 #1 #400)");
    assert_int_equal(run(0), 0);
    assert_int_equal(run(1), 4);
    assert_int_equal(run(2), 0);
}

static void a_walk_goes_on_after_writes_and_jumps(void **unused)
{
    (void)unused;
    /* clang-format off */
    start("(call $add #1) (call $add #2) (drop (call $put #3 #9))" NEXT(0, 0, 0, 400, 1) NEXT(0, 0, 1, 400, 2)
          "(i32.store #208 #0)" NEXT(0, 0, 1, 400, 1)
          "(drop (call $row_erase #0 #400))" NEXT(0, 0, 1, 400, 2)
          "(call $is #0 (call $index_next #0 #0 #200 #8 #1 #400))" NEXT(0, 0, 1, 400, 3) "#0");
    /* clang-format on */
    assert_int_equal(run(0), 0);
}

/* The fast loop has a shortcut only for direct calls of host functions. */
static void host_functions_need_the_same_stack_however_called(void **unused)
{
    static const char *const calls[] = {"(call $input #0)", "(call_indirect (param i32) (result i32) #0 #0)"};
    uint32_t deepest[2] = {0};
    char fields[1024];
    (void)unused;
    for (int i = 0; i < 2; i++) {
        (void)snprintf(fields, sizeof fields,
                       HELPERS
                       "(table 1 funcref) (elem #0 $input) (func $down (param i32) (result i32)"
                       "(if (local.get 0) (then (return (call $down (i32.sub (local.get 0) #1))))) %s)",
                       calls[i]);
        start_with(SCHEMA, "(call $down (call $n))", fields);
        for (uint32_t step = 1 << 15; step; step /= 2)
            if (run(deepest[i] + step) == 0) deepest[i] += step;
        assert_int_equal(run(deepest[i] + 1), OUT_OF_ROOM);
    }
    assert_int_equal(deepest[0], deepest[1]);
}

static void floats_ignore_the_callers_rounding(void **unused)
{
    (void)unused;
    start_with(
        SCHEMA "hook 3",
        "(i32.and #7 (i32.reinterpret_f32 (f32.div (f32.const 1) (f32.convert_i32_u (local.get $entry)))))",
        "");
    assert_int_equal(fesetround(FE_DOWNWARD), 0);
    const dsdn_outcome last_bits =
        dsdn_catalogue_admits(loaded, log_state(&ledger.log), ledger.log.genesis.hash);
    assert_int_equal(fesetround(FE_TONEAREST), 0);
    assert_int_equal(last_bits, 0x3EAAAAAB & 7);
}

static void an_index_by_key_has_the_exceptional_order(void **unused)
{
    (void)unused;
    start(ON(
        0,
        NEXT(1, 0, 0, 439, 1) NEXT(1, 0, 1, 439, 2)
            NEXT(1, 0, 1, 239, 3) "(i32.store8 #239 #0)" NEXT(1, 32, 0, 439, 1) NEXT(
                1, 32, 1, 439,
                3) "#0") "(i32.store8 #8 (i32.and (call $n) #1)) (i32.store8 #39 (call $n)) (call $row_put #1 #0)");
    for (uint32_t n = 4; n--;) assert_int_equal(run(n), 0);
    assert_int_equal(run(4), OUT_OF_ROOM);
    assert_says(fault(), "table pair can have at most 3 rows");
}

static void a_scan_has_the_keys_of_its_start_in_order(void **unused)
{
    (void)unused;
    start(
        "(call $is #0 (call $scan_begin #1)) (call $add #9) (call $add #3) (call $add #5) (call $is #0 (call $scan_row #0 #0 #100))"
        "(call $is #3 (call $scan_begin #0)) (drop (call $row_erase #0 #0)) (call $add #1)"
        "(call $is #1 (call $scan_row #0 #0 #100)) (call $is #3 (i32.load #100)) (call $is #0 (call $scan_row #0 #1 #100))"
        "(call $is #1 (call $scan_row #0 #2 #100)) (call $is #9 (i32.load #100)) (call $scan_row #0 #3 #100)");
    assert_int_equal(run(0), 0);
}

static void the_hosts_lack_of_memory_is_no_outcome(void **unused)
{
    (void)unused;
    start("(call $scan_begin #0)");
    ledger_add(&ledger, 0x1E01, 1, "abcd", 4);
    log_prepare(&ledger.log);
    sorting_fails = true;
    const int rc = dsdn_engine_apply(ledger.log.engine, &ledger.log.prepared, NULL);
    sorting_fails = false;
    assert_int_equal(rc, DSDN_E_NO_MEMORY);
}

static void the_context_describes_the_event(void **unused)
{
    (void)unused;
    start(
        ON(999,
           "(call $put #1 #0)") "(call $is #0x1E01 (local.get $number)) (call $is #4 (local.get $length))"
                                "(drop (call $context #0)) (i32.or #7 (i32.shl (i32.load8_u (call $n)) #8))");
    assert_int_equal(run(999), 0);
    for (uint32_t at = 0; at < 148; at++) {
        uint8_t expected[148] = {[136] = 1, [138] = 1, [140] = 1};
        dsdn_store64(expected, ++ledger.log.next.time_ms);
        memcpy(expected + 56, ledger.log.genesis.hash, 32);
        memcpy(expected + 88, ledger.log.authority.public_key, 32);
        dsdn_store64(expected + 120, at + 2);
        dsdn_store64(expected + 128, at + 1);
        assert_int_equal(run(at), DSDN_PRECONDITION(expected[at]));
    }
}

#define DEADLINE(verb, due) "(call $deadline_" #verb " #2 (i64.const " #due ") #7 #900 #4)"

static void deadlines_fire_with_their_own_room(void **unused)
{
    (void)unused;
    start(IN(
        2,
        "(call $is #7 (local.get $number)) (call $is #72 (local.get $length)) (drop (call $context #100))"
        "(call $is #0 (i32.load #188)) (call $add (call $n))" ON(
            2,
            "(call $put #3 #0)") "#0") "(drop (call $n)) (drop " DEADLINE(set,
                                                                          9) ") (call $is #1 " DEADLINE(clear,
                                                                                                        9) ") (call $is #0 " DEADLINE(clear,
                                                                                                                                      9) ")"
                                                                                                                                         "(drop " DEADLINE(
                                                                                                                                             set,
                                                                                                                                             2000) ")" DEADLINE(set,
                                                                                                                                                                2000));
    assert_int_equal(run(1), 0);
    assert_int_equal(run(2), 0);
    assert_int_equal(items(), 0);
    ledger.log.next.time_ms = 2000;
    log_apply(&ledger.log);
    assert_int_equal(items(), 1);
    assert_says(fault(), "more rows into table item");
}

/* Event n sets a deadline with the subject n, which is due at that time. */
static void start_deadlines(const char *fire, uint32_t cnt)
{
    char body[512];
    (void)snprintf(body, sizeof body, IN(2, "%s") "(call $arm (call $n))", fire);
    start_with(SCHEMA "deadline 8 again -; inserts 0 1 0 -; inserts -1 1 0 -", body,
               HELPERS "(func $arm (param i32) (result i32)"
                       "(call $deadline_set #2 (i64.extend_i32_u (local.get 0)) #8 #900 #4))");
    for (uint32_t n = 0; n < cnt; n++) ledger_add(&ledger, 0x1E01, 1, &n, sizeof n);
    log_apply(&ledger.log);
}

static void deadlines_beyond_the_fuel_of_a_batch_wait(void **unused)
{
    (void)unused;
    /* 53 of these use less than the fuel of a round. */
    start_deadlines("(drop (memory.grow #2)) (drop (call $sha256 #0 #232000 #100)) (call $put (call $n) #0)",
                    120);
    log_apply(&ledger.log);
    assert_int_equal(items(), 2 * 54);
    log_apply(&ledger.log);
    assert_int_equal(items(), 120);

    start_deadlines("(drop (i32.div_u #1 (i32.ge_u (call $n) #100))) (call $put (call $n) #0)", 101);
    assert_int_equal(run(101), 0);
    assert_int_equal(items(), 0);
    log_apply(&ledger.log);
    assert_int_equal(items(), 2);
}

static void a_deadline_that_never_ends_holds_up_no_other(void **unused)
{
    (void)unused;
    start_deadlines(ON(0, "(call $arm #0)") "(call $put (call $n) #0)", 4);
    log_apply(&ledger.log);
    assert_int_equal(items(), 3);
}

static void a_movement_reaches_the_books(void **unused)
{
    const struct dsdn_movement *list;
    size_t cnt;
    (void)unused;
    start("(drop (call $put #8 #25)) (call $moved #-1 #-1 #0 #0 (i64.const 25))");
    assert_int_equal(run(0), 0);
    assert_int_equal(dsdn_engine_movements(ledger.log.engine, &list, &cnt, NULL), 0);
    assert_true(cnt == 1 && list->amount == 25 && list->to.owner[0] == 8);
    assert_string_equal(list->reason, "mint");
    assert_string_equal(list->to.kind->name, "item.price");
}

static void hashes_and_signatures_are_checked(void **unused)
{
    const struct dsdn_sign_key key = key_of(1);
    uint8_t payload[128] = {0}, digest[32];
    (void)unused;
    start(
        "(drop (call $input #0)) (drop (call $sha256 #96 #32 #96)) (i32.store #200 #0x73)"
        "(i32.or (i32.shl (call $signature_valid #0 #96 #32) #2) (i32.shl (call $embedded_valid #200 #1 #0 #32) #3))");
    memcpy(payload, key.public_key, 32);
    dsdn_sha256(payload + 96, 32, digest);
    dsdn_sign(&key, digest, payload + 32);
    assert_int_equal(send_event(0x1E02, payload, sizeof payload), 4);
    assert_int_equal(dsdn_embedded_message(&loaded->events->events[DSDN_LEDGER_EVENTS + 1], 1, "s",
                                           ledger.log.genesis.hash, ledger.log.authority.public_key, 2,
                                           payload, sizeof payload, digest, NULL),
                     0);
    dsdn_sign(&key, digest, payload + 32);
    assert_int_equal(send_event(0x1E02, payload, sizeof payload), 8);
    assert_int_equal(send_event(0x1E02, payload, sizeof payload), 0);
}

static const char *breach(uint32_t place)
{
    static char detail[160];
    return dsdn_invariant_holds(loaded, &loaded->invariants[place], log_state(&ledger.log),
                                &ledger.log.genesis.event, detail, sizeof detail)
               ? "holds"
               : detail;
}

static void invariants_and_admission_only_read(void **unused)
{
    static const char *const writes[] = {"(call $row_put #0 #0)",
                                         "(call $row_erase #0 #0)",
                                         DEADLINE(set, 1),
                                         DEADLINE(clear, 1),
                                         "(call $moved #0 #0 #0 #0 (i64.const 1))",
                                         "(call $embedded_valid #0 #0 #0 #0)"};
    (void)unused;
    for (size_t i = 0; i < sizeof writes / sizeof *writes; i++) {
        start_with(SCHEMA "invariant a -; hook 3", writes[i], "");
        assert_says(breach(0), "function rule trapped: it may not call");
        assert_int_equal(run(0), TRAPPED);
    }
    start_with(SCHEMA "invariant a -; invariant b -",
               "(drop (call $input #0)) (drop (call $output #0 #5)) (local.get $number)", "");
    assert_string_equal(breach(0), "holds");
    assert_string_equal(breach(1), "?test");
    start_with(SCHEMA "invariant a -",
               IN(1, "(call $put #1 #0)") "(drop (memory.grow #254)) (call $sha256 #0 #16000000 #0)",
               HELPERS);
    assert_int_equal(run(0), 0);
    assert_says(breach(0), "the limit is 100020000");
}

#define ROOM(entry, rows) IN(entry, "(i32.store #4 #" #rows ") (call $output #0 #8)")
#define ADD_ROWS(rows)                                                                                       \
    "(local.set $length #" #rows                                                                             \
    ") (loop (call $add (i32.add (local.get $length) (i32.shl (local.get $number) #16)))"                    \
    "(br_if 0 (local.tee $length (i32.sub (local.get $length) #1)))) #0"

static void the_genesis_makes_rows_or_is_refused(void **unused)
{
    static const char *const refusals[][2] = {
        {ROOM(5, 9) ADD_ROWS(10), "more rows into table item"},
        {ROOM(5, 262145) "#0", "asks for 262145 rows; the limit is 262144"},
        {"(call $row_get #0 #0)", "may not call row_get"},
        {ROOM(5, 0) "(drop (call $input #0)) (drop (call $output #1 #4)) #1", "refuse the genesis: test"},
    };
    (void)unused;
    assert_int_equal(start_with(SCHEMA "hook 6", ROOM(5, 5000) ADD_ROWS(5000), HELPERS), 0);
    assert_int_equal(items(), 5000);
    for (size_t i = 0; i < sizeof refusals / sizeof *refusals; i++) {
        assert_int_equal(start_with(SCHEMA "hook 6", refusals[i][0], HELPERS), DSDN_E_CATALOGUE);
        assert_says(ledger.log.error.message, refusals[i][1]);
    }
}

static void migrations_run_in_their_room(void **unused)
{
    uint32_t rows[DSDN_STATE_TABLES_MAX] = {0};
    (void)unused;
    start_with(SCHEMA "migration 1; migration 2; migration 2", ROOM(7, 3000) ADD_ROWS(3000), HELPERS);
    dsdn_hook_migration_rows(loaded, log_state(&ledger.log), DSDN_RULES(2), rows);
    assert_int_equal(rows[DSDN_LEDGER_TABLES], 6000);
    ledger_upgrade(&ledger);
    assert_int_equal(items(), 6000);
    start_with(SCHEMA "migration 2", ROOM(7, 9) ADD_ROWS(10), HELPERS);
    ledger_upgrade(&ledger);
    assert_says(fault(), "more rows into table item");
    assert_int_equal(items(), 0);
    start_with(SCHEMA "migration 2", ROOM(7, -1) "(call $put #1 #0)", HELPERS);
    assert_int_equal(run(0), 0);
    ledger_upgrade(&ledger);
    assert_says(fault(), "the limit is 262148");
}

static void an_index_follows_its_second_column(void **state)
{
    (void)state;
    assert_int_equal(
        start_with(
            "ledger 1 2 shop; table 256 1 0 item shop -; column 2 0 0 key -; column 3 0 1 price -;"
            "column 2 0 1 shelf -; index 2 2 1 0 by_shelf;"
            "event 0x1E01 1 2 1 Ran ran shop - -; field 2 0 1 0 n -; inserts 0 3 0 -;",
            IN(1, ON(0, "(drop (call $put #1 #100)) (call $put #2 #200)") "(drop (call $put #1 #300))" NEXT(
                      0, 0, 0, 400, 2) "#0") "#0",
            HELPERS),
        0);
    assert_int_equal(run(0), 0);
    assert_int_equal(run(1), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_failure_is_named_and_undone),
        cmocka_unit_test(a_panic_names_the_authors_function),
        cmocka_unit_test(fuel_is_as_specified),
        cmocka_unit_test(a_transaction_shares_its_fuel),
        cmocka_unit_test(no_call_sees_what_another_left),
        cmocka_unit_test(threads_call_one_module_at_once),
        cmocka_unit_test(rows_are_read_written_and_erased),
        cmocka_unit_test(an_index_follows_its_second_column),
        cmocka_unit_test(an_index_shows_every_write_at_once),
        cmocka_unit_test(a_walk_goes_on_after_writes_and_jumps),
        cmocka_unit_test(host_functions_need_the_same_stack_however_called),
        cmocka_unit_test(floats_ignore_the_callers_rounding),
        cmocka_unit_test(an_index_by_key_has_the_exceptional_order),
        cmocka_unit_test(a_scan_has_the_keys_of_its_start_in_order),
        cmocka_unit_test(the_hosts_lack_of_memory_is_no_outcome),
        cmocka_unit_test(the_context_describes_the_event),
        cmocka_unit_test(deadlines_fire_with_their_own_room),
        cmocka_unit_test(deadlines_beyond_the_fuel_of_a_batch_wait),
        cmocka_unit_test(a_deadline_that_never_ends_holds_up_no_other),
        cmocka_unit_test(a_movement_reaches_the_books),
        cmocka_unit_test(hashes_and_signatures_are_checked),
        cmocka_unit_test(invariants_and_admission_only_read),
        cmocka_unit_test(the_genesis_makes_rows_or_is_refused),
        cmocka_unit_test(migrations_run_in_their_room),
    };
    return cmocka_run_group_tests(tests, NULL, stop);
}
