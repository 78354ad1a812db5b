/* What the commands share: their outputs, the kinds of source, and saved progress. */
#include "products/audit/heights/certified.h"
#include "tests/audit/commands/rig.h"
#include "tests/support/skip.h"

#include "products/audit/capsule/capsule_log.h"
#include "products/audit/questions/refusal.h"
#include "products/audit/check/run.h"
#include "log/hash.h"
#include "log/key_file.h"

#include <sodium.h>

#define TWO(a, b, ...) OPTIONS(.arguments = {{a, b}, 2}, __VA_ARGS__)
#define SIGNED_TWO(a, b, ...) TWO(a, b, .require = "authorised", __VA_ARGS__)

/* Keeps the real page from being linked, which not every build has. */
extern const char capsule_html[];
const char capsule_html[] = "{connect}<script>{report}</script>\n@archive\n</html>";

static int set_up(void **state)
{
    struct dsdn_sign_key key = key_of(1);
    if (rig_open(state) || dsdn_key_file_write("key", &key, NULL)) return -1;
    make_trimmed("trimmed");
    return 0;
}

/* Copies the batches below `end`, without certificates. */
static void copy_batches(const char *from, const char *name, uint64_t end)
{
    struct dsdn_source *source;
    struct dsdn_archive_writer *w;
    struct dsdn_buffer buffer = {0};
    struct dsdn_record record;
    struct dsdn_archive_options options = {};
    assert_int_equal(dsdn_archive_open(&dsdn_io_system, from, 0, &source, NULL), DSDN_OK);
    options.genesis = source->genesis;
    assert_int_equal(dsdn_archive_create(&dsdn_io_system, name, &options, &w, NULL), DSDN_OK);
    while (!dsdn_source_next(source, &buffer, &record, NULL) && record.sequence < end)
        assert_int_equal(dsdn_archive_append(w, record.batch, record.len, NULL), DSDN_OK);
    assert_int_equal(dsdn_archive_finish(w, NULL, NULL), DSDN_OK);
    dsdn_archive_writer_close(w);
    dsdn_source_close(source);
    dsdn_buffer_free(&buffer);
}

/* ---- outputs ---- */

static void only_force_replaces_a_file(void **state)
{
    const struct {
        command *function;
        struct audit_options options;
        const char *written;
    } rows[] = {
        {audit_report, SIGNED("log", .quiet = true), "<html"},
        {audit_capsule, SIGNED("log", .quiet = true), "<script>"},
        {audit_generate, OPTIONS(.seed = 1, .events = 1), "DSDN"},
        {audit_cosign, SIGNED("log", .key = "key"), "dsdn-cosignature-1"},
        {audit_checkpoint, SIGNED_TWO("create", "log", .quiet = true), "DSDNCKP"},
        {audit_inspect, SIGNED("log", .format = "csv"), "NodeDeregistered"},
        {audit_query, SIGNED("log", .table = "head", .key = "0", .format = "csv"), honest.hashes[11]},
        {audit_query, SIGNED("log", .view = "parameters", .format = "csv"), "attest_every,"},
        {audit_why, SIGNED("log", .event = "0.0.0"), "{\"event\":"},
        {audit_why, SIGNED("log", .event = "0.0.0", .format = "table"), "\nmissing: node 07"},
        {audit_why, SIGNED("log", .table = "head", .key = "0", .format = "json", .batches = "kept"),
         "\"change\":\"head\""},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct audit_options o = rows[i].options;
        size_t len;
        o.output = "taken";
        spew_private("taken", "old");
        fails(rows[i].function, o, DSDN_E_EXISTS, "");
        assert_string_equal(file_text("taken"), "old");
        o.force = true;
        succeeds(rows[i].function, o);
        uint8_t *bytes = slurp("taken", &len);
        assert_non_null(memmem(bytes, len, rows[i].written, strlen(rows[i].written)));
        free(bytes);
    }
    assert_int_equal(scratch_count("kept"), BATCHES);
    fails(audit_why, SIGNED("log", .table = "head", .key = "0", .batches = "kept"), DSDN_E_EXISTS, "");
    succeeds(audit_why, SIGNED("log", .table = "head", .key = "0", .batches = "kept", .force = true));
}

static void a_report_that_cannot_be_written_is_a_failure(void **state)
{
    const struct {
        command *function;
        struct audit_options options;
    } rows[] = {
        {audit_replay, ON("log", .json = false)},
        {audit_replay, ON("log", .json = true)},
        {audit_replay, SIGNED("log", .verify = true, .sample = 1, .checkpoints = "log.d")},
        {audit_bisect, TWO("log", "log", .quiet = true)},
        {audit_diff, TWO("log", "log", .quiet = true)},
        {audit_whatif, SIGNED("log", .without = {{"11.0.0"}, 1})},
        {audit_checkpoint, TWO("info", AFTER_4, .quiet = true)},
        {audit_checkpoint, TWO("list", "trimmed", .quiet = true)},
        {audit_prove, SIGNED("log", .table = "head", .key = "0", .output = "proof")},
        {audit_audit, SIGNED("log", .quiet = true)},
        {audit_audit, SIGNED_TWO("records", "log", .quiet = true)},
    };
    (void)state;
    succeeds(audit_audit, SIGNED("log", .quiet = true));
    spew_private("records", last.out);
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct audit_options o = rows[i].options;
        struct dsdn_error error = DSDN_ERROR_INIT;
        o.out = o.err = fopen("records", "re");
        o.jobs = 1;
        assert_int_not_equal(rows[i].function(&o, &error), DSDN_OK);
        check_text(error.message, "cannot write to standard output", true, __FILE__, __LINE__);
        (void)fclose(o.out);
    }
}

static void capsule_holds(const char *archive, const char *reported)
{
    static char text[16384];
    size_t len;
    uint8_t *bytes = slurp(archive, &len);
    sodium_bin2base64(text, sizeof text, bytes, len, sodium_base64_VARIANT_ORIGINAL);
    free(bytes);
    const char *found = strstr(last.out, text);
    assert_non_null(found);
    assert_memory_equal(last.out, "'none'<script>{", 15);
    says("</script>\n<script type=\"application/octet-stream\" class=\"archive\">");
    assert_int_equal(found[-1], '>');
    assert_string_equal(found + strlen(text), "</script>\n</html>");
    says(reported);
}

static void the_file_of_a_failed_audit_is_mentioned(void **state)
{
    const struct {
        command *function;
        const char *format;
    } rows[] = {{audit_report, NULL}, {audit_capsule, NULL}, {audit_export, "sqlite"}};
    (void)state;
    make_log("false", (struct flaws){.signature = 1 << 2});
    for (size_t i = 0; i < COUNT(rows); i++) {
        fails(rows[i].function, SIGNED("false", .format = rows[i].format, .output = "result", .force = true), DSDN_E_SIGNATURE, "");
        notes("wrote result, which says why the audit did not pass\n");
        succeeds(rows[i].function, SIGNED("log", .format = rows[i].format, .output = "result", .force = true));
        assert_null(strstr(last.err, "wrote"));
    }
    fails(audit_report, SIGNED("false", .output = "no/such"), DSDN_E_SIGNATURE, "");
    notes("the report was not written: ");
}

static void a_capsule_has_the_archive_and_its_report(void **state)
{
    const struct refused rows[] = {
        {ON("log", .quiet = true), DSDN_E_USAGE, "requires -o"},
        {ON("celestia:", .output = "-"), DSDN_E_USAGE, "with `record` first"},
        {ON("log", .output = "key"), DSDN_E_EXISTS, ""},
        {ON(DSDN_SOURCE_DIR "/tests/released/recorded.dsdn", .require = "authorised", .output = "-"), DSDN_OK, ""},
    };
    (void)state;
    all_fail(audit_capsule, rows);
    succeeds(audit_export, ON("log", .to = "seq:3", .output = "part"));
    succeeds(audit_capsule, SIGNED("log", .to = "seq:3", .output = "-"));
    capsule_holds("part", honest.roots[3]);
    assert_string_equal(last.err, "");
    succeeds(audit_capsule, SIGNED(piped("part"), .output = "-"));
    capsule_holds("part", honest.roots[3]);
    make_log("forged", (struct flaws){.signature = 1 << 2});
    fails(audit_capsule, SIGNED("forged", .output = "-"), DSDN_E_SIGNATURE, "");
    capsule_holds("forged", "\"code\":\"SIGNATURE\"");
    stop_after = 1;
    fails(audit_capsule, SIGNED("log", .output = "-"), DSDN_E_INTERRUPTED, "");
    assert_int_equal(last.out_len, 0);
}

static int small_capsule(const struct audit_options *options, struct dsdn_error *error)
{
    return capsule_within(options, 8192, error);
}

static void a_report_lists_each_outage_or_says_that_it_cannot(void **state)
{
    static const char recording[] = DSDN_SOURCE_DIR "/examples/celestia-network/log.dsdn";
#define TRUSTED                                                                                              \
    .genesis = DSDN_SOURCE_DIR "/examples/celestia-network/genesis.json", .json = true, .output = "-",       \
    .trusted_header = "288:819d6c556662b775b8502d557f6d80450dd96e731716443332372b538aa9697e"
    static const uint64_t stretches[][3] = {{50, 55, 182}, {61, 61, 223}, {64, 65, 274}};
    (void)state;
    succeeds(audit_report, SIGNED(recording, TRUSTED));
    assert_int_equal(json_array_size(member("outages.certified")), COUNT(stretches));
    for (size_t i = 0; i < COUNT(stretches); i++) {
        has_number(formatted("outages.certified.%zu.first", i), stretches[i][0]);
        has_number(formatted("outages.certified.%zu.last", i), stretches[i][1]);
        has_number(formatted("outages.certified.%zu.height", i), stretches[i][2]);
    }
    has("outages.unknown", "[]");
    has_number("outages.declared.0.last_height", 163);

    succeeds(audit_report, SIGNED(recording, TRUSTED, .from = "seq:56", .to = "seq:63"));
    assert_int_equal(json_array_size(member("outages.certified")), 1);
    has_number("outages.certified.0.first", 61);

    succeeds(audit_report, SIGNED(FIXTURE("primary-direct"), .json = true, .output = "-"));
    has("outages.certified", "[]");
    has_number("outages.unknown.0.first", 0);
    assert_true(json_equal(member("outages.unknown.0.last"), member("run.last_seq")));
}

static void certified_batches_join_in_any_order_and_the_oldest_make_room(void **state)
{
    static struct certified c;
    static const uint64_t order[] = {7, 3, 5, 4, 4, 9, 6, 3};
    (void)state;
    for (size_t i = 0; i < COUNT(order); i++)
        certified_add(&c, &(struct certified_stretch){order[i], order[i], order[i], order[i], order[i], order[i] == 5});
    const struct certified_stretch *s = c.stretches;
    assert_true(c.cnt == 2 && s->first == 3 && s->last == 7 && s->from_ms == 3 && s->to_ms == 7 && s->height == 3);
    assert_true(s->emergency && s[1].first == 9 && !s[1].emergency && !c.known_from);
    for (uint64_t i = 0; i < CERTIFIED_STRETCHES_MAX - 2; i++)
        certified_add(&c, &(struct certified_stretch){.first = 20 + 2 * i, .last = 20 + 2 * i});
    assert_true(c.overflowed && c.known_from == 8 && s->first == 9);
}

static void a_capsule_is_refused_if_its_proofs_do_not_fit(void **state)
{
    static const char recording[] = DSDN_SOURCE_DIR "/examples/celestia-log/log.dsdn";
    (void)state;
    succeeds(audit_capsule, ON(recording, .to = "seq:0", .require = "authorised", .output = "-"));
    says("\"require\":\"authorised\",\"from\":null,\"to\":\"seq:0\"}");
    fails(small_capsule, ON(recording, .output = "-"), DSDN_E_USAGE, "with --published URL");
    fails(small_capsule, ON(recording, .to = "seq:0", .output = "-"), DSDN_E_USAGE, "with --published URL");
    assert_int_equal(last.out_len, 0);
    fails(audit_capsule, ON(recording, .published = "days", .output = "-"), DSDN_E_USAGE, "an http or https URL");
    fails(audit_capsule, ON("log", .published = "http://127.0.0.1:1", .output = "-"), DSDN_E_USAGE, "a source with Celestia proofs");
}

static void the_report_has_the_hashes_that_were_asked_for(void **state)
{
    (void)state;
    succeeds(audit_replay, ON("log", .roles = "audit,system", .fingerprint = true, .json = true));
    assert_int_equal(json_object_size(member("roles")), 2);
    const char *line = formatted("fingerprint:  %s\n", json_string_value(member("fingerprint")));
    succeeds(audit_replay, ON("log", .fingerprint = true, .all_hashes = true, .repeat = 2, .perturb = true));
    says(line);
    says("\ntranscript: ");
    fails(audit_replay, ON("log", .roles = "sistem"), DSDN_E_USAGE, "unknown role");
    fails(audit_replay, ON("log", .from = "seq:12", .fingerprint = true, .json = true), DSDN_E_INCOMPLETE,
          "");
    has("fingerprint", "null");
    fails(audit_report, ON("log", .from = "x"), DSDN_E_USAGE, "");
    assert_int_equal(last.out_len, 0);
    fails(audit_report, ON("absent", .quiet = true), DSDN_E_NOT_FOUND, "");
    assert_int_equal(last.out_len, 0);
}

static void checkpoints_are_listed_as_text(void **state)
{
    (void)state;
    succeeds(audit_export, ON("log", .output = "listed/"));
    fails(audit_checkpoint, OPTIONS(.arguments = {{"import", AFTER_8, "listed"}, 3}), DSDN_E_UNVERIFIED, "");
    succeeds(audit_checkpoint,
             OPTIONS(.arguments = {{"import", AFTER_4, "listed"}, 3}, .expect_root = honest.roots[4]));
    succeeds(audit_snapshot, TWO("list", "listed", .quiet = true));
    assert_string_equal(last.out, formatted("8            %s unverified 000000000008.checkpoint\n4           "
                                            " %s verified   000000000004.checkpoint\n",
                                            honest.roots[8], honest.roots[4]));
}

/* ---- arguments and sources ---- */

static void each_mistake_has_its_message(void **state)
{
    const struct {
        command *function;
        struct refused call;
    } rows[] = {
        {audit_export,
         {ON("log", .to = "height:99", .output = "never"), DSDN_E_NOT_FOUND, "height 99 or below"}},
        {audit_export,
         {ON("log", .from = "height:151", .output = "never"), DSDN_E_NOT_FOUND, "height 151 or above"}},
        {audit_export,
         {ON(piped("log"), .from = "seq:13", .output = "never/"), DSDN_E_NOT_FOUND, "batch 13 is not in"}},
        {audit_export, {ON("log", .output = "other/"), DSDN_E_EXISTS, ""}},
        {audit_snapshot, {TWO("show", "log", .quiet = true), DSDN_E_USAGE, "expects list or info"}},
        {audit_checkpoint, {TWO("create", "log", .quiet = true), DSDN_E_USAGE, "requires -o"}},
        {audit_checkpoint,
         {OPTIONS(.arguments = {{"info", AFTER_4, "x"}, 3}), DSDN_E_USAGE, "takes 1 argument"}},
        {audit_shard, {OPTIONS(.arguments = {{"merge", "p", "x"}, 3}), DSDN_E_USAGE, "takes DIR"}},
        {audit_query, {ON("log", .quiet = true), DSDN_E_USAGE, "either --table or --view"}},
        {audit_query,
         {ON("log", .table = "head", .view = "parameters"), DSDN_E_USAGE, "either --table or --view"}},
        {audit_query, {SIGNED("log", .table = "hexx"), DSDN_E_USAGE, "did you mean head?"}},
        {audit_whatif, {ON("log", .quiet = true), DSDN_E_USAGE, "requires --without"}},
        {audit_why,
         {SIGNED("log", .table = "head", .key = "0", .batches = "no/such"), DSDN_E_NOT_FOUND,
          "cannot create the directory"}},
        {audit_replay, {ON("log", .genesis = ZEROS), DSDN_E_WRONG_GENESIS, ""}},
        {audit_replay, {ON("log", .genesis = ZEROS "x"), DSDN_E_NOT_FOUND, "No such file"}},
        {audit_replay, {ON("log", .events_out = "no/such"), DSDN_E_NOT_FOUND, "cannot write findings"}},
        {audit_replay, {ON("log", .events_out = "tmp"), DSDN_E_EXISTS, "the output exists"}},
        {audit_replay,
         {SIGNED("log", .verify = true, .keep_checkpoints = "no/such"), DSDN_E_NOT_FOUND,
          "cannot create --keep"}},
        {audit_replay, {SIGNED("log", .verify = true, .keep_checkpoints = "log.d"), DSDN_OK, ""}},
        {audit_replay, {ON("emergency:", .quiet = true), DSDN_E_USAGE, "--genesis"}},
        {audit_outage, {ON("log", .quiet = true), DSDN_E_USAGE, "--genesis"}},
        {audit_outage, {ON("trimmed", .genesis = "log.json"), DSDN_E_USAGE, "requires the file"}},
        {audit_outage, {ON("log", .genesis = "log.json"), DSDN_E_INCOMPLETE, "no proofs of heights"}},
        {audit_diff, {TWO("log", "a@b", .quiet = true), DSDN_OK, ""}},
        {audit_inspect, {SIGNED("log", .from = "seq:3", .to = "seq:3"), DSDN_OK, ""}},
    };
    (void)state;
    copy_file("log", "a@b");
    succeeds(audit_export, ON("log", .output = "other.partial/"));
    for (size_t i = 0; i < COUNT(rows); i++)
        fails(rows[i].function, rows[i].call.options, rows[i].call.code, rows[i].call.why);
    assert_false(exists("never"));
    assert_true(exists("other.partial/genesis.bin"));
}

static void a_log_without_batches_has_the_state_of_the_genesis(void **state)
{
    (void)state;
    copy_batches("log", "empty", 0);
    fails(audit_bisect, TWO("log", "empty", .quiet = true), DSDN_E_INCOMPLETE, "contains no batches");
    fails(audit_shard, SIGNED_TWO("plan", "empty", .shards = 1, .output = "p"), DSDN_E_INCOMPLETE,
          "contains no batches");
    fails(audit_export, ON("empty", .output = "never"), DSDN_E_NOT_FOUND, "batch 0 is not in the source");
    fails(audit_replay, ON("empty", .from = "height:1"), DSDN_E_NOT_FOUND, "no batch has an origin");
    fails(audit_diff, TWO("empty", "log", .quiet = true), DSDN_E_ROOT, "one source ends");
    succeeds(audit_inspect, SIGNED("empty", .quiet = true));
    succeeds(audit_why, SIGNED("empty", .table = "head", .key = "0", .format = "story"));
    says("The genesis created the row:\n");
    succeeds(audit_prove, SIGNED("empty", .table = "head", .key = "0", .output = "first.proof"));
    has("seq", "null");
    succeeds(audit_checkpoint, SIGNED_TWO("create", "empty", .output = "first", .json = true));
    has("seq", "null");
    succeeds(audit_checkpoint, TWO("info", "first", .quiet = true));
    says("after batch: none (genesis)\n");
    fails(audit_checkpoint, OPTIONS(.arguments = {{"import", "first", "trimmed"}, 3}), DSDN_E_USAGE,
          "nothing to import");
    succeeds(audit_audit, SIGNED("empty", .quiet = true));
    spew_private("no-records", last.out);
    succeeds(audit_audit, SIGNED_TWO("no-records", "empty", .quiet = true));
    says("batches:  none\n");
}

static void the_log_of_a_daemon_or_home_is_found(void **state)
{
    static const char *const logs[] = {"data/coordinator/log/", "data/follow/log/",
                                       "data/log/"}; /* the last one wins */
    (void)state;
    assert_false(mkdir("data", 0777) || mkdir("data/follow", 0777) || mkdir("data/coordinator", 0777));
    for (unsigned i = 0; i < COUNT(logs); i++) {
        succeeds(audit_export, ON("log", .to = formatted("seq:%u", i), .output = logs[i]));
        succeeds(audit_replay, ON("data", .expect_root = honest.roots[i]));
    }
}

static int derive(const char *argument, const char *directory, struct dsdn_error *error)
{
    return audit_export(&ON(argument, .output = directory, .quiet = true), error);
}

static void a_derived_log_is_canonical_and_temporary(void **state)
{
    (void)state;
    input_add_derivation("derived:", derive);
    succeeds(audit_replay,
             ON("derived:log", .verify = true, .require = "canonical", .expect_root = honest.roots[11]));
    succeeds(audit_export, ON(FIXTURE("takeover"), .output = "takeover"));
    copy_batches("takeover", "bare", UINT64_MAX);
    succeeds(audit_replay, SIGNED("derived:bare", .verify = true)); /* it needs no certificates */
    fails(audit_replay, ON("derived:log", .follow = true), DSDN_E_USAGE, "does not grow");
    fails(audit_replay, ON("derived:absent", .quiet = true), DSDN_E_NOT_FOUND, "cannot open the source");
    input_add_derivation(NULL, NULL);
}

static void certificates_survive_every_kind_of_copy(void **state)
{
    (void)state;
    succeeds(audit_export, ON(FIXTURE("takeover"), .output = "certified/"));
    succeeds(audit_export, ON("certified", .output = "certified.dsdn"));
    succeeds(audit_replay, SIGNED("certified.dsdn", .verify = true));
    stop_after = 2;
    fails(audit_export, ON("certified.dsdn", .output = "again"), DSDN_E_INTERRUPTED, "");
    succeeds(audit_export, ON("certified.dsdn", .output = "again", .resume = true));
    assert_true(same_files("again", "certified.dsdn"));
    copy_batches("again", "uncertified", UINT64_MAX);
    fails(audit_replay, SIGNED("uncertified", .verify = true), DSDN_E_INCOMPLETE, "lacks the quorum certificate");
    for (int i = 0; i < 4; i++) { /* an index that was built without the certificate is of no use to a question that needs it */
        const struct audit_options o = ON("uncertified", .table = "head", .key = "0", .state = "lenient", .require = i % 2 ? "consistent" : NULL);
        assert_int_equal(run(audit_query, o), i % 2 ? DSDN_OK : DSDN_E_INCOMPLETE);
    }
    assert_int_equal(mkdir("none", 0777), 0);
    succeeds(audit_shard, SIGNED_TWO("plan", "uncertified", .shards = 1, .checkpoints = "none", .output = "gap"));
    succeeds(audit_shard, OPTIONS(.arguments = {{"run", "gap", "0"}, 3}));
    fails(audit_shard, SIGNED_TWO("merge", "gap", .quiet = true), DSDN_E_INCOMPLETE, "lacks the quorum certificate");
}

/* The format is described in roles/neutral/bench_file.h.  Each record registers a node. */
static void write_bench_file(const char *name)
{
    enum { RECORDS = 3, LEN = 4 + 20 + 32 + 8 + 4 + 2 };
    uint8_t bytes[64 + RECORDS * LEN] = "DSDNBEV1\1\0\0\0\x40";
    dsdn_store64(bytes + 16, RECORDS);
    dsdn_store64(bytes + 32, sizeof bytes - 64);
    for (size_t i = 0; i < RECORDS; i++) {
        uint8_t *record = bytes + 64 + i * LEN;
        dsdn_store32(record, LEN - 4);
        record[4] = record[5] = 1;
        dsdn_store64(record + 8, i);
        dsdn_store64(record + 16, 1800000000000 + i);
        record[24] = (uint8_t)(i + 1);
    }
    spew(name, bytes, sizeof bytes);
}

static void a_bench_file_comes_back_byte_for_byte(void **state)
{
    (void)state;
    write_bench_file("bench");
    fails(audit_import, ON("bench", .quiet = true), DSDN_E_USAGE, "requires -o");
    stop_after = 1;
    fails(audit_import, ON("bench", .output = "neutral"), DSDN_E_INTERRUPTED, "nothing was saved");
    succeeds(audit_import, ON("bench", .output = "neutral"));
    notes("neutral: 3 events in 1 batch, ");
    succeeds(audit_import, ON("bench", .output = "neutral", .per_batch = 2, .force = true, .quiet = true));
    assert_string_equal(last.err, "");
    succeeds(audit_export, ON("neutral", .output = "back.bin"));
    assert_true(same_files("bench", "back.bin"));
    const struct refused rows[] = {
        {ON("neutral", .output = "back.bin"), DSDN_E_EXISTS, ""},
        {ON("neutral", .output = "back.bin", .force = true), DSDN_OK, ""},
        {ON("neutral", .output = "x.bin", .from = "seq:1"), DSDN_E_USAGE, "contains the whole log"},
        {ON("neutral", .output = "x.bin", .to = "seq:0"), DSDN_E_USAGE, "contains the whole log"},
        {ON("neutral", .output = "start", .to = "seq:0"), DSDN_OK, ""},
        {ON("neutral", .output = "end", .from = "seq:1"), DSDN_OK, ""},
        {ON("start", .output = "x.bin"), DSDN_E_INCOMPLETE, "has 2 events, but the bench file had 3"},
        {ON("end", .output = "x.bin"), DSDN_E_CHAIN, "does not follow"},
        {ON("log", .output = "log.bin"), DSDN_OK, ""},
    };
    all_fail(audit_export, rows);
    assert_true(same_files("log", "log.bin"));
    stop_after = 1;
    fails(audit_export, ON("neutral", .output = "x.bin"), DSDN_E_INTERRUPTED, "nothing was saved");
    assert_false(exists("x.bin"));

    succeeds(audit_replay, SIGNED("neutral", .verify = true, .digest = true, .json = true));
    const char *line = formatted("digest:       %s\n", json_string_value(member("digest")));
    succeeds(audit_replay, ON("neutral", .digest = true));
    says(line);
    succeeds(audit_replay, ON("start", .digest = true));
    omits(line);
    fails(audit_replay, ON("neutral", .receipts = true), DSDN_E_USAGE, "requires a DSDN log");
    fails(audit_replay, ON("neutral", .verify = true, .reexecute = true, .objects = "tmp"), DSDN_E_USAGE,
          "requires a DSDN log");
    fails(audit_query, SIGNED("neutral", .view = "parameters"), DSDN_E_USAGE, "has catalogue neutral");
    succeeds(audit_whatif, SIGNED("neutral", .without = {{"0"}, 1}));
    says("only in a");
    succeeds(audit_why, SIGNED("neutral", .table = "node", .key = hex((uint8_t[32]){3}), .format = "story"));
    says("1.0.0");
    succeeds(audit_report, SIGNED("neutral", .json = true));
    has_number("run.events", 3);
}

/* ---- saved progress ---- */

static void resume_with(const json_t *saved, const char *key, const char *value, int code)
{
    json_t *changed = json_deep_copy(saved);
    assert_int_equal(json_object_set_new(changed, key, json_loads(value, JSON_DECODE_ANY, NULL)), 0);
    char text[4096];
    uint8_t seal[32];
    const size_t len = json_dumpb(changed, text, sizeof text, JSON_COMPACT) - 1;
    assert_in_range(len, 1, sizeof text - 100);
    dsdn_sha256(text, len, seal);
    (void)snprintf(text + len, sizeof text - len, ",\"sha256\":\"%.64s\"}\n", hex(seal));
    spew_private("progress/progress.json", text);
    json_decref(changed);
    fails(audit_replay, ON("log", .hashes = true, .state = "progress", .resume = true), code, "");
}

static void every_member_of_saved_progress_is_checked(void **state)
{
    static const char *const malformed[][2] = {
        {"before", "[\"1\"]"},
        {"before", "[{\"code\":\"1\",\"count\":\"1\"}]"},
        {"before", "[{\"outcome\":\"1\",\"code\":\"1\"}]"},
        {"before", "[{\"outcome\":\"256\",\"code\":\"1\",\"count\":\"1\"}]"},
        {"roots", "[{\"root\":\"" ZEROS "\"}]"},
        {"roots", "[{\"seq\":\"1\",\"root\":\"00\"}]"},
        {"unverified", "[{\"to\":\"1\",\"why\":\"why\"}]"},
        {"unverified", "[{\"from\":\"1\",\"why\":\"why\"}]"},
        {"unverified", "[{\"from\":\"1\",\"to\":\"1\"}]"},
    };
    const char *key;
    json_t *value;
    (void)state;
    stop_after = 3;
    fails(audit_replay, ON("log", .state = "no/such"), DSDN_E_NOT_FOUND, "directory for saved progress");
    stop_after = 3;
    fails(audit_replay, ON("log", .hashes = true, .state = "progress"), DSDN_E_INTERRUPTED,
          "progress is saved");
    json_t *saved = json_load_file("progress/progress.json", 0, NULL);
    assert_int_equal(json_object_del(saved, "sha256"), 0);
    json_object_foreach(saved, key, value) resume_with(saved, key, "null", DSDN_E_MALFORMED);
    resume_with(saved, "next", "\"1\"", DSDN_E_ROOT);
    for (size_t i = 0; i < COUNT(malformed); i++)
        resume_with(saved, malformed[i][0], malformed[i][1], DSDN_E_MALFORMED);
    resume_with(saved, "checks", "\"0\"", DSDN_E_USAGE);
    resume_with(saved, "root_every", "\"1\"", DSDN_E_USAGE);
    resume_with(saved, "last_root", "\"" ZEROS "\"", DSDN_E_ROOT);
    resume_with(saved, "unverified", "[{\"from\":\"1\",\"to\":\"2\",\"why\":\"why\"}]", DSDN_OK);
    says("unverified:   1..2: why\n");
    assert_int_equal(mkdir("progress", 0777), 0);
    resume_with(saved, "release", "\"0.0.1\"", DSDN_OK);
    notes("starting again");
    json_decref(saved);
}

/* ---- audit logs ---- */

static void an_audit_log_may_have_a_single_batch(void **state)
{
    (void)state;
    succeeds(audit_audit, SIGNED("log", .from = "seq:4", .to = "seq:4"));
    says("\"first_batch\":4}\n{\"record\":0,\"batch\":4,");
    assert_int_equal(count_of(last.out, "\n"), 2);
    spew_private("single", last.out);
    succeeds(audit_audit, SIGNED_TWO("single", "log", .to = "seq:4"));
    succeeds(audit_audit, SIGNED_TWO("single", "log", .to = "seq:3"));
    says("batches:  none\n");
    fails(audit_audit, SIGNED_TWO("single", "log", .to = "seq:2"), DSDN_E_INCOMPLETE, "the range ends before that");
    copy_batches("log", "four", 4);
    fails(audit_audit, SIGNED_TWO("single", "four", .to = "seq:4"), DSDN_E_INCOMPLETE,
          "ends before batch 4, so the file could not be checked from line 2");
}

static void a_foreign_line_is_shown_escaped_and_shortened(void **state)
{
    char text[4096];
    (void)state;
    succeeds(audit_audit, SIGNED("log", .to = "seq:0"));
    const char *record = strchr(last.out, '\n') + 1;
    const char *header = formatted("%.*s", (int)(record - last.out), last.out);
    spew("prefix", (const uint8_t *)formatted("%s%.20s\n", header, record), strlen(header) + 21);
    fails(audit_audit, SIGNED_TWO("prefix", "log", .quiet = true), DSDN_E_CHAIN, "altered in line 2");
    for (int longer = 0; longer < 2; longer++) {
        (void)snprintf(text, sizeof text, "%s\x1f ~\x7f%01996d%s\n", header, 7, longer ? "8" : "");
        spew_private("foreign", text);
        fails(audit_audit, SIGNED_TWO("foreign", "log", .quiet = true), DSDN_E_CHAIN, "altered in line 2");
        says("found:    \\x1f ~\\x7f00");
        says(longer ? "007...\n" : "007\n");
    }
}

static void a_dash_is_standard_input_or_output(void **state)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    int saved = dup(STDIN_FILENO), log = open("log", O_RDONLY | O_CLOEXEC);
    FILE *out = fopen("events", "we");
    (void)state;
    assert_int_equal(dup2(log, STDIN_FILENO), STDIN_FILENO);
    int rc =
        audit_replay(&ON("-", .events_out = "-", .root_every = 1, .jobs = 1, .out = out, .err = out), &error);
    assert_false(fclose(out) || close(log) || (saved >= 0 && (dup2(saved, STDIN_FILENO) || close(saved))));
    assert_int_equal(rc, DSDN_OK);
    assert_int_equal(count_of(file_text("events"), "{\"kind\":\"root\""), BATCHES);
}

static void a_report_that_cannot_be_flushed_is_a_failure(void **state)
{
    const struct audit_options rows[] = {ON("log", .json = true),
                                         SIGNED("log", .verify = true, .sample = 1, .checkpoints = "log.d"),
                                         SIGNED_TWO("flushed", "log", .json = true)};
    (void)state;
    succeeds(audit_audit, SIGNED("log", .quiet = true));
    spew_private("flushed", last.out);
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct audit_options o = rows[i];
        struct dsdn_error error = DSDN_ERROR_INIT;
        o.out = o.err = fopen("/dev/full", "we");
        o.jobs = 1;
        assert_int_equal((o.arguments.cnt == 2 ? audit_audit : audit_replay)(&o, &error), DSDN_E_NO_SPACE);
        (void)fclose(o.out);
    }
    fails(audit_capsule, SIGNED("log", .output = "no/such"), DSDN_E_NOT_FOUND, "");
    fails(audit_report, SIGNED("log", .output = "no/such"), DSDN_E_NOT_FOUND, "");
}

static void keep_step(void *self, const struct audit_step *step)
{
    if (step) *(struct audit_step *)self = *step;
}

static void each_command_reports_how_far_it_is(void **state)
{
    const struct {
        command *function;
        struct audit_options options;
        const char *last_step; /* verb, done, total and events */
    } rows[] = {
        {audit_replay, ON("log", .to = "seq:5"), "replaying 6 6 7"},
        {audit_replay, SIGNED("log", .verify = true), "verifying 12 12 16"},
        {audit_diff, TWO("log", "log", .json = true), "comparing 12 12 16"},
        {audit_whatif, SIGNED("log", .without = {{"11.0.0"}, 1}), "replaying 12 12 16"},
        {audit_query, SIGNED("log", .table = "head"), "replaying 12 12 16"},
        {audit_query, SIGNED("log", .table = "head", .at = "seq:5"), "replaying 6 6 7"},
        {audit_export, ON("log", .output = "-"), "exporting 12 12 16"},
        {audit_audit, SIGNED_TWO("checked", "log", .json = true), "checking 12 12 16"},
        {audit_generate, OPTIONS(.seed = 1, .events = 5, .output = "-"), "generating 5 5 5"},
        {audit_inspect, SIGNED("log", .output = "listed.csv"), "reading 12 12 16"},
        {audit_inspect, SIGNED("log", .force_progress = true), "reading 12 12 16"},
        {audit_inspect, SIGNED("log", .output = "-"), "none 0 0 0"},
        {audit_why, SIGNED("log", .table = "head", .key = "0", .force_progress = true), "replaying 12 12 16"},
        {audit_why, SIGNED("log", .table = "head", .key = "0", .at = "seq:5", .output = "told"),
         "replaying 6 6 7"},
        {audit_why, SIGNED("log", .table = "head", .key = "0"), "none 0 0 0"},
    };
    (void)state;
    succeeds(audit_audit, SIGNED("log", .quiet = true));
    spew_private("checked", last.out);
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct audit_step step = {.verb = "none"};
        struct audit_options o = rows[i].options;
        o.progress = keep_step;
        o.self = &step;
        o.force = o.output != NULL;
        succeeds(rows[i].function, o);
        assert_string_equal(
            formatted("%s %d %d %d", step.verb, (int)step.done, (int)step.total, (int)step.events),
            rows[i].last_step);
        if (step.total != BATCHES || rows[i].function == audit_whatif) continue;
        o.arguments.items[rows[i].function == audit_audit] = piped("log");
        succeeds(rows[i].function, o);
        assert_int_equal(step.total, rows[i].function == audit_diff ? 0 : BATCHES); /* or the pipe is copied first */
    }
}

static void an_interruption_is_noticed_in_every_phase(void **state)
{
    (void)state;
    copy_batches("log", "two", 2);
    stop_after = 5;
    fails(audit_diff, TWO("log", "two", .json = true), DSDN_E_INTERRUPTED, "");
    stop_after = 1;
    fails(audit_diff, TWO("trimmed", "two", .json = true), DSDN_E_INTERRUPTED, "");
    stop_after = BATCHES;
    fails(audit_query, SIGNED("log", .table = "head", .at = "seq:11"), DSDN_E_INTERRUPTED, "");
    stop_after = 1;
    fails(audit_export, ON("log", .output = "-"), DSDN_E_INTERRUPTED, "");
    assert_true(!last.out_len && !*last.err);
    stop_after = 7;
    succeeds(audit_inspect, SIGNED("trimmed", .follow = true, .force_progress = true));
    stop_after = 1;
    succeeds(audit_inspect, SIGNED("trimmed", .follow = true, .force_progress = true));
}

static void temporary_files_need_a_usable_tmpdir(void **state)
{
    static char long_name[8192];
    (void)state;
    memset(long_name, 'x', sizeof long_name - 1);
    fails(audit_bisect, TWO("log", long_name, .json = true), DSDN_E_USAGE, "too long");
    fails(audit_diff, TWO("log", long_name, .json = true), DSDN_E_USAGE, "too long");
    fails(audit_export, ON("log", .output = long_name), DSDN_E_USAGE, "too long");
    fails(audit_why, SIGNED("log", .table = "head", .key = "0", .batches = long_name), DSDN_E_USAGE, "too long");
    fails(audit_replay, ON("log", .verify = true, .sample = 1, .checkpoints = long_name), DSDN_E_USAGE,
          "too long");
    for (int i = 0; i < 2; i++) {
        assert_int_equal(setenv("TMPDIR", i ? long_name : "absent", 1), 0);
        int rc = run(audit_export, ON("log", .output = "-"));
        assert_int_equal(setenv("TMPDIR", sub(&work, "tmp").text, 1), 0);
        assert_int_equal(rc, i ? DSDN_E_USAGE : DSDN_E_NOT_FOUND);
    }
}

static void a_command_to_resume_is_whole_or_empty(void **state)
{
    static const char *const rows[][2] = {{"", ""}, {"ab", "ab --resume"}, {"abc", ""}};
    char text[sizeof "ab --resume"];
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        options_resume(&OPTIONS(.command_line = rows[i][0]), text, sizeof text);
        assert_string_equal(text, rows[i][1]);
    }
}

static void commands_agree_on_the_hashes_of_a_state(void **state)
{
    struct dsdn_checkpoint_info info;
    unsigned rows = 0;
    (void)state;
    assert_int_equal(dsdn_checkpoint_info(&dsdn_io_system, AFTER_4, &info, NULL), DSDN_OK);
    for (uint32_t i = 0; i < info.table_cnt; i++) rows += (unsigned)info.tables[i].rows;
    succeeds(audit_snapshot, TWO("info", AFTER_4, .json = true));
    has("",
        "{'file':'" AFTER_4 "','seq':4,'root':'%s','genesis':'%s','batch_hash':'%s','transcript':'%s','"
        "height':120,'events':6,'time_ms':14000,'rows':%u,'bytes':%u,'sha256':'%s'}",
        honest.roots[4], honest.genesis, honest.hashes[4], hex(info.transcript), rows, (unsigned)info.bytes,
        hex(info.file_hash));
    succeeds(audit_checkpoint, TWO("info", AFTER_4, .quiet = true));
    says(formatted("rows:        %u in %u tables\nbytes:       %u\n", rows, info.table_cnt,
                   (unsigned)info.bytes));
    says(formatted("transcript:  %s\nsha256:      %s\n", hex(info.transcript), hex(info.file_hash)));

    succeeds(audit_export, ON("log", .output = "hashed/"));
    assert_int_equal(rmdir("hashed/checkpoints"), 0);
    succeeds(audit_checkpoint,
             OPTIONS(.arguments = {{"import", AFTER_4, "hashed"}, 3}, .expect_root = honest.roots[4]));
    succeeds(audit_checkpoint, TWO("list", "hashed", .json = true));
    has("", "[{'seq':4,'root':'%s','bytes':%u,'verified':true,'file':'000000000004.checkpoint'}]",
        honest.roots[4], (unsigned)info.bytes);

    succeeds(audit_diff, TWO("log", "hashed", .to = "seq:4", .json = true));
    has("a", "{'source':'log','batches':5,'batch_hash':'%s','transcript':'%s','root':'%s'}", honest.hashes[4],
        hex(info.transcript), honest.roots[4]);
    says("{\"equal\":true,\"what\":\"nothing\",\"seq\":null,");
    succeeds(audit_bisect, TWO("log", "hashed", .json = true));
    says("{\"equal\":true,\"what\":\"nothing\",\"seq\":null,");
    succeeds(audit_bisect, TWO("log", "hashed", .to = "seq:4"));
    says(formatted("a: batch hash %s\nb: batch hash %s\ncomparisons: 1\n", honest.hashes[4],
                   honest.hashes[4]));
    succeeds(audit_replay, ON("log", .to = "seq:4", .json = true));
    has_string("transcript", hex(info.transcript));
    succeeds(audit_replay, ON("log", .to = "seq:4", .verbose = true));
    says(formatted("transcript:   %s\n", hex(info.transcript)));
    succeeds(audit_prove,
             SIGNED("log", .at = "seq:4", .table = "node", .key = honest.hashes[1], .output = "absence"));
    has_string("root", honest.roots[4]);
    has_string("key", honest.hashes[1]);
}

static void a_fork_after_the_start_of_a_trimmed_log_is_found(void **state)
{
    (void)state;
    const struct made fork = make_log("fork", (struct flaws){.extra = 1 << 8});
    fails(audit_bisect, TWO("trimmed", "fork", .quiet = true), DSDN_E_CHAIN, "diverge at this batch");
    says(formatted("a: batch hash %s\nb: batch hash %s\n", honest.hashes[8], fork.hashes[8]));
    spew_private("engine", formatted("#!/bin/sh\ncase $3 in\nseq:5) r=%s;;\nseq:7) exit;;\nseq:8) r=x" ZEROS
                                     ";;\n*) r=" ZEROS "\nesac\necho \"{\\\"root\\\":\\\"$r\\\"}\"\n",
                                     honest.roots[5]));
    assert_int_equal(chmod("engine", 0700), 0);
    fails(audit_bisect, TWO("trimmed", "log@engine=./engine", .to = "seq:6"), DSDN_E_ROOT,
          "diverge at this batch");
    says(formatted("a: state root %s\nb: state root " ZEROS, honest.roots[6]));
    fails(audit_bisect, TWO("log", "log@engine=./engine", .to = "seq:7"), DSDN_E_NOT_FOUND,
          "no root after batch 7");
    fails(audit_bisect, TWO("log", "log@engine=./engine", .to = "seq:8"), DSDN_E_NOT_FOUND,
          "no root after batch 8");
    fails(audit_bisect, TWO("log", "log@engine=./absent", .quiet = true), DSDN_E_NOT_FOUND,
          "cannot start the engine");
}

static void each_option_of_generate_changes_the_log(void **state)
{
#define GENERATE(...) OPTIONS(.seed = 1, .events = 60, .output = "varied", .force = true, __VA_ARGS__)
    const struct audit_options rows[] = {GENERATE(.seed = 2), GENERATE(.signatures = 100),
                                         GENERATE(.protocol = "2.0.0"), GENERATE(.families = "node")};
    (void)state;
    succeeds(audit_generate, GENERATE(.output = "usual", .quiet = true));
    assert_string_equal(last.err, "");
    for (size_t i = 0; i < COUNT(rows); i++) {
        succeeds(audit_generate, rows[i]);
        if (same_files("usual", "varied")) fail_msg("row %zu", i);
    }
    const char *remark = formatted("%s", last.err);
    succeeds(audit_replay, ON("varied", .json = true));
    assert_non_null(strstr(remark, formatted(", %d bytes before compression\n", (int)json_integer_value(member("bytes")))));
}

static void a_log_directory_is_read_without_its_index(void **state)
{
    (void)state;
    succeeds(audit_export, ON("log", .output = "unindexed/"));
    spew_private("unindexed/index/data.mdb", "damaged");
    succeeds(audit_replay, ON("unindexed", .verbose = true, .expect_root = honest.roots[11]));
    notes("unindexed: not using the index: ");
    assert_int_not_equal(run(audit_checkpoint, TWO("list", "unindexed", .json = true)), DSDN_OK);
    assert_int_equal(last.out_len, 0);
}

static void a_capsule_splits_its_archive_every_three_mebibytes(void **state)
{
    (void)state;
    spew_private("large", "no archive");
    assert_int_equal(truncate("large", 3 << 20), 0);
    FILE *file = fopen("large", "ae");
    assert_true(file && fputs("end", file) >= 0 && fclose(file) == 0);
    assert_int_equal(dsdn_error_exit(run(audit_capsule, SIGNED("large", .output = "-"))), 4);
    says("AAAA</script>\n<script type=\"application/octet-stream\" class=\"archive\">ZW5k</script>\n</html>");
    assert_int_equal(truncate("large", (256 << 20) + 1), 0);
    fails(audit_capsule, SIGNED("large", .output = "-"), DSDN_E_USAGE, "at most 256 MiB");
}

static void commands_that_read_a_log_again_refuse_a_pipe(void **state)
{
    (void)state;
    fails(audit_whatif, SIGNED(piped("log"), .without = {{"1"}, 1}), DSDN_E_USAGE, "cannot use a pipe");
    succeeds(audit_why, SIGNED(piped("log"), .event = "1.0.0")); /* it is copied, to look for proofs */
    succeeds(audit_export, ON(FIXTURE("transfer-refused"), .output = "alone")); /* not on Celestia */
    fails(audit_why, ON(piped("alone"), .event = "0.0.6"), DSDN_E_USAGE, "cannot use a pipe");
    succeeds(audit_why, ON(piped("alone"), .event = "1.0.0")); /* it was applied */
}

static void damage_is_not_the_end_of_a_log(void **state)
{
    struct stat st;
    (void)state;
    copy_file("log", "torn");
    assert_false(stat("torn", &st) || truncate("torn", st.st_size / 2));
    fails(audit_diff, TWO("log", piped("torn"), .json = true), DSDN_E_TRUNCATED, "");
}

static void only_a_mistaken_name_gets_a_hint(void **state)
{
    (void)state;
    fails(audit_replay, ON("MainNet", .json = true), DSDN_E_NOT_FOUND, "no network of that name is installed");
    fails(audit_replay, ON("log", .genesis = formatted("%64s", "")), DSDN_E_NOT_FOUND, "No such file");
}

static void a_terminal_gets_a_story_and_no_archive(void **state)
{
    enum format format;
    bool people;
    (void)state;
    succeeds(audit_export, ON("log", .output = "/dev/null"));
    notes("/dev/null: batches 0 to 11");
    struct audit_options o = ON("log", .output = "-", .out = fopen("/dev/ptmx", "r+e"));
    if (!o.out) skip_without("pseudo-terminals");
    assert_int_equal(audit_export(&o, &last.error), DSDN_E_USAGE);
    assert_true(!why_format(&o, &format, &people, NULL) && people);
    o.output = "story";
    assert_true(!why_format(&o, &format, &people, NULL) && !people);
    (void)fclose(o.out);
}

int test_outputs(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_force_replaces_a_file),
        cmocka_unit_test(a_report_that_cannot_be_written_is_a_failure),
        cmocka_unit_test(the_file_of_a_failed_audit_is_mentioned),
        cmocka_unit_test(a_capsule_has_the_archive_and_its_report),
        cmocka_unit_test(a_report_lists_each_outage_or_says_that_it_cannot),
        cmocka_unit_test(certified_batches_join_in_any_order_and_the_oldest_make_room),
        cmocka_unit_test(a_capsule_is_refused_if_its_proofs_do_not_fit),
        cmocka_unit_test(the_report_has_the_hashes_that_were_asked_for),
        cmocka_unit_test(checkpoints_are_listed_as_text),
        cmocka_unit_test(each_mistake_has_its_message),
        cmocka_unit_test(a_log_without_batches_has_the_state_of_the_genesis),
        cmocka_unit_test(the_log_of_a_daemon_or_home_is_found),
        cmocka_unit_test(a_derived_log_is_canonical_and_temporary),
        cmocka_unit_test(certificates_survive_every_kind_of_copy),
        cmocka_unit_test(a_bench_file_comes_back_byte_for_byte),
        cmocka_unit_test(every_member_of_saved_progress_is_checked),
        cmocka_unit_test(an_audit_log_may_have_a_single_batch),
        cmocka_unit_test(a_foreign_line_is_shown_escaped_and_shortened),
        cmocka_unit_test(a_dash_is_standard_input_or_output),
        cmocka_unit_test(a_report_that_cannot_be_flushed_is_a_failure),
        cmocka_unit_test(each_command_reports_how_far_it_is),
        cmocka_unit_test(an_interruption_is_noticed_in_every_phase),
        cmocka_unit_test(temporary_files_need_a_usable_tmpdir),
        cmocka_unit_test(a_command_to_resume_is_whole_or_empty),
        cmocka_unit_test(commands_agree_on_the_hashes_of_a_state),
        cmocka_unit_test(a_fork_after_the_start_of_a_trimmed_log_is_found),
        cmocka_unit_test(each_option_of_generate_changes_the_log),
        cmocka_unit_test(a_log_directory_is_read_without_its_index),
        cmocka_unit_test(a_capsule_splits_its_archive_every_three_mebibytes),
        cmocka_unit_test(commands_that_read_a_log_again_refuse_a_pipe),
        cmocka_unit_test(damage_is_not_the_end_of_a_log),
        cmocka_unit_test(only_a_mistaken_name_gets_a_hint),
        cmocka_unit_test(a_terminal_gets_a_story_and_no_archive),
        cmocka_unit_test(no_temporary_file_is_left),
    };
    return cmocka_run_group_tests_name("outputs", tests, set_up, rig_close);
}
