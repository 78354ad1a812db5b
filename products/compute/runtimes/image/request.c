#include "products/compute/runtimes/image/request.h"

#include "roles/work/queries.h"
#include "products/compute/wasi/format.h"

enum { NS_PER_MS = 1000000 };

/* The first argument of an envelope is the program's name. */
static bool has_arguments(struct dsdn_view input)
{
    struct dsdn_wasi_envelope_header header;
    if (input.len < sizeof header) return false;
    memcpy(&header, input.bytes, sizeof header);
    return memcmp(header.magic, DSDN_WASI_ENVELOPE_MAGIC, sizeof header.magic) == 0 &&
           header.argument_cnt > 1;
}

static uint32_t deadline_ms(uint64_t ns)
{
    uint64_t ms = ns / NS_PER_MS + (ns % NS_PER_MS != 0);
    return ms < INT32_MAX ? (uint32_t)ms : INT32_MAX;
}

struct dsdn_run_spec dsdn_run_request_spec(struct dsdn_run_request *r)
{
    const struct dsdn_image_manifest *m = r->manifest;
    struct dsdn_run_spec spec = {.mode = r->mode,
                                 .layer_cnt = m->layer_cnt,
                                 .command = r->command,
                                 .environment = m->environment,
                                 .directory = m->folder,
                                 .input = r->input,
                                 .store = r->store,
                                 .memory_bytes = (uint64_t)r->memory_mb << 20,
                                 .processors = r->cpu};
    for (const char *const *word = m->entrypoint; *word; word++) r->command[spec.command_cnt++] = *word;
    if (!has_arguments(r->input))
        for (const char *const *word = m->arguments; *word; word++) r->command[spec.command_cnt++] = *word;
    r->command[spec.command_cnt] = NULL;
    while (m->environment[spec.environment_cnt]) spec.environment_cnt++;
    if (r->mode == DSDN_RUN_EXACT)
        spec.instructions_max = r->steps_max / DSDN_WORK_INSTRUCTION_CYCLES;
    else
        spec.deadline_ms = deadline_ms(r->steps_max);
    return spec;
}
