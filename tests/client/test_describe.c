/* The JSON of errors, names, bytes and audit trails. */
#include "tests/support/scratch.h"

#include "client/describe.h"
#include "client/explain.h"
#include "products/storage/client/folders/folders.h"
#include "client/trail.h"
#include "statemachine/prepare.h"

#include <jansson.h>
#include <sodium.h>

static struct dsdn_text text;

static struct dsdn_text *begin(void)
{
    dsdn_text_init(&text, 1 << 20, 0);
    dsdn_text_open(&text, '{');
    return &text;
}

static json_t *end(void)
{
    dsdn_text_close(&text, '}');
    json_t *object = json_loads(text.bytes, JSON_REJECT_DUPLICATES, NULL);
    assert_non_null(object);
    dsdn_text_free(&text);
    return object;
}

static const char *string(const json_t *object, const char *key)
{
    assert_true(json_is_string(json_object_get(object, key)));
    return json_string_value(json_object_get(object, key));
}

static void every_code_has_its_own_texts(void **state)
{
#define X(code, name, exit_status, meaning, advice) code,
    static const int codes[] = {DSDN_ERROR_LIST(X)};
#undef X
    (void)state;
    for (size_t i = 0; i < sizeof codes / sizeof *codes; i++) {
        const struct explanation *e = client_explain_code(codes[i]);
        if (e == client_explain_code(-1)) fail_msg("client/explain.c has no texts for %s", dsdn_error_name(codes[i]));
        for (int language = 0; language < EXPLAIN_LANGUAGES; language++) assert_true(*e->message[language] && *e->suggestion[language]);
        assert_string_not_equal(e->message[EXPLAIN_ENGLISH], e->message[EXPLAIN_INDONESIAN]);
        assert_string_not_equal(e->suggestion[EXPLAIN_ENGLISH], e->suggestion[EXPLAIN_INDONESIAN]);
    }
}

static void an_error_has_its_place(void **state)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)state;
    dsdn_fail_at(&error, DSDN_E_WRONG_GENESIS, "a\"b", 7, "why\n");
    client_explain_error(begin(), &error, true);
    json_t *e = end();
    assert_string_equal(string(e, "code"), "WRONG_GENESIS");
    assert_string_equal(string(e, "docs_link"), "docs/reference/troubleshooting.md#wrong_genesis");
    assert_string_equal(string(e, "cause"), error.message);
    assert_string_equal(string(e, "file"), "a\"b");
    assert_int_equal(json_integer_value(json_object_get(e, "offset")), 7);
    assert_int_equal(json_integer_value(json_object_get(e, "exit_status")), 3);
    assert_null(json_object_get(e, "batch"));
    json_decref(e);
}

static void no_byte_is_lost(void **state)
{
    static const size_t lengths[] = {1, 2, 3, 3071, 3072, 3073, 10000};
    static uint8_t bytes[10000], decoded[10000];
    (void)state;
    for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)(i * 7);
    for (size_t i = 0; i < sizeof lengths / sizeof *lengths; i++) {
        size_t len = 0;
        client_describe_bytes(begin(), "data", bytes, lengths[i]);
        client_describe_bytes(&text, "empty", NULL, 0);
        client_describe_name(&text, "latin", "caf\xe9");
        client_describe_name(&text, "utf8", "caf\xc3\xa9");
        json_t *o = end();
        const char *encoded = string(o, "data_base64");
        assert_true(json_is_null(json_object_get(o, "data")));
        assert_int_equal(sodium_base642bin(decoded, sizeof decoded, encoded, strlen(encoded), NULL, &len, NULL, sodium_base64_VARIANT_ORIGINAL), 0);
        assert_int_equal(len, lengths[i]);
        assert_memory_equal(decoded, bytes, len);
        assert_string_equal(string(o, "empty"), "");
        assert_string_equal(string(o, "latin_base64"), "Y2Fm6Q==");
        assert_null(json_object_get(o, "utf8_base64"));
        json_decref(o);
    }
}

static void apply(struct trail *trail, uint64_t sequence, uint8_t hash, const uint8_t *author)
{
    static const uint8_t ours[32] = {1};
    dsdn_outcome outcomes[] = {DSDN_OUTCOME_OK, DSDN_OUTCOME_DUPLICATE};
    struct dsdn_prepared_bundle bundle = {.bundle = {.author = author ? author : ours, .nonce = sequence}, .op_cnt = 2};
    struct dsdn_prepared batch = {.batch = {.header.sequence = sequence, .hash = {hash}}, .bundles = &bundle, .bundle_cnt = 1, .outcomes = outcomes};
    client_trail_add_batch(trail, &batch, ours);
}

static void a_trail_forgets_what_was_rolled_back(void **state)
{
    static const uint8_t theirs[32] = {2};
    static struct trail trail;
    (void)state;
    for (uint8_t i = 1; i <= 3; i++) apply(&trail, i, i, NULL);
    assert_int_equal(trail.transaction_cnt, 3);
    assert_int_equal(trail.transactions[0].rejected_cnt, 1);
    apply(&trail, 2, 9, theirs);
    assert_int_equal(trail.transaction_cnt, 1);
    for (uint64_t i = 0; i < TRAIL_TRANSACTIONS; i++) apply(&trail, 3 + i, 0, NULL);
    assert_int_equal(trail.transaction_cnt, TRAIL_TRANSACTIONS);
    assert_int_equal(trail.omitted, 1);
}

static void a_path_stays_one_word_of_a_command(void **state)
{
    static const struct trail trail = {.has_log = true, .head.sequence = 4, .dir = "/it's $(here)"};
    (void)state;
    client_trail_describe(&trail, TRAIL_PROOFS, begin());
    json_t *audit = end();
    assert_string_equal(json_string_value(json_array_get(json_object_get(audit, "commands"), 0)),
                        "dsdn-replay --verify '/it'\\''s $(here)/log' --to seq:4 --require authorised");
    json_decref(audit);
}

/* Compares with single quotation marks, and IDs without their last 62 zeros. */
static void assert_short(char *got, const char *expected)
{
    char *to = got;
    for (const char *from = got; *from; from++) {
        *to++ = (char)(*from == '"' ? '\'' : *from);
        if (strspn(from + 1, "0") == 62) from += 62;
    }
    *to = 0;
    assert_string_equal(got, expected);
}

static void assert_members(const char *expected)
{
    assert_short(text.bytes + 1, expected);
    dsdn_text_free(&text);
}

static void files_and_folders_have_the_documented_members(void **state)
{
    static const struct folder_place folder = {.key = "d/", .is_folder = true}, single = {.key = "d/x"};
    (void)state;
    client_describe_file(begin(),
                         &(struct dsdn_file_info){.object = {1}, .sha256 = {2}, .size = 3, .name = "n"});
    assert_members("'id':'01','name':'n','size':3,'sha256':'02','media_type':null,'public':false");
    client_describe_entry(begin(), &(struct dsdn_entry){.size = 1, .state = DSDN_ENTRY_OTHER});
    assert_members("'type':'file','id':null,'name':null,'size':1,'time_ms':null,'state':'other'");
    client_describe_file_status(begin(),
                                &(struct dsdn_file_status){.wanted = 1,
                                                           .copies = 2,
                                                           .zones = 3,
                                                           .operators = 4,
                                                           .unreachable = true,
                                                           .erasure_data = 5,
                                                           .erasure_parity = 6,
                                                           .challenged = 7,
                                                           .passed = 8,
                                                           .verified = 9},
                                true);
    assert_members("'id':null,'deleted':false,'copies_wanted':1,'copies':2,'zones':3,'operators':4,"
                   "'unreachable':true,'repairing':false,'erasure':{'data':5,'parity':6},"
                   "'sampled':true,'challenged':7,'passed':8,'copies_verified':9");
    client_describe_copy(
        begin(), &(struct dsdn_copy){.chunk = 1, .state = DSDN_COPY_SUSPECT, .node = {2}, .zone = "z"});
    assert_members("'chunk':1,'state':'suspect','node':'02','zone':'z'");
    client_describe_key(begin(), &folder, &(struct folder_file){.name = "e/", .mode = S_IFDIR}, NULL);
    assert_members("'type':'folder','name':'e/','key':'d/e/'");
    client_describe_key(begin(), &single,
                        &(struct folder_file){.name = "x", .mode = S_IFLNK | 04751, .has_mode = true}, NULL);
    assert_members("'type':'link','name':'x','key':'d/x','mode':'0751'");
    client_describe_folder_event(begin(), &(struct folder_event){FOLDER_MOVE, "a", "b", 1});
    assert_members("'action':'move','name':'a','to':'b','size':1");
    client_describe_folder_event(begin(), &(struct folder_event){FOLDER_FAILED, "a", "b", 1});
    assert_members("'action':'failed','name':'a','reason':'b'");
    client_describe_folder_totals(begin(), &(struct folder_totals){1, 2, 3, 4, 5, 6, 7, 8});
    assert_members(
        "'copied':1,'bytes':2,'updated':3,'moved':5,'deleted':4,'unchanged':6,'failed':7,'conflicts':8");
}

static void rent_and_results_have_the_documented_members(void **state)
{
    (void)state;
    client_describe_rent(begin(), &(struct dsdn_rent_info){.price = 1,
                                                           .paid = 2,
                                                           .unused = 3,
                                                           .debt = 4,
                                                           .bytes = 5,
                                                           .arrears_ms = 6,
                                                           .deletion_ms = UINT64_MAX,
                                                           .renew_soon = true,
                                                           .expired_cnt = 7});
    assert_members("'price':'1','paid':'2','unused':'3','debt':'4','bytes':5,'arrears_ms':6,"
                   "'deletion_ms':null,'renew_soon':true,'used_up':false,'expired_files':7");
    client_describe_submitted(
        begin(), &(struct dsdn_submitted){
                     .outcome = DSDN_SUBMITTED_OVERTAKEN, .nonce = 1, .event_cnt = 2, .rejected_cnt = 3});
    assert_members("'outcome':'overtaken','nonce':'1','events':2,'rejected_events':3");
    client_describe_result(
        begin(),
        &(struct dsdn_result){
            .exited = true, .steps = 2, .output_len = 3, .log = (const uint8_t *)"\xff", .log_len = 1});
    assert_members("'succeeded':true,'exit_code':0,'steps':2,'output_bytes':3,'log':null,"
                   "'log_base64':'/w==','failure':null");
}

static void assert_printed(const struct trail *trail, unsigned level, const char *expected)
{
    char lines[2048] = "";
    FILE *out = fmemopen(lines, sizeof lines, "w");
    assert_non_null(out);
    client_trail_print(trail, level, out, NULL);
    assert_int_equal(fclose(out), 0);
    assert_short(lines, expected);
}

static void each_level_of_a_trail_adds_evidence(void **state)
{
    static struct trail trail = {.has_log = true,
                                 .genesis = {1},
                                 .head = {.sequence = 2, .hash = {3}, .time_ms = 4, .origin_height = 5},
                                 .has_root = true,
                                 .root = {6},
                                 .dir = "d",
                                 .transaction_cnt = 1};
    (void)state;
    trail.transactions[0] =
        (struct trail_transaction){.batch = {.hash = {9},
                                             .finality = TRAIL_SETTLED,
                                             .is_placed = true,
                                             .place = {.source = 1, .height = 2, .commitment = {3}}},
                                   .author = {7},
                                   .nonce = 8,
                                   .event_cnt = 2,
                                   .rejected_cnt = 1};
    for (int i = 0; i < 2; i++) client_trail_add_subject(&trail, "node", trail.genesis);
    client_trail_describe(&trail, 1, begin());
    client_trail_describe(&trail, TRAIL_PROOFS, &text);
    assert_members("'genesis':'01','batch':{'sequence':2,'hash':'03','time_ms':4,'finality':'provisional',"
                   "'da_origin':5},'subjects':[{'table':'node','key':'01'}],'state_root':'06',"
                   "'transactions':[{'author':'07','nonce':'8','events':2,'rejected_events':1,"
                   "'batch':{'sequence':0,'hash':'09','time_ms':null,'finality':'settled','da_origin':0,"
                   "'da_source':1,'da_height':2,'da_commitment':'03'}}],"
                   "'commands':['dsdn-replay --verify 'd/log' --to seq:2 --expect-root 06 --require authorised',"
                   "'dsdn-replay why 'd/log' --table node --key 01 --require authorised']");
#define REFERENCES "node: 01\ngenesis: 01\nbatch: 2 03 (provisional)\nDA: after height 5\n"
    assert_printed(&trail, 1, "");
    assert_printed(&trail, TRAIL_REFERENCES, REFERENCES);
    trail.omitted = 1;
    assert_printed(&trail, TRAIL_PROOFS,
                   REFERENCES "state root: 06\ntransaction: nonce 8 of 07, 2 events, 1 rejected\n"
                              "  batch: 0 09 (settled)\n  DA: height 2, commitment 03\n"
                              "check: dsdn-replay --verify 'd/log' --to seq:2 --expect-root 06 --require authorised\n"
                              "check: dsdn-replay why 'd/log' --table node --key 01 --require authorised\nnot shown: 1 more\n");
    for (int i = 0; i < TRAIL_SUBJECTS; i++)
        client_trail_add_subject(&trail, "object", (uint8_t[32]){(uint8_t)i});
    client_trail_describe(&trail, TRAIL_REFERENCES, begin());
    json_t *audit = end();
    assert_int_equal(json_integer_value(json_object_get(audit, "omitted")), 2);
    assert_null(json_object_get(audit, "commands"));
    json_decref(audit);
}

static void an_error_has_both_languages_and_its_batch(void **unused)
{
    (void)unused;
    struct dsdn_error error = DSDN_ERROR_INIT;
    dsdn_fail(&error, DSDN_E_CHECKSUM, "why");
    error.sequence = 9;
    for (int with_cause = 0; with_cause < 2; with_cause++) {
        client_explain_error(begin(), &error, with_cause);
        json_t *e = end();
        assert_string_equal(string(e, "message_en"), "The data is damaged.");
        assert_string_equal(string(e, "message_id"), "Datanya rusak.");
        assert_memory_equal(string(e, "suggestion_en"), "Get it", 6);
        assert_memory_equal(string(e, "suggestion_id"), "Ambil", 5);
        assert_int_equal(json_integer_value(json_object_get(e, "number")), DSDN_E_CHECKSUM);
        assert_int_equal(json_integer_value(json_object_get(e, "batch")), with_cause ? 9 : 0);
        assert_int_equal(json_object_size(e), with_cause ? 10 : 8);
        json_decref(e);
    }
    client_describe_result(begin(), &(struct dsdn_result){.failure = error, .exit_code = 1});
    json_t *r = end();
    assert_true(json_is_false(json_object_get(r, "succeeded")) &&
                json_is_null(json_object_get(r, "exit_code")));
    assert_string_equal(string(json_object_get(r, "failure"), "cause"), "why");
    json_decref(r);
}

static void a_time_that_json_cannot_hold_exactly_is_null(void **unused)
{
    (void)unused;
    static const time_t seconds[] = {9007199254738, 9007199254739, -9007199254738, -9007199254739};
    for (size_t i = 0; i < 4; i++) {
        client_describe_key(begin(), &(struct folder_place){.key = "a"},
                            &(struct folder_file){.name = "a", .time.tv_sec = seconds[i]},
                            &(struct bucket_entry){.size = 0});
        json_t *key = end();
        assert_int_equal(json_is_null(json_object_get(key, "time_ms")), i % 2);
        assert_string_equal(string(key, "key"), "a");
        json_decref(key);
    }
}

static void a_trail_records_its_own_bundle_of_a_batch(void **unused)
{
    (void)unused;
    static const uint8_t ours[32] = {1}, theirs[32] = {2};
    static struct trail trail = {.dir = "d"};
    dsdn_outcome outcomes[] = {DSDN_OUTCOME_OK, DSDN_OUTCOME_OK, DSDN_OUTCOME_DUPLICATE};
    struct dsdn_prepared_bundle bundles[] = {
        {.bundle.author = theirs, .op_cnt = 1},
        {.bundle = {.author = ours, .nonce = 8}, .first_op = 1, .op_cnt = 2}};
    const struct dsdn_prepared batch = {
        .batch = {.header = {.sequence = 3, .time_ms = 4, .origin.height = 5}, .hash = {6}},
        .bundles = bundles,
        .bundle_cnt = 2,
        .outcomes = outcomes};
    client_trail_add_batch(&trail, &batch, ours);
    assert_int_equal(trail.transactions->batch.time_ms, 4);
    assert_printed(&trail, TRAIL_PROOFS, "");
    trail.has_log = true;
    trail.genesis[0] = trail.head.hash[0] = 9;
    assert_printed(&trail, TRAIL_PROOFS,
                   "genesis: 09\nbatch: 0 09 (provisional)\nDA: after height 0\n"
                   "transaction: nonce 8 of 01, 2 events, 1 rejected\n"
                   "  batch: 3 06 (provisional)\n  DA: after height 5\n"
                   "check: dsdn-replay --verify 'd/log' --to seq:0 --require authorised\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_code_has_its_own_texts),
        cmocka_unit_test(an_error_has_its_place),
        cmocka_unit_test(no_byte_is_lost),
        cmocka_unit_test(a_trail_forgets_what_was_rolled_back),
        cmocka_unit_test(a_path_stays_one_word_of_a_command),
        cmocka_unit_test(files_and_folders_have_the_documented_members),
        cmocka_unit_test(rent_and_results_have_the_documented_members),
        cmocka_unit_test(each_level_of_a_trail_adds_evidence),
        cmocka_unit_test(an_error_has_both_languages_and_its_batch),
        cmocka_unit_test(a_time_that_json_cannot_hold_exactly_is_null),
        cmocka_unit_test(a_trail_records_its_own_bundle_of_a_batch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
