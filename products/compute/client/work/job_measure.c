/* job_measure.c: finds limits for a Linux program by running it on this machine.
 *
 * The sandbox limits address space and tasks, which the kernel's accounting does not report.  So limits are tried, not read. */
#include "products/compute/client/work/job.h"

enum { PROCESSES_MAX = 64, PROCESS_MB = 512, MEMORY_MB_MIN = 16, MEMORY_MB_MAX = 4096, SLOWER_NODE = 4, SECONDS_MIN = 10, SECONDS_MAX = 1800 };
#define SECOND_NS UINT64_C(1000000000)

struct trial {
    bool succeeded, timed_out;
    uint8_t output_hash[32];
    struct job_measures took;
};

static int run_trial(const struct job *j, const struct dsdn_row_workload *limits, struct trial *t, struct dsdn_error *error)
{
    struct dsdn_program p = {.image = j->workload.module,
                             .input = j->workload.input,
                             .processes = limits->cpu,
                             .processors = limits->cpu,
                             .memory_mb = limits->memory_mb,
                             .run_ns = limits->steps_max};
    struct dsdn_vm_commitment commitment;
    struct dsdn_answer answer;
    struct dsdn_program_use use;
    uint64_t begun = clock_ticks();
    int rc = dsdn_program_run(&p, &commitment, &answer, &use, error);
    *t = (struct trial){.took.run_ms = clock_ticks() - begun};
    if (!rc) {
        t->succeeded = answer.status == DSDN_WASM_RETURNED && answer.code == 0;
        t->timed_out = answer.status == DSDN_WASM_USED_UP;
        t->took.processor_ms = use.cycles / 1000000;
        memcpy(t->output_hash, commitment.output_hash, 32);
    }
    dsdn_program_end(&p);
    return j->client->cancelled && j->client->cancelled(j->client->self) ? dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped") : rc;
}

/* Doubles the processes, with ample memory, until the program succeeds. */
static int find_processes(const struct job *j, struct dsdn_row_workload *limits, struct trial *t, struct dsdn_error *error)
{
    for (;; limits->cpu *= 2) {
        uint32_t ample_mb = limits->cpu * (uint32_t)PROCESS_MB;
        if (!j->options.memory_mb) limits->memory_mb = ample_mb < MEMORY_MB_MAX ? ample_mb : MEMORY_MB_MAX;
        int rc = run_trial(j, limits, t, error);
        if (rc || t->succeeded) return rc;
        if (t->timed_out)
            return dsdn_fail(error, DSDN_E_INCOMPLETE, "the program does not finish within --seconds %" PRIu64, limits->steps_max / SECOND_NS);
        if (j->options.processes || limits->cpu == PROCESSES_MAX)
            return dsdn_fail(error, DSDN_E_INCOMPLETE, "the program fails even with --processes %u --memory %u; `dsdn run --local` shows how", limits->cpu,
                             limits->memory_mb);
    }
}

/* Doubles the memory until the program has the same output as with ample memory.  A node with a cgroup also counts the image and the input. */
static int find_memory(const struct job *j, struct dsdn_row_workload *limits, const struct trial *ample, struct dsdn_error *error)
{
    struct dsdn_row_workload less = *limits;
    for (less.memory_mb = MEMORY_MB_MIN; less.memory_mb < limits->memory_mb; less.memory_mb *= 2) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        struct trial t;
        if (run_trial(j, &less, &t, &why) == DSDN_E_INTERRUPTED) return client_fail(error, &why);
        if (!t.succeeded || !dsdn_equal32(t.output_hash, ample->output_hash)) continue;
        uint32_t mb = less.memory_mb + less.memory_mb / 4 + (uint32_t)((j->workload.module.len + j->workload.input.len) >> 20);
        if (mb < limits->memory_mb) limits->memory_mb = mb;
        break;
    }
    return DSDN_OK;
}

int client_job_measure(struct job *j, struct job_measures *took, struct dsdn_error *error)
{
    struct trial t;
    int rc = find_processes(j, &j->asks, &t, error);
    if (rc) return rc;
    *took = t.took;
    uint64_t seconds = t.took.run_ms * SLOWER_NODE / 1000 + SECONDS_MIN;
    if (!j->options.seconds) j->asks.steps_max = (seconds < SECONDS_MAX ? seconds : SECONDS_MAX) * SECOND_NS;
    return j->options.memory_mb ? DSDN_OK : find_memory(j, &j->asks, &t, error);
}
