#include "products/compute/node/compute.h"

#include "sinks/wasm/wasm.h"
#include "roles/wasm/machine.h"
#include "roles/work/queries.h"
#include "products/compute/runtimes/program.h"

#include <stdio.h>
#include <stdlib.h>

enum { STATES_HEAD = 32, STATES_MAX = 1 << 20, ORDER_LEN = 136, HASHES = 5, SAID_LEN = 8 + 32 * HASHES + 24 };

const char *const compute_files[COMPUTE_PARTS] = {"module", "input", "store"};

uint64_t compute_most(uint8_t kind, enum compute_part part)
{
    static const uint64_t most[][COMPUTE_PARTS] = {{DSDN_WASM_MODULE_MAX, DSDN_WASM_INPUT_MAX, DSDN_WASM_STORE_MAX},
                                                   {DSDN_PROGRAM_IMAGE_MAX, DSDN_PROGRAM_INPUT_MAX, 0}};
    if (compute_is_matrix(kind)) return (uint64_t)DSDN_MATRIX_SIDE_MAX * DSDN_MATRIX_SIDE_MAX * (part == COMPUTE_STORE ? 4 : 1);
    return most[kind == DSDN_WORK_VM][part];
}

void compute_path(const char *folder, const char *name, char out[4096])
{
    snprintf(out, 4096, "%s/%s", folder, name);
}

static int read_exactly(const char *folder, const char *name, uint8_t *out, size_t wanted,
                        struct dsdn_error *error)
{
    char path[4096];
    uint8_t *bytes;
    size_t len;
    compute_path(folder, name, path);
    int rc = dsdn_io_read_file(&dsdn_io_system, path, wanted, &bytes, &len, error);
    if (rc) return rc;
    if (len == wanted) memcpy(out, bytes, len);
    free(bytes);
    return len == wanted ? DSDN_OK
                         : dsdn_fail(error, DSDN_E_TRUNCATED, "%s has %zu of %zu bytes", path, len, wanted);
}

static int write_all(const char *folder, const char *name, const uint8_t *bytes, size_t len,
                     struct dsdn_error *error)
{
    char path[4096];
    compute_path(folder, name, path);
    return dsdn_io_write_file(&dsdn_io_system, path, bytes, len, error);
}

int compute_order_write(const char *folder, const struct compute_order *order, struct dsdn_error *error)
{
    uint8_t bytes[ORDER_LEN];
    memcpy(bytes, order->program, 32);
    memcpy(bytes + 32, order->input_hash, 32);
    memcpy(bytes + 64, order->state_root, 32);
    dsdn_store64(bytes + 96, order->steps_max);
    dsdn_store64(bytes + 104, order->kind);
    dsdn_store64(bytes + 112, order->processes);
    dsdn_store64(bytes + 120, order->processors);
    dsdn_store64(bytes + 128, order->memory_mb);
    bytes[105] = order->kernel; /* these bytes are zero in the orders of older releases */
    dsdn_store32(bytes + 116, order->sides.m);
    dsdn_store32(bytes + 124, order->sides.k);
    dsdn_store32(bytes + 132, order->sides.n);
    if (order->kind == COMPUTE_BENCHMARK) { /* in the place of input_hash */
        dsdn_store32(bytes + 32, order->gpu.side);
        dsdn_store32(bytes + 36, order->gpu.rounds);
        dsdn_store32(bytes + 40, order->gpu.allowed_ms);
    }
    return write_all(folder, "order", bytes, sizeof bytes, error);
}

int compute_order_read(const char *folder, struct compute_order *order, struct dsdn_error *error)
{
    uint8_t bytes[ORDER_LEN];
    int rc = read_exactly(folder, "order", bytes, sizeof bytes, error);
    if (rc) return rc;
    memcpy(order->program, bytes, 32);
    memcpy(order->input_hash, bytes + 32, 32);
    memcpy(order->state_root, bytes + 64, 32);
    order->steps_max = dsdn_load64(bytes + 96);
    order->kind = bytes[104];
    order->kernel = bytes[105];
    order->sides = (struct dsdn_matrix_sides){dsdn_load32(bytes + 116), dsdn_load32(bytes + 124), dsdn_load32(bytes + 132)};
    order->processes = dsdn_load32(bytes + 112);
    order->processors = dsdn_load32(bytes + 120);
    order->memory_mb = dsdn_load32(bytes + 128);
    memset(&order->gpu, 0, sizeof order->gpu);
    if (order->kind != COMPUTE_BENCHMARK) return DSDN_OK;
    memset(order->input_hash, 0, 32);
    order->gpu.side = dsdn_load32(bytes + 32);
    order->gpu.rounds = dsdn_load32(bytes + 36);
    order->gpu.allowed_ms = dsdn_load32(bytes + 40);
    return DSDN_OK;
}

/* The hashes of a result, in the order of the file. */
static void hashes_of(struct dsdn_node_computed *r, uint8_t *out[HASHES])
{
    uint8_t *const all[HASHES] = {r->input_hash, r->output_hash, r->store_before, r->store_after,
                                  r->trace_root};
    memcpy(out, all, sizeof all);
}

int compute_said(const char *folder, struct dsdn_node_computed *r, struct dsdn_error *error)
{
    uint8_t bytes[SAID_LEN], *hashes[HASHES];
    int rc = read_exactly(folder, "said", bytes, sizeof bytes, error);
    if (rc) return rc;
    hashes_of(r, hashes);
    r->failed = (uint16_t)dsdn_load64(bytes);
    for (int i = 0; i < HASHES; i++) memcpy(hashes[i], bytes + 8 + 32 * i, 32);
    r->output_bytes = dsdn_load64(bytes + 8 + 32 * HASHES);
    r->steps = dsdn_load64(bytes + 16 + 32 * HASHES);
    r->memory_byte_s = dsdn_load64(bytes + 24 + 32 * HASHES);
    return DSDN_OK;
}

int compute_say(const char *folder, const struct dsdn_node_computed *result, struct dsdn_error *error)
{
    struct dsdn_node_computed r = *result;
    uint8_t bytes[SAID_LEN], *hashes[HASHES];
    hashes_of(&r, hashes);
    dsdn_store64(bytes, r.failed);
    for (int i = 0; i < HASHES; i++) memcpy(bytes + 8 + 32 * i, hashes[i], 32);
    dsdn_store64(bytes + 8 + 32 * HASHES, r.output_bytes);
    dsdn_store64(bytes + 16 + 32 * HASHES, r.steps);
    dsdn_store64(bytes + 24 + 32 * HASHES, r.memory_byte_s);
    return write_all(folder, "said", bytes, sizeof bytes, error);
}

int compute_states(const char *folder, const struct dsdn_node_question *question,
                   struct dsdn_node_states *states, uint8_t **bytes, struct dsdn_error *error)
{
    char path[4096];
    size_t len;
    compute_path(folder, "states", path);
    *bytes = NULL;
    int rc = dsdn_io_read_file(&dsdn_io_system, path, STATES_MAX, bytes, &len, error);
    if (rc) return rc;
    const uint8_t *p = *bytes;
    uint64_t cnt = len < STATES_HEAD ? UINT64_MAX : dsdn_load64(p + 24);
    bool same = cnt <= (len - STATES_HEAD) / 32 && cnt > 1 && dsdn_load64(p) == question->lo &&
                dsdn_load64(p + 8) == question->hi && dsdn_load64(p + 16) == question->part;
    if (!same) return dsdn_fail(error, DSDN_E_NOT_FOUND, "%s holds states for a different request", path);
    size_t roots = STATES_HEAD + 32 * (size_t)cnt;
    states->question = *question;
    states->roots = p + STATES_HEAD;
    states->root_cnt = (uint32_t)cnt;
    states->witness = (struct dsdn_view){p + roots, len - roots};
    return DSDN_OK;
}

int compute_states_write(const char *folder, const struct dsdn_node_states *states, struct dsdn_error *error)
{
    size_t roots = 32 * (size_t)states->root_cnt;
    uint8_t *bytes = malloc(STATES_HEAD + roots + states->witness.len);
    if (!bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %u states", states->root_cnt);
    dsdn_store64(bytes, states->question.lo);
    dsdn_store64(bytes + 8, states->question.hi);
    dsdn_store64(bytes + 16, states->question.part);
    dsdn_store64(bytes + 24, states->root_cnt);
    memcpy(bytes + STATES_HEAD, states->roots, roots);
    if (states->witness.len) memcpy(bytes + STATES_HEAD + roots, states->witness.bytes, states->witness.len);
    int rc = write_all(folder, "states", bytes, STATES_HEAD + roots + states->witness.len, error);
    free(bytes);
    return rc;
}
