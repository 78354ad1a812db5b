#include "client/subprocess.h"

#include "client/agent.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

enum { POLL_MS = 100, LAST_READS = 64 };

/* The result is for free(), and borrows its strings. */
static char **merge_environment(const char *const *added)
{
    size_t own = 0, cnt = 0;
    while (environ && environ[own]) own++;
    while (added && added[cnt]) cnt++;
    char **all = calloc(own + cnt + 1, sizeof *all);
    if (!all) return NULL;
    size_t len = cnt;
    for (size_t i = 0; i < cnt; i++) all[i] = (char *)added[i];
    for (size_t i = 0; i < own; i++) {
        bool replaced = false;
        for (size_t j = 0; j < cnt; j++)
            replaced |= strncmp(environ[i], added[j], strcspn(added[j], "=") + 1) == 0;
        if (!replaced) all[len++] = environ[i];
    }
    return all;
}

/* Returns an errno value. */
static int spawn(const struct subprocess *tool, int output, int messages, pid_t *pid)
{
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t defaults, none;
    char **environment = merge_environment(tool->environment);
    if (!environment) return ENOMEM;
    sigemptyset(&none);
    sigemptyset(&defaults);
    sigaddset(&defaults, SIGPIPE);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigdefault(&attributes, &defaults);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK);
    posix_spawn_file_actions_init(&actions);
    int number = posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    if (!number) number = posix_spawn_file_actions_adddup2(&actions, messages, STDERR_FILENO);
    if (!number) number = posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    if (!number) number = posix_spawn_file_actions_addchdir_np(&actions, tool->folder);
    if (!number)
        number = posix_spawnp(pid, *tool->arguments, &actions, &attributes, (char *const *)tool->arguments,
                              environment);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    free(environment);
    return number;
}

/* Reads both pipes until the tool has ended.  A process that it leaves behind may keep them open. */
static int collect(const struct dsdn_options *o, const struct subprocess *tool, pid_t pid,
                   struct pollfd pipes[2], int *status, struct dsdn_error *error)
{
    struct dsdn_text *texts[2] = {tool->output ? tool->output : tool->messages, tool->messages};
    bool ended = false;
    int rc = DSDN_OK;
    for (int last_reads = LAST_READS; last_reads; last_reads -= ended) {
        int ready = poll(pipes, 2, ended || (tool->is_served && !rc) ? 0 : pipes[0].fd < 0 && pipes[1].fd < 0 ? 1 : POLL_MS);
        for (int i = 0; i < 2 && ready > 0; i++) {
            char piece[16 << 10];
            ssize_t len = pipes[i].revents ? read(pipes[i].fd, piece, sizeof piece) : -1;
            if (len > 0) dsdn_text_put(texts[i], piece, (size_t)len);
            const bool has_failed = len < 0 && pipes[i].revents && errno != EINTR;
            if (has_failed && !rc) {
                rc = dsdn_fail_errno(error, errno, "reading the output of %.200s", *tool->arguments);
                if (!ended) (void)kill(pid, SIGKILL);
            }
            if (len == 0 || has_failed) pipes[i].fd = -1;
        }
        if (ended && ready <= 0) break;
        pid_t found = ended ? pid : waitpid(pid, status, WNOHANG);
        if (found < 0 && errno != EINTR) return dsdn_fail_errno(error, errno, "waiting for the build");
        ended = found == pid;
        if (rc) continue;
        if (o->cancelled && o->cancelled(o->self)) rc = dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped");
        if (!rc && tool->watch) rc = tool->watch(tool->self, pid, error);
        if (rc && !ended) (void)kill(pid, tool->is_served ? SIGKILL : SIGTERM);
    }
    return rc;
}

int subprocess_run(const struct dsdn_options *o, const struct subprocess *tool, int *status,
                   struct dsdn_error *error)
{
    int output[2] = {-1, -1}, messages[2] = {-1, -1};
    pid_t pid = 0;
    int number = pipe2(output, O_CLOEXEC) || pipe2(messages, O_CLOEXEC)
                     ? errno
                     : spawn(tool, tool->output ? output[1] : messages[1], messages[1], &pid);
    int rc = number ? dsdn_fail_errno(error, number, "starting %.200s", *tool->arguments) : DSDN_OK;
    if (output[1] >= 0) close(output[1]);
    if (messages[1] >= 0) close(messages[1]);
    if (!rc)
        rc = collect(o, tool, pid, (struct pollfd[]){{output[0], POLLIN, 0}, {messages[0], POLLIN, 0}},
                     status, error);
    if (output[0] >= 0) close(output[0]);
    if (messages[0] >= 0) close(messages[0]);
    return rc;
}

void subprocess_pass_on(const struct dsdn_options *o, enum dsdn_notice_level level, char *messages)
{
    for (char *line; (line = strsep(&messages, "\n"));) {
        for (char *tab = line; (tab = strchr(tab, '\t'));) *tab = ' ';
        if (*line) client_notice(o, level, "%s", line);
    }
}
