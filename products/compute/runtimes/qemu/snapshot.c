#include "products/compute/runtimes/qemu/snapshot.h"

#include "products/compute/guest/machine.h"
#include "products/compute/runtimes/qemu/machine.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>
#include <zstd.h>

enum { BOOT_MS = 900000, CONSOLE_POLL_MS = 50, PIECE = 64 << 10 };

static int boot(struct dsdn_qemu *qemu, struct dsdn_error *error)
{
    char line[sizeof DSDN_GUEST_READY];
    int rc = dsdn_qmp_execute(&qemu->qmp, "cont", "{}", -1, error);
    while (!rc && !dsdn_qemu_console_line(qemu, DSDN_GUEST_READY, line, sizeof line)) {
        if (qemu->qmp.paused) return dsdn_fail(error, DSDN_E_IO, "the machine did not boot");
        rc = dsdn_qmp_listen(&qemu->qmp, CONSOLE_POLL_MS, error);
    }
    return rc ? rc : dsdn_qmp_execute(&qemu->qmp, "stop", "{}", -1, error);
}

static int compress_stream(const struct dsdn_qmp *qmp, int fd, ZSTD_CCtx *zstd, ZSTD_outBuffer *out,
                           struct dsdn_error *error)
{
    for (;;) {
        uint8_t piece[PIECE];
        int rc = dsdn_qmp_await_ready(qmp, fd, POLLIN, error);
        if (rc) return rc;
        ssize_t got = read(fd, piece, sizeof piece);
        if (got < 0) return dsdn_fail_errno(error, errno, "cannot read the snapshot from QEMU");
        ZSTD_inBuffer in = {piece, (size_t)got, 0};
        size_t left = ZSTD_compressStream2(zstd, out, &in, got ? ZSTD_e_continue : ZSTD_e_end);
        if (ZSTD_isError(left))
            return dsdn_fail(error, DSDN_E_IO, "cannot compress the snapshot: %s", ZSTD_getErrorName(left));
        if (out->pos == out->size)
            return dsdn_fail(error, DSDN_E_TOO_LARGE, "the snapshot exceeds %zu bytes", out->size);
        if (!got) return DSDN_OK;
    }
}

static int save(struct dsdn_qmp *qmp, ZSTD_outBuffer *out, struct dsdn_error *error)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends))
        return dsdn_fail_errno(error, errno, "cannot create a socket for the snapshot");
    int rc = dsdn_qmp_execute(qmp, "getfd", "{\"fdname\":\"snapshot\"}", ends[1], error);
    close(ends[1]);
    ZSTD_CCtx *zstd = ZSTD_createCCtx();
    if (!rc && (!zstd || !out->dst)) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a snapshot");
    if (!rc) rc = dsdn_qmp_execute(qmp, "migrate", "{\"uri\":\"fd:snapshot\"}", -1, error);
    if (!rc) rc = compress_stream(qmp, ends[0], zstd, out, error);
    ZSTD_freeCCtx(zstd);
    close(ends[0]);
    return rc;
}

int dsdn_qemu_take_snapshot(const struct dsdn_machine *machine, uint8_t **bytes, size_t *len,
                            struct dsdn_error *error)
{
    const struct dsdn_run_spec spec = {.mode = DSDN_RUN_EXACT, .machine = machine};
    ZSTD_outBuffer out = {malloc(DSDN_MACHINE_FILE_MAX), DSDN_MACHINE_FILE_MAX, 0};
    struct dsdn_qemu qemu;
    int rc = dsdn_qemu_start(&qemu, &(struct dsdn_run_launch){.options = &spec}, error);
    if (!rc) {
        qemu.qmp.due_ms = dsdn_qmp_now_ms() + BOOT_MS;
        rc = boot(&qemu, error);
        if (!rc) rc = save(&qemu.qmp, &out, error);
        rc = dsdn_qemu_finish(&qemu, rc, NULL, error);
    }
    dsdn_qemu_end(&qemu);
    *bytes = out.dst;
    *len = out.pos;
    return rc;
}

static int send_all(const struct dsdn_qemu *qemu, const uint8_t *bytes, size_t len, struct dsdn_error *error)
{
    for (size_t at = 0; at < len;) {
        int rc = dsdn_qmp_await_ready(&qemu->qmp, qemu->incoming, POLLOUT, error);
        if (rc) return rc;
        ssize_t sent = send(qemu->incoming, bytes + at, len - at, MSG_NOSIGNAL | MSG_DONTWAIT);
        if (sent < 0 && errno != EAGAIN) return dsdn_fail(error, DSDN_E_IO, "QEMU did not load the snapshot");
        if (sent > 0) at += (size_t)sent;
    }
    return DSDN_OK;
}

int dsdn_qemu_restore(struct dsdn_qemu *qemu, struct dsdn_view snapshot, struct dsdn_error *error)
{
    ZSTD_inBuffer in = {snapshot.bytes, snapshot.len, 0};
    ZSTD_DCtx *zstd = ZSTD_createDCtx();
    int rc = zstd ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a snapshot");
    for (size_t left = 1; !rc && left;) {
        uint8_t piece[PIECE];
        ZSTD_outBuffer out = {piece, sizeof piece, 0};
        left = ZSTD_decompressStream(zstd, &out, &in);
        if (ZSTD_isError(left) || (left && !out.pos && in.pos == in.size))
            rc = dsdn_fail(error, DSDN_E_CHECKSUM, "the machine's snapshot cannot be decompressed");
        else
            rc = send_all(qemu, piece, out.pos, error);
    }
    ZSTD_freeDCtx(zstd);
    return rc ? rc : dsdn_qmp_await_status(&qemu->qmp, "paused", error);
}
