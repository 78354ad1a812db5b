#include "client/dev/dev.h"

#include "log/io.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { OUTPUT_CAP = 8192, FILE_CAP = DEV_PATH_CAP + 64 };
#define COUNT(array) (sizeof(array) / sizeof *(array))

extern const char dev_run_script[]; /* made of scripts/dev-run.sh by the build */

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static const char *path_of(const char *dir, const char *name, char out[FILE_CAP])
{
    snprintf(out, FILE_CAP, "%s/%.60s", dir, name);
    return out;
}

int dev_locate(struct dev_network *n, struct dsdn_error *error)
{
    n->process_cnt = 0;
    if (!dev_directory(n->dir)) return dsdn_fail(error, DSDN_E_USAGE, "the path of DSDN_DEV or HOME is too long");
    if (!realpath("/proc/self/exe", n->bin)) return dsdn_fail_errno(error, errno, "finding this program");
    *strrchr(n->bin, '/') = 0;
    return DSDN_OK;
}

bool dev_exists(const struct dev_network *n)
{
    char path[FILE_CAP];
    return access(path_of(n->dir, "devnet.log", path), F_OK) == 0;
}

/* ---- the script ---- */

/* The daemons read many variables, and the user may have set some for a real network.  Only those of the script are passed on. */
static bool is_foreign_variable(const char *assignment)
{
    static const char *const kept[] = {"DSDN_BLOCK_MS=",   "DSDN_CAPACITY=",    "DSDN_IDLE_MS=",   "DSDN_MEMBERS=",
                                       "DSDN_NODE_COMPUTE", "DSDN_NODE_WATCH=", "DSDN_OPERATORS=", "DSDN_PARAMETERS=",
                                       "DSDN_PLAYGROUND=", "DSDN_PORTS=",       "DSDN_PROTOCOL=",  "DSDN_S3=",
                                       "DSDN_ECONOMY=",    "DSDN_NODE_SERVICE_OUTBOUND=", "DSDN_DATACENTER="};
    for (size_t i = 0; i < COUNT(kept); i++)
        if (begins_with(assignment, kept[i])) return false;
    return begins_with(assignment, "DSDN_") || begins_with(assignment, "DA_");
}

static void add_parameter(const char *name, const char *value)
{
    const char *given = getenv("DSDN_PARAMETERS");
    char *longer;
    if ((given && strstr(given, name)) || asprintf(&longer, "%s=%s %s", name, value, given ? given : "") < 0) return;
    setenv("DSDN_PARAMETERS", longer, 1);
    free(longer);
}

static _Noreturn void become_script(const struct dev_network *n, const char *command, int out, int err)
{
    static const char *const defaults[][2] = {{"DSDN_OPERATORS", "4"},    {"DSDN_NODE_COMPUTE", "8"}, {"DSDN_NODE_WATCH", "1"},
                                              {"DSDN_INGRESS_APPS", "1"}, {"DSDN_INGRESS_RATE", "0"}, {"DSDN_PLAYGROUND", "1"},
                                              {"DSDN_FUND_NODES", "1"},   {"DSDN_NODE_BID", "100"},   {"DSDN_NODE_OFFER_PRICE", "0.05"},
                                              {"DSDN_ECONOMY", "1"},      {"DSDN_ENV_FILE", "/dev/null"}, {"DSDN_DATACENTER", "1"},
                                              {"DSDN_NODE_COMPUTE_IMAGES", "1"}, {"DSDN_NODE_COMPUTE_MEMORY", "4096"}};
    char **kept = environ;
    for (char **at = environ; *at; at++)
        if (!is_foreign_variable(*at)) *kept++ = *at;
    *kept = NULL;
    for (size_t i = 0; i < COUNT(defaults); i++) setenv(defaults[i][0], defaults[i][1], 0);
    const char *images = getenv("DSDN_NODE_COMPUTE_IMAGES");
    if (images) setenv("DSDN_NODE_OFFER_IMAGES", images, 1);
    /* A pause of the network counts as up to ten minutes.  With the usual deadlines of a devnet, nodes could be slashed for it. */
    add_parameter("answer_ms", "3600000");
    add_parameter("liveness_timeout_ms", "86400000");
    setenv("DSDN_DEV", n->dir, 1);
    setenv("DSDN_BIN", n->bin, 1);
    if (dup2(out, STDOUT_FILENO) >= 0 && dup2(err, STDERR_FILENO) >= 0 && chdir("/") == 0)
        execlp("bash", "bash", "--norc", "-c", dev_run_script, "dev-run.sh", command, (char *)NULL);
    fprintf(stderr, "cannot run bash: %s\n", strerror(errno));
    _exit(127);
}

static void read_back(int fd, char out[OUTPUT_CAP])
{
    ssize_t len = pread(fd, out, OUTPUT_CAP - 1, 0);
    while (len > 0 && out[len - 1] == '\n') len--;
    out[len > 0 ? len : 0] = 0;
}

/* The script says what failed in its first line.  The end of a log may follow, whose last line has the cause. */
static int script_failed(int err, struct dsdn_error *error)
{
    char text[OUTPUT_CAP];
    read_back(err, text);
    const char *last = strrchr(text, '\n');
    if (!*text) return dsdn_fail(error, DSDN_E_IO, "the script that manages the development network was interrupted");
    return dsdn_fail(error, DSDN_E_IO, "%.*s%s%s", (int)strcspn(text, "\n"), text, last ? " " : "", last ? last + 1 : "");
}

static int run_script(const struct dev_network *n, const char *command, char output[OUTPUT_CAP], struct dsdn_error *error)
{
    int out = memfd_create("out", MFD_CLOEXEC), err = memfd_create("err", MFD_CLOEXEC), status = -1;
    pid_t pid = out < 0 || err < 0 ? -1 : fork();
    if (pid == 0) become_script(n, command, out, err);
    int rc = pid < 0 ? dsdn_fail_errno(error, errno, "starting bash") : DSDN_OK;
    while (!rc && waitpid(pid, &status, 0) < 0 && errno == EINTR) {}
    if (!rc && status != 0) rc = script_failed(err, error);
    if (!rc && output) read_back(out, output);
    if (out >= 0) close(out);
    if (err >= 0) close(err);
    return rc;
}

/* ---- start and stop ---- */

/* Commands that start or stop processes take turns. */
static int lock(const struct dev_network *n, int *fd, struct dsdn_error *error)
{
    int rc = dsdn_io_open(&dsdn_io_system, n->dir, O_RDONLY | O_DIRECTORY, 0, fd, error);
    return !rc && flock(*fd, LOCK_EX) != 0 ? dsdn_fail_errno(error, errno, "locking %s", n->dir) : rc;
}

static bool is_empty(const char *path)
{
    DIR *dir = opendir(path);
    unsigned entries = 0;
    if (!dir) return false;
    while (entries <= 2 && (errno = 0, readdir(dir))) entries++;
    const bool is_whole = !errno;
    closedir(dir);
    return is_whole && entries <= 2;
}

static int check_programs(const struct dev_network *n, struct dsdn_error *error)
{
    static const char *const programs[] = {"dsdn-devnet", "dsdn-coordinator", "dsdn-node", "dsdn-ingress"};
    char path[FILE_CAP];
    for (size_t i = 0; i < COUNT(programs); i++)
        if (access(path_of(n->bin, programs[i], path), X_OK) != 0)
            return dsdn_fail(error, DSDN_E_NOT_FOUND,
                             "the development network needs %s beside dsdn, in %.120s; the portable archive has no servers, so install the package or build them",
                             programs[i], n->bin);
    return DSDN_OK;
}

int dev_start(const struct dev_network *n, struct dsdn_error *error)
{
    int fd = -1, rc = check_programs(n, error);
    if (!rc && mkdir(n->dir, 0700) != 0 && errno != EEXIST) rc = dsdn_fail_errno(error, errno, "creating the directory %s", n->dir);
    if (!rc) rc = lock(n, &fd, error);
    /* The network's files must not replace any of the user's. */
    if (!rc && !dev_exists(n) && !is_empty(n->dir))
        rc = dsdn_fail(error, DSDN_E_EXISTS, "%.200s is not empty and is not a development network; set DSDN_DEV to another directory", n->dir);
    if (!rc) {
        bool was_running = dev_is_running(n->dir);
        rc = run_script(n, "start", NULL, error);
        if (rc && !was_running) (void)run_script(n, "stop", NULL, NULL);
    }
    if (fd >= 0) close(fd);
    return rc;
}

int dev_stop(const struct dev_network *n, bool erase, struct dsdn_error *error)
{
    if (!dev_exists(n)) return DSDN_OK;
    int fd = -1, rc = lock(n, &fd, error);
    if (!rc) rc = run_script(n, erase ? "clean" : "stop", NULL, error);
    if (fd >= 0) close(fd);
    return rc;
}

/* ---- what is running ---- */

int dev_inspect(struct dev_network *n, struct dsdn_error *error)
{
    char output[OUTPUT_CAP] = "", *rest = NULL;
    int rc = dev_exists(n) ? run_script(n, "status", output, error) : DSDN_OK;
    n->process_cnt = 0;
    for (char *line = strtok_r(output, "\n", &rest); line && n->process_cnt < DEV_PROCESSES_MAX; line = strtok_r(NULL, "\n", &rest)) {
        struct dev_process *p = &n->processes[n->process_cnt++];
        char verb[8] = "";
        *p = (struct dev_process){.running = false};
        p->running = sscanf(line, "%31s %7s %159[^\n]", p->name, verb, p->text) >= 2 && strcmp(verb, "runs") == 0;
        if (!p->running) *p->text = 0;
        /* Sites are subdomains of the gateway's host, so that must be a name. */
        unsigned port;
        if (strcmp(p->name, "gateway") == 0 && sscanf(p->text, "http://127.0.0.1:%5u", &port) == 1)
            snprintf(p->text, sizeof p->text, "http://localhost:%u", port);
    }
    return rc;
}

const char *dev_url(const struct dev_network *n, const char *name)
{
    for (const struct dev_process *p = n->processes; p < n->processes + n->process_cnt; p++)
        if (strcmp(p->name, name) == 0 && begins_with(p->text, "http://")) return p->text;
    return NULL;
}

char *dev_ticket(const struct dev_network *n)
{
    char path[FILE_CAP], *ticket = NULL;
    size_t cap = 0;
    FILE *file = fopen(path_of(n->dir, "ticket", path), "re");
    if (!file) return NULL;
    bool found = getline(&ticket, &cap, file) > 1;
    fclose(file);
    if (found) return ticket[strcspn(ticket, "\n")] = 0, ticket;
    free(ticket);
    return NULL;
}

/* ---- the environment of a shell ---- */

static void set_variable(const char *name, const char *value)
{
    if (value)
        setenv(name, value, 1);
    else
        unsetenv(name);
}

/* s3.env has lines of the form export NAME=VALUE, where the value may be in single quotes. */
static void set_aws_variables(const struct dev_network *n)
{
    static const char *const overriding[] = {"AWS_PROFILE", "AWS_SESSION_TOKEN", "AWS_ENDPOINT_URL_S3"};
    char path[FILE_CAP], name[64], value[256];
    FILE *file = fopen(path_of(n->dir, "s3.env", path), "re");
    if (!file) return;
    for (size_t i = 0; i < COUNT(overriding); i++) unsetenv(overriding[i]);
    while (fscanf(file, " export %63[A-Z_]=%255s", name, value) == 2) {
        char *text = value + (*value == '\'');
        text[strcspn(text, "'")] = 0;
        setenv(name, text, 1);
    }
    fclose(file);
}

/* A directory that is already there keeps its place: /usr/bin in front would hide the user's own tools. */
static void add_to_path(const char *dir)
{
    const char *path = getenv("PATH");
    char *longer;
    if (!path) path = "/usr/local/bin:/usr/bin:/bin";
    for (const char *at = path; *at; at += *at == ':') {
        size_t len = strcspn(at, ":");
        if (len == strlen(dir) && memcmp(at, dir, len) == 0) return;
        at += len;
    }
    if (asprintf(&longer, "%s:%s", dir, path) < 0) return;
    setenv("PATH", longer, 1);
    free(longer);
}

int dev_enter(struct dev_network *n, struct dsdn_error *error)
{
    static const char *const of_other_networks[] = {"DSDN_JOIN",       "DSDN_PUBLIC_DA", "DSDN_FALLBACK", "DSDN_TRUSTED_HEADER",
                                                    "DSDN_TOKEN_FILE", "DSDN_S3_DATA",   "DA_AUTH_TOKEN", "DSDN_GENESIS",
                                                    "DSDN_IMAGE_PUBLISHER", "DSDN_HISTORY_FROM"};
    char path[FILE_CAP];
    int rc = dev_inspect(n, error);
    if (rc) return rc;
    if (!dev_url(n, "coordinator") || !dev_url(n, "devnet"))
        return dsdn_fail(error, DSDN_E_AGAIN, DEV_NOT_RUNNING);
    for (size_t i = 0; i < COUNT(of_other_networks); i++) unsetenv(of_other_networks[i]);
    set_variable("DSDN_ENV_FILE", "/dev/null"); /* a project's .env may name another network */
    set_variable("DSDN_DEV", n->dir);
    set_variable("DSDN_HOME", path_of(n->dir, "user", path));
    set_variable("DSDN_DA", dev_url(n, "devnet"));
    set_variable("DSDN_COORDINATOR_URL", dev_url(n, "coordinator"));
    set_variable("DSDN_GATEWAY_URL", dev_url(n, "gateway"));
    set_variable("DSDN_S3_ENDPOINT", dev_url(n, "s3"));
    set_variable("DSDN_VALIDATOR_KEY", dev_url(n, "validator-1") ? path_of(n->dir, "validator-1/key", path) : NULL);
    set_aws_variables(n);
    add_to_path(n->bin);
    return DSDN_OK;
}
