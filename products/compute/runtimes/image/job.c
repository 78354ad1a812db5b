#include "products/compute/runtimes/image/job.h"

#include "log/typed.h"
#include "roles/wasm/machine.h"
#include "products/compute/wasi/image.h"

enum { VARIABLES_MAX = 4096 };

struct envelope {
    struct dsdn_wasi_envelope_header header;
    struct dsdn_view arguments, environment; /* without the program's name */
    struct dsdn_view rest;                   /* the files and standard input */
};

static struct dsdn_view take(struct dsdn_view *from, size_t len)
{
    struct dsdn_view part = {from->bytes, len};
    *from = (struct dsdn_view){from->bytes + len, from->len - len};
    return part;
}

static bool holds_strings(struct dsdn_view strings, uint32_t cnt)
{
    size_t found = 0;
    for (size_t i = 0; i < strings.len; i++) found += !strings.bytes[i];
    return found == cnt && (!strings.len || !strings.bytes[strings.len - 1]);
}

static bool read_envelope(struct dsdn_view input, struct envelope *e)
{
    struct dsdn_wasi_envelope_header *h = &e->header;
    *e = (struct envelope){.header = {.start_ns = DSDN_WASI_START_S * 1000000000, .argument_cnt = 1},
                           .rest = input};
    if (input.len < sizeof h->magic || memcmp(input.bytes, DSDN_WASI_ENVELOPE_MAGIC, sizeof h->magic) != 0)
        return true;
    if (input.len < sizeof *h) return false;
    memcpy(h, take(&e->rest, sizeof *h).bytes, sizeof *h);
    if (h->version != DSDN_WASI_ENVELOPE_VERSION || !h->argument_cnt ||
        (uint64_t)h->arguments_len + h->environment_len + h->image_len > e->rest.len)
        return false;
    e->arguments = take(&e->rest, h->arguments_len);
    e->environment = take(&e->rest, h->environment_len);
    if (!holds_strings(e->arguments, h->argument_cnt) || !holds_strings(e->environment, h->environment_cnt))
        return false;
    take(&e->arguments, strlen((const char *)e->arguments.bytes) + 1);
    return dsdn_wasi_image_read_aligned((struct dsdn_view){e->rest.bytes, h->image_len}, 1, NULL, NULL,
                                        NULL) == DSDN_OK;
}

/* These two return the next offset, even if the bytes did not fit. */
static size_t put_bytes(struct dsdn_guest_window *w, size_t at, const void *bytes, size_t len)
{
    if (len && at + len <= sizeof w->strings) memcpy(w->strings + at, bytes, len);
    return at + len;
}

static size_t put_strings(struct dsdn_guest_window *w, size_t at, const char *const *strings, size_t cnt)
{
    for (size_t i = 0; i < cnt; i++) at = put_bytes(w, at, strings[i], strlen(strings[i]) + 1);
    return at;
}

static int write_strings(const struct dsdn_run_spec *spec, const struct envelope *e,
                         struct dsdn_guest_window *w, struct dsdn_error *error)
{
    const char *directory = spec->directory && *spec->directory ? spec->directory : "/";
    size_t at = put_strings(w, 0, &directory, 1);
    at = put_strings(w, at, spec->command, spec->command_cnt);
    at = put_bytes(w, at, e->arguments.bytes, e->arguments.len);
    at = put_strings(w, at, spec->environment, spec->environment_cnt);
    at = put_bytes(w, at, e->environment.bytes, e->environment.len);
    w->job.argument_cnt = (uint32_t)spec->command_cnt + e->header.argument_cnt - 1;
    w->job.environment_cnt = (uint32_t)spec->environment_cnt + e->header.environment_cnt;
    if (at > sizeof w->strings)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the arguments and variables exceed 1 MiB");
    if (w->job.environment_cnt > VARIABLES_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "there are more than %d environment variables",
                         VARIABLES_MAX);
    return w->job.argument_cnt
               ? DSDN_OK
               : dsdn_fail(error, DSDN_E_USAGE, "the image has no command; give one after --");
}

int dsdn_job_write(const struct dsdn_run_spec *spec, struct dsdn_guest_window *window,
                   struct dsdn_error *error)
{
    struct envelope e;
    if (spec->layer_cnt > DSDN_GUEST_LAYERS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "an image has at most %u layers", DSDN_GUEST_LAYERS_MAX);
    const bool has_more_layers = spec->layer_cnt > DSDN_GUEST_FIRST_LAYERS;
    if (has_more_layers && spec->mode == DSDN_RUN_EXACT)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "an exact run has at most %u layers", DSDN_GUEST_FIRST_LAYERS);
    if (!spec->memory_bytes || !spec->disk_bytes)
        return dsdn_fail(error, DSDN_E_USAGE, "the memory limit of the image is 0");
    if (spec->input.len > sizeof window->input)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the input exceeds 16 MiB");
    if (spec->store.len > sizeof window->store)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the store exceeds 64 MiB");
    if (!read_envelope(spec->input, &e))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the input envelope is damaged or has an unknown version");
    bool with_data = e.header.flags & DSDN_WASI_WITH_DATA, exact = spec->mode == DSDN_RUN_EXACT;
    int rc = with_data ? dsdn_wasi_image_read(spec->store, NULL, NULL, error) : DSDN_OK;
    if (rc) return rc;
    window->job = (struct dsdn_guest_job){
        .magic = DSDN_GUEST_MAGIC,
        .version = has_more_layers ? DSDN_GUEST_VERSION_OF_MORE_LAYERS : DSDN_GUEST_VERSION,
        .flags = (spec->service ? DSDN_GUEST_SERVICE : 0u) | (with_data ? DSDN_GUEST_WITH_DATA : 0u) |
                 (exact ? DSDN_GUEST_EXACT : 0u),
        .start_ns = e.header.start_ns,
        .memory_bytes = spec->memory_bytes,
        .disk_bytes = spec->disk_bytes,
        .tasks = spec->tasks,
        .processors = exact ? 1 : spec->processors,
        .deadline_ms = exact ? 0 : spec->deadline_ms, /* nothing of the host may reach an exact run */
        .layer_cnt = (uint32_t)spec->layer_cnt,
        .files_len = e.header.image_len,
        .stdin_len = (uint32_t)e.rest.len - e.header.image_len,
        .store_len = with_data ? (uint32_t)spec->store.len : 0,
        .data_mb = spec->disk ? spec->data_mb : 0};
    memcpy(window->job.seed, e.header.seed, sizeof e.header.seed);
    if (e.rest.len) memcpy(window->input, e.rest.bytes, e.rest.len);
    if (window->job.store_len) memcpy(window->store, spec->store.bytes, spec->store.len);
    return write_strings(spec, &e, window, error);
}

static int invalid_report(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "dsdn-guest ended without a valid report, so there is no result");
}

static int read_ending(struct dsdn_guest_report *report, bool exact, struct dsdn_answer *answer,
                       struct dsdn_error *error)
{
    _Static_assert(DSDN_GUEST_BAD_IMAGE - DSDN_GUEST_NO_MEMORY ==
                       DSDN_ANSWER_BAD_IMAGE - DSDN_ANSWER_NO_MEMORY,
                   "the two lists have the same order");
    answer->code = report->code;
    switch (report->ending) {
    case DSDN_GUEST_RUNNING: return invalid_report(error);
    case DSDN_GUEST_FAILED:
        return dsdn_fail(error, DSDN_E_IO, "dsdn-guest failed: %.*s",
                         (int)dsdn_shown(report->message, strnlen(report->message, sizeof report->message)),
                         report->message);
    case DSDN_GUEST_EXITED: answer->status = DSDN_WASM_RETURNED; return DSDN_OK;
    case DSDN_GUEST_KILLED: answer->status = DSDN_ANSWER_KILLED; return DSDN_OK;
    case DSDN_GUEST_LATE:
        answer->status = DSDN_WASM_USED_UP;
        answer->code = exact ? 0 : DSDN_ANSWER_TIME;
        return DSDN_OK;
    default:
        answer->status = DSDN_WASM_ABORTED;
        answer->code = DSDN_ANSWER_NO_MEMORY + (report->ending - DSDN_GUEST_NO_MEMORY);
        return report->ending <= DSDN_GUEST_BAD_IMAGE ? DSDN_OK : invalid_report(error);
    }
}

int dsdn_job_read(const struct dsdn_guest_window *window, const struct dsdn_guest_job *job,
                  struct dsdn_view store, const struct dsdn_run_outcome *outcome, struct dsdn_run_result *out,
                  struct dsdn_error *error)
{
    struct dsdn_guest_report report = window->report;
    if (outcome->ending) report.ending = outcome->ending;
    if (report.log_len > sizeof window->log || report.output_len > sizeof window->output ||
        report.store_len > sizeof window->store)
        return invalid_report(error);
    /* Where the host ends a run, the peak so far would depend on the moment. */
    if (outcome->ending || report.memory_bytes > job->memory_bytes) report.memory_bytes = job->memory_bytes;
    *out = (struct dsdn_run_result){.answer.log = {window->log, report.log_len},
                                    .store = store,
                                    .instructions = outcome->instructions,
                                    .processor_ns = outcome->processor_ns,
                                    .memory_bytes = report.memory_bytes,
                                    .run_ms = outcome->run_ms};
    if (report.ending == DSDN_GUEST_EXITED) {
        out->answer.output = (struct dsdn_view){window->output, report.output_len};
        if (job->flags & DSDN_GUEST_WITH_DATA)
            out->store = (struct dsdn_view){window->store, report.store_len};
    }
    out->answer.store_len = out->store.len;
    return read_ending(&report, job->flags & DSDN_GUEST_EXACT, &out->answer, error);
}
