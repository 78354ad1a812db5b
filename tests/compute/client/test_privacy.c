/* link: dsdn_wallet --wrap=agent_open_transfers --wrap=dsdn_client_fetch --wrap=dsdn_client_push --wrap=client_probe_nodes
 --wrap=client_probe_refuses --wrap=client_upload_for_workload --wrap=dsdn_program_load --wrap=dsdn_program_check_processor
 --wrap=dsdn_program_run --wrap=dsdn_program_end
 --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply --wrap=follower_open --wrap=follower_close
 --wrap=follower_catch_up --wrap=follower_turn --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync
 --wrap=dsdn_follow_store --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end */
/* Who can read a private run, what its slot costs, and when the user is asked; against the reducers. */
#include "tests/support/workload_rig.h"

#include "products/compute/client/work/audience.h"
#include "products/compute/client/work/privacy.h"
#include "products/compute/wasi/format.h"
#include "products/compute/images/sealing.h"

enum { SLOT_PRICE = TOKEN / 20 };

static struct privacy privacy;
static struct work_terms terms;
static char names[NODES][65];
static int question_cnt;
static uint32_t node_cnt; /* --nodes */

#define ON(...)                                                                                              \
    .on = (const char *[]){__VA_ARGS__}, .on_cnt = sizeof((const char *[]){__VA_ARGS__}) / sizeof(char *)
#define PLAN(fee, ...) plan((struct privacy){__VA_ARGS__}, fee)

static bool agree(const char *question)
{
    assert_has(question, "could read the code, the secrets and the data of this run");
    return ++question_cnt;
}

static bool decline(const char *question)
{
    return !agree(question);
}

static int set_up_workers(void **unused)
{
    int rc = set_up(unused);
    node_cnt = 0;
    for (int i = 0; i < NODES; i++) {
        struct dsdn_ev_worker_declared e = rent_worker(&chain, NODE_0 + i);
        e.images = 1;
        rig_event(NODE_0 + i, dsdn_EVENT_worker_declared, &e);
        dsdn_hex_encode(rig_key(NODE_0 + i), 32, names[i]);
    }
    return rc;
}

static void offer(int node, uint64_t price)
{
    const struct dsdn_ev_offer_posted e = {.id = rig_key(node),
                                           .slots = 3,
                                           .hours = 24,
                                           .price = {0, price},
                                           .expiry = chain.time_ms + 2 * HOUR_MS,
                                           .images = 1};
    rig_event(node, dsdn_EVENT_offer_posted, &e);
}

/* All steps of a submission that concern privacy. */
static int plan(struct privacy request, uint64_t fee)
{
    static const struct dsdn_image_manifest manifest = {
        .entrypoint = {"true"}, .layers = {{.size = DSDN_LAYER_BLOCK}}, .layer_cnt = 1};
    struct dsdn_run_options options = {.struct_size = sizeof options, .max_fee = fee, .nodes = node_cnt};
    uint8_t *bytes;
    privacy = request;
    terms = (struct work_terms){.privacy = &privacy};
    succeeds(dsdn_image_manifest_write(&manifest, &bytes, &options.program_len, no_error()));
    options.program_bytes = bytes;
    succeeds(load(&options));
    job.parts[JOB_PROGRAM].owned = bytes;
    succeeds(client_job_limit_image(&job, DSDN_IMAGE_PREFERS_FAST, no_error()));
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    int rc = client_privacy_plan(rig.client, &job, &terms, no_error());
    if (!rc) client_privacy_bind(&privacy, &job);
    return agent_end(rig.client, rc ? rc : client_privacy_contract(rig.client, &job, &terms, no_error()));
}

static uint32_t contract_cnt(void)
{
    return rig_state()->tables[dsdn_TABLE_contract].live_cnt;
}

static void every_part_is_locked_and_no_hash_repeats(void **unused)
{
    (void)unused;
    enum { AT_SEED = DSDN_PRIVATE_HEADER + offsetof(struct dsdn_wasi_envelope_header, seed) };
    uint8_t secret[32], seed[32];
    succeeds(PLAN(0, ON("any")));
    const struct dsdn_workload_ids ids = job.ids;
    const struct privacy first = privacy;
    memcpy(seed, job.workload.input.bytes + AT_SEED, 32);
    succeeds(PLAN(0, ON("any")));
    assert_has(rig.notices, "operators of these nodes can read it");
    for (int part = 0; part < JOB_PARTS; part++) {
        const struct dsdn_put_options put = client_job_upload_options(&job, part);
        assert_true(!put.is_public && put.reader_cnt == NODES);
    }
    assert_memory_not_equal(job.ids.input_hash, ids.input_hash, 32);
    assert_false(dsdn_zero32(job.image->manifest.secret) || contract_cnt());
    succeeds(dsdn_private_header_read(&job.parts[JOB_INPUT].bytes, privacy.workload,
                                      job.parts[JOB_PROGRAM].bytes, secret, no_error()));
    assert_memory_not_equal(secret, first.secret, 32);
    assert_memory_not_equal(seed, job.workload.input.bytes + AT_SEED, 32);
}

static unsigned readers(void)
{
    unsigned set = 0;
    for (uint32_t i = 0; i < job.reader_cnt; i++)
        for (int n = 0; n < NODES; n++) set |= (unsigned)dsdn_equal32(job.readers + 32 * i, rig_key(NODE_0 + n)) << n;
    return set;
}

static void a_stranger_needs_an_answer_which_is_remembered(void **unused)
{
    (void)unused;
    recommend_only(0);
    offer(NODE_0, SLOT_PRICE);
    offer(NODE_0 + 1, 2 * SLOT_PRICE);
    fails(USAGE, "--on OPERATOR", PLAN(0, .ask = NULL));
    fails(USAGE, "--on OPERATOR", PLAN(0, ON("recommended"), .ask = agree));
    fails(INTERRUPTED, "nothing was sent", PLAN(0, .ask = decline));
    assert_int_equal(contract_cnt(), 0);
    succeeds(PLAN(0, ON(names[1]), .ask = decline));
    succeeds(PLAN(0, ON("any"), .ask = decline));
    fails(USAGE, "--on OPERATOR", PLAN(0, .ask = NULL)); /* neither of those is remembered */
    chain_at(&chain, chain.time_ms + 61 * MINUTE_MS);
    succeeds(PLAN(0, .ask = agree));
    assert_int_equal(readers(), 0b001);
    succeeds(PLAN(0, .ask = NULL));
    assert_int_equal(readers(), 0b001);
    assert_int_equal(question_cnt, 2);
}

static void only_chosen_operators_are_drawn(void **unused)
{
    (void)unused;
    recommend_only(0b111);
    succeeds(PLAN(0, .ask = NULL));
    assert_int_equal(readers(), 0b111);
    recommend_only(0b101);
    for (int round = 0; round < 20; round++) {
        struct dsdn_row_workload w;
        struct draw_nodes drawn;
        succeeds(PLAN(0, .ask = NULL));
        assert_true(readers() == 0b101 && job.asks.replicas == 2 && !contract_cnt());
        w = job.asks;
        memcpy(w.submitter, rig_key(BOB), 32);
        dsdn_work_key(w.submitter, privacy.name, w.workload);
        succeeds(client_draw_nodes(rig_state(), &w, chain.time_ms, &(struct draw_prober){}, &drawn, no_error()));
        assert_memory_equal(drawn.ids, job.readers, 2 * 32);
    }
    node_cnt = 2;
    succeeds(PLAN(0, ON(names[1], names[2])));
    assert_int_equal(readers(), 0b110);
    fails(USAGE, "needs 2 nodes of different operators", PLAN(0, ON(names[1])));
    node_cnt = 3;
    fails(USAGE, "needs 3 nodes of different operators", PLAN(0, .ask = NULL));
}

static void a_single_chosen_operator_gets_it_although_a_stranger_is_cheaper(void **unused)
{
    (void)unused;
    recommend_only(0b010);
    offer(NODE_0, SLOT_PRICE);
    succeeds(PLAN(0, ON(names[0]))); /* this slot is not reused either */
    fails(INCOMPLETE, "no node of a recommended or chosen operator", PLAN(0, .ask = NULL));
    offer(NODE_0 + 1, 2 * SLOT_PRICE);
    succeeds(PLAN(0, .ask = NULL));
    assert_true(readers() == 0b010 && job.asks.replicas == 1);
    assert_has(rig.notices, "so one node runs it");
    char operator[65];
    dsdn_hex_encode(client_consent_operator_of(rig.client, rig_key(NODE_0)), 32, operator);
    succeeds(PLAN(0, ON(operator)));
    assert_int_equal(readers(), 0b001);
}

static void a_submission_needs_exactly_one_audience(void **unused)
{
    (void)unused;
    const uint64_t nonce = nonce_of(BOB);
    struct dsdn_run_options options = *PROGRAM("any bytes", .is_public = false);
    fails(USAGE, "needs is_public", dsdn_run_workload(rig.client, &options, key, no_error()));
    fails(USAGE, "needs is_public", client_run_on_terms(rig.client, &options, &(struct work_terms){.privacy = NULL}, key, no_error()));
    succeeds(client_audience_may_read(&options, "b", true, no_error()));
    succeeds(client_audience_may_write(&options, "b", true, no_error()));
    fails(USAGE, "the bucket b is public", client_audience_may_write(&options, "b", false, no_error()));
    options.is_public = options.allow_secrets = true;
    fails(USAGE, "both public and private", client_run_on_terms(rig.client, &options, &(struct work_terms){.privacy = &privacy}, key, no_error()));
    fails(USAGE, "the bucket b is private", client_audience_may_read(&options, "b", true, no_error()));
    succeeds(client_audience_may_read(&options, "b", false, no_error()));
    succeeds(client_audience_may_write(&options, "b", false, no_error()));
    assert_true(nodes.upload_cnt == 0 && nonce_of(BOB) == nonce);
}

static void a_slot_is_reused_while_it_lasts_unless_it_is_for_something_else(void **unused)
{
    (void)unused;
    offer(NODE_0 + 1, SLOT_PRICE);
    const struct dsdn_ev_order_posted for_service = {.id = rig_key(BOB),
                                                     .slots = 1,
                                                     .hours = 24,
                                                     .price = {0, SLOT_PRICE},
                                                     .node = rig_key(NODE_0 + 1),
                                                     .images = 1};
    rig_event(BOB, dsdn_EVENT_order_posted, &for_service);
    for (int round = 0; round < 3; round++) {
        succeeds(PLAN(0, ON(names[0], names[1])));
        assert_int_equal(contract_cnt(), round < 2 ? 2 : 3);
        assert_int_equal(privacy.contract_price, round == 1 ? 0 : SLOT_PRICE);
        assert_true(job.reader_cnt == 1 && job.asks.replicas == 1 &&
                    dsdn_equal32(job.readers, rig_key(NODE_0 + 1)));
        assert_int_equal(dsdn_contract_running(rig_state(), terms.contract_key)->hours, 1);
        chain_at(&chain, chain.time_ms + 26 * MINUTE_MS);
    }
}

static void a_dear_or_missing_slot_costs_nothing(void **unused)
{
    (void)unused;
    offer(NODE_0, 50 * TOKEN);
    declare_worker(NODE_0 + 2, true, 1, 512);
    fails(INCOMPLETE, "more than ten times the tariff", PLAN(0, ON(names[0])));
    fails(INCOMPLETE, "more than --fee", PLAN(50 * TOKEN - 1, ON(names[0])));
    fails(INCOMPLETE, "has no slot", PLAN(0, ON(names[1])));
    fails(INCOMPLETE, "does not run images", PLAN(0, ON(names[2])));
    fails(USAGE, "cannot be combined", PLAN(0, ON(names[0], "any")));
    assert_int_equal(contract_cnt(), 0);
    rig_transfer(ALICE, rig_key(BOB), 50 * TOKEN);
    succeeds(PLAN(50 * TOKEN, ON(names[0])));
}

static void the_slot_lasts_for_a_throttled_transfer(void **unused)
{
    (void)unused;
    offer(NODE_0, SLOT_PRICE);
    succeeds(PLAN(0, ON(names[0])));
    job.image->manifest.layers[job.image->manifest.layer_cnt++].size = 1500000000;
    assert_int_equal(client_job_transfer_ms(&job, rig.client), 0);
    chain_set(&chain, "network_price", 20000000);
    assert_int_equal(client_job_transfer_ms(&job, rig.client), 0);
    rig.client->options.read_budget = DSDN_READ_BUDGET_NONE;
    assert_int_equal(client_job_transfer_ms(&job, rig.client), 20 * MINUTE_MS);
    privacy.readers.cnt = 0;
    succeeds(client_privacy_choose_seller(rig.client, &job, &(struct consent){.any = true}, &privacy, no_error()));
    assert_int_equal(privacy.contract_price, 2 * SLOT_PRICE);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up_workers, tear_down)
    const struct CMUnitTest tests[] = {
        CASE(every_part_is_locked_and_no_hash_repeats), CASE(a_stranger_needs_an_answer_which_is_remembered), CASE(only_chosen_operators_are_drawn),
        CASE(a_single_chosen_operator_gets_it_although_a_stranger_is_cheaper), CASE(a_submission_needs_exactly_one_audience),
        CASE(a_slot_is_reused_while_it_lasts_unless_it_is_for_something_else),
        CASE(a_dear_or_missing_slot_costs_nothing), CASE(the_slot_lasts_for_a_throttled_transfer)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
