/* exec.c: `dsdn-replay exec`: what the machine of workloads does with a module, step by step
 * (docs/formats/wasm.md).  For who writes modules, and for who wants to know why two results differ. */

#include "products/compute/audit/compute.h"
#include "products/audit/decide/words.h"
#include "products/compute/audit/exec_load.h"
#include "log/text/number.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

static void print_hash(const struct audit_options *o, const char *name, const uint8_t hash[32])
{
    fprintf(o->out, "%-18s %s\n", name, HEX(hash));
}

/* first_argument: the index of the program's arguments among the command's.  which: the first or the second --input, for
 * diff; the first one counts for both when there is no other. */
static int load(struct running *r, const struct audit_options *o, const char *module, uint32_t first_argument, uint32_t which,
                struct dsdn_error *error)
{
    const struct audit_list *inputs = &o->inputs;
    const struct exec_files files = {.module = module,
                                     .input = !inputs->cnt ? NULL : inputs->items[which < inputs->cnt ? which : 0],
                                     .name = o->arguments.items[1],
                                     .first_argument = first_argument};
    return exec_load(r, o, &files, error);
}

static void print_trap_site(const struct audit_options *o, const struct running *r, uint8_t status)
{
    const char *name = dsdn_wasi_function_name(&r->linked, dsdn_wasm_function_now(r->w.run));
    if (name && status == DSDN_WASM_TRAPPED) fprintf(o->out, "%-18s %s\n", "trapped in", name);
}

static const char *cell_name(const struct dsdn_wasm_image *at)
{
    static const struct {
        uint16_t op;
        const char *name;
    } names[] = {
#define OP(number, name) {number, #name},
#include "roles/wasm/ops.def"
    };
    if (!at->step || 16ull * at->pc >= at->len[DSDN_WASM_CODE]) return "start";
    uint16_t op = dsdn_load16(at->bytes[DSDN_WASM_CODE] + 16ull * at->pc);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (names[i].op == op) return names[i].name;
    return "?";
}

/* ---- run, trace ---- */

static int exec_run(const struct audit_options *o, const char *const *arguments, struct dsdn_error *error)
{
    const bool roots_too = strcmp(o->arguments.items[0], "trace") == 0;
    struct running r;
    struct dsdn_answer answer;
    struct dsdn_view store;
    struct dsdn_wasm_commitment c;
    const uint8_t *roots;
    uint32_t cnt;
    char word[DSDN_ANSWER_WORD];
    int rc = load(&r, o, arguments[0], 2, 0, error);
    if (!rc) rc = dsdn_workload_begin(&r.w, true, error);
    if (!rc) rc = dsdn_workload_run(&r.w, &answer, &store, error);
    if (!rc) rc = dsdn_wasm_commit(r.w.run, &c, &roots, &cnt, error);
    if (!rc && roots_too) {
        for (uint32_t i = 0; i < cnt; i++) {
            uint64_t step = i + 1 == cnt ? c.steps : i * DSDN_WASM_INTERVAL;
            fprintf(o->out, "%12" PRIu64 " %s\n", step, HEX(roots + 32 * (size_t)i));
        }
    } else if (!rc) {
        fprintf(o->out, "%s after %" PRIu64 " steps, with %" PRIu64 " bytes of output\n",
               dsdn_answer_word(answer.status, answer.code, word), c.steps, c.output_bytes);
        print_hash(o, "program", r.ids.program);
        print_hash(o, "input_hash", c.input_hash);
        print_hash(o, "output_hash", c.output_hash);
        print_hash(o, "state_root_before", c.store_before);
        print_hash(o, "state_root_after", c.store_after);
        print_hash(o, "trace_root", c.trace_root);
        print_trap_site(o, &r, answer.status);
    }
    exec_unload(&r);
    return rc;
}

/* ---- step ---- */

static int go(struct running *r, uint64_t step, struct dsdn_wasm_image *at, uint8_t root[32],
              struct dsdn_error *error)
{
    int rc = dsdn_wasm_go(r->w.run, step, error);
    if (!rc) rc = dsdn_wasm_state_now(r->w.run, root, error);
    if (!rc) dsdn_wasm_look(r->w.run, at);
    return rc;
}

static void print_stack(const struct audit_options *o, const struct dsdn_wasm_image *at)
{
    uint64_t slots = at->len[DSDN_WASM_STACK] / 8, first = slots > 4 ? slots - 4 : 0;
    fprintf(o->out, "%-18s %" PRIu64 " slots, on top", "stack", slots);
    for (uint64_t i = slots; i > first; i--)
        fprintf(o->out, " %" PRIx64, dsdn_load64(at->bytes[DSDN_WASM_STACK] + 8 * (i - 1)));
    fprintf(o->out, "\n");
}

/* The judge has to find the state that the interpreter comes to. */
static int exec_step(const struct audit_options *o, const char *const *arguments, struct dsdn_error *error)
{
    uint8_t witness[DSDN_WASM_WITNESS_MAX];
    struct running r;
    struct dsdn_wasm_image at;
    uint64_t step;
    uint8_t before[32], judged[32], after[32];
    if (!text_number(arguments[1], &step))
        return dsdn_fail(error, DSDN_E_USAGE, "\"%.40s\" is not a number of steps", arguments[1]);
    int rc = load(&r, o, arguments[0], 3, 0, error);
    if (!rc) rc = dsdn_workload_begin(&r.w, false, error);
    if (!rc) rc = go(&r, step, &at, before, error);
    if (!rc) {
        char word[DSDN_ANSWER_WORD];
        if (at.status)
            fprintf(o->out, "%-18s %" PRIu64 ": %s\n", "ended at", at.step,
                   dsdn_answer_word(at.status, at.code, word));
        else
            fprintf(o->out, "%-18s %" PRIu64 ": instruction %" PRIu32 ", %s\n", "before step", at.step + 1, at.pc,
                   cell_name(&at));
        print_stack(o, &at);
        print_hash(o, "state", before);
        uint32_t len = dsdn_wasm_witness(&at, dsdn_wasm_run_node, r.w.run, witness);
        bool good = len && dsdn_wasm_judge(before, witness, len, judged);
        rc = go(&r, step + 1, &at, after, error);
        if (!rc) print_hash(o, "state after it", after);
        if (!rc) fprintf(o->out, "%-18s %" PRIu32 " bytes\n", "witness", len);
        if (!rc && !(good && dsdn_equal32(judged, after)))
            rc = dsdn_fail(error, DSDN_E_PROOF, "the step verifier finds %s",
                           good ? "a different state" : "that the step proof is invalid");
        if (!rc) fprintf(o->out, "%-18s %s\n", "judge", "agrees");
    }
    exec_unload(&r);
    return rc;
}

/* ---- diff ---- */

/* What two runs did, whatever they were given: where they stand, and what they wrote.  *area: DSDN_WASM_AREAS when it is
 * none of them. */
static const char *difference(struct running r[2], const struct dsdn_wasm_image at[2], enum dsdn_wasm_area *area)
{
    static const struct {
        enum dsdn_wasm_area area;
        const char *name;
    } areas[] = {{DSDN_WASM_STACK, "the stack"},
                 {DSDN_WASM_VARS, "globals or tables"},
                 {DSDN_WASM_MEMORY, "memory"},
                 {DSDN_WASM_OUTPUT, "output"},
                 {DSDN_WASM_STORE, "the store"}};
    *area = DSDN_WASM_AREAS;
    if (at[0].status != at[1].status || at[0].code != at[1].code) return "their exit status";
    if (at[0].pc != at[1].pc || at[0].fp != at[1].fp) return "their position";
    for (size_t i = 0; i < sizeof areas / sizeof *areas; i++) {
        uint8_t roots[2][32];
        for (int k = 0; k < 2; k++)
            dsdn_wasm_run_node(r[k].w.run, areas[i].area, DSDN_WASM_LEVELS, 0, roots[k]);
        if (at[0].len[areas[i].area] != at[1].len[areas[i].area] || !dsdn_equal32(roots[0], roots[1])) {
            *area = areas[i].area;
            return areas[i].name;
        }
    }
    return NULL;
}

/* From `from` on, looking each `part` steps: the first look at which they differ, in at[].step; *what NULL:
 * both ended alike. */
static int seek(const struct audit_options *o, struct running r[2], uint64_t from, uint64_t part, struct dsdn_wasm_image at[2],
                const char **what, enum dsdn_wasm_area *area, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    uint8_t root[32];
    *what = NULL;
    for (int k = 0; k < 2 && !rc; k++) {
        dsdn_wasm_end(r[k].w.run);
        free(r[k].w.lines);
        r[k].w.run = NULL;
        r[k].w.lines = NULL;
        rc = dsdn_workload_begin(&r[k].w, false, error);
    }
    for (uint64_t step = from; !rc; step += part) {
        for (int k = 0; k < 2 && !rc; k++) rc = go(&r[k], step, &at[k], root, error);
        if (rc || (*what = difference(r, at, area)) || at[0].status) break;
        if (options_stopped(o))
            rc = dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted: both runs are identical for %" PRIu64 " steps",
                           step);
    }
    return rc;
}

/* What run k has where they differ first: a slot of the stack, a byte of other areas. */
static void print_own(const struct audit_options *o, const struct dsdn_wasm_image at[2], int k, const char *what, enum dsdn_wasm_area area)
{
    char word[DSDN_ANSWER_WORD];
    fprintf(o->out, "%s: after %" PRIu64 " steps at instruction %" PRIu32 ", %s: ", k ? "second" : "first ", at[k].step, at[k].pc,
           cell_name(&at[k]));
    if (area == DSDN_WASM_AREAS) {
        if (at[k].status)
            fprintf(o->out, "it %s\n", dsdn_answer_word(at[k].status, at[k].code, word));
        else
            fprintf(o->out, "it runs, in the frame at slot %" PRIu32 "\n", at[k].fp);
        return;
    }
    uint64_t i = 0;
    while (i < at[0].len[area] && i < at[1].len[area] && at[0].bytes[area][i] == at[1].bytes[area][i]) i++;
    if (i == at[k].len[area])
        fprintf(o->out, "%s ends after %" PRIu64 " bytes\n", what, i);
    else if (area == DSDN_WASM_STACK)
        fprintf(o->out, "slot %" PRIu64 " of the stack is 0x%" PRIx64 "\n", i / 8, dsdn_load64(at[k].bytes[area] + i / 8 * 8));
    else
        fprintf(o->out, "byte %" PRIu64 " of %s is 0x%02x\n", i, what, at[k].bytes[area][i]);
}

static int exec_diff(const struct audit_options *o, const char *const *arguments, struct dsdn_error *error)
{
    static const uint64_t parts[] = {1 << 22, 1 << 11, 1};
    struct running r[2];
    memset(r, 0, sizeof r);
    struct dsdn_wasm_image at[2];
    const char *what = NULL;
    enum dsdn_wasm_area area = DSDN_WASM_AREAS;
    uint64_t from = 0;
    int rc = load(&r[0], o, arguments[0], 3, 0, error);
    if (!rc) rc = load(&r[1], o, arguments[1] ? arguments[1] : arguments[0], 3, 1, error);
    for (size_t i = 0; i < sizeof parts / sizeof *parts && !rc; i++) {
        rc = seek(o, r, from, parts[i], at, &what, &area, error);
        if (!what) break;
        uint64_t step = at[0].step > at[1].step ? at[0].step : at[1].step;
        from = step > parts[i] ? step - parts[i] : 0;
    }
    if (!rc && !what) fprintf(o->out, "both runs are identical for %" PRIu64 " steps\n", at[0].step);
    for (int k = 0; k < 2 && !rc && what; k++) print_own(o, at, k, what, area);
    if (!rc && what) rc = dsdn_fail(error, DSDN_E_ROOT, "the runs first differ in %s", what);
    exec_unload(&r[0]);
    exec_unload(&r[1]);
    return rc;
}

int audit_exec(const struct audit_options *options, struct dsdn_error *error)
{
    static const struct {
        const char *name;
        uint32_t least; /* arguments; further ones go to a WASI program */
        int (*run)(const struct audit_options *o, const char *const *arguments, struct dsdn_error *error);
    } words[] = {{"run", 1, exec_run}, {"trace", 1, exec_run}, {"step", 2, exec_step}, {"diff", 1, exec_diff}};
    const char *const *rest = options->arguments.items + 1;
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (strcmp(words[i].name, options->arguments.items[0]) != 0) continue;
        if (options->arguments.cnt - 1 < words[i].least)
            return dsdn_fail(error, DSDN_E_USAGE, "wrong number of arguments for `exec %s`; see `dsdn-replay help exec`",
                             words[i].name);
        const char *const given[2] = {rest[0], options->arguments.cnt > 2 ? rest[1] : NULL};
        return words[i].run(options, given, error);
    }
    return dsdn_fail(error, DSDN_E_USAGE, "unknown command `exec %.40s`; expected run, trace, step or diff",
                     options->arguments.items[0]);
}
