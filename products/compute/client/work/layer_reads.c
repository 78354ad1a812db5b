/* layer_reads.c: a reader spreads its requests over a chunk's holders, and leaves one that throttles it.  So
 * each holder gets an equal share of each chunk.  Its credit is raised to the sum of its shares, so a run
 * whose nodes had the layers already makes the next one free.  Other runs may be about to use the same
 * credit: each open one for its input, and each assigned one also for its layers.  So the credit is raised
 * for those too, but never by more than this run's own shares. */
#include "products/compute/client/work/layer_reads.h"

#include "client/money/downloads.h"
#include "client/money/fee.h"
#include "roles/amount.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"
#include "roles/work/queries.h"
#include "sinks/transfer/credit.h"
#include "statemachine/partial.h"
#include "views/tokens.h"

#include <assert.h>

enum {
    SPARE_SHARE = 8,  /* on top, for leaves that are asked for twice */
    PRICE_FACTOR = 2, /* of the bare price, as a limit for that and for fees */
    WAIT_MS = 10000,
    TURN_MS = 50,
    TRANSFER_LEN = 96,
};
#define GIB (UINT64_C(1) << 30)

struct share {
    uint8_t node[32];
    uint64_t bytes, input_bytes; /* the second are a part of the first */
};

static bool may_pay(const struct dsdn *a)
{
    uint64_t budget = a->options.read_budget;
    if (!budget && a->options.use_environment && read_budget_from_environment(&budget, NULL)) return false;
    return budget != DSDN_READ_BUDGET_NONE;
}

uint64_t client_layer_reads_bytes(const struct layer_reads *reads)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < reads->input_cnt; i++) bytes += reads->inputs[i].bytes;
    for (uint32_t i = 0; i < reads->layer_cnt; i++) bytes += reads->layers[i].size;
    return bytes;
}

uint64_t client_input_read_price(const struct dsdn *a, uint64_t bytes, uint32_t readers)
{
    const uint64_t price = may_pay(a) ? dsdn_read_price(follower_state(&a->follower)) : 0;
    return PRICE_FACTOR * dsdn_mul_div_up(price, bytes * readers, GIB);
}

uint64_t client_layer_reads_price(const struct dsdn *a, const struct layer_reads *reads)
{
    const uint64_t bytes = client_layer_reads_bytes(reads);
    return bytes * reads->readers < READ_PREPAID_MIN ? 0 : client_input_read_price(a, bytes, reads->readers);
}

static int add_share(struct dsdn_buffer *shares, const uint8_t node[32], uint64_t bytes, bool is_input,
                     struct dsdn_error *error)
{
    struct share *all = (void *)shares->bytes, fresh = {.bytes = bytes, .input_bytes = is_input ? bytes : 0};
    for (size_t i = 0; i < shares->len / sizeof *all; i++)
        if (dsdn_equal32(all[i].node, node)) {
            all[i].bytes += bytes;
            all[i].input_bytes += fresh.input_bytes;
            return DSDN_OK;
        }
    memcpy(fresh.node, node, 32);
    return dsdn_buffer_add(shares, (const uint8_t *)&fresh, sizeof fresh, error);
}

static int share_chunk(const struct dsdn_state *s, uint32_t chunk, uint64_t bytes, bool is_input,
                       struct dsdn_buffer *shares, struct dsdn_error *error)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    uint32_t nodes[DSDN_REPLICAS_MAX], cnt = dsdn_query_replicas(s, chunk, nodes), live = 0;
    if (k->ec_k && k->ec_row >= k->ec_k) return DSDN_OK; /* parity is not read */
    for (uint32_t i = 0; i < cnt; i++)
        if (dsdn_replica_at(s, dsdn_query_replica(s, chunk, nodes[i]))->state == DSDN_REPLICA_LIVE)
            nodes[live++] = nodes[i];
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < live; i++)
        rc = add_share(shares, dsdn_node_at(s, nodes[i])->id, (bytes + bytes / SPARE_SHARE) / live, is_input,
                       error);
    return rc;
}

static int share_layers(const struct dsdn_state *s, const struct layer_reads *reads,
                        struct dsdn_buffer *shares, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < reads->layer_cnt; i++) {
        uint32_t object = dsdn_object_find(s, reads->layers[i].object);
        uint32_t cnt = object == DSDN_NO_ROW ? 0 : dsdn_object_at(s, object)->chunk_count;
        for (uint32_t index = 0; !rc && index < cnt; index++) {
            uint32_t chunk = dsdn_query_chunk(s, object, index);
            if (chunk == DSDN_NO_ROW) continue;
            rc = share_chunk(s, chunk, (uint64_t)dsdn_chunk_at(s, chunk)->size * reads->readers, false,
                             shares, error);
        }
    }
    return rc;
}

/* The leaves of a stripe alternate between its data pieces. */
static int share_input(const struct dsdn_state *s, const struct input_read *read, uint32_t readers,
                       struct dsdn_buffer *shares, struct dsdn_error *error)
{
    const uint32_t object = dsdn_object_find(s, read->object);
    if (object == DSDN_NO_ROW) return DSDN_OK;
    const bool is_volume = read->chunk == INPUT_READ_VOLUME;
    const uint32_t end = is_volume ? dsdn_object_at(s, object)->chunk_count : read->chunk + 1;
    int rc = DSDN_OK;
    for (uint32_t index = is_volume ? 0 : read->chunk; !rc && index < end; index++) {
        const uint32_t chunk = dsdn_query_chunk(s, object, index);
        if (chunk == DSDN_NO_ROW) continue;
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
        rc = share_chunk(s, chunk, read->bytes * readers / (k->ec_k ? k->ec_k : 1), true, shares, error);
    }
    return rc;
}

/* Our runs of images that have reached a state, and have not ended. */
static uint64_t open_runs(const struct dsdn *a, uint8_t reached)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_table *workloads = dsdn_table_whole(s, dsdn_TABLE_workload);
    uint64_t cnt = 0;
    for (uint32_t row = 0; row < workloads->row_end; row++) {
        const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
        cnt += dsdn_table_live(workloads, row) && w->kind == DSDN_WORK_IMAGE && w->state >= reached &&
               w->state <= DSDN_WORK_ASSIGNED && dsdn_equal32(w->submitter, a->key.public_key);
    }
    return cnt;
}

static int prepay(struct dsdn *a, const struct dsdn_buffer *shares, uint64_t left, uint32_t runs_ahead,
                  struct dsdn_error *error)
{
    const struct share *all = (const void *)shares->bytes;
    const struct payer payer = client_payer(a);
    const uint64_t open = open_runs(a, DSDN_WORK_QUEUED) + runs_ahead;
    const uint64_t assigned = open_runs(a, DSDN_WORK_ASSIGNED) + runs_ahead;
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < shares->len / sizeof *all; i++) {
        uint64_t units = dsdn_mul_div_up(dsdn_read_price(follower_state(&a->follower)), all[i].bytes, GIB);
        uint64_t cost = units + payer_transfer_fees(&payer, all[i].node, units) +
                        client_fee_bound(a, dsdn_EVENT_transfer, TRANSFER_LEN, 1);
        if (all[i].bytes < READ_PREPAID_MIN || cost > left) continue;
        left -= cost;
        const uint64_t of_others = open * all[i].input_bytes + assigned * (all[i].bytes - all[i].input_bytes);
        rc = read_payer_prepay(a->reads, all[i].node, all[i].bytes + of_others, all[i].bytes, error);
    }
    for (uint64_t until_ms = clock_ticks() + WAIT_MS;
         !rc && read_payer_is_prepaying(a->reads) && clock_ticks() < until_ms;)
        rc = agent_turn(a, TURN_MS, error);
    return rc;
}

void client_layer_reads_pay(struct dsdn *a, const struct layer_reads *reads)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_buffer shares = {.bytes = NULL};
    uint64_t price = client_layer_reads_price(a, reads);
    char tokens[CLI_TOKENS_LEN];
    assert(!a->as_work_account); /* holders look for the credit of the submitter or buyer */
    if (!price) return;
    agent_info(a,
               reads->input_cnt
                   ? TR(a, "paying up to %s tokens, so that nodes can download the input at full speed")
                   : TR(a, "paying up to %s tokens, so that nodes can download the layers at full speed"),
               cli_tokens_text(price, tokens));
    int rc = share_layers(follower_state(&a->follower), reads, &shares, &why);
    for (size_t i = 0; !rc && i < reads->input_cnt; i++)
        rc = share_input(follower_state(&a->follower), &reads->inputs[i], reads->readers, &shares, &why);
    if (!rc) rc = agent_open_transfers(a, &why);
    if (!rc) rc = prepay(a, &shares, price, reads->runs_ahead, &why);
    agent_close_transfers(a);
    dsdn_buffer_free(&shares);
    if (rc && rc != DSDN_E_INTERRUPTED)
        agent_warn(a, TR(a, "warning: nodes will fetch the layers slowly, at the free rate: %s"),
                   why.message);
}
