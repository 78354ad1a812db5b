#include "apps/dsdn/work.h"

#include "apps/cli/tokens.h"
#include "apps/dsdn/language.h"
#include "apps/dsdn/rent.h"

#include "log/typed.h"
#include "roles/dsdn.h"
#include "roles/wasm/machine.h"
#include "roles/work/queries.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

enum { WASM_MB = 256 /* all that its machine can have */ };

/* ---- what it asks for ---- */

struct work_order work_order(const struct options *o, bool program)
{
    if (!program)
        return (struct work_order){.kind = DSDN_WORK_WASM,
                                   .nodes = (uint8_t)(o->nodes ? o->nodes : 1),
                                   .steps_max = o->steps,
                                   .processors = 1,
                                   .memory_mb = WASM_MB};
    return (struct work_order){.kind = DSDN_WORK_VM,
                               .nodes = (uint8_t)(o->nodes ? o->nodes : 2), /* nobody can judge one alone */
                               .steps_max = o->seconds * 1000000000,
                               .processors = (uint16_t)o->processes,
                               .memory_mb = (uint32_t)o->memory_mb};
}

uint64_t work_price(const struct dsdn_state *s, const struct work_order *w, uint64_t *least)
{
    uint64_t giga = w->steps_max / 1000000000 + 1; /* steps, or seconds */
    uint64_t most = w->steps_max / 1000000 * w->processors * (uint64_t)DSDN_SETTING(s, cycle_price) / 1000 +
                    giga * (uint64_t)DSDN_SETTING(s, memory_price) * w->memory_mb / (1024 * 3600) + 1;
    if (w->kind != DSDN_WORK_WASM)
        most += (uint64_t)DSDN_SETTING(s, network_price) / (1024 / (DSDN_PROGRAM_OUTPUT_MAX >> 20)) + 1;
    const struct dsdn_row_workload asked = {
        .kind = w->kind, .steps_max = w->steps_max, .cpu = w->processors, .replicas = w->nodes};
    *least = dsdn_work_worth(s, &asked);
    return most * w->nodes > *least ? most * w->nodes : *least;
}

/* ---- how far it is ---- */

uint32_t work_row(const struct agent *a, const char *text)
{
    uint8_t key[32];
    if (strlen(text) != 64 || !dsdn_hex_decode(text, 32, key)) return DSDN_NO_ROW;
    return dsdn_workload_find(follower_state(&a->follower), key);
}

/* Each node that came to the result is paid. */
static uint32_t paid_nodes(const struct dsdn_row_workload *w, const struct dsdn_row_execution *x)
{
    const struct dsdn_work_found found = {x->output_hash, x->state_root_after, x->trace_root};
    const uint8_t *const others[][2] = {{w->second, w->second_result}, {w->third, w->third_result}};
    uint32_t cnt = 1;
    for (int i = 0; i < 2; i++) {
        uint8_t sealed[32];
        dsdn_work_seal(others[i][0], w->workload, &found, sealed);
        cnt += dsdn_equal32(sealed, others[i][1]);
    }
    return cnt;
}

static void tell_done(const struct dsdn_state *s, const struct dsdn_row_workload *w, const char *id,
                      const char *node)
{
    char paid[CLI_TOKENS_LEN];
    uint32_t x = dsdn_execution_find(s, w->workload), receipt = dsdn_receipt_find(s, w->receipt);
    if (x == DSDN_NO_ROW) return;
    const struct dsdn_row_execution *result = dsdn_execution_at(s, x);
    unsigned long long steps = result->instructions, bytes = result->output_bytes;
    if (w->kind == DSDN_WORK_WASM)
        say_line(spoken("%s  done by node %s: %llu steps, %llu bytes of output"), id, node, steps, bytes);
    else
        say_line(spoken("%s  done by node %s: %llu ms of a processor, %llu bytes of output"), id, node,
                 steps / 1000000, bytes);
    if (receipt == DSDN_NO_ROW) return;
    const struct dsdn_row_receipt *r = dsdn_receipt_at(s, receipt);
    say_line(spoken("  costs %s tokens"),
             cli_tokens_text((r->reward + r->paid) * (r->agreed ? paid_nodes(w, result) : 1), paid));
}

/* Why there is no result, and what became of the money; in English. */
static const char *end_of(const struct dsdn_row_workload *w)
{
    if (w->kind != DSDN_WORK_WASM && w->tries)
        return w->replicas > 1 ? "not enough nodes came to the same result; each try cost a third of its price"
                               : "no node did it; each try cost a third of its price";
    if (w->state == DSDN_WORK_CANCELLED) return "cancelled; the money is back";
    if (w->done_ms) return "its result was proven false; the money is back";
    return w->tries ? "no node did it; the money is back" : "no node had room for it in time; the money is back";
}

void work_tell(const struct agent *a, uint32_t row)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
    char id[65], node[17], date[RENT_DATE_LEN];
    dsdn_hex_encode(w->workload, 32, id);
    dsdn_hex_encode(w->node, 8, node);
    switch (w->state) {
    case DSDN_WORK_QUEUED: say_line(spoken("%s  waits for a node; %u did not do it"), id, w->tries); break;
    case DSDN_WORK_ASSIGNED:
        say_line(spoken("%s  node %s has it until %s"), id, node, rent_date(w->due_ms, date));
        break;
    case DSDN_WORK_DONE: tell_done(s, w, id, node); break;
    default: say_line("%s  %s", id, spoken(end_of(w)));
    }
}

void work_list(const struct agent *a)
{
    struct dsdn_walk walk;
    uint32_t shown = 0;
    dsdn_work_of_submitter(&walk, follower_state(&a->follower), a->key.public_key);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW; shown++) work_tell(a, row);
    if (!shown) fprintf(stderr, "%s\n", spoken("the log has no workload of ours; `dsdn run` makes one"));
}

int work_wait(struct agent *a, const uint8_t workload[32], struct dsdn_error *error)
{
    uint64_t begun = clock_ticks();
    int told = -1;
    for (;;) {
        const struct dsdn_state *s = follower_state(&a->follower);
        uint32_t row = dsdn_workload_find(s, workload);
        if (row == DSDN_NO_ROW)
            return dsdn_fail(error, DSDN_E_NOT_FOUND, "the log has no such workload, or not any more");
        const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
        if (w->state == DSDN_WORK_DONE) return DSDN_OK;
        if (w->state > DSDN_WORK_DONE) return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s", end_of(w));
        if (told != w->state && !a->options->quiet)
            fprintf(stderr, "%s\n",
                    w->state == DSDN_WORK_QUEUED ? spoken("waiting for a node") : spoken("a node runs it"));
        told = w->state;
        if (clock_ticks() - begun > a->options->patience * 1000)
            return dsdn_fail(error, DSDN_E_INCOMPLETE, "no result yet; `dsdn result` gets it later");
        int rc = agent_turn(a, 1000, error);
        if (rc) return rc;
    }
}

/* ---- its result ---- */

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
    while (!rc && !f.ended) rc = agent_turn(a, 1000, error);
    a->out = NULL;
    if (rc || !f.code) return rc;
    return dsdn_fail(error, f.code, "the result: %s", f.error.message);
}

int work_get(struct agent *a, const uint8_t workload[32], bool store, struct work_result *r,
             struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_workload_find(s, workload), x = dsdn_execution_find(s, workload);
    uint8_t node[32], output_hash[32], state_root[32], key[32];
    *r = (struct work_result){.bytes = NULL};
    if (row == DSDN_NO_ROW || x == DSDN_NO_ROW)
        return dsdn_fail(error, DSDN_E_NOT_FOUND,
                         "the log has no result of it; `dsdn status` says how far it is");
    uint64_t size = dsdn_execution_at(s, x)->output_bytes + DSDN_ANSWER_HEAD;
    memcpy(node, dsdn_workload_at(s, row)->node, 32); /* the state moves on below */
    store = store && dsdn_workload_at(s, row)->kind == DSDN_WORK_WASM; /* others have none */
    memcpy(output_hash, dsdn_execution_at(s, x)->output_hash, 32);
    memcpy(state_root, dsdn_execution_at(s, x)->state_root_after, 32);
    int rc = fetch(a, node, workload, size, &r->bytes, error);
    if (!rc) rc = dsdn_answer_read(r->bytes, size, output_hash, &r->answer, error);
    if (rc || !store) return rc;
    dsdn_answer_store_key(workload, key);
    if (r->answer.store_len) rc = fetch(a, node, key, r->answer.store_len, &r->store, error);
    if (!rc && !dsdn_answer_store(r->store, r->answer.store_len, state_root))
        rc = dsdn_fail(error, DSDN_E_PROOF, "the node's store is not the one that it committed to");
    return rc;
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

int work_put(const struct options *o, const struct dsdn_answer *answer, struct dsdn_view store,
             struct dsdn_error *error)
{
    char word[DSDN_ANSWER_WORD];
    bool to_file = o->output && strcmp(o->output, "-") != 0;
    int rc = to_file ? dsdn_io_write_file(&dsdn_io_system, o->output, answer->output.bytes,
                                          answer->output.len, error)
                     : work_print(answer->output, stdout, error);
    if (!rc && o->store_after)
        rc = dsdn_io_write_file(&dsdn_io_system, o->store_after,
                                store.bytes ? store.bytes : (const uint8_t *)"", store.len, error);
    if (rc || (answer->status == DSDN_WASM_RETURNED && !answer->code)) return rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the program %s",
                     dsdn_answer_word(answer->status, answer->code, word));
}

/* ---- commands ---- */

static int open_result(struct agent *a, const struct options *o, const char *text, bool store,
                       struct work_result *r, struct dsdn_error *error)
{
    uint8_t key[32];
    *r = (struct work_result){.bytes = NULL};
    int rc = agent_open(a, o, AGENT_READS, error);
    if (!rc)
        rc = dsdn_typed_hex("a workload, as `dsdn status` lists it,", text, strlen(text), key, 32, error);
    return rc ? rc : work_get(a, key, store, r, error);
}

int command_result(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct agent a;
    const struct options *o = options;
    struct work_result r;
    int rc = open_result(&a, o, arguments->items[0], o->store_after != NULL, &r, error);
    if (!rc)
        rc = work_put(o, &r.answer, (struct dsdn_view){r.store, r.store ? r.answer.store_len : 0}, error);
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
