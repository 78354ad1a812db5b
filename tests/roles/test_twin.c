/* test_twin.c: the engine against the naive twin (tests/twin): random logs, the same verdicts and the same
 * rows after every batch, invariants after every event.  docs/contributing/testing.md.
 *
 * DSDN_TWIN_LOGS   how many logs under protocols 1.0.0 and 2.0.0 (2,000); a quarter as many reach 3.0.0, a sixth 4.0.0,
 *                  a twenty-fifth each 5.0.0, 6.0.0 and 7.0.0, and a fiftieth 8.0.0
 * DSDN_TWIN_SEED   seed of the first (1); 2^32 to 2^37 are added for 3.0.0 to 8.0.0; from there on only such logs are played
 * DSDN_TWIN_PRINT  a seed: print that one log instead, event by event */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "roles/dsdn.h"
#include "tests/support/scale.h"
#include "tests/twin/wild.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { LOGS = 2000 };
enum { COVERED_FROM = 2000 }; /* logs from which on everything must have occurred */
enum { RARE_FROM = 24000 };   /* the same for the rare situations of 3.0.0, 5.0.0 and 6.0.0 */
enum { SHARE_V3 = 4 };        /* one log that reaches 3.0.0 for so many others */
enum { SHARE_V4 = 6, SHARE_V5 = 25, SHARE_V6 = 25, SHARE_V7 = 25, SHARE_V8 = 50 };

static uint64_t setting(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);
    return text && *text ? strtoull(text, NULL, 10) : otherwise;
}

/* Plays the log of a seed; true when engine and twin agree.  The log is left in *log. */
static bool play(uint64_t seed, struct played_log *log, struct coverage *coverage)
{
    static struct wild w;
    wild_begin(&w, seed, log);
    struct player *p = player_new(log, coverage);
    enum played played = PLAYED;
    w.twin = player_twin(p);
    for (;;) {
        struct played_batch *b = played_batch_add(log);
        if (!wild_next(&w, b)) break;
        played = player_batch(p, b);
        if (played == DIFFERENT) break;
        wild_judged(&w, played);
    }
    if (played == DIFFERENT) print_error("%s\n", player_report(p));
    player_free(p);
    return played != DIFFERENT;
}

/* How a difference is shown: the smallest log that has one. */
static void explain(struct played_log *log)
{
    char report[4096] = "(it does not come again)";
    shrink(log, played_differs, NULL);
    played_differs(log, report);
    printf("the smallest log:\n");
    played_print(log);
    printf("%s\n", report);
}

/* Key ceremonies and disputes have logs of their own (test_twin_seats.c): what family 5 has from 0x0503 on, but hand-offs. */
static bool told(uint16_t number)
{
    return number >> 8 != 5 || number < 0x0503 || number == 0x050A || number == 0x050B;
}

static const char *const sights[SIGHTS][2] = {
#define X(name, doc) {#name, doc},
    TWIN_SIGHTS(X) TWIN_SIGHTS_V3(X) TWIN_SIGHTS_V4(X) TWIN_SIGHTS_V5(X) TWIN_SIGHTS_V6(X) TWIN_SIGHTS_V7(X)
    TWIN_SIGHTS_V8(X)
#undef X
};

static void print_coverage(const struct coverage *c)
{
    const struct dsdn_event_table *events = dsdn_catalogue.events;
    printf("%llu logs, %llu begun at version 2, %llu batches, %llu refused, %llu events, %llu "
           "deadlines, %llu takeovers, %llu changes "
           "of epoch\n",
           (unsigned long long)c->logs, (unsigned long long)c->begun_at_2, (unsigned long long)c->batches,
           (unsigned long long)c->invalid, (unsigned long long)c->events, (unsigned long long)c->deadlines,
           (unsigned long long)c->takeovers, (unsigned long long)c->next_epochs);
    printf("under   %-28s %10llu\n", "4.0.0", (unsigned long long)c->events_v4);
    printf("under   %-28s %10llu\n", "5.0.0", (unsigned long long)c->events_v5);
    printf("under   %-28s %10llu\n", "6.0.0", (unsigned long long)c->events_v6);
    printf("under   %-28s %10llu\n", "7.0.0", (unsigned long long)c->events_v7);
    printf("under   %-28s %10llu\n", "8.0.0", (unsigned long long)c->events_v8);
    for (unsigned i = 0; i < OUTCOMES; i++)
        printf("outcome %-28s %10llu\n", twin_outcome_name(i), (unsigned long long)c->outcomes[i]);
    for (unsigned i = 0; dsdn_catalogue.codes[i].name; i++)
        printf("code    %-28s %10llu\n", dsdn_catalogue.codes[i].name, (unsigned long long)c->codes[i]);
    for (unsigned i = 0; i < events->event_cnt; i++)
        printf("applied %-28s %10llu\n", events->events[i].name, (unsigned long long)c->applied[i]);
    for (unsigned i = 0; dsdn_catalogue.deadlines[i].name; i++)
        printf("fired   %-28s %10llu\n", dsdn_catalogue.deadlines[i].name, (unsigned long long)c->fired[i]);
    for (unsigned i = 0; i < SIGHTS; i++)
        printf("saw     %-28s %10llu\n", sights[i][0], (unsigned long long)c->sights[i]);
}

/* The major version of the protocol that brought a code or kind of deadline; 2 stands for 1 too. */
static unsigned major_of(uint16_t number, const char *name)
{
    static const char *const sixth[] = {"ROW_IN_USE", "PAYER_MISSING", "OBJECT_LOCKED", "OBJECT_INCOMPLETE", "retention_end", "bar_end"};
    for (size_t i = 0; i < sizeof sixth / sizeof *sixth; i++)
        if (strcmp(sixth[i], name) == 0) return 6;
    if (strcmp(name, "renewal_review") == 0) return 7;
    if (number >> 8 == 0xFF) return 8;
    if (number >> 8 == 0x0E || (number >= 0x0238 && number < 0x0300) || (number >= 0x0B30 && number < 0x0B38)) return 5;
    if (number >= 0x0830 && number < 0x0B00) return 4;
    static const char *const names[] = {"STEP_TOO_LARGE", "NOTICE_TOO_SHORT", "OPERATOR_TAKEN", "LAST_REPLICA", "OPERATORS_SPREAD",
                                        "STRIPE_SHAPE", "STRIPE_MISMATCH", "PIECE_NOT_LOST", "RENT_POOLED", "RECEIPT_PENDING",
                                        "RECEIPT_EARLY", "RECEIPT_UNPROVEN", "OUT_OF_GAS", "FEE_TOO_LOW", "FEE_MISPLACED",
                                        "ring_salt", "retire_end", "abandon_end", "lease_review", "pot_draw", "pot_challenge",
                                        "absence_end", "seals_due"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(names[i], name) == 0) return 3;
    return 2;
}

/* Everything the documents name occurred; else says what did not.  That is what protocol `major` brought, and under
 * 3.0.0 the older events too. */
static bool covered(const struct coverage *c, unsigned major)
{
    const struct dsdn_event_table *events = dsdn_catalogue.events;
    uint64_t version = DSDN_PROTOCOL(major, 0, 0);
    unsigned missing = 0;
    for (unsigned i = 0; i < DSDN_OUTCOME_CNT; i++)
        if (!c->outcomes[i])
            missing++, print_error("outcome %s never occurred\n", dsdn_outcome_name((uint8_t)i));
    for (unsigned i = 0; dsdn_catalogue.codes[i].name; i++)
        if (told(dsdn_catalogue.codes[i].code) && !c->codes[i] &&
            major_of(dsdn_catalogue.codes[i].code, dsdn_catalogue.codes[i].name) == major)
            missing++, print_error("code %s never occurred\n", dsdn_catalogue.codes[i].name);
    for (unsigned i = 0; i < events->event_cnt; i++)
        if (told(events->events[i].type) && !c->applied[i] && events->events[i].author != DSDN_AUTHOR_NONE &&
            (major >= 4 ? events->events[i].since == version : events->events[i].since <= version))
            missing++, print_error("event %s was never applied\n", events->events[i].name);
    for (unsigned i = 0; dsdn_catalogue.deadlines[i].name; i++)
        if (told(dsdn_catalogue.deadlines[i].kind) && !c->fired[i] &&
            major_of(dsdn_catalogue.deadlines[i].kind, dsdn_catalogue.deadlines[i].name) == major)
            missing++, print_error("deadline %s never fired\n", dsdn_catalogue.deadlines[i].name);
    static const unsigned first_sights[] = {[2] = 0, FIRST_SIGHT_V3, FIRST_SIGHT_V4, FIRST_SIGHT_V5, FIRST_SIGHT_V6, FIRST_SIGHT_V7,
                                            FIRST_SIGHT_V8, SIGHTS};
    unsigned end = major == 3 && c->logs < RARE_FROM ? FIRST_RARE_SIGHT : first_sights[major + 1];
    if (major == 5 && c->logs < RARE_FROM / SHARE_V5) end = FIRST_RARE_SIGHT_V5;
    if (major == 6 && c->logs < RARE_FROM / SHARE_V6) end = FIRST_RARE_SIGHT_V6;
    for (unsigned i = first_sights[major]; i < end; i++)
        if (!c->sights[i]) missing++, print_error("never seen: %s (%s)\n", sights[i][1], sights[i][0]);
    if (!c->takeovers || !c->next_epochs || !c->invalid)
        missing++, print_error("no takeover, no change of epoch, or no batch that is not valid\n");
    return missing == 0;
}

static void play_all(uint64_t first, uint64_t logs)
{
    unsigned major = first >= first_seed_v8 ? 8 : first >= first_seed_v7 ? 7 : first >= first_seed_v6 ? 6 : first >= first_seed_v5 ? 5 : first >= first_seed_v4 ? 4 : first >= first_seed_v3 ? 3 : 2;
    static const unsigned shares[] = {[2] = 1, SHARE_V3, SHARE_V4, SHARE_V5, SHARE_V6, SHARE_V7, SHARE_V8};
    uint64_t wrong = 0;
    struct coverage sum = {0};
    struct timespec begin, end;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &begin);
    for (uint64_t seed = first; seed < first + logs; seed += test_stride()) {
        struct played_log log;
        struct coverage part = {0};
        bool fine = play(seed, &log, &part);
        coverage_add(&sum, &part);
        if (!fine && !wrong) explain(&log);
        wrong += !fine;
        played_log_free(&log);
        if (wrong >= 20) break;
    }
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &end);
    print_coverage(&sum);
    double seconds = (double)(end.tv_sec - begin.tv_sec) + (double)(end.tv_nsec - begin.tv_nsec) / 1e9;
    printf("%.1f s, %.0f logs a second\n", seconds, (double)sum.logs / seconds);
    fflush(stdout);
    assert_int_equal(wrong, 0);
    if (sum.logs >= COVERED_FROM / shares[major]) assert_true(covered(&sum, major));
}

static void engine_and_twin_agree(void **state)
{
    (void)state;
    play_all(setting("DSDN_TWIN_SEED", 1), setting("DSDN_TWIN_LOGS", LOGS));
}

static void they_agree_under_protocol_3(void **state)
{
    (void)state;
    uint64_t first = setting("DSDN_TWIN_SEED", 1), logs = setting("DSDN_TWIN_LOGS", LOGS) / SHARE_V3;
    if (first < first_seed_v3 && logs) play_all(first_seed_v3 + first, logs);
}

static void they_agree_under_protocol_4(void **state)
{
    (void)state;
    uint64_t first = setting("DSDN_TWIN_SEED", 1), logs = setting("DSDN_TWIN_LOGS", LOGS) / SHARE_V4;
    if (first < first_seed_v3 && logs) play_all(first_seed_v4 + first, logs);
}

static void they_agree_under_protocol_5(void **state)
{
    (void)state;
    uint64_t first = setting("DSDN_TWIN_SEED", 1), logs = setting("DSDN_TWIN_LOGS", LOGS) / SHARE_V5;
    if (first < first_seed_v3 && logs) play_all(first_seed_v5 + first, logs);
}

static void they_agree_under_protocol_6(void **state)
{
    (void)state;
    uint64_t first = setting("DSDN_TWIN_SEED", 1), logs = setting("DSDN_TWIN_LOGS", LOGS) / SHARE_V6;
    if (first < first_seed_v3 && logs) play_all(first_seed_v6 + first, logs);
}

static void they_agree_under_protocol_7(void **state)
{
    (void)state;
    uint64_t first = setting("DSDN_TWIN_SEED", 1), logs = setting("DSDN_TWIN_LOGS", LOGS) / SHARE_V7;
    if (first < first_seed_v3 && logs) play_all(first_seed_v7 + first, logs);
}

static void they_agree_under_protocol_8(void **state)
{
    (void)state;
    uint64_t first = setting("DSDN_TWIN_SEED", 1), logs = setting("DSDN_TWIN_LOGS", LOGS) / SHARE_V8;
    if (first < first_seed_v3 && logs) play_all(first_seed_v8 + first, logs);
}

/* The comparison sees a number, a hash, a set and a row that differ. */
static void differences_are_seen(void **state)
{
    (void)state;
    static const char *const tables[] = {"node",          "zone",  "parameter", "head",
                                         "outcome_count", "chunk", "replica"};
    static const char *const columns[] = {"reason", "node_cnt", "value",    "transcript",
                                          "count",  "holders",  "heal_from"};
    for (unsigned i = 0; i < 7; i++) {
        static struct wild w;
        struct played_log log;
        wild_begin(&w, 57, &log); /* a crowd of nodes, at level 0 */
        struct player *p = player_new(&log, NULL);
        w.twin = player_twin(p);
        struct fact_table *t = facts_table(twin_facts(w.twin), tables[i]);
        while (!t->cnt) {
            struct played_batch *b = played_batch_add(&log);
            assert_true(wild_next(&w, b));
            assert_int_not_equal(player_batch(p, b), DIFFERENT);
        }
        assert_true(player_compare(p));
        if (get_len(t->rows[0], columns[i]) || i >= 5) { /* bytes, sets and references */
            uint8_t other[32] = {1};
            put_bytes(t->rows[0], columns[i], other, 32);
        } else
            set(t->rows[0], columns[i], get(t->rows[0], columns[i]) + 1);
        assert_false(player_compare(p));
        assert_non_null(strstr(player_report(p), tables[i]));
        assert_non_null(strstr(player_report(p), columns[i]));
        player_free(p);
        played_log_free(&log);
    }
}

/* A row that only one of them has. */
static void rows_are_missed(void **state)
{
    (void)state;
    for (unsigned more = 0; more < 2; more++) {
        struct played_log log;
        static struct wild w;
        wild_begin(&w, 31, &log);
        struct player *p = player_new(&log, NULL);
        struct facts *facts = twin_facts(player_twin(p));
        struct fact_table *t = facts_table(facts, "parameter");
        struct key k = {.len = 0};
        key_text(&k, "no such", 7, 48);
        if (more)
            facts_make(facts, "parameter", &k);
        else
            facts_drop(facts, "parameter", t->rows[0]);
        assert_false(player_compare(p));
        assert_non_null(strstr(player_report(p), more ? "the engine has not" : "the twin has not"));
        player_free(p);
        played_log_free(&log);
    }
}

/* Two objects are declared in it. */
static bool two_objects(const struct played_log *log, void *self)
{
    unsigned objects = 0;
    (void)self;
    for (uint32_t i = 0; i < log->batch_cnt; i++)
        for (uint32_t b = 0; b < log->batches[i].bundle_cnt; b++)
            for (uint32_t e = 0; e < log->batches[i].bundles[b].event_cnt; e++)
                objects += log->batches[i].bundles[b].events[e].type == 0x0201;
    return objects >= 2;
}

static void logs_are_shrunk(void **state)
{
    struct played_log log;
    uint32_t events = 0;
    (void)state;
    assert_true(play(32, &log, NULL)); /* a story of objects */
    assert_true(two_objects(&log, NULL));
    shrink(&log, two_objects, NULL);
    assert_true(two_objects(&log, NULL));
    for (uint32_t i = 0; i < log.batch_cnt; i++)
        for (uint32_t b = 0; b < log.batches[i].bundle_cnt; b++)
            events += log.batches[i].bundles[b].event_cnt;
    assert_int_equal(events, 2);
    played_log_free(&log);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(engine_and_twin_agree),
        cmocka_unit_test(they_agree_under_protocol_3),
        cmocka_unit_test(they_agree_under_protocol_4),
        cmocka_unit_test(they_agree_under_protocol_5),
        cmocka_unit_test(they_agree_under_protocol_6),
        cmocka_unit_test(they_agree_under_protocol_7),
        cmocka_unit_test(they_agree_under_protocol_8),
        cmocka_unit_test(differences_are_seen),
        cmocka_unit_test(rows_are_missed),
        cmocka_unit_test(logs_are_shrunk),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    uint64_t seed = setting("DSDN_TWIN_PRINT", 0);
    if (seed) {
        struct played_log log;
        bool fine = play(seed, &log, NULL);
        played_print(&log);
        played_log_free(&log);
        return !fine;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
