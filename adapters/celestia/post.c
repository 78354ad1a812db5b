#include "adapters/celestia/post.h"

#include "adapters/celestia/verify/commitment.h"
#include "adapters/celestia/cost.h"
#include "adapters/celestia/submit.h"

#include <stdlib.h>

struct post {
    struct dsdn_da_post base;
    struct dsdn_endpoint *endpoint;
    struct dsdn_rpc *rpc;
    struct dsdn_rpc_call *call, *head_call;
    uint8_t ns[DSDN_NAMESPACE_LEN];
    struct dsdn_tx_config config;
    uint32_t timeout_ms;
    struct dsdn_text params; /* of the prepared blobs */
};

static void cancel(struct dsdn_da_post *post)
{
    struct post *p = (struct post *)post;
    dsdn_rpc_end_call(p->rpc, p->call);
    dsdn_rpc_end_call(p->rpc, p->head_call);
    p->call = p->head_call = NULL;
}

static int prepare(struct dsdn_da_post *post, const struct dsdn_view *blobs, uint32_t cnt, uint8_t (*ids)[32],
                   struct dsdn_error *error)
{
    struct post *p = (struct post *)post;
    struct dsdn_json_blob blob = {.index = -1, .has_commitment = true};
    memcpy(blob.ns, p->ns, DSDN_NAMESPACE_LEN);
    cancel(post);
    dsdn_text_clear(&p->params);
    dsdn_text_open(&p->params, '[');
    dsdn_text_open(&p->params, '[');
    for (uint32_t i = 0; i < cnt; i++) {
        int rc = dsdn_commitment_data(p->ns, 0, NULL, blobs[i].bytes, blobs[i].len, ids[i], error);
        if (rc) return rc;
        blob.data = blobs[i];
        memcpy(blob.commitment, ids[i], 32);
        dsdn_json_write_blob(&p->params, &blob);
    }
    dsdn_text_close(&p->params, ']');
    dsdn_json_write_tx_config(&p->params, &p->config);
    dsdn_text_close(&p->params, ']');
    return dsdn_text_status(&p->params, error);
}

static int send_blobs(struct dsdn_da_post *post, struct dsdn_error *error)
{
    struct post *p = (struct post *)post;
    struct dsdn_view params = {(const uint8_t *)p->params.bytes, p->params.len};
    return dsdn_rpc_start(p->rpc, p->endpoint, DSDN_CELESTIA_SUBMIT, params, p->timeout_ms, 0, &p->call, error);
}

static int ask_head(struct dsdn_da_post *post, struct dsdn_error *error)
{
    struct post *p = (struct post *)post;
    struct dsdn_view params = {(const uint8_t *)"[]", 2};
    if (p->head_call) return DSDN_OK;
    return dsdn_rpc_start(p->rpc, p->endpoint, DSDN_CELESTIA_HEAD, params, 0, 0, &p->head_call, error);
}

static int run(struct dsdn_da_post *post, uint32_t wait_ms, struct dsdn_error *error)
{
    struct post *p = (struct post *)post;
    return p->call || p->head_call ? dsdn_rpc_run(p->rpc, wait_ms, error) : DSDN_OK;
}

static bool take_result(struct dsdn_da_post *post, struct dsdn_da_result *result)
{
    struct post *p = (struct post *)post;
    const struct dsdn_rpc_end *end = p->call ? dsdn_rpc_done(p->call) : NULL;
    if (!end) return false;
    *result = (struct dsdn_da_result){.meaning = dsdn_submit_meaning(end), .error = end->error};
    if (result->meaning.outcome == DSDN_OUTCOME_INCLUDED)
        (void)dsdn_span_u64(end->result, INT64_MAX, &result->height);
    else if (!result->error.code)
        dsdn_fail(&result->error, DSDN_E_MALFORMED, "the response to blob.Submit is not a height");
    dsdn_rpc_end_call(p->rpc, p->call);
    p->call = NULL;
    return true;
}

static bool take_head(struct dsdn_da_post *post, uint64_t *height)
{
    struct post *p = (struct post *)post;
    const struct dsdn_rpc_end *end = p->head_call ? dsdn_rpc_done(p->head_call) : NULL;
    if (!end) return false;
    *height = end->meaning.answer == DSDN_DA_PRESENT ? dsdn_json_read_block_height(end->result) : 0;
    dsdn_rpc_end_call(p->rpc, p->head_call);
    p->head_call = NULL;
    return true;
}

static struct dsdn_da_cost cost(const struct dsdn_da_post *post, const uint64_t *lens, uint32_t cnt)
{
    const struct post *p = (const struct post *)post;
    uint64_t gas = dsdn_celestia_gas(lens, cnt, 0);
    return (struct dsdn_da_cost){gas, dsdn_celestia_fee(gas, p->config.gas_price_set ? p->config.gas_price : DSDN_PRICE_MIN)};
}

static void close_post(struct dsdn_da_post *post)
{
    struct post *p = (struct post *)post;
    cancel(post);
    dsdn_rpc_free(p->rpc);
    dsdn_text_free(&p->params);
    free(p);
}

static const struct dsdn_da_post_ops ops = {.prepare = prepare,
                                            .send = send_blobs,
                                            .ask_head = ask_head,
                                            .run = run,
                                            .result = take_result,
                                            .head = take_head,
                                            .cancel = cancel,
                                            .cost = cost,
                                            .close = close_post};

int dsdn_celestia_post_open(struct dsdn_endpoint *endpoint, const struct dsdn_da_post_options *options,
                            struct dsdn_da_post **post, struct dsdn_error *error)
{
    if (dsdn_namespace_compare(options->ns, dsdn_namespace_tail_padding) >= 0)
        return dsdn_fail(error, DSDN_E_USAGE, "cannot post to a padding or parity namespace");
    struct post *p = calloc(1, sizeof *p);
    if (!p) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for posting blobs");
    int rc = dsdn_rpc_new(&(struct dsdn_rpc_options){.connections = 2}, &p->rpc, error);
    if (rc) {
        free(p);
        return rc;
    }
    p->base = (struct dsdn_da_post){.ops = &ops, .pause_ms = endpoint->retry_delay_ms};
    p->endpoint = endpoint;
    memcpy(p->ns, options->ns, DSDN_NAMESPACE_LEN);
    p->config = (struct dsdn_tx_config){
        .gas_price_set = options->gas_price != 0, .gas_price = options->gas_price, .max_gas_price = options->max_gas_price};
    p->timeout_ms = options->timeout_ms ? options->timeout_ms : DSDN_SUBMIT_TIMEOUT_MS;
    dsdn_text_init(&p->params, 2 * (size_t)DSDN_SUBMIT_BYTES_MAX, 0); /* base64 and the JSON around it */
    *post = &p->base;
    return DSDN_OK;
}
