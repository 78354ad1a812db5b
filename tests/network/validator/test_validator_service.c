/* link: --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_service_credential --wrap=host_open_log
   --wrap=post_open_beside --wrap=host_listen_rpc --wrap=host_listen --wrap=dsdn_follow_engine
   --wrap=dsdn_follow_attestable --wrap=dsdn_report_contradicts --wrap=dsdn_token_price
   --wrap=dsdn_witness_member --wrap=dsdn_carry_next --wrap=host_run --wrap=dsdn_witness_stats
   --wrap=dsdn_witness_saw --wrap=dsdn_carry_release --wrap=dsdn_exchange_take --wrap=disputes_step */
/* The callbacks of the validator service, without a log or sockets. */
#include "tests/support/chain_util.h"

#include "log/key_file.h"
#include "net/service.h"
#include "roles/economy/queries.h"
#include "products/network/validator/private.h"
#include "sinks/validator/report.h"
#include "tests/services/stubs.h"

static const struct service *service;
static struct chain chain;
static struct validator v;
static struct path dir, key;
static struct validator_options options;
static struct {
    bool credential, joined;
    int answers;
} t;

STUB(bool, dsdn_service_credential, (const char *path), t.credential)
STUB(int, host_open_log, (struct host * h, struct dsdn_shelf *shelf, ERROR), strcpy(h->shared_listen, "*:7"),
     strcpy(h->shared_http, "127.0.0.1:7"), h->p2p = t.joined ? (void *)&v : NULL, DSDN_OK)
STUB(int, post_open_beside, (struct post * p, struct post *first, ERROR), DSDN_OK)
STUB(int, host_listen_rpc,
     (struct host * h, const struct dsdn_sign_key *own, const char *address, struct dsdn_carry_options o,
      struct dsdn_carry **c, uint16_t *port, ERROR),
     called("%s", address), DSDN_OK)
STUB(int, host_listen,
     (struct host * h, const char *option, const char *address, const struct dsdn_route *routes, bool proxy,
      ERROR),
     called("%s %d", address, proxy), DSDN_E_LOCKED)
STUB(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * f), chain.log.engine)
STUB(bool, dsdn_follow_attestable, (const struct dsdn_follow *f, uint64_t *sequence, uint8_t root[32]),
     *sequence = 9, true)
STUB(bool, dsdn_report_contradicts,
     (const struct dsdn_state *s, const uint8_t id[32], const struct dsdn_declared *own), own->sequence == 9)
STUB(enum dsdn_price_source, dsdn_token_price, (const struct dsdn_state *s, uint64_t *price), *price = 1,
     DSDN_PRICE_FRESH)
STUB_VOID(dsdn_witness_stats, (const struct dsdn_witness *w, struct dsdn_witness_stats *stats),
          memset(stats, 0, sizeof *stats))
STUB(bool, dsdn_witness_member, (const struct dsdn_witness *w, uint32_t *set), false)
STEP_VOID(dsdn_witness_saw, struct dsdn_witness *w, const uint8_t *bytes, size_t len)
STUB(bool, dsdn_carry_next, (struct dsdn_carry * c, struct dsdn_carry_in *in),
     in->what = t.answers == 1 ? DSDN_CARRY_LOST : DSDN_CARRY_ANSWER, t.answers &&t.answers--)
STUB_VOID(dsdn_carry_release, (struct dsdn_carry * c, struct dsdn_carry_in *in), called("release"))
STUB_VOID(dsdn_exchange_take, (struct dsdn_exchange * x, const struct dsdn_carry_in *in, uint64_t now_ms),
          called("take"))
STEP_VOID(disputes_step, struct validator *p)

INSTEAD(int, host_run, (const struct service *own, struct host *h, const struct host_options *o, ERROR))
{
    service = own;
    h->options = o;
    int rc = service->open(h, why);
    service->close(h);
    peering_free(&h->peering);
    return rc;
}

static int set_up(void **unused)
{
    reset_stubs();
    memset(&v, 0, sizeof v);
    v.host = &v.own;
    memset(&t, 0, sizeof t);
    chain_open(&chain, &(struct chain_options){.version = 4});
    dir = scratch_make(), key = sub(&dir, "key");
    options = (struct validator_options){.host.data = dir.text, .key = key.text};
    assert_int_equal(dsdn_key_file_make(key.text, &v.key, NULL), 0);
    assert_int_equal(validator_run(&options, NULL), DSDN_E_LOCKED);
    assert_calls("127.0.0.1:45860 127.0.0.1:45861 0");
    return 0;
}

static int tear_down(void **unused)
{
    dsdn_text_free(fresh_text());
    scratch_remove(&dir);
    chain_close(&chain);
    return 0;
}

static void only_a_credential_may_be_readable_and_peers_share_their_port(void **unused)
{
    assert_int_equal(chmod(key.text, 0644), 0);
    assert_true(validator_run(&options, NULL) && !*calls);
    t.credential = t.joined = options.proxy = true;
    assert_int_equal(validator_run(&options, NULL), DSDN_E_LOCKED);
    assert_calls("*:7 127.0.0.1:7 1");
}

static void answers_go_to_disputes_and_a_failed_witness_stops_it(void **unused)
{
    struct dsdn_error error;
    t.answers = 2, v.failed.code = DSDN_E_IO, v.witness = (void *)&v;
    service->height(&v, &(struct dsdn_da_height){.blobs = &(struct dsdn_da_blob){.len = 9}, .blob_cnt = 1});
    assert_int_equal(service->io(&v, &error), DSDN_E_IO);
    assert_calls("take release take release disputes_step");
}

static void a_stranger_is_ready_where_validators_have_no_duties(void **unused)
{
    for (int64_t duty_ms = 0; duty_ms < 2; duty_ms++) {
        struct health h = {.code = NULL};
        chain_set(&chain, "duty_ms", duty_ms);
        service->health(&v, &h, true);
        assert_string_equal(h.code ? h.code : "", duty_ms ? "NO_MEMBER" : "");
    }
}

static void metrics_leave_out_removed_validators(void **unused)
{
    struct dsdn_state *s = chain_state(&chain);
    struct dsdn_text *text = fresh_text();
    for (int person = ALICE; person <= BOB; person++) {
        ADD_ROW(s, dsdn_sys, validator, key_bytes(&chain, person))->status = DSDN_VALIDATOR_ACTIVE;
        dsdn_state_settle(s);
    }
    dsdn_sys_validator_erase(s, 0);
    chain_set(&chain, "validator_epoch_ms", 0);
    chain_set(&chain, "tariff_mode", 1);
    v.own.has_state = true;
    service->metrics(&v, text);
    assert_has(text->bytes, "\ndsdn_validator_count 1\n");
    assert_has(text->bytes, "\ndsdn_epoch 0\n");
    assert_has(text->bytes, "\ndsdn_token_price_stale 0\n");
    assert_has(text->bytes, "root_differs{validator='%s'} 1\n", hex_of(key_bytes(&chain, BOB)));
    assert_int_equal(count_in(text->bytes, "root_differs{"), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_a_credential_may_be_readable_and_peers_share_their_port),
        TEST(answers_go_to_disputes_and_a_failed_witness_stops_it),
        TEST(a_stranger_is_ready_where_validators_have_no_duties),
        TEST(metrics_leave_out_removed_validators),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
