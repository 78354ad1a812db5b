/* exec.c: the EXEC stream, which runs another command beside the program. */
#include "products/compute/guest/service/service.h"

#include "products/compute/guest/kept/kept.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

enum { EXECS_MAX = 16, WORDS_MAX = 4096 };

struct exec {
    struct service *s;
    struct exec *next;
    struct records records;
    struct words arguments, environment;
    size_t words_len;
    struct winsize window;
    bool terminal, started, input_ended;
    pid_t pid;              /* 0: it does not run */
    int stdio[3];           /* our ends */
    int terminal_fd;        /* the command's end, kept so that ours does not hang up early */
    struct dsdn_view input; /* the rest of an INPUT record */
};

static bool open_terminal(struct exec *x, int theirs[3])
{
    int master = x->stdio[0] = open("/dev/pts/ptmx", O_RDWR | O_NOCTTY | O_NONBLOCK | O_CLOEXEC);
    if (master < 0 || unlockpt(master) != 0 || ioctl(master, TIOCSWINSZ, &x->window) != 0) return false;
    x->terminal_fd = ioctl(master, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC);
    x->stdio[1] = fcntl(master, F_DUPFD_CLOEXEC, 0);
    if (x->terminal_fd < 0 || x->stdio[1] < 0) return false;
    for (int i = 0; i < 3; i++) theirs[i] = x->terminal_fd;
    if (!words_get(&x->environment, "TERM")) words_set(&x->environment, "TERM=xterm", strlen("TERM=xterm"));
    return true;
}

static bool open_pipes(struct exec *x, int theirs[3])
{
    for (int i = 0; i < 3; i++) {
        int ends[2], ours = i == STDIN_FILENO;
        if (!open_pipe(ends, ours)) return false;
        x->stdio[i] = ends[ours];
        theirs[i] = ends[!ours];
    }
    return true;
}

static void close_stdio(struct exec *x)
{
    for (int i = 0; i < 3; i++) loop_close_fd(&x->stdio[i]);
    close_fd(&x->terminal_fd);
}

static void has_ended(struct exec *x, struct dsdn_guest_exit how)
{
    x->pid = 0;
    records_drain(&x->records, DSDN_GUEST_RECORD_OUTPUT, &x->stdio[1]);
    records_drain(&x->records, DSDN_GUEST_RECORD_ERROR, &x->stdio[2]);
    records_put(&x->records, DSDN_GUEST_RECORD_EXITED, &how, sizeof how);
    close_stdio(x);
}

static void start(struct exec *x)
{
    struct command command = {&x->arguments, &x->environment, {-1, -1, -1}, x->terminal, NULL, NULL};
    char why[START_WHY_CAP] = "";
    bool is_built_in = strcmp(x->arguments.items[0], DSDN_KEPT_COMMAND) == 0;
    bool ready = (is_built_in || service_prepare(x->s, why)) &&
                 (x->terminal ? open_terminal(x, command.stdio) : open_pipes(x, command.stdio));
    enum dsdn_guest_ending ending = DSDN_GUEST_FAILED;
    if (ready)
        ending = is_built_in ? kept_command(x->s->kept, command, &x->pid)
                             : command_start(x->s->g, &command, &x->pid);
    for (int i = 0; i < 3 && !x->terminal; i++) close_fd(&command.stdio[i]);
    x->started = true;
    if (!ending) return;
    char line[640];
    int len = snprintf(line, sizeof line, "dsdn: %.200s: %.400s%s\n", x->arguments.items[0],
                       *why ? why : failure_of_start(ending), x->terminal ? "\r" : "");
    records_put(&x->records, DSDN_GUEST_RECORD_ERROR, line, (size_t)len);
    has_ended(x, exit_of_start(ending));
}

static bool set_window(struct exec *x, struct dsdn_view body)
{
    if (body.len != 2 * sizeof(uint16_t)) return false;
    x->window = (struct winsize){.ws_row = dsdn_load16(body.bytes), .ws_col = dsdn_load16(body.bytes + 2)};
    if (!x->started)
        x->terminal = true;
    else if (x->terminal_fd >= 0)
        (void)ioctl(x->terminal_fd, TIOCSWINSZ, &x->window);
    return true;
}

static bool configure(struct exec *x, int type, struct dsdn_view body)
{
    x->words_len += body.len;
    if (x->words_len > DSDN_GUEST_STRINGS_MAX || x->arguments.cnt + x->environment.cnt > WORDS_MAX)
        return false;
    if (type == DSDN_GUEST_RECORD_ARGUMENT)
        words_add(&x->arguments, (const char *)body.bytes, body.len);
    else if (type == DSDN_GUEST_RECORD_VARIABLE)
        words_set(&x->environment, (const char *)body.bytes, body.len);
    else if (type == DSDN_GUEST_RECORD_START && x->arguments.cnt)
        start(x);
    else
        return false;
    return true;
}

static void end_input(struct exec *x)
{
    static const uint8_t end_of_file = CEOF;
    if (!x->terminal)
        loop_close_fd(&x->stdio[0]);
    else if (!x->input_ended)
        x->input = (struct dsdn_view){&end_of_file, 1};
    x->input_ended = true;
}

static bool obey(struct exec *x, int type, struct dsdn_view body)
{
    if (type == DSDN_GUEST_RECORD_WINDOW) return set_window(x, body);
    if (!x->started) return configure(x, type, body);
    if (type == DSDN_GUEST_RECORD_INPUT) {
        x->input = body;
        if (!body.len) end_input(x);
        return true;
    }
    if (type != DSDN_GUEST_RECORD_SIGNAL || body.len != sizeof(uint32_t)) return false;
    if (x->pid) kill(-x->pid, (int)dsdn_load32(body.bytes));
    return true;
}

/* Returns whether all input is gone.  What the command can no longer read is dropped. */
static bool feed(struct exec *x)
{
    if (!x->input.len) return true;
    ssize_t n = x->stdio[0] < 0 ? 0 : write(x->stdio[0], x->input.bytes, x->input.len);
    if (n > 0)
        x->input = (struct dsdn_view){x->input.bytes + n, x->input.len - (size_t)n};
    else if (n == 0 || errno != EAGAIN)
        x->input.len = 0;
    return !x->input.len;
}

static bool read_records(struct exec *x)
{
    struct dsdn_view body;
    for (int type; feed(x) && (type = records_next(&x->records, &body));)
        if (!obey(x, type, body)) return false;
    if (x->input.len || !mux_at_end(x->records.stream)) return true;
    end_input(x);
    return x->started;
}

static void release(struct exec *x, const char *failure)
{
    struct exec **link = &x->s->execs;
    while (*link != x) link = &(*link)->next;
    *link = x->next;
    if (x->pid) signal_session(x->pid, SIGKILL);
    close_stdio(x);
    words_free(&x->arguments);
    words_free(&x->environment);
    records_end(&x->records, failure);
    free(x);
}

static void advance(void *self, bool readable)
{
    struct exec *x = self;
    bool valid = read_records(x);
    if (readable) {
        records_relay(&x->records, DSDN_GUEST_RECORD_OUTPUT, &x->stdio[1]);
        records_relay(&x->records, DSDN_GUEST_RECORD_ERROR, &x->stdio[2]);
    }
    bool sent = records_flush(&x->records);
    if (!valid || mux_is_closed(x->records.stream) || (sent && x->started && !x->pid)) {
        release(x, valid ? NULL : "the command is missing, malformed or too long");
        return;
    }
    loop_watch(x->stdio[0], x->input.len ? POLLOUT : 0, advance, x);
    for (int i = 1; i < 3; i++) loop_watch(x->stdio[i], sent ? POLLIN : 0, advance, x);
}

static void on_stream(void *self, struct mux_stream *stream)
{
    (void)stream;
    advance(self, false);
}

void exec_accept(struct service *s, struct mux_stream *stream)
{
    size_t cnt = 0;
    for (const struct exec *other = s->execs; other; other = other->next) cnt++;
    if (cnt == EXECS_MAX) {
        mux_reset(stream, MUX_BUSY, "the service is already running 16 commands");
        return;
    }
    struct exec *x = must(malloc(sizeof *x));
    *x = (struct exec){
        .s = s, .next = s->execs, .records.stream = stream, .stdio = {-1, -1, -1}, .terminal_fd = -1};
    s->execs = x;
    words_set_all(&x->environment, &s->environment);
    mux_watch(stream, on_stream, x);
}

static struct exec *find(const struct service *s, pid_t pid)
{
    struct exec *x = s->execs;
    while (x && x->pid != pid) x = x->next;
    return x;
}

void exec_reaped(struct service *s, pid_t pid, int status)
{
    struct exec *x = find(s, pid);
    if (!x) return;
    has_ended(x, exit_of_status(status));
    advance(x, false);
}

bool exec_has_session(const struct service *s, pid_t session)
{
    return find(s, session);
}
