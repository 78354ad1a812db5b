#include "adapters/block_time.h"

#include "adapters/celestia/json_objects.h"
#include "adapters/celestia/verify/proof.h"
#include "adapters/celestia/rpc.h"
#include "log/timing/block_time.h"

#include <inttypes.h>
#include <stdio.h>

enum { TIMEOUT_MS = 10000 };

struct probe {
    struct dsdn_endpoint endpoint;
    struct dsdn_rpc *rpc;
    bool failed;
};

static bool header_time(void *self, uint64_t height, uint64_t *time_ms)
{
    struct probe *p = self;
    struct dsdn_rpc_call *call = NULL;
    char text[32];
    const struct dsdn_view parameters = {(const uint8_t *)text,
                                         (size_t)snprintf(text, sizeof text, "[%" PRIu64 "]", height)};
    int rc =
        dsdn_rpc_start(p->rpc, &p->endpoint, DSDN_CELESTIA_HEADER, parameters, TIMEOUT_MS, 0, &call, NULL);
    while (!rc && !dsdn_rpc_done(call)) rc = dsdn_rpc_run(p->rpc, 100, NULL);
    enum dsdn_da_answer meaning = rc ? DSDN_DA_UNAVAILABLE : dsdn_rpc_done(call)->meaning.answer;
    bool found = false;
    if (meaning == DSDN_DA_PRESENT) {
        struct dsdn_block_answer answer;
        found = !dsdn_json_read_block(dsdn_rpc_done(call)->result, &answer, NULL) &&
                !dsdn_celestia_header_shape(&answer.block.header, NULL);
        if (found) *time_ms = dsdn_celestia_time_ms(answer.block.header.time);
        dsdn_block_answer_free(&answer);
    }
    p->failed = !found && meaning != DSDN_DA_PRUNED;
    dsdn_rpc_end_call(p->rpc, call);
    return found;
}

uint64_t celestia_block_time(const struct dsdn_primary_options *node, uint64_t head)
{
    const struct dsdn_endpoint_options options = {
        .url = node->url, .token_file = node->token_file, .without_token = node->without_token};
    struct probe p = {.rpc = NULL};
    uint64_t ms = UINT64_MAX;
    if (!node->url || dsdn_endpoint_open(&p.endpoint, &options, NULL)) return 0; /* not a Celestia node */
    if (!dsdn_rpc_new(&(struct dsdn_rpc_options){.connections = 1, .seed = 1}, &p.rpc, NULL)) {
        ms = block_time_measure(head, header_time, &p);
        dsdn_rpc_free(p.rpc);
    }
    dsdn_endpoint_close(&p.endpoint);
    return !ms && p.failed ? UINT64_MAX : ms;
}
