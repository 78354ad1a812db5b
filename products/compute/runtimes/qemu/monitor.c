#include "products/compute/runtimes/qemu/monitor.h"

#include <errno.h>
#include <jansson.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

enum { DEADLINE_POLL_MS = 100, STATUS_POLL_MS = 2 };

int64_t dsdn_qmp_now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static int check_deadline(const struct dsdn_qmp *qmp, struct dsdn_error *error)
{
    if (!qmp->due_ms || dsdn_qmp_now_ms() < qmp->due_ms) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_IO, "QEMU did not finish in time on this host");
}

int dsdn_qmp_await_ready(const struct dsdn_qmp *qmp, int fd, short events, struct dsdn_error *error)
{
    for (;;) {
        int rc = check_deadline(qmp, error);
        if (rc) return rc;
        int ready = poll(&(struct pollfd){fd, events, 0}, 1, DEADLINE_POLL_MS);
        if (ready > 0) return DSDN_OK;
        if (ready < 0 && errno != EINTR) return dsdn_fail_errno(error, errno, "cannot wait for QEMU");
    }
}

static int fail_closed(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_IO, "QEMU exited unexpectedly");
}

static bool has_text(const json_t *object, const char *key, const char *text)
{
    const char *value = json_string_value(json_object_get(object, key));
    return value && strcmp(value, text) == 0;
}

/* A signal to QEMU causes SHUTDOWN too, but without `guest`. */
static void note_event(struct dsdn_qmp *qmp, const json_t *message)
{
    if (has_text(message, "event", "STOP")) qmp->paused = true;
    if (has_text(message, "event", "SHUTDOWN") &&
        json_is_true(json_object_get(json_object_get(message, "data"), "guest")))
        qmp->guest_ended = true;
}

static int receive(struct dsdn_qmp *qmp, json_t **message, struct dsdn_error *error)
{
    const char *end;
    *message = NULL;
    while (!(end = memchr(qmp->received, '\n', qmp->len))) {
        if (qmp->len == sizeof qmp->received)
            return dsdn_fail(error, DSDN_E_IO, "a message from QEMU is too long");
        int rc = dsdn_qmp_await_ready(qmp, qmp->fd, POLLIN, error);
        if (rc) return rc;
        ssize_t got = recv(qmp->fd, qmp->received + qmp->len, sizeof qmp->received - qmp->len, MSG_DONTWAIT);
        if (got <= 0) return fail_closed(error);
        qmp->len += (size_t)got;
    }
    size_t line_len = (size_t)(end - qmp->received) + 1;
    *message = json_loadb(qmp->received, line_len, 0, NULL);
    qmp->len -= line_len;
    memmove(qmp->received, end + 1, qmp->len);
    if (!*message) return dsdn_fail(error, DSDN_E_IO, "a message from QEMU is not JSON");
    note_event(qmp, *message);
    return DSDN_OK;
}

static bool send_command(int socket, const char *command, const char *arguments, int fd)
{
    char text[256];
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof fd)] = {0};
    snprintf(text, sizeof text, "{\"execute\":\"%s\",\"arguments\":%s}", command, arguments);
    struct iovec bytes = {text, strlen(text)};
    struct msghdr message = {.msg_iov = &bytes, .msg_iovlen = 1};
    if (fd >= 0) {
        message.msg_control = control;
        message.msg_controllen = sizeof control;
        struct cmsghdr *head = CMSG_FIRSTHDR(&message);
        *head = (struct cmsghdr){
            .cmsg_len = CMSG_LEN(sizeof fd), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
        memcpy(CMSG_DATA(head), &fd, sizeof fd);
    }
    return sendmsg(socket, &message, MSG_NOSIGNAL | MSG_DONTWAIT) == (ssize_t)bytes.iov_len;
}

/* The caller releases *result, which is NULL after a failure. */
static int call(struct dsdn_qmp *qmp, const char *command, const char *arguments, int fd, json_t **result,
                struct dsdn_error *error)
{
    int rc = send_command(qmp->fd, command, arguments, fd) ? DSDN_OK : fail_closed(error);
    for (*result = NULL; !rc && !*result;) {
        json_t *message;
        rc = receive(qmp, &message, error);
        const char *refusal = json_string_value(json_object_get(json_object_get(message, "error"), "desc"));
        if (refusal)
            rc = dsdn_fail(error, DSDN_E_IO, "QEMU refused %s: %s", command, refusal);
        else
            *result = json_incref(json_object_get(message, "return"));
        json_decref(message);
    }
    return rc;
}

int dsdn_qmp_execute(struct dsdn_qmp *qmp, const char *command, const char *arguments, int fd,
                     struct dsdn_error *error)
{
    json_t *result;
    int rc = call(qmp, command, arguments, fd, &result, error);
    json_decref(result);
    return rc;
}

int dsdn_qmp_instructions(struct dsdn_qmp *qmp, uint64_t *out, struct dsdn_error *error)
{
    json_t *result;
    int rc = call(qmp, "query-replay", "{}", -1, &result, error);
    json_int_t count = json_integer_value(json_object_get(result, "icount"));
    json_decref(result);
    *out = (uint64_t)count;
    return rc || count > 0 ? rc : dsdn_fail(error, DSDN_E_IO, "QEMU does not count instructions");
}

int dsdn_qmp_await_status(struct dsdn_qmp *qmp, const char *status, struct dsdn_error *error)
{
    for (;;) {
        json_t *result;
        int rc = call(qmp, "query-status", "{}", -1, &result, error);
        bool reached = has_text(result, "status", status);
        json_decref(result);
        if (!rc && !reached) rc = dsdn_qmp_listen(qmp, STATUS_POLL_MS, error);
        if (rc || reached) return rc;
    }
}

int dsdn_qmp_listen(struct dsdn_qmp *qmp, int wait_ms, struct dsdn_error *error)
{
    if (!qmp->len && poll(&(struct pollfd){qmp->fd, POLLIN, 0}, 1, wait_ms) <= 0)
        return check_deadline(qmp, error);
    json_t *message;
    int rc = receive(qmp, &message, error);
    json_decref(message);
    return rc;
}
