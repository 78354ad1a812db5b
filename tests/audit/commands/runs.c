/* `dsdn-replay [--verify]`: what each level finds, what the report counts, ranges, trust, and interruptions. */
#include "tests/audit/commands/rig.h"
#include "views/catalogues.h"

#include "products/audit/progress.h"
#include "products/audit/derive/source.h"
#include "products/audit/decide/words.h"

/* ---- levels ---- */

static void each_level_finds_its_faults(void **state)
{
    static const struct {
        const char *log;
        bool hashes, verify;
        int code;
        const char *assurance, *verdict;
    } rows[] = {
        {"log", false, false, DSDN_OK, "none", "replayed: the chain of batches 0 to 11 is unbroken"},
        {"log", true, false, DSDN_OK, "consistent", "consistent: the hashes and the chain of batches 0 to 11"},
        {"log", false, true, DSDN_OK, "authorised", "valid: batches 0 to 11 are intact and signed by authorised keys; this concerns the network \\\"test\\\" from 1970-01-01 00:00:10 to "
         "1970-01-01 00:00:21 (UTC), whose Celestia chain is \\\"mock\\\" (a private chain); as of 1970-01-01 00:00 UTC\""},
        {"body", false, false, DSDN_OK, "none", "replayed: "},
        {"body", true, false, DSDN_E_BODY_HASH, "none", "FAILED: false: BODY_HASH"},
        {"body", false, true, DSDN_E_BODY_HASH, "none", "FAILED: false: BODY_HASH"},
        {"signature", true, false, DSDN_OK, "consistent", "consistent: "},
        {"signature", false, true, DSDN_E_SIGNATURE, "none", "FAILED: false: SIGNATURE"},
        {"root", true, false, DSDN_OK, "consistent", "consistent: "},
        {"root", false, true, DSDN_E_ROOT, "none", "after batch 4 differs from the one that the sequencer declared"},
    };
    (void)state;
    make_log("body", (struct flaws){.body = 1 << 5});
    make_log("signature", (struct flaws){.signature = 1 << 5});
    make_log("root", (struct flaws){.root = 1 << 6});
    for (size_t i = 0; i < COUNT(rows); i++) {
        fails(audit_replay, ON(rows[i].log, .hashes = rows[i].hashes, .verify = rows[i].verify, .require = rows[i].verify ? "authorised" : NULL, .json = true), rows[i].code, "");
        has_string("assurance", rows[i].assurance);
        has("ok", rows[i].code ? "false" : "true");
        has("complete", rows[i].code ? "false" : "true");
        assert_int_equal(json_array_size(member("findings")), rows[i].code != DSDN_OK);
        assert_int_equal(member("event_id_sum") != NULL, rows[i].hashes || rows[i].verify);
        says(rows[i].verdict);
    }
    has_number("error.position.seq", 4);
    fails(audit_replay, ON("root", .root_every = 100), DSDN_E_ROOT, "declared"); /* whoever computes roots compares them */
}

static void a_required_level_must_be_reached(void **state)
{
    const struct refused rows[] = {
        {ON("log", .require = "consistent"), DSDN_OK, ""},
        {ON("altered", .require = "consistent"), DSDN_E_BODY_HASH, ""},
        {ON("forged", .require = "consistent"), DSDN_OK, ""},
        {ON("forged", .hashes = true, .require = "authorised"), DSDN_E_SIGNATURE, ""},
        {ON("log", .verify = true), DSDN_E_INCOMPLETE, "pass its --genesis"},
        {ON("log", .verify = true, .genesis = "log.json"), DSDN_E_INCOMPLETE, "authorised, below the required canonical"},
        {ON("log", .verify = true, .require = "authorised"), DSDN_OK, ""},
        {ON("log", .verify = true, .genesis = "log.json", .require = "included"), DSDN_E_INCOMPLETE, "authorised, below the required included"},
        {ON("log", .verify = true, .require = "none"), DSDN_E_USAGE, "--require expects"},
    };
    (void)state;
    make_log("altered", (struct flaws){.body = 1 << 5});
    make_log("forged", (struct flaws){.signature = 1 << 5});
    all_fail(audit_replay, rows);
}

static void only_verify_checks_the_whole_container(void **state)
{
    (void)state;
    succeeds(audit_export, ON("log", .output = "worn/"));
    succeeds(audit_replay, SIGNED("worn", .verify = true));
    flip("worn/segments/000000000000.seg", -40);
    succeeds(audit_replay, ON("worn", .to = "seq:3"));
    fails(audit_replay, SIGNED("worn", .to = "seq:3", .verify = true, .json = true), DSDN_E_CHECKSUM, "");
    has_string("findings.0.code", "CHECKSUM");
    has_string("assurance", "none");
}

/* ---- the report ---- */

static void the_report_counts_what_the_log_has(void **state)
{
    uint64_t bytes = 0;
    (void)state;
    for (int s = 0; s < BATCHES; s++) bytes += honest.bytes[s];
    succeeds(audit_replay, SIGNED("log", .verify = true, .json = true));
    has_string("network", "test");
    has_string("genesis", honest.genesis);
    has_string("root", honest.roots[11]);
    has_number("events", EVENTS);
    has_number("bytes", bytes);
    has("rejected", "{'DUPLICATE':1,'PRECONDITION:NODE_UNKNOWN':12}");
    has("verified", "{'da':0,'chain':%d,'signatures':%d,'attestations':3}", BATCHES, SIGNATURES);
    has("holds_from", "{'seq':0,'height':null,'trusted_root':null}");
    has("anchor", "{'genesis':'%s','header':null,'checkpoint':null,'source':null}", honest.genesis);
    has("as_of", "null");
    has("error", "null");
    says("that the batches are on Celestia");

    succeeds(audit_replay, ON("log", .hashes = true, .json = true, .genesis = "log.json"));
    has("verified", "{'da':0,'chain':%d,'signatures':0,'attestations':0}", BATCHES);
    has_string("anchor.source", "pinned");
    succeeds(audit_replay, ON("log", .json = true, .expect_root = honest.roots[11]));
    has_string("anchor.source", "pinned");
    says("; the state root is as expected");
}

static void the_text_report_is_short_unless_asked(void **state)
{
    (void)state;
    succeeds(audit_replay, SIGNED("log", .verify = true));
    says("batches:      12 (0..11)\nevents:       16\n");
    says("rejected:     13 (PRECONDITION:NODE_UNKNOWN 12 and 1 other reason; -v lists all)\n");
    says("verified:     25 signatures, 3 declared roots\n");
    says(formatted("\nroot:         %s\n", honest.roots[11]));
    omits("transcript:");
    omits("event ids:");
    omits("holds from:");
    succeeds(audit_replay, SIGNED("log", .verify = true, .verbose = true));
    says("rejected:     13\n              PRECONDITION:NODE_UNKNOWN 12\n              DUPLICATE 1\n");
    says("transcript:");
    says("event ids:");
    succeeds(audit_replay, ON("log", .to = "seq:0", .roles = "system"));
    says("rejected:     1 (PRECONDITION:NODE_UNKNOWN 1)\n");
    says("the contents of batch 0");
    says("\nsystem:");
    omits("\ncoordinator:");
    omits("verified:");
}

static void a_run_that_stopped_early_shows_no_root(void **state)
{
    (void)state;
    make_log("early", (struct flaws){.signature = 1 << 5});
    fails(audit_replay, ON("early", .verify = true), DSDN_E_SIGNATURE, "");
    says("batches:      5 (0..4)\n");
    omits("\nroot:");
    omits("not proven:");
    says("verdict:      FAILED: false: SIGNATURE");
}

static void the_event_ids_of_two_parts_add_up(void **state)
{
    const struct audit_options runs[] = {ON("log", .to = "seq:4"), ON("log", .from = "seq:5"), ON("log", .from = "genesis")};
    uint8_t total[32] = {0}, sum[32];
    (void)state;
    for (size_t i = 0; i < COUNT(runs); i++) {
        struct audit_options o = runs[i];
        o.hashes = o.json = true;
        succeeds(audit_replay, o);
        assert_true(dsdn_hex_decode(json_string_value(member("event_id_sum")), 32, sum));
        assert_false(dsdn_zero32(sum));
        for (int k = 0; k < 32; k++) total[k] ^= sum[k];
    }
    assert_true(dsdn_zero32(total));
}

static void repetitions_count_once(void **state)
{
    (void)state;
    succeeds(audit_replay, SIGNED("log", .verify = true, .json = true, .root_every = 5, .from = "seq:3", .receipts = true));
    json_t *once = steady_report();
    succeeds(audit_replay, SIGNED("log", .verify = true, .json = true, .root_every = 5, .from = "seq:3", .receipts = true, .repeat = 2));
    reports_the_same(once);
    json_decref(once);
    fails(audit_replay, SIGNED("log", .from = "checkpoint:" AFTER_4, .repeat = 2, .json = true, .verify = true), DSDN_E_INCOMPLETE, "");
    assert_int_equal(json_array_size(member("unverified")), 1);
}

/* ---- ranges ---- */

static void a_range_includes_both_ends(void **state)
{
    static const struct {
        const char *from, *to;
        unsigned first, last, events, duplicates;
    } rows[] = {
        {"genesis", "seq:11", 0, 11, 16, 1},  {"seq:0", "seq:0", 0, 0, 1, 0},          {"seq:7", "seq:7", 7, 7, 2, 1},
        {"seq:8", NULL, 8, 11, 5, 0},         {"seq:11", NULL, 11, 11, 1, 0},          {NULL, "time:13000", 0, 3, 5, 0},
        {NULL, "time:12999", 0, 2, 4, 0},     {NULL, "time:1970-01-01T00:00:11Z", 0, 1, 2, 0},
        {"height:110", NULL, 2, 11, 14, 1},   {"height:111", "height:130", 4, 7, 6, 1}, {NULL, "height:129", 0, 5, 7, 0},
        {NULL, "height:100", 0, 1, 2, 0},     {"height:1", "height:149", 0, 9, 13, 1},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        unsigned batches = rows[i].last + 1 - rows[i].first;
        succeeds(audit_replay, SIGNED("log", .from = rows[i].from, .to = rows[i].to, .verify = true, .json = true));
        has_number("first_seq", rows[i].first);
        has_number("last_seq", rows[i].last);
        has_number("batches", batches);
        has_number("events", rows[i].events);
        has_string("root", honest.roots[rows[i].last]);
        has("rejected", "{%s'PRECONDITION:NODE_UNKNOWN':%u}", rows[i].duplicates ? "'DUPLICATE':1," : "", batches);
    }
}

static void a_range_that_the_log_lacks_is_no_success(void **state)
{
    const struct refused rows[] = {
        {ON("log", .to = "seq:12"), DSDN_E_INCOMPLETE, "the source ends after batch 11, before --to"},
        {SIGNED("log", .to = "height:999", .verify = true), DSDN_E_INCOMPLETE, "may lack batches up to --to"},
        {ON("log", .from = "seq:12"), DSDN_E_INCOMPLETE, "the range contains no batches"},
        {ON("log", .from = "seq:13"), DSDN_E_INCOMPLETE, "the range contains no batches"},
        {ON("log", .to = "time:0"), DSDN_E_INCOMPLETE, "the range contains no batches"},
        {ON("log", .to = "time:9999"), DSDN_E_INCOMPLETE, "the range contains no batches"},
        {ON("log", .to = "height:99"), DSDN_E_NOT_FOUND, "at height 99 or below"},
        {ON("log", .from = "height:151"), DSDN_E_NOT_FOUND, "at height 151 or above"},
        {ON("log", .from = "seq:5", .to = "seq:4"), DSDN_E_USAGE, "--from is after --to"},
        {ON("log", .to = "seq:10", .expect_root = honest.roots[11]), DSDN_E_ROOT, "not the expected one"},
    };
    (void)state;
    all_fail(audit_replay, rows);
    assert_int_equal(last.error.sequence, 10);
}

static void batches_before_the_range_are_checked_too(void **state)
{
    (void)state;
    make_log("before", (struct flaws){.signature = 1 << 1});
    fails(audit_replay, ON("before", .verify = true, .from = "seq:5", .json = true), DSDN_E_SIGNATURE, "");
    has("first_seq", "null");
    has_number("batches", 0);
}

static void places_have_one_spelling(void **state)
{
    static const char *const bad[] = {"", "seq:", "seq:-1", "seq:1x", "seq:18446744073709551615", "genesis1", "tip", "checkpoint:", "time:noon", "7"};
    const unsigned allowed = PLACE_GENESIS | PLACE_SEQUENCE | PLACE_CHECKPOINT | PLACE_TIME;
    struct place place;
    (void)state;
    for (size_t i = 0; i < COUNT(bad); i++) assert_int_equal(options_place("to", bad[i], allowed, &place, NULL), DSDN_E_USAGE);
    assert_int_equal(options_place("to", "seq:18446744073709551614", allowed, &place, NULL), DSDN_OK);
    assert_true(place.kind == PLACE_SEQUENCE && place.number == UINT64_MAX - 1);
    assert_int_equal(options_place("to", "checkpoint:a:b", allowed, &place, NULL), DSDN_OK);
    assert_string_equal(place.path, "a:b");
    assert_int_equal(options_place("at", "height:3", PLACE_SEQUENCE | PLACE_TIP, &place, &last.error), DSDN_E_USAGE);
    assert_string_equal(last.error.message, "--at expects tip or seq:N, not \"height:3\"");
}

/* ---- checkpoints ---- */

static void a_checkpoint_is_a_gap_unless_the_final_root_is_known(void **state)
{
    (void)state;
    fails(audit_replay, SIGNED("log", .verify = true, .json = true, .from = "checkpoint:" AFTER_4), DSDN_E_INCOMPLETE, "batches 0 to 4 are unverified");
    has_number("unverified.0.from", 0);
    has_number("unverified.0.to", 4);
    has_string("assurance", "none");
    has("holds_from", "{'seq':5,'height':null,'trusted_root':'%s'}", honest.roots[4]);
    has_string("anchor.checkpoint", honest.roots[4]);

    succeeds(audit_replay, ON("log", .json = true, .from = "checkpoint:" AFTER_4));
    has("complete", "false");
    says("; the state after batch 4 is trusted, not verified");

    succeeds(audit_replay, SIGNED("log", .verify = true, .json = true, .from = "checkpoint:" AFTER_4, .expect_root = honest.roots[11]));
    has("unverified", "[]");
    has_string("assurance", "authorised");
    has_number("verified.attestations", 2); /* the checkpoint's own root, and the one after batch 8 */

    succeeds(audit_replay, ON("log", .from = "checkpoint:" AFTER_4));
    says(formatted("holds from:   batch 5 on\non trust:     the state after batch 4, root %s\n", honest.roots[4]));
    says("unverified:   0..4: ");
}

static void a_checkpoint_must_fit_the_log(void **state)
{
    (void)state;
    make_log("foreign", (struct flaws){.other_network = true});
    make_log("fork", (struct flaws){.extra = 1 << 3});
    make_log("liar", (struct flaws){.root = 1 << 6});
    succeeds(audit_export, ON("log", .from = "seq:6", .output = "from6"));
    const struct refused rows[] = {
        {ON("foreign", .from = "checkpoint:" AFTER_4), DSDN_E_WRONG_GENESIS, "the checkpoint belongs to another network"},
        {ON("fork", .from = "checkpoint:" AFTER_4), DSDN_E_CHAIN, ""},
        {ON("liar", .from = "checkpoint:" AFTER_4, .verify = true), DSDN_E_ROOT, "after batch 4 differs"},
        {ON("from6", .from = "checkpoint:" AFTER_4), DSDN_E_INCOMPLETE, "the source starts at batch 6"},
        {ON("from6", .from = "checkpoint:" AFTER_8), DSDN_OK, ""},
        {ON("log", .from = "checkpoint:" AFTER_8, .to = "seq:8"), DSDN_E_INCOMPLETE, "no batches"},
    };
    all_fail(audit_replay, rows);
}

static void a_trimmed_log_holds_from_its_verified_checkpoint(void **state)
{
    (void)state;
    make_trimmed("trimmed");
    succeeds(audit_replay, SIGNED("trimmed", .verify = true, .json = true));
    has("holds_from", "{'seq':5,'height':null,'trusted_root':'%s'}", honest.roots[4]);
    has_string("root", honest.roots[11]);
    says("valid: batches 5 to 11 are intact and signed by authorised keys; ");
    says("; the state after batch 4 is trusted, not verified");
}

static void kept_checkpoints_are_those_of_the_declarable_roots(void **state)
{
    (void)state;
    succeeds(audit_replay, SIGNED("log", .verify = true, .keep_checkpoints = "kept"));
    assert_int_equal(scratch_count("kept"), 3);
    assert_true(same_files("kept/000000000008.checkpoint", AFTER_8));
}

/* ---- findings ---- */

static unsigned problem_cnt;

static void count_problem(void *self, const struct dsdn_error *found)
{
    (void)self, (void)found;
    problem_cnt++;
}

static void further_faults_are_found_up_to_the_limit(void **state)
{
    static const struct {
        uint64_t max_errors;
        const char *to;
        size_t found;
    } rows[] = {{1, NULL, 1}, {2, NULL, 2}, {3, NULL, 3}, {9, NULL, 4}, {9, "seq:10", 3}, {9, "seq:8", 3}, {9, "seq:7", 2}};
    static const unsigned sequences[] = {3, 4, 8, 11};
    static const char *const codes[] = {"SIGNATURE", "SIGNATURE", "BODY_HASH", "SIGNATURE"};
    (void)state;
    make_log("faults", (struct flaws){.signature = 1 << 3 | 1 << 4 | 1 << 11, .body = 1 << 8});
    for (size_t i = 0; i < COUNT(rows); i++) {
        problem_cnt = 0;
        fails(audit_replay, ON("faults", .verify = true, .json = true, .max_errors = rows[i].max_errors, .to = rows[i].to, .problem = count_problem),
              DSDN_E_SIGNATURE, "");
        assert_int_equal(json_array_size(member("findings")), rows[i].found);
        assert_int_equal(problem_cnt, rows[i].found);
        has_number("error.position.seq", 3);
        for (size_t k = 0; k < rows[i].found; k++) {
            has_number(formatted("findings.%zu.position.seq", k), sequences[k]);
            has_string(formatted("findings.%zu.code", k), codes[k]);
        }
    }
}

static void the_batch_after_a_false_root_is_searched_too(void **state)
{
    (void)state;
    make_log("both", (struct flaws){.root = 1 << 6, .signature = 1 << 7});
    fails(audit_replay, ON("both", .verify = true, .json = true, .max_errors = 5), DSDN_E_ROOT, "");
    assert_int_equal(json_array_size(member("findings")), 2);
    has_number("findings.1.position.seq", 7);
}

static void events_are_written_while_it_runs(void **state)
{
    (void)state;
    const struct audit_options o = ON("log", .root_every = 3, .from = "seq:4", .to = "seq:9", .events_out = "events", .json = true);
    succeeds(audit_replay, o);
    assert_string_equal(file_text("events"), formatted("{\"kind\":\"root\",\"seq\":5,\"root\":\"%s\"}\n{\"kind\":\"root\",\"seq\":8,\"root\":\"%s\"}\n",
                                                       honest.roots[5], honest.roots[8]));
    fails(audit_replay, o, DSDN_E_EXISTS, "--force replaces");
    succeeds(audit_replay, ON("log", .fingerprint = true, .from = "seq:11", .events_out = "events", .force = true, .json = true));
    assert_string_equal(file_text("events"), formatted("{\"kind\":\"fingerprint\",\"seq\":11,\"changes\":\"%s\"}\n", json_string_value(member("fingerprint"))));
    fails(audit_replay, ON("log", .expect_root = ZEROS, .events_out = "events", .force = true), DSDN_E_ROOT, "");
    check_text(file_text("events"), "{\"kind\":\"finding\",\"finding\":{\"code\":\"ROOT\"", true, __FILE__, __LINE__);
    succeeds(audit_replay, ON("log", .root_every = 1, .events_out = "/dev/null"));
    fails(audit_replay, ON("log", .root_every = 1, .events_out = "/dev/full"), DSDN_E_NO_SPACE, "cannot write findings");
}

/* ---- interruptions ---- */

static void interrupt(struct audit_options o, uint64_t batches)
{
    stop_after = batches;
    fails(audit_replay, o, DSDN_E_INTERRUPTED, "progress is saved");
}

static void a_resumed_run_reports_what_an_uninterrupted_one_does(void **state)
{
    const struct {
        struct audit_options options;
        unsigned skipped, batches; /* that are replayed before the range, and in all */
    } rows[] = {
        {SIGNED("log", .verify = true, .root_every = 3), 0, 12},
        {ON("log", .hashes = true, .from = "seq:8"), 8, 12},
        {SIGNED("log", .verify = true, .from = "checkpoint:" AFTER_4, .expect_root = honest.roots[11]), 0, 7},
        {SIGNED("log", .verify = true, .from = "checkpoint:" AFTER_4), 0, 7},
        {SIGNED("indexed", .verify = true, .from = "seq:5"), 5, 12},
        {ON("indexed", .hashes = true, .from = "seq:5"), 0, 7},
    };
    (void)state;
    succeeds(audit_export, ON("log", .output = "indexed/"));
    succeeds(audit_checkpoint, OPTIONS(.arguments = {{"import", AFTER_4, "indexed"}, 3}, .expect_root = honest.roots[4]));
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct audit_options first = rows[i].options;
        first.json = true;
        first.state = "saved";
        struct audit_options rest = first;
        rest.resume = true;
        int rc = run(audit_replay, first);
        json_t *whole = steady_report();
        for (unsigned done = rows[i].skipped + 1; done + 1 < rows[i].batches; done++) {
            interrupt(first, done);
            if (done % 2 == 0) interrupt(rest, done + 1);
            fails(audit_replay, rest, rc, "");
            reports_the_same(whole);
            if (!rc) assert_false(exists("saved"));
        }
        json_decref(whole);
    }
}

static void resuming_does_not_make_a_checkpoint_trusted(void **state)
{
    (void)state;
    interrupt(SIGNED("log", .verify = true, .from = "checkpoint:" AFTER_4, .expect_root = honest.roots[11], .state = "untrusted"), 3);
    fails(audit_replay, SIGNED("log", .verify = true, .state = "untrusted", .resume = true), DSDN_E_INCOMPLETE, "batches 0 to 4 are unverified");
}

static void progress_of_an_older_version_can_be_resumed(void **state)
{
    struct audit_options o = SIGNED("log", .verify = true, .from = "checkpoint:" AFTER_4, .expect_root = honest.roots[11], .state = "older", .json = true);
    (void)state;
    succeeds(audit_replay, o);
    json_t *whole = steady_report();
    interrupt(o, 1);
    spew_private("older/progress.json", "{\"format\":\"1\"}");
    o.resume = true;
    succeeds(audit_replay, o);
    notes("another release saved the progress");
    reports_the_same(whole);
    assert_false(exists("older"));
    json_decref(whole);
}

static void a_resumed_run_compares_roots_from_before_the_interruption(void **state)
{
    (void)state;
    make_log("late", (struct flaws){.root = 1 << 6});
    interrupt(ON("late", .verify = true, .state = "lie"), 6);
    fails(audit_replay, ON("late", .verify = true, .state = "lie", .resume = true), DSDN_E_ROOT, "after batch 4 differs");
}

static void progress_belongs_to_one_run(void **state)
{
    (void)state;
    make_log("elsewhere", (struct flaws){.other_network = true});
    interrupt(ON("log", .verify = true, .state = "one", .command_line = "dsdn-replay log", .json = true), 5);
    assert_string_equal(last.error.message, "interrupted before batch 5; progress is saved");
    notes("resume with: dsdn-replay log --resume\n");
    has_string("resume", "dsdn-replay log --resume");
    has("findings", "[]");
    const struct refused rows[] = {
        {ON("log", .resume = true, .verify = true), DSDN_E_USAGE, "--resume requires the --state DIR"},
        {ON("log", .resume = true, .verify = true, .state = "none"), DSDN_E_NOT_FOUND, ""},
        {ON("log", .resume = true, .hashes = true, .state = "one"), DSDN_E_USAGE, "different options"},
        {ON("log", .resume = true, .verify = true, .root_every = 2, .state = "one"), DSDN_E_USAGE, "different options"},
        {ON("elsewhere", .resume = true, .verify = true, .state = "one"), DSDN_E_WRONG_GENESIS, "the progress belongs to another network"},
    };
    all_fail(audit_replay, rows);

    const struct catalogue_entry linked = catalogues[0];
    struct catalogue_module module = {.path = "rules.so"};
    struct catalogue_entry loaded = linked;
    loaded.module = &module;
    assert_true(catalogue_add(&loaded));
    interrupt(ON("log", .state = "built"), 5);
    module.hash[0]++;
    fails(audit_replay, ON("log", .resume = true, .state = "built"), DSDN_E_CATALOGUE, "used another module");
    module.hash[0]--;
    succeeds(audit_replay, ON("log", .resume = true, .state = "built"));
    assert_true(catalogue_add(&linked));

    copy_file(AFTER_8, "one/progress.checkpoint");
    fails(audit_replay, ON("log", .resume = true, .verify = true, .state = "one"), DSDN_E_ROOT, "belongs to another checkpoint");
    spew_private("one/progress.json", "{}");
    fails(audit_replay, ON("log", .resume = true, .verify = true, .state = "one"), DSDN_E_MALFORMED, "incomplete or damaged");
}

static void progress_is_saved_only_where_it_can_be_used(void **state)
{
    const struct audit_options unsaved[] = {ON("log", .verify = true), ON("log", .state = "unused", .repeat = 2), ON("log", .state = "unused", .from = "seq:9")};
    (void)state;
    for (size_t i = 0; i < COUNT(unsaved); i++) {
        struct audit_options o = unsaved[i];
        o.command_line = "dsdn-replay";
        stop_after = 3;
        fails(audit_replay, o, DSDN_E_INTERRUPTED, "progress was not saved");
        assert_false(exists("unused"));
    }
    succeeds(audit_export, ON("log", .output = "own/"));
    interrupt(ON("own", .command_line = "dsdn-replay own", .root_every = 1, .events_out = "roots"), 3);
    assert_true(exists("own/progress/progress.json"));
    succeeds(audit_replay, ON("own", .resume = true, .root_every = 1, .events_out = "roots"));
    assert_false(exists("own/progress"));
    assert_int_equal(count_of(file_text("roots"), "\n"), BATCHES); /* it has appended */
}

static void an_interruption_without_a_command_line_still_says_that_it_saved(void **state)
{
    (void)state;
    interrupt(ON("log", .state = "silent"), 3);
    assert_string_equal(last.err, "");
}

/* ---- a log that grows ---- */

static uint64_t grown_to; /* batches that the directory "growing" has */
static unsigned pause_cnt;
static bool rolls_back; /* the last batch is replaced when the next ones come */
static bool shrinks; /* nothing follows the next rollback */

/* Every second pause brings three batches, and the first one after the last batch a signal. */
void __wrap_clock_sleep(uint32_t ms);
void __wrap_clock_sleep(uint32_t ms)
{
    struct dsdn_store *store;
    struct dsdn_source *source;
    struct dsdn_buffer buffer = {0};
    struct dsdn_record record;
    uint8_t hash[32];
    (void)ms;
    if (!exists("growing")) return; /* a pause in another group of tests */
    stopped = grown_to == BATCHES;
    if (stopped || pause_cnt++ % 2 == 0) return;
    assert_int_equal(dsdn_store_open("growing", &(struct dsdn_store_options){.write = true}, &store, NULL, NULL), DSDN_OK);
    if (rolls_back) assert_int_equal(dsdn_store_cut(store, --grown_to, NULL), DSDN_OK);
    assert_int_equal(dsdn_archive_open(&dsdn_io_system, "log", 0, &source, NULL), DSDN_OK);
    assert_int_equal(dsdn_source_seek(source, grown_to, NULL), DSDN_OK);
    for (int i = 0; i < 3 && !shrinks; i++, grown_to++) {
        assert_int_equal(dsdn_source_next(source, &buffer, &record, NULL), DSDN_OK);
        dsdn_batch_hash(record.batch, hash);
        uint32_t events = grown_to % 4 == 2 || grown_to == 7 ? 2 : 1;
        assert_int_equal(dsdn_store_append_certified(store, record.certificate, record.batch, record.len, grown_to, hash, events, 0, NULL), DSDN_OK);
    }
    shrinks = false;
    assert_int_equal(dsdn_store_sync(store, NULL), DSDN_OK);
    dsdn_store_close(store);
    dsdn_source_close(source);
    dsdn_buffer_free(&buffer);
}

static void following_ends_at_its_limit_or_with_a_signal(void **state)
{
    (void)state;
    succeeds(audit_export, ON("log", .output = "growing/", .to = "seq:2"));
    grown_to = 3;
    succeeds(audit_replay, SIGNED("growing", .follow = true, .verify = true, .to = "seq:5"));
    assert_string_equal(last.err, "batch 2: 4 events so far, no problems\nbatch 5: 7 events so far, no problems\n");
    assert_int_equal(grown_to, 6);
    succeeds(audit_replay, SIGNED("growing", .follow = true, .verify = true, .to = "time:16000"));
    says("valid: batches 0 to 6 ");
    assert_int_equal(grown_to, 9);
    succeeds(audit_replay, SIGNED("growing", .follow = true, .verify = true, .quiet = true));
    says("valid: batches 0 to 11 ");
    assert_string_equal(last.err, "");
}

static void a_rollback_while_following_is_not_a_broken_chain(void **state)
{
    (void)state;
    struct path dir = sub(&work, "growing");
    scratch_remove(&dir);
    succeeds(audit_export, ON("log", .output = "growing/", .to = "seq:3"));
    grown_to = 4;
    rolls_back = shrinks = true;
    fails(audit_inspect, SIGNED("growing", .follow = true), DSDN_E_ROLLED_BACK, "the latest batches were rolled back");
    shrinks = true;
    succeeds(audit_replay, SIGNED("growing", .follow = true, .verify = true, .json = true, .events_out = "rollbacks.ndjson"));
    const char *told = strstr(last.err, "rolled back; following the new ones");
    assert_true(told && !strstr(told + 1, "rolled back")); /* the later cuts bring the same batch again */
    has_string("root", honest.roots[BATCHES - 1]);
    has_number("batches", BATCHES);
    has_number("events", 16);
    rolls_back = false;
}

/* ---- options and sources ---- */

static void options_that_contradict_each_other_are_refused(void **state)
{
    const struct refused rows[] = {
        {ON("log", .trusted_state = "x"), DSDN_E_USAGE, "--trusted-state requires a Celestia source"},
        {ON("log", .trusted_validators = ZEROS), DSDN_E_USAGE, "--trusted-validators requires --trusted-state"},
        {ON("celestia:", .trusted_state = "x", .trusted_validators = ZEROS "," ZEROS), DSDN_E_USAGE, "twice"},
        {ON("celestia:", .trusted_state = "x", .trusted_validators = ZEROS ",1"), DSDN_E_USAGE, "--trusted-validators"},
        {ON("log", .resume = true, .repeat = 2), DSDN_E_USAGE, "--resume cannot be used with --repeat"},
        {ON("log", .follow = true, .repeat = 2), DSDN_E_USAGE, "--follow cannot be used with --repeat"},
        {ON("log", .follow = true), DSDN_E_USAGE, "this source does not grow"},
        {ON("log", .follow = true, .verify = true), DSDN_E_USAGE, "this source does not grow"},
        {ON("log", .perturb = true), DSDN_E_USAGE, "--perturb requires --repeat 2"},
        {ON("log", .reexecute = true, .objects = "tmp"), DSDN_E_USAGE, "--reexecute requires --verify and --objects"},
        {ON("log", .reexecute = true, .verify = true), DSDN_E_USAGE, "--reexecute requires --verify and --objects"},
        {ON("log", .reexecute = true, .verify = true, .objects = "log"), DSDN_E_NOT_FOUND, "--objects must be a directory"},
        {ON("log", .reexecute = true, .verify = true, .objects = "tmp", .resume = true), DSDN_E_USAGE, "--resume or --follow"},
        {ON("log", .reexecute = true, .verify = true, .objects = "tmp", .follow = true), DSDN_E_USAGE, "--resume or --follow"},
        {ON("log", .objects = "tmp"), DSDN_E_USAGE, "--objects requires --reexecute"},
        {ON("log", .keep_checkpoints = "never"), DSDN_E_USAGE, "--keep-checkpoints requires --verify"},
        {ON("log", .digest = true), DSDN_E_USAGE, "neutral bench file"},
        {ON("log", .receipts = true, .resume = true), DSDN_E_USAGE, "--receipts cannot be used with --resume"},
        {ON("log", .roles = "system,coord"), DSDN_E_USAGE, "unknown role \"coord\""},
        {ON("log", .roles = "systems"), DSDN_E_USAGE, "unknown role \"systems\""},
        {ON("log", .cosigners = "a", .cosignatures = "b"), DSDN_E_USAGE, "--cosigners requires --verify"},
        {ON("log", .cosigners = "a", .cosignatures = "b", .verify = true, .resume = true), DSDN_E_USAGE, "--cosigners requires --verify"},
        {ON("log", .cosigners = "a", .cosignatures = "b", .verify = true, .follow = true), DSDN_E_USAGE, "--cosigners requires --verify"},
        {ON("log", .cosignatures = "b", .verify = true), DSDN_E_USAGE, "must be used together"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        fails(audit_replay, rows[i].options, rows[i].code, rows[i].why);
        if (rows[i].code == DSDN_E_USAGE) assert_string_equal(last.out, "");
    }
}

static void a_pipe_is_read_once(void **state)
{
    (void)state;
    succeeds(audit_replay, SIGNED(piped("log"), .verify = true, .from = "seq:3", .expect_root = honest.roots[11]));
    succeeds(audit_replay, ON(piped("log"), .from = "checkpoint:" AFTER_4, .expect_root = honest.roots[11]));
    /* It may have proofs, so it is copied to a file.  A log without Celestia is not. */
    succeeds(audit_replay, ON(piped("log"), .repeat = 2, .expect_root = honest.roots[11]));
    succeeds(audit_replay, ON(piped("log"), .to = "height:110", .expect_root = honest.roots[3]));
    succeeds(audit_generate, OPTIONS(.seed = 1, .events = 5, .output = "generated", .force = true));
    fails(audit_replay, ON(piped("generated"), .repeat = 2), DSDN_E_USAGE, "--repeat cannot be used with standard input");
    fails(audit_replay, ON(piped("generated"), .to = "height:110"), DSDN_E_USAGE, "height:N cannot be used with standard input");
}

static void a_wrong_source_is_explained(void **state)
{
    static const char *const files[][2] = {
        {"DSDNBEV1........", "bench file"},    {"DSDNCKP1........", "is a checkpoint"}, {"DSDNPRF1........", "is a proof"},
        {"{\"network\":\"a\"}", "like JSON"},  {"\x1f\x8b..........", "gzip"},          {"\x28\xb5\x2f\xfd........", "zstd"},
        {"\xfd\x37zXZ........", "with xz"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(files); i++) {
        spew_private("other", files[i][0]);
        fails(audit_replay, ON("other", .quiet = true), DSDN_E_FORMAT, files[i][1]);
    }
    spew_private("other", "{SDNARC1........");
    assert_int_equal(dsdn_error_exit(run(audit_replay, ON("other", .quiet = true))), 4);
    assert_null(strstr(last.error.message, "JSON")); /* an archive with one damaged byte */
    fails(audit_replay, ON("Mainnet", .quiet = true), DSDN_E_NOT_FOUND, "no network of that name is installed");
    fails(audit_replay, ON("scheme://name", .quiet = true), DSDN_E_NOT_FOUND, "a URL is not a source by itself");
    fails(audit_replay, ON("nothing", .quiet = true), DSDN_E_NOT_FOUND, "cannot open the source");
}

static void a_genesis_file_must_be_that_of_the_source(void **state)
{
    (void)state;
    make_log("strange", (struct flaws){.other_network = true});
    fails(audit_replay, ON("log", .genesis = "strange.json", .verify = true), DSDN_E_WRONG_GENESIS, "another network");
    says("verdict:      FAILED: false");
    spew_private("broken.json", "{");
    fails(audit_replay, ON("log", .genesis = "broken.json", .verify = true, .json = true), DSDN_E_MALFORMED, "");
    says("\"verdict\":\"NOT CHECKED");
    has("findings", "[]");
    has_string("error.position.file", "broken.json");
}

/* ---- parts ---- */

static void the_verdict_names_the_class_of_the_failure(void **state)
{
    static const struct {
        int code;
        const char *verdict;
    } rows[] = {
        {DSDN_OK, "fine"},
        {DSDN_E_USAGE, "NOT CHECKED: USAGE: why"},
        {DSDN_E_IO, "NOT CHECKED: IO: why"},
        {DSDN_E_CHAIN, "FAILED: false: CHAIN: why"},
        {DSDN_E_CHECKSUM, "FAILED: damaged: CHECKSUM: why"},
        {DSDN_E_INTERRUPTED, "INTERRUPTED: why"},
        {DSDN_E_INCOMPLETE, "INCOMPLETE: no problem was found, but not everything was checked: why"},
        {DSDN_E_UNVERIFIED,
         "INCOMPLETE: no problem was found, but not everything was checked: UNVERIFIED: why"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        char verdict[VERDICT_MAX];
        struct dsdn_error error;
        verdict_write(verdict, dsdn_fail(&error, rows[i].code, "why"), &error, "fine");
        assert_string_equal(verdict, rows[i].verdict);
    }
}

static void keep_step(void *self, const struct audit_step *step)
{
    *(struct audit_step *)self = *step;
}

static void progress_is_reported_ten_times_a_second(void **state)
{
    struct audit_step seen = {0};
    struct audit_options o = OPTIONS(.progress = keep_step, .self = &seen);
    struct progress p;
    (void)state;
    tick_ms = 0;
    progress_start(&p, &o, "testing", 9);
    ticks_ms += 99;
    progress_at(&p, 1, 10);
    assert_int_equal(seen.done, 0);
    ticks_ms += 1;
    progress_at(&p, 2, 20);
    ticks_ms += 99;
    progress_at(&p, 3, 30);
    assert_true(seen.done == 2 && seen.total == 9 && seen.events == 20 && seen.elapsed_ms == 100);
    tick_ms = DEFAULT_TICK_MS;

    o.quiet = true;
    progress_start(&p, &o, "testing", 9);
    progress_at(&p, 4, 40);
    assert_int_equal(seen.done, 2);
    o.force_progress = true;
    progress_start(&p, &o, "testing", 9);
    progress_at(&p, 5, 50);
    assert_int_equal(seen.done, 5);
}

int test_runs(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_level_finds_its_faults),
        cmocka_unit_test(a_required_level_must_be_reached),
        cmocka_unit_test(only_verify_checks_the_whole_container),
        cmocka_unit_test(the_report_counts_what_the_log_has),
        cmocka_unit_test(the_text_report_is_short_unless_asked),
        cmocka_unit_test(a_run_that_stopped_early_shows_no_root),
        cmocka_unit_test(the_event_ids_of_two_parts_add_up),
        cmocka_unit_test(repetitions_count_once),
        cmocka_unit_test(a_range_includes_both_ends),
        cmocka_unit_test(a_range_that_the_log_lacks_is_no_success),
        cmocka_unit_test(batches_before_the_range_are_checked_too),
        cmocka_unit_test(places_have_one_spelling),
        cmocka_unit_test(a_checkpoint_is_a_gap_unless_the_final_root_is_known),
        cmocka_unit_test(a_checkpoint_must_fit_the_log),
        cmocka_unit_test(a_trimmed_log_holds_from_its_verified_checkpoint),
        cmocka_unit_test(kept_checkpoints_are_those_of_the_declarable_roots),
        cmocka_unit_test(further_faults_are_found_up_to_the_limit),
        cmocka_unit_test(the_batch_after_a_false_root_is_searched_too),
        cmocka_unit_test(events_are_written_while_it_runs),
        cmocka_unit_test(a_resumed_run_reports_what_an_uninterrupted_one_does),
        cmocka_unit_test(resuming_does_not_make_a_checkpoint_trusted),
        cmocka_unit_test(progress_of_an_older_version_can_be_resumed),
        cmocka_unit_test(a_resumed_run_compares_roots_from_before_the_interruption),
        cmocka_unit_test(progress_belongs_to_one_run),
        cmocka_unit_test(progress_is_saved_only_where_it_can_be_used),
        cmocka_unit_test(an_interruption_without_a_command_line_still_says_that_it_saved),
        cmocka_unit_test(following_ends_at_its_limit_or_with_a_signal),
        cmocka_unit_test(a_rollback_while_following_is_not_a_broken_chain),
        cmocka_unit_test(options_that_contradict_each_other_are_refused),
        cmocka_unit_test(a_pipe_is_read_once),
        cmocka_unit_test(a_wrong_source_is_explained),
        cmocka_unit_test(a_genesis_file_must_be_that_of_the_source),
        cmocka_unit_test(the_verdict_names_the_class_of_the_failure),
        cmocka_unit_test(progress_is_reported_ten_times_a_second),
        cmocka_unit_test(no_temporary_file_is_left),
    };
    return cmocka_run_group_tests_name("runs", tests, rig_open, rig_close);
}
