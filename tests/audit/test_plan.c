/* The plan that each command line gives for a kind of source.  A plan is written as words, of which a table
 * compares those about the evidence, or those about the short cuts. */
#include "products/audit/plan/plan.h"

#include "products/audit/decide/pins.h"
#include "statemachine/replay.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define HASH         "0101010101010101010101010101010101010101010101010101010101010101"

enum { WORDS_CAP = 200, JOBS = 4 };

/* ---- command lines ---- */

static struct audit_options o;
static struct audit_plan plan;
static struct dsdn_error error;

static const struct {
    const char *name;
    bool *flag;
    const char **text;
    uint64_t *number;
} options[] = {
    {"--verify", .flag = &o.verify},
    {"--hashes", .flag = &o.hashes},
    {"--follow", .flag = &o.follow},
    {"--resume", .flag = &o.resume},
    {"--perturb", .flag = &o.perturb},
    {"--receipts", .flag = &o.receipts},
    {"--reexecute", .flag = &o.reexecute},
    {"--fingerprint", .flag = &o.fingerprint},
    {"--from", .text = &o.from},
    {"--to", .text = &o.to},
    {"--at", .text = &o.at},
    {"--require", .text = &o.require},
    {"--genesis", .text = &o.genesis},
    {"--expect-root", .text = &o.expect_root},
    {"--witness", .text = &o.witness.items[0]},
    {"--cosigners", .text = &o.cosigners},
    {"--trusted-header", .text = &o.trusted_header},
    {"--trusted-state", .text = &o.trusted_state},
    {"--trusted-validators", .text = &o.trusted_validators},
    {"--state", .text = &o.state},
    {"--objects", .text = &o.objects},
    {"--events-out", .text = &o.events_out},
    {"--checkpoints", .text = &o.checkpoints},
    {"--keep-checkpoints", .text = &o.keep_checkpoints},
    {"--preconfirmation", .text = &o.preconfirmation},
    {"--jobs", .number = &o.jobs},
    {"--repeat", .number = &o.repeat},
    {"--root-every", .number = &o.root_every},
};

static const struct {
    const char *name;
    struct errand errand;
    bool verifies;
} commands[] = {
    {"query", {.kind = ERRAND_QUESTION}, false},
    {"export", {.kind = ERRAND_COPY}, false},
    {"report", {ERRAND_RUN, .sees_batches = true}, true},
    {"statement", {ERRAND_RUN, .sees_batches = true, .needs_replay = true}, true},
    {"merge", {ERRAND_RUN, .sees_batches = true, .needs_replay = true, .brings_ranges = true}, true},
    {"cosign", {ERRAND_RUN, .signs = true}, true},
};

static void take_option(const char *name, char **rest)
{
    size_t i = 0;
    while (i < COUNT(options) && strcmp(options[i].name, name) != 0) i++;
    if (i == COUNT(options)) fail_msg("the table has no %s", name);
    if (options[i].flag) *options[i].flag = true;
    if (options[i].text) *options[i].text = strtok_r(NULL, " ", rest);
    if (options[i].number) *options[i].number = strtoull(strtok_r(NULL, " ", rest), NULL, 10);
}

static int make(const char *line, enum source_kind source)
{
    static char words[WORDS_CAP];
    struct errand errand = {.kind = ERRAND_RUN};
    char *rest;
    o = (struct audit_options){AUDIT_DEFAULTS, .jobs = JOBS};
    (void)snprintf(words, sizeof words, "%s", line);
    char *word = strtok_r(words, " ", &rest);
    for (size_t i = 0; word && i < COUNT(commands); i++) {
        if (strcmp(commands[i].name, word) != 0) continue;
        errand = commands[i].errand;
        o.verify = commands[i].verifies;
        word = strtok_r(NULL, " ", &rest);
    }
    for (; word; word = strtok_r(NULL, " ", &rest)) take_option(word, &rest);
    o.witness.cnt = o.witness.items[0] != NULL;
    error = (struct dsdn_error)DSDN_ERROR_INIT;
    return plan_make(&o, errand, source, (unsigned)o.jobs, &plan, &error);
}

/* ---- plans in words ---- */

static void add(char words[WORDS_CAP], bool holds, const char *word)
{
    const size_t len = strlen(words);
    if (holds) (void)snprintf(words + len, WORDS_CAP - len, "%s%s", len ? ", " : "", word);
}

static void evidence(char words[WORDS_CAP])
{
    const bool only_hashes = plan.checks == (DSDN_CHECK_BODY | DSDN_CHECK_EVENT_IDS);
    assert_true(plan.checks == DSDN_CHECK_ALL || only_hashes || !plan.checks);
    add(words, !plan.checks, "unchecked");
    add(words, only_hashes, "only hashes");
    add(words, plan.reads_proofs, "proofs");
    add(words, plan.takes_signed, "signed");
    add(words, plan.asks_for_newest, "newest");
    add(words, plan.must_be_recent, "recent");
}

static void short_cuts(char words[WORDS_CAP])
{
    add(words, plan.division == DIVIDE_IN_RANGES, "ranges");
    add(words, plan.division == DIVIDE_FOR_HEAD_START, "head start");
    add(words, plan.watch == WATCH_ITSELF, "watches");
    add(words, plan.watch == WATCH_STAND_IN, "stand-in");
    add(words, plan.skip == SKIP_ALL, "skips all");
    add(words, plan.skip == SKIP_TO_PERIOD, "skips to period");
    add(words, plan.can_resume, "resumes");
}

static void reason_for_one_pass(char words[WORDS_CAP])
{
    add(words, plan.one_pass, plan.one_pass);
}

struct row {
    const char *line;
    enum source_kind source;
    const char *expected;
};

static void check_rows(const struct row *rows, size_t cnt, void (*describe)(char words[WORDS_CAP]))
{
    size_t wrong = 0;
    for (const struct row *row = rows; row < rows + cnt; row++) {
        char words[WORDS_CAP] = "";
        if (make(row->line, row->source)) fail_msg("`%s`: %s", row->line, error.message);
        describe(words);
        if (strcmp(words, row->expected) == 0) continue;
        print_error("`%s` on kind %d: \"%s\", not \"%s\"\n", row->line, row->source, words, row->expected);
        wrong++;
    }
    assert_int_equal(wrong, 0);
}

/* ---- tests ---- */

static void the_evidence_follows_from_the_command_and_the_bar(void **state)
{
    static const struct row rows[] = {
        {"--verify", SOURCE_ARCHIVE, "proofs, newest"},
        {"--verify", SOURCE_PIPE, "proofs, newest"},
        {"--verify", SOURCE_DIRECTORY, "proofs, newest"},
        {"--verify --require canonical", SOURCE_ARCHIVE, "proofs, newest"},
        {"--verify --require included", SOURCE_ARCHIVE, "proofs, newest"},
        {"--verify --require authorised", SOURCE_ARCHIVE, "proofs, signed, newest"},
        {"--verify --require consistent", SOURCE_ARCHIVE, "proofs, signed, newest"},
        {"query", SOURCE_DIRECTORY, "proofs, newest"},
        {"query --require authorised", SOURCE_DIRECTORY, "proofs, signed, newest"},

        {"", SOURCE_ARCHIVE, "unchecked, proofs, newest"},
        {"--hashes", SOURCE_ARCHIVE, "only hashes, proofs, newest"},
        {"--require consistent", SOURCE_ARCHIVE, "only hashes, proofs, signed, newest"},
        {"--require authorised", SOURCE_ARCHIVE, "proofs, signed, newest"},
        {"--require canonical", SOURCE_ARCHIVE, "proofs, newest"},

        {"export", SOURCE_ARCHIVE, "signed"},
        {"export --genesis FILE", SOURCE_ARCHIVE, "signed"},
        {"export --trusted-header 8:" HASH, SOURCE_ARCHIVE, "proofs, signed"},
        {"--verify --follow", SOURCE_DIRECTORY, "newest"},
        {"--verify --follow --witness URL", SOURCE_DIRECTORY, "proofs, newest"},
    };
    (void)state;
    check_rows(rows, COUNT(rows), evidence);
}

static void only_a_live_source_without_an_end_must_be_recent(void **state)
{
    static const struct row rows[] = {
        {"--verify", SOURCE_TICKET, "proofs, newest, recent"},
        {"--verify", SOURCE_NODE, "proofs, newest, recent"},
        {"--verify", SOURCE_DAYS_URL, "proofs, newest, recent"},
        {"--verify", SOURCE_DAYS, "proofs, newest"},
        {"--verify --from 2026-12", SOURCE_TICKET, "proofs, newest, recent"},
        {"--verify --require authorised", SOURCE_TICKET, "proofs, signed, newest, recent"},
        {"--verify --to 2026-12", SOURCE_TICKET, "proofs"},
        {"query", SOURCE_TICKET, "proofs, newest, recent"},
        {"query --at tip", SOURCE_TICKET, "proofs, newest, recent"},
        {"query --at seq:3", SOURCE_TICKET, "proofs"},
        {"", SOURCE_TICKET, "unchecked, proofs, newest"},
        {"export", SOURCE_TICKET, "signed"},
    };
    (void)state;
    check_rows(rows, COUNT(rows), evidence);
}

static void a_short_cut_is_taken_only_where_it_hides_nothing(void **state)
{
    static const struct row rows[] = {
        {"--verify", SOURCE_ARCHIVE, "ranges, watches, skips all, resumes"},
        {"--verify", SOURCE_DAYS, "ranges, watches, skips all, resumes"},
        {"--verify --jobs 1", SOURCE_DAYS, "watches, skips all, resumes"},
        {"--verify --resume", SOURCE_ARCHIVE, "ranges, skips all, resumes"},
        {"--verify --to height:9", SOURCE_ARCHIVE, "watches, skips all, resumes"},
        {"--verify --to seq:9", SOURCE_ARCHIVE, "skips all, resumes"},
        {"--verify --to seq:9 --state DIR", SOURCE_ARCHIVE, "stand-in, skips all, resumes"},
        {"--verify --from checkpoint:FILE", SOURCE_ARCHIVE, "resumes"},
        {"--verify --follow --state DIR", SOURCE_TICKET, "watches, skips all"},
        {"", SOURCE_ARCHIVE, "watches, resumes"},
        {"query", SOURCE_DAYS, ""},
        {"export", SOURCE_DAYS, ""},

        {"--verify", SOURCE_TICKET, "head start, watches, skips all, resumes"},
        {"--verify --jobs 2", SOURCE_TICKET, "head start, watches, skips all, resumes"},
        {"--verify --state DIR", SOURCE_DAYS, "head start, watches, skips all, resumes"},
        {"--verify --to seq:9", SOURCE_DAYS_URL, "head start, skips all, resumes"},
        {"--verify --to seq:9", SOURCE_NODE, "skips all, resumes"},
        {"report", SOURCE_DAYS, "head start, watches, skips to period, resumes"},
        {"report --jobs 2", SOURCE_DAYS, "watches, skips to period, resumes"},
        {"statement --jobs 2", SOURCE_DAYS, "head start, skips to period, resumes"},
        {"merge --jobs 1 --checkpoints DIR", SOURCE_ARCHIVE, "ranges, skips to period, resumes"},

        {"cosign", SOURCE_ARCHIVE, "ranges, watches"},
        {"--verify --cosigners FILE", SOURCE_ARCHIVE, "ranges, watches"},
        {"--verify --repeat 2", SOURCE_ARCHIVE, ""},
        {"--verify --preconfirmation FILE", SOURCE_ARCHIVE, "watches"},
        {"--verify --keep-checkpoints DIR", SOURCE_ARCHIVE, "resumes"},
        {"--verify --receipts", SOURCE_ARCHIVE, "watches, skips to period"},
        {"--verify --reexecute --objects DIR", SOURCE_ARCHIVE, "watches, skips to period"},
        {"--verify --fingerprint", SOURCE_ARCHIVE, "watches, skips to period, resumes"},
        {"--verify --events-out FILE", SOURCE_ARCHIVE, "ranges, watches, skips to period, resumes"},
    };
    (void)state;
    check_rows(rows, COUNT(rows), short_cuts);
}

static void unused_checkpoints_have_a_reason(void **state)
{
    static const struct row rows[] = {
        {"--verify --checkpoints DIR", SOURCE_ARCHIVE, ""},
        {"--verify --checkpoints DIR --from genesis", SOURCE_ARCHIVE, ""},
        {"--verify --checkpoints DIR --to seq:9", SOURCE_DAYS, ""},
        {"--verify --to seq:9", SOURCE_ARCHIVE, ""},
        {"--verify --checkpoints DIR --jobs 1", SOURCE_ARCHIVE, ""},
        {"--verify --checkpoints DIR --from seq:2", SOURCE_ARCHIVE, "--from"},
        {"--verify --checkpoints DIR --to seq:9", SOURCE_ARCHIVE, "--to"},
        {"--verify --checkpoints DIR --follow", SOURCE_DIRECTORY, "--follow"},
        {"--verify --checkpoints DIR --root-every 5", SOURCE_ARCHIVE, "--root-every"},
        {"--verify --checkpoints DIR --resume", SOURCE_DAYS, "--resume"},
        {"--verify --checkpoints DIR --resume", SOURCE_TICKET, "a ticket"},
        {"report --checkpoints DIR", SOURCE_ARCHIVE, "this command"},
    };
    (void)state;
    check_rows(rows, COUNT(rows), reason_for_one_pass);
}

static void the_pins_are_those_of_the_command_line(void **state)
{
    static const struct {
        const char *line;
        uint32_t pins;
    } rows[] = {
        {"--verify --require canonical --trusted-state FILE", 0},
        {"--verify --trusted-header node", 0},
        {"--verify --genesis " HASH, PIN_SET(PIN_GENESIS)},
        {"--verify --expect-root " HASH, PIN_SET(PIN_ROOT)},
        {"--verify --cosigners FILE", PIN_SET(PIN_COSIGNERS)},
        {"--verify --trusted-state FILE --trusted-validators " HASH, PIN_SET(PIN_VALIDATORS)},
        {"query --witness URL --trusted-header 8:" HASH, PINS_OF_CHAIN},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        assert_int_equal(make(rows[i].line, SOURCE_NODE), DSDN_OK);
        assert_int_equal(plan.pins, rows[i].pins);
    }
}

static void options_that_do_not_fit_give_no_plan(void **state)
{
    static const struct row rows[] = {
        {"query --require none", SOURCE_ARCHIVE, "--require expects"},
        {"--verify --from tip", SOURCE_ARCHIVE, "--from expects"},
        {"--verify --to genesis", SOURCE_ARCHIVE, "--to expects"},
        {"--verify --expect-root 01", SOURCE_ARCHIVE, "--expect-root"},
        {"--verify --trusted-state FILE", SOURCE_DAYS, "requires a Celestia source"},
        {"--verify --trusted-validators " HASH, SOURCE_NODE, "requires --trusted-state"},
        {"--resume --repeat 2", SOURCE_ARCHIVE, "--resume cannot"},
        {"--follow --repeat 2", SOURCE_DIRECTORY, "--follow cannot"},
        {"--follow", SOURCE_ARCHIVE, "does not grow"},
        {"--follow", SOURCE_DAYS_URL, "cannot be followed"},
        {"--follow", SOURCE_NODE, "a Celestia source requires --state"},
        {"--follow", SOURCE_TICKET, "a ticket requires --state"},
        {"--perturb", SOURCE_ARCHIVE, "--perturb requires"},
        {"--verify --reexecute", SOURCE_ARCHIVE, "--reexecute requires"},
        {"--verify --objects DIR", SOURCE_ARCHIVE, "--objects requires"},
        {"--verify --preconfirmation FILE --resume", SOURCE_ARCHIVE, "--preconfirmation requires"},
        {"--keep-checkpoints DIR", SOURCE_ARCHIVE, "--keep-checkpoints requires"},
    };
    (void)state;
    for (const struct row *row = rows; row < rows + COUNT(rows); row++)
        if (make(row->line, row->source) != DSDN_E_USAGE || !strstr(error.message, row->expected))
            fail_msg("`%s`: \"%s\", not \"%s\"", row->line, error.message, row->expected);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_evidence_follows_from_the_command_and_the_bar),
        cmocka_unit_test(only_a_live_source_without_an_end_must_be_recent),
        cmocka_unit_test(a_short_cut_is_taken_only_where_it_hides_nothing),
        cmocka_unit_test(unused_checkpoints_have_a_reason),
        cmocka_unit_test(the_pins_are_those_of_the_command_line),
        cmocka_unit_test(options_that_do_not_fit_give_no_plan),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
