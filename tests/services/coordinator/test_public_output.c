/* link: --wrap=clock_ticks --wrap=clock_time --wrap=follower_state --wrap=dsdn_answer_text
   --wrap=dsdn_answer_header --wrap=dashboard_open --wrap=host_listen --wrap=dsdn_server_port
   --wrap=peers_set_url --wrap=dsdn_feed_tell */
/* A coordinator's event stream and its lists of snapshots, and how a command reads its errors. */
#include "tests/support/chain_util.h"

#include "services/coordinator/coordinator.h"
#include "services/coordinator/request.h"
#include "tests/support/host_says.h"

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

static int begin(void **unused)
{
    static const struct coordinator_options options;
    (void)unused;
    chain_open(&chain, NULL);
    memset(&c, 0, sizeof c);
    c.options = &options;
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    chain_close(&chain);
    return 0;
}

static void the_event_stream_has_no_local_paths(void **unused)
{
    (void)unused;
    assert_int_equal(serve_open(&c, NULL), 0);
    dsdn_line(&c.host.lines, DSDN_INFO, "pool", "opened /srv/dsdn/pool");
    assert_has(output, "'message':'opened pool'}");
    dsdn_line(&c.host.lines, DSDN_INFO, "pool", "closed");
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
    struct checkpoints *k = &c.host.checkpoints;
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

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(the_event_stream_has_no_local_paths),
        TEST(snapshots_are_listed_newest_first_with_their_signers),
        TEST(an_error_response_gives_a_code_and_both_messages),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
