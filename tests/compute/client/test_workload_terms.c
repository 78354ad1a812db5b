/* link: dsdn_wallet --wrap=client_draw_confirm --wrap=dsdn_work_finders --wrap=dsdn_attestation_refusal
 --wrap=dsdn_get_file --wrap=agent_open_transfers --wrap=dsdn_client_fetch --wrap=dsdn_client_push
 --wrap=client_probe_nodes --wrap=client_probe_refuses --wrap=client_upload_for_workload
 --wrap=dsdn_program_load --wrap=dsdn_program_check_processor --wrap=dsdn_program_run
 --wrap=dsdn_program_end --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply
 --wrap=follower_open --wrap=follower_close --wrap=follower_catch_up --wrap=follower_turn
 --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync --wrap=dsdn_follow_store
 --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end
 --wrap=client_draw_record --wrap=client_raw_transfer --wrap=client_raw_fetch
 --wrap=dsdn_wasi_function_name --wrap=dsdn_wasm_stack_above_data */
/* Workloads with a model, a contract or several nodes, and what tells one submission from another. */
#include "tests/support/workload_rig.h"

#include "products/storage/client/files/files.h"
#include "products/compute/client/work/draw.h"
#include "roles/attestation/queries.h"
#include "products/storage/client/files/raw.h"

#define COUNT(a) (sizeof(a) / sizeof *(a))

static int draw_verdict;
static bool all_agreed, unattested;
static struct dsdn_view model_file;

INSTEAD(int, client_draw_confirm, (const char *home, const struct dsdn_state *s, const uint8_t id[32], ERROR))
{
    (void)home, (void)s, (void)id;
    return draw_verdict ? dsdn_fail(why, draw_verdict, "the draw") : DSDN_OK;
}

INSTEAD(uint32_t, dsdn_work_finders,
        (const struct dsdn_row_workload *w, const struct dsdn_row_execution *x, const uint8_t *found[3]))
{
    if (!all_agreed) return __real_dsdn_work_finders(w, x, found);
    for (int i = 0; i < 3; i++) found[i] = rig_key(NODE_0 + i);
    return 3;
}

INSTEAD(dsdn_outcome, dsdn_attestation_refusal,
        (const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms))
{
    return unattested ? DSDN_OUTCOME_CONFLICT : __real_dsdn_attestation_refusal(s, node, time_ms);
}

INSTEAD(int, dsdn_get_file,
        (struct dsdn * a, const struct dsdn_get_options *o, struct dsdn_file_info *info, ERROR))
{
    (void)a, (void)info, (void)why;
    assert_memory_equal(o->owner, rig_key(CAROL), 32);
    return o->write(o->self, model_file.bytes, model_file.len);
}

static struct dsdn_row_workload recorded;
static int record_code;

INSTEAD(int, client_draw_record,
        (const char *home, const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t time_ms,
         const struct draw_prober *prober, ERROR))
{
    struct probe p = {.result = PROBE_UNKNOWN};
    assert_true(!prober->probe(prober->self, &p, 1, why) && p.result == PROBE_REACHABLE);
    assert_int_equal(time_ms, agent_now(rig.client));
    recorded = *w;
    return record_code ? dsdn_fail(why, record_code, "no record")
                       : __real_client_draw_record(home, s, w, time_ms, prober, why);
}

static uint32_t transfer_cnt, stopped_transfer; /* counted from 1 */

INSTEAD(int, client_raw_transfer,
        (struct dsdn * a, const struct dsdn_fetch *f, const char *what, uint8_t **bytes, ERROR))
{
    if (++transfer_cnt == stopped_transfer) return dsdn_fail(why, DSDN_E_INTERRUPTED, "stopped");
    return __real_client_raw_transfer(a, f, what, bytes, why);
}

INSTEAD(int, client_raw_fetch,
        (struct dsdn * a, const uint8_t chunk[32], const char *what, uint8_t **bytes, ERROR))
{
    if (++transfer_cnt == stopped_transfer) return dsdn_fail(why, DSDN_E_INTERRUPTED, "stopped");
    return __real_client_raw_fetch(a, chunk, what, bytes, why);
}

static int with_workers(void **unused)
{
    set_up(unused);
    rent_workers(&chain);
    dsdn_set_timeout(rig.client, 1);
    draw_verdict = record_code = DSDN_OK;
    transfer_cnt = stopped_transfer = 0;
    all_agreed = unattested = false;
    return 0;
}

static struct dsdn_row_workload *edit_workload(void)
{
    return dsdn_workload_edit(rig_state(), dsdn_workload_find(rig_state(), key));
}

#define TRADE(what, ...) trade((struct trade_request){.verb = (what), __VA_ARGS__})
static int trade(struct trade_request request)
{
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    const struct wallet_dialogue d = {.report = *printed_open(&printed)};
    return agent_end(rig.client, printed_close(&printed, trade_send(rig.client, &request, &d, no_error())));
}

static int multiply(int inner, uint32_t product_cnt, struct multiply_options o, uint32_t *cnt)
{
    const struct path a = write_matrix("a", SIDE, INNER, 1), b = write_matrix("b", inner, SIDE, 2);
    const char *paths[AGENT_EVENTS_MAX + 2] = {a.text};
    uint8_t keys[AGENT_EVENTS_MAX + 1][32] = {{0}};
    for (uint32_t i = 1; i <= product_cnt; i++) paths[i] = b.text;
    o.paths = paths;
    o.path_cnt = 1 + product_cnt;
    int rc = client_multiply(rig.client, &o, keys, cnt, no_error());
    memcpy(key, keys[0], 32);
    return rc;
}
#define MULTIPLY(...) multiply(INNER, 1, (struct multiply_options){__VA_ARGS__}, &(uint32_t){0})

/* ---- submitting ---- */

static void a_model_priced_in_usd_is_published_once_although_the_rate_moves(void **unused)
{
    struct file f;
    (void)unused;
    file_store(&chain, &f, CAROL, 1, 1);
    rig_become(CAROL);
    model_file = (struct dsdn_view){(const uint8_t *)succeeding, sizeof succeeding - 1};
    rig_set_token_price(1000000000);
    succeeds(TRADE("publish", hex_of(f.id, 64), .name = "m", .royalty = "1usd"));
    rig_set_token_price(1100000000);
    fails(USAGE, "published already", TRADE("publish", hex_of(f.id, 64), .name = "m", .royalty = "1usd"));
    succeeds(TRADE("publish", hex_of(f.id, 64), .name = "m",
                   .royalty = "10")); /* as many base units as nano-USD */
}

static void a_model_is_published_once_and_run_for_its_royalty(void **unused)
{
    const struct dsdn_run_options plain = {.struct_size = sizeof plain},
                                  twice = {.struct_size = sizeof twice, .nodes = 2};
    uint8_t first[32];
    struct file f;
    (void)unused;
    file_store(&chain, &f, CAROL, 1, 1);
    rig_become(CAROL);
    model_file = (struct dsdn_view){(const uint8_t *)"text", 4};
    fails(FORMAT, "not a WebAssembly module", TRADE("publish", hex_of(f.id, 64), .name = "m"));
    model_file = (struct dsdn_view){(const uint8_t *)succeeding, sizeof succeeding - 1};
    succeeds(TRADE("publish", hex_of(f.id, 64), .name = "m", .royalty = "2"));
    assert_has(printed.json.bytes, "\"fee\":\"10000\"");
    succeeds(TRADE("publish", hex_of(f.id, 64), .name = "n", .royalty = "2"));
    succeeds(TRADE("publish", hex_of(f.id, 64), .name = "m", .royalty = "0"));
    fails(USAGE, "published already", TRADE("publish", hex_of(f.id, 64), .name = "m"));
    const struct dsdn_row_model m = *dsdn_model_at(rig_state(), 0);

    rig_become(BOB);
    fails(NOT_FOUND, "model", run_on((struct work_terms){.model = "00000000"}, &plain));
    succeeds(run_on((struct work_terms){.model = hex_of(m.model, 10)}, &plain));
    assert_has(rig.notices, "royalty of 2.00000000 tokens");
    assert_true(workload()->escrow == 2 * TOKEN + WORK_MIN && dsdn_equal32(workload()->module, m.module) &&
                !nodes.upload_cnt);
    assert_described("\"model\":\"", m.model);
    succeeds(run_on((struct work_terms){.model = hex_of(m.model, 10)}, &twice));
    assert_int_equal(workload()->replicas, 2);
    rig.stalled = true;
    for (uint32_t row = 0; row < 2; row++) {
        memcpy(first, key, 32);
        fails(
            INCOMPLETE, "not in the log yet",
            run_on((struct work_terms){.model = hex_of(dsdn_model_at(rig_state(), row)->model, 10)}, &plain));
        assert_false(dsdn_equal32(first, key));
    }
}

static void pending_runs_with_other_limits_or_files_are_other_workloads(void **unused)
{
    const struct dsdn_run_options *cases[] = {
        PROGRAM(linux_program, .max_fee = TOKEN),
        PROGRAM(linux_program, .max_fee = TOKEN + 1),
        PROGRAM(linux_program, .max_fee = TOKEN, .seconds = 1),
        PROGRAM(linux_program, .max_fee = TOKEN, .processes = 2),
        PROGRAM(linux_program, .max_fee = TOKEN, .memory_mb = 9),
        PROGRAM(linux_program, .max_fee = TOKEN, .nodes = 3),
        PROGRAM(linux_program, .max_fee = TOKEN, .input_bytes = "four", .input_len = 4)};
    uint8_t first[32] = {0};
    (void)unused;
    fund_work_account();
    rig.stalled = true;
    for (size_t i = 0; i < COUNT(cases); i++) {
        fails(INCOMPLETE, "not in the log yet", run(cases[i]));
        assert_false(dsdn_equal32(first, key));
        if (!i) memcpy(first, key, 32);
    }
}

static void a_pending_product_stands_in_only_for_one_with_the_same_pricing(void **unused)
{
    static const struct multiply_options cases[] = {
        {.max_fee = TOKEN}, {.max_fee = TOKEN / 2}, {.max_fee = TOKEN, .terms.auction = true}};
    uint32_t cnt;
    (void)unused;
    succeeds(MULTIPLY(.days = 0));
    for (size_t i = 0; i < COUNT(cases); i++) {
        rig.stalled = true;
        fails(INCOMPLETE, "not in the log yet", multiply(INNER, 1, cases[0], &cnt));
        assert_int_equal(cnt, 0);
        rig.stalled = false;
        chain.time_ms++;
        assert_int_equal(multiply(INNER, 1, cases[i], &cnt), i ? DSDN_E_INCOMPLETE : DSDN_OK);
        assert_int_equal(cnt, !i);
    }
    fails(MALFORMED, "as many columns", multiply(INNER + 1, 1, cases[0], &cnt));
    rig.submitted_cnt = 0;
    succeeds(multiply(INNER, AGENT_EVENTS_MAX + 1, cases[0], &cnt));
    assert_true(cnt == AGENT_EVENTS_MAX + 1 && rig.submitted_cnt == 2);
}

static void bob_uses_his_nonce_elsewhere(void)
{
    rig_transfer(BOB, rig_key(DAVE), 1);
}

static void an_overtaken_run_or_cancellation_fails(void **unused)
{
    (void)unused;
    rig.meanwhile = bob_uses_his_nonce_elsewhere;
    fails(INCOMPLETE, "used nonce", run(PROGRAM(succeeding, PLAIN)));
    assert_true(dsdn_zero32(key));
    succeeds(client_run_on_terms(rig.client, PROGRAM(succeeding, .steps = 5000, .is_public = true), &(struct work_terms){.keeps_steps = true}, key, no_error()));
    assert_int_equal(workload()->steps_max, 5000);
    rig.meanwhile = bob_uses_his_nonce_elsewhere;
    fails(INCOMPLETE, "used nonce", cancel());
    succeeds(cancel());
    assert_described("\"reason\":\"", NULL);
}

static void a_contract_for_linux_runs_on_one_node_until_it_ends(void **unused)
{
    char contract[65];
    const struct work_terms terms = {.contract = contract};
    (void)unused;
    rig_become(NODE_0);
    succeeds(TRADE("offer", "4", "1", .programs = true));
    rig_become(BOB);
    fails(NOT_FOUND, "worker", TRADE("order", "4", "1", .hours = 1, .programs = true, .node = "00000000"));
    succeeds(TRADE("order", "4", "1", .hours = 1, .programs = true));
    dsdn_hex_encode(dsdn_contract_at(rig_state(), 0)->contract, 32, contract);
    succeeds(MULTIPLY(.terms = terms));
    unattested = true;
    fails(INCOMPLETE, "contract's node is below", MULTIPLY(.terms = terms));
    succeeds(run_on(terms, PROGRAM(succeeding, .nodes = 1)));
    succeeds(run_on(terms, PROGRAM(linux_program, PLAIN)));
    assert_described("\"pricing\":\"contract\",\"contract\":\"", workload()->contract);
    dsdn_contract_edit(rig_state(), 0)->state++;
    fails(INCOMPLETE, "makes a new one", run_on(terms, PROGRAM(succeeding, PLAIN)));
}

static void only_workers_that_the_log_would_choose_count(void **unused)
{
    (void)unused;
    unattested = true;
    fails(INCOMPLETE, "minimum for attestation", MULTIPLY(.days = 0));
    succeeds(taken(PROGRAM(linux_program, .nodes = 3)));
    dsdn_node_edit(rig_state(), dsdn_node_find(rig_state(), rig_key(NODE_0)))->unplaced = 1;
    fails(INCOMPLETE, "there are only 2", taken(PROGRAM(linux_program, .nodes = 3)));
    for (uint32_t row = 1; row < NODES; row++) dsdn_worker_edit(rig_state(), row)->on_ring = 0;
    succeeds(taken(PROGRAM(succeeding, PLAIN)));
    dsdn_worker_edit(rig_state(), 0)->memory_mb = 63;
    fails(INCOMPLETE, "product needs 64 MiB, and no node offers more than 63", MULTIPLY(.days = 0));
    fails(USAGE, "this is a Linux program", load(PROGRAM(linux_program, .store = key_file_of(BOB))));
    succeeds(load(PROGRAM(succeeding, .input = "/dev/null", .store = key_file_of(BOB))));
    assert_true(!job.parts[JOB_INPUT].path && job.parts[JOB_STORE].path);
}

/* ---- results ---- */

static uint8_t answer[DSDN_ANSWER_HEAD];

/* The workload exits without output or store. */
static void exit_with(uint32_t code)
{
    struct dsdn_wasm_extent empty = {.len = 0};
    uint8_t output_hash[32], store_hash[32];
    assign();
    dsdn_answer_head(&(struct dsdn_answer){DSDN_WASM_RETURNED, code, 0, {key, 0}, {key, 0}}, answer);
    dsdn_wasm_area_root(key, 0, empty.root);
    dsdn_wasm_output_hash(DSDN_WASM_RETURNED, code, &empty, output_hash);
    dsdn_wasm_bytes_hash(&empty, store_hash);
    commit((struct dsdn_ev_execution_committed){
        .output_hash = output_hash, .state_root_after = store_hash, .instructions = 3});
}

static void report_it(void)
{
    succeeds(printed_close(&printed,
                           client_workloads_report(rig.client, printed_open(&printed), key, no_error())));
}

static void an_unconfirmed_result_is_returned_with_a_failure(void **unused)
{
    static const char exiting_1[] = MODULE("\1\1\1\1\1\x41\1");
    (void)unused;
    for (uint32_t code = 0; code < 2; code++) {
        succeeds(run(code ? PROGRAM(exiting_1, PLAIN) : PROGRAM(succeeding, PLAIN)));
        exit_with(code);
        serve(worker(), key, answer, sizeof answer);
        draw_verdict = DSDN_E_PROOF;
        succeeds(get_result(true));
        assert_true(result->failure.code == DSDN_E_PROOF && result->exit_code == code);
        assert_has(result->failure.message, "the draw");
        assert_int_equal(strstr(result->failure.message, "1; the draw") != NULL, code);
    }
    report_it();
    assert_has(printed.text, "not confirmed");
    assert_has(printed.json.bytes, "\"unconfirmed\":true");
    draw_verdict = DSDN_E_NOT_FOUND;
    succeeds(get_result(false));
    assert_has(rig.notices, "only the home that submitted");
    report_it();
    assert_true(result->failure.code == DSDN_E_INCOMPLETE && !strstr(printed.text, "confirmed") &&
                !strstr(printed.json.bytes, "confirmed"));
    draw_verdict = DSDN_E_IO;
    fails(IO, "the draw", get_result(false));
}

static void the_second_node_releases_it(void)
{
    rig.on_turn = NULL;
    serve(NODE_0 + 1, key, answer, sizeof answer);
}

static void a_redundant_result_may_be_withheld_for_half_a_minute(void **unused)
{
    (void)unused;
    succeeds(run(PROGRAM(succeeding, PLAIN)));
    exit_with(0);
    edit_workload()->replicas = 3;
    all_agreed = true;
    nodes.unreachable = NODE_0 + 2;
    for (uint64_t age = 30000; age >= 29999; age--) {
        const uint64_t begun = rig.ticks;
        chain.time_ms = workload()->done_ms + age;
        fails(IO, "none of the 3 nodes", get_result(false));
        assert_int_equal(rig.ticks - begun > SECOND_MS, age < 30000);
    }
    rig.cancels_at = rig.ticks + 500;
    fails(INTERRUPTED, "", get_result(false));
    rig.cancels_at = 0;
    rig.on_turn = the_second_node_releases_it;
    succeeds(get_result(false));
    edit_workload()->kind = DSDN_WORK_VM;
    succeeds(get_result(true));
    assert_int_equal(result->steps, 0);
    fails(USAGE, "does not include a store", dsdn_save_data(result, sub(&rig.home, "data").text, no_error()));

    memcpy(edit_workload()->receipt, key, 32);
    succeeds(dsdn_table_reserve(&rig_state()->tables[dsdn_TABLE_receipt], 1, no_error()));
    struct dsdn_row_receipt *bill = dsdn_receipt_edit(rig_state(), dsdn_receipt_insert(rig_state(), key));
    bill->reward = 100, bill->paid = 20;
    assert_described("\"cost\":\"120\"", NULL);
    bill->agreed = 1;
    assert_described("\"cost\":\"360\"", NULL);
    char expected[80] = "done by nodes";
    for (int i = 0; i < 3; i++)
        (void)snprintf(strchr(expected, 0), 20, " %s%c", hex_of(rig_key(NODE_0 + i), 16), ",,:"[i]);
    report_it();
    assert_has(printed.text, expected);
    assert_has(printed.text, "costs 0.00000360 tokens");
}

static void an_auction_is_reported_with_its_files_and_bid(void **unused)
{
    static const struct file_entry files[] = {{.size = 4, .name = "sort"},
                                              {.size = 3, .name = "words"},
                                              {.size = 3, .name = FILES_NOT_A_FILE},
                                              {.size = 9, .name = "other"}};
    (void)unused;
    succeeds(run_on((struct work_terms){.auction = true},
                    PROGRAM(linux_program, .input_bytes = "abc", .input_len = 3, .max_fee = TOKEN)));
    *rig.notices = 0;
    fails(INCOMPLETE, "no result yet", get_result(false));
    assert_string_equal(rig.notices, "waiting for bids\n");
    for (size_t i = 0; i < COUNT(files); i++) {
        struct file_entry e = files[i];
        struct file f;
        file_make(&f, FILE_OWNER, (uint32_t)e.size);
        memcpy(e.object, f.id, 32);
        succeeds(client_files_add(sub(&rig.home, WORK_ACCOUNT_DIR).text, &e, no_error()));
    }
    rig_event(NODE_0, dsdn_EVENT_bid_placed,
              &(struct dsdn_ev_bid_placed){key, {0, TOKEN / 2}, 2 * MINUTE_MS});
    rig_pass(MINUTE_MS + 1);
    report_it();
    assert_has(printed.json.bytes, "\"pricing\":\"auction\",\"winning_bid\":\"50000000\"");
    assert_has(printed.json.bytes, "\"program\":\"sort\",\"input\":\"words\"");
}

static void a_product_is_refuted_once(void **unused)
{
    const struct path a = write_matrix("one", 1, 1, 1);
    uint8_t product[4 * SIDE * SIDE] = {0}, root[32];
    (void)unused;
    succeeds(MULTIPLY(.days = 0));
    assign();
    dsdn_matrix_root(product, sizeof product, root);
    commit((struct dsdn_ev_execution_committed){.output_hash = root, .output_bytes = sizeof product});
    serve(worker(), key, product, sizeof product);
    nodes.unreachable = worker();
    fails(IO, "unreachable", get_result(false));
    nodes.unreachable = 0;
    succeeds(get_result(false));
    rig.submitted_cnt = 0;
    for (int i = 0; i < 2; i++) fails(PROOF, "It has been refuted", reject(true));
    ((struct work_result *)result)->product.workload[0]++; /* as if it had expired */
    fails(PROOF, "time for refuting it is over", reject(true));
    assert_int_equal(rig.submitted_cnt, 1);

    dsdn_free_result(result);
    succeeds(client_multiply_local(&(struct multiply_options){(const char *[]){a.text, a.text}, 2, .days = 0},
                                   &result, no_error()));
    client_product_describe(&printed.json, client_product_of(result));
    assert_has(printed.json.bytes, "\"checked\":false}");
}

static void measuring_never_raises_the_memory_and_can_be_cancelled(void **unused)
{
    struct job_measures took;
    (void)unused;
    needs.exact_mb = 512;
    succeeds(load(PROGRAM(linux_program, PLAIN)));
    succeeds(client_job_measure(&job, &took, no_error()));
    assert_int_equal(job.asks.memory_mb, 512);
    needs.run_ms = 1;
    rig.cancels_at = rig.ticks + 2;
    fails(INTERRUPTED, "stopped", client_job_measure(&job, &took, no_error()));
    succeeds(load(PROGRAM(succeeding, .steps = 5000)));
    succeeds(client_job_try(&job, 1000, 0, no_error()));
    assert_int_equal(job.asks.steps_max, 5000);
}

static void the_draw_is_recorded_before_anybody_can_know_the_workload(void **unused)
{
    (void)unused;
    uint8_t first[32];
    record_code = DSDN_E_IO;
    for (int i = 0; i < 2; i++) fails(IO, "no record", run(PROGRAM(linux_program, .nodes = 3, .days = 1)));
    assert_true(!rig.submitted_cnt && dsdn_zero32(key));
    assert_true(recorded.replicas == 3 && dsdn_equal32(recorded.submitter, rig_key(BOB)));
    memcpy(first, recorded.workload, 32);
    uint8_t *const inputs[] = {rig.client->key.secret, dsdn_sys_head_edit(rig_state(), 0)->genesis};
    for (size_t i = 0; i < COUNT(inputs); i++) {
        inputs[i][31] ^= 1;
        fails(IO, "no record", run(PROGRAM(linux_program, .nodes = 3, .days = 1)));
        assert_false(dsdn_equal32(first, recorded.workload));
        inputs[i][31] ^= 1;
    }
    record_code = DSDN_OK;
    succeeds(run(PROGRAM(linux_program, .nodes = 3, .days = 1)));
    assert_memory_equal(key, first, 32);
}

static void stop_at_transfer(uint32_t number)
{
    transfer_cnt = 0;
    stopped_transfer = number;
    fails(INTERRUPTED, "stopped", get_result(false));
    assert_string_equal(rig.error.message, "stopped");
    assert_int_equal(transfer_cnt, number);
}

static void an_interrupted_download_asks_no_other_node(void **unused)
{
    (void)unused;
    uint8_t product[4 * SIDE * SIDE] = {0}, root[32];
    succeeds(MULTIPLY(.days = 0));
    assert_int_equal(workload()->steps_max, 10 * SECOND_NS + SIDE * INNER * SIDE);
    assign();
    dsdn_matrix_root(product, sizeof product, root);
    commit((struct dsdn_ev_execution_committed){.output_hash = root, .output_bytes = sizeof product});
    dsdn_matrix_task_edit(rig_state(), 0)->keepers_len = 64;
    stop_at_transfer(2);
    serve(worker(), key, product, sizeof product);
    for (uint32_t number = 1; number <= 3; number++) stop_at_transfer(number);
    succeeds(run(PROGRAM(succeeding, PLAIN)));
    exit_with(0);
    edit_workload()->replicas = 3;
    all_agreed = true;
    stop_at_transfer(2);
}

static void prefixes_match_in_either_case_and_must_be_unique(void **unused)
{
    (void)unused;
    struct dsdn_state *s = rig_state();
    uint8_t found[32];
    succeeds(run(PROGRAM(succeeding, PLAIN)));
    succeeds(dsdn_table_reserve(&s->tables[dsdn_TABLE_receipt], 2, no_error()));
    succeeds(dsdn_table_reserve(&s->tables[dsdn_TABLE_workload], 2, no_error()));
    for (uint8_t i = 0; i < 2; i++) {
        struct dsdn_row_workload *w =
            dsdn_workload_edit_indexed(s, dsdn_workload_insert(s, (uint8_t[32]){0xab, 0xab, i}));
        memcpy(w->submitter, rig_key(BOB), 32);
        memset(w->receipt, 0xcd, 4u + i);
        w->state = DSDN_WORK_CANCELLED;
        w->deadline = 2u - i;
        memcpy(dsdn_receipt_edit_indexed(s, dsdn_receipt_insert(s, w->receipt))->payer, rig_key(BOB), 32);
        dsdn_state_settle(s);
    }
    fails(USAGE, "2 workloads begin", client_workloads_receipt(rig.client, "ABAB", found, no_error()));
    fails(USAGE, "2 receipts begin", client_workloads_receipt(rig.client, "CDCDCDCD", found, no_error()));
    succeeds(client_workloads_receipt(rig.client, "ABAB01", found, no_error()));
    assert_string_equal(hex_of(found, 12), "cdcdcdcdcd00");
    succeeds(
        printed_close(&printed, client_workloads_report_all(rig.client, printed_open(&printed), no_error())));
    assert_has(strstr(printed.text, "abab01"), "abab00"); /* at the same time, the deadline decides */
}

static bool stack_above_data;

INSTEAD(bool, dsdn_wasm_stack_above_data, (const struct dsdn_wasm_program *program))
{
    return program && stack_above_data;
}

INSTEAD(const char *, dsdn_wasi_function_name, (const struct dsdn_wasi_linked *linked, uint32_t function))
{
    return linked && !function ? "first" : NULL;
}

static void a_local_run_points_out_a_trap_and_an_unguarded_stack(void **unused)
{
    (void)unused;
    for (int faulty = 1; faulty >= 0; faulty--) {
        const struct dsdn_run_options *options =
            faulty ? PROGRAM(trapping, PLAIN) : PROGRAM(exiting_7, PLAIN);
        stack_above_data = faulty;
        succeeds(load(options));
        succeeds(client_job_try(&job, 1000, 1000, no_error()));
        assert_int_equal(strstr(rig.notices, "--stack-first") != NULL, faulty);
        assert_int_equal(strstr(rig.notices, "trapped in the function first") != NULL, faulty);
        dsdn_free_result(result);
        succeeds(dsdn_run_local(NULL, options, &result, no_error()));
        assert_int_equal(strstr(result->failure.message, ", in the function first") != NULL, faulty);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, with_workers, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_model_priced_in_usd_is_published_once_although_the_rate_moves),
        TEST(a_model_is_published_once_and_run_for_its_royalty),
        TEST(pending_runs_with_other_limits_or_files_are_other_workloads),
        TEST(a_pending_product_stands_in_only_for_one_with_the_same_pricing),
        TEST(an_overtaken_run_or_cancellation_fails),
        TEST(a_contract_for_linux_runs_on_one_node_until_it_ends),
        TEST(only_workers_that_the_log_would_choose_count),
        TEST(an_unconfirmed_result_is_returned_with_a_failure),
        TEST(a_redundant_result_may_be_withheld_for_half_a_minute),
        TEST(an_auction_is_reported_with_its_files_and_bid),
        TEST(a_product_is_refuted_once),
        TEST(measuring_never_raises_the_memory_and_can_be_cancelled),
        TEST(the_draw_is_recorded_before_anybody_can_know_the_workload),
        TEST(an_interrupted_download_asks_no_other_node),
        TEST(prefixes_match_in_either_case_and_must_be_unique),
        TEST(a_local_run_points_out_a_trap_and_an_unguarded_stack),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
