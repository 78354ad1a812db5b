#include "net/rpc/wire.h"

#include <stdlib.h>
#include <sys/socket.h>

enum {
    GREETING = 8,
    TOGETHER = 16,      /* messages that go out in one call */
    RECORD = 16384,     /* what TLS may have taken from the socket without giving it to us */
    WIDE = 2 << 20,     /* receive buffer for long messages */
    LONG_READ = 1 << 16 /* after one, more has probably arrived */
};

struct dsdn_message *dsdn_message_new(size_t len)
{
    struct dsdn_message *m = malloc(sizeof *m + len);
    if (m) *m = (struct dsdn_message){.len = len, .slot = DSDN_NO_SLOT};
    return m;
}

static void greeting(enum dsdn_wire_side side, uint8_t out[GREETING])
{
    static const uint8_t text[GREETING] = {0, 'S', 'P', 0};
    memcpy(out, text, GREETING);
    out[5] = (uint8_t)side;
}

static void prefix(uint8_t out[DSDN_WIRE_PREFIX], uint32_t number, size_t len)
{
    dsdn_store64_be(out, len + 4);
    dsdn_store32_be(out + 8, number);
}

/* ---- in ---- */

/* Takes what it can of what was read ahead: the greeting, then the beginning of a message. */
static bool begin(struct dsdn_wire *w)
{
    const uint8_t *p = w->ahead + w->ahead_at;
    uint32_t left = w->ahead_end - w->ahead_at;
    uint8_t wanted[GREETING];
    if (!w->greeted && left >= GREETING) {
        greeting(w->side == DSDN_WIRE_ASKS ? DSDN_WIRE_ANSWERS : DSDN_WIRE_ASKS, wanted);
        if (memcmp(p, wanted, GREETING) != 0) return false;
        w->greeted = true;
        w->ahead_at += GREETING;
        p += GREETING;
        left -= GREETING;
    }
    if (!w->greeted || w->in || left < 8) return true;
    uint64_t len = dsdn_load64_be(p);
    if (len < 4 || len - 4 > w->message_max) return false;
    if (left < DSDN_WIRE_PREFIX) return true;
    uint32_t number = __builtin_bswap32(dsdn_load32(p + 8));
    if (!(number >> 31)) return false;
    w->in = dsdn_message_new((size_t)len - 4);
    if (!w->in) return false;
    w->in->number = number;
    left -= DSDN_WIRE_PREFIX;
    w->in->done = left < w->in->len ? left : w->in->len;
    memcpy(w->in->bytes, p + DSDN_WIRE_PREFIX, w->in->done);
    w->ahead_at += DSDN_WIRE_PREFIX + (uint32_t)w->in->done;
    return true;
}

/* While a new connection's receive window grows, a sender with BBR takes it for the speed of the link, and needs seconds to recover.
 * A high low-water mark enlarges the buffer at once.  SO_RCVBUF would be capped at about 200 KiB, and would end autotuning. */
static void widen(struct dsdn_wire *w)
{
    int low = WIDE;
    w->widened = true;
    if (setsockopt(connection_fd(w->connection), SOL_SOCKET, SO_RCVLOWAT, &low, sizeof low) == 0) w->low = low;
}

/* A long message is told of when it is there, not with each of its packets. */
static void wait_for(struct dsdn_wire *w, size_t len)
{
    len = len > RECORD ? len - RECORD : 0;
    int low = len > DSDN_WIRE_AHEAD ? (int)(len < 1 << 18 ? len : 1 << 18) : 1;
    if (low > 1 && !w->widened) widen(w);
    if (low != w->low && setsockopt(connection_fd(w->connection), SOL_SOCKET, SO_RCVLOWAT, &low, sizeof low) == 0) w->low = low;
}

/* Reads the rest of a message, or the beginning of the next.  False: the connection is over. */
static bool fill(struct dsdn_wire *w)
{
    struct dsdn_message *in = w->in;
    w->ahead_end -= w->ahead_at;
    memmove(w->ahead, w->ahead + w->ahead_at, w->ahead_end);
    w->ahead_at = 0;
    size_t room = in ? in->len - in->done : sizeof w->ahead - w->ahead_end;
    ssize_t got = connection_read(w->connection, in ? in->bytes + in->done : w->ahead + w->ahead_end, room);
    if (got < 0) return false;
    w->dry = (size_t)got < room && got < LONG_READ;
    if (in)
        in->done += (size_t)got;
    else
        w->ahead_end += (uint32_t)got;
    return true;
}

bool dsdn_wire_read(struct dsdn_wire *w, struct dsdn_message **message)
{
    *message = NULL;
    for (;;) {
        if (!begin(w)) return false;
        if (w->in && w->in->done == w->in->len) {
            *message = w->in;
            w->in = NULL;
            return true;
        }
        if (w->dry) {
            w->dry = false;
            wait_for(w, w->in ? w->in->len - w->in->done : 0);
            return true;
        }
        if (!fill(w)) return false;
    }
}

/* ---- out ---- */

static void told(struct dsdn_wire *w, struct dsdn_message *m)
{
    uint32_t slot = m->slot;
    m->slot = DSDN_NO_SLOT;
    if (slot != DSDN_NO_SLOT) w->over(w->self, slot);
}

/* Returns how much of the parts the connection took.  That it is over is told when it is read from. */
static size_t send_parts(struct dsdn_wire *w, struct iovec *parts, size_t cnt)
{
    size_t total = 0;
    for (ssize_t len; cnt && (len = connection_write_parts(w->connection, parts, cnt)) > 0;) {
        size_t left = (size_t)len;
        total += left;
        for (; cnt && left >= parts->iov_len; parts++, cnt--) left -= parts->iov_len;
        if (cnt) *parts = (struct iovec){(uint8_t *)parts->iov_base + left, parts->iov_len - left};
    }
    return total;
}

void dsdn_wire_put(struct dsdn_wire *w, struct dsdn_message *m)
{
    struct dsdn_message **last = &w->out;
    prefix(m->prefix, m->number, m->len);
    while (*last) last = &(*last)->next;
    *last = m;
}

bool dsdn_wire_say(struct dsdn_wire *w, uint32_t number, struct dsdn_view head, struct dsdn_view body)
{
    struct dsdn_message *m = dsdn_message_new(head.len + body.len);
    if (!m) return false;
    m->number = number;
    prefix(m->prefix, number, m->len);
    struct iovec parts[] = {{m->prefix, DSDN_WIRE_PREFIX},
                            {(void *)(uintptr_t)head.bytes, head.len},
                            {(void *)(uintptr_t)body.bytes, body.len}};
    m->done = w->connection && !dsdn_wire_has_output(w) ? send_parts(w, parts, 3) : 0;
    if (m->done == DSDN_WIRE_PREFIX + m->len) {
        free(m);
        return true;
    }
    size_t from = m->done > DSDN_WIRE_PREFIX ? m->done - DSDN_WIRE_PREFIX : 0;
    if (from < head.len) memcpy(m->bytes + from, head.bytes + from, head.len - from);
    from = from > head.len ? from - head.len : 0;
    if (from < body.len) memcpy(m->bytes + head.len + from, body.bytes + from, body.len - from);
    dsdn_wire_put(w, m);
    return true;
}

/* So many bytes of the queue went out. */
static void sent(struct dsdn_wire *w, size_t len)
{
    while (len) {
        struct dsdn_message *m = w->out;
        size_t left = DSDN_WIRE_PREFIX + m->len - m->done, part = len < left ? len : left;
        m->done += part;
        len -= part;
        told(w, m);
        if (part < left) return;
        w->out = m->next;
        free(m);
    }
}

bool dsdn_wire_has_output(const struct dsdn_wire *w)
{
    return w->greeted_cnt < GREETING || w->out;
}

bool dsdn_wire_write(struct dsdn_wire *w)
{
    uint8_t hello[GREETING];
    greeting(w->side, hello);
    while (dsdn_wire_has_output(w)) {
        uint32_t rest = GREETING - w->greeted_cnt;
        struct iovec parts[1 + TOGETHER] = {{hello + w->greeted_cnt, rest}};
        size_t cnt = 1;
        for (struct dsdn_message *m = w->out; m && cnt <= TOGETHER; m = m->next)
            parts[cnt++] = (struct iovec){(uint8_t *)m + offsetof(struct dsdn_message, prefix) + m->done,
                                          DSDN_WIRE_PREFIX + m->len - m->done};
        ssize_t len = connection_write_parts(w->connection, parts, cnt);
        if (len <= 0) return len == 0;
        if (rest > (size_t)len) rest = (uint32_t)len;
        w->greeted_cnt += rest;
        sent(w, (size_t)len - rest);
    }
    return true;
}

void dsdn_wire_drop(struct dsdn_wire *w, uint32_t number, uint64_t since_ms)
{
    for (struct dsdn_message **at = &w->out; *at;) {
        struct dsdn_message *m = *at;
        if (m->done || (number ? m->number != number : m->since_ms >= since_ms)) {
            at = &m->next;
            continue;
        }
        *at = m->next;
        told(w, m);
        free(m);
    }
}

void dsdn_wire_close(struct dsdn_wire *w)
{
    connection_close(w->connection);
    free(w->in);
    for (struct dsdn_message *m = w->out, *next; m; m = next) {
        next = m->next;
        free(m);
    }
    w->connection = NULL;
    w->in = w->out = NULL;
    w->greeted = w->dry = w->widened = false;
    w->greeted_cnt = w->ahead_at = w->ahead_end = 0;
    w->low = 0;
}
