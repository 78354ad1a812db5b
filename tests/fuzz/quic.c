/* The input is a stranger's datagram, and then a script for the queues of a stream, which must pass every byte on in order. */
#include "net/link/quic/wire.h"

#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void as_datagram(const uint8_t *data, size_t size)
{
    static struct wire_keys keys;
    static uint8_t out[UDP_BURST_MAX];
    static struct identity *identity;
    struct udp_datagram d = {.bytes = data, .len = size};
    struct udp closed = {.fd = -1};
    struct stream stream = {.fd = -1};
    struct quic_outcome outcome;
    struct wire_id original;
    if (!identity && (dsdn_sign_self_test(NULL) || identity_new(NULL, IDENTITY_NO_EXPIRY, &identity, NULL) ||
                      !quic_credentials_make(&keys.credentials, identity)))
        abort();
    size_t len = wire_refuse(&keys, &d, 1, out);
    if (len && len >= size) abort();
    (void)certificate_read(data, size, &(struct connection_remote){.way = WAY_QUIC});
    if (wire_read_header(&d).kind != WIRE_INITIAL) return;
    if (wire_is_validated(&keys, &d, 1, &original)) abort();
    struct wire *w = wire_new(&(struct wire_options){.keys = &keys, .udp = &closed, .stream = &stream, .protocols = 3, .initial = &d}, 1);
    if (w && wire_outcome(w, &outcome)) abort();
    if (w) (void)wire_send(w, out, 1);
    wire_close(w, 1);
    quic_stream_close(&stream);
}

static uint8_t pattern[65536 + 251];

static void expect(const void *bytes, size_t len, size_t *at)
{
    if (memcmp(bytes, pattern + *at % 251, len) != 0) abort();
    *at += len;
}

static void as_script(const uint8_t *data, size_t size)
{
    static uint8_t bytes[65536];
    struct stream_budget budget = {0};
    struct iovec parts[2];
    size_t written = 0, sent = 0, received = 0, given = 0, allowed = STREAM_BASE;
    int pair[2];
    for (size_t i = 0; !pattern[sizeof pattern - 1]; i++) pattern[i] = (uint8_t)(i % 251);
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) != 0) abort();
    struct stream s = {.fd = pair[0]};
    quic_stream_start(&s, &budget);
    for (size_t i = 0; i + 3 <= size && i < 300; i += 3) {
        size_t len = dsdn_load16(data + i + 1), op = data[i] % 5;
        ssize_t moved;
        s.readable = s.writable = true;
        if (op == 0 && (moved = send(pair[1], pattern + written % 251, len, 0)) > 0) written += (size_t)moved;
        if (op == 1 && quic_stream_unsent(&s, parts)) {
            if (len > parts[0].iov_len) len = parts[0].iov_len;
            expect(parts[0].iov_base, len, &sent);
            quic_stream_sent(&s, len);
        }
        if (op == 2) quic_stream_acknowledged(&s, len < s.out.len - s.unsent_len ? len : s.out.len - s.unsent_len);
        if (op == 3 && received + len <= allowed && quic_stream_received(&s, pattern + received % 251, len)) received += len;
        if (op == 4 && (moved = recv(pair[1], bytes, len, 0)) > 0) expect(bytes, (size_t)moved, &given);
        if (op == 4) allowed += quic_stream_deliver(&s);
        if (allowed != received - s.in.len + s.window || s.window > STREAM_MAX) abort();
    }
    quic_stream_close(&s);
    (void)close(pair[1]);
    if (budget.stream_cnt || budget.granted || budget.held) abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    as_datagram(data, size);
    as_script(data, size);
    return 0;
}
