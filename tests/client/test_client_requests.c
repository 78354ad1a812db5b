/* link: dsdn_deploy --wrap=dsdn_http_start --wrap=dsdn_http_done --wrap=dsdn_http_end_call
 --wrap=agent_open_transfers --wrap=dsdn_client_fetch --wrap=clock_ticks --wrap=clock_time
 --wrap=clock_sleep --wrap=dsdn_engine_apply --wrap=follower_open --wrap=follower_close
 --wrap=follower_catch_up --wrap=follower_turn --wrap=follower_state --wrap=dsdn_follow_status
 --wrap=dsdn_follow_sync --wrap=dsdn_follow_store --wrap=client_outage_open --wrap=client_outage_turn
 --wrap=client_outage_report --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll
 --wrap=submission_end --wrap=report_committee --wrap=dsdn_optimistic_check */
/* What the client asks of servers that it need not trust: the faucet, receipts and their claims, nonces, and
 * a handler's log.  The responses come from a script. */
#include "tests/support/client_rig.h"

#include "products/compute/client/deploy/deploy.h"
#include "products/storage/client/files/probe.h"
#include "client/money/faucet.h"
#include "client/operator/committee.h"
#include "client/operator/operator.h"
#include "products/compute/client/work/workloads.h"
#include "log/chunk_tree.h"
#include "roles/work/queries.h"
#include "sinks/committee/optimistic.h"
#include "products/storage/files/make.h"
#include "views/network/committee.h"

enum { SCRIPT_MAX = 8, NO_CONNECTION = 0, NO_RESPONSE = 1, FAUCET = DAVE };

/* ---- the servers ---- */

struct response {
    long status;
    char body[DSDN_OPTIMISTIC_TEXT_MAX];
    void (*then)(void); /* runs in the next turn */
};

static struct {
    struct response script[SCRIPT_MAX]; /* the last one is repeated */
    uint32_t cnt, asked_cnt;
    char requests[SCRIPT_MAX][400];
} servers;

static void forget_script(void)
{
    memset(&servers, 0, sizeof servers);
}

static struct response *respond(long status, const char *body)
{
    assert_true(servers.cnt < SCRIPT_MAX);
    struct response *r = &servers.script[servers.cnt++];
    r->status = status;
    (void)snprintf(r->body, sizeof r->body, "%s", body);
    return r;
}

INSTEAD(int, dsdn_http_start, (struct dsdn_http * http, const struct dsdn_http_request *request, struct dsdn_http_call **call, ERROR))
{
    (void)http, (void)why;
    assert_true(servers.cnt);
    struct response *r = &servers.script[servers.asked_cnt < servers.cnt ? servers.asked_cnt : servers.cnt - 1];
    if (servers.asked_cnt < SCRIPT_MAX)
        (void)snprintf(servers.requests[servers.asked_cnt], sizeof *servers.requests, "%s %s", request->get ? "GET" : request->once ? "POST once" : "POST", request->url);
    servers.asked_cnt++;
    if (r->then) rig.on_turn = r->then;
    *call = (struct dsdn_http_call *)r;
    return DSDN_OK;
}

INSTEAD(bool, dsdn_http_done, (const struct dsdn_http_call *call, struct dsdn_http_answer *answer))
{
    const struct response *r = (const struct response *)call;
    *answer = (struct dsdn_http_answer){
        .end = r->status ? DSDN_HTTP_ANSWERED : DSDN_HTTP_CONNECT, .status = r->status, .body = {(const uint8_t *)r->body, strlen(r->body)}};
    return r->status != NO_RESPONSE;
}

INSTEAD(void, dsdn_http_end_call, (struct dsdn_http * http, struct dsdn_http_call *call))
{
    (void)http, (void)call;
}

static struct file file; /* that every node serves */
static int (*serve_chunk)(const struct dsdn_fetch *fetch); /* instead of that */

INSTEAD(int, agent_open_transfers, (struct dsdn * a, ERROR))
{
    (void)a, (void)why;
    return DSDN_OK;
}

INSTEAD(int, dsdn_client_fetch, (struct dsdn_client * c, const struct dsdn_fetch *fetch, uint64_t now_ms, dsdn_transfer_id *id, ERROR))
{
    const struct dsdn_client_out outs[] = {
        {.what = DSDN_CLIENT_LEAVES, .bytes = {file.hash, 32}}, {.what = DSDN_CLIENT_LEAF, .bytes = {file.block, FILE_SIZE}}, {.what = DSDN_CLIENT_DONE}};
    (void)c, (void)now_ms, (void)id, (void)why;
    if (serve_chunk) return serve_chunk(fetch);
    assert_true(fetch->offset == 0 && fetch->len == FILE_SIZE && dsdn_equal32(fetch->nodes, rig_key(NODE_0)));
    for (size_t i = 0; i < sizeof outs / sizeof *outs; i++) rig.client->out(rig.client->self, &outs[i]);
    return DSDN_OK;
}

/* ---- the rig.  Each test runs inside a call that writes. ---- */

static struct printed printed;

static void become(int person)
{
    rig_become(person);
    succeeds(agent_begin(rig.client, AGENT_UPKEEP, no_error()));
}

static void open_network(struct chain_options options)
{
    rig_begin();
    forget_script();
    rent_open(&chain, options);
    rig.options.coordinator = "http://first.invalid,http://second.invalid";
    become(BOB);
}

static int set_up(void **unused)
{
    (void)unused;
    open_network((struct chain_options){.version = NEWEST_MAJOR, .parameters = {{"proof_rest_ms", 0}, {"receipt_min", 10}, {"storage_price", 0}}});
    return 0;
}

static int tear_down(void **unused)
{
    printed_free(&printed);
    return rig_end(unused);
}

/* ---- the faucet ---- */

static struct faucet_payment payment;
static uint8_t paying_transaction[32];

/* The number 3 solves it. */
static void respond_with_challenge(const uint8_t genesis[32])
{
    char body[400];
    (void)snprintf(body, sizeof body, "{\"genesis\":\"%s\",\"faucet\":\"%s\",\"challenge\":\"%s\",\"time\":\"77\"}", hex_of(genesis, 64),
                   hex_of(rig_key(FAUCET), 64), hex_of((const uint8_t[32]){0x8c, 0x6d, 0x2c}, 64));
    respond(200, body);
}

static int ask_faucet(uint64_t units)
{
    return client_faucet(rig.client, rig_key(BOB), units, &payment, no_error());
}

static void dispense(int author, int to, uint64_t units)
{
    rig.on_turn = NULL;
    (void)chain_event(&chain, author, dsdn_EVENT_faucet_dispensed, &(struct dsdn_ev_faucet_dispensed){rig_key(to), {0, units}});
}

static void the_faucet_pays(void)
{
    dispense(FAUCET, BOB, 40);
    dsdn_bundle_message(chain.log.genesis.hash, &chain.log.prepared.bundles->bundle, paying_transaction);
    dispense(FAUCET, CAROL, 50);
    dispense(CAROL, BOB, 60);
    rig_transfer(FAUCET, rig_key(BOB), 70);
}

static void the_faucets_payment_is_taken_from_the_log(void **unused)
{
    char expected[200];
    tear_down(unused);
    open_network((struct chain_options){.version = NEWEST_MAJOR});
    respond(404, "");
    respond_with_challenge(chain.log.genesis.hash);
    respond(202, "{\"amount\":\"99999\"}")->then = the_faucet_pays;
    fails(INCOMPLETE, "the log rejected the faucet's payment", ask_faucet(41));
    (void)snprintf(expected, sizeof expected, "POST once http://second.invalid/faucet/%s?amount=41&time=77&work=3", hex_of(rig_key(BOB), 64));
    assert_string_equal(servers.requests[2], expected);

    assert_int_equal(dsdn_table_reserve(&rig_state()->tables[dsdn_TABLE_faucet], 1, NULL), 0);
    dsdn_faucet_edit(rig_state(), dsdn_faucet_insert(rig_state(), rig_key(FAUCET)))->limit = 100;
    dsdn_state_settle(rig_state());
    forget_script();
    respond_with_challenge(chain.log.genesis.hash);
    respond(400, "{\"code\":\"PROOF_EXPIRED\",\"message\":\"too late\"}");
    respond(503, "{\"code\":\"BUSY\",\"message\":\"later\"}");
    respond_with_challenge(chain.log.genesis.hash);
    respond(202, "")->then = the_faucet_pays;
    succeeds(ask_faucet(0));
    assert_true(payment.units == 40 && dsdn_equal32(payment.faucet, rig_key(FAUCET)) && !dsdn_zero32(payment.id));
    assert_lacks(servers.requests[4], "amount");
    assert_memory_equal(payment.id, paying_transaction, 32);
    assert_null(rig.client->applied);
}

static void each_refusal_of_the_faucet_has_its_class(void **unused)
{
    static const char refusal[] = "{\"code\":\"NO\",\"message\":\"because\\u001b[2J\"}";
    static const struct {
        long status;
        const char *body, *reason;
        int code;
    } cases[] = {{400, refusal, "NO: because", DSDN_E_USAGE},        {429, refusal, "NO: because", DSDN_E_INCOMPLETE},
                 {404, refusal, "has a faucet", DSDN_E_NOT_FOUND},   {500, "<html>", "has a faucet", DSDN_E_NOT_FOUND},
                 {200, "{}", "has a faucet", DSDN_E_NOT_FOUND},      {NO_CONNECTION, "", "may still pay", DSDN_E_IO},
                 {202, "", "not in the log yet", DSDN_E_AGAIN},      {503, refusal, "NO: because", DSDN_E_AGAIN}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint64_t begun = rig.ticks;
        forget_script();
        respond_with_challenge(chain.log.genesis.hash);
        respond(cases[i].status, cases[i].body);
        assert_int_equal(ask_faucet(0), cases[i].code);
        assert_has(rig.error.message, cases[i].reason);
        assert_lacks(rig.error.message, "\033");
        assert_int_equal((rig.ticks - begun) / SECOND_MS, cases[i].code == DSDN_E_AGAIN ? 10 : 0);
    }
    forget_script();
    respond(NO_CONNECTION, "");
    respond_with_challenge(rig_key(BOB));
    fails(WRONG_GENESIS, "another network", ask_faucet(0));
    forget_script();
    respond(200, "{\"time\":\"77\"}");
    fails(MALFORMED, "not a challenge", ask_faucet(0));
}

/* ---- what coordinators know ---- */

static void the_highest_nonce_of_any_coordinator_counts(void **unused)
{
    static const struct {
        long status;
        const char *first, *second;
        uint64_t nonce;
    } cases[] = {{200, "{\"nonce\":7}", "{\"nonce\":5}", 7}, {200, "{\"nonce\":-7}", "{\"nonce\":5}", 5}, {500, "{\"nonce\":7}", "junk", 0}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        forget_script();
        respond(cases[i].status, cases[i].first);
        respond(200, cases[i].second);
        assert_int_equal(client_probe_nonce(rig.client, rig_key(CAROL)), cases[i].nonce);
        assert_has(servers.requests[1], "second.invalid/nonce/");
    }
}

static int report_committee_members(void)
{
    rig.notices[0] = 0;
    return printed_close(&printed, client_committee_report(rig.client, printed_open(&printed), no_error()));
}

static void respond_with_members(const uint8_t genesis[32], const char *observed, const char *status)
{
    char body[400];
    (void)snprintf(body, sizeof body, "{\"genesis\":\"%s\",\"observed\":%s,\"members\":[{\"key\":\"%s\",\"status\":\"%s\"}]}", hex_of(genesis, 64), observed,
                   hex_of(rig_key(CAROL), 64), status);
    respond(200, body);
}

static void only_a_coordinator_in_touch_with_the_committee_says_who_is_offline(void **unused)
{
    (void)unused;
    succeeds(report_committee_members());
    assert_true(!servers.asked_cnt && !*rig.notices);
    uint8_t member[dsdn_sys_KEY_LEN_committee_member] = {0};
    assert_int_equal(dsdn_table_reserve(&rig_state()->tables[dsdn_sys_TABLE_committee_member], 1, NULL), 0);
    dsdn_sys_committee_member_insert(rig_state(), member);
    respond_with_members(rig_key(BOB), "true", "online");
    respond_with_members(chain.log.genesis.hash, "false", "online");
    succeeds(report_committee_members());
    assert_has(rig.notices, "not in touch");
    respond(200, "junk");
    respond_with_members(chain.log.genesis.hash, "true", "online");
    succeeds(report_committee_members());
    assert_true(servers.asked_cnt == 4 && !*rig.notices);
}

/* ---- optimistic receipts ---- */

/* BOB's workload `number` gets its result. */
static void finish_workload(uint32_t number, uint8_t key[32])
{
    static const uint8_t zeros[32], some[32] = {1};
    uint8_t name[32], module[32];
    made_key(number, name);
    dsdn_work_key(rig_key(BOB), name, key);
    dsdn_object_key(rig_key(BOB), file.id, module);
    const struct dsdn_ev_workload_submitted e = {.workload = name, .kind = DSDN_WORK_VM, .module = module, .input = zeros, .store = zeros, .program = zeros,
                                                 .input_hash = zeros, .state_root_before = zeros, .steps_max = 1000, .cpu = 1, .memory_mb = 1,
                                                 .deadline = chain.time_ms + HOUR_MS, .max_fee = {0, TOKEN}};
    rig_event(BOB, dsdn_EVENT_workload_submitted, &e);
    int node = person_of_node(&chain, dsdn_work_planned(rig_state(), dsdn_workload_find(rig_state(), key), chain.time_ms));
    rig_event(AUTHORITY, dsdn_EVENT_workload_assigned, &(struct dsdn_ev_workload_assigned){key, rig_key(node), chain.time_ms + 10 * MINUTE_MS});
    chain.time_ms += SECOND_MS;
    rig_event(node, dsdn_EVENT_execution_committed, &(struct dsdn_ev_execution_committed){key, zeros, some, zeros, zeros, zeros, .instructions = 0});
}

/* Returns the receipt's row. */
static uint32_t bill_workload(const uint8_t key[32])
{
    const struct dsdn_row_workload *w = dsdn_workload_at(rig_state(), dsdn_workload_find(rig_state(), key));
    const struct dsdn_ev_usage_proof_submitted e = {.workload = key, .period_start = w->assigned_ms, .period_end = w->done_ms};
    rig_event(person_of_node(&chain, dsdn_node_find(rig_state(), w->node)), dsdn_EVENT_usage_proof_submitted, &e);
    return dsdn_receipt_find(rig_state(), dsdn_workload_at(rig_state(), dsdn_workload_find(rig_state(), key))->receipt);
}

static const char *respond_with_receipt(const uint8_t key[32])
{
    struct dsdn_optimistic receipt;
    struct dsdn_text t;
    succeeds(dsdn_optimistic_issue(rig_state(), key, &chain.log.authority, &receipt, no_error()));
    dsdn_text_init(&t, DSDN_OPTIMISTIC_TEXT_MAX, 0);
    dsdn_text_open(&t, '{');
    dsdn_optimistic_write(&receipt, &t);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    const char *body = respond(200, t.bytes)->body;
    dsdn_text_free(&t);
    return body;
}

static int fetch_receipt(const uint8_t key[32])
{
    (void)printed_open(&printed);
    dsdn_text_clear(&printed.json);
    return printed_close(&printed, client_receipt_fetch(rig.client, key, &printed.json, no_error()));
}

static int report_receipt(const char *document)
{
    const struct dsdn_view view = {(const uint8_t *)document, strlen(document)};
    return printed_close(&printed, client_receipt_report(printed_open(&printed), view, no_error()));
}

static void a_receipt_must_be_that_of_the_workload(void **unused)
{
    uint8_t key[32], other[32], found[32];
    (void)unused;
    rent_workers(&chain);
    file_make(&file, BOB, 1);
    gives(OK, file_declare(&chain, &file, 1));
    finish_workload(1, key);
    finish_workload(2, other);
    fails(AGAIN, "has not billed it", fetch_receipt(key));
    const uint32_t row = bill_workload(key);
    bill_workload(other);

    respond_with_receipt(other);
    fails(PROOF, "another workload", fetch_receipt(key));
    assert_int_equal(servers.asked_cnt, 2);
    forget_script();
    respond(404, "");
    respond(500, "");
    respond(NO_CONNECTION, "");
    const char *document = respond_with_receipt(key);
    succeeds(fetch_receipt(key));
    assert_string_equal(printed.json.bytes, document);

    succeeds(report_receipt(document));
    assert_has(printed.json.bytes, "\"stage\":\"optimistic\"");
    assert_has(printed.json.bytes, "\"signers\":0,\"challenged\":false,\"challenge_until_ms\":\"");
    assert_has(printed.text, "optimistic: ");
    char expected[200];
    const struct dsdn_row_receipt *r = dsdn_receipt_at(rig_state(), row);
    (void)snprintf(expected, sizeof expected,
                   "coordinator %s has signed: node %s earns 0.%08u tokens for workload %s\n",
                   hex_of(chain.log.authority.public_key, 16), hex_of(r->node, 16), (unsigned)r->reward,
                   hex_of(key, 16));
    assert_has(printed.text, expected);
    (void)snprintf(expected, sizeof expected, "GET http://first.invalid/receipt/%s/optimistic",
                   hex_of(key, 64));
    assert_string_equal(servers.requests[0], expected);
    receipt_sign(&chain, row);
    succeeds(report_receipt(document));
    assert_has(printed.json.bytes, "\"stage\":\"upgraded\"");
    assert_has(printed.text, "upgraded: the log has confirmed it");
    assert_lacks(printed.text, "final");

    const uint8_t *receipt = dsdn_receipt_at(rig_state(), row)->receipt;
    succeeds(client_workloads_receipt(rig.client, hex_of(key, 8), found, no_error()));
    assert_memory_equal(found, receipt, 32);
    memset(found, 0, 32);
    succeeds(client_workloads_receipt(rig.client, hex_of(receipt, 8), found, no_error()));
    assert_memory_equal(found, receipt, 32);
    fails(NOT_FOUND, "", client_workloads_receipt(rig.client, hex_of(receipt, 7), found, no_error()));
    become(CAROL);
    fails(NOT_FOUND, "", client_workloads_receipt(rig.client, hex_of(receipt, 8), found, no_error()));
}

/* ---- claims ---- */

/* NODE_0 collects rent for `file` under protocol 2.0.0, whose claims show a block.  Returns the receipt's row. */
static uint32_t earn(uint8_t receipt[32])
{
    tear_down(NULL);
    open_network((struct chain_options){.version = 2, .parameters = {{"proof_rest_ms", 0}, {"receipt_min", 10}, {"storage_price", 0}}});
    chain_set(&chain, "storage_price", PRICE);
    gives(OK, rent_pay(&chain, CAROL, CAROL, TOKEN));
    file_store(&chain, &file, CAROL, 1, 3);
    rig_pass(HOUR_MS);
    gives(OK, rent_collect(&chain, NODE_0, CAROL));
    uint32_t row = receipt_of(&chain, NODE_0, DSDN_RECEIPT_OPEN);
    memcpy(receipt, dsdn_receipt_at(rig_state(), row)->receipt, 32);
    return row;
}

static void a_claim_shows_the_block_and_needs_the_node_or_its_operator(void **unused)
{
    uint8_t receipt[32];
    (void)unused;
    const uint32_t row = earn(receipt);
    fails(INCOMPLETE, "RECEIPT_UNKNOWN", client_claim(rig.client, rig_key(BOB), no_error()));
    fails(INCOMPLETE, "cannot be claimed", client_claim(rig.client, receipt, no_error()));
    receipt_sign(&chain, row);
    rig_pass(SECOND_MS); /* the next batch selects the block */
    fails(AUTHORITY, "only the node", client_claim(rig.client, receipt, no_error()));
    assert_int_equal(rig.submitted_cnt, 0);
    become(ALICE);
    file.block[0]++;
    fails(INCOMPLETE, "PROOF_PATH", client_claim(rig.client, receipt, no_error()));
    file.block[0]--;
    become(NODE_0);
    succeeds(client_claim(rig.client, receipt, no_error()));
    assert_true(dsdn_receipt_at(rig_state(), row)->state >= DSDN_RECEIPT_CLAIMED);
}

static void note_claimed(void *out, const uint8_t receipt[32])
{
    memcpy(out, receipt, 32);
}

static int claim_offline(const uint8_t receipt[32], uint8_t claimed[32])
{
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_draft draft;
    struct dsdn_view bundle;
    succeeds(client_claim_draft(rig.client, receipt, NULL, &draft, no_error()));
    succeeds(dsdn_draft_seal(&draft, &chain.keys[ALICE], builder, &bundle, no_error()));
    int rc = client_claim_signed(rig.client, bundle, note_claimed, claimed, no_error());
    dsdn_draft_free(&draft);
    dsdn_batch_builder_free(builder);
    return rc;
}

static void the_operator_uses_the_nonce(void)
{
    rig_transfer(ALICE, rig_key(BOB), 1);
}

static void anyone_can_draft_and_submit_the_operators_claim(void **unused)
{
    uint8_t receipt[32], claimed[32] = {0};
    (void)unused;
    receipt_sign(&chain, earn(receipt));
    rig_pass(SECOND_MS);
    rig.meanwhile = the_operator_uses_the_nonce;
    fails(INCOMPLETE, "write a new draft", claim_offline(receipt, claimed));
    rig.response = SUBMISSION_REFUSED;
    fails(AUTHORITY, "says no", claim_offline(receipt, claimed));
    assert_true(dsdn_zero32(claimed));
    rig.response = SUBMISSION_ACCEPTED;
    succeeds(claim_offline(receipt, claimed));
    assert_memory_equal(claimed, receipt, 32);
}

/* ---- a handler's log ---- */

static struct deploy_tail tail;
static char lines[64];

static int next_lines(long status, const char *body)
{
    uint8_t *log;
    size_t len;
    forget_script();
    respond(status, body);
    int rc = deploy_tail_next(&tail, &log, &len, no_error());
    (void)snprintf(lines, sizeof lines, "%.*s", rc ? 0 : (int)len, rc ? "" : (const char *)log);
    free(log);
    return rc;
}

static void open_tail(void)
{
    tail = (struct deploy_tail){.open = true, .key = chain.keys[BOB], .url = "http://site.invalid:8/", .gateway = "gateway", .cancelled = rig_cancelled};
}

static void following_a_log_resumes_at_its_position(void **unused)
{
    uint64_t begun = rig.ticks;
    (void)unused;
    open_tail();
    succeeds(next_lines(200, "100\none\n"));
    assert_true(!strcmp(lines, "one\n") && !tail.missed && rig.ticks == begun);
    fails(AGAIN, "", next_lines(NO_CONNECTION, ""));
    fails(AGAIN, "", next_lines(429, ""));
    fails(AGAIN, "", next_lines(500, ""));
    succeeds(next_lines(200, "104\ntwo\n"));
    assert_string_equal(servers.requests[0], "GET http://site.invalid:8/.dsdn/log?from=104");
    assert_true(!strcmp(lines, "two\n") && !tail.missed && rig.ticks - begun == 4 * SECOND_MS);
    succeeds(next_lines(200, "109\n"));
    assert_true(!*lines && tail.missed);
    fails(MALFORMED, "without a position", next_lines(200, "\nline"));
    fails(MALFORMED, "without a position", next_lines(200, "109 line"));
    fails(NOT_FOUND, "needs --apps", next_lines(404, ""));
    fails(IO, "answered 403: not yours", next_lines(403, "{\"message\":\"not yours\"}"));
    rig.cancels_at = rig.ticks + 200;
    fails(INTERRUPTED, "", next_lines(200, "109\n"));
    assert_int_equal(servers.asked_cnt, 0);

    open_tail();
    fails(IO, "--gateway selects another", next_lines(NO_CONNECTION, ""));
}

/* ---- incomplete responses, stages and larger chunks ---- */

static void a_challenge_needs_each_member_and_waiting_can_be_cancelled(void **unused)
{
    static const char *const members[] = {"genesis", "faucet", "challenge", "time"};
    (void)unused;
    for (size_t i = 0; i < sizeof members / sizeof *members; i++) {
        forget_script();
        respond_with_challenge(chain.log.genesis.hash);
        *strstr(servers.script[0].body, members[i]) = 'x';
        fails(MALFORMED, "not a challenge", ask_faucet(0));
    }
    forget_script();
    respond(500, "{\"code\":\"NO\"}");
    fails(NOT_FOUND, "has a faucet", ask_faucet(0));
    assert_int_equal(servers.asked_cnt, 2);
    rig.cancels_at = rig.ticks;
    for (int i = 0; i < 2; i++) {
        respond(i ? NO_RESPONSE : 503, "{\"code\":\"BUSY\",\"message\":\"later\"}");
        fails(INTERRUPTED, "", ask_faucet(0));
    }
    open_tail();
    fails(INTERRUPTED, "", next_lines(NO_RESPONSE, ""));
}

static bool offline[2]; /* CAROL and DAVE */

INSTEAD(void, report_committee, (const struct report *r, struct committee_presence presence))
{
    for (int i = 0; i < 2; i++)
        offline[i] = presence.is_offline && presence.is_offline(presence.self, rig_key(CAROL + i));
    __real_report_committee(r, presence);
}

static void a_member_is_offline_if_the_coordinator_says_so_or_omits_it(void **unused)
{
    (void)unused;
    succeeds(dsdn_table_reserve(&rig_state()->tables[dsdn_sys_TABLE_committee_member], 1, no_error()));
    dsdn_sys_committee_member_insert(rig_state(), (uint8_t[dsdn_sys_KEY_LEN_committee_member]){0});
    for (int i = 0; i < 2; i++) {
        respond(200, i ? "" : "{}");
        respond_with_members(chain.log.genesis.hash, "true", i ? "offline" : "online");
        succeeds(report_committee_members());
        assert_true(offline[0] == i && offline[1]);
    }
    respond(NO_RESPONSE, "");
    rig.cancels_at = rig.ticks;
    fails(INTERRUPTED, "", report_committee_members());
    assert_int_equal(servers.asked_cnt, 5);
    forget_script();
    respond_with_members(chain.log.genesis.hash, "1", "online");
    rig.client->coordinators.preferred = 1;
    succeeds(report_committee_members());
    assert_string_equal(servers.requests[0], "GET http://second.invalid/committee");
    assert_string_equal(servers.requests[1], "GET http://first.invalid/committee");
    assert_false(offline[1]);
}

static const struct dsdn_optimistic_status *forced_status;

INSTEAD(int, dsdn_optimistic_check,
        (const struct dsdn_state *s, const struct dsdn_optimistic *o, struct dsdn_optimistic_status *status,
         ERROR))
{
    int rc = __real_dsdn_optimistic_check(s, o, status, why);
    if (forced_status) *status = *forced_status;
    return rc;
}

static void each_stage_of_a_receipt_is_told(void **unused)
{
    static const struct {
        struct dsdn_optimistic_status status;
        const char *text, *json;
    } cases[] = {
        {{DSDN_OPTIMISTIC_PAID, 3, false, 5}, "of 3 members\nfinal:", "\"paid\",\"signers\":3"},
        {{DSDN_OPTIMISTIC_UPGRADED, 0, true, 5}, "challenged: it becomes void", "\"challenged\":true"},
        {{DSDN_OPTIMISTIC_UPGRADED, 0, false, 5}, "challenged until 1970", "_ms\":\"5\""}};
    uint8_t key[32];
    (void)unused;
    rent_workers(&chain);
    file_make(&file, BOB, 1);
    gives(OK, file_declare(&chain, &file, 1));
    finish_workload(1, key);
    const uint32_t row = bill_workload(key);
    const uint64_t begun = rig.ticks;
    dsdn_set_timeout(rig.client, 60);
    respond(503, "");
    fails(AGAIN, "HTTP 503", fetch_receipt(key));
    assert_int_equal(rig.ticks - begun, 30000);
    rig.cancels_at = rig.ticks;
    fails(INTERRUPTED, "", fetch_receipt(key));
    const char *document = respond_with_receipt(key);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        forced_status = &cases[i].status;
        succeeds(report_receipt(document));
        assert_has(printed.text, cases[i].text);
        assert_has(printed.json.bytes, cases[i].json);
    }
    forced_status = NULL;
    dsdn_receipt_edit(rig_state(), row)->reward++;
    fails(PROOF, "", report_receipt(document));
    struct dsdn_row_workload *w = dsdn_workload_edit(rig_state(), dsdn_workload_find(rig_state(), key));
    w->receipt[0]++;
    fails(INCOMPLETE, "void or has expired", fetch_receipt(key));
    memset(w->receipt, 0, 32);
    fails(INTERRUPTED, "", fetch_receipt(key));
    w->pricing = DSDN_PRICING_CONTRACT; /* whose row is gone */
    fails(INCOMPLETE, "no such result in a rented slot", fetch_receipt(key));
}

static uint8_t chunk[2 * DSDN_LEAF_BYTES + 5], leaves[3 * 32];
static struct dsdn_error node_error;

static void end_transfer(void)
{
    rig.on_turn = NULL;
    rig.client->out(
        rig.client->self,
        &(struct dsdn_client_out){.what = DSDN_CLIENT_DONE, .code = node_error.code, .error = &node_error});
}

static int serve_leaf(const struct dsdn_fetch *f)
{
    rig.client->out(rig.client->self,
                    &(struct dsdn_client_out){.what = DSDN_CLIENT_LEAVES, .bytes = {leaves, sizeof leaves}});
    rig.client->out(rig.client->self, &(struct dsdn_client_out){.what = DSDN_CLIENT_LEAF,
                                                                .bytes = {chunk + f->offset, f->len}});
    rig.on_turn = end_transfer;
    return DSDN_OK;
}

static void a_claim_shows_a_block_from_the_middle_of_a_chunk(void **unused)
{
    uint8_t receipt[32];
    const uint32_t row = earn(receipt);
    (void)unused;
    receipt_sign(&chain, row);
    rig_pass(SECOND_MS);
    for (uint32_t at = 0; at < sizeof chunk; at += DSDN_TREE_BLOCK) dsdn_store32(chunk + at, at);
    struct dsdn_row_receipt *r = dsdn_receipt_edit(rig_state(), row);
    r->size = sizeof chunk;
    dsdn_leaves_root(leaves, dsdn_make_hashes(chunk, sizeof chunk, leaves), r->leaf_root);
    while (dsdn_claim_due(rig_state(), row).block * DSDN_TREE_BLOCK <= DSDN_LEAF_BYTES) r->origin_hash[0]++;
    become(ALICE);
    serve_chunk = serve_leaf;
    dsdn_fail(&node_error, DSDN_E_IO, "the node is down");
    fails(IO, "the node is down", client_claim(rig.client, receipt, no_error()));
    node_error.code = DSDN_OK;
    rig.response = SUBMISSION_REFUSED;
    fails(AUTHORITY, "says no", client_claim(rig.client, receipt, no_error()));
    rig.response = SUBMISSION_ACCEPTED;
    succeeds(client_claim(rig.client, receipt, no_error()));
    serve_chunk = NULL;
}

static void a_claim_for_a_workload_shows_no_block_and_may_follow_other_events(void **unused)
{
    uint8_t key[32], receipt[32], claimed[32] = {0};
    (void)unused;
    rent_workers(&chain);
    file_make(&file, BOB, 1);
    gives(OK, file_declare(&chain, &file, 1));
    finish_workload(1, key);
    const uint32_t row = bill_workload(key);
    memcpy(receipt, dsdn_receipt_at(rig_state(), row)->receipt, 32);
    receipt_sign(&chain, row);
    rig_pass(SECOND_MS);
    succeeds(claim_offline(receipt, claimed));
    const struct agent_event events[] = {
        {dsdn_EVENT_transfer, &(struct dsdn_ev_transfer){.to = rig_key(DAVE)}},
        {dsdn_EVENT_claim_submitted, &(struct dsdn_ev_claim_submitted){.receipt = receipt}},
        {dsdn_EVENT_claim_submitted, &(struct dsdn_ev_claim_submitted){.receipt = key}}};
    rig.stalled = true;
    fails(INCOMPLETE, "", agent_do_all(rig.client, events, 3, no_error()));
    struct dsdn_buffer bundle = rig.held[--rig.held_cnt];
    rig.stalled = false;
    memset(claimed, 0, 32);
    fails(INCOMPLETE, "RECEIPT_UNKNOWN",
          client_claim_signed(rig.client, (struct dsdn_view){bundle.bytes, bundle.len}, note_claimed, claimed,
                              no_error()));
    assert_memory_equal(claimed, receipt, 32);
    dsdn_buffer_free(&bundle);
}

static void the_preferred_coordinator_is_asked_about_32_unreachable_nodes(void **unused)
{
    (void)unused;
    struct probe probes[34];
    char expected[128];
    for (uint8_t i = 0; i < 34; i++)
        probes[i] = (struct probe){.node = {i}, .result = i ? PROBE_UNREACHABLE : PROBE_REACHABLE};
    respond(200, "{\"last_contact_ms\":5}");
    respond(200, "{\"last_contact_ms\":6}");
    rig.client->coordinators.preferred = 1;
    client_probe_last_contacts(rig.client, probes, 34);
    for (int i = 0; i < 34; i++) assert_int_equal(probes[i].last_contact_ms, i % 33 ? 5 + (i > 1) : 0);
    (void)snprintf(expected, sizeof expected, "GET http://second.invalid/node/%s/health",
                   hex_of(probes[1].node, 64));
    assert_string_equal(servers.requests[0], expected);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_faucets_payment_is_taken_from_the_log),
        TEST(each_refusal_of_the_faucet_has_its_class),
        TEST(the_highest_nonce_of_any_coordinator_counts),
        TEST(only_a_coordinator_in_touch_with_the_committee_says_who_is_offline),
        TEST(a_receipt_must_be_that_of_the_workload),
        TEST(a_claim_shows_the_block_and_needs_the_node_or_its_operator),
        TEST(anyone_can_draft_and_submit_the_operators_claim),
        TEST(following_a_log_resumes_at_its_position),
        TEST(a_challenge_needs_each_member_and_waiting_can_be_cancelled),
        TEST(a_member_is_offline_if_the_coordinator_says_so_or_omits_it),
        TEST(each_stage_of_a_receipt_is_told),
        TEST(a_claim_shows_a_block_from_the_middle_of_a_chunk),
        TEST(a_claim_for_a_workload_shows_no_block_and_may_follow_other_events),
        TEST(the_preferred_coordinator_is_asked_about_32_unreachable_nodes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
