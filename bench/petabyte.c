/* petabyte.c: the memory of a large network's state, and the CPU time that the coordinator spends on it.
 *
 *     bench-petabyte [copies | stripes | packs] [TERABYTES]
 *
 * A node and an owner for each TB (1,000), with full chunks in three copies or as 8+4.  With `packs`, each
 * owner has 1,000 chunks of 16 MiB instead.  The planner's batches go through the real reducers.  Exit status
 * 1: a limit was missed. */
#include "roles/authority/authority.h"
#include "roles/authority/repair.h"
#include "roles/dsdn.h"
#include "roles/generator/bulk.h"
#include "roles/storage/queries.h"
#include "statemachine/engine.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>

enum {
    BATCHES = 100,
    BATCH_MS = 1000,
    STEP_MS = 30000,
    NODE_MB_MAX = 1500,
    IDLE_MS_MAX = 5,
    BUSY_MS_MAX = 10,
    DEAD = 0
};

static struct dsdn_error error;
static struct dsdn_engine *engine;
static struct dsdn_state *state;
static struct dsdn_authority *authority;
static struct dsdn_liveness liveness;
static struct dsdn_prepared prepared;
static bool node_is_dead;
static uint32_t accepted, rejected;

static void require(int rc)
{
    if (!rc) return;
    (void)fprintf(stderr, "bench-petabyte: %s\n", error.message);
    exit(2);
}

static double cpu_ms(void)
{
    return 1e3 * (double)clock() / CLOCKS_PER_SEC;
}

/* A node has the trees, and every index that its duties or its clients ask for. */
static double node_megabytes(void)
{
    struct dsdn_roots roots;
    struct dsdn_walk walk;
    struct rusage usage;
    require(dsdn_engine_root(engine, 1, &roots, &error));
    for (uint32_t i = 0; i < state->table_cnt; i++)
        if (state->tables[i].asked) dsdn_walk_begin(&walk, &state->tables[i], 0, NULL, 0);
    require(getrusage(RUSAGE_SELF, &usage));
    return (double)usage.ru_maxrss * 1024 / 1e6;
}

/* Returns the time of the survey. */
static double probe_nodes(uint64_t time_ms)
{
    struct dsdn_probe probe;
    double start = cpu_ms();
    require(dsdn_liveness_step(&liveness, state, (struct dsdn_liveness_clock){time_ms, time_ms, time_ms},
                               &error));
    double spent = cpu_ms() - start;
    while (dsdn_liveness_next(&liveness, state, &probe)) {
        bool dead = node_is_dead && dsdn_equal32(probe.node, dsdn_node_at(state, DEAD)->id);
        dsdn_liveness_done(&liveness, &probe, dead ? DSDN_PROBE_UNREACHABLE : DSDN_PROBE_PASSED);
    }
    return spent;
}

/* Plans a batch and applies it.  Returns the time of the planning. */
static double make_batch(uint64_t time_ms)
{
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_header header = {.sequence = dsdn_head(state)->sequence, .time_ms = time_ms};
    struct dsdn_view batch;
    uint32_t events;
    require(!builder);
    double start = cpu_ms();
    require(dsdn_authority_look(authority, state, time_ms, &events, &error));
    require(dsdn_authority_say(authority, builder, &error));
    double spent = cpu_ms() - start;
    require(dsdn_batch_builder_finish(builder, &header, NULL, &batch, &error));
    require(
        dsdn_prepare(&prepared, &dsdn_catalogue, dsdn_engine_seed(engine), batch.bytes, batch.len, &error));
    require(dsdn_engine_apply(engine, &prepared, &error));
    for (uint32_t i = 0; i < prepared.op_cnt; i++) *(prepared.outcomes[i] ? &rejected : &accepted) += 1;
    dsdn_batch_builder_free(builder);
    return spent;
}

/* Returns the mean time of planning. */
static double run(const char *label, uint32_t batches, uint64_t step_ms)
{
    double planning = 0, longest = 0, survey = 0;
    accepted = 0;
    for (uint32_t i = 0; i < batches; i++) {
        uint64_t time_ms = dsdn_head(state)->time_ms + step_ms;
        survey += probe_nodes(time_ms);
        double spent = make_batch(time_ms);
        planning += spent;
        if (spent > longest) longest = spent;
    }
    printf("%-22s planning %6.2f ms, at most %6.2f; survey %5.2f ms; events: %u\n", label, planning / batches,
           longest, survey / batches, accepted);
    return planning / batches;
}

static bool read_arguments(int argc, char **argv, struct dsdn_bulk *bulk)
{
    const char *kind = argc > 1 ? argv[1] : "copies";
    char *end = NULL;
    unsigned long terabytes = argc > 2 ? strtoul(argv[2], &end, 10) : 1000;
    *bulk = dsdn_bulk_of((uint32_t)terabytes);
    if (strcmp(kind, "stripes") == 0) {
        bulk->ec_k = 8;
        bulk->chunks = bulk->ec_n = 12;
        bulk->chunk_size /= bulk->ec_k;
    } else if (strcmp(kind, "packs") == 0) {
        bulk->files = 1;
        bulk->chunks = 1000;
        bulk->chunk_size = 16 << 20;
    } else if (strcmp(kind, "copies") != 0) {
        return false;
    }
    return argc <= 3 && !(end && *end) && terabytes >= 16 && terabytes <= 100000;
}

int main(int argc, char **argv)
{
    struct dsdn_bulk bulk;
    if (!read_arguments(argc, argv, &bulk)) {
        (void)fprintf(stderr, "usage: bench-petabyte [copies | stripes | packs] [TERABYTES, 16 to 100000]\n");
        return 2;
    }
    require(dsdn_engine_new(&dsdn_catalogue, NULL, &engine, &error));
    state = dsdn_engine_state_for_restore(engine);
    require(dsdn_bulk_fill(state, &bulk, &error));
    double megabytes = node_megabytes();
    printf("%u nodes, %u chunks, %u replicas, %u holdings: %.0f MB in a node\n", bulk.nodes,
           state->tables[dsdn_TABLE_chunk].live_cnt, state->tables[dsdn_TABLE_replica].live_cnt,
           state->tables[dsdn_TABLE_holding].live_cnt, megabytes);
    bool within = argc > 1 || megabytes < NODE_MB_MAX;

    authority = dsdn_authority_new(
        &(struct dsdn_authority_options){.liveness = &liveness, .heals_node = 32, .heal_bytes = 4 << 20});
    require(!authority);
    double first_ms = run("after a start", 1, BATCH_MS), idle_ms = run("idle", BATCHES, BATCH_MS);
    node_is_dead = true;
    within &=
        run("a node is away", (uint32_t)(DSDN_SETTING(state, leave_ms) / STEP_MS), STEP_MS) < BUSY_MS_MAX;
    uint64_t leave_end = dsdn_node_at(state, DEAD)->status_ms + (uint64_t)DSDN_SETTING(state, leave_ms);
    make_batch(leave_end);
    double rebuilding_ms = run("its data is rebuilt", BATCHES, BATCH_MS);
    within &= idle_ms < IDLE_MS_MAX && rebuilding_ms < BUSY_MS_MAX;
    printf("`%s` | Owners = %u | Chunks = %u | Memory = %.0f MB | First batch = %.1f ms | Idle = %.2f ms | Rebuilding a node = %.2f ms\n",
           argc > 1 ? argv[1] : "copies", bulk.nodes, state->tables[dsdn_TABLE_chunk].live_cnt, megabytes, first_ms, idle_ms, rebuilding_ms);
    printf("rejected events: %u\n", rejected);

    dsdn_authority_free(authority);
    dsdn_liveness_free(&liveness);
    dsdn_prepared_free(&prepared);
    dsdn_engine_free(engine);
    if (!accepted || rejected) return 2;
    return within ? 0 : 3;
}
