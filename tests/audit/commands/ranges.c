/* Parts of a log: heights of an archive with proofs, followed batches, and sampled ranges that refer to
 * earlier ones. */
#include "tests/audit/commands/rig.h"

#include "products/audit/sample/sample.h"
#include "products/audit/check/run.h"

#define RECORDED         DSDN_SOURCE_DIR "/tests/released/recorded.dsdn"
#define RECORDED_GENESIS DSDN_SOURCE_DIR "/tests/released/genesis.json"

static struct audit_options recorded_to(long long height)
{
    return ON(RECORDED, .genesis = RECORDED_GENESIS, .verify = true, .json = true,
              .to = height ? formatted("height:%lld", height) : NULL);
}

static void an_archive_must_prove_the_height_that_is_asked_for(void **state)
{
    (void)state;
    succeeds(audit_replay, recorded_to(0));
    long long end = json_integer_value(member("as_of.height"));
    for (long long height = end - 1; height <= end; height++) {
        succeeds(audit_replay, recorded_to(height));
        has_number("as_of.height", height);
        has_string("assurance", "canonical");
    }
    fails(audit_replay, recorded_to(end + 1), DSDN_E_INCOMPLETE,
          formatted("the proofs end at height %lld, before --to", end));
    has("complete", "false");
}

/* Copies the proofs of the recorded archive, but not its one batch. */
static void copy_proofs(const char *name)
{
    struct dsdn_source *source;
    struct dsdn_archive_writer *w;
    struct dsdn_archive_blob blob;
    struct dsdn_buffer buffer = {.len = 0};
    assert_int_equal(dsdn_archive_open(&dsdn_io_system, RECORDED, 0, &source, NULL), DSDN_OK);
    struct dsdn_archive_options options = {.genesis = source->genesis};
    assert_int_equal(dsdn_archive_create(&dsdn_io_system, name, &options, &w, NULL), DSDN_OK);
    for (uint64_t at = 0;
         !dsdn_archive_blob_next(source, &at, 1u << DSDN_ARCHIVE_PROOF, &buffer, &blob, NULL);)
        assert_int_equal(
            dsdn_archive_append_blob(w, DSDN_ARCHIVE_PROOF, blob.key, blob.bytes, blob.len, NULL), DSDN_OK);
    assert_int_equal(dsdn_archive_finish(w, NULL, NULL), DSDN_OK);
    dsdn_archive_writer_close(w);
    dsdn_source_close(source);
    dsdn_buffer_free(&buffer);
}

static void batches_that_only_the_proofs_have_are_audited(void **state)
{
    (void)state;
    succeeds(audit_replay, recorded_to(0));
    const char *root = formatted("%s", json_string_value(member("root")));
    copy_proofs("proofs");
    succeeds(audit_replay, ON("proofs", .genesis = RECORDED_GENESIS, .verify = true, .json = true));
    has_string("root", root);
    has_string("assurance", "canonical");
    has("complete", "true");
    has_number("batches", 1);
}

static void record_checks_its_arguments_before_it_asks_a_node(void **state)
{
    const struct refused rows[] = {
        {ON("avail:x", .output = "new"), DSDN_E_USAGE, "record requires celestia:URL, a ticket"},
        {ON("log", .output = "new"), DSDN_E_INCOMPLETE, "has no Celestia proofs"},
        {ON("celestia:", .quiet = true), DSDN_E_USAGE, "record requires -o ARCHIVE"},
        {ON("celestia:", .output = "new", .to = "seq:3"), DSDN_E_USAGE, "--to expects height:N"},
    };
    (void)state;
    all_fail(audit_record, rows);
    assert_false(exists("new.partial"));
}

/* Does what a look at the node does when it brings batch 11 and a second header for it. */
static int find_evidence(void *self, const struct dsdn_record *record, struct dsdn_error *error)
{
    struct input *input = *(struct input **)self;
    const struct misconduct twice = {.kind = MISCONDUCT_DOUBLE_SIGNATURE, .code = DSDN_E_EQUIVOCATION, .message = "two headers"};
    return record->sequence == BATCHES - 1 ? conduct_add(&input->conduct, &twice, NULL, error) : DSDN_OK;
}

static int keep_input(void *self, struct run *opened, struct dsdn_error *error)
{
    (void)error;
    *(struct input **)self = &opened->input;
    return DSDN_OK;
}

static int replay_with_evidence(const struct audit_options *o, struct dsdn_error *error)
{
    struct input *input = NULL;
    return replay_hooked(
        o, &(struct run_hooks){.self = &input, .opened = keep_input, .applied = find_evidence}, error);
}

static void evidence_that_appears_while_following_is_a_finding(void **state)
{
    (void)state;
    succeeds(audit_export, ON("log", .output = "followed/"));
    fails(replay_with_evidence, SIGNED("followed", .verify = true, .follow = true, .to = "seq:11", .json = true),
          DSDN_E_EQUIVOCATION, "two headers");
    assert_null(strstr(last.err, "no problems"));
    has_string("findings.0.code", "EQUIVOCATION");
    has_string("assurance", "authorised");
}

struct reporting {
    const char *name, *author;
    unsigned batch, sequence; /* in which it is made; that it is about */
    bool true_root;
    int code;
};

/* Writes the archive NAME.7, whose odd batches declare the root before them, and its checkpoints in NAME.d.
 */
static void make_reported(const struct reporting *r)
{
    char story[4096] =
        "title A late report\nwhy It is in another range.\nprotocol 4.0.0\nlevel 1\nkeys vera ada\n"
        "validators vera\nparameter duty_ms 60000\nparameter attest_every 2\n";
    char roots[8][65], name[32];
    struct dsdn_checkpoint_info info;
    for (unsigned s = 0; s < COUNT(roots); s++) {
        const char *declaration = "", *report = "";
        if (s % 2)
            declaration =
                formatted("  authority\n    event CheckpointDeclared {\"sequence\": %u, \"root\": \"%s\"}\n",
                          s - 1, roots[s - 1]);
        if (s == r->batch)
            report = formatted("  bundle author=%s nonce=1\n    event ValidatorReported "
                               "{\"window_end\": \"1767225660000\", \"sequence\": %u, \"root\": \"%s\"}\n",
                               r->author, r->sequence, r->true_root ? roots[r->sequence] : honest.genesis);
        snprintf(story + strlen(story), sizeof story - strlen(story), "batch\n%s%s", declaration, report);
        snprintf(name, sizeof name, "%s.%u", r->name, s);
        if (s % 2 == 0 || s == 7) make_story(name, story, "");
        if (s % 2) continue;
        if (!s) assert_int_equal(mkdir(formatted("%s.d", r->name), 0777), 0);
        const char *path = formatted("%s.d/%012u.checkpoint", r->name, s);
        succeeds(audit_checkpoint, OPTIONS(.arguments = {{"create", name}, 2}, .output = path));
        assert_int_equal(dsdn_checkpoint_info(&dsdn_io_system, path, &info, NULL), DSDN_OK);
        dsdn_hex_encode(info.roots.state, 32, roots[s]);
    }
}

/* The ranges of "log" are batch 0, batches 1 to 4 and batches 5 to 8. */
#define SAMPLE(...) SIGNED("log", .verify = true, .sample = 3, .checkpoints = "log.d", __VA_ARGS__)

static void a_sample_refuses_what_it_would_ignore(void **state)
{
    const struct refused rows[] = {
        {SAMPLE(.cosigners = "x"), DSDN_E_USAGE, "--cosigners cannot"},
        {SAMPLE(.cosignatures = "x"), DSDN_E_USAGE, "--cosignatures cannot"},
        {SAMPLE(.keep_checkpoints = "x"), DSDN_E_USAGE, "--keep-checkpoints cannot"},
        {SAMPLE(.receipts = true), DSDN_E_USAGE, "--receipts cannot"},
        {SAMPLE(.reexecute = true), DSDN_E_USAGE, "--reexecute cannot"},
        {SAMPLE(.objects = "x"), DSDN_E_USAGE, "--objects cannot"},
        {SAMPLE(.follow = true), DSDN_E_USAGE, "--follow cannot"},
        {SAMPLE(.resume = true), DSDN_E_USAGE, "--resume cannot"},
        {SAMPLE(.state = "x"), DSDN_E_USAGE, "--state cannot"},
        {SAMPLE(.repeat = 2), DSDN_E_USAGE, "--repeat cannot"},
        {SAMPLE(.perturb = true), DSDN_E_USAGE, "--perturb cannot"},
        {SAMPLE(.root_every = 1), DSDN_E_USAGE, "--root-every cannot"},
        {SAMPLE(.roles = "x"), DSDN_E_USAGE, "--roles cannot"},
        {SAMPLE(.fingerprint = true), DSDN_E_USAGE, "--fingerprint cannot"},
        {SAMPLE(.digest = true), DSDN_E_USAGE, "--digest cannot"},
        {SAMPLE(.events_out = "x"), DSDN_E_USAGE, "--events-out cannot"},
        {SAMPLE(.max_errors = 2), DSDN_E_USAGE, "--max-errors cannot"},
        {SAMPLE(.trusted_state = "x"), DSDN_E_USAGE, "--trusted-state cannot"},
        {SAMPLE(.trusted_validators = "x"), DSDN_E_USAGE, "--trusted-validators cannot"},
        {SAMPLE(.trusted_header = "node"), DSDN_E_USAGE, "only for --seed-from"},
        {SAMPLE(.witness = {{"x"}, 1}), DSDN_E_USAGE, "only for --seed-from"},
        {SAMPLE(.token_file = "x"), DSDN_E_USAGE, "only for --seed-from"},
        {SAMPLE(.seed_from = "celestia:"), DSDN_E_USAGE, "--seed-from expects"},
        {SAMPLE(.seed_from = "x", .genesis = "log.json"), DSDN_E_USAGE, "--seed-from expects"},
        {SAMPLE(.seed_from = "celestia:", .genesis = "log.json", .seed = 0), DSDN_E_USAGE,
         "--seed-from expects"},
        {SAMPLE(.confidence = "0.5"), DSDN_E_USAGE, "give only one"},
        {SAMPLE(.of = "5"), DSDN_E_USAGE, "--of expects"},
        {SAMPLE(.checkpoints = NULL), DSDN_E_USAGE, "requires --checkpoints"},
        {SAMPLE(.to = "seq:12"), DSDN_E_INCOMPLETE, "ends before batch 12"},
        {SAMPLE(.from = "seq:6"), DSDN_E_INCOMPLETE, "no range between declared roots"},
        {ON("log", .sample = 1), DSDN_E_USAGE, "requires --verify and either"},
        {ON("log", .confidence = "1"), DSDN_E_USAGE, "requires --verify and either"},
        {ON("log", .of = "1"), DSDN_E_USAGE, "requires --verify and either"},
        {ON("log", .checkpoints = "log.d"), DSDN_E_USAGE, "requires --verify and either"},
        {ON("log", .seed_from = "x"), DSDN_E_USAGE, "requires --verify and either"},
        {ON("log", .seed = 0), DSDN_E_USAGE, "requires --verify and either"},
        {ON("celestia:", .verify = true, .sample = 1), DSDN_E_USAGE, "an archive file or a log directory"},
        {ON(piped("log"), .verify = true, .sample = 1), DSDN_E_USAGE, "an archive file or a log directory"},
        {ON("trimmed", .verify = true, .sample = 1, .from = "seq:4"), DSDN_E_INCOMPLETE, "add --from seq:5"},
    };
    (void)state;
    make_trimmed("trimmed");
    all_fail(audit_replay, rows);
}

static void a_sample_reports_what_it_covered(void **state)
{
    (void)state;
    succeeds(audit_replay, SAMPLE(.from = "seq:5", .to = "seq:11", .seed = 7, .json = true));
    has("sample",
        "{'first_seq':5,'tail_seq':9,'last_seq':11,'claimed_root':'%s','ranges':1,'seed':'7',"
        "'seed_source':'option','batches':7,'events':10,'log_events':16,"
        "'drawn':[{'from':5,'to':8,'result':'passed'}]}",
        honest.roots[11]);
    has("ok", "true");
    has("complete", "false");
    has_string("genesis", honest.genesis);
    says("every range was drawn; this concerns the network");
    has_string("period.text", "from 1970-01-01 00:00:15 to 1970-01-01 00:00:21 (UTC)");
    succeeds(audit_replay, SAMPLE(.sample = 1, .of = "0.34", .json = true));
    has("bound", "{'wrong_ranges':2,'found_ppm':666666,'single_found_ppm':333333}");
    has_string("sample.seed_source", "system");
    omits("could not know --seed");
    succeeds(audit_replay, SAMPLE(.sample = 1, .from = "seq:1", .seed = 7));
    says("ranges:       1 of 2, in batches 1..8\ntail:         9..11, verified in full\n");
    says("seed:         7 (--seed)\ncovered:      7 of 12 batches");
    says(formatted("repeat with:  --seed 7 --to seq:11 --expect-root %s\n", honest.roots[11]));
    says("can be missed (probability 0.5); this holds only if");
    says("not proven:");
    make_log("forged", (struct flaws){.signature = 1 << 1});
    fails(audit_replay, SIGNED("forged", .verify = true, .sample = 3, .checkpoints = "log.d", .verbose = true),
          DSDN_E_SIGNATURE, "");
    says("0..0 passed\nrange:        1..4 failed\nrange:        5..8 not_reached\ncovered:      4 of 12");
    omits("not proven:");
}

static void a_sample_of_all_ranges_judges_reports_like_a_full_audit(void **state)
{
    static const struct reporting rows[] = {
        {"true", "vera", 5, 2, true, DSDN_OK},        {"false", "vera", 5, 2, false, DSDN_E_ROOT},
        {"tail", "vera", 7, 2, false, DSDN_E_ROOT},   {"rejected", "ada", 5, 2, false, DSDN_OK},
        {"undeclared", "vera", 4, 3, false, DSDN_E_ROOT}, {"future", "vera", 3, 6, false, DSDN_OK},
        {"undeclared-earlier", "vera", 5, 3, false, DSDN_E_ROOT}, {"undeclared-tail", "vera", 7, 3, false, DSDN_E_ROOT},
    };
    (void)state;
    for (const struct reporting *r = rows; r < rows + COUNT(rows); r++) {
        const char *why = !r->code ? "" : strstr(r->name, "undeclared") ? "after batch 3 differs from the one that" : "after batch 2 differs from the one that";
        make_reported(r);
        struct audit_options o = SIGNED(formatted("%s.7", r->name), .verify = true);
        fails(audit_replay, o, r->code, why);
        o.sample = 4;
        o.checkpoints = formatted("%s.d", r->name);
        fails(audit_replay, o, r->code, why);
    }
}

static void a_sample_needs_the_checkpoint_of_a_declared_root(void **state)
{
    const struct refused rows[] = {
        {SAMPLE(.checkpoints = "absent"), DSDN_E_NOT_FOUND, "cannot read the checkpoints"},
        {SAMPLE(.checkpoints = "misnamed"), DSDN_E_INCOMPLETE, "there is no checkpoint"},
        {SAMPLE(.to = "seq:0"), DSDN_E_INCOMPLETE, "there is no checkpoint"},
        {SAMPLE(.to = "seq:1"), DSDN_E_INCOMPLETE, "does not declare the root"},
        {SAMPLE(.to = "seq:2", .expect_root = honest.roots[2]), DSDN_OK, ""},
        {ON("emergency:", .verify = true, .sample = 1), DSDN_E_USAGE, "an archive file or a log directory"},
        {SAMPLE(.of = "0.0:", .json = true), DSDN_E_USAGE, "--of expects"},
    };
    (void)state;
    assert_int_equal(mkdir("misnamed", 0777), 0);
    copy_file(AFTER_4, "misnamed/000000000004.checkpoint.old");
    copy_file(AFTER_4, "misnamed/00000000004x.checkpoint");
    all_fail(audit_replay, rows);
    has("genesis", "null");
    has("sample", "null");
    stop_after = 1;
    fails(audit_replay, SAMPLE(.quiet = false), DSDN_E_INTERRUPTED, "nothing was saved");
}

static int change_facts(void *self, struct run *opened, struct dsdn_error *error)
{
    const char *what = self;
    (void)error;
    if (!strcmp(what, "root")) opened->input.da->root[31] ^= 1;
    if (!strcmp(what, "included")) opened->input.da->included = 0;
    if (!strcmp(what, "unverified")) opened->input.source->unverified = "recovered";
    return DSDN_OK;
}

static int replay_with_other_facts(const struct audit_options *o, struct dsdn_error *error)
{
    return replay_hooked(o, &(struct run_hooks){.self = o->self, .opened = change_facts}, error);
}

static void the_verdict_heeds_what_the_source_knows(void **state)
{
    static struct {
        char what[16];
        int code;
        const char *why;
    } rows[] = {
        {"root", DSDN_E_ROOT, "differs from the one computed while following"},
        {"included", DSDN_E_INCOMPLETE, "the latest batches are not on Celestia"},
        {"unverified", DSDN_E_INCOMPLETE, "batches 0 to 0 are unverified: recovered"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct audit_options o = recorded_to(0);
        o.self = rows[i].what;
        fails(replay_with_other_facts, o, rows[i].code, rows[i].why);
        assert_int_equal(json_array_size(member("findings")), rows[i].code == DSDN_E_ROOT);
    }
}

/* Notes the conditions of each repetition, and makes the second one end early. */
static struct conditions repetitions[2];

static int end_repetition(void *self, struct run *r, int rc, struct dsdn_error *error)
{
    unsigned *cnt = self;
    (void)error;
    repetitions[(*cnt)++] = r->conditions;
    r->end = BATCHES - 1;
    return rc;
}

static int replay_unsteadily(const struct audit_options *o, struct dsdn_error *error)
{
    return replay_hooked(o, &(struct run_hooks){.self = &(unsigned){0}, .ended = end_repetition}, error);
}

static void a_repetition_with_another_root_is_a_finding(void **state)
{
    (void)state;
    fails(replay_unsteadily, ON("log", .repeat = 2, .perturb = true, .json = true), DSDN_E_ROOT,
          "repetition 2 produced a different state root; role system differs");
    has_number("findings.0.position.seq", 10);
    assert_int_not_equal(repetitions[0].initial_rows, repetitions[1].initial_rows);
    assert_int_not_equal(repetitions[0].hash_seed, repetitions[1].hash_seed);
}

static void a_page_shows_only_its_range(void **state)
{
    (void)state;
    succeeds(audit_report,
             SIGNED("log", .from = "checkpoint:" AFTER_4, .expect_root = honest.roots[11], .json = true));
    json_t *page = json_incref(last.json);
    succeeds(audit_report, SIGNED("log", .from = "seq:5", .json = true));
    assert_false(json_object_del(page, "run") || json_object_del(last.json, "run"));
    assert_false(json_object_del(page, "check_again") || json_object_del(last.json, "check_again"));
    reports_the_same(page);
    json_decref(page);
}

static void a_finding_has_its_whole_position(void **state)
{
    struct dsdn_text text;
    (void)state;
    dsdn_text_init(&text, 1024, 0);
    finding_write(&text, &(struct dsdn_error){.sequence = 1, .bundle = 2, .event = 3, .offset = 4});
    assert_non_null(strstr(text.bytes, "{\"seq\":1,\"bundle\":2,\"event\":3,\"file\":null,\"offset\":4}"));
    dsdn_text_free(&text);
}

static int report_sample(const struct audit_options *o, struct dsdn_error *error)
{
    static struct sampled range = {.last = 4, .result = SAMPLE_PASSED};
    const struct sample s = {.options = o,
                             .end = 9,
                             .tail.done.first = 5,
                             .total = 1,
                             .wrong = 1,
                             .drawn = 1,
                             .ranges = &range,
                             .seed = 6,
                             .seed_height = 7,
                             .seed_header = {0xab},
                             .seed_source = SEED_FROM_CELESTIA};
    return sample_report(&s, &(struct dsdn_error)DSDN_ERROR_INIT, error);
}

static void a_sample_names_the_header_of_its_seed(void **state)
{
    (void)state;
    succeeds(report_sample, OPTIONS(.json = true));
    says("\"seed\":\"6\",\"seed_source\":\"celestia\",\"seed_height\":7,\"seed_header\":\"ab00");
    succeeds(report_sample, OPTIONS(.json = false));
    says("6 (Celestia header 7, ab00");
}

static void a_range_may_declare_only_roots_that_the_later_state_has(void **state)
{
    struct claim roots[] = {{.sequence = 0, .root = {1}},
                               {.sequence = 4, .root = {2}},
                               {.sequence = 4, .root = {1}},
                               {.sequence = 2, .root = {1}}};
    struct sample s = {.roots = roots, .root_cnt = 2};
    (void)state;
    for (size_t i = 0; i < COUNT(roots); i++) {
        struct claim found[] = {roots[0], roots[i]};
        struct dsdn_error error = DSDN_ERROR_INIT;
        assert_int_equal(sample_compare(&s, &(struct range){.done.earlier = {found, 2, 2}}, &error),
                         i < 2 ? DSDN_OK : DSDN_E_ROOT);
        assert_true(i < 2 || error.sequence == roots[i].sequence);
    }
}

/* Batch 1 declares the root after batch 0; `more` continues that batch. */
static void make_declared(const char *name, const char *more)
{
    static const char start[] = "title Roots\nwhy Several are declared.\nprotocol 4.0.0\nlevel 1\nkeys "
                                "vera\nvalidators vera\nparameter duty_ms 60000\nparameter attest_every 2\n";
    make_story(formatted("%s.0", name), start, "batch\n");
    succeeds(audit_replay,
             SIGNED(formatted("%s.0", name), .verify = true, .json = true, .keep_checkpoints = "declared.d"));
    make_story(
        name, start,
        formatted("defaults CheckpointDeclared {\"sequence\": 0, \"root\": \"%s\"}\nbatch\nbatch\n  "
                  "authority\n    event CheckpointDeclared {}\n  bundle author=vera nonce=1\n    event %s\n",
                  json_string_value(member("root")), more));
}

static void validators_may_repeat_a_root_but_not_contradict_it(void **state)
{
    (void)state;
    make_declared("repeated", "CheckpointDeclared {}");
    succeeds(audit_replay,
             SIGNED("repeated", .verify = true, .sample = 9, .checkpoints = "declared.d", .json = true));
    has_number("sample.ranges", 1);
    make_declared("no root yet",
                  "ValidatorReported {\"window_end\": \"1767225660000\", \"sequence\": 0, \"root\": \"" ZEROS
                  "\"}");
    succeeds(audit_replay, SIGNED("no root yet", .verify = true, .json = true));
    has("rejected", "{}");
    make_declared("contradicted", "CheckpointDeclared {\"root\": \"" ZEROS "\"}");
    succeeds(audit_query, SIGNED("contradicted", .table = "validator", .format = "json"));
    fails(audit_replay, SIGNED("contradicted", .verify = true), DSDN_E_ROOT,
          formatted("the one that %s declared", json_string_value(member("0.id"))));
}

int test_ranges(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_archive_must_prove_the_height_that_is_asked_for),
        cmocka_unit_test(batches_that_only_the_proofs_have_are_audited),
        cmocka_unit_test(record_checks_its_arguments_before_it_asks_a_node),
        cmocka_unit_test(evidence_that_appears_while_following_is_a_finding),
        cmocka_unit_test(a_sample_refuses_what_it_would_ignore),
        cmocka_unit_test(a_sample_reports_what_it_covered),
        cmocka_unit_test(a_sample_of_all_ranges_judges_reports_like_a_full_audit),
        cmocka_unit_test(a_sample_needs_the_checkpoint_of_a_declared_root),
        cmocka_unit_test(the_verdict_heeds_what_the_source_knows),
        cmocka_unit_test(a_repetition_with_another_root_is_a_finding),
        cmocka_unit_test(a_page_shows_only_its_range),
        cmocka_unit_test(a_finding_has_its_whole_position),
        cmocka_unit_test(a_sample_names_the_header_of_its_seed),
        cmocka_unit_test(a_range_may_declare_only_roots_that_the_later_state_has),
        cmocka_unit_test(validators_may_repeat_a_root_but_not_contradict_it),
        cmocka_unit_test(no_temporary_file_is_left),
    };
    return cmocka_run_group_tests_name("ranges", tests, rig_open, rig_close);
}
