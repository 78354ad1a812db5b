/* stream.h: the bytes of one connection between its socket pair and the network, and how many may be held.
 *
 * Each stream may hold STREAM_BASE bytes in each direction.  Beyond that, the streams of a protocol share a budget. */
#ifndef DSDN_NET_LINK_QUIC_STREAM_H
#define DSDN_NET_LINK_QUIC_STREAM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

enum { STREAM_BASE = 128 << 10, STREAM_BUDGET = 12 << 20, STREAM_MAX = 6 << 20 };

struct stream_budget {
    size_t stream_cnt;
    size_t granted; /* receive windows beyond STREAM_BASE */
    size_t held;    /* bytes that are not acknowledged */
};

/* A queue of bytes that keep their addresses. */
struct byte_queue {
    struct byte_block *first, *last;
    size_t at, len; /* at: the offset in the first block */
};

struct stream {
    int fd;
    bool readable, writable; /* the pair is worth trying */
    bool at_end;             /* the owner has closed its end, and all that it wrote has been read */
    bool discards;           /* nobody reads what arrives */
    struct stream_budget *budget; /* NULL before quic_stream_start */
    struct byte_queue in, out;
    size_t window;     /* what the other end may send beyond what the owner has been given */
    size_t unsent_len; /* the end of `out` */
    struct byte_block *unsent_block;
    size_t unsent_at;
};

void quic_stream_start(struct stream *s, struct stream_budget *budget);
void quic_stream_close(struct stream *s);

/* quic_stream_unsent reads from the pair if little is waiting, and describes the next bytes to send.  Returns the number of parts. */
size_t quic_stream_unsent(struct stream *s, struct iovec parts[2]);
void quic_stream_sent(struct stream *s, size_t len);
void quic_stream_acknowledged(struct stream *s, size_t len);

/* False: no memory. */
bool quic_stream_received(struct stream *s, const uint8_t *bytes, size_t len);
/* quic_stream_deliver writes to the pair, and returns how many more bytes the other end may now send. */
size_t quic_stream_deliver(struct stream *s);

#endif
