/* link: --wrap=clock_ticks --wrap=clock_time --wrap=follower_state --wrap=dsdn_answer_text
   --wrap=dsdn_answer_header --wrap=dashboard_open --wrap=host_listen --wrap=dsdn_server_port
   --wrap=peers_set_url --wrap=dsdn_feed_tell --wrap=dsdn_answer_stream --wrap=dsdn_answer_error
   --wrap=checkpoints_path --wrap=checkpoints_open --wrap=dsdn_declarer_next --wrap=intake_own
   --wrap=dsdn_da_health --wrap=peers_add_members */
/* A coordinator's event stream and its lists of snapshots, and how a command reads its errors. */
#include "tests/support/chain_util.h"

#include "products/network/coordinator/coordinator.h"
#include "apps/cli/request.h"
#include "tests/services/stubs.h"
#include "products/network/coordinator/committee_private.h"

static struct chain chain;
static struct coordinator c;
static char output[2048];

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    (void)f;
    return chain_state(&chain);
}

INSTEAD(void, dsdn_answer_text,
        (struct dsdn_request * r, unsigned status, const char *type, struct dsdn_text *t))
{
    (void)r, (void)type;
    (void)snprintf(output, sizeof output, "%u %s", status, t->bytes);
    dsdn_text_free(t);
}

INSTEAD(void, dsdn_answer_header, (struct dsdn_request * r, const char *name, const char *value))
{
    (void)r;
    assert_true(strcmp(name, "Cache-Control") == 0 && strcmp(value, "no-cache") == 0);
}

INSTEAD(void, dsdn_feed_tell, (struct dsdn_feed * feed, const char *name, const char *text, size_t len))
{
    (void)feed;
    assert_int_equal(strlen(text), len);
    (void)snprintf(output, sizeof output, "%s %s", name, text);
}

INSTEAD(int, dashboard_open, (const struct dashboard_options *o, struct dashboard **out, ERROR))
{
    (void)o, (void)out, (void)why;
    return DSDN_OK;
}

INSTEAD(int, host_listen,
        (struct host * h, const char *option, const char *address, const struct dsdn_route *routes,
         bool proxy, ERROR))
{
    (void)h, (void)option, (void)address, (void)routes, (void)proxy, (void)why;
    return DSDN_OK;
}

INSTEAD(uint16_t, dsdn_server_port, (const struct dsdn_server *s))
{
    (void)s;
    return 1;
}

INSTEAD(int, peers_set_url, (struct coordinator * self, uint16_t port, ERROR))
{
    (void)self, (void)port, (void)why;
    return DSDN_OK;
}

static int set_up(void **unused)
{
    static const struct coordinator_options options;
    (void)unused;
    chain_open(&chain, NULL);
    memset(&c, 0, sizeof c);
    c.seq.hooks = coordinator_hooks;
    c.seq.options = &options;
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    chain_close(&chain);
    return 0;
}

static void the_event_stream_has_no_local_paths(void **unused)
{
    (void)unused;
    assert_int_equal(coordinator_listen(&c, NULL), 0);
    dsdn_line(&c.seq.host.lines, DSDN_INFO, "pool", "opened /srv/dsdn/pool");
    assert_has(output, "'message':'opened pool'}");
    dsdn_line(&c.seq.host.lines, DSDN_INFO, "pool", "closed");
    assert_has(output, "'message':'closed'}");
}

static void declare(uint64_t sequence, uint8_t signer, uint8_t root)
{
    struct dsdn_state *s = chain_state(&chain);
    uint8_t key[40] = {[8] = signer};
    dsdn_store64_be(key, sequence);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_attestation], 1, NULL), 0);
    dsdn_sys_attestation_edit(s, dsdn_sys_attestation_insert(s, key))->root[0] = root;
    dsdn_state_settle(s);
}

#define HEX(first) hex_of((const uint8_t[32]){first})

static void snapshots_are_listed_newest_first_with_their_signers(void **unused)
{
    struct checkpoints *k = &c.seq.host.checkpoints;
    struct dsdn_request r = {.values = {{.number = 9}}};
    (void)unused;
    k->kept[0] = (struct kept_checkpoint){
        .offered = {.declared = {.sequence = 9, .root = {1}}, .bytes = 2, .height = 3, .time_ms = 4},
        .complete = true};
    k->kept[1].offered.declared.sequence = 19;
    k->cnt = 2;
    joining_snapshots(&c, &r);
    assert_has(output, "200 {'snapshots':[{'sequence':'19',");
    assert_has(output,
               "'complete':false},{'sequence':'9','root':'%s','bytes':'2','height':'3','time_ms':'4','"
               "complete':true}]}",
               HEX(1));
    declare(9, 0, 1);
    declare(9, 5, 6);
    declare(19, 7, 8);
    joining_snapshot(&c, &r);
    assert_has(output,
               "true,'declarations':[{'signer':'sequencer','root':'%s'},{'signer':'%s','root':'%s'}]}",
               HEX(1), HEX(5), HEX(6));

    dsdn_header_encode(&(struct dsdn_header){.origin = {.height = 12, .hash = {3}}}, k->batch);
    joining_network(&c, &r);
    assert_has(output, "{'genesis':'%s','checkpoints':[", HEX(0));
    k->has_batch = true;
    joining_network(&c, &r);
    assert_has(output, "'header':'12:%s','batch':'", HEX(3));
}

static void an_error_response_gives_a_code_and_both_messages(void **unused)
{
    static const struct {
        long status;
        const char *body;
        int code;
        const char *message;
    } cases[] = {{400, "{\"code\":\"C\",\"message_en\":\"en\",\"message_id\":\"id\",\"detail\":\"d\"}",
                  DSDN_E_USAGE, "C: en (d) / id"},
                 {403, "{\"code\":\"C\",\"message\":\"m\"}", DSDN_E_AUTHORITY, "C: m"},
                 {409, "{}", DSDN_E_AUTHORITY, "HTTP: rejected"},
                 {404, "{\"message_en\":\"en\"}", DSDN_E_NOT_FOUND, "HTTP: en"},
                 {404, "{\"message\":\"m\"}", DSDN_E_NOT_FOUND, "`dsdn-coordinator serve`"},
                 {503, "{\"message\":\"\\u001b[0m\"}", DSDN_E_IO, "HTTP: "}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        struct response r = {.status = cases[i].status};
        assert_int_equal(dsdn_json_load(&r.json, cases[i].body, strlen(cases[i].body), NULL), 0);
        assert_int_equal(response_error(&r, &error), cases[i].code);
        assert_has(error.message, "%s", cases[i].message);
        assert_lacks(error.message, "\033");
        response_free(&r);
    }
}

static dsdn_stream_read *read_stream;
static size_t declaration_len;
static bool too_old;

STUB_VOID(dsdn_answer_stream,
          (struct dsdn_request * r, unsigned status, const char *type, uint64_t len, dsdn_stream_read *read),
          called("%u %d", status, (int)len), read_stream = read)
STUB_VOID(dsdn_answer_error,
          (struct dsdn_request * r, unsigned status, const char *code, const char *message),
          called("%u", status))
STUB_VOID(checkpoints_path,
          (const struct checkpoints *k, uint64_t sequence, const char *kind, char path[CHECKPOINTS_PATH_CAP]),
          (void)snprintf(path, CHECKPOINTS_PATH_CAP, "%s/%d.%s", k->data, (int)sequence, kind))
STUB(int, checkpoints_open, (struct checkpoints * k, ERROR), DSDN_OK)
STUB(struct dsdn_view, dsdn_declarer_next,
     (struct dsdn_declarer * d, struct dsdn_follow *follow, const struct dsdn_sign_key *key, uint64_t now_ms),
     called(key == &c.seq.key ? "sequencer" : "member"), (struct dsdn_view){.len = declaration_len})
STUB(int, intake_own, (struct sequencer * self, struct dsdn_view bundle, uint8_t id[32], ERROR),
     called("intake %zu", bundle.len), DSDN_OK)
STUB(struct dsdn_da_health, dsdn_da_health, (const struct dsdn_da *da),
     (struct dsdn_da_health){.too_old = too_old})
STUB_VOID(peers_add_members, (const struct coordinator *self, struct coordinators *list),
          called("after %u", list->cnt))

static void a_checkpoint_is_served_in_ranges(void **unused)
{
    static const struct {
        uint8_t sequence, from, bytes;
        const char *answer;
    } cases[] = {{9, 0, 0, "200 6"}, {9, 6, 0, "200 0"}, {9, 7, 0, "400"},
                 {9, 2, 5, "200 4"}, {8, 0, 0, "404"},   {9, 2, 3, "200 3"}};
    static const struct dsdn_route route = {.answer = joining_checkpoint};
    static struct path dir;
    struct dsdn_request r;
    char piece[2];
    dir = scratch_make();
    c.seq.host.checkpoints =
        (struct checkpoints){.data = dir.text, .cnt = 1, .kept = {{.offered.declared.sequence = 9}}};
    spew_private(sub(&dir, "8.checkpoint").text, "not listed");
    spew_private(sub(&dir, "9.checkpoint").text, "abcdef");
    for (size_t i = 0; i < COUNT(cases); i++) {
        r = (struct dsdn_request){.route = &route,
                                  .values = {{.number = cases[i].sequence},
                                             {.given = cases[i].from, .number = cases[i].from},
                                             {.given = cases[i].bytes, .number = cases[i].bytes}}};
        joining_checkpoint(&c, &r);
        assert_calls(cases[i].answer);
    }
    assert_true(read_stream(&r, 1, piece, 2) == 2 && memcmp(piece, "de", 2) == 0);
    assert_true(read_stream(&r, 4, piece, 2) == DSDN_STREAM_BREAK);
    scratch_remove(&dir);
    assert_true(read_stream(&r, 0, piece, 2) == DSDN_STREAM_BREAK);
    joining_checkpoint(&c, &r);
    assert_calls("404");
}

static void the_genesis_and_the_public_node_are_offered(void **unused)
{
    static struct coordinator_options options = {.public_da = "http://da.test",
                                                 .host.coordinator = "http://a.test"};
    struct dsdn_request r = {.state = NULL};
    char piece[8];
    c.seq.options = &options, c.seq.genesis = chain.log.genesis, c.seq.lines = noted_lines();
    int64_t every = dsdn_genesis_parameter(&c.seq.genesis.event, DSDN_PARAMETER_attest_every);
    for (int64_t hours = 84; hours <= 85; hours++) { /* half of Celestia's week */
        options.idle_ms = (uint32_t)(hours * 3600000 / every);
        dsdn_text_free(&c.seq.genesis_json);
        assert_int_equal(joining_open(&c, NULL), 0);
        assert_int_equal(count_in(said, "lower --idle"), hours > 84);
        assert_int_not_equal(c.joining.others.cnt, 0);
    }
    joining_network(&c, &r);
    assert_has(output, "'public_da':'http://da.test'");
    joining_genesis(&c, &r);
    assert_int_equal(read_stream(&r, 0, piece, 8), 8);
    assert_true(read_stream(&r, c.seq.genesis_json.len - 2, piece, 8) == 2 && memcmp(piece, "}\n", 2) == 0);
    assert_true(read_stream(&r, c.seq.genesis_json.len, piece, 8) == DSDN_STREAM_END);
    dsdn_text_free(&c.seq.genesis_json);
    options.public_da = "ftp://da.test";
    assert_int_not_equal(joining_open(&c, NULL), 0);
    dsdn_text_free(&c.seq.genesis_json);
}

static void members_get_declarations_and_are_asked_for_checkpoints(void **unused)
{
    static struct committee member;
    reset_stubs();
    c.joining.others.cnt = 5, c.joining.others.configured_cnt = 2;
    joining_declare(&c);
    joining_turn(&c);
    assert_calls("sequencer");
    c.committee = &member, declaration_len = 7, c.seq.host.has_state = true, too_old = true;
    joining_declare(&c);
    joining_turn(&c);
    assert_calls("member intake 7 after 2");
}

int main(void)
{

    const struct CMUnitTest tests[] = {
        TEST(the_event_stream_has_no_local_paths),
        TEST(snapshots_are_listed_newest_first_with_their_signers),
        TEST(an_error_response_gives_a_code_and_both_messages),
        TEST(a_checkpoint_is_served_in_ranges),
        TEST(the_genesis_and_the_public_node_are_offered),
        TEST(members_get_declarations_and_are_asked_for_checkpoints),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
