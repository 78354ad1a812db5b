/* The input is what a stranger sends to /p2p, what a server answers, and also the frames after a correct request. */
#include "net/link/websocket.h"

#include <stdlib.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char request[] = "GET /p2p HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                              "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: dsdn-guest.1\r\n\r\n";

/* Returns a checksum of the data that was read, which must not depend on the size of the reads. */
static uint64_t serve(const char *before, const uint8_t *data, size_t size, size_t cap)
{
    const char *why = NULL;
    uint64_t sum = 0;
    int fds[2];
    uint8_t *bytes = malloc(cap);
    if (!bytes || socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) != 0) abort();
    struct connection_stream stream = {.fd = fds[0]};
    if (!websocket_server(&stream, 1 << UPGRADE_TLS | 1 << UPGRADE_GUEST)) abort();
    (void)send(fds[1], before, strlen(before), 0);
    (void)send(fds[1], data, size, 0);
    (void)shutdown(fds[1], SHUT_WR);
    enum connection_state state;
    do state = websocket_open(&stream, &why);
    while (state == CONNECTION_WANTS_READ);
    for (ssize_t len; state == CONNECTION_OPEN && (len = stream.filter->read(stream.self, stream.fd, bytes, cap, &why)) >= 0;)
        for (ssize_t i = 0; i < len; i++) sum = sum * 31 + bytes[i] + 1;
    if (!why) abort();
    connection_stream_close(&stream);
    (void)close(fds[1]);
    free(bytes);
    return sum;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    (void)upgrade_check((struct dsdn_view){data, size}, "dGhlIHNhbXBsZSBub25jZQ==");
    (void)serve("", data, size, 4096);
    /* A longer input can have enough empty frames to meet a limit that depends on time. */
    bool is_short = size <= 6 * WEBSOCKET_IDLE_BURST;
    if (serve(request, data, size, is_short ? 13 : 1000) != serve(request, data, size, 65536) && is_short) abort();
    return 0;
}
