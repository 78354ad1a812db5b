#include "products/compute/workload/workload.h"

#include "log/typed.h"
#include "products/compute/wasi/format.h"

#include <stdio.h>
#include <stdlib.h>

enum { LINE_MAX = 1024 };

void dsdn_workload_hash(struct dsdn_view bytes, uint8_t hash[32])
{
    struct dsdn_wasm_extent area = {.len = bytes.len};
    dsdn_wasm_area_root(bytes.bytes, bytes.len, area.root);
    dsdn_wasm_bytes_hash(&area, hash);
}

int dsdn_workload_load(struct dsdn_workload *w, struct dsdn_workload_ids *ids, struct dsdn_error *error)
{
    int rc = (w->disputed ? dsdn_wasm_reload : w->only_small ? dsdn_wasm_load_small : dsdn_wasm_load)(w->module.bytes, w->module.len, &w->program, error);
    if (rc) return rc;
    memcpy(ids->program, dsdn_wasm_program_id(w->program), 32);
    dsdn_workload_hash(w->input, ids->input_hash);
    dsdn_workload_hash(w->store, ids->state_root);
    return DSDN_OK;
}

/* What a guest says is text: nothing of it acts, and it stays on its line. */
static void on_log(void *self, uint32_t level, const uint8_t *text, size_t len)
{
    struct dsdn_workload *w = self;
    char line[LINE_MAX + 16];
    size_t at = (size_t)snprintf(line, sizeof line, "%u ", level);
    while (len && text[len - 1] == '\n') len--;
    if (len > LINE_MAX) len = LINE_MAX;
    memcpy(line + at, text, len);
    size_t hidden = level == DSDN_WASI_STDERR_LEVEL ? at : 0; /* standard error is shown without a level */
    for (size_t i = at; hidden && i < at + len; i++)
        if (line[i] == '\t' || line[i] == '\r') line[i] = ' ';
    at += dsdn_shown(line + at, len);
    if (w->log) w->log(w->self, line + hidden, at - hidden);
    line[at++] = '\n';
    w->lines_full |= w->lines_len + at > DSDN_ANSWER_LOG;
    if (!w->lines || w->lines_full) return;
    memcpy(w->lines + w->lines_len, line, at);
    w->lines_len += at;
}

int dsdn_workload_begin(struct dsdn_workload *w, bool trace, struct dsdn_error *error)
{
    struct dsdn_wasm_options options = {.input = w->input.bytes,
                                        .store = w->store.bytes,
                                        .input_len = w->input.len,
                                        .store_len = w->store.len,
                                        .steps_max = w->steps_max,
                                        .trace = trace,
                                        .log = on_log,
                                        .user = w};
    w->lines = malloc(DSDN_ANSWER_LOG);
    if (!w->lines) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the log of a workload");
    return dsdn_wasm_begin(w->program, &options, &w->run, error);
}

int dsdn_workload_run(struct dsdn_workload *w, struct dsdn_answer *answer, struct dsdn_view *store,
                      struct dsdn_error *error)
{
    struct dsdn_wasm_image end;
    int rc = dsdn_wasm_go(w->run, UINT64_MAX, error);
    if (rc) return rc;
    dsdn_wasm_look(w->run, &end);
    bool good = end.status == DSDN_WASM_RETURNED; /* else nothing of it counts but how it ended */
    *store = good ? (struct dsdn_view){end.bytes[DSDN_WASM_STORE], end.len[DSDN_WASM_STORE]} : w->store;
    *answer =
        (struct dsdn_answer){.status = end.status,
                             .code = end.code,
                             .store_len = store->len,
                             .log = {(const uint8_t *)w->lines, w->lines_len},
                             .output = {end.bytes[DSDN_WASM_OUTPUT], good ? end.len[DSDN_WASM_OUTPUT] : 0}};
    return DSDN_OK;
}

uint64_t dsdn_workload_bytes(const struct dsdn_workload *w)
{
    struct dsdn_wasm_image now;
    uint64_t sum = 0;
    dsdn_wasm_look(w->run, &now);
    for (int area = 0; area < DSDN_WASM_AREAS; area++) sum += now.len[area];
    return sum;
}

void dsdn_workload_end(struct dsdn_workload *w)
{
    dsdn_wasm_end(w->run);
    if (w->program) dsdn_wasm_unload(w->program);
    free(w->lines);
    w->run = NULL;
    w->program = NULL;
    w->lines = NULL;
}
