#include <stdlib.h>

#include "sinks/wasm/hashes.h"

struct dsdn_wasm_run {
    struct wasm_machine machine;
    struct wasm_hashes hashes;
    bool exactly, trace;
    bool over; /* S_T is among the roots */
    uint8_t (*roots)[32];
    uint32_t root_cnt;
};

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to run a workload");
}

/* ---- areas ---- */

static uint64_t whole_pages(uint64_t len)
{
    return (len + DSDN_WASM_PAGE - 1) / DSDN_WASM_PAGE * DSDN_WASM_PAGE;
}

static bool own(struct dsdn_wasm_image *at, enum dsdn_wasm_area area, const uint8_t *bytes, uint64_t len,
                uint64_t room)
{
    at->bytes[area] = calloc(1, whole_pages(room) + DSDN_WASM_PAGE);
    at->len[area] = len;
    at->room[area] = room;
    if (at->bytes[area] && len) memcpy(at->bytes[area], bytes, len);
    return at->bytes[area];
}

static bool grows(struct dsdn_wasm_image *at, enum dsdn_wasm_area area, uint64_t room)
{
    at->bytes[area] = wasm_room_new();
    at->room[area] = room;
    return at->bytes[area];
}

static void borrow(struct dsdn_wasm_image *at, enum dsdn_wasm_area area, void *bytes, uint64_t len)
{
    at->bytes[area] = bytes;
    at->len[area] = at->room[area] = len;
}

/* Only pages that are not zero are copied; the tree knows them. */
static void copy_memory(struct dsdn_wasm_image *at, const struct dsdn_wasm_program *p)
{
    const struct wasm_tree *tree = &p->trees[DSDN_WASM_MEMORY];
    at->len[DSDN_WASM_MEMORY] = p->world.memory_len;
    for (uint64_t i = 0; i * DSDN_WASM_PAGE < p->world.memory_len; i++)
        if (!dsdn_zero32(wasm_tree_node(tree, 0, (uint32_t)i)))
            memcpy(at->bytes[DSDN_WASM_MEMORY] + i * DSDN_WASM_PAGE, p->world.memory + i * DSDN_WASM_PAGE,
                   DSDN_WASM_PAGE);
}

static bool begin(struct dsdn_wasm_run *run, const struct dsdn_wasm_program *p,
                  const struct dsdn_wasm_options *o)
{
    struct dsdn_wasm_image *at = &run->machine.at;
    const struct wasm_world *w = &p->world;
    run->machine.code = &p->code;
    run->machine.log = o->log;
    run->machine.user = o->user;
    run->trace = o->trace;
    run->exactly = o->exactly;
    at->steps_max = o->steps_max;
    borrow(at, DSDN_WASM_CODE, w->cells.at, 16ull * w->cells.cnt);
    borrow(at, DSDN_WASM_CONST, w->consts.at, w->consts.cnt);
    if (!own(at, DSDN_WASM_INPUT, o->input, o->input_len, o->input_len) ||
        !own(at, DSDN_WASM_STACK, NULL, 0, DSDN_WASM_STACK_MAX) ||
        !own(at, DSDN_WASM_VARS, (const uint8_t *)w->vars.at, 8ull * w->vars.cnt, 8ull * w->vars.cnt) ||
        !grows(at, DSDN_WASM_MEMORY, DSDN_WASM_MEMORY_MAX) ||
        !grows(at, DSDN_WASM_OUTPUT, DSDN_WASM_OUTPUT_MAX) ||
        !grows(at, DSDN_WASM_STORE, DSDN_WASM_STORE_MAX))
        return false;
    copy_memory(at, p);
    if (o->store_len) memcpy(at->bytes[DSDN_WASM_STORE], o->store, o->store_len);
    at->len[DSDN_WASM_STORE] = o->store_len;
    if (!wasm_hashes_begin(&run->hashes, &run->machine, p, o->beside)) return false;
    if (!o->trace) return true;
    run->roots = calloc(o->steps_max / DSDN_WASM_INTERVAL + 3, sizeof *run->roots);
    return run->roots && wasm_hashes_next(&run->hashes, &run->machine, run->roots[run->root_cnt++]);
}

int dsdn_wasm_begin(const struct dsdn_wasm_program *program, const struct dsdn_wasm_options *options,
                    struct dsdn_wasm_run **out, struct dsdn_error *error)
{
    *out = NULL;
    if (options->input_len > DSDN_WASM_INPUT_MAX || options->store_len > DSDN_WASM_STORE_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the %s of a workload is limited to %llu bytes",
                         options->input_len > DSDN_WASM_INPUT_MAX ? "input" : "store",
                         options->input_len > DSDN_WASM_INPUT_MAX ? DSDN_WASM_INPUT_MAX
                                                                  : DSDN_WASM_STORE_MAX);
    if (!options->steps_max || options->steps_max > DSDN_WASM_STEPS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the step limit of a workload must be 1 to %llu", DSDN_WASM_STEPS_MAX);
    struct dsdn_wasm_run *run = calloc(1, sizeof *run);
    if (!run) return no_memory(error);
    if (!begin(run, program, options)) {
        dsdn_wasm_end(run);
        return no_memory(error);
    }
    *out = run;
    return 0;
}

void dsdn_wasm_end(struct dsdn_wasm_run *run)
{
    if (!run) return;
    struct dsdn_wasm_image *at = &run->machine.at;
    wasm_hashes_end(&run->hashes);
    free(at->bytes[DSDN_WASM_INPUT]);
    free(at->bytes[DSDN_WASM_STACK]);
    free(at->bytes[DSDN_WASM_VARS]);
    wasm_room_free(at->bytes[DSDN_WASM_MEMORY]);
    wasm_room_free(at->bytes[DSDN_WASM_OUTPUT]);
    wasm_room_free(at->bytes[DSDN_WASM_STORE]);
    free(run->roots);
    free(run);
}

/* ---- steps ---- */

int dsdn_wasm_go(struct dsdn_wasm_run *run, uint64_t until, struct dsdn_error *error)
{
    struct dsdn_wasm_image *at = &run->machine.at;
    while (!at->status && at->step < until) {
        uint64_t next = until < at->steps_max ? until : at->steps_max;
        uint64_t traced = (at->step / DSDN_WASM_INTERVAL + 1) * DSDN_WASM_INTERVAL;
        if (at->step == at->steps_max) { /* instead of a cell */
            at->step++;
            at->status = DSDN_WASM_USED_UP;
            break;
        }
        uint64_t before = at->step;
        bool known = wasm_run(&run->machine, run->trace && traced < next ? traced : next, run->exactly);
        if (run->machine.no_memory) return no_memory(error);
        if (!known || at->step == before) /* repeating the turn would never reach the step limit */
            return dsdn_fail(error, DSDN_E_FORMAT,
                             "the interpreter cannot execute instruction %u at step %llu", at->pc,
                             (unsigned long long)at->step);
        if (run->trace && !at->status && at->step == traced &&
            !wasm_hashes_next(&run->hashes, &run->machine, run->roots[run->root_cnt++]))
            return no_memory(error);
    }
    return 0;
}

struct dsdn_wasm_traffic dsdn_wasm_traffic(const struct dsdn_wasm_run *run)
{
    return run->machine.traffic;
}

void dsdn_wasm_look(struct dsdn_wasm_run *run, struct dsdn_wasm_image *out)
{
    struct dsdn_wasm_image *at = &run->machine.at;
    uint64_t len = at->len[DSDN_WASM_STACK];
    memset(at->bytes[DSDN_WASM_STACK] + len, 0, DSDN_WASM_STACK_MAX - len);
    *out = *at;
}

uint32_t dsdn_wasm_function_now(const struct dsdn_wasm_run *run)
{
    enum { OWN = 2 }; /* cell 0 and the calls that begin a run come before the module's functions */
    const struct wasm_world *w = run->machine.code->world;
    uint32_t begun = 0;
    while (begun < w->functions.cnt && w->functions.at[begun] <= run->machine.at.pc) begun++;
    return begun > OWN ? begun - OWN - 1 : UINT32_MAX;
}

int dsdn_wasm_state_now(struct dsdn_wasm_run *run, uint8_t out[32], struct dsdn_error *error)
{
    if (!wasm_hashes_next(&run->hashes, &run->machine, out)) return no_memory(error);
    wasm_hashes_wait(&run->hashes);
    return 0;
}

void dsdn_wasm_run_node(void *self, enum dsdn_wasm_area area, uint32_t level, uint32_t number,
                        uint8_t hash[32])
{
    const struct dsdn_wasm_run *run = self;
    memcpy(hash, wasm_tree_node(&run->hashes.trees[area], level, number), 32);
}

/* ---- what a node commits to ---- */

int dsdn_wasm_commit(struct dsdn_wasm_run *run, struct dsdn_wasm_commitment *out, const uint8_t **roots,
                     uint32_t *cnt, struct dsdn_error *error)
{
    const struct dsdn_wasm_image *at = &run->machine.at;
    static const struct dsdn_wasm_extent nothing;
    if (!run->trace || !at->status)
        return dsdn_fail(error, DSDN_E_USAGE, "only a traced run that has ended can be committed to");
    if (!run->over) {
        int rc = dsdn_wasm_state_now(run, run->roots[run->root_cnt], error);
        if (rc) return rc;
        run->root_cnt++;
        run->over = true;
    }
    bool counts = at->status == DSDN_WASM_RETURNED;
    const struct dsdn_wasm_extent *areas = run->hashes.areas,
                                  *output = counts ? &areas[DSDN_WASM_OUTPUT] : &nothing;
    struct dsdn_wasm_extent trace = {.len = 32ull * run->root_cnt};
    dsdn_wasm_area_root((const uint8_t *)run->roots, trace.len, trace.root);
    dsdn_wasm_trace_hash(&trace, out->trace_root);
    dsdn_wasm_bytes_hash(&areas[DSDN_WASM_INPUT], out->input_hash);
    dsdn_wasm_output_hash(at->status, at->code, output, out->output_hash);
    memcpy(out->store_before, at->store_before, 32);
    memcpy(out->store_after, at->store_before, 32);
    if (counts) dsdn_wasm_bytes_hash(&areas[DSDN_WASM_STORE], out->store_after);
    out->output_bytes = output->len;
    out->steps = at->step;
    *roots = (const uint8_t *)run->roots;
    *cnt = run->root_cnt;
    return 0;
}
