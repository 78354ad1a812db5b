/* Which values each field of a Celestia node's JSON accepts. */
#include "adapters/celestia/base64.h"
#include "adapters/celestia/json_objects.h"
#include "adapters/celestia/json_rpc.h"
#include "tests/support/scratch.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define HEX20        "0000000000000000000000000000000000000000"
#define HEX32        HEX20 "000000000000000000000000"
#define ZEROS_BASE64 "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="

/* Replaces the first `from` of a valid text.  ' stands for ". */
struct change {
    const char *from, *to;
    bool valid;
};

static void check(int (*parse)(struct dsdn_view), const char *valid, const struct change *changes, size_t cnt)
{
    for (const struct change *c = changes; c < changes + cnt; c++) {
        char text[2000];
        struct dsdn_view value;
        const char *at = strstr(valid, c->from);
        assert_non_null(at);
        (void)snprintf(text, sizeof text, "%.*s%s%s", (int)(at - valid), valid, c->to, at + strlen(c->from));
        for (char *quote = text; (quote = strchr(quote, '\''));) *quote = '"';
        assert_int_equal(dsdn_span_check(text, strlen(text), &value, NULL), 0);
        if (parse(value) != (c->valid ? 0 : DSDN_E_MALFORMED)) fail_msg("%s -> %s", c->from, c->to);
    }
}

static int parse_block(struct dsdn_view value)
{
    struct dsdn_block_answer answer;
    int rc = dsdn_json_read_block(value, &answer, NULL);
    if (!rc) dsdn_block_answer_free(&answer);
    return rc;
}

static void header_fields(void **state)
{
    static const char valid[] =
        "{'header':{'version':{'block':11,'app':12},'chain_id':'c','height':13,'time':'2024-01-01T00:00:00Z',"
        "'last_commit_hash':'','data_hash':'','validators_hash':'','next_validators_hash':'',"
        "'consensus_hash':'','app_hash':'','last_results_hash':'','evidence_hash':'','proposer_address':'AA'}"
        ","
        "'commit':{'height':14,'round':15,'block_id':{'hash':'BB','parts':{'total':16,'hash':'CC'}},"
        "'signatures':[{'block_id_flag':17,'validator_address':'DD','timestamp':'2025-01-01T00:00:00Z',"
        "'signature':null}]},'validator_set':{'validators':[{'address':'EE','voting_power':18,"
        "'pub_key':{'type':'tendermint/PubKeyEd25519','value':'" ZEROS_BASE64 "'}}]},"
        "'dah':{'row_roots':[],'column_roots':[]}}";
    static const struct change changes[] = {{"'block':11,'app':12", "", true},
                                            {"11", "-1", false},
                                            {"12", "-1", false},
                                            {"'c'", "'" HEX20 "0123456789'", true},
                                            {"'c'", "'" HEX20 "0123456789a'", false},
                                            {"'c'", "'\\n'", false},
                                            {"13", "1", true},
                                            {"13", "0", false},
                                            {"2024-01-01", "2024-12-31", true},
                                            {"2024-01-01", "2024-12-32", false},
                                            {"2024-01-01", "2100-02-29", false},
                                            {"2024-01", "2024-00", false},
                                            {"01T", "00T", false},
                                            {"01T", "01t", false},
                                            {"2024", "202/", false},
                                            {"-01-", "-1/-", false},
                                            {"01T", "1/T", false},
                                            {"T00", "T1/", false},
                                            {":00:", ":1/:", false},
                                            {"'round':15,", "", true},
                                            {"15", "15 ", true},
                                            {"00:00Z", "60:00Z", false},
                                            {"00Z", "0:Z", false},
                                            {"00Z", "00z", false},
                                            {"00Z", "00,1Z", false},
                                            {"00Z", "00.xZ", false},
                                            {"AA", "A", false},
                                            {"AA", "AG", false},
                                            {"14", "-1", false},
                                            {"15", "-1", false},
                                            {"15", "2147483648", false},
                                            {"BB", HEX32, true},
                                            {"BB", HEX32 "00", false},
                                            {"CC", HEX32 "00", false},
                                            {"16", "4294967295", true},
                                            {"16", "4294967296", false},
                                            {"17", "255", true},
                                            {"17", "256", false},
                                            {"DD", HEX20 "00", false},
                                            {"2025", "x", false},
                                            {"null", "'!'", false},
                                            {"EE", HEX20 "00", false},
                                            {"18", "0", true},
                                            {"18", "-1", false},
                                            {"Ed25519", "Sr25519", false},
                                            {"Ed25519", "", false},
                                            {ZEROS_BASE64, "AAAA", false},
                                            {"[],", "['AAAA'],", false},
                                            {"[]}}", "['AAAA']}}", false}};
    (void)state;
    check(parse_block, valid, changes, COUNT(changes));
}

static int parse_blobs(struct dsdn_view value)
{
    struct dsdn_blobs_answer answer;
    int rc = dsdn_json_read_blobs(value, 1, &answer, NULL);
    if (!rc) dsdn_blobs_answer_free(&answer);
    return rc;
}

static void blob_fields(void **state)
{
    static const char valid[] = "[{'namespace':'AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=','data':'BBBB',"
                                "'share_version':1,'commitment':null,'index':2,'signer':'CCCC'}]";
    static const struct change changes[] = {
        {valid, "{}", false},      {"A=", "AA", false},        {"BBBB", "B", false},
        {"1", "4294967295", true}, {"1", "4294967296", false}, {"null", "'AAAA'", false},
        {"2", "-1", true},         {"2", "-2", false},         {"CCCC", "C", false}};
    (void)state;
    check(parse_blobs, valid, changes, COUNT(changes));
}

static int parse_proofs(struct dsdn_view value)
{
    struct dsdn_proofs_answer answer;
    int rc = dsdn_json_read_proofs(value, 1, &answer, NULL);
    if (!rc) dsdn_proofs_answer_free(&answer);
    return rc;
}

static void proof_fields(void **state)
{
    static const char valid[] = "[{'nodes':['AAAA'],'leaf_hash':'BBBB'}]";
    static const struct change changes[] = {
        {valid, "null", true},
        {valid, "{}", false},
        {"AAAA", "A", false},
        {"BBBB", "B", false},
        {"'AAAA'", "'','','','','','','','','','','','','','','','','','','',''", true}};
    (void)state;
    check(parse_proofs, valid, changes, COUNT(changes));
    assert_int_equal(parse_proofs((struct dsdn_view){(const uint8_t *)"[{},{}]", 7}), DSDN_E_TOO_LARGE);
}

static int parse_options(struct dsdn_view value)
{
    struct dsdn_tx_config config;
    return dsdn_json_read_tx_config(value, &config, NULL);
}

static void option_fields(void **state)
{
    static const struct change changes[] = {{"x", "'gas_price':null", true},
                                            {"x", "'gas_price':'1'", false},
                                            {"x", "'is_gas_price_set':false", true},
                                            {"x", "'is_gas_price_set':1", false},
                                            {"x", "'max_gas_price':-1", false},
                                            {"x", "'max_gas_price':2e10", false},
                                            {"x", "'gas':18446744073709551620", false},
                                            {"x", "'key_name':'\x7f'", false},
                                            {"x", "'signer_address':1", false},
                                            {"x", "'fee_granter_address':'\\n'", false},
                                            {"x", "'':1", false}};
    struct dsdn_tx_config config;
    char member[sizeof config.key_name + 20];
    (void)state;
    check(parse_options, "{x}", changes, COUNT(changes));
    for (int spare = 0; spare < 2; spare++) {
        (void)snprintf(member, sizeof member, "'key_name':'%0*d'", (int)sizeof config.key_name - spare, 0);
        check(parse_options, "{x}", &(struct change){"x", member, spare == 1}, 1);
    }
}

static int parse_sync_state(struct dsdn_view value)
{
    struct dsdn_sync_state sync_state;
    return dsdn_json_read_sync_state(value, &sync_state, NULL);
}

static void sync_state_fields(void **state)
{
    static const struct change changes[] = {{"x", "'from_hash':''", true},
                                            {"x", "'start':'2024-01-01T00:00:00+01:00'", true},
                                            {"x", "'to_hash':'" HEX32 "00'", false},
                                            {"x", "'to_height':9223372036854775808", false},
                                            {"x", "'id':'1:'", false}};
    (void)state;
    check(parse_sync_state, "{'height':1,x}", changes, COUNT(changes));
}

static int parse_response(struct dsdn_view value)
{
    struct dsdn_rpc_answer answer;
    return dsdn_rpc_read_answer(value.bytes, value.len, 1, &answer, NULL);
}

static void only_an_error_may_lack_the_id_of_its_request(void **state)
{
    static const struct change changes[] = {{"x", "'id':null,'error':{'code':1,'message':''}", true},
                                            {"x", "'id':2,'error':{'code':1,'message':''}", false},
                                            {"x", "'id':null,'error':null,'result':7", false},
                                            {"x", "'error':null", false}};
    (void)state;
    check(parse_response, "{'jsonrpc':'2.0',x}", changes, COUNT(changes));
}

static int parse_request(struct dsdn_view value)
{
    struct dsdn_rpc_request request;
    return dsdn_rpc_read_request(value, &request, NULL);
}

static void request_fields(void **state)
{
    static const struct change changes[] = {{"7", "null", true},
                                            {"7", "true", false},
                                            {"2.0", "2.00", false},
                                            {"x", "", false},
                                            {"[]", "[1,2,3,4,5,6,7,8]", true},
                                            {"x", HEX32, false},
                                            {"x", HEX20 "01234567890123456789012", true}};
    (void)state;
    check(parse_request, "{'jsonrpc':'2.0','id':7,'method':'x','params':[]}", changes, COUNT(changes));
}

static void escapes_become_utf8_without_control_characters(void **state)
{
    static const char *const cases[][2] = {{"\\u001f \\u007f\\u009f\\u00a0", "? \?\?\xc2\xa0"},
                                           {"\\u07ff\\u0800", "\xdf\xbf\xe0\xa0\x80"},
                                           {"\\uffff\\ud800\\udc00", "\xef\xbf\xbf\xf0\x90\x80\x80"},
                                           {"\\udbff\\udfff\\/\\\\", "\xf4\x8f\xbf\xbf/\\"},
                                           {"abcde\xe0\xa0\x80", "abcde"},
                                           {"abcd\xf0\x90\x80\x80", "abcd"},
                                           {"\\ud800\\udbff", NULL},
                                           {"\\ud800\\ue000", NULL},
                                           {"\\udc00\\udc00", NULL},
                                           {"abcdefg\x1f", NULL},
                                           {"abcdefg\x80", NULL}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        char text[64], out[8];
        struct dsdn_view value;
        (void)snprintf(text, sizeof text, "\"%s\"", cases[i][0]);
        assert_int_equal(dsdn_span_check(text, strlen(text), &value, NULL),
                         cases[i][1] ? 0 : DSDN_E_MALFORMED);
        if (!cases[i][1]) continue;
        dsdn_span_text(value, out, sizeof out);
        assert_string_equal(out, cases[i][1]);
    }
}

/* The first 16 characters take the vector path. */
static void base64_accepts_only_its_alphabet_at_every_position(void **state)
{
    static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    char text[24];
    uint8_t out[18];
    size_t len;
    (void)state;
    for (int i = 0; i < 20 * 256; i++) {
        memset(text, 'A', sizeof text);
        text[i % 20] = (char)(i / 20);
        assert_int_equal(dsdn_base64_decode(text, sizeof text, out, &len),
                         memchr(alphabet, i / 20, 64) != NULL);
    }
}

static struct dsdn_view span(const char *text)
{
    return (struct dsdn_view){(const uint8_t *)text, strlen(text)};
}

static void base64_and_hex_fit_their_room_exactly(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        size_t cap;
        bool valid;
    } cases[] = {{"\"AAAAAAAA\"", 6, true},  {"\"AAAAAAAA\"", 5, false}, {"\"AAAAAAA=\"", 5, true},
                 {"\"AAAAAAA=\"", 4, false}, {"\"AAA!AAA=\"", 5, false}, {"\"AAAAAA!=\"", 5, false},
                 {"\"AAAAAAAA=\"", 5, false}};
    uint8_t bytes[8];
    size_t len;
    for (size_t i = 0; i < COUNT(cases); i++)
        assert_int_equal(dsdn_span_base64_any(span(cases[i].text), bytes, cases[i].cap, &len),
                         cases[i].valid);
    assert_false(dsdn_span_hex(span("1234"), bytes, 1) || dsdn_span_hex(span("\"0g\""), bytes, 1));
}

static void texts_keep_whole_characters(void **state)
{
    (void)state;
    struct dsdn_view value;
    char text[8] = "x";
    assert_true(dsdn_span_check("\"\\udfff\\udc00\"", 14, &value, NULL) &&
                dsdn_span_check("\"\\ud800\\ndc00\"", 14, &value, NULL) &&
                dsdn_span_check("\"\\\0\"", 4, &value, NULL));
    dsdn_span_text(span("\"a\""), text, 0);
    assert_string_equal(text, "x");
    dsdn_span_text(span("\"\\u0080\xc3\xa9\xe0\xa0\x80\""), text, 6);
    assert_string_equal(text, "?\xc3\xa9");
}

static void the_first_and_last_second_of_a_year_are_written_as_read(void **state)
{
    (void)state;
    struct dsdn_celestia_time time;
    struct dsdn_text t;
    char text[40];
    for (int i = 2 * 1960; i < 2 * 2110; i++) {
        (void)snprintf(text, sizeof text, "\"%d-%sZ\"", i / 2, i % 2 ? "12-31T23:59:59" : "01-01T00:00:00");
        assert_true(dsdn_span_time(span(text), &time));
        dsdn_text_init(&t, 100, 0);
        dsdn_text_time(&t, time);
        assert_string_equal(t.bytes, text);
        dsdn_text_raw(&t, span("1"));
        assert_string_equal(t.bytes + strlen(text), ",1");
        dsdn_text_free(&t);
    }
}

static void counts_ids_and_denominations_are_checked(void **state)
{
    (void)state;
    char list[1100] = "", text[2300];
    for (size_t i = 0; i < 513; i++) list[2 * i] = ',', list[2 * i + 1] = '0';
    for (int i = 0; i < 4; i++) {
        const char *items = list + (i < 2 ? 3 : 1);
        (void)snprintf(
            text, sizeof text,
            "{\"commit\":{\"signatures\":[%s]},\"validator_set\":{\"validators\":[%s]},\"dah\":{}}",
            i % 2 ? items : "", i % 2 ? "" : items);
        assert_int_equal(parse_block(span(text)), i < 2 ? DSDN_E_MALFORMED : DSDN_E_TOO_LARGE);
    }
    assert_int_equal(parse_response(span("{\"jsonrpc\":\"2.0\",\"id\":0,\"result\":1}")), DSDN_E_MALFORMED);
    assert_int_equal(
        dsdn_json_read_balance(span("{\"denom\":1,\"amount\":1}"), &(struct dsdn_balance){.amount = 0}, NULL),
        DSDN_E_MALFORMED);
}

static void a_quote_after_an_even_number_of_backslashes_ends_a_string(void **unused)
{
    static const char *const strings[] = {"\"a\\\\\"", "\"\\\\\\\\\"", "\"\\\",\"", "\"\\\\\\\",\""};
    (void)unused;
    for (size_t i = 0; i < COUNT(strings); i++) {
        struct dsdn_view array;
        char text[64];
        snprintf(text, sizeof text, "[%s,1,[%s],\"b\"]", strings[i], strings[i]);
        assert_int_equal(dsdn_span_check(text, strlen(text), &array, NULL), DSDN_OK);
        assert_int_equal(dsdn_span_count(array, 10), 4);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(header_fields),
        cmocka_unit_test(blob_fields),
        cmocka_unit_test(proof_fields),
        cmocka_unit_test(option_fields),
        cmocka_unit_test(sync_state_fields),
        cmocka_unit_test(only_an_error_may_lack_the_id_of_its_request),
        cmocka_unit_test(request_fields),
        cmocka_unit_test(a_quote_after_an_even_number_of_backslashes_ends_a_string),
        cmocka_unit_test(escapes_become_utf8_without_control_characters),
        cmocka_unit_test(base64_accepts_only_its_alphabet_at_every_position),
        cmocka_unit_test(base64_and_hex_fit_their_room_exactly),
        cmocka_unit_test(texts_keep_whole_characters),
        cmocka_unit_test(the_first_and_last_second_of_a_year_are_written_as_read),
        cmocka_unit_test(counts_ids_and_denominations_are_checked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
