/* link: --wrap=follower_state --wrap=host_is_partitioned --wrap=dsdn_gateway_admit
   --wrap=dsdn_claim_refusal --wrap=clock_time --wrap=submission_start --wrap=submission_poll
   --wrap=submission_end --wrap=coordinators_turn --wrap=dsdn_answer --wrap=dsdn_answer_text
   --wrap=dsdn_answer_error --wrap=dsdn_answer_header --wrap=dsdn_request_after
   --wrap=dsdn_request_address --wrap=dsdn_request_header --wrap=dsdn_follow_status
   --wrap=dsdn_request_query --wrap=dashboard_open --wrap=dashboard_close --wrap=dashboard_explore
   --wrap=explorer_serve_state --wrap=explorer_serve_delegator --wrap=dsdn_block_shown */
/* Which transactions a gateway forwards and how it responds, and which host names are those of sites. */
#include "tests/support/chain_util.h"

#include "roles/receipts/queries.h"
#include "products/network/gateway/private.h"
#include "tests/support/fail_call.h"
#include "views/dashboard/dashboard.h"
#include "views/explorer/http.h"
#include "tests/support/logged_lines.h"
#include "roles/storage/queries.h"

enum { NODE = 5 }; /* its operator is ALICE */

static struct chain chain;
static struct gateway gateway;
static const uint8_t subject[32] = {0xab};
static uint8_t body[2048];
static size_t body_len;

static struct {
    bool partitioned, limited;
    dsdn_outcome refusal;
    enum submission_result result;
    struct dsdn_http_answer answer;
    uint64_t now_ms;
    const char *host;
    struct dsdn_claim_due due;
} given;

static struct {
    unsigned status, started, polled, ended;
    uint64_t judged_ms;
    char text[2048], retry[16];
    void (*then)(struct dsdn_request *r);
} seen;

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    return (void)f, chain_state(&chain);
}

INSTEAD(bool, host_is_partitioned, (const struct host *h))
{
    return (void)h, given.partitioned;
}

INSTEAD(uint64_t, clock_time, (void))
{
    return given.now_ms;
}

INSTEAD(bool, dsdn_gateway_admit,
        (struct dsdn_gateway * g, const uint8_t address[16], uint64_t now_ms, uint32_t *wait_s))
{
    (void)g, (void)address, (void)now_ms;
    *wait_s = 17;
    return !given.limited;
}

INSTEAD(dsdn_outcome, dsdn_claim_refusal, (const struct dsdn_state *s, uint32_t receipt, uint64_t time_ms))
{
    (void)s, (void)receipt;
    seen.judged_ms = time_ms;
    return given.refusal;
}

INSTEAD(int, submission_start,
        (struct submission * s, struct coordinators *c, struct dsdn_view bundle, ERROR))
{
    (void)s, (void)c;
    assert_true(bundle.bytes == body && bundle.len == body_len);
    seen.started++;
    return call_fails("submission_start", why);
}

INSTEAD(enum submission_result, submission_poll, (struct submission * s))
{
    s->answer = given.answer;
    strcpy(s->error.message, "coordinator.invalid is away");
    return seen.polled++ ? given.result : SUBMISSION_PENDING;
}

INSTEAD(void, submission_end, (struct submission * s))
{
    (void)s;
    seen.ended++;
}

INSTEAD(int, coordinators_turn, (struct coordinators * c, uint32_t wait_ms, uint64_t now_ms, ERROR))
{
    (void)c, (void)now_ms, (void)why;
    assert_int_equal(wait_ms, 0);
    return DSDN_OK;
}

INSTEAD(void, dsdn_answer,
        (struct dsdn_request * r, unsigned status, const char *type, const void *bytes, size_t len))
{
    (void)r, (void)type;
    assert_int_equal(seen.status, 0);
    seen.status = status;
    (void)snprintf(seen.text, sizeof seen.text, "%.*s", (int)len, (const char *)bytes);
}

INSTEAD(void, dsdn_answer_text,
        (struct dsdn_request * r, unsigned status, const char *type, struct dsdn_text *text))
{
    __wrap_dsdn_answer(r, status, type, text->bytes, text->len);
    dsdn_text_free(text);
}

INSTEAD(void, dsdn_answer_error,
        (struct dsdn_request * r, unsigned status, const char *code, const char *message))
{
    assert_null(strstr(message, "coordinator.invalid"));
    __wrap_dsdn_answer(r, status, NULL, code, strlen(code));
}

INSTEAD(void, dsdn_answer_header, (struct dsdn_request * r, const char *name, const char *value))
{
    (void)r;
    assert_string_equal(name, "Retry-After");
    (void)snprintf(seen.retry, sizeof seen.retry, "%s", value);
}

INSTEAD(void, dsdn_request_after,
        (struct dsdn_request * r, uint64_t ms, void (*then)(struct dsdn_request *r)))
{
    (void)r, (void)ms;
    seen.then = then;
}

INSTEAD(void, dsdn_request_address, (const struct dsdn_request *r, uint8_t out[16]))
{
    (void)r;
    memset(out, 0, 16);
}

INSTEAD(const char *, dsdn_request_header, (const struct dsdn_request *r, const char *name))
{
    return (void)r, strcmp(name, "Host") == 0 ? given.host : NULL;
}

static int begin(void **state)
{
    (void)state;
    chain_open(&chain, NULL);
    memset(&gateway, 0, sizeof gateway);
    memset(&given, 0, sizeof given);
    gateway.host.follower.genesis = chain.log.genesis;
    gateway.host.post.coordinators.cnt = 1;
    gateway.host.lines = logged_lines();
    given.result = SUBMISSION_ACCEPTED;
    return 0;
}

static int end(void **state)
{
    (void)state;
    chain_close(&chain);
    return 0;
}

/* Makes the body.  Events: f FeeOffered, o ChallengeOpened, t TaskChallenged, x Transfer, u one of an unknown
 * type, and ClaimSubmitted with c nothing, b a block or p a path. */
static void sign(int person, const char *events)
{
    struct log *l = &chain.log;
    struct dsdn_view batch;
    log_begin(l);
    log_bundle(l, DSDN_BUNDLE_POOL, &chain.keys[person], 1, 0);
    for (const char *e = events; *e; e++) {
        struct dsdn_ev_claim_submitted claim = {.receipt = subject, .block = {subject, *e == 'b'}};
        const struct dsdn_ev_challenge_opened opened = {.challenge = subject, .workload = subject, .kind = 1};
        if (*e == 'p') claim.proof_path = (struct dsdn_list){subject, 1, 32};
        if (strchr("cbp", *e)) log_event(l, dsdn_EVENT_claim_submitted, 1, &claim);
        if (*e == 'f') log_event(l, dsdn_EVENT_fee_offered, 1, &(struct dsdn_ev_fee_offered){.price = 8});
        if (*e == 'o') log_event(l, dsdn_EVENT_challenge_opened, 1, &opened);
        if (*e == 't')
            log_event(l, dsdn_EVENT_task_challenged, 1, &(struct dsdn_ev_task_challenged){subject});
        if (*e == 'x') log_event(l, dsdn_EVENT_transfer, 1, &(struct dsdn_ev_transfer){.to = subject});
        if (*e == 'u') log_event_raw(l, 0x1fff, 1, subject, 32);
    }
    log_end(l);
    assert_int_equal(dsdn_batch_builder_finish(l->builder, &l->next, NULL, &batch, NULL), 0);
    body_len = batch.len - DSDN_BATCH_FIXED_LEN;
    memcpy(body, batch.bytes + DSDN_BATCH_FIXED_LEN, body_len);
}

static void post(const char *path, unsigned status, const char *text)
{
    struct dsdn_request r = {.route = &(struct dsdn_route){.path = path}, .body = body, .body_len = body_len};
    memset(&seen, 0, sizeof seen);
    claims_answer(&gateway, &r);
    if (seen.then) seen.then(&r);
    if (r.gone) r.gone(&r);
    if (seen.status != status || !strstr(seen.text, text))
        fail_msg("expected %u with %s, got %u %s", status, text, seen.status, seen.text);
    assert_true(seen.ended >= seen.started);
}

static void a_task_challenge_is_forwarded(void **state)
{
    (void)state;
    sign(BOB, "t");
    post("/challenges", 202, "\"subject\":\"ab00");
    post("/claims", 400, "MALFORMED");
}

static void a_transaction_may_begin_with_a_fee_offer(void **state)
{
    struct dsdn_bundle bundle;
    const uint8_t *at = body;
    uint8_t message[32], id[32];
    char expected[128] = "{\"challenges\":[{\"event\":\"";
    (void)state;
    sign(BOB, "fo");
    assert_int_equal(dsdn_bundle_next(body, &at, body + body_len, &bundle, NULL), 0);
    dsdn_bundle_message(chain.log.genesis.hash, &bundle, message);
    dsdn_event_id(message, 1, id);
    dsdn_hex_encode(id, 32, expected + strlen(expected));
    post("/challenges", 202, expected);
}

static void other_transactions_are_not_forwarded(void **state)
{
    static const char *const others[] = {"f", "of", "ffo", "fx", "xo", "ox", "oc", "u"};
    (void)state;
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        sign(BOB, others[i]);
        post("/challenges", 400, "MALFORMED");
        assert_int_equal(seen.started, 0);
    }
    sign(BOB, "o");
    body_len++;
    post("/challenges", 400, "MALFORMED");
    body_len--;
    body[0] = DSDN_BUNDLE_DIRECT;
    post("/challenges", 400, "MALFORMED");
}

static void a_claim_is_judged_as_the_log_would(void **state)
{
    static const struct {
        int person;
        unsigned status;
        const char *events, *text;
    } cases[] = {{NODE, 202, "c", "\"receipt\":\"ab00"},
                 {ALICE, 202, "cc", "\"pending\"},{"},
                 {BOB, 403, "c", "NOT_AUTHORISED"},
                 {NODE, 400, "b", "PROOF_PATH"},
                 {NODE, 400, "cp", "PROOF_PATH"}};
    struct dsdn_state *s = chain_state(&chain);
    (void)state;
    chain_at(&chain, T0);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_receipt], 1, NULL), 0);
    struct dsdn_row_receipt *receipt = dsdn_receipt_edit_indexed(s, dsdn_receipt_insert(s, subject));
    memcpy(receipt->node, key_bytes(&chain, NODE), 32);
    sign(ALICE, "c");
    post("/claims", 403, "NOT_AUTHORISED");
    chain_node(&chain, key_bytes(&chain, NODE), 1, 0, DSDN_NODE_ACTIVE);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        sign(cases[i].person, cases[i].events);
        post("/claims", cases[i].status, cases[i].text);
        assert_int_equal(seen.started, cases[i].status == 202);
    }
    receipt->chunk[0] = receipt->leaf_root[0] = 1;
    receipt->size = 4096;
    sign(NODE, "c");
    post("/claims", 400, "PROOF_PATH");
    assert_int_equal(seen.judged_ms, T0);
    given.refusal = NO(NODE_COOLDOWN);
    given.now_ms = T0 + 1;
    post("/claims", 409, "NODE_COOLDOWN");
    assert_int_equal(seen.judged_ms, T0 + 1);
}

static void only_the_responses_of_a_coordinator_are_passed_on(void **state)
{
    static const struct {
        enum submission_result result;
        unsigned received, status;
        const char *text, *retry;
    } cases[] = {{SUBMISSION_DUPLICATE, 409, 409, "theirs", ""},
                 {SUBMISSION_REFUSED, 403, 403, "theirs", ""},
                 {SUBMISSION_FOREIGN, 301, 502, "COORDINATOR", "5"},
                 {SUBMISSION_UNAVAILABLE, 500, 502, "COORDINATOR", "5"},
                 {SUBMISSION_UNAVAILABLE, 503, 503, "COORDINATOR", "5"}};
    (void)state;
    sign(BOB, "o");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        given.result = cases[i].result;
        given.answer = (struct dsdn_http_answer){
            .end = DSDN_HTTP_ANSWERED, .status = cases[i].received, .body = {(const uint8_t *)"theirs", 6}};
        post("/challenges", cases[i].status, cases[i].text);
        assert_string_equal(seen.retry, cases[i].retry);
    }
    assert_true(logged("coordinator.invalid is away"));
}

static void a_gateway_that_cannot_forward_says_why(void **state)
{
    (void)state;
    sign(BOB, "o");
    fail_call(1, DSDN_E_NO_MEMORY);
    post("/challenges", 503, "BUSY");
    given.partitioned = true;
    post("/challenges", 503, "PARTITIONED");
    assert_string_equal(seen.retry, "60");
    gateway.host.post.coordinators.cnt = 0;
    post("/challenges", 501, "NO_COORDINATOR");
    given.limited = true;
    post("/challenges", 429, "RATE");
    assert_string_equal(seen.retry, "17");
}

#define LABEL_REST "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define LABEL      "ae" LABEL_REST /* of the key {1} */

static void a_site_is_one_label_under_the_domain(void **state)
{
    static const struct {
        const char *host;
        int key; /* its first byte; -1: not a site */
    } cases[] = {{LABEL ".sites.test", 1},
                 {LABEL ".SITES.test.:8080", 1},
                 {"a0" LABEL_REST ".sites.test", 0},
                 {"a" LABEL_REST ".sites.test", -1},
                 {LABEL "-sites.test", -1},
                 {LABEL ".x.sites.test", -1},
                 {LABEL ".sites.test.x", -1},
                 {LABEL ".localhost", -1},
                 {LABEL, -1},
                 {NULL, -1}};
    (void)state;
    static const struct gateway_options options = {.site_domain = "Sites.Test"};
    gateway.options = &options;
    assert_int_equal(gateway_sites_check(&gateway, NULL), DSDN_OK);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint8_t key[32] = {9};
        given.host = cases[i].host;
        assert_int_equal(gateway_site_of(&gateway, NULL, key) ? key[0] : -1, cases[i].key);
    }
}

/* A host name has at most 253 characters, of which the label and its dot take 53. */
static void the_domain_leaves_room_for_a_label(void **state)
{
    static char domain[202] = "sites.test:80";
    static const struct gateway_options options = {.site_domain = domain};
    (void)state;
    gateway.options = &options;
    assert_int_equal(gateway_sites_check(&gateway, NULL), DSDN_E_USAGE);
    memset(domain, 'a', 200);
    assert_int_equal(gateway_sites_check(&gateway, NULL), DSDN_OK);
    domain[200] = 'a';
    assert_int_equal(gateway_sites_check(&gateway, NULL), DSDN_E_USAGE);
}

INSTEAD(void, dsdn_follow_status, (const struct dsdn_follow *f, struct dsdn_follow_status *status))
{
    (void)f;
    *status = (struct dsdn_follow_status){.next = 9, .settled = 7};
}

INSTEAD(const char *, dsdn_request_query, (const struct dsdn_request *r, const char *name))
{
    return (void)r, (void)name, NULL;
}

static unsigned dashboards;

INSTEAD(int, dashboard_open, (const struct dashboard_options *o, struct dashboard **d, ERROR))
{
    (void)d, (void)why;
    assert_string_equal(o->log.scratch, "data/log");
    dashboards++;
    return DSDN_OK;
}

INSTEAD(void, dashboard_close, (struct dashboard * d))
{
    (void)d, dashboards--;
}

INSTEAD(void, dashboard_explore,
        (struct dashboard * d, struct dsdn_request *r, const struct explorer_query *q))
{
    (void)d, (void)q, __wrap_dsdn_answer_error(r, 200, "index", "");
}

INSTEAD(void, explorer_serve_state,
        (struct dsdn_request * r, const struct dsdn_state *s, const struct explorer_query *q))
{
    (void)s, (void)q, __wrap_dsdn_answer_error(r, 200, "state", "");
}

INSTEAD(void, explorer_serve_delegator, (struct dsdn_request * r, const struct dsdn_state *s))
{
    (void)s, __wrap_dsdn_answer_error(r, 200, "delegator", "");
}

static void each_route_answers_from_its_source(void **state)
{
    (void)state;
    static const struct gateway_options options = {.explorer = true, .host.data = "data"};
    static const struct {
        void (*answer)(void *self, struct dsdn_request *r);
        const char *part;
        unsigned status;
        const char *text;
    } cases[] = {{gateway_explorer, "book", 200, "state"},
                 {gateway_explorer, "batches", 200, "index"},
                 {gateway_explorer, "node", 400, "USAGE"},
                 {gateway_delegator, "", 200, "delegator"},
                 {money_rewards, "", 200, "{\"id\":\"ab00"},
                 {money_rewards, "", 200, "},\"details\":{\"rewards\":["},
                 {money_one_receipt, "", 200, "{\"stage\":\"unsigned\"},\"details\":{\"node\":"},
                 {money_lease, "", 200, "{},\"details\":{\"owner\":\"ab00"},
                 {money_chain, "get_node_role", 200, "{\"role\":1},\"details\":{\"address\":\"ab00"},
                 {money_lease, "", 200, "\",\"next\":9,\"settled\":7}}\n"}};
    struct dsdn_state *s = chain_state(&chain);
    chain_set(&chain, "market_listed", 0);
    chain_node(&chain, subject, 1, 0, DSDN_NODE_ACTIVE);
    assert_false(dsdn_table_reserve(&s->tables[dsdn_TABLE_receipt], 1, NULL) ||
                 dsdn_table_reserve(&s->tables[dsdn_TABLE_lease], 1, NULL));
    dsdn_receipt_insert(s, subject);
    dsdn_lease_insert(s, subject);
    dsdn_state_settle(s);
    gateway.options = &options;
    assert_true(!gateway_explorer_open(&gateway, NULL) && dashboards == 1);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_request r = {.values = {{.text = cases[i].part}}};
        memcpy(r.values[*cases[i].part != 0].id, subject, 32);
        seen.status = 0;
        cases[i].answer(&gateway, &r);
        if (seen.status != cases[i].status || !strstr(seen.text, cases[i].text))
            fail_msg("case %zu: %s", i, seen.text);
    }
    gateway_explorer_close(&gateway);
    assert_int_equal(dashboards, 0);
}

static void a_damaged_or_unfounded_claim_is_refused(void **state)
{
    (void)state;
    sign(NODE, "c");
    post("/claims", 404, "RECEIPT_UNKNOWN");
    body[DSDN_BUNDLE_LEN + 20] ^= 1;
    post("/claims", 403, "BAD_SIGNATURE");
    body_len--;
    post("/claims", 400, "MALFORMED");
    body_len = 0;
    post("/claims", 400, "MALFORMED");
}

INSTEAD(bool, dsdn_block_shown,
        (const struct dsdn_view *bytes, const struct dsdn_list *path, uint32_t block, uint32_t blocks,
         const uint8_t root[32]))
{
    if (!given.due.chunk) return __real_dsdn_block_shown(bytes, path, block, blocks, root);
    assert_true(block == given.due.block && blocks == given.due.blocks && *root == 7);
    return bytes->len || path->count;
}

static void a_claim_that_shows_the_drawn_block_is_forwarded(void **unused)
{
    (void)unused;
    struct dsdn_state *s = chain_state(&chain);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_receipt], 1, NULL), 0);
    uint32_t row = dsdn_receipt_insert(s, subject);
    struct dsdn_row_receipt *receipt = dsdn_receipt_edit_indexed(s, row);
    memcpy(receipt->node, key_bytes(&chain, NODE), 32);
    receipt->chunk[0] = 1, receipt->leaf_root[0] = 7, receipt->size = 1 << 20;
    given.due = dsdn_claim_due(s, row);
    sign(NODE, "bp");
    post("/claims", 202, "{\"claims\":[{");
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, begin, end)
    const struct CMUnitTest tests[] = {
        CASE(a_task_challenge_is_forwarded),
        CASE(a_transaction_may_begin_with_a_fee_offer),
        CASE(other_transactions_are_not_forwarded),
        CASE(a_claim_is_judged_as_the_log_would),
        CASE(only_the_responses_of_a_coordinator_are_passed_on),
        CASE(a_gateway_that_cannot_forward_says_why),
        CASE(a_site_is_one_label_under_the_domain),
        CASE(the_domain_leaves_room_for_a_label),
        CASE(each_route_answers_from_its_source),
        CASE(a_damaged_or_unfounded_claim_is_refused),
        CASE(a_claim_that_shows_the_drawn_block_is_forwarded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
