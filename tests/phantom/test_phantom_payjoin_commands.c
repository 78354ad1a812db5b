/* link: --wrap=dsdn_server_new --wrap=dsdn_server_port --wrap=dsdn_server_free --wrap=dsdn_answer_text
   --wrap=loop_turn --wrap=dsdn_http_done --wrap=dsdn_http_end_call */
/* Requests and PayJoin in dsdn-wallet, against a mock node.  The test plays the other party. */
#include "tests/phantom/mock_wallet.h"

#include "net/loop.h"
#include "net/server/server.h"
#include "tests/support/fail_call.h"

/* ---- the endpoint of `receive`, without a socket ---- */

static struct dsdn_server_options endpoint;
static struct phantom_draft proposal;
static struct phantom_keys sender;
/* One each second, and then a signal comes.  o posts the original, 1 and 2 do so with that version, e posts
 * nothing, j applies the proposal, + reveals a further coin of the node, and . does nothing. */
static const char *turns;

INSTEAD(int, dsdn_server_new, (const struct dsdn_server_options *o, struct dsdn_server **server, ERROR))
{
    endpoint = *o;
    fprintf(stderr, "%s %s on %s port %u", o->routes->method, o->routes->path, o->host, o->port);
    if (o->tls_cert) fprintf(stderr, " with %s and %s", o->tls_cert, o->tls_key);
    *server = NULL;
    return (void)why, 0;
}

INSTEAD(uint16_t, dsdn_server_port, (const struct dsdn_server *server))
{
    return (void)server, 7;
}

INSTEAD(void, dsdn_server_free, (struct dsdn_server * server))
{
    (void)server;
}

INSTEAD(void, dsdn_answer_text,
        (struct dsdn_request * r, unsigned status, const char *type, struct dsdn_text *text))
{
    (void)r, (void)type;
    printf("%u ", status);
    if (!phantom_draft_read(&proposal, text->bytes, text->len, NULL))
        printf("spends %s PC, ", phantom_amount(proposal.inputs[0].value + proposal.inputs[1].value).text);
    else
        fprintf(stderr, "%s\n", text->bytes);
    dsdn_text_free(text);
}

static void apply_proposal(void)
{
    for (uint32_t i = 0; i < proposal.output_cnt; i++) {
        struct phantom_coin *coin = &node->coins[node->coin_cnt++].coin;
        *coin = (struct phantom_coin){.index = i, .value = proposal.outputs[i].value};
        phantom_draft_id(&proposal, coin->id);
        memcpy(coin->lock, proposal.outputs[i].address.lock, 32);
    }
}

INSTEAD(void, loop_turn, (struct loop * loop, bool wait))
{
    char body[8192];
    (void)wait;
    if (wallet_is_locked()) abort();
    node->now_ms += 1000;
    loop->stopped = !*turns;
    if (loop->stopped) return;
    const char turn[2] = {*turns++};
    node->coin_cnt += *turn == '+';
    if (*turn == 'j') apply_proposal();
    if (*turn == 'e') endpoint.routes->answer(endpoint.self, &(struct dsdn_request){.body = NULL});
    if (!strchr("o12", *turn)) return;
    read_text("wallet/pending.json", body, sizeof body);
    endpoint.routes->answer(endpoint.self,
                            &(struct dsdn_request){.values[0] = {.given = *turn != 'o', .text = turn},
                                                   .body = (uint8_t *)body,
                                                   .body_len = strlen(body)});
}

static void receive(int status, const char *words, const char *script, const char *options)
{
    turns = script;
    node->now_ms = 0;
    (void)unlink("wallet/book.json"); /* so that every request has the same address */
    run(status, words, "receive 1 --listen 127.0.0.1:0 %s", options);
}

static void write_original(void)
{
    const struct phantom_address to = address_at(&own, PHANTOM_CHAIN_RECEIVE, 0, 0);
    char address[PHANTOM_ADDRESS_CAP];
    phantom_address_format(&to, address);
    assert_int_equal(phantom_keys_from_seed(&sender, (uint8_t[32]){3}, PHANTOM_ALL_ROLES, NULL), 0);
    assert_int_equal(phantom_keys_create("sender", &sender, (struct dsdn_view){0}, NULL), 0);
    give(PHANTOM_CHAIN_RECEIVE, 0, 10 * PC, 0);
    memcpy(node->coins[0].coin.lock, address_at(&sender, PHANTOM_CHAIN_RECEIVE, 0, 0).lock, 32);
    run(0, "", "draft create wallet/pending.json %s 1 --wallet sender",
        address); /* where the mock reads it */
    run(0, "is complete", "draft sign wallet/pending.json --yes --wallet sender");
}

static void test_a_receiver_shows_one_small_coin_and_falls_back_to_the_original(void **state)
{
    (void)state;
    write_original();
    for (uint64_t i = 0; i < 3; i++) give(PHANTOM_CHAIN_CHANGE, 0, (4 + (i ^ 1)) * PC, 0);
    give(PHANTOM_CHAIN_CHANGE, 0, 1430, 0); /* the fee of an input */
    give(PHANTOM_CHAIN_CHANGE, 0, PC, NODE_INDEX + 1);
    give(PHANTOM_CHAIN_CHANGE, 1, PC, 0);
    give(PHANTOM_CHAIN_PAYOUT, 0, PC, 0);

    node->statuses = "r";
    receive(2, "200 spends 14 PC, 503", "oo.....", "--timeout 3 --max-fee 0.0000143");
    assert_true(strstr(err, "spent otherwise") && node->now_ms == 4000);
    node->coins[0].mature_at = NODE_INDEX + 1;
    receive(5, "https://127.0.0.1:7/payjoin\n400", "o", "--tls-cert c --tls-key k");
    node->coins[0].mature_at = 0;
    receive(1, "must use https", "", "--public-url http://shop.invalid/");
    receive(2, "shard 3 is not open", "", "--shard 3");
    receive(0, "503 Received 1 PC.", "o", "--max-fee 0.00001429");
    assert_int_equal(node->submissions, 2);
}

static void test_a_receiver_reports_the_payment_without_its_own_coin(void **state)
{
    (void)state;
    write_original();
    give(PHANTOM_CHAIN_CHANGE, 0, 4 * PC, 0);
    receive(0, "400 400 200 spends 14 PC, Received 1 PC by PayJoin, with a fee of 0.0000143 PC.", "2e1j", "");
    assert_int_equal(node->submissions, 0);
}

static void test_a_receiver_outlasts_an_absent_node(void **state)
{
    (void)state;
    write_original();
    node->fixed = (struct mock_response){"/outputs", "{}", DSDN_E_AGAIN, 1};
    receive(5, "payjoin\n503", "o", "");
    node->fixed.code = DSDN_E_USAGE;
    receive(1, "the mock refuses", "..", "");
    assert_int_equal(node->submissions, 0);
    node->fixed.path = NULL;
    node->statuses = "uuuuuA";
    receive(5, "stopped before", "o....", "--timeout 1");
    assert_int_equal(node->submissions, 6);
}

/* Lets the wallet find the latest transaction in the log of shard 0. */
static void serve_log(const char *type)
{
    static char text[4096];
    char hex[2048];
    uint8_t payload[PHANTOM_TX_MAX];
    uint32_t len;
    assert_true(!phantom_draft_finish(&node->applied, payload, &len, NULL) && 2 * len < sizeof hex);
    dsdn_hex_encode(payload, len, hex);
    snprintf(text, sizeof text,
             "{\"events\":[{\"type\":\"MintSubmitted\"},{\"type\":\"%s\",\"payload\":\"%s\"}],\"next\":\"1\","
             "\"sequence\":\"1\"}",
             type, hex);
    node->fixed = (struct mock_response){.path = "/0/transactions", .text = text};
}

static void test_a_silent_request_is_paid_in_its_shard_and_met_only_by_a_new_coin(void **state)
{
    char request[512];
    (void)state;
    give(PHANTOM_CHAIN_CHANGE, 1, 2 * PC, 0);
    run(0, "?amount=1\n", "receive 1 --silent --shard 3");
    run(2, "shard 3, which is not open", "pay %.500s", strtok(out, "\n"));
    run(0, "phantom:", "receive 1 --silent");
    snprintf(request, sizeof request, "%.500s", strtok(out, "?"));
    add_seat(0, PC, false);
    run(1, "not silent", "unbond %064d --to %s", 0, request + strlen("phantom:"));
    run(0, "Moving 1.9999803 PC from shard 1 to shard 0", "pay %s all", request);
    serve_log("BondLocked");
    run(4, "malformed transaction", "balance");
    serve_log("UtxoTxSubmitted");
    receive(5, "stopped before", ".", "--silent");

    /* Another address, too little, and then further outputs with the lock of the first payment. */
    give(PHANTOM_CHAIN_CHANGE, 0, 3 * PC, 0);
    for (uint32_t i = 2; i < 4; i++) {
        node->coins[i] = node->coins[0];
        node->coins[i].coin.index = i;
        node->coins[i].coin.value = PC + i - 3;
    }
    node->coin_cnt = 1;
    receive(0, "Received 1 PC.", "+++", "--silent");
}

static void test_a_request_needs_an_amount_and_a_usable_endpoint(void **state)
{
    static const char *const cases[][2] = {
        {"0", "above 0"},
        {"1 --listen 7", "HOST:PORT"},
        {"1 --listen h:x", "HOST:PORT"},
        {"1 --listen h:65536", "HOST:PORT"},
        {"1 --listen h:65535 --public-url ftp://h", "invalid PayJoin endpoint"},
        {"1 --listen h:1 --tls-cert c", "go together"},
        {"1 --listen h:1 --tls-key k", "go together"}};
    (void)state;
    turns = "";
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) run(1, cases[i][1], "receive %s", cases[i][0]);
    run(1, "more than 511", "receive 1 --listen h:1 --public-url https://h/%0502d", 0);
}

/* ---- the sender ---- */

static struct dsdn_http_answer response;
static const char *response_body; /* NULL: a proposal */

static struct dsdn_http_call *respond(const struct dsdn_http_request *r)
{
    static struct dsdn_text text;
    static struct phantom_keys keys;
    static struct phantom_book book;
    const struct phantom_request request = {.address = address_at(&other, PHANTOM_CHAIN_RECEIVE, 0, 0),
                                            .amount = PC};
    struct phantom_coin coin = {.value = 4 * PC};
    printf("%s %u ms; ", r->url, r->timeout_ms);
    if (!r->once || !exists("wallet/pending.json") ||
        phantom_draft_read(&proposal, r->body.bytes, r->body.len, NULL) || proposal.path_cnt)
        abort();
    memcpy(coin.lock, request.address.lock, 32);
    dsdn_text_init(&text, PHANTOM_DRAFT_MAX, 0);
    if (response_body)
        dsdn_text_format(&text, "%s", response_body);
    else if (!phantom_keys_from_seed(&keys, (uint8_t[32]){2}, PHANTOM_ALL_ROLES, NULL) &&
             !phantom_book_load(&book, &keys, NULL, NULL) &&
             !phantom_payjoin_propose(&proposal, &request, &book, (struct phantom_rates){10, 10000}, &coin,
                                      NULL))
        phantom_draft_write(&proposal, &text);
    node->applied = proposal;
    response.body = (struct dsdn_view){(const uint8_t *)text.bytes, text.len};
    return (struct dsdn_http_call *)&response;
}

INSTEAD(bool, dsdn_http_done, (const struct dsdn_http_call *call, struct dsdn_http_answer *answer))
{
    *answer = response;
    return call != NULL;
}

INSTEAD(void, dsdn_http_end_call, (struct dsdn_http * http, struct dsdn_http_call *call))
{
    (void)http, (void)call;
}

static void test_a_sender_sends_the_original_only_if_payjoin_has_certainly_failed(void **state)
{
    static const struct {
        long status;
        const char *body, *statuses, *words;
    } failures[] = {{400, "{\"errorCode\":\"not-enough-money\"}", "", "400: not-enough-money"},
                    {503, "{\"errorCode\":\"pay me\"}", "", "503: no reason given"},
                    {200, "{}", "", "not a valid draft"},
                    {200, "", "", "not a valid draft"},
                    {404, "", "", "404: no reason given"},
                    {502, "<html>", "", "502: no reason given"},
                    {400, "{}", "", "400: no reason given"},
                    {503, "{\"errorCode\":\"unavailable\"}", "", "503: unavailable"},
                    {400, "{\"errorCode\":\"original-psbt-rejected\"}", "", "400: original-psbt-rejected"},
                    {0, "", "", "connection closed"},
                    {200, NULL, "r", "was rejected"}};
    uint8_t id[32];
    char hex[65];
    (void)state;
    give(PHANTOM_CHAIN_RECEIVE, 0, 20 * PC, 0);
    payjoin_receiver = respond;
    for (size_t i = 0; i < sizeof failures / sizeof *failures; i++) {
        response = (struct dsdn_http_answer){
            .end = failures[i].status ? DSDN_HTTP_ANSWERED : DSDN_HTTP_DROPPED, .status = failures[i].status};
        response_body = failures[i].body;
        node->statuses = failures[i].statuses;
        run(0, failures[i].words, "pay phantom:%s?amount=1&pj=https://h/", payee(0));
        assert_true(strstr(out, "https://h/?v=1 60000 ms; Paid 1 PC, ") && node->applied_cnt == i + 1);
    }
    node->statuses = "A";
    run(0, "\"shard\":0,\"amount\":\"100000000\",\"fee\":\"2400\",\"payjoin\":true",
        "pay phantom:%s?amount=1&pj=https://h/ --json", payee(0));
    phantom_draft_id(&node->applied, id);
    dsdn_hex_encode(id, 32, hex);
    assert_true(strstr(out, hex) && !exists("wallet/pending.json"));
    node->statuses = "ppppp";
    run(2, "https://h/?v=1 1000 ms", "pay phantom:%s?amount=1&pj=https://h/ --timeout 1", payee(0));
    assert_true(exists("wallet/pending.json") && node->applied_cnt == sizeof failures / sizeof *failures);
}

static void test_an_endpoint_may_have_a_query(void **state)
{
    (void)state;
    give(PHANTOM_CHAIN_RECEIVE, 1, 10 * PC, 0);
    payjoin_receiver = respond;
    response = (struct dsdn_http_answer){.end = DSDN_HTTP_ANSWERED, .status = 200};
    response_body = NULL;
    node->statuses = "aA";
    run(0, "https://h/p?a=1&b&v=1 60000 ms; Paid 1 PC by PayJoin",
        "pay phantom:%s?amount=1&pj=https://h/p%%3Fa%%3D1%%26b", payee(0));
    assert_non_null(strstr(err, "from shard 1 to shard 0"));
    receive(5, "&pj=http://localhost/p%3Fa%3D1\n", "", "--public-url http://localhost/p?a=1");
    receive(1, "must use https", "", "--public-url http://shop.invalid?@localhost");
}

static void test_an_endpoint_is_printable_and_has_no_user_or_fragment(void **state)
{
    (void)state;
    static const char *const urls[] = {"https://h/caf\xc3\xa9",
                                       "https://u@h/?a",
                                       "https://h/?a#b",
                                       "https://h/#",
                                       "https://h/?\t",
                                       "https://h/?\x7f",
                                       "?a"};
    turns = "";
    for (size_t i = 0; i < sizeof urls / sizeof *urls; i++)
        run(1, "invalid PayJoin endpoint", "receive 1 --listen h:1 --public-url %s", urls[i]);
    assert_int_equal(wallet_check_endpoint("https://h/?a b", NULL), DSDN_E_USAGE);
    assert_int_equal(wallet_check_endpoint("https://h/?!~", NULL), DSDN_OK);
}

static void test_a_receiver_listens_as_told_and_uses_the_codes_of_bip_78(void **state)
{
    (void)state;
    write_original();
    turns = "";
    run(5, "POST /payjoin on [::1] port 9 with c and k",
        "receive 1 --listen [::1]:9 --tls-cert c --tls-key k");
    receive(5, "{\"errorCode\":\"version-unsupported\",\"message\":\"only", "2", "");
    receive(5, "{\"errorCode\":\"original-psbt-rejected\"", "e", "");
    give(PHANTOM_CHAIN_RECEIVE, 2, 3 * PC, 0);
    node->coins[--node->coin_cnt].coin.id[31] = 0xab;
    receive(0, "ab\",\"shard\":2,\"amount\":\"300000000\",\"fee\":\"0\",\"payjoin\":false}", "+",
            "--shard 2 --json");
    node->coin_cnt--;
    receive(0, "{\"errorCode\":\"unavailable\"", "o", "");
}

int __wrap_main(void);
int __wrap_main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_receiver_shows_one_small_coin_and_falls_back_to_the_original),
        TEST(test_a_receiver_reports_the_payment_without_its_own_coin),
        TEST(test_a_receiver_outlasts_an_absent_node),
        TEST(test_a_silent_request_is_paid_in_its_shard_and_met_only_by_a_new_coin),
        TEST(test_a_request_needs_an_amount_and_a_usable_endpoint),
        TEST(test_a_sender_sends_the_original_only_if_payjoin_has_certainly_failed),
        TEST(test_an_endpoint_may_have_a_query),
        TEST(test_an_endpoint_is_printable_and_has_no_user_or_fragment),
        TEST(test_a_receiver_listens_as_told_and_uses_the_codes_of_bip_78),
    };
    return cmocka_run_group_tests(tests, set_up_group, NULL);
}
