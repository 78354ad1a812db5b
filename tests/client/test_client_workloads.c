/* link: dsdn_wallet --wrap=agent_open_transfers --wrap=dsdn_client_fetch --wrap=dsdn_client_push --wrap=client_probe_nodes
 --wrap=client_probe_refuses --wrap=client_upload_for_workload --wrap=dsdn_program_load --wrap=dsdn_program_check_processor
 --wrap=dsdn_program_run --wrap=dsdn_program_end
 --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply --wrap=follower_open --wrap=follower_close
 --wrap=follower_catch_up --wrap=follower_turn --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync
 --wrap=dsdn_follow_store --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end */
/* Workloads from their options to their results, against the reducers.  The nodes and the sandbox of Linux programs are mocks. */
#include "tests/support/client_rig.h"

#include "client/describe.h"
#include "client/job.h"
#include "client/probe.h"
#include "client/product.h"
#include "client/upload.h"
#include "client/wallet/trade.h"
#include "client/workloads.h"
#include "roles/book/queries.h"
#include "roles/market/queries.h"
#include "roles/matrix/queries.h"
#include "roles/work/queries.h"

enum { OPERATOR_0 = 10, WORK_MIN = 1000000, ROW_FEE = 10000, SERVED_MAX = 8 };
#define SECOND_NS UINT64_C(1000000000)

/* A module whose function dsdn_run has this body of seven bytes. */
#define MODULE(body) "\0asm\1\0\0\0\1\5\1\x60\0\1\x7f\3\2\1\0\5\3\1\0\1\7\14\1\10dsdn_run\0\0\12\13\1\11\0" body "\x0b"
static const char succeeding[] = MODULE("\1\1\1\1\1\x41\0"), exiting_7[] = MODULE("\1\1\1\1\1\x41\7"), trapping[] = MODULE("\1\1\1\1\0\x41\0"),
                  looping[] = MODULE("\3\x40\14\0\13\x41\0"), linux_program[] = "\177ELF";
#define PROGRAM(text, ...) \
    (&(struct dsdn_run_options){.struct_size = sizeof(struct dsdn_run_options), .program_bytes = (text), .program_len = sizeof(text) - 1, __VA_ARGS__})
#define PLAIN .program = NULL

/* ---- the nodes ---- */

static struct {
    struct served {
        uint8_t node[32], key[32]; /* node zeros: any */
        struct dsdn_buffer bytes;
    } served[SERVED_MAX];
    uint32_t served_cnt, upload_cnt, push_cnt;
    int unreachable; /* a person */
} nodes;

static struct dsdn_buffer *serve(int node, const uint8_t key[32], const void *bytes, size_t len)
{
    assert_true(nodes.served_cnt < SERVED_MAX);
    struct served *s = &nodes.served[nodes.served_cnt++];
    if (node) memcpy(s->node, rig_key(node), 32);
    memcpy(s->key, key, 32);
    assert_int_equal(dsdn_buffer_add(&s->bytes, bytes, len, NULL), 0);
    return &s->bytes;
}

INSTEAD(int, agent_open_transfers, (struct dsdn * a, ERROR))
{
    (void)a, (void)why;
    return DSDN_OK;
}

INSTEAD(int, dsdn_client_fetch, (struct dsdn_client * c, const struct dsdn_fetch *fetch, uint64_t now_ms, dsdn_transfer_id *id, ERROR))
{
    struct dsdn_error absent = DSDN_ERROR_INIT;
    struct dsdn_client_out done = {.what = DSDN_CLIENT_DONE, .code = dsdn_fail(&absent, DSDN_E_NOT_FOUND, "the node lacks it"), .error = &absent};
    (void)c, (void)now_ms, (void)id, (void)why;
    for (const struct served *s = nodes.served; s < nodes.served + nodes.served_cnt; s++) {
        if (!dsdn_equal32(s->key, fetch->chunk) || !(dsdn_zero32(s->node) || dsdn_equal32(s->node, fetch->nodes))) continue;
        assert_int_equal(fetch->size, s->bytes.len);
        rig.client->out(rig.client->self, &(struct dsdn_client_out){.what = DSDN_CLIENT_LEAF, .bytes = {s->bytes.bytes, s->bytes.len}});
        done.code = DSDN_OK;
    }
    rig.client->out(rig.client->self, &done);
    return DSDN_OK;
}

/* Takes chunks of FILE_SIZE bytes, and gives them all their replicas. */
INSTEAD(int, dsdn_client_push, (struct dsdn_client * c, const struct dsdn_push *push, uint64_t now_ms, dsdn_transfer_id *id, ERROR))
{
    struct file f = {.row = dsdn_chunk_find(rig_state(), push->chunk)};
    (void)c, (void)now_ms, (void)id, (void)why;
    assert_int_equal(push->offer.size, FILE_SIZE);
    memcpy(f.key, push->chunk, 32);
    memcpy(f.block, push->bytes, FILE_SIZE);
    memcpy(f.hash, push->offer.hashes, 32);
    rig.client->out(rig.client->self, &(struct dsdn_client_out){.what = DSDN_CLIENT_DONE, .user = push->user});
    nodes.push_cnt++;
    serve(0, f.key, f.block, FILE_SIZE);
    file_place(&chain, &f);
    return DSDN_OK;
}

INSTEAD(int, client_probe_nodes, (const struct dsdn *a, struct probe *probes, uint32_t cnt, uint32_t timeout_ms, ERROR))
{
    (void)a, (void)timeout_ms, (void)why;
    for (uint32_t i = 0; i < cnt; i++) probes[i].result = PROBE_REACHABLE;
    return DSDN_OK;
}

INSTEAD(bool, client_probe_refuses, (const struct dsdn *a, const uint8_t node[32]))
{
    (void)a;
    return nodes.unreachable && dsdn_equal32(node, rig_key(nodes.unreachable));
}

/* The object's number is the size of the file. */
INSTEAD(int, client_upload_for_workload, (struct dsdn * a, const struct dsdn_put_options *put, uint8_t object[32], ERROR))
{
    struct file f;
    (void)a, (void)why;
    assert_true(put->is_public);
    nodes.upload_cnt++;
    file_make(&f, BOB, (uint32_t)put->size);
    memcpy(object, f.id, 32);
    chain.nonces[BOB] = nonce_of(BOB);
    if (dsdn_query_object(rig_state(), rig_key(BOB), f.id) == DSDN_NO_ROW) gives(OK, file_declare(&chain, &f, 1));
    return DSDN_OK;
}

/* ---- the sandbox ---- */

static struct {
    uint32_t processes, memory_mb; /* with fewer the program fails */
    uint32_t exact_mb;             /* with fewer its output differs */
    uint64_t run_ms;
} needs;

INSTEAD(int, dsdn_program_load, (struct dsdn_view image, struct dsdn_view input, struct dsdn_workload_ids *ids, ERROR))
{
    (void)image, (void)input, (void)why;
    *ids = (struct dsdn_workload_ids){.program = {0}};
    return DSDN_OK;
}

INSTEAD(int, dsdn_program_check_processor, (struct dsdn_view image, bool here, ERROR))
{
    (void)image, (void)here, (void)why;
    return DSDN_OK;
}

INSTEAD(int, dsdn_program_run, (struct dsdn_program * p, struct dsdn_vm_commitment *c, struct dsdn_answer *answer, struct dsdn_program_use *use, ERROR))
{
    (void)why;
    rig.ticks += needs.run_ms;
    *answer = (struct dsdn_answer){.status = DSDN_WASM_RETURNED,
                                   .code = p->processes < needs.processes || p->memory_mb < needs.memory_mb,
                                   .log = {(const uint8_t *)"log\n", 4},
                                   .output = {(const uint8_t *)"output", 6}};
    if (needs.run_ms * 1000000 > p->run_ns) *answer = (struct dsdn_answer){.status = DSDN_WASM_USED_UP, .code = DSDN_ANSWER_TIME};
    *c = (struct dsdn_vm_commitment){.output_hash = {p->memory_mb < needs.exact_mb}};
    *use = (struct dsdn_program_use){.cycles = needs.run_ms * 500000};
    return DSDN_OK;
}

INSTEAD(void, dsdn_program_end, (struct dsdn_program * p))
{
    (void)p;
}

/* ---- the rig ---- */

static struct job job;
static struct dsdn_result *result;
static struct printed printed;
static uint8_t key[32]; /* of the workload that was submitted last */

/* Three staked nodes of three operators, which compute nothing yet. */
static int set_up(void **unused)
{
    (void)unused;
    rig_begin();
    rent_open(&chain, (struct chain_options){.version = 5, .parameters = {{"clock_step_ms", NEVER_LATE}, {"storage_price", 0}}});
    chain.unchecked = true;
    for (int i = 0; i < NODES; i++) {
        const uint8_t *id = rig_key(NODE_0 + i), *operator = rig_key(OPERATOR_0 + i);
        memcpy(dsdn_node_edit(rig_state(), dsdn_node_find(rig_state(), id))->operator, operator, 32);
        rig_transfer(ALICE, operator, 50 * TOKEN);
        rig_transfer(ALICE, id, 10 * TOKEN);
        gives(OK, chain_deposit(&chain, OPERATOR_0 + i, id, DSDN_NODE_ROLE_STORAGE, 49 * TOKEN));
    }
    rig_become(BOB);
    memset(&nodes, 0, sizeof nodes);
    memset(&needs, 0, sizeof needs);
    return 0;
}

static int tear_down(void **unused)
{
    while (nodes.served_cnt) dsdn_buffer_free(&nodes.served[--nodes.served_cnt].bytes);
    client_job_close(&job);
    memset(&job, 0, sizeof job);
    dsdn_free_result(result);
    result = NULL;
    printed_free(&printed);
    return rig_end(unused);
}

static int load(const struct dsdn_run_options *options)
{
    client_job_close(&job);
    rig.notices[0] = 0;
    return client_job_load(&job, &rig.client->options, options, false, no_error());
}

static void declare_worker(int node, bool programs, uint16_t cpu, uint32_t memory_mb)
{
    const struct dsdn_ev_worker_declared e = {.node_id = rig_key(node), .slots = 4, .programs = programs, .cpu = cpu, .memory_mb = memory_mb};
    chain.time_ms += MINUTE_MS;
    rig_event(node, dsdn_EVENT_worker_declared, &e);
}

static int run(const struct dsdn_run_options *options)
{
    return dsdn_run_workload(rig.client, options, key, no_error());
}

static const struct dsdn_row_workload *workload(void)
{
    uint32_t row = dsdn_workload_find(rig_state(), key);
    assert_int_not_equal(row, DSDN_NO_ROW);
    return dsdn_workload_at(rig_state(), row);
}

static int worker(void)
{
    return person_of_node(&chain, dsdn_node_find(rig_state(), workload()->node));
}

static void assign(void)
{
    int node = person_of_node(&chain, dsdn_work_planned(rig_state(), dsdn_workload_find(rig_state(), key), chain.time_ms));
    rig_event(AUTHORITY, dsdn_EVENT_workload_assigned, &(struct dsdn_ev_workload_assigned){key, rig_key(node), chain.time_ms + 10 * MINUTE_MS});
}

/* ---- options ---- */

static void limits_have_the_defaults_of_their_kind(void **unused)
{
    (void)unused;
    succeeds(load(PROGRAM(succeeding, PLAIN)));
    assert_true(job.asks.kind == DSDN_WORK_WASM && job.asks.replicas == 1 && job.asks.steps_max == 10000000000 && job.asks.memory_mb == 256);
    assert_string_equal(rig.notices, "");
    succeeds(load(PROGRAM(succeeding, .steps = 9, .nodes = 3, .seconds = 1, .memory_mb = 1, .processes = 2)));
    assert_true(job.asks.replicas == 3 && job.asks.steps_max == 9 && job.asks.memory_mb == 256 && job.asks.cpu == 1);
    assert_has(rig.notices, "--seconds has no effect");
    assert_has(rig.notices, "--memory has no effect");
    assert_has(rig.notices, "--processes has no effect");
    succeeds(load(PROGRAM(linux_program, .steps = 9)));
    assert_true(job.asks.kind == DSDN_WORK_VM && job.asks.replicas == 2 && job.asks.steps_max == 60 * SECOND_NS);
    assert_true(job.asks.memory_mb == 256 && job.asks.cpu == 1);
    assert_has(rig.notices, "--steps has no effect");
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

static int taken(const struct dsdn_run_options *options)
{
    succeeds(load(options));
    return client_job_taken(&job, rig.client, no_error());
}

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

    /* A small file has two chunks.  The rows are the workload, the lease, and for each file the object and five for each chunk. */
    const uint64_t program = bill_of(PROGRAM(succeeding, PLAIN)).files, both = bill_of(PROGRAM(succeeding, .input_bytes = "a", .input_len = 1)).files;
    assert_int_equal(2 * program - both, 2 * ROW_FEE);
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
    file_make(&f, BOB, size);
    assert_int_equal(dsdn_object_find(rig_state(), object), dsdn_query_object(rig_state(), rig_key(BOB), f.id));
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

static int run_on(struct work_terms terms, const struct dsdn_run_options *options)
{
    return client_run_on_terms(rig.client, options, &terms, key, no_error());
}

static void a_pending_run_does_not_stand_in_for_one_with_other_pricing(void **unused)
{
    uint8_t first[32];
    (void)unused;
    rent_workers(&chain);
    dsdn_set_timeout(rig.client, 1);
    rig.stalled = true;
    fails(INCOMPLETE, "not in the log yet", run(PROGRAM(succeeding, PLAIN, .max_fee = TOKEN)));
    memcpy(first, key, 32);
    fails(INCOMPLETE, "not in the log yet", run_on((struct work_terms){.auction = true}, PROGRAM(succeeding, PLAIN, .max_fee = TOKEN)));
    assert_memory_not_equal(key, first, 32);
}

static int cancel(void)
{
    return dsdn_cancel_workload(rig.client, key, no_error());
}

static int challenge(void)
{
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    const struct wallet_dialogue d = {.report = *printed_open(&printed)};
    const struct trade_request request = {.verb = "challenge", .target = hex_of(key, 64)};
    return agent_end(rig.client, printed_close(&printed, trade_send(rig.client, &request, &d, no_error())));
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
    rig_event(NODE_0, dsdn_EVENT_offer_posted, &(struct dsdn_ev_offer_posted){id, 0, DSDN_TIER_GOLD, 1, 24, {0, TOKEN}, chain.time_ms + HOUR_MS});
    rig_event(BOB, dsdn_EVENT_order_posted, &(struct dsdn_ev_order_posted){id, 0, DSDN_TIER_GOLD, 1, 1, {0, TOKEN}, 0, any});
    char contract[65];
    dsdn_hex_encode(dsdn_contract_at(rig_state(), 0)->contract, 32, contract);
    const struct work_terms terms = {.contract = contract};
    succeeds(run_on(terms, PROGRAM(succeeding, PLAIN)));
    assert_true(workload()->pricing == DSDN_PRICING_CONTRACT && !workload()->escrow);
    fails(USAGE, "cannot be combined", run_on((struct work_terms){.contract = contract, .auction = true}, PROGRAM(succeeding, PLAIN)));
    fails(USAGE, "cannot be combined", run_on((struct work_terms){.contract = contract, .model = "ab"}, PROGRAM(succeeding, PLAIN)));
    fails(USAGE, "does not cover Linux", run_on(terms, PROGRAM(linux_program, PLAIN)));
    dsdn_worker_edit(rig_state(), dsdn_worker_find(rig_state(), rig_key(NODE_0)))->memory_mb = 255;
    fails(INCOMPLETE, "asks for 256 MiB and 1 CPUs, and the node offers 255", run_on(terms, PROGRAM(succeeding, PLAIN)));
    rig_become(CAROL);
    fails(USAGE, "only its buyer", run_on(terms, PROGRAM(succeeding, PLAIN)));
}

/* ---- workloads in the log ---- */

static void only_a_waiting_workload_is_cancelled_and_only_by_its_submitter(void **unused)
{
    (void)unused;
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

static int get_result(bool with_store)
{
    dsdn_free_result(result);
    return dsdn_get_result(rig.client, key, with_store, &result, no_error());
}

static void commit(struct dsdn_ev_execution_committed e)
{
    static const uint8_t zeros[32], trace[32] = {1};
    const struct dsdn_row_workload w = *workload();
    e.workload = key;
    e.input_hash = w.input_hash;
    e.state_root_before = w.state_root_before;
    e.trace_root = w.kind == DSDN_WORK_WASM ? trace : zeros;
    if (!e.state_root_after) e.state_root_after = zeros;
    rig_event(worker(), dsdn_EVENT_execution_committed, &e);
}

static void assert_described(const char *members, const uint8_t *id)
{
    char text[256];
    assert_true(client_describe_workload(printed_open(&printed)->json, rig.client, key));
    printed_close(&printed, 0);
    (void)snprintf(text, sizeof text, "%s%s", members, id ? hex_of(id, 64) : "");
    assert_has(printed.json.bytes, text);
}

static void a_result_is_checked_against_the_log(void **unused)
{
    static uint8_t bytes[DSDN_ANSWER_HEAD + 3];
    const struct dsdn_answer answer = {DSDN_WASM_RETURNED, 7, 5, {(const uint8_t *)"line\n", 5}, {(const uint8_t *)"out", 3}};
    struct dsdn_wasm_extent output = {.len = 3}, store = {.len = 5};
    uint8_t output_hash[32], store_hash[32], store_key[32];
    (void)unused;
    rent_workers(&chain);
    succeeds(run(PROGRAM(succeeding, PLAIN)));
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

/* ---- matrix products.  A is 20 x 50 and B is 50 x 20, so that each has FILE_SIZE bytes. ---- */

enum { SIDE = 20, INNER = 50 };

/* Entry [i, j] is `first` + i - j. */
static struct path write_matrix(const char *name, int rows, int columns, int first)
{
    const struct path path = sub(&rig.home, name);
    FILE *f = fopen(path.text, "w");
    assert_non_null(f);
    for (int i = 0; i < rows * columns; i++) fprintf(f, "%d%c", first + i / columns - i % columns, (i + 1) % columns ? ' ' : '\n');
    assert_int_equal(fclose(f), 0);
    return path;
}

static void compute_product(uint8_t product[4 * SIDE * SIDE])
{
    for (int i = 0; i < SIDE * SIDE; i++) {
        int sum = 0;
        for (int k = 0; k < INNER; k++) sum += (1 + i / SIDE - k) * (2 + k - i % SIDE);
        dsdn_store32(product + 4 * (size_t)i, (uint32_t)sum);
    }
}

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

/* Submits a product, for which its worker commits to these bytes. */
static void multiply_to(const uint8_t product[4 * SIDE * SIDE])
{
    const struct path a = write_matrix("a", SIDE, INNER, 1), b = write_matrix("b", INNER, SIDE, 2);
    uint8_t root[32];
    uint32_t cnt;
    rent_workers(&chain);
    succeeds(client_multiply(rig.client, &(struct multiply_options){(const char *[]){a.text, b.text}, 2, .days = 0}, &key, &cnt, no_error()));
    assign();
    dsdn_matrix_root(product, 4 * SIDE * SIDE, root);
    commit((struct dsdn_ev_execution_committed){.output_hash = root, .output_bytes = 4 * SIDE * SIDE});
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

static int reject(bool refute)
{
    (void)printed_open(&printed);
    return printed_close(&printed, client_product_reject(rig.client, client_product_of(result), refute, &printed.json, no_error()));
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
        TEST(a_run_that_is_repeated_on_its_way_is_the_same_workload),
        TEST(an_auction_has_one_node_and_time_for_bids),
        TEST(a_pending_run_does_not_stand_in_for_one_with_other_pricing),
        TEST(a_contract_serves_only_its_buyer_and_what_its_node_can_run),
        TEST(only_a_waiting_workload_is_cancelled_and_only_by_its_submitter),
        TEST(own_workloads_are_found_by_a_prefix_and_listed_oldest_first),
        TEST(a_result_is_checked_against_the_log),
        TEST(equal_factors_are_stored_once_and_each_product_is_a_workload),
        TEST(a_product_comes_from_a_keeper_if_the_worker_serves_another),
        TEST(a_wrong_product_is_refuted_only_on_request),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
