/* monitor.h: a client of QMP, the protocol that controls QEMU.
 *
 * A guest may have taken over QEMU, so messages are bounded.  All functions fail with IO when the socket
 * closes or the deadline passes. */
#ifndef DSDN_COMPUTE_RUNTIMES_QEMU_MONITOR_H
#define DSDN_COMPUTE_RUNTIMES_QEMU_MONITOR_H

#include "log/error.h"

struct dsdn_qmp {
    int fd;
    int64_t due_ms;   /* by dsdn_qmp_now_ms; 0: no deadline */
    bool guest_ended; /* the guest reset its machine: it finished, or its kernel panicked */
    bool paused;      /* for any reason */
    size_t len;
    char received[4096];
};

int64_t dsdn_qmp_now_ms(void);

/* dsdn_qmp_execute runs a command.  `arguments` is a JSON object.  `fd` is sent along unless it is -1. */
int dsdn_qmp_execute(struct dsdn_qmp *qmp, const char *command, const char *arguments, int fd,
                     struct dsdn_error *error);

/* dsdn_qmp_instructions reads the instruction count.  While the machine runs, it lags behind. */
int dsdn_qmp_instructions(struct dsdn_qmp *qmp, uint64_t *out, struct dsdn_error *error);

/* dsdn_qmp_await_status waits until the machine has a status such as "paused". */
int dsdn_qmp_await_status(struct dsdn_qmp *qmp, const char *status, struct dsdn_error *error);

/* dsdn_qmp_listen waits at most wait_ms for one event, and notes it in *qmp. */
int dsdn_qmp_listen(struct dsdn_qmp *qmp, int wait_ms, struct dsdn_error *error);

/* dsdn_qmp_await_ready polls another socket to QEMU, under the same deadline. */
int dsdn_qmp_await_ready(const struct dsdn_qmp *qmp, int fd, short events, struct dsdn_error *error);

#endif
