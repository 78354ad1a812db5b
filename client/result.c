#include "client/result.h"

#include "roles/wasm/machine.h"
#include "sinks/exec/wasi/folder.h"
#include "sinks/exec/wasi/run.h"

#include <inttypes.h>
#include <stdlib.h>

static void describe_failure(struct work_result *r)
{
    char word[DSDN_ANSWER_WORD];
    bool time = r->answer.code == DSDN_ANSWER_TIME;
    dsdn_answer_word(r->answer.status, r->answer.code, word);
    if (r->answer.status != DSDN_WASM_USED_UP)
        dsdn_fail(&r->result.failure, DSDN_E_INCOMPLETE, "the program %s", word);
    else
        dsdn_fail(&r->result.failure, DSDN_E_INCOMPLETE, "the program %s: the limit was %s %" PRIu64, word, time ? "--seconds" : "--steps",
                  time ? r->steps_max / 1000000000 : r->steps_max);
}

void client_result_describe(struct work_result *r)
{
    const struct dsdn_answer *answer = &r->answer;
    bool exited = answer->status == DSDN_WASM_RETURNED;
    size_t log_len = dsdn_wasi_strip_log((char *)answer->log.bytes, answer->log.len);
    r->result = (struct dsdn_result){.output = answer->output.bytes,
                                     .output_len = answer->output.len,
                                     .log = answer->log.bytes,
                                     .log_len = log_len,
                                     .store = r->store,
                                     .store_len = r->store ? answer->store_len : 0,
                                     .failure = DSDN_ERROR_INIT,
                                     .exited = exited,
                                     .exit_code = exited ? answer->code : 0,
                                     .steps = r->steps,
                                     .has_stderr = log_len < answer->log.len};
    if (!exited || answer->code) describe_failure(r);
}

int dsdn_save_data(const struct dsdn_result *result, const char *folder, struct dsdn_error *error)
{
    const struct work_result *r = (const struct work_result *)result;
    if (!r->has_store) return dsdn_fail(error, DSDN_E_USAGE, "the result has no /data: it does not include a store");
    if (!result->exited) return DSDN_OK;
    /* A result that is not confirmed never replaces files. */
    const uint8_t *before = result->failure.code == DSDN_E_PROOF ? NULL : r->store_before;
    int rc = dsdn_wasi_folder_replace(folder, (struct dsdn_view){result->store, result->store_len}, before, error);
    if (rc != DSDN_E_EXISTS || before) return rc;
    return dsdn_fail(error, DSDN_E_PROOF, "%.60s was left unchanged: %.300s", folder, result->failure.message);
}

void client_result_clear(struct work_result *r)
{
    free(r->bytes);
    free(r->store);
    r->bytes = r->store = NULL;
}

void dsdn_free_result(struct dsdn_result *result)
{
    struct work_result *r = (struct work_result *)result;
    if (r) client_result_clear(r);
    free(r);
}
