/* workload_rig.h: client_rig.h with mocks of the nodes and of the sandbox of Linux programs.  The test's
 * `link:` comment wraps each function that has an INSTEAD here.  Static functions only. */
#ifndef DSDN_TESTS_WORKLOAD_RIG_H
#define DSDN_TESTS_WORKLOAD_RIG_H

#include "tests/support/client_rig.h"

#include "client/describe.h"
#include "products/storage/client/files/probe.h"
#include "products/storage/client/files/upload.h"
#include "client/wallet/trade.h"
#include "products/compute/client/work/job.h"
#include "products/compute/client/work/product.h"
#include "products/compute/client/work/workloads.h"
#include "roles/book/queries.h"
#include "roles/market/queries.h"
#include "roles/matrix/queries.h"
#include "roles/work/queries.h"

enum { OPERATOR_0 = 10, WORK_MIN = 1000000, ROW_FEE = 10000, SERVED_MAX = 8 };
#define SECOND_NS UINT64_C(1000000000)

/* A module whose function dsdn_run has this body of seven bytes. */
#define MODULE(body)                                                                                         \
    "\0asm\1\0\0\0\1\5\1\x60\0\1\x7f\3\2\1\0\5\3\1\0\1\7\14\1\10dsdn_run\0\0\12\13\1\11\0" body "\x0b"
static const char succeeding[] = MODULE("\1\1\1\1\1\x41\0"), exiting_7[] = MODULE("\1\1\1\1\1\x41\7"),
                  trapping[] = MODULE("\1\1\1\1\0\x41\0"), looping[] = MODULE("\3\x40\14\0\13\x41\0"),
                  linux_program[] = "\177ELF";
#define PROGRAM(text, ...)                                                                                   \
    (&(struct dsdn_run_options){.struct_size = sizeof(struct dsdn_run_options),                              \
                                .program_bytes = (text),                                                     \
                                .program_len = sizeof(text) - 1,                                             \
                                __VA_ARGS__})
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

static inline struct dsdn_buffer *serve(int node, const uint8_t key[32], const void *bytes, size_t len)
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

INSTEAD(int, dsdn_client_fetch,
        (struct dsdn_client * c, const struct dsdn_fetch *fetch, uint64_t now_ms, dsdn_transfer_id *id,
         ERROR))
{
    struct dsdn_error absent = DSDN_ERROR_INIT;
    struct dsdn_client_out done = {.what = DSDN_CLIENT_DONE,
                                   .code = dsdn_fail(&absent, DSDN_E_NOT_FOUND, "the node lacks it"),
                                   .error = &absent};
    (void)c, (void)now_ms, (void)id, (void)why;
    for (const struct served *s = nodes.served; s < nodes.served + nodes.served_cnt; s++) {
        if (!dsdn_equal32(s->key, fetch->chunk) ||
            !(dsdn_zero32(s->node) || dsdn_equal32(s->node, fetch->nodes)))
            continue;
        assert_int_equal(fetch->size, s->bytes.len);
        rig.client->out(rig.client->self, &(struct dsdn_client_out){.what = DSDN_CLIENT_LEAF,
                                                                    .bytes = {s->bytes.bytes, s->bytes.len}});
        done.code = DSDN_OK;
    }
    rig.client->out(rig.client->self, &done);
    return DSDN_OK;
}

/* Takes chunks of FILE_SIZE bytes, and gives them all their replicas. */
INSTEAD(int, dsdn_client_push,
        (struct dsdn_client * c, const struct dsdn_push *push, uint64_t now_ms, dsdn_transfer_id *id, ERROR))
{
    struct file f = {.row = dsdn_chunk_find(rig_state(), push->chunk)};
    (void)c, (void)now_ms, (void)id, (void)why;
    assert_int_equal(push->offer.size, FILE_SIZE);
    memcpy(f.key, push->chunk, 32);
    memcpy(f.block, push->bytes, FILE_SIZE);
    memcpy(f.hash, push->offer.hashes, 32);
    rig.client->out(rig.client->self,
                    &(struct dsdn_client_out){.what = DSDN_CLIENT_DONE, .user = push->user});
    nodes.push_cnt++;
    serve(0, f.key, f.block, FILE_SIZE);
    file_place(&chain, &f);
    return DSDN_OK;
}

INSTEAD(int, client_probe_nodes,
        (const struct dsdn *a, struct probe *probes, uint32_t cnt, uint32_t timeout_ms, ERROR))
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

enum { FILE_OWNER = sizeof chain.keys / sizeof *chain.keys - 1 }; /* takes the key of whoever uploads */

/* The object's number is the size of the file. */
static void declare_file(struct dsdn *a, const struct dsdn_put_options *put, uint8_t object[32])
{
    struct file f;
    assert_true(put->is_public);
    nodes.upload_cnt++;
    chain.keys[FILE_OWNER] = a->key;
    file_make(&f, FILE_OWNER, (uint32_t)put->size);
    memcpy(object, f.id, 32);
    chain.nonces[FILE_OWNER] = nonce_of(FILE_OWNER);
    if (client_quote_object(a, f.id) == DSDN_NO_ROW) gives(OK, file_declare(&chain, &f, 1));
}

INSTEAD(int, client_upload_for_workload, (struct dsdn * a, const struct upload_file *files, uint32_t cnt, ERROR))
{
    (void)why;
    for (uint32_t i = 0; i < cnt; i++) declare_file(a, files[i].put, files[i].object);
    return DSDN_OK;
}

/* A run then submits nothing but its workload. */
static inline void fund_work_account(void)
{
    uint8_t account[32];
    assert_true(client_work_account(rig.client, account));
    rig_transfer(ALICE, account, TOKEN);
}

/* ---- the sandbox ---- */

static struct {
    uint32_t processes, memory_mb; /* with fewer the program fails */
    uint32_t exact_mb;             /* with fewer its output differs */
    uint64_t run_ms;
} needs;

INSTEAD(int, dsdn_program_load,
        (struct dsdn_view image, struct dsdn_view input, struct dsdn_workload_ids *ids, ERROR))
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

INSTEAD(int, dsdn_program_run,
        (struct dsdn_program * p, struct dsdn_vm_commitment *c, struct dsdn_answer *answer,
         struct dsdn_program_use *use, ERROR))
{
    (void)why;
    rig.ticks += needs.run_ms;
    *answer = (struct dsdn_answer){.status = DSDN_WASM_RETURNED,
                                   .code = p->processes < needs.processes || p->memory_mb < needs.memory_mb,
                                   .log = {(const uint8_t *)"log\n", 4},
                                   .output = {(const uint8_t *)"output", 6}};
    if (needs.run_ms * 1000000 > p->run_ns)
        *answer = (struct dsdn_answer){.status = DSDN_WASM_USED_UP, .code = DSDN_ANSWER_TIME};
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
static inline int set_up(void **unused)
{
    (void)unused;
    rig_begin();
    rent_open(&chain, (struct chain_options){
                          .version = NEWEST_MAJOR,
                          .parameters = {{"clock_step_ms", NEVER_LATE}, {"storage_price", 0}}});
    chain.unchecked = true;
    for (int i = 0; i < NODES; i++) {
        const uint8_t *id = rig_key(NODE_0 + i), *operator= rig_key(OPERATOR_0 + i);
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

static inline int tear_down(void **unused)
{
    while (nodes.served_cnt) dsdn_buffer_free(&nodes.served[--nodes.served_cnt].bytes);
    client_job_close(&job);
    memset(&job, 0, sizeof job);
    dsdn_free_result(result);
    result = NULL;
    printed_free(&printed);
    return rig_end(unused);
}

static inline int load(const struct dsdn_run_options *options)
{
    client_job_close(&job);
    rig.notices[0] = 0;
    return client_job_load(&job, &rig.client->options, options, false, no_error());
}

static inline void declare_worker(int node, bool programs, uint16_t cpu, uint32_t memory_mb)
{
    const struct dsdn_ev_worker_declared e = {
        .node_id = rig_key(node), .slots = 4, .programs = programs, .cpu = cpu, .memory_mb = memory_mb};
    chain.time_ms += MINUTE_MS;
    rig_event(node, dsdn_EVENT_worker_declared, &e);
}

static inline void recommend(int number, bool is_listed)
{
    char name[dsdn_sys_KEY_LEN_parameter] = "";
    struct dsdn_state *s = rig_state();
    dsdn_operator_parameter(rig_key(OPERATOR_0 + number), name);
    succeeds(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_parameter], 1, no_error()));
    uint32_t row = dsdn_sys_parameter_find(s, (const uint8_t *)name);
    if (row == DSDN_NO_ROW) row = dsdn_sys_parameter_insert(s, (const uint8_t *)name);
    dsdn_sys_parameter_edit(s, row)->value = is_listed;
    dsdn_state_settle(s);
}

static inline void recommend_only(unsigned set)
{
    for (int i = 0; i < NODES; i++) recommend(i, set >> i & 1);
}

static inline int run(const struct dsdn_run_options *options)
{
    struct dsdn_run_options in_public = *options;
    in_public.is_public = true;
    return dsdn_run_workload(rig.client, &in_public, key, no_error());
}

static inline const struct dsdn_row_workload *workload(void)
{
    uint32_t row = dsdn_workload_find(rig_state(), key);
    assert_int_not_equal(row, DSDN_NO_ROW);
    return dsdn_workload_at(rig_state(), row);
}

static inline int worker(void)
{
    return person_of_node(&chain, dsdn_node_find(rig_state(), workload()->node));
}

static inline void assign(void)
{
    int node = person_of_node(
        &chain, dsdn_work_planned(rig_state(), dsdn_workload_find(rig_state(), key), chain.time_ms));
    rig_event(AUTHORITY, dsdn_EVENT_workload_assigned,
              &(struct dsdn_ev_workload_assigned){key, rig_key(node), chain.time_ms + 10 * MINUTE_MS});
}

static inline int taken(const struct dsdn_run_options *options)
{
    succeeds(load(options));
    return client_job_taken(&job, rig.client, no_error());
}

static inline int run_on(struct work_terms terms, const struct dsdn_run_options *options)
{
    struct dsdn_run_options chosen = *options;
    chosen.is_public = !terms.privacy;
    return client_run_on_terms(rig.client, &chosen, &terms, key, no_error());
}

static inline int cancel(void)
{
    return dsdn_cancel_workload(rig.client, key, no_error());
}

static inline int challenge(void)
{
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    const struct wallet_dialogue d = {.report = *printed_open(&printed)};
    const struct trade_request request = {.verb = "challenge", .target = hex_of(key, 64)};
    return agent_end(rig.client, printed_close(&printed, trade_send(rig.client, &request, &d, no_error())));
}

static inline int get_result(bool with_store)
{
    dsdn_free_result(result);
    return dsdn_get_result(rig.client, key, with_store, &result, no_error());
}

static inline void commit(struct dsdn_ev_execution_committed e)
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

static inline void assert_described(const char *members, const uint8_t *id)
{
    char text[256];
    assert_true(client_describe_workload(printed_open(&printed)->json, rig.client, key));
    printed_close(&printed, 0);
    (void)snprintf(text, sizeof text, "%s%s", members, id ? hex_of(id, 64) : "");
    assert_has(printed.json.bytes, text);
}

/* ---- matrix products.  A is 20 x 50 and B is 50 x 20, so that each has FILE_SIZE bytes. ---- */

enum { SIDE = 20, INNER = 50 };

/* Entry [i, j] is `first` + i - j. */
static inline struct path write_matrix(const char *name, int rows, int columns, int first)
{
    const struct path path = sub(&rig.home, name);
    FILE *f = fopen(path.text, "w");
    assert_non_null(f);
    for (int i = 0; i < rows * columns; i++)
        fprintf(f, "%d%c", first + i / columns - i % columns, (i + 1) % columns ? ' ' : '\n');
    assert_int_equal(fclose(f), 0);
    return path;
}

static inline void compute_product(uint8_t product[4 * SIDE * SIDE])
{
    for (int i = 0; i < SIDE * SIDE; i++) {
        int sum = 0;
        for (int k = 0; k < INNER; k++) sum += (1 + i / SIDE - k) * (2 + k - i % SIDE);
        dsdn_store32(product + 4 * (size_t)i, (uint32_t)sum);
    }
}

/* Submits a product, for which its worker commits to these bytes. */
static inline void multiply_to(const uint8_t product[4 * SIDE * SIDE])
{
    const struct path a = write_matrix("a", SIDE, INNER, 1), b = write_matrix("b", INNER, SIDE, 2);
    uint8_t root[32];
    uint32_t cnt;
    rent_workers(&chain);
    succeeds(client_multiply(rig.client,
                             &(struct multiply_options){(const char *[]){a.text, b.text}, 2, .days = 0}, &key,
                             &cnt, no_error()));
    assign();
    dsdn_matrix_root(product, 4 * SIDE * SIDE, root);
    commit((struct dsdn_ev_execution_committed){.output_hash = root, .output_bytes = 4 * SIDE * SIDE});
}

static inline int reject(bool refute)
{
    (void)printed_open(&printed);
    return printed_close(&printed, client_product_reject(rig.client, client_product_of(result), refute,
                                                         &printed.json, no_error()));
}

#endif
