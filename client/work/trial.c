#include "client/work/trial.h"

#include "client/work/work_records.h"
#include "roles/work/queries.h"

#define FOLDER "trials"
enum { SHOWN_BYTES = 8 };

int client_trial_record(const char *home, const struct dsdn_state *s, const uint8_t workload[32],
                        const struct job_trial *trial, struct dsdn_error *error)
{
    const struct dsdn_view hashes = {(const uint8_t *)&trial->hashes, sizeof trial->hashes};
    if (!trial->finished) return DSDN_OK;
    return client_work_record_write((struct work_record){home, FOLDER, workload}, s, hashes, error);
}

static int refuse(const struct dsdn_row_workload *w, const char *what, struct dsdn_error *error)
{
    char node[2 * SHOWN_BYTES + 1];
    dsdn_hex_encode(w->node, SHOWN_BYTES, node);
    return dsdn_fail(
        error, DSDN_E_PROOF,
        "the result of node %s is false: the trial on this machine had another %s.  Nothing was "
        "written; `dsdn run --local` gives a true result, and you are refunded if a node disputes this one",
        node, what);
}

int client_trial_compare(const char *home, const struct dsdn_state *s, const uint8_t workload[32],
                         struct dsdn_error *error)
{
    const uint32_t row = dsdn_workload_find(s, workload), result = dsdn_execution_find(s, workload);
    if (row == DSDN_NO_ROW || result == DSDN_NO_ROW) return DSDN_OK;
    const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
    const struct dsdn_row_execution *x = dsdn_execution_at(s, result);
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct trial_hashes known;
    size_t len;
    const int rc = client_work_record_read((struct work_record){home, FOLDER, workload}, &known, sizeof known,
                                           &len, &why);
    if (rc == DSDN_E_NOT_FOUND) return DSDN_OK;
    if (rc)
        return dsdn_fail(error, rc, "cannot read the record of the workload's trial: %.300s", why.message);
    if (len != sizeof known)
        return dsdn_fail(error, DSDN_E_MALFORMED,
                         "the result cannot be checked: the workload's file in the home's folder " FOLDER
                         " is damaged");
    if (!dsdn_equal32(known.output, x->output_hash)) return refuse(w, "output or ending", error);
    return dsdn_equal32(known.store, x->state_root_after) ? DSDN_OK : refuse(w, "store or /data", error);
}
