/* product.c: downloads a matrix product, checks it, and refutes it if it is wrong. */
#include "products/compute/client/work/product.h"

#include "client/describe.h"
#include "products/storage/client/files/probe.h"
#include "products/storage/client/files/raw.h"
#include "roles/dsdn.h"
#include "roles/matrix/queries.h"
#include "roles/work/queries.h"

#include <stdlib.h>

/* Copies of rows, because the state moves on during transfers. */
struct claim {
    struct dsdn_row_matrix_task task;
    uint8_t worker[32], root[32];
    uint32_t size;
};

static int fetch_from(struct dsdn *a, const struct claim *c, const uint8_t node[32], struct work_result *r, struct dsdn_error *error)
{
    uint8_t root[32];
    client_result_clear(r);
    if (client_probe_refuses(a, node)) return dsdn_fail(error, DSDN_E_IO, "the node that has the result is unreachable; try again later");
    int rc = client_raw_transfer(a, &(struct dsdn_fetch){.chunk = c->task.workload, .size = c->size, .nodes = node, .node_cnt = 1}, "the result", &r->bytes, error);
    if (rc) return rc;
    dsdn_matrix_root(r->bytes, c->size, root);
    return dsdn_equal32(root, c->root) ? DSDN_OK : dsdn_fail(error, DSDN_E_PROOF, "the node's result is not the one that it committed to");
}

/* The keepers have copies, in case the worker withholds its result. */
static int fetch_product(struct dsdn *a, const struct claim *c, struct work_result *r, struct dsdn_error *error)
{
    struct dsdn_error first = DSDN_ERROR_INIT;
    int rc = fetch_from(a, c, c->worker, r, &first);
    for (uint32_t at = 0; rc && rc != DSDN_E_INTERRUPTED && at + 32 <= c->task.keepers_len; at += 32) rc = fetch_from(a, c, c->task.keepers + at, r, NULL);
    return rc == DSDN_E_INTERRUPTED ? dsdn_fail(error, rc, "stopped") : rc ? client_fail(error, &first) : DSDN_OK;
}

static int check(struct dsdn *a, const struct claim *c, struct work_result *r, struct dsdn_error *error)
{
    const struct dsdn_row_matrix_task *t = &c->task;
    struct product_result *out = &r->product;
    uint8_t *left = NULL, *right = NULL;
    int rc = client_raw_fetch(a, t->a_chunk, "the first factor", &left, error);
    if (!rc) rc = client_raw_fetch(a, t->b_chunk, "the second factor", &right, error);
    if (!rc) {
        const struct dsdn_product p = {t->m, t->k, t->n, {left, (size_t)t->m * t->k}, {right, (size_t)t->n * t->k}};
        rc = dsdn_product_check(&p, (struct dsdn_view){r->bytes, c->size}, &out->wrong, error);
        out->checked = !rc || rc == DSDN_E_PROOF;
    }
    if (rc && out->checked)
        out->proof_len = dsdn_refutation_build(&(struct dsdn_matrices){dsdn_matrix_task_sides(t), left, right, r->bytes}, out->wrong.row, out->wrong.column, out->proof);
    free(left);
    free(right);
    return rc;
}

int client_product_download(struct dsdn *a, const uint8_t workload[32], struct work_result *r, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t done = dsdn_execution_find(s, workload);
    if (done == DSDN_NO_ROW) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the workload has no result yet; see `dsdn status`");
    struct claim c = {.task = *dsdn_matrix_task_of(s, workload)};
    struct dsdn_error why = DSDN_ERROR_INIT;
    c.size = 4 * c.task.m * c.task.n;
    memcpy(c.worker, dsdn_workload_at(s, dsdn_workload_find(s, workload))->node, 32);
    memcpy(c.root, dsdn_execution_at(s, done)->output_hash, 32);
    r->product = (struct product_result){.rows = c.task.m, .columns = c.task.n};
    memcpy(r->product.workload, workload, 32);
    int rc = fetch_product(a, &c, r, error);
    if (rc) return rc;
    if ((rc = check(a, &c, r, &why)) == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    r->result = (struct dsdn_result){.output = r->bytes, .output_len = c.size, .log = r->bytes, .failure = why, .exited = true};
    if (!rc || r->product.checked) return DSDN_OK;
    r->result.failure = (struct dsdn_error)DSDN_ERROR_INIT;
    (void)dsdn_fail(&r->result.failure, DSDN_E_INCOMPLETE, "the product could not be checked: %s", why.message);
    return DSDN_OK;
}

const struct product_result *client_product_of(const struct dsdn_result *result)
{
    const struct work_result *r = (const struct work_result *)result;
    return r->product.rows ? &r->product : NULL;
}

void client_product_describe(struct dsdn_text *t, const struct product_result *p)
{
    dsdn_text_key(t, "matrix");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "rows", p->rows);
    dsdn_text_member_u64(t, "columns", p->columns);
    client_describe_bool(t, "checked", p->checked);
    if (p->proof_len) {
        dsdn_text_member_u64(t, "wrong_row", p->wrong.row);
        dsdn_text_member_u64(t, "wrong_column", p->wrong.column);
    }
    dsdn_text_close(t, '}');
}

/* ---- refuting ---- */

static int refute_now(struct dsdn *a, const struct product_result *p, struct dsdn_error *error)
{
    const struct dsdn_ev_entry_refuted e = {.workload = p->workload, .row = p->wrong.row, .column = p->wrong.column, .proof = {p->proof, p->proof_len}};
    int rc = agent_lock_home(a, true, error);
    if (rc) return rc;
    rc = agent_do(a, dsdn_EVENT_entry_refuted, &e, error);
    agent_unlock_home(a);
    return rc;
}

/* A keeper may have refuted it meanwhile. */
static bool stands(const struct dsdn *a, const uint8_t workload[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_workload_find(s, workload);
    return row == DSDN_NO_ROW || dsdn_workload_at(s, row)->state == DSDN_WORK_DONE;
}

int client_product_reject(struct dsdn *a, const struct product_result *p, bool refute, struct dsdn_text *t, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    char id[17], advice[sizeof why.message + 64];
    int rc = agent_begin(a, AGENT_READS, error);
    if (rc) return rc;
    bool open = stands(a, p->workload) && dsdn_work_until(follower_state(&a->follower), p->workload);
    if (open && refute) rc = refute_now(a, p, &why);
    bool refuted = a->connected && !stands(a, p->workload);
    client_describe_bool(t, "refuted", refuted);
    dsdn_hex_encode(p->workload, 8, id);
    if (refuted)
        (void)snprintf(advice, sizeof advice, "It has been refuted; `dsdn status %s` shows what became of the workload", id);
    else if (rc)
        (void)snprintf(advice, sizeof advice, "The refutation failed: %s", why.message);
    else if (open)
        (void)snprintf(advice, sizeof advice, "`dsdn result %s --refute` proves that to the log, for the gas of one transaction; the worker is then slashed and not paid", id);
    else
        (void)snprintf(advice, sizeof advice, "The time for refuting it is over");
    return agent_end(a, dsdn_fail(error, DSDN_E_PROOF, "the product is wrong, and was not written: entry [%u, %u] is %d instead of %d.  %s", p->wrong.row,
                                  p->wrong.column, p->wrong.claimed, p->wrong.correct, advice));
}
