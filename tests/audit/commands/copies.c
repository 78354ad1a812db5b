/* The commands that write files: export, generate, checkpoint and cosign; and the policy for cosignatures. */
#include "tests/audit/commands/rig.h"

#include "products/audit/questions/audit_log.h"
#include "products/audit/check/cosignature.h"
#include "products/audit/derive/index_copy.h"
#include "products/audit/check/scan.h"
#include "products/audit/derive/source.h"
#include "log/hash.h"
#include "log/key_file.h"

#define VERB(verb, argument, ...)  OPTIONS(.arguments = {{verb, argument}, 2}, __VA_ARGS__)
#define CREATING(source, ...)      VERB("create", source, .require = "authorised", __VA_ARGS__)
#define CHECKING(file, source, ...) VERB(file, source, .require = "authorised", __VA_ARGS__)
#define IMPORTING(file, dir, ...) OPTIONS(.arguments = {{"import", file, dir}, 3}, __VA_ARGS__)

/* ---- export ---- */

static void holds(const char *name, uint64_t first, uint64_t count)
{
    struct input input;
    struct audit_options o = OPTIONS(.quiet = true);
    assert_int_equal(input_open_copy(&input, name, &o, &last.error), DSDN_OK);
    assert_int_equal(input.source->first, first);
    assert_int_equal(input.source->count, count);
    assert_int_equal(input_check(&input, &last.error), DSDN_OK);
    input_close(&input);
}

static void export_copies_the_range(void **state)
{
    static const struct {
        const char *from, *to;
        unsigned first, last;
    } rows[] = {{"genesis", NULL, 0, 11}, {"seq:11", NULL, 11, 11},         {"seq:3", "seq:3", 3, 3},
                {NULL, "time:12999", 0, 2}, {"seq:1", "time:13000", 1, 3}, {"height:110", "height:120", 2, 5}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        succeeds(audit_export, ON("log", .from = rows[i].from, .to = rows[i].to, .output = "part", .force = true));
        assert_string_equal(last.err, formatted("part: batches %u to %u\n", rows[i].first, rows[i].last));
        holds("part", rows[i].first, rows[i].last + 1 - rows[i].first);
    }
    succeeds(audit_export, ON(piped("log"), .from = "seq:5", .output = "part", .force = true, .quiet = true));
    assert_string_equal(last.err, "");
    holds("part", 5, 7);
}

static void a_failed_export_leaves_nothing(void **state)
{
    static const char *const outputs[] = {"never", "never/"};
    (void)state;
    succeeds(audit_export, ON("log", .from = "seq:5", .output = "from5"));
    for (size_t i = 0; i < COUNT(outputs); i++) {
        const struct refused rows[] = {
            {ON("log", .output = outputs[i], .to = "seq:12"), DSDN_E_NOT_FOUND, "batch 12 is not in the source"},
            {ON("log", .output = outputs[i], .from = "seq:12"), DSDN_E_NOT_FOUND, "batch 12 is not in the source"},
            {ON("from5", .output = outputs[i], .from = "seq:4"), DSDN_E_NOT_FOUND, "batch 4 is not in the source"},
            {ON("from5", .output = outputs[i], .to = "seq:4"), DSDN_E_NOT_FOUND, "is not in the source"},
            {ON("log", .output = outputs[i], .from = "seq:5", .to = "seq:4"), DSDN_E_USAGE, "--from is after --to"},
            {ON("log", .output = outputs[i], .to = "time:9999"), DSDN_E_INCOMPLETE, "nothing to export"},
            {ON("log", .output = outputs[i], .from = "tip"), DSDN_E_USAGE, "--from expects"},
            {ON("log", .output = NULL), DSDN_E_USAGE, "requires -o"},
        };
        all_fail(audit_export, rows);
        assert_false(exists("never") || exists("never.partial"));
    }
}

/* Batches below `cut` are those of "log", and the others are those of `other`.  Each batch has a proof and a loser before it. */
static void join_logs(const char *name, const char *other, uint64_t cut)
{
    struct dsdn_source *sources[2];
    struct dsdn_archive_writer *w;
    struct dsdn_buffer buffer = {0};
    struct dsdn_record record;
    for (int i = 0; i < 2; i++) assert_int_equal(dsdn_archive_open(&dsdn_io_system, i ? other : "log", 0, &sources[i], NULL), DSDN_OK);
    struct dsdn_archive_options options = {.genesis = sources[0]->genesis, .unchecked = cut < BATCHES};
    assert_int_equal(dsdn_archive_create(&dsdn_io_system, name, &options, &w, NULL), DSDN_OK);
    for (uint64_t s = 0; s < BATCHES; s++) {
        assert_int_equal(dsdn_source_seek(sources[s >= cut], s, NULL), DSDN_OK);
        assert_int_equal(dsdn_source_next(sources[s >= cut], &buffer, &record, NULL), DSDN_OK);
        if (cut == BATCHES) /* only a copy passes over proofs that are none */
            assert_int_equal(dsdn_archive_append_blob(w, DSDN_ARCHIVE_PROOF, 100 + s, (const uint8_t *)"proof", 5, NULL), DSDN_OK);
        assert_int_equal(dsdn_archive_append_blob(w, DSDN_ARCHIVE_LOSER, s, (const uint8_t *)"loser", 5, NULL), DSDN_OK);
        assert_int_equal(dsdn_archive_append(w, record.batch, record.len, NULL), DSDN_OK);
    }
    if (cut == BATCHES) assert_int_equal(dsdn_archive_append_blob(w, DSDN_ARCHIVE_PROOF, 200, (const uint8_t *)"last", 4, NULL), DSDN_OK);
    assert_int_equal(dsdn_archive_finish(w, NULL, NULL), DSDN_OK);
    dsdn_archive_writer_close(w);
    for (int i = 0; i < 2; i++) dsdn_source_close(sources[i]);
    dsdn_buffer_free(&buffer);
}

static void scan_gives(const char *name, const int codes[BATCHES])
{
    const struct audit_options o = OPTIONS(.quiet = true);
    struct input input;
    struct scan scan;
    struct dsdn_record record;
    assert_int_equal(input_open_copy(&input, name, &o, &last.error), DSDN_OK);
    assert_int_equal(scan_open(&scan, &input, DSDN_CHECK_BODY | DSDN_CHECK_SIGNATURES, &o, NULL), DSDN_OK);
    for (unsigned s = 0; s < BATCHES; s++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        assert_int_equal(scan_next(&scan, &record, &error), codes[s]);
        assert_true(!codes[s] || (error.sequence == s && strcmp(error.file, name) == 0));
    }
    assert_int_equal(scan_next(&scan, &record, NULL), DSDN_E_INCOMPLETE);
    scan_close(&scan);
    input_close(&input);
}

static void export_checks_the_chain(void **state)
{
    (void)state;
    make_log("fork", (struct flaws){.extra = 1 << 2});
    make_log("foreign", (struct flaws){.other_network = true});
    join_logs("broken", "fork", 5);
    join_logs("mixed", "foreign", 5);
    fails(audit_export, ON("broken", .output = "never/"), DSDN_E_CHAIN, "does not follow the one before it");
    assert_int_equal(last.error.sequence, 5);
    fails(audit_export, ON("mixed", .output = "never/"), DSDN_E_WRONG_GENESIS, "another genesis");
    assert_false(exists("never") || exists("never.partial"));
    make_log("early", (struct flaws){.signature = 1 << 7, .extra = 1});
    join_logs("rejoined", "early", 5);
    scan_gives("rejoined", (const int[BATCHES]){[5] = DSDN_E_CHAIN, [7] = DSDN_E_SIGNATURE});

    make_log("unsigned", (struct flaws){.signature = 1 << 1});
    succeeds(audit_export, ON("unsigned", .output = "signatures-are-not-checked"));
}

static const char *blob_keys(const char *name, enum dsdn_archive_kind kind)
{
    static char keys[256];
    struct dsdn_source *source;
    struct dsdn_buffer buffer = {0};
    struct dsdn_archive_blob blob;
    uint64_t cursor = 0;
    char *end = keys;
    *end = 0;
    assert_int_equal(dsdn_archive_open(&dsdn_io_system, name, 0, &source, NULL), DSDN_OK);
    while (!dsdn_archive_blob_next(source, &cursor, 1u << kind, &buffer, &blob, NULL)) end += sprintf(end, " %u", (unsigned)blob.key);
    dsdn_source_close(source);
    dsdn_buffer_free(&buffer);
    return keys;
}

static void export_keeps_all_proofs_and_the_losers_of_its_range(void **state)
{
    static const char proofs[] = " 100 101 102 103 104 105 106 107 108 109 110 111 200";
    (void)state;
    join_logs("rich", "log", BATCHES);
    succeeds(audit_export, ON("rich", .output = "whole"));
    assert_string_equal(blob_keys("whole", DSDN_ARCHIVE_PROOF), proofs);
    assert_string_equal(blob_keys("whole", DSDN_ARCHIVE_LOSER), " 0 1 2 3 4 5 6 7 8 9 10 11");
    succeeds(audit_export, ON("rich", .output = "middle", .from = "seq:3", .to = "seq:5"));
    assert_string_equal(blob_keys("middle", DSDN_ARCHIVE_LOSER), " 3 4 5");
    assert_memory_equal(blob_keys("middle", DSDN_ARCHIVE_PROOF), proofs, 6 * 4);
}

static void a_directory_knows_the_ordinal_of_its_first_event(void **state)
{
    static const struct {
        const char *source, *from, *output;
        uint64_t first_event;
    } rows[] = {{"log", "seq:3", "third/", 4}, {"third", "seq:8", "eighth/", 11}, {"third", NULL, "again/", 4}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct dsdn_store *store;
        struct dsdn_store_info info;
        succeeds(audit_export, ON(rows[i].source, .from = rows[i].from, .output = rows[i].output));
        assert_int_equal(dsdn_store_open(rows[i].output, NULL, &store, NULL, NULL), DSDN_OK);
        dsdn_store_info(store, &info);
        dsdn_store_close(store);
        assert_int_equal(info.first_event, rows[i].first_event);
    }
}

static void nothing_is_replaced_unasked(void **state)
{
    (void)state;
    spew_private("taken", "mine");
    fails(audit_export, ON("log", .output = "taken"), DSDN_E_EXISTS, "");
    spew_private("free.partial", "mine");
    fails(audit_export, ON("log", .output = "free"), DSDN_E_EXISTS, "");
    assert_string_equal(file_text("free.partial"), "mine");
    succeeds(audit_export, ON("log", .output = "free", .force = true));
    assert_true(same_files("free", "log") && !exists("free.partial"));

    assert_int_equal(mkdir("full", 0777), 0);
    spew_private("full/notes", "mine");
    fails(audit_export, ON("log", .output = "full", .force = true), DSDN_E_EXISTS, "not empty");
    assert_int_equal(scratch_count("full"), 1);
    assert_int_equal(unlink("full/notes"), 0);
    succeeds(audit_export, ON("log", .output = "full"));
    holds("full", 0, BATCHES);
}

static void an_archive_can_go_to_standard_output(void **state)
{
    (void)state;
    succeeds(audit_export, ON("log", .output = "-"));
    spew("printed", (const uint8_t *)last.out, last.out_len);
    assert_true(same_files("printed", "log"));
    notes("standard output: batches 0 to 11");
    fails(audit_export, ON("log", .output = "-", .to = "seq:12"), DSDN_E_NOT_FOUND, "");
    assert_int_equal(last.out_len, 0);
    fails(audit_export, ON("log", .output = "-", .resume = true), DSDN_E_USAGE, "--resume needs a file");
    fails(audit_export, ON("log", .output = "dir/", .resume = true), DSDN_E_USAGE, "--resume works with an archive");
}

/* An unfinished archive keeps only whole frames of a megabyte. */
static void an_interrupted_export_continues_to_the_same_bytes(void **state)
{
    (void)state;
    succeeds(audit_generate, OPTIONS(.seed = 1, .events = 16000, .per_batch = 1000, .signatures = 1, .families = "node,chunk", .output = "long"));
    stop_after = 1;
    fails(audit_export, ON("long", .output = "copy", .command_line = "export"), DSDN_E_INTERRUPTED, "");
    notes("resume with: export --resume\n");
    stop_after = 15;
    fails(audit_export, ON("long", .output = "copy", .resume = true), DSDN_E_INTERRUPTED, "");
    struct stat partial;
    assert_true(stat("copy.partial", &partial) == 0 && partial.st_size > 100000);
    succeeds(audit_export, ON("long", .output = "copy", .resume = true));
    assert_true(same_files("copy", "long") && !exists("copy.partial"));
}

static void an_avail_source_needs_the_genesis_of_such_a_network(void **state)
{
    (void)state;
    fails(audit_export, ON("avail:", .output = "never"), DSDN_E_USAGE, "requires --genesis");
    fails(audit_export, ON("avail:", .output = "never", .genesis = "log.json"), DSDN_E_USAGE, "not on Avail");
}

static void generate_needs_all_of_its_arguments(void **state)
{
    const struct refused rows[] = {
        {OPTIONS(.events = 10, .output = "never"), DSDN_E_USAGE, "generate requires"},
        {OPTIONS(.seed = 0, .output = "never"), DSDN_E_USAGE, "generate requires"},
        {OPTIONS(.seed = 0, .events = 10), DSDN_E_USAGE, "generate requires"},
        {OPTIONS(.seed = 0, .events = 10, .output = "never", .protocol = "two"), DSDN_E_USAGE, "--protocol expects"},
        {OPTIONS(.seed = 0, .events = 10, .output = "never", .protocol = "99.0.0"), DSDN_E_UPGRADE_REQUIRED, ""},
        {OPTIONS(.seed = 0, .events = 25, .per_batch = 10, .output = "made"), DSDN_OK, ""},
    };
    (void)state;
    all_fail(audit_generate, rows);
    notes("made: 25 events in 3 batches, ");
    notes(" bytes before compression\n");
}

/* ---- checkpoints ---- */

static void a_checkpoint_describes_its_state(void **state)
{
    size_t len;
    (void)state;
    succeeds(audit_checkpoint, CREATING("log", .at = "seq:8", .output = "eight", .json = true));
    assert_true(same_files("eight", AFTER_8));
    free(slurp("eight", &len));
    succeeds(audit_checkpoint, VERB("info", "eight", .json = true));
    has_number("seq", 8);
    has_string("root", honest.roots[8]);
    has_string("genesis", honest.genesis);
    has_string("batch_hash", honest.hashes[8]);
    has_number("height", 140);
    has_number("events", 12);
    has_number("time_ms", 18000);
    has_number("bytes", len);
    succeeds(audit_snapshot, VERB("info", "eight", .quiet = true));
    says("after batch: 8\nheight:      140\nevents:      12\n");
    says(formatted("root:        %s\ngenesis:     %s\nbatch hash:  %s\n", honest.roots[8], honest.genesis, honest.hashes[8]));
    says("valid: the checksums and the root match the rows\n");

    succeeds(audit_checkpoint, CREATING("log", .at = "seq:8", .output = "-"));
    assert_int_equal(last.out_len, len);
    notes("after batch: 8\n");
    fails(audit_checkpoint, CREATING("log", .output = "eight"), DSDN_E_EXISTS, "");
    fails(audit_checkpoint, CREATING("log", .at = "seq:12", .output = "-"), DSDN_E_NOT_FOUND, "batch 12 is not in the source");
}

static void a_checkpoint_must_have_the_expected_root(void **state)
{
    const struct refused rows[] = {
        {VERB("info", AFTER_8, .expect_root = honest.roots[4]), DSDN_E_ROOT, honest.roots[8]},
        {VERB("info", AFTER_8, .expect_root = "1"), DSDN_E_USAGE, "--expect-root"},
        {CREATING("log", .output = "expected", .expect_root = honest.roots[8]), DSDN_E_ROOT,
         honest.roots[11]},
        {CREATING("log", .output = "expected", .expect_root = "1"), DSDN_E_USAGE, "--expect-root"},
    };
    (void)state;
    all_fail(audit_checkpoint, rows);
    succeeds(audit_checkpoint, CREATING("log", .output = "expected", .expect_root = honest.roots[11]));
    succeeds(audit_checkpoint, VERB("info", "expected", .expect_root = honest.roots[11]));
    flip("expected", -33);
    assert_int_equal(
        dsdn_error_exit(run(audit_checkpoint, VERB("info", "expected", .expect_root = honest.roots[11]))), 4);
}

static void an_option_that_has_no_effect_is_refused(void **state)
{
    const struct {
        command *function;
        struct audit_options options;
        const char *ignored;
    } rows[] = {
        {audit_export, ON("log", .output = "warned/", .trusted_state = "x"), "--trusted-state"},
        {audit_export, ON("log", .output = "warned/"), NULL},
        {audit_prove, SIGNED("warned", .table = "head", .key = "0", .output = "row", .timeout = 5), "--timeout"},
        {audit_prove, SIGNED("warned", .table = "head", .key = "0", .output = "row"), NULL},
        {audit_prove, OPTIONS(.check = "row", .root = honest.roots[11], .genesis = "log.json"), NULL},
        {audit_checkpoint, VERB("list", "warned", .trusted_header = "node", .quiet = true), "--trusted-header"},
        {audit_checkpoint, VERB("info", AFTER_4, .trusted_state = "x"), "--trusted-state"},
        {audit_checkpoint, IMPORTING(AFTER_4, "warned", .expect_root = honest.roots[4], .genesis = "log.json"), NULL},
        {audit_replay, ON("log", .timeout = 5), "--timeout"},
        {audit_checkpoint, VERB("info", AFTER_4, .timeout = 5), "--timeout"},
        {audit_checkpoint, CREATING("log", .output = "unwarned", .genesis = "log.json"), NULL},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        if (rows[i].ignored)
            fails(rows[i].function, rows[i].options, DSDN_E_USAGE, formatted("%s has no effect", rows[i].ignored));
        else
            succeeds(rows[i].function, rows[i].options);
        assert_int_equal(count_of(last.err, "warning"), 0);
    }
    fails(audit_checkpoint, VERB("list", "warned", .expect_root = ZEROS), DSDN_E_INCOMPLETE, "--expect-root was not compared");
    fails(audit_checkpoint, IMPORTING(AFTER_4, "warned", .expect_root = honest.roots[4], .witness = {{"x"}, 1}), DSDN_E_INCOMPLETE,
          "--witness was not compared");
}

static void only_a_snapshot_is_read_to_its_end(void **state)
{
    (void)state;
    copy_file(AFTER_8, "worn");
    flip("worn", -33);
    succeeds(audit_checkpoint, VERB("info", "worn", .quiet = true));
    fails(audit_snapshot, VERB("info", "worn", .quiet = true), DSDN_E_CHECKSUM, "invalid snapshot: ");
    assert_string_equal(last.out, "");
    fails(audit_snapshot, VERB("info", "nothing", .quiet = true), DSDN_E_NOT_FOUND, "");
}

static void an_import_must_fit_the_log(void **state)
{
    (void)state;
    make_log("rival", (struct flaws){.extra = 1 << 2});
    make_log("strange", (struct flaws){.other_network = true});
    succeeds(audit_export, ON("log", .to = "seq:7", .output = "into/"));
    copy_file(AFTER_4, "torn");
    flip("torn", -33);
    const struct refused rows[] = {
        {IMPORTING("strange.d/000000000004.checkpoint", "into", .json = true), DSDN_E_WRONG_GENESIS, "another network"},
        {IMPORTING("rival.d/000000000004.checkpoint", "into", .json = true), DSDN_E_CHAIN, "a different batch"},
        {IMPORTING(AFTER_8, "into", .expect_root = honest.roots[8]), DSDN_E_NOT_FOUND, ""},
        {IMPORTING(AFTER_4, "into", .expect_root = honest.roots[5]), DSDN_E_ROOT, ""},
        {IMPORTING("torn", "into", .expect_root = honest.roots[4]), DSDN_E_CHECKSUM, ""},
        {VERB("import", AFTER_4, .json = true), DSDN_E_USAGE, "takes 2 arguments"},
        {VERB("list", "into", .cosigners = "x"), DSDN_E_USAGE, "--cosigners applies only"},
        {CREATING("into", .cosignatures = "x"), DSDN_E_USAGE, "--cosigners applies only"},
        {VERB("remove", "into", .json = true), DSDN_E_USAGE, "expects create, import, list or info"},
        {VERB("list", "into", .json = true), DSDN_OK, ""},
    };
    all_fail(audit_checkpoint, rows);
    has("", "[]");
}

static void only_a_verified_checkpoint_shortens_a_replay(void **state)
{
    (void)state;
    succeeds(audit_export, ON("log", .output = "listed/"));
    succeeds(audit_checkpoint, IMPORTING("log.d/000000000000.checkpoint", "listed", .expect_root = honest.roots[0]));
    succeeds(audit_checkpoint, IMPORTING(AFTER_4, "listed", .expect_root = honest.roots[4]));
    fails(audit_checkpoint, IMPORTING(AFTER_8, "listed", .quiet = true), DSDN_E_UNVERIFIED, "imported as unverified");
    succeeds(audit_checkpoint, VERB("list", "listed", .json = true));
    assert_int_equal(json_array_size(last.json), 3);
    for (int i = 0; i < 3; i++) {
        has_number(formatted("%d.seq", i), 8 - 4 * i);
        has_string(formatted("%d.root", i), honest.roots[8 - 4 * i]);
        has(formatted("%d.verified", i), i ? "true" : "false");
    }
    assert_true(same_files("listed/checkpoints/000000000004.checkpoint", AFTER_4));

    static const struct {
        const char *from;
        int start; /* the batch of the checkpoint */
    } rows[] = {{"seq:4", 0}, {"seq:5", 4}, {"seq:10", 4}};
    for (size_t i = 0; i < COUNT(rows); i++) {
        succeeds(audit_replay, ON("listed", .from = rows[i].from, .hashes = true, .json = true));
        has_string("anchor.checkpoint", honest.roots[rows[i].start]);
        succeeds(audit_replay, SIGNED("listed", .from = rows[i].from, .verify = true, .json = true));
        has("anchor.checkpoint", "null");
    }
    succeeds(audit_replay, SIGNED("listed", .verify = true, .json = true));
    has("anchor.checkpoint", "null");
}

static void a_copy_of_the_index_outlives_its_files(void **state)
{
    struct dsdn_store *store;
    struct dsdn_index *copy;
    struct dsdn_checkpoint_row row;
    (void)state;
    make_trimmed("shared");
    assert_int_equal(dsdn_store_open("shared", NULL, &store, NULL, NULL), DSDN_OK);
    assert_int_equal(index_copy_open("shared", store, &copy, &last.error), DSDN_OK);
    assert_int_equal(scratch_count("tmp"), 0);
    assert_int_equal(dsdn_index_checkpoint_at_or_below(copy, 99, &row, NULL), DSDN_OK);
    assert_int_equal(row.sequence, 4);
    dsdn_index_close(copy);
    assert_int_equal(index_copy_open("tmp", store, &copy, &last.error), DSDN_E_NOT_FOUND);
    dsdn_store_close(store);
}

/* ---- cosignatures ---- */

static const char *public_hex(uint8_t number)
{
    return hex(key_of(number).public_key);
}

static int parse_policy(struct cosigners *c, const char *text)
{
    *c = (struct cosigners){0};
    last.error = (struct dsdn_error)DSDN_ERROR_INIT;
    return cosigners_parse_policy(c, text, strlen(text), &last.error);
}

static void a_policy_is_read_strictly(void **state)
{
    static const char *const rows[][2] = {
        {"threshold 1\nthreshold 1\n", "line 3: the threshold is given twice"},
        {"assurance included\nassurance included\n", "line 3: the assurance is given twice"},
        {"assurance none\n", "line 2: the assurance must be"},
        {"threshold 1x\n", "from 1 to 256"},
        {"level included\n", "line 2: expected `threshold K`"},
        {"threshold 1\r\n1 2 3 4 5 6 7 8 9\n", "line 3: expected `threshold K`"},
        {"threshold 257\n", "from 1 to 256"},
        {"threshold 256\nassurance included", "the threshold is 256, but the file lists 1 key"},
        {"threshold 2\nassurance included", "the threshold is 2, but the file lists 1 key"},
        {"threshold 1 2\n", "line 2: expected `threshold K`"},
        {"key\n", "line 2: expected `threshold K`"},
        {"key " ZEROS "\n", "line 2: expected a public key"},
        {"key 1234\n", "line 2: expected a public key"},
        {"threshold 1\n", "the line `assurance LEVEL` is missing"},
        {"assurance canonical\n# threshold 1\n", "the line `threshold K` is missing"},
    };
    static struct cosigners c;
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        assert_int_equal(parse_policy(&c, formatted("key %s\n%s", public_hex(1), rows[i][0])), DSDN_E_USAGE);
        check_text(last.error.message, rows[i][1], true, __FILE__, __LINE__);
    }
}

static void a_policy_lists_at_most_256_keys(void **state)
{
    static struct cosigners c;
    static char text[64 + 257 * 70] = "threshold 256\nassurance included\n";
    (void)state;
    for (int i = 0; i < 256; i++) sprintf(text + strlen(text), "key %s\n", public_hex((uint8_t)i));
    assert_int_equal(parse_policy(&c, text), DSDN_OK);
    assert_true(c.key_cnt == 256 && c.threshold == 256 && c.assurance == ASSURANCE_INCLUDED);
    sprintf(text + strlen(text), "key %s\n", "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a"); /* RFC 8032 */
    assert_int_equal(parse_policy(&c, text), DSDN_E_USAGE);
    assert_string_equal(last.error.message, "line 259: more than 256 keys are listed");
}

static void offer(FILE *file, uint8_t signer, uint64_t sequence, const char *root)
{
    struct dsdn_sign_key key = key_of(signer);
    struct cosignature c = {.sequence = sequence, .assurance = ASSURANCE_AUTHORISED};
    char line[COSIGNATURE_LINE_MAX];
    assert_true(dsdn_hex_decode(honest.genesis, 32, c.genesis) && dsdn_hex_decode(root, 32, c.root));
    cosignature_sign(&c, &key);
    fwrite(line, 1, cosignature_format(&c, line), file);
    fflush(file);
}

static void cosigners_stand_in_for_an_expected_root(void **state)
{
    struct audit_options o = SIGNED("log", .verify = true, .json = true, .from = "checkpoint:" AFTER_4, .cosigners = "policy", .cosignatures = "offered");
    struct audit_options import = IMPORTING(AFTER_4, "cosigned", .cosigners = "policy", .cosignatures = "offered");
    FILE *file = fopen("offered", "w");
    (void)state;
    spew_private("policy", formatted("threshold 1\nassurance authorised\nkey %s\nkey %s\n", public_hex(1), public_hex(2)));
    succeeds(audit_export, ON("log", .output = "cosigned/"));
    offer(file, 1, 5, honest.roots[5]);
    fails(audit_checkpoint, import, DSDN_E_UNVERIFIED, "one cosignature is for batch 5");
    assert_false(exists("cosigned/checkpoints/000000000004.checkpoint"));
    fails(audit_replay, o, DSDN_E_UNVERIFIED, "0 of 2 cosigners");
    has("unverified", "[{'from':0,'to':4,'why':'too few cosigners confirmed the checkpoint\\u0027s root'}]");
    struct audit_options expecting = o;
    expecting.expect_root = honest.roots[11];
    fails(audit_replay, expecting, DSDN_E_UNVERIFIED, "0 of 2 cosigners");
    has("unverified", "[]");

    offer(file, 1, 4, honest.roots[4]);
    succeeds(audit_checkpoint, import);
    succeeds(audit_checkpoint, VERB("list", "cosigned", .json = true));
    has("0.verified", "true");
    succeeds(audit_replay, o);
    has("cosigners", "{'seq':4,'listed':2,'threshold':1,'assurance':'authorised','agree':1,'disagree':0}");

    /* A cosigner who contradicts the last state outweighs those of the first. */
    offer(file, 2, 11, honest.roots[10]);
    offer(file, 2, 11, honest.roots[9]);
    fails(audit_replay, o, DSDN_E_ROOT, "; 1 signed a different root");
    has_string("findings.0.code", "ROOT");
    fclose(file);

    stop_after = 2;
    o.state = "cosigned-progress";
    fails(audit_replay, o, DSDN_E_INTERRUPTED, "run the command again");
    assert_false(exists("cosigned-progress"));
}

static void cosign_signs_only_a_whole_run(void **state)
{
    struct dsdn_sign_key key = key_of(1);
    (void)state;
    assert_int_equal(dsdn_key_file_write("key", &key, NULL), DSDN_OK);
    make_trimmed("trimmed");
    const struct refused rows[] = {
        {SIGNED("trimmed", .key = "key", .output = "never"), DSDN_E_INCOMPLETE, "starts at the genesis"},
        {SIGNED("log", .key = "key", .output = "never", .from = "seq:1"), DSDN_E_INCOMPLETE, "starts at the genesis"},
        {SIGNED("log", .key = "key", .output = "never", .resume = true, .state = "x"), DSDN_E_INCOMPLETE, "starts at the genesis"},
        {SIGNED("log", .key = "key", .output = "never", .expect_root = ZEROS), DSDN_E_ROOT, ""},
        {SIGNED("log", .key = "key", .output = "./key", .force = true), DSDN_E_USAGE, "-o would replace key"},
        {SIGNED("log", .key = "key", .output = "log", .force = true), DSDN_E_USAGE, "-o would replace log"},
        {SIGNED("log", .key = "key", .output = "log.json", .genesis = "log.json", .force = true), DSDN_E_USAGE, "-o would replace log.json"},
        {SIGNED("log", .output = "never"), DSDN_E_USAGE, "requires --key FILE and -o FILE"},
        {SIGNED("log", .key = "key"), DSDN_E_USAGE, "requires --key FILE and -o FILE"},
    };
    all_fail(audit_cosign, rows);
    stop_after = 2;
    fails(audit_cosign, SIGNED("log", .key = "key", .output = "never", .state = "signing"), DSDN_E_INTERRUPTED, "run the command again");
    assert_false(exists("never") || exists("signing"));

    succeeds(audit_cosign, SIGNED("log", .key = "key", .output = "-"));
    says(formatted("dsdn-cosignature-1 %s 11 %s authorised %s ", honest.genesis, honest.roots[11], public_hex(1)));
    assert_int_equal(count_of(last.out, "\n"), 1 + count_of(last.out, "\n# "));
    says("\n# not proven: that the batches are on Celestia");
    notes("verdict:      valid: ");
    for (int quiet = 0; quiet < 2; quiet++) {
        succeeds(audit_cosign, SIGNED("log", .key = "key", .output = "signed", .force = true, .quiet = quiet));
        assert_string_equal(
            last.err,
            quiet ? ""
                  : formatted("signed: signed the state after batch 11 with the key %s\n", public_hex(1)));
    }
    fails(audit_cosign, SIGNED("log", .key = "key", .output = "signed", .token_file = "signed", .force = true),
          DSDN_E_USAGE, "-o would replace signed");
    succeeds(audit_cosign, SIGNED(DSDN_SOURCE_DIR "/tests/released/recorded.dsdn", .key = "key", .output = "-",
                              .genesis = DSDN_SOURCE_DIR "/tests/released/genesis.json"));
    says(formatted(" canonical %s ", public_hex(1)));
}

/* ---- audit logs ---- */

static void an_audit_log_is_printed_from_a_batch_on(void **state)
{
    (void)state;
    succeeds(audit_audit, SIGNED("log", .from = "seq:4", .to = "seq:8"));
    says(formatted("{\"format\":\"dsdn-audit/1\",\"genesis\":\"%s\",\"first_batch\":4}\n{\"record\":0,\"batch\":4,\"time\":\"1970-01-01T00:00:14.000Z\"", honest.genesis));
    says(formatted("\"subject\":\"%s\",\"cause\":\"batch\",\"events\":\"12\",\"height\":\"140\"", honest.hashes[8]));
    assert_int_equal(count_of(last.out, "\n"), 3);
    succeeds(audit_audit, SIGNED("log", .from = "height:121", .to = "seq:7"));
    assert_int_equal(count_of(last.out, "\n"), 1);
    succeeds(audit_audit, SIGNED("log", .from = "checkpoint:" AFTER_4));
    says("\"first_batch\":5}");
    succeeds(audit_audit, SIGNED("log", .types = "slash,da_sync"));
    assert_int_equal(count_of(last.out, "\n"), 3);
    omits("dsdn-audit/1");
    succeeds(audit_audit, SIGNED("log", .types = "manifest"));
    assert_string_equal(last.out, "");
    assert_string_equal(last.err, "");

    make_trimmed("cut");
    make_log("altered", (struct flaws){.body = 1 << 3});
    const struct refused rows[] = {
        {SIGNED("cut", .from = "seq:4"), DSDN_E_INCOMPLETE, "the source starts at batch 5, after --from"},
        {SIGNED("cut", .from = "seq:5"), DSDN_OK, ""},
        {SIGNED("log", .from = "seq:13"), DSDN_E_INCOMPLETE, "the log ends before that"},
        {SIGNED("log", .from = "seq:5", .to = "seq:4"), DSDN_E_USAGE, "--from is after --to"},
        {SIGNED("log", .validator = ZEROS), DSDN_E_USAGE, "--validator applies only"},
        {SIGNED("altered", .quiet = true), DSDN_E_BODY_HASH, ""},
    };
    all_fail(audit_audit, rows);
}

/* The log has one record, in batch 0.  The validator posts its entry in batch 1 (docs/formats/audit-log.md,
 * "The mirror"). */
static void an_entry_of_the_mirror_must_match_in_every_field(void **state)
{
    static const char start[] = "title Mirror\nwhy For entries.\nlevel 1\nkeys vera\nvalidators "
                                "vera\nprimary mock-1 start=100\nbatch\n";
    static const struct {
        unsigned first_batch, batch, records, other_type, other_hash, position;
        int code;
        const char *line;
    } rows[] = {
        {.records = 1, .line = "mirrored: 1 record, by 1 entry\n"},
        {.records = 0, .code = DSDN_E_CHAIN, .line = "wrong entries: 1\n"},
        {.records = 1, .other_type = -1u, .code = DSDN_E_CHAIN, .line = "wrong entries: 1\n"},
        {.records = 2, .code = DSDN_E_CHAIN, .line = "0 records, by 0 entries; wrong entries: 1\n"},
        {.records = 1, .batch = 1, .code = DSDN_E_CHAIN, .line = "wrong entries: 1\n"},
        {.records = 1, .other_type = 1, .code = DSDN_E_CHAIN, .line = "wrong entries: 1\n"},
        {.records = 1, .other_hash = 1, .code = DSDN_E_CHAIN, .line = "wrong entries: 1\n"},
        {.records = 1, .first_batch = 1, .code = DSDN_E_INCOMPLETE, .line = "at another batch: 1\n"},
        {.records = 1, .position = 1, .code = DSDN_E_INCOMPLETE, .line = "by 0 entries\n"}, /* rejected */
    };
    uint8_t hash[32];
    char name[16], vera[65];
    (void)state;
    make_story("unmirrored", start, "");
    succeeds(audit_query, SIGNED("unmirrored", .table = "validator", .format = "json"));
    snprintf(vera, sizeof vera, "%s", json_string_value(member("0.id")));
    succeeds(audit_audit, SIGNED("unmirrored", .quiet = true));
    spew_private("mirrored", last.out);
    assert_int_equal(count_of(last.out, "\n"), 2);
    const char *record = strchr(last.out, '\n') + 1;
    dsdn_sha256(record, strlen(record) - 1, hash);
    for (unsigned i = 0; i < COUNT(rows); i++) {
        snprintf(name, sizeof name, "mirror%u", i);
        make_story(name, start,
                   formatted("batch\n  bundle author=vera nonce=1\n    event AuditRecordPosted {\"seq\": %u, "
                             "\"log_type\": %u, \"ref\": \"6473646e61756431%016x%016x%016x\", "
                             "\"prev\": \"" ZEROS "\", \"body_hash\": \"%s\"}\n",
                             rows[i].position, DSDN_AUDIT_DA_SYNC + rows[i].other_type, rows[i].first_batch,
                             rows[i].records, rows[i].batch, rows[i].other_hash ? ZEROS : hex(hash)));
        fails(audit_audit, CHECKING("mirrored", name, .validator = vera), rows[i].code,
              rows[i].code == DSDN_E_CHAIN ? "in batch 1 the validator committed" : "");
        says(rows[i].line);
        succeeds(audit_audit, CHECKING("mirrored", name, .quiet = true));
    }
}

static void the_check_of_an_audit_log_counts_its_records(void **state)
{
    (void)state;
    succeeds(audit_audit, SIGNED("log", .quiet = true));
    char *whole = strdup(last.out), *third = strstr(whole, "{\"record\":2");
    spew_private("records", whole);
    succeeds(audit_audit, CHECKING("records", "log", .json = true));
    has("", "{'ok':true,'finding':'none','message':'','first_batch':0,'next_batch':12,'matched':3,'derived':3,'expected':null,'found':null,"
            "'mirrored':0,'entries':0,'wrong_entries':0,'other_entries':0}");
    fails(audit_audit, CHECKING("records", "log", .validator = ZEROS), DSDN_E_INCOMPLETE, "no entry by which this validator commits");
    fails(audit_audit, CHECKING("records", "log", .types = "slash"), DSDN_E_USAGE, "checked whole");
    fails(audit_audit, CHECKING("records", "log", .from = "checkpoint:" AFTER_4), DSDN_E_INCOMPLETE, "can only start at 5");

    spew("records", (const uint8_t *)whole, (size_t)(third - whole) + 5);
    fails(audit_audit, CHECKING("records", "log", .json = true), DSDN_E_CHAIN, "cut off before record 2 (da_sync, batch 8); the log yields 3 records");
    has_string("finding", "cut_off");
    has_number("matched", 2);
    has_string("found", "{\\'rec");
    FILE *file = fopen("records", "w");
    fprintf(file, "%storn", whole);
    fclose(file);
    fails(audit_audit, CHECKING("records", "log", .quiet = true), DSDN_E_CHAIN, "line 5 was added");
    says("records:  3 of 3 match\n");
    says("found:    torn\n");
    omits("the file matches");
    free(whole);
}

static void every_word_of_a_cosignature_is_checked(void **state)
{
    const struct audit_options o =
        VERB("info", AFTER_4, .cosigners = "words.policy", .cosignatures = "words", .quiet = true);
    char line[COSIGNATURE_LINE_MAX];
    FILE *file = fopen("words", "we");
    (void)state;
    spew_private("words.policy", formatted("threshold 1\nassurance authorised\nkey %s\nkey %s\n",
                                           public_hex(1), public_hex(2)));
    offer(file, 1, 4, honest.roots[4]);
    size_t len = strlen(file_text("words"));
    memcpy(line, file_text("words"), len + 1);
    succeeds(audit_checkpoint, o);
    assert_string_equal(last.err, "");
    offer(file, 2, 4, ZEROS);
    (void)fclose(file);
    succeeds(audit_checkpoint, o);
    notes("1 signed a different root");
    fails(audit_checkpoint, VERB("info", AFTER_4, .cosigners = "words.policy"), DSDN_E_USAGE,
          "used together");
    for (char *word = line; word < line + len; word += strcspn(word, " \n") + 1) {
        char first = *word;
        *word = 'x';
        spew_private("words", line);
        *word = first;
        fails(audit_checkpoint, o, DSDN_E_MALFORMED, "line 1");
    }
    line[len - 1] = 0;
    spew("words", (const uint8_t *)line, len);
    fails(audit_checkpoint, o, DSDN_E_MALFORMED, "line 1");
}

/* Batches 0 to 2 have one record each.  Entry i is posted in batch 3 + i. */
static void the_mirror_covers_what_its_longest_entry_does(void **state)
{
    static const char start[] =
        "title Mirror\nwhy For entries.\nlevel 1\nkeys vera\nvalidators vera\nparameter attest_every "
        "1\nprimary mock-1 start=100\nbatch\nbatch\nbatch\n";
    static const struct {
        unsigned batch, records;
    } entries[] = {{2, 3}, {0, 1}, {1, 2}, {1, 7}, {1, 8}};
    char posts[4096] = "", vera[65];
    uint8_t hashes[3][32];
    (void)state;
    make_story("three", start, "");
    succeeds(audit_audit, SIGNED("three", .quiet = true));
    const char *line = last.out;
    for (int i = 0; i < 3; i++) {
        line = strchr(line, '\n') + 1;
        dsdn_sha256(line, strcspn(line, "\n"), hashes[i]);
    }
    spew("two records", (const uint8_t *)last.out, (size_t)(line - last.out));
    spew_private("three records", last.out);
    for (unsigned i = 0; i < COUNT(entries); i++)
        snprintf(
            posts + strlen(posts), sizeof posts - strlen(posts),
            "batch\n  bundle author=vera nonce=%u\n    event AuditRecordPosted {\"seq\": %u, \"log_type\": "
            "5, \"ref\": \"6473646e61756431%032x%016x\", \"prev\": \"audit:vera\", \"body_hash\": \"%s\"}\n",
            i + 1, i, entries[i].records, entries[i].batch, hex(hashes[entries[i].batch]));
    make_story("posted", start, posts);
    fails(audit_audit, CHECKING("two records", "posted", .json = true), DSDN_E_CHAIN,
          "8 records, and the mirror covers 3");
    says("\"matched\":2,\"derived\":8,");
    says("\"found\":null,\"mirrored\":3,\"entries\":3,\"wrong_entries\":2,\"other_entries\":0}");
    has_string("message", last.error.message);
    fails(audit_audit, CHECKING("three records", "posted", .json = true), DSDN_E_CHAIN, "cut off");
    omits("mirror covers");

    succeeds(audit_query, SIGNED("three", .table = "validator", .format = "json"));
    snprintf(vera, sizeof vera, "%s", json_string_value(member("0.id")));
    succeeds(audit_audit, SIGNED("posted", .quiet = true));
    spew_private("all records", last.out);
    fails(audit_audit, CHECKING("all records", "posted", .validator = vera), DSDN_E_CHAIN,
          "in batch 6 the validator committed to 7 records");
    fails(audit_audit, CHECKING("all records", "posted", .validator = public_hex(1)), DSDN_E_INCOMPLETE,
          "no entry by which");
    succeeds(audit_audit, SIGNED("posted", .from = "seq:1"));
    spew_private("later records", last.out);
    succeeds(audit_audit, CHECKING("later records", "posted", .quiet = true));
    says("batches:  1 to 7\n");
    says("by 0 entries; entries of files that start at another batch: 5\n");
}

static void a_cosignature_signs_each_of_its_words(void **state)
{
    struct cosignature c = {
        .genesis = {1, [31] = 2}, .sequence = 3, .root = {4, [31] = 5}, .assurance = ASSURANCE_INCLUDED};
    static const uint8_t message[73] = {1, [31] = 2, 3, [40] = 4, [71] = 5, 3};
    const struct dsdn_sign_key key = key_of(1);
    uint8_t digest[32];
    (void)state;
    cosignature_sign(&c, &key);
    dsdn_tagged("dsdn/cosign/1", message, sizeof message, digest);
    assert_true(dsdn_verify(NULL, key.public_key, digest, c.signature));
}

static void whatif_does_not_blame_its_changes_for_an_invalid_log(void **state)
{
    (void)state;
    make_log("side", (struct flaws){.extra = 1});
    join_logs("invalid", "side", 5);
    const struct refused rows[] = {{SIGNED("invalid", .without = {{"1"}, 1}), DSDN_E_CHAIN, ""},
                                   {SIGNED("invalid", .without = {{"9"}, 1}), DSDN_E_CHAIN, ""},
                                   {SIGNED("invalid", .set = {{"attest_every=8"}, 1}), DSDN_E_CHAIN, ""}};
    all_fail(audit_whatif, rows);
    assert_string_equal(last.error.file, "invalid");
    fails(audit_whatif, SIGNED(FIXTURE("takeover"), .without = {{"6", "7.99"}, 2}), DSDN_E_NOT_FOUND,
          "no event at 7.99");
}

int test_copies(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(export_copies_the_range),
        cmocka_unit_test(a_failed_export_leaves_nothing),
        cmocka_unit_test(export_checks_the_chain),
        cmocka_unit_test(export_keeps_all_proofs_and_the_losers_of_its_range),
        cmocka_unit_test(a_directory_knows_the_ordinal_of_its_first_event),
        cmocka_unit_test(nothing_is_replaced_unasked),
        cmocka_unit_test(an_archive_can_go_to_standard_output),
        cmocka_unit_test(an_interrupted_export_continues_to_the_same_bytes),
        cmocka_unit_test(an_avail_source_needs_the_genesis_of_such_a_network),
        cmocka_unit_test(generate_needs_all_of_its_arguments),
        cmocka_unit_test(a_checkpoint_describes_its_state),
        cmocka_unit_test(a_checkpoint_must_have_the_expected_root),
        cmocka_unit_test(only_a_snapshot_is_read_to_its_end),
        cmocka_unit_test(an_import_must_fit_the_log),
        cmocka_unit_test(only_a_verified_checkpoint_shortens_a_replay),
        cmocka_unit_test(a_copy_of_the_index_outlives_its_files),
        cmocka_unit_test(a_policy_is_read_strictly),
        cmocka_unit_test(a_policy_lists_at_most_256_keys),
        cmocka_unit_test(cosigners_stand_in_for_an_expected_root),
        cmocka_unit_test(cosign_signs_only_a_whole_run),
        cmocka_unit_test(an_audit_log_is_printed_from_a_batch_on),
        cmocka_unit_test(an_entry_of_the_mirror_must_match_in_every_field),
        cmocka_unit_test(the_check_of_an_audit_log_counts_its_records),
        cmocka_unit_test(an_option_that_has_no_effect_is_refused),
        cmocka_unit_test(every_word_of_a_cosignature_is_checked),
        cmocka_unit_test(the_mirror_covers_what_its_longest_entry_does),
        cmocka_unit_test(a_cosignature_signs_each_of_its_words),
        cmocka_unit_test(whatif_does_not_blame_its_changes_for_an_invalid_log),
        cmocka_unit_test(no_temporary_file_is_left),
    };
    return cmocka_run_group_tests_name("copies", tests, rig_open, rig_close);
}
