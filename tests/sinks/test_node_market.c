/* A node keeps its offer in the order book up to date, and confirms or refutes the matrix results that it keeps. */
#include "roles/protocol.h"
#include "tests/support/matrix_util.h"
#include "tests/support/node_hosts.h"

#include "roles/book/queries.h"
#include "roles/matrix/queries.h"

static struct host host;

static int setup(void **unused)
{
    (void)unused;
    matrix_open();
    dsdn_sys_head_edit(chain_state(&chain), 0)->version = DSDN_PROTOCOL_NEWEST;
    chain_set(&chain, "liveness_timeout_ms", 1ll << 40);
    return 0;
}

static int teardown(void **unused)
{
    (void)unused;
    finish(&host);
    return 0;
}

static void open_node(int node)
{
    host_open(&host, node, 1, false, false, false);
    host.options.computes = 4;
    host.options.compute_mb = DSDN_BOOK_MEMORY_MB;
    host.options.programs = true;
    restart(&host);
}

/* Returns the number of workloads that the node asked to run. */
static uint32_t run_until_idle(void)
{
    uint32_t runs = 0;
    for (int i = 0; i < 4; i++) {
        runs += step(&host, chain.time_ms).runs;
        batch(&host, 1);
    }
    return runs;
}

/* ---- offers ---- */

/* The book has exactly the offer of the policy. */
static const struct dsdn_row_quote *offer_after_restart(struct dsdn_node_offer policy)
{
    const struct dsdn_state *s = chain_state(&chain);
    struct dsdn_walk walk;
    host.options.offer = policy;
    restart(&host);
    run_until_idle();
    assert_int_equal(s->tables[dsdn_TABLE_quote].live_cnt, policy.price != 0);
    if (!policy.price) return NULL;
    dsdn_quotes_of_owner(&walk, s, key_bytes(&chain, NODE_0));
    const struct dsdn_row_quote *q = dsdn_quote_at(s, dsdn_walk_next(&walk));
    assert_int_equal(q->price, policy.price);
    assert_int_equal(q->hours, policy.hours);
    assert_int_equal(q->slots, policy.slots);
    assert_int_equal(q->tier, policy.tier);
    assert_int_equal(q->programs, policy.programs);
    return q;
}

static void assert_images_after(enum dsdn_node_images ability, bool declared)
{
    dsdn_node_runs_images(host.node, ability);
    run_until_idle();
    const struct dsdn_row_seller *seller = dsdn_seller_of(chain_state(&chain), key_bytes(&chain, NODE_0));
    assert_int_equal(worker_row(NODE_0)->programs, declared ? DSDN_PROGRAMS_IMAGES : DSDN_PROGRAMS_LINUX);
    assert_int_equal(seller ? seller->images : 0, declared ? 2 : 0);
    assert_int_equal(chain_state(&chain)->tables[dsdn_TABLE_quote].live_cnt, 1); /* with or without images */
}

static void images_are_offered_from_protocol_6_on_while_the_self_test_passes(void **unused)
{
    (void)unused;
    open_node(NODE_0);
    host.options.offer = (struct dsdn_node_offer){.price = TOKEN, .hours = 24, .slots = 2, .images = true};
    restart(&host);
    assert_images_after(DSDN_NODE_IMAGES_CHECKING, false);
    assert_images_after(DSDN_NODE_IMAGES_YES, true);
    restart(&host);
    assert_images_after(DSDN_NODE_IMAGES_CHECKING, true);
    assert_images_after(DSDN_NODE_IMAGES_NO, false);
}

static void a_change_of_any_one_term_replaces_the_offer(void **unused)
{
    (void)unused;
    struct dsdn_node_offer policy = {.price = TOKEN, .hours = 24, .slots = 2, .tier = DSDN_TIER_GOLD};
    open_node(NODE_0);
    uint64_t ordinal = offer_after_restart(policy)->ordinal;
    assert_int_equal(offer_after_restart(policy)->ordinal, ordinal);
    policy.price++, offer_after_restart(policy);
    policy.hours = 168, offer_after_restart(policy);
    policy.slots++, offer_after_restart(policy);
    policy.tier = DSDN_TIER_BRONZE, offer_after_restart(policy);
    policy.programs = true, offer_after_restart(policy);
    policy.price = 0, offer_after_restart(policy);
}

/* ---- renewals ---- */

static const uint8_t no_key[32];

/* The price of the node's running contract after an hour with this --offer-price, or 0 if it has none. */
static uint64_t price_an_hour_later(uint64_t offered)
{
    struct dsdn_walk walk;
    host.options.offer.price = offered;
    restart(&host);
    for (int i = 0; i < 12; i++) {
        run_until_idle();
        chain_event(&chain, NODE_0, dsdn_EVENT_node_heartbeat, &(struct dsdn_ev_node_heartbeat){key_bytes(&chain, NODE_0), 0, no_key});
        matrix_pass(300000);
    }
    dsdn_contracts_of_node(&walk, chain_state(&chain), key_bytes(&chain, NODE_0));
    const struct dsdn_row_contract *k = dsdn_contract_at(chain_state(&chain), dsdn_walk_next(&walk));
    return k->state == DSDN_CONTRACT_RUNNING ? k->price : 0;
}

static void sell_one_slot(void)
{
    open_node(NODE_0);
    offer_after_restart((struct dsdn_node_offer){.price = TOKEN, .hours = 1, .slots = 1});
}

static dsdn_outcome renew(const uint8_t contract[32])
{
    const struct dsdn_ev_renewal_set e = {
        .id = no_key, .limit = {0, 50 * TOKEN}, .price = {0, 3 * TOKEN}, .slots = 1, .hours = 1, .contract = contract};
    return chain_event(&chain, BOB, dsdn_EVENT_renewal_set, &e);
}

static void a_renewal_follows_the_price_and_ends_with_the_offer(void **unused)
{
    (void)unused;
    sell_one_slot();
    gives(OK, renew(no_key));
    assert_int_equal(price_an_hour_later(TOKEN), TOKEN);
    assert_int_equal(price_an_hour_later(2 * TOKEN), 2 * TOKEN);
    assert_int_equal(price_an_hour_later(0), 0);
    assert_int_equal(dsdn_renewal_at(chain_state(&chain), 0)->bought, 3);
}

static void a_contract_at_an_old_price_cannot_get_a_renewal(void **unused)
{
    (void)unused;
    uint8_t contract[32];
    const struct dsdn_ev_order_posted order = {.id = no_key, .slots = 1, .hours = 1, .price = {0, TOKEN}, .node = no_key};
    sell_one_slot();
    gives(OK, chain_event(&chain, BOB, dsdn_EVENT_order_posted, &order));
    run_until_idle();
    assert_false(dsdn_contract_at(chain_state(&chain), 0)->declined);
    host.options.offer.price++;
    restart(&host);
    run_until_idle();
    memcpy(contract, dsdn_contract_at(chain_state(&chain), 0)->contract, 32);
    gives(DSDN_RESULT(CONFLICT), renew(contract));
}

/* ---- matrix results ---- */

enum { WRONG_ROW = 2, WRONG_COLUMN = 5 }; /* off the diagonal, so that the two cannot be confused */

/* A keeper checks another node's result.  Returns the state of the workload after that. */
static uint8_t state_after_check(bool wrong)
{
    static uint8_t proof[8 + DSDN_REFUTATION_MAX];
    struct dsdn_node_computed checked = {.failed = 0};
    const uint8_t *key = checked.workload;
    struct product p = product_new(7, 30, 9);
    product_compute(&p);
    product_store(&p);
    p.c[4 * (WRONG_ROW * p.sides.n + WRONG_COLUMN)] ^= wrong;
    int worker = product_start(&p, checked.workload);
    matrix_pass(1000);
    gives(OK, product_commit(worker, key, p.c, product_len(&p)));
    matrix_pass(60000);
    open_node(worker == NODE_0 ? NODE_0 + 1 : NODE_0);
    assert_int_equal(run_until_idle(), 1);

    dsdn_store32(proof, WRONG_ROW);
    dsdn_store32(proof + 4, WRONG_COLUMN);
    uint32_t len = dsdn_refutation_build(&(struct dsdn_matrices){p.sides, p.a, p.bt, p.c}, WRONG_ROW, WRONG_COLUMN, proof + 8);
    if (wrong) dsdn_node_proved(host.node, key, (struct dsdn_view){proof, 8 + len});
    dsdn_matrix_root(p.c, product_len(&p), checked.output_hash);
    product_free(&p);
    dsdn_node_computed(host.node, &checked, chain.time_ms);
    assert_int_equal(run_until_idle(), 0);
    assert_int_equal(dsdn_matrix_task_of(chain_state(&chain), key)->stage == DSDN_MATRIX_HELD, !wrong);
    return work(key)->state;
}

static void a_keeper_confirms_a_right_result(void **unused)
{
    (void)unused;
    assert_int_equal(state_after_check(false), DSDN_WORK_DONE);
}

static void a_keeper_refutes_the_entry_that_it_found(void **unused)
{
    (void)unused;
    assert_int_equal(state_after_check(true), DSDN_WORK_FAILED);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {TEST(a_change_of_any_one_term_replaces_the_offer), TEST(a_keeper_confirms_a_right_result),
                                       TEST(a_keeper_refutes_the_entry_that_it_found),
                                       TEST(a_renewal_follows_the_price_and_ends_with_the_offer),
                                       TEST(a_contract_at_an_old_price_cannot_get_a_renewal),
                                       TEST(images_are_offered_from_protocol_6_on_while_the_self_test_passes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
