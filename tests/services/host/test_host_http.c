/* link: --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_http_start --wrap=dsdn_http_run --wrap=dsdn_http_done
   --wrap=dsdn_http_end_call --wrap=fstatvfs */
/* What programs ask of a coordinator over HTTP, and what they make of its responses (offer.h, coordinators.h, post.h).
 * The server is a list of responses. */
#include "tests/support/host_says.h"

#include "tests/support/follow_util.h"

#include "services/host/offer.h"
#include "services/host/post.h"

#include <sys/statvfs.h>

#define HASH(digits) "\"" digits "00000000000000000000000000000000000000000000000000000000000000\""
#define PIECE        (2u << 20)

struct response {
    long status; /* 0: no connection */
    const char *body;
    size_t len; /* 0: it is a string */
};

static const struct offer_source source = {.url = "http://a"};
static struct response responses[8];
static uint32_t response_cnt, request_cnt, open_cnt;
static char requested[8192]; /* URLs, separated by spaces */
static uint64_t free_bytes;
static struct path dir;

INSTEAD(void, clock_sleep, (uint32_t ms))
{
    ticks_ms += ms;
}

INSTEAD(int, dsdn_http_start, (struct dsdn_http *http, const struct dsdn_http_request *request, struct dsdn_http_call **call, ERROR))
{
    size_t len = strlen(requested);
    (void)http, (void)why;
    (void)snprintf(requested + len, sizeof requested - len, "%s%s%s", len ? " " : "", request->get ? "" : "POST:", request->url);
    *call = (struct dsdn_http_call *)&responses[request_cnt < response_cnt ? request_cnt : response_cnt - 1]; /* the last one repeats */
    request_cnt++;
    open_cnt++;
    return DSDN_OK;
}

INSTEAD(int, dsdn_http_run, (struct dsdn_http *http, uint32_t timeout_ms, ERROR))
{
    (void)http, (void)timeout_ms, (void)why;
    return DSDN_OK;
}

INSTEAD(bool, dsdn_http_done, (const struct dsdn_http_call *call, struct dsdn_http_answer *answer))
{
    const struct response *r = (const struct response *)call;
    *answer = (struct dsdn_http_answer){.end = r->status ? DSDN_HTTP_ANSWERED : DSDN_HTTP_CONNECT, .status = r->status, .detail = "",
                                        .body = {(const uint8_t *)r->body, r->len ? r->len : strlen(r->body)}};
    return r->status >= 0;
}

INSTEAD(void, dsdn_http_end_call, (struct dsdn_http *http, struct dsdn_http_call *call))
{
    (void)http;
    open_cnt -= call != NULL;
}

INSTEAD(int, fstatvfs, (int fd, struct statvfs *disk))
{
    (void)fd;
    *disk = (struct statvfs){.f_bsize = 4096, .f_frsize = 3, .f_bavail = free_bytes / 3, .f_bfree = free_bytes};
    return 0;
}

static void set_responses(const struct response *list, size_t size)
{
    memcpy(responses, list, size);
    response_cnt = (uint32_t)(size / sizeof *list);
    request_cnt = 0;
    requested[0] = 0;
}

#define respond(...) set_responses((const struct response[]){__VA_ARGS__}, sizeof((const struct response[]){__VA_ARGS__}))
#define WITH(status, body) {status, body, 0}

static int set_up(void **unused)
{
    (void)unused;
    dir = scratch_make();
    ticks_ms = 1000;
    free_bytes = UINT64_C(1) << 40;
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    scratch_remove(&dir);
    dsdn_text_free(fresh_text());
    return (int)open_cnt;
}

/* ---- offers ---- */

#define CHECKPOINT(sequence, bytes) "{\"sequence\":\"" sequence "\",\"root\":" HASH("07") ",\"bytes\":" bytes ",\"height\":\"3\",\"time_ms\":\"4\"}"
#define OFFER(checkpoints)          "{\"genesis\":" HASH("01") ",\"public_da\":\"https://da\",\"checkpoints\":[" checkpoints "]}"

static void an_offer_lists_checkpoints_from_the_newest(void **unused)
{
    static const char *const malformed[] = {"", "[]", "{\"genesis\":" HASH("01") "}", "{\"genesis\":" HASH("0100") ",\"checkpoints\":[]}",
                                            OFFER(CHECKPOINT("9", "2")), OFFER(CHECKPOINT("9", "\"9223372036854775808\"")),
                                            OFFER(CHECKPOINT("9", "\"2\"") "," CHECKPOINT("9", "\"2\"")),
                                            OFFER(CHECKPOINT("8", "\"2\"") "," CHECKPOINT("9", "\"2\""))};
    static struct offer offer;
    (void)unused;
    respond(WITH(200, OFFER(CHECKPOINT("9", "\"2\"") "," CHECKPOINT("8", "\"9223372036854775807\""))));
    need(offer_read(&source, &offer, &error));
    assert_string_equal(requested, "http://a/network");
    assert_string_equal(offer.public_da, "https://da");
    const struct offered_checkpoint *c = offer.checkpoints;
    assert_true(offer.genesis[0] == 1 && !offer.has_batch && offer.cnt == 2 && c[1].declared.sequence == 8);
    assert_true(c->declared.sequence == 9 && c->declared.root[0] == 7 && c->bytes == 2 && c->height == 3 && c->time_ms == 4);
    for (size_t i = 0; i < sizeof malformed / sizeof *malformed; i++) {
        respond(WITH(200, malformed[i]));
        assert_int_equal(offer_read(&source, &offer, &error), DSDN_E_MALFORMED);
    }
}

static int read_offer_of_size(size_t checkpoint_cnt, int url_len)
{
    static struct offer offer;
    struct dsdn_text *t = fresh_text();
    dsdn_text_format(t, "{\"genesis\":" HASH("01") ",\"public_da\":\"%0*d\",\"checkpoints\":[", url_len, 0);
    for (size_t i = checkpoint_cnt; i; i--) dsdn_text_format(t, CHECKPOINT("%zu", "\"1\"") "%s", i, i > 1 ? "," : "]}");
    respond(WITH(200, t->bytes));
    return offer_read(&source, &offer, &error);
}

static void an_offer_must_fit(void **unused)
{
    (void)unused;
    assert_int_equal(read_offer_of_size(OFFER_CHECKPOINTS_MAX, OFFER_URL_CAP - 1), 0);
    assert_int_equal(read_offer_of_size(OFFER_CHECKPOINTS_MAX + 1, 1), DSDN_E_MALFORMED);
    assert_int_equal(read_offer_of_size(1, OFFER_URL_CAP), DSDN_E_MALFORMED);
}

static void a_failed_request_says_what_to_check(void **unused)
{
    static const struct {
        long status;
        int code;
        const char *message;
    } cases[] = {{0, DSDN_E_IO, "no connection"},           {404, DSDN_E_NOT_FOUND, "it has no /network"}, {300, DSDN_E_IO, "redirects are not followed"},
                 {400, DSDN_E_IO, "not that of a Celestia"}, {405, DSDN_E_IO, "not that of a Celestia"},    {204, DSDN_E_IO, "HTTP status 204"}};
    static const atomic_bool cancelled = true;
    static struct offer offer;
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        respond(WITH(cases[i].status, OFFER("")));
        assert_int_equal(offer_read(&source, &offer, &error), cases[i].code);
        assert_has(error.message, "%s", cases[i].message);
    }
    respond(WITH(-1, "")); /* it never ends */
    assert_int_equal(offer_read(&(struct offer_source){.url = "http://a", .cancelled = &cancelled}, &offer, &error), DSDN_E_INTERRUPTED);
}

static int download(uint64_t bytes)
{
    return offer_over_http.download(&source, &(struct offered_checkpoint){.declared.sequence = 9, .bytes = bytes}, sub(&dir, "file").text, &error);
}

static void assert_downloaded(size_t expected_len, const char *end)
{
    size_t len;
    uint8_t *bytes = slurp(sub(&dir, "file").text, &len);
    assert_int_equal(len, expected_len);
    assert_memory_equal(bytes + len - strlen(end), end, strlen(end));
    free(bytes);
}

static void a_checkpoint_comes_in_pieces_with_three_attempts_each(void **unused)
{
    static char piece[PIECE];
    struct dsdn_buffer declarations = {NULL, 0, 0};
    (void)unused;
    respond({200, piece, PIECE}, WITH(0, ""), WITH(503, ""), WITH(200, "end"));
    need(download(PIECE + 3));
    assert_has(requested, "http://a/checkpoints/9?from=0&bytes=2097152 http://a/checkpoints/9?from=2097152&bytes=3 ");
    assert_downloaded(PIECE + 3, "end");
    respond(WITH(200, "new"));
    need(download(3));
    assert_downloaded(3, "new");
    assert_int_equal(download(4), DSDN_E_TRUNCATED);
    assert_int_equal(download(2), DSDN_E_TRUNCATED);
    need(offer_over_http.declarations(&source, 9, &declarations, &error));
    assert_true(declarations.len == 3 && strstr(requested, " http://a/checkpoints/9/declarations"));
    dsdn_buffer_free(&declarations);
    respond(WITH(503, ""));
    assert_true(download(3) == DSDN_E_IO && request_cnt == 3);
    respond(WITH(404, ""));
    assert_true(download(3) == DSDN_E_NOT_FOUND && request_cnt == 1);
}

static void a_download_may_take_a_third_of_the_free_space(void **unused)
{
    (void)unused;
    respond(WITH(200, "abc"));
    free_bytes = 9;
    need(download(3));
    assert_true(download(4) == DSDN_E_NO_SPACE && request_cnt == 1);
}

static void a_genesis_comes_from_a_url_or_a_file_and_can_be_pinned(void **unused)
{
    static const char *const urls[][2] = {{"http://a", "http://a/genesis"}, {"https://a/", "https://a/genesis"}, {"http://a/b.json", "http://a/b.json"}};
    static struct net net;
    const struct path file = sub(&dir, "http.json");
    struct dsdn_text *json = fresh_text();
    struct dsdn_buffer text = {NULL, 0, 0};
    struct dsdn_genesis genesis;
    (void)unused;
    net_open(&net, true, NULL);
    need(dsdn_genesis_write(&net.genesis, json, &error));
    spew(file.text, (const uint8_t *)json->bytes, json->len);
    for (size_t i = 0; i <= 3; i++) {
        respond(WITH(200, json->bytes));
        need(offer_genesis(i < 3 ? urls[i][0] : file.text, i ? hex_of(net.genesis.hash) : NULL, &text, &genesis, &error));
        assert_string_equal(requested, i < 3 ? urls[i][1] : "");
        assert_true(text.len == json->len && dsdn_equal32(genesis.hash, net.genesis.hash));
        dsdn_buffer_free(&text);
        dsdn_genesis_free(&genesis);
    }
    assert_int_equal(offer_genesis("http://a", hex_of(net.store.public_key), &text, &genesis, &error), DSDN_E_WRONG_GENESIS);
    assert_has(error.message, "its genesis hash is %s", hex_of(net.genesis.hash));
    assert_int_equal(offer_genesis(file.text, hex_of(net.store.public_key), &text, &genesis, &error), DSDN_E_WRONG_GENESIS);
    assert_int_equal(offer_genesis(file.text, "12", &text, &genesis, &error), DSDN_E_USAGE);
    assert_int_equal(offer_genesis("http://user:secret@a", NULL, &text, &genesis, &error), DSDN_E_USAGE);
    respond(WITH(200, ""), WITH(404, ""));
    assert_int_not_equal(offer_genesis("http://a", NULL, &text, &genesis, &error), 0);
    assert_has(error.message, "is not a genesis");
    assert_int_equal(offer_genesis("http://a/secret", NULL, &text, &genesis, &error), DSDN_E_NOT_FOUND);
    assert_has(error.message, "from http://a/...: HTTP status 404; check the URL");
    net_close(&net);
}

/* ---- commands ---- */

static void a_request_keeps_the_text_of_a_failure(void **unused)
{
    char *text;
    (void)unused;
    respond(WITH(299, "good"), WITH(300, "bad"), WITH(0, ""));
    need(post_ask("http://a/b", &text, &error));
    assert_string_equal(requested, "POST:http://a/b");
    assert_string_equal(text, "good");
    free(text);
    assert_int_equal(post_ask("http://a/b", &text, &error), DSDN_E_IO);
    assert_string_equal(error.message, "http://a/b: HTTP 300 bad");
    assert_string_equal(text, "bad");
    free(text);
    assert_true(post_ask("http://a/b", &text, &error) == DSDN_E_IO && !text);
    assert_true(post_ask("ftp://a", &text, &error) == DSDN_E_USAGE && request_cnt == 3);
}

#define ACCEPTED WITH(202, "{\"accepted\":[\"00\"],\"refused\":[]}")

static void a_command_waits_fifteen_seconds_for_a_coordinator_that_starts(void **unused)
{
    const struct dsdn_view bundle = {(const uint8_t *)"bundle", 6};
    (void)unused;
    respond(WITH(503, ""), ACCEPTED);
    need(post_bundle("http://a", bundle, &error));
    assert_string_equal(requested, "POST:http://a/bundles POST:http://a/bundles");
    respond(WITH(500, ""), ACCEPTED);
    assert_true(post_bundle("http://a", bundle, &error) == DSDN_E_IO && request_cnt == 1);
    respond(WITH(503, ""));
    ticks_ms = 0;
    assert_true(post_bundle("http://a", bundle, &error) == DSDN_E_IO && ticks_ms == 15000);
}

/* ---- discovery of coordinators ---- */

#define PEERS(members) WITH(200, "{\"genesis\":" HASH("01") "," members "}")

static struct coordinators coordinators;

static void discover(const char *list, uint8_t network)
{
    coordinators_close(&coordinators);
    need(coordinators_open(&coordinators, list, &error));
    coordinators_discover(&coordinators, dir.text, (const uint8_t[32]){network});
}

static uint32_t requests_at(uint64_t now_ms)
{
    uint32_t before = request_cnt;
    for (int i = 0; i < 4; i++) need(coordinators_turn(&coordinators, 0, now_ms, &error));
    return request_cnt - before;
}

static void coordinators_are_asked_in_order_and_ever_more_rarely(void **unused)
{
    uint64_t now_ms = 5;
    (void)unused;
    discover("http://a,http://b,http://c", 1);
    respond({500, "{\"genesis\":" HASH("01") ",\"coordinators\":[]}", 0}, PEERS("\"coordinators\":[\"http://d\"]"), WITH(0, ""));
    assert_int_equal(requests_at(now_ms), 2);
    assert_string_equal(requested, "http://a/peers http://b/peers");
    for (uint64_t pause_ms = 1000; pause_ms < 2000000; pause_ms *= 2) {
        now_ms += pause_ms < 600000 ? pause_ms : 600000;
        assert_true(!requests_at(now_ms - 1) && requests_at(now_ms) == 4);
    }
    coordinators_close(&coordinators);
}

static void the_saved_list_belongs_to_one_network_and_one_option(void **unused)
{
    (void)unused;
    discover("http://a", 1);
    respond(PEERS("\"coordinators\":[\"http://b\"],\"quorum\":[\"q:1\",\"bad name\",\"r:2\"],\"emergency\":\"e:3\""));
    (void)requests_at(0);
    discover("http://a", 1);
    assert_true(coordinators.cnt == 2 && coordinators.configured_cnt == 1);
    assert_string_equal(coordinators.fallback, "quorum:q:1,r:2 emergency:e:3");
    discover("http://a", 2);
    assert_true(coordinators.cnt == 1 && !*coordinators.fallback);
    discover("http://c", 1);
    assert_true(coordinators.cnt == 1 && !*coordinators.fallback);

    discover("http://a", 1);
    coordinators.preferred = 1;
    respond(PEERS("\"coordinators\":[\"http://d\"],\"emergency\":\"e:3\""));
    (void)requests_at(0);
    assert_true(coordinators.cnt == 3 && coordinators.preferred == 2);
    assert_string_equal(coordinators.urls[2], "http://b");
    assert_string_equal(coordinators.fallback, "emergency:e:3");
    coordinators_close(&coordinators);
}

static void a_reported_address_must_mean_the_same_here(void **unused)
{
    static const struct {
        const char *url, *reporter;
        bool is_used;
    } cases[] = {{"http://127.9.0.1:1", "b:1", false},     {"http://127.9.0.1:1", "[::1]:1", true}, {"http://0.0.0.0", "b:1", false},
                 {"http://LocalHost", "b:1", false},       {"http://[::1]:1", "http://b", false},   {"http://[::ffff:127.0.0.1]", "b:1", false},
                 {"http://169.254.0.1", "localhost:1", false}, {"http://169.253.0.1", "b:1", true}, {"http://[febf::1]", "localhost:1", false},
                 {"http://[fec0::1]", "b:1", true},        {"http://c/%41", "b:1", false}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        need(coordinators_parse(&coordinators, "http://a", &error));
        coordinators_add(&coordinators, cases[i].url, cases[i].reporter);
        assert_int_equal(coordinators.cnt, 1 + cases[i].is_used);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(an_offer_lists_checkpoints_from_the_newest),
        TEST(an_offer_must_fit),
        TEST(a_failed_request_says_what_to_check),
        TEST(a_checkpoint_comes_in_pieces_with_three_attempts_each),
        TEST(a_download_may_take_a_third_of_the_free_space),
        TEST(a_genesis_comes_from_a_url_or_a_file_and_can_be_pinned),
        TEST(a_request_keeps_the_text_of_a_failure),
        TEST(a_command_waits_fifteen_seconds_for_a_coordinator_that_starts),
        TEST(coordinators_are_asked_in_order_and_ever_more_rarely),
        TEST(the_saved_list_belongs_to_one_network_and_one_option),
        TEST(a_reported_address_must_mean_the_same_here),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
