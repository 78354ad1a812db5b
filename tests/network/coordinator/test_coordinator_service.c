/* link: --wrap=clock_ticks --wrap=clock_time --wrap=coordinator_open --wrap=host_open_jobs
   --wrap=dsdn_engine_state --wrap=dsdn_self_dealing_suspicion --wrap=host_run --wrap=coordinator_close
   --wrap=host_announce */
/* Runs of the coordinator service without a log: without HTTP, over a switch to a checkpoint, and with
 * suspicious receipts. */
#include "tests/services/stubs.h"

#include "roles/dsdn.h"
#include "roles/receipts/suspicion.h"
#include "products/network/coordinator/api.h"
#include "products/network/coordinator/receipts.h"

static struct coordinator_options options;
static const char *relation;

STUB(int, coordinator_open, (struct coordinator * c, ERROR),
     called("open %d %d", (int)c->seq.header.height, (int)c->seq.host.generation), DSDN_OK)
STUB_VOID(coordinator_close, (struct coordinator * c), (void)c)
STUB(int, host_open_jobs, (struct host * h, uint32_t threads, ERROR), DSDN_OK)
STUB_VOID(host_announce, (struct host * h, const char *members, ...),
          assert_string_equal(members, "\"listening\":null"))
STUB(const struct dsdn_state *, dsdn_engine_state, (const struct dsdn_engine *e), NULL)
STUB(const char *, dsdn_self_dealing_suspicion,
     (const struct dsdn_state *s, const uint8_t node[32], const uint8_t payer[32]),
     *node == 2 && *payer == 3 ? relation : NULL)

/* The first run ends with a switch to a checkpoint at height 5. */
INSTEAD(int, host_run, (const struct service *service, struct host *h, const struct host_options *o, ERROR))
{
    assert_false(h->reopen);
    service->applied(h, NULL, NULL); /* the log is opened before the pool */
    int rc = service->open(h, why);
    h->follower.join.header.height = 5;
    h->reopen = !rc && !h->generation++;
    service->close(h);
    return rc;
}

static int set_up(void **unused)
{
    reset_stubs();
    options = (struct coordinator_options){.listen = NULL};
    return 0;
}

static int tear_down(void **unused)
{
    dsdn_text_free(fresh_text());
    return 0;
}

static void the_header_and_the_generation_outlast_a_switch(void **unused)
{
    assert_int_equal(coordinator_run(&options, NULL), 0);
    assert_calls("open 0 0 open 5 1");
    options.once = fresh_text();
    assert_int_equal(coordinator_run(&options, NULL), DSDN_E_INTERRUPTED);
    options.host.tls_cert = "cert.pem";
    assert_int_equal(coordinator_run(&options, NULL), DSDN_E_USAGE);
}

static void standard_input_is_not_closed(void **unused)
{
    struct intake in;
    int flags = fcntl(STDIN_FILENO, F_GETFD);
    assert_true(!intake_open(&in, "-", NULL) && in.fd == STDIN_FILENO);
    assert_string_equal(in.name, "standard input");
    intake_close(&in);
    assert_true(in.fd == -1 && fcntl(STDIN_FILENO, F_GETFD) == flags);
}

static void an_accepted_receipt_between_related_keys_is_an_alert(void **unused)
{
    static struct coordinator c;
    uint8_t payload[1024] = {0};
    struct dsdn_ev_receipt_signed e;
    struct dsdn_op op = {.payload = payload, .event = dsdn_EVENT_receipt_signed, .version = 1};
    while (!dsdn_decode_receipt_signed(payload, payload + op.len, 1, &e))
        assert_true(++op.len < sizeof payload);
    payload[e.receipt - payload] = 1, payload[e.node - payload] = 2, payload[e.payer - payload] = 3;
    c.seq.lines = noted_lines();
    for (int i = 0; i < 4; i++) {
        dsdn_outcome outcome = i == 0 ? DSDN_OUTCOME_DUPLICATE : DSDN_OUTCOME_OK;
        c.seq.host.has_state = i != 1, relation = i == 2 ? NULL : "related";
        receipts_applied(&c, NULL, &(struct dsdn_prepared){.ops = &op, .op_cnt = 1, .outcomes = &outcome});
        assert_int_equal(c.self_dealing, i == 3);
    }
    assert_has(said, "(related): receipt 01%062d, node 02%014d, payer 03", 0, 0);
    c.seq.key.public_key[0] = 9;
    assert_false(receipts_sign(&c, &e)); /* it names another group */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_header_and_the_generation_outlast_a_switch),
        TEST(standard_input_is_not_closed),
        TEST(an_accepted_receipt_between_related_keys_is_an_alert),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
