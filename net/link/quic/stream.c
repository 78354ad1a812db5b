#include "net/link/quic/stream.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { BLOCK_LEN = 60 << 10, UNSENT_LOW = 2048 /* more than a packet holds */, DELIVER_PARTS = 8 };

/* Every block of a queue but the last is full. */
struct byte_block {
    struct byte_block *next;
    size_t len;
    uint8_t bytes[BLOCK_LEN];
};

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* Returns the last block, with room in it; NULL: no memory. */
static struct byte_block *queue_room(struct byte_queue *q)
{
    if (q->last && q->last->len < BLOCK_LEN) return q->last;
    struct byte_block *b = malloc(sizeof *b);
    if (!b) return NULL;
    b->next = NULL;
    b->len = 0;
    *(q->last ? &q->last->next : &q->first) = b;
    return q->last = b;
}

/* An empty queue holds no memory. */
static void queue_drop(struct byte_queue *q, size_t len)
{
    q->at += len;
    q->len -= len;
    while (q->first && q->at >= q->first->len) {
        struct byte_block *b = q->first;
        q->at -= b->len;
        q->first = b->next;
        free(b);
    }
    if (!q->first) q->last = NULL;
}

static size_t describe(struct byte_block *b, size_t at, struct iovec *parts, size_t cap)
{
    size_t cnt = 0;
    for (; b && at < b->len && cnt < cap; b = b->next, at = 0) parts[cnt++] = (struct iovec){b->bytes + at, b->len - at};
    return cnt;
}

/* What this stream may hold in one direction, given what all hold together. */
static size_t allowance(const struct stream *s, size_t used)
{
    return used >= STREAM_BUDGET ? STREAM_BASE : smaller(STREAM_BASE + STREAM_BUDGET / s->budget->stream_cnt, STREAM_MAX);
}

void quic_stream_start(struct stream *s, struct stream_budget *budget)
{
    s->budget = budget;
    s->window = STREAM_BASE;
    budget->stream_cnt++;
}

void quic_stream_close(struct stream *s)
{
    if (s->budget) {
        s->budget->stream_cnt--;
        s->budget->granted -= s->window - STREAM_BASE;
        s->budget->held -= s->out.len;
    }
    queue_drop(&s->in, s->in.len);
    queue_drop(&s->out, s->out.len);
    if (s->fd >= 0) (void)close(s->fd);
}

/* ---- from the owner ---- */

static void read_pair(struct stream *s)
{
    struct byte_block *b = queue_room(&s->out);
    ssize_t len = b ? recv(s->fd, b->bytes + b->len, BLOCK_LEN - b->len, 0) : 0;
    if (len <= 0) {
        s->at_end = len == 0 || errno != EAGAIN;
        s->readable = false;
        queue_drop(&s->out, 0);
        return;
    }
    if (!s->unsent_len) {
        s->unsent_block = b;
        s->unsent_at = b->len;
    }
    b->len += (size_t)len;
    s->out.len += (size_t)len;
    s->unsent_len += (size_t)len;
    s->budget->held += (size_t)len;
}

size_t quic_stream_unsent(struct stream *s, struct iovec parts[2])
{
    while (s->readable && !s->at_end && s->unsent_len < UNSENT_LOW && s->out.len < allowance(s, s->budget->held)) read_pair(s);
    return s->unsent_len ? describe(s->unsent_block, s->unsent_at, parts, 2) : 0;
}

void quic_stream_sent(struct stream *s, size_t len)
{
    s->unsent_len -= len;
    s->unsent_at += len;
    if (s->unsent_at < BLOCK_LEN || !s->unsent_len) return;
    s->unsent_at -= BLOCK_LEN;
    s->unsent_block = s->unsent_block->next;
}

void quic_stream_acknowledged(struct stream *s, size_t len)
{
    queue_drop(&s->out, len);
    s->budget->held -= len;
}

/* ---- to the owner ---- */

bool quic_stream_received(struct stream *s, const uint8_t *bytes, size_t len)
{
    while (len) {
        struct byte_block *b = queue_room(&s->in);
        if (!b) return false;
        size_t part = smaller(len, BLOCK_LEN - b->len);
        memcpy(b->bytes + b->len, bytes, part);
        b->len += part;
        s->in.len += part;
        bytes += part;
        len -= part;
    }
    return true;
}

/* The window doubles with each window's worth that the owner takes, and shrinks by withholding credit. */
static size_t credit_for(struct stream *s, size_t delivered)
{
    size_t old = s->window, others = s->budget->granted - (old - STREAM_BASE);
    size_t wanted = smaller(allowance(s, 0), STREAM_BASE + STREAM_BUDGET - others);
    s->window = wanted > old ? old + smaller(wanted - old, delivered) : old - smaller(old - wanted, delivered);
    s->budget->granted = others + s->window - STREAM_BASE;
    return delivered + s->window - old;
}

size_t quic_stream_deliver(struct stream *s)
{
    size_t delivered = 0;
    while (s->in.len && s->writable && !s->discards) {
        struct iovec parts[DELIVER_PARTS];
        const struct msghdr message = {.msg_iov = parts, .msg_iovlen = describe(s->in.first, s->in.at, parts, DELIVER_PARTS)};
        ssize_t len = sendmsg(s->fd, &message, MSG_NOSIGNAL);
        if (len < 0) {
            s->writable = false;
            s->discards = errno != EAGAIN;
            break;
        }
        queue_drop(&s->in, (size_t)len);
        delivered += (size_t)len;
    }
    if (s->discards) queue_drop(&s->in, s->in.len);
    return delivered ? credit_for(s, delivered) : 0;
}
