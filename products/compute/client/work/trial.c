#include "products/compute/client/work/trial.h"

#include "products/compute/client/work/work_records.h"
#include "roles/work/queries.h"

#define FOLDER "trials"
enum { TRIALS_MAX = 32, SHOWN_BYTES = 8 };

struct trials {
    struct trial_hashes items[TRIALS_MAX]; /* the latest first */
    size_t cnt;
};

static int read_trials(struct work_record record, struct trials *t, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    size_t len = 0;
    int rc = client_work_record_read(record, t->items, sizeof t->items, &len, &why);
    t->cnt = len / sizeof *t->items;
    if (rc == DSDN_E_NOT_FOUND || (!rc && t->cnt && len % sizeof *t->items == 0)) return DSDN_OK;
    return dsdn_fail(error, rc ? rc : DSDN_E_MALFORMED,
                     "cannot read the workload's file in the home's folder " FOLDER ": %.300s",
                     rc ? why.message : "it is damaged");
}

int client_trial_record(const char *home, const struct dsdn_state *s, const uint8_t workload[32],
                        const struct job_trial *trial, struct dsdn_error *error)
{
    const struct work_record record = {home, FOLDER, workload};
    struct trials t;
    if (!trial->finished) return DSDN_OK;
    const int rc = read_trials(record, &t, error);
    if (rc) return rc;
    if (t.cnt < TRIALS_MAX) t.cnt++;
    memmove(t.items + 1, t.items, (t.cnt - 1) * sizeof *t.items);
    t.items[0] = trial->hashes;
    const struct dsdn_view bytes = {(const uint8_t *)t.items, t.cnt * sizeof *t.items};
    return client_work_record_write(record, s, bytes, error);
}

static int judge(const struct trial_hashes *known, const struct dsdn_row_workload *w,
                 const struct dsdn_row_execution *x, struct dsdn_error *error)
{
    const bool has_output = dsdn_equal32(known->output, x->output_hash);
    char node[2 * SHOWN_BYTES + 1];
    if (has_output && dsdn_equal32(known->store, x->state_root_after)) return DSDN_OK;
    dsdn_hex_encode(w->node, SHOWN_BYTES, node);
    return dsdn_fail(
        error, DSDN_E_PROOF,
        "the result of node %s is false: the trial on this machine had another %s.  You are refunded "
        "if a node disputes it, and `dsdn run --local` gives a true result",
        node, has_output ? "store or /data" : "output or ending");
}

int client_trial_compare(const char *home, const struct dsdn_state *s, const uint8_t workload[32],
                         struct dsdn_error *error)
{
    const uint32_t row = dsdn_workload_find(s, workload), result = dsdn_execution_find(s, workload);
    if (row == DSDN_NO_ROW || result == DSDN_NO_ROW) return DSDN_OK;
    const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
    struct trials t;
    const int rc = read_trials((struct work_record){home, FOLDER, workload}, &t, error);
    for (size_t i = 0; !rc && i < t.cnt; i++)
        if (dsdn_equal32(t.items[i].input, w->input_hash))
            return judge(&t.items[i], w, dsdn_execution_at(s, result), error);
    return rc;
}
