/* program.c: the RUN stream, which keeps the program running. */
#include "products/compute/guest/service/service.h"

#include "products/compute/guest/kept/kept.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>

enum {
    BACKOFF_MIN_MS = 250,
    BACKOFF_MAX_MS = 30000,
    STABLE_MS = 60000, /* a run of this length resets the back-off */
    EAGER_MS = 10000,  /* so long the port is sought at every tick */
    SEARCH_MS = 1000,
    REVIEW_MS = 10000, /* of a port other than $PORT; a search reads all sockets of the machine */
    WARNING_MS = 60000,
    NOTE_CAP = 600
};

enum phase { CONFIGURING, RUNNING, WAITING, STOPPING, STOPPED };

struct program {
    struct service *s;
    struct records records;
    enum phase phase;
    pid_t pid; /* 0: it has ended */
    int log[2];
    int64_t started_ms, backoff_ms, search_ms, warning_ms;
    int64_t due_ms;                /* of the restart, or of SIGKILL */
    enum dsdn_guest_ending broken; /* the limit for which it was killed */
    struct port_search search;
};

struct dsdn_guest_exit exit_of_status(int status)
{
    if (WIFSIGNALED(status))
        return (struct dsdn_guest_exit){DSDN_GUEST_KILLED, 128 + (uint32_t)WTERMSIG(status)};
    return (struct dsdn_guest_exit){DSDN_GUEST_EXITED, (uint32_t)WEXITSTATUS(status)};
}

struct dsdn_guest_exit exit_of_start(enum dsdn_guest_ending ending)
{
    return (struct dsdn_guest_exit){ending, ending == DSDN_GUEST_NOT_FOUND ? 127 : 126};
}

const char *failure_of_start(enum dsdn_guest_ending ending)
{
    return ending == DSDN_GUEST_NOT_FOUND ? "command not found" : strerror(errno);
}

__attribute__((format(printf, 2, 3))) static void note(struct program *p, const char *format, ...)
{
    char text[NOTE_CAP], line[sizeof text + 16];
    va_list values;
    va_start(values, format);
    (void)vsnprintf(text, sizeof text, format, values);
    va_end(values);
    records_put(&p->records, DSDN_GUEST_RECORD_OUTPUT, line,
                (size_t)snprintf(line, sizeof line, "dsdn: %s\n", text));
}

static void set_listener(struct program *p, struct listener listener)
{
    uint32_t port = listener.port;
    if (port) kept_serving(p->s->kept);
    if (port != p->s->listener.port) {
        if (port && port != p->search.wanted)
            note(p, "using port %u, since nothing listens on $PORT (%u)", port, p->search.wanted);
        records_put(&p->records, DSDN_GUEST_RECORD_LISTENING, &port, sizeof port);
    }
    p->s->listener = listener;
}

static void search_port(struct program *p)
{
    bool was_ambiguous = p->search.ambiguous;
    set_listener(p, ports_find(&p->search));
    if (p->search.ambiguous && !was_ambiguous)
        note(p, "the program listens on several ports, but not on $PORT (%u); set PORT to the right one",
             p->search.wanted);
    bool eager = now_ms() - p->started_ms < EAGER_MS;
    if (p->s->listener.port)
        p->search_ms = now_ms() + (eager ? SEARCH_MS : REVIEW_MS);
    else
        p->search_ms = now_ms() + (eager ? 0 : SEARCH_MS);
}

static void explain(struct program *p, struct dsdn_guest_exit how)
{
    const struct dsdn_guest_job *job = &p->s->g->job;
    if (how.ending == DSDN_GUEST_EXITED)
        note(p, "the program exited with status %u", how.status);
    else if (how.ending == DSDN_GUEST_NO_MEMORY)
        note(p, "the program ran out of memory (%u MiB)", (unsigned)(job->memory_bytes >> 20));
    else if (how.ending == DSDN_GUEST_TOO_MANY_TASKS)
        note(p, "the program had too many processes and threads (over %u)", job->tasks);
    else if (how.ending == DSDN_GUEST_KILLED)
        note(p, "the program was killed by signal %u%s", how.status - 128,
             how.status - 128 == SIGKILL && p->phase == RUNNING ? "; it may have run out of memory" : "");
}

static void has_ended(struct program *p, struct dsdn_guest_exit how)
{
    p->pid = 0;
    records_drain(&p->records, DSDN_GUEST_RECORD_OUTPUT, &p->log[0]);
    explain(p, how);
    set_listener(p, (struct listener){0});
    records_put(&p->records, DSDN_GUEST_RECORD_EXITED, &how, sizeof how);
    if (p->phase != RUNNING) return;
    bool afresh = !p->backoff_ms || now_ms() - p->started_ms >= STABLE_MS;
    p->backoff_ms = afresh ? BACKOFF_MIN_MS : 2 * p->backoff_ms;
    if (p->backoff_ms > BACKOFF_MAX_MS) p->backoff_ms = BACKOFF_MAX_MS;
    p->due_ms = now_ms() + p->backoff_ms;
    p->phase = WAITING;
    note(p, "restarting in %g s", (double)p->backoff_ms / 1000);
}

static void start(struct program *p)
{
    const struct guest *g = p->s->g;
    struct command command = {.arguments = &g->arguments, .environment = &p->s->environment};
    p->phase = RUNNING;
    p->broken = DSDN_GUEST_RUNNING;
    p->started_ms = p->search_ms = now_ms();
    records_put(&p->records, DSDN_GUEST_RECORD_STARTED, NULL, 0);
    char why[START_WHY_CAP] = "";
    bool ready = service_prepare(p->s, why);
    if (ready) kept_starting(p->s->kept);
    command.stdio[0] = open("/dev/null", O_RDONLY | O_CLOEXEC);
    command.stdio[1] = command.stdio[2] = p->log[1];
    enum dsdn_guest_ending ending = ready ? command_start(g, &command, &p->pid) : DSDN_GUEST_BAD_IMAGE;
    close_fd(&command.stdio[0]);
    if (!ending) return;
    note(p, "cannot start %.200s: %s", g->arguments.items[0], *why ? why : failure_of_start(ending));
    has_ended(p, exit_of_start(ending));
}

static int stop_signal(const struct guest *g)
{
    const char *text = words_get(&g->environment, DSDN_GUEST_STOP_SIGNAL);
    unsigned long number = text ? strtoul(text, NULL, 10) : 0;
    return number && number < NSIG ? (int)number : SIGTERM;
}

/* The whole group gets the signal, because a shell in front of the server would not pass it on. */
static void stop(struct program *p, uint32_t grace_ms)
{
    if (p->phase >= STOPPING) return;
    if (p->pid) kill(-p->pid, stop_signal(p->s->g));
    p->due_ms = now_ms() + (p->pid ? grace_ms : 0);
    p->phase = STOPPING;
    set_listener(p, (struct listener){0});
}

static bool obey(struct program *p, int type, struct dsdn_view body)
{
    if (type == DSDN_GUEST_RECORD_STOP && body.len == sizeof(uint32_t)) {
        stop(p, dsdn_load32(body.bytes));
    } else if (type == DSDN_GUEST_RECORD_VARIABLE && p->phase == CONFIGURING) {
        words_set(&p->s->environment, (const char *)body.bytes, body.len);
    } else if (type == DSDN_GUEST_RECORD_START && p->phase == CONFIGURING) {
        p->search.wanted = (uint16_t)strtoul(words_get(&p->s->environment, "PORT"), NULL, 10);
        p->phase = WAITING;
    } else {
        return false;
    }
    return true;
}

static void release(struct program *p, const char *failure)
{
    signal_program(p->s, SIGKILL);
    p->s->program = NULL;
    p->s->listener.port = 0;
    loop_close_fd(&p->log[0]);
    close_fd(&p->log[1]);
    records_end(&p->records, failure);
    free(p);
}

static void advance(void *self, bool log_is_readable)
{
    struct program *p = self;
    struct dsdn_view body;
    bool valid = true;
    for (int type; valid && (type = records_next(&p->records, &body));) valid = obey(p, type, body);
    if (log_is_readable) records_relay(&p->records, DSDN_GUEST_RECORD_OUTPUT, &p->log[0]);
    bool sent = records_flush(&p->records);
    if (!valid)
        release(p, "unexpected record on the RUN stream");
    else if (mux_is_closed(p->records.stream) || (sent && p->phase == STOPPED))
        release(p, NULL);
    else
        loop_watch(p->log[0], sent ? POLLIN : 0, advance, p);
}

static void on_stream(void *self, struct mux_stream *stream)
{
    (void)stream;
    advance(self, false);
}

static void reset_environment(struct service *s)
{
#define TEXT(number)    #number
#define TEXT_OF(number) TEXT(number)
#define PROXY           "=http://127.0.0.1:" TEXT_OF(PROXY_PORT)
#define LOCAL           "=localhost,127.0.0.1,::1,dsdn"
    static const char defaults[] =
        "PORT=" TEXT_OF(DSDN_GUEST_PORT) " HTTP_PROXY" PROXY " HTTPS_PROXY" PROXY " http_proxy" PROXY
                                         " https_proxy" PROXY " NO_PROXY" LOCAL " no_proxy" LOCAL
                                         " NODE_USE_ENV_PROXY=1 ";
    words_free(&s->environment);
    for (const char *at = defaults; *at; at += strcspn(at, " ") + 1)
        words_set(&s->environment, at, strcspn(at, " "));
    words_set_all(&s->environment, &s->g->environment);
}

void program_settle(struct service *s)
{
    if (s->program) advance(s->program, false);
}

void program_accept(struct service *s, struct mux_stream *stream)
{
    int log[2];
    if (s->program || !open_pipe(log, 0)) {
        mux_reset(stream, MUX_BUSY, s->program ? "the program is already running" : strerror(errno));
        return;
    }
    struct program *p = s->program = must(calloc(1, sizeof *p));
    p->s = s;
    p->records.stream = stream;
    memcpy(p->log, log, sizeof log);
    reset_environment(s);
    mux_watch(stream, on_stream, p);
}

static void report_shortage(struct program *p, bool memory_is_full)
{
    const struct guest *g = p->s->g;
    disk_lock();
    enum disk_shortage shortage = disk_take_shortage();
    const struct disk_room room = disk_room();
    disk_unlock();
    if ((!shortage && !memory_is_full) || now_ms() < p->warning_ms) return;
    p->warning_ms = now_ms() + WARNING_MS;
    if (shortage == DISK_NO_BYTES)
        note(p, "/data is full: a write would have exceeded %u MiB%s; delete files, or raise `disk`",
             g->job.data_mb, g->keeps ? ", which includes all other written files" : "");
    else if (shortage == DISK_NO_FILES)
        note(p, "/data is full: it has %u files; delete some, or raise `memory`", (unsigned)room.files);
    else if (shortage)
        note(p, "a write to /data has failed, because the node's own disk is full");
    if (memory_is_full)
        note(p, "the disk is full: %s may take %u MiB, which is half of `memory`",
             g->store < 0 ? "/data and other written files"
             : g->keeps   ? "/dev/shm"
                          : "/tmp and other files outside /data",
             (unsigned)(g->job.disk_bytes >> 20));
}

/* A full disk only fails the program's writes: a restart would free nothing. */
static void enforce_limits(struct service *s)
{
    struct program *p = s->program;
    enum dsdn_guest_ending broken = watchdog_check(s->g, false);
    if (broken && broken != DSDN_GUEST_DISK_FULL) {
        kill(-1, SIGKILL);
        watchdog_free_segments();
        if (p && !p->broken) p->broken = broken;
    } else if (p) {
        report_shortage(p, broken);
    }
}

void program_tick(struct service *s)
{
    struct program *p = s->program;
    enforce_limits(s);
    if (!p) return;
    bool due = now_ms() >= p->due_ms;
    bool settled = s->listener.port && s->listener.port == p->search.wanted;
    if (p->phase == RUNNING && !settled && now_ms() >= p->search_ms) search_port(p);
    if (p->phase == WAITING && !signal_program(s, SIGKILL) && due && !s->data_incomplete &&
        records_flush(&p->records))
        start(p);
    if (p->phase == STOPPING && !signal_program(s, due ? SIGKILL : 0) && !p->pid) {
        char line[NOTE_CAP];
        records_drain(&p->records, DSDN_GUEST_RECORD_OUTPUT, &p->log[0]);
        if (kept_report_stop(s->kept, line, sizeof line)) note(p, "%s", line);
        p->phase = STOPPED;
    }
    advance(p, false);
}

void program_reaped(struct service *s, pid_t pid, int status)
{
    struct program *p = s->program;
    if (!p || pid != p->pid) return;
    struct dsdn_guest_exit how = exit_of_status(status);
    enforce_limits(s);
    if (p->broken) how.ending = p->broken;
    has_ended(p, how);
    advance(p, false);
}

void program_lost_port(struct service *s)
{
    if (s->program && s->listener.port) search_port(s->program);
}
