/* link: --wrap=follower_state --wrap=host_listen --wrap=host_figures --wrap=dsdn_witness_stats
   --wrap=dsdn_witness_member --wrap=dsdn_witness_answer --wrap=dsdn_request_address
   --wrap=dsdn_answer_text --wrap=dsdn_answer --wrap=dsdn_answer_error --wrap=clock_ticks
   --wrap=clock_time */
/* A validator's HTTP routes: its status, and the memory that slow readers may hold. */
#include "tests/support/chain_util.h"

#include "products/network/validator/private.h"
#include "tests/support/host_says.h"

enum { MIB = 1 << 20 };

static struct chain chain;
static struct validator v;
static const struct dsdn_route *routes;
static struct dsdn_witness_stats stats;
static char output[4096];
static bool member;
static uint8_t client;
static size_t answer_len;

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    return (void)f, chain_state(&chain);
}

INSTEAD(int, host_listen,
        (struct host * h, const char *option, const char *address, const struct dsdn_route *list, bool proxy,
         ERROR))
{
    (void)h, (void)option, (void)address, (void)proxy, (void)why;
    routes = list;
    return DSDN_OK;
}

INSTEAD(uint32_t, host_figures, (const struct host *h, struct figure out[HOST_FIGURES]))
{
    return validator_figures(h, out);
}

INSTEAD(void, dsdn_witness_stats, (const struct dsdn_witness *w, struct dsdn_witness_stats *out))
{
    (void)w;
    *out = stats;
}

INSTEAD(bool, dsdn_witness_member, (const struct dsdn_witness *w, uint32_t *set))
{
    (void)w;
    *set = 3;
    return member;
}

INSTEAD(int, dsdn_witness_answer,
        (struct dsdn_witness * w, uint64_t from, const uint8_t *frame, size_t len, uint64_t time_ms,
         struct dsdn_buffer *out, ERROR))
{
    (void)w, (void)from, (void)frame, (void)len, (void)time_ms;
    out->len = answer_len;
    return call_fails("witness", why);
}

INSTEAD(void, dsdn_request_address, (const struct dsdn_request *r, uint8_t out[16]))
{
    const uint8_t address[16] = {[10] = 0xff, 0xff, 10, client, 0, 1};
    (void)r;
    memcpy(out, address, 16);
}

INSTEAD(void, dsdn_answer_text,
        (struct dsdn_request * r, unsigned status, const char *type, struct dsdn_text *t))
{
    (void)r, (void)type;
    (void)snprintf(output, sizeof output, "%u %s", status, t->bytes);
    dsdn_text_free(t);
}

INSTEAD(void, dsdn_answer,
        (struct dsdn_request * r, unsigned status, const char *type, const void *bytes, size_t len))
{
    (void)r, (void)type, (void)bytes;
    assert_int_equal(len, answer_len);
    (void)snprintf(output, sizeof output, "%u", status);
}

INSTEAD(void, dsdn_answer_error,
        (struct dsdn_request * r, unsigned status, const char *code, const char *message))
{
    (void)r, (void)message;
    (void)snprintf(output, sizeof output, "%u %s", status, code);
}

static int begin(void **unused)
{
    static const struct validator_options options;
    (void)unused;
    chain_open(&chain, NULL);
    memset(&v, 0, sizeof v);
    v.host = &v.own;
    v.options = &options;
    return validator_listen(&v, NULL);
}

static int end(void **unused)
{
    (void)unused;
    chain_close(&chain);
    return 0;
}

static const char *request(const char *path, struct dsdn_request *r)
{
    const struct dsdn_route *route = routes;
    while (strcmp(route->path, path) != 0) route++;
    route->answer(&v, r);
    return output;
}

static void the_status_has_each_counter_and_no_local_path(void **unused)
{
    (void)unused;
    assert_has(request("/status", NULL), "'set':null,");
    assert_has(output, "'refusal':null,");
    assert_has(request("/health", NULL), "200 {'alive':true}");
    member = true;
    stats = (struct dsdn_witness_stats){.signed_cnt = 1, .kept = 2, .waited = 3, .refused = 4, .read = 5};
    dsdn_fail(&stats.refusal, DSDN_E_IO, "writing /srv/dsdn/signer");
    v.reports.made = 6, v.own.post.direct = 7;
    v.disputes.right = 8, v.disputes.wrong = 9, v.disputes.abstained = 10;
    v.relay.taken = 11, v.relay.refused = 12, v.relay.posted = 13;
    v.reports.missing = (struct dsdn_trouble){.on = true, .message = "reading /srv/dsdn/prices"};
    assert_has(request("/status", NULL), "'set':3,");
    assert_has(output, "'witness':{'signed':1,'kept':2,'waited':3,'refused':4,'read':5}");
    assert_has(output, "'reports':{'made':6,'direct':7},'disputes':{'right':8,'wrong':9,'abstained':10}");
    assert_has(output, "'relay':{'taken':11,'refused':12,'posted':13,");
    assert_has(output, "'sequencer':{'overdue':0,'resigned_seats':0},'refusal':'writing signer',");
    assert_has(output, "'warnings':['reading prices']");
    assert_has(request("/health", NULL), "{'alive':true,'warnings':['reading prices']}");
}

/* Of 32 MiB, an address that holds some already may not hold more than stays free. */
static void unread_responses_share_a_bounded_memory(void **unused)
{
    static const struct {
        uint8_t client;
        uint32_t len;
        bool sent;
    } steps[] = {{1, 4 * MIB, true},       {1, 4 * MIB, true},  {1, 8 * MIB + 1, false}, {1, 8 * MIB, true},
                 {2, 16 * MIB + 1, false}, {2, 16 * MIB, true}, {3, 4097, false},        {1, 4096, true}};
    enum { STEPS = sizeof steps / sizeof *steps };
    (void)unused;
    for (int round = 0; round < 2; round++) {
        struct dsdn_request requests[STEPS] = {{.body = NULL}};
        for (size_t i = 0; i < STEPS; i++) {
            client = steps[i].client;
            answer_len = steps[i].len;
            assert_string_equal(request("/witness", &requests[i]), steps[i].sent ? "200" : "503 BUSY");
        }
        for (size_t i = 0; i < STEPS; i++)
            if (requests[i].gone) requests[i].gone(&requests[i]);
        assert_true(!v.lent && !v.loans);
    }
}

static void a_witness_that_has_failed_is_not_asked_again(void **unused)
{
    (void)unused;
    fail_call(1, DSDN_E_IO);
    for (int i = 0; i < 2; i++)
        assert_string_equal(request("/witness", &(struct dsdn_request){.body = NULL}), "503 UNAVAILABLE");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(the_status_has_each_counter_and_no_local_path),
        TEST(unread_responses_share_a_bounded_memory),
        TEST(a_witness_that_has_failed_is_not_asked_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
