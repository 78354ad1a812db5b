#include "products/compute/client/work/result.h"

#include "roles/wasm/machine.h"
#include "roles/work/queries.h"
#include "products/compute/wasi/folder.h"
#include "products/compute/wasi/run.h"

#include <inttypes.h>
#include <stdlib.h>

/* For the end of a traceback of Python or Node. */
static const char *advice_for(struct dsdn_view log)
{
    enum { TAIL = 300 };
    static const char no_files[] = "; a run sees none of your files unless you pass them: `dsdn run FOLDER` runs a project with its files, and `--dir DIR::/app` puts those of DIR beside a script";
    static const char no_data[] = "; a run has /data only with `-o dsdn://BUCKET` or `--data DIR`";
    static const char *const advice[][2] = {
        {"No such file or directory: '/data/", no_data},
        {"path: '/data/", no_data},
        {"\nModuleNotFoundError", "; list the package in requirements.txt beside the script, or pass --requirements"},
        {"MemoryError", "; raise --memory"},
        {"\nFileNotFoundError", no_files},
        {"code: 'ENOENT'", no_files},
        {"MODULE_NOT_FOUND'", "; list the package among the dependencies in package.json"},
        {"\nEOFError: EOF when reading", "; a run is not interactive, and gets its standard input from --input"},
        {"code: 'EAI_AGAIN'", "; a run has no network"},
        {"failure in name resolution", "; a run has no network"}};
    size_t len = log.len < TAIL ? log.len : TAIL;
    for (size_t i = 0; len && i < sizeof advice / sizeof *advice; i++)
        if (memmem(log.bytes + log.len - len, len, advice[i][0], strlen(advice[i][0]))) return advice[i][1];
    return "";
}

static void describe_failure(struct work_result *r)
{
    char word[DSDN_ANSWER_WORD];
    bool time = r->answer.code == DSDN_ANSWER_TIME;
    dsdn_answer_word(r->answer.status, r->answer.code, word);
    if (r->answer.status != DSDN_WASM_USED_UP)
        dsdn_fail(&r->result.failure, DSDN_E_INCOMPLETE, "the program %s%s", word,
                  r->is_image && r->result.exited ? advice_for(r->answer.log) : "");
    else if (r->is_exact)
        dsdn_fail(&r->result.failure, DSDN_E_INCOMPLETE,
                  "the program used up its %" PRIu64 " instructions (--seconds %" PRIu64 "), which sleeping uses too; raise --seconds, or use --fast",
                  r->steps_max / DSDN_WORK_INSTRUCTION_CYCLES, r->steps_max / 1000000000);
    else
        dsdn_fail(&r->result.failure, DSDN_E_INCOMPLETE, "the program %s: the limit was %s %" PRIu64, word, time ? "--seconds" : "--steps",
                  time ? r->steps_max / 1000000000 : r->steps_max);
}

void client_result_describe(struct work_result *r)
{
    const struct dsdn_answer *answer = &r->answer;
    bool exited = answer->status == DSDN_WASM_RETURNED;
    size_t log_len = r->is_image ? answer->log.len : dsdn_wasi_strip_log((char *)answer->log.bytes, answer->log.len);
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
                                     .has_stderr = r->is_image || log_len < answer->log.len};
    if (!exited || answer->code) describe_failure(r);
}

int client_result_keep(struct work_result *r, struct dsdn_view store, struct dsdn_error *error)
{
    struct dsdn_view *log = &r->answer.log, *output = &r->answer.output;
    r->bytes = malloc(log->len + output->len + 1);
    r->store = store.len ? malloc(store.len) : NULL;
    if (!r->bytes || (store.len && !r->store)) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a result");
    if (log->len) memcpy(r->bytes, log->bytes, log->len);
    if (output->len) memcpy(r->bytes + log->len, output->bytes, output->len);
    if (store.len) memcpy(r->store, store.bytes, store.len);
    log->bytes = r->bytes;
    output->bytes = r->bytes + log->len;
    client_result_describe(r);
    return DSDN_OK;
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
