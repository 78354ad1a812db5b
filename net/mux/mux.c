#include "net/mux/mux.h"

#include "log/array.h"

#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

enum frame_type {
    FRAME_OPEN = 1,
    FRAME_DATA,
    FRAME_CREDIT,
    FRAME_FINISH,
    FRAME_CLOSE,
    FRAME_PING,
    FRAME_PONG
};

enum {
    HEADER_LEN = 8,
    DATA_MAX = UINT16_MAX,
    DATA_STARVED = 1,        /* the argument of a frame that leaves the sender almost no credit */
    OUTPUT_HIGH = 256 << 10, /* with so much unsent, streams wait for their turn ... */
    SHORT_WRITE = 4096,      /* ... except to write this much, if none of it is theirs */
    HELD_HIGH = 2 << 20,     /* with so much held, streams that are not exempt wait */
    GROWTH_FACTOR = 4,
};

struct buffer {
    uint8_t *bytes;
    size_t at, len, cap;
};

struct frame {
    uint8_t type, argument;
    size_t len;
    uint32_t id;
};

struct mux_stream {
    struct mux *mux; /* NULL after mux_free */
    uint32_t id;
    mux_event_fn *event;
    void *self;
    TAILQ_ENTRY(mux_stream) in_ready, in_waiting;
    bool is_ready, is_waiting;

    struct buffer in;
    size_t window;   /* of the other end: in flight, unread and `consumed` together */
    size_t consumed; /* and not yet returned as credit */
    bool starved;    /* the other end has run out of credit */
    bool finished, closed;
    enum mux_code code;
    char *reason;

    size_t credit;
    size_t promised; /* by the last mux_room */
    uint64_t written;
    uint64_t output_end; /* the position of its last data in all output */
    bool wrote_all, is_exempt;
};

TAILQ_HEAD(stream_list, mux_stream);

struct mux {
    struct mux_options options;
    const char *failure;
    struct mux_stream **streams; /* by id */
    size_t stream_cnt, stream_cap, accepted_cnt;
    size_t growth;
    uint32_t next_id;
    struct stream_list ready;   /* their watchers are to be called */
    struct stream_list waiting; /* for room in the output */

    struct buffer out;
    uint64_t sent;
    struct buffer held;
    uint64_t released;
    bool is_crowded; /* a stream has lacked room while frames were held */

    struct frame frame; /* that is being received, once its header is whole */
    size_t header_len, payload_len;
    uint8_t header[HEADER_LEN], payload[MUX_HEAD_MAX];
};

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

static uint32_t load32(const uint8_t *p)
{
    return p[0] | (uint32_t)p[1] << 8 | (uint32_t)p[2] << 16 | (uint32_t)p[3] << 24;
}

static void store32(uint8_t *p, uint32_t value)
{
    for (int i = 0; i < 4; i++) p[i] = (uint8_t)(value >> 8 * i);
}

/* ---- buffers ---- */

/* Returns where to put `len` more bytes, or NULL. */
static uint8_t *buffer_extend(struct buffer *b, size_t len)
{
    if (b->at + b->len + len > b->cap) {
        if (b->len) memmove(b->bytes, b->bytes + b->at, b->len);
        b->at = 0;
        if (!ARRAY_RESERVE(b->bytes, b->cap, 2 * b->len + len)) return NULL; /* twice, so that moves are rare */
    }
    b->len += len;
    return b->bytes + b->at + b->len - len;
}

/* An empty buffer keeps at most `kept` bytes of memory. */
static void buffer_drop(struct buffer *b, size_t len, size_t kept)
{
    b->len -= len;
    b->at = b->len ? b->at + len : 0;
    if (b->len || b->cap <= kept) return;
    free(b->bytes);
    *b = (struct buffer){0};
}

static size_t buffer_view(const struct buffer *b, const uint8_t **bytes)
{
    if (bytes) *bytes = b->len ? b->bytes + b->at : (const uint8_t *)"";
    return b->len;
}

/* ---- output ---- */

static void wake(const struct mux *m)
{
    if (m->options.wake) m->options.wake(m->options.self);
}

static void fail(struct mux *m, const char *why)
{
    if (m->failure) return;
    m->failure = why;
    wake(m);
}

static void put_into(struct mux *m, struct buffer *b, struct frame f, const void *payload)
{
    if (m->out.len + m->held.len + HEADER_LEN + f.len > MUX_OUTPUT_MAX) fail(m, "the other end does not read");
    if (m->failure) return;
    bool was_empty = !b->len;
    uint8_t *to = buffer_extend(b, HEADER_LEN + f.len);
    if (!to) {
        fail(m, "out of memory");
        return;
    }
    store32(to, f.type | (uint32_t)f.argument << 8 | (uint32_t)f.len << 16);
    store32(to + 4, f.id);
    if (payload) memcpy(to + HEADER_LEN, payload, f.len);
    if (was_empty) wake(m);
}

static void put_frame(struct mux *m, struct frame f, const void *payload)
{
    put_into(m, &m->out, f, payload);
}

static struct buffer *buffer_of(struct mux *m, const struct mux_stream *s)
{
    return m->options.holds && !s->is_exempt && (m->held.len || m->options.holds(m->options.self)) ? &m->held : &m->out;
}

static void put_close(struct mux *m, struct buffer *b, uint32_t id, enum mux_code code, const char *reason)
{
    put_into(
        m, b,
        (struct frame){FRAME_CLOSE, (uint8_t)code, reason ? smaller(strlen(reason), MUX_REASON_MAX) : 0, id},
        reason);
}

/* ---- the set of streams ---- */

static size_t position_of(const struct mux *m, uint32_t id)
{
    size_t low = 0, high = m->stream_cnt;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (m->streams[middle]->id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct mux_stream *find(const struct mux *m, uint32_t id)
{
    size_t at = position_of(m, id);
    return at < m->stream_cnt && m->streams[at]->id == id ? m->streams[at] : NULL;
}

static bool is_own_id(const struct mux *m, uint32_t id)
{
    return (id & 1) == m->options.initiator;
}

static struct mux_stream *add_stream(struct mux *m, uint32_t id)
{
    if (!ARRAY_ROOM(m->streams, m->stream_cnt, m->stream_cap)) return NULL;
    struct mux_stream *s = malloc(sizeof *s);
    if (!s) return NULL;
    *s = (struct mux_stream){.mux = m, .id = id, .window = MUX_WINDOW, .credit = MUX_WINDOW};
    size_t at = position_of(m, id);
    memmove(m->streams + at + 1, m->streams + at, (m->stream_cnt++ - at) * sizeof(struct mux_stream *));
    m->streams[at] = s;
    m->accepted_cnt += !is_own_id(m, id);
    return s;
}

static void remove_stream(struct mux *m, struct mux_stream *s)
{
    size_t at = position_of(m, s->id);
    memmove(m->streams + at, m->streams + at + 1, (--m->stream_cnt - at) * sizeof(struct mux_stream *));
    m->accepted_cnt -= !is_own_id(m, s->id);
    m->growth -= s->window - MUX_WINDOW;
    if (s->is_ready) TAILQ_REMOVE(&m->ready, s, in_ready);
    if (s->is_waiting) TAILQ_REMOVE(&m->waiting, s, in_waiting);
    s->mux = NULL;
}

static void mark_ready(struct mux *m, struct mux_stream *s)
{
    if (!s->is_ready) TAILQ_INSERT_TAIL(&m->ready, s, in_ready);
    s->is_ready = true;
}

static void tell_watchers(struct mux *m)
{
    for (struct mux_stream *s; (s = TAILQ_FIRST(&m->ready));) {
        TAILQ_REMOVE(&m->ready, s, in_ready);
        s->is_ready = false;
        if (s->event) s->event(s->self, s);
    }
}

static void mark_closed(struct mux_stream *s, unsigned code, const char *reason, size_t len)
{
    len = smaller(len, MUX_REASON_MAX);
    s->closed = s->finished = true;
    s->code = code < MUX_CODE_CNT ? (enum mux_code)code : MUX_FAILED;
    s->reason = len ? calloc(1, len + 1) : NULL;
    for (size_t i = 0; s->reason && i < len; i++)
        s->reason[i] = (char)(reason[i] >= ' ' && reason[i] <= '~' ? reason[i] : '?');
}

/* ---- input ---- */

static void on_open(struct mux *m, const struct frame *f)
{
    if (is_own_id(m, f->id) || find(m, f->id)) {
        fail(m, "the other end opened a stream with an invalid number");
        return;
    }
    struct mux_stream *s =
        m->options.accept && m->accepted_cnt < m->options.streams_max ? add_stream(m, f->id) : NULL;
    if (s)
        m->options.accept(m->options.self, s, f->argument, m->payload, f->len);
    else if (m->options.accept)
        put_close(m, &m->out, f->id, MUX_BUSY, "too many streams are open");
    else
        put_close(m, &m->out, f->id, MUX_REFUSED, "this end accepts no streams");
}

static void on_data(struct mux *m, const uint8_t *bytes, size_t len)
{
    struct mux_stream *s = find(m, m->frame.id);
    if (!s || !len) return;
    if (s->finished || s->in.len + s->consumed + len > s->window) {
        fail(m, "the other end sent more than a stream allows");
        return;
    }
    uint8_t *to = buffer_extend(&s->in, len);
    if (to)
        memcpy(to, bytes, len);
    else
        fail(m, "out of memory");
    mark_ready(m, s);
}

static void on_credit(struct mux *m, struct mux_stream *s)
{
    if (m->frame.len != 4 || load32(m->payload) > INT32_MAX - s->credit)
        fail(m, "the other end sent invalid credit");
    else
        s->credit += load32(m->payload);
}

/* Frames of an unknown type are ignored, and so are those that were on their way when we released their
 * stream. */
static void on_frame(struct mux *m, const struct frame *f)
{
    struct mux_stream *s = find(m, f->id);
    if (f->type == FRAME_OPEN) on_open(m, f);
    if (f->type == FRAME_PING) put_frame(m, (struct frame){.type = FRAME_PONG}, NULL);
    if (!s || s->closed) return;
    switch (f->type) {
    case FRAME_DATA: s->starved |= f->argument & DATA_STARVED; return;
    case FRAME_CREDIT: on_credit(m, s); break;
    case FRAME_FINISH: s->finished = true; break;
    case FRAME_CLOSE: mark_closed(s, f->argument, (const char *)m->payload, f->len); break;
    default: return;
    }
    mark_ready(m, s);
}

static size_t take_header(struct mux *m, const uint8_t *bytes, size_t len)
{
    len = smaller(len, HEADER_LEN - m->header_len);
    memcpy(m->header + m->header_len, bytes, len);
    m->header_len += len;
    if (m->header_len < HEADER_LEN) return len;
    m->frame = (struct frame){m->header[0], m->header[1], load32(m->header) >> 16, load32(m->header + 4)};
    if (m->frame.type != FRAME_DATA && m->frame.len > sizeof m->payload)
        fail(m, "the other end sent a frame that is too long");
    return len;
}

static size_t take_payload(struct mux *m, const uint8_t *bytes, size_t len)
{
    len = smaller(len, m->frame.len - m->payload_len);
    if (m->frame.type == FRAME_DATA)
        on_data(m, bytes, len);
    else
        memcpy(m->payload + m->payload_len, bytes, len);
    m->payload_len += len;
    return len;
}

bool mux_input(struct mux *m, const uint8_t *bytes, size_t len)
{
    for (size_t at = 0; at < len && !m->failure;) {
        at += m->header_len < HEADER_LEN ? take_header(m, bytes + at, len - at)
                                         : take_payload(m, bytes + at, len - at);
        if (m->failure || m->header_len < HEADER_LEN || m->payload_len < m->frame.len) continue;
        on_frame(m, &m->frame);
        m->header_len = m->payload_len = 0;
    }
    tell_watchers(m);
    return !m->failure;
}

/* ---- the channel ---- */

struct mux *mux_new(const struct mux_options *options)
{
    struct mux *m = calloc(1, sizeof *m);
    if (!m) return NULL;
    m->options = *options;
    if (!m->options.streams_max) m->options.streams_max = MUX_STREAMS;
    m->next_id = options->initiator ? 1 : 2;
    TAILQ_INIT(&m->ready);
    TAILQ_INIT(&m->waiting);
    return m;
}

void mux_free(struct mux *m, enum mux_code code, const char *reason)
{
    if (!m) return;
    m->failure = "the channel was closed";
    for (size_t i = 0; i < m->stream_cnt; i++) {
        if (m->streams[i]->closed) continue;
        mark_closed(m->streams[i], code, reason, reason ? strlen(reason) : 0);
        mark_ready(m, m->streams[i]);
    }
    tell_watchers(m);
    for (size_t i = 0; i < m->stream_cnt; i++) m->streams[i]->mux = NULL;
    free(m->streams);
    free(m->out.bytes);
    free(m->held.bytes);
    free(m);
}

size_t mux_output(const struct mux *m, const uint8_t **bytes)
{
    return buffer_view(&m->out, bytes);
}

void mux_sent(struct mux *m, size_t len)
{
    buffer_drop(&m->out, len, m->stream_cnt ? 2 * OUTPUT_HIGH : 0);
    m->sent += len;
    for (struct mux_stream *s; m->out.len < OUTPUT_HIGH / 2 && (s = TAILQ_FIRST(&m->waiting));) {
        TAILQ_REMOVE(&m->waiting, s, in_waiting);
        s->is_waiting = false;
        if (s->event) s->event(s->self, s);
    }
}

const char *mux_failure(const struct mux *m)
{
    return m->failure;
}

void mux_ping(struct mux *m)
{
    put_frame(m, (struct frame){.type = FRAME_PING}, NULL);
}

size_t mux_stream_count(const struct mux *m)
{
    return m->stream_cnt;
}

/* ---- held frames ---- */

uint64_t mux_held_end(const struct mux *m)
{
    return m->held.len ? m->released + m->held.len : 0;
}

void mux_release(struct mux *m, uint64_t end)
{
    const size_t len = end > m->released ? smaller(end - m->released, m->held.len) : 0;
    if (!len) return;
    uint8_t *to = buffer_extend(&m->out, len);
    if (!to) {
        fail(m, "out of memory");
        return;
    }
    memcpy(to, m->held.bytes + m->held.at, len);
    buffer_drop(&m->held, len, OUTPUT_HIGH);
    m->released += len;
    for (size_t i = 0; m->is_crowded && i < m->stream_cnt; i++) mark_ready(m, m->streams[i]);
    m->is_crowded = false;
    wake(m);
}

void mux_exempt(struct mux_stream *s)
{
    s->is_exempt = true;
}

/* ---- opening and releasing streams ---- */

struct mux_stream *mux_open(struct mux *m, uint8_t kind, const void *head, size_t head_len)
{
    if (m->failure || head_len > MUX_HEAD_MAX) return NULL;
    while (find(m, m->next_id)) m->next_id += 2; /* numbers wrap around */
    struct mux_stream *s = add_stream(m, m->next_id);
    m->next_id += 2;
    if (s) put_into(m, buffer_of(m, s), (struct frame){FRAME_OPEN, kind, head_len, s->id}, head);
    return s;
}

void mux_watch(struct mux_stream *s, mux_event_fn *event, void *self)
{
    s->event = event;
    s->self = self;
}

void mux_reset(struct mux_stream *s, enum mux_code code, const char *reason)
{
    if (!s) return;
    if (s->mux && !s->closed) put_close(s->mux, buffer_of(s->mux, s), s->id, code, reason);
    if (s->mux) remove_stream(s->mux, s);
    free(s->in.bytes);
    free(s->reason);
    free(s);
}

void mux_close(struct mux_stream *s)
{
    mux_reset(s, MUX_OK, NULL);
}

bool mux_is_closed(const struct mux_stream *s)
{
    return s->closed;
}

enum mux_code mux_code(const struct mux_stream *s)
{
    return s->code;
}

const char *mux_reason(const struct mux_stream *s)
{
    return s->reason ? s->reason : "";
}

/* ---- reading ---- */

size_t mux_peek(const struct mux_stream *s, const uint8_t **bytes)
{
    return buffer_view(&s->in, bytes);
}

/* If the writer lacked credit and the reader lacks data, the window is too small for the round trip.  No
 * stream gets more than a part of the growth that is left. */
static void grow_window(struct mux *m, struct mux_stream *s)
{
    size_t wanted = smaller(GROWTH_FACTOR * s->window, MUX_WINDOW_MAX) - s->window;
    size_t more = smaller(wanted, (MUX_GROWTH_MAX - m->growth) / 8);
    s->starved = false;
    s->window += more;
    s->consumed += more;
    m->growth += more;
}

void mux_consume(struct mux_stream *s, size_t len)
{
    uint8_t credit[4];
    buffer_drop(&s->in, len, 0);
    s->consumed += len;
    if (s->finished) return;
    if (s->starved && !s->in.len) grow_window(s->mux, s);
    if (s->consumed < s->window / 4) return;
    store32(credit, (uint32_t)s->consumed);
    put_frame(s->mux, (struct frame){FRAME_CREDIT, 0, sizeof credit, s->id}, credit);
    s->consumed = 0;
}

size_t mux_read(struct mux_stream *s, void *out, size_t cap)
{
    const uint8_t *bytes;
    size_t len = smaller(mux_peek(s, &bytes), cap);
    if (len) memcpy(out, bytes, len);
    mux_consume(s, len);
    return len;
}

bool mux_is_finished(const struct mux_stream *s)
{
    return s->finished;
}

bool mux_at_end(const struct mux_stream *s)
{
    return s->finished && !s->in.len;
}

/* ---- writing ---- */

static size_t output_room(const struct mux *m, const struct mux_stream *s)
{
    if (m->held.len >= HELD_HIGH && !s->is_exempt) return 0;
    if (m->out.len + SHORT_WRITE <= OUTPUT_HIGH) return OUTPUT_HIGH - m->out.len;
    return s->output_end <= m->sent && m->out.len < MUX_OUTPUT_MAX / 2 ? SHORT_WRITE : 0;
}

static void wait_for_turn(struct mux *m, struct mux_stream *s)
{
    m->is_crowded |= m->held.len >= OUTPUT_HIGH / 2;
    if (s->is_waiting || m->out.len < OUTPUT_HIGH / 2) return;
    TAILQ_INSERT_TAIL(&m->waiting, s, in_waiting);
    s->is_waiting = true;
}

size_t mux_room(struct mux_stream *s)
{
    if (s->closed || s->wrote_all) return 0;
    s->promised = smaller(s->credit, output_room(s->mux, s));
    wait_for_turn(s->mux, s);
    return s->promised;
}

size_t mux_write(struct mux_stream *s, const void *bytes, size_t len)
{
    if (s->closed || s->wrote_all || !len) return 0;
    struct mux *m = s->mux;
    size_t room = len <= s->promised ? s->promised : mux_room(s);
    if (s->written + room < MUX_WINDOW) room = MUX_WINDOW - s->written;
    len = smaller(len, room);
    for (size_t at = 0, part; at < len; at += part) {
        part = smaller(len - at, DATA_MAX);
        s->credit -= part;
        put_into(m, buffer_of(m, s),
                 (struct frame){FRAME_DATA, s->credit < SHORT_WRITE ? DATA_STARVED : 0, part, s->id},
                 (const uint8_t *)bytes + at);
        s->output_end = m->sent + m->out.len;
    }
    s->written += len;
    s->promised -= smaller(len, s->promised);
    wait_for_turn(m, s);
    return len;
}

void mux_finish(struct mux_stream *s)
{
    if (!s->closed && !s->wrote_all)
        put_into(s->mux, buffer_of(s->mux, s), (struct frame){.type = FRAME_FINISH, .id = s->id}, NULL);
    s->wrote_all = true;
}
