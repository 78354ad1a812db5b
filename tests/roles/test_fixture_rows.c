/* link: --wrap=malloc --wrap=calloc --wrap=realloc --wrap=mmap --wrap=mremap */
/* The conveniences of stories: names for numbers, omitted fields, assertions on rows, readable failures, and the search
 * for stories. */
#include "tests/support/fail_nth.h"
#include "tests/support/story_util.h"

#include <sys/stat.h>

#define IN_BATCH(event) BEGIN "batch\nauthority\nevent " event "\n" /* the event is on line 8 */

/* Two registered nodes, of which node1 is banned for an hour.  Takes lines 1 to 15. */
#define BANNED(capacity) BANNED_AFTER("", capacity)
#define BANNED_AFTER(statements, capacity)                                                                   \
    BEGIN statements NODE "batch name=first\nbundle author=olga nonce=1\n"                                              \
               "event NodeRegistered {\"node_id\": \"$node1\", \"node_sig\": \"sign:node1\", \"capacity_gb\": " capacity \
               "}\n" REGISTER("node2") "authority\nevent NodeStatusSet {\"node_id\": \"$node1\",\n"          \
                                       "\"status\": \"Banned\", \"until\": \"@1h\"}\n"

struct failure {
    const char *story, *message;
};

static int play(const char *story, struct dsdn_error *error)
{
    static const struct dsdn_play_options straight = {.checks = true};
    struct dsdn_story s;
    struct dsdn_text out;
    dsdn_text_init(&out, DSDN_FIXTURE_MAX, 0);
    int rc = compile(&s, story, error);
    if (!rc) rc = dsdn_story_play(&s, &straight, &out, NULL, NULL, error);
    dsdn_text_free(&out);
    dsdn_story_close(&s);
    return rc;
}

static void assert_failures(const struct failure *cases, size_t cnt, int code)
{
    for (size_t i = 0; i < cnt; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        int rc = play(cases[i].story, &error);
        if (rc != code || !strstr(error.message, cases[i].message))
            fail_msg("expected \"%s\", got %s: %s", cases[i].message, dsdn_error_name(rc), error.message);
    }
}

/* ---- payloads ---- */

static void short_forms_give_the_same_bytes(void **state)
{
#define ZERO "\"0000000000000000000000000000000000000000000000000000000000000000\""
    static const char *const pairs[][2] = {
        {IN_BATCH("NodeStatusSet {\"node_id\": \"$node1\", \"status\": \"banned\", \"until\": 18446744073709551615}"),
         IN_BATCH("NodeStatusSet {\"node_id\": \"$node1\", \"status\": 3, \"reason\": 0,"
                  " \"until\": \"18446744073709551615\"}")},
        {IN_BATCH("NodeRegistered {\"node_id\": \"$node1\", \"operator\": \"$olga\", \"node_sig\": \"sign:node1\","
                  " \"role\": \"storage and compute\", \"node_class\": \"DataCenter\"}"),
         IN_BATCH("NodeRegistered {\"node_id\": \"$node1\", \"operator\": \"$olga\", \"node_sig\": \"sign:node1\","
                  " \"role\": 1, \"node_class\": 1, \"zone\": \"\", \"address\": \"\", \"capacity_gb\": 0, \"label\": \"\","
                  " \"tls_fingerprint\": " ZERO ", \"tls_not_after\": \"0\", \"binding_expiry\": \"0\"}")},
        {IN_BATCH("ParamChanged {\"old_value\": -9007199254740993}"),
         IN_BATCH("ParamChanged {\"key\": \"\", \"old_value\": \"-9007199254740993\", \"new_value\": \"0\","
                  " \"proposal\": null, \"effective\": \"0\", \"approvals\": []}")},
        {IN_BATCH("Transfer {\"to\": \"$olga\", \"amount\": 0.25}"),
         IN_BATCH("Transfer {\"to\": \"$olga\", \"amount\": \"25000000u\", \"max_fee\": \"0\"}")},
        {IN_BATCH("Transfer {\"to\": \"$olga\", \"amount\": {\"units\": 5, \"asset\": 1}}"),
         IN_BATCH("Transfer {\"to\": \"$olga\", \"amount\": {\"asset\": 1, \"units\": \"5\"}, \"max_fee\": \"0\"}")},
        {IN_BATCH("GenesisDeclared {\"params\": [{\"key\": \"5\", \"value\": 7}]}"),
         IN_BATCH("GenesisDeclared {\"params\": [{\"key\": \"5\", \"value\": \"7\"}]}")},
        {IN_BATCH("ClaimSubmitted {}"),
         IN_BATCH("ClaimSubmitted {\"receipt\": " ZERO ", \"proof_path\": [], \"block\": \"\"}")},
        /* The story's own defaults come first, and a version gets no field that it does not have. */
        {BEGIN "defaults ReplicaAdded {\"proof_leaf\": 2}\nbatch\nauthority\nevent ReplicaAdded v1 {\"node\": \"$node1\"}\n",
         IN_BATCH("ReplicaAdded v1 {\"chunk\": " ZERO ", \"node\": \"$node1\", \"leaf_root\": " ZERO
                  ", \"proof_leaf\": 2, \"proof_path\": []}")},
    };
    (void)state;
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        struct dsdn_story brief, full;
        compile_good(&brief, pairs[i][0]);
        compile_good(&full, pairs[i][1]);
        assert_int_equal(brief.batches[0].bytes.len, full.batches[0].bytes.len);
        assert_memory_equal(brief.batches[0].bytes.bytes, full.batches[0].bytes.bytes, full.batches[0].bytes.len);
        dsdn_story_close(&brief);
        dsdn_story_close(&full);
    }
}

static void mistakes_in_payloads_are_named(void **state)
{
    static const struct failure cases[] = {
        {IN_BATCH("NodeStatusSet {\"node_id\": \"$node1\",\n\"status\": \"Baned\"}"),
         "line 9: status cannot be \"Baned\"; use a number or one of \"Pending\", \"Active\", \"Quarantined\", \"Banned\""},
        {IN_BATCH("NodeStatusSet {\"node_id\": \"$node1\", \"reason\": \"Banned\"}"), "payload.reason: expected a whole"},
        {IN_BATCH("NodeStatusSet {\"node_id\": \"$node1\", \"untill\": 5}"), "unknown field \"untill\"; did you mean until?"},
        {IN_BATCH("NodeStatusSet {\"until\": 18446744073709551615}"), "payload.node_id: missing"},
        {IN_BATCH("OperatorBound {\"node_id\": \"$node1\"}"), "payload.operator: missing"},
        {IN_BATCH("OperatorBound {\"node_id\": \"$node1\", \"operator\": \"$olga\"}"), "payload.node_sig: missing"},
        {IN_BATCH("NodeStatusSet {\n\"until\": 1.5}"), "line 9: until cannot be 1.5; expected an unsigned 64-bit integer"},
        {IN_BATCH("NodeStatusSet {\"until\": 1e3}"), "until cannot be 1e3"},
        {IN_BATCH("NodeStatusSet {\"until\": -1}"), "until cannot be -1"},
        {IN_BATCH("NodeStatusSet {\"until\": 18446744073709551616}"), "until cannot be 18446744073709551616"},
        {IN_BATCH("ParamChanged {\"old_value\": 9223372036854775808}"), "payload.old_value: expected a signed"},
        {BEGIN "batch\nexpct node $node1\n", "did you mean expect?"},
    };
    (void)state;
    assert_failures(cases, sizeof cases / sizeof *cases, DSDN_E_MALFORMED);
}

/* ---- expect ---- */

static const char holds[] =
    BANNED("100") "expect node $node1 {\"status\": \"Banned\", \"cause\": 3, \"capacity_gb\": 100, \"zone\": \"z\",\n"
                  "  \"banned_until\": \"@1h\", \"status_ms\": \"@+0\", \"operator\": \"$olga\", \"address\": \"\"}\n"
                  "expect coordinator.node $node2\n"
                  "expect node $olga absent\n"
                  "expect zone z {\"node_cnt\": 2}\n"
                  "expect zone absent absent\n"
                  "expect head {\"sequence\": 1, \"next_authority\": 0}\n"
                  "expect outcome_count 0 0 {\"count\": \"3\"}\n"
                  "batch time=1h\n"
                  "expect node $node1 {\"status\": \"Pending\", \"cause\": \"ban ended\"}\n"
                  "rollback genesis\n"
                  "expect node $node1 absent\n";

static void assertions_see_the_state_at_their_line(void **state)
{
    struct path directory = scratch_make();
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)state;
    if (record_and_check(&directory, holds, &error)) fail_msg("%s", error.message);
    if (play(BEGIN "level 1\naccount olga 0.5\nexpect account $olga {\"balance\": \"0.5t\"}\nbatch\n", &error))
        fail_msg("%s", error.message);
    scratch_remove(&directory);
}

static void false_assertions_fail(void **state)
{
    static const struct failure cases[] = {
        {BANNED("200") "expect node $node1 {\"capacity_gb\": 100}\n",
         "line 16: node $node1: capacity_gb is 200, expected 100"},
        {BANNED("1") "expect node $node1 {\"status\": 1, \"role\": 1, \"banned_until\": \"@90m\"}\n",
         "status is Banned, expected Active; banned_until is @1h, expected @90m"},
        {BANNED("1") "expect node $node1 {\"operator\": \"$node2\", \"label\": \"\"}\n",
         "operator is $olga, expected $node2; label is x, expected \"\""},
        {BANNED("1") "expect node $node1 {\"banned_until\": \"@0\"}\n", "expected @0d"},
        {BANNED("1") "expect node $node1 {\"status_ms\": \"18446744073709551615\"}\n",
         "expected 18446744073709551615"},
        {BANNED("1") "expect node $node1 {\"status_ms\": \"@1001ms\"}\n", "expected @1001ms"},
        {BANNED("1") "expect node $node1 {\"status_ms\": 5}\n", "expected 5"},
        {BANNED("1") "expect node $node1 absent\n", "node $node1: the row exists, but should be absent"},
        {BANNED("1") "expect replica %tls $node1\n", "replica %tls $node1: the row does not exist"},
        {BANNED("1") "expect head {\"sequence\": 2}\nbatch\n", "head: sequence is 1, expected 2"},
        {BEGIN "parameter ban_ms 5000\nexpect parameter ban_ms {\"value\": -5000}\nbatch\n",
         "line 7: parameter ban_ms: value is 5000, expected -5000"},
        {IN_BATCH("NodeStatusSet {\"node_id\": \"$node1\"}"),
         "(NODE_UNKNOWN: no node with this key is registered)"},
    };
    (void)state;
    assert_failures(cases, sizeof cases / sizeof *cases, DSDN_E_TRANSCRIPT);
}

static void lists_of_references_are_compared_in_any_order(void **state)
{
#define ASSIGNED                                                                                             \
    BEGIN NODE "batch\nbundle author=olga nonce=1\n" REGISTER("node1")                                       \
        "event NodeRegistered {\"node_id\": \"$node2\", \"node_sig\": \"sign:node2\", \"zone\": \"y\"}\n"    \
        "event ObjectDeclared {\"object\": \"%tls\", \"owner\": \"$olga\", \"size\": 5, \"chunk_count\": 1, \"rf\": 2}\n" \
        "event ChunkDeclared {\"chunk\": \"%tls\", \"object\": \"%tls\", \"size\": 5, \"leaf_size\": 1024}\n" \
        "authority\nevent NodeStatusSet {\"node_id\": \"$node1\", \"status\": \"Active\"}\n"                 \
        "event NodeStatusSet {\"node_id\": \"$node2\", \"status\": \"Active\"}\n"                            \
        "event ReplicaAssigned {\"chunk\": \"%tls\", \"node\": \"$node1\", \"zone\": \"z\", \"deadline\": \"@1h\"}\n" \
        "event ReplicaAssigned {\"chunk\": \"%tls\", \"node\": \"$node2\", \"zone\": \"y\", \"deadline\": \"@1h\"}\n"
    static const struct failure cases[] = {
        {ASSIGNED "expect chunk %tls {\"holders\": [\"$node1\"]}\n", "expected [\"$node1\"]"},
        {ASSIGNED "expect chunk %tls {\"holders\": [\"$node1\", \"$node1\"]}\n", "holders is "},
        {ASSIGNED "expect chunk %tls {\"holders\": [\"$node1\", \"$node2\", \"$olga\"]}\n", "holders is "},
        {ASSIGNED "expect replica %tls $node1 {\"heal_from\": \"$node2\"}\n",
         "heal_from is null, expected $node2"},
    };
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)state;
    if (play(ASSIGNED "expect chunk %tls {\"holders\": [\"$node1\", \"$node2\"], \"suspects\": [], \"life\": 0}\n"
                      "expect chunk %tls {\"holders\": [\"$node2\", \"$node1\"], \"object\": \"%tls\"}\n"
                      "expect replica %tls $node1 {\"state\": \"assigned\", \"heal_from\": null}\n",
             &error))
        fail_msg("%s", error.message);
    assert_failures(cases, sizeof cases / sizeof *cases, DSDN_E_TRANSCRIPT);
}

static void mistakes_in_assertions_are_named(void **state)
{
#define EXPECT(rest) BEGIN "batch\nexpect " rest "\n"
    static const struct failure cases[] = {
        {EXPECT(""), "line 7: no such table: \"\""},
        {EXPECT("nodes $node1"), "no such table: \"nodes\"; did you mean node?"},
        {EXPECT("replica %tls {}"), "write `expect replica <chunk> <node>`"},
        {EXPECT("head 0"), "write `expect head`,"},
        {EXPECT("node $node1 missing"), "write `expect node <id>`"},
        {EXPECT("node $node1 absent {}"), "write `expect node <id>`"},
        {EXPECT("node $node1 absent now"), "write `expect node <id>`"},
        {EXPECT("node node1"), "id cannot be \"node1\"; expected a declared $NAME"},
        {EXPECT("outcome_count 256 0"), "\"256\" is not a valid outcome"},
        {EXPECT("delete_request file %tls"), "kind cannot be \"file\"; use a number or one of \"object\", \"chunk\""},
        {EXPECT("node $node1 {\"capacity\": 1}"), "no such column: \"capacity\""},
        {EXPECT("node $node1 {\"statsu\": 1}"), "did you mean status?"},
        {EXPECT("node $node1 {\"status\": \"Gone\"}"), "status cannot be \"Gone\""},
        {EXPECT("node $node1 {\"capacity_gb\": \"lots\"}"), "capacity_gb cannot be \"lots\"; expected an integer"},
        {EXPECT("node $node1 {\"capacity_gb\": -1}"), "capacity_gb cannot be \"-1\""},
        {EXPECT("node $node1 {\"capacity_gb\": null}"), "capacity_gb must be a string or an integer"},
        {EXPECT("node $node1 {\"status\": 1, \"status\": 1}"), "line 7: expect: JSON"},
        {EXPECT("node $node1 {\"status\": 1} absent"), "line 7: expect: JSON"},
        {EXPECT("chunk %tls {\"holders\": \"$node1\"}"), "holders must be an array"},
        {EXPECT("receipt %tls {\"signers\": \"xyz\"}"), "\"xyz\""},
    };
    (void)state;
    assert_failures(cases, sizeof cases / sizeof *cases, DSDN_E_MALFORMED);
}

static void a_story_demands_deadlines_for_the_rows_that_it_selects(void **state)
{
#define PENDING(rest) BANNED_AFTER("pending " rest "\n", "1")
    static const struct failure unmet[] = {
        {PENDING("ban_end for node"), "after this batch, node $node2 has no pending deadline ban_end"},
        {PENDING("bar_end for node {\"status\": \"Banned\"}"), "node $node1 has no pending deadline bar_end"},
        {PENDING("ban_end for node {\"status\": \"Banned\"}\npending bar_end for head"), "line 7: after the genesis"},
    };
    static const struct failure mistakes[] = {
        {PENDING("ban_end"), "write `pending DEADLINE for TABLE`"},
        {PENDING("ban_end of node"), "write `pending DEADLINE for TABLE`"},
        {PENDING("ban_ends for node"), "did you mean ban_end?"},
        {PENDING("ban_end for nodes"), "did you mean node?"},
        {PENDING("ban_end for node $node1"), "$node1"},
        {PENDING("ban_end for node {\"statsu\": 1}"), "did you mean status?"},
        {PENDING("ban_end for deadline"), "longer than a deadline's subject"},
        {BEGIN "batch\npending ban_end for node\n", "pending"},
    };
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)state;
    if (play(PENDING("ban_end for node {\"status\": \"Banned\"}") "batch time=+2h\n", &error)) fail_msg("%s", error.message);
    assert_failures(unmet, sizeof unmet / sizeof *unmet, DSDN_E_TRANSCRIPT);
    assert_failures(mistakes, sizeof mistakes / sizeof *mistakes, DSDN_E_MALFORMED);
}

static void every_allocation_may_fail(void **state)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    unsigned n = 1;
    (void)state;
    for (;; n++) {
        fail_nth(n);
        int rc = play(BEGIN "batch\nexpect head {\"genesis\": 0}\n", &error);
        if (fail_nth(0)) {
            assert_int_equal(rc, DSDN_E_TRANSCRIPT);
            break;
        }
        /* Without memory for the row's name the assertion still fails. */
        if (rc != DSDN_E_NO_MEMORY && rc != DSDN_E_TRANSCRIPT) fail_msg("allocation %u: %d %s", n, rc, error.message);
    }
    assert_true(n > 20);
}

/* ---- reports ---- */

/* Records one story, replaces it with another, and returns the report of the check.  The caller frees it. */
static struct dsdn_text report_of(const char *recorded, const char *changed)
{
    struct path directory = scratch_make(), file = sub(&directory, "story.txt");
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_fixture_result result;
    struct dsdn_text report;
    spew(file.text, (const uint8_t *)recorded, strlen(recorded));
    assert_int_equal(dsdn_fixture_check(&dsdn_catalogue, directory.text, NULL, &result, &error), DSDN_E_NOT_FOUND);
    assert_non_null(strstr(error.message, "run `record`"));
    mark_as_recorded(&directory);
    assert_int_equal(dsdn_fixture_record(&dsdn_catalogue, directory.text, true, &error), 0);
    spew(file.text, (const uint8_t *)changed, strlen(changed));
    dsdn_text_init(&report, DSDN_FIXTURE_MAX, 0);
    assert_int_equal(dsdn_fixture_check(&dsdn_catalogue, directory.text, &report, &result, &error), DSDN_E_ROOT);
    assert_non_null(strstr(error.message, "run `bless`"));
    scratch_remove(&directory);
    return report;
}

static void a_report_shows_the_changed_columns(void **state)
{
    (void)state;
    struct dsdn_text report = report_of(BANNED("100"), BANNED("200"));
    assert_string_equal(report.bytes, "--- expect.txt\n+++ straight\n@@ line 9 @@ batch 0 first\n"
                                      "node $node1:\n  capacity_gb: 100 -> 200\nzone z:\n  capacity_gb: 101 -> 201\n");
    dsdn_text_free(&report);

    report = report_of(BANNED("1"), BANNED("1") "batch time=1h\n");
    assert_non_null(strstr(report.bytes, "head:\n  sequence: 1 -> 2\n  time_ms: @1s -> @1h\n"));
    assert_non_null(strstr(report.bytes, "node $node1:\n  status: Banned -> Pending\n  cause: decision -> ban ended\n"));
    assert_non_null(strstr(report.bytes, ": row removed\n"));
    dsdn_text_free(&report);

    report = report_of(BEGIN "batch\n", BANNED("1"));
    assert_non_null(strstr(report.bytes, "\nnode $node2: row added\n"));
    dsdn_text_free(&report);
}

static void a_report_shows_lines_if_no_row_changed(void **state)
{
    (void)state;
    struct dsdn_text report = report_of(BEGIN "batch name=a\n", BEGIN "batch name=b\n");
    assert_non_null(strstr(report.bytes, "\n-batch 0 a\n"));
    assert_non_null(strstr(report.bytes, "\n+batch 0 b\n"));
    dsdn_text_free(&report);
}

static void a_report_is_bounded(void **state)
{
    struct dsdn_text story;
    (void)state;
    dsdn_text_init(&story, DSDN_FIXTURE_MAX, 0);
    dsdn_text_format(&story, "%s", BEGIN "level 1\n");
    for (int i = 0; i < 30; i++) dsdn_text_format(&story, "keys k%d\naccount k%d 1\n", i, i);
    dsdn_text_format(&story, "batch\n");
    struct dsdn_text report = report_of(BEGIN "level 1\nbatch\n", story.bytes);
    assert_non_null(strstr(report.bytes, "\n... and 11 more\n")); /* 30 accounts and the supply */
    dsdn_text_free(&report);
    dsdn_text_free(&story);
}

/* ---- finding stories ---- */

static void stories_are_found_in_subfolders(void **state)
{
    static const char *const folders[] = {"b", "a", "a/deep", "b/inside", ".hidden", "empty"};
    static const char *const stories[] = {"b/story.txt", "a/deep/story.txt", "b/inside/story.txt", ".hidden/story.txt"};
    struct path top = scratch_make();
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_text found, wanted;
    (void)state;
    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++) assert_int_equal(mkdir(sub(&top, folders[i]).text, 0700), 0);
    for (size_t i = 0; i < sizeof stories / sizeof *stories; i++) spew(sub(&top, stories[i]).text, (const uint8_t *)"x", 1);
    assert_int_equal(symlink("..", sub(&top, "a/cycle").text), 0);
    assert_int_equal(symlink("b", sub(&top, "link").text), 0);
    dsdn_text_init(&found, DSDN_FIXTURE_MAX, 0);
    dsdn_text_init(&wanted, DSDN_FIXTURE_MAX, 0);
    dsdn_text_format(&wanted, "%s/a/deep%c%s/b%c%s/b/inside%c%s/link%c", top.text, 0, top.text, 0, top.text, 0, top.text, 0);
    assert_int_equal(dsdn_fixture_find(top.text, &found, &error), 0);
    assert_int_equal(found.len, wanted.len);
    assert_memory_equal(found.bytes, wanted.bytes, wanted.len);
    assert_int_equal(dsdn_fixture_find(sub(&top, "a/").text, &found, &error), 0);
    assert_string_equal(found.bytes + wanted.len, wanted.bytes);
    assert_int_equal(dsdn_fixture_find(sub(&top, "empty").text, &found, &error), DSDN_E_NOT_FOUND);
    assert_non_null(strstr(error.message, "no story.txt in this folder or its subfolders"));
    assert_int_equal(dsdn_fixture_find(sub(&top, "nowhere").text, &found, &error), DSDN_E_NOT_FOUND);
    dsdn_text_free(&found);
    dsdn_text_free(&wanted);
    scratch_remove(&top);
}

static void a_report_names_the_section_of_the_first_difference(void **state)
{
    static const char *const cases[][3] = {
        {"a\n", "b\n", "1 @@ genesis\n-a\n+b\n"},
        {"batch 1 - \n\na", "batch 1 -\nb\n", "3 @@ batch 1\n-a\n+b\n"},
        {"refused x\na\nb\nc\nd\n", "refused x\n", "2 @@ refused x\n-a\n-b\n-c\n"},
        {"end x\ny\n", "end x\ny\nz\n", "3 @@ end x\n+z\n"},
        {"table x\n\033\n", "table x\n", "2 @@ table x\n-?\n"},
        {"\ntable system.head\n{\"zero\":0}\n", "\ntable system.head\n{\"zero\":0,\"sequence\":\"\"}\n",
         "3 @@ table system.head\nhead:\n  sequence: (not set) -> \"\"\n"}};
    struct dsdn_story s;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_text report;
    (void)state;
    compile_good(&s, BEGIN "batch\n");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct dsdn_word recorded = {cases[i][0], strlen(cases[i][0])},
                               played = {cases[i][1], strlen(cases[i][1])};
        dsdn_text_init(&report, DSDN_FIXTURE_MAX, 0);
        assert_int_equal(dsdn_story_compare(&s, "split", recorded, played, &report, &error), DSDN_E_ROOT);
        assert_string_equal(report.bytes + strlen("--- expect.txt\n+++ split\n@@ line "), cases[i][2]);
        assert_null(strstr(error.message, "bless"));
        dsdn_text_free(&report);
    }
    dsdn_story_close(&s);
}

static void a_path_that_is_too_long_is_refused(void **state)
{
    static char path[4096 - sizeof "story.txt" + 1];
    struct dsdn_source *source;
    struct dsdn_text out;
    (void)state;
    memset(path, 'a', sizeof path - 1);
    dsdn_text_init(&out, DSDN_FIXTURE_MAX, 0);
    assert_int_equal(dsdn_fixture_find(path, &out, NULL), DSDN_E_USAGE);
    assert_int_equal(dsdn_fixture_minimize(&dsdn_catalogue, path, &out, NULL), DSDN_E_USAGE);
    assert_int_equal(dsdn_fixture_source_open(&dsdn_catalogue, path, &source, NULL), DSDN_E_USAGE);
    dsdn_text_free(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(short_forms_give_the_same_bytes),
        cmocka_unit_test(mistakes_in_payloads_are_named),
        cmocka_unit_test(assertions_see_the_state_at_their_line),
        cmocka_unit_test(false_assertions_fail),
        cmocka_unit_test(lists_of_references_are_compared_in_any_order),
        cmocka_unit_test(mistakes_in_assertions_are_named),
        cmocka_unit_test(a_story_demands_deadlines_for_the_rows_that_it_selects),
        cmocka_unit_test(every_allocation_may_fail),
        cmocka_unit_test(a_report_shows_the_changed_columns),
        cmocka_unit_test(a_report_shows_lines_if_no_row_changed),
        cmocka_unit_test(a_report_is_bounded),
        cmocka_unit_test(stories_are_found_in_subfolders),
        cmocka_unit_test(a_report_names_the_section_of_the_first_difference),
        cmocka_unit_test(a_path_that_is_too_long_is_refused),
    };
    struct dsdn_error error = DSDN_ERROR_INIT;
    return dsdn_sign_self_test(&error) || cmocka_run_group_tests(tests, NULL, NULL);
}
