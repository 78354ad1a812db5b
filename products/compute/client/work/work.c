/* work.c: results of workloads, which the nodes that ran them keep. */
#include "products/compute/client/work/workloads.h"

#include "products/storage/client/files/probe.h"
#include "products/storage/client/files/raw.h"
#include "products/compute/client/work/differing.h"
#include "products/compute/client/work/endings.h"
#include "products/compute/client/work/privacy.h"
#include "products/compute/client/work/product.h"
#include "products/compute/client/work/trial.h"
#include "roles/dsdn.h"
#include "roles/matrix/queries.h"
#include "roles/wasm/machine.h"
#include "roles/work/failure.h"
#include "products/compute/images/sealing.h"

#include <inttypes.h>
#include <stdlib.h>

/* Nobody but the node knows the leaves of a result: the whole is checked against what it committed to. */
static int fetch(struct dsdn *a, const uint8_t node[32], const uint8_t key[32], uint64_t size,
                 uint8_t **bytes, struct dsdn_error *error)
{
    if (size > DSDN_CHUNK_MAX) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a result of %" PRIu64 " bytes", size);
    if (client_probe_refuses(a, node))
        return dsdn_fail(error, DSDN_E_IO, "the node that has the result is unreachable; try again later");
    return client_raw_transfer(a, &(struct dsdn_fetch){.chunk = key, .size = (uint32_t)size, .nodes = node, .node_cnt = 1}, "the result", bytes, error);
}

static int get_from(struct dsdn *a, const uint8_t node[32], const struct dsdn_row_execution *x, bool store,
                    struct work_result *r, struct dsdn_error *error)
{
    uint64_t size = x->output_bytes + DSDN_ANSWER_HEAD;
    uint8_t key[32];
    client_result_clear(r);
    int rc = fetch(a, node, x->workload, size, &r->bytes, error);
    if (!rc) rc = dsdn_answer_read(r->bytes, size, x->output_hash, &r->answer, error);
    if (rc || !store) return rc;
    dsdn_answer_store_key(x->workload, key);
    if (r->answer.store_len) rc = fetch(a, node, key, r->answer.store_len, &r->store, error);
    if (!rc && !dsdn_answer_store(r->store, r->answer.store_len, x->state_root_after))
        rc = dsdn_fail(error, DSDN_E_PROOF, "the node's store is not the one that it committed to");
    return rc;
}

/* Sets *absent if a node answered that it does not have the result. */
static int download(struct dsdn *a, const uint8_t workload[32], bool store, struct work_result *r, bool *absent,
                    struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_workload_find(s, workload), done = dsdn_execution_find(s, workload);
    if (row == DSDN_NO_ROW || done == DSDN_NO_ROW)
        return dsdn_fail(error, DSDN_E_NOT_FOUND,
                         "the workload has no result yet; see `dsdn status`");
    const struct dsdn_row_workload w = *dsdn_workload_at(s, row); /* the state moves on below */
    const struct dsdn_row_execution x = *dsdn_execution_at(s, done);
    const uint8_t *nodes[3];
    uint32_t cnt = dsdn_work_finders(&w, &x, nodes);
    struct dsdn_error why = DSDN_ERROR_INIT;
    r->is_image = w.kind == DSDN_WORK_IMAGE;
    r->is_exact = dsdn_work_exact(&w);
    r->steps_max = w.steps_max;
    r->steps = w.kind == DSDN_WORK_WASM ? x.instructions : r->is_exact ? x.instructions / DSDN_WORK_INSTRUCTION_CYCLES : 0;
    r->has_store = store && (w.kind == DSDN_WORK_WASM || r->is_image);
    memcpy(r->store_before, w.state_root_before, 32);
    for (uint32_t i = 0; i < cnt && why.code != DSDN_E_INTERRUPTED; i++) {
        why = (struct dsdn_error)DSDN_ERROR_INIT;
        if (!get_from(a, nodes[i], &x, r->has_store, r, &why)) return DSDN_OK;
        *absent |= why.code == DSDN_E_NOT_FOUND;
    }
    if (cnt == 1 || why.code == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    return dsdn_fail(error, why.code, "none of the %u nodes that ran it returned the result; the last error: %s", cnt,
                     why.message);
}

static bool differs(const struct dsdn *a, const uint8_t workload[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_workload_find(s, workload);
    return row != DSDN_NO_ROW && dsdn_work_differing(s, dsdn_workload_at(s, row));
}

/* Nodes serve the result of a redundant workload only once they have seen it end, and they may be a little behind us. */
static bool may_be_withheld(const struct dsdn *a, const uint8_t workload[32], uint64_t waited_ms)
{
    enum { RELEASE_MS = 30000 };
    if (differs(a, workload)) return waited_ms < RELEASE_MS; /* the log does not say when that ended */
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_workload_find(s, workload);
    const struct dsdn_row_workload *w = row == DSDN_NO_ROW ? NULL : dsdn_workload_at(s, row);
    return w && dsdn_work_drawn(s, w) && w->state == DSDN_WORK_DONE && agent_now(a) < w->done_ms + RELEASE_MS;
}

static int download_released(struct dsdn *a, const uint8_t workload[32], bool store, struct work_result *r,
                             struct dsdn_error *error)
{
    enum { PAUSE_MS = 200 };
    for (uint64_t begun = clock_ticks();;) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        bool absent = false;
        int rc = download(a, workload, store, r, &absent, &why);
        if (!rc) return DSDN_OK;
        if (rc == DSDN_E_INTERRUPTED || !absent || !may_be_withheld(a, workload, clock_ticks() - begun) || clock_ticks() - begun > a->timeout_ms)
            return client_fail(error, &why);
        for (uint64_t end = clock_ticks() + PAUSE_MS; clock_ticks() < end;)
            if ((rc = agent_turn(a, PAUSE_MS, error))) return rc;
    }
}

/* An outvoted node cannot keep the majority's result from the submitter by withholding its own. */
static int download_best(struct dsdn *a, const uint8_t workload[32], bool store, struct work_result *r, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = download_released(a, workload, store, r, &why);
    if (!rc && r->is_image && r->answer.status == DSDN_ANSWER_PRIVATE) rc = client_privacy_open(a, workload, r, &why);
    if (!rc) client_ending_note(a, workload, &r->answer);
    if (rc == DSDN_E_INTERRUPTED || !differs(a, workload)) return rc ? client_fail(error, &why) : DSDN_OK;
    if (rc) client_result_clear(r);
    rc = client_differing_settle(a, workload, r, error);
    return rc || r->bytes ? rc : client_fail(error, &why);
}

int client_result_look(struct dsdn *a, const uint8_t workload[32], struct dsdn_error *error)
{
    struct work_result r = {.bytes = NULL};
    int rc = download_released(a, workload, false, &r, error);
    if (!rc && r.is_image && r.answer.status == DSDN_ANSWER_PRIVATE) rc = client_privacy_decrypt(a, workload, &r, error);
    if (!rc) client_ending_note(a, workload, &r.answer);
    client_result_clear(&r);
    return rc;
}

/* A result that is not confirmed is still returned, since it was paid for.  Its failure then says so. */
static int confirm(const struct dsdn *a, const uint8_t workload[32], struct dsdn_error *doubt, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = client_draw_confirm(a->options.home, follower_state(&a->follower), workload, &why);
    if (rc == DSDN_E_PROOF)
        *doubt = why;
    else if (rc == DSDN_E_NOT_FOUND)
        agent_warn(a, "%s", TR(a, "warning: only the home that submitted the workload can check that the sequencer did not choose its nodes"));
    else if (rc)
        return client_fail(error, &why);
    return DSDN_OK;
}

/* The code is that of the doubt, because the program's failure is not confirmed either. */
static void add_doubt(struct dsdn_error *failure, const struct dsdn_error *doubt)
{
    const struct dsdn_error own = *failure;
    *failure = (struct dsdn_error)DSDN_ERROR_INIT;
    dsdn_fail(failure, doubt->code, "%s%s%s", own.code ? own.message : "", own.code ? "; " : "", doubt->message);
}

/* A fast run whose nodes disagree has failed, but a result is returned, with that failure as the doubt. */
static int await(struct dsdn *a, const uint8_t workload[32], struct dsdn_error *doubt, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = client_workloads_wait(a, workload, &why);
    if (!rc) rc = client_trial_compare(a->options.home, follower_state(&a->follower), workload, &why);
    if (!rc) return confirm(a, workload, doubt, error);
    if (rc != DSDN_E_INCOMPLETE || !differs(a, workload)) return client_fail(error, &why);
    *doubt = why;
    doubt->code = DSDN_E_PROOF;
    return DSDN_OK;
}

int dsdn_get_result(struct dsdn *client, const uint8_t workload[32], bool with_store, struct dsdn_result **result, struct dsdn_error *error)
{
    struct work_result *r = calloc(1, sizeof *r);
    struct dsdn_error doubt = DSDN_ERROR_INIT;
    *result = NULL;
    if (!r) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a result");
    int rc = agent_begin(client, AGENT_READS, error);
    if (!rc) {
        rc = await(client, workload, &doubt, error);
        if (!rc && dsdn_matrix_task_of(follower_state(&client->follower), workload))
            rc = client_product_download(client, workload, r, error);
        else if (!rc)
            rc = download_best(client, workload, with_store, r, error);
        if (!rc && r->product.proof_len) client_ending_note_wrong_product(client, workload);
        if (rc && rc != DSDN_E_INTERRUPTED && differs(client, workload)) agent_warn(client, "%s", doubt.message);
        rc = agent_end(client, rc);
    }
    if (rc) {
        dsdn_free_result(&r->result);
        return rc;
    }
    if (!r->product.rows) client_result_describe(r);
    if (doubt.code) add_doubt(&r->result.failure, &doubt);
    *result = &r->result;
    return DSDN_OK;
}
