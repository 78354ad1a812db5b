/* link: dsdn_wallet --wrap=agent_open_transfers --wrap=dsdn_client_fetch --wrap=dsdn_client_push --wrap=client_probe_nodes
 --wrap=client_probe_refuses --wrap=client_upload_for_workload --wrap=dsdn_program_load --wrap=dsdn_program_check_processor
 --wrap=dsdn_program_run --wrap=dsdn_program_end
 --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply --wrap=follower_open --wrap=follower_close
 --wrap=follower_catch_up --wrap=follower_turn --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync
 --wrap=dsdn_follow_store --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end */
/* Workloads from their options to their results, against the reducers.  The nodes and the sandbox of Linux programs are mocks. */
#include "tests/support/workload_rig.h"

/* ---- options ---- */

static void limits_have_the_defaults_of_their_kind(void **unused)
{
    (void)unused;
    succeeds(load(PROGRAM(succeeding, PLAIN)));
    assert_true(job.asks.kind == DSDN_WORK_WASM && job.asks.replicas == 1 && job.asks.steps_max == 10000000000 && job.asks.memory_mb == 256);
    assert_string_equal(rig.notices, "");
    succeeds(load(PROGRAM(succeeding, .steps = 9, .nodes = 3, .memory_mb = 1)));
    assert_true(job.asks.replicas == 3 && job.asks.steps_max == 9 && job.asks.memory_mb == 256 && job.asks.cpu == 1);
    assert_has(rig.notices, "--memory is either 64 or 256 for WebAssembly; this module gets 64 MiB");
    fails(USAGE, "--seconds has no effect", load(PROGRAM(succeeding, .seconds = 1)));
    fails(USAGE, "--processes has no effect", load(PROGRAM(succeeding, .processes = 2)));
    fails(USAGE, "--steps has no effect", load(PROGRAM(linux_program, .steps = 9)));
    succeeds(load(PROGRAM(linux_program, PLAIN)));
    assert_true(job.asks.kind == DSDN_WORK_VM && job.asks.replicas == 2 && job.asks.steps_max == 60 * SECOND_NS);
    assert_true(job.asks.memory_mb == 256 && job.asks.cpu == 1);
    succeeds(load(PROGRAM(linux_program, .nodes = 1, .seconds = 5, .memory_mb = 7, .processes = 65535)));
    assert_true(job.asks.replicas == 1 && job.asks.steps_max == 5 * SECOND_NS && job.asks.memory_mb == 7 && job.asks.cpu == 65535);
}

static void source_code_is_answered_with_its_compiler(void **unused)
{
    static const char *const cases[][2] = {{"count.c", "`clang --target=wasm32-wasi"},
                                           {"v1.2/count.cpp", "`clang++ "},
                                           {"count.cc", "`clang++ "},
                                           {"main.go", "`GOOS=wasip1 GOARCH=wasm go build"},
                                           {"main.rs", "`cargo build"}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) fails(USAGE, cases[i][1], load(PROGRAM("// text", .program = cases[i][0])));
    fails(FORMAT, "is not a WebAssembly module", load(PROGRAM("// text", .program = "count.wasm")));
    succeeds(load(PROGRAM(succeeding, .program = "module.c")));
}

static void contradictory_options_are_refused(void **unused)
{
    static const char *const words[] = {"A=b"};
    (void)unused;
    fails(USAGE, "at most 3 nodes", load(PROGRAM(succeeding, .nodes = 4)));
    fails(USAGE, "65535 processes", load(PROGRAM(linux_program, .processes = 65536)));
    fails(USAGE, "needs a program", load(&(struct dsdn_run_options){.struct_size = sizeof(struct dsdn_run_options)}));
    fails(IO, "is a folder, not a program", load(&(struct dsdn_run_options){.struct_size = sizeof(struct dsdn_run_options), .program = rig.home.text}));
    fails(IO, "--dir gives a folder", load(PROGRAM(succeeding, .input = rig.home.text)));
    fails(USAGE, "either a path or bytes", load(PROGRAM(succeeding, .input = "in", .input_bytes = "")));
    fails(USAGE, "either a path or bytes", load(PROGRAM(succeeding, .store = "in", .store_bytes = "")));
    fails(USAGE, "a length but no bytes", load(PROGRAM(succeeding, .input_len = 1)));
    fails(TOO_LARGE, "its limit is", load(PROGRAM(succeeding, .input_bytes = "", .input_len = DSDN_WASM_INPUT_MAX + 1)));
    fails(TOO_LARGE, "its limit is", load(PROGRAM(succeeding, .store_bytes = "", .store_len = DSDN_WASM_STORE_MAX + 1)));
    fails(FORMAT, "is not a WebAssembly module", load(PROGRAM("#!/bin/sh", PLAIN)));
    fails(USAGE, "this is a Linux program", load(PROGRAM(linux_program, .store_wanted = true)));
    fails(USAGE, "this is a Linux program", load(PROGRAM(linux_program, .store_bytes = "")));
    fails(USAGE, "for WASI programs", load(PROGRAM(succeeding, .arguments = words, .argument_cnt = 1)));
    fails(USAGE, "for WASI programs", load(PROGRAM(succeeding, .environment = words, .environment_cnt = 1)));
    fails(USAGE, "for WASI programs", load(PROGRAM(succeeding, .folders = words, .folder_cnt = 1)));
    fails(USAGE, "for WASI programs", load(PROGRAM(succeeding, .data = "data")));
    fails(USAGE, "for WASI programs", load(PROGRAM(succeeding, .seed = "seed")));
    fails(USAGE, "for WASI programs", load(PROGRAM(succeeding, .start_s = 1)));
    fails(USAGE, "for WASI programs", load(PROGRAM(succeeding, .reserve_mb = 1)));
}

static void bytes_in_memory_are_named_after_their_content(void **unused)
{
    char part[3] = "";
    (void)unused;
    succeeds(load(PROGRAM(succeeding, .input_bytes = "abc", .input_len = 3, .copies = 5, .days = 9)));
    const struct dsdn_put_options put = client_job_upload_options(&job, JOB_INPUT);
    assert_string_equal(put.name, "input-ba7816bf8f01cfea");
    assert_true(put.is_public && put.size == 3 && put.copies == 5 && put.days == 9);
    assert_int_equal(put.read(put.self, 1, part, 2), 0);
    assert_string_equal(part, "bc");
}

/* ---- local runs ---- */

static void run_here(const struct dsdn_run_options *options)
{
    dsdn_free_result(result);
    succeeds(dsdn_run_local(&rig.options, options, &result, no_error()));
}

static void a_result_says_how_the_program_ended(void **unused)
{
    (void)unused;
    run_here(PROGRAM(succeeding, .store_bytes = "kept", .store_len = 4));
    assert_true(result->exited && !result->exit_code && !result->failure.code && result->steps && !result->has_stderr);
    assert_true(result->store_len == 4 && !memcmp(result->store, "kept", 4));
    run_here(PROGRAM(exiting_7, PLAIN));
    assert_true(result->exited && result->exit_code == 7 && result->failure.code == DSDN_E_INCOMPLETE);
    run_here(PROGRAM(trapping, PLAIN));
    assert_true(!result->exited && !result->exit_code);
    assert_has(result->failure.message, "trapped");
    succeeds(dsdn_save_data(result, sub(&rig.home, "data").text, no_error()));
    assert_int_not_equal(access(sub(&rig.home, "data").text, F_OK), 0);
    run_here(PROGRAM(looping, .steps = 5000));
    assert_has(result->failure.message, "the limit was --steps 5000");

    run_here(PROGRAM(linux_program, PLAIN));
    assert_true(result->output_len == 6 && !memcmp(result->output, "output", 6) && result->log_len == 4 && !memcmp(result->log, "log\n", 4));
    fails(USAGE, "does not include a store", dsdn_save_data(result, "data", no_error()));
    needs.run_ms = 2001;
    run_here(PROGRAM(linux_program, .seconds = 2));
    assert_has(result->failure.message, "the limit was --seconds 2");
    assert_int_equal(result->exit_code, 0);
}

static void a_trial_lowers_the_steps_only_if_the_program_ends(void **unused)
{
    (void)unused;
    run_here(PROGRAM(succeeding, PLAIN));
    succeeds(load(PROGRAM(succeeding, PLAIN)));
    succeeds(client_job_try(&job, 1000, 1000, no_error()));
    assert_true(job.asks.steps_max == result->steps && !job.used_up);
    succeeds(load(PROGRAM(looping, .steps = 5000)));
    succeeds(client_job_try(&job, 10000, 1000, no_error()));
    assert_true(job.asks.steps_max == 5000 && job.used_up);
    succeeds(load(PROGRAM(looping, PLAIN)));
    succeeds(client_job_try(&job, 1, 1000, no_error()));
    assert_true(job.asks.steps_max == 10000000000 && !job.used_up);
    succeeds(load(PROGRAM(looping, PLAIN)));
    rig.cancels_at = rig.ticks;
    fails(INTERRUPTED, "stopped", client_job_try(&job, 1, 1000, no_error()));
}

static int measure(const struct dsdn_run_options *options)
{
    struct job_measures took;
    succeeds(load(options));
    int rc = client_job_measure(&job, &took, no_error());
    assert_true(rc || (took.run_ms == needs.run_ms && took.processor_ms == needs.run_ms / 2));
    return rc;
}

static void measuring_doubles_the_limits_and_adds_a_margin(void **unused)
{
    (void)unused;
    needs.processes = 3, needs.memory_mb = 20, needs.exact_mb = 40, needs.run_ms = 2000;
    succeeds(measure(PROGRAM(linux_program, PLAIN)));
    assert_true(job.asks.cpu == 4 && job.asks.memory_mb == 64 + 16 && job.asks.steps_max == (4 * 2 + 10) * SECOND_NS);
    succeeds(measure(PROGRAM(linux_program, .seconds = 3, .memory_mb = 100, .processes = 5)));
    assert_true(job.asks.cpu == 5 && job.asks.memory_mb == 100 && job.asks.steps_max == 3 * SECOND_NS);
    fails(INCOMPLETE, "within --seconds 1", measure(PROGRAM(linux_program, .seconds = 1)));
    fails(INCOMPLETE, "--processes 2 --memory 1024", measure(PROGRAM(linux_program, .processes = 2)));
    needs.processes = 65;
    fails(INCOMPLETE, "--processes 64 --memory 4096", measure(PROGRAM(linux_program, PLAIN)));
}

/* ---- submitting ---- */

static void a_refusal_names_what_the_nodes_lack(void **unused)
{
    (void)unused;
    fails(INCOMPLETE, "runs workloads", taken(PROGRAM(succeeding, PLAIN)));
    declare_worker(NODE_0, false, 1, 255);
    fails(INCOMPLETE, "needs 256 MiB, and no node offers more than 255", taken(PROGRAM(succeeding, PLAIN)));
    fails(INCOMPLETE, "runs Linux programs", taken(PROGRAM(linux_program, PLAIN)));
    declare_worker(NODE_0 + 1, true, 2, 256);
    succeeds(taken(PROGRAM(succeeding, PLAIN)));
    fails(INCOMPLETE, "on offer are --memory 256 and --processes 2", taken(PROGRAM(linux_program, .processes = 3)));
    fails(INCOMPLETE, "there is only 1.  Use --nodes 1", taken(PROGRAM(linux_program, PLAIN)));
    rig_become(OPERATOR_0 + 1);
    fails(INCOMPLETE, "affiliated with this key", taken(PROGRAM(succeeding, PLAIN)));
    rig_become(BOB);
    declare_worker(NODE_0 + 2, true, 1, 300);
    succeeds(taken(PROGRAM(linux_program, PLAIN)));
    fails(INCOMPLETE, "there are only 2", taken(PROGRAM(succeeding, .nodes = 3)));
    memcpy(dsdn_node_edit(rig_state(), dsdn_node_find(rig_state(), rig_key(NODE_0 + 2)))->operator, rig_key(OPERATOR_0 + 1), 32);
    fails(INCOMPLETE, "there is only 1", taken(PROGRAM(linux_program, PLAIN)));
}

static void a_worker_starts(void)
{
    rig.on_turn = NULL;
    declare_worker(NODE_0, false, 1, 256);
}

static void a_run_waits_fifteen_seconds_for_a_worker(void **unused)
{
    uint64_t begun = rig.ticks;
    (void)unused;
    dsdn_set_timeout(rig.client, 60);
    fails(INCOMPLETE, "runs workloads", run(PROGRAM(succeeding, PLAIN)));
    assert_in_range(rig.ticks - begun, 15000, 15200);
    assert_true(dsdn_zero32(key) && !nodes.upload_cnt);
    rig.on_turn = a_worker_starts;
    succeeds(run(PROGRAM(succeeding, PLAIN)));
}

static struct job_bill bill_of(const struct dsdn_run_options *options)
{
    struct job_bill bill;
    succeeds(load(options));
    succeeds(client_job_bill(&job, rig.client, &bill, no_error()));
    return bill;
}

/* docs/reference/workloads.md has the tariff.  The estimate rounds each time up to whole seconds. */
static void the_default_fee_covers_the_limits_on_each_node(void **unused)
{
    (void)unused;
    assert_int_equal(bill_of(PROGRAM(succeeding, PLAIN)).most, WORK_MIN);
    chain_set(&chain, "cycle_price", 1000000);
    chain_set(&chain, "memory_price", 3600 * 1024);
    chain_set(&chain, "network_price", 64 * 5000);
    assert_in_range(bill_of(PROGRAM(succeeding, PLAIN)).most, 10 * 1000000 + 10 * 256, 10 * 1000000 + 11 * 256 + 2);
    const uint64_t one = 20 * 3 * 1000000 + 20 * 100 + 5000;
    assert_in_range(bill_of(PROGRAM(linux_program, .seconds = 20, .processes = 3, .memory_mb = 100)).most, 2 * one, 2 * (one + 100 + 2));

    /* A small file has two chunks.  The rows are the workload, the account and its lease, and for each file
     * the object and five for each chunk. */
    const uint64_t program = bill_of(PROGRAM(succeeding, PLAIN)).files, both = bill_of(PROGRAM(succeeding, .input_bytes = "a", .input_len = 1)).files;
    assert_int_equal(2 * program - both, 3 * ROW_FEE);
}

static void nothing_is_uploaded_before_the_price_is_accepted(void **unused)
{
    (void)unused;
    rent_workers(&chain);
    fails(USAGE, "--fee must be at least 0.01", run(PROGRAM(succeeding, .max_fee = WORK_MIN - 1)));
    const uint64_t most = 1000 * TOKEN - bill_of(PROGRAM(succeeding, PLAIN)).files;
    fails(INCOMPLETE, "0.00000001 are missing", run(PROGRAM(succeeding, .max_fee = most + 1)));
    fails(INCOMPLETE, "are missing", run(PROGRAM(succeeding, .max_fee = UINT64_MAX)));
    rig.declines = true;
    fails(INTERRUPTED, "declined", run(PROGRAM(succeeding, .max_fee = most)));
    assert_int_equal(rig.price.amount, 1000 * TOKEN);
    assert_true(!nodes.upload_cnt && !rig.submitted_cnt);
}

static void assert_object(const uint8_t object[32], uint32_t size)
{
    struct file f;
    file_make(&f, FILE_OWNER, size);
    assert_int_equal(dsdn_object_find(rig_state(), object),
                     dsdn_query_object(rig_state(), rig_key(FILE_OWNER), f.id));
}

static void the_log_gets_the_files_and_limits_of_the_workload(void **unused)
{
    (void)unused;
    rent_workers(&chain);
    succeeds(run(PROGRAM(succeeding, .input_bytes = "abc", .input_len = 3, .store_bytes = "kept", .store_len = 4, .max_fee = TOKEN)));
    assert_object(workload()->module, sizeof succeeding - 1);
    assert_object(workload()->input, 3);
    assert_object(workload()->store, 4);
    assert_true(workload()->escrow == TOKEN && workload()->steps_max < 100 && workload()->pricing == DSDN_PRICING_TARIFF);
    assert_int_equal(workload()->deadline, chain.time_ms + 3 * HOUR_MS);

    chain_set(&chain, "claim_ms", 4 * HOUR_MS);
    succeeds(run(PROGRAM(linux_program, .seconds = 5, .memory_mb = 7, .processes = 3)));
    assert_true(workload()->replicas == 2 && workload()->steps_max == 5 * SECOND_NS && workload()->memory_mb == 7 && workload()->cpu == 3);
    assert_true(dsdn_zero32(workload()->input) && nodes.upload_cnt == 4);
    assert_int_equal(workload()->deadline, chain.time_ms + 2 * HOUR_MS);
    assert_int_equal(scratch_count(sub(&rig.home, "draws").text), 1);
}

static void a_run_that_is_repeated_on_its_way_is_the_same_workload(void **unused)
{
    uint8_t first[32];
    (void)unused;
    fund_work_account();
    rent_workers(&chain);
    rig.response = SUBMISSION_REFUSED;
    fails(AUTHORITY, "says no", run(PROGRAM(succeeding, PLAIN)));
    assert_true(dsdn_zero32(key));
    rig.response = SUBMISSION_ACCEPTED;
    rig.stalled = true;
    fails(INCOMPLETE, "not in the log yet", run(PROGRAM(succeeding, PLAIN)));
    memcpy(first, key, 32);
    rig.stalled = false;
    chain.time_ms += SECOND_MS;
    succeeds(run(PROGRAM(succeeding, PLAIN)));
    assert_memory_equal(key, first, 32);
    succeeds(run(PROGRAM(succeeding, PLAIN)));
    assert_int_equal(rig_state()->tables[dsdn_TABLE_workload].live_cnt, 2);
}

static void a_repeated_wasi_run_is_the_same_workload_although_its_seed_is_new(void **unused)
{
    static const char command[] = "\0asm\1\0\0\0\1\4\1\x60\0\0\3\2\1\0\5\3\1\0\1\7\23\2\6memory\2\0\6_start\0\0\12\4\1\2\0\x0b";
    uint8_t first[32];
    (void)unused;
    fund_work_account();
    rent_workers(&chain);
    dsdn_set_timeout(rig.client, 1);
    rig.stalled = true;
    fails(INCOMPLETE, "not in the log yet", run(PROGRAM(command, .input_bytes = "a", .input_len = 1)));
    memcpy(first, key, 32);
    chain.time_ms += SECOND_MS;
    fails(INCOMPLETE, "not in the log yet", run(PROGRAM(command, .input_bytes = "a", .input_len = 1)));
    assert_memory_equal(key, first, 32);
    fails(INCOMPLETE, "not in the log yet", run(PROGRAM(command, .input_bytes = "b", .input_len = 1)));
    assert_memory_not_equal(key, first, 32);
    fails(INCOMPLETE, "not in the log yet", run(PROGRAM(command, .input_bytes = "a", .input_len = 1, .seed = "s")));
    assert_memory_not_equal(key, first, 32);
    assert_int_equal(unlink(sub(&rig.home, "run-mark").text), 0); /* as on another machine with this key */
    fails(INCOMPLETE, "not in the log yet", run(PROGRAM(command, .input_bytes = "a", .input_len = 1)));
    assert_memory_not_equal(key, first, 32);
}

static void a_pending_run_does_not_stand_in_for_one_with_other_pricing(void **unused)
{
    uint8_t first[32];
    (void)unused;
    fund_work_account();
    rent_workers(&chain);
    dsdn_set_timeout(rig.client, 1);
    rig.stalled = true;
    fails(INCOMPLETE, "not in the log yet", run(PROGRAM(succeeding, PLAIN, .max_fee = TOKEN)));
    memcpy(first, key, 32);
    fails(INCOMPLETE, "not in the log yet", run_on((struct work_terms){.auction = true}, PROGRAM(succeeding, PLAIN, .max_fee = TOKEN)));
    assert_memory_not_equal(key, first, 32);
}

static void an_auction_has_one_node_and_time_for_bids(void **unused)
{
    const struct work_terms auction = {.auction = true};
    (void)unused;
    rent_workers(&chain);
    fails(USAGE, "leave out --nodes", run_on(auction, PROGRAM(succeeding, .nodes = 2)));
    succeeds(run_on(auction, PROGRAM(succeeding, PLAIN)));
    fails(USAGE, "only on Linux programs", challenge());
    succeeds(cancel());
    succeeds(run_on(auction, PROGRAM(linux_program, .max_fee = TOKEN)));
    assert_true(workload()->pricing == DSDN_PRICING_AUCTION && workload()->replicas <= 1);
    assert_int_equal(workload()->deadline, chain.time_ms + 3 * HOUR_MS + 3 * MINUTE_MS);
    fails(USAGE, "has no result", challenge());
    rig_event(NODE_0, dsdn_EVENT_bid_placed, &(struct dsdn_ev_bid_placed){key, {0, TOKEN / 2}, 2 * MINUTE_MS});
    fails(INCOMPLETE, "once it has a bid", cancel());
    chain_set(&chain, "market_listed", 1);
    fails(USAGE, "MARKET_UNLISTED", run_on(auction, PROGRAM(succeeding, PLAIN)));
}

static void a_contract_serves_only_its_buyer_and_what_its_node_can_run(void **unused)
{
    static const uint8_t id[32] = {1}, any[32];
    (void)unused;
    declare_worker(NODE_0, true, 1, 256);
    rig_event(NODE_0, dsdn_EVENT_offer_posted, &(struct dsdn_ev_offer_posted){id, 0, DSDN_TIER_GOLD, 1, 24, {0, TOKEN}, chain.time_ms + HOUR_MS, 0});
    rig_event(BOB, dsdn_EVENT_order_posted, &(struct dsdn_ev_order_posted){id, 0, DSDN_TIER_GOLD, 1, 1, {0, TOKEN}, 0, any, 0});
    char contract[65];
    dsdn_hex_encode(dsdn_contract_at(rig_state(), 0)->contract, 32, contract);
    const struct work_terms terms = {.contract = contract};
    succeeds(run_on(terms, PROGRAM(succeeding, PLAIN)));
    assert_true(workload()->pricing == DSDN_PRICING_CONTRACT && !workload()->escrow);
    fails(USAGE, "cannot be combined", run_on((struct work_terms){.contract = contract, .auction = true}, PROGRAM(succeeding, PLAIN)));
    fails(USAGE, "cannot be combined", run_on((struct work_terms){.contract = contract, .model = "ab"}, PROGRAM(succeeding, PLAIN)));
    fails(USAGE, "leave out --nodes", run_on(terms, PROGRAM(succeeding, .nodes = 3)));
    fails(USAGE, "does not cover Linux", run_on(terms, PROGRAM(linux_program, PLAIN)));
    dsdn_worker_edit(rig_state(), dsdn_worker_find(rig_state(), rig_key(NODE_0)))->memory_mb = 255;
    fails(INCOMPLETE, "asks for 256 MiB and 1 CPUs, and the node offers 255", run_on(terms, PROGRAM(succeeding, PLAIN)));
    rig_become(CAROL);
    fails(USAGE, "only its buyer", run_on(terms, PROGRAM(succeeding, PLAIN)));
}

static void a_run_that_no_node_takes_is_told_why(void **unused)
{
    static const uint8_t id[32] = {1}, any[32];
    (void)unused;
    declare_worker(NODE_0, true, 1, 256);
    succeeds(run(PROGRAM(succeeding, PLAIN)));
    fails(INCOMPLETE, "the coordinator has not assigned it", client_workloads_wait(rig.client, key, no_error()));
    const uint8_t slots = (uint8_t)dsdn_worker_at(rig_state(), 0)->slots;
    rig_event(NODE_0, dsdn_EVENT_offer_posted, &(struct dsdn_ev_offer_posted){id, 0, DSDN_TIER_GOLD, slots, 24, {0, TOKEN}, chain.time_ms + HOUR_MS, 0});
    rig_event(BOB, dsdn_EVENT_order_posted, &(struct dsdn_ev_order_posted){id, 0, DSDN_TIER_GOLD, slots, 1, {0, TOKEN}, 0, any, 0});
    fails(INCOMPLETE, "has sold all its slots", client_workloads_wait(rig.client, key, no_error()));
    fails(INCOMPLETE, "has sold all its slots", taken(PROGRAM(succeeding, PLAIN)));
    dsdn_node_edit(rig_state(), dsdn_node_find(rig_state(), rig_key(NODE_0)))->tls_not_after = 1;
    fails(INCOMPLETE, "expired certificate", taken(PROGRAM(succeeding, PLAIN)));
}

/* ---- workloads in the log ---- */

static void only_a_waiting_workload_is_cancelled_and_only_by_its_submitter(void **unused)
{
    (void)unused;
    fund_work_account();
    rent_workers(&chain);
    succeeds(run(PROGRAM(succeeding, PLAIN)));
    rig_become(CAROL);
    fails(USAGE, "only its submitter", cancel());
    rig_become(BOB);
    succeeds(cancel());
    succeeds(cancel());
    assert_true(workload()->state == DSDN_WORK_CANCELLED && rig.submitted_cnt == 2);
    fails(INCOMPLETE, "cancelled", dsdn_get_result(rig.client, key, false, &result, no_error()));

    succeeds(run(PROGRAM(succeeding, PLAIN)));
    rig.meanwhile = assign;
    fails(INCOMPLETE, "this one is running", cancel());
    fails(INCOMPLETE, "this one is running", cancel());
    assert_int_equal(rig.submitted_cnt, 4);
    key[0]++;
    fails(NOT_FOUND, "does not exist", cancel());
    fails(NOT_FOUND, "does not exist", dsdn_get_result(rig.client, key, false, &result, no_error()));
}

static void own_workloads_are_found_by_a_prefix_and_listed_oldest_first(void **unused)
{
    uint8_t keys[17][32], found[32];
    uint32_t ambiguous_cnt = 0;
    (void)unused;
    rent_workers(&chain);
    for (int i = 0; i < 17; i++) {
        chain.time_ms += SECOND_MS;
        succeeds(run(PROGRAM(succeeding, PLAIN)));
        memcpy(keys[i], key, 32);
    }
    succeeds(printed_close(&printed, client_workloads_report_all(rig.client, printed_open(&printed), no_error())));
    for (int i = 0; i < 17; i++) {
        succeeds(client_workloads_find(rig.client, hex_of(keys[i], 8), found, no_error()));
        assert_memory_equal(found, keys[i], 32);
        ambiguous_cnt += client_workloads_find(rig.client, hex_of(keys[i], 1), found, NULL) == DSDN_E_USAGE;
        if (i) assert_true(strstr(printed.json.bytes, hex_of(keys[i - 1], 64)) < strstr(printed.json.bytes, hex_of(keys[i], 64)));
    }
    assert_true(ambiguous_cnt >= 2);
    fails(NOT_FOUND, "", client_workloads_find(rig.client, "", found, no_error()));
    fails(INCOMPLETE, "has no receipt", client_workloads_receipt(rig.client, hex_of(key, 8), found, no_error()));
    rig_become(CAROL);
    fails(NOT_FOUND, "", client_workloads_find(rig.client, hex_of(key, 63), found, no_error()));
    succeeds(client_workloads_find(rig.client, hex_of(key, 64), found, no_error()));
}

static bool is_stored(const uint8_t object[32])
{
    return !dsdn_object_gone(rig_state(), dsdn_object_at(rig_state(), dsdn_object_find(rig_state(), object)));
}

static void renew(void)
{
    succeeds(dsdn_renew_rent(rig.client, NULL, 0, 0, NULL, no_error()));
}

static uint64_t spendable(void)
{
    return dsdn_chain_spendable(rig_state(), rig_key(BOB), chain.time_ms);
}

static void files_stay_for_a_week_after_their_last_workload(void **unused)
{
    (void)unused;
    rent_workers(&chain);
    succeeds(run(PROGRAM(succeeding, .input_bytes = "a", .input_len = 1)));
    const struct dsdn_row_workload first = *workload();
    succeeds(cancel());
    rig_pass(7ull * DAY_MS - HOUR_MS);
    succeeds(run(PROGRAM(succeeding, PLAIN)));
    succeeds(cancel());
    renew();
    assert_true(is_stored(first.input));
    rig_pass(2ull * HOUR_MS);
    renew();
    assert_true(!is_stored(first.input) && is_stored(first.module));
    succeeds(dsdn_withdraw_rent(rig.client, 0, no_error()));
    assert_false(is_stored(first.module));
}

static void kept_files_give_way_to_a_run_that_needs_their_tokens(void **unused)
{
    (void)unused;
    rent_workers(&chain);
    fund_work_account();
    succeeds(run(PROGRAM(succeeding, .input_bytes = "a", .input_len = 1)));
    const struct dsdn_row_workload first = *workload();
    succeeds(cancel());
    rig_pass(2ull * HOUR_MS);
    fails(INCOMPLETE, "are missing", run(PROGRAM(succeeding, .max_fee = 2 * spendable())));
    assert_true(is_stored(first.input));
    succeeds(run(PROGRAM(succeeding, .max_fee = spendable() + TOKEN / 2)));
    assert_true(!is_stored(first.input) && is_stored(workload()->module));
}

static void kept_files_give_way_to_a_renewal_that_needs_their_tokens(void **unused)
{
    (void)unused;
    rent_workers(&chain);
    succeeds(run(PROGRAM(succeeding, PLAIN)));
    const struct dsdn_row_workload kept = *workload();
    succeeds(cancel());
    for (int needs_all = 0; needs_all < 2; needs_all++) {
        fund_work_account();
        succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
        client_work_settle(rig.client, needs_all ? spendable() : TOKEN);
        succeeds(agent_end(rig.client, DSDN_OK));
        assert_int_equal(is_stored(kept.module), !needs_all);
    }
}

/* A renewal refunds them. */
static void tie_up_tokens(void)
{
    uint8_t account[32];
    assert_true(client_work_account(rig.client, account));
    rig_transfer(BOB, account, spendable() / 10);
}

static void with_a_low_balance_files_are_deleted_once_no_workload_needs_them(void **unused)
{
    (void)unused;
    rent_workers(&chain);
    tie_up_tokens();
    succeeds(run(PROGRAM(succeeding, .input_bytes = "own", .input_len = 3, .days = 30)));
    const struct dsdn_row_workload own = *workload();
    succeeds(cancel());
    succeeds(run(PROGRAM(succeeding, .input_bytes = "a", .input_len = 1)));
    const struct dsdn_row_workload first = *workload();
    succeeds(cancel());
    succeeds(run(PROGRAM(succeeding, .input_bytes = "bb", .input_len = 2)));
    const struct dsdn_row_workload second = *workload();
    assert_true(is_stored(first.input));
    renew();
    assert_true(!is_stored(first.input) && is_stored(first.module) && is_stored(second.input));

    succeeds(cancel());
    rig_pass(HOUR_MS);
    tie_up_tokens();
    succeeds(run(PROGRAM(succeeding, PLAIN)));
    assert_true(!is_stored(second.input) && is_stored(second.module));
    assign();
    renew();
    commit(
        (struct dsdn_ev_execution_committed){.output_hash = key, .state_root_after = key, .instructions = 3});
    tie_up_tokens();
    renew();
    assert_true(is_stored(second.module)); /* the result can be disputed */
    rig_pass(DAY_MS);
    tie_up_tokens();
    renew();
    assert_true(!is_stored(second.module) && is_stored(own.module) && is_stored(own.input));
}

static void another_machine_deletes_the_program(void)
{
    struct file f;
    file_make(&f, FILE_OWNER, sizeof succeeding - 1);
    rig_event(FILE_OWNER, dsdn_EVENT_delete_requested, &(struct dsdn_ev_delete_requested){.target = f.id});
}

static void a_file_that_is_cleaned_up_during_a_submission_is_stored_again(void **unused)
{
    (void)unused;
    rent_workers(&chain);
    fund_work_account();
    rig.meanwhile = another_machine_deletes_the_program;
    succeeds(run(PROGRAM(succeeding, PLAIN)));
    assert_true(nodes.upload_cnt == 2 && is_stored(workload()->module));
}

static bool slow_machine(void *self)
{
    (void)self;
    rig.ticks += SECOND_MS;
    return false;
}

static void a_result_is_checked_against_the_log(void **unused)
{
    static uint8_t bytes[DSDN_ANSWER_HEAD + 3];
    const struct dsdn_answer answer = {DSDN_WASM_RETURNED, 7, 5, {(const uint8_t *)"line\n", 5}, {(const uint8_t *)"out", 3}};
    struct dsdn_wasm_extent output = {.len = 3}, store = {.len = 5};
    uint8_t output_hash[32], store_hash[32], store_key[32];
    (void)unused;
    rent_workers(&chain);
    rig.client->options.cancelled = slow_machine; /* so that no trial knows the result */
    succeeds(run(PROGRAM(looping, .nodes = 1)));
    rig.client->options.cancelled = NULL;
    fails(INCOMPLETE, "no result yet: waiting for a node", get_result(false));
    assert_described("\"state\":\"queued\",\"kind\":\"wasm\",\"pricing\":\"tariff\",\"submitter\":\"",
                     rig_key(BOB));
    assert_described("\"nodes\":[],\"steps_max\":", NULL);
    assert_described("\"program_hash\":\"", workload()->program);
    assign();
    assert_described("\"nodes\":[\"", workload()->node);
    fails(INCOMPLETE, "no result yet: running on a node", get_result(false));

    dsdn_answer_head(&answer, bytes);
    memcpy(bytes + DSDN_ANSWER_HEAD, answer.output.bytes, 3);
    dsdn_wasm_area_root(answer.output.bytes, 3, output.root);
    dsdn_wasm_output_hash(answer.status, answer.code, &output, output_hash);
    dsdn_wasm_area_root((const uint8_t *)"store", 5, store.root);
    dsdn_wasm_bytes_hash(&store, store_hash);
    commit((struct dsdn_ev_execution_committed){.output_hash = output_hash, .state_root_after = store_hash, .output_bytes = 3, .instructions = 3});
    assert_described("\"steps\":3,\"output_bytes\":3,\"output_hash\":\"", output_hash);
    assert_lacks(printed.json.bytes, "reason");
    uint64_t begun = rig.ticks;
    fails(NOT_FOUND, "the node lacks it", get_result(false));
    assert_true(!result && rig.ticks - begun < SECOND_MS);
    fails(INCOMPLETE, "this one has ended", cancel());

    struct dsdn_buffer *served = serve(worker(), key, bytes, sizeof bytes);
    succeeds(get_result(false));
    assert_true(result->exit_code == 7 && result->steps == 3 && result->log_len == 5 && !result->store && !result->store_len);
    assert_true(result->output_len == 3 && !memcmp(result->output, "out", 3));
    dsdn_answer_store_key(key, store_key);
    struct dsdn_buffer *served_store = serve(worker(), store_key, "store", 5);
    succeeds(get_result(true));
    assert_true(result->store_len == 5 && !memcmp(result->store, "store", 5));
    served_store->bytes[4]++;
    fails(PROOF, "store is not the one", get_result(true));
    served->bytes[DSDN_ANSWER_HEAD]++;
    fails(PROOF, "does not match its commitment", get_result(false));
    nodes.unreachable = worker();
    fails(IO, "unreachable", get_result(false));
}

/* Its node commits to an exit code, an output and a store, and serves them. */
static void answer_with(uint32_t code, const char *output, const char *store)
{
    static uint8_t bytes[DSDN_ANSWER_HEAD + 16];
    const struct dsdn_answer answer = {DSDN_WASM_RETURNED, code, strlen(store), {NULL, 0}, {(const uint8_t *)output, strlen(output)}};
    uint8_t output_hash[32], store_hash[32];
    dsdn_answer_head(&answer, bytes);
    memcpy(bytes + DSDN_ANSWER_HEAD, output, answer.output.len);
    dsdn_answer_output_hash(&answer, output_hash);
    dsdn_workload_hash((struct dsdn_view){(const uint8_t *)store, answer.store_len}, store_hash);
    assign();
    commit((struct dsdn_ev_execution_committed){
        .output_hash = output_hash, .state_root_after = store_hash, .output_bytes = answer.output.len, .instructions = 3});
    serve(worker(), key, bytes, DSDN_ANSWER_HEAD + answer.output.len);
}

static void a_result_must_be_that_of_the_trial(void **unused)
{
    static const struct {
        uint32_t code;
        const char *output, *store, *refusal;
    } cases[] = {{0, "", "kept", "another output or ending"},
                 {7, "more", "kept", "another output or ending"},
                 {7, "", "lost", "another store"},
                 {7, "", "kept", NULL}};
    (void)unused;
    rent_workers(&chain);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        succeeds(run(PROGRAM(exiting_7, .store_bytes = "kept", .store_len = 4)));
        assert_true(workload()->replicas <= 1);
        answer_with(cases[i].code, cases[i].output, cases[i].store);
        if (!cases[i].refusal) break;
        fails(PROOF, cases[i].refusal, get_result(false));
        assert_null(result);
        assert_described("\"unconfirmed\":true", NULL);
    }
    succeeds(get_result(false));
    assert_true(result->exit_code == 7 && result->failure.code == DSDN_E_INCOMPLETE);

    const struct path trials = sub(&rig.home, "trials"), record = sub(&trials, hex_of(key, 64));
    assert_int_equal(truncate(record.text, 95), 0);
    fails(MALFORMED, "it is damaged", get_result(false));
}

static void a_trial_that_traps_or_uses_up_its_steps_is_compared_too(void **unused)
{
    (void)unused;
    rent_workers(&chain);
    succeeds(run(PROGRAM(trapping, PLAIN)));
    answer_with(0, "", "");
    fails(PROOF, "is false", get_result(false));
    succeeds(run(PROGRAM(looping, .steps = 5000)));
    answer_with(0, "", "");
    fails(PROOF, "is false", get_result(false));
}

static void the_input_in_the_log_selects_one_of_several_trials(void **unused)
{
    (void)unused;
    rent_workers(&chain);
    succeeds(run(PROGRAM(succeeding, PLAIN)));
    const struct job_trial later = {.finished = true, .hashes = {.input = {1}}};
    succeeds(client_trial_record(rig.client->options.home, rig_state(), key, &later, no_error()));
    answer_with(0, "", "");
    succeeds(get_result(false));

    succeeds(run(PROGRAM(succeeding, PLAIN)));
    succeeds(client_trial_record(rig.client->options.home, rig_state(), key, &later, no_error()));
    answer_with(1, "", "");
    fails(PROOF, "is false", get_result(false));
}

/* Each look at it takes a second, so a trial is over after a few. */
static void a_module_whose_trial_does_not_finish_gets_two_nodes(void **unused)
{
    (void)unused;
    rent_workers(&chain);
    dsdn_set_timeout(rig.client, 600);
    rig.client->options.cancelled = slow_machine;
    succeeds(run(PROGRAM(looping, PLAIN)));
    assert_true(workload()->replicas == 2 && workload()->escrow == 2 * WORK_MIN);
    assert_has(rig.notices, "so two nodes run it");
    succeeds(run(PROGRAM(looping, .nodes = 1)));
    assert_true(workload()->replicas <= 1 && workload()->escrow == WORK_MIN);
    succeeds(run(PROGRAM(looping, .nodes = 3)));
    assert_int_equal(workload()->replicas, 3);
    succeeds(run_on((struct work_terms){.auction = true}, PROGRAM(looping, PLAIN)));
    assert_true(workload()->replicas <= 1);
    succeeds(run_on((struct work_terms){.keeps_steps = true}, PROGRAM(looping, PLAIN)));
    assert_int_equal(workload()->replicas, 2);
    assert_int_not_equal(access(sub(&rig.home, "trials").text, F_OK), 0);
    succeeds(run_on((struct work_terms){.keeps_steps = true}, PROGRAM(succeeding, .steps = 5000)));
    assert_true(workload()->replicas <= 1 && workload()->steps_max == 5000);
    assert_int_equal(access(sub(&rig.home, "trials").text, F_OK), 0);
}

/* ---- matrix products ---- */

static void equal_factors_are_stored_once_and_each_product_is_a_workload(void **unused)
{
    const struct path a = write_matrix("a", SIDE, INNER, 1), b = write_matrix("b", INNER, SIDE, 2);
    struct multiply_options o = {(const char *[]){a.text, b.text, b.text, a.text}, 4, .max_fee = 500 * TOKEN, .copies = 2};
    uint8_t keys[3][32], product[4 * SIDE * SIDE];
    uint32_t cnt;
    (void)unused;
    rent_workers(&chain);
    fails(MALFORMED, "as many columns as the second has rows", client_multiply(rig.client, &o, keys, &cnt, no_error()));
    o.path_cnt = 3;
    fails(INCOMPLETE, "1000.00000000 of them for the run", client_multiply(rig.client, &o, keys, &cnt, no_error()));
    o.max_fee = TOKEN;
    succeeds(client_multiply(rig.client, &o, keys, &cnt, no_error()));
    assert_true(cnt == 2 && nodes.push_cnt == 2 && !dsdn_equal32(keys[0], keys[1]));
    assert_in_range(1000 * TOKEN - chain_balance(&chain, BOB), 2 * TOKEN, rig.price.amount);
    memcpy(key, keys[1], 32);
    const struct dsdn_row_matrix_task *task = dsdn_matrix_task_of(rig_state(), key);
    assert_true(task->m == SIDE && task->k == INNER && task->n == SIDE && workload()->escrow == TOKEN && workload()->memory_mb == 64);
    assert_int_equal(dsdn_object_at(rig_state(), dsdn_object_find(rig_state(), workload()->module))->rf, 2);
    fails(USAGE, "needs no vote", challenge());
    const uint64_t first_price = rig.price.amount;
    succeeds(client_multiply(rig.client, &o, keys, &cnt, no_error()));
    assert_true(nodes.push_cnt == 2 && rig.price.amount < first_price && !dsdn_equal32(keys[1], key));

    compute_product(product);
    succeeds(client_multiply_local(&o, &result, no_error()));
    assert_true(result->output_len == sizeof product && !memcmp(result->output, product, sizeof product));
}

static void a_product_comes_from_a_keeper_if_the_worker_serves_another(void **unused)
{
    uint8_t product[4 * SIDE * SIDE];
    (void)unused;
    compute_product(product);
    multiply_to(product);
    serve(worker(), key, product, sizeof product)->bytes[0]++;
    fails(PROOF, "not the one that it committed to", get_result(false));
    rig_pass(2 * MINUTE_MS); /* the keepers are drawn */
    const struct dsdn_row_matrix_task *task = dsdn_matrix_task_of(rig_state(), key);
    assert_true(task->keepers_len >= 32);
    serve(person_of_node(&chain, dsdn_node_find(rig_state(), task->keepers + task->keepers_len - 32)), key, product, sizeof product);
    succeeds(get_result(false));
    assert_true(!result->failure.code && client_product_of(result)->checked && !memcmp(result->output, product, sizeof product));

    nodes.served[1].key[0]++;
    succeeds(get_result(false));
    assert_true(result->failure.code == DSDN_E_INCOMPLETE && !client_product_of(result)->checked);
    assert_has(result->failure.message, "could not be checked: the second factor");
}

static void a_wrong_product_is_refuted_only_on_request(void **unused)
{
    uint8_t product[4 * SIDE * SIDE];
    (void)unused;
    compute_product(product);
    product[4 * (3 * SIDE + 5)]++;
    multiply_to(product);
    serve(worker(), key, product, sizeof product);
    succeeds(get_result(false));
    assert_int_equal(result->failure.code, DSDN_E_PROOF);
    fails(PROOF, "--refute` proves that", reject(false));
    assert_has(rig.error.message, "entry [3, 5]");
    client_product_describe(&printed.json, client_product_of(result));
    assert_has(printed.json.bytes,
               "\"matrix\":{\"rows\":20,\"columns\":20,\"checked\":true,\"wrong_row\":3,\"wrong_column\":5}");
    assert_int_equal(workload()->state, DSDN_WORK_DONE);
    rig.response = SUBMISSION_REFUSED;
    fails(PROOF, "The refutation failed", reject(true));
    assert_has(printed.json.bytes, "\"refuted\":false");
    rig.response = SUBMISSION_ACCEPTED;
    fails(PROOF, "It has been refuted", reject(true));
    assert_has(printed.json.bytes, "\"refuted\":true");
    assert_true(workload()->state != DSDN_WORK_DONE && rig.client->lock < 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(limits_have_the_defaults_of_their_kind),
        TEST(source_code_is_answered_with_its_compiler),
        TEST(contradictory_options_are_refused),
        TEST(bytes_in_memory_are_named_after_their_content),
        TEST(a_result_says_how_the_program_ended),
        TEST(a_trial_lowers_the_steps_only_if_the_program_ends),
        TEST(measuring_doubles_the_limits_and_adds_a_margin),
        TEST(a_refusal_names_what_the_nodes_lack),
        TEST(a_run_waits_fifteen_seconds_for_a_worker),
        TEST(the_default_fee_covers_the_limits_on_each_node),
        TEST(nothing_is_uploaded_before_the_price_is_accepted),
        TEST(the_log_gets_the_files_and_limits_of_the_workload),
        TEST(files_stay_for_a_week_after_their_last_workload),
        TEST(kept_files_give_way_to_a_run_that_needs_their_tokens),
        TEST(kept_files_give_way_to_a_renewal_that_needs_their_tokens),
        TEST(with_a_low_balance_files_are_deleted_once_no_workload_needs_them),
        TEST(a_file_that_is_cleaned_up_during_a_submission_is_stored_again),
        TEST(a_run_that_is_repeated_on_its_way_is_the_same_workload),
        TEST(an_auction_has_one_node_and_time_for_bids),
        TEST(a_pending_run_does_not_stand_in_for_one_with_other_pricing),
        TEST(a_contract_serves_only_its_buyer_and_what_its_node_can_run),
        TEST(a_run_that_no_node_takes_is_told_why),
        TEST(only_a_waiting_workload_is_cancelled_and_only_by_its_submitter),
        TEST(own_workloads_are_found_by_a_prefix_and_listed_oldest_first),
        TEST(a_result_is_checked_against_the_log),
        TEST(a_result_must_be_that_of_the_trial),
        TEST(a_trial_that_traps_or_uses_up_its_steps_is_compared_too),
        TEST(the_input_in_the_log_selects_one_of_several_trials),
        TEST(a_module_whose_trial_does_not_finish_gets_two_nodes),
        TEST(a_repeated_wasi_run_is_the_same_workload_although_its_seed_is_new),
        TEST(equal_factors_are_stored_once_and_each_product_is_a_workload),
        TEST(a_product_comes_from_a_keeper_if_the_worker_serves_another),
        TEST(a_wrong_product_is_refuted_only_on_request),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
