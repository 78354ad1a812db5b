/* deploy.c: `deploy`, `open` and `exec`, and deployments in `status` and `logs`. */
#include "apps/dsdn/deploy.h"

#include "apps/cli/confirm.h"
#include "apps/dsdn/answer.h"
#include "apps/dsdn/image.h"
#include "apps/dsdn/places.h"
#include "apps/dsdn/privacy.h"
#include "apps/dsdn/result.h"
#include "apps/dsdn/result_bucket.h"
#include "apps/dsdn/run_each.h"
#include "products/compute/client/deploy/service/service.h"
#include "client/key_backup.h"
#include "products/compute/wasi/envelope.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

/* Those of `dsdn run` that a site or a service cannot use. */
#define RUN_OPTIONS                                                                                                                       \
    "--dir --env --seed --time --steps --seconds --processes --memory --nodes --store --store-after --data --reserve --output --fast --exact " \
    "--base --image-publisher --requirements --fee --auction --contract --local --no-wait --max-cost"

/* Options that only this file reads. */
static struct {
    bool rollback, verbose;
    uint32_t port;
} own;

static bool ask(void *self, const char *question)
{
    session_clear_line(self);
    (void)fprintf(stderr, "%s [y/N] ", question);
    return cli_agrees();
}

struct deploy_options options_for_deploy(struct session *s, const char *name)
{
    const struct options *o = s->options;
    return (struct deploy_options){.name = name, .gateway = o->ingress, .space = o->space, .days = (uint32_t)o->days, .is_public = o->is_public,
                                   .force = o->force, .refresh = o->image.refresh, .self = s, .ask = cli_can_ask() ? ask : NULL};
}

/* ---- status and logs ---- */

static void print_deployment(const struct deployment *d)
{
    char date[32], workload[17];
    printf("%-16s %-7s %-7s %s  ", d->name, intent_value_name(INTENT_TYPE, d->intent.type), intent_value_name(INTENT_VISIBILITY, d->intent.visibility),
           format_date((time_t)(d->time_ms / 1000), date));
    if (d->intent.type == INTENT_SERVICE && !d->service.place_cnt)
        (void)fputs(spoken("stopped"), stdout);
    else if (*d->url)
        (void)fputs(d->url, stdout);
    else if (d->spec.site)
        printf("dsdn open %s", d->name);
    else
        (void)fputs(d->outcome == DEPLOY_NOT_RUN ? spoken("no result") : d->outcome == DEPLOY_FAILED ? d->ending : spoken("succeeded"), stdout);
    dsdn_hex_encode(d->workload, 8, workload);
    if (!dsdn_zero32(d->workload)) printf(", workload %s", workload);
    putchar('\n');
}

int print_deployments(struct session *s, struct dsdn_error *error)
{
    const struct deploy_options options = options_for_deploy(s, NULL);
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct deployment *list;
    size_t cnt;
    int rc = deploy_list(s->client, &options, &list, &cnt, &why);
    answer_list("deployments");
    for (size_t i = 0; i < cnt; i++) {
        print_deployment(&list[i]);
        deploy_describe(&list[i], answer_item("deployments"));
    }
    free(list);
    if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    if (rc) agent_warn(s->client, spoken("warning: deployments cannot be listed: %s"), why.message);
    return DSDN_OK;
}

static int find_deployment(struct session *s, const struct deploy_options *options, struct deployment *d, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = deploy_find(s->client, options, d, &why);
    if (rc == DSDN_E_NOT_FOUND) return rc;
    *error = rc ? why : (struct dsdn_error)DSDN_ERROR_INIT;
    return rc;
}

int print_deployment_named(struct session *s, const char *name, struct dsdn_error *error)
{
    const struct deploy_options options = options_for_deploy(s, name);
    struct deployment d;
    int rc = find_deployment(s, &options, &d, error);
    if (rc) return rc;
    print_deployment(&d);
    dsdn_text_member_string(answer_details(), "type", "deployment");
    deploy_describe(&d, answer_details());
    answer_subject("object", d.id);
    return DSDN_OK;
}

static int print_new_lines(const uint8_t *log, size_t len, struct dsdn_error *error)
{
    struct dsdn_text t;
    if (!answer_is_json()) return print_bytes((struct dsdn_view){log, len}, stdout, error);
    dsdn_text_init(&t, 16 << 20, 0);
    dsdn_text_open(&t, '{');
    client_describe_bytes(&t, "log", log, len);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    int rc = dsdn_text_status(&t, error);
    if (!rc) rc = print_bytes((struct dsdn_view){(const uint8_t *)t.bytes, t.len}, answer_stream(), error);
    dsdn_text_free(&t);
    return rc;
}

static int follow_log(struct deploy_tail *tail, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (bool away = false; !rc || rc == DSDN_E_AGAIN; away = rc != DSDN_OK) {
        uint8_t *log;
        size_t len;
        *error = (struct dsdn_error)DSDN_ERROR_INIT;
        rc = deploy_tail_next(tail, &log, &len, error);
        if (rc == DSDN_E_AGAIN && !away) fprintf(stderr, "%s\n", spoken("warning: the gateway is unreachable or busy; trying again"));
        if (!rc && tail->missed) fprintf(stderr, "%s\n", spoken("warning: lines may be missing here; the gateway no longer has them"));
        if (!rc && len) rc = print_new_lines(log, len, error);
        free(log);
    }
    deploy_tail_close(tail);
    return rc;
}

static int on_log(void *self, bool is_error, struct dsdn_view bytes, struct dsdn_error *error)
{
    (void)self;
    (void)is_error;
    return print_new_lines(bytes.bytes, bytes.len, error);
}

int print_deployment_log(struct session *s, const char *name, bool follow, struct dsdn_error *error)
{
    const struct deploy_options options = options_for_deploy(s, name);
    struct deploy_tail tail = {.open = false};
    struct deployment d;
    uint8_t *log = NULL;
    size_t len;
    int rc = find_deployment(s, &options, &d, error);
    if (rc == DSDN_E_NOT_FOUND)
        dsdn_fail(error, rc, "workload \"%.80s\" does not exist or has expired, and no deployment has that name; `dsdn status` lists yours", name);
    if (!rc && follow && d.intent.type == INTENT_SERVICE) return session_close(s, services_logs(s->client, &options, true, on_log, NULL, error));
    if (!rc) rc = deploy_logs(s->client, &options, follow ? &tail : NULL, &log, &len, error);
    if (!rc && !tail.open) client_describe_bytes(answer_details(), "log", log, len);
    if (!rc && !tail.open) rc = print_bytes((struct dsdn_view){log, len}, stdout, error);
    free(log);
    rc = session_close(s, rc); /* other commands can use the home while this one follows */
    return tail.open ? follow_log(&tail, error) : rc;
}

/* ---- runs ---- */

/* The options of `dsdn run`, for the program of a deployment. */
struct run_choice {
    struct deploy_running running;
    struct privacy privacy;
    struct options online; /* for the session, which needs the network even with --local */
    char option[40];
};

/* The first argument names the deployment or its folder. */
static int choose_run(struct run_choice *c, const struct options *o, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *typed = cli_first_typed(RUN_OPTIONS " --input");
    struct dsdn_run_options run = options_for_run(o, arguments->cnt ? arguments : &(struct cli_arguments){{"."}, 1});
    if (o->is_public && o->is_private) return dsdn_fail(error, DSDN_E_USAGE, "--public and --private contradict each other; give only one");
    *c = (struct run_choice){.running = {.terms = terms_for_run(o), .no_wait = o->no_wait}, .privacy = privacy_of(o, &o->on), .online = *o};
    c->online.local = false;
    int rc = o->local ? dev_choose_home(&c->online, error) : DSDN_OK;
    (void)snprintf(c->option, sizeof c->option, "%s%s", typed ? "--" : "a second argument", typed ? typed : "");
    c->running.option = typed || run.argument_cnt ? c->option : NULL;
    c->running.node_option = cli_first_typed("--fee --nodes --auction --contract --no-wait --max-cost --each");
    run.program = NULL;
    if (!rc) rc = check_each_options(o, error);
    if (!rc) rc = check_run_options(o, &run.max_fee, error);
    struct options settled = *o;
    settled.is_private = !o->local && (o->is_private || o->on.cnt);
    /* Otherwise the deployment decides.  A private one then runs here, for free, and the commit refuses a public bucket. */
    settled.is_public = !o->local && !settled.is_private;
    if (!rc && !o->each.address) rc = check_bucket_output(&settled, NULL, error);
    return rc ? rc : request_for_run(&settled, &run, &c->running.request, error);
}

static struct deploy_options options_for_choice(struct session *s, struct run_choice *c, const char *name)
{
    struct deploy_options options = options_for_deploy(s, name);
    options.running = &c->running;
    options.is_private = s->options->is_private;
    options.privacy = options.is_private || s->options->on.cnt ? &c->privacy : NULL;
    return options;
}

static int print_run(struct session *s, const struct deploy_run *run, bool with_log, struct dsdn_error *error)
{
    session_clear_line(s);
    dsdn_text_member_string(answer_details(), "ran", intent_runs_name(dsdn_zero32(run->workload) ? INTENT_RUNS_HERE : INTENT_RUNS_ON_NODES));
    if (!dsdn_zero32(run->workload)) answer_subject("workload", run->workload);
    if (with_log) (void)print_bytes((struct dsdn_view){run->result->log, run->result->log_len}, stderr, NULL);
    const int rc = write_bucket_output(s->options, s->client, run->workload, run->result, error);
    return rc ? rc : write_outputs(s->options, run->result, error);
}

struct command_output {
    bool is_interactive;
    struct dsdn_buffer streams[2]; /* for --json: standard output and error */
};

/* As with ssh, an interactive command controls the terminal. */
static int on_output(void *self, bool is_error, struct dsdn_view bytes, struct dsdn_error *error)
{
    struct command_output *out = self;
    if (answer_is_json()) return services_collect(&out->streams[is_error], is_error, bytes, error);
    if (!out->is_interactive) return print_bytes(bytes, is_error ? stderr : stdout, error);
    bool written = fwrite(bytes.bytes, 1, bytes.len, stdout) == bytes.len && fflush(stdout) == 0;
    return written ? DSDN_OK : dsdn_fail_errno(error, errno, "writing standard output");
}

static int exec_in_service(struct session *s, const struct deploy_options *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *path = s->options->work_input, *terminal = getenv("TERM");
    struct command_output out = {.is_interactive = !path && !answer_is_json() && isatty(STDIN_FILENO) && isatty(STDOUT_FILENO)};
    struct services_command command = {arguments->items + 1, arguments->cnt - 1, STDIN_FILENO, NULL, on_output, &out};
    int status = 0, rc;
    if (!command.argument_cnt || s->options->on.cnt) return dsdn_fail(error, DSDN_E_USAGE, "a service takes a command and no --on, as in `dsdn exec %.80s -- bash`", options->name);
    if ((rc = refuse_unused(RUN_OPTIONS " --private --refresh --each", "a program that runs once", error))) return rc;
    if (out.is_interactive) command.terminal = terminal ? terminal : "xterm";
    if (path && strcmp(path, "-") != 0 && (command.input = open(path, O_RDONLY | O_CLOEXEC)) < 0) return dsdn_fail_errno(error, errno, "opening %.200s", path);
    if (!(rc = services_exec(s->client, options, &command, &status, error))) {
        dsdn_text_member_u64(answer_details(), "exit_code", (uint64_t)status);
        client_describe_bytes(answer_details(), "output", out.streams[0].bytes, out.streams[0].len);
        client_describe_bytes(answer_details(), "log", out.streams[1].bytes, out.streams[1].len);
        dsdn_text_member_string(answer_details(), "ran", intent_runs_name(INTENT_RUNS_ON_NODES));
        answer_exit_with(status);
    }
    if (command.input != STDIN_FILENO) close(command.input);
    free(out.streams[0].bytes);
    free(out.streams[1].bytes);
    return rc;
}

static bool is_shell(const char *command)
{
    const char *slash = strrchr(command, '/'), *name = slash ? slash + 1 : command;
    return strcmp(name, "bash") == 0 || strcmp(name, "sh") == 0;
}

/* As with ssh, the status is the program's, unless it has not exited or its result is in doubt. */
static int end_as_program(struct session *s, const struct deploy_run *run, struct dsdn_error *error)
{
    const struct dsdn_result *r = run->result;
    int rc = print_run(s, run, !s->options->quiet, error);
    if (!rc && !r->exited) rc = client_fail(error, &r->failure);
    if (!rc) answer_exit_with(r->exit_code > UINT8_MAX ? UINT8_MAX : (int)r->exit_code);
    return rc;
}

static int exec_each(struct session *s, const struct deploy_options *options, struct dsdn_error *error)
{
    struct deployed_program x;
    const int rc = deployed_program_open(&x, s->client, options, error);
    return deployed_program_close(&x, rc ? rc : run_jobs_of(s, &x.program, error));
}

static int command_exec(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct deploy_run run = {.result = NULL};
    struct run_choice choice;
    struct session s;
    char hex[65];
    int rc = choose_run(&choice, options, arguments, error);
    if (rc) return rc;
    rc = session_open(&s, &choice.online, error);
    const struct deploy_options deploy = options_for_choice(&s, &choice, arguments->items[0]);
    if (!rc && s.options->each.address) return session_close(&s, exec_each(&s, &deploy, error));
    if (!rc) rc = deploy_exec(s.client, &deploy, &run, error);
    if (run.is_service) return session_close(&s, exec_in_service(&s, &deploy, arguments, error));
    if (!rc && arguments->cnt > 1 && is_shell(arguments->items[1]))
        agent_warn(s.client, spoken("warning: only a service has a shell, so `%s` was an argument of the program; see `dsdn init --template service`"), arguments->items[1]);
    warn_of_unread_input(options, NULL);
    privacy_describe(&choice.privacy);
    client_describe_id(answer_details(), "workload", run.workload);
    dsdn_hex_encode(run.workload, 32, hex);
    if (!rc && !run.result) puts(hex);
    if (run.result) rc = end_as_program(&s, &run, error);
    deploy_run_free(&run);
    return session_close(&s, rc);
}

/* ---- deploy ---- */

static bool may_publish(void *self, const char *name)
{
    session_clear_line(self);
    (void)fprintf(stderr, spoken("Publish %s?  Anyone could read it, and that cannot be undone. [y/N] "), name);
    return cli_agrees();
}

static void on_stage(void *self, enum deploy_stage stage, const char *line)
{
    struct session *s = self;
    const bool was_brief = s->is_brief;
    (void)stage;
    s->is_brief = false;
    agent_info(s->client, "%s", line);
    s->is_brief = was_brief;
}

static void on_routine(void *self, bool begins)
{
    struct session *s = self;
    session_clear_line(s);
    s->is_brief = begins;
}

static void print_deployed(struct session *s, const struct deployment *d, bool restored)
{
    char date[32];
    if (restored)
        agent_info(s->client, spoken("Restored the deployment of %s."), format_date((time_t)(d->time_ms / 1000), date));
    else
        agent_info(s->client, "%s", spoken("Deployed!"));
    const bool is_visited = d->spec.site && !d->has_no_port;
    if (is_visited && *d->url) puts(d->url);
    if (is_visited && *d->url && !s->options->ingress)
        agent_info(
            s->client, "%s",
            spoken("this address needs dsdn-ingress on this machine; --gateway URL names another gateway"));
    if (d->has_no_port) agent_info(s->client, spoken("It has no port; `dsdn logs %s` shows what it prints."), d->name);
    if (is_visited && d->spec.encrypted) agent_info(s->client, spoken("It is private; `dsdn open %s` shows it on this machine."), d->name);
    if (d->spec.runs == INTENT_RUNS_AT_GATEWAY) agent_info(s->client, "%s", spoken("Its handler runs at gateways that were started with --apps, not on nodes."));
    if (d->spec.runs == INTENT_RUNS_HERE && d->spec.site) agent_info(s->client, "%s", spoken("Its handler runs only on this machine, in `dsdn open`."));
    s->omits_far_dates = d->intent.type == INTENT_SERVICE && !own.verbose;
    print_space_deletion_date(s);
    if (d->intent.type == INTENT_SERVICE) client_describe_time(answer_details(), "ends_ms", d->ends_ms);
}

static int deploy(struct session *s, struct run_choice *choice, const char *argument, struct dsdn_error *error)
{
    const struct options *o = s->options;
    struct deploy_options options = options_for_choice(s, choice, own.rollback ? argument : o->name);
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct deploy_run run = {.result = NULL};
    struct deployment d;
    options.stage = on_stage;
    options.routine = own.verbose ? NULL : on_routine;
    options.may_publish = cli_can_ask() ? may_publish : NULL;
    int rc = own.rollback ? deploy_rollback(s->client, &options, o->at, &d, error) : deploy_project(s->client, argument ? argument : ".", &options, &d, &run, error);
    if (!rc || (run.result && d.time_ms)) {
        deploy_describe(&d, answer_details());
        privacy_describe(&choice->privacy);
        dsdn_text_member_u64(answer_details(), "sent_files", d.sent_files);
        dsdn_text_member_u64(answer_details(), "sent_bytes", d.sent_bytes);
        answer_subject("object", d.id);
    }
    if (!rc) client_key_backup_remind(s->client);
    if (!rc) print_deployed(s, &d, own.rollback);
    if (run.result && print_run(s, &run, run.result->failure.code != 0, &why) && !rc) rc = client_fail(error, &why);
    deploy_run_free(&run);
    return rc;
}

static int command_deploy(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    struct session s;
    if (own.rollback && !arguments->cnt) return dsdn_fail(error, DSDN_E_USAGE, "--rollback needs the name of a deployment; `dsdn status` lists them");
    if (o->at && !own.rollback) return dsdn_fail(error, DSDN_E_USAGE, "--at is for --rollback");
    if (own.rollback && arguments->cnt > 1) return dsdn_fail(error, DSDN_E_USAGE, "--rollback runs nothing, and takes only the name of a deployment");
    if (o->no_wait) return dsdn_fail(error, DSDN_E_USAGE, "a deployment waits for its run, to store the result; `dsdn exec` and `dsdn run` take --no-wait");
    struct run_choice choice;
    int rc = choose_run(&choice, options, arguments, error);
    if (rc) return rc;
    rc = session_open(&s, &choice.online, error);
    return session_close(&s, rc ? rc : deploy(&s, &choice, arguments->cnt ? arguments->items[0] : NULL, error));
}

/* ---- open ---- */

static void on_ready(void *self, const char *url)
{
    agent_info(((struct session *)self)->client, "%s", spoken("Keep this address to yourself.  Ctrl-C stops the server."));
    puts(url);
    dsdn_text_member_string(answer_details(), "url", url);
    answer_send();
}

static int command_open(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    struct session s;
    int rc = session_open(&s, o, error);
    const struct deploy_options deploy = options_for_deploy(&s, arguments->items[0]);
    const struct deploy_serving how = {(uint16_t)own.port, o->wasi.seed, o->wasi.start_s};
    return session_close(&s, rc ? rc : deploy_serve(s.client, &deploy, &how, on_ready, error));
}

/* ---- the command line ---- */

static const struct cli_option deploy_options[] = {
    {"public", 0, CLI_FLAG, NULL, AT(is_public),
     .doc = "publish it, which cannot be undone: anyone can read its files, or call its server"},
    {"name", 0, CLI_TEXT, "NAME", AT(name),
     .doc = "name of the deployment and its bucket (default: that of the folder)"},
    {"force", 0, CLI_FLAG, NULL, AT(force),
     .doc = "replace another project or a database, or publish what looks broken or secret, or fails its trial"},
    {"verbose", 'v', CLI_FLAG, NULL, CLI_OWN(own, verbose),
     .doc = "print the output of build tools, and each contract, payment and step\n"
            "Otherwise the output of a build tool is printed only if it fails."},
    {"rollback", 0, CLI_FLAG, NULL, CLI_OWN(own, rollback),
     .doc = "restore the deployment before the current one\n"
            "With --at, restore the one that was current at that moment."},
    {"at", 0, CLI_TEXT, "WHEN", AT(at),
     .doc = "restore the deployment of a time, of the batch seq:N, or of a snapshot"},
    {.name = NULL}};

static const struct cli_option node_options[] = {
    {"private", 0, CLI_FLAG, NULL, AT(is_private), .doc = "run a program privately on nodes, as `dsdn run --private` does; ask no question about publishing"},
    {"on", 0, CLI_LIST, "NODE", AT(on),
     .doc = "an operator or node that may run, and so read, a service or a private program\n"
            "It may also be `recommended`, `accepted` or `any`; the default is the first two."},
    {"yes", 'y', CLI_FLAG, NULL, AT(yes), .doc = "ask about no operator of a private program"},
    {.name = NULL}};

static const struct cli_option open_options[] = {
    {"port", 0, CLI_SMALL, "N", CLI_OWN(own, port), 1, 65535,
     .doc = "port on the loopback interface (default: a free one)"},
    {"seed", 0, CLI_TEXT, "TEXT", AT(wasi.seed), .doc = "the seed of the handler's random bytes, for tests (default: a fresh one for each request)"},
    {"time", 0, CLI_NUMBER, "SECONDS", AT(wasi.start_s), 1, DSDN_WASI_START_S_MAX,
     .doc = "where the handler's clock starts, in seconds since 1970 (default: the time of the request)"},
    {.name = NULL}};

static const struct cli_option exec_options[] = {
    {"force", 0, CLI_FLAG, NULL, AT(force), .doc = "publish input and arguments that seem to hold secrets, or submit a module that crashes in its trial"},
    {.name = NULL}};

static const struct cli_scope deploy_scopes[] = {
    {.options = "--public --private --name --refresh --yes --input " RUN_OPTIONS, .not_with = "--rollback"},
    {.options = "--on", .not_with = "--local"},
    {.options = NULL}};

static const struct cli_scope exec_scopes[] = {
    {.options = "--on", .not_with = "--local"},
    {.options = "--output --store-after --data", .not_with = "--no-wait"},
    {.options = "--group", .only_with = "--each"},
    {.options = "--no-wait --data --store --store-after --auction", .not_with = "--each"},
    {.options = NULL}};

#define OPTIONS_OF_RUN \
    max_cost_option, program_options, image_options, publisher_option, store_after_option, workload_options, data_folder_option, reserve_option, result_output_option

const struct cli_command deploy_command = {
    .name = "deploy",
    .most = CLI_ARGUMENTS_MAX,
    .usage = "deploy [FOLDER] [--public] [--name NAME]\n"
             "deploy FOLDER [--public | --private] [--fast] [-- ARGUMENT...]\n"
             "deploy --rollback NAME [--at WHEN]",
    .doc = "Builds a project and deploys it: a site, a Python or Node.js server, or a program, which then runs once.  The type is detected, or\n"
           "read from dsdn.yaml.  It is private unless --public, dsdn.yaml or your answer says otherwise.  A server rents two nodes for --days.\n"
           "Nodes see what they compute, so a private program runs on this machine unless you pass --private or --on.  A program\n"
           "takes the options of `dsdn run`, which runs a project without storing it.",
    .options = {deploy_options, node_options, OPTIONS_OF_RUN, gateway_option, days_option, space_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .scopes = deploy_scopes,
    .own = &own,
    .run = command_deploy,
};

const struct cli_command open_command = {
    .name = "open",
    .least = 1,
    .most = 1,
    .usage = "open DEPLOYMENT [--port N]",
    .doc = "Serves a deployed site and its handler on this machine, at a secret address that it prints, until it is interrupted.",
    .options = {open_options, space_option, NETWORK_OPTIONS},
    .own = &own,
    .run = command_open,
};

const struct cli_command exec_command = {
    .name = "exec",
    .least = 1,
    .most = CLI_ARGUMENTS_MAX,
    .usage = "exec SERVICE -- COMMAND [ARGUMENT...]\n"
             "exec DEPLOYMENT [--input FILE] [-- ARGUMENT...]\n"
             "exec DEPLOYMENT --each dsdn://BUCKET/FOLDER [--group N] -o dsdn://BUCKET/FOLDER",
    .doc = "Runs a command in a service, or a deployed program again with these arguments, and exits with its exit code.  A public batch or ai\n"
           "program runs on nodes, which makes the arguments and the input public.  Any other runs on this machine, unless you pass --private\n"
           "or --on.  A program takes the options of `dsdn run`; without --input it gets the deployed input.",
    .options = {exec_options, node_options, each_options, OPTIONS_OF_RUN, days_option, space_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .scopes = exec_scopes,
    .own = &own,
    .run = command_exec,
};
