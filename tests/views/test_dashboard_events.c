/* The events that the dashboard lists behind a figure, on the stories in replay-fixtures/. */
#include "tests/support/view_rig.h"
#include "tests/support/scratch.h"

#include "roles/fixture/fixture.h"
#include "views/dashboard/reader.h"
#include "views/words/reasons.h"
#include "views/dashboard/answer.h"

#define NEWEST UINT64_MAX

static struct reader reader;
static struct question question;

static size_t history_max; /* bytes; 0: the default */
static uint64_t history_first; /* the first batch that the history sees */

static int close_log(void **unused)
{
    (void)unused;
    history_free(reader.history);
    dsdn_engine_free(reader.engine);
    dsdn_source_close(reader.source);
    dsdn_prepared_free(&reader.batch);
    dsdn_prepared_free(&reader.looked);
    dsdn_buffer_free(&reader.buffer);
    dsdn_buffer_free(&reader.looked_buffer);
    dsdn_text_free(&question.text);
    reader = (struct reader){.looked_at = UINT64_MAX};
    return 0;
}

static void read_batches(void)
{
    struct dsdn_record record;
    succeeds(dsdn_engine_new(&dsdn_catalogue, NULL, &reader.engine, NULL));
    succeeds(
        dsdn_engine_genesis(reader.engine, reader.source->genesis.bytes, reader.source->genesis.len, NULL));
    succeeds(history_new(&reader.history, reader.engine, NULL));
    if (history_max) reader.history->bytes_max = history_max;
    while (!dsdn_source_next(reader.source, &reader.buffer, &record, NULL)) {
        if (history_first && dsdn_head(dsdn_engine_state(reader.engine))->sequence == history_first) {
            history_free(reader.history);
            succeeds(history_new(&reader.history, reader.engine, NULL));
        }
        succeeds(dsdn_prepare(&reader.batch, &dsdn_catalogue, dsdn_engine_seed(reader.engine), record.batch,
                              record.len, NULL));
        succeeds(dsdn_engine_judge(reader.engine, &reader.batch, NULL, NULL));
        succeeds(dsdn_engine_apply(reader.engine, &reader.batch, NULL));
        succeeds(history_batch(reader.history, reader.engine, &reader.batch, NULL));
    }
}

/* Reads a fixture's story up to the text `end` (NULL: all of it), followed by `more`. */
static void read_story(const char *name, const char *end, const char *more)
{
    static char text[32768];
    struct path dir = scratch_make();
    size_t len;
    close_log(NULL);
    (void)snprintf(text, sizeof text, DSDN_SOURCE_DIR "/replay-fixtures/%s/story.txt", name);
    uint8_t *story = slurp(text, &len), *cut = end ? memmem(story, len, end, strlen(end)) : story + len;
    assert_non_null(cut);
    (void)snprintf(text, sizeof text, "%.*s%s", (int)(cut - story), (const char *)story, more);
    free(story);
    spew_private(sub(&dir, "story.txt").text, text);
    int rc = dsdn_fixture_source_open(&dsdn_catalogue, dir.text, &reader.source, &rig.error);
    scratch_remove(&dir);
    if (rc) fail_msg("%s", rig.error.message);
    read_batches();
}

/* The public key that a story calls so.  It lasts until the next call. */
static const uint8_t *named(const char *name)
{
    static struct dsdn_sign_key key;
    uint8_t seed[32];
    dsdn_tagged("dsdn/fixture/1", name, strlen(name), seed);
    dsdn_sign_key_from_seed(&key, seed);
    return key.public_key;
}

static const char *ask(enum question_kind kind, const uint8_t *key, uint64_t at, const char *where)
{
    dsdn_text_free(&question.text);
    question = (struct question){.kind = kind, .at = at, .has_key = key != NULL};
    if (key) memcpy(question.key, key, 32);
    (void)snprintf(question.where, sizeof question.where, "%s", where);
    dsdn_text_init(&question.text, 1 << 20, 0);
    succeeds((kind == QUESTION_COMPUTING ? answer_computing
              : kind == QUESTION_STATE   ? answer_state
                                         : answer_events)(&reader, &question, NULL));
    return question.text.bytes;
}

/* Each event as BATCH:TYPE, with "!" if it was rejected.  A deadline has the type "-". */
static const char *events(enum question_kind kind, const uint8_t *key, uint64_t at, const char *where)
{
    static char text[4096];
    json_t *answer = json_loads(ask(kind, key, at, where), 0, NULL),
           *list = json_object_get(answer, "events");
    *text = 0;
    for (size_t i = 0, len = 0; i < json_array_size(list); i++) {
        const char *seq = "", *outcome = "OK";
        json_t *type = NULL;
        assert_int_equal(json_unpack(json_array_get(list, i), "{s:s, s:o, s?s}", "seq", &seq, "type", &type,
                                     "outcome", &outcome),
                         0);
        len += (size_t)snprintf(text + len, sizeof text - len, "%s%s:%s%s", i ? " " : "", seq,
                                json_is_null(type) ? "-" : json_string_value(type),
                                strcmp(outcome, "OK") == 0 ? "" : "!");
    }
    json_decref(answer);
    return text;
}

#define payments(key, at) events(QUESTION_PAYMENTS, key, at, "")
#define works(key, at)    events(QUESTION_WORKS, key, at, "")
#define RECEIPT(number)   money_key(&reader.history->money, number)

static void a_receipt_has_the_events_of_each_stage(void **unused)
{
    (void)unused;
    read_story("paid-work", NULL, "");
    text_is(payments(RECEIPT(0), NEWEST),
            "7:ClaimSubmitted! 7:ClaimSubmitted 7:ClaimSubmitted! 5:ReceiptSigned "
            "5:ReceiptSigned! 5:ReceiptSigned! 5:ClaimSubmitted! 4:RentCollected");
    text_is(payments(RECEIPT(0), 4), "4:RentCollected");
    text_is(payments(RECEIPT(0), 3), "");
    text_is(payments(named("sara"), NEWEST),
            "13:- 12:ClaimSubmitted 11:ReceiptSigned 10:UsageProofSubmitted");
    text_is(payments(named("node2"), NEWEST), "14:ReceiptSigned 13:RentCollected");
    text_has(payments(named("oscar"), 3), "1:RentPaid");
    text_is(payments(NULL, 4), "4:RentCollected 1:RentPaid");
    text_is(events(QUESTION_PAYMENTS, RECEIPT(1), NEWEST, "type == ReceiptSigned"), "11:ReceiptSigned");
    read_story("dispute-missing", NULL, ""); /* two nodes collect from one owner */
    text_is(payments(RECEIPT(0), 4), "4:RentCollected");
    read_story("v3-claim-late", NULL, "");
    text_has(payments(RECEIPT(0), NEWEST), ":RewardCollected");
}

static void the_receipt_of_a_contract_has_the_event_that_made_it(void **unused)
{
    (void)unused;
    read_story("v5-book", NULL, "");
    text_is(payments(RECEIPT(0), 8), "8:ClaimSubmitted 8:ReceiptSigned 7:ContractCollected");
}

static void the_receipt_of_a_redundant_executor_has_the_event_that_made_it(void **unused)
{
    (void)unused;
    read_story("v3-agreed-alone", NULL, "");
    text_is(payments(named("twin1"), NEWEST), "11:- 9:UsageProofSubmitted 9:RedundantResultPosted");
}

static void a_workload_has_the_events_of_its_disputes_and_receipts(void **unused)
{
    static const char second[] =
        "11:- 10:ChallengeOpened 10:ClaimSubmitted 10:ReceiptSigned 9:UsageProofSubmitted "
        "9:ExecutionCommitted 9:RedundantResultPosted 8:WorkloadAssigned 6:WorkloadSubmitted";
    (void)unused;
    read_story("v3-agreed-alone", NULL, "");
    text_is(works(computing_work(&reader.history->computing, 1)->key, 11), second);
    text_is(works(named("twin1"), 11), second);
    text_is(works(named("sara"), 2), "1:WorkloadAssigned! 1:WorkloadSubmitted 1:WorkloadSubmitted!");
    text_has(works(named("sara"), NEWEST), "6:WorkloadSubmitted 6:WorkloadCancelled 5:ExecutionCommitted");
    text_has(works(named("sara"), NEWEST), "14:- 13:- 12:- 11:-"); /* the dispute outlives the workload */
    text_is(works(named("olga"), NEWEST), "");
}

static void events_are_found_by_author_payload_and_chunk(void **unused)
{
    (void)unused;
    read_story("paid-work", NULL, "");
    text_is(events(QUESTION_EVENTS, named("node3"), NEWEST, ""),
            "3:ReplicaAdded 2:ReplicaAssigned 0:NodeRegistered");
    text_is(events(QUESTION_EVENTS, named("sara"), 10, ""), "8:WorkloadSubmitted");
    text_is(events(QUESTION_EVENTS, NULL, 4, "outcome != OK"), "1:ObjectDeclared!");
    text_is(events(QUESTION_EVENTS, history_part(reader.history, 0)->key, NEWEST, ""),
            "3:ReplicaAdded 3:ReplicaAdded 3:ReplicaAdded 2:ReplicaAssigned 2:ReplicaAssigned "
            "2:ReplicaAssigned 1:ChunkDeclared");
    json_has(ask(QUESTION_EVENTS, NULL, 4, "type == RentCollected"),
             "{'events':[{'ordinal':'13','bundle':0,'event':0}],'searched_to':0,'more':false}");
    text_has(ask(QUESTION_EVENTS, NULL, 0, "time <= \"2026-03-31\""), "its first millisecond only");
    assert_null(strstr(ask(QUESTION_EVENTS, NULL, 0, "time < \"2026-03-31\""), "warning"));
    json_has(ask(QUESTION_STATE, NULL, 5, ""),
             "{'refused':{'count':4,'list':[{'outcome':'BAD_SIGNATURE'},{'code':'RECEIPT_SIGNERS'},"
             "{'code':'RECEIPT_UNSIGNED','node':{'zone':'eu-1'}},{'seq':'1','code':'RENT_MISSING','node':"
             "null}]}}");
    text_has(ask(QUESTION_STATE, NULL, 9, ""),
             "\"zone\":\"eu-2\"}}"); /* the node in a payload's second field */
}

static void lists_end_after_fifty_events_and_ten_rejections(void **unused)
{
    char more[8192];
    (void)unused;
    for (size_t s = 1, len = 0; s <= 51; s++)
        len += (size_t)snprintf(
            more + len, sizeof more - len,
            "batch\n  bundle author=sara nonce=%zu\n    event WorkloadCancelled {\"workload\": \"%%tls\"}\n",
            s);
    read_story("paid-work", "batch name=rent", more);
    json_has(ask(QUESTION_EVENTS, NULL, NEWEST, ""), "{'searched_to':2,'more':true}");
    json_has(ask(QUESTION_EVENTS, NULL, 50, ""), "{'searched_to':1,'more':true}");
    json_has(ask(QUESTION_EVENTS, NULL, 47, ""), "{'searched_to':0,'more':false}");
    json_has(ask(QUESTION_STATE, NULL, NEWEST, ""),
             "{'refused':{'count':51,'list':[{'seq':'51'},{},{},{},{},{},{},{},{},{'seq':'42'}]}}");
}

#define computing(at) ask(QUESTION_COMPUTING, NULL, at, "")

static void the_silent_winner_of_an_auction_has_missed_it(void **unused)
{
    (void)unused;
    read_story("v5-auction", NULL, "");
    json_has(computing(2), "{'nodes':{'list':[{'assigned':1,'missed':0}]}}");
    json_has(
        computing(NEWEST),
        "{'nodes':{'list':[{'done':1,'missed':0},{'done':0,'missed':1}]},"
        "'workloads':{'list':[{'how':'final','fee':'2000000000','cost':'1000000000','output_bytes':12}]}}");
}

static void an_auction_fails_for_the_reason_of_its_last_winner(void **unused)
{
    (void)unused;
    read_story("v5-task-vote", "batch time=+1h", "batch time=+2d\n");
    json_has(computing(NEWEST), "{'workloads':{'list':[{'state':'failed','how':'refuted'}]},'nodes':{'list':["
                                "{'refuted':1,'missed':0}]}}");
    read_story("v5-task-vote", "  bundle author=node2 nonce=3", "batch time=+2d\n");
    json_has(computing(NEWEST), "{'workloads':{'list':[{'state':'failed','how':'missed'}]}}");
}

static void merged_points_keep_the_ordinals_of_events(void **state)
{
    (void)state;
    uint32_t number;
    read_story("paid-work", NULL, "");
    char *exact = strdup(ask(QUESTION_EVENTS, NULL, NEWEST, ""));
    history_max = 1;
    read_story("paid-work", NULL, "");
    history_max = 0;
    assert_string_equal(ask(QUESTION_EVENTS, NULL, NEWEST, ""), exact);
    free(exact);
    assert_int_equal(reader.history->point_cnt, 2);
    const struct point *points = history_points(reader.history);
    assert_ptr_equal(history_find(reader.history, points[1].sequence - 1, &number), points);
    assert_ptr_equal(history_find(reader.history, 2 * (uint64_t)reader.history->width, &number), points + 1);
}

static void a_list_ends_within_a_batch(void **state)
{
    (void)state;
    char more[8192] = "batch\n bundle author=sara nonce=1\n";
    size_t cnt = 0;
    for (int i = 0; i < 51; i++)
        (void)snprintf(strchr(more, 0), 64, "  event WorkloadCancelled {\"workload\": \"%%tls\"}\n");
    read_story("paid-work", "batch name=rent", more);
    for (const char *c = works(NULL, NEWEST); *c; c++) cnt += *c == ':';
    assert_int_equal(cnt, 50);
}

static void a_workload_has_the_moves_of_its_games(void **state)
{
    (void)state;
    read_story("result-moves", NULL, "");
    text_has(works(computing_work(&reader.history->computing, 0)->key, NEWEST), ":BisectionMove");
}

static void a_list_ends_after_the_newest_64_changes(void **unused)
{
    (void)unused;
    char more[512] = "";
    for (int i = 0; i < 70; i++) (void)snprintf(strchr(more, 0), 8, "batch\n");
    read_story("paid-work", "batch name=rent", more);
    struct fullness f = {.span.subject = dsdn_node_find(dsdn_engine_state(reader.engine), named("node3"))};
    for (f.used = 1; f.used <= 70; f.used++)
        succeeds(spans_set(&reader.history->full, (uint32_t)f.used, &f.span, NULL));
    assert_memory_equal(events(QUESTION_EVENTS, named("node3"), NEWEST, ""), "70:- 69:- 68:-", 14);
    json_has(question.text.bytes, "{'searched_to':7,'more':true}");
    json_has(ask(QUESTION_EVENTS, named("node3"), 6, ""), "{'more':false}");
}

static void a_rejection_has_its_meaning(void **unused)
{
    (void)unused;
    char expected[512];
    read_story("paid-work", NULL, "");
    (void)snprintf(expected, sizeof expected, "\"meaning\":\"%s\"",
                   reason_of(history_refused(reader.history, 0)->outcome).meaning);
    text_has(ask(QUESTION_EVENTS, NULL, 1, "outcome != OK"), expected);
    text_has(ask(QUESTION_STATE, NULL, 1, ""), expected);
}

static void workloads_are_found_in_either_case(void **unused)
{
    (void)unused;
    char id[9];
    read_story("v5-auction", NULL, "");
    const uint8_t *key = computing_work(&reader.history->computing, 0)->key;
    (void)snprintf(id, sizeof id, "%02X%02X%02X%02X", key[0], key[1], key[2], key[3]);
    assert_non_null(strpbrk(id, "ABCDEF"));
    json_has(ask(QUESTION_COMPUTING, NULL, NEWEST, id), "{'workloads':{'count':1}}");
    json_has(ask(QUESTION_COMPUTING, NULL, NEWEST, "Ended"), "{'workloads':{'count':1}}");
    json_has(ask(QUESTION_COMPUTING, NULL, NEWEST, "Final"), "{'workloads':{'count':1}}");
    json_has(ask(QUESTION_COMPUTING, NULL, 2, "Running"), "{'workloads':{'count':1}}");
    assert_true(wanted_node(&(struct dsdn_row_node){TEXT(label, "North Rack")}, "TH ra"));
}

static void a_history_that_begins_at_a_checkpoint_counts_from_there(void **unused)
{
    (void)unused;
    uint32_t number;
    for (history_first = 0; history_first <= 6; history_first += 6) {
        static char whole[2][16384];
        read_story("paid-work", NULL, "");
        for (int i = 0; i < 2; i++) {
            const char *answer = i ? computing(12) : ask(QUESTION_WORKS, named("sara"), NEWEST, "");
            answer = strstr(answer, i ? "\"states\"" : "\"events\"");
            if (history_first) assert_string_equal(answer, whole[i]);
            (void)snprintf(whole[i], sizeof whole[i], "%s", answer);
        }
        assert_int_equal(history_find(reader.history, 0, &number)->sequence, history_first);
        assert_int_equal(history_find(reader.history, 9, &number)->sequence, 9);
    }
    history_first = 0;
    json_has(ask(QUESTION_EVENTS, NULL, NEWEST, ""), "{'searched_to':6,'more':false}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_receipt_has_the_events_of_each_stage),
        cmocka_unit_test(the_receipt_of_a_contract_has_the_event_that_made_it),
        cmocka_unit_test(the_receipt_of_a_redundant_executor_has_the_event_that_made_it),
        cmocka_unit_test(a_workload_has_the_events_of_its_disputes_and_receipts),
        cmocka_unit_test(events_are_found_by_author_payload_and_chunk),
        cmocka_unit_test(lists_end_after_fifty_events_and_ten_rejections),
        cmocka_unit_test(the_silent_winner_of_an_auction_has_missed_it),
        cmocka_unit_test(an_auction_fails_for_the_reason_of_its_last_winner),
        cmocka_unit_test(merged_points_keep_the_ordinals_of_events),
        cmocka_unit_test(a_list_ends_within_a_batch),
        cmocka_unit_test(a_workload_has_the_moves_of_its_games),
        cmocka_unit_test(a_list_ends_after_the_newest_64_changes),
        cmocka_unit_test(a_rejection_has_its_meaning),
        cmocka_unit_test(workloads_are_found_in_either_case),
        cmocka_unit_test(a_history_that_begins_at_a_checkpoint_counts_from_there),
    };
    return cmocka_run_group_tests(tests, NULL, close_log);
}
