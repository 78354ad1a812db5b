/* run.c: `run`, `result`, `logs` and `cancel`. */
#include "apps/dsdn/deploy.h"
#include "apps/dsdn/image.h"
#include "apps/dsdn/privacy.h"

#include "client/deploy/outgoing.h"
#include "client/deploy/service/service.h"
#include "client/local.h"
#include "client/work/job.h"
#include "client/work/product.h"
#include "client/work/workloads.h"
#include "log/typed.h"
#include "roles/work/queries.h"
#include "sinks/exec/wasi/folder.h"
#include "sinks/files/output.h"
#include "views/report_workload.h"
#include "views/tokens.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

/* Options that only this file reads. */
static struct {
    const char *model, *repeat;
    bool is_private;
    struct cli_list on;
} own;

/* ---- input ---- */

static bool names_stdin(const char *path)
{
    return path && dsdn_descriptor_named(client_input_path(path)) == STDIN_FILENO;
}

/* A pipe counts until it is empty and closed, because its producer may be slow. */
static bool stdin_has_data(void)
{
    struct pollfd pipe = {.fd = STDIN_FILENO, .events = POLLIN};
    struct stat st;
    if (fstat(STDIN_FILENO, &st) != 0) return false;
    if (S_ISREG(st.st_mode)) return lseek(STDIN_FILENO, 0, SEEK_CUR) < st.st_size;
    if (S_ISSOCK(st.st_mode)) return recv(STDIN_FILENO, &(char){0}, 1, MSG_PEEK | MSG_DONTWAIT) > 0;
    return S_ISFIFO(st.st_mode) && poll(&pipe, 1, 0) >= 0 && pipe.revents != POLLHUP;
}

/* It is not read unasked: the input of a workload is public, and a loop around this command may be reading it. */
void warn_of_unread_input(const struct options *o, const char *program)
{
    if (!o->work_input && !names_stdin(program) && !names_stdin(o->store) && !names_stdin(o->key) && stdin_has_data())
        answer_warn("%s", spoken("warning: standard input is not passed to the program; `--input -` passes it"));
}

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
static int check_outputs(const struct options *o, struct dsdn_error *error)
{
    int claim, rc = can_write(o->output, error);
    if (!rc && o->wasi.data) rc = dsdn_wasi_folder_claim(o->wasi.data, o->quiet ? NULL : on_claimed, &claim, error);
    return rc ? rc : can_write(o->store_after, error);
}

static bool is_same_file(const char *one, const char *other)
{
    struct stat a, b;
    return one && other && stat(one, &a) == 0 && stat(other, &b) == 0 && S_ISREG(a.st_mode) && a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

static int check_program_stays(const struct options *o, const char *program, struct dsdn_error *error)
{
    if (o->force || !(is_same_file(o->output, program) || is_same_file(o->store_after, program))) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "the output would replace the program %.200s; --force allows it", program);
}

/* As with `sort -o`, the output may replace the input, but only if the program has succeeded. */
static int write_output(const struct options *o, const struct dsdn_result *r, struct dsdn_error *error)
{
    bool to_file = o->output && strcmp(o->output, "-") != 0;
    if (to_file && r->failure.code && !o->force && is_same_file(o->output, client_input_path(o->work_input))) {
        answer_warn("warning: the program failed, so its input %s is not replaced; --force replaces it", o->output);
        return DSDN_OK;
    }
    return to_file || o->json ? answer_output("output", o->output, r->output, r->output_len, error)
                              : print_bytes((struct dsdn_view){r->output, r->output_len}, stdout, error);
}

/* A program that did not exit with status 0 is an error, as it is to a shell. */
static int write_result(const struct options *o, const struct dsdn_result *r, struct dsdn_error *error)
{
    struct dsdn_error unsaved = DSDN_ERROR_INIT;
    if (o->wasi.data) (void)dsdn_save_data(r, o->wasi.data, &unsaved); /* first, since the output may go into that folder */
    client_describe_result(answer_details(), r);
    int rc = write_output(o, r, error);
    if (!rc && o->store_after) rc = answer_output("store", o->store_after, r->store, r->store_len, error);
    if (!rc && unsaved.code) return client_fail(error, &unsaved);
    return rc || !r->failure.code ? rc : client_fail(error, &r->failure);
}

static void note_workload(const struct session *s, const uint8_t workload[32])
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
    int rc = dsdn_get_result(s->client, workload, s->options->store_after || s->options->wasi.data, &result, error);
    note_workload(s, workload);
    if (!rc && s->client->connected) tell_where(s, workload);
    if (!rc && result->has_stderr && !s->options->quiet) (void)print_bytes((struct dsdn_view){result->log, result->log_len}, stderr, NULL);
    if (!rc) rc = client_product_of(result) ? write_product(s->options, s->client, result, error) : write_result(s->options, result, error);
    dsdn_free_result(result);
    return rc;
}

/* ---- on this machine ---- */

static void on_log(void *self, const char *line, size_t len)
{
    (void)self;
    fprintf(stderr, "%.*s\n", (int)len, line);
}

static int run_job(const struct options *o, struct job *j, struct dsdn_error *error)
{
    struct dsdn_result *result;
    if (!o->quiet) j->workload.log = on_log;
    int rc = client_job_run(j, &result, error);
    if (!rc && j->asks.kind != DSDN_WORK_WASM && !o->quiet) (void)print_bytes((struct dsdn_view){result->log, result->log_len}, stderr, NULL);
    if (!rc) rc = write_result(o, result, error);
    dsdn_free_result(result);
    return rc;
}

static int run_locally(const struct options *o, const struct dsdn_run_options *run, struct dsdn_error *error)
{
    struct dsdn_options client;
    struct session s;
    struct job j;
    int rc = session_options(&s, o, &client, error);
    if (rc) return rc;
    rc = client_job_load(&j, &client, run, true, error);
    if (!rc) rc = run_job(o, &j, error);
    client_job_close(&j);
    return rc;
}

static int run_image_with(const struct options *o, const struct dsdn_options *callbacks, struct dsdn *client,
                          const struct dsdn_run_options *run, struct dsdn_error *error)
{
    struct dsdn_result *result = NULL;
    struct named_image n;
    uint8_t workload[32];
    int rc = named_image_open(&n, o, callbacks, client, run->program, error);
    if (!rc && own.repeat) rc = client_workloads_find(client, own.repeat, workload, error);
    if (!rc) rc = own.repeat ? image_run_repeat(&n.source, workload, &result, error) : image_run_here(&n.run, run, &result, error);
    if (!rc) client_describe_name(answer_details(), "mode", ((const struct work_result *)result)->is_exact ? "exact" : "fast");
    if (!rc && own.repeat) client_describe_bool(answer_details(), "matches", result->failure.code != DSDN_E_PROOF);
    if (!rc && !o->quiet) (void)print_bytes((struct dsdn_view){result->log, result->log_len}, stderr, NULL);
    if (!rc) rc = write_result(o, result, error);
    dsdn_free_result(result);
    return named_image_close(&n, rc);
}

/* The network is used only if the command line names something that is published. */
static int run_image_here(const struct options *o, const struct dsdn_run_options *run, struct dsdn_error *error)
{
    struct options online = *o;
    struct dsdn_options callbacks;
    struct session s;
    if (!own.repeat && !o->image.publisher && (!o->image.base || image_source_can_build(o->image.base))) {
        int rc = session_options(&s, o, &callbacks, error);
        return rc ? rc : run_image_with(o, &callbacks, NULL, run, error);
    }
    online.local = false;
    int rc = dev_choose_home(&online, error);
    if (rc) return rc;
    rc = own.repeat ? session_begin(&s, &online, AGENT_READS, error) : session_open(&s, &online, error);
    (void)signal(SIGINT, SIG_DFL); /* the run does not poll, and ends with this process */
    (void)signal(SIGTERM, SIG_DFL);
    return session_close(&s, rc ? rc : run_image_with(o, &s.client->options, s.client, run, error));
}

/* ---- on the network ---- */

int await_result(const struct session *s, const uint8_t workload[32], struct dsdn_error *error)
{
    char hex[65];
    dsdn_hex_encode(workload, 32, hex);
    agent_info(s->client, spoken("workload %s"), hex);
    int rc = fetch_result(s, workload, error);
    if (rc != DSDN_E_INTERRUPTED) return rc;
    return dsdn_fail(error, rc, "stopped; the workload continues, and `dsdn result %s` fetches its result", hex);
}

/* A pipe can be read only once, and the check on what is sent needs it too.  The caller frees *bytes. */
static int read_piped_input(const struct session *s, struct dsdn_run_options *run, uint8_t **bytes,
                            struct dsdn_error *error)
{
    const char *path = client_input_path(run->input);
    if (!path || !client_is_stream(path)) return DSDN_OK;
    const int rc =
        client_read_input(&s->client->options, path, DSDN_WASM_INPUT_MAX, bytes, &run->input_len, error);
    run->input = NULL;
    run->input_bytes = *bytes;
    return rc;
}

static int submit(const struct session *s, const struct dsdn_run_options *given, uint8_t workload[32], struct dsdn_error *error)
{
    struct dsdn_run_options copy = *given, *run = &copy;
    uint8_t *input = NULL;
    struct privacy privacy = privacy_of(s->options, &own.on);
    const struct work_terms terms = {.auction = s->options->market.auction,
                                     .contract = s->options->market.contract,
                                     .model = own.model,
                                     .image_option = cli_first_typed(IMAGE_OPTIONS),
                                     .privacy = own.is_private || own.on.cnt ? &privacy : NULL};
    if (terms.privacy && terms.auction) return dsdn_fail(error, DSDN_E_USAGE, "a private run cannot be auctioned, because its node must be known first");
    struct named_image n;
    int rc = named_image_open(&n, s->options, &s->client->options, s->client, names_image(run->program) ? run->program : NULL, error);
    const struct outgoing_run sent = {run, n.run.image, terms.privacy != NULL, .force = s->options->force};
    if (!rc) rc = read_piped_input(s, run, &input, error);
    if (!rc) rc = outgoing_check_run(s->client, &sent, error);
    if (!rc) rc = image_run_submit(&n.run, run, &terms, workload, error);
    if (!rc && terms.contract && s->client->connected) services_warn_of_contract(s->client, terms.contract);
    if (!dsdn_zero32(workload)) privacy_describe(&privacy);
    free(input);
    return named_image_close(&n, rc);
}

static int run_remotely(const struct session *s, const struct dsdn_run_options *run, struct dsdn_error *error)
{
    uint8_t workload[32] = {0};
    char hex[65];
    int rc = submit(s, run, workload, error);
    dsdn_hex_encode(workload, 32, hex);
    if (rc ? !dsdn_zero32(workload) : s->options->no_wait) note_workload(s, workload);
    if (rc == DSDN_E_INTERRUPTED && !dsdn_zero32(workload))
        return dsdn_fail(error, rc, "stopped; the workload may have been submitted: check with `dsdn status %s`", hex);
    if (!rc && s->options->no_wait) puts(hex);
    return rc || s->options->no_wait ? rc : await_result(s, workload, error);
}

/* Without a usable network, a program that no node could run is still the more useful error. */
static int blame_program(const struct options *o, const struct dsdn_run_options *run, int rc, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_options client;
    struct session s;
    struct job j;
    if (!run->program || names_image(run->program) || session_options(&s, o, &client, NULL)) return rc;
    int loaded = client_job_load(&j, &client, run, false, &why);
    client_job_close(&j);
    return loaded ? client_fail(error, &why) : rc;
}

/* ---- commands ---- */

struct dsdn_run_options options_for_run(const struct options *o, const struct cli_arguments *arguments)
{
    bool named = !own.model && !own.repeat; /* the first argument is the program */
    return (struct dsdn_run_options){.struct_size = sizeof(struct dsdn_run_options),
                                     .program = named ? arguments->items[0] : NULL,
                                     .input = o->work_input,
                                     .store = o->store,
                                     .steps = o->steps,
                                     .seconds = (uint32_t)o->seconds,
                                     .processes = (uint32_t)o->processes,
                                     .memory_mb = (uint32_t)o->memory_mb,
                                     .nodes = (uint32_t)o->nodes,
                                     .store_wanted = o->store_after != NULL,
                                     .copies = (uint32_t)o->copies,
                                     .days = (uint32_t)o->days,
                                     .arguments = arguments->items + named,
                                     .argument_cnt = arguments->cnt - named,
                                     .environment = o->wasi.variables,
                                     .environment_cnt = o->wasi.variable_cnt,
                                     .folders = o->wasi.folders.items,
                                     .folder_cnt = o->wasi.folders.cnt,
                                     .data = o->wasi.data,
                                     .seed = o->wasi.seed,
                                     .start_s = o->wasi.start_s,
                                     .reserve_mb = (size_t)o->reserve_mb};
}

int check_run_options(const struct options *o, uint64_t *fee, struct dsdn_error *error)
{
    if (o->fee && !cli_tokens(o->fee, fee)) return dsdn_fail(error, DSDN_E_USAGE, "--fee must be a positive number of tokens, such as 5 or 0.25");
    return check_outputs(o, error);
}

/* A file may still be an image's manifest, and a private run puts it into an image.  The other options are refused when it is loaded. */
static int refuse_options_of_scripts(const struct options *o, struct dsdn_error *error)
{
    if (o->local) return refuse_image_options(error);
    return refuse_unused(own.is_private || own.on.cnt ? "--requirements --base --fast --exact" : "--requirements --base", "scripts and images", error);
}

static int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    if (own.repeat && arguments->cnt) return dsdn_fail(error, DSDN_E_USAGE, "--repeat takes the program and its arguments from the workload; leave them out");
    if (own.model ? o->local : !arguments->cnt && !own.repeat) return dsdn_fail(error, DSDN_E_USAGE, "`run` needs a PROGRAM, or --model without --local; see `dsdn help run`");
    struct dsdn_run_options run = options_for_run(o, arguments);
    struct session s;
    int rc = check_run_options(o, &run.max_fee, error);
    if (!rc) rc = check_program_stays(o, run.program, error);
    if (!rc) warn_of_unread_input(o, run.program);
    if (!rc && o->local && own.is_private) answer_warn("%s", spoken("this run is on this machine, so no node can read it"));
    if (!rc && run.program && !names_image(run.program)) rc = refuse_options_of_scripts(o, error);
    if (!rc && (own.repeat || (o->local && names_image(run.program)))) return run_image_here(o, &run, error);
    if (rc || o->local) return rc ? rc : run_locally(o, &run, error);
    rc = session_open(&s, o, error);
    return session_close(&s, rc ? blame_program(o, &run, rc, error) : run_remotely(&s, &run, error));
}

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

static const struct cli_option run_options[] = {
    {"force", 0, CLI_FLAG, NULL, AT(force),
     .doc = "publish what looks secret; let the output replace the program, or the input of a failed run"},
    {"model", 0, CLI_TEXT, "ID", CLI_OWN(own, model),
     .doc = "run this published model instead of a PROGRAM, and pay its royalty"},
    {"private", 0, CLI_FLAG, NULL, CLI_OWN(own, is_private),
     .doc = "encrypt program, data and result, so that only the nodes of --on can read them\n"
            "The operators of those nodes can read them, and so can you. On a terminal you are asked once "
            "to accept the nodes, unless you give --yes."},
    {"on", 0, CLI_LIST, "NODE|any", CLI_OWN(own, on),
     .doc = "run privately on this node, in a rented slot; repeat it for alternatives.  any: on two of four drawn nodes\n"
            "The default is `any`."},
    {"yes", 'y', CLI_FLAG, NULL, AT(yes), .doc = "accept the nodes of a private run without being asked"},
    {"repeat", 0, CLI_TEXT, "WORKLOAD", CLI_OWN(own, repeat),
     .doc = "repeat anybody's exact run on this machine; the status is 3 if the log has another result\n"
            "A different instruction count also gives status 3."},
    {.name = NULL}};

static const struct cli_option store_after_option[] = {
    {"store-after", 0, CLI_TEXT, "FILE", AT(store_after), .words = "FILE",
     .doc = "write the final store to this file"},
    {.name = NULL}};

static const struct cli_scope run_scopes[] = {
    {.options = "--fee --nodes --no-wait --copies --days --auction --contract --gas-price --on",
     .not_with = "--local"},
    {.options = "--fee --nodes --no-wait --copies --days --auction --contract --gas-price --model --input --store --dir --env --seed "
                "--time --steps --seconds --processes --memory --reserve --fast --requirements --base --refresh --private --on",
     .not_with = "--repeat"},
    {.options = "--requirements --base --refresh", .not_with = "--model"},
    {.options = "--yes", .only_with = "--private --on"},
    {.options = "--output --store-after", .not_with = "--no-wait"},
    {.options = NULL}};

const struct cli_command run_command = {
    .name = "run",
    .most = CLI_ARGUMENTS_MAX,
    .usage = "run PROGRAM [--input FILE] [--store FILE] [--steps N] [--fee TOKENS] [-o FILE]\n"
             "run PROGRAM [--input FILE] [--dir DIR] [--data DIR] [--env NAME=VALUE] [-- ARGUMENT...]\n"
             "run SCRIPT.py|SCRIPT.js|docker://IMAGE|oci:FOLDER [--fast] [-- ARGUMENT...]\n"
             "run PROGRAM --local | --private [--on NODE|any]\n"
             "run --repeat WORKLOAD\n"
             "run PROGRAM --auction | --contract ID\n"
             "run --model ID [--auction] [--input FILE] [-- ARGUMENT...]",
    .doc = "Runs a program on the network, waits, and writes its output.  PROGRAM is a Python or JavaScript file, a container image,\n"
           "a WebAssembly module, a static Linux binary, or a tar archive with /main.  It gets --input as standard input, and nothing of this\n"
           "machine that you do not name.  Without --private, the program and all that it gets are public: they are uploaded\n"
           "unencrypted, so that others can check the result.  The workload ID is printed to standard error.",
    .options = {run_options, program_options, image_options, publisher_option, store_after_option, workload_options, data_folder_option,
                reserve_option, copies_option, output_option, days_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .scopes = run_scopes,
    .own = &own,
    .run = command_run,
};

const struct cli_command result_command = {
    .name = "result",
    .least = 1,
    .most = 1,
    .usage = "result WORKLOAD [-o FILE] [--store-after FILE] [--data DIR] [--refute]",
    .doc = "Waits for a workload, downloads its output and verifies it against the log.  WORKLOAD is its ID, or a unique prefix of one\n"
           "of yours.  A matrix product is also checked against its factors; if it is wrong, nothing is written and the status is 3.",
    .options = {store_after_option, refute_option, data_folder_option, output_option, NETWORK_OPTIONS},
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
