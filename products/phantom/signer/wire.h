/* wire.h: lines of JSON on a Unix socket, for both ends of the signer protocol
 * (docs/formats/phantom-signer.md). */
#ifndef PHANTOM_SIGNER_WIRE_H
#define PHANTOM_SIGNER_WIRE_H

#include "log/json.h"

#include <sys/un.h>

#define PHANTOM_SIGNER_VERSION    1u
#define PHANTOM_SIGNER_LINE_MAX   (288u << 10) /* a draft and a shard's genesis */
#define PHANTOM_SHARD_GENESIS_MAX 8192u
#define PHANTOM_SOCKET_CAP        sizeof(((struct sockaddr_un *)0)->sun_path)

/* A zeroed one is closed. */
struct phantom_wire {
    bool open;
    int fd;
    struct dsdn_text input;
    size_t taken; /* bytes at its start that were returned as a line */
};

/* USAGE if the path is too long for a socket. */
int phantom_wire_address(const char *path, struct sockaddr_un *address, struct dsdn_error *error);
/* The path under which a socket is found from any working directory. */
int phantom_wire_absolute(const char *path, char absolute[PHANTOM_SOCKET_CAP], struct dsdn_error *error);

void phantom_wire_adopt(struct phantom_wire *w, int fd);
void phantom_wire_close(struct phantom_wire *w);

/* These return 0 or a value of errno.  Deadlines are times of clock_ticks(). */
int phantom_wire_connect(struct phantom_wire *w, const struct sockaddr_un *address);
int phantom_wire_send(struct phantom_wire *w, const struct dsdn_text *line, uint64_t deadline_ms);
/* The line is valid until the next call.  ETIMEDOUT keeps what has arrived; ECONNRESET at the
 * end; EMSGSIZE. */
int phantom_wire_receive(struct phantom_wire *w, uint64_t deadline_ms, struct dsdn_view *line);
bool phantom_wire_has_line(const struct phantom_wire *w);

/* The `error` of a response for one of our codes, and the reverse. */
const char *phantom_wire_error_name(int code);
int phantom_wire_error_code(const char *name);

#endif
