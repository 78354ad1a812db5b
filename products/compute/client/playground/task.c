#include "products/compute/client/playground/task.h"

#include "products/compute/client/deploy/project.h"
#include "client/describe.h"
#include "client/explain.h"
#include "log/io.h"
#include "roles/work/queries.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    TASK_SECONDS = 300,
    TASK_STEPS = 1000000000,
    RECEIPT_POLLS = 300,
    RECEIPT_POLL_MS = 200,
    SHOWN_MAX = 256 << 10, /* bytes of the output */
    EVENT_MAX = 16 << 20,
    PIPE_BYTES = 1 << 20,
    PATH_CAP = 4200
};

/* Everything above task_start runs in the child process. */
static int output = -1;
static struct dsdn_text event;

static void kill_group(int number)
{
    (void)number;
    kill(0, SIGKILL);
}

/* ---- events ---- */

static struct dsdn_text *event_begin(const char *kind)
{
    dsdn_text_init(&event, EVENT_MAX, 0);
    dsdn_text_open(&event, '{');
    dsdn_text_key(&event, kind);
    return &event;
}

static void event_send(void)
{
    dsdn_text_close(&event, '}');
    dsdn_text_line(&event);
    if (event.failed || write(output, event.bytes, event.len) != (ssize_t)event.len) _exit(1);
    dsdn_text_free(&event);
}

static void send_text(const char *kind, const char *text)
{
    dsdn_text_string(event_begin(kind), text);
    event_send();
}

static void send_error(const struct dsdn_error *error)
{
    dsdn_text_open(event_begin("error"), '{');
    client_explain_error(&event, error, true);
    dsdn_text_close(&event, '}');
    event_send();
}

static void on_compiler_line(void *self, enum dsdn_notice_level level, const char *line)
{
    const bool *compiling = self;
    (void)level;
    if (*compiling) send_text("compiler", line);
}

static void send_result(const uint8_t workload[32], const struct dsdn_result *result)
{
    dsdn_text_open(event_begin("result"), '{');
    client_describe_result(&event, result);
    client_describe_bytes(&event, "output", result->output, result->output_len < SHOWN_MAX ? result->output_len : SHOWN_MAX);
    client_describe_id(&event, "workload", workload);
    dsdn_text_close(&event, '}');
    event_send();
}

/* ---- a program ---- */

static int write_text(const char *dir, const char *name, const char *text, struct dsdn_error *error)
{
    char path[PATH_CAP + 32];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    return dsdn_io_write_file(&dsdn_io_system, path, text, strlen(text), error);
}

/* The program becomes a project, and is built as `dsdn deploy` would.  Each language keeps its folder, which has the compiler's cache. */
static int compile(const struct dsdn *client, const char *dir, const struct task_program *program, struct project *project,
                   struct dsdn_error *error)
{
    const struct language *language = program->language;
    if (mkdir(dir, 0700) != 0 && errno != EEXIST) return dsdn_fail_errno(error, errno, "creating the directory %s", dir);
    int rc = write_text(dir, language->source_file, program->source, error);
    if (!rc && language->manifest) rc = write_text(dir, language->manifest_file, language->manifest, error);
    if (!rc) rc = project_open(project, client, dir, error);
    return rc ? rc : project_compile(project, error);
}

static bool lacks_receipt(const struct dsdn *client, const uint8_t workload[32])
{
    const struct dsdn_state *state = follower_state(&client->follower);
    uint32_t row = dsdn_workload_find(state, workload);
    return row != DSDN_NO_ROW && dsdn_zero32(dsdn_workload_at(state, row)->receipt);
}

/* The cost is in the receipt, which may reach the log after the result. */
static void send_cost(struct dsdn *client, const uint8_t workload[32])
{
    for (int i = 0; i < RECEIPT_POLLS && lacks_receipt(client, workload); i++)
        if (dsdn_poll(client, RECEIPT_POLL_MS, NULL)) return;
    dsdn_text_open(event_begin("workload"), '{');
    (void)client_describe_workload(&event, client, workload);
    dsdn_text_close(&event, '}');
    event_send();
}

static int run_on_network(struct dsdn *client, const struct task_program *program, const struct project *project, struct dsdn_error *error)
{
    const struct dsdn_run_options run = {.struct_size = sizeof run,
                                         .program = "playground.wasm",
                                         .program_bytes = project->program,
                                         .program_len = project->program_len,
                                         .input_bytes = program->input,
                                         .input_len = strlen(program->input),
                                         .arguments = program->arguments,
                                         .argument_cnt = program->argument_cnt,
                                         .steps = TASK_STEPS,
                                         .is_public = true /* on a development network */};
    struct dsdn_result *result = NULL;
    uint8_t workload[32];
    send_text("stage", "submitting");
    int rc = dsdn_run_workload(client, &run, workload, error);
    if (!rc) send_text("stage", "running");
    if (!rc) rc = dsdn_get_result(client, workload, false, &result, error);
    if (!rc) send_result(workload, result);
    if (!rc) send_cost(client, workload);
    dsdn_free_result(result);
    return rc;
}

static void on_time_limit(int number)
{
    static const char line[] = "\n{\"error\":{\"code\":\"INTERRUPTED\",\"cause\":\"the playground's time limit has passed\"}}\n";
    ssize_t written = write(output, line, sizeof line - 1);
    (void)written;
    kill_group(number);
}

static void run_program(const struct playground_options *o, const struct task_program *program)
{
    bool compiling = true;
    const struct dsdn_options options = {
        .struct_size = sizeof options, .home = o->home, .timeout_s = TASK_SECONDS / 2, .self = &compiling, .notice = on_compiler_line};
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct project project = {.client = NULL};
    struct dsdn *client;
    char dir[PATH_CAP];
    snprintf(dir, sizeof dir, "%s/%s", o->data, program->language->id);
    setenv("TMPDIR", o->data, 1); /* for what a killed compiler leaves behind */
    signal(SIGALRM, on_time_limit);
    send_text("stage", "building");
    int rc = dsdn_open(&options, &client, &error);
    if (!rc) rc = compile(client, dir, program, &project, &error);
    compiling = false;
    if (!rc) rc = run_on_network(client, program, &project, &error);
    if (rc) send_error(&error);
    if (project.client) project_close(&project);
    dsdn_close(client);
}

/* ---- the log ---- */

static bool export_log(const struct playground_options *o)
{
    char replay[PATH_CAP], archive[PATH_CAP];
    int status = -1;
    snprintf(replay, sizeof replay, "%s/dsdn-replay", o->bin);
    snprintf(archive, sizeof archive, "%s/log.dsdn", o->data);
    pid_t pid = fork();
    if (pid == 0) {
        execl(replay, replay, "export", o->log, "-o", archive, "--force", "--quiet", (char *)NULL);
        _exit(127);
    }
    int fd = pid > 0 && waitpid(pid, &status, 0) == pid && status == 0 ? open(archive, O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0) return false;
    unlink(archive);
    ssize_t sent;
    while ((sent = sendfile(output, fd, NULL, PIPE_BYTES)) > 0) {}
    close(fd);
    return sent == 0;
}

/* ---- the process ---- */

/* The limits stop accidents, such as an #include of /dev/zero. */
static bool confine(pid_t server)
{
    const struct rlimit memory = {4ull << 30, 4ull << 30}, file = {1ull << 30, 1ull << 30};
    if (setpgid(0, 0) != 0) return false;
    signal(SIGINT, kill_group);
    signal(SIGTERM, kill_group);
    signal(SIGHUP, kill_group);
    signal(SIGALRM, kill_group);
    alarm(TASK_SECONDS);
    (void)setrlimit(RLIMIT_DATA, &memory); /* fails if a limit is lower already */
    (void)setrlimit(RLIMIT_FSIZE, &file);
    return prctl(PR_SET_PDEATHSIG, SIGTERM) == 0 && getppid() == server;
}

static _Noreturn void be_task(pid_t server, const struct playground_options *o, const struct task_program *program)
{
    if (!confine(server)) _exit(1);
    if (!program) _exit(export_log(o) ? 0 : 1);
    run_program(o, program);
    _exit(0);
}

int task_start(struct task *task, const struct playground_options *options, const struct task_program *program, struct dsdn_error *error)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) return dsdn_fail_errno(error, errno, "creating a pipe");
    (void)fcntl(ends[0], F_SETFL, O_NONBLOCK);
    (void)fcntl(ends[0], F_SETPIPE_SZ, PIPE_BYTES);
    pid_t server = getpid(), pid = fork();
    if (pid == 0) {
        close(ends[0]);
        output = ends[1];
        be_task(server, options, program);
    }
    int rc = pid < 0 ? dsdn_fail_errno(error, errno, "starting a process") : DSDN_OK;
    close(ends[1]);
    if (rc) {
        close(ends[0]);
        return rc;
    }
    (void)setpgid(pid, pid); /* the child does this too, but may be killed before it gets there */
    *task = (struct task){.pid = pid, .output = ends[0], .exports_log = !program};
    return DSDN_OK;
}

bool task_end(struct task *task)
{
    int status = 0;
    if (!task->pid) return true;
    kill(-task->pid, SIGKILL);
    while (waitpid(task->pid, &status, 0) < 0 && errno == EINTR) {}
    close(task->output);
    task->pid = 0;
    /* A run reports its time limit in its output before it is killed.  An archive would just be cut short. */
    return WIFEXITED(status) ? WEXITSTATUS(status) == 0 : !task->exports_log;
}
