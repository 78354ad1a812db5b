/* link: --wrap=workers_new --wrap=workers_add --wrap=workers_free --wrap=phantom_mint_hash
 * --wrap=dsdn_http_run */
/* What the clients of a node make of its responses: the miner, a devnet and the wallet.  The linker replaces
 * HTTP with a script, and the clock with one that only sleeping advances. */
#include "net/clock.h"
#include "net/workers.h"
#include "products/phantom/rules/ledger/mint.h"
#include "products/phantom/apps/wallet/wallet.h"
#include "products/phantom/node/bond.h"
#include "products/phantom/node/miner.h"
#include "tests/support/fail_call.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <stdlib.h>

#define ZERO "'0000000000000000000000000000000000000000000000000000000000000000'"

/* Each line is the start of the expected path, the status and the body, with apostrophes for quotes.
 * Status 0 is a failed connection. */
#define SCRIPT(...) (assert_null(*script), script = (const char *const[]){__VA_ARGS__, NULL})

static const char *const no_requests[] = {NULL};
static const char *const *script;
static struct dsdn_http_answer response;
static struct wallet w;
static struct dsdn_error error;
static uint64_t now_ms;
static size_t locks_asked;
static unsigned turns_left; /* until the response is there */

INSTEAD(int, dsdn_http_start,
        (struct dsdn_http * http, const struct dsdn_http_request *request, struct dsdn_http_call **call,
         ERROR))
{
    static char body[2048];
    const char *path = request->url + strlen("http://node.invalid"), *line = *script ? *script++ : "nothing";
    size_t len = strcspn(line, " ");
    char *rest;
    if (strncmp(path, line, len) != 0) fail_msg("expected %s, got %.80s", line, path);
    assert_int_equal(request->get, !request->body.len);
    assert_true(request->binary && request->timeout_ms > 60000); /* a node waits for up to a minute */
    assert_true(strlen(path) / 65 <= 200);
    locks_asked += strlen(path) / 65;
    response.status = strtol(line + len, &rest, 10);
    response.end = response.status ? DSDN_HTTP_ANSWERED : DSDN_HTTP_CONNECT;
    response.body = (struct dsdn_view){(uint8_t *)body, (size_t)snprintf(body, sizeof body, "%s", rest)};
    for (char *quote = body; (quote = strchr(quote, '\''));) *quote = '"';
    *call = NULL;
    return (void)http, (void)why, DSDN_OK;
}

INSTEAD(bool, dsdn_http_done, (const struct dsdn_http_call *call, struct dsdn_http_answer *answer))
{
    *answer = response;
    return (void)call, !turns_left;
}

INSTEAD(int, dsdn_http_run, (struct dsdn_http * http, uint32_t wait_ms, ERROR))
{
    turns_left--;
    return (void)http, (void)wait_ms, (void)why, DSDN_OK;
}

INSTEAD(void, dsdn_http_end_call, (struct dsdn_http * http, struct dsdn_http_call *call))
{
    (void)http, (void)call;
}

INSTEAD(void, clock_sleep, (uint32_t ms))
{
    now_ms += ms;
}

INSTEAD(uint64_t, clock_ticks, (void))
{
    return now_ms;
}

static void script_ends(void)
{
    assert_null(*script);
    script = no_requests;
}

/* The call gives this code after exactly these requests. */
#define GIVES(code, call, ...) (SCRIPT(__VA_ARGS__), assert_int_equal(call, code), script_ends())

static int begin(void **state)
{
    static const struct wallet_options options = {.timeout_s = 1};
    (void)state;
    script = no_requests;
    w = (struct wallet){.o = &options, .lock = -1, .bond = 1};
    return phantom_client_open(&w.node, "http://node.invalid//", NULL);
}

static int end(void **state)
{
    (void)state;
    free(w.coins);
    phantom_book_free(&w.book);
    phantom_client_close(&w.node);
    return 0;
}

static void only_an_absent_or_busy_node_is_worth_another_try(void **state)
{
    static const struct {
        const char *line, *message;
        int code;
    } cases[] = {{"/x 299 {}", "", DSDN_OK},
                 {"/x 300 {'message':'no'}", "refused the request: no", DSDN_E_USAGE},
                 {"/x 499 {'message':'\\u001b[2J'}", "refused", DSDN_E_USAGE},
                 {"/x 500 {'message':'full'}", "full", DSDN_E_AGAIN},
                 {"/x 0", "cannot reach", DSDN_E_AGAIN},
                 {"/x 200", "like a Phantom node", DSDN_E_FORMAT},
                 {"/x 499 <html>", "like a Phantom node", DSDN_E_FORMAT},
                 {"/x 500 <html>", "like a Phantom node", DSDN_E_AGAIN}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        GIVES(cases[i].code, phantom_client_get(&w.node, "/x", &error), cases[i].line);
        assert_true(strstr(error.message, cases[i].message) && !strchr(error.message, '\033'));
        assert_int_equal(w.node.response.root != NULL, strchr(cases[i].line, '{') != NULL);
    }
}

static void a_url_has_at_most_511_characters_and_no_user(void **state)
{
    char url[513];
    (void)state;
    for (int len = 511; len <= 512; len++) {
        phantom_client_close(&w.node);
        (void)snprintf(url, sizeof url, "http://node.invalid/%0492d", 0);
        url[len] = 0;
        assert_int_equal(phantom_client_open(&w.node, url, NULL), len == 511 ? DSDN_OK : DSDN_E_USAGE);
    }
    assert_int_equal(phantom_client_open(&w.node, "http://user@node.invalid", NULL), DSDN_E_USAGE);
}

static int apply(void)
{
    return phantom_client_apply(&w.node, 3, "BondLocked", (struct dsdn_view){(const uint8_t *)"x", 1},
                                &error);
}

static void an_event_is_submitted_until_it_has_an_outcome(void **state)
{
    (void)state;
    GIVES(DSDN_OK, apply(), "/shards/3/events?type=BondLocked&wait= 0", "/ 503 {}",
          "/ 202 {'status':'pending'}", "/ 200 {'status':'applied'}");
    GIVES(DSDN_E_USAGE, apply(), "/ 200 {'status':'rejected'}");
    GIVES(DSDN_E_FORMAT, apply(), "/ 200");
}

static void a_devnet_is_ready_when_all_shards_and_seats_certify(void **state)
{
    (void)state;
    GIVES(DSDN_OK, phantom_funder_await(&(struct phantom_funder){.client = &w.node}, 2, 5, &error),
          "/status 200 {'shards':[{'certified':'1','seats':5}]}",
          "/status 200 {'shards':[{'certified':'1','seats':3},{'certified':'0','seats':2}]}",
          "/status 200 {'shards':[{'certified':'1','seats':2},{'certified':'1','seats':2}]}",
          "/status 200 {'shards':[{'certified':'1','seats':3},{'certified':'1','seats':2}]}");
}

static void the_miner_needs_a_whole_template_with_a_reward(void **state)
{
    static const char *const words[] = {"randomx",    "network", "prev_",  "key",
                                        "difficulty", "reward",  "number", NULL};
    struct phantom_miner miner = {.client = &w.node, .threads = 1};
    struct phantom_mined mined;
    (void)state;
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        char line[] = "/get_mint_template 200 {'pow':'randomx','network':" ZERO ",'prev_mint_id':" ZERO
                      ",'key':" ZERO ",'difficulty':'1','reward':'0','number':'1'}";
        if (words[i]) *strstr(line, words[i]) = 'x';
        GIVES(words[i] ? DSDN_E_FORMAT : DSDN_E_USAGE, phantom_miner_mint(&miner, &mined, &error), line);
    }
}

#define STATUS(first)                                                                                        \
    "/status 200 {'network':" ZERO ",'shards':[{'shard':2,'index':'9','first':'" #first "','genesis':" ZERO  \
    "}]}"
#define SCAN(since, next, end)                                                                               \
    "/shards/2/transactions?since=" #since " 200 {'events':[],'next':'" #next "','sequence':'" #end "'}"
#define NO_OUTPUTS "/shards/2/outputs?lock= 200 {'index':'9','outputs':[]}"

static void a_scan_continues_where_the_last_complete_one_ended(void **state)
{
    (void)state;
    GIVES(DSDN_OK, wallet_sync(&w, &error), STATUS(0), SCAN(0, 4, 5), SCAN(4, 5, 5));
    GIVES(DSDN_E_AGAIN, wallet_sync(&w, &error), STATUS(0), SCAN(5, 7, 9), "/ 0");
    GIVES(DSDN_OK, wallet_sync(&w, &error), STATUS(0), SCAN(5, 3, 3)); /* a node that is behind */
    GIVES(DSDN_OK, wallet_sync(&w, &error), STATUS(5), SCAN(5, 5, 9));
    assert_int_equal(w.unscanned, 0);
    GIVES(DSDN_OK, wallet_sync(&w, &error), STATUS(6));
    assert_true(w.unscanned == 1 << 2 && w.book.scanned[2] == 5);
    GIVES(DSDN_OK, wallet_sync(&w, &error), "/status 200 {'network':" ZERO ",'shards':[]}");
}

static void locks_are_looked_up_200_at_a_time(void **state)
{
    (void)state;
    w.book.entries = calloc(201, sizeof *w.book.entries);
    w.book.entry_cnt = 200;
    locks_asked = 0;
    GIVES(DSDN_OK, wallet_sync(&w, &error), STATUS(0), SCAN(0, 0, 0), NO_OUTPUTS);
    w.book.entry_cnt++;
    GIVES(DSDN_OK, wallet_sync(&w, &error), STATUS(0), SCAN(0, 0, 0), NO_OUTPUTS, NO_OUTPUTS);
    assert_int_equal(locks_asked, 401);
    GIVES(DSDN_E_AGAIN, wallet_sync(&w, &error), STATUS(0), SCAN(0, 0, 0), "/ 0");
}

static bool is_followed(const struct wallet *wallet, const void *goal)
{
    return (void)goal, wallet->shards[2].followed;
}

static void a_wait_outlasts_an_outage_but_not_another_error(void **state)
{
    (void)state;
    GIVES(DSDN_E_FORMAT, wallet_await(&w, is_followed, NULL, "late", &error), "/ 0", "/ 200");
    GIVES(DSDN_E_AGAIN, wallet_await(&w, is_followed, NULL, "late", &error), "/ 0", "/ 0", "/ 0", "/ 0");
    assert_non_null(strstr(error.message, "cannot reach"));
    GIVES(DSDN_OK, wallet_await(&w, is_followed, NULL, "late", &error), STATUS(0), "/ 0", STATUS(0),
          SCAN(0, 0, 0));
}

#define OUTPUT(value, mature_at)                                                                             \
    "/shards/2/outputs 200 {'index':'9','outputs':[{'id':" ZERO ",'index':0,'value':'" #value                \
    "','kind':0,'lock':" ZERO ",'datum':'','mature_at':'" #mature_at "'}]}"

static void a_payjoin_needs_an_original_that_can_be_applied_now(void **state)
{
    static struct phantom_draft draft = {
        .shard = 2, .not_before = 9, .input_cnt = 1, .inputs = {{.value = 5}, {.index = 1}}};
    (void)state;
    GIVES(DSDN_OK, wallet_can_spend(&w, &draft, &error), OUTPUT(5, 9));
    GIVES(DSDN_E_USAGE, wallet_can_spend(&w, &draft, &error), OUTPUT(5, 10));
    GIVES(DSDN_E_USAGE, wallet_can_spend(&w, &draft, &error), OUTPUT(4, 9));
    GIVES(DSDN_E_AGAIN, wallet_can_spend(&w, &draft, &error), "/ 0");
    for (uint32_t i = 0; i < 3; i++) {
        draft.input_cnt = 1u + (i == 0);
        draft.not_before = 9u + (i == 1);
        draft.genesis[31] = i == 2;
        GIVES(DSDN_E_USAGE, wallet_can_spend(&w, &draft, &error), OUTPUT(5, 9));
    }
    GIVES(DSDN_E_WRONG_GENESIS, wallet_check_network(&w, &draft, &error), STATUS(0));
    GIVES(DSDN_OK, wallet_check_network(&w, &draft, &error), "/ 0");
    draft.shard = 1;
    GIVES(DSDN_OK, wallet_check_network(&w, &draft, &error), STATUS(0));
}

static void a_signal_ends_the_wait_for_a_response(void **state)
{
    (void)state;
    static volatile sig_atomic_t stopped;
    for (int i = 0; i < 3; i++) {
        w.node.stopped = i ? &stopped : NULL;
        stopped = i == 2;
        turns_left = 2;
        GIVES(stopped ? DSDN_E_INTERRUPTED : DSDN_OK, phantom_client_get(&w.node, "/x", &error), "/x 200 {}");
        assert_int_equal(turns_left, 2 * stopped);
    }
    turns_left = 0;
}

/* ---- a miner whose threads run one after another ---- */

static const char *hashes; /* + meets the difficulty, - does not, and ! fails; each takes 500 ms */
static uint8_t mint_id[32];
static uint32_t searches;

INSTEAD(int, workers_new, (uint32_t cnt, void (*wake)(void *), void *self, struct workers **workers, ERROR))
{
    assert_int_equal(cnt, 3);
    *workers = NULL;
    return (void)wake, (void)self, (void)why, DSDN_OK;
}

INSTEAD(void, workers_add, (struct workers * workers, enum work_kind kind, struct work_item *item))
{
    (void)workers, (void)kind;
    searches++;
    item->run(item);
}

INSTEAD(void, workers_free, (struct workers * workers))
{
    (void)workers;
}

INSTEAD(int, phantom_mint_hash,
        (const struct phantom_ev_mint_submitted *mint, const uint8_t genesis[32], uint8_t hash[32], ERROR))
{
    static uint64_t previous;
    assert_true(*hashes && genesis[31] == 1 && mint->prev_mint_id[31] == 2 && mint->key[31] == 3 &&
                mint->lock[31] == 4);
    assert_true(mint->kind == PHANTOM_LOCK_PREDICATE && mint->pow == PHANTOM_POW_RANDOMX);
    assert_true(mint->nonce != previous && mint->nonce > 2); /* each search starts at random */
    previous = mint->nonce;
    now_ms += 500;
    memset(hash, *hashes == '+' ? 0 : 0xff, 32);
    phantom_mint_id(mint, genesis, mint_id);
    return *hashes++ == '!' ? dsdn_fail(why, DSDN_E_NO_MEMORY, "no cache") : DSDN_OK;
}

static void the_miner_takes_a_new_template_each_second_until_a_hash_meets_it(void **state)
{
    (void)state;
    struct phantom_miner miner = {
        .client = &w.node, .kind = PHANTOM_LOCK_PREDICATE, .lock[31] = 4, .threads = 3};
    struct phantom_mined mined;
    char line[512];
    (void)snprintf(line, sizeof line,
                   "/get_mint_template 200 "
                   "{'pow':'randomx','network':'%064d','prev_mint_id':'%064d','key':'%064d','difficulty':'5',"
                   "'reward':'6','number':'7'}",
                   1, 2, 3);
    hashes = "--+!";
    GIVES(DSDN_OK, phantom_miner_mint(&miner, &mined, &error), line, line,
          "/submit_mint_solution 200 {'status':'applied','index':'8'}");
    assert_true(miner.hashes == 3 && searches == 6 && mined.value == 6 && mined.number == 7 &&
                mined.index == 8);
    assert_memory_equal(mined.id, mint_id, 32);
    GIVES(DSDN_E_NO_MEMORY, phantom_miner_mint(&miner, &mined, &error), line);
    assert_string_equal(error.message, "no cache");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(only_an_absent_or_busy_node_is_worth_another_try),
        TEST(a_url_has_at_most_511_characters_and_no_user),
        TEST(an_event_is_submitted_until_it_has_an_outcome),
        TEST(a_devnet_is_ready_when_all_shards_and_seats_certify),
        TEST(the_miner_needs_a_whole_template_with_a_reward),
        TEST(a_scan_continues_where_the_last_complete_one_ended),
        TEST(locks_are_looked_up_200_at_a_time),
        TEST(a_wait_outlasts_an_outage_but_not_another_error),
        TEST(a_payjoin_needs_an_original_that_can_be_applied_now),
        TEST(a_signal_ends_the_wait_for_a_response),
        TEST(the_miner_takes_a_new_template_each_second_until_a_hash_meets_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
