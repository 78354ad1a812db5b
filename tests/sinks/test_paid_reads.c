/* A node's credits, its queue of unpaid reads, and the reads that are exempt. */
#include "tests/support/rent_util.h"

#include "roles/book/queries.h"
#include "roles/work/queries.h"
#include "sinks/node/credits.h"
#include "sinks/node/duty_read.h"
#include "sinks/node/throttle.h"
#include "sinks/transfer/credit.h"

enum { GIB = 1 << 30, GIB_PRICE = 20000000, LEAF = 256 << 10 };

static struct chain chain;
static struct dsdn_credits credits;

static int set_up(void **unused)
{
    (void)unused;
    rent_open(&chain, (struct chain_options){.version = 6});
    chain_set(&chain, "network_price", GIB_PRICE);
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    dsdn_credits_free(&credits);
    chain_close(&chain);
    return 0;
}

static const uint8_t *key(int person)
{
    return key_bytes(&chain, person);
}

/* Returns BOB's credit. */
static int64_t apply_last_batch(void)
{
    (void)dsdn_credits_applied(&credits, chain_state(&chain), &chain.log.prepared, key(NODE_0));
    return dsdn_credits_of(&credits, key(BOB));
}

static dsdn_outcome pay(int node, uint64_t units)
{
    return chain_event(
        &chain, BOB, dsdn_EVENT_transfer,
        &(struct dsdn_ev_transfer){.to = key(node), .amount = {0, units}, .max_fee = {0, TOKEN}});
}

static void restart(void)
{
    struct dsdn_buffer file = {.len = 0};
    assert_int_equal(dsdn_credits_encode(&credits, &file, NULL), 0);
    dsdn_credits_free(&credits);
    assert_int_equal(dsdn_credits_decode(&credits, (struct dsdn_view){file.bytes, file.len - 1}, NULL),
                     DSDN_E_CHECKSUM);
    assert_int_equal(dsdn_credits_decode(&credits, (struct dsdn_view){file.bytes, file.len}, NULL), 0);
    dsdn_buffer_free(&file);
}

static bool is_allowed(const uint8_t account[32], uint64_t now_ms)
{
    return dsdn_credits_allow(&credits, chain_state(&chain), account, now_ms);
}

static void reads_need_the_protocol_and_a_real_price(void **unused)
{
    (void)unused;
    assert_int_equal(dsdn_read_price(chain_state(&chain)), GIB_PRICE);
    chain_set(&chain, "network_price", DSDN_READ_PRICE_MIN - 1);
    assert_int_equal(dsdn_read_price(chain_state(&chain)), 0);
    chain_close(&chain);
    rent_open(&chain, (struct chain_options){.version = 5});
    chain_set(&chain, "network_price", GIB_PRICE);
    assert_int_equal(dsdn_read_price(chain_state(&chain)), 0);
}

static void a_payment_counts_once(void **unused)
{
    (void)unused;
    gives(DSDN_UNMET(BALANCE_TOO_LOW), pay(NODE_0, 2000 * TOKEN));
    assert_int_equal(apply_last_batch(), 0);
    gives(OK, pay(NODE_0 + 1, GIB_PRICE));
    assert_int_equal(apply_last_batch(), 0);
    gives(OK, pay(NODE_0, GIB_PRICE));
    assert_int_equal(apply_last_batch(), GIB);
    dsdn_credits_charge(&credits, key(BOB), LEAF);
    for (uint64_t final = 0; final < 2; final++) {
        dsdn_credits_settle(&credits, chain.log.prepared.batch.header.sequence + final);
        restart();
        assert_int_equal(apply_last_batch(), GIB - LEAF);
    }
}

static void a_rollback_takes_a_payment_back(void **unused)
{
    gives(OK, pay(NODE_0, GIB_PRICE));
    assert_int_equal(apply_last_batch(), GIB);
    restart();
    chain_close(&chain);
    set_up(unused);
    chain_apply(&chain);
    assert_int_equal(apply_last_batch(), 0);
    gives(OK, pay(NODE_0, GIB_PRICE));
    assert_int_equal(apply_last_batch(), GIB);
}

static void advances_are_bounded(void **unused)
{
    uint8_t account[32];
    (void)unused;
    made_key(0, account);
    assert_false(is_allowed(account, 0));
    while (is_allowed(key(BOB), 0)) dsdn_credits_charge(&credits, key(BOB), GIB);
    assert_int_equal(dsdn_credits_of(&credits, key(BOB)), -DSDN_ADVANCE_BYTES);
    gives(OK, pay(NODE_0, 9 * GIB_PRICE));
    assert_int_equal(apply_last_batch(), GIB);

    uint32_t debtors = 0;
    for (; is_allowed(key(ALICE), 0); dsdn_credits_charge(&credits, account, GIB))
        made_key(++debtors, account);
    assert_int_equal(debtors, DSDN_ADVANCES_A_DAY / GIB);
    assert_true(is_allowed(key(BOB), 0));
    assert_true(is_allowed(key(ALICE), 1000));
}

static void a_voucher_is_for_one_reader(void **unused)
{
    struct dsdn_voucher v;
    (void)unused;
    dsdn_voucher_sign(chain.log.genesis.hash, &chain.keys[BOB], key(CAROL), &v);
    assert_true(dsdn_voucher_valid(chain.log.genesis.hash, v.account, key(CAROL), v.signature));
    assert_false(dsdn_voucher_valid(chain.log.genesis.hash, v.account, key(DAVE), v.signature));
}

static void holders_and_workers_read_without_paying(void **unused)
{
    static struct file file;
    struct dsdn_state *s = chain_state(&chain);
    uint32_t exempt = 0;
    (void)unused;
    gives(OK, rent_pay(&chain, BOB, BOB, TOKEN));
    file_store(&chain, &file, BOB, 1, 2);
    for (int i = 0; i < NODES; i++) exempt += dsdn_read_is_duty(s, key(NODE_0 + i), 0);
    assert_int_equal(exempt, 2);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_workload], 1, NULL), 0);
    memcpy(dsdn_workload_edit(s, dsdn_workload_insert(s, key(DAVE)))->input, dsdn_object_at(s, 0)->object,
           32);
    for (int i = 0; i < NODES; i++) assert_true(dsdn_read_is_duty(s, key(NODE_0 + i), 0));
    assert_false(dsdn_read_is_duty(s, key(BOB), 0));
}

static void expect_customer(int node, const uint8_t *customer)
{
    const uint8_t *found = dsdn_read_customer(chain_state(&chain), key(node), 0);
    assert_true(customer ? found && dsdn_equal32(found, customer) : !found);
}

static void a_node_reads_only_for_those_who_have_hired_it(void **unused)
{
    static struct file layer, foreign;
    struct dsdn_state *s = chain_state(&chain);
    (void)unused;
    gives(OK, rent_pay(&chain, BOB, BOB, TOKEN));
    gives(OK, rent_pay(&chain, CAROL, CAROL, TOKEN));
    file_store(&chain, &layer, BOB, 1, 2);
    file_store(&chain, &foreign, CAROL, 1, 2);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_worker], 3, NULL), 0);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_workload], 1, NULL), 0);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_contract], 1, NULL), 0);
    for (int i = 0; i < 3; i++) (void)dsdn_worker_insert(s, key(NODE_0 + i));

    struct dsdn_row_workload *w = dsdn_workload_edit(s, dsdn_workload_insert(s, key(ALICE)));
    w->kind = DSDN_WORK_IMAGE;
    w->state = DSDN_WORK_ASSIGNED;
    memcpy(w->submitter, key(DAVE), 32);
    memcpy(w->node, key(NODE_0), 32);
    memcpy(w->awaited1, key(NODE_0 + 1), 32);
    memcpy(w->module, dsdn_object_at(s, 1)->object, 32);
    expect_customer(NODE_0, NULL); /* the manifest is another owner's */
    memcpy(w->module, dsdn_object_at(s, 0)->object, 32);
    expect_customer(NODE_0, key(DAVE));
    expect_customer(NODE_0 + 1, key(DAVE));
    expect_customer(NODE_0 + 2, NULL);
    w->state = DSDN_WORK_DONE;
    expect_customer(NODE_0, NULL);

    struct dsdn_row_contract *c = dsdn_contract_edit(s, dsdn_contract_insert(s, key(ALICE)));
    memcpy(c->node, key(NODE_0), 32);
    memcpy(c->buyer, key(CAROL), 32);
    expect_customer(NODE_0, NULL);
    memcpy(c->buyer, key(BOB), 32);
    expect_customer(NODE_0, key(BOB));
    expect_customer(NODE_0 + 1, NULL);
    c->state = DSDN_CONTRACT_FULFILLED;
    expect_customer(NODE_0, NULL);
}

static void networks_share_the_free_rate_and_a_newcomer_is_next(void **unused)
{
    enum { READERS = 4, RUN_MS = 100000, LEAVES = (RUN_MS + DSDN_THROTTLE_BURST_MS) * 1250 / LEAF };
    static struct dsdn_throttle t = {.mbit = 10};
    uint32_t served[READERS] = {0}, probe;
    (void)unused;
    for (uint64_t now_ms = 0; now_ms <= RUN_MS; now_ms += 100) {
        for (uint32_t i = 0; i < READERS; i++)
            while (dsdn_throttle_add(&t, (struct dsdn_throttled){&served[i], i != 0, i, LEAF})) continue;
        for (uint32_t *reader; (reader = dsdn_throttle_next(&t, now_ms));) ++*reader;
    }
    assert_in_range(served[0], LEAVES / 2 - 1, LEAVES / 2 + 1);
    for (int i = 1; i < READERS; i++) assert_in_range(served[i], LEAVES / 6 - 1, LEAVES / 6 + 1);
    assert_true(dsdn_throttle_add(&t, (struct dsdn_throttled){&probe, 2, READERS, LEAF}));
    assert_ptr_equal(dsdn_throttle_next(&t, RUN_MS + 1000), &probe);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(reads_need_the_protocol_and_a_real_price),
        TEST(a_payment_counts_once),
        TEST(a_rollback_takes_a_payment_back),
        TEST(advances_are_bounded),
        TEST(a_voucher_is_for_one_reader),
        TEST(holders_and_workers_read_without_paying),
        TEST(a_node_reads_only_for_those_who_have_hired_it),
        TEST(networks_share_the_free_rate_and_a_newcomer_is_next),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
