#include "products/compute/client/work/endings.h"

#include "products/compute/client/work/trial.h"
#include "products/compute/client/work/work_records.h"
#include "roles/wasm/machine.h"
#include "roles/work/queries.h"

#define FOLDER "endings"

enum {
    /* A record has the output's hash, because a dispute may replace a result; then the status and the code.
     */
    STATUS_AT = 32,
    CODE_AT = STATUS_AT + 1,
    RECORD_LEN = CODE_AT + 4,

    SMALL_BYTES = 1 << 20,
    WASTED_MS_MAX = 5000, /* on results that do not come */
};

/* NULL: the log has no result. */
static const struct dsdn_row_execution *execution_of(const struct dsdn_state *s, const uint8_t workload[32])
{
    const uint32_t row = dsdn_workload_find(s, workload);
    if (row == DSDN_NO_ROW || dsdn_workload_at(s, row)->state != DSDN_WORK_DONE) return NULL;
    const uint32_t result = dsdn_execution_find(s, workload);
    return result == DSDN_NO_ROW ? NULL : dsdn_execution_at(s, result);
}

static struct work_ending ending_from(uint8_t status, uint32_t code)
{
    struct work_ending ending = {.kind = REPORT_SUCCEEDED};
    char word[DSDN_ANSWER_WORD];
    if (status == DSDN_WASM_RETURNED && !code) return ending;
    ending.kind = REPORT_FAILED;
    (void)snprintf(ending.words, sizeof ending.words, "the program %s", dsdn_answer_word(status, code, word));
    return ending;
}

static bool read_record(const struct dsdn *a, const uint8_t workload[32], const struct dsdn_row_execution *x,
                        uint8_t record[RECORD_LEN])
{
    const struct work_record where = {a->options.home, FOLDER, workload};
    size_t len;
    if (!where.home || client_work_record_read(where, record, RECORD_LEN, &len, NULL)) return false;
    return len == RECORD_LEN && dsdn_equal32(record, x->output_hash);
}

static void write_record(const struct dsdn *a, const uint8_t workload[32], uint8_t status, uint32_t code)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_row_execution *x = execution_of(s, workload);
    uint8_t record[RECORD_LEN];
    if (!x) return;
    memcpy(record, x->output_hash, 32);
    record[STATUS_AT] = status;
    dsdn_store32(record + CODE_AT, code);
    (void)client_work_record_write((struct work_record){a->options.home, FOLDER, workload}, s,
                                   (struct dsdn_view){record, sizeof record}, NULL);
}

struct work_ending client_ending_of(const struct dsdn *a, const uint8_t workload[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_row_execution *x = execution_of(s, workload);
    const struct work_ending unknown = {.kind = REPORT_UNSEEN};
    uint8_t record[RECORD_LEN];
    if (!x) return unknown;
    const struct dsdn_row_workload *w = dsdn_workload_at(s, dsdn_workload_find(s, workload));
    const bool is_noted = read_record(a, workload, x, record);
    if (w->kind == DSDN_WORK_MATRIX) /* it has no program, and only a wrong one is noted */
        return is_noted ? (struct work_ending){REPORT_FAILED, "the product is wrong"}
                        : ending_from(DSDN_WASM_RETURNED, 0);
    if (a->options.home && client_trial_compare(a->options.home, s, workload, NULL) == DSDN_E_PROOF)
        return (struct work_ending){REPORT_FAILED, ENDING_FALSE};
    if (w->kind == DSDN_WORK_WASM && x->instructions > w->steps_max) return ending_from(DSDN_WASM_USED_UP, 0);
    return is_noted ? ending_from(record[STATUS_AT], dsdn_load32(record + CODE_AT)) : unknown;
}

void client_ending_note(const struct dsdn *a, const uint8_t workload[32], const struct dsdn_answer *answer)
{
    if (client_ending_of(a, workload).kind == REPORT_UNSEEN)
        write_record(a, workload, answer->status, answer->code);
}

void client_ending_note_wrong_product(const struct dsdn *a, const uint8_t workload[32])
{
    write_record(a, workload, DSDN_WASM_TRAPPED, 0);
}

/* ---- fetching ---- */

static bool is_unseen(const struct dsdn *a, const uint8_t workload[32], uint64_t most_bytes)
{
    const struct dsdn_row_execution *x = execution_of(follower_state(&a->follower), workload);
    return x && x->output_bytes <= most_bytes && client_ending_of(a, workload).kind == REPORT_UNSEEN;
}

static int look_at(struct dsdn *a, const uint8_t *workloads, size_t cnt, struct dsdn_error *error)
{
    uint64_t wasted_ms = 0;
    int rc = cnt ? agent_begin(a, AGENT_READS, error) : DSDN_OK;
    if (rc || !cnt) return rc;
    for (size_t i = 0; !rc && i < cnt && wasted_ms < WASTED_MS_MAX; i++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        const uint64_t begun = clock_ticks();
        if (client_result_look(a, workloads + 32 * i, &why)) wasted_ms += clock_ticks() - begun;
        if (why.code == DSDN_E_INTERRUPTED) rc = client_fail(error, &why);
    }
    return agent_end(a, rc);
}

/* They are listed first, because the state moves on during a fetch. */
int client_endings_learn(struct dsdn *a, const uint8_t *workload, struct dsdn_error *error)
{
    if (workload) return look_at(a, workload, is_unseen(a, workload, UINT64_MAX), error);
    const struct dsdn_state *s = follower_state(&a->follower);
    struct dsdn_buffer unseen = {.bytes = NULL};
    struct dsdn_walk walk;
    int rc = DSDN_OK;
    dsdn_work_of_submitter(&walk, s, a->key.public_key);
    for (uint32_t row; !rc && (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        const uint8_t *key = dsdn_workload_at(s, row)->workload;
        if (is_unseen(a, key, SMALL_BYTES)) rc = dsdn_buffer_add(&unseen, key, 32, error);
    }
    if (!rc) rc = look_at(a, unseen.bytes, unseen.len / 32, error);
    dsdn_buffer_free(&unseen);
    return rc;
}
