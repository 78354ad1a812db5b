/* link: dsdn_wallet --wrap=agent_open_transfers --wrap=dsdn_client_fetch --wrap=dsdn_client_push
 --wrap=dsdn_client_have --wrap=client_probe_nodes --wrap=client_probe_refuses
 --wrap=client_upload_for_workload --wrap=dsdn_program_load --wrap=dsdn_program_check_processor
 --wrap=dsdn_program_run --wrap=dsdn_program_end --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep
 --wrap=dsdn_engine_apply --wrap=follower_open --wrap=follower_close --wrap=follower_catch_up
 --wrap=follower_turn --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync
 --wrap=dsdn_follow_store --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end */
/* What the submitter of an image sees and pays when nodes disagree or decline, against the reducers. */
#include "tests/support/workload_rig.h"

#include "roles/wasm/machine.h"
#include "roles/work/failure.h"

INSTEAD(int, dsdn_client_have,
        (struct dsdn_client * c, const struct dsdn_fetch *ask, uint64_t now_ms, dsdn_transfer_id *id, ERROR))
{
    struct dsdn_have have = {.size = 0};
    (void)c, (void)now_ms, (void)id, (void)why;
    for (const struct served *s = nodes.served; s < nodes.served + nodes.served_cnt; s++)
        if (dsdn_equal32(s->key, ask->chunk) && dsdn_equal32(s->node, ask->nodes))
            have.size = (uint32_t)s->bytes.len;
    rig.client->out(rig.client->self, &(struct dsdn_client_out){.what = DSDN_CLIENT_DONE, .have = &have});
    return DSDN_OK;
}

static int prepare(const void *unused, struct job *j, struct dsdn_error *why)
{
    (void)unused;
    return client_job_limit_image(j, DSDN_IMAGE_PREFERS_FAST, why);
}

static uint32_t node_cnt; /* of the next runs; 0: the default */

static int submit(struct work_terms terms, uint32_t seconds)
{
    const struct dsdn_image_manifest manifest = {
        .entrypoint = {"true"},
        .layers = {{.object = {1}, .hash = {1}, .size = DSDN_LAYER_BLOCK}},
        .layer_cnt = 1,
        .defaults.seconds = 1500};
    struct dsdn_run_options options = {.struct_size = sizeof options, .seconds = seconds, .nodes = node_cnt};
    uint8_t *bytes;
    succeeds(dsdn_image_manifest_write(&manifest, &bytes, &options.program_len, no_error()));
    options.program_bytes = bytes;
    terms.prepare_image = prepare;
    int rc = run_on(terms, &options);
    free(bytes);
    return rc;
}

static int set_up_images(void **unused)
{
    set_up(unused);
    node_cnt = 0;
    chain.time_ms += MINUTE_MS;
    for (int node = NODE_0; node < NODE_0 + NODES; node++) {
        struct dsdn_ev_worker_declared e = rent_worker(&chain, node);
        e.images = 1;
        rig_event(node, dsdn_EVENT_worker_declared, &e);
    }
    return 0;
}

struct ending {
    const char *output, *store;
    uint32_t code;
};

/* Returns what the node serves. */
static struct dsdn_buffer *finish(int node, struct ending e)
{
    static const uint8_t no_trace[32];
    static uint8_t head[DSDN_ANSWER_HEAD];
    const struct dsdn_view store = {(const uint8_t *)e.store, e.store ? strlen(e.store) : 0};
    struct dsdn_wasm_extent output = {.len = strlen(e.output)};
    uint8_t output_hash[32], store_hash[32], store_key[32], seal[32];
    dsdn_wasm_area_root((const uint8_t *)e.output, output.len, output.root);
    dsdn_wasm_output_hash(DSDN_WASM_RETURNED, e.code, &output, output_hash);
    dsdn_workload_hash(store, store_hash);
    dsdn_work_seal(rig_key(node), key,
                   &(struct dsdn_work_found){output_hash, store_hash, no_trace, output.len, 0}, seal);
    if (node == worker())
        commit((struct dsdn_ev_execution_committed){
            .output_hash = output_hash, .state_root_after = store_hash, .output_bytes = output.len});
    else
        rig_event(node, dsdn_EVENT_redundant_result_posted,
                  &(struct dsdn_ev_redundant_result_posted){key, seal, 0});
    dsdn_answer_store_key(key, store_key);
    if (store.len) serve(node, store_key, store.bytes, store.len);
    dsdn_answer_head(
        &(struct dsdn_answer){.status = DSDN_WASM_RETURNED, .code = e.code, .store_len = store.len}, head);
    struct dsdn_buffer *served = serve(node, key, head, sizeof head);
    succeeds(dsdn_buffer_add(served, (const uint8_t *)e.output, output.len, no_error()));
    return served;
}

/* Returns what the other node serves. */
static struct dsdn_buffer *disagree(struct ending first, struct ending other)
{
    while (nodes.served_cnt) dsdn_buffer_free(&nodes.served[--nodes.served_cnt].bytes);
    memset(nodes.served, 0, sizeof nodes.served);
    succeeds(submit((struct work_terms){0}, 0));
    assign();
    struct dsdn_buffer *served =
        finish(person_of_node(&chain, dsdn_node_find(rig_state(), workload()->awaited1)), other);
    (void)finish(worker(), first);
    rig.notices[0] = 0;
    return served;
}

static void the_first_difference_is_shown(void **unused)
{
#define TEN  "0123456789"
#define LONG TEN TEN TEN TEN TEN TEN TEN
    static const struct {
        struct ending first, other;
        const char *said[3];
    } cases[] = {
        {{"same\ntook 1 s\nend\n", NULL, 0},
         {"same\ntook 25 s\nend\n", NULL, 0},
         {"first differ in line 2:", ": took 1 s\n", ": took 25 s\n"}},
        {{"a\n", NULL, 0}, {"a\n\033[2J", NULL, 0}, {"in line 2:", ": (the output has ended)", ": ?[2J"}},
        {{LONG "x", NULL, 0}, {LONG "y", NULL, 0}, {"in line 1:", ": ..." TEN TEN TEN TEN TEN TEN "x", "9y"}},
        {{"a", NULL, 0}, {"a", NULL, 7}, {"ended differently", ": returned 0", ": returned 7"}},
        {{"a", "one", 0}, {"a", "two", 0}, {"same output", "different files", "/data"}}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)disagree(cases[i].first, cases[i].other);
        succeeds(get_result(false));
        assert_int_equal(result->failure.code, DSDN_E_PROOF);
        assert_has(result->failure.message, "not repeated, and cost what it used, 0.02000000 tokens");
        assert_has(result->failure.message, "--nodes 1");
        assert_int_equal(result->output_len, strlen(cases[i].first.output));
        assert_memory_equal(result->output, cases[i].first.output, result->output_len);
        for (size_t k = 0; k < 3; k++) assert_has(rig.notices, cases[i].said[k]);
        assert_described("\"state\":\"failed\"", NULL);
    }
}

static void only_what_a_node_has_sealed_is_shown(void **unused)
{
    (void)unused;
    struct dsdn_buffer *served = disagree((struct ending){.output = "a"}, (struct ending){.output = "b"});
    served->bytes[DSDN_ANSWER_HEAD] = 'c';
    succeeds(get_result(false));
    assert_has(rig.notices, "does not match the seal");
    assert_null(strstr(rig.notices, "first differ"));
    served->len = 0;
    succeeds(get_result(false));
    assert_has(rig.notices, "no longer has it");
}

static void run_on_three(const struct ending endings[3], struct dsdn_buffer *served[3])
{
    node_cnt = 3;
    succeeds(submit((struct work_terms){0}, 0));
    assign();
    const struct dsdn_row_workload w = *workload();
    served[1] = finish(person_of_node(&chain, dsdn_node_find(rig_state(), w.awaited1)), endings[1]);
    served[2] = finish(person_of_node(&chain, dsdn_node_find(rig_state(), w.awaited2)), endings[2]);
    served[0] = finish(worker(), endings[0]);
}

static void the_majority_wins_while_one_of_it_serves(void **unused)
{
    struct dsdn_buffer *served[3];
    (void)unused;
    run_on_three((struct ending[]){{"bad", "x", 7}, {"good", "kept", 0}, {"good", "kept", 0}}, served);
    for (int withheld = 0; withheld < 3; withheld++) {
        succeeds(get_result(true));
        assert_int_equal(result->failure.code, DSDN_E_PROOF);
        assert_true(result->exit_code == 0 && result->output_len == 4 && result->store_len == 4);
        assert_memory_equal(result->output, "good", 4);
        assert_memory_equal(result->store, "kept", 4);
        assert_has(rig.notices, "two nodes agree against");
        served[withheld]->bytes[DSDN_ANSWER_HEAD] ^= 1;
    }
    assert_int_not_equal(get_result(true), DSDN_OK);
}

static void different_files_make_no_majority(void **unused)
{
    struct dsdn_buffer *served[3];
    (void)unused;
    run_on_three((struct ending[]){{"a", NULL, 0}, {"b", "one", 0}, {"b", "two", 0}}, served);
    succeeds(get_result(false));
    assert_memory_equal(result->output, "a", 1);
}

static void a_run_on_one_node_that_is_declined_is_offered_two(void **unused)
{
    (void)unused;
    node_cnt = 1;
    succeeds(submit((struct work_terms){0}, 0));
    while (workload()->state == DSDN_WORK_QUEUED) {
        assign();
        rig_event(worker(), dsdn_EVENT_workload_failed,
                  &(struct dsdn_ev_workload_failed){key, DSDN_WORK_REFUSAL});
    }
    fails(INCOMPLETE, "--nodes 2 asks others", get_result(false));
}

static void a_declined_image_gets_its_whole_fee_back(void **unused)
{
    (void)unused;
    succeeds(submit((struct work_terms){0}, 0));
    uint64_t expected = dsdn_chain_balance(rig_state(), rig_key(BOB)) + workload()->escrow;
    unsigned asked = 0;
    while (workload()->state == DSDN_WORK_QUEUED) {
        assign();
        asked |= 1u << (worker() - NODE_0);
        rig_event(worker(), dsdn_EVENT_workload_failed,
                  &(struct dsdn_ev_workload_failed){key, DSDN_WORK_REFUSAL});
    }
    assert_int_equal(asked, (1u << NODES) - 1);
    assert_int_equal(dsdn_chain_balance(rig_state(), rig_key(BOB)), expected);
    fails(INCOMPLETE, "declined it; the fee was refunded", get_result(false));
}

static void a_ceiling_lowers_only_a_default_limit(void **unused)
{
    (void)unused;
    succeeds(submit((struct work_terms){0}, 0));
    succeeds(submit((struct work_terms){.least_seconds = 1600}, 0));
    assert_int_equal(workload()->steps_max, 1600 * SECOND_NS);
    uint64_t nonce = nonce_of(BOB), dear = workload()->escrow;
    fails(INCOMPLETE, "max_cost is", submit((struct work_terms){.ceiling = dear, .least_seconds = 1600}, 0));
    fails(INCOMPLETE, "max_cost is", submit((struct work_terms){.ceiling = dear}, 1600));
    fails(INCOMPLETE, "max_cost is", submit((struct work_terms){.ceiling = 1}, 0));
    assert_int_equal(nonce_of(BOB), nonce);
    succeeds(submit((struct work_terms){.ceiling = dear / 4 * 3}, 0));
    assert_int_equal(workload()->steps_max, 750 * SECOND_NS);
    assert_has(rig.notices, "max_cost limits the run to 750 seconds");
    succeeds(submit((struct work_terms){.ceiling = dear / 4 * 3, .least_seconds = 800}, 0));
    assert_int_equal(workload()->steps_max, 800 * SECOND_NS);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up_images, tear_down)
    const struct CMUnitTest tests[] = {TEST(the_first_difference_is_shown),
                                       TEST(only_what_a_node_has_sealed_is_shown),
                                       TEST(the_majority_wins_while_one_of_it_serves),
                                       TEST(different_files_make_no_majority),
                                       TEST(a_run_on_one_node_that_is_declined_is_offered_two),
                                       TEST(a_declined_image_gets_its_whole_fee_back),
                                       TEST(a_ceiling_lowers_only_a_default_limit)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
