#include "products/compute/client/deploy/size.h"

#include "products/compute/client/work/result.h"
#include "roles/wasm/machine.h"
#include "roles/work/queries.h"
#include "products/compute/runtimes/qemu/machine.h"

#include <sys/param.h>

enum {
    FAST_MEMORY_MAX_MB = 4096,
    SLOWER_NODE = 4, /* than this machine, in a fast run */
    EXACT_MARGIN = 2,
    SPARE_SECONDS = 10,
    SPARE_MEMORY_SHARE = 8,
    LOG_TAIL = 300
};

static bool lacks_memory(const struct dsdn_answer *a)
{
    static const char exception[] = "MemoryError";
    if (a->status == DSDN_WASM_ABORTED)
        return a->code == DSDN_ANSWER_NO_MEMORY || a->code == DSDN_ANSWER_DISK_FULL;
    size_t len = MIN(a->log.len, (size_t)LOG_TAIL);
    return a->code && len && memmem(a->log.bytes + a->log.len - len, len, exception, sizeof exception - 1);
}

bool deploy_reached_limit(const struct dsdn_result *result)
{
    const struct dsdn_answer *answer = &((const struct work_result *)result)->answer;
    return answer->status == DSDN_WASM_USED_UP || lacks_memory(answer);
}

static uint32_t seconds_for(const struct work_result *r)
{
    uint64_t ms = r->is_exact ? r->steps * DSDN_WORK_INSTRUCTION_CYCLES / 1000000 * EXACT_MARGIN
                              : r->run_ms * SLOWER_NODE;
    return (uint32_t)MIN(ms / 1000 + SPARE_SECONDS, (uint64_t)JOB_SECONDS_MAX);
}

/* A fast run's memory is sampled, so a short peak may pass here and end the run on a node. */
static bool is_tight(const struct work_result *r, uint32_t memory_mb)
{
    return !r->is_exact && r->peak_bytes >> 20 >= memory_mb - memory_mb / SPARE_MEMORY_SHARE;
}

int deploy_measure(const struct image_run *run, const struct dsdn_run_options *options,
                   struct deploy_size *size, struct dsdn_result **result, struct dsdn_error *error)
{
    const struct dsdn_options *callbacks = run->source->builder.options;
    struct dsdn_run_options o = *options;
    *size = (struct deploy_size){0, 0};
    if (!o.seconds && !o.steps) o.seconds = JOB_SECONDS_MAX;
    if (!o.memory_mb) o.memory_mb = DSDN_MACHINE_SMALL_MIB;
    for (;; o.memory_mb *= 2) {
        int rc = image_run_here(run, &o, result, error);
        if (rc) return rc;
        const struct work_result *r = (const struct work_result *)*result;
        if (!deploy_reached_limit(*result)) *size = (struct deploy_size){seconds_for(r), o.memory_mb};
        uint32_t most_mb = r->is_exact ? DSDN_MACHINE_LARGE_MIB : FAST_MEMORY_MAX_MB;
        if (options->memory_mb || o.memory_mb >= most_mb) return DSDN_OK;
        if (is_tight(r, o.memory_mb)) size->memory_mb *= 2;
        if (!lacks_memory(&r->answer)) return DSDN_OK;
        dsdn_free_result(*result);
        *result = NULL;
        if (callbacks->cancelled && callbacks->cancelled(callbacks->self))
            return dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped");
    }
}
