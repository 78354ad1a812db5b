/* link: --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_http_start --wrap=dsdn_http_run
   --wrap=dsdn_http_done --wrap=delivery_start --wrap=delivery_result --wrap=dsdn_server_new
   --wrap=dsdn_http_end_call --wrap=delivery_end */
/* The limits and the order in which a client takes the answers of coordinators, over mock HTTP and mock
 * peers. */
#include "tests/services/stubs.h"

#include "adapters/p2p/routing.h"
#include "services/host/offer.h"
#include "services/host/pages.h"
#include "services/host/submission.h"
#include "sinks/publish/pool.h"

#include <jansson.h>

static const uint8_t genesis[32];
static struct coordinators c;
static struct submission s;
static struct delivery_result delivery;
static struct dsdn_error error;
static char body[1 << 15];
static long status;

STUB(int, dsdn_http_start,
     (struct dsdn_http * http, const struct dsdn_http_request *r, struct dsdn_http_call **call, ERROR),
     called("%s", r->url + 7), *call = (void *)body, call_fails("start", why))
STUB(int, dsdn_http_run, (struct dsdn_http * http, uint32_t ms, ERROR), DSDN_OK)
STUB(bool, dsdn_http_done, (const struct dsdn_http_call *call, struct dsdn_http_answer *a),
     *a = (struct dsdn_http_answer){.status = status, .body = {(const uint8_t *)body, strlen(body)}}, true)
STUB_VOID(dsdn_http_end_call, (struct dsdn_http * http, struct dsdn_http_call *call), (void)call)
STUB(struct delivery *, delivery_start, (struct routing * r, struct dsdn_view bundle), called("peers"),
     (void *)&delivery)
STUB(const struct delivery_result *, delivery_result, (const struct delivery *d), &delivery)
STUB_VOID(delivery_end, (struct delivery * d), (void)d)
STUB(int, dsdn_server_new, (const struct dsdn_server_options *o, struct dsdn_server **server, ERROR),
     called("%zu %u", strlen(o->host), o->port), call_fails("server", why))

static int set_up(void **unused)
{
    reset_stubs();
    status = 200, *body = 0;
    return coordinators_parse(&c, "http://a,http://b", NULL);
}

static int tear_down(void **unused)
{
    submission_end(&s);
    return 0;
}

static void respond(json_t *root)
{
    memset(body, 0, sizeof body);
    assert_in_range(json_dumpb(root, body, sizeof body, 0), 1, sizeof body - 1);
    json_decref(root);
}

static enum submission_result submit(void)
{
    submission_end(&s);
    assert_int_equal(submission_start(&s, &c, (struct dsdn_view){genesis, 32}, NULL), 0);
    while (submission_poll(&s) == SUBMISSION_PENDING) continue;
    return submission_poll(&s);
}

static void a_repeated_bundle_takes_each_route_in_turn(void **unused)
{
    c.peers = (void *)&c;
    status = 202;
    delivery = (struct delivery_result){.end = DELIVERY_ANSWERED, .answer.code = DSDN_POOL_KNOWN};
    for (int i = 0; i < 4; i++) assert_int_equal(submit(), SUBMISSION_ACCEPTED);
    assert_calls("a/bundles b/bundles peers a/bundles");
    strcpy(body, "<html>");
    assert_int_equal(submit(), SUBMISSION_FOREIGN);
}

static void the_error_of_a_configured_coordinator_is_preferred(void **unused)
{
    c.peers = (void *)&c, c.configured_cnt = 1;
    status = 408;
    delivery = (struct delivery_result){.end = DELIVERY_FAILED};
    for (uint32_t first = 0; first < 2; first++) {
        c.preferred = first;
        assert_int_equal(submit(), SUBMISSION_UNAVAILABLE);
        assert_has(s.error.message, "//a: HTTP 408");
    }
    fail_call(2, DSDN_E_NO_MEMORY);
    assert_true(submit() == SUBMISSION_UNAVAILABLE && s.error.code == DSDN_E_NO_MEMORY);
}

static void a_local_refusal_has_the_code_of_the_pool(void **unused)
{
    static const struct {
        enum gate_refusal refusal;
        const char *code;
    } cases[] = {{REFUSAL_EXPIRED, "EXPIRED"},
                 {REFUSAL_TOO_LARGE, "TOO_LARGE"},
                 {REFUSAL_BAD_SIGNATURE, "BAD_SIGNATURE"}};
    c.peers = (void *)&c, c.prefers_peers = true;
    for (size_t i = 0; i < COUNT(cases); i++) {
        delivery = (struct delivery_result){.end = DELIVERY_INVALID, .refusal = cases[i].refusal};
        assert_int_equal(submit(), SUBMISSION_REFUSED);
        assert_has(s.error.message, ": %s:", cases[i].code);
    }
}

static void the_option_takes_16_urls_of_1023_bytes(void **unused)
{
    for (int i = 0; i < 17; i++) {
        (void)sprintf(body + strlen(body), ",http://a:%d", i + 1);
        assert_int_equal(coordinators_parse(&c, body + 1, NULL), i < 16 ? 0 : DSDN_E_USAGE);
    }
    for (int len = 1023; len <= 1024; len++) {
        (void)sprintf(body, "http://a/%0*d", len - 9, 0);
        assert_int_equal(coordinators_parse(&c, body, NULL), len < 1024 ? 0 : DSDN_E_USAGE);
    }
}

static void reported_lists_are_cut_between_addresses(void **unused)
{
    static const struct {
        int len, kept;
    } cases[] = {{10, 64}, {300, 13}, {301, 0}};
    strcpy(c.discovery.genesis, "g");
    for (size_t i = 0; i < COUNT(cases); i++) {
        json_t *urls = json_array(), *quorum = json_array();
        for (int k = 0; k < 65; k++) {
            json_array_append_new(urls, json_sprintf("http://[2080::1]:%d", k + 1));
            json_array_append_new(quorum, json_sprintf("v%0*d", cases[i].len - 1, k));
        }
        respond(json_pack("{s:s,s:o,s:o,s:s}", "genesis", "g", "coordinators", urls, "quorum", quorum,
                          "emergency", ""));
        assert_true(coordinators_learn(&c, 0, (struct dsdn_view){(const uint8_t *)body, strlen(body)}) &&
                    c.cnt == 32);
        assert_int_equal(strlen(c.fallback), cases[i].kept ? 6 + cases[i].kept * (cases[i].len + 1) : 0);
    }
}

static void after_an_incomplete_list_the_next_coordinator_is_asked(void **unused)
{
    coordinators_discover(&c, "/dev/null", genesis);
    for (uint64_t ms = 0; ms <= 1000; ms += 1000) {
        respond(ms ? json_pack("{s:[]}", "coordinators") : json_pack("{s:s}", "genesis", hex_of(genesis)));
        for (int i = 0; i < 3; i++) assert_int_equal(coordinators_turn(&c, 0, ms, NULL), 0);
        assert_calls("a/peers b/peers");
    }
}

static void each_member_of_an_offer_is_checked(void **unused)
{
    static const char *const members[] = {"other",  "sequence", "root",       "bytes",
                                          "height", "time_ms",  "checkpoints"};
    static struct offer offer;
    for (size_t i = 0; i < COUNT(members); i++) {
        json_t *item = json_pack("{s:s,s:s,s:s,s:s,s:s}", "sequence", "1", "root", hex_of(genesis), "bytes",
                                 "2", "height", "3", "time_ms", "4");
        json_t *root = json_pack("{s:s,s:[o]}", "genesis", hex_of(genesis), "checkpoints", item);
        json_object_set_new(i == 6 ? root : item, members[i], json_sprintf("%063dg", 0));
        respond(root);
        assert_int_equal(offer_read(&(struct offer_source){.url = "http://a"}, &offer, NULL),
                         i ? DSDN_E_MALFORMED : 0);
    }
}

static void a_listen_address_has_a_host_and_a_port(void **unused)
{
    struct dsdn_server_options options = {.port = 0};
    for (int len = 255; len <= 256; len++) {
        (void)sprintf(body, "%0*d:65535", len, 0);
        assert_int_equal(page_server("--http", body, &options, NULL, NULL), len < 256 ? 0 : DSDN_E_USAGE);
    }
    assert_int_equal(page_server("--http", "a:http", &options, NULL, NULL), DSDN_E_USAGE);
    assert_calls("255 65535");
    fail_call(1, DSDN_E_MALFORMED);
    assert_int_equal(page_server("--http", "a:9", &options, NULL, &error), DSDN_E_USAGE);
    assert_has(error.message, "check --tls-cert");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_repeated_bundle_takes_each_route_in_turn),
        TEST(the_error_of_a_configured_coordinator_is_preferred),
        TEST(a_local_refusal_has_the_code_of_the_pool),
        TEST(the_option_takes_16_urls_of_1023_bytes),
        TEST(reported_lists_are_cut_between_addresses),
        TEST(after_an_incomplete_list_the_next_coordinator_is_asked),
        TEST(each_member_of_an_offer_is_checked),
        TEST(a_listen_address_has_a_host_and_a_port),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
