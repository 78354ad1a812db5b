/* result.c: writes what a run has produced; `result`, `logs` and `cancel`. */
#include "apps/dsdn/result.h"

#include "apps/dsdn/deploy.h"
#include "apps/dsdn/result_bucket.h"
#include "products/storage/client/folders/address.h"
#include "client/local.h"
#include "products/compute/client/work/product.h"
#include "products/compute/client/work/workloads.h"
#include "log/typed.h"
#include "roles/work/queries.h"
#include "products/compute/wasi/folder.h"
#include "sinks/output/output.h"
#include "views/reports/report_workload.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

/* ---- output ---- */

/* On a terminal, control characters are replaced.  Anything else gets the exact bytes. */
int print_bytes(struct dsdn_view bytes, FILE *to, struct dsdn_error *error)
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
    if (good && to == stdout) return dsdn_output_flush_stdout(error);
    return good && fflush(to) == 0 ? DSDN_OK : dsdn_fail_errno(error, errno, "writing standard output");
}

/* Fails before the workload is paid for. */
static int can_write(const char *path, struct dsdn_error *error)
{
    struct dsdn_output out;
    struct stat st;
    if (dsdn_output_is_stdout(path) || dsdn_io_special(path)) return DSDN_OK;
    if (stat(path, &st) == 0 ? S_ISDIR(st.st_mode) : errno != ENOENT)
        return dsdn_fail(error, DSDN_E_USAGE, "%s is not a valid path for a file", path);
    int rc = dsdn_output_prepare(&out, &dsdn_io_system, path, DSDN_OUTPUT_REPLACE | DSDN_OUTPUT_TYPED, error);
    if (!rc) rc = dsdn_output_open(&out, false, error);
    dsdn_output_close(&out);
    return rc;
}

static void on_claimed(const char *folder)
{
    char line[AGENT_PATH_LEN];
    (void)snprintf(line, sizeof line, spoken("waiting for another dsdn command to release %s"), folder);
    (void)fprintf(stderr, "%.*s\n", (int)dsdn_shown(line, strlen(line)), line);
}

/* The folder of --data stays claimed until the process exits, so that each run starts with the files of the one before. */
int check_outputs(const struct options *o, struct dsdn_error *error)
{
    if (o->wasi.data && folder_is_address(o->wasi.data))
        return dsdn_fail(error, DSDN_E_USAGE, "--data is a folder of this machine; --output %.200s commits /data to the bucket", o->wasi.data);
    int claim, rc = output_is_bucket(o) ? run_output_check_address(o->output, error) : can_write(o->output, error);
    if (!rc && o->wasi.data) rc = dsdn_wasi_folder_claim(o->wasi.data, o->quiet ? NULL : on_claimed, &claim, error);
    return rc ? rc : can_write(o->store_after, error);
}

static bool is_same_file(const char *one, const char *other)
{
    struct stat a, b;
    return one && other && stat(one, &a) == 0 && stat(other, &b) == 0 && S_ISREG(a.st_mode) && a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

int check_program_stays(const struct options *o, const char *program, struct dsdn_error *error)
{
    if (o->force || !(is_same_file(o->output, program) || is_same_file(o->store_after, program))) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "the output would replace the program %.200s; --force allows it", program);
}

/* As with `sort -o`, the output may replace the input, but only if the program has succeeded. */
static int write_output(const struct options *o, const struct dsdn_result *r, struct dsdn_error *error)
{
    if (output_is_bucket(o)) return write_bucket_output(o, NULL, NULL, r, error);
    bool to_file = o->output && strcmp(o->output, "-") != 0;
    if (to_file && r->failure.code && !o->force && is_same_file(o->output, client_input_path(o->work_input))) {
        answer_warn("warning: the program failed, so its input %s is not replaced; --force replaces it", o->output);
        return DSDN_OK;
    }
    return to_file || o->json ? answer_output("output", o->output, r->output, r->output_len, error)
                              : print_bytes((struct dsdn_view){r->output, r->output_len}, stdout, error);
}

int write_outputs(const struct options *o, const struct dsdn_result *r, struct dsdn_error *error)
{
    struct dsdn_error unsaved = DSDN_ERROR_INIT;
    if (o->wasi.data) (void)dsdn_save_data(r, o->wasi.data, &unsaved); /* first, since the output may go into that folder */
    client_describe_result(answer_details(), r);
    int rc = write_output(o, r, error);
    if (!rc && o->store_after) rc = answer_output("store", o->store_after, r->store, r->store_len, error);
    return !rc && unsaved.code ? client_fail(error, &unsaved) : rc;
}

/* A program that did not exit with status 0 is an error, as it is to a shell. */
int write_result(const struct options *o, const struct dsdn_result *r, struct dsdn_error *error)
{
    int rc = write_outputs(o, r, error);
    return rc || !r->failure.code ? rc : client_fail(error, &r->failure);
}

void note_workload(const struct session *s, const uint8_t workload[32])
{
    dsdn_text_key(answer_details(), "workload");
    dsdn_text_open(answer_details(), '{');
    (void)client_describe_workload(answer_details(), s->client, workload);
    dsdn_text_close(answer_details(), '}');
    session_note_workload(s, workload);
}

static void tell_where(const struct session *s, const uint8_t workload[32])
{
    char text[REPORT_RUN_LEN];
    const struct report r = {.state = session_state(s), .words = spoken};
    uint32_t row = dsdn_workload_find(r.state, workload);
    if (row != DSDN_NO_ROW && report_image_run(&r, dsdn_workload_at(r.state, row), text)) agent_info(s->client, "%s", text);
}

static int fetch_result(const struct session *s, const uint8_t workload[32], struct dsdn_error *error)
{
    struct dsdn_result *result;
    const bool with_store = s->options->store_after || s->options->wasi.data || output_is_bucket(s->options);
    int rc = dsdn_get_result(s->client, workload, with_store, &result, error);
    note_workload(s, workload);
    if (!rc && s->client->connected) tell_where(s, workload);
    if (!rc && result->has_stderr && !s->options->quiet) (void)print_bytes((struct dsdn_view){result->log, result->log_len}, stderr, NULL);
    if (!rc) rc = write_bucket_output(s->options, s->client, workload, result, error);
    if (!rc) rc = client_product_of(result) ? write_product(s->options, s->client, result, error) : write_result(s->options, result, error);
    dsdn_free_result(result);
    return rc;
}

int await_result(const struct session *s, const uint8_t workload[32], struct dsdn_error *error)
{
    char hex[65];
    dsdn_hex_encode(workload, 32, hex);
    agent_info(s->client, spoken("workload %s"), hex);
    int rc = fetch_result(s, workload, error);
    if (rc != DSDN_E_INTERRUPTED) return rc;
    return dsdn_fail(error, rc, "stopped; the workload continues, and `dsdn result %s` fetches its result", hex);
}

/* ---- commands ---- */

static int command_result(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    uint8_t workload[32];
    int rc = check_outputs(options, error);
    if (rc) return rc;
    rc = session_begin(&s, options, AGENT_READS, error);
    if (!rc) rc = client_workloads_find(s.client, arguments->items[0], workload, error);
    return session_close(&s, rc ? rc : fetch_result(&s, workload, error));
}

static int command_logs(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct dsdn_result *result = NULL;
    struct session s;
    uint8_t workload[32];
    int rc = session_begin_light(&s, options, AGENT_READS, error);
    if (!rc && (rc = deploy_find_workload(s.client, s.options->space, arguments->items[0], workload, error)) == DSDN_E_NOT_FOUND)
        return print_deployment_log(&s, arguments->items[0], ((const struct options *)options)->follow, error);
    if (!rc) rc = refuse_unused("--follow", "web apps", error);
    if (!rc) rc = dsdn_get_result(s.client, workload, false, &result, error);
    if (!rc) note_workload(&s, workload);
    if (!rc) client_describe_bytes(answer_details(), "log", result->log, result->log_len);
    if (!rc) rc = print_bytes((struct dsdn_view){result->log, result->log_len}, stdout, error);
    dsdn_free_result(result);
    return session_close(&s, rc);
}

static int command_cancel(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    uint8_t workload[32];
    int rc = session_begin(&s, options, AGENT_WRITES, error);
    if (!rc) rc = client_workloads_find(s.client, arguments->items[0], workload, error);
    if (!rc) rc = dsdn_cancel_workload(s.client, workload, error);
    if (!rc) session_note_workload(&s, workload);
    return session_close(&s, rc ? rc : client_workloads_report(s.client, session_report(&s), workload, error));
}

/* ---- the command line ---- */

const struct cli_option store_after_option[] = {
    {"store-after", 0, CLI_TEXT, "FILE", AT(store_after), .words = "FILE",
     .doc = "write the final store to this file"},
    {.name = NULL}};

const struct cli_command result_command = {
    .name = "result",
    .least = 1,
    .most = 1,
    .usage = "result WORKLOAD [-o FILE|dsdn://BUCKET/FOLDER] [--store-after FILE] [--data DIR] [--refute]",
    .doc = "Waits for a workload, downloads its output and verifies it against the log.  WORKLOAD is its ID, or a unique prefix of one\n"
           "of yours.  A matrix product is also checked against its factors; if it is wrong, nothing is written and the status is 3.",
    .options = {store_after_option, refute_option, data_folder_option, result_output_option, space_option, NETWORK_OPTIONS},
    .run = command_result,
};

const struct cli_command cancel_command = {
    .name = "cancel",
    .least = 1,
    .most = 1,
    .usage = "cancel WORKLOAD",
    .doc = "Cancels a workload that is still waiting for a node, and refunds its fee.",
    .options = {PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .run = command_cancel,
};

const struct cli_command logs_command = {
    .name = "logs",
    .least = 1,
    .most = 1,
    .usage = "logs WORKLOAD|DEPLOYMENT [--follow]",
    .doc = "Prints the log output of a workload or of a deployment's run.  For a web app it asks the gateway for the handler's latest lines.",
    .options = {follow_option, gateway_option, space_option, NETWORK_OPTIONS},
    .run = command_logs,
};
