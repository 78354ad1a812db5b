/* exec.c: runs a command in a service's guest (products/compute/guest/streams.h). */
#include "products/compute/client/deploy/service/contact.h"

#include "products/compute/guest/streams.h"

#include <errno.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <termios.h>
#include <unistd.h>

enum { HEAD = DSDN_GUEST_RECORD_HEAD, TERM_CAP = 80, WAIT_MS = 50 };

struct execution {
    struct contact contact;
    const struct services_command *command;
    struct mux_stream *stream;
    struct winsize window;
    bool input_ended, exited;
    int status;
    uint64_t deadline; /* in ticks; 0: none */
};

/* ---- sending ---- */

/* False: there is no room, and nothing was sent. */
static bool put_record(struct execution *x, enum dsdn_guest_record type, const void *bytes, size_t len)
{
    uint8_t head[HEAD] = {(uint8_t)type};
    if (len > DSDN_GUEST_CHUNK || mux_room(x->stream) < HEAD + len) return false;
    dsdn_store32(head + 1, (uint32_t)len);
    return mux_write(x->stream, head, HEAD) == HEAD && mux_write(x->stream, bytes, len) == len;
}

static void send_window(struct execution *x)
{
    struct winsize now;
    uint8_t bytes[4];
    if (!x->command->terminal) return;
    if (ioctl(x->command->input, TIOCGWINSZ, &now) != 0 || !now.ws_col)
        now = (struct winsize){.ws_row = 24, .ws_col = 80};
    dsdn_store16(bytes, now.ws_row);
    dsdn_store16(bytes + 2, now.ws_col);
    if (memcmp(&now, &x->window, sizeof now) != 0 &&
        put_record(x, DSDN_GUEST_RECORD_WINDOW, bytes, sizeof bytes))
        x->window = now;
}

static int send_command(struct execution *x, struct dsdn_error *error)
{
    const struct services_command *c = x->command;
    char term[TERM_CAP];
    bool fits = true;
    for (uint32_t i = 0; i < c->argument_cnt && fits; i++)
        fits = put_record(x, DSDN_GUEST_RECORD_ARGUMENT, c->arguments[i], strlen(c->arguments[i]));
    (void)snprintf(term, sizeof term, "TERM=%s", c->terminal ? c->terminal : "dumb");
    fits = fits && put_record(x, DSDN_GUEST_RECORD_VARIABLE, term, strlen(term));
    send_window(x);
    if (fits && put_record(x, DSDN_GUEST_RECORD_START, "", 0)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_TOO_LARGE, "the command is too long; pass a script on standard input");
}

static int send_input(struct execution *x, struct dsdn_error *error)
{
    uint8_t bytes[DSDN_GUEST_CHUNK];
    ssize_t len = read(x->command->input, bytes, MIN(sizeof bytes, mux_room(x->stream) - HEAD));
    if (len < 0 && (errno == EINTR || errno == EAGAIN)) return DSDN_OK;
    if (len < 0 && errno != EBADF) return dsdn_fail_errno(error, errno, "reading the command's input");
    x->input_ended = len <= 0;
    (void)put_record(x, DSDN_GUEST_RECORD_INPUT, bytes, x->input_ended ? 0 : (size_t)len);
    return DSDN_OK;
}

/* ---- receiving ---- */

static int receive(struct execution *x, struct dsdn_error *error)
{
    const uint8_t *bytes;
    int rc = DSDN_OK;
    for (size_t have; !rc && !x->exited && (have = mux_peek(x->stream, &bytes)) >= HEAD;) {
        const struct dsdn_view body = {bytes + HEAD, dsdn_load32(bytes + 1)};
        if (body.len > DSDN_GUEST_CHUNK)
            return dsdn_fail(error, DSDN_E_MALFORMED, "the node has sent a record of %zu bytes", body.len);
        if (have < HEAD + body.len) break;
        if (*bytes == DSDN_GUEST_RECORD_OUTPUT || *bytes == DSDN_GUEST_RECORD_ERROR)
            rc = x->command->output(x->command->self, *bytes == DSDN_GUEST_RECORD_ERROR, body, error);
        x->exited = *bytes == DSDN_GUEST_RECORD_EXITED && body.len >= sizeof(struct dsdn_guest_exit);
        if (x->exited)
            x->status =
                (int)MIN(UINT8_MAX, dsdn_load32(body.bytes + offsetof(struct dsdn_guest_exit, status)));
        mux_consume(x->stream, HEAD + body.len);
    }
    if (rc || x->exited || !mux_is_finished(x->stream)) return rc;
    return dsdn_fail(error, DSDN_E_IO, "the command did not run to its end: %s",
                     *mux_reason(x->stream) ? mux_reason(x->stream) : "the node has closed the connection");
}

/* The input stays out of the loop, which would make it non-blocking for every program that shares it. */
static int relay(struct execution *x, struct dsdn_error *error)
{
    int rc;
    while (!(rc = contact_step(&x->contact, error)) && !(rc = receive(x, error)) && !x->exited) {
        if (x->deadline && clock_ticks() > x->deadline)
            return dsdn_fail(error, DSDN_E_IO, "the command has not ended in time");
        send_window(x);
        bool reads = !x->input_ended && mux_room(x->stream) > HEAD;
        struct pollfd waits[] = {{reads ? x->command->input : -1, POLLIN, 0},
                                 {uv_backend_fd(&x->contact.loop), POLLIN, 0}};
        if (poll(waits, 2, MIN(WAIT_MS, uv_backend_timeout(&x->contact.loop))) > 0 && waits[0].revents &&
            (rc = send_input(x, error)))
            break;
    }
    return rc;
}

static int relay_raw(struct execution *x, struct dsdn_error *error)
{
    struct termios usual;
    if (tcgetattr(x->command->input, &usual) != 0)
        return dsdn_fail_errno(error, errno, "reading the terminal's settings");
    struct termios raw = usual;
    cfmakeraw(&raw);
    (void)tcsetattr(x->command->input, TCSADRAIN, &raw);
    int rc = relay(x, error);
    (void)tcsetattr(x->command->input, TCSADRAIN, &usual);
    return rc;
}

int contact_run(struct owned *s, const struct services_command *command, uint32_t limit_ms, int *status,
                struct dsdn_error *error)
{
    struct execution x = {.command = command};
    struct contact_answer answers[SERVICE_NODES_MAX];
    int active = -1, rc = contact_open(&x.contact, s, error);
    if (!rc) rc = contact_survey(&x.contact, answers, &active, error);
    if (!rc && active < 0) rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "no node runs %s now", s->name);
    if (rc) return contact_close(&x.contact, rc);
    x.deadline = clock_ticks() + limit_ms;
    memcpy(s->ran_on, answers[active].node, 32);
    rc = contact_stream(&x.contact, answers[active].node, SERVICE_EXEC, false, &x.stream, error);
    if (!rc) rc = send_command(&x, error);
    if (!rc) rc = relay(&x, error);
    const bool is_starting = answers[active].status.probe.role != SERVICE_SERVING;
    if (rc == DSDN_E_IO && is_starting && x.stream && mux_code(x.stream) == MUX_UNAVAILABLE)
        rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "%s is starting or moving", s->name);
    *status = x.status;
    mux_close(x.stream);
    return contact_close(&x.contact, rc);
}

int services_exec(struct dsdn *client, const struct deploy_options *options,
                  const struct services_command *command, int *status, struct dsdn_error *error)
{
    struct execution x = {.command = command};
    struct contact_answer active;
    struct owned s;
    int rc = owned_open(&s, client, options, false, error);
    if (rc || (rc = owned_check_running(&s, error))) return owned_close(&s, rc);
    rc = contact_open(&x.contact, &s, error);
    if (!rc) rc = contact_find_active(&x.contact, &active, error);
    if (!rc) rc = contact_stream(&x.contact, active.node, SERVICE_EXEC, false, &x.stream, error);
    if (!rc) rc = send_command(&x, error);
    if (!rc) rc = command->terminal ? relay_raw(&x, error) : relay(&x, error);
    mux_close(x.stream);
    *status = x.status;
    return owned_close(&s, contact_close(&x.contact, rc));
}
