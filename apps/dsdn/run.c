/* run.c: `run`: starts a program on this machine or on nodes. */
#include "apps/dsdn/audience.h"
#include "apps/dsdn/deploy.h"
#include "apps/dsdn/image.h"
#include "apps/dsdn/privacy.h"
#include "apps/dsdn/result.h"
#include "apps/dsdn/result_bucket.h"
#include "apps/dsdn/run_each.h"

#include "products/compute/client/deploy/project.h"
#include "products/compute/client/deploy/service/service.h"
#include "products/storage/client/folders/address.h"
#include "client/local.h"
#include "products/compute/client/work/job.h"
#include "products/compute/client/work/workloads.h"
#include "roles/work/queries.h"
#include "sinks/output/output.h"
#include "views/tokens.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define OPTIONS_FOR_NODES "--fee --nodes --no-wait --copies --days --auction --contract --gas-price --on"

/* Options that only this file reads. */
static struct {
    const char *model, *repeat;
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

static int run_file(const struct options *o, const struct dsdn_options *callbacks, const struct dsdn_run_options *run, struct dsdn_error *error)
{
    struct job j;
    int rc = client_job_load(&j, callbacks, run, true, error);
    if (!rc) rc = run_job(o, &j, error);
    client_job_close(&j);
    return rc;
}

static int run_image(const struct options *o, struct program *p, struct dsdn_error *error)
{
    struct dsdn_result *result = NULL;
    uint8_t workload[32];
    int rc = own.repeat ? client_workloads_find(p->source.client, own.repeat, workload, error) : DSDN_OK;
    if (!rc) rc = own.repeat ? image_run_repeat(&p->source, workload, &result, error) : program_run_here(p, &p->options, &result, error);
    if (!rc) client_describe_name(answer_details(), "mode", ((const struct work_result *)result)->is_exact ? "exact" : "fast");
    if (!rc && own.repeat) client_describe_bool(answer_details(), "matches", result->failure.code != DSDN_E_PROOF);
    if (!rc && !o->quiet) (void)print_bytes((struct dsdn_view){result->log, result->log_len}, stderr, NULL);
    if (!rc) rc = write_result(o, result, error);
    dsdn_free_result(result);
    return rc;
}

static int run_here_with(const struct options *o, const struct dsdn_options *callbacks, struct dsdn *client,
                         const struct dsdn_run_options *run, struct dsdn_error *error)
{
    struct options here = *o;
    struct program p;
    here.local = true;
    int rc = open_program(&p, &here, run, callbacks, client, error);
    if (!rc) rc = own.repeat || p.run.image ? run_image(o, &p, error) : run_file(o, callbacks, &p.options, error);
    return program_close(&p, rc);
}

/* The network is used only if the command line names something that is published. */
static int run_here(const struct options *o, const struct dsdn_run_options *run, struct dsdn_error *error)
{
    struct options online = *o;
    struct dsdn_options callbacks;
    struct session s;
    if (!own.repeat && !client_input_count(run) && !o->image.publisher && (!o->image.base || image_source_can_build(o->image.base))) {
        int rc = session_options(&s, o, &callbacks, error);
        return rc ? rc : run_here_with(o, &callbacks, NULL, run, error);
    }
    online.local = false;
    int rc = dev_choose_home(&online, error);
    if (rc) return rc;
    rc = own.repeat ? session_begin(&s, &online, AGENT_READS, error) : session_open(&s, &online, error);
    (void)signal(SIGINT, SIG_DFL); /* the run does not poll, and ends with this process */
    (void)signal(SIGTERM, SIG_DFL);
    return session_close(&s, rc ? rc : run_here_with(o, &s.client->options, s.client, run, error));
}

/* ---- on the network ---- */

struct work_terms terms_for_run(const struct options *o)
{
    return (struct work_terms){.auction = o->market.auction, .contract = o->market.contract, .model = own.model, .ceiling = max_cost_of(o)};
}

static int submit(const struct session *s, const struct dsdn_run_options *run, uint8_t workload[32], struct dsdn_error *error)
{
    struct privacy privacy = privacy_of(s->options, &s->options->on);
    struct work_terms terms = terms_for_run(s->options);
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_result *crash = NULL;
    struct program p;
    terms.crash = s->options->force ? NULL : &crash;
    terms.image_option = cli_first_typed(IMAGE_OPTIONS);
    terms.privacy = s->options->is_private ? &privacy : NULL;
    int rc = open_program(&p, s->options, run, &s->client->options, s->client, error);
    if (!rc) rc = program_submit(&p, &p.options, &terms, workload, error);
    if (!rc && terms.contract && s->client->connected) services_warn_of_contract(s->client, terms.contract);
    if (!dsdn_zero32(workload)) privacy_describe(&privacy);
    if (crash && !s->options->quiet) (void)print_bytes((struct dsdn_view){crash->log, crash->log_len}, stderr, NULL);
    if (crash && write_outputs(s->options, crash, &why)) rc = client_fail(error, &why);
    dsdn_free_result(crash);
    return program_close(&p, rc);
}

static int run_remotely(const struct session *s, const struct dsdn_run_options *run, struct dsdn_error *error)
{
    uint8_t workload[32] = {0};
    char hex[65];
    int rc = check_bucket_output(s->options, s->client, error);
    if (!rc) rc = submit(s, run, workload, error);
    dsdn_hex_encode(workload, 32, hex);
    if (rc ? !dsdn_zero32(workload) : s->options->no_wait) note_workload(s, workload);
    if (rc == DSDN_E_INTERRUPTED && !dsdn_zero32(workload))
        return dsdn_fail(error, rc, "stopped; the workload may have been submitted: check with `dsdn status %s`", hex);
    if (!rc && s->options->no_wait) puts(hex);
    return rc || s->options->no_wait ? rc : await_result(s, workload, error);
}

/* As opposed to one that has to be built first. */
static bool is_runnable_file(const char *program)
{
    return program && !program_is_project(program) && !names_image(program);
}

/* Without a usable network, a program that no node could run is still the more useful error. */
static int blame_program(const struct options *o, const struct dsdn_run_options *run, int rc, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_options client;
    struct session s;
    struct job j;
    if (!is_runnable_file(run->program) || session_options(&s, o, &client, NULL)) return rc;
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
                                     .store_wanted = o->store_after || output_is_bucket(o),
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
                                     .reserve_mb = (size_t)o->reserve_mb,
                                     .is_public = o->is_public};
}

int check_run_options(const struct options *o, uint64_t *fee, struct dsdn_error *error)
{
    if (o->fee && !cli_tokens(o->fee, fee)) return dsdn_fail(error, DSDN_E_USAGE, "--fee must be a positive number of tokens, such as 5 or 0.25");
    return check_outputs(o, error);
}

/* A file may still be an image's manifest, and a private run puts it into an image.  The other options are refused when it is loaded. */
static int refuse_options_of_scripts(const struct options *o, const char *program, struct dsdn_error *error)
{
    /* It may be a mistyped folder, and then the options are right. */
    const bool is_path = !names_stdin(program) && !folder_is_address(program);
    if (is_path && (has_image_options(o) || o->each.address) && access(program, F_OK) != 0)
        return dsdn_fail_errno(error, errno, "opening %.200s", program);
    if (o->local) return refuse_image_options(error);
    return refuse_unused(o->is_private ? "--requirements --base --fast --exact" : "--requirements --base", "scripts and images", error);
}

/* The user hears of a choice that a project's dsdn.yaml has made. */
static int settle_audience(struct options *o, const char *program, struct dsdn_error *error)
{
    const bool is_typed = o->is_public || o->is_private || o->on.cnt || o->local;
    enum intent_visibility stated = 0;
    int rc = program_is_project(program) ? project_visibility(program, &stated, error) : DSDN_OK;
    if (!rc) rc = audience_settle(o, stated, error);
    if (rc || is_typed || !stated) return rc;
    if (o->is_public)
        answer_warn("%s", spoken("dsdn.yaml makes this run public: anyone can read its files and its result"));
    else if (!o->quiet)
        answer_warn("%s", spoken("the project is private, so it runs on this machine; --private runs it on nodes"));
    return DSDN_OK;
}

static int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    if (own.repeat && arguments->cnt) return dsdn_fail(error, DSDN_E_USAGE, "--repeat takes the program and its arguments from the workload; leave them out");
    const bool has_program = own.model || own.repeat || arguments->cnt;
    int rc = own.repeat || !has_program ? DSDN_OK : settle_audience(options, own.model ? NULL : arguments->items[0], error);
    if (!rc && o->local) rc = refuse_unused(OPTIONS_FOR_NODES, "runs on nodes", error); /* the scope sees only a typed --local */
    if (rc) return rc;
    if (!has_program || (own.model && o->local)) return dsdn_fail(error, DSDN_E_USAGE, "`run` needs a PROGRAM, or --model without --local; see `dsdn help run`");
    struct dsdn_run_options run = options_for_run(o, arguments);
    struct session s;
    rc = check_each_options(o, error);
    if (!rc) rc = check_run_options(o, &run.max_fee, error);
    if (!rc) rc = check_program_stays(o, run.program, error);
    if (!rc) warn_of_unread_input(o, run.program);
    if (!rc && is_runnable_file(run.program)) rc = refuse_options_of_scripts(o, run.program, error);
    if (!rc && own.repeat && output_is_bucket(o)) rc = dsdn_fail(error, DSDN_E_USAGE, "--repeat only checks a run, and writes to no bucket");
    if (!rc && o->local) rc = check_bucket_output(o, NULL, error);
    if (rc || own.repeat || o->local) return rc ? rc : run_here(o, &run, error);
    rc = session_open(&s, o, error);
    if (!rc && o->each.address) return session_close(&s, run_each(&s, &run, error));
    return session_close(&s, rc ? blame_program(o, &run, rc, error) : run_remotely(&s, &run, error));
}

/* ---- the command line ---- */

static const struct cli_option run_options[] = {
    {"force", 0, CLI_FLAG, NULL, AT(force),
     .doc = "send what looks secret or broken; let the output replace the program, or the input of a failed run\n"
            "A module that crashes in its trial looks broken, and so does a script that names a file beside it."},
    {"model", 0, CLI_TEXT, "ID", CLI_OWN(own, model),
     .doc = "run this published model instead of a PROGRAM, and pay its royalty"},
    {"repeat", 0, CLI_TEXT, "WORKLOAD", CLI_OWN(own, repeat),
     .doc = "repeat anybody's exact run on this machine; the status is 3 if the log has another result\n"
            "A different instruction count also gives status 3."},
    {.name = NULL}};

static const struct cli_scope run_scopes[] = {
    {.options = OPTIONS_FOR_NODES, .not_with = "--local"},
    {.options = "--fee --nodes --no-wait --copies --days --auction --contract --gas-price --model --input --store --dir --env --seed "
                "--time --steps --seconds --processes --memory --reserve --fast --requirements --base --refresh --public --private --on",
     .not_with = "--repeat"},
    {.options = "--requirements --base --refresh", .not_with = "--model"},
    {.options = "--yes", .only_with = "--private --on"},
    {.options = "--output --store-after", .not_with = "--no-wait"},
    {.options = "--group", .only_with = "--each"},
    {.options = "--no-wait --data --store --store-after --auction --model --repeat", .not_with = "--each"},
    {.options = "--max-cost", .not_with = "--local --repeat"},
    {.options = NULL}};

const struct cli_command run_command = {
    .name = "run",
    .most = CLI_ARGUMENTS_MAX,
    .usage = "run PROGRAM --public | --private [--on OPERATOR] | --local\n"
             "run PROGRAM ... [--input FILE] [--store FILE] [--steps N] [--fee TOKENS] [-o FILE]\n"
             "run PROGRAM ... [--dir DIR] [--data DIR] [--env NAME=VALUE] [-- ARGUMENT...]\n"
             "run SCRIPT.py|SCRIPT.js|docker://IMAGE|oci:FOLDER ... [--fast] [-- ARGUMENT...]\n"
             "run FOLDER ... [--fast] [-- ARGUMENT...]\n"
             "run SCRIPT|FOLDER|IMAGE ... --each dsdn://BUCKET/FOLDER [--group N] -o dsdn://BUCKET/FOLDER\n"
             "run PROGRAM --public --auction | --contract ID\n"
             "run --model ID ... [--input FILE] [-- ARGUMENT...]\n"
             "run --repeat WORKLOAD",
    .doc = "Runs a program on the network, waits, and writes its output.  PROGRAM is a project's folder, a Python or JavaScript file,\n"
           "a container image, a WebAssembly module, a static Linux binary, or a tar archive with /main.  It gets --input as standard input,\n"
           "and nothing of this machine that you do not name.  Every run needs --public, --private or --local, which say who may read it; on a\n"
           "terminal you are asked otherwise.  The workload ID is printed to standard error.",
    .options = {audience_options, run_options, each_options, max_cost_option, program_options, image_options, publisher_option, store_after_option, workload_options, data_folder_option,
                reserve_option, copies_option, result_output_option, space_option, days_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .scopes = run_scopes,
    .own = &own,
    .run = command_run,
};
