/* dev.c: `dsdn dev`, and the use of the development network by other commands. */
#include "apps/dsdn/answer.h"
#include "apps/dsdn/session.h"

#include "client/dev/dev.h"
#include "products/compute/client/playground/playground.h"
#include "log/system/env_file.h"
#include "log/typed.h"
#include "net/clock.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { OVERVIEW_LINES = 5, FOLLOW_MS = 200 };

static struct dev_network network;

/* ---- other commands ---- */

static struct dsdn_error entering = DSDN_ERROR_INIT;

bool dev_take_prefix(int argc, char **argv)
{
    if (argc < 3 || strcmp(argv[1], "dev") != 0 || strcmp(argv[2], "deploy") != 0) return false;
    if (!dev_locate(&network, &entering)) (void)dev_enter(&network, &entering);
    argv[1] = argv[0];
    return true;
}

int dev_choose_home(struct options *o, struct dsdn_error *error)
{
    static char home[DEV_PATH_CAP];
    char path[DEV_PATH_CAP + 16];
    struct env_file *settings;
    if (entering.code) return client_fail(error, &entering);
    if (o->home || o->coordinator || o->da || o->local || !dev_default_home(home, sizeof home)) return DSDN_OK;
    o->home = home;
    fprintf(stderr, "%s\n", spoken("using the development network, because no other network has been joined"));
    /* The options were completed before this home was known.  The client reads its other settings itself. */
    snprintf(path, sizeof path, "%s/network", home);
    int rc = env_file_load(path, &settings, error);
    if (!rc && !o->ingress) o->ingress = env_file_value(settings, "DSDN_GATEWAY_URL");
    return rc;
}

/* ---- start, status, stop ---- */

static void tell_address(const char *key, const char *line, const char *process)
{
    const char *url = dev_url(&network, process);
    client_describe_name(answer_details(), key, url);
    if (url && line) say_line(line, url);
}

static void tell_ticket(bool printed)
{
    char *ticket = dev_ticket(&network);
    client_describe_name(answer_details(), "ticket", ticket);
    if (printed && ticket) say_line(spoken("  ticket      %s"), ticket);
    if (printed && !ticket && !getenv("DSDN_ECONOMY"))
        fprintf(stderr, "%s\n", spoken("this network has no validators, faucet or ticket; a new one has them if dsdn-validator is installed"));
    free(ticket);
}

static void tell_network(bool printed)
{
    client_describe_name(answer_details(), "directory", network.dir);
    tell_address("playground", printed ? spoken("  playground  %s") : NULL, "playground");
    tell_address("coordinator", printed ? spoken("  dashboard   %s") : NULL, "coordinator");
    tell_address("gateway", printed ? spoken("  gateway     %s") : NULL, "gateway");
    tell_address("s3", printed ? "  S3          %s" : NULL, "s3");
    tell_address("da", NULL, "devnet");
    tell_ticket(printed);
    answer_list("processes");
    for (const struct dev_process *p = network.processes; p < network.processes + network.process_cnt; p++) {
        struct dsdn_text *t = answer_item("processes");
        dsdn_text_member_string(t, "name", p->name);
        client_describe_bool(t, "running", p->running);
    }
}

static int start(const struct options *o, struct dsdn_error *error)
{
    char home[DEV_PATH_CAP];
    if (!dev_is_running(network.dir)) fprintf(stderr, "%s\n", spoken("starting the development network"));
    int rc = dev_start(&network, error);
    if (!rc) rc = dev_inspect(&network, error);
    if (rc) return rc;
    say_line("%s\n", spoken("The development network is running.  Its tokens have no value."));
    tell_network(true);
    putchar('\n');
    bool is_default = !o->home && dev_default_home(home, sizeof home);
    client_describe_bool(answer_details(), "is_default", is_default);
    say_line("%s", is_default ? spoken("`dsdn deploy .` and the other commands now use it.  `dsdn dev stop` stops it.")
                              : spoken("Use it with `dsdn dev deploy` or `dsdn dev shell`; other commands keep their network.  `dsdn dev stop` stops it."));
    return DSDN_OK;
}

static int status(struct dsdn_error *error)
{
    uint32_t running = 0;
    int rc = dev_inspect(&network, error);
    if (rc) return rc;
    for (uint32_t i = 0; i < network.process_cnt; i++) running += network.processes[i].running;
    tell_network(false);
    if (!running) return dsdn_fail(error, DSDN_E_AGAIN, DEV_NOT_RUNNING);
    for (const struct dev_process *p = network.processes; p < network.processes + network.process_cnt; p++)
        say_line("%-14s %s", p->name, p->running ? p->text : spoken("not running"));
    if (running == network.process_cnt) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "some processes are not running; `dsdn dev logs` shows why, and `dsdn dev start` restarts them");
}

static int stop(bool erase, struct dsdn_error *error)
{
    bool existed = dev_exists(&network);
    int rc = dev_stop(&network, erase, error);
    if (rc) return rc;
    client_describe_name(answer_details(), "directory", network.dir);
    client_describe_bool(answer_details(), "removed", existed && erase);
    say_line(!existed ? spoken("There is no development network in %s.")
             : erase  ? spoken("The development network in %s is removed.")
                      : spoken("The development network is stopped.  Its data stays in %s until `dsdn dev clean`."),
             network.dir);
    if (existed && erase && access(network.dir, F_OK) == 0)
        fprintf(stderr, "%s\n", spoken("the directory is kept, because it has files that the network did not create"));
    return DSDN_OK;
}

/* ---- logs ---- */

/* Prints the last `lines` of a process's log, each after the process's name; 0: the whole log as it is.
 * When following, *position is where the previous call has ended, and a line is printed once it is complete. */
static int print_log(const char *name, uint64_t lines, off_t *position, struct dsdn_error *error)
{
    char path[DEV_PATH_CAP + 64], *line = NULL;
    size_t cap = 0;
    uint64_t total = 0;
    struct stat about;
    snprintf(path, sizeof path, "%s/%.32s.log", network.dir, name);
    FILE *file = fopen(path, "re");
    if (!file) return errno == ENOENT ? DSDN_OK : dsdn_fail_errno(error, errno, "reading %s", path);
    off_t from = position && fstat(fileno(file), &about) == 0 && *position <= about.st_size ? *position : 0;
    while (lines && !from && getline(&line, &cap, file) > 0) total++;
    int rc = fseeko(file, from, SEEK_SET) == 0 ? DSDN_OK : dsdn_fail_errno(error, errno, "reading %s", path);
    for (uint64_t at = 0; !rc && getline(&line, &cap, file) > 0 && !(position && feof(file)); at++) {
        if (position) *position = ftello(file);
        if (at + lines < total) continue;
        line[dsdn_shown(line, strcspn(line, "\n"))] = 0;
        if (lines) printf("%-14s ", name);
        puts(line);
        if (!answer_is_json()) continue;
        struct dsdn_text *t = answer_item("lines");
        dsdn_text_member_string(t, "process", name);
        dsdn_text_member_string(t, "text", line);
    }
    free(line);
    fclose(file);
    return rc;
}

/* `name` NULL: of all processes. */
static int print_logs(const char *name, bool follow, struct dsdn_error *error)
{
    off_t positions[DEV_PROCESSES_MAX] = {0};
    int rc = DSDN_OK;
    if (follow && answer_is_json()) return dsdn_fail(error, DSDN_E_USAGE, "--follow has no JSON form for the log of a process");
    answer_list("lines");
    for (;; clock_sleep(FOLLOW_MS)) {
        for (uint32_t i = 0; !rc && i < network.process_cnt; i++)
            if (!name || strcmp(name, network.processes[i].name) == 0)
                rc = print_log(network.processes[i].name, name ? 0 : OVERVIEW_LINES, follow ? &positions[i] : NULL, error);
        if (rc || !follow || !dev_exists(&network)) return rc;
        if (fflush(stdout) != 0) return dsdn_fail_errno(error, errno, "writing to standard output");
    }
}

/* A name that no process has is that of a deployment or a workload. */
static int logs(struct options *o, const char *name, struct dsdn_error *error)
{
    static struct cli_arguments arguments = {.cnt = 1};
    int rc = dev_inspect(&network, error);
    if (!rc && !network.process_cnt) rc = dsdn_fail(error, DSDN_E_AGAIN, DEV_NOT_RUNNING);
    for (uint32_t i = 0; !rc && i < network.process_cnt; i++)
        if (!name || strcmp(name, network.processes[i].name) == 0) return print_logs(name, o->follow, error);
    if (!rc) rc = dev_enter(&network, error);
    if (rc) return rc;
    o->home = getenv("DSDN_HOME");
    o->ingress = dev_url(&network, "gateway");
    arguments.items[0] = name;
    return logs_command.run(o, &arguments, error);
}

/* ---- shell ---- */

static int shell(const char *const *command, uint32_t cnt, struct dsdn_error *error)
{
    static char *argv[CLI_ARGUMENTS_MAX];
    static char usual[] = "/bin/sh";
    if (answer_is_json()) return dsdn_fail(error, DSDN_E_USAGE, "`dev shell` has no JSON form; `dsdn dev status --json` gives the addresses");
    int rc = dev_enter(&network, error);
    if (rc) return rc;
    memcpy(argv, command, cnt * sizeof *argv);
    if (!cnt) {
        argv[0] = getenv("SHELL");
        if (!argv[0] || !*argv[0]) argv[0] = usual;
        if (isatty(STDIN_FILENO)) fprintf(stderr, "%s\n", spoken("this shell uses the development network; leave it with `exit`"));
    }
    execvp(argv[0], argv);
    return dsdn_fail_errno(error, errno, "running %s", argv[0]);
}

/* ---- the playground ---- */

static void on_playground_ready(const char *url)
{
    printf("{\"url\":\"%s\"}\n", url);
    fflush(stdout);
}

/* `dev playground DIR PORT` is how dev-run.sh starts it.  Like the daemons, it prints a line of JSON once it is listening. */
static int playground(const char *data, const char *port_text, struct dsdn_error *error)
{
    char home[DEV_PATH_CAP + 32], log[DEV_PATH_CAP + 32];
    uint64_t port;
    if (!cli_number(port_text, &port) || port > UINT16_MAX) return dsdn_fail(error, DSDN_E_USAGE, "\"%.40s\" is not a port", port_text);
    snprintf(home, sizeof home, "%s/user", network.dir);
    snprintf(log, sizeof log, "%s/coordinator/log", network.dir);
    const struct playground_options options = {
        .home = home, .data = data, .log = log, .bin = network.bin, .port = (uint16_t)port, .ready = on_playground_ready};
    return playground_serve(&options, error);
}

static int command_dev(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *verb = arguments->items[0];
    uint32_t extra = arguments->cnt - 1;
    int rc = dev_locate(&network, error);
    if (rc) return rc;
    if (strcmp(verb, "logs") != 0 && (rc = refuse_unused("--follow", "`dev logs`", error))) return rc;
    if (strcmp(verb, "shell") == 0) return shell(arguments->items + 1, extra, error);
    if (strcmp(verb, "logs") == 0 && extra <= 1) return logs(options, extra ? arguments->items[1] : NULL, error);
    if (strcmp(verb, "start") == 0 && !extra) return start(options, error);
    if (strcmp(verb, "status") == 0 && !extra) return status(error);
    if (strcmp(verb, "stop") == 0 && !extra) return stop(false, error);
    if (strcmp(verb, "clean") == 0 && !extra) return stop(true, error);
    if (strcmp(verb, "playground") == 0 && extra == 2) return playground(arguments->items[1], arguments->items[2], error);
    if (strcmp(verb, "deploy") == 0) return dsdn_fail(error, DSDN_E_USAGE, "options must come after `dev deploy`");
    return dsdn_fail(error, DSDN_E_USAGE, "expected dev start, status, stop, clean, deploy [FOLDER], logs [NAME] or shell [-- COMMAND]");
}

/* ---- the command line ---- */

const struct cli_command dev_command = {
    .name = "dev",
    .least = 1,
    .most = CLI_ARGUMENTS_MAX,
    .usage = "dev start|status|stop|clean\n"
             "dev deploy [FOLDER]\n"
             "dev logs [NAME]\n"
             "dev shell [-- COMMAND...]",
    .doc = "Runs a whole network on this machine, with a playground and a user who has test tokens.  Its data is in ~/.dsdn-dev (DSDN_DEV)\n"
           "until `clean`.  Other commands use it if no other network has been joined.  `dev deploy`, which takes the options of `deploy`,\n"
           "and `dev shell` always do.  `dev logs` prints the log of one of its processes, deployments or workloads.",
    .options = {follow_option},
    .run = command_dev,
};
