#include "client/work.h"

#include "client/workloads.h"

#include "log/typed.h"
#include "roles/dsdn.h"
#include "roles/wasm/machine.h"
#include "roles/work/queries.h"
#include "sinks/files/output.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* ---- getting it ---- */

struct fetching {
    uint8_t *bytes;
    bool ended;
    int code;
    struct dsdn_error error;
};

static void on_out(void *self, const struct dsdn_client_out *out)
{
    struct fetching *f = self;
    if (out->what == DSDN_CLIENT_LEAF) memcpy(f->bytes + out->offset, out->bytes.bytes, out->bytes.len);
    if (out->what != DSDN_CLIENT_DONE) return;
    f->ended = true;
    f->code = out->code;
    if (out->code && out->error) f->error = *out->error;
}

/* Nobody but the node knows the leaves of a result: the whole is checked against what it committed to. */
static int fetch(struct agent *a, const uint8_t node[32], const uint8_t key[32], uint64_t size,
                 uint8_t **bytes, struct dsdn_error *error)
{
    dsdn_transfer_id id;
    struct fetching f = {.bytes = size <= DSDN_CHUNK_MAX ? malloc(size) : NULL, .error = DSDN_ERROR_INIT};
    struct dsdn_fetch ask = {.chunk = key, .size = (uint32_t)size, .nodes = node, .node_cnt = 1};
    *bytes = f.bytes;
    if (!f.bytes)
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a result of %" PRIu64 " bytes", size);
    if (agent_refuses(a, node))
        return dsdn_fail(error, DSDN_E_IO, "the node that has the result does not run now: try again later");
    a->out = on_out;
    a->self = &f;
    int rc = dsdn_client_fetch(a->client, &ask, clock_ticks(), &id, error);
    bool begun = !rc;
    while (!rc && !f.ended) rc = agent_turn(a, 1000, error);
    a->out = NULL;
    if (begun && !f.ended) dsdn_client_stop(a->client, id); /* nothing of it comes into the next one */
    if (rc || !f.code) return rc;
    return dsdn_fail(error, f.code, "the result: %s", f.error.message);
}

static int get_from(struct agent *a, const uint8_t node[32], const struct dsdn_row_execution *x, bool store,
                    struct work_result *r, struct dsdn_error *error)
{
    uint64_t size = x->output_bytes + DSDN_ANSWER_HEAD;
    uint8_t key[32];
    work_free(r);
    r->bytes = r->store = NULL;
    int rc = fetch(a, node, x->workload, size, &r->bytes, error);
    if (!rc) rc = dsdn_answer_read(r->bytes, size, x->output_hash, &r->answer, error);
    if (rc || !store) return rc;
    dsdn_answer_store_key(x->workload, key);
    if (r->answer.store_len) rc = fetch(a, node, key, r->answer.store_len, &r->store, error);
    if (!rc && !dsdn_answer_store(r->store, r->answer.store_len, x->state_root_after))
        rc = dsdn_fail(error, DSDN_E_PROOF, "the node's store is not the one that it committed to");
    return rc;
}

int work_get(struct agent *a, const uint8_t workload[32], bool store, struct work_result *r,
             struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_workload_find(s, workload), done = dsdn_execution_find(s, workload);
    *r = (struct work_result){.bytes = NULL};
    if (row == DSDN_NO_ROW || done == DSDN_NO_ROW)
        return dsdn_fail(error, DSDN_E_NOT_FOUND,
                         "the log has no result of it; `dsdn status` says how far it is");
    const struct dsdn_row_workload w = *dsdn_workload_at(s, row); /* the state moves on below */
    const struct dsdn_row_execution x = *dsdn_execution_at(s, done);
    const uint8_t *nodes[3];
    uint32_t cnt = dsdn_work_finders(&w, &x, nodes);
    struct dsdn_error why = DSDN_ERROR_INIT;
    r->steps_max = w.steps_max;
    for (uint32_t i = 0; i < cnt && why.code != DSDN_E_INTERRUPTED; i++) {
        why = (struct dsdn_error)DSDN_ERROR_INIT;
        if (!get_from(a, nodes[i], &x, store && w.kind == DSDN_WORK_WASM, r, &why)) return DSDN_OK;
    }
    if (cnt == 1 || why.code == DSDN_E_INTERRUPTED) return *error = why, why.code;
    return dsdn_fail(error, why.code, "none of the %u nodes that ran it gives the result; the last: %s", cnt,
                     why.message);
}

void work_free(struct work_result *r)
{
    free(r->bytes);
    free(r->store);
}

/* ---- showing it ---- */

int work_print(struct dsdn_view bytes, FILE *to, struct dsdn_error *error)
{
    bool good = true;
    if (!isatty(fileno(to))) {
        good = fwrite(bytes.bytes, 1, bytes.len, to) == bytes.len;
    } else {
        for (size_t at = 0, len; at < bytes.len && good; at += len) {
            char line[4096];
            const uint8_t *end = memchr(bytes.bytes + at, '\n', bytes.len - at);
            len = end ? (size_t)(end - bytes.bytes) - at : bytes.len - at;
            if (len > sizeof line) len = sizeof line;
            memcpy(line, bytes.bytes + at, len);
            size_t shown = dsdn_shown(line, len);
            good = fwrite(line, 1, shown, to) == shown;
            if (at + len < bytes.len && bytes.bytes[at + len] == '\n') {
                fputc('\n', to);
                len++;
            } else if (at + len == bytes.len) {
                fputc('\n', to); /* the shell begins on a line of its own */
            }
        }
    }
    return good && fflush(to) == 0 ? DSDN_OK : dsdn_fail_errno(error, errno, "writing standard output");
}

/* Fails before the workload is paid for. */
static int can_write(const char *path, struct dsdn_error *error)
{
    struct dsdn_output out;
    struct stat st;
    if (dsdn_output_is_stdout(path) || dsdn_io_special(path)) return DSDN_OK;
    if (stat(path, &st) == 0 ? S_ISDIR(st.st_mode) : errno != ENOENT)
        return dsdn_fail(error, DSDN_E_USAGE, "%s cannot be the name of a file", path);
    int rc = dsdn_output_prepare(&out, &dsdn_io_system, path, DSDN_OUTPUT_REPLACE | DSDN_OUTPUT_FOLLOW, error);
    if (!rc) rc = dsdn_output_open(&out, false, error);
    dsdn_output_close(&out);
    return rc;
}

int work_can_put(const struct options *o, struct dsdn_error *error)
{
    int rc = can_write(o->output, error);
    return rc ? rc : can_write(o->store_after, error);
}

int work_put(const struct options *o, const struct dsdn_answer *answer, struct dsdn_view store, uint64_t steps_max,
             struct dsdn_error *error)
{
    char word[DSDN_ANSWER_WORD];
    bool to_file = o->output && strcmp(o->output, "-") != 0;
    int rc = to_file ? dsdn_output_write_file(o->output, answer->output.bytes, answer->output.len, error)
                     : work_print(answer->output, stdout, error);
    if (!rc && o->store_after) rc = dsdn_output_write_file(o->store_after, store.bytes, store.len, error);
    if (rc || (answer->status == DSDN_WASM_RETURNED && !answer->code)) return rc;
    dsdn_answer_word(answer->status, answer->code, word);
    if (answer->status != DSDN_WASM_USED_UP) return dsdn_fail(error, DSDN_E_INCOMPLETE, "the program %s", word);
    bool time = answer->code == DSDN_ANSWER_TIME;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the program %s: it had %s %" PRIu64, word, time ? "--seconds" : "--steps",
                     time ? steps_max / 1000000000 : steps_max);
}

/* ---- commands ---- */

static int open_result(struct agent *a, const struct options *o, const char *text, bool store,
                       struct work_result *r, struct dsdn_error *error)
{
    uint8_t key[32];
    *r = (struct work_result){.bytes = NULL};
    int rc = agent_open(a, o, AGENT_READS, error);
    if (!rc) rc = workloads_find(a, text, key, error);
    if (!rc) rc = workloads_wait(a, key, error);
    return rc ? rc : work_get(a, key, store, r, error);
}

int command_result(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct agent a;
    const struct options *o = options;
    struct work_result r;
    int rc = work_can_put(o, error);
    if (rc) return rc;
    rc = open_result(&a, o, arguments->items[0], o->store_after != NULL, &r, error);
    if (!rc)
        rc = work_put(o, &r.answer, (struct dsdn_view){r.store, r.store ? r.answer.store_len : 0}, r.steps_max, error);
    agent_close(&a);
    work_free(&r);
    return rc;
}

int command_logs(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct agent a;
    struct work_result r;
    int rc = open_result(&a, options, arguments->items[0], false, &r, error);
    if (!rc) rc = work_print(r.answer.log, stdout, error);
    agent_close(&a);
    work_free(&r);
    return rc;
}
