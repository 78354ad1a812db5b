/* The engine against the naive twin in logs about committees: key ceremonies with members who are silent or
 * lie, committees that follow each other, and disputes (tests/twin/seats.h).  docs/contributing/testing.md.
 *
 * DSDN_TWIN_LOGS   how many logs under protocol 2.0.0 (250); a fifth as many reach 3.0.0
 * DSDN_TWIN_SEED   seed of the first (1) */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "roles/dsdn.h"
#include "tests/support/scale.h"
#include "tests/twin/seats.h"

#include <stdio.h>
#include <stdlib.h>

enum { LOGS = 250 };

static uint64_t setting(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);
    return text && *text ? strtoull(text, NULL, 10) : otherwise;
}

/* What many logs must meet beside every event, code and deadline. */
struct seen {
    uint64_t disputes[5][4]; /* by kind and result */
    uint64_t ceremonies[7];  /* by state */
    uint64_t rotated, repaired, slashed, unpaid, held;
};

/* Rows as they are after a batch. */
static void look(struct twin *t, struct seen *seen)
{
    struct facts *f = twin_facts(t);
    const struct fact_table *disputes = facts_table(f, "dispute"), *committees = facts_table(f, "committee"),
                            *ceremonies = facts_table(f, "ceremony"), *entries = facts_table(f, "unbonding");
    uint64_t now = get(facts_table(f, "head")->rows[0], "origin_time");
    for (uint32_t i = 0; i < disputes->cnt; i++) {
        const struct fact *d = disputes->rows[i];
        seen->disputes[get(d, "kind")][get(d, "result")]++;
        seen->slashed += get(d, "slashed") != 0;
        seen->unpaid += get(d, "kind") != 3 && get(d, "result") == 1 && !get(d, "slashed");
    }
    if (ceremonies->cnt) seen->ceremonies[get(ceremonies->rows[0], "state")]++;
    for (uint32_t i = 0; i < committees->cnt; i++)
        seen->rotated += get(committees->rows[i], "method") == 2 && get(committees->rows[i], "state") == 1;
    for (uint32_t i = 0; i < committees->cnt; i++)
        seen->repaired += get(committees->rows[i], "ends_ms") && get(committees->rows[i], "state") == 1;
    for (uint32_t i = 0; i < entries->cnt; i++)
        seen->held += dsdn_load64_be(entries->rows[i]->key.bytes + 64) < now;
}

static bool play(uint64_t seed, struct played_log *log, struct coverage *coverage, struct seen *seen)
{
    static struct seats g;
    seats_begin(&g, seed, log);
    struct player *p = player_new(log, coverage);
    enum played played = PLAYED;
    g.twin = player_twin(p);
    while (played != DIFFERENT) {
        struct played_batch *b = played_batch_add(log);
        if (!seats_next(&g, b)) break;
        played = player_batch(p, b);
        if (played == PLAYED) look(g.twin, seen);
    }
    if (played == DIFFERENT) print_error("%s\n", player_report(p));
    player_free(p);
    return played != DIFFERENT;
}

static bool of_seats(uint16_t number)
{
    return number >> 8 == 5;
}

static unsigned missing(bool there, const char *what, const char *name)
{
    if (!there) print_error("%s %s never occurred\n", what, name);
    return !there;
}

static bool covered(const struct coverage *c, const struct seen *seen)
{
    static const uint8_t results[5][4] = {
        [1] = {0, 1, 1, 0}, [2] = {0, 1, 1, 0}, [3] = {0, 1, 1, 1}, [4] = {0, 1, 1, 0}};
    const struct dsdn_event_table *events = dsdn_catalogue.events;
    unsigned lacks = 0;
    char text[40];
    for (unsigned i = 0; dsdn_catalogue.codes[i].name; i++)
        if (of_seats(dsdn_catalogue.codes[i].code))
            lacks += missing(c->codes[i], "code", dsdn_catalogue.codes[i].name);
    for (unsigned i = 0; i < events->event_cnt; i++)
        if (of_seats(events->events[i].type))
            lacks += missing(c->applied[i], "event", events->events[i].name);
    for (unsigned i = 0; dsdn_catalogue.deadlines[i].name; i++)
        if (of_seats(dsdn_catalogue.deadlines[i].kind))
            lacks += missing(c->fired[i], "deadline", dsdn_catalogue.deadlines[i].name);
    for (unsigned kind = 1; kind < 5; kind++)
        for (unsigned result = 1; result < 4; result++) {
            snprintf(text, sizeof text, "%u with result %u", kind, result);
            if (results[kind][result])
                lacks += missing(seen->disputes[kind][result], "a dispute of kind", text);
        }
    for (unsigned state = 1; state < 7; state++) {
        snprintf(text, sizeof text, "%u", state);
        lacks += missing(seen->ceremonies[state], "a ceremony in state", text);
    }
    lacks += missing(seen->rotated, "a committee that was drawn", "and signs");
    lacks += missing(seen->repaired, "a committee from an early ceremony", "that signs");
    lacks += missing(seen->slashed, "a member", "that paid");
    lacks += missing(seen->unpaid, "a member", "for whom nobody answered");
    lacks += missing(seen->held, "stake", "that had to stay");
    return lacks == 0;
}

/* Returns the number of logs in which engine and twin differ. */
static uint64_t play_all(uint64_t first, uint64_t logs, struct coverage *sum, struct seen *seen)
{
    uint64_t wrong = 0;
    for (uint64_t seed = first; seed < first + logs && wrong < 5; seed += test_stride()) {
        struct played_log log;
        struct coverage part = {0};
        bool fine = play(seed, &log, &part, seen);
        coverage_add(sum, &part);
        if (!fine && !wrong) {
            shrink(&log, played_differs, NULL);
            played_print(&log);
        }
        wrong += !fine;
        played_log_free(&log);
    }
    return wrong;
}

static void engine_and_twin_agree(void **state)
{
    (void)state;
    uint64_t logs = setting("DSDN_TWIN_LOGS", LOGS), first = setting("DSDN_TWIN_SEED", 1);
    struct coverage sum = {0};
    struct seen seen = {0};
    uint64_t wrong = play_all(first, logs, &sum, &seen);
    wrong += play_all(first_seed_v3 + first, logs / 5, &sum, &seen);
    wrong += play_all(first_seed_v4 + first, logs / 10, &sum, &seen);
    wrong += play_all(first_seed_v7 + first, logs / 5, &sum, &seen);
    printf("%llu logs, %llu batches, %llu events, %llu takeovers, %llu changes of epoch\n",
           (unsigned long long)sum.logs, (unsigned long long)sum.batches, (unsigned long long)sum.events,
           (unsigned long long)sum.takeovers, (unsigned long long)sum.next_epochs);
    for (unsigned i = 0; dsdn_catalogue.codes[i].name; i++)
        if (of_seats(dsdn_catalogue.codes[i].code))
            printf("code    %-28s %10llu\n", dsdn_catalogue.codes[i].name, (unsigned long long)sum.codes[i]);
    for (unsigned i = 0; i < dsdn_catalogue.events->event_cnt; i++)
        if (of_seats(dsdn_catalogue.events->events[i].type))
            printf("applied %-28s %10llu\n", dsdn_catalogue.events->events[i].name,
                   (unsigned long long)sum.applied[i]);
    fflush(stdout);
    assert_int_equal(wrong, 0);
    if (sum.logs >= LOGS) assert_true(covered(&sum, &seen));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(engine_and_twin_agree)};
    if (dsdn_sign_self_test(NULL)) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
