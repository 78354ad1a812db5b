/* No question is answered from a batch that is not genuine, by whichever way it reaches its answer. */
#include "tests/audit/commands/rig.h"

#include "products/audit/fixture/fixture.h"

#define HEAD .table = "head", .key = "0"

static int extract(const struct audit_options *o, struct dsdn_error *error)
{
    return fixture_extract(o->arguments.items[0], o, error);
}

static const struct question {
    command *function;
    struct audit_options options; /* the last argument is the source */
} questions[] = {
#define ASK(function, ...)                                                                                   \
    {                                                                                                        \
        function,                                                                                            \
        {                                                                                                    \
            AUDIT_DEFAULTS, .arguments.cnt = 1, .force = true, __VA_ARGS__                                   \
        }                                                                                                    \
    }
    ASK(audit_query, HEAD, .at = ""),
    ASK(audit_query, .table = "nonce", .at = ""),
    ASK(audit_why, HEAD, .at = "", .output = "answer"),
    ASK(audit_why, .event = "9.0.0"),
    ASK(audit_inspect, .to = "", .where = "seq == 9"),
    ASK(audit_prove, HEAD, .at = "", .output = "answer"),
    ASK(audit_checkpoint, .arguments = {{"create"}, 2}, .at = "", .output = "answer"),
    ASK(audit_audit, .to = "", .types = "slash"),
    ASK(audit_whatif, .to = "", .without = {{"5"}, 1}),
    ASK(extract, .to = "", .output = "story"),
#undef ASK
};

static int ask(const struct question *q, const char *source, const char *end, const char *index)
{
    struct audit_options o = q->options;
    o.arguments.items[o.arguments.cnt - 1] = source;
    if (o.at) o.at = end;
    if (o.to) o.to = end;
    o.state = index;
    o.require = "authorised";
    (void)unlink("answer");
    return run(q->function, o);
}

static void all_refuse(const char *source, const char *end, int code)
{
    for (const struct question *q = questions; q < questions + COUNT(questions); q++)
        for (int i = 0; i < 3; i++) { /* without an index, while building one, and afterwards */
            if (q->options.event && strncmp(end, "time:", 5) == 0) continue;
            if (ask(q, source, end, i ? formatted("%s.index", source) : NULL) != code)
                fail_msg("question %td about %s ends with \"%s\"", q - questions, source, last.error.message);
            assert_false(exists("answer"));
            assert_true(last.out_len == 0 || q->function == audit_inspect);
        }
}

static void every_question_has_an_answer_in_an_honest_log(void **state)
{
    (void)state;
    for (const struct question *q = questions; q < questions + COUNT(questions); q++)
        assert_int_equal(ask(q, "log", "time:19500", "log.index"), DSDN_OK);
}

static void a_forged_batch_ends_a_question_as_it_ends_an_audit(void **state)
{
    const struct flaws flaws[] = {
        {.body = 1 << 9}, {.signature = 1 << 9}, {.body = 1 << 1}, {.signature = 1 << 1}};
    (void)state;
    for (size_t i = 0; i < COUNT(flaws); i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "forged%zu", i);
        make_log(name, flaws[i]);
        const int code = run(audit_replay, SIGNED(name, .verify = true));
        assert_int_equal(dsdn_error_exit(code), 3);
        all_refuse(name, "seq:9", code);
    }
}

static void a_time_needs_a_genuine_successor_and_a_sequence_does_not(void **state)
{
    (void)state;
    make_log("closed", (struct flaws){.signature = 1 << 10});
    for (const struct question *q = questions; q < questions + COUNT(questions); q++)
        assert_int_equal(ask(q, "closed", "seq:9", "closed.index"), DSDN_OK);
    all_refuse("closed", "time:19500", DSDN_E_SIGNATURE);
}

static void a_directory_cannot_vouch_for_its_own_checkpoint(void **state)
{
    (void)state;
    make_log("behind", (struct flaws){.signature = 1 << 1});
    succeeds(audit_export, ON("behind", .output = "directory/"));
    succeeds(audit_checkpoint,
             OPTIONS(.arguments = {{"import", AFTER_8, "directory"}, 3}, .expect_root = honest.roots[8]));
    all_refuse("directory", "seq:9", DSDN_E_SIGNATURE);
}

static void an_index_does_not_answer_beyond_its_source(void **state)
{
    (void)state;
    make_log("short", (struct flaws){.missing = 3});
    for (const struct question *q = questions; q < questions + COUNT(questions); q++) {
        assert_int_equal(ask(q, "log", "seq:9", "shared"), DSDN_OK);
        assert_int_not_equal(ask(q, "short", "seq:9", "shared"), DSDN_OK);
    }
    succeeds(audit_query, SIGNED("short", HEAD, .format = "json", .state = "shared"));
    has_string("0.batch_hash", honest.hashes[8]);
}

static void an_index_does_not_lend_its_checks_to_another_signature(void **state)
{
    (void)state;
    make_log("resigned", (struct flaws){.signature = 1 << 9});
    succeeds(audit_query, SIGNED("log", HEAD, .state = "lent"));
    fails(audit_why, SIGNED("resigned", HEAD, .state = "lent"), DSDN_E_CHAIN, "batch 9 has changed");
}

static void a_listing_that_ends_early_is_incomplete(void **state)
{
    (void)state;
    fails(audit_inspect, SIGNED("log", .to = "seq:12", .output = "early.csv"), DSDN_E_INCOMPLETE,
          "before --to");
    assert_false(exists("early.csv"));
    fails(extract, SIGNED("log", .to = "time:99000", .output = "early"), DSDN_E_INCOMPLETE,
          "may lack batches");
    assert_false(exists("early"));
}

/* At the first sign of progress, the directory `self` gets batches 9 to 11 of the archive "tail". */
static void grow(void *self, const struct audit_step *step)
{
    struct dsdn_store *store;
    struct dsdn_source *source;
    struct dsdn_buffer buffer = {0};
    struct dsdn_record record;
    uint8_t hash[32];
    if (!step || !exists("tail")) return;
    assert_int_equal(dsdn_store_open(self, &(struct dsdn_store_options){.write = true}, &store, NULL, NULL),
                     DSDN_OK);
    assert_int_equal(dsdn_archive_open(&dsdn_io_system, "tail", 0, &source, NULL), DSDN_OK);
    assert_int_equal(dsdn_source_seek(source, 9, NULL), DSDN_OK);
    while (!dsdn_source_next(source, &buffer, &record, NULL)) {
        dsdn_batch_hash(record.batch, hash);
        assert_int_equal(dsdn_store_append_certified(store, record.certificate, record.batch, record.len,
                                                     record.sequence, hash, record.sequence == 10 ? 2 : 1, 0,
                                                     NULL),
                         DSDN_OK);
    }
    assert_int_equal(dsdn_store_sync(store, NULL), DSDN_OK);
    dsdn_store_close(store);
    dsdn_source_close(source);
    dsdn_buffer_free(&buffer);
    assert_int_equal(unlink("tail"), 0);
}

#define GROWING(name, ...)                                                                                   \
    SIGNED(name, .progress = grow, .self = (char[]){name}, .force_progress = true, __VA_ARGS__)

static void what_a_directory_gains_meanwhile_is_not_taken_unchecked(void **state)
{
    (void)state;
    make_log("tail", (struct flaws){.signature = 1 << 10});
    succeeds(audit_export, ON("tail", .to = "seq:8", .output = "asked/"));
    succeeds(audit_export, ON("tail", .to = "seq:8", .output = "watched/"));
    succeeds(audit_query, GROWING("asked", .table = "head", .format = "json", .state = "asked.index"));
    assert_false(exists("tail"));
    has_string("0.batch_hash", honest.hashes[8]);
    make_log("again", (struct flaws){.signature = 1 << 10});
    assert_int_equal(rename("again", "tail"), 0);
    fails(audit_inspect, GROWING("watched", .follow = true, .to = "time:19500"), DSDN_E_SIGNATURE, "");
}

int test_forgeries(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_question_has_an_answer_in_an_honest_log),
        cmocka_unit_test(a_forged_batch_ends_a_question_as_it_ends_an_audit),
        cmocka_unit_test(a_time_needs_a_genuine_successor_and_a_sequence_does_not),
        cmocka_unit_test(a_directory_cannot_vouch_for_its_own_checkpoint),
        cmocka_unit_test(an_index_does_not_answer_beyond_its_source),
        cmocka_unit_test(an_index_does_not_lend_its_checks_to_another_signature),
        cmocka_unit_test(a_listing_that_ends_early_is_incomplete),
        cmocka_unit_test(what_a_directory_gains_meanwhile_is_not_taken_unchecked),
        cmocka_unit_test(no_temporary_file_is_left),
    };
    return cmocka_run_group_tests_name("forgeries", tests, rig_open, rig_close);
}
